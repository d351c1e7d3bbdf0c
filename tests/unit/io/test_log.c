/* test_log.c: tests for the format of log lines, and for the functions that end the process. */
#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "io/log.h"
#include "io/log_writer.h"

enum { TIME_BYTES = sizeof "2026-03-14T09:26:53.589Z " - 1 };

static char output[8192];

/* Runs the function in a child process, stores its stderr in `output`, and returns its wait
 * status. */
static int run(void (*function)(void)) {
    int fds[2], status;
    cr_assert_eq(pipe(fds), 0);
    pid_t child = fork();
    if (child == 0) {
        dup2(fds[1], STDERR_FILENO);
        log_set_name("store1");
        function();
        _exit(0);
    }
    close(fds[1]);
    cr_assert_eq(waitpid(child, &status, 0), child);
    cr_assert_gt(read(fds[0], output, sizeof output - 1), TIME_BYTES);
    close(fds[0]);
    return status;
}

static void warn(void) { log_warning("%d\n\033x", 7); }

Test(log, a_line_has_a_level_and_a_name_and_no_control_characters) {
    run(warn);
    cr_expect_str_eq(output + TIME_BYTES, "WARNING store1: 7\\x0a\\x1bx\n");
}

/* The pipe of stderr is not read meanwhile, so it soon blocks like a stalled disk. */
static void warn_more_than_fits(void) {
    alarm(30);
    log_writer_start();
    for (int i = 0; i < 20000; i++) log_warning("line %d", i);
    log_print(LOG_LEVEL_FATAL, "this line waits longest");
}

Test(log, a_blocked_log_does_not_block_its_callers) {
    cr_expect_eq(run(warn_more_than_fits), 0);
    cr_expect_not_null(strstr(output, "WARNING store1: line 0\n"));
}

/* The pipe holds one of these lines, and its reader takes 20 ms for each. Callers that waited for
 * every line would need 20 s. */
static void warn_on_slow_disk(void) {
    int fds[2];
    log_warning("begin");
    CHECK(pipe(fds) == 0 && fcntl(fds[1], F_SETPIPE_SZ, 4096) > 0);
    if (fork() == 0) {
        close(fds[1]);
        while (read(fds[0], output, sizeof output) > 0)
            for (const clock_t end = clock() + CLOCKS_PER_SEC / 50; clock() < end;) continue;
        return;
    }
    dup2(fds[1], STDERR_FILENO);
    alarm(10);
    log_writer_start();
    for (int i = 0; i < 1000; i++) log_warning("%3000d", i);
}

Test(log, the_waits_for_a_slow_log_do_not_add_up) { cr_expect_eq(run(warn_on_slow_disk), 0); }

static void warn_in_unicode(void) { log_warning("\u00e9 \xc2\x9b \xe2\x80\xa8 \xff \xe2\x80"); }

Test(log, unicode_controls_and_invalid_bytes_are_escaped_but_letters_are_not) {
    run(warn_in_unicode);
    cr_expect_str_eq(output + TIME_BYTES,
                     "WARNING store1: \u00e9 \\xc2\\x9b \\xe2\\x80\\xa8 \\xff \\xe2\\x80\n");
}

static void log_long_message(void) {
    static char text[5000];
    memset(text, '\n', sizeof text - 1);
    log_info("%s", text);
}

Test(log, a_long_message_is_cut_and_stays_one_line) {
    cr_expect_eq(run(log_long_message), 0);
    cr_expect_leq(strlen(output), 4096);
    cr_expect_eq(strchr(output, '\n'), output + strlen(output) - 1);
}

static void fail_to_write(void) {
    errno = ENOSPC;
    die_errno("cannot write %s", "a");
}

Test(log, a_failed_system_call_is_reported_with_its_cause_and_a_remedy) {
    int status = run(fail_to_write);
    cr_expect(WIFEXITED(status) && WEXITSTATUS(status) == EXIT_FAILED);
    cr_expect_str_eq(
        output + TIME_BYTES,
        "FATAL store1: cannot write a: No space left on device. Free space on that disk.\n");
}

static void break_invariant(void) { CHECK(getpid() == 0); }

Test(log, a_failed_check_is_a_fatal_line) {
    int status = run(break_invariant);
    cr_expect(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
    cr_expect_eq(strstr(output, "FATAL store1: "), output + TIME_BYTES);
    cr_expect_not_null(strstr(output, "broken invariant: getpid() == 0\n"));
}
