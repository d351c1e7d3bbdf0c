/* wire/leader.h: how a node follows the leading controller (N3).
 *
 * A node is connected to every controller, and sends its requests to the one that leads. Each
 * election has a higher epoch, which the leader puts into the header of its messages. SQL daemons,
 * storage daemons and the controllers themselves each embed one tracker.
 *
 *   (LEADER-1) A node follows the sender of the highest epoch that it has seen, and drops the
 *       messages of other controllers. It answers their heartbeats with its epoch, so that a
 *       deposed leader learns of its successor.
 *   (LEADER-2) The messages of the followed controller count whatever their epoch is, because a
 *       restart that has found an old placement must be able to say so. A configuration is the
 *       exception. A standby sends one without an epoch, which is meant only for the driver.
 *   (LEADER-3) A node that knows no epoch turns to controller 1, or to any that it can reach.
 *   (LEADER-4) A controller that rebuilds the placement has no epoch, but needs the registrations
 *       of the storage nodes (R9). It polls with LEADER_EPOCH_RECOVERY, and the nodes turn to it.
 */
#ifndef WIRE_LEADER_H
#define WIRE_LEADER_H

#include "base/timeout.h"
#include "wire/step.h"

/* The leader sends heartbeats at this interval if the cluster has other controllers. */
#define LEADER_BEAT_US 100000
/* The election timeout. A standby may replace a leader that it has not heard for this long. */
#define LEADER_TIMEOUT_US 300000
/* A node that has not heard the leader for this long says in a poll that it misses the leader. Its
 * vote is thus ready when the standby's timeout expires. */
#define LEADER_MISSED_US (LEADER_TIMEOUT_US - LEADER_BEAT_US / 2)

#define LEADER_EPOCH_RECOVERY UINT32_MAX

struct leader {
    uint16_t node;  /* The controller to which requests go. */
    uint32_t epoch; /* 0 until a leader has been heard. */
    uint64_t heard_us;
    uint64_t missed_us; /* LEADER_MISSED_US at this node's timeout scale. */
    bool has_resigned;  /* That controller has said that it is a standby. */
    uint16_t connected; /* A bit for each controller whose connection is open. */
};

enum leader_news {
    LEADER_DELIVER, /* The node handles the message as usual. */
    LEADER_DROP,    /* The message needs no more handling. */
    /* There is a new leader, which knows nothing of this node's requests. The node must register
     * again, and then handles the message. */
    LEADER_CHANGED,
    /* The leader has become a standby, and will answer no request. The message is dropped. */
    LEADER_RESIGNED,
};

static inline bool node_is_controller(uint16_t node) {
    return node >= NODE_META_FIRST && node < NODE_STORAGE_FIRST;
}

/* Returns whether leader_on_message has to see a message. */
static inline bool leader_is_concerned(const struct message *message) {
    return node_is_controller(message->header.kind == MESSAGE_PEER ? message->peer.node
                                                                   : message->header.from_node);
}

void leader_open(struct leader *leader, uint32_t timeout_scale);
/* Examines a message before the node handles it. If `out` is not NULL, it receives the answer to a
 * poll or to a deposed leader. */
enum leader_news leader_on_message(struct leader *leader, const struct message *message,
                                   uint64_t now_us, struct effects *out);
bool leader_is_missed(const struct leader *leader, uint64_t now_us);

#endif
