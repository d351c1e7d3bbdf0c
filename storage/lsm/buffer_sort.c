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
/* The costs of a visit to an item, and to its entry, which is rarely in the processor's cache. */
#define ITEM_WORK_BYTES  4
#define ENTRY_WORK_BYTES 32

static struct abbreviated_item item_at(struct buffer_order order, size_t index) {
    task_note_work(order.disk, ITEM_WORK_BYTES);
    return order.items[index];
}

static struct slice key_at(struct buffer_order order, size_t index) {
    task_note_work(order.disk, ENTRY_WORK_BYTES);
    return buffered_entry_key(order.items[index].item);
}

/* Sorts by the heads, least significant byte first, and skips the bytes in which all agree. */
static void radix_sort(struct buffer_order order, struct abbreviated_item *spare) {
    struct buffer_order from = order;
    struct abbreviated_item *to = spare;
    uint64_t varying = 0;
    for (size_t i = 1; i < order.count; i++) varying |= item_at(from, i).head ^ from.items[0].head;
    for (uint32_t shift = 0; shift < 64; shift += 8) {
        if ((uint8_t)(varying >> shift) == 0) continue;
        size_t places[256 + 1] = {0};
        for (size_t i = 0; i < order.count; i++)
            places[(uint8_t)(item_at(from, i).head >> shift) + 1]++;
        for (size_t byte = 1; byte < 256; byte++) places[byte] += places[byte - 1];
        for (size_t i = 0; i < order.count; i++)
            to[places[(uint8_t)(item_at(from, i).head >> shift)]++] = from.items[i];
        struct abbreviated_item *sorted = to;
        to = from.items;
        from.items = sorted;
    }
    if (from.items == order.items) return;
    for (size_t i = 0; i < order.count; i++) order.items[i] = item_at(from, i);
}

/* Removes and returns the leading items that have equal heads. */
static struct buffer_order take_ties(struct buffer_order *rest) {
    struct buffer_order ties = {rest->items, 1, rest->disk};
    while (ties.count < rest->count && item_at(*rest, ties.count).head == ties.items[0].head)
        ties.count++;
    rest->items += ties.count;
    rest->count -= ties.count;
    return ties;
}

static void abbreviate(struct buffer_order order) {
    struct slice common = key_at(order, 0);
    for (size_t i = 1; i < order.count; i++)
        common.size = full_key_shared(common, key_at(order, i));
    for (size_t i = 0; i < order.count; i++)
        order.items[i].head = slice_abbreviate(slice_part(key_at(order, i), common.size, 8));
}

static int compare_keys(const void *a, const void *b, void *disk) {
    task_note_work(disk, ENTRY_WORK_BYTES);
    return slice_compare(buffered_entry_key(a), buffered_entry_key(b));
}

static void sort_fully(struct buffer_order order, struct abbreviated_item *spare) {
    if (order.count == 1) return;
    abbreviate(order);
    const struct full_key_order by_key = {compare_keys, order.disk};
    if (order.count < RADIX_COUNT_MIN) {
        abbreviated_sort(order.items, spare, order.count, &by_key);
        return;
    }
    radix_sort(order, spare);
    while (order.count > 0) {
        const struct buffer_order ties = take_ties(&order);
        if (ties.count > 1) abbreviated_sort(ties.items, spare, ties.count, &by_key);
    }
}

static bool keys_ascend(struct buffer_order order) {
    for (size_t i = 1; i < order.count; i++)
        if (slice_compare(key_at(order, i - 1), key_at(order, i)) >= 0) return false;
    return true;
}

static void sort_space(struct buffer_order order, struct abbreviated_item *spare) {
    if (keys_ascend(order)) return;
    for (size_t low = 0, high = order.count - 1; low < high; low++, high--) {
        const struct abbreviated_item item = item_at(order, low);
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
static size_t list_entries(const struct slice *chunks, uint32_t chunk_count, struct task_disk *disk,
                           struct abbreviated_item *items_out) {
    size_t count = 0;
    for (uint32_t i = 0; i < chunk_count; i++) {
        const uint8_t *at = chunks[i].data, *end = bytes_after(at, chunks[i].size);
        for (; at != end; count++) {
            const struct buffered_entry *entry = (const struct buffered_entry *)at;
            task_note_work(disk, ENTRY_WORK_BYTES);
            if (items_out != NULL)
                items_out[count] = (struct abbreviated_item){
                    full_key_space(buffered_entry_key(entry)), (void *)(uintptr_t)entry};
            at = buffered_entry_value(entry).data + entry->value_size;
        }
    }
    return count;
}

struct buffer_order buffer_sort(const struct slice *chunks, uint32_t chunk_count,
                                struct task_disk *disk, struct arena *arena) {
    struct buffer_order order = {.count = list_entries(chunks, chunk_count, disk, NULL),
                                 .disk = disk};
    order.items = arena_alloc(arena, order.count * sizeof *order.items);
    list_entries(chunks, chunk_count, disk, order.items);
    const struct arena_mark mark = arena_mark(arena);
    struct abbreviated_item *spare = arena_alloc(arena, order.count * sizeof *spare);
    radix_sort(order, spare);
    for (struct buffer_order rest = order; rest.count > 0;) sort_space(take_ties(&rest), spare);
    arena_release(arena, &mark);
    return order;
}
