/* sample.c: extracts the figures of the console's charts from a daemon's status. */
#include "row/json/json_histogram.h"
#include "tool/status/metrics/metrics.h"

static uint32_t member_count(const struct json *object) {
    return object != NULL && object->kind == JSON_OBJECT ? object->count : 0;
}

struct metrics_sample metrics_sample_of(const struct node_state *node) {
    const struct json *sql = json_get(node->reply, "sql");
    const struct json *times = json_get(sql, "statement_times"), *errors = json_get(sql, "errors");
    struct metrics_sample sample = {
        .connection_count = json_get_number(sql, "connections"),
        .memory_used_bytes = node_store_number(node, "memory_used"),
        .memory_limit_bytes = node_cache_number(node, "limit_bytes"),
        .hit_count = node_cache_number(node, "hits"),
        .miss_count = node_cache_number(node, "misses"),
        .disk_used_bytes = node_disk_bytes(node),
        .backlog_bytes = node_store_number(node, "compaction_backlog_bytes"),
        .cpu_us = node_number(node, "cpu_us"),
        .started_wall_us = node_number(node, "started_wall_us"),
    };
    for (uint32_t i = 0; i < member_count(times); i++)
        json_merge_histogram(&times->items[i], &sample.statement_times);
    for (uint32_t i = 0; i < member_count(errors); i++)
        sample.error_count += json_as_number(&errors->items[i]);
    sample.statement_count = histogram_count(&sample.statement_times);
    const struct json *scheduler = json_get(node->reply, "scheduler");
    json_merge_histogram(json_get(json_get(scheduler, "short"), "delays"), &sample.short_delays);
    json_merge_histogram(json_get(json_get(scheduler, "long"), "delays"), &sample.long_delays);
    return sample;
}
