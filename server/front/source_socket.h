/* server/front/source_socket.h: the link of a replication channel to a real server. */
#ifndef SERVER_FRONT_SOURCE_SOCKET_H
#define SERVER_FRONT_SOURCE_SOCKET_H

#include "io/loop.h"
#include "sql/sql.h"

struct replica_client;
struct tls;

/* It must not move while the link is open. */
struct source_socket {
    struct source_link link;
    struct loop *loop;
    struct chunk_source *source;
    /* The rest belongs to one connection. */
    struct waiter *waiter;
    const struct source_request *request; /* Only during `open`. */
    struct replica_client *client;        /* NULL while the link is closed. */
    int fd;
    struct loop_watch watch;
    struct tls *tls;
    struct slice public_key; /* From file_read. */
    uint64_t timeout_us, heard_us;
};

void source_socket_open(struct source_socket *socket, struct loop *loop,
                        struct chunk_source *source);

#endif
