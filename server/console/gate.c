/* gate.c: accepts the console's clients, decrypts their bytes, and relays them to the HTTP server.
 *
 *     browser --TCP, with or without TLS--> gate --Unix socket--> evhttp --> exchange.c
 *
 * The HTTP server of libevent 2.1 cannot limit its connections, has only timeouts that each byte
 * restarts, does not notice that a waiting client has left, and cannot serve TLS and plain text on
 * one port. The gate adds these things in front of it, in the same process and event loop.
 *
 *   (GATE-1) The number of clients is bounded, in all and for each address. A new client displaces
 *       the one that has been idle for the longest time, so idle connections lock no one out.
 *   (GATE-2) A client always has a deadline, and neither its bytes nor ours postpone it. Only a
 *       complete request does.
 *   (GATE-3) The gate stops reading one side while it holds RELAY_BYTES_MAX for the other side.
 *   (GATE-4) The gate binds its end of each Unix socket to a random name. The server finds the
 *       client by that name, so nothing that a client sends can change its address.
 */
#include "server/console/gate.h"

#include <errno.h>
#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "server/front/client_tls.h"
#include "server/process/secret.h"

#define FIRST_REQUEST_US 10000000
#define NEXT_REQUEST_US  30000000
#define RELAY_BYTES_MAX  ((size_t)64 * KIB)
/* The first byte of a ClientHello (RFC 8446, 5.1). No HTTP request begins with it. */
#define TLS_HANDSHAKE_RECORD 22

enum { CLIENTS_MAX = 128, ADDRESS_CLIENTS_MAX = 32, PIECE_BYTES = 16384 };

struct gate {
    struct loop *loop;
    struct loop_watch listener; /* Its `loop` is NULL until gate_listen. */
    struct sockaddr_un inner_address;
    struct list clients; /* The client that has been idle for the longest time is the first. */
    uint32_t client_count;
    struct client_tls tls; /* Its `directory` is NULL until a client needs it. */
    char tls_directory[DEPLOYMENT_PATH_BYTES_MAX], secret_path[DEPLOYMENT_PATH_BYTES_MAX];
    char host_directory[PATH_MAX];
};

struct gate_client {
    struct gate *gate;
    struct list_link link;
    struct socket_peer peer;
    struct sockaddr_un name; /* GATE-4 */
    struct bufferevent *outer, *inner;
    struct event *timer;
    struct tls *tls;
    bool has_spoken;
    bool is_closing;           /* The server has hung up, and the last bytes are on their way. */
    void (*interrupt)(void *); /* It is NULL unless the client is held. */
    void *context;
};

/* ---- deadlines ---- */

static void client_set_deadline(struct gate_client *client, uint64_t timeout_us) {
    const struct timeval timeout = {(time_t)(timeout_us / 1000000),
                                    (suseconds_t)(timeout_us % 1000000)};
    evtimer_add(client->timer, &timeout);
}

void gate_client_hold(struct gate_client *client, uint64_t timeout_us, void (*interrupt)(void *),
                      void *context) {
    client->interrupt = interrupt;
    client->context = context;
    client_set_deadline(client, timeout_us);
}

void gate_client_release(struct gate_client *client) {
    client->interrupt = NULL;
    client_set_deadline(client, NEXT_REQUEST_US);
    list_remove(&client->link);
    list_push_last(&client->gate->clients, &client->link);
}

static void client_close(struct gate_client *client) {
    if (client->interrupt != NULL) client->interrupt(client->context);
    CHECK(client->interrupt == NULL);
    list_remove(&client->link);
    client->gate->client_count--;
    event_free(client->timer);
    bufferevent_free(client->outer);
    bufferevent_free(client->inner);
    if (client->tls != NULL) tls_close(client->tls);
    free(client);
}

static void client_on_timer(evutil_socket_t fd, short what, void *context) {
    struct gate_client *client = context;
    (void)fd, (void)what;
    if (client->interrupt != NULL)
        client->interrupt(client->context);
    else
        client_close(client);
}

/* ---- relaying ---- */

static size_t unsent_size(struct bufferevent *side) {
    return evbuffer_get_length(bufferevent_get_output(side));
}

static void side_send(struct bufferevent *side, struct slice bytes) {
    if (bytes.size > 0 && bufferevent_write(side, bytes.data, bytes.size) != 0)
        die_no_memory("a connection");
}

static void side_read_unless_full(struct bufferevent *side, size_t held_bytes) {
    if (held_bytes < RELAY_BYTES_MAX)
        bufferevent_enable(side, EV_READ);
    else
        bufferevent_disable(side, EV_READ);
}

/* Sends the output of TLS, and decides which sides to read (GATE-3). It may close the client. */
static void client_proceed(struct gate_client *client) {
    if (client->tls != NULL) {
        const struct slice encrypted = tls_unsent(client->tls);
        side_send(client->outer, encrypted);
        if (encrypted.size > 0) tls_sent(client->tls, encrypted.size);
    }
    const size_t to_client = unsent_size(client->outer);
    if (!client->is_closing) {
        side_read_unless_full(client->inner, to_client);
        /* A client's TLS messages can cause replies without any request. */
        side_read_unless_full(client->outer, MAX(to_client, unsent_size(client->inner)));
        return;
    }
    bufferevent_disable(client->inner, EV_READ | EV_WRITE);
    bufferevent_disable(client->outer, EV_READ);
    if (to_client == 0) client_close(client);
}

/* The certificate is read only when it is needed, so that a SQL daemon normally generates it. */
static struct tls *gate_accept_tls(struct gate *gate) {
    if (gate->tls.directory == NULL)
        client_tls_open(&gate->tls, gate->tls_directory,
                        secret_certificates(gate->secret_path, gate->host_directory));
    return client_tls_is_enabled(&gate->tls) ? client_tls_accept(&gate->tls) : NULL;
}

/* Returns false if the connection must end. */
static bool client_receive(struct gate_client *client, struct slice bytes) {
    uint8_t plain[PIECE_BYTES];
    if (!client->has_spoken && bytes.data[0] == TLS_HANDSHAKE_RECORD) {
        client->tls = gate_accept_tls(client->gate);
        if (client->tls == NULL) return false;
    }
    client->has_spoken = true;
    if (client->tls == NULL) {
        side_send(client->inner, bytes);
        return true;
    }
    enum status status = tls_feed(client->tls, bytes);
    while (status == STATUS_OK) {
        size_t size = 0;
        status = tls_read(client->tls, plain, sizeof plain, &size);
        if (status == STATUS_OK) side_send(client->inner, slice_of(plain, size));
    }
    return status == STATUS_BUSY;
}

static void outer_on_bytes(struct bufferevent *outer, void *context) {
    struct gate_client *client = context;
    uint8_t piece[PIECE_BYTES];
    size_t size;
    while (!client->is_closing && (size = bufferevent_read(outer, piece, sizeof piece)) > 0)
        client->is_closing = !client_receive(client, slice_of(piece, size));
    client_proceed(client);
}

static void inner_on_bytes(struct bufferevent *inner, void *context) {
    struct gate_client *client = context;
    uint8_t piece[PIECE_BYTES];
    for (size_t size; (size = bufferevent_read(inner, piece, sizeof piece)) > 0;) {
        if (client->tls != NULL)
            tls_write(client->tls, slice_of(piece, size));
        else
            side_send(client->outer, slice_of(piece, size));
    }
    client_proceed(client);
}

static void side_on_sent(struct bufferevent *side, void *context) {
    (void)side;
    client_proceed(context);
}

static void outer_on_end(struct bufferevent *outer, short what, void *context) {
    (void)outer, (void)what;
    client_close(context);
}

/* After a failed write, the server's last reply may still be waiting to be read. */
static void inner_on_end(struct bufferevent *inner, short what, void *context) {
    struct gate_client *client = context;
    (void)inner;
    client->is_closing |= (what & BEV_EVENT_WRITING) == 0;
    client_proceed(client);
}

/* ---- accepting ---- */

/* Returns false if the new client must be refused, because all others are held (GATE-1). */
static bool gate_make_room(struct gate *gate, const struct socket_peer *peer) {
    struct gate_client *idle = NULL, *idle_of_address = NULL;
    uint32_t address_count = 0;
    LIST_EACH(link, &gate->clients) {
        struct gate_client *client = CONTAINER_OF(link, struct gate_client, link);
        const bool is_of_address = strcmp(client->peer.host, peer->host) == 0;
        address_count += is_of_address;
        if (client->interrupt != NULL) continue;
        if (idle == NULL) idle = client;
        if (idle_of_address == NULL && is_of_address) idle_of_address = client;
    }
    if (address_count < ADDRESS_CLIENTS_MAX && gate->client_count < CLIENTS_MAX) return true;
    struct gate_client *displaced = address_count < ADDRESS_CLIENTS_MAX ? idle : idle_of_address;
    if (displaced != NULL) client_close(displaced);
    return displaced != NULL;
}

/* Returns a socket that is connected to the HTTP server, or -1 if resources are short. */
static int gate_connect(const struct gate *gate, struct sockaddr_un *name_out) {
    *name_out = (struct sockaddr_un){.sun_family = AF_UNIX};
    snprintf(name_out->sun_path + 1, sizeof name_out->sun_path - 1, "tessera-console-%016lx",
             (unsigned long)entropy_u64());
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) return -1;
    if (bind(fd, (const struct sockaddr *)name_out, sizeof *name_out) == 0 &&
        connect(fd, (const struct sockaddr *)&gate->inner_address, sizeof gate->inner_address) ==
            0) {
        if (socket_peer_is_trusted(fd)) return fd;
        errno = ECONNREFUSED;
    }
    if (errno == ENOENT || errno == ECONNREFUSED)
        die("the socket %s has been removed or replaced", gate->inner_address.sun_path);
    close(fd);
    return -1;
}

static void client_open(struct gate *gate, int fd, const struct socket_peer *peer) {
    struct event_base *base = loop_event_base(gate->loop);
    struct sockaddr_un name;
    const int inner_fd = gate_make_room(gate, peer) ? gate_connect(gate, &name) : -1;
    if (inner_fd < 0) {
        socket_close(fd);
        return;
    }
    struct gate_client *client = calloc(1, sizeof *client);
    if (client == NULL) die_no_memory("a connection");
    *client =
        (struct gate_client){.gate = gate,
                             .peer = *peer,
                             .name = name,
                             .outer = bufferevent_socket_new(base, fd, BEV_OPT_CLOSE_ON_FREE),
                             .inner = bufferevent_socket_new(base, inner_fd, BEV_OPT_CLOSE_ON_FREE),
                             .timer = evtimer_new(base, client_on_timer, client)};
    if (client->outer == NULL || client->inner == NULL || client->timer == NULL)
        die_no_memory("a connection");
    bufferevent_setcb(client->outer, outer_on_bytes, side_on_sent, outer_on_end, client);
    bufferevent_setcb(client->inner, inner_on_bytes, side_on_sent, inner_on_end, client);
    list_push_last(&gate->clients, &client->link);
    gate->client_count++;
    client_set_deadline(client, FIRST_REQUEST_US);
    client_proceed(client);
}

static void gate_on_client(struct loop_watch *watch, enum loop_interest what) {
    struct socket_peer peer;
    int fd;
    (void)what;
    const enum status status = socket_accept(watch->fd, &fd, &peer);
    if (status == STATUS_OK) client_open(CONTAINER_OF(watch, struct gate, listener), fd, &peer);
    if (status == STATUS_FULL) loop_watch_want(watch, LOOP_NOTHING);
}

struct gate *gate_open(struct loop *loop, const struct deployment *deployment,
                       const char *inner_path) {
    struct gate *gate = calloc(1, sizeof *gate);
    if (gate == NULL) die_no_memory("the console");
    gate->loop = loop;
    gate->inner_address.sun_family = AF_UNIX;
    CHECK(strlen(inner_path) < sizeof gate->inner_address.sun_path);
    strcpy(gate->inner_address.sun_path, inner_path);
    list_open(&gate->clients);
    deployment_path(deployment, NULL, "tls", gate->tls_directory);
    deployment_path(deployment, NULL, "secret", gate->secret_path);
    return gate;
}

void gate_listen(struct gate *gate, int listening_fd) {
    loop_watch_open(&gate->listener, gate->loop, listening_fd, gate_on_client);
    gate_resume(gate);
}

void gate_resume(struct gate *gate) {
    if (gate->listener.loop != NULL) loop_watch_want(&gate->listener, LOOP_READ);
}

struct gate_client *gate_find(struct gate *gate, int inner_fd) {
    struct sockaddr_un name = {0};
    socklen_t size = sizeof name;
    if (getpeername(inner_fd, (struct sockaddr *)&name, &size) != 0) return NULL;
    LIST_EACH(link, &gate->clients) {
        struct gate_client *client = CONTAINER_OF(link, struct gate_client, link);
        if (memcmp(&client->name, &name, sizeof name) == 0) return client;
    }
    return NULL;
}

const struct socket_peer *gate_client_peer(const struct gate_client *client) {
    return &client->peer;
}

bool gate_client_has_tls(const struct gate_client *client) { return client->tls != NULL; }
