/* sql/exec/lookup_batch.h: outer rows that ask an index together: a request for many of them.
 *
 *   outer rows --> store --> positions of each --> sorted, equal ones once --> one scan
 *
 * Of the look-up join (exec/lookup.c), and of subqueries that run for each row (exec/gather.c).
 */
#ifndef SQL_EXEC_LOOKUP_BATCH_H
#define SQL_EXEC_LOOKUP_BATCH_H

#include "sql/exec/execution.h"

/* ---- outer rows ---- */

#define OUTER_BATCH_FIRST 16 /* rows of the first batch where a LIMIT may want no more */
#define OUTER_BATCH_MAX   512

struct outer_batch {
    struct arena *arena; /* of the batch, and of whatever is found for it */
    struct waiter *waiter;
    struct row_store rows;
    struct slot_image left; /* LOOKUP-BATCH-1 */
    uint32_t size;          /* of the next batch */
    uint32_t size_max;
    uint32_t demanded_count;     /* batches so far that a demand has limited (exec_demand) */
    size_t found_bytes_max;      /* of the rows that lookup_result_take copies for one */
    struct scan_source *sources; /* by row, if keeps_sources */
    bool keeps_sources;
    bool is_input_done;
};
/* Of the node's input. */
void outer_batch_open(struct outer_batch *outer_batch, struct execution *execution,
                      const struct plan_node *node);
/* The next batch; END: no row is left. */
MUST_USE enum status outer_batch_read(struct outer_batch *outer_batch, struct execution *execution,
                                      struct stage *input);
void outer_batch_rewind(struct outer_batch *outer_batch);

/* ---- what they ask for ---- */

/* What one outer row asks for; sorted by key. */
struct lookup_key {
    struct access_position position;
    uint64_t prefix; /* of its key, as a number that rises with it: most comparisons need no more */
    uint32_t outer;  /* row of the store */
};
struct lookup_keys {
    struct lookup_key *requests;
    uint32_t request_count;
    uint32_t *firsts;             /* by ordinal: place in wanted; one more at the end */
    struct access_list positions; /* different ones, by ordinal */
};
MUST_USE enum status lookup_keys_find(struct lookup_keys *lookup_keys,
                                      const struct outer_batch *outer_batch,
                                      struct execution *execution, const struct access_path *path);

/* ---- what was found, by who asked ---- */

struct lookup_result {
    struct scan_batch taken; /* as they came */
    bool is_whole;           /* the scan is at its end; else it goes on behind those */
    /* When it is whole: */
    struct scan_row *rows; /* by ordinal */
    uint32_t *firsts;      /* by ordinal: place in rows; one more at the end */
    uint32_t *ordinals;    /* by outer row; ROW_NONE: it asked for nothing */
};
/* Copies of the scan's rows, until they are too many. */
MUST_USE enum status lookup_result_take(struct lookup_result *lookup_result,
                                        const struct lookup_keys *lookup_keys,
                                        const struct outer_batch *outer_batch, struct scan *scan);
/* The rows that were found for an outer one. */
struct scan_batch lookup_result_rows(const struct lookup_result *lookup_result, uint32_t outer);

#endif
