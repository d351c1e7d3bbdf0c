/* base/arena_ranges.h: the address ranges that an arena has allocated, for checks of pointers. */
#ifndef BASE_ARENA_RANGES_H
#define BASE_ARENA_RANGES_H

#include "base/arena.h"

struct arena_ranges {
    struct slice *items; /* They are sorted by address. */
    size_t count;
};

/* Returns the present ranges of `arena`, without the free part of its current chunk. The list is
 * allocated in `scratch`, which must be another arena. */
struct arena_ranges arena_ranges_of(const struct arena *arena, struct arena *scratch);
bool arena_ranges_contain(const struct arena_ranges *ranges, const void *pointer);

#endif
