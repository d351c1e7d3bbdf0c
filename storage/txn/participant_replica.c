/* participant_replica.c: transactions on backups and across role changes, and the timers of
 * transactions.
 *
 *     on the primary                                   on a backup, and in recovery
 *     prepared: record, pending versions, locks  <-->  prepared: only the record
 *
 * A primary that steps down removes all unconfirmed changes from its rows. Their records stay in
 * the log, where the next primary either confirms or truncates them. A new primary does the
 * opposite for undecided prepared transactions, over several steps (X6).
 *
 *   (PARTICIPANT-REPLICA-1) After a step down, large transactions are undone over several steps
 *       while the replica already works as a backup. Their writer slots wait in a list, which must
 *       be empty before the shard applies a schema change or serves again.
 *   (PARTICIPANT-REPLICA-2) That list also holds committed slots whose versions lack their commit
 *       timestamp. No further record is applied until they are, because later records build on
 *       those versions.
 */
#include "base/deadline.h"
#include "base/planted.h"
#include "storage/log/checkpoint.h"
#include "storage/rows/fragment_repair.h"
#include "storage/rows/memory_compact.h"
#include "storage/rows/range_lock.h"
#include "storage/state/rows.h"
#include "storage/txn/branch.h"
#include "storage/txn/bucket_use.h"
#include "storage/txn/chain.h"
#include "storage/txn/floor.h"
#include "storage/txn/inherited_range.h"
#include "storage/txn/lazy_commit.h"
#include "storage/txn/lost_write.h"
#include "storage/txn/orphan_resolver.h"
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
    if (is_decided || outcome_is_over(&shard->outcomes, id)) {
        chain_free(chain_of(shard->chains, record->position));
        return STATUS_OK;
    }
    struct shard_txn *txn = txn_new(shard, id);
    if (txn == NULL) return STATUS_BUSY;
    txn->timestamp = prepare->timestamp;
    txn->floor = prepare->floor;
    txn->first_shard = prepare->first_shard;
    txn->position = record->position;
    txn->is_for_prepare = true;
    txn->prepared_us = shard->store->now_us;
    txn->prepare_record = arena_copy(&txn->transaction_arena, bytes);
    txn->chain = chain_claim(shard->chains, record->position);
    txn->participant_list = arena_copy(&txn->transaction_arena, prepare->participants);
    branch_take_name(txn, prepare->ops);
    if (PLANTED(FORGET_BRANCH_OWNER)) txn->branch_owner = SLICE_EMPTY;
    machine_move(&txn->machine, TXN_PREPARED);
    return STATUS_OK;
}

static void prepare_record_of(const struct shard_txn *txn, struct record *record_out) {
    enum status status = record_decode(txn->prepare_record, record_out);
    CHECK(status == STATUS_OK && record_out->kind == RECORD_PREPARE);
}

enum status participant_apply_complete(struct shard *shard, struct shard_txn *txn,
                                       uint64_t timestamp, uint64_t position) {
    CHECK(txn->slot == WRITER_NONE && txn->machine.state == TXN_PREPARED);
    if (timestamp != 0) {
        struct record record;
        prepare_record_of(txn, &record);
        enum status status = chain_apply(shard, txn->chain, timestamp, position);
        if (status != STATUS_OK) return status;
        status = shard_apply_ops(shard, record.prepare.ops, timestamp, position);
        if (status != STATUS_OK) return status;
    }
    machine_move(&txn->machine, TXN_STAMPING);
    txn_free(shard, txn);
    return STATUS_OK;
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

/* Does a bounded amount of cleanup for the transactions that were open when this replica stepped
 * down as primary. It finishes or removes their row versions and releases their locks
 * (PARTICIPANT-REPLICA-1). Returns true if none is left. */
static bool leaving_work(struct shard *shard) {
    uint32_t *first = &shard->participants->leaving_first;
    uint64_t left = shard->store->step_rows;
    while (*first != WRITER_NONE && left > 0) {
        uint32_t slot = *first, budget = (uint32_t)left;
        struct writer_slot *writer = writer_at(shard->writers, slot);
        uint64_t work = writer->write_count + lock_count_of(shard->locks, slot) + 1;
        if (!slot_may_stamp(shard, slot)) return false;
        store_want_turn_end(shard->store); /* for the rest, or for the log that has waited */
        bool is_committed = writer->state == WRITER_COMMITTED;
        bool is_done = is_committed ? fragment_commit(shard->fragments, slot, budget)
                                    : fragment_undo(shard->fragments, slot, 0, budget);
        if (!is_done || !lock_release_all(shard->locks, slot, budget)) return false;
        shard->participants->leaving_committed -= is_committed;
        left -= MIN(left, work);
        *first = writer->next_free;
        writer_close(shard->writers, slot);
    }
    return *first == WRITER_NONE;
}

void participant_leave(struct shard *shard) {
    if (participant_has_left(shard)) return;
    leaving_work(shard);
}

bool participant_has_left(const struct shard *shard) {
    return shard->participants->leaving_first == WRITER_NONE;
}

/* Detaches the transaction from its slot, which owns its row versions and locks, and queues the
 * slot for cleanup in later steps (PARTICIPANT-REPLICA-1). */
static void txn_drop_slot(struct shard *shard, struct shard_txn *txn) {
    CHECK(!list_holds(&txn->waiter.link));
    if (txn->slot == WRITER_NONE) return;
    struct participants *participants = shard->participants;
    struct writer_slot *writer = writer_at(shard->writers, txn->slot);
    (void)lock_cancel(shard->locks, txn->slot);
    if (writer->state == WRITER_COMMITTED)
        participants->leaving_committed++;
    else if (writer->state != WRITER_ABORTED)
        writer_decide_abort(shard->writers, txn->slot);
    writer->next_free = participants->leaving_first;
    participants->leaving_first = txn->slot;
    participants->by_slot[txn->slot] = NULL;
    txn_leave_account(shard, txn);
    txn->slot = WRITER_NONE;
    txn->restored_count = txn->restored_bytes = 0;
    lost_write_end(shard, txn);
    branch_end_charges(shard, txn); /* The next attempt to restore it counts the rows again. */
}

static void txn_step_down(struct shard *shard, struct shard_txn *txn) {
    CHECK(list_is_empty(&txn->queued));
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
    txn_drop_slot(shard, txn);
    /* The next primary knows only the tables in the PREPARE record. It may drop another one, in
     * which a write has changed nothing, while this replica still holds the transaction. */
    txn_leave_tables(shard, txn);
    if (txn->machine.state == TXN_COMPLETING) {
        struct record record;
        prepare_record_of(txn, &record);
        txn->timestamp = record.prepare.timestamp;
        machine_move(&txn->machine, TXN_PREPARED);
    }
    if (txn->machine.state == TXN_PREPARED) return;
    if (txn->machine.state != TXN_STAMPING) machine_move(&txn->machine, TXN_STAMPING);
    txn_free(shard, txn);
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
    participants->report.at_us = UINT64_MAX;
    outcome_forget_ended(&shard->outcomes);
    participant_leave(shard);
    CHECK(list_is_empty(&participants->memory_waiting));
    CHECK(list_is_empty(&participants->stamping) && list_is_empty(&participants->awaiting_floor));
}

/* Restores a lock whose name another prepared transaction holds. Their keys have the same hash, and
 * one of the locks was implicit. The key may be unknown, so the whole table stands for it. */
static enum status restore_colliding(struct shard *shard, const struct lock_request *lock) {
    const struct range_request all = {.place = {lock->name.table_id, 0},
                                      .lower = {SLICE_EMPTY, ORDERED_BEFORE},
                                      .upper = {SLICE_EMPTY, ORDERED_AFTER_PREFIX},
                                      .owner = lock->owner,
                                      .need = MEMORY_APPLY,
                                      .row_mode = lock->mode};
    if (!lock_allow_implicit(shard->locks, lock->name.table_id, lock->owner)) return STATUS_FULL;
    return range_lock(shard->locks, &all);
}

static enum status restore_lock(struct shard *shard, struct shard_txn *txn, struct lock_name name,
                                enum lock_mode mode) {
    struct lock_request lock = {.name = name,
                                .owner = txn->slot,
                                .mode = mode,
                                .policy = WAIT_NOWAIT,
                                .now_us = shard->store->now_us,
                                .need = MEMORY_APPLY};
    txn_note_intention(txn, name.table_id, mode);
    switch (lock_acquire(shard->locks, &lock)) {
    case LOCK_GRANTED: return STATUS_OK;
    case LOCK_FULL: return STATUS_FULL;
    case LOCK_QUEUED:
    case LOCK_REFUSED: return restore_colliding(shard, &lock);
    }
    UNREACHABLE();
}

static enum status restore_range(struct shard *shard, struct shard_txn *txn,
                                 const struct record_op *op) {
    const bool is_exclusive =
        op->kind == RECORD_OP_EXCLUSIVE_RANGE && !PLANTED(RESTORE_RANGE_SHARED);
    const enum lock_mode mode = is_exclusive ? LOCK_EXCLUSIVE : LOCK_SHARED;
    const struct range_request range = {
        .place = {op->table_id, load_le32(op->key.data)},
        .lower = {slice_part(op->key, RECORD_RANGE_HEAD_BYTES, op->key.size),
                  (enum ordered_side)op->key.data[4]},
        .upper = {op->row, (enum ordered_side)op->key.data[5]},
        .owner = txn->slot,
        .need = MEMORY_APPLY,
        .row_mode = op->kind == RECORD_OP_RANGE || PLANTED(FORGET_ESCALATION) ? LOCK_NONE : mode};
    txn_note_intention(txn, op->table_id, mode);
    return range_lock(shard->locks, &range);
}

/* Handles a write whose row has failed to load. Returns DAMAGED if it may still be repaired. */
static enum status restore_lost(struct shard *shard, struct shard_txn *txn,
                                struct shard_table *table, struct slice key) {
    const struct lock_request lock = {
        .name.table_id = table->table_id, .owner = txn->slot, .mode = LOCK_EXCLUSIVE};
    txn_note_intention(txn, table->table_id, LOCK_EXCLUSIVE);
    enum status status = fragment_check_lost(table->fragment, key);
    if (status == STATUS_OK) status = restore_colliding(shard, &lock);
    if (status == STATUS_OK) lost_write_begin(txn, table);
    return status;
}

static enum status restore_op(struct shard *shard, struct shard_txn *txn,
                              const struct record_op *op) {
    /* This operation holds the XID of an XA branch, which participant_apply_prepare has already
     * read. */
    if (op->kind == RECORD_OP_BRANCH) return STATUS_OK;
    if (op->kind == RECORD_OP_BEFORE || op->kind == RECORD_OP_ANNOTATION) return STATUS_OK;
    branch_note_locked(shard, txn, op->table_id);
    if (record_op_is_range(op)) return restore_range(shard, txn, op);
    if (record_op_is_lock(op)) {
        struct lock_name name = {op->table_id, load_le64(op->key.data)};
        return restore_lock(shard, txn, name,
                            op->kind == RECORD_OP_SHARE ? LOCK_SHARED : LOCK_EXCLUSIVE);
    }
    struct shard_table *table = schema_find(&shard->schema, op->table_id);
    if (table == NULL) return STATUS_OK; /* the table was dropped later in the log */
    txn_note_table(txn, table);
    if (lost_write_has_begun(txn, op->table_id)) return STATUS_OK;
    struct fragment_key key = fragment_key_of(op->key);
    struct lock_name name = {op->table_id, key.hash};
    enum status status = fragment_load(table->fragment, &key, MEMORY_APPLY);
    if (status == STATUS_DAMAGED) return restore_lost(shard, txn, table, op->key);
    if (status == STATUS_OK) status = restore_lock(shard, txn, name, LOCK_EXCLUSIVE);
    if (status != STATUS_OK) return status;
    const uint32_t writer = fragment_key_writer(table->fragment, &key);
    if (writer != WRITER_NONE && writer != txn->slot) return STATUS_CORRUPT;
    struct fragment_write write = {.key = key,
                                   .kind = op->kind == RECORD_OP_DELETE ? WRITE_DELETE : WRITE_PUT,
                                   .row = op->row,
                                   .writer = txn->slot,
                                   .statement =
                                       txn->restored_count + 1, /* Each record can spill. */
                                   .need = MEMORY_APPLY};
    status = fragment_write(table->fragment, &write);
    if (status == STATUS_OK) branch_charge_op(shard, txn, op);
    /* NOT_FOUND only means that a DELETE found its row already absent. */
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* Waits for a row, and requests those in `rest` and those of the next prepared transactions. */
static void restore_await_blocks(struct shard *shard, const struct shard_txn *txn,
                                 struct slice rest) {
    const struct list *all = &shard->participants->transactions;
    uint32_t budget = shard_prefetch_budget(shard);
    shard_prefetch_ops(shard, rest, &budget);
    for (struct list_link *link = list_next(all, &txn->link); link != NULL;
         link = list_next(all, link)) {
        const struct shard_txn *next = CONTAINER_OF(link, struct shard_txn, link);
        const size_t work = 1 + next->prepare_record.size / KIB;
        if (next->machine.state != TXN_PREPARED || work >= budget) break;
        budget -= (uint32_t)work;
        struct record record;
        prepare_record_of(next, &record);
        shard_prefetch_ops(shard, record.prepare.ops, &budget);
    }
    shard_log_await_blocks(shard, 0);
}

/* Restores the operations of one record. After a failure, it continues with the one that failed. */
static enum status restore_ops(struct shard *shard, struct shard_txn *txn, struct slice packed) {
    struct reader ops = reader_of(packed);
    if (txn->restored_bytes > 0) (void)reader_take(&ops, txn->restored_bytes);
    for (struct record_op op; record_op_next(&ops, &op);) {
        const enum status status = restore_op(shard, txn, &op);
        if (status == STATUS_NOT_CACHED)
            restore_await_blocks(shard, txn, slice_part(packed, txn->restored_bytes, packed.size));
        if (status != STATUS_OK) return status;
        txn->restored_bytes = (uint32_t)(packed.size - reader_left(&ops));
    }
    txn->restored_bytes = 0;
    return STATUS_OK;
}

static bool txn_is_restored(const struct shard *shard, const struct shard_txn *txn) {
    return txn->slot != WRITER_NONE &&
           writer_at(shard->writers, txn->slot)->state == WRITER_PREPARED;
}

/* Restores the versions and locks from a prepared transaction's next log record, of which PREPARE
 * is the last (X6). */
static enum status txn_restore_part(struct shard *shard, struct shard_txn *txn) {
    enum status status = txn->slot == WRITER_NONE ? txn_give_slot(shard, txn) : STATUS_OK;
    if (status != STATUS_OK) return status;
    if (txn->chain != NULL && txn->restored_count < txn->chain->part_count) {
        struct slice ops;
        status = chain_part_ops(txn->chain, txn->restored_count, &ops);
        if (status == STATUS_OK) status = restore_ops(shard, txn, ops);
        if (status == STATUS_OK) txn->restored_count++;
        return status;
    }
    struct record record;
    prepare_record_of(txn, &record);
    status = restore_ops(shard, txn, record.prepare.ops);
    if (status == STATUS_OK) writer_prepare(shard->writers, txn->slot, txn->timestamp);
    return status;
}

enum status txn_make_room(struct shard *shard) {
    fragments_free_retired(shard->fragments); /* The remains of the attempt are no progress. */
    return shard->store->make_room(shard);
}

/* Lets eviction catch up with a large transaction that is being restored. If nothing can be
 * evicted, the transaction goes on with the memory beyond the limit. */
static enum status txn_await_eviction(struct shard *shard, const struct shard_txn *txn) {
    if (txn->slot == WRITER_NONE) return STATUS_OK;
    const struct writer_slot *writer = writer_at(shard->writers, txn->slot);
    const struct memory *memory = &shard->store->memory;
    if (writer->spill == MEMORY_NONE || memory_has_pages(memory, 1, MEMORY_GROW)) return STATUS_OK;
    const enum status status = txn_make_room(shard);
    return status == STATUS_FULL ? STATUS_OK : status;
}

enum status participant_take_over(struct shard *shard) {
    CHECK(shard->role.state == SHARD_RESTORING);
    const struct memory *memory = &shard->store->memory;
    uint64_t touched_max = memory->touch_count + shard->store->step_rows;
    if (!leaving_work(shard)) return STATUS_NOT_CACHED;
    LIST_EACH(link, &shard->participants->transactions) {
        struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, link);
        /* An unprepared transaction was received in a planned primary change (E2). */
        if (txn->machine.state != TXN_PREPARED) continue;
        while (!txn_is_restored(shard, txn)) {
            if (memory->touch_count > touched_max) return STATUS_END;
            enum status status = txn_await_eviction(shard, txn);
            if (status == STATUS_OK) status = txn_restore_part(shard, txn);
            if (status == STATUS_FULL) status = txn_make_room(shard);
            /* If memory ran out, give up the partly restored row versions and locks, so that the
             * other shards can use that memory until the next attempt. */
            if (status == STATUS_FULL) txn_drop_slot(shard, txn);
            if (status != STATUS_OK) return status;
        }
    }
    LIST_EACH(link, &shard->participants->transactions) {
        struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, link);
        if (txn->machine.state == TXN_PREPARED)
            participant_finish_by(shard, txn, shard->store->now_us);
    }
    return STATUS_OK;
}

void participant_forget(struct shard *shard) {
    CHECK(!shard_leads(shard));
    /* Finish the cleanup after a step down at once. Usually nothing is left, because shard_empty
     * has waited for it. */
    while (!leaving_work(shard)) {}
    LIST_EACH(link, &shard->participants->transactions) {
        struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, link);
        CHECK(txn->machine.state == TXN_PREPARED && txn->slot == WRITER_NONE);
        machine_move(&txn->machine, TXN_STAMPING);
        txn_free(shard, txn);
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
    /* Neither a lost write (PARTICIPANT-WRITE-6) nor half a statement may be committed. */
    if (message_is_deferred(request->message) ||
        request->message->header.kind == MESSAGE_ROLL_BACK) {
        participant_end(shard, txn, STATUS_ABORTED, out);
        return;
    }
    const bool is_stalled = request->wait == REQUEST_DISK;
    if (is_stalled) request_explain_stall(shard, request, out);
    wait_list_refuse(shard, request, is_stalled ? STATUS_DAMAGED : STATUS_LOCK_TIMEOUT, out);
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
        if (!txn_awaits_stamping(shard, txn)) {
            participant_time_out(shard, request, out);
            continue;
        }
        txn->gate_since_us = 0;
        request_make_ready(&participants->requests, request);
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
    if (participants->damage_retry_us != 0 && participants->damage_retry_us <= now_us)
        participant_retry_damaged(shard, out);
    if (participants->memory_retry_us != 0 && participants->memory_retry_us <= now_us) {
        participants->memory_retry_us = 0;
        store_want_turn_end(shard->store);
    }
    if (participants->binlog_retry_us != 0 && participants->binlog_retry_us <= now_us) {
        participants->binlog_retry_us = 0;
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
    if (participants->damage_retry_us != 0)
        earliest = deadline_min(earliest, participants->damage_retry_us);
    if (participants->binlog_retry_us != 0)
        earliest = deadline_min(earliest, participants->binlog_retry_us);
    earliest = deadline_min(earliest, inherited_range_deadline(shard));
    earliest = deadline_min(earliest, deadline_earliest_us(&participants->requests.timeout));
    earliest = deadline_min(earliest, lazy_commit_deadline(participants));
    return deadline_min(earliest, floor_deadline(shard));
}

void participant_turn_end(struct shard *shard, struct effects *out) {
    if (shard->store->has_appended) lazy_commit_log_outcomes(shard, out);
}
