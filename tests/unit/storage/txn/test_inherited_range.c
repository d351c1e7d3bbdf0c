/* test_inherited_range.c: tests of range locks that follow their buckets (E6). In each test, the
 * transaction ANN has locked the whole index on k in shard 1, and shard 2 inherits that range with
 * the bucket of the row MOVED. */
#include "tests/unit/storage/txn/bucket_world.h"

#include <criterion/criterion.h>

#include "storage/txn/bucket_use.h"
#include "storage/txn/inherited_range.h"

enum { ANN = 5, BOB = 6, MOVED = 1, OTHER = 2, POLLED_US = 120000 };

static struct slice ranges_of_ann(struct shard_world *world) {
    struct shard *source = primary_of(world, 1);
    struct slice ranges;
    cr_assert_eq(ask(world, locking(scan_of(world, 1, 2), ANN, 1)), STATUS_OK);
    bucket_use_watch(source);
    cr_assert_eq(bucket_use_seal(source, MIB, &world->arena, &ranges), STATUS_OK);
    bucket_use_unwatch(source);
    return ranges;
}

static struct shard_world *world_after_cut_over(uint32_t node_count) {
    struct shard_world *world = world_of_two(node_count);
    const struct bucket_set moved = set_of(world, MOVED);
    const struct inheritance_options options = {1, 1, &moved, ranges_of_ann(world)};
    for (uint32_t node = 0; node < node_count; node++)
        cr_assert_eq(inherited_range_add(world_shard(world, node, 2), &options), STATUS_OK);
    poke(world, 2);
    return world;
}

Test(inherited_range, it_blocks_the_moved_buckets_until_its_owner_ends) {
    struct shard_world *world = world_after_cut_over(2);
    struct shard *target = primary_of(world, 2);
    struct bucket_set movable = set_of(world, MOVED);
    struct message *bob = PUT(.shard = 2, .id = MOVED);
    cr_assert_eq(ask(world, bob), WAITING);
    cr_assert_eq(ask(world, PUT(.shard = 2, .id = OTHER)), STATUS_OK);
    world_run_for(world, POLLED_US);
    cr_assert_eq(status_of(world, bob), WAITING);
    inherited_range_subtract_buckets(target, &movable);
    cr_assert(bucket_set_is_empty(&movable));
    cr_assert_eq(world_commit(world, 1, ANN, 1), STATUS_OK);
    world_run_for(world, POLLED_US);
    cr_assert_eq(status_of(world, bob), STATUS_OK);
    cr_assert_eq(lock_count(target->locks), 0);
    for (uint32_t node = 0; node < 2; node++)
        cr_assert(!inherited_range_is_any(world_shard(world, node, 2)));
    world_close(world);
}

Test(inherited_range, its_owner_passes_and_an_abort_in_the_target_releases_nothing) {
    struct shard_world *world = world_after_cut_over(1);
    cr_assert_eq(ask(world, PUT(.shard = 2, .txn = ANN, .request = 1, .id = MOVED)), STATUS_OK);
    struct message *abort = world_request(world, MESSAGE_ABORT, 2);
    abort->abort = (struct abort){WORLD_INCARNATION, ANN};
    cr_assert_eq(ask(world, abort), STATUS_OK);
    cr_assert_eq(ask(world, PUT(.shard = 2, .id = MOVED)), WAITING);
    world_close(world);
}

Test(inherited_range, the_release_raises_the_max_commit_timestamp) {
    struct shard_world *world = world_after_cut_over(1);
    for (uint32_t i = 0; i < 3; i++) world_snapshot(world);
    cr_assert_eq(ask(world, PUT(.txn = ANN, .request = 2, .id = OTHER)), STATUS_OK);
    cr_assert_eq(world_commit(world, 1, ANN, 2), STATUS_OK);
    const uint64_t committed = primary_of(world, 1)->times.max_commit_timestamp;
    cr_assert_lt(primary_of(world, 2)->times.max_commit_timestamp, committed);
    world_run_for(world, POLLED_US);
    cr_assert_eq(primary_of(world, 2)->times.max_commit_timestamp, committed);
    world_close(world);
}

Test(inherited_range, it_survives_a_failover_of_the_target) {
    struct shard_world *world = world_after_cut_over(2);
    struct shard *old = primary_of(world, 2);
    world_depose(world, 2);
    world_run_for(world, POLLED_US);
    cr_assert(primary_of(world, 2) != old && lock_count(old->locks) == 0);
    struct message *bob = PUT(.shard = 2, .id = MOVED);
    cr_assert_eq(ask(world, bob), WAITING);
    world_depose(world, 1); /* That ends Ann's transaction. */
    world_run_for(world, POLLED_US);
    cr_assert_eq(status_of(world, bob), STATUS_OK);
    world_close(world);
}

Test(inherited_range, a_checkpoint_item_restores_it) {
    struct shard_world *world = world_after_cut_over(2);
    struct shard *backup = world_shard(world, 0, 2);
    struct buffer items = buffer_of(&world->arena);
    struct item item;
    inherited_range_items(backup, &items);
    inherited_range_forget(backup);
    struct slice stream = buffer_slice(&items);
    cr_assert_eq(item_next(&stream, &item), STATUS_OK);
    cr_assert_eq(inherited_range_apply_item(backup, &item.inherited_ranges), STATUS_OK);
    world_depose(world, 2);
    world_run_for(world, POLLED_US);
    cr_assert_eq(primary_of(world, 2), backup);
    cr_assert_eq(ask(world, PUT(.shard = 2, .id = MOVED)), WAITING);
    world_close(world);
}

Test(inherited_range, a_deadlock_through_it_is_detected) {
    struct shard_world *world = world_after_cut_over(1);
    cr_assert_eq(ask(world, PUT(.shard = 2, .txn = BOB, .request = 1, .id = OTHER)), STATUS_OK);
    struct message *ann = PUT(.shard = 2, .txn = ANN, .request = 1, .id = OTHER, .weight = 9);
    struct message *bob = PUT(.shard = 2, .txn = BOB, .request = 2, .id = MOVED);
    cr_assert(ask(world, ann) == WAITING && ask(world, bob) == WAITING);
    world_run_for(world, POLLED_US);
    cr_assert_eq(status_of(world, bob), STATUS_DEADLOCK);
    cr_assert_eq(status_of(world, ann), STATUS_OK);
    world_close(world);
}

Test(inherited_range, writers_are_held_while_there_is_no_slot_for_it) {
    struct shard_world *world = world_of_two(1);
    struct shard *target = primary_of(world, 2);
    struct bucket_set moved = set_of(world, MOVED), owned = ownership_owned(target);
    const struct inheritance_options options = {1, 1, &moved, ranges_of_ann(world)};
    bucket_set_unite(&owned, &moved);
    ownership_set(target, &owned, 1);
    cr_assert_eq(ask(world, locking(scan_of(world, 2, 0), BOB, 1)), STATUS_OLD_MAP);
    target->participants->slot_count_max = 2 * target->writers->slot_count;
    for (uint64_t txn = 100; txn < 100 + target->participants->slot_count_max - 1; txn++)
        cr_assert_eq(ask(world, locking(scan_of(world, 2, 0), txn, 1)), STATUS_OLD_MAP);
    cr_assert_eq(inherited_range_add(target, &options), STATUS_OK);
    struct message *bob = PUT(.shard = 2, .txn = BOB, .request = 2, .id = MOVED);
    cr_assert_eq(ask(world, bob), WAITING);
    cr_assert_eq(lock_wait_count(target->locks), 0);
    cr_assert_eq(world_commit(world, 2, 100, 1), STATUS_OK);
    world_run_for(world, 10000);
    cr_assert_eq(lock_wait_count(target->locks), 1);
    cr_assert_eq(world_commit(world, 1, ANN, 1), STATUS_OK);
    world_run_for(world, POLLED_US);
    cr_assert_eq(status_of(world, bob), STATUS_OK);
    world_close(world);
}

Test(inherited_range, a_truncated_list_is_refused) {
    struct shard_world *world = world_of_two(1);
    struct slice ranges = ranges_of_ann(world);
    cr_assert(inherited_range_list_is_valid(ranges));
    while (--ranges.size > 0) cr_assert(!inherited_range_list_is_valid(ranges));
    world_close(world);
}
