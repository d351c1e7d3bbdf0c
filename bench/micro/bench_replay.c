/* bench_replay.c: a load generator that uses almost no CPU time itself.
 *
 *     bench_replay ADDRESS CONNECTIONS DEPTH SECONDS FILE
 *
 * FILE has one query on each line, and the queries are encoded as packets before the measurement
 * starts. Each connection logs in as root and pipelines DEPTH queries at a time. The program parses
 * only the packet headers of the results. It prints the number of answered queries, and exits at
 * the first error.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/limits.h"
#include "bench/micro/bench_options.h"
#include "io/file.h"
#include "io/loop.h"
#include "io/memory.h"
#include "io/socket.h"

enum { HEAD_BYTES = 4, COM_QUERY = 3, PACKET_OK = 0, PACKET_END = 0xfe, PACKET_ERROR = 0xff };

struct replay {
    struct slice *bursts; /* Each burst holds `depth` query packets. */
    size_t burst_count, next, depth;
    uint64_t answered;
};

enum client_state { GREETED_NEXT, ADMITTED_NEXT, ROWS_NEXT };

struct client {
    struct loop_watch watch;
    struct replay *replay;
    enum client_state state;
    size_t awaited, held;
    uint8_t bytes[64 * KIB];
};

static void client_send(struct client *client, struct slice bytes) {
    size_t sent;
    if (socket_send(client->watch.fd, bytes, &sent) != STATUS_OK || sent < bytes.size)
        die("cannot send %zu bytes at once. Choose a smaller DEPTH.", bytes.size);
}

/* Logs in with a HandshakeResponse41 packet that has the capabilities PROTOCOL_41,
 * SECURE_CONNECTION, PLUGIN_AUTH and DEPRECATE_EOF. */
static void client_log_in(struct client *client) {
    static const char who[] = "root\0\0caching_sha2_password";
    uint8_t packet[HEAD_BYTES + 32 + sizeof who] = {32 + sizeof who, 0, 0, 1, [12] = 255};
    store_le32(packet + HEAD_BYTES, 0x01088200);
    memcpy(packet + HEAD_BYTES + 32, who, sizeof who);
    client_send(client, slice_of(packet, sizeof packet));
    client->state = ADMITTED_NEXT;
}

static void client_ask(struct client *client) {
    struct replay *replay = client->replay;
    client_send(client, replay->bursts[replay->next++ % replay->burst_count]);
    client->awaited = replay->depth;
    client->state = ROWS_NEXT;
}

static void client_on_packet(struct client *client, struct slice packet) {
    uint8_t kind = packet.data[0];
    if (kind == PACKET_ERROR) die("%.*s", (int)packet.size - 3, (const char *)packet.data + 3);
    switch (client->state) {
    case GREETED_NEXT: client_log_in(client); return;
    case ADMITTED_NEXT:
        if (kind == PACKET_OK) client_ask(client);
        return;
    case ROWS_NEXT:
        if (kind != PACKET_END) return;
        client->replay->answered++;
        if (--client->awaited == 0) client_ask(client);
        return;
    }
}

static void client_on_bytes(struct loop_watch *watch, enum loop_interest what) {
    (void)what;
    struct client *client = CONTAINER_OF(watch, struct client, watch);
    size_t size = 0, at = 0, room = sizeof client->bytes - client->held;
    if (socket_receive(watch->fd, client->bytes + client->held, room, &size) == STATUS_END)
        die("the server has closed the connection, or a row is too long");
    client->held += size;
    for (; client->held - at >= HEAD_BYTES; at += HEAD_BYTES + size) {
        size = load_le32(client->bytes + at) & 0xffffff;
        if (client->held - at < HEAD_BYTES + size) break;
        client_on_packet(client, slice_of(client->bytes + at + HEAD_BYTES, size));
    }
    client->held -= at;
    memmove(client->bytes, client->bytes + at, client->held);
}

static void replay_record(struct replay *replay, struct slice text, struct arena *arena) {
    struct buffer burst = buffer_of(arena);
    replay->bursts = arena_array(arena, struct slice, text.size / replay->depth);
    size_t count = 0;
    for (const uint8_t *end; (end = memchr(text.data, '\n', text.size)) != NULL;) {
        size_t size = (size_t)(end - text.data);
        uint8_t head[HEAD_BYTES + 1] = {[HEAD_BYTES] = COM_QUERY};
        store_le32(head, (uint32_t)size + 1);
        buffer_append(&burst, slice_of(head, sizeof head));
        buffer_append(&burst, slice_of(text.data, size));
        text = slice_part(text, size + 1, text.size);
        if (++count % replay->depth != 0) continue;
        replay->bursts[replay->burst_count++] = buffer_slice(&burst);
        burst = buffer_of(arena);
    }
    if (replay->burst_count == 0) die("FILE has fewer queries than DEPTH");
}

int main(int argument_count, char **arguments) {
    struct heap heap;
    struct arena arena;
    struct slice text;
    static const struct bench_usage usage = {
        "bench_replay",
        " ADDRESS CONNECTIONS DEPTH SECONDS FILE\n\n"
        "Sends the queries of FILE, one per line, in pipelines of DEPTH queries on each\n"
        "connection. Prints how many the server has answered after SECONDS.",
        5, 5};
    bench_check_arguments(&usage, argument_count, arguments);
    enum status status = file_read(arguments[5], 16 * MIB, &text);
    if (status != STATUS_OK) die("cannot read %s: %s", arguments[5], file_status_text(status));
    struct replay replay = {.depth = MAX(atoi(arguments[3]), 1)};
    struct loop *loop = loop_open();
    heap_open(&heap);
    arena_open(&arena, &heap.source, 0);
    replay_record(&replay, text, &arena);
    for (int left = atoi(arguments[2]), fd; left > 0; left--) {
        struct client *client = arena_new(&arena, struct client);
        if (socket_connect(arguments[1], &fd) != STATUS_OK) die("cannot reach %s", arguments[1]);
        client->replay = &replay;
        loop_watch_open(&client->watch, loop, fd, client_on_bytes);
        loop_watch_want(&client->watch, LOOP_READ);
    }
    uint64_t until_us = clock_monotonic_us() + (uint64_t)(atof(arguments[4]) * 1e6);
    while (loop_turn(loop, until_us) < until_us) {}
    printf("%lu\n", (unsigned long)replay.answered);
    return 0;
}
