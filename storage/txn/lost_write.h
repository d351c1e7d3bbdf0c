/* storage/txn/lost_write.h: the writes of a restored prepared transaction to rows that no replica
 * can read (R17).
 *
 * A pending version needs the row below it (L2). From such a write on, the transaction's writes to
 * that table are therefore deferred: they stay in its log records, and are applied at the commit.
 * No reader can wait for them, so the shard refuses all requests for the table until the outcome.
 */
#ifndef STORAGE_TXN_LOST_WRITE_H
#define STORAGE_TXN_LOST_WRITE_H

#include "storage/txn/participant.h"

/* Defers the operation that is being restored, and all later ones of its table. */
void lost_write_begin(struct shard_txn *txn, struct shard_table *table);
bool lost_write_has_begun(const struct shard_txn *txn, uint32_t table_id);
/* Applies them before the waiter of a COMPLETE record is notified. Returns as chain_apply. */
MUST_USE enum status lost_write_apply_all(struct shard *shard, struct log_waiter *waiter);
/* Lets the tables serve again. */
void lost_write_end(struct shard *shard, struct shard_txn *txn);

#endif
