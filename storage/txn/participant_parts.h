/* storage/txn/participant_parts.h: what requests do about the parts of long values. */
#ifndef STORAGE_TXN_PARTICIPANT_PARTS_H
#define STORAGE_TXN_PARTICIPANT_PARTS_H

#include "storage/txn/run.h"
#include "wire/pack.h"

/* May the op write its part? INVALID (PARTICIPANT-PARTS-1). */
MUST_USE enum status parts_admit(const struct run *run, const struct shard_table *table,
                                 const struct pack_op *op);
/* The write has replaced or deleted a stub: its parts go, unless the new row has them. FULL: the
 * request is to be undone. */
MUST_USE enum status parts_follow(struct run *run, struct shard_table *table,
                                  const struct fragment_write *write, struct slice replaced);
/* The view in which the stub was read becomes that of the part at the first point
 * (PARTICIPANT-PARTS-3). */
void parts_view(const struct shard_table *table, struct slice points, struct version_view *view_io);

#endif
