/* merge_cursor.c: merges the entries of a B+ tree with those that the sorted files have in its
 * gaps. The gaps are the inverse of the continuity flags in ScyllaDB's row cache.
 */
#include "storage/rows/merge_cursor.h"

#include "row/format/stub.h"
#include "storage/rows/fragment_private.h"

/* Skipping more keys of the files than this costs more than a new seek. */
#define SKIPPED_KEYS_MAX 16

struct lsm_range merge_range_after(struct lsm_range range, struct slice key) {
    if (key.size == 0) return range;
    if (range.is_backward)
        range.upper = (struct lsm_bound){key, LSM_BEFORE};
    else
        range.lower = (struct lsm_bound){key, LSM_AFTER};
    return range;
}

/* ---- the resident entries ---- */

/* Takes note of the entry to which `resident` has moved, or of the tree's end if it is NULL. */
static void resident_arrive(struct merge_cursor *cursor, const struct ordered_cursor *at) {
    cursor->has_passed_resident = false;
    cursor->resident_key.size = 0;
    if (at != NULL && ordered_is_left(at, &cursor->end) != cursor->range.is_backward)
        ordered_key(at, &cursor->resident_key);
    if (cursor->range.is_backward) return;
    cursor->is_in_gap = at != NULL ? ordered_follows_gap(at) : cursor->resident.index->ends_in_gap;
}

static void resident_advance(struct merge_cursor *cursor) {
    struct ordered_cursor *at = &cursor->resident;
    if (cursor->range.is_backward) cursor->is_in_gap = ordered_follows_gap(at);
    const bool has_entry = cursor->range.is_backward ? ordered_previous(at) : ordered_next(at);
    resident_arrive(cursor, has_entry ? at : NULL);
}

void merge_cursor_refresh(struct merge_cursor *cursor) {
    const struct ordered_index *tree = &cursor->fragment->indexes[cursor->index].tree;
    const struct lsm_range rest = merge_range_after(cursor->range, buffer_slice(&cursor->key));
    const struct ordered_point from = merge_point_of(rest.is_backward ? rest.upper : rest.lower);
    struct ordered_cursor *at = &cursor->resident;
    if (rest.is_backward) cursor->is_in_gap = ordered_index_meets_gap(tree, &from, -1, 1);
    const bool has_entry =
        rest.is_backward ? ordered_seek_left(tree, &from, at) : ordered_seek_right(tree, &from, at);
    resident_arrive(cursor, has_entry ? at : NULL);
}

void merge_cursor_open(struct merge_cursor *cursor, const struct fragment *fragment, uint32_t index,
                       const struct lsm_range *range, struct arena *arena) {
    *cursor = (struct merge_cursor){.fragment = fragment, .index = index, .range = *range};
    cursor->key = cursor->previous_key = cursor->resident_key = buffer_of(arena);
    cursor->range.space = fragment->indexes[index].space;
    cursor->end = merge_point_of(range->is_backward ? range->lower : range->upper);
    if (fragment->residency != RESIDENCY_PARTIAL || cursor->range.space == 0)
        cursor->files_state = MERGE_FILES_ENDED;
    merge_cursor_refresh(cursor);
}

void merge_cursor_open_pass(struct merge_cursor *cursor, const struct fragment *fragment,
                            struct slice resume, struct arena *arena) {
    const struct lsm_range all = {.upper.side = LSM_AFTER_PREFIX, .is_long = true};
    const struct lsm_range rest = merge_range_after(all, arena_copy(arena, resume));
    merge_cursor_open(cursor, fragment, 0, &rest, arena);
}

static_assert(ROW_HEADER_BYTES <= LSM_HEAD_BYTES, "the head of a value tells a part");

/* The merge discards what the files have for a resident key (L1). A resident stub is followed by a
 * gap as long as its parts are cold, so each scan would otherwise read it again. */
static bool head_suffices(const void *fragment, struct slice key, struct slice head) {
    return row_is_part(head) || fragment_row_find(fragment, key, key_hash(key)) != MEMORY_NONE;
}

void merge_cursor_omit_parts(struct merge_cursor *cursor) {
    if (cursor->index == 0)
        cursor->range.heads = (struct lsm_heads){head_suffices, cursor->fragment};
}

/* ---- the key spaces of the index ---- */

struct merge_source {
    struct table_intents *table; /* It is NULL for the committed entries. */
    uint64_t space;
    struct lsm_cursor *cursor; /* It is NULL after its end. */
    struct lsm_history history;
    bool is_taken; /* whether the merge has returned `history` */
};

void merge_cursor_add_intents(struct merge_cursor *cursor, const struct version_view *view) {
    const struct fragment *fragment = cursor->fragment;
    uint32_t count = 1;
    for (struct table_intents *table = fragment->intents; table != NULL; table = table->next)
        count += table_intents_concern(table, view);
    if (count == 1 || fragment->residency != RESIDENCY_PARTIAL) return;
    cursor->sources = arena_array(cursor->key.arena, struct merge_source, count);
    cursor->sources[cursor->source_count++] = (struct merge_source){.space = cursor->range.space};
    for (struct table_intents *table = fragment->intents; table != NULL; table = table->next)
        if (table_intents_concern(table, view))
            cursor->sources[cursor->source_count++] =
                (struct merge_source){table, .space = table_intents_space(table, cursor->index)};
    cursor->files_state = MERGE_FILES_CLOSED;
}

static void sources_open(struct merge_cursor *cursor, struct lsm_range range) {
    struct lsm_tree *tree = cursor->fragment->owner->tree;
    if (cursor->source_count == 0) cursor->files = lsm_cursor_open(tree, &range, cursor->key.arena);
    for (uint32_t i = 0; i < cursor->source_count; i++) {
        struct merge_source *source = &cursor->sources[i];
        range.space = source->space;
        source->cursor = range.space == 0 ? NULL : lsm_cursor_open(tree, &range, cursor->key.arena);
        source->is_taken = true;
        /* The files have neither filters for prefixes nor expiries for intents. */
        range.prefix = SLICE_EMPTY;
        range.expired = (struct lsm_expiry){0};
        range.skips_dead = false;
        range.passing = LSM_PASS_FILLED; /* No repair restores a lost intent. */
    }
}

/* Finds the next key. It goes on after a miss, so that all sources request their blocks. */
static enum status sources_advance(struct merge_cursor *cursor, struct lsm_key *key_out) {
    enum status result = STATUS_END;
    for (uint32_t i = 0; i < cursor->source_count; i++) {
        struct merge_source *source = &cursor->sources[i];
        if (source->cursor == NULL) continue;
        const enum status status =
            source->is_taken ? lsm_cursor_next(source->cursor, &source->history) : STATUS_OK;
        if (status == STATUS_DAMAGED) return status;
        if (status == STATUS_END) source->cursor = NULL;
        if (status == STATUS_NOT_CACHED) result = status;
        if (status != STATUS_OK || result == STATUS_NOT_CACHED) continue;
        if (result == STATUS_END || (slice_compare(source->history.key.bytes, key_out->bytes) >
                                     0) == cursor->range.is_backward)
            *key_out = source->history.key;
        result = STATUS_OK;
    }
    return result;
}

static enum status sources_merge(struct merge_cursor *cursor) {
    static const struct lsm_version never = {.is_tombstone = true};
    struct lsm_key key = {0};
    const enum status status = sources_advance(cursor, &key);
    if (status != STATUS_OK) return status;
    cursor->history = (struct lsm_history){key, &never, 1};
    cursor->intents = (struct row_intents){0};
    cursor->intent_key = SLICE_EMPTY;
    for (uint32_t i = 0; i < cursor->source_count; i++) {
        struct merge_source *source = &cursor->sources[i];
        source->is_taken =
            source->cursor != NULL && slice_equal(source->history.key.bytes, key.bytes);
        if (!source->is_taken) continue;
        if (source->table == NULL)
            cursor->history = source->history;
        else if (cursor->index > 0)
            cursor->intent_key = source->history.versions[0].value;
        else if (cursor->intents.count == 0) /* INTENT-2 */
            cursor->intents = row_intents_of(source->table, &source->history, cursor->key.arena);
    }
    return STATUS_OK;
}

static inline enum status sources_next(struct merge_cursor *cursor) {
    if (cursor->source_count > 0) return sources_merge(cursor);
    return lsm_cursor_next(cursor->files, &cursor->history);
}

/* ---- the files ---- */

/* Compares the key from the files with another one, in the direction of the scan. */
static int files_compare(const struct merge_cursor *cursor, const struct buffer *key) {
    const struct slice own = cursor->history.key.bytes, other = buffer_slice(key);
    return cursor->range.is_backward ? slice_compare(other, own) : slice_compare(own, other);
}

/* Puts the first key of the files that follows the current entry into `history`. */
static enum status files_reach(struct merge_cursor *cursor) {
    for (uint32_t i = 0; cursor->files_state == MERGE_FILES_BEHIND && i < SKIPPED_KEYS_MAX; i++) {
        if (files_compare(cursor, &cursor->key) > 0) return STATUS_OK;
        const enum status status = sources_next(cursor);
        if (status != STATUS_OK) return status;
    }
    if (cursor->files_state != MERGE_FILES_LEVEL) {
        const struct slice key = arena_copy(cursor->key.arena, buffer_slice(&cursor->key));
        sources_open(cursor, merge_range_after(cursor->range, key));
    }
    return sources_next(cursor);
}

/* Returns OK if the next entry comes from the files, and END if they have none in this gap. */
static enum status files_next(struct merge_cursor *cursor) {
    if (cursor->files_state == MERGE_FILES_ENDED) return STATUS_END;
    if (!cursor->is_in_gap) {
        if (cursor->files_state != MERGE_FILES_CLOSED) cursor->files_state = MERGE_FILES_BEHIND;
        return STATUS_END;
    }
    if (cursor->files_state != MERGE_FILES_AHEAD) {
        const enum status status = files_reach(cursor);
        if (status == STATUS_END) cursor->files_state = MERGE_FILES_ENDED;
        if (status != STATUS_OK) return status;
    }
    const int order =
        cursor->resident_key.size == 0 ? -1 : files_compare(cursor, &cursor->resident_key);
    cursor->files_state = order > 0 ? MERGE_FILES_AHEAD : MERGE_FILES_LEVEL;
    return order < 0 ? STATUS_OK : STATUS_END;
}

/* ---- the merge ---- */

enum status merge_cursor_next(struct merge_cursor *cursor) {
    if (cursor->has_passed_resident) resident_advance(cursor);
    const enum status status = files_next(cursor);
    const bool is_resident = status == STATUS_END && cursor->resident_key.size > 0;
    if (status != STATUS_OK && !is_resident) return status;
    struct buffer key = cursor->previous_key;
    buffer_replace(&key,
                   is_resident ? buffer_slice(&cursor->resident_key) : cursor->history.key.bytes);
    cursor->previous_key = cursor->key;
    cursor->key = key;
    cursor->row = is_resident ? ordered_row(&cursor->resident) : MEMORY_NONE;
    cursor->has_passed_resident = is_resident;
    return STATUS_OK;
}

struct slice merge_cursor_newest(const struct merge_cursor *cursor) {
    if (cursor->row == MEMORY_NONE) return cursor->history.versions[0].value;
    const struct memory *memory = fragment_memory(cursor->fragment);
    return version_row(version_at(memory, row_at(memory, cursor->row)->newest));
}

struct slice merge_cursor_primary_key(const struct merge_cursor *cursor,
                                      const struct lsm_version *version) {
    const struct lsm_key *key = &cursor->history.key;
    return cursor->index == 0 ? key->bytes : entry_primary_key(key, version);
}
