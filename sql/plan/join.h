/* sql/plan/join.h: what plan/join.c joins, and the order that plan/join_order.c finds for it.
 *
 * FROM is flattened to a list of units. An inner join is a set of them; an outer join's inner side
 * is one that comes after what its ON reads, and so is what EXISTS asks for.
 */
#ifndef SQL_PLAN_JOIN_H
#define SQL_PLAN_JOIN_H

#include "sql/plan/private.h"

#define JOIN_UNITS_MAX 61 /* as in MySQL; a unit is a bit */

struct join_unit {
    /* A table; of an outer join its inner side, whatever it is; NULL: there is but the node. */
    const struct bound_from *from;
    struct plan_node *node; /* made already: a derived or virtual table, values of IN; or NULL */
    enum plan_join_kind kind;
    struct conditions *on; /* of all but inner joins */
    uint64_t *slots;
    uint64_t after;  /* units that are there before, as bits: by ON, LATERAL or a hint */
    bool is_of_each; /* its rows are made of each row of those: JSON_TABLE, LATERAL */
};
struct join_units {
    struct join_unit *items;
    uint32_t count, capacity;
    uint64_t late;    /* outer joins of the first rows alone (rewrite/first_rows.c) */
    bool is_straight; /* the order of the text */
};

struct join_step {
    double rows; /* when it is joined; 0: nobody knows */
    uint8_t unit;
    bool is_lookup; /* by keys that the rows before bring */
    /* The step and those behind it, so many together, are joined by themselves first: a tree that
     * is the inner side of what is there. 0: the unit alone. */
    uint8_t inner_count;
};
/* All units, each once. `where`: conditions that wait; it is told whether it has a leader. */
void join_order_find(struct planner *planner, const struct join_units *units,
                     struct conditions *where, const uint64_t *known, struct join_step *steps_out);
/* About how many rows they will have together. */
double join_rows(struct planner *planner, const struct join_units *units,
                 const struct conditions *where, const uint64_t *known);

/* What optimizer hints say about the order (plan/hint.c). */
void join_keep_orders(struct planner *planner, const struct bound_select *select,
                      struct join_units *units);
/* Which outer joins wait until the first rows are known (rewrite/first_rows.c). */
void plan_first_rows_units(struct planner *planner, const struct conditions *where,
                           struct join_units *units);
/* Units, as bits, of which the first rows are enough when the others are joined to them. */
uint64_t plan_first_rows_leaders(struct planner *planner, const struct conditions *where,
                                 const uint64_t *known, const struct join_units *units);
/* Adds the slots of all tables; a merged one stands for those that it is made of. */
void join_slots_of_from(const struct planner *planner, const struct bound_from *from,
                        uint64_t *set);
/* A merged table's conditions go to the others, and its own FROM takes its place. */
const struct bound_from *join_from_merged(struct planner *planner, const struct bound_from *from,
                                          struct conditions *conditions);
MUST_USE enum status join_unit_add(struct planner *planner, struct join_units *units,
                                   const struct join_unit *unit);
/* Conditions `x IN (SELECT ..)` become units (rewrite/member.c). */
MUST_USE enum status join_members(struct planner *planner, struct conditions *where,
                                  const uint64_t *known, struct join_units *units);
/* Conditions EXISTS, NOT EXISTS and IN about each row become units (rewrite/exists.c). */
MUST_USE enum status join_questions(struct planner *planner, struct conditions *where,
                                    const uint64_t *known, struct join_units *units);
/* Adds the equalities that follow from others (rewrite/equal.c). */
void join_equalities(struct planner *planner, struct conditions *where);
/* Scalar subqueries with an aggregate about each row become units (rewrite/grouped.c). */
MUST_USE enum status join_groups(struct planner *planner, struct conditions *where,
                                 const uint64_t *known, struct join_units *units);
/* Of different values of `inner`, at most one equals the operand (MEMBER-2). */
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
struct bound_table *join_unit_table(const struct join_unit *unit);
/* The best path to a table's rows by the conditions that read it and nothing but `known`. */
struct access_path *join_path(struct planner *planner, const struct conditions *conditions,
                              struct bound_table *table, const uint64_t *known,
                              struct scan_want *want_out);

#endif
