/* cluster/rpc/interrupted.h: the waits of requests whose statement was cancelled. */
#ifndef CLUSTER_RPC_INTERRUPTED_H
#define CLUSTER_RPC_INTERRUPTED_H

#include "cluster/rpc/rpc.h"

/* Remembers a locking or writing request that is about to be forgotten, if it is unanswered and its
 * fiber is cancelled. */
void interrupted_add(struct cluster *cluster, const struct rpc *rpc);
/* Takes the waits from a reply that matches no RPC, if it belongs to such a request. */
void interrupted_on_answer(struct cluster *cluster, const struct message *message);
void interrupted_close(struct rpc_table *rpcs);

#endif
