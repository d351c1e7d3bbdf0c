/* json_merges.c: JSON_MERGE_PRESERVE, its alias JSON_MERGE, and JSON_MERGE_PATCH (RFC 7396).
 *
 *                two objects                            any other pair
 *     PRESERVE   all members are kept, and members      concatenated as arrays, where a
 *                with the same key are merged           non-array counts as one element
 *     PATCH      the later member wins, is merged if    the later value wins
 *                it is an object, and deletes if null
 *
 * All arguments are merged at once, by a stable sort of their members. Merging them in pairs would
 * copy the result again for each argument.
 */
#include "sql/expr/json/args.h"

enum merge_kind { MERGE_PRESERVE, MERGE_PATCH };

/* The values that are merged into one, in the order of their arguments. They may be lazy. */
struct merge {
    enum merge_kind kind;
    const void **values; /* pointers to struct json */
    uint32_t count;
    bool has_base; /* The first value is no patch, so its nulls delete nothing. */
};

static struct json *value_at(const struct merge *merge, uint32_t index) {
    return (struct json *)(uintptr_t)merge->values[index];
}

static int member_order(const void *a, const void *b, void *of) {
    (void)of;
    return json_key_compare(((const struct json *)a)->key, ((const struct json *)b)->key);
}

static struct json merged(struct json_walk *walk, struct merge merge);

/* Merges values that are all objects. */
static struct json merged_objects(struct json_walk *walk, struct merge merge) {
    struct eval_context *context = walk->context;
    struct json object = {.kind = JSON_OBJECT, .key = value_at(&merge, 0)->key};
    struct buffer members = buffer_of(context->arena);
    for (uint32_t i = 0; i < merge.count && json_walk_expand(walk, value_at(&merge, i)); i++) {
        for (uint32_t k = 0; k < value_at(&merge, i)->count && json_walk_step(walk); k++) {
            struct json *member = &value_at(&merge, i)->items[k];
            member->place = i;
            buffer_append(&members, slice_of(&member, sizeof(void *)));
        }
    }
    struct yielding_sort sort = {.items = (const void **)members.data,
                                 .count = (uint32_t)(members.size / sizeof(void *)),
                                 .compare = member_order};
    if (!json_walk_sort(walk, &sort)) return object;
    object.items = arena_alloc(context->arena, sort.count * sizeof object);
    for (uint32_t from = 0, to = 0; from < sort.count && json_walk_step(walk); from = to) {
        to = from + 1;
        while (to < sort.count && member_order(sort.items[from], sort.items[to], NULL) == 0) to++;
        struct merge same = {.kind = merge.kind, .values = &sort.items[from], .count = to - from};
        same.has_base = merge.has_base && value_at(&same, 0)->place == 0;
        const bool is_deleted = merge.kind == MERGE_PATCH && same.count > same.has_base &&
                                value_at(&same, same.count - 1)->kind == JSON_NULL;
        if (!is_deleted) object.items[object.count++] = merged(walk, same);
    }
    return object;
}

/* Appends the elements of an array to `list`. Any other value counts as one element. */
static void join(struct json_walk *walk, struct json *list, const struct json *value) {
    struct arena *arena = walk->context->arena;
    if (value->kind != JSON_ARRAY) {
        *json_insert(list, list->count, arena) = *value;
        return;
    }
    struct json_items items = json_items_of(value);
    for (struct json item; json_walk_step(walk) && json_items_next(&items, &item);)
        *json_insert(list, list->count, arena) = item;
}

static struct json merged(struct json_walk *walk, struct merge merge) {
    if (merge.count == 1 && (merge.has_base || merge.kind == MERGE_PRESERVE))
        return *value_at(&merge, 0);
    if (merge.kind == MERGE_PATCH) { /* Only the objects after the last other value count. */
        uint32_t from = merge.count;
        while (from > 0 && value_at(&merge, from - 1)->kind == JSON_OBJECT) from--;
        if (from == merge.count) return *value_at(&merge, from - 1);
        return merged_objects(walk,
                              (struct merge){MERGE_PATCH, merge.values + from, merge.count - from,
                                             merge.has_base && from == 0});
    }
    struct merge objects = {.kind = MERGE_PRESERVE, .values = merge.values};
    while (objects.count < merge.count && value_at(&merge, objects.count)->kind == JSON_OBJECT)
        objects.count++;
    const struct json head =
        objects.count > 1 ? merged_objects(walk, objects) : *value_at(&merge, 0);
    if (objects.count == merge.count) return head;
    struct json list = {.kind = JSON_ARRAY, .key = head.key};
    join(walk, &list, &head);
    for (uint32_t i = MAX(objects.count, 1u); i < merge.count && json_walk_step(walk); i++)
        join(walk, &list, value_at(&merge, i));
    return list;
}

static enum status eval_merge(const struct expr *expr, struct eval_context *context,
                              struct value *out) {
    const enum merge_kind kind = (enum merge_kind)expr->function->variant;
    struct json_walk walk = {.context = context};
    struct json *documents = arena_array(context->arena, struct json, expr->arg_count);
    struct merge merge = {.kind = kind, .has_base = true};
    merge.values = arena_array(context->arena, const void *, expr->arg_count);
    *out = value_null();
    for (uint32_t i = 0; i < expr->arg_count && json_walk_step(&walk); i++) {
        bool is_null;
        const enum status status = json_read_lazy(expr, context, i, &documents[i], &is_null);
        if (status != STATUS_OK || (is_null && kind == MERGE_PRESERVE)) return status;
        /* A patch that is not an object replaces the result so far, even if that is SQL NULL. */
        if (is_null)
            merge.count = 0;
        else if (i == 0 || merge.count > 0 || documents[i].kind != JSON_OBJECT)
            merge.values[merge.count++] = &documents[i];
    }
    if (walk.status != STATUS_OK || merge.count == 0) return walk.status;
    const struct json whole = merged(&walk, merge);
    return walk.status == STATUS_OK ? json_set_result(&whole, context, out) : walk.status;
}

#define ANY   FUNCTION_ARGS_ANY
#define FLAGS (FUNCTION_TAKES_NULL | FUNCTION_ALWAYS_NULLABLE)

static const struct function functions[] = {
    PURE_FUNCTION("JSON_MERGE", 2, ANY, "|j", FLAGS, json_resolve, eval_merge,
                  .variant = MERGE_PRESERVE, .id = BUILTIN_JSON_MERGE),
    PURE_FUNCTION("JSON_MERGE_PATCH", 2, ANY, "|j", FLAGS, json_resolve, eval_merge,
                  .variant = MERGE_PATCH),
    PURE_FUNCTION("JSON_MERGE_PRESERVE", 2, ANY, "|j", FLAGS, json_resolve, eval_merge,
                  .variant = MERGE_PRESERVE),
};
const struct function_list function_json_merges = {functions, ARRAY_COUNT(functions)};
