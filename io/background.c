/* background.c: the quanta of threads with long work. background.h states the invariants. */
#include "io/background.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <time.h>
#include <unistd.h>

#include "base/scheduler.h"
#include "io/loop.h"

#define SHARE_DIVISOR         5
#define BACKOFF_SHARE_DIVISOR 12
/* A single long wait, such as a sync, must not cause a long quantum. */
#define LEAD_US_MAX 50000
#define LEAD_US_MIN (-20000)
#define REST_US     (SCHEDULER_QUANTUM_US * 3 / 2)

/* An idle host also wakes a thread late, by the kernel's timer slack of 50 microseconds or more. */
#define IDLE_LATENCY_US 100
/* A single long wait, such as a pause of the process, must not cause a long backoff. */
#define LATENCY_US_MAX  2000
#define LATENCY_SAMPLES 16
#define BACKOFF_FACTOR  6
#define BACKOFF_US_MAX  1500

enum { PIECE_BYTES = 1 << 20, SMALL_PIECE_BYTES = 128 << 10 };

static _Thread_local struct {
    enum background_pace pace;
    bool has_changed_policy;
    uint64_t ended_us, ended_cpu_us; /* Both clocks at the end of the last quantum. */
    uint64_t check_us;               /* The present quantum cannot end before this time. */
    int64_t lead_us;    /* The thread can wait this long and still have its share (BACKGROUND-2). */
    int64_t latency_us; /* The exponential moving average of the wakeup latency. */
} own;

static uint64_t thread_cpu_us(void) {
    struct timespec time;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    return (uint64_t)time.tv_sec * 1000000 + (uint64_t)time.tv_nsec / 1000;
}

/* A policy that the operator has chosen for the process stays. */
static void policy_follow_pace(void) {
    const struct sched_param none = {0};
    if (own.pace == BACKGROUND_UNPACED && own.has_changed_policy)
        own.has_changed_policy = sched_setscheduler(0, SCHED_OTHER, &none) != 0;
    else if (own.pace != BACKGROUND_UNPACED && sched_getscheduler(0) == SCHED_OTHER)
        own.has_changed_policy = sched_setscheduler(0, SCHED_BATCH, &none) == 0;
}

/* The sleep grows with the wakeup latency, which shows that other threads want the processors. */
static void sleep_with_backoff(int64_t rest_us) {
    const int64_t excess_us = MAX(own.latency_us - IDLE_LATENCY_US, 0);
    const int64_t sleep_us = rest_us + MIN(excess_us * BACKOFF_FACTOR, BACKOFF_US_MAX);
    const uint64_t begin_us = clock_monotonic_us();
    if (usleep((useconds_t)sleep_us) != 0) return;
    const int64_t late_us = (int64_t)(clock_monotonic_us() - begin_us) - sleep_us;
    own.latency_us += (MIN(late_us, LATENCY_US_MAX) - own.latency_us) / LATENCY_SAMPLES;
}

void background_begin(enum background_pace pace) {
    if (pace != own.pace) {
        own.pace = pace;
        policy_follow_pace();
    }
    if (pace == BACKGROUND_UNPACED) return;
    own.ended_us = clock_monotonic_us();
    own.lead_us = LEAD_US_MAX;
}

void background_yield(enum background_pace pace) {
    if (pace != own.pace) background_begin(pace);
    if (pace == BACKGROUND_UNPACED) return;
    /* The clock of CPU time needs a system call, and this one does not. */
    const uint64_t now_us = clock_monotonic_us();
    if (now_us < own.check_us) return;
    const uint64_t used_us = thread_cpu_us() - own.ended_cpu_us;
    if (used_us < SCHEDULER_QUANTUM_US) {
        own.check_us = now_us + SCHEDULER_QUANTUM_US - used_us;
        return;
    }
    const int64_t divisor = pace == BACKGROUND_YIELDING ? SHARE_DIVISOR : BACKOFF_SHARE_DIVISOR;
    own.lead_us += (int64_t)used_us * divisor - (int64_t)(now_us - own.ended_us);
    own.lead_us = MIN(MAX(own.lead_us, LEAD_US_MIN), LEAD_US_MAX);
    own.ended_us = now_us;
    own.ended_cpu_us += used_us;
    if (own.lead_us <= 0) return;
    if (pace == BACKGROUND_YIELDING)
        usleep(1);
    else
        sleep_with_backoff(pace == BACKGROUND_RESTING ? REST_US : 1);
}

size_t background_piece_bytes(void) {
    return own.pace == BACKGROUND_UNPACED ? PIECE_BYTES : SMALL_PIECE_BYTES;
}

bool background_write_back(int fd, uint64_t offset) {
    if (sync_file_range(fd, (off_t)offset, 0,
                        SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE) == 0)
        return true;
    const bool is_unsupported = errno == ENOSYS || errno == EPERM || errno == EOPNOTSUPP;
    return is_unsupported && fdatasync(fd) == 0;
}
