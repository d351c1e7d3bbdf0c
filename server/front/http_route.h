/* server/front/http_route.h: what a handler of the HTTP port receives and returns.
 *
 * To serve another path, write a handler and add a row to the table in http_dialect.c.
 */
#ifndef SERVER_FRONT_HTTP_ROUTE_H
#define SERVER_FRONT_HTTP_ROUTE_H

#include "protocol/http/http.h"
#include "server/front/connection.h"

struct http_call {
    struct connection *connection;
    struct arena *arena; /* It draws on the connection's meter, and is reset after the response. */
    const struct http_head *head;
    struct slice parameters[HTTP_PARAMETERS_MAX]; /* The segments that match the pattern's stars. */
    struct slice body;
};

enum http_access {
    /* The route answers strangers, also while the daemon starts or drains. It takes no body. */
    HTTP_PUBLIC,
    HTTP_LOGIN, /* The handler finds the account's session in connection->session. */
    HTTP_WRITE, /* The same for a route that changes data (HTTP-DIALECT-3). */
};

struct http_route {
    const char *pattern;     /* See http_match_path. */
    enum http_method method; /* HTTP_GET also serves HEAD, and HTTP_DELETE also POST. */
    enum http_access access;
    struct http_response (*answer)(const struct http_call *call); /* (fiber) */
};

/* Returns a response whose body is `text` and a newline. */
struct http_response http_route_line(struct arena *arena, enum http_code code, const char *text);
/* Returns the status code that stands for a MySQL error, or `otherwise` if it has none. */
enum http_code http_route_code(uint16_t error, enum http_code otherwise);

#endif
