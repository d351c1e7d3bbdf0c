/* probe.c: `tessera health`, the health checks for container runtimes and scripts.
 *
 *   (PROBE-1) `alive` looks only at the locks of this host's processes. A runtime restarts a host
 *       that fails it, which would not cure a long recovery or the absence of other hosts.
 *   (PROBE-2) `ready` asks only this host's SQL daemons, so no silent host can delay it.
 *   (PROBE-3) `stoppable` fails in any doubt. It reserves nothing, so two hosts can pass at once
 *       although only one of them may stop.
 */
#include <stdio.h>
#include <time.h>

#include "io/ownership.h"
#include "tool/host/foreground.h"
#include "tool/link/status_request.h"
#include "tool/status/status_report.h"
#include "tool/tool.h"

#define NO_CLUSTER "the directory holds no cluster that can be read"

/* Each of these functions returns why its check fails, or NULL. */

static const char *alive_obstacle(const char *directory, struct arena *arena) {
    struct deployment deployment;
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    const int pid = file_lock_holder(arena_printf(arena, "%s/" FOREGROUND_LOCK_FILE, directory));
    if (pid != 0) return process_is_paused(pid) ? "the foreground process is paused" : NULL;
    if (deployment_read(directory, &deployment) != STATUS_OK) return NO_CLUSTER;
    for (uint32_t i = deployment_nodes(&deployment, nodes); i-- > 0;) {
        struct supervisor_view supervisor;
        supervisor_inspect(&deployment, &nodes[i], &supervisor);
        if (supervisor.pid != 0) return NULL;
    }
    return "no supervisor is running";
}

static const char *sql_node_obstacle(const struct deployment *deployment,
                                     const struct deployment_node *node, struct arena *arena) {
    const struct json *reply = NULL;
    if (deployment_node_pid(deployment, node) == 0) return "is down";
    if (request_state(deployment, node, arena, &reply) != STATUS_OK) return "does not answer";
    if (!json_is_text(json_get(reply, "state"), "serving"))
        return arena_printf(arena, "is %s", json_get_text(reply, "state", arena));
    const char *obstacle = json_get_text(json_get(reply, "cluster"), "obstacle", arena);
    return obstacle[0] == '\0' ? NULL : arena_printf(arena, "cannot reach all rows (%s)", obstacle);
}

static const char *ready_obstacle(const char *directory, struct arena *arena) {
    struct deployment deployment;
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    char reason[FILE_STATUS_BYTES_MAX];
    const char *obstacle = "this host has no SQL daemon";
    if (foreground_is_waiting(directory, reason))
        return arena_printf(arena, "`tessera run` is waiting %s", reason);
    if (deployment_read(directory, &deployment) != STATUS_OK) return NO_CLUSTER;
    for (uint32_t i = deployment_nodes(&deployment, nodes); i-- > 0;) {
        if (nodes[i].role != ROLE_SQL) continue;
        const char *predicate = sql_node_obstacle(&deployment, &nodes[i], arena);
        if (predicate == NULL) return NULL;
        obstacle = arena_printf(arena, "%s %s", nodes[i].name, predicate);
    }
    return obstacle;
}

static const char *stop_obstacle_in(struct status_report *report, struct arena *arena) {
    const struct verdict verdict = status_verdict_of(report, "");
    const struct json *hosts = json_get(verdict.tolerance, "indispensable");
    if (json_array_length(json_get(report->newest, "hosts")) < 2 && report->newest != NULL)
        return "this is the cluster's only host";
    if (verdict.tolerance == NULL)
        return arena_printf(arena, "no controller confirms that the other hosts suffice (%s)",
                            verdict.reason);
    for (uint32_t i = 0; i < json_array_length(hosts); i++)
        if (json_is_text(json_get(&hosts->items[i], "host"), report->deployment.host.name))
            return arena_printf(arena, "this host %s",
                                json_get_text(&hosts->items[i], "reason", arena));
    return NULL;
}

static const char *stoppable_obstacle(const char *directory, struct arena *arena) {
    struct deployment deployment;
    if (deployment_read(directory, &deployment) != STATUS_OK) return NO_CLUSTER;
    if (deployment_is_removed(&deployment)) return NULL;
    struct status_report *report = report_survey_directory(&deployment);
    report_interpret(report);
    const char *obstacle = stop_obstacle_in(report, arena);
    report_free(report);
    return obstacle;
}

static const struct probe {
    const char *name;
    const char *(*obstacle)(const char *directory, struct arena *arena);
} probes[] = {
    {"alive", alive_obstacle},
    {"ready", ready_obstacle},
    {"stoppable", stoppable_obstacle},
};

static int probe_run(const struct probe *probe, const char *directory, uint64_t wait_s) {
    const struct timespec pause = {.tv_nsec = 500000000};
    const uint64_t end_us = clock_monotonic_us() + wait_s * 1000000;
    const char *obstacle;
    struct heap heap;
    struct arena arena;
    heap_open(&heap);
    arena_open(&arena, &heap.source, 0);
    while ((obstacle = probe->obstacle(directory, &arena)) != NULL &&
           clock_monotonic_us() < end_us) {
        arena_reset(&arena);
        nanosleep(&pause, NULL);
    }
    const int exit_status = obstacle == NULL ? 0 : 1;
    if (obstacle == NULL)
        printf("%s\n", probe->name);
    else
        printf("not %s: %s\n", probe->name, obstacle);
    arena_close(&arena);
    heap_close(&heap);
    return exit_status;
}

static const char usage[] =
    "tessera health alive|ready|stoppable [--data DIR] [--wait SECONDS]\n\n"
    "Checks this host, and prints one line. The exit status is 0 if it passes, and otherwise 1.\n\n"
    "  alive      Its processes are supervised, even if they wait for other hosts.\n"
    "  ready      It has a SQL daemon that accepts clients and reaches all rows.\n"
    "  stoppable  The cluster would go on serving if this host stopped now.";

int tool_health(int argument_count, char **arguments) {
    uint64_t wait_s = 0;
    struct node_call call = {
        .name = "tessera health",
        .usage = usage,
        .takes = CALL_WITH_ANY_NODE,
        .own = {{.name = "wait",
                 .kind = SETTING_NUMBER,
                 .value = &wait_s,
                 .greatest = 86400,
                 .what = "SECONDS",
                 .help = "Repeat the check for up to this long, until it passes. Default: 0."}}};
    if (!tool_read_options(&call, argument_count, arguments)) return call.exit_status;
    const char *directory = tool_data_directory(call.directory);
    for (size_t i = 0; i < ARRAY_COUNT(probes) && call.node_name != NULL; i++)
        if (strcmp(call.node_name, probes[i].name) == 0)
            return ownership_adopt(directory) ? probe_run(&probes[i], directory, wait_s) : 1;
    log_error("give one of alive, ready and stoppable. See `tessera health --help`.");
    return 1;
}
