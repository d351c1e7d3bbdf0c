/* seal.c: orders and records the seals of the storage nodes' logs. seal.h has the invariants. */
#include "meta/placement/seal.h"

#include "base/planted.h"
#include "meta/core/context.h"
#include "meta/core/request.h"
#include "meta/member/membership.h"

static bool node_is_sealing(const struct meta_node *node) {
    return node->is_live && node->sealing_incarnation == node->incarnation;
}

bool seal_freezes(const struct placement *placement, const struct configuration_shard *shard) {
    bool is_any_live = false;
    for (uint32_t i = 0; i < shard->replica_count; i++) {
        const struct configuration_replica *replica = &shard->replicas[i];
        if (!replica_is_live(placement, replica->node, replica->incarnation)) continue;
        if (!node_is_sealing(placement_node(placement, replica->node))) return false;
        is_any_live = true;
    }
    return is_any_live && !PLANTED(STOP_IN_TURN);
}

void seal_on_beat(struct controller *controller, const struct message *message) {
    const struct meta_node *node =
        placement_node(&controller->state.placement, message->header.from_node);
    if (node == NULL || !node_is_sealing(node) || node->is_sealed ||
        node->incarnation != message->header.from_incarnation)
        return;
    struct member *member = member_of(controller, node->node);
    if (member != NULL && message->beat.is_sealed) {
        member->storage.sealed_incarnation = node->incarnation;
        return;
    }
    struct message *order = controller_message(controller, MESSAGE_RESTART, node->node);
    order->header.to_incarnation = node->incarnation;
    order->restart.seals = 1;
}

static uint32_t shard_count_sidelined(const struct placement *placement,
                                      const struct configuration_shard *shard) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        count += node->group == shard->group && node->is_live && node->speed == SPEED_SIDELINED &&
                 configuration_replica_find(shard, node->node) == NULL;
    }
    return count;
}

/* Returns a shard that has fewer live in-sync replicas than the operator wants, or 0. A sidelined
 * replica is excused, because it would never get in sync, and two others are (REPAIR-3). */
static uint16_t shard_find_degraded(const struct placement *placement) {
    for (uint32_t i = 0; i < placement->shard_count; i++) {
        const struct configuration_shard *shard = &placement->shards[i];
        uint32_t count = shard_count_sidelined(placement, shard);
        for (uint32_t k = 0; k < shard->replica_count; k++)
            count +=
                replica_is_live(placement, shard->replicas[k].node, shard->replicas[k].incarnation);
        if (count < placement->replicas_wanted) return shard->shard;
    }
    return 0;
}

void seal_decide(struct controller *controller, struct decision *decision,
                 struct pending_request *pending_request) {
    struct placement *proposed = &decision->proposed;
    const uint16_t degraded = shard_find_degraded(proposed);
    if (degraded != 0 && pending_request->message->admin.number == 0) {
        admin_refuse(pending_request, STATUS_UNAVAILABLE, "a replica of shard %u is not in sync",
                     degraded);
        return;
    }
    const struct meta_node *awaited = NULL;
    for (uint32_t i = 0; i < proposed->node_count; i++) {
        struct meta_node *node = &proposed->nodes[i];
        if (node->group == 0 || !node->is_live || !meta_node_is_admitted(node)) continue;
        if (node_is_sealing(node) && node->is_sealed) continue;
        const struct member *member = member_of(controller, node->node);
        const bool is_sealed =
            member != NULL && member->storage.sealed_incarnation == node->incarnation;
        if (!is_sealed) awaited = node;
        if (!is_sealed && node_is_sealing(node)) continue;
        node->sealing_incarnation = node->incarnation;
        node->is_sealed = is_sealed;
        decision_put_node(decision, node);
    }
    if (awaited != NULL)
        admin_refuse(pending_request, STATUS_TIMEOUT, "%s has not synced its log",
                     arena_text(decision->arena, awaited->name));
}
