/* server/front/connection.h: one client connection, with its socket, protocol state and session. */
#ifndef SERVER_FRONT_CONNECTION_H
#define SERVER_FRONT_CONNECTION_H

#include "base/machine.h"
#include "base/meter.h"
#include "io/loop.h"
#include "io/socket.h"
#include "server/front/dialect.h"
#include "server/front/private.h"
#include "server/front/result.h"

struct worker_request;

struct connection {
    struct machine machine; /* The states are defined in connection.c. */
    struct front *front;
    struct list_link link, dirty;
    struct admission_queue *admission_queue; /* NULL once the client has logged in. */
    struct list_link admission_link;
    bool is_logged_in;  /* The connection counts towards max_connections. */
    bool is_client;     /* The connection counts in the daemon's load and in Threads_connected. */
    bool may_start_tls; /* The next byte is the first, and tells whether the client uses TLS. */
    bool is_relayed;   /* `peer` is the client of a trusted proxy, such as the console (MYSQL-1). */
    bool is_announced; /* The logs have been told of the session's login. */
    bool has_sent_all; /* The client has closed its half of the connection. */
    struct loop_watch watch;
    struct meter meter; /* Accounts for all memory of the connection and its session. */
    const struct dialect *dialect;
    enum dialect_step step; /* The last result of dialect->next. */
    struct tls *tls;        /* NULL if the connection is not encrypted. */
    struct waiter waiter;
    struct deadline deadline;
    /* When bytes last arrived or the last command ended. The idle timeout counts from here. */
    uint64_t active_us;
    /* The connection is closed at this time unless it runs a command then, or UINT64_MAX. */
    uint64_t limit_us;
    /* When the last command began that found no transaction or lock open in the session. */
    uint64_t work_since_us;
    uint8_t arrival_kind; /* enum arrival_kind: that of the previous work predicts the next. */
    /* The last second in which this client was counted as active. SQL daemons that share a port
     * compare these counts to balance new clients. */
    uint64_t shared_listener_second;
    uint64_t id;
    struct session *session; /* NULL before the login. */
    struct socket_peer peer;
    /* Owns the strings of `account`. */
    uint8_t *login_bytes;
    /* The password check or RSA decryption that the login waits for, or NULL. */
    struct worker_request *worker_request;
    struct sql_account account;
    union {
        void *conversation; /* The state of a dialect other than MySQL's. */
        struct {
            struct protocol *protocol;
            struct protocol_effect effect;
            struct result result;
            struct pipeline pipeline; /* Shows the session the commands that wait (command.c). */
            const struct client_command *command; /* Valid while that command runs. */
            /* Maps the id of a prepared statement to its struct statement (command.c). */
            struct map statements;
            uint16_t collation_id;
            uint8_t long_packet; /* enum long_packet (mysql.c) */
            bool may_be_relayed; /* The next bytes are the first on a Unix socket (MYSQL-1). */
            char *proving_user;  /* The user of a login whose outcome is open, or NULL. */
        };
    };
};

/* Creates a connection that owns `fd`. A greeting is sent at the end of this loop iteration. */
void connection_open(struct front *front, const struct dialect *dialect, int fd,
                     const struct socket_peer *peer);
/* Counts the connection in the daemon's load and status variables, unless it is counted already. */
void connection_count_as_client(struct connection *connection);
/* (fiber) Closes the session, if there is one. */
void connection_close_session(struct connection *connection);
/* Encrypts all further bytes. `received` already belongs to the handshake. TLS must be enabled. */
MUST_USE enum status connection_start_tls(struct connection *connection, struct slice received);
/* Sets connection->limit_us, which, unlike the idle timeout, arriving bytes do not postpone. */
void connection_set_limit(struct connection *connection, uint64_t limit_us);
/* Frees the connection at once, abandoning any running command. The session is closed without
 * waiting for its rollback. */
void connection_close(struct connection *connection);
/* Closes a connection that has not logged in, because a newer one needs the socket. */
void connection_displace(struct connection *connection);
/* Returns whether the session runs a command, or has a transaction or a lock open. */
bool connection_has_work(const struct connection *connection);
/* Closes a connection between transactions or in a dump, because the daemon drains (FRONT-5). */
void connection_end_if_unused(struct connection *connection);
/* Sends as many buffered bytes as the socket takes. Closes the connection if the client has gone.
 */
void connection_flush(struct connection *connection);
/* Suspends the fiber until at most PROTOCOL_FLUSH_BYTES are unsent. Returns STATUS_CANCELLED if the
 * client has gone or reads too slowly, or if the statement is killed. */
MUST_USE enum status connection_drain(struct connection *connection);
/* Suspends the fiber until more bytes have arrived. Returns STATUS_CANCELLED if the client has gone
 * or the statement is killed. It closes a connection that stays silent for wait_timeout. */
MUST_USE enum status connection_await(struct connection *connection);
/* Closes the connection if its login or idle timeout has expired, and otherwise rearms the timer.
 */
void connection_on_deadline(struct connection *connection, uint64_t now_us);
/* Called when the waiter of an idle connection, which has no fiber, is woken. This is how KILL
 * closes an idle connection. */
void connection_on_parked_wake(struct waiter *waiter);
/* Returns the client's host as a string, for the lookup of its account. */
struct slice connection_host(const struct connection *connection);

/* ---- the dialect of MySQL ---- */

/* Each of these five functions handles one request of the protocol machine during a login. They run
 * on the connection's fiber (credential.c). */
void credential_give(struct connection *connection, const struct login *login);
void credential_give_public_key(struct connection *connection);
void credential_decrypt(struct connection *connection, struct slice encrypted);
void credential_verify(struct connection *connection, const struct verification *verification);
void credential_log_in(struct connection *connection, const struct login *login,
                       struct arena *arena);
/* Called when the connection ends. Counts a failed login for the account if the password was wrong.
 */
void credential_note_end(struct connection *connection);
/* Logs a login that is still under way as failed. */
void credential_give_up(struct connection *connection);

/* Starts loading what the command will need into the processor's cache. The loads complete while
 * the event loop reads from other connections and starts the fiber. */
void command_prefetch(struct connection *connection, const struct client_command *command);
/* Executes one command and writes its reply. It runs on the connection's fiber (command.c). */
void command_execute(struct connection *connection, struct task *task,
                     const struct client_command *command);
/* These execute COM_REGISTER_SLAVE and the two commands that dump the binlog (binlog_dump.c). */
void binlog_dump_register(struct connection *connection, const struct client_command *command);
void binlog_dump_run(struct connection *connection, const struct client_command *command);
/* Frees the protocol state of all prepared statements, when the session ends or is reset. */
void command_forget_statements(struct connection *connection);

#endif
