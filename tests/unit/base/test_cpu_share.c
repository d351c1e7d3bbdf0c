/* test_cpu_share.c: tests of the shares of an event loop's time. */
#include <criterion/criterion.h>

#include "base/cpu_share.h"

enum { STEP_US = 100, RUN_US = 10000000 };

/* Runs a loop in which the shares always have work, and other work arrives at this interval until
 * others_until_us. The interval 0 stands for no other work. */
static void run(struct cpu_share *shares, size_t count, uint64_t interval_us,
                uint64_t others_until_us) {
    struct cpu_demand demand = {0};
    for (uint64_t now_us = STEP_US, turn = 0; now_us < RUN_US; now_us += STEP_US) {
        if (interval_us != 0 && now_us % interval_us == 0 && now_us < others_until_us)
            cpu_demand_note(&demand, NULL, now_us);
        struct cpu_share *share = &shares[turn++ % count];
        if (cpu_share_admit(share, &demand, now_us) > now_us) continue;
        cpu_demand_note(&demand, share, now_us);
        cpu_share_charge(share, &demand, now_us, STEP_US * 1000);
    }
}

static uint64_t percent_of(const struct cpu_share *share) {
    return (share->used_ns / 1000 * 100 + RUN_US / 2) / RUN_US;
}

Test(cpu_share, a_share_gets_its_part_while_others_work) {
    struct cpu_share share = {.percent = 20};
    run(&share, 1, 1000, RUN_US);
    cr_assert_eq(percent_of(&share), 20);
    cr_assert(share.delay_us > RUN_US / 2 && share.delay_us <= RUN_US);
}

Test(cpu_share, a_slow_client_is_protected_too) {
    struct cpu_share share = {.percent = 20};
    run(&share, 1, 100000, RUN_US);
    cr_assert_leq(percent_of(&share), 22);
}

Test(cpu_share, a_share_alone_never_waits) {
    struct cpu_share share = {.percent = 5};
    run(&share, 1, 0, 0);
    cr_assert_eq(share.delay_us, 0);
}

Test(cpu_share, a_share_runs_at_full_speed_after_the_others_have_stopped) {
    struct cpu_share share = {.percent = 10};
    run(&share, 1, 1000, RUN_US / 2);
    cr_assert_eq(percent_of(&share), 53);
}

Test(cpu_share, two_shares_in_debt_do_not_leave_the_loop_idle) {
    struct cpu_share shares[] = {{.percent = 10}, {.percent = 10}};
    run(shares, 2, 0, 0);
    cr_assert_geq(percent_of(&shares[0]) + percent_of(&shares[1]), 90);
}
