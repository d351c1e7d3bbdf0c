/* io/ring.h: a stream of bytes from one thread to another, through memory that both have.
 *
 * One writer, one reader, no lock and no system call (Lamport, "Specifying concurrent program
 * modules", 1983). The other end may be another process, which may do anything to the memory: what
 * is read is what was written, or CORRUPT, and no access leaves the ring.
 *
 * A ring wakes nobody, it only says when that is needed: see ring_may_sleep.
 */
#ifndef IO_RING_H
#define IO_RING_H

#include "base/bytes.h"
#include "base/status.h"

#define RING_HEAD_BYTES 256

enum ring_role { RING_WRITER, RING_READER };

/* One end, in memory of its own. */
struct ring {
    struct ring_post *own, *other;
    uint8_t *bytes;
    enum ring_role role;
    uint32_t capacity;
    uint32_t position; /* bytes that have passed this end, modulo 2^32 */
    uint32_t checksum; /* of all of them */
};

/* `memory`: RING_HEAD_BYTES + capacity, aligned to 128, zeros before the first end is opened.
 * `capacity`: bytes, a power of two. */
void ring_open(struct ring *ring, enum ring_role role, void *memory, uint32_t capacity);
/* OK: the first *size_out were taken. BUSY: it is full. CORRUPT. */
MUST_USE enum status ring_write(struct ring *ring, struct slice bytes, size_t *size_out);
/* All that is there; `memory` has room for the capacity. BUSY: it is empty. CORRUPT. */
MUST_USE enum status ring_read(struct ring *ring, uint8_t *memory, size_t *size_out);
/* Whether this end's read or write would say anything but BUSY. */
bool ring_is_ready(const struct ring *ring);

/* Asks to be woken when this end becomes ready, as a new end does. False: it is ready now. */
bool ring_may_sleep(struct ring *ring);
/* Takes that back: this end looks for itself. */
void ring_stay_awake(struct ring *ring);
/* After a read or write that was OK: whether the other end has to be woken. True once a sleep. */
bool ring_must_wake(struct ring *ring);

#endif
