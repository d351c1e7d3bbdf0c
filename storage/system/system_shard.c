/* system_shard.c: dispatches events to the six services of the system shard. The invariants are in
 * system_shard.h. */
#include "storage/system/system_shard.h"

#include "base/deadline.h"
#include "storage/system/private.h"

struct system_shard *system_shard_open(struct shard *shard) {
    struct system_shard *system = arena_new(&shard->store->store_arena, struct system_shard);
    struct chunk_source *source = system->source = shard->store->options.source;
    CHECK(shard->id == SHARD_SYSTEM);
    clock_open(&system->clock, source);
    sequence_open(&system->sequences, source);
    deadlock_open(system);
    named_locks_open(&system->named, source);
    return system;
}

void system_shard_close(struct system_shard *system) {
    if (system == NULL) return;
    horizon_close(system);
    deadlock_close(system);
    named_locks_close(&system->named);
    past_forget(&system->past, system->source);
    sequence_close(&system->sequences);
    clock_close(&system->clock);
}

/* ---- applying the log ---- */

void system_apply_counter(struct shard *shard, uint64_t reserved_below, uint64_t fence_count) {
    if (shard->system == NULL) return;
    clock_apply(&shard->system->clock, reserved_below, fence_count);
}

void system_apply_sequence(struct shard *shard, uint32_t table_id, uint64_t next_value) {
    if (shard->system == NULL) return;
    sequence_apply(shard, table_id, next_value);
}

void system_drop_sequence(struct shard *shard, uint32_t table_id) {
    if (shard->system == NULL) return;
    sequence_drop(shard, table_id);
}

enum status system_apply_named_lock(struct shard *shard, struct slice name, uint32_t incarnation,
                                    uint64_t owner) {
    if (shard->system == NULL) return STATUS_CORRUPT;
    return named_lock_apply(shard, name, (struct named_holder){incarnation, owner});
}

enum status system_apply_past(struct shard *shard, const struct record_past *record) {
    if (shard->system == NULL) return STATUS_CORRUPT;
    if (system_is_serving(shard)) past_on_applied(shard);
    return past_apply(&shard->system->past, record, shard->system->source);
}

enum status system_apply_past_item(struct shard *shard, const struct item_past *item) {
    if (shard->system == NULL) return STATUS_CORRUPT;
    shard->system->past.next_id = item->next_id;
    shard->system->past.erased = item->erased;
    return system_apply_past(shard, &(struct record_past){.serial = item->serial,
                                                          .points = item->points,
                                                          .changes = item->changes});
}

void system_items(const struct shard *shard, struct buffer *items) {
    if (shard->system == NULL) return;
    clock_item(&shard->system->clock, items);
    sequence_items(&shard->system->sequences, items);
    named_lock_items(&shard->system->named, items);
    past_items(&shard->system->past, items);
}

void system_forget(struct shard *shard) {
    if (shard->system == NULL) return;
    clock_forget(&shard->system->clock);
    sequence_forget(&shard->system->sequences);
    named_lock_forget(&shard->system->named);
    past_forget(&shard->system->past, shard->system->source);
}

/* ---- roles ---- */

uint64_t system_floor(struct shard *shard, struct effects *out) { return clock_floor(shard, out); }

uint64_t system_snapshot(struct shard *shard, struct effects *out) {
    return clock_snapshot(shard, out);
}

uint64_t system_fresh_timestamp(struct shard *shard, struct effects *out) {
    return clock_fresh(shard, out);
}

void system_before_drop(struct shard *shard, struct effects *out) { past_before_drop(shard, out); }

bool system_is_serving(const struct shard *shard) { return shard->system->clock.is_serving; }

void system_take_over(struct shard *shard, struct effects *out) {
    horizon_reset(shard->system);
    clock_take_over(shard, out);
}

void system_step_down(struct shard *shard, struct effects *out) {
    if (shard->system == NULL) return;
    clock_step_down(shard, out);
    sequence_step_down(shard, out);
    named_lock_step_down(shard, out);
    horizon_reset(shard->system);
    deadlock_reset(shard->system);
}

static void system_on_range(struct shard *shard, struct effects *out) {
    if (!system_is_serving(shard)) {
        clock_begin(shard);
        past_take_over(shard);
        system_on_configuration(shard, shard->store->configuration);
    }
    clock_serve_waiting(shard, out);
}

void system_on_confirmed(struct shard *shard, struct log_waiter *waiter, struct effects *out) {
    CHECK(shard->system != NULL);
    if (waiter->kind == WAITER_COUNTER)
        system_on_range(shard, out);
    else
        sequence_on_confirmed(shard, out);
}

/* ---- dispatch ---- */

static void system_on_edges(struct shard *shard, const struct message *message,
                            struct effects *out) {
    (void)out;
    deadlock_on_edges(shard, message);
}

#define CASE_HANDLE(number, NAME, name, REPLY, handler, ...)                                       \
    case MESSAGE_##NAME: handler(shard, message, out); return;
void system_on_message(struct shard *shard, const struct message *message, struct effects *out) {
    if (shard->system == NULL) {
        shard_refuse(shard, message, STATUS_WRONG_PRIMARY, out);
        return;
    }
    switch (message->header.kind) { SYSTEM_SHARD_MESSAGES(CASE_HANDLE) }
    UNREACHABLE();
}

void system_on_configuration(struct shard *shard,
                             const struct cluster_configuration *configuration) {
    if (shard->system == NULL) return;
    horizon_on_configuration(shard, configuration);
    if (system_is_serving(shard)) named_lock_on_configuration(shard);
}

void system_on_peer_open(struct shard *shard) {
    if (shard->system != NULL && system_is_serving(shard)) horizon_want_again(shard);
}

void system_on_daemon_gone(struct shard *shard, uint32_t incarnation) {
    if (shard->system == NULL) return;
    CHECK(incarnation != 0);
    named_lock_on_disconnect(&shard->system->named, incarnation);
}

void system_turn_end(struct shard *shard, struct effects *out) {
    if (shard->system != NULL) clock_serve_waiting(shard, out);
}

void system_on_deadline(struct shard *shard, struct effects *out) {
    if (shard->system == NULL || !system_is_serving(shard)) return;
    named_lock_on_deadline(shard, out);
    past_on_deadline(shard, out);
    if (shard->store->now_us >= shard->system->deadlock.due_us) deadlock_on_deadline(shard, out);
    if (shard->store->now_us >= shard->system->horizon.publish_us) horizon_publish(shard, out);
}

uint64_t system_deadline(const struct shard *shard) {
    if (shard->system == NULL || !system_is_serving(shard)) return UINT64_MAX;
    return deadline_min(
        deadline_min(shard->system->horizon.publish_us, shard->system->deadlock.due_us),
        deadline_min(named_lock_deadline(shard),
                     deadline_min(shard->system->past.due_us, shard->system->past.release_us)));
}
