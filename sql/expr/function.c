/* function.c: argument conversion and result types that all built-in functions share. */
#include "sql/expr/function.h"

#include "row/json/json_tags.h"

#include "base/wait.h"
#include "sql/expr/coerce.h"
#include "sql/expr/node.h"

const char *function_name(const struct function *function) { return function->name; }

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
    *is_null_out = false;
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        enum status status = expr_eval(expr->args[i], context, &args[i]);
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

/* Warns if a string argument was not a valid number. The caller still uses the converted value. */
static enum status report_number(struct eval_context *context, const char *what,
                                 const struct value *arg, enum status status) {
    if (status == STATUS_OK) return STATUS_OK;
    CHECK(status == STATUS_TRUNCATED || status == STATUS_INVALID || status == STATUS_OUT_OF_RANGE);
    if (arg->kind == VALUE_STRING) expr_report_truncated(context, what, arg);
    return STATUS_OK;
}

enum status function_int(struct eval_context *context, const struct value *arg, int64_t *out) {
    if (arg->kind == VALUE_UINT) {
        *out = (int64_t)MIN(arg->u, (uint64_t)INT64_MAX);
        return STATUS_OK;
    }
    return report_number(context, "INTEGER", arg, value_to_int(arg, out));
}

enum status function_double(struct eval_context *context, const struct value *arg, double *out) {
    return report_number(context, "DOUBLE", arg, value_to_double(arg, out));
}

enum status function_decimal(struct eval_context *context, const struct value *arg,
                             struct decimal *out) {
    return report_number(context, "DECIMAL", arg, value_to_decimal(arg, out));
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
