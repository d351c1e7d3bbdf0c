/* large_commit.c: paces the log records of large commits, so that small ones do not wait for them.
 *
 *   (LARGE-COMMIT-1) A long transaction waits in TXN_AWAIT_BACKUPS when its parts are far
 *       ahead of the confirmed position. Otherwise a slow backup could have a gigabyte of parts
 *       queued in front of the commits of other transactions. When disk space is low, it waits
 *       for each part, because the parts in flight could otherwise use up the reserve (D6). It
 *       does so too while the write buffers are pressed, and stops while they are full (L9).
 *   (LARGE-COMMIT-2) While the daemon is contended, a long transaction also waits for backups
 *       that are still applying an earlier one. Its parts would otherwise fill their backlog, and
 *       they would then confirm no small commit either (BACKUP-REPLICA-3).
 *   (LARGE-COMMIT-3) A large transaction seals its changes, and logs its COMMIT or PREPARE
 *       only when the backups have restored them (L14). That wait is bounded and only saves time,
 *       because a backup that is late makes its own log wait instead.
 */
#include "storage/txn/large_commit.h"

#include "storage/replica/durable.h"
#include "storage/rows/fragment_persist.h"
#include "storage/txn/chain.h"
#include "storage/txn/run.h"
#include "wire/binlog_budget.h"

/* A long transaction pauses when the shard's unapplied parts exceed a fraction of the daemon's
 * memory, within these bounds. */
#define AHEAD_BYTES_MIN    MIB
#define AHEAD_BYTES_MAX    (8 * MIB)
#define AHEAD_MEMORY_SHARE 256
#define ROUND_TXN_BYTES    (32 * KIB) /* A smaller commit never waits for a round (M2). */
/* A transaction within this fraction of the binlog's budget commits whatever the others use. */
#define BUDGET_FREE_DIVISOR 64
/* A part of a larger one waits this long for the stream nodes: if one is live, and if none is. */
#define BINLOG_WAIT_US      600000000u
#define BINLOG_DOWN_WAIT_US 30000000u
/* A sealed transaction waits for at least this long, and for this multiple of its logging. */
#define SEAL_WAIT_US_MIN 10000000u
#define SEAL_WAIT_FACTOR 16
/* Up to this multiple of a large chain, idle backups finish too soon for a wait to pay. */
#define SEAL_WEIGHT_FACTOR 4

/* Returns whether a transaction that needs several log records must wait for the replicas
 * (LARGE-COMMIT-1). It pauses only while its own last record is unconfirmed, so other
 * transactions cannot starve it. */
static bool txn_is_ahead(const struct shard *shard, const struct shard_txn *txn) {
    if (txn->chain_first == 0 || txn->position <= shard->log.confirmed) return false;
    const struct store_common *store = shard->store;
    const size_t bytes_max = MIN(store->options.memory_bytes / AHEAD_MEMORY_SHARE, AHEAD_BYTES_MAX);
    return shard->chains->ahead_bytes >
               MIN(MAX(bytes_max, AHEAD_BYTES_MIN), job_limits(store).ahead_bytes) ||
           store->disks.is_own_low || lsm_pressure(store->lsm) != LSM_RELAXED;
}

/* Returns whether the transaction's next record belongs to a round (M2). txn_is_ahead lets each
 * transaction have one unconfirmed record, which is too much if there are hundreds of them. */
static bool txn_needs_round(const struct shard *shard, const struct shard_txn *txn) {
    if (txn->chain_first != 0) return txn->position <= shard->log.confirmed;
    const struct writer_slot *writer = writer_at(shard->writers, txn->slot);
    return writer->bytes + writer->replaced_bytes > ROUND_TXN_BYTES;
}

/* Begins a new round if the last one is applied, and returns whether the round has room. */
static bool round_has_room(struct shard *shard) {
    struct participants *participants = shard->participants;
    const struct store_common *store = shard->store;
    if (shard->log.applied >= MIN(participants->round_position, shard->log.appended))
        participants->round_bytes = 0;
    return participants->round_bytes <=
           store->budget.unapplied_bytes * store->even_rows / store->options.step_rows;
}

/* Returns whether a long transaction must wait until the backups have applied earlier ones
 * (LARGE-COMMIT-2). It checks at intervals of bytes, so at most two intervals are
 * unapplied. */
static bool txn_outruns_backups(struct shard *shard, const struct shard_txn *txn) {
    struct chains *chains = shard->chains;
    if (txn->chain_first == 0 || chains->unchecked_bytes < shard->store->tail_bytes / 4)
        return false;
    if (job_limits(shard->store).yields &&
        !replica_await_applied(shard, MIN(chains->checked_position, shard->log.appended)))
        return txn->part_bytes > JOB_AHEAD_BYTES;
    chains->checked_position = chains->decided_position;
    chains->unchecked_bytes = 0;
    return false;
}

/* LARGE-COMMIT-3 */
bool large_commit_needs_seal(const struct shard *shard, const struct shard_txn *txn,
                             const struct record_part *last) {
    if (txn->chain_first == 0 || txn->seal_until_us != 0 || txn->dictionary != NULL) return false;
    const uint64_t weight = txn->part_weight + chain_part_weight(last->op_count, last->ops.size);
    const uint64_t factor = job_limits(shard->store).yields ? 1 : SEAL_WEIGHT_FACTOR;
    return chain_is_large(shard, txn->chain_first, weight / factor) && !replica_is_alone(shard);
}

static bool txn_awaits_restoring(struct shard *shard, const struct shard_txn *txn) {
    return shard->store->now_us < txn->seal_until_us &&
           !replica_await_applied(shard, txn->position);
}

/* Returns whether a long transaction must wait, because its parts may go to a full write buffer. If
 * the disk has no room for the flush, txn_check_disks refuses the transaction instead. */
static bool txn_awaits_flush(struct shard *shard, const struct shard_txn *txn) {
    /* The first part must wait too. Collecting it cannot be undone, so its size is estimated. */
    const struct writer_slot *writer = writer_at(shard->writers, txn->slot);
    const bool has_parts = txn->chain_first != 0 || writer->spilled_count > 0 ||
                           writer->bytes + writer->replaced_bytes > txn_part_bytes_max(shard) / 2;
    if (!has_parts || lsm_disk_usage(shard->store->lsm).is_flush_failing) return false;
    /* Spilled parts leave the last of the buffers to the small commits of clients. */
    const struct chain *chain = chain_find(shard->chains, txn->chain_first);
    const bool yields = chain != NULL && chain->space != 0 && job_limits(shard->store).yields;
    return fragments_await_room(shard->fragments, yields ? LSM_PRESSED : LSM_STALLED) != STATUS_OK;
}

/* Returns whether the next part of a large transaction must wait for the stream nodes (S4d). If it
 * has waited too long, binlog_wait_us stays set, and large_commit_exceeds_budget refuses it. */
static bool txn_outruns_binlog(struct shard *shard, struct shard_txn *txn) {
    if (txn->binlog_charge == 0) return false;
    const struct cluster_configuration *configuration = shard->store->configuration;
    const uint64_t now_us = shard->store->now_us;
    if (txn->binlog_charge <=
            binlog_budget_bytes(&configuration->binlog.limits) / BUDGET_FREE_DIVISOR ||
        !shard_binlog_is_far_behind(shard)) {
        txn->binlog_wait_us = 0;
        return false;
    }
    if (txn->binlog_wait_us == 0) txn->binlog_wait_us = now_us;
    shard->participants->commit_retry_us = now_us + COMMIT_RETRY_US;
    return now_us - txn->binlog_wait_us <
           (shard_binlog_has_live_member(shard) ? BINLOG_WAIT_US : BINLOG_DOWN_WAIT_US);
}

bool large_commit_exceeds_budget(const struct shard *shard, struct shard_txn *txn, size_t bytes) {
    const uint64_t budget = binlog_budget_bytes(&shard->store->configuration->binlog.limits);
    txn->binlog_charge += (uint64_t)bytes * (txn->other_shard_count + 1u);
    return txn->binlog_charge > budget / BUDGET_FREE_DIVISOR && txn->binlog_wait_us != 0;
}

/* Returns the wait for the next record of a commit that is not small. */
static enum transaction_state txn_wait(struct shard *shard, struct shard_txn *txn) {
    if (txn_awaits_flush(shard, txn) || (txn_needs_round(shard, txn) && !round_has_room(shard)))
        return TXN_AWAIT_LOG_SPACE;
    if (txn_is_ahead(shard, txn) || txn_outruns_backups(shard, txn) ||
        txn_outruns_binlog(shard, txn) || txn_awaits_restoring(shard, txn))
        return TXN_AWAIT_BACKUPS;
    return TXN_ACTIVE;
}

struct large_commit large_commit_examine(struct shard *shard, struct shard_txn *txn) {
    const struct writer_slot *writer = writer_at(shard->writers, txn->slot);
    const uint64_t small_bytes = MIN(ROUND_TXN_BYTES, txn_part_bytes_max(shard) / 2);
    if (shard->log.fed < shard->log.appended)
        return (struct large_commit){TXN_AWAIT_LOG_SPACE, false};
    if (txn->chain_first == 0 && writer->spilled_count == 0 &&
        writer->bytes + writer->replaced_bytes <= small_bytes)
        return (struct large_commit){TXN_ACTIVE, false};
    const bool needs_round = txn_needs_round(shard, txn);
    return (struct large_commit){txn_wait(shard, txn), needs_round};
}

void large_commit_note_record(struct shard *shard, const struct shard_txn *txn,
                              struct large_commit large, size_t bytes) {
    if (large.needs_round || txn->chain_first != 0)
        shard->store->large_ending_us = shard->store->now_us;
    if (!large.needs_round) return;
    shard->participants->round_bytes += bytes;
    shard->participants->round_position = shard->log.appended + 1;
}

void large_commit_on_inner_part(struct shard *shard, struct shard_txn *txn,
                                const struct record_part *part) {
    const uint64_t now_us = shard->store->now_us;
    if (part->state == PART_SEAL) {
        txn->seal_until_us =
            now_us + MAX(SEAL_WAIT_FACTOR * (now_us - txn->chain_since_us), SEAL_WAIT_US_MIN);
        replica_announce_soon(shard);
    }
    if (part->state == PART_SEAL || txn_is_ahead(shard, txn)) durable_confirm_early(shard);
}
