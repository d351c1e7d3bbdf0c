/* test_memory.c: tests for arena chunks, row memory and fiber stacks. */
#include <criterion/criterion.h>
#include <signal.h>

#include "base/limits.h"
#include "io/memory.h"

Test(memory, freed_chunks_are_counted) {
    struct heap heap;
    heap_open(&heap);
    struct chunk_source *source = &heap.source;
    void *small = source->take(source, ARENA_CHUNK_BYTES), *large = source->take(source, 100000);
    cr_assert_eq(heap.out_bytes, ARENA_CHUNK_BYTES + 100000);
    source->give(source, large, 100000);
    source->give(source, small, ARENA_CHUNK_BYTES);
    cr_assert_eq(heap.out_bytes, 0);
    heap_close(&heap);
}

Test(memory, chunks_beyond_the_huge_pages_come_from_malloc_and_none_overlap) {
    enum { COUNT = 3 * (2 * MEMORY_ALIGNMENT_BYTES / ARENA_CHUNK_BYTES) };
    static uint8_t *chunks[COUNT];
    struct heap heap;
    heap_open(&heap);
    heap_use_huge_pages(&heap, 2 * MEMORY_ALIGNMENT_BYTES + 1);
    cr_assert_eq(heap.slab_bytes, sanitize_address ? 0 : 2 * MEMORY_ALIGNMENT_BYTES);
    struct chunk_source *source = &heap.source;
    for (int round = 0; round < 2; round++) {
        size_t slab_count = 0;
        for (size_t i = 0; i < COUNT; i++) {
            chunks[i] =
                memset(source->take(source, ARENA_CHUNK_BYTES), (uint8_t)i, ARENA_CHUNK_BYTES);
            slab_count += (uintptr_t)chunks[i] - (uintptr_t)heap.slab < heap.slab_bytes;
        }
        /* The second round gets all of the slab again, although the list of chunks was full. */
        cr_assert_eq(slab_count, heap.slab_bytes / (ARENA_CHUNK_BYTES + 64));
        for (size_t i = COUNT; i-- > 0;) {
            cr_assert(chunks[i][0] == (uint8_t)i && chunks[i][ARENA_CHUNK_BYTES - 1] == (uint8_t)i);
            source->give(source, chunks[i], ARENA_CHUNK_BYTES);
        }
    }
    heap_close(&heap);
    cr_assert_null(heap.slab);
}

Test(memory, a_long_value_has_a_chunk_of_its_own) {
    struct heap heap;
    heap_open(&heap);
    struct chunk_source *source = &heap.source;
    size_t sizes[] = {4 * MIB - 1, 4 * MIB, 5 * MIB + 1};
    for (size_t i = 0; i < ARRAY_COUNT(sizes); i++) {
        uint8_t *chunk = source->take(source, sizes[i]);
        chunk[0] = chunk[sizes[i] - 1] = 1;
        cr_assert_eq(heap.out_bytes, sizes[i]);
        source->give(source, chunk, sizes[i]);
        cr_assert_eq(heap.out_bytes, 0);
    }
    heap_close(&heap);
}

Test(memory, a_large_chunk_is_widened_with_its_bytes) {
    struct heap heap;
    heap_open(&heap);
    struct chunk_source *source = &heap.source;
    size_t size = 5 * MIB;
    uint8_t *chunk = source->take(source, size);
    chunk[0] = chunk[size - 1] = 7;
    uint8_t *wider = source->widen(source, chunk, size, 40 * MIB);
    cr_assert_eq(wider == NULL, sanitize_address);
    if (wider != NULL) {
        cr_assert(wider[0] == 7 && wider[size - 1] == 7);
        chunk = wider;
        size = 40 * MIB;
        chunk[size - 1] = 1;
    }
    cr_assert_eq(heap.out_bytes, size);
    source->give(source, chunk, size);
    heap_close(&heap);
}

Test(memory, reserved_memory_is_zero_where_it_is_touched) {
    size_t size = 4 * GIB;
    uint8_t *memory = memory_reserve(size);
    memory[size - 1] = 1;
    cr_assert_eq(memory[size / 2], 0);
    memory_release(memory, size);
}

Test(memory, stacks_are_used_again) {
    struct stack_pool pool;
    stack_pool_open(&pool);
    uint8_t *first = stack_take(&pool);
    memset(first, 1, FIBER_STACK_BYTES);
    stack_give(&pool, first);
    cr_assert_eq(stack_take(&pool), first);
    stack_give(&pool, first);
    stack_pool_close(&pool);
}

Test(memory, below_a_stack_is_a_guard, .signal = SIGSEGV) {
    struct stack_pool pool;
    signal(SIGSEGV, SIG_DFL); /* Bypass the sanitizer's handler. */
    stack_pool_open(&pool);
    volatile uint8_t *stack = stack_take(&pool);
    stack[-1] = 1;
}

/* A second stack is mapped below the first, so a narrow guard would let the write succeed. */
Test(memory, the_guard_is_wider_than_the_largest_frame, .signal = SIGSEGV) {
    struct stack_pool pool;
    signal(SIGSEGV, SIG_DFL);
    stack_pool_open(&pool);
    volatile uint8_t *stack = stack_take(&pool);
    cr_assert_not_null(stack_take(&pool));
    stack[-(ptrdiff_t)(SANITIZE_STACK_FACTOR * 64 * KIB)] = 1;
}
