/* replica.c: log shipping from the primary, and the computation of the confirmed position. The
 * invariants are in replica.h.
 *
 * The records of one turn go to each peer in one APPEND, while the local disk writes them in
 * parallel. A peer whose log does not match replies with a position at which it may match, and the
 * primary resends from there. join.c adds and removes peers.
 */
#include "storage/replica/replica.h"

#include "base/deadline.h"
#include "base/planted.h"
#include "storage/replica/leader_check.h"
#include "storage/replica/leader_lease.h"
#include "storage/replica/loan.h"
#include "storage/replica/private.h"
#include "storage/state/gathering.h"
#include "storage/state/message.h"
#include "wire/second_copy.h"

static const struct machine_state states[] = {
    [REPLICA_COPYING] = {"copying", TO(REPLICA_CATCHING) | TO(REPLICA_GONE)},
    [REPLICA_CATCHING] = {"catching", TO(REPLICA_REQUIRED) | TO(REPLICA_IN_SYNC) |
                                          TO(REPLICA_COPYING) | TO(REPLICA_GONE)},
    [REPLICA_REQUIRED] = {"required", TO(REPLICA_IN_SYNC) | TO(REPLICA_LEAVING)},
    [REPLICA_IN_SYNC] = {"listed", TO(REPLICA_LEAVING) | TO(REPLICA_GONE)},
    [REPLICA_LEAVING] = {"leaving", TO(REPLICA_GONE) | TO(REPLICA_IN_SYNC)},
    [REPLICA_GONE] = {"gone", 0},
};

struct replication *replication_open(struct shard *shard) {
    struct replication *replication = arena_new(&shard->store->store_arena, struct replication);
    CHECK(replication->peer_count == 0);
    return replication;
}

void replication_close(struct shard *shard) {
    struct replication *replication = shard->replication;
    for (uint32_t i = 0; i < replication->peer_count; i++) {
        replica_copy_end(&replication->peers[i]);
        gap_close(shard, &replication->peers[i]);
    }
    replication->peer_count = 0;
}

struct replica_peer *replica_find(struct shard *shard, uint16_t node, uint32_t incarnation) {
    CHECK(node != 0);
    struct replication *replication = shard->replication;
    for (uint32_t i = 0; i < replication->peer_count; i++) {
        struct replica_peer *peer = &replication->peers[i];
        if (peer->node == node && peer->incarnation == incarnation) return peer;
    }
    return NULL;
}

struct replica_peer *replica_add(struct shard *shard, uint16_t node, uint32_t incarnation,
                                 enum replica_peer_state state) {
    struct replication *replication = shard->replication;
    CHECK(replica_find(shard, node, incarnation) == NULL);
    if (replication->peer_count == REPLICA_PEERS_MAX) return NULL;
    struct replica_peer *peer = &replication->peers[replication->peer_count++];
    *peer = (struct replica_peer){.node = node, .incarnation = incarnation};
    machine_open(&peer->machine, states, (uint8_t)state);
    machine_set_name(&peer->machine, "replica", node);
    return peer;
}

void replica_forget_gone(struct shard *shard) {
    struct replication *replication = shard->replication;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < replication->peer_count; i++) {
        if (replication->peers[i].machine.state == REPLICA_GONE) {
            replica_copy_end(&replication->peers[i]);
            gap_close(shard, &replication->peers[i]);
            continue;
        }
        if (kept != i) replication->peers[kept] = replication->peers[i];
        kept++;
    }
    CHECK(kept <= replication->peer_count);
    replication->peer_count = kept;
}

/* Returns whether commits must wait for this peer (REPLICA-1). */
static bool replica_is_required(const struct replica_peer *peer) {
    return peer->machine.state == REPLICA_REQUIRED || peer->machine.state == REPLICA_IN_SYNC ||
           peer->machine.state == REPLICA_LEAVING;
}

uint64_t replica_required(const struct shard *shard) {
    const struct replication *replication = shard->replication;
    uint64_t nodes = 0;
    for (uint32_t i = 0; i < replication->peer_count; i++) {
        const struct replica_peer *peer = &replication->peers[i];
        if (replica_is_required(peer)) nodes |= BIT(peer->node % 64);
    }
    return nodes;
}

bool replica_requires(const struct shard *shard, uint16_t node, uint32_t incarnation) {
    for (uint32_t i = 0; i < shard->replication->peer_count; i++) {
        const struct replica_peer *peer = &shard->replication->peers[i];
        if (peer->node == node && peer->incarnation == incarnation)
            return replica_is_required(peer);
    }
    return false;
}

bool replica_requires_in_sync_only(const struct shard *shard) {
    const struct replication *replication = shard->replication;
    for (uint32_t i = 0; i < replication->peer_count; i++) {
        const struct replica_peer *peer = &replication->peers[i];
        const struct configuration_replica *in_sync =
            configuration_replica_find(&shard->configured, peer->node);
        const bool is_in_sync = in_sync != NULL && in_sync->incarnation == peer->incarnation;
        if (replica_is_required(peer) && !is_in_sync) return false;
    }
    return true;
}

bool replica_is_alone(const struct shard *shard) { return replica_required(shard) == 0; }

bool replica_lacks_second_copy(const struct shard *shard) {
    return second_copy_is_missing(shard->store->configuration, &shard->configured) &&
           !PLANTED(COMMIT_ALONE);
}

/* Returns whether a daemon of the group has a damaged file and is not a required peer. */
static bool has_damaged_learner(struct shard *shard) {
    const struct group_disks *disks = &shard->store->disks;
    for (uint32_t i = 0; i < disks->other_count; i++) {
        const struct group_disk *disk = &disks->others[i];
        const struct replica_peer *peer = replica_find(shard, disk->node, disk->incarnation);
        if (disk->is_damaged && (peer == NULL || !replica_is_required(peer))) return true;
    }
    return false;
}

void replica_subtract_hidden(struct shard *shard, uint64_t position,
                             struct bucket_set *buckets_io) {
    if (has_damaged_learner(shard)) *buckets_io = (struct bucket_set){0};
    for (uint32_t i = 0; i < shard->replication->peer_count; i++) {
        struct replica_peer *peer = &shard->replication->peers[i];
        if (!replica_is_required(peer)) continue;
        if (peer->applied < position)
            *buckets_io = (struct bucket_set){0};
        else if (peer->has_hidden && bucket_set_overlaps(buckets_io, &peer->hidden))
            bucket_set_subtract(buckets_io, &peer->hidden);
        else
            continue;
        peer->told = 0; /* Each announcement is answered. */
        replica_announce_soon(shard);
    }
}

bool replica_await_applied(struct shard *shard, uint64_t position) {
    struct replication *replication = shard->replication;
    for (uint32_t i = 0; i < replication->peer_count; i++) {
        struct replica_peer *peer = &replication->peers[i];
        if (!replica_is_required(peer) || peer->restored >= position) continue;
        peer->is_polled = true;
        if (replication->tell_us == 0)
            replication->tell_us = shard->store->now_us + REPLICA_TELL_US;
        return false;
    }
    return true;
}

void replica_announce_soon(struct shard *shard) {
    shard->replication->awaited = shard->log.appended;
    store_want_turn_end(shard->store);
}

uint64_t replica_has(const struct replica_peer *peer) {
    return MAX(MAX(peer->confirmed, peer->held), peer->base);
}

bool replica_is_in_tail(const struct shard *shard, const struct replica_peer *peer) {
    return peer->sent + 1 >= shard->log.tail.first;
}

bool replica_takes_records(const struct replica_peer *peer) {
    uint64_t has = replica_has(peer);
    if (!peer->is_matched && peer->sent != has) return false;
    if (replica_is_required(peer)) return peer->sent < has + REPLICA_FLIGHT_RECORDS;
    return has >= peer->window; /* at most two batches are in flight to a learner */
}

/* Rewinds the peer, so that the records after `position` are sent again. */
static void replica_go_back(struct replica_peer *peer, uint64_t position) {
    peer->sent = position;
    peer->window = MIN(peer->window, position);
}

/* ---- appending and confirming ---- */

uint64_t replica_append(struct shard *shard, struct record *record, struct effects *out) {
    CHECK(shard_leads(shard));
    CHECK(!record_is_local(record));
    record->shard = shard->id;
    record->term = shard->term;
    record->position = shard->log.appended + 1;
    struct buffer bytes = buffer_of(out->arena);
    struct slice appended = record_append(&bytes, record);
    shard_log_append(shard, appended);
    shard->store->has_appended = true;
    pace_on_append(shard, appended.size);
    CHECK(shard->log.appended == record->position);
    return record->position;
}

static void replica_raise_durable(struct shard *shard, uint64_t position) {
    struct replication *replication = shard->replication;
    if (position <= replication->durable) return;
    replication->durable = position;
    /* Replicas that are catching up apply only durable records, so tell them (DURABLE-4). */
    if (replication->peer_count > 0 && replication->tell_us == 0)
        replication->tell_us = shard->store->now_us + REPLICA_TELL_US;
}

void replica_advance(struct shard *shard) {
    CHECK(shard_leads(shard));
    struct replication *replication = shard->replication;
    uint64_t position = shard->log.kept, synced = shard->log.synced, round = UINT64_MAX;
    for (uint32_t i = 0; i < replication->peer_count; i++) {
        const struct replica_peer *peer = &replication->peers[i];
        if (!replica_is_required(peer)) continue;
        if (!PLANTED(ANSWER_EARLY)) {
            position = MIN(position, peer->confirmed);
            synced = MIN(synced, peer->synced);
        }
        round = MIN(round, peer->round_confirmed);
    }
    replica_raise_durable(shard, synced);
    if (!replica_lacks_second_copy(shard)) replication->copied = replication->durable;
    if (synced < replication->decision_last && !PLANTED(TRUST_UNSYNCED)) /* DURABLE-6 */
        position = MIN(position, MAX(synced, replication->decision_first - 1));
    if (PLANTED(SERVE_UNEQUAL) && shard->term > 1)
        position = MAX(position, MIN(shard->log.kept, shard->term_position));
    /* Records of an earlier term are confirmed only together with this term's first record (R4), as
     * in Raft's commit rule. */
    bool is_term_kept = shard->term_position != 0 && position >= shard->term_position;
    if (is_term_kept && position > shard->log.confirmed && !leader_lease_await_promises(shard) &&
        !(shard_has_borrowers(shard) && loan_await_borrowers(shard)) && pace_admits(shard)) {
        if (shard->log.confirmed < replication->awaited) store_want_turn_end(shard->store);
        shard_log_confirm(shard, position);
        if (replication->peer_count > 0 && replication->tell_us == 0)
            replication->tell_us = shard->store->now_us + REPLICA_TELL_US;
    }
    round = MIN(round, replication->round);
    if (round > replication->round_checked && shard_leads(shard)) {
        replication->round_checked = round;
        leader_lease_on_round_confirmed(shard, round);
    }
}

void replica_lose(struct shard *shard, struct replica_peer *peer) {
    CHECK(shard_leads(shard));
    gap_close(shard, peer);
    if (peer->machine.state == REPLICA_LEAVING) return;
    machine_move(&peer->machine, replica_is_required(peer) ? REPLICA_LEAVING : REPLICA_GONE);
    peer->proposed_us = 0;
}

static void replica_note_applied(struct replica_peer *peer, const struct confirm *confirm) {
    if (confirm->applied_position < peer->applied) return; /* an overtaken reply */
    peer->applied = confirm->applied_position;
    peer->restored = MIN(peer->applied, confirm->unrestored_position - 1); /* 0 wraps around. */
    peer->has_hidden = confirm->hidden_buckets.size > 0 &&
                       bucket_set_decode(confirm->hidden_buckets, &peer->hidden) == STATUS_OK;
}

void replica_on_confirm(struct shard *shard, const struct message *message, struct effects *out) {
    CHECK(message->header.kind == MESSAGE_CONFIRM);
    const struct confirm *confirm = &message->confirm;
    struct replica_peer *peer =
        replica_find(shard, message->header.from_node, message->header.from_incarnation);
    if (peer == NULL || !shard_leads(shard) || message->header.term != shard->term) return;
    if (peer->machine.state == REPLICA_GONE || peer->machine.state == REPLICA_COPYING) return;
    if (shard->role.state == SHARD_EQUALISING)
        leader_lease_on_term_accepted(shard, peer->node, peer->incarnation);
    if (confirm->status == STATUS_CORRUPT) {
        peer->asked_us = 0;
        peer->is_matched = false;
        peer->held = MIN(peer->held, confirm->position);
        replica_go_back(peer, MIN(confirm->position, shard->log.appended));
        store_want_turn_end(shard->store);
        return;
    }
    /* A peer that refuses records still answers the probes, so it would stall commits forever. */
    if (confirm->status == STATUS_INVALID) replica_lose(shard, peer);
    if (confirm->status != STATUS_OK || confirm->position > shard->log.appended) return;
    if (confirm->held_position > shard->log.appended) return;
    struct pairing *pairing = &shard->store->gathering->pairing;
    if (pairing->until_us != 0 && confirm->position == shard->log.appended &&
        confirm->position > shard->log.kept) { /* PAIRING-2 */
        pairing_end(pairing);
        store_want_turn_end(shard->store);
    }
    peer->is_matched = true;
    peer->is_closed = false;
    peer->confirmed = MAX(peer->confirmed, confirm->position);
    peer->synced = MAX(peer->synced, MIN(confirm->synced_position, confirm->position));
    peer->held = MAX(peer->held, confirm->held_position);
    peer->sent = MAX(peer->sent, peer->confirmed);
    peer->round_confirmed = MAX(peer->round_confirmed, confirm->round);
    peer->refuses_leases = confirm->refuses_leases;
    replica_note_applied(peer, confirm);
    /* Keep the probe timer running until the peer also reports its sync, in case that is lost. */
    bool all_answered = replica_has(peer) >= peer->sent && peer->synced >= peer->confirmed &&
                        peer->round_confirmed >= peer->round_sent;
    peer->asked_us = all_answered ? 0 : shard->store->now_us;
    if (peer->sent < shard->log.appended) store_want_turn_end(shard->store);
    replica_promote(shard, peer, out);
    if (peer->machine.state == REPLICA_REQUIRED) replica_propose(shard, peer, out);
    replica_advance(shard);
}

/* ---- end of turn ---- */

/* Returns the position up to which the peer may apply its log. A learner applies only durable
 * records, so that it never holds commits that a power failure took from the shard (DURABLE-4). */
static uint64_t replica_may_apply(const struct shard *shard, const struct replica_peer *peer) {
    bool is_learner =
        peer->machine.state != REPLICA_IN_SYNC && peer->machine.state != REPLICA_LEAVING;
    return is_learner ? MIN(shard->log.confirmed, shard->replication->durable)
                      : shard->log.confirmed;
}

struct append *replica_begin_append(struct shard *shard, struct replica_peer *peer,
                                    struct effects *out) {
    struct replication *replication = shard->replication;
    struct shard_log *log = &shard->log;
    CHECK(peer->sent <= log->appended);
    struct message *message = shard_message(shard, MESSAGE_APPEND, peer->node, shard->id, out);
    message->header.to_incarnation = peer->incarnation;
    message->header.scheduling = store_contention(shard->store);
    struct append *append = &message->append;
    *append = (struct append){.round = replication->round,
                              .first_position = peer->sent + 1,
                              .previous_term = shard_log_term(shard, peer->sent),
                              .confirmed_position = replica_may_apply(shard, peer),
                              .urgent_position = replication->urgent};
    if (shard_has_borrowers(shard)) append->borrowers = loan_list_borrowers(shard, out->arena);
    peer->told = append->confirmed_position;
    peer->is_polled = false;
    peer->urged = replication->urgent;
    peer->round_sent = replication->round;
    if (peer->asked_us == 0) peer->asked_us = shard->store->now_us;
    return append;
}

static void replica_send(struct shard *shard, struct replica_peer *peer, struct effects *out) {
    struct shard_log *log = &shard->log;
    struct append *append = replica_begin_append(shard, peer, out);
    bool has_records = peer->sent < log->appended && replica_is_in_tail(shard, peer);
    if (!has_records || !replica_takes_records(peer)) return;
    append->records = log_tail_copy(&log->tail, peer->sent + 1, REPLICA_APPEND_BYTES, out->arena,
                                    &append->record_count);
    peer->window = peer->sent;
    peer->sent += append->record_count;
    /* A large record needs time to arrive, so its reply is not late before then. */
    const uint64_t parts = append->records.size / REPLICA_APPEND_BYTES;
    if (parts > 1) peer->probed_us = shard->store->now_us + parts * REPLICA_PROBE_US;
    if (peer->sent < log->appended) store_want_turn_end(shard->store);
}

/* Returns whether the peer needs an APPEND now, for records, a leader check, a sync or a confirmed
 * position. */
static bool replica_is_due(const struct shard *shard, const struct replica_peer *peer) {
    CHECK(peer->sent <= shard->log.appended);
    const struct replication *replication = shard->replication;
    if (peer->machine.state == REPLICA_GONE || peer->machine.state == REPLICA_COPYING) return false;
    if (peer->is_closed) return false;
    if (replica_is_required(peer) && peer->round_sent < replication->round) return true;
    if (!peer->is_matched) return peer->asked_us == 0;
    if (replica_is_required(peer) && MAX(peer->urged, peer->synced) < replication->urgent)
        return true;
    if (replica_is_required(peer) &&
        peer->told < MIN(replica_may_apply(shard, peer), replication->awaited))
        return true;
    if (replica_is_required(peer) && shard->store->gathering->has_held) return false;
    return peer->sent < shard->log.appended && replica_is_in_tail(shard, peer) &&
           replica_takes_records(peer);
}

void replica_turn_end(struct shard *shard, struct effects *out) {
    struct replication *replication = shard->replication;
    CHECK(shard_leads(shard));
    if (leader_check_wants_round(shard)) {
        replication->round++;
        leader_check_on_round_begun(shard, replication->round);
    }
    for (uint32_t i = 0; i < replication->peer_count; i++) {
        struct replica_peer *peer = &replication->peers[i];
        if (peer->machine.state == REPLICA_COPYING) replica_copy_send(shard, peer, out);
        if (replica_is_due(shard, peer)) replica_send(shard, peer, out);
        bool may_read =
            peer->machine.state != REPLICA_COPYING && peer->machine.state != REPLICA_GONE;
        if (may_read) gap_read(shard, peer, out);
    }
    pace_look(shard);
    replica_advance(shard); /* without required peers, a leader check succeeds at once */
}

void replica_on_log_read(struct shard *shard, struct effects *out) {
    if (!shard_leads(shard)) return;
    struct replication *replication = shard->replication;
    for (uint32_t i = 0; i < replication->peer_count; i++) {
        struct replica_peer *peer = &replication->peers[i];
        if (peer->machine.state != REPLICA_GONE) gap_take(shard, peer, out);
    }
}

/* ---- deadlines and connections ---- */

static uint64_t replica_probe_deadline(const struct replica_peer *peer) {
    if (peer->asked_us == 0) return UINT64_MAX;
    return MAX(peer->asked_us, peer->probed_us) + REPLICA_PROBE_US;
}

/* Sends an APPEND without records, which the peer answers at once (REPLICA-7). A peer that loses a
 * part of a shard's copy needs no probe, because it asks for a new copy. */
static void replica_probe(struct shard *shard, struct replica_peer *peer, struct effects *out) {
    peer->probed_us = shard->store->now_us;
    if (peer->machine.state != REPLICA_COPYING && !peer->is_closed)
        replica_begin_append(shard, peer, out);
}

void replica_note_bulk(struct shard *shard, const struct message_header *header) {
    struct replica_peer *peer = replica_find(shard, header->from_node, header->from_incarnation);
    if (peer != NULL) peer->bulk_us = shard->store->now_us;
}

/* Returns whether the primary must give up waiting for the peer's reply (REPLICA-8). */
static bool replica_is_late(const struct store_common *store, const struct replica_peer *peer) {
    if (peer->asked_us == 0) return false;
    const uint64_t silence_us = timeout_scaled(
        store->options.timeout_scale, peer->copy.is_read ? COPY_SILENCE_US : REPLICA_LEAVE_US);
    if (store->now_us < peer->asked_us + silence_us) return false;
    const uint64_t wait_us_max = timeout_scaled(store->options.timeout_scale, REPLICA_LEAVE_US_MAX);
    return store->now_us >= MIN(peer->bulk_us + silence_us, peer->asked_us + wait_us_max);
}

static void replica_peer_deadline(struct shard *shard, struct replica_peer *peer,
                                  struct effects *out) {
    CHECK(peer->node != shard->store->options.node);
    if (peer->machine.state == REPLICA_GONE) return;
    uint64_t now_us = shard->store->now_us;
    bool is_late = replica_is_late(shard->store, peer);
    if (is_late && replica_may_leave(peer)) {
        replica_leave(shard, peer, out);
    } else if (is_late && !replica_is_required(peer)) {
        machine_move(&peer->machine, REPLICA_GONE);
        return;
    }
    if (now_us >= replica_probe_deadline(peer)) replica_probe(shard, peer, out);
    replica_propose(shard, peer, out);
}

void replica_on_deadline(struct shard *shard, struct effects *out) {
    struct replication *replication = shard->replication;
    uint64_t now_us = shard->store->now_us;
    if (!shard_leads(shard)) return;
    for (uint32_t i = 0; i < replication->peer_count; i++)
        replica_peer_deadline(shard, &replication->peers[i], out);
    replica_forget_gone(shard);
    if (now_us >= pace_deadline(shard)) pace_release(shard);
    if (now_us >= leader_lease_promise_deadline(shard) && !leader_lease_await_promises(shard))
        store_want_turn_end(shard->store);
    if (now_us >= loan_deadline(shard)) (void)loan_await_borrowers(shard);
    if (now_us >= leader_lease_renewal_deadline(shard)) leader_check_want(shard);
    if (replication->tell_us == 0 || now_us < replication->tell_us) return;
    replication->tell_us = 0;
    for (uint32_t i = 0; i < replication->peer_count; i++) {
        struct replica_peer *peer = &replication->peers[i];
        if (peer->machine.state == REPLICA_COPYING || peer->is_closed) continue;
        if (peer->told < replica_may_apply(shard, peer) || peer->is_polled)
            replica_send(shard, peer, out);
    }
}

bool replica_is_quiescent(const struct shard *shard) {
    const struct replication *replication = shard->replication;
    for (uint32_t i = 0; i < replication->peer_count; i++) {
        const struct replica_peer *peer = &replication->peers[i];
        if (peer->machine.state != REPLICA_IN_SYNC || peer->sent != shard->log.appended)
            return false;
    }
    return true;
}

uint64_t replica_deadline(const struct shard *shard) {
    const struct replication *replication = shard->replication;
    if (!shard_leads(shard)) return UINT64_MAX;
    uint64_t earliest = replication->tell_us == 0 ? UINT64_MAX : replication->tell_us;
    earliest = deadline_min(
        earliest, deadline_min(pace_deadline(shard), leader_lease_promise_deadline(shard)));
    earliest = deadline_min(earliest, leader_lease_renewal_deadline(shard));
    if (shard_has_borrowers(shard)) earliest = deadline_min(earliest, loan_deadline(shard));
    for (uint32_t i = 0; i < replication->peer_count; i++) {
        const struct replica_peer *peer = &replication->peers[i];
        earliest = deadline_min(earliest, replica_probe_deadline(peer));
        bool proposes = replica_may_propose(shard, peer);
        if (proposes) earliest = deadline_min(earliest, peer->proposed_us + REPLICA_PROPOSE_US);
    }
    return earliest;
}

void replica_on_peer(struct shard *shard, const struct peer *peer_event, struct effects *out) {
    struct replication *replication = shard->replication;
    if (!shard_leads(shard)) return;
    for (uint32_t i = 0; i < replication->peer_count; i++) {
        struct replica_peer *peer = &replication->peers[i];
        if (peer->node != peer_event->node) continue;
        if (peer_event->peer_state == PEER_OPEN) {
            peer->is_closed = false;
            /* The messages on the old connection are lost. Only a probe gets the report of a sync
             * again, for which a commit in several shards may wait (D5). */
            peer->asked_us = peer->synced < peer->confirmed ? shard->store->now_us : 0;
            replica_go_back(peer, replica_has(peer));
            peer->round_sent = 0;
            store_want_turn_end(shard->store);
            continue;
        }
        bool is_it = peer_event->incarnation == 0 || peer_event->incarnation == peer->incarnation;
        if (!is_it) continue;
        peer->is_closed = true;
        if (peer->asked_us == 0) peer->asked_us = shard->store->now_us;
        if (peer_event->peer_state == PEER_DEAD && replica_may_leave(peer))
            replica_leave(shard, peer, out);
    }
}
