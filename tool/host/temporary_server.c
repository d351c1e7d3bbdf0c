/* temporary_server.c: starts a server under a watcher that cleans up (temporary_server.h). */
#include "tool/host/temporary_server.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "io/file.h"
#include "server/process/process.h"
#include "server/process/program.h"
#include "tool/tool.h"

enum { LOOK_US = 5000, START_US_MAX = 120000000, END_MS_MAX = 60000, TAIL_BYTES = 1024 };

const char *temporary_server_parent(void) {
    const char *parent = getenv("TMPDIR");
    return parent != NULL && parent[0] != '\0' ? parent : "/tmp";
}

static _Noreturn void server_execute(const char *directory, const struct temporary_options *options,
                                     int output_fd) {
    char program[PATH_MAX];
    const char *arguments[TEMPORARY_ARGUMENTS_MAX + 3] = {program};
    size_t count = 1;
    program_path(options->arguments[0], program);
    for (; count < TEMPORARY_ARGUMENTS_MAX && options->arguments[count] != NULL; count++)
        arguments[count] = options->arguments[count];
    arguments[count++] = "--data";
    arguments[count] = directory;
    const int score_fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
    if (score_fd >= 0) (void)!write(score_fd, "1000", 4); /* TEMPORARY-SERVER-2 */
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    (void)prctl(PR_SET_PDEATHSIG, SIGTERM);
    (void)unsetenv("NOTIFY_SOCKET"); /* The server must not speak for the host's service. */
    if (dup2(output_fd, STDOUT_FILENO) >= 0 && dup2(output_fd, STDERR_FILENO) >= 0)
        execv(program, (char **)(uintptr_t)arguments);
    die_errno("cannot run %s", program);
}

static void end_report(int exit_status, int output_fd) {
    char tail[TAIL_BYTES + 1] = "";
    const off_t skipped = MAX(lseek(output_fd, 0, SEEK_END), TAIL_BYTES) - TAIL_BYTES;
    if (WIFSIGNALED(exit_status) && WTERMSIG(exit_status) == SIGKILL) {
        log_error("the temporary server was killed. The host may have run out of memory.");
        return;
    }
    log_error("the temporary server has ended by itself. Its last output was:");
    if (pread(output_fd, tail, TAIL_BYTES, skipped) > 0) fputs(tail, stderr);
}

/* TEMPORARY-SERVER-1 */
static _Noreturn void watcher_run(const char *directory, const struct temporary_options *options,
                                  int command_pid) {
    sigset_t awaited;
    sigemptyset(&awaited);
    sigaddset(&awaited, SIGTERM);
    sigaddset(&awaited, SIGCHLD);
    sigprocmask(SIG_BLOCK, &awaited, NULL);
    signal(SIGPIPE, SIG_IGN);
    (void)setsid(); /* Ctrl-C goes to the command alone. */
    (void)prctl(PR_SET_PDEATHSIG, SIGTERM);
    FILE *output = tmpfile();
    int exit_status, pid = output != NULL && getppid() == command_pid ? fork() : -1;
    if (pid == 0) server_execute(directory, options, fileno(output));
    while (pid > 0 && sigwaitinfo(&awaited, NULL) != SIGTERM) {
        if (waitpid(pid, &exit_status, WNOHANG) != pid) continue;
        end_report(exit_status, fileno(output));
        pid = 0;
    }
    if (pid > 0 && !process_end(pid, SIGTERM, END_MS_MAX))
        (void)process_end(pid, SIGKILL, END_MS_MAX);
    if (!directory_remove(directory))
        log_warning("cannot remove %s. Remove it yourself.", directory);
    _exit(0);
}

bool temporary_server_start(struct temporary_server *server,
                            const struct temporary_options *options) {
    char path[PATH_MAX], status_line[FILE_STATUS_BYTES_MAX];
    const int command_pid = getpid();
    snprintf(server->directory, sizeof server->directory, "%.400s/tessera-%s-XXXXXX",
             temporary_server_parent(), options->purpose);
    if (mkdtemp(server->directory) == NULL) die_errno("cannot create %s", server->directory);
    fflush(NULL);
    server->watcher_pid = fork();
    if (server->watcher_pid < 0) die_errno("cannot start a process");
    if (server->watcher_pid == 0) watcher_run(server->directory, options, command_pid);
    snprintf(path, sizeof path, "%s/%s", server->directory, options->lock_file);
    const uint64_t end_us = clock_monotonic_us() + START_US_MAX;
    while (server->watcher_pid != 0 && clock_monotonic_us() < end_us) {
        if (file_lock_inspect(path, status_line) != 0 &&
            strcmp(status_line, options->ready_status) == 0)
            return true;
        if (waitpid(server->watcher_pid, NULL, WNOHANG) != 0) server->watcher_pid = 0;
        usleep(LOOK_US);
    }
    log_error("the temporary server in %s did not start.", server->directory);
    return false;
}

void temporary_server_stop(struct temporary_server *server) {
    if (server->watcher_pid != 0) (void)process_end(server->watcher_pid, SIGTERM, 3 * END_MS_MAX);
    server->watcher_pid = 0;
}
