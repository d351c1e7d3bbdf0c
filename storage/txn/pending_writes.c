/* pending_writes.c: adds log records to the filter, and tests reads against it. pending_writes.h
 * has the design. */
#include "storage/txn/pending_writes.h"

#include "base/hash.h"
#include "base/planted.h"
#include "row/program/pushed_join.h"
#include "storage/replica/backup_replica.h"
#include "storage/txn/chain.h"
#include "storage/txn/participant.h"
#include "wire/bundle.h"
#include "wire/pack.h"

/* With 500 pending keys, one read in twenty is taken for touched. */
#define SLOT_COUNT 4096
#define SLOT_BYTES (SLOT_COUNT * sizeof(uint64_t))
/* One read adds about this much of the log. If that is not enough, it counts as touched. */
#define ADD_BYTES_MAX (256 * KIB)

void pending_writes_close(struct pending_writes *pending, struct chunk_source *source) {
    if (pending->slots != NULL) source->give(source, pending->slots, SLOT_BYTES);
}

/* ---- the filter ---- */

/* The empty key stands for the whole table. */
static uint64_t filter_hash(uint32_t table_id, struct slice key) {
    return hash_u64(table_id + (key.size == 0 ? 0 : hash_bytes(key)));
}

static void filter_add(struct pending_writes *pending, uint64_t hash, uint64_t position) {
    uint64_t *first = &pending->slots[hash % SLOT_COUNT];
    uint64_t *second = &pending->slots[(hash >> 32) % SLOT_COUNT];
    *first = MAX(*first, position);
    *second = MAX(*second, position);
}

static bool filter_has(const struct pending_writes *pending, uint64_t hash) {
    return MIN(pending->slots[hash % SLOT_COUNT], pending->slots[(hash >> 32) % SLOT_COUNT]) >
           pending->settled_position;
}

/* ---- records ---- */

static void add_ops(struct pending_writes *pending, struct slice packed, uint64_t position) {
    struct reader ops = reader_of(packed);
    for (struct record_op op; record_op_next(&ops, &op);) {
        if (op.kind != RECORD_OP_PUT && op.kind != RECORD_OP_DELETE) continue;
        filter_add(pending, filter_hash(op.table_id, op.key), position);
        filter_add(pending, filter_hash(op.table_id, SLICE_EMPTY), position);
    }
}

static void add_record(struct pending_writes *pending, struct slice bytes, uint64_t position) {
    struct record record;
    const bool is_decoded = bytes.size <= 2 * ADD_BYTES_MAX && /* A longer one takes too long. */
                            record_decode(bytes, &record) == STATUS_OK;
    switch (is_decoded ? record.kind : 0) {
    case RECORD_COMMIT: add_ops(pending, record.commit.ops, position); return;
    case RECORD_PREPARE: add_ops(pending, record.prepare.ops, position); return;
    case RECORD_PART: add_ops(pending, record.part.ops, position); return;
    case RECORD_COMPLETE: /* Its PREPARE is pending until this record is applied. */
    case RECORD_IMPORT:   /* Its rows are hidden until a MOVE record is applied. */
    case RECORD_ABORT_MARKER:
    case RECORD_LOW_WATERMARK:
    case RECORD_ENDED:
    case RECORD_PAST:
    case RECORD_COUNTER:
    case RECORD_SEQUENCE:
    case RECORD_NAMED_LOCK:
    case RECORD_BINLOG: return;
    default: pending->barrier_position = MAX(pending->barrier_position, position);
    }
}

/* Skips the applied records, which may have left the tail, except for the undecided ones. */
static void add_applied(struct pending_writes *pending, const struct shard *shard) {
    size_t bytes = 0;
    bool is_complete = true;
    LIST_EACH(link, &shard->participants->transactions) {
        const struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, link);
        if (txn_is_anonymous(txn) || txn->position <= pending->added_position) continue;
        bytes += txn->prepare_record.size;
        is_complete &= bytes <= ADD_BYTES_MAX;
        if (is_complete) add_record(pending, txn->prepare_record, txn->position);
    }
    LIST_EACH(link, &shard->chains->all) {
        is_complete &= CONTAINER_OF(link, struct chain, link)->last <= pending->added_position;
    }
    pending->added_position = shard->log.applied;
    if (!is_complete)
        pending->barrier_position = MAX(pending->barrier_position, shard->log.applied);
}

/* Returns whether the filter now has all pending records (PENDING-WRITES-2, PENDING-WRITES-3). */
static bool add_log(struct pending_writes *pending, struct shard *shard) {
    struct chunk_source *source = shard->store->options.source;
    const struct following *following = shard->following;
    if (following->term != shard->term || following->matched < shard->log.applied) return false;
    if (pending->slots == NULL) pending->slots = source->take(source, SLOT_BYTES);
    if (pending->term != shard->term) {
        *pending = (struct pending_writes){.slots = pending->slots, .term = shard->term};
        memset(pending->slots, 0, SLOT_BYTES);
    }
    if (pending->added_position < shard->log.applied) add_applied(pending, shard);
    if (PLANTED(IGNORE_STORED)) return true;
    for (size_t bytes = 0; pending->added_position < following->matched;) {
        if (bytes >= ADD_BYTES_MAX) return false;
        const struct slice record = log_tail_record(&shard->log.tail, ++pending->added_position);
        add_record(pending, record, pending->added_position);
        bytes += record.size;
    }
    return true;
}

uint64_t pending_writes_settled_position(struct pending_writes *pending,
                                         const struct shard *shard) {
    if (pending->applied_position == shard->log.applied) return pending->settled_position;
    uint64_t first = shard->log.applied + 1;
    LIST_EACH(link, &shard->participants->transactions) {
        const struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, link);
        if (!txn_is_anonymous(txn) && !PLANTED(IGNORE_PREPARED)) first = MIN(first, txn->position);
    }
    LIST_EACH(link, &shard->chains->all) {
        first = MIN(first, CONTAINER_OF(link, struct chain, link)->first);
    }
    pending->applied_position = shard->log.applied;
    pending->settled_position = MAX(first, (uint64_t)1) - 1;
    return pending->settled_position;
}

/* ---- reads ---- */

static bool joins_are_touched(const struct pending_writes *pending, const struct read *read,
                              struct arena *scratch) {
    struct pushed_joins joins;
    if (read->joins.size == 0) return false;
    if (pushed_joins_decode(read->joins, scratch, &joins) != STATUS_OK) return true;
    for (uint32_t i = 0; i < joins.count; i++)
        if (joins.items[i].hash_table.size == 0 &&
            filter_has(pending, filter_hash(joins.items[i].index.table_id, SLICE_EMPTY)))
            return true;
    return false;
}

static bool positions_are_touched(const struct pending_writes *pending, const struct read *read) {
    if (!filter_has(pending, filter_hash(read->table_id, SLICE_EMPTY))) return false;
    if (read->index_id != 0 || read->position_kind != POSITION_POINTS) return true;
    struct reader points = reader_of(read->positions);
    for (struct slice key; unpack_point(&points, &key);)
        if (filter_has(pending, filter_hash(read->table_id, key))) return true;
    return false;
}

bool pending_writes_touch(struct pending_writes *pending, struct shard *shard,
                          const struct message *message, struct arena *scratch) {
    if (!add_log(pending, shard)) return true;
    if (pending_writes_settled_position(pending, shard) < pending->barrier_position) return true;
    if (shard->log.reach > shard->log.applied) return true; /* STATE-LOG-3 */
    struct message each = *message;
    struct reader bundle = reader_of(message->read.bundle);
    do {
        if (positions_are_touched(pending, &each.read) ||
            joins_are_touched(pending, &each.read, scratch))
            return true;
    } while (bundle_unpack_read(&bundle, &each));
    return false;
}
