/* fill.c: the transactions in which CREATE TABLE .. SELECT writes its rows. */
#include "sql/dml/fill.h"

#include "cluster/txn_options.h"
#include "sql/dml/private.h"

/* A piece ends with the batch that reaches one of these sizes. */
#define PIECE_ROWS  4000
#define PIECE_BYTES MIB

struct txn *dml_fill_add(const struct exec_context *context, uint32_t row_count, size_t bytes) {
    struct dml_fill *fill = context->fill;
    if (fill->txn == NULL) fill->txn = txn_open_writer(context->txn);
    fill->row_count += row_count;
    fill->bytes += bytes;
    return fill->txn;
}

bool dml_fill_is_due(const struct dml_fill *fill) {
    return fill->row_count >= PIECE_ROWS || fill->bytes >= PIECE_BYTES;
}

enum status dml_fill_commit(struct execution *execution) {
    const struct exec_context *context = execution->context;
    struct dml_fill *fill = context->fill;
    if (txn_has_conflict(context->txn)) return STATUS_LOCK_TIMEOUT; /* LOCK-ORDER-3 */
    txn_forbid_restart(context->txn);
    struct txn *piece = fill->txn;
    *fill = (struct dml_fill){.txn = txn_open_writer(piece), .has_committed = true};
    enum status status = txn_commit(piece, &fill->floor);
    /* The table is dropped in either case, so the statement has certainly failed. */
    if (status == STATUS_UNKNOWN_OUTCOME) status = STATUS_ABORTED;
    return status == STATUS_OK ? STATUS_OK : exec_report_failure(execution, status);
}

void dml_fill_close(struct dml_fill *fill) {
    if (fill->txn == NULL) return;
    txn_abort_and_wait(fill->txn);
    txn_rollback(fill->txn, &fill->floor);
    fill->txn = NULL;
    fill->row_count = fill->bytes = 0;
}
