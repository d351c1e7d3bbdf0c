/* sim/fault/file_damage.h: scripted checks of damaged sorted files (R13). */
#ifndef SIM_FAULT_FILE_DAMAGE_H
#define SIM_FAULT_FILE_DAMAGE_H

#include "sim/cluster/sim_cluster.h"

/* All processes must be running, and the random faults must have stopped. */
void file_damage_run(struct sim_cluster *sim_cluster, uint64_t seed);

#endif
