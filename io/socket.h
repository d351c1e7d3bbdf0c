/* io/socket.h: stream sockets by address texts: "unix:/path" and "host:port" (IPv6: "[::1]:3306").
 *
 * All descriptors are non-blocking and closed on exec. The calls that move bytes are one system
 * call each.
 */
#ifndef IO_SOCKET_H
#define IO_SOCKET_H

#include "base/bytes.h"
#include "base/status.h"

#define SOCKET_ADDRESS_BYTES_MAX 128
#define SOCKET_HOST_BYTES_MAX    64

/* Where a client comes from. */
struct socket_peer {
    char host[SOCKET_HOST_BYTES_MAX]; /* address text; "localhost" for a unix socket */
    uint16_t port;
    bool is_local; /* unix socket or loopback */
};

/* BUSY: the address is in use (a stale unix socket is replaced). DENIED. INVALID: no such address.
 * A unix socket must lie in a safe directory (io/ownership.h). With SOCKET_EVERYBODY, each user who
 * may search that directory can connect. */
enum socket_access { SOCKET_OWNER, SOCKET_EVERYBODY };
MUST_USE enum status socket_listen(const char *address, enum socket_access access, int *fd_out);
/* The same for who is nothing without it: ends the process, with the reason. */
int socket_must_listen(const char *address, enum socket_access access);
/* Returns the cause and the remedy of a failure of socket_listen, as the end of a message. */
const char *socket_listen_status_text(enum status status);
/* The address with the real port, after port 0. */
void socket_bound_address(int fd, char address_out[SOCKET_ADDRESS_BYTES_MAX]);
/* BUSY: nobody waits any more. FULL: no descriptor is left. */
MUST_USE enum status socket_accept(int fd, int *fd_out, struct socket_peer *peer_out);
/* Begins to connect: writable when it is done, then socket_error. UNAVAILABLE: refused at once. */
MUST_USE enum status socket_connect(const char *address, int *fd_out);
/* The same for a daemon of the cluster. Returns DENIED if the process that listens on a unix socket
 * belongs neither to this user nor to root. */
MUST_USE enum status socket_connect_daemon(const char *address, int *fd_out);
/* What a non-blocking connect came to: OK or UNAVAILABLE. */
MUST_USE enum status socket_error(int fd);

/* OK with at least one byte; BUSY: none now; END: the peer has closed or is gone. */
MUST_USE enum status socket_receive(int fd, void *memory, size_t size, size_t *size_out);
/* OK: some were taken; BUSY: none now; END: the peer is gone. */
MUST_USE enum status socket_send(int fd, struct slice bytes, size_t *size_out);
/* No more bytes from us; the peer reads what was sent. */
void socket_close(int fd);

/* Descriptors for another process of this host, at the other end of a unix socket. */
#define SOCKET_GIFT_MAX 4
struct socket_gift {
    int fds[SOCKET_GIFT_MAX];
    uint32_t count;
};
void socket_gift_close(const struct socket_gift *gift);
bool socket_is_unix(int fd);
/* They go with some bytes, few enough to be taken at once, and stay open here, too. END: the peer
 * is gone, or takes none. */
MUST_USE enum status socket_send_gift(int fd, struct slice bytes, const struct socket_gift *gift);
/* As socket_receive; the descriptors that came with the bytes, mostly none, are the caller's. END
 * also when some were lost. */
MUST_USE enum status socket_receive_gift(int fd, void *memory, size_t size, size_t *size_out,
                                         struct socket_gift *gift_out);
/* For socket_take. */
MUST_USE enum status socket_give(int fd, const int *given, uint32_t count);
/* What is given to whoever connects to that unix socket. UNAVAILABLE: nobody is there, or says
 * nothing within timeout_ms, or gives another number of them. */
MUST_USE enum status socket_take(const char *address, uint32_t timeout_ms, int *taken_out,
                                 uint32_t count);

#endif
