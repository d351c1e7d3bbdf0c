/* storage/rows/distinct.h: a sketch that estimates the number of distinct keys in an index, for the
 * planner. */
#ifndef STORAGE_ROWS_DISTINCT_H
#define STORAGE_ROWS_DISTINCT_H

#include "base/check.h"

#define DISTINCT_KEPT 64

struct distinct {
    uint32_t count;                   /* used entries of `smallest` */
    uint64_t smallest[DISTINCT_KEPT]; /* the smallest hashes seen, in ascending order */
};

void distinct_add(struct distinct *distinct, uint64_t hash);
/* Returns the estimated number of distinct keys ever added, including removed ones. It is exact
 * below DISTINCT_KEPT keys, and has a standard error of about 13% above that. */
uint64_t distinct_estimate(const struct distinct *distinct);

#endif
