/* access.c: access path selection: the path through each index, its estimate, and the best path.
 *
 * A path takes the intervals of an index's leading parts (access_interval.c), up to the first part
 * that has a range or no condition. For (a = e AND b = f) OR (..) OR .., each arm gets a path of
 * its own. The binder turns the row comparison (a, b) > (e, f) into such an OR.
 *
 *   (ACCESS-6) A multi-valued index is used only if a condition searches its array, because a row
 *       with an empty array has no entry in it. All conditions are still checked as filters.
 *   (ACCESS-7) Each arm of an OR is examined together with all other conjuncts, which takes
 *       quadratic time. So the number of conjuncts examined for one index is limited, and further
 *       ORs stay filters.
 *   (ACCESS-8) A path takes the bounds that it is given, even if they skip no row with the first
 *       values. They cost little, and a cached plan also runs with values for which they do.
 */
#include "sql/plan/access.h"

#include "cluster/statistics.h"
#include "sql/bind/bound.h"
#include "sql/expr/node.h"
#include "sql/plan/access_interval.h"
#include "sql/plan/cost.h"

/* ---- one index ---- */

static double interval_fraction(const struct access_interval *interval) {
    if ((interval->flags & (ACCESS_EXCEPT | ACCESS_NOT_NULL)) != 0) return 0.66;
    if ((interval->flags & ACCESS_PADDED) != 0) return 1 / ASSUMED_TABLE_ROWS;
    if (interval->low != NULL && interval->high != NULL) return 0.02;
    return 0.33;
}

/* Estimates the rows that the path reads, without a sample. A part with equalities divides the rows
 * by its number of distinct values, and a range keeps a fixed fraction. */
static double rows_read(const struct access_path *path, double rows, double distinct) {
    uint32_t all_parts = path->table->definition->indexes[path->index].part_count;
    double keys = 1, left = rows;
    for (uint32_t i = 0; i < path->part_count; i++) {
        const struct access_part *part = &path->parts[i];
        if (part->is_points) {
            if (!part->is_paired) keys *= part->interval_count;
            double selectivity = distinct > 1 ? (double)(i + 1) / all_parts : 0;
            left = selectivity >= 1 ? rows / distinct
                                    : MIN(left, rows / MAX(distinct * selectivity, 1.0));
        } else {
            left *= MIN(1.0, part->interval_count * interval_fraction(&part->intervals[0]));
        }
    }
    if (path->kind == ACCESS_POINT) left = 1;
    return MAX(1.0, MIN(rows, keys * left));
}

/* Estimates the rows that match equalities on the first parts of an index, and the range that may
 * follow. Shards count distinct values only for complete keys, so the values of each part are
 * estimated from the sampled rows. */
static double rows_of_prefix(const struct access_path *path, const struct access_input *input) {
    const struct index_definition *index = &path->table->definition->indexes[path->index];
    const double all = (double)input->statistics->rows;
    double rows = all;
    for (uint32_t i = 0; i < path->used_columns; i++)
        rows *= path->parts[i].interval_count /
                distinct_values(path->table, input->statistics, index->parts[i].column, all);
    if (path->used_columns < path->part_count)
        rows *= interval_fraction(path->parts[path->used_columns].intervals);
    return MIN(all, rows);
}

double access_average_rows(const struct access_path *path,
                           const struct table_statistics *statistics) {
    return rows_read(path, (double)statistics->rows,
                     (double)MAX(statistics->distinct[path->index], (uint64_t)1));
}

static void path_estimate_by_statistics(struct access_path *path,
                                        const struct access_input *input) {
    const struct table_statistics *statistics = input->statistics;
    double rows = ASSUMED_TABLE_ROWS, distinct = ASSUMED_TABLE_ROWS / 10;
    if (statistics != NULL && statistics->rows > 0) {
        rows = (double)statistics->rows;
        distinct = (double)MAX(statistics->distinct[path->index], (uint64_t)1);
    }
    bool is_empty = statistics != NULL && statistics->rows == 0;
    path->rows = is_empty ? 1 : rows_read(path, rows, distinct);
    double scale = MAX(1.0, ASSUMED_TABLE_ROWS / rows);
    struct access_size size;
    path->weight = rows_read(path, rows * scale, distinct * scale);
    path->is_sampled = !is_empty && access_selectivity(path, input, &size);
    bool is_prefix = path->part_count > 0 && path->used_columns == path->part_count &&
                     path->part_count < path->table->definition->indexes[path->index].part_count;
    is_prefix |= path->used_columns > 0 && path->used_columns + 1 == path->part_count &&
                 !path->parts[path->used_columns].is_points && !input->locks;
    if (!path->is_sampled && rows > ASSUMED_TABLE_ROWS)
        path->rows = path->weight = is_prefix ? MAX(path->rows, rows_of_prefix(path, input))
                                              : MIN(path->rows, access_band_rows(path, input));
    if (!path->is_sampled) return;
    const double selectivity = size.selectivity;
    path->histogram_rows = rows * selectivity;
    /* The sample of keys is too coarse to count the rows of a single value unless that value is
     * very frequent. So for equalities it may only raise the estimate. */
    bool is_precise = size.is_counted || (path->part_count == 1 && !path->parts[0].is_points);
    path->rows = MAX(is_precise ? 1.0 : path->rows, rows * selectivity);
    path->weight = MAX(is_precise ? 1.0 : path->weight, rows * scale * selectivity);
    if (path->is_broad && path->index > 0 && selectivity > ACCESS_SELECTIVE_MAX)
        path->weight = rows * scale;
}

double access_observed_key_rows(const struct access_observation *seen, const struct table *table,
                                uint32_t column) {
    if (seen == NULL || seen->key_count == 0 || seen->part_count != 1 ||
        table->definition->indexes[seen->index].parts[0].column != column)
        return 0;
    return (double)seen->row_count / (double)seen->key_count;
}

/* Returns the rows that an earlier execution has read through this path or an equal one, or 0. */
static double rows_observed(const struct access_path *path, const struct access_input *input) {
    const struct access_observation *seen = input->observed;
    if (access_reads_no_slot(path, input) != (seen->key_count == 0)) return 0;
    if (seen->index == path->index && seen->part_count == path->part_count)
        return (double)seen->row_count / (double)MAX(seen->key_count, (uint64_t)1);
    const uint32_t column = path->table->definition->indexes[path->index].parts[0].column;
    return path->part_count == 1 ? access_observed_key_rows(seen, path->table, column) : 0;
}

static void path_estimate(struct access_path *path, const struct access_input *input) {
    path_estimate_by_statistics(path, input);
    if (input->observed == NULL || input->base != input->table->base || path->kind == ACCESS_POINT)
        return;
    const double rows = rows_observed(path, input);
    path->rows = MAX(path->rows, rows);
    path->weight = MAX(path->weight, rows);
}

bool access_part_has_null(const struct access_part *part) {
    for (uint32_t i = 0; i < part->interval_count; i++) {
        if (access_interval_has_null(&part->intervals[i])) return true;
    }
    return false;
}

uint32_t access_part_size(const struct access_part *part) {
    uint32_t size = 0;
    for (; part != NULL; part = part->next) {
        size += part->interval_count;
        for (uint32_t i = 0; part->is_broad && i < part->interval_count; i++)
            if (part->intervals[i].flags & ACCESS_EXCEPT) size += part->intervals[i].low->arg_count;
    }
    return size;
}

void access_part_slots(const struct access_part *part, uint64_t *set) {
    for (; part != NULL; part = part->next) {
        for (uint32_t i = 0; i < part->interval_count; i++) {
            if (part->intervals[i].low != NULL) expr_slots(part->intervals[i].low, set);
            if (part->intervals[i].high != NULL) expr_slots(part->intervals[i].high, set);
            if (part->intervals[i].only_if != NULL) expr_slots(part->intervals[i].only_if, set);
        }
    }
}

bool access_part_has_bound(const struct access_part *part, bool (*test)(const struct expr *)) {
    for (; part != NULL; part = part->next) {
        for (uint32_t i = 0; i < part->interval_count; i++) {
            const struct access_interval *interval = &part->intervals[i];
            if (interval->low != NULL && test(interval->low)) return true;
            if (interval->high != NULL && test(interval->high)) return true;
            if (interval->only_if != NULL && test(interval->only_if)) return true;
        }
    }
    return false;
}

static enum access_kind path_kind(const struct access_path *path) {
    const struct index_definition *index = &path->table->definition->indexes[path->index];
    if (path->part_count == 0) return ACCESS_FULL;
    if (path->part_count < index->part_count || index->kind == INDEX_ORDERED) return ACCESS_RANGE;
    for (uint32_t i = 0; i < path->part_count; i++) {
        bool is_whole_point = path->parts[i].is_points && !access_part_has_null(&path->parts[i]) &&
                              index->parts[i].prefix_chars == 0;
        if (!is_whole_point) return ACCESS_RANGE;
    }
    return ACCESS_POINT;
}

void access_path_slots(const struct access_path *path, uint64_t *set) {
    for (uint32_t i = 0; i < path->arm_count; i++) access_path_slots(path->arms[i], set);
    for (uint32_t i = 0; i < path->part_count; i++) access_part_slots(&path->parts[i], set);
}

bool access_reads_no_slot(const struct access_path *path, const struct access_input *input) {
    uint64_t *slots = arena_array(input->sets, uint64_t, input->slot_words);
    access_path_slots(path, slots);
    for (uint32_t i = 0; i < input->slot_words; i++)
        if (slots[i] != 0) return false;
    return true;
}

struct access_path *access_from_part(const struct access_input *input, uint32_t index,
                                     uint32_t first) {
    const struct table *table = input->base;
    const struct index_definition *definition = &table->definition->indexes[index];
    struct access_path *path = arena_new(input->arena, struct access_path);
    path->table = table;
    path->index = index;
    path->parts = arena_alloc_zeroed(input->arena, definition->part_count * sizeof *path->parts);
    /* The number of key combinations so far. If the first index columns are skipped, they are
     * assumed to have 256 values. */
    double product = first > 0 ? 256 : 1;
    for (uint32_t i = first; i < definition->part_count; i++) {
        struct access_part *part = &path->parts[i];
        uint64_t covered = path->covered;
        access_find_part(input, path, part, &definition->parts[i]);
        part->is_paired = i > 0 && part->rows != NULL && part[-1].rows == part->rows;
        if (product * access_part_size(part) > ACCESS_POSITIONS_MAX) part->next = NULL;
        if (!part->is_paired)
            product *= part->is_broad ? access_part_size(part) : part->interval_count;
        if (part->interval_count == 0 || product > ACCESS_POSITIONS_MAX) {
            path->covered = covered;
            break;
        }
        path->part_count = i + 1;
        if (!part->is_points) break;
        /* Equal prefixes let the next part narrow the range, but do not make the values equal. */
        if (definition->parts[i].prefix_chars == 0 && (i == first || path->used_columns == i))
            path->used_columns = i + 1;
    }
    path->kind = path_kind(path);
    path->is_broad = path->part_count > 0 && path->parts[0].is_broad;
    return path;
}

#define ELEMENT_SELECTIVITY 50.0 /* one row in this many is assumed to contain a given element */

/* Estimates a path through a multi-valued index. Shards count no distinct keys for such an index,
 * so the selectivity of each part is estimated separately. */
static void array_estimate(struct access_path *path, const struct access_input *input) {
    const struct index_definition *index = &path->table->definition->indexes[path->index];
    const struct table_statistics *statistics = input->statistics;
    double rows = statistics == NULL ? ASSUMED_TABLE_ROWS : MAX(1.0, (double)statistics->rows);
    double scale = MAX(1.0, ASSUMED_TABLE_ROWS / rows), left = rows * scale;
    for (uint32_t i = 0; i < path->used_columns; i++) {
        double values = index->kind == INDEX_UNIQUE ? rows * scale : ELEMENT_SELECTIVITY;
        if ((index->parts[i].flags & INDEX_PART_ARRAY) == 0)
            values = scale * distinct_values(path->table, statistics, index->parts[i].column, rows);
        left *= MIN(0.5, path->parts[i].interval_count / values);
    }
    path->weight = MAX(1.0, left);
    path->rows = MAX(1.0, left / scale);
}

/* Finishes a path through a multi-valued index. Unless a condition searches the array, the path is
 * marked ACCESS_FULL and is not used, because a row with an empty array has no entry in the index
 * (ACCESS-6). */
static void path_take_array(struct access_path *path, const struct access_input *input,
                            uint32_t part) {
    path->covered = 0;
    if (path->part_count > part) {
        path->kind = ACCESS_RANGE;
        path->array = bound_array_of(input->table, path->index);
        array_estimate(path, input);
        return;
    }
    path->kind = ACCESS_FULL;
    path->part_count = path->used_columns = 0;
    path_estimate(path, input);
}

/* Returns whether an entry of the index is its key followed by the unchanged primary key. */
static bool ends_with_primary(const struct table_definition *table,
                              const struct index_definition *index) {
    if (index->kind != INDEX_ORDERED || index->is_global) return false;
    for (uint32_t i = 0; i < table->indexes[0].part_count; i++) {
        const struct index_part *part = &table->indexes[0].parts[i];
        if ((part->flags & INDEX_PART_DESCENDING) != 0) return false;
        for (uint32_t k = 0; k < index->part_count; k++)
            if (index->parts[k].column == part->column) return false;
    }
    return true;
}

/* Finds the bounds that `state = 1 AND id > 5` gives within the key 1 of KEY (state). MySQL calls
 * this an index extension. A locking read takes none, so that it keeps its range locks. */
static void path_find_primary(struct access_path *path, const struct access_input *input) {
    const struct table_definition *table = input->base->definition;
    const struct index_definition *index = &table->indexes[path->index];
    if (input->locks || path->index == 0 || path->used_columns < index->part_count ||
        !access_is_batched(path) || !ends_with_primary(table, index))
        return;
    const struct access_path *primary = access_from_part(input, 0, 0);
    if (primary->kind == ACCESS_RANGE && access_reads_no_slot(primary, input))
        path->primary = primary;
}

static struct access_path *path_of_parts(const struct access_input *input, uint32_t index) {
    struct access_path *path = access_from_part(input, index, 0);
    int32_t array_part = index_array_part(&input->base->definition->indexes[index]);
    if (array_part >= 0)
        path_take_array(path, input, (uint32_t)array_part);
    else
        path_estimate(path, input);
    path_find_primary(path, input);
    return path;
}

/* ---- OR of ANDs ---- */

/* Most conditions that are examined for the branches of ORs, per index. It bounds the planning time
 * (ACCESS-7). */
#define ARM_WORK_MAX (8 * ACCESS_ARMS_MAX)

/* Returns the conditions under which one branch of an OR is planned: the branch's own conjuncts,
 * followed by the scan's other conjuncts. Other ORs are left out, because every combination of
 * branches would have to be tried. */
static struct access_input arm_input(const struct access_input *input, struct expr *arm,
                                     uint32_t *own_count_out) {
    struct access_input own = *input;
    own.conjuncts = NULL;
    own.conjunct_count = 0;
    expr_conjuncts(arm, input->arena, &own.conjuncts, &own.conjunct_count);
    *own_count_out = own.conjunct_count;
    struct expr **all =
        arena_array(input->arena, struct expr *, own.conjunct_count + input->conjunct_count);
    memcpy(all, own.conjuncts, own.conjunct_count * sizeof *all);
    for (uint32_t i = 0; i < input->conjunct_count; i++)
        if (input->conjuncts[i]->kind != EXPR_OR) all[own.conjunct_count++] = input->conjuncts[i];
    own.conjuncts = all;
    return own;
}

static void path_add_arm(struct access_path *path, struct access_path *arm) {
    path->arms[path->arm_count++] = arm;
    path->array = arm->array;
    path->is_broad |= arm->is_broad;
    path->rows += arm->rows;
    path->weight += arm->weight;
    if (arm->kind != ACCESS_POINT) path->kind = ACCESS_RANGE;
}

/* Makes the full scan for one arm of an OR depend on a constant among the arm's own conditions, as
 * in `(? = 1 AND x > 0) OR c = 5`. Returns false if the arm has none. */
static bool path_guard(struct access_path *path, const struct access_input *input,
                       const struct expr *arm) {
    const struct expr *guard = access_guard_of(input, arm);
    if (guard == NULL || !input->locks || access_is_inverted(path)) return false;
    struct access_interval *all = arena_new(input->arena, struct access_interval);
    all->only_if = guard;
    path->parts[0] = (struct access_part){.intervals = all, .interval_count = 1, .is_broad = 1};
    path->part_count = path->is_broad = 1;
    path->kind = ACCESS_RANGE;
    path->weight *= interval_fraction(all);
    return true;
}

/* Returns the path that reads the union of the paths of an OR's arms. Returns NULL if one arm does
 * not restrict the index. Sets *has_bounds_out if each arm's own conditions give it bounds. */
static struct access_path *path_of_arms(const struct access_input *input, uint32_t index,
                                        uint32_t conjunct, bool *has_bounds_out) {
    const struct expr *any = input->conjuncts[conjunct];
    struct access_path *path = arena_new(input->arena, struct access_path);
    bool is_exact = conjunct < 64;
    *has_bounds_out = true;
    path->table = input->base;
    path->index = index;
    path->arms = arena_array(input->arena, struct access_path *, any->arg_count);
    for (uint32_t i = 0; i < any->arg_count; i++) {
        uint32_t own_count;
        const uint64_t later_work = (uint64_t)(any->arg_count - 1 - i) * input->conjunct_count;
        if (*input->arm_work + later_work > ARM_WORK_MAX) return NULL;
        *input->arm_work += input->conjunct_count;
        const struct access_input arm = arm_input(input, any->args[i], &own_count);
        struct access_path *found = access_of_index(&arm, index);
        if (found->kind == ACCESS_FULL && !path_guard(found, input, any->args[i])) return NULL;
        uint64_t own = own_count < 64 ? ((uint64_t)1 << own_count) - 1 : UINT64_MAX;
        is_exact &= own_count < 64 && (found->covered & own) == own;
        *has_bounds_out &= (found->covered & own) != 0 || found->arm_count > 0;
        path_add_arm(path, found);
    }
    if (is_exact) path->covered = (uint64_t)1 << conjunct;
    return path;
}

/* ---- MATCH ---- */

#define MATCH_SELECTIVITY 50 /* one row in this many is assumed to match a search */

/* Returns the path for a MATCH on this full-text index, or NULL if no conjunct is such a MATCH. */
static struct access_path *path_of_match(const struct access_input *input, uint32_t index) {
    const struct table *table = input->base;
    uint32_t column = table->definition->indexes[index].parts[0].column, at;
    const struct expr *match = access_find_match(input, column, &at);
    if (match == NULL) return NULL;
    const struct table_statistics *statistics = input->statistics;
    double rows = statistics == NULL ? ASSUMED_TABLE_ROWS : (double)statistics->rows;
    struct access_path *path = arena_new(input->arena, struct access_path);
    *path = (struct access_path){.kind = ACCESS_RANGE,
                                 .table = table,
                                 .index = index,
                                 .match = match,
                                 .match_above =
                                     match != input->conjuncts[at] ? input->conjuncts[at] : NULL,
                                 .rows = MAX(1.0, rows / MATCH_SELECTIVITY),
                                 .weight = MAX(rows, ASSUMED_TABLE_ROWS) / MATCH_SELECTIVITY};
    cost_set_cold(path, input);
    return path;
}

/* Returns `path`, which reads no row that `best` would skip, in place of `best`. If its estimate is
 * no lower, it is still taken for its bounds (ACCESS-8), unless they depend on an outer row. */
static struct access_path *with_further_bounds(struct access_path *path, struct access_path *best,
                                               const struct access_input *input) {
    if (path->weight < best->weight) return path;
    if (path->is_broad || access_is_inverted(path) || best->arm_count > 0 ||
        !access_reads_no_slot(path, input))
        return best;
    path->rows = best->rows;
    path->weight = best->weight;
    path->is_broad = best->kind == ACCESS_FULL;
    return path;
}

/* Returns `a = b OR a > b` for `a >= b`, and likewise for <=. */
static struct expr *split_comparison(struct arena *arena, const struct expr *closed) {
    struct expr *any = expr_new(arena, EXPR_OR, 2);
    for (uint32_t i = 0; i < 2; i++) any->args[i] = expr_copy(arena, closed);
    any->args[0]->operation = PROGRAM_EQ;
    any->args[1]->operation = closed->operation == PROGRAM_GE ? PROGRAM_GT : PROGRAM_LT;
    return any;
}

/* Lets the next index part narrow the first value of a closed range. A page such as `a >= 1 AND
 * (a > 1 OR b > 5)` then begins at (1, 5), and not at the first row with a = 1. */
static struct access_path *with_split_range(const struct access_input *input,
                                            struct access_path *range) {
    const struct index_definition *index = &input->base->definition->indexes[range->index];
    if (range->used_columns + 1 != range->part_count || range->part_count == index->part_count)
        return range;
    const struct access_interval *last = range->parts[range->part_count - 1].intervals;
    for (uint32_t i = 0; i < input->conjunct_count; i++) {
        const struct expr *closed = input->conjuncts[i];
        if (closed->kind != EXPR_COMPARE ||
            (closed->operation != PROGRAM_GE && closed->operation != PROGRAM_LE) ||
            (closed->args[1] != last->low && closed->args[1] != last->high))
            continue;
        struct access_input split = *input;
        split.conjuncts = arena_array(input->arena, struct expr *, input->conjunct_count);
        memcpy(split.conjuncts, input->conjuncts, input->conjunct_count * sizeof *split.conjuncts);
        split.conjuncts[i] = split_comparison(input->arena, closed);
        bool has_bounds;
        struct access_path *path = path_of_arms(&split, range->index, i, &has_bounds);
        if (path != NULL && path->arms[0]->part_count > range->part_count)
            return with_further_bounds(path, range, input);
    }
    return range;
}

struct access_path *access_of_index(const struct access_input *input, uint32_t index) {
    bool is_inverted = input->base->definition->indexes[index].kind == INDEX_INVERTED;
    struct access_path *match = is_inverted ? path_of_match(input, index) : NULL;
    if (match != NULL) return match;
    struct access_path *best = path_of_parts(input, index);
    if (input->arm_work != NULL && !access_is_inverted(best)) best = with_split_range(input, best);
    uint32_t work_budget = 0;
    struct access_input counted = *input;
    if (counted.arm_work == NULL) counted.arm_work = &work_budget;
    for (uint32_t i = 0; i < input->conjunct_count && best->kind != ACCESS_POINT; i++) {
        const struct expr *conjunct = input->conjuncts[i];
        bool is_decided = i < 64 && (best->covered >> i & 1) != 0;
        if (conjunct->kind != EXPR_OR || is_decided || conjunct->arg_count > ACCESS_ARMS_MAX)
            continue;
        if (*counted.arm_work > ARM_WORK_MAX) break;
        bool has_bounds;
        struct access_path *path = path_of_arms(&counted, index, i, &has_bounds);
        if (path != NULL &&
            (has_bounds || best->kind == ACCESS_FULL || path->weight < best->weight))
            best = with_further_bounds(path, best, input);
    }
    cost_set_cold(best, input);
    return best;
}

/* ---- all indexes ---- */

bool access_allows_index(const struct access_input *input, uint32_t place) {
    const struct index_definition *index = &input->base->definition->indexes[place];
    if (index->state != INDEX_PUBLIC || (index->is_invisible && !input->takes_invisible))
        return false;
    return bound_hints_allow(input->table, index->name);
}

#define LONG_OR_ARMS 256

/* Returns the factor by which long ORs raise the cost of a row. An OR that the path's key ranges do
 * not enforce is evaluated for each row, which can cost more than reading the row. */
static double filter_factor(const struct access_path *path, const struct access_input *input) {
    double factor = 1;
    for (uint32_t i = 0; i < MIN(input->conjunct_count, 64u); i++) {
        const struct expr *conjunct = input->conjuncts[i];
        bool is_long = conjunct->kind == EXPR_OR && conjunct->arg_count > LONG_OR_ARMS;
        if (is_long && (path->covered >> i & 1) == 0)
            factor += (double)conjunct->arg_count / LONG_OR_ARMS;
    }
    return factor;
}

/* Returns the cost of a path. A secondary index needs one more lookup to reach each row, and a
 * unique index needs a second request. */
static double path_cost(const struct access_path *path, const struct access_input *input) {
    const struct index_definition *index = &path->table->definition->indexes[path->index];
    double each = path->index == 0                                            ? 1.0
                  : index->kind == INDEX_UNIQUE && path->kind == ACCESS_POINT ? 2.0
                                                                              : 1.2;
    return path->weight * each * filter_factor(path, input) + path->weight * path->cold_row_cost +
           path->cold_key_cost;
}

#define ARMS_WEIGHED 8 /* A longer OR would take too long to weigh in each execution. */

static bool is_sampled(const struct access_path *path) {
    if (path->arm_count == 0 || path->arm_count > ARMS_WEIGHED) return path->is_sampled;
    for (uint32_t i = 0; i < path->arm_count; i++)
        if (!is_sampled(path->arms[i])) return false;
    return true;
}

static void note_weighed(const struct access_input *input, const struct access_path *path) {
    struct access_ranges *weighed = input->weighed;
    bool matters = is_sampled(path) && access_scan_is_costly(input);
    if (weighed == NULL || !matters || weighed->count == ACCESS_RANGES_MAX) return;
    weighed->items[weighed->count++] = path;
}

static bool reads_columns(const struct bound_table *table) {
    for (uint32_t i = 0; i < table->column_count; i++)
        if (table->columns[i] != NULL) return true;
    return false;
}

/* Returns whether a path of equalities is used even if it is estimated to read most rows. Values
 * that are unknown at planning may be rare ones. And as in MySQL, the search for one frequent value
 * or for NULL does not lock the rows with other values. */
static bool beats_full_scan(const struct access_path *path, const struct access_input *input) {
    if (path->used_columns == 0) return false;
    if (!path->is_sampled) return access_scan_is_costly(input);
    if (!input->locks) return false;
    for (uint32_t i = 0; i < path->used_columns; i++)
        if (access_part_has_null(&path->parts[i])) return true;
    return access_is_batched(path);
}

static bool is_plain_secondary(const struct access_path *path) {
    return path->kind != ACCESS_FULL && path->index > 0 && path->arm_count == 0 &&
           !access_is_inverted(path);
}

static bool restricts_column(const struct access_path *path, uint32_t column) {
    const struct index_part *parts = path->table->definition->indexes[path->index].parts;
    for (uint32_t i = 0; i < path->part_count; i++)
        if (parts[i].column == column && parts[i].prefix_chars == 0) return true;
    return false;
}

/* Returns whether `other` is a range, and `path` either reads one unique key for all outer rows
 * or restricts all columns that `other` does, and more. */
static bool is_narrower(const struct access_path *path, const struct access_path *other,
                        const struct access_input *input) {
    if (other->kind != ACCESS_RANGE) return false;
    if (path->kind == ACCESS_POINT && access_is_batched(path) && access_reads_no_slot(path, input))
        return !access_is_inverted(other);
    if (!is_plain_secondary(path) || !is_plain_secondary(other)) return false;
    const struct index_part *parts = other->table->definition->indexes[other->index].parts;
    for (uint32_t i = 0; i < other->part_count; i++)
        if (!restricts_column(path, parts[i].column)) return false;
    return path->part_count > other->part_count;
}

/* A narrower path locks one row or a subset of the other's, which coarse estimates may not show. */
static bool is_better(const struct access_path *path, const struct access_path *best,
                      const struct access_input *input) {
    if (input->locks && is_narrower(path, best, input)) return true;
    if (input->locks && is_narrower(best, path, input)) return false;
    return path_cost(path, input) < path_cost(best, input);
}

struct access_path *access_best(const struct access_input *input) {
    const struct table_definition *definition = input->base->definition;
    struct access_path *best = NULL, *whole = NULL, *equal = NULL;
    for (uint32_t i = 0; i < definition->index_count; i++) {
        if (!access_allows_index(input, i)) continue;
        struct access_path *path = access_of_index(input, i);
        if (path->kind == ACCESS_FULL && whole == NULL) whole = path;
        if (path->kind == ACCESS_FULL && i > 0) continue;
        note_weighed(input, path);
        if (beats_full_scan(path, input) && (equal == NULL || is_better(path, equal, input)))
            equal = path;
        if (best == NULL || is_better(path, best, input)) best = path;
    }
    if (equal != NULL && best->kind == ACCESS_FULL) {
        equal->is_broad = 1;
        return equal;
    }
    if (best != NULL) return best;
    /* No path was found, because the index hints exclude the primary key and no allowed index has a
     * range. A query that reads no column then scans an allowed index in full, which CHECK TABLE
     * relies on to count its entries. Other queries scan the table. */
    return whole != NULL && !reads_columns(input->table) ? whole : access_of_index(input, 0);
}

struct access_path *access_for_skip_scan(const struct access_input *input, uint32_t index) {
    const struct index_definition *definition = &input->base->definition->indexes[index];
    bool is_usable = access_allows_index(input, index) && definition->part_count > 1 &&
                     !index_has_key_list(definition);
    struct access_path *path = is_usable ? access_from_part(input, index, 1) : NULL;
    if (path == NULL || path->part_count < 2) return NULL;
    path->skips = 1;
    cost_set_cold(path, input);
    return path;
}

bool access_is_batched(const struct access_path *path) {
    if (path->arm_count > 0 || path->match != NULL || path->array != NULL || path->skips)
        return false;
    for (uint32_t i = 0; i < path->part_count; i++)
        if (!path->parts[i].is_points || path->parts[i].interval_count != 1) return false;
    return true;
}

double access_position_count(const struct access_path *path) {
    double count = path->arm_count == 0;
    for (uint32_t i = 0; i < path->arm_count; i++) count += access_position_count(path->arms[i]);
    for (uint32_t i = 0; i < path->part_count; i++)
        if (!path->parts[i].is_paired) count *= access_part_size(&path->parts[i]);
    return MAX(count, 1.0);
}

bool access_is_null_safe_key(const struct access_path *path) {
    const struct index_definition *index = &path->table->definition->indexes[path->index];
    if (path->kind != ACCESS_RANGE || index->kind != INDEX_UNIQUE) return false;
    if (path->used_columns < index->part_count || !access_is_batched(path)) return false;
    for (uint32_t i = 0; i < path->part_count; i++)
        if ((path->parts[i].intervals[0].flags & ACCESS_IS_NULL) != 0) return false;
    return true;
}

bool access_scan_is_costly(const struct access_input *input) {
    return input->locks ||
           (input->statistics != NULL && (double)input->statistics->rows > ASSUMED_TABLE_ROWS);
}

uint32_t access_equal_part_count(const struct access_path *path) {
    uint32_t least = UINT32_MAX;
    for (uint32_t i = 0; i < MAX(path->arm_count, 1u); i++) {
        const struct access_path *arm = path->arm_count == 0 ? path : path->arms[i];
        uint32_t count = 0;
        while (!path->skips && count < arm->part_count && arm->parts[count].is_points) count++;
        least = MIN(least, count);
    }
    return least;
}
