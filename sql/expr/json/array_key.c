/* array_key.c: conversion of JSON array elements to the keys of a multi-valued index.
 *
 * Fractions are rounded. A document that is not an array counts as an array of one element. An
 * element that cannot be converted raises one of these errors:
 *
 *     element                             error
 *     null, or not numeric for a number   ER_INVALID_JSON_VALUE_FOR_FUNC_INDEX (3903)
 *     a double beyond the integer range   ER_JSON_VALUE_OUT_OF_RANGE_FOR_FUNC_INDEX (3904)
 *     too long for CHAR or BINARY         ER_FUNCTIONAL_INDEX_DATA_IS_TOO_LONG (3907)
 *     an array or an object               ER_WRONG_MVI_VALUE (3908)
 *     not a valid date or time            ER_WARN_DATA_TRUNCATED_FUNCTIONAL_INDEX (3751)
 *     otherwise out of range              ER_WARN_DATA_OUT_OF_RANGE_FUNCTIONAL_INDEX (3752)
 */
#include "sql/expr/json/array_key.h"

#include <stdlib.h>

#include "row/format/key_list.h"
#include "row/type/convert.h"
#include "row/type/temporal.h"
#include "sql/expr/json/args.h"
#include "sql/expr/json/column.h"
#include "sql/expr/value_table.h"

/* ---- one element ---- */

static struct value scalar_value(const struct column_type *type, const struct json *element,
                                 struct arena *arena) {
    if (json_kind_is_quoted(element->kind))
        return value_of_string(element->text, COLLATION_UTF8MB4_BIN);
    /* Equal numbers must get equal keys (JSON-ARRAY-KEY-1). */
    if (element->kind != JSON_TRUE && element->kind != JSON_FALSE)
        return json_number_value(element, arena);
    bool is_true = element->kind == JSON_TRUE;
    if (column_kind_is_numeric(type->kind)) return value_of_int(is_true);
    return value_of_string(slice_of_text(is_true ? "true" : "false"), COLLATION_UTF8MB4_BIN);
}

static bool is_fraction_text(const struct json *element) {
    return element->kind == JSON_STRING && element->text.size > 0 &&
           memchr(element->text.data, '.', element->text.size) != NULL;
}

/* Converts an element to the index's type. Returns ER_NONE, or the error that explains why it has
 * no key. */
static enum mysql_error convert(const struct column_type *type, const struct json *element,
                                struct arena *arena, struct value *out) {
    bool is_integer = column_kind_is_integer(type->kind);
    if (element->kind >= JSON_ARRAY) return ER_WRONG_MVI_VALUE;
    if (element->kind == JSON_NULL || (is_integer && is_fraction_text(element)))
        return ER_INVALID_JSON_VALUE_FOR_FUNC_INDEX;
    /* No session setting may affect a key (JSON-ARRAY-KEY-1). */
    const struct convert_options options = {0};
    const struct value value = scalar_value(type, element, arena);
    enum status status = value_convert(&value, type, &options, arena, out);
    if (status == STATUS_OK) return ER_NONE;
    if (column_kind_is_string(type->kind)) return ER_FUNCTIONAL_INDEX_DATA_IS_TOO_LONG;
    if (status != STATUS_OUT_OF_RANGE)
        return column_kind_is_numeric(type->kind) ? ER_INVALID_JSON_VALUE_FOR_FUNC_INDEX
                                                  : ER_WARN_DATA_TRUNCATED_FUNCTIONAL_INDEX;
    return is_integer && element->kind == JSON_DOUBLE ? ER_JSON_VALUE_OUT_OF_RANGE_FOR_FUNC_INDEX
                                                      : ER_WARN_DATA_OUT_OF_RANGE_FUNCTIONAL_INDEX;
}

bool json_array_element(const struct column_type *type, const struct json *element,
                        struct arena *arena, struct value *out) {
    return convert(type, element, arena, out) == ER_NONE;
}

/* ---- a row's keys ---- */

struct key_set {
    const struct json_column *index;
    struct eval_context *context;
    struct value_table keys;
    struct buffer key; /* scratch buffer for the current element's key */
    size_t bytes;      /* total size of the distinct elements so far */
};

static enum status key_add(struct key_set *set, const struct json *element) {
    struct diagnostics *diagnostics = set->context->diagnostics;
    struct value value;
    enum mysql_error fault = convert(&set->index->type, element, set->context->arena, &value);
    if (fault != ER_NONE)
        return diagnostics_error(diagnostics, fault, set->index->name,
                                 (long)MAX(diagnostics->row_number, 1u));
    set->key.size = 0;
    enum status status = key_append_value(&set->index->type, &value, 0, &set->key);
    if (status != STATUS_OK) return diagnostics_status(diagnostics, status);
    const struct value key = value_of_binary(buffer_slice(&set->key));
    uint64_t hash = value_table_hash(&set->keys, &key);
    if (value_table_find(&set->keys, hash, &key) != ROW_NONE) return STATUS_OK;
    value_table_add(&set->keys, hash, &key, 1);
    set->bytes += value.kind == VALUE_STRING ? value.size : key.size;
    return STATUS_OK;
}

/* Raises the error for a row whose keys exceed the limit. The message says by how much, so the
 * `count` remaining elements are assumed to be distinct. */
static enum status report_full(const struct key_set *set, const struct json *rest, uint32_t count) {
    struct diagnostics *diagnostics = set->context->diagnostics;
    if (!column_kind_is_string(set->index->type.kind))
        return diagnostics_error(diagnostics, ER_EXCEEDED_MV_KEYS_NUM, set->index->name,
                                 (unsigned)count + 1);
    size_t over = set->bytes - ARRAY_KEY_BYTES_MAX;
    for (uint32_t i = 0; i < count; i++)
        over += json_kind_is_quoted(rest[i].kind) ? rest[i].text.size : 1;
    return diagnostics_error(diagnostics, ER_EXCEEDED_MV_KEYS_SPACE, set->index->name,
                             (unsigned)over);
}

static struct array_wanted elements_of(const struct json *document) {
    if (document->kind != JSON_ARRAY) return (struct array_wanted){.items = document, .count = 1};
    return (struct array_wanted){.items = document->items, .count = document->count};
}

static enum status keys_add(struct key_set *set, const struct json *document) {
    struct diagnostics *diagnostics = set->context->diagnostics;
    if (document->kind == JSON_OBJECT)
        return diagnostics_unsupported(diagnostics, "CAST-ing JSON OBJECT type to array");
    if (document->kind == JSON_TRUE || document->kind == JSON_FALSE)
        return diagnostics_unsupported(diagnostics, "CAST-ing JSON BOOLEAN type to array");
    const struct array_wanted all = elements_of(document);
    struct json_walk walk = {.context = set->context};
    for (uint32_t i = 0; i < all.count && json_walk_step(&walk); i++) {
        enum status status = key_add(set, &all.items[i]);
        if (status != STATUS_OK) return status;
        if (set->bytes > ARRAY_KEY_BYTES_MAX)
            return report_full(set, all.items + i + 1, all.count - i - 1);
    }
    return walk.status;
}

static int key_order(const void *a, const void *b) {
    const struct key_list_item *left = a, *right = b;
    return slice_compare(left->key, right->key);
}

static struct slice list_of(const struct value_table *keys, struct arena *arena) {
    struct key_list_item *items = arena_array(arena, struct key_list_item, keys->count + 1);
    struct buffer list = buffer_of(arena);
    for (uint32_t i = 0; i < keys->count; i++)
        items[i] = (struct key_list_item){.key = value_slice(keys->rows[i])};
    qsort(items, keys->count, sizeof *items, key_order);
    for (uint32_t i = 0; i < keys->count; i++) key_list_add(&list, &items[i]);
    return buffer_slice(&list);
}

static enum status eval_cast(const struct expr *expr, struct eval_context *context,
                             struct value *out) {
    const uint16_t collation = COLLATION_BINARY;
    struct key_set set = {
        .index = expr->json_column, .context = context, .key = buffer_of(context->arena)};
    struct json document;
    bool is_null;
    *out = value_null();
    enum status status = json_read_document(expr, context, 0, &document, &is_null);
    if (status != STATUS_OK || is_null) return status;
    value_table_open(&set.keys, context->arena, &collation, 1, 0);
    status = keys_add(&set, &document);
    if (status == STATUS_OK) *out = value_of_binary(list_of(&set.keys, context->arena));
    return status;
}

const struct function json_array_cast =
    PURE_FUNCTION("CAST_AS_ARRAY", 1, 1, "s", FUNCTION_INTERNAL, NULL, eval_cast);

/* ---- searches ---- */

static bool is_call_of_two(const struct expr *expr, enum builtin id) {
    return expr_is_call_of(expr, id) && expr->arg_count == 2;
}

enum array_search json_array_search(const struct expr *condition, uint32_t document) {
    if (document == 1 && is_call_of_two(condition, BUILTIN_MEMBER_OF)) return ARRAY_MEMBER_OF;
    if (document == 0 && is_call_of_two(condition, BUILTIN_JSON_CONTAINS)) return ARRAY_CONTAINS;
    return is_call_of_two(condition, BUILTIN_JSON_OVERLAPS) ? ARRAY_OVERLAPS : ARRAY_SEARCH_NONE;
}

/* Returns the path of `document -> 'path'` if it is an ASCII constant, and otherwise an empty
 * slice. */
static struct slice plain_path(const struct expr *expr) {
    if (!is_call_of_two(expr, BUILTIN_JSON_EXTRACT)) return SLICE_EMPTY;
    const struct expr *path = expr->args[1];
    if (path->kind != EXPR_CONSTANT || path->value.kind != VALUE_STRING) return SLICE_EMPTY;
    struct slice text = value_slice(&path->value);
    return charset_check(CHARSET_ASCII, text) == text.size ? text : SLICE_EMPTY;
}

bool json_array_is_same(const struct expr *a, const struct expr *b) {
    struct slice path = plain_path(a);
    if (path.size == 0) return expr_equal(a, b);
    return slice_equal(path, plain_path(b)) && json_array_is_same(a->args[0], b->args[0]);
}

enum status json_array_wanted(const struct expr *condition, uint32_t document,
                              struct eval_context *context, struct array_wanted *out) {
    enum array_search search = json_array_search(condition, document);
    struct json *wanted = arena_new(context->arena, struct json);
    uint32_t arg = 1 - document;
    struct value value;
    *out = (struct array_wanted){.items = wanted};
    enum status status = expr_eval(condition->args[arg], context, &value);
    if (status != STATUS_OK || value_is_null(&value)) return status;
    out->count = 1;
    if (search == ARRAY_MEMBER_OF && value.kind != VALUE_JSON)
        return json_part_of(condition, context, arg, &value, wanted);
    status = json_document_of(condition, context, arg, &value, wanted);
    if (status != STATUS_OK || search == ARRAY_MEMBER_OF) return status;
    *out = elements_of(wanted);
    if (search == ARRAY_OVERLAPS) return STATUS_OK;
    out->is_any = out->count == 0;
    /* A row that has all wanted elements has the first one, so one index lookup is enough. */
    out->count = MIN(out->count, 1u);
    return STATUS_OK;
}
