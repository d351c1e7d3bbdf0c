/* collect.h: the aggregate states that hash aggregation (collect.c) shares with grouping in index
 * order (ordered_groups.c). */
#ifndef ROW_PROGRAM_COLLECT_H
#define ROW_PROGRAM_COLLECT_H

#include "row/program/batch.h"
#include "row/program/private.h"

struct accumulator {
    uint64_t count;     /* the non-NULL values seen, which is also the result of COUNT */
    struct value value; /* the current result of MIN, MAX, FIRST or a bit function */
    uint32_t capacity;  /* size of the reusable memory at value.bytes (PROGRAM-COLLECT-2) */
    /* SUM adds integers and small decimals of scale `scale` here, because 64-bit addition is fast.
     * sum_flush moves this part into `exact`. */
    int64_t small;
    uint64_t small_head; /* the value_head of the last value that was added there, or 0 */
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
/* Adds a non-NULL value to an aggregate. */
MUST_USE enum status accumulator_add(struct program_run *run, const struct program_aggregate *item,
                                     struct accumulator *a, const struct value *value);
/* Adds one row of a batch to a group's aggregates. */
MUST_USE static inline enum status collect_accumulate_row(struct program_run *run,
                                                          const struct value *const *inputs,
                                                          uint32_t row, struct accumulator *a) {
    const struct program_aggregate *item = run->program->aggregates;
    const struct accumulator *end = a + run->program->aggregate_count;
    for (inputs += run->program->group_count; a < end; a++, item++, inputs++) {
        int64_t sum;
        if (item->function <= AGGREGATE_COUNT) {
            a->count += item->function == AGGREGATE_COUNT_ROWS || !value_is_null(&(*inputs)[row]);
            continue;
        }
        const struct value *value = &(*inputs)[row];
        if (value_is_null(value)) continue;
        if (value_head(value) == a->small_head &&
            !__builtin_add_overflow(a->small, value->i, &sum)) {
            a->small = sum;
            a->count++;
            continue;
        }
        const enum status status = accumulator_add(run, item, a, value);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}
/* Adds some rows of a batch to one group's aggregates, one aggregate after the other. */
MUST_USE enum status collect_accumulate_rows(struct program_run *run,
                                             const struct value *const *inputs, uint64_t rows,
                                             struct accumulator *accumulators);
/* Computes a group's aggregates. `values_io` has a place for each output column, and begins with
 * the group's keys. */
MUST_USE enum status collect_results(struct program_run *run, struct value *values_io,
                                     struct accumulator *accumulators);

#endif
