/* ask.c: which request does an answer belong to?
 *
 *   request id: | count, 44 bits | slot, 20 bits |
 *
 * Slots are an array of pointers to asks that live with who asks: in a scan's part, in an ending,
 * on a fiber's stack. A look-up is two loads and a comparison (CLUSTER-ASK-1).
 */
#include "cluster/ask.h"

#include "cluster/cluster_private.h"

#define SLOT_BITS      20
#define SLOT_COUNT_MAX (1u << SLOT_BITS)

void asks_open(struct asks *asks, struct chunk_source *source) {
    *asks = (struct asks){.source = source};
}

static size_t slots_bytes(uint32_t count) {
    return count * (sizeof(struct ask *) + sizeof(uint32_t));
}

void asks_close(struct asks *asks) {
    if (asks->slot_count > 0)
        asks->source->give(asks->source, asks->slots, slots_bytes(asks->slot_count));
    *asks = (struct asks){.source = asks->source};
}

static void asks_grow(struct asks *asks) {
    uint32_t count = MAX(64u, 2 * asks->slot_count);
    CHECK(count <= SLOT_COUNT_MAX);
    struct ask **slots = asks->source->take(asks->source, slots_bytes(count));
    uint32_t *free_slots = (uint32_t *)(slots + count);
    memset(slots, 0, count * sizeof *slots);
    if (asks->slot_count > 0) {
        memcpy(slots, asks->slots, asks->slot_count * sizeof *slots);
        asks->source->give(asks->source, asks->slots, slots_bytes(asks->slot_count));
    }
    CHECK(asks->free_count == 0);
    for (uint32_t i = count; i > asks->slot_count; i--) free_slots[asks->free_count++] = i - 1;
    asks->slots = slots;
    asks->free_slots = free_slots;
    asks->slot_count = count;
}

static void ask_take_slot(struct asks *asks, struct ask *ask) {
    CHECK(ask->state != ASK_SENT);
    if (asks->free_count == 0) asks_grow(asks);
    uint32_t slot = asks->free_slots[--asks->free_count];
    CHECK(asks->slots[slot] == NULL);
    asks->slots[slot] = ask;
    /* The count wraps around. It skips 0, because id 0 means that no answer is wanted. */
    if (++asks->sequence << SLOT_BITS == 0) asks->sequence = 1;
    ask->id = asks->sequence << SLOT_BITS | slot;
    ask->witness_link = (struct list_link){0};
    ask->answer.header.kind = 0;
}

static void ask_give_slot(struct asks *asks, struct ask *ask) {
    uint32_t slot = (uint32_t)ask->id & (SLOT_COUNT_MAX - 1);
    CHECK(slot < asks->slot_count && asks->slots[slot] == ask);
    if (list_holds(&ask->witness_link)) list_remove(&ask->witness_link);
    asks->slots[slot] = NULL;
    asks->free_slots[asks->free_count++] = slot;
}

/* Very many requests wait: the next ones are lost, as if their nodes were gone. */
static bool asks_are_full(const struct asks *asks) {
    return asks->free_count == 0 && asks->slot_count == SLOT_COUNT_MAX;
}

static enum message_kind answer_of(enum message_kind kind) {
    switch ((int)kind) {
    case MESSAGE_READ: return MESSAGE_ROWS;
    case MESSAGE_WRITE:
    case MESSAGE_CHANGE: return MESSAGE_WRITTEN;
    case MESSAGE_PREPARE: return MESSAGE_PREPARED;
    case MESSAGE_ASK_OUTCOME: return MESSAGE_OUTCOME;
    case MESSAGE_SNAPSHOT: return MESSAGE_GIVEN;
    case MESSAGE_SEQUENCE: return MESSAGE_DRAWN;
    case MESSAGE_BRANCH_TABLES:
    case MESSAGE_BRANCHES: return MESSAGE_BRANCH_LIST;
    case MESSAGE_STATISTICS: return MESSAGE_COUNTED;
    case MESSAGE_LOCK_WAITS: return MESSAGE_LOCK_WAIT_LIST;
    case MESSAGE_DDL: return MESSAGE_DDL_DONE;
    case MESSAGE_DICTIONARY_USE: return MESSAGE_DICTIONARY_USED;
    case MESSAGE_CONSULT: return MESSAGE_CONSULTED;
    }
    return MESSAGE_DONE;
}

static struct message *ask_replica(struct cluster *cluster, struct ask *ask, enum message_kind kind,
                                   uint16_t shard, const struct route_shard *route) {
    ask->answer_kind = (uint8_t)answer_of(kind);
    ask->shard = shard;
    if (route == NULL || !route->is_reachable || cluster->incarnation == 0 ||
        asks_are_full(&cluster->asks)) {
        CHECK(ask->state != ASK_SENT);
        ask->state = ASK_LOST;
        ask->node = 0;
        ask->term = route == NULL ? 0 : route->term;
        return arena_new(cluster->out->arena, struct message);
    }
    ask_take_slot(&cluster->asks, ask);
    ask->state = ASK_SENT;
    ask->node = route->node;
    ask->term = route->term;
    ask->version = route->version;
    struct message *message = cluster_message_to_shard(cluster, kind, route);
    message->header.request_id = ask->id;
    return message;
}

struct message *ask_shard(struct cluster *cluster, struct ask *ask, enum message_kind kind,
                          uint16_t shard) {
    return ask_replica(cluster, ask, kind, shard, route_shard_find(&cluster->route, shard));
}

struct message *ask_backup(struct cluster *cluster, struct ask *ask, enum message_kind kind,
                           const struct route_shard *backup) {
    return ask_replica(cluster, ask, kind, backup->shard, backup);
}

/* To a node itself, not to one of its shards. */
static struct message *ask_node(struct cluster *cluster, struct ask *ask, enum message_kind kind,
                                uint16_t node) {
    ask->answer_kind = (uint8_t)answer_of(kind);
    ask->shard = 0;
    ask->node = node;
    if (!route_is_open(&cluster->route, node) || cluster->incarnation == 0 ||
        asks_are_full(&cluster->asks)) {
        CHECK(ask->state != ASK_SENT);
        ask->state = ASK_LOST;
        return arena_new(cluster->out->arena, struct message);
    }
    ask_take_slot(&cluster->asks, ask);
    ask->state = ASK_SENT;
    struct message *message = cluster_message(cluster, kind, node);
    message->header.request_id = ask->id;
    return message;
}

struct message *ask_meta(struct cluster *cluster, struct ask *ask, enum message_kind kind) {
    return ask_node(cluster, ask, kind, cluster->options.meta_node);
}

struct message *ask_fellow(struct cluster *cluster, struct ask *ask, enum message_kind kind,
                           const struct configuration_node *node) {
    struct message *message = ask_node(cluster, ask, kind, node->node);
    message->header.to_incarnation = node->incarnation;
    return message;
}

void ask_forget(struct cluster *cluster, struct ask *ask) {
    if (ask->state == ASK_SENT) ask_give_slot(&cluster->asks, ask);
    ask->state = ASK_IDLE;
}

/* CLUSTER-ASK-2 */
static void ask_keep(struct ask *ask, const struct message *message) {
    ask->answer = *message;
    struct arena *arena = ask->arena;
    struct slice none = SLICE_EMPTY;
    switch (message->header.kind) {
    case MESSAGE_ROWS:
        ask->answer.rows.rows = arena == NULL ? none : arena_copy(arena, message->rows.rows);
        ask->answer.rows.resume = arena == NULL ? none : arena_copy(arena, message->rows.resume);
        return;
    case MESSAGE_WRITTEN:
        ask->answer.written.resume =
            arena == NULL ? none : arena_copy(arena, message->written.resume);
        return;
    case MESSAGE_COUNTED:
        ask->answer.counted.distinct =
            arena == NULL ? none : arena_copy(arena, message->counted.distinct);
        ask->answer.counted.samples =
            arena == NULL ? none : arena_copy(arena, message->counted.samples);
        ask->answer.counted.sample_rows =
            arena == NULL ? none : arena_copy(arena, message->counted.sample_rows);
        return;
    case MESSAGE_BRANCH_LIST:
        ask->answer.branch_list.list =
            arena == NULL ? none : arena_copy(arena, message->branch_list.list);
        return;
    case MESSAGE_LOCK_WAIT_LIST:
        ask->answer.lock_wait_list.list =
            arena == NULL ? none : arena_copy(arena, message->lock_wait_list.list);
        return;
    case MESSAGE_DICTIONARY_USED:
        ask->answer.dictionary_used.list =
            arena == NULL ? none : arena_copy(arena, message->dictionary_used.list);
        return;
    case MESSAGE_CONSULTED:
        ask->answer.consulted.text =
            arena == NULL ? none : arena_copy(arena, message->consulted.text);
        return;
    case MESSAGE_OUTCOME: ask->answer.outcome.participants = none; return;
    }
}

/* CLUSTER-ASK-4 */
static bool ask_settle(struct asks *asks, struct ask *ask) {
    if (ask->answer.header.kind == 0 || list_holds(&ask->witness_link)) return false;
    ask_give_slot(asks, ask);
    ask->state = ASK_ANSWERED;
    return true;
}

struct ask *ask_find(const struct asks *asks, uint64_t id) {
    uint32_t slot = (uint32_t)id & (SLOT_COUNT_MAX - 1);
    struct ask *ask = slot < asks->slot_count ? asks->slots[slot] : NULL;
    return ask != NULL && ask->id == id ? ask : NULL;
}

struct ask *ask_on_answer(struct cluster *cluster, const struct message *message) {
    struct asks *asks = &cluster->asks;
    struct ask *ask = ask_find(asks, message->header.request_id);
    if (ask == NULL) return NULL;
    uint8_t kind = message->header.kind;
    if (kind != ask->answer_kind && kind != MESSAGE_DONE) return NULL;
    ask_keep(ask, message);
    return ask_settle(asks, ask) ? ask : NULL;
}

bool ask_on_proven(struct asks *asks, struct ask *ask) {
    list_remove(&ask->witness_link);
    return ask_settle(asks, ask);
}

struct ask *ask_lose(struct asks *asks, struct ask *ask) {
    ask_give_slot(asks, ask);
    ask->state = ASK_LOST;
    return ask;
}

struct ask *ask_next_lost(struct cluster *cluster, uint16_t node, uint32_t *cursor) {
    struct asks *asks = &cluster->asks;
    while (*cursor < asks->slot_count) {
        struct ask *ask = asks->slots[(*cursor)++];
        if (ask != NULL && ask->node == node) return ask_lose(asks, ask);
    }
    return NULL;
}

struct ask *ask_next_outdated(struct cluster *cluster, uint32_t *cursor) {
    struct asks *asks = &cluster->asks;
    while (*cursor < asks->slot_count) {
        struct ask *ask = asks->slots[(*cursor)++];
        if (ask == NULL || ask->shard == 0) continue; /* meta has no term */
        const struct route_shard *route = route_shard_find(&cluster->route, ask->shard);
        if (route == NULL || route->term != ask->term) return ask_lose(asks, ask);
        if (route->node != ask->node && route->version != ask->version) return ask_lose(asks, ask);
    }
    return NULL;
}

enum status ask_wait(struct cluster *cluster, struct ask *ask) {
    while (ask->state == ASK_SENT) {
        if (waiter_wait(ask->waiter, WAIT_CLUSTER) == WAIT_CANCELLED) {
            ask_forget(cluster, ask);
            return STATUS_CANCELLED;
        }
    }
    return ask->state == ASK_ANSWERED ? STATUS_OK : STATUS_UNAVAILABLE;
}

enum status asks_wait(const struct ask *asks, uint32_t count, struct waiter *waiter,
                      uint32_t timeout_ms) {
    uint64_t deadline_before = waiter->deadline_us;
    uint64_t until_us = waiter->now_us + (uint64_t)timeout_ms * 1000;
    enum wait_result result = WAIT_WOKEN;
    waiter->deadline_us = MIN(deadline_before, until_us);
    for (uint32_t i = 0; i < count; i++)
        while (asks[i].state == ASK_SENT && result == WAIT_WOKEN && waiter->now_us < until_us)
            result = waiter_wait(waiter, WAIT_CLUSTER);
    waiter->deadline_us = deadline_before;
    return result == WAIT_CANCELLED ? STATUS_CANCELLED : STATUS_OK;
}

enum status ask_wait_until(struct cluster *cluster, struct ask *ask, uint64_t until_us) {
    struct waiter *waiter = ask->waiter;
    uint64_t deadline_before = waiter->deadline_us;
    enum wait_result result = WAIT_WOKEN;
    waiter->deadline_us = MIN(deadline_before, until_us);
    while (ask->state == ASK_SENT && result == WAIT_WOKEN && cluster->now_us < until_us)
        result = waiter_wait(waiter, WAIT_CLUSTER);
    waiter->deadline_us = deadline_before;
    if (ask->state == ASK_ANSWERED) return STATUS_OK;
    ask_forget(cluster, ask);
    return result == WAIT_CANCELLED ? STATUS_CANCELLED : STATUS_UNAVAILABLE;
}

enum status ask_status(const struct ask *ask) {
    CHECK(ask->state == ASK_ANSWERED);
    const struct message *answer = &ask->answer;
    switch (answer->header.kind) {
    case MESSAGE_ROWS: return (enum status)answer->rows.status;
    case MESSAGE_WRITTEN: return (enum status)answer->written.status;
    case MESSAGE_PREPARED: return (enum status)answer->prepared.status;
    case MESSAGE_DONE: return (enum status)answer->done.status;
    case MESSAGE_GIVEN: return (enum status)answer->given.status;
    case MESSAGE_DRAWN: return (enum status)answer->drawn.status;
    case MESSAGE_BRANCH_LIST: return (enum status)answer->branch_list.status;
    case MESSAGE_COUNTED: return (enum status)answer->counted.status;
    case MESSAGE_DDL_DONE: return (enum status)answer->ddl_done.status;
    case MESSAGE_DICTIONARY_USED: return (enum status)answer->dictionary_used.status;
    case MESSAGE_CONSULTED: return (enum status)answer->consulted.status;
    }
    return STATUS_OK;
}
