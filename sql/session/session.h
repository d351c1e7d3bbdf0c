/* session.h: the state of a client's session, which lives as long as its connection.
 *
 * Each part of the session belongs to one file, which the field's comment names, and only that file
 * writes it. Other files see a pointer to const, or a type without a body. State that ends with a
 * statement is in its frame (frame.h).
 *
 * Memory has four lifetimes. `arena` lasts until the session closes, and `state_arena` until it is
 * reset. The lowest frame's arena lasts from the start of a statement to its reply. The diagnostics
 * alternate between two arenas, so that SHOW WARNINGS can read those of the previous statement.
 *
 *   (SESSION-1) A statement holds one dictionary version (`schema`) from binding to its end. DDL
 *       releases that version before it requests its change.
 */
#ifndef SQL_SESSION_SESSION_H
#define SQL_SESSION_SESSION_H

#include "base/random.h"
#include "cluster/named_locks.h"
#include "cluster/pins.h"
#include "sql/session/frame.h"
#include "sql/session/memory.h"
#include "sql/session/server.h"
#include "sql/session/settings.h"
#include "sql/session/statement_record.h"
#include "sql/session/table_use.h"

struct temp_tables;
struct txn_work;

/* The capability flags of the MySQL protocol that the session tests. */
enum client_capability {
    CLIENT_FOUND_ROWS = 1 << 1,
    CLIENT_LOCAL_FILES = 1 << 7,
    CLIENT_INTERACTIVE = 1 << 10,
    CLIENT_MULTI_STATEMENTS = 1 << 16,
    CLIENT_MULTI_RESULTS = 1 << 17,
    CLIENT_PS_MULTI_RESULTS = 1 << 18,
    CLIENT_SESSION_TRACK = 1 << 23,
};

struct account;

/* The user and the connection's properties, as established at login. */
struct identity {
    /* The name that the client sent, and the host that it connected from. */
    struct slice user, host;
    struct account_name account;
    struct slice user_at_host, current_user; /* The values of USER() and CURRENT_USER(). */
    struct slice attributes;
    const char *tls_version, *tls_cipher; /* NULL without TLS */
    const char *transport;                /* As in struct session_options. */
    uint32_t capabilities;
    uint16_t collation_id;
    enum stored_code stored_code; /* As in struct session_options. */
};

enum command_kind {
    COMMAND_SLEEPS,
    COMMAND_QUERY,
    COMMAND_PREPARE,
    COMMAND_EXECUTE,
    COMMAND_DUMPS,
    COMMAND_DUMPS_BY_GTID
};
/* The command that the session is running, as the process list shows it. An idle session has
 * COMMAND_SLEEPS. */
struct command {
    enum command_kind kind;
    struct slice text; /* The SQL text as the client sent it. */
    uint64_t since_wall_us;
    int64_t now_us; /* The value of NOW() for this statement. */
    uint8_t has_more_results;
};

/* An account and its active roles, whose privileges are combined. */
struct holders {
    const struct account **items;
    uint32_t count, capacity;
    uint64_t withheld; /* The global privileges that need a new login or SET ROLE (ROLE-3). */
};

struct session {
    struct sql_server *server;
    struct waiter *waiter;
    struct list_link link; /* The link in server->sessions. */
    struct arena arena, state_arena;
    uint64_t id;
    uint32_t capabilities;
    uint8_t must_close;
    uint8_t is_in_doubt; /* A commit has an unknown outcome (session_doubt). */
    /* The state that the process list shows during a dump or a wait for a table lock, or NULL. */
    const char *wait_state;
    /* The wait for a metadata lock, for deadlock detection (metadata_wait.c). */
    struct metadata_wait *metadata_wait;
    struct session_stage *stage; /* The progress of a schema change (stage.c). */
    struct random random;
    /* The statement's dictionary version, or NULL between statements (SESSION-1). */
    struct schema *schema;

    struct frame *frame; /* The frame of the innermost running statement. It is never NULL. */
    struct frame lowest; /* The frame of the client's own statement. */
    struct frame_arena *free_arenas;

    /* The principal of the lowest frame (sql/statement/session_lifecycle.c). */
    struct principal client;
    const struct identity *identity; /* sql/statement/session_lifecycle.c */
    const struct command *command;   /* The running command (sql/statement/statement.c). */
    /* The diagnostics that SHOW WARNINGS shows (sql/statement/statement.c). */
    const struct diagnostics *previous;
    const struct settings *settings;       /* The decoded system variables (settings.c). */
    const struct transaction *transaction; /* The transaction state (sql/query/transaction.c). */
    /* The transaction, while its running statement may restart, or NULL (sql/query/transaction.c).
     */
    struct txn *restartable_txn;
    /* The writes that the running statement or procedure holds back, or NULL (sql/dml/hold.h). */
    struct dml_hold *hold;
    /* The transaction if it began WITH CONSISTENT SNAPSHOT, or NULL (sql/query/transaction.c). */
    struct txn *consistent_txn;
    /* That transaction's place in the binlog is known to the client (S7a). */
    bool has_binlog_position;
    struct kept_value database; /* The database that USE selected, or empty (session.c). */
    /* The client's account and roles, resolved in dictionary version accounts_version
     * (sql/catalog/role.c). */
    struct holders holders;
    uint32_t accounts_version;
    /* The account's counters, or NULL if it has no resource limits (sql/catalog/limit.c). */
    struct account_use *use;
    struct quota_holder quota;
    struct session_memory memory; /* The meters and memory limits (memory.c). */
    uint8_t must_change_password;
    struct named_lock_owner lock_owner; /* The locks of GET_LOCK (named_lock.c). */
    struct user_variables *user_variables;
    /* Replaced long values of user variables wait to be freed (user_variable.c). */
    bool has_retired_variables;
    /* The temporary tables, or NULL before the first one (sql/catalog/temporary.c). */
    struct temp_tables *temp_tables;
    uint32_t
        temp_tables_version; /* Changes whenever a temporary table's name or definition does. */
    struct prepared_list *prepared;  /* The prepared statements (sql/statement/prepared.c). */
    struct open_tables *open_tables; /* The tables of HANDLER .. OPEN (sql/statement/handler.c). */
    struct read_group *read_group; /* The pipelined reads that overlap (sql/query/read_group.c). */
    /* Converts results for the client (sql/query/charset_sink.c). */
    struct charset_sink *charset_sink;
    /* The session's own table locks (sql/query/table_lock.c). */
    struct table_lock_holder *table_locks;
    /* The tables that the open transaction has used (sql/query/table_lock_gate.c). */
    struct table_uses table_uses;
    /* The table definitions that the running statement uses (sql/query/pin.c). */
    struct schema_pins pins;
    struct past *pasts[8]; /* The restore points that it reads (sql/query/past.h). */
    uint32_t past_count;
    /* The controller runs a schema change job for this session, and waits for its part of the work.
     */
    bool has_job;
    /* The transaction state that the client last received (sql/query/track.c). */
    struct tracking *tracking;
    bool is_unlogged; /* The session has sql_log_bin = 0 (settings.c). */
    /* The origin of the DDL statement that the session is applying, or NULL (A2). */
    const struct binlog_origin *origin;
    /* The client as a consumer of the binlog, or NULL (sql/catalog/consumer.c). */
    struct consumer *consumer;
    /* The innermost running stored program, or NULL (sql/routine/run.c). */
    struct routine_run *run;
    /* The session applies a replication channel. It holds all privileges, and read_only does not
     * apply to it (sql/statement/replica/run.c). */
    bool is_applier;
    /* The applier of the session's BINLOG statements, or NULL (sql/statement/replica/binlog.c). */
    struct binlog_input *binlog_input;
    /* Precedes the running statement in the dictionary's history (sql/statement/replica/ddl.c). */
    struct slice history_tag;
    struct gtid_next *gtid_next; /* NULL while gtid_next is AUTOMATIC (sql/query/gtid_next.c). */
    /* The record of the running statement, or of the last one (statement_record.c). Other files add
     * to its rows sent and affected, and to its memory. */
    struct statement_record *record;
    struct txn_work *work;     /* That statement's work in the shards. */
    struct work_counts counts; /* The counters of SHOW STATUS, which any file may raise. */
    /* The connections of all SQL daemons as PS_THREAD_ID has last seen them, and when it did
     * (sql/catalog/monitor/threads.c). */
    struct map known_threads;
    uint64_t known_threads_wall_us;
};

/* Returns the principal of the running statement, which is never NULL. */
static inline const struct principal *session_principal(const struct session *session) {
    return session->frame->principal;
}
/* Returns whether the session repeats what another server has already accepted, from a channel or
 * from BINLOG statements. */
static inline bool session_follows_binlog(const struct session *session) {
    return session->is_applier || session->binlog_input != NULL;
}
/* Returns the source of all memory that belongs to the session (sql/session/memory.h). */
static inline struct chunk_source *session_source(const struct session *session) {
    return &session->memory.meter->source;
}
/* Returns the session that runs on the fiber of `waiter`, or NULL if none does. */
static inline struct session *session_of_waiter(const struct sql_server *server,
                                                const struct waiter *waiter) {
    return map_find(&server->sessions_by_waiter, (uintptr_t)waiter);
}
static inline struct cluster *session_cluster(const struct session *session) {
    return session->server->options.cluster;
}
/* Copies the text into the arena of the current frame, and ends it with a NUL. */
static inline const char *session_text(struct session *session, struct slice text) {
    return arena_text(session->frame->arena, text);
}
/* Returns the database that the client has selected. Name resolution and DATABASE() use the frame's
 * database instead, which differs inside a stored program. */
static inline struct slice session_database(const struct session *session) {
    return value_slice(&session->database.value);
}
void session_set_database(struct session *session, struct slice name);
/* Returns the id that `auto_increment_column IS NULL` matches under sql_auto_is_null, or 0 for
 * none. */
static inline uint64_t session_auto_is_null_id(const struct session *session) {
    return session->settings->null_is_inserted_id ? session->frame->recall->last_insert_id : 0;
}
/* Marks the session as in doubt: its statement has failed but may have committed. An error would
 * tell the client that nothing was committed, so the connection is closed without a reply (X7). */
static inline void session_doubt(struct session *session) {
    session->must_close = session->is_in_doubt = 1;
}
/* Is called before an effect that no rollback undoes, such as setting a user variable. After it,
 * the server must not transparently run the statement again on a lock conflict, because that would
 * repeat the effect (X16). If this fails, the effect must not take place. */
MUST_USE enum status session_note_side_effect(struct session *session);
/* Ends the hold (HOLD-1). If it has held writes, this fails, and the owner repeats its work. */
MUST_USE enum status session_stop_holding(struct session *session);
/* Returns whether the running statement has met another transaction's lock, and must be rolled back
 * and run again. A stored program's condition handler must not catch that failure. */
bool session_must_restart(const struct session *session);
/* Adds the session's status counters to the server's, and resets them. */
void session_flush_counts(struct session *session);
/* Releases the session's dictionary version and holds the newest one. */
void session_renew_schema(struct session *session);
/* Appends a name as SHOW CREATE prints it: in backticks, in double quotes under ANSI_QUOTES, or
 * bare if sql_quote_show_create is off. */
void session_quote_name(const struct session *session, struct buffer *out, struct slice name);

/* Runs one kind of statement. Returns OK, or leaves an error in the frame's diagnostics. */
typedef enum status statement_handler(struct session *session,
                                      const struct ast_statement *statement);

#endif
