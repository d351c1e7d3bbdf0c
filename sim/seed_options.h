/* sim/seed_options.h: derives the topology, workloads, limits and fault rates of a run from its
 * seed. */
#ifndef SIM_SEED_OPTIONS_H
#define SIM_SEED_OPTIONS_H

#include "sim/cluster/sim_cluster.h"

/* Draws all options of a simulated cluster. The pins must be valid
 * (sim/core/feature.h). */
struct sim_cluster_options seed_options_draw(uint64_t seed, const char *pins);

#endif
