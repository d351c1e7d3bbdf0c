/* column.c: conversion of JSON values to SQL types for JSON_VALUE and JSON_TABLE.
 *
 *     JSON value            SQL value
 *     null                  NULL
 *     true, false           1 or 0 for a number, the word for a string
 *     number, string        converted as by INSERT, but truncation or clamping is an error
 *     date, time, binary    converted from its text
 *     array, object         the document for JSON, its text for a string in JSON_VALUE,
 *                           and otherwise an error
 *
 * An integer takes only a string of digits. JSON_VALUE is stricter than JSON_TABLE (value_suits).
 */
#include "sql/expr/json/column.h"

#include "base/codec/base64.h"
#include "row/type/convert.h"
#include "row/type/temporal.h"
#include "sql/expr/json/args.h"
#include "sql/expr/timezone.h"

static enum status value_of_place(const struct column_type *type, const struct json *place,
                                  struct eval_context *context, struct value *out) {
    struct slice text;
    bool is_text = column_kind_is_string(type->kind) || type->member_count > 0;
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

/* Returns whether JSON_VALUE may convert `place`, whose SQL value is `value`, to the type. */
static bool value_suits(const struct column_type *type, const struct json *place,
                        const struct value *value) {
    if (type->kind == COLUMN_VARCHAR) /* Not even spaces are cut off. */
        return value->kind != VALUE_STRING ||
               charset_offset(CHARSET_UTF8MB4, value_slice(value), type->length) == value->size;
    if (type->kind == COLUMN_YEAR) return value->u == 0 || value->u > 1900;
    if (!column_kind_is_temporal(type->kind)) return true;
    if (place->kind != JSON_STRING)
        return json_kind_is_quoted(place->kind) &&
               (type->kind == COLUMN_TIME) == (place->kind == JSON_TIME);
    struct temporal_parsed parsed;
    if (type->kind == COLUMN_TIME)
        return place->text.size > 0 && memchr(place->text.data, ':', place->text.size) != NULL;
    return type->kind == COLUMN_DATE ||
           (temporal_parse_date_time(place->text, FSP_MAX, TEMPORAL_ALLOW_INVALID, &parsed) ==
                STATUS_OK &&
            parsed.has_time && parsed.offset_minutes == TEMPORAL_OFFSET_NONE);
}

/* Replaces a value by an integer. Returns false for a string that has more than digits. */
static bool make_integer(const struct json *place, struct value *value_io) {
    uint64_t bits;
    if (place->kind == JSON_STRING && operand_parse_integer(place->text, &bits) != STATUS_OK)
        return false;
    if (place->kind == JSON_DOUBLE && place->d <= (double)INT64_MIN) return false;
    const struct column_type integer =
        column_type_bigint(operand_to_double_quiet(value_io) < 0 ? 0 : COLUMN_UNSIGNED);
    const struct value given = *value_io;
    return value_convert(&given, &integer, NULL, NULL, value_io) == STATUS_OK;
}

static struct value bytes_of_opaque(const struct json *place, struct eval_context *context) {
    struct slice digits;
    struct buffer bytes = buffer_of(context->arena);
    json_opaque_type(place, &digits);
    const bool is_valid = base64_lines_decode(digits, context->waiter, &bytes);
    return is_valid ? value_of_binary(buffer_slice(&bytes)) : value_null();
}

enum status json_column_convert(const struct json_column *column, const struct json *place,
                                struct eval_context *context, struct value *out) {
    const struct column_type *type = &column->type;
    const bool is_table = column->name != NULL, is_text = column_kind_is_string(type->kind);
    if (type->kind == COLUMN_JSON) return json_set_result(place, context, out);
    *out = value_null();
    if (place->kind >= JSON_ARRAY && !is_text) return STATUS_INVALID;
    struct value value;
    enum status status = value_of_place(type, place, context, &value);
    if (status != STATUS_OK || value_is_null(&value)) return status;
    if (is_table && is_text && place->kind == JSON_OPAQUE) value = bytes_of_opaque(place, context);
    const bool is_whole =
        column_kind_is_integer(type->kind) || type->kind == COLUMN_YEAR || type->kind == COLUMN_BIT;
    if (is_whole && !make_integer(place, &value)) return STATUS_INVALID;
    if (!is_table && !value_suits(type, place, &value)) return STATUS_INVALID;
    if (column_kind_is_temporal(type->kind) &&
        timezone_apply_offset(context->zone, context->temporal_flags, &value) != STATUS_OK)
        return STATUS_INVALID;
    struct convert_options options = {.temporal_flags = context->temporal_flags,
                                      .now_epoch_us = context->now_epoch_us};
    if (!is_table) options.temporal_flags |= TEMPORAL_TRUNCATE_FRACTION;
    status = value_convert(&value, type, &options, context->arena, out);
    /* JSON_TABLE ignores the text after a date or time, such as the Z of ISO 8601. */
    if (is_table && status == STATUS_TRUNCATED && column_kind_is_temporal(type->kind))
        return STATUS_OK;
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
    return diagnostics_error(context->diagnostics, ER_DATA_OUT_OF_RANGE,
                             arena_text(context->arena, buffer_slice(&type)), "json_value");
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
    /* A JSON null becomes SQL NULL, even in a column of type JSON. */
    if (place->kind == JSON_NULL) {
        *out = value_null();
        return STATUS_OK;
    }
    bool is_list = place->kind >= JSON_ARRAY && column->type.kind != COLUMN_JSON;
    if (is_list && column->name != NULL) return give_fault(column, FAULT_LIST, context, out);
    if (place->kind < JSON_ARRAY && !json_walk_expand(&places.walk, place))
        return places.walk.status;
    enum status status = json_column_convert(column, place, context, out);
    bool is_reported = context->diagnostics->error.number != 0;
    return status == STATUS_INVALID && !is_reported ? give_fault(column, FAULT_VALUE, context, out)
                                                    : status;
}
