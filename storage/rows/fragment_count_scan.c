/* fragment_count_scan.c: counts the rows of a fragment by bucket, while they keep changing.
 *
 *     primary keys:  | counted, and kept up to date | last_key | not counted yet |
 *
 * One pass walks the primary index. A change of a row that the pass has reached adjusts the count
 * of its bucket, so the counts stay exact for as long as they are attached.
 */
#include "row/format/stub.h"
#include "storage/rows/fragment_private.h"
#include "storage/rows/merge_cursor.h"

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

static bool entry_is_live(const struct merge_cursor *cursor) {
    if (cursor->row != MEMORY_NONE) return row_live(cursor->fragment, cursor->row) != 0;
    const struct lsm_version *newest = &cursor->history.versions[0];
    return !newest->is_tombstone && !row_is_part(newest->value);
}

enum status fragment_count_scan_advance(struct fragment *fragment, uint32_t budget) {
    struct fragment_count_scan *count_scan = fragment->count_scan;
    CHECK(!count_scan->is_complete && budget > 0);
    struct arena scratch;
    arena_open(&scratch, fragment->owner->arena->source, 0);
    struct merge_cursor cursor;
    merge_cursor_open_pass(&cursor, fragment, buffer_slice(&count_scan->last_key), &scratch);
    merge_cursor_omit_parts(&cursor);
    enum status status;
    for (; (status = merge_cursor_next(&cursor)) == STATUS_OK && budget > 0; budget--) {
        const struct slice key = buffer_slice(&cursor.key);
        count_scan->row_counts[fragment_bucket_of(fragment->schema, key)] += entry_is_live(&cursor);
        buffer_replace(&count_scan->last_key, key);
    }
    arena_close(&scratch);
    count_scan->is_complete = status == STATUS_END;
    return status;
}
