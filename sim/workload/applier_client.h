/* sim/workload/applier_client.h: a replication channel that follows a model, and its readers (A1).
 *
 * Each SQL daemon runs the channel as a real one does. It also has a client that starts and stops
 * the channel, and reads its tables.
 *
 *   (APPLIER-CLIENT-1) Every snapshot has the rows of a prefix of the source's transactions, each
 *       once, and gtid_executed at that snapshot names the same prefix.
 *   (APPLIER-CLIENT-2) The channel never ends with an error. It would if a DDL statement or a row
 *       change were repeated or left out.
 *   (APPLIER-CLIENT-3) No client finds the table of a CREATE TABLE .. SELECT that fails (A4). */
#ifndef SIM_WORKLOAD_APPLIER_CLIENT_H
#define SIM_WORKLOAD_APPLIER_CLIENT_H

#include "sim/workload/source_model.h"
#include "sim/workload/sql_client.h"

/* A run that was stopped may still be ending when the next one begins. */
#define APPLIER_RUN_COUNT 3

struct applier_run {
    struct sql_client task;
    struct sql_channel *channel; /* NULL while the task is free. */
    struct source_model source;
};

struct applier_client {
    bool is_by_position; /* The caller sets this first if the source has no GTIDs. */
    struct sql_client reader, supervisor;
    struct applier_run runs[APPLIER_RUN_COUNT];
};
#define APPLIER_TASK_COUNT (2 + APPLIER_RUN_COUNT)

/* Starts the fibers, and lists them in `tasks_out`. They use as many connection ids. */
void applier_client_open(struct applier_client *client, const struct sql_client_options *options,
                         struct sql_client *tasks_out[APPLIER_TASK_COUNT]);
/* Ends the daemon's runs unless the workload is busy, so that the cluster can come to rest. */
void applier_client_follow_phase(struct applier_client *client);

#endif
