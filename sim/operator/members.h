/* sim/operator/members.h: an operator who adds hosts, changes the number of replicas, and removes
 * live and dead hosts, while the clients work and faults strike (E1).
 *
 *   (MEMBERS-1) After the faults have stopped, the cluster reaches the wanted state. Each group has
 *       the wanted number of members, all are in sync, and no spare would spread them better.
 *   (MEMBERS-2) A node then holds the shards of its group and no others.
 *   (MEMBERS-3) The nodes of a host that has left are in no configuration, and exit even if they
 *       come back later.
 *   (MEMBERS-4) An order to erase that arrives late finds its node in no group (REPLICA-MOVE-2).
 *   (MEMBERS-5) A released node keeps its rows while its old group is down (REPLICA-MOVE-1).
 */
#ifndef SIM_OPERATOR_MEMBERS_H
#define SIM_OPERATOR_MEMBERS_H

#include "sim/cluster/sim_cluster.h"
#include "wire/admin_command.h"

struct members_counts {
    uint64_t added, released, erased, live_hosts_removed, dead_hosts_removed, refusals;
};

struct members {
    struct sim_cluster *sim_cluster;
    struct sim *sim;
    struct random random;
    /* Bit sets of hosts: those whose storage nodes are yet to start, those that are kept down, and
     * those that were asked to leave. */
    uint64_t unjoined, dead, asked;
    uint32_t known_count; /* The controller has listed each of the first so many hosts. */
    uint64_t nonce;
    uint32_t replicas; /* The last number of replicas that was asked for, or 0. */
    struct members_counts counts;
};

/* Keeps the later storage nodes from starting. Call it before the cluster starts. */
void members_open(struct members *members, struct sim_cluster *sim_cluster);
/* Takes a random action, or none. It does nothing unless the seed has later storage nodes. */
void members_step(struct members *members);
/* Repeats the commands until they are answered, and checks the result. Call it after the faults
 * have stopped. */
void members_finish(struct members *members);

/* ---- Steps for sim/operator/planned.h ---- */

void members_start_all(struct members *members);
/* Repeats a command for the host or with the `number` until it is answered. Returns whether it was
 * accepted. */
bool members_command(struct members *members, enum admin_command command, uint32_t number);
/* Returns whether the cluster is in the wanted state (MEMBERS-1 to MEMBERS-3). */
bool members_are_settled(const struct members *members);

#endif
