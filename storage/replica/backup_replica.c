/* backup_replica.c: receiving log records and copies from the primary. The invariants are in
 * backup_replica.h.
 *
 *     APPEND -> check the preceding record -> truncate a conflicting suffix -> append
 *            -> disk write -> CONFIRM
 *
 * Each APPEND also carries the primary's confirmed position. The replica applies its log up to
 * there, as far as it is known to match the primary's log.
 */
#include "storage/replica/backup_replica.h"

#include "base/planted.h"
#include "storage/log/redo.h"
#include "storage/replica/leader_lease.h"
#include "storage/replica/loan.h"
#include "storage/replica/replica.h"
#include "storage/state/gathering.h"
#include "storage/state/message.h"
#include "wire/record.h"

struct following *backup_replica_open(struct shard *shard) {
    struct following *following = arena_new(&shard->store->store_arena, struct following);
    CHECK(following->copy_stage == COPY_COMPLETE);
    return following;
}

void backup_replica_forget(struct shard *shard) {
    *shard->following = (struct following){.fetch = shard->following->fetch};
}

void backup_replica_take_over(struct shard *shard) {
    CHECK(shard_leads(shard));
    backup_replica_forget(shard);
}

bool backup_replica_is_complete(const struct shard *shard) {
    return shard->following->copy_stage == COPY_COMPLETE;
}

enum copy_stage backup_replica_copy_stage(const struct shard *shard) {
    return shard->following->copy_stage;
}

bool backup_replica_follows_log(const struct shard *shard) {
    switch (shard->following->copy_stage) {
    case COPY_COMPLETE:
    case COPY_REPLAYING:
    case COPY_CHECKPOINTING: return true;
    case COPY_DISCARDING:
    case COPY_EMPTY:
    case COPY_RECEIVING:
    case COPY_FETCHING:
    case COPY_LOADING: return false;
    }
    UNREACHABLE();
}

void backup_replica_give_up(struct shard *shard) {
    const enum copy_stage stage = shard->following->copy_stage;
    const bool is_empty = stage == COPY_RECEIVING || stage == COPY_FETCHING;
    shard->following->copy_stage = is_empty ? COPY_EMPTY : COPY_DISCARDING;
    store_want_turn_end(shard->store);
    backup_replica_rejoin(shard);
}

void backup_replica_on_emptied(struct shard *shard) {
    CHECK(shard->following->copy_stage == COPY_DISCARDING);
    shard->following->copy_stage = COPY_EMPTY;
}

void backup_replica_rejoin(struct shard *shard) { shard->following->join_sent_us = 0; }

void backup_replica_join_again(struct shard *shard) {
    const struct following *following = shard->following;
    if (following->join_sent_us != following->joined_us) backup_replica_rejoin(shard);
}

#define COPY_RETRY_US 10000000 /* delay after a copy has lacked memory or had a damaged file */

static struct confirm *backup_answer(struct shard *shard, enum status status, struct effects *out) {
    struct following *following = shard->following;
    CHECK(following->node != 0);
    struct message *message =
        shard_message(shard, MESSAGE_CONFIRM, following->node, shard->id, out);
    message->header.to_incarnation = following->incarnation;
    message->confirm = (struct confirm){.status = (uint8_t)status, .round = following->round};
    message->confirm.refuses_leases = leader_lease_must_announce_none(shard);
    following->answered_us = shard->store->now_us;
    return &message->confirm;
}

static size_t backup_tail_bytes_max(const struct shard *shard) {
    const size_t bytes = 4 * shard->store->tail_bytes;
    return shard->store->options.tail_bytes == 0 ? MAX(bytes, BACKUP_TAIL_BYTES_MIN) : bytes;
}

/* Returns the highest position that this replica may confirm (BACKUP-REPLICA-3). */
static uint64_t backup_held(const struct shard *shard) {
    const struct shard_log *log = &shard->log;
    uint64_t held = MIN(log->kept, shard->following->matched);
    bool is_applying = log->applied < MIN(log->confirmed, log->fed);
    bool is_late = is_applying && log->tail.bytes > backup_tail_bytes_max(shard);
    return is_late ? MIN(held, log->applied) : held;
}

static void backup_confirm(struct shard *shard, uint64_t held, struct effects *out) {
    struct following *following = shard->following;
    struct confirm *confirm = backup_answer(shard, STATUS_OK, out);
    /* While a full copy of the shard is incomplete, confirm position 0, so that the primary does
     * not count this node as a replica (BACKUP-REPLICA-4). */
    confirm->position = backup_replica_is_complete(shard) ? held : 0;
    confirm->held_position = held;
    confirm->synced_position = following->synced_sent = MIN(shard->log.synced, confirm->position);
    confirm->applied_position = shard->log.applied;
    confirm->unrestored_position = following->unrestored_position;
    if (ownership_has_hidden(shard))
        confirm->hidden_buckets = bucket_set_encode(out->arena, &shard->ownership.hidden);
    following->confirm_sent = MAX(following->confirm_sent, held);
    following->is_confirm_owed = held < following->matched;
}

void backup_replica_on_kept(struct shard *shard, struct effects *out) {
    CHECK(!shard_leads(shard));
    const struct following *following = shard->following;
    if (following->node == 0) return;
    uint64_t held = backup_held(shard);
    bool has_stored = following->is_confirm_owed && held > following->confirm_sent;
    uint64_t synced = MIN(shard->log.synced, MIN(held, following->confirm_sent));
    bool has_synced = synced > following->synced_sent && following->term == shard->term &&
                      backup_replica_is_complete(shard);
    if (has_stored || has_synced) backup_confirm(shard, held, out);
}

/* Returns the last position at which the logs may still agree, given that they differ at
 * `position`. It skips the whole conflicting term. */
static uint64_t backup_agree_at_most(const struct shard *shard, uint64_t position) {
    const struct shard_log *log = &shard->log;
    if (position > log->appended) return log->appended;
    uint64_t agreed = 0;
    for (uint32_t i = 0; i < log->term_count; i++)
        if (log->terms[i].first_position <= position) agreed = log->terms[i].first_position - 1;
    return MAX(agreed, log->confirmed); /* confirmed records always agree (BACKUP-REPLICA-2) */
}

static void backup_cut(struct shard *shard, uint64_t position) {
    shard_log_cut(shard, position);
    shard->following->matched = MIN(shard->following->matched, position);
}

/* Appends the records that the log lacks, and truncates conflicting ones. Returns false if the
 * message is malformed or conflicts with a confirmed record. */
static bool backup_take_records(struct shard *shard, const struct append *append) {
    CHECK(append->first_position > 0);
    struct slice stream = append->records, bytes;
    struct record record;
    uint64_t position = append->first_position;
    for (uint32_t i = 0; i < append->record_count; i++, position++) {
        if (record_next(&stream, &bytes, &record) != STATUS_OK) return false;
        if (record.position != position || record.shard != shard->id || record_is_local(&record) ||
            record.term > shard->term)
            return false;
        if (position <= shard->log.appended) {
            if (shard_log_term(shard, position) == record.term) continue; /* a duplicate */
            /* A confirmed record is on all in-sync replicas and must never be truncated
             * (BACKUP-REPLICA-2).
             */
            if (position <= shard->log.confirmed) return false;
            backup_cut(shard, position - 1);
        }
        if (record.term < shard_log_term(shard, shard->log.appended)) return false;
        shard_log_append(shard, bytes);
        if (record.kind == RECORD_PREPARE)
            pairing_on_arrival(&shard->store->gathering->pairing, record.prepare.txn_number);
    }
    return stream.size == 0;
}

/* Makes the message's sender the current primary, and forgets what was agreed with the previous
 * one. */
static void backup_follow(struct shard *shard, const struct message *message) {
    CHECK(message->header.from_node != shard->store->options.node);
    struct following *following = shard->following;
    if (following->node == message->header.from_node &&
        following->incarnation == message->header.from_incarnation &&
        following->term == message->header.term)
        return;
    following->node = message->header.from_node;
    following->incarnation = message->header.from_incarnation;
    following->term = message->header.term;
    following->matched = 0;
    following->round = 0;
    following->confirm_sent = following->synced_sent = 0;
}

void backup_replica_on_applied(struct shard *shard) {
    struct following *following = shard->following;
    if (following->copy_stage != COPY_REPLAYING || shard->log.applied < shard->log.reach) return;
    following->copy_stage = COPY_CHECKPOINTING;
    store_want_checkpoint(shard->store);
    following->copy_checkpoint = store_checkpoint_next(shard->store);
}

/* Returns whether this is the first reply to the latest request to catch up (BACKUP-REPLICA-5). */
static bool backup_awaits(const struct shard *shard, const struct message *joined) {
    const struct following *following = shard->following;
    uint64_t request_id = joined->header.request_id;
    return shard->role.state == SHARD_LEARNER && joined->header.term >= shard->term &&
           joined->joined.status == STATUS_OK && request_id == following->join_sent_us &&
           request_id != following->joined_us;
}

bool backup_replica_message_has_newer_term(const struct shard *shard,
                                           const struct message *message) {
    if (message->header.term <= shard->term) return false;
    if (message->header.kind == MESSAGE_JOINED) return backup_awaits(shard, message);
    CHECK(message->header.kind == MESSAGE_APPEND);
    return message->append.first_position != 0 && shard->role.state != SHARD_IDLE;
}

void backup_replica_on_append(struct shard *shard, const struct message *message,
                              struct effects *out) {
    CHECK(message->header.kind == MESSAGE_APPEND);
    const struct append *append = &message->append;
    struct following *following = shard->following;
    if (shard_term_is_old(shard, message->header.term)) { /* a deposed primary (BACKUP-REPLICA-1) */
        struct message *refusal = shard_answer(shard, message, MESSAGE_CONFIRM, out);
        refusal->confirm.status = STATUS_OLD_TERM;
        refusal->confirm.round = append->round;
        return;
    }
    if (append->first_position == 0 || shard->role.state == SHARD_IDLE) return;
    /* the caller has raised the term (backup_replica_message_has_newer_term) */
    CHECK(message->header.term <= shard->term);
    backup_follow(shard, message);
    if (shard_leads(shard) || !backup_replica_follows_log(shard)) return;
    const bool is_new_round = append->round > following->round;
    following->round = MAX(following->round, append->round);
    following->heard_us = shard->store->now_us;
    leader_lease_promise(shard, &message->header);
    if (append->borrowers.size > 0) loan_note_borrowers(shard, append->borrowers);
    uint64_t previous = append->first_position - 1;
    bool agrees = previous <= shard->log.appended &&
                  (previous == 0 || shard_log_term(shard, previous) == append->previous_term);
    if (!agrees) {
        backup_answer(shard, STATUS_CORRUPT, out)->position = backup_agree_at_most(shard, previous);
        return;
    }
    if (!backup_take_records(shard, append)) {
        backup_answer(shard, STATUS_INVALID, out);
        return;
    }
    uint64_t last = previous + append->record_count;
    following->matched = MIN(MAX(following->matched, last), shard->log.appended);
    if (append->urgent_position > shard->log.synced)
        redo_sync_early(shard->store->redo, shard->id,
                        MIN(append->urgent_position, following->matched));
    shard_log_confirm(shard, MIN(append->confirmed_position, following->matched));
    if (PLANTED(APPLY_UNCONFIRMED)) shard_log_confirm(shard, following->matched);
    uint64_t held = backup_held(shard);
    following->is_confirm_owed = true;
    /* The reply to a probe shows the primary that only the disk is slow, which is no reason by
     * itself to remove this replica (R10). Bulk APPENDs delay the probes, so they get such
     * replies too (REPLICA-8). */
    const bool is_reply_due = append->records.size >= REPLICA_BULK_BYTES &&
                              shard->store->now_us >= following->answered_us + REPLICA_PROBE_US;
    /* Reads may wait for a round (T10), and must not wait for this disk too. */
    if (append->record_count == 0 || is_new_round || is_reply_due || held >= last)
        backup_confirm(shard, held, out);
}

/* ---- joining ---- */

void backup_replica_join(struct shard *shard, struct effects *out) {
    struct following *following = shard->following;
    uint16_t primary = shard->configured.primary;
    /* An interrupted copy cannot go on, and would keep the daemon from writing checkpoints. */
    if (following->copy_stage >= COPY_RECEIVING && following->copy_stage <= COPY_REPLAYING)
        backup_replica_give_up(shard);
    if (following->copy_stage == COPY_DISCARDING) return;
    following->join_sent_us = MAX(shard->store->now_us, (uint64_t)1);
    if (primary == 0 || primary == shard->store->options.node || following->is_leaving) return;
    struct message *message = shard_message(shard, MESSAGE_JOIN, primary, shard->id, out);
    message->join.last_position =
        backup_replica_is_complete(shard) ? shard->log.appended : JOIN_NOTHING;
    if (backup_replica_is_complete(shard))
        message->join.term_history = shard_log_history(shard, out->arena);
    /* identifies the reply to this JOIN (BACKUP-REPLICA-5) */
    message->header.request_id = following->join_sent_us;
}

/* Returns whether the primary's log has another record at the position up to which this replica has
 * confirmed its own (BACKUP-REPLICA-7). */
static bool backup_has_lost_commits(const struct shard *shard, struct slice primary_history) {
    uint64_t confirmed = shard->log.confirmed;
    if (!backup_replica_is_complete(shard) || !shard_log_is_history(primary_history)) return false;
    uint32_t own_term = shard_log_term(shard, confirmed), primary_term = 0;
    for (struct reader history = reader_of(primary_history); reader_left(&history) > 0;) {
        uint32_t term = reader_u32(&history);
        if (reader_u64(&history) <= confirmed) primary_term = term;
    }
    /* Term 0 means that the list of past terms no longer reaches back that far. */
    return own_term != 0 && primary_term != 0 && own_term != primary_term;
}

/* Returns whether this replica may discard confirmed records that its primary lacks. Only
 * `replicated` durability allows a power failure to lose such commits (BACKUP-REPLICA-7). */
static bool backup_may_lose_commits(const struct shard *shard) {
    if (PLANTED(OVERWRITE_AHEAD)) return true;
    return shard->store->configuration->durability == DURABILITY_REPLICATED &&
           !PLANTED(KEEP_LOST_TAIL);
}

static void backup_refuse_primary(struct shard *shard, uint16_t primary) {
    store_stop(shard->store, STOP_REFUSED,
               arena_printf(&shard->store->store_arena,
                            "this directory holds acknowledged commits of shard %u that its "
                            "primary, daemon %u, lacks. The primary has probably started from an "
                            "old copy. Nothing was overwritten. Choose which rows to keep: see "
                            "\"Two histories\" in docs/operating/directories.md.",
                            shard->id, primary));
}

static void backup_log_loss(const struct shard *shard, uint16_t primary, struct effects *out) {
    const char *text = arena_printf(
        out->arena,
        "shard %u has lost its last commits, as it can in a power failure with `--durability "
        "replicated`. This replica had left the in-sync set just before and still has them. It "
        "discards them, and copies the shard from its primary, daemon %u.",
        shard->id, primary);
    effects_log(out, LOG_LEVEL_WARNING, slice_of_text(text));
}

void backup_replica_on_joined(struct shard *shard, const struct message *message,
                              struct effects *out) {
    CHECK(message->header.kind == MESSAGE_JOINED);
    const struct joined *joined = &message->joined;
    struct following *following = shard->following;
    if (!backup_awaits(shard, message)) return;
    bool has_lost_commits = backup_has_lost_commits(shard, joined->term_history);
    if (has_lost_commits && !backup_may_lose_commits(shard)) {
        backup_refuse_primary(shard, message->header.from_node);
        return;
    }
    if (has_lost_commits) backup_log_loss(shard, message->header.from_node, out);
    following->joined_us = message->header.request_id;
    backup_follow(shard, message);
    following->heard_us = shard->store->now_us;
    /* Only an empty replica can receive a full copy of the shard. The replica therefore discards
     * its data first, and then joins again (BACKUP-REPLICA-6). */
    if (has_lost_commits || (joined->copy && following->copy_stage != COPY_EMPTY)) {
        backup_replica_give_up(shard);
        return;
    }
    if (joined->copy) {
        following->copy_stage = COPY_RECEIVING;
        following->matched = following->confirm_sent = 0;
        following->copy_part = 0;
        return;
    }
    if (joined->cut_position < following->matched)
        return; /* the reply is outdated (BACKUP-REPLICA-5) */
    if (joined->cut_position < shard->log.confirmed || joined->cut_position > shard->log.appended) {
        backup_replica_give_up(
            shard); /* the logs have diverged, so only a copy can repair this replica */
        return;
    }
    shard_log_cut(shard, joined->cut_position);
    following->matched = joined->cut_position;
}

/* ---- the copy ---- */

bool backup_replica_hears_copy(struct shard *shard, const struct message *message) {
    struct following *following = shard->following;
    if (shard->role.state != SHARD_LEARNER || message->header.term != shard->term) return false;
    if (following->copy_stage < COPY_RECEIVING || following->copy_stage > COPY_LOADING)
        return false;
    /* An earlier copy carries the request id of an earlier JOIN (BACKUP-REPLICA-5). */
    if (message->header.request_id != following->joined_us) return false;
    following->heard_us = shard->store->now_us;
    return true;
}

struct message *backup_replica_copy_message(struct shard *shard, enum message_kind kind,
                                            struct effects *out) {
    const struct following *following = shard->following;
    struct message *message = shard_message(shard, kind, following->node, shard->id, out);
    message->header.to_incarnation = following->incarnation;
    message->header.request_id = following->joined_us;
    return message;
}

static void backup_postpone_copy(struct shard *shard, enum status status, struct effects *out) {
    struct following *following = shard->following;
    following->join_sent_us = MAX(shard->store->now_us, (uint64_t)1);
    following->heard_us = shard->store->now_us + COPY_RETRY_US;
    const char *text = arena_printf(
        out->arena, "the copy of shard %u from daemon %u has failed, and will be repeated. %s",
        shard->id, following->node,
        status == STATUS_FULL ? "Start this daemon with a larger --memory."
                              : "A file is damaged, so check the disks of both daemons.");
    effects_log(out, LOG_LEVEL_WARNING, slice_of_text(text));
}

void backup_replica_end_copy(struct shard *shard, enum status status, struct effects *out) {
    struct following *following = shard->following;
    backup_replica_copy_message(shard, MESSAGE_COPIED, out)->copied =
        (struct copied){(uint8_t)status, following->copy_part};
    if (status != STATUS_OK) {
        backup_replica_give_up(shard);
        if (status != STATUS_BUSY) backup_postpone_copy(shard, status, out);
        return;
    }
    CHECK(following->copy_stage == COPY_LOADING);
    following->heard_us = shard->store->now_us;
    following->copy_stage = COPY_REPLAYING;
    following->matched = shard->log.appended;
    following->is_confirm_owed = true;
    backup_replica_on_applied(shard);
}

/* ---- checkpoints and deadlines ---- */

void backup_replica_on_checkpoint(struct shard *shard, struct effects *out) {
    struct following *following = shard->following;
    if (following->copy_stage != COPY_CHECKPOINTING) return;
    if (store_checkpoint_count(shard->store) < following->copy_checkpoint) {
        /* The copy is not durable yet, so request another checkpoint. The awaited one may have been
         * abandoned because another shard began to receive a copy. */
        store_want_checkpoint(shard->store);
        return;
    }
    following->copy_stage = COPY_COMPLETE; /* the copy is now durable (BACKUP-REPLICA-4) */
    following->heard_us = shard->store->now_us;
    /* Confirm the whole log again. While the copy was incomplete, this replica confirmed only
     * position 0, so the primary has counted nothing yet. */
    following->confirm_sent = 0;
    following->is_confirm_owed = true;
    if (!shard_leads(shard)) backup_replica_on_kept(shard, out);
}

/* Returns when a learner sends its next JOIN, the request to catch up. It sends none while it
 * writes the checkpoint that saves a received copy of the shard, even if an idle primary is silent.
 * Otherwise each JOIN would start a new copy and restart that checkpoint, and none would finish. */
static uint64_t backup_join_at(const struct shard *shard) {
    const struct following *following = shard->following;
    if (shard->role.state != SHARD_LEARNER || shard->store->is_draining || following->is_leaving)
        return UINT64_MAX;
    if (following->copy_stage == COPY_CHECKPOINTING || following->copy_stage == COPY_DISCARDING)
        return UINT64_MAX;
    if (following->join_sent_us == 0) return 0;
    const struct shard_log *log = &shard->log;
    /* An idle primary is silent while this learner applies the records that complete its copy. */
    if (following->copy_stage == COPY_REPLAYING && log->confirmed >= log->reach) return UINT64_MAX;
    return MAX(following->join_sent_us, following->heard_us) +
           (following->copy_stage >= COPY_FETCHING
                ? timeout_scaled(shard->store->options.timeout_scale, COPY_SILENCE_US)
                : BACKUP_JOIN_US);
}

void backup_replica_on_deadline(struct shard *shard, struct effects *out) {
    CHECK(shard->store->is_recovered);
    if (shard->store->now_us >= backup_join_at(shard)) backup_replica_join(shard, out);
}

uint64_t backup_replica_deadline(const struct shard *shard) {
    uint64_t at_us = backup_join_at(shard);
    return at_us == UINT64_MAX ? at_us : MAX(at_us, shard->store->now_us);
}
