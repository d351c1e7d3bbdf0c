/* cluster/txn/named_lock.h: the SQL daemon's record of the named locks of its sessions (X14). */
#ifndef CLUSTER_TXN_NAMED_LOCK_H
#define CLUSTER_TXN_NAMED_LOCK_H

#include "base/map.h"
#include "base/pool.h"
#include "cluster/rpc/rpc.h"

struct name_claims {
    struct pool pool;
    struct map by_hash; /* Maps a hash of the owner and the name to a chain of lock requests. */
    struct list kept;   /* The lock requests that are pending or granted. */
    /* The lock requests whose RELEASE the system shard has not acknowledged. */
    struct list releasing;
    uint64_t sequence; /* The sequence number of the last NAMED_LOCK message. */
};

void name_claims_open(struct name_claims *claims, struct chunk_source *source);
void name_claims_close(struct name_claims *claims);
/* Handles the reply to a RELEASE, or its loss. */
void name_claims_on_answer(struct cluster *cluster, struct rpc *rpc);
/* Sends every unacknowledged RELEASE that is not in flight. */
void name_claims_retry(struct cluster *cluster);
/* Drops all named locks and closes the sessions that held them, because the controller has declared
 * this daemon dead. */
void name_claims_lose(struct cluster *cluster);

#endif
