/* cluster/expiry/private.h: the parts of expiry that only cluster/ uses. */
#ifndef CLUSTER_EXPIRY_PRIVATE_H
#define CLUSTER_EXPIRY_PRIVATE_H

#include "cluster/cluster.h"
#include "row/table/expiry.h"

/* The most tables whose writers are delayed at the same time. */
#define INSERT_LIMITS_MAX 64

struct active_limit {
    uint64_t table_id;
    uint32_t rows_per_s;
    uint64_t until_us;
    /* The rows that have joined the queue, and those that had left it at `drained_us`. Both count
     * millionths of a row, of which `rows_per_s` leave in each microsecond. */
    uint64_t queued, drained, drained_us;
};

struct expiry {
    uint64_t wall_us;
    struct expiry_counts counts;
    uint64_t limits_until_us; /* When the last of the limits lapses. */
    struct active_limit limits[INSERT_LIMITS_MAX];
};

/* ---- filter.c ---- */

/* Gives `txn` the time of `from`, because one statement may use scans of both. */
void expiry_share_time(struct txn *txn, struct txn *from);
/* Returns the filter that the transaction's requests to the table carry. */
struct expiry_filter expiry_filter_of(struct txn *txn, const struct table *table);

/* ---- search.c ---- */

void write_list_add(struct write_list *list, const struct row_write *write, struct arena *arena);
/* Appends the deletion of each row that the scan returns, and closes the scan. */
MUST_USE enum status expiry_collect(struct scan *scan, struct arena *arena,
                                    struct write_list *deletes);
/* Returns a scan that locks only the rows that pass `filter`. The caller adds the positions. */
struct scan_spec expiry_scan_spec(const struct table *table, const struct expiry_filter *filter);

/* ---- replace.c ---- */

/* Implements txn_write for a table whose expired rows the transaction does not see. */
MUST_USE enum status expiry_write(struct txn *txn, const struct write_spec *spec,
                                  struct arena *arena);

/* ---- insert_limit.c ---- */

/* Suspends the fiber until the table's insert limit admits the writes. Returns OK or CANCELLED. */
MUST_USE enum status insert_limit_await(struct txn *txn, const struct write_spec *spec);

#endif
