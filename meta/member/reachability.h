/* meta/member/reachability.h: what the controller knows about partial partitions (N5).
 *
 * A storage node may answer the controller while other nodes cannot reach it. Those nodes report it
 * (wire/unreached.h), and placement.c moves its primaries to replicas that are easier to reach.
 *
 *   (REACHABILITY-1) A node's isolation is the number of hosts that report it. A node that is cut
 *       off from the system shard's primary ranks below all others, because it cannot get commit
 *       timestamps (T4). Both sides of a partition therefore do not keep primaries.
 *   (REACHABILITY-2) A primary moves only to a strictly less isolated replica, and only after the
 *       reports have had time to arrive from all sides. The moves end, because the reports do not
 *       depend on where the primaries are.
 *   (REACHABILITY-3) Balancing avoids a node until it has not been reported for 30 seconds, so a
 *       link that comes and goes does not move primaries back and forth.
 *   (REACHABILITY-4) A primary misses its backup sooner than their connection closes. While both
 *       answer the controller, the removal of the last backup on another host waits for the
 *       reports, because the primary may be the isolated one and would have no successor.
 */
#ifndef META_MEMBER_REACHABILITY_H
#define META_MEMBER_REACHABILITY_H

#include "meta/state/state.h"
#include "wire/message.h"

struct controller;

/* The part of struct member that reachability.c owns. */
struct member_reach {
    /* The storage nodes that this node has reported, as a bit set, and when that report expires. */
    uint64_t unreached[(NODES_MAX + 63) / 64];
    uint64_t report_until_us;
    uint32_t report_incarnation;
    /* Until when balancing avoids this incarnation of the node (REACHABILITY-3). */
    uint32_t avoided_incarnation;
    uint64_t avoided_until_us;
    /* The first and the last of a series of SUSPECT messages about this node (REACHABILITY-4). */
    uint64_t first_suspected_us, last_suspected_us;
};

struct reachability {
    uint64_t reports_until_us; /* When the last report expires. */
    uint64_t settled_us;       /* No primary moves before this time (REACHABILITY-2). */
    bool is_decision_due;      /* No decision has been made yet at or after settled_us. */
};

void reachability_on_report(struct controller *controller, const struct message *message);
void reachability_on_suspect(struct controller *controller, const struct suspect *suspect);
/* Returns whether there are reports on which the controller may act now. */
bool reachability_is_settled(const struct controller *controller);
/* Returns whether either of two storage nodes reports the other. */
bool reachability_is_cut(struct controller *controller, uint16_t one, uint16_t other);
/* Returns how badly placed a primary of `shard` would be on `node`, or 0 if all nodes reach it. */
uint32_t reachability_isolation(struct controller *controller, const struct placement *placement,
                                uint16_t shard, uint16_t node);
bool reachability_avoids(struct controller *controller,
                         const struct configuration_replica *replica);
/* Returns whether the removal of a shard's last backup must wait (REACHABILITY-4). */
bool reachability_keeps_backup(struct controller *controller, uint16_t primary, uint16_t backup);

#endif
