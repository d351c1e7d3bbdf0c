/* schedule.c: tracks the active shards of a store and their deadlines. The invariants are in
 * schedule.h. */
#include "storage/node/schedule.h"

#include "storage/node/store_private.h"
#include "storage/txn/participant.h"

#define STEP_FREED 2 /* allocations that a step may free for each row of its work budget */

void schedule_open(struct schedule *schedule, struct chunk_source *source) {
    list_open(&schedule->active);
    list_open(&schedule->entered);
    deadline_open(&schedule->deadlines, source);
}

void schedule_close(struct schedule *schedule) { deadline_close(&schedule->deadlines); }

static void shard_activate(struct store *store, struct shard *shard) {
    if (list_holds(&shard->schedule.active)) return;
    list_push_last(&store->schedule.active, &shard->schedule.active);
    store->schedule.active_count++;
}

static void shard_deactivate(struct store *store, struct shard *shard) {
    if (!list_holds(&shard->schedule.active)) return;
    list_remove(&shard->schedule.active);
    store->schedule.active_count--;
}

void schedule_enter(struct store *store, struct shard *shard) {
    if (list_holds(&shard->schedule.entered)) return;
    shard_activate(store, shard);
    list_push_last(&store->schedule.entered, &shard->schedule.entered);
    store->common.step_rows = /* the active shards share the budget (SCHEDULE-3) */
        MAX(1u, store->common.options.step_rows / store->schedule.active_count);
    participant_begin_step(shard);
}

void schedule_enter_all(struct store *store) {
    for (uint32_t i = 0; i < store->shard_count; i++) shard_activate(store, store->shards[i]);
    for (uint32_t i = 0; i < store->shard_count; i++) schedule_enter(store, store->shards[i]);
}

/* Consumes a request for a callback at the end of the event loop's iteration. The requester is
 * unknown, so every shard that handled this event stays scheduled until then. */
static void schedule_take_turn_end_request(struct store *store) {
    if (!store->common.is_turn_end_wanted) return;
    store->common.is_turn_end_wanted = false;
    store->schedule.is_turn_end_due = true;
    LIST_EACH(link, &store->schedule.entered)
    CONTAINER_OF(link, struct shard, schedule.entered)->schedule.is_turn_end_owed = true;
}

void schedule_on_deadline(struct store *store, struct effects *out) {
    struct shard *due[SHARDS_MAX];
    uint32_t count = 0;
    for (struct deadline *deadline;
         (deadline = deadline_pop(&store->schedule.deadlines, store->common.now_us)) != NULL;) {
        due[count] = CONTAINER_OF(deadline, struct shard, schedule.deadline);
        shard_activate(store, due[count++]);
    }
    for (uint32_t i = 0; i < count; i++) {
        schedule_enter(store, due[i]);
        shard_on_deadline(due[i], out);
    }
}

void schedule_turn_end(struct store *store, struct effects *out) {
    schedule_take_turn_end_request(store);
    store->schedule.is_turn_end_due = false;
    LIST_EACH(link, &store->schedule.active) {
        struct shard *shard = SCHEDULE_SHARD(link);
        schedule_enter(store, shard);
        shard_turn_end(shard, out);
        shard->schedule.is_turn_end_owed = store->common.is_turn_end_wanted;
        store->schedule.is_turn_end_due |= store->common.is_turn_end_wanted;
        store->common.is_turn_end_wanted = false;
    }
    store->common.has_appended = false;
}

static void shard_end_step(struct store *store, struct shard *shard) {
    struct shard_schedule *own = &shard->schedule;
    if (!fragments_step_end(shard->fragments, STEP_FREED * store->common.step_rows))
        own->is_turn_end_owed = store->schedule.is_turn_end_due = true;
    uint64_t at_us = shard_deadline(shard);
    if (at_us == DEADLINE_NEVER) {
        if (deadline_is_armed(&own->deadline))
            deadline_disarm(&store->schedule.deadlines, &own->deadline);
    } else if (!deadline_is_armed(&own->deadline) || own->deadline.at_us != at_us) {
        deadline_arm(&store->schedule.deadlines, &own->deadline, at_us);
    }
    /* A store's only shard stays active, because skipping it would save nothing. */
    if (store->shard_count > 1 && !own->is_turn_end_owed && shard_is_quiescent(shard))
        shard_deactivate(store, shard);
}

void schedule_end_step(struct store *store, struct effects *out) {
    struct schedule *schedule = &store->schedule;
    schedule_take_turn_end_request(store);
    for (struct list_link *link; (link = list_pop_first(&schedule->entered)) != NULL;)
        shard_end_step(store, CONTAINER_OF(link, struct shard, schedule.entered));
    effects_deadline(out, schedule->is_turn_end_due ? store->common.now_us
                                                    : deadline_earliest_us(&schedule->deadlines));
}
