/* tool/members/rolling.h: `tessera restart --rolling`, which restarts all daemons of a cluster
 * while it serves. */
#ifndef TOOL_MEMBERS_ROLLING_H
#define TOOL_MEMBERS_ROLLING_H

#include "server/process/deployment.h"

enum rolling_patience {
    ROLLING_WAITS,  /* The command waits for the transactions that a restart would abort. */
    ROLLING_FORCES, /* Each daemon waits only as long as it does after SIGTERM. */
};

/* Returns the command's exit status. */
int rolling_restart(const struct deployment *deployment, enum rolling_patience patience);

/* The daemons that an upgrade restarts, by node number. */
struct rolling_choice {
    bool is_chosen[NODE_NUMBER_END];
};
/* Works like rolling_restart, but only for the daemons that `choose` marks. That function is called
 * once the cluster is healthy, and returns false after printing a message if it cannot choose. */
int rolling_upgrade(const struct deployment *deployment, enum rolling_patience patience,
                    bool (*choose)(const struct deployment *, struct rolling_choice *));

#endif
