/* rates.c: turns the daemons' counters into the rates of each host.
 *
 * Each daemon's counters are compared with its own previous sample, so a daemon that restarts or
 * misses a survey causes no jump in the sum. Quantiles cannot be averaged, so they come from the
 * sum of the daemons' histograms for the interval.
 */
#include "tool/console/rates.h"

#include <math.h>

enum {
    /* The step grows with the cluster, so that the number of samples on disk does not. */
    STEP_S = 5,
    STEP_PER_HOST_S = 1,
    /* The first points may follow each other sooner, so that a new console soon has charts. */
    EARLY_STEP_S = 1,
    EARLY_COUNT = 10,
    /* A console that has missed several of its own surveys was paused. */
    GAP_STEPS = 8,
};

/* The figures of one host in one interval. A number is NAN if no daemon has told it. */
struct host_point {
    double statements, errors, connections, cpu_percent;
    double memory_used, cache_hits, cache_misses, disk_used, backlog;
    struct histogram statement_times, short_delays, long_delays;
};

static void sum_add(double *sum, double value) { *sum = isnan(*sum) ? value : *sum + value; }

static double rate_of(uint64_t now, uint64_t before, uint64_t interval_us) {
    return (double)(now - MIN(now, before)) * 1e6 / (double)interval_us;
}

static void times_add(struct histogram *times, const struct histogram *now,
                      const struct histogram *before) {
    struct histogram added = *now;
    histogram_subtract(&added, before);
    histogram_merge(times, &added);
}

static void point_add_daemon(struct host_point *point, const struct node_state *node,
                             struct daemon_rates *last, uint64_t taken_us) {
    const struct metrics_sample now = metrics_sample_of(node);
    const bool has_interval = last->taken_us != 0, is_sql = node->node.role == ROLE_SQL;
    const uint64_t interval_us = taken_us - last->taken_us;
    /* The counters of a daemon that has restarted began at 0. */
    const struct metrics_sample before = now.started_wall_us == last->sample.started_wall_us
                                             ? last->sample
                                             : (struct metrics_sample){0};
    *last = (struct daemon_rates){taken_us, NAN, now};
    if (is_sql) sum_add(&point->connections, (double)now.connection_count);
    if (now.memory_limit_bytes != 0) {
        sum_add(&point->memory_used, (double)now.memory_used_bytes);
        sum_add(&point->disk_used, (double)now.disk_used_bytes);
        sum_add(&point->backlog, (double)now.backlog_bytes);
    }
    if (!has_interval) return;
    last->cpu_percent = rate_of(now.cpu_us, before.cpu_us, interval_us) / 1e4;
    sum_add(&point->cpu_percent, last->cpu_percent);
    if (now.memory_limit_bytes != 0) {
        sum_add(&point->cache_hits, rate_of(now.hit_count, before.hit_count, interval_us));
        sum_add(&point->cache_misses, rate_of(now.miss_count, before.miss_count, interval_us));
    }
    times_add(&point->short_delays, &now.short_delays, &before.short_delays);
    times_add(&point->long_delays, &now.long_delays, &before.long_delays);
    if (!is_sql) return;
    sum_add(&point->statements, rate_of(now.statement_count, before.statement_count, interval_us));
    sum_add(&point->errors, rate_of(now.error_count, before.error_count, interval_us));
    times_add(&point->statement_times, &now.statement_times, &before.statement_times);
}

static void figure_add(struct json_builder *json, const char *key, double value) {
    if (!isnan(value)) json_add(json, key, &(struct json){.kind = JSON_DOUBLE, .d = value});
}

static void quantile_add(struct json_builder *json, const char *key, const struct histogram *times,
                         double fraction) {
    if (histogram_count(times) > 0)
        json_add_number(json, key, histogram_quantile_us(times, fraction));
}

static void host_describe(struct rates *rates, const struct status_report *report, const char *host,
                          struct json_builder *json) {
    struct host_point point = {NAN, NAN, NAN, NAN, NAN, NAN, NAN, NAN, NAN, .statement_times = {0}};
    for (const struct node_state *node = report->nodes; node < report->nodes + report->count;
         node++)
        if (node->reply != NULL && node->node.node < NODE_NUMBER_END &&
            strcmp(node->host, host) == 0 &&
            rates->daemons[node->node.node].taken_us != rates->taken_us)
            point_add_daemon(&point, node, &rates->daemons[node->node.node], rates->taken_us);
    json_add_text(json, "host", host);
    figure_add(json, "statements", point.statements);
    figure_add(json, "errors", point.errors);
    figure_add(json, "connections", point.connections);
    figure_add(json, "cpu_percent", point.cpu_percent);
    figure_add(json, "memory_used", point.memory_used);
    figure_add(json, "cache_hits", point.cache_hits);
    figure_add(json, "cache_misses", point.cache_misses);
    figure_add(json, "disk_used", point.disk_used);
    figure_add(json, "compaction_backlog", point.backlog);
    quantile_add(json, "p50_us", &point.statement_times, 0.5);
    quantile_add(json, "p99_us", &point.statement_times, 0.99);
    quantile_add(json, "short_delay_p99_us", &point.short_delays, 0.99);
    quantile_add(json, "long_delay_p99_us", &point.long_delays, 0.99);
}

/* Returns the number of different hosts. */
static uint32_t hosts_list(const struct status_report *report, const char **hosts_out) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < report->count; i++) {
        uint32_t k = 0;
        while (k < count && strcmp(hosts_out[k], report->nodes[i].host) != 0) k++;
        if (k == count) hosts_out[count++] = report->nodes[i].host;
    }
    return count;
}

void rates_add(struct rates *rates, const struct status_report *report, uint64_t taken_us,
               uint64_t wall_us, struct json_builder *samples) {
    const char *hosts[REPORT_NODES_MAX];
    const uint32_t host_count = hosts_list(report, hosts);
    const uint64_t step_s = MAX((uint32_t)STEP_S, host_count * STEP_PER_HOST_S);
    const uint64_t wait_s = rates->point_count < EARLY_COUNT ? EARLY_STEP_S : step_s;
    if (rates->point_count > 0 && taken_us < rates->taken_us + wait_s * 1000000) return;
    rates->point_count++;
    rates->taken_us = taken_us;
    for (uint32_t i = 0; i < host_count; i++) {
        struct json_builder json = json_build_object(samples->arena);
        json_add_number(&json, "time", wall_us / 1000000);
        json_add_number(&json, "gap", rates->point_count == 1 ? 1 : GAP_STEPS * step_s);
        host_describe(rates, report, hosts[i], &json);
        json_add(samples, NULL, &json.value);
    }
}

double rates_cpu_percent(const struct rates *rates, const struct node_state *node) {
    if (node->reply == NULL || node->node.node >= NODE_NUMBER_END) return NAN;
    const struct daemon_rates *last = &rates->daemons[node->node.node];
    return last->taken_us == 0 ? NAN : last->cpu_percent;
}
