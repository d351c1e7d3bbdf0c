/* lsm.c: the events, deadlines, pressure and metrics of a daemon's LSM trees. */
#include "base/backoff.h"
#include "base/planted.h"
#include "row/json/json_build.h"
#include "storage/lsm/private.h"
#include "storage/lsm/view.h"

#define BLOCK_BYTES (8 * KIB)
/* Nearly ascending keys make the files at the border of two flushes overlap, so that they are
 * written again. Several files for each buffer keep that share small. */
#define FILES_PER_BUFFER     8
#define FILE_BYTES_MAX       (64 * MIB)
#define SMALL_FILES_PER_FILE 16
/* The description of each file stays in memory, and each checkpoint lists it. Files therefore grow
 * with the data, once it would need more of them than this allows. */
#define FILE_COUNT_MIN        512u
#define BUFFER_BYTES_PER_FILE (8 * KIB)
#define TICK_US               5000000
#define TICK_TIGHT_US         300000
#define RETRY_US_MIN          100000
#define RETRY_US_MAX          30000000
#define STEP_FREED_BYTES      MIB
/* During a backlog, bulk work may fill one in BULK_SHARE slices of the write buffers. */
#define SLICES_PER_BUFFER 128
#define BULK_SHARE        4

void *lsm_take_zeroed(struct lsm *lsm, size_t size) {
    return memset(lsm->options.source->take(lsm->options.source, size), 0, size);
}

void lsm_give(struct lsm *lsm, void *object, size_t size) {
    lsm->options.source->give(lsm->options.source, object, size);
}

uint64_t lsm_tag(const struct lsm *lsm, enum lsm_tag tag) {
    return (uint64_t)lsm->options.tag_owner << 56 | (uint64_t)tag << BLOCK_CACHE_TAG_BITS;
}

static void file_sizes_update(struct lsm *lsm) {
    const uint64_t buffer_bytes = lsm->options.buffer_bytes, block_bytes = lsm->options.block_bytes;
    const uint64_t usual =
        MAX(MIN(buffer_bytes / FILES_PER_BUFFER, (uint64_t)FILE_BYTES_MAX), 4 * block_bytes);
    uint64_t total = 0;
    LIST_EACH(link, &lsm->trees) {
        const struct lsm_tree *tree = CONTAINER_OF(link, struct lsm_tree, link);
        for (uint32_t i = 0; i < tree->run_count; i++) total += tree->runs[i].plain_bytes;
    }
    const uint64_t count = MAX(buffer_bytes / BUFFER_BYTES_PER_FILE, (uint64_t)FILE_COUNT_MIN);
    lsm->mean_file_bytes = MIN(total / count, (uint64_t)FILE_BYTES_MAX);
    lsm->file_bytes = MAX(usual, lsm->mean_file_bytes);
    lsm->small_file_bytes = MAX(usual / SMALL_FILES_PER_FILE, block_bytes);
}

struct lsm *lsm_open(struct arena *arena, const struct lsm_options *options) {
    CHECK(options->buffer_bytes > 0);
    struct lsm *lsm = arena_new(arena, struct lsm);
    lsm->options = *options;
    if (options->block_bytes == 0) lsm->options.block_bytes = BLOCK_BYTES;
    lsm->room.free_bytes = UINT64_MAX;
    lsm->cache = block_cache_open(options->source, options->cache_bytes,
                                  lsm_tag(lsm, LSM_TAG_CACHE), options->scheduler);
    lsm->cache_damage_count = &block_cache_counters(lsm->cache)->damaged_file_count;
    list_open(&lsm->trees);
    list_open(&lsm->frozen);
    list_open(&lsm->spent_chunks);
    list_open(&lsm->manifests);
    file_set_open(lsm);
    file_sizes_update(lsm);
    return lsm;
}

void lsm_close(struct lsm *lsm) {
    CHECK(list_is_empty(&lsm->trees));
    if (lsm->flush != NULL) job_close(lsm, lsm->flush);
    if (lsm->compaction != NULL) job_close(lsm, lsm->compaction);
    manifest_release_all(lsm);
    flush_free_chunks(lsm, UINT64_MAX);
    file_set_close(lsm);
    block_cache_close(lsm->cache);
}

struct block_cache *lsm_block_cache(const struct lsm *lsm) {
    return lsm->cache;
}

/* ---- pressure (L9) ---- */

static void backlog_update(struct lsm *lsm) {
    lsm->backlog_runs = 0;
    /* Waiting for a compaction that has no room would stop the DELETE that makes room (D6). */
    if (lsm->compaction_retry.delay_us != 0) return;
    LIST_EACH(link, &lsm->trees) {
        const struct lsm_tree *tree = CONTAINER_OF(link, struct lsm_tree, link);
        lsm->backlog_runs = MAX(lsm->backlog_runs, tree->run_count - tree->level_count);
    }
}

static uint64_t pressed_bytes(const struct lsm *lsm) { return lsm->options.buffer_bytes * 3 / 2; }

enum lsm_pressure lsm_pressure(const struct lsm *lsm) {
    uint64_t bytes = lsm->filling_bytes + lsm->frozen_bytes;
    if (bytes < pressed_bytes(lsm) && lsm->backlog_runs < RUNS_PRESSED) return LSM_RELAXED;
    bool is_full = bytes >= 2 * lsm->options.buffer_bytes || lsm->backlog_runs >= RUNS_STALLED;
    if (is_full && !PLANTED(IGNORE_BACKLOG)) return LSM_STALLED;
    const uint64_t slice = bytes * SLICES_PER_BUFFER / lsm->options.buffer_bytes;
    return slice % BULK_SHARE == BULK_SHARE / 2 ? LSM_SHARED : LSM_PRESSED;
}

static uint8_t percent_between(uint64_t value, uint64_t low, uint64_t high) {
    if (value <= low) return 0;
    return (uint8_t)((MIN(value, high) - low) * 100 / (high - low));
}

uint8_t lsm_backlog_percent(const struct lsm *lsm) {
    uint8_t of_buffers = percent_between(lsm->filling_bytes + lsm->frozen_bytes, pressed_bytes(lsm),
                                         2 * lsm->options.buffer_bytes);
    uint8_t of_runs = percent_between(lsm->backlog_runs, RUNS_PRESSED, RUNS_STALLED);
    return MAX(of_buffers, of_runs);
}

/* Large commits alone take the buffers just beyond pressed_bytes. Small ones begin to notice their
 * throttling at a backlog of 25% (REPLICA-PACE-3). */
static enum task_urgency flush_urgency(const struct lsm *lsm) {
    const uint64_t urgent_bytes = pressed_bytes(lsm) + lsm->options.buffer_bytes / 8;
    return lsm->filling_bytes + lsm->frozen_bytes >= urgent_bytes ? TASK_URGENT : TASK_NEEDED;
}

struct lsm_awaited lsm_awaited_task(const struct lsm *lsm, enum task_queue queue) {
    if (queue == TASK_READ) return (struct lsm_awaited){block_cache_oldest_read(lsm->cache), 0};
    const struct lsm_job *job = queue == TASK_FLUSH ? lsm->flush : lsm->compaction;
    if (job == NULL || (queue == TASK_COMPACTION && lsm->backlog_runs < RUNS_PRESSED))
        return (struct lsm_awaited){0};
    return (struct lsm_awaited){job->merge.first_number, job->input_bytes};
}

/* ---- disk space (D6) ---- */

bool lsm_retry_is_due(struct lsm *lsm, struct lsm_retry *retry) {
    if (retry->delay_us == 0) return true;
    if (retry->at_us == 0) retry->at_us = lsm->now_us + retry->delay_us;
    if (lsm->now_us >= retry->at_us) return true;
    lsm_wake(lsm, retry->at_us);
    return false;
}

static void retry_on_done(struct lsm *lsm, struct lsm_retry *retry, enum status status) {
    lsm->counters.disk_full_count += status == STATUS_DISK_FULL;
    bool has_failed = status != STATUS_OK && status != STATUS_DAMAGED;
    retry->delay_us = has_failed ? backoff_next(retry->delay_us, RETRY_US_MIN, RETRY_US_MAX) : 0;
    retry->at_us = 0;
}

void lsm_retry_shorten(struct lsm *lsm, struct lsm_retry *retry) {
    if (retry->delay_us <= RETRY_US_MIN) return;
    *retry = (struct lsm_retry){.delay_us = RETRY_US_MIN};
    lsm_wake(lsm, 0);
}

struct lsm_disk_usage lsm_disk_usage(const struct lsm *lsm) {
    const struct lsm_files *files = &lsm->files;
    const uint64_t compaction_bytes =
        COMPACTION_BUFFERS_MIN * MAX(lsm->options.buffer_bytes, 2 * lsm->mean_file_bytes);
    return (struct lsm_disk_usage){.live_bytes = files->live_bytes,
                                   .pinned_bytes = files->used_bytes - files->live_bytes,
                                   .retired_bytes = files->retired_bytes,
                                   .buffered_bytes = lsm->filling_bytes + lsm->frozen_bytes,
                                   .compaction_bytes = MIN(files->live_bytes, compaction_bytes),
                                   .is_flush_failing = lsm->flush_retry.delay_us != 0};
}

void lsm_set_disk_room(struct lsm *lsm, struct lsm_disk_room room) {
    const struct lsm_disk_usage usage = lsm_disk_usage(lsm);
    if (room.free_bytes > usage.buffered_bytes) lsm_retry_shorten(lsm, &lsm->flush_retry);
    if (!room.is_tight && lsm->room.is_tight) lsm_retry_shorten(lsm, &lsm->compaction_retry);
    if (room.is_tight && !lsm->room.is_tight) {
        lsm->tick_us = 0;
        LIST_EACH(link, &lsm->trees) { sweep_want(CONTAINER_OF(link, struct lsm_tree, link)); }
    }
    if (lsm->room.is_unknown) lsm_wake(lsm, 0);
    lsm->room = room;
}

/* ---- events ---- */

void lsm_on_disk_done(struct lsm *lsm, const struct disk_done *done, struct effects *out) {
    switch ((enum lsm_tag)(uint8_t)(done->tag >> BLOCK_CACHE_TAG_BITS)) {
    case LSM_TAG_CACHE: block_cache_on_disk_done(lsm->cache, done); return;
    case LSM_TAG_FLUSH:
        retry_on_done(lsm, &lsm->flush_retry, done->status);
        flush_on_done(lsm, done, out);
        break;
    case LSM_TAG_COMPACTION:
        retry_on_done(lsm, &lsm->compaction_retry, done->status);
        compaction_on_done(lsm, done, out);
        break;
    case LSM_TAG_VERIFY: file_set_on_verified(lsm, done->status, out); break;
    case LSM_TAG_SURVEY: hole_on_surveyed(lsm, done); break;
    case LSM_TAG_REMOVE: lsm->files.removals_done++; break;
    }
    backlog_update(lsm);
    lsm_wake(lsm, 0);
}

static void tick(struct lsm *lsm) {
    lsm->tick_us = lsm->now_us + (lsm->room.is_tight ? TICK_TIGHT_US : TICK_US);
    file_sizes_update(lsm);
    LIST_EACH(link, &lsm->trees) {
        struct lsm_tree *tree = CONTAINER_OF(link, struct lsm_tree, link);
        flush_on_tick(tree);
        for (uint32_t i = 0; i < tree->level_count; i++) tree->runs[i].is_blocked = false;
    }
}

static void advance(struct lsm *lsm, uint64_t now_us, struct effects *out) {
    lsm->now_us = now_us;
    if (now_us >= lsm->tick_us) tick(lsm);
    lsm->due_us = lsm->tick_us;
    hole_advance(lsm, out);
    flush_advance(lsm, out);
    compaction_advance(lsm, out);
    file_set_advance(lsm, out);
    uint32_t runs_before = lsm->backlog_runs;
    backlog_update(lsm);
    if (lsm->compaction != NULL) lsm->compaction->merge.task.urgency = compaction_urgency(lsm);
    /* The step after this one lets paused writers and compactions see the new pressure. */
    if (lsm->backlog_runs != runs_before || !list_is_empty(&lsm->spent_chunks)) lsm_wake(lsm, 0);
    flush_free_chunks(lsm, STEP_FREED_BYTES);
    lsm->due_us = MAX(lsm->due_us, now_us);
}

void lsm_end_step(struct lsm *lsm, uint64_t now_us, struct effects *out) {
    block_cache_end_step(lsm->cache, out);
    if (now_us >= lsm->due_us || *lsm->cache_damage_count != lsm->files.cache_damage_count)
        advance(lsm, now_us, out);
    if (lsm->flush != NULL) lsm->flush->merge.task.urgency = flush_urgency(lsm);
    out->deadline_us = MIN(out->deadline_us, lsm->due_us);
}

/* ---- metrics ---- */

const struct lsm_counters *lsm_counters(const struct lsm *lsm) { return &lsm->counters; }

/* Returns whether a flush, a compaction or the removal of a file is queued or running. */
static bool lsm_has_work(const struct lsm *lsm) {
    LIST_EACH(link, &lsm->trees) {
        struct lsm_tree *tree = CONTAINER_OF(link, struct lsm_tree, link);
        if ((tree->is_flush_wanted && tree->buffer != NULL) || sweep_has_work(tree)) return true;
    }
    return !list_is_empty(&lsm->frozen) || lsm->flush != NULL || lsm->compaction != NULL ||
           !list_is_empty(&lsm->files.obsolete) ||
           lsm->files.removals_done != lsm->files.removals_begun;
}

void lsm_describe(const struct lsm *lsm, struct json_builder *json) {
    const struct lsm_disk_usage usage = lsm_disk_usage(lsm);
    const struct block_cache_counters *cache = block_cache_counters(lsm->cache);
    uint64_t backlog_bytes = 0;
    LIST_EACH(link, &lsm->trees) {
        backlog_bytes += compaction_backlog_bytes(CONTAINER_OF(link, struct lsm_tree, link));
    }
    json_add_bool(json, "sorted_has_work", lsm_has_work(lsm));
    json_add_number(json, "sorted_files", lsm->files.by_number.count);
    json_add_number(json, "sorted_bytes", lsm->files.used_bytes);
    json_add_number(json, "sorted_pinned_bytes", usage.pinned_bytes);
    json_add_number(json, "sorted_verified_bytes", lsm->counters.verified_bytes);
    json_add_number(json, "sorted_files_repaired", lsm->counters.repaired_count);
    json_add_number(json, "sorted_disk_full", lsm->counters.disk_full_count);
    json_add_number(json, "write_buffer_bytes", usage.buffered_bytes);
    json_add_number(json, "write_backlog_percent", lsm_backlog_percent(lsm));
    json_add_number(json, "flushes", lsm->counters.flush_count);
    json_add_number(json, "flush_bytes", lsm->counters.flush_bytes);
    json_add_number(json, "compactions", lsm->counters.compaction_count);
    json_add_number(json, "compaction_bytes", lsm->counters.compaction_bytes);
    json_add_number(json, "compaction_moves", lsm->counters.move_count);
    json_add_number(json, "compaction_backlog_bytes", backlog_bytes);
    json_add_number(json, "block_cache_bytes", cache->used_bytes);
    json_add_number(json, "block_cache_hits", cache->hit_count);
    json_add_number(json, "block_cache_misses", cache->miss_count);
    json_add_number(json, "block_read_bytes", cache->read_bytes);
}
