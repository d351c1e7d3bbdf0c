/* base/meter.h: a chunk source that counts the memory drawn through it.
 *
 *   arenas, maps, buffers --take--> meter --take--> parent source
 *                                     '--on_change--> owner, which knows the limits
 *
 * A connection draws all of its memory through one meter, as a PostgreSQL backend draws it through
 * its top memory context, so new code is counted without knowing of the meter.
 *
 *   (METER-1) A meter never refuses a chunk, because arena_alloc cannot fail (ARENA-1). The owner
 *       marks the meter as exhausted instead, and stops the work that uses it.
 *   (METER-2) The owner hears of changes in steps of METER_STEP_BYTES. A short statement therefore
 *       pays only an addition and a comparison for each chunk.
 */
#ifndef BASE_METER_H
#define BASE_METER_H

#include "base/arena.h"

#define METER_STEP_BYTES ((size_t)32768)
/* A value of this size waits in meter_await_room. */
#define METER_LONG_BYTES ((size_t)256 << 10)

struct waiter;

enum meter_change { METER_GREW, METER_SHRANK };

struct meter_owner {
    /* Called after reported_bytes has changed. It may set is_exhausted and source.is_short. */
    void (*on_change)(struct meter_owner *owner, enum meter_change change);
    /* Returns whether `size` more bytes stay within the limits. */
    bool (*has_room)(struct meter_owner *owner, size_t size);
    /* Carries out meter_await_room. It may be NULL. */
    void (*await_room)(struct meter_owner *owner, struct waiter *waiter, size_t size);
};

struct meter {
    struct chunk_source source;
    struct chunk_source *parent;
    struct meter_owner *owner; /* NULL: the meter has no limit. */
    size_t used_bytes;
    /* The memory use that was last reported to the owner. It is at least used_bytes, and exceeds it
     * by less than 3 * METER_STEP_BYTES (METER-2). */
    size_t reported_bytes;
    /* The limit is exceeded, so any arena that takes another chunk is marked as over its budget.
     * This implies source.is_short. */
    bool is_exhausted;
    /* Memory is so short that caches keep only their minimum. */
    bool is_scarce;
};

/* A meter holds nothing of its own, so it needs no closing. */
void meter_open(struct meter *meter, struct chunk_source *parent);
/* Returns the meter whose source this is, or NULL for any other source. */
struct meter *meter_of(struct chunk_source *source);

/* These functions accept any chunk source. A source that is not a meter counts no memory and always
 * has room. */

bool meter_is_exhausted(struct chunk_source *source);
bool meter_has_room(struct chunk_source *source, size_t size);
/* Announces a value of `size` bytes, and may suspend the fiber until other work has left room for
 * its copies (M7). It promises no room. The waiter may be NULL. */
void meter_await_room(struct chunk_source *source, struct waiter *waiter, size_t size);
/* Counts memory that was allocated elsewhere, for instance by a library. */
void meter_charge(struct chunk_source *source, size_t size);
void meter_refund(struct chunk_source *source, size_t size);
/* Hands the arena over to another source, with the charge for its chunks. Each of the two sources
 * is either the source that the chunks came from, or a meter directly above that one. */
void meter_move_arena(struct arena *arena, struct chunk_source *to);

#endif
