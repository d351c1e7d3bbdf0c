/* exchange.c: reads requests and sends replies through libevent's HTTP server.
 *
 * Every reply carries the same security headers. The policy allows only the console's own files, so
 * markup in a name or a statement could not run a script even if a page failed to escape it.
 */
#include "server/console/exchange.h"

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/http.h>
#include <stdlib.h>

#include "server/console/private.h"

#define JSON_TYPE "application/json"
/* A body of many tiny values would otherwise become a tree of 20 times its size. */
#define JSON_TREE_BYTES_MAX ((size_t)4 * MIB)

/* HSTS is missing on purpose. It would apply to all ports of the host, and would keep the user from
 * accepting the generated certificate. */
static const char *const security_headers[][2] = {
    {"Content-Security-Policy",
     "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
     "form-action 'none'; base-uri 'none'; frame-ancestors 'none'"},
    {"X-Content-Type-Options", "nosniff"},
    {"X-Frame-Options", "DENY"},
    {"Cross-Origin-Opener-Policy", "same-origin"},
    {"Cross-Origin-Resource-Policy", "same-origin"},
    {"Cache-Control", "no-store"},
};

struct exchange *exchange_open(struct console *console, struct evhttp_request *request) {
    struct bufferevent *inner =
        evhttp_connection_get_bufferevent(evhttp_request_get_connection(request));
    struct gate_client *client = gate_find(console->gate, bufferevent_getfd(inner));
    if (client == NULL) {
        evhttp_send_error(request, EXCHANGE_BAD_REQUEST, NULL);
        return NULL;
    }
    struct exchange *exchange = calloc(1, sizeof *exchange);
    if (exchange == NULL) die_no_memory("a request");
    *exchange = (struct exchange){.console = console, .request = request, .client = client};
    arena_open(&exchange->arena, &console->heap.source, 0);
    return exchange;
}

const char *exchange_header(const struct exchange *exchange, const char *name) {
    return evhttp_find_header(evhttp_request_get_input_headers(exchange->request), name);
}

const struct json *exchange_json(const struct exchange *exchange, struct arena *arena) {
    struct evbuffer *body = evhttp_request_get_input_buffer(exchange->request);
    const size_t size = evbuffer_get_length(body), budget_bytes = arena->budget_bytes;
    uint8_t *text = arena_alloc(arena, size);
    struct json *json = arena_new(arena, struct json);
    struct json_reading reading = {0};
    if (evbuffer_remove(body, text, size) != (int)size) return NULL;
    arena->budget_bytes = arena->used_bytes + JSON_TREE_BYTES_MAX;
    const enum status status = json_read(slice_of(text, size), arena, &reading, json);
    arena->budget_bytes = budget_bytes;
    return status == STATUS_OK && json->kind == JSON_OBJECT ? json : NULL;
}

static void exchange_on_interrupt(void *context) {
    struct exchange *exchange = context;
    exchange->resume(exchange);
}

void exchange_wait(struct exchange *exchange, uint64_t timeout_us,
                   void (*resume)(struct exchange *exchange)) {
    exchange->resume = resume;
    gate_client_hold(exchange->client, timeout_us, exchange_on_interrupt, exchange);
}

void exchange_add_header(struct exchange *exchange, const char *name, const char *value) {
    (void)evhttp_add_header(evhttp_request_get_output_headers(exchange->request), name, value);
}

void exchange_reply(struct exchange *exchange, enum exchange_status status,
                    const char *content_type, struct slice body) {
    struct evhttp_request *request = exchange->request;
    for (size_t i = 0; i < ARRAY_COUNT(security_headers); i++)
        exchange_add_header(exchange, security_headers[i][0], security_headers[i][1]);
    exchange_add_header(exchange, "Content-Type", content_type);
    if (body.size > 0 && evhttp_request_get_command(request) != EVHTTP_REQ_HEAD &&
        evbuffer_add(evhttp_request_get_output_buffer(request), body.data, body.size) != 0)
        die_no_memory("a reply");
    if (list_holds(&exchange->link)) list_remove(&exchange->link);
    gate_client_release(exchange->client);
    evhttp_send_reply(request, (int)status,
                      status == EXCHANGE_TOO_MANY ? "Too Many Requests" : NULL, NULL);
    arena_close(&exchange->arena);
    free(exchange);
}

void exchange_reply_json(struct exchange *exchange, struct slice text) {
    exchange_reply(exchange, EXCHANGE_OK, JSON_TYPE, text);
}

struct json_builder exchange_error_json(struct arena *arena, uint32_t code, const char *message) {
    struct json_builder json = json_build_object(arena), error = json_build_object(arena);
    json_add_number(&error, "code", code);
    json_add_text(&error, "message", message);
    json_add(&json, "error", &error.value);
    return json;
}

void exchange_fail(struct exchange *exchange, enum exchange_status status, uint32_t code,
                   const char *message) {
    const struct json_builder json = exchange_error_json(&exchange->arena, code, message);
    exchange_reply(exchange, status, JSON_TYPE, json_build_text(&json));
}
