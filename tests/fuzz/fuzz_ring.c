/* fuzz_ring.c: fuzzes the shared-memory ring against a peer that overwrites it between any two
 * calls. Neither end may access memory outside the ring, or read anything but the written stream.
 *
 * Data with a correct checksum counts as written, so the fuzzer must not be able to search for a
 * checksum. It therefore overwrites the ring only with random bytes that it cannot steer, or with a
 * copy of another part of the ring.
 */
#include <stdlib.h>

#include "base/random.h"
#include "io/ring.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { CAPACITY = 128, MEMORY_BYTES = RING_HEAD_BYTES + CAPACITY };

struct world {
    uint8_t *memory;
    struct ring writer, reader;
    size_t written, read;
    struct random random;
    bool is_damaged;
};

static uint8_t stream_byte(size_t at) { return (uint8_t)(1 + at % 251); }

static enum status write_some(struct world *world, uint8_t count) {
    uint8_t bytes[UINT8_MAX];
    size_t size;
    for (size_t i = 0; i < count; i++) bytes[i] = stream_byte(world->written + i);
    enum status status = ring_write(&world->writer, slice_of(bytes, count), &size);
    CHECK(size <= count);
    world->written += size;
    return status;
}

static enum status read_all(struct world *world) {
    uint8_t bytes[CAPACITY];
    size_t size;
    bool is_ready = ring_is_ready(&world->reader);
    enum status status = ring_read(&world->reader, bytes, &size);
    CHECK(is_ready == (status != STATUS_BUSY));
    for (size_t i = 0; i < size; i++) CHECK(bytes[i] == stream_byte(world->read + i));
    world->read += size;
    CHECK(world->is_damaged ? world->read <= world->written : world->read == world->written);
    return status;
}

static void damage(struct world *world, struct reader *input) {
    size_t to = reader_u16(input) % MEMORY_BYTES, from = reader_u16(input);
    size_t size = reader_u8(input);
    world->is_damaged = true;
    if (from < MEMORY_BYTES)
        memmove(world->memory + to, world->memory + from, MIN(size, MEMORY_BYTES - MAX(to, from)));
    else
        world->memory[to] = (uint8_t)random_u64(&world->random);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct world world = {.memory = memset(aligned_alloc(128, MEMORY_BYTES), 0, MEMORY_BYTES)};
    struct reader input = reader_of(slice_of(data, size));
    enum status status = STATUS_OK;
    random_open(&world.random, size);
    ring_open(&world.writer, RING_WRITER, world.memory, CAPACITY);
    ring_open(&world.reader, RING_READER, world.memory, CAPACITY);
    while (reader_left(&input) > 0 && !input.failed && status != STATUS_CORRUPT) {
        switch (reader_u8(&input) % 3) {
        case 0: status = write_some(&world, reader_u8(&input)); break;
        case 1: status = read_all(&world); break;
        case 2: damage(&world, &input); break;
        }
    }
    CHECK(world.is_damaged || status != STATUS_CORRUPT);
    free(world.memory);
    return 0;
}
