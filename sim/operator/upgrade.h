/* sim/operator/upgrade.h: an operator who installs new and old programs and tries to finish the
 * upgrade, while the clients work and faults strike (E7). sim/checker/level_checker.h has most of
 * the checks.
 *
 *   (SIM-UPGRADE-1) After the faults have stopped and all nodes run the new program, the level can
 *       be raised.
 *   (SIM-UPGRADE-2) From then on, a node that starts with the old program stops.
 */
#ifndef SIM_OPERATOR_UPGRADE_H
#define SIM_OPERATOR_UPGRADE_H

#include "sim/cluster/sim_cluster.h"

struct upgrade_counts {
    uint64_t forward, back, early_finishes, refusals, new_requests;
};

struct upgrades {
    struct sim_cluster *sim_cluster;
    struct sim *sim;
    struct level_checker *checker;
    struct random random;
    uint64_t nonce;
    struct upgrade_counts counts;
};

/* Installs the old program everywhere. Call it before the cluster starts. */
void upgrades_open(struct upgrades *upgrades, struct sim_cluster *sim_cluster);
/* Takes a random action. Like the next function, it does nothing unless the seed has upgrades. */
void upgrades_step(struct upgrades *upgrades);
/* Completes the upgrade, and checks the result. Call it after the faults have stopped. */
void upgrades_finish(struct upgrades *upgrades);

#endif
