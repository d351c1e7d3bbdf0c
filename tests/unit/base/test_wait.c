/* test_wait.c: tests of suspending, waking and cancelling fibers. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "base/wait.h"

struct guest {
    struct fiber fiber;
    struct waiter waiter;
    void *stack;
    enum wait_reason reason;
    enum wait_result results[4];
    uint32_t result_count, rounds;
};

static void guest_run(struct fiber *fiber, void *argument) {
    (void)fiber;
    struct guest *guest = argument;
    for (uint32_t i = 0; i < guest->rounds; i++) {
        enum wait_result result = waiter_wait(&guest->waiter, guest->reason);
        guest->results[guest->result_count++] = result;
    }
}

static void guest_open(struct guest *guest, struct wait_queue *queue, enum wait_reason reason) {
    *guest = (struct guest){.reason = reason, .rounds = 2, .stack = malloc(FIBER_STACK_BYTES)};
    fiber_open(&guest->fiber, guest->stack, FIBER_STACK_BYTES, guest_run, guest);
    waiter_open(&guest->waiter, queue, &guest->fiber);
    waiter_wake(&guest->waiter);
}

static void guest_close(struct guest *guest) {
    waiter_close(&guest->waiter);
    if (fiber_is_live(&guest->fiber)) fiber_abandon(&guest->fiber);
    free(guest->stack);
}

Test(wait, a_waiter_runs_when_it_was_woken_and_not_before) {
    struct wait_queue queue;
    wait_queue_open(&queue);
    struct guest guest;
    guest_open(&guest, &queue, WAIT_CLUSTER);
    cr_assert_eq(wait_queue_run(&queue, 5), 1);
    cr_assert_eq(guest.result_count, 0);
    cr_assert_eq(wait_queue_run(&queue, 6), 0);
    waiter_wake(&guest.waiter);
    waiter_wake(&guest.waiter);
    cr_assert_eq(wait_queue_run(&queue, 7), 1);
    cr_assert_eq(guest.result_count, 1);
    cr_assert_eq(guest.waiter.now_us, 7);
    guest_close(&guest);
}

Test(wait, a_yield_resumes_in_the_next_run) {
    struct wait_queue queue;
    wait_queue_open(&queue);
    struct guest guest;
    guest_open(&guest, &queue, WAIT_YIELD);
    cr_assert_eq(wait_queue_run(&queue, 1), 1);
    cr_assert_eq(guest.result_count, 0);
    cr_assert_eq(wait_queue_run(&queue, 2), 1);
    cr_assert_eq(wait_queue_run(&queue, 3), 1);
    cr_assert_eq(guest.result_count, 2);
    cr_assert_not(fiber_is_live(&guest.fiber));
    guest_close(&guest);
}

Test(wait, a_cancelled_waiter_wakes_and_every_later_wait_says_so) {
    struct wait_queue queue;
    wait_queue_open(&queue);
    struct guest guest;
    guest_open(&guest, &queue, WAIT_CLIENT);
    wait_queue_run(&queue, 1);
    waiter_cancel(&guest.waiter, CANCEL_QUERY);
    wait_queue_run(&queue, 2);
    cr_assert_eq(guest.result_count, 2);
    cr_assert_eq(guest.results[0], WAIT_CANCELLED);
    cr_assert_eq(guest.results[1], WAIT_CANCELLED);
    guest_close(&guest);
}

static void worker_run(struct fiber *fiber, void *argument) {
    (void)fiber;
    struct guest *guest = argument;
    for (uint32_t i = 0; i < guest->rounds; i++) {
        waiter_yield(&guest->waiter);
        guest->result_count++;
    }
}

Test(wait, long_work_lets_others_run_though_it_was_cancelled) {
    struct wait_queue queue;
    wait_queue_open(&queue);
    struct guest guest;
    guest_open(&guest, &queue, WAIT_YIELD);
    fiber_open(&guest.fiber, guest.stack, FIBER_STACK_BYTES, worker_run, &guest);
    waiter_cancel(&guest.waiter, CANCEL_QUERY);
    wait_queue_run(&queue, 1);
    cr_assert_eq(guest.result_count, 0);
    wait_queue_run(&queue, 2);
    cr_assert_eq(guest.result_count, 1);
    /* After a shutdown, the work runs to its end without yielding again. */
    waiter_cancel(&guest.waiter, CANCEL_SHUTDOWN);
    wait_queue_run(&queue, 3);
    cr_assert_eq(guest.result_count, 2);
    cr_assert_not(fiber_is_live(&guest.fiber));
    guest_close(&guest);
}

Test(wait, waiters_run_in_the_order_of_their_wakes) {
    struct wait_queue queue;
    wait_queue_open(&queue);
    struct guest guests[3];
    for (int i = 0; i < 3; i++) guest_open(&guests[i], &queue, WAIT_CLUSTER);
    wait_queue_run(&queue, 1);
    waiter_wake(&guests[2].waiter);
    waiter_wake(&guests[0].waiter);
    cr_assert_eq(guests[2].waiter.entry.queue, &queue.scheduler.ready[WORK_SHORT]);
    waiter_close(&guests[2].waiter);
    cr_assert_eq(wait_queue_run(&queue, 2), 1);
    cr_assert_eq(guests[0].result_count, 1);
    for (int i = 0; i < 3; i++) guest_close(&guests[i]);
}

static void count_rounds(struct fiber *fiber, void *argument) {
    (void)fiber;
    struct guest *guest = argument;
    for (; guest->result_count < 6; guest->result_count++)
        waiter_count(&guest->waiter, WAIT_TURN_BYTES / 4);
}

Test(wait, small_pieces_of_work_add_up_to_a_turn) {
    struct wait_queue queue;
    wait_queue_open(&queue);
    struct guest guest = {.stack = malloc(FIBER_STACK_BYTES)};
    fiber_open(&guest.fiber, guest.stack, FIBER_STACK_BYTES, count_rounds, &guest);
    waiter_open(&guest.waiter, &queue, &guest.fiber);
    waiter_wake(&guest.waiter);
    wait_queue_run(&queue, 1);
    cr_assert_eq(guest.result_count, 3);
    wait_queue_run(&queue, 2);
    cr_assert_not(fiber_is_live(&guest.fiber));
    guest_close(&guest);
}

/* ---- the time of waits (WAIT-8) ---- */

/* Opens a guest that has been waiting for a shard since the time 1000. */
static void guest_wait_for_shard(struct guest *guest, struct wait_queue *queue) {
    wait_queue_open(queue);
    guest_open(guest, queue, WAIT_CLUSTER);
    wait_queue_run(queue, 1000);
}

static void reply(struct guest *guest, enum wait_reason reason, uint64_t us, uint64_t now_us) {
    const struct wait_part part = {reason, us};
    waiter_refine(&guest->waiter, WAIT_CLUSTER, &(struct wait_parts){&part, 1, now_us});
}

Test(wait, parallel_requests_share_the_elapsed_time) {
    struct wait_queue queue;
    struct guest guest;
    guest_wait_for_shard(&guest, &queue);
    for (uint64_t i = 0; i < 4; i++) reply(&guest, WAIT_LOG_SYNC, 100, 5000 + i);
    cr_assert_eq(guest.waiter.waits.us[WAIT_LOG_SYNC], 103);
    cr_assert_eq(guest.waiter.waits.us[WAIT_CLUSTER], 3900);
    guest_close(&guest);
}

Test(wait, a_short_wait_does_not_hide_a_long_parallel_one) {
    struct wait_queue queue;
    struct guest guest;
    guest_wait_for_shard(&guest, &queue);
    reply(&guest, WAIT_LOG_SYNC, 10, 4900);
    reply(&guest, WAIT_ROW_LOCK, 3950, 5000);
    cr_assert_eq(guest.waiter.waits.us[WAIT_ROW_LOCK], 3940);
    guest_close(&guest);
}

Test(wait, a_reply_cannot_claim_more_time_than_has_passed) {
    struct wait_queue queue;
    struct guest guest;
    guest_wait_for_shard(&guest, &queue);
    reply(&guest, WAIT_ROW_LOCK, UINT64_MAX, 3000);
    cr_assert_eq(guest.waiter.waits.us[WAIT_ROW_LOCK], 2000);
    cr_assert_eq(guest.waiter.waits.us[WAIT_CLUSTER], 0);
    guest_close(&guest);
}

/* Runs a statement that uses a table, and returns whether its waiter was interactive at the end. */
static bool statement_is_interactive(struct waiter *waiter, uint64_t service_us) {
    waiter_begin_statement(waiter);
    waiter_note_table_use(waiter);
    waiter_add_service(waiter, service_us);
    return waiter_is_interactive(waiter);
}

Test(wait, only_clients_with_short_statements_on_tables_are_interactive) {
    struct waiter waiter = {0};
    cr_assert_not(statement_is_interactive(&waiter, 10));
    waiter_set_role(&waiter, WAITER_CLIENT, 1);
    cr_assert_not(waiter_is_interactive(&waiter));
    cr_assert(statement_is_interactive(&waiter, 10));
    cr_assert_not(statement_is_interactive(&waiter, 100000));
    for (int i = 0; i < 7; i++) cr_assert_not(statement_is_interactive(&waiter, 10));
    cr_assert(statement_is_interactive(&waiter, 10));
    for (int i = 0; i < 3; i++) {
        waiter_begin_statement(&waiter);
        waiter_add_service(&waiter, 10);
    }
    cr_assert_not(waiter_is_interactive(&waiter));
}

Test(wait, sleep_makes_only_an_internal_fiber_short_and_a_cancel_any) {
    for (enum waiter_role role = WAITER_INTERNAL; role <= WAITER_MAINTENANCE; role++) {
        struct wait_queue queue;
        wait_queue_open(&queue);
        struct guest guest;
        guest_open(&guest, &queue, WAIT_DEADLINE);
        waiter_set_role(&guest.waiter, role, 1);
        waiter_make_long(&guest.waiter);
        wait_queue_run(&queue, 1);
        waiter_wake(&guest.waiter);
        cr_assert_eq(queue.scheduler.ready[WORK_SHORT].count, role == WAITER_INTERNAL);
        waiter_cancel(&guest.waiter, CANCEL_QUERY);
        cr_assert_eq(queue.scheduler.ready[WORK_SHORT].count, 1);
        waiter_begin_statement(&guest.waiter);
        cr_assert_eq(waiter_is_long(&guest.waiter), role == WAITER_MAINTENANCE);
        guest_close(&guest);
    }
}

Test(wait, only_a_noticeable_delay_is_a_wait_for_the_cpu) {
    struct wait_queue queue;
    wait_queue_open(&queue);
    struct guest guest;
    guest_open(&guest, &queue, WAIT_CLUSTER);
    wait_queue_run(&queue, 1);
    const uint64_t delays_us[] = {30, 700};
    for (size_t i = 0; i < ARRAY_COUNT(delays_us); i++) {
        queue.scheduler.now_us += 1000;
        waiter_wake(&guest.waiter);
        queue.scheduler.now_us += delays_us[i];
        waiter_resume(waiter_of(scheduler_pop(&queue.scheduler, WORK_SHORT)));
    }
    cr_assert_eq(guest.waiter.waits.us[WAIT_CLUSTER], 2030);
    cr_assert_eq(guest.waiter.waits.us[WAIT_CPU], 700);
    guest_close(&guest);
}
