/* sim/fault/outage.h: scripted outages that check recovery, after the random faults have
 * stopped. */
#ifndef SIM_FAULT_OUTAGE_H
#define SIM_FAULT_OUTAGE_H

#include "sim/cluster/sim_cluster.h"

struct outage_counts {
    uint64_t alone,
        /* `alone` counts the tests in which one group of storage nodes restarted while the other
         * group stayed down. `undecided` counts the prepared transactions whose outcome the
         * restarted group could not know. */
        undecided;
    uint64_t empty; /* Outages after which a replica with an empty disk was the first to restart. */
    uint64_t hosts; /* Hosts that were lost together with their disks. */
};

/* Runs one of the outages, or none, as the seed decides. All processes must be running, and the
 * random faults must have stopped. */
void outage_run(struct sim_cluster *sim_cluster, uint64_t seed, struct outage_counts *counts);
/* Checks that all replicas get back in sync (OUTAGE-3). Call it at the end of a run, after the
 * clients have verified all data. */
void outage_check_resync(struct sim_cluster *sim_cluster);
/* Runs until all replicas are in sync. Returns false if that takes more than a few seconds. */
bool outage_await_in_sync(struct sim_cluster *sim_cluster);

/* ---- Steps that other scripted faults share ---- */

void outage_wait(struct sim_cluster *sim_cluster, uint64_t us);
/* Returns whether all storage nodes run and are in sync. */
bool outage_is_in_sync(struct sim_cluster *sim_cluster);
/* Returns whether the process stops within `us`. */
bool outage_await_stop(struct sim_cluster *sim_cluster, uint32_t process, uint64_t us);
/* Kills these processes at one instant, so that no replica leaves an in-sync set. */
void outage_kill_controller_and_stores(struct sim_cluster *sim_cluster);
void outage_start_all(struct sim_cluster *sim_cluster);
/* Repeats a command of the tool until it succeeds. Returns false if that takes more than `us`. */
bool outage_command(struct sim_cluster *sim_cluster, struct admin command, uint64_t us);

#endif
