/* members.c: the commands `tessera replicas` and `tessera leave` (E1).
 *
 * Each command only records a wish in the placement, and then watches the controller's progress.
 * The controller goes on if the command is interrupted, and the same command watches it again.
 */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "io/log.h"
#include "io/memory.h"
#include "row/json/json_build.h"
#include "tool/link/admin_request.h"
#include "tool/members/move_watch.h"
#include "tool/members/stop_wait.h"
#include "tool/tool.h"

struct watch {
    struct node_call call;
    bool is_detached, is_cancelled, is_forced;
    struct stop_wait stop_wait;
    uint64_t timeout_s;
    struct heap heap;
    struct arena arena;
    uint64_t replicas;             /* The wanted number, for `tessera replicas`. */
    char host[HOST_CHARS_MAX + 1]; /* The host that leaves, for `tessera leave`. */
};

static bool texts_have(const struct json *list, const char *text) {
    for (uint32_t i = 0; i < json_array_length(list); i++)
        if (json_is_text(&list->items[i], text)) return true;
    return false;
}

/* Notes which nodes of this directory are removed. Those that are down cannot do so themselves. */
static void watch_mark_removed(const struct watch *watch, const struct json *moves) {
    const struct json *removed = json_get(moves, "removed_nodes");
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    uint32_t count = deployment_nodes(&watch->call.deployment, nodes);
    for (uint32_t i = 0; i < count; i++)
        for (uint32_t k = 0; k < json_array_length(removed); k++)
            if (json_as_number(&removed->items[k]) == nodes[i].node)
                deployment_node_mark_removed(&watch->call.deployment, &nodes[i]);
}

/* Returns whether a SQL daemon of the leaving host still serves its last transactions here. */
static bool watch_has_sql_daemon(const struct watch *watch) {
    const struct deployment *deployment = &watch->call.deployment;
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    if (watch->host[0] == '\0' || strcmp(watch->host, deployment->host.name) != 0) return false;
    for (uint32_t i = deployment_nodes(deployment, nodes); i-- > 0;)
        if (nodes[i].role == ROLE_SQL && deployment_node_pid(deployment, &nodes[i]) != 0)
            return true;
    return false;
}

/* A new leader does not know of --force, so the request is repeated. */
static void watch_force(struct watch *watch) {
    const struct admin request = {.command = ADMIN_FORCE, .name = slice_of_text(watch->host)};
    if (watch->is_forced) (void)admin_request(&watch->call.deployment, &request, &watch->arena);
}

enum watch_outcome { WATCH_GOES_ON, WATCH_DONE, WATCH_FAILED };

static enum watch_outcome watch_judge(const struct watch *watch, const struct json *status) {
    const struct json *moves = json_get(status, "moves"), *nodes = json_get(status, "nodes");
    if (watch->host[0] == '\0') {
        const struct json *is_complete = json_get(moves, "is_complete");
        if (json_get_number(moves, "replicas") == watch->replicas)
            return is_complete != NULL && is_complete->kind == JSON_TRUE ? WATCH_DONE
                                                                         : WATCH_GOES_ON;
        log_error("another command has changed the number of replicas meanwhile");
        return WATCH_FAILED;
    }
    if (texts_have(json_get(moves, "leaving"), watch->host)) return WATCH_GOES_ON;
    if (texts_have(json_get(moves, "exiting"), watch->host) && watch_has_sql_daemon(watch))
        return WATCH_GOES_ON;
    /* The controller is about to refuse the key of a host whose daemons exit. */
    if (texts_have(json_get(moves, "exiting"), watch->host))
        return strcmp(watch->host, watch->call.deployment.host.name) == 0 ? WATCH_DONE
                                                                          : WATCH_GOES_ON;
    for (uint32_t i = 0; i < json_array_length(nodes); i++) {
        if (!json_is_text(json_get(&nodes->items[i], "host"), watch->host)) continue;
        log_error("%s stays, because `tessera leave --cancel` was run meanwhile", watch->host);
        return WATCH_FAILED;
    }
    return WATCH_DONE;
}

/* Prints the progress until the wish is fulfilled. Returns false after a message if it is not. */
static bool watch_run(struct watch *watch) {
    struct move_watch progress = move_watch_begin();
    watch->stop_wait.is_forced = watch->is_forced;
    for (;; usleep(MOVE_WATCH_LOOK_US)) {
        arena_reset(&watch->arena);
        const struct json *status = admin_describe(&watch->call.deployment, &watch->arena);
        if (status != NULL) {
            enum watch_outcome outcome = watch_judge(watch, status);
            if (outcome == WATCH_DONE) watch_mark_removed(watch, json_get(status, "moves"));
            if (outcome != WATCH_GOES_ON) return outcome == WATCH_DONE;
            move_watch_print(&progress, json_get(status, "moves"), &watch->arena);
            watch_force(watch);
            stop_wait_report(&watch->stop_wait, &watch->call.deployment);
        }
        if (deployment_is_removed(&watch->call.deployment) && !watch_has_sql_daemon(watch))
            return watch->host[0] != '\0';
        if (move_watch_is_stuck(&progress, watch->timeout_s)) return false;
    }
}

/* Reads the arguments and cluster.conf. The positional argument is left in call.node_name. */
static bool watch_read(struct watch *watch, int argument_count, char **arguments) {
    struct node_call *call = &watch->call;
    watch->timeout_s = MOVE_WATCH_TIMEOUT_S;
    call->takes = CALL_WITH_ANY_NODE;
    call->own[0] = tool_timeout_setting(&watch->timeout_s);
    call->own[1] = tool_flag_setting("background", &watch->is_detached,
                                     "Return as soon as the cluster has accepted the change.");
    call->own[2] = stop_wait_force_setting(&watch->is_forced);
    if (!tool_read_options(call, argument_count, arguments)) return false;
    const char *word = call->node_name;
    call->node_name = NULL;
    bool is_read = tool_read_cluster(call);
    call->node_name = word;
    return is_read;
}

/* Sends the command. Returns false after printing the controller's reason if it is refused. */
static bool watch_ask(struct watch *watch, const struct admin *request) {
    struct admin_result result = admin_request(&watch->call.deployment, request, &watch->arena);
    if (result.status != STATUS_OK) log_error("%s", result.reason);
    if (request->command == ADMIN_LEAVE)
        snprintf(watch->host, sizeof watch->host, "%s", arena_text(&watch->arena, result.payload));
    if (result.status == STATUS_OK && !watch->is_cancelled) watch_force(watch);
    return result.status == STATUS_OK;
}

static int watch_command(struct watch *watch, int argument_count, char **arguments,
                         bool (*run)(struct watch *watch)) {
    if (!watch_read(watch, argument_count, arguments)) return watch->call.exit_status;
    heap_open(&watch->heap);
    arena_open(&watch->arena, &watch->heap.source, 0);
    bool is_done = run(watch);
    arena_close(&watch->arena);
    heap_close(&watch->heap);
    return is_done ? 0 : 1;
}

/* ---- tessera replicas ---- */

static bool replicas_show(struct watch *watch) {
    const struct json *status = admin_describe(&watch->call.deployment, &watch->arena);
    if (status == NULL && deployment_is_removed(&watch->call.deployment))
        log_error("this host has left its cluster. Run the command on another host.");
    else if (status == NULL)
        log_error("no leading controller answers. Run `tessera status` to see which are down.");
    else
        printf("%lu\n", (unsigned long)json_get_number(json_get(status, "moves"), "replicas"));
    return status != NULL;
}

static bool replicas_run(struct watch *watch) {
    const char *word = watch->call.node_name;
    if (word == NULL) return replicas_show(watch);
    if (word[0] < '1' || word[0] > '0' + REPLICAS_MAX || word[1] != '\0') {
        log_error("the number of replicas must be from 1 to %d, not %s", REPLICAS_MAX, word);
        return false;
    }
    watch->replicas = (uint64_t)(word[0] - '0');
    const char *copies = watch->replicas == 1 ? "copy" : "copies";
    if (!watch_ask(watch, &(struct admin){.command = ADMIN_REPLICAS, .number = watch->replicas}))
        return false;
    printf("changing to %s %s of each row. The cluster goes on if this command ends.\n", word,
           copies);
    fflush(stdout);
    if (watch->is_detached) return true;
    if (!watch_run(watch)) return false;
    printf("all rows have %s %s\n", word, copies);
    return true;
}

int tool_replicas(int argument_count, char **arguments) {
    struct watch watch = {
        .call = {
            .name = "tessera replicas",
            .usage =
                "tessera replicas [N] [--data DIR] [options]\n\n"
                "Changes the number of copies of each row to N, from 1 to 4, while the cluster\n"
                "serves. More copies take spare storage daemons, or else those of node groups\n"
                "whose rows move to the others. Daemons that are no longer needed delete their\n"
                "rows and form new groups. Without N, it prints the wanted number."}};
    return watch_command(&watch, argument_count, arguments, replicas_run);
}

/* ---- tessera leave ---- */

static bool leave_run(struct watch *watch) {
    const char *host = watch->call.node_name;
    if (host == NULL || host[0] == '\0' || strlen(host) > HOST_CHARS_MAX) {
        log_error("the name of a host is missing or too long. See `tessera leave --help`.");
        return false;
    }
    const struct admin request = {.command = watch->is_cancelled ? ADMIN_STAY : ADMIN_LEAVE,
                                  .name = slice_of_text(host)};
    snprintf(watch->host, sizeof watch->host, "%s", watch->call.deployment.host.name);
    if (deployment_is_removed(&watch->call.deployment) && !watch_has_sql_daemon(watch)) {
        log_error("this host has already left its cluster");
        return false;
    }
    if (!watch_ask(watch, &request)) return false;
    if (watch->is_cancelled) {
        printf("%s stays in the cluster\n", host);
        return true;
    }
    printf("%s is leaving. The cluster goes on if this command ends.\n", watch->host);
    fflush(stdout);
    if (watch->is_detached) return true;
    if (!watch_run(watch)) return false;
    printf("%s has left the cluster, and its daemons stay down\n", watch->host);
    if (watch->call.deployment.host.address[0] != '\0')
        printf("note: its files can still sign certificates for tls/ca.pem. If they may be in the "
               "wrong\n"
               "      hands, make clients trust certificates/hosts.pem of a remaining host "
               "instead.\n");
    return true;
}

int tool_leave(int argument_count, char **arguments) {
    struct watch watch = {
        .call = {
            .name = "tessera leave",
            .usage =
                "tessera leave HOST [--data DIR] [options]\n\n"
                "Removes a host, which may be running or dead, while the cluster serves. Its rows\n"
                "first go to spare storage daemons, or are spread over the other hosts. Its own\n"
                "daemons then delete their rows and exit. HOST is a name that `tessera status`\n"
                "shows, or an address."}};
    watch.call.own[3] = tool_flag_setting("cancel", &watch.is_cancelled,
                                          "Keep a host that has not finished leaving.");
    return watch_command(&watch, argument_count, arguments, leave_run);
}
