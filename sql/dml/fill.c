/* fill.c: the transactions in which CREATE TABLE .. SELECT writes its rows. */
#include "sql/dml/fill.h"

#include "cluster/txn_options.h"
#include "sql/dml/private.h"

#define PIECE_BYTES          (2 * MIB)
#define ENTRY_OVERHEAD_BYTES 128 /* This suffices for a row or a unique key, with its lock. */
#define KEY_GROWTH           2   /* A key may take this many times the bytes of its values. */
#define LISTED_KEY_BYTES     6   /* This is a short word in a FULLTEXT index. */

static uint64_t key_bytes(const struct dml_batch *batch, const struct index_definition *index) {
    const struct column_definition *columns = batch->table->definition->columns;
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < index->part_count; i++)
        bytes += column_type_bytes_max(&columns[index->parts[i].column].type);
    return KEY_GROWTH * MIN(bytes, (uint64_t)batch->bytes / MAX(batch->count, 1u));
}

struct txn *dml_fill_add(const struct exec_context *context, const struct dml_batch *batch) {
    struct dml_fill *fill = context->fill;
    const struct table_definition *table = batch->table->definition;
    const uint64_t entry_bytes = ENTRY_OVERHEAD_BYTES + key_bytes(batch, table_primary(table));
    fill->bytes += batch->bytes + batch->count * entry_bytes;
    for (uint32_t i = 1; i < table->index_count; i++)
        fill->bytes += index_has_key_list(&table->indexes[i])
                           ? batch->bytes / LISTED_KEY_BYTES * entry_bytes
                           : batch->count * (entry_bytes + key_bytes(batch, &table->indexes[i]));
    if (fill->txn == NULL) fill->txn = txn_open_writer(context->txn);
    return fill->txn;
}

bool dml_fill_is_due(struct dml_fill *fill) {
    if (fill->bytes < PIECE_BYTES) return false;
    if (fill->bytes_max == 0) fill->bytes_max = fill->measure(fill->session);
    return fill->bytes >= fill->bytes_max;
}

enum status dml_fill_commit(struct execution *execution) {
    const struct exec_context *context = execution->context;
    struct dml_fill *fill = context->fill;
    if (txn_has_conflict(context->txn)) return STATUS_LOCK_TIMEOUT; /* LOCK-ORDER-3 */
    txn_forbid_restart(context->txn);
    struct txn *piece = fill->txn;
    *fill = (struct dml_fill){
        .bytes_max = PIECE_BYTES, .txn = txn_open_writer(piece), .has_committed = true};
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
    fill->bytes = 0;
}
