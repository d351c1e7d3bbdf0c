/* foreign_key_lookup.c: builds the keys that a foreign key looks up in the other table's index. */
#include <stdlib.h>

#include "base/grow.h"
#include "sql/dml/foreign_key_private.h"

static int lookup_key_compare(const void *a, const void *b) {
    const struct lookup_key *left = a, *right = b;
    int order = slice_compare(left->key, right->key);
    return order != 0 ? order : (left->write > right->write) - (left->write < right->write);
}

void lookup_keys_finish(struct lookup_keys *keys, enum position_kind kind, struct arena *arena) {
    struct buffer positions = buffer_of(arena);
    keys->firsts = arena_array(arena, uint32_t, keys->count + 1);
    if (keys->count > 1) qsort(keys->items, keys->count, sizeof *keys->items, lookup_key_compare);
    for (uint32_t i = 0; i < keys->count; i++) {
        struct slice key = keys->items[i].key;
        if (i > 0 && slice_equal(keys->items[i - 1].key, key)) continue;
        const struct pack_range range = {RANGE_UPPER_PREFIX, key, key};
        if (kind == POSITION_POINTS)
            scan_add_point(&positions, key);
        else
            scan_add_range(&positions, &range);
        keys->firsts[keys->position_count++] = i;
    }
    keys->firsts[keys->position_count] = keys->count;
    keys->positions = buffer_slice(&positions);
}

enum status lookup_key_encode(const struct key_source *source, struct slice row,
                              struct arena *arena, struct slice *key_out) {
    struct value values[INDEX_PART_COUNT_MAX];
    struct buffer key = buffer_of(arena);
    for (uint16_t i = 0; i < source->count; i++) {
        values[i] = row_value(source->layout, row, source->columns[i], arena);
        if (value_is_null(&values[i])) return STATUS_NOT_FOUND;
    }
    if (source->key == NULL) return STATUS_INVALID;
    enum status status = key_of_values(source->key, values, source->count, &key);
    *key_out = buffer_slice(&key);
    return status == STATUS_OK ? STATUS_OK : STATUS_INVALID;
}

void lookup_keys_add(struct lookup_keys *keys, struct slice key, uint32_t write,
                     struct arena *arena) {
    keys->items = array_grow(arena, keys->items, keys->count, &keys->capacity, sizeof *keys->items);
    keys->items[keys->count++] = (struct lookup_key){key, write};
}

/* Returns whether an update leaves the bytes of the key's string columns unchanged. InnoDB compares
 * bytes here, so a change from 'gb' to 'GB' cascades to the children even though the collation
 * treats both as the same key. */
static bool has_same_strings(const struct key_source *source, const struct row_write *write,
                             struct arena *arena) {
    for (uint16_t i = 0; i < source->count; i++) {
        struct value before = row_value(source->layout, write->old_row, source->columns[i], arena);
        struct value after = row_value(source->layout, write->row, source->columns[i], arena);
        if (before.kind == VALUE_STRING && !slice_equal(value_slice(&before), value_slice(&after)))
            return false;
    }
    return true;
}

bool lookup_key_is_unchanged(const struct key_source *source, const struct row_write *write,
                             struct arena *arena) {
    struct slice before, after;
    if (write->kind != ROW_UPDATE) return false;
    enum status old_status = lookup_key_encode(source, write->old_row, arena, &before);
    enum status new_status = lookup_key_encode(source, write->row, arena, &after);
    if (old_status != new_status) return false;
    if (old_status != STATUS_OK) return true;
    return slice_equal(before, after) && has_same_strings(source, write, arena);
}

void lookup_keys_mark(const struct lookup_keys *keys, uint32_t position, uint8_t *is_refused) {
    for (uint32_t i = keys->firsts[position]; i < keys->firsts[position + 1]; i++)
        is_refused[keys->items[i].write] = 1;
}
