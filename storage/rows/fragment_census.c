/* fragment_census.c: counts the rows of a fragment by bucket, while they keep changing.
 *
 *     primary keys:  | counted, and kept up to date | last_key | not counted yet |
 *
 * One pass walks the primary index. A change of a row that the pass has reached adjusts the count
 * of its bucket, so the counts stay exact for as long as they are attached.
 */
#include "storage/rows/fragment_private.h"

void fragment_set_census(struct fragment *fragment, struct fragment_census *census) {
    CHECK(fragment->state == FRAGMENT_OPEN);
    fragment->census = census;
}

void fragment_census_note(struct fragment *fragment, uint32_t row, int32_t change) {
    struct fragment_census *census = fragment->census;
    const struct slice key = row_key(row_at(fragment_memory(fragment), row));
    if (census->is_complete || slice_compare(key, buffer_slice(&census->last_key)) <= 0)
        census->row_counts[fragment_bucket_of(fragment->schema, key)] += (uint64_t)(int64_t)change;
}

bool fragment_census_advance(struct fragment *fragment, uint32_t budget) {
    struct fragment_census *census = fragment->census;
    CHECK(!census->is_complete && budget > 0);
    const struct ordered_point from =
        ordered_point_of(buffer_slice(&census->last_key),
                         census->last_key.size == 0 ? ORDERED_BEFORE : ORDERED_AFTER);
    struct ordered_cursor cursor;
    struct slice key = SLICE_EMPTY;
    bool has_more = ordered_seek_right(&fragment->indexes[0].tree, &from, &cursor);
    for (; has_more && budget > 0; budget--, has_more = ordered_next(&cursor)) {
        const uint32_t row = ordered_row(&cursor);
        key = row_key(row_at(fragment_memory(fragment), row));
        census->row_counts[fragment_bucket_of(fragment->schema, key)] +=
            (uint64_t)row_live(fragment, row);
    }
    census->is_complete = !has_more;
    census->last_key.size = 0;
    if (has_more) buffer_append(&census->last_key, key);
    return census->is_complete;
}
