/* plan/skip.c: skip scan: uses an index although no condition restricts its first column.
 *
 *     KEY (country, born)      WHERE born > '2020-01-01'
 *
 * If there are few countries, the scan reads one range for each of them. The countries are found
 * at execution (exec/skip.c). See the MySQL Reference Manual, "Skip Scan Range Access Method".
 *
 *   (PLAN-SKIP-1) All conditions stay filters. If the column turns out to have too many values, the
 *       executor can then simply read the rest of the index in full.
 *   (PLAN-SKIP-2) A locking read never uses a skip scan, because a new value could be inserted
 *       between two requests.
 *   (PLAN-SKIP-3) Under a LIMIT, the first column may have more values if the index has all columns
 *       that are read, as MySQL requires. Matches that lie together at the end of the table, such
 *       as the latest changes, are spread over those values, so the scan stops much sooner.
 */
#include <math.h>

#include "cluster/statistics.h"
#include "sql/plan/cost.h"
#include "sql/plan/shard_join_private.h"

#define VALUES_MAX 100.0

static bool has_few_kinds(const struct index_part *part, const struct column_type *type) {
    return part->prefix_chars == 0 && (part->flags & INDEX_PART_DESCENDING) == 0 &&
           type->kind != COLUMN_ENUM && type->kind != COLUMN_SET && type->kind != COLUMN_JSON;
}

/* PLAN-SKIP-3 */
static bool may_skip_many(const struct planner *planner, const struct scan_goal *want,
                          const struct access_path *path) {
    return planner->has_limit && !plan_statement_may_lock(planner) &&
           plan_table_is_in_shards(path->table) && cost_index_suffices(want->table, path->index);
}

/* Returns the cost of a skip scan through `path`, and sets its estimated rows. Returns INFINITY if
 * the first column has too many values or an unsuitable type. */
static double cost_skipping(struct planner *planner, const struct scan_goal *want,
                            struct access_path *path) {
    const struct table *table = want->table->base;
    const struct table_statistics *statistics = plan_statistics(planner, table);
    const struct index_part *first = &table->definition->indexes[path->index].parts[0];
    double rows = (double)statistics->rows;
    if (!has_few_kinds(first, &table->definition->columns[first->column].type)) return INFINITY;
    double values = distinct_values(table, statistics, first->column, rows);
    const bool has_many = values > VALUES_MAX;
    if (has_many && (values * COST_PREFIX > rows || !may_skip_many(planner, want, path)))
        return INFINITY;
    path->rows = path->weight = MAX(1.0, rows * plan_selectivity(planner, want, ~path->covered));
    if (has_many) return values * COST_PREFIX + cost_read(path, path->rows);
    return (values + 1) * COST_REQUEST + values * COST_KEY + cost_read(path, path->rows);
}

struct access_path *plan_skip(struct planner *planner, const struct scan_goal *want,
                              const struct access_path *best) {
    const struct table *table = want->table->base;
    const struct table_statistics *statistics = plan_statistics(planner, table);
    bool is_eligible = statistics != NULL && !planner->wants_first_rows &&
                       (double)statistics->rows > ASSUMED_TABLE_ROWS && want->conjunct_count > 0 &&
                       want->table->lock_mode == LOCK_NONE && planner->modify == NULL &&
                       rule_is_on(planner, RULE_SKIP_SCAN) &&
                       (want->table->rules_off & HINT_RULE_SKIP_SCAN) == 0;
    if (!is_eligible || best->rows < 2 * COST_REQUEST * COST_MARGIN) return NULL;
    const struct access_input input = plan_access_input(planner, want);
    struct access_path *found = NULL;
    double cost = cost_read(best, best->rows) / COST_MARGIN;
    bool is_possible = false;
    for (uint32_t i = 0; i < table->definition->index_count; i++) {
        struct access_path *path = access_for_skip_scan(&input, i);
        double own = path == NULL ? INFINITY : cost_skipping(planner, want, path);
        is_possible |= own < INFINITY;
        if (own >= cost) continue;
        found = path;
        cost = own;
    }
    if (is_possible)
        plan_depend_on_filter(
            planner, &(struct plan_filter){want->table, want->conjuncts, want->conjunct_count});
    if (found == NULL) return NULL;
    /* Keep all conditions as filters, because the executor reads the rest of the index in full if
     * the first column has too many values (PLAN-SKIP-1). */
    found->covered = 0;
    rule_fired(planner, RULE_SKIP_SCAN);
    return found;
}
