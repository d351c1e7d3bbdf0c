/* fragment_count_scan.c: counts the rows of a fragment by bucket, while they keep changing.
 *
 *     primary keys:  | counted, and kept up to date | last_key | not counted yet |
 *
 * One pass walks the primary index. A change of a row that the pass has reached adjusts the count
 * of its bucket, so the counts stay exact for as long as they are attached.
 */
#include "storage/rows/fragment_private.h"

void fragment_set_count_scan(struct fragment *fragment, struct fragment_count_scan *count_scan) {
    CHECK(fragment->state == FRAGMENT_OPEN);
    fragment->count_scan = count_scan;
}

void fragment_count_scan_note(struct fragment *fragment, uint32_t row, int32_t change) {
    struct fragment_count_scan *count_scan = fragment->count_scan;
    const struct slice key = row_key(row_at(fragment_memory(fragment), row));
    if (count_scan->is_complete || slice_compare(key, buffer_slice(&count_scan->last_key)) <= 0)
        count_scan->row_counts[fragment_bucket_of(fragment->schema, key)] +=
            (uint64_t)(int64_t)change;
}

bool fragment_count_scan_advance(struct fragment *fragment, uint32_t budget) {
    struct fragment_count_scan *count_scan = fragment->count_scan;
    CHECK(!count_scan->is_complete && budget > 0);
    const struct ordered_point from =
        ordered_point_of(buffer_slice(&count_scan->last_key),
                         count_scan->last_key.size == 0 ? ORDERED_BEFORE : ORDERED_AFTER);
    struct ordered_cursor cursor;
    struct slice key = SLICE_EMPTY;
    bool has_more = ordered_seek_right(&fragment->indexes[0].tree, &from, &cursor);
    for (; has_more && budget > 0; budget--, has_more = ordered_next(&cursor)) {
        const uint32_t row = ordered_row(&cursor);
        key = row_key(row_at(fragment_memory(fragment), row));
        count_scan->row_counts[fragment_bucket_of(fragment->schema, key)] +=
            (uint64_t)row_live(fragment, row);
    }
    count_scan->is_complete = !has_more;
    count_scan->last_key.size = 0;
    if (has_more) buffer_append(&count_scan->last_key, key);
    return count_scan->is_complete;
}
