/* json.c: functions that build and inspect JSON documents, such as JSON_OBJECT and JSON_EXTRACT.
 *
 * sql/expr/json/args.h describes how SQL values become JSON arguments and results. Further JSON
 * functions are in json_changes.c, json_merges.c, json_searches.c and json_texts.c.
 */
#include "sql/expr/json/args.h"
#include "sql/function/private.h"

/* ---- result types ---- */

static enum status resolve_json_type(struct function_call *call) {
    function_set_text(call, 51, COLLATION_UTF8MB4_BIN, COERCE_LITERAL);
    return STATUS_OK;
}

/* ---- inspecting documents ---- */

static enum status eval_valid(const struct expr *expr, struct eval_context *context,
                              struct value *out) {
    struct value value;
    *out = value_null();
    enum status status = expr_eval_named(expr->args[0], context, &value);
    if (status != STATUS_OK || value_is_null(&value)) return status;
    bool is_valid = value.kind == VALUE_JSON;
    if (value.kind == VALUE_STRING && value.collation != COLLATION_BINARY) {
        struct json json;
        struct json_reading reading = {.is_validation_only = true};
        status = json_read_text(context, json_text_of(context, &value), &reading, &json);
        if (status == STATUS_CANCELLED) return status;
        is_valid = status == STATUS_OK;
    }
    *out = value_of_int(is_valid);
    return STATUS_OK;
}

static uint32_t depth_of(const struct json *json) {
    uint32_t deepest = 0;
    for (uint32_t i = 0; i < json->count; i++) {
        /* This is a separate line because MAX evaluates its arguments twice. */
        uint32_t depth = depth_of(&json->items[i]);
        deepest = MAX(deepest, depth);
    }
    return deepest + 1;
}

static enum status eval_depth(const struct expr *expr, struct eval_context *context,
                              struct value *out) {
    struct json json;
    bool is_null;
    *out = value_null();
    enum status status = json_read_document(expr, context, 0, &json, &is_null);
    if (status == STATUS_OK && !is_null) *out = value_of_int(depth_of(&json));
    return status;
}

static enum status eval_type(const struct expr *expr, struct eval_context *context,
                             struct value *out) {
    static const char *const names[] = {
        [JSON_NULL] = "NULL",         [JSON_FALSE] = "BOOLEAN",
        [JSON_TRUE] = "BOOLEAN",      [JSON_INT] = "INTEGER",
        [JSON_DOUBLE] = "DOUBLE",     [JSON_DECIMAL] = "DECIMAL",
        [JSON_STRING] = "STRING",     [JSON_UINT] = "UNSIGNED INTEGER",
        [JSON_ARRAY] = "ARRAY",       [JSON_OBJECT] = "OBJECT",
        [JSON_DATE] = "DATE",         [JSON_TIME] = "TIME",
        [JSON_DATETIME] = "DATETIME", [JSON_TIMESTAMP] = "TIMESTAMP",
        [JSON_OPAQUE] = "BLOB"};
    struct json json;
    bool is_null;
    *out = value_null();
    enum status status = json_read_lazy(expr, context, 0, &json, &is_null);
    if (status != STATUS_OK || is_null) return status;
    struct json_walk walk = {.context = context};
    if (json.kind < JSON_ARRAY && !json_walk_expand(&walk, &json)) return walk.status;
    struct slice digits;
    bool is_bit = json.kind == JSON_OPAQUE && json_opaque_type(&json, &digits) == MYSQL_TYPE_BIT;
    *out = function_text_result(expr, slice_of_text(is_bit ? "BIT" : names[json.kind]));
    return STATUS_OK;
}

static enum status eval_extract(const struct expr *expr, struct eval_context *context,
                                struct value *out) {
    struct json_search search;
    *out = value_null();
    enum status status = json_search_begin(expr, context, &search);
    for (uint32_t i = 1; i < expr->arg_count && status == STATUS_OK && !search.is_null; i++) {
        status = json_search_path(expr, context, i, &search);
    }
    const struct json_places *places = &search.places;
    if (status != STATUS_OK || search.is_null || places->count == 0) return status;
    if (!search.is_wild && expr->arg_count == 2)
        return json_set_result(places->items[0], context, out);
    struct json list = {.kind = JSON_ARRAY, .count = places->count};
    list.items = arena_array(context->arena, struct json, places->count);
    for (uint32_t i = 0; i < places->count; i++) list.items[i] = *places->items[i];
    return json_set_result(&list, context, out);
}

static enum status eval_length(const struct expr *expr, struct eval_context *context,
                               struct value *out) {
    struct json_search search;
    *out = value_null();
    enum status status = json_search_begin(expr, context, &search);
    bool has_path = expr->arg_count > 1;
    if (status == STATUS_OK && !search.is_null && has_path)
        status = json_search_path(expr, context, 1, &search);
    if (status != STATUS_OK || search.is_null || (has_path && search.places.count == 0))
        return status;
    if (search.is_wild) { /* Count the matches, as JSON_EXTRACT would list them. */
        *out = value_of_int(search.places.count);
        return STATUS_OK;
    }
    const struct json *place = has_path ? search.places.items[0] : &search.document;
    *out = value_of_int(place->kind >= JSON_ARRAY ? json_count(place) : 1);
    return STATUS_OK;
}

static enum status eval_keys(const struct expr *expr, struct eval_context *context,
                             struct value *out) {
    struct json *place;
    *out = value_null();
    enum status status = json_read_place(expr, context, 1, &place);
    if (status != STATUS_OK || place == NULL || place->kind != JSON_OBJECT) return status;
    struct json_walk walk = {.context = context};
    if (!json_walk_expand(&walk, place)) return walk.status;
    struct json list = {.kind = JSON_ARRAY, .count = place->count};
    list.items = arena_array(context->arena, struct json, place->count + 1);
    for (uint32_t i = 0; i < place->count; i++) {
        list.items[i] = (struct json){.kind = JSON_STRING, .text = place->items[i].key};
    }
    return json_set_result(&list, context, out);
}

static enum status eval_contains_path(const struct expr *expr, struct eval_context *context,
                                      struct value *out) {
    struct json_search search;
    bool wants_one, is_null;
    *out = value_null();
    enum status status = json_search_begin(expr, context, &search);
    if (status != STATUS_OK || search.is_null) return status;
    status = json_read_choice(expr, context, &wants_one, &is_null);
    if (status != STATUS_OK || is_null) return status;
    bool holds = !wants_one;
    for (uint32_t i = 2; i < expr->arg_count; i++) {
        search.places.count = 0;
        status = json_search_path(expr, context, i, &search);
        if (status != STATUS_OK || search.is_null) return status;
        bool is_there = search.places.count > 0;
        holds = wants_one ? holds || is_there : holds && is_there;
    }
    *out = value_of_int(holds);
    return STATUS_OK;
}

/* ---- building documents ---- */

static enum status eval_array(const struct expr *expr, struct eval_context *context,
                              struct value *out) {
    struct json list = {.kind = JSON_ARRAY, .count = expr->arg_count};
    list.items = arena_array(context->arena, struct json, expr->arg_count + 1);
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        enum status status = json_read_part(expr, context, i, &list.items[i]);
        if (status != STATUS_OK) return status;
    }
    return json_set_result(&list, context, out);
}

static enum status resolve_object(struct function_call *call) {
    if (call->expr->arg_count % 2 != 0)
        return diagnostics_error(call->diagnostics, ER_WRONG_PARAMCOUNT_TO_NATIVE_FCT,
                                 "JSON_OBJECT");
    for (uint32_t i = 0; i < call->expr->arg_count; i += 2) json_resolve_key(call, i);
    return json_resolve(call);
}

static enum status eval_object(const struct expr *expr, struct eval_context *context,
                               struct value *out) {
    struct json object = {.kind = JSON_OBJECT, .count = expr->arg_count / 2};
    object.items = arena_array(context->arena, struct json, object.count + 1);
    for (uint32_t i = 0; i < object.count; i++) {
        struct value name;
        struct slice key = SLICE_EMPTY;
        enum status status = json_read_part(expr, context, 2 * i + 1, &object.items[i]);
        if (status == STATUS_OK) status = expr_eval(expr->args[2 * i], context, &name);
        if (status == STATUS_OK) status = json_key_of(context, &name, &key);
        if (status != STATUS_OK) return status;
        object.items[i].key = key;
    }
    json_sort_members(&object);
    return json_set_result(&object, context, out);
}

#define ANY      FUNCTION_ARGS_ANY
#define NULLABLE FUNCTION_ALWAYS_NULLABLE
#define TRUTH    (FUNCTION_ALWAYS_NULLABLE | FUNCTION_IS_BOOLEAN)
#define NEVER    (FUNCTION_TAKES_NULL | FUNCTION_NEVER_NULL)

static const struct function functions[] = {
    PURE_FUNCTION("JSON_ARRAY", 0, ANY, "|b", NEVER, json_resolve, eval_array),
    PURE_FUNCTION("JSON_CONTAINS_PATH", 3, ANY, "j|s", TRUTH, function_resolve_bool,
                  eval_contains_path),
    PURE_FUNCTION("JSON_DEPTH", 1, 1, "j", NULLABLE, function_resolve_int, eval_depth),
    PURE_FUNCTION("JSON_EXTRACT", 2, ANY, "j|s", NULLABLE, json_resolve, eval_extract,
                  .id = BUILTIN_JSON_EXTRACT, .kind = PROGRAM_JSON, .variant = PROGRAM_JSON_VALUE),
    PURE_FUNCTION("JSON_KEYS", 1, 2, "js", NULLABLE, json_resolve, eval_keys,
                  .id = BUILTIN_JSON_KEYS),
    PURE_FUNCTION("JSON_LENGTH", 1, 2, "js", NULLABLE, function_resolve_int, eval_length,
                  .kind = PROGRAM_JSON, .variant = PROGRAM_JSON_LENGTH),
    PURE_FUNCTION("JSON_OBJECT", 0, ANY, "|sb", NEVER, resolve_object, eval_object),
    PURE_FUNCTION("JSON_TYPE", 1, 1, "j", NULLABLE, resolve_json_type, eval_type,
                  .id = BUILTIN_JSON_TYPE),
    PURE_FUNCTION("JSON_VALID", 1, 1, "j", TRUTH, function_resolve_bool, eval_valid),
};
const struct function_list function_json = {functions, ARRAY_COUNT(functions)};
