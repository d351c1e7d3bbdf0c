/* describe.c: the SQL server's part of a daemon's status report, from which /metrics is rendered.
 *
 * The report names no table, account or statement, and its size does not depend on the workload.
 */
#include "row/json/json_build.h"
#include "sql/session/log/query_log.h"
#include "sql/session/plan_cache.h"
#include "sql/session/statement_metrics.h"
#include "sql/session/workload_log.h"
#include "sql/statement/replica/replica.h"

static void waits_describe(const struct sql_server *server, struct json_builder *json) {
    struct json_builder waits = json_build_object(json->arena);
    for (enum wait_reason reason = WAIT_CLUSTER; reason < WAIT_REASON_COUNT; reason++) {
        const struct wait_total *total = &server->wait_totals[reason];
        struct json_builder wait = json_build_object(json->arena);
        json_add_number(&wait, "count", total->count);
        json_add_number(&wait, "sum_us", total->sum_us);
        json_add_number(&wait, "min_us", total->min_us);
        json_add_number(&wait, "max_us", total->max_us);
        json_add(&waits, wait_reason_name(reason), &wait.value);
    }
    json_add(json, "waits", &waits.value);
}

static void logs_describe(const struct sql_server *server, struct json_builder *json) {
    struct json_builder dropped = json_build_object(json->arena);
    json_add_number(&dropped, "slow", query_log_dropped_count(server, QUERY_LOG_SLOW));
    json_add_number(&dropped, "general", query_log_dropped_count(server, QUERY_LOG_GENERAL));
    json_add_number(&dropped, "audit", query_log_dropped_count(server, QUERY_LOG_AUDIT));
    json_add(json, "dropped_log_entries", &dropped.value);
}

static void redis_describe(const struct sql_server *server, struct json_builder *json) {
    struct json_builder redis = json_build_object(json->arena);
    json_add_number(&redis, "commands", server->redis_counts.commands);
    json_add_number(&redis, "hits", server->redis_counts.hits);
    json_add_number(&redis, "misses", server->redis_counts.misses);
    json_add_number(&redis, "expired_keys", server->redis_counts.expired_keys);
    json_add_number(&redis, "evicted_keys", server->redis_counts.evicted_keys);
    json_add_number(&redis, "stored_bytes", server->redis_stored_bytes);
    json_add(json, "redis", &redis.value);
}

static void zones_describe(const struct sql_server *server, struct json_builder *json) {
    const struct value global = settings_global(server, VARIABLE_time_zone);
    const struct system_zone wanted = settings_resolve_zone(server, value_slice(&global));
    const struct time_zone *zone;
    json_add_slice(json, "system_time_zone", server->system_zone.name);
    if (settings_load_zone(server, wanted, json->arena, &zone) != STATUS_OK)
        json_add_slice(json, "missing_time_zone", wanted.name);
}

void sql_server_describe(const struct sql_server *server, struct json_builder *json) {
    const struct sql_counters *counters = &server->counters;
    const struct plan_cache_counts plans = plan_cache_counts(server->plans);
    json_add_number(json, "connections", counters->threads_connected);
    json_add_number(json, "active_connections", counters->threads_running);
    json_add_number(json, "connections_max", server->quotas.limits[QUOTA_CONNECTIONS].ordinary_max);
    json_add_number(json, "accepted_connections", counters->connections);
    json_add_number(json, "failed_connections", counters->aborted_connects);
    json_add_number(json, "received_bytes", counters->bytes_received);
    json_add_number(json, "sent_bytes", counters->bytes_sent);
    json_add_number(json, "history_seconds",
                    settings_global(server, VARIABLE_tessera_history_seconds).u);
    json_add_number(json, "slow_statements", counters->slow_queries);
    json_add_number(json, "memory_used", server->quotas.used[QUOTA_MEMORY_BYTES]);
    json_add_number(json, "plan_cache_hits", plans.hits);
    json_add_number(json, "plan_cache_misses", plans.misses);
    json_add_number(json, "purged_rows", server->purge_counts.rows);
    statement_metrics_describe(server->metrics, json);
    waits_describe(server, json);
    logs_describe(server, json);
    zones_describe(server, json);
    redis_describe(server, json);
    channel_runs_describe(server, json);
    struct json_builder workload = json_build_object(json->arena);
    workload_log_describe(server->workload, &workload);
    json_add(json, "workload", &workload.value);
}

void sql_server_read_workload(struct sql_server *server, uint64_t cursor, uint64_t until_wall_us,
                              struct json_builder *json) {
    workload_log_close_interval(server->workload, until_wall_us);
    workload_log_read(server->workload, cursor, json);
}
