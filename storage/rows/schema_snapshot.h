/* storage/rows/schema_snapshot.h: the TABLE items of a shard as they were at one moment.
 *
 * The items must match the manifest exactly (D4), but a shard has too many tables to encode them in
 * one step. The snapshot is therefore copy-on-write: a table is encoded when the scan reaches it,
 * or else just before it changes.
 */
#ifndef STORAGE_ROWS_SCHEMA_SNAPSHOT_H
#define STORAGE_ROWS_SCHEMA_SNAPSHOT_H

#include "storage/rows/schema.h"

struct schema_snapshot;

/* Takes a snapshot, which lives in `arena` and must be closed before that. */
struct schema_snapshot *schema_snapshot_open(struct shard_schema *schema, struct arena *arena);
/* The schema may have been closed already. */
void schema_snapshot_close(struct schema_snapshot *snapshot);
/* Appends at most one item, in no particular order. Returns false if none is left. */
bool schema_snapshot_next(struct schema_snapshot *snapshot, struct buffer *items);

#endif
