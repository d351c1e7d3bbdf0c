/* server/front/admission.h: admission control for connections that have not logged in yet.
 *
 * The server cannot tell an administrator from any other client before the login, so it accepts
 * every connection and applies max_connections afterwards (session_admit). Connections that never
 * finish their login do not count towards that limit. When sockets run short, one of them is closed
 * for each new client.
 *
 * The victim is the oldest pending login of the host that has the most. A host that floods the
 * server therefore displaces only its own connections. Hosts are told apart by a seeded hash, as in
 * McKenney, "Stochastic Fairness Queueing", INFOCOM 1990. The Unix socket has a queue of its own.
 */
#ifndef SERVER_FRONT_ADMISSION_H
#define SERVER_FRONT_ADMISSION_H

#include "base/list.h"

enum { ADMISSION_QUEUE_COUNT = 64 };

struct connection;
struct front;

struct admission_queue {
    struct list connections; /* The connections that have not logged in, oldest first. */
    uint32_t count;
    /* The host's password checks that wait for the worker thread, and the number already submitted
     * to it. A queue for each host keeps one host from delaying all logins (FRONT-PASSWORD-3). */
    struct list jobs;
    uint32_t submitted_count;
};

struct admission {
    struct admission_queue queues[ADMISSION_QUEUE_COUNT];
    uint64_t seed;
    uint64_t socket_count_max; /* The number of file descriptors that clients may use. */
    uint32_t waiting_count;    /* The number of connections in all queues. */
    uint32_t logged_in_count;
};

void admission_open(struct admission *admission);
/* Returns how many connections may be logged in, given the limit of descriptors. */
uint64_t admission_connections_max(const struct admission *admission);

/* Returns the queue of the connection's host. */
struct admission_queue *admission_queue_of(struct connection *connection);
/* Adds a new connection to its queue. This may close another connection that has not logged in. */
void admission_on_connect(struct connection *connection);
/* Counts a client that has authenticated. Returns how many clients are logged in now, at all
 * daemons that share the listener. */
uint64_t admission_on_login(struct connection *connection);
/* Puts a connection that has lost its session back into its queue. */
void admission_on_logout(struct connection *connection);
/* Removes a connection from the counts. Repeated calls are harmless. */
void admission_on_end(struct connection *connection);

#endif
