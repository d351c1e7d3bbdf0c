/* meta/placement/repair.h: finds slow storage nodes (R14), and gives up on nodes and voters that
 * stay dead or slow (E15).
 *
 *     normal <--> slow <--> sidelined            dead or slow for the repair delay <--> given up
 *
 * This file only sets these marks in the placement. placement.c then moves the primaries, the
 * primaries change their in-sync sets, and the planners (E1, E12) move the replicas.
 *
 *   (REPAIR-1) A node reports how long its disk or its waits for a processor delay a commit. It is
 *       slow if nearly all its delays have, for SLOW_FOR_US, been at least SLOW_DELAY_US and
 *       SLOW_FACTOR times as long as those of another member of its group. Members write the same
 *       records, so a busy machine or a shared disk slows them alike. No node becomes slow while
 *       its group copies rows, because a copy loads the disks unevenly.
 *   (REPAIR-2) A node recovers at half of either bound, and needs twice as long for it. That time
 *       doubles with each relapse, because a node may be slow only under load.
 *   (REPAIR-3) A slow node is sidelined only while each of its shards has two live in-sync replicas
 *       of normal speed, which no failure takes together that would spare the slow one.
 *   (REPAIR-4) The planners treat a node that is given up like a leaving one, but it stays in the
 *       cluster. The mark ends as soon as the node works again.
 *   (REPAIR-5) A node is given up only while its shards serve, and while enough other hosts work to
 *       keep the replicas apart. For a slow node these must be in different zones.
 *   (REPAIR-6) The vote of a dead host moves only while the other two members of etcd work. A
 *       witness is then removed, because it has no other daemon. It cannot return by itself, so it
 *       keeps its vote if the successor's zone already has one.
 *   (REPAIR-7) The timers are in the leader's memory. A new leader starts them again, so a repair
 *       may come late but never early. A node that it finds given up gets no second delay.
 *   (REPAIR-8) A stalled disk counts as slow only while its node is out of sync. The other members
 *       remove it only if their own disks work (R10), which takes the place of the comparison.
 *   (REPAIR-9) A slow node that has to stay in sync delays every commit of its shards. It is
 *       therefore given up after SIDELINING_US, even if the repair delay is longer.
 */
#ifndef META_PLACEMENT_REPAIR_H
#define META_PLACEMENT_REPAIR_H

#include "meta/state/state.h"

struct controller;
struct pending_request;

/* Weighs the commit delay that a storage node's heartbeat reports. */
void repair_on_beat(struct controller *controller, const struct message *message);
/* Updates the marks of all nodes, and moves the vote of a dead host. */
void repair_decide(struct controller *controller, struct decision *decision);
uint64_t repair_deadline(const struct controller *controller);
/* Handles the options of `tessera repair`. */
void repair_decide_command(struct decision *decision, struct pending_request *pending_request);
/* Adds the settings and the dead or slow nodes to the controller's status. */
void repair_describe(const struct controller *controller, struct json_builder *json);

#endif
