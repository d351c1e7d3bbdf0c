/* cluster/rpc/refusal.h: what does a refusal mean for the request, its statement, its transaction?
 *
 * One table for reads, writes, changes and questions to the system shard; what is done about it is
 * txn_on_refusal's affair.
 */
#ifndef CLUSTER_RPC_REFUSAL_H
#define CLUSTER_RPC_REFUSAL_H

#include <stdbool.h>

#include "base/status.h"

enum refusal {
    REFUSAL_OF_REQUEST, /* the statement's own error; the transaction goes on without it (X9) */
    REFUSAL_PLAN_AGAIN, /* the statement may come again with a newer dictionary (V3) */
    REFUSAL_RETRY,      /* a limit: nothing was taken, the same node may take it later */
    REFUSAL_ROUTE_ANEW, /* nothing was taken, or nobody knows: another node or term leads (X1) */
    REFUSAL_OF_TXN,     /* it is over in that shard, so everywhere */
};
/* Of a status that is not OK; UNAVAILABLE: the answer was lost. */
enum refusal refusal_of(enum status status);

/* The shard knows the transaction since this request: it has its locks, or its number. */
static inline bool refusal_is_taken(enum status status) {
    enum refusal refusal = refusal_of(status);
    return refusal != REFUSAL_RETRY && refusal != REFUSAL_ROUTE_ANEW;
}
/* The request concerned more than its statement. */
static inline bool refusal_is_beyond_statement(enum status status) {
    enum refusal refusal = refusal_of(status);
    return refusal != REFUSAL_OF_REQUEST && refusal != REFUSAL_PLAN_AGAIN;
}
/* The request carried the commit: the shard may have appended it before it refused (X7). */
static inline bool refusal_leaves_doubt(enum status status) {
    return refusal_is_beyond_statement(status) && status != STATUS_DEADLOCK;
}

#endif
