/* base/yielding_copy.h: copying and comparing values of up to 1 GiB without blocking other fibers.
 *
 * These functions yield after each chunk (WAIT-6), so the caller must ensure that no other fiber
 * changes or frees the bytes. A value of at most one chunk costs the same as memcpy. With a NULL
 * waiter they never yield.
 */
#ifndef BASE_YIELDING_COPY_H
#define BASE_YIELDING_COPY_H

#include "base/arena.h"

struct waiter;

#define YIELDING_COPY_CHUNK_BYTES ((size_t)1 << 17) /* The bytes between two yields. */

void yielding_copy(struct waiter *waiter, uint8_t *to, struct slice from);
/* Works like arena_copy, but yields. */
struct slice yielding_arena_copy(struct waiter *waiter, struct arena *arena, struct slice bytes);
/* Returns `size` new bytes that begin with a copy of `bytes`. The rest is not initialized. */
void *yielding_arena_grow(struct waiter *waiter, struct arena *arena, struct slice bytes,
                          size_t size);
/* Works like arena_reset, but yields. */
void yielding_arena_reset(struct waiter *waiter, struct arena *arena);
/* These work like buffer_reserve and buffer_append. They also yield while they move the existing
 * contents to a larger allocation. */
void yielding_reserve(struct waiter *waiter, struct buffer *buffer, size_t more);
void yielding_append(struct waiter *waiter, struct buffer *buffer, struct slice bytes);
/* Works like slice_equal, but yields. */
bool yielding_equal(struct waiter *waiter, struct slice a, struct slice b);

#endif
