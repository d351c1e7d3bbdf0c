/* sweep.c: the search for garbage that the sizes of the levels do not reveal.
 *
 * Tombstones are small and a DROP writes nothing, so neither makes a level due. A sweep therefore
 * reads the descriptions of a tree's files from the top down, a few in each step. It runs after the
 * tree has changed, and when a snapshot has ended that protected garbage from the last sweep.
 *
 *     the file                                          remedy
 *     has only dropped key spaces                       It is removed without being read.
 *     hides much of the files below it                  It is pushed down.
 *     has much that is dropped, old or deleted          It is rewritten in place.
 *     slows scans down                                  It is pushed down, or else rewritten.
 *     is one of several small neighbours                They are joined.
 *
 *   (SWEEP-1) Each remedy removes its cause or lowers a file, so an idle tree comes to rest.
 *   (SWEEP-2) The tombstones at the head of a queue may be few, but every scan skips them. A range
 *       is compacted when scans have wasted as much work in it as that takes, like the compactions
 *       that LevelDB begins after too many seeks.
 *   (SWEEP-3) Restore points end one by one. A file with old versions is rewritten whenever half of
 *       its points have ended, so the history costs it only a logarithmic number of rewrites.
 *   (SWEEP-4) An erasure tolerates no garbage. Each file that is older than it goes to the bottom,
 *       where it is rewritten unless it has only the newest versions of live key spaces.
 */
#include "storage/lsm/private.h"

#define STEP_FILES        128
#define STEP_REMOVALS     16
#define STEP_PAUSE_US     1000
#define PAUSE_US          250000 /* Between two sweeps of a tree, and longer for each file. */
#define PAUSE_US_PER_FILE 100
/* Garbage is worth a compaction if it is one in this many of the bytes that have to be read. */
#define GARBAGE_SHARE       5
#define GARBAGE_SHARE_TIGHT 32
#define REPLACED_SHARE      2 /* The same for new values, which may not replace anything. */
#define JOINED_MIN          4u
#define JOINED_MAX          16u
/* The waste of a deleted key. An unexpired row counts as 1, because a compaction rarely helps. */
#define KEY_WASTE 64

struct visit {
    struct lsm_tree *tree;
    uint32_t height;
    struct sorted_file *file;
    uint64_t oldest_snapshot;
    struct lsm_horizon horizon;
    uint64_t share;
};

void sweep_want(struct lsm_tree *tree) {
    tree->sweep.awaited_timestamp = 0;
    lsm_wake(tree->lsm, 0);
}

/* Makes the files above a file due, or the file itself if there are none. */
static void waste_mark(struct lsm_tree *tree, uint32_t height, struct sorted_file *file) {
    const struct lsm_span range = {file->first_key, file->last_key};
    bool is_newest = true;
    while (++height < tree->run_count) {
        const struct sorted_run files = tree_overlap(tree, height, range);
        for (uint32_t i = 0; i < files.count; i++) lsm_file_of(files.files[i])->slows_scans = true;
        is_newest &= files.count == 0;
    }
    lsm_file_of(file)->slows_scans |= is_newest;
    lsm_file_of(file)->waste = 0;
    sweep_want(tree);
}

void lsm_note_waste(struct lsm_tree *tree, const struct lsm_key *last, enum lsm_waste waste,
                    uint32_t count, struct arena *scratch) {
    const size_t size = FULL_KEY_SPACE_BYTES + last->bytes.size;
    uint8_t *key = arena_alloc(scratch, size), *at = key + FULL_KEY_SPACE_BYTES;
    store_be64(key, last->space);
    slice_copy_to(&at, last->bytes);
    const struct lsm_span point = {{key, size}, {key, size}};
    for (uint32_t height = 0; height < tree->run_count; height++) {
        const struct sorted_run files = tree_overlap(tree, height, point);
        if (files.count == 0) continue;
        struct lsm_file *file = lsm_file_of(files.files[0]);
        file->waste += (uint64_t)count * (waste == LSM_WASTE_DELETED ? KEY_WASTE : 1);
        if (file->waste / KEY_WASTE >= file->sorted.entry_count)
            waste_mark(tree, height, &file->sorted);
        return;
    }
}

/* Estimates the bytes of dropped key spaces. Those that the file does not list count as equal. */
static uint64_t dropped_bytes(const struct visit *visit, uint64_t live_count) {
    const struct sorted_file *file = visit->file;
    uint64_t bytes = 0, unlisted_bytes = file->plain_bytes;
    for (uint32_t i = 0; i < file->listed_count; i++) {
        const struct listed_space *listed = &file->listed[i];
        unlisted_bytes -= MIN(unlisted_bytes, listed->plain_bytes);
        if (!id_set_has(&visit->tree->spaces, listed->space)) bytes += listed->plain_bytes;
    }
    uint64_t count_before = lsm_file_of(visit->file)->live_space_count;
    if (live_count >= count_before) return bytes;
    return bytes + unlisted_bytes * (count_before - live_count) / count_before;
}

/* Returns the figures of a key space in a file, or those of the whole file for the key space 0. */
static struct listed_space part_of(const struct sorted_file *file, uint64_t space) {
    if (space == 0)
        return (struct listed_space){.plain_bytes = file->plain_bytes,
                                     .entry_count = file->entry_count,
                                     .tombstone_count = file->tombstone_count};
    for (uint32_t i = 0; i < file->listed_count; i++)
        if (file->listed[i].space == space) return file->listed[i];
    return (struct listed_space){0};
}

/* Returns whether a key space of the file hides enough below it. The tombstones of lower runs count
 * too, because a DELETE may have spread its own over many. */
static bool part_hides_much(const struct visit *visit, uint64_t space) {
    const struct lsm_span range = {visit->file->first_key, visit->file->last_key};
    const struct listed_space own = part_of(visit->file, space);
    uint64_t weight = own.tombstone_count * visit->share +
                      (own.entry_count - own.tombstone_count) * REPLACED_SHARE;
    uint64_t value_count = 0, bytes = 0, read_bytes = visit->file->plain_bytes;
    for (uint32_t height = visit->height; height-- > 0;) {
        struct sorted_run files = tree_overlap(visit->tree, height, range);
        if (space != 0) files = run_of_space(files, space);
        for (uint32_t i = 0; i < files.count; i++) {
            const struct listed_space part = part_of(files.files[i], space);
            if (own.tombstone_count > 0) weight += part.tombstone_count * visit->share;
            value_count += part.entry_count - part.tombstone_count;
            if (value_count > weight) return false;
            bytes += part.plain_bytes;
            read_bytes += files.files[i]->plain_bytes;
        }
    }
    /* New values of the usual size will make their level due, and cost less in a larger batch. */
    bool is_usual = own.tombstone_count * visit->share < own.entry_count &&
                    own.plain_bytes * 2 * REPLACED_SHARE >= bytes;
    return !is_usual && (bytes + own.plain_bytes) * visit->share >= read_bytes;
}

static bool hides_much(const struct visit *visit) {
    const struct sorted_file *file = visit->file;
    if (file->space_count > 1 && part_hides_much(visit, 0)) return true;
    for (uint32_t i = 0; i < file->listed_count; i++)
        if (part_hides_much(visit, file->listed[i].space)) return true;
    return false;
}

/* Returns whether every snapshot sees the file's newest versions. If not, a sweep follows then. */
static bool is_settled(const struct visit *visit) {
    struct lsm_sweep *sweep = &visit->tree->sweep;
    if (visit->file->timestamp_max <= visit->oldest_snapshot) return true;
    sweep->awaited_timestamp = MIN(sweep->awaited_timestamp, visit->file->timestamp_max);
    return false;
}

/* Returns whether no snapshot or restore point needs a version that the file hides. */
static bool hides_only_garbage(const struct visit *visit) {
    const struct lsm_points *points = &visit->horizon.points;
    return (points->count == 0 || points->timestamps[0] >= visit->file->timestamp_max) &&
           is_settled(visit);
}

/* SWEEP-3 */
static bool has_lost_readers(const struct visit *visit) {
    if (!is_settled(visit)) return false;
    struct lsm_file *file = lsm_file_of(visit->file);
    const uint32_t count = file_count_readers(visit->file, &visit->horizon);
    file->reader_count = MAX(file->reader_count, count);
    return 2 * count <= file->reader_count;
}

/* SWEEP-4 */
static bool is_due_for_erasure(const struct visit *visit) {
    struct lsm_tree *tree = visit->tree;
    if (!file_awaits_erasure(tree, visit->height, visit->file)) return false;
    if (visit->oldest_snapshot >= tree->lsm->erase_below) return true;
    tree->sweep.awaited_timestamp = MIN(tree->sweep.awaited_timestamp, tree->lsm->erase_below);
    return false;
}

/* Returns whether a file is small enough to be joined with those from `first` on. Files that only
 * the growth of the data has made small keep to one key space, so that a DROP can remove them. */
static bool is_small(const struct lsm *lsm, const struct sorted_file *first,
                     const struct sorted_file *file) {
    if (full_key_space(first->first_key) != full_key_space(file->last_key))
        return MAX(first->plain_bytes, file->plain_bytes) < lsm->small_file_bytes;
    return file->plain_bytes < MAX(lsm->small_file_bytes, lsm->mean_file_bytes / JOINED_MIN);
}

/* Returns the small files from the visited one on, or none if they are not worth joining. */
static struct sorted_run small_neighbours(const struct visit *visit) {
    const struct lsm_tree *tree = visit->tree;
    const struct lsm_run *run = &tree->runs[visit->height];
    struct sorted_run files = {run->files + tree->sweep.index, 0};
    const uint32_t count_max = MIN(run->count - tree->sweep.index, JOINED_MAX);
    for (uint64_t bytes = 0; files.count < count_max && bytes < tree->lsm->file_bytes;
         files.count++) {
        const struct sorted_file *file = files.files[files.count];
        if (file->is_damaged || !is_small(tree->lsm, visit->file, file)) break;
        bytes += file->plain_bytes;
    }
    /* A file that overlaps too much would be split again (SWEEP-1). */
    for (; files.count >= JOINED_MIN; files.count /= 2)
        if (tree_floor(tree, visit->height, lsm_span_of(files)).files.count <= 2) return files;
    return (struct sorted_run){0};
}

/* Returns whether it has moved a file or begun a compaction. */
static bool visit_remedy(const struct visit *visit, uint64_t live_count, struct effects *out) {
    struct lsm_tree *tree = visit->tree;
    const struct sorted_file *file = visit->file;
    struct sorted_run files = {&visit->file, 1};
    bool has_floor = tree_floor(tree, visit->height, lsm_span_of(files)).files.count > 0;
    const bool is_due = (lsm_file_of(visit->file)->slows_scans && hides_only_garbage(visit)) ||
                        is_due_for_erasure(visit);
    if (has_floor && (is_due || (hides_much(visit) && hides_only_garbage(visit))) &&
        compaction_push(tree, visit->height, tree->sweep.index, out))
        return true;
    uint64_t garbage_count = file->entry_count - file->key_count;
    if (!has_floor) garbage_count += file->tombstone_count;
    bool has_garbage =
        lsm_file_of(visit->file)->is_stale || (is_due && !has_floor) ||
        dropped_bytes(visit, live_count) * visit->share >= file->plain_bytes ||
        (garbage_count * visit->share >= file->entry_count && has_lost_readers(visit));
    if (!has_garbage) files = small_neighbours(visit);
    if (files.count > 0) compaction_rewrite(tree, visit->height, files, out);
    return files.count > 0;
}

/* Removes adjacent files of dropped key spaces together, because the run's array has to move. */
static void remove_dropped(struct lsm_tree *tree, uint32_t height) {
    const struct sorted_run run = tree_run(tree, height);
    struct sorted_file *files[STEP_FILES];
    uint32_t count = 0;
    for (uint32_t i = tree->sweep.index; i < run.count && count < STEP_FILES; i++) {
        if (file_count_spaces(run.files[i], &tree->spaces) > 0) break;
        files[count++] = run.files[i];
    }
    tree_remove(tree, height, (struct sorted_run){files, count});
    tree_on_changed(tree);
}

/* Handles the file at which the sweep is, and returns how much of a step that has used. */
static uint32_t visit_file(const struct visit *visit, struct effects *out) {
    struct lsm_tree *tree = visit->tree;
    struct lsm *lsm = tree->lsm;
    uint64_t live_count = file_count_spaces(visit->file, &tree->spaces);
    if (live_count == 0) {
        remove_dropped(tree, visit->height);
        return STEP_FILES / STEP_REMOVALS;
    }
    if (!lsm_retry_is_due(lsm, &lsm->compaction_retry))
        tree->sweep.awaited_timestamp = 0;
    else if (!visit->file->is_damaged && visit_remedy(visit, live_count, out))
        return STEP_FILES;
    tree->sweep.index++;
    return 1;
}

uint64_t sweep_oldest_snapshot(const struct lsm_tree *tree) {
    const struct lsm_horizon horizon = lsm_tree_horizon(tree);
    return MIN(lsm_horizon_oldest(&horizon), lsm_horizon_open_from(&horizon));
}

/* The runs may change between two calls, so that files are missed. Another sweep then follows. */
static void sweep_continue(struct lsm_tree *tree, struct effects *out) {
    struct lsm_sweep *sweep = &tree->sweep;
    struct visit visit = {.tree = tree,
                          .oldest_snapshot = sweep_oldest_snapshot(tree),
                          .horizon = lsm_tree_horizon(tree),
                          .share = tree->lsm->room.is_tight ? GARBAGE_SHARE_TIGHT : GARBAGE_SHARE};
    for (uint32_t work = 0; work < STEP_FILES && sweep->runs_left > 0;) {
        visit.height = sweep->runs_left - 1;
        if (visit.height >= tree->run_count || sweep->index >= tree->runs[visit.height].count) {
            sweep->runs_left--;
            sweep->index = 0;
            continue;
        }
        visit.file = tree->runs[visit.height].files[sweep->index];
        work += visit_file(&visit, out);
    }
    uint64_t pause_us = PAUSE_US + PAUSE_US_PER_FILE * (uint64_t)tree->runs[0].count;
    sweep->next_us = tree->lsm->now_us + (sweep->runs_left > 0 ? STEP_PAUSE_US : pause_us);
}

bool sweep_has_work(const struct lsm_tree *tree) {
    const struct lsm_sweep *sweep = &tree->sweep;
    if (tree->view_count == 0) return false;
    return sweep->runs_left > 0 || (sweep->awaited_timestamp != UINT64_MAX &&
                                    sweep_oldest_snapshot(tree) >= sweep->awaited_timestamp);
}

static bool sweep_is_due(struct lsm_tree *tree) {
    struct lsm_sweep *sweep = &tree->sweep;
    struct lsm *lsm = tree->lsm;
    if (tree->view_count == 0) return false;
    if (sweep->runs_left == 0 && sweep->awaited_timestamp == UINT64_MAX) return false;
    if (lsm->now_us >= sweep->next_us) {
        if (sweep->runs_left > 0 || sweep_oldest_snapshot(tree) >= sweep->awaited_timestamp)
            return true;
        sweep->next_us = lsm->now_us + PAUSE_US;
    }
    lsm_wake(lsm, sweep->next_us);
    return false;
}

void sweep_advance(struct lsm *lsm, struct effects *out) {
    LIST_EACH(link, &lsm->trees) {
        struct lsm_tree *tree = CONTAINER_OF(link, struct lsm_tree, link);
        if (!sweep_is_due(tree)) continue;
        if (tree->sweep.runs_left == 0)
            tree->sweep =
                (struct lsm_sweep){.runs_left = tree->run_count, .awaited_timestamp = UINT64_MAX};
        sweep_continue(tree, out);
        list_remove(link); /* The trees take turns. */
        list_push_last(&lsm->trees, link);
        lsm_wake(lsm, lsm->now_us + STEP_PAUSE_US);
        return;
    }
}
