/* column.c: conversion of JSON values to SQL types for JSON_VALUE and JSON_TABLE.
 *
 *     JSON value            SQL value
 *     null                  NULL
 *     true, false           1 or 0 for a number, the word for a string
 *     number, string        converted as by INSERT, but truncation or clamping is an error
 *     date, time, binary    converted from its text
 *     array, object         the document for JSON, its text for a string in JSON_VALUE,
 *                           and otherwise an error
 */
#include "sql/expr/json/column.h"

#include "row/type/convert.h"
#include "sql/expr/json/args.h"

static enum status value_of_place(const struct column_type *type, const struct json *place,
                                  struct eval_context *context, struct value *out) {
    struct slice text;
    bool is_text = column_kind_is_string(type->kind);
    switch ((enum json_kind)place->kind) {
    case JSON_NULL: *out = value_null(); return STATUS_OK;
    case JSON_FALSE:
    case JSON_TRUE:
        if (is_text) break;
        *out = value_of_int(place->kind == JSON_TRUE);
        return STATUS_OK;
    case JSON_INT: *out = value_of_int(place->i); return STATUS_OK;
    case JSON_UINT: *out = value_of_uint(place->u); return STATUS_OK;
    case JSON_DOUBLE:
        if (is_text) break;
        *out = value_of_double(place->d);
        return STATUS_OK;
    case JSON_DATE:
    case JSON_TIME:
    case JSON_DATETIME:
    case JSON_TIMESTAMP:
    case JSON_OPAQUE:
    case JSON_DECIMAL:
    case JSON_STRING: *out = value_of_string(place->text, COLLATION_UTF8MB4_BIN); return STATUS_OK;
    case JSON_ARRAY:
    case JSON_OBJECT: break;
    }
    enum status status = json_result_text(place, context, JSON_NORMAL, &text);
    if (status == STATUS_OK) *out = value_of_string(text, COLLATION_UTF8MB4_BIN);
    return status;
}

enum status json_column_convert(const struct column_type *type, const struct json *place,
                                struct eval_context *context, struct value *out) {
    if (type->kind == COLUMN_JSON) return json_set_result(place, context, out);
    *out = value_null();
    bool is_list = place->kind >= JSON_ARRAY;
    if (is_list && !column_kind_is_string(type->kind)) return STATUS_INVALID;
    struct value value;
    enum status status = value_of_place(type, place, context, &value);
    if (status != STATUS_OK) return status;
    struct convert_options options = {.temporal_flags = context->temporal_flags,
                                      .now_epoch_us = context->now_epoch_us};
    status = value_convert(&value, type, &options, context->arena, out);
    return status == STATUS_OK ? STATUS_OK : STATUS_INVALID;
}

enum status json_column_respond(const struct json_column *column, struct value *out) {
    *out = column->on_error == JSON_RESPONSE_DEFAULT ? column->if_error : value_null();
    return column->on_error == JSON_RESPONSE_ERROR ? STATUS_NOT_FOUND : STATUS_OK;
}

static enum status give_empty(const struct json_column *column, struct eval_context *context,
                              struct value *out) {
    *out = column->on_empty == JSON_RESPONSE_DEFAULT ? column->if_empty : value_null();
    if (column->on_empty != JSON_RESPONSE_ERROR) return STATUS_OK;
    if (column->name == NULL)
        return diagnostics_error(context->diagnostics, ER_MISSING_JSON_VALUE, "json_value");
    return diagnostics_error(context->diagnostics, ER_MISSING_JSON_TABLE_VALUE, column->name);
}

enum fault_kind { FAULT_SEVERAL, FAULT_LIST, FAULT_VALUE };

static enum status give_fault(const struct json_column *column, enum fault_kind kind,
                              struct eval_context *context, struct value *out) {
    enum status status = json_column_respond(column, out);
    if (status == STATUS_OK) return status;
    if (column->name != NULL) {
        enum mysql_error number =
            kind == FAULT_VALUE ? ER_JT_VALUE_OUT_OF_RANGE : ER_WRONG_JSON_TABLE_VALUE;
        return diagnostics_error(context->diagnostics, number, column->name);
    }
    if (kind == FAULT_SEVERAL)
        return diagnostics_error(context->diagnostics, ER_MULTIPLE_JSON_VALUES, "json_value");
    struct buffer type = buffer_of(context->arena);
    column_type_print(&column->type, &type);
    return diagnostics_error(context->diagnostics, ER_INVALID_JSON_VALUE_FOR_CAST,
                             arena_text(context->arena, buffer_slice(&type)), "json_value", 1L);
}

enum status json_column_read(const struct json_column *column, struct json *document, uint32_t mark,
                             struct eval_context *context, struct value *out) {
    struct json_places places = {
        .walk = {.context = context}, .arena = context->arena, .mark = mark};
    json_path_find(&column->path, 0, document, &places);
    if (places.walk.status != STATUS_OK) return places.walk.status;
    if (places.count == 0) return give_empty(column, context, out);
    struct json *place = places.items[0];
    if (places.count > 1) { /* A JSON column of JSON_TABLE gets all matches as an array. */
        bool takes_all = column->name != NULL && column->type.kind == COLUMN_JSON;
        if (!takes_all) return give_fault(column, FAULT_SEVERAL, context, out);
        place = arena_new(context->arena, struct json);
        *place = (struct json){.kind = JSON_ARRAY, .count = places.count};
        place->items = arena_array(context->arena, struct json, places.count);
        for (uint32_t i = 0; i < places.count; i++) place->items[i] = *places.items[i];
    }
    /* In JSON_TABLE, a JSON null becomes SQL NULL, even in a column of type JSON. */
    if (place->kind == JSON_NULL && column->name != NULL) {
        *out = value_null();
        return STATUS_OK;
    }
    bool is_list = place->kind >= JSON_ARRAY && column->type.kind != COLUMN_JSON;
    if (is_list && column->name != NULL) return give_fault(column, FAULT_LIST, context, out);
    enum status status = json_column_convert(&column->type, place, context, out);
    bool is_reported = context->diagnostics->error.number != 0;
    return status == STATUS_INVALID && !is_reported ? give_fault(column, FAULT_VALUE, context, out)
                                                    : status;
}
