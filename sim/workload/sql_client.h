/* sim/workload/sql_client.h: the common part of all simulated SQL clients.
 *
 * A client runs on its own fiber and executes statements through a real session (sql/sql.h). It
 * waits until its daemon is ready, opens a session, and then calls its workload's `turn` function
 * in a loop, with a random sleep after each call. The workload, such as sim/workload/oltp_client.h,
 * chooses the statements and checks their results.
 *
 *   (SQL-CLIENT-1) A client records HISTORY_PENDING in the history before it sends a statement that
 *       may commit, and only a definite reply changes that. Whichever process crashes, the history
 *       thus never claims more than a real client could know.
 *   (SQL-CLIENT-2) Only a statement that needs more memory may fail with ER_RECORD_FILE_FULL
 *       (1114). Reads, small deletes, COMMIT and ROLLBACK never do, unless a disk is full.
 *   (SQL-CLIENT-3) DROP and TRUNCATE never fail because a disk is full (D6). */
#ifndef SIM_WORKLOAD_SQL_CLIENT_H
#define SIM_WORKLOAD_SQL_CLIENT_H

#include "sim/workload/workload.h"
#include "sql/sql.h"

#define SQL_CLIENT_NUMBERS 6 /* The most columns that a result may have. */

struct sql_client;

struct sql_client_options {
    struct workload_options common;
    struct sql_server *server;
    /* Shared by the clients of a daemon. True once the accounts are loaded, so that sessions can
     * start. */
    bool *is_open;
    const char *user; /* NULL means root. */
    uint64_t connection_id;
    uint32_t capabilities; /* Those of the client's sessions, such as CLIENT_MULTI_STATEMENTS. */
    uint64_t pause_us_max; /* The longest random sleep between two calls of `turn`. */
    /* Each further workload lengthens that sleep, so that a mixed seed is not much slower. */
    uint32_t workload_count;
    const bool *is_wanted; /* The client works in every phase while this is true. May be NULL. */
    bool draws_settings;   /* Its sessions get a subset of session_settings.def. */
    /* Runs one action of the workload. The session is open when it is called. */
    void (*turn)(struct sql_client *sql_client);
};

struct sql_client {
    struct sql_client_options options;
    struct fiber fiber;
    struct waiter waiter;
    struct random random;
    struct arena arena; /* Reset after each call of `turn`. */
    struct session *session;
    uint64_t account_id; /* The id that root had when the session was opened. */
    void *stack;
    uint64_t power_failures; /* history.power_failures when the current call of `turn` began. */
    bool is_busy;            /* True during a call of `turn`. */
    /* Set by the workload once this session has selected its database and the tables exist. */
    bool has_tables;
};

/* Starts the client's fiber. A workload embeds `sql_client` in its own struct, and may draw from
 * its seeded `random`. */
void sql_client_open(struct sql_client *sql_client, const struct sql_client_options *options);
/* Like sql_client_open, with a workload's own `turn` and `pause_us_max`. */
void sql_client_open_turns(struct sql_client *sql_client, const struct sql_client_options *options,
                           void (*turn)(struct sql_client *sql_client), uint64_t pause_us_max);
/* Starts a fiber without a session, which serves the peer queries of the other SQL daemons. */
void sql_client_open_peer_server(struct sql_client *sql_client,
                                 const struct sql_client_options *options);
/* Returns the history in which all clients record their outcomes and violations. */
static inline struct history *sql_history(const struct sql_client *sql_client) {
    return sql_client->options.common.history;
}
/* Starts a fiber without a session, which calls `run` with `sql_client`. */
void sql_client_open_task(struct sql_client *sql_client, const struct sql_client_options *options,
                          void (*run)(struct fiber *fiber, void *argument));
/* Abandons the client's fiber when its daemon crashes. */
void sql_client_forget(struct sql_client *sql_client);
/* Replaces a session that must be closed, and returns whether the client has one. */
bool sql_client_reconnect(struct sql_client *sql_client);
/* Returns whether the client's SQL daemon knows an unlocked account for this user. */
bool sql_client_can_log_in(struct sql_client *client, const char *user);
/* Returns the generation of the binlog that the client's SQL daemon knows as running, or 0. */
uint32_t sql_running_stream(const struct sql_client *client);
/* Suspends the client for `us` of virtual time. An open transaction stays open. */
void sql_client_sleep(struct sql_client *sql_client, uint64_t us);

/* Receives the result of a statement. It can be reused for the next statement. */
struct sql_client_answer {
    struct result_sink sink;
    struct sql_client *sql_client;
    struct slice text; /* The statement's SQL text. */
    uint16_t error;    /* The MySQL error number, or 0 on success. */
    /* The text of an error that no fault explains, or NULL. Such an error is a violation, unless
     * the caller has set judged_error to its number in order to judge it itself. */
    const char *refusal;
    uint16_t judged_error;
    uint64_t affected, last_insert_id;
    int64_t numbers[SQL_CLIENT_NUMBERS]; /* The last row as integers. SQL NULL becomes 0. */
    uint64_t row_count;
    /* If set, it is called for each row of the result. */
    void (*visit)(struct sql_client *sql_client, const int64_t *numbers);
};

struct sql_client_answer sql_answer_new(struct sql_client *sql_client);
/* Both functions execute a statement, store its result in `answer`, and return whether it
 * succeeded. The first takes text of any length, which must stay valid while `answer` is in use.
 * The second formats a statement of less than 512 bytes. */
bool sql_run_text(struct sql_client_answer *answer, struct slice text);
PRINTF_LIKE(2, 3) bool sql_run(struct sql_client_answer *answer, const char *format, ...);
/* Returns what the reply to an autocommit statement or a COMMIT says about its outcome. */
enum history_outcome sql_outcome_of(const struct sql_client_answer *answer);
/* Rolls back the open transaction. Errors are ignored, because a transaction cannot commit without
 * a COMMIT (X7). */
void sql_roll_back(struct sql_client_answer *answer);
/* Adds the outcome of a transaction to the history's counters. */
void count_outcome(struct sql_client *sql_client, enum history_outcome outcome);

#endif
