/* base/yielding_sort.h: a stable sort of pointers that does not block other fibers.
 *
 * If the sort has a waiter, it yields after every few thousand comparisons.
 */
#ifndef BASE_YIELDING_SORT_H
#define BASE_YIELDING_SORT_H

#include "base/arena.h"
#include "base/status.h"
#include "base/wait.h"

struct yielding_sort {
    /* After the sort, this points to the sorted array, which may be a new one. */
    const void **items;
    uint32_t count;
    int (*compare)(const void *a, const void *b, void *of); /* Compares two items. */
    void *of;
    struct arena *arena;   /* The scratch array is allocated here. */
    struct waiter *waiter; /* If it is NULL, the sort never yields. */
};

/* Sorts the items. Returns STATUS_CANCELLED if the fiber was cancelled, and the array is then
 * unusable. */
MUST_USE enum status yielding_sort(struct yielding_sort *sort);

#endif
