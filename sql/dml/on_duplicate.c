/* on_duplicate.c: the upserts ON DUPLICATE KEY UPDATE, REPLACE and INSERT IGNORE.
 *
 * The result is the same as in MySQL, which processes one row after the other. One function,
 * row_upsert, decides whether a row is inserted, updated, replaced or skipped. It runs either for a
 * row alone, or for a piece, which is a run of rows that share their round trips:
 *
 *   alone    lock the row's keys, waiting if necessary --> decide --> write
 *   piece    lock the keys of many rows --> decide about each in memory --> write all
 *
 *   (ON-DUPLICATE-1) A piece is speculative and never waits for a row lock or a range lock. If it
 *       would have to wait, or if a write is refused, the piece is undone together with its locks,
 *       counts and warnings. Its first row is then processed alone. So a statement waits only while
 *       it holds the locks of earlier rows, as in InnoDB, and sorted batches cannot deadlock. A
 *       statement with effects that cannot be undone, such as triggers, processes every row alone.
 *   (ON-DUPLICATE-2) REPLACE deletes every row that has one of the new row's unique keys.
 *   (ON-DUPLICATE-3) ON DUPLICATE KEY UPDATE changes the first conflicting row. If the changed row
 *       conflicts with another, the statement fails with ER_DUP_ENTRY (1062).
 *   (ON-DUPLICATE-4) REPLACE deletes no row because of a generated AUTO_INCREMENT value. If that
 *       value exists, as happens at the column's maximum, the statement fails with ER_DUP_ENTRY.
 *   (ON-DUPLICATE-5) Temporary memory is freed after each row, because a batch of small rows may
 *       conflict with large stored rows.
 *   (ON-DUPLICATE-6) A row gets its AUTO_INCREMENT value in this file. If the row is not inserted,
 *       the next row gets the same value, as in MySQL.
 *   (ON-DUPLICATE-7) A new row that must wait for a range lock holds no lock on its keys meanwhile
 *       (X12), because the owner of the range may insert the same keys.
 *   (ON-DUPLICATE-8) A unique index that ALTER TABLE is still adding causes no conflict, because
 *       the ALTER may yet fail. The row is inserted, and the ALTER fails instead (V12).
 */
#include "base/yielding_copy.h"
#include "cluster/database_quota.h"
#include "row/format/stub.h"
#include "sql/dml/foreign_key.h"
#include "sql/dml/insert.h"
#include "sql/dml/ring.h"
#include "sql/expr/function.h"

/* The most bytes of rows that one piece (a run of rows that are upserted together) may write. */
#define PIECE_BYTES_MAX ((size_t)16 * MIB)
/* How often an insert is tried without waiting for a lock (ON-DUPLICATE-7). */
#define EAGER_TRIES 2
/* Bounds the retries of one row. Each retry means that another transaction got in between. */
#define TRIES_MAX 10000

/* The state of the one row that the upsert is processing. */
struct upsert_row {
    struct insertion *insertion;
    struct proposal proposal;
    bool is_generated; /* The row's AUTO_INCREMENT value is generated, not explicit. */
    enum write_extent extent;
    /* Collects the writes of the piece, the run of rows that are upserted together with this one.
     * NULL if the row is processed alone. */
    struct dml_batch *piece;
    uint32_t place; /* The row's index among the rows that are upserted together. */
    /* The first index to search. REPLACE has already removed the conflicts in earlier indexes. */
    uint32_t index_from;
    uint32_t try_count;
    struct slice replaced_row; /* The largest row that REPLACE has deleted for this one. */
};

static struct txn *txn_of(const struct insertion *insertion) {
    return insertion->execution->context->txn;
}

/* ---- writes ---- */

/* Adds a write to row->piece, which is sent later as one batch. If the row is processed alone, it
 * sends the write at once instead, and may then return DUPLICATE, or END if IGNORE skipped the
 * write. */
static enum status row_change(struct upsert_row *row, const struct row_write *write,
                              enum write_extent extent) {
    if (row->piece == NULL) {
        struct write_spec spec = {.writes = write, .count = 1, .extent = extent};
        return dml_write(&row->insertion->batch, &spec);
    }
    dml_batch_add(row->piece, write);
    conflict_batch_note(&row->insertion->search, write);
    return STATUS_OK;
}

/* Inserts a row that is processed alone, after its unique keys were locked and found free. Returns
 * LOCK_NOWAIT or DUPLICATE if the insert was refused. Those locks are then released, and the caller
 * must look the keys up again. */
static enum status insert_alone(struct upsert_row *row, const struct row_write *write) {
    struct insertion *insertion = row->insertion;
    struct write_spec spec = {
        .writes = write, .count = 1, .extent = row->extent, .replaced_row = row->replaced_row};
    /* After EAGER_TRIES refusals the insert waits for range locks. It first releases the locks on
     * its keys, because the owner of the range may insert the same keys and would deadlock with it
     * (ON-DUPLICATE-7). */
    if (row->try_count >= EAGER_TRIES) txn_undo_attempt(txn_of(insertion));
    enum status status = insertion_raise_counter(insertion);
    if (status == STATUS_OK) status = dml_write(&insertion->batch, &spec);
    if (status == STATUS_LOCK_NOWAIT || status == STATUS_DUPLICATE)
        txn_undo_attempt(txn_of(insertion));
    else
        txn_end_attempt(txn_of(insertion));
    return status;
}

static enum status row_insert(struct upsert_row *row) {
    const struct row_write write = {.kind = ROW_INSERT, .row = row->proposal.row};
    enum status status =
        row->piece == NULL ? insert_alone(row, &write) : row_change(row, &write, WRITE_PART);
    if (status == STATUS_OK) row->insertion->batch.written++;
    return status == STATUS_END ? STATUS_OK : status;
}

static struct txn_error duplicate_of(const struct upsert_row *row,
                                     const struct conflict *conflict) {
    return (struct txn_error){.status = STATUS_DUPLICATE,
                              .table = row->insertion->table,
                              .index = conflict->index,
                              .row = row->proposal.row};
}

enum status insertion_prefer_duplicate(struct insertion *insertion, struct slice row) {
    struct execution *execution = insertion->execution;
    const struct conflict_search search = {.execution = execution,
                                           .table = insertion->table,
                                           .use = CONFLICTS_SKIPPED,
                                           .counter_column = insertion->counter_column};
    struct conflict conflict;
    txn_begin_attempt(txn_of(insertion));
    const enum status status = conflict_find(&search, &(struct proposal){.row = row}, 0, &conflict);
    txn_undo_attempt(txn_of(insertion));
    if (status == STATUS_NOT_FOUND) return STATUS_DISK_FULL;
    /* A later full disk must not be reported with this refusal's message. */
    (void)database_quota_explain(execution->context->cluster, execution->context->waiter,
                                 &(struct quota_message){0});
    diagnostics_clear(execution->eval->diagnostics);
    if (status != STATUS_OK) return exec_report_failure(execution, status);
    const struct upsert_row refused = {.insertion = insertion, .proposal.row = row};
    const struct txn_error error = duplicate_of(&refused, &conflict);
    return dml_duplicate_error(execution, &error, SLICE_EMPTY);
}

/* ---- REPLACE ---- */

static bool has_counter(const struct insertion *insertion, uint32_t index) {
    const struct index_definition *key = &insertion->table->definition->indexes[index];
    return (int32_t)key->parts[0].column == insertion->counter_column;
}

enum later_keys { LATER_KEYS_NONE, LATER_KEYS_SAME, LATER_KEYS_OTHER };

/* Compares the new row with the conflicting row in the unique indexes after the one that
 * conflicted. The result says that there are no such indexes, that all keys are the same, or that
 * one may differ. */
static enum later_keys later_keys_of(const struct upsert_row *row,
                                     const struct conflict *conflict) {
    const struct insertion *insertion = row->insertion;
    const struct table_definition *definition = insertion->table->definition;
    enum later_keys keys = LATER_KEYS_NONE;
    if (index_is_multi_valued(&definition->indexes[conflict->index])) return LATER_KEYS_OTHER;
    for (uint32_t i = conflict->index + 1; i < definition->index_count; i++) {
        if (!conflict_index_is_unique(insertion->table, i)) continue;
        if (!conflict_keys_equal(&insertion->search, i, row->proposal.row, conflict->row))
            return LATER_KEYS_OTHER;
        keys = LATER_KEYS_SAME;
    }
    return keys;
}

/* Copies the old row's hidden row id into the new row, because a row that is replaced in place
 * keeps it. */
static enum status keep_row_id(struct upsert_row *row, struct slice old_row) {
    struct insertion *insertion = row->insertion;
    const struct row_layout *layout = insertion->table->layout;
    struct arena *arena = insertion->execution->eval->arena;
    if (insertion->row_id_column < 0) return STATUS_OK;
    uint32_t column = (uint32_t)insertion->row_id_column;
    enum status status = insertion_decode(insertion, row->proposal.row);
    if (status != STATUS_OK) return status;
    insertion->values[column] = row_value(layout, old_row, column, arena);
    return insertion_encode(insertion, &row->proposal.row);
}

/* Replaces a row with one update instead of a delete and an insert. The caller has checked that no
 * trigger or foreign key can tell the difference. MySQL takes this shortcut only for a conflict in
 * the table's last unique index. To match it, replacing a row by an identical one counts as one
 * affected row in that case, and as two otherwise. */
static enum status replace_in_place(struct upsert_row *row, struct slice old_row,
                                    enum later_keys later_keys) {
    struct insertion *insertion = row->insertion;
    enum status status = later_keys == LATER_KEYS_NONE ? keep_row_id(row, old_row) : STATUS_OK;
    if (status == STATUS_OK && row->piece == NULL) status = insertion_raise_counter(insertion);
    if (status != STATUS_OK) return status;
    const struct row_write write = {
        .kind = ROW_UPDATE, .row = row->proposal.row, .old_row = old_row};
    bool is_same = dml_rows_equal(insertion->execution, insertion->plan->table, old_row, write.row);
    if (!is_same) status = row_change(row, &write, row->extent);
    if (status != STATUS_OK) return status;
    insertion->batch.written++;
    insertion->deleted += !is_same || later_keys != LATER_KEYS_NONE;
    return STATUS_OK;
}

/* Replaces the conflicting row. Returns END if the old row was deleted and the new row still has to
 * be inserted. */
static enum status row_replace(struct upsert_row *row, const struct conflict *conflict) {
    struct insertion *insertion = row->insertion;
    struct execution *execution = insertion->execution;
    /* REPLACE must not delete a row just because it has the generated AUTO_INCREMENT value. That is
     * ER_DUP_ENTRY (ON-DUPLICATE-4). */
    if (row->is_generated && has_counter(insertion, conflict->index)) {
        const struct txn_error error = duplicate_of(row, conflict);
        return dml_duplicate_error(execution, &error, SLICE_EMPTY);
    }
    /* Only an insert gives a row the next number of its ring (DML-RING-4). */
    bool is_delete_observable = table_has_rings(insertion->table->definition) ||
                                insertion->table->child_key_count > 0 ||
                                execution->context->plan->bound->has_delete_triggers;
    enum later_keys later_keys =
        is_delete_observable ? LATER_KEYS_OTHER : later_keys_of(row, conflict);
    /* A key that one request inserts and removes leaves no index entry. A locking scan would pass
     * it, where InnoDB's scan waits, and could then deadlock with this transaction. */
    bool removes_key = conflict->index != 0 || later_keys == LATER_KEYS_OTHER;
    if (conflict->is_written && removes_key) return STATUS_BUSY;
    if (later_keys != LATER_KEYS_OTHER) return replace_in_place(row, conflict->row, later_keys);
    const struct row_write gone = {.kind = ROW_DELETE, .old_row = conflict->row};
    enum status status = dml_fire_write(execution, insertion->plan->table, AST_BEFORE, &gone);
    if (status == STATUS_OK) status = row_change(row, &gone, WRITE_PART);
    /* The delete would violate a foreign key, and the IGNORE that LOAD DATA LOCAL implies has
     * skipped the row. */
    if (status == STATUS_END) return STATUS_OK;
    if (status == STATUS_OK)
        status = dml_fire_write(execution, insertion->plan->table, AST_AFTER, &gone);
    if (status != STATUS_OK) return status;
    insertion->deleted++;
    if (conflict->row.size > row->replaced_row.size) row->replaced_row = conflict->row;
    /* Other rows may still conflict in later indexes (ON-DUPLICATE-2). In a multi-valued index they
     * may also conflict in this one. */
    row->index_from = conflict->index;
    if (!index_is_multi_valued(&insertion->table->definition->indexes[conflict->index]))
        row->index_from++;
    return STATUS_END;
}

/* ---- ON DUPLICATE KEY UPDATE ---- */

/* Loads the stored row into the slots of the table's columns, and the proposed row into the slots
 * that VALUES(c) reads. */
static enum status load_rows(struct insertion *insertion, struct slice old_row,
                             struct slice new_row, struct value *values) {
    struct execution *execution = insertion->execution;
    const struct bound_table *table = insertion->plan->table;
    uint32_t new_row_slot = insertion->plan->new_row_slot;
    enum status status = STATUS_OK;
    if (new_row_slot != UINT32_MAX) {
        status = dml_decode(execution, table, new_row, values);
        memcpy(&execution->slots[new_row_slot], values, table->column_count * sizeof *values);
    }
    if (status == STATUS_OK) status = dml_decode(execution, table, old_row, values);
    for (uint32_t i = 0; i < table->column_count; i++)
        if (table->columns[i] != NULL) execution->slots[table->columns[i]->slot] = values[i];
    return status;
}

static enum status update_write(struct upsert_row *row, const struct row_write *write,
                                const struct value *values) {
    struct insertion *insertion = row->insertion;
    struct execution *execution = insertion->execution;
    insertion_note_updated_counter(insertion, values);
    enum status status = row->piece == NULL ? insertion_raise_counter(insertion) : STATUS_OK;
    if (status == STATUS_OK) status = row_change(row, write, row->extent);
    if (status == STATUS_OK) insertion->updated++;
    if (status != STATUS_DUPLICATE) return status;
    const struct txn_error *error = txn_error(txn_of(insertion));
    if (!insertion->plan->is_ignore) /* The updated row conflicts with another (ON-DUPLICATE-3). */
        return dml_duplicate_error(execution, error, SLICE_EMPTY);
    dml_duplicate_warn(execution, error);
    return STATUS_END;
}

/* Applies the assignments of ON DUPLICATE KEY UPDATE to the conflicting row, and writes it if it
 * has changed. */
static enum status row_update(struct upsert_row *row, struct slice old_row) {
    struct insertion *insertion = row->insertion;
    struct execution *execution = insertion->execution;
    struct arena *temporaries = execution->eval->arena;
    struct dml_update update = {
        .table = insertion->plan->table,
        .assignments = insertion->plan->on_duplicate,
        .assignment_count = insertion->plan->on_duplicate_count,
        .generated = &insertion->plan->generated,
        .applies = execution->context->plan->on_duplicate,
        .old_row = old_row,
        .arena = row->piece != NULL ? row->piece->arena : temporaries,
        .checks = &insertion->plan->checks,
        .view = insertion->view,
        .on_null = insertion->on_null,
        .values = arena_array(temporaries, struct value, insertion->table->layout->column_count)};
    const struct dml_view filter = {.check = &insertion->plan->view_filter,
                                    .applies = execution->context->plan->filter_applies,
                                    .table = insertion->plan->table};
    enum status status = load_rows(insertion, old_row, row->proposal.row, update.values);
    if (status == STATUS_OK) status = dml_check_view(execution, &filter, update.values);
    if (status == STATUS_END) return STATUS_OK; /* IGNORE skips a row that the view hides. */
    if (status == STATUS_OK) status = dml_update_row(execution, &update);
    if (status != STATUS_OK) return status;
    insertion_note_last_counter(insertion, update.values);
    insertion->touched++;
    const struct row_write write = {.kind = ROW_UPDATE, .row = update.row, .old_row = old_row};
    if (update.is_changed) status = update_write(row, &write, update.values);
    if (status != STATUS_OK) return status == STATUS_END ? STATUS_OK : status;
    return dml_fire_write(execution, insertion->plan->table, AST_AFTER, &write);
}

/* ---- one row ---- */

/* Gives the row its AUTO_INCREMENT value (ON-DUPLICATE-6) and checks its partition. Returns END if
 * the row fits no allowed partition and IGNORE skips it. */
static enum status row_number(struct upsert_row *row) {
    struct insertion *insertion = row->insertion;
    enum status status = STATUS_OK;
    if (insertion->counter_column >= 0) {
        struct arena *arena = insertion->execution->eval->arena;
        const struct row_layout *layout = insertion->table->layout;
        uint32_t column = (uint32_t)insertion->counter_column;
        struct value *own = &insertion->values[column];
        if (row->is_generated)
            status = insertion_decode(insertion, row->proposal.row);
        else
            *own = row_value(layout, row->proposal.row, column, arena);
        if (status == STATUS_OK)
            status = insertion_fill_counter(insertion, row->is_generated ? NULL : own);
        if (status == STATUS_OK && row->is_generated)
            status = insertion_encode(insertion, &row->proposal.row);
        row->proposal.is_counter_fresh = row->is_generated && insertion_counter_is_fresh(insertion);
    }
    if (status != STATUS_OK) return status;
    return dml_check_partition(insertion->execution, insertion->plan->table, row->proposal.row);
}

/* Returns whether rows that are upserted as one batch may change the same stored row twice. They
 * may not if the row has long values that are stored separately, or if foreign keys reference the
 * table. Both kinds of follow-up work are done once per batch, not after each write. */
static bool may_write_again(const struct upsert_row *row, const struct conflict *conflict) {
    return row->insertion->search.use == CONFLICTS_SKIPPED ||
           (conflict->row.size <= STUB_KEPT_BYTES && row->insertion->table->child_key_count == 0);
}

/* Finds the next stored row that conflicts with the proposed row. Returns NOT_FOUND if there is
 * none. For a row that is processed alone, the scope opened by txn_begin_attempt then stays open,
 * so that the insert can still release the key locks. */
static enum status row_find(struct upsert_row *row, struct conflict *conflict_out) {
    struct insertion *insertion = row->insertion;
    if (row->piece == NULL) txn_begin_attempt(txn_of(insertion));
    if (row->piece != NULL) {
        if (row->is_generated && !row->proposal.is_counter_fresh) return STATUS_BUSY;
        enum status status =
            conflict_batch_find(&insertion->search, row->place, row->index_from, conflict_out);
        bool is_repeated = status == STATUS_OK && conflict_out->is_written;
        return is_repeated && !may_write_again(row, conflict_out) ? STATUS_BUSY : status;
    }
    enum status status =
        conflict_find(&insertion->search, &row->proposal, row->index_from, conflict_out);
    if (status == STATUS_NOT_FOUND) return status;
    txn_end_attempt(txn_of(insertion));
    if (status == STATUS_OK && conflict_out->index != 0)
        status = conflict_abandon(&insertion->search, &row->proposal);
    return status == STATUS_OK ? STATUS_OK : exec_report_failure(insertion->execution, status);
}

/* Prepares another try for a row whose write was refused. If another statement has inserted the
 * row's generated value explicitly, the row gets a new value (DML-COUNTER-2). */
static enum status row_prepare_retry(struct upsert_row *row, enum status refusal) {
    struct insertion *insertion = row->insertion;
    if (++row->try_count == TRIES_MAX)
        return exec_report_failure(insertion->execution, STATUS_LOCK_TIMEOUT);
    row->index_from = 0;
    if (refusal != STATUS_DUPLICATE || !row->proposal.is_counter_fresh) return STATUS_OK;
    uint32_t index = txn_error(txn_of(insertion))->index;
    if (conflict_is_possible(&insertion->search, &row->proposal, index)) return STATUS_OK;
    row->proposal.is_counter_fresh = false;
    return insertion_discard_counter(insertion) ? row_number(row) : STATUS_OK;
}

/* Skips the row with a warning under IGNORE, and otherwise fails with ER_DUP_ENTRY (1062). */
static enum status row_refuse(struct upsert_row *row, const struct conflict *conflict) {
    struct insertion *insertion = row->insertion;
    const struct txn_error error = duplicate_of(row, conflict);
    if (!insertion->plan->is_ignore)
        return dml_duplicate_error(insertion->execution, &error, SLICE_EMPTY);
    dml_duplicate_warn(insertion->execution, &error);
    return STATUS_OK;
}

/* Looks for one conflict, and inserts, updates, replaces or skips the row accordingly. Returns END
 * if REPLACE has deleted a conflicting row and the caller must look for the next conflict. */
static enum status row_step(struct upsert_row *row) {
    struct insertion *insertion = row->insertion;
    struct conflict conflict;
    enum status status = row_find(row, &conflict);
    if (status == STATUS_NOT_FOUND) return row_insert(row);
    if (status != STATUS_OK) return status;
    switch (insertion->search.use) {
    case CONFLICTS_REPLACED: return row_replace(row, &conflict);
    case CONFLICTS_UPDATED:
        insertion_give_back_counter(insertion);
        return row_update(row, conflict.row);
    case CONFLICTS_SKIPPED: break;
    }
    return row_refuse(row, &conflict);
}

static enum status row_decide(struct upsert_row *row) {
    enum status status = row_number(row);
    while (status == STATUS_OK) {
        status = row_step(row);
        if (status == STATUS_OK) return STATUS_OK;
        if (status == STATUS_END)
            status = STATUS_OK;
        else if (status == STATUS_DUPLICATE || status == STATUS_LOCK_NOWAIT)
            status = row_prepare_retry(row, status);
    }
    return status == STATUS_END ? STATUS_OK : status;
}

/* Inserts, updates, replaces or skips the row at index `at` of the batch. Returns BUSY if the row
 * cannot be processed together with the other rows of row->piece, and must be processed alone. */
static enum status row_upsert(struct upsert_row *row, uint32_t at) {
    struct insertion *insertion = row->insertion;
    struct execution *execution = insertion->execution;
    const struct row_write *write = &insertion->batch.writes[at];
    uint64_t written = insertion->batch.written;
    row->proposal.row = write->row;
    row->is_generated = write->needs_counter;
    insertion->row_at = insertion->batch.first_row - 1 + at;
    execution->eval->diagnostics->row_number = (uint32_t)insertion->row_at + 1;
    insertion->counter_before = insertion->counter;
    insertion_source_load(insertion, at);
    exec_scope_clear(execution, &insertion->row_scope);
    exec_scope_enter(execution, &insertion->row_scope);
    enum status status = row_decide(row);
    if (insertion->batch.written == written && insertion->search.use != CONFLICTS_UPDATED)
        insertion_give_back_counter(insertion);
    if (status == STATUS_OK) status = exec_yield(execution);
    exec_scope_leave(execution, &insertion->row_scope);
    return status;
}

/* ---- pieces (ON-DUPLICATE-1) ---- */

/* The counters and warnings in the SQL daemon that must be restored when the speculative upsert of
 * a run of rows is undone. */
struct checkpoint {
    struct counter_state counter;
    uint64_t written, deleted, updated, touched;
    uint32_t condition_count, warning_count;
    uint64_t last_insert_id_set;
    uint8_t has_last_insert_id_set;
};

static struct checkpoint checkpoint_take(const struct insertion *insertion) {
    const struct eval_context *eval = insertion->execution->eval;
    return (struct checkpoint){.counter = insertion->counter,
                               .written = insertion->batch.written,
                               .deleted = insertion->deleted,
                               .updated = insertion->updated,
                               .touched = insertion->touched,
                               .condition_count = eval->diagnostics->count,
                               .warning_count = eval->diagnostics->warning_count,
                               .last_insert_id_set = eval->last_insert_id_set,
                               .has_last_insert_id_set = eval->has_last_insert_id_set};
}

static void checkpoint_restore(struct insertion *insertion, const struct checkpoint *checkpoint) {
    struct eval_context *eval = insertion->execution->eval;
    insertion->counter = checkpoint->counter;
    insertion->batch.written = checkpoint->written;
    insertion->deleted = checkpoint->deleted;
    insertion->updated = checkpoint->updated;
    insertion->touched = checkpoint->touched;
    eval->diagnostics->count = checkpoint->condition_count;
    eval->diagnostics->warning_count = checkpoint->warning_count;
    eval->last_insert_id_set = checkpoint->last_insert_id_set;
    eval->has_last_insert_id_set = checkpoint->has_last_insert_id_set;
}

static enum status piece_load(struct insertion *insertion, uint32_t at, uint32_t count) {
    struct execution *execution = insertion->execution;
    struct proposal *proposals = arena_array(insertion->piece.arena, struct proposal, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct row_write *write = &insertion->batch.writes[at + i];
        proposals[i] = (struct proposal){write->row, write->needs_counter};
    }
    exec_scope_clear(execution, &insertion->row_scope);
    exec_scope_enter(execution, &insertion->row_scope);
    enum status status =
        conflict_batch_load(&insertion->search, proposals, count, insertion->piece.arena);
    exec_scope_leave(execution, &insertion->row_scope);
    if (status == STATUS_OK || status == STATUS_BUSY || status == STATUS_LOCK_NOWAIT) return status;
    return exec_report_failure(execution, status);
}

static enum status piece_try(struct insertion *insertion, uint32_t at, uint32_t count,
                             enum write_extent extent) {
    struct dml_batch *piece = &insertion->piece;
    enum status status = piece_load(insertion, at, count);
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        struct upsert_row row = {.insertion = insertion, .piece = piece, .place = i};
        status = piece->bytes > PIECE_BYTES_MAX ? STATUS_BUSY : row_upsert(&row, at + i);
    }
    if (status == STATUS_OK) status = insertion_raise_counter(insertion);
    if (status != STATUS_OK) return status;
    status = conflict_batch_abandon(&insertion->search, &insertion->batch.writes[at], count,
                                    piece->arena);
    if (status != STATUS_OK) return exec_report_failure(insertion->execution, status);
    if (piece->count == 0) return STATUS_OK;
    struct write_spec spec = {.writes = piece->writes, .count = piece->count, .extent = extent};
    return dml_write(&insertion->batch, &spec);
}

/* Upserts `count` rows together, speculatively and without waiting for locks. Returns END if it met
 * a lock or a refused write, and has undone all of them. */
static enum status piece_upsert(struct insertion *insertion, uint32_t at, uint32_t count,
                                enum write_extent extent) {
    struct dml_batch *piece = &insertion->piece;
    insertion_forget_draws(insertion);
    const struct checkpoint checkpoint = checkpoint_take(insertion);
    txn_begin_attempt(txn_of(insertion));
    enum status status = piece_try(insertion, at, count, extent);
    piece->count = 0;
    piece->bytes = 0;
    dml_batch_free_rows(piece);
    bool is_undone = status == STATUS_BUSY || status == STATUS_LOCK_NOWAIT ||
                     status == STATUS_DUPLICATE || status == STATUS_END;
    if (!is_undone) {
        txn_end_attempt(txn_of(insertion));
        return status;
    }
    txn_undo_attempt(txn_of(insertion));
    checkpoint_restore(insertion, &checkpoint);
    return STATUS_END;
}

/* ---- the statement ---- */

static bool has_side_effects(const struct expr *expr) {
    if (expr->kind == EXPR_VARIABLE) return expr_assigns_variable(expr);
    if (expr->kind == EXPR_CALL && (expr->function->flags & FUNCTION_WAITS) != 0) return true;
    for (uint32_t i = 0; i < expr->arg_count; i++)
        if (has_side_effects(expr->args[i])) return true;
    return false;
}

/* Returns whether a row can be undone and evaluated again without a visible effect
 * (ON-DUPLICATE-1). Subqueries rule that out, because they take locks and cache their results. */
static bool is_repeatable(const struct insertion *insertion) {
    const struct plan *plan = insertion->execution->context->plan;
    const struct bound_insert *insert = insertion->plan;
    if (plan->bound->has_routine || insertion->execution->context->insert_id != 0) return false;
    if (insertion->group.index >= 0) return false; /* GROUP-COUNTER-2 */
    if (insert->on_duplicate_count == 0) return true;
    if (plan->bound->rand_state_count > 0) return false;
    for (uint32_t i = 0; i < insert->on_duplicate_count; i++)
        if (plan->on_duplicate[i] != NULL || has_side_effects(insert->on_duplicate[i].value))
            return false;
    for (uint32_t i = 0; i < insert->view_check.count; i++)
        if (plan->view_applies[i] != NULL) return false;
    for (uint32_t i = 0; i < insert->view_filter.count; i++)
        if (plan->filter_applies[i] != NULL) return false;
    return true;
}

/* Decides whether the statement may upsert many rows together, speculatively, or must process each
 * row alone. It runs at the first batch with several rows. */
static enum status pieces_open(struct insertion *insertion) {
    /* With a cycle of foreign keys, rows that are written together could be each other's parents,
     * so each row is processed alone. */
    bool has_cycle;
    enum status status = dml_foreign_keys_find_cycle(insertion->batch.foreign_keys, &has_cycle);
    bool may_batch = !has_cycle && is_repeatable(insertion) && conflict_can_batch(insertion->table);
    insertion->piece_rows = may_batch ? dml_batch_rows_max(&insertion->batch) : 1;
    dml_batch_open(&insertion->piece, insertion->execution, insertion->table);
    if (may_batch) insertion->piece.arena = exec_arena_open(insertion->execution);
    return status;
}

void insertion_upsert_open(struct insertion *insertion) {
    const struct bound_insert *plan = insertion->plan;
    enum conflict_use use = plan->on_duplicate_count > 0 ? CONFLICTS_UPDATED : CONFLICTS_SKIPPED;
    if (plan->is_replace) use = CONFLICTS_REPLACED;
    insertion->search = (struct conflict_search){.execution = insertion->execution,
                                                 .table = insertion->table,
                                                 .use = use,
                                                 .counter_column = insertion->counter_column};
    insertion->blind_mode = (enum upsert_mode)insertion->execution->context->plan->blind_upsert;
    insertion_source_open(insertion);
}

/* Upserts a run of rows together (a piece), or one row alone, from *at_io on, and advances *at_io.
 * A piece that had to be undone halves the size of the next one, and a successful piece doubles it,
 * so wasted work stays in proportion to useful work. */
static enum status upsert_some(struct insertion *insertion, uint32_t *at_io,
                               enum write_extent extent) {
    uint32_t left = insertion->batch.count - *at_io, count = MIN(insertion->piece_rows, left);
    if (count > 1) {
        enum status status =
            piece_upsert(insertion, *at_io, count, count == left ? extent : WRITE_PART);
        if (status != STATUS_END) {
            *at_io += count;
            insertion->piece_rows =
                MIN(2 * insertion->piece_rows, dml_batch_rows_max(&insertion->batch));
            return status;
        }
        insertion->piece_rows = MAX(count / 2, 2u);
    }
    struct upsert_row row = {.insertion = insertion, .extent = left == 1 ? extent : WRITE_PART};
    return row_upsert(&row, (*at_io)++);
}

static enum status upsert_by_reading(struct insertion *insertion, enum write_extent extent) {
    const struct dml_batch *batch = &insertion->batch;
    uint64_t row_count = insertion->row_at;
    enum status status = STATUS_OK;
    if (table_has_rings(batch->table->definition)) status = dml_ring_lock(&insertion->batch);
    if (status == STATUS_OK && batch->count > 1 && insertion->piece_rows == 0)
        status = pieces_open(insertion);
    insertion_source_mark(insertion);
    for (uint32_t at = 0; at < batch->count && status == STATUS_OK;)
        status = upsert_some(insertion, &at, extent);
    insertion_source_restore(insertion);
    insertion->row_at = row_count;
    return status;
}

enum status insertion_upsert(struct insertion *insertion, enum write_extent extent) {
    struct dml_batch *batch = &insertion->batch;
    if (exec_has_deferred_error(insertion->execution)) return STATUS_INVALID;
    enum status status = insertion_upsert_blindly(insertion, extent);
    if (status == STATUS_UNSUPPORTED) status = upsert_by_reading(insertion, extent);
    batch->first_row += batch->count;
    batch->count = 0;
    batch->bytes = 0;
    return status;
}
