/* sql/plan/shard_join.h: the plan of a chain of joins that runs in the shards. */
#ifndef SQL_PLAN_SHARD_JOIN_H
#define SQL_PLAN_SHARD_JOIN_H

#include "cluster/join.h"
#include "sql/plan/plan.h"

/* A scan below an aggregate keeps InnoDB's order if no shard has more than STEP_ROWS_MAX rows for
 * it (SCAN-5). The factor allows for errors of the estimate. */
#define SHARD_JOIN_ORDERED_ROWS_MAX (2 * STEP_ROWS_MAX)

struct plan_shard_step {
    const struct plan_node *node; /* The operator that performs this join in the SQL daemon. */
    struct pushed_join join;      /* The execution adds the source of the inner rows. */
    struct scan_join_table inner; /* `table` is NULL in a broadcast join. */
    /* In a broadcast join, the position of each key among those of the hash join. */
    uint32_t key_places[PUSHED_JOIN_KEY_COUNT_MAX];
};

/* A second way to read the scanned table, by the keys of a broadcast join (shard_join_probe.c). */
struct plan_shard_probe {
    double frequent_rows;  /* The rows of the most frequent key, or 0 (JOIN-ORDER-10). */
    struct plan_scan scan; /* Its path reads the slots of that join's inner side. */
    uint32_t place;        /* The position of the join in `steps`. */
    bool asks_all_shards;  /* The index does not begin with the shard key. */
};

struct plan_shard_join {
    const struct plan_node *outer;                       /* The scan at the bottom of the chain. */
    struct plan_shard_step steps[PUSHED_JOIN_COUNT_MAX]; /* The lowest join comes first. */
    uint32_t step_count;
    struct plan_shard_probe *probe; /* NULL if the scan has no such alternative. */
    /* That scan with the program that aggregates or sorts the joined rows. A parameter that is a
     * column belongs to an inner table, and gets its values in the shard. */
    struct plan_scan joined;
    /* For an aggregate, the GROUP above as it reads partial results. is_partial_slot is NULL while
     * the GROUP gets a joined row instead. */
    struct plan_group group;
    uint32_t is_partial_slot;
    /* The result depends on the order of the joined rows, so only a large join is pushed down. */
    bool shows_order;
};

/* These two return the shards' cost of reading all rows of a path, and of looking keys up. */
double plan_scan_cost_in_shards(const struct access_path *path);
double plan_probe_cost(const struct plan_shard_probe *probe, double key_count,
                       uint32_t shard_count);

#endif
