/* supervisor.c: `tessera supervise`, the process that restarts a daemon whenever it exits.
 *
 * Each node has its own supervisor. It passes SIGTERM or SIGINT on to the daemon, and exits after
 * the daemon. SIGQUIT makes it send SIGKILL.
 *
 *   (SUPERVISOR-1) A supervisor locks the file NODE/supervisor while it runs, so a node has only
 *       one. The file describes the daemon's last exit, if there was one.
 *   (SUPERVISOR-2) A command stops a node by signalling its supervisor. The supervisor knows the
 *       daemon's pid from the fork on, so no restart can race with the stop.
 *   (SUPERVISOR-3) A supervisor adopts a daemon that is already running. That happens when an
 *       earlier supervisor was killed.
 *   (SUPERVISOR-4) A daemon that keeps exiting soon after its start is restarted with exponential
 *       backoff.
 *   (SUPERVISOR-5) A daemon that exits after a failed fsync is not restarted, because an operator
 *       must check the disk first (D3). Nor is one whose directory was refused (N4), or whose
 *       host has left the cluster (E1).
 *   (SUPERVISOR-6) If `tessera` has been replaced, a supervisor executes the installed program
 *       before it starts its daemon again (E7). etcd is not restarted by an upgrade, so the
 *       supervisor of the controller tells the one of etcd with SIGUSR2 to do the same at once.
 *   (SUPERVISOR-7) If its daemon exits with EXIT_HOST_DOWN, a supervisor stops the whole host
 *       (E16).
 *   (SUPERVISOR-8) A supervisor whose lock file disappears kills its daemon and exits, because no
 *       command could find them any more. It starts nothing in a replaced directory.
 */
#include "tool/host/supervisor.h"

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/backoff.h"
#include "base/version.h"
#include "io/lock_watch.h"
#include "io/log_file.h"
#include "io/service.h"
#include "server/process/program.h"
#include "server/process/setting.h"
#include "tool/host/cluster_stop.h"
#include "tool/host/etcd_member.h"
#include "tool/host/promotion.h"
#include "tool/host/stream_nodes.h"
#include "tool/tool.h"

#define LOCK_FILE "supervisor"

#define PAUSE_MS_MIN 100
#define PAUSE_MS_MAX 30000
#define SOON_US      60000000 /* A daemon that has run this long resets the backoff. */

enum { END_TIMEOUT_MS = 12000, SUPERVISOR_TIMEOUT_MS = 3 * END_TIMEOUT_MS, HOW_BYTES_MAX = 80 };

/* ---- the supervisor process ---- */

struct supervisor {
    struct deployment deployment;
    struct deployment_node node;
    int lock_fd, signal_fd;
    /* The delay before the next restart, and the number of consecutive early exits. */
    uint32_t pause_ms, end_count;
};

/* Waits until the process of `pid_fd` exits, the timeout passes, or a signal arrives. `pid_fd` may
 * be -1. Returns the signal's number, or 0 if none arrived. */
static int supervisor_wait(const struct supervisor *supervisor, int pid_fd, int timeout_ms) {
    struct pollfd fds[] = {{.fd = supervisor->signal_fd, .events = POLLIN},
                           {.fd = pid_fd, .events = POLLIN}};
    struct signalfd_siginfo info;
    while (poll(fds, ARRAY_COUNT(fds), timeout_ms) < 0) continue; /* Retry after EINTR. */
    if (fds[0].revents == 0) return 0;
    return read(supervisor->signal_fd, &info, sizeof info) == sizeof info ? (int)info.ssi_signo : 0;
}

/* SUPERVISOR-8 */
static bool supervisor_check_lock(const struct supervisor *supervisor) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    deployment_path(&supervisor->deployment, &supervisor->node, LOCK_FILE, path);
    return lock_watch_check(supervisor->lock_fd, path);
}

/* Works like supervisor_wait without a timeout, and meanwhile starts the nodes that the controller
 * gives to this host. The loss of the lock file counts as SIGQUIT. */
static int supervisor_watch(struct supervisor *supervisor, int pid_fd) {
    struct pollfd fds[] = {{.fd = supervisor->signal_fd, .events = POLLIN},
                           {.fd = pid_fd, .events = POLLIN}};
    const bool promotes = promotion_is_watched_by(&supervisor->deployment, &supervisor->node);
    const bool starts_streams = stream_nodes_are_watched_by(&supervisor->node);
    while (poll(fds, ARRAY_COUNT(fds), LOCK_WATCH_INTERVAL_MS) <= 0) {
        if (!supervisor_check_lock(supervisor)) return SIGQUIT;
        if (promotes) promotion_look(&supervisor->deployment);
        if (starts_streams) stream_nodes_look(&supervisor->deployment);
    }
    return supervisor_wait(supervisor, pid_fd, -1);
}

/* Reaps the daemon and describes its exit in `how_out`. Returns its exit status, or -1 if it has
 * none. */
static int supervisor_learn_end(int pid, char how_out[HOW_BYTES_MAX]) {
    int status;
    /* A daemon that an earlier supervisor started is not a child of this one, so its exit status is
     * unknown (SUPERVISOR-3). */
    if (waitpid(pid, &status, 0) != pid) {
        snprintf(how_out, HOW_BYTES_MAX, "exited");
        return -1;
    }
    if (WIFSIGNALED(status)) {
        snprintf(how_out, HOW_BYTES_MAX, "was killed by signal %d (%s)", WTERMSIG(status),
                 strsignal(WTERMSIG(status)));
        return -1;
    }
    snprintf(how_out, HOW_BYTES_MAX, "exited with status %d", WEXITSTATUS(status));
    return WEXITSTATUS(status);
}

/* Reports a daemon's exit in the lock file (SUPERVISOR-1), in the node's log, and on stdout. */
static void supervisor_tell(const struct supervisor *supervisor, enum log_level level,
                            const char *text) {
    file_lock_set_status(supervisor->lock_fd, text);
    log_print(level, "%s %s", supervisor->node.name, text);
    if (service_takes_logs(STDOUT_FILENO)) return; /* That stream already has the log's line. */
    printf("%s %s\n", supervisor->node.name, text);
    fflush(stdout);
}

/* Updates the backoff after an exit of the daemon (SUPERVISOR-4). */
static void supervisor_count_end(struct supervisor *supervisor, uint64_t began_us) {
    bool is_soon = clock_monotonic_us() < began_us + SOON_US;
    supervisor->end_count = is_soon ? supervisor->end_count + 1 : 1;
    supervisor->pause_ms =
        supervisor->end_count == 1
            ? PAUSE_MS_MIN
            : (uint32_t)backoff_next(supervisor->pause_ms, PAUSE_MS_MIN, PAUSE_MS_MAX);
}

enum supervisor_next {
    SUPERVISOR_GOES_ON,
    SUPERVISOR_IS_TOLD_TO_END,
    SUPERVISOR_GIVES_UP,
    SUPERVISOR_ENDS_HOST,
};

static enum supervisor_next supervisor_on_end(struct supervisor *supervisor, int pid,
                                              uint64_t began_us) {
    char how[HOW_BYTES_MAX], count[40] = "", text[FILE_STATUS_BYTES_MAX];
    int exit_status = supervisor_learn_end(pid, how);
    if (exit_status == EXIT_RESTART ||
        etcd_member_take_restart(&supervisor->deployment, &supervisor->node))
        return SUPERVISOR_GOES_ON;
    if (exit_status == EXIT_HOST_DOWN) return SUPERVISOR_ENDS_HOST;
    if (exit_status == EXIT_REFUSED) {
        supervisor_tell(supervisor, LOG_LEVEL_FATAL,
                        "cannot run with its directory and is not restarted. Its log says why, and "
                        "what to do.");
        return SUPERVISOR_GIVES_UP;
    }
    if (exit_status == EXIT_REMOVED && supervisor->node.role == ROLE_STREAM) {
        stream_node_delete(&supervisor->deployment, &supervisor->node); /* STREAM-NODES-2 */
        return SUPERVISOR_IS_TOLD_TO_END;
    }
    if (exit_status == EXIT_REMOVED) {
        supervisor_tell(supervisor, LOG_LEVEL_INFO, "has left the cluster and is not restarted.");
        if (supervisor->node.role == ROLE_META) (void)etcd_member_end(&supervisor->deployment);
        return SUPERVISOR_GIVES_UP;
    }
    if (exit_status == EXIT_UNSYNCED) {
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
    int signal_number = supervisor_wait(supervisor, -1, (int)supervisor->pause_ms);
    bool is_told = signal_number != 0 && signal_number != SIGUSR2;
    return is_told ? SUPERVISOR_IS_TOLD_TO_END : SUPERVISOR_GOES_ON;
}

/* Starts or adopts the daemon and waits until it exits. It then also waits out the restart delay.
 */
static enum supervisor_next supervisor_run_once(struct supervisor *supervisor,
                                                const struct inherited_ports *ports) {
    uint64_t began_us = clock_monotonic_us();
    /* If the daemon is already running, as after an earlier supervisor was killed, watch that
     * process and start no other (SUPERVISOR-3). */
    int pid = deployment_node_pid(&supervisor->deployment, &supervisor->node);
    if (!process_check_visible(pid)) return SUPERVISOR_IS_TOLD_TO_END;
    if (pid == 0) pid = process_start(&supervisor->deployment, &supervisor->node, ports);
    if (ports->own >= 0) close(ports->own);
    if (ports->shared >= 0) close(ports->shared);
    int pid_fd = (int)syscall(SYS_pidfd_open, pid, 0);
    int signal_number = pid_fd < 0 ? 0 : supervisor_watch(supervisor, pid_fd);
    if (pid_fd >= 0) close(pid_fd);
    if (signal_number == 0) return supervisor_on_end(supervisor, pid, began_us);
    if (signal_number == SIGUSR2) {
        /* A member that has not executed etcd yet still runs the old `tessera` too. */
        if (program_is_replaced() && program_is_run_by(pid))
            process_end(pid, SIGKILL, END_TIMEOUT_MS);
        return SUPERVISOR_GOES_ON;
    }
    /* Stop the daemon before exiting (SUPERVISOR-2). */
    if (signal_number == SIGQUIT || !process_end(pid, signal_number, END_TIMEOUT_MS))
        process_end(pid, SIGKILL, END_TIMEOUT_MS);
    return SUPERVISOR_IS_TOLD_TO_END;
}

/* Restarts the daemon until a signal or the daemon's exit status ends the supervision. Returns the
 * supervisor's exit status. */
static int supervisor_run(struct supervisor *supervisor, struct inherited_ports ports) {
    enum supervisor_next next;
    while ((next = supervisor_run_once(supervisor, &ports)) == SUPERVISOR_GOES_ON) {
        struct deployment deployment;
        if (!supervisor_check_lock(supervisor)) return 1;
        ports = (struct inherited_ports){-1, -1}; /* Only the first start inherits the sockets. */
        if (program_is_replaced())                /* SUPERVISOR-6 */
            process_become_supervisor(&supervisor->deployment, &supervisor->node);
        if (deployment_read(supervisor->deployment.directory, &deployment) != STATUS_OK) continue;
        /* Safe mode is not in cluster.conf, and lasts as long as this supervisor. */
        deployment.is_safe_mode = supervisor->deployment.is_safe_mode;
        /* `tessera up --memory` may have changed cluster.conf. */
        supervisor->deployment = deployment;
    }
    /* The daemon must not be restarted (SUPERVISOR-5). The reason stays in the lock file
     * for `tessera status`. */
    if (next == SUPERVISOR_GIVES_UP) return 1;
    file_lock_set_status(supervisor->lock_fd, "");
    if (next != SUPERVISOR_ENDS_HOST) return 0;
    file_unlock(supervisor->lock_fd); /* Otherwise this process would be among those to stop. */
    struct deployment stored;         /* `tessera scale` may have added daemons. */
    bool is_read = deployment_read(supervisor->deployment.directory, &stored) == STATUS_OK;
    return cluster_stop_own_host(is_read ? &stored : &supervisor->deployment) ? 0 : 1;
}

static int supervisor_signals(void) {
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGQUIT);
    sigaddset(&set, SIGUSR2);
    signal(SIGPIPE, SIG_IGN);
    if (sigprocmask(SIG_SETMASK, &set, NULL) != 0) die_errno("cannot block signals");
    int fd = signalfd(-1, &set, SFD_CLOEXEC);
    if (fd < 0) die_errno("cannot create a signalfd");
    return fd;
}

/* Takes the node's lock file (SUPERVISOR-1). */
static bool supervisor_lock(struct supervisor *supervisor) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    int pid = 0;
    deployment_path(&supervisor->deployment, &supervisor->node, LOCK_FILE, path);
    enum status status = file_lock(path, &supervisor->lock_fd, &pid);
    if (status == STATUS_BUSY)
        log_error("%s already has a supervisor (pid %d). `tessera stop` stops it.",
                  supervisor->node.name, pid);
    else if (status != STATUS_OK)
        log_error("cannot lock %s: %s", path, file_status_text(status));
    return status == STATUS_OK;
}

/* SUPERVISOR-6 */
static void supervisor_renew_etcd(const struct deployment *deployment) {
    struct deployment_node etcd;
    struct supervisor_view view;
    if (!deployment_etcd_node(deployment, &etcd)) return;
    supervisor_inspect(deployment, &etcd, &view);
    if (view.pid != 0 && !program_is_run_by(view.pid)) (void)kill(view.pid, SIGUSR2);
}

int tool_supervise(int argument_count, char **arguments) {
    char name[64], directory[DEPLOYMENT_PATH_BYTES_MAX];
    uint64_t own = 0, shared = 0;
    bool is_safe_mode = false;
    struct node_call call = {
        .name = "tessera supervise",
        .usage =
            "tessera supervise DAEMON [--data DIR]\n\n"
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
    supervisor.signal_fd = supervisor_signals();
    if (!supervisor_lock(&supervisor)) return 1;
    deployment_path(&call.deployment, &call.node, "", directory);
    log_file_rotate_in(directory);
    if (call.node.role == ROLE_META) supervisor_renew_etcd(&call.deployment);
    log_info("tessera " TESSERA_VERSION " is starting as the supervisor of %s (pid %d)",
             call.node.name, (int)getpid());
    return supervisor_run(&supervisor, (struct inherited_ports){own == 0 ? -1 : (int)own,
                                                                shared == 0 ? -1 : (int)shared});
}

/* ---- functions for other commands ---- */

void supervisor_inspect(const struct deployment *deployment, const struct deployment_node *node,
                        struct supervisor_view *view_out) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    deployment_path(deployment, node, LOCK_FILE, path);
    view_out->pid = file_lock_inspect(path, view_out->last_exit);
}

bool supervisor_end(const struct deployment *deployment, const struct deployment_node *node,
                    enum supervisor_end way) {
    struct supervisor_view view;
    supervisor_inspect(deployment, node, &view);
    bool is_kill = way == SUPERVISOR_KILL_NODE;
    int number = way == SUPERVISOR_DRAIN_NODE ? SIGTERM : SIGINT;
    if (view.pid != 0 && !process_end(view.pid, is_kill ? SIGQUIT : number, SUPERVISOR_TIMEOUT_MS))
        process_end(view.pid, SIGKILL, END_TIMEOUT_MS);
    int pid = deployment_node_pid(deployment, node); /* The daemon may have had no supervisor. */
    if (pid == 0) return true;
    return (!is_kill && process_end(pid, number, END_TIMEOUT_MS)) ||
           process_end(pid, SIGKILL, END_TIMEOUT_MS);
}
