/* cluster/named_locks.h: the cluster-wide named locks of GET_LOCK and RELEASE_LOCK (X14).
 *
 * cluster/cluster.h explains the common statuses, and which functions suspend the fiber.
 */
#ifndef CLUSTER_NAMED_LOCKS_H
#define CLUSTER_NAMED_LOCKS_H

#include "base/status.h"
#include "base/wait.h"
#include "wire/request_mode.h"

struct cluster;

/* A session as the holder of named locks (X14). It must not move, and cluster_named_lock_forget
 * must be called before it is freed. Names are compared as bytes. */
struct named_lock_owner {
    uint64_t id; /* The id must be unique among all sessions of the cluster. */
    struct waiter *waiter;
    struct list requests;
    /* The session has lost a named lock, because the controller declared this daemon dead. The
     * session's waiter has been cancelled with CANCEL_CONNECTION, and it must not run another
     * statement. */
    bool has_lost;
};
void named_lock_owner_open(struct named_lock_owner *owner, uint64_t id, struct waiter *waiter);
/* Acquires a named lock (GET_LOCK), or increments its count if the owner already holds it. A
 * wait_ms of UINT32_MAX waits without a limit. Returns OK, LOCK_TIMEOUT, DEADLOCK, FULL,
 * UNAVAILABLE or CANCELLED. Only OK acquires the lock. */
MUST_USE enum status cluster_named_lock_get(struct cluster *cluster, struct named_lock_owner *owner,
                                            struct slice name, uint32_t wait_ms);
/* Returns how many times the owner currently holds the named lock. */
uint64_t cluster_named_lock_depth(const struct cluster *cluster,
                                  const struct named_lock_owner *owner, struct slice name);
/* Lists the names of the locks that the owner holds in `arena`, and returns their number. The names
 * are valid until the fiber next waits. */
uint32_t named_lock_owner_names(const struct named_lock_owner *owner, struct arena *arena,
                                struct slice **names_out);
/* Undoes one cluster_named_lock_get (RELEASE_LOCK). Returns OK, DENIED if another session holds the
 * lock, or NOT_FOUND if it is free. A holder's release completes even if the fiber is cancelled. */
MUST_USE enum status cluster_named_lock_release(struct cluster *cluster,
                                                struct named_lock_owner *owner, struct slice name);
/* Releases all of the owner's named locks (RELEASE_ALL_LOCKS). *count_out receives the number of
 * cluster_named_lock_get calls that this undoes. */
MUST_USE enum status cluster_named_lock_release_all(struct cluster *cluster,
                                                    struct named_lock_owner *owner,
                                                    uint64_t *count_out);
/* Releases all of the owner's named locks without waiting, because its session ends. */
void cluster_named_lock_forget(struct cluster *cluster, struct named_lock_owner *owner);
/* Returns OK and the id of the named lock's holder, or NOT_FOUND if the lock is free. */
MUST_USE enum status cluster_named_lock_holder(struct cluster *cluster, struct waiter *waiter,
                                               struct slice name, uint64_t *owner_id_out);

#endif
