/* cluster/statistics.h: the row counts, histograms and sample rows of tables.
 *
 * cluster/cluster.h explains the common statuses, and which functions suspend the fiber.
 */
#ifndef CLUSTER_STATISTICS_H
#define CLUSTER_STATISTICS_H

#include "base/wait.h"
#include "row/table/table.h"

struct cluster;
struct key_range;
struct table;

/* An equi-depth histogram of one index in one shard. It consists of the first key, the last key,
 * and keys between them that have about the same number of entries from one to the next. */
struct key_sample {
    const struct slice *keys;
    uint32_t count;
};
/* Rows are distributed by hash, so samples from this many shards represent the whole table. */
#define SAMPLED_SHARDS 8
struct table_statistics {
    uint64_t rows, bytes;
    uint32_t analysis_count; /* How often this daemon has been asked to analyze the table. */
    uint64_t cold_rows;      /* The rows that are only on disk. */
    bool is_sampling;        /* The histograms and sample rows do not cover those yet. */
    bool is_outdated;        /* The table may have grown much since (cluster_statistics_expire). */
    /* The rows that the shards have entered into the table's newest indexes, summed over those. */
    uint64_t backfilled_rows;
    /* The estimated number of distinct complete keys, parallel to definition->indexes. */
    uint64_t distinct[TABLE_INDEX_COUNT_MAX];
    /* The rows of each index's own table, likewise. It is 0 for an index that has no such table. */
    uint64_t index_table_rows[TABLE_INDEX_COUNT_MAX];
    struct key_sample *samples; /* SAMPLED_SHARDS histograms for each index. */
    /* The number of indexes that have histograms. An index that was added since has none. */
    uint32_t sampled_count;
    /* Sample rows from each sampled shard, packed as in the reply to STATISTICS (wire/request.h).
     */
    struct slice sample_rows[SAMPLED_SHARDS];
};
#define SAMPLE_ROWS_ALL 128 /* The most sample rows that statistics_rows returns. */
/* Fills `rows` with sample rows from all sampled shards, and returns their number. It skips rows
 * that do not match the table's current layout. */
uint32_t statistics_rows(const struct table_statistics *statistics, const struct table *table,
                         struct slice rows[SAMPLE_ROWS_ALL]);
/* Estimates the fraction of the index's entries whose keys lie in `range`. Returns false if the
 * index has no histogram. */
bool statistics_selectivity(const struct table_statistics *statistics, uint32_t index,
                            const struct key_range *range, double *selectivity_out);
/* Returns the table's cached statistics without waiting, and refreshes them in the background if
 * they are old. Returns NULL if none have arrived yet. */
const struct table_statistics *cluster_statistics(struct cluster *cluster,
                                                  const struct table *table);
/* Returns the statistics like cluster_statistics, but waits up to 20 ms if none are cached yet,
 * or if they are outdated. */
const struct table_statistics *
cluster_statistics_first(struct cluster *cluster, struct waiter *waiter, const struct table *table);
/* Marks the cached statistics as outdated until a refresh has ended that begins after this call.
 * It starts that refresh if it can. */
void cluster_statistics_expire(struct cluster *cluster, const struct table *table);
/* Counts rows that this daemon has inserted. If the table has thereby grown fourfold since its last
 * refresh, expires its statistics and returns true. */
bool cluster_statistics_count_inserts(struct cluster *cluster, const struct table *table,
                                      uint64_t row_count);
/* Fetches the table's statistics from its shards now, and waits up to 2 s for the replies. */
MUST_USE enum status cluster_statistics_refresh(struct cluster *cluster, struct waiter *waiter,
                                                const struct table *table);
/* Does the same for a caller that needs only counts, and thus does not wait for samples. */
MUST_USE enum status cluster_statistics_recount(struct cluster *cluster, struct waiter *waiter,
                                                const struct table *table);

/* Key ranges of one index of a table, packed as in a READ (wire/pack.h). */
struct index_ranges {
    const struct table *table;
    uint32_t index;
    struct slice packed;
};
struct range_count {
    enum { RANGE_COUNT_UNKNOWN, RANGE_COUNT_EXACT, RANGE_COUNT_CAPPED } kind;
    uint64_t rows; /* The ranges have at least so many entries if a shard has reached its cap. */
};
/* The counts for which one statement has asked (cluster/dictionary/range_count.h). */
struct range_counter {
    struct cluster *cluster;
    uint32_t pending_count; /* The counts that were unknown, but will arrive soon. */
    uint64_t pending[16];
};
/* Returns the cached number of entries in the ranges without waiting. */
struct range_count range_counter_get(struct range_counter *counter,
                                     const struct index_ranges *ranges,
                                     const struct table_statistics *statistics);
/* Waits up to 50 ms for the pending counts. Returns OK or CANCELLED. */
MUST_USE enum status range_counter_await(struct range_counter *counter, struct waiter *waiter);

/* Returns the exact number of the table's committed rows, from counters in the shards. The caller
 * must keep writers away with a table lock. Returns OK, CANCELLED, or BUSY if a shard did not
 * answer or has not yet finished an earlier writer. */
MUST_USE enum status cluster_count_rows(struct cluster *cluster, struct waiter *waiter,
                                        const struct table *table, uint64_t *count_out);
/* Does the same without a table lock, so uncommitted rows and those of moving buckets may count. */
MUST_USE enum status cluster_estimate_rows(struct cluster *cluster, struct waiter *waiter,
                                           const struct table *table, uint64_t *count_out);

#endif
