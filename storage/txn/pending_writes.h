/* storage/txn/pending_writes.h: a filter of the keys whose rows on a backup lag behind its log.
 *
 * A backup stores a record before it may apply it, and keeps a prepared transaction only as a
 * record. Its rows lack both kinds of writes, although a client may know of them. A read that no
 * such write touches gets the same rows as after the whole log, so it need not wait (T16). Hermes
 * invalidates keys for the same purpose (Katsarakis and others, "Hermes: a Fast, Fault-Tolerant and
 * Linearizable Replication Protocol", 2020).
 *
 *     log:  | settled: applied, and decided | pending: each key and table enters the filter |
 *
 * The filter is a Bloom filter whose slots hold log positions instead of bits. A slot has the last
 * position at which one of its keys was written, so it expires when that position is settled.
 *
 *   (PENDING-WRITES-1) A read may be reported as touched although it is not, but never the reverse.
 *   (PENDING-WRITES-2) Records enter the filter only when a read asks, so a backup without such
 *       reads spends neither time nor memory on it.
 *   (PENDING-WRITES-3) Only records that are known to match the primary's log enter the filter. A
 *       new term empties it, because the new primary may replace them.
 */
#ifndef STORAGE_TXN_PENDING_WRITES_H
#define STORAGE_TXN_PENDING_WRITES_H

#include "storage/state/state.h"

/* A zeroed struct is an empty filter. */
struct pending_writes {
    uint64_t *slots;
    uint32_t term;
    uint64_t added_position; /* The filter has the pending records up to here. */
    uint64_t
        barrier_position; /* The last record that touches every read, such as a schema change. */
    uint64_t settled_position, applied_position; /* The first was computed at the second. */
};

void pending_writes_close(struct pending_writes *pending, struct chunk_source *source);
/* Returns the position up to which the backup's rows have the outcome of every record. */
uint64_t pending_writes_settled_position(struct pending_writes *pending, const struct shard *shard);
/* Returns whether a pending record may change the result of the READ, including its bundle and its
 * joins. Any write of a table touches a read of a range or of a secondary index. */
bool pending_writes_touch(struct pending_writes *pending, struct shard *shard,
                          const struct message *message, struct arena *scratch);

#endif
