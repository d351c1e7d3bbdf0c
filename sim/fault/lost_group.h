/* sim/fault/lost_group.h: the loss of all replicas of a node group, which is then given up
 * (R15). */
#ifndef SIM_FAULT_LOST_GROUP_H
#define SIM_FAULT_LOST_GROUP_H

#include "sim/cluster/sim_cluster.h"

/* Call it last, because it destroys rows of all workloads. */
void lost_group_run(struct sim_cluster *sim_cluster);

#endif
