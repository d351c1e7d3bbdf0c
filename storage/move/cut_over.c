/* cut_over.c: the source's side of the transfer of ownership (E4a).
 *
 *     wait for old snapshots -> close free buckets -> READY -> CEDE -> announce it -> SETTLE
 *                                      ^                                                |
 *                                      '------------------ next round ------------------'
 *
 * This is a two-phase commit in which the source coordinates. The target's READY is its vote, CEDE
 * is the decision, and SETTLE logs the acknowledgement. Requests for a closed bucket wait. A round
 * without a CEDE record counts as given up, as with presumed abort (Mohan, Lindsay and Obermarck,
 * "Transaction Management in the R* Distributed Database Management System", TODS 1986). Each round
 * takes the buckets that are free, and leaves the others for later.
 *
 *   (CUT-OVER-1) READY follows the last change of the closed buckets in the stream. A transaction
 *       uses a bucket until its versions get their commit timestamp (BUCKET-USE-1), which is when
 *       they are queued.
 *   (CUT-OVER-2) The source says no to a round only if no primary can ever confirm a CEDE for it.
 *       Either this primary has given the round up itself, or the round is of an earlier term and
 *       this primary's first log record is durable without that CEDE before it.
 *   (CUT-OVER-3) Buckets stay closed for at most PROMISE_US before CEDE. That time doubles only
 *       after it has repeatedly been too short, so that a move also succeeds on slow disks.
 *   (CUT-OVER-4) No bucket is closed while the target waits for a schema change, because that
 *       change may itself be waiting for a request to a closed bucket.
 */
#include "base/backoff.h"
#include "base/planted.h"
#include "storage/move/private.h"
#include "storage/replica/durable.h"
#include "storage/txn/bucket_use.h"

#define PROMISE_US          50000u
#define PROMISE_SHORT_COUNT 3u
#define PROMISE_US_MAX      (32 * PROMISE_US)
/* How long to wait for all buckets to become unused before transferring only some. Fewer transfers
 * are better, because each makes the SQL daemons retry a request with a new map. */
#define DRAIN_SHORT_US 5000
/* The backoff after a failed transfer attempt. It doubles each time that all buckets stay busy. */
#define BACKOFF_US     100000u
#define BACKOFF_US_MAX (16 * BACKOFF_US)
#define POLL_US        10000
/* Old snapshots are reported as blocking a move only after this long, since most end sooner. */
#define AGING_QUIET_US 500000

/* ---- waiting for old snapshots and open transactions ---- */

/* Returns whether every snapshot that can still read is at or above `timestamp` (V1). */
static bool snapshots_have_reached(const struct shard *shard, uint64_t timestamp) {
    const struct fragment_horizon *horizon = &shard->horizon;
    return horizon->complete_below >= timestamp &&
           (horizon->snapshot_count == 0 || horizon->snapshots[0] >= timestamp);
}

static void cut_over_age(struct shard *shard) {
    struct move_export *export = &shard->move->export;
    if (PLANTED(CUT_OVER_EARLY)) export->history_start = 0;
    if (snapshots_have_reached(shard, export->history_start)) {
        machine_move(&export->machine, EXPORT_FOLLOWING);
        export->obstacle = MOVE_OBSTACLE_NONE;
    } else if (move_is_due(shard, export->since_us + AGING_QUIET_US)) {
        export->obstacle = MOVE_OBSTACLE_SNAPSHOT;
    }
}

static bool target_awaits_schema(const struct move_export *export) {
    return export->stream.stored < export->stream.refused;
}

static void round_begin(struct shard *shard, const struct bucket_set *free_buckets,
                        struct effects *out) {
    struct move_export *export = &shard->move->export;
    bucket_use_drain(shard, &(struct bucket_set){0});
    bucket_use_close(shard, free_buckets);
    machine_move(&export->machine, EXPORT_PROMISING);
    export->closed = *free_buckets;
    export->round = export_next_id(shard);
    export->since_us = shard->store->now_us;
    const struct import ready = {.step = IMPORT_READY,
                                 .buckets = bucket_set_encode(out->arena, free_buckets),
                                 .round = export->round};
    export->ready_step = stream_add_step(shard, &ready); /* follows all changes (CUT-OVER-1) */
}

static void cut_over_follow(struct shard *shard, struct effects *out) {
    struct move_export *export = &shard->move->export;
    uint64_t now_us = shard->store->now_us;
    if (shard->move->ledger.cession_bytes.size > 0 || !ledger_may_append(shard)) return;
    if (target_awaits_schema(export)) return;
    if (!stream_is_short(&export->stream) || !move_is_due(shard, export->not_before_us)) return;
    const struct bucket_set free_buckets = bucket_use_free(shard, &export->remaining);
    if (!bucket_set_equals(&free_buckets, &export->remaining) && now_us >= export->drain_us) {
        machine_move(&export->machine, EXPORT_DRAINING);
        export->since_us = now_us;
        bucket_use_drain(shard, &export->remaining);
    } else if (!bucket_set_is_empty(&free_buckets)) {
        round_begin(shard, &free_buckets, out);
    } else {
        export->not_before_us = now_us + POLL_US;
        (void)move_is_due(shard, export->not_before_us);
    }
}

/* Returns whether another bucket that must move, outside the current move, has no transaction. */
static bool order_has_free_bucket(const struct shard *shard) {
    struct bucket_set others = export_wanted(shard);
    bucket_set_subtract(&others, &shard->move->export.remaining);
    others = bucket_use_free(shard, &others);
    return !bucket_set_is_empty(&others);
}

static void drain_fail(struct shard *shard, struct effects *out) {
    struct move_export *export = &shard->move->export;
    uint64_t delay_us = backoff_at(export->drain_failure_count, BACKOFF_US, BACKOFF_US_MAX);
    export->drain_failure_count++;
    export->drain_us = shard->store->now_us + delay_us;
    export->obstacle = MOVE_OBSTACLE_TRANSACTION;
    bucket_use_open(shard);
    machine_move(&export->machine, EXPORT_FOLLOWING);
    store_want_turn_end(shard->store);
    /* Abort and move other buckets first, so that a long transaction delays only its own. */
    if (delay_us == BACKOFF_US_MAX && order_has_free_bucket(shard)) export_end(shard, out);
}

static void cut_over_drain(struct shard *shard, struct effects *out) {
    struct move_export *export = &shard->move->export;
    const struct bucket_set free_buckets = bucket_use_free(shard, &export->remaining);
    bool is_enough = bucket_set_equals(&free_buckets, &export->remaining) ||
                     (move_is_due(shard, export->since_us + DRAIN_SHORT_US) &&
                      !bucket_set_is_empty(&free_buckets));
    if (is_enough)
        round_begin(shard, &free_buckets, out);
    else if (move_is_due(shard, export->since_us + BUCKET_DRAIN_US))
        drain_fail(shard, out);
}

/* ---- one round of the two-phase transfer ---- */

static void round_refuse(struct shard *shard, uint16_t target, uint64_t round,
                         struct effects *out) {
    struct message *message = move_message(shard, MESSAGE_CESSION, target, out);
    if (message != NULL)
        message->cession = (struct cession){.from_shard = shard->id, .round = round};
}

static void round_give_up(struct shard *shard, enum move_obstacle obstacle, struct effects *out) {
    struct move_export *export = &shard->move->export;
    uint64_t now_us = shard->store->now_us;
    bucket_use_open(shard);
    machine_move(&export->machine, EXPORT_FOLLOWING);
    export->obstacle = obstacle;
    /* Back off for twice as long as requests were blocked, so that retries cannot starve them. */
    export->not_before_us = now_us + MAX(2 * (now_us - export->since_us), (uint64_t)BACKOFF_US);
    round_refuse(shard, export->target, export->round, out);
    store_want_turn_end(shard->store);
}

static void round_cede(struct shard *shard, struct effects *out) {
    struct move_export *export = &shard->move->export;
    struct record_move cede = {.step = MOVE_STEP_CEDE,
                               .peer = export->target,
                               .round = export->round,
                               .ready_position = export->stream.ready_position,
                               .max_commit_timestamp = shard->times.max_commit_timestamp,
                               .history_start = export->history_start};
    size_t bytes_max = redo_record_bytes_max(shard->store->redo) / 2;
    if (bucket_use_seal(shard, bytes_max, out->arena, &cede.ranges) != STATUS_OK) {
        round_give_up(shard, MOVE_OBSTACLE_TRANSACTION, out);
        return;
    }
    machine_move(&export->machine, EXPORT_CEDING);
    ledger_append(shard, cede, &export->closed, out);
}

static void cut_over_promise(struct shard *shard, struct effects *out) {
    struct move_export *export = &shard->move->export;
    uint32_t failures = export->promise_failure_count;
    uint64_t limit_us =
        backoff_at(failures - MIN(failures, PROMISE_SHORT_COUNT), PROMISE_US, PROMISE_US_MAX);
    bool is_answered = export->stream.stored >= export->ready_step;
    if (is_answered && export->stream.ready_position == 0) {
        /* The target voted no, because it has no room for more transferred range locks (E6). */
        round_give_up(shard, MOVE_OBSTACLE_TRANSACTION, out);
    } else if (is_answered && ledger_may_append(shard)) {
        round_cede(shard, out);
    } else if (target_awaits_schema(export)) {
        round_give_up(shard, MOVE_OBSTACLE_TARGET, out);
    } else if (move_is_due(shard, export->since_us + limit_us)) {
        export->promise_failure_count++; /* repeated timeouts lengthen the limit (CUT-OVER-3) */
        round_give_up(shard, MOVE_OBSTACLE_TARGET, out);
    }
}

static void cut_over_finish_round(struct shard *shard, struct effects *out) {
    struct move_export *export = &shard->move->export;
    if (shard->move->ledger.cession.round != export->round) return;
    bucket_use_open(shard);
    machine_move(&export->machine, EXPORT_FOLLOWING);
    bucket_set_subtract(&export->remaining, &export->closed);
    /* Otherwise a stale command would move these buckets again if they came back here. */
    bucket_set_subtract(&export->ordered, &export->closed);
    export->ceded_count += bucket_set_count(&export->closed);
    export->advanced_us = shard->store->now_us;
    export->obstacle = MOVE_OBSTACLE_NONE;
    export->promise_failure_count -= MIN(export->promise_failure_count, 1u);
    if (bucket_set_is_empty(&export->remaining)) export_end(shard, out);
}

void cut_over_work(struct shard *shard, struct effects *out) {
    const struct machine *machine = &shard->move->export.machine;
    if (machine->state == EXPORT_AGING) cut_over_age(shard);
    if (machine->state == EXPORT_FOLLOWING) cut_over_follow(shard, out);
    if (machine->state == EXPORT_DRAINING) cut_over_drain(shard, out);
    if (machine->state == EXPORT_PROMISING) cut_over_promise(shard, out);
    if (machine->state == EXPORT_CEDING) cut_over_finish_round(shard, out);
}

/* ---- delivering the commit decision, also after a failover ---- */

static void cession_send(struct shard *shard, struct effects *out) {
    const struct record_move *cede = &shard->move->ledger.cession;
    struct message *message = move_message(shard, MESSAGE_CESSION, cede->peer, out);
    if (message == NULL) return;
    message->cession = (struct cession){.from_shard = shard->id,
                                        .round = cede->round,
                                        .is_ceded = 1,
                                        .ready_position = cede->ready_position,
                                        .max_commit_timestamp = cede->max_commit_timestamp,
                                        .history_start = cede->history_start};
    if (cede->ranges.size > 0) message->cession.ranges = arena_copy(out->arena, cede->ranges);
}

void cut_over_announce(struct shard *shard, struct effects *out) {
    struct move_export *export = &shard->move->export;
    const struct record_move *cede = &shard->move->ledger.cession;
    /* A target is never removed while in doubt, so a removed one has taken the buckets. */
    if (export->taken_round == cede->round ||
        configuration_shard_is_retired(shard->store->configuration, cede->peer)) {
        if (!ledger_may_append(shard)) return;
        const struct record_move settle = {
            .step = MOVE_STEP_SETTLE, .peer = cede->peer, .round = cede->round};
        ledger_append(shard, settle, &(struct bucket_set){0}, out);
        export->announce_us = 0;
        return;
    }
    if (!move_is_due(shard, export->announce_us)) return;
    if (export->announce_us != 0) export->obstacle = MOVE_OBSTACLE_TARGET;
    cession_send(shard, out);
    export->announce_us = shard->store->now_us + MOVE_REPEAT_US;
    (void)move_is_due(shard, export->announce_us);
}

void cut_over_on_query(struct shard *shard, const struct query_cession *query,
                       struct effects *out) {
    const struct move_export *export = &shard->move->export;
    if (query->round == 0) return;
    if (query->round == shard->move->ledger.cession.round) {
        cession_send(shard, out);
        return;
    }
    bool is_open = export->machine.state >= EXPORT_PROMISING && query->round == export->round;
    bool is_later = query->round >> 32 > shard->term;
    /* Presume abort only once our term's first record is durable. Until then, a failover could
     * still bring back an earlier primary's commit of this round (CUT-OVER-2). */
    if (!is_open && !is_later && durable_covers(shard, shard->term_position))
        round_refuse(shard, query->from_shard, query->round, out);
}
