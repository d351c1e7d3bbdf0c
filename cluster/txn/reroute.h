/* cluster/txn/reroute.h: what a transaction does when a shard refuses a request as OLD_MAP (E3a).
 *
 * Such a refusal means that buckets have moved. It never fails the statement. The caller reports it
 * with txn_note_moved, waits with txn_await_route, and sends the request again by the newest map.
 *
 *   (REROUTE-1) A refused request has had no effect. A shard that has refused all requests of a
 *       transaction is "unused". It takes no part in the commit, and may fail over or retire
 *       without aborting the transaction.
 *   (REROUTE-2) A shard that has accepted a request stays a participant, even if it has lost all
 *       the buckets of that request. It still answers for the transaction's range locks (E6).
 *   (REROUTE-3) A shard retires only when it owns no bucket, has no transaction, and remembers no
 *       commit that a live SQL daemon has yet to finish. So a request that was lost with a retired
 *       shard has had no effect either.
 */
#ifndef CLUSTER_TXN_REROUTE_H
#define CLUSTER_TXN_REROUTE_H

#include "cluster/txn/txn.h"

/* The refusals of one request since it last succeeded. A zeroed struct stands for none. */
struct reroute {
    uint32_t refusal_count;
    uint64_t first_us, last_us;
};

/* Returns the status of a request for rows that has ended. A lost request has UNAVAILABLE, or
 * OLD_MAP if its shard has retired (REROUTE-3). A request that the caller has not sent at all, and
 * has left in the state RPC_IDLE, has OLD_MAP too. */
MUST_USE enum status txn_request_status(const struct txn *txn, const struct rpc *rpc);
/* Records that a locking or writing request has the status OLD_MAP. */
void txn_note_moved(struct txn *txn, const struct rpc *rpc);
/* Prepares the next try of a refused request, and waits briefly if earlier tries were refused too.
 * Returns OK, CANCELLED, or UNAVAILABLE if no shard has owned its buckets for too long. */
MUST_USE enum status txn_await_route(struct txn *txn, struct reroute *reroute);
/* Ends the transaction in its unused shards, and removes them from its list (REROUTE-1). */
void txn_leave_unused_shards(struct txn *txn);

#endif
