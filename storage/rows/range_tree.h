/* storage/rows/range_tree.h: which of many intervals of an index's keys hold a key?
 *
 * A search tree by where the intervals begin; each node knows the one below it that reaches
 * furthest, so a search leaves out what ends before the key. Its shape comes from the handles of
 * the cells, as if they were random: the depth grows with the logarithm of the count, whatever the
 * order in which intervals come.
 *
 *   (RANGE-TREE-1) Nodes to the left of one begin before it or with it, those to the right with it
 *       or behind it; with the same begin they stand by owner.
 *   (RANGE-TREE-2) A node's weight is above those of its children.
 *   (RANGE-TREE-3) `reach` names the node of its subtree, itself included, that ends last.
 */
#ifndef STORAGE_ROWS_RANGE_TREE_H
#define STORAGE_ROWS_RANGE_TREE_H

#include "storage/rows/ordered_index.h"

/* Where an interval begins or ends: a place between keys, as an ordered_point. */
struct range_end {
    struct slice key;
    enum ordered_side side;
};
/* Negative: a is left of b. */
int range_end_compare(const struct range_end *a, const struct range_end *b);

/* A cell of row memory. */
struct range {
    uint32_t parent, left, right, reach;
    uint32_t set; /* of range_lock.c, and so are the next three */
    uint32_t owner;
    uint32_t owner_next, owner_previous;
    uint32_t lock_round; /* in which it was locked; 0: it was final at once */
    uint16_t lower_size, upper_size;
    uint8_t covers_rows;            /* RANGE-LOCK-6 */
    uint8_t lower_side, upper_side; /* enum ordered_side */
    uint8_t bytes[];                /* both keys */
};
static_assert(ORDERED_KEY_BYTES_MAX <= UINT16_MAX, "the sizes of an end fit");

static inline struct range *range_at(const struct memory *memory, uint32_t range) {
    return memory_at(memory, range);
}
static inline struct range_end range_lower(const struct range *range) {
    return (struct range_end){slice_of(range->bytes, range->lower_size),
                              (enum ordered_side)range->lower_side};
}
static inline struct range_end range_upper(const struct range *range) {
    return (struct range_end){slice_of(range->bytes + range->lower_size, range->upper_size),
                              (enum ordered_side)range->upper_side};
}

/* `root` is MEMORY_NONE for an empty tree. */
void range_tree_insert(const struct memory *memory, uint32_t *root, uint32_t range);
void range_tree_remove(const struct memory *memory, uint32_t *root, uint32_t range);
/* The owner's interval that begins there; MEMORY_NONE. */
uint32_t range_tree_find(const struct memory *memory, uint32_t root, const struct range_end *lower,
                         uint32_t owner);
/* The first interval, by its begin, that holds the key, and the next behind one; MEMORY_NONE. */
uint32_t range_tree_first(const struct memory *memory, uint32_t root, struct slice key);
uint32_t range_tree_next(const struct memory *memory, uint32_t range, struct slice key);

#endif
