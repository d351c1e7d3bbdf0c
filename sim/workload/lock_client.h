/* sim/workload/lock_client.h: simulated clients of GET_LOCK, which check rule X14.
 *
 * Each lock name guards some counters. The holder reads a counter and writes it back incremented,
 * in two autocommit statements, so only the named lock keeps other writers out.
 *
 *   (LOCK-CLIENT-1) A name has at most one holder among the SQL daemons that the controller has not
 *       declared dead.
 *   (LOCK-CLIENT-2) No other write comes between a holder's read and its write, not even a write by
 *       an earlier holder that was declared dead.
 *   (LOCK-CLIENT-3) A session that has lost its lock runs no further statement.
 *   (LOCK-CLIENT-4) All names are free when all clients have finished.
 */
#ifndef SIM_WORKLOAD_LOCK_CLIENT_H
#define SIM_WORKLOAD_LOCK_CLIENT_H

#include "sim/workload/sql_client.h"

struct cluster_configuration;

#define LOCK_CLIENT_NAMES 2
#define LOCK_CLIENT_COUNT 2 /* clients in each SQL daemon */

struct lock_holder {
    /* The registration number (incarnation) of the holder's SQL daemon, or 0 if the lock is free.
     */
    uint32_t incarnation;
    uint64_t connection_id;
};

struct lock_history {
    struct lock_holder holders[LOCK_CLIENT_NAMES];
    /* The SQL daemons that are alive in the controller's latest configuration. */
    uint32_t live_incarnations[SQL_NODES_MAX];
    uint32_t live_count;
    uint64_t grant_count;
    bool is_audited;
};

struct lock_client {
    struct sql_client sql_client;
    struct lock_history *history;
};

/* Starts a client of named locks. It overrides `pause_us_max` and `turn` in `options`. */
void lock_client_open(struct lock_client *client, const struct sql_client_options *options,
                      struct lock_history *history);
/* Records which SQL daemons are alive. Call it when the controller publishes a configuration,
 * before any node has received it. */
void lock_history_on_configuration(struct lock_history *history,
                                   const struct cluster_configuration *configuration);

#endif
