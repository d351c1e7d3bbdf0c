/* meter.c: a chunk source that counts the memory drawn through it. */
#include "base/meter.h"

/* Tells the meter's owner that the memory use has changed. The function is not inlined, so that
 * taking or returning a chunk usually needs no stack frame. */
__attribute__((noinline)) static void meter_report(struct meter *meter, enum meter_change change) {
    /* Round the reported memory up and add one more METER_STEP_BYTES, so that a statement that
     * allocates and frees a few chunks causes no further report to the owner. */
    meter->reported_bytes = (meter->used_bytes / METER_STEP_BYTES + 2) * METER_STEP_BYTES;
    if (meter->owner != NULL) meter->owner->on_change(meter->owner, change);
}

static void meter_add(struct meter *meter, size_t size) {
    meter->used_bytes += size;
    if (meter->used_bytes > meter->reported_bytes) meter_report(meter, METER_GREW);
}

static void meter_subtract(struct meter *meter, size_t size) {
    meter->used_bytes -= size;
    if (meter->reported_bytes - meter->used_bytes >= 3 * METER_STEP_BYTES)
        meter_report(meter, METER_SHRANK);
}

static void *meter_take(struct chunk_source *source, size_t size) {
    struct meter *meter = CONTAINER_OF(source, struct meter, source);
    meter_add(meter, size);
    return meter->parent->take(meter->parent, size);
}

static void meter_give(struct chunk_source *source, void *chunk, size_t size) {
    struct meter *meter = CONTAINER_OF(source, struct meter, source);
    meter_subtract(meter, size);
    meter->parent->give(meter->parent, chunk, size);
}

static void *meter_widen(struct chunk_source *source, void *chunk, size_t size, size_t new_size) {
    struct meter *meter = CONTAINER_OF(source, struct meter, source);
    if (meter->parent->widen == NULL) return NULL;
    void *wider = meter->parent->widen(meter->parent, chunk, size, new_size);
    if (wider != NULL) meter_add(meter, new_size - size);
    return wider;
}

void meter_open(struct meter *meter, struct chunk_source *parent) {
    *meter = (struct meter){
        .source = {.take = meter_take, .give = meter_give, .widen = meter_widen}, .parent = parent};
}

struct meter *meter_of(struct chunk_source *source) {
    return source->take == meter_take ? CONTAINER_OF(source, struct meter, source) : NULL;
}

bool meter_is_exhausted(struct chunk_source *source) {
    const struct meter *meter = meter_of(source);
    return meter != NULL && meter->is_exhausted;
}

bool meter_has_room(struct chunk_source *source, size_t size) {
    const struct meter *meter = meter_of(source);
    return meter == NULL || meter->owner == NULL || meter->owner->has_room(meter->owner, size);
}

void meter_await_room(struct chunk_source *source, struct waiter *waiter, size_t size) {
    const struct meter *meter = size < METER_LONG_BYTES ? NULL : meter_of(source);
    if (meter != NULL && meter->owner != NULL && meter->owner->await_room != NULL)
        meter->owner->await_room(meter->owner, waiter, size);
}

void meter_charge(struct chunk_source *source, size_t size) {
    struct meter *meter = meter_of(source);
    if (meter != NULL) meter_add(meter, size);
}

void meter_refund(struct chunk_source *source, size_t size) {
    struct meter *meter = meter_of(source);
    if (meter == NULL) return;
    CHECK(size <= meter->used_bytes);
    meter_subtract(meter, size);
}

void meter_move_arena(struct arena *arena, struct chunk_source *to) {
    if (arena->source == to) return;
    meter_refund(arena->source, arena->used_bytes);
    meter_charge(to, arena->used_bytes);
    arena->source = to;
}
