/* exec/unstored.c: computes the VIRTUAL columns that rows do not store (COLUMN_UNSTORED).
 *
 * A write fails if the value of such a column does not fit its type. But ALTER TABLE does not check
 * the rows that exist when it adds the column, so a reader can meet a value that does not fit. As
 * in MySQL, the reader then gets the value that a non-strict INSERT would store. Only text that is
 * not valid JSON is an error, because a JSON column has no such value.
 */
#include "sql/exec/execution.h"

#include "row/json/json.h"
#include "row/type/convert.h"
#include "sql/expr/timezone.h"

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
    const struct convert_options options = {.temporal_flags = eval->temporal_flags,
                                            .now_epoch_us =
                                                time_zone_from_utc(eval->zone, eval->now_epoch_us),
                                            .waiter = eval->waiter};
    struct column_type type = column->type;
    struct value moment;
    bool is_local = type.kind == COLUMN_TIMESTAMP && given.kind != VALUE_TIMESTAMP;
    if (is_local) type.kind = COLUMN_DATETIME;
    bool has_offset = given.kind == VALUE_STRING &&
                      (type.kind == COLUMN_DATE || type.kind == COLUMN_DATETIME) &&
                      timezone_text_has_offset(value_slice(&given));
    if (has_offset && timezone_of_text(eval->zone, value_slice(&given), &moment)) given = moment;
    enum status status = value_convert(&given, &type, &options, eval->arena, out);
    if (arena_over_budget(eval->arena)) return diagnostics_over_budget(eval->diagnostics);
    if (status != STATUS_OK && type.kind == COLUMN_JSON) return report_json(eval, column, &given);
    if (!is_local) return STATUS_OK;
    const struct value local = *out;
    status = timezone_to_timestamp(eval->zone, &local, out);
    /* NOT_FOUND means a local time that the zone skips. It still converts to a timestamp. */
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) *out = column_type_zero(&column->type);
    return STATUS_OK;
}

/* Computes one column from the inputs in the slots from row_slot on, and adds it to them. */
static enum status compute(struct execution *execution, const struct bound_table *table,
                           uint32_t place, struct value *out) {
    const struct column_definition *column = &table->base->definition->columns[place];
    const struct expr *expr = table->unstored->values[place];
    struct eval_context *eval = execution->eval;
    struct value value;
    enum status status = expr_eval(expr, eval, &value);
    if (status != STATUS_OK) return status;
    if (value_is_null(&value))
        *out = column_type_is_nullable(&column->type) ? value : column_type_zero(&column->type);
    else
        status = convert(eval, column,
                         value_for_column(&value, &expr->type, &column->type, eval->arena), out);
    if (status == STATUS_OK && table->unstored->row_slot != UINT32_MAX)
        execution->slots[table->unstored->row_slot + place] = *out;
    return status;
}

enum status exec_unstored_slots(struct execution *execution, const struct bound_table *table) {
    const struct bound_unstored *unstored = table->unstored;
    struct value *slots = execution->slots;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < table->column_count; i++) {
        const struct bound_column *column = table->columns[i];
        if (column != NULL && column->is_input) slots[unstored->row_slot + i] = slots[column->slot];
    }
    for (uint32_t i = 0; i < table->column_count && status == STATUS_OK; i++)
        if (unstored->values[i] != NULL && table->columns[i] != NULL)
            status = compute(execution, table, i, &slots[table->columns[i]->slot]);
    return status;
}

enum status exec_unstored_values(struct execution *execution, const struct bound_table *table,
                                 struct value *values) {
    const struct bound_unstored *unstored = table->unstored;
    enum status status = STATUS_OK;
    if (unstored->row_slot != UINT32_MAX)
        memcpy(&execution->slots[unstored->row_slot], values, table->column_count * sizeof *values);
    for (uint32_t i = 0; i < table->column_count && status == STATUS_OK; i++)
        if (unstored->values[i] != NULL) status = compute(execution, table, i, &values[i]);
    return status;
}
