/* election.c: the roles of a controller, the standby's polls and the leader's heartbeats. The
 * invariants are in election.h. */
#include "meta/leader/election.h"
#include "base/hash.h"
#include "base/planted.h"
#include "meta/core/context.h"
#include "meta/core/event_log.h"
#include "meta/core/mediator.h"
#include "meta/core/placement_store.h"
#include "meta/core/request.h"
#include "meta/leader/timing.h"
#include "meta/member/membership.h"
#include "row/json/json_build.h"
#include "wire/admin_command.h"

#define NEVER_US UINT64_MAX

#define OUTDATED_REASON "its meta.sqlite is an old copy, and the placement has moved to etcd since"
#define DOUBT_TEXT                                                                                 \
    "waits, because this directory may be an old copy of a cluster that has gained hosts since. "  \
    "Start the other hosts. If none has gone on without this one, run `tessera up --alone`."

enum { CLAIMING, LEADING, STANDBY };
static const struct machine_state states[] = {
    [CLAIMING] = {"claiming", TO(LEADING) | TO(STANDBY)},
    [LEADING] = {"leading", TO(STANDBY)},
    [STANDBY] = {"standby", TO(CLAIMING)},
};

static uint64_t nonce_after(uint64_t nonce) { return hash_bytes(slice_of(&nonce, sizeof nonce)); }

static void standby_begin(struct controller *controller) {
    struct election *election = controller->election;
    machine_move(&election->machine, STANDBY);
    election->leader.has_resigned |= election->leader.node == controller->options.node;
    controller->epoch = controller->incarnation = 0;
    election->has_stood_by = true;
    election->tick_us = election->register_at_us = controller->now_us;
    election->quiet_since_us = NEVER_US;
    /* New nonces make the next registration and the next election get new, higher numbers. */
    election->nonce = nonce_after(controller->options.registration_nonce);
    controller->options.registration_nonce = nonce_after(election->nonce);
}

void election_open(struct controller *controller) {
    struct election *election = controller->election;
    machine_open(&election->machine, states, CLAIMING);
    leader_open(&election->leader, controller->options.timeout_scale);
    arena_open(&election->configuration_arena, controller->options.source, 0);
    election->missed_since_us =
        controller->now_us + controller_scaled(controller, ELECTION_REQUEST_US);
    election->has_heard_of_migration = controller->options.knows_migration;
    election->asks_until_us =
        controller->now_us + controller_scaled(controller, ELECTION_SETTLE_US);
    if (controller->options.is_joined && !controller->is_recovering) standby_begin(controller);
    placement_store_read(controller);
    effects_deadline(controller->out, election_deadline(controller));
}

void election_close(struct controller *controller) {
    arena_close(&controller->election->configuration_arena);
}

bool election_is_standby(const struct controller *controller) {
    return controller->election->machine.state == STANDBY;
}

static bool is_other_controller(const struct controller *controller, uint16_t node) {
    return node_is_controller(node) && node != controller->options.node;
}

static bool has_other_controllers(const struct controller *controller) {
    for (uint32_t i = 0; i < controller->member_count; i++)
        if (is_other_controller(controller, controller->members[i].node)) return true;
    return false;
}

static bool own_store_is_outdated(const struct controller *controller) {
    return controller->election->has_heard_of_migration && !placement_store_is_shared(controller);
}

/* Steps down to a standby and drops the leader's state. `reason` is logged unless it is NULL. */
static void election_yield(struct controller *controller, const char *reason) {
    struct election *election = controller->election;
    if (election->machine.state == LEADING) election->missed_since_us = controller->now_us;
    if (reason != NULL)
        effects_log(
            controller->out, LOG_LEVEL_WARNING,
            slice_of_text(arena_printf(controller->out->arena,
                                       "this controller is a standby now, because %s", reason)));
    standby_begin(controller);
    controller_start_over(controller);
}

/* Records a newly seen election term, and restarts the timeout to give its leader time. */
static void epoch_see(struct controller *controller, uint32_t epoch) {
    struct election *election = controller->election;
    if (epoch <= election->epoch_seen) return;
    election->epoch_seen = epoch;
    election->missed_since_us = MAX(election->missed_since_us, controller->now_us);
}

/* ---- the configuration that a standby knows ---- */

/* Sends a standby's copy of the configuration, so that the node learns the controllers' addresses.
 * The message has no election term, so the node does not take it for an order of the leader. */
static void configuration_tell(struct controller *controller, uint16_t node) {
    struct configuration known = controller->election->configuration;
    if (known.revision == 0) return;
    known.configuration = arena_copy(controller->out->arena, known.configuration);
    controller_message(controller, MESSAGE_CONFIGURATION, node)->configuration = known;
}

/* Returns the decoded configuration if it is newer than the known one, and otherwise NULL. */
static const struct cluster_configuration *configuration_keep(struct controller *controller,
                                                              const struct configuration *news) {
    struct election *election = controller->election;
    struct cluster_configuration *decoded;
    if (news->revision <= election->configuration.revision ||
        configuration_read(news->configuration, controller->out->arena, &decoded) != STATUS_OK)
        return NULL;
    arena_reset(&election->configuration_arena);
    election->configuration = (struct configuration){
        news->revision, arena_copy(&election->configuration_arena, news->configuration)};
    election->has_heard_of_migration |= decoded->is_placement_shared != 0;
    election->controller_count = 0;
    for (uint32_t i = 0; i < decoded->node_count; i++)
        election->controller_count += decoded->nodes[i].role == ROLE_META;
    return decoded;
}

/* Passes the configuration read from etcd to this process's network layer and its peers. */
static void configuration_on_loaded(struct controller *controller) {
    const struct placement *placement = &controller->state.placement;
    if (!placement->is_formed || !placement_store_is_shared(controller)) return;
    const struct configuration loaded = {placement->revision,
                                         placement_encode(placement, controller->out->arena)};
    if (configuration_keep(controller, &loaded) == NULL) return;
    configuration_tell(controller, controller->options.node);
    for (uint32_t i = 0; i < controller->member_count; i++)
        if (controller->members[i].is_connected)
            configuration_tell(controller, controller->members[i].node);
}

/* ---- polling the nodes on whether they still hear the leader (pre-vote) ---- */

static void vote_note(struct controller *controller, uint16_t node, const struct polled *polled) {
    struct member *member = member_of(controller, node);
    epoch_see(controller, polled->epoch);
    if (member == NULL) return;
    takeover_on_vote(controller, node, polled);
    struct member_vote *vote = &member->vote;
    if (vote->at_us == 0 ||
        controller->now_us > vote->at_us + controller_scaled(controller, ELECTION_GAP_US))
        vote->since_us = controller->now_us;
    vote->at_us = controller->now_us;
    vote->misses_leader = polled->misses_leader != 0;
}

struct tally {
    /* The nodes that answer polls, and those of them that do not hear the leader. */
    uint32_t heard, missing;
    /* The controllers that do not hear the leader, and those of them with a lower node number. */
    uint32_t controllers, before;
    bool has_contact; /* Another controller has been in steady contact, so we are not cut off. */
};

static struct tally tally_of(const struct controller *controller) {
    struct tally tally = {0};
    for (uint32_t i = 0; i < controller->member_count; i++) {
        const struct member *member = &controller->members[i];
        const struct member_vote *vote = &member->vote;
        if (vote->at_us == 0 ||
            controller->now_us > vote->at_us + controller_scaled(controller, ELECTION_RECENT_US))
            continue;
        bool is_controller = node_is_controller(member->node);
        tally.heard++;
        tally.has_contact |=
            is_controller &&
            vote->at_us >= vote->since_us + controller_scaled(controller, ELECTION_CONTACT_US);
        if (!vote->misses_leader) continue;
        tally.missing++;
        tally.controllers += is_controller;
        tally.before += member->node < controller->options.node;
    }
    return tally;
}

enum support {
    SUPPORT_NONE,
    SUPPORT_NODES, /* Most nodes that answer this standby do not hear the leader. */
    SUPPORT_FULL,  /* In addition, a majority of the controllers do not hear it. */
};

static enum support support_of(const struct controller *controller) {
    const struct election *election = controller->election;
    struct tally tally = tally_of(controller);
    if (controller->now_us <
        election->missed_since_us +
            controller_scaled(controller, LEADER_TIMEOUT_US + tally.before * ELECTION_RANK_US))
        return SUPPORT_NONE;
    if (PLANTED(LATE_ELECTION) &&
        controller->now_us < election->missed_since_us + ELECTION_REQUEST_US)
        return SUPPORT_NONE;
    if (PLANTED(SKIP_POLL)) return SUPPORT_FULL;
    if (tally.missing == 0 || 2 * (tally.missing + 1) <= tally.heard + 1) return SUPPORT_NONE;
    return 2 * (tally.controllers + 1) > election->controller_count ? SUPPORT_FULL : SUPPORT_NODES;
}

/* ---- the standby ---- */

static void standby_register(struct controller *controller) {
    const struct controller_options *options = &controller->options;
    struct election *election = controller->election;
    election->register_at_us = controller->now_us + ELECTION_REQUEST_US;
    if (election->leader.node == options->node) return;
    struct arena *arena = controller->out->arena;
    struct message *message =
        controller_message(controller, MESSAGE_REGISTER, election->leader.node);
    message->register_node =
        (struct register_node){.node = options->node,
                               .role = ROLE_META,
                               .nonce = election->nonce,
                               .name = arena_copy(arena, options->node_name),
                               .address = arena_copy(arena, options->node_address),
                               .host = arena_copy(arena, options->node_host)};
    register_describe_program(&message->register_node, options->format_level_max);
}

static void standby_on_registered(struct controller *controller,
                                  const struct registered *registered) {
    struct election *election = controller->election;
    if (registered->nonce != election->nonce) return;
    if (registered->action == NODE_ACTION_REMOVED)
        effects_stop_as(controller->out, STOP_REMOVED, "this daemon's host has left the cluster");
    else if (registered->status == STATUS_UNSUPPORTED)
        effects_stop_as(controller->out, STOP_REFUSED,
                        arena_text(&controller->process_arena, registered->reason));
    else if (registered->status == STATUS_DENIED)
        effects_stop_as(controller->out, STOP_REFUSED,
                        "the leading controller refuses to register this one. Check --node and "
                        "--meta, and that this host has not left the cluster.");
    if (registered->status != STATUS_OK) return;
    controller->incarnation = registered->incarnation;
    election->register_at_us = NEVER_US;
}

static void standby_on_peer(struct controller *controller, const struct peer *peer) {
    struct election *election = controller->election;
    members_on_peer(controller, peer);
    /* Tell the leader that a process has exited, because only its own host can observe that. */
    if (peer->peer_state == PEER_DEAD && election->leader.node != controller->options.node)
        controller_message(controller, MESSAGE_SUSPECT, election->leader.node)->suspect =
            (struct suspect){peer->node, peer->incarnation, .has_exited = 1};
    if (peer->peer_state != PEER_OPEN) return;
    configuration_tell(controller, peer->node);
    if (peer->node == election->leader.node) standby_register(controller);
}

/* Switches to etcd, because the local meta.sqlite was lost or predates the migration. */
static void standby_follow_migration(struct controller *controller) {
    controller->placement_store->place = STORE_SHARED;
    placement_store_read(controller);
}

static void standby_on_configuration(struct controller *controller, const struct message *message) {
    (void)configuration_keep(controller, &message->configuration);
    /* Only a leader's message (it has a term) proves that the copy to etcd is complete. */
    if (own_store_is_outdated(controller) && message->header.controller_epoch != 0)
        standby_follow_migration(controller);
}

static void standby_on_message(struct controller *controller, const struct message *message) {
    switch (message->header.kind) {
    case MESSAGE_PEER: standby_on_peer(controller, &message->peer); return;
    case MESSAGE_REGISTERED: standby_on_registered(controller, &message->registered); return;
    case MESSAGE_CONFIGURATION: standby_on_configuration(controller, message); return;
    case MESSAGE_SUSPECT:
        if (message->header.controller_epoch != 0)
            takeover_on_report(controller, &message->suspect);
        return;
    case MESSAGE_ADMIN: election_redirect_admin(controller, message); return;
    case MESSAGE_BEAT:
        if (message->beat.answer) return;
        controller_message(controller, MESSAGE_BEAT, message->header.from_node)->beat =
            node_clock_answer(&controller->clocks->own, &message->beat, controller->now_us);
        return;
    }
}

/* Returns whether to send to a node. One that was reported dead counts if its socket is open,
 * because a restarted process may be waiting there for our first message. */
static bool member_may_listen(const struct member *member) {
    return member->is_connected || member->is_closed_by_notice;
}

static void standby_poll(struct controller *controller, uint16_t nominee) {
    struct election *election = controller->election;
    uint64_t now_us = controller->now_us;
    bool hurries =
        now_us + LEADER_BEAT_US >=
            election->missed_since_us + controller_scaled(controller, LEADER_MISSED_US) &&
        now_us < election->missed_since_us + controller_scaled(controller, ELECTION_SETTLE_US);
    election->tick_us = now_us + (hurries ? ELECTION_RETRY_US : LEADER_BEAT_US);
    for (uint32_t i = 0; i < controller->member_count; i++)
        if (member_may_listen(&controller->members[i]))
            controller_message(controller, MESSAGE_POLL, controller->members[i].node)->leader_poll =
                (struct leader_poll){.epoch = election->epoch_seen,
                                     .misses_leader = leader_is_missed(&election->leader, now_us),
                                     .knows_migration = election->has_heard_of_migration,
                                     .successor = nominee};
}

static void standby_work(struct controller *controller) {
    struct election *election = controller->election;
    uint64_t now_us = controller->now_us;
    if (election->register_at_us <= now_us) standby_register(controller);
    if (election->tick_us <= now_us) standby_poll(controller, 0);
    if (controller->operation_tag == 0 && election->nominated_epoch != 0)
        placement_store_read(controller);
    bool wants_takeover = takeover_is_wanted(controller);
    if (controller->operation_tag != 0) return;
    if (!wants_takeover &&
        now_us < election->missed_since_us + controller_scaled(controller, LEADER_TIMEOUT_US))
        return;
    uint64_t pause_us =
        support_of(controller) == SUPPORT_FULL ? ELECTION_RETRY_US : ELECTION_GAP_US;
    if (wants_takeover) pause_us = ELECTION_RECENT_US;
    if (now_us >= election->last_read_us + pause_us) placement_store_read(controller);
}

/* Returns whether this standby should try to replace the leader named in the loaded placement. */
static bool standby_should_claim(struct controller *controller) {
    struct election *election = controller->election;
    const struct placement *placement = &controller->state.placement;
    uint64_t revision = controller->placement_store->revision;
    if (election->quiet_since_us == NEVER_US || election->quiet_revision != revision)
        election->quiet_since_us = controller->now_us;
    election->quiet_revision = revision;
    /* A controller that the placement does not list cannot lead, since no node connects to it. */
    const struct meta_node *own = placement_node(placement, controller->options.node);
    if (own == NULL || own->departure == DEPARTURE_REMOVED) return false;
    /* The leader has asked this standby to succeed it, so no timeout is needed. */
    if (election->nominated_epoch == placement->epoch) return true;
    enum support support = support_of(controller);
    /* A live leader that cannot reach a standby rewrites etcd as a sign of life (ELECTION-2). */
    bool is_quiet = controller->now_us >=
                    election->quiet_since_us + controller_scaled(controller, ELECTION_QUIET_US);
    return support == SUPPORT_FULL || (support == SUPPORT_NODES && is_quiet) ||
           takeover_decide(controller);
}

static void standby_claim(struct controller *controller) {
    struct election *election = controller->election;
    machine_move(&election->machine, CLAIMING);
    controller->incarnation = 0;
    controller->placement_store->failing_since_us = NEVER_US;
    controller_on_elected(controller);
    if (tally_of(controller).has_contact && election->nominated_epoch == 0)
        members_on_claim(controller); /* Silence during the election counts toward timeouts. */
    else
        members_forget_failures(controller);
    election->nominated_epoch = 0;
}

/* ---- the leader ---- */

/* Returns whether the leader must rewrite the store as a sign of life. It must if it has lost
 * contact with a standby, but still reaches at least half of the storage nodes (ELECTION-2). */
static bool leader_must_rewrite(struct controller *controller) {
    const struct placement *placement = &controller->state.placement;
    uint32_t store_count = 0, live_count = 0;
    bool has_lost_standby = false;
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        if (node->departure == DEPARTURE_REMOVED || node->is_given_up) continue;
        store_count += node->role == ROLE_STORAGE;
        live_count += node->role == ROLE_STORAGE && node->is_live;
        if (!is_other_controller(controller, node->node)) continue;
        const struct member *member = member_of(controller, node->node);
        has_lost_standby |= member == NULL || member->vote.misses_leader ||
                            controller->now_us >
                                member->vote.at_us + controller_scaled(controller, ELECTION_GAP_US);
    }
    return has_lost_standby && 2 * live_count >= store_count;
}

bool election_may_be_isolated(const struct controller *controller) {
    if (!placement_store_is_shared(controller) || !has_other_controllers(controller)) return false;
    uint64_t heard_us = controller->election->last_read_us;
    for (uint32_t i = 0; i < controller->member_count; i++)
        if (is_other_controller(controller, controller->members[i].node))
            heard_us = MAX(heard_us, controller->members[i].vote.at_us);
    return controller->now_us > heard_us + controller_scaled(controller, ELECTION_RECENT_US);
}

static void leader_beat(struct controller *controller) {
    controller->election->tick_us = (controller->now_us / LEADER_BEAT_US + 1) * LEADER_BEAT_US;
    for (uint32_t i = 0; i < controller->member_count; i++)
        if (member_may_listen(&controller->members[i]))
            controller_message(controller, MESSAGE_BEAT, controller->members[i].node)->beat.answer =
                1;
}

static void leader_tick(struct controller *controller) {
    struct placement_store *store = controller->placement_store;
    leader_beat(controller);
    takeover_report(controller);
    placement_store_probe(controller);
    if (placement_store_is_shared(controller) &&
        controller->now_us >= store->written_us + ELECTION_REQUEST_US &&
        leader_must_rewrite(controller))
        store->is_write_due = controller->is_placement_due = true;
}

/* Returns whether the loaded placement shows that this controller's current candidacy has won. */
static bool claim_is_stored(const struct controller *controller) {
    const struct placement *placement = &controller->state.placement;
    const struct meta_node *own = placement_node(placement, controller->options.node);
    return own != NULL && own->nonce == controller->options.registration_nonce &&
           own->incarnation == placement->epoch;
}

void election_on_committed(struct controller *controller) {
    struct election *election = controller->election;
    if (election->machine.state != CLAIMING || !claim_is_stored(controller)) return;
    machine_move(&election->machine, LEADING);
    controller->epoch = controller->state.placement.epoch;
    election->epoch_seen = MAX(election->epoch_seen, controller->epoch);
    election->has_logged_no_store = false;
    if (controller->epoch > election->leader.epoch) {
        election->leader.node = controller->options.node;
        election->leader.epoch = controller->epoch;
        election->leader.has_resigned = false;
    }
    if (!election->has_stood_by && !has_other_controllers(controller)) return;
    event_log_print(controller, CLUSTER_EVENT_CLUSTER, LOG_LEVEL_INFO,
                    arena_printf(controller->out->arena, "this controller leads, with epoch %u",
                                 controller->epoch));
    leader_beat(controller);
}

/* ---- suspending elections while `tessera recover` runs ---- */

static void recovery_announce(struct controller *controller) {
    controller->election->tick_us = controller->now_us + LEADER_BEAT_US;
    for (uint32_t i = 0; i < controller->member_count; i++)
        if (controller->members[i].is_connected)
            controller_message(controller, MESSAGE_POLL, controller->members[i].node)
                ->leader_poll.epoch = LEADER_EPOCH_RECOVERY;
}

static void recovery_on_announced(struct controller *controller) {
    struct election *election = controller->election;
    if (!election_is_standby(controller))
        election_yield(controller, "`tessera recover` runs on another host");
    /* Start no election while `tessera recover` restarts its controller to confirm the plan. */
    election->missed_since_us =
        controller->now_us + controller_scaled(controller, ELECTION_SETTLE_US);
    election->nominated_epoch = 0;
    election->quiet_since_us = NEVER_US;
    controller->operation_tag = 0;
}

/* ---- detecting a meta.sqlite from before the migration to etcd ---- */

/* The simulator injects two bugs that this detection would mask, so they turn it off. */
static bool ignores_migration(void) { return PLANTED(IGNORE_MOVE) || PLANTED(SKIP_MARK); }

static void migration_note(struct controller *controller, const struct message *message) {
    const struct message_header *header = &message->header;
    struct cluster_configuration *decoded;
    bool *has_heard = &controller->election->has_heard_of_migration;
    if (ignores_migration()) return;
    if (header->kind == MESSAGE_POLL) *has_heard |= message->leader_poll.knows_migration != 0;
    if (placement_store_is_shared(controller)) return;
    /* If another controller leads, the placement must be in etcd, since only we have
     * meta.sqlite. */
    *has_heard |= header->kind != MESSAGE_PEER && header->controller_epoch != 0 &&
                  is_other_controller(controller, header->from_node);
    if (header->kind == MESSAGE_CONFIGURATION &&
        configuration_read(message->configuration.configuration, controller->out->arena,
                           &decoded) == STATUS_OK)
        *has_heard |= decoded->is_placement_shared != 0;
}

static bool has_silent_controller(struct controller *controller) {
    const struct placement *placement = &controller->state.placement;
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        if (!is_other_controller(controller, node->node) || node->departure >= DEPARTURE_EXITING)
            continue;
        const struct member *member = member_of(controller, node->node);
        if (member != NULL && member->vote.at_us == 0) return true;
    }
    return false;
}

/* Returns whether a process of this host that the placement knows is registering again. Then only
 * the controller has restarted, and the host has not been restored. */
static bool has_surviving_daemon(struct controller *controller) {
    LIST_EACH(link, &controller->inbox) {
        const struct message *request = CONTAINER_OF(link, struct pending_request, link)->message;
        if (request->header.kind != MESSAGE_REGISTER) continue;
        const struct meta_node *node =
            placement_node(&controller->state.placement, request->register_node.node);
        if (node != NULL && node->nonce == request->register_node.nonce &&
            slice_equal(node->host, controller->options.node_host))
            return true;
    }
    return false;
}

/* ELECTION-8 */
static bool own_store_is_in_doubt(struct controller *controller) {
    const struct controller_options *options = &controller->options;
    if (placement_store_is_shared(controller) || controller->election->machine.state != CLAIMING ||
        ignores_migration() || !(options->is_copy || has_silent_controller(controller)))
        return false;
    if (controller->now_us < controller->election->asks_until_us) return true;
    return !options->may_lead_alone && !options->is_recovering &&
           !has_surviving_daemon(controller) && !PLANTED(LEAD_ALONE);
}

/* Returns false, and arranges another read, if the loaded meta.sqlite may be an outdated copy. */
static bool own_store_check(struct controller *controller) {
    bool is_outdated = own_store_is_outdated(controller);
    bool is_in_doubt = !is_outdated && own_store_is_in_doubt(controller);
    bool is_overdue = is_in_doubt && controller->now_us >= controller->election->asks_until_us;
    if (is_overdue && !controller->election->awaits_confirmation)
        effects_log(controller->out, LOG_LEVEL_WARNING,
                    SLICE_LITERAL("this controller " DOUBT_TEXT));
    controller->election->awaits_confirmation = is_overdue;
    if (!is_outdated && !is_in_doubt) return true;
    state_clear_placement(&controller->state);
    log_floors_forget(controller);
    if (!is_outdated) {
        controller->retry_at_us =
            controller->now_us + (is_overdue ? ELECTION_GAP_US : ELECTION_RETRY_US);
        return false;
    }
    if (!election_is_standby(controller)) election_yield(controller, OUTDATED_REASON);
    standby_follow_migration(controller);
    return false;
}

/* ---- entry points for controller.c ---- */

bool election_on_message(struct controller *controller, const struct message *message) {
    struct election *election = controller->election;
    const struct message_header *header = &message->header;
    if (controller->is_recovering) return true;
    if (election->machine.state == LEADING) election->leader.heard_us = controller->now_us;
    enum leader_news news =
        leader_on_message(&election->leader, message, controller->now_us, controller->out);
    if (header->kind == MESSAGE_POLL && message->leader_poll.epoch == LEADER_EPOCH_RECOVERY) {
        recovery_on_announced(controller);
        return false;
    }
    migration_note(controller, message);
    if (header->kind == MESSAGE_POLLED) vote_note(controller, header->from_node, &message->polled);
    if (header->kind == MESSAGE_POLL)
        vote_note(controller, header->from_node,
                  &(struct polled){message->leader_poll.epoch, message->leader_poll.misses_leader});
    bool is_from_leader = header->kind != MESSAGE_PEER && header->controller_epoch != 0 &&
                          is_other_controller(controller, header->from_node) &&
                          header->controller_epoch >= election->epoch_seen;
    if (is_from_leader) {
        election->epoch_seen = header->controller_epoch;
        election->missed_since_us = controller->now_us;
        election->quiet_since_us = NEVER_US;
        election->has_logged_no_store = false;
    }
    if (!election_is_standby(controller)) return true;
    if (news == LEADER_RESIGNED && message->leader_poll.successor == controller->options.node)
        election->nominated_epoch = message->leader_poll.epoch;
    if (header->kind != MESSAGE_PEER && header->kind != MESSAGE_ADMIN)
        members_on_message(controller, message);
    if (news == LEADER_CHANGED) standby_register(controller);
    if (news == LEADER_CHANGED || news == LEADER_DELIVER) standby_on_message(controller, message);
    return false;
}

void election_on_read_begun(struct controller *controller) {
    controller->election->read_epoch = controller->election->epoch_seen;
}

void election_on_mark(struct controller *controller) {
    if (controller->election->machine.state != LEADING) configuration_on_loaded(controller);
}

void election_on_read_failed(struct controller *controller) {
    struct election *election = controller->election;
    election->last_read_us = controller->now_us;
    election->quiet_since_us = NEVER_US;
    election->nominated_epoch = 0;
    if (!election_is_standby(controller) || election->has_logged_no_store ||
        controller->now_us <
            election->missed_since_us + controller_scaled(controller, ELECTION_REQUEST_US))
        return;
    election->has_logged_no_store = true;
    effects_log(controller->out, LOG_LEVEL_ERROR,
                SLICE_LITERAL("no controller leads, and this one cannot read the placement from "
                              "etcd. Failovers and DDL wait. Bring back the first host, or two of "
                              "the three hosts that run etcd."));
}

bool election_on_loaded(struct controller *controller) {
    struct election *election = controller->election;
    const struct placement *placement = &controller->state.placement;
    if (!own_store_check(controller)) return false;
    /* A node has seen a later election term than the store has, so the store is an old copy. */
    if (placement->epoch < election->read_epoch &&
        !placement_store_predates_move(placement, election->read_epoch)) {
        effects_stop_as(controller->out, STOP_REFUSED,
                        "the placement is older than the one that the other daemons have seen. No "
                        "rows were changed. Put back its newest files. If they are lost, run "
                        "`tessera down` and `tessera recover`.");
        return false;
    }
    election->last_read_us = controller->now_us;
    epoch_see(controller, placement->epoch);
    if (election->machine.state != LEADING) configuration_on_loaded(controller);
    if (!election_is_standby(controller) && claim_is_stored(controller)) {
        election_on_committed(controller);
        return true;
    }
    bool is_own = placement->leader == 0 || placement->leader == controller->options.node;
    if (election->machine.state == LEADING && is_own) {
        effects_stop_as(controller->out, STOP_REFUSED,
                        "another process has taken over as this controller. Check that no second "
                        "one runs with the same --node.");
        return false;
    }
    if (!election_is_standby(controller)) {
        bool has_led = election->machine.state == LEADING;
        if (!is_own) election_yield(controller, has_led ? "another one was elected" : NULL);
        return is_own; /* A restarted leader resumes at once, without an election. */
    }
    if (is_own || standby_should_claim(controller)) {
        standby_claim(controller);
        return true;
    }
    election->nominated_epoch = 0;
    state_clear_placement(&controller->state);
    log_floors_forget(controller);
    return false;
}

void election_nominate(struct controller *controller, uint16_t nominee) {
    election_yield(controller, NULL);
    standby_poll(controller, nominee);
}

void election_on_fenced(struct controller *controller) {
    epoch_see(controller, controller->epoch + 1);
}

void election_on_stall(struct controller *controller) {
    struct election *election = controller->election;
    uint64_t now_us = controller->now_us, stall_us = now_us - controller->expected_us;
    /* Extend the election timeout by the stall only. A reset could starve a standby on a busy
     * host. */
    if (election->missed_since_us < now_us)
        election->missed_since_us = MIN(election->missed_since_us + stall_us, now_us);
    if (!election_is_standby(controller)) return;
    for (uint32_t i = 0; i < controller->member_count; i++)
        controller->members[i].heard_us = MIN(controller->members[i].heard_us + stall_us, now_us);
}

void election_work(struct controller *controller) {
    struct election *election = controller->election;
    if (controller->is_recovering) {
        if (election->tick_us <= controller->now_us && has_other_controllers(controller))
            recovery_announce(controller);
        return;
    }
    if (election->machine.state == LEADING && own_store_is_outdated(controller))
        election_yield(controller, OUTDATED_REASON);
    if (election->machine.state == LEADING && election->epoch_seen > controller->epoch)
        election_yield(controller, "another one was elected");
    if (!election_is_standby(controller) && placement_store_is_shared(controller) &&
        placement_store_fails_for(controller, controller_scaled(controller, ELECTION_REQUEST_US)) &&
        has_other_controllers(controller))
        election_yield(controller, "it cannot reach etcd");
    if (election_is_standby(controller)) {
        standby_work(controller);
    } else if (election->tick_us <= controller->now_us && has_other_controllers(controller)) {
        election->tick_us = controller->now_us + LEADER_BEAT_US;
        if (election->machine.state == LEADING) leader_tick(controller);
    }
}

uint64_t election_deadline(const struct controller *controller) {
    const struct election *election = controller->election;
    if (election_is_standby(controller)) return MIN(election->tick_us, election->register_at_us);
    return has_other_controllers(controller) ? election->tick_us : NEVER_US;
}

void election_describe(const struct controller *controller, struct json_builder *json) {
    const struct election *election = controller->election;
    bool has_leader = election->machine.state == LEADING ||
                      !leader_is_missed(&election->leader, controller->now_us);
    json_add_number(json, "leader", has_leader ? election->leader.node : 0);
    json_add_number(json, "epoch", election->epoch_seen);
    if (election->awaits_confirmation) json_add_text(json, "doubt", DOUBT_TEXT);
    json_add_bool(json, "store_is_shared", placement_store_is_shared(controller));
}

void election_redirect_admin(struct controller *controller, const struct message *request) {
    struct admin_reply *reply = admin_reply_now(controller, request, STATUS_WRONG_PRIMARY, NULL);
    struct arena *arena = controller->out->arena;
    struct cluster_configuration *known = NULL;
    if (request->admin.command == ADMIN_JOIN &&
        configuration_read(controller->election->configuration.configuration, arena, &known) ==
            STATUS_OK)
        reply->payload = host_controllers(known->hosts, known->host_count,
                                          arena_alloc(arena, HOST_CONTROLLERS_BYTES));
}
