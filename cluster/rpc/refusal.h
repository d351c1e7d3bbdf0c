/* cluster/rpc/refusal.h: classifies the error statuses of shards by their consequences.
 *
 * Reads, writes and requests to the system shard share this classification. txn_on_refusal acts on
 * it.
 */
#ifndef CLUSTER_RPC_REFUSAL_H
#define CLUSTER_RPC_REFUSAL_H

#include <stdbool.h>

#include "base/status.h"

enum refusal {
    REFUSAL_OF_REQUEST, /* Only the statement fails, and the transaction continues (X9). */
    REFUSAL_PLAN_AGAIN, /* The statement must be planned again with a newer dictionary (V3). */
    /* The shard is at a limit and has not executed the request. It may accept it later. */
    REFUSAL_RETRY,
    /* The request reached a stale primary or was lost, so it needs a new route (X1). */
    REFUSAL_REROUTE,
    /* The shard does not own the request's buckets, and has not executed it (txn/reroute.h). */
    REFUSAL_MOVED,
    /* The shard has rolled the transaction back, so all other shards must do the same. */
    REFUSAL_OF_TXN,
};
/* Classifies a status other than OK. Pass UNAVAILABLE for a request whose reply was lost. */
enum refusal refusal_of(enum status status);

/* Returns whether the shard admitted the refused request, so that it now knows the transaction and
 * may hold locks for it. */
static inline bool refusal_is_taken(enum status status) {
    enum refusal refusal = refusal_of(status);
    return refusal != REFUSAL_RETRY && refusal != REFUSAL_REROUTE && refusal != REFUSAL_MOVED;
}
/* Returns whether the refusal may affect the whole transaction and not only the statement. */
static inline bool refusal_is_beyond_statement(enum status status) {
    enum refusal refusal = refusal_of(status);
    return refusal != REFUSAL_OF_REQUEST && refusal != REFUSAL_PLAN_AGAIN &&
           refusal != REFUSAL_MOVED;
}
/* Returns whether a refused request that included the commit may have committed anyway. The shard
 * may have logged the commit before it refused (X7). */
static inline bool refusal_leaves_doubt(enum status status) {
    return refusal_is_beyond_statement(status) && status != STATUS_DEADLOCK;
}

#endif
