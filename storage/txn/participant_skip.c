/* participant_skip.c: the seeks that a shard makes for a skip scan or a loose index scan.
 *
 *     entry:    | prefix: the first prefix_parts key parts | suffix: all other bytes |
 *
 * The request lists the ranges of suffixes that it needs under every prefix. After each batch of
 * entries, the scan moves its cursor to the next such range, or to the next prefix (Leslie et al.,
 * "Efficient Search of Multidimensional B-Trees", VLDB 1995). With READ_ONE_OF_EACH, it also leaves
 * a range after its first accepted row.
 *
 *   (PARTICIPANT-SKIP-1) The scan may return further rows, because the sender keeps all conditions
 *       as filters. So a seek may fall short of its target, or be left out.
 *   (PARTICIPANT-SKIP-2) A seek only moves the ordinary cursor, and never backwards. The scan
 *       therefore yields, resumes and reads from disk like any other.
 */
#include "base/grow.h"
#include "storage/txn/participant_scan.h"

#define SEEK_WORK_ROWS 3 /* A seek costs as much as reading this many entries. */

enum status position_scan_open_skip(struct position_scan *scan, const struct read *read) {
    struct scan_skip *skip = &scan->skip;
    if (scan->lock_mode != LOCK_NONE || scan->position_kind != POSITION_RANGES ||
        scan->is_inverted || scan->table->layout->is_index_table || read->joins.size > 0 ||
        read->prefix_parts > scan->table->layout->entries[scan->ordinal]->part_count)
        return STATUS_INVALID;
    struct reader reader = reader_of(read->suffixes);
    struct pack_range range;
    for (uint32_t capacity = 0; unpack_range(&reader, &range);) {
        skip->suffixes = array_grow(scan->run->out->arena, skip->suffixes, skip->suffix_count,
                                    &capacity, sizeof range);
        skip->suffixes[skip->suffix_count++] = range;
    }
    skip->prefix_parts = read->prefix_parts;
    /* A resumed scan counts as long, but its cursor may come from a seek. */
    if (scan->examined == 0) scan->range_length = 0;
    return reader.failed ? STATUS_CORRUPT : STATUS_OK;
}

/* Returns the size of the entry's prefix, or 0 if no bytes follow it. */
static size_t prefix_size(const struct position_scan *scan, struct slice entry) {
    const struct key_layout *layout = scan->table->layout->entries[scan->ordinal];
    size_t size = 0;
    for (uint32_t i = 0; i < scan->skip.prefix_parts; i++) {
        const size_t part_size = key_part_size(layout, i, slice_part(entry, size, entry.size));
        if (part_size == 0 || part_size >= entry.size - size) return 0;
        size += part_size;
    }
    return size;
}

/* Returns the number of ranges that lie wholly below the suffix. */
static uint32_t ranges_below(const struct scan_skip *skip, struct slice suffix) {
    uint32_t low = 0, high = skip->suffix_count;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        const struct pack_range *range = &skip->suffixes[middle];
        if ((range->flags & RANGE_UPPER_NONE) == 0 && slice_compare(range->upper, suffix) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Lowers a key a little, because a forward scan continues after its cursor and an entry may equal
 * the key. A byte string has no immediate predecessor (PARTICIPANT-SKIP-1). */
static void key_lower(struct buffer *key) {
    if (key->data[key->size - 1] == 0) {
        key->size--;
        return;
    }
    key->data[key->size - 1]--;
    buffer_append_le64(key, UINT64_MAX);
}

/* Returns the cursor that leads to the range with this number under the prefix. If there is no such
 * range, it leads to the next prefix, and is empty if there can be none. */
static struct slice cursor_of_range(const struct position_scan *scan, struct slice prefix,
                                    uint32_t number) {
    struct arena *arena = scan->run->out->arena;
    const bool is_descending = (scan->flags & READ_DESCENDING) != 0;
    /* No entry equals a prefix's successor, because entries have further parts. */
    if (number >= scan->skip.suffix_count)
        return is_descending ? arena_copy(arena, prefix) : key_successor(prefix, arena);
    const struct pack_range *range = &scan->skip.suffixes[number];
    struct buffer cursor = buffer_of(arena);
    buffer_append(&cursor, prefix);
    buffer_append(&cursor, is_descending ? range->upper : range->lower);
    if (!is_descending) key_lower(&cursor);
    return buffer_slice(&cursor);
}

static bool cursor_ends_range(const struct position_scan *scan, struct slice cursor) {
    const struct pack_range *range = &scan->visited;
    if ((scan->flags & READ_DESCENDING) != 0)
        return (range->flags & RANGE_LOWER_NONE) == 0 && slice_compare(cursor, range->lower) <= 0;
    return cursor.size == 0 || ((range->flags & (RANGE_UPPER_NONE | RANGE_UPPER_PREFIX)) == 0 &&
                                slice_compare(cursor, range->upper) >= 0);
}

bool position_scan_skip(struct position_scan *scan) {
    const bool is_descending = (scan->flags & READ_DESCENDING) != 0, has_enough = scan->has_enough;
    const struct slice entry = buffer_slice(&scan->entry);
    const size_t size = prefix_size(scan, entry);
    scan->has_enough = false;
    if (size == 0) return true;
    const struct slice suffix = slice_part(entry, size, entry.size);
    const uint32_t below = ranges_below(&scan->skip, suffix);
    const bool is_inside = below < scan->skip.suffix_count &&
                           slice_compare(scan->skip.suffixes[below].lower, suffix) <= 0;
    if (is_inside && !has_enough) return true;
    const uint32_t next = is_descending ? below - 1 : below + is_inside;
    const struct slice cursor = cursor_of_range(scan, slice_part(entry, 0, size), next);
    if (cursor_ends_range(scan, cursor)) return false;
    const int order = slice_compare(cursor, entry);
    if ((is_descending ? order >= 0 : order <= 0) || cursor.size > KEY_ENCODED_BYTES_MAX)
        return true; /* PARTICIPANT-SKIP-2 */
    buffer_replace(&scan->entry, cursor);
    scan->range_length = 0;
    uint32_t *left = &scan->run->shard->participants->work_left;
    *left -= MIN(*left, (uint32_t)SEEK_WORK_ROWS);
    return true;
}
