/* plan/automatic_index.c: how does a subquery that runs for each row find rows without an index?
 *
 *   SELECT id, (SELECT COUNT(*) FROM u WHERE u.k = t.k AND u.n > 5) FROM t
 *
 *   HASH join (u.k = t.k)        its table of rows outlives the runs
 *     ONCE                       one row a run, so t.k is looked up once
 *     scan u, u.n > 5
 *
 * A scan of u for each t is the product of their sizes. So u is read once, by the conditions that
 * are about it alone, and kept by the others' equalities; what the subquery does with the rows that
 * are found stays the same. So with a derived table.
 * The name is SQLite's ("The SQLite Query Optimizer Overview").
 *
 *   (AUTOMATIC-INDEX-1) The kept rows are the same in each run: a scan never sees what its own
 *       statement writes, no other statement runs inside that one, and no row is to be locked.
 *   (AUTOMATIC-INDEX-2) Only when the runs cost more, and only where no index and no choice of
 *       partitions narrows a run as much.
 *   (AUTOMATIC-INDEX-3) A key has fewer rows than there are keys. Else a scan that wants the first
 *       row, or the last, comes to it sooner than a run here has seen all.
 */
#include "sql/plan/cost.h"
#include "sql/plan/join.h"

#define COST_BROUGHT  16.0 /* a row that is brought and kept, against one that a shard refuses */
#define ROWS_OF_A_KEY 10.0 /* where nobody has counted */

/* AUTOMATIC-INDEX-1 */
static bool is_asked(const struct planner *planner, const struct scan_goal *all) {
    if (planner->gathering == NULL || planner->gathering->runs <= 1) return false;
    for (uint32_t i = 0; i < all->conjunct_count; i++)
        if ((all->conjuncts[i]->flags & EXPR_NOT_DETERMINISTIC) != 0) return false;
    return !planner->input->bound->has_routine && all->table->lock_mode == LOCK_NONE &&
           rule_is_on(planner, RULE_AUTOMATIC_INDEX) && rule_is_on(planner, RULE_HASH_TABLES);
}

/* Of the slots that the expression reads, has the table all, or some? */
static bool is_all_of(struct planner *planner, const struct expr *expr, const uint64_t *own) {
    uint64_t *read = slots_new(planner);
    expr_slots(expr, read);
    return slots_contain(planner, own, read);
}

static bool is_some_of(struct planner *planner, const struct expr *expr, const uint64_t *own) {
    uint64_t *read = slots_new(planner);
    expr_slots(expr, read);
    return slots_meet(planner, own, read);
}

/* The side of an equality that is made of the table, when the other one is not; or NULL. */
static const struct expr *key_of(struct planner *planner, const struct expr *condition,
                                 const uint64_t *own) {
    for (uint32_t i = 0; i < 2 && join_is_equality(condition); i++) {
        const struct expr *key = condition->args[i], *other = condition->args[1 - i];
        bool is_own = is_some_of(planner, key, own) && is_all_of(planner, key, own);
        if (is_own && !is_some_of(planner, other, own)) return key;
    }
    return NULL;
}

static double rows_of(const struct table_statistics *statistics) {
    return statistics == NULL ? ROWS_SUPPOSED : MAX(1.0, (double)statistics->rows);
}

/* (AUTOMATIC-INDEX-3) How many rows a run finds; 0: there is no key, or they are too many. */
static double rows_of_a_run(struct planner *planner, const struct bound_table *table,
                            const struct plan_join *join, const uint64_t *own) {
    const struct table_statistics *statistics = plan_statistics(planner, table->base);
    double rows = rows_of(statistics);
    double values = 0;
    for (uint32_t i = 0; i < join->condition_count; i++) {
        const struct expr *key = key_of(planner, join->conditions[i], own);
        if (key == NULL) continue;
        bool is_column = key->kind == EXPR_COLUMN;
        double of_key = is_column ? distinct_values(table->base, statistics, key->column, rows)
                                  : rows / ROWS_OF_A_KEY;
        values = MIN(rows, MAX(values, 1.0) * MAX(of_key, 1.0));
    }
    bool are_few = values > 0 && rows / values <= MAX(values, GATHERED_ROWS_MAX);
    return are_few ? rows / values : 0;
}

/* AUTOMATIC-INDEX-2 */
static bool pays(struct planner *planner, const struct scan_goal *all, double found) {
    if (found == 0 || all->table->base->definition->partitioning != NULL) return false;
    const struct access_path *path = plan_path_best(planner, all);
    bool is_by_outer = slots_meet(planner, path->slots, all->known);
    bool is_narrow =
        path->kind == ACCESS_POINT || path->match != NULL ||
        (is_by_outer && (access_is_batched(path) || path->rows < found * COST_BROUGHT));
    double brought = is_by_outer ? rows_of(plan_statistics(planner, all->table->base)) : path->rows;
    return !is_narrow && planner->gathering->runs * (COST_REQUEST + path->rows) >
                             COST_REQUEST + brought * COST_BROUGHT;
}

/* A table's conditions: those that read nothing else, and the join's. */
struct division {
    uint64_t *own; /* the table's slots */
    struct conditions alone;
    struct plan_join *join;
};

static struct division division_of(struct planner *planner, const struct scan_goal *all) {
    struct plan_join *join = arena_new(planner->arena, struct plan_join);
    struct division division = {.own = slots_new(planner), .join = join};
    slots_of_table(all->table, division.own);
    join->kind = JOIN_INNER;
    join->is_automatic_index = 1;
    join->conditions = arena_array(planner->arena, struct expr *, all->conjunct_count);
    for (uint32_t i = 0; i < all->conjunct_count; i++) {
        if (is_all_of(planner, all->conjuncts[i], division.own))
            conditions_add(planner, &division.alone, all->conjuncts[i]);
        else
            join->conditions[join->condition_count++] = all->conjuncts[i];
    }
    return division;
}

static struct plan_node *index_over(struct planner *planner, struct plan_node *rows,
                                    struct plan_join *join, const uint64_t *known, double found) {
    struct plan_node *once = node_new(planner, PLAN_ONCE, NULL);
    once->rows = 1;
    struct plan_node *node = join_kept(planner, once, rows, join, known);
    node->rows = node->cost = MIN(found, rows->rows);
    rule_fired(planner, RULE_AUTOMATIC_INDEX);
    return node;
}

enum status plan_automatic_index(struct planner *planner, const struct scan_goal *all,
                                 struct plan_node **out) {
    *out = NULL;
    if (!is_asked(planner, all)) return STATUS_OK;
    struct division division = division_of(planner, all);
    double found = rows_of_a_run(planner, all->table, division.join, division.own);
    if (!pays(planner, all, found)) return STATUS_OK;
    struct plan_node *rows;
    enum status status =
        plan_table(planner, all->table, &division.alone, slots_new(planner), &rows);
    if (status == STATUS_OK) *out = index_over(planner, rows, division.join, all->known, found);
    return status;
}

struct plan_node *plan_automatic_index_of_kept(struct planner *planner, struct plan_node *filter,
                                               const uint64_t *known) {
    struct plan_node *kept = filter->input;
    const struct scan_goal all = {.table = (struct bound_table *)(uintptr_t)kept->table,
                                  .conjuncts = filter->filter.conditions,
                                  .conjunct_count = filter->filter.condition_count};
    bool is_made_once =
        kept->kind == PLAN_AGAIN || (kept->kind == PLAN_DERIVED && !kept->is_correlated);
    if (!is_made_once || !is_asked(planner, &all)) return filter;
    struct division division = division_of(planner, &all);
    for (uint32_t i = 0; i < division.join->condition_count; i++) {
        if (key_of(planner, division.join->conditions[i], division.own) == NULL) continue;
        struct plan_node *rows = filter_above(planner, kept, &division.alone, division.own);
        return index_over(planner, rows, division.join, known, ROWS_OF_A_KEY);
    }
    return filter;
}
