/* txn.c: transactions in the SQL daemon, with their statements, savepoints and retries.
 *
 *     open --COMMIT--> (committer.c) --> freed
 *       |--an autocommit write includes the commit--> committed or unknown
 *       '--deadlock, lost locks or rollback--> gone
 *
 * When a request is lost or reaches a stale primary, txn_on_refusal retries it at the new primary
 * if the transaction holds nothing in that shard yet. If that was the transaction's only shard, the
 * retry uses a new transaction number, because the first request may still arrive (X8). If the
 * transaction did hold locks in the shard, they are lost, and it aborts (X1). A transaction with
 * claims gets that far only if the new primary has refused one (claim.h).
 */
#include "cluster/txn/txn.h"

#include "base/grow.h"
#include "base/planted.h"
#include "cluster/binlog/client.h"
#include "cluster/cluster_private.h"
#include "cluster/fault.h"
#include "cluster/rpc/interrupted.h"
#include "cluster/rpc/refusal.h"
#include "cluster/temp_table/temp_table.h"
#include "cluster/txn/committer.h"
#include "cluster/txn/reroute.h"
#include "cluster/xa.h"
#include "row/table/dictionary_table.h"
#include "wire/txn_limit.h"

#define REPEAT_US 20000
/* The client's connection is closed when a commit has been in doubt for this long (X7). */
#define DOUBT_TIMEOUT_US 10000000
/* A slow statement may lose one commit to a conflict (X24) and one to a failover, and go on. */
#define ABORTED_COMMITS_MAX 3
/* How long a transaction waits for the daemon to register again, which normally takes milliseconds.
 */
#define INCARNATION_WAIT_US 1000000
#define CONFIRMS_AT_ONCE    16

/* ---- opening and freeing ---- */

static struct txn *txn_new(struct cluster *cluster) {
    struct list_link *link = list_pop_first(&cluster->free_txns);
    if (link != NULL) return CONTAINER_OF(link, struct txn, link);
    struct txn *txn = arena_new(&cluster->cluster_arena, struct txn);
    arena_open(&txn->txn_arena, cluster->options.source, 0);
    return txn;
}

struct txn *txn_open(struct cluster *cluster, struct waiter *waiter,
                     const struct txn_options *options) {
    struct txn *txn = txn_new(cluster);
    struct arena arena = txn->txn_arena;
    *txn = (struct txn){.cluster = cluster,
                        .waiter = waiter,
                        .options = *options,
                        .opened_us = cluster->now_us,
                        .incarnation = cluster->incarnation,
                        .shard_capacity = ARRAY_COUNT(txn->shards_inline),
                        .txn_arena = arena};
    txn->shards = txn->shards_inline;
    txn->pending_snapshot.txn = txn;
    list_open(&txn->scans);
    list_open(&txn->claims.all);
    cluster->timestamp_seen = MAX(cluster->timestamp_seen, options->session_floor);
    list_push_last(&cluster->txns, &txn->link);
    return txn;
}

/* NEAREST-2 */
static void txn_raise_read_floor(const struct txn *txn, uint64_t timestamp) {
    uint64_t *floor = txn->options.read_floor;
    if (floor != NULL) *floor = MAX(*floor, timestamp);
}

static void txn_free(struct txn *txn, uint64_t *session_floor_out) {
    struct cluster *cluster = txn->cluster;
    CHECK(!list_holds(&txn->watermark_entry.link));
    txn_close_claims(txn);
    row_cache_clear(txn);
    if (txn->charges != NULL) quota_end_txn(txn);
    snapshot_cancel(&txn->pending_snapshot);
    snapshot_drop(cluster, txn);
    *session_floor_out = cluster->timestamp_seen;
    if (txn->has_seen_newest) txn_raise_read_floor(txn, cluster->timestamp_seen);
    LIST_EACH(link, &txn->scans) list_remove(link);
    list_remove(&txn->link);
    if (txn->shards != txn->shards_inline || txn->branch.size > 0 ||
        !annotation_is_empty(&txn->annotation) || txn->risk.has_allocated)
        arena_reset(&txn->txn_arena);
    list_push_first(&cluster->free_txns, &txn->link);
}

void txns_close(struct cluster *cluster) {
    LIST_EACH(link, &cluster->txns) {
        struct txn *txn = CONTAINER_OF(link, struct txn, link);
        quota_end_txn(txn);
        if (!list_is_empty(&txn->claims.all)) arena_close(&txn->claims.claim_arena);
    }
    list_append(&cluster->free_txns, &cluster->txns);
    LIST_EACH(link, &cluster->free_txns)
    arena_close(&CONTAINER_OF(link, struct txn, link)->txn_arena);
}

/* ---- shards ---- */

struct txn_shard *txn_shard_find(struct txn *txn, uint16_t shard) {
    for (uint32_t i = 0; i < txn->shard_count; i++)
        if (txn->shards[i].shard == shard) return &txn->shards[i];
    return NULL;
}

void txns_follow_hand_over(struct cluster *cluster, uint16_t shard, uint32_t term) {
    LIST_EACH(link, &cluster->txns) {
        struct txn_shard *entry = txn_shard_find(CONTAINER_OF(link, struct txn, link), shard);
        if (entry != NULL && entry->term == term) entry->term++;
    }
}

static struct txn_shard *txn_shard_add(struct txn *txn, uint16_t shard, uint32_t term) {
    if (txn->shard_count == txn->shard_capacity) {
        uint32_t capacity = 4 * txn->shard_capacity;
        struct txn_shard *shards = arena_array(&txn->txn_arena, struct txn_shard, capacity);
        memcpy(shards, txn->shards, txn->shard_count * sizeof *shards);
        txn->shards = shards;
        txn->shard_capacity = capacity;
    }
    if (txn->shard_count > 0 && txn->options.work != NULL)
        txn->options.work->extra_commit_shard_count++;
    struct txn_shard *entry = &txn->shards[txn->shard_count++];
    *entry = (struct txn_shard){.shard = shard, .term = term};
    return entry;
}

static void txn_shard_remove(struct txn *txn, struct txn_shard *entry) {
    claim_close(entry->claim);
    *entry = txn->shards[--txn->shard_count];
    txn->watermark_entry.has_dropped_shard = true;
}

/* Waits until the daemon is registered with the controller, because its registration number
 * (incarnation) is part of every transaction id. A transaction that has already sent requests does
 * not wait, because it must abort anyway. */
static enum status txn_await_incarnation(struct txn *txn) {
    struct cluster *cluster = txn->cluster;
    uint64_t deadline_us = txn->waiter->now_us + INCARNATION_WAIT_US;
    while (cluster->incarnation == 0 && txn->shard_count == 0) {
        if (txn->waiter->now_us >= deadline_us) return STATUS_UNAVAILABLE;
        enum status status = cluster_wait_change(cluster, txn->waiter, WAIT_FAILOVER, deadline_us);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

enum status txn_shard_touch(struct txn *txn, uint16_t shard, struct txn_shard **out) {
    struct cluster *cluster = txn->cluster;
    enum status status = txn_await_incarnation(txn);
    if (status != STATUS_OK) return status;
    const struct route_shard *route = route_shard_find(&cluster->route, shard);
    if (route == NULL) return STATUS_OLD_MAP;
    if (txn->phase != TXN_PHASE_OPEN) return STATUS_ABORTED;
    /* A statement that has met a lock while it locked in batches must restart. Until then every
     * locking request fails, so that no caller can hide the conflict (LOCK-ORDER-3). */
    if (txn->lock_order == LOCK_ORDER_CONFLICTED) return STATUS_LOCK_TIMEOUT;
    struct txn_shard *entry = txn_shard_find(txn, shard);
    /* The controller changes tables without waiting for a daemon that it has declared dead. So a
     * transaction's query plans are valid only under the daemon's registration (incarnation) in
     * which it began (V5). */
    if (txn->shard_count == 0 && (txn->incarnation == 0 || PLANTED(KEEP_PLAN)))
        txn->incarnation = cluster->incarnation;
    bool is_lost = entry != NULL && entry->term != route->term && entry->claim == NULL;
    if (is_lost && txn_shard_is_unused(entry))
        *entry = (struct txn_shard){.shard = shard, .term = route->term}; /* REROUTE-1 */
    /* A new term means that the shard has had a failover, which loses the transaction's locks there
     * (X1). */
    is_lost = is_lost && entry->term != route->term;
    bool is_too_long = entry != NULL && entry->request_count >= TXN_NUMBER_END;
    if (is_lost || is_too_long || txn->incarnation != cluster->incarnation) {
        txn_abandon(txn);
        return STATUS_ABORTED;
    }
    if (entry == NULL) entry = txn_shard_add(txn, shard, route->term);
    if (txn->watermark_entry.number == 0) low_watermark_add(cluster, &txn->watermark_entry);
    entry->request_count++;
    entry->effective_count++;
    if (txn->options.claim_source != NULL) claim_prepare(txn, entry);
    txn->has_seen_newest = txn->times.is_locking = true;
    /* The shard executes requests in order, so an earlier UNLOCK takes effect before this request
     * and needs no confirmation. */
    entry->has_unconfirmed_unlock = false;
    *out = entry;
    return STATUS_OK;
}

enum status txn_shard_write(struct txn *txn, uint16_t shard, uint32_t statement,
                            struct txn_shard **out) {
    enum status status = txn_shard_touch(txn, shard, out);
    if (status != STATUS_OK) return status;
    (*out)->has_written = true;
    (*out)->write_statement = statement;
    return STATUS_OK;
}

void txn_note_write_map(struct txn *txn) {
    if (txn->written_map_serial == 0)
        txn->written_map_serial = txn->cluster->route.maps[MAP_DEFAULT]->serial;
}

void txn_set_error(struct txn *txn, const struct txn_error *error) { txn->error = *error; }
const struct txn_error *txn_error(const struct txn *txn) { return &txn->error; }

uint64_t txn_read_count(const struct txn *txn) { return txn->read_count; }
uint64_t txn_read_bytes(const struct txn *txn) { return txn->read_bytes; }

/* ---- snapshots ---- */

static enum wait_reason snapshot_wait_reason(const struct cluster *cluster) {
    const struct route_shard *route = route_shard_find(&cluster->route, SHARD_SYSTEM);
    return route != NULL && route->is_reachable ? WAIT_TIMESTAMP : WAIT_FAILOVER;
}

/* Takes a new snapshot from the system shard. */
static enum status txn_fetch_snapshot(struct txn *txn) {
    struct cluster *cluster = txn->cluster;
    txn->snapshot_schema = cluster->schemas.newest == NULL ? 0 : cluster->schemas.newest->version;
    const uint64_t sent_clock = txn->waiter->round_trip_clock;
    snapshot_request(cluster, &txn->pending_snapshot);
    uint64_t deadline_before = txn->waiter->deadline_us;
    uint64_t deadline_us = reach_give_up_us(cluster, cluster->now_us);
    txn->waiter->deadline_us = MIN(deadline_before, deadline_us);
    enum status status = STATUS_OK;
    while (txn->snapshot == 0 && status == STATUS_OK) {
        if (cluster->now_us >= deadline_us)
            status = STATUS_UNAVAILABLE;
        else if (waiter_wait(txn->waiter, snapshot_wait_reason(cluster)) == WAIT_CANCELLED)
            status = STATUS_CANCELLED;
    }
    txn->waiter->deadline_us = deadline_before;
    if (status != STATUS_OK) snapshot_cancel(&txn->pending_snapshot);
    if (txn->snapshot != 0) host_trips_on_shared_reply(cluster, txn->waiter, sent_clock);
    return txn->snapshot != 0 ? STATUS_OK : status;
}

enum status txn_need_snapshot(struct txn *txn) {
    if (txn->snapshot != 0) return STATUS_OK;
    /* A read must be at least as new as the rows that its transaction has locked. */
    if (!txn->reads_nearest || txn->shard_count > 0) return txn_fetch_snapshot(txn);
    if (!nearest_share(txn)) {
        uint64_t requested_us = txn->cluster->now_us;
        enum status status = txn_fetch_snapshot(txn);
        if (status != STATUS_OK) return status;
        nearest_keep(txn, requested_us);
    }
    txn_raise_read_floor(txn, txn->snapshot);
    return STATUS_OK;
}

void txn_read_nearest(struct txn *txn) {
    CHECK(txn->options.read_floor != NULL);
    /* Under READ COMMITTED, a statement must not go back before the transaction's earlier ones. */
    if (txn->has_seen_newest) txn_raise_read_floor(txn, txn->cluster->timestamp_seen);
    txn->reads_nearest =
        txn->shard_count == 0 && !txn_reads_dirty(txn) && txn->cluster->route.configuration != NULL;
}

void txn_set_unlogged(struct txn *txn) { txn->annotation.is_unlogged = true; }

void txn_set_session_state(struct txn *txn, struct slice state) {
    if (!slice_equal(state, txn->annotation.session_state))
        txn->annotation.session_state = arena_copy(&txn->txn_arena, state);
}

void txn_set_journal(struct txn *txn, struct slice journal) {
    txn->annotation.journal = arena_copy(&txn->txn_arena, journal);
}

void txn_set_inseparable(struct txn *txn) {
    txn->annotation.is_inseparable = cluster_format_level(txn->cluster) >= FORMAT_LEVEL_0_12;
}

struct slice txn_session_state(const struct txn *txn) {
    return txn->annotation.session_state;
}

enum status txn_take_snapshot(struct txn *txn) { return txn_need_snapshot(txn); }

struct txn *txn_open_reader(struct txn *from) {
    struct txn_options options = from->options;
    options.isolation = ISOLATION_REPEATABLE_READ;
    options.kind = TXN_AUTOCOMMIT;
    options.access = TXN_READ_ONLY;
    options.claim_source = NULL;
    options.is_of_client = false;
    options.awaits_sync = true;
    struct txn *txn = txn_open(from->cluster, from->waiter, &options);
    txn->incarnation = from->incarnation;
    txn_begin_statement(txn);
    txn->reads_nearest = from->reads_nearest;
    txn->expired = from->expired;
    snapshot_share(txn, from);
    return txn;
}

struct txn *txn_open_writer(const struct txn *from) {
    struct txn_options options = from->options;
    options.kind = TXN_EXPLICIT;
    options.claim_source = NULL;
    options.is_of_client = false;
    options.awaits_sync = true;
    struct txn *txn = txn_open(from->cluster, from->waiter, &options);
    txn->incarnation = from->incarnation;
    txn->predates_binlog = from->predates_binlog;
    txn->annotation.is_unlogged = from->annotation.is_unlogged;
    txn_set_session_state(txn, from->annotation.session_state);
    txn_begin_statement(txn);
    txn->expired = from->expired;
    return txn;
}

void txn_set_claim_source(struct txn *txn, struct chunk_source *source) {
    txn->options.claim_source = source;
}

void txn_await_sync(struct txn *txn) { txn->options.awaits_sync = true; }

void txn_share_snapshot(struct txn *txn, struct txn *from) {
    if (txn->snapshot != 0 || from->snapshot == 0) return;
    snapshot_share(txn, from);
}

/* ---- statements ---- */

static uint32_t txn_next_number(struct txn *txn) {
    if (txn->statement < TXN_NUMBER_END) return ++txn->statement;
    txn_abandon(txn);
    return txn->statement;
}

void txn_begin_statement(struct txn *txn) {
    if (txn->incarnation == 0) txn->incarnation = txn->cluster->incarnation;
    txn->statement_first = txn_next_number(txn);
    txn->has_batch = txn->reads_lock = txn->reads_nearest = txn->omits_lost = false;
    txn->risk.statement_rows = txn->risk.risky_rows = 0;
    txn->error = (struct txn_error){0};
    txn_end_statement(txn);
}

void txn_end_statement(struct txn *txn) {
    expiry_end_statement(txn);
    txn->lock_order = LOCK_ORDER_BATCHED;
    if (txn->options.isolation <= ISOLATION_READ_COMMITTED) snapshot_drop(txn->cluster, txn);
}

struct txn_outer txn_enter_statement(struct txn *txn) {
    const struct txn_outer outer = {txn->statement_first, txn->nesting_depth, txn->reads_lock};
    if (txn->nesting_depth < TXN_OUTER_STATEMENTS_MAX)
        txn->outer_statements[txn->nesting_depth] = txn->statement_first;
    txn->nesting_depth++;
    txn_count_lock_steps(txn, 1);
    txn->statement_first = txn_next_number(txn);
    txn->has_batch = txn->reads_lock = false;
    txn->error = (struct txn_error){0};
    return outer;
}

/* Returns from a nested statement to the outer one. Setting has_batch gives the outer statement's
 * next batch of writes a new statement number, which is above those of all writes of the nested
 * statement. */
void txn_leave_statement(struct txn *txn, const struct txn_outer *outer) {
    txn->statement_first = outer->statement_first;
    txn->nesting_depth = outer->nesting_depth;
    txn->reads_lock = outer->reads_lock;
    txn->has_batch = true;
}

void txn_set_reads(struct txn *txn, enum statement_reads reads) {
    bool is_repeatable = txn->options.isolation >= ISOLATION_REPEATABLE_READ;
    txn->omits_lost = reads == READS_SALVAGE;
    txn->reads_lock =
        reads == READS_LOCKED || (reads == READS_LOCKED_IF_REPEATABLE && is_repeatable);
}

bool txn_locks_every_read(const struct txn *txn) {
    return txn->options.isolation == ISOLATION_SERIALIZABLE && !txn_is_autocommit(txn);
}

bool txn_reads_lock(const struct txn *txn) { return txn->reads_lock || txn_locks_every_read(txn); }

bool txn_releases_rejected(const struct txn *txn) {
    return txn->options.isolation <= ISOLATION_READ_COMMITTED;
}

void txn_set_lock_wait(struct txn *txn, uint32_t lock_wait_ms) {
    txn->options.lock_wait_ms = lock_wait_ms;
}

uint32_t txn_next_batch(struct txn *txn) {
    bool is_first = !txn->has_batch;
    txn->has_batch = true;
    return is_first ? txn->statement_first : txn_next_number(txn);
}

/* Numbers a request that gets no reply, such as UNLOCK, and returns its message. Returns NULL if
 * the shard's primary is gone, or if the transaction has run out of request numbers and was rolled
 * back. The shard detects a lost request by the number in the next request, COMMIT or PREPARE (X2).
 */
static struct message *txn_tell_shard(struct txn *txn, struct txn_shard *entry,
                                      enum message_kind kind) {
    if (entry->request_count >= TXN_NUMBER_END) {
        txn_abandon(txn);
        return NULL;
    }
    entry->request_count++;
    const struct route_shard *route = route_shard_find(&txn->cluster->route, entry->shard);
    if (entry->claim == NULL &&
        (route == NULL || !route->is_reachable || route->term != entry->term))
        return NULL;
    struct message *message = entry->claim != NULL
                                  ? claim_message(entry->claim, kind)
                                  : cluster_message_to_shard(txn->cluster, kind, route);
    message->header.scheduling = txn_scheduling(txn);
    return message;
}

static void txn_send_unlock(struct txn *txn, struct txn_shard *entry, struct unlock unlock) {
    row_cache_clear(txn);
    /* Set these even if the UNLOCK cannot be sent, because the shard may still hold the locks. */
    entry->has_unconfirmed_unlock = txn->has_unlocked = true;
    struct message *message = txn_tell_shard(txn, entry, MESSAGE_UNLOCK);
    if (message == NULL) return;
    unlock.incarnation = txn->incarnation;
    unlock.txn_number = txn->watermark_entry.number;
    unlock.request_number = entry->request_count;
    unlock.key_hashes = arena_copy(txn->cluster->out->arena, unlock.key_hashes);
    message->unlock = unlock;
    claim_keep(entry->claim, message);
}

void txn_retract_locks(struct txn *txn, uint32_t lock_round) {
    if (txn->phase != TXN_PHASE_OPEN || lock_round == 0) return;
    /* A statement that locks in batches without waiting tags all its locks with one number. They
     * are released only when the whole statement restarts (LOCK-ORDER-2). */
    if (lock_round == txn->optimistic_round) return;
    for (uint32_t i = 0; i < txn->shard_count; i++)
        if (txn->shards[i].lock_round == lock_round)
            txn_send_unlock(txn, &txn->shards[i], (struct unlock){.lock_round = lock_round});
}

void txn_unlock_rows(struct txn *txn, uint16_t shard, uint32_t table_id, struct slice key_hashes) {
    struct txn_shard *entry = txn_shard_find(txn, shard);
    if (txn->phase != TXN_PHASE_OPEN || entry == NULL) return;
    const struct unlock unlock = {
        .lock_round = txn_lock_round(txn), .table_id = table_id, .key_hashes = key_hashes};
    txn_send_unlock(txn, entry, unlock);
}

/* Asks up to CONFIRMS_AT_ONCE shards other than `shard` to confirm their UNLOCK messages. Returns
 * the number of RPCs that it has started. */
static uint32_t txn_request_confirms(struct txn *txn, uint16_t shard, struct rpc *rpcs) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < txn->shard_count && count < CONFIRMS_AT_ONCE; i++) {
        struct txn_shard *entry = &txn->shards[i];
        if (!entry->has_unconfirmed_unlock || entry->shard == shard) continue;
        entry->has_unconfirmed_unlock = false;
        rpcs[count] = (struct rpc){.waiter = txn->waiter};
        struct message *message =
            claim_rpc(txn->cluster, entry->claim, &rpcs[count++], MESSAGE_UNLOCK, entry->shard);
        message->unlock = (struct unlock){.incarnation = txn->incarnation,
                                          .txn_number = txn->watermark_entry.number,
                                          .request_number = entry->request_count};
        claim_keep(entry->claim, message);
    }
    return count;
}

enum status txn_confirm_unlocks(struct txn *txn, uint16_t shard) {
    struct rpc rpcs[CONFIRMS_AT_ONCE];
    enum status status = STATUS_OK;
    for (uint32_t count;
         status == STATUS_OK && (count = txn_request_confirms(txn, shard, rpcs)) > 0;) {
        for (uint32_t i = 0; i < count; i++) {
            const bool was_ok = status == STATUS_OK;
            if (was_ok) status = rpc_wait(txn->cluster, &rpcs[i]);
            if (status == STATUS_OK) status = rpc_status(&rpcs[i]);
            /* A shard that has refused all requests need not know the transaction (REROUTE-1). */
            if (was_ok && status != STATUS_CANCELLED &&
                txn_shard_find_used(txn, rpcs[i].shard) == NULL)
                status = STATUS_OK;
            rpc_forget(txn->cluster, &rpcs[i]);
        }
    }
    txn->has_unlocked = false;
    if (status == STATUS_OK || status == STATUS_CANCELLED) return status;
    txn_abandon(txn); /* A shard has lost the transaction (X1) or one of its requests (X2). */
    return STATUS_ABORTED;
}

void txn_undo_from(struct txn *txn, uint32_t statement) {
    if (txn->temp_tables != NULL) temp_undo_from(txn->temp_tables, statement);
    if (txn->phase != TXN_PHASE_OPEN) return;
    CHECK(statement <= txn->settled_from || statement >= txn->settled_below);
    if (!PLANTED(CACHE_UNDONE)) row_cache_clear(txn);
    if (txn->charges != NULL) quota_undo_from(txn, statement);
    risk_undo_from(txn, statement);
    for (uint32_t i = 0; i < txn->shard_count; i++) {
        struct txn_shard *entry = &txn->shards[i];
        bool has_to = entry->has_written && entry->write_statement >= statement;
        if (PLANTED(UNDO_ONE_SHARD) && i > 0) has_to = false;
        if (!has_to && !entry->is_waiting) continue;
        entry->is_waiting = false;
        struct message *message = txn_tell_shard(txn, entry, MESSAGE_ROLL_BACK);
        if (message == NULL) continue;
        message->roll_back = (struct roll_back){txn->incarnation, txn->watermark_entry.number,
                                                entry->request_count, statement};
        claim_keep(entry->claim, message);
    }
}

enum status txn_fail_statement(struct txn *txn) {
    txn_undo_from(txn, txn->statement_first);
    return txn->phase == TXN_PHASE_GONE ? STATUS_ABORTED : STATUS_OK;
}

bool txn_is_over(const struct txn *txn) {
    return txn->phase == TXN_PHASE_GONE || txn->phase == TXN_PHASE_UNKNOWN;
}

bool txn_is_autocommit(const struct txn *txn) { return txn->options.kind == TXN_AUTOCOMMIT; }

bool txn_has_written(const struct txn *txn) {
    if (txn->phase == TXN_PHASE_COMMITTED) return true;
    for (uint32_t i = 0; i < txn->shard_count; i++)
        if (txn->shards[i].has_written) return true;
    return false;
}

bool txn_may_have_written(const struct txn *txn, uint64_t table_id) {
    return (txn->written_tables >> table_id % 64 & 1) != 0;
}

bool txn_has_locks(const struct txn *txn) {
    /* The first request of an XA branch locks only its name. */
    if (txn->branch.size > 0 && txn->shard_count == 1) return txn->shards[0].request_count > 1;
    return txn->shard_count > 0;
}

struct txn_numbers txn_numbers_of(const struct txn *txn) {
    return (struct txn_numbers){txn->watermark_entry.number, txn->snapshot};
}

uint32_t cluster_snapshot_holders(const struct cluster *cluster, uint64_t timestamp,
                                  struct arena *arena, const struct waiter ***waiters_out) {
    const struct waiter **waiters = NULL;
    uint32_t count = 0, capacity = 0;
    LIST_EACH(link, &cluster->snapshots.live) {
        const struct txn *txn = CONTAINER_OF(link, struct txn, live_link);
        if (txn->snapshot >= timestamp) continue;
        waiters = array_grow(arena, waiters, count, &capacity, sizeof *waiters);
        waiters[count++] = txn->waiter;
    }
    *waiters_out = waiters;
    return count;
}

bool txn_may_have_committed(const struct txn *txn) {
    return txn->phase == TXN_PHASE_COMMITTED || txn->phase == TXN_PHASE_UNKNOWN;
}

uint32_t txn_savepoint(struct txn *txn) {
    txn->previous_savepoint = txn->newest_savepoint;
    txn->newest_savepoint = txn->statement + 1;
    return txn->newest_savepoint;
}

enum status txn_rollback_to(struct txn *txn, uint32_t savepoint) {
    if (txn->phase != TXN_PHASE_OPEN) return STATUS_ABORTED;
    CHECK(savepoint >= 1 && savepoint <= txn->statement + 1);
    txn_undo_from(txn, savepoint);
    return STATUS_OK;
}

bool txn_is_untouched(const struct txn *txn) { return txn->snapshot == 0 && !txn_has_locks(txn); }

/* Releases all locks by aborting the transaction in its shards. It waits for their confirmation,
 * because the next request could otherwise meet the old locks. An XA branch must lock its name
 * again, so it waits as long as for a lock (X13). */
static void txn_release_all(struct txn *txn) {
    bool is_branch = txn->branch.size > 0;
    committer_abort(txn);
    committer_await_abort(txn, is_branch ? (uint64_t)txn->options.lock_wait_ms * 1000 : 0);
    /* The shards refuse an aborted transaction's number, so the next request must get a new one. */
    txn->watermark_entry.number = 0;
    if (is_branch && txn_enter_branch(txn, txn->branch) != STATUS_OK) txn_abandon(txn);
}

enum status txn_restart(struct txn *txn, uint32_t savepoint) {
    if (txn->phase == TXN_PHASE_OPEN && txn_has_locks(txn)) txn_release_all(txn);
    snapshot_drop(txn->cluster, txn);
    txn->times = (struct txn_times){0};
    return txn_rollback_to(txn, savepoint); /* This undoes the writes to temporary tables. */
}

/* ---- lock attempts ---- */

bool txn_is_in_attempt(const struct txn *txn) { return txn->attempt_round != 0; }

void txn_begin_attempt(struct txn *txn) {
    CHECK(!txn_is_in_attempt(txn));
    txn->attempt_round = txn_next_lock_round(txn);
    txn->has_batch = true; /* The attempt's writes get statement numbers of their own. */
    txn->attempt_savepoint = txn->statement + 1;
}

void txn_end_attempt(struct txn *txn) { txn->attempt_round = 0; }

void txn_undo_attempt(struct txn *txn) {
    if (!txn_is_in_attempt(txn)) return;
    txn_undo_from(txn, txn->attempt_savepoint);
    txn_retract_locks(txn, txn->attempt_round);
    txn_end_attempt(txn);
}

void txn_restart_attempt(struct txn *txn) {
    txn_undo_attempt(txn);
    txn_begin_attempt(txn);
}

/* ---- refusals ---- */

static void txn_blame_shard(const struct txn *txn, uint16_t shard, uint32_t term) {
    if (txn->options.fault_out != NULL)
        *txn->options.fault_out =
            (struct cluster_fault){.kind = CLUSTER_FAULT_SHARD, .shard = shard, .term = term};
}

/* Records the shard that has answered FULL, and the limit that it has named. */
static void txn_blame_memory(const struct txn *txn, const struct rpc *rpc) {
    txn_blame_shard(txn, rpc->shard, rpc->term);
    if (txn->options.fault_out == NULL || rpc->state != RPC_ANSWERED) return;
    uint32_t detail = 0;
    if (rpc->answer.header.kind == MESSAGE_ROWS) detail = rpc->answer.rows.error_detail;
    if (rpc->answer.header.kind == MESSAGE_WRITTEN) detail = rpc->answer.written.error_detail;
    txn->options.fault_out->limit_detail = detail;
}

/* Records the fault of the cluster, if any, that has ended a transaction with `shard_count` shards.
 */
static void txn_find_fault(const struct txn *txn, uint32_t shard_count) {
    if (txn->options.fault_out == NULL) return;
    if (txn->incarnation != 0 && txn->incarnation != txn->cluster->incarnation) {
        txn->options.fault_out->kind = CLUSTER_FAULT_DECLARED_DEAD;
        return;
    }
    bool is_lost = false;
    for (uint32_t i = 0; i < shard_count; i++) {
        const struct txn_shard *entry = &txn->shards[i];
        const struct route_shard *route = route_shard_find(&txn->cluster->route, entry->shard);
        if (route == NULL || (route->term == entry->term && route->is_reachable)) continue;
        txn_blame_shard(txn, entry->shard, entry->term);
        txn->options.fault_out->is_too_large = txn->claims.is_too_large;
        is_lost |= entry->claim == NULL;
    }
    txn->cluster->claims.lost_count += is_lost && txn->options.claim_source != NULL;
}

static bool shard_is_away(const struct cluster *cluster, uint16_t shard) {
    const struct route_shard *route = route_shard_find(&cluster->route, shard);
    return route != NULL &&
           (!route->is_reachable || reach_withholds(cluster, MESSAGE_WRITE, shard));
}

/* Aborts the transaction in its shards. A shard that is away and has never answered is left to the
 * low watermark (X5). A committer would wait for it, so every attempt during an outage would add
 * one, without a bound. */
static void txn_abort_shards(struct txn *txn) {
    for (uint32_t i = txn->shard_count; i > 0; i--) {
        struct txn_shard *entry = &txn->shards[i - 1];
        if (!entry->is_answered && shard_is_away(txn->cluster, entry->shard))
            txn_shard_remove(txn, entry);
    }
    if (txn->shard_count > 0) {
        committer_abort(txn);
    } else {
        low_watermark_remove(txn->cluster, &txn->watermark_entry);
        row_cache_clear(txn);
    }
}

void txn_abandon(struct txn *txn) {
    if (txn->phase != TXN_PHASE_OPEN) return;
    txn_find_fault(txn, txn->shard_count);
    if (txn->shard_count > 0) txn_abort_shards(txn);
    CHECK(!list_holds(&txn->watermark_entry.link) && txn->shard_count == 0);
    txn->phase = TXN_PHASE_GONE;
    txn->cluster->abort_count++;
}

/* Waits briefly for a new configuration before a retry. Returns UNAVAILABLE once the request has
 * been retried for REQUEST_TIMEOUT_US. */
static enum status txn_repeat_later(struct txn *txn, const struct txn_refusal *refusal,
                                    uint64_t *since_us) {
    struct cluster *cluster = txn->cluster;
    enum wait_reason reason = refusal->status == STATUS_BUSY ? WAIT_RETRY : WAIT_FAILOVER;
    if (*since_us == 0)
        *since_us = rpc_is_parked(refusal->rpc) ? refusal->rpc->parked_us : cluster->now_us;
    if (cluster->now_us >= reach_give_up_us(cluster, *since_us)) return STATUS_UNAVAILABLE;
    return cluster_wait_change(cluster, txn->waiter, reason, cluster->now_us + REPEAT_US);
}

/* Prepares the retry of a locking or writing request that found no primary. That is possible only
 * for the transaction's first request to the shard. Otherwise the transaction aborts (X1). */
static enum status txn_repeat_counted(struct txn *txn, const struct txn_refusal *refusal,
                                      uint64_t *since_us) {
    struct txn_shard *entry = txn_shard_find(txn, refusal->rpc->shard);
    if (entry != NULL && (entry->is_answered || entry->request_count > 1)) {
        txn_abandon(txn);
        return STATUS_ABORTED;
    }
    /* The lost request may still arrive, so abort the transaction under its old number, and retry
     * under a new transaction number (X8). */
    if (txn->shard_count == 1) {
        txn_abort_shards(txn);
        txn->watermark_entry.number = 0;
    } else if (entry != NULL) {
        txn_shard_remove(txn, entry);
    }
    enum status status = txn_repeat_later(txn, refusal, since_us);
    if (status == STATUS_UNAVAILABLE && txn->shard_count > 0) {
        txn_abandon(txn);
        return STATUS_ABORTED;
    }
    return status;
}

enum status txn_on_refusal(struct txn *txn, const struct txn_refusal *refusal, uint64_t *since_us) {
    uint16_t shard = refusal->rpc->shard;
    if (refusal->status == STATUS_FULL) txn_blame_memory(txn, refusal->rpc);
    if (refusal_leaves_doubt(refusal->status)) txn_blame_shard(txn, shard, refusal->rpc->term);
    switch (refusal_of(refusal->status)) {
    case REFUSAL_OF_REQUEST:
        if (refusal->status == STATUS_CANCELLED && refusal->is_counted)
            txn_note_waiting(txn, shard);
        return refusal->status;
    case REFUSAL_PLAN_AGAIN: return refusal->status;
    case REFUSAL_OF_TXN:
        txn_abandon(txn);
        return refusal->status == STATUS_DEADLOCK ? STATUS_DEADLOCK : STATUS_ABORTED;
    case REFUSAL_RETRY:
    case REFUSAL_MOVED: /* The senders of requests for rows handle this case (reroute.h). */
    case REFUSAL_REROUTE: break;
    }
    if (refusal->is_counted) return txn_repeat_counted(txn, refusal, since_us);
    if (txn_shard_find_used(txn, shard) == NULL) return txn_repeat_later(txn, refusal, since_us);
    txn_abandon(txn);
    return STATUS_ABORTED;
}

void txn_note_waiting(struct txn *txn, uint16_t shard) {
    struct txn_shard *entry = txn_shard_find(txn, shard);
    if (entry != NULL) entry->is_waiting = true;
}

void txn_forget_rpc(struct txn *txn, struct rpc *rpc) {
    if (rpc->state == RPC_SENT) {
        txn_note_waiting(txn, rpc->shard);
        interrupted_add(txn->cluster, rpc);
    }
    rpc_forget(txn->cluster, rpc);
}

/* ---- commit and rollback ---- */

static uint64_t doubt_deadline_us(const struct cluster *cluster,
                                  const struct committer_result *result) {
    if (result->state != RESULT_IN_DOUBT) return UINT64_MAX;
    return result->doubt_since_us + cluster_scaled(cluster, DOUBT_TIMEOUT_US);
}

/* Suspends the fiber until the committer knows the outcome. Neither KILL nor a closed connection
 * interrupts this, because the session must keep using its tables until then (V4). After a shutdown
 * or DOUBT_TIMEOUT_US in doubt, it returns UNKNOWN_OUTCOME and the committer continues alone. */
static enum status txn_await(struct txn *txn, struct committer_result *result) {
    struct waiter *waiter = txn->waiter;
    struct cluster *cluster = txn->cluster;
    enum cancel_cause cause = waiter->cancel;
    if (cause != CANCEL_SHUTDOWN) waiter_clear_cancel(waiter);
    uint64_t deadline_before = waiter->deadline_us;
    while (result->state < RESULT_CERTAIN) {
        waiter->deadline_us = doubt_deadline_us(cluster, result);
        if (cluster->now_us >= waiter->deadline_us) break;
        /* A KILL or a full log also puts the outcome in doubt, although no primary has failed. */
        bool has_failed =
            result->state == RESULT_IN_DOUBT && cause == CANCEL_NOT && result->reason == STATUS_OK;
        if (waiter_wait(waiter, has_failed ? WAIT_FAILOVER : WAIT_CLUSTER) == WAIT_WOKEN) continue;
        cause = MAX(cause, waiter->cancel);
        if (cause == CANCEL_SHUTDOWN) break;
        waiter_clear_cancel(waiter);
    }
    waiter->deadline_us = deadline_before;
    txn_close_claims(txn);
    if (cause != CANCEL_NOT && waiter->cancel == CANCEL_NOT) waiter_cancel(waiter, cause);
    if (result->state != RESULT_CERTAIN) {
        committers_leave(cluster, result);
        return STATUS_UNKNOWN_OUTCOME;
    }
    cluster->timestamp_seen = MAX(cluster->timestamp_seen, result->timestamp);
    if (result->timestamp != 0) return STATUS_OK;
    return result->reason != STATUS_OK ? result->reason : STATUS_ABORTED;
}

enum status txn_resolve_autocommit(struct txn *txn, uint16_t shard,
                                   struct change_result *rows_out) {
    struct committer_result result = {.waiter = txn->waiter};
    CHECK(txn->shard_count == 1 && txn->shards[0].shard == shard);
    committer_resolve(txn, &result);
    enum status status = txn_await(txn, &result);
    *rows_out = result.rows;
    if (status == STATUS_OK) txn->phase = TXN_PHASE_COMMITTED;
    if (status == STATUS_UNKNOWN_OUTCOME) txn->phase = TXN_PHASE_UNKNOWN;
    return status;
}

enum status txn_begin_again(struct txn *txn) {
    struct cluster *cluster = txn->cluster;
    CHECK(txn->phase == TXN_PHASE_OPEN && txn->shard_count == 0);
    txn->watermark_entry.number = 0;
    /* This daemon may well reach a system shard that the participant cannot reach. */
    const bool keeps_aborting =
        ++txn->aborted_commit_count >= ABORTED_COMMITS_MAX &&
        cluster->now_us >= txn->opened_us + cluster_scaled(cluster, REQUEST_TIMEOUT_US);
    /* Each further attempt would wait for a floor, and abort again (T4). */
    if (!keeps_aborting && !cluster_fault_has_lasted(cluster, &(struct cluster_fault){0}))
        return STATUS_OK;
    txn_abandon(txn);
    if (keeps_aborting && txn->options.fault_out != NULL)
        txn->options.fault_out->kind = CLUSTER_FAULT_COMMITS_ABORT;
    return STATUS_ABORTED;
}

void txn_send_abort(struct txn *txn, uint16_t shard) {
    const struct route_shard *route = route_shard_find(&txn->cluster->route, shard);
    if (route == NULL || !route->is_reachable) return;
    struct message *message = cluster_message_to_shard(txn->cluster, MESSAGE_ABORT, route);
    message->abort = (struct abort){txn->incarnation, txn->watermark_entry.number};
}

enum status txn_cancel_autocommit(struct txn *txn, uint16_t shard, struct change_result *rows_out) {
    txn_send_abort(txn, shard);
    enum status status = txn_resolve_autocommit(txn, shard, rows_out);
    if (status != STATUS_ABORTED) return status;
    txn->phase = TXN_PHASE_GONE;
    return STATUS_CANCELLED;
}

void txn_committed_with_write(struct txn *txn, uint64_t since_us) {
    CHECK(txn->shard_count == 1 && txn->phase == TXN_PHASE_OPEN);
    low_watermark_remove(txn->cluster, &txn->watermark_entry);
    low_watermark_note_shard(txn->cluster, txn->shards[0].shard);
    txn->shard_count = 0;
    txn->phase = TXN_PHASE_COMMITTED;
    txn->cluster->commit_count++;
    recent_commits_add(&txn->cluster->recent_commits, txn->waiter);
    histogram_add(&txn->cluster->with_write_commits, txn->waiter->now_us - since_us);
}

enum status txn_commit_with_writes(struct txn *txn, const struct message *writes,
                                   struct change_result *rows_out) {
    struct committer_result result = {.waiter = txn->waiter};
    const uint64_t since_us = txn->waiter->now_us;
    committer_commit_with_writes(txn, writes, &result);
    const enum status status = txn_await(txn, &result);
    *rows_out = result.rows;
    if (status == STATUS_OK) {
        txn->phase = TXN_PHASE_COMMITTED;
        histogram_add(&txn->cluster->with_write_commits, txn->waiter->now_us - since_us);
        return status;
    }
    if (status == STATUS_UNKNOWN_OUTCOME) {
        txn->phase = TXN_PHASE_UNKNOWN;
        return status;
    }
    return STATUS_ABORTED;
}

/* Releases the locks of an XA branch that has changed no row, as MySQL does at XA PREPARE (X13).
 * It commits the reads, because only a commit proves that no shard has lost their locks (X1). */
static void txn_end_branch_reads(struct txn *txn) {
    if (txn->phase != TXN_PHASE_OPEN || txn->rows_written > 0 || !txn_has_locks(txn)) return;
    txn_leave_unused_shards(txn);
    struct committer_result result = {.waiter = txn->waiter};
    committer_commit(txn, &result);
    enum status status = txn_await(txn, &result);
    txn->watermark_entry.number = 0;
    if (status == STATUS_OK) status = txn_enter_branch(txn, txn->branch);
    if (status != STATUS_OK) txn_abandon(txn);
}

void txn_note_expressions(struct txn *txn, const struct table *table) {
    if (txn->predates_binlog || cluster_binlog(txn->cluster) != NULL) return;
    txn->predates_binlog =
        table_has_expressions(table->definition) && table_is_published(table->definition);
}

enum txn_finish { FINISH_COMMIT, FINISH_PREPARE };
static enum status txn_finish(struct txn *txn, enum txn_finish how, uint64_t *session_floor_out) {
    enum status status = STATUS_OK;
    struct committer_result result = {
        .waiter = txn->waiter, .watch = txn->risk.label == NULL ? NULL : risk_begin_commit(txn)};
    bool is_outdated = txn->incarnation != 0 && txn->incarnation != txn->cluster->incarnation;
    /* If the daemon was declared dead since the transaction began, its statements may have used an
     * outdated schema, so it must abort (V5). */
    if (is_outdated && txn->shard_count + txn->read_count > 0) txn_abandon(txn);
    if (txn->predates_binlog && txn->phase == TXN_PHASE_OPEN &&
        cluster_binlog(txn->cluster) != NULL)
        txn_abandon(txn); /* S3a */
    expiry_validate(txn);
    if (how == FINISH_PREPARE) txn_end_branch_reads(txn);
    if (txn->phase == TXN_PHASE_GONE) status = STATUS_ABORTED;
    if (txn->phase == TXN_PHASE_UNKNOWN) status = STATUS_UNKNOWN_OUTCOME;
    if (txn->shard_count > 0) txn_leave_unused_shards(txn);
    if (txn->phase == TXN_PHASE_OPEN && txn->shard_count > 0) {
        uint32_t shard_count = txn->shard_count; /* The committer resets the count. */
        const uint64_t since_us = txn->waiter->now_us;
        if (how == FINISH_PREPARE)
            committer_hold(txn, &result);
        else
            committer_commit(txn, &result);
        status = txn_await(txn, &result);
        if (status == STATUS_ABORTED) txn_find_fault(txn, shard_count);
        if (status == STATUS_OK && how == FINISH_COMMIT)
            histogram_add(shard_count == 1 ? &txn->cluster->one_shard_commits
                                           : &txn->cluster->two_phase_commits,
                          txn->waiter->now_us - since_us);
    }
    if (result.watch != NULL) risk_end_commit(txn, result.watch, result.timestamp);
    if (txn->temp_tables != NULL && status == STATUS_OK) temp_commit(txn->temp_tables);
    if (txn->temp_tables != NULL && status != STATUS_OK) temp_undo_from(txn->temp_tables, 0);
    txn_free(txn, session_floor_out);
    return status;
}

enum status txn_commit(struct txn *txn, uint64_t *session_floor_out) {
    return txn_finish(txn, FINISH_COMMIT, session_floor_out);
}

enum status txn_prepare(struct txn *txn, struct slice owner, uint64_t *session_floor_out) {
    CHECK(txn->branch.size > 0);
    CHECK(owner.size <= BRANCH_OWNER_BYTES_MAX);
    txn->branch_owner = arena_copy(&txn->txn_arena, owner);
    return txn_finish(txn, FINISH_PREPARE, session_floor_out);
}

void txn_abort_and_wait(struct txn *txn) {
    txn_abandon(txn);
    if (txn->watermark_entry.number != 0) committer_await_abort(txn, 0);
}

void txn_rollback(struct txn *txn, uint64_t *session_floor_out) {
    txn_abandon(txn);
    if (txn->temp_tables != NULL) temp_undo_from(txn->temp_tables, 0);
    txn_free(txn, session_floor_out);
}

uint8_t txn_scheduling(const struct txn *txn) {
    static_assert(SCHEDULING_LONG + FLOW_COUNT == SCHEDULING_SHORT, "each flow has a value");
    static_assert(SCHEDULING_SHORT + FLOW_COUNT == SCHEDULING_INTERACTIVE_SCAN, "likewise");
    if (waiter_is_long(txn->waiter)) return SCHEDULING_LONG + txn->waiter->entry.flow;
    return waiter_is_interactive(txn->waiter) ? SCHEDULING_INTERACTIVE
                                              : SCHEDULING_SHORT + txn->waiter->entry.flow;
}
