/* memory.c: a slab allocator with segregated size classes over one fixed region.
 *
 *     region:  | page table | free bitmap | page | page | ...       pages of 32 KiB
 *     page:    | slot | slot | slot | never used |                  all of one size class
 *
 * Size classes are 16 bytes apart up to 512, then eight per power of two up to 4096, and then a
 * seventh to a half of a page. A larger allocation takes a run of consecutive pages, whose first
 * page records the length.
 *
 * As in Bonwick's design ("The Slab Allocator: An Object-Caching Kernel Memory Allocator", USENIX
 * Summer 1994), each class keeps a list of its partly used pages. A page's free slots are linked by
 * 16-bit numbers in their first bytes. Slots beyond `touched` were never used, so a new page needs
 * no initialization. The lowest free page is always taken first, which keeps the used memory
 * compact and makes handles deterministic.
 *
 *   (ROWS-MEMORY-2) A page is in its class's partial list if and only if it has a free or never
 *       used slot, and compaction has not closed it.
 *   - A page table entry is valid only while the page's free bit is clear.
 *   (ROWS-MEMORY-3) A page is poisoned for AddressSanitizer when a class takes it, and stays
 *       poisoned when it is freed. Pages that were never used thus need no shadow memory.
 *   (ROWS-MEMORY-4) A class keeps a page that becomes empty if it is the class's only partial page.
 *       Otherwise, allocating and freeing one slot repeatedly would take and release a page each
 *       time. Such pages count as free, and are reclaimed when no other page is left.
 *   (ROWS-MEMORY-5) MEMORY_SHRINK allocations, which are short-lived, use separate pages. Rows
 *       therefore never fill the pages that those took from the reserve, and a lock never pins a
 *       page of rows.
 */
#include "storage/rows/memory_private.h"

#include "base/sanitize.h"

enum {
    SMALL_BYTES_MAX = 512,
    OCTAVE_BYTES_MAX = 4096,
    SLOT_BYTES_MAX = MEMORY_PAGE_BYTES / 2,
    PAGE_COUNT_MIN = 16,
    MARGIN_PART = 64,
    RESERVE_MARGINS = 2, /* ROWS-MEMORY-1 */
};

static const uint16_t class_bytes[CLASS_COUNT] = {
    16,   32,   48,   64,   80,   96,   112,  128,  144,   160,   176,  192,  208,
    224,  240,  256,  272,  288,  304,  320,  336,  352,   368,   384,  400,  416,
    432,  448,  464,  480,  496,  512,  576,  640,  704,   768,   832,  896,  960,
    1024, 1152, 1280, 1408, 1536, 1664, 1792, 1920, 2048,  2304,  2560, 2816, 3072,
    3328, 3584, 3840, 4096, 4672, 5456, 6544, 8192, 10912, 16384,
};
static_assert(CLASS_COUNT <= MEMORY_CLASS_MAX, "memory.h has a list for each class");
static_assert(MEMORY_PAGE_BYTES / 16 < UINT16_MAX, "slot numbers are 16 bits");
static_assert(MEMORY_ALLOCATION_BYTES_MAX % MEMORY_PAGE_BYTES == 0,
              "the largest allocation is a whole number of pages");

static uint32_t class_of(size_t size) {
    CHECK(size > 0 && size <= SLOT_BYTES_MAX);
    if (size <= SMALL_BYTES_MAX) return (uint32_t)((size - 1) / 16);
    if (size <= OCTAVE_BYTES_MAX) {
        uint32_t last = (uint32_t)size - 1;
        /* Floor(log2), which is 9, 10 or 11. */
        uint32_t octave = 31 - (uint32_t)__builtin_clz(last);
        return 32 + (octave - 9) * 8 + ((last - (1u << octave)) >> (octave - 3));
    }
    uint32_t number = 56;
    while (class_bytes[number] < size) number++;
    return number;
}

static uint32_t run_pages(size_t size) {
    return (uint32_t)((size + MEMORY_PAGE_BYTES - 1) / MEMORY_PAGE_BYTES);
}

size_t memory_class_bytes(size_t size) {
    CHECK(size > 0 && size <= MEMORY_ALLOCATION_BYTES_MAX);
    if (size > SLOT_BYTES_MAX) return (size_t)run_pages(size) * MEMORY_PAGE_BYTES;
    return class_bytes[class_of(size)];
}

/* ---- pages ---- */

uint32_t memory_page_slots(uint32_t list) {
    return (uint32_t)MEMORY_PAGE_BYTES / class_bytes[list % MEMORY_CLASS_MAX];
}

static uint8_t *page_address(const struct memory *memory, uint32_t page) {
    return memory->base + (size_t)page * MEMORY_PAGE_BYTES;
}

static void page_mark_free(struct memory *memory, uint32_t page) {
    CHECK(!page_is_free(memory, page));
    memory->free_words[page / 64] |= (uint64_t)1 << page % 64;
    memory->page_free_count++;
    memory->page_free_hint = MIN(memory->page_free_hint, page);
    memory->page_freed_min = MIN(memory->page_freed_min, page);
}

static void page_mark_taken(struct memory *memory, uint32_t page) {
    CHECK(page_is_free(memory, page));
    CHECK(memory->page_free_count > 0);
    memory->free_words[page / 64] &= ~((uint64_t)1 << page % 64);
    memory->page_free_count--;
    memory->page_top = MAX(memory->page_top, page + 1);
}

uint32_t memory_find_free_page(const struct memory *memory, uint32_t from) {
    uint32_t word_count = (memory->page_count + 63) / 64;
    for (uint32_t word = from / 64; word < word_count; word++) {
        uint64_t bits = memory->free_words[word];
        if (word == from / 64) bits &= ~(uint64_t)0 << from % 64;
        if (bits != 0) return word * 64 + (uint32_t)__builtin_ctzll(bits);
    }
    return memory->page_count;
}

static uint32_t page_find_run_from(const struct memory *memory, uint32_t from, uint32_t count) {
    uint32_t start = memory_find_free_page(memory, from), length = 0;
    for (uint32_t page = start; page < memory->page_count; page++) {
        if (page_is_free(memory, page)) {
            if (++length == count) return start;
            continue;
        }
        start = page = memory_find_free_page(memory, page);
        length = start < memory->page_count;
        if (length == count) return start;
    }
    return memory->page_count;
}

/* Returns the first page of the lowest run of `count` free pages, or page_count if there is none.
 * The hints keep it from passing the same short gaps again and again. */
static uint32_t page_find_run(struct memory *memory, uint32_t count) {
    uint32_t *hints = memory->run_hints;
    for (uint32_t i = 0; i < MEMORY_RUN_HINT_COUNT; i++) {
        const uint32_t reach = memory->page_freed_min > i ? memory->page_freed_min - i : 0;
        hints[i] = MIN(hints[i], reach);
    }
    memory->page_freed_min = UINT32_MAX;
    const uint32_t hint = hints[MIN(count, (uint32_t)MEMORY_RUN_HINT_COUNT) - 1];
    const uint32_t first = page_find_run_from(memory, MAX(hint, memory->page_free_hint), count);
    for (uint32_t i = count - 1; i < MEMORY_RUN_HINT_COUNT; i++) hints[i] = MAX(hints[i], first);
    return first;
}

enum status memory_open(struct memory *memory, void *region, uint64_t region_bytes,
                        uint32_t reserve_percent) {
    CHECK((uintptr_t)region % MEMORY_PAGE_BYTES == 0);
    CHECK(reserve_percent < 100);
    region_bytes = MIN(region_bytes, MEMORY_REGION_BYTES_MAX);
    if (region_bytes / MEMORY_PAGE_BYTES < PAGE_COUNT_MIN) return STATUS_INVALID;
    uint32_t page_count = (uint32_t)(region_bytes / MEMORY_PAGE_BYTES);
    size_t table_bytes = page_count * sizeof(struct memory_page);
    size_t bits_bytes = (page_count + 63) / 64 * sizeof(uint64_t);
    uint32_t own_count = run_pages(table_bytes + bits_bytes);
    uint32_t reserve_count = (uint32_t)((uint64_t)page_count * reserve_percent / 100);
    *memory = (struct memory){
        .base = region,
        .pages = region,
        .free_words = (uint64_t *)(void *)((uint8_t *)region + table_bytes),
        .page_count = page_count,
        .own_page_count = own_count,
        .kept_page_count = {[MEMORY_GROW] = reserve_count, [MEMORY_SHRINK] = reserve_count / 4},
        .page_top = own_count,
        .page_free_hint = own_count,
    };
    memset(memory->free_words, 0, bits_bytes);
    for (uint32_t page = own_count; page < page_count; page++) page_mark_free(memory, page);
    CHECK(memory->page_free_count == page_count - own_count);
    return STATUS_OK;
}

void memory_set_limit(struct memory *memory, uint64_t bytes) {
    const uint64_t wanted = MAX(bytes / MEMORY_PAGE_BYTES, (uint64_t)PAGE_COUNT_MIN);
    const uint32_t count = (uint32_t)MIN(wanted, (uint64_t)memory->page_count);
    memory->margin_page_count = count / MARGIN_PART + 1;
    memory->kept_page_count[MEMORY_SHRINK] = memory->page_count - count;
    memory->kept_page_count[MEMORY_GROW] =
        memory->page_count - count + RESERVE_MARGINS * memory->margin_page_count;
}

void memory_close(struct memory *memory) {
    CHECK(memory->base != NULL);
    sanitize_unpoison(memory->base, (size_t)memory->page_top * MEMORY_PAGE_BYTES);
    *memory = (struct memory){0};
}

uint64_t memory_page_bytes_used(const struct memory *memory) {
    CHECK(memory->page_free_count < memory->page_count);
    return (uint64_t)(memory->page_count - memory->page_free_count) * MEMORY_PAGE_BYTES;
}

/* ---- a size class's list of pages with free slots (ROWS-MEMORY-2) ---- */

static void partial_insert(struct memory *memory, uint32_t list, uint32_t page) {
    uint32_t first = memory->partial[list];
    memory->pages[page].next = first;
    memory->pages[page].previous = 0;
    if (first != 0) {
        CHECK(memory->pages[first].previous == 0);
        memory->pages[first].previous = page;
    }
    memory->partial[list] = page;
}

static void partial_remove(struct memory *memory, uint32_t list, uint32_t page) {
    struct memory_page *entry = &memory->pages[page];
    CHECK(entry->previous != 0 || memory->partial[list] == page);
    if (entry->previous != 0)
        memory->pages[entry->previous].next = entry->next;
    else
        memory->partial[list] = entry->next;
    if (entry->next != 0) memory->pages[entry->next].previous = entry->previous;
}

static void class_give_page(struct memory *memory, uint32_t page) {
    const struct memory_page *entry = &memory->pages[page];
    CHECK(entry->used_count == 0);
    if (entry->state == PAGE_CLOSED) {
        memory->compaction.freed_count++;
        memory->compaction.room_count++;
    } else {
        partial_remove(memory, entry->list, page);
    }
    memory->list_page_count[entry->list]--;
    page_mark_free(memory, page);
}

void memory_reclaim(struct memory *memory) {
    for (uint32_t list = 0; list < MEMORY_LIST_COUNT && memory->page_empty_count > 0; list++) {
        uint32_t page = memory->partial[list];
        if (page == 0 || memory->pages[page].used_count > 0) continue;
        class_give_page(memory, page);
        memory->page_empty_count--;
    }
    CHECK(memory->page_empty_count == 0);
}

/* ---- slots ---- */

static enum status list_add_page(struct memory *memory, uint32_t list, enum memory_need need) {
    if (!memory_has_pages(memory, 1, need)) return STATUS_FULL;
    if (memory->page_free_count == 0) memory_reclaim(memory);
    uint32_t page = memory_find_free_page(memory, memory->page_free_hint);
    CHECK(page < memory->page_count);
    page_mark_taken(memory, page);
    memory->page_free_hint = page + 1;
    memory->pages[page] = (struct memory_page){.list = (uint8_t)list};
    memory->list_page_count[list]++;
    /* Poison the page for AddressSanitizer. Each slot is unpoisoned when it is allocated
     * (ROWS-MEMORY-3). */
    sanitize_poison(page_address(memory, page), MEMORY_PAGE_BYTES);
    partial_insert(memory, list, page);
    return STATUS_OK;
}

static bool page_is_full(const struct memory_page *entry, uint32_t slot_bytes) {
    return entry->free_first == 0 && entry->touched == MEMORY_PAGE_BYTES / slot_bytes;
}

static uint8_t *page_take_slot(struct memory *memory, uint32_t page, size_t size) {
    struct memory_page *entry = &memory->pages[page];
    uint32_t bytes = class_bytes[entry->list % MEMORY_CLASS_MAX];
    CHECK(!page_is_full(entry, bytes));
    /* A kept empty page is used again, so it no longer counts as free (ROWS-MEMORY-4). */
    if (entry->used_count == 0 && entry->touched > 0) memory->page_empty_count--;
    uint32_t number = entry->touched;
    if (entry->free_first != 0) number = entry->free_first - 1u;
    uint8_t *slot = page_address(memory, page) + (size_t)number * bytes;
    /* Unpoison at least 2 bytes, because a free slot begins with the link of the free list, which
     * is read below. */
    sanitize_unpoison(slot, MAX(size, sizeof(entry->free_first)));
    if (entry->free_first != 0)
        entry->free_first = load_le16(slot);
    else
        entry->touched++;
    entry->used_count++;
    if (page_is_full(entry, bytes)) partial_remove(memory, entry->list, page);
    return slot;
}

static void run_mark_taken(struct memory *memory, uint32_t first, uint32_t count) {
    for (uint32_t page = first; page < first + count; page++) {
        page_mark_taken(memory, page);
        memory->pages[page] = (struct memory_page){.list = LIST_RUN};
    }
    if (first == memory->page_free_hint) memory->page_free_hint = first + count;
    memory->pages[first].next = count;
}

static enum status memory_take_run(struct memory *memory, size_t size, enum memory_need need,
                                   uint32_t *handle_out) {
    uint32_t count = run_pages(size);
    if (!memory_has_pages(memory, count, need)) return STATUS_FULL;
    uint32_t first = page_find_run(memory, count);
    if (first == memory->page_count) {
        memory_reclaim(memory);
        first = page_find_run(memory, count);
    }
    if (first == memory->page_count) {
        memory->compaction.is_run_refused = true;
        memory->compaction.run_need = need;
        return STATUS_FULL;
    }
    run_mark_taken(memory, first, count);
    uint8_t *slot = page_address(memory, first);
    sanitize_unpoison(slot, size);
    sanitize_poison(slot + size, (size_t)count * MEMORY_PAGE_BYTES - size);
    memory->used_bytes += (uint64_t)count * MEMORY_PAGE_BYTES;
    memory->allocation_count++;
    memory->touch_count++;
    *handle_out = first * PAGE_UNITS;
    return STATUS_OK;
}

enum status memory_take(struct memory *memory, size_t size, enum memory_need need,
                        uint32_t *handle_out) {
    CHECK(size > 0);
    if (size > MEMORY_ALLOCATION_BYTES_MAX) return STATUS_TOO_LARGE;
    if (size > SLOT_BYTES_MAX) return memory_take_run(memory, size, need, handle_out);
    uint32_t class_number = class_of(size);
    uint32_t list =
        /* Short-lived allocations use separate pages (ROWS-MEMORY-5). */
        need == MEMORY_SHRINK ? MEMORY_CLASS_MAX + class_number : class_number;
    if (memory->partial[list] == 0 && list_add_page(memory, list, need) != STATUS_OK)
        return STATUS_FULL;
    memory->list_slot_count[list]++;
    uint8_t *slot = page_take_slot(memory, memory->partial[list], size);
    memory->used_bytes += class_bytes[list % MEMORY_CLASS_MAX];
    memory->allocation_count++;
    memory->touch_count++;
    *handle_out = (uint32_t)((size_t)(slot - memory->base) / MEMORY_UNIT_BYTES);
    CHECK(*handle_out != MEMORY_NONE);
    return STATUS_OK;
}

static void memory_give_run(struct memory *memory, uint32_t first, size_t size) {
    uint32_t count = memory->pages[first].next;
    CHECK(count == run_pages(size));
    for (uint32_t page = first; page < first + count; page++) page_mark_free(memory, page);
    sanitize_poison(page_address(memory, first), (size_t)count * MEMORY_PAGE_BYTES);
    memory->used_bytes -= (uint64_t)count * MEMORY_PAGE_BYTES;
    memory->freed_bytes += (uint64_t)count * MEMORY_PAGE_BYTES;
    memory->allocation_count--;
    memory->touch_count++;
}

/* Puts a formerly full page back on its partial list. If the class kept an empty page, that page is
 * no longer needed and is freed (ROWS-MEMORY-4). */
static void page_has_room_again(struct memory *memory, uint32_t page) {
    uint32_t list = memory->pages[page].list;
    uint32_t first = memory->partial[list];
    if (first != 0 && memory->pages[first].used_count == 0) {
        CHECK(memory->page_empty_count > 0);
        class_give_page(memory, first);
        memory->page_empty_count--;
    }
    partial_insert(memory, list, page);
}

void memory_give(struct memory *memory, uint32_t handle, size_t size) {
    CHECK(memory->allocation_count > 0);
    uint32_t page = handle / PAGE_UNITS;
    CHECK(page < memory->page_count && !page_is_free(memory, page));
    struct memory_page *entry = &memory->pages[page];
    if (entry->list == LIST_RUN) {
        memory_give_run(memory, page, size);
        return;
    }
    uint32_t bytes = class_bytes[entry->list % MEMORY_CLASS_MAX];
    uint8_t *slot = memory_at(memory, handle);
    uint32_t offset = (uint32_t)(slot - page_address(memory, page));
    CHECK(size > 0 && class_of(size) == entry->list % MEMORY_CLASS_MAX);
    CHECK(offset % bytes == 0 && entry->used_count > 0);
    bool was_full = page_is_full(entry, bytes);
    memory->used_bytes -= bytes;
    memory->freed_bytes += bytes;
    memory->allocation_count--;
    memory->touch_count++;
    memory->list_slot_count[entry->list]--;
    entry->used_count--;
    sanitize_unpoison(slot, sizeof(entry->free_first));
    store_le16(slot, entry->free_first);
    entry->free_first = (uint16_t)(offset / bytes + 1);
    sanitize_poison(slot, bytes);
    if (was_full && entry->state != PAGE_CLOSED) page_has_room_again(memory, page);
    if (entry->used_count > 0) return;
    bool is_only = memory->partial[entry->list] == page && entry->next == 0;
    /* The size class keeps this empty page, because it has no other page with a free slot
     * (ROWS-MEMORY-4). */
    if (is_only)
        memory->page_empty_count++;
    else
        class_give_page(memory, page);
}

/* ---- the operations of compaction ---- */

void memory_close_page(struct memory *memory, uint32_t page) {
    struct memory_page *entry = &memory->pages[page];
    CHECK(entry->used_count > 0 && entry->state != PAGE_CLOSED);
    if (entry->used_count < memory_page_slots(entry->list))
        partial_remove(memory, entry->list, page);
    entry->state = PAGE_CLOSED;
}

void memory_reopen_page(struct memory *memory, uint32_t page) {
    struct memory_page *entry = &memory->pages[page];
    CHECK(entry->used_count > 0 && entry->state == PAGE_CLOSED);
    if (entry->used_count < memory_page_slots(entry->list)) page_has_room_again(memory, page);
    entry->state = PAGE_PINNED;
}

uint32_t memory_lower_run(struct memory *memory, uint32_t handle, size_t size) {
    const uint32_t from = handle / PAGE_UNITS, count = memory->pages[from].next;
    CHECK(count == run_pages(size));
    for (uint32_t page = from; page < from + count; page++) page_mark_free(memory, page);
    const uint32_t to = page_find_run(memory, count);
    CHECK(to <= from);
    run_mark_taken(memory, to, count);
    if (to == from) return handle;
    sanitize_unpoison(page_address(memory, to), size);
    memmove(page_address(memory, to), page_address(memory, from), size);
    sanitize_poison(page_address(memory, from), (size_t)count * MEMORY_PAGE_BYTES);
    sanitize_unpoison(page_address(memory, to), size);
    return to * PAGE_UNITS;
}
