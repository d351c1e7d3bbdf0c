#include "base/external_sort.h"

#include <criterion/criterion.h>

#include "tests/unit/base/chunks.h"
#include "tests/unit/sql/spill_memory.h"

#define MEMORY_BYTES (32 * KIB)

struct world {
    struct chunks chunks;
    struct arena arena;
    struct spill_memory spills;
    struct external_sort *sort;
    size_t peak_bytes;
    uint64_t added_bytes;
};

static void world_open(struct world *world, struct spill_files *files) {
    *world = (struct world){.chunks = chunks_open()};
    arena_open(&world->arena, &world->chunks.source, 0);
    spill_memory_open(&world->spills);
    world->sort = external_sort_open(&(struct external_sort_options){
        .arena = &world->arena, .files = files, .memory_bytes = MEMORY_BYTES, .fan_in = 4});
}

static void world_close(struct world *world) {
    external_sort_close(world->sort);
    cr_assert_eq(world->spills.open_count, 0);
    arena_close(&world->arena);
}

/* Keys repeat, and are empty, shorter than an abbreviated key, or differ only after it. */
static struct slice key_of(uint32_t number, uint8_t *bytes) {
    const uint32_t drawn = number * 7919 % 1009;
    memset(bytes, 0, 12);
    bytes[0] = (uint8_t)(drawn % 3);
    store_le32(bytes + 8, drawn);
    return slice_of(bytes, drawn % 13);
}

static enum status add_records(struct world *world, uint32_t count, size_t long_bytes) {
    static uint8_t value[2 * SPILL_PIECE_BYTES_MAX];
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        uint8_t key[12];
        const size_t size = i % 1000 == 500 ? long_bytes : 8 + i % 40;
        store_le32(value, i);
        store_le32(value + size - 4, i);
        const struct sort_record record = {key_of(i, key), slice_of(value, size)};
        status = external_sort_add(world->sort, record);
        world->added_bytes += 8 + record.key.size + size;
        world->peak_bytes = MAX(world->peak_bytes, world->arena.used_bytes);
    }
    return status;
}

static void expect_sorted(struct world *world, uint32_t count) {
    struct sort_record record;
    for (uint32_t i = 0, previous = 0; i < count; i++) {
        uint8_t key[12], previous_key[12];
        CHECK(external_sort_next(world->sort, &record) == STATUS_OK);
        const uint32_t number = load_le32(record.value.data);
        CHECK(number == load_le32(record.value.data + record.value.size - 4));
        CHECK(slice_equal(record.key, key_of(number, key)));
        const int order = slice_compare(key_of(previous, previous_key), record.key);
        CHECK(i == 0 || order < 0 || (order == 0 && previous < number));
        previous = number;
    }
    cr_assert_eq(external_sort_next(world->sort, &record), STATUS_END);
    cr_assert_eq(external_sort_next(world->sort, &record), STATUS_END);
}

Test(external_sort, the_sort_is_correct_and_stable_at_any_size) {
    for (uint32_t count = 0; count < 40000; count += 1 + count / 3) {
        struct world world;
        world_open(&world, &world.spills.files);
        cr_assert_eq(add_records(&world, count, 8), STATUS_OK);
        expect_sorted(&world, count);
        cr_assert_leq(world.peak_bytes, 2 * MEMORY_BYTES);
        /* There are fewer than 4^4 runs, and each level writes a record once. */
        cr_assert_leq(world.spills.bytes_written, 4 * world.added_bytes);
        cr_assert_leq(world.spills.open_count_max, 4);
        world_close(&world);
    }
}

Test(external_sort, a_record_may_exceed_memory) {
    struct world world;
    world_open(&world, &world.spills.files);
    cr_assert_eq(add_records(&world, 3000, SPILL_PIECE_BYTES_MAX + 77), STATUS_OK);
    expect_sorted(&world, 3000);
    world_close(&world);
}

Test(external_sort, a_sort_without_room_fails) {
    struct world world;
    world_open(&world, NULL);
    cr_assert_eq(add_records(&world, 3000, 8), STATUS_FULL);
    world_close(&world);
    for (uint64_t bytes_max = 1; bytes_max < 200000; bytes_max += 9973) {
        world_open(&world, &world.spills.files);
        world.spills.bytes_max = bytes_max;
        cr_assert_eq(add_records(&world, 10000, 8), STATUS_FULL);
        world_close(&world);
    }
}
