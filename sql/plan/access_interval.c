/* access_interval.c: range extraction: the intervals of one index part that conditions allow.
 *
 *     conjunct                         interval of column c
 *     c = e, c <=> e, c IS NULL        a point
 *     c IN (e, ..)                     points
 *     c < e, c BETWEEN e AND f, ..     one range
 *     c LIKE 'abc%'                    one range
 *     e MEMBER OF (c) and the like     points, of the array part of a multi-valued index
 *     any of these OR any of these     the list of both, when all are about the same column
 *     ? IS NULL OR any of these        also all values, if the constant is true
 *     c <> e, c NOT BETWEEN e AND f    two ranges, of the values below and above
 *     NOT (c > e)                      c <= e
 *     (c, d) IN ((e, f), ..)           points; those of two parts of one index go in pairs
 *
 *   (ACCESS-INTERVAL-1) One side of the comparison must be the bare column, because a cast may not
 *       preserve the order of the index. A string must be compared in the column's own collation. A
 *       TIMESTAMP must be compared in UTC, as it is with constants (expr/coerce.c).
 *   (ACCESS-INTERVAL-2) If several conjuncts restrict one part, points are preferred to ranges, and
 *       a lower and an upper bound are combined into one range. The other conjuncts stay filters.
 *   (ACCESS-INTERVAL-3) Search forms write `? IS NULL OR c = ?` for an optional field. Such an OR
 *       is used only for the first part of an index, not for an array (ACCESS-6), and only if no
 *       other conjunct restricts the part. The table must also be large enough to get separate
 *       plans for different parameter values (plan/range.c).
 *   (ACCESS-INTERVAL-4) An ENUM is compared by its name but indexed by its number, so only equality
 *       can use the index. The point is the member that the string would be stored as. The filter
 *       stays.
 *   (ACCESS-INTERVAL-5) A TIMESTAMP and another column are compared as local times. The other
 *       column gives a key only if the session's zone has a fixed offset, because otherwise a local
 *       time can stand for two moments. The filter stays.
 *   (ACCESS-INTERVAL-6) A negation usually matches most rows. So it is used under the same
 *       restrictions as an optional field (ACCESS-INTERVAL-3), only with constants, and not by a
 *       locking read.
 */
#include "sql/plan/access_interval.h"

#include "row/text/collation.h"
#include "sql/expr/coerce.h"
#include "sql/expr/full_text.h"
#include "sql/expr/json/array_key.h"
#include "sql/expr/node.h"

/* ---- one conjunct ---- */

struct found {
    struct access_interval *intervals;
    uint32_t count;
    bool is_exact; /* the intervals are equivalent to the conjunct, so it needs no filter */
    /* The intervals may span most of the index, so any other conjunct on the column is preferred
     * (ACCESS-INTERVAL-3). */
    bool is_optional;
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

/* Returns whether the comparison orders the column's values as its index does (ACCESS-INTERVAL-1).
 */
static bool keeps_order(const struct expr *comparison, const struct expr *column) {
    if (column->type.kind == COLUMN_TIMESTAMP) return column->eval == expr_eval_slot;
    if (column->type.kind == COLUMN_JSON) return false;
    if (column->type.kind == COLUMN_ENUM || column->type.kind == COLUMN_SET) return false;
    if (!column_kind_is_text(column->type.kind)) return true;
    return comparison->collation == column->type.collation;
}

#define MEMBERS_SOUGHT_MAX 255 /* limits the linear search for an ENUM member by name */

/* Returns whether `side` is the ENUM column cast to its member's name, so that an equality with it
 * can use the index (ACCESS-INTERVAL-4). */
static bool is_name_of(const struct expr *comparison, const struct expr *side,
                       const struct access_input *input, uint32_t column) {
    if (side->kind != EXPR_CAST || !is_column(side->args[0], input, column)) return false;
    const struct column_type *type = &side->args[0]->type;
    if (type->member_count > MEMBERS_SOUGHT_MAX) return false;
    /* An ENUM's error value, number 0, also has the name ''. An empty member name would thus stand
     * for two keys. */
    for (uint32_t i = 0; i < type->member_count; i++)
        if (type->members[i].size == 0) return false;
    return type->kind == COLUMN_ENUM && side->operation == CAST_QUIET &&
           column_kind_is_text(side->type.kind) && comparison->collation == type->collation;
}

/* Returns whether the values that `side` is compared with for equality can be used as keys of the
 * column. */
static bool has_points(const struct expr *comparison, const struct expr *side,
                       const struct access_input *input, uint32_t column, struct found *found) {
    if (!is_name_of(comparison, side, input, column))
        return is_column(side, input, column) && keeps_order(comparison, side);
    found->is_exact = false;
    return true;
}

static void found_add(struct found *found, const struct access_input *input,
                      struct access_interval interval) {
    bool is_full =
        found->count == 0 || (found->count >= 4 && (found->count & (found->count - 1)) == 0);
    if (is_full) {
        struct access_interval *larger =
            arena_array(input->arena, struct access_interval, MAX(4u, found->count * 2));
        if (found->count > 0) memcpy(larger, found->intervals, found->count * sizeof *larger);
        found->intervals = larger;
    }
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

/* Finds the point for an equality between a TIMESTAMP column and a local time, by converting that
 * time to UTC (ACCESS-INTERVAL-5). */
static bool find_local_time(const struct access_input *input, const struct expr *expr,
                            uint32_t column, struct found *found) {
    if (!input->has_fixed_zone || expr->operation != PROGRAM_EQ) return false;
    for (uint32_t i = 0; i < 2; i++) {
        struct expr *side = expr->args[i], *other = expr->args[1 - i];
        bool is_key = is_column(side, input, column) && side->eval == expr_eval_timestamp &&
                      (other->type.kind == COLUMN_DATETIME || other->type.kind == COLUMN_TIMESTAMP);
        if (!is_key || !is_known(other, input)) continue;
        const struct expr *utc = coerce_to_utc(input->arena, other);
        found_add(found, input, (struct access_interval){.low = utc, .high = utc});
        found->is_exact = false;
        return true;
    }
    return false;
}

/* Finds the interval for a comparison that has the column on either side. `op` is the comparison's
 * operator, or the opposite operator under a NOT. */
static bool find_compare(const struct access_input *input, const struct expr *expr,
                         enum program_op op, uint32_t column, struct found *found) {
    for (uint32_t i = 0; i < 2; i++, op = op_turned(op)) {
        const struct expr *side = expr->args[i], *other = expr->args[1 - i];
        bool is_key = op == PROGRAM_EQ ? has_points(expr, side, input, column, found)
                                       : is_column(side, input, column) && keeps_order(expr, side);
        struct access_interval interval;
        if (!is_key || !is_known(other, input) || !interval_of_op(op, other, &interval)) continue;
        found_add(found, input, interval);
        return true;
    }
    return false;
}

static bool find_opposite(const struct access_input *input, const struct expr *expr,
                          uint32_t column, struct found *found) {
    static const uint8_t opposites[] = {
        [PROGRAM_EQ] = PROGRAM_NE, [PROGRAM_NE] = PROGRAM_EQ, [PROGRAM_LT] = PROGRAM_GE,
        [PROGRAM_LE] = PROGRAM_GT, [PROGRAM_GT] = PROGRAM_LE, [PROGRAM_GE] = PROGRAM_LT};
    return expr->kind == EXPR_COMPARE && expr->operation != PROGRAM_NULL_SAFE_EQ &&
           find_compare(input, expr, opposites[expr->operation], column, found);
}

/* Adds an interval of all values for a constant branch of an OR, such as `? IS NULL` in `? IS NULL
 * OR c = ?`. The interval is read only in executions in which that branch is true
 * (ACCESS-INTERVAL-3). */
static bool find_optional(const struct access_input *input, const struct expr *arm,
                          struct found *found) {
    bool is_constant = (arm->flags & EXPR_STATEMENT_CONSTANT) != 0 &&
                       (arm->flags & (EXPR_WAITS | EXPR_HAS_SUBQUERY)) == 0;
    bool is_large =
        input->statistics != NULL && (double)input->statistics->rows > ASSUMED_TABLE_ROWS;
    if (!is_constant || !is_large) return false;
    found_add(found, input, (struct access_interval){.only_if = arm});
    found->is_optional = true;
    return true;
}

/* Adds the two ranges below `low` and above `high`, for <> and NOT BETWEEN (ACCESS-INTERVAL-6). */
static bool find_outside(const struct access_input *input, const struct expr *low,
                         const struct expr *high, struct found *found) {
    bool is_large =
        input->statistics != NULL && (double)input->statistics->rows > ASSUMED_TABLE_ROWS;
    bool are_constant = (low->flags & high->flags & EXPR_STATEMENT_CONSTANT) != 0 &&
                        is_known(low, input) && is_known(high, input);
    if (!is_large || !are_constant || input->table->lock_mode != LOCK_NONE) return false;
    found_add(found, input, (struct access_interval){.high = low, .flags = ACCESS_HIGH_OPEN});
    found_add(found, input, (struct access_interval){.low = high, .flags = ACCESS_LOW_OPEN});
    found->is_optional = true;
    /* The condition stays a filter, because a string that is too long for a key gives no bound, and
     * the range is then wider than the condition. */
    found->is_exact = false;
    return true;
}

static bool find_unequal(const struct access_input *input, const struct expr *expr, uint32_t column,
                         struct found *found) {
    for (uint32_t i = 0; i < 2 && expr->operation == PROGRAM_NE; i++)
        if (is_column(expr->args[i], input, column) && keeps_order(expr, expr->args[i]))
            return find_outside(input, expr->args[1 - i], expr->args[1 - i], found);
    return false;
}

/* Treats a bare integer column, as in WHERE is_active, like `column <> 0`. */
static bool find_flag(const struct access_input *input, const struct expr *expr, uint32_t column,
                      struct found *found) {
    if (!is_column(expr, input, column) || !column_kind_is_integer(expr->type.kind)) return false;
    const struct column_type type = column_type_bigint(0);
    const struct expr *zero = expr_constant(input->arena, value_of_int(0), &type);
    return find_outside(input, zero, zero, found);
}

static bool find_in(const struct access_input *input, const struct expr *expr, uint32_t column,
                    struct found *found) {
    const struct expr *needle = expr->args[0];
    if ((expr->flags & EXPR_IS_NEGATED) != 0 || expr->arg_count > ACCESS_INTERVALS_MAX)
        return false;
    if (!has_points(expr, needle, input, column, found)) return false;
    for (uint32_t i = 1; i < expr->arg_count; i++) {
        if (!is_known(expr->args[i], input)) return false;
    }
    for (uint32_t i = 1; i < expr->arg_count; i++) {
        found_add(found, input,
                  (struct access_interval){.low = expr->args[i], .high = expr->args[i]});
    }
    return true;
}

/* Finds the points of one column in (c, d) IN ((e, f), ..). The whole condition stays a filter,
 * which checks the other columns. */
static bool find_in_rows(const struct access_input *input, const struct expr *expr, uint32_t column,
                         struct found *found) {
    found->is_exact = false;
    for (uint32_t i = 0; i < expr->arg_count && (expr->flags & EXPR_IS_NEGATED) == 0; i++) {
        if (find_in(input, expr->args[i], column, found)) return true;
    }
    return false;
}

static bool find_between(const struct access_input *input, const struct expr *expr, uint32_t column,
                         struct found *found) {
    const struct expr *needle = expr->args[0];
    if (!is_column(needle, input, column) || !keeps_order(expr, needle)) return false;
    if ((expr->flags & EXPR_IS_NEGATED) != 0)
        return find_outside(input, expr->args[1], expr->args[2], found);
    if (!is_known(expr->args[1], input) || !is_known(expr->args[2], input)) return false;
    found_add(found, input, (struct access_interval){.low = expr->args[1], .high = expr->args[2]});
    return true;
}

static bool find_null(const struct access_input *input, const struct expr *expr, uint32_t column,
                      struct found *found) {
    if (!is_column(expr->args[0], input, column)) return false;
    bool is_negated = (expr->flags & EXPR_IS_NEGATED) != 0;
    /* IS NOT NULL usually matches nearly all rows, so an index would not help */
    if (is_negated) return false;
    found_add(found, input, (struct access_interval){.flags = ACCESS_IS_NULL});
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
    if (!keeps_order(expr, needle) || !column_kind_is_string(needle->type.kind)) return false;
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

/* Adds the intervals that one condition allows for one column to `found`. Returns false if an index
 * on the column cannot use the condition. */
static bool find_intervals(const struct access_input *input, const struct expr *expr,
                           uint32_t column, struct found *found) {
    switch ((enum expr_kind)expr->kind) {
    case EXPR_COMPARE:
        return find_compare(input, expr, expr->operation, column, found) ||
               find_local_time(input, expr, column, found) ||
               find_unequal(input, expr, column, found);
    case EXPR_COLUMN: return find_flag(input, expr, column, found);
    case EXPR_NOT: return find_opposite(input, expr->args[0], column, found);
    case EXPR_IN: return find_in(input, expr, column, found);
    case EXPR_IN_ROWS: return find_in_rows(input, expr, column, found);
    case EXPR_BETWEEN: return find_between(input, expr, column, found);
    case EXPR_IS_NULL: return find_null(input, expr, column, found);
    case EXPR_LIKE: return find_like(input, expr, column, found);
    case EXPR_CALL: return find_elements(input, expr, column, found);
    case EXPR_OR: break;
    default: return false;
    }
    bool is_about = false;
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        if (find_optional(input, expr->args[i], found)) continue;
        is_about = find_intervals(input, expr->args[i], column, found);
        if (!is_about || found->count > ACCESS_INTERVALS_MAX) return false;
    }
    return is_about;
}

/* ---- one part ---- */

bool access_interval_is_point(const struct access_interval *interval) {
    if ((interval->flags & ACCESS_IS_NULL) != 0) return true;
    return (interval->flags & ACCESS_LIKE) == 0 && interval->low != NULL &&
           interval->low == interval->high;
}

static bool found_is_points(const struct found *found) {
    for (uint32_t i = 0; i < found->count; i++) {
        if (!access_interval_is_point(&found->intervals[i])) return false;
    }
    return true;
}

static bool is_half(const struct access_interval *interval) {
    return (interval->flags & ACCESS_LIKE) == 0 && !access_interval_is_point(interval) &&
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

/* If several conjuncts restrict the column, points are preferred to ranges, and a lower and an
 * upper bound are combined (ACCESS-INTERVAL-2). */
void access_find_part(const struct access_input *input, struct access_path *path,
                      struct access_part *part, const struct index_part *definition) {
    uint64_t taken = 0, exact = 0;
    const bool may_be_optional = part == path->parts && (definition->flags & INDEX_PART_ARRAY) == 0;
    /* The intervals found so far may span most of the index, as those of `? IS NULL OR c = ?` or `c
     * <> 5` do. Any other condition on the column replaces them (ACCESS-INTERVAL-3). */
    bool is_optional = false;
    for (uint32_t i = 0; i < input->conjunct_count; i++) {
        struct found found = {.is_exact = true};
        if (!find_intervals(input, input->conjuncts[i], definition->column, &found)) continue;
        uint64_t bit = i < 64 ? (uint64_t)1 << i : 0;
        bool is_points = found_is_points(&found);
        if (found.is_optional && !(may_be_optional && part->interval_count == 0)) continue;
        if (part->interval_count == 0 || is_optional || (is_points && !part->is_points)) {
            is_optional = found.is_optional;
            const struct expr *conjunct = input->conjuncts[i];
            *part = (struct access_part){.intervals = found.intervals,
                                         .interval_count = found.count,
                                         .is_points = is_points,
                                         .rows = conjunct->kind == EXPR_IN_ROWS ? conjunct : NULL};
            taken = bit;
            exact = found.is_exact ? bit : 0;
        } else if (!part->is_points && join_halves(part, &found)) {
            taken |= bit;
            exact |= found.is_exact ? bit : 0;
        }
    }
    bool is_whole = definition->prefix_chars == 0;
    if (is_whole) path->covered |= taken & exact;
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
