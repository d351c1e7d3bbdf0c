/* tool/status.c: `tessera status`, which shows the state of each daemon and why it is waiting.
 *
 * The lock on a pid file shows whether a daemon is running, and /proc shows whether it is paused.
 * Everything else comes from the daemons' status replies. The shards and their in-sync replicas are
 * taken from the newest configuration in any reply.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/hash.h"
#include "meta/meta.h"
#include "row/json/json_build.h"
#include "server/tool/status_request.h"
#include "server/tool/supervisor.h"
#include "server/tool/tool.h"

enum { STATUS_TIMEOUT_MS = 1000, NOTE_BYTES_MAX = 400 };

struct node_state {
    struct deployment_node node;
    int pid;
    const char *state;
    const struct json *reply; /* The daemon's status reply, or NULL if it sent none. */
    const char *mismatch;     /* Why the daemon and this tool cannot talk, or NULL. */
    struct supervisor_view supervisor;
    char address[DEPLOYMENT_PATH_BYTES_MAX];
    char note[NOTE_BYTES_MAX]; /* A hint for the operator about this node, or empty. */
};

struct status_report {
    struct deployment deployment;
    struct node_state nodes[DEPLOYMENT_NODES_MAX];
    uint32_t count;
    const struct json *shards; /* The shards of the newest configuration, or NULL. */
    struct heap heap;
    struct arena arena; /* Holds the replies and the output. */
};

/* Returns the node number under which a daemon stores rows. In an embedded process, the storage
 * node has a different number than the SQL daemon. */
static uint16_t storing_node(const struct status_report *report,
                             const struct deployment_node *node) {
    return report->deployment.is_embedded ? NODE_STORAGE_FIRST : node->node;
}

static bool list_has(const struct json *list, uint64_t number) {
    for (uint32_t i = 0; i < json_array_length(list); i++)
        if (json_as_number(&list->items[i]) == number) return true;
    return false;
}

/* Returns the number of shards in which the node is in sync. */
static uint32_t shards_in_sync(const struct status_report *report, uint16_t node) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < json_array_length(report->shards); i++)
        count += list_has(json_get(&report->shards->items[i], "in_sync"), node);
    return count;
}

static const char *state_of(const struct status_report *report, const struct node_state *node) {
    if (node->pid == 0) return node->supervisor.pid == 0 ? "down" : "exited";
    if (process_is_paused(node->pid)) return "paused";
    if (node->reply == NULL) return "no-reply";
    if (node->node.role == ROLE_STORAGE)
        return shards_in_sync(report, node->node.node) > 0 ? "serving" : "joining";
    if (node->node.role == ROLE_META) return "serving";
    return json_is_text(json_get(node->reply, "state"), "serving") ? "serving" : "starting";
}

static const char *mismatch_of(enum status status) {
    if (status == STATUS_NOT_FOUND) return "runs with a secret whose file is missing";
    if (status == STATUS_DENIED) return "runs with another secret than the one in the file";
    return status == STATUS_INVALID ? "seems to run another release of Tessera" : NULL;
}

static void node_look(struct status_report *report, struct node_state *node) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    const struct deployment *deployment = &report->deployment;
    node->pid = deployment_node_pid(deployment, &node->node);
    supervisor_inspect(deployment, &node->node, &node->supervisor);
    if (node->node.role == ROLE_SQL) {
        snprintf(node->address, sizeof node->address, "127.0.0.1:%lu",
                 (unsigned long)node->node.port);
    } else {
        deployment_socket(deployment, &node->node, "peer.sock", path);
        snprintf(node->address, sizeof node->address, "unix:%.500s", path);
    }
    if (node->pid == 0 || process_is_paused(node->pid)) return;
    enum status status =
        request_state(deployment, &node->node, STATUS_TIMEOUT_MS, &report->arena, &node->reply);
    if (status == STATUS_OK) return;
    if (deployment_node_serves(deployment, &node->node)) node->mismatch = mismatch_of(status);
}

/* ---- notes ---- */

static void PRINTF_LIKE(2, 3) node_note(struct node_state *node, const char *format, ...) {
    va_list list;
    va_start(list, format);
    vsnprintf(node->note, sizeof node->note, format, list);
    va_end(list);
}

static struct node_state *report_find(struct status_report *report, uint64_t number) {
    for (uint32_t i = 0; i < report->count; i++)
        if (storing_node(report, &report->nodes[i].node) == number) return &report->nodes[i];
    return NULL;
}

/* The reasons why a storage node does not serve yet. */
struct storage_wait {
    /* The nodes that are down and are in-sync replicas of a shard without a running primary. */
    bool is_awaited[DEPLOYMENT_NODES_MAX];
    const struct node_state *leader; /* The serving primary of one of the node's shards, or NULL. */
};

static void shard_look(struct status_report *report, const struct node_state *node,
                       const struct json *shard, struct storage_wait *wait) {
    uint64_t number = json_as_number(json_get(shard, "primary"));
    const struct node_state *primary = report_find(report, number);
    const struct json *replicas = json_get(shard, "in_sync");
    if (primary == NULL || !list_has(json_get(shard, "nodes"), node->node.node)) return;
    if (primary != node && primary->pid != 0) {
        /* Only a primary that serves counts. A former primary that has restarted without its data
         * is running too, but never serves. */
        if (deployment_node_serves(&report->deployment, &primary->node)) wait->leader = primary;
        return;
    }
    for (uint32_t i = 0; i < json_array_length(replicas); i++) {
        const struct node_state *replica = report_find(report, json_as_number(&replicas->items[i]));
        if (replica != NULL && replica != node && replica->pid == 0)
            wait->is_awaited[replica - report->nodes] = true;
    }
}

static void note_of_storage(struct status_report *report, struct node_state *node) {
    char names[200] = "";
    size_t used = 0;
    uint32_t count = 0;
    struct storage_wait wait = {0};
    const struct json *state = json_get(json_get(node->reply, "store"), "state");
    for (uint32_t i = 0; i < json_array_length(report->shards); i++)
        shard_look(report, node, &report->shards->items[i], &wait);
    for (uint32_t i = 0; i < report->count && used < sizeof names; i++)
        if (wait.is_awaited[i])
            used += (size_t)snprintf(names + used, sizeof names - used, "%s%s",
                                     count++ == 0 ? "" : " and ", report->nodes[i].node.name);
    if (json_is_text(state, "recovering"))
        node_note(node, "is recovering its rows from the disk");
    else if (count > 0)
        node_note(node, "is waiting for %s, which %s the newest rows", names,
                  count == 1 ? "has" : "have");
    else if (wait.leader != NULL)
        node_note(node, "is catching up with %s", wait.leader->node.name);
    else
        node_note(node, "is waiting for the controller to choose a primary");
}

/* Sets the note that explains why a running daemon does not serve yet. */
static void note_of_waiting(struct status_report *report, struct node_state *node) {
    const struct node_state *meta = &report->nodes[0];
    if (meta->node.role == ROLE_META && meta != node && meta->pid == 0)
        node_note(node, "is waiting for meta1, which is down. Run `tessera start`.");
    else if (meta->node.role == ROLE_META && meta->mismatch != NULL)
        node_note(node, "cannot join meta1");
    else if (node->node.role == ROLE_STORAGE)
        note_of_storage(report, node);
    else if (node->node.role == ROLE_SQL && !report->deployment.is_embedded)
        node_note(node, "is waiting until every shard has a primary");
    else
        node_note(node, "is starting");
}

static bool has_full_config_store(const struct node_state *node) {
    const struct json *is_full = json_get(json_get(node->reply, "meta"), "config_store_is_full");
    return is_full != NULL && is_full->kind == JSON_TRUE;
}

static void report_note(struct status_report *report, struct node_state *node) {
    bool is_up = node->pid != 0;
    if (!is_up && node->supervisor.last_exit[0] != '\0')
        node_note(node, "%s", node->supervisor.last_exit);
    else if (node->mismatch != NULL)
        node_note(node, "%s. Run `tessera down`, then `tessera up`.", node->mismatch);
    else if (is_up && !process_is_paused(node->pid) &&
             !deployment_node_serves(&report->deployment, &node->node))
        note_of_waiting(report, node);
    else if (is_up && has_full_config_store(node))
        node_note(node, "cannot record failovers or schema changes, because its disk is full. Free "
                        "space on that disk.");
    else if (is_up && node->supervisor.pid == 0)
        node_note(
            node,
            "has no supervisor, so it will not be restarted if it exits. Run `tessera start`.");
}

static void report_take(struct status_report *report) {
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    uint64_t newest = 0;
    report->count = deployment_nodes(&report->deployment, nodes);
    for (uint32_t i = 0; i < report->count; i++) {
        struct node_state *node = &report->nodes[i];
        node->node = nodes[i];
        node_look(report, node);
        uint64_t revision = json_as_number(json_get(node->reply, "revision"));
        if (revision < newest || node->reply == NULL) continue;
        newest = revision;
        report->shards = json_get(node->reply, "shards");
    }
    for (uint32_t i = 0; i < report->count; i++) {
        report->nodes[i].state = state_of(report, &report->nodes[i]);
        report_note(report, &report->nodes[i]);
    }
}

static void report_free(struct status_report *report) {
    arena_close(&report->arena);
    heap_close(&report->heap);
    free(report);
}

static struct status_report *report_open(const struct deployment *deployment) {
    struct status_report *report = calloc(1, sizeof *report);
    if (report == NULL) die_no_memory("the command");
    report->deployment = *deployment;
    heap_open(&report->heap);
    arena_open(&report->arena, &report->heap.source, 0);
    report_take(report);
    return report;
}

/* ---- printing ---- */

static size_t notes_print(const struct status_report *report, char *out, size_t size) {
    size_t used = 0;
    out[0] = '\0';
    for (uint32_t i = 0; i < report->count && used < size; i++)
        if (report->nodes[i].note[0] != '\0')
            used += (size_t)snprintf(out + used, size - used, "%s %s\n", report->nodes[i].node.name,
                                     report->nodes[i].note);
    if (used < size && file_disk_is_full(report->deployment.directory))
        used += (size_t)snprintf(out + used, size - used, "the disk of %s is full\n",
                                 report->deployment.directory);
    return MIN(used, size - 1);
}

void tool_print_reasons(const struct deployment *deployment, uint64_t *printed_hash_io) {
    char notes[4096];
    struct status_report *report = report_open(deployment);
    uint64_t hash = hash_bytes(slice_of(notes, notes_print(report, notes, sizeof notes)));
    report_free(report);
    if (hash == *printed_hash_io) return;
    *printed_hash_io = hash;
    printf("%s", notes);
    fflush(stdout);
}

static bool is_primary_of(const struct json *shard, uint16_t node) {
    return json_as_number(json_get(shard, "primary")) == node;
}

static bool is_replica_of(const struct json *shard, uint16_t node) {
    return is_primary_of(shard, node) || list_has(json_get(shard, "in_sync"), node);
}

/* Returns whether both nodes are in sync for the same shard. */
static bool are_in_sync(const struct status_report *report, uint16_t node, uint16_t other) {
    for (uint32_t i = 0; i < json_array_length(report->shards); i++) {
        const struct json *in_sync = json_get(&report->shards->items[i], "in_sync");
        if (list_has(in_sync, node) && list_has(in_sync, other)) return true;
    }
    return false;
}

/* Returns the node's shards in the form "1* 2", where a star marks a primary. */
static const char *shards_text(struct status_report *report, uint16_t node) {
    struct buffer text = buffer_of(&report->arena);
    for (uint32_t i = 0; i < json_array_length(report->shards); i++) {
        const struct json *shard = &report->shards->items[i];
        if (!is_replica_of(shard, node)) continue;
        buffer_printf(&text, "%s%lu%s", text.size == 0 ? "" : " ",
                      (unsigned long)json_as_number(json_get(shard, "shard")),
                      is_primary_of(shard, node) ? "*" : "");
    }
    return text.size == 0 ? "-" : arena_text(&report->arena, buffer_slice(&text));
}

/* Returns the names of the storage nodes that are in sync for a shard of this node. */
static const char *replicas_text(struct status_report *report, uint16_t node) {
    struct buffer text = buffer_of(&report->arena);
    for (uint32_t i = 0; i < report->count; i++) {
        const struct deployment_node *other = &report->nodes[i].node;
        if (are_in_sync(report, node, storing_node(report, other)))
            buffer_printf(&text, "%s%s", text.size == 0 ? "" : " ", other->name);
    }
    return text.size == 0 ? "-" : arena_text(&report->arena, buffer_slice(&text));
}

/* Prints the in-doubt transactions of a shard. Their rows stay locked until another node group
 * reports whether they committed. */
static void in_doubt_print(const struct json *shard) {
    unsigned long id = (unsigned long)json_as_number(json_get(shard, "id"));
    unsigned long count = (unsigned long)json_as_number(json_get(shard, "in_doubt"));
    const struct json *waits_for = json_get(shard, "waits_for");
    if (json_is_text(json_get(shard, "role"), "restoring"))
        printf("\nnote: shard %lu is freeing memory to restore its in-doubt transactions\n", id);
    if (count == 0) return;
    printf("\nnote: shard %lu has %lu in-doubt transactions that wait for shard ", id, count);
    for (uint32_t i = 0; i < json_array_length(waits_for); i++)
        printf("%s%lu", i == 0 ? "" : ", ", (unsigned long)json_as_number(&waits_for->items[i]));
    printf(". Their rows are locked, and all other rows are available.\n");
}

static void report_print(struct status_report *report) {
    char notes[4096];
    printf("%-8s %-9s %-8s %-9s %-12s %-16s %s\n", "NODE", "ROLE", "PID", "STATE", "SHARDS",
           "IN SYNC", "ADDRESS");
    for (uint32_t i = 0; i < report->count; i++) {
        const struct node_state *node = &report->nodes[i];
        char pid[16] = "-";
        if (node->pid != 0) snprintf(pid, sizeof pid, "%d", node->pid);
        uint16_t number = storing_node(report, &node->node);
        printf("%-8s %-9s %-8s %-9s %-12s %-16s %s%s%s\n", node->node.name,
               deployment_role_name(&report->deployment, &node->node), pid, node->state,
               shards_text(report, number), replicas_text(report, number), node->address,
               node->node.host[0] == '\0' ? "" : " on ", node->node.host);
    }
    if (report->deployment.port != 0)
        printf("\nshared port of all SQL daemons: 127.0.0.1:%lu\n",
               (unsigned long)report->deployment.port);
    if (notes_print(report, notes, sizeof notes) > 0) printf("\n%s", notes);
    for (uint32_t i = 0; i < report->count; i++) {
        const struct json *shards = json_get(json_get(report->nodes[i].reply, "store"), "shards");
        for (uint32_t k = 0; k < json_array_length(shards); k++) in_doubt_print(&shards->items[k]);
    }
    if (!report->deployment.is_embedded) printf("\n" TOOL_CONTROLLER_NOTE);
}

static void node_describe(const struct status_report *report, const struct node_state *node,
                          struct json_builder *nodes) {
    uint16_t number = storing_node(report, &node->node);
    struct json_builder json = json_build_object(nodes->arena);
    struct json_builder shards = json_build_array(nodes->arena);
    struct json_builder in_sync = json_build_array(nodes->arena);
    for (uint32_t i = 0; i < json_array_length(report->shards); i++) {
        const struct json *shard = &report->shards->items[i];
        if (is_replica_of(shard, number))
            json_add_number(&shards, NULL, json_as_number(json_get(shard, "shard")));
    }
    for (uint32_t i = 0; i < report->count; i++) {
        const struct deployment_node *other = &report->nodes[i].node;
        if (are_in_sync(report, number, storing_node(report, other)))
            json_add_text(&in_sync, NULL, other->name);
    }
    json_add_text(&json, "name", node->node.name);
    json_add_text(&json, "host", node->node.host);
    json_add_text(&json, "role", deployment_role_name(&report->deployment, &node->node));
    json_add_number(&json, "pid", (uint64_t)node->pid);
    json_add_text(&json, "address", node->address);
    json_add_text(&json, "state", node->state);
    json_add(&json, "shards", &shards.value);
    json_add(&json, "in_sync", &in_sync.value);
    json_add_text(&json, "note", node->note);
    json_add(&json, "detail",
             node->reply != NULL ? node->reply : &(struct json){.kind = JSON_OBJECT});
    json_add(nodes, NULL, &json.value);
}

static void report_print_json(struct status_report *report) {
    const struct deployment *deployment = &report->deployment;
    uint64_t port = deployment->port != 0 ? deployment->port : deployment->ports[0];
    struct json_builder json = json_build_object(&report->arena);
    struct json_builder nodes = json_build_array(&report->arena);
    for (uint32_t i = 0; i < report->count; i++) node_describe(report, &report->nodes[i], &nodes);
    json_add_text(&json, "data", deployment->directory);
    json_add_text(&json, "clients",
                  arena_printf(&report->arena, "127.0.0.1:%lu", (unsigned long)port));
    json_add(&json, "nodes", &nodes.value);
    struct slice text = json_build_text(&json);
    printf("%.*s\n", (int)text.size, (const char *)text.data);
}

int tool_status(int argument_count, char **arguments) {
    bool wants_json = false;
    struct node_call call = {
        .name = "tessera status",
        .usage =
            "tessera status [--data DIR] [--json]\n\n"
            "Shows the state of each daemon. In the column SHARDS, a star marks the shards for\n"
            "which the daemon is the primary.",
        .takes = CALL_WITHOUT_NODE,
        .own = {{.name = "json",
                 .kind = SETTING_FLAG,
                 .value = &wants_json,
                 .help = "Print a JSON document, which includes the daemons' counters."}}};
    if (!tool_read_call(&call, argument_count, arguments)) return call.exit_status;
    struct status_report *report = report_open(&call.deployment);
    if (wants_json)
        report_print_json(report);
    else
        report_print(report);
    if (!wants_json) tool_print_safe_mode(&call.deployment);
    report_free(report);
    return 0;
}
