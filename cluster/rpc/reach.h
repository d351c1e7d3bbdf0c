/* cluster/rpc/reach.h: what a SQL daemon does when it cannot reach other nodes (N5).
 *
 * A shard is blocked if its primary is unreachable. It is also blocked if a backup and the
 * controller are both unreachable, because its commits then wait for a removal that cannot happen.
 *
 *   (REACH-1) The RPCs to a shard that has been blocked for REQUEST_TIMEOUT_US are lost, and so are
 *       those to a controller that has sent no heartbeat for that long. A request to a healthy node
 *       has no such deadline, because it may wait for a lock.
 *   (REACH-2) A daemon without a controller sends heartbeats to the system shard's replicas. If it
 *       was declared dead, they send the configuration that says so before their answer.
 *   (REACH-3) A daemon without a controller is cut off if it was declared dead, or if the system
 *       shard is blocked. Otherwise no schema change can have passed it (V5), and it keeps serving.
 *       It stays cut off until the controller or the system shard's primary has answered, because
 *       it may have been declared dead meanwhile.
 *   (REACH-4) Time is counted in ticks that this daemon has executed. There are none while all
 *       nodes are reachable and no request waits for the controller.
 */
#ifndef CLUSTER_RPC_REACH_H
#define CLUSTER_RPC_REACH_H

#include "wire/message.h"
#include "wire/unreached.h"

struct cluster;

struct reach {
    struct unreached_tracker unreached;
    uint64_t tick_us;          /* UINT64_MAX if no tick is due. */
    uint64_t cut_off_since_us; /* UINT64_MAX unless the daemon is cut off. */
    /* For how long the controller has had no connection, and has sent no heartbeat. */
    uint8_t closed_ticks, mute_ticks;
    /* The controller has not confirmed the registration since its connection has opened. */
    bool awaits_registration;
    /* The system shard's primary has answered no heartbeat since the shard was last blocked. */
    bool awaits_heartbeat;
    uint8_t blocked_ticks[SHARDS_TOTAL_MAX + 1];
};

void reach_open(struct reach *reach, uint16_t own_node);
/* Call these after the routing table has been updated. */
void reach_on_peer(struct cluster *cluster, const struct peer *peer);
void reach_on_configuration(struct cluster *cluster);
/* Call it when the leading controller has changed or resigned. */
void reach_on_leader(struct cluster *cluster);
void reach_on_heartbeat(struct cluster *cluster, uint16_t node);
/* Schedules a tick, which watches the controller while a request waits for it. */
void reach_watch(struct cluster *cluster);
static inline uint64_t reach_due_us(const struct reach *reach) {
    return MIN(reach->tick_us, reach->unreached.tick_us);
}
void reach_on_deadline(struct cluster *cluster);
bool reach_is_blocked(const struct cluster *cluster, uint16_t shard);
/* Returns whether the shard has been blocked for as long as a request waits (REACH-1). */
bool reach_has_timed_out(const struct cluster *cluster, uint16_t shard);
/* Returns whether a request must not even be sent. A write to a shard that has long been blocked
 * could only end with an unknown outcome, whereas an unsent one fails with a clear error. */
bool reach_withholds(const struct cluster *cluster, enum message_kind kind, uint16_t shard);
bool reach_is_controller_mute(const struct reach *reach);
/* Returns when to give up a request that has found no primary since `since_us`. A daemon that has
 * long been cut off does not make each new statement wait again. */
uint64_t reach_give_up_us(const struct cluster *cluster, uint64_t since_us);

#endif
