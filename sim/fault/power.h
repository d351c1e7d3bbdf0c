/* sim/fault/power.h: power failures of all replicas with `replicated` durability (D5).
 *
 * Such a failure may lose acknowledged commits, so history_loss reports nothing after the first
 * one. All other checks stay in force.
 *
 *   (POWER-1) Every transaction is whole. Sums are constant, the rows of one INSERT exist together,
 *       indexes agree with their tables, and no child row is without its parent.
 *   (POWER-2) No XA PREPARE, XA COMMIT, XA ROLLBACK or DDL statement that has returned is lost.
 *   (POWER-3) The cluster recovers without an operator, and no transaction stays in doubt.
 *       That includes a replica which has left the in-sync set with commits that are then lost.
 *   (POWER-4) The power failure of one replica loses nothing, even if its primary is killed before
 *       it has left the in-sync set, and it is the first to return (R5).
 */
#ifndef SIM_FAULT_POWER_H
#define SIM_FAULT_POWER_H

#include "sim/cluster/sim_cluster.h"

/* Cuts the power while the clients work, and leaves the processes down. The failure hits all
 * processes, all storage nodes, or some of them. */
void power_fail(struct sim_cluster *sim_cluster, struct random *random);
/* May cut the power of one storage node, and restarts all that it has ended (POWER-4). Call it
 * before power_fail, while a lost commit still counts as a violation. */
void power_fail_one(struct sim_cluster *sim_cluster, struct random *random);

#endif
