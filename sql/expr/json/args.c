/* args.c: conversion between SQL values and JSON documents for the JSON functions.
 *
 *   (JSON-ARGS-1) TRUE, FALSE and the results of conditions become JSON true and false. A value
 *       that has passed through a column or a variable is the number 1 or 0.
 *   (JSON-ARGS-2) A NULL document, or a path that matches nothing, makes the result NULL.
 */
#include "sql/expr/json/args.h"

#include "base/codec/base64.h"
#include "sql/expr/geometry/geojson.h"

static const char *name_of(const struct expr *expr, struct eval_context *context) {
    return expr->kind == EXPR_CALL ? function_name_lower(expr, context->arena) : "cast_as_json";
}

enum status json_report_invalid_text(const struct expr *expr, struct eval_context *context,
                                     uint32_t arg, const struct json_fault *fault) {
    return diagnostics_error(context->diagnostics, ER_INVALID_JSON_TEXT_IN_PARAM, (unsigned)arg + 1,
                             name_of(expr, context), fault->text, (unsigned)fault->at, "");
}

struct slice json_text_of(struct eval_context *context, const struct value *value) {
    struct slice text;
    enum status status = charset_convert(collation_charset(value->collation)->id, CHARSET_UTF8MB4,
                                         value_slice(value), context->arena, &text);
    CHECK(status == STATUS_OK || status == STATUS_TRUNCATED || status == STATUS_INVALID);
    return text;
}

struct slice json_argument_text(const struct expr *arg, struct eval_context *context,
                                struct slice text) {
    const bool has_set = coerce_is_text(arg) || arg->type.member_count > 0;
    return has_set ? column_text_to_utf8(arg->type.collation, text, context->arena) : text;
}

static enum status text_as_utf8(struct eval_context *context, const struct value *value,
                                struct slice *out) {
    if (collation_charset(value->collation)->id == CHARSET_BINARY)
        return diagnostics_error(context->diagnostics, ER_INVALID_JSON_CHARSET, "binary");
    *out = json_text_of(context, value);
    return STATUS_OK;
}

enum status json_read_text(struct eval_context *context, struct slice text,
                           struct json_reading *reading, struct json *out) {
    reading->waiter = context->waiter;
    enum status status = json_read(text, context->arena, reading, out);
    if (status == STATUS_CANCELLED) return diagnostics_status(context->diagnostics, status);
    if (status != STATUS_FULL) return status;
    status = diagnostics_over_budget(context->diagnostics);
    CHECK(status != STATUS_OK);
    return STATUS_CANCELLED;
}

enum status json_document_of(const struct expr *expr, struct eval_context *context, uint32_t arg,
                             const struct value *value, struct json *out) {
    if (value->kind != VALUE_JSON && value->kind != VALUE_STRING)
        return diagnostics_error(context->diagnostics, ER_INVALID_TYPE_FOR_JSON, (unsigned)arg + 1,
                                 name_of(expr, context));
    struct slice text = value_slice(value);
    enum status status =
        value->kind == VALUE_JSON ? STATUS_OK : text_as_utf8(context, value, &text);
    if (status != STATUS_OK) return status;
    struct json_reading reading = {.is_normal = value->kind == VALUE_JSON};
    status = json_read_text(context, text, &reading, out);
    if (status == STATUS_OK && reading.has_long_key && expr->kind == EXPR_CAST)
        return expr_warn_or_fail(context, ER_JSON_KEY_TOO_BIG);
    if (status == STATUS_TOO_LARGE)
        return diagnostics_error(context->diagnostics, ER_JSON_DOCUMENT_TOO_DEEP);
    if (status != STATUS_INVALID) return status;
    return json_report_invalid_text(expr, context, arg, &reading.fault);
}

enum status json_lazy_of(const struct expr *expr, struct eval_context *context, uint32_t arg,
                         const struct value *value, struct json *out) {
    if (value->kind != VALUE_JSON) return json_document_of(expr, context, arg, value, out);
    struct work_budget *work = arena_alloc(context->arena, sizeof *work);
    struct json_source *source = arena_alloc(context->arena, sizeof *source);
    *work = (struct work_budget){.waiter = context->waiter};
    *source = (struct json_source){json_tags_split(value_slice(value)), context->arena, work, NULL};
    *out = json_lazy_root(source);
    return STATUS_OK;
}

static bool is_geometry(const struct expr *arg, const struct value *value) {
    return column_type_is_spatial(&arg->type) && value->kind == VALUE_STRING;
}

static bool is_opaque(const struct value *value) {
    return value->kind == VALUE_BIT || (value->kind == VALUE_STRING &&
                                        collation_charset(value->collation)->id == CHARSET_BINARY);
}

/* Returns the text of a binary value inside JSON, as MySQL shows it: "base64:type<n>:" and the
 * bytes in Base64, where n is the MySQL type number. */
static struct slice opaque_text(const struct expr *arg, struct eval_context *context,
                                const struct value *value) {
    enum mysql_type type =
        arg->kind == EXPR_COLUMN ? column_type_mysql(&arg->type) : MYSQL_TYPE_VAR_STRING;
    /* MySQL shows the type number that a table column has, which differs from the protocol's number
     * for VARCHAR and the BLOB types. */
    if (type == MYSQL_TYPE_VAR_STRING) type = MYSQL_TYPE_VARCHAR;
    if (type == MYSQL_TYPE_BLOB && arg->type.kind != COLUMN_BLOB)
        type = arg->type.kind == COLUMN_TINYBLOB     ? MYSQL_TYPE_TINY_BLOB
               : arg->type.kind == COLUMN_MEDIUMBLOB ? MYSQL_TYPE_MEDIUM_BLOB
                                                     : MYSQL_TYPE_LONG_BLOB;
    struct slice bytes = value->kind == VALUE_STRING
                             ? value_slice(value)
                             : value_text(value, arena_alloc(context->arena, VALUE_TEXT_BYTES_MAX));
    struct buffer text = buffer_of(context->arena);
    buffer_printf(&text, "base64:type%d:", (int)type);
    base64_lines_append(bytes, context->waiter, &text);
    return buffer_slice(&text);
}

enum status json_part_of(const struct expr *expr, struct eval_context *context, uint32_t arg,
                         const struct value *value, struct json *out) {
    if (value->kind == VALUE_JSON) return json_lazy_of(expr, context, arg, value, out);
    if (is_geometry(expr->args[arg], value)) return geojson_of_value(expr, context, value, out);
    const struct value named = value_named(value, &expr->args[arg]->type, context->arena);
    value = &named;
    if (is_opaque(value)) {
        *out = (struct json){.kind = JSON_OPAQUE,
                             .text = opaque_text(expr->args[arg], context, value)};
        return STATUS_OK;
    }
    if (value->kind == VALUE_STRING) {
        *out = (struct json){.kind = JSON_STRING};
        return text_as_utf8(context, value, &out->text);
    }
    /* A boolean becomes true or false (JSON-ARGS-1). */
    if (value->kind == VALUE_INT && expr_is_boolean(expr->args[arg])) {
        *out = (struct json){.kind = value->i != 0 ? JSON_TRUE : JSON_FALSE};
        return STATUS_OK;
    }
    *out = json_of_value(value, context->arena);
    /* MySQL's arithmetic gives a zero no decimals, except in a sum of zeros. */
    if (value->kind == VALUE_DECIMAL && expr->args[arg]->kind == EXPR_ARITHMETIC &&
        expr->args[arg]->operation != ARITHMETIC_ADD && operand_to_double_quiet(value) == 0)
        out->text = SLICE_LITERAL("0");
    /* A TIMESTAMP column evaluates to a DATETIME in the session's time zone, but its JSON type must
     * remain TIMESTAMP. */
    if (expr->args[arg]->type.kind == COLUMN_TIMESTAMP && out->kind == JSON_DATETIME)
        out->kind = JSON_TIMESTAMP;
    return STATUS_OK;
}

enum status json_read_document(const struct expr *expr, struct eval_context *context, uint32_t arg,
                               struct json *out, bool *is_null_out) {
    struct value value;
    enum status status = expr_eval_named(expr->args[arg], context, &value);
    if (status != STATUS_OK) return status;
    *is_null_out = value_is_null(&value);
    return *is_null_out ? STATUS_OK : json_document_of(expr, context, arg, &value, out);
}

enum status json_read_lazy(const struct expr *expr, struct eval_context *context, uint32_t arg,
                           struct json *out, bool *is_null_out) {
    struct value value;
    enum status status = expr_eval_named(expr->args[arg], context, &value);
    if (status != STATUS_OK) return status;
    *is_null_out = value_is_null(&value);
    return *is_null_out ? STATUS_OK : json_lazy_of(expr, context, arg, &value, out);
}

enum status json_read_part(const struct expr *expr, struct eval_context *context, uint32_t arg,
                           struct json *out) {
    struct value value;
    enum status status = expr_eval(expr->args[arg], context, &value);
    /* Each of many nested calls may copy the value, so check the memory budget at every level. */
    if (status == STATUS_OK && arena_over_budget(context->arena))
        return diagnostics_over_budget(context->diagnostics);
    return status == STATUS_OK ? json_part_of(expr, context, arg, &value, out) : status;
}

/* ---- paths ---- */

enum status json_read_path(const struct expr *expr, struct eval_context *context, uint32_t arg,
                           struct json_path *out, bool *is_null_out) {
    struct slice text;
    size_t bad_at;
    enum status status = function_read_text(expr->args[arg], context, &text, is_null_out);
    if (status != STATUS_OK || *is_null_out) return status;
    text = json_argument_text(expr->args[arg], context, text);
    status = json_path_parse(text, context->arena, out, &bad_at);
    if (status == STATUS_UNSUPPORTED)
        return diagnostics_unsupported_count(context->diagnostics, JSON_DEPTH_LEGS_MAX,
                                             "** wildcards in a JSON path");
    if (status == STATUS_OK) return status;
    return diagnostics_error(context->diagnostics, ER_INVALID_JSON_PATH, (unsigned)bad_at, "");
}

enum status json_search_begin(const struct expr *expr, struct eval_context *context,
                              struct json_search *search) {
    *search =
        (struct json_search){.places = {.walk = {.context = context}, .arena = context->arena}};
    return json_read_lazy(expr, context, 0, &search->document, &search->is_null);
}

enum status json_search_path(const struct expr *expr, struct eval_context *context, uint32_t arg,
                             struct json_search *search) {
    struct json_path path;
    enum status status = json_read_path(expr, context, arg, &path, &search->is_null);
    if (status != STATUS_OK || search->is_null) return status;
    search->is_wild = search->is_wild || path.is_wild;
    search->places.mark = JSON_MARK_FIRST + arg;
    json_path_find(&path, 0, &search->document, &search->places);
    return search->places.walk.status;
}

enum status json_read_place(const struct expr *expr, struct eval_context *context, uint32_t arg,
                            struct json **out) {
    struct json_search *search = arena_new(context->arena, struct json_search);
    *out = NULL;
    enum status status = json_search_begin(expr, context, search);
    if (status != STATUS_OK || search->is_null) return status;
    *out = &search->document;
    if (arg >= expr->arg_count) return STATUS_OK;
    status = json_search_path(expr, context, arg, search);
    if (status == STATUS_OK && search->is_wild)
        return diagnostics_error(context->diagnostics, ER_INVALID_JSON_PATH_WILDCARD);
    bool is_there = status == STATUS_OK && !search->is_null && search->places.count > 0;
    *out = is_there ? search->places.items[0] : NULL;
    return status;
}

enum status json_read_choice(const struct expr *expr, struct eval_context *context,
                             bool *wants_one_out, bool *is_null_out) {
    struct slice choice;
    enum status status = function_read_text(expr->args[1], context, &choice, is_null_out);
    if (status != STATUS_OK || *is_null_out) return status;
    *wants_one_out = slice_equal_nocase(choice, SLICE_LITERAL("one"));
    if (*wants_one_out || slice_equal_nocase(choice, SLICE_LITERAL("all"))) return STATUS_OK;
    return diagnostics_error(context->diagnostics, ER_JSON_BAD_ONE_OR_ALL_ARG,
                             function_name_lower(expr, context->arena));
}

/* ---- member names ---- */

enum status json_key_of(struct eval_context *context, const struct value *value,
                        struct slice *out) {
    if (value_is_null(value))
        return diagnostics_error(context->diagnostics, ER_JSON_DOCUMENT_NULL_KEY);
    return value->kind == VALUE_STRING ? text_as_utf8(context, value, out)
                                       : function_text(context, value, out);
}

void json_resolve_key(struct function_call *call, uint32_t arg) {
    struct expr **key = &call->expr->args[arg];
    bool is_bytes = coerce_is_text(*key) && (*key)->type.collation == COLLATION_BINARY;
    if (!is_bytes) *key = coerce_text(call->arena, *key, COLLATION_UTF8MB4_BIN);
}

/* ---- results ---- */

enum status json_report_too_large(struct eval_context *context) {
    return diagnostics_error(context->diagnostics, ER_WARN_ALLOWED_PACKET_OVERFLOWED,
                             "json_binary::serialize", (long)context->packet_bytes_max);
}

static enum status write_checked(const struct json *json, struct eval_context *context,
                                 struct json_writer *writer) {
    writer->bytes_max = MIN(context->packet_bytes_max, (uint64_t)UINT32_MAX);
    writer->waiter = context->waiter;
    json_write(json, writer);
    if (writer->status == STATUS_OK && writer->text->size <= writer->bytes_max) return STATUS_OK;
    if (writer->status == STATUS_CANCELLED)
        return diagnostics_status(context->diagnostics, writer->status);
    if (writer->status == STATUS_INVALID)
        return diagnostics_error(context->diagnostics, ER_JSON_DOCUMENT_TOO_DEEP);
    return json_report_too_large(context);
}

enum status json_result_text(const struct json *json, struct eval_context *context,
                             enum json_layout layout, struct slice *out) {
    struct buffer text = buffer_of(context->arena);
    struct json_writer writer = {.text = &text, .layout = layout};
    enum status status = write_checked(json, context, &writer);
    *out = buffer_slice(&text);
    return status;
}

enum status json_set_sealed_result(struct buffer *text, struct slice tags,
                                   struct eval_context *context, struct value *out) {
    uint64_t size = (uint64_t)text->size + json_tags_sealed_size(tags);
    if (size > MIN(context->packet_bytes_max, (uint64_t)UINT32_MAX))
        return json_report_too_large(context);
    json_tags_seal(text, tags);
    *out = json_value_of_text(buffer_slice(text));
    return STATUS_OK;
}

enum status json_set_result(const struct json *json, struct eval_context *context,
                            struct value *out) {
    if (json->is_lazy && (json->depth == 0 || json_lazy_parts(json).tags.size == 0)) {
        *out = json_value(json, context->arena);
        return out->size <= context->packet_bytes_max ? STATUS_OK : json_report_too_large(context);
    }
    struct buffer text = buffer_of(context->arena), tags = buffer_of(context->arena);
    struct json_writer writer = {.text = &text, .tags = &tags};
    enum status status = write_checked(json, context, &writer);
    return status == STATUS_OK ? json_set_sealed_result(&text, buffer_slice(&tags), context, out)
                               : status;
}

enum status function_json_cast(const struct expr *expr, struct eval_context *context,
                               const struct value *value, struct value *out) {
    struct json json;
    bool is_text = value->kind == VALUE_STRING && value->collation != COLLATION_BINARY;
    enum status status = expr->operation == CAST_EXPLICIT && is_text
                             ? json_document_of(expr, context, 0, value, &json)
                             : json_part_of(expr, context, 0, value, &json);
    return status == STATUS_OK ? json_set_result(&json, context, out) : status;
}

enum status json_resolve(struct function_call *call) {
    struct expr *expr = call->expr;
    expr->type = (struct column_type){.kind = COLUMN_JSON, .collation = COLLATION_UTF8MB4_BIN};
    expr->collation = COLLATION_UTF8MB4_BIN;
    expr->coercibility = COERCE_IMPLICIT;
    return STATUS_OK;
}
