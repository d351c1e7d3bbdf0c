/* purge_pace.h: decides when a table is purged again, and whether its writers must slow down.
 *
 * A pass goes once over the rows of a table in all shards that this SQL daemon purges. The
 * functions here only compute, from the work that the passes report.
 */
#ifndef SQL_STATEMENT_PURGE_PACE_H
#define SQL_STATEMENT_PURGE_PACE_H

#include <stdbool.h>
#include <stdint.h>

/* The purge measures its rate over windows of this length. */
#define PURGE_WINDOW_US 100000

struct purge_work {
    uint64_t rows, requests; /* The deleted rows, and the requests that have searched for them. */
    uint32_t batches, full_batches;
};

/* A zeroed pace is that of a table before its first pass. */
struct purge_pace {
    uint64_t pass_since_us, previous_since_us, window_since_us;
    struct purge_work pass, window;
    bool was_long; /* The previous pass took too long for a purge that keeps up. */
};

void purge_pace_begin_pass(struct purge_pace *pace, uint64_t now_us);
/* Records a batch. If that ends a window in which the purge was behind, it returns the rows per
 * second that writers may add to the purged shards. Otherwise it returns 0. */
uint64_t purge_pace_add_batch(struct purge_pace *pace, const struct purge_work *batch,
                              uint64_t now_us);
/* Returns the pause before the next pass. `table_count` is the number of tables that expire. */
uint64_t purge_pace_end_pass(struct purge_pace *pace, uint64_t table_count, uint64_t now_us);

#endif
