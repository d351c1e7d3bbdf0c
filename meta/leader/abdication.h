/* meta/leader/abdication.h: keeps planned changes of the controllers from delaying any request (E2,
 * N3).
 *
 * A primary holds its requests while the controller decides a hand-over, and DDL waits while no
 * controller leads. The nomination resembles the leadership transfer of Raft (Ongaro, "Consensus:
 * Bridging Theory and Practice", 2014, section 3.10). Safety depends on none of this.
 *
 *   (ABDICATION-1) The leader approves a primary's check only after a write of the placement has
 *       succeeded. It then stays for long enough to decide the hand-over.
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

/* This outlives a change of the controller's role. */
struct abdication {
    bool is_stopping, has_nominated;
    uint64_t promised_until_us; /* ABDICATION-1 */
    /* The numbers of the voting hosts when they were last looked at, or 0 before that. */
    uint64_t voters;
    uint64_t voters_settled_us; /* ABDICATION-2 */
};

/* Decides the controller's own part of a PROPOSAL_CHECK_HAND_OVER. Returns OK or BUSY. */
MUST_USE enum status abdication_decide_check(struct controller *controller);
/* Called when the reply OK to such a check is sent. */
void abdication_on_approved(struct controller *controller);
/* Called whenever the placement in memory has been loaded or changed. */
void abdication_on_placement(struct controller *controller);
/* Returns whether the leader is going to nominate a standby, so that it must not exit yet. */
bool abdication_is_ahead(const struct controller *controller);
/* Nominates a standby if that is due. The controller is then a standby itself. */
void abdication_work(struct controller *controller);
uint64_t abdication_deadline(const struct controller *controller);

#endif
