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
 *       may send one ADMIN_JOIN and read the reply. It stays a stranger and never becomes OPEN.
 *   (PEERS-13) A link that is on demand (wire/link_plan.h) is opened by the end that has a message.
 *       The messages wait meanwhile. If no attempt has succeeded after DEMAND_US, they are dropped
 *       and the state machines get PEER_CLOSED. The link stays until it fails or the peer restarts.
 *   (PEERS-14) If both ends open such a link at once, the one of the higher rank keeps its own.
 *   (PEERS-15) While the loop is busy, a lazy message waits for the next other one on its link, for
 *       LAZY_US, or for an EXPEDITE (X22). An idle loop sends it at once, because the receiver
 *       then handles it while no client waits.
 *   (PEERS-16) A large ROWS message has no checksum of its own if it passes through shared memory,
 *       because the ring already checks all of its bytes (RING-2). */
#include "server/driver/peers.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/backoff.h"
#include "base/timeout.h"
#include "io/entropy.h"
#include "io/file.h"
#include "server/driver/peers_private.h"
#include "wire/link_plan.h"

#define DEMAND_US        1000000
#define QUEUED_BYTES_MAX (16 * MIB) /* Further messages are dropped while a link opens. */

/* Strangers may have this fraction of the descriptors, but at least STRANGERS_MIN. */
enum { STRANGERS_DIVISOR = 32, STRANGERS_MIN = 4 };

void peer_retry_later(struct peers *peers, struct neighbour *peer) {
    peer->retry_at_us = clock_monotonic_us() + backoff_jitter(peer->retry_us, entropy_u64());
    peers->deadline_us = MIN(peers->deadline_us, peer->retry_at_us);
    peer->retry_us = backoff_next(peer->retry_us, RETRY_US_MIN, RETRY_US_MAX);
}

struct peer_label peer_label(const struct neighbour *peer) {
    struct peer_label label;
    int size = peer->name[0] != '\0'
                   ? snprintf(label.text, sizeof label.text, "%s", peer->name)
                   : snprintf(label.text, sizeof label.text, "daemon %u", peer->node);
    const char *address = peer->link == NULL || peer->link->handshake.side == PEER_AUTH_CONNECTOR
                              ? peer->address
                              : peer->link->host;
    snprintf(label.text + size, sizeof label.text - (size_t)size, " at %s", address);
    return label;
}

void peer_log_attempt(struct neighbour *peer, enum link_failure failure) {
    if (!peer->is_declared_dead) link_log_attempt(&peer->log, peer_label(peer).text, failure);
}

struct neighbour *peer_of(struct peers *peers, uint16_t node) {
    CHECK(node < NODE_NUMBER_END);
    if (peers->by_node[node] != NULL) return peers->by_node[node];
    struct neighbour *peer = calloc(1, sizeof *peer);
    if (peer == NULL) die_no_memory("a peer");
    *peer = (struct neighbour){.node = node, .retry_us = RETRY_US_MIN};
    peers->by_node[node] = peer;
    list_push_last(&peers->neighbours, &peer->known);
    return peer;
}

static void peer_connect(struct peers *peers, struct neighbour *peer) {
    char numeric[SOCKET_ADDRESS_BYTES_MAX];
    int fd;
    peer->retry_at_us = UINT64_MAX;
    const enum status status = socket_resolve(peer->address, peer->address_index, numeric);
    if (status != STATUS_OK || socket_connect_daemon(numeric, &fd) != STATUS_OK) {
        if (status != STATUS_BUSY)
            peer_log_attempt(peer, status == STATUS_NOT_FOUND ? LINK_FAILURE_NO_ADDRESS
                                                              : LINK_FAILURE_NO_CONNECTION);
        peer->address_index += status == STATUS_OK;
        peer_retry_later(peers, peer);
        return;
    }
    peer->link = link_open(peers, fd, CONNECTING);
    peer->link->peer = peer;
}

static void peers_copy_secret(struct peers *peers, struct slice secret) {
    free(peers->secret);
    peers->secret = malloc(secret.size + 1);
    if (peers->secret == NULL) die_no_memory("the secret");
    if (secret.size > 0) memcpy(peers->secret, secret.data, secret.size);
    peers->options.secret = slice_of(peers->secret, secret.size);
}

void peers_set_credentials(struct peers *peers, struct slice secret) {
    peers_copy_secret(peers, secret);
    LIST_EACH(place, &peers->links)
    CONTAINER_OF(place, struct link, all)->handshake.secret = peers->options.secret;
    peer_keys_reload(peers->keys);
    peers->deadline_us = 0;
}

bool peers_are_reloading(const struct peers *peers) { return peer_keys_is_reloading(peers->keys); }

struct peers *peers_open(const struct peers_options *options) {
    struct peers *peers = calloc(1, sizeof *peers);
    if (peers == NULL) die_no_memory("peers");
    peers->options = *options;
    peers_copy_secret(peers, options->secret);
    list_open(&peers->listeners);
    list_open(&peers->links);
    list_open(&peers->dirty);
    list_open(&peers->lazy);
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
    listeners_close(peers);
    LIST_EACH(place, &peers->links) link_free(CONTAINER_OF(place, struct link, all));
    LIST_EACH(place, &peers->neighbours) {
        struct neighbour *peer = CONTAINER_OF(place, struct neighbour, known);
        stream_bytes_free(&peer->queued);
        free(peer);
    }
    peer_keys_close(peers->keys);
    free(peers->secret);
    free(peers);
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

/* Orders the nodes by role and then by number, so that SQL daemons and stream nodes come after all
 * storage nodes. */
static uint32_t node_rank(uint16_t node) {
    return node_is_sql(node) || node_is_stream(node) ? NODE_NUMBER_END + node : node;
}

static bool peers_connects_to(const struct peers *peers, const struct configuration_node *node) {
    const struct neighbour *known = peers->by_node[node->node];
    if (known != NULL && known->is_local) return false;
    return node_rank(node->node) < node_rank(peers->options.node);
}

bool peer_is_wanted(const struct neighbour *peer) {
    return peer->is_connected_by_us || peer->queued.end > 0;
}

bool peer_keeps_own_link(const struct peers *peers, const struct neighbour *peer) {
    const struct link *own = peer->link;
    return peer->is_on_demand && own != NULL && own->handshake.side == PEER_AUTH_CONNECTOR &&
           node_rank(peer->node) < node_rank(peers->options.node) &&
           clock_monotonic_us() < own->greet_until_us;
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

/* Notes where a node can be reached when there is a message for it (PEERS-13). */
static void peer_expect_demand(struct peers *peers,
                               const struct cluster_configuration *configuration,
                               const struct configuration_node *node) {
    struct neighbour *peer = peer_of(peers, node->node);
    char endpoint[HOST_ENDPOINT_BYTES];
    struct slice address =
        configuration_node_address(configuration, peers->options.node, node->node, endpoint);
    snprintf(peer->address, sizeof peer->address, "%.*s", (int)address.size,
             address.size > 0 ? (const char *)address.data : "");
    peer->is_connected_by_us = false;
    bool is_restarted = peer->configured_incarnation != node->incarnation;
    peer->configured_incarnation = node->incarnation;
    /* Without heartbeats, the link to a host that has lost power would stay open for ever. */
    if (!is_restarted || peer->link == NULL || peer->link->incarnation >= node->incarnation) return;
    peer->link->is_outdated = true;
    peers->review_us = peers->deadline_us = 0;
}

/* Stops connecting to the nodes that an earlier configuration had, and that are removed (E1). */
static void peers_forget_removed(struct peers *peers,
                                 const struct cluster_configuration *configuration) {
    LIST_EACH(place, &peers->neighbours) {
        struct neighbour *peer = CONTAINER_OF(place, struct neighbour, known);
        if (peer->node >= NODE_STORAGE_FIRST &&
            configuration_node_find(configuration, peer->node) == NULL && peer->name[0] != '\0')
            peer->is_connected_by_us = peer->is_on_demand = false;
    }
}

void peers_learn(struct peers *peers, const struct cluster_configuration *configuration) {
    peers->format_level = (uint8_t)configuration->format_level;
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
        if (node->node >= NODE_NUMBER_END) continue;
        struct neighbour *peer = peer_of(peers, node->node);
        snprintf(peer->name, sizeof peer->name, "%.*s", (int)node->name.size,
                 node->name.size > 0 ? (const char *)node->name.data : "");
        peer->is_declared_dead = !node->is_live;
        peer->is_on_demand = !peer->is_local && node->node != peers->options.node &&
                             link_is_on_demand(configuration, peers->options.node, node->node);
        if (peer->is_on_demand) peer_expect_demand(peers, configuration, node);
        if (peer->is_on_demand || !peers_connects_to(peers, node)) continue;
        bool is_restarted = peer->configured_incarnation != node->incarnation;
        peer->configured_incarnation = node->incarnation;
        /* An attempt that began while the node's host was off would take CONNECT_US to fail. */
        if (is_restarted && peer->link != NULL && peer->link->machine.state == CONNECTING)
            link_close(peer->link);
        peers_aim(peers, configuration, node->node);
        if (!is_restarted || peer->link != NULL || !peer->is_connected_by_us) continue;
        peer->retry_us = RETRY_US_MIN; /* The node has restarted, so reset the backoff. */
        peer->address_index = 0;
        peer_connect(peers, peer);
    }
}

/* Keeps a message until the link is open. peers_on_deadline connects, because a failure must not
 * call the state machines while their effects are being carried out. */
static void peer_queue(struct peers *peers, struct neighbour *peer, const struct message *message) {
    if (peer->queued.end > QUEUED_BYTES_MAX) return;
    if (peer->queued.end == 0) {
        peer->queued_until_us =
            clock_monotonic_us() + timeout_scaled(peers->options.timeout_scale, DEMAND_US);
        peer->retry_at_us = peers->deadline_us = 0;
    }
    message_append(peers, &peer->queued, message, message_encode);
}

static void peer_drop_queued(struct peers *peers, struct neighbour *peer) {
    stream_bytes_free(&peer->queued);
    peers->options.changed(peers->options.context, peer->node, 0, PEER_CLOSED);
}

void peers_send(struct peers *peers, const struct message *message) {
    const struct message_header *header = &message->header;
    uint16_t node = header->to_node;
    /* The controller may assign this process its incarnation number after the start, so take the
     * number from the outgoing messages (PEERS-5). */
    if (header->from_node == peers->options.node && header->from_incarnation != 0)
        peers->incarnation = header->from_incarnation;
    if (header->kind == MESSAGE_ADMIN_REPLY) peers_send_to_tool(peers, message);
    if (node >= NODE_NUMBER_END || peers->by_node[node] == NULL) return;
    struct neighbour *peer = peers->by_node[node];
    if (peer->link != NULL && peer->link->machine.state == OPEN) {
        peer->link->health.unused_ticks = 0;
        link_encode(peer->link, message);
    } else if (peer->is_on_demand) {
        peer_queue(peers, peer, message);
    }
}

size_t peers_unsent_bytes(const struct peers *peers, uint16_t node) {
    const struct neighbour *peer = node < NODE_NUMBER_END ? peers->by_node[node] : NULL;
    return peer == NULL || peer->link == NULL ? 0 : stream_bytes_held(&peer->link->stream.out).size;
}

void peers_hurry(struct peers *peers) {
    LIST_EACH(place, &peers->lazy) link_mark_dirty(CONTAINER_OF(place, struct link, lazy));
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

uint64_t peers_deadline_us(const struct peers *peers) {
    return list_is_empty(&peers->lazy) ? peers->deadline_us
                                       : MIN(peers->deadline_us, peers->lazy_until_us);
}

static uint64_t peers_next_due_us(const struct peers *peers) {
    uint64_t deadline_us = MIN(peers->tick_us, peers->review_us);
    LIST_EACH(place, &peers->neighbours) {
        const struct neighbour *peer = CONTAINER_OF(place, struct neighbour, known);
        if (peer_is_wanted(peer) && peer->link == NULL)
            deadline_us = MIN(deadline_us, peer->retry_at_us);
    }
    LIST_EACH(place, &peers->links) {
        const struct link *link = CONTAINER_OF(place, struct link, all);
        if (link->machine.state != OPEN) deadline_us = MIN(deadline_us, link->greet_until_us);
    }
    return deadline_us;
}

static void peers_tick(struct peers *peers, uint64_t now_us) {
    uint32_t turn_count =
        MAX(1u, (peers->resting_count + LINK_RESTING_PER_TICK - 1) / LINK_RESTING_PER_TICK);
    uint32_t turn = peers->tick_count++ % turn_count;
    peers->tick_us = UINT64_MAX;
    peers->resting_count = 0;
    LIST_EACH(place, &peers->neighbours) {
        const struct neighbour *peer = CONTAINER_OF(place, struct neighbour, known);
        struct link *link = peer->link;
        if (link == NULL || !link->is_tcp || link->machine.state == CONNECTING) continue;
        if (link->machine.state == OPEN && link_health_rests(&link->health)) { /* LINK-HEALTH-5 */
            if (peer->is_on_demand) continue;
            peers->resting_count++;
            if (peer->node % turn_count != turn) continue;
        }
        link_tick(link, now_us);
    }
    LIST_EACH(place, &peers->links) {
        if (CONTAINER_OF(place, struct link, all)->is_tcp)
            peers->tick_us = link_next_tick_us(now_us);
    }
}

/* Closes the links of hosts that are no longer admitted (PEERS-11), and outdated ones. The
 * search starts over after each, because the state machines may react by closing other links. */
static void peers_review(struct peers *peers) {
    peers->review_us = UINT64_MAX;
    for (;;) {
        struct link *refused = NULL;
        LIST_EACH(place, &peers->links) {
            struct link *link = CONTAINER_OF(place, struct link, all);
            uint16_t node = link->peer == NULL ? PEER_KEYS_ANY_NODE : link->peer->node;
            if (refused == NULL && link->machine.state >= CHALLENGING &&
                (link->is_outdated || !link_is_admitted(link, node)))
                refused = link;
        }
        if (refused == NULL) return;
        link_close(refused);
    }
}

void peers_on_deadline(struct peers *peers, uint64_t now_us) {
    if (peers->lazy_until_us <= now_us) peers_hurry(peers);
    if (peers->deadline_us > now_us) return;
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
        if (!peer_is_wanted(peer) || peer->link != NULL || peer->retry_at_us > now_us) continue;
        if (peer->queued.end > 0 && peer->queued_until_us <= now_us)
            peer_drop_queued(peers, peer);
        else
            peer_connect(peers, peer);
    }
    listeners_resume(peers);
    uint64_t keys_us = peer_keys_maintain(peers->keys, now_us);
    peers->deadline_us = MIN(keys_us, peers_next_due_us(peers));
}

struct peers_count peers_connected(const struct peers *peers) {
    struct peers_count count = {.sent_count = peers->sent_count, .sent_bytes = peers->sent_bytes};
    LIST_EACH(place, &peers->links) {
        const struct link *link = CONTAINER_OF(place, struct link, all);
        if (link->peer == NULL || link->machine.state != OPEN) continue;
        count.all++;
        count.by_rings += channel_has_rings(&link->channel);
    }
    return count;
}
