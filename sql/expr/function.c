/* function.c: argument conversion and result types that all built-in functions share. */
#include "sql/expr/function.h"

#include "row/json/json_tags.h"

#include "base/wait.h"
#include "sql/expr/coerce.h"
#include "sql/expr/in_set.h"
#include "sql/expr/node.h"

const char *function_name(const struct function *function) { return function->name; }

bool expr_is_call_of(const struct expr *expr, enum builtin id) {
    return expr->kind == EXPR_CALL && expr->function->id == id;
}

bool expr_is_call_with(const struct expr *expr, enum function_flag flag) {
    return expr->kind == EXPR_CALL && (expr->function->flags & flag) != 0;
}

struct expr *expr_find_distance(struct expr *expr) {
    if (expr->kind == EXPR_CALL && function_is_distance(expr->function)) return expr;
    struct expr *found = NULL;
    for (uint32_t i = 0; i < expr->arg_count && found == NULL; i++)
        found = expr_find_distance(expr->args[i]);
    return found;
}

const char *function_lower_case(const struct function *function, struct arena *arena) {
    char *name = arena_printf(arena, "%s", function->name);
    for (char *c = name; *c != 0; c++) {
        if (*c >= 'A' && *c <= 'Z') *c = (char)(*c + 'a' - 'A');
    }
    return name;
}

/* ---- arguments ---- */

enum status function_args(const struct expr *expr, struct eval_context *context, struct value *args,
                          bool *is_null_out) {
    bool takes_null = (expr->function->flags & FUNCTION_TAKES_NULL) != 0;
    /* The arguments of a constant call would only crowd its own value out of the cache. */
    const bool may_keep = context->in_sets != NULL && (expr->flags & EXPR_STATEMENT_CONSTANT) == 0;
    *is_null_out = false;
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        enum status status = may_keep ? in_sets_eval_once(expr->args[i], context, &args[i])
                                      : expr_eval(expr->args[i], context, &args[i]);
        if (status != STATUS_OK) return status;
        if (!value_is_null(&args[i])) continue;
        *is_null_out = true;
        if (!takes_null) return STATUS_OK; /* The result is NULL (FUNCTION-1). */
    }
    return STATUS_OK;
}

enum status function_text(struct eval_context *context, const struct value *arg,
                          struct slice *out) {
    CHECK(!value_is_null(arg));
    if (arg->kind == VALUE_STRING || arg->kind == VALUE_JSON) {
        *out = arg->kind == VALUE_JSON ? json_tags_split(value_slice(arg)).text : value_slice(arg);
        waiter_count(context->waiter, out->size);
        /* The caller is about to copy the string, so check the memory budget first. */
        if (arena_over_budget(context->arena)) return diagnostics_over_budget(context->diagnostics);
    } else {
        *out = value_text(arg, arena_alloc(context->arena, VALUE_TEXT_BYTES_MAX));
    }
    return STATUS_OK;
}

struct value function_text_result(const struct expr *expr, struct slice bytes) {
    return value_of_string(bytes, expr->type.collation);
}

/* ---- resolving ---- */

enum status function_resolve_int(struct function_call *call) {
    call->expr->type = column_type_bigint(0);
    call->expr->coercibility = COERCE_NUMERIC;
    return STATUS_OK;
}

enum status function_resolve_unsigned(struct function_call *call) {
    call->expr->type = column_type_bigint(COLUMN_UNSIGNED);
    call->expr->coercibility = COERCE_NUMERIC;
    return STATUS_OK;
}

enum status function_resolve_bool(struct function_call *call) {
    call->expr->type = column_type_bigint(0);
    call->expr->type.length = 1;
    call->expr->coercibility = COERCE_NUMERIC;
    return STATUS_OK;
}

enum status function_resolve_double(struct function_call *call) {
    call->expr->type = column_type_double();
    call->expr->coercibility = COERCE_NUMERIC;
    return STATUS_OK;
}

void function_set_text(struct function_call *call, uint64_t length_chars, uint16_t collation,
                       enum coercibility coercibility) {
    call->expr->type = coerce_text_type(length_chars, collation);
    call->expr->collation = collation;
    call->expr->coercibility = (uint8_t)coercibility;
}
