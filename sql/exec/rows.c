/* exec/rows.c: in-memory storage for the rows that operators keep or must restore later. */
#include "base/yielding_copy.h"
#include "sql/exec/execution.h"

#define ROWS_FIRST 16

void row_store_open(struct row_store *store, struct arena *arena, const uint32_t *slots,
                    uint32_t slot_count) {
    *store = (struct row_store){.arena = arena, .slots = slots, .slot_count = slot_count};
}

/* Doubles the store's capacity. One extra row at the end is scratch space for row_store_add. */
static void row_store_grow(struct row_store *store, struct waiter *waiter) {
    uint64_t capacity = MAX((uint64_t)ROWS_FIRST, store->capacity * 2);
    const size_t row_bytes = store->slot_count * sizeof(struct value);
    store->values =
        yielding_arena_grow(waiter, store->arena, slice_of(store->values, store->count * row_bytes),
                            (capacity + 1) * row_bytes);
    store->capacity = capacity;
}

void row_store_add(struct row_store *store, const struct value *slots, struct waiter *waiter) {
    if (store->count == store->capacity) row_store_grow(store, waiter);
    struct value *taken = store->values + store->capacity * store->slot_count;
    for (uint32_t i = 0; i < store->slot_count; i++) taken[i] = slots[store->slots[i]];
    values_copy_yielding(taken, store->slot_count,
                         store->values + store->count++ * store->slot_count, store->arena, waiter);
}

void row_store_load(const struct row_store *store, uint64_t row, struct value *slots) {
    CHECK(row < store->count);
    const struct value *values = store->values + row * store->slot_count;
    for (uint32_t i = 0; i < store->slot_count; i++) slots[store->slots[i]] = values[i];
}

void slot_image_open(struct slot_image *image, struct arena *arena, const struct plan_node *input) {
    *image = (struct slot_image){.slots = input->slots, .slot_count = input->slot_count};
    image->values = arena_array(arena, struct value, input->slot_count + 1);
}

void slot_image_take(struct slot_image *image, const struct value *slots) {
    for (uint32_t i = 0; i < image->slot_count; i++) image->values[i] = slots[image->slots[i]];
    image->is_taken = true;
}

void slot_image_restore(const struct slot_image *image, struct value *slots) {
    if (!image->is_taken) return;
    for (uint32_t i = 0; i < image->slot_count; i++) slots[image->slots[i]] = image->values[i];
}
