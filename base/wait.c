/* wait.c: the ready queue of fibers. wait.h states the invariants.
 *
 *   running --waiter_wait--> suspended --waiter_wake--> ready (queued) --wait_queue_run--> running
 *
 * A wake-up that arrives before the fiber suspends is not lost. It puts the waiter into the queue,
 * so the next waiter_wait returns as soon as the queue reaches it.
 */
#include "base/wait.h"

void wait_queue_open(struct wait_queue *queue) {
    list_open(&queue->ready);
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

static void suspend(struct waiter *waiter, enum wait_reason reason) {
    uint64_t (*clock_us)(void) = waiter->queue->clock_us;
    if (reason == WAIT_YIELD)
        waiter_wake(waiter);
    else
        waiter->charged_until_us = clock_us != NULL ? clock_us() : waiter->now_us;
    waiter->reason = reason;
    fiber_suspend(waiter->fiber);
    charge(waiter, waiter->now_us);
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
    if (!list_holds(&waiter->link)) list_push_last(&waiter->queue->ready, &waiter->link);
}

void waiter_cancel(struct waiter *waiter, enum cancel_cause cause) {
    CHECK(cause != CANCEL_NOT);
    waiter->cancel = MAX(waiter->cancel, cause);
    waiter_wake(waiter);
}

void waiter_clear_cancel(struct waiter *waiter) { waiter->cancel = CANCEL_NOT; }

void waiter_close(struct waiter *waiter) {
    if (list_holds(&waiter->link)) list_remove(&waiter->link);
}

uint32_t wait_queue_run(struct wait_queue *queue, uint64_t now_us) {
    struct list batch;
    list_open(&batch);
    list_append(&batch, &queue->ready);
    uint32_t count = 0;
    for (struct list_link *link; (link = list_pop_first(&batch)) != NULL; count++) {
        struct waiter *waiter = CONTAINER_OF(link, struct waiter, link);
        waiter->now_us = now_us;
        if (fiber_is_live(waiter->fiber)) fiber_resume(waiter->fiber);
    }
    return count;
}

bool wait_queue_is_empty(const struct wait_queue *queue) { return list_is_empty(&queue->ready); }
