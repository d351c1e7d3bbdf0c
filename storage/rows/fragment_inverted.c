/* fragment_inverted.c: inverted indexes, which have one entry for each key in a row's key list.
 *
 *     row    | .. | list: cat, dog | .. |
 *     index  | 01 cat | primary key | --> row
 *            | 01 dog | primary key | --> row      a row without keys: | 00 | primary key |
 *
 * FULLTEXT and multi-valued indexes use this. The SQL daemon computes the sorted key list and
 * stores it in the row (row/format/key_list.h), so this file need not know what the keys mean. As
 * in other indexes, an entry exists as long as some version of the row has its key (FRAGMENT-1).
 *
 *   (FRAGMENT-INVERTED-1) Two versions are compared by merging their sorted lists. An update of a
 *       long text thus takes linear time, and touches the tree only for the keys that changed.
 *   (FRAGMENT-INVERTED-2) A scan reaches a row once for each of the row's keys in the scanned
 *       ranges, and returns it only the last time. The request still holds the later ranges, but
 *       may no longer hold the earlier ones.
 */
#include "row/format/key_list.h"
#include "storage/rows/fragment_private.h"

static struct inverted_keys keys_of(const struct fragment *fragment, uint32_t index,
                                    struct slice row) {
    const struct fragment_schema *schema = fragment->schema;
    uint32_t column = index_list_column(&schema->definition->indexes[index]);
    struct value list = row_value(schema->row, row, column, fragment->owner->arena);
    bool is_list = list.kind == VALUE_STRING;
    return (struct inverted_keys){.list = key_list_of(is_list ? value_slice(&list) : SLICE_EMPTY)};
}

struct inverted_keys inverted_keys_of(const struct fragment *fragment, uint32_t index,
                                      const struct version *version) {
    if (version_is_tombstone(version)) return (struct inverted_keys){.is_begun = true};
    return keys_of(fragment, index, version_row(version));
}

bool inverted_keys_next(struct inverted_keys *keys, struct slice *key_out) {
    struct key_list_item item = {0};
    bool has_item = key_list_next(&keys->list, &item), is_first = !keys->is_begun;
    keys->is_begun = true;
    *key_out = item.key;
    if (!has_item) *key_out = SLICE_EMPTY;
    return has_item || is_first;
}

/* Advances the iterator to the first key that is not below `key`. Returns whether that key equals
 * `key`. */
static bool keys_reach(struct inverted_keys *keys, struct slice key, struct slice *at,
                       bool *has_at) {
    while (*has_at && slice_compare(*at, key) < 0) *has_at = inverted_keys_next(keys, at);
    return *has_at && slice_equal(*at, key);
}

void inverted_entry(struct slice key, struct slice primary, struct buffer *out) {
    out->size = 0;
    buffer_append_byte(out, key.size == 0 ? KEY_LIST_MARK_EMPTY : KEY_LIST_MARK_KEY);
    buffer_append(out, key);
    buffer_append(out, primary);
}

bool inverted_is_same(const struct fragment *fragment, uint32_t index, const struct version *a,
                      const struct version *b) {
    if (version_is_tombstone(a) || version_is_tombstone(b)) return false;
    struct inverted_keys keys_a = inverted_keys_of(fragment, index, a);
    struct inverted_keys keys_b = inverted_keys_of(fragment, index, b);
    struct reader left_a = keys_a.list.bytes, left_b = keys_b.list.bytes;
    struct slice key_a, key_b;
    if (slice_equal(reader_take(&left_a, reader_left(&left_a)),
                    reader_take(&left_b, reader_left(&left_b))))
        return true; /* most updates leave the list alone */
    for (;;) {
        bool more_a = inverted_keys_next(&keys_a, &key_a),
             more_b = inverted_keys_next(&keys_b, &key_b);
        if (!more_a || !more_b) return more_a == more_b;
        if (!slice_equal(key_a, key_b)) return false;
    }
}

enum status inverted_add(struct fragment *fragment, uint32_t index, const struct inverted_row *row,
                         enum memory_need need) {
    struct buffer *entry = &fragment->owner->key;
    struct inverted_keys keys = inverted_keys_of(fragment, index, row->version),
                         below = {.is_begun = true};
    struct slice key, known = SLICE_EMPTY,
                      primary = row_key(row_at(fragment_memory(fragment), row->row));
    if (row->below != NULL) below = inverted_keys_of(fragment, index, row->below);
    bool has_known = inverted_keys_next(&below, &known);
    while (inverted_keys_next(&keys, &key)) {
        /* The older version has added this key already (FRAGMENT-INVERTED-1). */
        if (keys_reach(&below, key, &known, &has_known)) continue;
        inverted_entry(key, primary, entry);
        enum status status = ordered_index_insert(&fragment->indexes[index].tree,
                                                  buffer_slice(entry), row->row, need);
        if (status != STATUS_OK && status != STATUS_DUPLICATE) return status;
    }
    return STATUS_OK;
}

/* ---- removing ---- */

/* Sets a bit in `needed` for each key of row->version that another version in the row's chain also
 * has. */
static void mark_needed(const struct fragment *fragment, uint32_t index,
                        const struct inverted_row *row, size_t key_count, struct buffer *needed) {
    const struct memory *memory = fragment_memory(fragment);
    uint32_t at = row_at(memory, row->row)->newest;
    size_t unmarked_count = key_count;
    const bool is_public = fragment->schema->definition->indexes[index].state == INDEX_PUBLIC;
    while (at != MEMORY_NONE && unmarked_count > 0) {
        struct version *other = version_at(memory, at);
        /* An entry may now stay for this version or the next. A flag from before the index existed
         * must not let either go without removing it (FRAGMENT-INDEX-1). */
        if (!is_public) version_clear_flag(other, VERSION_SAME_KEYS);
        at = version_older(other);
        if (other == row->version) continue;
        fragment->owner->compared_count += key_count;
        struct inverted_keys keys = inverted_keys_of(fragment, index, row->version);
        struct inverted_keys others = inverted_keys_of(fragment, index, other);
        struct slice key, known;
        bool has_known = inverted_keys_next(&others, &known);
        for (size_t place = 0; has_known && inverted_keys_next(&keys, &key); place++) {
            if (!keys_reach(&others, key, &known, &has_known)) continue;
            unmarked_count -= (needed->data[place / 8] >> place % 8 & 1) == 0;
            needed->data[place / 8] |= (uint8_t)(1 << place % 8);
        }
    }
}

static size_t keys_count(struct inverted_keys keys) {
    struct slice key;
    size_t count = 0;
    while (inverted_keys_next(&keys, &key)) count++;
    return count;
}

void inverted_remove(struct fragment *fragment, uint32_t index, const struct inverted_row *row,
                     enum inverted_removal removal) {
    struct buffer *entry = &fragment->owner->key, *needed = &fragment->owner->other_key;
    struct inverted_keys keys = inverted_keys_of(fragment, index, row->version);
    struct slice key, primary = row_key(row_at(fragment_memory(fragment), row->row));
    size_t key_count = keys_count(keys), bytes = key_count / 8 + 1;
    needed->size = 0;
    buffer_reserve(needed, bytes);
    memset(needed->data, 0, bytes);
    mark_needed(fragment, index, row, key_count, needed);
    for (size_t place = 0; inverted_keys_next(&keys, &key); place++) {
        if ((needed->data[place / 8] >> place % 8 & 1) != 0) continue;
        inverted_entry(key, primary, entry);
        enum status status =
            ordered_index_remove(&fragment->indexes[index].tree, buffer_slice(entry));
        /* The entry must exist, unless the caller passed INVERTED_SOME to say that some entries may
         * be missing (FRAGMENT-1). */
        CHECK(status == STATUS_OK || removal == INVERTED_SOME);
    }
}

bool fragment_entries_next(struct fragment_entries *entries, struct buffer *entry_out) {
    const struct fragment *fragment = entries->fragment;
    bool is_first = !entries->is_begun;
    struct slice key;
    entries->is_begun = true;
    entry_out->size = 0;
    if (entries->index == 0) {
        if (is_first) buffer_append(entry_out, entries->key); /* ENTRY-ROW-1 */
        return is_first;
    }
    if (!index_is_inverted(fragment, entries->index)) {
        if (is_first) fragment_entry_key(fragment, entries->index, entries->row, entry_out);
        return is_first;
    }
    if (is_first) entries->keys = keys_of(fragment, entries->index, entries->row);
    if (!inverted_keys_next(&entries->keys, &key)) return false;
    inverted_entry(key, entries->key, entry_out);
    return true;
}

/* ---- scans ---- */

/* Returns whether an index entry belongs to `key`, by comparing the bytes that precede its primary
 * key. */
static bool entry_has_key(struct slice entry, struct slice key) {
    if (entry.size == 0 || (entry.data[0] == KEY_LIST_MARK_EMPTY) != (key.size == 0)) return false;
    struct slice rest = slice_part(entry, 1, entry.size);
    return slice_has_prefix(rest, key);
}

bool inverted_has_entry(const struct fragment *fragment, uint32_t index, struct slice row,
                        struct slice entry) {
    struct inverted_keys keys = keys_of(fragment, index, row);
    struct slice key;
    while (inverted_keys_next(&keys, &key))
        if (entry_has_key(entry, key)) return true;
    return false;
}

bool fragment_is_inverted(const struct fragment *fragment, uint32_t index) {
    return index_is_inverted(fragment, index);
}

/* Returns a negative number if the entry lies before the range, 0 if it is inside, and a positive
 * number if it lies after it. */
static int place_of(const struct pack_range *range, struct slice entry) {
    bool has_lower = (range->flags & RANGE_LOWER_NONE) == 0;
    bool has_upper = (range->flags & RANGE_UPPER_NONE) == 0;
    int low = has_lower ? slice_compare(entry, range->lower) : 1;
    if (low < 0 || (low == 0 && (range->flags & RANGE_LOWER_OPEN) != 0)) return -1;
    if (!has_upper) return 0;
    int high = slice_compare(entry, range->upper);
    bool is_below_prefix =
        (range->flags & RANGE_UPPER_PREFIX) != 0 && slice_has_prefix(entry, range->upper);
    if (high < 0 || is_below_prefix) return 0;
    return high == 0 && (range->flags & RANGE_UPPER_OPEN) == 0 ? 0 : 1;
}

/* Returns whether the range covers exactly the entries of this entry's key. Such a range cannot
 * contain another key of the row. */
static bool is_of_one_key(const struct pack_range *range, const struct fragment_row *row) {
    struct slice lower = range->lower, upper = range->upper;
    if (range->flags != RANGE_UPPER_OPEN || lower.size == 0) return false;
    if (row->entry.size != lower.size + row->key.size) return false;
    /* The upper bound of a one-key range is key_successor(lower), which drops trailing 0xff bytes
     * and increments the last remaining byte. Test for exactly that. */
    size_t size = lower.size;
    while (size > 0 && lower.data[size - 1] == 0xff) size--;
    return size > 0 && upper.size == size && memcmp(lower.data, upper.data, size - 1) == 0 &&
           upper.data[size - 1] == lower.data[size - 1] + 1;
}

bool fragment_row_recurs(const struct fragment *fragment, uint32_t index,
                         const struct fragment_row *row, const struct fragment_ranges *ranges) {
    if (reader_left(&ranges->behind) == 0 && is_of_one_key(&ranges->current, row)) return false;
    struct inverted_keys keys = keys_of(fragment, index, row->row);
    struct pack_range range = ranges->current;
    struct reader behind = ranges->behind;
    struct buffer *entry = &fragment->owner->key;
    struct slice key;
    bool is_behind = false;
    while (inverted_keys_next(&keys, &key)) {
        if (!is_behind) {
            is_behind = entry_has_key(row->entry, key);
            continue;
        }
        inverted_entry(key, row->key, entry);
        int place = place_of(&range, buffer_slice(entry));
        while (place > 0 && unpack_range(&behind, &range))
            place = place_of(&range, buffer_slice(entry));
        /* If place is positive, the key lies after the last range, so no later key can match
         * either. */
        if (place >= 0) return place == 0;
    }
    return false;
}
