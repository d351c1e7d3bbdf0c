/* foreground.c: the life of `tessera run`, and of `tessera up` without --background.
 *
 *   (FOREGROUND-1) The process locks DIR/foreground, and stays until it gets SIGINT or SIGTERM. It
 *       then stops the cluster. `tessera down` sends that signal.
 *   (FOREGROUND-2) While it runs, it starts every supervisor. Another command, such as `tessera
 *       restart`, creates the file NODE.start and sends SIGUSR1. Under systemd, all daemons thus
 *       stay in the service's sandbox and cgroup, and log to its journal. Only the owner of the
 *       directory can make such a request.
 *   (FOREGROUND-3) A cluster on one machine is ready for systemd when a SQL daemon serves. One host
 *       of several is also ready when its start has timed out. It may be waiting for hosts that
 *       boot later, and systemd would otherwise stop it for good. A witness has no SQL daemon.
 *   (FOREGROUND-4) A stop finds the supervisors by their lock files. If the directory is
 *       deleted or replaced, the process instead stops those that it has started, and fails. The
 *       lock files at that path may then belong to another cluster.
 */
#include "tool/host/foreground.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "io/lock_watch.h"
#include "io/ownership.h"
#include "io/service.h"
#include "tool/host/start.h"
#include "tool/host/supervisor.h"
#include "tool/tool.h"

#define REQUEST_TIMEOUT_US 30000000
#define END_TIMEOUT_MS     30000

/* The request is an empty file, because a node must also start on a full disk. */
static void request_path(const struct deployment *deployment, const struct deployment_node *node,
                         char path_out[DEPLOYMENT_PATH_BYTES_MAX]) {
    char name[sizeof node->name + 16];
    snprintf(name, sizeof name, "%s.%s", node->name,
             deployment->is_safe_mode ? "start-safe" : "start");
    deployment_path(deployment, NULL, name, path_out);
}

static void foreground_signals(sigset_t *set_out) {
    sigemptyset(set_out);
    sigaddset(set_out, SIGINT);
    sigaddset(set_out, SIGTERM);
    sigaddset(set_out, SIGCHLD);
    sigaddset(set_out, SIGUSR1);
}

static int lock_fd = -1; /* The lock lasts until the process exits. */

/* FOREGROUND-4 */
static bool foreground_check_lock(const struct deployment *deployment) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    deployment_path(deployment, NULL, FOREGROUND_LOCK_FILE, path);
    return lock_watch_check(lock_fd, path);
}

bool foreground_claim(const struct deployment *deployment) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    sigset_t set;
    foreground_signals(&set);
    sigprocmask(SIG_BLOCK, &set, NULL);
    deployment_path(deployment, NULL, FOREGROUND_LOCK_FILE, path);
    enum status status = file_lock(path, &lock_fd, NULL);
    if (status != STATUS_OK) log_error("cannot lock %s: %s", path, file_status_text(status));
    return status == STATUS_OK;
}

/* The children that have not been reaped. An unused entry is 0. */
struct children {
    int starter_pid;
    int supervisor_pids[DEPLOYMENT_NODES_MAX]; /* FOREGROUND-4 */
};

static void children_replace_supervisor(struct children *children, int old_pid, int new_pid) {
    for (uint32_t i = 0; i < DEPLOYMENT_NODES_MAX; i++) {
        if (children->supervisor_pids[i] != old_pid) continue;
        children->supervisor_pids[i] = new_pid;
        return;
    }
}

/* Returns whether all of them have exited. */
static bool children_end_supervisors(const struct children *children) {
    bool have_ended = true;
    for (uint32_t i = 0; i < DEPLOYMENT_NODES_MAX; i++)
        if (children->supervisor_pids[i] != 0)
            have_ended &= process_end(children->supervisor_pids[i], SIGINT, END_TIMEOUT_MS);
    return have_ended;
}

/* Starts the supervisors that other commands have requested (FOREGROUND-2). */
static void foreground_serve_requests(const char *directory, struct children *children) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    const struct inherited inherited = {{-1, -1}, PROCESS_INHERITS_STDOUT};
    struct deployment deployment;
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    if (deployment_read(directory, &deployment) != STATUS_OK) return;
    for (uint32_t i = 0, count = deployment_nodes_with_etcd(&deployment, nodes); i < 2 * count;
         i++) {
        deployment.is_safe_mode = i >= count;
        request_path(&deployment, &nodes[i % count], path);
        if (unlink(path) != 0) continue;
        const int pid = process_start_supervisor(&deployment, &nodes[i % count], &inherited);
        if (pid > 0) children_replace_supervisor(children, 0, pid);
        /* SIGTERM may come next, and the stop must find this supervisor. */
        start_await_supervisor(
            &deployment, &(struct start){.node = nodes[i % count], .supervisor_pid = MAX(pid, 0)});
    }
}

static bool foreground_is_ready(const char *directory) {
    char controllers[HOST_CONTROLLERS_BYTES];
    struct deployment deployment;
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    if (deployment_read(directory, &deployment) != STATUS_OK) return false;
    if (deployment_controllers(&deployment, controllers)) return true; /* FOREGROUND-3 */
    for (uint32_t i = deployment_nodes(&deployment, nodes); i-- > 0;)
        if (nodes[i].role == ROLE_SQL && deployment_node_serves(&deployment, &nodes[i]))
            return true;
    return false;
}

/* Reaps all children that have exited, which as PID 1 includes orphans. Returns false if the
 * starter has failed. */
static bool foreground_reap(struct children *children) {
    for (int pid, status; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
        children_replace_supervisor(children, pid, 0);
        if (pid != children->starter_pid) continue;
        children->starter_pid = 0;
        if (status != 0) return false;
    }
    return true;
}

int foreground_run(const struct deployment *deployment, int starter_pid) {
    const struct timespec look_interval = {.tv_sec = 1};
    struct children children = {.starter_pid = starter_pid};
    bool is_ready = false, has_failed = false, has_lock = true;
    sigset_t set;
    foreground_signals(&set);
    while (!has_failed) {
        /* No SQL daemon may serve yet if the start was late. */
        if (!is_ready && (is_ready = foreground_is_ready(deployment->directory)))
            service_notify("READY=1");
        int number = sigtimedwait(&set, NULL, &look_interval);
        has_lock = foreground_check_lock(deployment);
        if (!has_lock || number == SIGINT || number == SIGTERM) break;
        if (number == SIGUSR1) foreground_serve_requests(deployment->directory, &children);
        has_failed = !foreground_reap(&children);
    }
    service_notify("STOPPING=1");
    if (children.starter_pid != 0) (void)process_end(children.starter_pid, SIGKILL, END_TIMEOUT_MS);
    struct deployment stored; /* `tessera scale` may have added daemons. */
    bool is_read = has_lock && deployment_read(deployment->directory, &stored) == STATUS_OK;
    if (!is_read && !children_end_supervisors(&children)) has_failed = true;
    return has_lock && tool_end_all(is_read ? &stored : deployment) && !has_failed ? 0 : 1;
}

/* ---- for other commands ---- */

int foreground_pid(const struct deployment *deployment) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    deployment_path(deployment, NULL, FOREGROUND_LOCK_FILE, path);
    return file_lock_holder(path);
}

bool foreground_is_waiting(const char *directory, char reason_out[FILE_STATUS_BYTES_MAX]) {
    char path[DEPLOYMENT_PATH_BYTES_MAX + sizeof WAITING_LOCK_FILE];
    snprintf(path, sizeof path, "%s/" WAITING_LOCK_FILE, directory);
    return file_lock_inspect(path, reason_out) != 0 && reason_out[0] != '\0';
}

int foreground_start_supervisor(const struct deployment *deployment,
                                const struct deployment_node *node) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    const struct timespec pause = {.tv_nsec = 10000000};
    uint64_t end_us = clock_monotonic_us() + REQUEST_TIMEOUT_US;
    struct supervisor_view supervisor = {0};
    int pid = foreground_pid(deployment);
    if (!process_check_visible(pid)) return -1;
    request_path(deployment, node, path);
    int fd = ownership_open(path, O_WRONLY | O_CREAT);
    if (fd < 0) die_errno("cannot create %s", path);
    close(fd);
    bool was_sent = pid != 0 && kill(pid, SIGUSR1) == 0;
    while (was_sent && supervisor.pid == 0 && clock_monotonic_us() < end_us) {
        nanosleep(&pause, NULL);
        supervisor_inspect(deployment, node, &supervisor);
    }
    if (supervisor.pid != 0) return supervisor.pid;
    (void)unlink(path);
    log_error("the `tessera up` that runs this cluster (pid %d) did not start %s. Its output gives "
              "the reason.",
              pid, node->name);
    return -1;
}

void foreground_end(const struct deployment *deployment) {
    int pid = foreground_pid(deployment);
    if (pid != 0) (void)process_end(pid, SIGTERM, END_TIMEOUT_MS);
}
