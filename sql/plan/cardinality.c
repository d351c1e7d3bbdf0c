/* plan/cardinality.c: estimates of the distinct values in the results of operators.
 *
 * Only base tables have statistics. A column of a derived table is therefore traced to the base
 * column whose values it passes on. It has at most the values of that column, and at most as many
 * as any operator on its way has rows.
 *
 * The number of groups is the product of the keys' distinct values. Keys of one table are usually
 * correlated, as a customer's id and name are, so together they count at most that table's rows.
 */
#include "sql/plan/cardinality.h"

#include <math.h>

#include "cluster/statistics.h"
#include "sql/plan/cost.h"

#define ORIGIN_DEPTH_MAX 32 /* A column is traced through this many derived tables. */
#define KEYS_MAX         32 /* Each key costs a pass over a sample, so more are not estimated. */
#define ROWS_PER_GROUP   10 /* This is assumed if the values of a key are unknown. */

/* Returns the expression behind a column of a derived table or CTE, or NULL. The first operand of
 * a set operation stands for all of them. */
static const struct expr *item_behind(const struct expr *column) {
    const struct bound_table *table = column->table;
    const struct bound_query *query = table->kind == BOUND_DERIVED ? table->query : NULL;
    if (table->kind == BOUND_CTE && !table->cte->is_recursive) query = table->cte->query;
    while (query != NULL && query->arms[0].query != NULL) query = query->arms[0].query;
    const struct bound_select *select = query != NULL ? query->arms[0].select : NULL;
    if (select == NULL || column->column >= select->item_count) return NULL;
    return select->items[column->column].expr;
}

const struct expr *cardinality_origin(const struct expr *expr) {
    for (uint32_t depth = 0; expr != NULL && depth < ORIGIN_DEPTH_MAX; depth++) {
        while (expr->kind == EXPR_CAST) expr = expr->args[0];
        if (expr->kind != EXPR_COLUMN || expr->table == NULL) return NULL;
        if (expr->table->kind == BOUND_BASE) return expr;
        expr = item_behind(expr);
    }
    return NULL;
}

double cardinality_of_column(struct planner *planner, const struct expr *column) {
    const struct table *table = column->table->base;
    const struct table_statistics *statistics = plan_statistics(planner, table);
    const double rows = statistics == NULL ? ASSUMED_TABLE_ROWS : (double)statistics->rows;
    return distinct_values(table, statistics, column->column, MAX(rows, 1.0));
}

double cardinality_span(const struct table *table, const struct table_statistics *statistics,
                        uint32_t column) {
    if (statistics == NULL || table_column_is_unkeyed_virtual(table->definition, column) ||
        !column_kind_is_integer(table->layout->columns[column].type.kind))
        return INFINITY;
    struct slice rows[SAMPLE_ROWS_ALL];
    const uint32_t row_count = statistics_rows(statistics, table, rows);
    uint64_t least = UINT64_MAX, greatest = 0;
    uint32_t count = 0;
    for (uint32_t i = 0; i < row_count; i++) {
        const struct value value = row_value(table->layout, rows[i], column, NULL);
        if (value_is_null(&value)) continue;
        const uint64_t place = value.kind == VALUE_INT ? value.u ^ BIT(63) : value.u;
        least = MIN(least, place);
        greatest = MAX(greatest, place);
        count++;
    }
    if (count < SAMPLE_ROWS_FEW) return INFINITY;
    /* The sampled values divide the whole span into count + 1 parts, of which two lie outside. */
    return floor((double)(greatest - least) * (count + 1) / (count - 1)) + 1;
}

static bool node_fills(const struct plan_node *node, uint32_t slot) {
    for (uint32_t i = 0; node != NULL && i < node->slot_count; i++)
        if (node->slots[i] == slot) return true;
    return false;
}

/* Returns the fewest rows of the operators that pass the slot up to `node`. The inner side of a
 * lookup or lateral join does not count, because its estimate is for one outer row. */
static double rows_on_the_way(const struct plan_node *node, uint32_t slot) {
    double rows = node->rows;
    for (;;) {
        const bool keeps_inner = node->kind == PLAN_HASH || node->kind == PLAN_LOOP;
        node = keeps_inner && node_fills(node->inner, slot) ? node->inner : node->input;
        if (!node_fills(node, slot)) return MAX(1.0, rows);
        rows = MIN(rows, node->rows);
    }
}

double cardinality_in(struct planner *planner, const struct plan_node *node,
                      const struct expr *column) {
    const struct expr *origin = cardinality_origin(column);
    const double rows = rows_on_the_way(node, column->slot);
    return origin == NULL ? rows : fmin(rows, cardinality_of_column(planner, origin));
}

/* The keys that are columns of one table. */
struct table_keys {
    const struct bound_table *table;
    double values, values_max;
};

struct keys {
    struct table_keys tables[KEYS_MAX];
    uint32_t table_count;
};

/* Returns false if nothing is known about the values of the key. */
static bool keys_add(struct planner *planner, struct keys *keys, const struct plan_node *input,
                     const struct expr *key) {
    if ((key->flags & EXPR_STATEMENT_CONSTANT) != 0) return true;
    const struct expr *origin = key->kind == EXPR_COLUMN ? cardinality_origin(key) : NULL;
    if (origin == NULL) return false;
    const struct table_statistics *statistics = plan_statistics(planner, origin->table->base);
    if (statistics == NULL) return false;
    const double rows = fmin((double)statistics->rows, rows_on_the_way(input, key->slot));
    uint32_t i = 0;
    while (i < keys->table_count && keys->tables[i].table != origin->table) i++;
    struct table_keys *own = &keys->tables[i];
    if (i == keys->table_count) {
        *own = (struct table_keys){.table = origin->table, .values = 1, .values_max = 1};
        keys->table_count++;
    }
    own->values *= cardinality_of_column(planner, origin);
    own->values_max = MAX(own->values_max, rows);
    return true;
}

static double keys_combinations(const struct keys *keys, const struct plan_node *input) {
    double count = 1;
    for (uint32_t i = 0; i < keys->table_count; i++)
        count *= MIN(keys->tables[i].values, keys->tables[i].values_max);
    return MAX(1.0, MIN(count, input->rows));
}

void cardinality_set_groups(struct planner *planner, struct plan_node *grouped) {
    const struct plan_group *group = grouped->group;
    struct keys keys = {0};
    bool is_known = group->key_count <= KEYS_MAX;
    for (uint32_t i = 0; i < group->key_count && is_known; i++)
        is_known = keys_add(planner, &keys, grouped->input, group->keys[i]);
    grouped->rows = is_known ? keys_combinations(&keys, grouped->input)
                             : MAX(1.0, grouped->input->rows / ROWS_PER_GROUP);
}

void cardinality_set_distinct(struct planner *planner, struct plan_node *distinct) {
    struct keys keys = {0};
    bool is_known = distinct->project.count <= KEYS_MAX;
    for (uint32_t i = 0; i < distinct->project.count && is_known; i++) {
        struct expr *key = distinct->project.items[i].expr;
        is_known = key != NULL && keys_add(planner, &keys, distinct->input, key);
    }
    if (is_known) distinct->rows = keys_combinations(&keys, distinct->input);
}
