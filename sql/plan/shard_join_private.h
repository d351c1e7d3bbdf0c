/* sql/plan/shard_join_private.h: the interface between shard_join.c, which compiles a chain of
 * joins, and shard_join_consumer.c, which handles the operator above the chain. */
#ifndef SQL_PLAN_SHARD_JOIN_PRIVATE_H
#define SQL_PLAN_SHARD_JOIN_PRIVATE_H

#include "sql/plan/private.h"
#include "sql/plan/shard_join.h"

/* The state of pushing one chain of joins down. */
struct join_chain {
    struct planner *planner;
    struct plan_shard_join *plan;
    struct plan_node *top;
    struct plan_node *gated; /* The operator that has a one-time filter, or NULL. */
    /* The parameters of the programs that have been compiled so far, which all of them share. */
    struct expr_program program;
    uint64_t *joined_slots; /* The columns of the inner sides of those joins. */
    const uint64_t *step_slots[PUSHED_JOIN_COUNT_MAX];  /* The same for each join by itself. */
    const struct expr *keys[PUSHED_JOIN_KEY_COUNT_MAX]; /* The outer keys of the current join. */
};

static inline bool slots_have(const uint64_t *slots, uint32_t slot) {
    return (slots[slot / 64] >> slot % 64 & 1) != 0;
}

/* Finds the joins from `top` down to their scan. Returns false if they have the wrong form. */
bool join_chain_open(struct join_chain *chain, struct planner *planner, struct plan_node *top);
/* Compiles the joins, and then plan->joined with `top`, or with plan->group if that is NULL. The
 * caller has set plan->joined to a copy of the scan. Returns false if the shards cannot run it. */
bool join_chain_compile(struct join_chain *chain, const struct scan_push *top);
/* Returns the SHARD_JOIN node, whose input is the chain. */
struct plan_node *join_chain_finish(const struct join_chain *chain);

/* If the condition equates a column of a base table with another table's column whose keys are
 * alike, returns that other column. Otherwise it returns NULL. */
const struct expr *plan_equated_column(const struct expr *condition,
                                       const struct bound_table *table, uint32_t column);

/* Pushes the joins below a GROUP or SORT down if it can. It ignores other nodes. */
void plan_push_joins_below(struct planner *planner, struct plan_node *node);

#endif
