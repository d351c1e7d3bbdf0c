/* cluster/txn/work.h: the counts of a statement's requests and examined rows. It is public. */
#ifndef CLUSTER_TXN_WORK_H
#define CLUSTER_TXN_WORK_H

#include "base/limits.h"

/* The work that transactions have caused in the shards. A read counts when its reply is used, so a
 * request that was sent ahead for a later statement counts for that statement. */
struct txn_work {
    uint64_t examined_count; /* The rows that scans have looked at, before any filter. */
    uint64_t request_count;
    /* The shards that have joined a transaction which already had one, by a write or a lock. */
    uint64_t extra_commit_shard_count;
    uint32_t
        shard_count;    /* The number of distinct shards, which is that of the bits in `shards`. */
    uint32_t word_last; /* The later words of `shards` are 0. */
    uint64_t shards[SHARDS_TOTAL_MAX / 64 + 1];
};
static inline void txn_work_clear(struct txn_work *work) {
    for (; work->word_last > 0; work->word_last--) work->shards[work->word_last] = 0;
    work->examined_count = work->request_count = work->shards[0] = work->shard_count = 0;
    work->extra_commit_shard_count = 0;
}

#endif
