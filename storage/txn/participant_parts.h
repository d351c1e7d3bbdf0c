/* storage/txn/participant_parts.h: reading and writing the parts of long values. A stub is the
 * shortened row that refers to those parts. */
#ifndef STORAGE_TXN_PARTICIPANT_PARTS_H
#define STORAGE_TXN_PARTICIPANT_PARTS_H

#include "storage/txn/run.h"
#include "wire/pack.h"

/* Checks an operation that writes a part, which is a separately stored piece of a long row. Returns
 * OK if it is an insert and this transaction has written the row that refers to the part. Otherwise
 * returns INVALID (PARTICIPANT-PARTS-1). */
MUST_USE enum status parts_admit(const struct run *run, const struct shard_table *table,
                                 const struct pack_op *op);
/* Returns whether the row has too many parts for one request (PARTICIPANT-PARTS-4). */
bool parts_are_many(const struct run *run, const struct shard_table *table, struct slice row);
/* Returns whether an operation of the running WRITE leaves its old parts to parts_drain. */
bool parts_need_drain(const struct run *run, const struct shard_table *table,
                      const struct pack_op *op);
/* Deletes some of those parts, for a WRITE that has all its locks. Returns OK if none was left, and
 * END if the request must be sent again. It otherwise returns as fragment_load, and has written
 * nothing. */
MUST_USE enum status parts_drain(struct run *run, struct shard_table *table);
/* Works like fragment_write, but may split the row, and deletes the parts that only the replaced
 * row has used. Those must be loaded. If memory is short, it uses the reserve `last_need`. After
 * FULL, the caller must undo the request. *write is undefined afterwards. */
MUST_USE enum status parts_write_row(struct run *run, struct shard_table *table,
                                     struct fragment_write *write, enum memory_need last_need);
/* Returns the verified inserts of a bulk load, with each long row replaced by a stub and parts. */
struct slice parts_split_ops(const struct shard *shard, const struct fragment_schema *layout,
                             struct slice ops, struct arena *arena);
/* Adjusts the view for a read of the separately stored parts of a long row. If the transaction has
 * written that row itself, it must see the newest parts and not those of its snapshot
 * (PARTICIPANT-PARTS-3). It returns as fragment_load. */
MUST_USE enum status parts_view(const struct run *run, const struct shard_table *table,
                                struct slice points, struct version_view *view_io);
/* Loads the row of a part if that may have a spilled version (L11). It returns likewise. */
MUST_USE enum status parts_load_stub(const struct run *run, const struct shard_table *table,
                                     struct slice part_key);

#endif
