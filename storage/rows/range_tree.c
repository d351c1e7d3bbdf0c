/* range_tree.c: an interval tree that is balanced as a treap.
 *
 *                  [c - t]  reach: [c - t]
 *                  |     |
 *           [a - d]       [e - k]  reach: [f - m]
 *                               |
 *                                [f - m]
 *
 * A new node is inserted as a leaf and rotated upward until its parent has a higher priority. A
 * node that is removed is first rotated downward until it has at most one child. Each rotation, and
 * each node on the path to the root, recomputes `reach` from its children.
 */
#include "storage/rows/range_tree.h"

/* ---- comparing bounds ---- */

/* If two bounds agree in their common bytes, the next symbol decides their order. It is the next
 * key byte, or the bound's side if its key has ended. */
enum { SYMBOL_BEFORE, SYMBOL_AFTER, SYMBOL_BYTES, SYMBOL_AFTER_PREFIX = SYMBOL_BYTES + 256 };

static int end_symbol(const struct range_end *end, size_t at) {
    if (at < end->key.size) return SYMBOL_BYTES + end->key.data[at];
    switch (end->side) {
    case ORDERED_BEFORE: return SYMBOL_BEFORE;
    case ORDERED_AFTER: return SYMBOL_AFTER;
    case ORDERED_AFTER_PREFIX: return SYMBOL_AFTER_PREFIX;
    }
    UNREACHABLE();
}

int range_end_compare(const struct range_end *a, const struct range_end *b) {
    size_t size = MIN(a->key.size, b->key.size);
    int order = size == 0 ? 0 : memcmp(a->key.data, b->key.data, size);
    return order != 0 ? order : end_symbol(a, size) - end_symbol(b, size);
}

static bool range_begins_before(const struct memory *memory, uint32_t range,
                                const struct range_end *place) {
    struct range_end lower = range_lower(range_at(memory, range));
    return range_end_compare(&lower, place) < 0;
}

static bool range_ends_after(const struct memory *memory, uint32_t range,
                             const struct range_end *place) {
    struct range_end upper = range_upper(range_at(memory, range));
    return range_end_compare(&upper, place) >= 0;
}

/* ---- balancing ---- */

static uint32_t range_priority(uint32_t range) {
    CHECK(range != MEMORY_NONE);
    uint32_t mixed = (range ^ range >> 15) * 0x85ebca6bu;
    return (mixed ^ mixed >> 13) * 0xc2b2ae35u;
}

/* Recomputes which interval in the node's subtree ends last (RANGE-TREE-3). */
static void reach_update(const struct memory *memory, uint32_t range) {
    struct range *node = range_at(memory, range);
    const uint32_t children[] = {node->left, node->right};
    node->reach = range;
    for (uint32_t i = 0; i < ARRAY_COUNT(children); i++) {
        if (children[i] == MEMORY_NONE) continue;
        uint32_t other = range_at(memory, children[i])->reach;
        struct range_end upper = range_upper(range_at(memory, other));
        if (!range_ends_after(memory, node->reach, &upper)) node->reach = other;
    }
}

/* Recomputes `reach`, the range that ends last in a subtree, for a node and all its ancestors. */
static void reach_update_from(const struct memory *memory, uint32_t range) {
    for (; range != MEMORY_NONE; range = range_at(memory, range)->parent)
        reach_update(memory, range);
}

/* Puts `child`, which may be MEMORY_NONE, in the place of `range` under its parent. */
static void parent_set_child(const struct memory *memory, uint32_t *root, uint32_t range,
                             uint32_t child) {
    uint32_t parent = range_at(memory, range)->parent;
    if (child != MEMORY_NONE) range_at(memory, child)->parent = parent;
    if (parent == MEMORY_NONE)
        *root = child;
    else if (range_at(memory, parent)->left == range)
        range_at(memory, parent)->left = child;
    else
        range_at(memory, parent)->right = child;
}

/* Rotates a node above its parent, which preserves the order of the tree. */
static void rotate_up(const struct memory *memory, uint32_t *root, uint32_t range) {
    struct range *node = range_at(memory, range);
    uint32_t above = node->parent;
    struct range *parent = range_at(memory, above);
    parent_set_child(memory, root, above, range);
    uint32_t *moved = parent->left == range ? &node->right : &node->left;
    if (parent->left == range)
        parent->left = *moved;
    else
        parent->right = *moved;
    if (*moved != MEMORY_NONE) range_at(memory, *moved)->parent = above;
    *moved = above;
    parent->parent = range;
    reach_update(memory, above);
    reach_update(memory, range);
}

/* Compares a node with the sort key (lower, owner), and returns a negative number if the node comes
 * first (RANGE-TREE-1). */
static int range_order(const struct memory *memory, uint32_t range, const struct range_end *lower,
                       uint32_t owner) {
    const struct range *node = range_at(memory, range);
    struct range_end begin = range_lower(node);
    int order = range_end_compare(&begin, lower);
    if (order != 0) return order;
    return node->owner < owner ? -1 : node->owner > owner;
}

void range_tree_insert(const struct memory *memory, uint32_t *root, uint32_t range) {
    struct range *node = range_at(memory, range);
    struct range_end lower = range_lower(node);
    uint32_t *link = root;
    node->parent = node->left = node->right = MEMORY_NONE;
    while (*link != MEMORY_NONE) {
        node->parent = *link;
        struct range *parent = range_at(memory, *link);
        bool is_left = range_order(memory, *link, &lower, node->owner) > 0;
        link = is_left ? &parent->left : &parent->right;
    }
    *link = range;
    reach_update_from(memory, range);
    while (node->parent != MEMORY_NONE && range_priority(node->parent) < range_priority(range))
        rotate_up(memory, root, range);
}

void range_tree_remove(const struct memory *memory, uint32_t *root, uint32_t range) {
    struct range *node = range_at(memory, range);
    while (node->left != MEMORY_NONE && node->right != MEMORY_NONE) {
        bool is_left = range_priority(node->left) > range_priority(node->right);
        rotate_up(memory, root, is_left ? node->left : node->right);
    }
    parent_set_child(memory, root, range, node->left != MEMORY_NONE ? node->left : node->right);
    reach_update_from(memory, node->parent);
}

/* ---- search ---- */

uint32_t range_tree_find(const struct memory *memory, uint32_t root, const struct range_end *lower,
                         uint32_t owner) {
    while (root != MEMORY_NONE) {
        int order = range_order(memory, root, lower, owner);
        if (order == 0) return root;
        const struct range *node = range_at(memory, root);
        root = order > 0 ? node->left : node->right;
    }
    return MEMORY_NONE;
}

static bool subtree_reaches(const struct memory *memory, uint32_t range,
                            const struct range_end *place) {
    return range != MEMORY_NONE && range_ends_after(memory, range_at(memory, range)->reach, place);
}

/* Returns the subtree's first interval that contains `place`, or MEMORY_NONE. It never backtracks.
 * If the left subtree reaches `place` but has no match, one of its intervals starts after `place`,
 * and so do all intervals to the right. */
static uint32_t subtree_first(const struct memory *memory, uint32_t range,
                              const struct range_end *place) {
    while (subtree_reaches(memory, range, place)) {
        const struct range *node = range_at(memory, range);
        if (subtree_reaches(memory, node->left, place)) {
            range = node->left;
            continue;
        }
        if (!range_begins_before(memory, range, place)) return MEMORY_NONE;
        if (range_ends_after(memory, range, place)) return range;
        range = node->right;
    }
    return MEMORY_NONE;
}

uint32_t range_tree_first(const struct memory *memory, uint32_t root, struct range_end place) {
    return subtree_first(memory, root, &place);
}

uint32_t range_tree_next(const struct memory *memory, uint32_t range, struct range_end place) {
    while (range != MEMORY_NONE) {
        uint32_t right = range_at(memory, range)->right;
        if (subtree_reaches(memory, right, &place)) return subtree_first(memory, right, &place);
        uint32_t below = range;
        range = range_at(memory, range)->parent;
        while (range != MEMORY_NONE && range_at(memory, range)->right == below) {
            below = range;
            range = range_at(memory, range)->parent;
        }
        if (range == MEMORY_NONE || !range_begins_before(memory, range, &place)) break;
        if (range_ends_after(memory, range, &place)) return range;
    }
    return MEMORY_NONE;
}
