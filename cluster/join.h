/* cluster/join.h: scans whose shards join the rows before they aggregate or sort them (K5). */
#ifndef CLUSTER_JOIN_H
#define CLUSTER_JOIN_H

#include "row/program/pushed_join.h"

struct table;
struct txn;

/* Returns whether equal values of the two types have the same bytes in a key. */
bool table_keys_are_alike(const struct column_type *a, const struct column_type *b);
/* Returns whether rows of the two tables with equal shard keys are always in the same bucket. */
bool tables_are_colocated(const struct table *a, const struct table *b);
/* Returns whether a shard stores the table as one piece, as the inner table of a join must be. */
bool table_is_one_fragment(const struct table *table);

/* The inner table of a co-located join, and the position of an index in its definition. */
struct scan_join_table {
    const struct table *table;
    uint32_t index;
};

/* The value of scan_spec.join. The scan must be of a sharded table, and take no locks. */
struct scan_join {
    /* The requests carry these two in place of the spec's. The program has the same filter, and
     * aggregates or sorts the joined rows. */
    struct slice program, parameters;
    struct slice joins; /* The joins, each encoded with pushed_join_encode. */
    struct scan_join_table tables[PUSHED_JOIN_COUNT_MAX]; /* `table` is NULL in a broadcast join. */
    uint32_t table_count;
};

/* Returns whether the reads of the current statement may have a scan_join. */
bool txn_may_push_joins(const struct txn *txn);
/* Describes an inner index for the current statement's requests. It may suspend the fiber, and
 * fails as a scan of that table would. */
MUST_USE enum status txn_name_join_index(struct txn *txn, const struct scan_join_table *inner,
                                         struct pushed_join_index *index_out);

#endif
