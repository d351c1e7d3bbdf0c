/* tool/console/web_server.h: the console's TCP connections, with their TLS and deadlines. */
#ifndef TOOL_CONSOLE_WEB_SERVER_H
#define TOOL_CONSOLE_WEB_SERVER_H

#include "server/process/deployment.h"

struct http;
struct http_response;
struct web_client;
struct web_server;

/* Receives each complete request, and must call web_client_respond or web_client_hold. */
typedef void web_handler(void *context, struct web_client *client);

/* The deployment names the certificates, and `source` provides the buffers of the connections. */
struct web_server *web_server_open(struct loop *loop, const struct deployment *deployment,
                                   struct chunk_source *source, web_handler *handle, void *context);
/* Accepts clients on the socket, which the server then owns. */
void web_server_listen(struct web_server *server, int listening_fd);
/* Accepts clients again if a lack of descriptors has stopped that. Call it about once a second. */
void web_server_resume(struct web_server *server);

/* Returns the connection, for http_head and http_body. They are valid until the response. */
const struct http *web_client_http(const struct web_client *client);
const struct socket_peer *web_client_peer(const struct web_client *client);
bool web_client_has_tls(const struct web_client *client);

/* Keeps the client's connection open while the server works on its request. If the client leaves or
 * the timeout passes first, the server calls `interrupt`, which must respond or go on to the
 * request's next wait. */
void web_client_hold(struct web_client *client, uint64_t timeout_us, void (*interrupt)(void *),
                     void *context);
/* Queues a copy of the response. The client gets a limited time to read it, and to send its next
 * request. */
void web_client_respond(struct web_client *client, const struct http_response *response);

#endif
