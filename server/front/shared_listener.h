/* server/front/shared_listener.h: one address for the clients of all SQL daemons of a host.
 *
 * The daemons share the listening sockets, and publish their load in a page of shared memory. The
 * least busy daemon accepts the next client.
 */
#ifndef SERVER_FRONT_SHARED_LISTENER_H
#define SERVER_FRONT_SHARED_LISTENER_H

#include "base/limits.h"
#include "io/socket.h"

struct loop;
struct shared_listener;

/* The listening sockets. The first two are those of MySQL clients, and always exist. */
enum shared_listener_socket {
    SHARED_LISTENER_UNIX,
    SHARED_LISTENER_TCP,
    SHARED_LISTENER_REDIS,
    SHARED_LISTENER_HTTP,
    SHARED_LISTENER_SOCKETS
};

struct shared_listener_options {
    struct loop *loop;
    const char *path; /* The path of the Unix socket. The listener's other files are next to it. */
    /* The address of each socket, such as "host:port", or an empty string if it is not wanted. All
     * daemons of the host must give the same ones. */
    char addresses[SHARED_LISTENER_SOCKETS][SOCKET_ADDRESS_BYTES_MAX];
    int port_fd;    /* The socket SHARED_LISTENER_TCP if this process has inherited it, or -1. */
    uint32_t place; /* This daemon's index among the SQL daemons, below SQL_NODES_MAX. */
};

/* Gets the listening sockets from a running daemon, or creates them if there is none. The process
 * exits if both fail. The listener is never freed. */
struct shared_listener *shared_listener_open(const struct shared_listener_options *options);

/* Returns a socket, which the caller then owns, or -1 if it has no address. */
int shared_listener_socket(const struct shared_listener *shared_listener,
                           enum shared_listener_socket which);

/* Tells the other daemons that this one accepts no more clients. The caller then closes the
 * sockets. */
void shared_listener_leave(struct shared_listener *shared_listener);
/* Fetches or creates the sockets again after shared_listener_leave. */
void shared_listener_return(struct shared_listener *shared_listener);

/* Tells the other daemons that this one has finished its start. */
void shared_listener_on_ready(struct shared_listener *shared_listener);
/* Returns whether another daemon has finished its start, and still accepts clients. */
bool shared_listener_has_ready_daemon(const struct shared_listener *shared_listener);

/* These update the daemon's published load when a client connects, disconnects or sends data. The
 * caller keeps the variable `second` for each client, starting at 0. It records when the client was
 * last counted as active. */
void shared_listener_on_client(struct shared_listener *shared_listener, uint64_t now_us);
void shared_listener_on_client_gone(struct shared_listener *shared_listener, uint64_t second);
void shared_listener_on_work(struct shared_listener *shared_listener, uint64_t now_us,
                             uint64_t *second);

/* Tells the other daemons how many clients are logged in at this one. */
void shared_listener_set_logged_in_count(struct shared_listener *shared_listener, uint32_t count);
/* Returns how many clients are logged in at all of the host's daemons. A result up to
 * `harmless_max` may include the clients of a dead daemon, because checking for deaths costs system
 * calls. */
uint64_t shared_listener_logged_in_count(const struct shared_listener *shared_listener,
                                         uint64_t harmless_max);

/* How long a daemon leaves a waiting client to a less busy daemon. */
#define SHARED_LISTENER_PATIENCE_US 1000
/* Returns whether this daemon should accept the next client, because no other is less busy. If not,
 * the caller waits for SHARED_LISTENER_PATIENCE_US and then accepts a client that is still there.
 */
bool shared_listener_should_accept(struct shared_listener *shared_listener, uint64_t now_us);
/* Records that the less busy daemons have failed to accept a client in time. After several such
 * failures, they are ignored until their load changes. */
void shared_listener_on_missed_accept(struct shared_listener *shared_listener);

#endif
