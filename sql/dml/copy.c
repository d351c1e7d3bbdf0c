/* copy.c: writes the rows of an ALTER by copy, one transaction for each batch.
 *
 *     read at one snapshot --> batch | batch | batch
 *
 * No client can see the new table before the copy is complete, so a failed copy needs no rollback:
 * the new table is dropped. A batch whose transaction certainly aborted, after a deadlock or a
 * failover, is written again. A batch with an unknown outcome fails the copy.
 */
#include "sql/dml/copy.h"
#include "base/backoff.h"
#include "cluster/cluster.h"
#include "cluster/txn_options.h"
#include "sql/dml/ring.h"

#define PIECE_ATTEMPTS_MAX 20
/* The pause after an abort doubles between these bounds. Without it, all attempts could fail during
 * one failover. */
#define PAUSE_US_MIN 1000u
#define PAUSE_US_MAX 500000u

static enum status piece_write(struct dml_batch *batch, struct exec_copy *copy) {
    struct write_spec spec = {.table = batch->table,
                              .writes = batch->writes,
                              .count = batch->count,
                              .extent = WRITE_PART};
    txn_begin_statement(copy->txn);
    const struct dml_sending sending = {copy->txn, batch->foreign_keys, batch->arena, NULL};
    enum status status = dml_ring_send(batch, &sending, &spec);
    if (status != STATUS_DUPLICATE) return status;
    return dml_duplicate_error(batch->execution, txn_error(copy->txn), copy->shown_table);
}

static enum status piece_try(struct dml_batch *batch, struct exec_copy *copy) {
    const struct exec_context *context = batch->execution->context;
    struct txn_options options = {.isolation = ISOLATION_REPEATABLE_READ,
                                  .kind = TXN_EXPLICIT,
                                  .awaits_sync = true,
                                  .lock_wait_ms = copy->lock_wait_ms,
                                  .fault_out = copy->fault,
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
    const struct exec_context *context = batch->execution->context;
    for (uint32_t i = 0;; i++) {
        status = piece_try(batch, copy);
        if (status != STATUS_ABORTED && status != STATUS_DEADLOCK) break;
        if (i + 1 == PIECE_ATTEMPTS_MAX) break;
        uint64_t until_us = context->waiter->now_us + backoff_at(i, PAUSE_US_MIN, PAUSE_US_MAX);
        status = cluster_wait_change(context->cluster, context->waiter, WAIT_RETRY, until_us);
        if (status != STATUS_OK) break;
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
