/* sim/workload/bucket_client.h: the workload whose statements and transactions span the cut-over of
 * buckets.
 *
 * A cut-over takes a few milliseconds, so ordinary clients are rarely in the middle of anything
 * when it happens. These clients begin their work, wait until some bucket has changed its owner,
 * and then go on. Each SQL daemon has three of them:
 *
 *     scanner    reads a table in many small batches, and pauses in the middle of the result
 *     holder     keeps a row lock, a write, a range lock or a snapshot, and then reads again
 *     intruder   writes to the holders' rows and ranges just after a cut-over
 *
 *   (BUCKET-CLIENT-1) A scan returns every row exactly once, and in the requested order (E3).
 *   (BUCKET-CLIENT-2) A row does not change while a transaction that later commits has locked or
 *       written it, and that write is not lost (E5).
 *   (BUCKET-CLIENT-3) No row enters a range that such a transaction has locked (E6).
 *   (BUCKET-CLIENT-4) A snapshot does not change (E4, E5).
 *   (BUCKET-CLIENT-5) A deleted row stays deleted, also when its bucket returns to a shard (E4).
 *   (BUCKET-CLIENT-6) A grouping that the shards compute or finish has every row once (T13, T14).
 *       A scan that a LIMIT stops has the first rows (SCAN-2, SCAN-15).
 */
#ifndef SIM_WORKLOAD_BUCKET_CLIENT_H
#define SIM_WORKLOAD_BUCKET_CLIENT_H

#include "sim/workload/sql_client.h"

#define BUCKET_CLIENT_ROWS 128 /* The rows of the table that is scanned. */

enum bucket_role { BUCKET_SCANNER, BUCKET_HOLDER, BUCKET_INTRUDER, BUCKET_ROLE_COUNT };

struct bucket_history {
    uint64_t
        cut_over_count; /* How often a shard has gained buckets (sim/checker/bucket_checker.h). */
    uint32_t held_row;  /* The row that a holder has read last, or 0 if it was a range. */
    uint32_t held_room; /* The room of that range, or 0 if it is a range of nights. */
    /* The scans and the holders' transactions that have spanned a cut-over and succeeded. */
    uint64_t scan_count, hold_count;
};

struct bucket_client {
    struct sql_client sql_client;
    struct bucket_history *history;
    enum bucket_role role;
    struct bucket_scan {
        bool is_seen[BUCKET_CLIENT_ROWS + 1];
        bool is_ordered, has_spanned;
        uint32_t row_count, pause_row;
        int64_t last_rank, sum;
        const char *flaw; /* The first way in which the result is wrong, or NULL. */
    } scan;
};

/* Starts a client. It overrides `pause_us_max` and `turn` in `options`. */
void bucket_client_open(struct bucket_client *client, const struct sql_client_options *options,
                        struct bucket_history *history, enum bucket_role role);

#endif
