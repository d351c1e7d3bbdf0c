/* wrong_clock.c: a library for LD_PRELOAD that sets the wall clock of chosen processes ahead.
 *
 * A process is two hours ahead while the directory $WRONG_CLOCKS has a file named after its pid.
 */
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *time_out) {
    const int result = (int)syscall(SYS_clock_gettime, clock, time_out);
    if (clock != CLOCK_REALTIME) return result;
    char path[512];
    snprintf(path, sizeof path, "%s/%d", getenv("WRONG_CLOCKS"), (int)getpid());
    if (access(path, F_OK) == 0) time_out->tv_sec += 7200;
    return result;
}
