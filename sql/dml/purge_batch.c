/* purge_batch.c: deletes one batch of a table's expired rows in one shard (X17).
 *
 * A batch ends when it is full or has made a few requests, so its transaction is short whether the
 * expired rows are dense or rare. In a table without unique indexes, the deletes and the commit are
 * one request.
 *
 *   (PURGE-BATCH-1) A background batch never waits for a lock, so it is in no deadlock.
 *       It leaves out a row if that row or one of its unique keys is locked.
 *   (PURGE-BATCH-2) The delete of a long row keeps all its parts in the shard's memory (L11), but
 *       the search sees only stubs. A batch leaves surplus long rows to the next one, because a
 *       batch that does not fit would fail in every pass.
 */
#include "sql/dml/purge_batch.h"

#include "cluster/cluster.h"
#include "row/format/stub.h"
#include "sql/dml/foreign_key.h"

#define BATCH_ROWS     1000
#define BATCH_BYTES    MIB
#define BATCH_REQUESTS 20
/* A batch gives up its rows after it has met so many locked unique keys. */
#define LOCKED_KEYS_MAX 16

static enum status lock_rows(struct execution *execution, const struct table *table,
                             struct purge_batch *batch, struct write_list *deletes) {
    const struct exec_context *context = execution->context;
    const struct expired_search search = {
        .table = table,
        .shard = batch->shard,
        .wait_policy = batch->kind == PURGE_IN_BACKGROUND ? WAIT_SKIP_LOCKED : WAIT_TIMEOUT,
        .time_us = batch->time_us,
        .allowance_us = batch->allowance_us};
    const uint32_t rows_max = cluster_batch_rows(context->cluster, BATCH_ROWS);
    enum status status = STATUS_OK;
    while (status == STATUS_OK && !batch->until.is_at_end && !batch->is_full &&
           batch->request_count < BATCH_REQUESTS) {
        status = txn_lock_expired(context->txn, &search, &batch->until, execution->arena, deletes);
        batch->request_count++;
        batch->is_full = deletes->count >= rows_max || deletes->bytes >= BATCH_BYTES;
    }
    return status;
}

/* Returns how many of the deletes the batch can take (PURGE-BATCH-2). */
static uint32_t count_fitting(const struct table *table, const struct write_list *deletes) {
    uint32_t count = 0;
    for (size_t bytes = 0; count < deletes->count && bytes < BATCH_BYTES; count++) {
        if (!row_is_stub(deletes->items[count].old_row)) continue;
        const struct stub stub = stub_open(deletes->items[count].old_row);
        bytes += stub_whole_bytes(&stub, table->layout, NULL);
    }
    return count;
}

/* Sends the deletes, and removes those from the list that meet a lock (PURGE-BATCH-1). */
static enum status send_unblocked(const struct dml_sending *sending, struct write_spec spec,
                                  struct write_list *deletes) {
    for (uint32_t i = 0; i < LOCKED_KEYS_MAX && deletes->count > 0; i++) {
        spec.count = deletes->count;
        txn_begin_attempt(sending->txn);
        const enum status status = dml_send(sending, &spec);
        if (status != STATUS_LOCK_NOWAIT) {
            txn_end_attempt(sending->txn);
            return status;
        }
        txn_undo_attempt(sending->txn);
        deletes->items[txn_error(sending->txn)->op] = deletes->items[--deletes->count];
    }
    deletes->count = 0;
    return STATUS_OK;
}

static enum status delete_rows(struct execution *execution, const struct table *table,
                               enum purge_kind kind, struct write_list *deletes) {
    const struct exec_context *context = execution->context;
    struct dml_sending sending = {.txn = context->txn, .arena = execution->arena};
    if (table->definition->shadow != NULL) sending.mirror = dml_mirror_open(execution, table);
    struct write_spec spec = {.table = table,
                              .writes = deletes->items,
                              .count = deletes->count,
                              .extent =
                                  context->statement_extent ? WRITE_WHOLE_STATEMENT : WRITE_PART};
    const enum status status = dml_logging_prepare(dml_logging_open(execution, table), &spec);
    if (status != STATUS_OK) return status;
    return kind == PURGE_IN_BACKGROUND ? send_unblocked(&sending, spec, deletes)
                                       : dml_send(&sending, &spec);
}

static enum status run(struct execution *execution, struct purge_batch *batch) {
    const struct table *table = execution->context->plan->bound->modify->targets[0].table->base;
    struct write_list deletes = {0};
    batch->until = batch->from;
    batch->until.is_at_end |= !table_expires(table->definition);
    batch->request_count = 0;
    batch->is_full = false;
    enum status status = lock_rows(execution, table, batch, &deletes);
    const uint32_t fitting_count = count_fitting(table, &deletes);
    const bool has_surplus = fitting_count < deletes.count;
    deletes.count = fitting_count;
    if (status == STATUS_OK && deletes.count > 0)
        status = delete_rows(execution, table, batch->kind, &deletes);
    if (status != STATUS_OK) return exec_report_failure(execution, status);
    if (has_surplus &&
        deletes.count > 0) { /* Without progress, the next batch would be the same. */
        batch->until = batch->from;
        batch->is_full = true;
    }
    batch->until.entry = arena_copy(batch->arena, batch->until.entry);
    batch->deleted_count = deletes.count;
    return STATUS_OK;
}

enum status dml_purge(struct exec_context *context, struct purge_batch *batch) {
    struct execution execution;
    enum status status = execution_open(&execution, context);
    if (status == STATUS_OK) status = run(&execution, batch);
    execution_close(&execution);
    return status;
}
