/* sql/plan/join.h: what plan/join.c joins, and the order that plan/join_order.c finds for it.
 *
 * FROM is flattened to a list of units. An inner join is a set of them; an outer join's inner side
 * is one that comes after what its ON reads, and so is what EXISTS asks for.
 */
#ifndef SQL_PLAN_JOIN_H
#define SQL_PLAN_JOIN_H

#include "sql/plan/private.h"

#define JOIN_RELATIONS_MAX 61 /* as in MySQL; a unit is a bit */

struct join_relation {
    /* A table; of an outer join its inner side, whatever it is; NULL: there is but the node. */
    const struct bound_from *from;
    struct plan_node *node; /* made already: a derived or virtual table, values of IN; or NULL */
    enum plan_join_kind kind;
    struct conditions *on; /* of all but inner joins */
    uint64_t *slots;
    uint64_t after;  /* units that are there before, as bits: by ON, LATERAL or a hint */
    bool is_of_each; /* its rows are made of each row of those: JSON_TABLE, LATERAL */
};
struct join_relations {
    struct join_relation *items;
    uint32_t count, capacity;
    uint64_t late;    /* outer joins of the first rows alone (rewrite/first_rows.c) */
    bool is_straight; /* the order of the text */
};

struct join_step {
    double rows; /* when it is joined; 0: nobody knows */
    uint8_t relation;
    bool is_lookup; /* by keys that the rows before bring */
    /* The step and those behind it, so many together, are joined by themselves first: a tree that
     * is the inner side of what is there. 0: the unit alone. */
    uint8_t inner_count;
};
/* All units, each once. `where`: conditions that wait; it is told whether it has a leader. */
void join_order_find(struct planner *planner, const struct join_relations *relations,
                     struct conditions *where, const uint64_t *known, struct join_step *steps_out);
/* About how many rows they will have together, and what joining them costs. */
struct join_estimate {
    double rows, cost;
};
struct join_estimate join_estimate(struct planner *planner, const struct join_relations *relations,
                                   const struct conditions *where, const uint64_t *known);
/* The number of rows that must pass a filter on the units before the block's LIMIT stops the join.
 * INFINITY: all rows are read, because there is no LIMIT or no index has the order. */
double join_rows_wanted(struct planner *planner, const struct join_relations *relations,
                        const struct conditions *where, const uint64_t *known);
/* The rows of all base tables of `from` together. */
double join_table_rows(struct planner *planner, const struct bound_from *from);

/* Orders the units as statements that assign user variables expect (plan/user_variable.c). */
void join_order_for_variables(const struct bound_select *select, struct join_relations *relations);
/* Plans the nested join of a LEFT JOIN to run for each row of `outer` (plan/dependent_join.c).
 * *out is NULL, and the unit is as before, if reading it once costs less. */
MUST_USE enum status join_dependent(struct planner *planner, const struct join_relation *relation,
                                    const struct plan_node *outer, const uint64_t *known,
                                    struct plan_node **out);

/* The join that a block's subqueries are added to. */
struct join_outer_side {
    struct conditions *where;
    const uint64_t *known;
    struct join_relations *relations;
};
/* Joins a correlated EXISTS or IN with its own rows, computed once
 * (rewrite/exists_materialization.c). *is_joined_out is false if asking for each row costs less. */
MUST_USE enum status join_materialized(struct planner *planner, const struct join_outer_side *side,
                                       const struct bound_subquery *subquery,
                                       enum plan_join_kind kind, bool *is_joined_out);
/* Sets condition->is_probed if asking the IN for each row costs less than `whole`, its plan for
 * all values (rewrite/in_to_exists.c). */
MUST_USE enum status join_weigh_probe(struct planner *planner, const struct join_outer_side *side,
                                      const struct plan_query *whole,
                                      struct condition_pending *condition);
/* Returns the subquery's block if it is plain enough to be joined (EXISTS-TO-SEMIJOIN-1); or NULL.
 */
const struct bound_select *join_block_asked(struct planner *planner,
                                            const struct bound_subquery *subquery);
/* Turns joins that only filter the rows of a DISTINCT into semi-joins (rewrite/distinct_join.c). */
void join_for_distinct(struct planner *planner, struct conditions *where, const uint64_t *known,
                       struct join_relations *relations);
/* A comparison of IN, with the subquery's select items in place of their slots. */
struct expr *join_compared(struct planner *planner, const struct bound_select *select,
                           struct expr *expr);
/* Returns whether a condition of one of the joins of `from` reads one of the slots. */
bool join_on_reads(struct planner *planner, const struct bound_from *from, const uint64_t *slots);
/* The units that the conditions read, as bits; all units if they read none. */
uint64_t join_relations_read(const struct planner *planner, const struct join_relations *relations,
                             const struct conditions *on);
/* A DISTINCT of the items, whose slots `input` fills. */
struct plan_node *join_different_values(struct planner *planner, struct plan_node *input,
                                        const struct bound_item *items, uint32_t count);
/* Returns whether the units can all be joined although some must come after others. */
bool join_has_order(const struct join_relations *relations);

/* What optimizer hints say about the order (plan/hint.c). */
void join_keep_orders(struct planner *planner, const struct bound_select *select,
                      struct join_relations *relations);
/* Which outer joins wait until the first rows are known (rewrite/first_rows.c). */
void plan_first_rows_relations(struct planner *planner, const struct conditions *where,
                               struct join_relations *relations);
/* Units, as bits, of which the first rows are enough when the others are joined to them. */
uint64_t plan_first_rows_leaders(struct planner *planner, const struct conditions *where,
                                 const uint64_t *known, const struct join_relations *relations);
/* Returns whether the join may be run several times on trial (FIRST-ROWS-4). */
bool plan_may_try(const struct planner *planner, const struct conditions *where,
                  const struct join_relations *relations);
/* Adds the slots of all tables; a merged one stands for those that it is made of. */
void join_slots_of_from(const struct planner *planner, const struct bound_from *from,
                        uint64_t *set);
/* A merged table's conditions go to the others, and its own FROM takes its place. */
const struct bound_from *join_from_merged(struct planner *planner, const struct bound_from *from,
                                          struct conditions *conditions);
MUST_USE enum status join_relation_add(struct planner *planner, struct join_relations *relations,
                                       const struct join_relation *relation);
/* Conditions `x IN (SELECT ..)` become units (sql/plan/rewrite/in_to_semijoin.c). */
MUST_USE enum status join_members(struct planner *planner, struct conditions *where,
                                  const uint64_t *known, struct join_relations *relations);
/* Conditions EXISTS, NOT EXISTS and IN about each row become units
 * (sql/plan/rewrite/exists_to_semijoin.c). */
MUST_USE enum status join_questions(struct planner *planner, struct conditions *where,
                                    const uint64_t *known, struct join_relations *relations);
/* Adds the equalities that follow from others (sql/plan/rewrite/equality_propagation.c). */
void join_equalities(struct planner *planner, struct conditions *where);
/* Scalar subqueries with an aggregate about each row become units
 * (sql/plan/rewrite/decorrelate_aggregate.c). */
MUST_USE enum status join_groups(struct planner *planner, struct conditions *where,
                                 const uint64_t *known, struct join_relations *relations);
/* Of different values of `inner`, at most one equals the operand (IN-TO-SEMIJOIN-2). */
bool join_equals_one(const struct expr *comparison, const struct expr *inner,
                     const struct expr *operand);
/* = or <=>: what a hash table can find. */
static inline bool join_is_equality(const struct expr *condition) {
    return condition->kind == EXPR_COMPARE &&
           (condition->operation == PROGRAM_EQ || condition->operation == PROGRAM_NULL_SAFE_EQ);
}
/* HASH or LOOP over an inner side that is planned on its own. Keys of the outer side may read
 * `around` beside its rows; NULL: nothing else. */
struct plan_node *join_kept(struct planner *planner, struct plan_node *outer,
                            struct plan_node *inner, struct plan_join *join,
                            const uint64_t *around);
/* The unit's table when it can be looked up by keys; or NULL. */
struct bound_table *join_relation_table(const struct join_relation *relation);
/* The best path to a table's rows by the conditions that read it and nothing but `known`. */
struct access_path *join_access_path(struct planner *planner, const struct conditions *conditions,
                                     struct bound_table *table, const uint64_t *known,
                                     struct scan_goal *want_out);
/* Whether the join locks rows and has a LIMIT above it (FIRST-ROWS-5). */
bool plan_locks_first_rows(const struct planner *planner, const struct conditions *where,
                           const struct join_relations *relations);

#endif
