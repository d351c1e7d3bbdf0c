/* directory_check.c: decides whether a storage node may serve from the directory that it has (N4).
 *
 *     the directory                         the node
 *     is another cluster's                  is refused
 *     is ahead of the placement             waits, and the controller stops (R6)
 *     has rows of a group that it has left  erases them while other replicas serve (REPLICA-MOVE-1)
 *     is a copy of a running node's         is refused
 *     is empty                              waits until it is in no in-sync set, and then joins
 *     is stale or damaged                   waits until other replicas serve, and is then rebuilt
 *     ... and no in-sync replica is intact  is refused, and `tessera recover` can go on (R9)
 *
 *   (DIRECTORY-CHECK-1) The result of the check is not stored. The directory stays as it is while
 *       the node waits, so the next controller comes to the same result. And an operator who has
 *       started a node with the wrong files can still put the right ones back.
 *   (DIRECTORY-CHECK-2) A new process at another address replaces a live one only after RIVAL_US.
 *       Its connection has displaced that of the old process, which reconnects and registers in
 *       that time if it still runs. A process at the same address is a restart, and does not wait,
 *       unless its directory is an old copy. A host keeps its name and its socket paths when it
 *       moves, so the machine that it has left seems to have the same address.
 *   (DIRECTORY-CHECK-3) Files are set aside only while each of the node's shards has a live
 *       primary, and no in-sync set names the node.
 *   (DIRECTORY-CHECK-4) A directory is refused for being ahead of the placement only after a write
 *       of the placement has succeeded. A leader that was deposed unnoticed has an old placement,
 *       of which every healthy directory is ahead.
 */
#include "base/planted.h"
#include "meta/core/context.h"
#include "meta/core/placement_store.h"
#include "meta/member/departure.h"
#include "meta/member/membership.h"

/* How long a second process with a live node's number waits for the first to show that it runs.
 * This exceeds the longest reconnect delay, and is below the registration's retry interval. */
#define RIVAL_US 900000

#define EMPTY_REMEDY                                                                               \
    "If this daemon's directory is lost, start it with an empty one, and it copies its rows from " \
    "another replica."

/* ---- checks before a node is registered ---- */

static bool refuse(struct pending_request *pending_request, const char *reason) {
    pending_request->action = NODE_ACTION_REFUSE;
    pending_request->reason = reason;
    return false;
}

static bool delay(struct pending_request *pending_request, const char *reason) {
    pending_request->action = NODE_ACTION_WAIT;
    pending_request->reason = reason;
    return false;
}

/* Stops the controller, because a storage node has shown that our stored state is wrong. */
static bool placement_refuse(struct controller *controller, struct pending_request *pending_request,
                             const char *finding) {
    const char *remedy = placement_store_is_shared(controller)
                             ? "If etcd has lost data or was restored from a snapshot"
                             : "Put back this cluster's newest meta.sqlite and meta.sqlite-wal. If "
                               "they are lost";
    const struct register_node *request = &pending_request->message->register_node;
    struct cluster_configuration *seen;
    if (!placement_store_is_shared(controller) &&
        configuration_read(request->configuration, controller->out->arena, &seen) == STATUS_OK &&
        seen->is_placement_shared)
        remedy = "The placement has moved to etcd since. Run `tessera start` while the controller "
                 "of another host runs. If all of etcd is lost";
    controller->stop_reason = arena_printf(
        &controller->controller_arena,
        "%s is %s the directory of daemon %u has seen. No rows were changed. %s, run "
        "`tessera down` and `tessera recover`, which rebuilds the placement from the storage "
        "daemons.",
        placement_store_name(controller), finding, request->node, remedy);
    return delay(pending_request, NULL);
}

bool directory_is_ahead(const struct placement *placement, const struct register_node *request) {
    static const struct meta_node unknown;
    const struct meta_node *node = placement_node(placement, request->node);
    if (node == NULL) node = &unknown;
    if (request->seen_revision > MIN(node->revision_max, placement->revision)) return true;
    if (request->recorded_incarnation > node->incarnation) return true;
    /* The same registration number with another nonce comes from a diverged copy of our store. */
    if (request->recorded_incarnation == 0) return false;
    if (request->recorded_incarnation == node->recorded_incarnation)
        return request->recorded_nonce != node->recorded_nonce;
    return request->recorded_incarnation == node->incarnation &&
           request->recorded_nonce != node->nonce;
}

static bool directory_predates_move(const struct placement *placement,
                                    const struct register_node *request) {
    return placement_store_predates_move(placement, request->seen_revision) &&
           placement_store_predates_move(placement, request->recorded_incarnation);
}

/* Returns whether a registering process may replace the node's current one. A process that is no
 * restart must wait RIVAL_US, and is refused if the current one turns out to be running. */
static bool rival_check(struct controller *controller, const struct meta_node *node,
                        struct pending_request *pending_request) {
    const struct register_node *request = &pending_request->message->register_node;
    struct member *member = member_of(controller, node->node);
    if (member == NULL) return true;
    struct member_directory *directory = &member->directory;
    if (request->nonce == node->nonce) {
        directory->is_rival_refuted = true;
        return true;
    }
    if (pending_request->message->header.from_incarnation != 0)
        return refuse(pending_request,
                      "a later incarnation of this daemon is registered. Check that "
                      "no second process runs with the same --node.");
    bool is_gone = !node->is_live || member->dead_incarnation == node->incarnation;
    bool is_same_place =
        slice_equal(node->address, request->address) && slice_equal(node->host, request->host);
    bool is_old_copy = request->recorded_incarnation != 0 &&
                       request->recorded_incarnation < node->recorded_incarnation;
    if (is_gone || (is_same_place && !is_old_copy) || node->address.size == 0) return true;
    if (directory->rival_nonce != request->nonce) {
        directory->rival_nonce = request->nonce;
        directory->rival_since_us = controller->now_us;
        directory->is_rival_refuted = false;
    }
    if (directory->is_rival_refuted)
        return refuse(
            pending_request,
            arena_printf(&pending_request->pending_request_arena,
                         "daemon %u is already running at %.*s. Two daemons cannot have the "
                         "same --node, even with copies of one directory. Stop that one "
                         "first if you are moving it, and otherwise delete this copy.",
                         node->node, (int)MIN(node->address.size, 200),
                         (const char *)node->address.data));
    uint64_t since_us = MAX(directory->rival_since_us, controller->resumed_us);
    return controller->now_us >= since_us + controller_scaled(controller, RIVAL_US) ||
           delay(pending_request, NULL);
}

bool directory_check(struct controller *controller, struct decision *decision,
                     struct pending_request *pending_request) {
    const struct placement *placement = &decision->proposed;
    const struct register_node *request = &pending_request->message->register_node;
    const struct meta_node *node = placement_node(placement, request->node);
    bool is_foreign = request->cluster_id != 0 && request->cluster_id != placement->dictionary_id;
    if (is_foreign && PLANTED(ADMIT_FOREIGN)) return true;
    if (is_foreign && !placement->has_dictionary)
        return placement_refuse(controller, pending_request, "not the one that");
    if (is_foreign)
        return refuse(
            pending_request,
            "this directory belongs to another cluster than the controller. "
            "Check --data and --meta, and put back whichever files were exchanged. " EMPTY_REMEDY);
    if (!PLANTED(TRUST_PLACEMENT) && directory_is_ahead(placement, request)) {
        if ((node == NULL || node->revision_max != REVISION_ANY) &&
            !directory_predates_move(placement, request))
            return placement_refuse(controller, pending_request, "older than the one that");
        /* Here the directory is wrong and not the placement: this leader has already accepted the
         * node's real directory, or the numbers are from before the migration to etcd. */
        /* Force a write, so that a deposed leader with outdated state fails before it refuses. */
        decision_put_leader(decision);
        return refuse(pending_request,
                      "this directory comes from a copy of the cluster that has run on its own. "
                      "Put back this daemon's own directory. " EMPTY_REMEDY);
    }
    return node == NULL || rival_check(controller, node, pending_request);
}

/* ---- the state of a directory ---- */

static uint64_t reported_position(const struct register_node *request, uint16_t shard) {
    struct reader stores = reader_of(request->stores);
    for (struct log_end store; registration_next_store(&stores, &store);)
        if (store.shard == shard) return store.position;
    return 0;
}

static bool directory_is_empty(const struct register_node *request) {
    struct reader stores = reader_of(request->stores);
    for (struct log_end store; registration_next_store(&stores, &store);)
        if (store.position != 0) return false;
    return request->cluster_id == 0 && request->seen_revision == 0;
}

/* Returns whether a log in the directory is shorter than it has once been (N4b). */
static bool directory_is_short(struct controller *controller, const struct placement *placement,
                               const struct register_node *request) {
    if (PLANTED(IGNORE_FLOORS)) return false;
    for (uint32_t i = 0; i < placement->shard_count; i++) {
        const struct configuration_shard *shard = &placement->shards[i];
        const struct configuration_replica *replica =
            configuration_replica_find(shard, request->node);
        if (replica == NULL) continue;
        if (reported_position(request, shard->shard) < log_floor_of(controller, shard, replica))
            return true;
    }
    return false;
}

enum directory_state directory_classify(struct controller *controller,
                                        const struct placement *placement,
                                        const struct register_node *request) {
    const struct meta_node *node = placement_node(placement, request->node);
    if (request->is_damaged) return DIRECTORY_DAMAGED;
    if (node != NULL && node->nonce == request->nonce) {
        if (meta_node_is_admitted(node) || request->recorded_incarnation == node->incarnation)
            return DIRECTORY_USABLE;
        /* A directory once found to be an old copy stays so, even if the node is out of sync
         * now. */
        if (directory_state_of(controller, node) == DIRECTORY_STALE) return DIRECTORY_STALE;
    }
    if (directory_is_empty(request)) return DIRECTORY_EMPTY;
    if (PLANTED(TRUST_DIRECTORY)) return DIRECTORY_USABLE;
    if (node != NULL && request->recorded_incarnation < node->recorded_incarnation)
        return DIRECTORY_STALE; /* The node has since run with newer files than these. */
    return directory_is_short(controller, placement, request) ? DIRECTORY_STALE : DIRECTORY_USABLE;
}

enum directory_state directory_state_of(struct controller *controller,
                                        const struct meta_node *node) {
    const struct member *member = node == NULL ? NULL : member_of(controller, node->node);
    bool is_known = member != NULL && member->directory.nonce == node->nonce;
    return is_known ? member->directory.state : DIRECTORY_UNKNOWN;
}

const char *directory_state_text(enum directory_state state) {
    CHECK(state >= DIRECTORY_EMPTY);
    if (state == DIRECTORY_EMPTY) return "is empty";
    return state == DIRECTORY_STALE ? "is an old copy" : "is damaged";
}

/* ---- telling a registered node what to do ---- */

/* Returns whether every in-sync replica of the shard has come back without its data. */
static bool shard_is_lost(struct controller *controller, const struct configuration_shard *shard) {
    for (uint32_t i = 0; i < shard->replica_count; i++) {
        const struct meta_node *node =
            placement_node(&controller->state.placement, shard->replicas[i].node);
        if (directory_state_of(controller, node) < DIRECTORY_EMPTY) return false;
    }
    return true;
}

/* Returns whether all directories of a group are damaged, so that `tessera recover` cannot help. */
static bool group_is_damaged(struct controller *controller, uint16_t group) {
    const struct placement *placement = &controller->state.placement;
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        if (node->group == group && directory_state_of(controller, node) != DIRECTORY_DAMAGED)
            return false;
    }
    return true;
}

static const char *shard_lost_text(struct controller *controller,
                                   const struct configuration_shard *shard) {
    struct buffer text = buffer_of(controller->out->arena);
    buffer_printf(&text, "no intact replica has all commits of shard %u", shard->shard);
    for (uint32_t i = 0; i < shard->replica_count; i++) {
        const struct meta_node *node =
            placement_node(&controller->state.placement, shard->replicas[i].node);
        buffer_printf(&text, "%s the directory of %.*s %s", i == 0 ? ":" : ", and",
                      (int)node->name.size, (const char *)node->name.data,
                      directory_state_text(directory_state_of(controller, node)));
    }
    const char *remedy = "Put the newest files back if they exist. Otherwise run `tessera down` "
                         "and `tessera recover`, which shows what is left, or restore a backup.";
    if (group_is_damaged(controller, shard->group))
        remedy =
            "Put an intact copy of the damaged file back, such as from a snapshot of the disk. "
            "Otherwise create a new cluster, and load a backup with `tessera restore`.";
    buffer_printf(&text, ". %s", remedy);
    return arena_text(text.arena, buffer_slice(&text));
}

/* Returns the action for a node whose directory is empty, stale or damaged. It may discard its
 * files and copy the rows anew only while other replicas serve all of its shards. */
static enum node_action action_without_data(struct controller *controller,
                                            const struct meta_node *node, const char **reason_out) {
    const struct placement *placement = &controller->state.placement;
    enum directory_state state = directory_state_of(controller, node);
    uint16_t awaited_shard = 0;
    bool has_replicas = false;
    for (uint32_t i = 0; i < placement->shard_count; i++) {
        const struct configuration_shard *shard = &placement->shards[i];
        if (shard->group != node->group || shard->term == 0) continue;
        bool is_in_sync = configuration_replica_find(shard, node->node) != NULL;
        if (is_in_sync && shard_is_lost(controller, shard)) {
            *reason_out = shard_lost_text(controller, shard);
            return NODE_ACTION_REFUSE;
        }
        has_replicas = true;
        bool is_served = replica_is_live(placement, shard->primary, shard->primary_incarnation);
        if (awaited_shard == 0 && (is_in_sync || (!is_served && state != DIRECTORY_EMPTY)))
            awaited_shard = shard->shard;
    }
    if (awaited_shard == 0 && state == DIRECTORY_EMPTY) return NODE_ACTION_RECORD;
    const char *next = "The daemon sets its files aside, and copies its rows from other replicas.";
    struct arena *arena = controller->out->arena;
    bool is_spare = node->group == 0 && placement_group_count(placement) > 0;
    if (is_spare)
        next = "The daemon is a spare, and sets its files aside.";
    else if (!has_replicas)
        next = "The cluster has no other copy of it. Put back the right files.";
    if (awaited_shard != 0)
        next = arena_printf(arena, "The daemon is rebuilt once another replica serves shard %u.",
                            awaited_shard);
    *reason_out = arena_printf(arena, "the directory %s. %s", directory_state_text(state), next);
    if (!has_replicas && !is_spare) return NODE_ACTION_REFUSE;
    return awaited_shard != 0 ? NODE_ACTION_WAIT : NODE_ACTION_REBUILD;
}

enum node_action directory_action_of(struct controller *controller, const struct meta_node *node,
                                     const char **reason_out) {
    *reason_out = NULL;
    if (meta_node_is_admitted(node))
        return node->revision_max == REVISION_ANY ? NODE_ACTION_SERVE : NODE_ACTION_RECORD;
    enum directory_state state = directory_state_of(controller, node);
    /* A damaged directory does not tell whose rows it has (LOST-GROUP-4). */
    if (state == DIRECTORY_DAMAGED && node->group == 0 &&
        controller->state.placement.intact_table_id_min != 0) {
        *reason_out =
            "the directory is damaged, and may have the last copy of rows of a node group "
            "that was given up. Move it away or delete it, and start the daemon again.";
        return NODE_ACTION_REFUSE;
    }
    if (node->left_group != 0) return departure_action(controller, node, reason_out);
    if (state == DIRECTORY_UNKNOWN) return NODE_ACTION_WAIT;
    if (state == DIRECTORY_USABLE) return NODE_ACTION_RECORD;
    return action_without_data(controller, node, reason_out);
}
