/* sql/plan/shard_join_private.h: the interface between the files that push joins down. */
#ifndef SQL_PLAN_SHARD_JOIN_PRIVATE_H
#define SQL_PLAN_SHARD_JOIN_PRIVATE_H

#include "sql/plan/shard_join.h"
#include "sql/plan/shard_key.h"

/* With more rows for each key, many outer rows would exceed the work budget of a step. */
#define SHARD_JOIN_ROWS_PER_KEY_MAX 128.0
/* The same for the few outer rows of SHARD-JOIN-3, each of which may take a whole step. */
#define SHARD_JOIN_NAMED_ROWS_PER_KEY_MAX (0.6 * STEP_ROWS_MAX)
/* No more rows than this fit into the hash table of a request, even if the estimate is too high. */
#define SHARD_JOIN_BROADCAST_ROWS_MAX 150000.0

/* The state of pushing one chain of joins down. */
struct join_chain {
    struct planner *planner;
    struct plan_shard_join *plan;
    struct plan_node *top;
    enum named_keys named_keys; /* SHARD-JOIN-3 */
    struct plan_node *gated;    /* The operator that has a one-time filter, or NULL. */
    /* The parameters of the programs that have been compiled so far, which all of them share. */
    struct expr_program program;
    uint64_t *joined_slots; /* The columns of the inner sides of those joins. */
    const uint64_t *step_slots[PUSHED_JOIN_COUNT_MAX];  /* The same for each join by itself. */
    const struct expr *keys[PUSHED_JOIN_KEY_COUNT_MAX]; /* The outer keys of the current join. */
};

/* Finds the joins from `top` down to their scan. Returns false if they have the wrong form. */
bool join_chain_open(struct join_chain *chain, struct planner *planner, struct plan_node *top);
/* Compiles the joins, and then plan->joined with `top`, or with plan->group if that is NULL. The
 * caller has set plan->joined to a copy of the scan. Returns false if the shards cannot run it. */
bool join_chain_compile(struct join_chain *chain, const struct scan_push *top);
/* Sets plan->probe if the compiled joins give keys for an index of the scanned table. */
void join_chain_add_probe(struct join_chain *chain);
/* Returns the SHARD_JOIN node, whose input is the chain. */
struct plan_node *join_chain_finish(const struct join_chain *chain);

/* If the condition equates a column of a base table with another table's column whose keys are
 * alike, returns that other column. Otherwise it returns NULL. */
const struct expr *plan_equated_column(const struct expr *condition,
                                       const struct bound_table *table, uint32_t column);

/* Returns a cautious estimate of the rows that have one value in a column that equals `other`. */
double plan_rows_per_value_max(struct planner *planner, const struct table *table, uint32_t column,
                               const struct expr *other);

bool plan_table_is_in_shards(const struct table *table);
/* Returns whether the table can be the inner side of a co-located join. */
bool plan_may_search_in_shards(struct planner *planner, const struct bound_table *table);

/* Returns whether the condition equates a column of `table` with a column among inner_slots. */
bool plan_is_probe_key(const struct expr *condition, const struct bound_table *table,
                       const uint64_t *inner_slots);
/* Sets the probe's path and asks_all_shards. Returns false if no index serves the equalities. */
bool plan_probe_find(struct planner *planner, const struct scan_goal *equalities,
                     struct plan_shard_probe *probe_io);

struct node_queue {
    struct plan_node **nodes;
    bool *is_listed; /* by node number, because several references may share the node of a CTE */
    uint32_t count;
};

/* Lists the query's nodes, each before its inputs, but not those of recursive steps and of
 * subqueries in ON. Returns false if the query locks, may write, or is too large for a pass that
 * never yields. */
bool plan_list_nodes(struct planner *planner, const struct plan_query *query,
                     struct node_queue *out);

/* Pushes the joins below a GROUP or SORT down if it can. It ignores other nodes. */
void plan_push_joins_below(struct planner *planner, struct plan_node *node);

#endif
