/* compaction.c: leveled compaction, which chooses the files that move down, and where they go.
 *
 * The target size of a level is a fifth of the level below it, counted from the actual size of the
 * bottom (Dong et al., "Optimizing Space Amplification in RocksDB", CIDR 2017). Files do not visit
 * every level. They fall to their floor, which is the first level that overlaps them. They are
 * merged with it if that is cheap, and otherwise rest on top of it until more has gathered there.
 * A small table therefore has one level even in a tree whose large tables have five.
 *
 *   (COMPACTION-1) A file leaves level 0 only with all files of older runs that it overlaps.
 *   (COMPACTION-2) A compaction reads at most COMPACTION_BUFFERS_MAX buffers' worth, and fewer on a
 *       nearly full disk, unless single rows or files are larger. A file that overlaps more is
 *       split first.
 *   (COMPACTION-3) No compaction reads a file that is known to be damaged, until its holes are
 *       filled (hole.h). Newer files rest on top of it. If no level is left for them, the
 *       oldest run of level 0 becomes one.
 *   (COMPACTION-4) A merge holds one block of each run, and a block holds at least one row. Runs
 *       with wide rows are therefore merged a few at a time.
 */
#include "storage/lsm/private.h"

#define LEVEL_RATIO            5
#define COMPACTION_BUFFERS_MAX 25
#define HELD_BYTES_MIN         (8 * MIB) /* COMPACTION-4 */
#define CHEAP_RATIO            4 /* A merge is cheap up to this many old bytes for each new one. */
#define LEVEL0_SHARE           3 /* Level 0 is also due at a third of the levels' size. */
#define RUNS_MERGED_MAX        RUNS_STALLED
#define RUNS_URGENT            ((RUNS_PRESSED + RUNS_STALLED) / 2)
#define CANDIDATES_MAX         64u
#define SPLIT_PIECES           8
#define SCORE_DUE              100
#define SCORE_OVERDUE          150 /* From this score on, compactions do not rest for clients. */

/* All files of the runs from `low` to `high` that overlap the range. They lie within it. */
struct selection {
    uint32_t low, high;
    struct lsm_span range;
    uint64_t plain_bytes;
    uint32_t file_count;
    bool has_damage;
};

static uint64_t compaction_bytes_max(const struct lsm *lsm) {
    uint64_t buffer_bytes = MAX(lsm->options.buffer_bytes, 2 * lsm->file_bytes);
    uint64_t room = lsm->compaction_retry.delay_us != 0 ? 0 : lsm->room.free_bytes / 2;
    return MIN(MAX(room, COMPACTION_BUFFERS_MIN * buffer_bytes),
               COMPACTION_BUFFERS_MAX * MAX(lsm->options.buffer_bytes, lsm->file_bytes));
}

/* Widens the range of some files until no file of the runs crosses its ends (COMPACTION-1). */
static struct selection select_around(const struct lsm_tree *tree, struct sorted_run seed,
                                      uint32_t low, uint32_t high) {
    struct selection selection = {.low = low, .high = high, .range = lsm_span_of(seed)};
    for (uint32_t before = UINT32_MAX; selection.file_count != before;) {
        before = selection.file_count;
        selection.file_count = 0;
        for (uint32_t height = low; height <= high; height++) {
            const struct sorted_run files = tree_overlap(tree, height, selection.range);
            selection.range = lsm_span_join(selection.range, files);
            selection.file_count += files.count;
        }
    }
    for (uint32_t height = low; height <= high; height++) {
        const struct sorted_run files = tree_overlap(tree, height, selection.range);
        selection.plain_bytes += run_plain_bytes(files);
        selection.has_damage |= run_has_damage(files);
    }
    return selection;
}

/* ---- running a compaction ---- */

static void spaces_add(struct lsm_job *job, const struct sorted_file *file) {
    if (file->listed_count < file->space_count)
        id_set_add_range(&job->spaces, &job->tree->spaces, full_key_space(file->first_key),
                         full_key_space(file->last_key));
    for (uint32_t i = 0; i < file->listed_count; i++)
        id_set_add(&job->spaces, file->listed[i].space);
}

/* Prepares the merge of the selection with all that it overlaps down to the target. */
static struct lsm_job *compaction_open(struct lsm_tree *tree, const struct selection *selection,
                                       uint32_t target) {
    struct lsm_job *job = job_of_tree(tree);
    uint32_t count_max = selection->high - target + 1;
    struct sorted_run *inputs = arena_array(&job->task_arena, struct sorted_run, count_max);
    job->merge.inputs = inputs;
    job->heights = arena_array(&job->task_arena, uint32_t, count_max);
    job->target = target;
    job->range = selection->range;
    for (uint32_t height = selection->high + 1; height-- > target;) {
        const struct sorted_run files = tree_overlap(tree, height, selection->range);
        if (files.count == 0) continue;
        job->range = lsm_span_join(job->range, files);
        job->heights[job->merge.input_count] = height;
        inputs[job->merge.input_count++] = job_hold(job, files);
        for (uint32_t i = 0; i < files.count; i++) spaces_add(job, files.files[i]);
    }
    job_set_older(job, target, &job->range);
    job_set_retention(job);
    return job;
}

static void compaction_start(struct lsm_job *job, struct effects *out) {
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < job->merge.input_count; i++)
        bytes += run_plain_bytes(job->merge.inputs[i]);
    CHECK(job->tree->lsm->compaction == NULL);
    job->tree->lsm->compaction = job;
    job_start(job, TASK_COMPACTION, bytes, out);
}

void compaction_on_done(struct lsm *lsm, const struct disk_done *done, struct effects *out) {
    struct lsm_job *job = lsm->compaction;
    struct sorted_run outputs;
    lsm->compaction = NULL;
    if (job_take_outputs(lsm, job, done, out, &outputs)) {
        if (job->merge.overlap_bytes_max != 0 && outputs.count == 1)
            lsm_file_of(outputs.files[0])->is_unsplittable = true;
        for (uint32_t i = 0; i < job->merge.input_count; i++)
            tree_remove(job->tree, job->heights[i], job->merge.inputs[i]);
        tree_insert(job->tree, job->target, outputs);
        lsm->counters.repaired_count += job->merge.omits_holes;
        tree_on_changed(job->tree);
        file_set_release(lsm, outputs);
    }
    job_close(lsm, job);
}

void compaction_rewrite(struct lsm_tree *tree, uint32_t height, struct sorted_run files,
                        struct effects *out) {
    const struct selection selection = select_around(tree, files, height, height);
    struct lsm_job *job = compaction_open(tree, &selection, height);
    job->merge.omits_holes = selection.has_damage;
    if (files.count > 1) job->merge.large_space_bytes = job->merge.file_bytes = UINT32_MAX;
    compaction_start(job, out);
}

static void split(struct lsm_tree *tree, const struct selection *selection, struct sorted_run floor,
                  struct effects *out) {
    struct lsm_job *job = compaction_open(tree, selection, selection->low);
    uint64_t floor_bytes = 0;
    for (uint32_t i = 0; i < floor.count; i++) floor_bytes += floor.files[i]->size;
    job->merge.overlap_bytes_max = floor_bytes / SPLIT_PIECES + 1;
    compaction_start(job, out);
}

/* ---- bringing files down ---- */

enum descent_kind { DESCENT_MOVE, DESCENT_MERGE, DESCENT_TOO_LARGE, DESCENT_BLOCKED };
struct descent {
    enum descent_kind kind;
    uint32_t target;
    struct sorted_run floor; /* The files of the target that a merge rewrites, */
    uint64_t floor_bytes;    /* and their size before compression. */
};

static struct descent descent_of(const struct lsm_tree *tree, const struct selection *selection) {
    const struct tree_floor floor = tree_floor(tree, selection->low, selection->range);
    uint64_t bytes = run_plain_bytes(floor.files), bytes_max = compaction_bytes_max(tree->lsm);
    struct descent descent = {DESCENT_MERGE, floor.height, floor.files, bytes};
    bool is_cheap = bytes <= CHEAP_RATIO * selection->plain_bytes + tree->lsm->small_file_bytes &&
                    selection->plain_bytes + bytes <= bytes_max && !selection->has_damage &&
                    !run_has_damage(floor.files);
    if (floor.files.count > 0 && !is_cheap && floor.height + 1 < selection->low)
        descent = (struct descent){.kind = DESCENT_MERGE, .target = floor.height + 1};
    if (selection->file_count == 1 && descent.floor.count == 0)
        descent.kind = DESCENT_MOVE;
    else if (selection->has_damage || run_has_damage(descent.floor))
        descent.kind = DESCENT_BLOCKED;
    else if (selection->plain_bytes + descent.floor_bytes > bytes_max)
        descent.kind = DESCENT_TOO_LARGE;
    return descent;
}

static void move(struct lsm_tree *tree, struct sorted_file *file, uint32_t from, uint32_t to) {
    tree_insert(tree, to, (struct sorted_run){&file, 1});
    tree_remove(tree, from, (struct sorted_run){&file, 1});
    tree_on_changed(tree);
    tree->lsm->counters.move_count++;
}

/* Brings down one file of a level, or of the oldest run of level 0. */
static bool push_file(struct lsm_tree *tree, uint32_t height, uint32_t index, struct effects *out) {
    struct sorted_file *file = tree->runs[height].files[index];
    const struct selection selection =
        select_around(tree, (struct sorted_run){&file, 1}, height, height);
    const struct descent descent = descent_of(tree, &selection);
    if (descent.kind == DESCENT_BLOCKED) return false;
    if (descent.kind == DESCENT_MOVE)
        move(tree, file, height, descent.target);
    else if (descent.kind == DESCENT_TOO_LARGE && descent.floor.count > 2 &&
             !lsm_file_of(file)->is_unsplittable)
        split(tree, &selection, descent.floor, out);
    else
        compaction_start(compaction_open(tree, &selection, descent.target), out);
    return true;
}

/* Estimates the largest block of the files by the average entry of each key space. */
static uint64_t run_block_bytes(struct sorted_run files) {
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < files.count; i++) {
        for (uint32_t k = 0; k < files.files[i]->listed_count; k++) {
            const struct listed_space *space = &files.files[i]->listed[k];
            bytes = MAX(bytes, space->plain_bytes / MAX(space->entry_count, (uint64_t)1));
        }
    }
    return bytes;
}

/* COMPACTION-4 */
static bool selection_fits_memory(const struct lsm_tree *tree, const struct selection *selection) {
    uint64_t bytes = 0;
    for (uint32_t height = selection->low; height <= selection->high; height++)
        bytes += run_block_bytes(tree_overlap(tree, height, selection->range));
    return bytes <= MAX(2 * tree->lsm->options.buffer_bytes, HELD_BYTES_MIN);
}

/* Brings down a file of level 0 with its neighbours in as many runs as one compaction can take. */
static bool push_together(struct lsm_tree *tree, uint32_t height, uint32_t index,
                          struct effects *out) {
    struct sorted_file *file = tree->runs[height].files[index];
    uint32_t low = tree->level_count;
    for (uint32_t count = MIN(tree->run_count - low, RUNS_MERGED_MAX); low + count > height;
         count = count * 2 / 3) {
        const struct selection selection =
            select_around(tree, (struct sorted_run){&file, 1}, low, low + count - 1);
        if (count > 2 && !selection_fits_memory(tree, &selection)) continue;
        const struct descent descent = descent_of(tree, &selection);
        if (descent.kind == DESCENT_MOVE)
            move(tree, file, height, descent.target);
        else if (descent.kind == DESCENT_MERGE)
            compaction_start(compaction_open(tree, &selection, descent.target), out);
        else
            continue;
        return true;
    }
    return false;
}

bool compaction_push(struct lsm_tree *tree, uint32_t height, uint32_t index, struct effects *out) {
    if (height < tree->level_count) return push_file(tree, height, index, out);
    if (push_together(tree, height, index, out) || push_file(tree, tree->level_count, 0, out))
        return true;
    tree->level_count++; /* COMPACTION-3 */
    lsm_wake(tree->lsm, 0);
    return true;
}

/* Brings down the file that rewrites the fewest bytes for each of its own, among the next few. */
static void push_cheapest(struct lsm_tree *tree, uint32_t height, struct effects *out) {
    struct lsm_run *run = &tree->runs[height];
    uint64_t best_cost = UINT64_MAX;
    uint32_t best = 0;
    for (uint32_t i = 0; i < MIN(run->count, CANDIDATES_MAX) && best_cost > 0; i++) {
        uint32_t index = run->pick_index = (run->pick_index + 1) % run->count;
        const struct selection selection =
            select_around(tree, (struct sorted_run){run->files + index, 1}, height, height);
        const struct descent descent = descent_of(tree, &selection);
        uint64_t cost = descent.floor_bytes * 256 / (selection.plain_bytes + 1);
        if (descent.kind == DESCENT_BLOCKED || cost >= best_cost) continue;
        best_cost = cost;
        best = index;
    }
    if (best_cost != UINT64_MAX && push_file(tree, height, best, out)) return;
    run->is_blocked = true;
    lsm_wake(tree->lsm, 0);
}

/* ---- choosing a level ---- */

static uint64_t level_target_bytes(const struct lsm_tree *tree, uint32_t height) {
    uint64_t bytes = tree->runs[0].plain_bytes;
    for (uint32_t i = 0; i < height && bytes > 0; i++) bytes /= LEVEL_RATIO;
    return MAX(bytes, tree->lsm->small_file_bytes);
}

static uint64_t bytes_between(const struct lsm_tree *tree, uint32_t low, uint32_t end) {
    uint64_t bytes = 0;
    for (uint32_t height = low; height < end; height++) bytes += tree->runs[height].plain_bytes;
    return bytes;
}

/* Returns the size of a level in percent of its target. Level 0 is at the height level_count. */
static uint64_t level_score(const struct lsm_tree *tree, uint32_t height) {
    if (height < tree->level_count) {
        const struct lsm_run *run = &tree->runs[height];
        if (run->count == 0 || run->is_blocked) return 0;
        return run->plain_bytes * SCORE_DUE / level_target_bytes(tree, height);
    }
    uint32_t count = tree->run_count - height;
    /* After a DROP the levels may be far above their targets, which must not stop the writers. */
    if (count >= RUNS_URGENT) return UINT64_MAX / 2 + count;
    if (count >= RUNS_DUE) return count * SCORE_DUE / RUNS_DUE;
    uint64_t target = bytes_between(tree, 0, height) / LEVEL0_SHARE + tree->lsm->small_file_bytes;
    return bytes_between(tree, height, tree->run_count) > target ? SCORE_DUE : 0;
}

uint64_t compaction_backlog_bytes(const struct lsm_tree *tree) {
    uint64_t bytes = 0;
    if (level_score(tree, tree->level_count) >= SCORE_DUE)
        bytes = bytes_between(tree, tree->level_count, tree->run_count);
    for (uint32_t height = 1; height < tree->level_count; height++)
        if (level_score(tree, height) >= SCORE_DUE)
            bytes += tree->runs[height].plain_bytes - level_target_bytes(tree, height);
    return bytes;
}

static void compact_fullest_level(struct lsm *lsm, struct effects *out) {
    struct lsm_tree *best = NULL;
    uint32_t best_height = 0;
    uint64_t best_score = SCORE_DUE - 1;
    LIST_EACH(link, &lsm->trees) {
        struct lsm_tree *tree = CONTAINER_OF(link, struct lsm_tree, link);
        for (uint32_t height = 1; height <= tree->level_count; height++) {
            uint64_t score = level_score(tree, height);
            if (score <= best_score) continue;
            best = tree;
            best_height = height;
            best_score = score;
        }
    }
    if (best == NULL) return;
    if (best_height < best->level_count)
        push_cheapest(best, best_height, out);
    else
        compaction_push(best, best_height, 0, out);
}

enum task_urgency compaction_urgency(const struct lsm *lsm) {
    if (lsm->backlog_runs >= RUNS_PRESSED) return TASK_URGENT; /* L9 */
    if (lsm->room.is_tight) return TASK_NEEDED;                /* D6 */
    LIST_EACH(link, &lsm->trees) {
        const struct lsm_tree *tree = CONTAINER_OF(link, struct lsm_tree, link);
        for (uint32_t height = 1; height <= tree->level_count; height++)
            if (level_score(tree, height) >= SCORE_OVERDUE) return TASK_NEEDED;
    }
    return TASK_DEFERRABLE;
}

void compaction_advance(struct lsm *lsm, struct effects *out) {
    if (lsm->compaction != NULL) return;
    if (lsm->room.is_unknown && lsm->backlog_runs < RUNS_PRESSED) return;
    bool is_sweep_first = lsm->is_sweep_first;
    lsm->is_sweep_first = false;
    if (is_sweep_first) sweep_advance(lsm, out);
    if (lsm->compaction != NULL) return;
    if (lsm_retry_is_due(lsm, &lsm->compaction_retry)) compact_fullest_level(lsm, out);
    lsm->is_sweep_first = is_sweep_first || lsm->compaction != NULL;
    if (!lsm->is_sweep_first) sweep_advance(lsm, out);
}
