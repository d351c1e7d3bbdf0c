/* past.c: estimates what the restore points cost in the sorted files (H6), and erases old ones.
 *
 * A file does not say which point needs which of its old versions. The estimates therefore assume
 * that every point in its range of timestamps needs an equal share of them.
 */
#include "storage/lsm/estimate.h"
#include "storage/lsm/private.h"

#define SAMPLED_FILES_MAX 128u /* of each run */

static uint32_t count_within(const uint64_t *timestamps, uint32_t count,
                             const struct sorted_file *file) {
    return timestamps_below(timestamps, count, file->timestamp_max) -
           timestamps_below(timestamps, count, file->timestamp_min);
}

uint32_t file_count_readers(const struct sorted_file *file, const struct lsm_horizon *horizon) {
    const uint64_t open_from = lsm_horizon_open_from(horizon);
    if (open_from <= file->timestamp_min && open_from < file->timestamp_max) return UINT16_MAX;
    return count_within(horizon->points.timestamps, horizon->points.count, file) +
           count_within(horizon->snapshots, horizon->snapshot_count, file) +
           (open_from < file->timestamp_max);
}

static double mean_value_bytes(const struct sorted_file *file) {
    return (double)file->size / (double)MAX(file->entry_count - file->tombstone_count, (uint64_t)1);
}

/* Counts the file's own old versions, and the rows that its tombstones hide in older files. */
static double file_past_bytes(const struct lsm_tree *tree, uint32_t height,
                              struct sorted_file *file, const struct lsm_points *points) {
    if (points->count == 0 || points->timestamps[0] >= file->timestamp_max) return 0;
    const uint64_t old_count =
        MIN(file->entry_count - file->key_count, file->entry_count - file->tombstone_count);
    const uint32_t count = count_within(points->timestamps, points->count, file);
    const uint32_t count_before = MAX(MAX(lsm_file_of(file)->reader_count, count), 1u);
    const double bytes = (double)old_count * mean_value_bytes(file) * count / count_before;
    if (file->tombstone_count <= old_count) return bytes;
    const struct sorted_run older =
        tree_floor(tree, height, lsm_span_of((struct sorted_run){&file, 1})).files;
    if (older.count == 0) return bytes;
    /* An older file may have few values, or none. The tombstones cannot hide more than it has. */
    const uint32_t sampled_count = MIN(older.count, (uint32_t)SAMPLED_FILES_MAX);
    double older_bytes = 0, value_count = 0;
    for (uint32_t i = 0; i < sampled_count; i++) {
        older_bytes += (double)older.files[i]->size;
        value_count += (double)(older.files[i]->entry_count - older.files[i]->tombstone_count);
    }
    const double share = (double)(file->tombstone_count - old_count) / MAX(value_count, 1.0);
    return bytes + older_bytes * MIN(share, (double)older.count / sampled_count);
}

uint64_t lsm_tree_past_bytes(const struct lsm_tree *tree) {
    const struct lsm_points points = lsm_tree_horizon(tree).points;
    double bytes = 0;
    for (uint32_t height = 0; height < tree->run_count && points.count > 0; height++) {
        const struct lsm_run *run = &tree->runs[height];
        const uint32_t stride = run->count / SAMPLED_FILES_MAX + 1;
        for (uint32_t i = 0; i < run->count; i += stride)
            bytes +=
                MIN(stride, run->count - i) * file_past_bytes(tree, height, run->files[i], &points);
    }
    return (uint64_t)bytes;
}

void lsm_on_points_removed(struct lsm *lsm) {
    LIST_EACH(link, &lsm->trees) sweep_want(CONTAINER_OF(link, struct lsm_tree, link));
}

/* ---- erasure (SWEEP-4) ---- */

void lsm_erase_begin(struct lsm *lsm, uint64_t timestamp) {
    lsm->erase_below = timestamp;
    LIST_EACH(link, &lsm->trees) {
        struct lsm_tree *tree = CONTAINER_OF(link, struct lsm_tree, link);
        tree->erased_generation = lsm_want_flush(tree);
        sweep_want(tree);
    }
}

bool file_awaits_erasure(const struct lsm_tree *tree, uint32_t height, struct sorted_file *file) {
    const uint64_t below = tree->lsm->erase_below;
    if (below == 0 || file->is_damaged) return false;
    const bool is_old = file->timestamp_min <= below;
    const struct sorted_run floor =
        tree_floor(tree, height, lsm_span_of((struct sorted_run){&file, 1})).files;
    if (is_old && floor.count > 0) return !run_has_damage(floor);
    if (floor.count > 0 || lsm_file_of(file)->erased_below >= below) return false;
    return lsm_file_of(file)->is_stale || file->listed_count < file->space_count ||
           file_count_spaces(file, &tree->spaces) < file->space_count ||
           (is_old && file->entry_count + file->tombstone_count > file->key_count);
}

bool lsm_erase_end(struct lsm *lsm) {
    LIST_EACH(link, &lsm->trees) {
        const struct lsm_tree *tree = CONTAINER_OF(link, struct lsm_tree, link);
        if (tree->flushed_generation < tree->erased_generation) return false;
        for (uint32_t height = tree->run_count; height-- > 0;)
            for (uint32_t i = 0; i < tree->runs[height].count; i++)
                if (file_awaits_erasure(tree, height, tree->runs[height].files[i])) return false;
    }
    lsm->erase_below = 0;
    return true;
}
