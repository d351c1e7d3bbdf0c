/* node.c: the commands down, stop, kill, pause, resume and pid, and the option parsing that
 * the commands for an existing cluster share. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "io/memory.h"
#include "io/ownership.h"
#include "row/json/json_build.h"
#include "server/process/suggestion.h"
#include "tool/host/cluster_stop.h"
#include "tool/host/etcd_member.h"
#include "tool/host/foreground.h"
#include "tool/host/supervisor.h"
#include "tool/host/up.h"
#include "tool/link/roster.h"
#include "tool/link/status_request.h"
#include "tool/tool.h"
#include "wire/configuration.h"
#include "wire/leader.h"

/* ---- the options ---- */

#define DATA_DEFAULT "tessera-data"
/* The data directory of the Debian package's service. */
#define DATA_OF_SERVICE "/var/lib/tessera"

struct setting tool_data_setting(char **value) {
    return (struct setting){
        .name = "data",
        .kind = SETTING_TEXT,
        .value = value,
        .what = "DIR",
        .help = "The cluster's data directory. Default: $TESSERA_DATA, or else " DATA_DEFAULT "."};
}

const char *tool_data_directory(const char *given) {
    if (given != NULL) return given;
    const char *variable = getenv("TESSERA_DATA");
    return variable != NULL && variable[0] != '\0' ? variable : DATA_DEFAULT;
}

void tool_data_option(const char *given, char option_out[TOOL_DATA_OPTION_BYTES_MAX]) {
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-+";
    option_out[0] = '\0';
    if (given == NULL) return;
    const char *quote = given[strspn(given, plain)] == '\0' ? "" : "'";
    char *end = stpcpy(stpcpy(option_out, " --data "), quote);
    for (size_t i = 0; given[i] != '\0' && i < DEPLOYMENT_PATH_BYTES_MAX; i++)
        end = given[i] == '\'' ? stpcpy(end, "'\\''") : mempcpy(end, &given[i], 1);
    (void)stpcpy(end, quote);
}

static bool call_fail(struct node_call *call) {
    call->exit_status = 1;
    return false;
}

static bool call_read_deployment(struct node_call *call, const char *directory) {
    char reason[FILE_STATUS_BYTES_MAX];
    if (!ownership_adopt(directory)) return call_fail(call);
    switch ((int)deployment_read(directory, &call->deployment)) {
    case STATUS_OK:
        return call->takes_any_level || deployment_check_level(&call->deployment) ||
               call_fail(call);
    case STATUS_DENIED: return call_fail(call);
    case STATUS_NOT_FOUND:
        if (foreground_is_waiting(directory, reason)) { /* TOOL-RUN-8 */
            log_error("there is no cluster in %s yet, because `tessera run` is waiting %s",
                      directory, reason);
            return call_fail(call);
        }
        /* The service's directory is only suggested, so that a command in the wrong working
         * directory cannot stop the machine's database. */
        log_error("there is no cluster in %s. %s", directory,
                  call->directory == NULL && file_exists(DATA_OF_SERVICE)
                      ? "For the system's service, add --data " DATA_OF_SERVICE "."
                      : "Check --data or TESSERA_DATA, or create one with `tessera up`.");
        return call_fail(call);
    }
    log_error("the file cluster.conf in %s is damaged. Correct it, or restore it from a backup.",
              directory);
    return call_fail(call);
}

bool tool_read_options(struct node_call *call, int argument_count, char **arguments) {
    struct setting settings[1 + CALL_OWN_MAX] = {tool_data_setting(&call->directory)};
    uint32_t count = 1;
    for (uint32_t i = 0; i < CALL_OWN_MAX && call->own[i].name != NULL; i++)
        settings[count++] = call->own[i];
    struct program_options program = {.name = call->name,
                                      .group = "node",
                                      .usage = call->usage,
                                      .settings = settings,
                                      .setting_count = count,
                                      .words = &call->node_name,
                                      .word_count_max = call->takes == CALL_WITHOUT_NODE ? 0 : 1};
    enum setting_outcome outcome = setting_read(&program, argument_count, arguments);
    call->exit_status = outcome == SETTING_SHOWN ? 0 : 1;
    return outcome == SETTING_RUN;
}

static bool call_refuse_node(struct node_call *call) {
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    struct suggestion suggestion = suggestion_open(slice_of_text(call->node_name));
    uint32_t count = deployment_nodes_with_etcd(&call->deployment, nodes);
    for (uint32_t i = 0; i < count; i++) suggestion_offer(&suggestion, nodes[i].name);
    log_error("there is no daemon %s in %s. %s%s%s`tessera status` lists the daemons.",
              call->node_name, call->deployment.directory,
              suggestion.best == NULL ? "" : "Did you mean ",
              suggestion.best == NULL ? "" : suggestion.best, suggestion.best == NULL ? "" : "? ");
    return call_fail(call);
}

bool tool_read_cluster(struct node_call *call) {
    if (!call_read_deployment(call, tool_data_directory(call->directory))) return false;
    call->has_node = call->node_name != NULL;
    if (call->takes == CALL_WITH_NODE && !call->has_node) {
        log_error("the name of a daemon is missing. See `%s --help`.", call->name);
        return call_fail(call);
    }
    if (call->has_node && !deployment_find(&call->deployment, call->node_name, &call->node))
        return call_refuse_node(call);
    return true;
}

bool tool_read_call(struct node_call *call, int argument_count, char **arguments) {
    return tool_read_options(call, argument_count, arguments) && tool_read_cluster(call);
}

/* ---- all nodes ---- */

/* Stops the running nodes that have this role, the last one first. Returns whether all of them have
 * stopped. */
static bool end_role(const struct deployment *deployment, uint8_t role, enum supervisor_end way) {
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    bool all_ended = true;
    for (uint32_t i = deployment_nodes_with_etcd(deployment, nodes); i-- > 0;) {
        if (nodes[i].role != role) continue;
        struct supervisor_view supervisor;
        int pid = deployment_node_pid(deployment, &nodes[i]);
        supervisor_inspect(deployment, &nodes[i], &supervisor);
        if (pid == 0) pid = supervisor.pid;
        if (pid == 0) continue;
        if (!process_check_visible(pid)) return false;
        printf("  stopping %s (pid %d)\n", nodes[i].name, pid);
        fflush(stdout);
        all_ended &= supervisor_end(deployment, &nodes[i], way);
    }
    return all_ended;
}

/* The state of the remaining cluster after this host has stopped. */
enum remainder {
    REMAINDER_NONE,   /* No storage daemon runs on another host, or all hosts stop. */
    REMAINDER_SERVES, /* The others take this host's shards over. */
    REMAINDER_WAITS,  /* One host with rows is left, without a majority of etcd (E16). */
};

/* Returns whether a daemon's status shows a live storage daemon on another host. */
static bool has_other_storage(const struct deployment *deployment, const struct json *status) {
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    const uint32_t count = deployment_nodes(deployment, nodes);
    const struct json *live = json_get(status, "live");
    for (uint32_t i = 0; i < json_array_length(live); i++) {
        uint64_t node = json_as_number(&live->items[i]);
        bool is_other = node_is_storage(node);
        for (uint32_t k = 0; k < count; k++) is_other &= nodes[k].node != node;
        if (is_other) return true;
    }
    return false;
}

/* Returns whether this host takes the majority of the cluster's own etcd with it, and leaves at
 * most one host with storage daemons. */
static bool is_last_but_one(const struct deployment *deployment, struct arena *arena) {
    struct deployment_node member;
    struct roster roster;
    uint32_t voter_count = 0, storing_count = 0;
    if (!deployment_etcd_node(deployment, &member) || !etcd_member_has_placement(deployment) ||
        deployment_node_pid(deployment, &member) == 0 || !roster_fetch(deployment, arena, &roster))
        return false;
    for (const struct roster_host *host = roster.hosts; host < roster.hosts + roster.host_count;
         host++) {
        if (host->is_own || roster_host_is_down(&roster, host)) continue;
        bool votes = false, stores = false;
        for (uint32_t i = 0; i < host->daemon_count; i++) {
            votes |= node_is_controller(host->daemons[i].node);
            stores |= node_is_storage(host->daemons[i].node);
        }
        voter_count += votes;
        storing_count += stores;
        if (voter_count > HOST_CONTROLLERS_MAX / 2 || storing_count > 1) return false;
    }
    return true;
}

static enum remainder remainder_find(const struct deployment *deployment, struct arena *arena) {
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    const struct json *status = NULL;
    if (deployment->host.address[0] == '\0') return REMAINDER_NONE;
    for (uint32_t i = deployment_nodes(deployment, nodes); i-- > 0;)
        if (request_state(deployment, &nodes[i], arena, &status) == STATUS_OK) break;
    return has_other_storage(deployment, status) ? REMAINDER_SERVES : REMAINDER_NONE;
}

/* Stops all nodes, and the controller before the storage daemons. Otherwise the controller would
 * treat each stopped daemon as failed, until only one replica of each shard was left in sync. The
 * cluster could then not restart without that replica's disk, although the others have every commit
 * (R5). If other hosts go on serving, the daemons drain instead, which needs the controller. */
static bool end_roles(const struct deployment *deployment, enum remainder remainder) {
    enum supervisor_end way =
        remainder == REMAINDER_NONE ? SUPERVISOR_END_NODE : SUPERVISOR_DRAIN_NODE;
    /* The console ends first, because it still copies the last statements from the SQL daemons. */
    bool all_ended = end_role(deployment, DEPLOYMENT_ROLE_CONSOLE, SUPERVISOR_END_NODE);
    all_ended &= end_role(deployment, DEPLOYMENT_ROLE_ARCHIVER, way);
    all_ended &= end_role(deployment, ROLE_SQL, way);
    if (remainder == REMAINDER_SERVES) all_ended &= end_role(deployment, ROLE_STORAGE, way);
    all_ended &= end_role(deployment, ROLE_META, way);
    if (remainder == REMAINDER_WAITS) {
        /* Without this member, no other controller can remove the replicas from their sets. */
        all_ended &= end_role(deployment, DEPLOYMENT_ROLE_ETCD, way);
        way = SUPERVISOR_END_NODE;
    }
    all_ended &= end_role(deployment, ROLE_STORAGE, way);
    /* Until now, the supervisor of a storage daemon could have started one (STREAM-NODES-1). */
    all_ended &= end_role(deployment, ROLE_STREAM, way);
    all_ended &= end_role(deployment, DEPLOYMENT_ROLE_ETCD, way);
    return all_ended;
}

enum absence { ABSENCE_BRIEF, ABSENCE_LASTING };

static bool end_host(const struct deployment *deployment, enum absence absence) {
    struct heap heap;
    struct arena arena;
    heap_open(&heap);
    arena_open(&arena, &heap.source, 0);
    enum remainder remainder = remainder_find(deployment, &arena);
    /* In `replicated` mode a start would need every replica that stays in sync (R5). */
    if (remainder == REMAINDER_SERVES && absence == ABSENCE_LASTING &&
        deployment->durability == DURABILITY_SYNC && is_last_but_one(deployment, &arena))
        remainder = REMAINDER_WAITS;
    arena_close(&arena);
    heap_close(&heap);
    if (remainder == REMAINDER_WAITS)
        printf("note: another voting host is down, so this host keeps its replicas in sync. Their "
               "shards wait until two voting hosts run.\n");
    return end_roles(deployment, remainder);
}

bool tool_end_all(const struct deployment *deployment) {
    return end_host(deployment, ABSENCE_LASTING);
}

bool tool_end_for_restart(const struct deployment *deployment) {
    return end_host(deployment, ABSENCE_BRIEF);
}

bool cluster_stop_own_host(const struct deployment *deployment) {
    if (!end_roles(deployment, REMAINDER_NONE)) return false;
    foreground_end(deployment);
    return true;
}

/* If the master key is lost, the running daemons are the last way to the data. Returns false after
 * printing a message, which names the command `override`. */
static bool stop_check_key(const struct deployment *deployment, const char *override) {
    if (deployment_master_key(deployment) == NULL) return true;
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    for (uint32_t i = 0, count = deployment_nodes(deployment, nodes); i < count; i++) {
        if (deployment_node_pid(deployment, &nodes[i]) == 0) continue;
        if (up_key_check(deployment)) return true;
        log_error("no daemon could start again without the right master key, so none was stopped. "
                  "Put the key back. If it is lost, take a backup into a new store with "
                  "--key-file. `tessera %s` does not check the key.",
                  override);
        return false;
    }
    return true;
}

/* Returns false after printing a message if this command cannot signal one of the daemons. */
static bool stop_check_visible(const struct deployment *deployment) {
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    for (uint32_t i = 0, count = deployment_nodes(deployment, nodes); i < count; i++)
        if (!process_check_visible(deployment_node_pid(deployment, &nodes[i]))) return false;
    return true;
}

int tool_down(int argument_count, char **arguments) {
    bool is_for_cluster = false;
    struct cluster_stop_options options = {.wait_s = 600};
    struct node_call call = {
        .name = "tessera down",
        .usage =
            "tessera down [--data DIR] [--force] [--cluster [--timeout SECONDS]]\n\n"
            "Stops all daemons of this host. The data remains, and `tessera up` starts from it.",
        .takes = CALL_WITHOUT_NODE,
        .takes_any_level = true,
        .own = {tool_flag_setting("cluster", &is_for_cluster,
                                  "Stop all hosts, with all replicas in sync."),
                tool_flag_setting("force", &options.is_forced,
                                  "Stop even if the master key is missing, or if --cluster finds "
                                  "replicas that are not in sync."),
                {.name = "timeout",
                 .kind = SETTING_NUMBER,
                 .value = &options.wait_s,
                 .least = 1,
                 .greatest = UINT32_MAX,
                 .what = "SECONDS",
                 .help = "With --cluster, the longest wait for such replicas. Default: 600."}}};
    if (!tool_read_call(&call, argument_count, arguments)) return call.exit_status;
    if (!stop_check_visible(&call.deployment)) return 1;
    if (!options.is_forced && !stop_check_key(&call.deployment, "down --force")) return 1;
    if (is_for_cluster) return cluster_stop(&call.deployment, &options) ? 0 : 1;
    if (!tool_end_all(&call.deployment)) {
        log_error("some daemons did not stop. `tessera status` shows which.");
        return 1;
    }
    foreground_end(&call.deployment);
    char controllers[HOST_CONTROLLERS_BYTES];
    if (deployment_controllers(&call.deployment, controllers))
        printf("the host %s is down. The cluster's other hosts were not stopped. To stop them "
               "all, use --cluster instead.\n",
               call.deployment.host.name);
    else
        printf("the cluster in %s is down\n", call.deployment.directory);
    return 0;
}

/* ---- one node ---- */

#define PAUSE_WAIT_MS 5000

static int node_end(const struct node_call *call, int pid, enum supervisor_end way) {
    if (!supervisor_end(&call->deployment, &call->node, way)) {
        log_error("%s (pid %d) did not stop. Check with `ps` whether it hangs in disk I/O or "
                  "belongs to another user.",
                  call->node.name, pid);
        return 1;
    }
    printf("%s (pid %d) is %s\n", call->node.name, pid,
           way == SUPERVISOR_KILL_NODE ? "killed" : "stopped");
    return 0;
}

/* A process stops only when it next runs, which can be well after kill() has returned. */
static void node_await_pause(int pid) {
    const struct timespec pause = {.tv_nsec = 1000000};
    for (uint32_t waited_ms = 0; waited_ms < PAUSE_WAIT_MS && !process_is_paused(pid); waited_ms++)
        nanosleep(&pause, NULL);
}

static int node_signal(const struct node_call *call, int pid, int number, const char *what) {
    if (kill(pid, number) != 0) {
        log_error("cannot send a signal to %s (pid %d): %s. See `tessera status`.", call->node.name,
                  pid, strerror(errno));
        return 1;
    }
    if (number == SIGSTOP) node_await_pause(pid);
    printf("%s (pid %d) is %s\n", call->node.name, pid, what);
    return 0;
}

static int node_do(const struct node_call *call, const char *command) {
    struct supervisor_view supervisor;
    int pid = deployment_node_pid(&call->deployment, &call->node);
    supervisor_inspect(&call->deployment, &call->node, &supervisor);
    bool is_end = strcmp(command, "stop") == 0 || strcmp(command, "kill") == 0;
    if (pid == 0 && (!is_end || supervisor.pid == 0)) {
        log_error("%s is not running. `tessera start` starts it.", call->node.name);
        return 1;
    }
    if (!process_check_visible(pid != 0 ? pid : supervisor.pid)) return 1;
    const bool has_rows = call->node.role == ROLE_STORAGE || call->deployment.is_embedded;
    if (strcmp(command, "stop") == 0 && pid != 0 && has_rows &&
        !stop_check_key(&call->deployment, "kill"))
        return 1;
    if (strcmp(command, "stop") == 0) return node_end(call, pid, SUPERVISOR_DRAIN_NODE);
    if (strcmp(command, "kill") == 0) return node_end(call, pid, SUPERVISOR_KILL_NODE);
    if (strcmp(command, "pause") == 0) return node_signal(call, pid, SIGSTOP, "paused");
    if (strcmp(command, "resume") == 0) return node_signal(call, pid, SIGCONT, "resumed");
    printf("%d\n", pid);
    return 0;
}

int tool_node(int argument_count, char **arguments) {
    char name[32], usage[600];
    snprintf(name, sizeof name, "tessera %s", arguments[0]);
    snprintf(
        usage, sizeof usage,
        "tessera %s DAEMON [--data DIR]\n\n"
        "DAEMON is a name that `tessera status` shows, such as meta1, store2 or sql1.\n\n"
        "  stop    Stop the daemon with SIGTERM, which lets open transactions finish or move.\n"
        "          It stays down until `tessera start`.\n"
        "  kill    Stop the daemon with SIGKILL. It stays down until `tessera start`.\n"
        "  pause   Freeze the daemon with SIGSTOP.\n"
        "  resume  Continue the daemon with SIGCONT.\n"
        "  pid     Print the daemon's process id.",
        arguments[0]);
    struct node_call call = {
        .name = name, .usage = usage, .takes = CALL_WITH_NODE, .takes_any_level = true};
    if (!tool_read_call(&call, argument_count, arguments)) return call.exit_status;
    return node_do(&call, arguments[0]);
}
