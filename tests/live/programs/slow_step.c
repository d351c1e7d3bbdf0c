/* slow_step.c: a library for LD_PRELOAD that gives a daemon slow steps.
 *
 * A daemon reads its thread's CPU clock when its event loop begins, and again after the first step.
 * $FIRST_STEP_WORK_MS makes that step last 10 s, with so much work in each quarter of a second.
 * $CPU_CLOCK_FACTOR makes the clock run faster.
 * $OTHERS_CPU_S is added to the CPU time of other processes, whose clocks have negative ids.
 */
#include <poll.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static long cpu_us(void) {
    struct timespec now;
    syscall(SYS_clock_gettime, CLOCK_THREAD_CPUTIME_ID, &now);
    return now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

int clock_gettime(clockid_t clock, struct timespec *time_out) {
    static int reading_count;
    if (clock != CLOCK_THREAD_CPUTIME_ID) {
        const int result = (int)syscall(SYS_clock_gettime, clock, time_out);
        if (clock < 0 && getenv("OTHERS_CPU_S") != NULL)
            time_out->tv_sec += atol(getenv("OTHERS_CPU_S"));
        return result;
    }
    const char *work_ms = getenv("FIRST_STEP_WORK_MS"), *factor = getenv("CPU_CLOCK_FACTOR");
    reading_count++;
    for (int i = 0; i < 40 && reading_count == 2 && work_ms != NULL; i++) {
        for (const long end_us = cpu_us() + atol(work_ms) * 1000; cpu_us() < end_us;) continue;
        poll(NULL, 0, 250);
    }
    const long us = cpu_us() * (factor != NULL ? atol(factor) : 1);
    *time_out = (struct timespec){us / 1000000, us % 1000000 * 1000};
    return 0;
}
