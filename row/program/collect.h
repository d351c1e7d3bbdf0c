/* collect.h: the aggregate states that hash aggregation (collect.c) shares with grouping in index
 * order (ordered_groups.c). */
#ifndef ROW_PROGRAM_COLLECT_H
#define ROW_PROGRAM_COLLECT_H

#include "row/program/private.h"

struct accumulator {
    uint64_t count;     /* the non-NULL values seen, which is also the result of COUNT */
    struct value value; /* the current result of MIN, MAX, FIRST or a bit function */
    uint32_t capacity;  /* size of the reusable memory at value.bytes (PROGRAM-COLLECT-2) */
    /* SUM adds integers and small decimals of scale `scale` here, because 64-bit addition is fast.
     * sum_flush moves this part into `exact`. */
    int64_t small;
    uint8_t scale;
    double approximate;
    struct decimal exact;
};

/* Stores a copy of `value` in the accumulator. A string reuses the memory of the previous one if it
 * fits (PROGRAM-COLLECT-2). */
void accumulator_keep(struct accumulator *a, const struct value *value,
                      const struct program_run *run);
/* Computes a row's group keys and aggregate arguments, and leaves the keys in run->output_values.
 * Returns BUSY if collecting the row would exceed the work budget (PROGRAM-COLLECT-4). */
MUST_USE enum status collect_evaluate(struct program_run *run, struct slice row);
/* Converts the keys in run->output_values to the types of their output columns. */
MUST_USE enum status collect_convert_keys(struct program_run *run);
/* Adds the row of the last collect_evaluate to a group's aggregates. */
MUST_USE enum status collect_accumulate(struct program_run *run, struct accumulator *accumulators);
/* Appends the output row of a group. `values_io` has a place for each output column, and begins
 * with the group's keys. */
MUST_USE enum status collect_encode(struct program_run *run, struct value *values_io,
                                    struct accumulator *accumulators, struct buffer *out);

#endif
