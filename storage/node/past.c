/* past.c: keeps the list of restore points for the store's trees, and limits their disk space.
 *
 * The history may take as much as is still free, which is half of the space that the present data
 * leaves. Its share thus shrinks as the disk fills, and is zero before a write is refused (H6).
 */
#include "storage/node/past.h"

#include "base/planted.h"
#include "row/json/json_build.h"
#include "storage/log/space.h"
#include "storage/lsm/estimate.h"
#include "storage/lsm/hole.h"
#include "storage/node/store_private.h"
#include "storage/rows/fragment_past.h"
#include "storage/rows/fragment_persist.h"
#include "storage/rows/fragment_repair.h"
#include "wire/past_level.h"

#define WEIGH_US   500000
#define TRIM_SHARE 4 /* Each request gives up this fraction of the points. */
/* An erasure leaves this time to the controller, which has to remove the dropped tables first. */
#define ERASE_DELAY_US 3000000

void store_past_open(struct store *store) {
    store->common.past.points.is_kept = past_level_has_history(format_range_of_program().highest);
    arena_open(&store->common.past.list_arena, store->common.options.source, 0);
}

void store_past_close(struct store *store) { arena_close(&store->common.past.list_arena); }

/* ---- dropped tables (H5) ---- */

static void table_set_life(struct store *store, uint32_t table_id, enum fragment_life life) {
    for (uint32_t i = 0; i < store->shard_count; i++) {
        struct fragment *fragment = fragments_find(store->shards[i]->fragments, table_id);
        if (fragment != NULL) fragment_set_life(fragment, life);
    }
}

/* Both lists ascend. */
static void retired_change(struct store *store, struct slice before, struct slice after) {
    for (size_t old = 0, new = 0; old < before.size || new < after.size;) {
        const uint32_t old_id = old < before.size ? load_le32(before.data + old) : UINT32_MAX;
        const uint32_t new_id = new < after.size ? load_le32(after.data + new) : UINT32_MAX;
        if (old_id != new_id)
            table_set_life(store, MIN(old_id, new_id),
                           old_id < new_id ? FRAGMENT_IN_USE : FRAGMENT_RETIRED);
        if (old_id <= new_id) old += sizeof(uint32_t);
        if (new_id <= old_id) new += sizeof(uint32_t);
    }
}

/* Also marks the tables of a shard that was loaded after the list had arrived. */
static uint64_t retired_plain_bytes(const struct shard *shard, struct slice retired) {
    uint64_t bytes = 0;
    for (size_t at = 0; at < retired.size; at += sizeof(uint32_t)) {
        struct fragment *fragment = fragments_find(shard->fragments, load_le32(retired.data + at));
        if (fragment == NULL) continue;
        fragment_set_life(fragment, FRAGMENT_RETIRED);
        bytes += fragment_stored_bytes(fragment);
    }
    return bytes;
}

/* ---- the list ---- */

static void list_take(struct store *store, const struct horizon *horizon) {
    struct store_past *past = &store->common.past;
    struct reader reader = reader_of(horizon->past);
    const uint64_t erased = reader_u64(&reader);
    struct reader points = reader_of(reader_slice(&reader));
    const struct slice retired = reader_take(&reader, reader_left(&reader));
    struct arena arena;
    arena_open(&arena, store->common.options.source, 0);
    struct buffer timestamps = buffer_of(&arena), times = buffer_of(&arena);
    uint32_t count = 0, known_count = 0;
    for (struct past_point point; past_point_unpack(&points, &point); count++) {
        known_count += timestamps_have(past->points.timestamps, past->points.count, point.timestamp,
                                       point.timestamp + 1);
        buffer_append(&timestamps, slice_of(&point.timestamp, sizeof point.timestamp));
        buffer_append(&times, slice_of(&point.time_us, sizeof point.time_us));
    }
    if (reader.failed || points.failed || retired.size % sizeof(uint32_t) != 0) {
        arena_close(&arena);
        return;
    }
    if (known_count < past->points.count) lsm_on_points_removed(store->common.lsm);
    retired_change(store, past->retired, retired);
    past->serial = horizon->past_serial;
    if (erased != past->erased) past->erased_us = store->common.now_us;
    past->erased = erased;
    past->points.timestamps = (const void *)timestamps.data;
    past->points.count = count;
    past->times_us = (const void *)times.data;
    past->retired = arena_copy(&arena, retired);
    if (count == 0) past->bytes = 0;
    arena_close(&past->list_arena);
    past->list_arena = arena;
}

void store_past_on_horizon(struct store *store, const struct horizon *horizon) {
    struct store_past *past = &store->common.past;
    if (horizon->past.size > 0 && horizon->past_serial >= past->serial) list_take(store, horizon);
    if (horizon->past_serial != past->serial) return;
    const uint64_t below =
        horizon->points_below != 0 ? horizon->points_below : horizon->complete_below;
    past->points.below = MAX(past->points.below, below);
}

/* ---- erasure ---- */

static bool erasure_is_due(const struct store *store) {
    const struct store_past *past = &store->common.past;
    if (store->common.now_us < past->erased_us + ERASE_DELAY_US) return false;
    for (uint32_t i = 0; i < store->shard_count; i++)
        if (!store->shards[i]->is_loading && store->shards[i]->past.erased < past->erased)
            return true;
    return false;
}

/* Only a checkpoint after the last step records the erasure, so a restart repeats it. */
static void erasure_advance(struct store *store) {
    struct store_past *past = &store->common.past;
    switch (past->erasure) {
    case PAST_ERASES_NOTHING:
        if (!erasure_is_due(store)) return;
        past->erasing = past->erased;
        past->erasure = PAST_ERASES_TREES;
        lsm_erase_begin(store->common.lsm, past->erasing);
        return;
    case PAST_ERASES_TREES:
        if (!lsm_erase_end(store->common.lsm)) return;
        past->erasure = PAST_ERASES_LOG;
        space_erase(store->space);
        return;
    case PAST_ERASES_LOG:
        if (space_is_erasing(store->space)) return;
        past->erasure = PAST_ERASES_NOTHING;
        for (uint32_t i = 0; i < store->shard_count; i++)
            store->shards[i]->past.erased = past->erasing;
        store->common.is_checkpoint_wanted = true;
        store_want_turn_end(&store->common);
        return;
    }
}

/* ---- disk space (H6) ---- */

static uint64_t history_bytes(const struct store *store) {
    const struct store_common *common = &store->common;
    uint64_t bytes = 0, retired_bytes = 0, plain_bytes = 0;
    for (uint32_t i = 0; i < store->shard_count; i++) {
        bytes += lsm_tree_past_bytes(store->shards[i]->tree);
        retired_bytes += retired_plain_bytes(store->shards[i], common->past.retired);
        plain_bytes += lsm_tree_plain_bytes(store->shards[i]->tree);
    }
    const uint64_t live_bytes = lsm_disk_usage(common->lsm).live_bytes;
    const double compression =
        plain_bytes > live_bytes ? (double)live_bytes / (double)plain_bytes : 1;
    return MIN(bytes + (uint64_t)((double)retired_bytes * compression), live_bytes);
}

static bool lacks_table_slots(const struct store *store) {
    for (uint32_t i = 0; i < store->shard_count && store->common.past.retired.size > 0; i++)
        if (!fragments_have_slots(store->shards[i]->fragments, MEMORY_GROW)) return true;
    return false;
}

/* Only the removal of such a table ends the damage (R17). */
static bool keeps_lost_rows(const struct store *store) {
    if (!store->common.disks.own.is_damaged) return false;
    for (uint32_t i = 0; i < store->shard_count; i++) {
        const struct shard *shard = store->shards[i];
        for (uint64_t space = 0; (space = lsm_space_next_lost(shard->tree, space + 1)) != 0;) {
            const struct fragment *fragment = fragments_find(
                shard->fragments, fragments_find_space(shard->fragments, space).table_id);
            if (fragment != NULL && fragment_is_retired(fragment)) return true;
        }
    }
    return false;
}

void store_past_on_space(struct store *store, struct effects *out) {
    struct store_common *common = &store->common;
    struct store_past *past = &common->past;
    const uint16_t primary = store_primary_of(common, SHARD_SYSTEM);
    erasure_advance(store);
    if (past->serial == 0 || primary == 0 || common->now_us < past->weighed_us + WEIGH_US) return;
    past->weighed_us = common->now_us;
    past->bytes = history_bytes(store);
    if (past->bytes > common->options.disk_reserve_bytes / 2) past->large_us = common->now_us;
    const bool has_no_room = common->disks.spare_bytes == 0 || lacks_table_slots(store);
    const bool is_too_long = past->points.count > 0 &&
                             (past->bytes > common->disks.spare_bytes || keeps_lost_rows(store));
    if (!has_no_room && !is_too_long) return;
    if (PLANTED(KEEP_PAST_ON_FULL_DISK)) return;
    const uint64_t below =
        has_no_room ? UINT64_MAX : past->points.timestamps[past->points.count / TRIM_SHARE] + 1;
    struct message *request = agent_message(store, MESSAGE_PAST_TRIM, primary, out);
    request->header.shard = SHARD_SYSTEM;
    request->past_trim.below = below;
}

void store_past_describe(const struct store *store, struct json_builder *json) {
    const struct store_past *past = &store->common.past;
    uint64_t readable_from = 0;
    for (uint32_t i = 0; i < store->shard_count; i++) {
        const struct shard *shard = store->shards[i];
        if (shard_is_primary(shard))
            readable_from =
                MAX(readable_from, MAX(shard->past.moved_below, shard->past.repaired_below));
    }
    const uint32_t first =
        timestamps_below(past->points.timestamps, past->points.count, readable_from);
    const uint64_t now_us = store_wall_us(&store->common);
    json_add_number(json, "history_us",
                    first == past->points.count ? 0 : now_us - MIN(now_us, past->times_us[first]));
    json_add_number(json, "history_points", past->points.count - first);
    json_add_number(json, "history_bytes", past->bytes);
    bool is_erasing = false;
    for (uint32_t i = 0; i < store->shard_count; i++)
        is_erasing |= store->shards[i]->past.erased < past->erased;
    json_add_bool(json, "history_erasing", is_erasing);
}
