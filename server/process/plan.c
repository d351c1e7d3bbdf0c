/* plan.c: the layout of a cluster on one machine.
 *
 *     DIR/cluster.conf  secret  tls/            once
 *     DIR/mysql.sock*                           of all SQL nodes, when there are several
 *     DIR/meta1/        pid  keeper  log  peer.sock, meta.sqlite
 *     DIR/store1/       the same four, log-* checkpoint-* node-*
 *     DIR/sql1/         the same four, mysql.sock           (embedded: meta.sqlite, store/ as well)
 */
#include "server/process/plan.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/hash.h"
#include "meta/meta.h"
#include "server/process/daemon.h"
#include "server/process/process.h"
#include "server/process/secret.h"

enum { SOCKET_PATH_MAX = 96, PLAN_SETTING_COUNT = 13, PORTS_TEXT_MAX = PLAN_SQL_MAX * 6 + 1 };

struct node_list {
    struct plan_node *nodes;
    uint32_t count, hosts;
};

static void node_add(struct node_list *list, const struct plan_node *base, uint64_t index) {
    struct plan_node *node = &list->nodes[list->count++];
    *node = *base;
    snprintf(node->name, sizeof node->name, "%.8s%u", base->name, (unsigned)(index + 1));
    node->node = (uint16_t)(base->node + index);
    if (list->hosts > 1)
        snprintf(node->host, sizeof node->host, "host%u", (unsigned)(index % list->hosts + 1));
}

uint32_t plan_nodes(const struct plan *plan, struct plan_node nodes_out[PLAN_NODES_MAX]) {
    struct node_list list = {.nodes = nodes_out, .hosts = (uint32_t)plan->hosts};
    struct plan_node meta = {.name = "meta", .node = NODE_META_FIRST, .role = ROLE_META};
    struct plan_node store = {.name = "store", .node = NODE_STORAGE_FIRST, .role = ROLE_STORAGE};
    struct plan_node sql = {.name = "sql", .node = NODE_SQL_FIRST, .role = ROLE_SQL};
    for (uint64_t i = 0; i < plan->meta && !plan->is_embedded; i++) node_add(&list, &meta, i);
    for (uint64_t i = 0; i < plan->storage && !plan->is_embedded; i++) node_add(&list, &store, i);
    for (uint64_t i = 0; i < plan->sql; i++) {
        sql.port = plan->ports[i];
        node_add(&list, &sql, i);
    }
    return list.count;
}

bool plan_find(const struct plan *plan, const char *name, struct plan_node *node_out) {
    struct plan_node nodes[PLAN_NODES_MAX];
    uint32_t count = plan_nodes(plan, nodes);
    for (uint32_t i = 0; i < count; i++)
        if (strcmp(nodes[i].name, name) == 0) {
            *node_out = nodes[i];
            return true;
        }
    return false;
}

void plan_path(const struct plan *plan, const struct plan_node *node, const char *file,
               char path_out[PLAN_PATH_BYTES_MAX]) {
    int size = node == NULL
                   ? snprintf(path_out, PLAN_PATH_BYTES_MAX, "%s/%s", plan->directory, file)
                   : snprintf(path_out, PLAN_PATH_BYTES_MAX, "%s/%s/%s", plan->directory,
                              node->name, file);
    if (size < 0 || size >= PLAN_PATH_BYTES_MAX) die("the path %s is too long", plan->directory);
}

/* Any user can predict the name and create it first, as a directory or as a link. */
static void socket_directory_make(const char *directory) {
    struct stat facts;
    if (directory_make(directory) == STATUS_OK && lstat(directory, &facts) == 0 &&
        S_ISDIR(facts.st_mode))
        return;
    errno = 0;
    die("cannot use %s for the cluster's sockets. Remove it, or move the cluster to a shorter "
        "path, so that its sockets fit into its own directory",
        directory);
}

void plan_socket(const struct plan *plan, const struct plan_node *node, const char *file,
                 char path_out[PLAN_PATH_BYTES_MAX]) {
    char short_directory[64];
    plan_path(plan, node, file, path_out);
    if (strlen(path_out) <= SOCKET_PATH_MAX) return;
    uint64_t hash = hash_bytes(slice_of_text(plan->directory));
    snprintf(short_directory, sizeof short_directory, "/tmp/tessera-%u-%016lx", (unsigned)getuid(),
             (unsigned long)hash);
    socket_directory_make(short_directory);
    snprintf(path_out, PLAN_PATH_BYTES_MAX, "%s/%s-%s", short_directory,
             node == NULL ? "all" : node->name, file);
}

int plan_node_pid(const struct plan *plan, const struct plan_node *node) {
    char path[PLAN_PATH_BYTES_MAX];
    plan_path(plan, node, "pid", path);
    return file_lock_holder(path);
}

bool plan_node_serves(const struct plan *plan, const struct plan_node *node) {
    char path[PLAN_PATH_BYTES_MAX], said[FILE_SAID_BYTES_MAX];
    plan_path(plan, node, "pid", path);
    int pid = file_lock_look(path, said);
    return pid != 0 && strcmp(said, DAEMON_SERVES) == 0 && !process_is_ending(pid);
}

const char *plan_role_name(const struct plan *plan, const struct plan_node *node) {
    if (plan->is_embedded) return "embedded";
    return node->role == ROLE_META ? "meta" : node->role == ROLE_STORAGE ? "storage" : "sql";
}

static void plan_settings(struct plan *plan, char **ports,
                          struct setting rows_out[PLAN_SETTING_COUNT]) {
    const struct setting rows[PLAN_SETTING_COUNT] = {
        {.name = "storage",
         .kind = SETTING_NUMBER,
         .value = &plan->storage,
         .least = 1,
         .greatest = NODES_MAX},
        {.name = "replicas",
         .kind = SETTING_NUMBER,
         .value = &plan->replicas,
         .least = 1,
         .greatest = REPLICAS_MAX},
        {.name = "shards",
         .kind = SETTING_NUMBER,
         .value = &plan->shards,
         .least = 1,
         .greatest = SHARDS_MAX},
        {.name = "meta", .kind = SETTING_NUMBER, .value = &plan->meta, .least = 1, .greatest = 1},
        {.name = "sql",
         .kind = SETTING_NUMBER,
         .value = &plan->sql,
         .least = 1,
         .greatest = PLAN_SQL_MAX},
        {.name = "hosts", .kind = SETTING_NUMBER, .value = &plan->hosts, .greatest = NODES_MAX},
        {.name = "batch-rows",
         .kind = SETTING_NUMBER,
         .value = &plan->batch_rows,
         .greatest = STEP_ROWS_MAX},
        {.name = "embedded", .kind = SETTING_FLAG, .value = &plan->is_embedded},
        {.name = "bind", .kind = SETTING_FLAG, .value = &plan->is_bound},
        {.name = "durability",
         .kind = SETTING_CHOICE,
         .value = &plan->durability,
         .choices = "sync|replicated"},
        {.name = "memory",
         .kind = SETTING_SIZE,
         .value = &plan->memory_bytes,
         .greatest = UINT64_MAX},
        {.name = "port", .kind = SETTING_NUMBER, .value = &plan->port, .greatest = UINT16_MAX},
        {.name = "ports", .kind = SETTING_TEXT, .value = ports},
    };
    memcpy(rows_out, rows, sizeof rows);
}

static bool ports_parse(struct plan *plan, const char *text) {
    for (uint64_t i = 0; i < plan->sql; i++) {
        char *end;
        plan->ports[i] = strtoul(text, &end, 10);
        if (end == text || plan->ports[i] == 0 || plan->ports[i] > UINT16_MAX) return false;
        text = end + (*end == ',');
    }
    return *text == '\0';
}

enum status plan_set_directory(struct plan *plan, const char *directory) {
    char path[PATH_MAX]; /* realpath may fill this many bytes. */
    if (realpath(directory, path) == NULL) return STATUS_NOT_FOUND;
    size_t size = strlen(path) + 1;
    if (size > sizeof plan->directory) return STATUS_TOO_LARGE;
    memcpy(plan->directory, path, size);
    return STATUS_OK;
}

static bool plan_check_node_directories(const struct plan *plan) {
    char path[PLAN_PATH_BYTES_MAX];
    struct plan_node nodes[PLAN_NODES_MAX];
    for (uint32_t i = plan_nodes(plan, nodes); i-- > 0;) {
        plan_path(plan, NULL, nodes[i].name, path);
        if (!ownership_check_entry(path)) return false;
    }
    return true;
}

bool plan_check_for_start(const struct plan *plan) {
    char path[PLAN_PATH_BYTES_MAX];
    struct plan_node nodes[PLAN_NODES_MAX];
    if (!ownership_check_entries(plan->directory)) return false;
    plan_path(plan, NULL, "secret", path);
    if (file_exists(path)) secret_free(secret_read(path));
    for (uint32_t i = plan_nodes(plan, nodes); i-- > 0;)
        plan_socket(plan, &nodes[i], nodes[i].role == ROLE_SQL ? "mysql.sock" : "peer.sock", path);
    return true;
}

enum status plan_read(const char *directory, struct plan *plan_out) {
    char path[PLAN_PATH_BYTES_MAX], *ports = NULL;
    struct setting settings[PLAN_SETTING_COUNT];
    *plan_out = (struct plan){0};
    if (plan_set_directory(plan_out, directory) != STATUS_OK) return STATUS_NOT_FOUND;
    plan_path(plan_out, NULL, "cluster.conf", path);
    if (!ownership_check_entry(path)) return STATUS_DENIED;
    if (!file_exists(path)) return STATUS_NOT_FOUND;
    if (access(path, R_OK) != 0) {
        say("uid %u may not read %s. The owner of the directory must own all files in it: use "
            "`chown -R`",
            (unsigned)geteuid(), path);
        return STATUS_DENIED;
    }
    plan_settings(plan_out, &ports, settings);
    struct program program = {.name = "tessera",
                              .group = "cluster",
                              .settings = settings,
                              .setting_count = PLAN_SETTING_COUNT};
    bool is_right = setting_read_file(&program, path) == SETTING_RUN && plan_out->sql > 0 &&
                    plan_out->storage > 0 && ports != NULL && ports_parse(plan_out, ports);
    setting_close(&program);
    if (plan_out->shards == 0) plan_out->shards = plan_out->replicas; /* an earlier version's */
    if (!is_right) return STATUS_INVALID;
    return plan_check_node_directories(plan_out) ? STATUS_OK : STATUS_DENIED;
}

enum status plan_write(const struct plan *plan) {
    char path[PLAN_PATH_BYTES_MAX], ports[PORTS_TEXT_MAX] = "", text[1024];
    for (uint64_t i = 0; i < plan->sql; i++) {
        size_t size = strlen(ports);
        snprintf(ports + size, sizeof ports - size, "%s%lu", i == 0 ? "" : ",",
                 (unsigned long)plan->ports[i]);
    }
    snprintf(text, sizeof text,
             "# Written by `tessera up`; the nodes of this cluster.\n"
             "[cluster]\nstorage = %lu\nreplicas = %lu\nshards = %lu\nmeta = %lu\nsql = %lu\n"
             "hosts = %lu\nembedded = %s\n"
             "bind = %s\ndurability = %s\nmemory = %lu\nport = %lu\nports = %s\n",
             (unsigned long)plan->storage, (unsigned long)plan->replicas,
             (unsigned long)plan->shards, (unsigned long)plan->meta, (unsigned long)plan->sql,
             (unsigned long)plan->hosts, plan->is_embedded ? "on" : "off",
             plan->is_bound ? "on" : "off", plan->durability == 0 ? "sync" : "replicated",
             (unsigned long)plan->memory_bytes, (unsigned long)plan->port, ports);
    if (plan->batch_rows != 0) {
        size_t size = strlen(text);
        snprintf(text + size, sizeof text - size, "batch-rows = %lu\n",
                 (unsigned long)plan->batch_rows);
    }
    plan_path(plan, NULL, "cluster.conf", path);
    return file_write(path, slice_of_text(text));
}
