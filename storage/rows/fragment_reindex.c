/* fragment_reindex.c: the pass that computes a fragment's secondary indexes and counts anew. */
#include "storage/rows/fragment_reindex.h"

#include "base/planted.h"
#include "storage/rows/fragment_persist.h"
#include "storage/rows/fragment_private.h"
#include "storage/rows/fragment_repair.h"
#include "storage/rows/fragment_tally.h"
#include "storage/rows/merge_cursor.h"

enum index_health fragment_index_health(const struct fragment *fragment) {
    return fragment->index_health;
}

void fragment_want_reindex(struct fragment *fragment, enum index_health health) {
    struct fragments *owner = fragment->owner;
    fragments_tell_watchers(owner, fragment->table_id);
    fragment->index_health = MAX(fragment->index_health, (uint8_t)health);
    owner->may_need_reindex = true;
    fragment_tally_forget(fragment);
    if (owner->reindex != NULL && owner->reindex->table_id == fragment->table_id)
        owner->reindex->is_spoiled = true;
}

enum status fragment_backfill_around_damage(struct fragment *fragment) {
    struct lsm *lsm = lsm_of_tree(fragment->owner->tree);
    if (!lsm_may_repair(lsm)) return STATUS_DAMAGED;
    if (fragment->index_health != INDEXES_INCOMPLETE) {
        fragment_want_reindex(fragment, INDEXES_INCOMPLETE);
        return STATUS_END;
    }
    return fragments_await_tree(fragment->owner); /* The file is not surveyed yet. */
}

uint32_t fragments_next_unsound(struct fragments *fragments, uint32_t table_id) {
    for (uint32_t i = 0; fragments->may_need_reindex && i < fragments->place_count; i++) {
        const struct fragment_place *place = &fragments->places[i];
        if (place->table_id > table_id &&
            fragment_at(fragments, place->slot)->index_health != INDEXES_SOUND)
            return place->table_id;
    }
    if (table_id == 0) fragments->may_need_reindex = false;
    return 0;
}

static bool pass_begin(struct fragment *fragment, enum reindex_work work,
                       struct fragment_reindex *reindex_out) {
    struct fragments *owner = fragment->owner;
    struct arena *arena = &reindex_out->arena;
    CHECK(owner->reindex == NULL);
    if (fragment->residency == RESIDENCY_BULK) return false;
    *reindex_out = (struct fragment_reindex){
        .work = work, .table_id = fragment->table_id, .index_count = fragment->index_count};
    arena_open(arena, owner->arena->source, 0);
    reindex_out->resume = buffer_of(arena);
    reindex_out->indexes = arena_array(arena, struct fragment_index, fragment->index_count);
    for (uint32_t i = 0; i < fragment->index_count; i++)
        reindex_out->indexes[i].id = fragment->indexes[i].id;
    owner->reindex = reindex_out;
    return true;
}

bool fragment_recount_begin(struct fragment *fragment, struct fragment_reindex *reindex_out) {
    return pass_begin(fragment, RECOUNT_CHECKS, reindex_out);
}

static bool index_has_hole(const struct fragment *fragment, uint32_t index) {
    struct arena scratch;
    arena_open(&scratch, fragment->owner->arena->source, 0);
    struct lsm_interval all = {0};
    const struct lsm_loss loss = lsm_interval_cut(
        fragment->owner->tree, fragment->indexes[index].space, &all, NULL, &scratch);
    arena_close(&scratch);
    return loss.written != 0 || all.upper.size > 0;
}

bool fragment_lacks_entries(const struct fragment *fragment) {
    for (uint32_t i = 1; i < fragment->index_count; i++)
        if (index_has_hole(fragment, i)) return true;
    return fragment->index_health == INDEXES_INCOMPLETE;
}

bool fragment_reindex_begin(struct fragment *fragment, struct fragment_reindex *reindex_out) {
    return !index_has_hole(fragment, 0) && pass_begin(fragment, REINDEX_BUILDS, reindex_out);
}

void fragments_end_reindex(struct fragments *fragments) {
    struct fragment_reindex *reindex = fragments->reindex;
    if (reindex == NULL) return;
    for (uint32_t i = 1; i < reindex->index_count; i++)
        if (reindex->indexes[i].space != 0)
            lsm_space_drop(fragments->tree, reindex->indexes[i].space);
    arena_close(&reindex->arena);
    reindex->table_id = 0;
    fragments->reindex = NULL;
}

/* FRAGMENT-REINDEX-4 */
static void stale_row_rewrite(struct fragment *fragment, const struct lsm_history *history) {
    const struct bucket_set *kept = fragment->owner->reindex->kept_buckets;
    if (kept == NULL || !fragment->schema->is_movable ||
        bucket_set_has(kept, fragment_bucket_of(fragment->schema, history->key.bytes)))
        return;
    fragment_rewrite_row(fragment, history);
}

static enum status rows_pass(struct fragment *fragment, uint32_t budget, struct arena *scratch) {
    struct fragments *owner = fragment->owner;
    const struct fragment_horizon horizon = fragment_tree_horizon(fragment);
    struct merge_cursor cursor;
    merge_cursor_open_pass(&cursor, fragment, buffer_slice(&owner->reindex->resume), scratch);
    const bool is_recount = owner->reindex->work == RECOUNT_COUNTS;
    if (is_recount) cursor.range.passing = LSM_PASS_ALL;
    const uint64_t work_end = owner->appended_entry_count + budget;
    for (uint64_t work = 0; work + owner->appended_entry_count < work_end; work++) {
        enum status status = merge_cursor_next(&cursor);
        struct lsm_history history = cursor.history;
        if (status == STATUS_OK && cursor.row != MEMORY_NONE)
            history = row_committed_history(fragment, cursor.row, scratch);
        if (status != STATUS_OK) return status;
        if (is_recount && cursor.row != MEMORY_NONE)
            fragment_rescue_row(fragment, &history, scratch);
        else if (cursor.row != MEMORY_NONE)
            stale_row_rewrite(fragment, &history);
        struct committed_change change = {.key = buffer_slice(&cursor.key)};
        for (uint32_t i = history_needed_count(&history, &horizon); i-- > 0;) {
            change.before = change.after;
            change.after = history.versions[i].value;
            change.timestamp = history.versions[i].timestamp;
            fragment_persist_anew(fragment, &change);
            work += change.after.size / BYTES_PER_WORK_ROW;
        }
        buffer_replace(&owner->reindex->resume, change.key);
    }
    return STATUS_OK;
}

/* FRAGMENT-REINDEX-3 */
static enum status recount_continue(struct fragment *fragment, uint32_t budget,
                                    struct arena *scratch) {
    struct fragment_reindex *recount = fragment->owner->reindex;
    if (recount->work == RECOUNT_CHECKS) {
        const enum status status =
            fragment_check_doubts(fragment, &recount->resume, budget, scratch);
        if (status != STATUS_END) return status;
        recount->work = RECOUNT_COUNTS;
        recount->resume.size = 0;
        return STATUS_OK;
    }
    const enum status status = rows_pass(fragment, budget, scratch);
    if (status != STATUS_END || PLANTED(TRUST_RECOUNT)) return status;
    /* Only the bytes include the parts of long values. */
    return recount->row_count == fragment->stored_count &&
                   recount->indexes[0].stored_bytes == fragment->indexes[0].stored_bytes
               ? STATUS_END
               : STATUS_DAMAGED;
}

static void reindex_install(struct fragment *fragment, struct fragment_reindex *reindex) {
    fragments_tell_watchers(fragment->owner, fragment->table_id);
    for (uint32_t i = 1; i < fragment->index_count; i++) {
        index_drop_space(fragment, &fragment->indexes[i]);
        fragment->indexes[i].space = reindex->indexes[i].space;
        reindex->indexes[i].space = 0;
    }
    fragment->index_health = reindex->keeps_counts ? INDEXES_STALE : INDEXES_SOUND;
    if (reindex->keeps_counts) return;
    for (uint32_t i = 0; i < fragment->index_count; i++)
        fragment->indexes[i].stored_bytes = reindex->indexes[i].stored_bytes;
    const uint64_t surplus = fragment->stored_count - reindex->row_count;
    fragment->stored_count -= surplus;
    fragment->row_count -= surplus;
    fragment->cold_count -= surplus;
}

enum status fragment_reindex_continue(struct fragment *fragment, uint32_t budget) {
    struct fragments *owner = fragment->owner;
    struct fragment_reindex *reindex = owner->reindex;
    if (reindex->is_spoiled || reindex->index_count != fragment->index_count) return STATUS_ABORTED;
    for (uint32_t i = 0; i < fragment->index_count; i++)
        if (reindex->indexes[i].id != fragment->indexes[i].id) return STATUS_ABORTED;
    if (reindex->generation == 0) {
        if (fragments_await_room(owner, LSM_PRESSED) != STATUS_OK) return STATUS_NOT_CACHED;
        struct arena scratch;
        arena_open(&scratch, owner->arena->source, 0);
        const enum status status = reindex->work == REINDEX_BUILDS
                                       ? rows_pass(fragment, budget, &scratch)
                                       : recount_continue(fragment, budget, &scratch);
        arena_close(&scratch);
        if (status != STATUS_END || reindex->work != REINDEX_BUILDS) return status;
    }
    if (fragments_await_flush(owner, &reindex->generation) != STATUS_OK) return STATUS_NOT_CACHED;
    reindex_install(fragment, reindex);
    return STATUS_END;
}
