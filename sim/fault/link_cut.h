/* sim/fault/link_cut.h: partial network partitions, which last while other faults come and go.
 *
 * A cut link drops messages silently in both directions, and its connection stays open. The two
 * processes still reach all others, so they can disagree for seconds about which node is the
 * primary of a shard, or about whether a SQL daemon is alive.
 */
#ifndef SIM_FAULT_LINK_CUT_H
#define SIM_FAULT_LINK_CUT_H

#include "sim/cluster/sim_cluster.h"

struct link_cuts {
    struct sim_cluster *sim_cluster;
    struct random random;
    /* The time at which each link heals, or 0 if it is not cut. The lower process number is the
     * first index. */
    uint64_t heal_at_us[SIM_FEW_PROCESSES_MAX][SIM_FEW_PROCESSES_MAX];
    uint64_t count; /* The number of cuts so far. */
};

void link_cuts_open(struct link_cuts *cuts, struct sim_cluster *sim_cluster);
/* Runs scripted network partitions that are likely to expose bugs in leases, XA and named locks,
 * which takes some seconds. The cluster should be healthy, because other faults would only stop the
 * clients. */
void link_cuts_begin(struct link_cuts *cuts);
/* Heals the network links whose time of being cut is over, and may cut another link. */
void link_cuts_step(struct link_cuts *cuts);
void link_cuts_heal_all(struct link_cuts *cuts);

#endif
