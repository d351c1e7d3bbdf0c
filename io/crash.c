/* crash.c: the handler of fatal signals, which writes a stack trace to the text log.
 *
 * GCC's libbacktrace unwinds the stack and reads the debug information. It takes its memory from
 * mmap, so it works when the heap is damaged.
 *
 *   (CRASH-1) The handler writes the log itself, because the crashed thread may hold the mutex of
 *       the log's writer.
 *   (CRASH-2) The process ends within REPORT_SECONDS_MAX, even if the report hangs on a lock of the
 *       C library or on a stalled disk. A failover is waiting for that end.
 *   (CRASH-3) The main thread handles signals on a separate stack, so that the overflow of a
 *       fiber's stack is reported too.
 */
#include "io/crash.h"

#include <backtrace.h>
#include <dlfcn.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/version.h"
#include "io/log.h"

enum {
    REPORT_SECONDS_MAX = 5,
    FRAMES_MAX = 64,
    TEXT_BYTES_MAX = 512,
    SIGNAL_STACK_BYTES = 256 << 10,
};

static const int fatal_signals[] = {SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT};

static _Thread_local struct {
    void (*describe)(const void *context, char *text_out, size_t size);
    const void *context;
} describer;

void crash_set_describer(void (*describe)(const void *context, char *text_out, size_t size),
                         const void *context) {
    describer.describe = describe;
    describer.context = context;
}

PRINTF_LIKE(1, 2) static void report_line(const char *format, ...) {
    char line[LOG_PREFIX_BYTES_MAX + TEXT_BYTES_MAX];
    size_t size = log_prefix_format(LOG_LEVEL_FATAL, line);
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line + size, TEXT_BYTES_MAX, format, arguments);
    va_end(arguments);
    size = strlen(line);
    line[size++] = '\n';
    log_line_send(LOG_LEVEL_FATAL, line, size); /* CRASH-1 */
}

/* Code without debug information gets its file and offset, which addr2line can resolve later. */
static void report_address(uint32_t index, uintptr_t address) {
    Dl_info module;
    if (dladdr((void *)address, &module) == 0) return;
    report_line("  #%u %s+%#lx %s", index, basename(module.dli_fname),
                (unsigned long)(address - (uintptr_t)module.dli_fbase),
                module.dli_sname != NULL ? module.dli_sname : "");
}

/* A result other than 0 ends the trace. Shape fixed by libbacktrace. */
static int on_frame(void *context, uintptr_t address, const char *file, int line,
                    const char *function) {
    uint32_t *count = context;
    if (function != NULL && file != NULL) {
        /* The compiler ran in the build directory, so the path in the tree follows "../". */
        const char *parent = strstr(file, "../");
        report_line("  #%u %s at %s:%d", *count, function, parent != NULL ? parent + 3 : file,
                    line);
    } else {
        report_address(*count, address);
    }
    return ++*count >= FRAMES_MAX;
}

/* An error only means that a frame has no name. Shape fixed by libbacktrace. */
static void on_trace_error(void *context, const char *message, int error) {
    (void)context, (void)message, (void)error;
}

struct trace {
    struct backtrace_state *state;
    uint32_t frame_count;
};

/* One address gives several frames if calls were inlined. Shape fixed by libbacktrace. */
static int on_address(void *context, uintptr_t address) {
    struct trace *trace = context;
    const uint32_t count_before = trace->frame_count;
    if (trace->state != NULL)
        backtrace_pcinfo(trace->state, address, on_frame, on_trace_error, &trace->frame_count);
    if (trace->frame_count == count_before) report_address(trace->frame_count++, address);
    return trace->frame_count >= FRAMES_MAX;
}

static void report_stack(void) {
    struct trace trace = {backtrace_create_state(NULL, 0, on_trace_error, NULL), 0};
    backtrace_simple(trace.state, 0, on_address, on_trace_error, &trace);
}

static void on_fatal_signal(int number) {
    static atomic_flag is_reporting = ATOMIC_FLAG_INIT;
    /* If a second thread crashes, it waits for the first one to end the process. */
    while (atomic_flag_test_and_set(&is_reporting)) pause();
    signal(SIGALRM, SIG_DFL);
    alarm(REPORT_SECONDS_MAX); /* CRASH-2 */
    report_line("Tessera " TESSERA_VERSION
                " has crashed with SIG%s. Please report this stack trace:",
                sigabbrev_np(number));
    report_stack();
    /* The describer comes after the trace, because it may crash on the damaged state. */
    if (describer.describe != NULL) {
        char text[TEXT_BYTES_MAX];
        describer.describe(describer.context, text, sizeof text);
        report_line("%s", text);
    }
    signal(number, SIG_DFL);
    raise(number); /* The signal is blocked until this handler returns. */
}

void crash_catch_signals(void) {
    static char signal_stack[SIGNAL_STACK_BYTES];
    (void)sigaltstack(&(stack_t){.ss_sp = signal_stack, .ss_size = sizeof signal_stack}, NULL);
    struct sigaction action = {.sa_handler = on_fatal_signal, .sa_flags = SA_ONSTACK}; /* CRASH-3 */
    sigfillset(&action.sa_mask);
    sigdelset(&action.sa_mask, SIGALRM);
    for (size_t i = 0; i < ARRAY_COUNT(fatal_signals); i++) {
        struct sigaction before;
        if (sigaction(fatal_signals[i], NULL, &before) == 0 && before.sa_handler == SIG_DFL)
            (void)sigaction(fatal_signals[i], &action, NULL);
    }
}
