/* interrupted.c: the waits of requests whose statement was cancelled.
 *
 * Only a shard's reply tells why a request has waited (WAIT-8), and a cancelled fiber forgets its
 * requests at once. The rollback of the statement then makes the shard refuse them, and a refusal
 * reports the waits like any other reply. This file keeps the ids of those requests, so that the
 * statement can collect the waits before it ends. That needs no further message.
 *
 *   (INTERRUPTED-1) The fiber waits for the refusals only after it has sent the rollback, so a
 *       cancelled request gets no further time in which to obtain its lock.
 *   (INTERRUPTED-2) Some fibers never collect their entries, and may end. An entry therefore
 *       expires, and its waiter is only compared unless that waiter is collecting.
 */
#include "cluster/rpc/interrupted.h"

#include "cluster/cluster_private.h"
#include "cluster/lock_waits.h"
#include "cluster/rpc/rpc_time.h"

/* The waits of further requests count as WAIT_CLUSTER. An entry usually lives for a round trip. */
#define REQUESTS_MAX       4096
#define REFUSAL_TIMEOUT_US 250000
#define EXPIRY_US          10000000

struct interrupted_request {
    uint64_t id, since_us;
    struct waiter *waiter;
    bool is_answered, is_awaited;
    uint32_t part_count;
    struct wait_part parts[LISTED_WAIT_NONE];
};

void interrupted_close(struct rpc_table *rpcs) {
    if (rpcs->interrupted == NULL) return;
    rpcs->source->give(rpcs->source, rpcs->interrupted, REQUESTS_MAX * sizeof *rpcs->interrupted);
}

/* INTERRUPTED-2 */
static void remove_expired(struct rpc_table *rpcs, uint64_t now_us) {
    for (uint32_t i = rpcs->interrupted_count; i-- > 0;)
        if (now_us >= rpcs->interrupted[i].since_us + EXPIRY_US)
            rpcs->interrupted[i] = rpcs->interrupted[--rpcs->interrupted_count];
}

void interrupted_add(struct cluster *cluster, const struct rpc *rpc) {
    struct rpc_table *rpcs = &cluster->rpcs;
    if (rpc->state != RPC_SENT || rpc->answer.header.kind != 0 || !waiter_must_stop(rpc->waiter))
        return;
    if (rpcs->interrupted == NULL)
        rpcs->interrupted =
            rpcs->source->take(rpcs->source, REQUESTS_MAX * sizeof *rpcs->interrupted);
    remove_expired(rpcs, cluster->now_us);
    if (rpcs->interrupted_count == REQUESTS_MAX) return;
    rpcs->interrupted[rpcs->interrupted_count++] = (struct interrupted_request){
        .id = rpc->id, .since_us = cluster->now_us, .waiter = rpc->waiter};
}

void interrupted_on_answer(struct cluster *cluster, const struct message *message) {
    struct rpc_table *rpcs = &cluster->rpcs;
    remove_expired(rpcs, cluster->now_us);
    for (uint32_t i = 0; i < rpcs->interrupted_count; i++) {
        struct interrupted_request *request = &rpcs->interrupted[i];
        if (request->id != message->header.request_id) continue;
        struct message answer = *message;
        const struct slice *waits = message_waits(&answer);
        request->part_count = waits == NULL ? 0 : rpc_time_decode(*waits, request->parts);
        request->is_answered = true;
        if (request->is_awaited) waiter_wake(request->waiter);
        return;
    }
}

/* Returns whether the waiter has unanswered requests, and lets their replies wake it. */
static bool expect_answers(struct rpc_table *rpcs, const struct waiter *waiter) {
    bool is_expecting = false;
    for (uint32_t i = 0; i < rpcs->interrupted_count; i++) {
        struct interrupted_request *request = &rpcs->interrupted[i];
        if (request->waiter != waiter || request->is_answered) continue;
        is_expecting = request->is_awaited = true;
    }
    return is_expecting;
}

/* Suspends the cancelled fiber until its requests are answered. Another KILL ends the wait. */
static void await_answers(struct cluster *cluster, struct waiter *waiter) {
    const enum cancel_cause cause = waiter->cancel;
    const uint64_t deadline_before = waiter->deadline_us;
    if (cause == CANCEL_SHUTDOWN || !expect_answers(&cluster->rpcs, waiter)) return;
    waiter->deadline_us = waiter->now_us + REFUSAL_TIMEOUT_US;
    waiter_clear_cancel(waiter);
    for (bool is_waiting = true; is_waiting;)
        is_waiting = waiter_wait(waiter, WAIT_CLUSTER) == WAIT_WOKEN &&
                     waiter->now_us < waiter->deadline_us && expect_answers(&cluster->rpcs, waiter);
    waiter->deadline_us = deadline_before;
    if (waiter->cancel < CANCEL_CONNECTION) waiter_clear_cancel(waiter);
    waiter_cancel(waiter, cause);
}

void cluster_collect_interrupted_waits(struct cluster *cluster, struct waiter *waiter) {
    struct rpc_table *rpcs = &cluster->rpcs;
    if (!waiter_must_stop(waiter)) return;
    await_answers(cluster, waiter);
    for (uint32_t i = rpcs->interrupted_count; i-- > 0;) {
        struct interrupted_request *request = &rpcs->interrupted[i];
        if (request->waiter != waiter) continue;
        const struct wait_parts parts = {request->parts, request->part_count, waiter->now_us};
        if (parts.count > 0) waiter_refine(waiter, WAIT_CLUSTER, &parts);
        *request = rpcs->interrupted[--rpcs->interrupted_count];
    }
}
