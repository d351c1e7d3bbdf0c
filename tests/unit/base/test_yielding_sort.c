#include "base/yielding_sort.h"

#include <criterion/criterion.h>

#include "tests/unit/base/chunks.h"

struct thing {
    uint32_t key, place;
};

static int thing_order(const void *a, const void *b, void *of) {
    const struct thing *left = a, *right = b;
    ++*(uint64_t *)of;
    return (left->key > right->key) - (left->key < right->key);
}

Test(yielding_sort, the_sort_is_correct_and_stable) {
    static const uint32_t counts[] = {0, 1, 2, 3, 5, 64, 1000, 10007};
    struct chunks chunks = chunks_open();
    struct arena arena;
    arena_open(&arena, &chunks.source, 0);
    for (size_t n = 0; n < sizeof counts / sizeof *counts; n++) {
        uint32_t count = counts[n];
        uint64_t compared = 0;
        struct thing *things = arena_array(&arena, struct thing, count);
        struct yielding_sort sort = {
            .count = count, .compare = thing_order, .of = &compared, .arena = &arena};
        sort.items = arena_array(&arena, const void *, count);
        for (uint32_t i = 0; i < count; i++) {
            things[i] = (struct thing){.key = i * 7919 % 101, .place = i};
            sort.items[i] = &things[i];
        }
        cr_assert_eq(yielding_sort(&sort), STATUS_OK);
        for (uint32_t i = 1; i < count; i++) {
            const struct thing *before = sort.items[i - 1], *thing = sort.items[i];
            cr_assert(before->key < thing->key ||
                      (before->key == thing->key && before->place < thing->place));
        }
        cr_expect_leq(compared, (uint64_t)count * 14);
    }
    arena_close(&arena);
}
