/* cursor.c: merges the runs of a tree, from blocks in the cache.
 *
 * A range becomes a half-open interval of full keys, and a lookup is the interval of one key. On
 * entering a block, a cursor finds the span of its entries that meet the interval. It thus compares
 * no entry with a bound, and reads no block beyond one.
 *
 * A run advances only when the next key is asked for. The caller therefore gets every key that the
 * cached blocks have before it has to wait.
 *
 * A flush may have had to keep very many versions of a hot row. A scan looks such a key up, which
 * stops at the oldest live snapshot, and then seeks past it.
 */
#include "storage/lsm/cursor.h"

#include "base/grow.h"
#include "storage/lsm/filter_page.h"
#include "storage/lsm/sorted_block.h"
#include "storage/lsm/view.h"

/* After this many versions of a key, a scan turns to a lookup, and a lookup reads ahead. */
#define LONG_HISTORY_COUNT  64
#define PORTION_BLOCK_COUNT 32
#define UNEXPIRED_FILES_MAX 256 /* One cursor skips at most this many files of a run. */
/* So many dead keys in a row are worth a dead range. A wide row counts as several. */
#define DEAD_WORK_MIN       16
#define DEAD_BYTES_PER_WORK 256

/* The indexes that are left to visit. */
struct span {
    uint32_t begin, end;
};

struct run_cursor {
    const struct sorted_run *run;
    struct span files, spans[DEPTH_COUNT];
    struct sorted_file *file; /* It is NULL before the first entry. */
    const struct sorted_block *blocks[DEPTH_COUNT];
    uint64_t block_offsets[DEPTH_COUNT];
    struct buffer key;
    struct file_entry entry;
    uint32_t age;
};

struct lsm_cursor {
    struct block_cache *cache;
    struct lsm_tree *tree; /* It is NULL in a lookup, and in a scan of all versions. */
    uint64_t oldest;       /* With a tree, the oldest snapshot that the caller may use. */
    /* If the cursor skips dead keys, it has returned only those since this end of its interval.
     * It is empty after a live key. */
    struct slice dead_from;
    uint32_t dead_work;
    bool skips_dead;
    struct arena *arena;
    struct slice lower, upper; /* The interval includes `lower` and excludes `upper`. */
    struct slice prefix;       /* The key space and the filter prefix, or nothing. */
    uint64_t prefix_hash;
    bool is_backward, is_long;
    uint32_t wanted_count;
    enum lsm_passing passing;
    struct lsm_heads heads;
    /* The runs that have not ended. The first stale_count of them have yet to advance, and the
     * others are in the order of their entries. */
    struct run_cursor **runs;
    uint32_t run_count, stale_count;
    struct lsm_version *versions;
    uint32_t version_count, version_capacity;
};

/* ---- one run ---- */

static bool span_is_empty(struct span span) { return span.begin >= span.end; }

static uint32_t span_take(const struct lsm_cursor *cursor, struct span *span) {
    return cursor->is_backward ? --span->end : span->begin++;
}

/* Returns the files of a run that meet the interval. */
static struct span files_in_range(const struct lsm_cursor *cursor, const struct sorted_run *run) {
    const uint32_t begin = sorted_run_find(run, cursor->lower);
    uint32_t end = begin;
    if (end < run->count && slice_compare(run->files[end]->last_key, cursor->upper) < 0)
        end = sorted_run_find(run, cursor->upper);
    if (end < run->count && slice_compare(run->files[end]->first_key, cursor->upper) < 0) end++;
    return (struct span){begin, end};
}

static uint32_t passed_states(const struct lsm_cursor *cursor) {
    if (cursor->passing == LSM_PASS_ALL) return UINT32_MAX;
    return BIT(HOLE_FILLED) | (cursor->passing == LSM_PASS_LOST ? BIT(HOLE_LOST) : 0);
}

/* Returns whether a block is known to be unreadable, and the cursor can do without it. */
static bool block_is_passed(const struct lsm_cursor *cursor, const struct sorted_file *file,
                            uint64_t offset) {
    const uint32_t first = sorted_file_hole_at(file, offset);
    for (uint32_t i = first; i < file->hole_count && file->holes[i].offset == offset; i++) {
        const struct file_hole *hole = &file->holes[i];
        if ((passed_states(cursor) & BIT(hole->state)) == 0 &&
            slice_compare(hole->lower, cursor->upper) < 0 &&
            slice_compare(cursor->lower, hole->upper) < 0)
            return false;
    }
    return first < file->hole_count;
}

/* Returns END if the filter shows that the interval has no key in this file or a later one. */
static enum status filter_check(const struct lsm_cursor *cursor, struct sorted_file *file) {
    const struct sorted_block *root, *page;
    enum status status = block_cache_get(cursor->cache, file, &file->root, BLOCK_FOR_INDEX, &root);
    if (status != STATUS_OK) return status;
    const uint32_t section = sorted_block_find(root, cursor->lower, 0);
    if (section == root->count) return block_cache_report_damage(cursor->cache, file);
    const struct block_reference filter = sorted_block_filter(root, section);
    status = block_cache_get(cursor->cache, file, &filter, BLOCK_FOR_INDEX, &page);
    if (status == STATUS_NOT_CACHED) {
        /* The index page follows the filter page, so it costs no second read. */
        const struct block_reference index = sorted_block_child(root, section);
        block_cache_prefetch(cursor->cache, file, &index, BLOCK_FOR_INDEX);
    }
    if (status != STATUS_OK) return status;
    if (filter_page_may_contain(page->bytes, cursor->prefix_hash)) return STATUS_OK;
    /* If the separator has the prefix, the keys may begin in the next section. */
    return sorted_block_key_has_prefix(root, section, cursor->prefix) ? STATUS_OK : STATUS_END;
}

/* Returns whether the index page has all that the cursor needs of a data block (SORTED-BLOCK-2).
 * It may overwrite the run's entry, and has then put the block's entry there. */
static bool block_is_unneeded(const struct lsm_cursor *cursor, struct run_cursor *run,
                              uint32_t index) {
    return cursor->heads.suffices != NULL && run->file->hole_count == 0 &&
           sorted_block_repeated(run->blocks[DEPTH_INDEX], index, &run->key, &run->entry) &&
           (slice_compare(run->entry.full_key, cursor->upper) >= 0 ||
            cursor->heads.suffices(cursor->heads.context, file_entry_key(&run->entry).bytes,
                                   run->entry.version.value));
}

/* Requests the data blocks that follow `current`. A scan does so after a miss. A long one also does
 * at the start of each portion, so that the disk works while it consumes the blocks that it has. */
static void read_ahead(const struct lsm_cursor *cursor, struct run_cursor *run,
                       const struct block_reference *current, enum status status) {
    const uint64_t bytes_max = block_cache_read_ahead_bytes(cursor->cache);
    struct span rest = run->spans[DEPTH_INDEX];
    const uint32_t index = cursor->is_backward ? rest.end : rest.begin;
    if (status == STATUS_OK && (!cursor->is_long || index % PORTION_BLOCK_COUNT != 0)) return;
    uint64_t entry_count = current->entry_count / 2 + 1;
    for (uint64_t bytes = 0; !span_is_empty(rest);) {
        if (!cursor->is_long && entry_count >= cursor->wanted_count) return;
        const uint32_t child = span_take(cursor, &rest);
        if (block_is_unneeded(cursor, run, child)) continue;
        const struct block_reference next = sorted_block_child(run->blocks[DEPTH_INDEX], child);
        bytes += next.plain_size;
        if (bytes > bytes_max) return;
        entry_count += next.entry_count;
        block_cache_prefetch(cursor->cache, run->file, &next,
                             cursor->is_long ? BLOCK_FOR_SCAN : BLOCK_FOR_LOOKUP);
    }
}

/* Returns whether the survey has found the run's block at this depth unreadable, or one above it.
 * The survey cannot descend below an unreadable block, but a cursor can while the cache has it. */
static bool block_is_in_hole(const struct run_cursor *run, enum block_depth depth) {
    for (enum block_depth above = DEPTH_ROOT; above <= depth; above++)
        if (sorted_file_hole_at(run->file, run->block_offsets[above]) < run->file->hole_count)
            return true;
    return false;
}

static enum status block_enter(const struct lsm_cursor *cursor, struct run_cursor *run,
                               const struct block_reference *reference, enum block_depth depth) {
    if (run->file->hole_count > 0 && block_is_passed(cursor, run->file, reference->offset))
        return STATUS_OK;
    run->block_offsets[depth] = reference->offset;
    enum block_use use = BLOCK_FOR_INDEX;
    if (depth == DEPTH_DATA) use = cursor->is_long ? BLOCK_FOR_SCAN : BLOCK_FOR_LOOKUP;
    const enum status status =
        block_cache_get(cursor->cache, run->file, reference, use, &run->blocks[depth]);
    if (depth == DEPTH_DATA && status != STATUS_DAMAGED) read_ahead(cursor, run, reference, status);
    if (status == STATUS_DAMAGED) {
        run->file->is_surveyed &= block_is_in_hole(run, depth);
        block_cache_note_failure(cursor->cache, run->file->number, full_key_space(cursor->lower));
    }
    if (status != STATUS_OK) return status;
    const struct sorted_block *block = run->blocks[depth];
    struct span *span = &run->spans[depth];
    span->begin = sorted_block_find(block, cursor->lower, 0);
    span->end = sorted_block_find(block, cursor->upper, span->begin);
    /* The first child whose separator is beyond the interval may still begin within it. */
    if (depth != DEPTH_DATA && span->end < block->count) span->end++;
    return STATUS_OK;
}

/* Enters one block on the way to the run's next entry. */
static enum status run_descend(const struct lsm_cursor *cursor, struct run_cursor *run) {
    for (enum block_depth depth = DEPTH_DATA; depth > DEPTH_ROOT; depth--) {
        struct span *span = &run->spans[depth - 1];
        if (span_is_empty(*span)) continue;
        const struct block_reference child =
            sorted_block_child(run->blocks[depth - 1], span_take(cursor, span));
        return block_enter(cursor, run, &child, depth);
    }
    if (span_is_empty(run->files)) return STATUS_END;
    if (run->file == NULL && cursor->prefix.size > 0) {
        const enum status status = filter_check(cursor, run->run->files[run->files.begin]);
        /* A filter only saves reads, so the search goes on without a damaged one. */
        if (status != STATUS_OK && status != STATUS_DAMAGED) return status;
    }
    run->file = run->run->files[span_take(cursor, &run->files)];
    return block_enter(cursor, run, &run->file->root, DEPTH_ROOT);
}

/* Takes the next entry from the index page instead of its data block, if that suffices. */
static bool run_pass_block(const struct lsm_cursor *cursor, struct run_cursor *run) {
    struct span rest = run->spans[DEPTH_INDEX];
    while (!span_is_empty(rest) && block_is_unneeded(cursor, run, span_take(cursor, &rest))) {
        run->spans[DEPTH_INDEX] = rest;
        if (slice_compare(run->entry.full_key, cursor->upper) < 0) return true;
    }
    return false;
}

static inline enum status run_next(const struct lsm_cursor *cursor, struct run_cursor *run) {
    struct span *span = &run->spans[DEPTH_DATA];
    do {
        while (span_is_empty(*span)) {
            if (run_pass_block(cursor, run)) return STATUS_OK;
            const enum status status = run_descend(cursor, run);
            if (status != STATUS_OK) return status;
        }
        sorted_block_entry(run->blocks[DEPTH_DATA], span_take(cursor, span), &run->key,
                           &run->entry);
    } while (run->file->hole_count > 0 && /* LSM-HOLE-1 */
             sorted_file_hole_has(run->file, run->entry.full_key, passed_states(cursor)));
    return STATUS_OK;
}

/* ---- versions ---- */

static inline void version_push(struct lsm_cursor *cursor, const struct lsm_version *version) {
    cursor->versions = array_grow(cursor->arena, cursor->versions, cursor->version_count,
                                  &cursor->version_capacity, sizeof *version);
    cursor->versions[cursor->version_count++] = *version;
}

/* Appends the run's versions of its current key, newest first. A forward cursor stops after the
 * first one whose timestamp is not above `oldest`. Returns TOO_LARGE if a lookup is better. */
static enum status versions_collect(struct lsm_cursor *cursor, struct run_cursor *run,
                                    uint64_t oldest) {
    const struct file_entry *entry = &run->entry;
    uint32_t low = cursor->version_count;
    version_push(cursor, &entry->version);
    while (cursor->is_backward ? entry->has_newer
                               : entry->has_older && entry->version.timestamp > oldest) {
        if (cursor->version_count >= LONG_HISTORY_COUNT) {
            if (cursor->tree != NULL) return STATUS_TOO_LARGE;
            cursor->is_long = true;
        }
        const enum status status = run_next(cursor, run);
        if (status == STATUS_END) return block_cache_report_damage(cursor->cache, run->file);
        if (status != STATUS_OK) return status;
        version_push(cursor, &entry->version);
    }
    if (!cursor->is_backward) return STATUS_OK;
    for (uint32_t high = cursor->version_count - 1; low < high; low++, high--) {
        const struct lsm_version version = cursor->versions[low];
        cursor->versions[low] = cursor->versions[high];
        cursor->versions[high] = version;
    }
    return STATUS_OK;
}

/* Removes the shadowed versions (LSM-ENTRY-2), and returns the others. */
static inline struct lsm_history history_of(struct lsm_cursor *cursor, struct lsm_key key) {
    struct lsm_version *versions = cursor->versions;
    uint32_t count = 1;
    for (uint32_t i = 1; i < cursor->version_count; i++)
        if (versions[i].timestamp < versions[count - 1].timestamp) versions[count++] = versions[i];
    return (struct lsm_history){key, versions, count};
}

/* Returns the least full key that lies after a bound. */
static struct slice key_after(uint64_t space, struct lsm_bound bound, struct arena *arena) {
    size_t size = FULL_KEY_SPACE_BYTES + bound.key.size;
    uint8_t *key = arena_alloc(arena, size + 1), *at = key + FULL_KEY_SPACE_BYTES;
    store_be64(key, space);
    slice_copy_to(&at, bound.key);
    switch (bound.side) {
    case LSM_BEFORE: break;
    case LSM_AFTER: key[size++] = 0; break;
    case LSM_AFTER_PREFIX:
        while (size > 1 && key[size - 1] == UINT8_MAX) size--;
        key[size - 1]++;
        break;
    }
    return slice_of(key, size);
}

/* ---- lookups ---- */

/* Requests the roots and filters of the runs from `age` on, up to one that seems to have the
 * key. */
static void filters_request(const struct lsm_cursor *cursor, const struct lsm_view *view,
                            uint32_t age) {
    for (; age < view->run_count; age++) {
        const struct span files = files_in_range(cursor, &view->runs[age]);
        if (span_is_empty(files)) continue;
        if (filter_check(cursor, view->runs[age].files[files.begin]) == STATUS_OK) return;
    }
}

enum status lsm_view_get(const struct lsm_view *view, const struct lsm_key *key,
                         uint64_t oldest_snapshot, struct arena *arena,
                         struct lsm_history *history_out) {
    struct lsm_cursor cursor = {.cache = view->cache, .arena = arena};
    cursor.upper = key_after(key->space, (struct lsm_bound){key->bytes, LSM_AFTER}, arena);
    cursor.lower = slice_part(cursor.upper, 0, cursor.upper.size - 1);
    cursor.prefix = slice_part(cursor.lower, 0, FULL_KEY_SPACE_BYTES + key->prefix_size);
    cursor.prefix_hash = hash_bytes(cursor.prefix);
    for (uint32_t age = 0; age < view->run_count; age++) {
        const struct span files = files_in_range(&cursor, &view->runs[age]);
        if (span_is_empty(files)) continue;
        struct run_cursor run = {.run = &view->runs[age], .files = files, .key = buffer_of(arena)};
        enum status status = run_next(&cursor, &run);
        if (status == STATUS_END) continue;
        if (status == STATUS_NOT_CACHED && run.file == NULL)
            filters_request(&cursor, view, age + 1);
        if (status == STATUS_OK) status = versions_collect(&cursor, &run, oldest_snapshot);
        if (status != STATUS_OK) return status;
        if (run.entry.version.timestamp <= oldest_snapshot) break;
    }
    if (cursor.version_count == 0) return STATUS_NOT_FOUND;
    const struct slice copy = slice_part(cursor.lower, FULL_KEY_SPACE_BYTES, key->bytes.size);
    *history_out = history_of(&cursor, (struct lsm_key){key->space, copy, key->prefix_size});
    return STATUS_OK;
}

/* ---- scans ---- */

/* Narrows the interval to the keys with a prefix, so that the filter of its first section
 * decides. */
static void prefix_set(struct lsm_cursor *cursor, uint64_t space, struct slice prefix) {
    cursor->prefix = key_after(space, (struct lsm_bound){prefix, LSM_BEFORE}, cursor->arena);
    cursor->prefix_hash = hash_bytes(cursor->prefix);
    if (slice_compare(cursor->lower, cursor->prefix) < 0) cursor->lower = cursor->prefix;
}

static bool file_may_have_expired(const struct sorted_file *file, const struct lsm_range *range) {
    const struct listed_space part = sorted_file_space(file, range->space);
    if (part.entry_count == part.tombstone_count) return false;
    return part.expiry.slot_number != range->expired.slot_number ||
           (part.expiry.value != 0 && part.expiry.value <= range->expired.value);
}

/* It skips a key range and not single files, because those may hide expired rows in older ones. */
static void unexpired_skip(struct lsm_cursor *cursor, const struct lsm_view *view,
                           const struct lsm_range *range) {
    struct slice first = cursor->upper;
    for (uint32_t age = 0; age < view->run_count; age++) {
        const struct span files = files_in_range(cursor, &view->runs[age]);
        for (uint32_t i = files.begin; i < files.end; i++) {
            const struct sorted_file *file = view->runs[age].files[i];
            if (slice_compare(file->first_key, first) >= 0) break;
            if (i - files.begin == UNEXPIRED_FILES_MAX || file_may_have_expired(file, range))
                first = file->first_key;
        }
    }
    if (slice_compare(first, cursor->lower) > 0) cursor->lower = first;
}

static void runs_open(struct lsm_cursor *cursor, const struct lsm_view *view) {
    struct arena *arena = cursor->arena;
    cursor->run_count = cursor->stale_count = 0;
    if (slice_compare(cursor->lower, cursor->upper) >= 0) return;
    cursor->runs = arena_alloc(arena, view->run_count * sizeof(struct run_cursor *));
    for (uint32_t age = 0; age < view->run_count; age++) {
        const struct span files = files_in_range(cursor, &view->runs[age]);
        if (span_is_empty(files)) continue;
        struct run_cursor *run = arena_alloc(arena, sizeof *run);
        *run = (struct run_cursor){
            .run = &view->runs[age], .files = files, .key = buffer_of(arena), .age = age};
        cursor->runs[cursor->run_count++] = run;
    }
    cursor->stale_count = cursor->run_count;
}

struct lsm_cursor *lsm_view_cursor(const struct lsm_view *view, const struct lsm_range *range,
                                   struct arena *arena) {
    struct lsm_cursor *cursor = arena_alloc(arena, sizeof *cursor);
    *cursor = (struct lsm_cursor){.cache = view->cache,
                                  .arena = arena,
                                  .is_backward = range->is_backward,
                                  .is_long = range->is_long,
                                  .wanted_count = range->wanted_count,
                                  .passing = range->passing,
                                  .heads = range->heads};
    cursor->lower = key_after(range->space, range->lower, arena);
    cursor->upper = key_after(range->space, range->upper, arena);
    if (range->prefix.size > 0) prefix_set(cursor, range->space, range->prefix);
    if (range->expired.slot_number != 0 && !range->is_backward) unexpired_skip(cursor, view, range);
    runs_open(cursor, view);
    return cursor;
}

static bool run_precedes(const struct lsm_cursor *cursor, const struct run_cursor *a,
                         const struct run_cursor *b) {
    const int order = slice_compare(a->entry.full_key, b->entry.full_key);
    return order != 0 ? (order > 0) == cursor->is_backward : a->age < b->age;
}

/* Advances the stale runs. It goes on after a miss, so that all of them request their blocks. */
static enum status runs_advance(struct lsm_cursor *cursor) {
    struct run_cursor **runs = cursor->runs;
    bool has_missed = false;
    while (cursor->stale_count > 0) {
        uint32_t at = --cursor->stale_count;
        struct run_cursor *run = runs[at];
        const enum status status = run_next(cursor, run);
        if (status == STATUS_DAMAGED) return status;
        for (; at + 1 < cursor->run_count; at++) {
            if (status == STATUS_OK && run_precedes(cursor, run, runs[at + 1])) break;
            runs[at] = runs[at + 1];
        }
        runs[at] = run;
        if (status != STATUS_OK) cursor->run_count--;
        if (status == STATUS_NOT_CACHED) has_missed = true;
    }
    if (has_missed) return STATUS_NOT_CACHED;
    return cursor->run_count == 0 ? STATUS_END : STATUS_OK;
}

/* Returns the versions of a key back to the oldest live snapshot, and moves the cursor past it. */
static enum status long_history_pass(struct lsm_cursor *cursor, struct lsm_key key,
                                     struct lsm_history *history_out) {
    const struct lsm_view view = lsm_tree_view(cursor->tree);
    const enum status status =
        lsm_view_get(&view, &key, cursor->oldest, cursor->arena, history_out);
    if (status == STATUS_NOT_FOUND)
        return block_cache_report_damage(cursor->cache, cursor->runs[0]->file);
    const struct lsm_bound past = {key.bytes, cursor->is_backward ? LSM_BEFORE : LSM_AFTER};
    *(cursor->is_backward ? &cursor->upper : &cursor->lower) =
        key_after(key.space, past, cursor->arena);
    runs_open(cursor, &view);
    return status;
}

static inline enum status key_next(struct lsm_cursor *cursor, struct lsm_history *history_out) {
    enum status status = runs_advance(cursor);
    if (status != STATUS_OK) return status;
    const struct file_entry *first = &cursor->runs[0]->entry;
    cursor->version_count = 0;
    do {
        status = versions_collect(cursor, cursor->runs[cursor->stale_count++], 0);
        if (status == STATUS_TOO_LARGE)
            return long_history_pass(cursor, file_entry_key(first), history_out);
        if (status != STATUS_OK) return status;
    } while (cursor->stale_count < cursor->run_count &&
             slice_equal(cursor->runs[cursor->stale_count]->entry.full_key, first->full_key));
    *history_out = history_of(cursor, file_entry_key(first));
    return STATUS_OK;
}

/* ---- dead keys (DEAD-RANGES-1) ---- */

/* Moves the cursor past the dead range that has the keys from `lower` to `upper`, if any. */
static void dead_skip(struct lsm_cursor *cursor, struct slice lower, struct slice upper) {
    const struct dead_range *range =
        dead_ranges_add(lsm_tree_dead_ranges(cursor->tree), lower, upper,
                        cursor->dead_work >= DEAD_WORK_MIN ? DEAD_RANGE_NEW : DEAD_RANGE_KNOWN);
    if (range == NULL) return;
    const struct slice end = dead_key_slice(cursor->is_backward ? &range->lower : &range->upper);
    if (cursor->is_backward ? slice_compare(end, lower) >= 0 : slice_compare(end, upper) <= 0)
        return;
    *(cursor->is_backward ? &cursor->upper : &cursor->lower) = arena_copy(cursor->arena, end);
    const struct lsm_view view = lsm_tree_view(cursor->tree);
    runs_open(cursor, &view);
}

static void dead_note(struct lsm_cursor *cursor, const struct lsm_history *history) {
    if (!lsm_version_is_dead(&history->versions[0], cursor->oldest)) {
        cursor->dead_from = SLICE_EMPTY;
        cursor->dead_work = 0;
        return;
    }
    const struct slice next = key_after(
        history->key.space, (struct lsm_bound){history->key.bytes, LSM_AFTER}, cursor->arena);
    const struct slice key = slice_part(next, 0, next.size - 1);
    if (cursor->dead_from.size == 0) cursor->dead_from = cursor->is_backward ? next : key;
    const size_t size = history->versions[history->version_count - 1].value.size;
    cursor->dead_work += 1 + (uint32_t)(size / DEAD_BYTES_PER_WORK);
    dead_skip(cursor, cursor->is_backward ? key : cursor->dead_from,
              cursor->is_backward ? cursor->dead_from : next);
}

enum status lsm_cursor_next(struct lsm_cursor *cursor, struct lsm_history *history_out) {
    const enum status status = key_next(cursor, history_out);
    if (cursor->skips_dead && status == STATUS_OK) dead_note(cursor, history_out);
    return status;
}

/* ---- trees and tickets ---- */

enum status lsm_get(struct lsm_tree *tree, const struct lsm_key *key, uint64_t oldest_snapshot,
                    struct arena *arena, struct lsm_history *history_out) {
    const struct lsm_view view = lsm_tree_view(tree);
    return lsm_view_get(&view, key, oldest_snapshot, arena, history_out);
}

struct lsm_cursor *lsm_cursor_open(struct lsm_tree *tree, const struct lsm_range *range,
                                   struct arena *arena) {
    const struct lsm_view view = lsm_tree_view(tree);
    struct lsm_cursor *cursor = lsm_view_cursor(&view, range, arena);
    if (range->passing != LSM_PASS_FILLED) return cursor;
    const struct lsm_horizon horizon = lsm_tree_horizon(tree);
    cursor->tree = tree;
    cursor->oldest = lsm_horizon_oldest(&horizon);
    if (range->point != 0) cursor->oldest = MIN(cursor->oldest, range->point);
    /* Without restore points, a compaction removes the keys instead (SWEEP-2). */
    cursor->skips_dead = range->skips_dead && horizon.points.count > 0;
    if (!cursor->skips_dead) return cursor;
    cursor->dead_from = range->is_backward ? cursor->upper : cursor->lower;
    dead_skip(cursor, cursor->dead_from, cursor->dead_from);
    return cursor;
}

void lsm_set_class(struct lsm *lsm, enum work_class work_class) {
    block_cache_set_class(lsm_block_cache(lsm), work_class);
}

enum work_class lsm_ticket_class(uint64_t ticket) { return block_cache_ticket_class(ticket); }

uint64_t lsm_ticket(struct lsm *lsm) { return block_cache_ticket(lsm_block_cache(lsm)); }

bool lsm_ticket_is_served(const struct lsm *lsm, uint64_t ticket) {
    return block_cache_is_served(lsm_block_cache(lsm), ticket);
}

bool lsm_may_prefetch(const struct lsm *lsm) { return block_cache_has_room(lsm_block_cache(lsm)); }

uint64_t lsm_failed_file(const struct lsm *lsm) {
    return block_cache_counters(lsm_block_cache(lsm))->failed_file;
}

uint64_t lsm_failed_space(const struct lsm *lsm) {
    return block_cache_counters(lsm_block_cache(lsm))->failed_space;
}

enum status lsm_fail_space(struct lsm *lsm, uint64_t space) {
    block_cache_note_failure(lsm_block_cache(lsm), 0, space);
    return STATUS_DAMAGED;
}
