/* sql/plan/private.h: the planner's state, and the functions that its files share.
 *
 * A slot is one element of the array of values in which operators pass rows (plan.h). Throughout
 * the planner, a parameter named `known` is the set of slots that are filled before the planned
 * part runs, such as the columns of an enclosing query.
 */
#ifndef SQL_PLAN_PRIVATE_H
#define SQL_PLAN_PRIVATE_H

#include "sql/parse/hint.h"
#include "sql/plan/plan.h"

/* The context of a subquery that runs repeatedly. It collects the scans whose lookups can be
 * batched over the outer rows (plan/gather.c). */
struct gathering {
    bool has_one_row; /* The input is certain to have at most one row. */
    /* the columns of the outer rows, as a set of slots; NULL if no scan may be batched */
    const uint64_t *rows;
    double runs;             /* estimated number of times that the subquery runs */
    const uint64_t *known;   /* slots that are filled before the subquery runs */
    const uint64_t *results; /* planner.apply_results, which no batch may read (PLAN-GATHER-3) */
    struct plan_node **scans;
    uint32_t count, capacity;
    struct gathering *outer; /* the context of the enclosing subquery */
};

/* Rules that compare each ORDER BY or GROUP BY key with each select item take quadratic time, so
 * they skip queries with more keys than this. */
#define PLAN_KEYS_COMPARED_MAX 256

/* The parts of a statement whose values have affected the plan. The plan keeps these lists, so that
 * it is reused only for similar values (plan/range.c). */
struct value_dependencies {
    struct access_ranges ranges; /* the ranges whose size affected the plan */
    struct expr_guards guards;
    struct plan_filter *filters;
    uint32_t filter_count, filter_capacity;
    const struct expr **constants; /* the constants that plan_constant_is_quiet has examined */
    uint32_t constant_count, constant_capacity;
};

struct planner {
    const struct plan_input *input;
    /* `arena` holds the plan; `sets` is scratch memory, mostly for bit sets of columns */
    struct arena *arena, *sets;
    uint32_t slot_words;
    uint32_t node_count, scan_count;
    const struct plan_scan *last_scan; /* the scan planned most recently, or NULL */
    uint64_t work_budget; /* work done since the last plan_yield (base/work_budget.h) */
    /* For the current query: its longest chain of operators, and the depth of the deepest plan of a
     * query inside it. */
    uint32_t chain_depth, inner_depth;
    uint64_t merged_node_count;  /* expression nodes added by substituting the columns of views */
    struct cte_open *ctes;       /* the recursive CTEs whose recursive part is being planned */
    struct cte_planned *planned; /* the CTEs that are already materialized, newest first */
    uint32_t correlated_count;   /* references to correlated CTEs that were planned */
    /* For UPDATE and DELETE, the whole stored row of table number n is passed between operators in
     * slot row_slots + n of the execution's array of values. */
    uint32_t row_slots;
    const struct bound_modify *modify;
    bool batches_set_subqueries;       /* The subqueries that are being planned may be gathered. */
    const struct merged_table *merged; /* the views and derived tables merged by rewrite/merge.c */
    struct plan_size *sizes;           /* the sizes of the tables whose statistics were read */
    uint32_t size_count;
    bool wants_first_rows; /* the current block has both ORDER BY and LIMIT */
    bool locks_rows;       /* at least one scan locks rows */
    bool has_order;        /* the current block has ORDER BY */
    bool has_limit;        /* the current query, or one that encloses it, has a LIMIT */
    /* the current query if its LIMIT may be applied early, or NULL */
    const struct bound_query *limited;
    struct leading_view *leading_view; /* set while planning a fenced view for that LIMIT */
    struct first_groups *first_groups; /* set while planning a block that groups under a LIMIT */
    uint32_t alternative_count; /* subqueries and joins that were planned twice to compare costs */
    /* The choice of an access path depended on the estimated size of a key range, so other literals
     * or parameters may need another plan. */
    bool depends_on_ranges;
    /* the first LIMIT whose value affected the plan (FIRST-ROWS-3) */
    const struct expr *limit, *offset;
    bool has_choice;                       /* the plan is more than one lookup by unique key */
    uint32_t slot_count;                   /* slots in use so far; at most slot_words * 64 */
    struct subqueries_pending *subqueries; /* the subqueries of the current block */
    struct gathering *gathering;           /* NULL outside a subquery that runs repeatedly */
    /* The results of the earlier subqueries of the APPLY that is being planned, or NULL. */
    const uint64_t *apply_results;
    uint64_t rules_used;
    struct value_dependencies dependencies;
    /* plan_release keeps these, because the width of a band may have ruled out a trial plan. */
    struct access_bands bands;
    const struct scan_barrier *barriers; /* the merged views whose filters scans enforce */
    /* The results of the subqueries that may run before their block's tables are read, as a set of
     * slots. Scans can send these values to the shards as parameters (GUARD-3). */
    uint64_t *filled;
    /* While joins are pushed down, their columns and parameters (plan/shard_join.c), or NULL. */
    const struct expr_program *joins_program;
};
/* Returns whether optimizer_switch and tessera_switch allow the rule. */
static inline bool rule_is_on(const struct planner *planner, enum plan_rule rule) {
    return (planner->input->rules_off >> rule & 1) == 0;
}
/* Records that the rule changed the plan, so that EXPLAIN lists it. */
static inline void rule_fired(struct planner *planner, enum plan_rule rule) {
    planner->rules_used |= (uint64_t)1 << rule;
}
/* Returns whether the planner may assume that the matches of a scan are spread evenly, so that a
 * LIMIT stops it early (BUDGET-2). */
static inline bool plan_expects_early_stop(const struct planner *planner) {
    return !planner->input->feedback.expects_late_rows;
}
static inline const struct access_observation *plan_observed(const struct planner *planner,
                                                             const struct bound_table *table) {
    const struct plan_feedback *feedback = &planner->input->feedback;
    return table->number < feedback->observation_count ? &feedback->observations[table->number]
                                                       : NULL;
}
/* Returns whether the block is a view that must keep the reader's expressions from the rows that it
 * hides (plan/barrier.c). */
bool plan_is_barrier(const struct planner *planner, const struct bound_select *view);
/* Returns whether one more part of the statement may be planned only to learn its cost. The number
 * is bounded because nested parts would otherwise be planned exponentially often. */
#define PLAN_ALTERNATIVES_MAX 32
static inline bool plan_may_try_alternative(struct planner *planner) {
    return planner->alternative_count++ < PLAN_ALTERNATIVES_MAX;
}
/* The number of slots (elements of the array in which operators pass values) that the planner may
 * add to the statement's own, for example for partial aggregates. When they run out, less work is
 * pushed to the shards. */
#define PLAN_SLOTS_MORE 64

/* A fenced view that is being planned as the driving table of a join (FIRST-ROWS-6). */
struct leading_view {
    const struct bound_from *from;
    bool has_leader; /* One of its own tables can drive it. */
};

struct cte_open {
    const struct bound_cte *cte;
    const struct plan_node *node;
    struct cte_open *outer;
};

/* A CTE that already has its DERIVED node. Further references read the rows of that node. */
struct cte_planned {
    const struct bound_cte *cte;
    const struct plan_node *node;
    struct cte_planned *before;
};

/* A conjunct of WHERE or ON that waits to be placed at the lowest operator at which all columns
 * that it reads have values. */
struct condition_pending {
    struct expr *expr;
    uint64_t *slots;
    bool is_used;
    /* nondeterministic, like RAND(), or held back, so it runs once per fully joined row */
    bool is_for_whole_rows;
    bool is_held; /* It must wait until the filters of all views have been applied (BARRIER-2). */
    /* an equality whose sides both equal the same constant, so it removes no further rows */
    bool is_decided;
    bool is_probed; /* an IN whose subquery runs once for each outer row (rewrite/in_to_exists.c) */
    uint32_t layer; /* Held conditions run in descending order of this number. */
};
struct conditions {
    struct condition_pending *items;
    uint32_t count, capacity;
    /* The join's first table was chosen because its first rows are enough to fill the LIMIT
     * (rewrite/first_rows.c). */
    bool has_leader;
    bool has_whole_rows;  /* all tables are joined, so nondeterministic conditions may be placed */
    bool merges_barriers; /* The tables of security barriers join those of the block (BARRIER-2). */
    const struct bound_select *block; /* the block whose WHERE this is; NULL for an ON */
};

/* The subqueries of a block, and whether each has been placed in the plan yet (plan/subquery.c). */
struct subqueries_pending {
    struct bound_subquery **items;
    uint32_t count;
    uint8_t *is_placed;
};
void subqueries_open(struct subqueries_pending *pending, struct bound_subquery **items,
                     uint32_t count, struct arena *arena);
/* Adds the subqueries of a view or derived table that was merged into the current block to that
 * block's pending subqueries. */
void subqueries_adopt(struct planner *planner, const struct bound_select *merged);
/* Returns whether the subquery belongs to the current block and has not been placed yet. */
bool subquery_is_pending(const struct planner *planner, const struct bound_subquery *subquery);
/* Returns whether the current block has subqueries that are not placed yet, and so must run above
 * FROM. */
bool subqueries_wait(const struct planner *planner);
/* Adds the slots that receive the subquery's result to `set`. */
void slots_of_result(const struct bound_subquery *subquery, uint64_t *set);
/* Marks a pending subquery as placed, so that no later APPLY runs it. */
void subquery_place(const struct planner *planner, const struct bound_subquery *subquery);
enum apply_place {
    APPLY_FIRST, /* once, before the first row of the input is read */
    /* for each input row; without an input, whenever the join or assignment that owns the node runs
     * it */
    APPLY_ROWS,
};
struct apply_want {
    enum apply_place place;
    struct plan_node *input; /* the node whose rows the subqueries run for, or NULL */
    const uint64_t *have;    /* the slots that the subqueries may read; NULL allows all */
    /* If not NULL, only the subqueries whose results these conditions read are placed. */
    const struct conditions *conditions;
    const struct conditions *where; /* the block's WHERE, if it filters the input; or NULL */
};
/* Makes an APPLY node, the operator that runs subqueries, for those of the block's subqueries that
 * are not in the plan yet and that `want` allows. Sets *out to want->input if there are none. */
MUST_USE enum status plan_apply_make(struct planner *planner, const struct apply_want *want,
                                     struct plan_node **out);
/* Plans the subqueries of a list of assignments. Returns one APPLY node per assignment, or NULL
 * where the value has no subquery. */
MUST_USE enum status plan_assignments(struct planner *planner,
                                      const struct bound_assignment *assignments, uint32_t count,
                                      struct plan_node ***applies_out);

/* A position in the planner's arenas. plan_release frees everything allocated since plan_mark, so
 * the code between them may only estimate, and must not make a part of the plan. */
struct plan_mark {
    struct arena_mark arena, sets;
    struct value_dependencies dependencies;
};
struct plan_mark plan_mark(const struct planner *planner);
void plan_release(struct planner *planner, const struct plan_mark *mark);

/* Yields to other fibers if enough work has been done, and fails if the statement was killed or has
 * used up its stack or memory. Statistics may be replaced during the call, so the caller must not
 * hold a pointer to any. */
MUST_USE enum status plan_yield(struct planner *planner);

/* Returns an empty bit set of slots, allocated in planner->sets. A slot is the place of one column
 * or computed value in the array in which operators pass rows. */
uint64_t *slots_new(struct planner *planner);
/* Returns whether every slot of `part` is in `set`. */
bool slots_contain(const struct planner *planner, const uint64_t *set, const uint64_t *part);
bool slots_intersect(const struct planner *planner, const uint64_t *a, const uint64_t *b);
/* Returns whether the expression reads any of the slots. */
bool slots_are_read_by(struct planner *planner, const struct expr *expr, const uint64_t *slots);
void slots_add(const struct planner *planner, uint64_t *set, const uint64_t *more);
void slots_set(uint64_t *set, uint32_t slot);
static inline bool slots_have(const uint64_t *slots, uint32_t slot) {
    return (slots[slot / 64] >> slot % 64 & 1) != 0;
}
void slots_of_table(const struct bound_table *table, uint64_t *set);

/* Allocates a node above `input`, which may be NULL. The node inherits the input's slots and
 * estimates. */
struct plan_node *node_new(struct planner *planner, enum plan_kind kind, struct plan_node *input);
/* Sets node->slots, the list of values that make up the node's rows, to the members of the bit set.
 */
void node_set_slots(struct planner *planner, struct plan_node *node, const uint64_t *set);
/* Returns a new set with the slots that the node and its inputs fill. */
uint64_t *node_slots(struct planner *planner, const struct plan_node *node);
/* Returns a new set with the slots that the bounds of the path read. */
uint64_t *path_slots(struct planner *planner, const struct access_path *path);

/* Appends a conjunct to the pending conditions, with the columns of merged views replaced. */
void conditions_add(struct planner *planner, struct conditions *conditions, struct expr *expr);
/* Returns whether the condition is pending and reads the slots `own`, but no others. */
bool condition_is_about(const struct planner *planner, const struct condition_pending *item,
                        const uint64_t *own);
/* Returns a copy from which a plan that may be discarded can take its conditions. */
struct conditions conditions_clone(struct planner *planner, const struct conditions *conditions);
/* Returns the conditions that are not yet placed and that read only values in the set `have`, and
 * marks them as used. */
void conditions_take(struct planner *planner, struct conditions *conditions, const uint64_t *have,
                     struct expr ***list_out, uint32_t *count_out);
/* Puts a FILTER above the node for the unused conditions that can be evaluated there. Returns the
 * node itself if there are none. */
struct plan_node *filter_above(struct planner *planner, struct plan_node *node,
                               struct conditions *conditions, const uint64_t *known);

/* Plans a whole query, including set operations, ORDER BY and LIMIT. `outer_slots` holds the slots
 * of enclosing queries, and may be NULL. */
MUST_USE enum status plan_query_make(struct planner *planner, const struct bound_query *bound,
                                     const uint64_t *outer_slots, struct plan_query **out);

/* Merges the block's simple views and derived tables, so that their tables are joined directly in
 * the block (rewrite/merge.c). */
void plan_merge(struct planner *planner, const struct bound_select *select);
/* Returns the SELECT of a view or derived table that has been merged, or else NULL. */
const struct bound_select *plan_merged_select(const struct planner *planner,
                                              const struct bound_table *table);
/* Returns whether it does not matter for which rows, or how often, a view's column is computed. As
 * in MySQL, that holds for stored functions, but not for RAND(), SLEEP() or user variables. */
bool plan_is_repeatable(const struct expr *expr);
/* Returns the expression with each column of a merged view replaced by the expression that defines
 * it. */
struct expr *plan_merged_expr(struct planner *planner, struct expr *expr);
/* Adds a PROJECT above FROM that computes the columns of the block's merged views. Returns the node
 * itself if no operator reads these columns. */
struct plan_node *plan_merged_slots(struct planner *planner, const struct bound_select *select,
                                    struct plan_node *node);
/* Returns whether a column of one of the block's merged tables calls a stored function. */
bool plan_merged_calls_routine(const struct planner *planner, const struct bound_select *select);
/* Returns the set of slots that must be filled before the subquery runs. */
uint64_t *plan_subquery_reads(struct planner *planner, const struct bound_subquery *subquery);

/* ---- plan/leakproof.c and plan/barrier.c ---- */

/* Returns whether evaluating the condition can neither fail, nor warn, nor have a side effect. */
bool plan_is_leakproof(struct planner *planner, struct expr *condition);
/* Returns whether the same holds for an expression of any type. */
bool plan_value_is_leakproof(struct planner *planner, struct expr *expr);
/* Returns whether a run of the subquery takes no lock and shows in nothing but its rows. */
bool plan_subquery_is_quiet(struct planner *planner, const struct bound_subquery *subquery);
/* Returns whether the subquery has at most one row, whatever its tables hold. */
bool plan_gives_one_row(const struct bound_subquery *subquery);
/* Returns whether the condition is a comparison, BETWEEN or a short IN. */
bool plan_may_give_keys(const struct expr *condition);
/* Returns whether the expression reads a column by which its table may be searched. */
bool plan_reads_key_column(const struct expr *expr);
/* Returns whether computing the rows of a table is leakproof. */
bool plan_table_is_leakproof(struct planner *planner, const struct bound_table *table);
/* Decides how the block's security barriers are planned, and holds back the conditions of `where`
 * that must follow their filters. plan_barriers_close then completes these filters above FROM. */
void plan_barriers_open(struct planner *planner, struct conditions *where);
MUST_USE enum status plan_barriers_close(struct planner *planner, struct conditions *where,
                                         const uint64_t *known, struct plan_node **node);
/* Returns whether the conditions of a merged view may be added to `conditions`. If so, it prepares
 * plan_guarded for them. Otherwise the view stays one relation, which plan_fenced plans. */
bool plan_barrier_admits(struct planner *planner, const struct bound_select *view,
                         const struct conditions *conditions);
/* Holds back the conditions from number `first` on, which a merged view has added, if they must
 * follow the filters of the views below it. */
void plan_barrier_hold(struct planner *planner, const struct bound_select *view,
                       struct conditions *conditions, uint32_t first);
MUST_USE enum status plan_fenced(struct planner *planner, const struct bound_select *view,
                                 struct conditions *conditions, const uint64_t *known,
                                 struct plan_node **out);
/* Returns whether a SELECT of the query is a security barrier. */
bool plan_has_barrier(const struct planner *planner, const struct bound_query *query);
/* Calls plan_unmerged for such a query, after computing the constant sides of its conditions. */
MUST_USE enum status plan_materialized_barrier(struct planner *planner, struct bound_table *table,
                                               struct conditions *conditions, const uint64_t *known,
                                               struct plan_node **out);
/* Returns the form in which a scan of the table may evaluate the condition (BARRIER-1). */
struct expr *plan_guarded(struct planner *planner, const struct bound_table *table,
                          struct expr *condition);

/* ---- plan/guard.c and plan/subquery_reach.c ---- */

/* Holds conditions of WHERE back until the subqueries of earlier ones have run (GUARD-1). */
void plan_guard_conditions(struct planner *planner, struct conditions *where,
                           const uint64_t *known);
/* Guards the keys that ON computes from the slots `outer` (GUARD-2). */
void plan_guard_keys(struct planner *planner, struct conditions *on, const uint64_t *outer);
/* Adds those subqueries of a first APPLY to planner->filled that GUARD-3 allows. `readers` has the
 * expressions that read them. */
MUST_USE enum status plan_choose_parameters(struct planner *planner, struct plan_node *first,
                                            const struct conditions *where,
                                            const struct conditions *readers);
/* Returns whether the expression reads the subquery's result, also through an operand of IN. */
bool plan_reads_subquery(const struct expr *expr, const struct bound_subquery *subquery);
/* Sets item->reader, unless a trial would act or would read one of the slots `unfilled`. */
void plan_set_reader(struct planner *planner, struct plan_apply *item, struct expr *reader,
                     const uint64_t *unfilled);
/* Finds the readers of the subqueries of a query whose operators are complete. */
MUST_USE enum status plan_reaches(struct planner *planner, const struct plan_node *root);

/* ---- rewrites and joins ---- */

/* Adds conditions that the ORs of WHERE imply: those common to all arms, and those about a single
 * table (sql/plan/rewrite/or_factoring.c). */
void plan_factor_ors(struct planner *planner, const struct bound_select *select,
                     struct conditions *conditions);

/* Returns the AND or the OR of the parts, as `kind` says. */
struct expr *plan_make_logic(struct planner *planner, enum expr_kind kind, struct expr **parts,
                             uint32_t count);

/* Returns whether the statement may lock the rows that it reads from a base table. A statement that
 * writes also locks its sources, and SERIALIZABLE makes plain reads lock. */
bool plan_may_lock(const struct planner *planner, const struct bound_table *table);

/* Returns the expression `value IS NULL`. */
struct expr *plan_make_is_null(struct planner *planner, struct expr *value);

/* Constant propagation: where a condition says that a column equals a constant, substitutes the
 * constant in the other conditions (rewrite/constant.c). */
void plan_propagate_constants(struct planner *planner, struct conditions *where);
/* Moves the conditions that read none of the block's tables, but only values in `known`, from
 * `where` into `gate`. That is a one-time filter, which is evaluated once before any row is read.
 */
void plan_gate_take(struct planner *planner, struct conditions *where, const uint64_t *known,
                    struct plan_gate *gate);
/* Attaches the one-time filter to the node. Returns a PLAN_NEVER node instead if a condition is
 * already known to be false. */
struct plan_node *plan_gate_close(struct planner *planner, struct plan_node *node,
                                  const struct plan_gate *gate);

/* Plans a FROM clause, and takes the conditions that can be evaluated inside it. `known` holds the
 * slots of enclosing query blocks. */
MUST_USE enum status plan_from(struct planner *planner, const struct bound_from *from,
                               struct conditions *conditions, const uint64_t *known,
                               struct plan_node **out);
/* Plans the read of one table, and takes the conditions that can be evaluated with it. */
MUST_USE enum status plan_table(struct planner *planner, struct bound_table *table,
                                struct conditions *conditions, const uint64_t *known,
                                struct plan_node **out);
/* Does the same for a table that is neither a base table nor a merged view. */
MUST_USE enum status plan_unmerged(struct planner *planner, struct bound_table *table,
                                   struct conditions *conditions, const uint64_t *known,
                                   struct plan_node **out);

/* Plans the rows of a block before any grouping: FROM, WHERE and their subqueries. */
MUST_USE enum status plan_rows(struct planner *planner, const struct bound_select *select,
                               const uint64_t *known, struct plan_node **out);
/* Returns the slot in which UPDATE or DELETE passes the table's whole stored row between operators.
 * Returns UINT32_MAX if the statement does not change the table. */
uint32_t plan_row_slot(const struct planner *planner, const struct bound_table *table);
/* Adds to `set` the slots that a scan of the table fills: its columns and, if the statement changes
 * the table, its whole stored row. */
void slots_of_scan(const struct planner *planner, const struct bound_table *table, uint64_t *set);

/* Puts a PROJECT above *node for values that HAVING or a window needs before the select list is
 * computed (plan/window.c). */
void plan_early_items(struct planner *planner, struct bound_item *items, uint32_t count,
                      struct plan_node **node);
/* Adds the operators for the block's window functions above *node. */
void plan_windows(struct planner *planner, const struct bound_select *select,
                  struct plan_node **node);
/* Returns whether the sort for the query's window functions already produces the order of its ORDER
 * BY. */
bool plan_windows_order(const struct plan_node *root, const struct bound_query *query,
                        const struct bound_select *select);

/* Plans a derived table or CTE (plan/derived.c), and takes the conditions that can be pushed into
 * it. */
MUST_USE enum status plan_derived(struct planner *planner, struct bound_table *table,
                                  struct conditions *conditions, const uint64_t *known,
                                  struct plan_node **out);

/* Conditions on a derived table that are pushed into its query
 * (sql/plan/rewrite/derived_pushdown.c). */
struct pushdown {
    struct expr **conditions;
    uint32_t count;
};
void plan_pushdown_take(struct planner *planner, const struct bound_table *table,
                        struct conditions *conditions, struct pushdown *pushdown);
/* Returns the query with as many of the conditions as possible added to its WHERE. The others stay
 * in `pushdown`. */
const struct bound_query *plan_pushdown_into_query(struct planner *planner,
                                                   const struct bound_query *query,
                                                   struct pushdown *pushdown);
/* Puts a FILTER for the conditions that remain in `pushdown` at the top of the derived table's
 * plan. */
void plan_pushdown_filter(struct planner *planner, const struct pushdown *pushdown,
                          struct plan_query *plan);

/* Plans an UPDATE or DELETE (plan/modify.c). */
MUST_USE enum status plan_modify(struct planner *planner, const struct bound_modify *bound,
                                 struct plan_modify **out);
/* Returns how the shards can do the upsert alone, or UPSERT_NONE if they cannot (upsert.c). */
enum upsert_mode plan_blind_upsert(struct planner *planner, const struct bound_insert *insert);

/* Sets planner->limited if the query's LIMIT may be applied before its outer joins and subqueries
 * (rewrite/first_rows.c). */
void plan_first_rows_begin(struct planner *planner, const struct bound_query *query);
/* Returns whether the conditions are the WHERE of the block that planner->limited is about. */
bool plan_is_limited_early(const struct planner *planner, const struct conditions *where);
/* Applies the query's ORDER BY and LIMIT directly above the node, if no later step can remove a
 * row. Otherwise returns the node itself. */
struct plan_node *plan_first_rows(struct planner *planner, struct plan_node *node,
                                  const struct conditions *where);
/* Returns the size class of LIMIT plus OFFSET, a coarse measure of its magnitude. Statements share
 * a cached plan only if their classes are equal. */
uint8_t plan_limit_class(const struct expr *limit, const struct expr *offset,
                         struct eval_context *eval);
/* Returns a typical row count for that class, or INFINITY for a LIMIT in the millions. */
double plan_limit_typical(const struct expr *limit, const struct expr *offset,
                          struct eval_context *eval);
/* Returns the same for the query's LIMIT, and records that the cached plan depends on its class. */
double plan_limit_rows(struct planner *planner, const struct bound_query *query);

/* Returns the first scan of the joins at `node`, or NULL if they begin with something else
 * (plan/presorted.c). */
struct plan_node *plan_leading_scan(struct plan_node *node);
/* Makes that scan return its rows in the query's order and in growing batches, if it can. */
void plan_stream_scan(struct planner *planner, struct plan_node *joins,
                      const struct bound_query *query);
/* Does the same for a LIMIT without ORDER BY. */
void plan_stream_unordered(struct plan_node *joins);
/* Lets the GROUP keep the order of such a scan below it. */
void plan_group_in_runs(struct planner *planner, struct plan_node *grouped,
                        const struct bound_query *query);
/* Prepares `input` for a sort in the query's order. Returns the number of leading sort keys by
 * which its rows are already ordered. */
uint32_t plan_presort(struct plan_node *input, const struct bound_query *query);

/* plan_buffer_insert and plan_buffer_update make a statement read all its source rows before it
 * writes any, if it could otherwise read its own changes (plan/source_buffer.c). */
void plan_buffer_insert(struct planner *planner, const struct bound_insert *insert,
                        struct plan_query *query);
void plan_buffer_update(struct planner *planner, struct plan_modify *plan);

/* Returns whether the expression is a column with which an index of its table begins. */
bool plan_leads_index(const struct expr *expr);
/* Returns the column of a base table that the expression selects through any views, or NULL. */
const struct expr *plan_base_column(const struct expr *expr);
/* Returns the query with the ORDER BY that grouping by an index implies in MySQL, or the query
 * itself (rewrite/implicit_order.c). */
const struct bound_query *plan_with_implicit_order(struct planner *planner,
                                                   const struct bound_query *query);

/* The planning state of a GROUP BY or DISTINCT under a LIMIT (rewrite/first_groups.c). */
struct first_groups {
    const struct bound_query *query;
    const struct bound_select *select;
};
/* Starts the planning of a query that has GROUP BY or DISTINCT under a LIMIT. Returns NULL for any
 * other query. */
struct first_groups *plan_first_groups_begin(struct planner *planner,
                                             const struct bound_query *query);
/* Returns whether the conditions are the WHERE of the block that planner->first_groups is about. */
bool plan_wants_first_groups(const struct planner *planner, const struct conditions *where);
/* Returns whether, for GROUP BY or DISTINCT under a LIMIT, the first groups of the result can be
 * computed from the first rows of some index of the table. */
bool plan_leads_groups(struct planner *planner, const struct scan_goal *want,
                       const struct access_path *best);
/* For GROUP BY or DISTINCT under a LIMIT, streams the first scan of the block's FROM if its first
 * rows determine the first groups. */
void plan_first_groups_scan(struct planner *planner, struct plan_node *from);

/* Plans an IN subquery for the rows of want->input. If that costs less, the subquery looks up only
 * the rows that could equal the operand (rewrite/in_to_exists.c). */
MUST_USE enum status plan_in_item(struct planner *planner, const struct apply_want *want,
                                  const uint64_t *known, struct plan_apply *item);
/* Plans the item's subquery to run for the rows of `input`, which may be NULL. */
MUST_USE enum status plan_apply_item(struct planner *planner, const struct plan_node *input,
                                     const uint64_t *known, struct plan_apply *item);
/* Returns whether the statement changes rows, or one of the tables of `from` is read with locks. */
bool plan_locks_rows(const struct planner *planner, const struct bound_from *from);
/* Returns whether plan_may_lock could hold for one of the tables of `from`. */
bool plan_from_may_lock(const struct planner *planner, const struct bound_from *from);

/* Returns the keys and aggregates of a grouped block, with the columns of merged views replaced. */
struct plan_group plan_group_of(struct planner *planner, const struct bound_select *select);

/* Plans one SELECT up to its select list and DISTINCT, without ORDER BY and LIMIT. */
MUST_USE enum status plan_select(struct planner *planner, const struct bound_select *select,
                                 const uint64_t *known, struct plan_node **out);

/* ---- plan/user_variable.c ---- */

bool plan_assigns_variables(const struct bound_query *query);
/* Returns whether the query's select list has subqueries that must run between its other items. */
bool plan_has_sequential_items(const struct bound_query *query);
MUST_USE enum status plan_sequential_items(struct planner *planner, const struct bound_query *query,
                                           const uint64_t *known, struct plan_query **out);
/* Removes the items that must be computed after ORDER BY and LIMIT from `root`, and returns a
 * PROJECT for them, or NULL if there are none. Its input is NULL, or the APPLY of their subqueries,
 * which then needs a new input. */
struct plan_node *plan_late_items(struct planner *planner, struct plan_node *root,
                                  const struct bound_query *query,
                                  const struct bound_select *select);
/* Sorts the groups if the select list assigns variables and MySQL would group by an index. */
struct plan_node *plan_groups_for_variables(struct planner *planner,
                                            const struct bound_select *select,
                                            struct plan_node *grouped);

/* Starts the planning of a subquery that runs for each row of `input`, which may be NULL. Until
 * plan_gather_end, scans may be marked for batched lookups (plan/gather.c). */
void plan_gather_begin(struct planner *planner, struct gathering *gathering,
                       const struct plan_node *input, const uint64_t *known);
/* Notes that everything planned until plan_repeat_end runs once for each row of `input`. Unlike
 * plan_gather_begin, it does not allow batched lookups. */
void plan_repeat_begin(struct planner *planner, struct gathering *gathering,
                       const struct plan_node *input);
void plan_repeat_end(struct planner *planner);
void plan_gather_end(struct planner *planner, struct plan_node ***scans_out, uint32_t *count_out);
bool plan_statement_may_lock(const struct planner *planner);
/* Returns whether the statement has neither locks nor side effects (PLAN-GATHER-4). */
bool plan_may_batch_freely(const struct planner *planner);
/* Returns whether the node reads each of its tables by one whole unique key. */
bool plan_is_one_row(const struct plan_node *node);
/* Returns how many outer rows may share a request through a path that is more than one key. */
uint32_t plan_range_batch_rows(const struct planner *planner, const struct access_path *path);
bool plan_path_is_gathered(const struct planner *planner, const struct access_path *path);
/* Marks the scan for batched lookups if it is in a correlated subquery and qualifies. */
void plan_gather(struct planner *planner, struct plan_node *node);
/* Does the same for a scan that has just got a pushed-down limit (PLAN-GATHER-5). A scan that is
 * already marked loses a limit that a batch cannot use. */
void plan_gather_first_rows(struct planner *planner, struct plan_node *node);
/* Returns whether plan_gather_first_rows would mark the scan if it had LIMIT 1. */
bool plan_may_gather_first_row(struct planner *planner, const struct plan_scan *scan);
/* Marks a lookup join above marked scans, if it qualifies (PLAN-GATHER-6). */
void plan_gather_lookup(struct planner *planner, struct plan_node *lookup);

/* Returns whether the block's rows are unique even without DISTINCT
 * (sql/plan/rewrite/redundant_sort.c). */
bool plan_distinct_is_needless(struct planner *planner, const struct bound_select *select);
/* Returns the query without an ORDER BY that affects only the order of its rows. The caller must
 * not depend on that order. */
const struct bound_query *plan_without_order(struct planner *planner,
                                             const struct bound_query *query);
/* Returns whether the block's result depends on the order in which its tables return their rows. */
bool plan_depends_on_order(const struct planner *planner, const struct bound_select *select);

/* ---- plan/scan.c ---- */

struct scan_goal {
    struct bound_table *table;
    struct expr **conjuncts; /* conditions that read only this table and the values in `known` */
    uint32_t conjunct_count;
    /* The values that are available before the scan, which the bounds of key ranges may read. It is
     * NULL in the goal that a plan keeps, for which plan_known_slots computes the set again. */
    const uint64_t *known;
    uint32_t row_slot; /* the slot for the whole stored row, or UINT32_MAX */
};
const uint64_t *plan_known_slots(struct planner *planner, const struct scan_goal *want);
/* Chooses a scan's access path and compiles its program for the shards. Conditions that cannot be
 * pushed down go to scan->filter. */
MUST_USE enum status plan_scan_make(struct planner *planner, const struct scan_goal *want,
                                    struct plan_scan **out);
/* Works like plan_scan_make, but uses the given access path. */
MUST_USE enum status plan_scan_with(struct planner *planner, const struct scan_goal *want,
                                    struct access_path *path, struct plan_scan **out);
struct access_input plan_access_input(struct planner *planner, const struct scan_goal *want);
/* Returns a skip scan path if one costs less than `best`, or else NULL (plan/skip.c). */
struct access_path *plan_skip(struct planner *planner, const struct scan_goal *want,
                              const struct access_path *best);
/* Returns whether the consumer of a scan's rows is no reason to choose another path. */
static inline bool scan_path_is_final(const struct plan_scan *scan) {
    return scan->want == NULL || scan->path->kind == ACCESS_POINT;
}
/* Plans partition pruning for a scan through `path`, or the pruning of shards for an NDB table.
 * Returns NULL if all of them must be read. */
const struct plan_partitions *plan_partitions_of(struct planner *planner,
                                                 const struct access_path *path,
                                                 const struct scan_goal *want);
struct access_path *plan_path_best(struct planner *planner, const struct scan_goal *want);
/* Returns the best access path like plan_path_best, and also records that the plan depends on the
 * sizes of the ranges that were compared. */
struct access_path *plan_path_recorded(struct planner *planner, const struct scan_goal *want);
/* Stores in the plan the key ranges, guards and LIMIT that its choices depended on, each
 * with a coarse size class. The plan cache reuses the plan only for the same classes
 * (plan/range.c). */
void plan_keep_ranges(struct planner *planner, struct plan *plan);
/* Returns whether an expression that is constant during one execution raises no error or warning
 * with the statement's values. The plan is reused only for values that give the same answer. */
bool plan_constant_is_quiet(struct planner *planner, const struct expr *constant);
/* Returns the table's statistics, or NULL if there are none yet. Records the table's size for
 * plan_is_outgrown. */
const struct table_statistics *plan_statistics(struct planner *planner, const struct table *table);
/* Returns whether the shards can evaluate the expression on the table's rows. */
bool plan_is_pushable(struct planner *planner, const struct bound_table *table, struct expr *expr);
/* Adds a slot to the statement's array of values, for a value that the planner introduces, such as
 * a partial aggregate. Returns NULL if no slot is left. */
struct bound_column *plan_slot_new(struct planner *planner, const struct bound_table *table,
                                   const struct column_type *type);
/* Plans an OR as a union of scans of different indexes (plan/index_merge.c). Sets *out to NULL if
 * there is no such OR or the union costs too much. */
MUST_USE enum status plan_index_merge(struct planner *planner, const struct scan_goal *all,
                                      struct plan_node **out);
/* Plans a temporary hash index for a table that a correlated subquery searches without a real index
 * (plan/automatic_index.c). Sets *out to NULL if that does not apply. */
MUST_USE enum status plan_automatic_index(struct planner *planner, const struct scan_goal *all,
                                          struct plan_node **out);
/* Replaces the FILTER above a materialized derived table by a temporary hash index. Returns the
 * filter itself if that does not apply. */
struct plan_node *plan_automatic_index_of_kept(struct planner *planner, struct plan_node *filter,
                                               const uint64_t *known);
/* Estimates the fraction of the table's rows that satisfy the conjuncts, ignoring those whose bit
 * is set in `covered` (plan/sample.c). */
double plan_selectivity(struct planner *planner, const struct scan_goal *want, uint64_t covered);
/* Estimates the rows of the path that satisfy all conditions, which are at least 1. */
double plan_matching_rows(struct planner *planner, const struct scan_goal *want,
                          const struct access_path *path);
/* The aggregation or top-N sort that a scan's program performs in the shards. */
struct scan_push {
    const struct plan_group *group; /* the aggregation, or NULL for a top-N sort */
    /* The shards group by the keys of `group`, and by the arguments of its DISTINCT aggregates. */
    struct expr **keys;
    uint32_t key_count;
    bool has_ordered_groups; /* the path returns the rows with equal `keys` one after the other */
    /* The sort keys of a top-N sort. order_exprs has the same keys as expressions over the table's
     * columns. */
    const struct bound_order *orders;
    struct expr **order_exprs;
    uint32_t order_count;
    /* Unless the shards group, they return these values after the scan's columns, in new slots. */
    struct expr **values;
    uint32_t value_count;
};
/* Compiles the scan's program again, including `push` unless that is NULL. Returns
 * STATUS_UNSUPPORTED, and leaves the scan unchanged, if the shards cannot run it. */
MUST_USE enum status plan_scan_push(struct planner *planner, struct plan_scan *scan,
                                    const struct scan_push *push);

/* Returns whether the statement has a constant in a branch of the expression, such as
 * the last operand of IF, that raises an error or a warning with the present values. The constants
 * of a pushed-down program are all evaluated first, so a branch that no row takes would fail it. */
bool plan_has_raising_branch(struct planner *planner, const struct expr *expr);
/* Returns whether the planner can evaluate the expression, with the statement's values. */
bool plan_is_known_constant(const struct expr *expr);
/* Returns whether the shards can compute the value of an expression over the table's rows. */
bool plan_is_computable(struct planner *planner, const struct bound_table *table,
                        struct expr *expr);

/* ---- plan/group_order.c ---- */

/* A shard's memory for one request holds about this many groups (PARTICIPANT-READ-5). */
#define SHARD_GROUPS_MAX 10000.0
/* Estimates the number of groups that the shards form. Keys that are no columns are ignored. */
double plan_pushed_group_count(struct planner *planner, const struct plan_scan *scan,
                               const struct scan_push *push);
/* Returns the scan's path or a better one if it has the order of the groups, and otherwise NULL. */
struct access_path *plan_group_path(struct planner *planner, const struct plan_scan *scan,
                                    const struct scan_push *push);
/* Lets a GROUP and its scan rely on the order of `path`, after the aggregation has been pushed. */
void plan_group_in_order(struct planner *planner, struct plan_node *grouped,
                         struct access_path *path, const struct scan_push *push);
/* These two let the shards apply the block's HAVING, and then its ORDER BY and LIMIT, to the groups
 * that they finish. The SQL daemon's operators stay in the plan. */
void plan_push_having(struct planner *planner, struct plan_node *grouped,
                      const struct bound_select *select);
void plan_push_top_groups(struct planner *planner, const struct plan_node *sort,
                          const struct bound_select *select);
/* Returns whether a GROUP in index order below the sort already returns the sort's order. */
bool plan_groups_are_sorted(struct planner *planner, const struct plan_node *sort,
                            const struct bound_select *select);

/* Makes MIN and MAX over a single scan read only the ends of indexes (sql/plan/rewrite/min_max.c).
 * Returns false if no index is suitable. */
bool plan_min_max(struct planner *planner, struct plan_node *grouped);

/* Makes the scan below a GROUP or DISTINCT a loose index scan if that costs less
 * (plan/loose_scan.c). */
bool plan_loose_groups(struct planner *planner, struct plan_node *grouped);
void plan_loose_distinct(struct planner *planner, struct plan_node *distinct);

/* ---- plan/ordered_path.c ---- */

/* Returns a path through `index` that can replace the scan's full scan without a change of its
 * program. It has all bounds that the scan's conditions give for that index. */
struct access_path *plan_path_through(struct planner *planner, const struct plan_scan *scan,
                                      uint32_t index);
/* Returns whether the scan reads without locks and may still get another path. */
bool plan_scan_may_change(const struct planner *planner, const struct plan_scan *scan);
/* Plans the scan again with the path. Returns false, and leaves the scan alone, if that fails. */
bool plan_scan_change(struct planner *planner, struct plan_scan *scan, struct access_path *path);
/* Returns a path in the query's order that finds the rows of its LIMIT at less cost than reading
 * all of `best`. Returns NULL if there is none. */
struct access_path *plan_ordered_path(struct planner *planner, const struct scan_goal *want,
                                      const struct access_path *best,
                                      const struct bound_query *query);
/* Returns whether a scan whose cheapest path is `best` could return its rows in the order of the
 * query's ORDER BY, through that index or another. It changes no scan. */
bool plan_has_ordered_path(struct planner *planner, const struct scan_goal *want,
                           const struct access_path *best, const struct bound_query *query);

/* ---- plan/order.c ---- */

/* Returns whether the scan's index has the query's order, forwards or (*is_backward_out) backwards.
 */
bool plan_path_has_order(struct planner *planner, const struct plan_scan *scan,
                         const struct bound_query *query, const struct bound_select *select,
                         bool *is_backward_out);
/* Returns an ascending sort key on `slot`, in which a GROUP stores the value of `key`. */
struct bound_order plan_group_order(struct planner *planner, const struct expr *key, uint32_t slot);

/* Returns part number `part` of an index entry, or NULL past the end. The entries of a secondary
 * index end with the parts of the primary key. */
const struct index_part *plan_entry_part(const struct table_definition *definition,
                                         const struct index_definition *index, uint32_t part);
/* Returns whether the column has a single value in all rows of the path, so that it does not affect
 * their order. */
bool plan_path_fixes_column(const struct access_path *path, uint32_t column);
/* Adds the operators for the query's ORDER BY and LIMIT above `root`, and returns the new root. */
struct plan_node *plan_order_and_limit(struct planner *planner, struct plan_node *root,
                                       const struct bound_query *query,
                                       const struct bound_select *select);
/* Adds ORDER BY and LIMIT like plan_order_and_limit, but does not move any select items above them.
 * `late` is a PROJECT that the caller will put on top to compute such items, or NULL. */
struct plan_node *plan_sort_and_limit(struct planner *planner, struct plan_node *root,
                                      const struct bound_query *query,
                                      const struct bound_select *select,
                                      const struct plan_node *late);
/* Makes the scan return its rows in the order of the query's ORDER BY, and may choose another index
 * for that. Returns false if a sort is needed. */
bool plan_scan_in_order(struct planner *planner, struct plan_scan *scan,
                        const struct bound_query *query, const struct bound_select *select);
/* Returns whether SQL_CALC_FOUND_ROWS applies to this query, so that it must produce all rows. */
bool plan_counts_found_rows(const struct planner *planner, const struct bound_query *query);
/* Marks the node, and the nodes that stream rows into it, as likely to be stopped early. They then
 * start with small batches. */
void plan_mark_may_stop_early(struct plan_node *node);
/* Returns the scan that alone determines the order of the block's rows, or NULL. */
struct plan_scan *plan_ordering_scan(struct plan_node *root, const struct bound_select *select);
/* plan_path_order returns whether the path is ordered by `column` after its first *part index
 * parts, and in which direction. It skips parts that have a single value, and advances *part to the
 * column's part. */
enum path_order { PATH_UNORDERED, PATH_ASCENDING, PATH_DESCENDING };
enum path_order plan_path_order(const struct access_path *path, uint32_t column, uint32_t *part);

/* Passes Bloom filters of a hash join's keys to the scans of its outer side
 * (sql/plan/bloom_filter.c). */
void plan_push_bloom_filters(struct planner *planner, struct plan_node *node);
/* Returns whether value_hash agrees on the values of two types that compare equal. */
bool plan_keys_hash_alike(const struct column_type *a, const struct column_type *b);

/* ---- plan/push.c ---- */

/* Returns whether aggregation or top-N may be pushed into the scan (PUSH-1). */
bool plan_scan_may_push(const struct planner *planner, const struct plan_scan *scan);
/* These two compile the aggregation or the top-N of joined rows into a copy of the joins' scan. The
 * first lets `group` read the partial results. They return false if the shards cannot do it. */
bool plan_push_joined_group(struct planner *planner, struct plan_scan *scan,
                            struct plan_group *group);
bool plan_push_joined_top(struct planner *planner, struct plan_scan *scan,
                          const struct scan_push *push);
/* Returns whether the shards could aggregate rows that they join to those of `table`. The caller
 * has set planner->joins_program. */
bool plan_may_push_joined_group(struct planner *planner, const struct bound_table *table,
                                const struct plan_group *group);
/* Pushes partial aggregation into the shards, if the GROUP stands directly above a suitable scan.
 */
void plan_push_group(struct planner *planner, struct plan_node *grouped);
/* Pushes a SORT with a limit into the shards, if it stands directly above a suitable scan. */
void plan_push_top(struct planner *planner, struct plan_node *sort,
                   const struct bound_select *select);
/* Returns the expression behind a sort key, resolving references to select items and to columns of
 * merged views. */
struct expr *plan_order_expr(struct planner *planner, const struct bound_select *select,
                             struct expr *expr);
/* Returns the table column that a sort key is, directly or through a select item. Returns NULL for
 * any other expression. */
const struct expr *plan_order_column(struct planner *planner, const struct bound_select *select,
                                     struct expr *expr);

/* Returns an expression that reads the shards' value of `key` from output `place` of the scan. */
struct expr *plan_pushed_key(struct planner *planner, const struct plan_scan *scan, uint32_t place,
                             struct expr *key);
/* Emits the filter section of a scan's program: the pushed-down conditions and the Bloom filter
 * tests. */
void plan_emit_filter(struct expr_program *program, const struct plan_scan *scan);

/* Gives the selectivity of the conditions a class in the plan cache (RANGE-3). */
void plan_depend_on_filter(struct planner *planner, const struct plan_filter *filter);
/* Estimates the work of the finished plan (plan/budget.c). It precedes plan_keep_ranges. */
struct plan_estimate plan_estimate_of(struct planner *planner, const struct plan *plan);

/* Computes what one execution of the plan adds to MySQL's status counters (plan/reads.c). */
struct plan_reads plan_reads_of(const struct plan *plan, struct arena *arena);

/* Pushes joins into the shards, with the aggregation or top-N above them (plan/shard_join.c). It
 * follows plan_prune. */
void plan_push_joins(struct planner *planner, const struct plan_query *query);

/* ---- prune.c ---- */

/* Removes the columns that no operator reads from the scans of a query over several tables. The
 * operators must be complete. */
void plan_prune(struct planner *planner, const struct plan_query *query);
/* Replaces vectors by their distances in the scans (PRUNE-3). It follows plan_push_joins. */
void plan_prune_vectors(struct planner *planner, const struct plan_query *query);
/* Replaces long values by their lengths and substrings (PRUNE-4). It follows plan_prune_vectors. */
void plan_prune_long_values(struct planner *planner, const struct plan_query *query);

#endif
