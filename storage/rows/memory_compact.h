/* storage/rows/memory_compact.h: the allocator's side of the compaction of row memory.
 *
 * A pass closes some pages. The store then visits the owners of all long-lived allocations
 * (storage/node/defragment.c), and each moves its allocations out of those pages:
 *
 *     IDLE -> CLOSING -> MOVING -> REOPENING -> IDLE
 */
#ifndef STORAGE_ROWS_MEMORY_COMPACT_H
#define STORAGE_ROWS_MEMORY_COMPACT_H

#include "storage/rows/memory.h"

static inline bool memory_is_compacting(const struct memory *memory) {
    return memory->compaction.stage != COMPACTION_IDLE;
}
/* Returns the pages that are free, or that a pass could free. */
uint32_t memory_attainable_pages(const struct memory *memory);
/* Reports that an allocation has failed, which also asks for eviction. Returns true if a pass is
 * running or will begin. The caller should try again when compaction.room_count has changed. */
bool memory_want_room(struct memory *memory);
/* Begins a pass if one is worth its cost now, and returns whether it did. */
bool memory_compact_begin(struct memory *memory);
/* Begins a pass that empties about half of the pages, if there is room for their contents. */
void memory_compact_exercise(struct memory *memory);
/* Begins a pass that empties the pages beyond the limit, if they are many and the rest has room. */
bool memory_compact_excess(struct memory *memory);
/* Passes the next few free pages beyond the limit to `discard`, if they were ever touched. The
 * cursor *page_io descends, and wraps around. */
void memory_discard_excess(struct memory *memory, uint32_t *page_io,
                           void (*discard)(uint8_t *pages, size_t size));
/* Makes room in a process that has `resident_bytes`, and should have at most `goal_bytes` (M1). It
 * passes free pages to `discard`, and sets lent_page_count, to at most 2/3 of the limit. */
void memory_lend(struct memory *memory, uint64_t resident_bytes, uint64_t goal_bytes,
                 void (*discard)(uint8_t *pages, size_t size));
/* Continues the stage CLOSING or REOPENING, for the cost of about `budget` rows. */
void memory_compact_sweep(struct memory *memory, uint32_t budget);
/* Ends the stage MOVING. */
void memory_compact_on_visited(struct memory *memory);
/* Forgets the futile passes, because the rows that pinned their pages may be movable by now. */
void memory_compact_retry(struct memory *memory);

/* Returns whether the running pass wants this allocation moved. It does not read the allocation. */
bool memory_should_move(const struct memory *memory, uint32_t handle);
/* Copies a slot that should move, and returns the copy, or MEMORY_NONE if there is no room. The
 * caller frees the original. */
uint32_t memory_copy_slot(struct memory *memory, uint32_t handle, size_t size);
/* Moves an allocation if it should move and there is room, and returns its handle in any case. The
 * old address is invalid at once. */
uint32_t memory_move(struct memory *memory, uint32_t handle, size_t size);

#endif
