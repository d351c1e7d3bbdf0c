/* console.c: the startup and the main loop of the console's process. README.md has the design.
 *
 *   (CONSOLE-1) A port that is taken fails no command. Without --console-port, the console uses the
 *       port of its last run or any free one instead. With it, the console waits for that port.
 *   (CONSOLE-2) The console is no member of the cluster, so no daemon tells it to restart or to
 *       leave. It looks for a new program, a new cluster.conf and the host's removal by itself.
 */
#include "tool/console/console.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/version.h"
#include "io/crash.h"
#include "io/entropy.h"
#include "io/log_file.h"
#include "io/log_writer.h"
#include "io/tls.h"
#include "server/process/program.h"
#include "tool/console/private.h"
#include "tool/host/console_node.h"
#include "tool/tool.h"

#define TICK_US 1000000

enum { DESCRIPTORS_WANTED = 4096 };

/* The state of the process that the handlers of requests do not need. */
struct console_process {
    struct console console;
    int lock_fd;
    uint64_t last_port; /* The port of the previous run, or 0. */
    char status_line[FILE_STATUS_BYTES_MAX];
    struct timespec configured_at; /* When cluster.conf was last changed. */
};

/* ---- the port (CONSOLE-1) ---- */

static void process_publish(struct console_process *process, enum log_level level,
                            const char *line) {
    if (strcmp(line, process->status_line) == 0) return;
    snprintf(process->status_line, sizeof process->status_line, "%s", line);
    file_lock_set_status(process->lock_fd, line);
    log_print(level, "the web console %s%s", level == LOG_LEVEL_INFO ? "is at " : "", line);
}

static void process_publish_url(struct console_process *process) {
    const struct deployment *deployment = &process->console.deployment;
    const char *bound = deployment->clients.bind_address;
    char own[SOCKET_HOST_BYTES_MAX], url[FILE_STATUS_BYTES_MAX];
    deployment_client_host(deployment, own);
    const bool is_wildcard = strcmp(bound, "0.0.0.0") == 0 || strcmp(bound, "::") == 0;
    const char *host =
        is_wildcard && deployment->host.address[0] != '\0' ? deployment->host.address : own;
    snprintf(url, sizeof url,
             strchr(host, ':') != NULL ? CONSOLE_SCHEME "[%s]:%u" : CONSOLE_SCHEME "%s:%u", host,
             process->console.port);
    process_publish(process, LOG_LEVEL_INFO, url);
}

static uint64_t port_of(const char *address) {
    const char *colon = strrchr(address, ':');
    return colon == NULL ? 0 : strtoul(colon + 1, NULL, 10);
}

static void process_listen(struct console_process *process) {
    struct console *console = &process->console;
    const uint64_t wanted = console->deployment.clients.console_port;
    const uint64_t ports[] = {wanted != 0 ? wanted : CONSOLE_PORT_DEFAULT, process->last_port, 0};
    char address[SOCKET_ADDRESS_BYTES_MAX], problem[FILE_STATUS_BYTES_MAX];
    enum status status = STATUS_BUSY;
    int fd = -1;
    for (size_t i = 0; i < (wanted != 0 ? 1 : ARRAY_COUNT(ports)) && status != STATUS_OK; i++) {
        deployment_listen_address(&console->deployment, ports[i], address);
        status = socket_listen(address, SOCKET_EVERYBODY, &fd);
    }
    if (status != STATUS_OK) {
        snprintf(
            problem, sizeof problem,
            "cannot listen on %.80s, %sand keeps trying. `tessera up --console-port N` moves it.",
            address, status == STATUS_BUSY ? "which is in use, " : "");
        process_publish(process, LOG_LEVEL_WARNING, problem);
        return;
    }
    socket_bound_address(fd, address);
    console->port = (uint16_t)port_of(address);
    web_server_listen(console->server, fd);
    process_publish_url(process);
}

/* ---- the main loop ---- */

/* Returns the status with which the process must exit, or 0 (CONSOLE-2). */
static int process_look_around(struct console_process *process) {
    struct deployment *deployment = &process->console.deployment, changed;
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    struct stat facts;
    if (!file_exists(deployment->directory) || deployment_is_removed(deployment))
        return EXIT_REMOVED;
    if (program_is_replaced()) return EXIT_RESTART;
    deployment_path(deployment, NULL, "cluster.conf", path);
    if (stat(path, &facts) != 0 ||
        memcmp(&facts.st_ctim, &process->configured_at, sizeof facts.st_ctim) == 0)
        return 0;
    process->configured_at = facts.st_ctim;
    if (deployment_read(deployment->directory, &changed) == STATUS_OK) *deployment = changed;
    return 0;
}

static int process_run(struct console_process *process) {
    struct console *console = &process->console;
    for (uint64_t tick_us = 0; !loop_is_asked_to_stop(console->loop);) {
        const uint64_t now_us = loop_turn(console->loop, tick_us);
        if (now_us < tick_us) continue;
        tick_us = now_us + TICK_US;
        const int exit_status = process_look_around(process);
        if (exit_status != 0) return exit_status;
        if (console->port == 0) process_listen(process);
        web_server_resume(console->server);
        logins_expire(&console->logins, now_us);
        monitor_tick(&console->monitor);
    }
    monitor_finish(&console->monitor, console->loop);
    return 0;
}

/* ---- startup ---- */

static void process_lock(struct console_process *process) {
    char path[DEPLOYMENT_PATH_BYTES_MAX], last_line[FILE_STATUS_BYTES_MAX];
    const struct deployment *deployment = &process->console.deployment;
    int pid = 0;
    deployment_path(deployment, &DEPLOYMENT_CONSOLE, "", path);
    enum status status = directory_make(path);
    if (status != STATUS_OK) die("cannot create %s: %s", path, file_status_text(status));
    log_file_rotate_in(path);
    deployment_path(deployment, &DEPLOYMENT_CONSOLE, "pid", path);
    (void)file_lock_inspect(path, last_line);
    if (strncmp(last_line, CONSOLE_SCHEME, strlen(CONSOLE_SCHEME)) == 0)
        process->last_port = port_of(last_line);
    status = file_lock(path, &process->lock_fd, &pid);
    if (status == STATUS_BUSY) die("this host's console is already running (pid %d)", pid);
    if (status != STATUS_OK) die("cannot lock %s: %s", path, file_status_text(status));
}

static void console_open(struct console *console) {
    /* A core dump would have the passwords of all logins. */
    (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
    (void)descriptors_raise(DESCRIPTORS_WANTED);
    console->loop = loop_open();
    loop_catch_signals(console->loop);
    log_writer_start();
    heap_open(&console->heap);
    console->logins.seed = entropy_u64();
    list_open(&console->awaiting_checks);
    console->history_reader = worker_open(console->loop);
    monitor_open(&console->monitor, console->loop, &console->deployment);
    console->server = web_server_open(console->loop, &console->deployment, &console->heap.source,
                                      routes_on_request, console);
}

int console_command(int argument_count, char **arguments) {
    struct node_call call = {.name = "tessera console",
                             .usage = "tessera console [--data DIR]\n\n"
                                      "Serves this host's web console and /metrics. `tessera up` "
                                      "runs this command under a supervisor,\nand `tessera status` "
                                      "prints the console's address.",
                             .takes = CALL_WITHOUT_NODE};
    if (!tool_read_call(&call, argument_count, arguments)) return call.exit_status;
    if (!deployment_has_console(&call.deployment)) {
        log_error("this host's console is turned off. `tessera up --no-console=off` turns it on.");
        return 1;
    }
    struct console_process *process = calloc(1, sizeof *process);
    if (process == NULL) die_no_memory("the console");
    process->console.deployment = call.deployment;
    tls_begin();
    log_set_name(DEPLOYMENT_CONSOLE.name);
    crash_catch_signals();
    process_lock(process);
    log_info("tessera " TESSERA_VERSION " is starting as the web console (pid %d)", (int)getpid());
    console_open(&process->console);
    /* Threads may still be waiting for daemons, and the history needs no clean end. */
    _exit(process_run(process));
}
