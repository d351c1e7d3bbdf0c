/* key_list.c: reading and writing the key lists of full-text and multi-valued indexes. */
#include "row/format/key_list.h"

#include "row/format/row_private.h"

bool key_list_next(struct key_list_reader *list, struct key_list_item *item_out) {
    if (reader_left(&list->bytes) == 0) return false;
    item_out->key = reader_slice(&list->bytes);
    item_out->number = reader_varint(&list->bytes);
    size_t size = item_out->key.size;
    bool is_sound = !list->bytes.failed && size > 0 && size <= KEY_LIST_KEY_BYTES_MAX &&
                    slice_compare(list->last, item_out->key) < 0;
    if (!is_sound) reader_fail(&list->bytes); /* Stop for good at a malformed item (KEY-LIST-1). */
    list->last = item_out->key;
    return is_sound;
}

void key_list_add(struct buffer *list, const struct key_list_item *item) {
    CHECK(item->key.size > 0 && item->key.size <= KEY_LIST_KEY_BYTES_MAX);
    put_varint(list, item->key.size);
    buffer_append(list, item->key);
    put_varint(list, item->number);
}

static struct slice marked(struct slice key, struct arena *arena) {
    struct buffer entry = buffer_of(arena);
    buffer_append_byte(&entry, KEY_LIST_MARK_KEY);
    buffer_append(&entry, key);
    return buffer_slice(&entry);
}

struct key_range key_list_entries(struct key_range keys, struct arena *arena) {
    return (struct key_range){marked(keys.lower, arena),
                              keys.upper.size == 0 ? keys.upper : marked(keys.upper, arena)};
}

struct key_list_reader key_list_of_unique(const struct index_definition *index,
                                          const struct key_layout *layout, struct slice row,
                                          struct arena *arena) {
    if (key_row_has_null(layout, row)) return key_list_of(SLICE_EMPTY);
    struct value list = row_value(layout->row, row, index_list_column(index), arena);
    return key_list_of(value_slice(&list));
}

uint64_t key_list_entries_bytes(const struct index_definition *index,
                                const struct row_layout *layout, struct slice row,
                                size_t suffix_bytes, struct arena *arena) {
    const struct value value = row_value(layout, row, index_list_column(index), arena);
    struct key_list_reader list =
        key_list_of(value.kind == VALUE_STRING ? value_slice(&value) : SLICE_EMPTY);
    uint64_t bytes = 0;
    for (struct key_list_item item; key_list_next(&list, &item);)
        bytes += 1 + item.key.size + suffix_bytes;
    return bytes == 0 ? 1 + suffix_bytes : bytes;
}
