/* ordered_node.c: a slotted B+ tree node with abbreviated keys.
 *
 *     node, 1024 bytes:  | header 32 | slot | slot | ... ->   free   <- ... | tail | tail |
 *     slot, 16 bytes:    | abbreviated key 8 | row or child 4 | key size 2 | tail offset 2 |
 *     inner node:        first_child | slot: separator, child | slot: separator, child | ...
 *
 * The abbreviated key is the key's first 8 bytes as a big-endian number, so most comparisons need
 * only two integers. Graefe and Larson call this a poor man's normalized key ("B-Tree Indexes and
 * CPU Caches", ICDE 2001). The tail is the rest of the key. A tail of up to 88 bytes is stored in
 * the node. A longer one is allocated separately, and the node holds its handle. A node thus holds
 * at least 9 entries, and 62 if the keys have at most 8 bytes.
 *
 *   - If two keys have equal abbreviated keys and one is shorter than 8 bytes, the shorter key is a
 *     prefix of the other.
 *   (ORDERED-NODE-1) heap_dead counts the bytes of removed tails. Space checks count them as free,
 *       because compaction can reclaim them.
 *   - change_count increases with every change to the node's slots.
 */
#include "storage/rows/ordered_node.h"

/* ---- keys in slots ---- */

uint64_t ordered_abbreviate(struct slice key, uint8_t filler) {
    uint64_t fillers = filler * UINT64_C(0x0101010101010101);
    return slice_abbreviate(key) |
           (key.size >= ORDERED_ABBREVIATED_BYTES ? 0 : fillers >> 8 * key.size);
}

uint32_t ordered_tail_bytes(size_t key_size) {
    if (key_size <= ORDERED_ABBREVIATED_BYTES) return 0;
    size_t tail = key_size - ORDERED_ABBREVIATED_BYTES;
    return tail <= ORDERED_TAIL_INLINE_BYTES_MAX ? (uint32_t)tail : (uint32_t)sizeof(uint32_t);
}

bool ordered_tail_is_long(size_t key_size) {
    return key_size > ORDERED_ABBREVIATED_BYTES + ORDERED_TAIL_INLINE_BYTES_MAX;
}

uint32_t ordered_slot_long_tail(const struct ordered_node *node, const struct ordered_slot *slot) {
    if (!ordered_tail_is_long(slot->key_size)) return MEMORY_NONE;
    return load_le32((const uint8_t *)node + slot->tail);
}

struct slice ordered_slot_tail(const struct memory *memory, const struct ordered_node *node,
                               const struct ordered_slot *slot) {
    if (slot->key_size <= ORDERED_ABBREVIATED_BYTES) return SLICE_EMPTY;
    const uint8_t *bytes = (const uint8_t *)node + slot->tail;
    if (ordered_tail_is_long(slot->key_size)) bytes = memory_at(memory, load_le32(bytes));
    return slice_of(bytes, slot->key_size - (size_t)ORDERED_ABBREVIATED_BYTES);
}

struct slice ordered_slot_copy_key(const struct memory *memory, const struct ordered_node *node,
                                   const struct ordered_slot *slot, uint8_t *bytes) {
    uint8_t abbreviated[ORDERED_ABBREVIATED_BYTES];
    store_be64(abbreviated, slot->abbreviated);
    if (slot->key_size > 0)
        memcpy(bytes, abbreviated, MIN((size_t)slot->key_size, sizeof(abbreviated)));
    struct slice tail = ordered_slot_tail(memory, node, slot);
    if (tail.size > 0) memcpy(bytes + ORDERED_ABBREVIATED_BYTES, tail.data, tail.size);
    return slice_of(bytes, slot->key_size);
}

/* `key` may come from a request and be longer than any stored key. The resulting position still
 * compares correctly with stored keys. */
struct ordered_point ordered_point_of(struct slice key, enum ordered_side side) {
    struct ordered_point point = {.key = key, .side = side};
    point.abbreviated_low = ordered_abbreviate(key, 0);
    point.abbreviated_high =
        side == ORDERED_AFTER_PREFIX ? ordered_abbreviate(key, 0xff) : point.abbreviated_low;
    CHECK(point.abbreviated_low <= point.abbreviated_high);
    return point;
}

bool ordered_slot_is_left_by_tail(const struct memory *memory, const struct ordered_node *node,
                                  const struct ordered_slot *slot,
                                  const struct ordered_point *point) {
    size_t size = slot->key_size;
    if (size > ORDERED_ABBREVIATED_BYTES && point->key.size > ORDERED_ABBREVIATED_BYTES) {
        struct slice tail = ordered_slot_tail(memory, node, slot);
        size_t common = MIN(tail.size, point->key.size - ORDERED_ABBREVIATED_BYTES);
        int order = memcmp(tail.data, point->key.data + ORDERED_ABBREVIATED_BYTES, common);
        if (order != 0) return order < 0;
    }
    /* The common bytes are equal, so one key is a prefix of the other. */
    if (size < point->key.size) return true;
    switch (point->side) {
    case ORDERED_BEFORE: return false;
    case ORDERED_AFTER: return size == point->key.size;
    case ORDERED_AFTER_PREFIX: return true;
    }
    UNREACHABLE();
}

/* Returns how many slots have a smaller abbreviated key. The binary search is branch-free, because
 * a branch would be mispredicted half of the time (Khuong and Morin, "Array Layouts for
 * Comparison-Based Searching", ACM JEA 2017). */
static uint32_t count_abbreviated_below(const struct ordered_node *node, uint64_t abbreviated) {
    uint32_t low = 0;
    bool is_behind_all =
        node->slot_count == 0 || node->slots[node->slot_count - 1].abbreviated < abbreviated;
    if (is_behind_all) return node->slot_count; /* ascending inserts make this branch predictable */
    for (uint32_t count = node->slot_count; count > 1; count -= count / 2)
        low += count / 2 & -(uint32_t)(node->slots[low + count / 2 - 1].abbreviated < abbreviated);
    return low + (node->slots[low].abbreviated < abbreviated);
}

/* Searches by the first 8 bytes of the keys (the abbreviated keys), and compares the remaining
 * bytes only among the slots that tie. */
uint32_t ordered_node_search(const struct memory *memory, const struct ordered_node *node,
                             const struct ordered_point *point) {
    CHECK(node->slot_count <= ORDERED_ROOM_BYTES / ORDERED_SLOT_BYTES);
    uint32_t low = count_abbreviated_below(node, point->abbreviated_low), high = node->slot_count;
    if (low == high || node->slots[low].abbreviated > point->abbreviated_high) return low;
    if (low + 1 < high && node->slots[low + 1].abbreviated > point->abbreviated_high)
        high = low + 1;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (ordered_slot_is_left(memory, node, &node->slots[middle], point))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* A key that equals a separator belongs to the child on the separator's right (ORDERED-INDEX-1). */
uint32_t ordered_node_search_child(const struct memory *memory, const struct ordered_node *node,
                                   const struct ordered_point *point) {
    uint32_t at = ordered_node_search(memory, node, point);
    if (point->side != ORDERED_BEFORE || at == node->slot_count) return at;
    const struct ordered_slot *slot = &node->slots[at];
    if (slot->abbreviated != point->abbreviated_low || slot->key_size != point->key.size) return at;
    struct slice tail = ordered_slot_tail(memory, node, slot);
    bool is_equal = tail.size == 0 ||
                    memcmp(tail.data, point->key.data + ORDERED_ABBREVIATED_BYTES, tail.size) == 0;
    return is_equal ? at + 1 : at;
}

uint32_t ordered_node_child(const struct ordered_node *node, uint32_t at) {
    CHECK(node->level > 0);
    CHECK(at <= node->slot_count);
    return at == 0 ? node->first_child : node->slots[at - 1].child;
}

/* ---- space in a node ---- */

uint32_t ordered_node_used_bytes(const struct ordered_node *node) {
    return (uint32_t)node->slot_count * ORDERED_SLOT_BYTES +
           (ORDERED_NODE_BYTES - node->heap_from) - node->heap_dead;
}

bool ordered_node_has_room(const struct ordered_node *node, size_t key_size) {
    CHECK(ordered_node_used_bytes(node) <= ORDERED_ROOM_BYTES);
    return ordered_node_used_bytes(node) + ORDERED_SLOT_BYTES + ordered_tail_bytes(key_size) <=
           ORDERED_ROOM_BYTES;
}

uint16_t ordered_node_push_heap(struct ordered_node *node, const void *bytes, size_t size) {
    CHECK(ORDERED_HEADER_BYTES + (size_t)node->slot_count * ORDERED_SLOT_BYTES + size <=
          node->heap_from);
    node->heap_from = (uint16_t)(node->heap_from - size);
    memcpy((uint8_t *)node + node->heap_from, bytes, size);
    return node->heap_from;
}

void ordered_node_append_slot(struct ordered_node *to, const struct ordered_node *from,
                              const struct ordered_slot *slot) {
    CHECK(from->level == to->level);
    struct ordered_slot copy = *slot;
    uint32_t size = ordered_tail_bytes(slot->key_size);
    to->slot_count++;
    if (size > 0) copy.tail = ordered_node_push_heap(to, (const uint8_t *)from + slot->tail, size);
    to->slots[to->slot_count - 1] = copy;
}

void ordered_node_compact(struct ordered_node *node) {
    _Alignas(struct ordered_node) uint8_t bytes[ORDERED_NODE_BYTES];
    memcpy(bytes, node, ORDERED_NODE_BYTES);
    const struct ordered_node *old = (const struct ordered_node *)(const void *)bytes;
    node->slot_count = 0;
    node->heap_from = ORDERED_NODE_BYTES;
    node->heap_dead = 0;
    for (uint32_t i = 0; i < old->slot_count; i++)
        ordered_node_append_slot(node, old, &old->slots[i]);
    CHECK(node->slot_count == old->slot_count);
}

void ordered_node_insert(struct ordered_node *node, uint32_t at,
                         const struct ordered_entry *entry) {
    CHECK(at <= node->slot_count);
    CHECK(ordered_node_has_room(node, entry->key.size));
    uint32_t heap_bytes = ordered_tail_bytes(entry->key.size);
    if (ORDERED_HEADER_BYTES + (node->slot_count + 1u) * ORDERED_SLOT_BYTES + heap_bytes >
        node->heap_from)
        ordered_node_compact(node);
    struct ordered_slot slot = {ordered_abbreviate(entry->key, 0), entry->child,
                                (uint16_t)entry->key.size, 0};
    node->slot_count++;
    if (entry->long_tail != MEMORY_NONE)
        slot.tail = ordered_node_push_heap(node, &entry->long_tail, sizeof(entry->long_tail));
    else if (heap_bytes > 0)
        slot.tail =
            ordered_node_push_heap(node, entry->key.data + ORDERED_ABBREVIATED_BYTES, heap_bytes);
    memmove(&node->slots[at + 1], &node->slots[at],
            (node->slot_count - 1u - at) * sizeof(struct ordered_slot));
    node->slots[at] = slot;
    node->change_count++;
}

void ordered_node_remove_slot(struct ordered_node *node, uint32_t at) {
    CHECK(at < node->slot_count);
    node->heap_dead = (uint16_t)(node->heap_dead + ordered_tail_bytes(node->slots[at].key_size));
    node->slot_count--;
    memmove(&node->slots[at], &node->slots[at + 1],
            (size_t)(node->slot_count - at) * sizeof(struct ordered_slot));
    if (node->slot_count == 0) {
        node->heap_from = ORDERED_NODE_BYTES;
        node->heap_dead = 0;
    }
    node->change_count++;
}

void ordered_node_cut(struct ordered_node *node, uint32_t count) {
    CHECK(count <= node->slot_count);
    for (uint32_t i = count; i < node->slot_count; i++)
        node->heap_dead = (uint16_t)(node->heap_dead + ordered_tail_bytes(node->slots[i].key_size));
    node->slot_count = (uint16_t)count;
    node->change_count++;
    ordered_node_compact(node);
}

bool ordered_slot_equals(const struct memory *memory, const struct ordered_node *node,
                         const struct ordered_slot *slot, struct slice key) {
    if (slot->key_size != key.size || slot->abbreviated != ordered_abbreviate(key, 0)) return false;
    struct slice tail = ordered_slot_tail(memory, node, slot);
    return tail.size == 0 ||
           memcmp(tail.data, key.data + ORDERED_ABBREVIATED_BYTES, tail.size) == 0;
}

uint32_t ordered_node_middle(const struct ordered_node *node) {
    uint32_t bytes = 0, half = ordered_node_used_bytes(node) / 2, at = 0;
    CHECK(node->slot_count >= 2);
    while (bytes < half)
        bytes += ORDERED_SLOT_BYTES + ordered_tail_bytes(node->slots[at++].key_size);
    return MAX(1, MIN(at, node->slot_count - 1u));
}

void ordered_node_move_slots(struct ordered_node *from, uint32_t at, uint32_t count,
                             struct ordered_node *to) {
    CHECK(at + count <= from->slot_count);
    for (uint32_t i = at; i < at + count; i++) ordered_node_append_slot(to, from, &from->slots[i]);
    to->change_count++;
}
