/* sql/plan/join_order.h: the interface between the two searches for a join order. join_order.c
 * assumes that the SQL daemon performs the joins, and shard_join_order.c that the shards do. */
#ifndef SQL_PLAN_JOIN_ORDER_H
#define SQL_PLAN_JOIN_ORDER_H

#include "sql/plan/cost.h"
#include "sql/plan/join.h"

/* The cheapest plan found so far for one set of relations. */
struct join_path {
    double rows, cost;
    struct join_step last;
    /* For a bushy tree, the set of relations that is joined last, in place of `last`. Otherwise 0.
     */
    uint64_t inner;
    bool is_found;
};

/* A finished exhaustive search for the joins in the SQL daemon. */
struct search;
struct join_orders {
    struct planner *planner;
    const struct join_relations *relations;
    const struct conditions *where;
    const uint64_t *known;
    struct search *search;
    const struct join_path *best; /* for each set of relations */
    uint64_t bushy;               /* the relations that may be in the inner side of a bushy tree */
};

/* Returns the plan that reads the relations of `set` by themselves, as an inner side. */
struct join_path join_orders_inner(const struct join_orders *orders, uint64_t set);
/* Returns the relations that may be joined after those in `set`. */
uint64_t join_orders_next(const struct join_orders *orders, uint64_t set);
/* Estimates the rows of a join of two sets of relations, or returns 0 if it has no equality. */
double join_orders_rows(const struct join_orders *orders, uint64_t outer, double outer_rows,
                        uint64_t inner);
/* Estimates the rows that a lookup reads of a relation for one key from `set`. Returns a negative
 * number if it has no index for that. */
double join_orders_lookup_rows(const struct join_orders *orders, uint32_t relation, uint64_t set);
/* Writes the steps of the best plan for `set` so that they end just before steps[end]. Returns the
 * index of the first one. */
uint32_t join_orders_fill(const struct join_orders *orders, uint64_t set, struct join_step *steps,
                          uint32_t end);

/* Replaces the steps if another order costs less because the shards can perform its joins and the
 * block's aggregation. Returns whether it has replaced them. */
bool join_order_for_shards(const struct join_orders *orders, struct join_step *steps_io);

#endif
