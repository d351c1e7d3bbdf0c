/* sim/fault/slow_disk.h: scripted checks of slow nodes (R14). Either their syncs are slow, or
 * their processes are paused most of the time, as under a CPU limit.
 *
 *   (SLOW-DISK-1) While all nodes are slow alike, none is marked as slow.
 *   (SLOW-DISK-2) A node that alone is slow is marked, and loses its primaries. It leaves the
 *       in-sync sets if two replicas remain on different hosts, and never if only one would. The
 *       nodes that wait for it are not marked.
 *   (SLOW-DISK-3) When it is fast again, the node gets back in sync, even in an idle cluster.
 *   (SLOW-DISK-4) A node whose disk stays stalled is marked too, so that it can be replaced.
 */
#ifndef SIM_FAULT_SLOW_DISK_H
#define SIM_FAULT_SLOW_DISK_H

#include "sim/cluster/sim_cluster.h"

/* Call it after the random faults have stopped. All nodes are fast again when it returns. */
void slow_disk_run(struct sim_cluster *sim_cluster, uint64_t seed);

#endif
