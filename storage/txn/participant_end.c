/* participant_end.c: aborts, and the cleanup after a transaction's outcome is known.
 *
 *     committed or aborted -> wake the requests that waited for the outcome
 *         -> stamp or remove the pending versions -> release the locks -> free the transaction
 *
 * To stamp a pending version is to write the commit timestamp and log position into it.
 *
 *   (PARTICIPANT-END-1) The max commit timestamp is raised before the locks are released (T3).
 *       Stamping may take several steps, but readers see the outcome at once.
 *   (PARTICIPANT-END-2) The shard remembers a transaction that ended without a log record, so that
 *       a delayed request cannot start it again (X10).
 *   (PARTICIPANT-END-3) Stamping, undoing and unlocking use the step's work budget, as requests do.
 *       A small transaction finishes at once, and a large one shares later steps with other
 *       requests.
 *   (PARTICIPANT-END-4) A cleanup that needs a damaged block keeps its locks and tries again every
 *       second. The requests that wait for those locks then fail with DAMAGED (L11).
 *   (PARTICIPANT-END-5) Stamping a spilled transaction may take minutes, although its client has
 *       had OK. A wait for its locks does not time out while that makes progress.
 */
#include "base/planted.h"
#include "storage/log/checkpoint.h"
#include "storage/lsm/cursor.h"
#include "storage/lsm/hole.h"
#include "storage/replica/durable.h"
#include "storage/rows/fragment_persist.h"
#include "storage/rows/fragment_spill.h"
#include "storage/state/rows.h"
#include "storage/txn/branch.h"
#include "storage/txn/chain.h"
#include "storage/txn/lazy_commit.h"
#include "storage/txn/orphan_resolver.h"
#include "storage/txn/run.h"

#define CLEANUP_RETRY_US 1000000 /* PARTICIPANT-END-4 */
#define REFUSALS_AT_ONCE 64

/* Returns the log position that must be durable before a successful reply is sent (DURABLE-1). The
 * replies that acknowledge an ordinary commit wait for nothing. */
static uint64_t txn_reply_position(const struct shard *shard, const struct shard_txn *txn) {
    if (txn->machine.state == TXN_COMPLETING) return shard->log.applied;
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

/* Finishes up to `budget` row versions of a decided transaction, and then releases its locks. After
 * a commit the versions get the commit timestamp, and after an abort they are removed. A version
 * and its lock count as one row of work. Returns true when nothing is left. */
static bool txn_stamp_rows(struct shard *shard, uint32_t slot, uint32_t budget) {
    const struct writer_slot *writer = writer_at(shard->writers, slot);
    uint64_t writes = writer->write_count, locks = lock_count_of(shard->locks, slot);
    uint64_t searched = fragments_search_work(shard->fragments);
    bool is_done = writer->state == WRITER_COMMITTED
                       ? fragment_commit(shard->fragments, slot, budget)
                       : fragment_undo(shard->fragments, slot, 0, budget);
    is_done = is_done && lock_release_all(shard->locks, slot, budget);
    uint64_t work = MAX(writes - writer->write_count, locks - lock_count_of(shard->locks, slot));
    work += fragments_search_work(shard->fragments) - searched;
    uint32_t *left = &shard->participants->work_left;
    *left -= (uint32_t)MIN(*left, work);
    return is_done;
}

/* Stamps the next spilled row of a commit, or arranges another attempt (L11). */
static bool slot_stamp_next(struct shard *shard, uint32_t slot) {
    struct participants *participants = shard->participants;
    struct shard_txn *txn = participants->by_slot[slot];
    if (txn != NULL && txn->awaits_retry && shard_leads(shard)) return false;
    lsm_set_class(shard->store->lsm, WORK_LONG);
    enum status status = writer_stamp_spilled(shard->fragments, slot, 1);
    /* A repair waits for this commit, so the commit cannot wait for the repair. */
    if (status == STATUS_DAMAGED && lsm_may_repair(shard->store->lsm)) {
        status = writer_stamp_blind(shard->fragments, slot);
        if (status == STATUS_OK)
            times_raise_history(&shard->times, writer_at(shard->writers, slot)->timestamp);
    }
    if (status == STATUS_NOT_CACHED) (void)shard_take_ticket(shard);
    if (status == STATUS_OK) participants->stamped_us = shard->store->now_us;
    if (status == STATUS_OK && txn != NULL) txn->damaged_file = 0;
    /* No event announces the end of DAMAGED or FULL, so both are retried after a pause. */
    if (status == STATUS_DAMAGED && txn != NULL && shard_leads(shard)) {
        txn->damaged_file = lsm_failed_file(shard->store->lsm);
        txn->awaits_retry = true;
        if (participants->damage_retry_us == 0)
            participants->damage_retry_us = shard->store->now_us + CLEANUP_RETRY_US;
    } else if ((status == STATUS_DAMAGED || status == STATUS_FULL) && shard->log.retry_us == 0) {
        shard_log_note_damage(shard);
    }
    return status == STATUS_OK;
}

/* Returns the damaged_file of a transaction for whose lock `txn` waits, or 0. */
static uint64_t txn_awaited_damage(const struct shard *shard, const struct shard_txn *txn) {
    struct lock_waiting wait;
    if (txn->suspended == NULL || txn->suspended->wait != REQUEST_LOCK ||
        !lock_wait_of(shard->locks, txn->slot, &wait))
        return 0;
    uint32_t holders[LOCK_BLOCKERS_MAX];
    const uint32_t count = lock_awaited_holders(shard->locks, txn->slot, holders);
    for (uint32_t i = 0; i < MIN(count, (uint32_t)LOCK_BLOCKERS_MAX); i++) {
        const struct shard_txn *holder = shard->participants->by_slot[holders[i]];
        if (holder != NULL && holder->damaged_file != 0) return holder->damaged_file;
    }
    return 0;
}

void participant_retry_damaged(struct shard *shard, struct effects *out) {
    uint32_t refused_count = 0;
    store_want_turn_end(shard->store);
    for (uint32_t slot = 0; slot < shard->writers->slot_count; slot++) {
        struct shard_txn *txn = shard->participants->by_slot[slot];
        if (txn == NULL) continue;
        txn->awaits_retry = false;
        const uint64_t file_number = txn_awaited_damage(shard, txn);
        if (file_number == 0) continue;
        if (refused_count++ == REFUSALS_AT_ONCE) return; /* The timer stays due. */
        request_explain_stuck(shard, txn->suspended, file_number, out);
        txn_refuse_suspended(shard, txn, STATUS_DAMAGED, out);
        txn_run_queued(shard, txn);
    }
    shard->participants->damage_retry_us = 0;
}

bool slot_may_stamp(struct shard *shard, uint32_t slot) {
    if (slot == WRITER_NONE) return true;
    const struct writer_slot *writer = writer_at(shard->writers, slot);
    if (writer->state != WRITER_COMMITTED || writer->write_count == 0) return true;
    /* A large commit leaves the rest of the write buffer to small ones. They cannot starve it,
     * because their log soon makes the checkpoint late, and it then gets the share of bulk work. */
    enum lsm_pressure limit = LSM_STALLED;
    if (writer->write_count > shard->store->options.step_rows)
        limit = checkpoint_is_late(shard->store->checkpoint) ? LSM_PRESSED : LSM_SHARED;
    if (fragments_await_room(shard->fragments, limit) != STATUS_OK) return false;
    if (writer->spilled_count == 0) return true;
    return fragments_await_eviction(shard->fragments) == STATUS_OK && slot_stamp_next(shard, slot);
}

bool participant_has_stamped(const struct shard *shard, uint64_t position) {
    LIST_EACH(link, &shard->participants->stamping) {
        const uint32_t slot = CONTAINER_OF(link, struct shard_txn, work_link)->slot;
        const struct writer_slot *writer = writer_at(shard->writers, slot);
        if (writer->state == WRITER_COMMITTED && writer->position <= position) return false;
    }
    return shard->participants->leaving_committed == 0;
}

uint32_t txn_stamp_budget(struct shard *shard, const struct shard_txn *txn, uint32_t usual_rows) {
    const bool is_small = txn->slot == WRITER_NONE ||
                          (writer_at(shard->writers, txn->slot)->write_count <= JOB_SMALL_ROWS &&
                           lock_count_of(shard->locks, txn->slot) <= 4 * JOB_SMALL_ROWS);
    return is_small ? usual_rows
                    : job_budget(shard, JOB_STAMP, MIN(usual_rows, txn_stamp_share(shard)));
}

bool txn_stamp(struct shard *shard, struct shard_txn *txn, uint32_t budget) {
    CHECK(txn->machine.state == TXN_STAMPING);
    if (txn->slot != WRITER_NONE) {
        if (!txn_stamp_rows(shard, txn->slot, budget)) return false;
        shard->is_collect_due = true;
        if (fragments_can_collect(shard->fragments, shard->horizon.complete_below))
            store_want_turn_end(shard->store);
    }
    txn_free(shard, txn);
    return true;
}

void txn_stamp_begin(struct shard *shard, struct shard_txn *txn) {
    CHECK(txn->suspended == NULL);
    machine_move(&txn->machine, TXN_STAMPING);
    if (txn->chain_first != 0) shard->chains->decided_position = shard->log.applied;
    txn_wake_waiters(shard, txn);
    if (txn->flow != FLOW_SYSTEM) txn_classify_job(shard, txn, JOB_STAMP);
    const uint32_t rows = txn_stamp_budget(shard, txn, txn_stamp_share(shard));
    if (rows > 0 && slot_may_stamp(shard, txn->slot) && txn_stamp(shard, txn, rows)) return;
    list_push_last(&shard->participants->stamping, &txn->work_link);
    store_want_turn_end(shard->store);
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
            "because their progress frees its entries, and start this node again.";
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
