/* membership.c: the failure detector, which decides when a node is declared dead.
 *
 *     evidence                                 storage node             SQL daemon
 *     its process is known to have exited      at once                  at once
 *     connection closed and node suspected     BOTH_US                  BOTH_US
 *     connection closed                        FAILURE_US               SQL_GONE_US
 *     suspected, and heartbeat unanswered      FAILURE_US or more       SQL_SILENT_US
 *
 * A node is suspected when a peer reports it, or when it misses a periodic heartbeat (BEAT). A
 * closed connection alone does not prove that the process is dead. A false positive aborts
 * transactions but loses no data, because terms and incarnations fence off the node. Time during
 * which the controller itself was stalled does not count against any node (members_restart_timers).
 *
 *   (MEMBERSHIP-1) When a SQL daemon is declared dead, its incarnation ends permanently, and so do
 *       all of its transactions. A daemon that is only silent may be busy with a long statement, so
 *       it gets more time. A killed one is detected sooner by its closed connection. A storage node
 *       that was declared dead becomes live again when it sends a message.
 *   (MEMBERSHIP-2) Slow replies to heartbeats show that a storage node's machine is overloaded. The
 *       node's timeout is therefore PATIENCE times its slowest recent round trip, if that is more
 *       than FAILURE_US.
 *   (MEMBERSHIP-3) One decision covers the failure of a whole host, so that no primary moves to
 *       another node of the dying host (R8). When a storage node is suspected, the controller sends
 *       heartbeats to all storage nodes of its host, so that their timeouts start together. The
 *       controller waits up to TOGETHER_US for the timeouts of the host's other storage nodes, and
 *       includes those whose connections are closed. It does not wait if the cluster has only one
 *       host.
 *   (MEMBERSHIP-4) The SQL daemons of that host get a heartbeat too. If all storage nodes of the
 *       host are declared dead, a silent SQL daemon there gets only SQL_HOST_SILENT_US, because its
 *       locks block the clients of other hosts. This does not apply to the controller's own host.
 *   (MEMBERSHIP-5) A spare (a node without shards) has no peers that would report it, so the
 *       controller suspects a silent spare of another host itself. The SQL daemons of that host may
 *       hold locks too.
 *   (MEMBERSHIP-6) The hosts of one zone count as one host for the heartbeats and the timeouts of
 *       MEMBERSHIP-3, so that the loss of a zone is one decision too (E8).
 */
#include "meta/member/membership.h"
#include "base/planted.h"
#include "meta/core/context.h"

#define FAILURE_US  200000
#define SQL_GONE_US 500000
/* How long a suspected SQL daemon may stay silent before it is declared dead. It also caps the
 * adaptive timeout of a storage node. */
#define SQL_SILENT_US      3000000
#define SQL_HOST_SILENT_US 400000
#define PATIENCE           4
#define BOTH_US            20000
#define TOGETHER_US        5000
#define BEAT_US            1000000
/* The grace period for reconnecting after the controller starts. */
#define COME_BACK_US 2000000
/* The silence after which a node is suspected. Storage nodes use the same for their peers. */
#define SUSPECT_US 300000
#define NEVER_US   UINT64_MAX

static struct member *member_find(const struct controller *controller, uint16_t node) {
    return map_find(&controller->member_by_node, node);
}

struct member *member_of(struct controller *controller, uint16_t node) {
    struct member *found = member_find(controller, node);
    if (found != NULL) return found;
    if (controller->member_count == META_NODES_STORED_MAX) return NULL;
    struct member *member = &controller->members[controller->member_count++];
    *member = (struct member){.node = node,
                              .closed_since_us = NEVER_US,
                              .suspect_since_us = NEVER_US,
                              .heard_us = controller->now_us};
    map_put(&controller->member_by_node, node, member);
    return member;
}

static const struct meta_node *node_of(const struct controller *controller, uint16_t node) {
    return placement_node(&controller->state.placement, node);
}

/* ---- collecting evidence of failures ---- */

void members_on_message(struct controller *controller, const struct message *message) {
    struct member *member = member_of(controller, message->header.from_node);
    if (member == NULL) return;
    member->heard_us = controller->now_us;
    member->suspect_since_us = NEVER_US;
    member->is_suspected_with_host = false;
    /* The node was reported dead, but that was its previous process: this message has a later
     * registration number or is a pre-vote. So the connection counts as open again. */
    uint32_t incarnation = message->header.from_incarnation;
    if (member->is_closed_by_notice &&
        (incarnation > member->dead_incarnation || message->header.kind == MESSAGE_POLLED))
        members_on_peer(controller, &(struct peer){member->node, incarnation, PEER_OPEN});
    const struct meta_node *node = node_of(controller, member->node);
    bool is_same = node != NULL && node->incarnation != 0 &&
                   node->incarnation == message->header.from_incarnation;
    if (!is_same || node->is_live || node->role == ROLE_SQL) return;
    if (member->dead_incarnation == node->incarnation) return;
    member->is_back = true; /* The node will be declared live again (MEMBERSHIP-1). */
    controller->is_decision_wanted = true;
}

/* The next primary of the node's shards need not wait for the leases of a dead process (T15). */
static void group_tell_exit(struct controller *controller, uint16_t dead, uint32_t incarnation) {
    const struct placement *placement = &controller->state.placement;
    const struct meta_node *of = node_of(controller, dead);
    if (controller->epoch == 0) return;
    for (uint32_t i = 0; of != NULL && of->group != 0 && i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        if (node->group == of->group && node != of && node->is_live)
            controller_message(controller, MESSAGE_SUSPECT, node->node)->suspect =
                (struct suspect){dead, incarnation, .has_exited = 1};
    }
}

static void member_is_proved_dead(struct controller *controller, struct member *member,
                                  uint32_t incarnation) {
    if (member->dead_incarnation == incarnation) return;
    member->dead_incarnation = incarnation;
    member->exit_noticed_us = controller->now_us;
    group_tell_exit(controller, member->node, incarnation);
}

void members_on_peer(struct controller *controller, const struct peer *peer) {
    struct member *member = member_of(controller, peer->node);
    if (member == NULL) return;
    member->is_closed_by_notice = peer->peer_state == PEER_DEAD && member->is_connected;
    switch ((enum peer_state)peer->peer_state) {
    case PEER_OPEN:
        /* The node's host may have booted, which resets its monotonic clock. */
        member->clock = (struct member_clock){.skew_us = member->clock.skew_us};
        member->is_connected = true;
        member->closed_since_us = NEVER_US;
        member->heard_us = member->vote.opened_us = controller->now_us;
        controller->is_decision_wanted = true;
        return;
    case PEER_DEAD:
        if (peer->incarnation != 0) member_is_proved_dead(controller, member, peer->incarnation);
        controller->is_decision_wanted = true;
        /* fall through */
    case PEER_CLOSED:
        member->is_connected = false;
        if (member->closed_since_us == NEVER_US) member->closed_since_us = controller->now_us;
        return;
    }
}

static void member_beat(struct controller *controller, struct member *member) {
    struct message *message = controller_message(controller, MESSAGE_BEAT, member->node);
    message->beat = clocks_request(controller, member);
    member->beat_us = controller->now_us;
}

void members_on_answer(struct controller *controller, const struct message *message) {
    struct member *member = member_of(controller, message->header.from_node);
    if (member == NULL || message->beat.sequence == 0) return;
    clocks_on_answer(controller, member, &message->beat);
    /* Ignore the reply to an older heartbeat, because only the latest one is timed. */
    if (message->beat.sequence != member->beat_us) return;
    uint64_t took_us = controller->now_us - member->beat_us;
    member->answer_us = MAX(took_us, member->answer_us - member->answer_us / 4);
}

static bool has_several_hosts(const struct placement *placement) {
    const struct meta_node *first = NULL;
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        if (node->role != ROLE_STORAGE) continue;
        if (first == NULL) first = node;
        if (!slice_equal(node->host, first->host)) return true;
    }
    return false;
}

/* Suspects the nodes in the zone of `suspect` and sends each a heartbeat, so that their timeouts
 * start together (MEMBERSHIP-3, MEMBERSHIP-4). */
static void host_suspect(struct controller *controller, const struct meta_node *suspect) {
    const struct placement *placement = &controller->state.placement;
    if (!has_several_hosts(placement)) return;
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        struct member *member = member_find(controller, node->node);
        bool is_sql =
            node->role == ROLE_SQL && !slice_equal(node->host, controller->options.node_host);
        bool is_asked = (node->role == ROLE_STORAGE || is_sql) && node->is_live && member != NULL &&
                        member->is_connected && member->suspect_since_us == NEVER_US &&
                        meta_nodes_share_zone(node, suspect);
        if (!is_asked) continue;
        member->is_suspected_with_host = is_sql;
        member->suspect_since_us = controller->now_us;
        member_beat(controller, member);
    }
}

void members_on_suspect(struct controller *controller, const struct suspect *suspect) {
    struct member *member = member_of(controller, suspect->node);
    const struct meta_node *node = node_of(controller, suspect->node);
    if (member == NULL || node == NULL || node->incarnation != suspect->suspect_incarnation) return;
    controller->is_decision_wanted = true;
    if (suspect->has_exited) {
        member_is_proved_dead(controller, member, suspect->suspect_incarnation);
        return;
    }
    reachability_on_suspect(controller, suspect);
    if (member->suspect_since_us != NEVER_US) return;
    member->suspect_since_us = controller->now_us;
    member_beat(controller, member);
    if (node->role == ROLE_STORAGE) host_suspect(controller, node);
}

void members_on_load(struct controller *controller) {
    const struct placement *placement = &controller->state.placement;
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        struct member *member = member_of(controller, node->node);
        if (member == NULL || !node->is_live || member->is_connected) continue;
        if (node->node == controller->options.node) continue;
        if (member->closed_since_us == NEVER_US)
            member->closed_since_us =
                controller->now_us + controller_scaled(controller, COME_BACK_US);
    }
    if (controller->beat_at_us == NEVER_US) controller->beat_at_us = controller->now_us + BEAT_US;
}

static bool host_has_store(const struct placement *placement, struct slice host) {
    for (uint32_t i = 0; i < placement->node_count; i++)
        if (placement->nodes[i].role == ROLE_STORAGE && slice_equal(placement->nodes[i].host, host))
            return true;
    return false;
}

void members_on_claim(struct controller *controller) {
    const struct placement *placement = &controller->state.placement;
    for (uint32_t i = 0; i < controller->member_count; i++) {
        struct member *member = &controller->members[i];
        const struct meta_node *node = node_of(controller, member->node);
        if (node == NULL || !node->is_live || !member->is_connected) continue;
        /* Count the silence from before the election. A healthy node clears this by answering. */
        member->suspect_since_us = member->heard_us + controller_scaled(controller, SUSPECT_US);
        member->is_suspected_with_host = node->role == ROLE_SQL &&
                                         !slice_equal(node->host, controller->options.node_host) &&
                                         host_has_store(placement, node->host);
        member_beat(controller, member);
    }
}

void members_forget_failures(struct controller *controller) {
    for (uint32_t i = 0; i < controller->member_count; i++)
        controller->members[i].closed_since_us = NEVER_US;
}

void member_keep_connection(struct controller *controller, const struct member *old) {
    struct member *member = member_of(controller, old->node);
    member->is_connected = old->is_connected;
    member->is_closed_by_notice = old->is_closed_by_notice;
    member->closed_since_us = old->closed_since_us;
    member->dead_incarnation = old->dead_incarnation;
    member->exit_noticed_us = old->exit_noticed_us;
    member->vote = old->vote;
}

void members_restart_timers(struct controller *controller) {
    for (uint32_t i = 0; i < controller->member_count; i++) {
        struct member *member = &controller->members[i];
        if (member->closed_since_us != NEVER_US)
            member->closed_since_us = MAX(member->closed_since_us, controller->now_us);
        if (member->suspect_since_us != NEVER_US) member->suspect_since_us = controller->now_us;
        member->heard_us = MAX(member->heard_us, member->beat_us);
    }
}

/* ---- declaring nodes dead ---- */

static bool host_has_live_store(const struct placement *placement, struct slice host) {
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        if (node->role == ROLE_STORAGE && node->is_live && slice_equal(node->host, host))
            return true;
    }
    return false;
}

/* Returns how long a suspected node may stay silent. The time grows with the recent heartbeat
 * latency of a storage node (MEMBERSHIP-2). */
static uint64_t member_silent_us(const struct controller *controller, const struct member *member,
                                 const struct meta_node *node) {
    if (member->is_suspected_with_host &&
        !host_has_live_store(&controller->state.placement, node->host))
        return controller_scaled(controller, SQL_HOST_SILENT_US);
    if (node->role == ROLE_SQL || PLANTED(LATE_TIMEOUT))
        return controller_scaled(controller, SQL_SILENT_US);
    return MAX(controller_scaled(controller, FAILURE_US),
               MIN(PATIENCE * member->answer_us, controller_scaled(controller, SQL_SILENT_US)));
}

/* Returns when a live node's timeout expires unless it is heard from, or NEVER_US if no timeout is
 * running. */
static uint64_t member_dead_at(const struct controller *controller, const struct member *member,
                               const struct meta_node *node) {
    if (node->node == controller->options.node || !node->is_live) return NEVER_US;
    if (member->dead_incarnation == node->incarnation)
        return member->exit_noticed_us + (PLANTED(LATE_DEATH) ? FAILURE_US / 2 : 0);
    bool is_suspect = member->suspect_since_us != NEVER_US;
    bool is_closed = member->closed_since_us != NEVER_US;
    uint64_t closed_us =
        controller_scaled(controller, node->role == ROLE_SQL ? SQL_GONE_US : FAILURE_US);
    uint64_t at_us = NEVER_US;
    if (is_closed) at_us = member->closed_since_us + closed_us;
    if (is_suspect)
        at_us = MIN(at_us, member->suspect_since_us + member_silent_us(controller, member, node));
    if (is_suspect && is_closed)
        at_us = MIN(at_us, MAX(member->suspect_since_us, member->closed_since_us) + BOTH_US);
    return at_us;
}

/* Returns when to declare a host's storage nodes dead together (MEMBERSHIP-3). That is when the
 * last of their timeouts expires, but at most TOGETHER_US after the first. Returns NEVER_US if no
 * timeout is running. */
static uint64_t host_declare_dead_at(const struct controller *controller,
                                     const struct meta_node *of) {
    const struct placement *placement = &controller->state.placement;
    uint64_t first_us = NEVER_US, last_us = 0;
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        if (node->role != ROLE_STORAGE || !node->is_live || !meta_nodes_share_zone(node, of))
            continue;
        const struct member *member = member_find(controller, node->node);
        uint64_t at_us = member == NULL ? NEVER_US : member_dead_at(controller, member, node);
        first_us = MIN(first_us, at_us);
        last_us = MAX(last_us, at_us);
    }
    return first_us == NEVER_US ? NEVER_US : MIN(last_us, first_us + TOGETHER_US);
}

/* Returns when the controller declares the node dead. This is the node's own timeout, adjusted so
 * that the nodes of a failed host are declared dead together. */
static uint64_t member_declare_dead_at(const struct controller *controller,
                                       const struct member *member, const struct meta_node *node) {
    uint64_t dead_us = member_dead_at(controller, member, node);
    if (dead_us == NEVER_US || !has_several_hosts(&controller->state.placement)) return dead_us;
    uint64_t host_us = host_declare_dead_at(controller, node);
    if (host_us == NEVER_US) return dead_us;
    return member->closed_since_us <= controller->now_us ? host_us : MAX(dead_us, host_us);
}

const char *member_evidence(struct controller *controller, const struct meta_node *node) {
    const struct member *member = member_of(controller, node->node);
    if (member == NULL) return "it has not contacted the controller";
    if (member->dead_incarnation == node->incarnation) return "its process has exited";
    bool is_suspect = member->suspect_since_us != NEVER_US;
    if (member->closed_since_us == NEVER_US) return "it does not answer heartbeats";
    return is_suspect ? "its connection is closed, and a peer suspects it"
                      : "its connection is closed";
}

void members_decide(struct controller *controller, struct decision *decision) {
    for (uint32_t i = 0; i < controller->member_count; i++) {
        struct member *member = &controller->members[i];
        struct meta_node *node = proposed_node(decision, member->node);
        if (node == NULL) continue;
        const struct meta_node *stored = node_of(controller, member->node);
        bool is_new = stored == NULL || stored->incarnation != node->incarnation;
        if (is_new) continue; /* The node has only just registered. */
        if (member->is_back && !node->is_live && node->departure != DEPARTURE_REMOVED) {
            node->is_live = true;
            decision_put_node(decision, node);
        }
        member->is_back = false;
        if (member_declare_dead_at(controller, member, node) > controller->now_us) continue;
        node->is_live = false;
        decision_put_node(decision, node);
        if (node->role == ROLE_SQL) decision_end_incarnation(decision, node->incarnation);
    }
}

static void members_beat_all(struct controller *controller) {
    controller->beat_at_us = controller->now_us + BEAT_US;
    clocks_agree(controller);
    for (uint32_t i = 0; i < controller->member_count; i++) {
        struct member *member = &controller->members[i];
        const struct meta_node *node = node_of(controller, member->node);
        if (node == NULL || !node->is_live || !member->is_connected) continue;
        if (node->node == controller->options.node) continue;
        bool is_silent = member->beat_us != 0 && member->heard_us < member->beat_us &&
                         controller->now_us + BEAT_US >=
                             member->heard_us + controller_scaled(controller, BEAT_US);
        if (is_silent && member->suspect_since_us == NEVER_US)
            member->suspect_since_us = controller->now_us;
        member_beat(controller, member);
    }
}

/* Returns when a silent storage node without shards becomes suspected, or NEVER_US for other nodes.
 * The controller watches these itself, because no replication peer would report them. */
static uint64_t spare_suspect_at(const struct controller *controller, const struct member *member,
                                 const struct meta_node *node) {
    bool is_watched = node->role == ROLE_STORAGE && node->group == 0 && node->is_live &&
                      member->is_connected && member->suspect_since_us == NEVER_US &&
                      !slice_equal(node->host, controller->options.node_host) &&
                      placement_group_count(&controller->state.placement) > 0;
    return is_watched ? MAX(member->heard_us, controller->resumed_us) +
                            controller_scaled(controller, SUSPECT_US)
                      : NEVER_US;
}

void members_on_deadline(struct controller *controller) {
    if (controller->beat_at_us <= controller->now_us) members_beat_all(controller);
    for (uint32_t i = 0; i < controller->member_count; i++) {
        const struct member *member = &controller->members[i];
        const struct meta_node *node = node_of(controller, member->node);
        if (node == NULL) continue;
        if (spare_suspect_at(controller, member, node) <= controller->now_us)
            host_suspect(controller, node);
        if (member_declare_dead_at(controller, member, node) <= controller->now_us)
            controller->is_decision_wanted = true;
    }
}

uint64_t members_deadline(const struct controller *controller) {
    uint64_t at_us = controller->beat_at_us;
    for (uint32_t i = 0; i < controller->member_count; i++) {
        const struct member *member = &controller->members[i];
        const struct meta_node *node = node_of(controller, member->node);
        if (node == NULL) continue;
        uint64_t dead_us = member_declare_dead_at(controller, member, node);
        uint64_t suspect_us = spare_suspect_at(controller, member, node);
        if (dead_us > controller->now_us) at_us = MIN(at_us, dead_us);
        if (suspect_us > controller->now_us) at_us = MIN(at_us, suspect_us);
    }
    return at_us;
}
