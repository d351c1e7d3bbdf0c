#include <criterion/criterion.h>

#include "sql/statement/purge_pace.h"

#define SECOND_US UINT64_C(1000000)

/* Runs a pass of equal batches that take 10 ms each. Returns the last limit of inserts, or 0. */
static uint64_t run_pass(struct purge_pace *pace, struct purge_work batch, uint32_t count,
                         uint64_t *now_us_io) {
    uint64_t limit = 0;
    purge_pace_begin_pass(pace, *now_us_io);
    for (uint32_t i = 0; i < count; i++) {
        *now_us_io += 10000;
        const uint64_t rows_per_s = purge_pace_add_batch(pace, &batch, *now_us_io);
        if (rows_per_s > 0) limit = rows_per_s;
    }
    return limit;
}

static const struct purge_work full = {1000, 1, 1, 1}, empty = {0, 20, 1, 0};

Test(purge_pace, a_pass_that_finds_nothing_pauses_in_proportion_to_its_work) {
    struct purge_pace pace = {0};
    uint64_t now_us = SECOND_US;
    cr_assert_eq(run_pass(&pace, empty, 1, &now_us), 0);
    cr_assert_eq(purge_pace_end_pass(&pace, 1, now_us), SECOND_US);
    cr_assert_eq(purge_pace_end_pass(&pace, 1000, now_us), 10 * SECOND_US);
    cr_assert_eq(run_pass(&pace, empty, 100, &now_us), 0);
    cr_assert_eq(purge_pace_end_pass(&pace, 1, now_us), 20 * SECOND_US);
    cr_assert_eq(run_pass(&pace, empty, 10000, &now_us), 0);
    cr_assert_eq(purge_pace_end_pass(&pace, 1, now_us), 60 * SECOND_US);
}

Test(purge_pace, a_purge_that_keeps_up_repeats_soon_and_limits_no_writer) {
    struct purge_pace pace = {0};
    uint64_t now_us = SECOND_US;
    for (uint32_t i = 0; i < 5; i++) {
        cr_assert_eq(run_pass(&pace, full, 30, &now_us), 0);
        const uint64_t pause_us = purge_pace_end_pass(&pace, 1, now_us);
        cr_assert_leq(pause_us, SECOND_US / 10);
        now_us += pause_us;
    }
}

Test(purge_pace, writers_get_half_of_the_rate_until_the_passes_are_short_again) {
    struct purge_pace pace = {0};
    uint64_t now_us = SECOND_US;
    cr_assert_eq(run_pass(&pace, full, 100, &now_us), 50000);
    now_us += purge_pace_end_pass(&pace, 1, now_us);
    cr_assert_eq(run_pass(&pace, full, 30, &now_us), 50000);
    now_us += purge_pace_end_pass(&pace, 1, now_us);
    cr_assert_eq(run_pass(&pace, full, 30, &now_us), 0);
}
