/* fragment_scan.c: index range scans with MVCC visibility checks.
 *
 * Rows and tree nodes may come and go between two calls, so a scan remembers only the key of the
 * last entry that it finished. Within a call, it reads the entries of a whole leaf at once and
 * prefetches their rows.
 *
 * Each entry leads to a row, and version_find chooses the version that the reader sees. The scan
 * returns the row under this entry only if that version has the entry's key. It skips the
 * comparison when flags show that all versions have the same keys (row_keys_are_same).
 *
 *   (FRAGMENT-SCAN-1) A row is returned under exactly one entry of an ordinary index, however many
 *       versions it has.
 *   - A call examines at most examine_max entries and skips none. `resume` names the last finished
 *     entry. An entry whose row must be waited for is not finished.
 *   - A row that an open transaction has changed n times has n versions and up to n entries. A call
 *     therefore caches the visibility result of the last row, and counts skipped versions as work.
 */
#include "storage/rows/fragment_private.h"

enum { SEEK_ROWS_FETCHED = 4 };

static struct ordered_point lower_point(struct slice lower, uint32_t flags) {
    if ((flags & RANGE_LOWER_NONE) != 0) return ordered_point_of(SLICE_EMPTY, ORDERED_BEFORE);
    return ordered_point_of(lower,
                            (flags & RANGE_LOWER_OPEN) != 0 ? ORDERED_AFTER : ORDERED_BEFORE);
}

static struct ordered_point upper_point(struct slice upper, uint32_t flags) {
    if ((flags & RANGE_UPPER_NONE) != 0) return ordered_point_of(SLICE_EMPTY, ORDERED_AFTER_PREFIX);
    if ((flags & RANGE_UPPER_OPEN) != 0) return ordered_point_of(upper, ORDERED_BEFORE);
    return ordered_point_of(upper, (flags & RANGE_UPPER_PREFIX) != 0 ? ORDERED_AFTER_PREFIX
                                                                     : ORDERED_AFTER);
}

/* Positions the cursor on the first entry that this call examines. Returns false if there is none.
 */
static bool scan_seek(const struct fragment_scan *scan, struct ordered_cursor *cursor) {
    CHECK(scan->index < scan->fragment->index_count);
    const struct ordered_index *tree = &scan->fragment->indexes[scan->index].tree;
    const bool resumes = scan->resume.size > 0;
    if (scan->direction == SCAN_BACKWARD) {
        const struct ordered_point point = resumes ? ordered_point_of(scan->resume, ORDERED_BEFORE)
                                                   : upper_point(scan->upper, scan->range_flags);
        return ordered_seek_left(tree, &point, cursor);
    }
    if (scan->begin != NULL && !resumes) {
        CHECK(scan->begin->index == tree);
        *cursor = *scan->begin;
        return cursor->leaf != MEMORY_NONE;
    }
    const struct ordered_point point = resumes ? ordered_point_of(scan->resume, ORDERED_AFTER)
                                               : lower_point(scan->lower, scan->range_flags);
    return ordered_seek_right(tree, &point, cursor);
}

void fragment_seek(const struct fragment *fragment, uint32_t index, struct reader ranges,
                   struct fragment_seeks *seeks_out) {
    CHECK(fragment->state == FRAGMENT_OPEN && index < fragment->index_count);
    struct ordered_point begins[FRAGMENT_SEEKS_MAX], ends[FRAGMENT_SEEKS_MAX];
    struct pack_range range;
    uint32_t count = 0;
    for (; count < FRAGMENT_SEEKS_MAX && unpack_range(&ranges, &range); count++) {
        begins[count] = lower_point(range.lower, range.flags);
        ends[count] = upper_point(range.upper, range.flags);
    }
    seeks_out->count = count;
    if (count == 0) return;
    ordered_seek_many(&fragment->indexes[index].tree, begins, count, seeks_out->begins);
    struct ordered_run run;
    run.step = 1;
    for (uint32_t i = 0; i < count; i++) {
        run.end = &ends[i];
        if (seeks_out->begins[i].leaf != MEMORY_NONE)
            ordered_run_read(&seeks_out->begins[i], SEEK_ROWS_FETCHED, &run);
    }
}

/* Returns whether `version` has the key of the entry at the cursor, so that the row is returned
 * under this entry (FRAGMENT-SCAN-1). */
static bool scan_entry_is_of(const struct fragment_scan *scan, const struct ordered_cursor *cursor,
                             uint32_t row, const struct version *version) {
    const struct fragment *fragment = scan->fragment;
    if (scan->index == 0 || row_keys_are_same(fragment, row)) return true;
    struct buffer *key = &fragment->owner->key;
    key->size = 0;
    if (index_is_inverted(fragment, scan->index)) {
        ordered_key(cursor, key);
        return inverted_has_entry(fragment, scan->index, version_row(version), buffer_slice(key));
    }
    fragment_entry_key(fragment, scan->index, version_row(version), key);
    CHECK(key->size > 0);
    return ordered_key_equals(cursor, buffer_slice(key));
}

/* The most versions of a row with an uncommitted write that a locking scan compares with an index
 * entry. If the row has more, the scan assumes a match and locks the row. */
#define OPEN_VERSIONS_MAX 16

/* Returns whether the row's newest version is another transaction's pending write. Whether the row
 * matches then depends on that transaction's outcome. */
static bool row_is_open(const struct fragment_scan *scan, uint32_t row) {
    const struct memory *memory = fragment_memory(scan->fragment);
    const struct version *newest = version_at(memory, row_at(memory, row)->newest);
    CHECK(scan->want == SCAN_CANDIDATES);
    return version_is_pending(newest) && version_writer(newest) != scan->view.writer;
}

/* Returns whether a row with another transaction's pending write can have the entry's key after
 * that transaction ends. An entry that only older versions have is kept for snapshots, and must not
 * make a locking scan wait for the row. */
static bool open_row_may_have(const struct fragment_scan *scan, const struct ordered_cursor *cursor,
                              uint32_t row) {
    const struct memory *memory = fragment_memory(scan->fragment);
    uint32_t at = row_at(memory, row)->newest;
    for (uint32_t count = 0; at != MEMORY_NONE; count++) {
        const struct version *version = version_at(memory, at);
        if (count == OPEN_VERSIONS_MAX) return true;
        if (!version_is_tombstone(version) && scan_entry_is_of(scan, cursor, row, version))
            return true;
        at = version_is_pending(version) ? version_older(version) : MEMORY_NONE;
    }
    return false;
}

static inline void batch_add(const struct fragment_scan *scan, struct fragment_batch *batch,
                             const struct ordered_cursor *cursor, const struct row_anchor *anchor,
                             const struct version_read *read) {
    CHECK(batch->row_count < batch->row_capacity);
    struct fragment_row *row = &batch->rows[batch->row_count++];
    *row = (struct fragment_row){.key = row_key(anchor)};
    bool is_candidate = scan->want == SCAN_CANDIDATES;
    if (is_candidate || (scan->index > 0 && index_is_inverted(scan->fragment, scan->index))) {
        struct buffer entry = buffer_of(batch->arena);
        ordered_key(cursor, &entry);
        row->entry = buffer_slice(&entry);
    }
    if (read->version != NULL) row->row = version_row(read->version);
    if (is_candidate) return;
    batch->bytes += row->key.size + row->row.size;
    row->timestamp = read->timestamp;
    row->position = read->position;
}

/* Returns whether this is the row's only version, is no tombstone, and was committed within the
 * snapshot. Most rows are like this and need no further checks. */
static bool version_is_settled(const struct version *version, const struct version_view *view) {
    return !version_is_pending(version) && !version_is_tombstone(version) &&
           version_older(version) == MEMORY_NONE && version_timestamp(version) <= view->snapshot;
}

/* The cached result of the last version_find within one call. */
struct last_read {
    uint32_t row;
    enum version_found found;
    struct version_read read;
};

/* Examines one index entry and adds its row to the batch if it qualifies. Returns false if the scan
 * must wait for the row's writer. */
static bool scan_visit(const struct fragment_scan *scan, struct fragment_batch *batch,
                       const struct ordered_cursor *cursor, uint32_t row, struct last_read *last) {
    const struct fragment *fragment = scan->fragment;
    CHECK(row != MEMORY_NONE);
    const struct row_anchor *anchor = row_at(fragment_memory(fragment), row);
    /* Skip the internal records that hold pieces of long rows, unless the scan is copying the whole
     * fragment (FRAGMENT-ROW-2). */
    if (anchor_is_part(anchor) && !scan->has_parts) return true;
    const struct version *newest = version_at(fragment_memory(fragment), anchor->newest);
    if (version_is_settled(newest, &scan->view)) {
        const struct version_read seen = {.version = newest,
                                          .timestamp = version_timestamp(newest),
                                          .position = version_position(newest)};
        batch_add(scan, batch, cursor, anchor, &seen);
        return true;
    }
    if (scan->want == SCAN_CANDIDATES && row_is_open(scan, row)) {
        const struct version_read none = {0};
        if (open_row_may_have(scan, cursor, row)) batch_add(scan, batch, cursor, anchor, &none);
        return true;
    }
    if (last->row != row) {
        last->row = row;
        last->found =
            version_find(&fragment->owner->writers, anchor->newest, &scan->view, &last->read);
        batch->chain_work += last->read.passed_count / VERSIONS_PER_WORK_ROW;
    }
    switch (last->found) {
    case VERSION_ABSENT: return true;
    case VERSION_MUST_WAIT: batch->writer = last->read.writer; return false;
    case VERSION_VISIBLE:
        if (scan_entry_is_of(scan, cursor, row, last->read.version))
            batch_add(scan, batch, cursor, anchor, &last->read);
        return true;
    }
    UNREACHABLE();
}

/* Sets the key after which the next call continues. That is the key at `last`, or the previous
 * resume key if no entry was finished. */
static void scan_set_resume(const struct fragment_scan *scan, struct fragment_batch *batch,
                            const struct ordered_cursor *last) {
    CHECK(batch->examined <= batch->examine_max);
    if (batch->examined == 0) {
        batch->resume = arena_copy(batch->arena, scan->resume);
        return;
    }
    struct buffer key = buffer_of(batch->arena);
    ordered_key(last, &key);
    batch->resume = buffer_slice(&key);
}

static bool batch_is_full(const struct fragment_batch *batch) {
    return batch->row_count == batch->row_capacity || batch->examined == batch->examine_max ||
           (batch->bytes_max > 0 && batch->bytes >= batch->bytes_max);
}

/* Scans from the cursor, one leaf at a time, until the range ends or the batch is full. *last_out
 * gets the last finished entry, if any. */
static enum scan_result scan_walk(const struct fragment_scan *scan, struct fragment_batch *batch,
                                  struct ordered_cursor cursor, struct ordered_cursor *last_out) {
    const bool is_forward = scan->direction == SCAN_FORWARD;
    const uint32_t flags = scan->range_flags;
    const struct ordered_point end =
        is_forward ? upper_point(scan->upper, flags) : lower_point(scan->lower, flags);
    struct ordered_run run;
    run.step = is_forward ? 1 : -1;
    run.end = (flags & (is_forward ? RANGE_UPPER_NONE : RANGE_LOWER_NONE)) != 0 ? NULL : &end;
    struct last_read last_read;
    last_read.row = MEMORY_NONE;
    last_out->index = cursor.index;
    do {
        /* Read one entry more than fits, to tell SCAN_MORE from SCAN_END. */
        ordered_run_read(&cursor, batch->row_capacity - batch->row_count + 1, &run);
        for (uint32_t i = 0; i < run.count; i++) {
            if (i > 0) cursor.at += (uint32_t)run.step;
            if (batch_is_full(batch)) return SCAN_MORE;
            if (batch->chain_work >= batch->examine_max && run.rows[i] != last_read.row)
                return SCAN_MORE;
            if (!scan_visit(scan, batch, &cursor, run.rows[i], &last_read)) return SCAN_MUST_WAIT;
            batch->examined++;
            last_out->leaf = cursor.leaf;
            last_out->at = cursor.at;
        }
    } while (!run.has_ended && (is_forward ? ordered_next(&cursor) : ordered_previous(&cursor)));
    return SCAN_END;
}

enum scan_result fragment_scan_next(const struct fragment_scan *scan,
                                    struct fragment_batch *batch) {
    CHECK(scan->fragment->state == FRAGMENT_OPEN);
    CHECK(batch->row_capacity > 0 && batch->examine_max > 0);
    batch->row_count = batch->examined = batch->chain_work = 0;
    batch->bytes = 0;
    batch->writer = WRITER_NONE;
    struct ordered_cursor cursor, last = {0};
    enum scan_result result =
        scan_seek(scan, &cursor) ? scan_walk(scan, batch, cursor, &last) : SCAN_END;
    scan_set_resume(scan, batch, &last);
    return result;
}
