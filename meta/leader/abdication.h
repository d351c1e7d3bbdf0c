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
 *       and nominates another one. The nominee claims the placement without waiting for any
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
    /* No hand-over is approved before then, because etcd restarts when its members change. */
    uint64_t voters_settled_us;
};

/* Answers a primary that asks whether it may begin a hand-over. Returns BUSY if the leader might be
 * unable to commit it promptly, and otherwise OK. */
MUST_USE enum status abdication_decide_check(struct controller *controller);
/* Called when a hand-over is approved. The leader then delays its exit until it is done. */
void abdication_on_approved(struct controller *controller);
/* Called whenever the placement in memory has been loaded or changed. */
void abdication_on_placement(struct controller *controller);
/* Returns whether the leader is going to nominate a standby, so that it must not exit yet. */
bool abdication_is_ahead(const struct controller *controller);
/* Transfers the leadership to a standby if this leader is about to exit or to lose its vote. */
void abdication_work(struct controller *controller);
uint64_t abdication_deadline(const struct controller *controller);

#endif
