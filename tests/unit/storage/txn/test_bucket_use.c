/* test_bucket_use.c: tests which buckets are free, and which requests a cut-over holds (E5). */
#include "tests/unit/storage/txn/bucket_world.h"

#include <criterion/criterion.h>

#include "storage/move/private.h"
#include "storage/txn/bucket_use.h"
#include "storage/txn/inherited_range.h"
#include "storage/txn/participant.h"

static struct shard_world *world_with_rows(uint32_t node_count) {
    struct shard_world *world = world_open(node_count, 1);
    world_create_table(world);
    for (uint32_t id = 1; id <= 3; id++) cr_assert_eq(ask(world, PUT(.id = id)), STATUS_OK);
    return world;
}

/* A watch lasts only as long as an order to move buckets, so this also gives an empty order. */
static void watch(struct shard_world *world) {
    struct shard *shard = primary_of(world, 1);
    shard->move->export.order_target = 2;
    shard->move->export.order_until_us = UINT64_MAX;
    bucket_use_watch(shard);
}

static bool is_free(struct shard_world *world, uint32_t id) {
    const struct bucket_set wanted = set_of(world, id);
    const struct bucket_set free = bucket_use_free(primary_of(world, 1), &wanted);
    return bucket_set_equals(&free, &wanted);
}

Test(bucket_use, a_transaction_uses_the_buckets_of_its_locks_until_it_ends) {
    struct shard_world *world = world_with_rows(1);
    watch(world);
    cr_assert_eq(ask(world, PUT(.txn = 5, .request = 1, .id = 1)), STATUS_OK);
    cr_assert_eq(ask(world, locking(world_read_message(world, 1, 9, 0), 5, 2)), STATUS_OK);
    cr_assert_eq(ask(world, locking(world_read_message(world, 1, 9, 0), 6, 1)), STATUS_OK);
    cr_assert(!is_free(world, 1) && !is_free(world, 9) && is_free(world, 2));
    cr_assert_eq(world_commit(world, 1, 5, 2), STATUS_OK);
    cr_assert(is_free(world, 1) && !is_free(world, 9));
    cr_assert_eq(ask(world, locking(scan_of(world, 1, 2), 6, 2)), STATUS_OK);
    cr_assert(!is_free(world, 1) && !is_free(world, 3) && is_free(world, 4));
    world_close(world);
}

Test(bucket_use, an_xid_uses_its_bucket) {
    struct shard_world *world = world_with_rows(1);
    watch(world);
    struct message *branch = world_request(world, MESSAGE_BRANCH, 1);
    branch->branch = (struct branch){WORLD_INCARNATION, 5, 1, 1, world_key(world, 9)};
    cr_assert_eq(ask(world, branch), STATUS_OK);
    cr_assert(!is_free(world, 9) && is_free(world, 1));
    world_close(world);
}

Test(bucket_use, an_older_transaction_uses_all_buckets_if_it_has_a_row_lock) {
    struct shard_world *world = world_open(1, 1);
    world_create_table(world);
    cr_assert_eq(ask(world, PUT(.txn = 5, .request = 1, .id = 1)), STATUS_OK);
    struct message *nothing = locking(scan_of(world, 1, 0), 6, 1);
    struct buffer range = buffer_of(&world->arena);
    pack_range(&range, &(struct pack_range){0, world_key(world, 7), world_key(world, 8)});
    nothing->read.positions = buffer_slice(&range);
    cr_assert_eq(ask(world, nothing), STATUS_OK);
    watch(world);
    cr_assert(!is_free(world, 2));
    cr_assert_eq(world_commit(world, 1, 5, 1), STATUS_OK);
    cr_assert(is_free(world, 2));
    world_close(world);
}

static bool drops_inquiries(struct shard_world *world, const struct message *message) {
    (void)world;
    return message->header.kind == MESSAGE_INQUIRE;
}

Test(bucket_use, a_restored_transaction_uses_all_buckets) {
    struct shard_world *world = world_of_two(2);
    watch(world);
    uint32_t id = 1;
    while (bucket_of(world, id) % 2 != 0) id++;
    cr_assert_eq(ask(world, PUT(.txn = 5, .request = 1, .id = id)), STATUS_OK);
    cr_assert_not_null(world_ask(world, world_prepare_message(world, 1, 5)));
    struct shard *old = primary_of(world, 1);
    world->drops = drops_inquiries;
    world_depose(world, 1);
    world_run_for(world, 100000);
    cr_assert(!old->ownership.is_watched);
    watch(world);
    cr_assert(!is_free(world, id + 1));
    world_close(world);
}

/* Like `ask`, but lets only a millisecond pass. */
static enum status ask_briefly(struct shard_world *world, struct message *request) {
    world_send(world, request);
    world_run_for(world, 1000);
    return status_of(world, request);
}

Test(bucket_use, a_drain_holds_new_transactions_briefly_and_lets_users_finish) {
    struct shard_world *world = world_with_rows(1);
    struct shard *shard = primary_of(world, 1);
    struct bucket_set draining = set_of(world, 1);
    bucket_set_add(&draining, bucket_of(world, 2));
    bucket_set_add(&draining, bucket_of(world, 3));
    watch(world);
    cr_assert_eq(ask(world, PUT(.txn = 5, .request = 1, .id = 1)), STATUS_OK);
    cr_assert_eq(ask_briefly(world, world_read_message(world, 1, 3, 0)), STATUS_OK);
    bucket_use_drain(shard, &draining);
    struct message *newcomer = locking(world_read_message(world, 1, 3, 0), 6, 1);
    newcomer->read.wait_policy = WAIT_NOWAIT;
    newcomer->read.lock_wait_ms = 1;
    cr_assert_eq(ask_briefly(world, newcomer), WAITING);
    cr_assert_eq(ask_briefly(world, PUT(.txn = 5, .request = 2, .id = 2)), STATUS_OK);
    cr_assert_eq(ask_briefly(world, PUT(.txn = 7, .request = 1, .id = 4)), STATUS_OK);
    world_run_for(world, BUCKET_DRAIN_US - 10000);
    cr_assert_eq(ask_briefly(world, world_read_message(world, 1, 3, 0)), STATUS_OK);
    cr_assert(is_free(world, 3) && status_of(world, newcomer) == WAITING);
    bucket_use_drain(shard, &draining);
    world_run_for(world, 7000);
    cr_assert_eq(status_of(world, newcomer), STATUS_OK, "a second drain adds nothing");
    world_close(world);
}

Test(bucket_use, a_scan_stops_before_a_closed_bucket_and_skips_nothing) {
    struct shard_world *world = world_with_rows(1);
    struct shard *shard = primary_of(world, 1);
    const struct bucket_set closed = set_of(world, 2);
    watch(world);
    bucket_use_close(shard, &closed);
    struct message *first = locking(scan_of(world, 1, 0), 5, 1);
    struct message *second = locking(scan_of(world, 1, 0), 5, 2);
    first->read.wait_policy = second->read.wait_policy = WAIT_SKIP_LOCKED;
    const struct rows *rows = &world_ask(world, first)->rows;
    cr_assert(rows->row_count == 1 && rows->more == ROWS_MORE_FULL);
    second->read.resume = rows->resume;
    cr_assert_eq(ask(world, second), WAITING);
    world_run_for(world, 2 * BUCKET_DRAIN_US);
    cr_assert(is_free(world, 2) && status_of(world, second) == WAITING);
    bucket_use_open(shard);
    poke(world, 1);
    cr_assert_eq(status_of(world, second), STATUS_OK);
    cr_assert_eq(world_answer(world, second)->rows.row_count, 2);
    world_close(world);
}

Test(bucket_use, no_range_is_locked_after_the_seal) {
    struct shard_world *world = world_with_rows(1);
    struct shard *shard = primary_of(world, 1);
    const struct bucket_set closed = set_of(world, 9);
    struct slice ranges;
    watch(world);
    bucket_use_close(shard, &closed);
    cr_assert_eq(ask(world, locking(scan_of(world, 1, 0), 5, 1)), STATUS_OK);
    cr_assert_eq(bucket_use_seal(shard, 8, &world->arena, &ranges), STATUS_TOO_LARGE);
    cr_assert(inherited_range_is_oversized(
        shard,
        CONTAINER_OF(list_first(&shard->participants->transactions), struct shard_txn, link)));
    cr_assert_eq(world_commit(world, 1, 5, 1), STATUS_OK);
    cr_assert_eq(bucket_use_seal(shard, 8, &world->arena, &ranges), STATUS_OK);
    struct message *scan = locking(scan_of(world, 1, 0), 6, 1);
    cr_assert_eq(ask(world, scan), WAITING);
    cr_assert_eq(ask(world, locking(world_read_message(world, 1, 1, 0), 7, 1)), STATUS_OK);
    cr_assert_eq(world_commit(world, 1, 7, 1), STATUS_OK);
    bucket_use_unwatch(shard);
    poke(world, 1);
    cr_assert_eq(status_of(world, scan), STATUS_OK);
    world_close(world);
}

Test(bucket_use, a_killed_statement_is_no_longer_held) {
    struct shard_world *world = world_with_rows(1);
    const struct bucket_set closed = set_of(world, 1);
    watch(world);
    bucket_use_close(primary_of(world, 1), &closed);
    struct message *held = PUT(.txn = 5, .request = 1, .id = 1);
    cr_assert_eq(ask(world, held), WAITING);
    struct message *roll_back = world_request(world, MESSAGE_ROLL_BACK, 1);
    roll_back->roll_back = (struct roll_back){WORLD_INCARNATION, 5, 2, 1};
    cr_assert_eq(ask(world, roll_back), STATUS_OK);
    cr_assert_eq(status_of(world, held), STATUS_CANCELLED);
    world_close(world);
}
