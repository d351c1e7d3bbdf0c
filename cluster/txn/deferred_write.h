/* cluster/txn/deferred_write.h: writes to locked rows, which the daemon does not wait for (X19).
 *
 * A deferred write is a numbered WRITE without a reply. The driver sends it with the next message
 * for the same storage daemon, at the latest with the commit. CockroachDB's write pipelining is
 * similar, but checks its writes at the commit. Here the request numbers do that (X2).
 *
 *   (DEFERRED-WRITE-1) A write is deferred only if it can neither wait nor fail in the shard. It
 *       updates or deletes a cached row that is locked exclusively, and changes no index entry that
 *       another transaction could lock.
 *   (DEFERRED-WRITE-2) Each reply of a shard says how many bytes the transaction may defer until
 *       the next one. That bounds the unanswered writes, and lets a full shard report its errors at
 *       the statement that causes them.
 *   (DEFERRED-WRITE-3) If a deferred write fails nevertheless or is lost, its transaction aborts.
 *   (DEFERRED-WRITE-4) Only a dirty read could notice that a write is late. The reads of this
 *       daemon follow the write on its connection. Before a dirty read, any other daemon asks this
 *       one to deliver its deferred writes and to defer none for a while (X20).
 */
#ifndef CLUSTER_TXN_DEFERRED_WRITE_H
#define CLUSTER_TXN_DEFERRED_WRITE_H

#include "cluster/cluster.h"

/* The topic of the PEER_QUERY of DEFERRED-WRITE-4, which has no payload. */
#define DIRTY_READS_TOPIC (UINT8_MAX - 1)

struct deferred_writes {
    uint64_t count;
    /* The value of `count` when the shards last confirmed that they have received everything. */
    uint64_t delivered_count;
    uint64_t suspended_until_us; /* Until then, another daemon may read uncommitted rows. */
    /* The other daemons of the configuration with this revision defer nothing until this time. */
    uint64_t lease_revision, lease_until_us;
    bool is_renewing; /* A fiber is asking them for a new lease. */
};

/* Defers all of the writes, or none and returns false. The table must not be temporary. */
bool deferred_write_try(struct txn *txn, const struct write_spec *spec, struct arena *arena);
/* Runs a pushed-down change of keys that are all cached with exclusive locks, and defers its
 * writes. Returns false, and changes nothing, if the shards must run it. */
bool deferred_change_try(struct txn *txn, const struct change_spec *spec, struct arena *arena,
                         struct change_result *result_out);

/* Suspends the fiber until a dirty read would see the deferred writes of all other SQL daemons.
 * Returns OK or CANCELLED. */
MUST_USE enum status dirty_reads_admit(struct txn *txn);
/* Serves a query with DIRTY_READS_TOPIC. It may suspend the fiber. */
void dirty_reads_serve(struct cluster *cluster, struct waiter *waiter);

#endif
