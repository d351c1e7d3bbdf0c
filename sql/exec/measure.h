/* sql/exec/measure.h: per-operator measurements for EXPLAIN ANALYZE. */
#ifndef SQL_EXEC_MEASURE_H
#define SQL_EXEC_MEASURE_H

#include "sql/exec/execution.h"

/* The measurements of one operator. Times, requests and bytes include those of its inputs. */
struct measure {
    stage_next *next; /* the operator's original functions */
    void (*rewind)(struct stage *stage, struct execution *execution);
    uint64_t rows, loops, requests, bytes;
    uint64_t first_ns, all_ns; /* time until the first row and total time, summed over all loops */
    /* whether the current run of the operator (a "loop") has started, and whether its first call
     * has returned */
    uint8_t is_begun, has_row;
    /* The node is the inner scan of a lookup join. The join reads it directly, so it has no
     * measurements of its own. */
    uint8_t is_within;
};

/* Allocates one zeroed measure for each node of the plan. */
struct measure *measures_new(const struct exec_context *context);
/* Wraps the stage's functions so that its rows, time and requests are measured. */
void measure_stage(const struct execution *execution, struct stage *stage);

#endif
