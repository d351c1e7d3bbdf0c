/* hole.c: finds the holes of damaged files, follows their states, and removes the filled ones. */
#include "storage/lsm/hole.h"

#include "base/grow.h"
#include "base/planted.h"
#include "storage/lsm/private.h"

#define CHECK_US_MAX  60000000
#define CHECK_KEPT_US 5000000

void lsm_allow_repair(struct lsm *lsm) {
    lsm->files.may_repair = true;
    if (lsm_damaged_file(lsm) != 0) lsm_wake(lsm, 0); /* A cursor may have found a further hole. */
}

bool lsm_may_repair(const struct lsm *lsm) { return lsm->files.may_repair; }

void lsm_accept_missing(struct lsm *lsm) {
    lsm->files.accepts_missing = lsm->files.by_number.count > 0;
}

uint64_t lsm_survey_count(const struct lsm_tree *tree) { return tree->survey_count; }

/* A walk over the damaged files of a tree, from the oldest run on. It begins zeroed. */
struct damage_walk {
    uint32_t height, next;
    struct sorted_file *file;
};

static bool walk_next(const struct lsm_tree *tree, struct damage_walk *walk) {
    for (; walk->height < tree->run_count; walk->height++, walk->next = 0) {
        const struct lsm_run *run = &tree->runs[walk->height];
        while (walk->next < run->count) {
            walk->file = run->files[walk->next++];
            if (walk->file->is_damaged) return true;
        }
    }
    return false;
}

bool lsm_tree_is_damaged(const struct lsm_tree *tree) {
    return lsm_damaged_file(tree->lsm) != 0 && walk_next(tree, &(struct damage_walk){0});
}

bool lsm_tree_is_checked(struct lsm_tree *tree, uint64_t now_us) {
    struct lsm_files *files = &tree->lsm->files;
    if (tree->view_count == 0) return true;
    if (now_us >= files->check_kept_until_us) {
        files->check_began_us = now_us;
        lsm_verify_all(tree->lsm);
    }
    files->check_kept_until_us = now_us + CHECK_KEPT_US;
    return (lsm_has_verified_all(tree->lsm) || now_us >= files->check_began_us + CHECK_US_MAX) &&
           !lsm_tree_is_damaged(tree);
}

static struct slice full_key_of(uint64_t space, struct slice key, struct arena *arena) {
    uint8_t *bytes = arena_alloc(arena, FULL_KEY_SPACE_BYTES + key.size),
            *at = bytes + FULL_KEY_SPACE_BYTES;
    store_be64(bytes, space);
    slice_copy_to(&at, key);
    return slice_of(bytes, FULL_KEY_SPACE_BYTES + key.size);
}

static struct slice key_of(struct slice full_key) {
    return slice_part(full_key, FULL_KEY_SPACE_BYTES, full_key.size);
}

/* ---- surveys ---- */

void hole_forget_all(struct lsm *lsm, struct lsm_file *file) {
    if (file->hole_arena == NULL) return;
    arena_close(file->hole_arena);
    lsm_give(lsm, file->hole_arena, sizeof *file->hole_arena);
    file->hole_arena = NULL;
    file->sorted.holes = NULL;
    file->sorted.hole_count = 0;
}

static void hole_add(struct lsm_file *file, struct file_hole hole, uint32_t *capacity_io) {
    struct sorted_file *sorted = &file->sorted;
    sorted->holes =
        array_grow(file->hole_arena, sorted->holes, sorted->hole_count, capacity_io, sizeof hole);
    sorted->holes[sorted->hole_count++] = hole;
}

/* Divides the range of a block among the live key spaces, so that each table heals by itself. */
static void block_add(const struct lsm_tree *tree, struct lsm_file *file, struct file_hole block,
                      uint32_t *capacity_io) {
    const uint64_t first = full_key_space(block.lower), last = full_key_space(block.upper);
    struct id_set live = {.source = tree->spaces.source};
    id_set_add_range(&live, &tree->spaces, first, last);
    uint32_t count, count_before = file->sorted.hole_count;
    const uint64_t *spaces = id_set_intersect(&live, &live, file->hole_arena, &count);
    id_set_close(&live);
    for (uint32_t i = 0; i < count; i++) {
        if (sorted_file_space(&file->sorted, spaces[i]).entry_count == 0) continue;
        struct file_hole hole = block;
        if (spaces[i] > first) hole.lower = full_key_of(spaces[i], SLICE_EMPTY, file->hole_arena);
        if (spaces[i] < last)
            hole.upper = full_key_of(spaces[i] + 1, SLICE_EMPTY, file->hole_arena);
        hole_add(file, hole, capacity_io);
    }
    block.state = HOLE_FILLED;
    if (file->sorted.hole_count == count_before) hole_add(file, block, capacity_io);
}

static void survey_take(struct lsm_tree *tree, struct lsm_file *file, struct slice result) {
    hole_forget_all(tree->lsm, file);
    file->hole_arena = lsm_take_zeroed(tree->lsm, sizeof *file->hole_arena);
    arena_open(file->hole_arena, tree->lsm->options.source, 0);
    uint32_t capacity = 0;
    for (struct reader blocks = reader_of(arena_copy(file->hole_arena, result));
         reader_left(&blocks) > 0;)
        block_add(tree, file, survey_result_next(&blocks), &capacity);
    file->sorted.is_surveyed = true;
    tree->survey_count++;
}

void hole_on_surveyed(struct lsm *lsm, const struct disk_done *done) {
    struct sorted_file *file = &lsm->files.surveyed->sorted;
    lsm->files.surveyed = NULL;
    LIST_EACH(link, &lsm->trees) {
        struct lsm_tree *tree = CONTAINER_OF(link, struct lsm_tree, link);
        for (struct damage_walk walk = {0}; done->status == STATUS_OK && walk_next(tree, &walk);)
            if (walk.file == file) survey_take(tree, lsm_file_of(file), done->bytes);
    }
    file_set_release(lsm, (struct sorted_run){&file, 1});
}

static void survey_begin(struct lsm *lsm, struct sorted_file *file, struct effects *out) {
    struct lsm_files *files = &lsm->files;
    /* A running rewrite reads the holes that the survey would replace. */
    if (files->surveyed != NULL || (lsm->compaction != NULL && lsm->compaction->merge.omits_holes))
        return;
    file_set_hold(lsm, (struct sorted_run){&file, 1});
    files->surveyed = lsm_file_of(file);
    files->survey = (struct verify_task){.task = {.queue = TASK_LONG_READ, .run = survey_task_run},
                                         .file = file};
    effects_disk(out, &(struct disk_op){.kind = DISK_TASK,
                                        .tag = lsm_tag(lsm, LSM_TAG_SURVEY),
                                        .task = &files->survey.task});
}

/* ---- filled holes ---- */

static bool hole_is_live(const struct lsm_tree *tree, const struct file_hole *hole) {
    return id_set_has(&tree->spaces, full_key_space(hole->lower));
}

static bool hole_is_flushed(const struct lsm_tree *tree, const struct file_hole *hole) {
    return hole->state == HOLE_COPIED && hole->generation <= tree->flushed_generation;
}

static bool may_have_tombstones(const struct sorted_file *file, const struct file_hole *hole) {
    const struct listed_space part = sorted_file_space(file, full_key_space(hole->lower));
    return hole->rows.has_tombstones &&
           (part.space != 0 ? part.tombstone_count : file->tombstone_count) > 0;
}

/* Returns whether the hole has to wait for an older one whose state is at most `state_max`. */
static bool awaits_older(const struct lsm_tree *tree, const struct damage_walk *walk,
                         const struct file_hole *hole, enum hole_state state_max) {
    if (!hole_is_live(tree, hole) || !may_have_tombstones(walk->file, hole)) return false;
    for (uint32_t height = 0; height < walk->height; height++) {
        const struct sorted_run run =
            tree_overlap(tree, height, (struct lsm_span){hole->lower, hole->upper});
        for (uint32_t i = 0; i < run.count; i++) {
            const struct sorted_file *file = run.files[i];
            for (uint32_t k = sorted_file_hole_from(file, hole->lower);
                 k < file->hole_count && slice_compare(file->holes[k].lower, hole->upper) < 0; k++)
                if (file->holes[k].state <= state_max) return true; /* LSM-HOLE-3 */
        }
    }
    return false;
}

/* Lets readers pass a hole, and raises the positions of the other files around it (LSM-HOLE-4). */
static void hole_set_filled(struct lsm_tree *tree, const struct damage_walk *walk,
                            struct file_hole *hole) {
    hole->state = HOLE_FILLED;
    if (!hole_is_live(tree, hole)) return;
    const uint64_t tombstone_position =
        may_have_tombstones(walk->file, hole) ? lsm_file_of(walk->file)->position : 0;
    for (uint32_t height = 0; height < tree->run_count; height++) {
        if (height == walk->height) continue;
        /* A newer file was written after the hole's tombstones, but may predate the purge. */
        const uint64_t position =
            MAX(hole->purge_position, height < walk->height ? tombstone_position : 0);
        const struct sorted_run run =
            tree_overlap(tree, height, (struct lsm_span){hole->lower, hole->upper});
        for (uint32_t i = 0; i < run.count; i++) {
            struct lsm_file *file = lsm_file_of(run.files[i]);
            file->position = MAX(file->position, position);
        }
    }
}

/* Notes which holes are filled by now. Returns whether the file may be rewritten without them. */
static bool holes_settle(struct lsm_tree *tree, const struct damage_walk *walk) {
    bool are_removable = true;
    for (uint32_t i = 0; i < walk->file->hole_count; i++) {
        struct file_hole *hole = &walk->file->holes[i];
        if (hole->state != HOLE_FILLED &&
            (hole_is_flushed(tree, hole) || !hole_is_live(tree, hole)) &&
            !awaits_older(tree, walk, hole, HOLE_COPIED))
            hole_set_filled(tree, walk, hole);
        are_removable = are_removable && hole->state == HOLE_FILLED &&
                        !awaits_older(tree, walk, hole, HOLE_FILLED);
    }
    return are_removable;
}

void hole_advance(struct lsm *lsm, struct effects *out) {
    if (!lsm->files.may_repair || lsm_damaged_file(lsm) == 0) return;
    LIST_EACH(link, &lsm->trees) {
        struct lsm_tree *tree = CONTAINER_OF(link, struct lsm_tree, link);
        for (struct damage_walk walk = {0}; walk_next(tree, &walk);) {
            if (!walk.file->is_surveyed)
                survey_begin(lsm, walk.file, out);
            else if (holes_settle(tree, &walk) && lsm->compaction == NULL &&
                     !lsm->room.is_unknown && lsm_retry_is_due(lsm, &lsm->compaction_retry))
                compaction_rewrite(tree, walk.height, (struct sorted_run){&walk.file, 1}, out);
        }
    }
}

/* ---- the owner's view ---- */

bool lsm_hole_next(const struct lsm_tree *tree, struct lsm_hole *hole_io) {
    const struct sorted_file *file = NULL;
    uint32_t index = 0;
    if (lsm_damaged_file(tree->lsm) == 0) return false;
    for (struct damage_walk walk = {0}; walk_next(tree, &walk);) {
        const uint64_t number = walk.file->number;
        if (number < hole_io->file_number || (file != NULL && number > file->number)) continue;
        uint32_t i = number == hole_io->file_number ? hole_io->index + 1 : 0;
        while (i < walk.file->hole_count && walk.file->holes[i].state >= HOLE_COPIED) i++;
        if (i >= walk.file->hole_count) continue;
        file = walk.file;
        index = i;
    }
    if (file == NULL) return false;
    const struct file_hole *hole = &file->holes[index];
    *hole_io = (struct lsm_hole){.file_number = file->number,
                                 .index = index,
                                 .space = full_key_space(hole->lower),
                                 .keys = {key_of(hole->lower), key_of(hole->upper)},
                                 .position_min = hole->rows.position_min,
                                 .may_have_tombstones = may_have_tombstones(file, hole),
                                 .is_lost = hole->state == HOLE_LOST,
                                 .survey_count = tree->survey_count};
    return true;
}

static struct file_hole *hole_find(const struct lsm_tree *tree, const struct lsm_hole *hole) {
    const struct lsm_file *file = map_find(&tree->lsm->files.by_number, hole->file_number);
    if (file == NULL || file->tree_count == 0 || hole->survey_count != tree->survey_count)
        return NULL;
    return &file->sorted.holes[hole->index];
}

bool lsm_hole_is_current(const struct lsm_tree *tree, const struct lsm_hole *hole) {
    const struct file_hole *found = hole_find(tree, hole);
    return found != NULL && found->state < HOLE_COPIED && hole_is_live(tree, found);
}

static void hole_set_copied(struct lsm_tree *tree, struct file_hole *hole) {
    hole->state = HOLE_COPIED;
    hole->generation = PLANTED(FILL_UNFLUSHED) ? 0 : lsm_want_flush(tree);
}

void lsm_hole_set_copied(struct lsm_tree *tree, const struct lsm_hole *hole,
                         uint64_t purge_position) {
    struct file_hole *found = hole_find(tree, hole);
    CHECK(found != NULL);
    found->purge_position = purge_position;
    hole_set_copied(tree, found);
}

void lsm_hole_set_lost(struct lsm_tree *tree, const struct lsm_hole *hole) {
    struct file_hole *found = hole_find(tree, hole);
    CHECK(found != NULL);
    found->state = HOLE_LOST;
}

uint64_t lsm_space_set_copied(struct lsm_tree *tree, uint64_t space) {
    uint64_t timestamp = 0;
    for (struct damage_walk walk = {0}; walk_next(tree, &walk);) {
        for (uint32_t i = 0; i < walk.file->hole_count; i++) {
            struct file_hole *hole = &walk.file->holes[i];
            if (hole->state >= HOLE_COPIED || full_key_space(hole->lower) != space) continue;
            hole_set_copied(tree, hole);
            timestamp = MAX(timestamp, walk.file->timestamp_max);
        }
    }
    return timestamp;
}

/* Returns the lowest live key space from `from` on that has a hole in this state, or 0. */
static uint64_t space_next(const struct lsm_tree *tree, uint64_t from, enum hole_state state) {
    uint64_t found = 0;
    if (lsm_damaged_file(tree->lsm) == 0) return 0;
    for (struct damage_walk walk = {0}; walk_next(tree, &walk);) {
        for (uint32_t i = 0; i < walk.file->hole_count; i++) {
            const struct file_hole *hole = &walk.file->holes[i];
            const uint64_t space = full_key_space(hole->lower);
            if (hole->state == state && space >= from && (found == 0 || space < found) &&
                hole_is_live(tree, hole))
                found = space;
        }
    }
    return found;
}

uint64_t lsm_space_next_lost(const struct lsm_tree *tree, uint64_t space) {
    return space_next(tree, space, HOLE_LOST);
}

bool lsm_tree_has_filled_hole(const struct lsm_tree *tree) {
    return space_next(tree, 0, HOLE_FILLED) != 0;
}

/* Does lsm_interval_cut for one file. */
static void span_cut(const struct lsm_tree *tree, struct sorted_file *file,
                     struct lsm_span *span_io, const struct lsm_loss *peer,
                     struct lsm_loss *loss_io) {
    const uint64_t written = MAX(lsm_file_of(file)->position, (uint64_t)1);
    for (uint32_t i = sorted_file_hole_from(file, span_io->first);
         i < file->hole_count && slice_compare(file->holes[i].lower, span_io->last) < 0; i++) {
        const struct file_hole *hole = &file->holes[i];
        if (hole->state == HOLE_FILLED) continue;
        const bool has_first = slice_compare(hole->lower, span_io->first) <= 0;
        const struct slice border = has_first ? hole->upper : hole->lower;
        if (slice_compare(border, span_io->last) < 0) span_io->last = border;
        if (!has_first) continue;
        if (peer != NULL && !hole_is_flushed(tree, hole) &&
            hole->rows.position_min >
                (may_have_tombstones(file, hole) ? peer->written : peer->position)) {
            loss_io->ignored_timestamp = MAX(loss_io->ignored_timestamp, file->timestamp_max);
            continue;
        }
        loss_io->written = MAX(loss_io->written, written);
        /* It may wait for an older hole (LSM-HOLE-3), whose source waits for this one. */
        if (!hole_is_flushed(tree, hole))
            loss_io->position = MAX(loss_io->position, MIN(hole->rows.position_max, written));
    }
}

struct lsm_loss lsm_interval_cut(const struct lsm_tree *tree, uint64_t space,
                                 struct lsm_interval *keys_io, const struct lsm_loss *peer,
                                 struct arena *arena) {
    struct lsm_loss loss = {0};
    if (lsm_damaged_file(tree->lsm) == 0) return loss;
    struct lsm_span span = {full_key_of(space, keys_io->lower, arena),
                            full_key_of(space + (keys_io->upper.size == 0), keys_io->upper, arena)};
    for (uint32_t height = 0; height < tree->run_count; height++) {
        const struct sorted_run run = tree_overlap(tree, height, span);
        for (uint32_t i = 0; i < run.count; i++) span_cut(tree, run.files[i], &span, peer, &loss);
    }
    keys_io->upper = arena_copy(arena, key_of(span.last));
    return loss;
}
