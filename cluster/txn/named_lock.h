/* cluster/txn/named_lock.h: the SQL daemon's record of the named locks of its sessions (X14). */
#ifndef CLUSTER_TXN_NAMED_LOCK_H
#define CLUSTER_TXN_NAMED_LOCK_H

#include "base/map.h"
#include "base/pool.h"
#include "cluster/rpc/rpc.h"

struct name_claims {
    struct pool pool;
    struct map by_hash;    /* hash of owner and name -> chain of claims */
    struct list kept;      /* claims that are asked for or held */
    struct list releasing; /* claims whose RELEASE the system shard has not acknowledged */
    uint64_t sequence;     /* of the last request */
};

void name_claims_open(struct name_claims *claims, struct chunk_source *source);
void name_claims_close(struct name_claims *claims);
/* A RELEASE was answered or lost. */
void name_claims_on_answer(struct cluster *cluster, struct rpc *rpc);
/* Sends the RELEASEs that are not under way. */
void name_claims_retry(struct cluster *cluster);
/* Meta has ended this daemon's incarnation. Drops all claims and cancels their holders. */
void name_claims_lose(struct cluster *cluster);

#endif
