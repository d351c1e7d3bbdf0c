/* scale.c: `tessera scale`, which changes the numbers of a host's storage and SQL daemons.
 *
 *     record new daemons -> start them -> set the replicas -> ask surplus daemons to leave
 *                        -> wait until the rows have moved -> forget the surplus daemons
 *
 * The controller moves the rows by itself, as it does after `tessera join` and `tessera leave`.
 *
 *   (SCALE-1) Each step compares the wanted numbers with cluster.conf and the placement, so the
 *       command can be interrupted anywhere and run again, with the same numbers or with others.
 *   (SCALE-2) cluster.conf marks a daemon as surplus before it is asked to leave. Its removal would
 *       otherwise be taken for that of the whole host.
 *   (SCALE-3) The daemons share the host's memory, so each gets less when there are more. A running
 *       storage daemon shrinks its cache at once, but needs a restart to exceed its first share.
 *   (SCALE-4) Rebalancing pauses while the new daemons start. They would otherwise form node groups
 *       one by one, and rows would move several times. An interruption ends that pause.
 */
#include "tool/members/scale.h"

#include <stdio.h>
#include <unistd.h>

#include "io/topology.h"
#include "server/process/process.h"
#include "tool/host/start.h"
#include "tool/host/up.h"
#include "tool/link/status_request.h"
#include "tool/members/move_watch.h"
#include "tool/members/stop_wait.h"
#include "tool/status/status_report.h"

#define SCALE_LOCK "scale.lock"

enum { UP_LOCK_WAIT_MS = 60000 };

/* ---- the controller and cluster.conf ---- */

bool scale_look(struct scale *scale) {
    arena_reset(&scale->arena);
    scale->status = admin_describe(&scale->call.deployment, &scale->arena);
    if (scale->status == NULL)
        log_error("no leading controller answers. `tessera status` shows which daemons are down.");
    return scale->status != NULL;
}

static const struct json *status_node(const struct scale *scale, uint16_t node) {
    const struct json *nodes = json_get(scale->status, "nodes");
    for (uint32_t i = 0; i < json_array_length(nodes); i++)
        if (json_get_number(&nodes->items[i], "node") == node) return &nodes->items[i];
    return NULL;
}

bool scale_knows_node(const struct scale *scale, uint16_t node) {
    return status_node(scale, node) != NULL;
}

bool scale_runs_node(const struct scale *scale, uint16_t node) {
    return json_get_flag(status_node(scale, node), "live");
}

bool scale_has_dismissed(const struct scale *scale, uint16_t node) {
    return list_has(json_get(json_get(scale->status, "moves"), "removed_nodes"), node);
}

enum status scale_ask(struct scale *scale, const struct admin *request) {
    struct admin_result result = admin_request(&scale->call.deployment, request, &scale->arena);
    if (result.status != STATUS_OK) log_error("%s", result.reason);
    return result.status;
}

static bool scale_command(struct scale *scale, enum admin_command command, uint64_t number) {
    const struct admin request = {.command = (uint8_t)command, .number = number};
    return scale_ask(scale, &request) == STATUS_OK;
}

bool scale_store(struct scale *scale, const struct deployment *sized) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    struct deployment stored;
    int lock_fd;
    deployment_path(sized, NULL, UP_LOCK, path);
    if (file_lock_wait(path, UP_LOCK_WAIT_MS, &lock_fd) != STATUS_OK) {
        log_error("cannot lock %s. Wait until `tessera up` has finished, and try again.", path);
        return false;
    }
    enum status status = deployment_read(sized->directory, &stored);
    for (uint64_t i = stored.sql; i < sized->sql; i++) stored.ports[i] = sized->ports[i];
    if (sized->memory_bytes != scale->call.deployment.memory_bytes)
        stored.memory_bytes = sized->memory_bytes;
    stored.storage = sized->storage;
    stored.sql = sized->sql;
    stored.is_embedded = sized->is_embedded;
    stored.scaling = sized->scaling;
    memcpy(stored.host.runs, sized->host.runs, sizeof stored.host.runs);
    if (status == STATUS_OK) status = deployment_write(&stored);
    file_unlock(lock_fd);
    if (status != STATUS_OK)
        log_error("cannot update cluster.conf in %s: %s", sized->directory,
                  file_status_text(status));
    else
        scale->call.deployment = stored;
    return status == STATUS_OK;
}

/* ---- waiting ---- */

static bool is_finished(struct scale *scale) {
    return scale_surplus_is_gone(scale) &&
           json_get_flag(json_get(scale->status, "moves"), "is_complete") &&
           json_get_flag(json_get(scale->status, "rebalancing"), "is_complete");
}

/* A new leader does not know of --force, so the request is repeated. */
static void scale_force(struct scale *scale) {
    const struct deployment *deployment = &scale->call.deployment;
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    for (uint32_t i = deployment_nodes(deployment, nodes); i-- > 0;) {
        const struct admin request = {.command = ADMIN_FORCE, .number = nodes[i].node};
        if (deployment_node_is_surplus(deployment, &nodes[i]))
            (void)admin_request(deployment, &request, &scale->arena);
    }
    (void)admin_request(deployment, &(struct admin){.command = ADMIN_FORCE}, &scale->arena);
}

/* Prints the progress until `is_done` holds. Returns false after a message if nothing advances. */
static bool scale_await(struct scale *scale, bool (*is_done)(struct scale *scale)) {
    struct move_watch watch = move_watch_begin();
    struct stop_wait stop_wait = {.is_forced = scale->is_forced};
    for (; !move_watch_is_stuck(&watch, scale->timeout_s); usleep(MOVE_WATCH_LOOK_US)) {
        arena_reset(&scale->arena);
        scale->status = admin_describe(&scale->call.deployment, &scale->arena);
        if (scale->status == NULL) continue;
        if (is_done(scale)) return true;
        move_watch_print(&watch, json_get(scale->status, "moves"), &scale->arena);
        if (scale->is_forced) scale_force(scale);
        stop_wait_report(&stop_wait, &scale->call.deployment);
    }
    return false;
}

/* ---- the result ---- */

static void notes_print(struct scale *scale, const struct deployment *before) {
    const struct deployment *now = &scale->call.deployment;
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    for (uint32_t i = 0, count = deployment_nodes(now, nodes); i < count; i++) {
        const struct json *node = status_node(scale, nodes[i].node);
        if (nodes[i].role == ROLE_STORAGE && node != NULL && json_get_number(node, "group") == 0)
            printf("note: %s is a spare, because it completes no node group\n", nodes[i].name);
        if (nodes[i].role == ROLE_SQL && nodes[i].index >= before->sql && now->port == 0)
            printf("note: %s accepts clients only on its own port %lu\n", nodes[i].name,
                   (unsigned long)nodes[i].port);
    }
    if (now->sql > before->sql && now->port == 0)
        printf("note: to share one port, run `tessera down` and `tessera up --port %lu`\n",
               (unsigned long)now->ports[0]);
    if (process_row_bytes(now) != process_row_bytes(before))
        printf("note: each storage daemon gets %s for rows when it starts\n",
               size_text(&scale->arena, process_row_bytes(now)));
    if (now->is_bound && (now->storage != before->storage || now->sql != before->sql))
        printf("note: `tessera restart --rolling` pins the running daemons to their new cores\n");
}

static void deployment_print_sizes(const struct deployment *deployment) {
    printf("this host runs %lu storage daemon%s and %lu SQL daemon%s\n",
           (unsigned long)deployment->storage, deployment->storage == 1 ? "" : "s",
           (unsigned long)deployment->sql, deployment->sql == 1 ? "" : "s");
}

static void state_print(const struct deployment *deployment) {
    const struct deployment_scaling *scaling = &deployment->scaling;
    const unsigned long storage = deployment->storage - scaling->surplus_storage;
    const unsigned long sql = deployment->sql - scaling->surplus_sql;
    if (deployment->is_embedded)
        printf("this host runs an embedded server\n");
    else if (scaling->surplus_storage + scaling->surplus_sql > 0 || scaling->is_splitting)
        printf("this host is changing its daemons. Run `tessera scale --storage %lu --sql %lu` to "
               "complete that.\n",
               storage, sql);
    else
        deployment_print_sizes(deployment);
}

/* ---- the command ---- */

/* Settles an earlier command that was to leave fewer daemons than this one (SCALE-1). */
static bool earlier_shrink_settle(struct scale *scale) {
    const struct deployment *deployment = &scale->call.deployment;
    const struct deployment_scaling *scaling = &deployment->scaling;
    const uint64_t storage = scale->storage, sql = scale->sql;
    if ((scaling->surplus_storage == 0 ||
         storage <= deployment->storage - scaling->surplus_storage) &&
        (scaling->surplus_sql == 0 || sql <= deployment->sql - scaling->surplus_sql))
        return true;
    if (!scale_look(scale) || !scale_keep_surplus(scale)) return false;
    if (scaling->surplus_storage + scaling->surplus_sql == 0) return true;
    printf("some daemons have already left, so the earlier change is completed first\n");
    scale->storage = deployment->storage - scaling->surplus_storage;
    scale->sql = deployment->sql - scaling->surplus_sql;
    bool is_settled = scale_dismiss_surplus(scale) &&
                      scale_command(scale, ADMIN_RESUME_REBALANCING, 0) &&
                      scale_await(scale, scale_surplus_is_gone) && scale_forget_surplus(scale);
    scale->storage = storage;
    scale->sql = sql;
    return is_settled;
}

static bool memory_store(struct scale *scale) {
    struct deployment sized = scale->call.deployment;
    sized.memory_bytes = scale->memory_bytes;
    return scale->memory_bytes == 0 || scale_store(scale, &sized);
}

/* Tells the running storage daemons their share of the memory (SCALE-3). */
static void memory_announce(struct scale *scale) {
    const struct deployment *deployment = &scale->call.deployment;
    const struct admin request = {.command = ADMIN_LIMIT_MEMORY,
                                  .number = process_row_bytes(deployment)};
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    for (uint32_t i = deployment_nodes(deployment, nodes); i-- > 0;)
        if (nodes[i].role == ROLE_STORAGE && !deployment_node_is_removed(deployment, &nodes[i]))
            (void)!request_command(deployment, &nodes[i], &request, &scale->arena);
}

static bool change_send(struct scale *scale) {
    if (!memory_store(scale) || !scale_record_added(scale)) return false;
    memory_announce(scale);
    return scale_start_nodes(scale) &&
           (scale->replicas == 0 || scale_command(scale, ADMIN_REPLICAS, scale->replicas)) &&
           scale_dismiss_surplus(scale);
}

/* Tells the cluster of the wanted state, while rebalancing pauses (SCALE-4). */
static bool change_request(struct scale *scale) {
    const bool adds = scale->storage > scale->call.deployment.storage || scale->replicas != 0;
    if (!adds) return change_send(scale) && scale_command(scale, ADMIN_RESUME_REBALANCING, 0);
    if (!scale_look(scale)) return false;
    const bool was_paused = json_get_flag(json_get(scale->status, "rebalancing"), "is_paused");
    starts_hold_signals();
    bool is_requested = scale_command(scale, ADMIN_PAUSE_REBALANCING, 0) && change_send(scale);
    if (is_requested || !was_paused)
        is_requested = scale_command(scale, ADMIN_RESUME_REBALANCING, 0) && is_requested;
    starts_release_signals();
    return is_requested;
}

/* Counts the storage daemons that the cluster has outside this directory. */
static uint64_t other_storage_count(const struct scale *scale) {
    const struct deployment *deployment = &scale->call.deployment;
    const struct json *known = json_get(scale->status, "nodes");
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    uint64_t count = 0;
    if (deployment->is_embedded) return 0;
    for (uint32_t i = 0; i < json_array_length(known); i++)
        count += json_get_number(&known->items[i], "role") == ROLE_STORAGE;
    for (uint32_t i = deployment_nodes(deployment, nodes); i-- > 0;)
        count -= nodes[i].role == ROLE_STORAGE && scale_knows_node(scale, nodes[i].node);
    return count;
}

/* Refuses what the controller would refuse only after daemons have been started or restarted. */
static bool cluster_can_scale(struct scale *scale) {
    if (!scale_look(scale)) return false;
    const uint64_t storage_count = other_storage_count(scale) + scale->storage;
    if (scale->replicas > storage_count)
        log_error(
            "%lu copies of each row take %lu storage daemons, but the cluster would have only "
            "%lu. Raise --storage, or add a host with `tessera join`.",
            (unsigned long)scale->replicas, (unsigned long)scale->replicas,
            (unsigned long)storage_count);
    else
        return true;
    return false;
}

static bool scale_change(struct scale *scale) {
    const struct deployment *deployment = &scale->call.deployment;
    const struct deployment before = *deployment;
    if (scale->storage == 0) scale->storage = before.storage - before.scaling.surplus_storage;
    if (scale->sql == 0) scale->sql = before.sql - before.scaling.surplus_sql;
    if (!before.scaling.is_splitting &&
        (!deployment_check_for_start(deployment) || !cluster_can_scale(scale)))
        return false;
    if ((before.is_embedded || before.scaling.is_splitting) && !scale_split_embedded(scale))
        return false;
    if (!earlier_shrink_settle(scale) || !change_request(scale)) return false;
    printf("the cluster is adapting to its daemons, and goes on if this command ends\n");
    if (scale->is_detached) {
        printf("run this command again without --background to complete the change\n");
        return true;
    }
    fflush(stdout);
    if (!scale_await(scale, is_finished) || !scale_forget_surplus(scale)) return false;
    memory_announce(scale);
    deployment_print_sizes(deployment);
    notes_print(scale, &before);
    return true;
}

/* Keeps the lock until the process exits. */
static bool scale_lock(struct scale *scale) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    int fd, pid = 0;
    deployment_path(&scale->call.deployment, NULL, SCALE_LOCK, path);
    enum status status = file_lock(path, &fd, &pid);
    if (status == STATUS_BUSY)
        log_error("another `tessera scale` (pid %d) is running. Wait for it, or interrupt it.",
                  pid);
    else if (status != STATUS_OK)
        log_error("cannot lock %s: %s", path, file_status_text(status));
    /* The previous holder may have changed cluster.conf. */
    return status == STATUS_OK && tool_read_cluster(&scale->call);
}

static bool scale_run(struct scale *scale) {
    const struct deployment *deployment = &scale->call.deployment;
    const bool changes = (scale->storage | scale->sql | scale->replicas | scale->memory_bytes) != 0;
    if (changes + scale->pauses + scale->resumes > 1) {
        log_error("--pause and --resume take no other change. See `tessera scale --help`.");
    } else if (scale->pauses || scale->resumes) {
        if (!scale_command(scale,
                           scale->pauses ? ADMIN_PAUSE_REBALANCING : ADMIN_RESUME_REBALANCING, 0))
            return false;
        printf("rebalancing %s\n", scale->pauses ? "is paused" : "goes on");
        return true;
    } else if (!changes) {
        state_print(deployment);
        return true;
    } else if (deployment->is_embedded && (scale->storage | scale->sql | scale->replicas) == 0) {
        log_error("an embedded server gets more or less memory from `tessera down` and `tessera up "
                  "--memory`. To turn it into a cluster, give --storage too.");
    } else if (deployment->storage == 0) {
        log_error("a witness runs no storage or SQL daemon. Add a host with `tessera join`.");
    } else if (scale->memory_bytes > topology_memory_bytes()) {
        log_error("--memory exceeds the %s of this host. Choose a smaller value.",
                  size_text(&scale->arena, topology_memory_bytes()));
    } else {
        return scale_lock(scale) && scale_change(scale);
    }
    return false;
}

static const char usage[] =
    "tessera scale [--storage N] [--sql N] [--data DIR] [options]\n"
    "\n"
    "Changes the numbers of this host's storage and SQL daemons while the cluster serves. New\n"
    "storage daemons get their share of the rows, and surplus ones give theirs up before they are\n"
    "removed. An embedded server restarts as a cluster. The command can be interrupted and run\n"
    "again. Without a change, it prints the present numbers. Rows that move to other shards lose\n"
    "their history, so undo a known mistake first.";

static void scale_settings(struct scale *scale) {
    const struct setting rows[] = {
        tool_size_setting(TOOL_SIZE_STORAGE, &scale->storage,
                          "The number of storage daemons on this host."),
        tool_size_setting(TOOL_SIZE_SQL, &scale->sql, "The number of SQL daemons on this host."),
        tool_size_setting(TOOL_SIZE_REPLICAS, &scale->replicas,
                          "Also change the number of copies of each row, in the whole cluster."),
        tool_size_setting(TOOL_SIZE_MEMORY, &scale->memory_bytes,
                          "The memory that this host's daemons share. Default: as before."),
        tool_timeout_setting(&scale->timeout_s),
        tool_flag_setting("background", &scale->is_detached,
                          "Return as soon as the cluster has accepted the change."),
        stop_wait_force_setting(&scale->is_forced),
        tool_flag_setting("pause", &scale->pauses, "Stop moving rows among the node groups."),
        tool_flag_setting("resume", &scale->resumes, "End such a pause."),
    };
    static_assert(ARRAY_COUNT(rows) <= CALL_OWN_MAX, "the call holds all options");
    memcpy(scale->call.own, rows, sizeof rows);
}

int tool_scale(int argument_count, char **arguments) {
    struct scale scale = {.call = {.name = "tessera scale", .usage = usage},
                          .timeout_s = MOVE_WATCH_TIMEOUT_S};
    scale_settings(&scale);
    if (!tool_read_call(&scale.call, argument_count, arguments)) return scale.call.exit_status;
    heap_open(&scale.heap);
    arena_open(&scale.arena, &scale.heap.source, 0);
    bool is_done = scale_run(&scale);
    arena_close(&scale.arena);
    heap_close(&scale.heap);
    return is_done ? 0 : 1;
}
