/* sim/operator/elastic.h: an operator who grows a cluster from one shard and shrinks it again,
 * while the clients work and faults strike (E3 to E6, E10).
 *
 * The operator only starts storage nodes and asks them to leave. The controller forms and dissolves
 * the node groups, and moves the buckets. A seed goes through a few sizes, and sometimes changes
 * its mind before the cluster has reached one.
 *
 *   (ELASTIC-1) The cluster reaches each size at which the operator waits. All nodes that stay are
 *       then in groups, except for fewer than one group needs, and the others have exited.
 *   (ELASTIC-2) The shards then own nearly the same number of buckets. The system shard may own
 *       none, and in a large cluster so may the other shards of its group.
 *   (ELASTIC-3) No node keeps a replica of a shard that has retired.
 *   (ELASTIC-4) Every seed creates a shard and retires one.
 *   (ELASTIC-5) When nodes die one after the other, all shards get their replicas back without a
 *       command (E15). After the nodes have returned, the cluster grows to its old size.
 */
#ifndef SIM_OPERATOR_ELASTIC_H
#define SIM_OPERATOR_ELASTIC_H

#include "sim/cluster/sim_cluster.h"

struct elastic_counts {
    uint64_t sizes, created, retired, late_outcomes;
};

struct elastic {
    struct sim_cluster *sim_cluster;
    struct sim *sim;
    struct random random;
    struct elastic_node {
        bool is_wanted;
        bool was_asked;      /* Some command has asked it to leave. */
        uint64_t restart_us; /* When to look again whether it has exited although it stays. */
    } nodes[SIM_CLUSTER_STORES_MAX];
    uint64_t nonce;
    uint64_t resize_us;  /* When to go on to the next size, even if this one is not reached. */
    uint16_t late_shard; /* The last retiring shard for which outcomes were delayed. */
    uint64_t kill_us;    /* When to restart the SQL daemons because of that, or 0. */
    struct elastic_counts counts;
};

/* Gives a seed one shard, and storage nodes that can join later. */
void elastic_draw(struct sim_cluster_options *options);
/* Keeps the later storage nodes from starting. Call it before the cluster starts. */
void elastic_open(struct elastic *elastic, struct sim_cluster *sim_cluster);
/* Repeats the operator's commands, and goes on to the next size when it is time. Returns false
 * after the last size, or if the seed is not elastic. */
bool elastic_step(struct elastic *elastic);
/* Waits for the size that is wanted, and checks it. The faults must have stopped. */
void elastic_finish(struct elastic *elastic);

#endif
