/* participant_write.c: the WRITE request, which locks rows, writes pending versions, and may also
 * commit.
 *
 * A WRITE carries complete rows. It loads and locks all keys first and then writes, so a WRITE that
 * waits has nothing to undo. A CHANGE (participant_change.c) writes its rows and replies with the
 * same functions.
 *
 *   (PARTICIPANT-WRITE-1) A failed request undoes all of its writes (txn_undo_request), but keeps
 *       its locks on existing rows, as in InnoDB. If it lacked memory while some is being freed, it
 *       waits and runs again, so that an INSERT after a DELETE succeeds.
 *   (PARTICIPANT-WRITE-2) Rows from the network are verified against the table's layout before they
 *       are stored.
 *   (PARTICIPANT-WRITE-3) In a large table, each operation of a WRITE has a few cache misses. The
 *       locking pass prefetches, so that they overlap.
 *   (PARTICIPANT-WRITE-4) A row that fits into no log record fails its statement, because at COMMIT
 *       it would abort the whole transaction. SQL daemons split such rows into several smaller
 *       ones.
 *   (PARTICIPANT-WRITE-6) A deferred WRITE has no reply, and its client has had OK (X19). It
 *       takes no lock, waits only to load its rows, and may use the reserves of memory and disk.
 *       If it fails nevertheless, the shard aborts the transaction.
 *   (PARTICIPANT-WRITE-7) The put of an upsert locks like an insert if its key has no row, and like
 *       an update otherwise. It only locks an identical row, as InnoDB does (X23).
 *   (PARTICIPANT-WRITE-5) A WRITE that carries a COMMIT or PREPARE runs it only if all earlier
 *       requests have succeeded, because the SQL daemon has not seen their results (X24). They can
 *       fail in many places, so the shard counts the successes. The daemon has seen the result of
 *       each earlier READ, so those count too.
 */
#include "storage/txn/participant_write.h"

#include "base/planted.h"
#include "row/format/entry_row.h"
#include "row/format/local_stub.h"
#include "row/table/dictionary_table.h"
#include "row/table/row_compare.h"
#include "storage/lsm/lsm.h"
#include "storage/rows/fragment_bulk.h"
#include "storage/rows/fragment_spill.h"
#include "storage/rows/memory_compact.h"
#include "storage/rows/range_lock.h"
#include "storage/txn/participant_fill.h"
#include "storage/txn/participant_parts.h"
#include "storage/txn/participant_scan.h"
#include "wire/txn_limit.h"

#define OPS_AHEAD 16
/* Invitations are spaced, because the operations take no room until they arrive (M3). */
#define INVITE_US 1000
/* One is made this often even without room, because the repetition may not have to wait. */
#define INVITE_US_MAX 100000
/* The longest pause for lent pages (M1). Eviction never gives up while a flush is stalled. */
#define LOAN_WAIT_US 5000000
/* The time that compactions get to free the disk space of the history. */
#define FREEING_US 10000000

static void answer_written(struct run *run, const struct written *written) {
    struct message answer;
    shard_answer_open(run->shard, run->message, MESSAGE_WRITTEN, &answer);
    run_report_awaited(run, &answer);
    answer.written = *written;
    answer.written.waits = run_waits_encoded(run);
    leader_check_answer(run->shard, &answer, ANSWER_NOW, run->out);
}

static bool message_ends_with_writes(const struct message *message) {
    const uint8_t mode = message->header.kind == MESSAGE_WRITE ? message->write.commit_mode : 0;
    return mode == COMMIT_FOLLOWS || mode == COMMIT_BY_COMMIT || mode == COMMIT_BY_PREPARE;
}

/* Returns whether a large transaction lacks memory because the disk has no room for its rows. */
static bool txn_cannot_spill(const struct run *run) {
    const struct store_common *store = run->shard->store;
    if (run->txn == NULL || run->limit_detail != 0 || run->exceeds_pins) return false;
    return writer_at(run->shard->writers, run->txn->slot)->spill != MEMORY_NONE &&
           (store->disks.is_own_low || lsm_disk_usage(store->lsm).is_flush_failing);
}

struct run_end write_failed(struct run *run, enum status status, uint32_t detail) {
    CHECK(status != STATUS_OK);
    if (status == STATUS_END) return (struct run_end){RUN_WAIT_TRANSACTION, run->txn->slot};
    const struct run_end end = run_wait_after(run, status);
    if (end.result != RUN_DONE) return end;
    if (status == STATUS_FULL && txn_cannot_spill(run))
        status = replica_check_disks(run->shard, DISK_AMPLE, &run->message->header, run->out);
    if (message_ends_with_writes(run->message)) {
        shard_refuse(run->shard, run->message, status, run->out);
        return run_done();
    }
    struct written written = {.status = (uint8_t)status,
                              .error_detail = run->limit_detail != 0 ? run->limit_detail : detail,
                              .met_range = run->txn != NULL ? run->txn->met_range : MET_RANGE_NONE};
    answer_written(run, &written);
    return run_done();
}

/* Frees versions that no rollback and no read of the transaction can need any more (X9). */
static void write_drop_overwritten(const struct run *run) {
    const struct message *message = run->message;
    const bool is_write = message->header.kind == MESSAGE_WRITE;
    const uint32_t from = is_write ? message->write.settled_from : message->change.settled_from;
    const uint32_t below = is_write ? message->write.settled_below : message->change.settled_below;
    const uint32_t request =
        is_write ? message->write.request_number : message->change.request_number;
    if (from >= below) return;
    const struct fragment_settled settled = {
        .writer = run->txn->slot,
        .from = PLANTED(OVERWRITE_PAST_SAVEPOINT) ? 0 : txn_statement_first(run->txn, from),
        .below = MIN(txn_statement_first(run->txn, below), request),
        .statement = request};
    fragment_drop_overwritten(run->shard->fragments, &settled);
}

struct run_end write_done(struct run *run, const struct written *written, uint8_t commit_mode) {
    CHECK(written->status == STATUS_OK && run->txn != NULL);
    const uint32_t risky_rows =
        run->message->header.kind == MESSAGE_CHANGE ? run->message->change.risky_rows : 0;
    if (commit_mode != COMMIT_AFTER || written->more ||
        (risky_rows != 0 && written->changed >= risky_rows)) {
        answer_written(run, written);
        write_drop_overwritten(run);
        return run_done();
    }
    run->txn->reply_kind = MESSAGE_WRITTEN;
    run->txn->reply_written = *written;
    participant_commit(run);
    return run_done();
}

/* ---- the operations ---- */

/* An operation of a WRITE that was decoded early, so that its lock and row are prefetched
 * (PARTICIPANT-WRITE-3). */
struct op_ahead {
    struct pack_op op;
    struct fragment_key key;
};
struct op_walk {
    struct reader reader;
    const struct lock_table *locks;  /* the lock table to prefetch from; NULL in the writing pass */
    const struct fragment *fragment; /* the fragment to prefetch from; NULL in the writing pass */
    uint32_t table_id;
    uint32_t first, count; /* the used part of the ring buffer `ahead` */
    struct op_ahead ahead[OPS_AHEAD];
};

static void op_walk_open(struct op_walk *walk, const struct write *write) {
    walk->reader = reader_of(write->ops);
    walk->locks = NULL;
    walk->fragment = NULL;
    walk->table_id = write->table_id;
    walk->first = walk->count = 0;
}

static bool op_walk_read(struct op_walk *walk) {
    struct op_ahead *ahead = &walk->ahead[(walk->first + walk->count) % OPS_AHEAD];
    if (!unpack_op(&walk->reader, &ahead->op)) return false;
    ahead->key = fragment_key_of(ahead->op.key);
    if (walk->fragment != NULL) fragment_read_ahead(walk->fragment, &ahead->key);
    if (walk->locks != NULL)
        lock_fetch(walk->locks, (struct lock_name){walk->table_id, ahead->key.hash});
    walk->count++;
    return true;
}

/* Returns the next operation, which is valid until the next call. Returns NULL at the end or at
 * malformed input. */
static const struct op_ahead *op_walk_next(struct op_walk *walk) {
    while (walk->count < OPS_AHEAD && op_walk_read(walk)) {}
    if (walk->count == 0) return NULL;
    const struct op_ahead *next = &walk->ahead[walk->first];
    walk->first = (walk->first + 1) % OPS_AHEAD;
    walk->count--;
    if (walk->locks == NULL || walk->count <= OPS_AHEAD / 2) return next;
    const struct op_ahead *later = &walk->ahead[(walk->first + OPS_AHEAD / 2) % OPS_AHEAD];
    lock_fetch_first(walk->locks, (struct lock_name){walk->table_id, later->key.hash});
    return next;
}

/* Returns the row that the operation would replace, or an empty slice if there is none. */
static struct slice op_old_row(const struct run *run, const struct shard_table *table,
                               const struct op_ahead *next) {
    struct version_view view = version_view_newest();
    struct version_read read;
    view.writer = run->txn->slot;
    const bool exists = fragment_read(table->fragment, &next->key, &view, &read) == VERSION_VISIBLE;
    return exists ? version_row(read.version) : SLICE_EMPTY;
}

static bool op_is_upsert(const struct run *run, const struct op_ahead *next) {
    return next->op.kind == WRITE_PUT && run->message->write.upsert_mode != UPSERT_NONE;
}

/* Checks whether the row's new index entries lie in another transaction's locked range, and waits
 * for that transaction if so (X12). A malformed row passes here and is refused later. The
 * separately stored pieces of long rows also pass, because they lie in no range. */
static enum lock_outcome op_pass_ranges(struct run *run, struct shard_table *table,
                                        const struct op_ahead *next) {
    const struct write *write = &run->message->write;
    struct txn_arrival arrival = {.table = table,
                                  .key = next->op.key,
                                  .row = next->op.row,
                                  .wait_policy = write->wait_policy,
                                  .wait_ms = write->lock_wait_ms};
    if (stub_verify(table->layout->row, next->op.row) != STATUS_OK) return LOCK_GRANTED;
    if (next->op.kind == WRITE_UPDATE || op_is_upsert(run, next))
        arrival.old_row = op_old_row(run, table, next);
    return txn_pass_ranges(run, &arrival);
}

/* Locks an operation's row in a table that has range locks. An insert waits for those before it
 * locks its key, because the range's owner may insert the same key and would deadlock. */
static enum lock_outcome op_lock_among_ranges(struct run *run, struct shard_table *table,
                                              const struct op_ahead *next,
                                              const struct txn_lock *lock) {
    const enum write_kind kind = next->op.kind;
    enum lock_outcome outcome = LOCK_GRANTED;
    if (kind == WRITE_DELETE) return txn_lock_row(run, table, &next->key, lock);
    const bool is_update = /* PARTICIPANT-WRITE-7 */
        kind == WRITE_UPDATE ||
        (op_is_upsert(run, next) && !fragment_key_is_vacant(table->fragment, &next->key));
    if (!is_update) outcome = op_pass_ranges(run, table, next);
    if (outcome == LOCK_GRANTED) outcome = txn_lock_row(run, table, &next->key, lock);
    if (outcome == LOCK_GRANTED && is_update) outcome = op_pass_ranges(run, table, next);
    return outcome;
}

/* Takes the locks for one operation. */
static enum lock_outcome op_lock(struct run *run, struct shard_table *table,
                                 const struct op_ahead *next, bool *is_duplicate_out) {
    const struct write *write = &run->message->write;
    struct txn_lock lock = {
        {write->table_id, next->key.hash}, LOCK_EXCLUSIVE, write->wait_policy, write->lock_wait_ms};
    enum write_kind kind = next->op.kind;
    enum lock_outcome outcome = LOCK_GRANTED;
    *is_duplicate_out =
        kind == WRITE_INSERT && txn_lock_duplicate(run, table, &next->key, &lock, &outcome);
    if (*is_duplicate_out) return outcome;
    run->has_tombstone |= kind == WRITE_DELETE;
    outcome = range_is_any(run->shard->locks, write->table_id)
                  ? op_lock_among_ranges(run, table, next, &lock)
                  : txn_lock(run, &lock);
    if (outcome != LOCK_GRANTED || kind == WRITE_INSERT) return outcome;
    const struct fragment_write row = {.key = next->key, .kind = kind, .row = next->op.row};
    return txn_pass_entries(run, table, &row, &lock);
}

/* Takes the locks of all operations in order. Returns false if a lock request is queued. Otherwise
 * *status_out is the result, and *at_out is the operation at which locking stopped. */
static bool write_lock_ops(struct run *run, struct shard_table *table, enum status *status_out,
                           uint32_t *at_out) {
    CHECK(run->txn != NULL);
    const struct write *write = &run->message->write;
    struct op_walk walk;
    op_walk_open(&walk, write);
    walk.locks = run->shard->locks;
    walk.fragment = table->fragment;
    const struct op_ahead *next;
    for (*at_out = 0; (next = op_walk_next(&walk)) != NULL; (*at_out)++) {
        bool is_duplicate;
        enum lock_outcome outcome = op_lock(run, table, next, &is_duplicate);
        *status_out = lock_outcome_status(outcome);
        if (outcome == LOCK_QUEUED) {
            txn_note_awaited_row(run->txn, next->key.bytes);
            return false;
        }
        /* Stop at an insert that finds a duplicate key. The request will fail there, so it must not
         * lock any later key (PARTICIPANT-KEY-2). */
        if (*status_out != STATUS_OK || is_duplicate) return true;
    }
    bool is_damaged = walk.reader.failed || *at_out != write->op_count;
    *status_out = is_damaged ? STATUS_CORRUPT : STATUS_OK;
    return true;
}

/* Applies M4. Only a row that is above the limit already is excused the entries that it keeps. Any
 * row could otherwise grow in steps, until its DELETE does not fit. */
static bool write_is_too_heavy(const struct run *run, const struct shard_table *table,
                               const struct fragment_write *write) {
    const struct store_common *store = run->shard->store;
    const uint64_t weight_max = store->budget.row_weight_max;
    const struct slice key = write->key.bytes;
    struct arena *arena = run->out->arena;
    const uint64_t weight = budget_row_weight(table->layout, key, write->row, arena);
    if (weight <= weight_max) return false;
    const struct version_view committed = version_view_newest();
    struct version_read read;
    if (fragment_read(table->fragment, &write->key, &committed, &read) != VERSION_VISIBLE)
        return true;
    const struct slice old_row = version_row(read.version);
    return budget_row_weight(table->layout, key, old_row, arena) <= weight_max ||
           weight - budget_kept_weight(table->layout, key, write->row, old_row, arena) > weight_max;
}

/* Returns whether a write stays within the limits of ROWS-MEMORY-6 and M4. */
static bool write_is_admitted(struct run *run, const struct shard_table *table,
                              const struct fragment_write *write) {
    const struct memory *memory = &run->shard->store->memory;
    const struct writer_slot *writer = writer_at(run->shard->writers, write->writer);
    const uint64_t weight_max = run->shard->store->budget.row_weight_max;
    if (write->kind != WRITE_DELETE && !write->restates && write_is_too_heavy(run, table, write)) {
        run->limit_detail = ROW_LIMIT_DETAIL | (uint32_t)(weight_max / MIB);
        return false;
    }
    if (write->row.size > LOCAL_INLINE_BYTES_MAX &&
        fragment_retained_bytes(table->fragment, &write->key) > 2 * weight_max) {
        run->limit_detail =
            ROW_LIMIT_DETAIL | HISTORY_LIMIT_DETAIL | (uint32_t)(2 * weight_max / MIB);
        return false;
    }
    run->exceeds_pins = (table->layout->definition->options & TABLE_STORAGE_MEMORY) &&
                        write->kind != WRITE_DELETE && !write->restates &&
                        memory_pins_exceed(memory, MEMORY_PINS_FULL);
    const uint64_t bytes = writer->bytes + writer->replaced_bytes +
                           writer_spilled_bytes(run->shard->fragments, write->writer);
    return !run->exceeds_pins && memory_admits(memory, bytes + write->row.size);
}

enum status write_row(struct run *run, struct shard_table *table, struct fragment_write write) {
    struct record_op op = {.key = write.key.bytes, .row = write.row};
    if (record_op_size(&op) > txn_op_bytes_max(run->shard)) return STATUS_TOO_LARGE;
    /* A restated row may precede a delete, which has to work when the store is full. */
    const bool uses_reserve =
        write.kind == WRITE_DELETE || write.restates || message_is_deferred(run->message);
    if (run->shard->store->disks.is_any_full) {
        enum disk_level refusing = uses_reserve ? DISK_EXHAUSTED : DISK_SHORT;
        enum status room =
            replica_check_disks(run->shard, refusing, &run->message->header, run->out);
        if (room != STATUS_OK) return room;
    }
    if (!message_is_deferred(run->message) && !write_is_admitted(run, table, &write))
        return STATUS_FULL;
    const enum memory_need reserve =
        message_is_deferred(run->message) ? MEMORY_APPLY : MEMORY_SHRINK;
    return parts_write_row(run, table, &write, uses_reserve ? reserve : write.need);
}

/* Validates the key and the row of an operation (PARTICIPANT-WRITE-2). */
static enum status op_verify(const struct run *run, const struct shard_table *table,
                             const struct pack_op *op) {
    if (op->key.size == 0) return STATUS_INVALID;
    if (op->key.size > KEY_ENCODED_BYTES_MAX)
        return row_is_part(op->row) ? STATUS_TOO_LARGE : STATUS_INVALID;
    if (op->kind == WRITE_DELETE) return STATUS_OK;
    if (row_is_part(op->row)) return parts_admit(run, table, op);
    return row_is_local_stub(op->row) ? STATUS_INVALID : stub_verify(table->layout->row, op->row);
}

/* Compares an upsert's row with the stored one, and counts it. Returns END if they are identical,
 * and UNSUPPORTED if the SQL daemon has to read the stored row (PARTICIPANT-WRITE-7). */
static enum status op_compare(const struct run *run, const struct shard_table *table,
                              const struct op_ahead *next, struct written *counts_io) {
    const struct fragment_schema *layout = table->layout;
    const struct slice row = next->op.row;
    struct slice old_row = op_old_row(run, table, next);
    struct arena *arena = run->out->arena;
    if (layout->is_index_table || row_is_part(row) || row_is_stub(row)) return STATUS_INVALID;
    if (old_row.size == 0) return STATUS_OK;
    if (row_is_part(old_row) || row_needs_fetch(old_row)) return STATUS_UNSUPPORTED;
    const struct arena_mark mark = arena_mark(arena);
    if (row_is_stub(old_row)) {
        struct buffer filled = buffer_of(arena);
        const enum status status =
            fill_row(table->fragment, next->op.key, LOCAL_CUTS_ALL, &filled, &old_row);
        if (status != STATUS_OK) return status;
    }
    const bool is_identical =
        row_columns_identical(layout->definition, layout->row, old_row, row, arena);
    const bool changes_key =
        !is_identical && run->message->write.upsert_mode == UPSERT_KEEPS_KEY &&
        !row_key_columns_identical(layout->definition, layout->row, old_row, row, arena);
    arena_release(arena, &mark);
    counts_io->matched++;
    if (is_identical) return STATUS_END;
    counts_io->changed++;
    return changes_key ? STATUS_UNSUPPORTED : STATUS_OK;
}

static enum status write_op(struct run *run, struct shard_table *table, const struct op_ahead *next,
                            struct written *counts_io) {
    CHECK(run->txn->machine.state == TXN_ACTIVE);
    const struct pack_op *op = &next->op;
    enum status status = op_verify(run, table, op);
    if (status == STATUS_OK && op_is_upsert(run, next))
        status = op_compare(run, table, next, counts_io);
    if (status == STATUS_END)
        return txn_has_too_many_locks(run) ? txn_escalate_key(run, table, &next->key) : STATUS_OK;
    if (status != STATUS_OK) return status;
    struct fragment_write write = {
        .key = next->key,
        .kind = op->kind,
        .row = op->row,
        .writer = run->txn->slot,
        .statement = run->message->write.request_number,
        .restates = run->message->write.restates,
    };
    if (table->layout->is_index_table && op->kind != WRITE_DELETE)
        write.row = entry_row_pack(table->layout->primary, op->key, op->row, run->out->arena);
    return write_row(run, table, write);
}

static enum status write_apply_ops(struct run *run, struct shard_table *table,
                                   struct written *written_out, uint32_t *at_out) {
    const struct write *write = &run->message->write;
    const uint32_t count = write->upsert_mode == UPSERT_NONE ? write->op_count : 0;
    *written_out = (struct written){.status = STATUS_OK, .matched = count, .changed = count};
    struct op_walk walk;
    op_walk_open(&walk, write);
    const struct op_ahead *next;
    for (*at_out = 0; (next = op_walk_next(&walk)) != NULL; (*at_out)++) {
        enum status status = write_op(run, table, next, written_out);
        if (status != STATUS_OK) return status;
    }
    CHECK(!walk.reader.failed); /* the locking pass has decoded all operations */
    return STATUS_OK;
}

/* Releases the keys that a failed request has locked for its inserts from `first` to before `end`.
 * These inserts were never written, so the undo has not released them (PARTICIPANT-KEY-3). */
static void write_release_unwritten(struct run *run, const struct shard_table *table,
                                    uint32_t first, uint32_t end) {
    const struct write *write = &run->message->write;
    struct op_walk walk;
    op_walk_open(&walk, write);
    const struct op_ahead *next;
    for (uint32_t at = 0; at < end && (next = op_walk_next(&walk)) != NULL; at++) {
        if (at < first || (next->op.kind != WRITE_INSERT && !op_is_upsert(run, next))) continue;
        if (!fragment_key_is_vacant(table->fragment, &next->key)) continue;
        const struct lock_name name = {write->table_id, next->key.hash};
        lock_release_undone(run->shard->locks, name, run->txn->slot);
    }
}

enum status write_use_table(struct run *run, uint32_t table_id, struct shard_table **table_out) {
    CHECK(run->txn != NULL);
    if (table_id_is_dictionary(table_id)) return STATUS_DENIED; /* only the controller writes it */
    enum status status =
        schema_use(&run->shard->schema, table_id, run->message->header.schema_version, table_out);
    if (status == STATUS_OK && fragment_bulk_is_loading((*table_out)->fragment))
        return STATUS_DENIED;
    return status == STATUS_OK ? txn_use_table(run->txn, *table_out) : status;
}

/* Applies a write that the SQL daemon has buffered and already acknowledged. The transaction's
 * locks prove that the shard owns the rows (E5). Its schema version is still valid, because the
 * transaction has held back schema changes since it locked the rows (PARTICIPANT-CACHE-2). */
static enum status deferred_apply(struct run *run, struct shard_table *table) {
    const struct write *write = &run->message->write;
    struct op_walk walk;
    op_walk_open(&walk, write);
    uint32_t count = 0, *left = &run->shard->participants->work_left;
    for (const struct op_ahead *next; (next = op_walk_next(&walk)) != NULL; count++) {
        if (next->op.kind != WRITE_UPDATE && next->op.kind != WRITE_DELETE) return STATUS_INVALID;
        if (txn_row_lock_mode(run, table, &next->key) != LOCK_EXCLUSIVE) return STATUS_INVALID;
        const enum status status = write_op(run, table, next, &(struct written){0});
        if (status != STATUS_OK) return status;
    }
    *left -= MIN(*left, count);
    return walk.reader.failed || count != write->op_count ? STATUS_CORRUPT : STATUS_OK;
}

/* Runs a WRITE whose client has already had OK. It has no reply, so a failure aborts the
 * transaction (PARTICIPANT-WRITE-6). If it is out of order, a later request detects the gap
 * (X2). */
static struct run_end write_deferred(struct run *run, enum status entered) {
    if (entered == STATUS_END) return (struct run_end){RUN_WAIT_TRANSACTION, run->txn->slot};
    if (entered != STATUS_OK) return run_done();
    struct shard_table *table = NULL;
    uint32_t at;
    enum status status = write_use_table(run, run->message->write.table_id, &table);
    if (status == STATUS_OK) status = run_load_ops(run, table, &at);
    const struct run_end end = status == STATUS_OK ? run_done() : run_wait_after(run, status);
    if (end.result != RUN_DONE) return end;
    if (status != STATUS_OK || deferred_apply(run, table) != STATUS_OK)
        participant_end(run->shard, run->txn, STATUS_ABORTED, run->out);
    else
        write_drop_overwritten(run);
    return run_done();
}

/* Checks a WRITE of a transaction that ends with its writes (PARTICIPANT-WRITE-5). */
static enum status write_follow_earlier(struct run *run) {
    run->txn->ends_with_writes = true;
    return run->txn->checked_count + 1 == run->txn->request_count ? STATUS_OK : STATUS_ABORTED;
}

/* Runs the COMMIT or PREPARE that a successful WRITE carries, as if it had arrived by itself. */
static struct run_end write_run_carried(struct run *run, const struct written *written) {
    const struct write *write = &run->message->write;
    run->txn->checked_count++;
    if (write->commit_mode == COMMIT_FOLLOWS) return run_done();
    const bool is_commit = write->commit_mode == COMMIT_BY_COMMIT;
    struct message carried = {.header = run->message->header};
    struct reader reader = reader_of(write->carried);
    carried.header.kind = is_commit ? MESSAGE_COMMIT : MESSAGE_PREPARE;
    if (is_commit)
        commit_decode(&reader, &carried.commit);
    else
        prepare_decode(&reader, &carried.prepare);
    const struct writer_id id =
        is_commit ? (struct writer_id){carried.commit.incarnation, carried.commit.txn_number}
                  : (struct writer_id){carried.prepare.incarnation, carried.prepare.txn_number};
    if (reader.failed || participant_find(run->shard, id) != run->txn)
        return write_failed(run, STATUS_CORRUPT, 0);
    run->txn->reply_written = *written;
    struct run inner = {
        .shard = run->shard, .message = &carried, .request = run->request, .out = run->out};
    const struct run_end end =
        is_commit ? participant_on_commit(&inner) : participant_on_prepare(&inner);
    CHECK(end.result == RUN_DONE); /* They wait only for an earlier request. */
    return end;
}

/* Returns whether a large WRITE pauses until eviction has freed the lent pages, or has given up
 * (M1). Its rows would otherwise take them, and could not leave before their flush. */
static bool write_awaits_loan(const struct run *run) {
    const struct memory *memory = &run->shard->store->memory;
    const uint64_t since_us = run->request == NULL ? 0 : run->request->throttled_us;
    if (since_us != 0 && run->shard->store->now_us >= since_us + LOAN_WAIT_US) return false;
    return memory->lent_page_count > 0 &&
           (run->message->write.ops.size > MEMORY_PAGE_BYTES || run->needs_drain) &&
           !memory_eviction_is_futile(memory) &&
           memory_attainable_pages(memory) <
               memory->kept_page_count[MEMORY_GROW] + memory->lent_page_count;
}

bool write_awaits_stamping(const struct run *run) {
    return participant_is_stamping(run->shard) &&
           writer_at(run->shard->writers, run->txn->slot)->spill != MEMORY_NONE &&
           participant_outruns_stamping(run->shard);
}

bool write_awaits_past(const struct run *run) {
    const struct store_common *store = run->shard->store;
    if (!store->disks.own.is_low && !store->disks.is_any_full) return false;
    const uint64_t since_us = run->request == NULL ? 0 : run->request->throttled_us;
    return store->past.large_us != 0 && store->now_us < store->past.large_us + FREEING_US &&
           (since_us == 0 || store->now_us < since_us + FREEING_US);
}

/* Asks for the operations that the request has dropped, as soon as they could wait here (M3). */
static struct run_end write_invite(struct run *run) {
    struct store_common *store = run->shard->store;
    struct waiting_ops *waiting = &store->waiting_ops;
    const bool has_room = waiting->bytes < waiting->share_bytes;
    if (store->now_us < waiting->invite_us + (has_room ? 0 : INVITE_US_MAX))
        return run_throttled(run);
    waiting->invite_us = store->now_us + INVITE_US;
    return write_failed(run, STATUS_BUSY, RESEND_DETAIL);
}

struct run_end participant_write(struct run *run) {
    CHECK(run->message->header.kind == MESSAGE_WRITE);
    const struct write *write = &run->message->write;
    struct txn_request request = {{write->incarnation, write->txn_number},
                                  write->request_number,
                                  write->statement_number,
                                  write->lock_round};
    struct shard_table *table = NULL;
    uint32_t at = 0;
    enum status status = txn_enter(run, &request);
    if (write->is_deferred) return write_deferred(run, status);
    const bool ends_with_writes = message_ends_with_writes(run->message);
    if (status == STATUS_OK && ends_with_writes) status = write_follow_earlier(run);
    if (status == STATUS_OK) status = txn_check_limit(run, write->account);
    if (status != STATUS_OK) return write_failed(run, status, 0);
    /* An invitation above the share would restart the wait for it, which could then never fail. */
    if (write->resend == RESEND_DROPPED) return write_invite(run);
    if (write_awaits_loan(run) || write_awaits_stamping(run) || write_awaits_past(run))
        return run_throttled(run);
    if (run_must_yield(run)) return run_yielded();
    status = write_use_table(run, write->table_id, &table);
    if (status != STATUS_OK) return write_failed(run, status, 0);
    struct run_end end;
    if (scope_is_in_doubt(run) && !scope_admit_write(run, table, &end)) return end;
    uint32_t *left = &run->shard->participants->work_left;
    *left -= MIN(*left, write->op_count);
    status = run_load_ops(run, table, &at);
    if (status != STATUS_OK) return write_failed(run, status, at);
    if (!write_lock_ops(run, table, &status, &at))
        return (struct run_end){RUN_WAIT_LOCK, WRITER_NONE};
    if (status != STATUS_OK) return write_failed(run, status, at);
    if (run->needs_drain && at == write->op_count) {
        if (write_awaits_loan(run)) return run_throttled(run);
        status = parts_drain(run, table);
        if (status == STATUS_END) return write_failed(run, STATUS_BUSY, RESEND_DETAIL);
        if (status != STATUS_OK) return write_failed(run, status, run->txn->drain.op);
    }
    const uint32_t locked_count = at;
    struct written written;
    status = write_apply_ops(run, table, &written, &at);
    if (status != STATUS_OK) {
        /* A failed request leaves no writes (PARTICIPANT-WRITE-1). */
        txn_undo_request(run->shard, run->txn, write->request_number);
        write_release_unwritten(run, table, at, locked_count);
        return write_failed(run, status, at);
    }
    if (ends_with_writes) return write_run_carried(run, &written);
    if (write->cache_bytes_max > 0)
        written.deferred_bytes_max = participant_deferred_bytes_max(run->shard);
    return write_done(run, &written, write->commit_mode);
}
