/* peers.c: connects, authenticates, frames and buffers the messages between daemons.
 *
 * A link is one connection. A neighbour is a known node, which has a link while it is connected.
 *
 *   connects:  CONNECTING --writable--> CHALLENGING --CHALLENGE--> GREETING --HELLO--> OPEN
 *   accepts:                            CHALLENGING --CHALLENGE--> GREETING --HELLO--> OPEN
 *   over TCP:  SECURING --TLS handshake--> CHALLENGING comes first, and the end is
 *              GREETING --HELLO--> PROBING --KEEPALIVE--> CONFIRMING --KEEPALIVE--> OPEN
 *   a guest:   SECURING --TLS handshake--> APPLYING --ADMIN_JOIN--> APPLIED
 *   any state --failure--> CLOSED
 *
 *   (PEERS-1) Before the HELLO, a link accepts only the two short messages of the handshake. It is
 *       closed unless it is OPEN after GREETING_US. Accepted links that belong to no node, which
 *       includes those of tools, are strangers and get a small share of the file descriptors. One
 *       more closes the oldest, so that idle connections cannot keep a real peer out.
 *   (PEERS-2) A second connection from a node replaces the first. The state machines see
 *       PEER_CLOSED and then PEER_OPEN.
 *   (PEERS-3) The state machines hear of a link when it becomes OPEN, and exactly once when it
 *       closes after that.
 *   (PEERS-4) A link is closed when it has more than UNSENT_BYTES_MAX unsent bytes, so a peer that
 *       does not read cannot exhaust the memory.
 *   (PEERS-5) A node has no incarnation until the controller assigns one, which may be after the
 *       handshake. So a link takes the peer's incarnation from the last message that it received,
 *       and this process takes its own from the last message that it sent.
 *   (PEERS-6) A link that a storage daemon accepts on a Unix socket switches to shared memory after
 *       the handshake (io/channel.h). These links carry all rows. The others have little traffic
 *       and stay sockets.
 *   (PEERS-7) Each link's messages get SLICE_US of a turn. The rest stays in its backlog, and the
 *       link receives nothing more until that is processed. So a burst of scans on one link does
 *       not hold up the replies or the other links.
 *   (PEERS-8) A TCP link has heartbeats, and is closed when it falls silent (link_health.h). A Unix
 *       socket needs none, because the kernel closes it when the other process ends.
 *   (PEERS-9) A TCP link opens only after a full packet has passed in each direction. Each end
 *       sends a large KEEPALIVE, and confirms the other's with a small one. A path that drops large
 *       packets thus stays closed, instead of opening and failing again every second.
 *   (PEERS-10) All tools claim the same node number. A tool's link gets a number of its own with
 *       its first ADMIN message, so that the controller's reply finds it. The numbers repeat, so
 *       the reply must also have the request's nonce.
 *   (PEERS-11) A TCP link is closed if its certificate is not admitted, also when a later
 *       configuration removes its host (peer_keys.h), and if a message names another sender.
 *   (PEERS-12) A controller with certificates accepts guests, which show no certificate. A guest
 *       may send one ADMIN_JOIN and read the reply. It stays a stranger and never becomes OPEN. */
#include "server/driver/peers.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/list.h"
#include "base/machine.h"
#include "row/json/json_build.h"
#include "server/driver/link_health.h"
#include "server/driver/link_log.h"
#include "server/driver/link_stream.h"
#include "server/driver/peer_auth.h"
#include "server/driver/peer_keys.h"
#include "wire/admin_command.h"

/* The kernel repeats a SYN at doubling intervals, so a new attempt finds a returned host first. */
#define CONNECT_US       1000000
#define GREETING_US      5000000
#define SLICE_US         1000
#define RETRY_US_MIN     5000
#define RETRY_US_MAX     500000
#define ACCEPT_RETRY_US  100000
#define RECEIVE_BYTES    CHANNEL_RING_BYTES
#define UNSENT_BYTES_MAX (512 * MIB)

enum { NODE_NUMBERS_MAX = 1024, JUMBO_PACKET_BYTES = 9000, GUEST_FRAME_BYTES_MAX = 4096 };
/* Strangers may have this fraction of the descriptors, but at least STRANGERS_MIN. */
enum { STRANGERS_DIVISOR = 32, STRANGERS_MIN = 4 };

enum {
    CONNECTING,
    SECURING,
    APPLYING,
    APPLIED,
    CHALLENGING,
    GREETING,
    PROBING,
    CONFIRMING,
    OPEN,
    CLOSED
};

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

struct link {
    struct machine machine;
    struct peers *peers;
    struct neighbour *peer; /* NULL for a tool, and for an accepted link before its HELLO. */
    struct channel channel;
    struct list_link all, dirty, backlog, stranger;
    struct peer_auth handshake;
    struct link_stream stream;
    struct tls_peer certificate; /* The peer's, once a TCP link has left SECURING. */
    uint64_t greet_until_us;
    bool is_tcp;
    struct link_health health;
    enum link_failure failure;        /* Why the link is about to be closed, for the log. */
    char host[SOCKET_HOST_BYTES_MAX]; /* Where an accepted link comes from. */
    /* The peer's latest incarnation, a number that changes with each restart (PEERS-5). */
    uint32_t incarnation;
    uint8_t role;
    uint16_t tool_node; /* The number of a tool that has sent a command, or 0 (PEERS-10). */
    uint64_t tool_nonce;
};

struct neighbour {
    struct list_link known; /* The link in peers.neighbours. */
    uint16_t node;
    uint32_t configured_incarnation;
    bool is_local; /* The node is a state machine of this process. */
    bool is_connected_by_us;
    char address[SOCKET_ADDRESS_BYTES_MAX];
    struct link *link;
    uint64_t retry_at_us, retry_us;
    bool is_declared_dead; /* The controller has logged that, so failures to connect are no news. */
    char name[32];         /* The node's name in the configuration, or empty. */
    struct link_log log;
};

struct peers {
    struct peers_options options;
    /* This process's incarnation, a number that changes with each restart. It is sent in HELLO
     * (PEERS-5). */
    uint32_t incarnation;
    struct list listeners, links, dirty, backlogs;
    struct list strangers; /* The accepted links that belong to no node, oldest first (PEERS-1). */
    uint32_t stranger_count, stranger_count_max;
    struct link_log stranger_log;
    uint32_t tool_count; /* The tools that have been given a number (PEERS-10). */
    uint64_t tick_us;    /* When to examine the TCP links next, or UINT64_MAX if there are none. */
    struct list neighbours; /* The entries of by_node as a list, because that array is sparse. */
    struct neighbour *by_node[NODE_NUMBERS_MAX];
    uint8_t *secret;
    struct peer_keys *keys;
    uint64_t review_us;   /* When to judge the certificates of all links again, or UINT64_MAX. */
    uint64_t deadline_us; /* No handshake timeout, reconnect or accept is due before this time. */
};

struct listener {
    struct peers *peers;
    struct loop_watch watch;
    struct list_link link;
};

static void link_mark_dirty(struct link *link) {
    if (!list_holds(&link->dirty)) list_push_last(&link->peers->dirty, &link->dirty);
}

static void link_encode(struct link *link, const struct message *message) {
    size_t size = message_size(message);
    struct writer writer = writer_of(stream_bytes_room(&link->stream.out, size), size);
    message_encode(&writer, message);
    CHECK(!writer.failed && writer_written(&writer).size == size);
    link->stream.out.end += size;
    link_mark_dirty(link);
}

static void link_challenge(struct link *link) {
    struct message challenge = peer_auth_challenge(&link->handshake);
    link_encode(link, &challenge);
}

static void link_greet(struct link *link, uint16_t to_node) {
    const struct peers *peers = link->peers;
    struct message hello =
        peer_auth_hello(&link->handshake, peers->options.role, peers->incarnation, to_node);
    link_encode(link, &hello);
}

/* Answers the connector's HELLO. A storage daemon sends shared-memory rings along with the answer
 * if it can (PEERS-6). */
static void link_greet_back(struct link *link, uint16_t to_node) {
    bool has_rows = link->peers->options.role == ROLE_STORAGE && link->role != ROLE_TOOL;
    link_greet(link, to_node);
    if (has_rows &&
        channel_hand_over(&link->channel, stream_bytes_held(&link->stream.out)) == STATUS_OK)
        link->stream.out.start = link->stream.out.end;
}

static void link_keep_alive(struct link *link, size_t padding_bytes) {
    static const uint8_t zeros[JUMBO_PACKET_BYTES];
    struct message message = {.header = {.kind = MESSAGE_KEEPALIVE, .wire_version = WIRE_VERSION}};
    message.keepalive.padding = slice_of(zeros, MIN(padding_bytes, sizeof zeros));
    link_encode(link, &message);
}

/* Sends a KEEPALIVE that fills a packet. */
static void link_probe(struct link *link) {
    link_keep_alive(link, socket_delivery(link->channel.socket.fd).packet_bytes);
}

/* Ticks are aligned to the clock, so that the daemons of a host wake up together. */
static uint64_t tick_after(uint64_t now_us) { return (now_us / LINK_TICK_US + 1) * LINK_TICK_US; }

static void link_on_ready(struct channel *channel, enum loop_interest what);

static struct link *link_open(struct peers *peers, int fd, uint8_t first_state) {
    struct link *link = calloc(1, sizeof *link);
    if (link == NULL) die_no_memory("a peer");
    machine_open(&link->machine, link_states, first_state);
    link->peers = peers;
    peer_auth_open(&link->handshake,
                   first_state == CONNECTING ? PEER_AUTH_CONNECTOR : PEER_AUTH_ACCEPTOR,
                   peers->options.node, peers->options.secret);
    uint64_t now_us = clock_monotonic_us();
    link->greet_until_us = now_us + (first_state == CONNECTING ? CONNECT_US : GREETING_US);
    link->is_tcp = !socket_is_unix(fd);
    if (first_state == SECURING) link->stream.tls = tls_open(peer_keys_context(peers->keys));
    if (link->is_tcp) peers->tick_us = MIN(peers->tick_us, tick_after(now_us));
    peers->deadline_us = MIN(peers->deadline_us, MIN(link->greet_until_us, peers->tick_us));
    channel_open(&link->channel, peers->options.loop, fd,
                 first_state == CONNECTING ? CHANNEL_CONNECTED : CHANNEL_ACCEPTED, link_on_ready);
    channel_want(&link->channel, first_state == CONNECTING ? LOOP_WRITE : LOOP_READ);
    list_push_last(&peers->links, &link->all);
    return link;
}

static void peer_retry_later(struct peers *peers, struct neighbour *peer) {
    peer->retry_at_us = clock_monotonic_us() + peer->retry_us;
    peers->deadline_us = MIN(peers->deadline_us, peer->retry_at_us);
    peer->retry_us = MIN(2 * peer->retry_us, RETRY_US_MAX);
}

static void link_free(struct link *link) {
    channel_close(&link->channel);
    link_stream_close(&link->stream);
    free(link);
}

static void link_leave_strangers(struct link *link) {
    if (!list_holds(&link->stranger)) return;
    list_remove(&link->stranger);
    link->peers->stranger_count--;
}

/* A node as log lines name it, such as "store2 at 10.0.0.2:7000". */
struct peer_label {
    char text[SOCKET_ADDRESS_BYTES_MAX + 48];
};

static struct peer_label peer_label(const struct neighbour *peer) {
    struct peer_label label;
    int size = peer->name[0] != '\0'
                   ? snprintf(label.text, sizeof label.text, "%s", peer->name)
                   : snprintf(label.text, sizeof label.text, "node %u", peer->node);
    const char *address =
        peer->is_connected_by_us || peer->link == NULL ? peer->address : peer->link->host;
    snprintf(label.text + size, sizeof label.text - (size_t)size, " at %s", address);
    return label;
}

static void peer_log_attempt(struct neighbour *peer, enum link_failure failure) {
    if (!peer->is_declared_dead) link_log_attempt(&peer->log, peer_label(peer).text, failure);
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

/* Closes and frees a link. The state machines are notified last, because their effects may send on
 * other links. */
static void link_close(struct link *link) {
    struct peers *peers = link->peers;
    struct neighbour *peer = link->peer;
    bool was_open = link->machine.state == OPEN;
    uint32_t incarnation = link->incarnation;
    link_log_failure(link);
    machine_move(&link->machine, CLOSED);
    list_remove(&link->all);
    link_leave_strangers(link);
    if (list_holds(&link->dirty)) list_remove(&link->dirty);
    if (list_holds(&link->backlog)) list_remove(&link->backlog);
    link_free(link);
    if (peer == NULL) return;
    CHECK(peer->link == link);
    peer->link = NULL;
    if (peer->is_connected_by_us) peer_retry_later(peers, peer);
    if (was_open)
        peers->options.changed(peers->options.context, peer->node, incarnation,
                               PEER_CLOSED); /* Only a link that was OPEN is reported (PEERS-3). */
}

/* Closes a link that has failed. Its unsent bytes are dropped, because the kernel would otherwise
 * deliver them when the path recovers, possibly minutes later. */
static void link_abort(struct link *link, enum link_failure failure) {
    link->failure = failure;
    socket_discard_on_close(link->channel.socket.fd);
    link_close(link);
}

static struct neighbour *peer_of(struct peers *peers, uint16_t node) {
    CHECK(node < NODE_NUMBERS_MAX);
    if (peers->by_node[node] != NULL) return peers->by_node[node];
    struct neighbour *peer = calloc(1, sizeof *peer);
    if (peer == NULL) die_no_memory("a peer");
    *peer = (struct neighbour){.node = node, .retry_us = RETRY_US_MIN};
    peers->by_node[node] = peer;
    list_push_last(&peers->neighbours, &peer->known);
    return peer;
}

/* Returns whether the link's certificate is admitted for this node (PEERS-11). */
static bool link_is_admitted(struct link *link, uint16_t node) {
    if (link->is_tcp) link->failure = peer_keys_judge(link->peers->keys, &link->certificate, node);
    return link->failure == LINK_FAILURE_NONE;
}

/* Ends the state SECURING. Returns false if the link must be closed. */
static bool link_accept_certificate(struct link *link) {
    const struct peers *peers = link->peers;
    link->certificate = tls_peer_of(link->stream.tls);
    if (link->certificate.trust == TLS_TRUST_ANONYMOUS && link->peer == NULL &&
        peers->options.role == ROLE_META && peer_keys_has_certificates(peers->keys)) {
        machine_move(&link->machine, APPLYING); /* PEERS-12 */
        return true;
    }
    if (!link_is_admitted(link, link->peer == NULL ? PEER_KEYS_ANY_NODE : link->peer->node))
        return false;
    machine_move(&link->machine, CHALLENGING);
    tls_binding(link->stream.tls, link->handshake.binding);
    if (link->handshake.side == PEER_AUTH_CONNECTOR) link_challenge(link);
    return true;
}

/* Handles the peer's CHALLENGE. Returns false if the link must be closed. */
static bool link_accept_challenge(struct link *link, const struct message *message) {
    if (!peer_auth_take_challenge(&link->handshake, message)) return false;
    machine_move(&link->machine, GREETING);
    if (link->handshake.side == PEER_AUTH_CONNECTOR) link_greet(link, link->peer->node);
    /* The accepting side sends only its nonce now. It proves that it knows the secret after the
     * connecting side has done so (PEER-AUTH-4). */
    else
        link_challenge(link);
    return true;
}

static void link_begin_service(struct link *link) {
    struct peers *peers = link->peers;
    struct neighbour *peer = link->peer;
    machine_move(&link->machine, OPEN);
    if (peer == NULL) return;
    peer->retry_us = RETRY_US_MIN;
    link_log_opened(&peer->log, peer_label(peer).text);
    peers->options.changed(peers->options.context, peer->node, link->incarnation, PEER_OPEN);
}

/* Handles the two KEEPALIVE messages that end the handshake of a TCP link (PEERS-9). */
static bool link_accept_probe(struct link *link, const struct message *message) {
    if (message->header.kind != MESSAGE_KEEPALIVE) return false;
    if (link->machine.state == CONFIRMING) {
        link_begin_service(link);
        return true;
    }
    machine_move(&link->machine, CONFIRMING);
    link_keep_alive(link, 0);
    return true;
}

/* Verifies the peer's HELLO. Returns false if the HMAC of the cluster's
 * secret or the node number is wrong, and the connection must be closed. */
static bool link_accept_hello(struct link *link, const struct message *message) {
    struct peers *peers = link->peers;
    const struct hello *hello = &message->hello;
    if (!peer_auth_verify(&link->handshake, message)) {
        bool is_for_us = message->header.to_node == peers->options.node;
        link->failure = is_for_us ? LINK_FAILURE_SECRET : LINK_FAILURE_OTHER_NODE;
        return false;
    }
    if (hello->node >= NODE_NUMBERS_MAX) return false;
    if (link->peer != NULL && link->peer->node != hello->node) return false;
    if (hello->node == peers->options.node) return false;
    if (peers->by_node[hello->node] != NULL && peers->by_node[hello->node]->is_local) return false;
    bool is_tool = link->peer == NULL && hello->role == ROLE_TOOL;
    if (!is_tool && hello->node == PEER_KEYS_ANY_NODE) return false;
    if (!link_is_admitted(link, is_tool ? PEER_KEYS_ANY_NODE : hello->node)) return false;
    link->role = hello->role;
    link->incarnation = hello->incarnation;
    bool is_accepted = link->peer == NULL;
    if (is_accepted && hello->role != ROLE_TOOL) {
        struct neighbour *peer = peer_of(peers, hello->node);
        /* The new connection replaces the old one (PEERS-2). */
        if (peer->link != NULL) link_close(peer->link);
        peer->link = link;
        link->peer = peer;
        link_leave_strangers(link);
    }
    if (is_accepted) link_greet_back(link, hello->node);
    if (link->is_tcp && link->peer != NULL) {
        machine_move(&link->machine, PROBING);
        link_probe(link);
    } else {
        link_begin_service(link);
    }
    return true;
}

static void link_answer_tool(struct link *link, const struct message *request) {
    struct peers *peers = link->peers;
    struct arena arena;
    arena_open(&arena, peers->options.source, 0);
    struct json_builder json = json_build_object(&arena);
    peers->options.describe(peers->options.context, &json);
    struct message tell = {.header = {.kind = MESSAGE_STATUS_REPLY,
                                      .wire_version = WIRE_VERSION,
                                      .from_node = peers->options.node,
                                      .to_node = request->header.from_node,
                                      .request_id = request->header.request_id}};
    tell.status_reply.nonce = request->status_request.nonce;
    tell.status_reply.json = json_build_text(&json);
    link_encode(link, &tell);
    arena_close(&arena);
}

/* Passes a tool's command to the controller (PEERS-10). */
static void link_take_command(struct link *link, struct message *message, uint64_t now_us) {
    struct peers *peers = link->peers;
    if (link->tool_node == 0)
        link->tool_node = (uint16_t)(NODE_TOOL_FIRST +
                                     peers->tool_count++ % (NODE_NUMBERS_MAX - NODE_TOOL_FIRST));
    link->tool_nonce = message->admin.nonce;
    /* The controller has no wall clock, and the sender must not choose when its token expires. */
    if (message->admin.command == ADMIN_JOIN) message->admin.number = clock_wall_us() / 1000000;
    message->header.from_node = link->tool_node;
    peers->options.deliver(peers->options.context, message, now_us);
}

/* Passes the one request of a guest to the controller (PEERS-12). Returns false for any other. */
static bool link_take_application(struct link *link, struct message *message, uint64_t now_us) {
    if (link->machine.state != APPLYING || message->header.kind != MESSAGE_ADMIN ||
        message->admin.command != ADMIN_JOIN)
        return false;
    machine_move(&link->machine, APPLIED);
    /* The header is rebuilt, because nothing that a guest says about the cluster is trusted. */
    message->header = (struct message_header){
        .kind = MESSAGE_ADMIN, .wire_version = WIRE_VERSION, .to_node = link->peers->options.node};
    link_take_command(link, message, now_us);
    return true;
}

/* Sends a reply to the newest tool that has the receiver's number and the request's nonce. */
static void peers_send_to_tool(struct peers *peers, const struct message *message) {
    struct link *newest = NULL;
    LIST_EACH(place, &peers->strangers) {
        struct link *link = CONTAINER_OF(place, struct link, stranger);
        if (link->tool_node == message->header.to_node &&
            link->tool_nonce == message->admin_reply.nonce)
            newest = link;
    }
    if (newest != NULL) link_encode(newest, message);
}

/* Decodes and handles one complete frame. Returns false if the link must be closed. */
static bool link_take_frame(struct link *link, struct slice frame, uint64_t now_us) {
    struct message message;
    if (message_decode(frame, &message) != STATUS_OK) return false;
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

static void link_work(struct link *link) {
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

static void link_flush(struct link *link) {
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
    link->greet_until_us = clock_monotonic_us() + GREETING_US;
    channel_want(channel, LOOP_READ);
    if (link->is_tcp)
        link->stream.tls = tls_connect(peer_keys_context(link->peers->keys));
    else
        link_challenge(link);
    link_mark_dirty(link);
}

static void peer_connect(struct peers *peers, struct neighbour *peer) {
    int fd;
    peer->retry_at_us = UINT64_MAX;
    if (socket_connect_daemon(peer->address, &fd) != STATUS_OK) {
        peer_log_attempt(peer, LINK_FAILURE_NO_CONNECTION);
        peer_retry_later(peers, peer);
        return;
    }
    peer->link = link_open(peers, fd, CONNECTING);
    peer->link->peer = peer;
}

static void listener_on_ready(struct loop_watch *watch, enum loop_interest what) {
    (void)what;
    struct listener *listener = CONTAINER_OF(watch, struct listener, watch);
    struct socket_peer from;
    int fd;
    struct peers *peers = listener->peers;
    enum status status = socket_accept(watch->fd, &fd, &from);
    if (status == STATUS_FULL) {
        /* No descriptor is free. The peer stays in the listen queue, so the loop would spin if it
         * kept watching the socket. peers_on_deadline watches it again. */
        loop_watch_want(watch, LOOP_NOTHING);
        peers->deadline_us = MIN(peers->deadline_us, clock_monotonic_us() + ACCEPT_RETRY_US);
    }
    if (status != STATUS_OK) return;
    /* Close the oldest stranger (PEERS-1). */
    if (peers->stranger_count == peers->stranger_count_max)
        link_close(CONTAINER_OF(list_first(&peers->strangers), struct link, stranger));
    struct link *link = link_open(peers, fd, socket_is_unix(fd) ? CHALLENGING : SECURING);
    memcpy(link->host, from.host, sizeof link->host);
    list_push_last(&peers->strangers, &link->stranger);
    peers->stranger_count++;
}

struct peers *peers_open(const struct peers_options *options) {
    struct peers *peers = calloc(1, sizeof *peers);
    uint8_t *secret = malloc(options->secret.size + 1);
    if (peers == NULL || secret == NULL) die_no_memory("peers");
    peers->options = *options;
    if (options->secret.size > 0) memcpy(secret, options->secret.data, options->secret.size);
    peers->secret = secret;
    peers->options.secret = slice_of(secret, options->secret.size);
    list_open(&peers->listeners);
    list_open(&peers->links);
    list_open(&peers->dirty);
    list_open(&peers->backlogs);
    list_open(&peers->strangers);
    uint64_t share = MAX(descriptors_raise(0) / STRANGERS_DIVISOR, (uint64_t)STRANGERS_MIN);
    peers->stranger_count_max = (uint32_t)MIN(share, (uint64_t)PEERS_STRANGERS_MAX);
    peers->tick_us = peers->review_us = UINT64_MAX;
    list_open(&peers->neighbours);
    enum status status = peer_keys_open(options->certificates, options->loop, &peers->keys);
    if (status != STATUS_OK)
        die("cannot use the certificates in %s: %s", options->certificates,
            certificate_status_text(status));
    return peers;
}

/* Closes all connections. The state machines are not notified, because they are being closed too.
 */
void peers_close(struct peers *peers) {
    LIST_EACH(link, &peers->listeners) {
        struct listener *listener = CONTAINER_OF(link, struct listener, link);
        loop_watch_close(&listener->watch);
        socket_close(listener->watch.fd);
        free(listener);
    }
    LIST_EACH(place, &peers->links) link_free(CONTAINER_OF(place, struct link, all));
    for (uint32_t i = 0; i < NODE_NUMBERS_MAX; i++) free(peers->by_node[i]);
    peer_keys_close(peers->keys);
    free(peers->secret);
    free(peers);
}

void peers_accept_on(struct peers *peers, int listening_fd) {
    struct listener *listener = calloc(1, sizeof *listener);
    if (listener == NULL) die_no_memory("a listener");
    listener->peers = peers;
    loop_watch_open(&listener->watch, peers->options.loop, listening_fd, listener_on_ready);
    loop_watch_want(&listener->watch, LOOP_READ);
    list_push_last(&peers->listeners, &listener->link);
}

void peers_add(struct peers *peers, uint16_t node, struct slice address) {
    struct neighbour *peer = peer_of(peers, node);
    if (address.size == 0 || address.size >= sizeof peer->address) return;
    bool is_same = strlen(peer->address) == address.size &&
                   memcmp(peer->address, address.data, address.size) == 0;
    if (is_same && peer->is_connected_by_us) return;
    memcpy(peer->address, address.data, address.size);
    peer->address[address.size] = '\0';
    peer->is_connected_by_us = true;
    if (peer->link == NULL) peer_connect(peers, peer);
}

static bool peers_connects_to(const struct peers *peers, const struct configuration_node *node) {
    const struct neighbour *known = peers->by_node[node->node];
    if (known != NULL && known->is_local) return false;
    return node->node < peers->options.node;
}

void peers_add_local(struct peers *peers, uint16_t node) { peer_of(peers, node)->is_local = true; }

/* Connects to a node at the address that this host has to use, unless its host is removed. */
static void peers_aim(struct peers *peers, const struct cluster_configuration *configuration,
                      uint16_t node) {
    char endpoint[HOST_ENDPOINT_BYTES];
    uint16_t own = peers->options.node;
    const struct host_record *host = configuration_remote_host(configuration, own, node);
    if (host != NULL && host->is_removed) peer_of(peers, node)->is_connected_by_us = false;
    peers_add(peers, node, configuration_node_address(configuration, own, node, endpoint));
}

/* Stops connecting to the nodes that an earlier configuration had, and that are removed (E1). */
static void peers_forget_removed(struct peers *peers,
                                 const struct cluster_configuration *configuration) {
    LIST_EACH(place, &peers->neighbours) {
        struct neighbour *peer = CONTAINER_OF(place, struct neighbour, known);
        if (peer->node >= NODE_STORAGE_FIRST &&
            configuration_node_find(configuration, peer->node) == NULL && peer->name[0] != '\0')
            peer->is_connected_by_us = false;
    }
}

void peers_learn(struct peers *peers, const struct cluster_configuration *configuration) {
    /* The links are reviewed a little later, so that a removed host is still sent this news. */
    if (peer_keys_learn(peers->keys, configuration)) {
        peers->review_us = MIN(peers->review_us, clock_monotonic_us() + LINK_TICK_US);
        peers->deadline_us = 0;
    }
    peers_forget_removed(peers, configuration);
    /* The controller of a new host may not be among the nodes yet. */
    for (uint16_t node = NODE_META_FIRST; node <= HOST_CONTROLLERS_MAX; node++)
        if (node < peers->options.node &&
            configuration_remote_host(configuration, peers->options.node, node) != NULL)
            peers_aim(peers, configuration, node);
    for (uint32_t i = 0; i < configuration->node_count; i++) {
        const struct configuration_node *node = &configuration->nodes[i];
        if (node->node >= NODE_NUMBERS_MAX) continue;
        struct neighbour *peer = peer_of(peers, node->node);
        snprintf(peer->name, sizeof peer->name, "%.*s", (int)node->name.size,
                 node->name.size > 0 ? (const char *)node->name.data : "");
        peer->is_declared_dead = !node->is_live;
        if (!peers_connects_to(peers, node)) continue;
        bool is_restarted = peer->configured_incarnation != node->incarnation;
        peer->configured_incarnation = node->incarnation;
        /* An attempt that began while the node's host was off would take CONNECT_US to fail. */
        if (is_restarted && peer->link != NULL && peer->link->machine.state == CONNECTING)
            link_close(peer->link);
        peers_aim(peers, configuration, node->node);
        if (!is_restarted || peer->link != NULL || !peer->is_connected_by_us) continue;
        peer->retry_us = RETRY_US_MIN; /* The node has restarted, so reset the backoff. */
        peer_connect(peers, peer);
    }
}

void peers_send(struct peers *peers, const struct message *message) {
    const struct message_header *header = &message->header;
    uint16_t node = header->to_node;
    /* The controller may assign this process its incarnation number after the start, so take the
     * number from the outgoing messages (PEERS-5). */
    if (header->from_node == peers->options.node && header->from_incarnation != 0)
        peers->incarnation = header->from_incarnation;
    if (header->kind == MESSAGE_ADMIN_REPLY) peers_send_to_tool(peers, message);
    if (node >= NODE_NUMBERS_MAX || peers->by_node[node] == NULL) return;
    struct link *link = peers->by_node[node]->link;
    if (link == NULL || link->machine.state != OPEN) return;
    link_encode(link, message);
}

void peers_flush(struct peers *peers) {
    struct list dirty;
    list_open(&dirty);
    list_append(&dirty, &peers->dirty);
    for (struct list_link *place; (place = list_pop_first(&dirty)) != NULL;)
        link_flush(CONTAINER_OF(place, struct link, dirty));
}

void peers_process_backlog(struct peers *peers) {
    struct list backlogs;
    list_open(&backlogs);
    list_append(&backlogs, &peers->backlogs);
    for (struct list_link *place; (place = list_pop_first(&backlogs)) != NULL;)
        link_work(CONTAINER_OF(place, struct link, backlog));
}

bool peers_has_work(const struct peers *peers) {
    return !list_is_empty(&peers->dirty) || !list_is_empty(&peers->backlogs);
}

uint64_t peers_deadline_us(const struct peers *peers) { return peers->deadline_us; }

static uint64_t peers_next_due_us(const struct peers *peers) {
    uint64_t deadline_us = MIN(peers->tick_us, peers->review_us);
    LIST_EACH(place, &peers->neighbours) {
        const struct neighbour *peer = CONTAINER_OF(place, struct neighbour, known);
        if (peer->is_connected_by_us && peer->link == NULL)
            deadline_us = MIN(deadline_us, peer->retry_at_us);
    }
    LIST_EACH(place, &peers->links) {
        const struct link *link = CONTAINER_OF(place, struct link, all);
        if (link->machine.state != OPEN) deadline_us = MIN(deadline_us, link->greet_until_us);
    }
    return deadline_us;
}

/* Sends a heartbeat on a TCP link, or closes the link if it has failed (PEERS-8). */
static void link_tick(struct link *link) {
    bool is_open = link->machine.state == OPEN;
    switch (link_health_tick(&link->health, link->channel.socket.fd)) {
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

static void peers_tick(struct peers *peers, uint64_t now_us) {
    peers->tick_us = UINT64_MAX;
    LIST_EACH(place, &peers->neighbours) {
        struct link *link = CONTAINER_OF(place, struct neighbour, known)->link;
        if (link != NULL && link->is_tcp && link->machine.state != CONNECTING) link_tick(link);
    }
    LIST_EACH(place, &peers->links) {
        if (CONTAINER_OF(place, struct link, all)->is_tcp) peers->tick_us = tick_after(now_us);
    }
}

/* Closes the links of hosts that are no longer admitted (PEERS-11). The search starts over after
 * each, because the state machines may react by closing other links. */
static void peers_review(struct peers *peers) {
    peers->review_us = UINT64_MAX;
    for (;;) {
        struct link *refused = NULL;
        LIST_EACH(place, &peers->links) {
            struct link *link = CONTAINER_OF(place, struct link, all);
            uint16_t node = link->peer == NULL ? PEER_KEYS_ANY_NODE : link->peer->node;
            if (refused == NULL && link->machine.state >= CHALLENGING &&
                !link_is_admitted(link, node))
                refused = link;
        }
        if (refused == NULL) return;
        link_close(refused);
    }
}

void peers_on_deadline(struct peers *peers, uint64_t now_us) {
    if (peers->review_us <= now_us) peers_review(peers);
    if (peers->tick_us <= now_us) peers_tick(peers, now_us);
    LIST_EACH(place, &peers->links) {
        struct link *link = CONTAINER_OF(place, struct link, all);
        /* The handshake has timed out (PEERS-1). An idle stranger is not worth a log line. */
        if (link->machine.state != OPEN && link->greet_until_us <= now_us)
            link_abort(link, link->peer == NULL ? LINK_FAILURE_NONE : LINK_FAILURE_NO_ANSWER);
    }
    LIST_EACH(place, &peers->neighbours) {
        struct neighbour *peer = CONTAINER_OF(place, struct neighbour, known);
        if (!peer->is_connected_by_us || peer->link != NULL) continue;
        if (peer->retry_at_us <= now_us) peer_connect(peers, peer);
    }
    LIST_EACH(place, &peers->listeners) {
        loop_watch_want(&CONTAINER_OF(place, struct listener, link)->watch, LOOP_READ);
    }
    uint64_t keys_us = peer_keys_maintain(peers->keys, now_us);
    peers->deadline_us = MIN(keys_us, peers_next_due_us(peers));
}

struct peers_count peers_connected(const struct peers *peers) {
    struct peers_count count = {0};
    LIST_EACH(place, &peers->links) {
        const struct link *link = CONTAINER_OF(place, struct link, all);
        if (link->peer == NULL || link->machine.state != OPEN) continue;
        count.all++;
        count.by_rings += channel_has_rings(&link->channel);
    }
    return count;
}
