/* fragment_repair.c: reads and applies patches (R13), and omits lost rows from scans (R17).
 *
 * The first of these that applies gives the versions of a key in a hole:
 *
 *     The row is resident.            Memory has them (L1).
 *     The key lies in no gap.         There are none (L5).
 *     The patch knows the key.        The files have those that are newer than all holes, and the
 *                                     patch has the others.
 *
 * A patch without losses also knows the keys that it lacks, which have no row. One with losses
 * knows that only of the rows that are newer than those losses.
 *
 * A patch may lack a resident row, because its source has given up the row's bucket (E4).
 * The counts still include that row, so the files must get it back too.
 */
#include "storage/rows/fragment_repair.h"

#include "base/grow.h"
#include "base/planted.h"
#include "row/format/stub.h"
#include "storage/rows/fragment_private.h"
#include "storage/rows/merge_cursor.h"

#define PATCH_BYTES       (256 * KIB)
#define HISTORY_BYTES_MAX (8 * MIB)
#define VERSION_BYTES_MAX 24 /* without its row */

struct space_use fragments_find_space(const struct fragments *fragments, uint64_t space) {
    for (uint32_t i = 0; space != 0 && i < fragments->place_count; i++) {
        const struct fragment *fragment = fragment_at(fragments, fragments->places[i].slot);
        for (uint32_t index = 0; index < fragment->index_count; index++)
            if (fragment->indexes[index].space == space)
                return (struct space_use){fragment->table_id, index};
    }
    return (struct space_use){0};
}

/* ---- lists of versions ---- */

struct version_list {
    struct arena *arena;
    struct lsm_version *items;
    uint32_t count, capacity;
};

/* Adds an older version, unless it is shadowed (LSM-ENTRY-2). */
static void versions_add(struct version_list *list, struct lsm_version version) {
    if (list->count > 0 && version.timestamp >= list->items[list->count - 1].timestamp) return;
    list->items =
        array_grow(list->arena, list->items, list->count, &list->capacity, sizeof version);
    list->items[list->count++] = version;
}

static struct lsm_history history_of(struct slice key, const struct version_list *list) {
    return (struct lsm_history){{.bytes = key}, list->items, list->count};
}

struct lsm_history row_committed_history(const struct fragment *fragment, uint32_t row,
                                         struct arena *arena) {
    const struct memory *memory = fragment_memory(fragment);
    struct version_list list = {.arena = arena};
    for (uint32_t at = row_at(memory, row)->newest; at != MEMORY_NONE;) {
        const struct version *version = version_at(memory, at);
        if (!version_is_pending(version))
            versions_add(&list,
                         (struct lsm_version){version_timestamp(version), version_position(version),
                                              version_row(version), version_is_tombstone(version)});
        at = version_older(version);
    }
    return history_of(row_key(row_at(memory, row)), &list);
}

static struct lsm_version version_read(struct reader *rows) {
    struct lsm_version version = {.timestamp = reader_varint(rows)};
    version.position = reader_varint(rows);
    version.value = reader_slice(rows);
    version.is_tombstone = version.value.size == 0;
    return version;
}

static struct lsm_range range_of(const struct fragment *fragment, struct lsm_interval keys,
                                 enum lsm_passing passing) {
    return (struct lsm_range){
        .space = fragment->indexes[0].space,
        .lower = {keys.lower, LSM_BEFORE},
        .upper = {keys.upper, keys.upper.size == 0 ? LSM_AFTER_PREFIX : LSM_BEFORE},
        .is_long = true,
        .passing = passing};
}

static struct slice key_after(struct slice key, struct arena *arena) {
    struct buffer after = buffer_of(arena);
    buffer_append(&after, key);
    buffer_append_byte(&after, 0);
    return buffer_slice(&after);
}

/* Returns DAMAGED if a hole may have a version of the cold key that the snapshot or a later one
 * needs. A newer file or the hole's Bloom filter can rule that out. Otherwise OK or NOT_CACHED. */
static enum status key_check(const struct fragment *fragment, struct slice key, uint64_t snapshot,
                             struct arena *arena) {
    struct lsm_history history;
    const enum status status = cold_row_get(fragment, key, snapshot, arena, &history);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static uint64_t oldest_snapshot(const struct fragment *fragment) {
    const struct fragment_horizon horizon = fragment_tree_horizon(fragment);
    return horizon.snapshot_count == 0 ? horizon.complete_below
                                       : MIN(horizon.snapshots[0], horizon.complete_below);
}

struct lsm_loss fragment_loss_of(const struct fragment *fragment, struct lsm_interval *keys_io,
                                 const struct lsm_loss *peer, struct arena *arena) {
    struct lsm_loss loss =
        lsm_interval_cut(fragment->owner->tree, fragment->indexes[0].space, keys_io, peer, arena);
    /* A row that a repair took from memory has only the low bits of its position (VERSION-5). */
    if (loss.position != 0 && loss.written > POSITION_MASK) loss.position = loss.written;
    return loss;
}

/* ---- reading a patch ---- */

static void history_encode(const struct fragment *fragment, const struct lsm_history *history,
                           struct buffer *rows, struct fragment_patch *patch) {
    const struct fragment_horizon horizon = fragment_tree_horizon(fragment);
    const uint32_t needed_count = history_needed_count(history, &horizon);
    uint32_t count = 0;
    for (size_t bytes = 0; count < needed_count && bytes < HISTORY_BYTES_MAX; count++)
        bytes += VERSION_BYTES_MAX + history->versions[count].value.size;
    if (count < needed_count)
        patch->history_start = MAX(patch->history_start, history->versions[count - 1].timestamp);
    buffer_append_sized(rows, history->key.bytes);
    buffer_append_varint(rows, count);
    for (uint32_t i = 0; i < count; i++) {
        buffer_append_varint(rows, history->versions[i].timestamp);
        buffer_append_varint(rows, history->versions[i].position);
        buffer_append_sized(rows, history->versions[i].value);
    }
}

/* Replaces the readable versions of a cold row in a hole by the certain ones. Returns DAMAGED if
 * there are none. */
static enum status history_confirm(const struct fragment *fragment, struct fragment_patch *patch,
                                   struct arena *arena, struct lsm_history *history_io) {
    const struct slice key = history_io->key.bytes;
    const uint64_t oldest = oldest_snapshot(fragment);
    enum status status = cold_row_get(fragment, key, oldest, arena, history_io);
    if (status != STATUS_DAMAGED) return status;
    if (history_io->versions[0].position <= patch->loss.position) {
        status = cold_row_get(fragment, key, TIMESTAMP_MAX, arena, history_io);
        if (status != STATUS_OK) return status;
    }
    const struct lsm_version *newest = &history_io->versions[0];
    history_io->version_count = 1;
    if (newest->timestamp <= oldest) return STATUS_OK;
    if (!patch->may_shorten) {
        patch->loss.position = MAX(patch->loss.position, newest->position);
        return STATUS_DAMAGED;
    }
    patch->history_start = MAX(patch->history_start, newest->timestamp);
    return STATUS_OK;
}

/* Returns whether the key lies in one of the buckets. NULL stands for all of them. */
static bool key_is_in_buckets(const struct fragment *fragment, const struct bucket_set *buckets,
                              struct slice key) {
    return buckets == NULL || bucket_set_has(buckets, fragment_bucket_of(fragment->schema, key));
}

/* Adds the cursor's row to the patch, unless it is uncertain or awaits its purge. */
static enum status patch_add_row(struct fragment *fragment, const struct merge_cursor *cursor,
                                 struct buffer *rows, struct fragment_patch *patch) {
    if (!key_is_in_buckets(fragment, patch->buckets, buffer_slice(&cursor->key))) return STATUS_OK;
    struct lsm_history history = cursor->history;
    enum status status = STATUS_OK;
    if (cursor->row != MEMORY_NONE)
        history = row_committed_history(fragment, cursor->row, rows->arena);
    else if (patch->loss.position != 0)
        status = history_confirm(fragment, patch, rows->arena, &history);
    if (status == STATUS_OK) history_encode(fragment, &history, rows, patch);
    return status == STATUS_DAMAGED ? STATUS_OK : status;
}

static bool loss_has_holes(const struct lsm_loss *loss) {
    return loss->written != 0 || loss->ignored_timestamp != 0;
}

static enum status patch_fill(struct fragment *fragment, uint32_t budget, struct arena *arena,
                              struct fragment_patch *patch) {
    const struct lsm_range range = range_of(
        fragment, patch->keys, loss_has_holes(&patch->loss) ? LSM_PASS_ALL : LSM_PASS_FILLED);
    struct merge_cursor cursor;
    merge_cursor_open(&cursor, fragment, 0, &range, arena);
    struct buffer rows = buffer_of(arena), last = buffer_of(arena);
    enum status status = STATUS_OK;
    for (; status == STATUS_OK && budget > 0 && rows.size < PATCH_BYTES; budget--) {
        status = merge_cursor_next(&cursor);
        /* A patch with losses needs all tombstones, which the cursor skips outside the gaps. */
        if (patch->loss.position != 0 && !cursor.is_in_gap && last.size > 0) {
            status = STATUS_OK;
            break;
        }
        if (status == STATUS_OK) status = patch_add_row(fragment, &cursor, &rows, patch);
        if (status == STATUS_OK) buffer_replace(&last, buffer_slice(&cursor.key));
    }
    if (status != STATUS_END && last.size == 0) return status;
    if (status != STATUS_END) patch->keys.upper = key_after(buffer_slice(&last), arena);
    patch->rows = buffer_slice(&rows);
    return STATUS_OK;
}

enum status fragment_read_patch(struct fragment *fragment, uint32_t budget, struct arena *arena,
                                struct fragment_patch *patch_io) {
    if (fragment->residency == RESIDENCY_BULK) return STATUS_BUSY;
    const struct lsm_loss loss =
        fragment_loss_of(fragment, &patch_io->keys, &patch_io->wanted, arena);
    /* Even in a hole, the rows may be resident, or the block may be readable again. */
    enum status status = patch_fill(fragment, budget, arena, patch_io);
    if (status != STATUS_DAMAGED || !loss_has_holes(&loss)) return status;
    patch_io->history_start = MAX(patch_io->history_start, loss.ignored_timestamp);
    patch_io->loss = loss;
    status = patch_fill(fragment, budget, arena, patch_io);
    if (PLANTED(HIDE_LOST_ROWS)) patch_io->loss.position = 0;
    return status;
}

/* ---- applying a patch ---- */

bool fragment_patch_is_valid(const struct fragment_patch *patch) {
    struct reader rows = reader_of(patch->rows);
    for (struct slice previous = SLICE_EMPTY; !rows.failed && reader_left(&rows) > 0;) {
        const struct slice key = reader_slice(&rows);
        if (key.size > KEY_ENCODED_BYTES_MAX || slice_compare(key, previous) <= 0 ||
            slice_compare(key, patch->keys.lower) < 0 || !lsm_key_is_below(key, patch->keys.upper))
            return false;
        for (uint64_t left = reader_varint(&rows); left > 0 && !rows.failed; left--)
            if (version_read(&rows).timestamp > TIMESTAMP_MAX) return false;
        previous = key;
    }
    return !rows.failed && lsm_key_is_below(patch->keys.lower, patch->keys.upper) &&
           patch->keys.upper.size <= ORDERED_KEY_BYTES_MAX;
}

static bool is_newer_than_holes(const struct fragment_patching *patching,
                                const struct lsm_version *version) {
    const uint64_t lost = patching->patch.wanted.position;
    const uint64_t distance = (version->position - lost) & POSITION_MASK;
    return distance != 0 && distance <= patching->position - lost;
}

/* Returns whether all live snapshots see the same in both histories. */
static bool histories_agree(const struct lsm_history *a, const struct lsm_history *b,
                            const struct fragment_horizon *horizon) {
    const uint32_t count = history_needed_count(a, horizon);
    bool agree = count == history_needed_count(b, horizon);
    for (uint32_t i = 0; i < count && agree; i++)
        agree = a->versions[i].timestamp == b->versions[i].timestamp &&
                ((a->versions[i].position ^ b->versions[i].position) & POSITION_MASK) == 0 &&
                slice_equal(a->versions[i].value, b->versions[i].value);
    return agree;
}

/* Replaces the history of a key by the first `count` versions of `truth`, and returns their bytes.
 * A resident row then stays in memory until the flush, because the files are not current (L4). */
static size_t history_replace(struct fragment *fragment, uint64_t position,
                              const struct lsm_history *truth, uint32_t count) {
    const struct slice key = truth->key.bytes;
    struct lsm_entry entry = {
        {fragment->indexes[0].space, key, (uint16_t)key.size},
        {.timestamp = TIMESTAMP_LOWEST, .position = position, .is_tombstone = true}};
    if (!PLANTED(REVIVE_DELETED)) lsm_append(fragment->owner->tree, &entry); /* LSM-ENTRY-2 */
    size_t bytes = 0;
    for (uint32_t i = count; i-- > 0;) {
        entry.version = truth->versions[i];
        lsm_append(fragment->owner->tree, &entry);
        bytes += entry.version.value.size;
    }
    const uint32_t row = fragment_row_find(fragment, key, key_hash(key));
    if (row != MEMORY_NONE) row_note_appended(fragment, row);
    return bytes;
}

static bool key_may_have_row(const struct fragment *fragment,
                             const struct fragment_patching *patching, struct slice key) {
    const struct ordered_point place = ordered_point_of(key, ORDERED_BEFORE);
    return fragment_has_cold_rows(fragment) &&
           ordered_index_meets_gap(&fragment->indexes[0].tree, &place, 1, 1) &&
           key_is_in_buckets(fragment, patching->buckets, key);
}

/* Handles a readable row that the source may have lost, or may have deleted without a trace. */
static enum status tombstone_rule_out(const struct fragment *fragment,
                                      struct fragment_patching *patching, struct slice key,
                                      struct arena *scratch) {
    if (!patching->is_sufficient || !patching->hole->may_have_tombstones ||
        patching->patch.loss.written < patching->hole->position_min)
        return STATUS_OK;
    const enum status status = key_check(fragment, key, oldest_snapshot(fragment), scratch);
    patching->is_sufficient = status != STATUS_DAMAGED;
    return status == STATUS_DAMAGED ? STATUS_OK : status;
}

/* Restores one key. `patched` is NULL if the patch lacks it. */
static enum status key_restore(struct fragment *fragment, struct fragment_patching *patching,
                               const struct lsm_history *stored, const struct version_list *patched,
                               struct arena *scratch) {
    const struct slice key = stored->key.bytes;
    const uint32_t row = fragment_row_find(fragment, key, key_hash(key));
    struct version_list list = {.arena = scratch};
    struct lsm_history truth = history_of(key, &list);
    if (row != MEMORY_NONE) {
        truth = row_committed_history(fragment, row, scratch);
    } else if (key_may_have_row(fragment, patching, key)) {
        for (uint32_t i = 0;
             i < stored->version_count && is_newer_than_holes(patching, &stored->versions[i]); i++)
            versions_add(&list, stored->versions[i]);
        const uint64_t lost = patching->patch.loss.position;
        if (patched == NULL && lost != 0) {
            if (list.count == stored->version_count) return STATUS_OK;
            if (stored->versions[list.count].position <= lost)
                return tombstone_rule_out(fragment, patching, key, scratch);
        }
        for (uint32_t i = 0; patched != NULL && i < patched->count; i++)
            versions_add(&list, patched->items[i]);
        truth = history_of(key, &list);
    }
    /* The row of a stale bucket needs a tombstone, in case its block becomes readable again. */
    const bool is_erased = truth.version_count == 0 && patched != NULL && patched->count > 0;
    const struct fragment_horizon horizon = fragment_tree_horizon(fragment);
    if (!is_erased && histories_agree(&truth, stored, &horizon)) {
        if (!patching->rescues) return STATUS_OK;
        const enum status status = key_check(fragment, key, oldest_snapshot(fragment), scratch);
        if (status != STATUS_DAMAGED) return status;
    }
    patching->has_restored |= row == MEMORY_NONE && !is_erased;
    patching->step_bytes += history_replace(fragment, patching->position, &truth,
                                            history_needed_count(&truth, &horizon));
    return STATUS_OK;
}

/* Returns the next resident key of the patch's range, or an empty slice if there is none. */
static struct slice resident_key_next(const struct fragment *fragment,
                                      const struct fragment_patching *patching) {
    const struct ordered_point start =
        patching->resume.size > 0 ? ordered_point_of(buffer_slice(&patching->resume), ORDERED_AFTER)
                                  : ordered_point_of(patching->patch.keys.lower, ORDERED_BEFORE);
    struct ordered_cursor cursor;
    if (!ordered_seek_right(&fragment->indexes[0].tree, &start, &cursor)) return SLICE_EMPTY;
    const struct slice key = row_key(row_at(fragment_memory(fragment), ordered_row(&cursor)));
    return lsm_key_is_below(key, patching->patch.keys.upper) ? key : SLICE_EMPTY;
}

/* Returns the lower of two keys. An empty slice means no key, and sorts last. */
static struct slice key_least(struct slice a, struct slice b) {
    return a.size > 0 && lsm_key_is_below(a, b) ? a : b;
}

enum status fragment_apply_patch(struct fragment *fragment, struct fragment_patching *patching,
                                 uint32_t budget, struct arena *scratch) {
    if (fragment->residency == RESIDENCY_BULK) return STATUS_BUSY;
    /* A source that has lost only older versions than the hole had still knows all of those. */
    patching->is_sufficient &= patching->patch.loss.position == 0 ||
                               patching->patch.loss.position < patching->hole->position_min ||
                               PLANTED(IGNORE_LOST_POSITIONS);
    const struct lsm_range range =
        merge_range_after(range_of(fragment, patching->patch.keys, LSM_PASS_ALL),
                          arena_copy(scratch, buffer_slice(&patching->resume)));
    struct lsm_cursor *cursor = lsm_cursor_open(fragment->owner->tree, &range, scratch);
    struct lsm_history stored;
    enum status moved = lsm_cursor_next(cursor, &stored);
    for (patching->step_bytes = 0; budget > 0 && patching->step_bytes < PATCH_BYTES; budget--) {
        if (moved != STATUS_OK && moved != STATUS_END) return moved;
        struct reader rows = reader_of(patching->patch.rows);
        const struct slice patched_key = reader_slice(&rows);
        const struct slice stored_key = moved == STATUS_OK ? stored.key.bytes : SLICE_EMPTY;
        const struct slice key =
            key_least(key_least(stored_key, patched_key), resident_key_next(fragment, patching));
        if (key.size == 0) return STATUS_END;
        const bool is_stored = slice_equal(key, stored_key);
        const bool is_patched = slice_equal(key, patched_key);
        struct version_list patched = {.arena = scratch};
        for (uint64_t left = is_patched ? reader_varint(&rows) : 0; left > 0; left--)
            versions_add(&patched, version_read(&rows));
        const struct lsm_history unstored = {.key.bytes = key};
        const enum status status = key_restore(fragment, patching, is_stored ? &stored : &unstored,
                                               is_patched ? &patched : NULL, scratch);
        if (status != STATUS_OK) return status;
        buffer_replace(&patching->resume, key);
        if (is_patched) patching->patch.rows = reader_take(&rows, reader_left(&rows));
        if (is_stored) moved = lsm_cursor_next(cursor, &stored);
    }
    return STATUS_OK;
}

/* ---- the recount ---- */

static bool key_is_in_hole(const struct fragment *fragment, struct slice key, struct arena *arena) {
    struct lsm_interval keys = {key, key_after(key, arena)};
    return fragment_loss_of(fragment, &keys, NULL, arena).written != 0;
}

static enum status doubt_check(const struct fragment *fragment, const struct lsm_history *readable,
                               uint64_t lost_position, struct arena *scratch) {
    const struct lsm_version *newest = &readable->versions[0];
    if (newest->is_tombstone || newest->position > lost_position) return STATUS_OK;
    struct lsm_history found;
    const enum status status =
        cold_row_get(fragment, readable->key.bytes, TIMESTAMP_MAX, scratch, &found);
    if (status != STATUS_OK) return status;
    /* The lookup may have read an entry that goes away with the hole (LSM-HOLE-1). */
    return found.versions[0].position == newest->position &&
                   slice_equal(found.versions[0].value, newest->value)
               ? STATUS_OK
               : STATUS_DAMAGED;
}

enum status fragment_check_doubts(const struct fragment *fragment, struct buffer *lower_io,
                                  uint32_t budget, struct arena *scratch) {
    struct lsm_interval keys = {.lower = arena_copy(scratch, buffer_slice(lower_io))};
    const struct lsm_loss loss = fragment_loss_of(fragment, &keys, NULL, scratch);
    const struct lsm_range range = range_of(fragment, keys, LSM_PASS_ALL);
    struct lsm_cursor *cursor = lsm_cursor_open(fragment->owner->tree, &range, scratch);
    enum status status = loss.position == 0 ? STATUS_END : STATUS_OK;
    for (; status == STATUS_OK && budget > 0; budget--) {
        struct lsm_history readable;
        status = lsm_cursor_next(cursor, &readable);
        if (status == STATUS_OK) status = doubt_check(fragment, &readable, loss.position, scratch);
        if (status == STATUS_OK) buffer_replace(lower_io, key_after(readable.key.bytes, scratch));
    }
    if (status != STATUS_END) return status;
    buffer_replace(lower_io, keys.upper);
    return keys.upper.size == 0 ? STATUS_END : STATUS_OK;
}

void fragment_rewrite_row(struct fragment *fragment, const struct lsm_history *row) {
    const struct fragment_horizon horizon = fragment_tree_horizon(fragment);
    const uint32_t count = history_needed_count(row, &horizon);
    if (count > 0) history_replace(fragment, row->versions[0].position, row, count);
}

void fragment_rescue_row(struct fragment *fragment, const struct lsm_history *row,
                         struct arena *scratch) {
    if (key_is_in_hole(fragment, row->key.bytes, scratch)) fragment_rewrite_row(fragment, row);
}

/* ---- lost rows ---- */

/* Returns DAMAGED if the key lies in damage that may yet be repaired, or else OK or NOT_CACHED. */
static enum status key_pass_lost(const struct fragment *fragment, struct slice key,
                                 struct arena *arena) {
    const struct lsm_range range =
        range_of(fragment, (struct lsm_interval){key, key_after(key, arena)}, LSM_PASS_LOST);
    struct lsm_history history;
    const enum status status =
        lsm_cursor_next(lsm_cursor_open(fragment->owner->tree, &range, arena), &history);
    return status == STATUS_END ? STATUS_OK : status;
}

enum status fragment_check_lost(const struct fragment *fragment, struct slice key) {
    struct arena scratch;
    arena_open(&scratch, fragment->owner->arena->source, 0);
    const enum status status = key_pass_lost(fragment, key, &scratch);
    const enum status loaded = key_check(fragment, key, oldest_snapshot(fragment), &scratch);
    arena_close(&scratch);
    if (loaded == STATUS_OK) return STATUS_DAMAGED; /* The damage is among intents (L11). */
    return status;
}

enum status fragment_refuse(const struct fragment *fragment) {
    return lsm_fail_space(lsm_of_tree(fragment->owner->tree), fragment->indexes[0].space);
}

/* Returns NOT_FOUND if the row or part is lost. */
static enum status record_check(const struct fragment_scan *scan, struct slice key,
                                struct arena *arena) {
    const struct fragment *fragment = scan->fragment;
    if (fragment_row_find(fragment, key, key_hash(key)) != MEMORY_NONE ||
        !key_is_in_hole(fragment, key, arena))
        return STATUS_OK;
    enum status status = key_check(fragment, key, scan->view.snapshot, arena);
    if (status != STATUS_DAMAGED) return status;
    status = key_pass_lost(fragment, key, arena);
    return status == STATUS_OK ? STATUS_NOT_FOUND : status;
}

static enum status row_check(const struct fragment_scan *scan, const struct fragment_row *row,
                             struct arena *arena) {
    enum status status = record_check(scan, row->key, arena);
    if (!row_is_stub(row->row)) return status;
    const struct stub stub = stub_open(row->row);
    struct buffer key = buffer_of(arena);
    for (struct stub_part part = {0}; status == STATUS_OK && stub_next_part(&stub, &part);) {
        key.size = 0;
        stub_part_key(&stub, row->key, &part, &key);
        status = record_check(scan, buffer_slice(&key), arena);
    }
    return status;
}

enum status batch_omit_lost(const struct fragment_scan *scan, struct fragment_batch *batch) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < batch->row_count; i++) {
        const enum status status = row_check(scan, &batch->rows[i], batch->arena);
        if (status == STATUS_NOT_FOUND) continue;
        if (status != STATUS_OK) return status;
        batch->rows[count++] = batch->rows[i];
    }
    batch->row_count = count;
    batch->cold_count = MIN(batch->cold_count, count);
    return STATUS_OK;
}
