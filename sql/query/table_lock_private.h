/* table_lock_private.h: the types and functions that the table lock files share.
 *
 *   table_lock_object.c   locks as objects of the dictionary, and waiting for them
 *   table_lock_list.c     the index of the locks in the dictionary
 *   table_lock_gate.c     statements and commits pass the locks of other sessions
 *   table_lock_take.c     taking a lock, which waits for open transactions
 *   table_lock_implied.c  the objects that LOCK TABLES reaches through triggers and the like
 *   table_lock.c          LOCK TABLES, UNLOCK TABLES, and DDL under them
 */
#ifndef SQL_QUERY_TABLE_LOCK_PRIVATE_H
#define SQL_QUERY_TABLE_LOCK_PRIVATE_H

#include "cluster/dictionary.h"
#include "cluster/table.h"
#include "cluster/topology.h"
#include "sql/query/table_lock.h"
#include "sql/session/metadata_wait.h"

#define TABLE_LOCK_PREFIX  "tablelock/" /* The names of the lock objects begin with this. */
#define WAITING_FOR_COMMIT "Waiting for commit lock"

/* How strictly a table lock excludes transactions. The values are stored in the dictionary. */
enum lock_stage {
    /* Blocks only transactions that have used no table and hold no lock yet, so it cannot cause a
     * deadlock. */
    LOCK_QUEUED,
    /* Blocks every transaction except those that have already used the table, for which the lock's
     * owner is waiting. */
    LOCK_SEALED,
    LOCK_SEALED_UNTIL_CHANGE, /* Like LOCK_SEALED, until the definition of a given table changes. */
    /* The place of a DDL statement that waits for other table locks (TABLE-LOCK-TAKE-4). It blocks
     * transactions like LOCK_SEALED, but cannot be granted. */
    LOCK_RESERVED,
};

/* The owner of a table lock. A session stores all of its locks in one dictionary object, which is
 * named after the session's id and the SQL daemon's incarnation, the number that identifies this
 * run of the daemon in the cluster. */
struct table_lock_owner {
    uint32_t incarnation;
    uint64_t session_id;
};

/* A session's request for table locks. */
struct table_lock_request {
    const struct table_access *tables; /* A result of table_accesses_sort. */
    uint32_t table_count;
    enum metadata_lock_kind kind; /* METADATA_EXPLICIT or METADATA_DDL */
    enum lock_stage stage;
    /* With LOCK_SEALED_UNTIL_CHANGE, the table to watch and its current schema version. */
    uint64_t changed_table_id;
    uint32_t changed_version;
    /* New transactions proceed while the request waits, because it is withdrawn between attempts
     * instead of staying as LOCK_QUEUED. */
    uint8_t is_online;
    /* The session already holds a table lock, for which a schema change may be waiting. The request
     * then fails with LOCK_NOWAIT instead of queueing for long behind other dictionary changes
     * (ddl_change.holds_lock). */
    uint8_t holds_lock;
    uint8_t has_job; /* The statement's schema change job has begun (TABLE-LOCK-TAKE-3). */
};

/* The lock on one table, decoded from a session's dictionary object. */
struct table_lock {
    struct table_lock_owner owner;
    struct table_access access;
    enum lock_stage stage;
    uint32_t ticket; /* With LOCK_RESERVED, the ticket of its owner. */
    /* The lock was LOCK_SEALED_UNTIL_CHANGE and its table's definition has changed. It still blocks
     * other table locks, but no statement. */
    uint8_t has_lapsed;
    /* The lock has lapsed, but its owner is copying the table, so it still blocks writes. */
    uint8_t is_copying;
};

static inline bool table_lock_is_of_reader(const struct table_lock *lock) {
    return lock->stage == LOCK_SEALED && lock->access.mode == TABLE_LOCK_READ;
}

struct wanted_locks {
    struct table_access *items;
    uint32_t count, capacity;
};
/* The list grows in the frame's arena. */
void wanted_locks_add(struct session *session, struct wanted_locks *list,
                      const struct table_access *access);
/* Fails with ER_NOT_SUPPORTED_YET (1235) if the list is too long for one LOCK TABLES. */
MUST_USE enum status wanted_locks_check_count(struct session *session,
                                              const struct wanted_locks *list);

/* The existing objects that LOCK TABLES names or implies. A list may repeat a name. */
struct implied_locks {
    struct wanted_locks all;
    /* The tables and views that statements may name. A foreign key adds none. */
    struct wanted_locks usable;
};
MUST_USE enum status table_lock_find_implied(struct session *session,
                                             const struct wanted_locks *named,
                                             struct implied_locks *out);

/* The table lock state of one session. */
struct table_lock_holder {
    /* Memory for one request to the controller, or for one poll of the other SQL daemons or the
     * shards. */
    struct arena scratch;
    /* The objects that statements may use in another mode than that of their lock, sorted by name.
     * The mode 0 allows no use. */
    struct wanted_locks exceptions;
    struct arena arena; /* Holds `exceptions`. */
    /* The SQL daemon's incarnation (the number of its current run) under which the session stored
     * its locks in the dictionary, or 0 if it has stored none. */
    uint32_t incarnation;
    /* While the stored locks are LOCK_RESERVED, the dictionary version at which the session asked
     * for them, which orders the reservations. Otherwise 0. */
    uint32_t ticket;
    uint32_t backup_incarnation; /* Like `incarnation`, for LOCK INSTANCE (backup_lock.c). */
    bool has_locks;              /* The session holds LOCK TABLES or FLUSH TABLES WITH READ LOCK. */
    bool has_read_lock;          /* The session holds FLUSH TABLES WITH READ LOCK. */
    bool has_waited;             /* The session had to wait for the last lock that it took. */
    /* The last OLD_SCHEMA of a statement in a trigger or stored function came from a wait for a
     * table lock. */
    bool was_blocked;
};

/* Returns whether the newest dictionary has a lock of any session. */
bool table_locks_exist(struct session *session);

/* A search among the locks in the newest dictionary. It is valid until the fiber waits, and so are
 * the names of the locks that it returns. */
struct table_lock_search {
    struct table_access access;
    const struct schema *schema;
    const struct lock_link *in_database; /* The lock objects that may overlap the access. */
    const struct lock_link *certain;     /* The locks that conflict with it whatever they name. */
};
struct table_lock_search table_lock_search(struct session *session,
                                           const struct table_access *access);
/* Finds the next lock that conflicts with the access, and returns false after the last one. It
 * skips the session's own locks, and finds only one of another session's locks on tables. */
bool table_lock_next(const struct session *session, struct table_lock_search *search,
                     struct table_lock *lock_out);
/* Returns whether the lock `like` is still in the newest dictionary, and blocks the same statements
 * as before. `wanted` is an access that conflicted with it. */
bool table_lock_remains(struct session *session, const struct table_lock *like,
                        const struct table_access *wanted);
/* Returns the session's own locks, which are valid until the fiber waits. */
struct metadata_objects table_lock_own_list(struct session *session);
/* Returns the strongest mode in which the session has locked the table, or 0 if it has not. */
uint8_t table_lock_own_mode(struct session *session, const struct table_access *access);
/* Returns the strongest mode in which LOCK TABLES lets statements name the table, or 0. */
uint8_t table_lock_usable_mode(struct session *session, const struct table_access *access);

/* Stores the session's lock object in the dictionary, and returns when every live SQL daemon has
 * it. */
MUST_USE enum status table_lock_put(struct session *session,
                                    const struct table_lock_request *request);
/* Removes the session's lock object, if it has one. Returns false if this SQL daemon was declared
 * dead first, in which case other sessions may already have removed the lock. */
bool table_lock_drop(struct session *session);

/* A wait that lock_wait_timeout bounds. */
struct table_wait {
    uint64_t until_us;
    uint64_t search_us; /* From this time on, the wait searches for deadlocks. */
    uint64_t sleep_us;  /* The length of the next sleep. It doubles each time, up to a limit. */
};
struct table_wait table_wait_open(const struct session *session);
/* Returns MySQL's state in the process list for a wait that concerns this object. */
const char *table_wait_state(const struct table_access *object);
/* Pauses until the dictionary changes, or briefly, and shows `state` in the process list until
 * the caller calls metadata_wait_end. Returns OK, TIMEOUT, CANCELLED or DEADLOCK, without an error.
 */
MUST_USE enum status table_wait_sleep(struct session *session, struct table_wait *wait,
                                      const char *state);
/* Sleeps like table_wait_sleep for a lock that blocks the session. First removes that lock if its
 * SQL daemon is dead, and returns UNAVAILABLE if an outage of a shard prevents that. */
MUST_USE enum status table_wait_for(struct session *session, struct table_wait *wait,
                                    const struct table_lock *lock);
/* Reports the failure of a lock wait in the diagnostics. TIMEOUT becomes ER_LOCK_WAIT_TIMEOUT
 * (1205). DEADLOCK becomes ER_LOCK_DEADLOCK (1213), and rolls the transaction back. */
MUST_USE enum status table_lock_refused(struct session *session, enum status status);

/* Takes the lock, or fails as table_wait_sleep and dictionary_change do. */
MUST_USE enum status table_lock_take(struct session *session,
                                     const struct table_lock_request *request);
/* Waits until the request conflicts with no lock of another session, and fails as table_lock_take
 * does. The session may keep a reservation, which lasts until it takes or drops its lock. */
MUST_USE enum status table_lock_await_turn(struct session *session,
                                           const struct table_lock_request *request);
/* Fails with ER_LOCK_ABORTED (1689), and closes the connection after that error. */
MUST_USE enum status table_lock_report_lost(struct session *session);
/* Fails like table_lock_report_lost if the session lost its locks because this SQL daemon was
 * declared dead. */
MUST_USE enum status table_lock_check_kept(struct session *session);
/* Fails if the session has locks, and they do not allow the access of a DDL statement. */
MUST_USE enum status table_lock_check_own(struct session *session,
                                          const struct table_access *access);
/* Checks a table that DDL names against the session's own locks, and then waits for the locks of
 * other sessions. */
MUST_USE enum status table_lock_pass(struct session *session, const struct table_access *access);

#endif
