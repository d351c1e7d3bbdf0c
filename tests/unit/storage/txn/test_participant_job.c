/* test_participant_job.c: tests of requests and commits that run in quanta. */
#include "tests/unit/storage/txn/bucket_world.h"

#include <criterion/criterion.h>

enum { ROW_COUNT = 100, QUANTUM_ROWS = 20, REPORT = 5, OTHER = 6 };

static struct shard_world *world;
static struct store_common *store;

static void open_world(void) {
    world = world_open(2, 1);
    world_create_table(world);
    for (uint32_t id = 0; id < ROW_COUNT; id++)
        CHECK(ask(world, PUT(.id = id, .k = 1)) == STATUS_OK);
    store = primary_of(world, 1)->store;
    store->scheduler.clients_until_us = UINT64_MAX;
    for (uint32_t kind = 0; kind < JOB_KIND_COUNT; kind++)
        store->jobs.row_ns[kind] = SCHEDULER_QUANTUM_US * 1000 / QUANTUM_ROWS;
}

static void close_world(void) { world_close(world); }
TestSuite(participant_job, .init = open_world, .fini = close_world);

static uint64_t quantum_count(void) { return histogram_count(&store->scheduler.delays[WORK_LONG]); }

static struct message *long_delete(enum wait_policy policy) {
    struct message *change = world_request(world, MESSAGE_CHANGE, 1);
    change->header.scheduling = SCHEDULING_LONG;
    change->change = (struct change){.incarnation = WORLD_INCARNATION,
                                     .txn_number = REPORT,
                                     .request_number = 1,
                                     .statement_number = 1,
                                     .table_id = WORLD_TABLE,
                                     .change_kind = CHANGE_DELETE,
                                     .wait_policy = (uint8_t)policy,
                                     .position_kind = POSITION_RANGES,
                                     .positions = scan_of(world, 1, 0)->read.positions};
    return change;
}

Test(participant_job, quanta_do_not_change_the_reply_of_a_read) {
    struct message *read = scan_of(world, 1, 0);
    read->header.scheduling = SCHEDULING_LONG;
    read->read.snapshot = world_snapshot(world);
    const uint64_t before = quantum_count();
    cr_assert_eq(ask(world, read), STATUS_OK);
    cr_assert_eq(world_answer(world, read)->rows.row_count, ROW_COUNT);
    cr_assert_geq(quantum_count() - before, ROW_COUNT / QUANTUM_ROWS);
}

Test(participant_job, a_withdrawn_read_leaves_the_queue) {
    struct message *read = scan_of(world, 1, 0);
    read->header.scheduling = SCHEDULING_LONG;
    read->read.snapshot = world_snapshot(world);
    world->withholds_quanta = true;
    cr_assert_eq(ask(world, read), WAITING);
    const uint32_t count = store->scheduler.ready[WORK_LONG].count;
    struct message *withdrawal = world_request(world, MESSAGE_ROLL_BACK, 1);
    withdrawal->header.request_id = read->header.request_id;
    cr_assert_eq(ask(world, withdrawal), STATUS_CANCELLED);
    cr_assert_eq(store->scheduler.ready[WORK_LONG].count, count - 1);
}

Test(participant_job, a_change_takes_several_quanta_and_one_reply) {
    struct message *change = long_delete(WAIT_TIMEOUT);
    const uint64_t before = quantum_count();
    cr_assert_eq(ask(world, change), STATUS_OK);
    cr_assert_eq(world_answer(world, change)->written.changed, ROW_COUNT);
    cr_assert_not(world_answer(world, change)->written.more);
    cr_assert_geq(quantum_count() - before, ROW_COUNT / QUANTUM_ROWS);
}

Test(participant_job, only_other_transactions_overtake_a_long_request) {
    struct message *change = long_delete(WAIT_TIMEOUT);
    struct message *later = PUT(.txn = REPORT, .request = 2, .id = 3, .k = 7);
    world->withholds_quanta = true;
    cr_assert_eq(ask(world, change), WAITING);
    cr_assert_eq(ask(world, later), WAITING);
    cr_assert_eq(ask(world, PUT(.id = 4, .k = 2)), STATUS_OK);
    world->withholds_quanta = false;
    poke(world, 1);
    cr_assert_eq(world_commit(world, 1, REPORT, 2), STATUS_OK);
    cr_assert_eq(world_read(world, 1, 3, 0), 7);
    cr_assert_eq(world_read(world, 1, 4, 0), WORLD_ABSENT);
}

/* The change meets a lock in its third quantum, and must keep exactly the first two. */
static void change_up_to_lock(enum wait_policy policy, uint32_t locked_id) {
    cr_assert_eq(ask(world, PUT(.txn = OTHER, .request = 1, .id = locked_id, .k = 2)), STATUS_OK);
    struct message *change = long_delete(policy);
    cr_assert_eq(ask(world, change), STATUS_OK);
    cr_assert(world_answer(world, change)->written.more);
    cr_assert_eq(world_answer(world, change)->written.changed, 2 * QUANTUM_ROWS);
    cr_assert_eq(world_commit(world, 1, REPORT, 1), STATUS_OK);
    for (uint32_t id = 0; id < ROW_COUNT; id++)
        cr_assert_eq(world_read(world, 1, id, 0), id < 2 * QUANTUM_ROWS ? WORLD_ABSENT : 1);
}

Test(participant_job, a_change_that_would_fail_replies_with_its_earlier_quanta) {
    change_up_to_lock(WAIT_NOWAIT, 2 * QUANTUM_ROWS + 5);
}

Test(participant_job, a_change_that_would_wait_replies_with_its_earlier_quanta) {
    change_up_to_lock(WAIT_TIMEOUT, 2 * QUANTUM_ROWS);
}
