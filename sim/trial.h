/* sim/trial.h: what happens to a whole cluster at once, after the faults that happen by chance.
 */
#ifndef SIM_TRIAL_H
#define SIM_TRIAL_H

#include "sim/sim_cluster.h"

struct trial_counts {
    uint64_t alone,
        undecided;  /* groups that came back alone; transactions whose outcome they lacked */
    uint64_t empty; /* members with a new disk that were back first */
    uint64_t hosts; /* lost with their disks */
};

/* Everything runs and no fault is left. The seed decides whether anything is tried, and what. */
void trial_run(struct sim_cluster *sim_cluster, uint64_t seed, struct trial_counts *counts);
/* After the audit (TRIAL-3). */
void trial_end(struct sim_cluster *sim_cluster);

#endif
