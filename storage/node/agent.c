/* agent.c: registration, configuration updates and heartbeats of a storage daemon. The invariants
 * are in agent.h. */
#include "storage/node/agent.h"

#include "base/deadline.h"
#include "row/json/json_build.h"
#include "storage/log/space.h"
#include "storage/node/store_private.h"
#include "wire/admin_command.h"

enum agent_state { AGENT_RECOVERING, AGENT_REGISTERING, AGENT_RECORDING, AGENT_SERVING };

static const struct machine_state states[] = {
    [AGENT_RECOVERING] = {"recovering", TO(AGENT_REGISTERING)},
    [AGENT_REGISTERING] = {"registering", TO(AGENT_RECORDING) | TO(AGENT_SERVING)},
    [AGENT_RECORDING] = {"recording", TO(AGENT_REGISTERING)},
    [AGENT_SERVING] = {"serving", 0},
};

void agent_open(struct agent *agent, struct store *store) {
    machine_open(&agent->machine, states, AGENT_RECOVERING);
    machine_set_name(&agent->machine, "agent", store->common.options.node);
    arena_open(&agent->arenas[0], store->common.options.source, 0);
    arena_open(&agent->arenas[1], store->common.options.source, 0);
    agent->register_us = agent->beat_us = UINT64_MAX;
    leader_open(&store->common.leader, store->common.options.timeout_scale);
    unreached_open(&agent->unreached, store->common.options.node);
    CHECK(store->common.incarnation == 0);
}

void agent_close(struct agent *agent) {
    arena_close(&agent->arenas[0]);
    arena_close(&agent->arenas[1]);
}

struct message *agent_message(struct store *store, enum message_kind kind, uint16_t to_node,
                              struct effects *out) {
    struct message *message = effects_message(out, kind);
    message->header.from_node = store->common.options.node;
    message->header.from_incarnation = store->common.incarnation;
    message->header.to_node = to_node;
    CHECK(message->header.shard == 0);
    return message;
}

/* ---- registration ---- */

static bool agent_may_register(const struct agent *agent) {
    return agent->machine.state == AGENT_REGISTERING || agent->machine.state == AGENT_SERVING;
}

static void agent_register(struct store *store, struct effects *out) {
    struct agent *agent = &store->agent;
    CHECK(agent_may_register(agent));
    agent->register_us = store->common.now_us + AGENT_REGISTER_US;
    struct message *message =
        agent_message(store, MESSAGE_REGISTER, store->common.leader.node, out);
    message->register_node =
        (struct register_node){.node = store->common.options.node,
                               .role = ROLE_STORAGE,
                               .nonce = store->common.options.registration_nonce,
                               .name = store->common.options.node_name,
                               .address = store->common.options.node_address,
                               .host = store->common.options.node_host};
    directory_describe(store, &message->register_node, out->arena);
    register_describe_program(&message->register_node, store->common.options.format_level_max);
}

/* Returns when to register again, or UINT64_MAX once the node has a configuration (AGENT-5). */
static uint64_t agent_register_due_us(const struct agent *agent) {
    return agent_may_register(agent) && agent->revision == 0 ? agent->register_us : UINT64_MAX;
}

void agent_begin(struct store *store, struct effects *out) {
    machine_move(&store->agent.machine, AGENT_REGISTERING);
    agent_register(store, out);
}

void agent_on_log_moved(struct store *store, struct effects *out) {
    if (store->agent.machine.state == AGENT_RECORDING && directory_is_recorded(store))
        agent_begin(store, out);
}

/* Stops the daemon. The message has any damage found by recovery, then the controller's reason. */
static void agent_stop(struct store *store, enum stop_kind kind, struct slice reason) {
    struct buffer text = buffer_of(&store->common.store_arena);
    if (store->directory.damage != NULL) buffer_printf(&text, "%s: ", store->directory.damage);
    buffer_append(&text, reason);
    store_stop(&store->common, kind, arena_text(text.arena, buffer_slice(&text)));
}

static void agent_wait(struct agent *agent, const struct registered *registered,
                       struct effects *out) {
    struct slice reason = slice_part(registered->reason, 0, sizeof agent->wait_reason - 1);
    agent->wait_revision = MAX(agent->wait_revision, registered->revision);
    if (reason.size == 0 || slice_equal(reason, slice_of_text(agent->wait_reason))) return;
    memcpy(agent->wait_reason, reason.data, reason.size);
    agent->wait_reason[reason.size] = '\0';
    effects_log(out, LOG_LEVEL_WARNING, arena_copy(out->arena, reason));
}

/* Obeys the controller's reply: waits, logs this run's number, or begins to serve (AGENT-6). */
static void agent_on_action(struct store *store, const struct registered *registered,
                            struct effects *out) {
    struct agent *agent = &store->agent;
    if (agent->machine.state != AGENT_REGISTERING) return;
    if (store->common.incarnation == 0 && registered->incarnation != 0) {
        store->common.incarnation = registered->incarnation;
        agent->beat_us = store->common.now_us;
    }
    if (registered->action == NODE_ACTION_WAIT) {
        agent_wait(agent, registered, out);
        return;
    }
    if (!store->common.is_recovered || store->common.incarnation == 0) return;
    agent->wait_reason[0] = '\0';
    store->common.timestamp_floor = MIN(registered->timestamp_floor, TIMESTAMP_MAX / 2);
    if (registered->action == NODE_ACTION_SERVE)
        machine_move(&agent->machine, AGENT_SERVING);
    else if (store->directory.identity_position == 0 &&
             directory_record(store, registered->cluster_id, out))
        machine_move(&agent->machine, AGENT_RECORDING);
}

static void agent_on_rebuild(struct store *store, const struct registered *registered,
                             struct effects *out) {
    /* Ignore a late order to delete the files if the daemon has been admitted since. */
    if (store->directory.identity_position != 0) return;
    if (store->directory.damage == NULL || damage_peers_are_verified(store)) {
        agent_stop(store, STOP_REBUILD, registered->reason);
        return;
    }
    struct registered wait = *registered;
    wait.action = NODE_ACTION_WAIT;
    wait.reason = SLICE_LITERAL(
        "the directory is damaged. The daemon is rebuilt once another "
        "replica has checked its files and found them intact. If that replica has rows without an "
        "intact copy, restore them or give them up: see docs/operating/disks.md.");
    agent_on_action(store, &wait, out);
}

static void agent_on_registered(struct store *store, const struct registered *registered,
                                struct effects *out) {
    if (registered->nonce != store->common.options.registration_nonce) return;
    switch ((enum node_action)registered->action) {
    case NODE_ACTION_SERVE:
    case NODE_ACTION_RECORD:
    case NODE_ACTION_WAIT: agent_on_action(store, registered, out); return;
    case NODE_ACTION_REBUILD: agent_on_rebuild(store, registered, out); return;
    case NODE_ACTION_REFUSE: agent_stop(store, STOP_REFUSED, registered->reason); return;
    case NODE_ACTION_RESTART: agent_stop(store, STOP_RESTART, registered->reason); return;
    case NODE_ACTION_ERASE: agent_stop(store, STOP_ERASE, registered->reason); return;
    case NODE_ACTION_REMOVED: agent_stop(store, STOP_REMOVED, registered->reason); return;
    }
}

/* ---- configuration ---- */

struct agent_peer *agent_peer_find(struct agent *agent, uint16_t node) {
    for (uint32_t i = 0; i < agent->peer_count; i++)
        if (agent->peers[i].node == node) return &agent->peers[i];
    return NULL;
}

/* Rebuilds the list of heartbeat peers, which are the other live nodes of this node group
 * (AGENT-4). */
static void agent_take_peers(struct store *store,
                             const struct cluster_configuration *configuration) {
    struct agent *agent = &store->agent;
    const struct configuration_node *own =
        configuration_node_find(configuration, store->common.options.node);
    struct agent_peer peers[AGENT_PEERS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < configuration->node_count && count < AGENT_PEERS_MAX; i++) {
        const struct configuration_node *node = &configuration->nodes[i];
        if (node->node == store->common.options.node || node->incarnation == 0) continue;
        bool is_near = own != NULL && own->group != 0 && node->group == own->group && node->is_live;
        if (!is_near) continue;
        const struct agent_peer *known = agent_peer_find(agent, node->node);
        peers[count] = (struct agent_peer){
            .node = node->node, .incarnation = node->incarnation, .heard_us = store->common.now_us};
        if (known != NULL && known->incarnation == node->incarnation) peers[count] = *known;
        count++;
    }
    memcpy(agent->peers, peers, count * sizeof *peers);
    agent->peer_count = count;
}

static void agent_on_configuration(struct store *store, const struct message *message,
                                   struct effects *out) {
    CHECK(message->header.kind == MESSAGE_CONFIGURATION);
    struct agent *agent = &store->agent;
    if (agent->wait_reason[0] != '\0' && message->configuration.revision > agent->wait_revision) {
        agent->wait_revision = message->configuration.revision;
        agent_register(store, out); /* the controller may admit the daemon now (AGENT-6) */
    }
    const bool is_damaged = store->directory.damage != NULL && store->common.incarnation != 0;
    if (agent->machine.state != AGENT_SERVING && !is_damaged)
        return; /* the controller sends it again after registration (AGENT-5) */
    const struct cluster_configuration *seen = store->damage.configuration;
    if (message->configuration.revision <= (seen != NULL ? seen->revision : agent->revision))
        return;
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
        store_stop(&store->common, STOP_REFUSED,
                   "a later incarnation of this daemon is registered. Check that no second process "
                   "runs with the same --node.");
        return;
    }
    if (own == NULL || own->incarnation < store->common.incarnation)
        return; /* the configuration predates our registration */
    agent->arena_used = 1 - agent->arena_used;
    agent_take_peers(store, configuration);
    if (is_damaged) {
        store->damage.configuration = configuration; /* It only needs its peers (DAMAGE-3). */
        return;
    }
    agent->configuration = configuration;
    agent->revision = message->configuration.revision;
    store->drain.has_controller = true;
    directory_log_configuration(store, &message->configuration, out);
    damage_on_format_level(store, configuration->format_level);
    unreached_on_configuration(&agent->unreached, store->common.now_us);
    store_on_configuration(store, configuration, out);
}

/* ---- peers ---- */

enum suspicion { SUSPECT_SILENT = 0, SUSPECT_PROVED = 1 };

static void agent_suspect(struct store *store, struct agent_peer *peer, enum suspicion suspicion,
                          struct effects *out) {
    CHECK(peer->node != store->common.options.node);
    peer->suspected_us = MAX(store->common.now_us, (uint64_t)1);
    struct message *message = agent_message(store, MESSAGE_SUSPECT, store->common.leader.node, out);
    message->suspect = (struct suspect){peer->node, peer->incarnation, (uint8_t)suspicion};
}

static void agent_on_peer(struct store *store, const struct message *message, struct effects *out) {
    const struct peer *event = &message->peer;
    struct agent *agent = &store->agent;
    bool is_meta_open = event->peer_state == PEER_OPEN && event->node == store->common.leader.node;
    if (event->node == store->common.leader.node) store->drain.has_controller = is_meta_open;
    if (is_meta_open && agent_may_register(agent))
        agent_register(store, out); /* the controller may have restarted (AGENT-1) */
    struct agent_peer *peer = agent_peer_find(agent, event->node);
    bool is_it =
        peer != NULL && (event->incarnation == 0 || event->incarnation == peer->incarnation);
    if (is_it && event->peer_state == PEER_DEAD) agent_suspect(store, peer, SUSPECT_PROVED, out);
    unreached_on_peer(&agent->unreached, event, store->common.now_us);
    if (store->common.is_recovered) store_on_peer(store, event, out);
}

/* The controller passes on the certain news that a daemon of another host has exited (T15). */
static void agent_on_suspect(struct store *store, const struct suspect *suspect,
                             struct effects *out) {
    if (suspect->has_exited && store->common.is_recovered)
        store_on_peer(store, &(struct peer){suspect->node, suspect->suspect_incarnation, PEER_DEAD},
                      out);
}

/* Sends the configuration to a SQL daemon that was declared dead, because the daemon may be unable
 * to hear that from the controller (N5). */
static void agent_tell_if_ended(struct store *store, const struct message_header *from,
                                struct effects *out) {
    const struct cluster_configuration *configuration = store->agent.configuration;
    if (!node_is_sql(from->from_node) || configuration == NULL ||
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
        agent_message(store, MESSAGE_UNREACHED, store->common.leader.node, out)->unreached = report;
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
    node_clock_on_beat(&store->common.clock, &message->beat, store->common.now_us);
    struct message *answer = agent_message(store, MESSAGE_BEAT, message->header.from_node, out);
    answer->beat = node_clock_answer(&store->common.clock, &message->beat, store->common.now_us);
    if (message->header.from_node == store->common.leader.node)
        answer->beat.log_floors = directory_log_floors(store, out->arena);
}

/* Returns the memory that is left for definitions. It adds 1, because 0 means unknown (M6). */
static uint64_t dictionary_room_bytes(const struct store *store) {
    if (store->common.configuration == NULL) return 0;
    const struct memory *memory = &store->common.memory;
    const uint64_t bytes_max = memory_pin_bytes(memory, MEMORY_PINS_MAX);
    return bytes_max - MIN(bytes_max, memory->pinned_bytes) + 1;
}

static void agent_beat(struct store *store, struct effects *out) {
    CHECK(store->common.incarnation != 0);
    struct agent *agent = &store->agent;
    /* Heartbeats are aligned to the clock, so that the daemons of a host wake up together. */
    agent->beat_us = (store->common.now_us / AGENT_BEAT_US + 1) * AGENT_BEAT_US;
    struct beat unasked = {.answer = 1, .data_bytes = store_data_bytes(store)};
    unasked.capacity_bytes = unasked.data_bytes + space_free_bytes(store->space);
    struct beat report = unasked;
    report.log_floors = directory_log_floors(store, out->arena);
    report.led_shards = store_led_shards(store, out->arena);
    report.sync_us = disk_watch_take_delay_us(store);
    report.is_sealed = drain_is_sealed(store);
    report.dictionary_room_bytes = dictionary_room_bytes(store);
    agent_message(store, MESSAGE_BEAT, store->common.leader.node, out)->beat = report;
    for (uint32_t i = 0; i < agent->peer_count; i++) {
        struct agent_peer *peer = &agent->peers[i];
        agent_message(store, MESSAGE_BEAT, peer->node, out)->beat = unasked;
        bool is_late = store->common.now_us >=
                           peer->heard_us + timeout_scaled(store->common.options.timeout_scale,
                                                           AGENT_SUSPECT_US) &&
                       store->common.now_us >= peer->suspected_us + AGENT_SUSPECT_US;
        if (is_late) agent_suspect(store, peer, SUSPECT_SILENT, out);
    }
    store_on_beat(store, out);
}

/* ---- commands of the `tessera` tool ---- */

static void agent_on_limit(struct store *store, const struct message *message,
                           struct effects *out) {
    store_limit_memory(store, message->admin.number);
    effects_answer(out, message, MESSAGE_ADMIN_REPLY)->admin_reply =
        (struct admin_reply){.nonce = message->admin.nonce, .status = STATUS_OK};
}

/* ---- dispatch ---- */

bool agent_follow_leader(struct store *store, const struct message *message, struct effects *out) {
    /* Stay silent during recovery, or the controller would think the crashed process is alive. */
    bool may_answer = store->agent.machine.state != AGENT_RECOVERING;
    enum leader_news news = leader_on_message(&store->common.leader, message, store->common.now_us,
                                              may_answer ? out : NULL);
    if (news == LEADER_RESIGNED) store->drain.has_controller = false;
    if (news == LEADER_CHANGED && agent_may_register(&store->agent)) agent_register(store, out);
    return news == LEADER_DELIVER || news == LEADER_CHANGED;
}

static void agent_on_status_request(struct store *store, const struct message *message,
                                    struct effects *out) {
    struct json_builder json = json_build_object(out->arena);
    store_describe(store, &json);
    struct message *answer = effects_answer(out, message, MESSAGE_STATUS_REPLY);
    answer->status_reply =
        (struct status_reply){message->status_request.nonce, json_build_text(&json)};
}

#define CASE_HANDLE(number, NAME, name, REPLY, handler, ...)                                       \
    case MESSAGE_##NAME: handler(store, message, out); return;
void agent_on_message(struct store *store, const struct message *message, struct effects *out) {
    CHECK(message->header.shard == 0);
    switch (message->header.kind) {
        STORAGE_NODE_MESSAGES(CASE_HANDLE)
    case MESSAGE_REGISTERED: agent_on_registered(store, &message->registered, out); return;
    case MESSAGE_CONFIGURATION: agent_on_configuration(store, message, out); return;
    case MESSAGE_PEER: agent_on_peer(store, message, out); return;
    case MESSAGE_SUSPECT: agent_on_suspect(store, &message->suspect, out); return;
    case MESSAGE_RESTART: drain_on_restart(store, message); return;
    case MESSAGE_BEAT: agent_on_beat(store, message, out); return;
    case MESSAGE_ADMIN:
        if (message->admin.command == ADMIN_LIMIT_MEMORY) agent_on_limit(store, message, out);
        return;
    default: return; /* a storage node serves no other kind of message */
    }
}

void agent_on_deadline(struct store *store, struct effects *out) {
    struct agent *agent = &store->agent;
    if (store->common.now_us >= agent_register_due_us(agent)) agent_register(store, out);
    if (store->common.now_us >= agent->beat_us) agent_beat(store, out);
    if (store->common.now_us >= agent->unreached.tick_us) agent_report_unreached(store, out);
}

uint64_t agent_deadline(const struct store *store) {
    const struct agent *agent = &store->agent;
    return deadline_min(deadline_min(agent->beat_us, agent->unreached.tick_us),
                        agent_register_due_us(agent));
}
