/* exchange.c: reads the headers and the JSON of a request, and builds its reply.
 *
 * Every reply carries the same security headers. The policy allows only the console's own files, so
 * markup in a name or a statement could not run a script even if a page failed to escape it.
 */
#include "tool/console/exchange.h"

#include <stdlib.h>

#include "tool/console/private.h"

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
};

struct exchange *exchange_open(struct console *console, struct web_client *client) {
    struct exchange *exchange = calloc(1, sizeof *exchange);
    if (exchange == NULL) die_no_memory("a request");
    *exchange = (struct exchange){
        .console = console, .head = http_head(web_client_http(client)), .client = client};
    arena_open(&exchange->arena, &console->heap.source, 0);
    exchange->reply_fields = buffer_of(&exchange->arena);
    return exchange;
}

const char *exchange_header(struct exchange *exchange, const char *name) {
    struct slice value;
    return http_find_field(exchange->head, name, &value) ? arena_text(&exchange->arena, value)
                                                         : NULL;
}

const struct json *exchange_json(const struct exchange *exchange, struct arena *arena) {
    const struct slice text = arena_copy(arena, http_body(web_client_http(exchange->client)));
    const size_t budget_bytes = arena->budget_bytes;
    struct json *json = arena_new(arena, struct json);
    struct json_reading reading = {0};
    arena->budget_bytes = arena->used_bytes + JSON_TREE_BYTES_MAX;
    const enum status status = json_read(text, arena, &reading, json);
    arena->budget_bytes = budget_bytes;
    return status == STATUS_OK && json->kind == JSON_OBJECT ? json : NULL;
}

void exchange_resume(struct exchange *exchange) {
    if (list_holds(&exchange->link)) list_remove(&exchange->link);
    exchange->resume(exchange);
}

static void exchange_on_interrupt(void *context) { exchange_resume(context); }

void exchange_wait(struct exchange *exchange, uint64_t timeout_us,
                   void (*resume)(struct exchange *exchange)) {
    exchange->resume = resume;
    web_client_hold(exchange->client, timeout_us, exchange_on_interrupt, exchange);
}

void exchange_add_header(struct exchange *exchange, const char *name, const char *value) {
    buffer_printf(&exchange->reply_fields, "%s: %s\r\n", name, value);
}

void exchange_reply(struct exchange *exchange, enum http_code status, const char *content_type,
                    struct slice body) {
    for (size_t i = 0; i < ARRAY_COUNT(security_headers); i++)
        exchange_add_header(exchange, security_headers[i][0], security_headers[i][1]);
    const struct http_response response = {
        .code = status,
        .content_type = content_type,
        .fields = arena_text(&exchange->arena, buffer_slice(&exchange->reply_fields)),
        .body = body};
    web_client_respond(exchange->client, &response);
    arena_close(&exchange->arena);
    free(exchange);
}

void exchange_reply_json(struct exchange *exchange, struct slice text) {
    exchange_reply(exchange, HTTP_OK, HTTP_JSON, text);
}

struct json_builder exchange_error_json(struct arena *arena, uint32_t code, const char *message) {
    struct json_builder json = json_build_object(arena), error = json_build_object(arena);
    json_add_number(&error, "code", code);
    json_add_text(&error, "message", message);
    json_add(&json, "error", &error.value);
    return json;
}

void exchange_fail(struct exchange *exchange, enum http_code status, uint32_t code,
                   const char *message) {
    const struct json_builder json = exchange_error_json(&exchange->arena, code, message);
    exchange_reply(exchange, status, HTTP_JSON, json_build_text(&json));
}

void exchange_fail_busy(struct exchange *exchange) {
    exchange_add_header(exchange, "Retry-After", "1");
    exchange_fail(exchange, HTTP_TOO_MANY_REQUESTS, 0,
                  "Too many requests are running. Try again when one of them has ended.");
}
