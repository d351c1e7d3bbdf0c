/* test_repair.c: tests for the detection of slow nodes, and for giving up on nodes. */
#include <criterion/criterion.h>

#include "meta/core/context.h"
#include "tests/unit/meta/meta_world.h"
#include "wire/admin_command.h"

enum { A = NODE_STORAGE_FIRST, B, C, D, NODE_COUNT = 4 };
enum { DEAD = 0, FAST = 2, SLOW = 300, STALLED = INT32_MAX };

static struct meta_world world;
static uint32_t sync_ms[NODE_COUNT];

/* Each character of `hosts` is the host of one node. The first `replicas` form the only group. */
static void open_cluster(uint16_t replicas, const char *hosts) {
    meta_world_open(&world, replicas, replicas, DURABILITY_SYNC);
    world.options.never_rebalances = true;
    meta_world_restart(&world);
    for (uint16_t i = 0; hosts[i] != '\0'; i++) {
        world.host = arena_printf(&world.kept, "host%c", hosts[i]);
        meta_world_register(&world, A + i, 100u + i, 0);
        sync_ms[i] = FAST;
    }
}

static void close_cluster(void) { meta_world_close(&world); }

TestSuite(repair, .fini = close_cluster);

static void run(uint32_t seconds) {
    for (uint32_t i = 0; i < 10 * seconds; i++) {
        meta_world_pass(&world, 100000);
        for (uint16_t node = A; node < A + NODE_COUNT; node++) {
            struct message message = {.header = {.kind = MESSAGE_BEAT, .from_node = node}};
            if (sync_ms[node - A] == DEAD) continue;
            message.header.from_incarnation = meta_world_incarnation(&world, node);
            message.beat = (struct beat){
                .answer = 1, .capacity_bytes = MIB, .sync_us = 1000 * sync_ms[node - A]};
            if (sync_ms[node - A] == STALLED) message.beat.sync_us = UINT32_MAX;
            meta_world_send(&world, &message);
        }
    }
}

static void run_with(uint16_t node, uint32_t ms, uint32_t seconds) {
    sync_ms[node - A] = ms;
    run(seconds);
}

static const struct configuration_node *node_of(uint16_t node) {
    return configuration_node_find(world.configuration, node);
}

static uint8_t command(enum admin_command kind, uint64_t number) {
    struct message message = {.header = {.kind = MESSAGE_ADMIN, .from_node = NODE_TOOL_FIRST}};
    message.admin = (struct admin){.nonce = 1, .command = (uint8_t)kind, .number = number};
    meta_world_send(&world, &message);
    return world.last[MESSAGE_ADMIN_REPLY].admin_reply.status;
}

/* Makes A slow, and lets it obey the request to hand its shard over. */
static void slow_down_first(void) {
    run_with(A, SLOW, 15);
    cr_assert_eq(world.last[MESSAGE_HAND_OVER].header.to_node, A);
    cr_assert_eq(node_of(A)->speed, SPEED_SLOW);
    cr_assert_eq(
        meta_world_propose(&world, PROPOSAL_HAND_OVER, B, meta_world_incarnation(&world, B)),
        STATUS_OK);
    run(1);
}

Test(repair, disks_that_are_slow_alike_or_only_relatively_are_not_blamed) {
    open_cluster(2, "12");
    run_with(A, 90, 30);
    sync_ms[1] = SLOW / 4;
    run_with(A, SLOW, 30);
    cr_assert_not(meta_world_has_noted(&world, "is slow"));
}

Test(repair, bursts_of_slow_syncs_are_not_blamed) {
    open_cluster(2, "12");
    for (uint32_t i = 0; i < 10; i++) {
        run_with(A, 3 * SLOW, 7);
        run_with(A, FAST, 2);
    }
    cr_assert_not(meta_world_has_noted(&world, "is slow"));
}

Test(repair, no_disk_is_blamed_while_its_group_copies) {
    open_cluster(2, "112");
    run_with(A, SLOW, 30);
    cr_assert_eq(node_of(C)->group, 1);
    cr_assert_eq(node_of(A)->speed, SPEED_NORMAL);
}

Test(repair, recovery_needs_a_clearly_faster_disk_and_longer_after_a_relapse) {
    open_cluster(2, "12");
    for (uint32_t seconds = 20; seconds <= 40; seconds *= 2) {
        run_with(A, SLOW, 11);
        run_with(A, 60, 60);
        run_with(A, FAST, seconds - 1);
        cr_assert_eq(node_of(A)->speed, SPEED_SLOW);
        run(2);
        cr_assert_eq(node_of(A)->speed, SPEED_NORMAL);
    }
}

Test(repair, a_slow_third_replica_is_sidelined_until_another_one_dies) {
    open_cluster(3, "123");
    slow_down_first();
    cr_assert_eq(node_of(A)->speed, SPEED_SIDELINED);
    run_with(C, DEAD, 4);
    cr_assert_eq(node_of(A)->speed, SPEED_SLOW);
}

Test(repair, the_stop_of_the_cluster_does_not_wait_for_a_sidelined_replica) {
    open_cluster(3, "123");
    slow_down_first();
    cr_assert_eq(
        meta_world_propose(&world, PROPOSAL_REMOVE_IN_SYNC, A, meta_world_incarnation(&world, A)),
        STATUS_OK);
    cr_assert_eq(command(ADMIN_SEAL, 0), STATUS_TIMEOUT); /* The logs are being synced. */
    run_with(C, DEAD, 4);
    cr_assert_eq(command(ADMIN_SEAL, 0), STATUS_UNAVAILABLE);
}

Test(repair, a_slow_replica_stays_if_the_others_share_a_host) {
    open_cluster(3, "122");
    slow_down_first();
    cr_assert_eq(node_of(A)->speed, SPEED_SLOW);
}

Test(repair, a_spare_replaces_a_slow_replica_without_the_delay) {
    open_cluster(2, "123");
    run_with(A, SLOW, 11);
    cr_assert_eq(node_of(C)->group, 1);
}

Test(repair, a_spare_on_the_host_of_the_slow_replica_is_the_last_choice) {
    open_cluster(2, "1213");
    run_with(A, SLOW, 11);
    cr_assert_eq(node_of(D)->group, 1);
}

Test(repair, a_replica_is_given_up_early_only_while_it_delays_commits) {
    open_cluster(2, "123");
    slow_down_first();
    run_with(A, FAST, 10);
    cr_assert_not(meta_world_has_noted(&world, "is given up"));
    run_with(A, SLOW, 2);
    cr_assert(meta_world_has_noted(&world, "is given up"));
}

Test(repair, a_stalled_replica_is_replaced_once_its_primary_has_removed_it) {
    open_cluster(2, "123");
    run_with(B, STALLED, 30);
    cr_assert_eq(node_of(B)->speed, SPEED_NORMAL);
    cr_assert_eq(
        meta_world_propose(&world, PROPOSAL_REMOVE_IN_SYNC, B, meta_world_incarnation(&world, B)),
        STATUS_OK);
    run(11);
    cr_assert_eq(node_of(C)->group, 1);
}

Test(repair, a_slow_replica_never_moves_to_the_host_of_the_other) {
    open_cluster(2, "122");
    cr_assert_eq(command(ADMIN_REPAIR_DELAY, 1), STATUS_OK);
    slow_down_first();
    cr_assert_eq(node_of(A)->speed, SPEED_SLOW);
    cr_assert_eq(node_of(C)->group, 0);
}

Test(repair, a_dead_node_is_replaced_after_ten_minutes_without_a_break) {
    open_cluster(2, "123");
    run_with(B, DEAD, 300);
    run_with(B, FAST, 1);
    run_with(B, DEAD, 599);
    cr_assert_eq(node_of(C)->group, 0);
    run(5);
    cr_assert_eq(node_of(C)->group, 1);
}

Test(repair, the_settings_survive_the_controller) {
    open_cluster(2, "123");
    cr_assert_eq(command(ADMIN_REPAIR_DELAY, 0), STATUS_OUT_OF_RANGE);
    cr_assert_eq(command(ADMIN_REPAIR_DELAY, 5), STATUS_OK);
    cr_assert_eq(command(ADMIN_SUSPEND_REPAIRS, 0), STATUS_OK);
    meta_world_restart(&world);
    for (uint16_t i = 0; i < 3; i++) meta_world_register(&world, A + i, 100u + i, 0);
    run_with(B, DEAD, 20);
    cr_assert_not(meta_world_has_noted(&world, "is given up"));
    cr_assert_eq(command(ADMIN_RESUME_REPAIRS, 0), STATUS_OK);
    cr_assert(meta_world_has_noted(&world, "is given up"));
}

Test(repair, an_interrupted_repair_of_an_earlier_leader_gets_no_second_delay) {
    open_cluster(2, "1234");
    cr_assert_eq(command(ADMIN_REPAIR_DELAY, 60), STATUS_OK);
    run_with(B, DEAD, 65);
    meta_world_restart(&world);
    for (uint16_t i = 0; i < NODE_COUNT; i++)
        if (A + i != B) meta_world_register(&world, A + i, 100u + i, 0);
    run(5);
    cr_assert_eq(command(ADMIN_SUSPEND_REPAIRS, 0), STATUS_OK);
    cr_assert_not(placement_node(&world.controller->state.placement, B)->is_given_up);
    cr_assert_eq(command(ADMIN_RESUME_REPAIRS, 0), STATUS_OK);
    cr_assert(placement_node(&world.controller->state.placement, B)->is_given_up);
}

Test(repair, the_last_copy_is_never_given_up) {
    open_cluster(1, "12");
    cr_assert_eq(command(ADMIN_REPAIR_DELAY, 1), STATUS_OK);
    run_with(A, DEAD, 20);
    cr_assert_not(node_of(A)->is_live);
    cr_assert_not(meta_world_has_noted(&world, "is given up"));
}
