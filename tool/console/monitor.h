/* tool/console/monitor.h: the console's view of the daemons, which needs no SQL. */
#ifndef TOOL_CONSOLE_MONITOR_H
#define TOOL_CONSOLE_MONITOR_H

#include "tool/console/exchange.h"
#include "tool/console/recorder.h"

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
    struct history_recorder recorder;
};

/* The monitor must be zeroed, and the deployment must outlive it. */
void monitor_open(struct monitor *monitor, struct loop *loop, const struct deployment *deployment);
/* Starts the survey for the history when it is due. Call it about once a second. */
void monitor_tick(struct monitor *monitor);
/* Records the statements that the daemons have not handed over yet, and waits briefly for that. */
void monitor_finish(struct monitor *monitor, struct loop *loop);
/* Calls `reply` once surveyor->survey is fresh. If that takes too long, `reply` finds an older
 * survey there, or NULL. */
void surveyor_await(struct surveyor *surveyor, struct exchange *exchange,
                    void (*reply)(struct exchange *exchange));
/* Calls `reply` once the console has recorded its first survey, or that has taken too long. */
void monitor_await_history(struct monitor *monitor, struct exchange *exchange,
                           void (*reply)(struct exchange *exchange));

#endif
