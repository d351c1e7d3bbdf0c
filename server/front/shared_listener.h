/* server/front/shared_listener.h: one address for the clients of all SQL daemons of a host.
 *
 * They share its listening sockets, and tell each other in a page of memory how much they have to
 * do: who has least takes the next client.
 */
#ifndef SERVER_FRONT_SHARED_LISTENER_H
#define SERVER_FRONT_SHARED_LISTENER_H

#include "base/limits.h"
#include "io/io.h"

struct shared_listener;

struct shared_listener_options {
    struct loop *loop;
    const char *path;    /* of the unix socket; the other files of the door lie beside it */
    const char *address; /* of the TCP socket: "host:port" */
    int port_fd;         /* that socket, if this process inherited it; else -1 */
    uint32_t place;      /* of this daemon among those of the host, below SQL_NODES_MAX */
};

/* Takes the sockets from a daemon that has them; without one they are made. Ends the process when
 * neither can be. It lives as long as the process. */
struct shared_listener *shared_listener_open(const struct shared_listener_options *options);

/* The listening sockets; the caller closes them. */
enum shared_listener_socket { SHARED_LISTENER_UNIX, SHARED_LISTENER_TCP, SHARED_LISTENER_SOCKETS };
int shared_listener_socket(const struct shared_listener *shared_listener,
                           enum shared_listener_socket which);

/* A client of this daemon has come, has gone, or has sent something. It keeps a number for the
 * door, *second, which is 0 at first. */
void shared_listener_on_client(struct shared_listener *shared_listener, uint64_t now_us);
void shared_listener_on_client_gone(struct shared_listener *shared_listener, uint64_t second);
void shared_listener_on_work(struct shared_listener *shared_listener, uint64_t now_us,
                             uint64_t *second);

/* Tells the other daemons how many clients are logged in at this one. */
void shared_listener_set_logged_in_count(struct shared_listener *shared_listener, uint32_t count);
/* Returns how many clients are logged in at all of the host's daemons. Up to `harmless_max` the
 * result may include the clients of a daemon that has died, which saves the system calls. */
uint64_t shared_listener_logged_in_count(const struct shared_listener *shared_listener,
                                         uint64_t harmless_max);

/* A client waits at the door. True: take it. False: somebody else has less to do; look again after
 * SHARED_LISTENER_PATIENCE_US, and then take who still waits (shared_listener_wait_was_vain). */
#define SHARED_LISTENER_PATIENCE_US 1000
bool shared_listener_is_ours(struct shared_listener *shared_listener, uint64_t now_us);
/* Nobody who had less to do took the client: they are not waited for until they show life. */
void shared_listener_wait_was_vain(struct shared_listener *shared_listener);

#endif
