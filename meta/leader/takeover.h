/* meta/leader/takeover.h: a standby replaces a working leader that some nodes cannot reach (N3a).
 *
 * The leader declares such nodes dead, so a partition between two hosts would take one of them out
 * of service, although the third host reaches both. The standby of that host therefore takes the
 * lead. The partition is then an ordinary one between two followers (reachability.h).
 *
 *   (TAKEOVER-1) A storage node or SQL daemon is cut off if it keeps answering the standby's
 *       polls while it misses the leader, or while the leader reports that it misses the node.
 *   (TAKEOVER-2) The standby must hear the leader and every node that is live. Each takeover thus
 *       adds to the nodes that the leader hears, so the takeovers end while the network stays the
 *       same.
 *   (TAKEOVER-3) A node that has just connected and a leader that has just been elected get two
 *       seconds to find each other. That also limits the rate of takeovers.
 *   (TAKEOVER-4) Every shard needs an in-sync replica outside the hosts of the leader and of the
 *       cut off nodes. Otherwise one of the two sides cannot serve under any leader, and the
 *       present one has decided which.
 */
#ifndef META_LEADER_TAKEOVER_H
#define META_LEADER_TAKEOVER_H

#include "wire/message.h"

struct controller;

struct takeover {
    uint32_t epoch; /* The newest known election term, and since when the standby has known it. */
    uint64_t epoch_since_us;
};

/* The leader calls this with each of its heartbeats. It tells the standbys which storage nodes have
 * fallen silent, because a node may still hear a leader that does not hear it. */
void takeover_report(struct controller *controller);
void takeover_on_report(struct controller *controller, const struct suspect *suspect);
/* Notes whether a polled node hears the leader. Call it before member->vote is updated. */
void takeover_on_vote(struct controller *controller, uint16_t node, const struct polled *polled);
/* Returns whether this standby reaches a node that the leader does not, and so might take over. */
bool takeover_is_wanted(struct controller *controller);
/* Returns whether this standby should replace a live leader that some node cannot reach. */
bool takeover_decide(struct controller *controller);

#endif
