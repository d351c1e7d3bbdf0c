/* sql/session/session.h: a client's session: what lives as long as its connection.
 *
 * Its parts belong to one file each, which alone writes them. What others may read is a pointer to
 * const; what is no business of theirs has no body outside its file.
 *
 *   frame.h       the statement under way, and those inside it: what dies with it is there, not
 *                 here
 *   settings.h    system variables            user_variable.h   @x
 *   named_lock.h  GET_LOCK                    plan_cache.h      plans that all sessions share
 *   variable.h    the list of variables       server.h          what sessions share
 *
 *   - The lowest frame's arena lives from a statement's begin to its reply; the diagnostics' arenas
 *     alternate, so that SHOW WARNINGS finds what the statement before left; state_arena until the
 *     session is reset.
 *   (SESSION-1) A statement holds one dictionary version from bind to end (schema); DDL gives it
 *       away.
 */
#ifndef SQL_SESSION_SESSION_H
#define SQL_SESSION_SESSION_H

#include "base/random.h"
#include "sql/session/frame.h"
#include "sql/session/memory.h"
#include "sql/session/server.h"
#include "sql/session/settings.h"
#include "sql/session/table_use.h"

/* Bits of the client's capabilities that the session asks for. */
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

/* Who is connected, how: as the login left it. */
struct identity {
    struct slice user, host; /* as the client gave, and came from */
    struct account_name account;
    struct slice user_at_host, current_user; /* as USER() and CURRENT_USER() give them */
    struct slice attributes;
    const char *tls_version, *tls_cipher; /* NULL without TLS */
    uint32_t capabilities;
    uint16_t collation_id;
};

enum command_kind { COMMAND_SLEEPS, COMMAND_QUERY, COMMAND_PREPARE, COMMAND_EXECUTE };
/* What the client waits for, or since when it is silent. */
struct command {
    enum command_kind kind;
    struct slice text; /* as it came */
    uint64_t since_wall_us;
    int64_t now_us; /* NOW() */
    uint8_t has_more_results;
};

/* Accounts whose privileges count together: one, and the roles that it uses. */
struct holders {
    const struct account **items;
    uint32_t count, capacity;
};

struct session {
    struct sql_server *server;
    struct waiter *waiter;
    struct list_link link; /* of server->sessions */
    struct arena arena, state_arena;
    uint64_t id;
    uint32_t capabilities;
    uint8_t must_close;
    uint8_t is_in_doubt;    /* see session_doubt */
    const char *wait_state; /* for the process list, while it waits for a table lock; or NULL */
    struct random random;
    struct schema *schema; /* (SESSION-1) NULL between statements */

    struct frame *frame; /* the innermost; never NULL */
    struct frame lowest; /* the client's own statement */
    struct frame_arena *free_arenas;

    /* sql/statement/session_lifecycle.c: the principal of the lowest frame */
    struct principal client;
    const struct identity *identity;       /* sql/statement/session_lifecycle.c */
    const struct command *command;         /* statement/statement.c */
    const struct diagnostics *previous;    /* statement/statement.c: what SHOW WARNINGS shows */
    const struct settings *settings;       /* settings.c */
    const struct transaction *transaction; /* query/transaction.c */
    struct txn *restartable_txn; /* query/transaction.c: its statement may restart; or NULL */
    struct kept_value database;  /* session.c: selected by USE; empty: none */
    struct holders holders; /* catalog/role.c: of the identity, in the list of accounts_version */
    uint32_t accounts_version;
    struct account_use *use; /* catalog/limit.c: NULL: its account has no limits */
    struct quota_holder quota;
    struct session_memory memory; /* memory.c */
    uint8_t must_change_password;
    struct named_lock_owner lock_owner; /* named_lock.c */
    struct user_variables *user_variables;
    bool has_retired_variables;      /* user_variable.c */
    struct locals *locals;           /* catalog/temporary.c: temporary tables; NULL: none so far */
    uint32_t locals_version;         /* of their names and definitions */
    struct prepared_list *prepared;  /* statement/prepared.c */
    struct open_tables *open_tables; /* statement/handler.c */
    struct charset_sink *charset_sink;     /* query/charset_sink.c */
    struct table_lock_holder *table_locks; /* query/table_lock.c */
    struct table_uses table_uses;          /* query/table_lock_gate.c */
    struct tracking *tracking;             /* query/track.c */
    struct routine_run *run;   /* routine/run.c: the innermost stored program under way, or NULL */
    uint32_t run_steps;        /* of all its programs, since they gave way */
    struct work_counts counts; /* whoever does what is counted */
};

/* Returns the principal of the running statement, which is never NULL. */
static inline const struct principal *session_principal(const struct session *session) {
    return session->frame->principal;
}
/* Returns the source of all memory that belongs to the session (sql/session/memory.h). */
static inline struct chunk_source *session_source(const struct session *session) {
    return &session->memory.meter->source;
}
static inline struct cluster *session_cluster(const struct session *session) {
    return session->server->options.cluster;
}
/* Selected by the client. Names without a database mean the frame's, and so does DATABASE(). */
static inline struct slice session_database(const struct session *session) {
    return value_slice(&session->database.value);
}
void session_set_database(struct session *session, struct slice name);
/* What `id IS NULL` asks for (sql_auto_is_null); 0: nothing. */
static inline uint64_t session_id_asked_by_null(const struct session *session) {
    return session->settings->null_is_inserted_id ? session->frame->recall->last_insert_id : 0;
}
/* The statement fails, but it may have committed. An error would tell the client that it has not,
 * so the connection is closed without an answer (X7). */
static inline void session_doubt(struct session *session) {
    session->must_close = session->is_in_doubt = 1;
}
/* Called before an effect that no rollback undoes, such as setting a user variable. The running
 * statement must not restart after it (X16). */
static inline void session_note_side_effect(struct session *session) {
    if (session->restartable_txn != NULL) txn_forbid_restart(session->restartable_txn);
}
/* Whether the running statement has met a lock and must restart. No handler may catch that. */
static inline bool session_must_restart(const struct session *session) {
    return session->restartable_txn != NULL && txn_has_conflict(session->restartable_txn);
}
/* Its counts become the server's, and begin at zero. */
void session_hand_in_counts(struct session *session);
/* Holds the dictionary's newest version instead of the one at hand. */
void session_renew_schema(struct session *session);
/* `name`, "name" under ANSI_QUOTES, or bare without sql_quote_show_create. */
void session_quote_name(const struct session *session, struct buffer *out, struct slice name);

/* Runs a statement: OK, or an error that is in the frame's diagnostics. */
typedef enum status statement_handler(struct session *session,
                                      const struct ast_statement *statement);

#endif
