/* storage/lsm/estimate.h: the sizes of key spaces, and samples of their entries. The write buffers
 * are not included. */
#ifndef STORAGE_LSM_ESTIMATE_H
#define STORAGE_LSM_ESTIMATE_H

#include "storage/lsm/lsm.h"

/* Returns the size of all entries before compression. */
uint64_t lsm_tree_plain_bytes(const struct lsm_tree *tree);
/* Estimates the disk space of the versions that only restore points need (H6). */
uint64_t lsm_tree_past_bytes(const struct lsm_tree *tree);

/* The figures include the entries that newer ones have replaced. */
struct lsm_space_size {
    uint64_t plain_bytes;
    uint64_t entry_count, value_count; /* The values are the entries that are no tombstones. */
    uint64_t timestamp_max;
};
/* Estimates a size from the descriptions of a bounded number of files. It reads no block. */
struct lsm_space_size lsm_space_size(const struct lsm_tree *tree, uint64_t space);
/* Finds the entry at a place from 0 to below 1. Evenly spread places give a uniform sample of the
 * live keys. Returns NOT_FOUND if the entry is dead, and otherwise as lsm_get (cursor.h). */
MUST_USE enum status lsm_sample(struct lsm_tree *tree, uint64_t space, double place,
                                struct arena *arena, struct lsm_history *history_out);

#endif
