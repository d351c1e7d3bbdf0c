/* cluster/txn/named_lock.h: the SQL daemon's record of the named locks of its sessions (X14). */
#ifndef CLUSTER_TXN_NAMED_LOCK_H
#define CLUSTER_TXN_NAMED_LOCK_H

#include "base/map.h"
#include "base/pool.h"
#include "cluster/rpc/rpc.h"

struct name_requests {
    struct pool pool;
    struct map by_hash; /* Maps a hash of the owner and the name to a chain of lock requests. */
    struct list kept;   /* The lock requests that are pending or granted. */
    /* The lock requests whose RELEASE the system shard has not acknowledged. */
    struct list releasing;
    uint64_t sequence; /* The sequence number of the last NAMED_LOCK message. */
};

void name_requests_open(struct name_requests *requests, struct chunk_source *source);
void name_requests_close(struct name_requests *requests);
/* Handles the reply to a RELEASE, or its loss. */
void name_requests_on_answer(struct cluster *cluster, struct rpc *rpc);
/* Sends every unacknowledged RELEASE that is not in flight. */
void name_requests_retry(struct cluster *cluster);
/* Drops all named locks and closes the sessions that held them, because the controller has declared
 * this daemon dead. */
void name_requests_lose(struct cluster *cluster);

#endif
