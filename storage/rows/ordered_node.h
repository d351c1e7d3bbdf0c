/* storage/rows/ordered_node.h: the layout of one B+ tree node, used by ordered_index.c.
 *
 * A key consists of the node's prefix, an abbreviated key with the next 8 bytes as a number, a
 * tail, and possibly the primary key in the row's anchor. ordered_node.c has a picture.
 */
#ifndef STORAGE_ROWS_ORDERED_NODE_H
#define STORAGE_ROWS_ORDERED_NODE_H

#include "storage/rows/ordered_index.h"

enum {
    ORDERED_NODE_BYTES = 1024,
    ORDERED_ABBREVIATED_BYTES = 8,
    ORDERED_TAIL_INLINE_BYTES_MAX = 88,
    ORDERED_PREFIX_BYTES_MAX = 88,
    /* A short key, such as two nullable BIGINT values, is stored for speed instead of space. It
     * gets no prefix, and a short primary key is repeated in the leaf. */
    ORDERED_SHORT_BYTES_MAX = 18,
    ORDERED_SLOT_BYTES = 16,
    ORDERED_ENTRY_BYTES_MAX = ORDERED_SLOT_BYTES + ORDERED_TAIL_INLINE_BYTES_MAX,
    ORDERED_HEADER_BYTES = 32,
    ORDERED_ROOM_BYTES = ORDERED_NODE_BYTES - ORDERED_HEADER_BYTES,
    ORDERED_MERGE_BYTES_BELOW = ORDERED_ROOM_BYTES / 4,
    ORDERED_MERGED_BYTES_MAX = ORDERED_ROOM_BYTES / 4 * 3,
};

struct ordered_slot {
    uint64_t abbreviated;
    uint32_t child;    /* handle of the child node, or of the row in a leaf */
    uint16_t key_size; /* includes the node's prefix, but not an omitted primary key */
    /* The offset in the node of the key's tail. A long tail is allocated separately, and its handle
     * is stored at this offset instead. */
    uint16_t tail : 14;
    bool omits_primary : 1; /* the key continues with the primary key of the row `child` */
    bool follows_gap : 1;   /* the files may have cold entries right before this one (L5) */
};
static_assert(sizeof(struct ordered_slot) == ORDERED_SLOT_BYTES, "four slots fit in a cache line");

struct ordered_node {
    uint32_t prefix_size; /* the bytes that all keys share, which lie at the node's end */
    uint16_t slot_count;
    uint16_t level; /* 0 for a leaf */
    /* The offset of the node's heap, which holds the prefix and the tails. The heap grows
     * downward from the node's end. */
    uint16_t heap_from;
    uint16_t heap_dead; /* heap bytes of removed keys, which compaction reclaims (ORDERED-NODE-1) */
    uint32_t first_child;    /* in an inner node: the child for keys below the first separator */
    uint32_t next, previous; /* in a leaf: the neighbouring leaves */
    uint32_t unused[2];
    struct ordered_slot slots[];
};
static_assert(sizeof(struct ordered_node) == ORDERED_HEADER_BYTES,
              "slots begin at half a cache line");
static_assert(ORDERED_KEY_BYTES_MAX <= UINT16_MAX, "key sizes are 16 bits");
static_assert(ORDERED_ROOM_BYTES / 2 - ORDERED_ENTRY_BYTES_MAX >=
                  ORDERED_ENTRY_BYTES_MAX + ORDERED_PREFIX_BYTES_MAX,
              "a node has room for an entry after a split");

/* An entry that is about to be inserted into a node. */
struct ordered_entry {
    struct slice key;
    uint32_t kept_size; /* the size of `key` without a primary key that the leaf omits */
    uint32_t child;
    /* For a long key, the handle of its separately allocated tail (the bytes after the first 8).
     * Otherwise MEMORY_NONE. */
    uint32_t long_tail;
};

static inline bool ordered_tail_is_long(size_t key_size) {
    return key_size > ORDERED_ABBREVIATED_BYTES + ORDERED_TAIL_INLINE_BYTES_MAX;
}
/* Returns how many bytes of the heap a key needs in a node whose prefix has `prefix_size` bytes. */
static inline uint32_t ordered_tail_bytes(uint32_t key_size, uint32_t prefix_size) {
    const uint32_t from = prefix_size + ORDERED_ABBREVIATED_BYTES;
    if (key_size <= from) return 0;
    return ordered_tail_is_long(key_size) ? (uint32_t)sizeof(uint32_t) : key_size - from;
}
static_assert(ORDERED_PREFIX_BYTES_MAX <= ORDERED_TAIL_INLINE_BYTES_MAX,
              "a long key always has a tail");
static inline struct slice ordered_node_prefix(const struct ordered_node *node) {
    return (struct slice){(const uint8_t *)node + ORDERED_NODE_BYTES - node->prefix_size,
                          node->prefix_size};
}
/* Returns `point` without the node's prefix, so that it compares with the node's slots. The point
 * may lie outside of the node's range. */
struct ordered_point ordered_node_point(const struct ordered_node *node,
                                        const struct ordered_point *point);
/* Returns the handle of the separate allocation that holds a long key's tail (its bytes after the
 * first 8), or MEMORY_NONE if the slot's key is short. */
uint32_t ordered_slot_long_tail(const struct ordered_node *node, const struct ordered_slot *slot);
size_t ordered_slot_key_size(const struct memory *memory, const struct ordered_slot *slot);
/* Copies the slot's whole key into `bytes`, which must have room for it, and returns it. */
struct slice ordered_slot_copy_key(const struct memory *memory, const struct ordered_node *node,
                                   const struct ordered_slot *slot, uint8_t *bytes);
/* These return whether the slot's key lies before `point`, which comes from ordered_node_point. The
 * first is for the case that the abbreviated keys do not decide it. */
bool ordered_slot_is_left_by_tail(const struct memory *memory, const struct ordered_node *node,
                                  const struct ordered_slot *slot,
                                  const struct ordered_point *point);
static inline bool ordered_slot_is_left(const struct memory *memory,
                                        const struct ordered_node *node,
                                        const struct ordered_slot *slot,
                                        const struct ordered_point *point) {
    if (slot->abbreviated < point->abbreviated_low) return true;
    if (slot->abbreviated > point->abbreviated_high) return false;
    return ordered_slot_is_left_by_tail(memory, node, slot, point);
}
/* Returns the number of slots whose key lies before `point`, which must be in the node's range. */
uint32_t ordered_node_search(const struct memory *memory, const struct ordered_node *node,
                             const struct ordered_point *point);
/* Returns the number of the inner node's child that contains the point. Child 0 is first_child. */
uint32_t ordered_node_search_child(const struct memory *memory, const struct ordered_node *node,
                                   const struct ordered_point *point);
uint32_t ordered_node_child(const struct ordered_node *node, uint32_t at);
/* Returns the bytes that the node's slots and keys use, not counting removed keys. It is at most
 * ORDERED_ROOM_BYTES. */
uint32_t ordered_node_used_bytes(const struct ordered_node *node);
bool ordered_node_has_room(const struct ordered_node *node, uint32_t key_size);
/* Returns the bytes that the slots and tails would use with a prefix of this size. */
uint32_t ordered_node_entry_bytes(const struct ordered_node *node, uint32_t prefix_size);
/* Encodes a leaf anew for a prefix that all of its keys have. The result must fit. */
void ordered_node_set_prefix(const struct memory *memory, struct ordered_node *node,
                             struct slice prefix);
/* Appends a copy of a slot of `from`. Both nodes must have the same prefix. */
void ordered_node_append_slot(struct ordered_node *to, const struct ordered_node *from,
                              const struct ordered_slot *slot);
void ordered_node_compact(struct ordered_node *node);
/* Inserts an entry as slot `at`. The node must have room. For a long key, the node takes ownership
 * of the separate allocation in entry->long_tail. */
void ordered_node_insert(struct ordered_node *node, uint32_t at, const struct ordered_entry *entry);
/* Removes slot `at`. If its key is long and has a separate allocation (ordered_slot_long_tail), the
 * caller becomes the owner of that. */
void ordered_node_remove_slot(struct ordered_node *node, uint32_t at);
/* Truncates the node to its first `count` slots. It does not free the separate allocations of long
 * keys. */
void ordered_node_cut(struct ordered_node *node, uint32_t count);
/* Returns whether the slot has this key, which must begin with the node's prefix. */
bool ordered_slot_equals(const struct memory *memory, const struct ordered_node *node,
                         const struct ordered_slot *slot, struct slice key);
/* Returns the first slot that has at least `bytes` of entries before it, but leaves a slot on each
 * side. */
uint32_t ordered_node_slot_after(const struct ordered_node *node, uint32_t bytes);
/* Returns the slot at which to split the node into halves of about equal bytes. */
static inline uint32_t ordered_node_middle(const struct ordered_node *node) {
    return ordered_node_slot_after(node, ordered_node_entry_bytes(node, node->prefix_size) / 2);
}
/* Appends `count` slots of `from`, starting at `at`, to a node with the same prefix. The caller
 * must then remove them from `from`. */
void ordered_node_move_slots(struct ordered_node *from, uint32_t at, uint32_t count,
                             struct ordered_node *to);

#endif
