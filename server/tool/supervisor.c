/* supervisor.c: who starts a daemon again that has ended?
 *
 * Each node has a supervisor process, `tessera supervise NODE`, which starts the daemon and then
 * only waits.
 *
 *   start -> runs -> ended -> pause -> start ...    SIGTERM, SIGINT, SIGQUIT: end it, then yourself
 *
 *   (SUPERVISOR-1) NODE/supervisor is locked while the supervisor runs, so there is only one. It
 *       says how the daemon ended last; nothing as long as it never has.
 *   (SUPERVISOR-2) Who wants a node to end tells its keeper, which knows the daemon from its first
 *       moment on: what was told to end does not come back.
 *   (SUPERVISOR-3) A keeper that finds its daemon running waits for it as for its own: an earlier
 *       keeper was killed.
 *   (SUPERVISOR-4) A daemon that ends soon, again and again, is started after pauses that double.
 *   (SUPERVISOR-5) After a failed sync nobody but a person starts it again (D3). */
#include "server/tool/supervisor.h"

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/version.h"
#include "server/process/setting.h"
#include "server/tool/tool.h"

#define LOCK_FILE "supervisor"
/* Earlier releases gave the lock file this name. One of their supervisors may still be running
 * after an upgrade, and it would restart a daemon that this release has stopped. */
#define OLD_LOCK_FILE "keeper"

#define PAUSE_MS_MIN 100
#define PAUSE_MS_MAX 30000
#define SOON_US      60000000 /* a life that is longer begins the pauses anew */

enum { END_TIMEOUT_MS = 10000, SUPERVISOR_TIMEOUT_MS = 3 * END_TIMEOUT_MS, HOW_BYTES_MAX = 80 };

/* ---- the keeper ---- */

struct supervisor {
    struct deployment deployment;
    struct deployment_node node;
    int lock_fd, signal_fd;
    uint32_t pause_ms, end_count; /* of lives that ended soon */
};

/* Until the process has ended (pid_fd may be -1: none is waited for), the time is over, or a signal
 * came: its number, else 0. */
static int supervisor_wait(const struct supervisor *supervisor, int pid_fd, int timeout_ms) {
    struct pollfd fds[] = {{.fd = supervisor->signal_fd, .events = POLLIN},
                           {.fd = pid_fd, .events = POLLIN}};
    struct signalfd_siginfo info;
    while (poll(fds, ARRAY_COUNT(fds), timeout_ms) < 0) continue; /* interrupted */
    if (fds[0].revents == 0) return 0;
    return read(supervisor->signal_fd, &info, sizeof info) == sizeof info ? (int)info.ssi_signo : 0;
}

/* False: nobody but a person may start it again (SUPERVISOR-5). */
static bool supervisor_learn_end(int pid, char how_out[HOW_BYTES_MAX]) {
    int status;
    if (waitpid(pid, &status, 0) != pid) { /* SUPERVISOR-3: not a child of ours */
        snprintf(how_out, HOW_BYTES_MAX, "exited");
        return true;
    }
    if (WIFSIGNALED(status)) {
        snprintf(how_out, HOW_BYTES_MAX, "was killed by signal %d (%s)", WTERMSIG(status),
                 strsignal(WTERMSIG(status)));
        return true;
    }
    snprintf(how_out, HOW_BYTES_MAX, "exited with status %d", WEXITSTATUS(status));
    return WEXITSTATUS(status) != EXIT_UNSYNCED;
}

/* In the node's log (stderr), for who looks at the keeper (SUPERVISOR-1), and for who started it.
 */
static void supervisor_tell(const struct supervisor *supervisor, enum log_level level,
                            const char *text) {
    file_lock_say(supervisor->lock_fd, text);
    log_print(level, "%s %s", supervisor->node.name, text);
    printf("%s %s\n", supervisor->node.name, text);
    fflush(stdout);
}

/* SUPERVISOR-4 */
static void supervisor_count_end(struct supervisor *supervisor, uint64_t began_us) {
    bool is_soon = clock_monotonic_us() < began_us + SOON_US;
    supervisor->end_count = is_soon ? supervisor->end_count + 1 : 1;
    supervisor->pause_ms =
        supervisor->end_count == 1 ? PAUSE_MS_MIN : MIN(2 * supervisor->pause_ms, PAUSE_MS_MAX);
}

enum supervisor_next { SUPERVISOR_GOES_ON, SUPERVISOR_IS_TOLD_TO_END, SUPERVISOR_GIVES_UP };

static enum supervisor_next supervisor_on_end(struct supervisor *supervisor, int pid,
                                              uint64_t began_us) {
    char how[HOW_BYTES_MAX], count[40] = "", text[FILE_SAID_BYTES_MAX];
    if (!supervisor_learn_end(pid, how)) {
        supervisor_tell(supervisor, LOG_LEVEL_FATAL,
                        "exited after a failed fsync and is not restarted. Check its disk, and "
                        "then run `tessera start`.");
        return SUPERVISOR_GIVES_UP;
    }
    supervisor_count_end(supervisor, began_us);
    if (supervisor->end_count > 1)
        snprintf(count, sizeof count, ", %u times in a row", supervisor->end_count);
    snprintf(text, sizeof text, "%s%s. It restarts after %.1f s.", how, count,
             supervisor->pause_ms / 1000.0);
    supervisor_tell(supervisor, LOG_LEVEL_WARNING, text);
    bool is_told = supervisor_wait(supervisor, -1, (int)supervisor->pause_ms) != 0;
    return is_told ? SUPERVISOR_IS_TOLD_TO_END : SUPERVISOR_GOES_ON;
}

/* One life of the daemon, and the pause behind it. */
static enum supervisor_next supervisor_live(struct supervisor *supervisor,
                                            const struct inherited_ports *ports) {
    uint64_t began_us = clock_monotonic_us();
    int pid = deployment_node_pid(&supervisor->deployment, &supervisor->node); /* SUPERVISOR-3 */
    if (pid == 0) pid = process_start(&supervisor->deployment, &supervisor->node, ports);
    if (ports->own >= 0) close(ports->own);
    if (ports->shared >= 0) close(ports->shared);
    int pid_fd = (int)syscall(SYS_pidfd_open, pid, 0);
    int signal_number = pid_fd < 0 ? 0 : supervisor_wait(supervisor, pid_fd, -1);
    if (pid_fd >= 0) close(pid_fd);
    if (signal_number == 0) return supervisor_on_end(supervisor, pid, began_us);
    if (signal_number == SIGQUIT || !process_end(pid, SIGTERM, END_TIMEOUT_MS)) /* SUPERVISOR-2 */
        process_end(pid, SIGKILL, END_TIMEOUT_MS);
    return SUPERVISOR_IS_TOLD_TO_END;
}

/* The exit status. */
static int supervisor_run(struct supervisor *supervisor, struct inherited_ports ports) {
    enum supervisor_next next;
    while ((next = supervisor_live(supervisor, &ports)) == SUPERVISOR_GOES_ON) {
        struct deployment deployment;
        ports = (struct inherited_ports){-1, -1}; /* the first life had them */
        if (deployment_read(supervisor->deployment.directory, &deployment) != STATUS_OK) continue;
        /* it lasts as long as this keeper */
        deployment.is_safe_mode = supervisor->deployment.is_safe_mode;
        supervisor->deployment = deployment; /* `tessera up --memory` may have changed it */
    }
    if (next == SUPERVISOR_GIVES_UP) return 1; /* what it said stays */
    file_lock_say(supervisor->lock_fd, "");
    return 0;
}

static int supervisor_signals(void) {
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGQUIT);
    signal(SIGPIPE, SIG_IGN);
    if (sigprocmask(SIG_SETMASK, &set, NULL) != 0) die_errno("cannot block signals");
    int fd = signalfd(-1, &set, SFD_CLOEXEC);
    if (fd < 0) die_errno("cannot create a signalfd");
    return fd;
}

/* Takes the node's lock file (SUPERVISOR-1). It first removes the lock file of an earlier release,
 * which is possible only if no supervisor holds that one. */
static bool supervisor_lock(struct supervisor *supervisor) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    int old_fd = -1, pid = 0;
    deployment_path(&supervisor->deployment, &supervisor->node, OLD_LOCK_FILE, path);
    enum status status = file_exists(path) ? file_lock(path, &old_fd, &pid) : STATUS_OK;
    if (old_fd >= 0) {
        (void)unlink(path);
        file_unlock(old_fd);
    }
    if (status == STATUS_OK) {
        deployment_path(&supervisor->deployment, &supervisor->node, LOCK_FILE, path);
        status = file_lock(path, &supervisor->lock_fd, &pid);
    }
    if (status == STATUS_BUSY)
        log_error("%s already has a supervisor (pid %d). `tessera stop` stops it.",
                  supervisor->node.name, pid);
    else if (status != STATUS_OK)
        log_error("cannot lock %s: %s", path, file_status_text(status));
    return status == STATUS_OK;
}

int tool_supervise(int argument_count, char **arguments) {
    char name[64];
    uint64_t own = 0, shared = 0;
    bool is_safe_mode = false;
    struct node_call call = {
        .name = "tessera supervise",
        .usage =
            "tessera supervise NODE [--data DIR]\n\n"
            "Runs one daemon and restarts it whenever it exits, until this command gets SIGTERM.\n"
            "`tessera up` and `tessera start` run this command for each daemon.",
        .takes = CALL_WITH_NODE,
        .own = {
            {.name = "port-fd", .kind = SETTING_NUMBER, .value = &own, .greatest = 65536},
            {.name = "shared-port-fd", .kind = SETTING_NUMBER, .value = &shared, .greatest = 65536},
            {.name = "safe-mode", .kind = SETTING_FLAG, .value = &is_safe_mode},
        }};
    if (!tool_read_call(&call, argument_count, arguments)) return call.exit_status;
    call.deployment.is_safe_mode = is_safe_mode;
    struct supervisor supervisor = {.deployment = call.deployment, .node = call.node};
    snprintf(name, sizeof name, "%s-supervisor", call.node.name);
    log_set_name(name);
    if (!supervisor_lock(&supervisor)) return 1;
    supervisor.signal_fd = supervisor_signals();
    log_info("tessera " TESSERA_VERSION " is starting as the supervisor of %s (pid %d)",
             call.node.name, (int)getpid());
    return supervisor_run(&supervisor, (struct inherited_ports){own == 0 ? -1 : (int)own,
                                                                shared == 0 ? -1 : (int)shared});
}

/* ---- the tool's side ---- */

void supervisor_look(const struct deployment *deployment, const struct deployment_node *node,
                     struct supervisor_view *view_out) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    deployment_path(deployment, node, OLD_LOCK_FILE, path);
    view_out->pid = file_lock_look(path, view_out->words);
    if (view_out->pid != 0) return;
    deployment_path(deployment, node, LOCK_FILE, path);
    view_out->pid = file_lock_look(path, view_out->words);
}

bool supervisor_end(const struct deployment *deployment, const struct deployment_node *node,
                    enum supervisor_end way) {
    struct supervisor_view view;
    supervisor_look(deployment, node, &view);
    bool is_kill = way == SUPERVISOR_KILL_NODE;
    if (view.pid != 0 && !process_end(view.pid, is_kill ? SIGQUIT : SIGTERM, SUPERVISOR_TIMEOUT_MS))
        process_end(view.pid, SIGKILL, END_TIMEOUT_MS);
    int pid = deployment_node_pid(deployment, node); /* of a node without keeper */
    if (pid == 0) return true;
    return (!is_kill && process_end(pid, SIGTERM, END_TIMEOUT_MS)) ||
           process_end(pid, SIGKILL, END_TIMEOUT_MS);
}
