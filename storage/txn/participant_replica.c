/* participant_replica.c: transactions on backups and across role changes, and the timers of
 * transactions.
 *
 *     on the primary                                   on a backup, and in recovery
 *     prepared: record, pending versions, locks  <-->  prepared: only the record, unless large
 *
 * A primary that steps down aborts all undecided changes of its rows. Their records stay in the
 * log, where the next primary either confirms or truncates them. participant_restore.c does the
 * opposite.
 */
#include "base/deadline.h"
#include "base/planted.h"
#include "storage/state/floor.h"
#include "storage/state/rows.h"
#include "storage/txn/branch.h"
#include "storage/txn/bucket_use.h"
#include "storage/txn/chain.h"
#include "storage/txn/inherited_range.h"
#include "storage/txn/lazy_commit.h"
#include "storage/txn/orphan_resolver.h"
#include "storage/txn/participant_restore.h"
#include "storage/txn/participant_stamp.h"
#include "storage/txn/run.h"

#define MEMORY_RENEWALS_MAX 50 /* of the wait for memory, while some is being freed */
#define MEMORY_WAIT_US      1000000
#define TIME_OUTS_AT_ONCE   128

/* ---- applying the log ---- */

enum status participant_apply_prepare(struct shard *shard, const struct record *record,
                                      struct slice bytes) {
    const struct record_prepare *prepare = &record->prepare;
    struct writer_id id = {prepare->incarnation, prepare->txn_number};
    CHECK(record->kind == RECORD_PREPARE);
    if (id.txn_number == 0) return STATUS_CORRUPT;
    if (participant_find(shard, id) != NULL) return STATUS_OK;
    const struct outcome_entry *outcome = outcome_find(&shard->outcomes, id);
    bool is_decided = outcome != NULL && outcome->kind != OUTCOME_KIND_ENDED;
    struct chain *chain = chain_of(shard->chains, record->position);
    if (is_decided || outcome_is_over(&shard->outcomes, id)) {
        chain_free(chain);
        return STATUS_OK;
    }
    struct shard_txn *txn = chain != NULL && chain->txn != NULL ? chain->txn : txn_new(shard);
    if (txn == NULL) return STATUS_BUSY;
    txn_set_id(shard, txn, id);
    txn->timestamp = prepare->timestamp;
    txn->floor = prepare->floor;
    txn->first_shard = prepare->first_shard;
    txn->position = record->position;
    txn->is_for_prepare = true;
    txn->prepared_us = shard->store->now_us;
    txn->prepare_record = arena_copy(&txn->transaction_arena, bytes);
    txn->chain = chain_claim(shard->chains, record->position, txn);
    txn->participant_list = arena_copy(&txn->transaction_arena, prepare->participants);
    branch_take_name(txn, prepare->ops);
    if (!transaction_is_branch(txn)) branch_end_charges(shard, txn);
    if (PLANTED(FORGET_BRANCH_OWNER)) txn->branch_owner = SLICE_EMPTY;
    machine_move(&txn->machine, TXN_PREPARED);
    return STATUS_OK;
}

/* Applies the changes of a commit that the replica has not restored ahead. `chain` may be NULL. */
static enum status changes_apply(struct shard *shard, struct chain *chain, struct slice ops,
                                 uint64_t timestamp, uint64_t position) {
    enum status status = chain == NULL ? STATUS_OK : participant_restore_await(chain);
    if (status == STATUS_NOT_FOUND) status = chain_apply(shard, chain, timestamp, position);
    return status == STATUS_OK ? shard_apply_ops(shard, ops, timestamp, position) : status;
}

enum status participant_apply_commit(struct shard *shard, const struct record *record) {
    const struct record_commit *commit = &record->commit;
    struct chain *chain = chain_of(shard->chains, record->position);
    const enum status status =
        changes_apply(shard, chain, commit->ops, commit->timestamp, record->position);
    if (status != STATUS_OK) return status;
    if (chain != NULL && chain->txn != NULL)
        txn_decide_quietly(shard, chain->txn, commit->timestamp, record->position);
    else
        chain_free(chain);
    return STATUS_OK;
}

enum status participant_apply_complete(struct shard *shard, struct shard_txn *txn,
                                       uint64_t timestamp, uint64_t position) {
    CHECK(txn->machine.state == TXN_PREPARED);
    const enum status status =
        timestamp == 0
            ? STATUS_OK
            : changes_apply(shard, txn->chain, txn_prepare_record(txn).ops, timestamp, position);
    if (status == STATUS_OK) txn_decide_quietly(shard, txn, timestamp, position);
    return status;
}

static bool txn_is_undecided(const struct shard_txn *txn) {
    return txn->machine.state == TXN_PREPARED || txn->machine.state == TXN_COMPLETING;
}

struct writer_id *participant_prepared(const struct shard *shard, struct arena *arena,
                                       uint32_t *count_out) {
    struct writer_id *ids =
        arena_array(arena, struct writer_id, shard->participants->pool.count + 1);
    *count_out = 0;
    LIST_EACH(link, &shard->participants->transactions) {
        const struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, link);
        if (txn_is_undecided(txn)) ids[(*count_out)++] = txn->id;
    }
    CHECK(*count_out <= shard->participants->pool.count);
    return ids;
}

bool participant_item(const struct shard *shard, struct writer_id id, struct buffer *items) {
    const struct shard_txn *txn = participant_find(shard, id);
    if (txn == NULL || !txn_is_undecided(txn)) return false;
    CHECK(txn->prepare_record.size > 0);
    struct item item = {.kind = ITEM_PREPARED, .prepared = {txn->prepare_record}};
    item_append(items, &item);
    return true;
}

/* ---- roles ---- */

static void txn_step_down(struct shard *shard, struct shard_txn *txn) {
    CHECK(list_is_empty(&txn->queued));
    if (txn->machine.state == TXN_STAMPING) txn_make_anonymous(shard, txn);
    if (txn_is_anonymous(txn)) return;
    lazy_commit_forget(txn);
    if (list_holds(&txn->waiter.link)) list_remove(&txn->waiter.link);
    if (list_holds(&txn->work_link)) list_remove(&txn->work_link);
    if (list_holds(&txn->leader_check.link)) list_remove(&txn->leader_check.link);
    deadline_disarm(&shard->participants->finish_deadlines, &txn->finish_deadline);
    orphan_resolver_forget(shard, txn);
    txn->suspended = NULL;
    /* Send no reply. A former primary cannot know the outcome, so the SQL daemon asks the new
     * primary (X7). */
    txn->reply_kind = 0;
    txn->branch_state = BRANCH_OPEN;
    if (txn->machine.state == TXN_COMPLETING) {
        txn->timestamp = txn_prepare_record(txn).timestamp;
        machine_move(&txn->machine, TXN_PREPARED);
    }
    if (txn->machine.state == TXN_PREPARED)
        txn_drop_slot(shard, txn);
    else
        txn_decide_quietly(shard, txn, 0, 0);
}

void participant_step_down(struct shard *shard, struct effects *out) {
    struct participants *participants = shard->participants;
    LIST_EACH(link, &participants->requests.all) {
        struct request *request = CONTAINER_OF(link, struct request, all_link);
        shard_refuse(shard, request->message, STATUS_WRONG_PRIMARY, out);
        request_give(&participants->requests, request);
    }
    LIST_EACH(link, &participants->transactions)
    txn_step_down(shard, CONTAINER_OF(link, struct shard_txn, link));
    bucket_use_unwatch(shard);
    inherited_range_step_down(shard);
    participants->dictionary_created_at = 0;
    participants->grace.state = GRACE_CLOSED;
    participants->report.at_us = UINT64_MAX;
    outcome_forget_ended(&shard->outcomes);
    CHECK(list_is_empty(&participants->memory_waiting));
    CHECK(list_is_empty(&participants->awaiting_floor));
}

void participant_forget(struct shard *shard) {
    CHECK(!shard_leads(shard));
    LIST_EACH(link, &shard->participants->transactions) {
        struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, link);
        if (txn->machine.state != TXN_STAMPING) txn_decide_quietly(shard, txn, 0, 0);
    }
}

/* ---- SQL daemons ---- */

bool participant_has_daemon(const struct shard *shard, uint32_t incarnation) {
    LIST_EACH(link, &shard->participants->transactions) {
        if (CONTAINER_OF(link, struct shard_txn, link)->id.incarnation == incarnation) return true;
    }
    return false;
}

bool participant_take_daemon_over(struct shard *shard) {
    bool is_over = shard->participants->is_daemon_over;
    shard->participants->is_daemon_over = false;
    return is_over;
}

void participant_on_daemon_gone(struct shard *shard, uint32_t incarnation, struct effects *out) {
    CHECK(incarnation != 0);
    if (!shard_leads(shard)) return;
    LIST_EACH(link, &shard->participants->transactions) {
        struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, link);
        if (txn->id.incarnation != incarnation) continue;
        txn->is_daemon_gone = true;
        if (txn->machine.state == TXN_ACTIVE || txn_awaits_append(txn) ||
            txn->machine.state == TXN_AWAIT_LEADER_CHECK) {
            txn->reply_kind = 0;
            participant_end(shard, txn, STATUS_ABORTED, out);
        } else if (txn->machine.state == TXN_PREPARED && shard->role.state >= SHARD_FENCING) {
            /* Ask for the prepared transaction's outcome now (X4). A shard in an earlier stage of
             * its failover must not, because the outcome may be in the unapplied part of its
             * log. */
            participant_finish_by(shard, txn, shard->store->now_us);
        }
    }
}

/* Returns whether the SQL daemon has finished this transaction. Its list of unfinished ones is
 * sorted and can be long, so the search is binary. */
static bool low_watermark_passes(const struct low_watermark *low_watermark, uint64_t txn_number) {
    if (txn_number == 0 || txn_number >= low_watermark->low_watermark) return false;
    size_t low = 0, high = low_watermark->exceptions.size / 8;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        uint64_t exception = load_le64(low_watermark->exceptions.data + 8 * middle);
        if (exception == txn_number) return false;
        if (exception < txn_number)
            low = middle + 1;
        else
            high = middle;
    }
    return true;
}

void participant_on_low_watermark(struct shard *shard, const struct low_watermark *low_watermark,
                                  struct effects *out) {
    CHECK(shard_is_primary(shard));
    LIST_EACH(link, &shard->participants->transactions) {
        struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, link);
        if (txn->id.incarnation != low_watermark->incarnation || txn->machine.state != TXN_ACTIVE)
            continue;
        if (!low_watermark_passes(low_watermark, txn->id.txn_number)) continue;
        txn->reply_kind = 0;
        txn->claim.serial = 0; /* Its SQL daemon has dropped the claim. */
        participant_end(shard, txn, STATUS_ABORTED, out);
    }
}

/* ---- timers ---- */

void participant_finish_by(struct shard *shard, struct shard_txn *txn, uint64_t at_us) {
    CHECK(txn->machine.state == TXN_PREPARED);
    struct deadline *deadline = &txn->finish_deadline;
    if (deadline_is_armed(deadline) && deadline->at_us <= at_us) return;
    deadline_arm(&shard->participants->finish_deadlines, deadline, at_us);
}

/* Returns whether the request has NOWAIT or SKIP LOCKED. Such a request waits only for lock holders
 * that are already ending. */
static bool request_is_nowait(const struct message *message) {
    switch (message->header.kind) {
    case MESSAGE_READ: return message->read.wait_policy != WAIT_TIMEOUT;
    case MESSAGE_WRITE: return message->write.wait_policy != WAIT_TIMEOUT;
    case MESSAGE_CHANGE: return message->change.wait_policy != WAIT_TIMEOUT;
    default: return false;
    }
}

/* Fails a request that has waited too long, and lets the transaction's next request run. */
static void participant_time_out(struct shard *shard, struct request *request,
                                 struct effects *out) {
    struct participants *participants = shard->participants;
    uint32_t slot = request->writer_slot;
    struct shard_txn *txn = slot == WRITER_NONE ? NULL : participants->by_slot[slot];
    /* Neither a lost write (PARTICIPANT-WRITE-6) nor half a statement or claim may be committed. */
    const uint8_t kind = request->message->header.kind;
    if (message_is_deferred(request->message) || kind == MESSAGE_ROLL_BACK ||
        kind == MESSAGE_RECLAIM) {
        participant_end(shard, txn, STATUS_ABORTED, out);
        return;
    }
    const bool is_stalled = request->wait == REQUEST_DISK;
    if (is_stalled) request_explain_stall(shard, request, out);
    const uint32_t first_effect = out->count;
    wait_list_refuse(shard, request, is_stalled ? STATUS_DAMAGED : STATUS_LOCK_TIMEOUT, out);
    if (txn != NULL && request->change == NULL && request->message->header.order == ORDER_CLAIMED)
        reclaim_report(shard, txn, request->message, first_effect, out);
    request_give(&participants->requests, request);
    if (txn == NULL) return;
    txn->suspended = NULL;
    txn_run_queued(shard, txn);
}

static void participant_expire_locks(struct shard *shard, struct effects *out) {
    struct participants *participants = shard->participants;
    struct lock_ended ended;
    /* If more lock waits have expired, the timer stays due and the next step handles them. */
    for (uint32_t i = 0; i < TIME_OUTS_AT_ONCE; i++) {
        if (!lock_expire_next(shard->locks, shard->store->now_us, &ended)) return;
        struct shard_txn *txn = participants->by_slot[ended.owner];
        CHECK(txn != NULL);
        /* later requests in the lock's queue may now be granted */
        store_want_turn_end(shard->store);
        struct request *request = txn->suspended;
        if (request == NULL || request->wait != REQUEST_LOCK) continue;
        /* A NOWAIT or SKIP LOCKED request has waited briefly for a commit. It runs once more, and
         * fails or skips the row unless that commit is decided by now. */
        if (request_is_nowait(request->message) && txn->awaited.blocker_stage != BLOCKER_DECIDED) {
            request->is_last_try = true;
            request_make_ready(&participants->requests, request);
            continue;
        }
        participant_time_out(shard, request, out);
    }
}

static void participant_expire_outcomes(struct shard *shard, struct effects *out) {
    struct request_queue *requests = &shard->participants->requests;
    struct request *request;
    while ((request = request_expire_next(requests, shard->store->now_us)) != NULL) {
        store_want_turn_end(shard->store); /* the transaction's queued requests can now run */
        if (request->wait == REQUEST_BUCKET)
            request_make_ready(requests, request);
        else
            participant_time_out(shard, request, out);
    }
}

/* Returns when the oldest request that waits for memory times out. */
static uint64_t memory_deadline(const struct participants *participants) {
    const struct list_link *link = list_first(&participants->memory_waiting);
    if (link == NULL) return UINT64_MAX;
    return CONTAINER_OF(link, struct request, link)->since_us + MEMORY_WAIT_US;
}

/* Returns when the oldest commit that waits for its floor times out. */
static uint64_t floor_deadline(const struct shard *shard) {
    const struct list_link *link = list_first(&shard->participants->awaiting_floor);
    if (link == NULL) return UINT64_MAX;
    return CONTAINER_OF(link, struct shard_txn, work_link)->floor_since_us +
           floors_timeout_us(shard->store);
}

/* Aborts the commits that have had no floor for too long, so that their locks are released and
 * their clients get an error while the system shard is unavailable (T4). */
static void participant_expire_floors(struct shard *shard, struct effects *out) {
    for (uint32_t i = 0; i < TIME_OUTS_AT_ONCE && floor_deadline(shard) <= shard->store->now_us;
         i++) {
        struct list_link *link = list_first(&shard->participants->awaiting_floor);
        participant_end(shard, CONTAINER_OF(link, struct shard_txn, work_link), STATUS_ABORTED,
                        out);
    }
}

void participant_on_deadline(struct shard *shard, struct effects *out) {
    struct participants *participants = shard->participants;
    uint64_t now_us = shard->store->now_us;
    if (participants->is_frozen) return;
    participant_expire_locks(shard, out);
    participant_expire_outcomes(shard, out);
    inherited_range_on_deadline(shard, out);
    if (participants->memory_retry_us != 0 && participants->memory_retry_us <= now_us) {
        participants->memory_retry_us = 0;
        store_want_turn_end(shard->store);
    }
    if (participants->commit_retry_us != 0 && participants->commit_retry_us <= now_us) {
        participants->commit_retry_us = 0;
        store_want_turn_end(shard->store);
    }
    while (memory_deadline(participants) <= now_us) {
        struct request *request =
            CONTAINER_OF(list_first(&participants->memory_waiting), struct request, link);
        request->is_last_try = request->renewal_count++ == MEMORY_RENEWALS_MAX;
        request->since_us = now_us;
        request_make_ready(&participants->requests, request);
        store_want_turn_end(shard->store);
    }
    struct deadline *deadline;
    while ((deadline = deadline_pop(&participants->finish_deadlines, now_us)) != NULL) {
        struct shard_txn *txn = CONTAINER_OF(deadline, struct shard_txn, finish_deadline);
        if (txn->machine.state == TXN_PREPARED && shard_leads(shard))
            orphan_resolver_finish(shard, txn, out);
    }
    participant_expire_floors(shard, out);
    if (lazy_commit_deadline(participants) <= now_us) lazy_commit_log_outcomes(shard, out);
}

uint64_t participant_deadline(const struct shard *shard) {
    const struct participants *participants = shard->participants;
    if (participants->is_frozen) return UINT64_MAX;
    uint64_t earliest = deadline_min(lock_deadline_next(shard->locks),
                                     deadline_earliest_us(&participants->finish_deadlines));
    earliest = deadline_min(earliest, memory_deadline(participants));
    if (participants->memory_retry_us != 0)
        earliest = deadline_min(earliest, participants->memory_retry_us);
    if (participants->commit_retry_us != 0)
        earliest = deadline_min(earliest, participants->commit_retry_us);
    earliest = deadline_min(earliest, inherited_range_deadline(shard));
    earliest = deadline_min(earliest, deadline_earliest_us(&participants->requests.timeout));
    earliest = deadline_min(earliest, lazy_commit_deadline(participants));
    return deadline_min(earliest, floor_deadline(shard));
}

void participant_turn_end(struct shard *shard, struct effects *out) {
    if (shard->store->has_appended) lazy_commit_log_outcomes(shard, out);
}
