/* server/front/door.h: one address for the clients of all SQL daemons of a host.
 *
 * They share its listening sockets, and tell each other in a page of memory how much they have to
 * do: who has least takes the next client.
 */
#ifndef SERVER_FRONT_DOOR_H
#define SERVER_FRONT_DOOR_H

#include "base/limits.h"
#include "io/io.h"

struct door;

struct door_options {
    struct loop *loop;
    const char *path;    /* of the unix socket; the other files of the door lie beside it */
    const char *address; /* of the TCP socket: "host:port" */
    int port_fd;         /* that socket, if this process inherited it; else -1 */
    uint32_t place;      /* of this daemon among those of the host, below SQL_NODES_MAX */
};

/* Takes the sockets from a daemon that has them; without one they are made. Ends the process when
 * neither can be. It lives as long as the process. */
struct door *door_open(const struct door_options *options);

/* The listening sockets; the caller closes them. */
enum door_socket { DOOR_UNIX, DOOR_TCP, DOOR_SOCKETS };
int door_socket(const struct door *door, enum door_socket which);

/* A client of this daemon has come, has gone, or has sent something. It keeps a number for the
 * door, *second, which is 0 at first. */
void door_on_client(struct door *door, uint64_t now_us);
void door_on_client_gone(struct door *door, uint64_t second);
void door_on_work(struct door *door, uint64_t now_us, uint64_t *second);

/* Tells the other daemons how many clients are logged in at this one. */
void door_set_logged_in_count(struct door *door, uint32_t count);
/* Returns how many clients are logged in at all of the host's daemons. Up to `harmless_max` the
 * result may include the clients of a daemon that has died, which saves the system calls. */
uint64_t door_logged_in_count(const struct door *door, uint64_t harmless_max);

/* A client waits at the door. True: take it. False: somebody else has less to do; look again after
 * DOOR_PATIENCE_US, and then take who still waits (door_wait_was_vain). */
#define DOOR_PATIENCE_US 1000
bool door_is_ours(struct door *door, uint64_t now_us);
/* Nobody who had less to do took the client: they are not waited for until they show life. */
void door_wait_was_vain(struct door *door);

#endif
