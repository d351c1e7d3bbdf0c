/* sim/fault/disk_trouble.h: scripted checks of full and stalled disks (D6, R10). */
#ifndef SIM_FAULT_DISK_TROUBLE_H
#define SIM_FAULT_DISK_TROUBLE_H

#include "sim/cluster/sim_cluster.h"

/* Runs one of the checks. Call it after the random
 * faults have stopped. All disks work again when it returns. */
void disk_trouble_run(struct sim_cluster *sim_cluster, uint64_t seed);

#endif
