/* test_slow_steps.c: tests which steps count as slow, and the bounds on their records and lines. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <unistd.h>

#include "server/driver/slow_steps.h"

static struct slow_steps steps;

static long cpu_us(void) {
    struct timespec now;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static bool is_slow(long step_us) {
    for (const long end_us = cpu_us() + step_us; cpu_us() < end_us;) continue;
    return slow_steps_end(&steps);
}

Test(slow_steps, only_the_cpu_time_of_one_step_counts) {
    cr_assert_not(is_slow(SLOW_STEP_US + 1000));
    slow_steps_begin(&steps);
    for (int i = 0; i < 200; i++) cr_assert_not(is_slow(500));
    cr_assert(is_slow(SLOW_STEP_US + 1000));
    cr_assert_not(is_slow(0));
    steps.tick.tv_sec -= 60; /* The process was paused. */
    cr_assert_not(is_slow(0));
}

static int line_count(FILE *log) {
    int count = 0;
    rewind(log);
    for (int byte; (byte = fgetc(log)) != EOF;) count += byte == '\n';
    return count;
}

Test(slow_steps, all_steps_are_counted_and_few_are_logged) {
    FILE *log = tmpfile();
    cr_assert_eq(dup2(fileno(log), STDERR_FILENO), STDERR_FILENO);
    steps.step_us = 60000;
    for (int i = 0; i < 1000; i++) {
        char detail[16];
        snprintf(detail, sizeof detail, "%d", i % 100);
        slow_steps_record(&steps, STEP_CAUSE_MESSAGE, detail);
    }
    steps.step_us = 120000;
    slow_steps_record(&steps, STEP_CAUSE_MESSAGE, "0");
    cr_assert_eq(line_count(log), SLOW_STEP_KINDS_MAX + 1);
    cr_assert_eq(steps.counts[STEP_CAUSE_MESSAGE], 1001);
    cr_assert_str_eq(steps.kinds[0].name, "message 0");
    cr_assert_eq(steps.kinds[0].count, 11);
    cr_assert_eq(steps.kinds[0].max_us, 120000);
    cr_assert_str_eq(steps.kinds[SLOW_STEP_KINDS_MAX - 1].name, "other");
    cr_assert_eq(steps.kinds[SLOW_STEP_KINDS_MAX - 1].count, 10 * (101 - SLOW_STEP_KINDS_MAX));
    fclose(log);
}
