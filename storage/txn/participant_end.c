/* participant_end.c: aborts, and the replies and notes that follow a transaction's outcome.
 *
 *     committed or aborted -> wake the requests that waited for the outcome -> participant_stamp.c
 *
 *   (PARTICIPANT-END-1) The max commit timestamp is raised before the locks are released (T3).
 *       Stamping may take several steps, but readers see the outcome at once.
 *   (PARTICIPANT-END-2) The shard remembers a transaction that ended without a log record, so that
 *       a delayed request cannot start it again (X10).
 */
#include "base/planted.h"
#include "storage/replica/durable.h"
#include "storage/txn/branch.h"
#include "storage/txn/chain.h"
#include "storage/txn/lazy_commit.h"
#include "storage/txn/orphan_resolver.h"
#include "storage/txn/participant_stamp.h"
#include "storage/txn/run.h"

/* Returns the log position that must be durable before a successful reply is sent (DURABLE-1). The
 * replies that acknowledge an ordinary commit wait only for a missing second replica. */
static uint64_t txn_reply_position(const struct shard *shard, const struct shard_txn *txn) {
    if (txn->machine.state == TXN_COMPLETING) return shard->log.applied;
    /* The last backup may have left before it stored the record (R18). */
    if (replica_lacks_second_copy(shard) && txn->dictionary == NULL) return txn->position;
    return txn->reply_kind == MESSAGE_PREPARED && transaction_is_branch(txn) ? txn->position : 0;
}

/* Sends the reply that is pending in txn->reply, if there is one. */
void txn_reply(struct shard *shard, struct shard_txn *txn, enum status status,
               struct effects *out) {
    if (txn->reply_kind == 0) return;
    const uint64_t position = status == STATUS_OK ? txn_reply_position(shard, txn) : 0;
    struct message request = {.header = txn->reply};
    struct message answer;
    shard_answer_open(shard, &request, (enum message_kind)txn->reply_kind, &answer);
    answer.header.timestamp_seen = MAX(answer.header.timestamp_seen, txn->timestamp);
    switch (txn->reply_kind) {
    case MESSAGE_WRITTEN:
        answer.written = txn->reply_written;
        answer.written.status = (uint8_t)status;
        answer.written.timestamp = txn->timestamp;
        break;
    case MESSAGE_PREPARED:
        answer.prepared = (struct prepared){.status = (uint8_t)status,
                                            .matched = txn->reply_written.matched,
                                            .changed = txn->reply_written.changed,
                                            .txn_number = txn->id.txn_number,
                                            .timestamp = txn->timestamp,
                                            .is_durable = position == txn->position ||
                                                          durable_covers(shard, txn->position)};
        break;
    default:
        answer.done = (struct done){.status = (uint8_t)status,
                                    .txn_number = txn->id.txn_number,
                                    .timestamp = txn->timestamp};
        if (status == STATUS_OK && txn->machine.state == TXN_COMPLETING &&
            txn->reply.scheduling == SCHEDULING_LAZY)
            answer.header.scheduling = SCHEDULING_LAZY;
        if (status == STATUS_OK)
            answer.done.position = shard_position_for_reply(shard, txn->waiter.position);
    }
    *message_waits(&answer) = wait_list_encode(shard, &txn->waits, out->arena);
    txn->waits = (struct wait_clock){0};
    txn->reply_kind = 0;
    durable_send(shard, &answer, position, ANSWER_NOW, out);
    if (status != STATUS_OK || answer.header.kind != MESSAGE_PREPARED || answer.prepared.is_durable)
        return;
    /* The SQL daemon waits for a second reply, which reports the sync (D5). */
    answer.prepared.is_durable = 1;
    answer.prepared.waits = SLICE_EMPTY;
    durable_send(shard, &answer, PLANTED(EARLY_OUTCOME) ? 0 : txn->position, ANSWER_NOW, out);
}

/* ---- decided ---- */

/* Wakes the requests that waited for the outcome, and the transaction's own queued requests, which
 * will be refused. */
static void txn_wake_waiters(struct shard *shard, struct shard_txn *txn) {
    struct request_queue *requests = &shard->participants->requests;
    list_append(&txn->waiters, &txn->queued);
    LIST_EACH(link, &txn->waiters)
    request_make_ready(requests, CONTAINER_OF(link, struct request, link));
}

void txn_stamp_begin(struct shard *shard, struct shard_txn *txn) {
    CHECK(txn->suspended == NULL);
    machine_move(&txn->machine, TXN_STAMPING);
    if (txn->chain_first != 0) shard->chains->decided_position = shard->log.applied;
    txn_wake_waiters(shard, txn);
    txn_stamp_or_queue(shard, txn);
}

void txn_note_outcome(struct shard *shard, const struct shard_txn *txn, enum outcome_kind kind,
                      uint64_t timestamp) {
    CHECK(kind != OUTCOME_KIND_COMMITTED || timestamp > 0);
    /* A dictionary change needs no stored outcome: the revision shows whether it has committed. */
    if (txn->dictionary != NULL || outcome_is_over(&shard->outcomes, txn->id)) return;
    if (PLANTED(FORGET_OUTCOME)) return;
    struct outcome_entry outcome = {
        .id = txn->id, .kind = kind, .timestamp = timestamp, .position = shard->log.applied};
    if (txn->reply_kind == MESSAGE_WRITTEN) {
        outcome.matched = txn->reply_written.matched;
        outcome.changed = txn->reply_written.changed;
    }
    if (outcome_put(&shard->outcomes, &outcome) != STATUS_OK)
        shard->store->stop_reason =
            "the table of transaction outcomes is full. Check that all SQL daemons respond, "
            "because their progress frees its entries, and start this daemon again.";
}

void txn_refuse_suspended(struct shard *shard, struct shard_txn *txn, enum status status,
                          struct effects *out) {
    struct request *request = txn->suspended;
    txn->suspended = NULL;
    lock_cancel(shard->locks, txn->slot);
    wait_list_refuse(shard, request, status, out);
    request_give(&shard->participants->requests, request);
}

static void txn_refuse_requests(struct shard *shard, struct shard_txn *txn, enum status status,
                                struct effects *out) {
    struct request_queue *requests = &shard->participants->requests;
    if (txn->suspended != NULL) txn_refuse_suspended(shard, txn, status, out);
    LIST_EACH(link, &txn->queued) {
        struct request *request = CONTAINER_OF(link, struct request, link);
        shard_refuse(shard, request->message, STATUS_ABORTED, out);
        request_give(requests, request);
    }
}

void participant_end(struct shard *shard, struct shard_txn *txn, enum status status,
                     struct effects *out) {
    CHECK(txn->machine.state == TXN_ACTIVE || txn_awaits_append(txn) ||
          txn->machine.state == TXN_AWAIT_LEADER_CHECK);
    txn_refuse_requests(shard, txn, status, out);
    lazy_commit_forget(txn);
    if (list_holds(&txn->work_link)) list_remove(&txn->work_link);
    if (list_holds(&txn->leader_check.link)) list_remove(&txn->leader_check.link);
    if (txn->reply_kind != 0) {
        struct message request = {.header = txn->reply};
        shard_refuse(shard, &request, status, out);
    }
    /* Remember that the transaction has ended, so that a delayed request cannot start it again
     * (PARTICIPANT-END-2). */
    txn_note_outcome(shard, txn, OUTCOME_KIND_ENDED, 0);
    reclaim_revoke(shard, txn, out);
    writer_decide_abort(shard->writers, txn->slot);
    shard->participants->abort_count++;
    struct writer_id id = txn->id;
    bool is_asked_for = txn->chain_first != 0;
    if (is_asked_for) txn_void_chain(shard, txn, out);
    txn_stamp_begin(shard, txn);
    if (is_asked_for) orphan_resolver_on_outcome(shard, id, out);
    /* Request more work in this turn of the event loop, so that the requests which get the aborted
     * transaction's locks run without delay. */
    store_want_turn_end(shard->store);
}

/* Returns the log position that must be durable before ABORT of an unknown transaction is
 * acknowledged. Otherwise a crash could bring back a PREPARE that was completed or truncated. */
static uint64_t abort_position(const struct shard *shard, struct writer_id id) {
    const struct outcome_entry *outcome = outcome_find(&shard->outcomes, id);
    bool is_logged = outcome != NULL && outcome->kind != OUTCOME_KIND_ENDED;
    return is_logged || outcome_is_over(&shard->outcomes, id) ? shard->log.applied
                                                              : shard->term_position;
}

enum status txn_end_unknown(struct shard *shard, struct writer_id id) {
    if (id.incarnation == 0 || id.txn_number == 0 || outcome_is_over(&shard->outcomes, id) ||
        outcome_find(&shard->outcomes, id) != NULL)
        return STATUS_OK;
    const struct outcome_entry ended = {.id = id, .kind = OUTCOME_KIND_ENDED};
    return outcome_put(&shard->outcomes, &ended);
}

struct run_end participant_on_abort(struct run *run) {
    const struct abort *abort = &run->message->abort;
    struct writer_id id = {abort->incarnation, abort->txn_number};
    struct shard_txn *txn = participant_find(run->shard, id);
    enum status status = STATUS_OK;
    uint64_t position = txn == NULL ? abort_position(run->shard, id) : 0;
    if (id.incarnation == 0) {
        status = STATUS_INVALID; /* no SQL daemon has incarnation 0 */
    } else if (txn == NULL) {
        status = txn_end_unknown(run->shard, id);
    } else if (txn->machine.state == TXN_ACTIVE || txn_awaits_append(txn)) {
        txn->claim.serial = 0; /* Its SQL daemon has dropped the claim. */
        participant_end(run->shard, txn, STATUS_ABORTED, run->out);
    } else {
        /* The transaction's COMMIT is under way or its PREPARE record is appended, so an ABORT can
         * no longer end it (X7). */
        status = STATUS_WRONG_ORDER;
    }
    if (status == STATUS_OK)
        participant_answer_ended(run, id, 0, position);
    else
        participant_answer_done(run, id, status, 0);
    return run_done();
}
