/* plan/automatic_index.c: a temporary hash index for a correlated subquery that has no index.
 *
 *     SELECT id, (SELECT COUNT(*) FROM u WHERE u.k = t.k AND u.n > 5) FROM t
 *
 *     HASH join (u.k = t.k)        the hash table is kept from one run to the next
 *       ONCE                       one row per run, so t.k is looked up once
 *       scan u, u.n > 5
 *
 * Scanning u for each row of t would cost the product of their sizes. So u is read once, filtered
 * by the conditions that read only u, and hashed on the correlated equalities. The rest of the
 * subquery is unchanged. A derived table is treated the same way. The name is SQLite's ("The SQLite
 * Query Optimizer Overview").
 *
 *   (AUTOMATIC-INDEX-1) The hashed rows must be valid for every run. A scan never sees the writes
 *       of its own statement, so it is enough that the statement calls no stored routine and that
 *       the scan locks no rows.
 *   (AUTOMATIC-INDEX-2) The index is built only if the repeated scans cost more, and if neither a
 *       real index nor partition pruning could narrow each scan as much.
 *   (AUTOMATIC-INDEX-3) Each key must have few rows, or fewer rows than there are keys. Otherwise a
 *       scan that needs only the first or last matching row finds it sooner than the hash join has
 *       returned them all.
 *   (AUTOMATIC-INDEX-4) A tiny table is hashed even if it has a unique index, if the subquery joins
 *       it. Such keys cannot be fetched in advance, so each run would wait for a request.
 */
#include "cluster/statistics.h"
#include "sql/plan/cost.h"
#include "sql/plan/join.h"

#define COST_FETCHED  16.0 /* fetching and hashing a row, relative to filtering it in a shard */
#define ROWS_OF_A_KEY 10.0 /* assumed rows per key where there are no statistics */
#define TINY_RUNS_MIN 16

/* Returns whether the scan runs repeatedly and its rows may be kept between the runs
 * (AUTOMATIC-INDEX-1). */
static bool is_eligible(const struct planner *planner, const struct scan_goal *all) {
    if (planner->gathering == NULL || planner->gathering->runs <= 1) return false;
    for (uint32_t i = 0; i < all->conjunct_count; i++)
        if ((all->conjuncts[i]->flags & EXPR_NOT_DETERMINISTIC) != 0) return false;
    return !planner->input->bound->has_routine && all->table->lock_mode == LOCK_NONE &&
           rule_is_on(planner, RULE_AUTOMATIC_INDEX) && rule_is_on(planner, RULE_HASH_TABLES);
}

/* Returns whether the expression reads only values in `own`, the set of the table's columns. */
static bool is_all_of(struct planner *planner, const struct expr *expr, const uint64_t *own) {
    uint64_t *read = slots_new(planner);
    expr_slots(expr, read);
    return slots_contain(planner, own, read);
}

static bool is_some_of(struct planner *planner, const struct expr *expr, const uint64_t *own) {
    uint64_t *read = slots_new(planner);
    expr_slots(expr, read);
    return slots_intersect(planner, own, read);
}

/* Returns the side of an equality that reads only this table, provided that the other side does not
 * read it. Otherwise returns NULL. */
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
    return statistics == NULL ? ASSUMED_TABLE_ROWS : MAX(1.0, (double)statistics->rows);
}

/* Estimates the rows that one run of the subquery finds. Returns 0 if there is no equality to hash
 * on, or if a key has too many rows (AUTOMATIC-INDEX-3). */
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

bool join_keeps_tiny_table(struct planner *planner, const struct scan_goal *all,
                           const struct access_path *path) {
    return is_eligible(planner, all) && planner->gathering->runs >= TINY_RUNS_MIN &&
           path->kind == ACCESS_POINT && access_is_batched(path) &&
           !plan_may_lock(planner, all->table) && path->table->definition->partitioning == NULL &&
           rows_of(plan_statistics(planner, path->table)) <= COST_REQUEST;
}

/* Returns whether building the hash table costs less than scanning in every run
 * (AUTOMATIC-INDEX-2). */
static bool pays(struct planner *planner, const struct scan_goal *all, double found) {
    if (found == 0 || all->table->base->definition->partitioning != NULL) return false;
    const struct access_path *path = plan_path_best(planner, all);
    if (planner->gathering->rows == NULL && join_keeps_tiny_table(planner, all, path)) return true;
    bool is_by_outer = slots_intersect(planner, path_slots(planner, path), all->known);
    bool is_narrow =
        path->kind == ACCESS_POINT || path->match != NULL ||
        (is_by_outer && (access_is_batched(path) || path->rows < found * COST_FETCHED));
    double brought = is_by_outer ? rows_of(plan_statistics(planner, all->table->base)) : path->rows;
    return !is_narrow && planner->gathering->runs * (COST_REQUEST + path->rows) >
                             COST_REQUEST + brought * COST_FETCHED;
}

/* A table's conditions, split for an automatic index. Those that read only the table (`alone`)
 * filter its rows before they are hashed. The hash join evaluates the others. */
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
    if (!is_eligible(planner, all)) return STATUS_OK;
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
        kept->kind == PLAN_CTE_REUSE || (kept->kind == PLAN_DERIVED && !kept->is_correlated);
    if (!is_made_once || !is_eligible(planner, &all)) return filter;
    struct division division = division_of(planner, &all);
    for (uint32_t i = 0; i < division.join->condition_count; i++) {
        if (key_of(planner, division.join->conditions[i], division.own) == NULL) continue;
        struct plan_node *rows = filter_above(planner, kept, &division.alone, division.own);
        return index_over(planner, rows, division.join, known, ROWS_OF_A_KEY);
    }
    return filter;
}
