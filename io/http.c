/* http.c: the HTTP server, which is libevent's evhttp with a limit on connections.
 *
 * evhttp 2.1 has no such limit, and does not announce a connection before its first request. But it
 * lets us create the bufferevent of each connection, and then makes the connection the argument of
 * that bufferevent's callbacks. We take it from there before any of them can run.
 *
 *   (HTTP-1) At most HTTP_CONNECTIONS_MAX connections are open. A new one displaces the oldest, so
 *       that idle strangers cannot lock a load balancer out.
 *   (HTTP-2) A connection buffers at most about REQUEST_BYTES_MAX of input, and is closed after
 *       one reply or after IDLE_SECONDS of silence.
 */
#include "io/http.h"

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/event.h>
#include <event2/http.h>
#include <event2/listener.h>
#include <stdlib.h>

#include "io/log.h"

enum { REQUEST_BYTES_MAX = 4096, IDLE_SECONDS = 5, ACCEPT_RETRY_US = 100000 };

struct http {
    struct http_options options;
    struct evhttp *server;
    struct evhttp_connection *connections[HTTP_CONNECTIONS_MAX]; /* The oldest comes first. */
    uint32_t connection_count;
    /* A reference to the bufferevent of the connection that evhttp is setting up, or NULL. The
     * event `adoption` moves it to `connections`. */
    struct bufferevent *newest;
    struct event *adoption;
};

static void http_on_close(struct evhttp_connection *connection, void *argument) {
    struct http *http = argument;
    uint32_t kept_count = 0;
    for (uint32_t i = 0; i < http->connection_count; i++)
        if (http->connections[i] != connection)
            http->connections[kept_count++] = http->connections[i];
    http->connection_count = kept_count;
}

static void http_adopt_newest(struct http *http) {
    void *connection; /* NULL if evhttp has failed to set it up, and has freed it. */
    if (http->newest == NULL) return;
    bufferevent_getcb(http->newest, NULL, NULL, NULL, &connection);
    (void)bufferevent_decref(http->newest);
    http->newest = NULL;
    if (connection == NULL) return;
    CHECK(http->connection_count < HTTP_CONNECTIONS_MAX);
    http->connections[http->connection_count++] = connection;
    evhttp_connection_set_closecb(connection, http_on_close, http);
}

static void http_on_adoption(evutil_socket_t fd, short what, void *argument) {
    (void)fd;
    (void)what;
    http_adopt_newest(argument);
}

/* Makes room for a new connection (HTTP-1), and creates its bufferevent. */
static struct bufferevent *http_on_connection(struct event_base *base, void *argument) {
    struct http *http = argument;
    http_adopt_newest(http);
    /* evhttp closes a connection that times out, but keeps a request that awaits its reply. */
    if (http->connection_count == HTTP_CONNECTIONS_MAX)
        bufferevent_trigger_event(evhttp_connection_get_bufferevent(http->connections[0]),
                                  BEV_EVENT_READING | BEV_EVENT_TIMEOUT, 0);
    http->newest = bufferevent_socket_new(base, -1, 0);
    if (http->newest == NULL) die_no_memory("an HTTP connection");
    bufferevent_setwatermark(http->newest, EV_READ, 0, 2 * REQUEST_BYTES_MAX); /* HTTP-2 */
    bufferevent_incref(http->newest);
    event_active(http->adoption, 0, 0); /* It runs before the loop polls any socket again. */
    return http->newest;
}

static void http_on_request(struct evhttp_request *request, void *argument) {
    struct http *http = argument;
    const char *path = evhttp_uri_get_path(evhttp_request_get_evhttp_uri(request));
    http->options.on_request(http->options.context, (struct http_request *)request,
                             path == NULL ? "" : path);
}

static void http_accept_again(evutil_socket_t fd, short what, void *listener) {
    (void)fd;
    (void)what;
    (void)evconnlistener_enable(listener);
}

/* Pauses when no descriptor is free. The client stays in the listen queue, so the event loop would
 * otherwise report it again in every turn. */
static void http_on_accept_error(struct evconnlistener *listener, void *argument) {
    (void)argument;
    const struct timeval pause = {.tv_usec = ACCEPT_RETRY_US};
    if (event_base_once(evconnlistener_get_base(listener), -1, EV_TIMEOUT, http_accept_again,
                        listener, &pause) == 0)
        (void)evconnlistener_disable(listener);
}

struct http *http_open(const struct http_options *options) {
    struct http *http = calloc(1, sizeof *http);
    struct evhttp *server = evhttp_new(loop_event_base(options->loop));
    if (http == NULL || server == NULL) die_no_memory("the HTTP server");
    *http = (struct http){.options = *options, .server = server};
    http->adoption = event_new(loop_event_base(options->loop), -1, 0, http_on_adoption, http);
    if (http->adoption == NULL) die_no_memory("the HTTP server");
    evhttp_set_allowed_methods(server, EVHTTP_REQ_GET | EVHTTP_REQ_HEAD);
    evhttp_set_max_headers_size(server, REQUEST_BYTES_MAX);
    evhttp_set_max_body_size(server, 0);
    evhttp_set_timeout(server, IDLE_SECONDS);
    evhttp_set_default_content_type(server, "text/plain");
    evhttp_set_bevcb(server, http_on_connection, http);
    evhttp_set_gencb(server, http_on_request, http);
    struct evhttp_bound_socket *bound =
        evhttp_accept_socket_with_handle(server, options->listening_fd);
    if (bound == NULL) die_no_memory("the HTTP server");
    evconnlistener_set_error_cb(evhttp_bound_socket_get_listener(bound), http_on_accept_error);
    return http;
}

void http_close(struct http *http) {
    http_adopt_newest(http);
    evhttp_free(http->server);
    event_free(http->adoption);
    free(http);
}

void http_reply(struct http_request *request, enum http_code code, const char *line) {
    struct evhttp_request *pending = (struct evhttp_request *)request;
    struct evkeyvalq *headers = evhttp_request_get_output_headers(pending);
    (void)evhttp_add_header(headers, "Connection", "close");
    (void)evhttp_add_header(headers, "Cache-Control", "no-store");
    if (evhttp_request_get_command(pending) != EVHTTP_REQ_HEAD)
        (void)evbuffer_add_printf(evhttp_request_get_output_buffer(pending), "%s\n", line);
    evhttp_send_reply(pending, (int)code, NULL, NULL);
}
