/* base/spill_tree.h: an ordered map of byte strings that may exceed memory.
 *
 * Keys are ordered by slice_compare. Several trees may share one spill_pages, and they are freed
 * with it. The functions may suspend the fiber, and pass on the errors of base/spill_pages.h.
 *
 *   (SPILL-TREE-1) A call that fails has not changed the tree.
 *   (SPILL-TREE-2) A returned key or value lies in a page. It is valid until the next call on any
 *       tree of the same pages, and cannot be an argument of that call.
 */
#ifndef BASE_SPILL_TREE_H
#define BASE_SPILL_TREE_H

#include "base/spill_pages.h"

/* Each further level needs at least twice as many insertions. */
#define SPILL_TREE_DEPTH_MAX 48

struct spill_tree {
    struct spill_pages *pages;
    struct spill_place root;
};
/* Returns an empty tree. */
static inline struct spill_tree spill_tree_of(struct spill_pages *pages) {
    return (struct spill_tree){.pages = pages};
}

/* Inserts the key, or replaces its value. Both are copied. */
MUST_USE enum status spill_tree_put(struct spill_tree *tree, struct slice key, struct slice value);
/* Removes the key if the tree has it. */
MUST_USE enum status spill_tree_remove(struct spill_tree *tree, struct slice key);
/* Returns NOT_FOUND if the key is absent. */
MUST_USE enum status spill_tree_get(const struct spill_tree *tree, struct slice key,
                                    struct slice *value_out);

/* A position between two keys. With an empty key, SPILL_BEFORE is the beginning of the tree, and
 * SPILL_AFTER_PREFIX is its end. */
struct spill_bound {
    struct slice key;
    enum spill_side {
        SPILL_BEFORE,
        SPILL_AFTER,
        SPILL_AFTER_PREFIX, /* After all keys that begin with `key`. */
    } side;
};
static inline bool spill_key_is_before(struct slice key, const struct spill_bound *bound) {
    if (bound->side == SPILL_AFTER_PREFIX) key.size = MIN(key.size, bound->key.size);
    const int order = slice_compare(key, bound->key);
    return bound->side == SPILL_BEFORE ? order < 0 : order <= 0;
}

/* A cursor stands between two keys. It needs no closing. After a change of its tree, an error or
 * END, it must seek again. */
struct spill_cursor {
    struct spill_pages *pages;
    const uint8_t *cell; /* The entry that was passed last. */
    uint32_t depth;
    struct spill_level {
        struct spill_place place;
        struct spill_page *page; /* It is valid only within one call (SPILL-PAGES-1). */
        uint32_t index, count;
    } levels[SPILL_TREE_DEPTH_MAX];
};
enum spill_direction { SPILL_FORWARD, SPILL_BACKWARD };

MUST_USE enum status spill_tree_seek(const struct spill_tree *tree, struct spill_bound bound,
                                     struct spill_cursor *cursor_out);
/* Passes one entry and returns its key, or returns END. */
MUST_USE enum status spill_cursor_step(struct spill_cursor *cursor, enum spill_direction direction,
                                       struct slice *key_out);
/* Returns the value of that entry. It must directly follow the step, and leaves the key valid. */
MUST_USE enum status spill_cursor_value(const struct spill_cursor *cursor, struct slice *value_out);

#endif
