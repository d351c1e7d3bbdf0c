/* tool/console/history.h: the last hour of the cluster's load, for the charts of the Health page.
 */
#ifndef TOOL_CONSOLE_HISTORY_H
#define TOOL_CONSOLE_HISTORY_H

#include "tool/status/metrics/metrics.h"

#define HISTORY_SPAN_US UINT64_C(3600000000)
#define HISTORY_STEP_US UINT64_C(5000000)
/* The first points may follow each other sooner, so that a new console soon has charts. */
#define HISTORY_EARLY_STEP_US UINT64_C(1000000)
enum {
    HISTORY_EARLY_COUNT = 10,
    HISTORY_POINTS_MAX = HISTORY_SPAN_US / HISTORY_STEP_US + HISTORY_EARLY_COUNT,
};

enum history_series {
    HISTORY_STATEMENTS,
    HISTORY_ERRORS,
    HISTORY_P50_US,
    HISTORY_P99_US,
    HISTORY_SHORT_DELAY_P50_US,
    HISTORY_SHORT_DELAY_P99_US,
    HISTORY_LONG_DELAY_P50_US,
    HISTORY_LONG_DELAY_P99_US,
    HISTORY_CONNECTIONS,
    HISTORY_MEMORY_USED,
    HISTORY_MEMORY_BYTES,
    HISTORY_CACHE_HITS,
    HISTORY_CACHE_MISSES,
    HISTORY_DISK_USED,
    HISTORY_COMPACTION_BACKLOG,
    HISTORY_CPU_PERCENT,
    HISTORY_SERIES_COUNT,
};

struct history_point {
    uint64_t taken_us;                   /* On the monotonic clock. */
    double values[HISTORY_SERIES_COUNT]; /* NAN if no daemon has told the value. */
};

/* A daemon's last sample, and its use of one processor in the interval before. */
struct history_node {
    uint64_t taken_us; /* 0 if the daemon has never answered. */
    double cpu_percent;
    struct metrics_sample sample;
};

/* It must start zeroed. */
struct chart_history {
    uint64_t point_count; /* The number of points ever added. */
    struct history_point points[HISTORY_POINTS_MAX];
    struct history_node nodes[NODE_NUMBER_END];
};

/* Adds a point for a survey, unless the last one is too recent. */
void history_add(struct chart_history *history, const struct status_report *report,
                 uint64_t taken_us);
/* Returns NAN if the daemon's use of the processor is not known yet. */
double history_cpu_percent(const struct chart_history *history, const struct node_state *node);
/* Returns an object with the array time_ms, and an array of the same length for each series. */
struct json_builder history_describe(const struct chart_history *history, uint64_t now_us,
                                     uint64_t wall_us, struct arena *arena);

#endif
