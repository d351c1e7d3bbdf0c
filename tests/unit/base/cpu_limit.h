/* A bound on the processor time of a unit test, for tests of an algorithm's complexity. */
#ifndef TESTS_UNIT_BASE_CPU_LIMIT_H
#define TESTS_UNIT_BASE_CPU_LIMIT_H

#include <criterion/criterion.h>
#include <sys/resource.h>

/* Makes the test fail with SIGXCPU once it has used this much processor time. Criterion runs each
 * test in a process of its own. Unlike a timeout, the bound does not depend on other load. */
static inline void limit_cpu_seconds(rlim_t seconds) {
    struct rlimit limit = {.rlim_cur = seconds, .rlim_max = seconds + 1};
    cr_assert_eq(setrlimit(RLIMIT_CPU, &limit), 0);
}

#endif
