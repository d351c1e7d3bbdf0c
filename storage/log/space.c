/* space.c: admission control by disk space, and the checkpoints that free some (D6).
 *
 * Freeing space takes space. A DELETE must be logged and flushed, a compaction must rewrite the
 * files that have its rows, and the old files go only when a checkpoint no longer names them. The
 * store holds a reserve for all of that, which other programs cannot take. R is the reserve for the
 * log, C is the estimated size of the next checkpoint with its flushes, and M is the room for one
 * compaction. The available space is the sum of the free space, the reserve, and the spare files
 * that recovery does not need (CHECKPOINT-3).
 *
 *     available space below    consequence
 *     C + M + 3 R              spare files are removed, and a cleanup begins
 *     C + M + 2 R              DISK_SHORT, which refuses inserts and updates
 *     C + R / 4                DISK_SCARCE, which keeps large deletes from the checkpoint's room
 *     R / 4                    DISK_EXHAUSTED, which leaves the rest to DDL and failovers
 *
 * A cleanup begins a new log segment and then writes a checkpoint. The older log and the sorted
 * files that compactions have replaced are spare afterwards.
 *
 *     idle -> releasing -> idle, and the checkpoint begins (SPACE-4)
 *     idle -> switching -> idle, and the checkpoint begins
 *     idle -> backoff -> switching          after a checkpoint that did not fit
 *
 *   (SPACE-1) The space is measured after each R / 16 bytes of log, so that the writes which are
 *       admitted between two measurements fit into the margin of R above the reserve.
 *   (SPACE-2) A measurement that overlaps the removal of a file is not used, because it could count
 *       the file twice or not at all.
 *   (SPACE-3) A cleanup needs a reason to expect a gain: the log has grown, sorted files were
 *       replaced, or the rows have shrunk since the last one. A disk that stays full is therefore
 *       not rewritten again and again.
 *   (SPACE-4) On any disk, a checkpoint is due while the kept checkpoints hold many sorted files
 *       that no tree needs. An idle daemon thus returns the space of a DROP after two of them.
 *   (SPACE-5) The disk is first measured after recovery. Until then no checkpoint can free the
 *       inputs of a compaction, so compactions leave the space to the replay and the log.
 *   (SPACE-6) While another program takes the space that the store frees, cleanups pause, and no
 *       other file gets the last R / 2. Each retry would hand a part of it to that program.
 *   (SPACE-7) An erasure removes the spare files, runs a cleanup, and removes them again. Without
 *       the first removal, the new segment could be a recycled file that still has old records.
 */
#include "storage/log/space.h"

#include "base/backoff.h"
#include "row/json/json_build.h"
#include "storage/log/checkpoint_private.h"
#include "storage/log/redo_private.h"
#include "storage/lsm/lsm.h"

#define MEASURE_US      200000
#define MEASURE_IDLE_US 2000000
/* A checkpoint that is to free disk space waits this long for the old segment to be applied. */
#define SWITCH_US 1000000
/* The backoff after a checkpoint ran out of disk space: short if the next may fit, else long. */
#define BACKOFF_US_MIN 500000
#define BACKOFF_US_MAX 30000000
#define PAUSE_US_MIN   2000000 /* the first pause of SPACE-6 */
#define NEVER_CLEANED  UINT64_MAX
/* Free space counts as low below this multiple of the reserve, as pending writes could fill it. */
#define LOW_RESERVES 32
/* SPACE-4 applies at this fraction of the trees' size, and this long after the last checkpoint. */
#define PINNED_SHARE 8
#define RELEASE_US   5000000

enum space_state { SPACE_IDLE, SPACE_RELEASING, SPACE_SWITCHING, SPACE_BACKOFF };

static const struct machine_state states[] = {
    [SPACE_IDLE] = {"idle", TO(SPACE_RELEASING) | TO(SPACE_SWITCHING) | TO(SPACE_BACKOFF)},
    [SPACE_RELEASING] = {"releasing", TO(SPACE_IDLE)},
    [SPACE_SWITCHING] = {"switching", TO(SPACE_IDLE)},
    [SPACE_BACKOFF] = {"backoff", TO(SPACE_SWITCHING)},
};

enum erasure { ERASURE_NONE, ERASURE_WANTED, ERASURE_CLEANING }; /* SPACE-7 */

struct space {
    struct space_options options;
    struct machine machine; /* enum space_state */
    uint64_t state_us;      /* when the state was entered */
    enum disk_level level;
    /* The next measurement is due at this time or at this LSN. Both are UINT64_MAX while one is in
     * flight. While the log grows, it is due at busy_us already. */
    uint64_t due_us, due_lsn, busy_us;
    /* The state of the store when the last measurement began. */
    uint64_t measured_lsn, removals_begun, memory_bytes;
    struct checkpoint_usage usage;
    struct lsm_disk_usage trees;
    bool have_trees_changed;   /* since the measurement before that */
    uint64_t checkpoint_bytes; /* C: the space that the running or next checkpoint still needs */
    uint64_t needed_bytes;     /* C + M */
    /* lsm_disk_usage.retired_bytes when the last two checkpoints began, newest first. It is
     * UINT64_MAX for those of an earlier process. */
    uint64_t retired_bytes[2];
    uint64_t flushed_bytes; /* lsm_counters.flush_bytes at the last checkpoint's publication */
    uint64_t published_count;
    uint64_t checkpoint_us; /* when the last checkpoint began */
    uint64_t free_bytes, reserved_bytes;
    bool is_measured;
    uint64_t removed_bytes;       /* the spare files that were removed after the last measurement */
    uint64_t pause_us, resume_us; /* the length and the end of the last pause of SPACE-6 */
    /* The rows' memory when the latest checkpoint began, if its purpose was to free disk space.
     * Otherwise NEVER_CLEANED. It shows whether another one would free more (SPACE-3). */
    uint64_t cleaned_memory_bytes;
    /* How many checkpoints ran out of disk space, and the rows' memory at the last failure. */
    uint64_t failed_count, failed_memory_bytes;
    enum erasure erasure;
    uint64_t erasure_published_count; /* The checkpoints before the cleanup of that erasure. */
};

struct space *space_open(struct arena *arena, const struct space_options *options) {
    struct space *space = arena_new(arena, struct space);
    space->options = *options;
    space->cleaned_memory_bytes = NEVER_CLEANED;
    space->retired_bytes[0] = space->retired_bytes[1] = UINT64_MAX;
    if (options->reserve_bytes == 0) space->due_us = space->due_lsn = space->busy_us = UINT64_MAX;
    const struct lsm_disk_room unknown = {.reserve_kept_bytes = options->reserve_bytes / 8,
                                          .checkpoint_bytes = UINT64_MAX / 2,
                                          .is_unknown = true};
    if (options->reserve_bytes > 0) lsm_set_disk_room(options->lsm, unknown); /* SPACE-5 */
    machine_open(&space->machine, states, SPACE_IDLE);
    return space;
}

static void space_move(struct space *space, enum space_state state, uint64_t now_us) {
    machine_move(&space->machine, (uint8_t)state);
    space->state_us = now_us;
}

/* ---- measuring ---- */

bool space_is_due(const struct space *space, uint64_t now_us) {
    const struct redo *redo = space->options.redo;
    bool is_due = redo->append_lsn >= space->due_lsn || now_us >= space->due_us ||
                  (now_us >= space->busy_us && redo->append_lsn > space->measured_lsn);
    /* A file that is being removed would distort the measurement (SPACE-2). */
    return is_due && redo->removals_done == redo->removals_begun;
}

/* Estimates what the next checkpoint and its flushes write. The logged rows of an open transaction
 * are in no write buffer yet, but they take more room in the log and in memory than in a file. */
static uint64_t checkpoint_estimate(const struct space *space) {
    const struct checkpoint_usage *usage = &space->usage;
    uint64_t flushed_bytes = lsm_counters(space->options.lsm)->flush_bytes - space->flushed_bytes;
    uint64_t logged_bytes = MIN(space->memory_bytes, usage->replay_bytes);
    logged_bytes -= MIN(logged_bytes, flushed_bytes);
    return usage->newest_bytes - MIN(usage->newest_bytes, usage->written_bytes) +
           MAX(space->trees.buffered_bytes, logged_bytes);
}

void space_measure(struct space *space, uint64_t memory_bytes, uint64_t now_us,
                   struct effects *out) {
    CHECK(space_is_due(space, now_us));
    const struct redo *redo = space->options.redo;
    const struct checkpoint_usage usage = checkpoint_usage(space->options.checkpoint);
    const struct lsm_disk_usage trees = lsm_disk_usage(space->options.lsm);
    space->have_trees_changed = trees.buffered_bytes != space->trees.buffered_bytes ||
                                trees.live_bytes != space->trees.live_bytes;
    uint64_t published_count = checkpoint_published_count(space->options.checkpoint);
    if (published_count != space->published_count)
        space->flushed_bytes = lsm_counters(space->options.lsm)->flush_bytes;
    space->published_count = published_count;
    space->usage = usage;
    space->trees = trees;
    space->memory_bytes = memory_bytes;
    space->checkpoint_bytes = checkpoint_estimate(space);
    space->needed_bytes = space->checkpoint_bytes + trees.compaction_bytes;
    space->measured_lsn = redo->append_lsn;
    space->removals_begun = redo->removals_begun;
    space->due_us = space->due_lsn = space->busy_us = UINT64_MAX;
    /* Reserve the space that is needed beyond the removable files. Round that down, so that
     * most measurements need not resize the reserve. */
    uint64_t lacking = space->needed_bytes - MIN(space->needed_bytes, usage.spare_bytes);
    uint64_t step = space->options.reserve_bytes / 8 + 1;
    struct disk_op op = {.kind = DISK_RESERVE,
                         .tag = disk_tag(DISK_TAG_SPACE, 0),
                         .size = space->options.reserve_bytes + lacking / step * step};
    effects_disk(out, &op);
}

static uint64_t available_bytes(const struct space *space) {
    return space->free_bytes + space->reserved_bytes + space->usage.spare_bytes;
}

static enum disk_level level_of(const struct space *space) {
    uint64_t reserve = space->options.reserve_bytes, available = available_bytes(space);
    /* Writes resume only with more free space than stopped them, to avoid flapping. */
    uint64_t margin = space->level == DISK_AMPLE ? reserve : reserve + reserve / 4;
    if (available < reserve / 4) return DISK_EXHAUSTED;
    if (available < space->checkpoint_bytes + reserve / 4) return DISK_SCARCE;
    return available < space->needed_bytes + reserve + margin ? DISK_SHORT : DISK_AMPLE;
}

/* ---- freeing space ---- */

/* Returns the share of the rows' memory that was freed since it was `before`, in 256ths. */
static uint64_t shrunk_share(const struct space *space, uint64_t before) {
    return space->memory_bytes < before ? (before - space->memory_bytes) * 256 / before : 0;
}

/* Returns the bytes of the sorted files that may be held only by one of the last checkpoints. Files
 * that left their trees before it began are held by a copy to a learner, if at all. */
static uint64_t releasable_bytes(const struct space *space, uint32_t checkpoint_age) {
    const struct lsm_disk_usage trees = lsm_disk_usage(space->options.lsm);
    uint64_t before = space->retired_bytes[checkpoint_age];
    if (before == UINT64_MAX) return trees.pinned_bytes;
    return MIN(trees.pinned_bytes, trees.retired_bytes - before);
}

static bool release_is_due(const struct space *space, uint64_t now_us) {
    uint64_t cost_bytes = 2 * space->usage.newest_bytes + space->options.reserve_bytes / 16;
    uint64_t due_bytes = space->trees.live_bytes / PINNED_SHARE + cost_bytes;
    return now_us >= space->checkpoint_us + RELEASE_US && releasable_bytes(space, 1) >= due_bytes;
}

/* Returns whether a new log segment and checkpoint are likely to free disk space (SPACE-3). */
static bool cleanup_gains(const struct space *space) {
    const struct checkpoint_usage *usage = &space->usage;
    uint64_t reserve = space->options.reserve_bytes;
    if (space->cleaned_memory_bytes == NEVER_CLEANED) return true;
    if (usage->logged_bytes >= reserve / 2) return true;
    if (releasable_bytes(space, 0) >= reserve / 16) return true;
    uint64_t gain = usage->newest_bytes / 256 * shrunk_share(space, space->cleaned_memory_bytes);
    return space->level != DISK_AMPLE && gain >= reserve / 16;
}

static void cleanup_begin(struct space *space, uint64_t now_us) {
    struct redo *redo = space->options.redo;
    const struct redo_segment *last = redo_map_last(&redo->map);
    /* A new segment gains nothing if the current one has hardly been used. */
    bool is_small = last->end % redo->map.segment_bytes < space->options.reserve_bytes / 16 &&
                    last->file_bytes <= redo->extend_bytes;
    if ((!is_small || space->erasure == ERASURE_CLEANING) && !redo_map_is_full(&redo->map))
        redo->is_segment_wanted = redo->is_batch_wanted = true;
    space_move(space, SPACE_SWITCHING, now_us);
}

/* Returns whether a checkpoint that begins now would let the previous segment be removed. */
static bool has_switched(const struct space *space, uint64_t now_us) {
    const struct redo *redo = space->options.redo;
    if (redo->is_segment_wanted) return false;
    uint64_t first_lsn = redo_map_last(&redo->map)->number * redo->map.segment_bytes;
    return redo_replay_lsn(redo) >= first_lsn || now_us >= space->state_us + SWITCH_US;
}

static bool backoff_is_over(const struct space *space, uint64_t now_us) {
    bool may_fit =
        space->level < DISK_SCARCE || shrunk_share(space, space->failed_memory_bytes) > 8;
    return now_us >= space->state_us + (may_fit ? BACKOFF_US_MIN : BACKOFF_US_MAX);
}

bool space_has_plan(const struct space *space) {
    return space->machine.state != SPACE_IDLE ||
           checkpoint_failed_count(space->options.checkpoint) > space->failed_count;
}

static bool plan_advance(struct space *space, uint64_t now_us) {
    switch ((enum space_state)space->machine.state) {
    case SPACE_IDLE:
        space->cleaned_memory_bytes = NEVER_CLEANED;
        if (!space_has_plan(space)) return true;
        space->failed_count = checkpoint_failed_count(space->options.checkpoint);
        space->failed_memory_bytes = space->memory_bytes;
        space_move(space, SPACE_BACKOFF, now_us);
        return false;
    case SPACE_RELEASING:
        space->cleaned_memory_bytes = NEVER_CLEANED;
        space_move(space, SPACE_IDLE, now_us);
        return true;
    case SPACE_BACKOFF:
        if (backoff_is_over(space, now_us)) cleanup_begin(space, now_us);
        return false;
    case SPACE_SWITCHING:
        if (!has_switched(space, now_us)) return false;
        /* An erasure alone must not take the log that the binlog still needs. */
        const bool frees_space =
            space->erasure != ERASURE_CLEANING || space_spare_bytes(space) == 0;
        space->cleaned_memory_bytes = frees_space ? space->memory_bytes : NEVER_CLEANED;
        space_move(space, SPACE_IDLE, now_us);
        return true;
    }
    UNREACHABLE();
}

bool space_begins_checkpoint(struct space *space, uint64_t now_us) {
    if (!plan_advance(space, now_us)) return false;
    space->retired_bytes[1] = space->retired_bytes[0];
    space->retired_bytes[0] = lsm_disk_usage(space->options.lsm).retired_bytes;
    space->checkpoint_us = now_us;
    return true;
}

/* Tells the checkpoints and the trees how much of the disk they may use. */
static void share_room(struct space *space, uint64_t tight_bytes, uint64_t now_us) {
    bool is_paused = now_us < space->resume_us;
    uint64_t reserve = space->options.reserve_bytes;
    uint64_t kept_bytes = (is_paused ? reserve : MIN(reserve, space->reserved_bytes)) / 2;
    checkpoint_keep_reserve(space->options.checkpoint, kept_bytes);
    const struct lsm_disk_room room = {.free_bytes = space->free_bytes,
                                       .reserve_kept_bytes = kept_bytes,
                                       .checkpoint_bytes = space->checkpoint_bytes + kept_bytes / 2,
                                       .is_tight = available_bytes(space) < tight_bytes};
    lsm_set_disk_room(space->options.lsm, room);
}

/* Pauses the cleanups if the removal of spare files has added no space (SPACE-6). */
static void check_removal(struct space *space, const struct event *event) {
    uint64_t bytes = event->disk_done.free_bytes + event->disk_done.reserved_bytes;
    if (bytes > space->free_bytes + space->reserved_bytes) {
        space->pause_us = space->resume_us = 0;
    } else if (space->removed_bytes >= space->options.reserve_bytes / 16 &&
               event->now_us >= space->resume_us) {
        space->pause_us = backoff_next(space->pause_us, PAUSE_US_MIN, BACKOFF_US_MAX);
        space->resume_us = event->now_us + space->pause_us;
    }
    space->removed_bytes = 0;
}

void space_erase(struct space *space) { space->erasure = ERASURE_WANTED; }

bool space_is_erasing(const struct space *space) { return space->erasure != ERASURE_NONE; }

/* SPACE-7 */
static void erasure_advance(struct space *space, uint64_t now_us, struct effects *out) {
    const uint64_t published_count = checkpoint_published_count(space->options.checkpoint);
    const bool is_clean =
        space->erasure == ERASURE_CLEANING && published_count > space->erasure_published_count;
    checkpoint_release_spare(space->options.checkpoint, out);
    space->erasure = is_clean ? ERASURE_NONE : ERASURE_CLEANING;
    space->erasure_published_count = published_count;
    if (!is_clean) cleanup_begin(space, now_us);
}

void space_on_measured(struct space *space, const struct event *event, struct effects *out) {
    struct checkpoint *checkpoint = space->options.checkpoint;
    uint64_t reserve = space->options.reserve_bytes;
    space->due_us = event->now_us;
    /* Discard a measurement that overlapped a file's removal (SPACE-2). */
    if (space->options.redo->removals_begun != space->removals_begun) return;
    check_removal(space, event);
    space->free_bytes = event->disk_done.free_bytes;
    space->reserved_bytes = event->disk_done.reserved_bytes;
    space->is_measured = true;
    space->level = level_of(space);
    redo_on_free_space(space->options.redo, space->free_bytes);
    uint64_t tight_bytes = space->needed_bytes + 3 * reserve;
    share_room(space, tight_bytes, event->now_us);
    if (lsm_disk_usage(space->options.lsm).is_flush_failing)
        checkpoint_on_flush_failed(checkpoint, out);
    bool is_tight = space->free_bytes + space->reserved_bytes < tight_bytes;
    /* Measure again before new writes can use up the safety margin (SPACE-1). */
    space->due_lsn = space->measured_lsn + reserve / 16;
    space->busy_us = event->now_us + MEASURE_US;
    space->due_us =
        event->now_us + (is_tight || space->have_trees_changed ? MEASURE_US : MEASURE_IDLE_US);
    if (is_tight && space->usage.spare_bytes > 0) {
        checkpoint_release_spare(checkpoint, out);
        space->removed_bytes = space->usage.spare_bytes;
        space->due_us = event->now_us;
    }
    /* Do not plan a checkpoint to free space from a measurement taken during another one. */
    bool is_idle = !space_has_plan(space) && !checkpoint_is_running(checkpoint) &&
                   space->usage.written_bytes == 0 && event->now_us >= space->resume_us &&
                   space->options.redo->writer.state >= REDO_IDLE;
    if (is_idle && space_is_erasing(space))
        erasure_advance(space, event->now_us, out);
    else if (is_idle && available_bytes(space) < tight_bytes && cleanup_gains(space))
        cleanup_begin(space, event->now_us);
    else if (is_idle && release_is_due(space, event->now_us))
        space_move(space, SPACE_RELEASING, event->now_us);
}

uint64_t space_free_bytes(const struct space *space) {
    /* The controller would take a capacity of 0 for an unknown one. */
    return space->is_measured ? MAX(available_bytes(space), (uint64_t)1) : MIB * GIB;
}

uint64_t space_binlog_bytes_max(const struct space *space) {
    if (space->cleaned_memory_bytes != NEVER_CLEANED) return 0;
    if (!space->is_measured) return UINT64_MAX;
    uint64_t bytes = available_bytes(space) + space->usage.replay_bytes;
    return (bytes - MIN(bytes, space->needed_bytes)) / 2;
}

enum disk_level space_level(const struct space *space) { return space->level; }

bool space_is_low(const struct space *space) {
    return space->free_bytes < LOW_RESERVES * space->options.reserve_bytes;
}

uint64_t space_spare_bytes(const struct space *space) {
    if (!space->is_measured) return UINT64_MAX;
    const uint64_t bytes = available_bytes(space);
    return bytes - MIN(bytes, space->needed_bytes + 3 * space->options.reserve_bytes);
}

void space_describe(const struct space *space, struct json_builder *json) {
    static const char *const names[] = {[DISK_AMPLE] = "ample",
                                        [DISK_SHORT] = "short",
                                        [DISK_SCARCE] = "scarce",
                                        [DISK_EXHAUSTED] = "exhausted"};
    json_add_text(json, "disk_space", names[space->level]);
    json_add_number(json, "disk_free_bytes", space->free_bytes);
    json_add_number(json, "disk_reserved_bytes", space->reserved_bytes);
}
