/* ordered_index.c: a B+ tree with top-down splits and bottom-up merges.
 *
 * Leaves hold the entries and are doubly linked. Inner nodes hold separators, which are shortened
 * as in Bayer and Unterauer, "Prefix B-Trees", ACM TODS 1977. ordered_node.c implements the layout
 * of a node.
 *
 *   (ORDERED-INDEX-1) Keys ascend strictly within a node and across the leaves. Child i of an inner
 *       node holds the keys from separator i up to, but excluding, separator i + 1. A separator is
 *       the shortest prefix that distinguishes two leaves when they split, which keeps inner nodes
 *       small.
 *   (ORDERED-INDEX-2) On its way down, an insert splits every inner node that lacks room for one
 *       more separator of maximum size. A split therefore always finds room in the parent. It
 *       allocates before it changes anything, so the tree stays valid after FULL.
 *   (ORDERED-INDEX-3) A removal allocates no memory. A node that falls below a quarter full is
 *       merged with a sibling if both together fill at most three quarters of a node, or if one is
 *       empty and the other fits with their common prefix. A leaf without such a sibling may stay
 *       empty.
 *   (ORDERED-INDEX-4) An insert into the upper half of the last leaf splits it at the new key
 *       instead of halving it. Ascending keys thus fill their leaves completely, and nearly
 *       ascending ones almost.
 *   (ORDERED-INDEX-5) A leaf's prefix is common to the two separators that enclose it, and so to
 *       all keys that it can ever get. Only splits and merges change it, and a search need not
 *       compare it. Inner nodes are too few to need a prefix.
 *   (ORDERED-INDEX-6) A full leaf of longer keys gives some entries to a sibling with room, as in a
 *       B* tree (Knuth, "The Art of Computer Programming", volume 3, 6.2.4). It does so by an
 *       uneven split and a merge.
 */
#include "base/planted.h"
#include "storage/rows/memory_compact.h"
#include "storage/rows/ordered_path.h"
#include "storage/rows/version.h"

/* ---- allocating nodes and long key tails ---- */

static enum status node_take(struct ordered_index *index, uint32_t level, enum memory_need need,
                             uint32_t *node_out) {
    CHECK(level < ORDERED_LEVEL_MAX);
    enum status status = memory_take(index->memory, ORDERED_NODE_BYTES, need, node_out);
    if (status != STATUS_OK) return status;
    *node_at(index, *node_out) =
        (struct ordered_node){.level = (uint16_t)level, .heap_from = ORDERED_NODE_BYTES};
    index->node_count++;
    return STATUS_OK;
}

static void node_give(struct ordered_index *index, uint32_t node) {
    CHECK(index->node_count > 0);
    index->node_count--;
    memory_give(index->memory, node, ORDERED_NODE_BYTES);
}

/* Prepares an entry for insertion. If its key is too long to be stored in a node, this allocates
 * the key's tail separately. */
static enum status entry_take(struct ordered_index *index, struct ordered_entry *entry,
                              enum memory_need need) {
    CHECK(entry->key.size <= ORDERED_KEY_BYTES_MAX);
    entry->long_tail = MEMORY_NONE;
    if (!ordered_tail_is_long(entry->kept_size)) return STATUS_OK;
    size_t size = entry->kept_size - ORDERED_ABBREVIATED_BYTES;
    enum status status = memory_take(index->memory, size, need, &entry->long_tail);
    if (status != STATUS_OK) return status;
    memcpy(memory_at(index->memory, entry->long_tail), entry->key.data + ORDERED_ABBREVIATED_BYTES,
           size);
    index->long_key_bytes += size;
    return STATUS_OK;
}

static void long_tail_give(struct ordered_index *index, uint32_t long_tail, size_t key_size) {
    if (long_tail == MEMORY_NONE) return;
    CHECK(ordered_tail_is_long(key_size));
    size_t size = key_size - ORDERED_ABBREVIATED_BYTES;
    CHECK(index->long_key_bytes >= size);
    index->long_key_bytes -= size;
    memory_give(index->memory, long_tail, size);
}

void ordered_index_open(struct ordered_index *index, struct memory *memory) {
    CHECK(memory != NULL);
    *index = (struct ordered_index){.memory = memory};
}

/* ---- descending the tree ---- */

enum fence { FENCE_LOWER, FENCE_UPPER };

/* Finds the separator that bounds the path's leaf on one side, and returns its node. Returns NULL
 * at the edge of the tree. */
static struct ordered_node *path_fence(const struct ordered_index *index, const struct path *path,
                                       enum fence fence, const struct ordered_slot **slot_out) {
    for (uint32_t depth = path->depth; depth-- > 0;) {
        struct ordered_node *node = node_at(index, path->nodes[depth]);
        const uint32_t at = path->at[depth];
        if (at == (fence == FENCE_LOWER ? 0u : node->slot_count)) continue;
        *slot_out = &node->slots[fence == FENCE_LOWER ? at - 1 : at];
        return node;
    }
    return NULL;
}

/* Returns the leaf slot of the entry with exactly this key, or NULL. */
static struct ordered_slot *slot_find(const struct ordered_index *index, struct slice key) {
    CHECK(key.size <= ORDERED_KEY_BYTES_MAX);
    if (index->root == MEMORY_NONE) return NULL;
    struct ordered_point point = ordered_point_of(key, ORDERED_BEFORE);
    struct path path;
    path_find(index, &point, &path);
    struct ordered_node *leaf = node_at(index, path.leaf);
    CHECK(leaf->level == 0);
    uint32_t at = ordered_node_search(index->memory, leaf, &point);
    if (at == leaf->slot_count || !ordered_slot_equals(index->memory, leaf, &leaf->slots[at], key))
        return NULL;
    return &leaf->slots[at];
}

uint32_t ordered_index_find(const struct ordered_index *index, struct slice key) {
    const struct ordered_slot *slot = slot_find(index, key);
    return slot == NULL ? MEMORY_NONE : slot->child;
}

void ordered_index_move(struct ordered_index *index, struct slice key, uint32_t row) {
    struct ordered_slot *slot = slot_find(index, key);
    if (slot != NULL) slot->child = row;
}

static void gap_open(struct ordered_index *index, struct ordered_node *leaf, uint32_t at) {
    struct ordered_slot *slot = slot_from(index, leaf, at);
    index->may_have_gaps = true;
    if (slot != NULL)
        slot->follows_gap = true;
    else
        index->ends_in_gap = true;
}

/* ---- merge and split ---- */

static struct slice common_prefix(struct slice a, struct slice b) {
    size_t common = 0, size = MIN(a.size, b.size);
    while (common < size && a.data[common] == b.data[common]) common++;
    return slice_of(a.data, common);
}

static void leaf_unlink(struct ordered_index *index, const struct ordered_node *leaf) {
    CHECK(leaf->level == 0);
    if (leaf->previous != MEMORY_NONE) node_at(index, leaf->previous)->next = leaf->next;
    if (leaf->next != MEMORY_NONE) node_at(index, leaf->next)->previous = leaf->previous;
}

/* Returns the bytes that two siblings would use if merged. Inner nodes also take in the separator
 * between them. */
static uint32_t merged_bytes(const struct ordered_node *left, const struct ordered_node *right,
                             const struct ordered_slot *separator, uint32_t prefix_size) {
    uint32_t bytes = prefix_size + ordered_node_entry_bytes(left, prefix_size) +
                     ordered_node_entry_bytes(right, prefix_size);
    if (left->level > 0) bytes += ORDERED_SLOT_BYTES + ordered_tail_bytes(separator->key_size, 0);
    return bytes;
}

/* Merges child `at` + 1 into child `at` if the result has at most `bytes_max`, or fits and one is
 * empty. Returns whether it did. */
static bool children_merge(struct ordered_index *index, struct ordered_node *parent, uint32_t at,
                           uint32_t bytes_max) {
    CHECK(at < parent->slot_count);
    uint32_t right_handle = ordered_node_child(parent, at + 1);
    struct ordered_node *left = node_at(index, ordered_node_child(parent, at));
    struct ordered_node *right = node_at(index, right_handle);
    const struct ordered_slot *slot = &parent->slots[at];
    if (left->slot_count == 0 || right->slot_count == 0) bytes_max = ORDERED_ROOM_BYTES;
    const struct slice prefix =
        common_prefix(ordered_node_prefix(right), ordered_node_prefix(left));
    uint32_t bytes = merged_bytes(left, right, slot, (uint32_t)prefix.size);
    if (bytes > bytes_max) return false;
    ordered_node_set_prefix(index->memory, left, prefix);
    ordered_node_set_prefix(index->memory, right, ordered_node_prefix(left));
    ordered_node_compact(left);
    uint32_t long_tail = ordered_slot_long_tail(parent, slot);
    if (left->level > 0) {
        ordered_node_append_slot(left, parent, slot);
        left->slots[left->slot_count - 1].child = right->first_child;
    } else {
        long_tail_give(index, long_tail, slot->key_size);
        leaf_unlink(index, right);
    }
    ordered_node_move_slots(right, 0, right->slot_count, left);
    ordered_node_remove_slot(parent, at);
    node_give(index, right_handle);
    return true;
}

/* Returns the shortest prefix of `right` that is greater than `left` (ORDERED-INDEX-1). */
static struct slice separator_between(struct slice left, struct slice right) {
    const size_t common = common_prefix(left, right).size;
    CHECK(common < right.size);
    return slice_part(right, 0, common + 1);
}

static void leaf_link_after(struct ordered_index *index, uint32_t left, uint32_t right) {
    struct ordered_node *left_node = node_at(index, left), *right_node = node_at(index, right);
    CHECK(left_node->level == 0 && right_node->level == 0);
    right_node->next = left_node->next;
    right_node->previous = left;
    left_node->next = right;
    if (right_node->next != MEMORY_NONE) node_at(index, right_node->next)->previous = right;
}

/* Gives the leaf for `key` the longest prefix that its separators allow (ORDERED-INDEX-5).
 * `separator` is one of them, and `other` is the side of the second. */
static void leaf_extend_prefix(struct ordered_index *index, struct slice key,
                               struct slice separator, enum fence other) {
    uint8_t bytes[ORDERED_KEY_BYTES_MAX];
    const struct ordered_point point = ordered_point_of(key, ORDERED_BEFORE);
    const struct ordered_slot *slot = NULL;
    struct path path;
    path_find(index, &point, &path);
    const struct ordered_node *node = path_fence(index, &path, other, &slot);
    if (node == NULL) return;
    const struct slice common =
        common_prefix(separator, ordered_slot_copy_key(index->memory, node, slot, bytes));
    const uint32_t size = (uint32_t)MIN(common.size, (size_t)ORDERED_PREFIX_BYTES_MAX);
    struct ordered_node *leaf = node_at(index, path.leaf);
    if (size + ordered_node_entry_bytes(leaf, size) <= ORDERED_ROOM_BYTES)
        ordered_node_set_prefix(index->memory, leaf, slice_of(common.data, size));
}

/* Returns the first slot that a split moves to the new leaf. `place` is the slot of the new
 * entry. */
static uint32_t leaf_split_slot(const struct ordered_node *leaf, uint32_t place) {
    if (leaf->next != MEMORY_NONE) return ordered_node_middle(leaf);
    /* Entries without tails do not shrink, so they must leave room for the prefix. */
    if (leaf->slots[0].omits_primary) place = MIN(place, leaf->slot_count - leaf->slot_count / 10u);
    if (place == leaf->slot_count) return place; /* ORDERED-INDEX-4 */
    const uint32_t middle = ordered_node_middle(leaf);
    return MAX(place, middle);
}

/* An empty leaf takes no share, because a merge with it need not leave room for the new entry. */
static bool leaf_takes_share(const struct ordered_node *leaf) {
    return leaf->slot_count > 0 &&
           ordered_node_used_bytes(leaf) <= ORDERED_ROOM_BYTES - 5 * ORDERED_ENTRY_BYTES_MAX / 2;
}

/* Plans to give entries of the full leaf that is child `at` to a sibling (ORDERED-INDEX-6). Returns
 * the slot at which to split it, or 0 if no sibling has room. *merge_out gets the child that then
 * merges with its successor. */
static uint32_t leaf_share_slot(const struct ordered_index *index,
                                const struct ordered_node *parent, uint32_t at,
                                uint32_t *merge_out) {
    const struct ordered_node *leaf = node_at(index, ordered_node_child(parent, at));
    if (leaf->next == MEMORY_NONE) return 0;
    if (at > 0 && leaf_takes_share(node_at(index, leaf->previous))) {
        *merge_out = at - 1;
        return ordered_node_slot_after(leaf, ORDERED_ENTRY_BYTES_MAX);
    }
    if (at == parent->slot_count || !leaf_takes_share(node_at(index, leaf->next))) return 0;
    *merge_out = at + 1;
    const uint32_t bytes = ordered_node_entry_bytes(leaf, leaf->prefix_size);
    return ordered_node_slot_after(leaf, bytes - ORDERED_ENTRY_BYTES_MAX) - 1;
}

/* Splits the full leaf that is child `at` of `parent`, to make room for `key`. The parent must have
 * room for the separator (ORDERED-INDEX-2). */
static enum status leaf_split(struct ordered_index *index, struct ordered_node *parent, uint32_t at,
                              struct slice key, enum memory_need need) {
    uint8_t left_bytes[ORDERED_KEY_BYTES_MAX], right_bytes[ORDERED_KEY_BYTES_MAX];
    uint32_t leaf = ordered_node_child(parent, at);
    struct ordered_node *node = node_at(index, leaf);
    struct ordered_point point = ordered_point_of(key, ORDERED_BEFORE);
    const uint32_t place = ordered_node_search(index->memory, node, &point);
    const bool is_short = key.size <= ORDERED_SHORT_BYTES_MAX;
    uint32_t merge_at = 0;
    const uint32_t shared = is_short ? 0 : leaf_share_slot(index, parent, at, &merge_at);
    const uint32_t from = shared != 0 ? shared : leaf_split_slot(node, place);
    /* The space that a prefix saves is useless in a leaf that ascending keys have passed. */
    const bool wants_prefix = !is_short && shared == 0 && from < node->slot_count;
    struct slice left =
        ordered_slot_copy_key(index->memory, node, &node->slots[from - 1], left_bytes);
    struct slice right = key;
    if (from != place)
        right = ordered_slot_copy_key(index->memory, node, &node->slots[from], right_bytes);
    struct ordered_entry separator = {.key = separator_between(left, right)};
    separator.kept_size = (uint32_t)separator.key.size;
    enum status status = entry_take(index, &separator, need);
    if (status != STATUS_OK) return status;
    status = node_take(index, 0, need, &separator.child);
    if (status != STATUS_OK) {
        long_tail_give(index, separator.long_tail, separator.key.size);
        return status;
    }
    ordered_node_set_prefix(index->memory, node_at(index, separator.child),
                            ordered_node_prefix(node));
    ordered_node_move_slots(node, from, node->slot_count - from, node_at(index, separator.child));
    ordered_node_cut(node, from);
    leaf_link_after(index, leaf, separator.child);
    ordered_node_insert(parent, at, &separator);
    if (shared != 0)
        (void)children_merge(index, parent, merge_at, ORDERED_ROOM_BYTES - ORDERED_ENTRY_BYTES_MAX);
    if (!wants_prefix) return STATUS_OK;
    leaf_extend_prefix(index, left, separator.key, FENCE_LOWER);
    leaf_extend_prefix(index, right, separator.key, FENCE_UPPER);
    return STATUS_OK;
}

/* Splits the inner node that is child `at` of `parent`, and moves its middle separator up. The
 * parent must have room for it (ORDERED-INDEX-2). */
static enum status inner_split(struct ordered_index *index, struct ordered_node *parent,
                               uint32_t at, enum memory_need need) {
    uint8_t key_bytes[ORDERED_KEY_BYTES_MAX];
    struct ordered_node *node = node_at(index, ordered_node_child(parent, at));
    CHECK(node->slot_count >= 3);
    uint32_t middle = MIN(ordered_node_middle(node), node->slot_count - 2u), right_handle;
    enum status status = node_take(index, node->level, need, &right_handle);
    if (status != STATUS_OK) return status;
    const struct ordered_slot *slot = &node->slots[middle];
    struct ordered_entry separator = {
        .key = ordered_slot_copy_key(index->memory, node, slot, key_bytes),
        .kept_size = slot->key_size,
        .child = right_handle,
        .long_tail = ordered_slot_long_tail(node, slot),
    };
    struct ordered_node *right = node_at(index, right_handle);
    right->first_child = slot->child;
    ordered_node_move_slots(node, middle + 1, node->slot_count - middle - 1, right);
    ordered_node_cut(node, middle);
    ordered_node_insert(parent, at, &separator);
    CHECK(node->slot_count > 0 && right->slot_count > 0);
    return STATUS_OK;
}

/* Returns whether an insert of `key_size` bytes must split the node before it enters it. */
static bool node_needs_split(const struct ordered_node *node, uint32_t key_size) {
    if (node->level == 0) return !ordered_node_has_room(node, key_size);
    /* An inner node must have room for any separator that a split below may add (ORDERED-INDEX-2).
     */
    return ordered_node_used_bytes(node) + ORDERED_ENTRY_BYTES_MAX > ORDERED_ROOM_BYTES;
}

static enum status child_split(struct ordered_index *index, struct ordered_node *parent,
                               uint32_t at, struct slice key, enum memory_need need) {
    CHECK(!node_needs_split(parent, 0));
    if (parent->level == 1) return leaf_split(index, parent, at, key, need);
    return inner_split(index, parent, at, need);
}

static enum status root_grow(struct ordered_index *index, enum memory_need need) {
    uint32_t root;
    if (index->level_count == ORDERED_LEVEL_MAX) return STATUS_FULL;
    enum status status = node_take(index, index->level_count, need, &root);
    if (status != STATUS_OK) return status;
    if (index->level_count > 0) {
        CHECK(node_at(index, index->root)->level + 1u == index->level_count);
        node_at(index, root)->first_child = index->root;
    }
    index->root = root;
    index->level_count++;
    return STATUS_OK;
}

/* Removes root nodes that have only one child. They result from merges, and from an insert that
 * added a root and then failed to split the old one. */
static void root_shrink(struct ordered_index *index) {
    while (index->level_count > 1) {
        uint32_t root = index->root;
        const struct ordered_node *node = node_at(index, root);
        CHECK(node->level + 1u == index->level_count);
        if (node->slot_count > 0) return;
        index->root = node->first_child;
        index->level_count--;
        node_give(index, root);
    }
}

/* Descends to the leaf for an entry at `point`, and splits full nodes on the way, so that the leaf
 * has room for a key of `key_size` bytes. */
static enum status insert_descend(struct ordered_index *index, const struct ordered_point *point,
                                  uint32_t key_size, enum memory_need need,
                                  struct ordered_node **leaf_out) {
    if (index->root == MEMORY_NONE || node_needs_split(node_at(index, index->root), key_size)) {
        enum status status = root_grow(index, need);
        if (status != STATUS_OK) return status;
    }
    struct ordered_node *node = node_at(index, index->root);
    while (node->level > 0) {
        uint32_t at = ordered_node_search_child(index->memory, node, point);
        struct ordered_node *child = node_at(index, ordered_node_child(node, at));
        if (node_needs_split(child, key_size)) {
            enum status status = child_split(index, node, at, point->key, need);
            if (status != STATUS_OK) return status;
            child = node_at(index, ordered_node_child(node, ordered_node_search_child(
                                                                index->memory, node, point)));
        }
        node = child;
    }
    *leaf_out = node;
    return STATUS_OK;
}

/* Returns the size of the key without a long primary key at its end. An entry ends otherwise if its
 * index has some columns of the primary key among its own. */
static uint32_t key_kept_size(const struct ordered_index *index, struct slice key, uint32_t row) {
    if (key.size <= ORDERED_SHORT_BYTES_MAX) return (uint32_t)key.size;
    const struct slice primary = row_key(row_at(index->memory, row));
    const bool omits = primary.size > ORDERED_SHORT_BYTES_MAX && primary.size <= key.size &&
                       memcmp(key.data + key.size - primary.size, primary.data, primary.size) == 0;
    return (uint32_t)(omits ? key.size - primary.size : key.size);
}

enum status ordered_index_insert(struct ordered_index *index, struct slice key, uint32_t row,
                                 enum memory_need need) {
    CHECK(row != MEMORY_NONE);
    if (key.size > ORDERED_KEY_BYTES_MAX) return STATUS_TOO_LARGE;
    struct ordered_entry entry = {
        .key = key, .kept_size = key_kept_size(index, key, row), .child = row};
    enum status status = entry_take(index, &entry, need);
    if (status != STATUS_OK) return status;
    struct ordered_node *leaf = NULL;
    const struct ordered_point point = ordered_point_of(key, ORDERED_BEFORE);
    status = insert_descend(index, &point, entry.kept_size, need, &leaf);
    if (status == STATUS_OK) {
        uint32_t at = ordered_node_search(index->memory, leaf, &point);
        bool is_there = at < leaf->slot_count &&
                        ordered_slot_equals(index->memory, leaf, &leaf->slots[at], key);
        if (is_there) CHECK(leaf->slots[at].child == row);
        if (!is_there) {
            ordered_node_insert(leaf, at, &entry);
            if (index->may_have_gaps && !PLANTED(INSERT_CLOSES_GAP))
                leaf->slots[at].follows_gap = gap_precedes(index, leaf, at + 1);
            index->entry_count++;
            return STATUS_OK;
        }
        status = STATUS_DUPLICATE;
    }
    long_tail_give(index, entry.long_tail, entry.kept_size);
    root_shrink(index);
    return status;
}

/* ---- remove ---- */

/* Merges underfull nodes with their siblings, from the leaf upward. */
static void path_merge(struct ordered_index *index, const struct path *path) {
    uint32_t node = path->leaf;
    for (uint32_t depth = path->depth; depth-- > 0;) {
        if (ordered_node_used_bytes(node_at(index, node)) >= ORDERED_MERGE_BYTES_BELOW) return;
        struct ordered_node *parent = node_at(index, path->nodes[depth]);
        uint32_t at = path->at[depth];
        CHECK(ordered_node_child(parent, at) == node);
        bool merged =
            at < parent->slot_count && children_merge(index, parent, at, ORDERED_MERGED_BYTES_MAX);
        if (at > 0) merged |= children_merge(index, parent, at - 1, ORDERED_MERGED_BYTES_MAX);
        if (!merged) return;
        node = path->nodes[depth];
    }
    root_shrink(index);
}

enum removal { REMOVAL_FINAL, REMOVAL_LEAVES_GAP };

static enum status entry_remove(struct ordered_index *index, struct slice key,
                                enum removal removal) {
    if (index->root == MEMORY_NONE || key.size > ORDERED_KEY_BYTES_MAX) return STATUS_NOT_FOUND;
    struct ordered_point point = ordered_point_of(key, ORDERED_BEFORE);
    struct path path;
    path_find(index, &point, &path);
    struct ordered_node *leaf = node_at(index, path.leaf);
    uint32_t at = ordered_node_search(index->memory, leaf, &point);
    const bool is_there =
        at < leaf->slot_count && ordered_slot_equals(index->memory, leaf, &leaf->slots[at], key);
    const bool passes_gap = is_there && leaf->slots[at].follows_gap && !PLANTED(REMOVAL_LOSES_GAP);
    if (removal == REMOVAL_LEAVES_GAP || passes_gap) gap_open(index, leaf, at + is_there);
    if (!is_there) return STATUS_NOT_FOUND;
    CHECK(index->entry_count > 0);
    long_tail_give(index, ordered_slot_long_tail(leaf, &leaf->slots[at]), leaf->slots[at].key_size);
    ordered_node_remove_slot(leaf, at);
    index->entry_count--;
    path_merge(index, &path);
    return STATUS_OK;
}

enum status ordered_index_remove(struct ordered_index *index, struct slice key) {
    return entry_remove(index, key, REMOVAL_FINAL);
}

void ordered_index_evict(struct ordered_index *index, struct slice key) {
    if (index->root == MEMORY_NONE) ordered_index_open_gap(index);
    (void)entry_remove(index, key, PLANTED(EVICT_WITHOUT_GAP) ? REMOVAL_FINAL : REMOVAL_LEAVES_GAP);
}

/* Frees the leftmost leaf, and the inner nodes that have no child left afterwards. */
static void drop_first_leaf(struct ordered_index *index) {
    uint32_t parents[ORDERED_LEVEL_MAX], depth = 0, at = index->root;
    while (node_at(index, at)->level > 0) {
        CHECK(depth < ORDERED_LEVEL_MAX);
        parents[depth++] = at;
        at = node_at(index, at)->first_child;
    }
    const struct ordered_node *leaf = node_at(index, at);
    for (uint32_t i = 0; i < leaf->slot_count; i++)
        long_tail_give(index, ordered_slot_long_tail(leaf, &leaf->slots[i]),
                       leaf->slots[i].key_size);
    node_give(index, at);
    while (depth > 0) {
        at = parents[--depth];
        struct ordered_node *parent = node_at(index, at);
        if (parent->slot_count > 0) {
            long_tail_give(index, ordered_slot_long_tail(parent, &parent->slots[0]),
                           parent->slots[0].key_size);
            parent->first_child = parent->slots[0].child;
            ordered_node_remove_slot(parent, 0);
            return;
        }
        node_give(index, at);
    }
    ordered_index_open(index, index->memory);
}

bool ordered_index_empty(struct ordered_index *index, uint32_t budget) {
    CHECK(budget > 0);
    for (; index->root != MEMORY_NONE && budget > 0; budget--) drop_first_leaf(index);
    if (index->root != MEMORY_NONE) return false;
    CHECK(index->node_count == 0 && index->long_key_bytes == 0);
    return true;
}

/* ---- compaction of memory ---- */

static void long_tail_move(struct ordered_index *index, struct ordered_node *node,
                           const struct ordered_slot *slot) {
    if (!ordered_tail_is_long(slot->key_size)) return;
    store_le32((uint8_t *)node + slot->tail,
               memory_move(index->memory, ordered_slot_long_tail(node, slot),
                           slot->key_size - (size_t)ORDERED_ABBREVIATED_BYTES));
}

bool ordered_index_compact(struct ordered_index *index, struct buffer *resume) {
    if (index->root == MEMORY_NONE) return false;
    const struct ordered_point point = ordered_point_of(buffer_slice(resume), ORDERED_BEFORE);
    struct path path;
    path_find(index, &point, &path);
    uint32_t *link = &index->root;
    for (uint32_t depth = 0; depth < path.depth; depth++) {
        path.nodes[depth] = *link = memory_move(index->memory, *link, ORDERED_NODE_BYTES);
        struct ordered_node *node = node_at(index, *link);
        link = path.at[depth] == 0 ? &node->first_child : &node->slots[path.at[depth] - 1].child;
    }
    *link = memory_move(index->memory, *link, ORDERED_NODE_BYTES);
    struct ordered_node *leaf = node_at(index, *link);
    if (leaf->previous != MEMORY_NONE) node_at(index, leaf->previous)->next = *link;
    if (leaf->next != MEMORY_NONE) node_at(index, leaf->next)->previous = *link;
    for (uint32_t i = 0; index->long_key_bytes > 0 && i < leaf->slot_count; i++)
        long_tail_move(index, leaf, &leaf->slots[i]);
    /* Each separator is the upper bound of exactly one leaf. */
    const struct ordered_slot *fence = NULL;
    struct ordered_node *above = path_fence(index, &path, FENCE_UPPER, &fence);
    if (above == NULL) return false;
    long_tail_move(index, above, fence);
    resume->size = 0;
    slot_append_key(index->memory, above, fence, resume);
    return true;
}
