/* base/abbreviated_sort.h: a stable sort on abbreviated keys.
 *
 * An abbreviated key is the beginning of an item's key, stored as one number beside the pointer to
 * the item (Nyberg et al., "AlphaSort", 1994). A smaller number means a smaller key. Only items
 * with equal numbers need a comparison of their full keys, which saves most cache misses.
 */
#ifndef BASE_ABBREVIATED_SORT_H
#define BASE_ABBREVIATED_SORT_H

#include "base/check.h"

struct waiter;

struct abbreviated_item {
    uint64_t head;
    void *item;
};

struct full_key_order {
    /* Compares the full keys of two items. */
    int (*compare)(const void *a, const void *b, void *of);
    void *of;
};

/* Sorts the items, and keeps equal ones in their order. `spare` is scratch space for `count` items.
 */
void abbreviated_sort(struct abbreviated_item *items, struct abbreviated_item *spare, size_t count,
                      const struct full_key_order *order);
/* Works like abbreviated_sort, but may yield after each pass over the items (WAIT-7). */
void abbreviated_sort_yielding(struct abbreviated_item *items, struct abbreviated_item *spare,
                               size_t count, const struct full_key_order *order,
                               struct waiter *waiter);

#endif
