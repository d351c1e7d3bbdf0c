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
    uint64_t sequence;    /* The sequence number of the last NAMED_LOCK message. */
    struct list unlogged; /* The granted lock requests that the log may lack (X14a). */
    /* Until this time a GET follows closely on the previous one, and may be left unlogged. */
    uint64_t frequent_until_us;
    /* From this time on, the daemon logs its locks and then sends ALL_LOGGED. It is UINT64_MAX
     * while the daemon has no marker in the system shard. */
    uint64_t log_at_us;
    /* The system shard's last known term, or 0 if the daemon has never sent GET_UNLOGGED. */
    uint32_t term;
    struct rpc all_logged;
};

void name_requests_open(struct name_requests *requests, struct chunk_source *source);
void name_requests_close(struct name_requests *requests);
/* Handles the reply to a RELEASE, a LOG or an ALL_LOGGED, or its loss. */
void name_requests_on_answer(struct cluster *cluster, struct rpc *rpc);
/* Sends those of these requests that are due and not in flight. */
void name_requests_retry(struct cluster *cluster);
/* Logs the unlogged locks at once if the system shard has a new primary, which waits for them. */
void name_requests_on_configuration(struct cluster *cluster);
/* Drops all named locks and closes the sessions that held them, because the controller has declared
 * this daemon dead. */
void name_requests_lose(struct cluster *cluster);

#endif
