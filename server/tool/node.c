/* tool/node.c: what commands about a cluster read first; `tessera down`; and one node at a time:
 * stop, kill, pause, resume, pid. */
#include <signal.h>
#include <stdio.h>

#include "server/tool/supervisor.h"
#include "server/tool/tool.h"

/* ---- the options ---- */

static bool call_fail(struct node_call *call) {
    call->exit_status = 1;
    return false;
}

static bool call_read_deployment(struct node_call *call, const char *directory) {
    if (!ownership_adopt(directory)) return call_fail(call);
    switch ((int)deployment_read(directory, &call->deployment)) {
    case STATUS_OK: return true;
    case STATUS_DENIED: return call_fail(call);
    case STATUS_NOT_FOUND:
        fprintf(stderr, "tessera: there is no cluster in %s; `tessera up` makes one\n", directory);
        return call_fail(call);
    }
    fprintf(stderr, "tessera: the file cluster.conf in %s is damaged\n", directory);
    return call_fail(call);
}

bool tool_read_call(struct node_call *call, int argument_count, char **arguments) {
    char *directory = NULL;
    const char *words[1] = {NULL};
    struct setting settings[1 + CALL_OWN_MAX] = {
        {.name = "data",
         .kind = SETTING_TEXT,
         .value = &directory,
         .what = "DIR",
         .help = "of the cluster (" TOOL_DATA_DEFAULT ")"}};
    uint32_t count = 1;
    for (uint32_t i = 0; i < CALL_OWN_MAX && call->own[i].name != NULL; i++)
        settings[count++] = call->own[i];
    struct program_options program = {.name = call->name,
                                      .group = "node",
                                      .usage = call->usage,
                                      .settings = settings,
                                      .setting_count = count,
                                      .words = words,
                                      .word_count_max = call->takes == CALL_WITHOUT_NODE ? 0 : 1};
    enum setting_outcome outcome = setting_read(&program, argument_count, arguments);
    call->exit_status = outcome == SETTING_SHOWN ? 0 : 1;
    if (outcome != SETTING_RUN) return false;
    if (!call_read_deployment(call, directory == NULL ? TOOL_DATA_DEFAULT : directory))
        return false;
    call->has_node = words[0] != NULL;
    if (call->takes == CALL_WITH_NODE && !call->has_node) {
        fprintf(stderr, "tessera: which node? see %s --help\n", call->name);
        return call_fail(call);
    }
    if (call->has_node && !deployment_find(&call->deployment, words[0], &call->node)) {
        fprintf(stderr, "tessera: there is no node %s in %s\n", words[0],
                call->deployment.directory);
        return call_fail(call);
    }
    return true;
}

/* ---- all nodes ---- */

bool tool_end_all(const struct deployment *deployment) {
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    bool all_ended = true;
    for (uint32_t i = deployment_nodes(deployment, nodes); i-- > 0;) {
        struct supervisor_view supervisor;
        int pid = deployment_node_pid(deployment, &nodes[i]);
        supervisor_look(deployment, &nodes[i], &supervisor);
        if (pid == 0 && supervisor.pid == 0) continue;
        printf("  ending %s (%d)\n", nodes[i].name, pid != 0 ? pid : supervisor.pid);
        fflush(stdout);
        all_ended &= supervisor_end(deployment, &nodes[i], SUPERVISOR_END_NODE);
    }
    return all_ended;
}

int tool_down(int argument_count, char **arguments) {
    struct node_call call = {.name = "tessera down",
                             .usage = "tessera down [--data DIR]\n\nEnds all daemons of a cluster. "
                                      "Its data stays; `tessera up` starts from it.",
                             .takes = CALL_WITHOUT_NODE};
    if (!tool_read_call(&call, argument_count, arguments)) return call.exit_status;
    if (!tool_end_all(&call.deployment)) {
        fprintf(stderr, "tessera: not every daemon ended\n");
        return 1;
    }
    printf("the cluster in %s is down\n", call.deployment.directory);
    return 0;
}

/* ---- one node ---- */

static int node_end(const struct node_call *call, int pid, enum supervisor_end way) {
    if (!supervisor_end(&call->deployment, &call->node, way)) {
        fprintf(stderr, "tessera: %s (%d) does not end\n", call->node.name, pid);
        return 1;
    }
    printf("%s (%d) is %s\n", call->node.name, pid,
           way == SUPERVISOR_KILL_NODE ? "killed" : "stopped");
    return 0;
}

static int node_signal(const struct node_call *call, int pid, int number, const char *what) {
    if (kill(pid, number) != 0) {
        fprintf(stderr, "tessera: no signal can be sent to %s (%d)\n", call->node.name, pid);
        return 1;
    }
    printf("%s (%d) is %s\n", call->node.name, pid, what);
    return 0;
}

static int node_do(const struct node_call *call, const char *command) {
    struct supervisor_view supervisor;
    int pid = deployment_node_pid(&call->deployment, &call->node);
    supervisor_look(&call->deployment, &call->node, &supervisor);
    bool is_end = strcmp(command, "stop") == 0 || strcmp(command, "kill") == 0;
    if (pid == 0 && (!is_end || supervisor.pid == 0)) {
        fprintf(stderr, "tessera: %s is not running\n", call->node.name);
        return 1;
    }
    if (strcmp(command, "stop") == 0) return node_end(call, pid, SUPERVISOR_END_NODE);
    if (strcmp(command, "kill") == 0) return node_end(call, pid, SUPERVISOR_KILL_NODE);
    if (strcmp(command, "pause") == 0) return node_signal(call, pid, SIGSTOP, "paused");
    if (strcmp(command, "resume") == 0) return node_signal(call, pid, SIGCONT, "going on");
    printf("%d\n", pid);
    return 0;
}

int tool_node(int argument_count, char **arguments) {
    char name[32], usage[400];
    snprintf(name, sizeof name, "tessera %s", arguments[0]);
    snprintf(usage, sizeof usage,
             "tessera %s NODE [--data DIR]\n\nNODE is meta1, store1.., sql1.., as `tessera status` "
             "names them.\n  stop    SIGTERM     kill    SIGKILL; both stay down until `tessera "
             "start`\n  pause   SIGSTOP     resume  SIGCONT\n  pid     prints its process number",
             arguments[0]);
    struct node_call call = {.name = name, .usage = usage, .takes = CALL_WITH_NODE};
    if (!tool_read_call(&call, argument_count, arguments)) return call.exit_status;
    return node_do(&call, arguments[0]);
}
