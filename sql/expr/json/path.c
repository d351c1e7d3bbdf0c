/* path.c: the evaluator of JSON paths.
 *
 * A value that is not an array acts as an array of one element, so $[0] matches the value itself.
 */
#include "sql/expr/json/path.h"

#include "base/grow.h"
#include "sql/expr/expr.h"

#define YIELD_ITEMS 1024

bool json_walk_step(struct json_walk *walk) {
    /* Check the memory budget at every item, because a single one may take much memory, as a path
     * with long keys does in JSON_SEARCH. */
    bool is_due = ++walk->since_yield >= YIELD_ITEMS || arena_over_budget(walk->context->arena);
    if (walk->status == STATUS_OK && is_due) {
        walk->since_yield = 0;
        walk->status = expr_yield(walk->context);
    }
    return walk->status == STATUS_OK;
}

static bool note_status(struct json_walk *walk, enum status status) {
    struct diagnostics *diagnostics = walk->context->diagnostics;
    if (status == STATUS_FULL)
        walk->status = diagnostics_over_budget(diagnostics);
    else if (status != STATUS_OK)
        walk->status =
            diagnostics_status(diagnostics, status == STATUS_CANCELLED ? status : STATUS_CORRUPT);
    return status == STATUS_OK;
}

bool json_walk_expand(struct json_walk *walk, struct json *json) {
    return walk->status == STATUS_OK && note_status(walk, json_expand(json));
}

bool json_walk_expand_all(struct json_walk *walk, struct json *json) {
    return walk->status == STATUS_OK && note_status(walk, json_expand_all(json));
}

bool json_walk_sort(struct json_walk *walk, struct yielding_sort *sort) {
    sort->arena = walk->context->arena;
    sort->waiter = walk->context->waiter;
    return walk->status == STATUS_OK && note_status(walk, yielding_sort(sort));
}

static int value_order(const void *a, const void *b, void *of) {
    (void)of;
    return json_compare(a, b);
}

/* Appends pointers to the elements of an array, and of the arrays in it down to `levels` levels. */
static void list_elements(struct json_walk *walk, const struct json *array, uint32_t levels,
                          struct buffer *out) {
    for (uint32_t i = 0; i < array->count && json_walk_step(walk); i++) {
        struct json *item = &array->items[i];
        buffer_append(out, slice_of(&item, sizeof(void *)));
        if (item->kind == JSON_ARRAY && levels > 1) list_elements(walk, item, levels - 1, out);
    }
}

struct yielding_sort json_walk_set(struct json_walk *walk, struct json *array, uint32_t levels) {
    struct buffer items = buffer_of(walk->context->arena);
    if (json_walk_expand_all(walk, array)) list_elements(walk, array, levels, &items);
    struct yielding_sort set = {.items = (const void **)items.data,
                                .count = (uint32_t)(items.size / sizeof(void *)),
                                .compare = value_order};
    if (!json_walk_sort(walk, &set)) set.count = 0;
    return set;
}

uint32_t json_member_place(const struct json *object, struct slice name) {
    uint32_t low = 0, high = object->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (json_key_compare(object->items[middle].key, name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct json *json_member(const struct json *object, struct slice name) {
    if (object->kind != JSON_OBJECT) return NULL;
    uint32_t at = json_member_place(object, name);
    bool is_there = at < object->count && slice_equal(object->items[at].key, name);
    return is_there ? &object->items[at] : NULL;
}

static void add_place(struct json_places *places, struct json *place) {
    if (place->place == places->mark) return; /* already matched by another route */
    place->place = places->mark;
    places->items = array_grow(places->arena, places->items, places->count, &places->capacity,
                               sizeof(struct json *));
    places->items[places->count++] = place;
}

static struct json *cell_of(struct json *place, const struct json_leg *leg) {
    uint32_t count = place->kind == JSON_ARRAY ? place->count : 1;
    int64_t index = json_index_of(&leg->from, count);
    if (index < 0 || index >= count) return NULL;
    return place->kind == JSON_ARRAY ? &place->items[index] : place;
}

static void find_range(const struct json_path *path, uint32_t from, struct json *place,
                       struct json_places *places) {
    const struct json_leg *leg = &path->legs[from];
    bool is_array = place->kind == JSON_ARRAY;
    int64_t count = is_array ? place->count : 1;
    int64_t first = MAX(json_index_of(&leg->from, (uint32_t)count), INT64_C(0));
    int64_t last = MIN(json_index_of(&leg->to, (uint32_t)count), count - 1);
    for (int64_t i = first; i <= last; i++) {
        json_path_find(path, from + 1, is_array ? &place->items[i] : place, places);
    }
}

static void find_all(const struct json_path *path, uint32_t from, struct json *place,
                     struct json_places *places) {
    for (uint32_t i = 0; i < place->count; i++) {
        json_path_find(path, from, &place->items[i], places);
    }
}

void json_path_find(const struct json_path *path, uint32_t from, struct json *place,
                    struct json_places *places) {
    if (!json_walk_step(&places->walk)) return;
    if (from == path->count) {
        add_place(places, place);
        return;
    }
    const struct json_leg *leg = &path->legs[from];
    if (place->kind >= JSON_ARRAY && !json_walk_expand(&places->walk, place)) return;
    struct json *next = NULL;
    switch ((enum json_leg_kind)leg->kind) {
    case JSON_LEG_MEMBER: next = json_member(place, leg->name); break;
    case JSON_LEG_CELL: next = cell_of(place, leg); break;
    case JSON_LEG_ANY_MEMBER:
        if (place->kind == JSON_OBJECT) find_all(path, from + 1, place, places);
        return;
    case JSON_LEG_ANY_CELL:
        if (place->kind == JSON_ARRAY) find_all(path, from + 1, place, places);
        return;
    case JSON_LEG_RANGE: find_range(path, from, place, places); return;
    case JSON_LEG_ANY_DEPTH:
        json_path_find(path, from + 1, place, places);
        find_all(path, from, place, places);
        return;
    }
    if (next != NULL) json_path_find(path, from + 1, next, places);
}
