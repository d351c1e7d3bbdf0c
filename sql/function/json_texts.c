/* json_texts.c: JSON_PRETTY, JSON_QUOTE, JSON_UNQUOTE and the JSON storage size functions. */
#include "sql/expr/json/args.h"

static enum status resolve_text(struct function_call *call) {
    function_set_text(call, UINT32_MAX / 4, COLLATION_UTF8MB4_BIN, COERCE_LITERAL);
    return STATUS_OK;
}

static enum status resolve_quote(struct function_call *call) {
    struct expr **arg = &call->expr->args[0];
    if ((*arg)->type.member_count > 0) *arg = coerce_text(call->arena, *arg, (*arg)->collation);
    return resolve_text(call);
}

static enum status eval_quote(const struct expr *expr, struct eval_context *context,
                              struct value *out) {
    struct value value;
    struct slice text;
    struct json json = {.kind = JSON_STRING};
    *out = value_null();
    enum status status = expr_eval_named(expr->args[0], context, &value);
    if (status != STATUS_OK || value_is_null(&value)) return status;
    if (value.kind != VALUE_STRING)
        return diagnostics_error(context->diagnostics, ER_INCORRECT_TYPE, "1", "json_quote");
    status = json_key_of(context, &value, &json.text);
    if (status == STATUS_OK) status = json_result_text(&json, context, JSON_NORMAL, &text);
    if (status == STATUS_OK) *out = function_text_result(expr, text);
    return status;
}

static enum status resolve_unquote(struct function_call *call) {
    struct expr **arg = &call->expr->args[0];
    if (coerce_is_bytes(*arg))
        *arg = coerce_text_checked(call->arena, *arg, COLLATION_UTF8MB4_BIN, "json_unquote");
    return resolve_text(call);
}

static enum status eval_unquote(const struct expr *expr, struct eval_context *context,
                                struct value *out) {
    struct value value;
    struct slice text = SLICE_EMPTY;
    *out = value_null();
    enum status status = expr_eval_named(expr->args[0], context, &value);
    if (status != STATUS_OK || value_is_null(&value)) return status;
    bool has_letters = value.kind == VALUE_STRING;
    status =
        has_letters ? json_key_of(context, &value, &text) : function_text(context, &value, &text);
    if (status != STATUS_OK) return status;
    bool is_quoted = text.size >= 2 && text.data[0] == '"' && text.data[text.size - 1] == '"';
    struct json json = {.text = text};
    struct json_reading reading = {0};
    if (is_quoted) status = json_read_text(context, text, &reading, &json);
    if (status == STATUS_CANCELLED) return status;
    if (status != STATUS_OK) return json_report_invalid_text(expr, context, 0, &reading.fault);
    *out = function_text_result(expr, json.text);
    return STATUS_OK;
}

static enum status eval_pretty(const struct expr *expr, struct eval_context *context,
                               struct value *out) {
    struct json json;
    struct slice text;
    bool is_null;
    *out = value_null();
    enum status status = json_read_document(expr, context, 0, &json, &is_null);
    if (status != STATUS_OK || is_null) return status;
    status = json_result_text(&json, context, JSON_PRETTY, &text);
    if (status == STATUS_OK) *out = function_text_result(expr, text);
    return status;
}

/* ---- sizes ---- */

/* JSON_STORAGE_SIZE reports the size that a document would have in MySQL's binary format, because
 * applications compare it with MySQL's limits. Tessera itself stores JSON as text.
 *
 *     document:         | type | value |
 *     string:           | length, 7 bits per byte | bytes |
 *     array or object:  | count | size | key entries | value entries | keys | values |
 *
 * Counts, sizes and offsets take 2 bytes, or 4 if the array or object exceeds 64 KiB. Literals and
 * small integers are inlined in their value entries.
 */
static uint64_t bytes_of_text(uint64_t size) {
    uint64_t bytes = size + 1;
    for (uint64_t left = size >> 7; left > 0; left >>= 7) bytes++;
    return bytes;
}

static uint64_t bytes_of_integer(const struct json *json) {
    if (json->kind == JSON_UINT && json->u > INT64_MAX) return 8;
    if (json->i == (int16_t)json->i || json->i == (uint16_t)json->i) return 2;
    return json->i == (int32_t)json->i || json->i == (uint32_t)json->i ? 4 : 8;
}

/* Returns the size of a binary string (an opaque value) in MySQL's binary JSON format. Tessera
 * holds it in base64, where four digits stand for three bytes. */
static uint64_t bytes_of_opaque(const struct json *json) {
    struct slice digits;
    uint64_t count = 0;
    json_opaque_type(json, &digits);
    for (size_t i = 0; i < digits.size; i++)
        count += digits.data[i] != '=' && digits.data[i] != '\n';
    return 1 + bytes_of_text(count * 3 / 4);
}

static uint64_t bytes_of(const struct json *json);

/* Returns the binary size of an array or object. The sizes with 2-byte and 4-byte offsets are
 * summed together, because visiting each element twice would take exponential time in the depth. */
static uint64_t bytes_of_list(const struct json *json) {
    uint64_t small = 4, large = 8, entries = json->kind == JSON_OBJECT ? 2 : 1;
    for (uint32_t i = 0; i < json->count; i++) {
        const struct json *item = &json->items[i];
        uint64_t own = bytes_of(item), more = 1;
        bool may_stand_inside = item->kind <= JSON_UINT;
        if (json->kind == JSON_OBJECT) more += 2 + item->key.size;
        small += more + 2 * entries + (may_stand_inside && own <= 2 ? 0 : own);
        large += more + 4 * entries + (may_stand_inside && own <= 4 ? 0 : own);
    }
    return small <= UINT16_MAX ? small : large;
}

/* Returns the size of a value in MySQL's binary format, without its type byte. */
static uint64_t bytes_of(const struct json *json) {
    switch ((enum json_kind)json->kind) {
    case JSON_NULL:
    case JSON_FALSE:
    case JSON_TRUE: return 1;
    case JSON_INT:
    case JSON_UINT: return bytes_of_integer(json);
    case JSON_DOUBLE: return 8;
    case JSON_DECIMAL: return 2 + bytes_of_text(2 + (json->text.size + 1) / 2);
    case JSON_STRING: return bytes_of_text(json->text.size);
    case JSON_DATE:
    case JSON_TIME:
    case JSON_DATETIME:
    case JSON_TIMESTAMP: return 1 + bytes_of_text(8);
    case JSON_OPAQUE: return bytes_of_opaque(json);
    case JSON_ARRAY:
    case JSON_OBJECT: return bytes_of_list(json);
    }
    UNREACHABLE();
}

static enum status eval_storage_size(const struct expr *expr, struct eval_context *context,
                                     struct value *out) {
    struct json json;
    bool is_null;
    *out = value_null();
    enum status status = json_read_document(expr, context, 0, &json, &is_null);
    if (status == STATUS_OK && !is_null) *out = value_of_uint(1 + bytes_of(&json));
    return status;
}

/* Evaluates JSON_STORAGE_FREE. The result is always 0, because Tessera never updates a document in
 * place. */
static enum status eval_storage_free(const struct expr *expr, struct eval_context *context,
                                     struct value *out) {
    struct json json;
    bool is_null;
    *out = value_null();
    enum status status = json_read_lazy(expr, context, 0, &json, &is_null);
    if (status == STATUS_OK && !is_null) *out = value_of_int(0);
    return status;
}

#define NULLABLE FUNCTION_ALWAYS_NULLABLE

static const struct function functions[] = {
    PURE_FUNCTION("JSON_PRETTY", 1, 1, "j", NULLABLE, resolve_text, eval_pretty),
    PURE_FUNCTION("JSON_QUOTE", 1, 1, "s", NULLABLE, resolve_quote, eval_quote),
    PURE_FUNCTION("JSON_STORAGE_FREE", 1, 1, "j", NULLABLE, function_resolve_int,
                  eval_storage_free),
    PURE_FUNCTION("JSON_STORAGE_SIZE", 1, 1, "j", NULLABLE, function_resolve_int,
                  eval_storage_size),
    PURE_FUNCTION("JSON_UNQUOTE", 1, 1, "s", NULLABLE, resolve_unquote, eval_unquote,
                  .id = BUILTIN_JSON_UNQUOTE, .kind = PROGRAM_JSON, .variant = PROGRAM_JSON_TEXT),
};
const struct function_list function_json_texts = {functions, ARRAY_COUNT(functions)};
