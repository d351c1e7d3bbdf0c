/* test_yielding_copy.c: tests of copying large buffers while yielding to other fibers. */
#include <criterion/criterion.h>

#include "base/limits.h"
#include "base/wait.h"
#include "base/yielding_copy.h"
#include "tests/unit/base/chunks.h"

#define SIZE (3 * YIELDING_COPY_CHUNK_BYTES + 5)

struct mover {
    struct fiber fiber;
    struct waiter waiter;
    struct arena arena;
    void (*work)(struct mover *mover, struct slice bytes);
};

static void mover_run(struct fiber *fiber, void *argument) {
    (void)fiber;
    struct mover *mover = argument;
    uint8_t *bytes = arena_alloc(&mover->arena, SIZE);
    for (size_t i = 0; i < SIZE; i++) bytes[i] = (uint8_t)(i % 251);
    mover->work(mover, slice_of(bytes, SIZE));
}

/* Runs `work` on a fiber and returns how many turns of the event loop it takes. The fiber's waiter
 * is cancelled throughout. */
static uint32_t turns_of(void (*work)(struct mover *mover, struct slice bytes)) {
    struct chunks chunks = chunks_open();
    struct wait_queue queue;
    struct mover mover = {.work = work};
    void *stack = malloc(FIBER_STACK_BYTES);
    uint32_t turns = 0;
    wait_queue_open(&queue);
    arena_open(&mover.arena, &chunks.source, 0);
    fiber_open(&mover.fiber, stack, FIBER_STACK_BYTES, mover_run, &mover);
    waiter_open(&mover.waiter, &queue, &mover.fiber);
    waiter_cancel(&mover.waiter, CANCEL_QUERY);
    waiter_wake(&mover.waiter);
    while (wait_queue_run(&queue, turns) > 0) turns++;
    waiter_close(&mover.waiter);
    arena_close(&mover.arena);
    free(stack);
    return turns;
}

static void keep(struct mover *mover, struct slice bytes) {
    CHECK(slice_equal(yielding_arena_copy(&mover->waiter, &mover->arena, bytes), bytes));
}

Test(yielding, a_copy_yields_after_each_chunk) { cr_assert_eq(turns_of(keep), 4); }

static void append_twice(struct mover *mover, struct slice bytes) {
    struct buffer buffer = buffer_of(&mover->arena);
    yielding_append(&mover->waiter, &buffer, bytes);
    yielding_append(&mover->waiter, &buffer, bytes);
    CHECK(buffer.size == 2 * SIZE);
    for (size_t at = 0; at < buffer.size; at += SIZE)
        CHECK(slice_equal(slice_part(buffer_slice(&buffer), at, SIZE), bytes));
}

Test(yielding, a_growing_buffer_is_copied_in_chunks_too) {
    cr_assert_eq(turns_of(append_twice), 10);
}

static void fill_and_reset(struct mover *mover, struct slice bytes) {
    while (mover->arena.used_bytes < 16 * MIB) arena_copy(&mover->arena, slice_part(bytes, 0, KIB));
    yielding_arena_reset(&mover->waiter, &mover->arena);
    CHECK(mover->arena.used_bytes <= ARENA_CHUNK_BYTES);
    memset(arena_alloc(&mover->arena, KIB), 0, KIB);
}

Test(yielding, a_large_arena_is_freed_in_pieces) { cr_assert_geq(turns_of(fill_and_reset), 15); }

static void compare(struct mover *mover, struct slice bytes) {
    uint8_t *other = memcpy(arena_alloc(&mover->arena, SIZE), bytes.data, SIZE);
    CHECK(yielding_equal(NULL, bytes, slice_of(other, SIZE)));
    CHECK(!yielding_equal(&mover->waiter, bytes, slice_of(other, SIZE - 1)));
    other[SIZE - 1]++;
    CHECK(!yielding_equal(&mover->waiter, bytes, slice_of(other, SIZE)));
}

Test(yielding, the_last_byte_makes_a_difference) { cr_assert_eq(turns_of(compare), 4); }
