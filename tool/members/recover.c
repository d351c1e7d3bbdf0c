/* recover.c: `tessera recover`, which repairs the loss of the placement or a replica (R9).
 *
 *     start the controller and the storage daemons -> print the plan -> ask
 *         -> restart the controller with the plan's id -> stop everything
 *
 * The controller makes the plan (meta/placement/recover.c). This command passes its requests in a
 * file of the controller's directory, which the controller removes when it starts (RECOVER_FILE).
 * The cluster is down before and after the command, whatever its outcome.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "meta/meta.h"
#include "row/json/json_build.h"
#include "server/process/daemon.h"
#include "tool/host/etcd_member.h"
#include "tool/host/start.h"
#include "tool/host/supervisor.h"
#include "tool/link/status_request.h"
#include "tool/members/give_up.h"
#include "tool/tool.h"

#define LOOK_NS  20000000
#define QUIET_US 5000000
/* A storage daemon of another host counts as absent if it has not connected in this time. */
#define SETTLE_US 3000000
/* The longest wait for daemons that neither report nor read their files. */
#define TIMEOUT_US 60000000

struct tool_recover {
    struct deployment deployment;
    /* The first entry runs the controller, and the others are the storage daemons. */
    struct start starts[DEPLOYMENT_NODES_MAX];
    uint32_t count;
    struct start etcd; /* The host's member of etcd, if this command has started it. */
    struct heap heap;
    struct arena arena; /* Holds the last status replies, and with them the text of the plan. */
    struct recover_plan plan;
    /* A storage daemon of any host that is connected but has not reported, or an empty text. */
    char awaited[16];
};

/* Lists the daemons that take part. Returns false after a message if any daemon is running. */
static bool recover_list_nodes(struct tool_recover *recover) {
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    uint32_t count = deployment_nodes(&recover->deployment, nodes);
    for (uint32_t i = 0; i < count; i++) {
        struct supervisor_view supervisor;
        supervisor_inspect(&recover->deployment, &nodes[i], &supervisor);
        if (supervisor.pid != 0 || deployment_node_pid(&recover->deployment, &nodes[i]) != 0) {
            log_error("%s is running. Run `tessera down` first. If all copies of some rows are "
                      "lost, use --give-up instead.",
                      nodes[i].name);
            return false;
        }
        if (deployment_node_is_removed(&recover->deployment, &nodes[i])) continue;
        if (nodes[i].role == ROLE_META || nodes[i].role == ROLE_STORAGE ||
            recover->deployment.is_embedded)
            recover->starts[recover->count++].node = nodes[i];
    }
    return true;
}

static bool recover_start(struct tool_recover *recover, struct start *start) {
    const struct inherited inherited = {{-1, -1}, PROCESS_SILENT};
    return start_begin(&recover->deployment, start, START_NODE, &inherited);
}

/* The other hosts' members may lack a majority without this one. */
static bool recover_start_etcd(struct tool_recover *recover) {
    struct supervisor_view supervisor;
    if (!deployment_etcd_node(&recover->deployment, &recover->etcd.node)) return true;
    supervisor_inspect(&recover->deployment, &recover->etcd.node, &supervisor);
    return supervisor.pid != 0 || recover_start(recover, &recover->etcd);
}

/* Starts the controller. With a plan id of 0 it only makes a plan. */
static bool recover_start_controller(struct tool_recover *recover, uint32_t plan_id) {
    char path[DEPLOYMENT_PATH_BYTES_MAX], text[16];
    struct start *start = &recover->starts[0];
    deployment_path(&recover->deployment, NULL, start->node.name, path);
    enum status status = directory_make(path);
    deployment_path(&recover->deployment, &start->node, RECOVER_FILE, path);
    snprintf(text, sizeof text, "%u\n", plan_id);
    if (status == STATUS_OK) status = file_write(path, slice_of_text(text));
    if (status != STATUS_OK) log_error("cannot write %s: %s", path, file_status_text(status));
    return status == STATUS_OK && recover_start(recover, start);
}

/* Returns whether a daemon has exited. It is then kept down, so that the plan stays the same. */
static bool recover_has_ended(struct tool_recover *recover, struct start *start) {
    struct supervisor_view supervisor;
    if (start->supervisor_pid == 0) return true;
    bool is_supervised = waitpid(start->supervisor_pid, NULL, WNOHANG) == 0;
    supervisor_inspect(&recover->deployment, &start->node, &supervisor);
    bool has_exited = supervisor.pid == start->supervisor_pid && supervisor.last_exit[0] != '\0';
    if (is_supervised && !has_exited) return false;
    supervisor_end(&recover->deployment, &start->node, SUPERVISOR_KILL_NODE);
    start->supervisor_pid = 0;
    log_error("%s has exited", start->node.name);
    process_show_log(&recover->deployment, &start->node);
    return true;
}

/* Returns the part `name` of a daemon's status, or NULL if the daemon does not answer. */
static const struct json *recover_ask(struct tool_recover *recover, const struct start *start,
                                      const char *name) {
    const struct json *reply;
    enum status status = request_state(&recover->deployment, &start->node, &recover->arena, &reply);
    return status == STATUS_OK ? json_get(reply, name) : NULL;
}

static bool recover_fetch_plan(struct tool_recover *recover) {
    const struct json *plan =
        json_get(recover_ask(recover, &recover->starts[0], "meta"), "recover");
    const struct json *text = json_get(plan, "text");
    struct deployment_node awaited = {.node = (uint16_t)json_get_number(plan, "awaited"),
                                      .role = ROLE_STORAGE};
    if (awaited.node != 0) deployment_name_node(&awaited);
    memcpy(recover->awaited, awaited.name, sizeof recover->awaited);
    if (text == NULL || text->kind != JSON_STRING) return false;
    recover->plan =
        (struct recover_plan){.state = (enum recover_state)json_get_number(plan, "state"),
                              .id = (uint32_t)json_get_number(plan, "id"),
                              .report_count = (uint32_t)json_get_number(plan, "report_count"),
                              .text = text->text};
    return recover->plan.id != 0;
}

/* Returns the name of a daemon that is still reading its files, or NULL. */
static const char *recover_find_reader(struct tool_recover *recover) {
    for (uint32_t i = 0; i < recover->count; i++) {
        const struct json *store = recover_ask(recover, &recover->starts[i], "store");
        if (json_is_text(json_get(store, "state"), "recovering"))
            return recover->starts[i].node.name;
    }
    return recover->awaited[0] != '\0' ? recover->awaited : NULL;
}

/* Waits until the plan covers every storage daemon that runs, and until it is carried out if it has
 * the id `confirmed_id`. Returns false after a message if that does not happen. */
static bool recover_await_plan(struct tool_recover *recover, uint32_t confirmed_id) {
    const struct timespec pause = {.tv_nsec = LOOK_NS};
    uint64_t end_us = clock_monotonic_us() + TIMEOUT_US,
             say_at_us = clock_monotonic_us() + QUIET_US;
    uint64_t settle_us = recover->deployment.host.address[0] != '\0' ? SETTLE_US : 0,
             settled_us = 0;
    uint32_t last_id = 0;
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGTERM);
    while (clock_monotonic_us() < end_us) {
        uint32_t running = recover->deployment.is_embedded;
        arena_reset(&recover->arena);
        if (recover_has_ended(recover, &recover->starts[0])) return false;
        for (uint32_t i = 1; i < recover->count; i++)
            running += !recover_has_ended(recover, &recover->starts[i]);
        if (recover_fetch_plan(recover)) {
            const struct recover_plan *plan = &recover->plan;
            if (plan->state == RECOVER_DONE) return true;
            if (plan->id != last_id || recover->awaited[0] != '\0')
                settled_us = clock_monotonic_us() + settle_us;
            last_id = plan->id;
            if (plan->report_count >= running && plan->id != confirmed_id &&
                clock_monotonic_us() >= settled_us)
                return true;
        }
        if (clock_monotonic_us() >= say_at_us) {
            const char *reader = recover_find_reader(recover);
            say_at_us = clock_monotonic_us() + QUIET_US;
            if (reader != NULL) end_us = say_at_us + TIMEOUT_US;
            if (reader != NULL) printf("  %s is still reading its files\n", reader);
            fflush(stdout);
        }
        if (sigtimedwait(&signals, NULL, &pause) > 0) return false;
    }
    log_error("the daemons did not report in time. Check their logs, and try again.");
    return false;
}

/* Asks whether commits may be lost. An answer from a pipe does not count. */
static bool recover_is_accepted(void) {
    char answer[16] = "";
    if (!isatty(STDIN_FILENO)) {
        printf("To go on, run the command again with --accept-loss.\n");
        return false;
    }
    printf("Type yes to go on, or press Enter to stop: ");
    fflush(stdout);
    return fgets(answer, sizeof answer, stdin) != NULL && strcmp(answer, "yes\n") == 0;
}

/* Carries out the plan that was printed. Returns false after a message if that fails. */
static bool recover_confirm(struct tool_recover *recover) {
    supervisor_end(&recover->deployment, &recover->starts[0].node, SUPERVISOR_END_NODE);
    uint32_t id = recover->plan.id;
    if (!recover_start_controller(recover, id) || !recover_await_plan(recover, id)) return false;
    if (recover->plan.state == RECOVER_DONE) return true;
    log_error("the directories have changed since the plan was made. Run the command again.");
    return false;
}

struct recover_flags {
    bool accepts_loss, is_dry_run, is_for_etcd;
};

/* Returns the exit status, and in *result_out the last line to print. */
static int recover_run(struct tool_recover *recover, struct recover_flags flags,
                       const char **result_out) {
    *result_out = "Nothing was changed.";
    if (!recover_start_etcd(recover) || !recover_start_controller(recover, 0)) return 1;
    for (uint32_t i = 1; i < recover->count; i++)
        if (!recover_start(recover, &recover->starts[i])) return 1;
    if (!recover_await_plan(recover, 0)) return 1;
    const struct recover_plan *plan = &recover->plan;
    if (plan->state == RECOVER_NEEDLESS) {
        *result_out = "There is nothing to recover. `tessera up` starts the cluster.";
        return 0;
    }
    printf("%.*s", (int)plan->text.size, (const char *)plan->text.data);
    fflush(stdout);
    if (plan->state == RECOVER_IMPOSSIBLE) return 1;
    if (flags.is_dry_run) return 0;
    if (plan->state == RECOVER_LOSSY && !flags.accepts_loss && !recover_is_accepted()) return 1;
    *result_out = "The recovery has not finished. Run the command again.";
    if (!recover_confirm(recover)) return 1;
    *result_out = "The cluster is recovered. `tessera up` starts it.";
    return 0;
}

static int recover_etcd(const struct deployment *deployment, struct recover_flags flags) {
    printf("This host's member of etcd will continue without the other two. Go on only if their\n"
           "data is lost for good. If they ever start with it again, the cluster has two\n"
           "placements, and acknowledged commits may be lost.\n");
    if (flags.is_dry_run) return 0;
    if (!flags.accepts_loss && !recover_is_accepted()) return 1;
    return etcd_member_continue_alone(deployment);
}

/* Returns false after printing a message if this host cannot write the placement. A recovery would
 * then only make the storage daemons of the other hosts restart. */
static bool recover_check_host(const struct deployment *deployment) {
    bool has_store = deployment->etcd.urls[0] != '\0' || etcd_member_has_placement(deployment);
    if (!deployment->host.is_joined || (deployment->meta != 0 && has_store)) return true;
    log_error("this host has no controller that can write the placement. Run the command on the "
              "first host, or on any host with a controller once the placement is in etcd.");
    return false;
}

/* A controller of another host may lead until it has heard of the recovery. A storage daemon that
 * registered there could be refused, and the plan would do without its files. This lock prevents
 * that until the command exits. */
static bool recover_lock(const struct deployment *deployment) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    int lock_fd, pid = 0;
    if (deployment->host.address[0] == '\0') return true;
    deployment_path(deployment, NULL, PROCESS_RECOVERY_LOCK_FILE, path);
    enum status status = file_lock(path, &lock_fd, &pid);
    if (status == STATUS_BUSY)
        log_error("another `tessera recover` is running (pid %d). Let it finish.", pid);
    else if (status != STATUS_OK)
        log_error("cannot lock %s: %s", path, file_status_text(status));
    return status == STATUS_OK;
}

int tool_recover(int argument_count, char **arguments) {
    struct recover_flags flags = {0};
    char *lost_daemon = NULL, *destroyed = NULL;
    struct node_call call = {
        .name = "tessera recover",
        .usage =
            "tessera recover [--data DIR] [--dry-run] [--accept-loss] "
            "[--etcd | --give-up DAEMON]\n\n"
            "Repairs a cluster that cannot start, because the placement in meta.sqlite or etcd\n"
            "is lost or old, or because a replica that it needs is lost. This host must be down.\n"
            "The command prints its plan, and asks first if acknowledged commits may be lost.",
        .takes = CALL_WITHOUT_NODE,
        .own = {
            tool_flag_setting("dry-run", &flags.is_dry_run, "Only print the plan."),
            tool_flag_setting("accept-loss", &flags.accepts_loss,
                              "Go on without asking, even if acknowledged commits may be lost."),
            tool_flag_setting(
                "etcd", &flags.is_for_etcd,
                "Only let this host's member of etcd continue alone, because the other "
                "two are lost. The cluster may be running."),
            {.name = "give-up",
             .kind = SETTING_TEXT,
             .value = &lost_daemon,
             .what = "DAEMON",
             .help = "Go on without the rows of this storage daemon's node group, of which all "
                     "replicas are lost. The cluster may be running."},
            tool_text_setting("destroyed", &destroyed, "DAEMON,...",
                              "With --give-up, the members that do not run and whose files you "
                              "know to be gone.")}};
    if (!tool_read_call(&call, argument_count, arguments)) return call.exit_status;
    if (destroyed != NULL && lost_daemon == NULL) {
        log_error("--destroyed needs --give-up. See `tessera recover --help`.");
        return 1;
    }
    if (!deployment_check_for_start(&call.deployment)) return 1;
    if (flags.is_for_etcd) return recover_etcd(&call.deployment, flags);
    if (lost_daemon != NULL)
        return give_up_run(&call.deployment, &(struct give_up_options){
                                                 lost_daemon, destroyed, flags.is_dry_run,
                                                 flags.accepts_loss ? NULL : recover_is_accepted});
    if (!recover_check_host(&call.deployment)) return 1;
    struct tool_recover *recover = calloc(1, sizeof *recover);
    if (recover == NULL) die_no_memory("the command");
    recover->deployment = call.deployment;
    /* An embedded server is also a SQL daemon, which must run no events meanwhile. */
    recover->deployment.is_safe_mode = call.deployment.is_embedded;
    heap_open(&recover->heap);
    arena_open(&recover->arena, &recover->heap.source, 0);
    int exit_status = 1;
    if (recover_list_nodes(recover) && recover_lock(&recover->deployment)) {
        char path[DEPLOYMENT_PATH_BYTES_MAX];
        const char *result;
        starts_hold_signals();
        exit_status = recover_run(recover, flags, &result);
        starts_undo(&recover->deployment, recover->starts, recover->count);
        if (recover->etcd.supervisor_pid != 0) (void)etcd_member_end(&recover->deployment);
        deployment_path(&recover->deployment, &recover->starts[0].node, RECOVER_FILE, path);
        (void)unlink(path); /* The controller may have failed before it read the file. */
        printf("%s\n", result);
    }
    arena_close(&recover->arena);
    heap_close(&recover->heap);
    free(recover);
    return exit_status;
}
