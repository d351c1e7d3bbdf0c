/* start.c: spawns a supervisor for each node, and waits until the daemons serve.
 *
 *   (START-1) A command waits until the daemon's pid file says that it serves (DAEMON-1), whichever
 *       process has started it. So two concurrent starts, or a race with a supervisor's restart, do
 *       no harm.
 *   (START-2) A daemon that exits before it serves is a failure for the command that spawned its
 *       supervisor. The command sees the exit in the supervisor's lock file (SUPERVISOR-1).
 *   (START-3) With --safe-mode, a SQL daemon that runs normally is restarted, because it may be the
 *       one that the administrator cannot log in to. The mode is only an argument of the supervisor
 *       and the daemon, so it ends with them.
 *   (START-4) A command waits as long as a node makes progress with recovering or copying its rows,
 *       because the size of the data has no bound. The timeout counts from the last progress.
 *       A recovering daemon may be too busy to answer, so its use of CPU time is progress too, up
 *       to a limit that grows with the bytes that it has read.
 */
#include "tool/host/start.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "io/certificate.h"
#include "io/service.h"
#include "server/process/secret.h"
#include "tool/host/foreground.h"
#include "tool/host/promotion.h"
#include "tool/host/supervisor.h"
#include "tool/tool.h"

#define TIMEOUT_US 60000000
#define LOOK_NS    10000000
/* The interval at which a waiting command prints the reasons for the wait. */
#define QUIET_US 2000000

struct setting tool_timeout_setting(uint64_t *value) {
    return (struct setting){.name = "timeout",
                            .kind = SETTING_NUMBER,
                            .value = value,
                            .least = 1,
                            .greatest = 86400,
                            .what = "SECONDS",
                            .help = "Stop waiting when the daemons have made no progress for this "
                                    "long. Default: 60."};
}

/* ---- safe mode (START-3) ---- */

struct setting tool_safe_mode_setting(bool *value) {
    return tool_flag_setting("safe-mode", value,
                             "Start or restart the SQL daemons without events and persisted "
                             "variables, for repairs.");
}

void tool_print_safe_mode(const struct deployment *deployment) {
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    uint32_t node_count = deployment_nodes(deployment, nodes), safe_count = 0;
    for (uint32_t i = 0; i < node_count; i++) {
        if (nodes[i].role != ROLE_SQL ||
            !process_is_in_safe_mode(deployment_node_pid(deployment, &nodes[i])))
            continue;
        printf("%s%s", safe_count++ == 0 ? "note: in safe mode: " : ", ", nodes[i].name);
    }
    if (safe_count == 0) return;
    printf(". No events run there, and persisted variables are ignored.\n"
           "      Use RESET PERSIST, ALTER DEFINER = .. EVENT .. DISABLE or DROP EVENT as needed.\n"
           "      Then run `tessera down` and `tessera up` to leave safe mode.\n");
}

static void end_unless_in_safe_mode(const struct deployment *deployment,
                                    const struct deployment_node *node) {
    struct supervisor_view supervisor;
    supervisor_inspect(deployment, node, &supervisor);
    int pid = deployment_node_pid(deployment, node);
    if (pid == 0) pid = supervisor.pid;
    if (pid == 0 || process_is_in_safe_mode(pid) || !process_check_visible(pid)) return;
    printf("  stopping %s (pid %d) to restart it in safe mode\n", node->name, pid);
    fflush(stdout);
    supervisor_end(deployment, node, SUPERVISOR_END_NODE);
}

/* ---- starting ---- */

enum start_need start_need(const struct deployment *deployment,
                           const struct deployment_node *node) {
    struct supervisor_view supervisor;
    if (deployment_node_is_removed(deployment, node)) return START_NOTHING;
    if (deployment->is_safe_mode && node->role == ROLE_SQL)
        end_unless_in_safe_mode(deployment, node);
    supervisor_inspect(deployment, node, &supervisor);
    if (deployment_node_pid(deployment, node) != 0)
        return supervisor.pid == 0 ? START_SUPERVISOR : START_NOTHING;
    /* A supervisor is just starting the daemon (START-1). */
    if (supervisor.pid != 0 && supervisor.last_exit[0] == '\0') return START_NOTHING;
    if (supervisor.pid != 0) supervisor_end(deployment, node, SUPERVISOR_END_NODE);
    return START_NODE;
}

void start_withdraw_token(const struct deployment *deployment) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    deployment_path(deployment, NULL, CERTIFICATE_FOLDER "/" SECRET_STANDING_TOKEN_FILE, path);
    if (file_exists(path) && unlink(path) != 0) die_errno("cannot remove %s", path);
}

bool start_begin(const struct deployment *deployment, struct start *start, enum start_need need,
                 const struct inherited *inherited) {
    start->was_running = need == START_SUPERVISOR;
    if (need == START_NOTHING) return true;
    const bool has_foreground = foreground_pid(deployment) != 0;
    if (!has_foreground) start_withdraw_token(deployment);
    int pid = has_foreground ? foreground_start_supervisor(deployment, &start->node)
                             : process_start_supervisor(deployment, &start->node, inherited);
    start->supervisor_pid = MAX(pid, 0);
    return pid >= 0;
}

static void stop_signals(sigset_t *set_out) {
    sigemptyset(set_out);
    sigaddset(set_out, SIGINT);
    sigaddset(set_out, SIGTERM);
}

void starts_hold_signals(void) {
    sigset_t set;
    stop_signals(&set);
    sigprocmask(SIG_BLOCK, &set, NULL);
}

void starts_release_signals(void) {
    sigset_t set;
    stop_signals(&set);
    sigprocmask(SIG_UNBLOCK, &set, NULL);
}

/* The supervisor is a child of either this process or a `tessera up` in the foreground. */
bool start_has_supervisor(const struct start *start) {
    if (start->supervisor_pid == 0) return false;
    int reaped = waitpid(start->supervisor_pid, NULL, WNOHANG);
    return reaped == 0 || (reaped < 0 && kill(start->supervisor_pid, 0) == 0);
}

/* Checks the progress of one node's start. START_LATE means that it is still in progress. */
static enum start_outcome start_look(const struct deployment *deployment, struct start *start) {
    struct supervisor_view supervisor;
    start->serves = start->serves || deployment_node_serves(deployment, &start->node);
    /* The controller reports that it serves before the storage nodes can show that its directory is
     * old. It then exits for good, and they would wait for it in vain. */
    if (start->serves && start->node.role == ROLE_META)
        start->serves = deployment_node_pid(deployment, &start->node) != 0;
    if (start->serves) return START_SERVES;
    /* The other nodes of a removed host are locked out, and would wait in vain. */
    if (deployment_node_is_removed(deployment, &start->node))
        return deployment_is_removed(deployment) ? START_ENDED : START_SERVES;
    /* The host's vote may have moved while it was down (E15). */
    if ((start->node.role == ROLE_META || start->node.role == DEPLOYMENT_ROLE_ETCD) &&
        promotion_vote_has_moved(deployment))
        return START_SERVES;
    /* A stream node that is no longer needed disappears (STREAM-NODES-2). */
    if (start->node.role == ROLE_STREAM &&
        !deployment_find(deployment, start->node.name, &(struct deployment_node){0}))
        return START_SERVES;
    bool is_ours = start_has_supervisor(start);
    /* This command's supervisor exits if another one already holds the node's lock. The wait then
     * continues for the other supervisor's daemon (START-1). */
    if (!is_ours) start->supervisor_pid = 0;
    supervisor_inspect(deployment, &start->node, &supervisor);
    bool has_ended = supervisor.last_exit[0] != '\0' && supervisor.pid == start->supervisor_pid;
    /* A member of etcd that crashes on damaged files is rebuilt at its restart (ETCD-FILES-2). */
    has_ended &= start->node.role != DEPLOYMENT_ROLE_ETCD;
    /* It is a failure if the daemon has exited under the supervisor that this command spawned
     * (START-2). */
    if (is_ours) return has_ended && !start->was_running ? START_ENDED : START_LATE;
    bool is_there = supervisor.pid != 0 || deployment_node_pid(deployment, &start->node) != 0;
    return is_there ? START_LATE : START_ENDED;
}

static enum start_outcome starts_look(const struct deployment *deployment, struct start *starts,
                                      uint32_t count, const struct start **failed_out) {
    enum start_outcome outcome = START_SERVES;
    for (uint32_t i = 0; i < count; i++) {
        enum start_outcome one = start_look(deployment, &starts[i]);
        if (one == START_SERVES) continue;
        *failed_out = &starts[i];
        if (one == START_ENDED) return one;
        outcome = one;
    }
    return outcome;
}

/* Prints the progress, and returns whether there was any since the last call. */
static bool starts_have_advanced(const struct deployment *deployment,
                                 struct tool_progress *progress) {
    uint64_t count_before = progress->advance_count;
    tool_print_reasons(deployment, progress);
    if (progress->advance_count == count_before) return false;
    service_notify("EXTEND_TIMEOUT_USEC=90000000"); /* systemd must not give up either. */
    return true;
}

enum start_outcome starts_await(const struct deployment *deployment, struct start *starts,
                                uint32_t count, const struct start **failed_out) {
    const struct timespec pause = {.tv_nsec = LOOK_NS};
    uint64_t timeout_us =
        deployment->start_timeout_s != 0 ? deployment->start_timeout_s * 1000000 : TIMEOUT_US;
    uint64_t advanced_us = clock_monotonic_us(), say_at_us = advanced_us + QUIET_US;
    struct tool_progress progress = {0};
    sigset_t set;
    stop_signals(&set);
    for (;;) {
        enum start_outcome outcome = starts_look(deployment, starts, count, failed_out);
        uint64_t now_us = clock_monotonic_us();
        if (outcome != START_LATE) return outcome;
        if (now_us >= MIN(say_at_us, advanced_us + timeout_us)) {
            if (starts_have_advanced(deployment, &progress)) advanced_us = clock_monotonic_us();
            if (now_us >= advanced_us + timeout_us) return START_LATE; /* START-4 */
            say_at_us = clock_monotonic_us() + QUIET_US;
        }
        if (sigtimedwait(&set, NULL, &pause) > 0) return START_INTERRUPTED;
    }
}

void start_await_supervisor(const struct deployment *deployment, const struct start *start) {
    const struct timespec pause = {.tv_nsec = LOOK_NS};
    uint64_t end_us = clock_monotonic_us() + TIMEOUT_US;
    while (start_has_supervisor(start) && clock_monotonic_us() < end_us) {
        struct supervisor_view supervisor;
        supervisor_inspect(deployment, &start->node, &supervisor);
        if (supervisor.pid != 0) return;
        nanosleep(&pause, NULL);
    }
}

static void undo_role(const struct deployment *deployment, const struct start *starts,
                      uint32_t count, uint8_t role) {
    for (uint32_t i = count; i-- > 0;) {
        if (starts[i].node.role != role) continue;
        if (starts[i].supervisor_pid == 0 || starts[i].was_running) continue;
        start_await_supervisor(deployment, &starts[i]);
        supervisor_end(deployment, &starts[i].node, SUPERVISOR_KILL_NODE);
    }
}

/* The controller is killed before the storage daemons, as in tool_end_all. Otherwise it would treat
 * each killed daemon as failed, and leave only one replica of each shard in sync (R5). */
void starts_undo(const struct deployment *deployment, const struct start *starts, uint32_t count) {
    undo_role(deployment, starts, count, ROLE_SQL);
    undo_role(deployment, starts, count, ROLE_META);
    undo_role(deployment, starts, count, ROLE_STORAGE);
    undo_role(deployment, starts, count, ROLE_STREAM);
    undo_role(deployment, starts, count, DEPLOYMENT_ROLE_ETCD);
    undo_role(deployment, starts, count, DEPLOYMENT_ROLE_CONSOLE);
}

bool start_begin_service(const struct deployment *deployment, struct start *start) {
    const struct inherited inherited = {{-1, -1}, PROCESS_SILENT};
    return start_begin(deployment, start, start_need(deployment, &start->node), &inherited);
}

bool start_archiver(const struct deployment *deployment) {
    struct start start = {0};
    return !deployment_archiver_node(deployment, &start.node) ||
           start_begin_service(deployment, &start);
}
