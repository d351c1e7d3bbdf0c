/* cluster/lock_waits.h: reports of the statements and transactions that wait in the shards.
 *
 * cluster/cluster.h explains the common statuses, and which functions suspend the fiber.
 */
#ifndef CLUSTER_LOCK_WAITS_H
#define CLUSTER_LOCK_WAITS_H

#include "base/status.h"
#include "base/wait.h"

struct cluster;

/* ---- statements that wait in a shard, for the process list ---- */

/* Names the waits of the requests that a KILL or a timeout has interrupted (WAIT-8). Call it after
 * the statement's rollback. It suspends the fiber until the shards have refused those requests, but
 * for at most 250 ms. */
void cluster_collect_interrupted_waits(struct cluster *cluster, struct waiter *waiter);
/* Asks all shards and the controller which requests wait, and why. The list is in `arena`, and
 * any SQL daemon can pass it to lock_waiters_open. A shard that does not answer within 250 ms is
 * listed as silent. Returns OK or CANCELLED. */
MUST_USE enum status cluster_lock_waits(struct cluster *cluster, struct waiter *waiter,
                                        struct arena *arena, struct slice *list_out);
/* The fibers of this daemon whose requests wait, according to a list from cluster_lock_waits. It
 * is valid until the calling fiber next waits. */
struct lock_waiters;
struct lock_waiters *lock_waiters_open(struct cluster *cluster, struct slice list,
                                       struct arena *arena);
void lock_waiters_close(struct lock_waiters *waiters);
/* The reason for which a fiber waits, and its state in the process list. The state is NULL while
 * the fiber runs or a shard works for it. */
struct wait_state {
    enum wait_reason reason;
    const char *text;
};
struct wait_state lock_waiters_find(const struct lock_waiters *waiters,
                                    const struct waiter *waiter);

/* ---- row lock waits, for the search for deadlocks through metadata locks ---- */

/* The cluster-wide id of a transaction that has requested a lock. */
struct txn_name {
    uint32_t incarnation;
    uint64_t number;
};
struct row_lock_edge {
    struct txn_name waiter, holder;
    uint64_t wait_id; /* Tells this wait from the waiter's earlier and later ones in the shard. */
};
struct row_lock_edges {
    struct row_lock_edge *items;
    uint32_t count;
};
/* Asks all shards which transaction waits for which, and lists the edges in `arena`. A shard that
 * does not answer within 250 ms is left out. Returns OK or CANCELLED. */
MUST_USE enum status cluster_row_lock_edges(struct cluster *cluster, struct waiter *waiter,
                                            struct arena *arena, struct row_lock_edges *edges_out);
struct locking_txn {
    struct txn_name name;
    const struct waiter *waiter; /* The fiber that runs the transaction. */
};
/* Lists this daemon's open transactions that have requested a lock in `arena`, and returns their
 * number. */
uint32_t cluster_locking_txns(const struct cluster *cluster, struct arena *arena,
                              struct locking_txn **txns_out);

#endif
