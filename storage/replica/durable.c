/* durable.c: the queue of messages that wait for a sync. The invariants are in durable.h.
 *
 * The queue is not sorted by position, because a message may concern an old record. It is searched
 * only when the durable position has advanced, which takes a sync.
 */
#include "storage/replica/durable.h"

#include "base/planted.h"
#include "storage/log/redo.h"
#include "storage/replica/replica.h"

#define DURABLE_HELD_MAX       65536
#define DURABLE_HELD_BYTES_MAX ((size_t)64 * MIB)

struct durable_held {
    struct list_link link;
    uint64_t position;
    enum answer_check check;
    struct message message;
    struct arena held_arena; /* holds the message's variable-size field, if it has one */
};

struct durable {
    struct pool pool;
    struct list held;
    size_t held_bytes;
    uint64_t searched; /* the sum of the positions `durable` and `copied` at the last search */
};

struct durable *durable_open(struct shard *shard) {
    struct durable *durable = arena_new(&shard->store->store_arena, struct durable);
    pool_open(&durable->pool, shard->store->options.source, sizeof(struct durable_held),
              DURABLE_HELD_MAX);
    list_open(&durable->held);
    return durable;
}

void durable_close(struct durable *durable) {
    LIST_EACH(link, &durable->held)
    arena_close(&CONTAINER_OF(link, struct durable_held, link)->held_arena);
    pool_abandon(&durable->pool);
}

bool durable_covers(const struct shard *shard, uint64_t position) {
    return position <= shard->replication->copied || PLANTED(TRUST_UNSYNCED);
}

/* DURABLE-5 */
static bool message_may_go(const struct shard *shard, const struct message *message,
                           uint64_t position) {
    if (durable_covers(shard, position)) return true;
    return position <= shard->replication->durable && message->header.kind == MESSAGE_OUTCOME &&
           message->outcome.state == OUTCOME_ABORTED;
}

static void sync_appended(struct shard *shard) {
    shard->replication->urgent = shard->log.appended;
    redo_sync_early(shard->store->redo, shard->id, shard->log.appended);
}

void durable_sync_early(struct shard *shard) {
    if (shard->configured.durability == DURABILITY_REPLICATED && !PLANTED(TRUST_UNSYNCED))
        sync_appended(shard);
}

void durable_expedite(struct shard *shard, uint64_t position) {
    if (position <= MAX(shard->replication->durable, shard->replication->urgent)) return;
    durable_sync_early(shard);
    store_want_turn_end(shard->store);
}

void durable_confirm_early(struct shard *shard) {
    if (shard->configured.durability == DURABILITY_SYNC || replica_is_alone(shard))
        sync_appended(shard);
}

void durable_hold_decision(struct shard *shard) {
    struct replication *replication = shard->replication;
    if (replication->durable >= replication->decision_last)
        replication->decision_first = shard->log.appended;
    replication->decision_last = shard->log.appended;
}

/* Copies the fields of variable size. Most kinds of message that wait here have only one. */
static void message_copy_list(struct message *message, struct arena *arena) {
    if (message->header.kind == MESSAGE_WRITTEN) {
        *message = *message_copy(arena, message);
        return;
    }
    struct slice *list = message_waits(message);
    if (message->header.kind == MESSAGE_RANGE_OWNERS_ENDED)
        list = &message->range_owners_ended.owners;
    if (message->header.kind == MESSAGE_INQUIRED) list = &message->inquired.participants;
    if (message->header.kind == MESSAGE_OUTCOME) list = &message->outcome.participants;
    if (message->header.kind == MESSAGE_BRANCH_LIST) list = &message->branch_list.list;
    if (list != NULL) *list = list->size == 0 ? SLICE_EMPTY : arena_copy(arena, *list);
}

static void durable_refuse(struct shard *shard, const struct message *message, enum status status,
                           struct effects *out) {
    /* A commit decision may be dropped, because the participant then asks for it (X4). */
    if (message->header.kind != MESSAGE_COMPLETE)
        leader_check_refuse(shard, &message->header, status, out);
}

void durable_send(struct shard *shard, const struct message *message, uint64_t position,
                  enum answer_check check, struct effects *out) {
    CHECK(shard_leads(shard) && position <= shard->log.appended);
    if (message_may_go(shard, message, position)) {
        leader_check_answer(shard, message, check, out);
        return;
    }
    /* A session waits for this reply, so it is worth a sync of its own. */
    if (message->header.kind == MESSAGE_OUTCOME) durable_expedite(shard, position);
    struct durable *durable = shard->durable;
    struct durable_held *held =
        durable->held_bytes < DURABLE_HELD_BYTES_MAX ? pool_take(&durable->pool) : NULL;
    if (held == NULL) {
        durable_refuse(shard, message, STATUS_BUSY, out);
        return;
    }
    held->position = position;
    held->check = check;
    held->message = *message;
    arena_open(&held->held_arena, shard->store->options.source, 0);
    message_copy_list(&held->message, &held->held_arena);
    durable->held_bytes += message_size(&held->message);
    list_push_last(&durable->held, &held->link);
}

static void durable_free_held(struct durable *durable, struct durable_held *held) {
    durable->held_bytes -= message_size(&held->message);
    list_remove(&held->link);
    arena_close(&held->held_arena);
    pool_give(&durable->pool, held);
}

void durable_send_covered(struct shard *shard, struct effects *out) {
    struct durable *durable = shard->durable;
    const uint64_t progress = shard->replication->durable + shard->replication->copied;
    if (durable->searched == progress) return;
    durable->searched = progress;
    LIST_EACH(link, &durable->held) {
        struct durable_held *held = CONTAINER_OF(link, struct durable_held, link);
        if (!message_may_go(shard, &held->message, held->position)) continue;
        message_copy_list(&held->message, out->arena);
        leader_check_answer(shard, &held->message, held->check, out);
        durable_free_held(durable, held);
    }
}

void durable_step_down(struct shard *shard, struct effects *out) {
    struct durable *durable = shard->durable;
    LIST_EACH(link, &durable->held) {
        struct durable_held *held = CONTAINER_OF(link, struct durable_held, link);
        durable_refuse(shard, &held->message, STATUS_WRONG_PRIMARY, out);
        durable_free_held(durable, held);
    }
    durable->searched = 0;
}
