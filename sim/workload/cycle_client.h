/* sim/workload/cycle_client.h: SQL clients that form deadlocks through metadata locks (X10).
 *
 * Each client repeats one of three actions at random. None of the waits has a timeout. When three
 * clients run the three actions at once, each waits for the next through another kind of lock:
 *
 *     change  holds the named lock, and alters the table `shape`
 *     update  has read `shape` in its transaction, and updates the row of `latch`
 *     name    has updated the row of `latch`, and requests the named lock
 *
 *   (CYCLE-CLIENT-1) Every action ends. The simulator's check of progress reports a deadlock that
 *       was not detected (RUN-1).
 *   (CYCLE-CLIENT-2) GET_LOCK is a deadlock's victim only if a change and a write to `latch` were
 *       both running during its wait. Without them, no cycle can exist.
 */
#ifndef SIM_WORKLOAD_CYCLE_CLIENT_H
#define SIM_WORKLOAD_CYCLE_CLIENT_H

#include "sim/workload/sql_client.h"

#define CYCLE_CLIENT_COUNT 2 /* The number of these clients on each SQL daemon. */

/* Counts the statements of one kind. A statement of a daemon that has crashed never ends. */
struct cycle_statements {
    uint64_t begun_count, ended_count;
};

struct cycle_history {
    struct cycle_statements changes, updates;
};

struct cycle_client {
    struct sql_client sql_client;
    struct cycle_history *history;
};

void cycle_client_open(struct cycle_client *client, const struct sql_client_options *options,
                       struct cycle_history *history);

#endif
