/* describe.c: the SQL server's part of a daemon's status report, from which /metrics is rendered.
 *
 * The report names no table, account or statement, and its size does not depend on the workload.
 */
#include "row/json/json_build.h"
#include "sql/session/plan_cache.h"
#include "sql/statement/replica/replica.h"

void sql_server_describe(const struct sql_server *server, struct json_builder *json) {
    const struct sql_counters *counters = &server->counters;
    const struct plan_cache_counts plans = plan_cache_counts(server->plans);
    json_add_number(json, "connections", counters->threads_connected);
    json_add_number(json, "active_connections", counters->threads_running);
    json_add_number(json, "connections_max", sql_server_limits(server).connections_max);
    json_add_number(json, "accepted_connections", counters->connections);
    json_add_number(json, "failed_connections", counters->aborted_connects);
    json_add_number(json, "received_bytes", counters->bytes_received);
    json_add_number(json, "sent_bytes", counters->bytes_sent);
    json_add_number(json, "slow_statements", counters->slow_queries);
    json_add_number(json, "memory_used", server->quotas.used[QUOTA_MEMORY_BYTES]);
    json_add_number(json, "plan_cache_hits", plans.hits);
    json_add_number(json, "plan_cache_misses", plans.misses);
    json_add_number(json, "purged_rows", server->purge_counts.rows);
    channel_runs_describe(server, json);
}
