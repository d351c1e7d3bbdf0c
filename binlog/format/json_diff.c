/* json_diff.c: partial updates of JSON documents (binlog_row_value_options = PARTIAL_JSON).
 *
 *   change  | operation: u8 | path size | path | value size | binary JSON |
 *
 * A removal has no value. A path is text such as $.a."b c"[2], without wildcards or ranges.
 */
#include "base/text.h"
#include "binlog/format/private.h"

enum operation { OPERATION_REPLACE = 0, OPERATION_INSERT = 1, OPERATION_REMOVE = 2 };

/* The item of a container that one step of a path names. If it does not exist, `index` is the place
 * at which it would be inserted. */
struct place {
    struct json *container;
    uint32_t index;
    bool exists;
    struct slice key;
};

static bool skip_word(struct reader *path, struct slice word) {
    if (!slice_equal(slice_of(path->at, MIN(word.size, reader_left(path))), word)) return false;
    reader_take(path, word.size);
    return true;
}

static struct slice read_until(struct reader *path, const char *stops) {
    const uint8_t *start = path->at;
    while (reader_left(path) > 0 && strchr(stops, *path->at) == NULL) path->at++;
    return slice_of(start, (size_t)(path->at - start));
}

static enum status read_key(struct reader *path, struct arena *arena, struct slice *key_out) {
    const uint8_t *start = path->at;
    struct buffer quoted = buffer_of(arena);
    if (skip_word(path, SLICE_LITERAL("\""))) {
        for (uint8_t byte = 0; byte != '"' && !path->failed;) {
            byte = reader_u8(path);
            if (byte == '\\') reader_u8(path);
        }
        buffer_append(&quoted, slice_of(start, (size_t)(path->at - start)));
    } else {
        json_print_string(read_until(path, ".["), &quoted);
    }
    struct json key;
    struct json_fault fault;
    if (json_parse(buffer_slice(&quoted), arena, &key, &fault) != STATUS_OK) return STATUS_CORRUPT;
    *key_out = key.text;
    return STATUS_OK;
}

static enum status find_member(struct reader *path, struct arena *arena, struct place *place) {
    const enum status status = read_key(path, arena, &place->key);
    if (status != STATUS_OK) return status;
    const struct json *object = place->container;
    if (object->kind != JSON_OBJECT) return STATUS_NOT_FOUND;
    for (uint32_t end = object->count; place->index < end;) {
        const uint32_t middle = place->index + (end - place->index) / 2;
        const int order = json_key_compare(object->items[middle].key, place->key);
        if (order < 0) place->index = middle + 1;
        if (order >= 0) end = middle;
        place->exists = place->exists || order == 0;
    }
    return STATUS_OK;
}

/* Reads "n]", "last]" or "last-n]". */
static enum status find_element(struct reader *path, struct place *place) {
    const bool is_from_end = skip_word(path, SLICE_LITERAL("last"));
    uint64_t number = 0;
    if ((!is_from_end || skip_word(path, SLICE_LITERAL("-"))) &&
        text_parse_u64(read_until(path, "]"), &number) != STATUS_OK)
        return STATUS_CORRUPT;
    if (!skip_word(path, SLICE_LITERAL("]"))) return STATUS_CORRUPT;
    if (place->container->kind != JSON_ARRAY) return STATUS_NOT_FOUND;
    const uint64_t count = place->container->count;
    place->exists = number < count;
    place->index =
        (uint32_t)(is_from_end ? count - MIN(number, count) - place->exists : MIN(number, count));
    return STATUS_OK;
}

/* Follows a path of at least one step, and stops at the container of the last. */
static enum status find_place(struct json *root, struct slice text, struct arena *arena,
                              struct place *place_out) {
    struct reader path = reader_of(text);
    if (reader_u8(&path) != '$') return STATUS_CORRUPT;
    for (struct json *at = root;; at = &at->items[place_out->index]) {
        *place_out = (struct place){.container = at};
        const uint8_t mark = reader_u8(&path);
        if (mark != '.' && mark != '[') return STATUS_CORRUPT;
        const enum status status =
            mark == '.' ? find_member(&path, arena, place_out) : find_element(&path, place_out);
        if (status != STATUS_OK || reader_left(&path) == 0) return status;
        if (!place_out->exists) return STATUS_NOT_FOUND;
    }
}

static enum status apply_change(struct json *root, struct reader *diff, struct arena *arena) {
    const uint8_t operation = reader_u8(diff);
    const struct slice path = read_packed_slice(diff);
    const struct slice bytes =
        operation == OPERATION_REMOVE ? SLICE_EMPTY : read_packed_slice(diff);
    if (diff->failed || operation > OPERATION_REMOVE) return STATUS_CORRUPT;
    struct json value;
    struct place place = {0};
    enum status status = json_binary_decode(bytes, arena, &value);
    if (status == STATUS_OK) status = find_place(root, path, arena, &place);
    if (status != STATUS_OK) return status;
    if (operation != OPERATION_INSERT && !place.exists) return STATUS_NOT_FOUND;
    struct json *container = place.container;
    if (operation == OPERATION_REMOVE) {
        container->count--;
        memmove(&container->items[place.index], &container->items[place.index + 1],
                (container->count - place.index) * sizeof value);
        return STATUS_OK;
    }
    if (operation == OPERATION_INSERT && (container->kind == JSON_ARRAY || !place.exists))
        json_insert(container, place.index, arena);
    value.key = place.key;
    container->items[place.index] = value;
    return arena_over_budget(arena) ? STATUS_FULL : STATUS_OK;
}

enum status binlog_json_apply(const struct value *document, struct slice diff, struct arena *arena,
                              struct value *value_out) {
    if (document->kind != VALUE_JSON) return STATUS_NOT_FOUND;
    struct json root;
    struct json_reading reading = {.is_normal = true};
    enum status status = json_read(value_slice(document), arena, &reading, &root);
    if (status != STATUS_OK) return status == STATUS_FULL ? STATUS_FULL : STATUS_CORRUPT;
    struct reader reader = reader_of(diff);
    while (status == STATUS_OK && reader_left(&reader) > 0)
        status = apply_change(&root, &reader, arena);
    return status == STATUS_OK ? json_binary_store(&root, arena, value_out) : status;
}
