/* cost.c: cost formulas for joins, and estimates of selectivity and distinct values. */
#include "sql/plan/cost.h"

#include <math.h>
#include <stdlib.h>

#include "cluster/statistics.h"
#include "row/format/key_row.h"
#include "sql/bind/bound.h"
#include "sql/expr/expr.h"
#include "sql/plan/cardinality.h"

#define FREQUENT_ONE_IN 20 /* A value is frequent if one row in this many has it. */
#define CANDIDATES_MAX  (2 * FREQUENT_VALUES_MAX)

double cost_cold_share(const struct table_statistics *statistics) {
    if (statistics == NULL || (double)statistics->cold_rows <= ASSUMED_TABLE_ROWS) return 0;
    return (double)statistics->cold_rows / (double)statistics->rows;
}

bool cost_index_suffices(const struct bound_table *table, uint32_t index) {
    const struct table_definition *definition = table->base->definition;
    const struct index_definition *own = &definition->indexes[index];
    const bool expires = (definition->options & TABLE_EXPIRES) != 0;
    if (index_has_key_list(own) || own->is_global) return false;
    for (uint32_t i = 0; i < table->column_count; i++) {
        if (table->columns[i] == NULL && !(expires && i == definition->expiry_column)) continue;
        const bool is_in_key =
            index_has_whole_column(own, i) || index_has_whole_column(table_primary(definition), i);
        if (!is_in_key || !key_row_restores(table->base->layout, i)) return false;
    }
    return true;
}

void cost_set_cold(struct access_path *path, const struct access_input *input) {
    const double share = cost_cold_share(input->statistics);
    /* The rows that a statement locks must not depend on the contents of the cache. */
    if (share == 0 || input->locks) return;
    double each = path->index == 0 ? COST_COLD_ROW : COST_COLD_READ;
    if (path->kind == ACCESS_POINT)
        each = COST_COLD_READ;
    else if (path->index > 0 && cost_index_suffices(input->table, path->index))
        each = COST_COLD_ENTRY;
    path->cold_row_cost = share * each;
    path->cold_key_cost = path->kind == ACCESS_POINT ? 0 : share * COST_COLD_READ;
}

struct lookup_cost cost_lookup(const struct access_path *path, uint32_t batch_rows) {
    double each = COST_KEY + cost_read(path, path->rows);
    if (access_is_batched(path)) return (struct lookup_cost){COST_REQUEST, each};
    if (batch_rows == 1) return (struct lookup_cost){0, COST_REQUEST + each};
    each += (access_position_count(path) - 1) * COST_KEY + COST_REQUEST / batch_rows;
    return (struct lookup_cost){COST_REQUEST, each};
}

double cost_hash(double outer_rows, double inner_rows, double inner_cost) {
    return COST_REQUEST + inner_cost + outer_rows * COST_HASH_PROBE + inner_rows * COST_HASH_BUILD;
}

double cost_loop(double outer_rows, double inner_rows, double inner_cost) {
    return COST_REQUEST + inner_cost + outer_rows * inner_rows * COST_PAIR;
}

static bool is_alone_in(const struct index_definition *index, uint32_t column) {
    return index->state == INDEX_PUBLIC && index->part_count == 1 &&
           index->parts[0].column == column && index->parts[0].prefix_chars == 0;
}

static int slices_order(const void *a, const void *b) {
    const struct slice *left = a, *right = b;
    return slice_compare(*left, *right);
}

/* Stores the column's values in the sampled rows, in sorted order, and returns their number. */
static uint32_t sample_values(const struct table *table, const struct table_statistics *statistics,
                              uint32_t column, struct slice values_out[SAMPLE_ROWS_ALL]) {
    struct slice sample[SAMPLE_ROWS_ALL];
    uint32_t row_count = statistics_rows(statistics, table, sample), count = 0;
    for (uint32_t i = 0; i < row_count; i++)
        if (row_stored_bytes(table->layout, sample[i], column, &values_out[count])) count++;
    qsort(values_out, count, sizeof *values_out, slices_order);
    return count;
}

/* Returns the fraction of the rows that have the column's most common value, or 0 if unknown. */
static double most_common_fraction(const struct table *table,
                                   const struct table_statistics *statistics, uint32_t column) {
    struct slice values[SAMPLE_ROWS_ALL];
    const uint32_t count = sample_values(table, statistics, column, values);
    if (count < SAMPLE_ROWS_FEW) return 0;
    uint32_t longest_run = 0;
    for (uint32_t i = 0; i < count; i++)
        longest_run += slice_equal(values[i], values[i - longest_run]);
    return (double)longest_run / count;
}

/* Returns a sampled row that has these stored bytes in the column. */
static struct slice sample_row_with(const struct table *table,
                                    const struct table_statistics *statistics, uint32_t column,
                                    struct slice value) {
    struct slice sample[SAMPLE_ROWS_ALL], bytes;
    const uint32_t row_count = statistics_rows(statistics, table, sample);
    for (uint32_t i = 0; i < row_count; i++)
        if (row_stored_bytes(table->layout, sample[i], column, &bytes) && slice_equal(bytes, value))
            return sample[i];
    UNREACHABLE();
}

/* Returns the fraction of the rows with the column's value in `row`, by the histogram of an ordered
 * index that begins with the column. Returns 0 if there is none. */
static double histogram_fraction(const struct table *table,
                                 const struct table_statistics *statistics, uint32_t column,
                                 struct slice row, struct arena *arena) {
    const struct table_definition *definition = table->definition;
    for (uint32_t i = 0; i < definition->index_count; i++) {
        const struct index_definition *index = &definition->indexes[i];
        if (index->kind != INDEX_ORDERED || index_has_key_list(index) ||
            index->state != INDEX_PUBLIC || index->parts[0].column != column ||
            index->parts[0].prefix_chars != 0)
            continue;
        const struct value value = row_value(table->layout, row, column, arena);
        struct buffer key = buffer_of(arena);
        if (key_of_values(table->index_keys[i], &value, 1, &key) != STATUS_OK) return 0;
        const struct key_range range = key_range_prefix(buffer_slice(&key), arena);
        double fraction;
        if (statistics_selectivity(statistics, i, &range, &fraction)) return fraction;
    }
    return 0;
}

uint32_t frequent_values(const struct table *table, const struct table_statistics *statistics,
                         uint32_t column, struct arena *arena,
                         struct frequent_value values_out[FREQUENT_VALUES_MAX]) {
    struct slice values[SAMPLE_ROWS_ALL];
    uint32_t runs[SAMPLE_ROWS_ALL] = {0}; /* the rows with each value, at the index of the first */
    const uint32_t count = sample_values(table, statistics, column, values);
    for (uint32_t i = 0, first = 0; i < count; i++) {
        if (!slice_equal(values[i], values[first])) first = i;
        runs[first] += values[i].size > 0;
    }
    uint32_t found = 0;
    for (uint32_t left = CANDIDATES_MAX; left > 0 && found < FREQUENT_VALUES_MAX; left--) {
        uint32_t top = 0;
        for (uint32_t i = 1; i < count; i++)
            if (runs[i] > runs[top]) top = i;
        if (runs[top] < 2) break;
        const struct slice row = sample_row_with(table, statistics, column, values[top]);
        /* So small a sample cannot tell whether a value with only a few rows in it is frequent. */
        const bool is_certain = runs[top] >= MAX(count / FREQUENT_ONE_IN, 4u);
        double fraction = (double)runs[top] / count;
        if (!is_certain) fraction = histogram_fraction(table, statistics, column, row, arena);
        if (is_certain || fraction * FREQUENT_ONE_IN >= 1)
            values_out[found++] = (struct frequent_value){row, (double)statistics->rows * fraction};
        runs[top] = 0;
    }
    return found;
}

double cost_frequent_rows(const struct access_path *path, const struct table_statistics *statistics,
                          struct arena *arena) {
    if (statistics == NULL || (double)statistics->rows <= ASSUMED_TABLE_ROWS ||
        path->kind != ACCESS_RANGE || path->part_count != 1 || !access_is_batched(path))
        return 0;
    const uint32_t column = path->table->definition->indexes[path->index].parts[0].column;
    struct frequent_value values[FREQUENT_VALUES_MAX];
    const bool is_found = frequent_values(path->table, statistics, column, arena, values) > 0;
    return is_found && values[0].rows > COST_MARGIN * path->rows ? values[0].rows : 0;
}

double cost_of_skew(double rows, double frequent_rows) {
    return sqrt(rows * (rows + frequent_rows)) - rows;
}

void cost_discount_skew(struct access_path *path, const struct table_statistics *statistics) {
    if (path->cold_row_cost == 0 || path->kind != ACCESS_RANGE || path->is_sampled) return;
    const struct index_definition *index = &path->table->definition->indexes[path->index];
    if (path->used_columns == 0 || index_has_key_list(index)) return;
    const uint32_t column = index->parts[path->used_columns - 1].column;
    path->cold_row_cost *= 1 - most_common_fraction(path->table, statistics, column);
}

/* Estimates a column's distinct values from the number of values in the sample and the number that
 * occur in it only once. This is the estimator Duj1 of Haas and Stokes, "Estimating the Number of
 * Classes in a Finite Population", JASA 1998. */
static double distinct_in_sample(const struct table *table,
                                 const struct table_statistics *statistics, uint32_t column,
                                 double rows) {
    struct slice values[SAMPLE_ROWS_ALL];
    uint32_t count = sample_values(table, statistics, column, values), distinct = 0;
    if (count < SAMPLE_ROWS_FEW) return MAX(1.0, rows / 10);
    /* Leave NULLs out, because the estimator assumes that all values are equally frequent, and NULL
     * rarely is. */
    uint32_t once = 0, first = 0;
    while (first < count && values[first].size == 0) first++;
    if (count - first < SAMPLE_ROWS_FEW) first = 0;
    rows *= (double)(count - first) / count;
    for (uint32_t i = first, next; i < count; i = next) {
        for (next = i + 1; next < count && slice_equal(values[i], values[next]);) next++;
        distinct++;
        once += next == i + 1;
    }
    count -= first;
    double estimate = (double)count * distinct / (count - once + once * (count / MAX(rows, count)));
    return MAX(1.0, MIN(rows, estimate));
}

double distinct_values(const struct table *table, const struct table_statistics *statistics,
                       uint32_t column, double rows) {
    const struct table_definition *definition = table->definition;
    double most = rows; /* an index that begins with the column gives an upper bound */
    for (uint32_t i = 0; i < definition->index_count; i++) {
        const struct index_definition *index = &definition->indexes[i];
        bool begins = index->state == INDEX_PUBLIC && index->kind != INDEX_INVERTED &&
                      index->parts[0].column == column;
        if (begins && statistics != NULL && statistics->distinct[i] > 0)
            most = MIN(most, (double)statistics->distinct[i]);
        if (!is_alone_in(index, column)) continue;
        if (index->kind != INDEX_ORDERED) return rows;
        if (statistics != NULL && statistics->distinct[i] > 0)
            return MIN(rows, (double)statistics->distinct[i]);
    }
    if (statistics == NULL || table_column_is_unkeyed_virtual(definition, column))
        return MAX(1.0, rows / 10);
    const double span = cardinality_span(table, statistics, column);
    const double sampled = distinct_in_sample(table, statistics, column, rows);
    /* So high an estimate rests on one or two repeated values, which may well be chance. */
    const bool is_weak = sampled > SAMPLE_ROWS_ALL * SAMPLE_ROWS_ALL / 5.0;
    return fmin(most, is_weak && span < fmin(rows, 10 * sampled) ? span : fmin(span, sampled));
}

bool distinct_is_unknown(const struct table *table, const struct table_statistics *statistics,
                         uint32_t column) {
    if (statistics == NULL || (double)statistics->rows <= DISTINCT_UNKNOWN_MIN) return false;
    for (uint32_t i = 0; i < table->definition->index_count; i++)
        if (is_alone_in(&table->definition->indexes[i], column)) return false;
    double rows = (double)statistics->rows;
    return distinct_in_sample(table, statistics, column, rows) > rows - 1;
}

bool column_is_unique(const struct table *table, uint32_t column) {
    for (uint32_t i = 0; i < table->definition->index_count; i++) {
        const struct index_definition *index = &table->definition->indexes[i];
        if (is_alone_in(index, column) && (i == 0 || index->kind == INDEX_UNIQUE)) return true;
    }
    return false;
}

double selectivity_guess(const struct expr *condition) {
    bool is_negated = (condition->flags & EXPR_IS_NEGATED) != 0;
    double selectivity;
    switch ((enum expr_kind)condition->kind) {
    case EXPR_COMPARE: selectivity = condition->operation == PROGRAM_EQ ? 0.1 : 0.33; break;
    case EXPR_IN: selectivity = MIN(0.5, 0.1 * (condition->arg_count - 1)); break;
    case EXPR_IS_NULL: selectivity = 0.1; break;
    case EXPR_BETWEEN:
    case EXPR_LIKE: selectivity = 0.15; break;
    default: return 0.5;
    }
    return is_negated ? 1 - selectivity : selectivity;
}
