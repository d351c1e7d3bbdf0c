/* participant.c: runs, suspends and resumes the requests of transactions. The invariants are in
 * participant.h.
 *
 *     message -> run -> done: answered, or the reply waits for the log
 *                 ^ '-> suspended: a copy of the message waits in a queue
 *                 '------- ready <- lock granted, outcome known, blocks read, memory freed, timeout
 *
 * A resumed request runs again from its start, but a long read continues at its saved cursor
 * (long_read.h). participant_commit.c and participant_end.c end
 * transactions.
 */
#include "storage/replica/durable.h"
#include "storage/txn/branch.h"
#include "storage/txn/bucket_use.h"
#include "storage/txn/hot_keys.h"
#include "storage/txn/lazy_commit.h"
#include "storage/txn/lock_report.h"
#include "storage/txn/long_read.h"
#include "storage/txn/orphan_resolver.h"
#include "storage/txn/participant_stamp.h"
#include "storage/txn/run.h"
#include "storage/txn/wait_report.h"

#include "base/grow.h"
#include "base/planted.h"
#include "storage/lsm/cursor.h"
#include "storage/rows/fragment_spill.h"
#include "storage/rows/memory_compact.h"
#include "storage/state/gathering.h"

#define MEMORY_RETRY_US  1000   /* the shortest backoff of a request that lacks memory */
#define LOCK_ENDING_US   500000 /* how long NOWAIT waits for a lock holder that is committing */
#define MEMORY_WANTED_US 1000000
#define VICTIMS_AT_ONCE  4
#define RUNS_AT_ONCE     64

/* ---- requests of a transaction ---- */

static void txn_note_statement(struct shard_txn *txn, const struct txn_request *request) {
    CHECK(txn->statement_count <= txn->statement_capacity);
    if (txn->statement_count > 0 &&
        txn->statements[txn->statement_count - 1].statement_number >= request->statement_number)
        return;
    txn->statements = array_grow(&txn->transaction_arena, txn->statements, txn->statement_count,
                                 &txn->statement_capacity, sizeof *txn->statements);
    txn->statements[txn->statement_count++] =
        (struct txn_statement){request->statement_number, request->request_number};
}

/* Returns the index of the first recorded statement with this number or a higher one. */
static uint32_t txn_statement_search(const struct shard_txn *txn, uint32_t statement_number) {
    uint32_t low = 0, high = txn->statement_count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (txn->statements[middle].statement_number < statement_number)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

uint32_t txn_statement_first(const struct shard_txn *txn, uint32_t statement_number) {
    uint32_t index = txn_statement_search(txn, statement_number);
    return index < txn->statement_count ? txn->statements[index].first_request : UINT32_MAX;
}

enum status txn_begin(struct run *run, struct writer_id id) {
    CHECK(run->txn == NULL);
    struct shard *shard = run->shard;
    struct shard_txn *txn = txn_new(shard);
    if (txn == NULL) return STATUS_BUSY;
    txn_set_id(shard, txn, id);
    if (txn_give_slot(shard, txn) != STATUS_OK) {
        txn_free(shard, txn);
        return STATUS_BUSY;
    }
    txn->daemon_node = run->message->header.from_node;
    run->txn = txn;
    return STATUS_OK;
}

/* Starts a transaction that is not open in this shard, unless it has already ended or has lost
 * earlier requests. */
static enum status txn_enter_unknown(struct run *run, const struct txn_request *request) {
    CHECK(run->txn == NULL);
    struct shard *shard = run->shard;
    if (outcome_is_over(&shard->outcomes, request->id)) return STATUS_WRONG_ORDER;
    /* A SQL daemon that was declared dead must not start a transaction (OUTCOME-2). */
    if (shard_daemon_is_ended(shard, request->id.incarnation)) return STATUS_WRONG_ORDER;
    const struct outcome_entry *outcome = outcome_find(&shard->outcomes, request->id);
    if (outcome != NULL)
        return outcome->kind == OUTCOME_KIND_COMMITTED ? STATUS_WRONG_ORDER : STATUS_ABORTED;
    /* The transaction's earlier requests were lost. */
    if (request->request_number != 1) return STATUS_ABORTED;
    return txn_begin(run, request->id);
}

enum status txn_enter(struct run *run, const struct txn_request *request) {
    struct shard *shard = run->shard;
    if (run->request != NULL && run->request->writer_slot != WRITER_NONE) {
        run->txn = shard->participants->by_slot[run->request->writer_slot];
        CHECK(run->txn != NULL && run->txn->machine.state == TXN_ACTIVE);
        if (run->txn->gate != 0) txn_leave_gate(shard, run->txn);
        return STATUS_OK;
    }
    if (request->id.txn_number == 0) return STATUS_INVALID;
    run->txn = participant_find(shard, request->id);
    if (run->txn == NULL) {
        enum status status = txn_enter_unknown(run, request);
        if (status != STATUS_OK) return status;
    }
    if (run->txn->machine.state != TXN_ACTIVE) return STATUS_WRONG_ORDER;
    if (run->txn->suspended != NULL) return STATUS_END; /* one request at a time (PARTICIPANT-2) */
    if (request->request_number == run->txn->request_count + 1) {
        run->txn->request_count++;
        run->txn->checked_count += run->message->header.kind == MESSAGE_READ;
    } else if (PLANTED(RUN_DUPLICATE) && request->request_number == run->txn->request_count) {
        return STATUS_OK;
    } else if (run->request == NULL || !run->request->is_counted) {
        return STATUS_WRONG_ORDER;
    }
    run->has_entered = true;
    run->entered_slot = run->txn->slot;
    /* An invited WRITE continues the lock wait of the request that it repeats (M3). */
    if (run->message->header.kind != MESSAGE_WRITE ||
        run->message->write.resend != RESEND_INVITED) {
        run->txn->gate_since_us = 0;
        run->txn->gated_row.table_id = 0;
    } else if (run->txn->awaited.request_number + 1 == request->request_number) {
        run->txn->awaited.request_number++;
    }
    run->txn->met_range = MET_RANGE_NONE;
    txn_note_statement(run->txn, request);
    lock_enter_round(shard->locks, run->txn->slot, request->lock_round);
    return STATUS_OK;
}

static bool request_is_deferred_up_to(const struct request *request, uint32_t request_number) {
    return message_is_deferred(request->message) &&
           request->message->write.request_number <= request_number;
}

bool txn_awaits_deferred(const struct shard_txn *txn, uint32_t request_number) {
    if (txn->suspended == NULL) return false;
    if (request_is_deferred_up_to(txn->suspended, request_number)) return true;
    LIST_EACH(link, &txn->queued) {
        if (request_is_deferred_up_to(CONTAINER_OF(link, struct request, link), request_number))
            return true;
    }
    return false;
}

/* The request has made its writes in this step, so none of them is spilled. */
void txn_undo_request(struct shard *shard, struct shard_txn *txn, uint32_t request_number) {
    CHECK(txn->machine.state == TXN_ACTIVE);
    while (!txn_undo_writes(shard, txn, request_number, STEP_ROWS_MAX)) {}
}

bool txn_may_wait_for_memory(const struct run *run) {
    const struct shard *shard = run->shard;
    const struct request *request = run->request;
    struct memory *memory = &shard->store->memory;
    if (request != NULL && request->is_last_try) return false;
    if (run->limit_detail != 0) return txn_may_wait_for_share(run);
    const bool has_waited = request != NULL && request->since_us != 0;
    if (!run->exceeds_pins && (memory_want_room(memory) || !has_waited ||
                               !memory_is_exhausted(memory, request->eviction_turn)))
        return true;
    if (!list_is_empty(&shard->participants->stamping)) return true;
    /* The rows of a commit cannot spill, in any shard, but will soon be evictable. */
    const uint64_t ending_us = shard->store->large_ending_us;
    if (!run->exceeds_pins && ending_us != 0 && shard->store->now_us < ending_us + MEMORY_WANTED_US)
        return true;
    /* A busy shard always has garbage, so the wait for its collection is not renewed. */
    if (has_waited && request->renewal_count > 0) return false;
    /* A pinned table that the client has just truncated may not be dropped here yet. */
    return run->exceeds_pins || shard->schema.work_count > 0 ||
           fragments_is_freeing(shard->fragments);
}

void participant_on_freed(struct shard *shard) {
    struct participants *participants = shard->participants;
    if (list_is_empty(&participants->memory_waiting)) return;
    if (shard->store->now_us < participants->memory_retry_us) return;
    fragments_free_retired(shard->fragments);
    const struct memory *memory = &shard->store->memory;
    if (memory->used_bytes >= participants->memory_used_bytes &&
        memory->compaction.room_count == participants->memory_room_count)
        return;
    store_want_turn_end(shard->store);
    LIST_EACH(link, &participants->memory_waiting)
    request_make_ready(&participants->requests, CONTAINER_OF(link, struct request, link));
}

/* Returns whether a wait of the transaction in this slot could deadlock with an undecided one,
 * because each may be prepared in the shard in which the other waits. Such a wait is allowed only
 * for a lower id, as in the wait-die scheme of Rosenkrantz et al. (X24). */
static bool wait_may_deadlock(const struct shard *shard, uint32_t slot,
                              const struct shard_txn *blocker) {
    if (blocker->machine.state != TXN_PREPARING && blocker->machine.state != TXN_PREPARED)
        return false;
    const struct shard_txn *txn = slot == WRITER_NONE ? NULL : shard->participants->by_slot[slot];
    if (txn == NULL || !txn->ends_with_writes) return false;
    return blocker->id.txn_number != txn->id.txn_number
               ? blocker->id.txn_number > txn->id.txn_number
               : blocker->id.incarnation > txn->id.incarnation;
}

static enum blocker_stage blocker_stage_of(const struct shard *shard,
                                           const struct lock_request *request) {
    enum blocker_stage stage = BLOCKER_DECIDED;
    struct lock_blockers blockers = lock_blockers_of(shard->locks, request);
    for (uint32_t owner; lock_blockers_next(&blockers, &owner);) {
        const struct shard_txn *txn = shard->participants->by_slot[owner];
        if (txn == NULL || txn->machine.state < TXN_COMMITTING) return BLOCKER_OPEN;
        if (txn->machine.state == TXN_PREPARED && transaction_is_branch(txn)) return BLOCKER_OPEN;
        if (wait_may_deadlock(shard, request->owner, txn)) return BLOCKER_OPEN;
        if (txn->machine.state != TXN_STAMPING) stage = BLOCKER_COMMITTING;
    }
    return stage;
}

/* Lets a refused NOWAIT or SKIP LOCKED request wait for transactions whose clients may expect the
 * lock to be free. It waits once and briefly for a commit, which may depend on other nodes. It
 * waits for a cleanup like any other request, because no transaction holds the row any more. */
static enum lock_outcome lock_await_ending(const struct run *run, struct lock_request *request) {
    switch (blocker_stage_of(run->shard, request)) {
    case BLOCKER_OPEN: return LOCK_REFUSED;
    case BLOCKER_COMMITTING:
        if (run->request != NULL && run->request->is_last_try) return LOCK_REFUSED;
        request->deadline_us = request->now_us + LOCK_ENDING_US;
        break;
    case BLOCKER_DECIDED: break;
    }
    request->policy = WAIT_TIMEOUT;
    return lock_acquire(run->shard->locks, request);
}

static uint64_t lock_timeout_us(uint32_t lock_wait_ms) {
    return (uint64_t)(lock_wait_ms == 0 ? TXN_LOCK_WAIT_MS : lock_wait_ms) * 1000;
}

static uint32_t message_weight(const struct message *message) {
    switch (message->header.kind) {
    case MESSAGE_READ: return message->read.weight;
    case MESSAGE_WRITE: return message->write.weight;
    case MESSAGE_CHANGE: return message->change.weight;
    default: return 0;
    }
}

/* Returns the request's lock wait timeout. */
static uint64_t run_lock_timeout_us(const struct message *message) {
    switch (message->header.kind) {
    case MESSAGE_READ: return lock_timeout_us(message->read.lock_wait_ms);
    case MESSAGE_WRITE: return lock_timeout_us(message->write.lock_wait_ms);
    case MESSAGE_CHANGE: return lock_timeout_us(message->change.lock_wait_ms);
    default: return lock_timeout_us(0);
    }
}

enum lock_outcome txn_lock(struct run *run, const struct txn_lock *lock) {
    CHECK(run->txn != NULL && lock->mode != LOCK_NONE);
    struct shard *shard = run->shard;
    struct lock_request request = {
        .name = lock->name,
        .owner = run->txn->slot,
        .mode = lock->mode,
        .policy = (enum wait_policy)lock->wait_policy,
        .now_us = shard->store->now_us,
        .deadline_us = shard->store->now_us + lock_timeout_us(lock->wait_ms),
        .cookie = run->txn->slot,
        .weight = message_weight(run->message),
    };
    txn_note_intention(run->txn, lock->name.table_id, lock->mode);
    enum lock_outcome outcome = lock_acquire(shard->locks, &request);
    if (outcome == LOCK_REFUSED) outcome = lock_await_ending(run, &request);
    if (outcome != LOCK_QUEUED) return outcome;
    run->txn->awaited = (struct awaited_lock){lock->name, lock->mode, run->txn->request_count,
                                              .blocker_stage = blocker_stage_of(shard, &request)};
    run->txn->awaited_key = (struct awaited_key){0};
    return LOCK_QUEUED;
}

enum lock_outcome txn_probe_lock(const struct shard *shard, uint32_t owner,
                                 const struct txn_lock *lock) {
    const struct lock_request request = {.name = lock->name, .owner = owner, .mode = lock->mode};
    if (lock_is_available(shard->locks, &request)) return LOCK_GRANTED;
    return blocker_stage_of(shard, &request) == BLOCKER_OPEN ? LOCK_REFUSED : LOCK_QUEUED;
}

/* Answers an UNLOCK that has a request id. Such a message releases nothing. With it, the SQL daemon
 * asks whether the transaction's first request_number requests, including earlier UNLOCKs, have run
 * (X15). */
static struct run_end unlock_confirm(struct run *run) {
    const struct unlock *unlock = &run->message->unlock;
    const struct writer_id id = {unlock->incarnation, unlock->txn_number};
    const struct shard_txn *txn = participant_find(run->shard, id);
    bool is_active = txn != NULL && txn->machine.state == TXN_ACTIVE;
    if (is_active && txn->suspended != NULL)
        return (struct run_end){RUN_WAIT_TRANSACTION, txn->slot};
    bool has_gap = is_active && txn->request_count < unlock->request_number;
    participant_answer_done(run, id, has_gap ? STATUS_WRONG_ORDER : STATUS_OK, 0);
    return run_done();
}

/* Like txn_enter, for an UNLOCK whose request number a later ROLL_BACK may have counted already. */
static enum status unlock_enter(struct run *run, const struct txn_request *request) {
    if (run->request == NULL || !run->request->is_counted) return txn_enter(run, request);
    run->txn = participant_find(run->shard, request->id);
    if (run->txn == NULL || run->txn->machine.state != TXN_ACTIVE) return STATUS_WRONG_ORDER;
    return run->txn->suspended != NULL ? STATUS_END : STATUS_OK;
}

struct run_end participant_on_unlock(struct run *run) {
    if (run->message->header.request_id != 0) return unlock_confirm(run);
    const struct unlock *unlock = &run->message->unlock;
    const struct txn_request request = {.id = {unlock->incarnation, unlock->txn_number},
                                        .request_number = unlock->request_number,
                                        .lock_round = unlock->lock_round};
    if (unlock->txn_number == 0) return run_done();
    enum status status = unlock_enter(run, &request);
    if (status == STATUS_END) return (struct run_end){RUN_WAIT_TRANSACTION, run->txn->slot};
    /* An UNLOCK has no reply. The SQL daemon notices the error when the transaction's next request
     * is refused too. */
    if (status != STATUS_OK) return run_done();
    struct lock_table *locks = run->shard->locks;
    uint32_t *left = &run->shard->participants->work_left;
    bool retracts = unlock->table_id == 0 && unlock->lock_round != 0 && !PLANTED(KEEP_TENTATIVE);
    if (retracts && !lock_retract(locks, run->txn->slot, unlock->lock_round, left))
        return (struct run_end){RUN_AGAIN, WRITER_NONE};
    struct reader hashes = reader_of(unlock->key_hashes);
    while (unlock->table_id != 0 && reader_left(&hashes) >= sizeof(uint64_t)) {
        const struct lock_name name = {unlock->table_id, reader_u64(&hashes)};
        lock_release_rejected(locks, name, run->txn->slot);
        *left -= MIN(*left, 1u);
    }
    return run_done();
}

/* ---- answers ---- */

static struct message done_of(const struct run *run, struct writer_id id, enum status status,
                              uint64_t timestamp) {
    struct message answer;
    shard_answer_open(run->shard, run->message, MESSAGE_DONE, &answer);
    answer.done = (struct done){
        .status = (uint8_t)status, .txn_number = id.txn_number, .timestamp = timestamp};
    answer.header.timestamp_seen = MAX(answer.header.timestamp_seen, timestamp);
    return answer;
}

void participant_answer_done(struct run *run, struct writer_id id, enum status status,
                             uint64_t timestamp) {
    struct message answer = done_of(run, id, status, timestamp);
    leader_check_answer(run->shard, &answer, ANSWER_NOW, run->out);
}

void participant_answer_ended(struct run *run, struct writer_id id, uint64_t timestamp,
                              uint64_t position) {
    struct message answer = done_of(run, id, STATUS_OK, timestamp);
    const struct outcome_entry *outcome = outcome_find(&run->shard->outcomes, id);
    if (outcome != NULL)
        answer.done.position = shard_position_for_reply(run->shard, outcome->position);
    durable_send(run->shard, &answer, position, ANSWER_NOW, run->out);
}

/* ---- rolling back a statement ---- */

/* Returns the number of a request that is counted when it runs, and 0 for any other message. */
static uint32_t waiting_request_number(const struct message *message) {
    return message->header.kind == MESSAGE_ROLL_BACK ? 0 : message_request_number(message);
}

/* Counts the requests that have arrived without a gap, including those that have not run yet. */
static uint32_t txn_arrived_count(const struct shard_txn *txn) {
    uint32_t count = txn->request_count;
    if (txn->suspended == NULL) return count;
    count += waiting_request_number(txn->suspended->message) == count + 1;
    LIST_EACH(link, &txn->queued) {
        const struct request *request = CONTAINER_OF(link, struct request, link);
        count += waiting_request_number(request->message) == count + 1;
    }
    return count;
}

/* Returns whether a waiting request stays when a ROLL_BACK arrives. An earlier ROLL_BACK still
 * needs its reply, and a non-locking read may belong to an outer statement that continues. An
 * UNLOCK must still release its locks, because the SQL daemon does not send it again (X15). A
 * deferred write of an earlier statement has succeeded for its client (X19). */
static bool request_survives_roll_back(const struct request *request, uint32_t statement_number) {
    const struct message *message = request->message;
    if (message_is_deferred(message)) return message->write.statement_number < statement_number;
    if (message->header.kind == MESSAGE_UNLOCK) return message->header.request_id == 0;
    if (message->header.kind == MESSAGE_READ) return message->read.lock_mode == LOCK_NONE;
    return message->header.kind == MESSAGE_ROLL_BACK;
}

/* Marks a waiting request whose sequence number a ROLL_BACK is about to skip, so that it can still
 * run. A duplicate stays unmarked, and is refused (X2). */
static void request_count_waiting(struct shard_txn *txn, struct request *request) {
    if (waiting_request_number(request->message) != txn->request_count + 1) return;
    request->is_counted = true;
    txn->request_count++;
}

/* Cancels the transaction's waiting requests that lock or write. A ROLL_BACK is sent when its
 * statement is over, so they belong to a killed statement. */
static void roll_back_end_waits(struct run *run) {
    struct shard_txn *txn = run->txn;
    struct request_queue *requests = &run->shard->participants->requests;
    const uint32_t statement_number = run->message->roll_back.statement_number;
    request_count_waiting(txn, txn->suspended);
    if (!request_survives_roll_back(txn->suspended, statement_number))
        txn_refuse_suspended(run->shard, txn, STATUS_CANCELLED, run->out);
    LIST_EACH(link, &txn->queued) {
        struct request *request = CONTAINER_OF(link, struct request, link);
        request_count_waiting(txn, request);
        if (request_survives_roll_back(request, statement_number)) continue;
        shard_refuse(run->shard, request->message, STATUS_CANCELLED, run->out);
        request_give(requests, request);
    }
    txn_run_queued(run->shard, txn);
}

/* Accepts a ROLL_BACK if its request number is the next one (X2). It marks the writes of the named
 * statement and of all later ones to be undone (PARTICIPANT-5). */
static enum status roll_back_enter(struct run *run) {
    const struct roll_back *roll_back = &run->message->roll_back;
    struct shard_txn *txn = run->txn;
    if (roll_back->request_number != txn_arrived_count(txn) + 1) return STATUS_WRONG_ORDER;
    if (PLANTED(OVERTAKE_QUEUED) && txn->suspended != NULL &&
        txn->suspended->wait == REQUEST_NEXT_STEP) {
        txn_undo_request(run->shard, txn, txn_statement_first(txn, roll_back->statement_number));
        txn->request_count = roll_back->request_number;
        return STATUS_OK;
    }
    if (txn->suspended != NULL) roll_back_end_waits(run);
    txn->request_count = roll_back->request_number;
    uint32_t kept = txn_statement_search(txn, roll_back->statement_number);
    if (kept == txn->statement_count) return STATUS_OK;
    /* If an undo is already in progress, this extends it to the earlier requests. */
    txn->undo_from = txn->statements[kept].first_request;
    txn->statement_count = kept;
    struct image_copy *image = &txn->claim.image;
    if (image->undone_from == 0 || txn->undo_from < image->undone_from)
        image->undone_from = txn->undo_from;
    return STATUS_OK;
}

/* Undoes as many writes as the step has work left for. Returns true when the undo is complete. */
static bool roll_back_some(struct shard *shard, struct shard_txn *txn) {
    if (txn->undo_from == 0) return true;
    uint32_t *left = &shard->participants->work_left;
    const struct writer_slot *writer = writer_at(shard->writers, txn->slot);
    uint64_t before = writer->write_count, searched = fragments_search_work(shard->fragments);
    bool is_done = txn_undo_writes(shard, txn, txn->undo_from, MAX(*left, 1u));
    searched = fragments_search_work(shard->fragments) - searched;
    *left -= (uint32_t)MIN(*left, before - writer->write_count + searched);
    if (!is_done) return false;
    txn_wake_entry_waiters(shard, txn, txn->undo_from);
    txn->undo_from = 0;
    return true;
}

/* Without memory for those locks, only an abort keeps the statement from being committed. */
static enum status roll_back_keep_locks(struct run *run) {
    struct shard *shard = run->shard;
    struct shard_txn *txn = run->txn;
    if (txn->undo_from == 0 || writer_keep_undone_locks(shard->fragments, shard->locks, txn->slot,
                                                        txn->undo_from) == STATUS_OK)
        return STATUS_OK;
    participant_end(shard, txn, STATUS_ABORTED, run->out);
    return STATUS_ABORTED;
}

static struct run_end on_roll_back(struct run *run) {
    CHECK(run->txn == NULL);
    const struct roll_back *roll_back = &run->message->roll_back;
    if (roll_back->txn_number == 0) return run_withdraw_read(run);
    struct writer_id id = {roll_back->incarnation, roll_back->txn_number};
    struct shard_txn *txn = run->txn = participant_find(run->shard, id);
    enum status status = STATUS_OK;
    if (txn == NULL)
        status = STATUS_ABORTED;
    else if (txn->machine.state != TXN_ACTIVE)
        status = STATUS_WRONG_ORDER;
    else if (run->request == NULL)
        status = roll_back_enter(run);
    if (status == STATUS_OK && txn->suspended != NULL)
        return (struct run_end){RUN_WAIT_TRANSACTION, txn->slot};
    if (status == STATUS_OK && run_must_yield(run)) return run_yielded();
    if (status == STATUS_OK) status = roll_back_keep_locks(run);
    if (status == STATUS_OK && !roll_back_some(run->shard, txn)) return run_yielded();
    participant_answer_done(run, id, status, 0);
    return run_done();
}

/* ---- running requests ---- */

static struct run_end run_dispatch(struct run *run) {
    CHECK(shard_leads(run->shard));
    switch (run->message->header.kind) {
    case MESSAGE_BRANCH: return branch_on_enter(run);
    case MESSAGE_READ: return participant_read(run);
    case MESSAGE_WRITE: return participant_write(run);
    case MESSAGE_CHANGE: return participant_change(run);
    case MESSAGE_ROLL_BACK: return on_roll_back(run);
    case MESSAGE_UNLOCK: return participant_on_unlock(run);
    case MESSAGE_COMMIT: return participant_on_commit(run);
    case MESSAGE_PREPARE: return participant_on_prepare(run);
    case MESSAGE_COMPLETE: return participant_on_complete(run);
    case MESSAGE_ABORT: return participant_on_abort(run);
    case MESSAGE_RECLAIM: return participant_on_reclaim(run);
    }
    UNREACHABLE();
}

/* Ends the victims of the cycles that the transaction's new wait has closed in this shard (LOCK-4).
 * If there are more than a few, the detector in the system shard finds the others. */
static void txn_break_deadlocks(struct shard *shard, const struct shard_txn *txn,
                                struct effects *out) {
    uint32_t slot = txn->slot; /* `txn` is freed if it is the victim */
    struct lock_waiting wait;
    for (uint32_t i = 0; i < VICTIMS_AT_ONCE && lock_wait_of(shard->locks, slot, &wait); i++) {
        uint32_t victim = lock_find_victim(shard->locks, slot);
        if (victim == LOCK_NO_VICTIM) return;
        lock_report_local_deadlock(shard, slot, victim, out);
        participant_end(shard, shard->participants->by_slot[victim], STATUS_DEADLOCK, out);
    }
}

static void run_wait_for_lock(const struct run *run, struct request *request) {
    struct awaited_key *awaited = &run->txn->awaited_key;
    request->wait = REQUEST_LOCK;
    if (run->txn->awaited.entry_request_number != 0)
        list_push_last(&run->shard->participants->entry_waiting, &request->link);
    awaited->key = arena_copy(&request->request_arena, awaited->key);
    request_begin_long_wait(&run->shard->participants->requests, request);
    hot_keys_count_wait(run->shard, awaited);
    wait_report_want(run->shard);
    run_promote_holders(run);
    lazy_commit_expedite_holders(run->shard, run->txn, run->out);
    txn_break_deadlocks(run->shard, run->txn, run->out);
}

static void run_hold(const struct run *run, struct request *request) {
    struct participants *participants = run->shard->participants;
    request->held_us = MAX(run_held_since_us(run), (uint64_t)1);
    request_wait_in(&participants->held, request, REQUEST_BUCKET);
    if (run->held_until_us != UINT64_MAX)
        request_wait_until(&participants->requests, request, run->held_until_us);
}

static void run_wait_for_disk(const struct run *run, struct request *request) {
    struct participants *participants = run->shard->participants;
    run_pin_rows(run, request);
    request_await_blocks(run->shard, participants->disk_waiting, request);
    request_wait_until(&participants->requests, request,
                       run->shard->store->now_us + TXN_DISK_WAIT_US);
}

/* Each attempt may write and undo many rows, so a request that fails again backs off. */
static void run_wait_for_memory(struct run *run, struct request *request) {
    struct participants *participants = run->shard->participants;
    const struct store_common *store = run->shard->store;
    uint64_t retry_us = 0;
    run->shard->store->memory_wanted_until_us = store->now_us + MEMORY_WANTED_US;
    if (request->since_us == 0) {
        request->since_us = store->now_us;
        request->eviction_turn = store->memory.eviction.turn;
    } else {
        retry_us = store->now_us + MEMORY_RETRY_US + (store->now_us - request->since_us) / 4;
    }
    if (list_is_empty(&participants->memory_waiting) || retry_us < participants->memory_retry_us)
        participants->memory_retry_us = retry_us;
    request_wait_in(&participants->memory_waiting, request, REQUEST_MEMORY);
    if (run->limit_detail != 0) request_begin_long_wait(&participants->requests, request);
    run_pin_rows(run, request);
    /* Free the memory of the request's own undone writes before the used memory is noted.
     * Otherwise freeing it later would wake the request for nothing. */
    fragments_free_retired(run->shard->fragments);
    participants->memory_used_bytes = store->memory.used_bytes;
    participants->memory_room_count = store->memory.compaction.room_count;
}

static const enum listed_wait_kind wait_kinds[] = {
    [RUN_WAIT_LOCK] = LISTED_WAIT_HOLDER,
    [RUN_WAIT_OUTCOME] = LISTED_WAIT_OUTCOME,
    [RUN_WAIT_TRANSACTION] = LISTED_WAIT_NONE,
    [RUN_WAIT_MEMORY] = LISTED_WAIT_MEMORY,
    [RUN_WAIT_BUCKET] = LISTED_WAIT_BUCKET,
    [RUN_WAIT_DISK] = LISTED_WAIT_DISK,
    [RUN_AGAIN] = LISTED_WAIT_NONE,
    [RUN_YIELD] = LISTED_WAIT_NONE,
};

/* Copies the request and puts it into the queue of the event that it waits for (REQUEST-QUEUE-1).
 */
static void run_suspend(struct run *run, const struct run_end *end) {
    struct participants *participants = run->shard->participants;
    const struct wait_clock *earlier = run_waits(run);
    struct request *request = run_keep_request(run, &participants->requests);
    if (request == NULL) {
        if (run->txn != NULL) participant_end(run->shard, run->txn, STATUS_ABORTED, run->out);
        shard_refuse(run->shard, run->message, STATUS_BUSY, run->out);
        return;
    }
    if (run->request == NULL && earlier != NULL) request->waits = *earlier;
    wait_clock_switch(&request->waits, wait_kinds[end->result], run->shard->store->now_us);
    participants->wait_count +=
        end->result != RUN_AGAIN && end->result != RUN_YIELD && end->result != RUN_WAIT_DISK;
    if (run->txn != NULL && end->result != RUN_WAIT_TRANSACTION) {
        run->txn->suspended = request;
        request->writer_slot = run->txn->slot;
    }
    if (end->result == RUN_WAIT_LOCK || end->result == RUN_WAIT_OUTCOME) {
        gathering_hurry(run->shard->store->gathering);
        fragment_unpin_all(&request->pins); /* PARTICIPANT-LOAD-5 */
        request->since_us = 0;              /* Loading the rows again may need a new wait. */
    }
    struct shard_txn *other;
    switch (end->result) {
    case RUN_WAIT_LOCK: run_wait_for_lock(run, request); return;
    case RUN_WAIT_OUTCOME:
        other = participants->by_slot[end->waits_for];
        CHECK(other != NULL && other != run->txn);
        request_wait_in(&other->waiters, request, REQUEST_OUTCOME);
        request_wait_until(&participants->requests, request,
                           run->shard->store->now_us + run_lock_timeout_us(run->message));
        lazy_commit_expedite(run->shard, other, run->out);
        if (other->machine.state == TXN_PREPARED)
            participant_finish_by(run->shard, other,
                                  run->shard->store->now_us + ORPHAN_RESOLVER_QUERY_US);
        return;
    case RUN_WAIT_TRANSACTION:
        other = participants->by_slot[end->waits_for];
        request->queued_slot = other->slot;
        request_wait_in(&other->queued, request, REQUEST_TRANSACTION);
        request_begin_long_wait(&participants->requests, request);
        return;
    case RUN_WAIT_MEMORY: run_wait_for_memory(run, request); return;
    case RUN_WAIT_DISK: run_wait_for_disk(run, request); return;
    case RUN_WAIT_BUCKET: run_hold(run, request); return;
    case RUN_AGAIN: request_make_ready(&participants->requests, request); return;
    case RUN_YIELD: run_enqueue(run, request); return;
    case RUN_DONE: break;
    }
    UNREACHABLE();
}

/* Returns the transaction in `slot`, or NULL if there is none. */
static struct shard_txn *request_transaction(const struct shard *shard, uint32_t slot) {
    return slot == WRITER_NONE ? NULL : shard->participants->by_slot[slot];
}

void txn_run_queued(struct shard *shard, struct shard_txn *txn) {
    struct list_link *link = list_first(&txn->queued);
    if (txn->suspended != NULL || link == NULL) return;
    struct request *request = CONTAINER_OF(link, struct request, link);
    request_make_ready(&shard->participants->requests, request);
    /* Keep newer requests queued until this one has run. A transaction that is no longer active
     * needs no such order, because its requests will be refused. */
    if (txn->machine.state == TXN_ACTIVE) txn->suspended = request;
}

/* The request may have ended its transaction, so that is looked up again. */
static void run_report(const struct run *run, uint32_t first_effect) {
    const struct message *message = run->message;
    struct shard_txn *txn = NULL;
    if (run->has_entered)
        txn = run->shard->participants->by_slot[run->entered_slot];
    else if (run->request != NULL)
        txn = request_transaction(run->shard, run->request->writer_slot);
    if (message->header.kind == MESSAGE_ROLL_BACK && message->roll_back.txn_number != 0)
        txn = participant_find(run->shard, (struct writer_id){message->roll_back.incarnation,
                                                              message->roll_back.txn_number});
    if (txn != NULL) reclaim_report(run->shard, txn, message, first_effect, run->out);
}

static void run_request(struct shard *shard, const struct message *message, struct request *request,
                        struct effects *out) {
    CHECK(request == NULL || request->wait == REQUEST_RUNNING);
    struct run run = {.shard = shard, .message = message, .request = request, .out = out};
    uint32_t slot = request == NULL ? WRITER_NONE : request->writer_slot;
    if (request != NULL && slot == WRITER_NONE) slot = request->queued_slot;
    struct shard_txn *txn = request_transaction(shard, slot);
    if (txn != NULL && txn->suspended == request) txn->suspended = NULL;
    if (request != NULL) wait_clock_switch(&request->waits, LISTED_WAIT_NONE, shard->store->now_us);
    lsm_set_class(shard->store->lsm, WORK_SHORT); /* until run_must_yield knows better */
    const uint32_t first_effect = out->count;
    struct run_end end = run_dispatch(&run);
    if (end.result == RUN_DONE && message->header.order == ORDER_CLAIMED)
        run_report(&run, first_effect);
    if (end.result != RUN_DONE)
        run_suspend(&run, &end);
    else if (request != NULL)
        request_give(&shard->participants->requests, request);
    txn = request_transaction(shard, run.has_entered ? run.entered_slot : slot);
    if (txn != NULL) txn_charge(shard, txn);
    /* Start the transaction's next queued request unless this one still blocks it. A non-locking
     * read that now waits for another transaction's outcome does not block it. */
    txn = request_transaction(shard, slot); /* the request may have ended the transaction */
    if (txn != NULL) txn_run_queued(shard, txn);
}

void participant_on_request(struct shard *shard, const struct message *message,
                            struct effects *out) {
    CHECK(shard_leads(shard));
    shard->participants->work_left = shard->store->options.step_rows;
    if (--shard->participants->requests_to_sample == 0)
        shard->participants->requests_to_sample = hot_keys_sample(shard, message, out);
    run_request(shard, message, NULL, out);
    shard->participants->is_budget_spent = shard->participants->work_left == 0;
}

void participant_begin_step(struct shard *shard) {
    shard->participants->work_left = shard->store->step_rows;
}

void participant_renew_budget(struct shard *shard) {
    shard->participants->is_budget_spent = false;
    participant_begin_step(shard);
}

static void participant_take_grants(struct shard *shard) {
    struct lock_ended grant;
    while (lock_grant_next(shard->locks, &grant)) {
        struct shard_txn *txn = shard->participants->by_slot[grant.owner];
        if (txn == NULL || txn->suspended == NULL || txn->suspended->wait != REQUEST_LOCK) continue;
        request_make_ready(&shard->participants->requests, txn->suspended);
    }
}

void participant_continue(struct shard *shard, struct request *request, struct effects *out) {
    struct participants *participants = shard->participants;
    if (participants->is_frozen) {
        request_make_ready(&participants->requests, request);
        return;
    }
    request->wait = REQUEST_RUNNING;
    run_request(shard, request->message, request, out);
    participant_take_grants(shard);
    if (!list_is_empty(&participants->requests.ready)) store_want_turn_end(shard->store);
}

/* The oldest request runs even without a budget, because only this step is sure to have its blocks
 * (LSM-CURSOR-2). Those that the budget does not cover take their chance in a later step. */
void participant_on_tree(struct shard *shard, struct effects *out) {
    struct participants *participants = shard->participants;
    struct request *request;
    request_promote_oldest(shard, participants->disk_waiting);
    for (uint32_t runs = 0;
         (request = request_first_served(shard, participants->disk_waiting)) != NULL; runs++) {
        const bool has_budget =
            runs < RUNS_AT_ONCE && participants->work_left > shard->store->step_rows / 2;
        if (participants->is_frozen || (runs > 0 && !has_budget)) {
            request_make_ready(&participants->requests, request);
            continue;
        }
        request_resume(&participants->requests, request);
        run_request(shard, request->message, request, out);
        participant_take_grants(shard);
    }
    if (!fragments_have_spilled(shard->fragments)) return;
    /* The commits that wait for spilled rows use their blocks in this step too. */
    participant_stamp_on_tree(shard);
    if (shard_leads(shard) && !participants->is_frozen) participant_log_waiting(shard, out);
}

void participant_run(struct shard *shard, struct effects *out) {
    CHECK(shard_leads(shard));
    struct participants *participants = shard->participants;
    if (participants->is_frozen) return;
    if (participants->is_budget_spent) {
        store_want_turn_end(shard->store);
        return;
    }
    if (shard->ownership.is_changed) bucket_use_wake(shard);
    shard->ownership.is_changed = false;
    participant_stamp(shard);
    participant_take_grants(shard);
    /* One request may use a whole step's budget, so none starts once half of it is spent. */
    uint32_t half = shard->store->step_rows / 2;
    for (uint32_t runs = 0; runs < RUNS_AT_ONCE && participants->work_left > half; runs++) {
        struct request *request = request_next_ready(&participants->requests);
        if (request == NULL) break;
        run_request(shard, request->message, request, out);
        participant_take_grants(shard);
    }
    participants->is_budget_spent = participants->work_left == 0;
    participant_log_waiting(shard, out);
    if (!list_is_empty(&participants->requests.ready)) store_want_turn_end(shard->store);
}
