/* sim/seed_options.h: derives the topology, workloads, limits and fault rates of a run from its
 * seed. */
#ifndef SIM_SEED_OPTIONS_H
#define SIM_SEED_OPTIONS_H

#include "sim/sim_cluster.h"

/* A family of configurations, which the option --world selects. */
enum scenario {
    SCENARIO_NARROW, /* Rows are small, and memory does not run out. */
    /* Rows and transactions reach the scaled-down limits, and memory and table slots run out. */
    SCENARIO_WIDE,
    /* These are like SCENARIO_NARROW, but every seed runs the named workload. */
    SCENARIO_XA,
    SCENARIO_NAMED_LOCKS,
    SCENARIO_LOCK_ORDER,
    SCENARIO_COLUMNS,
    SCENARIO_MIGRATIONS,
    SCENARIO_REBUILD,
    SCENARIO_ROUTING, /* Like SCENARIO_LOCK_ORDER, but the table has short runs of ids (K2). */
    SCENARIO_LOOKUPS,
    SCENARIO_CACHED,
    SCENARIO_MONITOR,
    SCENARIO_REPLICATED,
    SCENARIO_EXPIRY,
    SCENARIO_KEYS,
    SCENARIO_APPLIER,
    SCENARIO_BACKUPS,
    SCENARIO_PARTITIONS,  /* Every seed with several hosts runs a fault of sim/partition.h. */
    SCENARIO_CONTROLLERS, /* Like SCENARIO_NARROW, but every seed has three controllers. */
    SCENARIO_DISKS,       /* Like SCENARIO_NARROW, but every seed runs sim/disk_trouble.c. */
    SCENARIO_RESTARTS,    /* Like SCENARIO_NARROW, but every seed runs sim/restart.c. */
    SCENARIO_UPGRADES,    /* Like SCENARIO_NARROW, but every seed runs sim/upgrade.c. */
    SCENARIO_MEMBERS,     /* Hosts join and leave, and the number of replicas changes. */
    SCENARIO_HOSTS,       /* Hosts join with tokens, and voters are replaced (sim/hosts.h). */
    SCENARIO_PLANNED,     /* There are no faults, but planned changes (sim/planned.h). */
    SCENARIO_BUCKETS,     /* Buckets move among the shards (sim/buckets.h). */
    SCENARIO_ELASTIC,     /* The cluster grows from one shard, and shrinks (sim/elastic.h). */
    SCENARIO_ZONES,       /* Three zones with a delay between them (sim/zones.h). */
    SCENARIO_LARGE,       /* Like SCENARIO_ELASTIC, with 144 storage nodes. */
    SCENARIO_BINLOG,      /* Stream nodes follow one of the other worlds (sim/binlog.h). */
    SCENARIO_POWER,       /* All replicas lose power with `replicated` durability (sim/power.h). */
};

/* Draws all options of a simulated cluster, except for the seed and the deliberate bug that --fault
 * enables. */
struct sim_cluster_options seed_options_draw(struct random *random, enum scenario scenario);

#endif
