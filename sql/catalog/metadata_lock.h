/* metadata_lock.h: the metadata locks and waits of all sessions of the cluster.
 *
 * No daemon keeps such a list, because a transaction records the objects that it uses only in its
 * own session (V4). The list is collected on demand, for performance_schema.metadata_locks
 * (monitor/metadata_locks.c) and for deadlock detection (metadata_deadlock.c).
 */
#ifndef SQL_CATALOG_METADATA_LOCK_H
#define SQL_CATALOG_METADATA_LOCK_H

#include "cluster/rpc/sql_peer.h"
#include "sql/catalog/sql_peer.h"
#include "sql/session/metadata_wait.h"

struct txn_name;

/* A waiting session searches for deadlocks after this time, and again after each such time. */
#define METADATA_DEADLOCK_US 100000

struct metadata_lock {
    struct table_access object;
    enum metadata_lock_kind kind;
    bool is_pending;
    /* The lock is a use by a running statement that has an outdated definition of the table. */
    bool is_outdated;
};

/* One session's locks, its wait, and the transactions by which it holds or wants row locks. */
struct session_locks {
    uint64_t id;
    enum metadata_wait_kind wait_kind;
    uint64_t wait_id, since_wall_us, blocker_id; /* As in struct metadata_wait. */
    bool is_writing, is_defining;                /* As in struct table_uses. */
    struct metadata_lock *locks;
    struct txn_name *txns;
    uint32_t lock_count, txn_count;
};

struct session_locks_list {
    struct session_locks *items;
    uint32_t count, capacity;
    struct peer_query_answers answers; /* They tell whether a daemon was left out. */
};

/* Asks all SQL daemons for the sessions that `viewer` may see. If `viewer` is NULL, it lists the
 * sessions that run a statement, because no other session can be part of a deadlock. A daemon that
 * is silent for a second is left out. The list is in `arena`. Returns OK or CANCELLED. */
MUST_USE enum status metadata_locks_collect(struct sql_server *server, struct waiter *waiter,
                                            const struct viewer *viewer, struct arena *arena,
                                            struct session_locks_list *list_out);
/* Builds this daemon's reply to SQL_PEER_METADATA_LOCKS. */
void metadata_locks_answer(const struct sql_server *server, struct reader *question,
                           struct buffer *out);

/* Searches the cluster for deadlocks through metadata locks, and gives a verdict to one session of
 * each. It does nothing if a session of this daemon has searched recently. It suspends the fiber.
 */
void metadata_deadlock_search(void *sql_server, struct waiter *waiter);
/* Handles SQL_PEER_VERDICT. */
void metadata_deadlock_answer(struct sql_server *server, struct reader *question);

#endif
