/* io/ring.h: a single-producer, single-consumer byte queue in shared memory.
 *
 * It needs no lock and no system call (Lamport, "Specifying Concurrent Program Modules", ACM TOPLAS
 * 5(2), 1983). The other end may be a faulty process that writes anywhere in the memory. A read
 * then returns either the bytes that were written or STATUS_CORRUPT, and no access leaves the ring.
 *
 * The ring itself never wakes a thread. It only tells the caller when a wakeup is needed
 * (ring_may_sleep and ring_must_wake).
 */
#ifndef IO_RING_H
#define IO_RING_H

#include "base/bytes.h"
#include "base/status.h"

#define RING_HEAD_BYTES 256

enum ring_role { RING_WRITER, RING_READER };

/* One end of a ring. This struct is in private memory. */
struct ring {
    struct ring_control *own, *other;
    uint8_t *bytes;
    enum ring_role role;
    uint32_t capacity;
    uint32_t position; /* The number of bytes that this end has written or read, modulo 2^32. */
    uint32_t checksum; /* The CRC-32C of all those bytes. */
};

/* Opens one end. `capacity` is a power of two. `memory` has RING_HEAD_BYTES + capacity bytes, is
 * aligned to 128, and is zeroed before the first end opens it. */
void ring_open(struct ring *ring, enum ring_role role, void *memory, uint32_t capacity);
/* Writes as many bytes as fit, and stores their number in *size_out. Returns STATUS_BUSY if the
 * ring is full, and STATUS_CORRUPT if it is damaged. */
MUST_USE enum status ring_write(struct ring *ring, struct slice bytes, size_t *size_out);
/* Reads all available bytes into `memory`, which must hold the ring's capacity. Returns STATUS_BUSY
 * if the ring is empty, and STATUS_CORRUPT if it is damaged. */
MUST_USE enum status ring_read(struct ring *ring, uint8_t *memory, size_t *size_out);
/* Returns whether this end's read or write would return anything but STATUS_BUSY. */
bool ring_is_ready(const struct ring *ring);

/* Requests a wakeup for when this end becomes ready, which is also the initial state. Returns false
 * if it is ready already, and the caller must not sleep. */
bool ring_may_sleep(struct ring *ring);
/* Cancels the request for a wakeup, because this end polls the ring. */
void ring_stay_awake(struct ring *ring);
/* Returns whether the caller must wake the other end after a successful read or write. It returns
 * true only once for each request. */
bool ring_must_wake(struct ring *ring);

#endif
