/* json_changes.c: functions that modify a JSON document, such as JSON_SET and JSON_REMOVE.
 *
 * The paths are applied from left to right, and each one sees the result of the previous change. A
 * path that matches nothing has no effect, except that JSON_SET and JSON_INSERT add the member or
 * element if its parent exists.
 */
#include "sql/expr/json/args.h"

enum json_change {
    CHANGE_SET,
    CHANGE_INSERT,
    CHANGE_REPLACE,
    CHANGE_ARRAY_APPEND,
    CHANGE_ARRAY_INSERT
};

/* Returns the first value that the path matches, or NULL. json_path_find tags each match with a
 * number, so that it reports no value twice. Each search therefore needs a new number. */
static struct json *find_first(struct json *document, const struct json_path *path,
                               struct json_places *places) {
    places->count = 0;
    places->mark++;
    json_path_find(path, 0, document, places);
    return places->count > 0 ? places->items[0] : NULL;
}

#define MOVED_ITEMS 64 /* Moving this many array elements counts as much work as visiting one. */

/* Works like find_first, and expands an array or object so that an item can be added. */
static struct json *find_parent(struct json *document, const struct json_path *path,
                                struct json_places *places) {
    struct json *place = find_first(document, path, places);
    if (place == NULL || place->kind < JSON_ARRAY) return place;
    return json_walk_expand(&places->walk, place) ? place : NULL;
}

/* Inserts `part` into an array or object before position `at`. */
static void insert_part(struct json *list, uint32_t at, const struct json *part,
                        struct json_places *places) {
    places->walk.since_yield += (list->count - at) / MOVED_ITEMS;
    *json_insert(list, at, places->arena) = *part;
}

static void remove_part(struct json *list, uint32_t at, struct json_places *places) {
    list->count--;
    places->walk.since_yield += (list->count - at) / MOVED_ITEMS;
    memmove(&list->items[at], &list->items[at + 1], (list->count - at) * sizeof *list->items);
}

/* Wraps a value in a one-element array, unless it already is an array. */
static void make_list(struct json *place, struct json_places *places) {
    if (place->kind == JSON_ARRAY) return;
    struct json item = *place;
    *place = (struct json){.kind = JSON_ARRAY, .key = item.key};
    insert_part(place, 0, &item, places);
}

/* Adds a missing member to an object, or an element at the nearer end of an array. If the path step
 * is an array index and the parent is not an array, the parent is first wrapped in one. */
static void add_part(struct json *parent, const struct json_leg *leg, const struct json *part,
                     struct json_places *places) {
    if (leg->kind == JSON_LEG_MEMBER && parent->kind == JSON_OBJECT) {
        struct json member = *part;
        member.key = leg->name;
        insert_part(parent, json_member_place(parent, leg->name), &member, places);
    } else if (leg->kind == JSON_LEG_CELL) {
        make_list(parent, places);
        insert_part(parent, leg->from.is_from_last ? 0 : parent->count, part, places);
    }
}

/* Inserts an element for JSON_ARRAY_INSERT, shifting later elements up. An index beyond the end
 * appends the element. */
static void insert_item(struct json *list, const struct json_leg *leg, const struct json *part,
                        struct json_places *places) {
    if (list->kind != JSON_ARRAY) return;
    int64_t at = json_index_of(&leg->from, list->count);
    at = MIN(MAX(at, INT64_C(0)), (int64_t)list->count);
    insert_part(list, (uint32_t)at, part, places);
}

static void change_array(struct json *document, const struct json_path *path,
                         enum json_change change, const struct json *part,
                         struct json_places *places) {
    struct json_path found = *path;
    if (change == CHANGE_ARRAY_INSERT) found.count--;
    struct json *place = find_parent(document, &found, places);
    if (place == NULL) return;
    if (change == CHANGE_ARRAY_INSERT) {
        insert_item(place, &path->legs[found.count], part, places);
        return;
    }
    make_list(place, places);
    insert_part(place, place->count, part, places);
}

static void change_place(struct json *document, const struct json_path *path,
                         enum json_change change, const struct json *part,
                         struct json_places *places) {
    if (change >= CHANGE_ARRAY_APPEND) {
        change_array(document, path, change, part, places);
        return;
    }
    struct json *place = find_first(document, path, places);
    if (place != NULL) {
        struct slice key = place->key;
        if (change == CHANGE_INSERT) return;
        *place = *part;
        place->key = key;
        return;
    }
    if (change == CHANGE_REPLACE || path->count == 0) return;
    struct json_path parent = *path;
    parent.count--;
    place = find_parent(document, &parent, places);
    if (place != NULL) add_part(place, &path->legs[parent.count], part, places);
}

/* Checks that the path is allowed for this change. Wildcards never are, and the path of
 * JSON_ARRAY_INSERT must end in an array index. */
static enum status check_path(struct eval_context *context, const struct json_path *path,
                              enum json_change change) {
    if (path->is_wild)
        return diagnostics_error(context->diagnostics, ER_INVALID_JSON_PATH_WILDCARD);
    bool names_cell = path->count > 0 && path->legs[path->count - 1].kind == JSON_LEG_CELL;
    if (change != CHANGE_ARRAY_INSERT || names_cell) return STATUS_OK;
    return diagnostics_error(context->diagnostics, ER_INVALID_JSON_PATH_ARRAY_CELL);
}

static enum status eval_change(const struct expr *expr, struct eval_context *context,
                               struct value *out) {
    const enum json_change change = (enum json_change)expr->function->variant;
    struct json document;
    bool is_null;
    *out = value_null();
    enum status status = json_read_lazy(expr, context, 0, &document, &is_null);
    struct json_path path;
    struct json_places places = {
        .walk = {.context = context}, .arena = context->arena, .mark = JSON_MARK_FIRST};
    for (uint32_t i = 1; i + 1 < expr->arg_count && status == STATUS_OK && !is_null; i += 2) {
        struct json part;
        status = json_read_path(expr, context, i, &path, &is_null);
        if (status != STATUS_OK || is_null) return status;
        status = check_path(context, &path, change);
        if (status != STATUS_OK) return status;
        status = json_read_part(expr, context, i + 1, &part);
        if (status == STATUS_OK) change_place(&document, &path, change, &part, &places);
        if (status == STATUS_OK) status = places.walk.status;
    }
    return status == STATUS_OK && !is_null ? json_set_result(&document, context, out) : status;
}

static enum status resolve_change(struct function_call *call) {
    if (call->expr->arg_count % 2 == 0)
        return diagnostics_error(call->diagnostics, ER_WRONG_PARAMCOUNT_TO_NATIVE_FCT,
                                 function_name(call->expr->function));
    return json_resolve(call);
}

static enum status eval_remove(const struct expr *expr, struct eval_context *context,
                               struct value *out) {
    struct json document;
    bool is_null;
    *out = value_null();
    enum status status = json_read_lazy(expr, context, 0, &document, &is_null);
    struct json_path path;
    struct json_places places = {
        .walk = {.context = context}, .arena = context->arena, .mark = JSON_MARK_FIRST};
    for (uint32_t i = 1; i < expr->arg_count && status == STATUS_OK && !is_null; i++) {
        status = json_read_path(expr, context, i, &path, &is_null);
        if (status != STATUS_OK || is_null) return status;
        if (path.count == 0) return diagnostics_error(context->diagnostics, ER_JSON_VACUOUS_PATH);
        if (path.is_wild)
            return diagnostics_error(context->diagnostics, ER_INVALID_JSON_PATH_WILDCARD);
        struct json *place = find_first(&document, &path, &places);
        struct json *parent = place;
        while (place != NULL && parent == place && path.count > 0 &&
               places.walk.status == STATUS_OK) {
            /* Drop the path's last step to find the parent. This may repeat, because [0] of a
             * non-array is the value itself and not a child of it. */
            path.count--;
            parent = find_first(&document, &path, &places);
        }
        status = places.walk.status;
        if (status == STATUS_OK && parent != place)
            remove_part(parent, (uint32_t)(place - parent->items), &places);
    }
    return status == STATUS_OK && !is_null ? json_set_result(&document, context, out) : status;
}

#define ANY    FUNCTION_ARGS_ANY
#define VALUES (FUNCTION_TAKES_NULL | FUNCTION_ALWAYS_NULLABLE)
#define CHANGE(name, change)                                                                       \
    PURE_FUNCTION(name, 3, ANY, "j|sj", VALUES, resolve_change, eval_change, .variant = (change))

static const struct function functions[] = {
    CHANGE("JSON_ARRAY_APPEND", CHANGE_ARRAY_APPEND),
    CHANGE("JSON_ARRAY_INSERT", CHANGE_ARRAY_INSERT),
    CHANGE("JSON_INSERT", CHANGE_INSERT),
    PURE_FUNCTION("JSON_REMOVE", 2, ANY, "j|s", FUNCTION_ALWAYS_NULLABLE, json_resolve,
                  eval_remove),
    CHANGE("JSON_REPLACE", CHANGE_REPLACE),
    CHANGE("JSON_SET", CHANGE_SET),
};
const struct function_list function_json_changes = {functions, ARRAY_COUNT(functions)};
