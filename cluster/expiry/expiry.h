/* cluster/expiry/expiry.h: the rows of tables with a time to live (X17).
 *
 * Scans and pushed-down changes never see an expired row, and txn_write deletes the expired rows
 * that hold the keys of its new rows. Their callers therefore need none of these functions, which
 * serve maintenance, and the purge that deletes expired rows in the background.
 */
#ifndef CLUSTER_EXPIRY_EXPIRY_H
#define CLUSTER_EXPIRY_EXPIRY_H

#include "base/arena.h"
#include "base/status.h"

struct cluster;
struct expiry_filter;
struct group_tally;
struct row_write;
struct scan_spec;
struct schema;
struct table;
struct txn;
struct waiter;

/* ---- the cluster time (X21), in microseconds since 1970 UTC ---- */

/* Returns the time by which rows expire, or 0 if the daemon has not learned it yet. */
uint64_t cluster_time_us(const struct cluster *cluster);
/* Suspends the fiber until the daemon has that time. Returns OK, CANCELLED or UNAVAILABLE. */
MUST_USE enum status cluster_await_time(struct cluster *cluster, struct waiter *waiter);
/* Returns `wall_us`, or the cluster time if most hosts say that this host's clock is wrong. */
uint64_t cluster_correct_clock_us(const struct cluster *cluster, uint64_t wall_us);
/* Returns the time up to which the purge may delete rows, or 0. It is earlier than the cluster time
 * while that is in doubt. `wall_us` is the result of the previous function. */
uint64_t cluster_purge_time_us(const struct cluster *cluster, uint64_t wall_us);

/* ---- transactions ---- */

enum expired_rows {
    EXPIRED_HIDDEN,
    /* Expired rows count as ordinary ones. Work that must treat every stored row needs this, such
     * as building an index, and so does the replay of changes that another server has decided. */
    EXPIRED_SHOWN,
};
/* Chooses what the transaction's later requests see. It begins with EXPIRED_HIDDEN. */
void txn_set_expired(struct txn *txn, enum expired_rows expired);
/* Returns whether the statement's locking reads and writes treat this row as absent. */
bool txn_row_is_expired(struct txn *txn, const struct table *table, struct slice row);

/* Runs a statement that counts the live rows at the transaction's snapshot, in TALLY_GROUP_COUNT
 * groups (row/table/expiry.h). Once the shards keep tallies, it scans only the expired rows.
 * Returns the errors of a scan. After UNSUPPORTED or OLD_MAP, the caller has to count the rows. */
MUST_USE enum status txn_tally(struct txn *txn, const struct table *table, struct arena *arena,
                               struct group_tally **groups_out);

/* A growing list of writes. A zeroed list is empty. */
struct write_list {
    struct row_write *items;
    uint32_t count, capacity;
    size_t bytes; /* The size of all their rows. */
};
void write_list_add(struct write_list *list, const struct row_write *write, struct arena *arena);
/* Returns a scan that locks the rows that pass `filter` for a delete. It has no positions. */
struct scan_spec expiry_scan_spec(const struct table *table, const struct expiry_filter *filter);

/* ---- the purge ---- */

/* Returns the id of the first table after `table_id` that has a time to live, or 0. */
uint64_t schema_expiring_after(const struct schema *schema, uint64_t table_id);

enum shard_choice {
    SHARDS_ALL,
    /* The live SQL daemons divide each table's shards among themselves. They need not agree at all
     * times, because two daemons that purge the same shard only skip each other's rows. */
    SHARDS_OWN,
};
/* Lists shards that have rows of the table in `arena`, in ascending order, and returns their count.
 */
uint32_t cluster_purge_shards(const struct cluster *cluster, const struct table *table,
                              enum shard_choice choice, struct arena *arena, uint16_t **shards_out);

/* The position of a pass over one shard's rows of a table. A zeroed cursor is at the start. */
struct expired_cursor {
    uint64_t schema_version; /* A pass starts again after the table has been altered. */
    uint16_t partition;      /* It counts from 0. */
    bool is_at_end;
    struct slice entry; /* The index entry after which the pass continues, or empty. */
};
struct expired_search {
    const struct table *table;
    uint16_t shard;
    uint8_t wait_policy; /* enum wait_policy */
    /* The search finds the rows that had expired at `time_us` less `allowance_us`. */
    uint64_t time_us, allowance_us;
};
/* Sends one request, which examines a bounded number of rows after the cursor. The shard locks
 * those that have expired, and checks each again under its lock. Their deletions are appended to
 * `deletes`. They and the new cursor are in `arena`. Returns the errors of a scan. */
MUST_USE enum status txn_lock_expired(struct txn *txn, const struct expired_search *search,
                                      struct expired_cursor *cursor_io, struct arena *arena,
                                      struct write_list *deletes);

/* A limit of the rate at which one SQL daemon adds rows that will expire to a table. */
struct insert_limit {
    uint64_t table_id;
    uint32_t rows_per_s;
    uint32_t duration_ms; /* The limit lapses after this time, unless it is set again. */
};
/* Makes txn_write delay the writers that exceed the limit, so that the purge can catch up. */
void cluster_limit_inserts(struct cluster *cluster, const struct insert_limit *wanted);

struct expiry_counts {
    uint64_t replaced_rows; /* The expired rows that writers have deleted to take their keys. */
    uint64_t delay_us;      /* The total time for which insert limits have delayed writers. */
};
struct expiry_counts cluster_expiry_counts(const struct cluster *cluster);

#endif
