/* fragment_move.c: reads the rows and later changes of moving buckets, and purges them (E4).
 *
 * No index orders the rows by bucket, so the copy and the purge pass over the whole primary index.
 * They compute the bucket from the key, and read the versions only of the rows that they want.
 *
 *   (FRAGMENT-MOVE-1) A purge leaves nothing that could outrank an imported version. A bucket may
 *       return, and its rows then have timestamps that are older than those of the purge.
 *   (FRAGMENT-MOVE-2) A row cannot be removed while it is in a garbage queue (FRAGMENT-COLLECT-1),
 *       or while it could be loaded again (L4). The purge then reduces it to a tombstone with the
 *       lowest timestamp, which the collector frees.
 */
#include "row/format/stub.h"
#include "storage/rows/fragment_persist.h"
#include "storage/rows/fragment_private.h"
#include "storage/rows/merge_cursor.h"

/* Copying this many bytes costs about as much as skipping one key. */
#define BYTES_PER_KEY 64
/* The purge pays for the collection of a tombstone, so that the collector keeps up. */
#define TOMBSTONE_WORK_ROWS 4

static void walk_charge(struct fragment_walk *walk, size_t keys) {
    walk->keys_left -= (uint32_t)MIN(keys, (size_t)walk->keys_left);
}

/* Advances the cursor to the next row of the buckets. Returns NOT_FOUND if the budget ends first,
 * and otherwise as merge_cursor_next. */
static enum status walk_find(const struct bucket_set *buckets, struct fragment_walk *walk,
                             struct merge_cursor *cursor) {
    for (; walk->keys_left > 0; walk->keys_left--) {
        const enum status status = merge_cursor_next(cursor);
        if (status != STATUS_OK) return status;
        const struct slice key = buffer_slice(&cursor->key);
        if (bucket_set_has(buckets, fragment_bucket_of(cursor->fragment->schema, key)))
            return STATUS_OK;
        buffer_replace(&walk->resume, key);
    }
    return STATUS_NOT_FOUND;
}

/* ---- reading existing rows and later commits ---- */

static void listener_give(const struct fragment *fragment, const struct fragment_listener *listener,
                          struct slice key, struct slice row, uint64_t timestamp) {
    const struct fragment_image image = {
        .key = {.bytes = key}, .row = row, .is_delete = row.size == 0, .timestamp = timestamp};
    listener->take(listener->context, fragment->table_id, &image);
}

/* Returns the newest committed version of the cursor's row. Committed intents do not count, because
 * the listener gets them when they are stamped. */
static struct lsm_version decided_version(const struct merge_cursor *cursor,
                                          struct fragment_walk *walk) {
    if (cursor->row == MEMORY_NONE) return cursor->history.versions[0];
    const struct fragments *owner = cursor->fragment->owner;
    const struct version_view view = version_view_snapshot(SNAPSHOT_DECIDED);
    struct version_read read;
    const enum version_found found =
        version_find(&owner->writers, row_at(owner->memory, cursor->row)->newest, &view, &read);
    CHECK(found != VERSION_MUST_WAIT);
    walk_charge(walk, read.passed_count / WALK_KEYS_PER_ROW);
    if (found == VERSION_ABSENT) return (struct lsm_version){.is_tombstone = true};
    return (struct lsm_version){.timestamp = read.timestamp, .value = version_row(read.version)};
}

enum status fragment_copy(const struct fragment *fragment, const struct fragment_listener *listener,
                          struct fragment_walk *walk) {
    struct arena scratch;
    arena_open(&scratch, fragment->owner->arena->source, 0);
    struct merge_cursor cursor;
    merge_cursor_open_pass(&cursor, fragment, buffer_slice(&walk->resume), &scratch);
    enum status status;
    while ((status = walk_find(listener->buckets, walk, &cursor)) == STATUS_OK) {
        const struct slice key = buffer_slice(&cursor.key);
        const struct lsm_version version = decided_version(&cursor, walk);
        buffer_replace(&walk->resume, key);
        walk_charge(walk, WALK_KEYS_PER_ROW + version.value.size / BYTES_PER_KEY);
        if (!version.is_tombstone)
            listener_give(fragment, listener, key, version.value, version.timestamp);
    }
    arena_close(&scratch);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

void fragments_listen(struct fragments *fragments, const struct fragment_listener *listener) {
    fragments->listener = listener;
}

void fragment_tell_listener(const struct fragment *fragment, uint32_t row,
                            const struct version *version) {
    const struct fragment_listener *listener = fragment->owner->listener;
    const struct slice key = row_key(row_at(fragment_memory(fragment), row));
    if (!fragment->schema->is_movable) return;
    if (!bucket_set_has(listener->buckets, fragment_bucket_of(fragment->schema, key))) return;
    listener_give(fragment, listener, key, version_row(version), version_timestamp(version));
}

/* ---- purging ---- */

/* Replaces the row's only version by a tombstone with the lowest timestamp, so that any version
 * wins over it if the bucket is imported again. */
static enum status row_replace_by_tombstone(struct fragment *fragment, uint32_t row,
                                            uint64_t position) {
    const struct memory *memory = fragment_memory(fragment);
    struct row_anchor *anchor = row_at(memory, row);
    if (!version_is_tombstone(version_at(memory, anchor->newest))) {
        const struct version_make make = {.is_tombstone = true, .need = MEMORY_APPLY};
        uint32_t tombstone;
        enum status status = version_make(fragment, row, &make, &tombstone);
        if (status != STATUS_OK) return status;
        row_erase(fragment, row, version_row(version_at(memory, anchor->newest)), position);
        fragment_count_row(fragment, row, -row_live(fragment, row));
        version_drop(fragment, row, MEMORY_NONE, anchor->newest);
        anchor->newest = tombstone;
    } else {
        row_erase(fragment, row, version_row(version_at(memory, anchor->newest)), position);
    }
    version_set_committed(version_at(memory, anchor->newest), TIMESTAMP_LOWEST, position);
    return STATUS_OK;
}

static enum status row_leave_to_collector(struct fragment *fragment, uint32_t row,
                                          uint64_t position) {
    uint32_t entry;
    enum status status = garbage_take(fragment->owner, MEMORY_APPLY, &entry);
    if (status != STATUS_OK) return status;
    garbage_note(fragment, row, TIMESTAMP_LOWEST, entry);
    return row_replace_by_tombstone(fragment, row, position);
}

/* Returns OK if the row is purged, and NOT_FOUND if it has more versions than one call may free. */
static enum status row_purge(struct fragment *fragment, uint32_t row, uint64_t position,
                             struct fragment_walk *walk) {
    const struct memory *memory = fragment_memory(fragment);
    const struct row_anchor *anchor = row_at(memory, row);
    if (version_is_pending(version_at(memory, anchor->newest))) return STATUS_BUSY;
    row_erase_history(fragment, row);
    size_t version_count = (size_t)row_drop_history(fragment, row) + 1;
    walk_charge(walk, version_count * fragment->index_count * WALK_KEYS_PER_ROW);
    if (version_older(version_at(memory, anchor->newest)) != MEMORY_NONE) return STATUS_NOT_FOUND;
    if ((anchor->inline_units & (ROW_QUEUED | ROW_PARKED)) != 0 ||
        fragment->residency != RESIDENCY_WHOLE)
        return row_leave_to_collector(fragment, row, position); /* FRAGMENT-MOVE-2 */
    row_erase(fragment, row, version_row(version_at(memory, anchor->newest)), position);
    fragment_count_row(fragment, row, -row_live(fragment, row));
    version_drop(fragment, row, MEMORY_NONE, anchor->newest);
    row_remove(fragment, row);
    return STATUS_OK;
}

/* Creates a row that has only a tombstone, and leaves it to the collector. */
static enum status tombstone_row_make(struct fragment *fragment, struct slice key_bytes,
                                      uint64_t position, uint32_t *row_out) {
    const struct memory *memory = fragment_memory(fragment);
    const struct fragment_key key = fragment_key_of(key_bytes);
    const struct version_make make = {.is_tombstone = true, .need = MEMORY_APPLY};
    uint32_t tombstone, entry;
    enum status status = row_make(fragment, &key, 0, MEMORY_APPLY, row_out);
    if (status != STATUS_OK) return status;
    status = version_make(fragment, *row_out, &make, &tombstone);
    if (status == STATUS_OK) {
        version_set_committed(version_at(memory, tombstone), TIMESTAMP_LOWEST, position);
        row_at(memory, *row_out)->newest = tombstone;
        row_at(memory, *row_out)->is_used = false;
        status = garbage_take(fragment->owner, MEMORY_APPLY, &entry);
    }
    if (status == STATUS_OK)
        garbage_note(fragment, *row_out, TIMESTAMP_LOWEST, entry);
    else
        row_unload(fragment, *row_out);
    return status;
}

/* Erases a row from the files without loading its values (FRAGMENT-MOVE-2). */
static enum status cold_row_purge(struct fragment *fragment, const struct lsm_history *history,
                                  uint64_t position, struct fragment_walk *walk) {
    const struct fragment_horizon horizon = fragment_tree_horizon(fragment);
    const uint32_t count = history_needed_count(history, &horizon);
    if (count == 0) return STATUS_OK;
    uint32_t row;
    const enum status status = tombstone_row_make(fragment, history->key.bytes, position, &row);
    if (status != STATUS_OK) return status;
    const uint64_t entries_before = fragment->owner->appended_entry_count;
    struct committed_change change = {.key = history->key.bytes, .timestamp = TIMESTAMP_LOWEST};
    for (uint32_t at = 1; at < count; at++) {
        change.before = history->versions[at].value;
        for (uint32_t i = 1; i < fragment->index_count; i++)
            fragment_persist_index(fragment, i, &change);
    }
    const struct slice newest = history->versions[0].value;
    row_erase(fragment, row, newest, position);
    if (newest.size > 0 && !row_is_part(newest)) {
        fragment_count_row(fragment, row, -1);
        fragment->cold_count--;
    }
    const uint64_t entry_count = fragment->owner->appended_entry_count - entries_before;
    walk_charge(walk, (TOMBSTONE_WORK_ROWS + entry_count) * WALK_KEYS_PER_ROW);
    return STATUS_OK;
}

enum status fragment_purge(struct fragment *fragment, const struct bucket_set *buckets,
                           uint64_t position, struct fragment_walk *walk) {
    struct arena scratch;
    arena_open(&scratch, fragment->owner->arena->source, 0);
    struct merge_cursor cursor;
    merge_cursor_open_pass(&cursor, fragment, buffer_slice(&walk->resume), &scratch);
    enum status status;
    while ((status = walk_find(buckets, walk, &cursor)) == STATUS_OK) {
        status = cursor.row == MEMORY_NONE
                     ? cold_row_purge(fragment, &cursor.history, position, walk)
                     : row_purge(fragment, cursor.row, position, walk);
        if (status != STATUS_OK) break;
        walk_charge(walk, 1);
        buffer_replace(&walk->resume, buffer_slice(&cursor.key));
        merge_cursor_refresh(&cursor);
    }
    arena_close(&scratch);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}
