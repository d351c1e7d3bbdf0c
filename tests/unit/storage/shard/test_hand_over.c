/* test_hand_over.c: tests for the planned move of a primary, and for its limits (E2). */
#include <criterion/criterion.h>

#include "storage/rows/lock_view.h"
#include "storage/shard/hand_over.h"
#include "storage/txn/carry.h"
#include "tests/unit/storage/txn/two_shards.h"

#define SECOND_US ((uint64_t)1000000)

enum { SMALL = 5, LARGE = 6, OTHER = 7 };

static struct shard_world *world_with_open_transaction(void) {
    struct shard_world *world = world_open(2, 1);
    cr_assert_eq(world_primary(world, 1), 0);
    world_create_table(world);
    cr_assert_eq(world_put(world, 1, SMALL, 1, 10), STATUS_OK);
    return world;
}

static void request_hand_over(struct shard_world *world) {
    struct message *message = world_request(world, MESSAGE_HAND_OVER, 1);
    message->header.from_node = WORLD_META;
    message->hand_over = (struct hand_over){.node = WORLD_NODE_FIRST + 1,
                                            .node_incarnation = world->nodes[1].incarnation};
    world_send(world, message);
    world_run_for(world, 20000);
}

static bool drops_proposals(struct shard_world *world, const struct message *message) {
    (void)world;
    return message->header.kind == MESSAGE_PROPOSE &&
           message->propose.proposal_kind == PROPOSAL_HAND_OVER;
}

static bool drops_checks(struct shard_world *world, const struct message *message) {
    (void)world;
    return message->header.kind == MESSAGE_PROPOSE;
}

static void request_preparation(struct shard_world *world) {
    struct message *message = world_request(world, MESSAGE_RESTART, 1);
    message->header.shard = 0;
    message->header.from_node = WORLD_META;
    message->header.to_node = WORLD_NODE_FIRST;
    message->header.to_incarnation = 0;
    message->restart.only_prepares = 1;
    world_send(world, message);
    world_run_for(world, SECOND_US);
}

/* Each write adds a row, a lock and a statement. Returns the number of requests. */
static uint32_t write_items(struct shard_world *world, uint32_t item_count) {
    uint32_t count = item_count / 3 + 1;
    for (uint32_t i = 1; i <= count; i++) {
        struct world_write write = {.shard = 1, .txn = LARGE, .request = i, .statement = i};
        write.kind = WRITE_PUT;
        write.id = 100 + i;
        cr_assert_eq(world_write(world, &write), STATUS_OK);
    }
    return count;
}

Test(hand_over, a_transaction_keeps_its_row_and_its_lock) {
    struct shard_world *world = world_with_open_transaction();
    request_hand_over(world);
    cr_assert_eq(world_primary(world, 1), 1);
    const struct world_write write = {
        .shard = 1, .txn = OTHER, .request = 1, .statement = 1, .kind = WRITE_INSERT, .id = 1};
    struct message *insert = world_write_message(world, &write);
    cr_assert_null(world_ask(world, insert));
    cr_assert_eq(world_read(world, 1, 1, 0), WORLD_ABSENT);
    cr_assert_eq(world_commit(world, 1, SMALL, 1), STATUS_OK);
    cr_assert_eq(world_answer(world, insert)->written.status, STATUS_DUPLICATE);
    cr_assert_eq(world_read(world, 1, 1, 0), 10);
    world_close(world);
}

static uint32_t row_locks_on(struct shard_world *world, uint32_t node, uint64_t number) {
    const struct shard *shard = world_shard(world, node, 1);
    const struct shard_txn *txn =
        participant_find(shard, (struct writer_id){WORLD_INCARNATION, number});
    return (uint32_t)lock_totals_of(shard->locks, txn->slot).row_lock_count;
}

Test(hand_over, a_transaction_keeps_the_count_of_the_locks_that_ranges_have_replaced) {
    struct shard_world *world = world_with_open_transaction();
    for (uint32_t request = 1; request <= 30; request++) {
        struct message *read = world_read_message(world, 1, 0, 0);
        struct buffer points = buffer_of(&world->arena);
        for (uint32_t i = 0; i < 200; i++) pack_point(&points, world_key(world, request * 200 + i));
        read->read.txn_number = LARGE;
        read->read.request_number = read->read.statement_number = request;
        read->read.lock_mode = LOCK_SHARED;
        read->read.positions = buffer_slice(&points);
        read->read.flags = READ_LOCK_RANGES;
        cr_assert_eq(world_ask(world, read)->rows.status, STATUS_OK);
    }
    const uint32_t count = row_locks_on(world, 0, LARGE);
    cr_assert_gt(count, lock_count(world_shard(world, 0, 1)->locks));
    request_hand_over(world);
    cr_assert_eq(world_primary(world, 1), 1);
    cr_assert_eq(row_locks_on(world, 1, LARGE), count);
    world_close(world);
}

Test(hand_over, the_primary_resumes_without_the_controller_and_voids_its_records) {
    struct shard_world *world = world_with_open_transaction();
    world->drops = drops_proposals;
    request_hand_over(world);
    struct message *read = world_read_message(world, 1, 1, 0);
    cr_assert_null(world_ask(world, read));
    world_run_for(world, SECOND_US);
    cr_assert_eq(world_read_result(world, read), WORLD_ABSENT);
    cr_assert_eq(world_primary(world, 1), 0);
    world_depose(world, 1);
    world_run_for(world, 20000);
    cr_assert_eq(world_primary(world, 1), 1);
    cr_assert_eq(world_commit(world, 1, SMALL, 1), STATUS_ABORTED);
    world_close(world);
}

Test(hand_over, a_transaction_that_is_too_large_delays_it_and_finally_aborts_alone) {
    struct shard_world *world = world_open(2, 1);
    world_create_table(world);
    uint32_t count = write_items(world, CARRY_ITEMS_MAX);
    cr_assert_eq(world_put(world, 1, SMALL, 1, 10), STATUS_OK);
    struct effects effects;
    effects_open(&effects, &world->arena);
    store_drain(world->nodes[0].store, world->now_us, world->now_us + 8 * SECOND_US, &effects);
    world->nodes[0].deadline_us = world->now_us;
    world_run_for(world, 5 * SECOND_US);
    cr_assert_eq(world_primary(world, 1), 0);
    world_run_for(world, 2 * SECOND_US);
    cr_assert_eq(world_primary(world, 1), 1);
    cr_assert_eq(world_commit(world, 1, SMALL, 1), STATUS_OK);
    cr_assert_eq(world_commit(world, 1, LARGE, count), STATUS_ABORTED);
    world_close(world);
}

Test(hand_over, no_request_is_held_until_the_controller_has_approved) {
    struct shard_world *world = world_with_open_transaction();
    world->drops = drops_checks;
    request_hand_over(world);
    cr_assert_not_null(world_ask(world, world_read_message(world, 1, 1, 0)));
    cr_assert_eq(world_primary(world, 1), 0);
    world_close(world);
}

Test(hand_over, a_restart_is_prepared_only_after_a_large_transaction_has_ended) {
    struct shard_world *world = world_open(2, 1);
    world_create_table(world);
    uint32_t count = write_items(world, CARRY_PROMPT_ITEMS_MAX);
    for (uint32_t i = 0; i < 20; i++) request_preparation(world);
    cr_assert_not(store_is_prepared(world->nodes[0].store));
    cr_assert_eq(world_shard(world, 0, 1)->hand_over->blocker.largest.txn_number, LARGE);
    cr_assert_eq(world_commit(world, 1, LARGE, count), STATUS_OK);
    /* The old primary waits for a RECALL, which this world's SQL daemon does not send. */
    for (uint64_t us = 0; us <= HAND_OVER_HOLD_US; us += SECOND_US) request_preparation(world);
    cr_assert(store_is_prepared(world->nodes[0].store));
    cr_assert_eq(world_primary(world, 1), 1);
    cr_assert_eq(world->shards[0].replica_count, 2);
    world_run_for(world, RESTART_PREPARE_US);
    cr_assert_not(store_is_prepared(world->nodes[0].store));
    world_close(world);
}

Test(hand_over, a_forced_one_carries_a_large_transaction_at_once) {
    struct shard_world *world = world_open(2, 1);
    world_create_table(world);
    uint32_t count = write_items(world, CARRY_PROMPT_ITEMS_MAX);
    struct message *message = world_request(world, MESSAGE_HAND_OVER, 1);
    message->header.from_node = WORLD_META;
    message->hand_over = (struct hand_over){WORLD_NODE_FIRST + 1, world->nodes[1].incarnation, 1};
    world_send(world, message);
    world_run_for(world, SECOND_US);
    cr_assert_eq(world_primary(world, 1), 1);
    cr_assert_eq(world_commit(world, 1, LARGE, count), STATUS_OK);
    world_close(world);
}
