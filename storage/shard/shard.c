/* shard.c: the event dispatch of one shard replica.
 *
 *     message, deadline, end of turn, disk -> replica/, system/, txn/ -> shard_settle -> effects
 *
 *   (SHARD-1) Requests wait while a new primary completes its failover. Messages that ask for or
 *       deliver a transaction's outcome are served as soon as the prepared transactions are
 *       restored. A new primary depends on no other shard except the system shard (T9), which
 *       itself depends on none, so two failovers never wait for each other.
 */
#include "storage/shard/shard.h"

#include "base/deadline.h"
#include "storage/feed/feed.h"
#include "storage/lsm/manifest.h"
#include "storage/move/move.h"
#include "storage/move/retirement.h"
#include "storage/replica/backup_replica.h"
#include "storage/replica/copy_fetch.h"
#include "storage/replica/durable.h"
#include "storage/replica/leader_lease.h"
#include "storage/replica/loan.h"
#include "storage/report/compare.h"
#include "storage/report/table_sizes.h"
#include "storage/shard/bulk.h"
#include "storage/shard/hand_over.h"
#include "storage/shard/range_repair.h"
#include "storage/state/refusal.h"
#include "storage/system/system_shard.h"
#include "storage/txn/branch.h"
#include "storage/txn/bucket_use.h"
#include "storage/txn/carry.h"
#include "storage/txn/chain.h"
#include "storage/txn/dictionary.h"
#include "storage/txn/follower_read.h"
#include "storage/txn/hot_keys.h"
#include "storage/txn/inherited_range.h"
#include "storage/txn/lazy_commit.h"
#include "storage/txn/lock_report.h"
#include "storage/txn/orphan_resolver.h"
#include "storage/txn/participant_restore.h"
#include "storage/txn/participant_stamp.h"
#include "storage/txn/run.h"
#include "storage/txn/wait_list.h"
#include "storage/txn/wait_report.h"

static uint32_t shard_transaction_count_max(const struct shard *shard) {
    uint32_t count = shard->store->options.transaction_count;
    return count == 0 ? TXN_COUNT_MAX : count;
}

/* The replica refuses snapshots below its history start, so the files need not serve them. That is
 * the only bound during recovery, when no GC horizon is known. */
static struct lsm_horizon owner_horizon(void *context) {
    const struct shard *shard = context;
    const struct fragment_horizon horizon = shard_horizon(shard);
    return (struct lsm_horizon){MAX(horizon.complete_below, shard->times.history_start),
                                horizon.snapshots, horizon.snapshot_count,
                                shard->store->past.points};
}

static struct slice owner_definition(void *context, uint32_t table_id) {
    const struct shard *shard = context;
    /* A dropped table keeps its key spaces until the freeing of its rows begins. */
    return schema_definition_of(&shard->schema, map_find(&shard->schema.tables, table_id));
}

static uint64_t owner_position(void *context) {
    const struct shard *shard = context;
    return MAX(shard->log.applied, shard->log.reach);
}

static void shard_open_rows(struct shard *shard, uint32_t slot_count) {
    struct store_common *store = shard->store;
    arena_open(&shard->rows_arena, store->options.source, 0);
    uint32_t table_count = store->options.table_count;
    const struct lsm_owner owner = {.context = shard,
                                    .horizon = owner_horizon,
                                    .definition = owner_definition,
                                    .position = owner_position};
    shard->past = (struct shard_past){.erased = store->past.erased};
    shard->tree = lsm_tree_open(store->lsm, &owner);
    struct fragments_options options = {
        .memory = &store->memory,
        .arena = &shard->rows_arena,
        .tree = shard->tree,
        .checks_loads = store->options.eviction_mode != EVICT_WHEN_SHORT,
        .spills_small =
            store->options.eviction_mode != EVICT_WHEN_SHORT && !store->options.spills_only_large,
        .writer_count = slot_count,
        .fragment_count_max = table_count == 0 ? FRAGMENTS_MAX : table_count};
    shard->fragments = fragments_open(&options);
    shard->writers = fragments_writers(shard->fragments);
    shard->locks = lock_table_open(&shard->rows_arena, &store->memory, options.writer_count);
    schema_open(&shard->schema, store->options.source, &store->memory, shard->fragments);
    outcomes_open(&shard->outcomes, store->options.source);
    shard_warm_up_open(shard);
    warm_keys_open(shard);
    range_repair_open(shard);
    CHECK(shard->writers->slot_count == options.writer_count);
}

static void shard_close_rows(struct shard *shard) {
    range_repair_close(shard);
    outcomes_close(&shard->outcomes);
    schema_close(&shard->schema);
    lock_table_close(shard->locks);
    fragments_close(shard->fragments);
    lsm_tree_close(shard->tree);
    if (shard->restored_files != NULL) lsm_manifest_release(shard->restored_files);
    shard->restored_files = NULL;
    shard->eviction_generation = 0;
    shard->is_loading = false;
    arena_close(&shard->rows_arena);
}

struct shard *shard_open(struct store_common *store, uint16_t id) {
    struct shard *shard = arena_new(&store->store_arena, struct shard);
    CHECK(id != 0);
    shard->store = store;
    shard->id = id;
    for (uint8_t kind = 0; kind < SHARD_JOB_COUNT; kind++)
        shard->jobs[kind] = (struct scheduler_entry){.work_class = WORK_LONG, .kind = kind};
    shard_log_open(shard);
    shard_role_open(shard);
    shard_open_rows(shard, MAX(shard_transaction_count_max(shard) >> TXN_SLOT_DOUBLINGS, 1u));
    shard->chains = chains_open(shard);
    shard->participants = participants_open(shard, shard_transaction_count_max(shard));
    shard->replication = replication_open(shard);
    shard->following = backup_replica_open(shard);
    shard->follower_reads = follower_reads_open(shard);
    shard->leader_check = leader_check_open(shard);
    shard->lease = leader_lease_open(shard);
    shard->loans = arena_new(&store->store_arena, struct loans);
    shard->durable = durable_open(shard);
    shard->orphan_resolver = orphan_resolver_open(shard);
    shard->comparison = compare_open(shard);
    shard->retirement = retirement_open(shard);
    shard->hand_over = hand_over_open(shard);
    shard->carried = carried_open(shard);
    move_open(shard);
    shard->inheritances = inherited_range_open(shard);
    if (id == SHARD_SYSTEM) shard->system = system_shard_open(shard);
    shard_service_open(shard);
    shard->bulk_requests = bulk_open(shard);
    return shard;
}

void shard_close(struct shard *shard) {
    CHECK(shard != NULL);
    log_tail_reset(&shard->log.tail, 0);
    shard_service_close(shard);
    bulk_close(shard);
    system_shard_close(shard->system);
    compare_close(shard->comparison);
    hand_over_close(shard);
    move_close(shard);
    feed_close(shard);
    carried_forget(shard);
    orphan_resolver_close(shard->orphan_resolver);
    durable_close(shard->durable);
    leader_check_close(shard->leader_check);
    follower_reads_close(shard->follower_reads);
    replication_close(shard);
    copy_fetch_close(shard);
    inherited_range_forget(shard);
    bucket_use_abandon(shard);
    participants_close(shard->participants);
    chains_close(shard->chains);
    shard_close_rows(shard);
}

void shard_forget(struct shard *shard) {
    CHECK(!shard_leads(shard));
    CHECK(list_is_empty(&shard->log.waiters));
    participant_forget(shard);
    CHECK(
        !participant_is_stamping(shard)); /* Only a replica in service has any, and it is empty. */
    chains_forget(shard->chains);
    carried_forget(shard);
    inherited_range_forget(shard);
    move_forget(shard);
    memset(&shard->ownership, 0, sizeof shard->ownership);
    shard->binlog.applied = (struct binlog_switch){.stage = SHARD_BINLOG_OFF};
    /* Reopen with the same number of transaction slots, because the report of lock waits
     * (wait_report.c) may still refer to any of them. */
    uint32_t slot_count = shard->writers->slot_count;
    shard_close_rows(shard);
    shard_open_rows(shard, slot_count);
    system_forget(shard);
    shard_log_forget(shard);
    times_forget_history(&shard->times);
    shard->is_collect_due = false;
}

bool shard_empty(struct shard *shard) {
    CHECK(!shard_leads(shard));
    const struct fragment_horizon everything = {.complete_below = TIMESTAMP_MAX};
    uint32_t budget = shard->store->step_rows;
    participant_forget(shard);
    chains_forget(shard->chains);
    if (participant_is_stamping(shard)) return false;
    return schema_empty(&shard->schema, budget) &&
           fragment_collect(shard->fragments, &everything, budget) &&
           fragments_step_end(shard->fragments, budget);
}

void shard_settle(struct shard *shard, struct effects *out) {
    if (shard->log.is_apply_due) {
        (void)shard_log_apply(shard, out);
        backup_replica_on_applied(shard);
        follower_read_on_applied(shard);
    }
    if (shard_leads(shard)) {
        durable_send_covered(shard, out);
        leader_check_send_confirmed(shard, out);
        if (shard_has_borrowers(shard)) loan_grant(shard, out);
        participant_on_round(shard, out);
        if (shard->binlog.appended.stage == SHARD_BINLOG_ON) feed_switch(shard, out);
        if (shard->feed != NULL) feed_serve(shard, out);
    }
    if (!hand_over_is_idle(shard)) hand_over_advance(shard, out);
}

/* ---- incoming messages ---- */

/* Returns OK if this replica is the primary of the request's term, and otherwise WRONG_PRIMARY or
 * OLD_TERM (X1, R2). */
static enum status shard_admit(const struct shard *shard, const struct message *message) {
    if (!shard_leads(shard)) return STATUS_WRONG_PRIMARY;
    uint32_t term = message->header.term;
    if (term > shard->term) return STATUS_WRONG_PRIMARY; /* the sender knows a later primary */
    return term != 0 && shard_term_is_old(shard, term) ? STATUS_OLD_TERM : STATUS_OK;
}

/* Returns whether the failover has progressed far enough to serve this kind of request (SHARD-1).
 */
static bool shard_serves(const struct shard *shard, uint8_t kind) {
    if (shard_is_primary(shard)) return true;
    switch (kind) {
    case MESSAGE_LOCK_WAITS: return true; /* it reports requests that wait for the failover */
    case MESSAGE_DICTIONARY_READ:         /* the system shard may be lost (R16) */
    case MESSAGE_COMPLETE:
    case MESSAGE_INQUIRE:
    case MESSAGE_QUERY_OUTCOME: return shard->role.state >= SHARD_FENCING;
    default: return false;
    }
}

static void shard_on_inquire(struct shard *shard, const struct message *message,
                             struct effects *out) {
    struct message inquiry = *message;
    if (hand_over_defers_markers(shard) || grace_defers_marker(shard, message->inquire.incarnation))
        inquiry.inquire.place_abort_marker = 0;
    orphan_resolver_on_inquire(shard, &inquiry, out);
}

#define CASE_HANDLE(number, NAME, name, REPLY, handler, ...)                                       \
    case MESSAGE_##NAME:                                                                           \
        handler(shard, message, out);                                                              \
        return;
#define CASE_SYSTEM_SHARD(number, NAME, ...)                                                       \
    case MESSAGE_##NAME: system_on_message(shard, message, out); return;
void shard_on_request(struct shard *shard, const struct message *message, struct effects *out) {
    CHECK(message->header.shard == shard->id);
    if (hand_over_concerns(shard, message) && hand_over_holds(shard, message, out)) return;
    enum status status = shard_admit(shard, message);
    if (status != STATUS_OK) {
        shard_refuse(shard, message, status, out);
        return;
    }
    if (!shard_serves(shard, message->header.kind) ||
        (shard->participants->grace.state != GRACE_CLOSED && grace_holds(shard, message))) {
        shard_wait_for_role(shard, message, out);
        return;
    }
    switch (message->header.kind) {
        PRIMARY_MESSAGES(CASE_HANDLE)
        SYSTEM_SHARD_MESSAGES(CASE_SYSTEM_SHARD)
    }
    UNREACHABLE();
}

/* Handles a primary's log records (APPEND) or its reply to our request to follow it (JOINED). The
 * sender may be a new primary that our configuration does not name yet. */
static void shard_on_primary(struct shard *shard, const struct message *message,
                             struct effects *out) {
    if (backup_replica_message_has_newer_term(shard, message))
        shard_raise_term(shard, message->header.term, out);
    if (message->header.kind == MESSAGE_JOINED) {
        backup_replica_on_joined(shard, message, out);
        return;
    }
    backup_replica_on_append(shard, message, out);
    shard_settle(shard, out);
}

static void shard_on_read(struct shard *shard, const struct message *message, struct effects *out) {
    /* A SQL daemon that was declared dead may have missed a schema change, and could read a table
     * that ALTER or TRUNCATE has replaced (V5). */
    if (shard_daemon_is_ended(shard, message->header.from_incarnation))
        shard_refuse(shard, message, STATUS_ABORTED, out);
    else if (message->read.flags & READ_AT_BACKUP)
        follower_read_on_request(shard, message, out);
    else
        shard_on_request(shard, message, out);
}

static void shard_on_confirm(struct shard *shard, const struct message *message,
                             struct effects *out) {
    replica_on_confirm(shard, message, out);
    shard_settle(shard, out);
}

static void shard_on_inquired(struct shard *shard, const struct message *message,
                              struct effects *out) {
    /* The reply to an earlier primary may arrive while this one restores the transaction. This one
     * asks again when it has done so. */
    if (shard->role.state >= SHARD_FENCING) orphan_resolver_on_inquired(shard, message, out);
}

static void shard_on_expedite(struct shard *shard, const struct message *message,
                              struct effects *out) {
    lazy_commit_on_expedite(shard, &message->expedite, out);
}

static void shard_on_warm_keys(struct shard *shard, const struct message *message,
                               struct effects *out) {
    (void)out;
    warm_keys_on_message(shard, &message->warm_keys);
}

static void shard_on_has_revision(struct shard *shard, const struct message *message,
                                  struct effects *out) {
    (void)out;
    system_on_has_revision(shard, &message->has_revision);
}

#define CASE_PRIMARY(number, NAME, ...)                                                            \
    case MESSAGE_##NAME: shard_on_request(shard, message, out); return;
void shard_on_message(struct shard *shard, const struct message *message, struct effects *out) {
    CHECK(message->header.shard == shard->id);
    if (message->header.kind == MESSAGE_READ) { /* A backup serves some reads too (T11). */
        shard_on_read(shard, message, out);
        return;
    }
    if (message->header.kind == MESSAGE_ROLL_BACK && !shard_leads(shard) &&
        message->roll_back.txn_number == 0) {
        follower_read_withdraw(shard, &message->header);
        return;
    }
    /* A shard ignores the kinds that are meant for other receivers. */
    switch (message->header.kind) {
        PRIMARY_MESSAGES(CASE_PRIMARY)
        SYSTEM_SHARD_MESSAGES(CASE_PRIMARY)
        REPLICA_MESSAGES(CASE_HANDLE)
    }
}

/* ---- end of turn, disk events and deadlines ---- */

void shard_turn_end(struct shard *shard, struct effects *out) {
    shard_log_feed(shard);
    if (!shard_log_apply(shard, out)) store_want_turn_end(shard->store);
    backup_replica_on_applied(shard);
    if (!shard_leads(shard) && shard->role.state != SHARD_IDLE) backup_replica_on_kept(shard, out);
    participant_restore_work(shard);
    hand_over_load(shard, out);
    participant_renew_budget(shard);
    follower_read_work(shard, out);
    if (!shard_leads(shard)) {
        participant_stamp(shard);
    } else {
        participant_run(shard, out);
        participant_turn_end(shard, out);
        system_turn_end(shard, out);
        shard_role_turn_end(shard, out);
        if (participant_take_daemon_over(shard))
            shard_end_incarnations(shard, shard->store->configuration, out);
    }
    shard_work(shard, out);
    range_repair_work(shard, out);
    move_work(shard, out);
    shard_receive_copy(shard, out);
    if (!shard_leads(shard)) return;
    bulk_turn_end(shard, out);
    shard_read_copies(shard, out);
    replica_turn_end(shard, out);
    shard_settle(shard, out);
}

void shard_run_job(struct shard *shard, enum job_kind kind, struct effects *out) {
    switch (kind) {
    case JOB_LOG:
    case JOB_STAMP:
        participant_renew_budget(shard);
        if (shard_leads(shard))
            participant_run(shard, out);
        else
            participant_stamp(shard);
        return;
    case JOB_RESTORE: participant_restore_work(shard); return;
    case JOB_APPLY:
        shard->log.is_apply_due = true;
        shard_settle(shard, out);
        if (!shard_leads(shard) && shard->role.state != SHARD_IDLE)
            backup_replica_on_kept(shard, out);
        follower_read_work(shard, out); /* FOLLOWER-READ-7 */
        return;
    case JOB_COLLECT:
    case JOB_SCHEMA: shard_work(shard, out); return;
    case JOB_EXPORT:
    case JOB_PURGE: move_work(shard, out); return;
    case JOB_WARM_UP: shard_warm_up_work(shard); return;
    case JOB_COPY: replica_copy_work(shard, out); return;
    case JOB_REPAIR: range_repair_work(shard, out); return;
    default: UNREACHABLE();
    }
}

void shard_on_tree(struct shard *shard, struct effects *out) {
    /* Work is retried in this step, in which its blocks are still cached (LSM-CURSOR-2). */
    shard->log.is_apply_due = true;
    shard_settle(shard, out);
    shard_role_turn_end(shard, out);
    participant_restore_work(shard);
    participant_on_tree(shard, out);
    follower_read_work(shard, out);
    hand_over_load(shard, out);
    if (shard->is_loading) shard_receive_copy(shard, out);
    range_repair_work(shard, out);
    warm_keys_work(shard);
    shard_warm_up_work(shard);
    shard_work_on_tree(shard, out);
    store_want_turn_end(shard->store);
}

void shard_on_kept(struct shard *shard, uint64_t kept, uint64_t synced, struct effects *out) {
    shard_log_keep(shard, kept, synced);
    if (shard_leads(shard)) {
        replica_advance(shard);
        shard_settle(shard, out);
    } else if (shard->role.state != SHARD_IDLE) {
        backup_replica_on_kept(shard, out);
    }
}

void shard_on_peer(struct shard *shard, const struct peer *peer, struct effects *out) {
    CHECK(peer->peer_state >= PEER_OPEN && peer->peer_state <= PEER_DEAD);
    if (peer->peer_state == PEER_DEAD) {
        leader_lease_on_exit(shard, peer->node, peer->incarnation);
        loan_on_exit(shard, peer->node, peer->incarnation);
    }
    replica_on_peer(shard, peer, out);
    hand_over_on_peer(shard, peer);
    if (peer->peer_state == PEER_OPEN) system_on_peer_open(shard);
    if (peer->peer_state == PEER_OPEN || peer->incarnation == 0) return;
    participant_on_daemon_gone(shard, peer->incarnation, out);
    system_on_daemon_gone(shard, peer->incarnation);
}

bool shard_is_quiescent(const struct shard *shard) {
    const struct shard_log *log = &shard->log;
    if (log->synced != log->appended || log->applied != log->appended) return false;
    if (shard->participants->pool.count > 0) return false;
    if (!list_is_empty(&shard->participants->memory_waiting)) return false;
    if (shard->is_collect_due && shard->horizon.complete_below > 0) return false;
    if (!list_is_empty(&shard->participants->requests.all)) return false;
    if (!hand_over_is_idle(shard) || !move_is_quiescent(shard)) return false;
    if (!bulk_is_quiescent(shard)) return false;
    if (shard->feed != NULL && !feed_is_quiescent(shard)) return false;
    if (shard_is_primary(shard)) return replica_is_quiescent(shard);
    return shard->role.state == SHARD_BACKUP && backup_replica_is_complete(shard) &&
           follower_read_is_quiescent(shard);
}

uint64_t shard_deadline(const struct shard *shard) {
    uint64_t earliest = deadline_min(backup_replica_deadline(shard), replica_deadline(shard));
    earliest = deadline_min(earliest, follower_read_deadline(shard));
    earliest = deadline_min(earliest, shard_work_deadline(shard));
    earliest = deadline_min(earliest, shard_warm_up_deadline(shard));
    earliest = deadline_min(earliest, hand_over_deadline(shard));
    earliest = deadline_min(earliest, move_deadline(shard));
    earliest = deadline_min(earliest, participant_stamp_deadline(shard));
    if (shard->feed != NULL) earliest = deadline_min(earliest, feed_deadline(shard));
    if (shard->log.retry_us != 0) earliest = deadline_min(earliest, shard->log.retry_us);
    if (!shard_leads(shard)) return earliest;
    earliest =
        deadline_min(earliest, deadline_min(participant_deadline(shard), system_deadline(shard)));
    return deadline_min(earliest,
                        deadline_min(shard_role_deadline(shard), wait_report_deadline(shard)));
}

void shard_on_deadline(struct shard *shard, struct effects *out) {
    if (shard->log.retry_us != 0 && shard->store->now_us >= shard->log.retry_us) {
        shard->log.retry_us = 0;
        store_want_turn_end(shard->store);
    }
    participant_stamp_on_deadline(shard);
    shard_work_on_deadline(shard);
    shard_warm_up_work(shard);
    move_on_deadline(shard);
    hand_over_on_deadline(shard, out);
    backup_replica_on_deadline(shard, out);
    follower_read_work(shard, out);
    if (shard->feed != NULL) feed_serve(shard, out);
    if (!shard_leads(shard)) return;
    replica_on_deadline(shard, out);
    participant_on_deadline(shard, out);
    system_on_deadline(shard, out);
    shard_role_on_deadline(shard, out);
    wait_report_on_deadline(shard, out);
}
