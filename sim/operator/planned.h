/* sim/operator/planned.h: an operator who makes only planned changes, while the clients work (E1,
 * E2).
 *
 * The changes are rolling restarts of storage nodes, controllers and SQL daemons, new numbers of
 * replicas, and the departure of a host. Some begin while the controllers or their store elect a
 * leader, and some while a transaction with an old snapshot stays open. Nothing fails.
 *
 *   (PLANNED-1) No client sees an abort, an unknown outcome, an ended snapshot or unavailable data.
 *   (PLANNED-2) No transaction or schema change that needs no other client's lock takes more than
 *       100 ms of simulated time.
 *   (PLANNED-3) Each change finishes.
 */
#ifndef SIM_OPERATOR_PLANNED_H
#define SIM_OPERATOR_PLANNED_H

#include "sim/operator/members.h"

struct planned_counts {
    uint64_t changes, long_transactions;
};

/* Gives a seed four hosts, three controllers, and no random faults. */
void planned_draw(struct sim_cluster_options *options);
/* Makes a few changes. The cluster must have made its first commits. */
void planned_run(struct members *members, struct planned_counts *counts);

#endif
