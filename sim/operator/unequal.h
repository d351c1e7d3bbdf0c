/* sim/operator/unequal.h: a cluster that grows from one host to three or four of different sizes
 * while faults strike, and whose reported fault tolerance is put to the test (E14). Some seeds then
 * add a third replica. The first two hosts run the SQL daemons.
 *
 *   (UNEQUAL-1) When a host stops that the leader's status does not call indispensable, every shard
 *       gets a running primary, and clients commit. No other process is started meanwhile.
 *   (UNEQUAL-2) After the faults, the replicas of each shard come to be on different hosts, in as
 *       many groups as the hosts allow. The status then says that any host may fail.
 */
#ifndef SIM_OPERATOR_UNEQUAL_H
#define SIM_OPERATOR_UNEQUAL_H

#include "sim/operator/hosts.h"

struct unequal_counts {
    uint64_t stopped, spared;
};

struct unequal {
    struct hosts *hosts;
    struct random random;
    const struct unequal_layout *layout;
    uint32_t step_count;
    struct unequal_counts counts;
};

/* Changes the options of a seed so that it has the processes for its hosts. */
void unequal_draw(struct sim_cluster_options *options);
/* Call it after hosts_open, and before the cluster starts. */
void unequal_open(struct unequal *unequal, struct hosts *hosts);
/* Gives the next command, or lets the controller work. Returns false after the last step. */
bool unequal_step(struct unequal *unequal);
/* Checks UNEQUAL-1 for a random host, and starts it again. */
void unequal_stop_host(struct unequal *unequal);
/* Checks UNEQUAL-2. Call it after the faults have stopped. */
void unequal_finish(struct unequal *unequal);

#endif
