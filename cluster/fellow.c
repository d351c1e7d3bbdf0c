/* fellow.c: what do SQL daemons ask each other, and who answers?
 *
 *   asker:    a fiber sends CONSULT to each, waits for all, and goes on with those that answered
 *   answerer: questions queue here until the one fiber that answers them takes the next
 *
 *   (FELLOW-1) Nobody depends on an answer: a daemon that is stopped, gone or too busy is left out
 *       after the asker's time. So a question above QUESTIONS_MAX is dropped.
 */
#include "cluster/cluster_private.h"

enum { QUESTIONS_MAX = 256 };

/* ---- asking ---- */

struct round {
    struct cluster *cluster;
    struct ask *asks;
    uint32_t count;
};

static bool is_fellow(const struct cluster *cluster, const struct configuration_node *node) {
    return node->role == ROLE_SQL && node->is_live && node->node != cluster->options.node;
}

bool fellow_is_any(const struct cluster *cluster) {
    const struct cluster_configuration *configuration = cluster->route.configuration;
    for (uint32_t i = 0; i < configuration->node_count; i++)
        if (is_fellow(cluster, &configuration->nodes[i])) return true;
    return false;
}

uint32_t cluster_sql_daemon_count(const struct cluster *cluster) {
    const struct cluster_configuration *configuration = cluster->route.configuration;
    uint32_t count = 1;
    for (uint32_t i = 0; configuration != NULL && i < configuration->node_count; i++)
        count += is_fellow(cluster, &configuration->nodes[i]);
    return count;
}

static bool sees_fellows(const struct cluster *cluster) {
    const struct cluster_configuration *configuration = cluster->route.configuration;
    for (uint32_t i = 0; i < configuration->node_count; i++) {
        const struct configuration_node *node = &configuration->nodes[i];
        if (is_fellow(cluster, node) && !route_is_open(&cluster->route, node->node)) return false;
    }
    return true;
}

enum status cluster_wait_fellows(struct cluster *cluster, struct waiter *waiter,
                                 uint32_t timeout_ms) {
    uint64_t until_us = waiter->now_us + (uint64_t)timeout_ms * 1000;
    while (!sees_fellows(cluster) && waiter->now_us < until_us)
        if (cluster_wait_change(cluster, waiter, until_us) != STATUS_OK) return STATUS_CANCELLED;
    return STATUS_OK;
}

static void round_send(struct round *round, const struct consult_spec *spec, struct waiter *waiter,
                       struct arena *arena) {
    struct cluster *cluster = round->cluster;
    const struct cluster_configuration *configuration = cluster->route.configuration;
    uint32_t node_count = configuration == NULL ? 0 : configuration->node_count;
    round->asks = arena_array(arena, struct ask, node_count);
    for (uint32_t i = 0; i < node_count; i++) {
        const struct configuration_node *node = &configuration->nodes[i];
        if (!is_fellow(cluster, node) || (spec->node != 0 && spec->node != node->node)) continue;
        struct ask *ask = &round->asks[round->count++];
        *ask = (struct ask){.owner = ASK_OF_FIBER, .waiter = waiter, .arena = arena};
        struct message *message = ask_fellow(cluster, ask, MESSAGE_CONSULT, node);
        message->consult.topic = spec->topic;
        message->consult.text = arena_copy(cluster->out->arena, spec->text);
    }
}

enum status cluster_consult(struct cluster *cluster, struct waiter *waiter,
                            const struct consult_spec *spec, struct arena *arena,
                            struct consult_answers *answers_out) {
    struct round round = {.cluster = cluster};
    round_send(&round, spec, waiter, arena);
    enum status status = asks_wait(round.asks, round.count, waiter, spec->timeout_ms);
    *answers_out =
        (struct consult_answers){.items = arena_array(arena, struct consult_answer, round.count)};
    answers_out->asked_count = round.count;
    for (uint32_t i = 0; i < round.count; i++) {
        struct ask *ask = &round.asks[i];
        if (ask->state == ASK_ANSWERED)
            answers_out->items[answers_out->count++] =
                (struct consult_answer){ask_status(ask), ask->answer.consulted.text};
        ask_forget(cluster, ask);
    }
    return status;
}

/* ---- being asked ---- */

static void answer_send(struct cluster *cluster, const struct message_header *asked,
                        enum status status, struct slice text) {
    struct message *answer = cluster_message(cluster, MESSAGE_CONSULTED, asked->from_node);
    answer->header.to_incarnation = asked->from_incarnation;
    answer->header.request_id = asked->request_id;
    answer->consulted.status = (uint8_t)status;
    answer->consulted.text = arena_copy(cluster->out->arena, text);
}

void fellow_on_question(struct cluster *cluster, const struct message *message) {
    if (message->consult.topic == SEQUENCE_TOPIC) {
        sequences_on_announcement(cluster, message->consult.text);
        answer_send(cluster, &message->header, STATUS_OK, SLICE_EMPTY);
        return;
    }
    if (cluster->consultation_count >= QUESTIONS_MAX) return; /* FELLOW-1 */
    struct call_arena *memory = call_arena_take(cluster);
    struct consultation *consultation = arena_new(&memory->arena, struct consultation);
    consultation->memory = memory;
    consultation->message = message_copy(&memory->arena, message);
    consultation->topic = consultation->message->consult.topic;
    consultation->text = consultation->message->consult.text;
    list_push_last(&cluster->consultations, &consultation->link);
    cluster->consultation_count++;
    if (cluster->consulted != NULL) waiter_wake(cluster->consulted);
}

struct consultation *cluster_next_consultation(struct cluster *cluster, struct waiter *waiter) {
    enum wait_result result = WAIT_WOKEN;
    cluster->consulted = waiter;
    while (list_is_empty(&cluster->consultations) && result == WAIT_WOKEN)
        result = waiter_wait(waiter, WAIT_CLUSTER);
    cluster->consulted = NULL;
    if (result == WAIT_CANCELLED) return NULL;
    struct list_link *link = list_pop_first(&cluster->consultations);
    cluster->consultation_count--;
    return CONTAINER_OF(link, struct consultation, link);
}

void cluster_answer(struct cluster *cluster, struct consultation *consultation, enum status status,
                    struct slice text) {
    answer_send(cluster, &consultation->message->header, status, text);
    call_arena_give(cluster, consultation->memory);
}
