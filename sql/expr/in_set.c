/* in_set.c: evaluation of IN with a long constant list of values or rows, by hashing.
 *
 * The list is evaluated on first use in each execution. Its hash table is found by the number that
 * the binder gave the node. A list entry that contains a NULL equals nothing, but it can make the
 * result unknown, so such entries are kept in a second table.
 */
#include "sql/expr/in_set.h"

#include "sql/expr/function_read.h"
#include "sql/expr/value_table.h"

#define VALUE_WORK         32 /* WAIT-7 */
#define CONSTANT_COUNT_MAX 16
#define CONSTANT_BYTES_MAX (4 * MIB) /* A longer value is not worth the memory of a copy. */

struct in_set {
    struct value_table whole, with_null;
    struct value *values; /* scratch space for one row's values */
    bool is_made;
};

struct constant {
    const struct expr *expr;
    struct argument_memo *memo; /* NULL if the expression must be evaluated each time */
};

struct in_sets {
    struct arena *arena;
    struct in_set *sets;
    uint32_t count, constant_count;
    struct constant constants[CONSTANT_COUNT_MAX];
};

struct in_sets *in_sets_open(struct arena *arena, uint32_t count) {
    if (count == 0) return NULL;
    struct in_sets *sets = arena_new(arena, struct in_sets);
    sets->arena = arena;
    sets->sets = arena_alloc_zeroed(arena, count * sizeof *sets->sets);
    sets->count = count;
    return sets;
}

/* Returns whether a statement constant has no effect and cannot change. LAST_INSERT_ID() can. */
static bool is_stable(const struct expr *expr) {
    if ((expr->flags & EXPR_WAITS) != 0 || expr->kind == EXPR_SLOT ||
        expr_is_call_with(expr, FUNCTION_READS_SESSION))
        return false;
    for (uint32_t i = 0; i < expr->arg_count; i++)
        if (!is_stable(expr->args[i])) return false;
    return true;
}

static const struct constant *constant_find(const struct in_sets *sets, const struct expr *expr) {
    for (uint32_t i = 0; i < sets->constant_count; i++)
        if (sets->constants[i].expr == expr) return &sets->constants[i];
    return NULL;
}

/* Returns NULL if the cache is full. `value` is NULL if it must not be used again. */
static const struct constant *constant_add(struct eval_context *context, const struct expr *expr,
                                           const struct value *value) {
    struct in_sets *sets = context->in_sets;
    if (sets->constant_count == CONSTANT_COUNT_MAX) return NULL;
    struct constant *constant = &sets->constants[sets->constant_count++];
    constant->expr = expr;
    if (value == NULL || !is_stable(expr)) return constant;
    if (value_holds_bytes(value) && value->size > CONSTANT_BYTES_MAX) return constant;
    constant->memo = arena_new(sets->arena, struct argument_memo);
    constant->memo->arena = sets->arena;
    constant->memo->value = value_copy_yielding(value, sets->arena, context->waiter);
    return constant;
}

enum status in_sets_eval_once(const struct expr *expr, struct eval_context *context,
                              struct value *out) {
    if (context->in_sets == NULL || expr->arg_count == 0 ||
        (expr->flags & EXPR_STATEMENT_CONSTANT) == 0)
        return expr_eval(expr, context, out);
    const struct constant *constant = constant_find(context->in_sets, expr);
    if (constant != NULL && constant->memo != NULL) {
        *out = constant->memo->value;
        return STATUS_OK;
    }
    const struct diagnostics *diagnostics = context->diagnostics;
    const uint32_t warning_count = diagnostics->warning_count;
    const enum status status = expr_eval(expr, context, out);
    const bool is_quiet =
        diagnostics->warning_count == warning_count && diagnostics->error.number == 0;
    if (status == STATUS_OK && constant == NULL) constant_add(context, expr, is_quiet ? out : NULL);
    return status;
}

struct argument_memo *in_sets_memo(const struct expr *arg, struct eval_context *context,
                                   const struct value *value) {
    const bool is_constant = (arg->flags & EXPR_STATEMENT_CONSTANT) != 0;
    if (context->in_sets == NULL || !(is_constant || expr_is_variable_read(arg))) return NULL;
    const struct constant *constant = constant_find(context->in_sets, arg);
    /* Only in_sets_eval_once adds a computed argument, because only it sees the warnings. */
    if (constant == NULL && arg->arg_count == 0) constant = constant_add(context, arg, value);
    if (constant == NULL || constant->memo == NULL) return NULL;
    const bool is_same =
        is_constant || slice_equal(value_slice(value), value_slice(&constant->memo->value));
    return is_same ? constant->memo : NULL;
}

/* Returns the number of compared columns: 1 for EXPR_IN, and the row's width for EXPR_IN_ROWS. */
static uint32_t column_count(const struct expr *expr) {
    return expr->kind == EXPR_IN_ROWS ? expr->arg_count : 1;
}
static const struct expr *column_at(const struct expr *expr, uint32_t column) {
    return expr->kind == EXPR_IN_ROWS ? expr->args[column] : expr;
}

/* Evaluates one row into set->values. Row 0 is the left operand, and the list starts at row 1. */
static enum status row_eval(const struct expr *expr, struct eval_context *context,
                            struct in_set *set, uint32_t row, bool *has_null_out) {
    *has_null_out = false;
    for (uint32_t i = 0; i < column_count(expr); i++) {
        enum status status = expr_eval(column_at(expr, i)->args[row], context, &set->values[i]);
        if (status != STATUS_OK) return status;
        *has_null_out = *has_null_out || value_is_null(&set->values[i]);
    }
    return STATUS_OK;
}

static enum status set_make(const struct expr *expr, struct eval_context *context,
                            struct arena *arena, struct in_set *set) {
    uint32_t count = column_count(expr);
    uint16_t *collations = arena_array(arena, uint16_t, count);
    for (uint32_t i = 0; i < count; i++) collations[i] = column_at(expr, i)->collation;
    set->values = arena_array(arena, struct value, count);
    value_table_open(&set->whole, arena, collations, count, 0);
    value_table_open(&set->with_null, arena, collations, count, 0);
    for (uint32_t i = 0; i < count; i++)
        for (uint32_t row = 0; row < column_at(expr, i)->arg_count; row++)
            value_table_expect(&set->whole, &column_at(expr, i)->args[row]->type);
    for (uint32_t row = 1; row < column_at(expr, 0)->arg_count; row++) {
        bool has_null;
        enum status status = row_eval(expr, context, set, row, &has_null);
        if (status != STATUS_OK) return status;
        struct value_table *table = has_null ? &set->with_null : &set->whole;
        uint64_t hash = value_table_hash(table, set->values);
        if (value_table_find(table, hash, set->values) == ROW_NONE)
            value_table_add(table, hash, set->values, count);
        status = function_count(context, VALUE_WORK * (uint64_t)count);
        if (status != STATUS_OK) return status;
    }
    set->is_made = true;
    return STATUS_OK;
}

/* Returns whether some entry equals set->values in every column in which neither is NULL. The
 * result of IN is then unknown and not false. */
static bool may_equal_some(const struct in_set *set, const struct value_table *table) {
    for (uint32_t row = 0; row < table->count; row++) {
        const struct value *values = table->rows[row];
        uint32_t i = 0;
        while (i < table->key_count &&
               (value_is_null(&values[i]) || value_is_null(&set->values[i]) ||
                value_compare_total(&values[i], &set->values[i], table->collations[i]) == 0)) {
            i++;
        }
        if (i == table->key_count) return true;
    }
    return false;
}

enum status in_set_truth(const struct expr *expr, struct eval_context *context, int *truth_out) {
    /* Without a cache, the set is built for this call only. */
    struct in_set own = {0}, *set = &own;
    struct in_sets *sets = context->in_sets;
    if (sets != NULL) {
        CHECK(expr->ordinal >= 1 && expr->ordinal <= sets->count);
        set = &sets->sets[expr->ordinal - 1];
    }
    struct arena *arena = sets != NULL ? sets->arena : context->arena;
    enum status status = set->is_made ? STATUS_OK : set_make(expr, context, arena, set);
    bool has_null;
    if (status == STATUS_OK) status = row_eval(expr, context, set, 0, &has_null);
    if (status != STATUS_OK) return status;
    uint64_t hash = has_null ? 0 : value_table_hash(&set->whole, set->values);
    bool is_found = !has_null && value_table_find(&set->whole, hash, set->values) != ROW_NONE;
    bool is_unknown = !is_found && (may_equal_some(set, &set->with_null) ||
                                    (has_null && may_equal_some(set, &set->whole)));
    *truth_out = is_found ? 1 : is_unknown ? -1 : 0;
    return STATUS_OK;
}
