/* yielding_copy.c: copies and comparisons in chunks, with a yield after each chunk.
 *
 * A copy cannot be abandoned halfway, so a KILL takes effect only after it.
 */
#include "base/yielding_copy.h"

#include "base/wait.h"

/* A grown buffer gets 1/64 extra, so that short appends after a long one do not move it again. */
#define SPARE_DIVISOR 64
#define FREE_WORK     256 /* The cost of freeing a chunk of an arena (WAIT-7). */

void yielding_copy(struct waiter *waiter, uint8_t *to, struct slice from) {
    for (size_t at = 0; at < from.size; at += YIELDING_COPY_CHUNK_BYTES) {
        if (at > 0) waiter_yield(waiter);
        memcpy(to + at, from.data + at, MIN(YIELDING_COPY_CHUNK_BYTES, from.size - at));
    }
}

struct slice yielding_arena_copy(struct waiter *waiter, struct arena *arena, struct slice bytes) {
    uint8_t *copy = arena_alloc(arena, bytes.size);
    yielding_copy(waiter, copy, bytes);
    return slice_of(copy, bytes.size);
}

void *yielding_arena_grow(struct waiter *waiter, struct arena *arena, struct slice bytes,
                          size_t size) {
    uint8_t *larger = arena_alloc(arena, size);
    yielding_copy(waiter, larger, bytes);
    return larger;
}

void yielding_arena_reset(struct waiter *waiter, struct arena *arena) {
    while (arena->used_bytes > YIELDING_COPY_CHUNK_BYTES) {
        arena_shed_chunk(arena);
        waiter_count(waiter, FREE_WORK);
    }
    arena_reset(arena);
}

void yielding_reserve(struct waiter *waiter, struct buffer *buffer, size_t more) {
    if (buffer->size + more <= YIELDING_COPY_CHUNK_BYTES ||
        more <= buffer->capacity - buffer->size) {
        buffer_reserve(buffer, more);
        return;
    }
    size_t needed = buffer->size + more;
    struct buffer moved = buffer_of(buffer->arena);
    buffer_reserve(&moved, MAX(needed + needed / SPARE_DIVISOR, 2 * buffer->capacity));
    yielding_copy(waiter, moved.data, buffer_slice(buffer));
    moved.size = buffer->size;
    *buffer = moved;
}

void yielding_append(struct waiter *waiter, struct buffer *buffer, struct slice bytes) {
    if (bytes.size == 0) return;
    yielding_reserve(waiter, buffer, bytes.size);
    yielding_copy(waiter, buffer->data + buffer->size, bytes);
    buffer->size += bytes.size;
}

bool yielding_equal(struct waiter *waiter, struct slice a, struct slice b) {
    if (a.size != b.size) return false;
    for (size_t at = 0; at < a.size; at += YIELDING_COPY_CHUNK_BYTES) {
        if (at > 0) waiter_yield(waiter);
        size_t size = MIN(YIELDING_COPY_CHUNK_BYTES, a.size - at);
        if (memcmp(a.data + at, b.data + at, size) != 0) return false;
    }
    return true;
}
