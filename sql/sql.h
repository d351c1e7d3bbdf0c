/* sql/sql.h: the public interface of the SQL layer: the server, sessions and result sinks.
 *
 * Each SQL daemon thread has one struct sql_server, which holds the global variables, the plan
 * cache, the accounts and the process list. Each client has one struct session.
 *
 * A function marked "(fiber)" must run on the fiber of its waiter, and may suspend that fiber. All
 * other functions return without waiting. A statement passes its rows and its final status to a
 * result sink as it produces them. A sink that is full suspends the fiber with
 * waiter_wait(WAIT_CLIENT) until the client has read more.
 *
 * NOW, RAND and UUID take the time from sql_server_set_clock and their randomness from the server's
 * options, so the simulator can repeat a run exactly.
 */
#ifndef SQL_SQL_H
#define SQL_SQL_H

#include "base/spill_files.h"
#include "base/wait.h"
#include "row/mysql_error.h"
#include "row/type/value.h"
#include "sql/common/key_batch.h"
#include "sql/common/log_files.h"
#include "sql/common/redis_client.h"
#include "sql/common/source_link.h"

struct cluster;
struct meter;
struct session;
struct sql_server;

/* ---- the server ---- */

/* A zone that SYSTEM can mean. Equal names mean the same zone, also on different hosts. */
struct system_zone {
    struct slice name;
    /* The input of time_zone_open. It is empty for a zone of the tz database, which is loaded by
     * its name so that it follows updates of that database. */
    struct slice rules;
};

struct sql_server_options {
    struct cluster *cluster;
    struct chunk_source *source;
    uint16_t node;
    struct slice version_comment;
    uint64_t seed; /* It seeds hash tables, so no client may learn it. */
    /* Returns secure random numbers (RANDOM-1). If it is NULL, all numbers derive from `seed`. */
    uint64_t (*entropy)(void);
    uint64_t statement_bytes_max; /* The memory budget of one statement, or 0 for the default. */
    /* The memory for all statements together. No statement's budget is raised above it. 0 means
     * unlimited. */
    uint64_t memory_bytes;
    /* The number of connections for which the process has file descriptors. 0 means unlimited. */
    uint64_t connections_max;
    /* The names and values of the system variables that only server/ knows, such as port, socket,
     * datadir and hostname. */
    const struct slice *variable_names, *variable_values;
    uint32_t variable_count;
    /* Reads the TZif file of a named time zone into the arena, or returns NOT_FOUND. The name
     * "tzdata.zi" gives the index of all zones. If this pointer is NULL, only numeric offsets and
     * UTC are available. */
    enum status (*zone_bytes)(void *context, struct slice name, struct arena *arena,
                              struct slice *bytes_out);
    void *zone_context;
    /* The zone of this host, and the one that a new cluster gets. Without names, SYSTEM is UTC and
     * is not stored. */
    struct system_zone host_zone, new_zone;
    bool new_requires_remote_tls; /* A new cluster gets SQL_TLS_DEMAND_REMOTE. */
    /* Hashes a password for an authentication plugin, which takes some milliseconds. The result is
     * allocated in the arena. If this pointer is NULL, accounts cannot have passwords. */
    enum status (*password_make)(void *context, struct slice plugin, struct slice password,
                                 struct arena *arena, struct slice *stored_out);
    /* Checks a password against its stored hash and returns OK or DENIED, which takes about a
     * millisecond. If this pointer is NULL, passwords cannot be verified. */
    enum status (*password_check)(void *context, struct slice plugin, struct slice password,
                                  struct slice stored);
    void *password_context;
    /* Loads the certificate for clients again. Returns NULL, or the cause of a failure. If this
     * pointer is NULL, ALTER INSTANCE RELOAD TLS is not supported. */
    const char *(*tls_reload)(void *context, struct waiter *waiter);
    void *tls_context;
    /* Is called before a session changes the dictionary, and may suspend. It may be NULL. */
    enum status (*before_change)(void *context, struct waiter *waiter);
    void *change_context;
    /* A precise clock for timing statements and EXPLAIN ANALYZE. If it is NULL, the time at which
     * the current turn of the event loop began is used. */
    uint64_t (*clock_ns)(void);
    /* Temporary files for spilling. If this is NULL, a statement fails when its rows exceed its
     * memory. */
    struct spill_files *spill_files;
    /* The files of the slow, general and audit logs. If this is NULL, none is written. */
    struct log_files *log_files;
    /* Runs GEOS and PROJ. If this is NULL, the functions that need them are not supported. */
    struct spatial_engine *spatial_engine;
    /* Receives the errors and warnings of scheduled events, which have no client. May be NULL. */
    void (*log)(const char *line);
    /* For tests: the process ends if a plan breaks an invariant (sql/plan/verify.h). */
    bool verifies_plans;
};
struct sql_server *sql_server_open(const struct sql_server_options *options);
void sql_server_close(struct sql_server *server);
/* Sets the wall clock for the statements that start from now on, in microseconds since 1970 UTC.
 * The code that hosts the SQL layer calls this in each iteration of its event loop. */
void sql_server_set_clock(struct sql_server *server, uint64_t wall_us);
/* Reports the resident memory of the process and its budget (M1). Returns whether the connections
 * have less memory than usual until the next call. */
bool sql_server_set_resident(struct sql_server *server, uint64_t bytes, uint64_t budget_bytes);
/* (fiber) Creates mysql.user and the root account if the cluster does not have them yet, and loads
 * the accounts. A new cluster takes lower_case_table_names from the options. Returns UNSUPPORTED if
 * they ask for 1, but the cluster was created with 0. Returns INVALID if a new cluster's time zone
 * cannot be loaded. */
MUST_USE enum status sql_server_bootstrap(struct sql_server *server, struct waiter *waiter);
/* (fiber, after the bootstrap) Gives root@localhost this password and all privileges, and removes
 * its locks, limits and TLS requirement. Creates the account if it is missing. */
MUST_USE enum status sql_server_reset_root(struct sql_server *server, struct waiter *waiter,
                                           struct slice password);

/* (fiber) Answers the queries of other SQL daemons about this daemon's clients, until the waiter is
 * cancelled. Run it on one dedicated fiber per server. */
void sql_server_answer_sql_peers(struct sql_server *server, struct waiter *waiter);

/* (fiber) Deletes this daemon's share of the expired rows, until the waiter is cancelled with
 * CANCEL_SHUTDOWN. Run it on one dedicated fiber per server. */
void sql_server_purge(struct sql_server *server, struct waiter *waiter);
/* (fiber) Likewise deletes the fields of Redis hashes that no longer exist. */
void sql_server_sweep_redis(struct sql_server *server, struct waiter *waiter);

/* Connection ids are unique in the cluster. The low bits are a serial number. The bits above them
 * are the index of the SQL daemon (its node number - NODE_SQL_FIRST), so that KILL can find the
 * daemon. */
#define CONNECTION_SERIAL_BITS 24
bool sql_server_has_connection(const struct sql_server *server, uint64_t connection_id);

/* The counters that COM_STATISTICS and SHOW STATUS report. server/ updates those for bytes and
 * connections. */
struct sql_counters {
    uint64_t questions, slow_queries, opens, flushes, bytes_received, bytes_sent;
    uint64_t connections, aborted_connects, aborted_clients, max_used_connections, tls_accepts;
    uint32_t threads_connected, threads_running;
    uint64_t started_wall_us;
};
struct sql_counters *sql_server_counters(struct sql_server *server);
struct json_builder;
/* Adds the counters and histograms of this daemon to its status report. */
void sql_server_describe(const struct sql_server *server, struct json_builder *json);
/* Adds a page of the workload log (sql/session/workload_log.h) after `cursor`. First it closes the
 * open interval, if that began at `until_wall_us` or earlier. */
void sql_server_read_workload(struct sql_server *server, uint64_t cursor, uint64_t until_wall_us,
                              struct json_builder *json);
/* Returns the kind of the statement whose fiber is running, such as "insert", and the id of its
 * connection. Returns NULL if there is none. It only reads, so a crash handler may call it. */
const char *sql_server_running_statement(const struct sql_server *server,
                                         uint64_t *connection_id_out);
/* Returns the default database of the session that runs on this fiber. Without an ordinary one, it
 * returns a database whose CPU quota confines the account, or else an empty slice. */
struct slice sql_server_default_database(const struct sql_server *server,
                                         const struct waiter *waiter);

/* The limits that server/ must enforce, with the values that SET GLOBAL last gave them. */
struct sql_limits {
    /* The number of clients that may be logged in, including the reserve for administrators. */
    uint64_t connections_max;
    /* While at most this many clients are connected, session_admit refuses no account for lack of
     * free connections. */
    uint64_t uncontended_max;
    uint64_t connect_timeout_s; /* The time that a client may take to log in. */
};
struct sql_limits sql_server_limits(const struct sql_server *server);

/* ---- scheduled events (CREATE EVENT) ---- */

/* A SQL daemon runs at most this many scheduled events at the same time. */
#define SQL_EVENT_RUNS_MAX 64

/* One run of a scheduled event. This daemon has reserved the run, so no other daemon executes it.
 */
struct sql_event;
/* (fiber) Waits until an event is due and this daemon has reserved its run. Returns NULL if the
 * waiter is cancelled. Call it from one dedicated fiber per server. */
struct sql_event *sql_event_next(struct sql_server *server, struct waiter *waiter);
/* (fiber) Executes the event in a new session with the given connection id. Each run needs its own
 * fiber. Errors go to the log. */
void sql_event_run(struct sql_event *event, struct waiter *waiter, uint64_t connection_id);
/* Frees the run. Call it after sql_event_run has returned, or after its fiber was destroyed. */
void sql_event_close(struct sql_event *event);

/* ---- replication channels (START REPLICA) ---- */

#define SQL_CHANNELS_MAX 64

/* This daemon's run of a started channel. It applies the channel, or stands by to take it over. */
struct sql_channel;
/* (fiber) Waits until a started channel has no run in this daemon, and meanwhile ends the runs of
 * stopped ones. Returns NULL if the waiter is cancelled. Call it from one dedicated fiber. */
struct sql_channel *sql_channel_next(struct sql_server *server, struct waiter *waiter);
/* (fiber) Runs until the channel stops, or until the waiter is cancelled with CANCEL_SHUTDOWN. Each
 * run needs its own fiber, link and connection id. */
void sql_channel_run(struct sql_channel *run, struct waiter *waiter, struct source_link *link,
                     uint64_t connection_id);
/* Closes the run and its link, after sql_channel_run has returned or its fiber was destroyed. */
void sql_channel_close(struct sql_channel *run);

/* ---- accounts (logins) ---- */

/* The account data that the protocol layer needs to verify a login. The slices are valid only until
 * the fiber next suspends. */
struct sql_account {
    struct slice user, host_pattern; /* These identify the matching row of mysql.user. */
    struct slice plugin, stored;     /* The authentication plugin and the password hash. */
    struct slice second;             /* The hash of a secondary password, which is also accepted. */
    uint64_t id; /* Distinguishes this account from a dropped account of the same name. */
    struct slice cipher, issuer, subject; /* Those of the REQUIRE clause, or empty. */
    uint8_t is_locked, needs_tls, needs_certificate, password_expired;
    uint8_t counts_failures; /* The account has FAILED_LOGIN_ATTEMPTS. */
};
/* A login attempt: the user name that the client sent, and the host that it connects from. */
struct sql_login {
    const char *user, *host;
};
/* The MySQL error with which a login is refused. */
struct sql_refusal {
    uint16_t error;
    char text[MYSQL_ERROR_TEXT_MAX];
};
/* (fiber) Finds the most specific account that matches the user and host, or returns NOT_FOUND.
 * `host` is an address in text form, or "localhost". */
MUST_USE enum status sql_account_find(struct sql_server *server, struct waiter *waiter,
                                      struct slice user, struct slice host,
                                      struct sql_account *account_out);
/* (fiber) If the account has limits, fetches its usage counters from the other SQL daemons.
 * sql_account_denies, sql_account_failed and sql_account_refuses work with those counters. */
void sql_account_refresh(struct sql_server *server, struct waiter *waiter,
                         const struct sql_account *account_handle);
/* Returns whether failed logins have locked the account, or one more wrong password would lock it.
 * If so, `refusal` is the error to send for a wrong password. */
bool sql_account_denies(struct sql_server *server, const struct sql_account *account,
                        const struct sql_login *login, struct sql_refusal *refusal);
/* Returns whether failed logins have locked the account. If so, `refusal` is the error to send. */
bool sql_account_is_locked_out(struct sql_server *server, const struct sql_account *account,
                               const struct sql_login *login, struct sql_refusal *refusal);
/* Records a failed login of the account. */
void sql_account_failed(struct sql_server *server, const struct sql_account *account_handle);
/* Returns whether a limit of the account forbids the login although the client has authenticated.
 * If so, `refusal` is the error to send. */
bool sql_account_refuses(struct sql_server *server, const struct sql_account *account,
                         const struct sql_login *login, struct sql_refusal *refusal);
/* Returns whether no account has a password yet. The daemon then accepts clients only on loopback
 * and on the Unix socket. */
bool sql_server_is_open_to_all(const struct sql_server *server);
/* The TCP clients that must use TLS. */
enum sql_tls_demand {
    SQL_TLS_DEMAND_NONE,
    SQL_TLS_DEMAND_REMOTE, /* Redis and REST clients of other hosts (tessera_require_remote_tls). */
    SQL_TLS_DEMAND_ALL,    /* require_secure_transport */
};
enum sql_tls_demand sql_server_tls_demand(struct sql_server *server);

/* ---- the general and audit logs ---- */

/* A login, or the end of its session. */
struct sql_access {
    uint64_t connection_id;
    const char *protocol; /* "mysql", "redis" or "http" */
    /* The name that the client sent, and its address or "localhost". */
    struct slice user, host, database;
    bool is_over_tcp, is_encrypted;
    const struct session *session;     /* NULL if the login has failed. */
    const struct sql_refusal *refusal; /* NULL unless the login has failed. */
};
void sql_log_login(struct sql_server *server, const struct sql_access *access);
void sql_log_logout(struct sql_server *server, const struct sql_access *access);
/* Adds a command that runs no statement to the general log, under MySQL's name for it. */
void session_log_command(struct session *session, const char *name, struct slice argument);
/* Notes a COM_PING, which starts the idle time in the process list anew. */
void session_ping(struct session *session);

/* ---- result sinks: server/ sends results to the client, and sim/ and tests record them ---- */

struct result_column {
    struct slice schema, table, original_table, name, original_name;
    /* The protocol's type code, length and decimals of the column are derived from this type. */
    struct column_type type;
    uint16_t flags; /* Bits of the protocol's enum column_flag, such as NOT_NULL and PRIMARY_KEY. */
    /* The column is described as an expression, for which MySQL has other flags and type codes than
     * for a column of a table. */
    uint8_t is_computed;
    uint32_t length; /* The length in bytes, or 0 if it is derived from the type. */
};
/* The status flags of a reply. The values are those of MySQL's SERVER_STATUS bits. */
enum result_status {
    RESULT_IN_TRANSACTION = 0x0001,
    RESULT_AUTOCOMMIT = 0x0002,
    RESULT_MORE_RESULTS = 0x0008,
    RESULT_NO_INDEX_USED = 0x0020,
    RESULT_CURSOR_EXISTS = 0x0040,
    RESULT_LAST_ROW_SENT = 0x0080,
    RESULT_NO_BACKSLASH_ESCAPES = 0x0200,
    RESULT_OUT_PARAMETERS = 0x1000,
    RESULT_IN_READ_ONLY_TRANSACTION = 0x2000,
};
/* One change of session state that is reported to the client (MySQL's session tracking). */
struct session_track {
    /* MySQL's tracker type: 0 system variable, 1 schema, 2 state change, 4 transaction
     * characteristics, 5 transaction state. */
    uint8_t kind;
    struct slice name, value;
};
struct result_ok {
    uint64_t affected_rows, last_insert_id;
    uint16_t status, warning_count;
    struct slice info; /* A summary such as "Rows matched: 1 Changed: 1 Warnings: 0". */
    const struct session_track *tracks;
    uint32_t track_count;
};
struct result_end {
    uint16_t status, warning_count;
    /* Changes of session state. Only clients with the DEPRECATE_EOF capability receive them here.
     */
    const struct session_track *tracks;
    uint32_t track_count;
};

/* The receiver of a statement's result. A statement calls either `ok`, or `error`, or else
 * `columns`, then `row` for each row, and finally `end` or `error`. Slices are valid only during a
 * call. */
struct result_sink {
    void (*columns)(struct result_sink *sink, const struct result_column *columns, uint32_t count);
    /* Receives one row, and may suspend the fiber. TIMESTAMP values have already been converted to
     * DATETIME in the session's time zone. */
    MUST_USE enum status (*row)(struct result_sink *sink, const struct value *values,
                                uint32_t count);
    void (*end)(struct result_sink *sink, const struct result_end *end);
    void (*ok)(struct result_sink *sink, const struct result_ok *ok);
    void (*error)(struct result_sink *sink, uint16_t number, const char *sqlstate,
                  struct slice message);
    /* LOAD DATA LOCAL INFILE uses these two. `infile_open` requests the file from the client, and
     * returns UNSUPPORTED if that is not allowed. `infile_read` returns the next piece of the file,
     * or an empty piece at its end. */
    MUST_USE enum status (*infile_open)(struct result_sink *sink, struct slice file_name);
    MUST_USE enum status (*infile_read)(struct result_sink *sink, struct slice *piece_out);
};

/* ---- sessions ---- */

/* The stored code that a statement may run, in the order of the words of tessera_stored_code. A
 * view or a function may have the rights of its caller, but a trigger has those of its definer. */
enum stored_code { STORED_CODE_NONE, STORED_CODE_TRIGGERS, STORED_CODE_ALL };

struct session_options {
    struct waiter *waiter;
    /* Accounts for the connection's memory (base/meter.h). The session allocates through this meter
     * and sets its limits. If it is NULL, the session creates its own. */
    struct meter *meter;
    uint64_t connection_id;
    /* The user name that the client sent, and the host that it connects from. */
    struct slice user, host;
    struct slice account_user, account_host;
    /* The id of the authenticated account. 0 means whichever account is now named
     * account_user@account_host. */
    uint64_t account_id;
    /* The client must change its password before it may do anything else. */
    uint8_t must_change_password;
    struct slice database; /* The initial database. May be empty. */
    /* The client's capability bits from the handshake, such as FOUND_ROWS and MULTI_STATEMENTS. */
    uint32_t capabilities;
    uint16_t collation_id;
    const char *tls_version, *tls_cipher; /* Both are NULL without TLS. */
    /* "TCP/IP", "Socket" or "SSL/TLS". It is NULL for a session without a client. */
    const char *transport;
    /* The connection attributes, as the length-encoded name and value pairs that the client sent.
     */
    struct slice attributes;
    /* The first value of tessera_stored_code. Only a session whose statements a user writes should
     * get STORED_CODE_ALL (PRINCIPAL-3). */
    enum stored_code stored_code;
};
struct session *session_open(struct sql_server *server, const struct session_options *options);
/* (fiber) Counts a client's new session as a connection of its account. `connection_count` is the
 * number of clients that are logged in at the same listener, including this one. Returns false and
 * the error if a limit is exceeded; the caller must then close the session. */
bool session_admit(struct session *session, uint64_t connection_count, struct sql_refusal *refusal);
/* (fiber) Rolls back the open transaction, releases locks and frees the session. It may also be
 * called after the session's fiber was destroyed. */
void session_close(struct session *session);
/* Returns the name of a database or table as the cluster stores it, for a name that has not passed
 * through the parser (NAME-CASE-1). The result is the input itself or is allocated in `arena`. */
struct slice session_fold_name(const struct session *session, struct slice name,
                               struct arena *arena);
/* (fiber) Makes `database` the current database, as USE does. The database must exist, and the
 * account must have access to it. */
MUST_USE enum status session_use(struct session *session, struct slice database,
                                 struct result_sink *sink);
/* (fiber) Resets all session state but keeps the connection, for COM_RESET_CONNECTION and
 * COM_CHANGE_USER. */
void session_reset(struct session *session);

/* (fiber) Executes the SQL text and sends one reply per statement to the sink. The text may hold
 * several statements if MULTI_STATEMENTS is on. */
void session_query(struct session *session, struct slice query_text, struct result_sink *sink);
/* (fiber) Executes the statements of the variable init_connect, up to the first error. It exempts
 * administrators and clients with an expired password, because they must be able to log in. */
void session_run_init_connect(struct session *session, struct result_sink *sink);

/* ---- prepared statements ---- */
struct prepared_statement;
struct prepared_describe {
    uint32_t statement_id;
    uint32_t parameter_count, column_count;
    /* The result columns, as far as they are known before execution. */
    const struct result_column *columns;
    const struct result_column *parameters; /* The type that each placeholder has in its place. */
    uint16_t warning_count;
};
/* (fiber) Prepares a statement and describes it in *describe_out. On failure, the error goes to the
 * sink. */
MUST_USE enum status session_prepare(struct session *session, struct slice text,
                                     struct result_sink *sink,
                                     struct prepared_describe *describe_out);
/* Returns the prepared statement with this id, or NULL. The caller reports NULL as
 * ER_UNKNOWN_STMT_HANDLER (1243). */
struct prepared_statement *session_prepared(struct session *session, uint32_t statement_id);
/* These only start loading memory into the processor's cache, in two steps ahead of
 * session_execute. The first loads the statement, and the second what the statement points to. */
void session_prefetch_prepared(const struct prepared_statement *prepared);
void session_prefetch_execution(const struct session *session,
                                const struct prepared_statement *prepared);
enum cursor_kind { CURSOR_NONE, CURSOR_READ };
/* (fiber) Executes a prepared statement. `values` has one value per parameter, with the type that
 * the client sent. With CURSOR_READ, the session keeps the rows for session_fetch. */
void session_execute(struct session *session, struct prepared_statement *prepared,
                     const struct value *values, enum cursor_kind cursor, struct result_sink *sink);
/* Sends up to `row_count` rows of the statement's open cursor to the sink. */
void session_fetch(struct session *session, struct prepared_statement *prepared, uint32_t row_count,
                   struct result_sink *sink);
/* (fiber) Reports to the sink that the connection has exceeded a memory limit. The error is that of
 * the limit that was exceeded last. */
void session_refuse_for_memory(struct session *session, struct result_sink *sink);
/* Closes the statement's cursor, for COM_STMT_RESET. */
void session_statement_reset(struct session *session, struct prepared_statement *prepared);
void session_statement_close(struct session *session, uint32_t statement_id);

/* ---- pipelined reads (sql/query/read_group.h) ---- */

/* A COM_QUERY or COM_STMT_EXECUTE that has arrived after the running command. */
struct pipelined_command {
    struct slice text;                   /* The SQL text, if `prepared` is NULL. */
    struct prepared_statement *prepared; /* The statement to execute without a cursor. */
    const struct value *values;
};
/* The commands that wait in a connection's input. A session that runs a plain read looks ahead at
 * them, and queues those that are plain reads too, so that their requests overlap. */
struct pipeline {
    /* Returns whether the input has any byte after the running command. */
    bool (*has_input)(struct pipeline *pipeline);
    /* Decodes the command at *offset_io, which is 0 for the first one, into `arena`, and advances
     * the offset past it. Returns false if that command is incomplete or of another kind. */
    bool (*peek)(struct pipeline *pipeline, size_t *offset_io, struct arena *arena,
                 struct pipelined_command *command_out);
    /* (fiber) Returns a query attribute of the running command, or NULL if it has no such name. */
    struct value (*find_attribute)(struct pipeline *pipeline, struct slice name,
                                   struct arena *arena);
};
/* Lets the session look ahead in `pipeline`, which must outlive it. */
void session_set_pipeline(struct session *session, struct pipeline *pipeline);
/* Returns whether the session has queued the connection's next command. The caller must then run
 * that command with session_run_queued on the same fiber, or else close the session. */
bool session_has_queued(const struct session *session);
/* (fiber) Executes the oldest queued command, as session_query or session_execute would. */
void session_run_queued(struct session *session, struct result_sink *sink);

/* (fiber) Sends the table's columns whose names match `wildcard`, for COM_FIELD_LIST. */
void session_field_list(struct session *session, struct slice table, struct slice wildcard,
                        struct result_sink *sink);
enum kill_kind { KILL_QUERY, KILL_CONNECTION };
/* (fiber) Cancels the statement or the connection of another session, on whichever SQL daemon it
 * runs. Returns NOT_FOUND for an unknown id, and DENIED if `killer` lacks the privilege. */
MUST_USE enum status session_kill(struct session *killer, uint64_t connection_id,
                                  enum kill_kind kind);
/* Returns whether the caller must close the client's connection. That is so after KILL CONNECTION,
 * a commit with an unknown outcome, or a fatal error. */
bool session_must_close(const struct session *session);
/* Returns whether the session has a transaction, table locks or named locks. */
bool session_has_work_open(const struct session *session);
/* Describes that work for an operator whose command has to wait for it. */
struct session_work {
    const char *kind; /* A phrase such as "a transaction". */
    uint64_t txn_number, snapshot;
};
struct session_work session_work_of(const struct session *session);
/* The work that keeps shards from moving buckets or retiring (E4, E5, E10). */
struct blocker_search {
    uint64_t snapshot_below;
    struct slice txn_names; /* Each is a u32 incarnation and a u64 number. */
    bool kills;             /* The sessions that are found end, as by KILL CONNECTION. */
};
struct blocking_session {
    uint64_t id;
    struct slice user, host; /* They are valid until a fiber runs. */
    bool has_locks;          /* Otherwise only its snapshot matters. */
};
/* Lists the sessions of this daemon that match, including running events. Returns their count. */
uint32_t sql_find_blockers(struct sql_server *server, const struct blocker_search *search,
                           struct arena *arena, struct blocking_session **sessions_out);
/* Returns whether the failed statement may have committed. The caller must then close the
 * connection without sending the error, because clients take an error to mean "not committed". */
bool session_is_in_doubt(const struct session *session);
/* Returns the status flags for the OK packets that the protocol layer sends without running a
 * statement, as for login and ping. */
uint16_t session_status_flags(const struct session *session);
void session_set_multi_statements(struct session *session, uint32_t is_on);
uint64_t session_packet_bytes_max(const struct session *session);
/* Returns whether results may describe a column as MYSQL_TYPE_VECTOR. Otherwise it is a BLOB. */
bool session_knows_vectors(const struct session *session);
/* Returns after how many idle seconds the caller must close the connection (wait_timeout or
 * interactive_timeout). */
uint32_t session_idle_timeout_s(const struct session *session);
/* Returns for how many seconds the client may leave a result unread (net_write_timeout). */
uint32_t session_write_timeout_s(const struct session *session);

/* ---- consumers of the binlog: replicas, mysqlbinlog and change data capture ---- */

struct replica_report {
    uint32_t server_id;
    struct slice host;
    uint16_t port;
};
/* (fiber) Lists the client in SHOW REPLICAS, for COM_REGISTER_SLAVE. */
void session_register_replica(struct session *session, const struct replica_report *report,
                              struct result_sink *sink);

enum dump_start { DUMP_FROM_POSITION, DUMP_FROM_GTID_SET };
/* The arguments of COM_BINLOG_DUMP and COM_BINLOG_DUMP_GTID. */
struct dump_request {
    enum dump_start start;
    uint16_t flags;
    uint32_t server_id;
    struct slice file; /* An empty name means the oldest file. */
    uint64_t position;
    struct slice gtid_set; /* The transactions that the consumer has, in MySQL's binary form. */
};
/* The receiver of binlog events. An event arrives as `begin`, `append` for each part, and `end`.
 * The functions that return a status may suspend the fiber. They return CANCELLED if the client has
 * gone, or has read nothing for net_write_timeout. */
struct event_sink {
    void (*begin)(struct event_sink *sink);
    MUST_USE enum status (*append)(struct event_sink *sink, struct slice bytes);
    MUST_USE enum status (*end)(struct event_sink *sink);
    /* Sends the buffered events now, because the dump is about to wait for more. */
    MUST_USE enum status (*flush)(struct event_sink *sink);
};
/* (fiber) Sends the binlog to `events` until the dump fails or, if it does not block, reaches the
 * end. The last reply goes to `sink`. The caller must then close the connection, as MySQL does. */
void session_dump_binlog(struct session *session, const struct dump_request *request,
                         struct event_sink *events, struct result_sink *sink);
bool session_is_dumping(const struct session *session);

#endif
