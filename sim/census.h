/* sim/census.h: counts the messages of a small and of a large cluster, and compares them (N6).
 *
 * Each cluster has as many SQL daemons as storage nodes, two replicas, one shard for each storage
 * node, and no faults. Every SQL daemon runs the same light load of reads and inserts by key.
 *
 *   (CENSUS-1) An idle node of the large cluster sends at most CENSUS_FACTOR_MAX times as many
 *       messages as one of the small cluster. That holds for the average over all nodes, and for
 *       the busiest node other than the controller, which has to watch all the others.
 *   (CENSUS-2) The same factor bounds the messages of all nodes for each transaction.
 *   (CENSUS-3) It also bounds the low watermarks and horizons that the busiest sender sends in a
 *       second, which are the periodic messages of a cluster under load.
 */
#ifndef SIM_CENSUS_H
#define SIM_CENSUS_H

#include "sim/cluster/sim_cluster.h"

#define CENSUS_SMALL      8
#define CENSUS_FACTOR_MAX 2

/* Simulates CENSUS_SMALL and `store_count` storage nodes, and prints the counts to stdout. Returns
 * whether the bounds hold, and no checker has found a violation. */
bool census_run(uint64_t seed, uint16_t store_count);

#endif
