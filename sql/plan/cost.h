/* sql/plan/cost.h: the cost model, and estimates of selectivity and distinct values.
 *
 * The unit of cost is one row that a scan returns. A request to a storage node costs most, then a
 * key lookup, then a row. Estimates affect only the choice of a plan, never its result
 * (SQL-PLAN-2).
 */
#ifndef SQL_PLAN_COST_H
#define SQL_PLAN_COST_H

#include "sql/plan/access.h"

#define COST_REQUEST    150.0 /* one round trip to the storage nodes */
#define COST_KEY        6.0   /* looking up one of many keys in a request */
#define COST_RUN        10.0  /* one run of a subquery whose rows are already fetched */
#define COST_HASH_PROBE 1.0   /* probing a hash table with one row */
#define COST_HASH_BUILD 1.5   /* inserting one row into a hash table */
/* added to COST_HASH_BUILD for each further table, if the hashed row is itself the result of a join
 */
#define COST_WIDER  0.3
#define COST_PAIR   0.3  /* comparing two rows in a nested loop */
#define COST_LOCKED 10.0 /* locking a row that may not be needed, which blocks others */
/* These are the costs of a join that runs in the shards, where no row is sent. */
#define COST_SHARD_ROW         0.5  /* scanning a row in the order of the primary key */
#define COST_SHARD_INDEXED_ROW 1.0  /* reading a row through another index */
#define COST_SHARD_SEARCH      1.5  /* finding a key in one shard */
#define COST_SHARD_PROBE       0.3  /* probing a broadcast table with one row */
#define COST_SHARD_MATCH       0.6  /* testing a row that a search or a probe has found */
#define COST_SHARD_RANGE       4.0  /* finding the start of a range, which needs the B+ tree */
#define COST_SHARD_GROUP       2.0  /* creating a partial group and sending it */
#define COST_BROADCAST_BYTE    0.12 /* encoding a byte and sending it to all shards */
#define SHARDS_ASSUMED         8    /* A plan outlasts changes of the number of shards. */
/* These are added for data that is not in memory. */
#define COST_COLD_ENTRY 0.5  /* scanning an entry of a secondary index */
#define COST_COLD_ROW   1.0  /* scanning a row */
#define COST_COLD_READ  30.0 /* one of several overlapping random reads */

#define SAMPLE_ROWS_FEW 16 /* a sample with fewer rows is ignored */

/* most rows that a semi-join's lookup gets per key, assuming the first match from each of 8 shards
 */
#define FIRST_MATCH_ROWS  8.0
#define GATHERED_ROWS_MAX 64.0 /* most rows per key for which a subquery's lookups are batched */

/* The safety margin for switching between strategies, such as one full read and one lookup per
 * outer row. The alternative must be cheaper by this factor, because the number of outer rows is
 * only a rough estimate. */
#define COST_MARGIN 2
/* The cost of finding one end of a prefix's entries in all shards, and of sending those rows. */
#define COST_PREFIX (COST_MARGIN * SHARDS_ASSUMED * COST_SHARD_RANGE)

/* Returns the fraction of the rows that are only on disk, or 0 if they are too few to matter. */
double cost_cold_share(const struct table_statistics *statistics);
/* Returns whether the shards can take all columns that are read from the entries of an index. */
bool cost_index_suffices(const struct bound_table *table, uint32_t index);
/* Sets the path's cold_row_cost and cold_key_cost. */
void cost_set_cold(struct access_path *path, const struct access_input *input);
/* Lowers cold_row_cost for a join's lookups in a skewed column. One very common value, such as
 * NULL, raises the average rows per key although most keys have few. */
void cost_discount_skew(struct access_path *path, const struct table_statistics *statistics);
/* Returns the cost of reading `rows` rows through the path. */
static inline double cost_read(const struct access_path *path, double rows) {
    return path->cold_key_cost + rows * (1 + path->cold_row_cost);
}

/* The cost of an index lookup join: `once` for the whole join, plus `each` for every outer row. */
struct lookup_cost {
    double once, each;
};
/* If the path is more than one key, `batch_rows` outer rows share a request. */
struct lookup_cost cost_lookup(const struct access_path *path, uint32_t batch_rows);
/* Return the cost of a hash join and of a nested loop join. Both read the inner side once, at
 * `inner_cost`, and keep it. */
double cost_hash(double outer_rows, double inner_rows, double inner_cost);
double cost_loop(double outer_rows, double inner_rows, double inner_cost);

/* Estimates the number of distinct values of a column in a table of `rows` rows. It uses an index
 * on the column if there is one, and otherwise the sampled rows. */
double distinct_values(const struct table *table, const struct table_statistics *statistics,
                       uint32_t column, double rows);
/* A value that is frequent in the sample. `row` has it, and belongs to the table's statistics. */
struct frequent_value {
    struct slice row;
    double rows; /* the estimated rows of the table that have the value */
};
/* Finds the most frequent values that at least a twentieth of the rows have, and returns their
 * number. NULL does not count. `arena` is scratch memory. */
#define FREQUENT_VALUES_MAX 3
uint32_t frequent_values(const struct table *table, const struct table_statistics *statistics,
                         uint32_t column, struct arena *arena,
                         struct frequent_value values_out[FREQUENT_VALUES_MAX]);
/* Returns the rows of the most frequent key of a lookup by one column, or 0 if none stands out. */
double cost_frequent_rows(const struct access_path *path, const struct table_statistics *statistics,
                          struct arena *arena);
/* Returns the cost that such a key adds to lookups of `rows` rows on average (JOIN-ORDER-10). */
double cost_of_skew(double rows, double frequent_rows);
/* distinct_is_unknown returns true if no index counts the column's values and no value occurs twice
 * in the sample. distinct_values is then only an upper bound, and the true number is probably at
 * least DISTINCT_UNKNOWN_MIN. */
#define DISTINCT_UNKNOWN_MIN 500.0
bool distinct_is_unknown(const struct table *table, const struct table_statistics *statistics,
                         uint32_t column);
bool column_is_unique(const struct table *table, uint32_t column);
/* Returns a fixed guess of the fraction of rows that satisfy a condition, based only on its
 * operator. */
double selectivity_guess(const struct expr *condition);

#endif
