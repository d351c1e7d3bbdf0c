/* server/front/dialect.h: the functions through which a connection speaks one wire protocol.
 *
 * connection.c owns the socket, TLS, the timeouts, the memory meter and the fiber. A dialect owns
 * the bytes in between: it buffers them in a machine from protocol/, and translates its requests
 * into calls of the session. Only `work` runs on a fiber, so no other function may wait.
 */
#ifndef SERVER_FRONT_DIALECT_H
#define SERVER_FRONT_DIALECT_H

#include "base/bytes.h"
#include "row/mysql_error.h"

struct connection;
struct front;
struct socket_peer;
struct task;

enum dialect_step {
    DIALECT_WAIT,  /* No whole request has arrived. */
    DIALECT_WORK,  /* A request is ready for `work`. */
    DIALECT_CLOSE, /* The connection sends its unsent output and closes. */
};

struct dialect {
    const char *name; /* The protocol's name in the audit log. */
    /* The client sends the first bytes. If they begin a TLS handshake, the whole connection is
     * encrypted. Such a client may also close its half of the connection after its last request,
     * and still gets the replies. */
    bool client_speaks_first;
    /* The port also answers health checks. It therefore accepts connections while the daemon starts
     * or drains, and counts a connection as a client only from its login. */
    bool serves_probes;

    /* Returns true if it has refused a new client and closed `fd`. It may be NULL. */
    bool (*refuse)(struct front *front, int fd, const struct socket_peer *peer);
    /* These create and free the protocol's state, in memory from connection->meter. */
    void (*open)(struct connection *connection);
    void (*close)(struct connection *connection);

    /* Copies received bytes, which are already decrypted. It is also called while `work` waits. */
    void (*receive)(struct connection *connection, struct slice bytes);
    /* Returns false while enough input is buffered. That stops the reading from the socket. */
    bool (*wants_bytes)(const struct connection *connection);
    /* Returns the next bytes to send. `sent` removes some of them. */
    struct slice (*unsent)(struct connection *connection);
    size_t (*unsent_size)(const struct connection *connection);
    void (*sent)(struct connection *connection, size_t size);

    /* Finds the next request. It is called after bytes have arrived on an idle connection, and
     * after each call of `work`. */
    enum dialect_step (*next)(struct connection *connection);
    /* (fiber) Runs the request that `next` has found, and writes its reply. It must call
     * connection_drain to bound the output, and make `next` return DIALECT_CLOSE if that fails or
     * session_must_close is true. The task's arena is reset afterwards. */
    void (*work)(struct connection *connection, struct task *task);
    /* Tells the client why the server is closing the connection, if the protocol can. `error` is
     * ER_CLIENT_INTERACTION_TIMEOUT (4031), ER_SERVER_SHUTDOWN (1053) or ER_NONE. */
    void (*end)(struct connection *connection, enum mysql_error error);
    /* Is called when an idle connection without a session reaches connect_timeout. Returns true if
     * `next` now has work that either logs the client in or closes it. It may be NULL. */
    bool (*log_in_late)(struct connection *connection);
    /* Frees the state that belongs to connection->session, which closes next. It may be NULL. */
    void (*forget_session)(struct connection *connection);
};

extern const struct dialect mysql_dialect;
extern const struct dialect http_dialect;
extern const struct dialect redis_dialect;

#endif
