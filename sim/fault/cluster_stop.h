/* sim/fault/cluster_stop.h: the orderly stop of all hosts, and a start without one of them
 * (E16). */
#ifndef SIM_FAULT_CLUSTER_STOP_H
#define SIM_FAULT_CLUSTER_STOP_H

#include "sim/cluster/sim_cluster.h"

/* Call it after the random faults have stopped. All processes run again when it returns. */
void cluster_stop_run(struct sim_cluster *sim_cluster);

#endif
