/* undo.c: FLASHBACK TRANSACTION, which restores rows from the two points around a commit (H4).
 *
 * A scan of either point returns only the rows that the commit has written. They are handled in
 * chunks, each with a few lookups by primary key:
 *
 *     before   after   the present row must be   action
 *     none     A       A                         delete                 (pass 1, scans `after`)
 *     B        A       A                         update to B            (pass 1)
 *     B        none    absent                    insert B               (pass 2, scans `before`)
 *
 *   (UNDO-1) Any other present row is a conflict. Only values are compared, so a row that has been
 *       changed and changed back is none.
 *   (UNDO-2) Rows may have exchanged their unique keys. An update of such a key is therefore a
 *       delete in pass 1, and an insert after that pass has freed all keys of the table.
 *   (UNDO-3) The foreign keys are checked after all tables have been written, because the order of
 *       the original writes is unknown. The writes wait for that in memory or in a spill file.
 *   (UNDO-4) The stored bytes are written again, so the table must have the same columns and CHECK
 *       constraints. Indexes and foreign keys may have changed, because the writes enforce those.
 */
#include "sql/dml/undo.h"

#include "base/yielding_copy.h"
#include "cluster/dictionary.h"
#include "cluster/expiry/expiry.h"
#include "row/table/expiry.h"
#include "row/type/key_text.h"
#include "sql/dml/foreign_key.h"

#define CONFLICTS_NAMED    5
#define KEY_TEXT_BYTES_MAX 64
#define NAMES_BYTES_ENOUGH 240 /* The message must have room for its advice. */

struct undoer {
    struct execution *execution;
    const struct undo *undo;
    struct dml_batch chunk;             /* The scanned rows, in `row`. This batch is never sent. */
    struct dml_batch batch;             /* The writes that are ready to be sent. */
    struct dml_batch moved;             /* The updates that wait to be inserted (UNDO-2). */
    struct dml_batch *unchecked;        /* The writes whose foreign keys wait (UNDO-3). */
    const struct table *before, *after; /* All rows of the current table at the two points. */
    uint8_t *marks;                     /* An enum mark for each row of the chunk. */
    bool has_updates;                   /* Pass 1 has met a key that exists at both points. */
    uint64_t conflict_count;
    struct buffer conflict_names;
};
enum mark { MARK_UNCHANGED = 1, MARK_DONE = 2 };

static struct slice row_copy(struct dml_batch *batch, struct slice row) {
    return yielding_arena_copy(batch->execution->context->waiter, batch->arena, row);
}

static void batch_clear(struct dml_batch *batch) {
    batch->count = 0;
    batch->bytes = 0;
    dml_batch_free_rows(batch);
}

/* Adds a copy of a write to a batch that may spill. */
static enum status write_keep(struct dml_batch *batch, const struct row_write *write) {
    dml_batch_add(batch, &(struct row_write){.kind = write->kind,
                                             .row = row_copy(batch, write->row),
                                             .old_row = row_copy(batch, write->old_row)});
    return dml_batch_spill(batch);
}

/* Counts a restored row, and remembers it for the check of the foreign keys. */
static enum status write_note(struct undoer *undoer, const struct row_write *write) {
    ++*undoer->undo->rows_done;
    if (undoer->unchecked->foreign_keys == NULL ||
        (write->kind == ROW_INSERT && undoer->batch.table->definition->foreign_key_count == 0))
        return STATUS_OK;
    return write_keep(undoer->unchecked, write);
}

/* ---- conflicts ---- */

static void conflict_add(struct undoer *undoer, struct slice row) {
    struct buffer *out = &undoer->conflict_names;
    if (++undoer->conflict_count > CONFLICTS_NAMED || out->size > NAMES_BYTES_ENOUGH) return;
    const struct table *table = undoer->batch.table;
    const struct table_definition *definition = table->definition;
    struct arena *arena = undoer->execution->eval->arena;
    /* A hidden row id would mean nothing to the user, so such a row is named by its values. */
    const struct index_definition *key =
        table_row_id_column(definition) < 0 ? table_primary(definition) : NULL;
    const uint32_t count = key != NULL ? key->part_count : table_visible_column_count(definition);
    struct buffer text = buffer_of(arena);
    for (uint32_t i = 0; i < count && text.size < KEY_TEXT_BYTES_MAX; i++) {
        const uint32_t column = key != NULL ? key->parts[i].column : i;
        const struct value value = row_value(table->layout, row, column, arena);
        if (i > 0) buffer_append_text(&text, ", ");
        if (value.size > INDEX_KEY_BYTES_MAX || value.kind == VALUE_JSON)
            buffer_append_text(&text, "...");
        else
            key_text_append(&text, &value, &definition->columns[column].type, arena);
    }
    size_t size = MIN(text.size, (size_t)KEY_TEXT_BYTES_MAX);
    while (size > 0 && size < text.size && (text.data[size] & 0xc0) == 0x80) size--;
    buffer_printf(out, "%s%s.%s (%s)", out->size > 0 ? ", " : "",
                  arena_text(arena, definition->database), arena_text(arena, definition->name),
                  arena_text(arena, slice_of(text.data, size)));
}

static enum status conflicts_report(struct undoer *undoer) {
    struct diagnostics *diagnostics = undoer->execution->eval->diagnostics;
    struct arena *arena = undoer->execution->arena;
    const unsigned long long count = undoer->conflict_count;
    if (count == 0) return STATUS_OK;
    const bool is_cut = count > CONFLICTS_NAMED || undoer->conflict_names.size > NAMES_BYTES_ENOUGH;
    const char *text = arena_printf(
        arena, "%llu %s changed since transaction %llu: %s%s", count,
        count == 1 ? "row has" : "rows have", (unsigned long long)undoer->undo->id,
        arena_text(arena, buffer_slice(&undoer->conflict_names)), is_cut ? ", ..." : "");
    if (!undoer->undo->skips_conflicts)
        return diagnostics_error_text(diagnostics, ER_CHECKREAD,
                                      "%s; add SKIP CONFLICTS to undo only the other rows", text);
    diagnostics_warn_text(diagnostics, ER_CHECKREAD, "%s; only the other rows were restored", text);
    return STATUS_OK;
}

/* ---- lookups ---- */

static const struct expiry_filter all_rows = {.kind = EXPIRY_ALL_ROWS};

typedef enum status row_visitor(struct undoer *undoer, uint32_t at, struct slice row);

/* Passes the rows of a scan to `on_row`, with the number of the key or range that found each. */
static enum status rows_visit(struct undoer *undoer, const struct scan_spec *spec,
                              row_visitor *on_row, struct arena *arena) {
    struct execution *execution = undoer->execution;
    struct scan *scan;
    struct scan_batch batch;
    enum status status = scan_open(execution->context->txn, spec, arena, &scan);
    if (status != STATUS_OK) return exec_report_failure(execution, status);
    while (status == STATUS_OK && (status = scan_next(scan, &batch)) == STATUS_OK) {
        for (uint32_t i = 0; i < batch.count && status == STATUS_OK; i++) {
            status = on_row(undoer, batch.rows[i].ordinal, batch.rows[i].bytes);
            if (status == STATUS_OK) status = exec_yield(execution);
        }
        exec_free_temporaries(execution);
    }
    scan_close(scan);
    return status == STATUS_END ? STATUS_OK : exec_report_failure(execution, status);
}

/* Looks the keys of the chunk up in a table. The rows of the present one are locked. */
static enum status chunk_look_up(struct undoer *undoer, const struct table *table, uint8_t flags,
                                 row_visitor *on_row) {
    const struct dml_batch *chunk = &undoer->chunk;
    const struct arena_mark mark = arena_mark(chunk->arena);
    struct buffer positions = buffer_of(chunk->arena), key = buffer_of(chunk->arena);
    for (uint32_t i = 0; i < chunk->count; i++, key.size = 0) {
        key_of_row(chunk->table->index_keys[0], chunk->writes[i].row, &key);
        scan_add_point(&positions, buffer_slice(&key));
    }
    const struct scan_spec spec = {.table = table,
                                   .position_kind = POSITION_POINTS,
                                   .positions = buffer_slice(&positions),
                                   .position_count = chunk->count,
                                   .lock_mode = table == chunk->table ? LOCK_EXCLUSIVE : LOCK_NONE,
                                   .flags = flags,
                                   .expiry = &all_rows};
    const enum status status = rows_visit(undoer, &spec, on_row, chunk->arena);
    arena_release(chunk->arena, &mark);
    return status;
}

/* ---- pass 1: the rows that the transaction has left ---- */

static bool rows_equal(struct undoer *undoer, struct slice a, struct slice b) {
    return row_equal(undoer->chunk.table->layout, a, b, undoer->execution->context->waiter,
                     undoer->execution->eval->arena);
}

static enum status on_present_row(struct undoer *undoer, uint32_t at, struct slice row) {
    if (rows_equal(undoer, row, undoer->chunk.writes[at].row)) undoer->marks[at] |= MARK_UNCHANGED;
    return STATUS_OK;
}

static bool changes_unique_key(const struct table *table, const struct row_write *write,
                               struct arena *arena) {
    for (uint32_t i = 1; i < table->definition->index_count; i++) {
        const struct index_definition *index = &table->definition->indexes[i];
        for (uint32_t j = 0; index->kind == INDEX_UNIQUE && j < index->part_count; j++) {
            const uint32_t column = index->parts[j].column;
            const struct value a = row_value(table->layout, write->row, column, arena),
                               b = row_value(table->layout, write->old_row, column, arena);
            if (!row_values_identical(&a, &b)) return true;
        }
    }
    return false;
}

/* Replaces a row of the chunk by `before`, or deletes it if that is empty. */
static enum status row_restore(struct undoer *undoer, uint32_t at, struct slice before) {
    struct dml_batch *batch = &undoer->batch;
    struct row_write write = {.kind = before.size == 0 ? ROW_DELETE : ROW_UPDATE,
                              .row = before,
                              .old_row = undoer->chunk.writes[at].row};
    undoer->marks[at] |= MARK_DONE;
    undoer->has_updates |= write.kind == ROW_UPDATE;
    if (write.kind == ROW_UPDATE && rows_equal(undoer, before, write.old_row)) return STATUS_OK;
    if ((undoer->marks[at] & MARK_UNCHANGED) == 0) { /* UNDO-1 */
        conflict_add(undoer, write.old_row);
        return STATUS_OK;
    }
    const bool moves = write.kind == ROW_UPDATE &&
                       changes_unique_key(batch->table, &write, undoer->execution->eval->arena);
    const enum status status =
        moves ? write_keep(&undoer->moved, &write) : write_note(undoer, &write);
    if (status != STATUS_OK) return status;
    if (moves) write = (struct row_write){.kind = ROW_DELETE, .old_row = write.old_row};
    write.row = row_copy(batch, write.row);
    dml_batch_add(batch, &write);
    return dml_batch_is_full(batch) ? dml_batch_flush(batch, WRITE_PART) : STATUS_OK;
}

static enum status chunk_take_back(struct undoer *undoer) {
    enum status status = chunk_look_up(undoer, undoer->chunk.table, 0, on_present_row);
    if (status == STATUS_OK) status = chunk_look_up(undoer, undoer->before, 0, row_restore);
    for (uint32_t i = 0; i < undoer->chunk.count && status == STATUS_OK; i++)
        if ((undoer->marks[i] & MARK_DONE) == 0) status = row_restore(undoer, i, SLICE_EMPTY);
    return status == STATUS_OK ? dml_batch_flush(&undoer->batch, WRITE_PART) : status;
}

/* ---- inserts ---- */

/* Handles a row whose unique key another row has taken since. A row that pass 1 has deleted is
 * inserted again as it was. */
static enum status duplicate_skip(struct undoer *undoer, const struct row_write *write) {
    struct execution *execution = undoer->execution;
    enum status status = STATUS_DUPLICATE;
    if (undoer->undo->skips_conflicts || undoer->conflict_count > 0) {
        conflict_add(undoer, write->row);
        if (write->kind == ROW_INSERT || !undoer->undo->skips_conflicts) return STATUS_OK;
        const struct row_write again = {.kind = ROW_INSERT, .row = write->old_row};
        status = dml_write(&undoer->batch, &(struct write_spec){.writes = &again, .count = 1});
    }
    if (status != STATUS_DUPLICATE) return status;
    return dml_duplicate_error(execution, txn_error(execution->context->txn), SLICE_EMPTY);
}

/* Inserts the new rows of some writes, all or none. It leaves DUPLICATE unreported. */
static enum status piece_insert(struct undoer *undoer, const struct row_write *writes,
                                uint32_t count) {
    exec_free_temporaries(undoer->execution);
    struct row_write *inserts =
        arena_array(undoer->execution->eval->arena, struct row_write, count);
    for (uint32_t i = 0; i < count; i++)
        inserts[i] = (struct row_write){.kind = ROW_INSERT, .row = writes[i].row};
    enum status status =
        dml_write(&undoer->batch, &(struct write_spec){.writes = inserts, .count = count});
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++)
        status = write_note(undoer, &writes[i]);
    return status;
}

/* After a duplicate, the pieces begin with one row and double, as in dml_batch_send. */
static enum status rows_put_back(struct undoer *undoer, const struct dml_batch *rows) {
    const uint32_t most = dml_batch_rows_max(rows);
    enum status status = STATUS_OK;
    for (uint32_t at = 0, piece = most; at < rows->count && status == STATUS_OK;) {
        const uint32_t count = MIN(piece, rows->count - at);
        status = piece_insert(undoer, rows->writes + at, count);
        piece = status == STATUS_OK ? MIN(2 * piece, most) : 1;
        if (status == STATUS_OK)
            at += count;
        else if (status == STATUS_DUPLICATE)
            status = count > 1 ? STATUS_OK : duplicate_skip(undoer, &rows->writes[at++]);
    }
    return status;
}

/* ---- pass 2: the rows that the transaction has deleted ---- */

static enum status on_taken_key(struct undoer *undoer, uint32_t at, struct slice row) {
    (void)row;
    undoer->marks[at] = MARK_DONE;
    return STATUS_OK;
}

/* Removes the rows from the chunk whose keys `table` has. In the present one they are conflicts. */
static enum status chunk_drop_taken(struct undoer *undoer, const struct table *table) {
    struct dml_batch *chunk = &undoer->chunk;
    uint32_t kept = 0;
    const enum status status = chunk_look_up(undoer, table, READ_KEYS_ONLY, on_taken_key);
    for (uint32_t i = 0; i < chunk->count; i++) {
        if (undoer->marks[i] == 0)
            chunk->writes[kept++] = chunk->writes[i];
        else if (table == chunk->table)
            conflict_add(undoer, chunk->writes[i].row);
        undoer->marks[i] = 0;
    }
    chunk->count = kept;
    return status;
}

/* Conflicts are rare, so the present rows are looked up only after a duplicate. */
static enum status chunk_bring_back(struct undoer *undoer) {
    struct dml_batch *chunk = &undoer->chunk;
    enum status status = undoer->has_updates ? chunk_drop_taken(undoer, undoer->after) : STATUS_OK;
    if (status != STATUS_OK || chunk->count == 0) return status;
    status = piece_insert(undoer, chunk->writes, chunk->count);
    if (status != STATUS_DUPLICATE) return status;
    status = chunk_drop_taken(undoer, chunk->table);
    return status == STATUS_OK ? rows_put_back(undoer, chunk) : status;
}

/* ---- tables ---- */

static enum status chunk_finish(struct undoer *undoer) {
    struct dml_batch *chunk = &undoer->chunk;
    if (chunk->count == 0) return STATUS_OK;
    undoer->marks = arena_alloc_zeroed(chunk->arena, chunk->count);
    const enum status status =
        chunk->writes[0].kind == ROW_INSERT ? chunk_bring_back(undoer) : chunk_take_back(undoer);
    batch_clear(chunk);
    return status;
}

static enum status chunk_add(struct undoer *undoer, enum row_write_kind kind, struct slice row) {
    struct dml_batch *chunk = &undoer->chunk;
    dml_batch_add(chunk, &(struct row_write){.kind = kind, .row = row_copy(chunk, row)});
    return dml_batch_is_full(chunk) ? chunk_finish(undoer) : STATUS_OK;
}

static enum status on_row_after(struct undoer *undoer, uint32_t at, struct slice row) {
    (void)at;
    return chunk_add(undoer, ROW_UPDATE, row);
}

static enum status on_row_before(struct undoer *undoer, uint32_t at, struct slice row) {
    (void)at;
    return chunk_add(undoer, ROW_INSERT, row);
}

/* Scans the transaction's rows at a point, in the key order that the locking lookups need. */
static enum status pass_run(struct undoer *undoer, const struct past *past, row_visitor *on_row) {
    const struct undo *undo = undoer->undo;
    struct arena *arena = exec_arena_open(undoer->execution);
    const struct table *then =
        schema_table_by_id(past_schema(past), undoer->batch.table->definition->id);
    struct buffer positions = buffer_of(arena);
    scan_add_range(&positions, &(struct pack_range){.flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE});
    const struct past_commit commit = {undo->timestamp, undo->detail->positions,
                                       undo->detail->position_count};
    const struct scan_spec spec = {.table = past_table_changed_by(past, then, commit, arena),
                                   .position_kind = POSITION_RANGES,
                                   .positions = buffer_slice(&positions),
                                   .position_count = 1,
                                   .order = SCAN_INDEX_ORDER,
                                   .reads_ahead = 1,
                                   .expiry = &all_rows};
    const enum status status = rows_visit(undoer, &spec, on_row, arena);
    arena_reset(arena);
    return status == STATUS_OK ? chunk_finish(undoer) : status;
}

static bool is_violation(const struct diagnostics *diagnostics) {
    return diagnostics->error.number == ER_NO_REFERENCED_ROW_2 ||
           diagnostics->error.number == ER_ROW_IS_REFERENCED_2;
}

/* Adds the first row that violates a foreign key to the error. Another failure replaces that. */
static enum status violation_name(struct undoer *undoer, const struct dml_batch *writes) {
    struct diagnostics *diagnostics = undoer->execution->eval->diagnostics;
    const enum mysql_error number = (enum mysql_error)diagnostics->error.number;
    const char *message = arena_text(undoer->execution->arena, diagnostics->error.message);
    struct dml_batch part = *writes;
    for (uint32_t count = writes->count; count > 1;) {
        part.count = count / 2;
        diagnostics_clear(diagnostics);
        const enum status status = dml_foreign_keys_verify(&part);
        if (status != STATUS_OK && !is_violation(diagnostics))
            return exec_report_failure(undoer->execution, status);
        const bool is_later = status == STATUS_OK;
        part.writes += is_later ? part.count : 0;
        count = is_later ? count - part.count : part.count;
    }
    undoer->batch.table = writes->table;
    undoer->conflict_count = undoer->conflict_names.size = 0;
    conflict_add(undoer, part.writes->kind == ROW_DELETE ? part.writes->old_row : part.writes->row);
    diagnostics_clear(diagnostics);
    return diagnostics_error_text(
        diagnostics, number, "Cannot undo the row %s. %s",
        arena_text(undoer->execution->arena, buffer_slice(&undoer->conflict_names)), message);
}

static enum status keys_verify(struct undoer *undoer, const struct dml_batch *writes) {
    enum status status = dml_foreign_keys_verify(writes);
    if (status != STATUS_OK) status = exec_report_failure(undoer->execution, status);
    return status == STATUS_INVALID && is_violation(undoer->execution->eval->diagnostics)
               ? violation_name(undoer, writes)
               : status;
}

/* Passes all writes of a batch that may have spilled to `undo_step`, and empties it. */
static enum status kept_drain(struct undoer *undoer, struct dml_batch *kept,
                              enum status (*undo_step)(struct undoer *, const struct dml_batch *)) {
    enum status status;
    do {
        status = kept->count == 0 ? STATUS_OK : undo_step(undoer, kept);
        batch_clear(kept);
    } while (status == STATUS_OK && (status = dml_batch_read_spilled(kept)) == STATUS_OK);
    return status == STATUS_END ? STATUS_OK : status;
}

static void batch_open(struct dml_batch *batch, struct execution *execution,
                       const struct table *table) {
    dml_batch_open(batch, execution, table);
    batch->arena = exec_arena_open(execution);
    batch->is_verbatim = true;
}

static enum status table_undo(struct undoer *undoer, const struct past_changed_table *changed) {
    struct execution *execution = undoer->execution;
    const struct undo *undo = undoer->undo;
    const struct table *table = undoer->unchecked->table;
    batch_open(&undoer->chunk, execution, table);
    batch_open(&undoer->batch, execution, table);
    batch_open(&undoer->moved, execution, table);
    undoer->before = past_table(
        undo->before, schema_table_by_id(past_schema(undo->before), changed->id), execution->arena);
    undoer->after = past_table(
        undo->after, schema_table_by_id(past_schema(undo->after), changed->id), execution->arena);
    undoer->has_updates = false;
    enum status status = STATUS_OK;
    if (changed->writes & PAST_LEAVES_ROWS) status = pass_run(undoer, undo->after, on_row_after);
    if (status == STATUS_OK) status = kept_drain(undoer, &undoer->moved, rows_put_back);
    if (status == STATUS_OK && (changed->writes & PAST_REMOVES_KEYS))
        status = pass_run(undoer, undo->before, on_row_before);
    return status;
}

/* UNDO-4. Encodes the parts of a definition on which the validity of a stored row depends. */
static struct slice row_rules_of(const struct table *table, struct arena *arena) {
    struct table_definition rules = *table->definition;
    struct check_definition *checks =
        arena_array(arena, struct check_definition, rules.check_count);
    struct column_definition *columns =
        arena_array(arena, struct column_definition, rules.column_count);
    struct buffer out = buffer_of(arena);
    for (uint32_t i = 0; i < rules.column_count; i++) {
        const struct column_definition *column = &rules.columns[i];
        columns[i] = (struct column_definition){
            .name = column->name,
            .type = column->type,
            .options = column->options & ~(COLUMN_ON_UPDATE_NOW | COLUMN_INVISIBLE),
            .id = table_column_id(&rules, i),
            .absent_value = column->absent_value,
            .default_text =
                column->options & COLUMN_GENERATED ? column->default_text : SLICE_EMPTY};
    }
    for (uint32_t i = 0; i < rules.check_count; i++) {
        checks[i] = rules.checks[i];
        checks[i].name = SLICE_EMPTY;
    }
    rules.checks = checks;
    rules.columns = columns;
    rules.database = rules.name = rules.comment = SLICE_EMPTY;
    rules.schema_version = rules.auto_increment = 0;
    rules.index_count = 1;
    rules.foreign_key_count = rules.spatial_key_count = 0;
    table_encode(&rules, &out);
    return buffer_slice(&out);
}

static bool table_is_as_at(const struct past *past, const struct table *now, struct arena *arena) {
    const struct table *then = schema_table_by_id(past_schema(past), now->definition->id);
    return then != NULL && slice_equal(row_rules_of(then, arena), row_rules_of(now, arena));
}

static enum status table_open(struct undoer *undoer, const struct past_changed_table *changed) {
    struct execution *execution = undoer->execution;
    struct arena *arena = execution->eval->arena;
    const struct table *table = schema_table_by_id(execution->context->schema, changed->id);
    exec_free_temporaries(execution);
    if (table == NULL || !table_is_as_at(undoer->undo->before, table, arena) ||
        !table_is_as_at(undoer->undo->after, table, arena))
        return dml_undo_refuse_table(execution->eval->diagnostics, changed);
    batch_open(undoer->unchecked, execution, table);
    undoer->unchecked->foreign_keys = dml_foreign_keys_open(execution, table, NULL);
    return exec_yield(execution);
}

enum status dml_undo_refuse_table(struct diagnostics *diagnostics,
                                  const struct past_changed_table *table) {
    return diagnostics_error_text(
        diagnostics, ER_TABLE_DEF_CHANGED,
        "Table '%s.%s' has been altered, truncated or dropped since the transaction; read its "
        "former rows with AS OF TIMESTAMP and the time in tessera.recent_changes",
        arena_text(diagnostics->arena, table->database),
        arena_text(diagnostics->arena, table->name));
}

static enum status run(struct execution *execution, const struct undo *undo) {
    const struct past_detail *detail = undo->detail;
    struct undoer undoer = {
        .execution = execution, .undo = undo, .conflict_names = buffer_of(execution->arena)};
    struct dml_batch *unchecked =
        arena_array(execution->arena, struct dml_batch, detail->table_count);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < detail->table_count && status == STATUS_OK; i++) {
        undoer.unchecked = &unchecked[i];
        status = table_open(&undoer, &detail->tables[i]);
    }
    for (uint32_t i = 0; i < detail->table_count && status == STATUS_OK; i++) {
        undoer.unchecked = &unchecked[i];
        status = table_undo(&undoer, &detail->tables[i]);
    }
    if (status == STATUS_OK) status = conflicts_report(&undoer);
    for (uint32_t i = 0; i < detail->table_count && status == STATUS_OK; i++)
        status = kept_drain(&undoer, &unchecked[i], keys_verify);
    return status;
}

enum status dml_undo(struct exec_context *context, const struct undo *undo) {
    struct execution execution;
    if (undo->detail == NULL) return STATUS_OK;
    context->fire = NULL;
    *undo->rows_done = 0;
    enum status status = execution_open(&execution, context);
    if (status == STATUS_OK) status = run(&execution, undo);
    execution_close(&execution);
    return status;
}
