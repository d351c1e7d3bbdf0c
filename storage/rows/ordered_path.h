/* storage/rows/ordered_path.h: the descent of a B+ tree, shared by its writers and its cursors. */
#ifndef STORAGE_ROWS_ORDERED_PATH_H
#define STORAGE_ROWS_ORDERED_PATH_H

#include "storage/rows/ordered_node.h"

/* The path from the root to a leaf. at[i] is the child taken in nodes[i], where 0 is first_child
 * and n is slot n - 1. */
struct path {
    uint32_t nodes[ORDERED_LEVEL_MAX];
    uint32_t at[ORDERED_LEVEL_MAX];
    uint32_t depth; /* number of inner nodes above the leaf */
    uint32_t leaf;
};

static inline struct ordered_node *node_at(const struct ordered_index *index, uint32_t node) {
    return memory_at(index->memory, node);
}

static inline void path_find(const struct ordered_index *index, const struct ordered_point *point,
                             struct path *path) {
    CHECK(index->root != MEMORY_NONE);
    path->depth = 0;
    uint32_t at = index->root;
    for (const struct ordered_node *node = node_at(index, at); node->level > 0;
         node = node_at(index, at)) {
        CHECK(path->depth < ORDERED_LEVEL_MAX);
        uint32_t child = ordered_node_search_child(index->memory, node, point);
        path->nodes[path->depth] = at;
        path->at[path->depth++] = child;
        at = ordered_node_child(node, child);
    }
    path->leaf = at;
}

/* Returns the first entry from slot `at` of a leaf on, or NULL at the end of the tree. */
static inline struct ordered_slot *slot_from(const struct ordered_index *index,
                                             struct ordered_node *leaf, uint32_t at) {
    for (; at >= leaf->slot_count; at = 0) {
        if (leaf->next == MEMORY_NONE) return NULL;
        leaf = node_at(index, leaf->next);
    }
    return &leaf->slots[at];
}

static inline bool gap_precedes(const struct ordered_index *index, struct ordered_node *leaf,
                                uint32_t at) {
    const struct ordered_slot *slot = slot_from(index, leaf, at);
    return slot != NULL ? slot->follows_gap : index->ends_in_gap;
}

static inline void slot_append_key(const struct memory *memory, const struct ordered_node *node,
                                   const struct ordered_slot *slot, struct buffer *out) {
    buffer_reserve(out, ordered_slot_key_size(memory, slot));
    out->size += ordered_slot_copy_key(memory, node, slot, out->data + out->size).size;
}

#endif
