/* server/front/connection.h: one client connection, with its socket, protocol state and session. */
#ifndef SERVER_FRONT_CONNECTION_H
#define SERVER_FRONT_CONNECTION_H

#include "base/machine.h"
#include "base/meter.h"
#include "server/front/private.h"
#include "server/front/result.h"

struct worker_request;

struct connection {
    struct machine machine; /* The states are defined in connection.c. */
    struct front *front;
    struct list_link link, dirty;
    struct admission_queue *admission_queue; /* NULL once the client has logged in. */
    struct list_link admission_link;
    bool is_logged_in; /* The connection counts towards max_connections. */
    struct loop_watch watch;
    struct meter meter; /* Accounts for all memory of the connection and its session. */
    struct protocol *protocol;
    struct tls *tls; /* NULL if the connection is not encrypted. */
    struct waiter waiter;
    struct deadline deadline;
    /* When bytes last arrived or the last command ended. The idle timeout counts from here. */
    uint64_t active_us;
    /* When the last command began that found no transaction or lock open in the session. */
    uint64_t work_since_us;
    /* The last second in which this client was counted as active. SQL daemons that share a port
     * compare these counts to balance new clients. */
    uint64_t shared_listener_second;
    uint64_t id;
    struct session *session; /* NULL before the login. */
    struct protocol_effect effect;
    struct result result;
    /* Maps the id of a prepared statement to its struct statement (command.c). */
    struct map statements;
    struct socket_peer peer;
    uint16_t collation_id;
    /* Owns the strings of `account`. */
    uint8_t *login_bytes;
    /* The password check or RSA decryption that the login waits for, or NULL. */
    struct worker_request *worker_request;
    struct sql_account account;
};

/* Creates a connection that owns `fd`. The server's greeting is sent at the end of this event loop
 * iteration. */
void connection_open(struct front *front, int fd, const struct socket_peer *peer);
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
/* Works like connection_drain, but waits for a slow client for `timeout_us`. */
MUST_USE enum status connection_drain_within(struct connection *connection, uint64_t timeout_us);
/* Suspends the fiber until more bytes have arrived. Returns STATUS_CANCELLED if the client has gone
 * or the statement is killed. */
MUST_USE enum status connection_await(struct connection *connection);
/* Closes the connection if its login or idle timeout has expired, and otherwise rearms the timer.
 */
void connection_on_deadline(struct connection *connection, uint64_t now_us);
/* Called when the waiter of an idle connection, which has no fiber, is woken. This is how KILL
 * closes an idle connection. */
void connection_on_parked_wake(struct waiter *waiter);
/* Returns the client's host as a string, for the lookup of its account. */
struct slice connection_host(const struct connection *connection);

/* Each of these five functions handles one request of the protocol machine during a login. They run
 * on the connection's fiber (credential.c). */
void credential_give(struct connection *connection, const struct login *login);
void credential_give_public_key(struct connection *connection);
void credential_decrypt(struct connection *connection, struct slice encrypted);
void credential_verify(struct connection *connection, const struct verification *verification);
void credential_log_in(struct connection *connection, const struct login *login);
/* Abandons the password check that the login is waiting for, if there is one. */
void credential_abandon(struct connection *connection);
/* Called when the connection ends. Counts a failed login for the account if the password was wrong.
 */
void credential_note_end(struct connection *connection);
/* Returns STATUS_OK if `password` matches the stored hash of this authentication plugin. */
MUST_USE enum status credential_check_password(void *context, struct slice plugin,
                                               struct slice password, struct slice stored);
/* Computes the hash that is stored for a new password, in the arena. This is the callback
 * sql_server_options.password_make. */
MUST_USE enum status credential_make_password(void *context, struct slice plugin,
                                              struct slice password, struct arena *arena,
                                              struct slice *stored_out);
/* Wipes and frees the cache of password digests. */
void credential_forget_all(struct front *front);

/* Executes one command and writes its reply. It runs on the connection's fiber (command.c). */
void command_execute(struct connection *connection, struct task *task,
                     const struct client_command *command);
/* These execute COM_REGISTER_SLAVE and the two commands that dump the binlog (binlog_dump.c). */
void binlog_dump_register(struct connection *connection, const struct client_command *command);
void binlog_dump_run(struct connection *connection, const struct client_command *command);
/* Frees the protocol state of all prepared statements, when the session ends or is reset. */
void command_forget_statements(struct connection *connection);

#endif
