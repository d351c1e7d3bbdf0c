/* tool/console/rates.h: the load of each host between two surveys, for the charts. */
#ifndef TOOL_CONSOLE_RATES_H
#define TOOL_CONSOLE_RATES_H

#include "tool/status/metrics/metrics.h"

/* A daemon's last sample, and its use of one processor in the interval before. */
struct daemon_rates {
    uint64_t taken_us; /* 0 if the daemon has never answered. */
    double cpu_percent;
    struct metrics_sample sample;
};

/* It must start zeroed. */
struct rates {
    uint64_t point_count, taken_us; /* The time of the last point is on the monotonic clock. */
    struct daemon_rates daemons[NODE_NUMBER_END];
};

/* Adds one object for each host to the array `samples`, with the parameters of the script
 * add_samples. It adds none if the last ones are too recent. */
void rates_add(struct rates *rates, const struct status_report *report, uint64_t taken_us,
               uint64_t wall_us, struct json_builder *samples);
/* Returns NAN if the daemon's use of the processor is not known yet. */
double rates_cpu_percent(const struct rates *rates, const struct node_state *node);

#endif
