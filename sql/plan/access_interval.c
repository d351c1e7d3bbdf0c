/* access_interval.c: range extraction: the intervals of one index part that conditions allow.
 *
 *     conjunct                         interval of column c
 *     c = e, c <=> e, c IS NULL        a point
 *     c IN (e, ..)                     points
 *     c < e, c BETWEEN e AND f, ..     one range
 *     c LIKE 'abc%'                    one range
 *     e MEMBER OF (c) and the like     points, of the array part of a multi-valued index
 *     ST_Contains(e, g) and the like   ranges, of the cells of a SPATIAL key
 *     any of these OR any of these     the list of both, when all are about the same column
 *     ? IS NULL OR any of these        also all values, if the constant is true
 *     c <> e, c NOT IN (e, ..)         the ranges between the values
 *     c NOT BETWEEN e AND f            two ranges, of the values below and above
 *     c IS NOT NULL                    one range
 *     (c, d) IN ((e, f), ..)           points; those of two parts of one index go in pairs
 *
 * The binder has moved each NOT into the comparisons below it (bind/condition.c).
 *
 *   (ACCESS-INTERVAL-1) One side of the comparison must be the column, bare or under an implicit
 *       cast whose relation to the order of the index is known (enum key_match). A TIMESTAMP is
 *       compared with constants in UTC (expr/coerce.c).
 *   (ACCESS-INTERVAL-2) If several conjuncts restrict one part, points are preferred to ranges, and
 *       a lower and an upper bound are combined into one range. The other conjuncts stay filters,
 *       but each execution also intersects their intervals with the preferred ones.
 *   (ACCESS-INTERVAL-3) Search forms write `? IS NULL OR c = ?` for an optional field. Such "broad"
 *       intervals are used only if a full scan is costly, because only then does the statement get
 *       separate plans for different parameter values (plan/range.c). They are not used for an
 *       array (ACCESS-6), or after a part that reads an outer row, whose lookups are batched.
 *   (ACCESS-INTERVAL-4) An ENUM or SET is indexed by its number. If it is compared by its name,
 *       only equality and inequality can use the index. The filter stays.
 *   (ACCESS-INTERVAL-5) A TIMESTAMP and another column are compared as local times. The other
 *       column gives a key only if the session's zone has a fixed offset, because otherwise a local
 *       time can stand for two moments. The filter stays.
 *   (ACCESS-INTERVAL-6) A negation usually matches most rows, so its intervals are broad too. Its
 *       values must not depend on an outer row.
 *   (ACCESS-INTERVAL-7) Strings that are equal in a binary collation are equal in every other one,
 *       so such an equality can use any index on the column. The filter stays. If only the
 *       comparison ignores trailing spaces, the point becomes a short range.
 */
#include "sql/plan/access_interval.h"

#include "row/table/spatial_key.h"
#include "row/text/collation.h"
#include "sql/bind/bound.h"
#include "sql/expr/coerce.h"
#include "sql/expr/full_text.h"
#include "sql/expr/json/array_key.h"
#include "sql/expr/node.h"
#include "sql/function/function.h"

/* ---- one conjunct ---- */

struct found {
    struct access_interval *intervals;
    uint32_t count, capacity;
    bool is_exact; /* the intervals are equivalent to the conjunct, so it needs no filter */
    bool is_broad; /* ACCESS-INTERVAL-3 */
};

static bool is_column(const struct expr *expr, const struct access_input *input, uint32_t column) {
    return expr->kind == EXPR_COLUMN && expr->table == input->table && expr->column == column;
}

/* Returns whether `expr` can be evaluated before the table is read. It may call a DETERMINISTIC
 * stored function. */
static bool is_known(const struct expr *expr, const struct access_input *input) {
    if ((expr->flags & EXPR_NOT_DETERMINISTIC) != 0) return false;
    if ((expr->flags & EXPR_STATEMENT_CONSTANT) != 0) return true;
    uint64_t *slots = arena_alloc_zeroed(input->sets, input->slot_words * sizeof *slots);
    expr_slots(expr, slots);
    for (uint32_t i = 0; i < input->slot_words; i++) {
        if ((slots[i] & ~input->known_slots[i]) != 0) return false;
    }
    return true;
}

/* Returns whether the expression reads an outer row, so that it is evaluated for each of them. */
static bool reads_row(const struct expr *expr) {
    if ((expr->flags & EXPR_STATEMENT_CONSTANT) != 0) return false;
    if (expr->kind == EXPR_SLOT)
        return expr->subquery == NULL || expr->subquery->is_correlated ||
               expr->subquery->operands != NULL;
    for (uint32_t i = 0; i < expr->arg_count; i++)
        if (reads_row(expr->args[i])) return true;
    return expr->kind == EXPR_COLUMN || expr->kind == EXPR_VALUES;
}

/* How a comparison relates to the keys of an index on the column (ACCESS-INTERVAL-1). */
enum key_match {
    KEY_UNUSABLE,
    KEY_SAME_ORDER,
    KEY_LOCAL_TIME,  /* ACCESS-INTERVAL-5 */
    KEY_JSON_NUMBER, /* JSON orders numbers as the index does, but not its other values. */
    KEY_MEMBER_NAME, /* ACCESS-INTERVAL-4 */
    KEY_STRICTER,    /* ACCESS-INTERVAL-7 */
    KEY_STRICTER_PADDED,
};

static bool has_empty_member(const struct column_type *type) {
    for (uint32_t i = 0; i < type->member_count; i++)
        if (type->members[i].size == 0) return true;
    return false;
}

/* Limits the linear searches for the names in one list among the members of an ENUM. */
#define MEMBER_COMPARISONS_MAX (1u << 20)

static enum key_match match_of_strings(const struct expr *comparison,
                                       const struct column_type *type) {
    const struct collation *compared = collation_find(comparison->collation);
    if (type->member_count > 0) {
        if ((uint64_t)type->member_count * comparison->arg_count > MEMBER_COMPARISONS_MAX ||
            (type->kind == COLUMN_SET && has_empty_member(type)))
            return KEY_UNUSABLE;
        if (compared->id == type->collation) return KEY_MEMBER_NAME;
        return compared->is_binary ? KEY_STRICTER : KEY_UNUSABLE;
    }
    if (!column_kind_is_string(type->kind)) return KEY_UNUSABLE;
    if (compared->id == type->collation) return KEY_SAME_ORDER;
    bool is_recoded = type->collation == COLLATION_BINARY && charset_is_recoded(compared->charset);
    if (!compared->is_binary || is_recoded) return KEY_UNUSABLE;
    bool keeps_spaces = !collation_find(type->collation)->pad_space && type->kind != COLUMN_CHAR;
    return compared->pad_space && keeps_spaces ? KEY_STRICTER_PADDED : KEY_STRICTER;
}

static enum key_match match_of(const struct access_input *input, const struct expr *comparison,
                               const struct expr *side, uint32_t column) {
    const bool is_cast = side->kind == EXPR_CAST &&
                         (side->operation == CAST_QUIET || side->operation == CAST_WARNING);
    const struct expr *bare = is_cast ? side->args[0] : side;
    if (!is_column(bare, input, column)) return KEY_UNUSABLE;
    const struct column_type *type = &bare->type;
    if (column_kind_is_string(side->type.kind)) return match_of_strings(comparison, type);
    if (side->type.kind == COLUMN_JSON) {
        if (column_kind_is_numeric(type->kind)) return KEY_JSON_NUMBER;
        return column_kind_is_string(type->kind) && (type->flags & COLUMN_SPATIAL) == 0
                   ? KEY_STRICTER
                   : KEY_UNUSABLE;
    }
    if (type->member_count > 0)
        return side->type.kind == COLUMN_BIGINT ? KEY_SAME_ORDER : KEY_UNUSABLE;
    if (is_cast) return KEY_UNUSABLE;
    if (bare->eval != expr_eval_timestamp) return KEY_SAME_ORDER;
    return input->has_fixed_zone ? KEY_LOCAL_TIME : KEY_UNUSABLE;
}

static bool match_has_order(enum key_match match) {
    return match == KEY_SAME_ORDER || match == KEY_LOCAL_TIME || match == KEY_JSON_NUMBER;
}

static struct expr *bound_of(const struct access_input *input, enum key_match match,
                             struct expr *value) {
    bool is_local = match == KEY_LOCAL_TIME && value->type.kind != COLUMN_NULL;
    return is_local ? coerce_to_utc(input->arena, value) : value;
}

static struct expr *zero_of(const struct access_input *input) {
    const struct column_type type = column_type_bigint(0);
    return expr_constant(input->arena, value_of_int(0), &type);
}

static void found_reserve(struct found *found, const struct access_input *input, uint32_t more) {
    if (found->count + more <= found->capacity) return;
    found->capacity = MAX(found->count + more, MAX(4u, found->count * 2));
    struct access_interval *larger = arena_alloc(input->arena, found->capacity * sizeof *larger);
    if (found->count > 0) memcpy(larger, found->intervals, found->count * sizeof *larger);
    found->intervals = larger;
}

static void found_add(struct found *found, const struct access_input *input,
                      struct access_interval interval) {
    found_reserve(found, input, 1);
    found->intervals[found->count++] = interval;
}

static enum program_op op_turned(enum program_op op) {
    switch (op) {
    case PROGRAM_LT: return PROGRAM_GT;
    case PROGRAM_LE: return PROGRAM_GE;
    case PROGRAM_GT: return PROGRAM_LT;
    case PROGRAM_GE: return PROGRAM_LE;
    default: return op;
    }
}

static bool interval_of_op(enum program_op op, const struct expr *bound,
                           struct access_interval *out) {
    switch (op) {
    case PROGRAM_EQ: *out = (struct access_interval){.low = bound, .high = bound}; return true;
    case PROGRAM_NULL_SAFE_EQ:
        *out = (struct access_interval){.low = bound, .high = bound, .flags = ACCESS_NULL_SAFE};
        return true;
    case PROGRAM_LT:
        *out = (struct access_interval){.high = bound, .flags = ACCESS_HIGH_OPEN};
        return true;
    case PROGRAM_LE: *out = (struct access_interval){.high = bound}; return true;
    case PROGRAM_GT:
        *out = (struct access_interval){.low = bound, .flags = ACCESS_LOW_OPEN};
        return true;
    case PROGRAM_GE: *out = (struct access_interval){.low = bound}; return true;
    default: return false;
    }
}

/* Adds the interval of `column op value`. Returns false if the index cannot serve it. */
static bool found_compare(struct found *found, const struct access_input *input,
                          enum key_match match, enum program_op op, struct expr *value) {
    const bool is_equality = op == PROGRAM_EQ || op == PROGRAM_NULL_SAFE_EQ;
    struct access_interval interval;
    if (match == KEY_UNUSABLE || !(is_equality || match_has_order(match))) return false;
    if (!is_known(value, input) || !interval_of_op(op, bound_of(input, match, value), &interval))
        return false;
    if (match == KEY_STRICTER) interval.flags |= ACCESS_STRICTER;
    if (match == KEY_STRICTER_PADDED) interval.flags |= ACCESS_STRICTER | ACCESS_PADDED;
    found_add(found, input, interval);
    found->is_exact &= match == KEY_SAME_ORDER;
    return true;
}

/* A longer NOT IN leaves so many ranges that it serves only to lock fewer rows. */
#define EXCEPTIONS_FEW 32

/* Adds the interval of all but `count` values (ACCESS-INTERVAL-6). */
static bool found_except(struct found *found, const struct access_input *input,
                         enum key_match match, struct expr *const *values, uint32_t count) {
    if (!match_has_order(match) && match != KEY_MEMBER_NAME) return false;
    if (!access_scan_is_costly(input) || (count > EXCEPTIONS_FEW && !input->locks)) return false;
    struct expr *list = expr_new(input->arena, EXPR_ROW, count);
    for (uint32_t i = 0; i < count; i++) list->args[i] = bound_of(input, match, values[i]);
    expr_inherit(list);
    if (!is_known(list, input) || reads_row(list)) return false;
    found_add(found, input, (struct access_interval){.low = list, .flags = ACCESS_EXCEPT});
    found->is_broad = true;
    found->is_exact = false;
    return true;
}

/* Finds the interval for a comparison that has the column on either side. */
static bool find_compare(const struct access_input *input, const struct expr *expr, uint32_t column,
                         struct found *found) {
    enum program_op op = expr->operation;
    for (uint32_t i = 0; i < 2; i++, op = op_turned(op)) {
        const enum key_match match = match_of(input, expr, expr->args[i], column);
        if (op == PROGRAM_NE ? found_except(found, input, match, &expr->args[1 - i], 1)
                             : found_compare(found, input, match, op, expr->args[1 - i]))
            return true;
    }
    return false;
}

static bool is_guard(const struct access_input *input, const struct expr *condition) {
    return (condition->flags & EXPR_WAITS) == 0 && !reads_row(condition) &&
           is_known(condition, input);
}

const struct expr *access_guard_of(const struct access_input *input, const struct expr *arm) {
    if (is_guard(input, arm)) return arm;
    for (uint32_t i = 0; arm->kind == EXPR_AND && i < arm->arg_count; i++)
        if (is_guard(input, arm->args[i])) return arm->args[i];
    return NULL;
}

/* Adds an interval of all values for a constant branch of an OR, such as `? IS NULL` in `? IS NULL
 * OR c = ?`. The interval is read only in executions in which that branch is true
 * (ACCESS-INTERVAL-3). */
static bool find_optional(const struct access_input *input, const struct expr *arm,
                          struct found *found) {
    const struct expr *guard = access_guard_of(input, arm);
    if (guard == NULL || !access_scan_is_costly(input)) return false;
    found_add(found, input, (struct access_interval){.only_if = guard});
    found->is_exact &= guard == arm;
    found->is_broad = true;
    return true;
}

/* Treats a bare integer column, as in WHERE is_active, like `column <> 0`. */
static bool find_flag(const struct access_input *input, const struct expr *expr, uint32_t column,
                      struct found *found) {
    const struct expr *flag = expr->kind == EXPR_NOT ? expr->args[0] : expr;
    if (!is_column(flag, input, column) || !column_kind_is_integer(flag->type.kind)) return false;
    struct expr *zero = zero_of(input);
    return flag == expr ? found_except(found, input, KEY_SAME_ORDER, &zero, 1)
                        : found_compare(found, input, KEY_SAME_ORDER, PROGRAM_EQ, zero);
}

static bool find_in(const struct access_input *input, const struct expr *expr, uint32_t column,
                    struct found *found) {
    if (expr->arg_count > ACCESS_INTERVALS_MAX) return false;
    const enum key_match match = match_of(input, expr, expr->args[0], column);
    if ((expr->flags & EXPR_IS_NEGATED) != 0)
        return found_except(found, input, match, expr->args + 1, expr->arg_count - 1);
    if (match != KEY_UNUSABLE) found_reserve(found, input, expr->arg_count - 1);
    for (uint32_t i = 1; i < expr->arg_count; i++)
        if (!found_compare(found, input, match, PROGRAM_EQ, expr->args[i])) return false;
    return true;
}

/* Finds the points of one column in (c, d) IN ((e, f), ..). They do not enforce the whole
 * condition, unless the path pairs all of its columns (covers_rows). */
static bool find_in_rows(const struct access_input *input, const struct expr *expr, uint32_t column,
                         struct found *found) {
    found->is_exact = false;
    for (uint32_t i = 0; i < expr->arg_count && (expr->flags & EXPR_IS_NEGATED) == 0; i++) {
        if (find_in(input, expr->args[i], column, found)) return true;
    }
    return false;
}

/* Finds the interval for `e BETWEEN c AND d`, in which the column is one of the limits. */
static bool find_limit(const struct access_input *input, const struct expr *expr, uint32_t column,
                       struct found *found) {
    found->is_exact = false;
    for (uint32_t i = 1; i <= 2; i++) {
        const enum key_match match = match_of(input, expr, expr->args[i], column);
        if (found_compare(found, input, match, i == 1 ? PROGRAM_LE : PROGRAM_GE, expr->args[0]))
            return true;
    }
    return false;
}

static bool find_between(const struct access_input *input, const struct expr *expr, uint32_t column,
                         struct found *found) {
    const enum key_match match = match_of(input, expr, expr->args[0], column);
    struct expr *low = expr->args[1], *high = expr->args[2];
    if ((expr->flags & EXPR_IS_NEGATED) != 0) {
        found->is_broad = true;
        found->is_exact = false;
        return access_scan_is_costly(input) && !reads_row(low) && !reads_row(high) &&
               found_compare(found, input, match, PROGRAM_LT, low) &&
               found_compare(found, input, match, PROGRAM_GT, high);
    }
    if (!match_has_order(match)) return find_limit(input, expr, column, found);
    const struct access_interval interval = {
        .low = is_known(low, input) ? bound_of(input, match, low) : NULL,
        .high = is_known(high, input) ? bound_of(input, match, high) : NULL};
    if (interval.low == NULL && interval.high == NULL) return false;
    found_add(found, input, interval);
    found->is_exact &= match == KEY_SAME_ORDER && interval.low != NULL && interval.high != NULL;
    return true;
}

/* Returns whether the expression is a NOT NULL column of the table. */
static bool is_never_null(const struct access_input *input, const struct expr *expr) {
    return expr->kind == EXPR_COLUMN && expr->table == input->table &&
           !column_type_is_nullable(&input->base->definition->columns[expr->column].type);
}

static bool find_null(const struct access_input *input, const struct expr *expr, uint32_t column,
                      struct found *found) {
    if (!is_column(expr->args[0], input, column)) return false;
    const bool is_negated = (expr->flags & EXPR_IS_NEGATED) != 0;
    if (is_negated && (!access_scan_is_costly(input) || is_never_null(input, expr->args[0])))
        return false;
    found_add(found, input,
              (struct access_interval){.flags = is_negated ? ACCESS_NOT_NULL : ACCESS_IS_NULL});
    found->is_broad |= is_negated;
    return true;
}

static bool begins_with_wildcard(const struct expr *pattern) {
    if (pattern->kind != EXPR_CONSTANT || pattern->value.kind != VALUE_STRING) return false;
    struct slice text = value_slice(&pattern->value);
    return text.size > 0 && (text.data[0] == '%' || text.data[0] == '_');
}

/* Finds the range for the literal prefix of a LIKE pattern. In some collations that range contains
 * more than the matching rows, so the filter stays. */
static bool find_like(const struct access_input *input, const struct expr *expr, uint32_t column,
                      struct found *found) {
    const struct expr *needle = expr->args[0];
    if (expr->arg_count > 2) return false; /* the ESCAPE is not a constant */
    if ((expr->flags & EXPR_IS_NEGATED) != 0 || !is_column(needle, input, column)) return false;
    if (match_of(input, expr, needle, column) != KEY_SAME_ORDER ||
        !column_kind_is_string(needle->type.kind))
        return false;
    if (!is_known(expr->args[1], input)) return false;
    found->is_exact = false;
    if (begins_with_wildcard(expr->args[1])) return false;
    found_add(found, input,
              (struct access_interval){
                  .low = expr->args[1], .flags = ACCESS_LIKE, .escape = expr->operation});
    return true;
}

static bool find_elements(const struct access_input *input, const struct expr *expr,
                          uint32_t column, struct found *found) {
    const struct bound_array *array = input->table->arrays;
    while (array != NULL &&
           index_list_column(&input->table->base->definition->indexes[array->index]) != column)
        array = array->next;
    for (uint32_t document = 0; array != NULL && document < 2; document++) {
        enum array_search search = json_array_search(expr, document);
        if (search == ARRAY_SEARCH_NONE) continue;
        const struct expr *wanted = expr->args[1 - document];
        if (!json_array_is_same(array->document, expr->args[document]) || !is_known(wanted, input))
            continue;
        uint8_t flags = search == ARRAY_MEMBER_OF ? 0 : ACCESS_SEVERAL;
        found_add(found, input,
                  (struct access_interval){
                      .low = wanted, .high = wanted, .flags = flags, .search = expr});
        return true;
    }
    return false;
}

/* An interval of a column of cells has no bounds. Its `low` and `high` are two copies of the
 * geometry that the rows must touch, which each execution covers with ranges of cells. */
static bool find_area(const struct access_input *input, const struct expr *expr, uint32_t column,
                      struct found *found) {
    const uint32_t source = spatial_key_source(input->base->definition, (uint16_t)column);
    if (source == column || !function_needs_contact(expr->function)) return false;
    const struct expr *area = NULL;
    for (uint32_t i = 0; i < 2 && area == NULL; i++) {
        const struct expr *arg = expr->args[i];
        if (arg->kind == EXPR_COLUMN && arg->table == input->table && arg->column == source)
            area = expr->args[1 - i];
    }
    if (area == NULL || !is_known(area, input)) return false;
    found->is_exact = false;
    found_add(found, input,
              (struct access_interval){.low = area, .high = expr_copy(input->arena, area)});
    return true;
}

/* Adds the intervals that one condition allows for one column to `found`. Returns false if an index
 * on the column cannot use the condition. */
static bool find_intervals(const struct access_input *input, const struct expr *expr,
                           uint32_t column, struct found *found) {
    switch ((enum expr_kind)expr->kind) {
    case EXPR_COMPARE: return find_compare(input, expr, column, found);
    case EXPR_COLUMN:
    case EXPR_NOT: return find_flag(input, expr, column, found);
    case EXPR_IN: return find_in(input, expr, column, found);
    case EXPR_IN_ROWS: return find_in_rows(input, expr, column, found);
    case EXPR_BETWEEN: return find_between(input, expr, column, found);
    case EXPR_IS_NULL: return find_null(input, expr, column, found);
    case EXPR_LIKE: return find_like(input, expr, column, found);
    case EXPR_CALL:
        return find_area(input, expr, column, found) || find_elements(input, expr, column, found);
    case EXPR_OR: break;
    default: return false;
    }
    bool is_about = false;
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        const struct expr *arm = expr->args[i];
        bool is_false = arm->kind == EXPR_IS_NULL && (arm->flags & EXPR_IS_NEGATED) == 0 &&
                        is_never_null(input, arm->args[0]);
        if (is_false || find_optional(input, arm, found)) continue;
        is_about = find_intervals(input, arm, column, found);
        if (!is_about || found->count > ACCESS_INTERVALS_MAX) return false;
    }
    return is_about;
}

/* ---- one part ---- */

bool access_interval_is_point(const struct access_interval *interval) {
    if ((interval->flags & ACCESS_IS_NULL) != 0) return true;
    return (interval->flags & (ACCESS_LIKE | ACCESS_PADDED)) == 0 && interval->low != NULL &&
           interval->low == interval->high;
}

static bool found_is_points(const struct found *found) {
    for (uint32_t i = 0; i < found->count; i++) {
        if (!access_interval_is_point(&found->intervals[i])) return false;
    }
    return true;
}

static bool is_half(const struct access_interval *interval) {
    return (interval->flags & (ACCESS_LIKE | ACCESS_EXCEPT)) == 0 &&
           !access_interval_is_point(interval) &&
           (interval->low == NULL) != (interval->high == NULL);
}

/* Combines `c > a` and `c < b` into one interval. Returns false unless the part and `found` are one
 * lower and one upper bound. */
static bool join_halves(struct access_part *part, const struct found *found) {
    if (part->interval_count != 1 || found->count != 1) return false;
    struct access_interval *have = &part->intervals[0];
    const struct access_interval *more = &found->intervals[0];
    if (!is_half(have) || !is_half(more) || (have->low == NULL) == (more->low == NULL))
        return false;
    if (have->low == NULL)
        have->low = more->low;
    else
        have->high = more->high;
    have->flags |= more->flags;
    return true;
}

/* Returns the index part that has the intervals of one conjunct. */
static struct access_part part_of(const struct access_input *input, const struct expr *conjunct,
                                  uint32_t column, struct found *found) {
    /* An ENUM's error value, number 0, has the name '', so an empty name stands for two keys. */
    const bool has_two_keys =
        !found->is_exact && has_empty_member(&input->base->definition->columns[column].type);
    if (has_two_keys) {
        const struct expr *zero = zero_of(input);
        found_add(found, input, (struct access_interval){.low = zero, .high = zero});
    }
    return (struct access_part){.intervals = found->intervals,
                                .interval_count = found->count,
                                .is_points = found_is_points(found),
                                .is_broad = found->is_broad,
                                .rows = conjunct->kind == EXPR_IN_ROWS && !has_two_keys ? conjunct
                                                                                        : NULL};
}

/* Returns whether the parts before `part` have the same keys for all outer rows. Those that a skip
 * scan fills in have not. */
static bool follows_constants(const struct access_path *path, const struct access_part *part) {
    for (const struct access_part *earlier = path->parts; earlier != part; earlier++)
        if (earlier->interval_count == 0 || access_part_has_bound(earlier, reads_row)) return false;
    return true;
}

/* Returns whether the parts up to `last` give exactly the keys of its row-valued IN. */
static bool covers_rows(const struct access_input *input, const struct access_path *path,
                        const struct access_part *last) {
    const struct expr *rows = last->rows;
    const struct index_part *parts = input->base->definition->indexes[path->index].parts;
    const uint32_t end = (uint32_t)(last - path->parts) + 1;
    if (input->locks || rows->arg_count > end) return false;
    for (uint32_t i = end - rows->arg_count; i < end; i++) {
        bool is_exact = false;
        for (uint32_t k = 0; k < rows->arg_count; k++)
            is_exact |= match_of(input, rows->args[k], rows->args[k]->args[0], parts[i].column) ==
                        KEY_SAME_ORDER;
        if (!is_exact || path->parts[i].rows != rows || parts[i].prefix_chars != 0) return false;
    }
    return true;
}

#define INTERSECTED_MAX 8 /* most further conjuncts that narrow one part */

/* ACCESS-INTERVAL-2 describes how several conjuncts are combined. */
void access_find_part(const struct access_input *input, struct access_path *path,
                      struct access_part *part, const struct index_part *definition) {
    const bool is_read_once =
        (definition->flags & INDEX_PART_ARRAY) == 0 && follows_constants(path, part);
    struct access_part *others = NULL;
    uint32_t other_count = 0;
    uint64_t exact = 0;
    for (uint32_t i = 0; i < input->conjunct_count; i++) {
        struct found found = {.is_exact = true};
        if (!find_intervals(input, input->conjuncts[i], definition->column, &found)) continue;
        if (found.is_broad && !is_read_once) continue;
        const uint64_t bit = i < 64 && found.is_exact ? BIT(i) : 0;
        struct access_part other = part_of(input, input->conjuncts[i], definition->column, &found);
        if (part->interval_count == 0 || (part->is_broad && !other.is_broad) ||
            (other.is_points && !part->is_points)) {
            const struct access_part preferred = other;
            other = *part;
            *part = preferred;
            exact = i < 64 && part->rows != NULL && covers_rows(input, path, part) ? BIT(i) : bit;
        } else if (!part->is_points && join_halves(part, &found)) {
            exact |= bit;
            continue;
        }
        if (other.interval_count == 0 || other_count == INTERSECTED_MAX ||
            access_part_has_bound(&other, reads_row))
            continue;
        other.next = others;
        others = arena_new(input->arena, struct access_part);
        *others = other;
        other_count++;
    }
    if (others != NULL && is_read_once && !access_part_has_bound(part, reads_row))
        part->next = others;
    if (definition->prefix_chars == 0) path->covered |= exact;
}

/* ---- MATCH ---- */

/* Returns the MATCH of a condition that is `MATCH ..` or `MATCH .. > constant`, or else NULL. */
static const struct expr *match_in(const struct expr *condition, const struct access_input *input) {
    if (expr_is_match(condition)) return condition;
    bool is_above = condition->kind == EXPR_COMPARE && condition->operation == PROGRAM_GT &&
                    expr_is_match(condition->args[0]) && is_known(condition->args[1], input) &&
                    (condition->args[1]->flags & EXPR_STATEMENT_CONSTANT) != 0;
    return is_above ? condition->args[0] : NULL;
}

const struct expr *access_find_match(const struct access_input *input, uint32_t column,
                                     uint32_t *conjunct_out) {
    for (uint32_t i = 0; i < input->conjunct_count; i++) {
        const struct expr *match = match_in(input->conjuncts[i], input);
        if (match == NULL || !is_column(match->args[0], input, column)) continue;
        *conjunct_out = i;
        return match;
    }
    return NULL;
}
