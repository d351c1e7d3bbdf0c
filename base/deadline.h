/* base/deadline.h: a priority queue of timers.
 *
 * A deadline is embedded in the object that it belongs to, and records its own position in the
 * heap. Rearming and disarming therefore take O(log n) steps without a search. Deadlines with equal
 * times expire in the order in which they were armed.
 */
#ifndef BASE_DEADLINE_H
#define BASE_DEADLINE_H

#include "base/arena.h"

#define DEADLINE_NEVER UINT64_MAX

/* A zeroed deadline is not armed. An armed one must not be moved or freed. */
struct deadline {
    uint64_t at_us;
    uint64_t order; /* A sequence number that breaks ties between equal times. */
    uint32_t place; /* The position in the heap, from 1, or 0 if not armed. */
};

struct deadline_heap {
    struct chunk_source *source;
    struct deadline **entries; /* Element 0 is unused. */
    uint32_t count, capacity;
    uint64_t order_next;
};

void deadline_open(struct deadline_heap *heap, struct chunk_source *source);
/* Frees the heap. It does not touch the armed deadlines, because their owners may already be freed.
 */
void deadline_close(struct deadline_heap *heap);

static inline bool deadline_is_armed(const struct deadline *deadline) {
    return deadline->place != 0;
}
/* Arms the deadline, or changes its time if it is armed already. */
void deadline_arm(struct deadline_heap *heap, struct deadline *deadline, uint64_t at_us);
/* Does nothing if the deadline is not armed. */
void deadline_disarm(struct deadline_heap *heap, struct deadline *deadline);
/* Returns the time of the earliest deadline, or DEADLINE_NEVER if none is armed. */
static inline uint64_t deadline_earliest_us(const struct deadline_heap *heap) {
    return heap->count == 0 ? DEADLINE_NEVER : heap->entries[1]->at_us;
}
/* Disarms and returns the earliest deadline if its time is at or before now_us. Otherwise returns
 * NULL. */
struct deadline *deadline_pop(struct deadline_heap *heap, uint64_t now_us);

/* Unlike the macro MIN, this evaluates each argument once. */
static inline uint64_t deadline_min(uint64_t a_us, uint64_t b_us) { return MIN(a_us, b_us); }

#endif
