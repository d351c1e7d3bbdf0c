/* fragment_past.c: lookups and scans of a restore point in the sorted files. */
#include "storage/rows/fragment_past.h"

#include "row/format/stub.h"
#include "storage/rows/fragment_private.h"

enum status fragment_read_past(const struct fragment *fragment, struct slice key, uint64_t snapshot,
                               struct arena *arena, struct slice *row_out) {
    if (fragment->indexes[0].space == 0) return STATUS_NOT_FOUND;
    struct lsm_history history;
    const enum status status = cold_row_get(fragment, key, snapshot, arena, &history);
    if (status != STATUS_OK) return status;
    const struct lsm_version *version = history_at(&history, snapshot);
    if (version == NULL) return STATUS_NOT_FOUND;
    *row_out = version->value;
    return STATUS_OK;
}

static bool history_has_commit(const struct lsm_history *history,
                               const struct fragment_commit_name *commit) {
    for (uint32_t i = 0; i < history->version_count; i++)
        if (history->versions[i].timestamp == commit->timestamp)
            return ((history->versions[i].position ^ commit->position) & POSITION_MASK) == 0;
    return false;
}

/* Adds the row to which an entry has led at the snapshot, if there is one. */
static enum status entry_visit(const struct fragment_scan *scan, const struct lsm_history *history,
                               struct fragment_batch *batch) {
    const struct lsm_version *version = history_at(history, scan->view.snapshot);
    if (version == NULL) return STATUS_OK;
    struct fragment_row row = {.key = history->key.bytes, .row = version->value};
    if (scan->index > 0) {
        row.key = entry_primary_key(&history->key, version);
        row.entry = arena_copy(batch->arena, history->key.bytes);
        const enum status status = fragment_read_past(scan->fragment, row.key, scan->view.snapshot,
                                                      batch->arena, &row.row);
        if (status != STATUS_OK) return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    } else if (row_is_part(row.row) || (scan->changed_by.timestamp != 0 &&
                                        !history_has_commit(history, &scan->changed_by))) {
        return STATUS_OK;
    }
    row.key = arena_copy(batch->arena, row.key);
    batch->rows[batch->row_count++] = row;
    batch->bytes += row.key.size + row.row.size;
    return STATUS_OK;
}

static bool is_part_head(const void *context, struct slice key, struct slice head) {
    (void)context, (void)key;
    return row_is_part(head);
}

enum status fragment_scan_past(const struct fragment_scan *scan, struct lsm_range range,
                               struct fragment_batch *batch) {
    range.space = scan->fragment->indexes[scan->index].space;
    if (scan->index == 0) range.heads.suffices = is_part_head;
    batch->resume = arena_copy(batch->arena, scan->resume);
    if (range.space == 0) return STATUS_END;
    struct lsm_cursor *cursor = lsm_cursor_open(scan->fragment->owner->tree, &range, batch->arena);
    struct buffer last = buffer_of(batch->arena);
    while (!batch_is_full(batch) && batch->chain_work < batch->examine_max) {
        struct lsm_history history;
        enum status status = lsm_cursor_next(cursor, &history);
        if (status == STATUS_OK) status = entry_visit(scan, &history, batch);
        if (status != STATUS_OK) return status;
        batch->examined++;
        batch->chain_work += history.version_count / STORED_VERSIONS_PER_WORK_ROW;
        buffer_replace(&last, history.key.bytes);
        batch->resume = buffer_slice(&last);
    }
    return STATUS_OK;
}

void fragment_set_life(struct fragment *fragment, enum fragment_life life) {
    if (fragment->life == life) return;
    fragment->life = life;
    fragment_set_priority(fragment, life == FRAGMENT_RETIRED ? CACHE_LOW : fragment->own_priority);
}

bool fragment_is_retired(const struct fragment *fragment) {
    return fragment->life == FRAGMENT_RETIRED;
}
