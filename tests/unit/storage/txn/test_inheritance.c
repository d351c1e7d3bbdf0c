/* test_inheritance.c: a long transaction inherits the class of the requests that wait for it. */
#include "tests/unit/storage/txn/two_shards.h"

#include <criterion/criterion.h>

enum { HOLDER = 5, WAITER = 6, FLOW = 9, LONG = SCHEDULING_LONG + FLOW, ROWS = 200 };

static struct shard_world *world;
static struct shard *shard;

/* Request number `id` of a transaction writes the row `id`. */
static struct message *put(uint64_t txn, uint32_t id, uint8_t scheduling) {
    const struct world_write write = {.shard = 1,
                                      .txn = txn,
                                      .request = id,
                                      .statement = id,
                                      .kind = WRITE_PUT,
                                      .id = id,
                                      .note_bytes = 100};
    struct message *message = world_write_message(world, &write);
    message->header.scheduling = scheduling;
    world_ask(world, message);
    return message;
}

static void end(uint64_t txn) {
    struct message *abort = world_request(world, MESSAGE_ABORT, 1);
    abort->abort = (struct abort){WORLD_INCARNATION, txn};
    cr_assert_eq(world_ask(world, abort)->done.status, STATUS_OK);
}

static uint32_t ready_count(enum work_class work_class) {
    return shard->store->scheduler.ready[work_class].count;
}

static void set_up(void) {
    world = world_open(1, 1);
    world_create_table(world);
    shard = world_shard(world, 0, 1);
    shard->store->scheduler.clients_until_us = UINT64_MAX;
    for (uint32_t id = 1; id <= ROWS; id++) put(HOLDER, id, LONG);
    world->withholds_quanta = true;
}

static void tear_down(void) { world_close(world); }

TestSuite(inheritance, .init = set_up, .fini = tear_down);

Test(inheritance, only_a_short_waiter_promotes_a_queued_request) {
    cr_assert_null(world_answer(world, put(HOLDER, ROWS + 1, LONG)));
    put(WAITER, 1, LONG);
    cr_assert_eq(ready_count(WORK_SHORT), 0);
    put(WAITER + 1, 1, SCHEDULING_INTERACTIVE);
    cr_assert_eq(ready_count(WORK_SHORT), 1);
    end(HOLDER);
    cr_assert_eq(ready_count(WORK_SHORT), 1); /* The cleanup has replaced the request. */
    cr_assert_eq(shard->jobs[JOB_STAMP].work_class, WORK_SHORT);
    cr_assert_eq(shard->jobs[JOB_STAMP].flow, FLOW);
}

Test(inheritance, replies_report_a_short_waiter_until_its_wait_ends) {
    world->withholds_quanta = false;
    put(WAITER, 1, LONG);
    put(WAITER + 1, 1, SCHEDULING_INTERACTIVE);
    cr_assert_eq(world_answer(world, put(HOLDER, ROWS + 1, LONG))->header.scheduling,
                 CONTENTION_AWAITED);
    end(WAITER + 1);
    cr_assert_eq(world_answer(world, put(HOLDER, ROWS + 2, LONG))->header.scheduling,
                 CONTENTION_CLIENTS);
}

Test(inheritance, a_waiter_promotes_a_commit_that_is_being_logged) {
    shard->store->options.part_bytes = 4 * KIB;
    struct message *commit = world_request(world, MESSAGE_COMMIT, 1);
    commit->commit = (struct commit){
        .incarnation = WORLD_INCARNATION, .txn_number = HOLDER, .request_count = ROWS};
    cr_assert_null(world_ask(world, commit));
    cr_assert_eq(shard->jobs[JOB_LOG].queue, &shard->store->scheduler.ready[WORK_LONG]);
    cr_assert_eq(shard->jobs[JOB_LOG].flow, FLOW);
    put(WAITER, 1, SCHEDULING_INTERACTIVE);
    cr_assert_eq(shard->jobs[JOB_LOG].queue, &shard->store->scheduler.ready[WORK_SHORT]);
}
