/* cluster/dictionary/range_count.h: a cache of the numbers of index entries in key ranges.
 *
 * A histogram cannot tell a rare value from one that fills most of a bucket. For such a value, each
 * shard counts its entries up to a cap. MySQL calls this an index dive, and makes one for each
 * execution. Here a dive costs a round trip, so its result is kept.
 *
 *   (RANGE-COUNT-1) A lookup never waits. It begins a missing count, so that all counts of a
 *       statement are in flight together. The caller may then wait, and plan again.
 *   (RANGE-COUNT-2) An old count is still returned while it is renewed, so a statement that repeats
 *       waits only once. ANALYZE TABLE, a schema change and a doubled or halved table end a count.
 *   (RANGE-COUNT-3) The shards count uncommitted rows too, so that no count waits for a
 *       transaction.
 *   (RANGE-COUNT-4) The cache, the counts in flight and the work of each are bounded. Beyond those
 *       bounds, and after a failure, the planner has only the histogram.
 */
#ifndef CLUSTER_DICTIONARY_RANGE_COUNT_H
#define CLUSTER_DICTIONARY_RANGE_COUNT_H

#include "base/map.h"
#include "cluster/rpc/rpc.h"

struct range_counts {
    struct map entries; /* Maps a hash of the table, the index and the ranges to their count. */
    uint64_t eviction_cursor;
    uint32_t round_count; /* The counts in flight. */
};

void range_counts_close(struct range_counts *counts);
void range_counts_on_answer(struct cluster *cluster, struct rpc *rpc);

#endif
