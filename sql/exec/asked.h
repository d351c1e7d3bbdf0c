/* sql/exec/asked.h: outer rows that ask an index together: a request for many of them.
 *
 *   outer rows --> store --> positions of each --> sorted, equal ones once --> one scan
 *
 * Of the look-up join (exec/lookup.c), and of subqueries that run for each row (exec/gather.c).
 */
#ifndef SQL_EXEC_ASKED_H
#define SQL_EXEC_ASKED_H

#include "sql/exec/execution.h"

/* ---- outer rows ---- */

#define ASKING_FIRST 16 /* rows of the first batch where a LIMIT may want no more */
#define ASKING_MAX   512

struct asking {
    struct arena *arena; /* of the batch, and of whatever is found for it */
    struct waiter *waiter;
    struct row_store rows;
    struct slot_image left; /* ASKED-1 */
    uint32_t size;          /* of the next batch */
    uint32_t size_max;
    uint32_t demanded_count;     /* batches so far that a demand has limited (exec_demand) */
    size_t found_bytes_max;      /* of the rows that answered_take copies for one */
    struct scan_source *sources; /* by row, if keeps_sources */
    bool keeps_sources;
    bool is_input_done;
};
/* Of the node's input. */
void asking_open(struct asking *asking, struct execution *execution, const struct plan_node *node);
/* The next batch; END: no row is left. */
MUST_USE enum status asking_read(struct asking *asking, struct execution *execution,
                                 struct stage *input);
void asking_rewind(struct asking *asking);

/* ---- what they ask for ---- */

/* What one outer row asks for; sorted by key. */
struct wanted {
    struct access_position position;
    uint64_t prefix; /* of its key, as a number that rises with it: most comparisons need no more */
    uint32_t outer;  /* row of the store */
};
struct asked {
    struct wanted *wanted;
    uint32_t wanted_count;
    uint32_t *firsts;             /* by ordinal: place in wanted; one more at the end */
    struct access_list positions; /* different ones, by ordinal */
};
MUST_USE enum status asked_find(struct asked *asked, const struct asking *asking,
                                struct execution *execution, const struct access_path *path);

/* ---- what was found, by who asked ---- */

struct answered {
    struct scan_batch taken; /* as they came */
    bool is_whole;           /* the scan is at its end; else it goes on behind those */
    /* When it is whole: */
    struct scan_row *rows; /* by ordinal */
    uint32_t *firsts;      /* by ordinal: place in rows; one more at the end */
    uint32_t *ordinals;    /* by outer row; ROW_NONE: it asked for nothing */
};
/* Copies of the scan's rows, until they are too many. */
MUST_USE enum status answered_take(struct answered *answered, const struct asked *asked,
                                   const struct asking *asking, struct scan *scan);
/* The rows that were found for an outer one. */
struct scan_batch answered_rows(const struct answered *answered, uint32_t outer);

#endif
