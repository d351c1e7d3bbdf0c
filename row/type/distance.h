/* distance.h: the distances between vectors (vector.h), for shards and SQL daemons alike. */
#ifndef ROW_TYPE_DISTANCE_H
#define ROW_TYPE_DISTANCE_H

#include "row/type/vector.h"

enum distance_metric {
    DISTANCE_EUCLIDEAN,
    DISTANCE_COSINE, /* 1 minus the cosine of the angle, or NULL if a vector has only zeros */
    DISTANCE_DOT,    /* the negated dot product, so that a lower value is nearer here too */
    DISTANCE_UNKNOWN,
};
/* Finds a metric by its name, in any case. */
enum distance_metric distance_metric_of(struct slice name);

/* Computes DISTANCE(a, b, metric) as a DOUBLE, or NULL if an argument is NULL. Returns NO_DISTANCE
 * unless `a` and `b` are valid vectors of one size, and `metric` is the name of a metric. */
MUST_USE enum status distance_compute(const struct value *a, const struct value *b,
                                      const struct value *metric, struct value *out);
/* Returns the cost of that call for a work budget (base/work_budget.h). */
static inline uint64_t distance_work(const struct value *a) { return a->size / 8; }

/* The kernel for processors without AVX, which is public so that every machine tests it. It takes
 * two vectors of `size` bytes. Returns NaN for invalid elements, and infinity in place of NULL. */
double distance_portable(enum distance_metric metric, const uint8_t *a, const uint8_t *b,
                         size_t size);

#endif
