/* server/console/exchange.h: one HTTP request to the console, and its reply. */
#ifndef SERVER_CONSOLE_EXCHANGE_H
#define SERVER_CONSOLE_EXCHANGE_H

#include "row/json/json_build.h"
#include "server/console/gate.h"

struct console;
struct evhttp_request;

enum exchange_status {
    EXCHANGE_OK = 200,
    EXCHANGE_REDIRECT = 307,
    EXCHANGE_BAD_REQUEST = 400,
    EXCHANGE_UNAUTHORIZED = 401,
    EXCHANGE_FORBIDDEN = 403,
    EXCHANGE_NOT_FOUND = 404,
    EXCHANGE_WRONG_METHOD = 405,
    EXCHANGE_TOO_MANY = 429,
    EXCHANGE_UNAVAILABLE = 503,
    EXCHANGE_TIMEOUT = 504,
};

/* Each exchange gets exactly one reply, which frees it. */
struct exchange {
    struct console *console;
    struct evhttp_request *request;
    struct gate_client *client;
    struct arena arena;
    struct list_link link; /* For the queue in which the exchange waits. */
    void *owner;           /* For the code that makes it wait. */
    void (*resume)(struct exchange *exchange);
};

/* Returns NULL after replying if the client has already gone. */
struct exchange *exchange_open(struct console *console, struct evhttp_request *request);
/* Returns the value of a header of the request, or NULL. */
const char *exchange_header(const struct exchange *exchange, const char *name);
/* Parses the request's body into `arena`. Returns NULL if it is not a JSON object. */
const struct json *exchange_json(const struct exchange *exchange, struct arena *arena);
/* Postpones the reply. `resume` is called if the client leaves or the timeout passes before it, and
 * must reply. */
void exchange_wait(struct exchange *exchange, uint64_t timeout_us,
                   void (*resume)(struct exchange *exchange));

void exchange_add_header(struct exchange *exchange, const char *name, const char *value);
void exchange_reply(struct exchange *exchange, enum exchange_status status,
                    const char *content_type, struct slice body);
void exchange_reply_json(struct exchange *exchange, struct slice text);
/* Replies {"error": {"code": .., "message": ..}}. `code` is MySQL's error number, or 0. */
void exchange_fail(struct exchange *exchange, enum exchange_status status, uint32_t code,
                   const char *message);
/* Returns the object {"error": ..} of such a reply. */
struct json_builder exchange_error_json(struct arena *arena, uint32_t code, const char *message);

#endif
