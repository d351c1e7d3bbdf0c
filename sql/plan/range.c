/* plan/range.c: estimates the size of key ranges, and classifies plans by these sizes.
 *
 * Bounds that are literals or parameters have values when a statement is planned. The planner
 * computes the range's keys as an execution would, and compares them with the shards' sample of the
 * index (cluster/dictionary/statistics.c).
 *
 * A cached plan is reused for other values, however. An index is right for a range of one day, and
 * a table scan for a range of one year. So a plan lists the ranges that it depended on, and the
 * cache keeps one plan for each combination of their size classes. Each class covers a quarter of
 * the selectivity of the one before.
 *
 *   (RANGE-1) A range gets a class only if its table is large or is read with locks, and
 *       there was a real choice. A single range of the primary key is read the same way at any
 *       size. So is a range that covers all conditions of a one-table statement without LIMIT,
 *       because it costs at most a fifth more than the best path.
 *   (RANGE-2) The pattern of a LIKE over long strings has a class too. A pattern that may be very
 *       slow is evaluated in the SQL daemon, which can yield, and not in the shards. So is a
 *       division by a parameter that is zero, which only the SQL daemon can report.
 *   (RANGE-3) The selectivity of a table's conditions in the sampled rows has a class if it decided
 *       for or against a skip scan (plan/skip.c), whose ranges are known only at execution. It also
 *       has one in an expensive plan (BUDGET-3).
 *   (RANGE-4) A constant that may run before a view's filter has a class, which says whether it
 *       raises an error or a warning (plan/leakproof.c). So has a constant in a branch that a
 *       statement which writes would push down (plan_has_raising_branch).
 *   (RANGE-5) The shards count the rows of equalities if average values would give many rows, but
 *       the histogram does not show these values. An index with so few values has few such counts,
 *       so they stay cached. A key with many values never causes one.
 *   (RANGE-6) The range of a band join, as in `c BETWEEN x - 2 AND x + 3`, has no keys until its
 *       outer row is read. Its offsets still tell how many integers it contains. That width has a
 *       class even if the plan does not use the range, because a narrower range might be used. */
#include <math.h>

#include "base/grow.h"
#include "cluster/statistics.h"
#include "row/table/spatial_key.h"
#include "sql/plan/cost.h"
#include "sql/plan/private.h"

#define POSITIONS_WEIGHED 64 /* a path with more keys is not estimated from the sample */
#define CLASS_MAX         8
/* The least average rows, and their least fraction of the table, that are counted (RANGE-5). */
#define COUNTED_ROWS_MIN        100
#define COUNTED_SELECTIVITY_MIN (1.0 / 256)
#define BUCKET_SELECTIVITY      (1.0 / 32) /* of one bucket of a histogram */

static bool waits(const struct expr *bound) { return (bound->flags & EXPR_WAITS) != 0; }

/* Returns whether a bound calls a stored function. Such a bound is not evaluated here, because no
 * statement may run while another one is planned. */
static bool calls_routine(const struct access_path *path) {
    for (uint32_t i = 0; i < path->part_count; i++)
        if (access_part_has_bound(&path->parts[i], waits)) return true;
    return path->match_above != NULL && waits(path->match_above);
}

static bool has_values(const struct access_path *path, const struct access_input *input) {
    double positions = 1;
    for (uint32_t i = 0; i < path->part_count; i++) positions *= access_part_size(&path->parts[i]);
    return positions <= POSITIONS_WEIGHED && access_reads_no_slot(path, input) &&
           !calls_routine(path);
}

/* Returns whether the sampled keys of the index lack the byte that distinguishes NULL from a value
 * (row/format/key.h). A unique index omits it, because it has no entries for NULL. Removing that
 * byte from the first part of a range is accurate enough for an estimate. */
static bool lacks_null_mark(const struct access_path *path) {
    const struct index_definition *index = &path->table->definition->indexes[path->index];
    return index->kind == INDEX_UNIQUE && !index_has_key_list(index) &&
           path->table->layout->columns[index->parts[0].column].is_nullable;
}

static struct slice without_mark(struct slice key) {
    return key.size == 0 ? key : slice_part(key, 1, key.size - 1);
}

/* Returns the keys that have NULL in the first column of the index, which must be nullable. */
static struct key_range null_range(const struct access_path *path, struct arena *arena) {
    const struct value null = value_null();
    struct buffer key = buffer_of(arena);
    enum status status = key_of_values(path->table->index_keys[path->index], &null, 1, &key);
    CHECK(status == STATUS_OK);
    return key_range_prefix(buffer_slice(&key), arena);
}

static bool range_contains(const struct key_range *outer, const struct key_range *inner) {
    if (slice_compare(outer->lower, inner->lower) > 0) return false;
    return outer->upper.size == 0 ||
           (inner->upper.size > 0 && slice_compare(inner->upper, outer->upper) <= 0);
}

/* Returns the fraction of the rows that have NULL in the first column of a unique index. If that is
 * its only column, they are the rows without an entry. The sample is a far coarser estimate. */
static double null_fraction(const struct access_path *path,
                            const struct table_statistics *statistics, struct arena *arena) {
    const struct index_definition *index = &path->table->definition->indexes[path->index];
    const uint64_t entry_count = MIN(statistics->index_table_rows[path->index], statistics->rows);
    if (index->part_count == 1 && entry_count > 0)
        return 1 - (double)entry_count / (double)statistics->rows;
    const uint32_t column = index->parts[0].column;
    struct slice *rows = arena_array(arena, struct slice, SAMPLE_ROWS_ALL);
    uint32_t count = statistics_rows(statistics, path->table, rows), null_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct value value = row_value(path->table->layout, rows[i], column, arena);
        null_count += value_is_null(&value);
    }
    return null_count / (count + 0.5); /* below 1, because the sample may miss rare values */
}

static bool selectivity_of_histogram(const struct access_path *path,
                                     const struct table_statistics *statistics,
                                     const struct access_list *list, struct arena *arena,
                                     double *selectivity_out) {
    const double nulls = lacks_null_mark(path) ? null_fraction(path, statistics, arena) : 0;
    *selectivity_out = 0;
    for (uint32_t i = 0; i < list->count; i++) {
        const struct access_position *position = &list->items[i];
        struct key_range range = {position->lower, position->upper};
        double selectivity;
        if (position->has_no_upper) range.upper = SLICE_EMPTY;
        if (lacks_null_mark(path)) {
            const struct key_range null = null_range(path, arena);
            if (range_contains(&range, &null)) *selectivity_out += nulls;
            if (range_contains(&null, &range) && path->part_count > 1) return false;
            if (range_contains(&null, &range)) continue;
            range = (struct key_range){without_mark(range.lower), without_mark(range.upper)};
        }
        if (!statistics_selectivity(statistics, path->index, &range, &selectivity)) return false;
        *selectivity_out = MIN(1.0, *selectivity_out + selectivity * (1 - nulls));
    }
    return true;
}

/* Replaces the histogram's estimate by an index dive if that pays (RANGE-5). A count that has
 * reached its cap shows only that the values are not rare. */
static void size_count(const struct access_path *path, const struct access_input *input,
                       const struct access_list *list, struct access_size *size_io) {
    const struct index_definition *index = &path->table->definition->indexes[path->index];
    const double rows = (double)input->statistics->rows;
    if (input->counter == NULL || path->index == 0 || index->kind != INDEX_ORDERED ||
        index->is_global || path->used_columns == 0 || list->count == 0 ||
        rows <= ASSUMED_TABLE_ROWS || size_io->selectivity >= BUCKET_SELECTIVITY ||
        access_average_rows(path, input->statistics) <
            MAX((double)COUNTED_ROWS_MIN, rows * COUNTED_SELECTIVITY_MIN))
        return;
    struct access_positions positions;
    access_pack(list, input->sets, &positions);
    const struct index_ranges ranges = {path->table, path->index, positions.packed};
    const struct range_count count = range_counter_get(input->counter, &ranges, input->statistics);
    if (count.kind == RANGE_COUNT_UNKNOWN) return;
    const double counted = MIN(1.0, (double)count.rows / rows);
    size_io->is_counted = count.kind == RANGE_COUNT_EXACT;
    size_io->selectivity = size_io->is_counted ? counted : MAX(counted, size_io->selectivity);
}

static bool size_of_positions(const struct access_path *path, const struct access_input *input,
                              struct access_size *size_out) {
    struct access_list list;
    *size_out = (struct access_size){0};
    if (access_find(path, input->eval, input->sets, &list) != STATUS_OK ||
        !selectivity_of_histogram(path, input->statistics, &list, input->sets,
                                  &size_out->selectivity))
        return false;
    size_count(path, input, &list, size_out);
    return true;
}

bool access_selectivity(const struct access_path *path, const struct access_input *input,
                        struct access_size *size_out) {
    bool is_eligible = path->kind == ACCESS_RANGE && path->arm_count == 0 && input->eval != NULL &&
                       input->statistics != NULL && has_values(path, input);
    if (!is_eligible) return false;
    struct arena_mark mark = arena_mark(input->sets);
    bool is_known = size_of_positions(path, input, size_out);
    arena_release(input->sets, &mark);
    return is_known;
}

/* ---- band joins (RANGE-6) ---- */

static bool is_literal(const struct expr *expr) {
    return expr->kind == EXPR_CONSTANT || expr->kind == EXPR_PARAMETER;
}

/* Returns NaN unless the value is an integer. */
static double integer_of(const struct value *value) {
    if (value->kind == VALUE_UINT) return (double)value->u;
    return value->kind == VALUE_INT ? (double)value->i : NAN;
}

/* Returns the x of `x + 5`, `5 + x` or `x - 5`, and any other bound as it is. The offset is added
 * to the width if `side` is 1 (the upper bound), and subtracted if `side` is 0. */
static const struct expr *band_take_offset(struct access_band *band, uint32_t side,
                                           const struct expr *bound) {
    const bool adds = bound->operation == ARITHMETIC_ADD;
    if (bound->kind != EXPR_ARITHMETIC || !(adds || bound->operation == ARITHMETIC_SUB))
        return bound;
    const uint32_t at = adds && is_literal(bound->args[0]) ? 0 : 1;
    const struct expr *offset = bound->args[at];
    const int32_t sign = adds == (side == 1) ? 1 : -1;
    if (!is_literal(offset)) return bound;
    if (offset->kind == EXPR_CONSTANT) {
        band->constant += sign * integer_of(&offset->value);
    } else {
        band->ordinals[side] = offset->ordinal;
        band->signs[side] = sign;
    }
    return bound->args[1 - at];
}

/* Returns how many integers the band contains, but at least 1, or INFINITY if that is unknown. */
static double band_values(const struct access_band *band, const struct eval_context *eval) {
    double width = band->constant;
    for (uint32_t i = 0; i < ARRAY_COUNT(band->signs); i++) {
        if (band->signs[i] == 0) continue;
        if (eval == NULL) return INFINITY;
        CHECK(band->ordinals[i] < eval->parameter_count);
        width += band->signs[i] * integer_of(&eval->parameters[band->ordinals[i]]);
    }
    return isnan(width) ? INFINITY : 1 + MAX(width, 0.0);
}

/* Records that the plan depends on the band's width. Returns false if the list is full. */
static bool bands_add(struct access_bands *bands, const struct access_band *band) {
    if (band->signs[0] == 0 && band->signs[1] == 0) return true;
    for (uint32_t i = 0; i < bands->count; i++)
        if (slice_equal(slice_of(&bands->items[i], sizeof *band), slice_of(band, sizeof *band)))
            return true;
    if (bands->count == ACCESS_BANDS_MAX) return false;
    bands->items[bands->count++] = *band;
    return true;
}

double access_band_rows(const struct access_path *path, const struct access_input *input) {
    if (input->bands == NULL || path->part_count != 1 || path->parts[0].is_points ||
        path->parts[0].interval_count != 1)
        return INFINITY;
    const struct access_interval *interval = path->parts[0].intervals;
    const uint32_t column = path->table->definition->indexes[path->index].parts[0].column;
    struct access_band band = {0};
    if (interval->low == NULL || interval->high == NULL ||
        !column_kind_is_integer(path->table->layout->columns[column].type.kind) ||
        !expr_equal(band_take_offset(&band, 0, interval->low),
                    band_take_offset(&band, 1, interval->high)) ||
        !bands_add(input->bands, &band))
        return INFINITY;
    const double rows = (double)input->statistics->rows;
    return band_values(&band, input->eval) * rows /
           distinct_values(path->table, input->statistics, column, rows);
}

/* ---- classes ---- */

static uint8_t class_of(double selectivity) {
    if (selectivity <= 0) return CLASS_MAX;
    return (uint8_t)MIN((double)CLASS_MAX, -log2(selectivity) / 2);
}

void plan_depend_on_filter(struct planner *planner, const struct plan_filter *filter) {
    struct value_dependencies *kept = &planner->dependencies;
    kept->filters = array_grow(planner->arena, kept->filters, kept->filter_count,
                               &kept->filter_capacity, sizeof *kept->filters);
    kept->filters[kept->filter_count++] = *filter;
}

/* Returns the size class, a coarse logarithm of the selectivity, of the conditions (RANGE-3). */
static uint8_t class_of_filter(const struct plan *plan, const struct plan_input *input,
                               const struct plan_filter *filter) {
    struct plan_input own = *input;
    own.bound = plan->bound;
    struct plan_size size;
    struct planner planner = {.input = &own,
                              .arena = input->arena,
                              .sets = input->sets != NULL ? input->sets : input->arena,
                              .slot_words = plan->slot_count / 64 + 1,
                              .sizes = &size};
    const struct scan_goal want = {.table = filter->table,
                                   .conjuncts = filter->conjuncts,
                                   .conjunct_count = filter->conjunct_count};
    return class_of(plan_selectivity(&planner, &want, 0));
}

static bool constant_raises(const struct expr *constant, const struct plan_input *input) {
    if (input->eval == NULL) return true;
    struct arena *arena = input->eval->arena;
    const struct arena_mark mark = arena_mark(arena);
    struct eval_context eval = *input->eval;
    struct diagnostics raised;
    struct value value;
    diagnostics_open(&raised, arena, 0);
    eval.diagnostics = &raised;
    const bool raises = expr_eval(constant, &eval, &value) != STATUS_OK || raised.warning_count > 0;
    arena_release(arena, &mark);
    return raises;
}

bool plan_constant_is_quiet(struct planner *planner, const struct expr *constant) {
    struct value_dependencies *kept = &planner->dependencies;
    kept->constants = array_grow(planner->arena, kept->constants, kept->constant_count,
                                 &kept->constant_capacity, sizeof *kept->constants);
    kept->constants[kept->constant_count++] = constant;
    return !constant_raises(constant, planner->input);
}

void plan_classify(const struct plan *plan, const struct plan_input *input,
                   struct slice *classes_out) {
    uint8_t *classes = arena_alloc(input->arena, plan->class_count);
    uint8_t *next = classes + plan->range_count;
    /* The class of a guard says whether its operation is pushed to the shards (RANGE-2). */
    for (uint32_t i = 0; i < plan->guards.count; i++)
        *next++ = expr_guard_fails(plan->guards.items[i], input->eval);
    for (uint32_t i = 0; i < plan->filter_count; i++)
        *next++ = class_of_filter(plan, input, &plan->filters[i]);
    for (uint32_t i = 0; i < plan->constant_count; i++)
        *next++ = constant_raises(plan->constants[i], input);
    for (uint32_t i = 0; i < plan->band_count; i++)
        *next++ = class_of(1 / band_values(&plan->bands[i], input->eval));
    if (plan->has_views) *next++ = input->reads_view_tables;
    if (plan->limit != NULL) *next = plan_limit_class(plan->limit, plan->offset, input->eval);
    for (uint32_t i = 0; i < plan->range_count; i++) {
        const struct access_path *path = plan->ranges[i];
        const struct access_input values = {
            .sets = input->arena,
            .statistics = input->statistics(input->statistics_context, path->table),
            .counter = plan->counts_ranges ? input->counter : NULL,
            .eval = input->eval};
        struct access_size size;
        const bool is_known = values.statistics != NULL && size_of_positions(path, &values, &size);
        classes[i] = is_known ? class_of(size.selectivity) : plan->classes[i];
    }
    *classes_out = slice_of(classes, plan->class_count);
}

/* Returns whether other literals or parameters, by changing the size of a key range, could lead to
 * a better plan (RANGE-1). */
static bool has_choice_by_size(const struct planner *planner) {
    const struct access_ranges *ranges = &planner->dependencies.ranges;
    if (ranges->count != 1 || planner->scan_count > 1 || planner->depends_on_ranges)
        return ranges->count > 0;
    const struct plan_scan *scan = planner->last_scan;
    const struct table_definition *table = ranges->items[0]->table->definition;
    /* The predicate of a search by area always stays as a filter. */
    const uint32_t own_count = spatial_key_is(table, &table->indexes[ranges->items[0]->index]);
    bool is_enough = scan != NULL && scan->path == ranges->items[0] && planner->limit == NULL &&
                     scan->pushed_count + scan->filter_count == own_count &&
                     scan->path->cold_row_cost == 0;
    return ranges->items[0]->index != 0 && !is_enough;
}

void plan_keep_ranges(struct planner *planner, struct plan *plan) {
    const struct access_ranges *ranges = &planner->dependencies.ranges;
    struct slice classes;
    plan->range_count = has_choice_by_size(planner) ? ranges->count : 0;
    plan->counts_ranges = rule_is_on(planner, RULE_INDEX_DIVES);
    plan->guards = planner->dependencies.guards;
    plan->guards.eval = NULL; /* Each execution evaluates the guards with its own parameters. */
    plan->has_views = plan->kind == BOUND_QUERY && plan->bound->definer_view_count > 0;
    plan->limit = planner->limit;
    plan->offset = planner->offset;
    plan->filters = planner->dependencies.filters;
    plan->filter_count = planner->dependencies.filter_count;
    plan->constants = planner->dependencies.constants;
    plan->constant_count = planner->dependencies.constant_count;
    plan->band_count = planner->bands.count;
    plan->class_count = plan->range_count + plan->guards.count + plan->filter_count +
                        plan->constant_count + plan->band_count + plan->has_views +
                        (plan->limit != NULL);
    if (plan->class_count == 0) return;
    plan->bands = arena_array(planner->arena, struct access_band, plan->band_count);
    memcpy(plan->bands, planner->bands.items, plan->band_count * sizeof *plan->bands);
    plan->ranges = arena_array(planner->arena, const struct access_path *, plan->range_count);
    memcpy(plan->ranges, ranges->items, plan->range_count * sizeof *plan->ranges);
    plan->classes = arena_alloc_zeroed(planner->arena, plan->class_count);
    plan_classify(plan, planner->input, &classes);
    memcpy(plan->classes, classes.data, classes.size);
}
