/* json_merges.c: JSON_MERGE_PRESERVE, its alias JSON_MERGE, and JSON_MERGE_PATCH (RFC 7396).
 *
 *                two objects                            any other pair
 *     PRESERVE   all members are kept, and members      concatenated as arrays, where a
 *                with the same key are merged           non-array counts as one element
 *     PATCH      the later member wins, is merged if    the later value wins
 *                it is an object, and deletes if null
 *
 * The members of every object are sorted by key, so two objects are merged in one pass.
 */
#include "base/work_budget.h"
#include "sql/expr/json/args.h"

/* Concatenates two values as arrays. A value that is not an array counts as one element. */
static struct json joined(const struct json *left, const struct json *right, struct arena *arena) {
    const struct json *parts[2] = {left, right};
    struct json list = {.kind = JSON_ARRAY, .key = left->key};
    uint64_t room = (uint64_t)MAX(left->count, 1u) + MAX(right->count, 1u);
    list.items = arena_array(arena, struct json, room);
    for (uint32_t i = 0; i < 2; i++) {
        bool is_list = parts[i]->kind == JSON_ARRAY;
        const struct json *items = is_list ? parts[i]->items : parts[i];
        uint32_t count = is_list ? parts[i]->count : 1;
        if (count > 0) memcpy(list.items + list.count, items, count * sizeof *items);
        list.count += count;
    }
    return list;
}

enum merge_kind { MERGE_PRESERVE, MERGE_PATCH };

/* Returns the merge of two values. `left` is NULL if the earlier object has no member with this
 * key. */
static struct json merged(enum merge_kind kind, const struct json *left, const struct json *right,
                          struct arena *arena);

static struct json merged_objects(enum merge_kind kind, const struct json *left,
                                  const struct json *right, struct arena *arena) {
    struct json object = {.kind = JSON_OBJECT, .key = right->key};
    object.items = arena_array(arena, struct json, (uint64_t)left->count + right->count + 1);
    uint32_t i = 0, j = 0;
    while (i < left->count || j < right->count) {
        int order = i == left->count    ? 1
                    : j == right->count ? -1
                                        : json_key_compare(left->items[i].key, right->items[j].key);
        if (order < 0) {
            object.items[object.count++] = left->items[i++];
            continue;
        }
        const struct json *earlier = order == 0 ? &left->items[i++] : NULL;
        const struct json *later = &right->items[j++];
        bool is_taken_away = kind == MERGE_PATCH && later->kind == JSON_NULL;
        if (!is_taken_away) object.items[object.count++] = merged(kind, earlier, later, arena);
    }
    return object;
}

static struct json merged(enum merge_kind kind, const struct json *left, const struct json *right,
                          struct arena *arena) {
    static const struct json empty = {.kind = JSON_OBJECT};
    bool is_left_object = left != NULL && left->kind == JSON_OBJECT;
    if (kind == MERGE_PATCH) {
        if (right->kind != JSON_OBJECT) return *right;
        return merged_objects(kind, is_left_object ? left : &empty, right, arena);
    }
    if (left == NULL) return *right;
    bool are_objects = is_left_object && right->kind == JSON_OBJECT;
    return are_objects ? merged_objects(kind, left, right, arena) : joined(left, right, arena);
}

/* Merges `next` into `whole`. Each merge copies the members that the result has so far. The copied
 * bytes count as work, so that a long series of merges lets other fibers run (WAIT-7). */
static enum status merge_into(enum merge_kind kind, struct json *whole, const struct json *next,
                              struct eval_context *context) {
    const size_t used_bytes = context->arena->used_bytes;
    *whole = merged(kind, whole, next, context->arena);
    waiter_count(context->waiter, work_of_copy(context->arena->used_bytes - used_bytes));
    if (arena_over_budget(context->arena)) return diagnostics_over_budget(context->diagnostics);
    return waiter_must_stop(context->waiter) ? expr_yield(context) : STATUS_OK;
}

static enum status eval_preserve(const struct expr *expr, struct eval_context *context,
                                 struct value *out) {
    struct json whole, next;
    bool is_null;
    *out = value_null();
    enum status status = json_read_document(expr, context, 0, &whole, &is_null);
    for (uint32_t i = 1; i < expr->arg_count && status == STATUS_OK && !is_null; i++) {
        status = json_read_document(expr, context, i, &next, &is_null);
        if (status == STATUS_OK && !is_null)
            status = merge_into(MERGE_PRESERVE, &whole, &next, context);
    }
    return status == STATUS_OK && !is_null ? json_set_result(&whole, context, out) : status;
}

/* Evaluates JSON_MERGE_PATCH. An argument that is not an object replaces the whole result so far,
 * even if that result is SQL NULL. */
static enum status eval_patch(const struct expr *expr, struct eval_context *context,
                              struct value *out) {
    struct json whole, next;
    bool is_whole_null, is_null;
    *out = value_null();
    enum status status = json_read_document(expr, context, 0, &whole, &is_whole_null);
    for (uint32_t i = 1; i < expr->arg_count && status == STATUS_OK; i++) {
        status = json_read_document(expr, context, i, &next, &is_null);
        if (status != STATUS_OK) return status;
        is_whole_null = is_null || (is_whole_null && next.kind == JSON_OBJECT);
        if (!is_whole_null) status = merge_into(MERGE_PATCH, &whole, &next, context);
    }
    return status == STATUS_OK && !is_whole_null ? json_set_result(&whole, context, out) : status;
}

#define ANY   FUNCTION_ARGS_ANY
#define FLAGS (FUNCTION_TAKES_NULL | FUNCTION_ALWAYS_NULLABLE)

static const struct function functions[] = {
    PURE_FUNCTION("JSON_MERGE", 2, ANY, "|j", FLAGS, json_resolve, eval_preserve,
                  .id = BUILTIN_JSON_MERGE),
    PURE_FUNCTION("JSON_MERGE_PATCH", 2, ANY, "|j", FLAGS, json_resolve, eval_patch),
    PURE_FUNCTION("JSON_MERGE_PRESERVE", 2, ANY, "|j", FLAGS, json_resolve, eval_preserve),
};
const struct function_list function_json_merges = {functions, ARRAY_COUNT(functions)};
