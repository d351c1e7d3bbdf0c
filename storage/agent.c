/* agent.c: registration, configuration updates and heartbeats of a storage daemon. The invariants
 * are in agent.h. */
#include "storage/agent.h"

#include "base/deadline.h"
#include "row/json/json_build.h"
#include "storage/replica/backup.h"
#include "storage/store_private.h"

enum agent_state { AGENT_RECOVERING, AGENT_REGISTERING, AGENT_SERVING };

static const struct machine_state states[] = {
    [AGENT_RECOVERING] = {"recovering", TO(AGENT_REGISTERING)},
    [AGENT_REGISTERING] = {"registering", TO(AGENT_SERVING)},
    [AGENT_SERVING] = {"serving", 0},
};

void agent_open(struct agent *agent, struct store *store) {
    machine_open(&agent->machine, states, AGENT_RECOVERING);
    machine_trace(&agent->machine, store->common.trace, "agent", store->common.options.node);
    arena_open(&agent->arenas[0], store->common.options.source, 0);
    arena_open(&agent->arenas[1], store->common.options.source, 0);
    agent->register_us = agent->beat_us = UINT64_MAX;
    unreached_open(&agent->unreached, store->common.options.node);
    CHECK(store->common.incarnation == 0);
}

void agent_close(struct agent *agent) {
    arena_close(&agent->arenas[0]);
    arena_close(&agent->arenas[1]);
}

static struct message *agent_message(struct store *store, enum message_kind kind, uint16_t to_node,
                                     struct effects *out) {
    struct message *message = effects_message(out, kind);
    message->header.from_node = store->common.options.node;
    message->header.from_incarnation = store->common.incarnation;
    message->header.to_node = to_node;
    CHECK(message->header.shard == 0);
    return message;
}

/* ---- registration ---- */

/* Returns the end of each shard's log, packed as u16 shard, u32 term, u64 position. A replica with
 * an incomplete copy reports zeros, like one with a new disk, so that it is not chosen as primary.
 */
static struct slice agent_describe_logs(const struct store *store, struct arena *arena) {
    struct buffer logs = buffer_of(arena);
    for (uint32_t i = 0; i < store->shard_count; i++) {
        const struct shard *shard = store->shards[i];
        bool is_incomplete = !backup_is_complete(shard);
        uint8_t entry[14];
        store_le16(entry, shard->id);
        store_le32(entry + 2, is_incomplete ? 0 : shard_log_term(shard, shard->log.appended));
        store_le64(entry + 6, is_incomplete ? 0 : shard->log.appended);
        buffer_append(&logs, slice_of(entry, sizeof entry));
    }
    CHECK(logs.size == 14 * (size_t)store->shard_count);
    return buffer_slice(&logs);
}

static void agent_register(struct store *store, struct effects *out) {
    CHECK(store->common.is_recovered);
    struct agent *agent = &store->agent;
    agent->register_us = store->common.now_us + AGENT_REGISTER_US;
    struct message *message =
        agent_message(store, MESSAGE_REGISTER, store->common.options.meta_node, out);
    message->register_node =
        (struct register_node){.node = store->common.options.node,
                               .role = ROLE_STORAGE,
                               .nonce = store->common.options.registration_nonce,
                               .name = store->common.options.node_name,
                               .address = store->common.options.node_address,
                               .host = store->common.options.node_host,
                               .seen_revision = agent->revision,
                               .stores = agent_describe_logs(store, out->arena)};
}

/* Returns when to register again, or UINT64_MAX once the node has a configuration (AGENT-5). */
static uint64_t agent_register_due_us(const struct agent *agent) {
    bool is_complete = agent->machine.state == AGENT_SERVING && agent->revision != 0;
    return agent->machine.state == AGENT_RECOVERING || is_complete ? UINT64_MAX
                                                                   : agent->register_us;
}

void agent_begin(struct store *store, struct effects *out) {
    CHECK(store->common.is_recovered && store->recovery == NULL);
    machine_move(&store->agent.machine, AGENT_REGISTERING);
    agent_register(store, out);
}

void agent_recover_revision(struct store *store, uint64_t revision) {
    CHECK(store->agent.machine.state == AGENT_RECOVERING);
    store->agent.revision = MAX(store->agent.revision, revision);
}

static void agent_on_registered(struct store *store, const struct message *message,
                                struct effects *out) {
    CHECK(message->header.kind == MESSAGE_REGISTERED);
    struct agent *agent = &store->agent;
    const struct registered *registered = &message->registered;
    if (registered->nonce != store->common.options.registration_nonce) return;
    if (registered->status != STATUS_OK) {
        if (registered->status == STATUS_OLD_TERM || registered->status == STATUS_DENIED)
            effects_stop(out,
                         /* The controller also refuses a node that has seen a newer configuration
                          * than its own (R6). */
                         "the controller refuses to register this storage daemon. Check that "
                         "--node is one of the cluster's storage nodes, and that --meta names the "
                         "controller of this cluster.");
        return;
    }
    if (agent->machine.state != AGENT_REGISTERING) return;
    store->common.incarnation = registered->incarnation;
    /* Reset the known revision, so that the next configuration is accepted even if this node had
     * already seen it before its restart. */
    agent->revision = 0;
    agent->beat_us = store->common.now_us;
    machine_move(&agent->machine, AGENT_SERVING);
}

/* ---- configuration ---- */

static struct agent_peer *agent_peer_find(struct agent *agent, uint16_t node) {
    for (uint32_t i = 0; i < agent->peer_count; i++)
        if (agent->peers[i].node == node) return &agent->peers[i];
    return NULL;
}

/* Rebuilds the list of heartbeat peers, which are the other live nodes of this node group
 * (AGENT-4). */
static void agent_take_peers(struct store *store) {
    CHECK(store->agent.configuration != NULL);
    struct agent *agent = &store->agent;
    const struct cluster_configuration *configuration = agent->configuration;
    const struct configuration_node *own =
        configuration_node_find(configuration, store->common.options.node);
    struct agent_peer peers[AGENT_PEERS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < configuration->node_count && count < AGENT_PEERS_MAX; i++) {
        const struct configuration_node *node = &configuration->nodes[i];
        if (node->node == store->common.options.node || node->incarnation == 0) continue;
        bool is_near =
            node->role == ROLE_STORAGE && own != NULL && node->group == own->group && node->is_live;
        if (!is_near) continue;
        const struct agent_peer *known = agent_peer_find(agent, node->node);
        peers[count] = (struct agent_peer){node->node, node->incarnation, store->common.now_us, 0};
        if (known != NULL && known->incarnation == node->incarnation) peers[count] = *known;
        count++;
    }
    memcpy(agent->peers, peers, count * sizeof *peers);
    agent->peer_count = count;
}

/* Logs the revision, so that the node can report it when it registers after a restart (R6). */
static void agent_log_revision(struct store *store, struct slice bytes, struct effects *out) {
    struct agent *agent = &store->agent;
    if (!redo_has_room(store->common.redo)) return;
    struct record record = {.kind = RECORD_REVISION,
                            .shard = 0,
                            .term = 1,
                            .position = redo_appended_position(store->common.redo, 0) + 1,
                            .revision = {agent->revision, bytes}};
    struct buffer buffer = buffer_of(out->arena);
    if (record_size(&record) > redo_record_bytes_max(store->common.redo))
        record.revision.configuration = SLICE_EMPTY;
    enum status status = redo_append(store->common.redo, record_append(&buffer, &record));
    if (status != STATUS_OK) return;
    redo_applied(store->common.redo, 0, record.position);
    store_want_turn_end(&store->common);
}

static void agent_on_configuration(struct store *store, const struct message *message,
                                   struct effects *out) {
    CHECK(message->header.kind == MESSAGE_CONFIGURATION);
    struct agent *agent = &store->agent;
    if (agent->machine.state != AGENT_SERVING)
        return; /* the controller sends it again after registration (AGENT-5) */
    if (message->configuration.revision <= agent->revision) return;
    struct arena *arena = &agent->arenas[1 - agent->arena_used];
    struct cluster_configuration *configuration = NULL;
    arena_reset(arena);
    if (configuration_read(message->configuration.configuration, arena, &configuration) !=
        STATUS_OK)
        return;
    const struct configuration_node *own =
        configuration_node_find(configuration, store->common.options.node);
    if (own != NULL && own->incarnation > store->common.incarnation) {
        /* another process has replaced this one (AGENT-3) */
        store->common.stop_reason = "a later incarnation of this node is registered. Check that no "
                                    "second process runs with the same --node.";
        return;
    }
    if (own == NULL || own->incarnation < store->common.incarnation)
        return; /* the configuration predates our registration */
    agent->configuration = configuration;
    agent->arena_used = 1 - agent->arena_used;
    agent->revision = message->configuration.revision;
    agent_log_revision(store, message->configuration.configuration, out);
    agent_take_peers(store);
    unreached_on_configuration(&agent->unreached, store->common.now_us);
    store_on_configuration(store, configuration, out);
}

/* ---- peers ---- */

enum suspicion { SUSPECT_SILENT = 0, SUSPECT_PROVED = 1 };

static void agent_suspect(struct store *store, struct agent_peer *peer, enum suspicion suspicion,
                          struct effects *out) {
    CHECK(peer->node != store->common.options.node);
    peer->suspected_us = MAX(store->common.now_us, (uint64_t)1);
    struct message *message =
        agent_message(store, MESSAGE_SUSPECT, store->common.options.meta_node, out);
    message->suspect = (struct suspect){peer->node, peer->incarnation, (uint8_t)suspicion};
}

static void agent_on_peer(struct store *store, const struct message *message, struct effects *out) {
    const struct peer *event = &message->peer;
    struct agent *agent = &store->agent;
    bool is_meta_open =
        event->peer_state == PEER_OPEN && event->node == store->common.options.meta_node;
    if (is_meta_open && agent->machine.state != AGENT_RECOVERING)
        agent_register(store, out); /* the controller may have restarted (AGENT-1) */
    struct agent_peer *peer = agent_peer_find(agent, event->node);
    bool is_it =
        peer != NULL && (event->incarnation == 0 || event->incarnation == peer->incarnation);
    if (is_it && event->peer_state == PEER_DEAD) agent_suspect(store, peer, SUSPECT_PROVED, out);
    unreached_on_peer(&agent->unreached, event, store->common.now_us);
    store_on_peer(store, event, out);
}

/* Sends the configuration to a SQL daemon that was declared dead, because the daemon may be unable
 * to hear that from the controller (N5). */
static void agent_tell_if_ended(struct store *store, const struct message_header *from,
                                struct effects *out) {
    const struct cluster_configuration *configuration = store->agent.configuration;
    if (from->from_node < NODE_SQL_FIRST || configuration == NULL ||
        !configuration_has_ended(configuration, from->from_incarnation))
        return;
    size_t size = configuration_encoded_size(configuration);
    struct writer writer = writer_of(arena_alloc(out->arena, size), size);
    configuration_write(&writer, configuration);
    agent_message(store, MESSAGE_CONFIGURATION, from->from_node, out)->configuration =
        (struct configuration){configuration->revision, writer_written(&writer)};
}

static void agent_report_unreached(struct store *store, struct effects *out) {
    struct agent *agent = &store->agent;
    struct unreached report;
    if (unreached_tick(&agent->unreached, agent->configuration, store->common.now_us, out->arena,
                       &report))
        agent_message(store, MESSAGE_UNREACHED, store->common.options.meta_node, out)->unreached =
            report;
}

static void agent_on_beat(struct store *store, const struct message *message, struct effects *out) {
    CHECK(message->header.kind == MESSAGE_BEAT);
    struct agent_peer *peer = agent_peer_find(&store->agent, message->header.from_node);
    if (peer != NULL && message->header.from_incarnation == peer->incarnation) {
        peer->heard_us = store->common.now_us;
        peer->suspected_us = 0;
    }
    agent_tell_if_ended(store, &message->header, out);
    if (message->beat.answer) return;
    struct message *answer = agent_message(store, MESSAGE_BEAT, message->header.from_node, out);
    answer->beat = (struct beat){message->beat.sequence, 1};
}

static void agent_beat(struct store *store, struct effects *out) {
    CHECK(store->common.incarnation != 0);
    struct agent *agent = &store->agent;
    /* Heartbeats are aligned to the clock, so that the daemons of a host wake up together. */
    agent->beat_us = (store->common.now_us / AGENT_BEAT_US + 1) * AGENT_BEAT_US;
    const struct beat unasked = {.answer = 1};
    agent_message(store, MESSAGE_BEAT, store->common.options.meta_node, out)->beat = unasked;
    for (uint32_t i = 0; i < agent->peer_count; i++) {
        struct agent_peer *peer = &agent->peers[i];
        agent_message(store, MESSAGE_BEAT, peer->node, out)->beat = unasked;
        bool is_late = store->common.now_us >= peer->heard_us + AGENT_SUSPECT_US &&
                       store->common.now_us >= peer->suspected_us + AGENT_SUSPECT_US;
        if (is_late) agent_suspect(store, peer, SUSPECT_SILENT, out);
    }
}

/* ---- dispatch ---- */

void agent_on_message(struct store *store, const struct message *message, struct effects *out) {
    CHECK(message->header.shard == 0);
    switch (message->header.kind) {
    case MESSAGE_REGISTERED: agent_on_registered(store, message, out); return;
    case MESSAGE_CONFIGURATION: agent_on_configuration(store, message, out); return;
    case MESSAGE_PEER: agent_on_peer(store, message, out); return;
    case MESSAGE_BEAT: agent_on_beat(store, message, out); return;
    case MESSAGE_STATUS_REQUEST: {
        struct json_builder json = json_build_object(out->arena);
        store_describe(store, &json);
        struct message *answer = effects_answer(out, message, MESSAGE_STATUS_REPLY);
        answer->status_reply =
            (struct status_reply){message->status_request.nonce, json_build_text(&json)};
        return;
    }
    default: return; /* a storage node serves no other kind of message */
    }
}

void agent_on_deadline(struct store *store, struct effects *out) {
    CHECK(store->common.is_recovered);
    struct agent *agent = &store->agent;
    if (store->common.now_us >= agent_register_due_us(agent)) agent_register(store, out);
    if (agent->machine.state == AGENT_SERVING && store->common.now_us >= agent->beat_us)
        agent_beat(store, out);
    if (store->common.now_us >= agent->unreached.tick_us) agent_report_unreached(store, out);
}

uint64_t agent_deadline(const struct store *store) {
    const struct agent *agent = &store->agent;
    switch ((enum agent_state)agent->machine.state) {
    case AGENT_RECOVERING: return UINT64_MAX;
    case AGENT_REGISTERING: return agent_register_due_us(agent);
    case AGENT_SERVING:
        return deadline_min(deadline_min(agent->beat_us, agent->unreached.tick_us),
                            agent_register_due_us(agent));
    }
    UNREACHABLE();
}
