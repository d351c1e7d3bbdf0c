/* cluster/dictionary/distinct_union.h: estimates the distinct keys of an index in all shards.
 *
 * Each shard keeps the smallest hashes of its keys (storage/rows/distinct.h). Its sketch thus has
 * all of its hashes below some threshold. Below the lowest threshold, the union of the sketches has
 * every hash of the table once, however many shards have the key. That part of the hash space is
 * scaled up to the whole. This is the union of Dasgupta, Lang, Rhodes and Thaler, "A Framework for
 * Estimating Stream Expression Cardinalities", ICDT 2016.
 */
#ifndef CLUSTER_DICTIONARY_DISTINCT_UNION_H
#define CLUSTER_DICTIONARY_DISTINCT_UNION_H

#include "base/bytes.h"

#define DISTINCT_UNION_KEPT 256

/* A zeroed struct has no shards. */
struct distinct_union {
    uint64_t row_count; /* It bounds the result, because a sketch keeps the keys of deleted rows. */
    uint64_t guess;     /* The result if a shard has sent no sketch. */
    bool lacks_sketch;  /* That is so for the primary key. */
    bool is_sampled;    /* The union has only the hashes below `threshold`. */
    uint64_t threshold;
    uint32_t count;
    uint64_t hashes[DISTINCT_UNION_KEPT + 1]; /* in ascending order */
};

/* The statistics that one shard has reported for one index. */
struct distinct_report {
    uint64_t row_count, estimate;
    struct slice sketch; /* ascending u64 hashes, as in the reply to STATISTICS (wire/request.h) */
};

void distinct_union_add(struct distinct_union *all, const struct distinct_report *shard);
uint64_t distinct_union_estimate(const struct distinct_union *all);

#endif
