/* test_directory_check.c: tests for the controller's verdicts on the directories of storage
 * nodes. */
#include <criterion/criterion.h>

#include "meta/core/context.h"
#include "meta/core/placement_store.h"
#include "tests/unit/meta/meta_world.h"
#include "wire/pack.h"

enum { A = NODE_STORAGE_FIRST, B = NODE_STORAGE_FIRST + 1 };

static struct meta_world world;

/* Opens two storage nodes that hold a single shard, of which A is the primary. */
static void open_pair(enum durability durability) {
    meta_world_open(&world, 2, 2, durability);
    world.options.shards_per_group = 1;
    fake_store_close(&world.store);
    fake_store_open(&world.store);
    meta_world_restart(&world);
    meta_world_register(&world, A, 101, 0);
    meta_world_register(&world, B, 102, 0);
    meta_world_serve_dictionary(&world);
}

static void close_world(void) { meta_world_close(&world); }

TestSuite(directory_check, .fini = close_world);

static enum node_action present(struct register_node request) {
    meta_world_peer(&world, request.node, PEER_OPEN);
    return (enum node_action)meta_world_present(&world, &request)->action;
}

static struct register_node empty_directory(uint16_t node, uint64_t nonce) {
    struct register_node request = meta_world_request(&world, node, nonce, 0);
    request.cluster_id = request.recorded_nonce = request.recorded_incarnation = 0;
    return request;
}

static bool leads(uint16_t node) {
    const struct configuration_shard *shard = meta_world_shard(&world, 1);
    return shard->primary == node &&
           shard->primary_incarnation == meta_world_incarnation(&world, node);
}

static void report_floor(uint16_t node, uint64_t position) {
    struct buffer floors = buffer_of(&world.kept);
    pack_u16(&floors, 1);
    pack_u64(&floors, position);
    meta_world_send(
        &world,
        &(struct message){.header = {.kind = MESSAGE_BEAT,
                                     .from_node = node,
                                     .from_incarnation = meta_world_incarnation(&world, node)},
                          .beat = {.answer = 1, .log_floors = buffer_slice(&floors)}});
}

/* Returns a copy of A's directory, and lets A start once more and get in sync. */
static struct register_node outlive_copy_of_a(void) {
    struct register_node copy = meta_world_request(&world, A, 301, 5);
    uint32_t incarnation = meta_world_register(&world, A, 201, 5);
    cr_assert_eq(meta_world_propose(&world, PROPOSAL_ADD_IN_SYNC, A, incarnation), STATUS_OK);
    return copy;
}

Test(directory_check, an_old_copy_waits_however_often_it_starts_and_is_then_rebuilt) {
    open_pair(DURABILITY_SYNC);
    struct register_node copy = outlive_copy_of_a();
    for (int starts = 0; starts < 3; starts++, copy.nonce++) {
        meta_world_restart(&world);
        cr_assert_eq(present(copy), NODE_ACTION_WAIT);
        meta_world_live(&world, 1000000, A, 0); /* The former process does not object. */
        cr_assert_eq(present(copy), NODE_ACTION_WAIT);
        meta_world_live(&world, 6000000, A, 0);
        cr_assert_not(leads(A));
    }
    meta_world_register(&world, B, 202, 9);
    cr_assert(leads(B));
    cr_assert_eq(present(copy), NODE_ACTION_WAIT);
    meta_world_live(&world, 1000000, A, B);
    cr_assert_eq(present(copy), NODE_ACTION_REBUILD);
    cr_assert_eq(present(empty_directory(A, 401)), NODE_ACTION_SERVE);
}

Test(directory_check, the_true_directory_is_accepted_after_a_wrong_one) {
    open_pair(DURABILITY_SYNC);
    const struct register_node copy = outlive_copy_of_a();
    meta_world_restart(&world);
    cr_assert_eq(present(copy), NODE_ACTION_WAIT);
    cr_assert_eq(present(empty_directory(A, 302)), NODE_ACTION_WAIT);
    meta_world_register(&world, A, 303, 9);
    meta_world_live(&world, 6000000, A, 0);
    cr_assert(leads(A));
}

Test(directory_check, a_copy_from_the_last_incarnation_is_known_by_its_short_log) {
    open_pair(DURABILITY_SYNC);
    report_floor(B, 9);
    meta_world_restart(&world);
    cr_assert_eq(present(meta_world_request(&world, A, 201, 8)), NODE_ACTION_WAIT);
    cr_assert_eq(present(meta_world_request(&world, A, 202, 9)), NODE_ACTION_SERVE);
}

Test(directory_check, in_replicated_mode_a_log_may_be_shorter_than_that_of_another_replica) {
    open_pair(DURABILITY_REPLICATED);
    report_floor(A, 7);
    report_floor(B, 9);
    meta_world_live(&world, 1100000, A, B);
    meta_world_restart(&world);
    cr_assert_eq(present(meta_world_request(&world, A, 201, 6)), NODE_ACTION_WAIT);
    cr_assert_eq(present(meta_world_request(&world, A, 202, 7)), NODE_ACTION_SERVE);
}

Test(directory_check, floors_are_no_change_of_the_configuration) {
    open_pair(DURABILITY_SYNC);
    uint32_t sent = world.sent_count[MESSAGE_CONFIGURATION];
    report_floor(A, 7);
    meta_world_live(&world, 3000000, A, B);
    cr_assert_eq(world.sent_count[MESSAGE_CONFIGURATION], sent);
}

Test(directory_check, replicated_mode_does_not_wait_for_a_replica_whose_disk_is_lost) {
    open_pair(DURABILITY_REPLICATED);
    meta_world_restart(&world);
    meta_world_register(&world, B, 202, 9);
    cr_assert_not(leads(B));
    cr_assert_eq(present(empty_directory(A, 201)), NODE_ACTION_SERVE);
    cr_assert(leads(B));
}

Test(directory_check, damaged_files_are_kept_if_no_replica_is_intact) {
    open_pair(DURABILITY_SYNC);
    meta_world_restart(&world);
    struct register_node damaged = meta_world_request(&world, A, 201, 0);
    damaged.is_damaged = 1;
    cr_assert_eq(present(damaged), NODE_ACTION_WAIT);
    cr_assert_eq(present(empty_directory(B, 202)), NODE_ACTION_REFUSE);
    cr_assert_eq(present(damaged), NODE_ACTION_REFUSE);
    cr_assert(meta_world_has_noted(&world, "n11 is damaged, and the directory of n12 is empty"));
}

Test(directory_check, a_foreign_directory_does_not_displace_the_running_node) {
    open_pair(DURABILITY_SYNC);
    struct register_node foreign = meta_world_request(&world, A, 201, 5);
    foreign.cluster_id++;
    cr_assert_eq(present(foreign), NODE_ACTION_REFUSE);
    cr_assert(leads(A));
    cr_assert_null(world.stopped);
}

Test(directory_check, a_directory_from_a_copy_of_the_cluster_is_refused) {
    open_pair(DURABILITY_SYNC);
    struct register_node forked = meta_world_request(&world, A, 201, 5);
    forked.recorded_nonce++;
    uint64_t change_count = world.store.change_count;
    cr_assert_eq(present(forked), NODE_ACTION_REFUSE);
    cr_assert_gt(world.store.change_count, change_count); /* DIRECTORY-CHECK-4 */
    cr_assert_null(world.stopped);
}

Test(directory_check, a_clone_is_refused_while_the_original_runs) {
    open_pair(DURABILITY_SYNC);
    struct register_node clone = meta_world_request(&world, A, 201, 5);
    clone.address = SLICE_LITERAL("elsewhere");
    cr_assert_eq(present(clone), NODE_ACTION_WAIT);
    meta_world_register(&world, A, 101, 5);
    cr_assert_eq(present(clone), NODE_ACTION_REFUSE);
    cr_assert(leads(A));
}

Test(directory_check, an_old_copy_at_the_same_address_is_refused_while_the_node_runs) {
    open_pair(DURABILITY_SYNC);
    const struct register_node copy = outlive_copy_of_a();
    const uint32_t incarnation = meta_world_incarnation(&world, A);
    cr_assert_eq(present(copy), NODE_ACTION_WAIT);
    meta_world_register(&world, A, 201, 5);
    cr_assert_eq(present(copy), NODE_ACTION_REFUSE);
    cr_assert_eq(meta_world_incarnation(&world, A), incarnation);
}

Test(directory_check, a_node_can_move_and_its_old_process_is_then_refused) {
    open_pair(DURABILITY_SYNC);
    struct message old = {.header = {.kind = MESSAGE_REGISTER,
                                     .from_node = A,
                                     .from_incarnation = meta_world_incarnation(&world, A)},
                          .register_node = meta_world_request(&world, A, 101, 5)};
    struct register_node moved = meta_world_request(&world, A, 201, 5);
    moved.address = SLICE_LITERAL("elsewhere");
    cr_assert_eq(present(moved), NODE_ACTION_WAIT);
    meta_world_live(&world, 1000000, A, B);
    cr_assert_eq(present(moved), NODE_ACTION_SERVE);
    uint32_t incarnation = meta_world_incarnation(&world, A);
    meta_world_send(&world, &old);
    cr_assert_eq(world.last[MESSAGE_REGISTERED].registered.action, NODE_ACTION_REFUSE);
    cr_assert_eq(meta_world_incarnation(&world, A), incarnation);
}

Test(directory_check, an_old_placement_is_refused_however_far_its_revision_has_grown) {
    open_pair(DURABILITY_SYNC);
    struct register_node request = meta_world_request(&world, A, 201, 5);
    request.seen_revision = world.configuration->revision + 1;
    for (int starts = 0; starts < 5; starts++) meta_world_restart(&world);
    cr_assert_eq(present(request), NODE_ACTION_WAIT);
    cr_assert_not_null(strstr(world.stopped, "meta.sqlite is older"));
}

Test(directory_check, a_directory_from_before_the_move_to_etcd_stops_no_controller) {
    open_pair(DURABILITY_SYNC);
    struct register_node request = meta_world_request(&world, A, 201, 5);
    request.recorded_incarnation += 20;
    meta_world_restart(&world);
    world.controller->state.placement.is_shared = true;
    world.controller->state.placement.incarnation_last = PLACEMENT_MIGRATED_FLOOR;
    cr_assert_eq(present(request), NODE_ACTION_REFUSE);
    cr_assert_null(world.stopped);
}

Test(directory_check, a_controller_that_has_moved_hands_out_no_old_address) {
    open_pair(DURABILITY_SYNC);
    world.options.node_address = SLICE_LITERAL("elsewhere");
    meta_world_restart(&world);
    meta_world_register(&world, B, 202, 5);
    cr_assert_eq(configuration_node_find(world.configuration, A)->address.size, 0);
    cr_assert_neq(configuration_node_find(world.configuration, B)->address.size, 0);
}
