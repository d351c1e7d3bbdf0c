/* leader.c: tracks the leading controller for one node. The invariants are in leader.h. */
#include "wire/leader.h"

#include "base/machine.h"
#include "base/planted.h"

static_assert(NODE_STORAGE_FIRST <= 16, "a set of controllers is a uint16_t");

void leader_open(struct leader *leader, uint32_t timeout_scale) {
    if (PLANTED(UNSCALED_ELECTION)) timeout_scale = 1;
    *leader = (struct leader){.node = NODE_META_FIRST,
                              .missed_us = timeout_scaled(timeout_scale, LEADER_MISSED_US)};
}

bool leader_is_missed(const struct leader *leader, uint64_t now_us) {
    return leader->epoch == 0 || leader->has_resigned ||
           now_us >= leader->heard_us + leader->missed_us;
}

static void leader_on_peer(struct leader *leader, const struct peer *peer) {
    if (peer->peer_state != PEER_OPEN) {
        leader->connected &= (uint16_t)~BIT(peer->node);
        return;
    }
    leader->connected |= (uint16_t)BIT(peer->node);
    bool is_better = peer->node < leader->node || (leader->connected & BIT(leader->node)) == 0;
    if (leader->epoch == 0 && is_better) leader->node = peer->node; /* LEADER-3 */
    /* The process may be a new one. A standby repeats its poll. */
    if (peer->node == leader->node) leader->has_resigned = false;
}

static void leader_answer(const struct leader *leader, const struct message *message,
                          uint64_t now_us, struct effects *out) {
    if (out == NULL) return;
    effects_answer(out, message, MESSAGE_POLLED)->polled =
        (struct polled){leader->epoch, leader_is_missed(leader, now_us)};
}

static enum leader_news leader_on_poll(struct leader *leader, const struct message *message,
                                       uint64_t now_us, struct effects *out) {
    if (message->leader_poll.epoch == LEADER_EPOCH_RECOVERY) { /* LEADER-4 */
        bool is_known = leader->node == message->header.from_node && !leader->has_resigned;
        leader->node = message->header.from_node;
        leader->has_resigned = false;
        return is_known ? LEADER_DROP : LEADER_CHANGED;
    }
    bool resigns = message->header.from_node == leader->node && !leader->has_resigned &&
                   message->leader_poll.epoch >= leader->epoch;
    leader->has_resigned |= resigns;
    leader_answer(leader, message, now_us, out);
    return resigns ? LEADER_RESIGNED : LEADER_DROP;
}

static enum leader_news leader_follow(struct leader *leader, const struct message_header *header,
                                      uint64_t now_us) {
    /* This is the usual start, and a restart of the only controller. */
    bool is_registered = header->kind == MESSAGE_REGISTERED && header->from_node == leader->node &&
                         !leader->has_resigned;
    leader->node = header->from_node;
    leader->epoch = header->controller_epoch;
    leader->heard_us = now_us;
    leader->has_resigned = false;
    return is_registered ? LEADER_DELIVER : LEADER_CHANGED;
}

enum leader_news leader_on_message(struct leader *leader, const struct message *message,
                                   uint64_t now_us, struct effects *out) {
    const struct message_header *header = &message->header;
    uint32_t epoch = header->controller_epoch;
    if (!leader_is_concerned(message)) return LEADER_DELIVER;
    if (header->kind == MESSAGE_PEER) {
        leader_on_peer(leader, &message->peer);
        return LEADER_DELIVER;
    }
    if (header->kind == MESSAGE_POLL) return leader_on_poll(leader, message, now_us, out);
    bool is_followed = header->from_node == leader->node;
    if (epoch > leader->epoch || (PLANTED(OBEY_OLD_EPOCH) && epoch != 0 && !is_followed))
        return leader_follow(leader, header, now_us);
    if (is_followed && epoch == leader->epoch) leader->heard_us = now_us;
    if (is_followed) /* LEADER-2 */
        return header->kind == MESSAGE_CONFIGURATION && epoch < leader->epoch ? LEADER_DROP
                                                                              : LEADER_DELIVER;
    if (header->kind != MESSAGE_BEAT) return LEADER_DROP;
    if (epoch == 0) return LEADER_DELIVER; /* A candidate checks whether this node is alive. */
    leader_answer(leader, message, now_us, out); /* LEADER-1 */
    return LEADER_DROP;
}
