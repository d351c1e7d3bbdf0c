/* meta/member/upgrade.h: the cluster's format level, and the lease on rolling restarts (E7).
 *
 *   (UPGRADE-1) A node gets an incarnation only if its program reads the cluster's level and has
 *       the cluster's collation weights. A controller checks the same before it uses a placement.
 *   (UPGRADE-2) The level rises only if every node is live, and has reported from its present
 *       process that it reads the new level. A node that is down may come back with any program.
 *   (UPGRADE-3) The level never falls, so a node may use it as soon as it has heard of it.
 *   (UPGRADE-4) One command at a time may restart nodes. Its lease is in the placement, because
 *       the command also restarts the leader. The time of the last renewal is only in memory, and
 *       a new leader grants the full time again.
 */
#ifndef META_MEMBER_UPGRADE_H
#define META_MEMBER_UPGRADE_H

#include "meta/state/state.h"

struct controller;
struct pending_request;

/* The program of a node, as the process with this registration nonce has reported it. */
struct member_program {
    uint64_t nonce;
    struct format_range levels; /* Both are 0 if no process has reported. */
};

/* Adds the level of a new cluster to the decision. */
void upgrade_form(struct controller *controller, struct decision *decision);
/* Adds the level of a rebuilt placement, which is at least `level`, to the decision (R9). */
void upgrade_rebuild(struct decision *decision, uint8_t level);
/* Returns why this controller must not use the placement in memory, or NULL. The text lives as long
 * as the controller. */
const char *upgrade_own_obstacle(struct controller *controller);
/* Returns whether the sender of a REGISTER may get an incarnation. If not, it stores the reply in
 * `pending_request`. */
bool upgrade_admit(const struct placement *placement, struct pending_request *pending_request);
/* Notes the program of a process that has got an incarnation. */
void upgrade_note_program(struct controller *controller, const struct register_node *request);

/* These decide the commands ADMIN_RAISE_LEVEL, ADMIN_LEASE_RESTARTS and ADMIN_RELEASE_RESTARTS. */
void upgrade_decide_raise(struct controller *controller, struct decision *decision,
                          struct pending_request *pending_request);
void upgrade_decide_lease(struct controller *controller, struct decision *decision,
                          struct pending_request *pending_request);
void upgrade_decide_release(struct decision *decision, struct pending_request *pending_request);

#endif
