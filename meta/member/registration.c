/* registration.c: registers each starting process under a new, higher number, its incarnation.
 *
 * A SQL daemon registers once. A storage node registers twice, and records its incarnation in its
 * directory in between (AGENT-6).
 *
 *   (REGISTRATION-1) A storage node enters an in-sync set, and accepts configurations, only after
 *       its second registration has committed. Its directory is therefore never older than the
 *       placement says, unless someone has replaced it (N4a).
 *   (REGISTRATION-2) A node sees new revisions only from a controller process that has admitted it.
 *       Each start of the controller notes the last revision that the node can have seen until
 *       then. That limit stays true however far the placement moves on without the node (R6).
 *   (REGISTRATION-3) A controller that starts at another address forgets the addresses of all
 *       nodes. If the whole cluster was copied, they are those of the original's daemons, which
 *       have the same secret and would accept the connections.
 */
#include "base/hash.h"
#include "meta/core/context.h"
#include "meta/core/mediator.h"
#include "meta/core/placement_store.h"
#include "meta/member/departure.h"
#include "meta/member/membership.h"

static bool node_is_expected(const struct register_node *node) {
    switch ((enum node_role)node->role) {
    case ROLE_STORAGE: return node_storage_index(node->node) < NODES_MAX;
    case ROLE_SQL: return node_is_sql(node->node);
    case ROLE_META: return node->node >= NODE_META_FIRST && node->node < NODE_STORAGE_FIRST;
    case ROLE_STREAM: return node_is_stream(node->node);
    case ROLE_TOOL: return false;
    }
    return false;
}

/* Gives a node's process its registration number (incarnation). A repeated request with the same
 * nonce keeps that number (CONTROLLER-1). A new nonce gets a new one, which replaces the old. */
static enum status incarnation_decide(struct decision *decision,
                                      const struct register_node *request) {
    struct placement *proposed = &decision->proposed;
    /* The node has seen a newer configuration than the controller has, so the configuration store
     * must be an old copy. Refuse the node (R6). */
    if (request->role == ROLE_SQL && request->seen_revision > proposed->revision)
        return STATUS_INVALID;
    struct meta_node *node = proposed_node(decision, request->node);
    if (node != NULL && node->nonce == request->nonce && node->incarnation != 0) {
        if (incarnation_is_ended(proposed, node->incarnation)) return STATUS_UNAVAILABLE;
        if (node->is_live && slice_equal(node->address, request->address)) return STATUS_OK;
    } else {
        if (node == NULL && proposed->node_count == META_NODES_STORED_MAX) return STATUS_FULL;
        if (proposed->incarnation_last == UINT32_MAX) return STATUS_FULL;
        if (node == NULL) node = proposed_add_node(decision, request->node);
        if (node->role == ROLE_SQL && node->incarnation != 0)
            decision_end_incarnation(decision, node->incarnation);
        node->role = request->role;
        node->incarnation = ++proposed->incarnation_last;
        node->nonce = request->nonce;
    }
    node->is_live = true;
    node->name = request->name;
    node->address = request->address;
    /* A binlog node keeps the host that the controller assigned. If a leaving node could name
     * another host, the controller would remove that whole host with it. */
    if (node->role != ROLE_STREAM || node->host.size == 0) node->host = request->host;
    decision_put_node(decision, node);
    return STATUS_OK;
}

void registration_decide_own(struct controller *controller, struct decision *decision) {
    const struct controller_options *options = &controller->options;
    struct placement *proposed = &decision->proposed;
    const struct meta_node *own = placement_node(proposed, options->node);
    if (own != NULL && own->nonce == options->registration_nonce) return;
    bool has_moved = own != NULL && !slice_equal(own->address, options->node_address);
    for (uint32_t i = 0; i < proposed->node_count; i++) {
        struct meta_node *node = &proposed->nodes[i];
        bool needs_limit = node->role == ROLE_STORAGE && node->revision_max == REVISION_ANY;
        /* Note the last configuration that the node can know. A later one shows our store is
         * old. */
        if (needs_limit) node->revision_max = proposed->revision;
        /* The cluster may have been copied, so do not connect to the original's daemons. */
        if (has_moved) node->address = SLICE_EMPTY;
        if (needs_limit || has_moved) decision_put_node(decision, node);
    }
    const struct register_node request = {.node = options->node,
                                          .role = ROLE_META,
                                          .nonce = options->registration_nonce,
                                          .name = options->node_name,
                                          .address = options->node_address,
                                          .host = options->node_host};
    CHECK(node_is_expected(&request));
    if (incarnation_decide(decision, &request) != STATUS_OK) return;
    proposed->leader = options->node;
    proposed->epoch = proposed->incarnation_last;
    proposed->is_shared |= controller->placement_store->place == STORE_SHARED;
    decision_put_leader(decision);
}

bool registration_next_store(struct reader *stores, struct log_end *store_out) {
    store_out->shard = reader_u16(stores);
    store_out->term = reader_u32(stores);
    store_out->position = reader_u64(stores);
    return !stores->failed;
}

/* Records the state of a storage node's directory, and the end of each log in it. They determine
 * the primary after all replicas of a shard have restarted (R5). */
static void directory_note(struct controller *controller, const struct placement *proposed,
                           struct member_directory *directory,
                           const struct register_node *request) {
    directory->state = directory_classify(controller, proposed, request);
    if (directory->nonce != request->nonce) directory->reported_us = controller->now_us;
    directory->nonce = request->nonce;
    if (directory->stores == NULL)
        directory->stores = arena_array(&controller->controller_arena, struct log_end, SHARDS_MAX);
    struct reader stores = reader_of(request->stores);
    directory->store_count = 0;
    while (directory->store_count < SHARDS_MAX &&
           registration_next_store(&stores, &directory->stores[directory->store_count]))
        directory->store_count++;
}

/* Resets the in-memory state of a node that registers anew. This happens before the decision,
 * because the choice of a primary depends on the log positions that the node reports. */
static void registration_note(struct controller *controller, const struct placement *proposed,
                              const struct register_node *request) {
    struct member *member = member_of(controller, request->node);
    if (member == NULL) return;
    if (request->role == ROLE_STORAGE)
        directory_note(controller, proposed, &member->directory, request);
    const struct meta_node *node = placement_node(&controller->state.placement, request->node);
    if (node != NULL && node->nonce == request->nonce && member->is_registered) return;
    member->is_registered = false;
    member->suspect_since_us = UINT64_MAX;
    controller_on_registering(controller, request->node);
}

/* Lets a storage node serve once it has written its new registration number to disk. */
static void storage_admit(struct decision *decision, const struct register_node *request) {
    struct meta_node *node = proposed_node(decision, request->node);
    if (request->recorded_incarnation != node->incarnation || request->is_damaged) return;
    if (meta_node_is_admitted(node) && node->revision_max == REVISION_ANY) return;
    node->recorded_incarnation = node->incarnation;
    node->recorded_nonce = node->nonce;
    node->revision_max = REVISION_ANY;
    decision_put_node(decision, node);
}

void registration_decide(struct controller *controller, struct decision *decision,
                         struct pending_request *pending_request) {
    const struct register_node *request = &pending_request->message->register_node;
    bool is_storage = request->role == ROLE_STORAGE;
    pending_request->action = NODE_ACTION_REFUSE;
    pending_request->reason =
        "the controller refuses to register this daemon. Check that --node is the number of one of "
        "the cluster's daemons, and that --meta names the controller of this cluster.";
    pending_request->status = STATUS_DENIED;
    if (!node_is_expected(request) || !departure_admit(decision, pending_request)) return;
    if (!upgrade_admit(&decision->proposed, pending_request)) return;
    pending_request->status = STATUS_INVALID;
    if (is_storage && !directory_check(controller, decision, pending_request)) return;
    registration_note(controller, &decision->proposed, request);
    pending_request->status = incarnation_decide(decision, request);
    if (pending_request->status == STATUS_OK) upgrade_note_program(controller, request);
    if (!is_storage || pending_request->status != STATUS_OK) return;
    departure_on_register(controller, decision, request);
    storage_admit(decision, request);
}

void registration_confirm_all(struct controller *controller) {
    const struct placement *placement = &controller->state.placement;
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        const struct member *member = member_of(controller, node->node);
        if (node->role != ROLE_SQL || !node->is_live || member == NULL || !member->is_registered)
            continue;
        controller_message(controller, MESSAGE_REGISTERED, node->node)->registered =
            (struct registered){.status = STATUS_OK,
                                .nonce = node->nonce,
                                .node = node->node,
                                .incarnation = node->incarnation,
                                .revision = placement->revision,
                                .dictionary_version = controller_dictionary_version(controller)};
    }
}

/* Adds to the reply what a storage node or a refused program must do, and logs the reason unless it
 * is the same as last time. `node` is NULL if the node is not registered. */
static void action_answer(struct controller *controller,
                          const struct pending_request *pending_request,
                          const struct meta_node *node, struct registered *answer) {
    const struct register_node *request = &pending_request->message->register_node;
    const char *reason = pending_request->reason;
    enum node_action action = pending_request->action;
    if (node != NULL) action = directory_action_of(controller, node, &reason);
    answer->action = (uint8_t)action;
    answer->cluster_id = controller->state.placement.dictionary_id;
    answer->timestamp_floor = controller->state.placement.timestamp_floor;
    struct member *member = member_of(controller, request->node);
    if (reason == NULL || member == NULL) return;
    answer->reason = arena_copy(controller->out->arena, slice_of_text(reason));
    uint64_t hash = hash_bytes_seeded(answer->reason, request->nonce);
    if (member->directory.logged_hash == hash) return;
    member->directory.logged_hash = hash;
    bool is_refused = action == NODE_ACTION_REFUSE;
    struct slice name = slice_part(request->name, 0, IDENTIFIER_BYTES_MAX);
    const char *text = arena_printf(controller->out->arena, "%.*s (number %u) is %s: %s",
                                    (int)name.size, (const char *)name.data, request->node,
                                    is_refused ? "refused" : "told", reason);
    effects_log(controller->out, is_refused ? LOG_LEVEL_ERROR : LOG_LEVEL_WARNING,
                slice_of_text(text));
}

void registration_answer(struct controller *controller,
                         const struct pending_request *pending_request) {
    const struct register_node *request = &pending_request->message->register_node;
    const struct placement *placement = &controller->state.placement;
    const struct meta_node *node = placement_node(placement, request->node);
    bool is_storage = request->role == ROLE_STORAGE, is_ok = pending_request->status == STATUS_OK;
    bool is_current = node != NULL && node->nonce == request->nonce;
    /* Send no reply to a process that a newer one of the same node has already replaced. */
    if (is_storage && is_ok && !is_current) return;
    struct message *answer = controller_message(controller, MESSAGE_REGISTERED, request->node);
    answer->header.request_id = pending_request->message->header.request_id;
    answer->registered = (struct registered){
        .status = (uint8_t)pending_request->status,
        .nonce = request->nonce,
        .node = request->node,
        .incarnation = is_current ? node->incarnation : 0,
        .revision = placement->revision,
        .dictionary_version = controller_dictionary_version(controller),
    };
    if (pending_request->action == NODE_ACTION_REMOVED)
        answer->registered.action = NODE_ACTION_REMOVED;
    bool needs_action = is_storage || pending_request->status == STATUS_UNSUPPORTED;
    if (needs_action)
        action_answer(controller, pending_request, is_ok ? node : NULL, &answer->registered);
    struct member *member = member_of(controller, request->node);
    if (member == NULL || pending_request->status == STATUS_DENIED || (needs_action && !is_ok))
        return;
    if (is_current && !member->is_registered)
        controller->is_decision_wanted = true; /* The node can now be chosen as a primary. */
    member->is_registered = is_current;
    controller_push_configuration(controller, request->node);
    if (is_current) clocks_on_registered(controller, member);
    if (is_ok && request->role == ROLE_SQL) controller_on_sql_registered(controller, request->node);
}
