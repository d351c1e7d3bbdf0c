/* sim/operator/hosts.h: an operator who grows a cluster from one host with tokens, and replaces
 * hosts that vote, while faults strike (N4d, E1). Replies get lost, and the leading controller dies
 * while it decides a command. sim/cluster/host_model.h runs the hosts, and has further checks.
 *
 *   (SIM-HOSTS-1) A host that repeats its request gets the record that it already has (HOSTS-1).
 *   (SIM-HOSTS-2) An expired token admits no host, and neither does one that a removed host has
 *       known (HOSTS-4). A removed host is refused even with a valid token, and so are its
 *       commands.
 *   (SIM-HOSTS-3) After the faults have stopped, the hosts that were to leave are removed. The
 *       configuration lists just the nodes of the others, and all are live and in sync.
 *   (SIM-HOSTS-4) Any host that votes can be replaced, also the first and the leading one. Its
 *       controller stops if it comes back and reads the placement (HOSTS-5).
 *   (SIM-HOSTS-5) No controller number stays free while a running host has none (N3b).
 *   (SIM-HOSTS-6) When no unused storage node number is left, a new host runs with that of a
 *       removed one (HOSTS-3, HOSTS-6).
 *   (SIM-HOSTS-7) A host that returns with a new key and empty disks is rebuilt in place, unless
 *       the old one still runs or has the last copy of a shard (N8a).
 */
#ifndef SIM_OPERATOR_HOSTS_H
#define SIM_OPERATOR_HOSTS_H

#include "sim/cluster/host_model.h"

struct hosts_counts {
    uint64_t joined, repeated_joins, strangers, removed, voters_replaced, command_crashes;
    uint64_t reused_numbers, rebuilt;
};

struct hosts {
    struct host_model model;
    struct random random;
    bool is_founded;             /* The cluster has acknowledged the record of its first host. */
    bool has_faults;             /* Commands are disturbed on purpose. */
    uint64_t nonce;              /* The nonce of the last command. */
    uint64_t token;              /* The newest token that the cluster has acknowledged, or 0. */
    uint32_t unused_store_count; /* The storage nodes that no host has asked for yet. */
    struct hosts_counts counts;
};

/* Call it before the cluster starts. It and hosts_step do nothing unless the seed has host records.
 */
void hosts_open(struct hosts *hosts, struct sim_cluster *sim_cluster);
/* Takes a few random actions. Call it between the other random faults. */
void hosts_step(struct hosts *hosts);
/* Completes the commands, and runs the scripted checks. Call it after the faults have stopped. */
void hosts_finish(struct hosts *hosts);

/* These repeat a command until it is answered, for the worlds that direct the hosts themselves. */
void hosts_found(struct hosts *hosts);
void hosts_join(struct hosts *hosts, struct model_host *host);
/* Reports a violation if the controller refuses the command. */
void hosts_command(struct hosts *hosts, const struct admin *command);

#endif
