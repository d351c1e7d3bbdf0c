/* server/driver/slow_steps.h: counts and logs the steps of an event loop that use much CPU time.
 *
 * The loop calls slow_steps_end after each piece of its work. Only if that returns true does the
 * caller find a name for the work, and pass it to slow_steps_record.
 */
#ifndef SERVER_DRIVER_SLOW_STEPS_H
#define SERVER_DRIVER_SLOW_STEPS_H

#include <stdbool.h>
#include <stdint.h>
#include <time.h>

struct json_builder;

enum { SLOW_STEP_US = 50000, SLOW_STEP_KINDS_MAX = 64 };

enum step_cause {
    STEP_CAUSE_MESSAGE,
    STEP_CAUSE_TIMER,
    STEP_CAUSE_DISK,
    STEP_CAUSE_STATEMENT,
    STEP_CAUSE_LOOP, /* The loop's own work, such as socket I/O and status replies. */
    STEP_CAUSE_COUNT,
};

struct slow_step_kind {
    char name[64];
    uint64_t count, max_us;
    uint64_t quiet_until_us; /* SLOW-STEPS-2 */
};

/* A zeroed struct is valid, and finds no step slow until slow_steps_begin. */
struct slow_steps {
    struct timespec tick; /* The coarse clock at the last reading of the CPU clock. */
    uint64_t cpu_us;      /* That reading. */
    uint64_t step_us;     /* The CPU time between the last two readings. */
    bool has_begun;
    uint64_t counts[STEP_CAUSE_COUNT], sum_us, max_us;
    uint32_t kind_count;
    struct slow_step_kind kinds[SLOW_STEP_KINDS_MAX]; /* The last one takes all further kinds. */
};

/* Starts the first step. All calls must come from the thread of the event loop. */
void slow_steps_begin(struct slow_steps *steps);
/* Reads the CPU clock for slow_steps_end. */
bool slow_steps_measure(struct slow_steps *steps, const struct timespec *tick);
/* Ends a step and starts the next. Returns whether the step was slow (SLOW-STEPS-1). */
static inline bool slow_steps_end(struct slow_steps *steps) {
    struct timespec tick;
    clock_gettime(CLOCK_MONOTONIC_COARSE, &tick);
    if (tick.tv_nsec == steps->tick.tv_nsec && tick.tv_sec == steps->tick.tv_sec) return false;
    return slow_steps_measure(steps, &tick);
}
/* Records the step that has just ended. Its kind is the name of its cause, followed by `detail`. */
void slow_steps_record(struct slow_steps *steps, enum step_cause cause, const char *detail);
/* Adds the member "slow_steps" to a status reply. */
void slow_steps_describe(const struct slow_steps *steps, struct json_builder *json);

#endif
