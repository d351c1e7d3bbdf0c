/* link.c: opens and closes one connection between daemons, and frames its messages. peers.c has the
 * states and the invariants. */
#include <stdlib.h>

#include "base/format_level.h"
#include "base/timeout.h"
#include "io/log.h"
#include "server/driver/peers_private.h"
#include "wire/admin_command.h"
#include "wire/unchecked.h"

/* The kernel repeats a SYN at doubling intervals, so a new attempt finds a returned host first. */
#define CONNECT_US             1000000
#define GREETING_US            5000000
#define SLICE_US               1000
#define LAZY_US                1000
#define LAZY_BUSY_PERCENT      50
#define RECEIVE_BYTES          CHANNEL_RING_BYTES
#define UNSENT_BYTES_MAX       (512 * MIB)
#define WAITING_BYTES_MAX      (16 * KIB)
#define CHECKED_ROWS_BYTES_MAX (16 * KIB) /* PEERS-16 */

enum { JUMBO_PACKET_BYTES = 9000, GUEST_FRAME_BYTES_MAX = 4096 };

static const struct machine_state link_states[] = {
    [CONNECTING] = {"connecting", TO(SECURING) | TO(CHALLENGING) | TO(CLOSED)},
    [SECURING] = {"securing", TO(APPLYING) | TO(CHALLENGING) | TO(CLOSED)},
    [APPLYING] = {"applying", TO(APPLIED) | TO(CLOSED)},
    [APPLIED] = {"applied", TO(CLOSED)},
    [CHALLENGING] = {"challenging", TO(GREETING) | TO(CLOSED)},
    [GREETING] = {"greeting", TO(PROBING) | TO(OPEN) | TO(CLOSED)},
    [PROBING] = {"probing", TO(CONFIRMING) | TO(CLOSED)},
    [CONFIRMING] = {"confirming", TO(OPEN) | TO(CLOSED)},
    [OPEN] = {"open", TO(CLOSED)},
    [CLOSED] = {"closed", 0},
};

void link_mark_dirty(struct link *link) {
    if (list_holds(&link->lazy)) list_remove(&link->lazy);
    if (!list_holds(&link->dirty)) list_push_last(&link->peers->dirty, &link->dirty);
}

static void link_mark_lazy(struct link *link) {
    struct peers *peers = link->peers;
    if (list_holds(&link->dirty) || list_holds(&link->lazy)) return;
    if (list_is_empty(&peers->lazy)) peers->lazy_until_us = clock_monotonic_us() + LAZY_US;
    list_push_last(&peers->lazy, &link->lazy);
}

void message_append(struct peers *peers, struct stream_bytes *bytes, const struct message *message,
                    void (*encode)(struct writer *, const struct message *)) {
    size_t size = message_size(message);
    struct writer writer = writer_of(stream_bytes_room(bytes, size), size);
    encode(&writer, message);
    CHECK(!writer.failed && writer_written(&writer).size == size);
    bytes->end += size;
    if (message->header.kind == MESSAGE_KEEPALIVE || message->header.kind == MESSAGE_STATUS_REPLY)
        return;
    peers->sent_count++;
    peers->sent_bytes += size;
}

void link_encode(struct link *link, const struct message *message) {
    const bool is_unchecked =
        message->header.kind == MESSAGE_ROWS && message->rows.rows.size > CHECKED_ROWS_BYTES_MAX &&
        channel_has_rings(&link->channel) && link->peers->format_level >= FORMAT_LEVEL_0_12;
    message_append(link->peers, &link->stream.out, message,
                   is_unchecked ? message_encode_unchecked : message_encode);
    /* Some messages share the system call and the wake-up of the next one. */
    const bool has_room = stream_bytes_held(&link->stream.out).size < WAITING_BYTES_MAX;
    if (has_room && message_is_lazy(message) &&
        loop_busy_percent(link->peers->options.loop) >= LAZY_BUSY_PERCENT)
        link_mark_lazy(link);
    else if (!has_room || !message_can_wait(message))
        link_mark_dirty(link);
}

void link_take_queued(struct link *link) {
    struct stream_bytes *queued = &link->peer->queued;
    struct slice held = stream_bytes_held(queued);
    if (held.size == 0) return;
    memcpy(stream_bytes_room(&link->stream.out, held.size), held.data, held.size);
    link->stream.out.end += held.size;
    stream_bytes_free(queued);
    link_mark_dirty(link);
}

void link_keep_alive(struct link *link, size_t padding_bytes) {
    static const uint8_t zeros[JUMBO_PACKET_BYTES];
    struct message message = {.header = {.kind = MESSAGE_KEEPALIVE, .wire_version = WIRE_VERSION}};
    message.keepalive.padding = slice_of(zeros, MIN(padding_bytes, sizeof zeros));
    link_encode(link, &message);
}

void link_probe(struct link *link) {
    link_keep_alive(link, socket_delivery(link->channel.socket.fd).packet_bytes);
}

uint64_t link_next_tick_us(uint64_t now_us) { return (now_us / LINK_TICK_US + 1) * LINK_TICK_US; }

static void link_on_ready(struct channel *channel, enum loop_interest what);

struct link *link_open(struct peers *peers, int fd, uint8_t first_state) {
    struct link *link = calloc(1, sizeof *link);
    if (link == NULL) die_no_memory("a peer");
    machine_open(&link->machine, link_states, first_state);
    link->peers = peers;
    peer_auth_open(&link->handshake,
                   first_state == CONNECTING ? PEER_AUTH_CONNECTOR : PEER_AUTH_ACCEPTOR,
                   peers->options.node, peers->options.secret);
    uint64_t now_us = clock_monotonic_us();
    link->greet_until_us =
        now_us + timeout_scaled(peers->options.timeout_scale,
                                first_state == CONNECTING ? CONNECT_US : GREETING_US);
    link->is_tcp = !socket_is_unix(fd);
    link->health.timeout_scale = peers->options.timeout_scale;
    if (first_state == SECURING) link->stream.tls = tls_open(peer_keys_context(peers->keys));
    if (link->is_tcp) peers->tick_us = MIN(peers->tick_us, link_next_tick_us(now_us));
    peers->deadline_us = MIN(peers->deadline_us, MIN(link->greet_until_us, peers->tick_us));
    channel_open(&link->channel, peers->options.loop, fd,
                 first_state == CONNECTING ? CHANNEL_CONNECTED : CHANNEL_ACCEPTED, link_on_ready);
    channel_want(&link->channel, first_state == CONNECTING ? LOOP_WRITE : LOOP_READ);
    list_push_last(&peers->links, &link->all);
    return link;
}

void link_free(struct link *link) {
    channel_close(&link->channel);
    link_stream_close(&link->stream);
    free(link);
}

void link_leave_strangers(struct link *link) {
    if (!list_holds(&link->stranger)) return;
    list_remove(&link->stranger);
    link->peers->stranger_count--;
}

static void link_log_failure(struct link *link) {
    struct neighbour *peer = link->peer;
    if (link->failure == LINK_FAILURE_NONE) return;
    if (peer == NULL)
        link_log_refused(&link->peers->stranger_log, link->host, link->failure);
    else if (link->machine.state == OPEN)
        link_log_closed(&peer->log, peer_label(peer).text, link->failure);
    else if (link->failure == LINK_FAILURE_LARGE_PACKETS)
        link_log_attempt(&peer->log, peer_label(peer).text, link->failure);
    else
        peer_log_attempt(peer, link->failure);
}

void link_close(struct link *link) {
    struct peers *peers = link->peers;
    struct neighbour *peer = link->peer;
    bool was_open = link->machine.state == OPEN;
    uint32_t incarnation = link->incarnation;
    link_log_failure(link);
    machine_move(&link->machine, CLOSED);
    list_remove(&link->all);
    link_leave_strangers(link);
    if (list_holds(&link->dirty)) list_remove(&link->dirty);
    if (list_holds(&link->lazy)) list_remove(&link->lazy);
    if (list_holds(&link->backlog)) list_remove(&link->backlog);
    link_free(link);
    if (peer == NULL) return;
    CHECK(peer->link == link);
    peer->link = NULL;
    peer->address_index += !was_open;
    if (peer_is_wanted(peer)) peer_retry_later(peers, peer);
    if (was_open)
        peers->options.changed(peers->options.context, peer->node, incarnation,
                               PEER_CLOSED); /* Only a link that was OPEN is reported (PEERS-3). */
}

void link_abort(struct link *link, enum link_failure failure) {
    link->failure = failure;
    socket_discard_on_close(link->channel.socket.fd);
    link_close(link);
}

/* Decodes and handles one complete frame. Returns false if the link must be closed. */
static bool link_take_frame(struct link *link, struct slice frame, uint64_t now_us) {
    struct message message;
    enum status status = channel_has_rings(&link->channel)
                             ? message_decode_unchecked(frame, &message)
                             : message_decode(frame, &message);
    /* A program that is too old for the cluster's format level must still hear its refusal (E7). */
    if (status != STATUS_OK)
        return status == STATUS_UNSUPPORTED && link->machine.state == OPEN && link->peer != NULL;
    if (link->machine.state != OPEN) {
        if (link->machine.state < CHALLENGING) return link_take_application(link, &message, now_us);
        if (link->machine.state == CHALLENGING) return link_accept_challenge(link, &message);
        if (link->machine.state == GREETING) return link_accept_hello(link, &message);
        return link_accept_probe(link, &message);
    }
    if (message.header.kind == MESSAGE_KEEPALIVE) return true;
    if (message.header.kind == MESSAGE_STATUS_REQUEST) {
        link_answer_tool(link, &message);
        return true;
    }
    if (message.header.kind == MESSAGE_ADMIN) {
        if (link->role != ROLE_TOOL || frame.size > ADMIN_REQUEST_BYTES_MAX) return false;
        link_take_command(link, &message, now_us);
        return true;
    }
    /* The command-line tool may send nothing else. No other process may send a PEER message,
     * which the driver generates locally, or repeat the handshake. */
    if (link->peer == NULL || message.header.kind == MESSAGE_PEER ||
        message.header.kind == MESSAGE_CHALLENGE || message.header.kind == MESSAGE_HELLO)
        return false;
    if (link->is_tcp && message.header.from_node != link->peer->node) { /* PEERS-11 */
        link->failure = LINK_FAILURE_SENDER;
        return false;
    }
    if (message.header.from_incarnation != 0) link->incarnation = message.header.from_incarnation;
    link->health.unused_ticks = 0;
    if (message.header.kind == MESSAGE_EXPEDITE) peers_hurry(link->peers);
    link->peers->options.deliver(link->peers->options.context, &message, now_us);
    return true;
}

/* Handles the complete frames in the link's buffer, for at most SLICE_US. Returns false if the link
 * must be closed. */
static bool link_take_frames(struct link *link) {
    for (uint64_t end_us = UINT64_MAX;;) {
        size_t size;
        struct slice held = stream_bytes_held(&link->stream.in);
        if (message_frame(held, &size) != STATUS_OK) return false;
        /* An unauthenticated peer must not make this process allocate a large buffer (PEERS-1). */
        if (link->machine.state < PROBING &&
            size > (link->machine.state == APPLYING ? GUEST_FRAME_BYTES_MAX
                                                    : PEER_AUTH_FRAME_BYTES_MAX))
            return false;
        if (size == 0 || size > held.size) {
            if (size > held.size) stream_bytes_room(&link->stream.in, size - held.size);
            return true;
        }
        uint64_t now_us = clock_monotonic_us();
        /* The time for this connection is over, so leave its other messages for the next event loop
         * iteration (PEERS-7). */
        if (now_us >= end_us) {
            list_push_last(&link->peers->backlogs, &link->backlog);
            return true;
        }
        end_us = MIN(end_us, now_us + SLICE_US);
        if (!link_take_frame(link, slice_part(held, 0, size), now_us)) return false;
        link->stream.in.start += size;
    }
}

void link_work(struct link *link) {
    if (link_take_frames(link)) {
        stream_bytes_shrink(&link->stream.in);
        return;
    }
    if (link->machine.state == CHALLENGING) link->failure = LINK_FAILURE_RELEASE;
    if (link->machine.state < CHALLENGING) link->failure = LINK_FAILURE_FOREIGN;
    link_close(link);
}

/* Returns the likely reason why receiving has failed with `status`. */
static enum link_failure link_failure_at_end(const struct link *link, enum status status) {
    if (status == STATUS_CORRUPT)
        return link->machine.state == SECURING ? LINK_FAILURE_RELEASE : LINK_FAILURE_TAMPERED;
    if (link->peer == NULL || link->machine.state == OPEN) return LINK_FAILURE_NONE;
    if (link->machine.state == CHALLENGING && link->is_tcp) return LINK_FAILURE_REJECTED;
    if (link->machine.state <= CHALLENGING) return LINK_FAILURE_RELEASE;
    return link->machine.state == GREETING ? LINK_FAILURE_SECRET : LINK_FAILURE_LARGE_PACKETS;
}

static void link_on_readable(struct link *link) {
    link->health.has_received = true;
    /* Receive nothing until the messages that are already buffered have been processed (PEERS-7).
     */
    if (list_holds(&link->backlog)) return;
    size_t size = 0, got = 0;
    bool is_brief = link->machine.state != OPEN && !channel_has_rings(&link->channel);
    uint8_t *room = link_stream_room(&link->stream,
                                     is_brief ? PEER_AUTH_FRAME_BYTES_MAX : RECEIVE_BYTES, &size);
    /* OpenSSL copies the bytes into a buffer that never shrinks. */
    if (link->is_tcp) size = MIN(size, (size_t)RECEIVE_BYTES);
    enum status status = channel_receive(&link->channel, room, size, &got);
    if (status == STATUS_BUSY) return;
    if (status == STATUS_OK) status = link_stream_take(&link->stream, got);
    if (status != STATUS_OK) {
        link->failure = link_failure_at_end(link, status);
        link_close(link);
        return;
    }
    if (link->machine.state == SECURING) {
        link_mark_dirty(link);
        if (!tls_is_established(link->stream.tls)) return;
        if (!link_accept_certificate(link)) {
            link_close(link);
            return;
        }
    }
    link_work(link);
}

static void link_flush_encrypted(struct link *link) {
    enum status status =
        link_stream_send(&link->stream, link->channel.socket.fd,
                         link->machine.state < PROBING ? LINK_PACKETS_SMALL : LINK_PACKETS_FULL);
    /* The peer has gone or does not read (PEERS-4). */
    if (status == STATUS_END || stream_bytes_held(&link->stream.out).size > UNSENT_BYTES_MAX) {
        link->failure = link_failure_at_end(link, STATUS_END);
        link_close(link);
        return;
    }
    link->health.has_sent = true;
    channel_want(&link->channel, status == STATUS_BUSY ? LOOP_READ | LOOP_WRITE : LOOP_READ);
}

void link_flush(struct link *link) {
    if (link->stream.tls != NULL) {
        link_flush_encrypted(link);
        return;
    }
    size_t sent = 0;
    struct slice unsent = stream_bytes_held(&link->stream.out);
    if (link->machine.state == CONNECTING || unsent.size == 0) return;
    if (channel_send(&link->channel, unsent, &sent) == STATUS_END ||
        unsent.size - sent > UNSENT_BYTES_MAX) { /* The peer has gone or does not read (PEERS-4). */
        link_close(link);
        return;
    }
    link->stream.out.start += sent;
    link->health.has_sent = true;
    stream_bytes_shrink(&link->stream.out);
    channel_want(&link->channel, sent < unsent.size ? LOOP_READ | LOOP_WRITE : LOOP_READ);
}

static void link_on_ready(struct channel *channel, enum loop_interest what) {
    struct link *link = CONTAINER_OF(channel, struct link, channel);
    if (what == LOOP_READ) {
        link_on_readable(link);
        return;
    }
    if (link->machine.state != CONNECTING) {
        link_flush(link);
        return;
    }
    if (socket_error(channel->socket.fd) != STATUS_OK) {
        link_abort(link, LINK_FAILURE_NO_CONNECTION);
        return;
    }
    machine_move(&link->machine, link->is_tcp ? SECURING : CHALLENGING);
    link->greet_until_us =
        clock_monotonic_us() + timeout_scaled(link->peers->options.timeout_scale, GREETING_US);
    channel_want(channel, LOOP_READ);
    if (link->is_tcp)
        link->stream.tls = tls_connect(peer_keys_context(link->peers->keys));
    else
        link_challenge(link);
    link_mark_dirty(link);
}

void link_tick(struct link *link, uint64_t now_us) {
    bool is_open = link->machine.state == OPEN;
    link->health.is_on_demand = link->peer->is_on_demand;
    switch (link_health_tick(&link->health, link->channel.socket.fd, now_us)) {
    case LINK_FINE: return;
    case LINK_WANTS_HEARTBEAT:
        if (is_open) link_keep_alive(link, 0);
        return;
    case LINK_WANTS_LARGE_HEARTBEAT:
        if (is_open) link_probe(link);
        return;
    case LINK_UNACKNOWLEDGED:
        link_abort(link, is_open                         ? LINK_FAILURE_UNACKNOWLEDGED
                         : link->machine.state < PROBING ? LINK_FAILURE_NO_ANSWER
                                                         : LINK_FAILURE_LARGE_PACKETS);
        return;
    case LINK_MUTE: link_abort(link, LINK_FAILURE_MUTE); return;
    }
    UNREACHABLE();
}
