/* wait.c: the ready queue of fibers. wait.h states the invariants.
 *
 *   running --waiter_wait--> suspended --waiter_wake--> ready (queued) --waiter_resume--> running
 *
 * A wake-up that arrives before the fiber suspends is not lost. It puts the waiter into the queue,
 * so the next waiter_wait returns as soon as the queue reaches it.
 */
#include "base/wait.h"

/* A statement is long after this much service, which leaves room for 500 keys (WAIT-9). */
#define SHORT_SERVICE_US 3000u
/* A step counts as at most this much service, because the kernel may have interrupted it. */
#define STEP_SERVICE_US_MAX 500u
/* A long statement counts for this many statements, itself included (WAIT-10). */
#define LONG_STATEMENTS 8u
/* The use of a table also counts for the COMMIT and the BEGIN that may follow. */
#define INTERACTIVE_STATEMENTS 3u
#define AWAITED_US             20000u
/* A shorter delay is the ordinary cost of a turn, and counts as part of the wait before it. */
#define CPU_WAIT_US_MIN 200u

void wait_queue_open(struct wait_queue *queue) {
    scheduler_open(&queue->scheduler);
    queue->step_ns = queue->unit_ns = 0;
    queue->side = NULL;
    queue->clock_us = NULL;
}

void waiter_open(struct waiter *waiter, struct wait_queue *queue, struct fiber *fiber) {
    CHECK(queue != NULL && fiber != NULL);
    *waiter = (struct waiter){
        .queue = queue, .fiber = fiber, .deadline_us = UINT64_MAX, .limit_us = UINT64_MAX};
}

/* Charges the current wait up to `now_us` to its reason. */
static void charge(struct waiter *waiter, uint64_t now_us) {
    if (waiter->reason <= WAIT_YIELD || now_us <= waiter->charged_until_us) return;
    wait_times_add(&waiter->waits, waiter->reason, now_us - waiter->charged_until_us);
    waiter->charged_until_us = now_us;
}

void waiter_refine(struct waiter *waiter, enum wait_reason general,
                   const struct wait_parts *parts) {
    uint64_t until_us = parts->until_us, length_us = 0;
    charge(waiter, until_us);
    for (uint32_t i = 0; i < parts->count; i++)
        length_us += MIN(parts->items[i].us, until_us - length_us);
    /* A parallel request may have explained a part of this period already. */
    uint64_t from_us = MAX(until_us - length_us, waiter->refined_from_us);
    uint64_t overlap_us = waiter->refined_until_us - MIN(waiter->refined_until_us, from_us);
    uint64_t left_us = length_us - MIN(length_us, overlap_us);
    if (overlap_us > 0) length_us = left_us + waiter->refined_until_us - waiter->refined_from_us;
    waiter->refined_from_us = until_us - MIN(until_us, length_us);
    waiter->refined_until_us = until_us;
    left_us = MIN(left_us, waiter->waits.us[general]);
    for (uint32_t i = parts->count; i-- > 0;) {
        uint64_t us = MIN(parts->items[i].us, left_us);
        waiter->waits.us[general] -= us;
        wait_times_add(&waiter->waits, parts->items[i].reason, us);
        left_us -= us;
    }
}

/* Ends a wait. The time since the wake-up was spent in the scheduler's queue. */
static void charge_resumed(struct waiter *waiter) {
    if (waiter->now_us >= MAX(waiter->ready_us, waiter->charged_until_us) + CPU_WAIT_US_MIN) {
        charge(waiter, waiter->ready_us);
        waiter->reason = WAIT_CPU;
    }
    charge(waiter, waiter->now_us);
}

static void suspend(struct waiter *waiter, enum wait_reason reason) {
    waiter->reason = reason;
    if (reason == WAIT_YIELD) waiter_wake(waiter);
    fiber_suspend(waiter->fiber);
    charge_resumed(waiter);
    waiter->reason = WAIT_NONE;
    waiter->work = 0;
    if (waiter->now_us >= waiter->limit_us) { /* The statement's time limit has passed (WAIT-5). */
        waiter->limit_us = UINT64_MAX;
        if (waiter->cancel == CANCEL_NOT) waiter->cancel = CANCEL_TIMEOUT;
    }
}

enum wait_result waiter_wait(struct waiter *waiter, enum wait_reason reason) {
    CHECK(waiter->reason == WAIT_NONE && reason != WAIT_NONE);
    if (waiter->cancel == CANCEL_NOT) suspend(waiter, reason);
    return waiter->cancel == CANCEL_NOT ? WAIT_WOKEN : WAIT_CANCELLED;
}

void waiter_yield(struct waiter *waiter) {
    bool may_yield =
        waiter != NULL && waiter->cancel != CANCEL_SHUTDOWN && fiber_is_live(waiter->fiber);
    if (may_yield) suspend(waiter, WAIT_YIELD);
}

enum wait_result waiter_run_on_helper(struct waiter *waiter, const struct side_work *work) {
    bool may_wait = waiter != NULL && waiter->queue->side != NULL && fiber_is_live(waiter->fiber);
    if (may_wait) return waiter->queue->side->await(waiter->queue->side, waiter, work);
    work->run(work->bytes);
    return WAIT_WOKEN;
}

void waiter_wake(struct waiter *waiter) {
    if (waiter->entry.queue != NULL) return;
    struct scheduler *scheduler = &waiter->queue->scheduler;
    const bool is_long = waiter_is_long(waiter) && scheduler->now_us >= waiter->awaited_until_us;
    waiter->entry.work_class = is_long ? WORK_LONG : WORK_SHORT;
    waiter->ready_us = scheduler->now_us;
    scheduler_push(scheduler, &waiter->entry);
}

void waiter_cancel(struct waiter *waiter, enum cancel_cause cause) {
    CHECK(cause != CANCEL_NOT);
    waiter->cancel = MAX(waiter->cancel, cause);
    if (waiter->entry.queue != &waiter->queue->scheduler.ready[WORK_SHORT])
        scheduler_remove(&waiter->entry);
    waiter_wake(waiter);
    /* The next step gives up the statement's requests, so it must not wait for other long work. */
    scheduler_set_class(&waiter->queue->scheduler, &waiter->entry, WORK_SHORT);
}

void waiter_clear_cancel(struct waiter *waiter) { waiter->cancel = CANCEL_NOT; }

void waiter_close(struct waiter *waiter) { scheduler_remove(&waiter->entry); }

/* ---- classes ---- */

void waiter_set_role(struct waiter *waiter, enum waiter_role role, uint8_t flow) {
    waiter->role = (uint8_t)role;
    waiter->entry.flow = flow;
    waiter->service_us = role == WAITER_MAINTENANCE ? SHORT_SERVICE_US : 0;
    waiter->long_left = waiter->interactive_left = 0;
}

void waiter_begin_statement(struct waiter *waiter) {
    if (waiter->service_us == 0 || waiter->role == WAITER_MAINTENANCE) return;
    waiter->service_us = 0;
    if (waiter->long_left > 0) waiter->long_left--;
    if (waiter->interactive_left > 0) waiter->interactive_left--;
}

void waiter_make_long(struct waiter *waiter) {
    waiter->service_us = SHORT_SERVICE_US;
    waiter->long_left = LONG_STATEMENTS;
    waiter->interactive_left = 0;
}

void waiter_add_service(struct waiter *waiter, uint64_t us) {
    if (us < SHORT_SERVICE_US - waiter->service_us)
        waiter->service_us += (uint32_t)us;
    else
        waiter_make_long(waiter);
}

void waiter_note_table_use(struct waiter *waiter) {
    if (waiter->role == WAITER_CLIENT && waiter->long_left == 0)
        waiter->interactive_left = INTERACTIVE_STATEMENTS;
}

bool waiter_is_long(const struct waiter *waiter) { return waiter->service_us >= SHORT_SERVICE_US; }

bool waiter_is_interactive(const struct waiter *waiter) { return waiter->interactive_left > 0; }

void waiter_note_awaited(struct waiter *waiter) {
    struct scheduler *scheduler = &waiter->queue->scheduler;
    waiter->awaited_until_us = scheduler->now_us + AWAITED_US;
    scheduler_set_class(scheduler, &waiter->entry, WORK_SHORT);
}

/* ---- running ---- */

/* Returns how long the step that has just ended took. */
static uint64_t step_us_of(const struct waiter *waiter) {
    const struct wait_queue *queue = waiter->queue;
    if (queue->clock_us == NULL) return (queue->step_ns + queue->unit_ns * waiter->work) / 1000;
    const uint64_t end_us = queue->clock_us();
    return end_us - MIN(end_us, waiter->now_us);
}

uint64_t waiter_resume(struct waiter *waiter) {
    struct scheduler *scheduler = &waiter->queue->scheduler;
    const enum work_class work_class = waiter->entry.work_class;
    waiter->now_us = scheduler->now_us;
    if (!fiber_is_live(waiter->fiber)) return 0;
    fiber_resume(waiter->fiber);
    const uint64_t step_us = step_us_of(waiter);
    scheduler_charge(scheduler, work_class, waiter->entry.flow, step_us * 1000);
    scheduler->now_us += step_us;
    waiter->charged_until_us = waiter->entry.since_us = scheduler->now_us;
    waiter_add_service(waiter, MIN(step_us + 1, (uint64_t)STEP_SERVICE_US_MAX));
    if (waiter->reason == WAIT_DEADLINE && waiter->role == WAITER_INTERNAL)
        waiter_begin_statement(waiter);
    if (waiter_is_interactive(waiter)) scheduler_note_client(scheduler);
    return step_us;
}

uint32_t wait_queue_run(struct wait_queue *queue, uint64_t now_us) {
    struct scheduler *scheduler = &queue->scheduler;
    scheduler_advance(scheduler, now_us);
    uint32_t count = 0,
             left[] = {scheduler->ready[WORK_SHORT].count, scheduler->ready[WORK_LONG].count};
    for (enum work_class i = 0; i < WORK_CLASS_COUNT; i++)
        for (; left[i] > 0 && scheduler->ready[i].count > 0; left[i]--, count++) {
            struct waiter *waiter = waiter_of(scheduler_pop(scheduler, i));
            waiter->ready_us = scheduler->now_us;
            (void)waiter_resume(waiter);
        }
    return count;
}

bool wait_queue_is_empty(const struct wait_queue *queue) {
    return !scheduler_has_ready(&queue->scheduler);
}
