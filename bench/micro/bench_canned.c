/* bench_canned.c: a proxy that replays cached results, as an upper bound for any server.
 *
 *     bench_canned LISTEN_ADDRESS SERVER_ADDRESS
 *
 * The proxy forwards everything to a real server. It keeps the first result of each prepared
 * statement on a connection, and answers all later executions from that copy. Each statement then
 * costs one recv and one send, which is the least that a server with one event loop can do. This
 * works only for clients that never write, send short requests and wait for each result, as
 * sysbench's read-only scripts do.
 */
#include <stdlib.h>

#include "base/limits.h"
#include "bench/micro/bench_options.h"
#include "io/log.h"
#include "io/loop.h"
#include "io/memory.h"
#include "io/socket.h"

enum { COM_STMT_EXECUTE = 0x17, STATEMENTS_MAX = 256 };

struct canned {
    struct loop_watch listener;
    const char *server_address;
    struct heap heap;
    uint8_t scratch[64 * KIB];
};

struct relay {
    struct canned *canned;
    struct loop_watch client, server;
    struct arena relay_arena;
    struct buffer answers[STATEMENTS_MAX]; /* The cached results, by statement id. */
    /* The buffer that caches the server's current reply, or NULL if that reply is not cached. */
    struct buffer *recording;
};

static void send_all(int fd, struct slice bytes) {
    size_t sent;
    while (bytes.size > 0 && socket_send(fd, bytes, &sent) != STATUS_END)
        bytes = slice_part(bytes, sent, bytes.size);
}

static void relay_close(struct relay *relay) {
    loop_watch_close(&relay->client);
    loop_watch_close(&relay->server);
    socket_close(relay->client.fd);
    socket_close(relay->server.fd);
    arena_close(&relay->relay_arena);
    free(relay);
}

/* Reads from one of a relay's sockets. Returns an empty slice if there was no data, in which case
 * the relay may have been freed. */
static struct slice relay_receive(struct relay *relay, int fd) {
    struct canned *canned = relay->canned;
    size_t size = 0;
    if (socket_receive(fd, canned->scratch, sizeof canned->scratch, &size) == STATUS_END)
        relay_close(relay);
    return slice_of(canned->scratch, size);
}

static struct buffer *relay_answer_of(struct relay *relay, struct slice request) {
    if (request.size < 9 || request.data[3] != 0 || request.data[4] != COM_STMT_EXECUTE)
        return NULL;
    uint32_t id = load_le32(request.data + 5);
    if (id >= STATEMENTS_MAX)
        die("a connection has more than %d prepared statements", STATEMENTS_MAX);
    return &relay->answers[id];
}

static void on_request(struct loop_watch *watch, enum loop_interest what) {
    (void)what;
    struct relay *relay = CONTAINER_OF(watch, struct relay, client);
    struct slice request = relay_receive(relay, watch->fd);
    if (request.size == 0) return;
    struct buffer *answer = relay_answer_of(relay, request);
    if (answer != NULL && answer->size > 0) {
        send_all(relay->client.fd, buffer_slice(answer));
        return;
    }
    relay->recording = answer;
    send_all(relay->server.fd, request);
}

static void on_answer(struct loop_watch *watch, enum loop_interest what) {
    (void)what;
    struct relay *relay = CONTAINER_OF(watch, struct relay, server);
    struct slice answer = relay_receive(relay, watch->fd);
    if (answer.size == 0) return;
    if (relay->recording != NULL) buffer_append(relay->recording, answer);
    send_all(relay->client.fd, answer);
}

static void on_client(struct loop_watch *watch, enum loop_interest what) {
    (void)what;
    struct canned *canned = CONTAINER_OF(watch, struct canned, listener);
    struct socket_peer from;
    int client_fd, server_fd;
    if (socket_accept(watch->fd, &client_fd, &from) != STATUS_OK) return;
    struct relay *relay = calloc(1, sizeof *relay);
    if (relay == NULL || socket_connect(canned->server_address, &server_fd) != STATUS_OK)
        die("cannot connect to %s", canned->server_address);
    relay->canned = canned;
    arena_open(&relay->relay_arena, &canned->heap.source, 0);
    for (int i = 0; i < STATEMENTS_MAX; i++) relay->answers[i] = buffer_of(&relay->relay_arena);
    loop_watch_open(&relay->client, watch->loop, client_fd, on_request);
    loop_watch_open(&relay->server, watch->loop, server_fd, on_answer);
    loop_watch_want(&relay->client, LOOP_READ);
    loop_watch_want(&relay->server, LOOP_READ);
}

int main(int argument_count, char **arguments) {
    static const struct bench_usage usage = {
        "bench_canned",
        " LISTEN_ADDRESS SERVER_ADDRESS\n\n"
        "Runs a proxy that repeats the server's first reply to each prepared statement.\n"
        "Its throughput is an upper bound for a server with one event loop.",
        2, 2};
    bench_check_arguments(&usage, argument_count, arguments);
    struct canned canned = {.server_address = arguments[2]};
    struct loop *loop = loop_open();
    heap_open(&canned.heap);
    loop_watch_open(&canned.listener, loop, socket_must_listen(arguments[1], SOCKET_OWNER),
                    on_client);
    loop_watch_want(&canned.listener, LOOP_READ);
    for (;;) loop_turn(loop, UINT64_MAX);
}
