/* status.c: `tessera status`, which shows the state of each daemon and why it is waiting.
 *
 * status_survey.c collects the facts. This file derives a state and a note for each daemon from
 * them, status_verdict.c judges the whole cluster, and status_print.c prints the result.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/hash.h"
#include "server/process/directory_level.h"
#include "tool/backup/schedule.h"
#include "tool/host/etcd_member.h"
#include "tool/status/disk_note.h"
#include "tool/status/etcd_note.h"
#include "tool/status/status_report.h"
#include "tool/tool.h"

/* The exit statuses of the command continue those of enum exit_status. */
enum { EXIT_HEALTH_UNKNOWN = 11 };

/* Returns the number of shards in which the node is in sync. */
static uint32_t shards_in_sync(const struct status_report *report, uint16_t node) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < json_array_length(report->shards); i++)
        count += list_has(json_get(&report->shards->items[i], "in_sync"), node);
    return count;
}

/* One record of the log, such as a large commit or an index build, can take longer to replay than a
 * status request waits. A daemon that does not serve yet has no other work of that length. */
static bool is_recovering(const struct status_report *report, const struct node_state *node) {
    if (node->is_busy) return !node->serves && node_is_storage(storing_node(report, &node->node));
    return json_is_text(json_get(json_get(node->reply, "store"), "state"), "recovering");
}

/* Returns the sum of the applied log positions of the node's replicas in this role. */
static uint64_t applied_as(const struct node_state *node, const char *role) {
    const struct json *replicas = json_get(json_get(node->reply, "store"), "shards");
    uint64_t sum = 0;
    for (uint32_t i = 0; i < json_array_length(replicas); i++)
        if (json_is_text(json_get(&replicas->items[i], "role"), role))
            sum += json_get_number(&replicas->items[i], "applied");
    return sum;
}

/* Returns a number that grows while replicas apply a log before they serve. Their row counts do not
 * show that, because the log may have only updates and deletes. */
static uint64_t catch_up_position(const struct node_state *node) {
    return applied_as(node, "learner") + applied_as(node, "equalising") +
           applied_as(node, "restoring");
}

static bool is_spare(const struct node_state *node) {
    return json_get_flag(json_get(node->reply, "store"), "is_spare");
}

static bool is_cut_off(const struct node_state *node) {
    return node->serves && json_get_flag(json_get(node->reply, "cluster"), "cut_off");
}

static const char *state_of_stream(const struct node_state *node) {
    const struct json *stream = json_get(node->reply, "stream");
    if (json_get_flag(stream, "serves")) return "serving";
    return json_is_text(json_get(stream, "state"), "copying") ? "joining" : "starting";
}

static const char *state_of(const struct status_report *report, const struct node_state *node) {
    if (!node->is_running) return node->supervisor.pid == 0 ? "down" : "exited";
    if (node->is_paused) return "paused";
    if (is_recovering(report, node)) return "recovering";
    if (node->reply == NULL && !node->is_out_of_reach) return "no-reply";
    if (is_cut_off(node)) return "cut-off";
    if (is_spare(node)) return "spare";
    if (node->node.role == ROLE_STORAGE)
        return node->serves && shards_in_sync(report, node->node.node) > 0 ? "serving" : "joining";
    if (node->node.role == ROLE_META || node->is_out_of_reach) return "serving";
    if (node->node.role == ROLE_STREAM) return state_of_stream(node);
    if (json_is_text(json_get(node->reply, "state"), "stopping")) return "stopping";
    return json_is_text(json_get(node->reply, "state"), "serving") ? "serving" : "starting";
}

/* ---- notes ---- */

static void PRINTF_LIKE(2, 3) node_note(struct node_state *node, const char *format, ...) {
    va_list list;
    va_start(list, format);
    vsnprintf(node->note, sizeof node->note, format, list);
    va_end(list);
}

/* The reasons why a storage node does not serve yet. */
struct storage_wait {
    /* The nodes that are down and are in-sync replicas of a shard without a running primary. */
    bool is_awaited[REPORT_NODES_MAX];
    const struct node_state *leader; /* The serving primary of one of the node's shards, or NULL. */
    const struct node_state *recovering; /* An in-sync replica that is recovering, or NULL. */
};

static void shard_look(struct status_report *report, const struct node_state *node,
                       const struct json *shard, struct storage_wait *wait) {
    uint64_t number = json_get_number(shard, "primary");
    const struct node_state *primary = report_find(report, number);
    const struct json *replicas = json_get(shard, "in_sync");
    if (primary == NULL || !list_has(json_get(shard, "nodes"), node->node.node)) return;
    for (uint32_t i = 0; i < json_array_length(replicas); i++) {
        const struct node_state *replica = report_find(report, json_as_number(&replicas->items[i]));
        if (replica != NULL && is_recovering(report, replica)) wait->recovering = replica;
    }
    if (primary != node && primary->is_running) {
        /* Only a primary that serves counts. A former primary that has restarted without its data
         * is running too, but never serves. */
        if (primary->serves) wait->leader = primary;
        return;
    }
    for (uint32_t i = 0; i < json_array_length(replicas); i++) {
        const struct node_state *replica = report_find(report, json_as_number(&replicas->items[i]));
        if (replica != NULL && replica != node && !replica->is_running)
            wait->is_awaited[replica - report->nodes] = true;
    }
}

static uint64_t replicas_sum(const struct node_state *node, const char *key) {
    const struct json *replicas = json_get(json_get(node->reply, "store"), "shards");
    uint64_t sum = 0;
    for (uint32_t i = 0; i < json_array_length(replicas); i++)
        sum += json_get_number(&replicas->items[i], key);
    return sum;
}

static void note_of_storage(struct status_report *report, struct node_state *node) {
    char names[200] = "";
    size_t used = 0;
    uint32_t count = 0;
    struct storage_wait wait = {0};
    const struct json *reason = json_get(json_get(node->reply, "store"), "waits_because");
    for (uint32_t i = 0; i < json_array_length(report->shards); i++)
        shard_look(report, node, &report->shards->items[i], &wait);
    for (uint32_t i = 0; i < report->count && used < sizeof names; i++)
        if (wait.is_awaited[i])
            used += (size_t)snprintf(names + used, sizeof names - used, "%s%s",
                                     count++ == 0 ? "" : " and ", report->nodes[i].name);
    if (reason != NULL && reason->kind == JSON_STRING && reason->text.size > 0)
        node_note(node, "is waiting: %.*s", (int)reason->text.size,
                  (const char *)reason->text.data);
    else if (count > 0)
        node_note(node, "is waiting for %s, which %s the newest rows", names,
                  count == 1 ? "has" : "have");
    else if (replicas_sum(node, "copy_received_bytes") < replicas_sum(node, "copy_bytes"))
        node_note(node, "is catching up, and has copied %s of %s of files",
                  size_text(&report->arena, replicas_sum(node, "copy_received_bytes")),
                  size_text(&report->arena, replicas_sum(node, "copy_bytes")));
    else if (wait.leader != NULL)
        node_note(node, "is catching up with %s, and has %lu of %lu rows and %lu log records",
                  wait.leader->name, (unsigned long)node_row_count(node),
                  (unsigned long)node_row_count(wait.leader),
                  (unsigned long)catch_up_position(node));
    else if (wait.recovering != NULL)
        node_note(node, "is waiting for %s, which is recovering", wait.recovering->name);
    else if (applied_as(node, "restoring") > 0)
        node_note(node, "is applying the rest of its log to become a primary");
    else
        node_note(node, "is waiting for the controller to choose a primary");
}

/* The files' size is only an upper bound, because redo files are allocated ahead of their use. */
static void note_of_recovery(struct status_report *report, struct node_state *node) {
    if (node->is_busy) {
        node_note(node, "is recovering, and is too busy to answer. It has used %.1f s of CPU time.",
                  (double)node->cpu_us / 1e6);
        return;
    }
    node_note(node, "is recovering %s, and has read %s of at most %s",
              node_store_number(node, "recovery_records") > 0 ? "by replaying its log"
                                                              : "its rows from the disk",
              size_text(&report->arena, node_store_number(node, "recovery_read_bytes")),
              size_text(&report->arena, node_store_number(node, "recovery_file_bytes")));
}

/* Sets the note that explains why a running daemon does not serve yet. */
static void note_of_waiting(struct status_report *report, struct node_state *node) {
    const struct node_state *meta = report_controller(report);
    if (is_recovering(report, node))
        note_of_recovery(report, node);
    else if (meta != NULL && meta != node && !meta->is_running && !meta->is_remote)
        node_note(node, "is waiting for %s, which is down. Run `tessera start`.", meta->name);
    else if (meta != NULL && meta->mismatch != NULL)
        node_note(node, "cannot join %s", meta->name);
    else if (report->newest == NULL && report->deployment.host.is_joined)
        node_note(node, "cannot reach the cluster. Start its other hosts, and check that they can "
                        "connect to each other's ports.");
    else if (node->reply == NULL)
        node_note(node, "is starting, and has not answered yet");
    else if (node->node.role == ROLE_STORAGE)
        note_of_storage(report, node);
    else if (node->node.role == ROLE_SQL && !report->deployment.is_embedded)
        node_note(node, "is waiting until every shard has a primary");
    else
        node_note(node, "is starting");
}

static bool has_full_config_store(const struct node_state *node) {
    return json_get_flag(json_get(node->reply, "meta"), "config_store_is_full");
}

/* Returns how the node's clock differs from the cluster time, or NULL if it is right (X21). */
static const struct json *clock_skew_of(const struct status_report *report,
                                        const struct node_state *node) {
    const struct node_state *controller = report_controller(report);
    if (controller == NULL) return NULL;
    const struct json *clocks = json_get(json_get(controller->reply, "meta"), "wrong_clocks");
    for (uint32_t i = 0; i < json_array_length(clocks); i++)
        if (report_find(report, json_get_number(&clocks->items[i], "node")) == node)
            return json_get(&clocks->items[i], "skew");
    return NULL;
}

static void report_note(struct status_report *report, struct node_state *node) {
    bool is_up = node->is_running;
    const char *disk_note = disk_note_of(json_get(node->reply, "store"), &report->arena);
    const char *etcd_note = etcd_note_of(node->reply, &report->arena);
    const struct json *skew = clock_skew_of(report, node);
    const char *doubt = json_get_text(json_get(node->reply, "meta"), "doubt", &report->arena);
    if (!is_up && node->supervisor.last_exit[0] != '\0')
        node_note(node, "%s", node->supervisor.last_exit);
    else if (node->is_host_empty)
        node_note(node,
                  "has lost its host's directory, and `tessera run` waits there to be admitted");
    else if (node->mismatch != NULL)
        node_note(node, "%s.%s", node->mismatch,
                  node->is_remote ? "" : " Run `tessera down`, then `tessera up`.");
    else if (doubt[0] != '\0')
        node_note(node, "%s", doubt);
    else if (is_up && !node->is_paused && !node->serves)
        note_of_waiting(report, node);
    else if (is_cut_off(node))
        node_note(node, "is cut off from the controller, and admits only administrators");
    else if (is_up && has_full_config_store(node))
        node_note(node, "cannot record failovers or schema changes, because its disk is full. Free "
                        "space on that disk.");
    else if (is_up && (disk_note != NULL || etcd_note != NULL))
        node_note(node, "%s", disk_note != NULL ? disk_note : etcd_note);
    else if (is_up && skew != NULL && skew->kind == JSON_STRING)
        node_note(node, "has a clock that is %.*s. Check the time synchronization of its host.",
                  (int)skew->text.size, (const char *)skew->text.data);
    else if (is_up && !node->is_remote && node->supervisor.pid == 0)
        node_note(
            node,
            "has no supervisor, so it will not be restarted if it exits. Run `tessera start`.");
}

void report_interpret(struct status_report *report) {
    if (!report->is_remote) report->backups = backups_describe(&report->deployment, &report->arena);
    if (!deployment_is_removed(&report->deployment))
        report->etcd_problem = etcd_member_problem(&report->deployment, &report->arena);
    for (uint32_t i = 0; i < report->count; i++) {
        report->nodes[i].state = state_of(report, &report->nodes[i]);
        report_note(report, &report->nodes[i]);
    }
}

/* ---- for other commands ---- */

/* Returns the CPU time that a recovery may plausibly need for the bytes that it has read: ten
 * minutes, and a second for each megabyte. A daemon that uses more is taken to spin (START-4). */
static uint64_t recovery_cpu_us_max(const struct node_progress *seen) {
    const uint64_t base_us = 600000000, us_per_byte = 1;
    return base_us + us_per_byte * seen->read_bytes_max;
}

/* Updates `seen`, and returns whether the node has come closer to serving. */
static bool has_advanced(const struct status_report *report, const struct node_state *node,
                         struct node_progress *seen) {
    const struct node_progress before = *seen;
    if (seen->first_pid == 0) seen->first_pid = node->pid;
    if (node->pid == seen->first_pid && node->reply != NULL)
        seen->position = catch_up_position(node);
    if (!node->serves) {
        seen->read_bytes_max =
            MAX(before.read_bytes_max, node_store_number(node, "recovery_read_bytes") +
                                           replicas_sum(node, "copy_received_bytes"));
        seen->row_count_max = MAX(before.row_count_max, node_row_count(node));
    }
    /* A replica may need minutes for one large transaction, which advances no other figure. */
    const bool is_working = is_recovering(report, node) || catch_up_position(node) > 0;
    if (is_working && node->cpu_us <= recovery_cpu_us_max(seen))
        seen->cpu_us_max = MAX(before.cpu_us_max, node->cpu_us);
    return seen->position > before.position || seen->read_bytes_max > before.read_bytes_max ||
           seen->row_count_max > before.row_count_max ||
           seen->cpu_us_max >= before.cpu_us_max + WORKING_CPU_US;
}

void tool_print_reasons(const struct deployment *deployment, struct tool_progress *progress) {
    struct status_report *report = report_survey_directory(deployment);
    report_interpret(report);
    const char *notes = report_notes_text(report);
    uint64_t hash = hash_bytes(slice_of_text(notes));
    if (hash != progress->printed_hash) printf("%s", notes);
    fflush(stdout);
    progress->printed_hash = hash;
    for (uint32_t i = 0; i < report->count; i++)
        if (!report->nodes[i].is_remote)
            progress->advance_count += has_advanced(report, &report->nodes[i], &progress->nodes[i]);
    report_free(report);
}

/* ---- the command ---- */

struct status_options {
    bool wants_json;
    char *meta, *secret_file;
    char data_option[TOOL_DATA_OPTION_BYTES_MAX];
};

static int status_finish(struct status_report *report, const struct status_options *options) {
    report_interpret(report);
    struct verdict verdict = status_verdict_of(report, options->data_option);
    if (options->wants_json)
        report_print_json(report, &verdict);
    else
        report_print(report, &verdict);
    report_free(report);
    switch (verdict.health) {
    case HEALTH_HEALTHY: return 0;
    case HEALTH_DEGRADED: return EXIT_DEGRADED;
    case HEALTH_UNAVAILABLE: return EXIT_UNAVAILABLE;
    case HEALTH_UNKNOWN: return EXIT_HEALTH_UNKNOWN;
    }
    UNREACHABLE();
}

/* Returns false after logging what to do if the directory has another format level. While a daemon
 * runs, the others' directories are not checked, so that one bad disk cannot hide the report. */
static bool level_check(const struct deployment *deployment) {
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    for (uint32_t i = deployment_nodes(deployment, nodes); i-- > 0;)
        if (deployment_node_pid(deployment, &nodes[i]) != 0)
            return directory_level_accept(deployment->directory, deployment->format_level);
    return deployment_check_level(deployment);
}

static const char usage[] =
    "tessera status [--data DIR] [--json]\n"
    "       tessera status --meta ADDRESS --secret-file FILE [--json]\n\n"
    "Says whether the cluster is healthy and what to do next, and shows the state of each daemon.\n"
    "In the column SHARDS, a star marks the shards for which the daemon is the primary. The exit\n"
    "status is 0 if the cluster is healthy, 5 if it is degraded, 6 if it is unavailable, and\n"
    "11 if its health is unknown because daemons do not answer in time.";

int tool_status(int argument_count, char **arguments) {
    struct status_options options = {0};
    struct node_call call = {
        .name = "tessera status",
        .usage = usage,
        .takes = CALL_WITHOUT_NODE,
        .takes_any_level = true,
        .own = {
            tool_flag_setting("json", &options.wants_json,
                              "Print a JSON document, which includes the daemons' counters."),
            tool_text_setting("meta", &options.meta, "ADDRESS",
                              "Ask the controller at this address, which may be on another host, "
                              "instead of reading a data directory."),
            tool_text_setting("secret-file", &options.secret_file, "FILE",
                              "The cluster's secret, for --meta.")}};
    if (!tool_read_options(&call, argument_count, arguments)) return call.exit_status;
    if ((options.meta == NULL) != (options.secret_file == NULL) ||
        (options.meta != NULL && call.directory != NULL)) {
        log_error("give either --data, or both --meta and --secret-file");
        return 1;
    }
    if (options.meta != NULL) {
        struct status_report *report = report_survey_remote(options.meta, options.secret_file);
        return report == NULL ? 1 : status_finish(report, &options);
    }
    if (!tool_read_cluster(&call)) return call.exit_status;
    if (!level_check(&call.deployment)) return 1;
    tool_data_option(call.directory, options.data_option);
    return status_finish(report_survey_directory(&call.deployment), &options);
}
