/* lost_write.c: keeps and applies the prepared writes to lost rows. */
#include "storage/txn/lost_write.h"

#include "storage/rows/fragment_persist.h"
#include "storage/rows/fragment_reindex.h"
#include "storage/rows/fragment_repair.h"
#include "storage/state/rows.h"

#define LOST_BYTES_MAX (4 * MIB) /* of one transaction */

struct lost_writes {
    struct buffer ops;
    size_t applied_bytes;
};

enum status lost_write_keep(struct shard_txn *txn, struct fragment *fragment,
                            const struct record_op *op) {
    const enum status status = fragment_check_lost(fragment, op->key);
    if (status != STATUS_OK) return status;
    if (txn->lost_writes == NULL) {
        txn->lost_writes = arena_new(&txn->transaction_arena, struct lost_writes);
        txn->lost_writes->ops = buffer_of(&txn->transaction_arena);
    }
    if (txn->lost_writes->ops.size > LOST_BYTES_MAX) return STATUS_DAMAGED;
    record_op_append(&txn->lost_writes->ops, op);
    fragment_want_reindex(fragment, INDEXES_INCOMPLETE);
    return STATUS_OK;
}

enum status lost_write_apply_all(struct shard *shard, struct log_waiter *waiter) {
    const struct shard_txn *txn = CONTAINER_OF(waiter, struct shard_txn, waiter);
    struct lost_writes *lost = txn->lost_writes;
    if (lost == NULL || txn->timestamp == 0) return STATUS_OK;
    if (shard_log_is_waiting(shard)) return STATUS_NOT_CACHED;
    /* If this replica steps down, it applies the whole transaction from its start instead. */
    shard->log.done_bytes = lost->applied_bytes;
    enum status status = shard_apply_some(shard, buffer_slice(&lost->ops), txn->timestamp,
                                          waiter->position, &(uint32_t){shard->store->step_rows});
    lost->applied_bytes = shard->log.done_bytes;
    shard->log.done_bytes = 0;
    if (status != STATUS_FULL) return status;
    fragments_free_retired(shard->fragments);
    return shard->store->make_room(shard);
}

bool lost_write_exists(const struct shard *shard) {
    LIST_EACH(link, &shard->participants->transactions) {
        if (CONTAINER_OF(link, struct shard_txn, link)->lost_writes != NULL) return true;
    }
    return false;
}
