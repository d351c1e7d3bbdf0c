/* tree.c: the runs and the key spaces of one LSM tree. */
#include "storage/lsm/manifest.h"
#include "storage/lsm/private.h"
#include "storage/lsm/source_array.h"
#include "storage/lsm/view.h"

/* ---- lists of files ---- */

struct lsm_span lsm_span_join(struct lsm_span range, struct sorted_run files) {
    if (files.count == 0) return range;
    const struct lsm_span other = lsm_span_of(files);
    if (slice_compare(other.first, range.first) < 0) range.first = other.first;
    if (slice_compare(other.last, range.last) > 0) range.last = other.last;
    return range;
}

uint64_t run_plain_bytes(struct sorted_run files) {
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < files.count; i++) bytes += files.files[i]->plain_bytes;
    return bytes;
}

bool run_has_damage(struct sorted_run files) {
    for (uint32_t i = 0; i < files.count; i++)
        if (files.files[i]->is_damaged) return true;
    return false;
}

static struct sorted_run run_overlap(struct sorted_run run, struct lsm_span range) {
    if (run.count == 0) return run;
    uint32_t first = sorted_run_find(&run, range.first), end = sorted_run_find(&run, range.last);
    if (end < run.count && slice_compare(run.files[end]->first_key, range.last) <= 0) end++;
    return (struct sorted_run){run.files + first, end - MIN(first, end)};
}

struct sorted_run run_of_space(struct sorted_run files, uint64_t space) {
    uint8_t first[FULL_KEY_SPACE_BYTES], end[FULL_KEY_SPACE_BYTES];
    store_be64(first, space);
    store_be64(end, space + 1);
    files = run_overlap(files, (struct lsm_span){{first, sizeof first}, {end, sizeof end}});
    /* The range has included the empty key of the next key space. */
    if (files.count > 0 && full_key_space(files.files[files.count - 1]->first_key) > space)
        files.count--;
    return files;
}

uint64_t file_count_spaces(const struct sorted_file *file, const struct id_set *spaces) {
    if (file->listed_count < file->space_count)
        return id_set_count(spaces, full_key_space(file->first_key),
                            full_key_space(file->last_key));
    uint64_t count = 0;
    for (uint32_t i = 0; i < file->listed_count; i++)
        count += id_set_has(spaces, file->listed[i].space);
    return count;
}

/* ---- runs ---- */

struct sorted_run tree_overlap(const struct lsm_tree *tree, uint32_t height,
                               struct lsm_span range) {
    return run_overlap(tree_run(tree, height), range);
}

struct tree_floor tree_floor(const struct lsm_tree *tree, uint32_t height, struct lsm_span range) {
    struct tree_floor floor = {.height = height};
    while (floor.height > 0 && floor.files.count == 0)
        floor.files = tree_overlap(tree, --floor.height, range);
    return floor;
}

void tree_push_run(struct lsm_tree *tree) {
    tree->runs = source_array_reserve(tree->lsm->options.source, tree->runs, tree->run_count + 1,
                                      &tree->run_capacity, sizeof *tree->runs);
    tree->runs[tree->run_count++] = (struct lsm_run){0};
}

void tree_insert(struct lsm_tree *tree, uint32_t height, struct sorted_run files) {
    if (files.count == 0) return;
    struct lsm *lsm = tree->lsm;
    struct lsm_run *run = &tree->runs[height];
    run->files = source_array_reserve(lsm->options.source, run->files, run->count + files.count,
                                      &run->capacity, sizeof *run->files);
    const struct sorted_run place = tree_overlap(tree, height, lsm_span_of(files));
    CHECK(place.count == 0);
    size_t at = (size_t)(place.files - run->files);
    memmove(run->files + at + files.count, run->files + at, (run->count - at) * sizeof *run->files);
    memcpy(run->files + at, files.files, files.count * sizeof *run->files);
    run->count += files.count;
    run->plain_bytes += run_plain_bytes(files);
    file_set_hold(lsm, files);
    for (uint32_t i = 0; i < files.count; i++) {
        struct lsm_file *file = lsm_file_of(files.files[i]);
        if (file->tree_count++ > 0) continue;
        uint64_t live_count = file_count_spaces(&file->sorted, &tree->spaces);
        file->live_space_count = MAX(live_count, file->sorted.space_count);
        const uint64_t position =
            tree->owner.position == NULL ? 0 : tree->owner.position(tree->owner.context);
        if (file->position == 0 || file->position > position) file->position = position;
        lsm->files.live_bytes += file->sorted.size;
        lsm->files.is_damage_outdated |= file->sorted.is_damaged;
    }
}

static void files_leave(struct lsm *lsm, struct sorted_run files) {
    for (uint32_t i = 0; i < files.count; i++) {
        struct lsm_file *file = lsm_file_of(files.files[i]);
        if (--file->tree_count > 0) continue;
        lsm->files.live_bytes -= file->sorted.size;
        lsm->files.retired_bytes += file->sorted.size;
        lsm->files.is_damage_outdated |= file->sorted.is_damaged;
    }
    file_set_release(lsm, files);
}

void tree_remove(struct lsm_tree *tree, uint32_t height, struct sorted_run files) {
    struct lsm_run *run = &tree->runs[height];
    const struct sorted_run place = tree_overlap(tree, height, lsm_span_of(files));
    CHECK(place.count == files.count); /* LSM-4 */
    size_t at = (size_t)(place.files - run->files);
    run->count -= files.count;
    run->plain_bytes -= run_plain_bytes(files);
    memmove(run->files + at, run->files + at + files.count, (run->count - at) * sizeof *run->files);
    tree->removal_count++;
    files_leave(tree->lsm, files);
}

void tree_on_changed(struct lsm_tree *tree) {
    struct chunk_source *source = tree->lsm->options.source;
    tree->view = source_array_reserve(source, tree->view, tree->run_count, &tree->view_capacity,
                                      sizeof *tree->view);
    tree->view_count = 0;
    for (uint32_t height = tree->run_count; height-- > 0;) {
        struct lsm_run *run = &tree->runs[height];
        if (run->count > 0) tree->view[tree->view_count++] = tree_run(tree, height);
        if (run->count > 0 || height < LEVEL_COUNT) continue;
        source_array_free(source, run->files, run->capacity, sizeof *run->files);
        memmove(run, run + 1, (--tree->run_count - height) * sizeof *run);
        tree->level_count -= height < tree->level_count;
    }
    sweep_want(tree);
}

struct lsm_view lsm_tree_view(const struct lsm_tree *tree) {
    return (struct lsm_view){tree->lsm->cache, tree->view, tree->view_count};
}

struct dead_ranges *lsm_tree_dead_ranges(struct lsm_tree *tree) {
    return &tree->dead;
}

/* ---- the tree ---- */

struct lsm_tree *lsm_tree_open(struct lsm *lsm, const struct lsm_owner *owner) {
    struct lsm_tree *tree = lsm_take_zeroed(lsm, sizeof *tree);
    tree->lsm = lsm;
    tree->owner = *owner;
    tree->generation = tree->space_end = 1;
    tree->spaces.source = lsm->options.source;
    tree->level_count = LEVEL_COUNT;
    tree->sweep.awaited_timestamp = UINT64_MAX;
    map_open(&tree->table_ids, lsm->options.source);
    list_open(&tree->manifests);
    while (tree->run_count < LEVEL_COUNT) tree_push_run(tree);
    list_push_last(&lsm->trees, &tree->link);
    return tree;
}

void lsm_tree_close(struct lsm_tree *tree) {
    struct lsm *lsm = tree->lsm;
    struct chunk_source *source = lsm->options.source;
    list_append(&lsm->manifests, &tree->manifests);
    flush_discard_buffers(tree);
    if (lsm->compaction != NULL && lsm->compaction->tree == tree) lsm->compaction->tree = NULL;
    for (uint32_t height = 0; height < tree->run_count; height++) {
        struct lsm_run *run = &tree->runs[height];
        files_leave(lsm, tree_run(tree, height));
        source_array_free(source, run->files, run->capacity, sizeof *run->files);
    }
    source_array_free(source, tree->runs, tree->run_capacity, sizeof *tree->runs);
    source_array_free(source, tree->view, tree->view_capacity, sizeof *tree->view);
    id_set_close(&tree->spaces);
    map_close(&tree->table_ids);
    list_remove(&tree->link);
    lsm_give(lsm, tree, sizeof *tree);
    lsm_wake(lsm, 0);
}

struct lsm *lsm_of_tree(const struct lsm_tree *tree) {
    return tree->lsm;
}

struct lsm_horizon lsm_tree_horizon(const struct lsm_tree *tree) {
    return tree->owner.horizon(tree->owner.context);
}

/* ---- key spaces ---- */

uint64_t lsm_space_create(struct lsm_tree *tree) {
    id_set_add(&tree->spaces, tree->space_end);
    return tree->space_end++;
}

void lsm_space_restore(struct lsm_tree *tree, uint64_t space) {
    id_set_add(&tree->spaces, space);
    tree->space_end = MAX(tree->space_end, space + 1);
}

void lsm_space_drop(struct lsm_tree *tree, uint64_t space) {
    struct lsm *lsm = tree->lsm;
    id_set_remove(&tree->spaces, space);
    map_remove(&tree->table_ids, space);
    sweep_want(tree);
    /* Buffered entries count against the disk (D6), and a flush without them may fit. */
    if (lsm->room.is_tight && tree->buffer != NULL && id_set_has(&tree->buffer->spaces, space))
        tree->is_flush_wanted = true;
    lsm_retry_shorten(lsm, &lsm->flush_retry);
    lsm_retry_shorten(lsm, &lsm->compaction_retry);
}

void lsm_space_set_table(struct lsm_tree *tree, uint64_t space, uint32_t table_id) {
    map_put(&tree->table_ids, space, (void *)((uintptr_t)table_id + 1));
}

static void job_mark_stale(struct lsm_job *job, const struct lsm_tree *tree, uint64_t space) {
    if (job != NULL && job->tree == tree) id_set_add(&job->stale_spaces, space);
}

void lsm_space_want_compaction(struct lsm_tree *tree, uint64_t space) {
    for (uint32_t i = 0; i < tree->view_count; i++) {
        const struct sorted_run files = run_of_space(tree->view[i], space);
        for (uint32_t j = 0; j < files.count; j++)
            lsm_file_of(files.files[j])->is_stale |=
                sorted_file_space(files.files[j], space).plain_bytes > 0;
    }
    job_mark_stale(tree->lsm->compaction, tree, space);
    LIST_EACH(link, &tree->lsm->frozen) {
        job_mark_stale(CONTAINER_OF(link, struct lsm_job, link), tree, space);
    }
    sweep_want(tree);
}

bool lsm_space_has_files(const struct lsm_tree *tree, uint64_t space) {
    for (uint32_t i = 0; i < tree->view_count; i++)
        if (run_of_space(tree->view[i], space).count > 0) return true;
    return false;
}
