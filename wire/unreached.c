/* unreached.c: tracks the storage nodes to which a node has no connection. The invariants are in
 * unreached.h. */
#include "wire/unreached.h"

#include "wire/link_plan.h"

#define TICK_US 100000

/* The first connection gets two seconds. That is less than the controller waits before it moves a
 * primary to a node that has returned (PLACEMENT-5). */
enum { CLOSED_TICKS = 1, FIRST_CONNECTION_TICKS = 20 };

void unreached_open(struct unreached_tracker *tracker, uint16_t own_node) {
    *tracker = (struct unreached_tracker){.own_node = own_node, .tick_us = UINT64_MAX};
}

void unreached_on_configuration(struct unreached_tracker *tracker, uint64_t now_us) {
    tracker->tick_us = MIN(tracker->tick_us, now_us + TICK_US);
    tracker->ticks_since_report = UNREACHED_REPEAT_US / TICK_US; /* UNREACHED-2 */
}

void unreached_on_peer(struct unreached_tracker *tracker, const struct peer *peer,
                       uint64_t now_us) {
    if (!node_is_storage(peer->node) || peer->peer_state == PEER_DEAD) return;
    struct unreached_node *node = &tracker->nodes[node_storage_index(peer->node)];
    node->is_open = peer->peer_state == PEER_OPEN;
    node->was_open = true;
    node->missing_ticks = 0;
    tracker->tick_us = MIN(tracker->tick_us, now_us + TICK_US);
}

/* Counts one tick for a storage node, and returns whether it is live and lacks a standing link. */
static bool unreached_count(struct unreached_tracker *tracker,
                            const struct cluster_configuration *configuration,
                            const struct configuration_node *listed) {
    struct unreached_node *node = &tracker->nodes[node_storage_index(listed->node)];
    bool is_expected =
        listed->is_live && !link_is_on_demand(configuration, tracker->own_node, listed->node);
    if (node->incarnation != listed->incarnation || !is_expected) {
        node->incarnation = listed->incarnation;
        node->was_open = node->is_open;
        node->missing_ticks = 0;
    }
    if (!is_expected || node->is_open) return false;
    if (node->missing_ticks < UINT8_MAX) node->missing_ticks++;
    return true;
}

bool unreached_tick(struct unreached_tracker *tracker,
                    const struct cluster_configuration *configuration, uint64_t now_us,
                    struct arena *arena, struct unreached *report_out) {
    struct buffer list = buffer_of(arena);
    bool has_changed = false;
    tracker->tick_us = UINT64_MAX;
    for (uint32_t i = 0; configuration != NULL && i < configuration->node_count; i++) {
        const struct configuration_node *listed = &configuration->nodes[i];
        if (!node_is_storage(listed->node) || listed->node == tracker->own_node) continue;
        struct unreached_node *node = &tracker->nodes[node_storage_index(listed->node)];
        if (unreached_count(tracker, configuration, listed)) tracker->tick_us = now_us + TICK_US;
        bool is_listed =
            node->missing_ticks >= (node->was_open ? CLOSED_TICKS : FIRST_CONNECTION_TICKS);
        has_changed |= is_listed != node->is_listed;
        node->is_listed = is_listed;
        uint8_t number[2];
        store_le16(number, listed->node);
        if (is_listed) buffer_append(&list, slice_of(number, sizeof number));
    }
    bool is_due = list.size > 0 && ++tracker->ticks_since_report >= UNREACHED_REPEAT_US / TICK_US;
    if (!has_changed && !is_due) return false;
    tracker->ticks_since_report = 0;
    report_out->nodes = buffer_slice(&list);
    return true;
}
