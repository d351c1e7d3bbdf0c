/* tool/console/monitor.h: the console's view of the daemons, which needs no SQL. */
#ifndef TOOL_CONSOLE_MONITOR_H
#define TOOL_CONSOLE_MONITOR_H

#include "tool/console/exchange.h"
#include "tool/console/history.h"
#include "tool/console/journal.h"

/* Surveys either this host or the whole cluster, one survey at a time. */
struct surveyor {
    struct monitor *monitor;
    struct worker *worker;
    struct console_survey *survey; /* The last one that has ended, or NULL. */
    bool is_running;
    struct list waiting; /* The exchanges that wait for the running survey. */
};

struct monitor {
    const struct deployment *deployment;
    uint64_t opened_us;
    struct surveyor host, cluster;
    struct chart_history history;
    struct journal journal;
};

/* The monitor must be zeroed, and the deployment must outlive it. */
void monitor_open(struct monitor *monitor, struct loop *loop, const struct deployment *deployment);
/* Starts the survey for the history when it is due. Call it about once a second. */
void monitor_tick(struct monitor *monitor);
/* Calls `reply` once surveyor->survey is fresh. If that takes too long, `reply` finds an older
 * survey there, or NULL. */
void surveyor_await(struct surveyor *surveyor, struct exchange *exchange,
                    void (*reply)(struct exchange *exchange));

#endif
