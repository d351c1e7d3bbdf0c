/* meta/placement/placement.h: the choice of each shard's primary and in-sync replicas. */
#ifndef META_PLACEMENT_PLACEMENT_H
#define META_PLACEMENT_PLACEMENT_H

#include "meta/state/state.h"

/* The state of the choice of primaries, and of their balancing among the nodes. */
struct balancer {
    bool is_unbalanced; /* The primaries were unevenly spread after the last change. */
    uint64_t placement_changed_us;
    uint64_t tried_us; /* When balancing last looked for a primary to move. */
    uint32_t place;    /* The index of the shard at which the next such search begins. */
    /* When the next wait for the in-sync replicas of a shard ends (PLACEMENT-2), or 0. */
    uint64_t restart_at_us;
};

/* Forms the node groups, replaces dead primaries, and balances the primaries among the nodes. */
void placement_decide(struct controller *controller, struct decision *decision);
/* Decides a replica's proposal to change its shard's in-sync set or primary, or to make commits
 * wait for fsync. Returns the status for the reply. */
MUST_USE enum status placement_propose(struct controller *controller, struct decision *decision,
                                       const struct message *message);
/* Asks the shard's primary to pass its role and its open transactions to an in-sync backup (E2).
 * It changes nothing in the placement, and may be repeated until the primary has changed. */
void hand_over_request(struct controller *controller, const struct configuration_shard *shard,
                       const struct configuration_replica *successor);
/* Returns whether moving some primary would spread the primaries more evenly (PLACEMENT-5). */
bool placement_is_unbalanced(const struct placement *placement);
uint64_t placement_deadline(const struct controller *controller);

#endif
