/* sim/link_cut.h: cuts of single network links that last while other faults come and go.
 *
 * A cut link drops messages silently in both directions, and its connection stays open. The two
 * processes still reach all others, so they can disagree for seconds about who leads a shard or
 * whether a SQL daemon is alive.
 */
#ifndef SIM_LINK_CUT_H
#define SIM_LINK_CUT_H

#include "sim/sim_cluster.h"

struct link_cuts {
    struct sim_cluster *sim_cluster;
    struct random random;
    uint64_t heal_at_us[SIM_PROCESSES_MAX][SIM_PROCESSES_MAX]; /* lower process first; 0: not cut */
    uint64_t count;                                            /* of links that were cut */
};

void link_cuts_open(struct link_cuts *cuts, struct sim_cluster *sim_cluster);
/* Runs the combinations of cuts that endanger XA and named locks, which takes some seconds. The
 * cluster should be healthy, because other faults would only stop the clients. */
void link_cuts_begin(struct link_cuts *cuts);
/* Heals the links whose time is over, and may cut another one. */
void link_cuts_step(struct link_cuts *cuts);
void link_cuts_heal_all(struct link_cuts *cuts);

#endif
