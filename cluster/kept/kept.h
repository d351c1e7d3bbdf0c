/* cluster/kept/kept.h: the part of the public interface that reads a snapshot for a backup (B1).
 *
 * A kept snapshot belongs to a SQL daemon and not to a transaction. It lasts while its lease is
 * renewed, and any number of daemons may keep the same one. It reads every table by the definition
 * that the table had at the snapshot, even if the table has been altered or dropped since. It holds
 * no lock, and delays no schema change.
 *
 * cluster/cluster.h explains the common statuses.
 */
#ifndef CLUSTER_KEPT_KEPT_H
#define CLUSTER_KEPT_KEPT_H

#include "base/arena.h"
#include "base/wait.h"

struct cluster;
struct scan;
struct schema;
struct table;
struct txn;

/* One SQL daemon keeps at most this many snapshots. */
#define KEPT_SNAPSHOTS_MAX 16

struct kept_name {
    uint64_t cluster_id; /* The random id of the data dictionary (V7). */
    uint64_t snapshot;
};

/* Takes a snapshot at which the dictionary is exactly `schema`, and keeps it for `lease_ms`.
 * Returns
 *     OLD_SCHEMA  the dictionary has changed; try again with the newest version
 *     BUSY        the daemon keeps KEPT_SNAPSHOTS_MAX snapshots already */
MUST_USE enum status kept_take(struct cluster *cluster, struct waiter *waiter,
                               const struct schema *schema, uint32_t lease_ms,
                               struct kept_name *name_out);
/* Renews the lease on a snapshot, or begins to keep one that another daemon has taken. Returns
 *     SNAPSHOT_ENDED  the snapshot has ended, or is not one of this cluster
 *     BUSY            as for kept_take */
MUST_USE enum status kept_renew(struct cluster *cluster, struct waiter *waiter,
                                const struct kept_name *name, uint32_t lease_ms);
/* Ends this daemon's lease on the snapshot, if it has one. */
void kept_release(struct cluster *cluster, const struct kept_name *name);
/* Returns how many of the snapshots that this daemon keeps are older than `timestamp`. */
uint32_t kept_count_below(const struct cluster *cluster, uint64_t timestamp);

/* Opens a read-only transaction at a snapshot, and renews the lease. Returns NULL unless this
 * daemon keeps the snapshot. The caller must end the transaction with txn_rollback. */
struct txn *kept_open_txn(struct cluster *cluster, struct waiter *waiter,
                          const struct kept_name *name);
/* Reads the definition that a table had at the snapshot of such a transaction, into `arena`.
 * Returns NOT_FOUND if there was no table with this id. */
MUST_USE enum status kept_read_table(struct txn *txn, uint32_t table_id, struct arena *arena,
                                     const struct table **table_out);

/* Returns the table with the lowest id above `table_id`, even a hidden one, or NULL. */
const struct table *schema_table_after(const struct schema *schema, uint64_t table_id);

/* Divides the buckets into one set for each shard that has some now, and returns the number of
 * sets. They are encoded as in wire/bucket_set.h. */
uint32_t cluster_bucket_sets(struct cluster *cluster, struct arena *arena, struct slice **sets_out);

struct bucket_scan_spec {
    const struct table *table;
    uint16_t partition; /* Counted from 1, or 0 for an unpartitioned table. */
    /* An encoded set of buckets, or empty for all. It must be empty if the system shard has all
     * rows of the table. */
    struct slice buckets;
    struct slice after_key; /* The scan begins after this primary key, unless it is empty. */
};
/* Opens a non-locking scan of whole rows in primary key order, in any transaction. Returns INVALID
 * if the set of buckets or the partition does not fit. */
MUST_USE enum status scan_open_buckets(struct txn *txn, const struct bucket_scan_spec *spec,
                                       struct arena *arena, struct scan **scan_out);

#endif
