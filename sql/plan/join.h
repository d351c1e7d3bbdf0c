/* sql/plan/join.h: the relations of a join, shared by join.c, join_order.c and the rewrites.
 *
 * The FROM clause is flattened into a list of relations. Each table of an inner join is one
 * relation. The whole inner side of an outer join is one relation, which must come after the
 * relations that its ON reads. A subquery that becomes a semi-join or anti-join is treated the same
 * way. A set of relations is a 64-bit mask.
 */
#ifndef SQL_PLAN_JOIN_H
#define SQL_PLAN_JOIN_H

#include "sql/plan/private.h"

#define JOIN_RELATIONS_MAX 61 /* MySQL's limit; a set of relations fits in 64 bits */

struct join_relation {
    /* A table, or the whole inner side of an outer join. NULL if the relation exists only as
     * `node`. */
    const struct bound_from *from;
    /* The plan of a derived table, virtual table or IN subquery if it is already made, or else
     * NULL. */
    struct plan_node *node;
    /* The plan that replaces `node` if a fenced view drives the join (FIRST-ROWS-6), or NULL. */
    struct plan_node *leading_node;
    enum plan_join_kind kind;
    struct conditions *on; /* the join conditions; NULL for an inner join */
    uint64_t *slots;
    /* The conditions whose subqueries run just before this relation is joined, because their
     * results are its keys (rewrite/subquery_key.c). It may be NULL. */
    struct conditions *key_conditions;
    /* The relations that must be joined before this one, because of ON, LATERAL or a hint. */
    uint64_t after;
    /* Its rows are computed anew for each row of the relations in `after`, as for JSON_TABLE and
     * LATERAL. */
    bool reads_outer_row;
    bool is_index_merge; /* With reads_outer_row, an index merge reads the table. */
    /* It was written as a LEFT JOIN, so the query may read its columns even after an anti-join. */
    bool is_left_join;
};
struct join_relations {
    struct join_relation *items;
    uint32_t count, capacity;
    /* Outer joins that run after ORDER BY .. LIMIT, for the remaining rows only
     * (rewrite/first_rows.c). */
    uint64_t late;
    bool is_straight; /* STRAIGHT_JOIN: join in the order of the SQL text */
};

struct join_step {
    double rows; /* estimated rows after this step; 0 if unknown */
    uint8_t relation;
    bool is_lookup; /* an index lookup join, with keys from the rows joined so far */
    /* For a bushy tree, the number of steps, starting with this one, that are first joined with
     * each other and then form one inner side. It is 0 if the step joins a single relation. */
    uint8_t inner_count;
    bool is_lateral; /* Each outer row reads the table, by an index merge or an automatic index. */
    bool is_index_merge; /* With is_lateral, it is an index merge. */
};
/* Chooses the join order and writes one step for each relation to `steps_out`. Sets
 * where->has_leader if the first table was chosen because its first rows are enough to fill the
 * LIMIT. */
void join_order_find(struct planner *planner, const struct join_relations *relations,
                     struct conditions *where, const uint64_t *known, struct join_step *steps_out);
/* The estimated number of rows and the cost of the best join of some relations. */
struct join_estimate {
    double rows, cost;
};
struct join_estimate join_estimate(struct planner *planner, const struct join_relations *relations,
                                   const struct conditions *where, const uint64_t *known);
/* Returns how many joined rows a condition would have to be evaluated for before the block's LIMIT
 * is reached. Returns INFINITY if all rows are read, because there is no LIMIT or no index has the
 * order. */
double join_rows_wanted(struct planner *planner, const struct join_relations *relations,
                        const struct conditions *where, const uint64_t *known);
/* Returns the sum of the sizes of all base tables in `from`. */
double join_table_rows(struct planner *planner, const struct bound_from *from);

/* Orders the relations as statements that assign user variables expect (plan/user_variable.c). */
void join_order_for_variables(const struct bound_select *select, struct join_relations *relations);
/* The plan of an inner side that runs for each outer row, and its scans that are batched. */
struct dependent_plan {
    struct plan_node *node, **gathered;
    uint32_t gathered_count;
};
/* Plans the nested join of a LEFT JOIN to run for each row of `outer` (plan/dependent_join.c). If
 * reading it once costs less, zeroes *out and leaves the relation unchanged. */
MUST_USE enum status join_dependent(struct planner *planner, const struct join_relation *relation,
                                    const struct plan_node *outer, const uint64_t *known,
                                    struct dependent_plan *out);

/* The join of a query block's tables, to which its subqueries are added as further relations. */
struct join_outer_side {
    struct conditions *where;
    const uint64_t *known;
    struct join_relations *relations;
};
/* Chooses the order of the relations, and builds their scans and joins. */
MUST_USE enum status join_relations_build(struct planner *planner, struct join_relations *relations,
                                          struct conditions *conditions, const uint64_t *known,
                                          struct plan_node **out);
/* Plans the whole join with its constant tables first, and takes all of its conditions. Sets *out
 * to NULL if that does not pay (rewrite/constant_table.c). */
MUST_USE enum status join_constant_tables(struct planner *planner,
                                          const struct join_outer_side *side,
                                          struct plan_node **out);
/* Makes relation `place` run for each row of the relations that give it keys, if it is a fenced
 * view (BARRIER-3) and that costs less than reading it once (plan/dependent_join.c). */
MUST_USE enum status join_consider_dependent_view(struct planner *planner,
                                                  const struct join_outer_side *side,
                                                  uint32_t place);
/* Tries to compute a correlated EXISTS or IN once and join with the result
 * (rewrite/exists_materialization.c). Sets *is_joined_out to false if a lookup for each row costs
 * less. */
MUST_USE enum status join_materialized(struct planner *planner, const struct join_outer_side *side,
                                       const struct bound_subquery *subquery,
                                       enum plan_join_kind kind, bool *is_joined_out);
/* Lets the results of correlated subqueries be the keys of joins (rewrite/subquery_key.c). */
void join_add_subquery_keys(struct planner *planner, const struct join_outer_side *side);
/* Returns whether that rule has made the subquery's result a column of one of the relations. */
bool join_is_subquery_key(const struct join_relations *relations,
                          const struct bound_subquery *subquery);
/* Returns whether the IN compares the subquery's columns without a conversion
 * (rewrite/in_to_semijoin.c). */
bool join_compares_as_they_are(const struct bound_subquery *subquery);
/* Sets condition->is_probed if running its IN or NOT IN subquery once for each outer row costs less
 * than `whole`, the plan that computes all of its values once (rewrite/in_to_exists.c). */
MUST_USE enum status join_consider_probe(struct planner *planner,
                                         const struct join_outer_side *side,
                                         const struct plan_query *whole,
                                         struct condition_pending *condition);
/* Returns the subquery's block if it is simple enough to become a join (EXISTS-TO-SEMIJOIN-1), or
 * else NULL. */
const struct bound_select *join_semijoin_block(struct planner *planner,
                                               const struct bound_subquery *subquery);
/* Turns the LEFT JOIN into an anti-join if a condition of `where` rejects all of its matches, and
 * marks that condition as used (rewrite/outer_to_anti.c). */
void join_outer_to_anti(struct planner *planner, struct conditions *where,
                        struct join_relation *relation);
/* Turns joins that only filter the rows of a DISTINCT into semi-joins (rewrite/distinct_join.c). */
void join_for_distinct(struct planner *planner, struct conditions *where, const uint64_t *known,
                       struct join_relations *relations);
/* Returns the comparison of `x IN (SELECT ..)` with its references to the subquery's result columns
 * replaced by the expressions of the select list. */
struct expr *join_compared(struct planner *planner, const struct bound_select *select,
                           struct expr *expr);
/* Returns whether an ON condition inside `from` reads one of the values in the set `slots`. */
bool join_on_reads(struct planner *planner, const struct bound_from *from, const uint64_t *slots);
/* Returns the set of relations that the conditions read, or all relations if they read none. */
uint64_t join_relations_read(const struct planner *planner, const struct join_relations *relations,
                             const struct conditions *on);
/* Returns a DISTINCT node that removes the rows of `input` that are equal in the given items. */
struct plan_node *join_distinct_values(struct planner *planner, struct plan_node *input,
                                       const struct bound_item *items, uint32_t count);
/* Returns whether some join order satisfies the `after` constraints of all relations. */
bool join_has_order(const struct join_relations *relations);

/* Adds the constraints of the block's join order hints to the relations (plan/hint.c). */
void join_apply_order_hints(struct planner *planner, const struct bound_select *select,
                            struct join_relations *relations);
/* Sets relations->late to the outer joins that can run after ORDER BY .. LIMIT
 * (rewrite/first_rows.c). */
void plan_first_rows_relations(struct planner *planner, const struct conditions *where,
                               struct join_relations *relations);
/* Sets view->leading_node if the relation is a fenced view that can drive the join. */
MUST_USE enum status plan_first_rows_view(struct planner *planner, const struct conditions *where,
                                          const uint64_t *known, struct join_relation *view);
/* Tells plan_first_rows_view whether the block that it is planning has got a driving table. */
void plan_first_rows_note_leader(struct planner *planner, const struct conditions *where);
/* Returns the typical LIMIT for which the block's joins are planned, or INFINITY. */
double plan_first_rows_count(struct planner *planner, const struct conditions *where);
/* Returns the relations that could drive the join in the order of ORDER BY, so that under a LIMIT
 * only their first rows need to be read. */
uint64_t plan_first_rows_leaders(struct planner *planner, const struct conditions *where,
                                 const uint64_t *known, const struct join_relations *relations);
/* Returns whether the rows of a driving table may stream through the join in growing batches
 * (FIRST-ROWS-4). */
bool plan_may_stream(struct planner *planner, const struct conditions *where,
                     const struct join_relations *relations);
/* Adds the slots of all tables in `from` to `set`. A merged view contributes the slots of its
 * underlying tables. */
void join_slots_of_from(const struct planner *planner, const struct bound_from *from,
                        uint64_t *set);
/* If `from` is a merged view or derived table, adds its WHERE to `conditions` and returns its own
 * FROM. Otherwise, and for a fenced view (BARRIER-3), returns `from`. */
const struct bound_from *join_from_merged(struct planner *planner, const struct bound_from *from,
                                          struct conditions *conditions);
MUST_USE enum status join_relation_add(struct planner *planner, struct join_relations *relations,
                                       const struct join_relation *relation);
/* Turns conditions of the form `x IN (SELECT ..)` into relations of the join
 * (sql/plan/rewrite/in_to_semijoin.c). */
MUST_USE enum status join_add_in_subqueries(struct planner *planner, struct conditions *where,
                                            const uint64_t *known,
                                            struct join_relations *relations);
/* Turns correlated EXISTS, NOT EXISTS and IN conditions into semi-joins and anti-joins
 * (sql/plan/rewrite/exists_to_semijoin.c). */
MUST_USE enum status join_add_semijoins(struct planner *planner, struct conditions *where,
                                        const uint64_t *known, struct join_relations *relations);
/* Adds the equalities that follow from others (sql/plan/rewrite/equality_propagation.c). */
void join_propagate_equalities(struct planner *planner, struct conditions *where);
/* Adds the shard keys that WHERE names for its outer side to the ON of a relation. */
void join_propagate_shard_keys(struct planner *planner, const struct conditions *where,
                               const struct join_relation *relation);
/* Turns correlated scalar subqueries that compute an aggregate into joins with a grouped table
 * (sql/plan/rewrite/decorrelate_aggregate.c). */
MUST_USE enum status join_decorrelate_aggregates(struct planner *planner, struct conditions *where,
                                                 const uint64_t *known,
                                                 struct join_relations *relations);
/* Returns whether at most one distinct value of the subquery's column `inner` can equal the left
 * operand of IN. Only then can the IN become a join without duplicating rows (IN-TO-SEMIJOIN-2). */
bool join_equals_one(const struct expr *comparison, const struct expr *inner,
                     const struct expr *operand);
/* Returns the distinct values of those sides of the equalities that read `input`, converted as they
 * are compared, and adds the equalities to `where`. Returns NULL if no slots are left for them. */
struct plan_node *join_converted_values(struct planner *planner, struct plan_node *input,
                                        struct expr *const *comparisons, uint32_t count,
                                        struct conditions *where);
/* Returns whether the condition is = or <=>, the two operators that a hash join supports. */
static inline bool join_is_equality(const struct expr *condition) {
    return condition->kind == EXPR_COMPARE &&
           (condition->operation == PROGRAM_EQ || condition->operation == PROGRAM_NULL_SAFE_EQ);
}
/* Returns a hash join, or a nested loop join if there is no equality, over an inner side that is
 * already planned. The outer keys may also read `around`, a set of columns of enclosing queries,
 * which may be NULL. */
struct plan_node *join_kept(struct planner *planner, struct plan_node *outer,
                            struct plan_node *inner, struct plan_join *join,
                            const uint64_t *around);
struct plan_join *join_new(struct planner *planner, enum plan_join_kind kind);
/* Returns a lateral join, whose inner side reads the outer row and so runs again for each one. */
struct plan_node *join_lateral(struct planner *planner, struct plan_node *outer,
                               struct plan_node *inner, struct plan_join *join);
/* Returns the relation's table if it is a base table, which can be looked up by key. Otherwise
 * returns NULL. */
struct bound_table *join_relation_table(const struct join_relation *relation);
/* Returns whether the hint NO_BNL forbids a hash join with this relation. It does not for a
 * materialized table, because the hash table stands for the index that MySQL would build on it. */
bool join_relation_forbids_hash(const struct join_relation *relation);
/* Returns the best access path to a table. It uses the conditions that read only this table and
 * `known`, the set of values that are available before the table is read. */
struct access_path *join_access_path(struct planner *planner, const struct conditions *conditions,
                                     struct bound_table *table, const uint64_t *known,
                                     struct scan_goal *want_out);
/* Returns whether the join locks rows and has a LIMIT above it (FIRST-ROWS-5). */
bool plan_locks_first_rows(const struct planner *planner, const struct conditions *where,
                           const struct join_relations *relations);

/* Returns whether an automatic index should replace the path's lookups (AUTOMATIC-INDEX-4). */
bool join_keeps_tiny_table(struct planner *planner, const struct scan_goal *all,
                           const struct access_path *path);
/* Estimates one run of an index merge whose keys come from the slots `outer`, and which runs for
 * each outer row (plan/index_merge.c). The cost is 0 if the table is not best read that way. */
struct join_estimate join_index_merge(struct planner *planner, const struct scan_goal *all,
                                      const uint64_t *outer);

#endif
