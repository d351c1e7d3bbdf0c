/* test_memory.c: tests the row allocator's size classes, alignment, reserve and reuse of holes. */
#include <criterion/criterion.h>

#include "base/sanitize.h"
#include "storage/rows/memory_compact.h"
#include "tests/unit/storage/test_region.h"

static uint32_t take(struct memory *memory, size_t size) {
    uint32_t handle;
    enum status status = memory_take(memory, size, MEMORY_GROW, &handle);
    cr_assert_eq(status, STATUS_OK);
    return handle;
}

Test(memory, a_class_wastes_less_than_a_third_and_fits) {
    for (size_t size = 1; size <= 16384; size++) {
        size_t bytes = memory_class_bytes(size);
        cr_assert(bytes >= size && bytes % 16 == 0);
        cr_assert(bytes <= MAX((size_t)16, size + 15 + size / 2));
    }
    cr_assert_eq(memory_class_bytes(16385), MEMORY_PAGE_BYTES);
    cr_assert_eq(memory_class_bytes(100000), 4 * MEMORY_PAGE_BYTES);
}

Test(memory, a_region_of_a_few_pages_is_refused) {
    struct memory memory;
    static _Alignas(MEMORY_PAGE_BYTES) uint8_t bytes[MEMORY_PAGE_BYTES];
    cr_assert_eq(memory_open(&memory, bytes, sizeof(bytes), 0), STATUS_INVALID);
}

Test(memory, allocations_are_aligned_and_do_not_overlap) {
    struct region region;
    region_open(&region, 4 << 20, 0);
    uint32_t handles[1000];
    for (uint32_t i = 0; i < 1000; i++) {
        size_t size = 1 + i % 700;
        handles[i] = take(&region.memory, size);
        memset(memory_at(&region.memory, handles[i]), (int)(i % 251), size);
    }
    for (uint32_t i = 0; i < 1000; i++) {
        const uint8_t *cell = memory_at(&region.memory, handles[i]);
        cr_assert_eq((uintptr_t)cell % 16, 0);
        for (uint32_t at = 0; at < 1 + i % 700; at++) cr_assert_eq(cell[at], i % 251);
        memory_give(&region.memory, handles[i], 1 + i % 700);
    }
    cr_assert_eq(region.memory.used_bytes, 0);
    cr_assert_eq(region.memory.allocation_count, 0);
    region_close(&region);
}

Test(memory, nodes_and_groups_lie_on_their_cache_lines) {
    struct region region;
    region_open(&region, 1 << 20, 0);
    for (uint32_t i = 0; i < 50; i++) {
        cr_assert_eq((uintptr_t)memory_at(&region.memory, take(&region.memory, 1024)) % 1024, 0);
        cr_assert_eq((uintptr_t)memory_at(&region.memory, take(&region.memory, 64)) % 64, 0);
    }
    region_close(&region);
}

Test(memory, the_reserves_serve_only_shrinking_and_decided_operations) {
    struct region region;
    region_open(&region, 64 * MEMORY_PAGE_BYTES, 25);
    uint32_t handle, count = 0, less = 0, more = 0;
    while (memory_take(&region.memory, 16384, MEMORY_GROW, &handle) == STATUS_OK) count++;
    cr_assert(count > 80 && count <= 2 * 48);
    while (memory_take(&region.memory, 16384, MEMORY_SHRINK, &handle) == STATUS_OK) less++;
    cr_assert_eq(less, 2 * 12);
    while (memory_take(&region.memory, 16384, MEMORY_APPLY, &handle) == STATUS_OK) more++;
    cr_assert_eq(more, 2 * 4);
    memory_give(&region.memory, handle, 16384);
    region_close(&region);
}

Test(memory, large_allocations_are_reusable_runs_of_pages) {
    struct region region;
    region_open(&region, 64 * MEMORY_PAGE_BYTES, 0);
    uint64_t before = memory_page_bytes_used(&region.memory);
    uint32_t a = take(&region.memory, 500000), b = take(&region.memory, 500000);
    uint32_t c = take(&region.memory, 500000);
    memset(memory_at(&region.memory, b), 7, 500000);
    uint32_t handle;
    cr_assert_eq(memory_take(&region.memory, 600000, MEMORY_GROW, &handle), STATUS_FULL);
    memory_give(&region.memory, a, 500000);
    memory_give(&region.memory, b, 500000);
    cr_assert_eq(take(&region.memory, 1000000), a, "two neighbours are one run again");
    memory_give(&region.memory, a, 1000000);
    memory_give(&region.memory, c, 500000);
    cr_assert_eq(memory_page_bytes_used(&region.memory), before);
    cr_assert_eq(memory_take(&region.memory, MEMORY_ALLOCATION_BYTES_MAX + 1, MEMORY_GROW, &handle),
                 STATUS_TOO_LARGE);
    region_close(&region);
}

Test(memory, random_allocations_and_frees_keep_every_byte) {
    struct region region;
    struct random random;
    region_open(&region, 8 << 20, 0);
    random_open(&random, 1);
    struct {
        uint32_t handle;
        size_t size;
        uint8_t fill;
    } cells[500] = {0};
    for (uint32_t step = 0; step < 40000; step++) {
        uint32_t i = (uint32_t)random_below(&random, ARRAY_COUNT(cells));
        if (cells[i].size > 0) {
            const uint8_t *cell = memory_at(&region.memory, cells[i].handle);
            cr_assert_eq(cell[0], cells[i].fill);
            cr_assert_eq(cell[cells[i].size - 1], cells[i].fill);
            memory_give(&region.memory, cells[i].handle, cells[i].size);
            cells[i].size = 0;
            continue;
        }
        size_t size = 1 + random_below(&random, random_chance(&random, 0.02) ? 90000 : 600);
        if (memory_take(&region.memory, size, MEMORY_GROW, &cells[i].handle) != STATUS_OK) continue;
        cells[i].size = size;
        cells[i].fill = (uint8_t)random_u64(&random);
        memset(memory_at(&region.memory, cells[i].handle), cells[i].fill, size);
    }
    for (uint32_t i = 0; i < ARRAY_COUNT(cells); i++)
        if (cells[i].size > 0) memory_give(&region.memory, cells[i].handle, cells[i].size);
    cr_assert_eq(region.memory.used_bytes, 0);
    region_close(&region);
}

/* Allocates until memory is full or `most` allocations are made, and returns their number. */
static uint32_t fill(struct memory *memory, size_t size, uint32_t *handles, uint32_t most) {
    uint32_t count = 0;
    while (count < most && memory_take(memory, size, MEMORY_GROW, &handles[count]) == STATUS_OK)
        count++;
    return count;
}

static size_t discarded_bytes;

static void discard(uint8_t *pages, size_t size) {
    sanitize_unpoison(pages, size);
    memset(pages, 0, size);
    discarded_bytes += size;
}

Test(memory, only_decided_changes_pass_the_limit_and_their_pages_are_given_back) {
    uint32_t handles[100], cursor = 0;
    struct region region;
    struct memory *memory = &region.memory;
    region_open(&region, 4 << 20, 0);
    memory_set_limit(memory, 2 << 20);
    uint32_t count = fill(memory, MEMORY_PAGE_BYTES, handles, ARRAY_COUNT(handles));
    cr_assert_lt(memory_page_bytes_used(memory), 2u << 20);
    while (memory_take(memory, MEMORY_PAGE_BYTES, MEMORY_SHRINK, &handles[count]) == STATUS_OK)
        count++;
    cr_assert_eq(memory_page_bytes_used(memory), 2u << 20);
    for (uint32_t i = 0; i < 9; i++)
        cr_assert_eq(memory_take(memory, MEMORY_PAGE_BYTES, MEMORY_APPLY, &handles[i]), STATUS_OK);
    uint8_t *kept = memset(memory_at(memory, handles[4]), 7, MEMORY_PAGE_BYTES);
    for (uint32_t i = 0; i < 9; i++)
        if (i != 4) memory_give(memory, handles[i], MEMORY_PAGE_BYTES);
    memory_discard_excess(memory, &cursor, discard);
    cr_assert_eq(discarded_bytes, 8u * MEMORY_PAGE_BYTES);
    cr_assert(kept[0] == 7 && kept[MEMORY_PAGE_BYTES - 1] == 7);
    region_close(&region);
}

Test(memory, lends_free_pages_to_the_process_and_refuses_nothing_for_it) {
    uint32_t handles[100];
    struct region region;
    struct memory *memory = &region.memory;
    region_open(&region, 4 << 20, 0);
    memory_set_limit(memory, 2 << 20);
    const uint32_t count = fill(memory, MEMORY_PAGE_BYTES, handles, ARRAY_COUNT(handles));
    for (uint32_t i = 0; i < count; i++)
        memset(memory_at(memory, handles[i]), 7, MEMORY_PAGE_BYTES);
    const uint64_t rows = memory_page_bytes_used(memory), other = 1 << 20, goal = 2 << 20;
    for (uint32_t i = 0; i < 40; i += 2) memory_give(memory, handles[i], MEMORY_PAGE_BYTES);
    cr_assert(memory_has_level(memory, MEMORY_LEVEL_FULL));
    memory_lend(memory, rows + other, goal, discard);
    cr_assert_eq(discarded_bytes, 20u * MEMORY_PAGE_BYTES);
    for (uint32_t i = 1; i < 40; i += 2) cr_assert_eq(*(uint8_t *)memory_at(memory, handles[i]), 7);
    memory_lend(memory, rows - discarded_bytes + other, goal, discard);
    cr_assert_eq(memory->lent_page_count, other / MEMORY_PAGE_BYTES);
    cr_assert_not(memory_has_level(memory, MEMORY_LEVEL_FULL));
    cr_assert_eq(fill(memory, MEMORY_PAGE_BYTES, handles, ARRAY_COUNT(handles)), 20);
    for (uint32_t i = 0; i < 32; i++) memory_lend(memory, rows, goal, discard);
    cr_assert_eq(memory->lent_page_count, 0);
    region_close(&region);
}
