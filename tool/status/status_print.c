/* status_print.c: prints the report of `tessera status`, as tables or as JSON. */
#include <stdio.h>

#include "tool/backup/schedule.h"
#include "tool/host/console_node.h"
#include "tool/host/up.h"
#include "tool/host/up_clients.h"
#include "tool/status/etcd_note.h"
#include "tool/status/status_report.h"
#include "tool/tool.h"

static bool is_primary_of(const struct json *shard, uint16_t node) {
    return json_get_number(shard, "primary") == node;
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
                      (unsigned long)json_get_number(shard, "shard"),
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
            buffer_printf(&text, "%s%s", text.size == 0 ? "" : " ", report->nodes[i].name);
    }
    return text.size == 0 ? "-" : arena_text(&report->arena, buffer_slice(&text));
}

/* Prints the in-doubt transactions of a shard. Their rows stay locked until another node group
 * reports whether they committed. */
static void in_doubt_print(const struct json *shard) {
    unsigned long id = (unsigned long)json_get_number(shard, "id");
    unsigned long count = (unsigned long)json_get_number(shard, "in_doubt");
    const struct json *waits_for = json_get(shard, "waits_for");
    if (json_is_text(json_get(shard, "role"), "restoring"))
        printf("\nnote: shard %lu is freeing memory to restore its in-doubt transactions\n", id);
    if (count == 0) return;
    printf("\nnote: shard %lu has %lu in-doubt transactions that wait for shard ", id, count);
    for (uint32_t i = 0; i < json_array_length(waits_for); i++)
        printf("%s%lu", i == 0 ? "" : ", ", (unsigned long)json_as_number(&waits_for->items[i]));
    printf(". Their rows are locked, and all other rows are available.\n");
}

/* ---- tables ---- */

enum { CELLS_MAX = 10 };

struct text_table {
    const char *cells[1 + REPORT_NODES_MAX][CELLS_MAX];
    uint32_t row_count;
};

/* Appends a row of at most CELLS_MAX cells, which ends with NULL if it has fewer. */
static void table_add(struct text_table *table, const char *const cells[CELLS_MAX]) {
    memcpy(table->cells[table->row_count++], cells, sizeof table->cells[0]);
}

static void table_print(const struct text_table *table) {
    int widths[CELLS_MAX] = {0};
    for (uint32_t i = 0; i < table->row_count; i++)
        for (uint32_t k = 0; k < CELLS_MAX && table->cells[i][k] != NULL; k++)
            widths[k] = MAX(widths[k], (int)strlen(table->cells[i][k]));
    putchar('\n');
    for (uint32_t i = 0; i < table->row_count; i++) {
        for (uint32_t k = 0; k < CELLS_MAX && table->cells[i][k] != NULL; k++) {
            bool is_last = k + 1 == CELLS_MAX || table->cells[i][k + 1] == NULL;
            printf("%-*s", is_last ? 0 : widths[k] + 2, table->cells[i][k]);
        }
        putchar('\n');
    }
}

static const char *number_text(struct arena *arena, uint64_t number) {
    return arena_printf(arena, "%lu", (unsigned long)number);
}

const char *size_text(struct arena *arena, uint64_t bytes) {
    static const char suffixes[] = "KMGTPE";
    double size = (double)bytes / KIB;
    const char *suffix = suffixes;
    for (; size >= 1000; suffix++) size /= 1024;
    return arena_printf(arena, "%.*f%c", size > 0 && size < 9.95 ? 1 : 0, size, *suffix);
}

const char *duration_text(struct arena *arena, unsigned long seconds) {
    unsigned long minutes = seconds / 60, hours = minutes / 60;
    if (minutes == 0) return arena_printf(arena, "%lus", seconds);
    if (hours == 0) return arena_printf(arena, "%lum%02lus", minutes, seconds % 60);
    if (hours < 24) return arena_printf(arena, "%luh%02lum", hours, minutes % 60);
    return arena_printf(arena, "%lud%02luh", hours / 24, hours % 24);
}

/* The path of a Unix socket is long and of no use to the reader, so only --json has it. */
static const char *address_text(struct arena *arena, const struct node_state *node) {
    const char *address = strncmp(node->address, "unix:", 5) == 0 ? "unix socket" : node->address;
    size_t size = strlen(node->host);
    bool names_host = strncmp(address, node->host, size) == 0 && address[size] == ':';
    return size == 0 || names_host ? address : arena_printf(arena, "%s on %s", address, node->host);
}

static void hosts_print(struct status_report *report) {
    const struct json *hosts = json_get(report->newest, "hosts");
    struct text_table *table = arena_new(&report->arena, struct text_table);
    bool has_zones = false;
    for (uint32_t i = 0; i < json_array_length(hosts); i++)
        has_zones |= report_host(report, &hosts->items[i]).zone.size > 0;
    table_add(table, (const char *[CELLS_MAX]){"HOST", "ADDRESS", "PORTS", "STATE", "DAEMONS",
                                               has_zones ? "ZONE" : NULL});
    for (uint32_t i = 0; i < json_array_length(hosts) && i < HOSTS_MAX; i++) {
        const struct host_record host = report_host(report, &hosts->items[i]);
        const char *name = (const char *)host.name.data;
        const char *ports = arena_printf(&report->arena, "%u-%u", host.port,
                                         host.port + host_port_count(&host.nodes) - 1);
        const char *daemons =
            arena_printf(&report->arena, "%s%s", report_host_daemons(report, name),
                         host.is_witness ? " (witness)" : "");
        const char *zone = host.zone.size > 0 ? (const char *)host.zone.data : "-";
        table_add(table, (const char *[CELLS_MAX]){name, (const char *)host.address.data, ports,
                                                   report_host_state(report, name), daemons,
                                                   has_zones ? zone : NULL});
    }
    if (table->row_count > 1) table_print(table);
}

static void states_print(struct status_report *report) {
    struct arena *arena = &report->arena;
    struct text_table *table = arena_new(arena, struct text_table);
    table_add(table, (const char *[CELLS_MAX]){"DAEMON", "ROLE", "PID", "STATE", "SHARDS",
                                               "IN SYNC", "ADDRESS"});
    for (uint32_t i = 0; i < report->count; i++) {
        const struct node_state *node = &report->nodes[i];
        uint16_t number = storing_node(report, &node->node);
        table_add(table, (const char *[CELLS_MAX]){
                             node->name, deployment_role_name(&report->deployment, &node->node),
                             node->pid == 0 ? "-" : number_text(arena, (uint64_t)node->pid),
                             node->state, shards_text(report, number),
                             replicas_text(report, number), address_text(arena, node)});
    }
    table_print(table);
}

/* The daemons reply at slightly different times, so a few records of lag are normal under load. */
bool node_lag(const struct status_report *report, const struct node_state *node,
              uint64_t *lag_out) {
    *lag_out = 0;
    if (json_get(node->reply, "store") == NULL) return false;
    for (uint32_t i = 0; i < json_array_length(report->shards); i++) {
        const struct json *shard = &report->shards->items[i];
        if (!list_has(json_get(shard, "nodes"), storing_node(report, &node->node))) continue;
        const struct json *primary =
            node_replica(report_find(report, json_get_number(shard, "primary")), shard);
        if (primary == NULL) return false;
        uint64_t newest = json_get_number(primary, "appended");
        *lag_out += newest - MIN(newest, json_get_number(node_replica(node, shard), "appended"));
    }
    return true;
}

/* Rounds down, so that only a daemon without any miss shows 100%. */
static const char *hit_rate_text(struct arena *arena, const struct node_state *node) {
    const uint64_t hits = node_cache_number(node, "hits");
    const uint64_t total = hits + node_cache_number(node, "misses");
    if (total == 0) return "-";
    const uint64_t permille = hits * 1000 / total;
    return arena_printf(arena, "%.1f%%", (double)permille / 10);
}

static void usage_add(struct status_report *report, const struct node_state *node,
                      struct text_table *table) {
    struct arena *arena = &report->arena;
    const char *cells[CELLS_MAX] = {node->name, "-", "-", "-", "-", "-", "-", "-", "-", "-"};
    const char *free_text = size_text(arena, node_number(node, "disk_free_bytes"));
    uint64_t lag;
    if (node_lag(report, node, &lag)) cells[2] = number_text(arena, lag);
    cells[5] = size_text(arena, node_number(node, "resident_bytes"));
    cells[6] = arena_printf(arena, "%s free", free_text);
    cells[8] = duration_text(arena, node_number(node, "uptime_seconds"));
    cells[9] = report_text(report, json_get(node->reply, "version"));
    if (json_get(node->reply, "store") != NULL) {
        cells[1] = number_text(arena, node_row_count(node));
        cells[3] = arena_printf(arena, "%s of %s",
                                size_text(arena, node_store_number(node, "memory_used")),
                                size_text(arena, node_cache_number(node, "limit_bytes")));
        cells[4] = hit_rate_text(arena, node);
        cells[6] =
            arena_printf(arena, "%s, %s free", size_text(arena, node_disk_bytes(node)), free_text);
        cells[7] = size_text(arena, node_store_number(node, "compaction_backlog_bytes"));
    }
    table_add(table, cells);
}

static void usage_print(struct status_report *report) {
    struct text_table *table = arena_new(&report->arena, struct text_table);
    table_add(table, (const char *[CELLS_MAX]){"DAEMON", "ROWS", "LAG", "ROW CACHE", "HITS",
                                               "RESIDENT", "DISK", "BACKLOG", "UPTIME", "VERSION"});
    for (uint32_t i = 0; i < report->count; i++)
        if (report->nodes[i].reply != NULL) usage_add(report, &report->nodes[i], table);
    if (table->row_count > 1) table_print(table);
}

const char *report_notes_text(struct status_report *report) {
    struct buffer text = buffer_of(&report->arena);
    for (uint32_t i = 0; i < report->count; i++)
        if (report->nodes[i].note[0] != '\0')
            buffer_printf(&text, "%s %s\n", report->nodes[i].name, report->nodes[i].note);
    if (report->etcd_problem != NULL) buffer_printf(&text, "%s\n", report->etcd_problem);
    if (!report->is_remote && file_disk_is_full(report->deployment.directory))
        buffer_printf(&text, "the disk of %s is full\n", report->deployment.directory);
    return arena_text(&report->arena, buffer_slice(&text));
}

static void etcd_print(struct status_report *report) {
    const char *line = NULL;
    for (uint32_t i = 0; i < report->count && line == NULL; i++)
        line = etcd_note_summary(report->nodes[i].reply, &report->arena);
    if (line != NULL) printf("\n%s\n", line);
}

static void level_print(struct status_report *report) {
    const char *note = report_upgrade_note(report);
    if (report_format_level(report) == 0) return;
    printf("\nformat level: %lu\n%s%s", (unsigned long)report_format_level(report), note,
           note[0] == '\0' ? "" : "\n");
}

static void departures_print(struct status_report *report, const struct json *hosts) {
    for (uint32_t i = 0; i < json_array_length(hosts); i++)
        printf("\n%s is leaving the cluster", report_text(report, &hosts->items[i]));
}

/* Prints the changes of members that the controller is making (E1). A member that is down is no
 * news, unless a host is waiting to leave. */
static void moves_print(struct status_report *report) {
    for (uint32_t i = 0; i < report->count; i++) {
        const struct json *moves = json_get(json_get(report->nodes[i].reply, "meta"), "moves");
        const struct json *steps = json_get(moves, "steps"), *leaving = json_get(moves, "leaving");
        uint32_t line_count = json_array_length(leaving);
        departures_print(report, leaving);
        for (uint32_t k = 0; k < json_array_length(steps); k++) {
            const struct json *step = &steps->items[k];
            if (json_is_text(json_get(step, "step"), "await node") && line_count == 0) continue;
            printf("\n%s", report_text(report, json_get(step, "text")));
            line_count++;
        }
        const struct json *exiting = json_get(moves, "exiting");
        for (uint32_t k = 0; k < json_array_length(exiting); k++, line_count++)
            printf("\n%s leaves the cluster when its last daemon has exited. `tessera leave` names "
                   "the connections that delay that.",
                   report_text(report, &exiting->items[k]));
        if (line_count > 0) putchar('\n');
    }
}

/* Returns the leading controller's account of the moves of buckets, or NULL. */
static const struct json *rebalancing_of(const struct status_report *report) {
    const struct node_state *controller = report_controller(report);
    return controller == NULL ? NULL : json_get(json_get(controller->reply, "meta"), "rebalancing");
}

static void spread_print(struct status_report *report) {
    const char *note = report_text(report, json_get(rebalancing_of(report), "note"));
    const struct json skewed = report_skewed_tables(report);
    if (note[0] != '\0') printf("\nnote: %s\n", note);
    for (uint32_t i = 0; i < json_array_length(&skewed); i++) {
        const struct json *table = &skewed.items[i];
        printf("\nnote: the table %s has %lu%% of its rows in shard %lu: %lu instead of about %lu.",
               report_text(report, json_get(table, "table")),
               (unsigned long)json_get_number(table, "percent"),
               (unsigned long)json_get_number(table, "shard"),
               (unsigned long)json_get_number(table, "rows"),
               (unsigned long)json_get_number(table, "even_rows"));
    }
    if (json_array_length(&skewed) > 0)
        printf(
            "\n      Moving buckets cannot even that out. Choose a shard key with more values.\n");
}

static void ports_print(const struct status_report *report) {
    const struct deployment *deployment = &report->deployment;
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    char address[SOCKET_ADDRESS_BYTES_MAX];
    if (deployment->clients.skips_networking) return;
    if (deployment->port != 0) {
        deployment_listen_address(deployment, deployment->port, address);
        printf("\nshared port of all SQL daemons: %s\n", address);
        up_clients_print_optional(deployment, NULL);
    } else if (deployment->clients.redis_port != 0 || deployment->clients.http_port != 0) {
        printf("\n");
    }
    for (uint32_t i = 0, count = deployment_nodes(deployment, nodes); i < count; i++)
        if (nodes[i].role == ROLE_SQL) up_clients_print_optional(deployment, &nodes[i]);
}

/* Returns the unfinished restores as the first serving SQL daemon lists them, or NULL. */
static const struct json *restores_of(const struct status_report *report) {
    for (uint32_t i = 0; i < report->count; i++) {
        const struct json *restores = json_get(report->nodes[i].reply, "restores");
        if (restores != NULL && report->nodes[i].serves) return restores;
    }
    return NULL;
}

static void restores_print(struct status_report *report) {
    const struct json *restores = restores_of(report);
    for (uint32_t i = 0; i < json_array_length(restores); i++)
        printf("\nThe restore of %s is unfinished. If its command has ended, run it again\n"
               "with that --backup, or drop the table mysql.%s to give it up.\n",
               report_text(report, json_get(&restores->items[i], "subject")),
               report_text(report, json_get(&restores->items[i], "table")));
}

/* One daemon speaks for all, because they share a secret that demands encryption. */
static bool report_is_encrypted(const struct status_report *report) {
    if (report_has_flag(report, "encrypted")) return true;
    return report->deployment.storage > 0 && deployment_master_key(&report->deployment) != NULL;
}

/* Running daemons do not need the key, so its loss would otherwise show only after they have
 * stopped, when no backup can be taken any more. A program that prints the key is not run. */
static void encryption_print(const struct status_report *report) {
    if (!report_is_encrypted(report)) return;
    printf("\nThe data is encrypted at rest with AES-256-XTS.\n");
    const char *path = report->is_remote ? NULL : up_key_missing_path(&report->deployment);
    if (path == NULL) return;
    printf(
        "warning: %s is missing, and no daemon can start without the master key.\n"
        "If the key is lost, stop nothing, and take a backup into a new store with --key-file.\n",
        path);
}

void report_print(struct status_report *report, const struct verdict *verdict) {
    const char *notes = report_notes_text(report);
    printf("The cluster%s: %s.\nNext: %s\n", health_phrase(verdict->health), verdict->reason,
           verdict->next);
    printf("%s", json_get_text(verdict->tolerance, "summary", &report->arena));
    if (json_get_flag(verdict->tolerance, "could_keep_three_copies"))
        printf("A failed host and a lost disk could lose commits. `tessera replicas 3` prevents "
               "that.\n");
    hosts_print(report);
    states_print(report);
    usage_print(report);
    level_print(report);
    encryption_print(report);
    const char *leases = report_leases_text(report);
    if (leases[0] != '\0') printf("\nleases: %s\n", leases);
    etcd_print(report);
    const char *binlog = report_binlog_text(report);
    if (binlog[0] != '\0') printf("\n%s", binlog);
    const char *history = report_history_text(report);
    if (history[0] != '\0') printf("\nhistory: %s\n", history);
    if (report->backups != NULL) printf("\n%s", backups_text(report->backups, &report->arena));
    if (report->backups == NULL && report_has_flag(report, "lacks_backup"))
        printf("\nbackups: none. The cluster has tables, but no backup of it is known. See "
               "`tessera backup schedule --help`.\n");
    restores_print(report);
    ports_print(report);
    if (!report->is_remote) console_node_print(&report->deployment, "\n");
    if (notes[0] != '\0') printf("\n%s", notes);
    moves_print(report);
    printf("%s", report_blockers(report, BLOCKERS_NAME).text);
    spread_print(report);
    for (uint32_t i = 0; i < report->count; i++) {
        const struct json *shards = json_get(json_get(report->nodes[i].reply, "store"), "shards");
        for (uint32_t k = 0; k < json_array_length(shards); k++) in_doubt_print(&shards->items[k]);
    }
    const char *advice = report_zone_advice(report);
    if (advice[0] != '\0') printf("\nadvice: %s\n", advice);
    report_print_zones(report);
    const char *warning = report_hosts_warning(report);
    if (warning[0] != '\0') printf("\n%s", warning);
    if (!report->is_remote) tool_print_safe_mode(&report->deployment);
}

/* ---- JSON ---- */

static void node_describe(const struct status_report *report, const struct node_state *node,
                          struct json_builder *nodes) {
    uint16_t number = storing_node(report, &node->node);
    struct json_builder json = json_build_object(nodes->arena);
    struct json_builder shards = json_build_array(nodes->arena);
    struct json_builder in_sync = json_build_array(nodes->arena);
    for (uint32_t i = 0; i < json_array_length(report->shards); i++) {
        const struct json *shard = &report->shards->items[i];
        if (is_replica_of(shard, number))
            json_add_number(&shards, NULL, json_get_number(shard, "shard"));
    }
    for (uint32_t i = 0; i < report->count; i++) {
        const struct deployment_node *other = &report->nodes[i].node;
        if (are_in_sync(report, number, storing_node(report, other)))
            json_add_text(&in_sync, NULL, report->nodes[i].name);
    }
    json_add_text(&json, "name", node->name);
    json_add_text(&json, "host", node->host);
    json_add_text(&json, "role", deployment_role_name(&report->deployment, &node->node));
    json_add_number(&json, "pid", (uint64_t)node->pid);
    json_add_text(&json, "address", node->address);
    json_add_text(&json, "state", node->state);
    json_add(&json, "shards", &shards.value);
    json_add(&json, "in_sync", &in_sync.value);
    uint64_t lag;
    if (json_get(node->reply, "store") != NULL)
        json_add_number(&json, "rows", node_row_count(node));
    if (node_lag(report, node, &lag)) json_add_number(&json, "lag", lag);
    json_add_text(&json, "note", node->note);
    json_add(&json, "detail",
             node->reply != NULL ? node->reply : &(struct json){.kind = JSON_OBJECT});
    json_add(nodes, NULL, &json.value);
}

static void hosts_describe(struct status_report *report, struct json_builder *document) {
    const struct json *hosts = json_get(report->newest, "hosts");
    struct json_builder list = json_build_array(&report->arena);
    for (uint32_t i = 0; i < json_array_length(hosts); i++) {
        const struct host_record host = report_host(report, &hosts->items[i]);
        struct json_builder json = json_build_object(&report->arena);
        json_add_slice(&json, "name", host.name);
        json_add_slice(&json, "address", host.address);
        json_add_slice(&json, "zone", host.zone);
        json_add_number(&json, "port", host.port);
        json_add_bool(&json, "witness", host.is_witness);
        json_add_text(&json, "state", report_host_state(report, (const char *)host.name.data));
        json_add(&list, NULL, &json.value);
    }
    json_add(document, "hosts", &list.value);
}

static void port_describe(const struct deployment *deployment, const char *key, uint64_t port,
                          struct json_builder *json) {
    char host[SOCKET_HOST_BYTES_MAX];
    deployment_client_host(deployment, host);
    if (port != 0)
        json_add_text(json, key, arena_printf(json->arena, "%s:%lu", host, (unsigned long)port));
}

void report_print_json(struct status_report *report, const struct verdict *verdict) {
    const struct deployment *deployment = &report->deployment;
    uint64_t port = deployment->port != 0 ? deployment->port : deployment->ports[0];
    struct json_builder json = json_build_object(&report->arena);
    struct json_builder nodes = json_build_array(&report->arena);
    for (uint32_t i = 0; i < report->count; i++) node_describe(report, &report->nodes[i], &nodes);
    json_add_text(&json, "health", health_name(verdict->health));
    json_add_text(&json, "reason", verdict->reason);
    json_add_text(&json, "next", verdict->next);
    if (verdict->tolerance != NULL) json_add(&json, "tolerance", verdict->tolerance);
    json_add_number(&json, "format_level", report_format_level(report));
    json_add_bool(&json, "encrypted", report_is_encrypted(report));
    json_add_text(&json, "upgrade", report_upgrade_note(report));
    if (!report->is_remote) {
        json_add_text(&json, "data", deployment->directory);
        char console[FILE_STATUS_BYTES_MAX];
        if (console_node_url(deployment, console)) json_add_text(&json, "console", console);
        if (deployment->sql > 0 && !deployment->clients.skips_networking) {
            port_describe(deployment, "clients", port, &json);
            port_describe(deployment, "redis", deployment->clients.redis_port, &json);
            port_describe(deployment, "http", deployment->clients.http_port, &json);
        }
    }
    hosts_describe(report, &json);
    const struct json skewed = report_skewed_tables(report);
    if (rebalancing_of(report) != NULL) json_add(&json, "rebalancing", rebalancing_of(report));
    json_add(&json, "skewed_tables", &skewed);
    if (report_zones(report) != NULL) json_add(&json, "zones", report_zones(report));
    json_add_text(&json, "leases", report_leases_text(report));
    json_add_text(&json, "zone_advice", report_zone_advice(report));
    if (report_binlog(report) != NULL) json_add(&json, "binlog", report_binlog(report));
    const struct json history = report_history(report, &report->arena);
    json_add(&json, "history", &history);
    if (report->backups != NULL) json_add(&json, "backups", report->backups);
    json_add_bool(&json, "lacks_backup", report_has_flag(report, "lacks_backup"));
    if (json_array_length(restores_of(report)) > 0)
        json_add(&json, "restores", restores_of(report));
    json_add(&json, "nodes", &nodes.value);
    struct slice text = json_build_text(&json);
    printf("%.*s\n", (int)text.size, (const char *)text.data);
}
