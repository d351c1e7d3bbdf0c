/* tool/start_nodes.c: `tessera start`: what is down comes back, each node for itself. One that ends
 * again at once stays down and keeps nobody else from serving. `tessera reset-root` is here too,
 * because it is a start of all nodes with a request for the first SQL daemon. */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "server/process/secret.h"
#include "server/tool/keep.h"
#include "server/tool/start.h"
#include "server/tool/tool.h"

/* Nodes that are to serve; those that failed are taken out. */
struct tool_start {
    struct plan plan;
    struct start starts[PLAN_NODES_MAX];
    uint32_t count;
    bool has_failed;
};

static void start_drop(struct tool_start *all, const struct start *failed) {
    uint32_t place = (uint32_t)(failed - all->starts);
    all->count--;
    for (uint32_t i = place; i < all->count; i++) all->starts[i] = all->starts[i + 1];
    all->has_failed = true;
}

static void start_add(struct tool_start *all, const struct plan_node *node) {
    struct start *start = &all->starts[all->count++];
    const struct inherited inherited = {{-1, -1}, PROCESS_SILENT};
    *start = (struct start){.node = *node};
    enum start_need need = start_need(&all->plan, node);
    if (need == START_NOTHING && plan_node_serves(&all->plan, node)) {
        printf("%s is running already (%d)\n", node->name, plan_node_pid(&all->plan, node));
        all->count--;
    } else if (!start_begin(&all->plan, start, need, &inherited)) {
        start_drop(all, start);
    }
}

static void start_report_failure(const struct tool_start *all, const struct start *failed) {
    fprintf(stderr, "tessera: %s ended before it served\n", failed->node.name);
    process_show_log(&all->plan, &failed->node);
    starts_undo(&all->plan, failed, 1);
}

/* The exit status. */
static int starts_finish(struct tool_start *all) {
    for (;;) {
        const struct start *failed = NULL;
        switch (starts_await(&all->plan, all->starts, all->count, &failed)) {
        case START_SERVES:
            for (uint32_t i = 0; i < all->count; i++)
                printf("%s serves (%d)\n", all->starts[i].node.name,
                       plan_node_pid(&all->plan, &all->starts[i].node));
            return all->has_failed ? 1 : 0;
        case START_ENDED:
            start_report_failure(all, failed);
            start_drop(all, failed);
            continue;
        case START_LATE:
            fprintf(stderr, "tessera: %s runs and does not serve yet; see tessera status\n",
                    failed->node.name);
            return 1;
        case START_INTERRUPTED: starts_undo(&all->plan, all->starts, all->count); return 1;
        }
        UNREACHABLE();
    }
}

/* Starts one node, or all if `node` is NULL. Returns the exit status. */
static int start_nodes(const struct plan *plan, const struct plan_node *node) {
    struct plan_node nodes[PLAN_NODES_MAX];
    struct tool_start *all = calloc(1, sizeof *all);
    if (all == NULL) die("no memory");
    all->plan = *plan;
    uint32_t count = node != NULL ? 1 : plan_nodes(plan, nodes);
    if (node != NULL) nodes[0] = *node;
    starts_hold_signals();
    for (uint32_t i = 0; i < count; i++) start_add(all, &nodes[i]);
    int exit_status = starts_finish(all);
    tool_say_safe_mode(&all->plan);
    free(all);
    return exit_status;
}

int tool_start(int argument_count, char **arguments) {
    bool is_safe_mode = false;
    struct node_call call = {
        .name = "tessera start",
        .usage = "tessera start [NODE] [--data DIR]\n\nStarts a node, or all that are down, and "
                 "waits until they serve. A node that ends is\nstarted again, until `tessera "
                 "stop`, `kill` or `down`.",
        .takes = CALL_WITH_ANY_NODE,
        .own = {tool_safe_mode_setting(&is_safe_mode)}};
    if (!tool_read_call(&call, argument_count, arguments)) return call.exit_status;
    if (!plan_check_for_start(&call.plan)) return 1;
    call.plan.is_safe_mode = is_safe_mode;
    return start_nodes(&call.plan, call.has_node ? &call.node : NULL);
}

/* Prints the password only if the daemon has removed the file, which it does after the change. */
static int reset_root(const struct plan *plan, const struct plan_node *node) {
    char path[PLAN_PATH_BYTES_MAX], socket_path[PLAN_PATH_BYTES_MAX];
    plan_path(plan, node, SECRET_ROOT_PASSWORD_FILE, path);
    (void)unlink(path); /* An interrupted call may have left it. */
    enum status status = secret_make(path);
    if (status != STATUS_OK) {
        fprintf(stderr, "tessera: cannot write %s: %s\n", path, status_text(status));
        return 1;
    }
    struct slice password = secret_read(path);
    starts_hold_signals();
    printf("  restarting %s, which resets the account\n", node->name);
    keeper_end(plan, node, KEEPER_END_NODE);
    int exit_status = start_nodes(plan, NULL);
    if (file_exists(path)) {
        (void)unlink(path);
        fprintf(stderr,
                "tessera: the reset did not finish. Run it again when the cluster serves\n");
        exit_status = 1;
    } else {
        plan_socket(plan, node, "mysql.sock", socket_path);
        printf("the new password of root@localhost is %.*s\n"
               "log in with: mysql --socket=%s --user=root --password\n",
               (int)password.size, (const char *)password.data, socket_path);
    }
    secret_free(password);
    return exit_status;
}

int tool_reset_root(int argument_count, char **arguments) {
    bool is_safe_mode = false;
    struct node_call call = {
        .name = "tessera reset-root",
        .usage = "tessera reset-root [--data DIR]\n\nGives root@localhost a new random password "
                 "and prints it. The account gets all privileges, and\nis unlocked or created if "
                 "necessary. The command restarts sql1, and starts all nodes that are down.",
        .takes = CALL_WITHOUT_NODE,
        .own = {tool_safe_mode_setting(&is_safe_mode)}};
    struct plan_node node;
    if (!tool_read_call(&call, argument_count, arguments)) return call.exit_status;
    if (!plan_check_for_start(&call.plan) || !plan_find(&call.plan, "sql1", &node)) return 1;
    call.plan.is_safe_mode =
        is_safe_mode || process_is_in_safe_mode(plan_node_pid(&call.plan, &node));
    return reset_root(&call.plan, &node);
}
