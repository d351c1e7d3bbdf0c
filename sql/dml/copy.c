/* copy.c: writes the rows of an ALTER by copy, one transaction for each batch.
 *
 *     read at one snapshot --> batch | batch | batch
 *
 * No client can see the new table before the copy is complete, so a failed copy needs no rollback:
 * the new table is dropped. A batch whose transaction certainly aborted, after a deadlock or a
 * failover, is written again. A batch with an unknown outcome fails the copy.
 */
#include "sql/dml/copy.h"
#include "sql/dml/foreign_key.h"

#define PIECE_ATTEMPTS_MAX 20

static enum status piece_write(struct dml_batch *batch, struct exec_copy *copy) {
    struct write_spec spec = {.table = batch->table,
                              .writes = batch->writes,
                              .count = batch->count,
                              .extent = WRITE_PART};
    txn_begin_statement(copy->txn);
    const struct dml_sending sending = {copy->txn, batch->foreign_keys, batch->arena, NULL};
    enum status status = dml_send(&sending, &spec);
    if (status != STATUS_DUPLICATE) return status;
    return dml_duplicate_error(batch->execution, txn_error(copy->txn), copy->shown_table);
}

static enum status piece_try(struct dml_batch *batch, struct exec_copy *copy) {
    const struct exec_context *context = batch->execution->context;
    struct txn_options options = {.isolation = ISOLATION_REPEATABLE_READ,
                                  .kind = TXN_EXPLICIT,
                                  .lock_wait_ms = copy->lock_wait_ms,
                                  .session_floor = copy->floor};
    copy->txn = txn_open(context->cluster, context->waiter, &options);
    enum status status = piece_write(batch, copy);
    if (status == STATUS_OK)
        status = txn_commit(copy->txn, &copy->floor);
    else
        txn_rollback(copy->txn, &copy->floor);
    copy->txn = NULL;
    return status;
}

enum status dml_copy_flush(struct dml_batch *batch, struct exec_copy *copy) {
    enum status status = STATUS_OK;
    if (batch->count == 0) return STATUS_OK;
    for (uint32_t i = 0; i < PIECE_ATTEMPTS_MAX; i++) {
        status = piece_try(batch, copy);
        if (status != STATUS_ABORTED && status != STATUS_DEADLOCK) break;
    }
    if (status != STATUS_OK) return exec_report_failure(batch->execution, status);
    copy->row_count += batch->count;
    *copy->rows_done += batch->count;
    batch->written += batch->count;
    batch->first_row += batch->count;
    batch->count = 0;
    batch->bytes = 0;
    return STATUS_OK;
}
