/* sim/fault/disaster.h: the loss of the placement or of a replica, and the recovery from it
 * (R9). */
#ifndef SIM_FAULT_DISASTER_H
#define SIM_FAULT_DISASTER_H

#include "sim/cluster/sim_cluster.h"

struct disaster_counts {
    uint64_t recovered; /* Placements that were rebuilt. */
    uint64_t without;   /* Those among them that had to do without a storage node. */
};

/* Causes one disaster. Call it after the random faults have stopped. All processes
 * are running again when it returns. */
void disaster_run(struct sim_cluster *sim_cluster, uint64_t seed, struct disaster_counts *counts);
/* Stops all processes, and recovers without this storage node although that loses commits. Returns
 * false if the controller does not carry out such a plan. */
bool disaster_recover_without(struct sim_cluster *sim_cluster, uint32_t store);

#endif
