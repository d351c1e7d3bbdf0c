/* status_hosts.c: what `tessera status` says about the hosts of a cluster. */
#include <stdio.h>

#include "tool/status/status_report.h"
#include "tool/tool.h"

struct host_record report_host(struct status_report *report, const struct json *host) {
    const struct json *is_witness = json_get(host, "witness");
    struct host_record record = {
        .name = slice_of_text(report_text(report, json_get(host, "name"))),
        .address = slice_of_text(report_text(report, json_get(host, "address"))),
        .zone = slice_of_text(report_text(report, json_get(host, "zone"))),
        .port = (uint16_t)json_get_number(host, "port"),
        .nodes = {.controller = (uint16_t)json_get_number(host, "controller"),
                  .storage_first = (uint16_t)json_get_number(host, "first_storage"),
                  .storage_count = (uint16_t)json_get_number(host, "storage"),
                  .sql_first = (uint16_t)json_get_number(host, "first_sql"),
                  .sql_count = (uint16_t)json_get_number(host, "sql")},
        .is_witness = is_witness != NULL && is_witness->kind == JSON_TRUE};
    (void)!host_runs_parse(report_text(report, json_get(host, "node_numbers")), &record.nodes);
    return record;
}

const char *report_host_state(const struct status_report *report, const char *name) {
    uint32_t count = 0, answer_count = 0;
    bool is_remote = false;
    for (uint32_t i = 0; i < report->count; i++) {
        const struct node_state *node = &report->nodes[i];
        if (strcmp(node->host, name) != 0) continue;
        if (node->is_host_empty) return "empty";
        count++;
        answer_count += node->reply != NULL;
        is_remote |= node->is_remote;
    }
    if (answer_count == 0) return is_remote ? "unreachable" : "down";
    return answer_count == count ? "up" : "partly up";
}

const char *report_host_daemons(struct status_report *report, const char *name) {
    struct buffer text = buffer_of(&report->arena);
    for (const struct node_state *node = report->nodes; node < report->nodes + report->count;
         node++) {
        bool leads = json_get_number(json_get(node->reply, "meta"), "leader") == node->node.node;
        if (strcmp(node->host, name) == 0)
            buffer_printf(&text, "%s%s%s", text.size == 0 ? "" : " ", node->name, leads ? "*" : "");
    }
    return text.size == 0 ? "-" : arena_text(&report->arena, buffer_slice(&text));
}

static bool report_has_one_controller(const struct status_report *report) {
    char controllers[HOST_CONTROLLERS_BYTES];
    uint32_t count = 0;
    for (uint32_t i = 0; i < report->count; i++) count += report->nodes[i].node.role == ROLE_META;
    return count == 1 && !deployment_controllers(&report->deployment, controllers);
}

/* Returns whether the leader, or the best other controller, says that `store_is_shared` is `kind`.
 */
static bool sharing_is(const struct status_report *report, enum json_kind kind) {
    const struct node_state *controller = report_controller(report);
    const struct json *is_shared =
        controller == NULL ? NULL
                           : json_get(json_get(controller->reply, "meta"), "store_is_shared");
    return is_shared != NULL && is_shared->kind == kind;
}

const char *report_hosts_warning(struct status_report *report) {
    static const char remedy[] =
        "         Add another with `tessera invite`. A small one can join with --witness.\n";
    const struct json *hosts = json_get(report->newest, "hosts");
    const char *voters[HOST_CONTROLLERS_MAX] = {0};
    uint32_t count = 0;
    if (report->deployment.is_embedded) return "";
    for (uint32_t i = 0; i < json_array_length(hosts) && count < HOST_CONTROLLERS_MAX; i++)
        if (json_get_number(&hosts->items[i], "controller") != 0)
            voters[count++] = report_text(report, json_get(&hosts->items[i], "name"));
    if (count == 0) return report_has_one_controller(report) ? TOOL_CONTROLLER_NOTE : "";
    if (json_array_length(hosts) == 1) return TOOL_CONTROLLER_NOTE;
    /* The operator's etcd decides between two controllers. */
    if (count > 1 && report->deployment.etcd.urls[0] != '\0') return "";
    if (count == HOST_CONTROLLERS_MAX)
        return sharing_is(report, JSON_FALSE)
                   ? arena_printf(&report->arena,
                                  "warning: the host %s is indispensable until the placement has "
                                  "moved to etcd.\n",
                                  voters[0])
                   : "";
    const char *subject =
        count == 2 && sharing_is(report, JSON_TRUE)
            ? arena_printf(&report->arena, "hosts %s and %s are", voters[0], voters[1])
            : arena_printf(&report->arena, "host %s is", voters[0]);
    return arena_printf(&report->arena,
                        "warning: the %s indispensable, because failover needs three hosts that "
                        "vote.\n%s",
                        subject, remedy);
}

const struct json *report_zones(const struct status_report *report) {
    const struct node_state *controller = report_controller(report);
    return controller == NULL ? NULL : json_get(json_get(controller->reply, "meta"), "zones");
}

void report_print_zones(struct status_report *report) {
    const struct json *zones = report_zones(report), *warnings = json_get(zones, "warnings");
    const char *preferred = report_text(report, json_get(zones, "preferred"));
    if (preferred[0] != '\0') printf("\nprimaries prefer the zone %s\n", preferred);
    for (uint32_t i = 0; i < json_array_length(warnings); i++)
        printf("%swarning: %s\n", i == 0 ? "\n" : "", report_text(report, &warnings->items[i]));
}

void tool_print_hosts_warning(const struct deployment *deployment) {
    struct status_report *report = report_survey_directory(deployment);
    printf("%s", report_hosts_warning(report));
    report_free(report);
}
