/* write.c: sends a batch of row writes to its shards, and handles conflicts and refusals.
 * write_batch.h describes its groups.
 *
 *   (WRITE-1) A batch has its own statement number. When one group is refused, the batch's other
 *       groups are undone, but the statement's earlier batches are not (X9).
 *   (WRITE-2) If several groups are refused, the error of the earliest write and then of the
 *       earliest index is reported, as if the rows had been written one after the other.
 *   (WRITE-3) If a batch is a single group in the only shard of an autocommit transaction, its
 *       request also commits. When the reply is lost, the daemon asks for the outcome (X7). If the
 *       transaction has aborted and this was its first request, the batch is sent again under a new
 *       transaction number (X8). write_commit.c does the same for a batch of several groups.
 *   (WRITE-4) An index that is not public yet may lack the entry of an old row. Its entries are
 *       therefore deleted by a put followed by a delete, which succeeds in both cases (V3).
 *   (WRITE-5) An update that moves a row to another partition is a delete in the old partition and
 *       an insert in the new one, including the row's index table entries.
 *   (WRITE-6) A row that is too long for a log record is written as a stub (row/format/stub.h).
 *       So is one of many megabytes, since each hop copies and syncs a whole row in one piece.
 *       When all groups have been accepted, the parts with its long values follow one at a time,
 *       under the batch's statement number.
 *   (WRITE-7) Locks are taken in the order of the writes, and a row is locked before its unique
 *       keys, as in InnoDB (X15). Parallel groups therefore take tentative locks and do not wait.
 *       If one meets a lock, all are undone and the batch is written in pieces: first the writes
 *       before the blocked one, then that write with one waiting group at a time, and then the
 *       rest. Inside a lock attempt the batch fails instead, and the caller chooses the order.
 *   (WRITE-8) InnoDB reports a duplicate unique key before it waits for a range lock in a secondary
 *       index. So a write whose row has met a range lock first tries only its index table entries,
 *       and undoes them again.
 *   (WRITE-9) A duplicate in an index that ALTER TABLE has not committed yet does not fail the
 *       batch. The batch reports the violation to the ALTER, and is sent again without new entries
 *       for such indexes (V12).
 *   (WRITE-10) The key of an entry in a GLOBAL index contains the row's primary key, so the row's
 *       lock already protects it. It is written by a put, which cannot fail as a duplicate.
 *   (WRITE-11) While InnoDB waits for a unique key, the new row is not yet in its other secondary
 *       indexes, so a scan of those does not wait for it. An insert that may wait therefore first
 *       only locks its primary key, by an insert and a delete, and writes its row last.
 *   (WRITE-12) If a group is refused because buckets have moved, all groups are undone and built
 *       again by the newest map (E3a). WRITE-3 and WRITE-7 then apply to the new groups.
 *   (WRITE-13) A locking read makes no leader check (T10), so a deposed primary may return a row
 *       whose index entries are gone from the other shards. A write that finds no row therefore
 *       checks the transaction's primaries, and reports an abort if one has been replaced. So does
 *       a duplicate of a generated number, which the loss of a ring's lock allows (DML-RING-2).
 *   (WRITE-14) Old rows that lack VIRTUAL values for the binlog are first restated with them, in a
 *       batch of their own (S3a).
 *   (WRITE-15) The inserts of an upsert are puts, whose replies count the rows that they found
 *       (X23). If a shard cannot judge such a row, the batch releases its tentative locks and fails
 *       with UNSUPPORTED.
 *   (WRITE-16) A shard runs a WRITE in one step, and a link is a FIFO queue. So while clients are
 *       active, long work has small groups, and sends them through a sliding window. WRITE-1,
 *       WRITE-2 and WRITE-7 make the result independent of this division.
 *   (WRITE-17) A shard may ask for a group again (M3). The next group for the same table and shard
 *       must not overtake it, and so waits for its reply. A small group with such a successor does
 *       not allow the repetition instead, unless a row turns out to need it (M4).
 */
#include "base/planted.h"
#include "cluster/cluster_private.h"
#include "cluster/counters.h"
#include "cluster/past/change.h"
#include "cluster/rpc/refusal.h"
#include "cluster/temp_table/temp_table.h"
#include "cluster/txn/deferred_write.h"
#include "cluster/txn/write_batch.h"
#include "wire/txn_limit.h"

/* A batch that has met a lock is sent in pieces. The first piece after the lock wait has this many
 * writes, and later pieces double in size. So a batch with many locked rows is not resent as a
 * whole after every wait. */
#define PIECE_WRITES_FIRST 16
/* The rows of a larger batch are seldom needed again, so they are not cached. */
#define CACHED_WRITES_MAX 16

/* ---- sending ---- */

void write_request_fill(const struct write_batch *batch, const struct write_group *group,
                        struct txn_shard *entry, struct message *message) {
    struct txn *txn = batch->txn;
    const struct write_upsert *upsert = batch->spec->upsert;
    entry->lock_round = batch->lock_round;
    if (group->target->index == 0) entry->written_tables |= txn_table_bit(batch->spec->table);
    txn_count_request(txn);
    txn_note_request(txn, group->shard);
    message->header.scheduling = txn_scheduling(txn);
    message->header.schema_version = (uint32_t)batch->spec->table->definition->schema_version;
    if (batch->map->has_moved)
        message->header.map_version = route_map_version(batch->map, group->shard);
    message->write = (struct write){
        .incarnation = txn->incarnation,
        .txn_number = txn->watermark_entry.number,
        .request_number = entry->request_count,
        .statement_number = batch->statement,
        .settled_from = txn->settled_from,
        .settled_below = txn->settled_below,
        .weight = txn_weight(txn),
        .account = txn->options.account,
        .table_id = group->target->table_id,
        .wait_policy =
            batch->lock_round != 0 || txn->options.never_waits ? WAIT_NOWAIT : WAIT_TIMEOUT,
        .lock_wait_ms = txn->options.lock_wait_ms,
        .lock_round = batch->lock_round,
        .commit_mode = batch->is_commit ? COMMIT_AFTER : COMMIT_NO,
        .cache_bytes_max = batch->cache.bytes_max,
        .restates = batch->restates,
        .resend = (uint8_t)group->resend,
        .upsert_mode = (uint8_t)(upsert != NULL ? upsert->mode : UPSERT_NONE),
        .op_count = group->op_count,
        .ops = arena_copy(txn->cluster->out->arena, buffer_slice(&group->ops)),
    };
}

static enum status group_send(struct write_batch *batch, struct write_group *group) {
    struct txn *txn = batch->txn;
    struct txn_shard *entry;
    enum status status = STATUS_OK;
    if (txn->has_unlocked && batch->lock_round == 0)
        status = txn_confirm_unlocks(txn, group->shard);
    if (status == STATUS_OK) status = txn_shard_write(txn, group->shard, batch->statement, &entry);
    /* The shard has retired. An unsent request counts as refused (txn_request_status). */
    if (status == STATUS_OLD_MAP) return STATUS_OK;
    if (status != STATUS_OK) return status;
    if (group->resend == RESEND_NEVER &&
        (!group->is_followed || batch->may_resend_all || group->ops.size >= SMALL_WINDOW_BYTES))
        group->resend = RESEND_ALLOWED;
    struct message *message =
        claim_rpc(txn->cluster, entry->claim, &group->rpc, MESSAGE_WRITE, group->shard);
    write_request_fill(batch, group, entry, message);
    claim_keep(entry->claim, message);
    return STATUS_OK;
}

static void batch_forget(struct write_batch *batch) {
    for (uint32_t i = 0; i < batch->group_count; i++)
        txn_forget_rpc(batch->txn, &batch->groups[i]->rpc);
}

static bool group_is_invited(const struct write_group *group) {
    const struct message *answer = &group->rpc.answer;
    return group->status == STATUS_OK && answer->header.kind == MESSAGE_WRITTEN &&
           answer->written.status == STATUS_BUSY && answer->written.error_detail == RESEND_DETAIL;
}

/* Waits for the reply to one WRITE request and sets group->status. Returns OK, unless the fiber is
 * cancelled or the request cannot be sent again. */
static enum status group_await(struct write_batch *batch, struct write_group *group) {
    group->status = rpc_wait(batch->txn->cluster, &group->rpc);
    while (group_is_invited(group)) {
        if (PLANTED(SKIP_RESEND) && !batch->is_commit) break;
        rpc_forget(batch->txn->cluster, &group->rpc);
        group->resend = RESEND_INVITED;
        const enum status status = group_send(batch, group);
        if (status != STATUS_OK) return status;
        group->status = rpc_wait(batch->txn->cluster, &group->rpc);
    }
    group->resend = RESEND_NEVER;
    if (PLANTED(SKIP_RESEND) && group_is_invited(group)) return STATUS_OK;
    if (group->status == STATUS_CANCELLED) {
        txn_note_waiting(batch->txn, group->shard);
        return STATUS_CANCELLED;
    }
    group->status = txn_request_status(batch->txn, &group->rpc);
    if (group->status == STATUS_OLD_MAP) txn_note_moved(batch->txn, &group->rpc);
    struct txn_shard *entry = txn_shard_find(batch->txn, group->shard);
    if (entry != NULL && group->status == STATUS_OK) entry->is_answered = true;
    return STATUS_OK;
}

/* WRITE-17 */
static bool group_could_overtake(const struct write_group *group) {
    return group->previous != NULL && group->previous->resend != RESEND_NEVER;
}

/* Sends the groups in parallel (WRITE-16). It goes on after the error of a row, because a later
 * group may have an earlier row (WRITE-2). After other refusals, the unsent groups stay OK. */
static enum status batch_send_at_once(struct write_batch *batch) {
    const size_t bytes_max = batch->has_small_groups ? SMALL_WINDOW_BYTES : SIZE_MAX;
    size_t bytes = 0;
    enum status status = STATUS_OK;
    for (uint32_t sent = 0, done = 0, end = batch->group_count;
         done < end && status == STATUS_OK;) {
        if (sent < end && bytes < bytes_max && !group_could_overtake(batch->groups[sent])) {
            bytes += batch->groups[sent]->ops.size;
            status = group_send(batch, batch->groups[sent++]);
            continue;
        }
        struct write_group *group = batch->groups[done++];
        status = group_await(batch, group);
        bytes -= group->ops.size;
        if (sent < end && group->status != STATUS_OK &&
            (group->status == STATUS_OLD_MAP || refusal_is_beyond_statement(group->status)))
            end = sent;
    }
    return status;
}

/* Returns whether the next requests only check a blocked write's unique keys for duplicates, before
 * that write waits for a range lock (WRITE-8). */
static bool batch_is_check(const struct write_batch *batch) {
    return batch->checks_entries && batch->write_first == batch->locked_at;
}

/* Sends the batch's WRITE requests one at a time, so that each may wait for its locks. It stops at
 * the first refusal, and the unsent requests keep the status OK. */
static enum status batch_send_in_order(struct write_batch *batch) {
    for (uint32_t i = 0; i < batch->group_count; i++) {
        const uint32_t index = batch->groups[i]->target->index;
        if (batch_is_check(batch) &&
            batch->spec->table->definition->indexes[index].kind != INDEX_UNIQUE)
            continue;
        enum status status = group_send(batch, batch->groups[i]);
        if (status == STATUS_OK) status = group_await(batch, batch->groups[i]);
        if (status != STATUS_OK || batch->groups[i]->status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

/* ---- replies ---- */

static struct write_origin group_origin(const struct write_group *group) {
    struct write_origin origin = {0, group->target->index};
    if (group->rpc.state != RPC_ANSWERED) return origin;
    uint32_t op = group->rpc.answer.written.error_detail;
    if (op < group->op_count)
        memcpy(&origin, group->origins.data + op * sizeof origin, sizeof origin);
    return origin;
}

/* Returns whether the error of the WRITE request `group` takes precedence over that of `other`. The
 * error of the earlier row wins (WRITE-2). But a lock conflict comes before all others, because the
 * blocked request has not tried its earlier rows, one of which may fail too. A request whose
 * buckets have moved has tried none of its rows, and comes even before that. */
static bool group_precedes(const struct write_group *group, const struct write_group *other) {
    if (other->status == STATUS_OLD_MAP) return false;
    if (group->status == STATUS_OLD_MAP) return true;
    bool is_locked = group->status == STATUS_LOCK_NOWAIT;
    if (is_locked != (other->status == STATUS_LOCK_NOWAIT)) return is_locked;
    const struct write_origin own = group_origin(group), others = group_origin(other);
    return own.write < others.write || (own.write == others.write && own.index < others.index);
}

/* Returns the refused WRITE request that determines the batch's result, or NULL if all succeeded. A
 * refusal that affects the whole transaction comes first, then a lock conflict, and then the error
 * of the earliest row (WRITE-2). */
static struct write_group *batch_refused(const struct write_batch *batch) {
    struct write_group *worst = NULL;
    for (uint32_t i = 0; i < batch->group_count; i++) {
        struct write_group *group = batch->groups[i];
        if (group->status == STATUS_OK) continue;
        if (refusal_is_beyond_statement(group->status)) return group;
        if (worst == NULL || group_precedes(group, worst)) worst = group;
    }
    return worst;
}

static enum status batch_fail(struct write_batch *batch, const struct write_group *group,
                              enum status status) {
    struct write_origin origin = group_origin(group);
    const struct write_spec *spec = batch->spec;
    struct txn_error error = {
        .status = status, .table = spec->table, .index = origin.index, .op = origin.write};
    if (status == STATUS_LOCK_NOWAIT) error.met_range = group->rpc.answer.written.met_range;
    if (status == STATUS_TOO_LARGE && group->rpc.answer.header.kind == MESSAGE_WRITTEN)
        error.column = group->rpc.answer.written.error_detail;
    if (status == STATUS_DUPLICATE) error.row = spec->writes[origin.write].row;
    txn_set_error(batch->txn, &error);
    /* Undo everything that this batch has written, but not the statement's earlier batches
     * (WRITE-1). */
    txn_undo_from(batch->txn, batch->statement_first);
    return status;
}

/* Undoes the writes that were just sent, so that they can be sent again. Always returns END, which
 * tells batch_write to try again. */
static enum status batch_take_back(struct write_batch *batch) {
    txn_undo_from(batch->txn, batch->statement);
    if (!txn_is_in_attempt(batch->txn)) txn_retract_locks(batch->txn, batch->lock_round);
    batch->statement = txn_next_batch(batch->txn);
    return STATUS_END;
}

/* Undoes the writes that were just sent, because one of them has met a lock, and shortens the range
 * to send. The next try ends before the blocked write, or is that write alone (WRITE-7). */
static enum status batch_meet_lock(struct write_batch *batch, const struct write_group *group) {
    enum status status = txn_admit_wait(batch->txn);
    if (status != STATUS_OK) return batch_fail(batch, group, status);
    batch->locked_at = MAX(group_origin(group).write, batch->write_first);
    batch->write_end = MAX(batch->locked_at, batch->write_first + 1);
    batch->checks_entries =
        group->target->index == 0 && group->rpc.answer.written.met_range != MET_RANGE_NONE;
    return batch_take_back(batch);
}

/* Undoes the writes that were just sent, because the buckets of some have moved (WRITE-12). */
static enum status batch_meet_move(struct write_batch *batch, const struct write_group *group) {
    enum status again = batch_take_back(batch);
    enum status status = txn_await_route(batch->txn, &batch->reroute);
    return status == STATUS_OK ? again : batch_fail(batch, group, status);
}

/* Reads no row from each of the transaction's shards, which makes their primaries check that they
 * still lead (WRITE-13). Returns OK, ABORTED or CANCELLED. */
static enum status batch_check_primaries(const struct write_batch *batch, uint32_t table_id) {
    struct txn *txn = batch->txn;
    for (uint32_t i = 0; i < txn->shard_count; i++) {
        const uint16_t shard = txn->shards[i].shard;
        struct rpc rpc = {.waiter = txn->waiter};
        struct message *message = rpc_to_shard(txn->cluster, &rpc, MESSAGE_READ, shard);
        message->header.scheduling = txn_scheduling(txn);
        message->header.schema_version = (uint32_t)batch->spec->table->definition->schema_version;
        message->header.map_version = route_map_version(batch->map, shard);
        message->read.incarnation = txn->incarnation;
        message->read.table_id = table_id;
        message->read.position_kind = POSITION_POINTS;
        enum status status = rpc_wait(txn->cluster, &rpc);
        if (status == STATUS_CANCELLED) return status;
        if (txn->phase != TXN_PHASE_OPEN) return STATUS_ABORTED;
        if (status == STATUS_OK && refusal_of(rpc_status(&rpc)) != REFUSAL_REROUTE &&
            rpc.term == txn->shards[i].term)
            continue;
        txn_abandon(txn);
        return STATUS_ABORTED;
    }
    return STATUS_OK;
}

/* Handles a refusal that concerns only the statement. Returns END to try again (WRITE-9). */
static enum status batch_meet_refusal(struct write_batch *batch, const struct write_group *group) {
    const struct table *table = batch->spec->table;
    if (group->status == STATUS_UNSUPPORTED) {
        /* The caller will lock the rows of its upsert again, in their order (WRITE-15). */
        (void)batch_take_back(batch);
        return batch_fail(batch, group, group->status);
    }
    const bool is_taken_number = group->status == STATUS_DUPLICATE && group->target->index == 0 &&
                                 batch->spec->has_generated_number;
    if ((group->status == STATUS_NOT_FOUND || is_taken_number) &&
        batch_check_primaries(batch, group->target->table_id) == STATUS_ABORTED)
        return STATUS_ABORTED;
    if (group->status != STATUS_DUPLICATE ||
        !index_is_uncommitted(&table->definition->indexes[group->target->index]))
        return batch_fail(batch, group, group->status);
    enum status status = txn_report_violation(batch->txn, table);
    if (status != STATUS_OK) return batch_fail(batch, group, status);
    batch->omits_entries = true;
    return batch_take_back(batch);
}

/* Adds the counts of an upsert's accepted requests to its results. */
static void batch_count_rows(const struct write_batch *batch, const struct change_result *rows) {
    struct write_upsert *upsert = batch->spec->upsert;
    if (upsert == NULL) return;
    upsert->found = (uint32_t)MIN(upsert->found + rows->matched, (uint64_t)batch->spec->count);
    upsert->changed = (uint32_t)MIN(upsert->changed + rows->changed, (uint64_t)upsert->found);
}

/* Finds the outcome of a request that included the commit (WRITE-3). Returns OK if it has
 * committed, and END if the batch should be sent again. */
static enum status batch_resolve(struct write_batch *batch, const struct write_group *group) {
    struct txn *txn = batch->txn;
    struct change_result rows;
    enum status status = txn_resolve_autocommit(txn, group->shard, &rows);
    if (status == STATUS_OK && !PLANTED(FORGET_UPSERT_COUNTS)) batch_count_rows(batch, &rows);
    if (status != STATUS_ABORTED) return status;
    /* The abort has released the locks under which the statement read these rows, so the writes
     * cannot simply be sent again. */
    if (!batch->is_first_request || PLANTED(SKIP_RETRY)) {
        txn_abandon(txn);
        return STATUS_ABORTED;
    }
    return txn_begin_again(txn) == STATUS_OK ? STATUS_END : STATUS_ABORTED;
}

/* ---- the parts of long rows (WRITE-6) ---- */

/* Sends one part, and waits for the reply. */
static enum status part_send(struct write_batch *batch, const struct long_row *row,
                             const struct stub_part *part) {
    write_build_part(batch, row, part);
    batch->lock_round = txn_lock_round(batch->txn);
    return batch_send_at_once(batch);
}

/* Sends the separately stored values of all long rows, one part at a time. It stops at the first
 * refusal, and leaves the refused WRITE request as the batch's only request. */
static enum status batch_send_parts(struct write_batch *batch) {
    for (uint32_t i = 0; i < batch->long_count; i++) {
        struct stub_part part = {0};
        while (stub_next_part(&batch->long_rows[i].stub, &part)) {
            const struct arena_mark mark = arena_mark(batch->arena);
            enum status status = part_send(batch, &batch->long_rows[i], &part);
            if (status != STATUS_OK || batch_refused(batch) != NULL) return status;
            batch->group_count = 0;
            arena_release(batch->arena, &mark);
        }
    }
    return STATUS_OK;
}

/* ---- the cache of locked rows (X18) ---- */

/* Decides whether the batch's rows will replace their entries in the cache. If not, it removes all
 * entries of the table. */
static struct cache_request batch_leave_cache(struct txn *txn, const struct write_spec *spec) {
    const size_t row_bytes_max = MIN(LOCKED_ROW_BYTES_MAX, txn->cluster->options.row_bytes_max);
    bool is_cached = !txn_is_autocommit(txn) && spec->count <= CACHED_WRITES_MAX;
    for (uint32_t i = 0; i < spec->count && is_cached; i++)
        is_cached = spec->writes[i].row.size <= row_bytes_max;
    const struct cache_request request =
        row_cache_request(txn, spec->table, is_cached ? ROW_CACHE_GUESS_BYTES : 0);
    if (request.bytes_max == 0) row_cache_forget_table(txn, spec->table);
    return request;
}

static void batch_cache_rows(const struct write_batch *batch) {
    if (batch->cache.change_count != batch->txn->row_cache.change_count) { /* ROW-CACHE-3 */
        row_cache_forget_table(batch->txn, batch->spec->table);
        return;
    }
    for (uint32_t i = 0; i < batch->group_count; i++) {
        const struct write_group *group = batch->groups[i];
        const struct written *reply = &group->rpc.answer.written;
        if (group->target->index != 0) continue;
        /* An upsert does not write an identical row, so the transaction's snapshot may lack it. */
        if (reply->changed != reply->matched) {
            row_cache_forget_table(batch->txn, batch->spec->table);
            return;
        }
        const uint16_t partition = group->target->partition;
        row_cache_absorb(batch->txn, batch->spec->table, partition, &batch->cache, &group->rpc);
        struct reader ops = reader_of(buffer_slice(&group->ops));
        for (struct pack_op op; unpack_op(&ops, &op);)
            row_cache_write(batch->txn, batch->spec->table,
                            &(struct cached_row){op.key, op.row, LOCK_EXCLUSIVE, group->shard,
                                                 partition, true});
    }
}

/* ---- the batch ---- */

/* Returns the number that tags the locks of the writes to be sent, or 0 if they may wait for locks.
 * Requests that go out in parallel must not wait, and the tag lets their locks be released together
 * after a conflict (WRITE-7). Several writes must not wait in one request either. A waiting request
 * has written nothing, so a scan could lock the gap into which an earlier write puts a new key. */
static uint32_t batch_lock_round(const struct write_batch *batch) {
    if (txn_is_in_attempt(batch->txn)) return batch->txn->attempt_round;
    bool is_divisible = batch->group_count > 1 || batch->write_end - batch->write_first > 1;
    bool is_tentative = is_divisible && batch->write_first != batch->locked_at;
    return is_tentative ? txn_next_lock_round(batch->txn) : txn_lock_round(batch->txn);
}

/* Finishes the writes from write_first to write_end, whose requests were all accepted. */
static void batch_accept(const struct write_batch *batch, uint64_t sent_us) {
    for (uint32_t i = 0; i < batch->group_count; i++) {
        const struct written *reply = &batch->groups[i]->rpc.answer.written;
        batch_count_rows(batch, &(struct change_result){reply->matched, reply->changed, 0});
    }
    if (batch->is_commit) txn_committed_with_write(batch->txn, sent_us);
    if (batch->cache.bytes_max > 0) batch_cache_rows(batch);
}

/* Ends a batch whose requests could not all be sent and awaited, usually because of a KILL. */
static enum status batch_interrupt(struct write_batch *batch, enum status status) {
    batch_forget(batch);
    /* A long row must not remain without its separately stored values. A shard may
     * have deleted some of an old row's (M4). */
    if (!batch->is_commit) txn_undo_from(batch->txn, batch->statement);
    if (status != STATUS_CANCELLED || !batch->is_commit) return status;
    struct change_result rows;
    status = txn_cancel_autocommit(batch->txn, batch->groups[0]->shard, &rows);
    if (status == STATUS_OK) batch_count_rows(batch, &rows);
    return status;
}

/* Returns whether the transaction ends with the groups that are about to be sent. */
static bool batch_is_whole_transaction(const struct write_batch *batch) {
    const enum write_extent extent = batch->spec->extent;
    if (extent == WRITE_PART) return false;
    if (batch->has_tried_commit && extent == WRITE_AFTER_LOCKS) return false; /* WRITE-COMMIT-4 */
    return txn_may_commit_with_write(batch->txn) &&
           batch->write_end - batch->write_first == batch->spec->count && !batch->checks_entries &&
           batch->long_count == 0 && !batch->txn->options.awaits_sync;
}

static enum status batch_send_with_commit(struct write_batch *batch) {
    struct change_result rows;
    const enum status status = write_commit_send(batch, &rows);
    if (status == STATUS_OK) batch_count_rows(batch, &rows);
    return status;
}

/* Builds and sends the requests for the writes from write_first to write_end, once. Returns END if
 * the caller must try again. */
static enum status batch_try(struct write_batch *batch, uint64_t *since_us) {
    struct txn *txn = batch->txn;
    enum status status =
        write_build_groups(batch, route_map_of(&txn->cluster->route, batch->spec->table));
    if (status != STATUS_OK) return status;
    const bool may_commit = batch_is_whole_transaction(batch);
    batch->is_commit = may_commit && annotation_is_empty(&txn->annotation) &&
                       batch->group_count == 1 && txn_is_only_in(txn, batch->groups[0]->shard);
    batch->is_first_request = txn->shard_count == 0;
    batch->lock_round = batch_lock_round(batch);
    if (may_commit && write_commit_is_advisable(batch)) return batch_send_with_commit(batch);
    const uint64_t sent_us = txn->waiter->now_us;
    status = batch->lock_round != 0 ? batch_send_at_once(batch) : batch_send_in_order(batch);
    if (status == STATUS_OK && batch_is_check(batch) && batch_refused(batch) == NULL) {
        batch->checks_entries = false;
        return batch_take_back(batch);
    }
    if (status == STATUS_OK && batch->long_count > 0 && batch_refused(batch) == NULL)
        status = batch_send_parts(batch);
    if (status != STATUS_OK) return batch_interrupt(batch, status);
    struct write_group *group = batch_refused(batch);
    if (group == NULL) {
        batch_accept(batch, sent_us);
        return STATUS_OK;
    }
    if (group->status == STATUS_OLD_MAP) return batch_meet_move(batch, group);
    bool may_be_committed =
        batch->is_commit && group->rpc.node != 0 && refusal_leaves_doubt(group->status);
    if (may_be_committed) return batch_resolve(batch, group);
    if (group->status == STATUS_LOCK_NOWAIT && !txn_is_in_attempt(txn))
        return batch_meet_lock(batch, group);
    if (group->status == STATUS_FULL && group->is_followed && !batch->may_resend_all &&
        group->rpc.answer.header.kind == MESSAGE_WRITTEN &&
        (group->rpc.answer.written.error_detail & ROW_LIMIT_DETAIL)) {
        batch->may_resend_all = true;
        return batch_take_back(batch);
    }
    /* txn_on_refusal records which shard is full, for the error message. */
    if (!refusal_is_beyond_statement(group->status) && group->status != STATUS_FULL)
        return batch_meet_refusal(batch, group);
    struct txn_refusal refusal = {&group->rpc, group->status, true};
    status = txn_on_refusal(txn, &refusal, since_us);
    if (status != STATUS_OK) return batch_fail(batch, group, status);
    /* Undo the writes that other shards accepted, because the retry would find them as duplicates
     * (WRITE-1). */
    return batch_take_back(batch);
}

/* Chooses the next writes to send after a lock conflict has split the batch. A piece is twice as
 * long as the previous one, but ends before the write that met the lock (WRITE-7). */
static void batch_next_piece(struct write_batch *batch) {
    uint32_t written = batch->write_end - batch->write_first;
    uint32_t count = MAX(2 * written, (uint32_t)PIECE_WRITES_FIRST);
    batch->write_first = batch->write_end;
    batch->reroute.refusal_count = 0;
    if (batch->locked_at >= batch->write_first)
        count = MAX(1u, MIN(count, batch->locked_at - batch->write_first));
    batch->write_end += MIN(count, batch->spec->count - batch->write_first);
    batch->statement = txn_next_batch(batch->txn);
}

static enum status batch_write(struct write_batch *batch) {
    const struct arena_mark mark = arena_mark(batch->arena);
    uint64_t since_us = 0;
    for (;;) {
        enum status status = batch_try(batch, &since_us);
        if (status == STATUS_OK && batch->write_end == batch->spec->count) return STATUS_OK;
        if (status != STATUS_OK && status != STATUS_END) return status;
        if (status == STATUS_OK) batch_next_piece(batch);
        arena_release(batch->arena, &mark);
    }
}

/* Takes a batch of which only the transaction, the writes, the arena and `restates` are set. */
static enum status batch_run(struct write_batch *batch) {
    struct txn *txn = batch->txn;
    const struct write_spec *spec = batch->spec;
    batch->entry = schema_table_of(spec->table);
    batch->write_end = spec->count;
    batch->locked_at = UINT32_MAX;
    batch->statement_first = batch->statement = txn_next_batch(txn);
    batch->cache = batch_leave_cache(txn, spec);
    txn_note_write_map(txn);
    const enum status status = batch_write(batch);
    route_map_release(batch->map);
    const uint32_t unchanged =
        spec->upsert == NULL ? 0 : spec->upsert->found - spec->upsert->changed;
    if (status == STATUS_OK && !batch->restates) txn->rows_written += spec->count - unchanged;
    /* A killed batch may have been written in part, and has not been undone yet. */
    if (status != STATUS_OK) row_cache_forget_table(txn, spec->table);
    return status;
}

/* WRITE-14. The values may be far longer than their rows, so they are sent in pieces. */
static enum status restate_old_rows(struct txn *txn, const struct write_spec *spec,
                                    struct arena *arena) {
    struct row_write *writes = arena_array(arena, struct row_write, spec->count);
    const struct arena_mark mark = arena_mark(arena);
    enum status status = STATUS_OK;
    for (uint32_t at = 0; at < spec->count && status == STATUS_OK;) {
        struct write_spec piece = {.table = spec->table, .writes = writes};
        for (size_t bytes = 0; at < spec->count && bytes < GROUP_BYTES_MAX; at++) {
            if (spec->writes[at].kind == ROW_INSERT) continue;
            struct row_write write = {.kind = ROW_UPDATE, .old_row = spec->writes[at].old_row};
            status = spec->restater->restate(spec->restater, write.old_row, arena, &write.row);
            if (status != STATUS_OK) return status;
            if (write.row.size > 0) writes[piece.count++] = write;
            bytes += write.row.size;
        }
        if (txn->phase != TXN_PHASE_OPEN) return STATUS_ABORTED; /* The restater may yield. */
        if (piece.count > 0)
            status = batch_run(&(struct write_batch){
                .txn = txn, .spec = &piece, .arena = arena, .restates = true});
        arena_release(arena, &mark);
    }
    return status;
}

static void write_classify(const struct txn *txn, const struct write_spec *spec) {
    size_t bytes = 0;
    txn_classify(txn, spec->count, SHORT_WRITE_ROWS_MAX);
    if (spec->count > SHORT_WRITE_ROWS_MAX) return;
    for (uint32_t i = 0; i < spec->count; i++) bytes += spec->writes[i].row.size;
    if (bytes > SHORT_WRITE_BYTES_MAX) waiter_make_long(txn->waiter);
}

/* Notes the table, and returns the most rows that the writes update or delete (H4). */
static uint32_t write_note_risk(struct txn *txn, const struct write_spec *spec) {
    uint32_t count = 0;
    uint8_t writes = 0;
    for (uint32_t i = 0; i < spec->count; i++) {
        count += spec->writes[i].kind != ROW_INSERT || spec->upsert != NULL;
        if (spec->writes[i].kind != ROW_INSERT) writes |= PAST_REMOVES_KEYS;
        if (spec->writes[i].kind != ROW_DELETE) writes |= PAST_LEAVES_ROWS;
    }
    risk_note_table(txn, spec->table, writes);
    return (spec->table->definition->options & TABLE_HIDDEN) != 0 ? 0 : count;
}

enum status txn_write_stored(struct txn *txn, const struct write_spec *spec, struct arena *arena) {
    expiry_validate(txn); /* The write may also commit (WRITE-3). */
    if (txn->phase != TXN_PHASE_OPEN) return STATUS_ABORTED;
    if (table_is_temporary(spec->table)) return temp_write(txn, spec);
    if (txn->cluster->route.configuration == NULL) return STATUS_UNAVAILABLE;
    if (spec->count == 0) return STATUS_OK;
    write_classify(txn, spec);
    enum status status = txn_check_writable(txn, spec->table);
    if (status == STATUS_OK) status = cluster_check_entries(txn->cluster, spec->table);
    txn_note_expressions(txn, spec->table);
    txn->written_tables |= UINT64_C(1) << spec->table->definition->id % 64;
    const uint32_t statement_first = txn_coming_batch(txn);
    const uint64_t rows_before = txn->risk.statement_rows;
    txn->risk.statement_rows += write_note_risk(txn, spec); /* It may rule out the commit. */
    if (status == STATUS_OK && spec->restater != NULL) {
        status = restate_old_rows(txn, spec, arena);
        expiry_validate(txn);
        if (status == STATUS_OK && txn->phase != TXN_PHASE_OPEN) return STATUS_ABORTED;
    }
    if (status == STATUS_OK && !deferred_write_try(txn, spec, arena))
        status = batch_run(&(struct write_batch){.txn = txn, .spec = spec, .arena = arena});
    if (status != STATUS_OK && spec->restater != NULL) txn_undo_from(txn, statement_first);
    if (status != STATUS_OK || spec->upsert != NULL)
        txn->risk.statement_rows = rows_before + (status == STATUS_OK ? spec->upsert->changed : 0);
    return status;
}

bool txn_may_upsert(struct txn *txn, const struct write_spec *spec, struct arena *arena) {
    const struct table *table = spec->table;
    CHECK(spec->count > 0 && !schema_table_of(table)->has_index_tables);
    /* Only the old rows tell whether they had expired, and whether the purge gets new work. */
    if (table_expires(table->definition) &&
        (spec->upsert->needs_counts || insert_limit_is_active(txn->cluster, table)))
        return false;
    for (uint32_t i = 0; i < spec->count; i++)
        if (write_may_split(txn->cluster, spec->writes[i].row)) return false;
    const struct cached_table *cached = row_cache_table(txn, table);
    if (cached == NULL) return true;
    /* A row that the transaction has locked is read and updated without a round trip (X19). */
    struct buffer key = buffer_of(arena);
    key_of_row(table->index_keys[0], spec->writes[0].row, &key);
    return row_cache_find(txn, cached, buffer_slice(&key)) == NULL;
}

static enum status write_admitted(struct txn *txn, const struct write_spec *spec, void *arena) {
    /* An upsert overwrites an expired row like any other. */
    const bool meets_expired = spec->upsert == NULL && txn_hides_expired(txn, spec->table);
    return meets_expired ? expiry_write(txn, spec, arena) : txn_write_stored(txn, spec, arena);
}

enum status txn_write(struct txn *txn, const struct write_spec *spec, struct arena *arena) {
    txn_settle_statements(txn);
    return txn->cluster->quotas.by_name.count == 0 ? write_admitted(txn, spec, arena)
                                                   : quota_write(txn, spec, write_admitted, arena);
}

void txn_pass_freeze(struct txn *txn) { txn->passes_freeze = true; }
