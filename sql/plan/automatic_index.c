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
 * are found stays the same. The name is SQLite's ("The SQLite Query Optimizer Overview").
 *
 *   (AUTOMATIC-INDEX-1) The kept rows are the same in each run: the statement changes no table and
 *       calls nothing that could, it locks none of these rows, and no condition reads a variable.
 *   (AUTOMATIC-INDEX-2) Only when the runs cost more, and only where neither an index nor the choice of
 *       partitions can use the outer row.
 *   (AUTOMATIC-INDEX-3) A key has fewer rows than there are keys. Else a scan that wants the first
 *       row, or the last, comes to it sooner than a run here has seen all.
 */
#include "sql/plan/cost.h"
#include "sql/plan/join.h"

#define COST_BROUGHT 16.0 /* a row that is brought and kept, against one that a shard refuses */

static bool reads_variable(const struct expr *expr) {
    for (uint32_t i = 0; i < expr->arg_count; i++)
        if (reads_variable(expr->args[i])) return true;
    return expr->kind == EXPR_VARIABLE;
}

/* AUTOMATIC-INDEX-1 */
static bool stays_the_same(const struct planner *planner, const struct scan_want *all) {
    const struct bound_statement *bound = planner->input->bound;
    for (uint32_t i = 0; i < all->conjunct_count; i++) {
        const struct expr *conjunct = all->conjuncts[i];
        bool is_active = (conjunct->flags & (EXPR_NOT_DETERMINISTIC | EXPR_WAITS)) != 0;
        if (is_active || reads_variable(conjunct)) return false;
    }
    return bound->kind == BOUND_QUERY && !bound->has_routine && all->table->lock_mode == LOCK_NONE;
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
        double of_key =
            is_column ? distinct_values(table->base, statistics, key->column, rows) : rows / 10;
        values = MIN(rows, MAX(values, 1.0) * MAX(of_key, 1.0));
    }
    bool are_few = values > 0 && rows / values <= MAX(values, GATHERED_ROWS_MAX);
    return are_few ? rows / values : 0;
}

/* AUTOMATIC-INDEX-2 */
static bool is_searched_in_vain(struct planner *planner, const struct scan_want *all) {
    double rows = rows_of(plan_statistics(planner, all->table->base));
    bool pays =
        planner->gathering->runs * (COST_REQUEST + rows) > COST_REQUEST + rows * COST_BROUGHT;
    if (!pays || all->table->base->definition->partitioning != NULL) return false;
    const struct access_path *path = plan_path_best(planner, all);
    return path->kind != ACCESS_POINT && path->match == NULL &&
           !slots_meet(planner, path->slots, all->known);
}

/* Conditions that read nothing but the table go to *inner_out, the others to the join. */
static struct plan_join *conjuncts_divide(struct planner *planner, const struct scan_want *all,
                                          const uint64_t *own, struct conditions *inner_out) {
    struct plan_join *join = arena_new(planner->arena, struct plan_join);
    join->kind = JOIN_INNER;
    join->is_automatic_index = 1;
    join->conditions = arena_array(planner->arena, struct expr *, all->conjunct_count);
    *inner_out = (struct conditions){0};
    for (uint32_t i = 0; i < all->conjunct_count; i++) {
        if (is_all_of(planner, all->conjuncts[i], own))
            conditions_add(planner, inner_out, all->conjuncts[i]);
        else
            join->conditions[join->condition_count++] = all->conjuncts[i];
    }
    return join;
}

enum status plan_automatic_index(struct planner *planner, const struct scan_want *all,
                                 struct plan_node **out) {
    *out = NULL;
    bool is_asked = planner->gathering != NULL && planner->gathering->runs > 1 &&
                    rule_is_on(planner, RULE_AUTOMATIC_INDEX) &&
                    rule_is_on(planner, RULE_HASH_TABLES) && stays_the_same(planner, all);
    if (!is_asked) return STATUS_OK;
    uint64_t *own = slots_new(planner);
    slots_of_table(all->table, own);
    struct conditions alone;
    struct plan_join *join = conjuncts_divide(planner, all, own, &alone);
    double found = rows_of_a_run(planner, all->table, join, own);
    if (found == 0 || !is_searched_in_vain(planner, all)) return STATUS_OK;
    struct plan_node *inner, *once = node_new(planner, PLAN_ONCE, NULL);
    once->rows = 1;
    enum status status = plan_table(planner, all->table, &alone, slots_new(planner), &inner);
    if (status != STATUS_OK) return status;
    *out = join_kept(planner, once, inner, join, all->known);
    (*out)->rows = (*out)->cost = MIN(found, inner->rows);
    rule_fired(planner, RULE_AUTOMATIC_INDEX);
    return STATUS_OK;
}
