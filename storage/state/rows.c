/* rows.c: row changes of a record that another replica made, or that was decided elsewhere. */
#include "storage/log/record.h"
#include "storage/state/state.h"

enum status shard_apply_ops(struct shard *shard, struct slice ops, uint64_t timestamp,
                            uint64_t position) {
    CHECK(timestamp > 0 && position > 0);
    struct reader reader = reader_of(ops);
    struct record_op op;
    while (record_op_next(&reader, &op)) {
        if (record_op_is_lock(&op)) continue; /* gone with the decision */
        struct shard_table *table = schema_find(&shard->schema, op.table_id);
        if (table == NULL) continue; /* dropped at a later position of this log */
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
    times_raise_decided(&shard->times, timestamp);
    return STATUS_OK;
}
