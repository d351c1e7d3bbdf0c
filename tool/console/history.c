/* history.c: turns the daemons' counters into a ring of rates.
 *
 * Each daemon's counters are compared with its own previous sample, so a daemon that restarts or
 * misses a survey causes no jump in the sum. Quantiles cannot be averaged, so they come from the
 * sum of the daemons' histograms for the interval.
 */
#include "tool/console/history.h"

#include <math.h>

static const char *const series_names[HISTORY_SERIES_COUNT] = {
    [HISTORY_STATEMENTS] = "statements",
    [HISTORY_ERRORS] = "errors",
    [HISTORY_P50_US] = "p50_us",
    [HISTORY_P99_US] = "p99_us",
    [HISTORY_SHORT_DELAY_P50_US] = "short_delay_p50_us",
    [HISTORY_SHORT_DELAY_P99_US] = "short_delay_p99_us",
    [HISTORY_LONG_DELAY_P50_US] = "long_delay_p50_us",
    [HISTORY_LONG_DELAY_P99_US] = "long_delay_p99_us",
    [HISTORY_CONNECTIONS] = "connections",
    [HISTORY_MEMORY_USED] = "memory_used",
    [HISTORY_MEMORY_BYTES] = "memory_bytes",
    [HISTORY_CACHE_HITS] = "cache_hits",
    [HISTORY_CACHE_MISSES] = "cache_misses",
    [HISTORY_DISK_USED] = "disk_used",
    [HISTORY_COMPACTION_BACKLOG] = "compaction_backlog",
    [HISTORY_CPU_PERCENT] = "cpu_percent",
};

static void point_add(struct history_point *point, enum history_series series, double value) {
    point->values[series] = isnan(point->values[series]) ? value : point->values[series] + value;
}

static double rate_of(uint64_t now, uint64_t before, uint64_t interval_us) {
    return (double)(now - MIN(now, before)) * 1e6 / (double)interval_us;
}

/* The durations that all daemons have counted in one interval. */
struct interval_times {
    struct histogram statements, short_delays, long_delays;
};

static void times_add(struct histogram *times, const struct histogram *now,
                      const struct histogram *before) {
    struct histogram added = *now;
    histogram_subtract(&added, before);
    histogram_merge(times, &added);
}

static void point_set_quantiles(struct history_point *point, const struct histogram *times,
                                enum history_series p50, enum history_series p99) {
    if (histogram_count(times) == 0) return;
    point->values[p50] = (double)histogram_quantile_us(times, 0.5);
    point->values[p99] = (double)histogram_quantile_us(times, 0.99);
}

static void point_add_node(struct history_point *point, const struct node_state *node,
                           struct history_node *last, struct interval_times *times) {
    const struct metrics_sample now = metrics_sample_of(node);
    const bool has_interval = last->taken_us != 0, is_sql = node->node.role == ROLE_SQL;
    const uint64_t interval_us = point->taken_us - last->taken_us;
    /* The counters of a daemon that has restarted began at 0. */
    const struct metrics_sample before = now.started_wall_us == last->sample.started_wall_us
                                             ? last->sample
                                             : (struct metrics_sample){0};
    *last = (struct history_node){point->taken_us, NAN, now};
    if (is_sql) point_add(point, HISTORY_CONNECTIONS, (double)now.connection_count);
    if (now.memory_limit_bytes != 0) {
        point_add(point, HISTORY_MEMORY_USED, (double)now.memory_used_bytes);
        point_add(point, HISTORY_MEMORY_BYTES, (double)now.memory_limit_bytes);
        point_add(point, HISTORY_DISK_USED, (double)now.disk_used_bytes);
        point_add(point, HISTORY_COMPACTION_BACKLOG, (double)now.backlog_bytes);
    }
    if (!has_interval) return;
    last->cpu_percent = rate_of(now.cpu_us, before.cpu_us, interval_us) / 1e4;
    point_add(point, HISTORY_CPU_PERCENT, last->cpu_percent);
    if (now.memory_limit_bytes != 0) {
        point_add(point, HISTORY_CACHE_HITS, rate_of(now.hit_count, before.hit_count, interval_us));
        point_add(point, HISTORY_CACHE_MISSES,
                  rate_of(now.miss_count, before.miss_count, interval_us));
    }
    times_add(&times->short_delays, &now.short_delays, &before.short_delays);
    times_add(&times->long_delays, &now.long_delays, &before.long_delays);
    if (!is_sql) return;
    point_add(point, HISTORY_STATEMENTS,
              rate_of(now.statement_count, before.statement_count, interval_us));
    point_add(point, HISTORY_ERRORS, rate_of(now.error_count, before.error_count, interval_us));
    times_add(&times->statements, &now.statement_times, &before.statement_times);
}

void history_add(struct chart_history *history, const struct status_report *report,
                 uint64_t taken_us) {
    const uint64_t count = history->point_count;
    const uint64_t step_us = count < HISTORY_EARLY_COUNT ? HISTORY_EARLY_STEP_US : HISTORY_STEP_US;
    if (count > 0 &&
        taken_us < history->points[(count - 1) % HISTORY_POINTS_MAX].taken_us + step_us)
        return;
    struct history_point *point = &history->points[history->point_count++ % HISTORY_POINTS_MAX];
    struct interval_times times = {0};
    point->taken_us = taken_us;
    for (size_t i = 0; i < HISTORY_SERIES_COUNT; i++) point->values[i] = NAN;
    for (const struct node_state *node = report->nodes; node < report->nodes + report->count;
         node++)
        if (node->reply != NULL && node->node.node < NODE_NUMBER_END &&
            history->nodes[node->node.node].taken_us != taken_us)
            point_add_node(point, node, &history->nodes[node->node.node], &times);
    point_set_quantiles(point, &times.statements, HISTORY_P50_US, HISTORY_P99_US);
    point_set_quantiles(point, &times.short_delays, HISTORY_SHORT_DELAY_P50_US,
                        HISTORY_SHORT_DELAY_P99_US);
    point_set_quantiles(point, &times.long_delays, HISTORY_LONG_DELAY_P50_US,
                        HISTORY_LONG_DELAY_P99_US);
}

double history_cpu_percent(const struct chart_history *history, const struct node_state *node) {
    if (node->reply == NULL || node->node.node >= NODE_NUMBER_END) return NAN;
    const struct history_node *last = &history->nodes[node->node.node];
    return last->taken_us == 0 ? NAN : last->cpu_percent;
}

struct json_builder history_describe(const struct chart_history *history, uint64_t now_us,
                                     uint64_t wall_us, struct arena *arena) {
    struct json_builder json = json_build_object(arena), times = json_build_array(arena);
    struct json_builder series[HISTORY_SERIES_COUNT];
    for (size_t k = 0; k < HISTORY_SERIES_COUNT; k++) series[k] = json_build_array(arena);
    const uint64_t count = history->point_count;
    for (uint64_t i = count - MIN(count, (uint64_t)HISTORY_POINTS_MAX); i < count; i++) {
        const struct history_point *point = &history->points[i % HISTORY_POINTS_MAX];
        if (now_us - point->taken_us > HISTORY_SPAN_US) continue;
        json_add_number(&times, NULL, (wall_us - (now_us - point->taken_us)) / 1000);
        for (size_t k = 0; k < HISTORY_SERIES_COUNT; k++)
            json_add(&series[k], NULL,
                     &(struct json){.kind = isnan(point->values[k]) ? JSON_NULL : JSON_DOUBLE,
                                    .d = round(point->values[k] * 100) / 100});
    }
    json_add(&json, "time_ms", &times.value);
    for (size_t k = 0; k < HISTORY_SERIES_COUNT; k++)
        json_add(&json, series_names[k], &series[k].value);
    return json;
}
