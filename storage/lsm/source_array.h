/* storage/lsm/source_array.h: dynamic arrays that live too long for an arena. */
#ifndef STORAGE_LSM_SOURCE_ARRAY_H
#define STORAGE_LSM_SOURCE_ARRAY_H

#include "base/arena.h"

static inline void source_array_free(struct chunk_source *source, void *items, uint32_t capacity,
                                     size_t item_bytes) {
    if (items != NULL) source->give(source, items, capacity * item_bytes);
}

/* Returns the array, or a larger copy if it has no room for `count` items. It is never NULL. */
static inline void *source_array_reserve(struct chunk_source *source, void *items, uint32_t count,
                                         uint32_t *capacity, size_t item_bytes) {
    if (items != NULL && count <= *capacity) return items;
    uint32_t new_capacity = MAX(8u, 2 * count);
    void *larger = source->take(source, new_capacity * item_bytes);
    if (items != NULL) memcpy(larger, items, *capacity * item_bytes);
    source_array_free(source, items, *capacity, item_bytes);
    *capacity = new_capacity;
    return larger;
}

#endif
