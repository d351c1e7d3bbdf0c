/* fragment_move.c: reads the rows and later changes of moving buckets, and purges them (E4).
 *
 * No index orders the rows by bucket, so the copy and the purge pass over the whole primary index.
 * They compute the bucket from the key, and read the versions only of the rows that they want.
 *
 *   (FRAGMENT-MOVE-1) A purge leaves nothing that could outrank an imported version. A bucket may
 *       return, and its rows then have timestamps that are older than those of the purge.
 *   (FRAGMENT-MOVE-2) A row that is in a garbage queue cannot be removed (FRAGMENT-COLLECT-1).
 *       The purge reduces it to a tombstone with the lowest timestamp, which the collector frees.
 */
#include "storage/rows/fragment_private.h"

/* Copying this many bytes costs about as much as skipping one key. */
#define BYTES_PER_KEY 64

static void walk_charge(struct fragment_walk *walk, size_t keys) {
    walk->keys_left -= (uint32_t)MIN(keys, (size_t)walk->keys_left);
}

static void walk_pass(struct fragment_walk *walk, struct slice key) {
    walk->resume.size = 0;
    buffer_append(&walk->resume, key);
}

static bool walk_seek(const struct fragment *fragment, const struct fragment_walk *walk,
                      struct ordered_cursor *cursor_out) {
    const struct ordered_point from = ordered_point_of(
        buffer_slice(&walk->resume), walk->resume.size == 0 ? ORDERED_BEFORE : ORDERED_AFTER);
    return ordered_seek_right(&fragment->indexes[0].tree, &from, cursor_out);
}

enum walk_found { WALK_ROW, WALK_PAUSE, WALK_END };

/* Advances the cursor to the next row of the buckets, unless the budget or the index ends first. */
static enum walk_found walk_find(const struct fragment *fragment, const struct bucket_set *buckets,
                                 struct fragment_walk *walk, struct ordered_cursor *cursor) {
    struct buffer *key = &fragment->owner->other_key;
    for (; walk->keys_left > 0; walk->keys_left--) {
        key->size = 0;
        ordered_key(cursor, key);
        if (bucket_set_has(buckets, fragment_bucket_of(fragment->schema, buffer_slice(key))))
            return WALK_ROW;
        if (walk->keys_left == 1) walk_pass(walk, buffer_slice(key));
        if (!ordered_next(cursor)) return WALK_END;
    }
    return WALK_PAUSE;
}

/* ---- reading existing rows and later commits ---- */

static void listener_give(const struct fragment *fragment, const struct fragment_listener *listener,
                          struct slice key, const struct version_read *read) {
    const struct fragment_image image = {.key = {.bytes = key},
                                         .row = version_row(read->version),
                                         .is_delete = version_is_tombstone(read->version),
                                         .timestamp = read->timestamp};
    listener->take(listener->context, fragment->table_id, &image);
}

enum status fragment_copy(const struct fragment *fragment, const struct fragment_listener *listener,
                          struct fragment_walk *walk) {
    const struct version_view view = {SNAPSHOT_DECIDED, WRITER_NONE, UINT32_MAX, false};
    struct ordered_cursor cursor;
    for (bool has_row = walk_seek(fragment, walk, &cursor); has_row;
         has_row = ordered_next(&cursor)) {
        enum walk_found next = walk_find(fragment, listener->buckets, walk, &cursor);
        if (next != WALK_ROW) return next == WALK_END ? STATUS_END : STATUS_OK;
        const struct row_anchor *anchor = row_at(fragment_memory(fragment), ordered_row(&cursor));
        struct version_read read;
        enum version_found found =
            version_find(&fragment->owner->writers, anchor->newest, &view, &read);
        CHECK(found != VERSION_MUST_WAIT);
        walk_pass(walk, row_key(anchor));
        walk_charge(walk, WALK_KEYS_PER_ROW + read.passed_count / WALK_KEYS_PER_ROW);
        if (found == VERSION_ABSENT) continue;
        listener_give(fragment, listener, row_key(anchor), &read);
        walk_charge(walk, read.version->size / BYTES_PER_KEY);
    }
    return STATUS_END;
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
    const struct version_read read = {.version = version, .timestamp = version_timestamp(version)};
    listener_give(fragment, listener, key, &read);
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
        row_erase(fragment, row, position);
        fragment_count_row(fragment, row, -row_live(fragment, row));
        version_drop(fragment, row, MEMORY_NONE, anchor->newest);
        anchor->newest = tombstone;
    } else {
        row_erase(fragment, row, position);
    }
    version_set_committed(version_at(memory, anchor->newest), TIMESTAMP_LOWEST, position);
    return STATUS_OK;
}

/* Returns OK if the row is purged, and END if it has more versions than one call may free. */
static enum status row_purge(struct fragment *fragment, uint32_t row, uint64_t position,
                             struct fragment_walk *walk) {
    const struct memory *memory = fragment_memory(fragment);
    const struct row_anchor *anchor = row_at(memory, row);
    if (version_is_pending(version_at(memory, anchor->newest))) return STATUS_BUSY;
    row_erase_history(fragment, row);
    size_t version_count = (size_t)row_drop_history(fragment, row) + 1;
    walk_charge(walk, version_count * fragment->index_count * WALK_KEYS_PER_ROW);
    if (version_older(version_at(memory, anchor->newest)) != MEMORY_NONE) return STATUS_END;
    if ((anchor->inline_units & (ROW_QUEUED | ROW_PARKED)) != 0)
        return row_replace_by_tombstone(fragment, row,
                                        position); /* a garbage queue still refers to the row */
    row_erase(fragment, row, position);
    fragment_count_row(fragment, row, -row_live(fragment, row));
    version_drop(fragment, row, MEMORY_NONE, anchor->newest);
    row_remove(fragment, row);
    return STATUS_OK;
}

enum status fragment_purge(struct fragment *fragment, const struct bucket_set *buckets,
                           uint64_t position, struct fragment_walk *walk) {
    struct ordered_cursor cursor;
    /* Seek again after each row, because removing it changes the tree. */
    while (walk_seek(fragment, walk, &cursor)) {
        enum walk_found next = walk_find(fragment, buckets, walk, &cursor);
        if (next != WALK_ROW) return next == WALK_END ? STATUS_END : STATUS_OK;
        uint32_t row = ordered_row(&cursor);
        /* The key stays readable until the step ends. */
        const struct slice key = row_key(row_at(fragment_memory(fragment), row));
        enum status status = row_purge(fragment, row, position, walk);
        if (status != STATUS_OK) return status == STATUS_END ? STATUS_OK : status;
        walk_pass(walk, key);
    }
    return STATUS_END;
}
