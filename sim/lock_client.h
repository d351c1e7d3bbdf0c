/* sim/lock_client.h: simulated clients of GET_LOCK, and the checkers of rule X14.
 *
 * Each name guards one counter. A holder reads the counter and writes it back incremented, in two
 * autocommit statements, so only the named lock keeps other writers out.
 *
 *   (LOCK-CLIENT-1) A name has at most one holder among the SQL daemons that meta has not declared
 *       dead.
 *   (LOCK-CLIENT-2) No write comes between a holder's read and its write, not even one of an
 *       earlier holder that was declared dead.
 *   (LOCK-CLIENT-3) A session that has lost its lock runs no further statement.
 *   (LOCK-CLIENT-4) All names are free when all clients have finished.
 */
#ifndef SIM_LOCK_CLIENT_H
#define SIM_LOCK_CLIENT_H

#include "sim/sql_client.h"

#define LOCK_CLIENT_NAMES 2
#define LOCK_CLIENT_COUNT 2 /* in each SQL daemon */

struct lock_holder {
    uint32_t incarnation; /* of its SQL daemon; 0: the name has no holder */
    uint64_t connection_id;
};

struct lock_history {
    struct lock_holder holders[LOCK_CLIENT_NAMES];
    uint32_t live_incarnations[SQL_NODES_MAX]; /* as meta has last decided */
    uint32_t live_count;
    uint64_t grant_count;
    bool is_audited;
};

struct lock_client {
    struct sql_client sql_client;
    struct lock_history *history;
};

/* Overrides the pause and the turn of `options`. */
void lock_client_open(struct lock_client *client, const struct sql_client_options *options,
                      struct lock_history *history);
/* Called when meta publishes a configuration, before any node has received it. */
void lock_history_on_configuration(struct lock_history *history,
                                   const struct cluster_configuration *configuration);

#endif
