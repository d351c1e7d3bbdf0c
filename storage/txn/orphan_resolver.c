/* orphan_resolver.c: sends and answers inquiries about the outcome of transactions. The invariants
 * are in orphan_resolver.h.
 *
 * A struct orphan tracks the inquiries about a transaction that is prepared in this shard. Only the
 * first shard's PREPARE record lists the participants, so any other shard asks that one first. The
 * orphan has a flag for each participant instead of a count, because replies can be duplicated or
 * late.
 *
 * A struct requester is an inquiry from a shard or a SQL daemon whose reply waits for a log record
 * (ORPHAN-RESOLVER-3). A struct abort_marker is a log record, not yet replicated, that makes the
 * shard refuse a late PREPARE.
 */
#include "storage/txn/orphan_resolver.h"

#include "base/planted.h"
#include "base/timeout.h"
#include "row/json/json_build.h"
#include "storage/replica/durable.h"
#include "storage/replica/replica.h"
#include "storage/txn/branch.h"
#include "storage/txn/lazy_commit.h"
#include "storage/txn/run.h"

#define ORPHAN_COUNT_MAX    TXN_COUNT_MAX /* any transaction may be a prepared XA branch */
#define REQUESTER_COUNT_MAX 65536
/* A PREPARE that has waited this long for its floor may be aborted, so that the other participants
 * release their locks while this shard cannot reach the system shard. */
#define FLOOR_PATIENCE_US 1000000

struct orphan_shard {
    uint16_t shard;
    bool is_prepared; /* whether the participant has reported its PREPARE */
};
struct orphan {
    struct shard_txn *txn;
    /* the participants in ascending order; in the transaction's arena */
    struct orphan_shard *shards;
    uint32_t shard_count; /* 0 until the list of participants is known */
    uint32_t unprepared_count;
    /* A participant is lost. `shards` then lists all shards of the cluster, and is_prepared means
     * that one has answered without knowing of a commit (ORPHAN-RESOLVER-5). */
    bool polls_survivors;
    uint64_t timestamp;
};

struct requester {
    struct list_link link;
    struct writer_id id;
    struct message_header header;
    uint8_t kind; /* INQUIRE from a shard, or QUERY_OUTCOME from a SQL daemon */
    uint16_t requesting_shard;
};

struct abort_marker {
    struct log_waiter waiter;
    struct list_link link;
    struct writer_id id;
};

struct orphan_resolver {
    struct pool orphans, requesters, abort_markers;
    struct list waiting; /* struct requester: inquiries whose reply waits for the log */
    struct list placing; /* aborts of unprepared transactions that await replication */
};

struct orphan_resolver *orphan_resolver_open(struct shard *shard) {
    struct orphan_resolver *orphan_resolver =
        arena_new(&shard->store->store_arena, struct orphan_resolver);
    struct chunk_source *source = shard->store->options.source;
    pool_open(&orphan_resolver->orphans, source, sizeof(struct orphan), ORPHAN_COUNT_MAX);
    pool_open(&orphan_resolver->requesters, source, sizeof(struct requester), REQUESTER_COUNT_MAX);
    pool_open(&orphan_resolver->abort_markers, source, sizeof(struct abort_marker),
              ORPHAN_COUNT_MAX);
    list_open(&orphan_resolver->waiting);
    list_open(&orphan_resolver->placing);
    return orphan_resolver;
}

void orphan_resolver_close(struct orphan_resolver *orphan_resolver) {
    pool_abandon(&orphan_resolver->orphans);
    pool_abandon(&orphan_resolver->requesters);
    pool_abandon(&orphan_resolver->abort_markers);
}

void orphan_resolver_forget(struct shard *shard, struct shard_txn *txn) {
    if (txn->orphan == NULL) return;
    CHECK(txn->orphan->txn == txn);
    pool_give(&shard->orphan_resolver->orphans, txn->orphan);
    txn->orphan = NULL;
}

void orphan_resolver_step_down(struct shard *shard) {
    CHECK(shard_leads(shard));
    struct orphan_resolver *orphan_resolver = shard->orphan_resolver;
    LIST_EACH(link, &orphan_resolver->waiting) {
        list_remove(link);
        pool_give(&orphan_resolver->requesters, CONTAINER_OF(link, struct requester, link));
    }
    LIST_EACH(link, &orphan_resolver->placing) {
        struct abort_marker *abort_marker = CONTAINER_OF(link, struct abort_marker, link);
        if (list_holds(&abort_marker->waiter.link)) list_remove(&abort_marker->waiter.link);
        list_remove(link);
        pool_give(&orphan_resolver->abort_markers, abort_marker);
    }
}

/* ---- asking ---- */

/* Returns whether the transaction's SQL daemon has probably failed. Only then may an inquiry ask a
 * participant that has not prepared to log an abort marker, which makes it refuse a late PREPARE
 * and so aborts the transaction (X4). */
static bool orphan_may_request_marker(const struct shard *shard, const struct shard_txn *txn) {
    CHECK(txn->machine.state == TXN_PREPARED);
    if (txn->is_daemon_gone) return true;
    return shard->store->now_us >=
           txn->prepared_us +
               timeout_scaled(shard->store->options.timeout_scale, ORPHAN_RESOLVER_ORPHAN_US);
}

static void orphan_inquire(struct shard *shard, const struct shard_txn *txn, uint16_t of_shard,
                           struct effects *out) {
    CHECK(of_shard != 0);
    uint16_t node = store_primary_of(shard->store, of_shard);
    if (node == 0) return; /* That shard has no primary now. The inquiry is repeated later. */
    struct message *message = shard_message(shard, MESSAGE_INQUIRE, node, of_shard, out);
    message->inquire = (struct inquire){.incarnation = txn->id.incarnation,
                                        .txn_number = txn->id.txn_number,
                                        .requesting_shard = shard->id,
                                        .place_abort_marker = orphan_may_request_marker(shard, txn),
                                        .snapshot = shard->times.max_read_timestamp};
}

static void orphan_take_participants(struct orphan *orphan, struct slice packed) {
    CHECK(orphan->txn != NULL);
    if (orphan->shard_count != 0 || packed.size == 0) return;
    uint32_t count = (uint32_t)(packed.size / 2);
    if (packed.size % 2 != 0 || count > SHARDS_TOTAL_MAX) return;
    orphan->shards = arena_array(&orphan->txn->transaction_arena, struct orphan_shard, count);
    for (uint32_t i = 0; i < count; i++)
        orphan->shards[i] = (struct orphan_shard){.shard = load_le16(packed.data + 2 * i)};
    orphan->shard_count = orphan->unprepared_count = count;
}

static void orphan_note_prepared(struct orphan *orphan, uint16_t shard_id, uint64_t timestamp) {
    for (uint32_t i = 0; i < orphan->shard_count; i++) {
        struct orphan_shard *participant = &orphan->shards[i];
        if (participant->shard != shard_id || participant->is_prepared) continue;
        participant->is_prepared = true;
        orphan->unprepared_count--;
    }
    orphan->timestamp = MAX(orphan->timestamp, timestamp);
}

static void tell_outcome(struct shard *shard, const struct shard_txn *txn, uint16_t participant,
                         uint64_t timestamp, struct effects *out) {
    uint16_t node = store_primary_of(shard->store, participant);
    if (participant == shard->id || node == 0) return;
    struct message message = {.header = shard_header(shard, MESSAGE_COMPLETE, node, participant),
                              .complete = {txn->id.incarnation, txn->id.txn_number, timestamp}};
    /* An XA decision exists only in this log, so sync it before telling others (DURABLE-1). */
    uint64_t position = txn->machine.state == TXN_COMPLETING ? shard->log.applied : 0;
    durable_send(shard, &message, position, ANSWER_NOW, out);
}

void orphan_resolver_announce(struct shard *shard, const struct shard_txn *txn,
                              struct effects *out) {
    for (size_t at = 0; at + 2 <= txn->participant_list.size; at += 2)
        tell_outcome(shard, txn, load_le16(txn->participant_list.data + at), txn->timestamp, out);
}

/* Logs the outcome of a prepared transaction and sends it to the other participants
 * (ORPHAN-RESOLVER-2). The outcome follows from records that are already durable, so the
 * participants may learn it before this shard's own record of it is confirmed. */
static void orphan_decide(struct shard *shard, struct shard_txn *txn, uint64_t timestamp,
                          struct effects *out) {
    CHECK(txn->orphan != NULL && txn->machine.state == TXN_PREPARED);
    const struct orphan *orphan = txn->orphan;
    for (uint32_t i = 0; i < orphan->shard_count; i++)
        tell_outcome(shard, txn, orphan->shards[i].shard, timestamp, out);
    participant_complete(shard, txn, timestamp, out);
}

static void orphan_check(struct shard *shard, struct shard_txn *txn, struct effects *out) {
    CHECK(txn->orphan != NULL);
    const struct orphan *orphan = txn->orphan;
    bool is_decided = orphan->shard_count > 0 && orphan->unprepared_count == 0;
    if (!is_decided) return;
    if (transaction_is_branch(txn))
        branch_on_all_prepared(shard, txn, out);
    else
        orphan_decide(shard, txn, orphan->timestamp, out);
}

static uint64_t orphan_age_us(const struct shard *shard, const struct shard_txn *txn) {
    return shard->store->now_us - MIN(txn->prepared_us, shard->store->now_us);
}

static uint64_t orphan_ask_again_at(const struct shard *shard, const struct shard_txn *txn) {
    uint64_t backoff_us =
        MIN(orphan_age_us(shard, txn) / 8, (uint64_t)ORPHAN_RESOLVER_RETRY_US_MAX);
    return shard->store->now_us + MAX(backoff_us, (uint64_t)ORPHAN_RESOLVER_RETRY_US);
}

/* Returns the transaction's resolution state, and creates it if necessary. Returns NULL if the pool
 * is exhausted. */
static struct orphan *orphan_of(struct shard *shard, struct shard_txn *txn) {
    if (txn->orphan != NULL) return txn->orphan;
    txn->orphan = pool_take(&shard->orphan_resolver->orphans);
    if (txn->orphan == NULL) return NULL;
    txn->orphan->txn = txn;
    orphan_take_participants(txn->orphan, txn->participant_list);
    return txn->orphan;
}

void orphan_resolver_decide(struct shard *shard, struct shard_txn *txn, uint64_t timestamp,
                            struct effects *out) {
    /* Commit at the largest timestamp that any participant has proposed. An XA branch commits only
     * after all of them have answered, so txn->orphan has that value. */
    if (timestamp != 0) timestamp = MAX(timestamp, txn->orphan->timestamp);
    participant_complete(shard, txn, timestamp, out);
}

/* Returns whether a participant has left the cluster (ORPHAN-RESOLVER-4). */
static bool orphan_has_retired_shard(const struct shard *shard, const struct shard_txn *txn) {
    const struct cluster_configuration *configuration = shard->store->configuration;
    if (txn->orphan != NULL && txn->orphan->polls_survivors) return true;
    if (configuration_shard_is_retired(configuration, txn->first_shard)) return true;
    for (uint32_t i = 0; txn->orphan != NULL && i < txn->orphan->shard_count; i++)
        if (configuration_shard_is_retired(configuration, txn->orphan->shards[i].shard))
            return true;
    return false;
}

/* Returns whether another shard may have committed the transaction although a participant is gone.
 * That needs the loss of a node group, which has also ended the transaction's SQL daemon (R15). */
static bool orphan_may_have_lost_shard(const struct shard *shard, const struct shard_txn *txn) {
    const struct cluster_configuration *configuration = shard->store->configuration;
    return configuration->intact_table_id_min != 0 && !branch_is_decided_here(shard, txn) &&
           configuration_has_ended(configuration, txn->id.incarnation) && !PLANTED(ABORT_UNASKED);
}

/* Asks all shards whether they have committed the transaction, and aborts it once all have denied
 * that. The list of its participants may be lost (ORPHAN-RESOLVER-5). */
static void orphan_poll_survivors(struct shard *shard, struct shard_txn *txn, struct effects *out) {
    const struct cluster_configuration *configuration = shard->store->configuration;
    struct orphan *orphan = orphan_of(shard, txn);
    participant_finish_by(shard, txn, orphan_ask_again_at(shard, txn));
    if (orphan == NULL) return;
    if (!orphan->polls_survivors) {
        orphan->polls_survivors = true;
        orphan->shard_count = orphan->unprepared_count = configuration->shard_count;
        orphan->shards =
            arena_array(&txn->transaction_arena, struct orphan_shard, orphan->shard_count);
        for (uint32_t i = 0; i < orphan->shard_count; i++)
            orphan->shards[i].shard = configuration->shards[i].shard;
    }
    for (uint32_t i = 0; i < orphan->shard_count; i++) {
        const uint16_t other = orphan->shards[i].shard;
        if (other == shard->id || configuration_shard_is_retired(configuration, other))
            orphan_note_prepared(orphan, other, 0);
        if (!orphan->shards[i].is_prepared) orphan_inquire(shard, txn, other, out);
    }
    if (orphan->unprepared_count == 0) participant_complete(shard, txn, 0, out);
}

void orphan_resolver_finish(struct shard *shard, struct shard_txn *txn, struct effects *out) {
    CHECK(txn->machine.state == TXN_PREPARED && txn->slot != WRITER_NONE);
    CHECK(shard->role.state >= SHARD_FENCING);
    if (orphan_has_retired_shard(shard, txn)) {
        if (orphan_may_have_lost_shard(shard, txn))
            orphan_poll_survivors(shard, txn, out);
        else
            participant_complete(shard, txn, 0, out);
        return;
    }
    if (branch_is_elsewhere(shard, txn)) {
        participant_finish_by(shard, txn, orphan_ask_again_at(shard, txn));
        orphan_inquire(shard, txn, txn->first_shard, out);
        return;
    }
    if (transaction_is_branch(txn)) {
        branch_promise(shard, txn, shard->times.max_read_timestamp);
        if (txn->branch_state == BRANCH_ALL_PREPARED) return;
    }
    struct orphan *orphan = orphan_of(shard, txn);
    if (orphan == NULL) return;
    participant_finish_by(shard, txn, orphan_ask_again_at(shard, txn));
    if (PLANTED(ABORT_ORPHAN) && orphan_may_request_marker(shard, txn)) {
        participant_complete(shard, txn, 0, out);
        return;
    }
    if (orphan->shard_count == 0) {
        orphan_inquire(shard, txn, txn->first_shard, out);
        return;
    }
    /* If its own PREPARE is not durable yet, the shard asks itself like any other participant, and
     * the reply waits for the sync. */
    if (durable_covers(shard, txn->position))
        orphan_note_prepared(orphan, shard->id, txn->timestamp);
    for (uint32_t i = 0; i < orphan->shard_count; i++)
        if (!orphan->shards[i].is_prepared)
            orphan_inquire(shard, txn, orphan->shards[i].shard, out);
    orphan_check(shard, txn, out);
}

/* Handles the reply of an XA branch's first shard, which alone decides the branch. */
static void on_first_answered(struct shard *shard, struct shard_txn *txn,
                              const struct inquired *inquired, struct effects *out) {
    if (inquired->answering_shard != txn->first_shard) return;
    switch (inquired->state) {
    case OUTCOME_COMMITTED:
        if (inquired->timestamp >= txn->timestamp)
            participant_complete(shard, txn, inquired->timestamp, out);
        return;
    case OUTCOME_ABORTED: participant_complete(shard, txn, 0, out); return;
    case OUTCOME_PREPARED: branch_pass_readers(shard, txn, inquired->timestamp); return;
    }
}

void orphan_resolver_on_inquired(struct shard *shard, const struct message *message,
                                 struct effects *out) {
    CHECK(shard->role.state >= SHARD_FENCING);
    const struct inquired *inquired = &message->inquired;
    struct writer_id id = {inquired->incarnation, inquired->txn_number};
    struct shard_txn *txn = participant_find(shard, id);
    if (txn == NULL || txn->machine.state != TXN_PREPARED) return;
    if (txn->orphan != NULL && txn->orphan->polls_survivors) {
        if (inquired->state == OUTCOME_COMMITTED && inquired->timestamp >= txn->timestamp)
            participant_complete(shard, txn, inquired->timestamp, out);
        else
            orphan_note_prepared(txn->orphan, inquired->answering_shard, 0);
        return;
    }
    /* A new system shard does not know what the lost one has committed (R16). */
    if (inquired->answering_shard == SHARD_SYSTEM && inquired->state == OUTCOME_ABORTED &&
        orphan_may_have_lost_shard(shard, txn)) {
        orphan_poll_survivors(shard, txn, out);
        return;
    }
    if (branch_is_elsewhere(shard, txn)) {
        on_first_answered(shard, txn, inquired, out);
        return;
    }
    if (txn->orphan == NULL) return;
    switch (inquired->state) {
    case OUTCOME_COMMITTED:
        if (inquired->timestamp >= txn->timestamp)
            orphan_decide(shard, txn, inquired->timestamp, out);
        return;
    case OUTCOME_ABORTED: orphan_decide(shard, txn, 0, out); return;
    case OUTCOME_PREPARED:
        if (txn->orphan->shard_count == 0) {
            orphan_take_participants(txn->orphan, inquired->participants);
            orphan_note_prepared(txn->orphan, inquired->answering_shard, inquired->timestamp);
            if (txn->orphan->shard_count != 0) orphan_resolver_finish(shard, txn, out);
            return;
        }
        orphan_note_prepared(txn->orphan, inquired->answering_shard, inquired->timestamp);
        orphan_check(shard, txn, out);
        return;
    }
    /* The participant has not prepared yet, so the next retry asks it again (ORPHAN-RESOLVER-1). */
}

/* ---- answering ---- */

struct verdict {
    enum outcome_state state;
    bool must_wait; /* the deciding record is not confirmed yet (ORPHAN-RESOLVER-3) */
    /* Whether the reply promises that a prepared XA branch will not commit below `timestamp`, so
     * that earlier snapshots may skip its rows (BRANCH-3). */
    bool is_promise;
    uint64_t timestamp;
    uint64_t position; /* the reply waits until the log is durable up to here (DURABLE-1) */
    struct slice participants;
    uint32_t matched, changed; /* affected rows of an autocommit write */
};

static bool abort_marker_is_placing(const struct shard *shard, struct writer_id id) {
    LIST_EACH(link, &shard->orphan_resolver->placing) {
        const struct abort_marker *abort_marker = CONTAINER_OF(link, struct abort_marker, link);
        if (abort_marker->id.incarnation == id.incarnation &&
            abort_marker->id.txn_number == id.txn_number)
            return true;
    }
    return false;
}

static struct verdict verdict_of_transaction(const struct shard *shard,
                                             const struct shard_txn *txn) {
    struct verdict verdict = {.state = OUTCOME_ACTIVE};
    switch ((enum transaction_state)txn->machine.state) {
    case TXN_AWAIT_TIMESTAMP:
    case TXN_AWAIT_LOG_SPACE:
    case TXN_AWAIT_NEXT_TURN:
    /* If a transaction has logged some of its changes, the reply waits for its COMMIT or PREPARE
     * record, as if that were appended already (PARTICIPANT-COMMIT-2). */
    case TXN_AWAIT_BACKUPS: verdict.must_wait = txn->chain_first != 0; return verdict;
    case TXN_ACTIVE:
    case TXN_AWAIT_LEADER_CHECK: return verdict;
    case TXN_COMMITTING:
    case TXN_PREPARING:
    case TXN_COMPLETING: verdict.must_wait = true; return verdict;
    case TXN_PREPARED:
        verdict = (struct verdict){.state = OUTCOME_PREPARED,
                                   .is_promise = branch_is_decided_here(shard, txn),
                                   .timestamp = txn->timestamp,
                                   .position = txn->position,
                                   .participants = txn->participant_list};
        return verdict;
    case TXN_STAMPING: return verdict; /* verdict_of finds a logged outcome before it gets here */
    }
    UNREACHABLE();
}

static struct verdict verdict_of(const struct shard *shard, struct writer_id id) {
    CHECK(id.txn_number != 0);
    const struct outcome_entry *outcome = outcome_find(&shard->outcomes, id);
    if (outcome != NULL && outcome->kind != OUTCOME_KIND_ENDED)
        return (struct verdict){.state = outcome->kind == OUTCOME_KIND_COMMITTED ? OUTCOME_COMMITTED
                                                                                 : OUTCOME_ABORTED,
                                .timestamp = outcome->timestamp,
                                .position = shard->log.applied,
                                .matched = outcome->matched,
                                .changed = outcome->changed};
    if (abort_marker_is_placing(shard, id)) return (struct verdict){.must_wait = true};
    const struct shard_txn *txn = participant_find(shard, id);
    if (txn != NULL) return verdict_of_transaction(shard, txn);
    return (struct verdict){.state = OUTCOME_UNKNOWN};
}

/* Returns whether the reply to an inquiry needs proof that this is still the primary. Most replies
 * come from confirmed records, so even a deposed primary may give them. The exception is the
 * promise that a prepared XA branch will commit above a timestamp, which exists only in the
 * primary's memory (BRANCH-3). */
static enum answer_check verdict_leader_check(const struct verdict *verdict) {
    bool is_checked = verdict->is_promise && !PLANTED(UNCONFIRMED_PROMISE);
    return is_checked ? ANSWER_AFTER_CHECK : ANSWER_NOW;
}

static void verdict_send(struct shard *shard, const struct message *request,
                         const struct verdict *verdict, struct effects *out) {
    CHECK(!verdict->must_wait);
    if (request->header.kind == MESSAGE_INQUIRE) {
        struct message answer = {
            .header = shard_header(shard, MESSAGE_INQUIRED, request->header.from_node,
                                   request->inquire.requesting_shard),
            .inquired = {.incarnation = request->inquire.incarnation,
                         .txn_number = request->inquire.txn_number,
                         .answering_shard = shard->id,
                         .state = (uint8_t)verdict->state,
                         .timestamp = verdict->timestamp,
                         .participants = arena_copy(out->arena, verdict->participants)}};
        durable_send(shard, &answer, verdict->position, verdict_leader_check(verdict), out);
        return;
    }
    struct message answer;
    shard_answer_open(shard, request, MESSAGE_OUTCOME, &answer);
    answer.outcome =
        (struct outcome){.incarnation = request->query_outcome.incarnation,
                         .txn_number = request->query_outcome.txn_number,
                         .state = (uint8_t)verdict->state,
                         .timestamp = verdict->timestamp,
                         .matched = verdict->matched,
                         .changed = verdict->changed,
                         .participants = arena_copy(out->arena, verdict->participants)};
    durable_send(shard, &answer, verdict->position, ANSWER_NOW, out);
}

static void requester_wait(struct shard *shard, const struct message *message,
                           struct writer_id id) {
    CHECK(id.txn_number != 0);
    struct requester *requester = pool_take(&shard->orphan_resolver->requesters);
    if (requester == NULL) return; /* the sender will repeat its inquiry */
    requester->id = id;
    requester->kind = message->header.kind;
    requester->header = message->header;
    requester->requesting_shard =
        message->header.kind == MESSAGE_INQUIRE ? message->inquire.requesting_shard : 0;
    list_push_last(&shard->orphan_resolver->waiting, &requester->link);
}

/* Aborts an unprepared transaction, and logs an abort marker that makes the shard refuse its
 * PREPARE forever. The caller's reply must wait for that record. */
static void abort_marker_place(struct shard *shard, struct writer_id id, struct effects *out) {
    CHECK(shard_leads(shard) && id.txn_number != 0);
    struct shard_txn *txn = participant_find(shard, id);
    /* A transaction that is being undone has already ended. */
    bool is_open = txn != NULL && txn->machine.state != TXN_STAMPING;
    if (is_open) participant_end(shard, txn, STATUS_ABORTED, out);
    struct outcome_entry ended = {.id = id, .kind = OUTCOME_KIND_ENDED};
    if (outcome_find(&shard->outcomes, id) == NULL &&
        outcome_put(&shard->outcomes, &ended) != STATUS_OK)
        return; /* without this entry, a late request could restart the transaction */
    struct abort_marker *abort_marker = pool_take(&shard->orphan_resolver->abort_markers);
    if (abort_marker == NULL) return;
    struct record record = {.kind = RECORD_ABORT_MARKER,
                            .abort_marker = {id.incarnation, id.txn_number}};
    replica_append(shard, &record, out);
    durable_sync_early(shard);
    abort_marker->id = id;
    list_push_last(&shard->orphan_resolver->placing, &abort_marker->link);
    shard_wait_for_log(shard, &abort_marker->waiter, WAITER_ABORT_MARKER);
}

static bool verdict_is_missing(const struct verdict *verdict) {
    return !verdict->must_wait &&
           (verdict->state == OUTCOME_UNKNOWN || verdict->state == OUTCOME_ACTIVE);
}

/* Whether an inquiry lets a shard that has not prepared the transaction abort it, by logging an
 * abort marker that blocks a late PREPARE (ORPHAN-RESOLVER-1). */
enum marker_policy { MARKER_NEVER, MARKER_IF_MISSING };
static enum marker_policy marker_policy_of(uint8_t place_abort_marker) {
    return place_abort_marker != 0 ? MARKER_IF_MISSING : MARKER_NEVER;
}

static void orphan_resolver_answer(struct shard *shard, const struct message *message,
                                   struct writer_id id, enum marker_policy marker_policy,
                                   struct effects *out) {
    CHECK(id.txn_number != 0);
    struct shard_txn *txn = participant_find(shard, id);
    if (txn != NULL) lazy_commit_expedite(shard, txn, out); /* The reply may wait for a sync. */
    struct verdict verdict = verdict_of(shard, id);
    bool is_unknown = !verdict.must_wait && verdict.state == OUTCOME_UNKNOWN;
    if (is_unknown && outcome_is_over(&shard->outcomes, id)) {
        /* Drop an inquiry about a transaction that its SQL daemon has reported as finished
         * everywhere (the low watermark has passed it). Such an inquiry is stale (X5). */
        if (!outcome_is_presumed_aborted(&shard->outcomes, id)) return;
        /* The SQL daemon is dead and this shard has no commit for the transaction, so it is
         * presumed aborted (OUTCOME-2). */
        verdict.state = OUTCOME_ABORTED;
        verdict.position = shard->log.applied;
    }
    if (PLANTED(SKIP_ABORT_MARKER) && verdict_is_missing(&verdict) &&
        marker_policy == MARKER_IF_MISSING)
        verdict.state = OUTCOME_ABORTED;
    if (verdict_is_missing(&verdict) && marker_policy == MARKER_IF_MISSING) {
        abort_marker_place(shard, id, out);
        verdict.must_wait = true;
    }
    if (verdict.must_wait)
        requester_wait(shard, message, id);
    else
        verdict_send(shard, message, &verdict, out);
}

/* Returns whether the transaction's PREPARE has arrived, and only waits for this shard. An abort
 * would then be no sign of a failed SQL daemon (X4). */
static bool txn_prepare_is_delayed(const struct shard *shard, const struct shard_txn *txn) {
    if (txn->machine.state == TXN_AWAIT_TIMESTAMP)
        return shard->store->now_us <
               txn->floor_since_us +
                   timeout_scaled(shard->store->options.timeout_scale, FLOOR_PATIENCE_US);
    return txn_awaits_append(txn) || txn_awaits_deferred(txn, UINT32_MAX); /* X19 */
}

void orphan_resolver_on_inquire(struct shard *shard, const struct message *message,
                                struct effects *out) {
    CHECK(message->header.kind == MESSAGE_INQUIRE);
    const struct inquire *inquire = &message->inquire;
    struct writer_id id = {inquire->incarnation, inquire->txn_number};
    if (id.txn_number == 0 || shard->role.state < SHARD_FENCING) return;
    struct shard_txn *txn = participant_find(shard, id);
    bool is_held = txn != NULL && txn->machine.state == TXN_PREPARED && txn->slot != WRITER_NONE &&
                   branch_is_decided_here(shard, txn);
    /* This shard decides the prepared XA branch. Promise that it will commit above every snapshot
     * that the inquiring shard has served, so that the readers there may skip its rows (BRANCH-3).
     */
    if (is_held) branch_promise(shard, txn, inquire->snapshot);
    const bool is_delayed = txn != NULL && txn_prepare_is_delayed(shard, txn);
    orphan_resolver_answer(
        shard, message, id,
        is_delayed ? MARKER_NEVER : marker_policy_of(inquire->place_abort_marker), out);
}

void orphan_resolver_on_query_outcome(struct shard *shard, const struct message *message,
                                      struct effects *out) {
    CHECK(message->header.kind == MESSAGE_QUERY_OUTCOME);
    const struct query_outcome *ask = &message->query_outcome;
    struct writer_id id = {ask->incarnation, ask->txn_number};
    if (id.txn_number == 0) return;
    orphan_resolver_answer(shard, message, id, marker_policy_of(ask->place_abort_marker), out);
}

/* Answers the waiting inquiries about a transaction whose record has been confirmed. */
static void requesters_answer(struct shard *shard, struct writer_id id, struct effects *out) {
    CHECK(id.txn_number != 0);
    struct orphan_resolver *orphan_resolver = shard->orphan_resolver;
    LIST_EACH(link, &orphan_resolver->waiting) {
        struct requester *requester = CONTAINER_OF(link, struct requester, link);
        if (requester->id.incarnation != id.incarnation ||
            requester->id.txn_number != id.txn_number)
            continue;
        struct verdict verdict = verdict_of(shard, id);
        if (verdict.must_wait) return;
        struct message request = {.header = requester->header};
        if (requester->kind == MESSAGE_INQUIRE)
            request.inquire = (struct inquire){.incarnation = id.incarnation,
                                               .txn_number = id.txn_number,
                                               .requesting_shard = requester->requesting_shard};
        else
            request.query_outcome =
                (struct query_outcome){.incarnation = id.incarnation, .txn_number = id.txn_number};
        verdict_send(shard, &request, &verdict, out);
        list_remove(link);
        pool_give(&orphan_resolver->requesters, requester);
    }
}

void orphan_resolver_on_confirmed(struct shard *shard, struct log_waiter *waiter,
                                  struct effects *out) {
    struct abort_marker *abort_marker = CONTAINER_OF(waiter, struct abort_marker, waiter);
    CHECK(waiter->kind == WAITER_ABORT_MARKER);
    struct writer_id id = abort_marker->id;
    list_remove(&abort_marker->link);
    pool_give(&shard->orphan_resolver->abort_markers, abort_marker);
    requesters_answer(shard, id, out);
}

void orphan_resolver_on_prepared(struct shard *shard, const struct shard_txn *txn,
                                 struct effects *out) {
    CHECK(txn->machine.state == TXN_PREPARED);
    requesters_answer(shard, txn->id, out);
}

void orphan_resolver_on_outcome(struct shard *shard, struct writer_id id, struct effects *out) {
    /* A change of the dictionary has the number 0, and no shard inquires about it. */
    if (list_is_empty(&shard->orphan_resolver->waiting) || id.txn_number == 0) return;
    requesters_answer(shard, id, out);
}

/* ---- status ---- */

/* Sets bit n of `silent` if shard n has not reported its PREPARE of the transaction. */
static void orphan_note_silent(const struct shard_txn *txn, uint64_t *silent) {
    const struct orphan *orphan = txn->orphan;
    if (orphan == NULL || orphan->shard_count == 0) {
        silent[txn->first_shard / 64] |= BIT(txn->first_shard % 64);
        return;
    }
    for (uint32_t i = 0; i < orphan->shard_count; i++)
        if (!orphan->shards[i].is_prepared)
            silent[orphan->shards[i].shard / 64] |= BIT(orphan->shards[i].shard % 64);
}

void orphan_resolver_describe(const struct shard *shard, struct json_builder *json) {
    uint64_t silent[(UINT16_MAX + 1) / 64] = {0};
    uint32_t count = 0;
    LIST_EACH(link, &shard->participants->transactions) {
        const struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, link);
        bool is_old = txn->machine.state == TXN_PREPARED && shard->role.state >= SHARD_FENCING &&
                      orphan_age_us(shard, txn) >= ORPHAN_RESOLVER_AWAY_US &&
                      !transaction_is_branch(txn); /* an XA branch may stay prepared */
        if (!is_old) continue;
        orphan_note_silent(txn, silent);
        count++;
    }
    struct json_builder waits_for = json_build_array(json->arena);
    for (uint32_t id = 0; id <= UINT16_MAX; id++)
        if ((silent[id / 64] & BIT(id % 64)) != 0) json_add_number(&waits_for, NULL, id);
    json_add_number(json, "in_doubt", count);
    json_add(json, "waits_for", &waits_for.value);
}
