/* ordered_node.c: a slotted B+ tree node with abbreviated keys.
 *
 *     node, 1024 bytes:  | header 32 | slot | slot | ... ->   free   <- ... | tail | prefix |
 *     slot, 16 bytes:    | abbreviated key 8 | row or child 4 | key size 2 | tail offset, flags 2 |
 *     key:               | prefix | abbreviated key 8 | tail | primary key in the anchor |
 *     inner node:        first_child | slot: separator, child | slot: separator, child | ...
 *
 * The abbreviated key is the first 8 bytes after the prefix as a big-endian number, so most
 * comparisons need only two integers. Graefe and Larson call this a poor man's normalized key
 * ("B-Tree Indexes and CPU Caches", ICDE 2001). The tail is the rest of the key. A key of up to 96
 * bytes has it in the node. A longer key has all but its first 8 bytes in a separate allocation,
 * and the node holds its handle. A node thus holds at least 9 entries, and 62 if the keys have no
 * tails.
 *
 * A leaf omits a long primary key at the end of an entry, and reads it from the row's anchor when
 * the other bytes tie. The abbreviated key is always complete, so it may repeat some of those
 * bytes. This resembles the partial keys of Bohannon, McIlroy and Rastogi ("Main-Memory Index
 * Structures with Fixed-Size Partial Keys", SIGMOD 2001).
 *
 *   - If two keys have equal abbreviated keys and one is shorter than 8 bytes, the shorter key is a
 *     prefix of the other.
 *   (ORDERED-NODE-1) heap_dead counts the bytes of removed tails. Space checks count them as free,
 *       because compaction can reclaim them.
 *   - A separate allocation does not depend on the prefix, so a new prefix needs no memory.
 */
#include "storage/rows/ordered_node.h"

#include "storage/rows/version.h"

/* ---- keys in slots ---- */

/* Returns the first 8 bytes as a big-endian number. A shorter key is padded with `filler`. */
static uint64_t ordered_abbreviate(struct slice key, uint8_t filler) {
    uint64_t fillers = filler * UINT64_C(0x0101010101010101);
    return slice_abbreviate(key) |
           (key.size >= ORDERED_ABBREVIATED_BYTES ? 0 : fillers >> 8 * key.size);
}

static inline struct slice key_after(struct slice key, size_t size) {
    return size >= key.size ? SLICE_EMPTY : (struct slice){key.data + size, key.size - size};
}

static uint32_t slot_heap_bytes(const struct ordered_node *node, const struct ordered_slot *slot) {
    return ordered_tail_bytes(slot->key_size, node->prefix_size);
}

uint32_t ordered_slot_long_tail(const struct ordered_node *node, const struct ordered_slot *slot) {
    if (!ordered_tail_is_long(slot->key_size)) return MEMORY_NONE;
    return load_le32((const uint8_t *)node + slot->tail);
}

static inline struct slice slot_tail(const struct memory *memory, const struct ordered_node *node,
                                     const struct ordered_slot *slot) {
    const size_t from = node->prefix_size + ORDERED_ABBREVIATED_BYTES;
    if (slot->key_size <= from) return SLICE_EMPTY;
    const uint8_t *bytes = (const uint8_t *)node + slot->tail;
    if (ordered_tail_is_long(slot->key_size))
        bytes = (const uint8_t *)memory_at(memory, load_le32(bytes)) + node->prefix_size;
    return (struct slice){bytes, slot->key_size - from};
}

size_t ordered_slot_key_size(const struct memory *memory, const struct ordered_slot *slot) {
    return slot->key_size + (slot->omits_primary ? row_key(row_at(memory, slot->child)).size : 0);
}

struct slice ordered_slot_copy_key(const struct memory *memory, const struct ordered_node *node,
                                   const struct ordered_slot *slot, uint8_t *bytes) {
    const struct slice prefix = ordered_node_prefix(node), tail = slot_tail(memory, node, slot);
    uint8_t abbreviated[ORDERED_ABBREVIATED_BYTES];
    store_be64(abbreviated, slot->abbreviated);
    if (prefix.size > 0) memcpy(bytes, prefix.data, prefix.size);
    if (slot->key_size > prefix.size)
        memcpy(bytes + prefix.size, abbreviated,
               MIN(slot->key_size - prefix.size, sizeof(abbreviated)));
    if (tail.size > 0) memcpy(bytes + slot->key_size - tail.size, tail.data, tail.size);
    if (!slot->omits_primary) return slice_of(bytes, slot->key_size);
    const struct slice primary = row_key(row_at(memory, slot->child));
    memcpy(bytes + slot->key_size, primary.data, primary.size);
    return slice_of(bytes, slot->key_size + primary.size);
}

__attribute__((always_inline)) static inline int compare_common(struct slice a, struct slice b) {
    const size_t size = MIN(a.size, b.size);
    if (size > sizeof(uint64_t)) return memcmp(a.data, b.data, size);
    const uint64_t left = slice_abbreviate((struct slice){a.data, size}),
                   right = slice_abbreviate((struct slice){b.data, size});
    return left == right ? 0 : left < right ? -1 : 1;
}

/* Compares the omitted bytes with the end of a key. It is not inlined, so that short keys do not
 * pay for it. */
__attribute__((noinline)) static int slot_compare_omitted(const struct memory *memory,
                                                          const struct ordered_node *node,
                                                          const struct ordered_slot *slot,
                                                          struct slice rest) {
    const size_t from = node->prefix_size + ORDERED_ABBREVIATED_BYTES;
    const size_t repeated_size = from - MIN(from, (size_t)slot->key_size);
    return compare_common(key_after(row_key(row_at(memory, slot->child)), repeated_size), rest);
}

/* Compares the bytes after the abbreviated keys, as far as both keys reach. `key` has no prefix. */
__attribute__((always_inline)) static inline int slot_compare_rest(const struct memory *memory,
                                                                   const struct ordered_node *node,
                                                                   const struct ordered_slot *slot,
                                                                   struct slice key) {
    if (key.size <= ORDERED_ABBREVIATED_BYTES) return 0;
    const struct slice tail = slot_tail(memory, node, slot),
                       rest = key_after(key, ORDERED_ABBREVIATED_BYTES);
    const int order = compare_common(tail, rest);
    if (order != 0 || !slot->omits_primary || rest.size <= tail.size) return order;
    return slot_compare_omitted(memory, node, slot, key_after(rest, tail.size));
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

struct ordered_point ordered_node_point(const struct ordered_node *node,
                                        const struct ordered_point *point) {
    const struct slice prefix = ordered_node_prefix(node);
    const int order = compare_common(point->key, prefix);
    if (order == 0 && point->key.size >= prefix.size)
        return ordered_point_of(key_after(point->key, prefix.size), point->side);
    const bool is_after_all = order == 0 ? point->side == ORDERED_AFTER_PREFIX : order > 0;
    return ordered_point_of(SLICE_EMPTY, is_after_all ? ORDERED_AFTER_PREFIX : ORDERED_BEFORE);
}

bool ordered_slot_is_left_by_tail(const struct memory *memory, const struct ordered_node *node,
                                  const struct ordered_slot *slot,
                                  const struct ordered_point *point) {
    const int order = slot_compare_rest(memory, node, slot, point->key);
    if (order != 0) return order < 0;
    /* The common bytes are equal, so one key is a prefix of the other. */
    if (point->side == ORDERED_AFTER_PREFIX) return true;
    const size_t size_end = node->prefix_size + point->key.size + (point->side == ORDERED_AFTER);
    return slot->key_size < size_end && ordered_slot_key_size(memory, slot) < size_end;
}

enum { SLOTS_PER_LINE = 64 / ORDERED_SLOT_BYTES }; /* of the processor's cache */

/* Returns how many slots have a smaller abbreviated key. The binary search is branch-free, because
 * a branch would be mispredicted half of the time (Khuong and Morin, "Array Layouts for
 * Comparison-Based Searching", ACM JEA 2017). */
static inline uint32_t count_abbreviated_below(const struct ordered_node *node,
                                               uint64_t abbreviated) {
    uint32_t low = 0;
    bool is_behind_all =
        node->slot_count == 0 || node->slots[node->slot_count - 1].abbreviated < abbreviated;
    if (is_behind_all) return node->slot_count; /* ascending inserts make this branch predictable */
    /* The probes depend on each other, so their cache misses would not overlap otherwise. */
    for (uint32_t at = 0; at < node->slot_count; at += SLOTS_PER_LINE)
        __builtin_prefetch(&node->slots[at]);
    for (uint32_t count = node->slot_count; count > 1; count -= count / 2)
        low += count / 2 & -(uint32_t)(node->slots[low + count / 2 - 1].abbreviated < abbreviated);
    return low + (node->slots[low].abbreviated < abbreviated);
}

/* Searches by the abbreviated keys, and compares the remaining
 * bytes only among the slots that tie. */
__attribute__((always_inline)) static inline uint32_t
slots_search(const struct memory *memory, const struct ordered_node *node,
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

uint32_t ordered_node_search(const struct memory *memory, const struct ordered_node *node,
                             const struct ordered_point *point) {
    if (node->prefix_size == 0) return slots_search(memory, node, point);
    /* A point in the node's range has the prefix (ORDERED-INDEX-5). */
    const struct ordered_point rest =
        ordered_point_of(key_after(point->key, node->prefix_size), point->side);
    return slots_search(memory, node, &rest);
}

/* A key that equals a separator belongs to the child on the separator's right (ORDERED-INDEX-1). */
uint32_t ordered_node_search_child(const struct memory *memory, const struct ordered_node *node,
                                   const struct ordered_point *point) {
    uint32_t at = slots_search(memory, node, point);
    if (point->side != ORDERED_BEFORE || at == node->slot_count) return at;
    const struct ordered_slot *slot = &node->slots[at];
    if (slot->abbreviated != point->abbreviated_low || slot->key_size != point->key.size) return at;
    return slot_compare_rest(memory, node, slot, point->key) == 0 ? at + 1 : at;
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

bool ordered_node_has_room(const struct ordered_node *node, uint32_t key_size) {
    CHECK(ordered_node_used_bytes(node) <= ORDERED_ROOM_BYTES);
    return ordered_node_used_bytes(node) + ORDERED_SLOT_BYTES +
               ordered_tail_bytes(key_size, node->prefix_size) <=
           ORDERED_ROOM_BYTES;
}

uint32_t ordered_node_entry_bytes(const struct ordered_node *node, uint32_t prefix_size) {
    if (prefix_size == node->prefix_size) return ordered_node_used_bytes(node) - prefix_size;
    uint32_t bytes = 0;
    for (uint32_t i = 0; i < node->slot_count; i++)
        bytes += ORDERED_SLOT_BYTES + ordered_tail_bytes(node->slots[i].key_size, prefix_size);
    return bytes;
}

static void heap_clear(struct ordered_node *node) {
    node->heap_from = (uint16_t)(ORDERED_NODE_BYTES - node->prefix_size);
    node->heap_dead = 0;
}

/* Copies the slot's tail, or the handle of a long one, onto the heap. */
static inline void heap_push(struct ordered_node *node, struct ordered_slot *slot,
                             const void *bytes, size_t size) {
    if (size == 0) return;
    CHECK(ORDERED_HEADER_BYTES + (size_t)node->slot_count * ORDERED_SLOT_BYTES + size <=
          node->heap_from);
    node->heap_from = (uint16_t)(node->heap_from - size);
    slot->tail = node->heap_from & (ORDERED_NODE_BYTES - 1);
    memcpy((uint8_t *)node + node->heap_from, bytes, size);
}

/* Sets the abbreviated key and the tail of a slot from its whole key. */
static inline void slot_encode(struct ordered_node *node, struct ordered_slot *slot,
                               struct slice key, uint32_t long_tail) {
    const struct slice rest = key_after(key, node->prefix_size);
    slot->abbreviated = slice_abbreviate(rest);
    if (long_tail != MEMORY_NONE)
        heap_push(node, slot, &long_tail, sizeof(long_tail));
    else if (rest.size > ORDERED_ABBREVIATED_BYTES)
        heap_push(node, slot, rest.data + ORDERED_ABBREVIATED_BYTES, slot_heap_bytes(node, slot));
}

void ordered_node_set_prefix(const struct memory *memory, struct ordered_node *node,
                             struct slice prefix) {
    if (prefix.size == node->prefix_size) return;
    CHECK(node->level == 0 && prefix.size <= ORDERED_PREFIX_BYTES_MAX);
    _Alignas(struct ordered_node) uint8_t bytes[ORDERED_NODE_BYTES];
    uint8_t key[ORDERED_KEY_BYTES_MAX];
    const struct ordered_node *old = memcpy(bytes, node, ORDERED_NODE_BYTES);
    node->prefix_size = (uint32_t)prefix.size;
    heap_clear(node);
    if (prefix.size > 0) memmove((uint8_t *)node + node->heap_from, prefix.data, prefix.size);
    for (uint32_t i = 0; i < old->slot_count; i++)
        slot_encode(node, &node->slots[i], ordered_slot_copy_key(memory, old, &old->slots[i], key),
                    ordered_slot_long_tail(old, &old->slots[i]));
}

void ordered_node_append_slot(struct ordered_node *to, const struct ordered_node *from,
                              const struct ordered_slot *slot) {
    struct ordered_slot *copy = &to->slots[to->slot_count++];
    *copy = *slot;
    heap_push(to, copy, (const uint8_t *)from + slot->tail, slot_heap_bytes(from, slot));
}

void ordered_node_compact(struct ordered_node *node) {
    if (node->heap_dead == 0) return;
    _Alignas(struct ordered_node) uint8_t bytes[ORDERED_NODE_BYTES];
    memcpy(bytes, node, ORDERED_NODE_BYTES);
    const struct ordered_node *old = (const struct ordered_node *)(const void *)bytes;
    node->slot_count = 0;
    heap_clear(node);
    for (uint32_t i = 0; i < old->slot_count; i++)
        ordered_node_append_slot(node, old, &old->slots[i]);
    CHECK(node->slot_count == old->slot_count);
}

void ordered_node_insert(struct ordered_node *node, uint32_t at,
                         const struct ordered_entry *entry) {
    CHECK(at <= node->slot_count);
    CHECK(ordered_node_has_room(node, entry->kept_size));
    uint32_t heap_bytes = ordered_tail_bytes(entry->kept_size, node->prefix_size);
    if (ORDERED_HEADER_BYTES + (node->slot_count + 1u) * ORDERED_SLOT_BYTES + heap_bytes >
        node->heap_from)
        ordered_node_compact(node);
    struct ordered_slot *slot = &node->slots[at];
    memmove(slot + 1, slot, (node->slot_count++ - at) * sizeof(*slot));
    *slot = (struct ordered_slot){.child = entry->child,
                                  .key_size = (uint16_t)entry->kept_size,
                                  .omits_primary = entry->kept_size < entry->key.size};
    slot_encode(node, slot, entry->key, entry->long_tail);
}

void ordered_node_remove_slot(struct ordered_node *node, uint32_t at) {
    CHECK(at < node->slot_count);
    node->heap_dead = (uint16_t)(node->heap_dead + slot_heap_bytes(node, &node->slots[at]));
    node->slot_count--;
    memmove(&node->slots[at], &node->slots[at + 1],
            (size_t)(node->slot_count - at) * sizeof(struct ordered_slot));
    if (node->slot_count == 0) heap_clear(node);
}

void ordered_node_cut(struct ordered_node *node, uint32_t count) {
    CHECK(count <= node->slot_count);
    for (uint32_t i = count; i < node->slot_count; i++)
        node->heap_dead = (uint16_t)(node->heap_dead + slot_heap_bytes(node, &node->slots[i]));
    node->slot_count = (uint16_t)count;
    ordered_node_compact(node);
}

bool ordered_slot_equals(const struct memory *memory, const struct ordered_node *node,
                         const struct ordered_slot *slot, struct slice key) {
    const struct slice rest = key_after(key, node->prefix_size);
    return slot->abbreviated == slice_abbreviate(rest) &&
           slot_compare_rest(memory, node, slot, rest) == 0 &&
           ordered_slot_key_size(memory, slot) == key.size;
}

uint32_t ordered_node_slot_after(const struct ordered_node *node, uint32_t bytes) {
    uint32_t passed = 0, at = 0;
    CHECK(node->slot_count >= 2);
    while (passed < bytes) passed += ORDERED_SLOT_BYTES + slot_heap_bytes(node, &node->slots[at++]);
    return MAX(1, MIN(at, node->slot_count - 1u));
}

void ordered_node_move_slots(struct ordered_node *from, uint32_t at, uint32_t count,
                             struct ordered_node *to) {
    CHECK(at + count <= from->slot_count);
    CHECK(from->prefix_size == to->prefix_size);
    for (uint32_t i = at; i < at + count; i++) ordered_node_append_slot(to, from, &from->slots[i]);
}
