/* sql_peer.h: requests between SQL daemons, which make them look like one server to a client.
 *
 * SHOW PROCESSLIST, SHOW STATUS, KILL and SET GLOBAL cover all SQL daemons. Each daemon answers for
 * its own clients.
 */
#ifndef SQL_CATALOG_SQL_PEER_H
#define SQL_CATALOG_SQL_PEER_H

#include "sql/session/session.h"

struct insert_limit;
struct peer_query_answers;

/* The topics of requests between SQL daemons. Most payloads are sequences of encoded values
 * (row/type/value.h). */
enum sql_peer_topic {
    /* Requests a SQL daemon's rows of PROCESSLIST. The request names the account that reads them
     * (struct viewer) and the cluster's lock waits. info_process.c answers. */
    SQL_PEER_CONNECTIONS = 1,
    SQL_PEER_KILL, /* Sends a struct kill_order. The reply is only a status (sql_peer.c). */
    /* Requests the counters of SHOW STATUS, in the order of its rows (info_state.c). */
    SQL_PEER_COUNTERS,
    SQL_PEER_SETTING,  /* Sends the new value of a global variable after SET GLOBAL (sql_peer.c). */
    SQL_PEER_SETTINGS, /* Requests all global variables that were set (sql_peer.c). */
    /* Requests an account's counts of sessions, hourly use and failed logins (limit.c). */
    SQL_PEER_USE,
    SQL_PEER_FORGET_USE, /* Resets the hourly counts for FLUSH USER_RESOURCES (limit.c). */
    /* Sends a list of wanted table locks. The reply is BUSY if an open transaction on that daemon
     * blocks one of them (sql/session/table_use.c). */
    SQL_PEER_TABLE_USES,
    SQL_PEER_QUOTA_USE,         /* Requests each account's use of resources (info_quota.c). */
    SQL_PEER_QUOTA_CONNECTIONS, /* Requests the number of one account's connections (quota.c). */
    /* Requests the locks and waits of a daemon's sessions (metadata_lock.c). */
    SQL_PEER_METADATA_LOCKS,
    SQL_PEER_VERDICT,           /* Ends a wait that is part of a deadlock (metadata_deadlock.c). */
    SQL_PEER_REPLICAS,          /* Requests a daemon's rows of SHOW REPLICAS (consumer.c). */
    SQL_PEER_SUPERSEDE,         /* Ends the earlier dumps of a reconnected consumer (consumer.c). */
    SQL_PEER_INSERT_LIMIT,      /* Sends a struct insert_limit of the purge (sql_peer.c). */
    SQL_PEER_SESSION_ROWS = 40, /* Requests rows about a daemon's sessions (session_rows.c). */
    /* These request a page of statement statistics, and reset them (monitor/statement_pages.c). */
    SQL_PEER_STATEMENTS = 50,
    SQL_PEER_RESET_STATEMENTS,
    SQL_PEER_TABLE_IO = 60,  /* Requests the reads and writes of some tables (info_table_io.c). */
    SQL_PEER_RESET_TABLE_IO, /* Sets those counts to zero. */
    SQL_PEER_OPERATIONS, /* Requests the long operations of a daemon's sessions (operations.c). */
    SQL_PEER_LOGS = 70,  /* Reads, truncates or reopens a daemon's logs (monitor/log_tables.c). */
    SQL_PEER_DATABASE_QUOTAS = 80, /* Requests the counters of some quotas (info_quotas.c). */
    SQL_PEER_SCRIPTS = 90,         /* Fetches, flushes or kills scripts (script_cache.c). */
    SQL_PEER_BINLOG_FILE = 100,    /* Requests the oldest file that a dump reads (consumer.c). */
};

#define SQL_PEER_TIMEOUT_MS 1000

/* Sends a request to all other SQL daemons and suspends the fiber. The replies are in the frame's
 * arena. A daemon that does not answer within a second is left out. */
MUST_USE enum status sql_peers_query(struct session *session, enum sql_peer_topic topic,
                                     struct slice text, struct peer_query_answers *answers_out);
/* Adds a warning if a daemon has not answered, or has answered with a status other than OK.
 * Returns whether it has added one. */
bool sql_peers_warn(struct session *session, const struct peer_query_answers *answers);

/* Returns the bytes of a value that another daemon sent, or an empty slice if it is not a string.
 */
struct slice sql_peer_text(const struct value *value);

/* The account that reads the process list. Without `sees_all` it sees only its own connections. */
struct viewer {
    struct account_name account;
    uint8_t sees_all;
};
struct viewer viewer_of(struct session *session);
bool viewer_sees(const struct viewer *viewer, const struct session *session);
void viewer_encode(const struct viewer *viewer, struct buffer *out);
struct viewer viewer_decode(struct reader *reader, struct arena *arena);

/* These build this daemon's replies to SQL_PEER_CONNECTIONS, SQL_PEER_COUNTERS and SQL_PEER_USE. */
void connections_answer(const struct sql_server *server, struct reader *question,
                        struct buffer *out);
void counters_answer(const struct sql_server *server, struct buffer *out);
void limit_answer(struct sql_server *server, struct reader *question, struct arena *arena,
                  struct buffer *out);

/* Sends a global variable's current value to the other SQL daemons. Suspends the fiber. */
MUST_USE enum status sql_peers_set(struct session *session, enum variable variable);
/* Copies the values of SET GLOBAL from a running SQL daemon to this one, which is starting.
 * Suspends the fiber. */
MUST_USE enum status sql_peers_join(struct sql_server *server, struct waiter *waiter);

/* Limits the inserts into a table on all SQL daemons, including this one (X17). Suspends the fiber
 * briefly. A daemon that misses the limit gets the next one. */
void sql_peers_limit_inserts(struct session *session, const struct insert_limit *limit);

struct kill_order {
    uint64_t connection_id;
    enum kill_kind kind;
    struct account_name by;
    uint8_t is_admin; /* The killing account may end other accounts' connections. */
    /* The killing account is an administrator with SYSTEM_USER, so it may also end the connections
     * of accounts that have SYSTEM_USER. */
    uint8_t is_system;
};
/* Kills a connection or its statement on whichever SQL daemon serves it. May suspend the fiber.
 * Returns OK, DENIED or NOT_FOUND, the last also if that daemon does not answer. */
MUST_USE enum status sql_peer_kill(struct session *killer, const struct kill_order *order);
/* Kills a connection of this daemon, without a check of privileges. */
void sql_peer_kill_connection(struct session *victim);

#endif
