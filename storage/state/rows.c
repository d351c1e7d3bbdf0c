/* rows.c: applies the row changes of a log record as committed versions. */
#include "base/planted.h"
#include "storage/rows/fragment_persist.h"
#include "storage/state/state.h"
#include "wire/record.h"

enum status shard_apply_ops(struct shard *shard, struct slice ops, uint64_t timestamp,
                            uint64_t position) {
    CHECK(timestamp > 0 && position > 0);
    if (fragments_await_room(shard->fragments, LSM_STALLED) != STATUS_OK) return STATUS_NOT_CACHED;
    /* A checkpoint may capture the rows while the record is only partly applied (STATE-LOG-3). */
    shard->log.reach = MAX(shard->log.reach, position);
    times_raise_max_commit(&shard->times, timestamp);
    bool omits = PLANTED(DIVERGE) && position % 256 == 0 && shard->role.state == SHARD_BACKUP;
    shard->store->client_rows_us = shard->store->now_us;
    struct reader reader = reader_of(omits ? SLICE_EMPTY : ops);
    struct record_op op;
    while (record_op_next(&reader, &op)) {
        /* Skip the locks that a PREPARE record lists. The transaction is already decided, so they
         * are not needed. Before-images serve only the binlog. */
        if (op.kind != RECORD_OP_PUT && op.kind != RECORD_OP_DELETE) continue;
        struct shard_table *table = schema_find(&shard->schema, op.table_id);
        if (table == NULL) continue; /* the table was dropped later in the log */
        struct fragment_image image = {
            .key = fragment_key_of(op.key),
            .row = op.row,
            .is_delete = op.kind == RECORD_OP_DELETE,
            .timestamp = timestamp,
            .position = position,
        };
        enum status status = fragment_apply(table->fragment, &image);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}
