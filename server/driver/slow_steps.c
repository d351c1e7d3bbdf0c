/* slow_steps.c: the accounting of steps that keep a daemon's event loop from its other work.
 *
 * Steps are measured in CPU time, so that a paused process or a crowded machine blames no step.
 *
 *   (SLOW-STEPS-1) Reading the thread's CPU clock is a system call, but reading the kernel's coarse
 *       clock is not. So the CPU clock is read only after a step in which the coarse clock has
 *       ticked. No slow step is missed, but its time includes that of the preceding steps of the
 *       same tick, which lasts 1 to 10 ms.
 *   (SLOW-STEPS-2) Each kind is logged once in QUIET_US, unless a step is twice as long as all
 *       earlier ones of its kind. The line has the count, so it also shows the omitted steps.
 */
#include "server/driver/slow_steps.h"

#include <inttypes.h>
#include <stdio.h>

#include "io/log.h"
#include "io/loop.h"
#include "row/json/json_build.h"

#define QUIET_US   10000000
#define WARNING_US 1000000 /* Shorter steps need no attention from the operator. */

static const char *const cause_names[STEP_CAUSE_COUNT] = {"message", "timer", "disk", "statement",
                                                          "loop"};

static uint64_t thread_cpu_us(void) {
    struct timespec cpu = {0};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &cpu);
    return (uint64_t)cpu.tv_sec * 1000000 + (uint64_t)cpu.tv_nsec / 1000;
}

void slow_steps_begin(struct slow_steps *steps) {
    steps->cpu_us = thread_cpu_us();
    steps->has_begun = true;
}

bool slow_steps_measure(struct slow_steps *steps, const struct timespec *tick) {
    const uint64_t cpu_us = thread_cpu_us();
    steps->tick = *tick;
    steps->step_us = cpu_us - steps->cpu_us;
    steps->cpu_us = cpu_us;
    return steps->has_begun && steps->step_us > SLOW_STEP_US;
}

static struct slow_step_kind *kind_find(struct slow_steps *steps, const char *name) {
    for (uint32_t i = 0; i < steps->kind_count; i++)
        if (i == SLOW_STEP_KINDS_MAX - 1 || strcmp(steps->kinds[i].name, name) == 0)
            return &steps->kinds[i];
    struct slow_step_kind *kind = &steps->kinds[steps->kind_count++];
    strcpy(kind->name, steps->kind_count == SLOW_STEP_KINDS_MAX ? "other" : name);
    return kind;
}

void slow_steps_record(struct slow_steps *steps, enum step_cause cause, const char *detail) {
    char name[sizeof steps->kinds[0].name];
    snprintf(name, sizeof name, "%.10s %.50s", cause_names[cause], detail);
    struct slow_step_kind *kind = kind_find(steps, name);
    const uint64_t step_us = steps->step_us, now_us = clock_monotonic_us();
    const bool is_logged = now_us >= kind->quiet_until_us || step_us >= 2 * kind->max_us;
    steps->counts[cause]++;
    steps->sum_us += step_us;
    steps->max_us = MAX(steps->max_us, step_us);
    kind->count++;
    kind->max_us = MAX(kind->max_us, step_us);
    if (!is_logged) return; /* SLOW-STEPS-2 */
    kind->quiet_until_us = now_us + QUIET_US;
    log_print(step_us < WARNING_US ? LOG_LEVEL_INFO : LOG_LEVEL_WARNING,
              "slow step: %s took %" PRIu64 " ms of CPU time (%" PRIu64 " of this kind so far)",
              name, step_us / 1000, kind->count);
}

void slow_steps_describe(const struct slow_steps *steps, struct json_builder *json) {
    struct json_builder all = json_build_object(json->arena);
    struct json_builder causes = json_build_object(json->arena);
    struct json_builder kinds = json_build_object(json->arena);
    uint64_t count = 0;
    for (uint32_t i = 0; i < STEP_CAUSE_COUNT; i++) {
        json_add_number(&causes, cause_names[i], steps->counts[i]);
        count += steps->counts[i];
    }
    for (uint32_t i = 0; i < steps->kind_count; i++) {
        struct json_builder kind = json_build_object(json->arena);
        json_add_number(&kind, "count", steps->kinds[i].count);
        json_add_number(&kind, "max_us", steps->kinds[i].max_us);
        json_add(&kinds, steps->kinds[i].name, &kind.value);
    }
    json_add_number(&all, "count", count);
    json_add_number(&all, "sum_us", steps->sum_us);
    json_add_number(&all, "max_us", steps->max_us);
    json_add(&all, "causes", &causes.value);
    json_add(&all, "kinds", &kinds.value);
    json_add(json, "slow_steps", &all.value);
}
