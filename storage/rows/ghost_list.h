/* storage/rows/ghost_list.h: remembers which cold rows the scans have read lately, so that a range
 * is cached when it is read again.
 *
 * This is the queue A1out of 2Q (Johnson and Shasha, "2Q: A Low Overhead High Performance Buffer
 * Management Replacement Algorithm", VLDB 1994). It keeps only fingerprints, which overwrite each
 * other. A scan that is too large to cache has thus overwritten most of its own before it repeats.
 */
#ifndef STORAGE_ROWS_GHOST_LIST_H
#define STORAGE_ROWS_GHOST_LIST_H

#include "base/arena.h"

struct ghost_list {
    uint16_t *fingerprints;
    uint32_t count, hand;
};

/* Sizes the list so that ranges of up to about an eighth of cache_bytes are recognized. */
void ghost_list_open(struct ghost_list *list, struct arena *arena, uint64_t cache_bytes);
/* Adds a row by its hash, and returns whether the list has had it already. */
bool ghost_list_add(struct ghost_list *list, uint64_t hash, size_t row_bytes);
/* Returns whether so many hits among so many rows show that a range repeats. */
static inline bool ghost_list_admits(uint32_t hit_count, uint32_t row_count) {
    return hit_count * 3 > row_count * 2;
}

#endif
