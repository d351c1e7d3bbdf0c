/* write_commit.c: commits an autocommit statement with the requests of its only batch (X24).
 *
 *     shard a   WRITE (no reply)   WRITE + PREPARE  -->  PREPARED
 *     shard b                      WRITE + PREPARE  -->  PREPARED
 *     shard c                              PREPARE  -->  PREPARED   (it has only locks)
 *
 *   (WRITE-COMMIT-1) The transaction has sent nothing before. So it loses nothing by an abort, and
 *       the batch can be sent again in the ordinary way. That finds the error, or waits.
 *   (WRITE-COMMIT-2) No request is sent unless all shards are reachable. Otherwise each statement
 *       during an outage would leave prepared rows in the other shards, and block their readers.
 *   (WRITE-COMMIT-3) An abort costs several times what a success saves. Each abort therefore adds
 *       to a debt of the table, of which each statement pays off one unit. A table with a high debt
 *       does not try, so in the long run at most one in ABORT_DEBT statements aborts.
 *   (WRITE-COMMIT-4) WRITE_AFTER_LOCKS is the exception to WRITE-COMMIT-1. An abort releases the
 *       locks of the earlier reads, so the batch is then written without any commit, and its caller
 *       takes those locks again.
 */
#include "cluster/cluster_private.h"
#include "cluster/txn/write_batch.h"

#define ABORT_DEBT 32
#define DEBT_HIGH  (2 * ABORT_DEBT)
#define DEBT_MAX   1024
/* The requests wait only for transactions that have ended, but a large one needs long to release
 * its locks. KILL does not interrupt a commit, so that wait is short. */
#define RELEASE_WAIT_MS 50

/* Tables may share a debt, which costs at most some speed. */
static uint16_t *debt_of(const struct write_batch *batch) {
    struct cluster *cluster = batch->txn->cluster;
    const uint64_t table_id = batch->spec->table->definition->id;
    return &cluster->write_commit_debts[table_id % ARRAY_COUNT(cluster->write_commit_debts)];
}

static bool shard_is_reachable(const struct cluster *cluster, uint16_t shard) {
    const struct route_shard *route = route_shard_find(&cluster->route, shard);
    return route != NULL && route->is_reachable && !reach_withholds(cluster, MESSAGE_WRITE, shard);
}

/* WRITE-COMMIT-2 */
static bool shards_are_reachable(const struct write_batch *batch) {
    const struct cluster *cluster = batch->txn->cluster;
    for (uint32_t i = 0; i < batch->group_count; i++)
        if (!shard_is_reachable(cluster, batch->groups[i]->shard)) return false;
    return cluster->incarnation != 0;
}

/* Requests without replies cannot move a window (WRITE-16), or be repeated (WRITE-17). */
static bool batch_exceeds_window(const struct write_batch *batch) {
    size_t bytes = 0;
    for (uint32_t i = 0; i < batch->group_count; i++) bytes += batch->groups[i]->ops.size;
    return bytes > SMALL_WINDOW_BYTES;
}

/* WRITE-COMMIT-4. A shard that has refused all reads need not know the transaction (REROUTE-1). */
static bool locks_can_prepare(const struct txn *txn) {
    for (uint32_t i = 0; i < txn->shard_count; i++) {
        const struct txn_shard *entry = &txn->shards[i];
        if (entry->has_written || txn_shard_is_unused(entry) ||
            !shard_is_reachable(txn->cluster, entry->shard))
            return false;
    }
    return true;
}

/* Returns whether the batch has more than the one request that can commit by itself (WRITE-3), and
 * whether the transaction can bear an abort. */
static bool batch_qualifies(const struct write_batch *batch) {
    if (batch->is_first_request) return batch->group_count > 1;
    const bool may_wait = batch->lock_round == 0;
    return batch->spec->extent == WRITE_AFTER_LOCKS && !batch->is_commit && !may_wait &&
           locks_can_prepare(batch->txn);
}

bool write_commit_is_advisable(const struct write_batch *batch) {
    const struct write_upsert *upsert = batch->spec->upsert;
    /* A prepare record has no row counts, so they would be lost with a reply. */
    if (!batch_qualifies(batch) || batch->has_tried_commit ||
        (upsert != NULL && upsert->needs_counts) || waiter_must_stop(batch->txn->waiter))
        return false;
    if (batch_exceeds_window(batch)) return false;
    uint16_t *debt = debt_of(batch);
    if (*debt > 0) --*debt;
    return *debt < DEBT_HIGH && shards_are_reachable(batch);
}

static void send_earlier_write(struct cluster *cluster, uint16_t shard,
                               const struct message *write) {
    const struct route_shard *route = route_shard_find(&cluster->route, shard);
    txn_copy_write(write, cluster_message_to_shard(cluster, MESSAGE_WRITE, route));
}

enum status write_commit_send(struct write_batch *batch, struct change_result *rows_out) {
    struct txn *txn = batch->txn;
    struct cluster *cluster = txn->cluster;
    /* The last WRITE so far for each of txn->shards. It stays zero if the shard has only locks. */
    const uint32_t count_max = txn->shard_count + MIN(batch->group_count, batch->map->shard_count);
    struct message *last = arena_alloc_zeroed(batch->arena, count_max * sizeof *last);
    batch->has_tried_commit = true;
    for (uint32_t i = 0; i < batch->group_count; i++) {
        const struct write_group *group = batch->groups[i];
        struct txn_shard *entry;
        const enum status status = txn_shard_write(txn, group->shard, batch->statement, &entry);
        if (status != STATUS_OK) return status;
        struct message *message = &last[entry - txn->shards];
        if (message->write.request_number != 0) send_earlier_write(cluster, group->shard, message);
        write_request_fill(batch, group, entry, message);
        message->write.commit_mode = COMMIT_FOLLOWS;
        message->write.lock_wait_ms = RELEASE_WAIT_MS;
    }
    const enum status status = txn_commit_with_writes(txn, last, rows_out);
    if (status != STATUS_ABORTED) return status;
    *debt_of(batch) = (uint16_t)MIN(*debt_of(batch) + ABORT_DEBT, DEBT_MAX);
    cluster->write_commit_abort_count++;
    return txn_begin_again(txn) == STATUS_OK ? STATUS_END : STATUS_ABORTED; /* WRITE-COMMIT-1 */
}
