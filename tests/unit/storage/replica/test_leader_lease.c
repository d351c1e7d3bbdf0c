/* test_leader_lease.c: when a primary may answer without a leader check, and when a new one must
 * wait (T15). */
#include <criterion/criterion.h>

#include "base/format_level.h"
#include "storage/replica/leader_lease.h"
#include "tests/unit/storage/shard_world.h"

static struct shard_world *world;
static uint32_t append_count;
static uint64_t round_us; /* The first lease and its promises begin at this time. */
static uint16_t cut_node; /* This node hears only the SQL daemon. */

static bool filter(struct shard_world *filtered, const struct message *message) {
    (void)filtered;
    const struct message_header *header = &message->header;
    append_count += header->kind == MESSAGE_APPEND;
    const bool is_of_client = header->from_node == WORLD_DAEMON || header->to_node == WORLD_DAEMON;
    return cut_node != 0 && !is_of_client &&
           (header->from_node == cut_node || header->to_node == cut_node);
}

/* Opens a cluster whose first node is the primary, has one row, and has just got a lease. */
static void open_at_level(uint32_t node_count, uint8_t format_level) {
    world = world_open(node_count, 1);
    world->format_level = format_level;
    world->drops = filter;
    world_publish(world);
    world_create_table(world);
    const struct world_write write = {
        .shard = 1, .kind = WRITE_PUT, .id = 1, .k = 5, .mode = COMMIT_AFTER};
    cr_assert_eq(world_write(world, &write), STATUS_OK);
    world_run_for(world, 3000000);
    round_us = world->now_us;
    cr_assert_eq(world_read(world, 1, 1, 0), 5);
    append_count = 0;
}

static void run_until(uint64_t since_round_us) {
    world_run_for(world, round_us + since_round_us - world->now_us);
}

static void close_world(void) { world_close(world); }
TestSuite(lease, .fini = close_world);

/* Makes a node the primary, and removes the present one from the in-sync set without telling it. */
static void fail_over_to(uint32_t node_index) {
    struct configuration_shard *shard = &world->shards[0];
    uint8_t kept_count = 0;
    for (uint32_t i = 0; i < shard->replica_count; i++)
        if (shard->replicas[i].node != shard->primary)
            shard->replicas[kept_count++] = shard->replicas[i];
    shard->replica_count = kept_count;
    shard->primary = (uint16_t)(WORLD_NODE_FIRST + node_index);
    shard->primary_incarnation = world->nodes[node_index].incarnation;
    shard->term++;
    shard->version++;
    world_publish(world);
}

static bool serves(uint32_t node_index) {
    return shard_is_primary(world_shard(world, node_index, 1));
}

Test(lease, answers_reads_until_it_ends) {
    open_at_level(2, FORMAT_LEVEL_0_11);
    cut_node = WORLD_NODE_FIRST;
    cr_assert_gt(world_snapshot(world), 0);
    run_until(STORE_LEASE_US - 1);
    cr_assert_eq(world_read(world, 1, 1, 0), 5);
    cr_assert_eq(world_read(world, 1, 1, 0), WORLD_NO_ANSWER);
}

Test(lease, does_not_exist_if_a_backup_refuses_leases) {
    open_at_level(2, FORMAT_LEVEL_0_12);
    world_shard(world, 1, 1)->store->options.lease_us = 0;
    world_run_for(world, STORE_LEASE_US);
    cr_assert_eq(world_read(world, 1, 1, 0), 5);
    cut_node = WORLD_NODE_FIRST;
    cr_assert_eq(world_read(world, 1, 1, 0), WORLD_NO_ANSWER);
}

Test(lease, is_renewed_only_for_a_second_after_a_read) {
    open_at_level(2, FORMAT_LEVEL_0_11);
    world_run_for(world, 900000);
    cr_assert_gt(world_shard(world, 0, 1)->lease->until_us, world->now_us);
    world_run_for(world, 1100000);
    append_count = 0;
    world_run_for(world, 5000000);
    cr_assert_eq(append_count, 0);
}

Test(lease, does_not_replace_the_check_of_a_higher_fence) {
    open_at_level(2, FORMAT_LEVEL_0_11);
    struct message *read = world_read_message(world, 1, 1, world_snapshot(world));
    read->header.fence = world_shard(world, 0, 1)->times.fence_known + 1;
    cut_node = WORLD_NODE_FIRST;
    cr_assert_null(world_ask(world, read));
}

Test(lease, a_new_primary_waits_for_its_promise) {
    open_at_level(2, FORMAT_LEVEL_0_11);
    cut_node = WORLD_NODE_FIRST;
    fail_over_to(1);
    run_until(STORE_PROMISE_US - 1);
    cr_assert_not(serves(1));
    world_run_for(world, 1);
    cr_assert(serves(1));
}

Test(lease, the_old_primary_ends_the_wait_by_confirming_the_new_term) {
    open_at_level(2, FORMAT_LEVEL_0_11);
    world_depose(world, 1);
    world_run(world);
    cr_assert(serves(1));
}

Test(lease, the_exit_of_the_old_primary_ends_the_wait) {
    open_at_level(2, FORMAT_LEVEL_0_11);
    world_kill(world, 0);
    world_run(world);
    cr_assert(serves(1));
}

Test(lease, the_exit_of_a_waiting_primary_does_not_end_the_promise_to_the_one_before) {
    open_at_level(3, FORMAT_LEVEL_0_11);
    cut_node = WORLD_NODE_FIRST;
    fail_over_to(1);
    world_run_for(world, 10000);
    world_kill(world, 1);
    run_until(STORE_PROMISE_US - 1);
    cr_assert(shard_leads(world_shard(world, 2, 1)) && !serves(2));
    run_until(STORE_PROMISE_US);
    cr_assert(serves(2));
}

Test(lease, a_daemon_assumes_a_promise_when_it_starts) {
    open_at_level(2, FORMAT_LEVEL_0_11);
    cut_node = WORLD_NODE_FIRST;
    const struct configuration_shard before = world->shards[0];
    world_kill(world, 1);
    round_us = world->now_us;
    world_start(world, 1);
    world_run(world);
    world->shards[0].replica_count = 2;
    world->shards[0].replicas[0] = before.replicas[0];
    world->shards[0].replicas[1] =
        (struct configuration_replica){WORLD_NODE_FIRST + 1, world->nodes[1].incarnation};
    fail_over_to(1);
    run_until(STORE_PROMISE_US - 1);
    cr_assert(shard_leads(world_shard(world, 1, 1)) && !serves(1));
    run_until(2 * STORE_PROMISE_US);
    cr_assert(serves(1));
}

Test(lease, ends_when_a_learner_becomes_required) {
    open_at_level(3, FORMAT_LEVEL_0_11);
    world_kill(world, 2);
    world_run_for(world, 10000);
    cr_assert_gt(world_shard(world, 0, 1)->lease->until_us, world->now_us);
    world_start(world, 2);
    world_run_for(world, 20000);
    cr_assert_eq(world->shards[0].replica_count, 3);
    cr_assert_eq(world_shard(world, 0, 1)->lease->until_us, 0);
}
