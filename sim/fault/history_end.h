/* sim/fault/history_end.h: erases the history of a cluster whose clients have finished. */
#ifndef SIM_FAULT_HISTORY_END_H
#define SIM_FAULT_HISTORY_END_H

#include "sim/cluster/sim_cluster.h"

/* Removes all restore points, and waits until the dictionary lists no drop. Reports a violation if
 * a dropped table or column stays (H5). */
void history_end_run(struct sim_cluster *sim_cluster);

#endif
