/* storage/lsm/view.h: all that cursors know of a tree. */
#ifndef STORAGE_LSM_VIEW_H
#define STORAGE_LSM_VIEW_H

#include "storage/lsm/block_cache.h"
#include "storage/lsm/cursor.h"
#include "storage/lsm/dead_ranges.h"

struct lsm_view {
    struct block_cache *cache;
    const struct sorted_run *runs; /* They are newest first, and may be empty. */
    uint32_t run_count;
};
/* The runs are valid until the step ends (LSM-1). */
struct lsm_view lsm_tree_view(const struct lsm_tree *tree);
struct block_cache *lsm_block_cache(const struct lsm *lsm);
struct dead_ranges *lsm_tree_dead_ranges(struct lsm_tree *tree);

/* These work like lsm_get and lsm_cursor_open. */
MUST_USE enum status lsm_view_get(const struct lsm_view *view, const struct lsm_key *key,
                                  uint64_t oldest_snapshot, struct arena *arena,
                                  struct lsm_history *history_out);
struct lsm_cursor *lsm_view_cursor(const struct lsm_view *view, const struct lsm_range *range,
                                   struct arena *arena);

#endif
