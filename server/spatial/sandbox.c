/* sandbox.c: a seccomp allow-list, which keeps an exploited bug of GEOS or PROJ inside its process.
 *
 * Any other call fails with EPERM instead of killing the process. The libraries probe for optional
 * files such as proj.ini, and their probes change from one version to the next. A call through
 * another ABI, such as that of i386, does kill the process.
 */
#include "server/spatial/sandbox.h"

#include <errno.h>
#include <linux/futex.h>
#include <seccomp.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/sanitize.h"

struct allowed_call {
    int number;
    unsigned condition_count;
    struct scmp_arg_cmp conditions[2];
};

static int allow_calls(scmp_filter_ctx filter) {
    const struct scmp_arg_cmp not_executable = SCMP_A2(SCMP_CMP_MASKED_EQ, PROT_EXEC, 0);
    const struct scmp_arg_cmp anonymous = SCMP_A3(SCMP_CMP_MASKED_EQ, MAP_ANONYMOUS, MAP_ANONYMOUS);
    const struct allowed_call calls[] = {
        {SCMP_SYS(read), 1, {SCMP_A0(SCMP_CMP_EQ, STDIN_FILENO, 0)}},
        {SCMP_SYS(write), 1, {SCMP_A0(SCMP_CMP_EQ, STDOUT_FILENO, 0)}},
        {.number = SCMP_SYS(exit_group)},
        /* These serve malloc, and the limit on the heap of a job. */
        {.number = SCMP_SYS(brk)},
        {.number = SCMP_SYS(mremap)},
        {.number = SCMP_SYS(munmap)},
        {SCMP_SYS(mmap), 2, {not_executable, anonymous}},
        {SCMP_SYS(mprotect), 1, {not_executable}},
        {SCMP_SYS(madvise), 1, {SCMP_A2(SCMP_CMP_EQ, MADV_DONTNEED, 0)}},
        {SCMP_SYS(prlimit64),
         2,
         {SCMP_A0(SCMP_CMP_EQ, 0, 0), SCMP_A1(SCMP_CMP_EQ, RLIMIT_DATA, 0)}},
        /* pthread_once, qsort, std::random_device and ASan do not expect these to fail. */
        {SCMP_SYS(futex), 1, {SCMP_A1(SCMP_CMP_EQ, FUTEX_WAKE_PRIVATE, 0)}},
        {.number = SCMP_SYS(sysinfo)},
        {.number = SCMP_SYS(getrandom)},
        {.number = SCMP_SYS(sigaltstack)},
        /* abort sends a signal to its own process. */
        {.number = SCMP_SYS(getpid)},
        {.number = SCMP_SYS(gettid)},
        {.number = SCMP_SYS(rt_sigprocmask)},
        {SCMP_SYS(tgkill), 1, {SCMP_A0(SCMP_CMP_EQ, (scmp_datum_t)getpid(), 0)}},
    };
    int result = 0;
    for (size_t i = 0; i < ARRAY_COUNT(calls) && result == 0; i++)
        result = seccomp_rule_add_array(filter, SCMP_ACT_ALLOW, calls[i].number,
                                        calls[i].condition_count, calls[i].conditions);
    /* The standard error is the daemon's log, so only a sanitizer's report may go there. */
    if (result == 0 && (sanitize_address || sanitize_thread))
        result = seccomp_rule_add(filter, SCMP_ACT_ALLOW, SCMP_SYS(write), 1,
                                  SCMP_A0(SCMP_CMP_EQ, STDERR_FILENO, 0));
    return result;
}

bool sandbox_enter(void) {
    scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ERRNO(EPERM));
    if (filter == NULL) return false;
    const bool is_loaded = allow_calls(filter) == 0 && seccomp_load(filter) == 0;
    seccomp_release(filter);
    return is_loaded;
}
