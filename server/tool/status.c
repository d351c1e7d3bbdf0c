/* tool/status.c: `tessera status`: every process, where it is and how it is, and what keeps it.
 *
 * Whether a process runs is known from its lock, whether it is paused from the kernel; the rest it
 * tells itself. Shards and their in-sync replicas are taken from the newest configuration that any
 * of them told.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/hash.h"
#include "meta/meta.h"
#include "server/tool/json.h"
#include "server/tool/status_request.h"
#include "server/tool/supervisor.h"
#include "server/tool/tool.h"

enum { STATUS_TIMEOUT_MS = 1000, NOTE_BYTES_MAX = 400 };

struct node_state {
    struct deployment_node node;
    int pid;
    const char *state;
    struct slice told;    /* its answer; empty: none */
    const char *mismatch; /* Why the daemon and this tool cannot talk, or NULL. */
    struct supervisor_view supervisor;
    char address[DEPLOYMENT_PATH_BYTES_MAX];
    char note[NOTE_BYTES_MAX]; /* what a person should know; empty: nothing */
};

struct status_report {
    struct deployment deployment;
    struct node_state nodes[DEPLOYMENT_NODES_MAX];
    uint32_t count;
    struct slice shards; /* of the newest configuration: text between the brackets */
};

/* Number of the node that holds rows: inside an embedded process it is a node of its own. */
static uint16_t storing_node(const struct status_report *report,
                             const struct deployment_node *node) {
    return report->deployment.is_embedded ? NODE_STORAGE_FIRST : node->node;
}

static bool list_has(struct slice list, uint64_t number) {
    struct slice element, rest = json_inside(list);
    while (json_next(&rest, &element))
        if (json_number(element) == number) return true;
    return false;
}

/* In how many shards the node is in sync. */
static uint32_t shards_in_sync(const struct status_report *report, uint16_t node) {
    uint32_t count = 0;
    struct slice shard, rest = report->shards;
    while (json_next(&rest, &shard)) count += list_has(json_member(shard, "in_sync"), node);
    return count;
}

static const char *state_of(const struct status_report *report, const struct node_state *node) {
    if (node->pid == 0) return node->supervisor.pid == 0 ? "down" : "ended";
    if (process_is_paused(node->pid)) return "paused";
    if (node->told.size == 0) return "silent";
    if (node->node.role == ROLE_STORAGE)
        return shards_in_sync(report, node->node.node) > 0 ? "serving" : "joining";
    if (node->node.role == ROLE_META) return "serving";
    return slice_equal(json_member(node->told, "state"), SLICE_LITERAL("serving")) ? "serving"
                                                                                   : "starting";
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
    supervisor_look(deployment, &node->node, &node->supervisor);
    if (node->node.role == ROLE_SQL) {
        snprintf(node->address, sizeof node->address, "127.0.0.1:%lu",
                 (unsigned long)node->node.port);
    } else {
        deployment_socket(deployment, &node->node, "peer.sock", path);
        snprintf(node->address, sizeof node->address, "unix:%.500s", path);
    }
    if (node->pid == 0 || process_is_paused(node->pid)) return;
    enum status status = request_state(deployment, &node->node, STATUS_TIMEOUT_MS, &node->told);
    if (status == STATUS_OK) return;
    node->told = SLICE_EMPTY;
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

/* Why a storage node does not serve yet. */
struct storage_wait {
    /* down, with the newest rows of a shard that nobody leads */
    bool is_awaited[DEPLOYMENT_NODES_MAX];
    const struct node_state *leader; /* of a shard that somebody leads; NULL: there is none */
};

static void shard_look(struct status_report *report, const struct node_state *node,
                       struct slice shard, struct storage_wait *wait) {
    uint64_t number = json_number(json_member(shard, "primary"));
    const struct node_state *primary = report_find(report, number);
    struct slice element, replicas = json_inside(json_member(shard, "in_sync"));
    if (primary == NULL || !list_has(json_member(shard, "nodes"), node->node.node)) return;
    if (primary != node && primary->pid != 0) {
        wait->leader = primary;
        return;
    }
    while (json_next(&replicas, &element)) {
        const struct node_state *replica = report_find(report, json_number(element));
        if (replica != NULL && replica != node && replica->pid == 0)
            wait->is_awaited[replica - report->nodes] = true;
    }
}

static void note_of_storage(struct status_report *report, struct node_state *node) {
    char names[200] = "";
    size_t used = 0;
    uint32_t count = 0;
    struct storage_wait wait = {0};
    struct slice shard, rest = report->shards;
    struct slice state = json_member(json_member(node->told, "store"), "state");
    while (json_next(&rest, &shard)) shard_look(report, node, shard, &wait);
    for (uint32_t i = 0; i < report->count && used < sizeof names; i++)
        if (wait.is_awaited[i])
            used += (size_t)snprintf(names + used, sizeof names - used, "%s%s",
                                     count++ == 0 ? "" : " and ", report->nodes[i].node.name);
    if (slice_equal(state, SLICE_LITERAL("recovering")))
        node_note(node, "reads its log");
    else if (count > 0)
        node_note(node, "waits for %s, which %s the newest rows", names,
                  count == 1 ? "has" : "have");
    else if (wait.leader != NULL)
        node_note(node, "is being brought up to date by %s", wait.leader->node.name);
    else
        node_note(node, "waits until meta1 says who leads");
}

/* Of one that runs and does not serve. */
static void note_of_waiting(struct status_report *report, struct node_state *node) {
    const struct node_state *meta = &report->nodes[0];
    if (meta->node.role == ROLE_META && meta != node && meta->pid == 0)
        node_note(node, "waits for meta1, which is down");
    else if (meta->node.role == ROLE_META && meta->mismatch != NULL)
        node_note(node, "cannot join meta1");
    else if (node->node.role == ROLE_STORAGE)
        note_of_storage(report, node);
    else if (node->node.role == ROLE_SQL && !report->deployment.is_embedded)
        node_note(node, "waits until every row has a storage daemon that serves it");
    else
        node_note(node, "is starting");
}

static bool is_undecided(const struct node_state *node) {
    struct slice is_full = json_member(json_member(node->told, "meta"), "store_is_full");
    return slice_equal(is_full, SLICE_LITERAL("true"));
}

static void report_note(struct status_report *report, struct node_state *node) {
    bool is_up = node->pid != 0;
    if (!is_up && node->supervisor.words[0] != '\0')
        node_note(node, "%s", node->supervisor.words);
    else if (node->mismatch != NULL)
        node_note(node, "%s. Run `tessera down`, then `tessera up`", node->mismatch);
    else if (is_up && !process_is_paused(node->pid) &&
             !deployment_node_serves(&report->deployment, &node->node))
        note_of_waiting(report, node);
    else if (is_up && is_undecided(node))
        node_note(node, "decides nothing, because its disk is full");
    else if (is_up && node->supervisor.pid == 0)
        node_note(node, "is not started again if it ends; `tessera start` changes that");
}

static void report_take(struct status_report *report) {
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    uint64_t newest = 0;
    report->count = deployment_nodes(&report->deployment, nodes);
    for (uint32_t i = 0; i < report->count; i++) {
        struct node_state *node = &report->nodes[i];
        node->node = nodes[i];
        node_look(report, node);
        uint64_t revision = json_number(json_member(node->told, "revision"));
        if (revision < newest || node->told.size == 0) continue;
        newest = revision;
        report->shards = json_inside(json_member(node->told, "shards"));
    }
    for (uint32_t i = 0; i < report->count; i++) {
        report->nodes[i].state = state_of(report, &report->nodes[i]);
        report_note(report, &report->nodes[i]);
    }
}

static void report_free(struct status_report *report) {
    for (uint32_t i = 0; i < report->count; i++)
        free((void *)(uintptr_t)report->nodes[i].told.data);
    free(report);
}

static struct status_report *report_open(const struct deployment *deployment) {
    struct status_report *report = calloc(1, sizeof *report);
    if (report == NULL) die("no memory");
    report->deployment = *deployment;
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

void tool_say_reasons(const struct deployment *deployment, uint64_t *said_io) {
    char notes[4096];
    struct status_report *report = report_open(deployment);
    uint64_t hash = hash_bytes(slice_of(notes, notes_print(report, notes, sizeof notes)));
    report_free(report);
    if (hash == *said_io) return;
    *said_io = hash;
    printf("%s", notes);
    fflush(stdout);
}

/* The node's shards: "1* 2" (a star: primary), or JSON numbers. */
enum list_form { LIST_TEXT, LIST_JSON };

static void shards_print(const struct status_report *report, uint16_t node, enum list_form form,
                         char *out, size_t size) {
    struct slice shard, rest = report->shards;
    size_t used = 0;
    out[0] = '\0';
    while (json_next(&rest, &shard) && used < size) {
        bool is_primary = json_number(json_member(shard, "primary")) == node;
        if (!is_primary && !list_has(json_member(shard, "in_sync"), node)) continue;
        unsigned long number = (unsigned long)json_number(json_member(shard, "shard"));
        int added = form == LIST_JSON
                        ? snprintf(out + used, size - used, "%s%lu", used == 0 ? "" : ",", number)
                        : snprintf(out + used, size - used, "%s%lu%s", used == 0 ? "" : " ", number,
                                   is_primary ? "*" : "");
        used += (size_t)MAX(added, 0);
    }
}

/* Storage nodes that are in sync in a shard of this node. */
static void replicas_print(const struct status_report *report, uint16_t node, enum list_form form,
                           char *out, size_t size) {
    size_t used = 0;
    out[0] = '\0';
    for (uint32_t i = 0; i < report->count && used < size; i++) {
        const struct deployment_node *other = &report->nodes[i].node;
        struct slice shard, rest = report->shards;
        bool is_replica = false;
        while (!is_replica && json_next(&rest, &shard))
            is_replica = list_has(json_member(shard, "in_sync"), node) &&
                         list_has(json_member(shard, "in_sync"), storing_node(report, other));
        if (!is_replica) continue;
        const char *mark = form == LIST_JSON ? "\"" : "";
        int added = snprintf(out + used, size - used, "%s%s%s%s",
                             used == 0           ? ""
                             : form == LIST_JSON ? ","
                                                 : " ",
                             mark, other->name, mark);
        used += (size_t)MAX(added, 0);
    }
}

/* Rows that nobody gets before another node group has said how their transaction ended. */
static void waits_print(const struct status_report *report) {
    for (uint32_t i = 0; i < report->count; i++) {
        struct slice store = json_member(report->nodes[i].told, "store");
        struct slice shard, rest = json_inside(json_member(store, "shards"));
        while (json_next(&rest, &shard)) {
            unsigned long count = (unsigned long)json_number(json_member(shard, "undecided"));
            struct slice waits_for = json_inside(json_member(shard, "waits_for"));
            if (slice_equal(json_member(shard, "role"), SLICE_LITERAL("restoring")))
                printf("\nnote: shard %lu has to make room for undecided transactions\n",
                       (unsigned long)json_number(json_member(shard, "id")));
            if (count == 0) continue;
            printf(
                "\nnote: rows of %lu undecided transactions in shard %lu wait for shard %.*s; all "
                "others are served\n",
                count, (unsigned long)json_number(json_member(shard, "id")), (int)waits_for.size,
                (const char *)waits_for.data);
        }
    }
}

static void report_print(const struct status_report *report) {
    char shards[512], replicas[512], notes[4096];
    printf("%-8s %-9s %-8s %-9s %-12s %-16s %s\n", "NODE", "ROLE", "PID", "STATE", "SHARDS",
           "IN SYNC", "ADDRESS");
    for (uint32_t i = 0; i < report->count; i++) {
        const struct node_state *node = &report->nodes[i];
        char pid[16] = "-";
        if (node->pid != 0) snprintf(pid, sizeof pid, "%d", node->pid);
        uint16_t number = storing_node(report, &node->node);
        shards_print(report, number, LIST_TEXT, shards, sizeof shards);
        replicas_print(report, number, LIST_TEXT, replicas, sizeof replicas);
        printf("%-8s %-9s %-8s %-9s %-12s %-16s %s%s%s\n", node->node.name,
               deployment_role_name(&report->deployment, &node->node), pid, node->state,
               shards[0] == '\0' ? "-" : shards, replicas[0] == '\0' ? "-" : replicas,
               node->address, node->node.host[0] == '\0' ? "" : " on ", node->node.host);
    }
    if (report->deployment.port != 0)
        printf("\nclients of all SQL daemons: 127.0.0.1:%lu\n",
               (unsigned long)report->deployment.port);
    if (notes_print(report, notes, sizeof notes) > 0) printf("\n%s", notes);
    waits_print(report);
    if (!report->deployment.is_embedded)
        printf("\nnote: one meta daemon over SQLite; there is no redundancy for it\n");
}

static void report_print_json(const struct status_report *report) {
    char shards[512], replicas[512];
    const struct deployment *deployment = &report->deployment;
    printf("{\"data\":\"%s\",\"clients\":\"127.0.0.1:%lu\",\"nodes\":[", deployment->directory,
           (unsigned long)(deployment->port != 0 ? deployment->port : deployment->ports[0]));
    for (uint32_t i = 0; i < report->count; i++) {
        const struct node_state *node = &report->nodes[i];
        uint16_t number = storing_node(report, &node->node);
        shards_print(report, number, LIST_JSON, shards, sizeof shards);
        replicas_print(report, number, LIST_JSON, replicas, sizeof replicas);
        printf(
            "%s\n{\"name\":\"%s\",\"host\":\"%s\",\"role\":\"%s\",\"pid\":%d,\"address\":\"%s\","
            "\"state\":\"%s\",\"shards\":[%s],\"in_sync\":[%s],\"note\":\"%s\",\"detail\":{%.*s}}",
            i == 0 ? "" : ",", node->node.name, node->node.host,
            deployment_role_name(&report->deployment, &node->node), node->pid, node->address,
            node->state, shards, replicas, node->note, (int)node->told.size,
            (const char *)node->told.data);
    }
    printf("]}\n");
}

int tool_status(int argument_count, char **arguments) {
    bool wants_json = false;
    struct node_call call = {
        .name = "tessera status",
        .usage = "tessera status [--data DIR] [--json]\n\nShows every process "
                 "of a cluster. In SHARDS a star marks those that it leads.",
        .takes = CALL_WITHOUT_NODE,
        .own = {
            {.name = "json", .kind = SETTING_FLAG, .value = &wants_json, .help = "for programs"}}};
    if (!tool_read_call(&call, argument_count, arguments)) return call.exit_status;
    struct status_report *report = report_open(&call.deployment);
    if (wants_json)
        report_print_json(report);
    else
        report_print(report);
    if (!wants_json) tool_say_safe_mode(&call.deployment);
    report_free(report);
    return 0;
}
