/* io/host_load.h: measures how much of the time the host's processors are idle. */
#ifndef IO_HOST_LOAD_H
#define IO_HOST_LOAD_H

#include "base/check.h"

/* The kernel's clocks at the previous measurement, in seconds. It starts as all zeros. */
struct host_load {
    double up_seconds, idle_seconds;
};

/* Returns the idle share of `processor_count` processors since the previous call, from a file like
 * /proc/uptime. The result is 100 if the file is unreadable, or if that call is a second ago. */
uint32_t host_load_idle_percent(struct host_load *load, const char *uptime_path,
                                uint32_t processor_count);

#endif
