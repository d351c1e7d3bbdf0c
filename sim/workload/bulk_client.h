/* sim/workload/bulk_client.h: the bulk workload, with large rows, large transactions and many
 * tables.
 *
 * Its SQL clients use these tables:
 *
 *     parcel    Each row has a value of between one byte and the size limit. Only the client that
 *               inserted a row updates or deletes it.
 *     crowd     One statement updates all rows together. Their column `wave` counts the updates.
 *     prize     Clients increment a version number by compare-and-set.
 *     heap<n>   Each of these belongs to one client, which fills, empties and drops it.
 *
 *   (BULK-CLIENT-1) A row of `parcel` has the value that was last acknowledged.
 *   (BULK-CLIENT-2) In every snapshot, all rows of `crowd` have the same wave. A large update and
 *       its rollback are thus both atomic.
 *   (BULK-CLIENT-3) A compare-and-set that reported an abort or no matching row has changed
 *       nothing.
 *   (BULK-CLIENT-4) A table has no rows after TRUNCATE or DELETE has emptied it.
 *   (BULK-CLIENT-5) A transaction sees the same data before and after an idle period, or gets an
 *       error.
 *   (BULK-CLIENT-6) A client updates `crowd` only after it has seen rows in it. An UPDATE that
 *       raced with the initial load could find some shards still empty and change only a part of
 *       the rows. */
#ifndef SIM_WORKLOAD_BULK_CLIENT_H
#define SIM_WORKLOAD_BULK_CLIENT_H

#include "sim/workload/sql_client.h"

#define BULK_PARCELS_MAX 6000
#define BULK_TOKENS_MAX  6000
#define BULK_PRIZES      4
#define BULK_OWN_MAX     24

/* The expected state of one row of `parcel`. Each write has a unique stamp, from which the size and
 * the bytes of the value are derived. Stamp 0 means that the row does not exist. */
struct bulk_parcel {
    uint32_t stamp; /* The stamp of the last acknowledged write. */
    /* The stamp, or unique number, of the last attempted write. While its outcome is unknown, the
     * row may have either this stamp or the last acknowledged one. */
    uint32_t next;
    uint8_t outcome; /* The outcome (enum history_outcome) of the write of `next`. */
    bool is_seen;    /* True if the final audit's scan of the table has returned the row. */
};

struct bulk_history {
    struct bulk_parcel parcels[BULK_PARCELS_MAX];
    /* The outcome (enum history_outcome) of each compare-and-set UPDATE. The index is its token, a
     * unique number that the UPDATE also writes into the row. */
    uint8_t tokens[BULK_TOKENS_MAX];
    uint32_t parcel_count, stamp_count, token_count, heap_count;
    /* The numbers of successful compare-and-sets, committed and rolled back updates of `crowd`, and
     * emptied tables. */
    uint64_t cas_updates, large_commits, large_rollbacks, emptied;
    bool is_audited;
};

struct bulk_client {
    struct sql_client sql_client;
    struct bulk_history *history;
    uint32_t value_bytes_max, crowd_rows;
    /* If true, the client only writes to `parcel` and never reads, so it takes no snapshots. */
    bool only_writes;
    bool has_crowd; /* True if `crowd` had rows when the client last read it. */
    /* The ids of some rows that this client has inserted into `parcel`. */
    uint32_t own[BULK_OWN_MAX], own_count;
    uint32_t heap; /* The number n of the client's table heap<n>, or 0 if it has none. */
    /* The version of each row of `prize`, as the client last saw it. */
    int64_t versions[BULK_PRIZES];
};

struct bulk_options {
    /* bulk_client_open overrides `pause_us_max` and `turn`. */
    struct sql_client_options sql_client;
    struct bulk_history *history;
    uint32_t value_bytes_max, crowd_rows;
    bool only_writes;
};

void bulk_client_open(struct bulk_client *client, const struct bulk_options *options);

#endif
