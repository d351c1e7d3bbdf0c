/* storage/txn/participant_parts.h: reading and writing the parts of long values. A stub is the
 * shortened row that refers to those parts. */
#ifndef STORAGE_TXN_PARTICIPANT_PARTS_H
#define STORAGE_TXN_PARTICIPANT_PARTS_H

#include "storage/txn/run.h"
#include "wire/pack.h"

/* Returns OK if the operation inserts a part of a long row that this transaction has written, and
 * otherwise INVALID (PARTICIPANT-PARTS-1). */
MUST_USE enum status parts_admit(const struct run *run, const struct shard_table *table,
                                 const struct pack_op *op);
/* Deletes the parts of a stub that `write` has replaced or deleted, unless the new row still uses
 * them. After FULL, the caller must undo the request. */
MUST_USE enum status parts_follow(struct run *run, struct shard_table *table,
                                  const struct fragment_write *write, struct slice replaced);
/* Adjusts the view for a read of parts. If the transaction wrote their stub, it must see their
 * newest versions (PARTICIPANT-PARTS-3). */
void parts_view(const struct shard_table *table, struct slice points, struct version_view *view_io);

#endif
