/* server/console/gate.h: the console's TCP connections, which it relays to libevent's HTTP server.
 */
#ifndef SERVER_CONSOLE_GATE_H
#define SERVER_CONSOLE_GATE_H

#include "server/process/deployment.h"

struct gate;
struct gate_client;

/* `inner_path` is the Unix socket of the HTTP server. The deployment names the certificates. */
struct gate *gate_open(struct loop *loop, const struct deployment *deployment,
                       const char *inner_path);
/* Accepts clients on the socket, which the gate then owns. */
void gate_listen(struct gate *gate, int listening_fd);
/* Accepts clients again if a lack of descriptors has stopped that. Call it about once a second. */
void gate_resume(struct gate *gate);

/* Returns the client at the other end of one of the HTTP server's sockets, or NULL if it has gone.
 */
struct gate_client *gate_find(struct gate *gate, int inner_fd);
const struct socket_peer *gate_client_peer(const struct gate_client *client);
bool gate_client_has_tls(const struct gate_client *client);

/* Keeps the client's connection open while the server works on its request. If the client leaves or
 * the timeout passes first, the gate calls `interrupt`, which must release the client. */
void gate_client_hold(struct gate_client *client, uint64_t timeout_us, void (*interrupt)(void *),
                      void *context);
/* Gives the client a limited time to read the reply, and to send its next request. */
void gate_client_release(struct gate_client *client);

#endif
