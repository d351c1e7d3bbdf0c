/* plan/size.c: detects cached plans whose tables have changed too much in size.
 *
 * The first plan for a new table is made while the table is empty, and would stay in the cache as
 * it grows. So a plan records the sizes of its tables, and the cache compares them with current
 * statistics from time to time. A plan that only looks up unique keys of one table records nothing,
 * because it has no alternative.
 */
#include "cluster/statistics.h"
#include "sql/plan/cost.h"
#include "sql/plan/private.h"

#define GROWTH_MAX 4 /* plan again when a table has grown or shrunk by this factor */
#define ROWS_FEW   100

/* A cold row counts as many, so that a plan is also replaced when its table warms up or cools. */
static uint64_t weighted_rows(const struct table_statistics *statistics) {
    return (uint64_t)((double)statistics->rows *
                      (1 + cost_cold_share(statistics) * COST_COLD_READ));
}

static void size_remember(struct planner *planner, const struct table *table,
                          const struct table_statistics *statistics) {
    for (uint32_t i = 0; i < planner->size_count; i++)
        if (planner->sizes[i].table == table) return;
    CHECK(planner->size_count < planner->input->bound->table_count);
    planner->sizes[planner->size_count++] = (struct plan_size){
        .table = table,
        .rows = statistics != NULL ? weighted_rows(statistics) : (uint64_t)ASSUMED_TABLE_ROWS,
        .is_known = statistics != NULL && !statistics->is_sampling && !statistics->is_outdated};
}

const struct table_statistics *plan_statistics(struct planner *planner, const struct table *table) {
    const struct plan_input *input = planner->input;
    if (input->statistics == NULL) return NULL;
    const struct table_statistics *statistics = input->statistics(input->statistics_context, table);
    size_remember(planner, table, statistics);
    return statistics;
}

/* Returns whether a table's size has changed by GROWTH_MAX or more. Sizes below ROWS_FEW count as
 * equal, because any plan is fast for so few rows. */
static bool size_has_changed(const struct plan_size *size, uint64_t rows) {
    uint64_t then = MAX(size->rows, (uint64_t)ROWS_FEW);
    uint64_t now = MAX(rows, (uint64_t)ROWS_FEW);
    return now / GROWTH_MAX >= then || then / GROWTH_MAX >= now;
}

bool plan_is_outgrown(const struct plan *plan, const struct plan_input *input) {
    for (uint32_t i = 0; i < plan->size_count; i++) {
        const struct plan_size *size = &plan->sizes[i];
        const struct table_statistics *statistics =
            input->statistics(input->statistics_context, size->table);
        if (statistics == NULL) continue;
        if (statistics->is_outdated && size->is_known) return true;
        if (statistics->is_outdated) continue;
        if (!size->is_known && !statistics->is_sampling) return true;
        if (size_has_changed(size, weighted_rows(statistics))) return true;
    }
    return false;
}
