/* storage/rows/memory_private.h: the page table, shared by memory.c and memory_compact.c. */
#ifndef STORAGE_ROWS_MEMORY_PRIVATE_H
#define STORAGE_ROWS_MEMORY_PRIVATE_H

#include "storage/rows/memory.h"

enum { CLASS_COUNT = 62, LIST_RUN = 0xff, PAGE_UNITS = MEMORY_PAGE_BYTES / MEMORY_UNIT_BYTES };

enum page_state {
    PAGE_OPEN,
    PAGE_CLOSED,    /* compaction is emptying the page, so it serves no allocation */
    PAGE_PINNED,    /* the page is open again, because the last compaction could not empty it */
    PAGE_DISCARDED, /* the page is free, and memory_lend has returned it to the kernel */
};

struct memory_page {
    uint8_t list;        /* index in memory.partial, or LIST_RUN for a page of a run */
    uint8_t state;       /* enum page_state */
    uint16_t used_count; /* slots in use */
    uint16_t touched;    /* slots that were ever used */
    uint16_t free_first; /* number of the first free slot plus 1, or 0 */
    uint32_t next; /* next page in the partial list, or the length of a run in its first page */
    uint32_t previous;
};
static_assert(sizeof(struct memory_page) == 16, "0.05% of the region");

static inline bool page_is_free(const struct memory *memory, uint32_t page) {
    return (memory->free_words[page / 64] >> page % 64 & 1) != 0;
}

/* Returns the free space inside the used pages, in pages. */
static inline uint32_t hole_pages(const struct memory *memory) {
    uint32_t taken = memory->page_count - memory->own_page_count - memory->page_free_count;
    return taken - (uint32_t)(memory->used_bytes / MEMORY_PAGE_BYTES);
}

/* Returns the number of slots in a page of this list. */
uint32_t memory_page_slots(uint32_t list);
/* Returns the lowest free page at or after `from`, or page_count if there is none. */
uint32_t memory_find_free_page(const struct memory *memory, uint32_t from);
/* Frees the empty pages that size classes have kept (ROWS-MEMORY-4). */
void memory_reclaim(struct memory *memory);
/* These take a page with used slots out of service, and put it back. */
void memory_close_page(struct memory *memory, uint32_t page);
void memory_reopen_page(struct memory *memory, uint32_t page);
/* Moves a run to the lowest place that fits, which may overlap it. Returns its new handle. */
uint32_t memory_lower_run(struct memory *memory, uint32_t handle, size_t size);

#endif
