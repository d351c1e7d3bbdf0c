/* metadata_wait.h: the metadata locks that a session holds exclusively, and the one it waits for.
 *
 * Deadlock detection (X10) and performance_schema.metadata_locks read this record, together with
 * the session's table uses (table_use.h) and its named locks.
 */
#ifndef SQL_SESSION_METADATA_WAIT_H
#define SQL_SESSION_METADATA_WAIT_H

#include "sql/session/table_use.h"

#define WAITING_FOR_TABLE       "Waiting for table metadata lock"
#define WAITING_FOR_GLOBAL_LOCK "Waiting for global read lock"

struct session;

enum metadata_lock_kind {
    METADATA_USE,      /* A transaction uses a table, view or stored routine. */
    METADATA_NAMED,    /* GET_LOCK. The lock's name is in the field `table` of its object. */
    METADATA_EXPLICIT, /* LOCK TABLES or FLUSH TABLES WITH READ LOCK. */
    METADATA_DDL,      /* The lock of a DDL statement. */
    /* A schema change that the controller runs. It does not exclude other sessions, but each of its
     * steps waits for the table's writers and for statements with an older definition. */
    METADATA_CHANGE,
    /* The parent of a table whose schema change is running. Each step waits for the statements that
     * have an older definition of the parent, or an older list of its children. */
    METADATA_PARENT,
    /* The parent of a table whose CREATE TABLE has not begun, and so waits for its changes. */
    METADATA_FUTURE_PARENT,
    /* A running statement has an outdated definition of the table, or list of its children. */
    METADATA_OUTDATED,
    METADATA_LOCK_KIND_COUNT
};

/* The kinds of wait, in the order in which a deadlock's victim is chosen. As in MySQL, DML fails
 * before GET_LOCK, and GET_LOCK before DDL. The kinds after METADATA_WAIT_TAKE never fail. */
enum metadata_wait_kind {
    METADATA_WAIT_NONE,
    METADATA_WAIT_USE,    /* A statement waits for the table lock of the session blocker_id. */
    METADATA_WAIT_BACKUP, /* DDL waits for the backup lock of blocker_id, or the reverse. */
    METADATA_WAIT_NAME,   /* GET_LOCK waits for the holder of the name. */
    METADATA_WAIT_TAKE,   /* A table lock waits for the users of its objects, or for blocker_id. */
    METADATA_WAIT_COMMIT, /* A commit waits for the global read lock of the session blocker_id. */
    METADATA_WAIT_CHANGE, /* The session waits for a step of its schema change. */
    METADATA_WAIT_KIND_COUNT
};

/* The decision of the deadlock detector about a wait. */
enum metadata_verdict {
    VERDICT_NONE,
    VERDICT_BACK_OFF, /* A table lock that is not granted yet must stop blocking transactions. */
    VERDICT_VICTIM,   /* The wait must fail. */
};

struct metadata_objects {
    enum metadata_lock_kind kind;
    const struct table_access *items;
    uint32_t count;
};

struct metadata_wait {
    enum metadata_wait_kind kind;
    uint64_t id; /* Tells this wait from the session's earlier and later ones. */
    uint64_t since_wall_us;
    struct metadata_objects wanted;
    uint64_t blocker_id; /* The connection id of a table lock's owner, or 0. */
    enum metadata_verdict verdict;
    /* A copy of the session's table lock in the dictionary, in held_arena. */
    struct metadata_objects held;
    /* The definition of a table that the session is asking the controller to create, or NULL. */
    const struct table_definition *created;
    struct arena held_arena;
};

void metadata_wait_open(struct session *session);
void metadata_wait_close(struct session *session);
/* Records the start of a wait. The items of `wanted` must stay valid until metadata_wait_end. */
void metadata_wait_begin(struct session *session, enum metadata_wait_kind kind,
                         const struct metadata_objects *wanted);
/* Changes the table lock that the session waits for. The wait then counts as a new one. */
void metadata_wait_set_blocker(struct session *session, uint64_t blocker_id);
/* Ends the wait and its state in the process list. Returns whether it was a deadlock's victim. */
bool metadata_wait_end(struct session *session);
/* Delivers a verdict, unless the wait `wait_id` has ended. It runs on another session's fiber. */
void metadata_wait_judge(struct session *session, uint64_t wait_id, enum metadata_verdict verdict);
/* Replaces the copy of the session's table lock. */
void metadata_wait_hold(struct session *session, const struct metadata_objects *held);

#endif
