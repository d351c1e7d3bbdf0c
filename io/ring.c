/* ring.c: a shared-memory ring buffer that does not trust the other process.
 *
 *     memory:          | writer's control block | reader's control block | data ... |
 *     control block:   | position, checksum | awake |
 *
 *   (RING-1) Each end trusts only its private struct ring. It loads the other end's position once
 *       for each call and validates it. Data is copied out of the ring before it is checked or
 *       used.
 *   (RING-2) The writer publishes its position together with the CRC-32C of the whole stream so
 *       far. Checksums of single messages would not be enough, because stale messages from the
 *       previous lap have valid ones.
 *   (RING-3) No wakeup is lost. One end announces that it sleeps and then checks the ring. The
 *       other end advances and then checks for that announcement. These accesses are sequentially
 *       consistent, so at least one end sees the other's write.
 *   (RING-4) Any value other than AWAKE means that the end sleeps, so corruption of that word
 *       causes only a spurious wakeup.
 */
#include "io/ring.h"

#include <stdatomic.h>

#include "base/codec/crc32c.h"

#define AWAKE 0x6b617761u

/* The control block that one end publishes. It takes two cache lines to avoid false sharing,
 * because processors prefetch lines in pairs. */
struct ring_control {
    _Alignas(128) _Atomic uint64_t mark; /* checksum << 32 | position */
    _Atomic uint32_t awake;
};
static_assert(2 * sizeof(struct ring_control) == RING_HEAD_BYTES, "shared format");
static_assert(ATOMIC_LLONG_LOCK_FREE == 2, "atomics in shared memory must be lock-free");

void ring_open(struct ring *ring, enum ring_role role, void *memory, uint32_t capacity) {
    CHECK(capacity > 0 && (capacity & (capacity - 1)) == 0);
    struct ring_control *controls = memory;
    *ring = (struct ring){.own = &controls[role],
                          .other = &controls[1 - role],
                          .bytes = (uint8_t *)memory + RING_HEAD_BYTES,
                          .role = role,
                          .capacity = capacity};
}

/* Returns how many bytes this end may read or write, given the other end's published word. A result
 * above the capacity means that the word is corrupt. */
static uint32_t ring_span(const struct ring *ring, uint64_t mark) {
    return (uint32_t)mark - ring->position + (ring->role == RING_WRITER ? ring->capacity : 0);
}

static void ring_advance(struct ring *ring, uint32_t size, uint32_t checksum) {
    ring->position += size;
    ring->checksum = checksum;
    atomic_store(&ring->own->mark, (uint64_t)checksum << 32 | ring->position);
}

enum status ring_write(struct ring *ring, struct slice bytes, size_t *size_out) {
    CHECK(ring->role == RING_WRITER);
    *size_out = 0;
    uint32_t room = ring_span(ring, atomic_load(&ring->other->mark));
    /* The reader's position is invalid (RING-1). */
    if (room > ring->capacity) return STATUS_CORRUPT;
    if (room == 0) return STATUS_BUSY;
    uint32_t size = (uint32_t)MIN(bytes.size, (size_t)room);
    uint32_t at = ring->position & (ring->capacity - 1), first = MIN(size, ring->capacity - at);
    memcpy(ring->bytes + at, bytes.data, first);
    memcpy(ring->bytes, bytes.data + first, size - first);
    ring_advance(ring, size, crc32c(ring->checksum, slice_of(bytes.data, size)));
    *size_out = size;
    return STATUS_OK;
}

enum status ring_read(struct ring *ring, uint8_t *memory, size_t *size_out) {
    CHECK(ring->role == RING_READER);
    *size_out = 0;
    uint64_t mark = atomic_load(&ring->other->mark);
    uint32_t size = ring_span(ring, mark);
    /* The writer's position is invalid (RING-1). */
    if (size > ring->capacity) return STATUS_CORRUPT;
    uint32_t at = ring->position & (ring->capacity - 1), first = MIN(size, ring->capacity - at);
    memcpy(memory, ring->bytes + at, first);
    memcpy(memory + first, ring->bytes, size - first);
    uint32_t checksum = crc32c(ring->checksum, slice_of(memory, size));
    if (checksum != mark >> 32) return STATUS_CORRUPT; /* The data is stale or damaged (RING-2). */
    if (size == 0) return STATUS_BUSY;
    ring_advance(ring, size, checksum);
    *size_out = size;
    return STATUS_OK;
}

bool ring_is_ready(const struct ring *ring) {
    uint64_t mark = atomic_load(&ring->other->mark);
    return ring_span(ring, mark) != 0 ||
           (ring->role == RING_READER && mark >> 32 != ring->checksum);
}

/* Announce the sleep before checking the ring, so that no wakeup is lost (RING-3). */
bool ring_may_sleep(struct ring *ring) {
    atomic_store(&ring->own->awake, 0);
    return !ring_is_ready(ring);
}

void ring_stay_awake(struct ring *ring) {
    atomic_store_explicit(&ring->own->awake, AWAKE, memory_order_relaxed);
}

/* The caller has published its new position before this reads the other end's sleep flag, so no
 * wakeup is lost (RING-3). A corrupt flag counts as asleep (RING-4). */
bool ring_must_wake(struct ring *ring) {
    return atomic_load(&ring->other->awake) != AWAKE &&
           atomic_exchange(&ring->other->awake, AWAKE) != AWAKE;
}
