/* console_node.c: the web console as the commands of the tool see it. */
#include "tool/host/console_node.h"

#include <stdio.h>
#include <unistd.h>

#include "server/process/program.h"
#include "tool/host/supervisor.h"

#define AWAIT_US 10000000
#define LOOK_US  5000

void console_node_start(const struct deployment *deployment, struct start *start_out) {
    *start_out = (struct start){.node = DEPLOYMENT_CONSOLE};
    if (!deployment_has_console(deployment)) return;
    (void)start_begin_service(deployment, start_out);
    /* The command may end without waiting for the console, and `tessera down` may come next. */
    start_await_supervisor(deployment, start_out);
}

void console_node_renew(const struct deployment *deployment) {
    const int pid = deployment_node_pid(deployment, &DEPLOYMENT_CONSOLE);
    struct supervisor_view supervisor;
    supervisor_inspect(deployment, &DEPLOYMENT_CONSOLE, &supervisor);
    if (pid == 0 && supervisor.pid == 0) console_node_print(deployment, "");
    if (pid == 0 || pid == PID_HIDDEN || program_is_run_by(pid)) return;
    struct start start;
    (void)supervisor_end(deployment, &DEPLOYMENT_CONSOLE, SUPERVISOR_END_NODE);
    console_node_start(deployment, &start);
    console_node_await(deployment, &start);
}

void console_node_await(const struct deployment *deployment, const struct start *start) {
    const uint64_t until_us = clock_monotonic_us() + AWAIT_US;
    while (deployment_has_console(deployment) && clock_monotonic_us() < until_us &&
           !deployment_node_serves(deployment, &DEPLOYMENT_CONSOLE)) {
        struct supervisor_view supervisor;
        supervisor_inspect(deployment, &DEPLOYMENT_CONSOLE, &supervisor);
        bool has_failed =
            supervisor.pid != 0 ? supervisor.last_exit[0] != '\0' : !start_has_supervisor(start);
        if (has_failed) return;
        usleep(LOOK_US);
    }
}

/* Returns the console's pid, or 0 if it does not run. */
static int console_inspect(const struct deployment *deployment,
                           char line_out[FILE_STATUS_BYTES_MAX]) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    deployment_path(deployment, &DEPLOYMENT_CONSOLE, "pid", path);
    return file_lock_inspect(path, line_out);
}

bool console_node_url(const struct deployment *deployment, char url_out[FILE_STATUS_BYTES_MAX]) {
    return deployment_has_console(deployment) && console_inspect(deployment, url_out) != 0 &&
           strncmp(url_out, CONSOLE_SCHEME, strlen(CONSOLE_SCHEME)) == 0;
}

void console_node_print(const struct deployment *deployment, const char *before) {
    char line[FILE_STATUS_BYTES_MAX];
    if (!deployment_has_console(deployment) || deployment_is_removed(deployment)) return;
    if (console_node_url(deployment, line))
        printf("%sthe web console is at %s, and Prometheus metrics are at /metrics\n", before,
               line);
    else if (console_inspect(deployment, line) == 0)
        printf("%sthe web console is not running. `tessera start console` starts it.\n", before);
    else
        printf("%sthe web console %s\n", before, line[0] == '\0' ? "is starting" : line);
    fflush(stdout);
}
