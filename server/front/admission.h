/* server/front/admission.h: the connections that have not logged in yet.
 *
 * The server cannot tell an administrator from any other client before the login, so it accepts
 * every connection and applies max_connections afterwards (session_admit). Connections that never
 * finish their login do not count towards that limit. When sockets run short, one of them is closed
 * for each new client.
 *
 * The one that is closed is the oldest of the host with the most, so a host that floods the server
 * displaces only its own connections. Hosts are told apart by a seeded hash, as in stochastic
 * fairness queueing (McKenney, INFOCOM 1990). The Unix socket has a queue of its own.
 */
#ifndef SERVER_FRONT_ADMISSION_H
#define SERVER_FRONT_ADMISSION_H

#include "base/list.h"

enum { ADMISSION_QUEUE_COUNT = 64 };

struct connection;
struct front;

struct admission_queue {
    struct list connections; /* oldest first */
    uint32_t count;
    /* Password checks that wait for their turn, and those that the worker has (CREDENTIAL-5). */
    struct list jobs;
    uint32_t submitted_count;
};

struct admission {
    struct admission_queue queues[ADMISSION_QUEUE_COUNT];
    uint64_t seed;
    uint64_t socket_count_max; /* that the process's limit of descriptors leaves for clients */
    uint32_t waiting_count;    /* of all queues */
    uint32_t logged_in_count;
};

void admission_open(struct admission *admission);
/* Returns how many connections may be logged in, given the limit of descriptors. */
uint64_t admission_connections_max(const struct admission *admission);

/* Returns the queue of the connection's host. */
struct admission_queue *admission_queue_of(struct connection *connection);
/* The connection is new. This may close another one that has not logged in. */
void admission_on_connect(struct connection *connection);
/* The client has proved its password. Returns how many clients are logged in now, at all daemons
 * that share the listener. */
uint64_t admission_on_login(struct connection *connection);
/* The connection no longer counts. It may be called more than once. */
void admission_on_end(struct connection *connection);

#endif
