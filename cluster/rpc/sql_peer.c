/* sql_peer.c: queries between SQL daemons, for statements such as KILL and SHOW PROCESSLIST.
 *
 * The requesting fiber sends PEER_QUERY to each daemon, waits, and continues with the answers that
 * it has received. A receiving daemon queues the queries for a single fiber that answers them.
 *
 *   (SQL-PEER-1) No caller depends on getting an answer. A daemon that is stopped, dead or
 *       overloaded is left out after the caller's timeout. A daemon may therefore drop a query when
 *       its queue is full.
 */
#include "cluster/rpc/sql_peer.h"
#include "cluster/cluster_private.h"

enum { QUESTIONS_MAX = 256 };

/* ---- sending queries ---- */

struct round {
    struct cluster *cluster;
    struct rpc *rpcs;
    uint32_t count;
};

static bool is_sql_peer(const struct cluster *cluster, const struct configuration_node *node) {
    return node->role == ROLE_SQL && node->is_live && node->node != cluster->options.node;
}

bool sql_peer_is_any(const struct cluster *cluster) {
    const struct cluster_configuration *configuration = cluster->route.configuration;
    for (uint32_t i = 0; configuration != NULL && i < configuration->node_count; i++)
        if (is_sql_peer(cluster, &configuration->nodes[i])) return true;
    return false;
}

uint32_t cluster_sql_daemon_count(const struct cluster *cluster) {
    const struct cluster_configuration *configuration = cluster->route.configuration;
    uint32_t count = 1;
    for (uint32_t i = 0; configuration != NULL && i < configuration->node_count; i++)
        count += is_sql_peer(cluster, &configuration->nodes[i]);
    return count;
}

static bool sees_sql_peers(const struct cluster *cluster) {
    const struct cluster_configuration *configuration = cluster->route.configuration;
    for (uint32_t i = 0; i < configuration->node_count; i++) {
        const struct configuration_node *node = &configuration->nodes[i];
        if (is_sql_peer(cluster, node) &&
            !route_may_send(&cluster->route, cluster->options.node, node->node))
            return false;
    }
    return true;
}

enum status cluster_wait_sql_peers(struct cluster *cluster, struct waiter *waiter,
                                   uint32_t timeout_ms) {
    uint64_t until_us = waiter->now_us + (uint64_t)timeout_ms * 1000;
    while (!sees_sql_peers(cluster) && waiter->now_us < until_us)
        if (cluster_wait_change(cluster, waiter, WAIT_SQL_PEER, until_us) != STATUS_OK)
            return STATUS_CANCELLED;
    return STATUS_OK;
}

static void round_send(struct round *round, const struct peer_query_spec *spec,
                       struct waiter *waiter, struct arena *arena) {
    struct cluster *cluster = round->cluster;
    const struct cluster_configuration *configuration = cluster->route.configuration;
    uint32_t node_count = configuration == NULL ? 0 : configuration->node_count;
    round->rpcs = arena_array(arena, struct rpc, node_count);
    for (uint32_t i = 0; i < node_count; i++) {
        const struct configuration_node *node = &configuration->nodes[i];
        if (!is_sql_peer(cluster, node) || (spec->node != 0 && spec->node != node->node)) continue;
        struct rpc *rpc = &round->rpcs[round->count++];
        *rpc = (struct rpc){.owner = RPC_OF_FIBER, .waiter = waiter, .arena = arena};
        struct message *message = rpc_to_member(cluster, rpc, MESSAGE_PEER_QUERY, node);
        message->peer_query.topic = spec->topic;
        message->peer_query.text = arena_copy(cluster->out->arena, spec->text);
    }
}

enum status cluster_query_peers(struct cluster *cluster, struct waiter *waiter,
                                const struct peer_query_spec *spec, struct arena *arena,
                                struct peer_query_answers *answers_out) {
    struct round round = {.cluster = cluster};
    round_send(&round, spec, waiter, arena);
    enum status status = rpc_wait_all(round.rpcs, round.count, waiter, spec->timeout_ms);
    *answers_out = (struct peer_query_answers){
        .items = arena_array(arena, struct peer_query_answer, round.count)};
    answers_out->asked_count = round.count;
    for (uint32_t i = 0; i < round.count; i++) {
        struct rpc *rpc = &round.rpcs[i];
        if (rpc->state == RPC_ANSWERED)
            answers_out->items[answers_out->count++] = (struct peer_query_answer){
                rpc_status(rpc), rpc->answer.peer_answer.text, rpc->answer.header.from_node};
        rpc_forget(cluster, rpc);
    }
    return status;
}

/* ---- answering queries ---- */

static void answer_send(struct cluster *cluster, const struct message_header *asked,
                        enum status status, struct slice text) {
    struct message *answer = cluster_message(cluster, MESSAGE_PEER_ANSWER, asked->from_node);
    answer->header.to_incarnation = asked->from_incarnation;
    answer->header.request_id = asked->request_id;
    answer->peer_answer.status = (uint8_t)status;
    answer->peer_answer.text = arena_copy(cluster->out->arena, text);
}

void sql_peer_on_query(struct cluster *cluster, const struct message *message) {
    if (message->peer_query.topic == SEQUENCE_TOPIC) {
        sequences_on_announcement(cluster, message->peer_query.text);
        answer_send(cluster, &message->header, STATUS_OK, SLICE_EMPTY);
        return;
    }
    /* Drop the query if the queue is full. The daemon that sent it times out and continues without
     * this answer (SQL-PEER-1). */
    if (cluster->incoming_query_count >= QUESTIONS_MAX) return;
    struct call_arena *memory = call_arena_take(cluster);
    struct incoming_query *incoming_query = arena_new(&memory->arena, struct incoming_query);
    incoming_query->memory = memory;
    incoming_query->message = message_copy(&memory->arena, message);
    incoming_query->topic = incoming_query->message->peer_query.topic;
    incoming_query->text = incoming_query->message->peer_query.text;
    list_push_last(&cluster->incoming_queries, &incoming_query->link);
    cluster->incoming_query_count++;
    if (cluster->query_waiter != NULL) waiter_wake(cluster->query_waiter);
}

struct incoming_query *cluster_next_peer_query(struct cluster *cluster, struct waiter *waiter) {
    enum wait_result result = WAIT_WOKEN;
    waiter_begin_statement(waiter);
    cluster->query_waiter = waiter;
    while (list_is_empty(&cluster->incoming_queries) && result == WAIT_WOKEN)
        result = waiter_wait(waiter, WAIT_CLUSTER);
    cluster->query_waiter = NULL;
    if (result == WAIT_CANCELLED) return NULL;
    struct list_link *link = list_pop_first(&cluster->incoming_queries);
    cluster->incoming_query_count--;
    return CONTAINER_OF(link, struct incoming_query, link);
}

void cluster_answer(struct cluster *cluster, struct incoming_query *incoming_query,
                    enum status status, struct slice text) {
    answer_send(cluster, &incoming_query->message->header, status, text);
    call_arena_give(cluster, incoming_query->memory);
}
