/* health_api.c: /api/health and /metrics.
 *
 *   (HEALTH-API-1) Passwords are in the database, so an outage may keep all users from logging in.
 *       While this console cannot check passwords, it shows the reduced document without a login.
 *   (HEALTH-API-2) The reduced document has only such facts as /metrics shows to everyone:
 *       the names, states and counters of hosts, daemons and shards. Paths, addresses and free text
 *       from the daemons need a login with the PROCESS privilege. Each member is added by name, so
 *       a new member of a daemon's status cannot leak.
 */
#include <math.h>

#include "tool/console/private.h"

#define NO_SURVEY_TEXT "The daemons have not answered yet. Try again."

struct view {
    const struct monitor *monitor;
    const struct status_report *report;
    struct arena *arena;
    bool has_details;
};

static void copy_member(struct json_builder *to, const struct json *from, const char *key) {
    if (json_get(from, key) != NULL) json_add(to, key, json_get(from, key));
}

static struct json hosts_of(const struct view *view) {
    const struct json *hosts = json_get(view->report->newest, "hosts");
    struct json_builder list = json_build_array(view->arena);
    for (uint32_t i = 0; i < json_array_length(hosts); i++) {
        const struct json *host = &hosts->items[i], *name = json_get(host, "name");
        struct json_builder json = json_build_object(view->arena);
        if (name == NULL || name->kind != JSON_STRING) continue;
        json_add(&json, "name", name);
        json_add_text(&json, "state",
                      report_host_state(view->report, arena_text(view->arena, name->text)));
        copy_member(&json, host, "zone");
        copy_member(&json, host, "witness");
        if (view->has_details) copy_member(&json, host, "address");
        json_add(&list, NULL, &json.value);
    }
    return list.value;
}

static void node_add_shards(const struct view *view, const struct node_state *node,
                            struct json_builder *json) {
    const struct json *shards = view->report->shards;
    const uint16_t number = storing_node(view->report, &node->node);
    struct json_builder all = json_build_array(view->arena), led = json_build_array(view->arena);
    for (uint32_t i = 0; i < json_array_length(shards); i++) {
        const uint64_t id = json_get_number(&shards->items[i], "shard");
        if (list_has(json_get(&shards->items[i], "in_sync"), number))
            json_add_number(&all, NULL, id);
        if (json_get_number(&shards->items[i], "primary") == number)
            json_add_number(&led, NULL, id);
    }
    json_add(json, "shards", &all.value);
    json_add(json, "primary_of", &led.value);
}

static void node_add_usage(const struct view *view, const struct node_state *node,
                           struct json_builder *json) {
    const struct json *store = json_get(node->reply, "store");
    const double cpu_percent = rates_cpu_percent(&view->monitor->recorder.rates, node);
    uint64_t lag;
    copy_member(json, node->reply, "version");
    copy_member(json, node->reply, "uptime_seconds");
    copy_member(json, node->reply, "resident_bytes");
    copy_member(json, node->reply, "disk_free_bytes");
    copy_member(json, json_get(node->reply, "sql"), "connections");
    if (!isnan(cpu_percent))
        json_add(json, "cpu_percent",
                 &(struct json){.kind = JSON_DOUBLE, .d = round(cpu_percent * 10) / 10});
    if (store == NULL) return;
    copy_member(json, store, "memory_used");
    copy_member(json, store, "row_cache");
    copy_member(json, store, "compaction_backlog_bytes");
    json_add_number(json, "disk_used_bytes", node_disk_bytes(node));
    json_add_number(json, "rows", node_row_count(node));
    if (node_lag(view->report, node, &lag)) json_add_number(json, "lag", lag);
}

static struct json nodes_of(const struct view *view) {
    const struct status_report *report = view->report;
    struct json_builder list = json_build_array(view->arena);
    for (const struct node_state *node = report->nodes; node < report->nodes + report->count;
         node++) {
        struct json_builder json = json_build_object(view->arena);
        json_add_text(&json, "name", node->name);
        json_add_text(&json, "host", node->host);
        json_add_text(&json, "role", deployment_role_name(&report->deployment, &node->node));
        json_add_text(&json, "state", node->state);
        node_add_shards(view, node, &json);
        node_add_usage(view, node, &json);
        if (view->has_details) json_add_text(&json, "note", node->note);
        if (view->has_details) json_add_text(&json, "address", node->address);
        json_add(&list, NULL, &json.value);
    }
    return list.value;
}

static void name_add(const struct view *view, struct json_builder *json, const char *key,
                     const struct json *number) {
    const struct node_state *node = report_find(view->report, json_as_number(number));
    if (node != NULL) json_add_text(json, key, node->name);
}

static struct json shards_of(const struct view *view) {
    const struct json *shards = view->report->shards;
    struct json_builder list = json_build_array(view->arena);
    for (uint32_t i = 0; i < json_array_length(shards); i++) {
        const struct json *shard = &shards->items[i], *in_sync = json_get(shard, "in_sync");
        struct json_builder json = json_build_object(view->arena);
        struct json_builder names = json_build_array(view->arena);
        for (uint32_t k = 0; k < json_array_length(in_sync); k++)
            name_add(view, &names, NULL, &in_sync->items[k]);
        copy_member(&json, shard, "shard");
        name_add(view, &json, "primary", json_get(shard, "primary"));
        json_add(&json, "in_sync", &names.value);
        json_add_number(&json, "copies", shard_copy_count(view->report, shard));
        json_add_bool(&json, "is_lost", shard_is_lost(view->report, shard));
        json_add(&list, NULL, &json.value);
    }
    return list.value;
}

static struct json backups_of(const struct view *view) {
    const struct json *backups = view->report->backups;
    const uint64_t last_us = json_get_number(backups, "last_backup_us");
    const uint64_t now_us = clock_wall_us();
    struct json_builder json = json_build_object(view->arena);
    if (last_us != 0)
        json_add_number(&json, "last_backup_age_seconds",
                        (now_us - MIN(now_us, last_us)) / 1000000);
    copy_member(&json, backups, "every_seconds");
    if (view->has_details) copy_member(&json, backups, "location");
    if (view->has_details) copy_member(&json, backups, "warnings");
    return json.value;
}

/* Enters a SQL daemon's account of a channel into a list that has one entry for each channel. Every
 * daemon lists every channel, but only the one that is connected knows the lag. */
static void follower_add(const struct view *view, const struct node_state *node,
                         const struct json *channel, uint32_t number, struct json_builder *list) {
    const struct json *name = json_get(channel, "name"), *flag = json_get(channel, "is_connected");
    const bool is_connected = flag != NULL && flag->kind == JSON_TRUE;
    struct json_builder json = json_build_object(view->arena);
    if (name == NULL || name->kind != JSON_STRING) return;
    if (view->has_details)
        json_add(&json, "channel", name);
    else /* HEALTH-API-2 */
        json_add_text(&json, "channel", arena_printf(view->arena, "#%u", number));
    const struct slice shown = json_get(&json.value, "channel")->text;
    json_add_text(&json, "state", is_connected ? "connected" : "not connected");
    if (is_connected) json_add_text(&json, "node", node->name);
    if (is_connected) copy_member(&json, channel, "lag_seconds");
    for (uint32_t i = 0; i < list->value.count; i++) {
        if (!slice_equal(json_get(&list->value.items[i], "channel")->text, shown)) continue;
        if (is_connected) list->value.items[i] = json.value;
        return;
    }
    json_add(list, NULL, &json.value);
}

static struct json followers_of(const struct view *view) {
    const struct status_report *report = view->report;
    struct json_builder list = json_build_array(view->arena);
    for (const struct node_state *node = report->nodes; node < report->nodes + report->count;
         node++) {
        const struct json *channels = json_get(json_get(node->reply, "sql"), "channels");
        for (uint32_t i = 0; i < json_array_length(channels); i++)
            follower_add(view, node, &channels->items[i], i + 1, &list);
    }
    return list.value;
}

static void part_add(struct json_builder *json, const char *key, struct json part) {
    json_add(json, key, &part);
}

static struct json_builder health_of(const struct view *view, const struct console_survey *survey) {
    const struct verdict *verdict = view->has_details ? &survey->verdict : &survey->reduced_verdict;
    const uint64_t replicas = json_get_number(view->report->newest, "replicas");
    struct json_builder json = json_build_object(view->arena);
    json_add_text(&json, "health", health_name(verdict->health));
    json_add_text(&json, "reason", verdict->reason);
    json_add_text(&json, "next", verdict->next);
    if (verdict->tolerance != NULL) json_add(&json, "tolerance", verdict->tolerance);
    json_add_text(&json, "host", survey->deployment.host.name);
    json_add_number(&json, "time_ms", survey->wall_us / 1000);
    json_add_number(&json, "age_ms", (clock_monotonic_us() - survey->began_us) / 1000);
    json_add_bool(&json, "can_log_in", survey->can_log_in);
    json_add_bool(&json, "is_reduced", !view->has_details);
    json_add_number(&json, "replicas", replicas != 0 ? replicas : survey->deployment.replicas);
    json_add_text(&json, "upgrade", survey->upgrade_note);
    part_add(&json, "hosts", hosts_of(view));
    part_add(&json, "nodes", nodes_of(view));
    part_add(&json, "shards", shards_of(view));
    if (view->report->backups != NULL) part_add(&json, "backups", backups_of(view));
    part_add(&json, "history", report_history(view->report, view->arena));
    part_add(&json, "followers", followers_of(view));
    if (view->monitor->recorder.problem != NULL)
        json_add_text(&json, "history_problem", view->monitor->recorder.problem);
    return json;
}

/* ---- the routes ---- */

bool health_api_admit(struct exchange *exchange) {
    const struct console_survey *survey = exchange->console->monitor.cluster.survey;
    if (survey == NULL)
        exchange_fail(exchange, HTTP_UNAVAILABLE, 0, NO_SURVEY_TEXT);
    else if (survey->can_log_in && login_api_find(exchange) == NULL)
        login_api_refuse(exchange);
    else
        return true;
    return false;
}

static void health_reply(struct exchange *exchange) {
    const struct monitor *monitor = &exchange->console->monitor;
    if (!health_api_admit(exchange)) return;
    const struct view view = {monitor, monitor->cluster.survey->report, &exchange->arena,
                              login_api_sees_details(exchange->console, login_api_find(exchange))};
    const struct json_builder json = health_of(&view, monitor->cluster.survey);
    exchange_reply_json(exchange, json_build_text(&json));
}

void health_api_get_health(struct exchange *exchange) {
    struct web_login *login = login_api_find(exchange);
    if (login != NULL) login_api_recheck(exchange->console, login);
    surveyor_await(&exchange->console->monitor.cluster, exchange, health_reply);
}

/* A scrape gets no old figures, because Prometheus would store them as new ones. */
static void metrics_reply(struct exchange *exchange) {
    const struct surveyor *surveyor = &exchange->console->monitor.host;
    if (surveyor->is_running)
        exchange_fail(exchange, HTTP_UNAVAILABLE, 0, NO_SURVEY_TEXT);
    else
        exchange_reply(exchange, HTTP_OK, METRICS_CONTENT_TYPE,
                       exchange->sees_names ? surveyor->survey->named_metrics
                                            : surveyor->survey->metrics);
}

void health_api_get_metrics(struct exchange *exchange) {
    surveyor_await(&exchange->console->monitor.host, exchange, metrics_reply);
}
