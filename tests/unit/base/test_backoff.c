/* test_backoff.c: the delays of base/backoff.h. */
#include <criterion/criterion.h>

#include "base/backoff.h"

Test(backoff, delays_double_up_to_the_limit) {
    const uint64_t expected[] = {25, 50, 100, 200, 399, 399};
    uint64_t delay = 0;
    for (uint32_t i = 0; i < 6; i++) {
        delay = backoff_next(delay, 25, 399);
        cr_assert_eq(delay, expected[i]);
        cr_assert_eq(backoff_at(i, 25, 399), expected[i]);
    }
}

Test(backoff, the_limit_wins_over_the_first_delay) {
    cr_assert_eq(backoff_at(0, 100, 30), 30);
    cr_assert_eq(backoff_next(0, 100, 30), 30);
}

Test(backoff, no_count_or_delay_overflows) {
    for (uint32_t count = 10; count < 200; count++) cr_assert_eq(backoff_at(count, 8, 1000), 1000);
    cr_assert_eq(backoff_at(63, 2, UINT64_MAX), UINT64_MAX);
    cr_assert_eq(backoff_next(UINT64_MAX / 2 + 1, 1, UINT64_MAX), UINT64_MAX);
}

Test(backoff, jitter_covers_the_upper_half_of_a_delay) {
    uint32_t seen = 0;
    for (uint64_t chance = 0; chance < 100; chance++) seen |= 1u << backoff_jitter(8, chance);
    cr_assert_eq(seen, 0x1f0);
    cr_assert_eq(backoff_jitter(0, 7), 0);
    cr_assert_eq(backoff_jitter(1, 7), 1);
}
