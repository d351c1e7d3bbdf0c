#include "base/abbreviated_sort.h"

#include <criterion/criterion.h>

#include "base/random.h"

enum { COUNT_MAX = 1001 };

struct item {
    uint32_t key, place;
};

static int thing_order(const void *a, const void *b, void *of) {
    const struct item *left = a, *right = b;
    ++*(uint64_t *)of;
    return (left->key > right->key) - (left->key < right->key);
}

/* Sorts the keys and checks their order. The abbreviated keys lack the lowest `cut_bits` bits.
 * Returns the number of full key comparisons. */
static uint64_t sort_and_check(const uint32_t *keys, uint32_t count, uint32_t cut_bits) {
    static struct item things[COUNT_MAX];
    static struct abbreviated_item items[COUNT_MAX], spare[COUNT_MAX];
    uint64_t compared = 0;
    for (uint32_t i = 0; i < count; i++) {
        things[i] = (struct item){keys[i], i};
        items[i] = (struct abbreviated_item){(uint64_t)keys[i] >> cut_bits << 32, &things[i]};
    }
    abbreviated_sort(items, spare, count, &(struct full_key_order){thing_order, &compared});
    for (uint32_t i = 1; i < count; i++) {
        const struct item *before = items[i - 1].item, *own = items[i].item;
        cr_assert(before->key < own->key ||
                  (before->key == own->key && before->place < own->place));
    }
    return compared;
}

Test(abbreviated_sort, the_sort_is_correct_and_stable) {
    static const uint32_t counts[] = {0, 1, 2, 3, 5, 8, 64, 100, COUNT_MAX};
    uint32_t keys[COUNT_MAX];
    struct random random;
    random_open(&random, 1);
    for (size_t n = 0; n < ARRAY_COUNT(counts); n++) {
        for (uint32_t cut_bits = 0; cut_bits <= 32; cut_bits += 4) {
            for (uint32_t i = 0; i < counts[n]; i++) keys[i] = (uint32_t)random_below(&random, 300);
            sort_and_check(keys, counts[n], cut_bits);
        }
    }
}

Test(abbreviated_sort, items_with_different_abbreviated_keys_are_not_compared) {
    uint32_t keys[COUNT_MAX];
    for (uint32_t i = 0; i < COUNT_MAX; i++) keys[i] = i * 2654435761u;
    cr_assert_eq(sort_and_check(keys, COUNT_MAX, 0), 0);
}
