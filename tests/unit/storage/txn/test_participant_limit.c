/* test_participant_limit.c: tests of the requests that the memory budget delays or refuses. */
#include "tests/unit/storage/txn/bucket_world.h"

#include <criterion/criterion.h>

static struct shard_world *world;
static struct store_common *store;

static void open_world(void) {
    world = world_open(1, 1);
    world_create_table(world);
    store = primary_of(world, 1)->store;
}

static void close_world(void) { world_close(world); }
TestSuite(participant_limit, .init = open_world, .fini = close_world);

Test(participant_limit, a_row_above_the_limit_is_refused) {
    store->budget.row_weight_max = 1000;
    cr_assert_eq(ask(world, PUT(.id = 1, .note_bytes = 1000)), STATUS_FULL);
}

Test(participant_limit, a_write_stops_waiting_for_lent_pages) {
    struct message *write = PUT(.txn = 5, .request = 1);
    struct buffer ops = buffer_of(&world->arena);
    uint32_t count = 0;
    while (ops.size <= MEMORY_PAGE_BYTES)
        buffer_append(&ops, PUT(.id = count++, .note_bytes = WORLD_NOTE_MAX)->write.ops);
    write->write.ops = buffer_slice(&ops);
    write->write.op_count = count;
    store->memory.lent_page_count = 100000;
    const uint64_t start_us = world->now_us;
    world_send(world, write);
    while (status_of(world, write) == WAITING && world->now_us < start_us + 6000000) {
        store->memory.eviction.futile_turn = 0; /* as with a stalled flush */
        world_run_for(world, 500);
    }
    cr_assert_eq(status_of(world, write), STATUS_OK);
    cr_assert_geq(world->now_us, start_us + 5000000);
}

enum { ANN = 7, HOLDER = 5, WAITER_COUNT = 40 };

static struct message *wide_put(uint64_t account, uint64_t txn, uint32_t request) {
    struct message *put = PUT(.txn = txn, .request = request, .note_bytes = WORLD_NOTE_MAX);
    put->write.account = account;
    return put;
}

/* The queue is larger than the memory that other accounts have left. */
static void queue_for_one_row(void) {
    store->accounts.bytes += memory_limit_bytes(&store->memory) / 100 * 80 - 600 * KIB;
    cr_assert_eq(ask(world, wide_put(ANN, HOLDER, 1)), STATUS_OK);
    for (uint32_t i = 1; i <= WAITER_COUNT; i++)
        cr_assert_eq(ask(world, wide_put(ANN, HOLDER + i, 1)), WAITING);
}

Test(participant_limit, a_queue_leaves_room_for_the_holder_of_its_lock) {
    queue_for_one_row();
    cr_assert_lt(lock_wait_count(primary_of(world, 1)->locks), WAITER_COUNT);
    cr_assert_eq(ask(world, wide_put(ANN, HOLDER, 2)), STATUS_OK);
}

Test(participant_limit, writes_above_the_share_drop_their_rows_and_still_time_out) {
    queue_for_one_row();
    store->waiting_ops.share_bytes = 100 * KIB;
    struct message *put = NULL;
    for (uint32_t i = 0; i < 10; i++) {
        put = wide_put(ANN, world_fresh_txn(world), 1);
        put->write.resend = RESEND_ALLOWED;
        store->accounts.bytes += GIB; /* of other accounts */
        cr_assert_eq(ask(world, put), WAITING);
    }
    cr_assert_leq(store->waiting_ops.bytes, 50 * KIB);
    world_run_for(world, 3000000);
    cr_assert_eq(status_of(world, put), STATUS_FULL);
}

static size_t congested(void *links, uint16_t node) {
    (void)links;
    (void)node;
    return SIZE_MAX;
}

Test(participant_limit, a_point_read_stays_short_when_its_link_is_congested) {
    cr_assert_eq(ask(world, PUT(.id = 1, .k = 7)), STATUS_OK);
    struct message *read = world_read_message(world, 1, 1, 0);
    store->options.unsent_bytes = congested;
    cr_assert_eq(ask(world, read), WAITING);
    world_run_for(world, 10000);
    struct list_link *link = list_first(&primary_of(world, 1)->participants->requests.all);
    cr_assert_eq(CONTAINER_OF(link, struct request, all_link)->job.work_class, WORK_SHORT);
    store->options.unsent_bytes = NULL;
    world_run_for(world, 10000);
    cr_assert_eq(world_read_result(world, read), 7);
}
