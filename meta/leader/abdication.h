/* meta/leader/abdication.h: planned transfers of leadership between controllers (E2,
 * N3).
 *
 * A shard pauses while the controller decides a planned change of its primary (a hand-over), and
 * DDL waits while no controller leads. These rules keep both waits short when a leader exits. The
 * nomination resembles the leadership transfer of Raft (Ongaro, "Consensus: Bridging Theory and
 * Practice", 2014, section 3.10). Safety depends on none of this.
 *
 *   (ABDICATION-1) The leader lets a primary begin a hand-over only after a write of the placement
 *       has succeeded. It then stays for long enough to decide the hand-over.
 *   (ABDICATION-2) It approves none while it is about to exit, or just after the voting hosts have
 *       changed, because the members of etcd then restart.
 *   (ABDICATION-3) A leader that stops, or whose host leaves or loses its vote, becomes a standby
 *       and nominates another one. The nominee takes the lead without waiting for any
 *       timeout. A process does that only once, so a nominee that cannot lead causes no loop.
 */
#ifndef META_LEADER_ABDICATION_H
#define META_LEADER_ABDICATION_H

#include "wire/step.h"

struct controller;

/* The state of a planned leadership transfer. It is kept when the leader becomes a standby. */
struct abdication {
    bool is_stopping, has_nominated;
    /* The leader stays until then, to finish a primary hand-over that it has approved. */
    uint64_t promised_until_us;
    /* The packed numbers of the hosts that run etcd, to detect a change. 0 until first computed. */
    uint64_t voters;
    /* No planned change of primary starts before then, because etcd restarts with new members. */
    uint64_t voters_settled_us;
};

/* Answers a primary that asks whether it may pass its role to a backup. Returns BUSY if the leader
 * might be unable to commit it promptly, and otherwise OK. */
MUST_USE enum status abdication_decide_check(struct controller *controller);
/* Called when a planned change of primary is approved. The leader delays its exit for it. */
void abdication_on_approved(struct controller *controller);
/* Notes whether the set of etcd hosts has changed. Call it after each load or configuration
 * write. */
void abdication_on_placement(struct controller *controller);
/* Returns whether the leader has yet to pass its role to a standby, so that it must not exit. */
bool abdication_is_ahead(const struct controller *controller);
/* Transfers the leadership to a standby if this controller is to exit or move to another host. */
void abdication_work(struct controller *controller);
uint64_t abdication_deadline(const struct controller *controller);

#endif
