/* tests/unit/storage/test_tree.h: an LSM tree that never flushes, for tests of fragments in
 * memory. */
#ifndef TESTS_UNIT_STORAGE_TEST_TREE_H
#define TESTS_UNIT_STORAGE_TEST_TREE_H

#include "storage/lsm/lsm.h"

static inline struct lsm_horizon test_tree_horizon(void *context) {
    (void)context;
    return (struct lsm_horizon){0};
}

static inline struct lsm_tree *test_tree_open(struct arena *arena) {
    const struct lsm_options options = {
        .source = arena->source, .buffer_bytes = 1024 * MIB, .cache_bytes = MIB};
    const struct lsm_owner owner = {.horizon = test_tree_horizon};
    return lsm_tree_open(lsm_open(arena, &options), &owner);
}

static inline void test_tree_close(struct lsm_tree *tree) {
    struct lsm *lsm = lsm_of_tree(tree);
    lsm_tree_close(tree);
    lsm_close(lsm);
}

#endif
