/* sql/session/memory.h: the memory of a connection, and its limits.
 *
 * Everything that a session allocates comes from session_source(), which is the connection's meter
 * (base/meter.h). Only what all sessions share, such as a cached plan, uses the server's source.
 *
 *   (MEMORY-1) The meter is charged to the account's quota. Temporary tables have a second meter on
 *       top of it, so they count against both their own quota and that of memory.
 *   (MEMORY-2) A connection that grows beyond a limit cancels its own statement, as KILL QUERY
 *       would. Every loop that can be killed is therefore bounded in memory, too. The client
 *       receives the limit's error instead of ER_QUERY_INTERRUPTED.
 *   (MEMORY-3) A statement that leaves memory behind calls memory_require first, so that its
 *       connection stays usable. A connection that keeps growing beyond a limit anyway is closed.
 *   (MEMORY-4) A small connection is never refused, and a small account only by its own share.
 *       Other accounts and the administrator are thus served while a large statement unwinds.
 */
#ifndef SQL_SESSION_MEMORY_H
#define SQL_SESSION_MEMORY_H

#include "base/meter.h"
#include "base/spill_files.h"
#include "sql/session/quota.h"

enum memory_limit {
    MEMORY_FITS,
    MEMORY_OF_CONNECTION,  /* connection_memory_limit */
    MEMORY_OF_CONNECTIONS, /* global_connection_memory_limit */
    MEMORY_OF_QUOTA,
};

/* Describes the limit that made an allocation fail. */
struct memory_refusal {
    enum memory_limit limit;
    /* The exhausted resource. This field and `verdict` are valid if `limit` is MEMORY_OF_QUOTA. */
    enum quota_resource resource;
    enum quota_verdict verdict;
    /* Unless `limit` is MEMORY_OF_QUOTA, the total use that the request would have caused. */
    uint64_t wanted_bytes;
};

enum grant_state { GRANT_NONE, GRANT_WAITING, GRANT_RESERVED, GRANT_LAPSED };

/* The state of sql/statement/memory_grant.c. */
struct memory_grant {
    enum grant_state state;
    struct list_link link;
    uint64_t value_bytes; /* The longest value that the statement has announced. */
    uint64_t reserved_bytes;
    uint64_t until_us; /* The end of the wait, and then of the reservation. */
};

struct session_memory {
    struct memory_grant grant;
    struct meter *meter; /* The connection's meter, or own_meter if there is no connection. */
    struct meter own_meter, temporary_meter;
    struct meter_owner owner, temporary_owner;
    struct spill_files charged_files; /* The wrapper that charges spill files (spill_quota.c). */
    /* Points to charged_files, or is NULL if the server cannot spill to disk. */
    struct spill_files *spill_files;
    uint64_t bytes_max; /* connection_memory_limit; settings.c keeps it current. */
    /* The memory in use when a statement first left the connection above a limit, or 0. */
    uint64_t overdrawn_bytes;
    struct memory_refusal last_refusal;
    bool is_refused; /* last_refusal belongs to the running statement. */
    bool must_close; /* The connection kept growing beyond a limit (MEMORY-3). */
};

/* Sets the totals of memory, temporary tables and spill files from the server's options. */
void memory_set_totals(struct sql_server *server);

/* Opens the session's meters, which count the bytes that it allocates. `meter` is the connection's
 * meter, or NULL. Nothing is limited until memory_begin_limits. */
void memory_open_meters(struct session *session, struct meter *meter);
/* Starts to charge and limit the session's memory. The session's quota holder must be open. */
void memory_begin_limits(struct session *session);
/* Stops limiting the memory. A closing session calls it first, so that nothing cancels its
 * rollback. */
void memory_end_limits(struct session *session);

/* Fails with the error of the exceeded memory limit unless `size` more bytes fit. A statement calls
 * it before it allocates memory that outlasts the statement (MEMORY-3). */
MUST_USE enum status memory_require(struct session *session, size_t size);
/* Notes that a quota has refused the running statement, for memory_explain_failure. */
void memory_note_quota(struct session *session, enum quota_resource resource,
                       enum quota_verdict verdict);
/* Puts the error of last_refusal into the diagnostics and returns its status. */
MUST_USE enum status memory_refuse(struct session *session);
/* Replaces the statement's error by one that names the limit, if a limit caused the failure. The
 * layers below the session only know that they were cancelled or that an allocation was refused. */
void memory_explain_failure(struct session *session);
/* Is called between two statements, and forgets that a limit refused the last one. Sets must_close
 * if the connection keeps growing beyond a memory limit (MEMORY-3). */
void memory_settle(struct session *session);

/* Returns the memory that an operator, a cursor or a temporary table may use before it spills. */
uint64_t memory_keep_bytes(const struct session *session);

/* Prepares memory.spill_files, which charges the server's spill files to the session's quota. */
void spill_quota_open(struct session *session);

#endif
