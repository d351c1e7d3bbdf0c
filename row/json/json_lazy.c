/* json_lazy.c: following paths and expanding lazy nodes in the text of a stored JSON document. */
#include "row/json/json_lazy.h"

#include "base/text.h"
#include "base/yielding_copy.h"

#define SEPARATOR_BYTES        2 /* ", " and ": " */
#define BOOKMARK_GAP_BYTES_MIN 256

static struct json lazy_of(const struct json_source *source, size_t from, size_t to,
                           uint32_t depth) {
    from = MIN(from, to); /* JSON-LAZY-2 */
    return (struct json){.kind = (uint8_t)json_text_kind(
                             slice_of(bytes_after(source->parts.text.data, from), to - from)),
                         .is_lazy = true,
                         .depth = (uint8_t)depth,
                         .lazy = {source, (uint32_t)from, (uint32_t)to}};
}

struct json json_lazy_root(const struct json_source *source) {
    return lazy_of(source, 0, source->parts.text.size, 0);
}

struct json_parts json_lazy_parts(const struct json *lazy) {
    const struct json_parts *whole = &lazy->lazy.source->parts;
    const uint32_t from = lazy->lazy.from, to = lazy->lazy.to;
    return (struct json_parts){slice_part(whole->text, from, to - from),
                               json_tags_between(whole->tags, from, to)};
}

/* Begins a scan that ends with the node's text. */
static struct json_scan scan_of(const struct json *lazy, size_t at) {
    const struct json_source *source = lazy->lazy.source;
    return (struct json_scan){slice_of(source->parts.text.data, lazy->lazy.to), source->work,
                              .next_at = at};
}

uint32_t json_lazy_depth(const struct json *lazy) {
    struct json_scan scan = scan_of(lazy, lazy->lazy.from);
    json_scan_next(&scan);
    return scan.depth_max;
}

/* ---- items ---- */

struct json_items json_items_of(const struct json *list) {
    if (!list->is_lazy) return (struct json_items){.list = list};
    struct json_items items = {list, scan_of(list, list->lazy.from + 1u), list->lazy.from + 1u};
    const struct slice text = items.scan.text;
    if (items.at < text.size && (text.data[items.at] == ']' || text.data[items.at] == '}'))
        items.at = text.size;
    return items;
}

static bool has_item(const struct json_items *items) { return items->at < items->scan.text.size; }

/* Moves to the next item of a lazy list, and returns the end of the current one. */
static size_t skip_item(struct json_items *items) {
    const struct slice text = items->scan.text;
    const size_t end = json_scan_next(&items->scan);
    items->at = end < text.size && text.data[end] == ',' ? end + SEPARATOR_BYTES : text.size;
    return end;
}

/* Reads the key of the current member, and returns the offset of its value. */
static inline size_t read_key(const struct json_items *items, struct slice *key_out) {
    const struct slice text = items->scan.text;
    const size_t start = items->at + 1;
    size_t end = start;
    bool has_escape = false;
    for (; end < text.size && text.data[end] != '"'; end++) {
        if (text.data[end] != '\\') continue;
        has_escape = true;
        end++;
    }
    *key_out = slice_part(text, start, end - start);
    struct json name;
    struct json_fault fault;
    if (has_escape && json_parse(slice_part(text, items->at, end + 1 - items->at),
                                 items->list->lazy.source->arena, &name, &fault) == STATUS_OK)
        *key_out = name.text;
    return end + 1 + SEPARATOR_BYTES;
}

bool json_items_next(struct json_items *items, struct json *item_out) {
    const struct json *list = items->list;
    if (!list->is_lazy) {
        if (items->at == list->count) return false;
        *item_out = list->items[items->at++];
        return true;
    }
    if (!has_item(items)) return false;
    struct slice key = SLICE_EMPTY;
    const size_t from = list->kind == JSON_OBJECT ? read_key(items, &key) : items->at;
    *item_out = lazy_of(list->lazy.source, from, skip_item(items), list->depth + 1u);
    item_out->key = key;
    return true;
}

uint32_t json_count(const struct json *list) {
    if (!list->is_lazy) return list->count;
    uint32_t count = 0;
    for (struct json_items items = json_items_of(list); has_item(&items); count++)
        skip_item(&items);
    return count;
}

/* ---- paths ---- */

/* Returns an iterator that starts at the last bookmark whose key is not after `name`. */
static struct json_items members_near(const struct json *object, struct slice name) {
    const struct json_bookmarks *marks = object->lazy.source->bookmarks;
    struct json_items items = json_items_of(object);
    for (uint32_t i = 0; marks != NULL && i < marks->count; i++) {
        const struct json_bookmark *mark = &marks->items[i];
        const size_t at = object->lazy.from + mark->at;
        if (mark->object == items.scan.text.data + object->lazy.from && at > items.at &&
            json_key_compare(mark->key, name) <= 0)
            items.at = items.scan.next_at = at;
    }
    return items;
}

/* These two return the offset of an item's value, or 0 if there is no such item. */
static size_t find_member(const struct json *object, struct slice name) {
    struct json_bookmarks *marks = object->lazy.source->bookmarks;
    struct json_items items = members_near(object, name);
    for (const size_t start = items.at; has_item(&items); skip_item(&items)) {
        struct slice key;
        const size_t at = read_key(&items, &key);
        const int order = key.size < name.size ? -1 : json_key_compare(key, name);
        if (order < 0) continue;
        if (marks != NULL && marks->count < JSON_BOOKMARKS_MAX &&
            items.at - start >= BOOKMARK_GAP_BYTES_MIN)
            marks->items[marks->count++] = (struct json_bookmark){
                items.scan.text.data + object->lazy.from, key, items.at - object->lazy.from};
        return order == 0 ? at : 0; /* The keys are sorted. */
    }
    return 0;
}

static size_t find_cell(const struct json *array, const struct json_index *index) {
    int64_t left = json_index_of(index, index->is_from_last ? json_count(array) : 0);
    struct json_items items = json_items_of(array);
    for (; left > 0 && has_item(&items); left--) skip_item(&items);
    return left == 0 && has_item(&items) ? items.at : 0;
}

bool json_lazy_follow(struct json *lazy, const struct json_leg *legs, uint32_t count) {
    const uint32_t start = lazy->lazy.from;
    for (uint32_t i = 0; i < count; i++) {
        size_t at = 0;
        if (legs[i].kind == JSON_LEG_MEMBER) {
            if (lazy->kind == JSON_OBJECT) at = find_member(lazy, legs[i].name);
        } else if (lazy->kind == JSON_ARRAY) {
            at = find_cell(lazy, &legs[i].from);
        } else if (legs[i].from.number == 0) {
            continue; /* Any other value acts as an array of one element. */
        }
        if (at == 0) return false;
        /* Only the end of the last value is needed, so the others keep that of their parent. */
        *lazy = lazy_of(lazy->lazy.source, at, lazy->lazy.to, lazy->depth + 1u);
    }
    if (lazy->lazy.from == start) return true;
    struct json_scan scan = scan_of(lazy, lazy->lazy.from);
    lazy->lazy.to = (uint32_t)json_scan_next(&scan);
    return true;
}

/* ---- expanding ---- */

static void replace_value(struct json *json, struct json value) {
    value.key = json->key;
    value.place = json->place;
    *json = value;
}

/* Reads an integer or a string without escapes, which need no parser unless they have a tag. */
static bool read_plain(struct json_parts parts, struct json *out) {
    const struct slice text = parts.text;
    if (parts.tags.size > 0 || text.size > YIELDING_COPY_CHUNK_BYTES) return false;
    if (text.size >= 2 && text.data[0] == '"') {
        *out = (struct json){.kind = JSON_STRING, .text = slice_of(text.data + 1, text.size - 2)};
        return memchr(text.data, '\\', text.size) == NULL;
    }
    *out = (struct json){.kind = JSON_INT};
    return text_parse_i64(text, &out->i) == STATUS_OK && out->i < JSON_UINT_TEXT_MIN;
}

enum status json_expand_all(struct json *json) {
    if (!json->is_lazy) return STATUS_OK;
    const struct json_source *source = json->lazy.source;
    struct json parsed;
    if (!read_plain(json_lazy_parts(json), &parsed)) {
        struct json_reading reading = {.waiter = source->work->waiter, .is_normal = true};
        const struct value stored = json_value(json, source->arena);
        const enum status status =
            json_read(value_slice(&stored), source->arena, &reading, &parsed);
        if (status != STATUS_OK) return status;
    }
    replace_value(json, parsed);
    return STATUS_OK;
}

enum status json_expand(struct json *json) {
    if (!json->is_lazy || json->kind < JSON_ARRAY) return json_expand_all(json);
    if (json->depth >= JSON_DEPTH_MAX) return STATUS_TOO_LARGE; /* JSON-LAZY-2 */
    const struct json_source *source = json->lazy.source;
    struct json list = {.kind = json->kind}, item;
    size_t room = 0; /* It is a power of two, as json_insert requires. */
    for (struct json_items items = json_items_of(json); json_items_next(&items, &item);) {
        if (list.count == room) {
            room = MAX(2 * room, (size_t)8);
            if (!arena_has_room(source->arena, room * sizeof item)) return STATUS_FULL;
            if (waiter_must_stop(source->work->waiter)) return STATUS_CANCELLED;
            list.items = yielding_arena_grow(source->work->waiter, source->arena,
                                             slice_of(list.items, list.count * sizeof item),
                                             room * sizeof item);
        }
        list.items[list.count++] = item;
        work_budget_add(source->work, WORK_PER_ITEM);
    }
    replace_value(json, list);
    return STATUS_OK;
}
