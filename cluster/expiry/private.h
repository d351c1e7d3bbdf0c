/* cluster/expiry/private.h: the parts of expiry that only cluster/ uses. */
#ifndef CLUSTER_EXPIRY_PRIVATE_H
#define CLUSTER_EXPIRY_PRIVATE_H

#include "cluster/expiry/expiry.h"
#include "cluster/read.h"
#include "row/table/expiry.h"
#include "wire/node_clock.h"

struct write_spec;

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
    struct node_clock clock;
    struct expiry_counts counts;
    uint64_t limits_until_us; /* When the last of the limits lapses. */
    struct active_limit limits[INSERT_LIMITS_MAX];
};

/* The cluster times of a transaction (filter.c). Each is 0 while there is none. */
struct txn_times {
    uint64_t snapshot_us, statement_us;
    int64_t renewed_us; /* The earliest expiry that the transaction has put off. */
    int64_t read_us;    /* The earliest expiry among the rows of its locking reads. */
    uint64_t locked_us; /* The transaction had all locks of its finished statements by then. */
    bool is_locking;    /* The current statement has asked a shard for locks. */
};

/* ---- filter.c ---- */

/* Waits like cluster_await_time if the transaction needs the time for this table. */
MUST_USE enum status expiry_await_time(struct txn *txn, const struct table *table);
/* Returns `time_us`, or less if the transaction's time stops before it (EXPIRY-FILTER-4). */
uint64_t expiry_limit_time_us(const struct txn *txn, uint64_t time_us);
/* Returns the time of the statement's locking reads and writes, which the first call fixes. */
uint64_t expiry_statement_time_us(struct txn *txn);
/* These return the filter for the newest rows of the table, and the filter of a scan. */
struct expiry_filter expiry_filter_of(struct txn *txn, const struct table *table);
struct expiry_filter expiry_filter_of_scan(const struct scan *scan);
/* Returns the filter for a read at the transaction's snapshot, which it must have. */
struct expiry_filter expiry_filter_of_snapshot(struct txn *txn, const struct table *table);
void expiry_end_statement(struct txn *txn);
/* Records that a locking read has returned a row with this value in the expiry column. */
void expiry_note_read(struct txn *txn, const struct table *table, int64_t value);
/* Records the writes that put off the expiry of a row. */
void expiry_note_renewals(struct txn *txn, const struct write_spec *spec);
/* Rolls the transaction back if it can no longer commit because a row has expired. */
void expiry_validate(struct txn *txn);

/* ---- search.c ---- */

/* Appends the deletion of each row that the scan returns, and closes the scan. */
MUST_USE enum status expiry_collect(struct scan *scan, struct arena *arena,
                                    struct write_list *deletes);

/* ---- replace.c ---- */

/* Implements txn_write for a table whose expired rows the transaction does not see. */
MUST_USE enum status expiry_write(struct txn *txn, const struct write_spec *spec,
                                  struct arena *arena);

/* ---- insert_limit.c ---- */

bool insert_limit_is_active(struct cluster *cluster, const struct table *table);
/* Suspends the fiber until the table's insert limit admits the writes. Returns OK or CANCELLED. */
MUST_USE enum status insert_limit_await(struct txn *txn, const struct write_spec *spec);

#endif
