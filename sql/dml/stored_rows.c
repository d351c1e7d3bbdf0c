/* stored_rows.c: inserts the rows of a backup with all their values, also the hidden ones (B2).
 *
 * No expression, CHECK constraint, foreign key or trigger is evaluated, because their results
 * depended on the writer's session and on the other tables of that time. The entries of indexes
 * follow from the stored values alone.
 *
 *   (STORED-ROWS-1) The bytes are untrusted. Each row is verified against the table's layout, and
 *       it and its JSON documents are encoded again, so that the shards get the canonical form.
 */
#include "sql/dml/stored_rows.h"

#include "base/planted.h"
#include "row/json/json.h"
#include "row/text/collation.h"
#include "sql/dml/private.h"

static enum status json_rewrite(struct waiter *waiter, struct arena *arena,
                                struct value *value_io) {
    struct json_reading reading = {.waiter = waiter, .is_normal = true};
    struct json document;
    const enum status status = json_read(value_slice(value_io), arena, &reading, &document);
    if (status == STATUS_FULL || status == STATUS_CANCELLED) return status;
    if (status != STATUS_OK) return STATUS_CORRUPT;
    *value_io = json_value(&document, arena);
    return STATUS_OK;
}

/* Returns whether a string has a native form, which the binlog and the clients rely on. */
static bool string_is_native(const struct value *value, struct arena *arena) {
    const uint8_t charset = collation_charset(value->collation)->id;
    struct slice bytes;
    return !charset_is_recoded(charset) ||
           charset_convert(charset, CHARSET_BINARY, value_slice(value), arena, &bytes) == STATUS_OK;
}

/* STORED-ROWS-1 */
static enum status row_add(struct dml_batch *batch, struct slice row, struct value *values) {
    struct execution *execution = batch->execution;
    const struct row_layout *layout = batch->table->layout;
    struct arena *arena = execution->eval->arena;
    struct row_write write = {.kind = ROW_INSERT};
    enum status status = row_verify(layout, row);
    if (status == STATUS_OK) row_values(layout, row, arena, values);
    for (uint32_t i = 0; i < layout->column_count && status == STATUS_OK; i++) {
        if (values[i].kind == VALUE_STRING && !string_is_native(&values[i], arena))
            return STATUS_CORRUPT;
        if (values[i].kind == VALUE_JSON)
            status = json_rewrite(execution->context->waiter, arena, &values[i]);
    }
    if (status == STATUS_OK && PLANTED(RESTORE_COMPUTES))
        status = dml_generate(execution, batch->table->definition,
                              &execution->context->plan->bound->insert->generated, DML_NULL_ZERO,
                              values);
    if (status == STATUS_OK)
        status = dml_encode_row(execution, batch->table, values, batch->arena, &write.row);
    if (status == STATUS_OK) dml_batch_add(batch, &write);
    return status;
}

static enum status run(struct execution *execution, const struct stored_rows *stored) {
    const struct table *table = execution->context->plan->bound->insert->table->base;
    struct value *values = arena_array(execution->arena, struct value, table->layout->column_count);
    struct dml_batch batch;
    enum status status = STATUS_OK;
    dml_batch_open(&batch, execution, table);
    batch.is_verbatim = true;
    batch.arena = exec_arena_open(execution);
    for (uint32_t i = 0; i < stored->count && status == STATUS_OK; i++) {
        status = row_add(&batch, stored->rows[i], values);
        if (status == STATUS_CORRUPT)
            return diagnostics_error_text(execution->eval->diagnostics, ER_WRONG_ARGUMENTS,
                                          "Row %llu is damaged, or is not a row of this table",
                                          (unsigned long long)stored->earlier_count + i + 1);
        if (status != STATUS_OK) return exec_report_failure(execution, status);
        exec_free_temporaries(execution);
        status =
            dml_batch_is_full(&batch) ? dml_batch_flush(&batch, WRITE_PART) : exec_yield(execution);
    }
    return status == STATUS_OK ? dml_batch_flush(&batch, WRITE_PART) : status;
}

enum status dml_insert_stored(struct exec_context *context, const struct stored_rows *stored) {
    struct execution execution;
    context->fire = NULL;
    enum status status = execution_open(&execution, context);
    if (status == STATUS_OK) status = run(&execution, stored);
    execution_close(&execution);
    return status;
}
