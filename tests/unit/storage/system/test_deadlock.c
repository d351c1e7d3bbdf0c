/* test_deadlock.c: tests of deadlock detection within and across shards: the choice of victim,
 * phantom cycles, and long queues. */
#include "tests/unit/storage/txn/two_shards.h"

#include <criterion/criterion.h>

#include "storage/system/private.h"

enum { WAITERS = 5000, WAITER_FIRST = 100, PROMPT_US = 60000 };

/* Sends a write whose lock wait timeout is longer than any test. */
static struct message *send_put(struct shard_world *world, struct world_write write) {
    write.kind = WRITE_PUT;
    write.statement = write.request;
    struct message *message = world_write_message(world, &write);
    message->write.lock_wait_ms = 50000;
    world_send(world, message);
    return message;
}

static bool is_victim(struct shard_world *world, const struct message *request) {
    const struct message *answer = world_answer(world, request);
    return answer != NULL && answer->written.status == STATUS_DEADLOCK;
}

/* Transaction 6 waits for 5, and later 5 closes the cycle. Row 1 is in shard 1, and row 2 is in
 * `shard`. Returns the victim. */
static uint64_t victim_of_two(uint16_t shard, uint32_t weight_of_five, uint32_t weight_of_six) {
    struct shard_world *world = world_of_two(2);
    uint32_t request = shard == 1 ? 2 : 1;
    cr_assert_eq(world_put(world, 1, 5, 1, 10), STATUS_OK);
    cr_assert_eq(world_put(world, shard, 6, 2, 20), STATUS_OK);
    struct message *six = send_put(
        world, (struct world_write){
                   .shard = 1, .txn = 6, .request = request, .id = 1, .weight = weight_of_six});
    world_run_for(world, 1000);
    struct message *five = send_put(
        world,
        (struct world_write){
            .shard = shard, .txn = 5, .request = request, .id = 2, .weight = weight_of_five});
    world_run_for(world, PROMPT_US);
    uint64_t victim = is_victim(world, five) ? 5 : 6;
    cr_assert(is_victim(world, five) != is_victim(world, six));
    world_run_for(world, 500000);
    cr_assert(is_victim(world, five) != is_victim(world, six), "one victim is enough");
    world_close(world);
    return victim;
}

Test(deadlock, the_victim_is_the_lighter_one_or_else_the_one_that_closed_the_cycle) {
    for (uint16_t shard = 1; shard <= 2; shard++) {
        cr_assert_eq(victim_of_two(shard, 3, 2), 6);
        cr_assert_eq(victim_of_two(shard, 2, 3), 5);
        cr_assert_eq(victim_of_two(shard, 2, 2), 5);
    }
}

static bool drops_lists_of_shard_two(struct shard_world *world, const struct message *message) {
    (void)world;
    return message->header.kind == MESSAGE_EDGES && message->edges.from_shard == 2;
}

Test(deadlock, a_wait_that_has_ended_closes_no_cycle) {
    struct shard_world *world = world_of_two(2);
    cr_assert_eq(world_put(world, 1, 5, 1, 10), STATUS_OK);
    cr_assert_eq(world_put(world, 2, 6, 2, 20), STATUS_OK);
    struct message *five =
        send_put(world, (struct world_write){.shard = 2, .txn = 5, .request = 1, .id = 2});
    world_run_for(world, PROMPT_US);
    /* Drop shard 2's reports, so that the detector keeps an outdated list of its lock waits. */
    world->drops = drops_lists_of_shard_two;
    struct message *undo = world_request(world, MESSAGE_ROLL_BACK, 2);
    undo->roll_back = (struct roll_back){WORLD_INCARNATION, 5, 2, 1};
    cr_assert_eq(world_ask(world, undo)->done.status, STATUS_OK);
    cr_assert_eq(world_answer(world, five)->written.status, STATUS_CANCELLED);
    struct message *six =
        send_put(world, (struct world_write){.shard = 1, .txn = 6, .request = 1, .id = 1});
    world_run_for(world, 2000000);
    cr_assert_null(world_answer(world, six));
    world_close(world);
}

Test(deadlock, a_lost_list_is_sent_again) {
    struct shard_world *world = world_of_two(2);
    world->drops = drops_lists_of_shard_two;
    cr_assert_eq(world_put(world, 1, 5, 1, 10), STATUS_OK);
    cr_assert_eq(world_put(world, 2, 6, 2, 20), STATUS_OK);
    send_put(world, (struct world_write){.shard = 2, .txn = 5, .request = 1, .id = 2, .weight = 1});
    struct message *six =
        send_put(world, (struct world_write){.shard = 1, .txn = 6, .request = 1, .id = 1});
    world_run_for(world, PROMPT_US);
    cr_assert_null(world_answer(world, six));
    world->drops = NULL;
    world_run_for(world, 300000);
    cr_assert(is_victim(world, six));
    world_close(world);
}

/* ---- thousands of waiters ---- */

static struct shard_world *world_with_many_slots(void) {
    struct shard_world *world = world_of_two(1);
    world->transaction_count = 0;           /* selects the default limit */
    world->memory_bytes = 4 * WORLD_MEMORY; /* An account pays for its slots (M5). */
    world_kill(world, 0);
    world_start(world, 0);
    world_run_for(world, 200000);
    return world;
}

static uint64_t detector_work(struct shard_world *world) {
    return world_shard(world, 0, SHARD_SYSTEM)->system->deadlock.work_count;
}

Test(deadlock, a_long_queue_costs_linear_work_and_hides_no_cycle) {
    struct shard_world *world = world_with_many_slots();
    struct shard *shard = world_shard(world, 0, 2);
    cr_assert_eq(world_put(world, 2, 5, 1, 10), STATUS_OK);
    cr_assert_eq(world_put(world, 1, WAITER_FIRST + WAITERS - 1, 2, 20), STATUS_OK);
    struct message *last = NULL;
    for (uint32_t i = 0; i < WAITERS; i++)
        last = send_put(world, (struct world_write){
                                   .shard = 2, .txn = WAITER_FIRST + i, .request = 1, .id = 1});
    world_run_for(world, 1000000);
    cr_assert_eq(lock_wait_count(shard->locks), WAITERS);
    cr_assert_leq(lock_visit_count(shard->locks), WAITERS);
    cr_assert_geq(detector_work(world), WAITERS, "the detector has visited every waiter");
    cr_assert_leq(detector_work(world), 20 * WAITERS, "a few passes for each refresh");
    struct message *holder = send_put(
        world, (struct world_write){.shard = 1, .txn = 5, .request = 1, .id = 2, .weight = 1});
    world_run_for(world, PROMPT_US);
    cr_assert(is_victim(world, last));
    cr_assert_null(world_answer(world, holder));
    cr_assert_eq(lock_wait_count(shard->locks), WAITERS - 1);
    world_close(world);
}

Test(deadlock, a_queue_of_all_connections_leaves_room_for_other_rows) {
    enum { CONNECTIONS = 10000 }; /* the default of max_connections */
    struct shard_world *world = world_with_many_slots();
    struct shard *shard = world_shard(world, 0, 2);
    cr_assert_eq(world_put(world, 2, 5, 1, 10), STATUS_OK);
    for (uint32_t i = 0; i < CONNECTIONS; i++)
        send_put(world,
                 (struct world_write){.shard = 2, .txn = WAITER_FIRST + i, .request = 1, .id = 1});
    world_run_for(world, 100000);
    cr_assert_eq(lock_wait_count(shard->locks), CONNECTIONS);
    cr_assert_eq(world_put(world, 2, 6, 2, 20), STATUS_OK);
    world_close(world);
}

/* Each transaction locks a row in one shard, and waits in the other shard for the next
 * transaction's row. */
Test(deadlock, a_cycle_of_thousands_is_searched_in_short_steps_and_has_one_victim) {
    struct shard_world *world = world_with_many_slots();
    struct shard *system = world_shard(world, 0, SHARD_SYSTEM);
    struct message *lightest = NULL;
    for (uint32_t i = 0; i < WAITERS; i++)
        send_put(world, (struct world_write){.shard = (uint16_t)(1 + i % 2),
                                             .txn = WAITER_FIRST + i,
                                             .request = 1,
                                             .id = i});
    for (uint32_t i = 0; i < WAITERS; i++) {
        struct message *request =
            send_put(world, (struct world_write){.shard = (uint16_t)(2 - i % 2),
                                                 .txn = WAITER_FIRST + i,
                                                 .request = 1,
                                                 .id = (i + 1) % WAITERS,
                                                 .weight = i != 1234});
        if (i == 1234) lightest = request;
    }
    while (system->system->deadlock.pass.state == 0) world_run_messages(world, 1);
    cr_assert_leq(detector_work(world), 2 * STEP_ROWS_MAX, "the first step of the pass");
    world_run_for(world, PROMPT_US);
    cr_assert(is_victim(world, lightest));
    cr_assert_leq(detector_work(world), 40 * WAITERS);
    cr_assert_eq(lock_wait_count(system->locks) + lock_wait_count(world_shard(world, 0, 2)->locks),
                 WAITERS - 1);
    world_close(world);
}
