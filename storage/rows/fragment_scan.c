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
 *   (FRAGMENT-SCAN-2) A batch from the B+ tree counts only if it has crossed no gap (L5). Otherwise
 *       the call scans again, and merges the files in. Its result never depends on what it loads.
 */
#include "base/hash.h"
#include "base/planted.h"
#include "row/format/key_row.h"
#include "row/format/stub.h"
#include "row/table/expiry.h"
#include "storage/rows/fragment_past.h"
#include "storage/rows/fragment_private.h"
#include "storage/rows/ghost_list.h"
#include "storage/rows/merge_cursor.h"

enum { SEEK_ROWS_FETCHED = 4 };
#define SKIPPED_COUNT_MIN  16 /* A batch that skips fewer tombstones does not report them. */
#define LOADED_AT_ONCE_MAX 4  /* A short scan with more cold rows loads them only if it repeats. */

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

/* Returns the place at which this call begins. */
static struct ordered_point scan_start(const struct fragment_scan *scan) {
    const bool is_forward = scan->direction == SCAN_FORWARD;
    if (scan->resume.size > 0)
        return ordered_point_of(scan->resume, is_forward ? ORDERED_AFTER : ORDERED_BEFORE);
    return is_forward ? lower_point(scan->lower, scan->range_flags)
                      : upper_point(scan->upper, scan->range_flags);
}

/* Positions the cursor on the first entry that this call examines. Returns false if there is none.
 */
static bool scan_seek(const struct fragment_scan *scan, struct ordered_cursor *cursor) {
    CHECK(scan->index < scan->fragment->index_count);
    const struct ordered_index *tree = &scan->fragment->indexes[scan->index].tree;
    /* With cold rows, an earlier range may have changed the tree since `begin` was found. */
    if (scan->begin != NULL && scan->resume.size == 0 &&
        scan->fragment->residency != RESIDENCY_PARTIAL) {
        CHECK(scan->begin->index == tree && scan->direction == SCAN_FORWARD);
        *cursor = *scan->begin;
        return cursor->leaf != MEMORY_NONE;
    }
    const struct ordered_point start = scan_start(scan);
    return scan->direction == SCAN_FORWARD ? ordered_seek_right(tree, &start, cursor)
                                           : ordered_seek_left(tree, &start, cursor);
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
    return version_is_pending(newest) && version_writer(newest) != scan->view.writer &&
           !version_is_unresolved(&scan->fragment->owner->writers, newest);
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

static inline bool scan_returns_entries(const struct fragment_scan *scan) {
    return scan->want == SCAN_CANDIDATES ||
           (scan->index > 0 && index_is_inverted(scan->fragment, scan->index));
}

static inline void batch_add(const struct fragment_scan *scan, struct fragment_batch *batch,
                             const struct ordered_cursor *cursor, const struct row_anchor *anchor,
                             const struct version_read *read) {
    CHECK(batch->row_count < batch->row_capacity);
    struct fragment_row *row = &batch->rows[batch->row_count++];
    *row = (struct fragment_row){.key = row_key(anchor)};
    if (scan_returns_entries(scan)) {
        struct buffer entry = buffer_of(batch->arena);
        ordered_key(cursor, &entry);
        row->entry = buffer_slice(&entry);
    }
    if (read->version != NULL) row->row = version_row(read->version);
    if (scan->want == SCAN_CANDIDATES) return;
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

/* Examines one index entry and adds its row to the batch if it qualifies. Returns BUSY if the scan
 * must wait for the row's writer. */
static enum status scan_visit(const struct fragment_scan *scan, struct fragment_batch *batch,
                              const struct ordered_cursor *cursor, uint32_t row,
                              struct last_read *last) {
    const struct fragment *fragment = scan->fragment;
    CHECK(row != MEMORY_NONE);
    struct row_anchor *anchor = row_at(fragment_memory(fragment), row);
    /* Skip the internal records that hold pieces of long rows, unless the scan is copying the whole
     * fragment (FRAGMENT-ROW-2). */
    if (anchor_is_part(anchor) && !scan->has_parts) return STATUS_OK;
    if (!scan->is_long) row_note_use(anchor);
    const struct version *newest = version_at(fragment_memory(fragment), anchor->newest);
    if (version_is_settled(newest, &scan->view)) {
        const struct version_read seen = {.version = newest,
                                          .timestamp = version_timestamp(newest),
                                          .position = version_position(newest)};
        batch_add(scan, batch, cursor, anchor, &seen);
        return STATUS_OK;
    }
    if (scan->want == SCAN_CANDIDATES && row_is_open(scan, row)) {
        const struct version_read none = {0};
        if (open_row_may_have(scan, cursor, row)) batch_add(scan, batch, cursor, anchor, &none);
        return STATUS_OK;
    }
    if (last->row != row) {
        last->row = row;
        last->found =
            version_find(&fragment->owner->writers, anchor->newest, &scan->view, &last->read);
        batch->chain_work += last->read.passed_count / VERSIONS_PER_WORK_ROW;
    }
    switch (last->found) {
    case VERSION_ABSENT: return STATUS_OK;
    case VERSION_MUST_WAIT: batch->writer = last->read.writer; return STATUS_BUSY;
    case VERSION_VISIBLE: break;
    }
    if (PLANTED(INDEX_ONLY_NEWEST) && !version_is_pending(newest) &&
        !version_is_tombstone(newest) && !scan_entry_is_of(scan, cursor, row, newest))
        return STATUS_OK;
    if (scan_entry_is_of(scan, cursor, row, last->read.version))
        batch_add(scan, batch, cursor, anchor, &last->read);
    return STATUS_OK;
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

static enum scan_result scan_result_of(enum status status) {
    if (status == STATUS_OK) return SCAN_MORE;
    if (status == STATUS_END) return SCAN_END;
    if (status == STATUS_BUSY) return SCAN_MUST_WAIT;
    return status == STATUS_NOT_CACHED ? SCAN_MUST_READ : SCAN_DAMAGED;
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
        /* Read one entry more than fits, to tell SCAN_MORE from SCAN_END. A long scan reads the
         * whole leaf, so that the next batch's rows arrive while this one is processed. */
        const uint32_t room = batch->row_capacity - batch->row_count;
        ordered_run_read(&cursor, scan->is_long ? UINT32_MAX : room + 1, &run);
        for (uint32_t i = 0; i < run.count; i++) {
            if (i > 0) cursor.at += (uint32_t)run.step;
            if (batch_is_full(batch)) return SCAN_MORE;
            if (batch->chain_work >= batch->examine_max && run.rows[i] != last_read.row)
                return SCAN_MORE;
            const enum status status = scan_visit(scan, batch, &cursor, run.rows[i], &last_read);
            if (status != STATUS_OK) return scan_result_of(status);
            batch->examined++;
            last_out->leaf = cursor.leaf;
            last_out->at = cursor.at;
        }
    } while (!run.has_ended && (is_forward ? ordered_next(&cursor) : ordered_previous(&cursor)));
    return SCAN_END;
}

/* ---- ranges with gaps ---- */

/* Returns the index's own columns if all entries of the range have the same, so that the filters of
 * the files apply. */
static struct slice scan_filter_prefix(const struct fragment_scan *scan, struct arena *arena) {
    const struct key_layout *parts = scan->fragment->schema->parts[scan->index];
    const uint32_t flags = scan->range_flags;
    if (parts == NULL || scan->index == 0) return SLICE_EMPTY;
    if (flags != RANGE_UPPER_PREFIX && flags != RANGE_UPPER_OPEN) return SLICE_EMPTY;
    const struct slice lower = scan->lower;
    size_t size = 0;
    for (uint32_t i = 0; i < parts->part_count; i++) {
        const size_t part_size = key_part_size(parts, i, slice_part(lower, size, lower.size));
        if (part_size == 0 || part_size > lower.size - size) return SLICE_EMPTY;
        size += part_size;
    }
    const struct slice upper = flags == RANGE_UPPER_PREFIX ? lower : key_successor(lower, arena);
    return size == lower.size && slice_equal(upper, scan->upper) ? lower : SLICE_EMPTY;
}

static struct lsm_bound bound_of(struct ordered_point point) {
    return (struct lsm_bound){point.key, (enum lsm_side)point.side};
}

static struct lsm_expiry scan_expired(const struct fragment_scan *scan) {
    if (scan->expired == NULL || scan->index > 0 || scan->want != SCAN_CANDIDATES)
        return (struct lsm_expiry){0};
    const uint16_t slot = scan->fragment->schema->row->columns[scan->expired->column].slot;
    return (struct lsm_expiry){(uint16_t)(slot + 1), scan->expired->threshold};
}

/* Returns the part of the range that is left to scan. */
static struct lsm_range scan_rest(const struct fragment_scan *scan, struct arena *arena) {
    const struct lsm_range range = {.lower = bound_of(lower_point(scan->lower, scan->range_flags)),
                                    .upper = bound_of(upper_point(scan->upper, scan->range_flags)),
                                    .is_backward = scan->direction == SCAN_BACKWARD,
                                    .is_long = scan->is_long,
                                    .passing = scan->omits_lost ? LSM_PASS_LOST : LSM_PASS_FILLED,
                                    .expired = scan_expired(scan),
                                    .point = scan->view.is_past ? scan->view.snapshot : 0,
                                    .skips_dead = !scan->view.is_past,
                                    .prefix = scan_filter_prefix(scan, arena)};
    return merge_range_after(range, scan->resume);
}

/* Applies the rules of version_find to a cold row, all of whose versions are committed. */
static const struct lsm_version *cold_version_find(const struct lsm_history *row,
                                                   const struct version_view *view) {
    const bool sees_newest = view->is_dirty && !row_needs_fetch(row->versions[0].value);
    return history_at(row, sees_newest ? SNAPSHOT_NEWEST : view->snapshot);
}

/* The visible version of a cold row. */
struct cold_row {
    struct slice key;
    struct lsm_version version;
    uint32_t writer; /* the transaction to wait for, after BUSY */
};

/* Follows a secondary entry from the files to its row. Returns NOT_FOUND if the view does not see a
 * cold row under this entry. */
static enum status cold_entry_follow(const struct fragment_scan *scan,
                                     const struct merge_cursor *cursor, struct arena *arena,
                                     struct cold_row *row_out) {
    const struct fragment *fragment = scan->fragment;
    const struct version_view *view = &scan->view;
    const struct lsm_version *entry = history_at(&cursor->history, view->snapshot);
    if (entry == NULL && view->is_dirty) entry = history_at(&cursor->history, SNAPSHOT_NEWEST);
    if (entry == NULL) return STATUS_NOT_FOUND;
    const struct slice key = merge_cursor_primary_key(cursor, entry);
    if (fragment_row_find(fragment, key, key_hash(key)) != MEMORY_NONE &&
        !PLANTED(TRUST_FILE_ENTRY))
        return STATUS_NOT_FOUND; /* The B+ tree has all entries of a resident row (L1). */
    *row_out = (struct cold_row){.key = key};
    /* A dirty read may see the entry and the row at different times. */
    const bool is_trusted = !view->is_dirty && fragment->index_health == INDEXES_SOUND;
    if (scan->omits_rows && is_trusted) return STATUS_OK;
    struct lsm_history history;
    const enum status status = cold_row_get(fragment, key, view->snapshot, arena, &history);
    if (status != STATUS_OK) return status;
    const struct lsm_version *version = cold_version_find(&history, view);
    if (version == NULL) return STATUS_NOT_FOUND;
    row_out->version = *version;
    const bool matches = is_trusted || fragment_entry_matches(fragment, scan->index, version->value,
                                                              cursor->history.key.bytes, arena);
    return matches ? STATUS_OK : STATUS_NOT_FOUND;
}

/* ---- cold rows with write intents (L11) ---- */

/* A locking scan needs the intents of all transactions, because they are locks. */
static const struct version_view *scan_intent_view(const struct fragment_scan *scan) {
    return scan->want == SCAN_CANDIDATES && !PLANTED(PASS_SPILLED_LOCK) ? NULL : &scan->view;
}

/* Finds the primary key and the intents of the cold row to which the cursor's entry leads. */
static enum status entry_intents(const struct fragment_scan *scan,
                                 const struct merge_cursor *cursor, struct arena *arena,
                                 struct slice *key_out, struct row_intents *intents_out) {
    const struct lsm_history *history = &cursor->history;
    *intents_out = cursor->intents;
    *key_out = scan->index == 0 ? history->key.bytes : cursor->intent_key;
    for (uint32_t i = 0; key_out->size == 0 && i < history->version_count; i++)
        if (!history->versions[i].is_tombstone)
            *key_out = merge_cursor_primary_key(cursor, &history->versions[i]);
    if (scan->index == 0 || key_out->size == 0 ||
        fragment_row_find(scan->fragment, *key_out, key_hash(*key_out)) != MEMORY_NONE)
        return STATUS_OK;
    return row_intents_get(scan->fragment, *key_out, scan_intent_view(scan), arena, intents_out);
}

static bool row_has_entry(const struct merge_cursor *cursor, struct slice row,
                          struct arena *arena) {
    return row.size > 0 &&
           (cursor->index == 0 || fragment_entry_matches(cursor->fragment, cursor->index, row,
                                                         cursor->history.key.bytes, arena));
}

/* Does for a row with intents what scan_visit does for a resident one. Returns END if the committed
 * versions decide. */
static enum status intent_row_find(const struct fragment_scan *scan,
                                   const struct merge_cursor *cursor,
                                   const struct row_intents *intents, struct arena *arena,
                                   struct cold_row *row_io) {
    if (intent_has(&intents->versions[0], INTENT_IS_PART) && !scan->has_parts)
        return STATUS_NOT_FOUND;
    row_io->writer = intents->table->spill->writer;
    if (scan->want == SCAN_CANDIDATES && row_io->writer != scan->view.writer &&
        !table_intents_are_committed(intents->table)) {
        for (uint32_t i = 0; i < intents->count; i++)
            if (row_has_entry(cursor, intents->versions[i].value, arena)) return STATUS_OK;
        return cursor->history.versions[0].is_tombstone ? STATUS_NOT_FOUND : STATUS_OK;
    }
    const enum status status = row_intents_find(intents, &scan->view, &row_io->version);
    if (status != STATUS_OK) return status == STATUS_NOT_FOUND ? STATUS_END : status;
    return row_has_entry(cursor, row_io->version.value, arena) ? STATUS_OK : STATUS_NOT_FOUND;
}

/* ---- the merged scan ---- */

static enum status committed_row_find(const struct fragment_scan *scan,
                                      const struct merge_cursor *cursor, struct arena *arena,
                                      struct cold_row *row_out) {
    if (scan->index > 0) return cold_entry_follow(scan, cursor, arena, row_out);
    const struct lsm_version *version = cold_version_find(&cursor->history, &scan->view);
    if (version == NULL || (row_is_part(version->value) && !scan->has_parts))
        return STATUS_NOT_FOUND;
    *row_out = (struct cold_row){.key = cursor->history.key.bytes, .version = *version};
    return STATUS_OK;
}

static enum status cold_row_find(const struct fragment_scan *scan,
                                 const struct merge_cursor *cursor, struct arena *arena,
                                 struct cold_row *row_out) {
    if (cursor->source_count == 0) return committed_row_find(scan, cursor, arena, row_out);
    struct row_intents intents;
    *row_out = (struct cold_row){0};
    enum status status = entry_intents(scan, cursor, arena, &row_out->key, &intents);
    if (status != STATUS_OK) return status;
    if (intents.count == 0) return committed_row_find(scan, cursor, arena, row_out);
    if (PLANTED(SKIP_SPILLED_ROW)) return STATUS_NOT_FOUND;
    status = intent_row_find(scan, cursor, &intents, arena, row_out);
    if (status != STATUS_END) return status;
    struct fragment_scan clean = *scan;
    clean.view.is_dirty = false; /* VERSION-6 */
    return committed_row_find(&clean, cursor, arena, row_out);
}

/* Examines an entry from the files, and adds its row to the batch if it qualifies. */
static enum status cold_visit(const struct fragment_scan *scan, struct fragment_batch *batch,
                              const struct merge_cursor *cursor) {
    struct cold_row cold;
    cold.writer = WRITER_NONE;
    batch->chain_work += cursor->history.version_count / STORED_VERSIONS_PER_WORK_ROW;
    const enum status status = cold_row_find(scan, cursor, batch->arena, &cold);
    if (status == STATUS_BUSY) batch->writer = cold.writer;
    if (status != STATUS_OK) return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    struct fragment_row *row = &batch->rows[batch->row_count++];
    *row = (struct fragment_row){.key = arena_copy(batch->arena, cold.key),
                                 .row = cold.version.value,
                                 .timestamp = cold.version.timestamp,
                                 .position = cold.version.position & POSITION_MASK};
    const bool decodes = scan->decodes_entries && row->row.size == 0;
    if (decodes || scan_returns_entries(scan))
        row->entry = arena_copy(batch->arena, cursor->history.key.bytes);
    if (decodes)
        row->row =
            key_row_make(scan->fragment->schema->entries[scan->index], row->entry, batch->arena);
    batch->bytes += row->key.size + row->row.size;
    batch->cold_count++;
    return STATUS_OK;
}

/* Requests the rows behind the next entries of a secondary index, so that their reads overlap. */
static void cold_rows_prefetch(const struct fragment_scan *scan, struct fragment_batch *batch,
                               struct merge_cursor *cursor) {
    const struct lsm *lsm = lsm_of_tree(scan->fragment->owner->tree);
    struct cold_row row;
    for (uint32_t i = 1; i < batch->row_capacity && lsm_may_prefetch(lsm); i++) {
        if (merge_cursor_next(cursor) != STATUS_OK) return;
        batch->chain_work++;
        if (cursor->row == MEMORY_NONE &&
            cold_row_find(scan, cursor, batch->arena, &row) == STATUS_DAMAGED)
            return;
    }
}

/* Tells the tree about the work that a flush or a compaction would have saved. The files had
 * deleted_count of the skipped entries. */
static void scan_note_waste(const struct fragment_scan *scan, const struct fragment_batch *batch,
                            uint32_t deleted_count) {
    const struct fragments *owner = scan->fragment->owner;
    const struct lsm_key last = {.space = scan->fragment->indexes[scan->index].space,
                                 .bytes = batch->resume};
    const uint64_t unflushed_count =
        MIN((uint64_t)(batch->examined - batch->row_count - deleted_count),
            owner->garbage.unflushed.count);
    if (unflushed_count >= SKIPPED_COUNT_MIN)
        lsm_note_unflushed_waste(owner->tree, (uint32_t)unflushed_count);
    if (deleted_count >= SKIPPED_COUNT_MIN)
        lsm_note_waste(owner->tree, &last, LSM_WASTE_DELETED, deleted_count, batch->arena);
    else if (batch->cold_count > 0 && scan_expired(scan).slot_number != 0)
        lsm_note_waste(owner->tree, &last, LSM_WASTE_UNEXPIRED, batch->cold_count, batch->arena);
}

static enum scan_result scan_merged(const struct fragment_scan *scan, const struct lsm_range *range,
                                    struct fragment_batch *batch) {
    struct merge_cursor cursor;
    merge_cursor_open(&cursor, scan->fragment, scan->index, range, batch->arena);
    merge_cursor_add_intents(&cursor, scan_intent_view(scan));
    if (!scan->has_parts) merge_cursor_omit_parts(&cursor);
    struct last_read last_read = {.row = MEMORY_NONE};
    enum status moved = STATUS_OK, visited = STATUS_OK;
    uint32_t deleted_count = 0;
    while (!batch_is_full(batch) && batch->chain_work < batch->examine_max) {
        moved = merge_cursor_next(&cursor);
        if (moved != STATUS_OK) break;
        const uint32_t row_count = batch->row_count;
        if (cursor.row == MEMORY_NONE)
            visited = cold_visit(scan, batch, &cursor);
        else
            visited = scan_visit(scan, batch, &cursor.resident, cursor.row, &last_read);
        if (visited != STATUS_OK) break;
        batch->examined++;
        deleted_count += batch->row_count == row_count && cursor.row == MEMORY_NONE &&
                         cursor.history.versions[0].is_tombstone &&
                         cursor.history.versions[0].timestamp > 0;
    }
    const struct buffer *last = visited == STATUS_OK ? &cursor.key : &cursor.previous_key;
    batch->resume = arena_copy(batch->arena, last->size > 0 ? buffer_slice(last) : scan->resume);
    scan_note_waste(scan, batch, deleted_count);
    if (visited == STATUS_NOT_CACHED && scan->index > 0) cold_rows_prefetch(scan, batch, &cursor);
    return scan_result_of(visited == STATUS_OK ? moved : visited);
}

/* ---- the scan ---- */

static void batch_clear(struct fragment_batch *batch) {
    batch->row_count = batch->examined = batch->chain_work = batch->cold_count = 0;
    batch->bytes = 0;
    batch->writer = WRITER_NONE;
}

/* The merged scan shares the functions for one entry, so they would not be inlined otherwise. */
FLATTEN static enum scan_result scan_resident(const struct fragment_scan *scan,
                                              struct fragment_batch *batch) {
    batch_clear(batch);
    struct ordered_cursor cursor, last = {0};
    enum scan_result result =
        scan_seek(scan, &cursor) ? scan_walk(scan, batch, cursor, &last) : SCAN_END;
    scan_set_resume(scan, batch, &last);
    return result;
}

/* Returns whether the scan meets a gap on the way to one of its first `count` resident entries. */
static bool scan_meets_gap(const struct fragment_scan *scan, uint32_t count) {
    const struct ordered_point start = scan_start(scan);
    return ordered_index_meets_gap(&scan->fragment->indexes[scan->index].tree, &start,
                                   scan->direction == SCAN_FORWARD ? 1 : -1, count);
}

/* Returns whether a scan has read most rows of this batch lately. */
static bool batch_is_repeated(const struct fragment_scan *scan,
                              const struct fragment_batch *batch) {
    if (scan->ghosts == NULL || batch->cold_count == 0) return false;
    uint32_t hit_count = 0;
    for (const struct fragment_row *row = batch->rows; row < batch->rows + batch->row_count; row++)
        hit_count +=
            ghost_list_add(scan->ghosts, hash_bytes_seeded(row->key, scan->fragment->table_id),
                           row->key.size + row->row.size);
    return ghost_list_admits(hit_count, batch->row_count);
}

static enum scan_result scan_partial(const struct fragment_scan *scan,
                                     struct fragment_batch *batch) {
    if (!scan->is_long || !scan_meets_gap(scan, 1)) {
        const enum scan_result result = scan_resident(scan, batch);
        if (!scan_meets_gap(scan, batch->examined + (result != SCAN_MORE))) {
            if (batch->examined > batch->row_count) scan_note_waste(scan, batch, 0);
            return result;
        }
    }
    batch_clear(batch);
    struct lsm_range range = scan_rest(scan, batch->arena);
    range.wanted_count = batch->row_capacity;
    /* A scan that omits unexpired rows must not close the gaps in which they are. */
    const bool may_load = !scan->omits_lost && !scan->omits_rows && range.expired.slot_number == 0;
    const uint64_t work_before = scan->fragment->owner->copy_work;
    /* A batch this small is loaded in any case, and the scan then need not read the files again. */
    const bool loads_first = may_load && !scan->is_long &&
                             (scan->ghosts == NULL || batch->row_capacity <= LOADED_AT_ONCE_MAX);
    const uint32_t loaded_count = loads_first ? fragment_load_range(scan, &range, batch) : 0;
    const enum scan_result result = scan_merged(scan, &range, batch);
    const bool is_small = !scan->is_long && batch->cold_count <= LOADED_AT_ONCE_MAX &&
                          (result == SCAN_END || result == SCAN_MORE);
    uint32_t late_count = 0;
    if (may_load && !loads_first && (is_small || batch_is_repeated(scan, batch))) {
        struct fragment_batch same = *batch;
        if (!is_small) same.row_capacity = batch->row_count + (result == SCAN_END);
        late_count = fragment_load_range(scan, &range, &same);
        batch->chain_work += late_count;
    }
    batch->chain_work += (uint32_t)(scan->fragment->owner->copy_work - work_before);
    /* The comparison of replicas would distort the hit rate. A load has counted its own miss. */
    if (!scan->has_parts)
        scan->fragment->owner->cache.miss_count +=
            batch->cold_count - MIN(batch->cold_count, late_count);
    batch->cold_count = MIN(batch->row_count, batch->cold_count + loaded_count);
    return result;
}

void fragment_scan_prefetch(const struct fragment_scan *scan, struct fragment_batch *batch) {
    const struct lsm_range range = scan_rest(scan, batch->arena);
    batch_clear(batch);
    if (scan->view.is_past)
        (void)!fragment_scan_past(scan, range, batch);
    else
        scan_merged(scan, &range, batch);
}

/* Scans a fragment with cold rows, some of which may be unreadable. */
static enum scan_result scan_with_damage(const struct fragment_scan *scan,
                                         struct fragment_batch *batch) {
    const struct fragment *fragment = scan->fragment;
    enum status status;
    if (scan->index > 0 && fragment->index_health == INDEXES_INCOMPLETE) {
        status = lsm_fail_space(lsm_of_tree(fragment->owner->tree), fragment->indexes[0].space);
    } else {
        const enum scan_result result = scan_partial(scan, batch);
        status = scan->omits_lost ? batch_omit_lost(scan, batch) : STATUS_OK;
        if (status == STATUS_OK) return result;
    }
    batch_clear(batch);
    batch->resume = arena_copy(batch->arena, scan->resume);
    return scan_result_of(status);
}

enum scan_result fragment_scan_next(const struct fragment_scan *scan,
                                    struct fragment_batch *batch) {
    CHECK(scan->fragment->state == FRAGMENT_OPEN);
    CHECK(batch->row_capacity > 0 && batch->examine_max > 0);
    if (scan->view.is_past) {
        batch_clear(batch);
        return scan_result_of(fragment_scan_past(scan, scan_rest(scan, batch->arena), batch));
    }
    const bool is_partial = scan->fragment->residency == RESIDENCY_PARTIAL;
    const enum scan_result result =
        is_partial ? scan_with_damage(scan, batch) : scan_resident(scan, batch);
    scan->fragment->owner->examined_count += batch->examined;
    if (is_partial && !scan->has_parts)
        scan->fragment->owner->cache.hit_count += batch->row_count - batch->cold_count;
    return result;
}
