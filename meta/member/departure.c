/* departure.c: handles the registration of nodes that have left their node group or the cluster.
 * meta/placement/replica_move.h has the invariants. */
#include "meta/member/departure.h"
#include "base/planted.h"
#include "meta/core/context.h"
#include "meta/member/membership.h"

const char *departure_reason(const struct meta_node *node) {
    return node->leaves_alone ? "this daemon was removed by `tessera scale`" : REMOVED_REASON;
}

uint16_t departure_unserved_shard(const struct placement *placement, uint16_t group) {
    for (uint32_t i = 0; i < placement->shard_count; i++) {
        const struct configuration_shard *shard = &placement->shards[i];
        if (shard->group == group &&
            !replica_is_live(placement, shard->primary, shard->primary_incarnation))
            return shard->shard;
    }
    return 0;
}

void departure_on_register(struct controller *controller, struct decision *decision,
                           const struct register_node *request) {
    struct meta_node *node = proposed_node(decision, request->node);
    if (node->group != 0 || meta_node_is_admitted(node) || request->is_damaged) return;
    if (placement_group_count(&decision->proposed) == 0) return;
    struct reader stores = reader_of(request->stores);
    struct log_end first;
    uint16_t left_group = 0;
    if (registration_next_store(&stores, &first)) {
        /* A node in no replica group has shards if it runs on old files, or after a recovery. */
        const struct configuration_shard *shard = proposed_shard(decision, first.shard);
        left_group = shard != NULL ? shard->group : 1;
    }
    if (node->left_group == left_group) return;
    node->left_group = left_group;
    decision_put_node(decision, node);
    if (left_group == 0) log_floors_forget_node(controller, node->node);
}

/* Returns whether a directory has a shard that no longer exists. A system shard exists again after
 * its loss, but then never as the only shard of its group (LOST-GROUP-6). */
static bool directory_has_lost_shard(const struct placement *placement,
                                     const struct member_directory *directory) {
    if (directory->store_count == 0) return false;
    const uint16_t last = directory->stores[directory->store_count - 1].shard;
    return last == SHARD_SYSTEM || placement_shard(placement, last) == NULL;
}

enum node_action departure_action(struct controller *controller, const struct meta_node *node,
                                  const char **reason_out) {
    const struct member *member = member_of(controller, node->node);
    enum directory_state state = directory_state_of(controller, node);
    if (state == DIRECTORY_UNKNOWN) return NODE_ACTION_WAIT;
    /* The node has no rows to erase. It waits, and its next registration clears left_group. */
    if (member->directory.store_count == 0 && state != DIRECTORY_DAMAGED) return NODE_ACTION_WAIT;
    /* These may be the only rows of a group that was given up (LOST-GROUP-4). */
    const struct placement *placement = &controller->state.placement;
    if (placement->intact_table_id_min != 0 &&
        directory_has_lost_shard(placement, &member->directory)) {
        /* Files that are set aside are deleted on a disk without room for a second copy. */
        if (state == DIRECTORY_STALE && !PLANTED(DISCARD_GIVEN_UP)) {
            *reason_out = "the directory has rows of a node group that was given up, and may be "
                          "their last copy. Move it away or delete it, and start the daemon again.";
            return NODE_ACTION_REFUSE;
        }
        *reason_out = "this daemon's node group no longer exists. It sets its files aside.";
        return NODE_ACTION_REBUILD;
    }
    uint16_t shard = departure_unserved_shard(placement, node->left_group);
    if (PLANTED(ERASE_UNSERVED)) shard = 0;
    *reason_out = shard == 0 ? ERASE_REASON
                             : arena_printf(controller->out->arena,
                                            "this daemon has left its node group. It keeps its old "
                                            "rows until another replica serves shard %u.",
                                            shard);
    return shard == 0 ? NODE_ACTION_ERASE : NODE_ACTION_WAIT;
}

bool departure_admit(struct decision *decision, struct pending_request *pending_request) {
    const struct register_node *request = &pending_request->message->register_node;
    const struct meta_node *node = proposed_node(decision, request->node);
    /* An exiting SQL daemon that is finishing its transactions may register with a new leader.
     * Otherwise it could not release its table locks, and all DDL would wait for it. */
    bool is_draining = node != NULL && node->departure == DEPARTURE_EXITING &&
                       node->role == ROLE_SQL && node->is_live && node->nonce == request->nonce;
    if (node != NULL && node->departure >= DEPARTURE_EXITING && !is_draining) {
        pending_request->action = NODE_ACTION_REMOVED;
        pending_request->reason = departure_reason(node);
        return false;
    }
    bool is_spare =
        (node == NULL || node->group == 0) && placement_group_count(&decision->proposed) > 0;
    if (!is_spare || request->stores.size == 0 || request->cluster_id != 0) return true;
    pending_request->reason = "this directory holds rows of an unknown cluster, but a new storage "
                              "daemon must start empty. Check --node and --data.";
    return false;
}

void departure_on_host_admitted(struct decision *decision, const struct host_record *host) {
    for (uint32_t i = 0; i < decision->proposed.node_count; i++) {
        struct meta_node *node = &decision->proposed.nodes[i];
        if (node->departure != DEPARTURE_REMOVED || !host_nodes_use(&host->nodes, node->node))
            continue;
        /* The new node continues the old record, so its registration numbers keep rising. */
        node->departure = DEPARTURE_NONE;
        node->leaves_alone = false;
        node->host = arena_copy(decision->arena, host->name);
        node->address = SLICE_EMPTY;
        decision_put_node(decision, node);
    }
}
