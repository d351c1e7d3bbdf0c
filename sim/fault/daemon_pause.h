/* sim/fault/daemon_pause.h: pauses a SQL daemon until the controller declares it dead (V5). */
#ifndef SIM_FAULT_DAEMON_PAUSE_H
#define SIM_FAULT_DAEMON_PAUSE_H

#include "sim/cluster/sim_cluster.h"

/* Pauses one of two SQL daemons until it is declared dead, lets the other one work for a while, and
 * then resumes the paused one. All processes must be running. Returns whether the daemon was
 * declared dead. */
bool daemon_pause_run(struct sim_cluster *sim_cluster, struct random *random);

#endif
