/* json_value.c: JSON_VALUE, which extracts one value from a document as a SQL type.
 *
 * The binder (sql/bind/json.c) has already stored the path, the RETURNING type and the ON EMPTY and
 * ON ERROR clauses in expr->json_column (sql/expr/json/column.h). ON ERROR also applies if the
 * argument is a string that is not valid JSON.
 */
#include "sql/expr/json/args.h"
#include "sql/expr/json/column.h"
#include "sql/expr/json/table.h"

/* Reads the first argument into *document. Sets *is_answered_out if *out already holds the result,
 * because the argument is NULL or because ON ERROR has supplied a value for invalid JSON. */
static enum status read_document(const struct expr *expr, struct eval_context *context,
                                 struct json *document, bool *is_answered_out, struct value *out) {
    struct value value;
    enum status status = expr_eval_named(expr->args[0], context, &value);
    *is_answered_out = true;
    *out = value_null();
    if (status != STATUS_OK || value_is_null(&value)) return status;
    if (value.kind == VALUE_STRING && json_column_respond(expr->json_column, out) == STATUS_OK) {
        struct json_reading reading = {0};
        status = json_read_text(context, json_text_of(context, &value), &reading, document);
        if (status == STATUS_CANCELLED) return status;
        *is_answered_out = status != STATUS_OK;
        return STATUS_OK;
    }
    *is_answered_out = false;
    return json_lazy_of(expr, context, 0, &value, document);
}

static enum status eval_value(const struct expr *expr, struct eval_context *context,
                              struct value *out) {
    struct json document;
    bool is_answered;
    enum status status = read_document(expr, context, &document, &is_answered, out);
    if (status != STATUS_OK || is_answered) return status;
    return json_column_read(expr->json_column, &document, JSON_MARK_FIRST, context, out);
}

/* Only checks the argument count, because the binder sets the result type from the RETURNING
 * clause. */
static enum status resolve_value(struct function_call *call) {
    return call->expr->arg_count == 2 ? STATUS_OK : STATUS_INVALID;
}

static const struct function functions[] = {
    PURE_FUNCTION("JSON_VALUE", 2, 2, "ss", FUNCTION_ALWAYS_NULLABLE, resolve_value, eval_value,
                  .id = BUILTIN_JSON_VALUE),
};
const struct function_list function_json_value = {functions, ARRAY_COUNT(functions)};

/* JSON_TABLE is not in any list of functions, because it may appear only in a FROM clause. */
static const struct function table =
    PURE_FUNCTION("JSON_TABLE", 1, 1, "s", FUNCTION_ALWAYS_NULLABLE, resolve_value, NULL);
const struct function *json_table_function(void) { return &table; }
