/* store.c: the state machine of a storage daemon, which drives its shards, redo log, checkpoints
 * and agent.
 *
 *     event -> agent | one shard | redo, checkpoint, recovery -> disk progress to shards -> effects
 *
 *   (STORE-1) While the messages of a turn arrive, log records are only collected. At the end of
 *       the turn, the shards send their batches and the log is flushed once. This is group commit
 *       (D2). On a crowded host, a batch may wait for the commits of further turns (gathering.h).
 *   (STORE-2) Shards are notified of the disk only when the log's written or synced LSN has
 *       advanced.
 *   (STORE-3) The store refuses a request that no shard can take, because it is recovering, the
 *       request names another incarnation, or the shard is unknown. Without a refusal, the sender
 *       would wait forever on an open connection.
 *   (STORE-4) If this daemon asks itself for a floor, the end of the turn waits for one more step.
 *       The commits that get the floor by then share the write and the messages of the others.
 *
 * Code that finds a fatal error sets stop_reason, and the step then ends with a STOP effect.
 */
#include "storage/node/store_private.h"

#include "base/planted.h"
#include "storage/feed/feed.h"
#include "storage/log/recovery.h"
#include "storage/log/space.h"
#include "storage/lsm/cursor.h"
#include "storage/lsm/manifest.h"
#include "storage/move/retirement.h"
#include "storage/node/past.h"
#include "storage/replica/backup_replica.h"
#include "storage/replica/copy_fetch.h"
#include "storage/replica/leader_lease.h"
#include "storage/replica/replica.h"
#include "storage/report/compare.h"
#include "storage/rows/fragment_past.h"
#include "storage/rows/fragment_persist.h"
#include "storage/rows/fragment_spill.h"
#include "storage/state/floor.h"
#include "storage/state/gathering.h"
#include "storage/state/refusal.h"
#include "storage/txn/participant.h"
#include "wire/pack.h"

#define WALL_OFFSET_US 1000000   /* how often the driver reads the wall clock for the store */
#define TAIL_BYTES_MAX (8 * MIB) /* of each shard */

struct checkpoint_scan {
    struct store *store;
    struct arena scan_arena;
    struct shard_items *items; /* the scan of the current shard */
    uint32_t shard_index;
    uint32_t copy_index, copy_file_index; /* the next file of an unfinished copy */
    bool is_head_done;                    /* the node's identity and configuration are written */
    bool is_open;
};

static struct recovery_sink store_recovery_sink(struct store *store);

static enum status store_make_room(struct shard *shard) {
    struct store *store = CONTAINER_OF(shard->store, struct store, common);
    if (defragment_make_room(store)) return STATUS_END;
    const enum status status = evict_make_room(store);
    if (status == STATUS_NOT_CACHED) return fragments_await_tree(shard->fragments);
    if (status == STATUS_END) return status;
    /* This comes last, because a backup gives up snapshots for it. */
    schedule_enter_all(store);
    for (uint32_t i = 0; i < store->shard_count; i++)
        if (shard_make_room(store->shards[i])) return STATUS_END;
    return defragment_insist(store) ? STATUS_END : STATUS_FULL;
}

void store_limit_memory(struct store *store, uint64_t bytes) {
    struct store_common *common = &store->common;
    common->budget = budget_divide(&common->options, MIN(bytes, common->options.memory_bytes));
    memory_set_limit(&common->memory, common->budget.row_bytes);
    common->waiting_ops.share_bytes = common->budget.waiting_ops_bytes;
}

static void store_open_files(struct store_common *common) {
    const struct store_options *options = &common->options;
    const uint64_t buffer_bytes = common->budget.write_buffer_bytes;
    const struct lsm_options lsm = {.source = options->source,
                                    .tag_owner = DISK_TAG_LSM,
                                    .scheduler = &common->scheduler,
                                    .buffer_bytes = options->write_buffer_bytes != 0
                                                        ? options->write_buffer_bytes
                                                        : buffer_bytes,
                                    .cache_bytes = common->budget.block_cache_bytes,
                                    .block_bytes = options->sorted_block_bytes};
    common->lsm = lsm_open(&common->store_arena, &lsm);
    struct checkpoint_options checkpoint = {.redo = common->redo,
                                            .source = options->source,
                                            .block_bytes = options->part_bytes,
                                            .log_bytes_min = options->checkpoint_log_bytes,
                                            .lsm = common->lsm};
    if (options->checkpoint_log_bytes == 0) {
        /* With the log that arrives during a checkpoint, a restart replays about two buffers. */
        checkpoint.log_bytes_min = buffer_bytes * 3 / 2;
        checkpoint.retained_bytes_min =
            options->log_segment_bytes != 0 ? options->log_segment_bytes : REDO_SEGMENT_BYTES;
    }
    common->checkpoint = checkpoint_open(&common->store_arena, &checkpoint);
}

struct store *store_open(const struct store_options *options, uint64_t now_us,
                         struct effects *out) {
    struct arena arena;
    arena_open(&arena, options->source, 0);
    struct store *store = arena_new(&arena, struct store);
    store->common.make_room = store_make_room;
    store->common.options = *options;
    if (options->step_work == 0) store->common.options.step_work = STEP_WORK_MAX;
    if (options->step_rows == 0) store->common.options.step_rows = STEP_ROWS_MAX;
    store->common.store_arena = arena;
    store->common.now_us = now_us;
    store->common.step_rows = store->common.options.step_rows;
    ghost_list_open(&store->common.ghosts, &store->common.store_arena, options->memory_bytes);
    scheduler_open(&store->common.scheduler);
    store->defragment.job =
        (struct scheduler_entry){.work_class = WORK_LONG, .kind = JOB_DEFRAGMENT};
    store->common.options.node_name = arena_copy(&store->common.store_arena, options->node_name);
    store->common.options.node_address =
        arena_copy(&store->common.store_arena, options->node_address);
    store->common.options.node_host = arena_copy(&store->common.store_arena, options->node_host);
    store->common.options.directory = arena_copy(&store->common.store_arena, options->directory);
    disk_watch_open(store);
    store_past_open(store);
    store->defragment.progress.resume = buffer_of(&store->common.store_arena);
    uint64_t region_bytes = (uint64_t)options->memory_bytes + options->memory_spare_bytes;
    if (options->memory_bytes > MEMORY_REGION_BYTES_MAX / 5 * 4)
        effects_log(out, LOG_LEVEL_WARNING,
                    SLICE_LITERAL("a storage daemon can use only about 50 GiB of --memory, and the "
                                  "rest stays unused. Run more storage daemons on this host."));
    if (memory_open(&store->common.memory, options->memory, region_bytes, 0) != STATUS_OK) {
        store->common.stop_reason =
            "there is too little memory for rows. Start this daemon with a larger --memory.";
        effects_stop(out, store->common.stop_reason);
        return store;
    }
    store_limit_memory(store, options->memory_bytes);
    evict_open(store);
    struct redo_options redo = {.buffer_bytes = store->common.budget.redo_buffer_bytes,
                                .segment_bytes = options->log_segment_bytes,
                                .held_bytes = options->log_held_bytes,
                                .source = options->source};
    store->common.redo = redo_open(&store->common.store_arena, &redo);
    cpu_quotas_open(&store->common.cpu_quotas, options->source);
    store_accounts_open(&store->common.accounts, options->source);
    store_open_files(&store->common);
    store->common.floors = arena_new(&store->common.store_arena, struct floors);
    store->common.gathering = arena_new(&store->common.store_arena, struct commit_gathering);
    store->common.gathering->is_forced = options->gathers_always;
    store->checkpoint_scan = arena_new(&store->common.store_arena, struct checkpoint_scan);
    struct space_options space = {store->common.redo, store->common.checkpoint, store->common.lsm,
                                  options->disk_reserve_bytes};
    store->space = space_open(&store->common.store_arena, &space);
    agent_open(&store->agent, store);
    schedule_open(&store->schedule, options->source);
    directory_open(&store->directory, options->source);
    if (redo_shard_add(store->common.redo, 0) != STATUS_OK) UNREACHABLE();
    struct recovery_options recovery = {store->common.redo, store->common.checkpoint,
                                        options->source, store_recovery_sink(store)};
    store->recovery = recovery_open(&store->common.store_arena, &recovery, out);
    return store;
}

static void checkpoint_scan_close(struct store *store) {
    if (!store->checkpoint_scan->is_open) return;
    if (store->checkpoint_scan->items != NULL) shard_items_end(store->checkpoint_scan->items);
    arena_close(&store->checkpoint_scan->scan_arena);
    store->checkpoint_scan->is_open = false;
}

void store_close(struct store *store) {
    CHECK(store != NULL);
    struct arena arena = store->common.store_arena;
    if (store->common.redo != NULL) {
        checkpoint_scan_close(store);
        for (uint32_t i = 0; i < store->shard_count; i++) shard_close(store->shards[i]);
        if (store->recovery != NULL) recovery_close(store->recovery);
        checkpoint_close(store->common.checkpoint);
        lsm_close(store->common.lsm);
        redo_close(store->common.redo);
        schedule_close(&store->schedule);
        agent_close(&store->agent);
        store_past_close(store);
        cpu_quotas_close(&store->common.cpu_quotas);
        store_accounts_close(&store->common.accounts);
        directory_close(&store->directory);
        memory_close(&store->common.memory);
    }
    arena_close(&arena); /* the store itself lives in this arena */
}

bool store_wants_wall_offset(const struct store *store, uint64_t now_us) {
    return now_us >= store->common.wall_offset_due_us;
}

void store_set_wall_offset(struct store *store, uint64_t now_us, uint64_t offset_us) {
    store->common.wall_offset_us = offset_us;
    store->common.wall_offset_due_us = now_us + WALL_OFFSET_US;
}

bool store_wants_host_load(const struct store *store, uint64_t now_us) {
    return store->common.is_recovered && gathering_wants_host_load(store->common.gathering, now_us);
}

void store_set_host_load(struct store *store, uint64_t now_us, uint32_t idle_percent) {
    gathering_set_host_load(store->common.gathering, now_us, idle_percent);
}

bool store_holds_commits(const struct store *store) {
    return store->common.is_recovered && store->common.gathering->has_held;
}

/* ---- shards ---- */

struct shard *store_shard(const struct store *store, uint16_t id) {
    uint32_t low = 0, high = store->shard_count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (store->shards[middle]->id == id) return store->shards[middle];
        if (store->shards[middle]->id < id)
            low = middle + 1;
        else
            high = middle;
    }
    return NULL;
}

struct shard *store_shard_take(struct store *store, uint16_t id) {
    CHECK(store->common.redo != NULL);
    struct shard *shard = store_shard(store, id);
    if (shard != NULL) return shard;
    if (id == 0 || store->shard_count == SHARDS_MAX) return NULL;
    if (redo_shard_add(store->common.redo, id) != STATUS_OK) return NULL;
    shard = shard_open(&store->common, id);
    uint32_t at = store->shard_count++;
    for (; at > 0 && store->shards[at - 1]->id > id; at--)
        store->shards[at] = store->shards[at - 1];
    store->shards[at] = shard;
    /* A new system shard moves the others (R16), and a running checkpoint must follow them. */
    struct checkpoint_scan *scan = store->checkpoint_scan;
    if (scan->is_open && at + 1 < store->shard_count) {
        scan->shard_index += at <= scan->shard_index;
        scan->copy_index += at <= scan->copy_index;
    }
    store->common.even_rows = MAX(1u, store->common.options.step_rows / store->shard_count);
    store->common.tail_bytes = store->common.options.tail_bytes;
    if (store->common.tail_bytes == 0)
        store->common.tail_bytes =
            MIN(store->common.budget.tail_bytes / store->shard_count, TAIL_BYTES_MAX);
    schedule_enter(store, shard);
    return shard;
}

/* Lets a new system shard start above all timestamps of the lost one (R16). The gap is nine years
 * at a million snapshots per second, so it does not matter that these shards may have been idle. */
static void store_raise_timestamp_floor(struct store *store) {
    const uint64_t gap = BIT(48);
    const struct shard *system = store_shard(store, SHARD_SYSTEM);
    if (system == NULL || system->times.max_commit_timestamp != 0 || PLANTED(REUSE_TIMESTAMPS))
        return;
    for (uint32_t i = 0; i < store->shard_count; i++)
        store->common.timestamp_floor =
            MAX(store->common.timestamp_floor,
                MIN(store->shards[i]->times.max_commit_timestamp + gap, TIMESTAMP_MAX / 2));
}

void store_on_configuration(struct store *store, const struct cluster_configuration *configuration,
                            struct effects *out) {
    const struct configuration_node *own =
        configuration_node_find(configuration, store->common.options.node);
    CHECK(own != NULL);
    store->common.configuration = configuration;
    store->common.spans_hosts = leader_lease_spans_hosts(configuration, store->common.options.node);
    for (uint32_t i = 0; i < configuration->shard_count; i++) {
        const struct configuration_shard *entry = &configuration->shards[i];
        if (entry->group != own->group) continue;
        if (store_shard_take(store, entry->shard) == NULL)
            store->common.stop_reason = "this daemon cannot hold all shards of its node group. "
                                        "Create the cluster with a smaller --shards.";
    }
    if (configuration->shard_count > 0 && configuration->shards[0].is_loading)
        store_raise_timestamp_floor(store);
    schedule_enter_all(store);
    for (uint32_t i = 0; i < store->shard_count; i++)
        shard_on_configuration(store->shards[i], configuration, out);
    store_want_turn_end(&store->common);
}

void store_on_peer(struct store *store, const struct peer *peer, struct effects *out) {
    schedule_enter_all(store);
    for (uint32_t i = 0; i < store->shard_count; i++) shard_on_peer(store->shards[i], peer, out);
}

struct slice store_led_shards(const struct store *store, struct arena *arena) {
    struct buffer led = buffer_of(arena);
    for (uint32_t i = 0; i < store->shard_count; i++) {
        const struct shard *shard = store->shards[i];
        if (!shard_is_primary(shard)) continue;
        pack_u16(&led, shard->id);
        pack_u32(&led, shard->term);
        pack_u32(&led, shard->version);
        buffer_append_byte(&led, shard->log.synced >= shard->log.confirmed);
    }
    return buffer_slice(&led);
}

uint64_t store_data_bytes(const struct store *store) {
    const struct lsm_disk_usage usage = lsm_disk_usage(store->common.lsm);
    uint64_t bytes = usage.live_bytes + usage.buffered_bytes;
    for (uint32_t i = 0; i < store->shard_count; i++)
        bytes += copy_fetch_received_bytes(store->shards[i]);
    return bytes;
}

void store_on_beat(struct store *store, struct effects *out) {
    if (!store->common.is_recovered) {
        damage_on_unrecovered_beat(store, out);
        return;
    }
    schedule_enter_all(store);
    defragment_on_beat(store);
    cpu_quotas_age(&store->common.cpu_quotas, store->common.now_us);
    damage_on_beat(store, out);
    disk_watch_on_beat(store, out);
    for (uint32_t i = 0; i < store->shard_count; i++) retirement_on_beat(store->shards[i], out);
    for (uint32_t i = 0; i < store->shard_count; i++) compare_on_beat(store->shards[i], out);
    for (uint32_t i = 0; i < store->shard_count; i++) {
        shard_copy_on_beat(store->shards[i]);
        shard_collect_on_beat(store->shards[i]);
        shard_warm_up_on_beat(store->shards[i]);
        warm_keys_on_beat(store->shards[i], out);
    }
}

/* ---- checkpoints and disk space ---- */

/* Names the files of unfinished copies, so that a restart keeps them (COPY-FETCH-2). */
static enum status checkpoint_next_copied(struct checkpoint_scan *scan, struct buffer *items,
                                          size_t bytes) {
    for (; scan->copy_index < scan->store->shard_count; scan->copy_index++) {
        const struct lsm_manifest *files = copy_fetch_files(scan->store->shards[scan->copy_index]);
        while (files != NULL && scan->copy_file_index < lsm_manifest_file_count(files)) {
            if (items->size >= bytes) return STATUS_OK;
            item_append_file(items, files, scan->copy_file_index++);
        }
        scan->copy_file_index = 0;
    }
    return STATUS_END;
}

/* Supplies the next items of a checkpoint: first the store's own, and then those of each shard in
 * turn. */
static enum status checkpoint_next(void *context, struct buffer *items, size_t bytes) {
    CHECK(((struct checkpoint_scan *)context)->is_open);
    struct checkpoint_scan *scan = context;
    struct store *store = scan->store;
    if (!scan->is_head_done) {
        directory_append_items(&store->directory, items);
        scan->is_head_done = true;
    }
    while (scan->shard_index < store->shard_count) {
        if (scan->items == NULL)
            scan->items = shard_items_begin(&scan->scan_arena, store->shards[scan->shard_index]);
        enum status status = shard_items_next(scan->items, items, bytes);
        if (status != STATUS_END) return status;
        checkpoint_pin(store->common.checkpoint, shard_items_take_manifest(scan->items));
        shard_items_end(scan->items);
        scan->items = NULL;
        scan->shard_index++;
        arena_reset(&scan->scan_arena);
    }
    return checkpoint_next_copied(scan, items, bytes);
}

static bool store_has_copy_under_way(const struct store *store) {
    for (uint32_t i = 0; i < store->shard_count; i++) {
        enum copy_stage stage = backup_replica_copy_stage(store->shards[i]);
        if (stage == COPY_DISCARDING || stage == COPY_LOADING || stage == COPY_REPLAYING)
            return true;
    }
    return false;
}

/* Tells the redo log which records the binlog still needs, so that the checkpoint keeps them. */
static void store_keep_for_binlog(struct store *store) {
    const struct cluster_configuration *configuration = store->common.configuration;
    uint64_t bytes_max = space_binlog_bytes_max(store->space);
    if (configuration != NULL && binlog_is_on(&configuration->binlog))
        bytes_max = MIN(bytes_max, configuration->binlog.limits.log_bytes);
    if (PLANTED(TRIM_UNRELEASED)) bytes_max = 0;
    for (uint32_t i = 0; i < store->shard_count; i++) {
        const struct shard *shard = store->shards[i];
        redo_keep(store->common.redo, shard->id, shard_binlog_kept_position(shard), bytes_max);
    }
}

static void store_drive_checkpoint(struct store *store, const struct event *event,
                                   struct effects *out) {
    uint64_t published = checkpoint_published_count(store->common.checkpoint);
    checkpoint_step(store->common.checkpoint, event, out);
    if (checkpoint_published_count(store->common.checkpoint) > published) {
        schedule_enter_all(store);
        for (uint32_t i = 0; i < store->shard_count; i++)
            backup_replica_on_checkpoint(store->shards[i], out);
    }
    if (checkpoint_is_running(store->common.checkpoint)) return;
    checkpoint_scan_close(store);
    bool is_due = checkpoint_is_due(store->common.checkpoint) || store->common.is_checkpoint_wanted;
    if (!is_due && !space_has_plan(store->space)) return;
    if (store_has_copy_under_way(store)) return;
    if (!space_begins_checkpoint(store->space, store->common.now_us)) return;
    store->common.is_checkpoint_wanted = false;
    struct checkpoint_scan *scan = store->checkpoint_scan;
    *scan = (struct checkpoint_scan){.store = store, .is_open = true};
    arena_open(&scan->scan_arena, store->common.options.source, 0);
    struct checkpoint_source source = {scan, checkpoint_next};
    store_keep_for_binlog(store);
    checkpoint_begin(store->common.checkpoint, &source, store->common.now_us, out);
}

static void store_measure_space(struct store *store, struct effects *out) {
    space_measure(store->space, store->common.memory.used_bytes, store->common.now_us, out);
}

static void store_on_space(struct store *store, const struct event *event, struct effects *out) {
    space_on_measured(store->space, event, out);
    disk_watch_set_level(store, space_level(store->space), out);
    store->common.disks.is_own_low = space_is_low(store->space);
    store->common.disks.spare_bytes = space_spare_bytes(store->space);
    store->common.disks.binlog_bytes_max = space_binlog_bytes_max(store->space);
    store->common.disks.own.is_low = store->common.disks.spare_bytes == 0;
    store_past_on_space(store, out);
    if (space_has_plan(store->space)) store_want_turn_end(&store->common);
}

/* ---- recovery ---- */

static void sink_forget(void *context) {
    struct store *store = context;
    directory_forget(&store->directory);
    for (uint32_t i = 0; i < store->shard_count; i++) {
        shard_forget(store->shards[i]);
        backup_replica_forget(store->shards[i]);
    }
}

static enum status sink_apply_item(void *context, uint16_t shard_id, const struct item *item) {
    CHECK(!((struct store *)context)->common.is_recovered);
    struct store *store = context;
    if (item->kind == ITEM_REVISION) {
        directory_take_configuration(&store->directory, item->revision.revision,
                                     item->revision.configuration);
        damage_on_stored_configuration(store);
        return STATUS_OK;
    }
    if (item->kind == ITEM_IDENTITY) {
        const struct item_identity *own = &item->identity;
        directory_recover_identity(store, &(struct record_identity){own->cluster_id, own->node,
                                                                    own->incarnation, own->nonce});
        return STATUS_OK;
    }
    struct shard *shard = store_shard_take(store, shard_id);
    enum status status = shard == NULL ? STATUS_CORRUPT : shard_apply_item(shard, item);
    if (status == STATUS_DAMAGED && item->kind == ITEM_FILE)
        store->damaged_file = item->file.number;
    return status;
}

static enum status sink_apply_record(void *context, const struct record *record,
                                     struct slice bytes) {
    CHECK(!((struct store *)context)->common.is_recovered);
    struct store *store = context;
    if (record->shard == 0) {
        if (record->kind == RECORD_REVISION) {
            directory_take_configuration(&store->directory, record->revision.revision,
                                         record->revision.configuration);
            damage_on_stored_configuration(store);
        }
        if (record->kind == RECORD_IDENTITY) directory_recover_identity(store, &record->identity);
        return STATUS_OK;
    }
    struct shard *shard = store_shard_take(store, record->shard);
    return shard == NULL ? STATUS_CORRUPT : shard_log_recover(shard, record, bytes);
}

/* Loads rows or applies records in each shard. A lack of memory counts only when all other shards
 * have caught up, because their records may free some. */
static enum status sink_catch_up(void *context) {
    struct store *store = context;
    enum status progress = STATUS_OK, lack = STATUS_OK;
    /* Another node's files must stay as they are (DIRECTORY-2). */
    if (store->common.stop_reason != NULL) return STATUS_NOT_CACHED;
    for (uint32_t i = 0; i < store->shard_count; i++) {
        struct shard *shard = store->shards[i];
        const bool is_loading = shard->is_loading;
        const enum status status = is_loading ? shard_load_rows(shard) : shard_log_replay(shard);
        if (status == STATUS_END || status == STATUS_NOT_CACHED) {
            if (progress != STATUS_END) progress = status;
        } else if (status == STATUS_FULL) {
            lack = status;
        } else if (status != STATUS_OK) {
            if (status == STATUS_DAMAGED) store->damaged_file = lsm_failed_file(store->common.lsm);
            return status;
        }
    }
    return progress != STATUS_OK ? progress : lack;
}

static bool sink_tolerate(void *context) { return damage_tolerate(context); }

static struct recovery_sink store_recovery_sink(struct store *store) {
    return (struct recovery_sink){store,         sink_forget,  sink_apply_item, sink_apply_record,
                                  sink_catch_up, sink_tolerate};
}

static void store_recovered(struct store *store, struct effects *out) {
    if (recovery_totals(store->recovery).checkpoints_damaged > 0) {
        effects_log(
            out, LOG_LEVEL_WARNING,
            SLICE_LITERAL("the newest checkpoint or one of its sorted files is damaged. The "
                          "daemon has recovered from the previous one. Check the disk."));
        /* No intact checkpoint is spare now, and the damaged one names reusable file numbers. */
        store_want_checkpoint(&store->common);
    }
    recovery_close(store->recovery);
    store->recovery = NULL;
    store->common.is_recovered = true;
    store->common.may_lack_dictionary = false;
    lsm_on_recovered(store->common.lsm);
    for (uint32_t i = 0; i < store->shard_count; i++) {
        struct shard *shard = store->shards[i];
        CHECK(shard->log.appended == redo_appended_position(store->common.redo, shard->id));
        redo_applied(store->common.redo, shard->id, shard->log.applied);
    }
    store->written_lsn = redo_written_lsn(store->common.redo);
    store->synced_lsn = redo_synced_lsn(store->common.redo);
    agent_begin(store, out);
    if (space_is_due(store->space, store->common.now_us)) store_measure_space(store, out);
}

/* Frees the space of the sorted files that the crash has left, as soon as the replay needs some.
 * After a fallback they include those of the newer checkpoint. An operator may be able to repair
 * that one if the replay fails, so they stay as long as the disk has room. */
static void store_release_unclaimed(struct store *store) {
    const struct lsm_disk_usage usage = lsm_disk_usage(store->common.lsm);
    const bool has_fallen_back = recovery_totals(store->recovery).checkpoints_damaged > 0;
    if (has_fallen_back ? usage.is_flush_failing : usage.buffered_bytes > 0)
        lsm_on_recovered(store->common.lsm);
}

static void store_recover(struct store *store, const struct event *event, struct effects *out) {
    CHECK(store->recovery != NULL);
    if (event->kind == EVENT_DISK_DONE) {
        const struct disk_done *done = &event->disk_done;
        if (disk_tag_owner(done->tag) == DISK_TAG_LSM)
            lsm_on_disk_done(store->common.lsm, done, out);
        else if (done->kind == DISK_LIST && done->status == STATUS_OK)
            lsm_on_listed(store->common.lsm, done->listed, done->listed_count);
    }
    enum recovery_outcome outcome = recovery_step(store->recovery, event, out);
    /* Another node's or cluster's files (DIRECTORY-2). */
    if (store->common.stop_reason != NULL) return;
    switch (outcome) {
    case RECOVERY_RUNNING: store_release_unclaimed(store); return;
    case RECOVERY_DONE: store_recovered(store, out); return;
    case RECOVERY_REFUSED:
        store_stop(&store->common,
                   recovery_met_other_format(store->recovery) ? STOP_REFUSED : STOP_RESTART,
                   recovery_reason(store->recovery));
        return;
    case RECOVERY_CORRUPT:
        /* A store never serves from a damaged log (D3). It registers all the same, because only the
         * controller knows whether another replica has its rows. */
        store->directory.damage = recovery_reason(store->recovery);
        if (store->damaged_file != 0)
            store->directory.damage = arena_printf(
                &store->common.store_arena, "the file sorted/%020lu.sorted is damaged or missing",
                (unsigned long)store->damaged_file);
        effects_log(out, LOG_LEVEL_ERROR, slice_of_text(store->directory.damage));
        agent_begin(store, out);
        effects_deadline(out, agent_deadline(store));
        return;
    }
    UNREACHABLE();
}

/* ---- steps ---- */

/* Refuses a request that no shard can take (STORE-3). */
static void store_refuse(const struct message *message, struct effects *out) {
    uint8_t kind = refusal_kind_of(message);
    if (kind == 0 || message->header.from_node == 0) return;
    refusal_set(effects_answer(out, message, (enum message_kind)kind), STATUS_WRONG_PRIMARY);
}

/* Tells all shards which snapshots are still in use, but wakes no idle shard without garbage. */
static void store_on_horizon(struct store *store, const struct message *message) {
    store_past_on_horizon(store, &message->horizon);
    for (uint32_t i = 0; i < store->shard_count; i++) {
        struct shard *shard = store->shards[i];
        if (!shard_take_horizon(shard, &message->horizon)) continue;
        if (!list_holds(&shard->schedule.active) && !fragments_has_garbage(shard->fragments))
            continue;
        schedule_enter(store, shard);
        shard_want_collect(shard);
    }
}

static void store_on_log_release(struct store *store, const struct message *message,
                                 struct effects *out) {
    const struct cluster_configuration *configuration = store->common.configuration;
    if (configuration == NULL || message->log_release.binlog_id != configuration->binlog.generation)
        return;
    const uint16_t other = message->log_release.other_node;
    if (other != 0 && binlog_member_find(&configuration->binlog, other) == NULL) return;
    struct reader positions = reader_of(message->log_release.positions);
    while (reader_left(&positions) >= sizeof(uint16_t) + sizeof(uint64_t)) {
        struct shard *shard = store_shard(store, reader_u16(&positions));
        uint64_t position = reader_u64(&positions);
        if (shard == NULL) continue;
        shard_binlog_release(shard, message->header.from_node, position);
        if (!shard_is_primary(shard) || replica_is_quiescent(shard)) continue;
        schedule_enter(store, shard);
        replica_on_release(shard, out);
    }
}

static void store_on_floor(struct store *store, const struct message *message,
                           struct effects *out) {
    if (!floors_on_reply(&store->common, message) || store->drain.sealed_us != 0) return;
    LIST_EACH(link, &store->schedule.active) {
        struct shard *shard = SCHEDULE_SHARD(link);
        if (list_is_empty(&shard->participants->awaiting_floor)) continue;
        schedule_enter(store, shard);
        participant_on_floor(shard, out);
        participant_run(shard, out);
    }
}

static void store_on_message(struct store *store, const struct message *message,
                             struct effects *out) {
    bool is_ours = message->header.to_incarnation == 0 || store->common.incarnation == 0 ||
                   message->header.to_incarnation == store->common.incarnation;
    if (!is_ours) {
        store_refuse(message, out);
        return;
    }
    if (floors_await(message)) {
        store_on_floor(store, message, out);
        return;
    }
    if (message->header.shard == 0 && message->header.kind == MESSAGE_HORIZON) {
        store_on_horizon(store, message);
        return;
    }
    if (message->header.shard == 0) {
        if (message->header.kind == MESSAGE_LOG_RELEASE)
            store_on_log_release(store, message, out);
        else
            agent_on_message(store, message, out);
        return;
    }
    struct shard *shard = store_shard(store, message->header.shard);
    const bool is_sealed = store->drain.sealed_us != 0; /* DRAIN-5 */
    if (shard == NULL || message->header.from_node == 0 || is_sealed) {
        store_refuse(message, out);
        return;
    }
    if (message->header.kind == MESSAGE_APPEND &&
        message->append.records.size >= REPLICA_BULK_BYTES) {
        for (uint32_t i = 0; i < store->shard_count; i++)
            replica_note_bulk(store->shards[i], &message->header);
    }
    quantum_note_message(store, message);
    schedule_enter(store, shard);
    shard_on_message(shard, message, out);
    if (shard_leads(shard)) participant_run(shard, out);
    if (PLANTED(REPLY_AFTER_QUANTUM) && message->header.kind == MESSAGE_READ)
        quantum_step(store, out);
}

/* Tells the active shards how far the disk has stored their logs, if that has changed (STORE-2). */
static void store_on_log_moved(struct store *store, struct effects *out) {
    CHECK(redo_written_lsn(store->common.redo) >= store->written_lsn);
    uint64_t written = redo_written_lsn(store->common.redo),
             synced = redo_synced_lsn(store->common.redo);
    if (written == store->written_lsn && synced == store->synced_lsn) return;
    store->written_lsn = written;
    store->synced_lsn = synced;
    if (store->common.configuration == NULL) agent_on_log_moved(store, out);
    LIST_EACH(link, &store->schedule.active) {
        struct shard *shard = SCHEDULE_SHARD(link);
        schedule_enter(store, shard);
        shard_log_feed(shard);
        shard_on_kept(shard, redo_kept_position(store->common.redo, shard->id),
                      redo_synced_position(store->common.redo, shard->id), out);
        if (shard_leads(shard)) participant_run(shard, out);
    }
}

/* Retries all work that waits for the LSM trees. */
static void store_wake_tree_waiters(struct store *store, struct effects *out) {
    store->pressure = LSM_RELAXED;
    /* A full block cache serves only the first attempt, so the shards take turns (LSM-CURSOR-2). */
    if (lsm_ticket_is_served(store->common.lsm, UINT64_MAX)) store->first_woken++;
    for (uint32_t i = 0; i < store->shard_count; i++) {
        struct shard *shard =
            store->shards[((uint64_t)store->first_woken + i) % store->shard_count];
        if (!fragments_take_waiting(shard->fragments)) continue;
        schedule_enter(store, shard);
        store->common.jobs.has_blocks = true;
        shard_on_tree(shard, out);
        store->common.jobs.has_blocks = false;
    }
}

static struct shard *store_enter_copy(struct store *store, const struct disk_done *done) {
    struct shard *shard = store_shard(store, (uint16_t)(done->tag >> COPY_TAG_SHARD_SHIFT));
    schedule_enter(store, shard);
    return shard;
}

/* Tells the log whether its next flush must wait for further commits (D2). */
static void store_gate_log(struct store_common *common) {
    if (gathering_holds_disk(common->gathering, common->now_us))
        redo_hold(common->redo);
    else
        redo_release(common->redo);
}

static void store_on_disk_done(struct store *store, const struct event *event,
                               struct effects *out) {
    switch ((enum disk_tag_owner)disk_tag_owner(event->disk_done.tag)) {
    case DISK_TAG_REDO:
        store_gate_log(&store->common);
        redo_step(store->common.redo, event, out);
        LIST_EACH(link, &store->schedule.active) {
            struct shard *shard = SCHEDULE_SHARD(link);
            schedule_enter(store, shard);
            replica_on_log_read(shard, out);
            if (shard->feed != NULL) feed_serve(shard, out);
        }
        return;
    case DISK_TAG_CHECKPOINT: store_drive_checkpoint(store, event, out); return;
    case DISK_TAG_SPACE: store_on_space(store, event, out); return;
    case DISK_TAG_LSM:
        lsm_on_disk_done(store->common.lsm, &event->disk_done, out);
        store_wake_tree_waiters(store, out);
        return;
    case DISK_TAG_COPY_SEND:
        replica_on_piece_read(store_enter_copy(store, &event->disk_done), &event->disk_done, out);
        return;
    case DISK_TAG_COPY_FETCH:
        copy_fetch_on_disk_done(store_enter_copy(store, &event->disk_done), &event->disk_done, out);
        return;
    case DISK_TAG_RECOVERY: return; /* a late completion from the finished recovery */
    }
}

/* Runs the due timers, and flushes the log at the end of an event loop iteration (STORE-1). */
static void store_on_deadline(struct store *store, const struct event *event, struct effects *out) {
    const bool is_floor_local = floors_fetch(&store->common, out);
    store->is_flush_postponed = is_floor_local && !store->is_flush_postponed; /* STORE-4 */
    if (store->is_flush_postponed) {
        store_want_turn_end(&store->common);
        return;
    }
    defragment_on_deadline(store);
    bool is_turn_end = store->schedule.is_turn_end_due;
    agent_on_deadline(store, out);
    drain_on_deadline(store, out);
    /* The pressure can fall without a disk operation, as when a file only changes its level. */
    if (lsm_pressure(store->common.lsm) < store->pressure) store_wake_tree_waiters(store, out);
    schedule_on_deadline(store, out);
    is_turn_end |= gathering_decide(store->common.gathering, store->common.now_us);
    if (is_turn_end) schedule_turn_end(store, out);
    gathering_end_turn(store->common.gathering, event->now_us);
    store_gate_log(&store->common);
    redo_step(store->common.redo, event, out);
    store_drive_checkpoint(store, event, out);
    redo_flush(store->common.redo, store->common.now_us, out);
    if (space_is_due(store->space, store->common.now_us)) store_measure_space(store, out);
}

static void store_end_step(struct store *store, struct effects *out) {
    schedule_end_step(store, out);
    const enum lsm_pressure pressure = lsm_pressure(store->common.lsm);
    store->pressure = MAX(store->pressure, pressure);
    lsm_end_step(store->common.lsm, store->common.now_us, out);
    effects_deadline(out, agent_deadline(store));
    effects_deadline(out, store->disk_watch.cpu_sample_at_us);
    effects_deadline(out, redo_deadline_us(store->common.redo));
    effects_deadline(out, floors_deadline(store->common.floors));
    effects_deadline(out, MAX(gathering_deadline(store->common.gathering), store->common.now_us));
    effects_deadline(out, pairing_deadline(&store->common.gathering->pairing));
    effects_deadline(out, defragment_deadline(store));
    effects_deadline(out, drain_deadline(store));
    effects_deadline(out, checkpoint_deadline_us(store->common.checkpoint));
}

static void store_step_recovered(struct store *store, const struct event *event,
                                 struct effects *out) {
    CHECK(store->recovery == NULL);
    if (event->now_us >= store->disk_watch.cpu_sample_at_us) disk_watch_sample_cpu(store);
    switch (event->kind) {
    case EVENT_MESSAGE: store_on_message(store, event->message, out); break;
    case EVENT_DISK_DONE: store_on_disk_done(store, event, out); break;
    case EVENT_DEADLINE: store_on_deadline(store, event, out); break;
    case EVENT_QUANTUM: quantum_step(store, out); break;
    case EVENT_CONFIG_STORE_DONE:
        UNREACHABLE(); /* a storage daemon never uses the configuration store */
    }
    store_on_log_moved(store, out);
    evict_end_step(store, event, out);
    store_end_step(store, out);
}

/* Handles an event after recovery has failed. Only registration and heartbeats still run. */
static void store_step_damaged(struct store *store, const struct event *event,
                               struct effects *out) {
    if (event->kind == EVENT_DEADLINE) agent_on_deadline(store, out);
    if (event->kind == EVENT_MESSAGE && event->message->header.shard == 0)
        agent_on_message(store, event->message, out);
    else if (event->kind == EVENT_MESSAGE)
        store_refuse(event->message, out);
    effects_deadline(out, agent_deadline(store));
}

/* Refuses requests during recovery, but records connection events, which are not repeated. */
static void store_on_message_recovering(struct store *store, const struct message *message,
                                        struct effects *out) {
    if (message->header.kind == MESSAGE_PEER)
        unreached_on_peer(&store->agent.unreached, &message->peer, store->common.now_us);
    else
        store_refuse(message, out);
}

static void store_step_recovering(struct store *store, const struct event *event,
                                  struct effects *out) {
    if (event->kind == EVENT_MESSAGE) {
        store_on_message_recovering(store, event->message, out);
    } else {
        redo_step(store->common.redo, event, out);
        store_recover(store, event, out);
    }
    if (store->common.is_recovered) {
        store_end_step(store, out);
    } else if (store->common.stop_reason == NULL && store->directory.damage == NULL) {
        evict_end_step(store, event, out);
        defragment_on_deadline(store);
        lsm_end_step(store->common.lsm, store->common.now_us, out);
        effects_deadline(out, recovery_deadline_us(store->recovery));
    }
}

void store_step(struct store *store, const struct event *event, struct effects *out) {
    CHECK(event->now_us >= store->common.now_us);
    store->common.now_us = event->now_us;
    node_clock_on_event(&store->common.clock, event);
    scheduler_advance(&store->common.scheduler, event->now_us);
    if (event->kind == EVENT_MESSAGE) store->common.busy_percent = event->busy_percent;
    if (store->common.stop_reason != NULL) return; /* an earlier step has already emitted STOP */
    /* A dropped message becomes a timer event, because each step must set a deadline (STEP-3). */
    const struct event nothing = {.now_us = event->now_us, .kind = EVENT_DEADLINE};
    if (event->kind == EVENT_MESSAGE && leader_is_concerned(event->message) &&
        !agent_follow_leader(store, event->message, out)) {
        event = &nothing;
    }
    if (store->common.is_recovered) {
        store_step_recovered(store, event, out);
    } else if (store->directory.damage != NULL) {
        store_step_damaged(store, event, out);
    } else {
        store_step_recovering(store, event, out);
    }
    if (store->common.stop_reason != NULL)
        effects_stop_as(out, store->common.stop_kind, store->common.stop_reason);
}
