/* lengthy.c: how is a long value moved without keeping a daemon's other sessions waiting?
 *
 * A piece a turn. The work cannot end in the middle, so a KILL is met behind it.
 */
#include "base/lengthy.h"

#include "base/wait.h"

#define SPARE_SHARE 64 /* behind a long value: short ones do not move it again */

void lengthy_copy(struct waiter *waiter, uint8_t *to, struct slice from) {
    for (size_t at = 0; at < from.size; at += LENGTHY_PIECE_BYTES) {
        if (at > 0) waiter_pass(waiter);
        memcpy(to + at, from.data + at, MIN(LENGTHY_PIECE_BYTES, from.size - at));
    }
}

struct slice lengthy_keep(struct waiter *waiter, struct arena *arena, struct slice bytes) {
    uint8_t *copy = arena_alloc(arena, bytes.size);
    lengthy_copy(waiter, copy, bytes);
    return slice_of(copy, bytes.size);
}

void lengthy_reserve(struct waiter *waiter, struct buffer *buffer, size_t more) {
    if (buffer->size + more <= LENGTHY_PIECE_BYTES || more <= buffer->capacity - buffer->size) {
        buffer_reserve(buffer, more);
        return;
    }
    size_t needed = buffer->size + more;
    struct buffer moved = buffer_of(buffer->arena);
    buffer_reserve(&moved, MAX(needed + needed / SPARE_SHARE, 2 * buffer->capacity));
    lengthy_copy(waiter, moved.data, buffer_slice(buffer));
    moved.size = buffer->size;
    *buffer = moved;
}

void lengthy_append(struct waiter *waiter, struct buffer *buffer, struct slice bytes) {
    if (bytes.size == 0) return;
    lengthy_reserve(waiter, buffer, bytes.size);
    lengthy_copy(waiter, buffer->data + buffer->size, bytes);
    buffer->size += bytes.size;
}

bool lengthy_equal(struct waiter *waiter, struct slice a, struct slice b) {
    if (a.size != b.size) return false;
    for (size_t at = 0; at < a.size; at += LENGTHY_PIECE_BYTES) {
        if (at > 0) waiter_pass(waiter);
        size_t size = MIN(LENGTHY_PIECE_BYTES, a.size - at);
        if (memcmp(a.data + at, b.data + at, size) != 0) return false;
    }
    return true;
}
