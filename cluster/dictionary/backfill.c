/* backfill.c: fills the index table of a new UNIQUE or GLOBAL index from the existing rows.
 *
 * This is the backfill step of F1's online schema change (Rae et al., "Online, Asynchronous Schema
 * Change in F1", PVLDB 2013). The index is write-only by now, so every SQL daemon maintains it for
 * new writes, and only the entries of older rows are missing (V3).
 *
 * Each transaction of the backfill reads a batch of rows in primary key order. It takes shared
 * locks, so that no row changes before its entry exists. It then locks the rows' keys in the index
 * table, which is the internal table that enforces uniqueness, and inserts the missing entries.
 *
 *   (BACKFILL-1) An existing entry for the same row is harmless, because a concurrent writer or an
 *       earlier attempt has inserted it. An entry for another row fails the backfill with
 *       DUPLICATE.
 *   (BACKFILL-2) After a lock conflict or a failover, the backfill continues after the last row of
 *       its last committed transaction.
 *   (BACKFILL-3) A batch never waits for a running transaction while it holds a lock, so it neither
 *       deadlocks with a client nor makes one wait for another. A batch that meets a lock is rolled
 *       back and halved. Only a batch of one row waits, and only for that row.
 *   (BACKFILL-4) A batch that takes longer than BATCH_TARGET_US has queued with the requests of
 *       clients, which are thus slow too. The backfill then halves its batches and pauses.
 *   (BACKFILL-5) One pass over the rows proves nothing. If two rows have the same key, the writer
 *       of the second may delete the entry of the first before the pass meets the second. Each
 *       entry belongs to a current row, so the index is complete exactly if a snapshot has as many
 *       entries as rows with a key. Otherwise the backfill makes another pass.
 */
#include "cluster/cluster_private.h"
#include "cluster/txn/txn.h"
#include "row/format/stub.h"

#define BATCH_ROWS_MAX 1024u
/* A batch of at most this many rows is not made smaller because it was slow (BACKFILL-4). */
#define BATCH_ROWS_SLOW_MIN 128u
#define BATCH_TARGET_US     10000u
#define PAUSE_US_MAX        50000u
/* The pause after a single row has found its index entry locked. */
#define CONFLICT_PAUSE_US 2000u
/* A batch waits this long for a row at a time, and then the backfill checks its own time limit. */
#define LOCK_WAIT_MS 1000
#define PASSES_MAX   16 /* BACKFILL-5 */

struct backfill {
    struct cluster *cluster;
    struct waiter *waiter;
    const struct backfill_options *options;
    const struct table *table;
    const struct index_table *index_table;
    uint32_t index;
    struct entry_table entry;
    struct call_arena *batch_call, *position_call;
    struct arena *batch_arena, *position_arena;
    struct slice position; /* The primary key of the last finished row, or empty at the start. */
    struct row_write writes[BATCH_ROWS_MAX];
    struct slice entry_keys[BATCH_ROWS_MAX];
    uint32_t count;
    uint32_t row_limit;   /* The size of the next batch. */
    uint64_t elapsed_us;  /* The time that the last batch took until its commit. */
    struct slice refused; /* The entry whose key another row has too. */
    uint32_t read_count;  /* The number of rows that the current batch has read. */
    uint64_t floor;       /* The session floor after the last transaction (T4). */
    uint64_t progress_us; /* When a transaction last succeeded. */
};

static void backfill_open(struct backfill *backfill, struct cluster *cluster, struct waiter *waiter,
                          const struct table *table, uint32_t index) {
    *backfill =
        (struct backfill){.cluster = cluster, .waiter = waiter, .table = table, .index = index};
    backfill->row_limit = BATCH_ROWS_SLOW_MIN;
    backfill->progress_us = cluster->now_us;
    backfill->index_table = &schema_table_of(table)->index_tables[index];
    entry_table_open(&backfill->entry, table, index);
    backfill->batch_call = call_arena_take(cluster);
    backfill->position_call = call_arena_take(cluster);
    backfill->batch_arena = &backfill->batch_call->arena;
    backfill->position_arena = &backfill->position_call->arena;
}

static void backfill_close(struct backfill *backfill) {
    call_arena_give(backfill->cluster, backfill->batch_call);
    call_arena_give(backfill->cluster, backfill->position_call);
}

/* Adds the row's index entry to the batch of writes. A key with a NULL has no entry. */
static void backfill_add(struct backfill *backfill, struct slice row) {
    struct buffer entry = buffer_of(backfill->batch_arena), key = buffer_of(backfill->batch_arena);
    if (key_row_has_null(backfill->table->index_keys[backfill->index], row)) return;
    stub_project(backfill->table->layout, row, backfill->index_table->base_columns,
                 backfill->index_table->layout, &entry);
    key_of_row(backfill->index_table->key, buffer_slice(&entry), &key);
    backfill->writes[backfill->count] =
        (struct row_write){.kind = ROW_INSERT, .row = buffer_slice(&entry)};
    backfill->entry_keys[backfill->count++] = buffer_slice(&key);
}

/* Locks and reads the next rows, and collects their index entries. Sets *last_out to the primary
 * key of the last row. Returns END if no rows are left. */
static enum status backfill_read(struct backfill *backfill, struct txn *txn,
                                 struct slice *last_out) {
    struct buffer range = buffer_of(backfill->batch_arena);
    bool is_first = backfill->position.size == 0;
    struct pack_range packed = {
        .flags = (uint8_t)(RANGE_UPPER_NONE | (is_first ? RANGE_LOWER_NONE : RANGE_LOWER_OPEN)),
        .lower = backfill->position};
    pack_range(&range, &packed);
    struct scan_spec spec = {.table = backfill->table,
                             .position_kind = POSITION_RANGES,
                             .positions = buffer_slice(&range),
                             .position_count = 1,
                             .lock_mode = LOCK_SHARED,
                             .wait_policy = backfill->row_limit == 1 ? WAIT_TIMEOUT : WAIT_NOWAIT,
                             .order = SCAN_INDEX_ORDER,
                             .row_limit = backfill->row_limit,
                             .takes_stubs = 1};
    struct scan *scan;
    struct scan_batch batch;
    uint32_t seen = 0;
    struct slice last = SLICE_EMPTY;
    backfill->count = 0;
    enum status status = scan_open(txn, &spec, backfill->batch_arena, &scan);
    if (status != STATUS_OK) return status;
    while ((status = scan_next(scan, &batch)) == STATUS_OK) {
        for (uint32_t i = 0; i < batch.count; i++, seen++)
            backfill_add(backfill, batch.rows[i].bytes);
        last = arena_copy(backfill->batch_arena, batch.rows[batch.count - 1].bytes);
    }
    scan_close(scan);
    if (status != STATUS_END) return status;
    backfill->read_count = seen;
    if (seen == 0) return STATUS_END;
    struct buffer key = buffer_of(backfill->batch_arena);
    key_of_row(backfill->table->index_keys[0], last, &key);
    *last_out = buffer_slice(&key);
    return STATUS_OK;
}

/* Locks the batch's keys in the internal table that enforces the unique index, and removes the
 * entries that exist already from the batch. Returns DUPLICATE if an existing entry belongs to
 * another row (BACKFILL-1). */
static enum status backfill_compare(struct backfill *backfill, struct txn *txn) {
    struct buffer points = buffer_of(backfill->batch_arena);
    for (uint32_t i = 0; i < backfill->count; i++) pack_point(&points, backfill->entry_keys[i]);
    struct scan_spec spec = {.table = &backfill->entry.schema_table.table,
                             .position_kind = POSITION_POINTS,
                             .positions = buffer_slice(&points),
                             .position_count = backfill->count,
                             .lock_mode = LOCK_EXCLUSIVE,
                             .wait_policy = WAIT_NOWAIT};
    bool *is_there = arena_array(backfill->batch_arena, bool, backfill->count);
    memset(is_there, 0, backfill->count * sizeof *is_there);
    struct scan *scan;
    struct scan_batch batch;
    enum status status = scan_open(txn, &spec, backfill->batch_arena, &scan);
    if (status != STATUS_OK) return status;
    while ((status = scan_next(scan, &batch)) == STATUS_OK)
        for (uint32_t i = 0; i < batch.count; i++) {
            uint32_t at = batch.rows[i].ordinal;
            if (at >= backfill->count) continue;
            is_there[at] = true;
            if (slice_equal(batch.rows[i].bytes, backfill->writes[at].row)) continue;
            backfill->refused = backfill->writes[at].row;
            scan_close(scan);
            return STATUS_DUPLICATE;
        }
    scan_close(scan);
    if (status != STATUS_END) return status;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < backfill->count; i++)
        if (!is_there[i]) backfill->writes[kept++] = backfill->writes[i];
    backfill->count = kept;
    return STATUS_OK;
}

static enum status backfill_try(struct backfill *backfill, struct txn *txn,
                                struct slice *last_out) {
    txn_begin_statement(txn);
    enum status status = backfill_read(backfill, txn, last_out);
    if (status != STATUS_OK) return status;
    txn_begin_statement(txn);
    if (backfill->count > 0) status = backfill_compare(backfill, txn);
    if (status != STATUS_OK) return status;
    txn_begin_statement(txn);
    struct write_spec spec = {.table = &backfill->entry.schema_table.table,
                              .writes = backfill->writes,
                              .count = backfill->count};
    txn_begin_attempt(txn); /* The writes of an attempt do not wait (BACKFILL-3). */
    status = txn_write(txn, &spec, backfill->batch_arena);
    txn_end_attempt(txn);
    if (status == STATUS_DUPLICATE) backfill->refused = txn_error(txn)->row;
    return status;
}

static struct txn *backfill_open_txn(struct backfill *backfill) {
    const struct txn_options options = {.isolation = ISOLATION_REPEATABLE_READ,
                                        .lock_wait_ms = LOCK_WAIT_MS,
                                        .session_floor = backfill->floor};
    arena_reset(backfill->batch_arena);
    struct txn *txn = txn_open(backfill->cluster, backfill->waiter, &options);
    txn_set_expired(txn, EXPIRED_SHOWN);
    return txn;
}

/* Backfills one batch of rows in a transaction of its own. Returns END when the table is done. */
static enum status backfill_batch(struct backfill *backfill) {
    struct txn *txn = backfill_open_txn(backfill);
    struct slice last = SLICE_EMPTY;
    const uint64_t since_us = backfill->cluster->now_us;
    enum status status = backfill_try(backfill, txn, &last);
    backfill->elapsed_us = backfill->cluster->now_us - since_us;
    if (status != STATUS_OK) {
        txn_rollback(txn, &backfill->floor);
        return status;
    }
    status = txn_commit(txn, &backfill->floor);
    if (status != STATUS_OK) return status;
    arena_reset(backfill->position_arena);
    backfill->position = arena_copy(backfill->position_arena, last);
    return STATUS_OK;
}

/* Returns whether the backfill continues after a batch with this status. An unknown outcome is safe
 * to repeat, because existing entries are skipped (BACKFILL-1, BACKFILL-2). */
static bool status_is_repeated(enum status status) {
    return status == STATUS_OK || status == STATUS_DEADLOCK || status == STATUS_ABORTED ||
           status == STATUS_UNKNOWN_OUTCOME || status == STATUS_LOCK_TIMEOUT ||
           status == STATUS_LOCK_NOWAIT || status == STATUS_SNAPSHOT_ENDED ||
           status == STATUS_OLD_SNAPSHOT;
}

/* Notes the `outcome` of a transaction, and returns whether all have failed for too long. */
static bool backfill_is_stuck(struct backfill *backfill, enum status outcome) {
    const uint64_t now_us = backfill->cluster->now_us;
    const uint64_t wait_us = (uint64_t)backfill->options->wait_s * 1000000;
    if (outcome == STATUS_OK) backfill->progress_us = now_us;
    return wait_us != 0 && now_us >= backfill->progress_us + wait_us;
}

/* Chooses the size of the next batch from the `outcome` of the last one, and pauses if that is due
 * (BACKFILL-3, BACKFILL-4). Returns CANCELLED if the statement is killed meanwhile. */
static enum status backfill_pace(struct backfill *backfill, enum status outcome) {
    const uint32_t limit = backfill->row_limit;
    uint64_t pause_us = 0;
    if (backfill_is_stuck(backfill, outcome)) return STATUS_TIMEOUT;
    if (outcome == STATUS_LOCK_NOWAIT) {
        backfill->row_limit = MAX(limit / 2, 1u);
        pause_us = limit == 1 ? CONFLICT_PAUSE_US : 0;
    } else if (outcome == STATUS_LOCK_TIMEOUT) {
        return STATUS_OK; /* The same row is awaited again. */
    } else if (limit < BATCH_ROWS_SLOW_MIN) {
        backfill->row_limit = 2 * limit;
    } else if (backfill->elapsed_us <= BATCH_TARGET_US) {
        backfill->row_limit = MIN(limit + BATCH_ROWS_SLOW_MIN / 2, BATCH_ROWS_MAX);
    } else {
        backfill->row_limit = MAX(limit / 2, BATCH_ROWS_SLOW_MIN);
        pause_us = MIN(backfill->elapsed_us - BATCH_TARGET_US, (uint64_t)PAUSE_US_MAX);
    }
    if (pause_us == 0) return STATUS_OK;
    return cluster_wait_change(backfill->cluster, backfill->waiter, WAIT_THROTTLE,
                               backfill->cluster->now_us + pause_us);
}

/* Prints the key of the refused entry, for the client's error message. */
static void backfill_describe(const struct backfill *backfill, struct ddl_duplicate *out) {
    const struct table_definition *definition = backfill->table->definition;
    const struct index_definition *index = &definition->indexes[backfill->index];
    struct buffer key = buffer_of(out->arena);
    for (uint32_t i = 0; i < index->part_count; i++) {
        uint32_t column = index->parts[i].column, place = 0;
        while (backfill->index_table->base_columns[place] != column) place++;
        const struct value value =
            row_value(backfill->index_table->layout, backfill->refused, place, out->arena);
        if (i > 0) buffer_append_byte(&key, '-');
        buffer_append(&key,
                      value_text_typed(&value, &definition->columns[column].type, out->arena));
    }
    out->index_name = arena_copy(out->arena, index->name);
    out->key = buffer_slice(&key);
}

/* Goes through all rows once, and adds their number to *row_count unless that is NULL. */
static enum status backfill_pass(struct backfill *backfill, uint64_t *row_count) {
    enum status status;
    backfill->position = SLICE_EMPTY;
    do {
        status = backfill_batch(backfill);
        if (status == STATUS_OK && row_count != NULL) *row_count += backfill->read_count;
        if (status_is_repeated(status)) status = backfill_pace(backfill, status);
    } while (status == STATUS_OK);
    return status == STATUS_END ? STATUS_OK : status;
}

/* ---- counting (BACKFILL-5) ---- */

/* Counts the rows of `table` that have no NULL in `key`, without locking them. */
static enum status count_keys(struct backfill *backfill, struct txn *txn, const struct table *table,
                              const struct key_layout *key, uint64_t *count_out) {
    struct buffer range = buffer_of(backfill->batch_arena);
    pack_range(&range, &(struct pack_range){.flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE});
    const struct scan_spec spec = {.table = table,
                                   .position_kind = POSITION_RANGES,
                                   .positions = buffer_slice(&range),
                                   .position_count = 1,
                                   .takes_stubs = 1};
    struct scan *scan;
    struct scan_batch batch;
    *count_out = 0;
    enum status status = scan_open(txn, &spec, backfill->batch_arena, &scan);
    if (status != STATUS_OK) return status;
    while ((status = scan_next(scan, &batch)) == STATUS_OK)
        for (uint32_t i = 0; i < batch.count; i++)
            *count_out += !key_row_has_null(key, batch.rows[i].bytes);
    scan_close(scan);
    return status == STATUS_END ? STATUS_OK : status;
}

/* Returns END if every row has its entry at one snapshot, and OK if some row lacks it. */
static enum status backfill_count(struct backfill *backfill) {
    const struct table *table = backfill->table, *entries = &backfill->entry.schema_table.table;
    struct txn *txn = backfill_open_txn(backfill);
    uint64_t row_count, entry_count;
    txn_begin_statement(txn);
    enum status status =
        count_keys(backfill, txn, table, table->index_keys[backfill->index], &row_count);
    if (status == STATUS_OK)
        status = count_keys(backfill, txn, entries, entries->index_keys[0], &entry_count);
    txn_rollback(txn, &backfill->floor);
    return status == STATUS_OK && entry_count == row_count ? STATUS_END : status;
}

/* ---- whole indexes ---- */

static enum status backfill_run(struct backfill *backfill) {
    for (uint32_t pass = 0; pass < PASSES_MAX; pass++) {
        enum status status =
            backfill_pass(backfill, pass == 0 ? backfill->options->row_count : NULL);
        if (status == STATUS_OK) status = backfill_count(backfill);
        if (!status_is_repeated(status)) return status == STATUS_END ? STATUS_OK : status;
        backfill->progress_us = backfill->cluster->now_us;
    }
    return STATUS_TIMEOUT;
}

enum status cluster_backfill(struct cluster *cluster, struct waiter *waiter,
                             const struct table *table, const struct backfill_options *options) {
    struct call_arena *call = call_arena_take(cluster);
    struct backfill *backfill = arena_new(&call->arena, struct backfill);
    enum status status = STATUS_OK;
    for (uint32_t i = 1; i < table->definition->index_count && status == STATUS_OK; i++) {
        const struct index_definition *index = &table->definition->indexes[i];
        if (!index_has_table(index) || !index_is_uncommitted(index)) continue;
        backfill_open(backfill, cluster, waiter, table, i);
        backfill->options = options;
        status = backfill_run(backfill);
        if (status == STATUS_DUPLICATE && options->duplicate != NULL && backfill->refused.size > 0)
            backfill_describe(backfill, options->duplicate);
        backfill_close(backfill);
    }
    call_arena_give(cluster, call);
    return status;
}
