/* test_scheduler.c: tests of the classes, flows and CPU quotas of an event loop. */
#include <criterion/criterion.h>

#include "base/scheduler.h"

enum { STEP_US = 100, RUN_US = 10000000 };

static struct scheduler scheduler;
static void setup(void) { scheduler_open(&scheduler); }
TestSuite(scheduler, .init = setup);

/* Runs endless long work beside clients, whose requests take `request_us` and arrive `gap_us` after
 * the previous one has ended. Returns the percentage of the time that the long work has got. */
static uint64_t long_percent(uint64_t request_us, uint64_t gap_us) {
    struct scheduler_entry job = {.work_class = WORK_LONG};
    scheduler_open(&scheduler);
    scheduler_push(&scheduler, &job);
    for (uint64_t now_us = 0, request_at_us = 0; now_us < RUN_US;) {
        now_us = MAX(now_us, MIN(request_at_us, scheduler_quantum_at_us(&scheduler)));
        if (now_us >= request_at_us) {
            scheduler_advance(&scheduler, now_us += request_us);
            scheduler_note_client(&scheduler);
            request_at_us = now_us + gap_us;
        }
        if (scheduler_quantum_at_us(&scheduler) > now_us) continue;
        const uint64_t end_us = scheduler_begin_quantum(&scheduler, now_us);
        CHECK(scheduler_next(&scheduler) == &job);
        scheduler_push(&scheduler, &job);
        scheduler_charge(&scheduler, WORK_LONG, job.flow, (end_us - now_us) * 1000);
        now_us = end_us;
    }
    return (scheduler.used_ns[WORK_LONG] / 10 + RUN_US / 2) / RUN_US;
}

Test(scheduler, long_work_gets_a_fifth_of_a_saturated_loop) {
    cr_assert_eq(long_percent(10, 0), 20);
    cr_assert_eq(long_percent(4000, 0), 20);
}

Test(scheduler, pauses_take_little_from_long_work_beside_light_clients) {
    cr_assert_geq(long_percent(10, 10000), 95);
    cr_assert_geq(long_percent(10, 300), 70);
}

Test(scheduler, quanta_are_short_only_while_clients_are_active) {
    cr_assert_gt(scheduler_begin_quantum(&scheduler, 0), SCHEDULER_QUANTUM_US);
    scheduler_note_peer_clients(&scheduler);
    cr_assert_eq(scheduler_begin_quantum(&scheduler, 0), SCHEDULER_QUANTUM_US);
    cr_assert_gt(scheduler_begin_quantum(&scheduler, RUN_US), RUN_US + SCHEDULER_QUANTUM_US);
}

Test(scheduler, flows_get_equal_time_whatever_their_entries_and_steps) {
    struct scheduler_entry entries[50];
    uint64_t used_us[2] = {0};
    for (uint32_t i = 0; i < ARRAY_COUNT(entries); i++) {
        entries[i] = (struct scheduler_entry){.flow = i > 0};
        scheduler_push(&scheduler, &entries[i]);
    }
    while (used_us[0] + used_us[1] < RUN_US) {
        struct scheduler_entry *entry = scheduler_pop(&scheduler, WORK_SHORT);
        const uint64_t step_us = entry->flow == 0 ? 30 : 900;
        used_us[entry->flow] += step_us;
        scheduler_charge(&scheduler, WORK_SHORT, entry->flow, step_us * 1000);
        scheduler_push(&scheduler, entry);
    }
    cr_assert(used_us[0] > RUN_US / 2 - 1000 && used_us[0] < RUN_US / 2 + 1000);
}

Test(scheduler, an_entry_that_inherits_goes_first_until_long_work_is_owed_its_share) {
    struct scheduler_entry first = {.work_class = WORK_LONG}, second = first;
    scheduler_push(&scheduler, &first);
    scheduler_push(&scheduler, &second);
    scheduler_set_class(&scheduler, &second, WORK_SHORT);
    (void)scheduler_begin_quantum(&scheduler, 0);
    cr_assert_eq(scheduler_next(&scheduler), &second);
    scheduler_push(&scheduler, &second);
    (void)scheduler_begin_quantum(&scheduler, 4 * SCHEDULER_QUANTUM_US);
    cr_assert_eq(scheduler_next(&scheduler), &first);
    scheduler_remove(&second);
    cr_assert_eq(scheduler_quantum_at_us(&scheduler), UINT64_MAX);
}

Test(scheduler, an_entry_that_inherits_is_not_starved_by_the_share_of_long_work) {
    struct scheduler_entry entries[] = {{.work_class = WORK_SHORT}, {.work_class = WORK_LONG}};
    for (uint32_t i = 0; i < 2; i++) scheduler_push(&scheduler, &entries[i]);
    scheduler.clients_until_us = UINT64_MAX;
    for (uint64_t now_us = 0; now_us < RUN_US; now_us += 3000) { /* Requests fill each turn. */
        const uint64_t end_us = scheduler_begin_quantum(&scheduler, now_us);
        struct scheduler_entry *entry = scheduler_next(&scheduler);
        scheduler_push(&scheduler, entry);
        scheduler_charge(&scheduler, entry->work_class, entry->flow, (end_us - now_us) * 1000);
        now_us = end_us;
    }
    for (uint32_t i = 0; i < 2; i++) cr_assert_geq(scheduler.used_ns[i] / 10 / RUN_US, 19);
}

/* Runs a loop in which the quotas always have work, and other work arrives at this interval until
 * others_until_us. The interval 0 stands for no other work. */
static void run(struct cpu_quota *quotas, size_t count, uint64_t interval_us,
                uint64_t others_until_us) {
    for (uint64_t now_us = STEP_US, turn = 0; now_us < RUN_US; now_us += STEP_US) {
        scheduler_advance(&scheduler, now_us);
        if (interval_us != 0 && now_us % interval_us == 0 && now_us < others_until_us)
            scheduler_charge_quota(&scheduler, NULL, 0);
        struct cpu_quota *quota = &quotas[turn++ % count];
        struct scheduler_entry entry = {0};
        if (scheduler_admit(&scheduler, &entry, quota))
            scheduler_charge_quota(&scheduler, quota, STEP_US * 1000);
        scheduler_remove(&entry);
    }
}

static uint64_t percent_of(const struct cpu_quota *quota) {
    return (quota->used_ns / 1000 * 100 + RUN_US / 2) / RUN_US;
}

Test(scheduler, a_quota_gets_its_part_while_others_work) {
    struct cpu_quota quota = {.percent = 20};
    run(&quota, 1, 1000, RUN_US);
    cr_assert_eq(percent_of(&quota), 20);
    cr_assert(quota.delay_us > RUN_US / 2 && quota.delay_us <= RUN_US);
}

Test(scheduler, a_slow_client_is_protected_too) {
    struct cpu_quota quota = {.percent = 20};
    run(&quota, 1, 100000, RUN_US);
    cr_assert_leq(percent_of(&quota), 22);
}

Test(scheduler, a_quota_alone_never_waits) {
    struct cpu_quota quota = {.percent = 5};
    run(&quota, 1, 0, 0);
    cr_assert_eq(quota.delay_us, 0);
}

Test(scheduler, a_quota_runs_at_full_speed_after_the_others_have_stopped) {
    struct cpu_quota quota = {.percent = 10};
    run(&quota, 1, 1000, RUN_US / 2);
    cr_assert_eq(percent_of(&quota), 53);
}

Test(scheduler, two_quotas_in_debt_do_not_leave_the_loop_idle) {
    struct cpu_quota quotas[] = {{.percent = 10}, {.percent = 10}};
    run(quotas, 2, 0, 0);
    cr_assert_geq(percent_of(&quotas[0]) + percent_of(&quotas[1]), 90);
}
