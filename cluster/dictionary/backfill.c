/* backfill.c: the chunked scan of a backfill, with its handling of locks and its pacing.
 *
 * This is the backfill of F1's online schema change (Rae et al., "Online, Asynchronous Schema
 * Change in F1", PVLDB 2013). It lists a segment of primary keys without locks, and then works
 * through it in chunks. A chunk is one transaction. It takes shared locks on its rows, so that they
 * cannot change meanwhile, and inserts the derived rows that no writer has inserted yet. Rows are
 * distributed by hash, so all shards work on each chunk in parallel.
 *
 *   (BACKFILL-1) A chunk never waits for a running transaction while it holds a lock, so it is
 *       never part of a deadlock. It skips locked rows, and the first of them then gets a chunk of
 *       its own, which waits. If a chunk meets a lock in the target, it rolls back and tries again
 *       with half its rows.
 *   (BACKFILL-2) Every row of the target is derived from a current row. An equal row is therefore
 *       the work of a writer or of an earlier attempt, and a row with the same key but other bytes
 *       proves a duplicate.
 *   (BACKFILL-3) A backfill is long work (base/scheduler.h), but clients that write the rows of a
 *       chunk wait for its locks. The backfill therefore halves its chunks after a slow one, and
 *       otherwise enlarges them step by step. The commit is not measured, because its time is that
 *       of the disk.
 *   (BACKFILL-4) After several chunks in a row have found none of their derived rows in the target,
 *       the next ones insert without looking. A refusal then proves nothing, so the chunk is rolled
 *       back and repeated with the lookup.
 *   (BACKFILL-5) A chunk of given rows ends only when it has locked all their keys in the target.
 *       An earlier attempt with an unknown outcome has then ended too.
 */
#include "cluster/dictionary/backfill.h"

#include "base/backoff.h"
#include "base/grow.h"
#include "base/hash.h"
#include "base/planted.h"
#include "cluster/bulk.h"
#include "cluster/cluster_private.h"
#include "cluster/statistics.h"
#include "cluster/transaction.h"
#include "cluster/txn_options.h"
#include "cluster/write.h"
#include "row/table/partition.h"

#define SEGMENT_KEYS_MAX  32768u
#define SEGMENT_BYTES_MAX (2 * MIB)
#define CHUNK_ROWS_MIN    128u
#define CHUNK_ROWS_MAX    2048u
#define CHUNK_BYTES_MAX   MIB
/* The size limit for a table with FULLTEXT or multi-valued indexes. Each word or array element is
 * an index entry, and a shard applies a request without yielding. */
#define CHUNK_LISTS_BYTES_MAX (128 * KIB)
#define CHUNK_TARGET_US       10000u
#define FRESH_CHUNKS_MIN      3 /* BACKFILL-4 */
#define YIELD_ROWS            64
/* A step waits this long for a row lock. It then starts again, so that its owner can move on to a
 * newer dictionary version. */
#define LOCK_WAIT_MS 1000
#define RETRY_US_MIN 1000
#define RETRY_US_MAX 64000
/* This many lost snapshots give a step a new time limit. */
#define LOST_SNAPSHOTS_MAX 16
/* A bulk load costs a flush in each shard, and leaves its rows cold. */
#define LOAD_ROWS_MIN 32768u
/* A batch of a bulk load is divided among the shards without yielding. */
#define LOAD_BATCH_ROWS  512u
#define LOAD_BATCH_BYTES (128 * KIB)

/* ---- steps ---- */

static enum status backfill_pause(const struct backfill *backfill, enum wait_reason reason,
                                  uint64_t pause_us) {
    return cluster_wait_change(backfill->cluster, backfill->waiter, reason,
                               backfill->cluster->now_us + pause_us);
}

/* Lets other fibers run after every few rows. */
static enum status backfill_yield(const struct backfill *backfill, uint32_t row_count) {
    if (row_count % YIELD_ROWS != 0) return STATUS_OK;
    return waiter_wait(backfill->waiter, WAIT_YIELD) == WAIT_WOKEN ? STATUS_OK : STATUS_CANCELLED;
}

static enum status step_try(struct backfill *backfill, backfill_work *work, void *context) {
    waiter_make_long(backfill->waiter);
    backfill->is_committed = false;
    enum status status = backfill->methods->begin_step(backfill);
    if (status == STATUS_OK) {
        const struct txn_options options = {.isolation = ISOLATION_REPEATABLE_READ,
                                            .awaits_sync = true,
                                            .lock_wait_ms = LOCK_WAIT_MS,
                                            .fault_out = backfill->fault,
                                            .session_floor = backfill->floor};
        backfill->txn = txn_open(backfill->cluster, backfill->waiter, &options);
        txn_set_expired(backfill->txn, EXPIRED_SHOWN);
        txn_begin_statement(backfill->txn);
        status = work(backfill, context);
        if (backfill->txn != NULL) txn_rollback(backfill->txn, &backfill->floor);
        backfill->txn = NULL;
    }
    backfill->methods->end_step(backfill);
    return status;
}

/* An unknown outcome is safe to repeat, because a chunk skips the rows that exist (BACKFILL-2). */
static bool is_repeated(enum status status) {
    return status == STATUS_LOCK_NOWAIT || status == STATUS_LOCK_TIMEOUT ||
           status == STATUS_DEADLOCK || status == STATUS_ABORTED ||
           status == STATUS_UNKNOWN_OUTCOME || status == STATUS_SNAPSHOT_ENDED ||
           status == STATUS_OLD_SNAPSHOT;
}

enum status backfill_forbid_repeat(enum status status) {
    return is_repeated(status) ? STATUS_OLD_SCHEMA : status;
}

enum status backfill_step(struct backfill *backfill, backfill_work *work, void *context) {
    const uint64_t wait_us = (uint64_t)backfill->wait_s * 1000000;
    uint64_t until_us = backfill->cluster->now_us + wait_us;
    for (uint32_t retry = 0;; retry++) {
        enum status status = step_try(backfill, work, context);
        if (!is_repeated(status)) return status;
        /* A step that reads a whole table may have worked for hours, which was no lock wait. */
        if (status == STATUS_SNAPSHOT_ENDED && retry < LOST_SNAPSHOTS_MAX)
            until_us = backfill->cluster->now_us + wait_us;
        if (backfill->wait_s != 0 && backfill->cluster->now_us >= until_us)
            return STATUS_LOCK_TIMEOUT;
        status =
            backfill_pause(backfill, WAIT_RETRY, backoff_at(retry, RETRY_US_MIN, RETRY_US_MAX));
        if (status != STATUS_OK) return status;
    }
}

/* ---- scans ---- */

struct backfill_cursor {
    struct backfill *backfill;
    struct backfill_scan *wanted;
    struct txn *txn;
    struct partition_set partition;
    struct scan *scan; /* That of the current partition, or NULL. */
    struct scan_batch batch;
    uint32_t taken_count;
};

struct backfill_cursor *backfill_cursor_open(struct backfill *backfill, struct backfill_scan *scan,
                                             struct txn *txn) {
    struct backfill_cursor *cursor = arena_new(backfill->arena, struct backfill_cursor);
    *cursor = (struct backfill_cursor){backfill, scan, txn,
                                       .partition = {.places = &scan->partition, .count = 1}};
    return cursor;
}

void backfill_cursor_close(struct backfill_cursor *cursor) {
    if (cursor->scan != NULL) scan_close(cursor->scan);
    cursor->scan = NULL;
}

static enum status cursor_open_partition(struct backfill_cursor *cursor) {
    const struct backfill *backfill = cursor->backfill;
    const struct backfill_scan *wanted = cursor->wanted;
    const uint8_t lower = wanted->after.size == 0 ? RANGE_LOWER_NONE : RANGE_LOWER_OPEN;
    struct buffer range = buffer_of(backfill->arena);
    scan_add_range(&range,
                   &(struct pack_range){.flags = lower | RANGE_UPPER_NONE, .lower = wanted->after});
    const struct scan_spec spec = {
        .table = wanted->table,
        .position_kind = POSITION_RANGES,
        .positions = buffer_slice(&range),
        .position_count = 1,
        .partitions = wanted->table->partitions == NULL ? NULL : &cursor->partition,
        .flags = READ_ONCE,
        .order = SCAN_INDEX_ORDER,
        .reads_ahead = wanted->reads_all,
        .takes_stubs = !wanted->needs_values};
    const enum status status = scan_open(cursor->txn, &spec, backfill->arena, &cursor->scan);
    if (status != STATUS_OK) cursor->scan = NULL;
    return status;
}

static enum status cursor_fetch(struct backfill_cursor *cursor) {
    struct backfill_scan *wanted = cursor->wanted;
    const struct table *table = wanted->table;
    const uint32_t count = table->partitions == NULL ? 1 : table->definition->partitioning->count;
    cursor->taken_count = cursor->batch.count = 0;
    for (; wanted->partition < count; wanted->partition++) {
        enum status status = cursor->scan == NULL ? cursor_open_partition(cursor) : STATUS_OK;
        if (status == STATUS_OK) status = scan_next(cursor->scan, &cursor->batch);
        if (status != STATUS_END) return status;
        backfill_cursor_close(cursor);
        wanted->after = SLICE_EMPTY;
    }
    return STATUS_END;
}

enum status backfill_cursor_next(struct backfill_cursor *cursor, struct slice *row_out) {
    while (cursor->taken_count == cursor->batch.count) {
        const enum status status = cursor_fetch(cursor);
        if (status != STATUS_OK) return status;
    }
    *row_out = cursor->batch.rows[cursor->taken_count++].bytes;
    return backfill_yield(cursor->backfill, cursor->taken_count);
}

enum status backfill_scan_run(struct backfill *backfill, struct backfill_scan *scan) {
    struct backfill_cursor *cursor = backfill_cursor_open(backfill, scan, backfill->txn);
    enum status status = STATUS_OK;
    struct slice row;
    while (status == STATUS_OK && (status = backfill_cursor_next(cursor, &row)) == STATUS_OK)
        status = scan->visit(scan->context, row);
    backfill_cursor_close(cursor);
    return status == STATUS_END ? STATUS_OK : status;
}

/* ---- one chunk ---- */

struct chunk {
    enum backfill_action action;
    struct backfill_key *keys; /* They belong to one partition. */
    uint32_t key_count;
    uint32_t *locked; /* The positions in `keys` of the rows that the chunk has locked and read. */
    uint32_t locked_count;
    struct row_write *writes; /* Their derived rows. */
    uint32_t write_count;
    size_t bytes;
    bool is_full;        /* The chunk has reached its size limit before its last row. */
    uint64_t elapsed_us; /* The time until the commit began. */
};

static size_t chunk_bytes_max(const struct table_definition *target) {
    for (uint32_t i = 1; i < target->index_count; i++)
        if (index_has_key_list(&target->indexes[i])) return CHUNK_LISTS_BYTES_MAX;
    return CHUNK_BYTES_MAX;
}

/* Computes the derived rows of the locked rows in `batch`, as far as the chunk has room. */
static enum status chunk_add(struct backfill *backfill, struct chunk *chunk,
                             const struct scan_batch *batch) {
    const size_t bytes_max = chunk_bytes_max(backfill->target->definition);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < batch->count && !chunk->is_full && status == STATUS_OK; i++) {
        const struct scan_row *row = &batch->rows[i];
        const uint32_t row_number = chunk->keys[row->ordinal].row_number;
        struct row_write write = {.kind = ROW_INSERT};
        status = backfill->methods->derive(backfill, row->bytes, row_number, &write.row);
        if (status != STATUS_OK) return status;
        chunk->locked[chunk->locked_count++] = row->ordinal;
        if (write.row.size > 0) chunk->writes[chunk->write_count++] = write;
        chunk->bytes += MAX(row->bytes.size, write.row.size);
        chunk->is_full = chunk->bytes >= bytes_max;
        status = backfill_yield(backfill, chunk->locked_count);
    }
    return status;
}

static enum status chunk_lock_rows(struct backfill *backfill, struct chunk *chunk,
                                   enum wait_policy wait_policy) {
    const bool derives = chunk->action == BACKFILL_FROM_SOURCE;
    const struct partition_set partition = {.places = &chunk->keys[0].partition, .count = 1};
    struct buffer points = buffer_of(backfill->arena);
    for (uint32_t i = 0; i < chunk->key_count; i++) scan_add_point(&points, chunk->keys[i].key);
    const struct scan_spec spec = {.table = backfill->source,
                                   .position_kind = POSITION_POINTS,
                                   .positions = buffer_slice(&points),
                                   .position_count = chunk->key_count,
                                   .partitions =
                                       backfill->source->partitions == NULL ? NULL : &partition,
                                   .lock_mode = LOCK_SHARED,
                                   .wait_policy = wait_policy,
                                   .takes_stubs = !derives || !backfill->needs_values};
    struct scan *scan;
    struct scan_batch batch;
    enum status status = scan_open(backfill->txn, &spec, backfill->arena, &scan);
    if (status != STATUS_OK) return status;
    while (status == STATUS_OK && !chunk->is_full &&
           (status = scan_next(scan, &batch)) == STATUS_OK)
        if (derives) status = chunk_add(backfill, chunk, &batch);
    scan_close(scan);
    return status == STATUS_END ? STATUS_OK : status;
}

static void chunk_take_given(struct chunk *chunk) {
    for (uint32_t i = 0; i < chunk->key_count && !chunk->is_full; i++) {
        const struct slice row = chunk->keys[i].derived;
        chunk->locked[chunk->locked_count++] = i;
        chunk->writes[chunk->write_count++] = (struct row_write){.kind = ROW_INSERT, .row = row};
        chunk->bytes += row.size;
        chunk->is_full = chunk->bytes >= CHUNK_BYTES_MAX;
    }
}

/* Notes which derived rows the target has already (BACKFILL-2). A given row may be outdated, so
 * another row with its key proves no duplicate. */
static enum status chunk_compare(struct backfill *backfill, const struct chunk *chunk,
                                 const struct scan_batch *batch, uint8_t *is_there) {
    for (uint32_t i = 0; i < batch->count; i++) {
        const struct slice derived = chunk->writes[batch->rows[i].ordinal].row;
        const bool is_equal = slice_equal(batch->rows[i].bytes, derived);
        if (!is_equal && chunk->action == BACKFILL_FROM_SOURCE)
            return backfill->methods->report_duplicate(backfill, derived);
        is_there[batch->rows[i].ordinal] = is_equal || chunk->action == BACKFILL_INSERT_GIVEN;
    }
    return STATUS_OK;
}

static enum status chunk_find_existing(struct backfill *backfill, const struct chunk *chunk,
                                       uint8_t *is_there) {
    struct buffer points = buffer_of(backfill->arena), key = buffer_of(backfill->arena);
    for (uint32_t i = 0; i < chunk->write_count; i++) {
        key.size = 0;
        key_of_row(backfill->target->index_keys[0], chunk->writes[i].row, &key);
        scan_add_point(&points, buffer_slice(&key));
    }
    const struct scan_spec spec = {.table = backfill->target,
                                   .position_kind = POSITION_POINTS,
                                   .positions = buffer_slice(&points),
                                   .position_count = chunk->write_count,
                                   .lock_mode = LOCK_SHARED,
                                   .wait_policy = WAIT_NOWAIT};
    struct scan *scan;
    struct scan_batch batch;
    enum status status = scan_open(backfill->txn, &spec, backfill->arena, &scan);
    if (status != STATUS_OK) return status;
    while (status == STATUS_OK && (status = scan_next(scan, &batch)) == STATUS_OK)
        status = chunk_compare(backfill, chunk, &batch, is_there);
    scan_close(scan);
    return status == STATUS_END ? STATUS_OK : status;
}

bool backfill_is_optimistic(const struct backfill *backfill) {
    return backfill->fresh_chunk_count >= FRESH_CHUNKS_MIN;
}

static enum status chunk_write(struct backfill *backfill, const struct chunk *chunk,
                               const struct write_spec *spec) {
    if (chunk->action == BACKFILL_FROM_SOURCE) return backfill->methods->insert(backfill, spec);
    const enum status status = txn_write(backfill->txn, spec, backfill->arena);
    return status == STATUS_DUPLICATE ? STATUS_LOCK_NOWAIT : status;
}

static enum status chunk_insert_all(struct backfill *backfill, const struct chunk *chunk) {
    const struct write_spec spec = {
        .table = backfill->target, .writes = chunk->writes, .count = chunk->write_count};
    enum status status = chunk_write(backfill, chunk, &spec);
    if (status != STATUS_DUPLICATE && status != STATUS_LOCK_NOWAIT) return status;
    if (PLANTED(TRUST_REFUSAL))
        return backfill->methods->report_duplicate(backfill, chunk->writes[0].row);
    backfill->fresh_chunk_count = 0;
    return STATUS_ABORTED;
}

static enum status chunk_insert_missing(struct backfill *backfill, const struct chunk *chunk) {
    if (chunk->write_count == 0) return STATUS_OK;
    if (backfill_is_optimistic(backfill)) return chunk_insert_all(backfill, chunk);
    uint8_t *is_there = arena_alloc_zeroed(backfill->arena, chunk->write_count);
    enum status status = chunk_find_existing(backfill, chunk, is_there);
    if (status != STATUS_OK) return status;
    struct write_spec spec = {.table = backfill->target, .writes = chunk->writes};
    for (uint32_t i = 0; i < chunk->write_count; i++)
        if (!is_there[i]) chunk->writes[spec.count++] = chunk->writes[i];
    status = chunk_write(backfill, chunk, &spec);
    const bool is_fresh = status == STATUS_OK && spec.count == chunk->write_count;
    backfill->fresh_chunk_count = is_fresh ? backfill->fresh_chunk_count + 1 : 0;
    return status;
}

static enum status chunk_delete_equal(struct backfill *backfill, const struct chunk *chunk) {
    uint8_t *is_there = arena_alloc_zeroed(backfill->arena, chunk->write_count);
    const enum status status = chunk_find_existing(backfill, chunk, is_there);
    if (status != STATUS_OK) return status;
    struct write_spec spec = {.table = backfill->target, .writes = chunk->writes};
    for (uint32_t i = 0; i < chunk->write_count; i++)
        if (is_there[i])
            chunk->writes[spec.count++] =
                (struct row_write){.kind = ROW_DELETE, .old_row = chunk->keys[i].derived};
    return chunk_write(backfill, chunk, &spec);
}

static void chunk_add_deletes(struct backfill *backfill, struct chunk *chunk,
                              const struct scan_batch *batch) {
    const size_t bytes_max = chunk_bytes_max(backfill->target->definition);
    for (uint32_t i = 0; i < batch->count && !chunk->is_full; i++) {
        const struct slice row = arena_copy(backfill->arena, batch->rows[i].bytes);
        chunk->locked[chunk->locked_count++] = batch->rows[i].ordinal;
        chunk->writes[chunk->write_count++] =
            (struct row_write){.kind = ROW_DELETE, .old_row = row};
        chunk->bytes += row.size;
        chunk->is_full = chunk->bytes >= bytes_max || chunk->write_count == chunk->key_count;
    }
}

static enum status chunk_delete_keys(struct backfill *backfill, struct chunk *chunk) {
    struct buffer points = buffer_of(backfill->arena);
    for (uint32_t i = 0; i < chunk->key_count; i++) scan_add_point(&points, chunk->keys[i].derived);
    const struct scan_spec spec = {.table = backfill->target,
                                   .position_kind = POSITION_POINTS,
                                   .positions = buffer_slice(&points),
                                   .position_count = chunk->key_count,
                                   .lock_mode = LOCK_EXCLUSIVE,
                                   .wait_policy = WAIT_NOWAIT,
                                   .takes_stubs = true};
    struct scan *scan;
    struct scan_batch batch;
    enum status status = scan_open(backfill->txn, &spec, backfill->arena, &scan);
    if (status != STATUS_OK) return status;
    while (!chunk->is_full && (status = scan_next(scan, &batch)) == STATUS_OK)
        chunk_add_deletes(backfill, chunk, &batch);
    scan_close(scan);
    if (status != STATUS_OK && status != STATUS_END) return status;
    const struct write_spec deletes = {
        .table = backfill->target, .writes = chunk->writes, .count = chunk->write_count};
    return chunk_write(backfill, chunk, &deletes);
}

/* Locks the chunk's rows in the source, if its action needs them. Only the first lock of a chunk
 * may be waited for (BACKFILL-1). */
static enum status chunk_begin(struct backfill *backfill, struct chunk *chunk) {
    /* Many rows of such a list may be deleted, which SKIP LOCKED cannot tell from locked. */
    const bool needs_all = chunk->action == BACKFILL_DELETE_KEY;
    if (needs_all ? chunk->key_count == 1 : chunk->keys[0].state == BACKFILL_SKIPPED) {
        const enum status status = chunk_lock_rows(backfill, chunk, WAIT_TIMEOUT);
        txn_begin_attempt(backfill->txn);
        return status;
    }
    txn_begin_attempt(backfill->txn);
    if (needs_all || chunk->action == BACKFILL_FROM_SOURCE)
        return chunk_lock_rows(backfill, chunk, needs_all ? WAIT_NOWAIT : WAIT_SKIP_LOCKED);
    chunk_take_given(chunk);
    return STATUS_OK;
}

static enum status chunk_change_target(struct backfill *backfill, struct chunk *chunk) {
    switch (chunk->action) {
    case BACKFILL_FROM_SOURCE:
    case BACKFILL_INSERT_GIVEN: return chunk_insert_missing(backfill, chunk);
    case BACKFILL_DELETE_GIVEN: return chunk_delete_equal(backfill, chunk);
    case BACKFILL_DELETE_KEY: return chunk_delete_keys(backfill, chunk);
    }
    UNREACHABLE();
}

/* Sets the states of the keys after the commit. A key without a row was either locked or deleted,
 * which only a read that waits can tell. */
static void chunk_note_done(struct chunk *chunk) {
    const bool skips = chunk->action == BACKFILL_FROM_SOURCE;
    for (uint32_t i = 0; i < chunk->key_count && !chunk->is_full; i++)
        chunk->keys[i].state =
            skips && chunk->keys[i].state == BACKFILL_UNTRIED ? BACKFILL_SKIPPED : BACKFILL_DONE;
    for (uint32_t i = 0; i < chunk->locked_count; i++)
        chunk->keys[chunk->locked[i]].state = BACKFILL_DONE;
}

static enum status chunk_work(struct backfill *backfill, void *context) {
    struct chunk *chunk = context;
    const uint64_t since_us = backfill->cluster->now_us;
    const uint32_t count = chunk->key_count;
    *chunk = (struct chunk){.action = chunk->action,
                            .keys = chunk->keys,
                            .key_count = count,
                            .locked = arena_array(backfill->arena, uint32_t, count),
                            .writes = arena_array(backfill->arena, struct row_write, count)};
    enum status status = chunk_begin(backfill, chunk);
    if (status == STATUS_OK) status = chunk_change_target(backfill, chunk);
    if (status == STATUS_LOCK_NOWAIT) chunk->key_count = MAX(count / 2, 1u);
    if (status != STATUS_OK) return status;
    txn_end_attempt(backfill->txn);
    chunk->elapsed_us = backfill->cluster->now_us - since_us;
    status = txn_commit(backfill->txn, &backfill->floor);
    backfill->txn = NULL;
    backfill->is_committed = status == STATUS_OK;
    if (status == STATUS_OK) chunk_note_done(chunk);
    return status;
}

/* ---- a list of keys ---- */

void backfill_keys_add(struct backfill_keys *keys, const struct backfill_scan *scan,
                       struct slice row, uint32_t row_number) {
    struct buffer key = buffer_of(keys->arena);
    key_of_row(scan->table->index_keys[0], row, &key);
    keys->items =
        array_grow(keys->arena, keys->items, keys->count, &keys->capacity, sizeof *keys->items);
    keys->items[keys->count++] = (struct backfill_key){
        .key = buffer_slice(&key), .row_number = row_number, .partition = scan->partition};
    keys->bytes += key.size;
}

bool backfill_keys_are_full(const struct backfill *backfill, const struct backfill_keys *keys) {
    const uint32_t count_max = 4 * cluster_batch_rows(backfill->cluster, SEGMENT_KEYS_MAX);
    return keys->count >= MIN(count_max, SEGMENT_KEYS_MAX) || keys->bytes >= SEGMENT_BYTES_MAX;
}

/* Returns how many of the `count` keys the next chunk takes. A skipped row goes alone. */
static uint32_t chunk_key_count(const struct backfill *backfill, const struct backfill_key *keys,
                                uint32_t count) {
    uint32_t most = cluster_batch_rows(backfill->cluster, backfill->chunk_rows);
    uint32_t taken = 0;
    while (taken < MIN(count, most) && keys[taken].state == BACKFILL_UNTRIED &&
           keys[taken].partition == keys[0].partition)
        taken++;
    return MAX(taken, 1u);
}

/* Moves the chunk's unfinished keys to its end, and returns the number of the finished ones. */
static uint32_t chunk_drop_done(const struct chunk *chunk) {
    uint32_t kept_at = chunk->key_count;
    for (uint32_t i = chunk->key_count; i > 0; i--)
        if (chunk->keys[i - 1].state != BACKFILL_DONE) chunk->keys[--kept_at] = chunk->keys[i - 1];
    return kept_at;
}

/* Lets the skipped keys from `at` on share a chunk again, after a wait for one row has ended. One
 * transaction has probably locked them all, and a commit for each would be slow. */
static void keys_retry_skipped(struct backfill_keys *keys, uint32_t at) {
    for (; at < keys->count && keys->items[at].state == BACKFILL_SKIPPED; at++)
        keys->items[at].state = BACKFILL_UNTRIED;
}

/* Adapts the size of the chunks to the time that the last one took (BACKFILL-3). */
static void backfill_pace(struct backfill *backfill, uint64_t elapsed_us) {
    backfill->chunk_rows = elapsed_us <= CHUNK_TARGET_US
                               ? MIN(backfill->chunk_rows + CHUNK_ROWS_MIN / 2, CHUNK_ROWS_MAX)
                               : MAX(backfill->chunk_rows / 2, CHUNK_ROWS_MIN);
}

enum status backfill_keys_run(struct backfill *backfill, struct backfill_keys *keys) {
    enum status status = STATUS_OK;
    backfill->chunk_rows = MAX(backfill->chunk_rows, CHUNK_ROWS_MIN);
    for (uint32_t at = 0; at < keys->count && status == STATUS_OK;) {
        struct chunk chunk = {.action = keys->action, .keys = keys->items + at};
        chunk.key_count = chunk_key_count(backfill, chunk.keys, keys->count - at);
        const bool waits = chunk.keys[0].state == BACKFILL_SKIPPED;
        status = backfill_step(backfill, chunk_work, &chunk);
        uint32_t done_count = chunk_drop_done(&chunk);
        at += done_count;
        if (waits && chunk.locked_count > 0) keys_retry_skipped(keys, at);
        if (backfill->row_count != NULL) *backfill->row_count += done_count;
        /* The time of a single row may be a lock wait, which says nothing about the load. */
        if (status == STATUS_OK && chunk.key_count > 1) backfill_pace(backfill, chunk.elapsed_us);
    }
    return status;
}

/* ---- the whole table ---- */

/* The next keys of the source, listed at one snapshot. A row that is inserted later gets its
 * derived row from its writer. */
struct segment {
    struct backfill_key previous; /* The last key of the previous segment. */
    struct backfill_scan scan;
    struct backfill_keys keys;
    const struct backfill *backfill;
    bool is_last;
};

static enum status segment_add(void *context, struct slice row) {
    struct segment *segment = context;
    struct backfill_keys *keys = &segment->keys;
    if (backfill_keys_are_full(segment->backfill, keys)) return STATUS_BUSY;
    backfill_keys_add(keys, &segment->scan, row, segment->previous.row_number + keys->count + 1);
    return STATUS_OK;
}

static enum status segment_list(struct backfill *backfill, void *context) {
    struct segment *segment = context;
    const struct backfill_methods *methods = backfill->methods;
    enum status status = methods->check == NULL ? STATUS_OK : methods->check(backfill);
    if (status != STATUS_OK) return status;
    segment->scan = (struct backfill_scan){.table = backfill->source,
                                           .partition = segment->previous.partition,
                                           .after = segment->previous.key,
                                           .visit = segment_add,
                                           .context = segment};
    arena_reset(segment->keys.arena);
    segment->keys = (struct backfill_keys){.arena = segment->keys.arena};
    status = backfill_scan_run(backfill, &segment->scan);
    segment->is_last = status == STATUS_OK;
    return status == STATUS_BUSY && segment->keys.count > 0 ? STATUS_OK : status;
}

enum status backfill_table(struct backfill *backfill) {
    struct cluster *cluster = backfill->cluster;
    struct call_arena *keys = call_arena_take(cluster), *position = call_arena_take(cluster);
    struct segment segment = {.keys.arena = &keys->arena, .backfill = backfill};
    enum status status = STATUS_OK;
    while (status == STATUS_OK && !segment.is_last) {
        status = backfill_step(backfill, segment_list, &segment);
        if (status != STATUS_OK || segment.keys.count == 0) break;
        arena_reset(&position->arena);
        segment.previous = segment.keys.items[segment.keys.count - 1];
        segment.previous.key = arena_copy(&position->arena, segment.previous.key);
        status = backfill_keys_run(backfill, &segment.keys);
    }
    call_arena_give(cluster, keys);
    call_arena_give(cluster, position);
    return status;
}

/* ---- bulk loads ---- */

bool backfill_wants_load(struct cluster *cluster, struct waiter *waiter,
                         const struct table *source) {
    uint64_t row_count;
    return cluster_estimate_rows(cluster, waiter, source, &row_count) == STATUS_OK &&
           row_count > cluster_batch_rows(cluster, LOAD_ROWS_MIN);
}

/* Transactions either get around the other failures, or report them with the row at fault. */
static enum status load_outcome(enum status status) {
    const bool is_final =
        status == STATUS_OK || status == STATUS_CANCELLED || status == STATUS_DISK_FULL;
    return is_final ? status : STATUS_OLD_SCHEMA;
}

/* Returns END after the last batch. */
static enum status load_batch(struct backfill *backfill, struct bulk_load *load,
                              backfill_supply *supply, void *context, struct arena *arena) {
    const uint32_t count_max = cluster_batch_rows(backfill->cluster, LOAD_BATCH_ROWS);
    struct row_write *writes = arena_array(arena, struct row_write, count_max);
    enum status status = STATUS_OK;
    uint32_t count = 0;
    for (size_t bytes = 0; count < count_max && bytes < LOAD_BATCH_BYTES; count++) {
        writes[count] = (struct row_write){.kind = ROW_INSERT};
        status = supply(context, arena, &writes[count].row);
        if (status != STATUS_OK) break;
        bytes += writes[count].row.size;
    }
    if (status != STATUS_OK && status != STATUS_END) return backfill_forbid_repeat(status);
    if (backfill->row_count != NULL) *backfill->row_count += count;
    const enum status added = bulk_load_add(load, writes, count, arena);
    if (added != STATUS_OK) return load_outcome(added);
    return status == STATUS_OK ? backfill_yield(backfill, YIELD_ROWS) : status;
}

enum status backfill_load(struct backfill *backfill, backfill_supply *supply, void *context) {
    struct cluster *cluster = backfill->cluster;
    struct bulk_load *load =
        bulk_load_open(cluster, backfill->waiter, backfill->target, backfill->arena);
    if (load == NULL) return STATUS_OLD_SCHEMA;
    struct call_arena *batch = call_arena_take(cluster);
    enum status status;
    while ((status = load_batch(backfill, load, supply, context, &batch->arena)) == STATUS_OK)
        arena_reset(&batch->arena);
    call_arena_give(cluster, batch);
    if (status == STATUS_END) status = load_outcome(bulk_load_end(load));
    bulk_load_close(load);
    backfill->is_committed = status == STATUS_OK;
    return status;
}

/* A shard can lose the end of its log only between two terms. */
uint64_t backfill_loss_mark(const struct cluster *cluster) {
    const struct cluster_configuration *configuration = cluster->route.configuration;
    uint64_t mark = 0;
    if (configuration == NULL || configuration->durability == DURABILITY_SYNC) return 0;
    for (uint32_t i = 0; i < configuration->shard_count; i++)
        mark += hash_pair(configuration->shards[i].shard, configuration->shards[i].term);
    return mark;
}
