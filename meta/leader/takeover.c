/* takeover.c: finds the nodes that a standby reaches and the leader does not, and decides whether
 * the standby should lead instead. The invariants are in takeover.h. */
#include "base/planted.h"
#include "meta/core/context.h"
#include "meta/core/event_log.h"
#include "meta/leader/election.h"
#include "meta/leader/timing.h"
#include "meta/member/membership.h"

/* A network partition counts once it is reported for this long, which takes at least two
 * reports. */
#define SERIES_US (ELECTION_RECENT_US - LEADER_BEAT_US)

static bool is_recent(const struct controller *controller, uint64_t at_us) {
    return at_us != 0 &&
           controller->now_us <= at_us + controller_scaled(controller, ELECTION_RECENT_US);
}

static bool hears_leader(const struct controller *controller) {
    const struct leader *leader = &controller->election->leader;
    return !leader_is_missed(leader, controller->now_us) && is_recent(controller, leader->heard_us);
}

/* ---- evidence that a node is cut off from the leader ---- */

static void series_extend(const struct controller *controller, struct report_series *series) {
    if (!is_recent(controller, series->last_us)) series->first_us = controller->now_us;
    series->last_us = controller->now_us;
}

static bool series_is_long(const struct controller *controller,
                           const struct report_series *series) {
    return is_recent(controller, series->last_us) &&
           series->last_us >= series->first_us + controller_scaled(controller, SERIES_US);
}

void takeover_report(struct controller *controller) {
    const struct placement *placement = &controller->state.placement;
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        if (node->role != ROLE_STORAGE || !node->is_live) continue;
        const struct member *member = member_of(controller, node->node);
        if (member == NULL ||
            controller->now_us < member->heard_us + controller_scaled(controller, LEADER_MISSED_US))
            continue;
        for (uint16_t standby = NODE_META_FIRST; standby < NODE_STORAGE_FIRST; standby++)
            if (standby != controller->options.node && placement_node(placement, standby) != NULL)
                controller_message(controller, MESSAGE_SUSPECT, standby)->suspect =
                    (struct suspect){node->node, node->incarnation, .has_exited = 0};
    }
}

void takeover_on_report(struct controller *controller, const struct suspect *suspect) {
    struct member *member = member_of(controller, suspect->node);
    if (member != NULL) series_extend(controller, &member->vote.partition.is_missed);
}

void takeover_on_vote(struct controller *controller, uint16_t node, const struct polled *polled) {
    struct member *member = member_of(controller, node);
    if (member == NULL) return;
    struct member_partition *partition = &member->vote.partition;
    /* If we do not hear the node or the leader either, it may just be paused. Drop the evidence. */
    if (!is_recent(controller, member->vote.at_us) || !hears_leader(controller))
        *partition = (struct member_partition){0};
    else if (polled->misses_leader)
        series_extend(controller, &partition->misses_leader);
    else
        partition->misses_leader = (struct report_series){0};
}

static bool member_is_cut_off(const struct controller *controller, const struct member *member) {
    const struct member_vote *vote = &member->vote;
    /* A node gets time to find the leader, also after a restart that left no gap (TAKEOVER-3). */
    const uint64_t since_us = MAX(vote->since_us, vote->opened_us);
    if (member->node < NODE_STORAGE_FIRST || !is_recent(controller, vote->at_us) ||
        vote->at_us < since_us + controller_scaled(controller, ELECTION_SETTLE_US))
        return false;
    const struct report_series *is_missed = &vote->partition.is_missed;
    return series_is_long(controller, &vote->partition.misses_leader) ||
           (series_is_long(controller, is_missed) &&
            vote->at_us >= is_missed->first_us + controller_scaled(controller, SERIES_US));
}

bool takeover_is_wanted(struct controller *controller) {
    struct election *election = controller->election;
    struct takeover *takeover = &election->takeover;
    if (takeover->epoch != election->epoch_seen)
        *takeover = (struct takeover){election->epoch_seen, controller->now_us};
    if (controller->now_us <
            takeover->epoch_since_us + controller_scaled(controller, ELECTION_SETTLE_US) ||
        !hears_leader(controller) || PLANTED(SKIP_TAKEOVER))
        return false;
    for (uint32_t i = 0; i < controller->member_count; i++)
        if (member_is_cut_off(controller, &controller->members[i])) return true;
    return false;
}

/* ---- deciding whether to take over ---- */

/* Returns a node that is cut off from the leader, or NULL. A non-NULL `host` limits the search. */
static const struct meta_node *cut_off_find(const struct controller *controller,
                                            const struct slice *host) {
    for (uint32_t i = 0; i < controller->member_count; i++) {
        const struct member *member = &controller->members[i];
        if (!member_is_cut_off(controller, member)) continue;
        const struct meta_node *node = placement_node(&controller->state.placement, member->node);
        if (node != NULL && node->departure < DEPARTURE_EXITING &&
            (host == NULL || slice_equal(node->host, *host)))
            return node;
    }
    return NULL;
}

/* A standby may take over only if it hears every live node, or leadership could alternate
 * forever. */
static bool hears_all_live_nodes(struct controller *controller) {
    const struct placement *placement = &controller->state.placement;
    if (PLANTED(BLIND_TAKEOVER)) return true;
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        if (!node->is_live || node->node == controller->options.node) continue;
        const struct member *member = member_of(controller, node->node);
        if (member == NULL || !is_recent(controller, member->vote.at_us)) return false;
    }
    return true;
}

/* Returns whether the shard has a live in-sync replica on a host that is on neither side of the
 * partition. Without one, changing the leader would not help (TAKEOVER-4). */
static bool shard_has_neutral_replica(const struct controller *controller,
                                      const struct configuration_shard *shard,
                                      struct slice leading_host) {
    const struct placement *placement = &controller->state.placement;
    for (uint32_t i = 0; i < shard->replica_count; i++) {
        const struct configuration_replica *replica = &shard->replicas[i];
        if (!replica_is_live(placement, replica->node, replica->incarnation)) continue;
        const struct meta_node *node = placement_node(placement, replica->node);
        if (!slice_equal(node->host, leading_host) && cut_off_find(controller, &node->host) == NULL)
            return true;
    }
    return false;
}

bool takeover_decide(struct controller *controller) {
    const struct placement *placement = &controller->state.placement;
    const struct meta_node *leader = placement_node(placement, placement->leader);
    const struct meta_node *cut_off = cut_off_find(controller, NULL);
    if (leader == NULL || cut_off == NULL || !takeover_is_wanted(controller) ||
        !hears_all_live_nodes(controller))
        return false;
    for (uint32_t i = 0; i < placement->shard_count; i++)
        if (!shard_has_neutral_replica(controller, &placement->shards[i], leader->host))
            return false;
    const char *text = arena_printf(
        controller->out->arena,
        "%.*s cannot reach the leading controller %.*s. This one reaches both, and takes over. "
        "Check the network between their hosts.",
        (int)cut_off->name.size, (const char *)cut_off->name.data, (int)leader->name.size,
        (const char *)leader->name.data);
    event_log_print(controller, CLUSTER_EVENT_NODE, LOG_LEVEL_WARNING, text);
    return true;
}
