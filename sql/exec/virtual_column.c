/* exec/virtual_column.c: computes VIRTUAL columns for the statements that read them.
 *
 * A write fails if the value of such a column does not fit its type. But ALTER TABLE does not check
 * the rows that exist when it adds the column, so a reader can meet a value that does not fit. As
 * in MySQL, the reader then gets the value that a non-strict INSERT would store. Only JSON and
 * VECTOR columns give an error, because they have no such value.
 */
#include "sql/exec/execution.h"

#include "row/json/json.h"
#include "row/type/convert.h"
#include "sql/expr/operand.h"
#include "sql/expr/timezone.h"
#include "sql/expr/vector_column.h"

static enum status report_json(struct eval_context *eval, const struct column_definition *column,
                               const struct value *given) {
    struct json json;
    struct json_fault fault = {"Invalid value.", 0};
    if (given->kind == VALUE_STRING &&
        json_parse(value_slice(given), eval->arena, &json, &fault) == STATUS_TOO_LARGE)
        return diagnostics_error(eval->diagnostics, ER_JSON_DOCUMENT_TOO_DEEP);
    return diagnostics_error_text(
        eval->diagnostics, ER_INVALID_JSON_TEXT,
        "Invalid JSON text: \"%s\" at position %zu in value for column '%s'.", fault.text, fault.at,
        arena_text(eval->arena, column->name));
}

static enum status convert(struct eval_context *eval, const struct column_definition *column,
                           struct value given, struct value *out) {
    if (column_type_is_vector(&column->type))
        return vector_column_convert(eval, column, &given, out);
    const struct zoned_conversion conversion = timezone_conversion_of(eval);
    given = operand_as_stored(&given, &column->type);
    enum status status = timezone_convert(&conversion, &given, &column->type, out);
    if (arena_over_budget(eval->arena)) return diagnostics_over_budget(eval->diagnostics);
    return status != STATUS_OK && column->type.kind == COLUMN_JSON
               ? report_json(eval, column, &given)
               : STATUS_OK;
}

static enum status compute(struct eval_context *eval, const struct column_definition *column,
                           const struct expr *expr, struct value *out) {
    struct value value;
    enum status status = expr_eval(expr, eval, &value);
    if (status != STATUS_OK) return status;
    if (!value_is_null(&value))
        return convert(eval, column,
                       value_for_column(&value, &expr->type, &column->type, eval->arena), out);
    *out = column_type_is_nullable(&column->type) ? value : column_type_zero(&column->type);
    if (value_is_null(out) || !column_type_is_vector(&column->type)) return STATUS_OK;
    return diagnostics_error(eval->diagnostics, ER_BAD_NULL_ERROR,
                             arena_text(eval->arena, column->name));
}

enum status exec_virtual_quietly(struct eval_context *eval, const struct column_definition *column,
                                 const struct expr *expr, struct value *out) {
    struct diagnostics *own = eval->diagnostics, ignored;
    const uint32_t mode = eval->mode;
    diagnostics_open(&ignored, eval->arena, 0);
    eval->diagnostics = &ignored;
    eval->mode &= ~(uint32_t)EVAL_STRICT;
    enum status status = compute(eval, column, expr, out);
    eval->mode = mode;
    eval->diagnostics = own;
    return status;
}

enum status exec_virtual_unchecked(struct eval_context *eval,
                                   const struct column_definition *column, const struct expr *expr,
                                   struct value *out) {
    enum status status = exec_virtual_quietly(eval, column, expr, out);
    /* The expression has no value at all. A second evaluation reports the reason. */
    return status == STATUS_OK ? STATUS_OK : compute(eval, column, expr, out);
}

enum status exec_virtuals_slots(struct execution *execution, const struct plan_scan *scan) {
    const struct bound_table *table = scan->bound;
    const struct table_definition *definition = table->base->definition;
    const struct bound_virtuals *virtuals = table->virtuals;
    struct value *slots = execution->slots;
    for (uint32_t i = 0; i < table->column_count; i++) {
        const struct bound_column *column = table->columns[i];
        if (column != NULL && column->is_input) slots[virtuals->row_slot + i] = slots[column->slot];
    }
    for (uint32_t i = 0; i < table->column_count; i++) {
        const struct bound_column *column = table->columns[i];
        if (virtuals->values[i] == NULL || column == NULL) continue;
        /* The plan relies on the ranges and order of its index, so it gets the indexed value. */
        if (index_has_column(&definition->indexes[scan->path->index], i)) continue;
        enum status status = compute(execution->eval, &definition->columns[i], virtuals->values[i],
                                     &slots[column->slot]);
        if (status != STATUS_OK) return status;
        if (column->is_input) slots[virtuals->row_slot + i] = slots[column->slot];
    }
    return STATUS_OK;
}

enum status exec_virtuals_values(struct execution *execution, const struct bound_table *table,
                                 struct value *values) {
    const struct table_definition *definition = table->base->definition;
    const struct bound_virtuals *virtuals = table->virtuals;
    struct value *row =
        virtuals->row_slot == UINT32_MAX ? NULL : &execution->slots[virtuals->row_slot];
    if (row != NULL) memcpy(row, values, table->column_count * sizeof *values);
    for (uint32_t i = 0; i < table->column_count; i++) {
        if (!table_column_is_unkeyed_virtual(definition, i)) continue;
        struct eval_context *eval = execution->eval;
        struct value value;
        enum status status =
            exec_virtual_quietly(eval, &definition->columns[i], virtuals->values[i], &value);
        if (arena_over_budget(eval->arena)) return diagnostics_over_budget(eval->diagnostics);
        if (status == STATUS_CANCELLED) return exec_report_failure(execution, status);
        /* If the expression fails, the recorded value stays, so the row can be repaired. */
        if (status == STATUS_OK) values[i] = value;
        if (row != NULL) row[i] = values[i];
    }
    return STATUS_OK;
}
