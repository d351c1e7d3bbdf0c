/* participant_commit.c: the shard's side of COMMIT, PREPARE and COMPLETE (the outcome of a prepared
 * transaction). Each appends a log record, and takes effect when the replicas have confirmed that
 * record.
 *
 *     COMMIT    active -> await_* -> committing --confirmed--> stamping
 *     PREPARE   active -> await_* -> preparing --confirmed--> prepared
 *     COMPLETE  prepared -> completing --confirmed--> stamping
 *
 * The confirmed PREPARE records of all participants together are the commit decision (X3), as in
 * CockroachDB's parallel commits (Taft et al., SIGMOD 2020). docs/internals/life-of-a-commit.md
 * lists every wait, large_commit.c paces large commits, and participant_end.c does the work after
 * the decision.
 *
 *   (PARTICIPANT-COMMIT-1) While the redo buffer is full, a commit waits in TXN_AWAIT_LOG_SPACE. It
 *       has no timestamp yet, and can be aborted like an active transaction. The lower bound for
 *       its timestamp stays valid, because it was read after the commit was requested (T4).
 *   (PARTICIPANT-COMMIT-2) A long transaction, one too large for a record, is logged in parts
 *       (chain.h), and other transactions commit in between. Its writes cannot change meanwhile,
 *       and inquiries about its outcome wait.
 *   (PARTICIPANT-COMMIT-3) The timestamp is computed in the step that appends the record (T7). From
 *       then on, readers treat the transaction's rows as prepared (T6).
 *   (PARTICIPANT-COMMIT-4) A PREPARE record lists the transaction's writes, its locks on rows that
 *       it did not write, and its range locks. A new primary can therefore restore all of them
 *       (X6).
 */
#include "base/format_level.h"
#include "base/hash.h"
#include "base/planted.h"
#include "base/timeout.h"
#include "row/format/stub.h"
#include "storage/lsm/cursor.h"
#include "storage/replica/durable.h"
#include "storage/rows/fragment_persist.h"
#include "storage/rows/fragment_spill.h"
#include "storage/rows/range_lock.h"
#include "storage/state/floor.h"
#include "storage/state/gathering.h"
#include "storage/state/rows.h"
#include "storage/system/system_shard.h"
#include "storage/txn/branch.h"
#include "storage/txn/chain.h"
#include "storage/txn/dictionary.h"
#include "storage/txn/large_commit.h"
#include "storage/txn/lazy_commit.h"
#include "storage/txn/orphan_resolver.h"
#include "storage/txn/run.h"
#include "wire/annotation.h"
#include "wire/binlog_budget.h"

/* the most locks that are examined while one log record is built */
#define LOCKS_LOOKED_MAX (16 * STEP_ROWS_MAX)
/* A commit waits this long for a second replica, which is enough for a restarted one (R18). */
#define SECOND_COPY_WAIT_US 5000000

/* ---- building and appending the record ---- */

/* The writes and locks that are collected for one log record of a transaction. */
struct part_ops {
    struct buffer ops;
    uint32_t count;
    size_t bytes_max, record_max;
    uint32_t count_max;
};

size_t txn_op_bytes_max(const struct shard *shard) {
    return redo_record_bytes_max(shard->store->redo) - 4 * KIB;
}

size_t txn_part_bytes_max(const struct shard *shard) {
    const uint32_t part_bytes = shard->store->options.part_bytes;
    return MIN(part_bytes == 0 ? CHAIN_PART_BYTES : part_bytes, txn_op_bytes_max(shard));
}

static struct part_ops part_ops_open(const struct shard *shard, struct arena *arena) {
    return (struct part_ops){buffer_of(arena), 0, txn_part_bytes_max(shard),
                             txn_op_bytes_max(shard), CHAIN_PART_OPS};
}

/* Limits a further part of a long transaction to a quantum. Returns false if it must wait for
 * one. */
static bool part_take_budget(struct shard *shard, struct part_ops *part) {
    part->bytes_max = MIN(part->bytes_max, job_limits(shard->store).part_bytes);
    part->count_max = job_budget(shard, JOB_LOG, part->count_max);
    return part->count_max > 0;
}

/* Adds an operation to the record that is being built. Returns END if that record is full, and
 * TOO_LARGE if the operation fits into no record. */
static enum status part_ops_add(struct part_ops *part, const struct record_op *op) {
    size_t size = record_op_size(op);
    if (size > part->record_max) return STATUS_TOO_LARGE;
    bool is_full = part->ops.size + size > part->bytes_max || part->count == part->count_max;
    if (part->count > 0 && is_full) return STATUS_END;
    record_op_append(&part->ops, op);
    part->count++;
    return STATUS_OK;
}

static void txn_keep_annotation(struct shard_txn *txn, struct slice annotation) {
    if (annotation.size == 0) return;
    txn->annotation = arena_copy(&txn->transaction_arena, annotation);
    txn->is_inseparable = (annotation.data[0] & ANNOTATION_INSEPARABLE) != 0;
}

/* Adds the rest of the annotation, in pieces that fit into a record (S9). */
static enum status txn_add_annotation(struct shard_txn *txn, struct part_ops *part) {
    if (txn->is_inseparable) return STATUS_ABORTED; /* The binlog has begun during the batch. */
    while (txn->annotation.size > 0) {
        const struct record_op op = {.kind = RECORD_OP_ANNOTATION,
                                     .row =
                                         slice_part(txn->annotation, 0, part->bytes_max / 8 + 1)};
        enum status status = part_ops_add(part, &op);
        if (status != STATUS_OK) return status;
        txn->annotation = slice_part(txn->annotation, op.row.size, txn->annotation.size);
    }
    return STATUS_OK;
}

/* Adds the long values of a before-image that are not logged yet. */
static enum status txn_add_before_parts(struct shard_txn *txn,
                                        const struct fragment_written *written, struct slice before,
                                        struct part_ops *part) {
    const struct stub stub = stub_open(before);
    struct buffer key = buffer_of(part->ops.arena);
    uint16_t count = 0;
    for (struct stub_part piece = {0}; stub_next_part(&stub, &piece); key.size = 0) {
        if (++count <= txn->before_parts_logged) continue;
        stub_part_key(&stub, written->key, &piece, &key);
        struct record_op op = {written->table_id, RECORD_OP_BEFORE, .key = buffer_slice(&key)};
        const struct fragment_key name = fragment_key_of(op.key);
        if (PLANTED(OMIT_COLD_PART) && !fragment_is_resident(written->fragment, &name)) continue;
        enum status status = fragment_read_part(written->fragment, op.key, key.arena, &op.row);
        if (status != STATUS_OK) return part->count > 0 ? STATUS_END : status;
        if (row_is_part(op.row)) status = part_ops_add(part, &op);
        if (status != STATUS_OK) return status;
        txn->before_parts_logged = count;
    }
    return STATUS_OK;
}

/* Adds the row that a write replaces, for the binlog (S3). The two rows together may exceed a
 * record, so the write itself may follow in the next one. */
static enum status txn_add_before(const struct shard *shard, struct shard_txn *txn,
                                  const struct fragment_written *written, struct part_ops *part) {
    const struct record_op op = {.table_id = written->table_id,
                                 .kind = RECORD_OP_BEFORE,
                                 .row = fragment_written_before(written)};
    if (op.row.size == 0 || txn->is_before_logged) return STATUS_OK;
    if (PLANTED(OMIT_BEFORE_IMAGE) && shard->log.appended % 16 == 0) return STATUS_OK;
    enum status status =
        row_is_stub(op.row) ? txn_add_before_parts(txn, written, op.row, part) : STATUS_OK;
    if (status == STATUS_OK) status = part_ops_add(part, &op);
    txn->is_before_logged = status == STATUS_OK;
    return status;
}

struct write_logging {
    struct shard *shard;
    struct shard_txn *txn;
    struct part_ops *part;
};

static enum status txn_add_write(void *context, const struct fragment_written *written) {
    const struct write_logging *logging = context;
    struct shard *shard = logging->shard;
    struct shard_txn *txn = logging->txn;
    struct record_op op = {.table_id = written->table_id,
                           .kind = written->is_delete ? RECORD_OP_DELETE : RECORD_OP_PUT,
                           .key = written->key,
                           .row = written->row};
    enum status status =
        shard_has_binlog(shard) ? txn_add_before(shard, txn, written, logging->part) : STATUS_OK;
    if (status == STATUS_OK) status = part_ops_add(logging->part, &op);
    if (status != STATUS_OK) return status;
    branch_charge_op(shard, txn, &op);
    txn->is_before_logged = false;
    txn->before_parts_logged = 0;
    if (txn->is_for_prepare)
        lock_note_written(shard->locks, (struct lock_name){op.table_id, hash_bytes(op.key)},
                          txn->slot);
    return STATUS_OK;
}

/* Adds the transaction's writes that are not logged yet. It may fail as writer_log_spilled. */
static enum status txn_add_writes(struct shard *shard, struct shard_txn *txn,
                                  struct part_ops *part) {
    struct write_logging logging = {shard, txn, part};
    if (writer_has_spilled(shard->fragments, txn->slot)) {
        const struct written_visitor visitor = {txn_add_write, &logging, shard_has_binlog(shard)};
        lsm_set_class(shard->store->lsm, WORK_LONG);
        const enum status status = writer_log_spilled(shard->fragments, txn->slot, &visitor);
        if (status != STATUS_OK) return part->count > 0 ? STATUS_END : status;
    }
    struct fragment_written_cursor cursor = txn->logged;
    struct fragment_written written;
    while (fragment_written_next(shard->fragments, txn->slot, &cursor, &written)) {
        const enum status status = txn_add_write(&logging, &written);
        if (status != STATUS_OK) return status;
        txn->logged = cursor;
    }
    return STATUS_OK;
}

/* Adds the locks on rows that the transaction did not write (PARTICIPANT-COMMIT-4). It must run
 * after txn_add_writes, which marks the other locks as written. */
static enum status txn_add_locks(struct shard *shard, struct shard_txn *txn,
                                 struct part_ops *part) {
    CHECK(txn->is_for_prepare);
    uint32_t cursor = txn->locks_logged, looked = 0;
    struct lock_held held;
    while (lock_held_next(shard->locks, txn->slot, &cursor, &held)) {
        if (!held.is_written && !lock_is_gate(&held.name) && !PLANTED(PREPARE_WITHOUT_LOCKS)) {
            branch_note_locked(shard, txn, held.name.table_id);
            uint8_t hash[sizeof(uint64_t)];
            store_le64(hash, held.name.key_hash);
            struct record_op op = {.table_id = held.name.table_id,
                                   .kind =
                                       held.mode == LOCK_SHARED ? RECORD_OP_SHARE : RECORD_OP_LOCK,
                                   .key = slice_of(hash, sizeof hash)};
            enum status status = part_ops_add(part, &op);
            if (status != STATUS_OK) return status;
        }
        txn->locks_logged = cursor;
        if (++looked == LOCKS_LOOKED_MAX) return STATUS_END;
    }
    return STATUS_OK;
}

/* Adds the transaction's range locks that are not logged yet (X12). */
static enum status txn_add_ranges(struct shard *shard, struct shard_txn *txn,
                                  struct part_ops *part) {
    CHECK(txn->is_for_prepare);
    static const uint8_t kinds[] = {[LOCK_NONE] = RECORD_OP_RANGE,
                                    [LOCK_SHARED] = RECORD_OP_SHARED_RANGE,
                                    [LOCK_EXCLUSIVE] = RECORD_OP_EXCLUSIVE_RANGE};
    uint32_t cursor = txn->ranges_logged;
    struct range_held held;
    while (range_held_next(shard->locks, txn->slot, &cursor, &held)) {
        branch_note_locked(shard, txn, held.place.table_id);
        struct buffer key = buffer_of(part->ops.arena);
        uint8_t head[RECORD_RANGE_HEAD_BYTES] = {
            [4] = (uint8_t)held.lower.side, [5] = (uint8_t)held.upper.side};
        store_le32(head, held.place.index_id);
        buffer_append(&key, slice_of(head, sizeof head));
        if (held.lower.key.size > 0) buffer_append(&key, held.lower.key);
        struct record_op op = {.table_id = held.place.table_id,
                               .kind = kinds[held.row_mode],
                               .key = buffer_slice(&key),
                               .row = held.upper.key};
        enum status status = part_ops_add(part, &op);
        if (status != STATUS_OK) return status;
        txn->ranges_logged = cursor;
    }
    return STATUS_OK;
}

/* Collects the operations for the next record. Returns END if more remain, and TOO_LARGE if a row
 * fits into no record. */
static enum status txn_ops(struct shard *shard, struct shard_txn *txn, struct part_ops *part) {
    CHECK(txn->slot != WRITER_NONE);
    enum status status = shard_has_binlog(shard) ? txn_add_annotation(txn, part) : STATUS_OK;
    if (status == STATUS_OK) status = txn_add_writes(shard, txn, part);
    if (status != STATUS_OK || !txn->is_for_prepare) return status;
    status = txn_add_locks(shard, txn, part);
    return status == STATUS_OK ? txn_add_ranges(shard, txn, part) : status;
}

/* Appends one log record of a transaction that needs several (PARTICIPANT-COMMIT-2). */
static void txn_append_part(struct shard *shard, struct shard_txn *txn, struct record_part part,
                            struct effects *out) {
    part.first_position = txn->chain_first;
    shard->chains->ahead_bytes += part.ops.size;
    shard->chains->unchecked_bytes += part.ops.size;
    txn->part_bytes += part.ops.size;
    txn->part_weight += chain_part_weight(part.op_count, part.ops.size);
    struct record record = {.kind = RECORD_PART, .part = part};
    txn->position = replica_append(shard, &record, out);
    if (txn->chain_first != 0) return;
    txn->chain_first = txn->position;
    txn->chain_since_us = shard->store->now_us;
}

void txn_void_chain(struct shard *shard, struct shard_txn *txn, struct effects *out) {
    CHECK(shard_leads(shard) && txn->chain_first != 0);
    txn_append_part(shard, txn, (struct record_part){.state = PART_VOID}, out);
    txn->chain_first = 0;
}

uint64_t txn_propose_timestamp(struct shard *shard, const struct shard_txn *txn) {
    uint64_t timestamp =
        MAX(MAX(shard->times.max_read_timestamp + 1, shard->times.max_commit_timestamp),
            MAX(txn->floor, (uint64_t)1));
    if (shard_has_binlog(shard)) timestamp = MAX(timestamp, shard->times.max_logged_timestamp);
    /* Cap the timestamp. Only a damaged message can exceed the limit, because the snapshot counter
     * stops well below it (CLOCK-2). */
    return MIN(timestamp, TIMESTAMP_MAX);
}

/* Lets the record that was just appended wait for others, unless rows are in demand (D2). */
static void txn_gather(struct shard *shard, const struct shard_txn *txn) {
    struct commit_gathering *gathering = shard->store->gathering;
    const bool may_be_awaited =
        txn->is_for_prepare ? txn->laziness == LAZINESS_NONE : lock_wait_count(shard->locks) > 0;
    if (may_be_awaited || txn->dictionary != NULL) return;
    gathering_on_commit(gathering, txn->id.txn_number, txn->opened_us, shard->store->now_us);
    gathering_allow(gathering);
    if (txn->has_partner && shard->store->options.pairs_writes &&
        shard->configured.durability == DURABILITY_SYNC)
        pairing_on_prepare(&gathering->pairing, txn->id.txn_number, shard->store->now_us);
    else
        pairing_end(&gathering->pairing);
}

static enum log_waiter_kind txn_append(struct shard *shard, struct shard_txn *txn, struct slice ops,
                                       uint32_t op_count, struct effects *out) {
    CHECK(writer_at(shard->writers, txn->slot)->state == WRITER_PREPARED);
    /* The PREPARE record of an XA branch must carry its XID (BRANCH-2). */
    if (txn->is_for_prepare && transaction_is_branch(txn)) {
        ops = branch_ops(txn, ops, out->arena);
        op_count++;
    }
    struct record record = {.kind = RECORD_COMMIT};
    record.commit = (struct record_commit){.incarnation = txn->id.incarnation,
                                           .txn_number = txn->id.txn_number,
                                           .timestamp = txn->timestamp,
                                           .schema_version = shard->schema.version_max,
                                           .op_count = op_count,
                                           .ops = ops};
    if (txn->reply_kind == MESSAGE_WRITTEN) {
        record.commit.matched = txn->reply_written.matched;
        record.commit.changed = txn->reply_written.changed;
    }
    if (txn->is_for_prepare) {
        record.kind = RECORD_PREPARE;
        record.prepare = (struct record_prepare){.incarnation = txn->id.incarnation,
                                                 .txn_number = txn->id.txn_number,
                                                 .timestamp = txn->timestamp,
                                                 .floor = txn->floor,
                                                 .first_shard = txn->first_shard,
                                                 .schema_version = shard->schema.version_max,
                                                 .participants = txn->participant_list,
                                                 .op_count = op_count,
                                                 .ops = ops};
    }
    txn->position = replica_append(shard, &record, out);
    times_raise_max_logged(&shard->times, txn->timestamp);
    if (txn->is_for_prepare) lazy_commit_on_prepare(shard, txn, out);
    txn_gather(shard, txn);
    if (!txn->is_for_prepare) return WAITER_COMMIT;
    struct slice bytes = log_tail_record(&shard->log.tail, txn->position);
    txn->prepare_record = arena_copy(&txn->transaction_arena, bytes);
    return WAITER_PREPARE;
}

/* Times the wait that the commit has just begun. */
static void txn_time_wait(const struct shard *shard, struct shard_txn *txn) {
    wait_clock_switch(&txn->waits, wait_list_commit_kind(shard, txn), shard->store->now_us);
}

/* Queues a commit that cannot append its next record now. participant_log_waiting retries it. */
static void txn_wait_for_log(struct shard *shard, struct shard_txn *txn,
                             enum transaction_state wait) {
    if (txn->machine.state != wait) machine_move(&txn->machine, (uint8_t)wait);
    txn_time_wait(shard, txn);
    CHECK(!list_holds(&txn->work_link));
    list_push_last(&shard->participants->awaiting_log, &txn->work_link);
}

/* Appends a part that the COMMIT or PREPARE does not follow at once (PARTICIPANT-COMMIT-2). */
static void txn_log_inner_part(struct shard *shard, struct shard_txn *txn, struct record_part part,
                               struct effects *out) {
    txn_append_part(shard, txn, part, out);
    large_commit_on_inner_part(shard, txn, &part);
    txn_wait_for_log(shard, txn, TXN_AWAIT_NEXT_TURN);
    store_want_turn_end(shard->store);
}

/* Adds DDL history rows to a change of the dictionary whose other writes are collected. They hold
 * the commit timestamp, so they and the COMMIT record are all appended in this step (T7). */
static enum status txn_add_history(struct shard *shard, struct shard_txn *txn, struct part_ops *ops,
                                   struct effects *out) {
    enum status status = shard_dictionary_seal(shard, txn, out);
    if (status != STATUS_OK) return status;
    while ((status = txn_ops(shard, txn, ops)) == STATUS_END) {
        struct record_part part = {.op_count = ops->count, .ops = buffer_slice(&ops->ops)};
        txn_append_part(shard, txn, part, out);
        *ops = part_ops_open(shard, out->arena);
    }
    return status;
}

#define SMALL_DELETE_SHARE 64 /* A delete is small up to this fraction of the disk's reserve. */

/* Returns DISK_FULL if a replica has no space for these operations (D6). They were admitted
 * earlier, so one record may still use the reserved disk space. Several could exhaust it. */
static enum status txn_check_disks(struct shard *shard, const struct shard_txn *txn,
                                   const struct part_ops *ops, enum status collected,
                                   struct effects *out) {
    bool is_long = collected == STATUS_END, writes = false, puts = false;
    uint64_t delete_count = 0;
    struct reader reader = reader_of(buffer_slice(&ops->ops));
    for (struct record_op op; record_op_next(&reader, &op);) {
        delete_count += op.kind == RECORD_OP_DELETE;
        writes |= !record_op_is_lock(&op);
        puts |= op.kind == RECORD_OP_PUT;
    }
    if (!writes && !is_long) return collected;
    if (is_long && !puts && delete_count > 0) {
        /* A few hundred deletes need several records, but fewer bytes than one record may have. */
        const uint64_t write_count = writer_at(shard->writers, txn->slot)->write_count;
        is_long = ops->ops.size / delete_count * write_count >
                  shard->store->options.disk_reserve_bytes / SMALL_DELETE_SHARE;
    }
    enum disk_level refusing = !is_long ? DISK_EXHAUSTED : puts ? DISK_SHORT : DISK_SCARCE;
    enum status status = replica_check_disks(shard, refusing, &txn->reply, out);
    return status == STATUS_OK ? collected : status;
}

/* Queues a commit that would be on one replica only, or aborts it if it has waited too long (R18).
 * The controller holds back changes of the dictionary itself, because it needs a write to start. */
static bool txn_awaits_second_copy(struct shard *shard, struct shard_txn *txn,
                                   struct effects *out) {
    if (!replica_lacks_second_copy(shard) || txn->dictionary != NULL) return false;
    const struct store_common *store = shard->store;
    if (txn->copy_wait_us == 0) txn->copy_wait_us = store->now_us;
    if (store->now_us - txn->copy_wait_us <
        timeout_scaled(store->options.timeout_scale, SECOND_COPY_WAIT_US)) {
        shard->participants->commit_retry_us = store->now_us + COMMIT_RETRY_US;
        txn_wait_for_log(shard, txn, TXN_AWAIT_BACKUPS);
    } else {
        txn_reply(shard, txn, STATUS_ABORTED, out);
        participant_end(shard, txn, STATUS_ABORTED, out);
    }
    return true;
}

/* Appends the next record of a commit whose lower bound for the timestamp (txn->floor) is known, or
 * queues the commit if it must wait. With the final record, it also chooses the timestamp. */
static void txn_log(struct shard *shard, struct shard_txn *txn, struct effects *out) {
    CHECK(txn->slot != WRITER_NONE && txn->suspended == NULL);
    if (txn_awaits_second_copy(shard, txn, out)) return;
    const struct large_commit large = large_commit_examine(shard, txn);
    if (large.wait != TXN_ACTIVE) {
        txn_wait_for_log(shard, txn, large.wait);
        return;
    }
    struct part_ops ops = part_ops_open(shard, out->arena);
    if (txn->chain_first != 0) txn_classify_job(shard, txn, JOB_LOG);
    if (txn->chain_first != 0 && !part_take_budget(shard, &ops)) {
        txn_wait_for_log(shard, txn, TXN_AWAIT_NEXT_TURN);
        return;
    }
    enum status status = txn_ops(shard, txn, &ops);
    if (status == STATUS_NOT_CACHED) {
        (void)shard_take_ticket(shard);
        txn_wait_for_log(shard, txn, TXN_AWAIT_LOG_SPACE);
        return;
    }
    if (status == STATUS_DAMAGED) status = STATUS_ABORTED; /* A retry does not need that file. */
    if (shard->store->disks.is_any_full && txn->dictionary == NULL && status != STATUS_TOO_LARGE)
        status = txn_check_disks(shard, txn, &ops, status, out);
    if (status == STATUS_END && shard_has_binlog(shard) && txn->dictionary == NULL &&
        large_commit_exceeds_budget(shard, txn, ops.ops.size)) {
        txn->reply_written.error_detail = BINLOG_BUDGET_DETAIL;
        status = STATUS_TOO_LARGE;
    }
    if (status == STATUS_OK && txn->dictionary != NULL)
        status = txn_add_history(shard, txn, &ops, out);
    if (status != STATUS_OK && status != STATUS_END) {
        txn_reply(shard, txn, status, out);
        participant_end(shard, txn, STATUS_ABORTED, out);
        return;
    }
    large_commit_note_record(shard, txn, large, ops.ops.size);
    struct record_part part = {.op_count = ops.count, .ops = buffer_slice(&ops.ops)};
    if (status == STATUS_OK && large_commit_needs_seal(shard, txn, &part)) part.state = PART_SEAL;
    if (status == STATUS_END || part.state == PART_SEAL) {
        txn_log_inner_part(shard, txn, part, out);
        return;
    }
    txn->timestamp = txn_propose_timestamp(shard, txn);
    /* From here on, readers wait for these rows (PARTICIPANT-COMMIT-3). */
    writer_prepare(shard->writers, txn->slot, txn->timestamp);
    /* Replicas keep a PREPARE record in memory until its outcome, but can spill a part (L10). */
    if (txn->chain_first != 0 || (txn->is_for_prepare && ops.ops.size > ops.bytes_max / 2)) {
        part.state = PART_LAST;
        txn_append_part(shard, txn, part, out);
        part = (struct record_part){0};
    }
    enum log_waiter_kind kind = txn_append(shard, txn, part.ops, part.op_count, out);
    machine_move(&txn->machine, txn->is_for_prepare ? TXN_PREPARING : TXN_COMMITTING);
    shard_wait_for_log(shard, &txn->waiter, kind);
    txn_time_wait(shard, txn);
}

/* Gives each commit that waits for the log one attempt to append a record. A long transaction that
 * has more to log then returns to the end of the queue. */
void participant_log_waiting(struct shard *shard, struct effects *out) {
    struct list *waiting = &shard->participants->awaiting_log;
    const struct list_link *last = list_last(waiting), *link = NULL;
    struct list served;
    list_open(&served);
    while (link != last && shard->log.fed == shard->log.appended) {
        struct shard_txn *txn = CONTAINER_OF(list_pop_first(waiting), struct shard_txn, work_link);
        CHECK(txn->machine.state != TXN_AWAIT_TIMESTAMP && txn_awaits_append(txn));
        link = &txn->work_link;
        const uint64_t appended = shard->log.appended;
        txn_log(shard, txn, out);
        if (shard->log.appended == appended) continue;
        /* It goes after the commits that have found no room, or it could take every round. */
        if (list_last(waiting) == link) {
            list_remove(&txn->work_link);
            list_push_last(&served, &txn->work_link);
        }
        if (shard->store->jobs.running == NULL) continue;
        job_continue(shard, JOB_LOG); /* The next quantum is for the next commit. */
        break;
    }
    list_append(waiting, &served);
}

/* Returns whether this shard must fetch the snapshot counter as a lower bound (floor) for the
 * commit timestamp. One participant's floor is enough, because the transaction commits at the
 * largest proposal (T3). The transaction's first shard fetches it, unless the system shard
 * participates and can read its own counter. But if the PREPARE came with the writes, any shard may
 * be the one that takes the last lock (X24). */
static bool txn_must_fetch_floor(const struct shard *shard, const struct shard_txn *txn) {
    if (!txn->is_for_prepare || (txn->ends_with_writes && !PLANTED(FIRST_FLOOR_ONLY))) return true;
    struct slice shards = txn->participant_list;
    /* The list is sorted, and the system shard has the lowest id, so it can only be the first. */
    bool has_system = shards.size > 0 && load_le16(shards.data) == SHARD_SYSTEM;
    return txn->first_shard == shard->id && !has_system;
}

/* Logs the COMMIT or PREPARE once it has a lower bound (floor) for its timestamp. That is a value
 * of the snapshot counter that is read after the commit was requested (T4). */
static void txn_log_with_floor(struct shard *shard, struct shard_txn *txn, struct effects *out) {
    CHECK(txn->machine.state == TXN_ACTIVE);
    txn->floor = txn->reply.timestamp_seen;
    bool is_skipped = PLANTED(OLD_FLOOR);
    if (shard->system != NULL) {
        if (!is_skipped) txn->floor = MAX(txn->floor, system_floor(shard, out));
        txn_log(shard, txn, out);
    } else if (is_skipped || !txn_must_fetch_floor(shard, txn)) {
        txn_log(shard, txn, out);
    } else {
        machine_move(&txn->machine, TXN_AWAIT_TIMESTAMP);
        txn_time_wait(shard, txn);
        txn->floor_round = floors_request(shard->store);
        txn->floor_since_us = shard->store->now_us;
        list_push_last(&shard->participants->awaiting_floor, &txn->work_link);
    }
}

void participant_on_floor(struct shard *shard, struct effects *out) {
    const struct floors *floors = shard->store->floors;
    LIST_EACH(link, &shard->participants->awaiting_floor) {
        struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, work_link);
        CHECK(txn->machine.state == TXN_AWAIT_TIMESTAMP);
        if (txn->floor_round > floors->granted) return; /* FLOOR-1 */
        list_remove(&txn->work_link);
        txn->floor = MAX(txn->floor, floors->counter);
        txn_log(shard, txn, out);
    }
}

/* ---- requests ---- */

static void txn_on_leader_checked(struct shard *shard, struct shard_txn *txn, struct effects *out) {
    CHECK(txn->machine.state == TXN_AWAIT_LEADER_CHECK);
    txn_reply(shard, txn, STATUS_OK, out);
    txn_note_outcome(shard, txn, OUTCOME_KIND_ENDED, 0);
    /* The transaction wrote nothing, so treating it as aborted only releases its locks. */
    writer_decide_abort(shard->writers, txn->slot);
    txn_stamp_begin(shard, txn);
}

/* Commits a transaction that wrote nothing in any shard. It needs no log record. The backups only
 * confirm that this is still the primary, so that its locks were valid (X6). */
static void txn_commit_without_writes(struct shard *shard, struct shard_txn *txn,
                                      struct effects *out) {
    CHECK(writer_at(shard->writers, txn->slot)->write_count == 0);
    machine_move(&txn->machine, TXN_AWAIT_LEADER_CHECK);
    txn_time_wait(shard, txn);
    if (leader_check_is_trivial(shard))
        txn_on_leader_checked(shard, txn, out);
    else
        leader_check_wait(shard, &txn->leader_check);
}

void participant_on_round(struct shard *shard, struct effects *out) {
    struct leader_check_waiter *waiter;
    while ((waiter = leader_check_next_confirmed(shard)) != NULL)
        txn_on_leader_checked(shard, CONTAINER_OF(waiter, struct shard_txn, leader_check), out);
}

void participant_commit(struct run *run) {
    struct shard_txn *txn = run->txn;
    CHECK(txn->machine.state == TXN_ACTIVE);
    txn->reply = run->message->header;
    txn->is_for_prepare = false;
    if (run_waits(run) != NULL) txn->waits = *run_waits(run);
    if (writer_at(run->shard->writers, txn->slot)->write_count == 0)
        txn_commit_without_writes(run->shard, txn, run->out);
    else
        txn_log_with_floor(run->shard, txn, run->out);
}

/* Returns the status for a COMMIT or PREPARE of a transaction that is not open here, from its
 * recorded outcome. */
static enum status txn_absent_status(const struct shard *shard, struct writer_id id,
                                     uint64_t *timestamp_out) {
    *timestamp_out = 0;
    if (outcome_is_over(&shard->outcomes, id)) return STATUS_WRONG_ORDER;
    const struct outcome_entry *outcome = outcome_find(&shard->outcomes, id);
    if (outcome == NULL)
        return STATUS_ABORTED; /* the shard has lost the transaction, or never had it */
    *timestamp_out = outcome->timestamp;
    return outcome->kind == OUTCOME_KIND_COMMITTED ? STATUS_OK : STATUS_ABORTED;
}

struct run_end participant_on_commit(struct run *run) {
    CHECK(run->txn == NULL);
    const struct commit *commit = &run->message->commit;
    struct writer_id id = {commit->incarnation, commit->txn_number};
    uint64_t timestamp;
    run->txn = participant_find(run->shard, id);
    if (run->txn == NULL) {
        enum status status = txn_absent_status(run->shard, id, &timestamp);
        if (status == STATUS_OK && replica_lacks_second_copy(run->shard))
            participant_answer_ended(run, id, timestamp, run->shard->log.applied);
        else
            participant_answer_done(run, id, status, timestamp);
        return run_done();
    }
    if (run->txn->suspended != NULL && run->txn->machine.state == TXN_ACTIVE)
        return (struct run_end){RUN_WAIT_TRANSACTION, run->txn->slot};
    if (run->txn->machine.state != TXN_ACTIVE || run->txn->request_count != commit->request_count) {
        participant_answer_done(run, id, STATUS_WRONG_ORDER, 0);
        return run_done();
    }
    run->txn->reply_kind = MESSAGE_DONE;
    txn_keep_annotation(run->txn, commit->annotation);
    participant_commit(run);
    return run_done();
}

static void answer_prepared(struct run *run, enum status status, uint64_t timestamp) {
    struct message answer;
    shard_answer_open(run->shard, run->message, MESSAGE_PREPARED, &answer);
    /* Only a repeated PREPARE succeeds here, which is rare enough to wait for the sync. */
    uint64_t position = status == STATUS_OK ? run->shard->log.applied : 0;
    answer.prepared = (struct prepared){.status = (uint8_t)status,
                                        .txn_number = run->message->prepare.txn_number,
                                        .timestamp = timestamp,
                                        .is_durable = status == STATUS_OK};
    answer.header.timestamp_seen = MAX(answer.header.timestamp_seen, timestamp);
    durable_send(run->shard, &answer, position, ANSWER_NOW, run->out);
}

struct run_end participant_on_prepare(struct run *run) {
    CHECK(run->txn == NULL);
    const struct prepare *prepare = &run->message->prepare;
    struct writer_id id = {prepare->incarnation, prepare->txn_number};
    uint64_t timestamp;
    struct shard_txn *txn = run->txn = participant_find(run->shard, id);
    if (txn == NULL) {
        enum status status = txn_absent_status(run->shard, id, &timestamp);
        answer_prepared(run, status, timestamp);
        return run_done();
    }
    if (txn->suspended != NULL && txn->machine.state == TXN_ACTIVE)
        return (struct run_end){RUN_WAIT_TRANSACTION, txn->slot};
    if (txn->machine.state == TXN_PREPARED) { /* a repeated PREPARE */
        answer_prepared(run, STATUS_OK, txn->timestamp);
        return run_done();
    }
    if (txn->machine.state != TXN_ACTIVE || txn->request_count != prepare->request_count ||
        prepare->participants.size % 2 != 0 || prepare->branch.size > BRANCH_NAME_BYTES_MAX ||
        prepare->branch_owner.size > BRANCH_OWNER_BYTES_MAX) {
        answer_prepared(run, STATUS_WRONG_ORDER, 0);
        return run_done();
    }
    txn->reply = run->message->header;
    txn->reply_kind = MESSAGE_PREPARED;
    txn->is_for_prepare = true;
    if (run_waits(run) != NULL) txn->waits = *run_waits(run);
    txn->first_shard = prepare->first_shard;
    if (prepare->is_lazy) txn->laziness = LAZINESS_ALLOWED;
    txn->has_partner = prepare->is_lazy == PREPARE_LAZY_PAIRED;
    txn_keep_annotation(txn, prepare->annotation);
    if (prepare->participants.size > 0)
        txn->other_shard_count = (uint16_t)(prepare->participants.size / sizeof(uint16_t) - 1);
    if (prepare->first_shard == run->shard->id)
        txn->participant_list = arena_copy(&txn->transaction_arena, prepare->participants);
    txn->branch = arena_copy(&txn->transaction_arena, prepare->branch);
    if (transaction_is_branch(txn))
        txn->branch_owner = arena_copy(&txn->transaction_arena, prepare->branch_owner);
    txn_log_with_floor(run->shard, txn, run->out);
    return run_done();
}

void participant_complete(struct shard *shard, struct shard_txn *txn, uint64_t timestamp,
                          struct effects *out) {
    CHECK(txn->machine.state == TXN_PREPARED);
    /* The commit timestamp is the largest that any participant proposed, so it is never below this
     * shard's (T3). */
    CHECK(timestamp == 0 || timestamp >= txn->timestamp);
    lazy_commit_forget(txn);
    struct record record = {.kind = RECORD_COMPLETE};
    record.complete = (struct record_complete){txn->id.incarnation, txn->id.txn_number, timestamp};
    replica_append(shard, &record, out);
    times_raise_max_logged(&shard->times, timestamp);
    if (transaction_is_branch(txn)) durable_sync_early(shard); /* XA COMMIT waits for the sync. */
    if (timestamp != 0 && branch_is_decided_here(shard, txn)) durable_hold_decision(shard);
    txn->timestamp = timestamp;
    deadline_disarm(&shard->participants->finish_deadlines, &txn->finish_deadline);
    orphan_resolver_forget(shard, txn);
    machine_move(&txn->machine, TXN_COMPLETING);
    shard_wait_for_log(shard, &txn->waiter, WAITER_COMPLETE);
    txn_time_wait(shard, txn);
}

struct run_end participant_on_complete(struct run *run) {
    CHECK(run->txn == NULL);
    const struct complete *complete = &run->message->complete;
    struct writer_id id = {complete->incarnation, complete->txn_number};
    struct shard_txn *txn = run->txn = participant_find(run->shard, id);
    uint64_t timestamp;
    if (txn == NULL) {
        (void)txn_absent_status(run->shard, id, &timestamp);
        /* Usually it has ended here. But a late WRITE could still start and prepare it (X24). */
        const enum status status =
            complete->timestamp == 0 ? txn_end_unknown(run->shard, id) : STATUS_OK;
        if (status == STATUS_OK)
            participant_answer_ended(run, id, timestamp, run->shard->log.applied);
        else if (run->message->header.request_id != 0)
            participant_answer_done(run, id, status, 0);
        return run_done();
    }
    bool is_prepared = txn->machine.state == TXN_PREPARED;
    if (txn->machine.state != TXN_COMPLETING && !is_prepared) {
        participant_answer_done(run, id, STATUS_WRONG_ORDER, 0);
        return run_done();
    }
    bool is_too_low = complete->timestamp != 0 && complete->timestamp < txn->timestamp;
    if (is_prepared && (is_too_low || complete->timestamp > TIMESTAMP_MAX)) {
        participant_answer_done(run, id, STATUS_INVALID, 0);
        return run_done();
    }
    if (run->message->header.request_id != 0) {
        /* Several SQL daemons may complete an XA branch at once. The earlier one gets BUSY and
         * retries. */
        txn_reply(run->shard, txn, STATUS_BUSY, run->out);
        txn->reply = run->message->header;
        txn->reply_kind = MESSAGE_DONE;
    }
    if (is_prepared && !lazy_commit_delay_outcome(run->shard, txn, complete->timestamp))
        participant_complete(run->shard, txn, complete->timestamp, run->out);
    return run_done();
}

/* ---- confirmed records ---- */

static void on_commit_confirmed(struct shard *shard, struct shard_txn *txn, struct effects *out) {
    CHECK(txn->machine.state == TXN_COMMITTING && txn->timestamp > 0);
    uint64_t position = txn->waiter.position;
    /* Raise the max commit timestamp before the locks are released, so that the next writer of
     * these rows cannot commit with a lower timestamp (PARTICIPANT-END-1). */
    times_raise_max_commit(&shard->times, txn->timestamp);
    if (PLANTED(RAISE_TO_COMMIT)) times_raise_max_read(&shard->times, txn->timestamp);
    writer_decide_commit(shard->writers, txn->slot, txn->timestamp, position);
    txn_note_outcome(shard, txn, OUTCOME_KIND_COMMITTED, txn->timestamp);
    txn_reply(shard, txn, STATUS_OK, out);
    shard->participants->commit_count++;
    chain_free(chain_of(shard->chains, position));
    struct writer_id id = txn->id;
    txn_stamp_begin(shard, txn);
    orphan_resolver_on_outcome(shard, id, out);
}

static void on_prepare_confirmed(struct shard *shard, struct shard_txn *txn, struct effects *out) {
    CHECK(txn->machine.state == TXN_PREPARING && txn->prepare_record.size > 0);
    machine_move(&txn->machine, TXN_PREPARED);
    txn->chain = chain_claim(shard->chains, txn->waiter.position, txn);
    txn->prepared_us = shard->store->now_us;
    txn_reply(shard, txn, STATUS_OK, out);
    participant_finish_by(shard, txn, txn->prepared_us + ORPHAN_RESOLVER_ORPHAN_US);
    orphan_resolver_on_prepared(shard, txn, out);
}

static void on_complete_confirmed(struct shard *shard, struct shard_txn *txn, struct effects *out) {
    CHECK(txn->machine.state == TXN_COMPLETING && txn->slot != WRITER_NONE);
    uint64_t position = txn->waiter.position;
    if (txn->timestamp != 0) {
        times_raise_max_commit(&shard->times, txn->timestamp);
        writer_decide_commit(shard->writers, txn->slot, txn->timestamp, position);
        shard->participants->commit_count++;
    } else {
        writer_decide_abort(shard->writers, txn->slot);
        shard->participants->abort_count++;
    }
    txn_note_outcome(shard, txn,
                     txn->timestamp != 0 ? OUTCOME_KIND_COMMITTED : OUTCOME_KIND_ABORTED,
                     txn->timestamp);
    txn_reply(shard, txn, STATUS_OK, out);
    if (branch_is_decided_here(shard, txn)) orphan_resolver_announce(shard, txn, out);
    struct writer_id id = txn->id;
    txn_stamp_begin(shard, txn);
    orphan_resolver_on_outcome(shard, id, out);
}

void participant_on_confirmed(struct shard *shard, struct log_waiter *waiter, struct effects *out) {
    struct shard_txn *txn = CONTAINER_OF(waiter, struct shard_txn, waiter);
    CHECK(!list_holds(&waiter->link));
    /* The time since the local write was a wait for the backups, also if it has ended because the
     * last of them was removed. */
    const bool has_waited = waiter->had_backups || !replica_is_alone(shard);
    if (waiter->kept_us != 0)
        wait_clock_switch(&txn->waits, has_waited ? LISTED_WAIT_BACKUP : LISTED_WAIT_NONE,
                          waiter->kept_us);
    switch (waiter->kind) {
    case WAITER_COMMIT: on_commit_confirmed(shard, txn, out); return;
    case WAITER_PREPARE: on_prepare_confirmed(shard, txn, out); return;
    case WAITER_COMPLETE: on_complete_confirmed(shard, txn, out); return;
    case WAITER_ABORT_MARKER:
    case WAITER_SCHEMA:
    case WAITER_TERM:
    case WAITER_COUNTER:
    case WAITER_SEQUENCE: break;
    }
    UNREACHABLE();
}
