/* fragment_reclaim.c: moves rows, to free the space of dropped columns (V8) and of sparse pages
 * (V13).
 *
 * No reader can see a dropped column, so removing its bytes changes no row. Each replica therefore
 * does this by itself, without locks or log records, and a version keeps its timestamp and log
 * position. A small row shares one allocation with its anchor. The pass copies both into a smaller
 * allocation, and redirects the row's index entries to it. Compaction makes the same pass, but
 * copies only the rows in closed pages, and leaves their bytes as they are.
 *
 *   (FRAGMENT-RECLAIM-1) Only a settled row moves. Such a row has one version, which is committed,
 *       and no entry in a garbage queue. Nothing but the indexes then refers to its anchor.
 *   (FRAGMENT-RECLAIM-2) The pass of a DROP COLUMN marks any other row with ROW_RECLAIM_DUE.
 *       Garbage collection is the last to visit such a row before it is settled, and finishes the
 *       work. So the pass never waits for a transaction or a snapshot.
 *   (FRAGMENT-RECLAIM-3) Rows from a checkpoint, a shard copy or the log lose their dropped columns
 *       when they are applied. A restarted or new replica therefore needs no position of the pass.
 *   (FRAGMENT-RECLAIM-4) A row never grows. The newest row version must store the columns that were
 *       added before the drop, so a row that omits them may be shorter as it is.
 *   (FRAGMENT-RECLAIM-5) Garbage collection moves the rows that settle during a compaction. A
 *       separate version can always move, because only its chain refers to it.
 */
#include "base/hash.h"
#include "base/planted.h"
#include "row/format/dropped.h"
#include "storage/rows/fragment_private.h"

#define SEGMENT_WORK_ROWS  4
#define MOVED_VERSIONS_MAX 16 /* A longer chain is garbage that will be freed anyway. */

struct slice row_without_dropped(const struct fragment *fragment, struct slice key,
                                 struct slice stored, struct arena *scratch) {
    return dropped_remove(fragment->schema->row, key, stored, scratch);
}

struct slice fragment_newest_form(const struct fragment *fragment, struct slice key,
                                  struct slice stored, struct arena *scratch) {
    const struct row_layout *layout = fragment->schema->row;
    if (row_is_part(stored)) return stub_part_is_dropped(layout, key) ? SLICE_EMPTY : stored;
    return row_is_outdated(layout, stored) ? stub_renew(layout, stored, scratch) : stored;
}

static bool row_is_settled(const struct memory *memory, const struct row_anchor *anchor) {
    const struct version *newest = version_at(memory, anchor->newest);
    return (anchor->inline_units & (ROW_QUEUED | ROW_PARKED)) == 0 && !version_is_pending(newest) &&
           !version_is_tombstone(newest) && version_older(newest) == MEMORY_NONE;
}

static size_t row_bytes_used(const struct memory *memory, uint32_t row) {
    const struct row_anchor *anchor = row_at(memory, row);
    if (row_has_inline(anchor, row, anchor->newest)) return row_allocation_bytes(anchor);
    return row_allocation_bytes(anchor) +
           memory_class_bytes(version_bytes(version_at(memory, anchor->newest)));
}

/* Makes all index entries of `row` lead to `moved`, which has the same key. An index that is being
 * built or dropped may lack some. Returns the number of entries. */
static uint32_t row_indexes_follow(struct fragment *fragment, uint32_t row, uint32_t moved) {
    const struct memory *memory = fragment_memory(fragment);
    const struct row_anchor *anchor = row_at(memory, row);
    struct buffer *entry = &fragment->owner->key;
    uint32_t count = 1;
    hash_index_move(&fragment->hash, hash_bytes(row_key(anchor)), row, moved);
    ordered_index_move(&fragment->indexes[0].tree, row_key(anchor), moved);
    if (anchor_is_part(anchor)) return count;
    for (uint32_t at = anchor->newest; at != MEMORY_NONE;
         at = version_older(version_at(memory, at))) {
        const struct slice bytes = version_row(version_at(memory, at));
        for (uint32_t i = 1; i < fragment->index_count && bytes.size > 0; i++) {
            struct fragment_entries entries = {
                .fragment = fragment, .index = i, .key = row_key(anchor), .row = bytes};
            for (; fragment_entries_next(&entries, entry); count++)
                ordered_index_move(&fragment->indexes[i].tree, buffer_slice(entry), moved);
        }
    }
    return count;
}

/* Reallocates a row that has one committed version, with `bytes` as its new contents. Adds its work
 * to *work_io. After FULL nothing has changed. */
static enum status row_move(struct fragment *fragment, uint32_t row, struct slice bytes,
                            uint32_t *work_io) {
    struct memory *memory = fragment_memory(fragment);
    const struct row_anchor *anchor = row_at(memory, row);
    const struct version *old = version_at(memory, anchor->newest);
    uint32_t moved, version;
    enum status status = row_allocate(fragment, row_key(anchor), bytes.size, MEMORY_GROW, &moved);
    if (status != STATUS_OK) return status;
    const struct version_make make = {.bytes = bytes, .need = MEMORY_GROW};
    status = version_make(fragment, moved, &make, &version);
    if (status != STATUS_OK) {
        fragment_retire(fragment, moved, row_allocation_bytes(row_at(memory, moved)));
        return status;
    }
    version_set_committed(version_at(memory, version), version_timestamp(old),
                          version_position(old));
    row_at(memory, moved)->newest = version;
    row_at(memory, moved)->generation = anchor->generation;
    row_at(memory, moved)->is_used = anchor->is_used;
    *work_io +=
        row_indexes_follow(fragment, row, moved) + (uint32_t)(bytes.size / BYTES_PER_WORK_ROW);
    version_free(fragment, row, anchor->newest);
    fragment_retire(fragment, row, row_allocation_bytes(anchor));
    return STATUS_OK;
}

/* Shrinks a row that has one committed version. A row that was updated after the drop has no
 * dropped columns, but its original allocation may still have the space for them. */
static enum status row_reclaim(struct fragment *fragment, uint32_t row, uint32_t *work_io) {
    struct memory *memory = fragment_memory(fragment);
    struct row_anchor *anchor = row_at(memory, row);
    struct arena scratch;
    arena_open(&scratch, fragment->owner->arena->source, 0);
    const struct slice kept = row_without_dropped(
        fragment, row_key(anchor), version_row(version_at(memory, anchor->newest)), &scratch);
    enum status status = STATUS_OK;
    if (kept.size == 0) {
        version_drop(fragment, row, MEMORY_NONE, anchor->newest);
        row_remove(fragment, row);
    } else if (anchor_is_part(anchor) ||
               row_bytes_needed(anchor->key_size, kept.size) >= row_bytes_used(memory, row)) {
        row_clear_flag(anchor, ROW_RECLAIM_DUE);
    } else {
        status = row_move(fragment, row, kept, work_io);
    }
    arena_close(&scratch);
    return status;
}

uint32_t row_reclaim_due(struct fragment *fragment, uint32_t row) {
    const struct memory *memory = fragment_memory(fragment);
    uint32_t work = 0;
    /* Skip a row that is in use. Also wait while another DROP COLUMN may still be rolled back. */
    if (!fragment->schema->may_reclaim || !row_is_settled(memory, row_at(memory, row))) return 0;
    /* Without memory the row stays flagged, so garbage collection retries after its next write. */
    return row_reclaim(fragment, row, &work) == STATUS_OK ? work : 0;
}

/* ---- sparse pages ---- */

uint32_t row_compact(struct fragment *fragment, uint32_t row) {
    struct memory *memory = fragment_memory(fragment);
    const struct row_anchor *anchor = row_at(memory, row);
    if (!memory_should_move(memory, row) || !row_is_settled(memory, anchor)) return 0;
    const size_t bytes = row_allocation_bytes(anchor);
    const uint32_t moved = memory_copy_slot(memory, row, bytes);
    if (moved == MEMORY_NONE) return 0;
    struct row_anchor *copy = row_at(memory, moved);
    if (row_has_inline(anchor, row, anchor->newest)) copy->newest = row_inline_version(copy, moved);
    if (PLANTED(COMPACT_RESTAMPS) && fragment->changed_at > 0)
        version_set_committed(version_at(memory, copy->newest), fragment->changed_at, 1);
    const uint32_t work = row_indexes_follow(fragment, row, moved);
    fragment->row_bytes += bytes;
    fragment_retire(fragment, row, bytes);
    return work;
}

static void versions_compact(struct memory *memory, uint32_t row) {
    struct row_anchor *anchor = row_at(memory, row);
    struct version *newer = NULL;
    for (uint32_t at = anchor->newest, i = 0; at != MEMORY_NONE && i < MOVED_VERSIONS_MAX; i++) {
        if (!row_has_inline(anchor, row, at) && memory_should_move(memory, at)) {
            at = memory_move(memory, at, version_bytes(version_at(memory, at)));
            if (newer == NULL)
                anchor->newest = at;
            else
                version_set_older(newer, at);
        }
        newer = version_at(memory, at);
        at = version_older(newer);
    }
}

/* ---- the pass ---- */

enum pass_purpose { PASS_COLUMNS, PASS_PAGES };

struct pass {
    struct fragment *fragment;
    enum pass_purpose purpose;
    uint32_t budget;
    uint32_t work, visit_count;
    uint64_t moved_bytes; /* the allocator's count when this call began */
};

static struct pass pass_of(struct fragment *fragment, enum pass_purpose purpose, uint32_t budget) {
    return (struct pass){fragment, purpose, budget,
                         .moved_bytes = fragment_memory(fragment)->compaction.moved_bytes};
}

static uint32_t pass_budget_left(const struct pass *pass) {
    const uint64_t bytes =
        fragment_memory(pass->fragment)->compaction.moved_bytes - pass->moved_bytes;
    const uint64_t work =
        pass->work + pass->visit_count / VISITS_PER_WORK_ROW + bytes / BYTES_PER_WORK_ROW;
    return work < pass->budget ? pass->budget - (uint32_t)work : 0;
}

static enum status pass_visit(struct pass *pass, uint32_t row) {
    struct memory *memory = fragment_memory(pass->fragment);
    if (pass->purpose == PASS_PAGES) {
        pass->visit_count++;
        versions_compact(memory, row);
        pass->work += row_compact(pass->fragment, row);
        return STATUS_OK;
    }
    pass->work++;
    if (row_is_settled(memory, row_at(memory, row)))
        return row_reclaim(pass->fragment, row, &pass->work);
    row_set_flag(row_at(memory, row), ROW_RECLAIM_DUE);
    return STATUS_OK;
}

/* Visits the rows after the key in `resume`. Returns END after the last row, OK if rows remain, or
 * FULL. */
static enum status pass_rows(struct pass *pass, struct buffer *resume) {
    const struct memory *memory = fragment_memory(pass->fragment);
    struct ordered_run run = {.step = 1};
    enum status status = STATUS_OK;
    while (status == STATUS_OK && pass_budget_left(pass) > 0) {
        /* Seek again for each leaf, because removing a piece of a long row changes the tree. */
        const struct ordered_point from = ordered_point_of(
            buffer_slice(resume), resume->size == 0 ? ORDERED_BEFORE : ORDERED_AFTER);
        struct ordered_cursor cursor;
        if (!ordered_seek_right(&pass->fragment->indexes[0].tree, &from, &cursor))
            return STATUS_END;
        ordered_run_read(&cursor, ORDERED_RUN_MAX, &run);
        struct slice last = SLICE_EMPTY; /* stays readable until the step ends */
        for (uint32_t i = 0; i < run.count && status == STATUS_OK && pass_budget_left(pass) > 0;
             i++) {
            const struct slice key = row_key(row_at(memory, run.rows[i]));
            status = pass_visit(pass, run.rows[i]);
            if (status == STATUS_OK) last = key;
        }
        if (last.size > 0) resume->size = 0;
        buffer_append(resume, last);
    }
    return status;
}

enum status fragment_reclaim(struct fragment *fragment, uint32_t budget, struct buffer *resume) {
    CHECK(fragment->schema->may_reclaim);
    struct pass pass = pass_of(fragment, PASS_COLUMNS, budget);
    return pass_rows(&pass, resume);
}

/* A schema change may shift the indexes between two calls. The pass then misses some allocations,
 * which only keeps their pages in use. */
bool fragment_compact(struct fragment *fragment, struct fragment_compaction *progress,
                      uint32_t *budget_io) {
    CHECK(fragment->state == FRAGMENT_OPEN);
    struct memory *memory = fragment_memory(fragment);
    fragment->indexes_handle = memory_move(memory, fragment->indexes_handle,
                                           fragment->index_count * sizeof(struct fragment_index));
    fragment->indexes = memory_at(memory, fragment->indexes_handle);
    struct pass pass = pass_of(fragment, PASS_PAGES, *budget_io);
    for (; progress->segment < fragment->hash.segment_count && pass_budget_left(&pass) > 0;
         pass.work += SEGMENT_WORK_ROWS)
        hash_index_compact(&fragment->hash, progress->segment++);
    for (; progress->index < fragment->index_count && pass_budget_left(&pass) > 0; pass.work++) {
        struct fragment_index *index = &fragment->indexes[progress->index];
        if (ordered_index_compact(&index->tree, &progress->resume)) continue;
        index->distinct = memory_move(memory, index->distinct, sizeof(struct distinct));
        progress->index++;
        progress->resume.size = 0;
    }
    const bool is_done = pass_rows(&pass, &progress->resume) == STATUS_END;
    /* The moved rows must be gone when the allocator judges the pass. */
    (void)fragments_step_end(fragment->owner, pass.visit_count);
    *budget_io = pass_budget_left(&pass);
    return is_done;
}
