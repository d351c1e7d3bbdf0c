/* replica/join.c: adding a replica to the in-sync set, and removing one (R1, R4, R7).
 *
 *     JOIN --the log reaches back far enough--> catching: APPENDs from the last common position
 *          --otherwise-----------------------> copying: COPY parts, then APPENDs
 *     caught up -> required -> proposed to the controller -> in sync
 *     silent or dead -> leaving -> removal proposed to the controller -> gone
 *
 * A learner corresponds to PacificA's candidate replica. Commits continue throughout. The log on
 * disk retains the changes that are made during a copy (gap.c).
 * If a part of a copy is lost, the learner joins again. README.md describes the design under
 * "Catching up".
 */
#include "base/planted.h"
#include "storage/log/redo.h"
#include "storage/lsm/hole.h"
#include "storage/replica/leader_check.h"
#include "storage/replica/leader_lease.h"
#include "storage/replica/loan.h"
#include "storage/replica/private.h"
#include "storage/state/message.h"

/* ---- following the configuration's in-sync set ---- */

static bool configuration_lists(const struct shard *shard, const struct replica_peer *peer) {
    const struct configuration_replica *replica =
        configuration_replica_find(&shard->configured, peer->node);
    return replica != NULL && replica->incarnation == peer->incarnation;
}

static void replica_add_in_sync(struct shard *shard) {
    for (uint32_t i = 0; i < shard->configured.replica_count; i++) {
        const struct configuration_replica *replica = &shard->configured.replicas[i];
        if (replica->node == shard->store->options.node) continue;
        if (replica_find(shard, replica->node, replica->incarnation) != NULL) continue;
        struct replica_peer *peer =
            replica_add(shard, replica->node, replica->incarnation, REPLICA_IN_SYNC);
        CHECK(peer != NULL);
        leader_lease_end(shard); /* LEADER-LEASE-2 */
        /* Assume that the peer has our whole log. If it does not, it rejects the next APPEND and
         * says where to resume (BACKUP-REPLICA-1). */
        peer->sent = shard->log.appended;
        /* every in-sync replica has all confirmed records (R1) */
        peer->base = shard->log.confirmed;
    }
}

void replica_take_over(struct shard *shard) {
    CHECK(shard->role.state == SHARD_EQUALISING);
    replication_close(shard);
    *shard->replication =
        (struct replication){.round = shard->replication->round,
                             .round_checked = shard->replication->round,
                             .gap_count = shard->replication->gap_count,
                             .copy_read_count = shard->replication->copy_read_count,
                             .hold_count = shard->replication->hold_count};
    leader_lease_take_over(shard);
    replica_add_in_sync(shard);
    store_want_turn_end(shard->store);
}

void replica_step_down(struct shard *shard) {
    if (!PLANTED(HAND_OVER_KEEPS_LEASE)) leader_lease_end(shard);
    replication_close(shard);
    CHECK(shard->replication->peer_count == 0);
}

void replica_on_configuration(struct shard *shard, struct effects *out) {
    CHECK(shard_leads(shard));
    struct replication *replication = shard->replication;
    for (uint32_t i = 0; i < replication->peer_count; i++) {
        struct replica_peer *peer = &replication->peers[i];
        bool is_in_sync = configuration_lists(shard, peer);
        switch ((enum replica_peer_state)peer->machine.state) {
        case REPLICA_REQUIRED:
        case REPLICA_CATCHING:
            if (is_in_sync && peer->machine.state == REPLICA_CATCHING) leader_lease_end(shard);
            if (is_in_sync) machine_move(&peer->machine, REPLICA_IN_SYNC);
            break;
        case REPLICA_IN_SYNC:
            if (!is_in_sync) machine_move(&peer->machine, REPLICA_GONE);
            break;
        /* A peer that is being removed can be forgotten once the configuration omits it. An earlier
         * proposal to add it may still be in flight, but the controller refuses that, because it
         * names an older configuration version (REPLICA-4). */
        case REPLICA_LEAVING:
            if (!is_in_sync) machine_move(&peer->machine, REPLICA_GONE);
            break;
        case REPLICA_COPYING:
        case REPLICA_GONE: break;
        }
    }
    replica_forget_gone(shard);
    replica_add_in_sync(shard);
    shard_set_durability(shard);
    replication->sync_position = 0;
    for (uint32_t i = 0; i < replication->peer_count; i++) {
        /* Repeat any pending proposal to add or remove this peer, because the controller refuses
         * proposals that name an older configuration version (REPLICA-4). */
        replication->peers[i].proposed_us = 0;
        replica_propose(shard, &replication->peers[i], out);
    }
    replica_advance(shard);
    store_want_turn_end(shard->store);
}

/* ---- asking the controller to change the in-sync set ---- */

static void replica_send_proposal(struct shard *shard, const struct replica_peer *peer,
                                  enum proposal_kind kind, struct effects *out) {
    CHECK(shard_leads(shard) && peer->node != shard->store->options.node);
    struct store_common *store = shard->store;
    struct message *message =
        shard_message(shard, MESSAGE_PROPOSE, store->leader.node, shard->id, out);
    message->propose = (struct propose){(uint8_t)kind, peer->node, peer->incarnation};
}

/* Before the last backup is removed, the primary must sync its log and have the controller switch
 * the shard to sync durability (R7). */
static enum proposal_kind replica_next_proposal(const struct shard *shard,
                                                const struct replica_peer *peer) {
    if (peer->machine.state == REPLICA_REQUIRED) return PROPOSAL_ADD_IN_SYNC;
    if (shard->configured.durability == DURABILITY_SYNC || shard->configured.replica_count > 2)
        return PROPOSAL_REMOVE_IN_SYNC;
    return PROPOSAL_SYNC;
}

static void replica_begin_sync(struct shard *shard, struct effects *out) {
    struct record record = {.kind = RECORD_DURABILITY, .durability = {DURABILITY_SYNC}};
    shard->replication->sync_position = replica_append(shard, &record, out);
    redo_set_durability(shard->store->redo, shard->id, DURABILITY_SYNC);
    redo_want_sync(shard->store->redo);
}

/* A peer may be proposed to the controller for the in-sync set only when commits already wait for
 * it and it has every acknowledged commit, because any in-sync replica can become the primary
 * (REPLICA-5). A removal waits only for a sync that replica_begin_sync has begun (R7). */
bool replica_may_propose(const struct shard *shard, const struct replica_peer *peer) {
    if (peer->machine.state == REPLICA_LEAVING)
        return shard->log.synced >= shard->replication->sync_position;
    /* A loan from the time when the cluster had one host must end on that host's clock (T18). */
    if (loan_is_outstanding(shard) && !leader_lease_is_enabled(shard)) return false;
    /* The peer must have synced all that may have been reported as durable, which includes every
     * record of earlier terms (DURABLE-2). */
    uint64_t durable = MAX(shard->replication->durable, shard->term_position);
    return peer->machine.state == REPLICA_REQUIRED && peer->confirmed >= shard->log.confirmed &&
           peer->synced >= durable && peer->round_confirmed >= peer->admitting_round;
}

void replica_propose(struct shard *shard, struct replica_peer *peer, struct effects *out) {
    uint64_t now_us = shard->store->now_us;
    if (!replica_may_propose(shard, peer)) return;
    if (peer->proposed_us != 0 && now_us < peer->proposed_us + REPLICA_PROPOSE_US) return;
    const enum proposal_kind kind = replica_next_proposal(shard, peer);
    if (kind == PROPOSAL_SYNC && shard->replication->sync_position == 0) {
        replica_begin_sync(shard, out); /* The proposal is due as soon as that has ended. */
        return;
    }
    peer->proposed_us = MAX(now_us, (uint64_t)1);
    replica_send_proposal(shard, peer, kind, out);
}

/* Returns whether commits may begin to wait for the peer, and counts its passes. On a long link, a
 * batch is always in flight, so that batch cannot count as lag for ever. But at first it holds the
 * rest of the backlog, which would stall the commits. Each pass over the end of the log leaves only
 * the records that were appended meanwhile, as in the pre-copy phase of a live migration. */
static bool replica_comes_near(const struct shard *shard, struct replica_peer *peer) {
    const uint64_t appended = shard->log.appended;
    if (peer->confirmed + REPLICA_LAG_MAX >= appended) return true;
    if (peer->confirmed < MAX(peer->window, peer->pass_end) ||
        peer->sent + REPLICA_LAG_MAX < appended)
        return false;
    peer->pass_end = appended;
    return peer->pass_count++ >= REPLICA_PASS_COUNT;
}

/* Returns whether a learner that replaces a healthy replica must wait, because the binlog needs
 * records from before its log begins (S6). A shard that lacks a replica never waits. */
static bool replica_awaits_binlog(const struct shard *shard, const struct replica_peer *peer) {
    uint64_t needed = shard_binlog_needed_position(shard);
    if (needed > peer->joined_at) return false;
    if (shard->configured.replica_count < shard->store->configuration->replicas_wanted)
        return false;
    /* A live binlog reader will catch up or end the binlog, so wait for it. Wait for a dead one
     * only as long as the redo log still has the records that it needs. */
    return shard_binlog_has_live_member(shard) ||
           redo_has_position(shard->store->redo, shard->id, needed);
}

bool replica_learner_awaits_binlog(const struct shard *shard) {
    const struct replication *replication = shard->replication;
    for (uint32_t i = 0; i < replication->peer_count; i++) {
        const struct replica_peer *peer = &replication->peers[i];
        if (peer->machine.state == REPLICA_CATCHING && replica_awaits_binlog(shard, peer))
            return true;
    }
    return false;
}

void replica_on_release(struct shard *shard, struct effects *out) {
    struct replication *replication = shard->replication;
    for (uint32_t i = 0; i < replication->peer_count; i++)
        replica_promote(shard, &replication->peers[i], out);
}

/* A failover that needs a damaged file may never end. A learner must then be able to enter the
 * in-sync set, because only such a replica can take over (R13). Its log is safe to compare once the
 * term's first record is confirmed (R4). */
static bool shard_admits_learners(const struct shard *shard) {
    return shard_is_primary(shard) || (shard_leads(shard) && shard->store->disks.own.is_damaged &&
                                       shard->log.confirmed >= shard->term_position);
}

void replica_promote(struct shard *shard, struct replica_peer *peer, struct effects *out) {
    CHECK(peer->confirmed <= shard->log.appended);
    if (peer->machine.state != REPLICA_CATCHING || !shard_admits_learners(shard)) return;
    /* The peer has received a full copy of the shard, but has not made it durable yet. */
    if (peer->confirmed < peer->base) return;
    if (!replica_comes_near(shard, peer)) return;
    if (configuration_lists(shard, peer) || replica_awaits_binlog(shard, peer)) return;
    /* Commits must begin to wait for the peer before the controller is asked to add it to the
     * in-sync set (REPLICA-1). */
    machine_move(&peer->machine, REPLICA_REQUIRED);
    peer->proposed_us = 0;
    /* This peer too must now confirm a running check that we still lead (REPLICA-3). */
    peer->round_sent = peer->round_confirmed;
    leader_lease_end(shard); /* LEADER-LEASE-2 */
    if (shard_has_borrowers(shard)) {
        peer->admitting_round = shard->replication->round + 1; /* LOAN-4 */
        leader_check_want(shard);
    }
    store_want_turn_end(shard->store);
    replica_propose(shard, peer, out);
}

/* ---- leaving ---- */

bool replica_may_leave(const struct replica_peer *peer) {
    return peer->machine.state == REPLICA_IN_SYNC || peer->machine.state == REPLICA_REQUIRED;
}

void replica_leave(struct shard *shard, struct replica_peer *peer, struct effects *out) {
    CHECK(shard_leads(shard) && replica_may_leave(peer));
    machine_move(&peer->machine, REPLICA_LEAVING);
    peer->proposed_us = 0;
    replica_propose(shard, peer, out);
}

void replica_on_resign(struct shard *shard, const struct message *message, struct effects *out) {
    /* If both are stopping, the backup replica stays in sync, so that either can restart alone
     * (R5). */
    if (!shard_leads(shard) || message->header.term != shard->term || shard->store->is_draining)
        return;
    struct replica_peer *peer =
        replica_find(shard, message->header.from_node, message->header.from_incarnation);
    if (peer == NULL) return;
    if (replica_may_leave(peer))
        replica_leave(shard, peer, out);
    else if (peer->machine.state != REPLICA_GONE)
        replica_lose(shard, peer); /* A learner is rebuilt only when it gets no more log (R13). */
    replica_forget_gone(shard);
}

static bool node_has_ended(const struct cluster_configuration *configuration,
                           const struct replica_peer *peer) {
    const struct configuration_node *node = configuration_node_find(configuration, peer->node);
    if (node == NULL || node->incarnation < peer->incarnation) return false;
    return node->incarnation > peer->incarnation || !node->is_live;
}

/* Returns whether the configuration has the node outside the shard's group (E1), or keeps it out
 * of the in-sync sets because it is slow (R14). */
static bool node_is_outsider(const struct shard *shard, uint16_t number) {
    const struct cluster_configuration *configuration = shard->store->configuration;
    const struct configuration_node *node =
        configuration == NULL ? NULL : configuration_node_find(configuration, number);
    return node != NULL &&
           (node->group != shard->configured.group || node->speed == SPEED_SIDELINED);
}

void replica_on_nodes(struct shard *shard, const struct cluster_configuration *configuration,
                      struct effects *out) {
    struct replication *replication = shard->replication;
    CHECK(shard_leads(shard));
    for (uint32_t i = 0; i < replication->peer_count; i++) {
        struct replica_peer *peer = &replication->peers[i];
        bool is_outsider = node_is_outsider(shard, peer->node);
        if (replica_may_leave(peer) && (is_outsider || node_has_ended(configuration, peer)))
            replica_leave(shard, peer, out);
        else if (is_outsider && peer->machine.state != REPLICA_GONE)
            replica_lose(shard, peer);
    }
    replica_forget_gone(shard);
    /* The operator may have lowered the number of replicas, which releases the replies (R18). */
    if (replication->copied < replication->durable) store_want_turn_end(shard->store);
}

/* ---- joining ---- */

static void replica_copy_begin(struct shard *shard, struct replica_peer *peer) {
    /* The open log reader keeps the log on disk from being trimmed. The learner needs that log
     * after the copy, for the commits made meanwhile (REPLICA-GAP-2). */
    CHECK(peer->machine.state == REPLICA_COPYING && peer->gap.is_open);
    struct chunk_source *source = shard->store->options.source;
    replica_copy_end(peer);
    struct arena *arena = source->take(source, sizeof *arena);
    arena_open(arena, source, 0);
    peer->copy = (struct replica_copy){.arena = arena, .position = shard->log.applied};
    store_want_turn_end(shard->store);
}

/* Removes the peers that stand for earlier processes of a node that has restarted. */
static void replica_leave_older(struct shard *shard, uint16_t node, uint32_t incarnation,
                                struct effects *out) {
    struct replication *replication = shard->replication;
    for (uint32_t i = 0; i < replication->peer_count; i++) {
        struct replica_peer *peer = &replication->peers[i];
        if (peer->node != node || peer->incarnation >= incarnation) continue;
        peer->is_closed = true;
        if (peer->machine.state == REPLICA_COPYING || peer->machine.state == REPLICA_CATCHING) {
            machine_move(&peer->machine, REPLICA_GONE);
        } else if (replica_may_leave(peer)) {
            replica_leave(shard, peer, out);
        }
    }
}

/* Returns whether the records after `common` are available in memory or on disk, and are few enough
 * to send. It may leave a log reader open for the peer. */
static bool join_finds_log(struct shard *shard, struct replica_peer *peer, uint64_t common) {
    uint64_t most = shard->store->options.log_gap_bytes;
    if (common + 1 >= shard->log.tail.first) return true;
    if (!gap_open(shard, peer, common)) return false;
    return most == 0 || gap_distance(shard, peer) <= most;
}

/* Restarts the peer's replication after `position`, and forgets its earlier confirmations. */
static void replica_begin_at(struct replica_peer *peer, uint64_t position) {
    peer->sent = peer->base = peer->window = position;
    /* The peer must confirm its log again. If it receives a full copy of the shard, it cannot do so
     * until that copy is durable. */
    peer->confirmed = peer->held = 0;
    peer->distance = peer->distance_max = peer->told = 0;
    peer->pass_end = peer->pass_count = 0;
    peer->asked_us = 0;
    peer->is_matched = true;
    peer->is_closed = false;
}

void replica_on_join(struct shard *shard, const struct message *message, struct effects *out) {
    CHECK(message->header.kind == MESSAGE_JOIN);
    const struct join *join = &message->join;
    uint16_t node = message->header.from_node;
    uint32_t incarnation = message->header.from_incarnation;
    if (!shard_admits_learners(shard) || !shard_log_is_history(join->term_history)) return;
    /* An ignored node retries, in case our configuration is old or changes. */
    if (node_is_outsider(shard, node)) return;
    replica_leave_older(shard, node, incarnation, out);
    replica_forget_gone(shard);
    /* Ignore a node whose disk is full or stalled. It will ask again (R10). */
    if (!replica_disk_can_learn(shard, node, incarnation)) return;
    struct replica_peer *peer = replica_find(shard, node, incarnation);
    if (peer != NULL && peer->machine.state != REPLICA_COPYING &&
        peer->machine.state != REPLICA_CATCHING)
        return; /* commits already wait for this peer, so it already receives the log */
    if (peer == NULL) peer = replica_add(shard, node, incarnation, REPLICA_CATCHING);
    if (peer == NULL) return;
    /* A repeated request must not start a second copy of the shard, or their parts would mix. */
    if (peer->join_id != 0 && peer->join_id == message->header.request_id) return;
    peer->join_id = message->header.request_id;
    uint64_t common = shard_log_common(shard, join->term_history, join->last_position);
    bool needs_copy = join->last_position == JOIN_NOTHING || !join_finds_log(shard, peer, common);
    bool is_in_sync = configuration_replica_find(&shard->configured, node) != NULL;
    bool is_too_early = is_in_sync && (needs_copy || common < shard->log.confirmed);
    is_too_early |= needs_copy && !shard_is_primary(shard);
    /* The learner would discard its rows, which may be the only intact copy of some (R13). */
    if (needs_copy && join->last_position != JOIN_NOTHING && common > 0)
        is_too_early |= !lsm_tree_is_checked(shard->tree, shard->store->now_us);
    if (is_too_early || (needs_copy && !gap_open(shard, peer, shard->log.applied))) {
        /* Ignore this request to catch up, which the learner will repeat. Either the node's
         * previous process is still in the in-sync set (REPLICA-6), or the log that must follow a
         * copy cannot be retained (REPLICA-GAP-2). */
        replica_lose(shard, peer);
        return;
    }
    replica_begin_at(peer, needs_copy ? shard->log.applied : common);
    if (needs_copy || peer->joined_at == 0) peer->joined_at = peer->base;
    shard->replication->tell_us = shard->store->now_us + REPLICA_TELL_US;
    if (needs_copy && peer->machine.state == REPLICA_CATCHING)
        machine_move(&peer->machine, REPLICA_COPYING);
    else if (!needs_copy && peer->machine.state == REPLICA_COPYING)
        machine_move(&peer->machine, REPLICA_CATCHING);
    struct message *joined = shard_answer(shard, message, MESSAGE_JOINED, out);
    joined->joined = (struct joined){.status = STATUS_OK,
                                     .cut_position = peer->base,
                                     .copy = needs_copy,
                                     .term_history = shard_log_history(shard, out->arena)};
    if (needs_copy)
        replica_copy_begin(shard, peer);
    else
        replica_copy_end(peer);
    store_want_turn_end(shard->store);
}
