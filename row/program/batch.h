/* batch.h: runs the filter and the aggregates of a pushed-down program on many rows at once.
 *
 * A set of a batch's rows is a mask with one bit for each row.
 *
 *   (PROGRAM-BATCH-1) A batch gives the results that its rows would give one by one, or it gives up
 *       and leaves the run unchanged. It gives up at any error or warning, and if it would take
 *       more than half of the work that is left. The caller then runs the rows one by one.
 */
#ifndef ROW_PROGRAM_BATCH_H
#define ROW_PROGRAM_BATCH_H

#include "row/program/program.h"

#define PROGRAM_BATCH_ROWS 64

struct program_batch;

static inline uint32_t rows_first(uint64_t rows) { return (uint32_t)__builtin_ctzll(rows); }

/* Opens a batch in the run's scratch arena, for one step in which the run may spend work_max. */
struct program_batch *program_batch_open(struct program_run *run, uint64_t work_max);
/* Replaces the batch's rows, which must be at least one, and finds those that pass the filter.
 * Returns false if it gives up, which it also does for stubs and for mixed row versions. */
bool program_batch_filter(struct program_batch *batch, const uint8_t *const *rows, uint32_t count,
                          uint64_t *accepted_out);
/* Returns the values of an operand by row number. Only those of `rows` are valid. */
const struct value *program_batch_values(struct program_batch *batch, program_operand operand,
                                         uint64_t rows);
/* Returns the values of each group key, and then of each aggregate's argument, or NULL if it gives
 * up. They are the `inputs` of the two functions below. */
const struct value *const *program_batch_evaluate(struct program_batch *batch, uint64_t rows);

/* Works like program_collect for each of the rows. */
MUST_USE enum status program_collect_batch(struct program_run *run,
                                           const struct value *const *inputs, uint64_t rows);
/* Works like program_group_in_order for the first row and some following ones of its group, and
 * removes them from the set. */
MUST_USE enum status program_group_batch(struct program_run *run, const struct value *const *inputs,
                                         uint64_t *rows_io, struct group_change *change_out);

#endif
