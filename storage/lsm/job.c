/* job.c: what flushes and compactions share: the inputs of a merge task, and its outputs. */
#include "storage/lsm/private.h"

#define OUTPUTS_EXTRA 24 /* File numbers for the outputs that end early, as in a split. */

struct lsm_job *job_of_tree(struct lsm_tree *tree) {
    struct lsm *lsm = tree->lsm;
    struct lsm_job *job = lsm_take_zeroed(lsm, sizeof *job);
    job->tree = tree;
    job->spaces.source = job->stale_spaces.source = lsm->options.source;
    job->merge.block_bytes = lsm->options.block_bytes;
    job->merge.file_bytes = lsm->file_bytes;
    job->merge.large_space_bytes = lsm->small_file_bytes;
    arena_open(&job->task_arena, lsm->options.source, 0);
    arena_open(&job->retention_arena, lsm->options.source, 0);
    list_open(&job->chunks);
    return job;
}

void job_end_task(struct lsm *lsm, struct lsm_job *job) {
    struct merge_task *merge = &job->merge;
    for (uint32_t i = 0; i < merge->input_count; i++) file_set_release(lsm, merge->inputs[i]);
    for (uint32_t i = 0; i < merge->older_count; i++) file_set_release(lsm, merge->older[i]);
    merge->input_count = merge->older_count = 0;
    arena_close(&job->task_arena);
}

void job_close(struct lsm *lsm, struct lsm_job *job) {
    job_end_task(lsm, job);
    if (list_holds(&job->link)) list_remove(&job->link);
    lsm->frozen_bytes -= job->buffered_bytes;
    list_append(&lsm->spent_chunks, &job->chunks);
    id_set_close(&job->spaces);
    id_set_close(&job->stale_spaces);
    arena_close(&job->retention_arena);
    lsm_give(lsm, job, sizeof *job);
}

void job_set_retention(struct lsm_job *job) {
    const struct lsm_tree *tree = job->tree;
    struct merge_task *merge = &job->merge;
    struct arena *arena = &job->retention_arena;
    arena_reset(arena);
    id_set_close(&job->stale_spaces);
    job->has_retention = true;
    job->retention_removals = tree->removal_count;
    merge->horizon = lsm_tree_horizon(tree);
    const uint64_t erase_below = tree->lsm->erase_below;
    job->erased_below = sweep_oldest_snapshot(tree) >= erase_below ? erase_below : 0;
    size_t size = merge->horizon.snapshot_count * sizeof(uint64_t);
    merge->horizon.snapshots =
        (const void *)arena_copy(arena, slice_of(merge->horizon.snapshots, size)).data;
    struct lsm_points *points = &merge->horizon.points;
    size = points->count * sizeof(uint64_t);
    points->timestamps = (const void *)arena_copy(arena, slice_of(points->timestamps, size)).data;
    const uint64_t *ids = id_set_intersect(&job->spaces, &tree->spaces, arena, &merge->space_count);
    struct merge_space *spaces = arena_array(arena, struct merge_space, merge->space_count);
    for (uint32_t i = 0; i < merge->space_count; i++) {
        spaces[i].space = ids[i];
        uintptr_t table = (uintptr_t)map_find(&tree->table_ids, ids[i]);
        if (table == 0) continue;
        spaces[i].definition =
            arena_copy(arena, tree->owner.definition(tree->owner.context, (uint32_t)(table - 1)));
    }
    merge->spaces = spaces;
}

struct sorted_run job_hold(struct lsm_job *job, struct sorted_run files) {
    file_set_hold(job->tree->lsm, files);
    const struct slice list = slice_of(files.files, files.count * sizeof *files.files);
    return (struct sorted_run){(const void *)arena_copy(&job->task_arena, list).data, files.count};
}

void job_set_older(struct lsm_job *job, uint32_t height, const struct lsm_span *range) {
    struct sorted_run *older = arena_array(&job->task_arena, struct sorted_run, height);
    job->merge.older = older;
    while (height-- > 0) {
        const struct sorted_run files =
            range == NULL ? tree_run(job->tree, height) : tree_overlap(job->tree, height, *range);
        if (files.count > 0) older[job->merge.older_count++] = job_hold(job, files);
    }
}

void job_start(struct lsm_job *job, enum task_queue queue, uint64_t input_bytes,
               struct effects *out) {
    struct lsm *lsm = job->tree->lsm;
    struct merge_task *merge = &job->merge;
    uint64_t kept_bytes = lsm->room.reserve_kept_bytes;
    /* A compaction frees nothing before the next checkpoint (D6). */
    if (queue == TASK_COMPACTION) kept_bytes += lsm->room.checkpoint_bytes;
    merge->task =
        (struct disk_task){.queue = queue, .reserve_kept_bytes = kept_bytes, .run = merge_task_run};
    uint64_t large_spaces = MIN(input_bytes / lsm->small_file_bytes, merge->space_count);
    merge->number_count =
        (uint32_t)(2 * (input_bytes / lsm->file_bytes + large_spaces)) + OUTPUTS_EXTRA;
    merge->summarizes = lsm->files.may_repair; /* E7 */
    job->input_bytes = input_bytes;
    merge->first_number = lsm->files.next_number;
    lsm->files.next_number += merge->number_count;
    uint64_t tag = lsm_tag(lsm, queue == TASK_FLUSH ? LSM_TAG_FLUSH : LSM_TAG_COMPACTION);
    effects_disk(out, &(struct disk_op){.kind = DISK_TASK, .tag = tag, .task = &merge->task});
}

static void job_on_failed(struct lsm *lsm, const struct lsm_job *job, const struct disk_done *done,
                          struct effects *out) {
    if (done->status == STATUS_CANCELLED) return; /* The next start removes the outputs. */
    const struct merge_failure failure = merge_failure_of(done->bytes);
    for (uint64_t i = 0; i < failure.begun_count; i++)
        file_set_discard(lsm, file_set_add(lsm, job->merge.first_number + i, 0));
    if (done->status == STATUS_DAMAGED) file_set_on_damaged(lsm, failure.damaged_number, out);
}

bool job_take_outputs(struct lsm *lsm, struct lsm_job *job, const struct disk_done *done,
                      struct effects *out, struct sorted_run *outputs_out) {
    if (done->status != STATUS_OK) {
        job_on_failed(lsm, job, done, out);
        return false;
    }
    struct sorted_file **files =
        arena_array(&job->task_arena, struct sorted_file *, job->merge.number_count);
    struct lsm_counters *counters = &lsm->counters;
    bool is_flush = job->merge.task.queue == TASK_FLUSH;
    uint32_t count = 0;
    for (struct reader reader = reader_of(done->bytes); reader_left(&reader) > 0; count++) {
        CHECK(count < job->merge.number_count);
        struct lsm_file *file = file_set_add(lsm, job->merge.first_number + count, 0);
        enum status status = file_set_describe(lsm, file, reader_slice(&reader));
        CHECK(status == STATUS_OK);
        file->is_stale = file_count_spaces(&file->sorted, &job->stale_spaces) > 0;
        file->reader_count = file_count_readers(&file->sorted, &job->merge.horizon);
        file->erased_below = job->erased_below;
        *(is_flush ? &counters->flush_bytes : &counters->compaction_bytes) += file->sorted.size;
        files[count] = &file->sorted;
    }
    *(is_flush ? &counters->flush_count : &counters->compaction_count) += 1;
    *outputs_out = (struct sorted_run){files, count};
    file_set_hold(lsm, *outputs_out);
    if (job->tree == NULL) file_set_release(lsm, *outputs_out);
    return job->tree != NULL;
}
