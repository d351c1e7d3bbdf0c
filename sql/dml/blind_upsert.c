/* blind_upsert.c: the upserts that write their rows without reading the old ones (X23).
 *
 * The planner has found that the proposed row is also the result of a conflict (plan/upsert.c). The
 * shards then insert or overwrite each row, and report how many rows they found and changed.
 *
 *   (BLIND-UPSERT-1) The rows, counts, warnings and locks are those of on_duplicate.c. A batch for
 *       which that is not certain goes there instead.
 */
#include "sql/dml/insert.h"

/* Returns whether the AUTO_INCREMENT values of the batch and of later ones are the same whichever
 * rows conflict (ON-DUPLICATE-6). */
static bool counters_are_settled(const struct insertion *insertion) {
    const struct dml_batch *batch = &insertion->batch;
    if (insertion->counter_column < 0) return true;
    if (insertion->plan->query != NULL || batch->count != insertion->plan->row_count) return false;
    for (uint32_t i = 0; i < batch->count; i++)
        if (batch->writes[i].needs_counter) return false;
    return true;
}

static bool batch_is_suitable(struct insertion *insertion) {
    const struct execution *execution = insertion->execution;
    const struct exec_context *context = execution->context;
    /* An update evaluates the row's expressions again, and would repeat their warnings. */
    if (!insertion->plan->is_replace && execution->eval->diagnostics->warning_count > 0)
        return false;
    return insertion->batch.count > 0 && context->copy == NULL && context->fill == NULL &&
           counters_are_settled(insertion) && !dml_batch_needs_old_rows(&insertion->batch);
}

static enum status note_counters(struct insertion *insertion) {
    if (insertion->counter_column < 0) return STATUS_OK;
    const uint32_t column = (uint32_t)insertion->counter_column;
    struct value *own = &insertion->values[column];
    for (uint32_t i = 0; i < insertion->batch.count; i++) {
        *own = row_value(insertion->table->layout, insertion->batch.writes[i].row, column,
                         insertion->execution->eval->arena);
        const enum status status = insertion_fill_counter(insertion, own);
        if (status != STATUS_OK) return status;
    }
    return insertion_raise_counter(insertion);
}

/* DML-INSERT-3 */
static void note_counts(struct insertion *insertion, const struct write_upsert *upsert) {
    struct dml_batch *batch = &insertion->batch;
    if (insertion->plan->is_replace) {
        batch->written += batch->count;
        insertion->deleted += upsert->changed;
    } else {
        batch->written += batch->count - upsert->found;
        insertion->touched += upsert->found;
        insertion->updated += upsert->changed;
    }
}

enum status insertion_upsert_blindly(struct insertion *insertion, enum write_extent extent) {
    const struct exec_context *context = insertion->execution->context;
    struct dml_batch *batch = &insertion->batch;
    if (insertion->blind_mode == UPSERT_NONE || !batch_is_suitable(insertion))
        return STATUS_UNSUPPORTED;
    struct write_upsert upsert = {.mode = insertion->blind_mode,
                                  .needs_counts = !context->ignores_row_counts};
    struct write_spec spec = {.table = insertion->table,
                              .writes = batch->writes,
                              .count = batch->count,
                              .extent = extent,
                              .upsert = &upsert};
    exec_scope_clear(insertion->execution, &insertion->row_scope);
    exec_scope_enter(insertion->execution, &insertion->row_scope);
    enum status status = STATUS_UNSUPPORTED;
    if (txn_may_upsert(context->txn, &spec, insertion->execution->eval->arena)) {
        status = note_counters(insertion);
        if (status == STATUS_OK) status = dml_write(batch, &spec);
        /* The shards would probably refuse later batches too, after locking their rows. */
        if (status == STATUS_UNSUPPORTED) insertion->blind_mode = UPSERT_NONE;
    }
    exec_scope_leave(insertion->execution, &insertion->row_scope);
    if (status == STATUS_OK) note_counts(insertion, &upsert);
    return status;
}
