/* sim/daemon_pause.h: pauses of a SQL daemon that last until meta has declared it dead (V5). */
#ifndef SIM_DAEMON_PAUSE_H
#define SIM_DAEMON_PAUSE_H

#include "sim/sim_cluster.h"

/* Pauses one of two SQL daemons, lets the other one work for a while after the verdict, and resumes
 * it. All processes must be running. Returns whether the daemon was declared dead. */
bool daemon_pause_run(struct sim_cluster *sim_cluster, struct random *random);

#endif
