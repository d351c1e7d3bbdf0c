/* storage/txn/lost_write.h: the writes of a restored prepared transaction to rows that no replica
 * can read (R17).
 *
 * A pending version needs the row below it (L2), so such a write gets only its lock, and is applied
 * from its bytes at the commit. No reader can wait for it, so reads of the row and of the table's
 * secondary indexes have to fail until then.
 */
#ifndef STORAGE_TXN_LOST_WRITE_H
#define STORAGE_TXN_LOST_WRITE_H

#include "storage/txn/participant.h"

/* Keeps a write whose row has failed to load. Returns NOT_CACHED, or DAMAGED if the row may still
 * be repaired or the transaction has too many such writes. */
MUST_USE enum status lost_write_keep(struct shard_txn *txn, struct fragment *fragment,
                                     const struct record_op *op);
/* Applies them before the waiter of a COMPLETE record is notified. Returns as shard_apply_some. */
MUST_USE enum status lost_write_apply_all(struct shard *shard, struct log_waiter *waiter);
/* Returns whether the shard has any. It must then fill no hole. */
bool lost_write_exists(const struct shard *shard);

#endif
