/* sql/plan/private.h: what the plan_*.c files share: sets of slots, conditions that wait for their
 * slots, nodes.
 */
#ifndef SQL_PLAN_PRIVATE_H
#define SQL_PLAN_PRIVATE_H

#include "sql/parse/hint.h"
#include "sql/plan/plan.h"

/* Scans of the subquery at hand that are asked for many of the rows that it is about. */
struct gathering {
    const uint64_t *rows;  /* slots of those rows; NULL: it does not run for rows of an input */
    double runs;           /* about so many rows */
    const uint64_t *known; /* slots that are filled before it runs */
    struct plan_node **scans;
    uint32_t count, capacity;
    struct gathering *outer; /* of the subquery around */
};

/* A rule that compares each key with each item does not apply to longer lists of keys. */
#define PLAN_KEYS_COMPARED_MAX 256

struct planner {
    const struct plan_input *input;
    struct arena *arena, *sets; /* sets: of slots */
    uint32_t slot_words;
    uint32_t node_count, scan_count;
    const struct plan_scan *last_scan; /* NULL: there is none yet */
    uint64_t work_budget;              /* since the last plan_yield (base/work_budget.h) */
    /* For the current query: its longest chain of operators, and the depth of the deepest plan of a
     * query inside it. */
    uint32_t chain_depth, inner_depth;
    uint64_t merged_node_count;  /* that merged columns have added to expressions */
    struct cte_open *ctes;       /* recursive ones whose step is being planned */
    struct cte_planned *planned; /* the newest first */
    uint32_t correlated_count;   /* references to correlated CTEs that were planned */
    /* UPDATE, DELETE: target tables' rows are kept whole, that of table n in slot row_slots + n;
     * UINT32_MAX otherwise. */
    uint32_t row_slots;
    const struct bound_modify *modify;
    const struct merged_table *merged; /* rewrite/merge.c */
    struct plan_size *sizes;           /* tables whose statistics were asked for; room for all */
    uint32_t size_count;
    bool wants_first_rows; /* the block has ORDER BY .. LIMIT */
    bool locks_rows;       /* a scan has a lock mode */
    bool has_order;        /* its rows are sorted in the end */
    bool has_limit;        /* the query at hand, or a query or statement around it, has a LIMIT */
    const struct bound_query *limited;     /* the block's, when its LIMIT may be early */
    struct first_groups *first_groups;     /* of a block that groups under a LIMIT; or NULL */
    uint32_t alternative_count;            /* subqueries and joins that were planned to compare */
    bool depends_on_ranges;                /* a path was chosen by the size of another one */
    const struct expr *limit, *offset;     /* the first one that was weighed (FIRST-ROWS-3) */
    bool has_choice;                       /* some scan is not of whole keys */
    uint32_t slot_count;                   /* so far; at most slot_words * 64 */
    struct subqueries_pending *subqueries; /* of the query block that is being planned */
    struct gathering *gathering;           /* or NULL */
    uint64_t rules_used;
    struct access_ranges ranges; /* that were weighed for the plan's scans (plan/range.c) */
    struct expr_patterns patterns;
    struct plan_skipping *skippings;
    uint32_t skipping_count, skipping_capacity;
    uint64_t *filled; /* slots of subqueries that run before the tables around them are read */
};
static inline bool rule_is_on(const struct planner *planner, enum plan_rule rule) {
    return (planner->input->rules_off >> rule & 1) == 0;
}
static inline void rule_fired(struct planner *planner, enum plan_rule rule) {
    planner->rules_used |= (uint64_t)1 << rule;
}
/* Returns whether one more part of the statement may be planned only to learn its cost. The number
 * is bounded because nested parts would otherwise be planned exponentially often. */
#define PLAN_ALTERNATIVES_MAX 32
static inline bool plan_may_try_alternative(struct planner *planner) {
    return planner->alternative_count++ < PLAN_ALTERNATIVES_MAX;
}
/* Slots that planning itself may add; a plan that needs more pushes less. */
#define PLAN_SLOTS_MORE 64

struct cte_open {
    const struct bound_cte *cte;
    const struct plan_node *node;
    struct cte_open *outer;
};

/* A CTE that has its DERIVED already: other references read the same rows. */
struct cte_planned {
    const struct bound_cte *cte;
    const struct plan_node *node;
    struct cte_planned *before;
};

/* A conjunct that is tried in the first place that has all its slots. */
struct condition_pending {
    struct expr *expr;
    uint64_t *slots;
    bool is_used;
    bool is_for_whole_rows; /* RAND(), SLEEP(): tried once for each row of the join */
    bool is_decided;        /* both sides are the same constant */
    bool is_probed;         /* an IN that is asked for each row (rewrite/in_to_exists.c) */
};
struct conditions {
    struct condition_pending *items;
    uint32_t count, capacity;
    bool has_leader;     /* the first table was chosen for LIMIT (rewrite/first_rows.c) */
    bool has_whole_rows; /* all tables are joined */
    const struct bound_select *block; /* whose WHERE it is; NULL: ON */
};

/* Subqueries of a block's rows that are to run somewhere (plan/subquery.c). */
struct subqueries_pending {
    struct bound_subquery **items;
    uint32_t count;
    uint8_t *is_placed;
};
void subqueries_open(struct subqueries_pending *pending, struct bound_subquery **items,
                     uint32_t count, struct arena *arena);
/* Adds the subqueries of a merged table to those of the block. */
void subqueries_adopt(struct planner *planner, const struct bound_select *merged);
/* It is one of the block's, and nobody runs it yet. */
bool subquery_is_pending(const struct planner *planner, const struct bound_subquery *subquery);
/* Some are to run above FROM. */
bool subqueries_wait(const struct planner *planner);
/* Adds the slots that the subquery fills. */
void slots_of_result(const struct bound_subquery *subquery, uint64_t *set);
void subquery_place(const struct planner *planner, const struct bound_subquery *subquery);
enum apply_place {
    APPLY_FIRST, /* once, before the input */
    APPLY_ROWS,  /* for each row of the input; without one: of whoever asks */
};
struct apply_want {
    enum apply_place place;
    struct plan_node *input;             /* or NULL */
    const uint64_t *have;                /* slots that they may read; NULL: whatever they want */
    const struct conditions *conditions; /* that wait for them; NULL: all subqueries are wanted */
    const struct conditions *where;      /* the block's WHERE, if it filters the input; or NULL */
};
/* An APPLY of those pending that can run there; the input itself when there are none. */
MUST_USE enum status plan_apply_make(struct planner *planner, const struct apply_want *want,
                                     struct plan_node **out);
/* For each assignment the subqueries that its value reads, or NULL. */
MUST_USE enum status plan_assignments(struct planner *planner,
                                      const struct bound_assignment *assignments, uint32_t count,
                                      struct plan_node ***applies_out);

/* What is made between the two is forgotten. */
struct plan_mark {
    struct arena_mark arena, sets;
};
static inline struct plan_mark plan_mark(const struct planner *planner) {
    return (struct plan_mark){arena_mark(planner->arena), arena_mark(planner->sets)};
}
static inline void plan_release(const struct planner *planner, const struct plan_mark *mark) {
    arena_release(planner->sets, &mark->sets);
    arena_release(planner->arena, &mark->arena);
}

/* Yields if a turn's work is done, and fails if the statement was killed or has used up its stack
 * or memory. Statistics may be replaced meanwhile, so the caller must not hold any. */
MUST_USE enum status plan_yield(struct planner *planner);

uint64_t *slots_new(struct planner *planner);
bool slots_contain(const struct planner *planner, const uint64_t *set, const uint64_t *part);
bool slots_meet(const struct planner *planner, const uint64_t *a, const uint64_t *b);
void slots_add(const struct planner *planner, uint64_t *set, const uint64_t *more);
void slots_set(uint64_t *set, uint32_t slot);
void slots_of_table(const struct bound_table *table, uint64_t *set);

struct plan_node *node_new(struct planner *planner, enum plan_kind kind, struct plan_node *input);
/* Sets node->slots to the set's slots. */
void node_set_slots(struct planner *planner, struct plan_node *node, const uint64_t *set);
uint64_t *node_slots(struct planner *planner, const struct plan_node *node);

void conditions_add(struct planner *planner, struct conditions *conditions, struct expr *expr);
/* The unused conditions whose slots are all in `have`, marked used. */
void conditions_take(struct planner *planner, struct conditions *conditions, const uint64_t *have,
                     struct expr ***list_out, uint32_t *count_out);
/* A FILTER above the node for those conditions; the node itself when there are none. */
struct plan_node *filter_above(struct planner *planner, struct plan_node *node,
                               struct conditions *conditions, const uint64_t *known);

MUST_USE enum status plan_query_make(struct planner *planner, const struct bound_query *bound,
                                     const uint64_t *outer_slots, struct plan_query **out);

/* Derived tables and views whose tables stand in the block itself (rewrite/merge.c). */
void plan_merge(struct planner *planner, const struct bound_select *select);
/* The block that the table is, when it is merged; or NULL. */
const struct bound_select *plan_merged_select(const struct planner *planner,
                                              const struct bound_table *table);
/* Returns whether it does not matter for which rows, or how often, a view's column is computed. As
 * in MySQL, that holds for stored functions, but not for RAND(), SLEEP() or user variables. */
bool plan_is_repeatable(const struct expr *expr);
/* The expression without columns of merged tables. */
struct expr *plan_merged_expr(struct planner *planner, struct expr *expr);
/* Above FROM, for those who read the merged tables' own slots; the node itself when nobody does. */
struct plan_node *plan_merged_slots(struct planner *planner, const struct bound_select *select,
                                    struct plan_node *node);
/* Returns whether a column of one of the block's merged tables calls a stored function. */
bool plan_merged_calls_routine(const struct planner *planner, const struct bound_select *select);
/* What must be there before a subquery runs. */
uint64_t *plan_subquery_reads(struct planner *planner, const struct bound_subquery *subquery);

/* Adds what WHERE's ORs say about single tables, and what all their arms say
 * (sql/plan/rewrite/or_factoring.c). */
void plan_imply(struct planner *planner, const struct bound_select *select,
                struct conditions *conditions);

/* All parts, or any of them: an AND or an OR. */
struct expr *plan_logic_of(struct planner *planner, enum expr_kind kind, struct expr **parts,
                           uint32_t count);

/* `value` IS NULL */
struct expr *plan_is_null_of(struct planner *planner, struct expr *value);

/* The condition is not true when all these slots are NULL (rewrite/null_rejected.c). */
bool plan_rejects_null(const struct expr *expr, const uint64_t *slots);
/* The value is NULL when all these slots are. */
bool plan_is_null_with(const struct expr *expr, const uint64_t *slots);

/* Conditions about columns that others say to be constants (rewrite/constant.c). */
void plan_carry_constants(struct planner *planner, struct conditions *where);
/* Takes the conditions that read nothing but `known`. */
void plan_gate_take(struct planner *planner, struct conditions *where, const uint64_t *known,
                    struct plan_gate *gate);
/* The node behind them; or another that has no row. */
struct plan_node *plan_gate_close(struct planner *planner, struct plan_node *node,
                                  const struct plan_gate *gate);

/* FROM with the conditions that can be tried in it. `known`: slots of outer query blocks. */
MUST_USE enum status plan_from(struct planner *planner, const struct bound_from *from,
                               struct conditions *conditions, const uint64_t *known,
                               struct plan_node **out);
/* One table; takes from `conditions` what it can decide. */
MUST_USE enum status plan_table(struct planner *planner, struct bound_table *table,
                                struct conditions *conditions, const uint64_t *known,
                                struct plan_node **out);

/* FROM, WHERE and the subqueries of both: rows before any grouping. */
MUST_USE enum status plan_rows(struct planner *planner, const struct bound_select *select,
                               const uint64_t *known, struct plan_node **out);
/* Slot for the table's row bytes, UINT32_MAX when nobody writes it. */
uint32_t plan_row_slot(const struct planner *planner, const struct bound_table *table);
/* The table's columns and its row slot. */
void slots_of_scan(const struct planner *planner, const struct bound_table *table, uint64_t *set);

/* Values that are computed before the select list (plan/window.c). */
void plan_early_items(struct planner *planner, struct bound_item *items, uint32_t count,
                      struct plan_node **node);
/* The block's window functions. */
void plan_windows(struct planner *planner, const struct bound_select *select,
                  struct plan_node **node);
/* Are the rows in the query's order because its windows sorted them? */
bool plan_windows_order(const struct plan_node *root, const struct bound_query *query,
                        const struct bound_select *select);

/* Derived tables and CTEs (plan/derived.c); takes conditions that are tried inside. */
MUST_USE enum status plan_derived(struct planner *planner, struct bound_table *table,
                                  struct conditions *conditions, const uint64_t *known,
                                  struct plan_node **out);

/* Conditions about a derived table that are tried where its rows are made
 * (sql/plan/rewrite/derived_pushdown.c). */
struct inside {
    struct expr **conditions;
    uint32_t count;
};
void plan_inside_take(struct planner *planner, const struct bound_table *table,
                      struct conditions *conditions, struct inside *inside);
/* The query with those in its WHERE that may stand there; the others are left in the list. */
const struct bound_query *plan_inside_below(struct planner *planner,
                                            const struct bound_query *query, struct inside *inside);
/* For those that are left: above all of the query. */
void plan_inside_filter(struct planner *planner, const struct inside *inside,
                        struct plan_query *plan);

/* UPDATE and DELETE (plan/modify.c). */
MUST_USE enum status plan_modify(struct planner *planner, const struct bound_modify *bound,
                                 struct plan_modify **out);

/* What comes after the first rows are known (rewrite/first_rows.c). */
void plan_first_rows_begin(struct planner *planner, const struct bound_query *query);
/* The node, or its first rows, if nothing else is wanted of it. */
struct plan_node *plan_first_rows(struct planner *planner, struct plan_node *node,
                                  const struct conditions *where);
/* The class of LIMIT plus OFFSET. Statements share a plan only if their classes are equal. */
uint8_t plan_limit_class(const struct expr *limit, const struct expr *offset,
                         struct eval_context *eval);
/* Returns the typical number of rows of the query's limit class, or INFINITY for thousands. The
 * plan then depends on that class. */
double plan_limit_rows(struct planner *planner, const struct bound_query *query);
/* The scan that the joins at `node` begin with, if it can give its first rows on trial; or NULL. */
struct plan_node *plan_leading_scan(struct plan_node *node);
/* Makes that scan give its rows in the query's order, as many as its trial slot says. Returns the
 * slot, or NULL if no index has the order. */
const struct bound_column *plan_trial_scan(struct planner *planner, struct plan_node *node,
                                           const struct bound_query *query);

static inline bool index_has_column(const struct index_definition *index, uint32_t column) {
    for (uint32_t i = 0; i < index->part_count; i++)
        if (index->parts[i].column == column) return true;
    return false;
}

/* These make a statement read its whole source first, if it must (plan/source_buffer.c). */
void plan_buffer_insert(struct planner *planner, const struct bound_insert *insert,
                        struct plan_query *query);
void plan_buffer_update(struct planner *planner, struct plan_modify *plan);

/* Returns the query with the ORDER BY that grouping by an index implies in MySQL, or the query
 * itself (rewrite/implicit_order.c). */
const struct bound_query *plan_with_implicit_order(struct planner *planner,
                                                   const struct bound_query *query);

/* GROUP BY and DISTINCT under a LIMIT (rewrite/first_groups.c). */
struct first_groups {
    const struct bound_query *query;
    const struct bound_select *select;
    const struct bound_column *trial; /* NULL: no scan is on trial */
    uint32_t key_count;               /* the sort keys whose order that scan has */
};
/* Returns NULL if the query is not of that kind. */
struct first_groups *plan_first_groups_begin(struct planner *planner,
                                             const struct bound_query *query);
/* Returns whether the conditions are the WHERE of the block that planner->first_groups is about. */
bool plan_wants_first_groups(const struct planner *planner, const struct conditions *where);
/* Returns whether the first rows of the wanted table, in some index, decide the first groups. */
bool plan_leads_groups(struct planner *planner, const struct scan_goal *want,
                       const struct access_path *best);
/* Puts the leading scan of the block's FROM on trial, if it decides the first groups. */
void plan_first_groups_scan(struct planner *planner, struct plan_node *from);
/* Adds ORDER BY and LIMIT above a block whose scan is on trial. NULL: no scan is. */
struct plan_node *plan_first_groups_end(struct planner *planner, const struct first_groups *groups,
                                        struct plan_node *root);

/* Plans an IN for the rows of want->input. The subquery asks only for the rows that matter to its
 * operand if that costs less (rewrite/in_to_exists.c). */
MUST_USE enum status plan_in_item(struct planner *planner, const struct apply_want *want,
                                  const uint64_t *known, struct plan_apply *item);
/* Plans the item's subquery to run for the rows of `input`, which may be NULL. */
MUST_USE enum status plan_apply_item(struct planner *planner, const struct plan_node *input,
                                     const uint64_t *known, struct plan_apply *item);
/* Returns whether the statement changes rows, or one of the tables of `from` is read with locks. */
bool plan_locks_rows(const struct planner *planner, const struct bound_from *from);

/* The block up to its select list. */
MUST_USE enum status plan_select(struct planner *planner, const struct bound_select *select,
                                 const uint64_t *known, struct plan_node **out);

/* ---- plan/user_variable.c ---- */

bool plan_assigns_variables(const struct bound_query *query);
/* Returns whether the query's select list has subqueries that must run between its other items. */
bool plan_has_items_in_turn(const struct bound_query *query);
MUST_USE enum status plan_items_in_turn(struct planner *planner, const struct bound_query *query,
                                        const uint64_t *known, struct plan_query **out);
/* Returns a PROJECT, without input, of the items that are computed after ORDER BY and LIMIT, and
 * removes them from `root`. NULL: there are none. */
struct plan_node *plan_late_items(struct planner *planner, struct plan_node *root,
                                  const struct bound_query *query,
                                  const struct bound_select *select);
/* Sorts the groups if the select list assigns variables and MySQL would group by an index. */
struct plan_node *plan_groups_for_variables(struct planner *planner,
                                            const struct bound_select *select,
                                            struct plan_node *grouped);

/* Subqueries that look up keys of their rows (plan/gather.c); `input` gives these, or is NULL. */
void plan_gather_begin(struct planner *planner, struct gathering *gathering,
                       const struct plan_node *input, const uint64_t *known);
/* What is planned until plan_repeat_end runs for each row of `input`, too; but nobody gathers. */
void plan_repeat_begin(struct planner *planner, struct gathering *gathering,
                       const struct plan_node *input);
void plan_repeat_end(struct planner *planner);
void plan_gather_end(struct planner *planner, struct plan_apply *item);
bool plan_path_is_gathered(const struct access_path *path);
/* The scan is one of those, if it can be. */
void plan_gather(struct planner *planner, struct plan_node *node);

/* No two rows of the block are equal, DISTINCT or not (sql/plan/rewrite/redundant_sort.c). */
bool plan_distinct_is_needless(struct planner *planner, const struct bound_select *select);
/* The query for who does not mind in which order its rows come. */
const struct bound_query *plan_without_order(struct planner *planner,
                                             const struct bound_query *query);
/* Does the order in which the block reads its tables show in its result? */
bool plan_minds_order(const struct planner *planner, const struct bound_select *select);

/* ---- plan/scan.c ---- */

struct scan_goal {
    struct bound_table *table;
    struct expr **conjuncts; /* about this table alone, and known slots */
    uint32_t conjunct_count;
    const uint64_t *known; /* slots that bounds may read */
    uint32_t row_slot;     /* for the row's bytes; UINT32_MAX: not wanted */
};
/* Path and program; what cannot be pushed is in scan->filter. */
MUST_USE enum status plan_scan_make(struct planner *planner, const struct scan_goal *want,
                                    struct plan_scan **out);
/* The same with a path that was chosen already. */
MUST_USE enum status plan_scan_with(struct planner *planner, const struct scan_goal *want,
                                    struct access_path *path, struct plan_scan **out);
struct access_input plan_access_input(struct planner *planner, const struct scan_goal *want);
/* An index whose first part has few values, if that is better than `best` (plan/skip.c); NULL. */
struct access_path *plan_skip(struct planner *planner, const struct scan_goal *want,
                              const struct access_path *best);
/* Which partitions the conditions leave; NULL: all, or there are none. */
const struct plan_partitions *plan_partitions_of(struct planner *planner,
                                                 const struct scan_goal *want);
struct access_path *plan_path_best(struct planner *planner, const struct scan_goal *want);
/* The same, and the plan depends on the size of the ranges that are weighed. */
struct access_path *plan_path_weighed(struct planner *planner, const struct scan_goal *want);
/* The ranges that were weighed (plan/range.c). */
void plan_keep_ranges(struct planner *planner, struct plan *plan);
/* NULL: nothing is known yet. */
const struct table_statistics *plan_statistics(struct planner *planner, const struct table *table);
/* Can the condition be tried where the table's rows are? */
bool plan_is_pushable(struct planner *planner, const struct bound_table *table, struct expr *expr);
/* The planner's own slot for a value of a scan; NULL when there are no more. */
struct bound_column *plan_slot_new(struct planner *planner, const struct bound_table *table,
                                   const struct column_type *type);
/* An OR whose arms different indexes know (plan/index_merge.c); NULL: there is none, or it does not
 * pay. */
MUST_USE enum status plan_index_merge(struct planner *planner, const struct scan_goal *all,
                                      struct plan_node **out);
/* A table that a subquery searches for each row, by what no index knows (plan/automatic_index.c);
 * NULL: it is not that. */
MUST_USE enum status plan_automatic_index(struct planner *planner, const struct scan_goal *all,
                                          struct plan_node **out);
/* The same in place of the filter above a table that the statement makes; or that filter. */
struct plan_node *plan_automatic_index_of_kept(struct planner *planner, struct plan_node *filter,
                                               const uint64_t *known);
/* The share of the table's rows that its conditions leave, without those whose bit is set
 * (plan/sample.c). */
double plan_selectivity(struct planner *planner, const struct scan_goal *want, uint64_t covered);
/* What a scan's program computes beyond filter and outputs. */
struct scan_push {
    const struct plan_group *group;   /* or NULL */
    const struct bound_order *orders; /* top-n: with what they are of the table's columns */
    struct expr **order_exprs;
    uint32_t order_count;
};
/* Makes the scan's program again, with this in it. UNSUPPORTED: it cannot be pushed, and the scan
 * is as before. */
MUST_USE enum status plan_scan_push(struct planner *planner, struct plan_scan *scan,
                                    const struct scan_push *push);

/* MIN and MAX over a scan alone: rows from the ends of indexes instead, if there are any
 * (sql/plan/rewrite/min_max.c). */
bool plan_read_ends(struct planner *planner, struct plan_node *grouped);

/* Makes the scan below a GROUP or DISTINCT a loose index scan if that costs less
 * (plan/loose_scan.c). */
bool plan_loose_groups(struct planner *planner, struct plan_node *grouped);
void plan_loose_distinct(struct planner *planner, struct plan_node *distinct);

/* ---- plan/ordered_path.c ---- */

/* Returns whether the scan reads without locks and may still get another path. */
bool plan_scan_may_change(const struct planner *planner, const struct plan_scan *scan);
/* Plans the scan again with the path. Returns false, and leaves the scan alone, if that fails. */
bool plan_scan_change(struct planner *planner, struct plan_scan *scan, struct access_path *path);
/* Returns a path in the query's order that finds the rows of its LIMIT at less cost than reading
 * all of `best`; or NULL. */
struct access_path *plan_ordered_path(struct planner *planner, const struct scan_goal *want,
                                      const struct access_path *best,
                                      const struct bound_query *query);
/* Returns whether plan_scan_in_order would succeed for a scan of `best`. */
bool plan_has_ordered_path(struct planner *planner, const struct scan_goal *want,
                           const struct access_path *best, const struct bound_query *query);

/* ---- plan/order.c ---- */

/* Returns whether the scan's index has the query's order, forwards or (*goes_back_out) backwards.
 */
bool plan_path_gives_order(struct planner *planner, const struct plan_scan *scan,
                           const struct bound_query *query, const struct bound_select *select,
                           bool *goes_back_out);
/* An ascending order by the value that the GROUP leaves for one of its keys. */
struct bound_order plan_group_order(struct planner *planner, const struct expr *key, uint32_t slot);

struct plan_node *plan_order_and_limit(struct planner *planner, struct plan_node *root,
                                       const struct bound_query *query,
                                       const struct bound_select *select);
/* The same without moving items. `late`: the PROJECT that will stand above, or NULL. */
struct plan_node *plan_sort_and_limit(struct planner *planner, struct plan_node *root,
                                      const struct bound_query *query,
                                      const struct bound_select *select,
                                      const struct plan_node *late);
/* Reads the scan's rows in the order of the query, if an index has it. */
bool plan_scan_in_order(struct planner *planner, struct plan_scan *scan,
                        const struct bound_query *query, const struct bound_select *select);
/* The node and those that it reads row by row may be left in their middle. */
void plan_mark_hasty(struct plan_node *node);
/* The scan that alone decides the order of the block's rows, or NULL. */
struct plan_scan *plan_ordering_scan(struct plan_node *root, const struct bound_select *select);
/* Does the path's index put rows in the order of the column next, behind what the first `part`
 * parts say? Parts that are one point may be left out: *part moves to the column's. */
enum path_order { PATH_UNORDERED, PATH_RISES, PATH_FALLS };
enum path_order plan_path_order(const struct access_path *path, uint32_t column, uint32_t *part);

/* A hash join tells the scans of its outer side which keys it has (sql/plan/bloom_filter.c). */
void plan_push_bloom_filters(struct planner *planner, struct plan_node *join);

/* ---- plan/push.c ---- */

/* GROUP over a scan alone: the scan groups, if it can. */
void plan_push_group(struct planner *planner, struct plan_node *grouped);
/* SORT with a limit over a scan alone: the scan gives the first rows of each shard. */
void plan_push_top(struct planner *planner, struct plan_node *sort,
                   const struct bound_select *select);
/* What an order expression is below the select list. */
struct expr *plan_order_expr(struct planner *planner, const struct bound_select *select,
                             struct expr *expr);
/* The base column that an order expression is: itself, or a select item that is one. NULL: none. */
const struct expr *plan_order_column(struct planner *planner, const struct bound_select *select,
                                     struct expr *expr);

/* The program's filter: the scan's pushed conditions and its sieves. */
void plan_emit_filter(struct expr_program *program, const struct plan_scan *scan);

/* reads.c */
struct plan_reads plan_reads_of(const struct plan *plan);

/* ---- prune.c ---- */

/* The last step of planning a query that reads several tables. */
void plan_prune(struct planner *planner, const struct plan_query *query);

#endif
