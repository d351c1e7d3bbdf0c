/* base/head_sort.h: things in order, most of them told apart by one number.
 *
 * A head is the beginning of a thing's key as a number (an "abbreviated key"; Nyberg et al.,
 * "AlphaSort", 1994). It rises with the key, but not strictly: only things with equal heads are
 * compared.
 */
#ifndef BASE_HEAD_SORT_H
#define BASE_HEAD_SORT_H

#include "base/check.h"

struct headed {
    uint64_t head;
    void *thing;
};

struct head_order {
    int (*compare)(const void *a, const void *b, void *of); /* two things */
    void *of;
};

/* Equal things stay as they came. `spare` has room for as many items, and holds nothing after. */
void head_sort(struct headed *items, struct headed *spare, size_t count,
               const struct head_order *order);

#endif
