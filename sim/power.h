/* sim/power.h: power failures of all replicas with `replicated` durability (D5).
 *
 * Such a failure may lose acknowledged commits, so history_loss reports nothing after the first
 * one. All other checks stay in force.
 *
 *   (POWER-1) Every transaction is whole. Sums are constant, the rows of one INSERT exist together,
 *       indexes agree with their tables, and no child row is without its parent.
 *   (POWER-2) No XA PREPARE, XA COMMIT, XA ROLLBACK or DDL statement that has returned is lost.
 *   (POWER-3) The cluster recovers without an operator, and no transaction stays in doubt.
 *       The exception is a replica that has left the in-sync set just before (check_stop).
 */
#ifndef SIM_POWER_H
#define SIM_POWER_H

#include "sim/sim_cluster.h"

/* Cuts the power while the clients work, and leaves the processes down. The failure hits all
 * processes, all storage nodes, or some of them. */
void power_fail(struct sim_cluster *sim_cluster, struct random *random);

#endif
