/* buffer_sort.c: a radix sort on abbreviated keys.
 *
 * The entries are first grouped by key space. A key space whose keys ascend already is then done.
 * Any other is reversed, so that stable sorts leave the newest version first. It is sorted by the
 * eight bytes after its common prefix, and each group of ties once more in that way, because an
 * index with few distinct values has large groups. Only the remaining ties compare whole keys.
 */
#include "storage/lsm/buffer_sort.h"

#include "storage/lsm/sorted_block.h"

/* Fewer items do not pay for the counters of a radix sort. */
#define RADIX_COUNT_MIN 128

static struct slice key_at(struct buffer_order order, size_t index) {
    return buffered_entry_key(order.items[index].item);
}

/* Sorts by the heads, least significant byte first, and skips the bytes in which all agree. */
static void radix_sort(struct buffer_order order, struct abbreviated_item *spare) {
    struct abbreviated_item *from = order.items, *to = spare;
    uint64_t varying = 0;
    for (size_t i = 1; i < order.count; i++) varying |= from[i].head ^ from[0].head;
    for (uint32_t shift = 0; shift < 64; shift += 8) {
        if ((uint8_t)(varying >> shift) == 0) continue;
        size_t places[256 + 1] = {0};
        for (size_t i = 0; i < order.count; i++) places[(uint8_t)(from[i].head >> shift) + 1]++;
        for (size_t byte = 1; byte < 256; byte++) places[byte] += places[byte - 1];
        for (size_t i = 0; i < order.count; i++)
            to[places[(uint8_t)(from[i].head >> shift)]++] = from[i];
        struct abbreviated_item *sorted = to;
        to = from;
        from = sorted;
    }
    if (from != order.items) memcpy(order.items, from, order.count * sizeof *from);
}

/* Removes and returns the leading items that have equal heads. */
static struct buffer_order take_ties(struct buffer_order *rest) {
    struct buffer_order ties = {rest->items, 1};
    while (ties.count < rest->count && ties.items[ties.count].head == ties.items[0].head)
        ties.count++;
    *rest = (struct buffer_order){rest->items + ties.count, rest->count - ties.count};
    return ties;
}

static void abbreviate(struct buffer_order order) {
    struct slice common = key_at(order, 0);
    for (size_t i = 1; i < order.count; i++)
        common.size = full_key_shared(common, key_at(order, i));
    for (size_t i = 0; i < order.count; i++)
        order.items[i].head = slice_abbreviate(slice_part(key_at(order, i), common.size, 8));
}

static int compare_keys(const void *a, const void *b, void *context) {
    (void)context;
    return slice_compare(buffered_entry_key(a), buffered_entry_key(b));
}

static void sort_fully(struct buffer_order order, struct abbreviated_item *spare) {
    if (order.count == 1) return;
    abbreviate(order);
    if (order.count >= RADIX_COUNT_MIN) radix_sort(order, spare);
    abbreviated_sort(order.items, spare, order.count, &(struct full_key_order){compare_keys, NULL});
}

static bool keys_ascend(struct buffer_order order) {
    for (size_t i = 1; i < order.count; i++)
        if (slice_compare(key_at(order, i - 1), key_at(order, i)) >= 0) return false;
    return true;
}

static void sort_space(struct buffer_order order, struct abbreviated_item *spare) {
    if (keys_ascend(order)) return;
    for (size_t low = 0, high = order.count - 1; low < high; low++, high--) {
        const struct abbreviated_item item = order.items[low];
        order.items[low] = order.items[high];
        order.items[high] = item;
    }
    if (order.count >= RADIX_COUNT_MIN) {
        abbreviate(order);
        radix_sort(order, spare);
    }
    while (order.count > 0) sort_fully(take_ties(&order), spare);
}

/* Counts the entries, and lists them with their key spaces unless items_out is NULL. */
static size_t list_entries(const struct slice *chunks, uint32_t chunk_count,
                           struct abbreviated_item *items_out) {
    size_t count = 0;
    for (uint32_t i = 0; i < chunk_count; i++) {
        const uint8_t *at = chunks[i].data, *end = bytes_after(at, chunks[i].size);
        for (; at != end; count++) {
            const struct buffered_entry *entry = (const struct buffered_entry *)at;
            if (items_out != NULL)
                items_out[count] = (struct abbreviated_item){
                    full_key_space(buffered_entry_key(entry)), (void *)(uintptr_t)entry};
            at = buffered_entry_value(entry).data + entry->value_size;
        }
    }
    return count;
}

struct buffer_order buffer_sort(const struct slice *chunks, uint32_t chunk_count,
                                struct arena *arena) {
    struct buffer_order order = {.count = list_entries(chunks, chunk_count, NULL)};
    order.items = arena_alloc(arena, order.count * sizeof *order.items);
    list_entries(chunks, chunk_count, order.items);
    const struct arena_mark mark = arena_mark(arena);
    struct abbreviated_item *spare = arena_alloc(arena, order.count * sizeof *spare);
    radix_sort(order, spare);
    for (struct buffer_order rest = order; rest.count > 0;) sort_space(take_ties(&rest), spare);
    arena_release(arena, &mark);
    return order;
}
