/* cluster/scan/index_lookup.h: finds the shards that have the rows with given keys of an index.
 *
 * index_lookup.c describes the method, which is rule K3 of docs/internals/protocol/.
 */
#ifndef CLUSTER_SCAN_INDEX_LOOKUP_H
#define CLUSTER_SCAN_INDEX_LOOKUP_H

#include "cluster/scan/scan.h"

/* Opens a non-locking scan of a secondary index that asks only the shards which the index table
 * names. `all` has the targets of the same scan without the index table, and is used if the index
 * table cannot help. They must come from the newest bucket map, which the caller must hold.
 * Their `splits` may be NULL, which stands for scan_targets_everywhere. */
MUST_USE enum status index_lookup_open(struct txn *txn, const struct scan_spec *spec,
                                       const struct scan_targets *all, struct arena *arena,
                                       struct scan **scan_out);

/* Guesses the shard of the row with the one unique key of `spec`, for a request that will lock the
 * row (INDEX-LOOKUP-5). It takes neither a lock nor a snapshot. Returns OK, CANCELLED, or NOT_FOUND
 * if it has no guess. */
MUST_USE enum status index_lookup_guess(struct txn *txn, const struct split_spec *spec,
                                        struct arena *arena, uint16_t *shard_out);

#endif
