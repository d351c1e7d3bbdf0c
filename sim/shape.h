/* sim/shape.h: what the cluster of a seed looks like, who its clients are, and how large things
 * get.
 */
#ifndef SIM_SHAPE_H
#define SIM_SHAPE_H

#include "sim/sim_cluster.h"

enum world {
    WORLD_NARROW, /* small rows, memory without an end */
    /* sizes up to the limits, which are scaled down; memory, disks and tables that run out */
    WORLD_WIDE,
    /* Narrow, but every seed has the clients that only some seeds of the narrow world have. */
    WORLD_XA,
    WORLD_NAMED_LOCKS,
    WORLD_LOCK_ORDER,
};

/* All but the seed and the planted fault. */
struct sim_cluster_options shape_of(struct random *random, enum world world);

#endif
