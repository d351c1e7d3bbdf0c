/* sim/operator/zones.h: a cluster of three to five hosts in three zones, with a delay between the
 * zones (E8).
 *
 * The hosts join in an order that first crowds replicas and votes into one zone, and some get their
 * label only afterwards. Each host has a SQL daemon with the clients of
 * sim/workload/nearest_client.h.
 *
 *   (SIM-ZONES-1) The replicas of each shard come to be in different zones, and so do the voters.
 *       If a zone is preferred, it gets the primary of each shard that has a replica there.
 *   (SIM-ZONES-2) When a zone loses power or is cut off, each shard fails over at most once, and
 *       the clients of the other zones commit again. The usual checkers then find any lost commit.
 *   (SIM-ZONES-3) With four or more hosts, the vote and the replicas of a dead voter move, unless
 *       repairs are suspended (E15). Clients then commit after the death of a second voter.
 */
#ifndef SIM_OPERATOR_ZONES_H
#define SIM_OPERATOR_ZONES_H

#include "sim/operator/hosts.h"

struct zones_counts {
    uint64_t lost, cut_off, nearest_reads, stale_reads, calm_reads;
};

struct sim_zones {
    struct hosts *hosts; /* NULL unless the seed has zones. */
    struct random random;
    const char *layout; /* The zone of each host, as a letter. */
    char preferred;     /* The zone that primaries prefer, or 0. */
    uint32_t replica_count, delay_us;
    struct zones_counts counts;
};

/* Changes the options of a seed so that it has the processes for its zones. */
void sim_zones_draw(struct sim_cluster_options *options);
/* Call it after hosts_open, and before the cluster starts. */
void sim_zones_open(struct sim_zones *zones, struct hosts *hosts);
/* Lets all hosts join, and waits for SIM-ZONES-1. */
void sim_zones_build(struct sim_zones *zones);
/* Measures the reads in a calm cluster, and then takes a zone away. Call it after the faults have
 * stopped. */
void sim_zones_finish(struct sim_zones *zones);

#endif
