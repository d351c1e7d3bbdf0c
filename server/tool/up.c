/* tool/up.c: `tessera up`, which creates a cluster or restarts an existing one.
 *
 *     options -> layout -> bind ports -> cluster.conf -> a supervisor for each node -> all serve
 *
 *   (TOOL-UP-1) This command binds the ports and passes the sockets to the daemons. So nothing is
 *       started if a port is in use, and no other process can take a port in between.
 *   (TOOL-UP-2) If a node exits before it serves, the command stops all nodes that it has started.
 *       A failed first `up` also removes the files that it created. It therefore refuses a
 *       directory in which any of those names already exists.
 *   (TOOL-UP-3) A cluster keeps the nodes, shards and durability mode of its first `up`.
 *       Conflicting options are refused.
 *   (TOOL-UP-4) The command holds DIR/up.lock until the nodes serve, so only one `up` runs at a
 *       time.
 *   (TOOL-UP-5) A host's address, name and ports change only while its daemons are down, and only
 *       until a second host has joined, because the other hosts connect to them.
 *
 * Without --background, the command continues in foreground.c once the cluster serves.
 */
#include "server/tool/up.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/process/daemon.h"
#include "server/process/secret.h"
#include "server/tool/foreground.h"
#include "server/tool/host.h"
#include "server/tool/root_password.h"
#include "server/tool/start.h"
#include "server/tool/tool.h"

static const char usage[] =
    "tessera up [options]\n"
    "\n"
    "Creates a cluster on this machine, or restarts the one that DIR holds. By default it has one\n"
    "controller, two storage daemons and one SQL daemon. A larger machine gets more daemons, as\n"
    "`tessera plan` shows. A daemon that exits is restarted. Without --background, Ctrl-C stops\n"
    "the cluster. With --address, other machines can join it (`tessera invite`). In a cluster of\n"
    "several hosts, the command starts only the daemons of this one.";

enum { OWN_SETTING_COUNT = 6, COUNT_SETTING_COUNT = 6, DEPLOYMENT_SETTING_COUNT = 5 };
enum {
    UP_SETTING_COUNT = OWN_SETTING_COUNT + CLIENT_SETTING_COUNT + COUNT_SETTING_COUNT +
                       DEPLOYMENT_SETTING_COUNT + HOST_OPTION_COUNT + ETCD_SETTING_COUNT
};

struct up {
    struct deployment deployment;
    char *given_directory; /* The value of --data, or NULL. */
    const char *directory;
    uint64_t port;
    struct up_clients clients;
    struct client_options clients_before; /* Those of an existing cluster, before this command. */
    /* The host's options as they were given, and as an existing cluster had them. */
    struct deployment_host given_host, host_before;
    bool is_in_background, is_new, is_directory_new, generates_root_password;
    bool gave_port, gave_storage, gave_replicas, gave_shards, gave_sql, gave_embedded,
        gave_durability, gave_memory, gave_hosts, gave_bind, gave_batch_rows;
    int port_fds[DEPLOYMENT_SQL_MAX], shared_port_fd;
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    enum start_need needs[DEPLOYMENT_NODES_MAX];
    struct start starts[DEPLOYMENT_NODES_MAX]; /* One entry for each node, and for etcd. */
    uint32_t node_count, start_count;
    int lock_fd;
};

struct setting up_port_setting(uint64_t *value, bool *was_given) {
    return (struct setting){
        .name = "port",
        .kind = SETTING_NUMBER,
        .value = value,
        .greatest = 65535,
        .what = "N",
        .help = "The TCP port for clients. Several SQL daemons share it, and each also gets one "
                "of the following ports. 0 picks free ports. Default: 3306.",
        .was_given = was_given,
        .daemon_group = "sqld"};
}

static void up_own_settings(struct up *up, struct setting rows_out[OWN_SETTING_COUNT]) {
    const struct setting rows[OWN_SETTING_COUNT] = {
        tool_data_setting(&up->given_directory),
        up_port_setting(&up->port, &up->gave_port),
        {.name = "background",
         .kind = SETTING_FLAG,
         .value = &up->is_in_background,
         .help = "Return as soon as the cluster serves, and leave it running."},
        tool_timeout_setting(&up->deployment.start_timeout_s),
        tool_safe_mode_setting(&up->deployment.is_safe_mode),
        {.name = "generate-root-password",
         .kind = SETTING_FLAG,
         .value = &up->generates_root_password,
         .help = "Give root a random password if the cluster is new. It is kept in "
                 "DIR/" ROOT_PASSWORD_FILE ", where `tessera sql` finds it."},
    };
    memcpy(rows_out, rows, sizeof rows);
}

static void up_count_settings(struct up *up, struct setting rows_out[COUNT_SETTING_COUNT]) {
    struct deployment *deployment = &up->deployment;
    const struct setting rows[COUNT_SETTING_COUNT] = {
        {.name = "storage",
         .kind = SETTING_NUMBER,
         .value = &deployment->storage,
         .least = 1,
         .greatest = NODES_MAX,
         .what = "N",
         .help = "The number of storage daemons. Default: see `tessera plan`.",
         .was_given = &up->gave_storage,
         .daemon_group = "metad"},
        {.name = "replicas",
         .kind = SETTING_NUMBER,
         .value = &deployment->replicas,
         .least = 1,
         .greatest = REPLICAS_MAX,
         .what = "N",
         .help = "The number of copies of each row. Default: 2, or 1 if --storage is odd.",
         .was_given = &up->gave_replicas,
         .daemon_group = "metad"},
        {.name = "shards",
         .kind = SETTING_NUMBER,
         .value = &deployment->shards,
         .least = 1,
         .greatest = SHARDS_MAX,
         .what = "N",
         .help = "The number of shards in each node group, which is a set of storage daemons that "
                 "hold the same rows. Default: see `tessera plan`.",
         .was_given = &up->gave_shards,
         .daemon_group = "metad"},
        {.name = "meta",
         .kind = SETTING_NUMBER,
         .value = &deployment->meta,
         .least = 1,
         .greatest = META_NODES_MAX,
         .what = "N",
         .help = "The number of controllers on this host. Only 1 is supported."},
        {.name = "sql",
         .kind = SETTING_NUMBER,
         .value = &deployment->sql,
         .least = 1,
         .greatest = DEPLOYMENT_SQL_MAX,
         .what = "N",
         .help = "The number of SQL daemons. Default: see `tessera plan`.",
         .was_given = &up->gave_sql},
        {.name = "hosts",
         .kind = SETTING_NUMBER,
         .value = &deployment->hosts,
         .least = 1,
         .greatest = NODES_MAX,
         .what = "N",
         .help = "For tests. Treat the daemons as if they were spread over N hosts.",
         .was_given = &up->gave_hosts},
    };
    memcpy(rows_out, rows, sizeof rows);
}

static void up_deployment_settings(struct up *up,
                                   struct setting rows_out[DEPLOYMENT_SETTING_COUNT]) {
    struct deployment *deployment = &up->deployment;
    const struct setting rows[DEPLOYMENT_SETTING_COUNT] = {
        {.name = "embedded",
         .kind = SETTING_FLAG,
         .value = &deployment->is_embedded,
         .help = "Run everything in one process, without replicas.",
         .was_given = &up->gave_embedded,
         .daemon_group = "sqld"},
        {.name = "durability",
         .kind = SETTING_CHOICE,
         .value = &deployment->durability,
         .choices = "sync|replicated",
         .help = DAEMON_DURABILITY_HELP,
         .was_given = &up->gave_durability,
         .daemon_group = "metad"},
        {.name = "memory",
         .kind = SETTING_SIZE,
         .value = &deployment->memory_bytes,
         .least = 128 * MIB,
         .greatest = UINT64_MAX,
         .what = "SIZE",
         .help =
             "The memory of the whole cluster, such as 8G. Default: 3/4 of the machine's memory.",
         .was_given = &up->gave_memory},
        {.name = "bind",
         .kind = SETTING_FLAG,
         .value = &deployment->is_bound,
         .help = "Pin each storage and SQL daemon to its own core. Default: on with 8 or more "
                 "cores, unless --storage or --sql is given. For the network, see --bind-address.",
         .was_given = &up->gave_bind},
        {.name = "batch-rows",
         .kind = SETTING_NUMBER,
         .value = &deployment->batch_rows,
         .least = 1,
         .greatest = STEP_ROWS_MAX,
         .what = "N",
         .help = "For tests. Process at most N rows at a time, so that small tables take the code "
                 "paths of large ones.",
         .was_given = &up->gave_batch_rows},
    };
    memcpy(rows_out, rows, sizeof rows);
}

static int refuse(const char *text) {
    log_error("%s", text);
    return 1;
}

static enum layout_binding up_binding(const struct up *up) {
    if (!up->gave_bind) return LAYOUT_BIND_WHOLE;
    return up->deployment.is_bound ? LAYOUT_BIND : LAYOUT_BIND_NOT;
}

/* Fills in the options that the user did not give with values that suit this machine. */
static bool up_choose_layout(struct up *up) {
    struct deployment *deployment = &up->deployment;
    struct topology topology;
    struct layout layout;
    /* The other replicas of a joined host's rows are on other hosts. */
    uint64_t replicas = deployment->host.is_joined ? 1 : deployment->replicas;
    const struct layout_options options = {deployment->storage, replicas,
                                           deployment->sql,     deployment->memory_bytes,
                                           up_binding(up),      deployment->shards};
    topology_read(&topology);
    if (!tool_make_layout(&topology, &options, &layout)) return false;
    deployment->is_bound = layout.placement == LAYOUT_BOUND;
    if (deployment->host.is_joined) return true;
    deployment->storage = layout.storage;
    deployment->replicas = layout.replicas;
    deployment->shards = layout.shards;
    deployment->sql = layout.sql;
    deployment->memory_bytes = layout.memory_bytes;
    return true;
}

static const char embedded_conflict[] =
    "--embedded runs one process, so it cannot be combined with --storage, "
    "--replicas, --shards, --sql, --hosts or --bind";

static int up_check(struct up *up) {
    struct deployment *deployment = &up->deployment;
    if (deployment->meta > 1)
        return refuse(
            "--meta must be 1, because each host runs at most one controller. `tessera invite` "
            "adds hosts.");
    if (deployment->is_embedded && (up->gave_storage || up->gave_replicas || up->gave_shards ||
                                    up->gave_sql || up->gave_hosts || up->gave_bind))
        return refuse(embedded_conflict);
    if (deployment->is_embedded && deployment->etcd.urls[0] != '\0')
        return refuse("--embedded keeps the placement in its own directory, so it cannot be "
                      "combined with --etcd");
    if (!etcd_options_for_new_cluster(&deployment->etcd)) return 1;
    if (deployment->is_embedded)
        deployment->storage = deployment->replicas = deployment->shards = deployment->sql = 1;
    return up_choose_layout(up) ? 0 : 1;
}

/* Checks the cluster's memory against this machine's. Too large a --memory is an error. Too large a
 * stored value only causes a note, because it may come from another machine. */
static int up_check_memory(const struct up *up) {
    double asked = (double)up->deployment.memory_bytes / GIB,
           there = (double)topology_memory_bytes() / GIB;
    if (asked <= there) return 0;
    if (up->gave_memory)
        log_error("--memory is %.1f GiB, but this machine has %.1f GiB. Choose a smaller value.",
                  asked, there);
    else
        printf("note: the cluster may use %.1f GiB, but this machine has %.1f GiB. Set a smaller "
               "--memory.\n",
               asked, there);
    return up->gave_memory ? 1 : 0;
}

/* Returns 1 after printing a message if an option conflicts with the stored deployment (TOOL-UP-3),
 * and otherwise 0. */
static int up_compare(const struct up *up, const struct deployment *kept) {
    const struct deployment *deployment = &up->deployment;
    if ((up->gave_storage && deployment->storage != kept->storage) ||
        (up->gave_replicas && deployment->replicas != kept->replicas) ||
        (up->gave_shards && deployment->shards != kept->shards) ||
        (up->gave_sql && deployment->sql != kept->sql) ||
        (up->gave_hosts && deployment->hosts != MAX(kept->hosts, (uint64_t)1)) ||
        (up->gave_batch_rows && deployment->batch_rows != kept->batch_rows) ||
        (up->gave_embedded && deployment->is_embedded != kept->is_embedded) ||
        (up->gave_durability && deployment->durability != kept->durability)) {
        log_error("%s holds a cluster that was created with other options, which its cluster.conf "
                  "lists. Omit the options that differ, or choose another --data.%s",
                  kept->directory,
                  up->gave_replicas ? " `tessera replicas` changes the number of copies." : "");
        return 1;
    }
    return 0;
}

/* ---- the host's address ---- */

static bool up_has_running_daemon(const struct up *up) {
    for (uint32_t i = 0; i < up->node_count && !up->is_new; i++)
        if (deployment_node_pid(&up->deployment, &up->nodes[i]) != 0) return true;
    return false;
}

/* Applies --address, --name and --cluster-port. Returns 1 after printing a message if they cannot
 * be applied (TOOL-UP-5), and otherwise 0. */
static int up_choose_host(struct up *up) {
    char controllers[HOST_CONTROLLERS_BYTES];
    struct deployment *deployment = &up->deployment;
    const struct deployment_host host = host_options_apply(&up->given_host, &deployment->host);
    bool is_first_address = deployment->host.address[0] == '\0';
    up->host_before = deployment->host;
    if (up->clients.is_complete ||
        (is_first_address && deployment->clients.bind_address[0] == '\0'))
        (void)host_open_to_clients(&host, &up->clients);
    if (!host_options_differ(&host, &deployment->host)) return 0;
    if (host.address[0] == '\0') return refuse("--name and --cluster-port need --address");
    if (deployment->is_embedded || deployment->hosts > 1)
        return refuse("a cluster with --embedded or --hosts cannot have further hosts. Omit "
                      "--address, or load a dump into a cluster without that option.");
    if (!up->is_new && deployment_controllers(deployment, controllers))
        return refuse("--address, --name and --cluster-port cannot change, because other hosts "
                      "depend on them. Omit these options. To move this host, remove it with "
                      "`tessera leave`, and join again with an empty data directory.");
    if (up_has_running_daemon(up))
        return refuse("the cluster is running, and its address can change only while it is down. "
                      "Run `tessera down`, and then this command again. The data is kept.");
    const struct host_nodes nodes = deployment_host_record(deployment).nodes;
    deployment->host = host;
    return host_check_ports(&host, host_port_count(&nodes)) ? 0 : 1;
}

/* Creates the certificates of a host with a new address, or with none left. */
static bool up_provide_certificates(const struct up *up) {
    char path[DEPLOYMENT_PATH_BYTES_MAX], controllers[HOST_CONTROLLERS_BYTES];
    const struct deployment *deployment = &up->deployment;
    if (deployment->host.address[0] == '\0') return true;
    deployment_path(deployment, NULL, CERTIFICATE_FOLDER "/" CERTIFICATE_HOST_FILE, path);
    if (file_exists(path) && !host_options_differ(&deployment->host, &up->host_before)) return true;
    /* The other hosts would refuse a new CA or key. */
    return deployment_controllers(deployment, controllers) ? host_sign(deployment)
                                                           : host_found(deployment);
}

/* ---- ports (TOOL-UP-1) ---- */

static int port_bind(const struct deployment *deployment, uint64_t *port) {
    char address[SOCKET_ADDRESS_BYTES_MAX];
    int fd;
    deployment_listen_address(deployment, *port, address);
    enum status status = socket_listen(address, SOCKET_EVERYBODY, &fd);
    if (status != STATUS_OK) {
        log_error("cannot listen on %s: %s%s", address, socket_listen_status_text(status),
                  status == STATUS_BUSY ? " --port 0 picks a free port." : "");
        return -1;
    }
    socket_bound_address(fd, address);
    *port = strtoul(strrchr(address, ':') + 1, NULL, 10);
    return fd;
}

/* Returns whether no SQL daemon is running yet. A running one already holds the shared port. */
static bool up_starts_all_sql(const struct up *up) {
    for (uint32_t i = up->node_count - (uint32_t)up->deployment.sql; i < up->node_count; i++)
        if (up->needs[i] != START_NODE &&
            !deployment_node_is_removed(&up->deployment, &up->nodes[i]))
            return false;
    return true;
}

/* Assigns the ports. A single SQL daemon gets --port itself. Several daemons share it, and each
 * also gets one of the following ports. */
static void up_choose_ports(struct up *up) {
    struct deployment *deployment = &up->deployment;
    uint32_t first_sql = up->node_count - (uint32_t)deployment->sql;
    uint64_t first = up->port == 0 ? 0 : up->port + (deployment->sql > 1);
    if (deployment->sql > 1 && up_starts_all_sql(up)) deployment->port = up->port;
    for (uint64_t i = 0; i < deployment->sql; i++)
        if (up->needs[first_sql + i] == START_NODE)
            deployment->ports[i] = first == 0 ? 0 : first + i;
}

static bool up_bind_ports(struct up *up) {
    uint32_t first_sql = up->node_count - (uint32_t)up->deployment.sql;
    bool is_shared = up->deployment.sql > 1 && (up->is_new || up->deployment.port != 0);
    if (up->is_new || up->gave_port) up_choose_ports(up);
    for (uint64_t i = 0; i < up->deployment.sql; i++) up->port_fds[i] = -1;
    up->shared_port_fd = -1;
    if (is_shared && up_starts_all_sql(up)) {
        up->shared_port_fd = port_bind(&up->deployment, &up->deployment.port);
        if (up->shared_port_fd < 0) return false;
    }
    for (uint64_t i = 0; i < up->deployment.sql; i++) {
        /* A SQL daemon that is already running has its port open, so skip it. */
        if (up->needs[first_sql + i] != START_NODE) continue;
        up->port_fds[i] = port_bind(&up->deployment, &up->deployment.ports[i]);
        if (up->port_fds[i] < 0) return false;
    }
    /* List the nodes again, because the kernel may have picked their ports. */
    up->node_count = deployment_nodes(&up->deployment, up->nodes);
    return true;
}

/* A `tessera up` in the foreground cannot pass on this command's sockets, so the daemons that it
 * starts bind the ports themselves. */
static void up_release_ports(struct up *up) {
    for (uint64_t i = 0; i < up->deployment.sql; i++) {
        if (up->port_fds[i] >= 0) close(up->port_fds[i]);
        up->port_fds[i] = -1;
    }
    if (up->shared_port_fd >= 0) close(up->shared_port_fd);
    up->shared_port_fd = -1;
}

/* ---- files in the directory ---- */

static const char *const up_files[] = {
    "cluster.conf", "etcd1", "secret", "tls", CERTIFICATE_FOLDER, ROOT_PASSWORD_FILE, UP_LOCK};

/* Builds the path of the i-th entry that a first `up` creates. The entries are up_files, followed
 * by the nodes' directories. */
static void up_path(const struct up *up, size_t i, char path_out[DEPLOYMENT_PATH_BYTES_MAX]) {
    size_t count = ARRAY_COUNT(up_files);
    deployment_path(&up->deployment, NULL, i < count ? up_files[i] : up->nodes[i - count].name,
                    path_out);
}

/* Returns whether the directory has none of the entries that a failed first `up` would remove
 * (TOOL-UP-2). */
static bool up_finds_nothing(const struct up *up) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    for (size_t i = 0; i < ARRAY_COUNT(up_files) + up->node_count; i++) {
        up_path(up, i, path);
        if (!file_exists(path) || strcmp(strrchr(path, '/') + 1, UP_LOCK) == 0) continue;
        char keys[DEPLOYMENT_PATH_BYTES_MAX];
        deployment_path(&up->deployment, NULL, CERTIFICATE_FOLDER, keys);
        log_error("%s exists, but the directory has no cluster.conf. Restore that file, or choose "
                  "an empty directory for a new cluster.%s",
                  path,
                  file_exists(keys) ? " If `tessera join` has not finished here, run it again."
                                    : "");
        return false;
    }
    return true;
}

bool up_lock_directory(const struct deployment *deployment, int *fd_out) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    int pid = 0;
    deployment_path(deployment, NULL, UP_LOCK, path);
    enum status status = file_lock(path, fd_out, &pid);
    if (status == STATUS_BUSY)
        log_error("another `tessera up` (pid %d) is running in %s. Wait until it has finished.",
                  pid, deployment->directory);
    else if (status != STATUS_OK)
        log_error("cannot write to %s: %s", deployment->directory, file_status_text(status));
    return status == STATUS_OK;
}

static bool up_lock(struct up *up) { return up_lock_directory(&up->deployment, &up->lock_fd); }

void up_remove_tree(const char *path) {
    pid_t pid = fork();
    if (pid == 0) {
        execlp("rm", "rm", "-rf", path, (char *)NULL);
        _exit(127);
    }
    waitpid(pid, NULL, 0);
}

/* ---- starting ---- */

static enum status up_make_secret(const struct deployment *deployment) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    deployment_path(deployment, NULL, "secret", path);
    return secret_make(path);
}

/* The member of etcd starts first, because the controller may need it. */
static bool up_start_etcd(struct up *up) {
    const struct inherited inherited = {
        {-1, -1}, up->is_in_background ? PROCESS_SILENT : PROCESS_INHERITS_STDOUT};
    struct start *start = &up->starts[up->node_count];
    up->start_count = up->node_count;
    if (!deployment_etcd_node(&up->deployment, &start->node)) return true;
    up->start_count++;
    enum start_need need = start_need(&up->deployment, &start->node);
    if (need == START_NODE) printf("  starting %s\n", start->node.name);
    return start_begin(&up->deployment, start, need, &inherited);
}

static bool up_start_all(struct up *up) {
    if (!up_start_etcd(up)) return false;
    uint32_t first_sql = up->node_count - (uint32_t)up->deployment.sql;
    for (uint32_t i = 0; i < up->node_count; i++) {
        const struct inherited_ports none = {-1, -1};
        const struct inherited inherited = {
            i < first_sql
                ? none
                : (struct inherited_ports){up->port_fds[i - first_sql], up->shared_port_fd},
            up->is_in_background ? PROCESS_SILENT : PROCESS_INHERITS_STDOUT};
        up->starts[i].node = up->nodes[i];
        if (up->needs[i] == START_NODE) printf("  starting %s\n", up->nodes[i].name);
        if (!start_begin(&up->deployment, &up->starts[i], up->needs[i], &inherited)) return false;
        if (inherited.ports.own >= 0) close(inherited.ports.own);
    }
    if (up->shared_port_fd >= 0) close(up->shared_port_fd);
    fflush(stdout);
    return true;
}

/* Stops the nodes that this command has started, and removes the files of a new cluster
 * (TOOL-UP-2). */
static void up_undo(struct up *up) {
    starts_undo(&up->deployment, up->starts, up->start_count);
    if (!up->is_new) {
        /* A new socket or HTTP port may be the cause, and must not fail the next start too. */
        up->deployment.clients = up->clients_before;
        up->deployment.host = up->host_before;
        (void)!deployment_write(&up->deployment);
        return;
    }
    for (size_t i = 0; i < ARRAY_COUNT(up_files) + up->node_count; i++) {
        char path[DEPLOYMENT_PATH_BYTES_MAX];
        up_path(up, i, path);
        up_remove_tree(path);
    }
    if (up->is_directory_new) (void)rmdir(up->deployment.directory);
}

static int up_fail(struct up *up, const char *text) {
    up_undo(up);
    return refuse(text);
}

static int up_report_end(struct up *up, const struct start *failed) {
    char text[128];
    process_show_log(&up->deployment, &failed->node);
    snprintf(
        text, sizeof text,
        "%s exited before it was ready, so the start was undone. Its log above gives the reason.",
        failed->node.name);
    return up_fail(up, text);
}

static int up_report_late(struct up *up, const struct start *failed) {
    char text[128];
    if (up->is_new)
        return up_fail(up, "the new cluster was not ready in time, so it was removed. Correct "
                           "any cause that is named above, or raise --timeout, and try again.");
    snprintf(text, sizeof text, "%s is running but is not ready yet. `tessera status` shows why.",
             failed->node.name);
    int outcome = refuse(text);
    if (!up->is_in_background && !foreground_claim(&up->deployment)) return outcome;
    file_unlock(up->lock_fd);
    return up->is_in_background ? outcome : foreground_run(&up->deployment);
}

static int up_run(struct up *up) {
    const struct start *failed = NULL;
    starts_hold_signals();
    enum status status = deployment_write(&up->deployment);
    if (status == STATUS_OK) status = up_make_secret(&up->deployment);
    if (status == STATUS_OK && up->is_new && up->generates_root_password)
        status = root_password_generate(&up->deployment);
    if (status != STATUS_OK) {
        log_error("cannot write to %s: %s", up->deployment.directory, file_status_text(status));
        return up_fail(up, "nothing was started");
    }
    if (!up_provide_certificates(up) || !up_start_all(up))
        return up_fail(up, "nothing was started");
    switch (starts_await(&up->deployment, up->starts, up->start_count, &failed)) {
    case START_SERVES:
        if (!up->is_in_background && !foreground_claim(&up->deployment))
            return up_fail(up, "the start was undone");
        (void)host_announce(&up->deployment); /* `tessera invite` tries again. */
        up_clients_print(&up->deployment, up->given_directory);
        file_unlock(up->lock_fd);
        return up->is_in_background ? 0 : foreground_run(&up->deployment);
    case START_ENDED: return up_report_end(up, failed);
    case START_LATE: return up_report_late(up, failed);
    case START_INTERRUPTED: return up_fail(up, "interrupted, so the start was undone");
    }
    UNREACHABLE();
}

static bool up_all_run(struct up *up) {
    bool all_run = true;
    for (uint32_t i = 0; i < up->node_count; i++) {
        up->needs[i] = start_need(&up->deployment, &up->nodes[i]);
        all_run &= up->needs[i] != START_NODE;
    }
    return all_run;
}

/* Returns false if the secret's file is missing while a daemon still runs. With a new secret, the
 * restarted daemons could not join the running ones. */
static bool up_check_secret(const struct up *up) {
    char path[DEPLOYMENT_PATH_BYTES_MAX], controllers[HOST_CONTROLLERS_BYTES];
    deployment_path(&up->deployment, NULL, "secret", path);
    if (file_exists(path)) return true;
    if (deployment_controllers(&up->deployment, controllers)) {
        log_error("%s is missing. Copy it from another host of the cluster.", path);
        return false;
    }
    for (uint32_t i = 0; i < up->node_count; i++) {
        if (deployment_node_pid(&up->deployment, &up->nodes[i]) == 0) continue;
        log_error("%s is missing, and %s still runs with that secret. Restore the file, or "
                  "run `tessera down` first.",
                  path, up->nodes[i].name);
        return false;
    }
    printf("note: %s is missing, so the cluster gets a new secret\n", path);
    return true;
}

static int up_again(struct up *up, struct deployment *kept) {
    char controllers[HOST_CONTROLLERS_BYTES];
    int outcome = up_compare(up, kept);
    if (outcome != 0) return outcome;
    if (kept->is_embedded && up->gave_bind) return refuse(embedded_conflict);
    if (!etcd_options_update(&kept->etcd, up->deployment.etcd)) return 1;
    if (up->gave_memory) kept->memory_bytes = up->deployment.memory_bytes;
    if (up->gave_bind) kept->is_bound = up->deployment.is_bound;
    kept->is_safe_mode = up->deployment.is_safe_mode;
    kept->start_timeout_s = up->deployment.start_timeout_s;
    up->deployment = *kept;
    if (up->gave_bind && !up_choose_layout(up)) return 1;
    up->node_count = deployment_nodes(&up->deployment, up->nodes);
    if (up_check_memory(up) != 0 || !deployment_check_for_start(&up->deployment) || !up_lock(up))
        return 1;
    if (!up_check_secret(up) || up_choose_host(up) != 0) return 1;
    bool all_run = up_all_run(up);
    up->clients_before = up->deployment.clients;
    if (!up_clients_apply(&up->clients, &up->deployment)) return 1;
    if (all_run) {
        printf("the cluster in %s is already running\n", kept->directory);
        if (up->gave_memory || up->gave_bind)
            printf("note: --memory and --bind apply to each daemon at its next start\n");
        if (up->gave_port && up->port != 0 && up->port != kept->port && up->port != kept->ports[0])
            printf("note: --port is ignored. To change the port, run `tessera down` first.\n");
        up->is_in_background = true;
    } else if (deployment_controllers(kept, controllers)) {
        printf("starting the host %s in %s\n", kept->host.name, kept->directory);
    } else {
        printf("restarting the cluster in %s\n", kept->directory);
    }
    if (!up_bind_ports(up)) return 1;
    if (foreground_pid(&up->deployment) != 0) {
        up_release_ports(up);
        up->is_in_background = true;
    }
    return up_run(up);
}

static int up_first(struct up *up) {
    int outcome = up_check(up);
    if (outcome == 0) outcome = up_check_memory(up);
    if (outcome != 0) return outcome;
    up->is_new = true;
    if (up_choose_host(up) != 0) return 1;
    up->deployment.clients = up->clients.options;
    up->node_count = deployment_nodes(&up->deployment, up->nodes);
    for (uint32_t i = 0; i < up->node_count; i++) up->needs[i] = START_NODE;
    if (!up_bind_ports(up)) return 1;
    up->is_directory_new = !file_exists(up->directory);
    enum status status = directory_make(up->directory);
    if (status == STATUS_OK) status = deployment_set_directory(&up->deployment, up->directory);
    if (status != STATUS_OK) {
        log_error("cannot create the directory %s: %s", up->directory, file_status_text(status));
        return 1;
    }
    if (!up_finds_nothing(up) || !deployment_check_for_start(&up->deployment)) return 1;
    if (!up_lock(up) || !up_finds_nothing(up)) return 1;
    printf("creating a cluster in %s\n", up->deployment.directory);
    return up_run(up);
}

static int up_in_directory(struct up *up) {
    struct deployment kept;
    uid_t caller = geteuid();
    if (!ownership_adopt(up->directory)) return 1;
    if (geteuid() != caller)
        printf("note: the cluster runs as uid %u, because that user owns %s\n", (unsigned)geteuid(),
               up->directory);
    switch ((int)deployment_read(up->directory, &kept)) {
    case STATUS_OK: return up_again(up, &kept);
    case STATUS_NOT_FOUND: return up_first(up);
    case STATUS_DENIED: return 1;
    }
    return refuse(
        "the directory's cluster.conf is damaged. Correct it, or restore it from a backup.");
}

int up_existing(const struct up_call *call) {
    struct up *up = calloc(1, sizeof *up);
    if (up == NULL) die_no_memory("the command");
    up->given_directory = call->given_directory;
    up->directory = tool_data_directory(call->given_directory);
    up->port = call->port;
    up->gave_port = call->gave_port;
    up->clients = call->clients;
    up->deployment.etcd = call->etcd;
    up->deployment.start_timeout_s = call->timeout_s;
    up->is_in_background = true;
    int result = up_in_directory(up);
    free(up);
    return result;
}

int tool_up(int argument_count, char **arguments) {
    struct setting settings[UP_SETTING_COUNT];
    struct up *up = calloc(1, sizeof *up);
    if (up == NULL) die_no_memory("the command");
    up->deployment = (struct deployment){.meta = 1, .hosts = 1};
    up->port = UP_PORT_DEFAULT;
    up_own_settings(up, settings);
    struct setting *next = settings + OWN_SETTING_COUNT;
    host_options(&up->given_host, next);
    next += HOST_OPTION_COUNT;
    up_clients_settings(&up->clients, next);
    up_count_settings(up, next + CLIENT_SETTING_COUNT);
    up_deployment_settings(up, next + CLIENT_SETTING_COUNT + COUNT_SETTING_COUNT);
    etcd_options_settings(&up->deployment.etcd, settings + UP_SETTING_COUNT - ETCD_SETTING_COUNT);
    struct program_options program = {.name = "tessera up",
                                      .group = "up",
                                      .starts_daemons = true,
                                      .usage = usage,
                                      .settings = settings,
                                      .setting_count = UP_SETTING_COUNT};
    enum setting_outcome outcome = setting_read(&program, argument_count, arguments);
    int result = outcome == SETTING_SHOWN ? 0 : 1;
    up->clients.is_complete = program.file_text != NULL;
    if (outcome == SETTING_RUN && up_clients_check(&up->clients) &&
        host_options_check(&up->given_host)) {
        up->directory = tool_data_directory(up->given_directory);
        result = up_in_directory(up);
    }
    setting_close(&program);
    free(up);
    return result;
}
