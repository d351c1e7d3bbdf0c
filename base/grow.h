/* base/grow.h: dynamic arrays in an arena. */
#ifndef BASE_GROW_H
#define BASE_GROW_H

#include "base/arena.h"

#define ARRAY_FIRST 8 /* The initial capacity, in items. */

/* Returns an array with room for one more item. That is `items` itself if it has room, and
 * otherwise a copy with twice the capacity. */
static inline void *array_grow(struct arena *arena, void *items, uint32_t count, uint32_t *capacity,
                               size_t item_bytes) {
    if (count < *capacity) return items;
    *capacity = MAX((uint32_t)ARRAY_FIRST, 2 * *capacity);
    void *larger = arena_array_bytes(arena, *capacity, item_bytes);
    if (count > 0) memcpy(larger, items, count * item_bytes);
    return larger;
}

#endif
