/* hand_over_hold.c: the requests that the two primaries of a hand-over hold back.
 *
 *     SQL daemon        old primary                       successor
 *       requests -----> outgoing
 *       learns of the new term
 *       RECALL -------> outgoing
 *       newer requests -----------------------------------> incoming
 *       <-------------- RETURNED for each request, DONE
 *       the returned requests ----------------------------> run
 *       RESENT -------------------------------------------> the incoming requests run
 *
 * RECALL asks for the unexecuted requests back, and RESENT says that all have been sent again. Each
 * connection keeps its order, so RECALL follows all of a daemon's requests of the old term. The
 * invariants are in hand_over.h.
 */
#include "base/planted.h"
#include "storage/shard/hand_over.h"
#include "storage/shard/shard.h"
#include "storage/txn/carry.h"
#include "storage/txn/participant.h"

/* How long after a planned primary change a SQL daemon may still be resending a PREPARE. */
#define RETURN_US 1000000

static void hold(struct shard *shard, struct list *list, const struct message *message,
                 struct effects *out) {
    struct request *request = request_take(&shard->hand_over->held, message);
    if (request == NULL) {
        shard_refuse(shard, message, STATUS_BUSY, out);
        return;
    }
    request->since_us = shard->store->now_us;
    request_wait_in(list, request, REQUEST_ROLE);
}

/* Returns whether the request belongs to the ending term and could change an open transaction. The
 * requests of other shards go on, so that their commits and hand-overs do not wait for this one. */
static bool is_outgoing(const struct shard *shard, const struct message_header *header) {
    const struct hand_over_attempt *attempt = shard->hand_over;
    if (attempt->machine.state < HAND_OVER_SETTLING) return false;
    bool is_change = header->kind == MESSAGE_SCHEMA || header->kind == MESSAGE_DICTIONARY_WRITE;
    if (attempt->machine.state <= HAND_OVER_PROPOSING && is_change) return true;
    return node_is_sql(header->from_node) &&
           (header->term == attempt->term ||
            (header->term == 0 && attempt->machine.state <= HAND_OVER_PROPOSING));
}

bool hand_over_holds(struct shard *shard, const struct message *message, struct effects *out) {
    const struct message_header *header = &message->header;
    if (header->order == ORDER_AFTER_RETURNED) {
        hold(shard, &shard->hand_over->incoming, message, out);
        return true;
    }
    /* Refuse a resent request if the old primary's transactions were not transferred. Without them,
     * the shard cannot tell whether it is a duplicate. */
    if (header->order == ORDER_RETURNED && shard_is_primary(shard) &&
        carried_restored_us(shard) == 0) {
        shard_refuse(shard, message, STATUS_WRONG_PRIMARY, out);
        return true;
    }
    if (!is_outgoing(shard, header)) return false;
    hold(shard, &shard->hand_over->outgoing, message, out);
    return true;
}

bool hand_over_defers_markers(const struct shard *shard) {
    uint8_t state = shard->hand_over->machine.state;
    uint64_t restored_us = carried_restored_us(shard);
    return (state >= HAND_OVER_SETTLING && state <= HAND_OVER_PROPOSING) ||
           (restored_us != 0 && shard->store->now_us < restored_us + RETURN_US);
}

/* ---- the old primary ---- */

void hand_over_take_waiting(struct shard *shard, struct effects *out) {
    struct hand_over_attempt *attempt = shard->hand_over;
    struct request_queue *waiting = &shard->participants->requests;
    struct list later;
    list_open(&later);
    list_append(&later, &attempt->outgoing);
    LIST_EACH(link, &waiting->all) {
        struct request *request = CONTAINER_OF(link, struct request, all_link);
        if (!node_is_sql(request->message->header.from_node)) continue;
        hold(shard, &attempt->outgoing, request->message, out);
        request_give(waiting, request);
    }
    list_append(&attempt->outgoing, &later);
    LIST_EACH(link, &attempt->outgoing) {
        struct request *request = CONTAINER_OF(link, struct request, link);
        if (node_is_sql(request->message->header.from_node)) continue;
        shard_refuse(shard, request->message, STATUS_WRONG_PRIMARY, out);
        request_give(&attempt->held, request);
    }
}

static void request_return(struct shard *shard, const struct message *request,
                           struct effects *out) {
    size_t size = message_size(request);
    if (size > MESSAGE_BYTES_MAX - KIB || PLANTED(REFUSE_HELD)) {
        shard_refuse(shard, request, STATUS_WRONG_PRIMARY, out);
        return;
    }
    struct writer writer = writer_of(arena_alloc(out->arena, size), size);
    message_encode(&writer, request);
    shard_answer(shard, request, MESSAGE_RETURNED, out)->returned.frame = writer_written(&writer);
}

/* Sends a SQL daemon its unexecuted requests back, and then answers its RECALL message. */
static void daemon_return(struct shard *shard, uint16_t node, struct effects *out) {
    struct hand_over_attempt *attempt = shard->hand_over;
    uint32_t place = node - NODE_SQL_FIRST;
    attempt->recalled[place / 64] |= BIT(place % 64);
    attempt->returned_us = shard->store->now_us;
    LIST_EACH(link, &attempt->outgoing) {
        struct request *request = CONTAINER_OF(link, struct request, link);
        if (request->message->header.from_node != node) continue;
        if (request->message->header.kind == MESSAGE_RECALL)
            shard_answer(shard, request->message, MESSAGE_DONE, out)->done.status = STATUS_OK;
        else
            request_return(shard, request->message, out);
        request_give(&attempt->held, request);
    }
}

/* Returns the first SQL daemon that has asked for its queued requests back (RECALL), or 0. */
static uint16_t next_recaller(const struct hand_over_attempt *attempt) {
    LIST_EACH(link, &attempt->outgoing) {
        const struct message *message = CONTAINER_OF(link, struct request, link)->message;
        if (message->header.kind == MESSAGE_RECALL) return message->header.from_node;
    }
    return 0;
}

bool hand_over_return(struct shard *shard, struct effects *out) {
    const struct hand_over_attempt *attempt = shard->hand_over;
    for (uint16_t node; (node = next_recaller(attempt)) != 0;) daemon_return(shard, node, out);
    const struct cluster_configuration *configuration = shard->store->configuration;
    for (uint32_t i = 0; i < configuration->node_count; i++) {
        const struct configuration_node *node = &configuration->nodes[i];
        if (!node_is_sql(node->node) || !node->is_live) continue;
        uint32_t place = node->node - NODE_SQL_FIRST;
        if ((attempt->recalled[place / 64] & BIT(place % 64)) == 0) return false;
    }
    return true;
}

/* ---- running held requests ---- */

static void requests_run(struct shard *shard, struct list *list, struct effects *out) {
    for (struct list_link *link; (link = list_pop_first(list)) != NULL;) {
        struct request *request = CONTAINER_OF(link, struct request, link);
        struct message_header *header = &request->message->header;
        if (header->order == ORDER_AFTER_RETURNED) header->order = ORDER_NONE;
        shard_on_message(shard, request->message, out);
        request_give(&shard->hand_over->held, request);
        store_want_turn_end(shard->store);
    }
}

void hand_over_release_outgoing(struct shard *shard, struct effects *out) {
    CHECK(hand_over_is_idle(shard));
    struct list released;
    list_open(&released);
    list_append(&released, &shard->hand_over->outgoing);
    requests_run(shard, &released, out);
}

void hand_over_release_incoming(struct shard *shard, uint16_t node, struct effects *out) {
    struct list released;
    list_open(&released);
    LIST_EACH(link, &shard->hand_over->incoming) {
        struct request *request = CONTAINER_OF(link, struct request, link);
        bool is_due = node != 0 ? request->message->header.from_node == node
                                : shard->store->now_us >= request->since_us + HAND_OVER_HOLD_US;
        if (is_due) request_wait_in(&released, request, REQUEST_ROLE);
    }
    requests_run(shard, &released, out);
}

void hand_over_on_peer(struct shard *shard, const struct peer *peer) {
    struct request_queue *held = &shard->hand_over->held;
    if (peer->peer_state == PEER_OPEN) return;
    LIST_EACH(link, &held->all) {
        struct request *request = CONTAINER_OF(link, struct request, all_link);
        if (request->message->header.from_node == peer->node) request_give(held, request);
    }
}
