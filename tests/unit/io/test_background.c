/* test_background.c: tests of io/background.c. The linker replaces the clocks and usleep, so the
 * results do not depend on the machine's load. */
#include <criterion/criterion.h>
#include <sched.h>
#include <time.h>
#include <unistd.h>

#include "base/scheduler.h"
#include "io/background.h"

enum { WORK_US = 1000000, PIECE_US = 20 };

static uint64_t wall_us, cpu_us;
static uint64_t wakeup_us; /* The wait for the processor after each sleep. */
static uint64_t sleep_count;

int fake_clock(clockid_t clock, struct timespec *time_out) __asm__("__wrap_clock_gettime");
int fake_clock(clockid_t clock, struct timespec *time_out) {
    const uint64_t us = clock == CLOCK_THREAD_CPUTIME_ID ? cpu_us : wall_us;
    *time_out = (struct timespec){(time_t)(us / 1000000), (long)(us % 1000000 * 1000)};
    return 0;
}

int fake_sleep(useconds_t us) __asm__("__wrap_usleep");
int fake_sleep(useconds_t us) {
    wall_us += us + wakeup_us;
    sleep_count++;
    return 0;
}

/* Returns the share of the time for which the work ran, in percent. */
static uint64_t work(enum background_pace pace) {
    const uint64_t begin_us = wall_us;
    sleep_count = 0;
    background_begin(pace);
    for (uint32_t i = 0; i < WORK_US / PIECE_US; i++) {
        wall_us += PIECE_US;
        cpu_us += PIECE_US;
        background_yield(pace);
    }
    return 100 * WORK_US / (wall_us - begin_us);
}

Test(background, only_a_paced_thread_sleeps_after_each_quantum) {
    cr_assert_eq(work(BACKGROUND_RESTING), 40);
    wall_us += WORK_US;
    cr_assert_eq(work(BACKGROUND_YIELDING), 99);
    cr_assert_eq(sleep_count, WORK_US / SCHEDULER_QUANTUM_US);
    cr_assert_eq(work(BACKGROUND_UNPACED), 100);
}

Test(background, a_thread_keeps_a_fifth_if_each_sleep_costs_a_time_slice) {
    wakeup_us = 4000;
    const uint64_t percent = work(BACKGROUND_RESTING);
    cr_assert(percent == 19 || percent == 20);
}

Test(background, urgent_work_gets_its_policy_back) {
    const int policy = sched_getscheduler(0);
    background_yield(BACKGROUND_YIELDING);
    cr_assert_eq(sched_getscheduler(0), policy == SCHED_OTHER ? SCHED_BATCH : policy);
    background_yield(BACKGROUND_UNPACED);
    cr_assert_eq(sched_getscheduler(0), policy);
}
