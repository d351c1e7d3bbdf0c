/* binlog.c: the controller's decisions about the binlog. binlog.h has the invariants, and
 * wire/binlog_state.h the stages. */
#include "meta/placement/binlog.h"
#include "base/hash.h"
#include "meta/core/context.h"
#include "meta/core/request.h"
#include "meta/member/membership.h"
#include "row/json/json_build.h"

#define TICK_US 1000000
/* A silent binlog writer is replaced after this time, which is long enough for a reboot. */
#define GONE_MS_DEFAULT 120000
/* A binlog writer on a leaving host counts as gone, and not as restarting, after this silence. */
#define LEFT_US 3000000

static uint16_t stream_index_of(uint16_t node) { return (uint16_t)(node - NODE_STREAM_FIRST + 1); }

/* ---- starting and ending a binlog ---- */

static void stream_begin(const struct controller *controller, struct decision *decision) {
    struct placement *proposed = &decision->proposed;
    struct binlog_state *binlog = &proposed->binlog;
    uint8_t server_uuid[BINLOG_UUID_BYTES];
    *binlog = (struct binlog_state){.stage = BINLOG_STARTING,
                                    .generation = binlog->generation + 1,
                                    .limits = binlog->limits,
                                    .first_file = 1};
    binlog_uuid_make(hash_pair(controller->options.registration_nonce, proposed->revision),
                     binlog->uuid);
    /* All binlogs of a cluster share the first half of their UUID, so old GTIDs are
     * recognizable. */
    binlog_server_uuid(proposed->dictionary_id, server_uuid);
    memcpy(binlog->uuid, server_uuid, BINLOG_UUID_BYTES / 2);
    decision_put_binlog(decision);
}

static uint64_t limit_choose(uint64_t given, uint64_t present, uint64_t fallback) {
    return given != 0 ? given : present != 0 ? present : fallback;
}

static struct binlog_limits limits_merge(const struct binlog_limits *given,
                                         const struct binlog_limits *present) {
    return (struct binlog_limits){
        limit_choose(given->file_bytes, present->file_bytes, BINLOG_FILE_BYTES_DEFAULT),
        limit_choose(given->keep_s, present->keep_s, BINLOG_KEEP_S_DEFAULT),
        limit_choose(given->keep_bytes, present->keep_bytes, BINLOG_KEEP_BYTES_DEFAULT),
        limit_choose(given->log_bytes, present->log_bytes, BINLOG_LOG_BYTES_DEFAULT)};
}

void binlog_decide_on(struct controller *controller, struct decision *decision,
                      struct pending_request *pending_request) {
    struct binlog_state *binlog = &decision->proposed.binlog;
    struct reader reader = reader_of(pending_request->message->admin.payload);
    struct binlog_limits given = {0};
    if (reader_left(&reader) > 0) binlog_limits_read(&reader, &given);
    const struct binlog_limits limits = limits_merge(&given, &binlog->limits);
    if (reader.failed || reader_left(&reader) > 0 || limits.file_bytes < BINLOG_FILE_BYTES_MIN ||
        limits.file_bytes > BINLOG_FILE_BYTES_MAX) {
        admin_refuse(pending_request, STATUS_INVALID, "the size of a file must be from 4K to 1G.");
    } else if (binlog_is_on(binlog) && limits.file_bytes != binlog->limits.file_bytes) {
        admin_refuse(pending_request, STATUS_INVALID,
                     "the size of a file cannot change while the binlog is on, because it decides "
                     "the positions of all consumers.");
    } else if (decision->proposed.dictionary_id == 0) {
        admin_refuse(pending_request, STATUS_BUSY, "the cluster is still being formed.");
    } else if (!binlog_is_on(binlog) || memcmp(&limits, &binlog->limits, sizeof limits) != 0) {
        binlog->limits = limits;
        if (!binlog_is_on(binlog)) stream_begin(controller, decision);
        decision_put_binlog(decision);
    }
}

void binlog_decide_off(struct decision *decision) {
    struct binlog_state *binlog = &decision->proposed.binlog;
    if (!binlog_is_on(binlog)) return;
    binlog->stage = BINLOG_ABSENT;
    binlog->member_count = 0;
    decision_put_binlog(decision);
}

void binlog_rebuild(const struct controller *controller, struct decision *decision,
                    const struct binlog_state *before) {
    struct binlog_state *binlog = &decision->proposed.binlog;
    if (before->generation > binlog->generation) *binlog = *before;
    if (binlog_is_on(binlog)) stream_begin(controller, decision);
    if (binlog->generation != 0) decision_put_binlog(decision);
}

/* ---- choosing hosts for the stream nodes, the daemons that write the binlog ---- */

static bool store_is_first(const struct placement *placement, const struct meta_node *store) {
    for (const struct meta_node *node = placement->nodes; node < store; node++)
        if (node->role == ROLE_STORAGE && slice_equal(node->host, store->host)) return false;
    return true;
}

/* Returns the node number for a binlog writer on this storage node's host, or 0 if there is none.
 * If the cluster has no host records, hosts are numbered in the order of their storage nodes. */
static uint16_t stream_node_beside(const struct placement *placement,
                                   const struct meta_node *store) {
    const struct host_record *host =
        host_of_node(placement->hosts, placement->host_count, store->node);
    if (host != NULL) return (uint16_t)(NODE_STREAM_FIRST + host->number - 1);
    uint16_t number = NODE_STREAM_FIRST;
    for (const struct meta_node *node = placement->nodes; placement->host_count == 0; node++) {
        if (node->role != ROLE_STORAGE) continue;
        if (slice_equal(node->host, store->host)) return node_is_stream(number) ? number : 0;
        number += store_is_first(placement, node);
    }
    return 0;
}

static bool store_is_usable(const struct meta_node *node) {
    return node->role == ROLE_STORAGE && node->is_live && node->departure == DEPARTURE_NONE;
}

/* Gives the binlog writer a port on its host. Returns false if the host has none left. */
static bool port_reserve(struct decision *decision, uint16_t number) {
    const struct placement *proposed = &decision->proposed;
    if (stream_index_of(number) > proposed->host_count) return true;
    struct host_record host = proposed->hosts[stream_index_of(number) - 1];
    if (host_nodes_have(&host.nodes, number)) return true;
    if (host.port + host_port_count(&host.nodes) > UINT16_MAX ||
        !host_nodes_add(&host.nodes, (struct host_run){number, 1}))
        return false;
    decision_put_host(decision, &host);
    return true;
}

/* Chooses a host for another binlog writer, preferably in another zone than the first. Returns one
 * of its storage nodes, or NULL. */
static const struct meta_node *host_choose(const struct placement *placement) {
    const struct binlog_state *binlog = &placement->binlog;
    const struct meta_node *first =
        binlog->member_count == 0 ? NULL : placement_node(placement, binlog->members[0].node);
    const struct meta_node *chosen = NULL;
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *store = &placement->nodes[i];
        if (!store_is_usable(store) || (chosen != NULL && slice_equal(store->host, chosen->host)))
            continue;
        const uint16_t number = stream_node_beside(placement, store);
        if (number == 0 || binlog_member_find(binlog, number) != NULL) continue;
        if (first == NULL || !meta_nodes_share_zone(first, store)) return store;
        if (chosen == NULL) chosen = store;
    }
    return chosen;
}

/* ---- adding and replacing the daemons that write the binlog ---- */

static void member_add(struct controller *controller, struct decision *decision,
                       const struct meta_node *store) {
    struct binlog_state *binlog = &decision->proposed.binlog;
    const uint16_t number = stream_node_beside(&decision->proposed, store);
    struct member *member = member_of(controller, number);
    if (member == NULL || !port_reserve(decision, number)) return;
    member->heard_us = controller->now_us; /* Restart the timeout, so the daemon can start. */
    const struct slice host = store->host;
    struct meta_node *node = proposed_node(decision, number);
    if (node == NULL) node = proposed_add_node(decision, number);
    node->role = ROLE_STREAM;
    node->name = slice_of_text(arena_printf(decision->arena, "stream%u", stream_index_of(number)));
    node->host = host;
    node->departure = DEPARTURE_NONE;
    node->leaves_alone = false;
    decision_put_node(decision, node);
    binlog->members[binlog->member_count++] = (struct binlog_member){number, false};
    decision_put_binlog(decision);
}

static bool member_is_silent_for(struct controller *controller, const struct meta_node *node,
                                 uint64_t us) {
    const struct member *member = member_of(controller, node->node);
    return !node->is_live && (member == NULL || controller->now_us >= member->heard_us + us);
}

static bool host_is_usable(const struct placement *placement, struct slice host) {
    for (uint32_t i = 0; i < placement->node_count; i++)
        if (store_is_usable(&placement->nodes[i]) && slice_equal(placement->nodes[i].host, host))
            return true;
    return false;
}

static bool member_must_go(struct controller *controller, const struct placement *placement,
                           uint32_t index) {
    const struct binlog_state *binlog = &placement->binlog;
    const struct meta_node *node = placement_node(placement, binlog->members[index].node);
    const struct binlog_member *other = &binlog->members[1 - index];
    const bool is_needless =
        !binlog->members[index].has_files || (binlog->member_count == 2 && other->has_files &&
                                              placement_node(placement, other->node)->is_live);
    /* A leaving node stays while it has the only copy of the binlog files, unless it is dead. */
    if (node->departure != DEPARTURE_NONE)
        return is_needless || member_is_silent_for(controller, node, LEFT_US);
    const uint32_t gone_ms = controller->options.stream_gone_ms;
    return is_needless &&
           member_is_silent_for(controller, node,
                                1000 * (uint64_t)(gone_ms != 0 ? gone_ms : GONE_MS_DEFAULT)) &&
           (!host_is_usable(placement, node->host) || host_choose(placement) != NULL);
}

/* Replaces at most one dead or leaving binlog writer. The new host is chosen before the old node is
 * dropped, so that the same host is not picked again. */
static void members_replace(struct controller *controller, struct decision *decision) {
    struct binlog_state *binlog = &decision->proposed.binlog;
    for (uint32_t i = 0; i < binlog->member_count; i++) {
        if (!member_must_go(controller, &decision->proposed, i)) continue;
        const struct meta_node *store = host_choose(&decision->proposed);
        binlog->members[i] = binlog->members[--binlog->member_count];
        decision_put_binlog(decision);
        if (binlog->stage == BINLOG_STARTING) stream_begin(controller, decision);
        if (store != NULL) member_add(controller, decision, store);
        return;
    }
}

void binlog_on_report(struct controller *controller, const struct message *message) {
    const uint16_t number = message->header.from_node;
    const struct meta_node *node = placement_node(&controller->state.placement, number);
    struct member *member = member_of(controller, number);
    if (member == NULL || node == NULL || node->incarnation != message->header.from_incarnation)
        return;
    member->binlog_report = message->binlog_report;
    controller->is_decision_wanted = true;
}

static void report_apply(struct controller *controller, struct decision *decision,
                         struct binlog_member *listed) {
    struct binlog_state *binlog = &decision->proposed.binlog;
    struct member *member = member_of(controller, listed->node);
    if (member == NULL) return;
    const struct binlog_report report = member->binlog_report;
    /* The report is consumed. If the decision is not committed, the node sends it again. */
    member->binlog_report = (struct binlog_report){0};
    if (report.generation != binlog->generation) return;
    if (binlog->stage == BINLOG_STARTING && report.holding == BINLOG_HOLDS_NOTHING) {
        /* The first writer cannot read the shards' logs for this binlog, so start a new binlog. */
        stream_begin(controller, decision);
        return;
    }
    const bool has_files = report.holding == BINLOG_HOLDS_UNKNOWN
                               ? listed->has_files
                               : report.holding == BINLOG_HOLDS_FILES;
    if (has_files == listed->has_files && report.first_file <= binlog->first_file) return;
    listed->has_files = has_files;
    if (has_files) binlog->stage = BINLOG_RUNNING;
    if (binlog->stage == BINLOG_RUNNING)
        binlog->first_file = MAX(binlog->first_file, report.first_file);
    decision_put_binlog(decision);
}

static bool stream_is_lost(const struct binlog_state *binlog) {
    for (uint32_t i = 0; i < binlog->member_count; i++)
        if (binlog->members[i].has_files) return false;
    return binlog->stage == BINLOG_RUNNING;
}

/* Removes dead binlog writers that are no longer in use, so that no upgrade waits for them. */
static void former_members_remove(struct decision *decision) {
    struct placement *proposed = &decision->proposed;
    for (uint32_t i = 0; i < proposed->node_count; i++) {
        struct meta_node *node = &proposed->nodes[i];
        if (node->role != ROLE_STREAM || node->is_live || node->departure != DEPARTURE_NONE ||
            binlog_member_find(&proposed->binlog, node->node) != NULL)
            continue;
        node->departure = DEPARTURE_REMOVED;
        node->leaves_alone = true;
        decision_put_node(decision, node);
    }
}

void binlog_decide(struct controller *controller, struct decision *decision) {
    struct placement *proposed = &decision->proposed;
    struct binlog_state *binlog = &proposed->binlog;
    if (binlog->generation == 0 && controller->options.binlog_limits.file_bytes != 0 &&
        proposed->dictionary_id != 0) {
        binlog->limits = limits_merge(&controller->options.binlog_limits, &binlog->limits);
        stream_begin(controller, decision);
    }
    if (binlog->generation == 0) return;
    controller->binlog_tick_us = controller->now_us + TICK_US;
    for (uint32_t i = 0; i < binlog->member_count; i++)
        report_apply(controller, decision, &binlog->members[i]);
    members_replace(controller, decision);
    if (stream_is_lost(binlog)) stream_begin(controller, decision);
    /* A starting binlog has a single node, because one node must choose where it begins. */
    const uint32_t wanted =
        binlog->stage == BINLOG_RUNNING ? BINLOG_MEMBERS_MAX : binlog_is_on(binlog);
    const struct meta_node *store = binlog->member_count < wanted ? host_choose(proposed) : NULL;
    if (store != NULL) member_add(controller, decision, store);
    /* Reserve the ports again, because giving the first host an address replaces its record. */
    for (uint32_t i = 0; i < binlog->member_count; i++)
        (void)port_reserve(decision, binlog->members[i].node);
    former_members_remove(decision);
}

uint64_t binlog_deadline(const struct controller *controller) {
    const struct placement *placement = &controller->state.placement;
    for (uint32_t i = 0; i < placement->binlog.member_count && !controller->is_recovering; i++)
        if (!placement_node(placement, placement->binlog.members[i].node)->is_live)
            return controller->binlog_tick_us;
    return UINT64_MAX;
}

/* ---- log lines and status ---- */

static void line_log(struct controller *controller, enum log_level level, const char *format,
                     uint32_t number) {
    char *text = arena_printf(controller->out->arena, "binlog: %s %u", format, number);
    effects_log(controller->out, level, slice_of_text(text));
}

void binlog_log(struct controller *controller, const struct binlog_state *before,
                const struct binlog_state *after) {
    if (before->stage == BINLOG_RUNNING && after->stage == BINLOG_STARTING)
        line_log(controller, LOG_LEVEL_ERROR,
                 "consumers must start anew, because no daemon can continue stream",
                 before->generation);
    if (before->stage != BINLOG_RUNNING && after->stage == BINLOG_RUNNING)
        line_log(controller, LOG_LEVEL_INFO, "consumers can read stream", after->generation);
    if (binlog_is_on(before) && !binlog_is_on(after))
        line_log(controller, LOG_LEVEL_INFO, "an operator has ended stream", before->generation);
    for (uint32_t i = 0; i < after->member_count; i++)
        if (binlog_member_find(before, after->members[i].node) == NULL)
            line_log(controller, LOG_LEVEL_INFO, "a stream daemon is added on host",
                     stream_index_of(after->members[i].node));
    for (uint32_t i = 0; i < before->member_count && binlog_is_on(after); i++)
        if (binlog_member_find(after, before->members[i].node) == NULL)
            line_log(controller, LOG_LEVEL_WARNING, "the stream daemon is dropped on host",
                     stream_index_of(before->members[i].node));
}

static const char *uuid_text(const uint8_t uuid[BINLOG_UUID_BYTES], struct arena *arena) {
    struct buffer text = buffer_of(arena);
    for (uint32_t i = 0; i < BINLOG_UUID_BYTES; i++)
        buffer_printf(&text, "%s%02x", i == 4 || i == 6 || i == 8 || i == 10 ? "-" : "", uuid[i]);
    return arena_text(arena, buffer_slice(&text));
}

void binlog_describe(const struct placement *placement, struct json_builder *json) {
    static const char *const stages[] = {"off", "starting", "running"};
    const struct binlog_state *binlog = &placement->binlog;
    struct json_builder facts = json_build_object(json->arena);
    struct json_builder members = json_build_array(json->arena);
    for (uint32_t i = 0; i < binlog->member_count; i++) {
        const struct meta_node *node = placement_node(placement, binlog->members[i].node);
        struct json_builder member = json_build_object(json->arena);
        json_add_number(&member, "node", node->node);
        json_add_slice(&member, "name", node->name);
        json_add_slice(&member, "host", node->host);
        json_add_bool(&member, "live", node->is_live);
        json_add_bool(&member, "has_files", binlog->members[i].has_files);
        json_add(&members, NULL, &member.value);
    }
    json_add_text(&facts, "stage", stages[binlog->stage]);
    json_add_number(&facts, "generation", binlog->generation);
    json_add_text(&facts, "uuid", uuid_text(binlog->uuid, json->arena));
    json_add_number(&facts, "first_file", binlog->first_file);
    json_add_number(&facts, "file_bytes", binlog->limits.file_bytes);
    json_add_number(&facts, "keep_seconds", binlog->limits.keep_s);
    json_add_number(&facts, "keep_bytes", binlog->limits.keep_bytes);
    json_add_number(&facts, "log_bytes", binlog->limits.log_bytes);
    json_add(&facts, "members", &members.value);
    json_add(json, "binlog", &facts.value);
}
