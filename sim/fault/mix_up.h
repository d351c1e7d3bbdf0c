/* sim/fault/mix_up.h: an operator's mistakes with the directories of storage nodes (N4). */
#ifndef SIM_FAULT_MIX_UP_H
#define SIM_FAULT_MIX_UP_H

#include "sim/cluster/sim_cluster.h"

struct mix_up_counts {
    uint64_t stale;        /* Old copies that were started first after a full stop. */
    uint64_t unrecognized; /* Old copies that no floor reveals. */
    uint64_t foreign;      /* Directories of another node or cluster that were started. */
};

/* Makes the mistakes that the seed has drawn. Call it after the random faults have stopped. All
 * processes are running again when it returns. */
void mix_up_run(struct sim_cluster *sim_cluster, uint64_t seed, struct mix_up_counts *counts);
/* Starts a node from an old copy that nothing reveals. The cluster may stay split, so this must
 * be the last phase of a run. */
void mix_up_run_last(struct sim_cluster *sim_cluster, uint64_t seed, struct mix_up_counts *counts);

#endif
