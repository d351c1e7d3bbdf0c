/* test_pacer.c: tests of the division of time between clients and background work. */
#include <criterion/criterion.h>

#include "base/pacer.h"

enum { PERIOD_US = 100000, SLOT_US = 40000, SECOND_US = 1000000, CHUNK_ROWS = 100 };
enum { CLIENT_COUNT = 16 };

static struct pacer serving_at(uint64_t now_us, uint64_t wall_offset_us) {
    struct pacer pacer = {.period_us = PERIOD_US};
    pacer_advance(&pacer, now_us, wall_offset_us);
    pacer_on_request(&pacer);
    return pacer;
}

/* Returns the percentage of ten seconds that a job gets while clients are always active. */
static uint64_t share_percent(struct pacer *pacer, uint64_t chunk_us, uint64_t wake_delay_us) {
    uint64_t work_us = 0;
    for (uint64_t now_us = 0; now_us < 10 * SECOND_US; work_us += chunk_us) {
        pacer_advance(pacer, now_us, 0);
        for (uint32_t i = 0; i < CLIENT_COUNT; i++) pacer_on_request(pacer);
        const uint64_t resume_us = pacer_yield(pacer, CHUNK_ROWS);
        now_us += chunk_us;
        if (resume_us > now_us) now_us = resume_us + wake_delay_us;
    }
    return work_us * 100 / (10 * SECOND_US);
}

Test(pacer, the_share_does_not_depend_on_the_cost_of_a_row) {
    for (uint64_t chunk_us = CHUNK_ROWS; chunk_us <= 6400; chunk_us *= 2) {
        struct pacer pacer = {.period_us = PERIOD_US};
        const uint64_t percent = share_percent(&pacer, chunk_us, 0);
        cr_assert(percent >= 39 && percent <= 52, "%lu%%", (unsigned long)percent);
        cr_assert(pacer.paused_us > 5 * SECOND_US && pacer.paused_us <= 6 * SECOND_US);
    }
}

Test(pacer, work_that_always_misses_its_slot_still_advances) {
    struct pacer pacer = {.period_us = PERIOD_US};
    cr_assert_geq(share_percent(&pacer, 2000, SLOT_US + 1000), 2); /* PACER-3 */
}

/* Returns the percentage of ten seconds in which work runs. One client sends a request after each
 * `alone_us`, or after each 20 ms while the work runs. */
static uint64_t share_beside_one_client(uint64_t alone_us) {
    struct pacer pacer = {.period_us = PERIOD_US};
    uint64_t work_ms = 0;
    for (uint64_t now_us = 0, last_us = 0; now_us < 10 * SECOND_US; now_us += 1000) {
        pacer_advance(&pacer, now_us, 0);
        const bool works = pacer_yield(&pacer, 0) == now_us;
        work_ms += works;
        if (now_us < last_us + (works ? 20000 : alone_us)) continue;
        pacer_on_request(&pacer);
        last_us = now_us;
    }
    return work_ms / 100;
}

Test(pacer, only_a_client_that_uses_the_pauses_gets_them) {
    cr_assert_geq(share_beside_one_client(20000), 90); /* PACER-5 */
    cr_assert_leq(share_beside_one_client(1000), 45);
}

Test(pacer, nothing_pauses_once_the_clients_are_gone) {
    struct pacer pacer = serving_at(SLOT_US, 0);
    cr_assert_eq(pacer_yield(&pacer, CHUNK_ROWS), PERIOD_US);
    const uint64_t now_us = SLOT_US + PACER_CLIENT_US;
    pacer_advance(&pacer, now_us, 0);
    cr_assert_eq(pacer_yield(&pacer, CHUNK_ROWS), now_us);
    cr_assert_eq(pacer_rest(&pacer, 0), now_us);
    cr_assert_eq(pacer_remote_pause_ms(&pacer), 0);
    cr_assert_eq(pacer_yield_to_peer(&pacer, CHUNK_ROWS), PERIOD_US);
}

Test(pacer, daemons_with_the_same_wall_time_pause_together) {
    const uint64_t offset_us = 123457;
    for (uint64_t wall_us = SECOND_US; wall_us < 2 * SECOND_US; wall_us += 997) {
        struct pacer one = serving_at(wall_us, 0);
        struct pacer other = serving_at(wall_us - offset_us, offset_us);
        cr_assert_eq(pacer_yield(&one, 0), pacer_yield(&other, 0) + offset_us);
        cr_assert_eq(pacer_yield(&one, 0) == wall_us, wall_us % PERIOD_US < SLOT_US);
    }
}

Test(pacer, a_long_task_is_followed_by_a_bounded_rest) {
    const struct pacer pacer = serving_at(100 * SECOND_US, 0);
    cr_assert_eq(pacer_rest(&pacer, 98 * SECOND_US), 103 * SECOND_US);
    cr_assert_eq(pacer_rest(&pacer, 0), 100 * SECOND_US + PACER_REST_US_MAX);
}

Test(pacer, a_backfill_does_not_pause_for_its_own_replicated_commits) {
    struct pacer pacer = {.period_us = PERIOD_US};
    pacer_advance(&pacer, SLOT_US, 0);
    pacer_on_replicated_commit(&pacer);
    cr_assert_eq(pacer_yield(&pacer, 0), PERIOD_US);
    cr_assert_eq(pacer_remote_pause_ms(&pacer), 0);
    pacer_on_request(&pacer);
    cr_assert_eq(pacer_remote_pause_ms(&pacer), (PERIOD_US - SLOT_US) / 1000);
}
