/* ring.c: how do bytes pass through memory that another process can write?
 *
 *   | writer's post | reader's post | bytes ...          |    post: | position, checksum | awake |
 *                                      ^reader   ^writer
 *
 *   (RING-1) An end believes nothing but its own struct ring. The other's post is loaded once a
 *       call and checked; bytes are copied out before anybody looks at them.
 *   (RING-2) With its position the writer posts the CRC-32C of the whole stream so far. Checksums
 *       of single messages would not do: what is left from the lap before has good ones.
 *   (RING-3) No wake-up is lost: one end says that it sleeps and then looks, the other moves and
 *       then looks whether it sleeps, all in one total order. So one of them sees the other.
 *   (RING-4) Whatever is not AWAKE means asleep: damage there costs a wake-up too many.
 */
#include "io/ring.h"

#include <stdatomic.h>

#include "base/codec/crc32c.h"

#define AWAKE 0x6b617761u

/* Two cache lines: processors fetch them in pairs. */
struct ring_post {
    _Alignas(128) _Atomic uint64_t mark; /* checksum << 32 | position */
    _Atomic uint32_t awake;
};
static_assert(2 * sizeof(struct ring_post) == RING_HEAD_BYTES, "shared format");
static_assert(ATOMIC_LLONG_LOCK_FREE == 2, "a lock would be of one process");

void ring_open(struct ring *ring, enum ring_role role, void *memory, uint32_t capacity) {
    CHECK(capacity > 0 && (capacity & (capacity - 1)) == 0);
    struct ring_post *posts = memory;
    *ring = (struct ring){.own = &posts[role],
                          .other = &posts[1 - role],
                          .bytes = (uint8_t *)memory + RING_HEAD_BYTES,
                          .role = role,
                          .capacity = capacity};
}

/* How many bytes this end may move, by the other's mark; above the capacity: that is none. */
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
    if (room > ring->capacity) return STATUS_CORRUPT; /* RING-1 */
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
    if (size > ring->capacity) return STATUS_CORRUPT; /* RING-1 */
    uint32_t at = ring->position & (ring->capacity - 1), first = MIN(size, ring->capacity - at);
    memcpy(memory, ring->bytes + at, first);
    memcpy(memory + first, ring->bytes, size - first);
    uint32_t checksum = crc32c(ring->checksum, slice_of(memory, size));
    if (checksum != mark >> 32) return STATUS_CORRUPT; /* RING-2 */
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

bool ring_may_sleep(struct ring *ring) { /* RING-3 */
    atomic_store(&ring->own->awake, 0);
    return !ring_is_ready(ring);
}

void ring_stay_awake(struct ring *ring) {
    atomic_store_explicit(&ring->own->awake, AWAKE, memory_order_relaxed);
}

bool ring_must_wake(struct ring *ring) { /* RING-3, RING-4 */
    return atomic_load(&ring->other->awake) != AWAKE &&
           atomic_exchange(&ring->other->awake, AWAKE) != AWAKE;
}
