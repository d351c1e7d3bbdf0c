/* sql/query/table_lock_private.h: what the files of table locks share.
 *
 *   table_lock_object.c   locks as objects of the dictionary, and waiting for them
 *   table_lock_gate.c     statements and commits pass the locks of other sessions
 *   table_lock_take.c     taking a lock, which waits for open transactions
 *   table_lock.c          LOCK TABLES, UNLOCK TABLES, and DDL under them
 */
#ifndef SQL_QUERY_TABLE_LOCK_PRIVATE_H
#define SQL_QUERY_TABLE_LOCK_PRIVATE_H

#include "sql/query/table_lock.h"

#define WAITING_FOR_TABLE  "Waiting for table metadata lock"
#define WAITING_FOR_GLOBAL "Waiting for global read lock"
#define WAITING_FOR_COMMIT "Waiting for commit lock"

/* The values are stored in the dictionary. */
enum lock_stage {
    LOCK_QUEUED, /* stops only transactions that hold nothing, so it cannot cause a deadlock */
    LOCK_SEALED, /* stops every transaction that the owner is not waiting for */
    LOCK_SEALED_UNTIL_CHANGE, /* the same while a table has the definition that it had */
};

/* A session has at most one object, and these two numbers are its name. */
struct table_lock_owner {
    uint32_t incarnation;
    uint64_t session_id;
};

/* A session's request for table locks. */
struct table_lock_request {
    const struct table_access *tables;
    uint32_t table_count;
    enum lock_stage stage;
    uint64_t changed_table_id; /* LOCK_SEALED_UNTIL_CHANGE: the table and its schema version */
    uint32_t changed_version;
    uint8_t is_online;  /* it waits without LOCK_QUEUED */
    uint8_t holds_lock; /* as in struct ddl_change */
};

/* One table of an object. */
struct table_lock {
    const struct table_lock *next;
    struct table_lock_owner owner;
    struct table_access access;
    uint8_t is_sealed;
    uint8_t has_lapsed; /* its table has changed: it stops other locks, but no statement */
};

struct table_lock_holder {
    struct arena scratch; /* of one round of questions */
    uint32_t incarnation; /* in the name of the session's object; 0: it has none */
    bool has_locks;       /* by LOCK TABLES or FLUSH TABLES WITH READ LOCK */
    bool has_read_lock;   /* by the latter */
    bool has_waited;      /* for the last lock that it took */
    bool was_blocked;     /* see table_lock_take_blocked */
};

/* The locks of all sessions in the newest dictionary. The list is valid until the fiber waits. */
const struct table_lock *table_locks_of(struct session *session);
bool table_lock_is_own(const struct session *session, const struct table_lock *lock);
/* Whether two sessions cannot have both at once. */
bool table_accesses_conflict(const struct table_access *a, const struct table_access *b);
/* The strongest mode in which the session has locked the table; 0: it has not. */
uint8_t table_lock_own_mode(struct session *session, const struct table_access *access);

/* Stores the session's object, and returns when every live SQL daemon has it. */
MUST_USE enum status table_lock_put(struct session *session,
                                    const struct table_lock_request *request);
/* Removes the session's object, if it has one. Returns false if the incarnation ended first, so
 * that other sessions may have passed the lock already. */
bool table_lock_drop(struct session *session);

/* A wait that lock_wait_timeout bounds. */
struct table_wait {
    uint64_t until_us;
    uint64_t rest_us; /* the next pause; it doubles */
};
struct table_wait table_wait_open(const struct session *session);
/* Pauses until the dictionary changes, or briefly, and shows `state` in the process list until
 * the caller resets session->wait_state. Returns OK, TIMEOUT or CANCELLED, without an error. */
MUST_USE enum status table_wait_rest(struct session *session, struct table_wait *wait,
                                     const char *state);
/* The same for a lock that is in the way. Removes the lock if its SQL daemon is dead. */
MUST_USE enum status table_wait_for(struct session *session, struct table_wait *wait,
                                    const struct table_lock *lock);
/* Sets the error for a status of these calls, and returns it. */
MUST_USE enum status table_lock_refused(struct session *session, enum status status);

/* Takes the lock, or fails as table_wait_rest and dictionary_change do. */
MUST_USE enum status table_lock_take(struct session *session,
                                     const struct table_lock_request *request);
/* Fails with ER_LOCK_ABORTED (1689), and closes the connection after that error. */
MUST_USE enum status table_lock_tell_lost(struct session *session);
/* The same if the session's LOCK TABLES has ended with an incarnation of this daemon. */
MUST_USE enum status table_lock_check_kept(struct session *session);
/* Fails if the session has locks, and they do not allow the access. */
MUST_USE enum status table_lock_check_own(struct session *session,
                                          const struct table_access *access);
/* For a table that DDL names: table_lock_check_own, then a wait for the locks of other sessions. */
MUST_USE enum status table_lock_pass(struct session *session, const struct table_access *access);

#endif
