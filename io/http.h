/* io/http.h: a small HTTP server in the event loop, for the health checks of load balancers.
 *
 * It accepts GET and HEAD without a body, and answers with one line of text. Its clients are
 * strangers, so the number of connections, their time and the size of a request are bounded.
 */
#ifndef IO_HTTP_H
#define IO_HTTP_H

#include "io/loop.h"

/* Beyond this number, each new connection closes the oldest one. */
#define HTTP_CONNECTIONS_MAX 32

enum http_code { HTTP_CODE_OK = 200, HTTP_CODE_NOT_FOUND = 404, HTTP_CODE_UNAVAILABLE = 503 };

struct http;
struct http_request;

struct http_options {
    struct loop *loop;
    int listening_fd; /* The server takes ownership of this socket. */
    /* Receives each request, with its path but no query. The owner must pass the request to
     * http_reply, at once or later, even if the client has gone meanwhile. */
    void (*on_request)(void *context, struct http_request *request, const char *path);
    void *context;
};

struct http *http_open(const struct http_options *options);
/* Closes all connections. Every request must have its reply by now. */
void http_close(struct http *http);
/* Sends `line` and a newline, closes the connection, and frees the request. */
void http_reply(struct http_request *request, enum http_code code, const char *line);

#endif
