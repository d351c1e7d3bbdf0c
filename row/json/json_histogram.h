/* json_histogram.h: a histogram of durations in the status report of a daemon.
 *
 * Its form is {"sum_us": N, "counts": [...]}, with the buckets of base/histogram.h up to the last
 * one that is not empty. Programs of different releases read each other's reports during an
 * upgrade, so other buckets would need another key than "counts".
 */
#ifndef ROW_JSON_JSON_HISTOGRAM_H
#define ROW_JSON_JSON_HISTOGRAM_H

#include "base/histogram.h"
#include "row/json/json_build.h"

/* Appends one item, like json_add. */
void json_add_histogram(struct json_builder *builder, const char *key,
                        const struct histogram *histogram);
/* Adds the histogram in `value` to `sum`. A value of any other shape, or NULL, adds nothing. */
void json_merge_histogram(const struct json *value, struct histogram *sum);

#endif
