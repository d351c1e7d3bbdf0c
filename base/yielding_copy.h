/* base/yielding_copy.h: bytes that may be a gibibyte long, copied and compared while others run.
 *
 * Who calls these owns the bytes, or holds them: anybody may run in between (WAIT-6). What is no
 * longer than a piece costs what memcpy does. Without a waiter (NULL) nobody is let in.
 */
#ifndef BASE_YIELDING_COPY_H
#define BASE_YIELDING_COPY_H

#include "base/arena.h"

struct waiter;

#define YIELDING_COPY_CHUNK_BYTES ((size_t)1 << 20) /* of one turn */

void yielding_copy(struct waiter *waiter, uint8_t *to, struct slice from);
/* As arena_copy. */
struct slice yielding_arena_copy(struct waiter *waiter, struct arena *arena, struct slice bytes);
/* As buffer_reserve and buffer_append; what is there moves a piece at a time, too. */
void yielding_reserve(struct waiter *waiter, struct buffer *buffer, size_t more);
void yielding_append(struct waiter *waiter, struct buffer *buffer, struct slice bytes);
/* As slice_equal. */
bool yielding_equal(struct waiter *waiter, struct slice a, struct slice b);

#endif
