/* link_handshake.c: authenticates the other end of a link, from its certificate to the state OPEN.
 * peers.c has the states and the invariants. */
#include "server/driver/peers_private.h"

void link_challenge(struct link *link) {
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

bool link_is_admitted(struct link *link, uint16_t node) {
    if (link->is_tcp) link->failure = peer_keys_judge(link->peers->keys, &link->certificate, node);
    return link->failure == LINK_FAILURE_NONE;
}

bool link_accept_certificate(struct link *link) {
    const struct peers *peers = link->peers;
    link->certificate = peer_keys_identify(peers->keys, link->stream.tls, peers->options.secret);
    tls_binding(link->stream.tls, link->handshake.binding);
    if (link->certificate.trust == TLS_TRUST_ANONYMOUS && link->peer == NULL &&
        peers->options.role == ROLE_META && peer_keys_has_certificates(peers->keys)) {
        machine_move(&link->machine, APPLYING); /* PEERS-12 */
        return true;
    }
    if (!link_is_admitted(link, link->peer == NULL ? PEER_KEYS_ANY_NODE : link->peer->node))
        return false;
    machine_move(&link->machine, CHALLENGING);
    if (link->handshake.side == PEER_AUTH_CONNECTOR) link_challenge(link);
    return true;
}

bool link_accept_challenge(struct link *link, const struct message *message) {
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
    link_take_queued(link);
    link_log_opened(&peer->log, peer_label(peer).text);
    peers->options.changed(peers->options.context, peer->node, link->incarnation, PEER_OPEN);
}

bool link_accept_probe(struct link *link, const struct message *message) {
    if (message->header.kind != MESSAGE_KEEPALIVE) return false;
    if (link->machine.state == CONFIRMING) {
        link_begin_service(link);
        return true;
    }
    machine_move(&link->machine, CONFIRMING);
    link_keep_alive(link, 0);
    return true;
}

bool link_accept_hello(struct link *link, const struct message *message) {
    struct peers *peers = link->peers;
    const struct hello *hello = &message->hello;
    if (!peer_auth_verify(&link->handshake, message)) {
        bool is_for_us = message->header.to_node == peers->options.node;
        link->failure = is_for_us ? LINK_FAILURE_SECRET : LINK_FAILURE_OTHER_NODE;
        return false;
    }
    if (hello->node >= NODE_NUMBER_END) return false;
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
        if (peer_keeps_own_link(peers, peer)) return false;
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
