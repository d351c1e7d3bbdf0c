/* base/yielding_sort.h: a million things in order, on a fiber that others wait for.
 *
 * Things are sorted by pointers to them; equal ones stay in the order in which they came. With a
 * waiter the fiber gives way after every few thousand comparisons.
 */
#ifndef BASE_YIELDING_SORT_H
#define BASE_YIELDING_SORT_H

#include "base/arena.h"
#include "base/status.h"
#include "base/wait.h"

struct yielding_sort {
    const void **items; /* in order when it is done; they may have moved to another array */
    uint32_t count;
    int (*compare)(const void *a, const void *b, void *of); /* two items */
    void *of;
    struct arena *arena;   /* of what is needed meanwhile */
    struct waiter *waiter; /* NULL: never gives way */
};

/* STATUS_CANCELLED: so is the fiber. */
MUST_USE enum status yielding_sort(struct yielding_sort *sort);

#endif
