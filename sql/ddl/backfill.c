/* backfill.c: inserts the images of existing rows into the shadow table of a table (V10).
 *
 * The backfill lists a segment of primary keys without locks, and then works through it in chunks.
 * A chunk is one transaction. It takes shared locks on its rows, so that they cannot change before
 * their images exist, and inserts the images that no writer has inserted yet. Rows are distributed
 * by hash, so all shards work on each chunk in parallel.
 *
 *   (DDL-BACKFILL-1) A chunk never waits for a running transaction while it holds a lock, so it is
 *       never part of a deadlock. It skips a locked row, and that row later gets a chunk of its
 *       own. If it meets a lock in the shadow table, it rolls back and starts again.
 *   (DDL-BACKFILL-2) Every row of the shadow table is the image of a current row (MIRROR-1). A row
 *       with the same key but other bytes therefore proves a duplicate.
 *   (DDL-BACKFILL-3) The requests of a chunk queue together with those of clients, so a slow chunk
 *       means that clients are delayed too. The backfill then halves its chunks and pauses, and
 *       otherwise enlarges them step by step. This is the delay-based congestion control of LEDBAT
 *       (RFC 6817). The commit is not measured, because its time is that of the disk.
 */
#include "base/grow.h"
#include "sql/ddl/rebuild.h"
#include "sql/dml/foreign_key.h"

#define SEGMENT_KEYS_MAX  32768u
#define SEGMENT_BYTES_MAX (2 * MIB)
#define CHUNK_ROWS_MIN    128u
#define CHUNK_ROWS_MAX    2048u
#define CHUNK_BYTES_MAX   MIB
/* The size limit for a table with FULLTEXT or multi-valued indexes. Each word or array element is
 * an index entry, and a shard applies a request without yielding. */
#define CHUNK_LISTS_BYTES_MAX (128 * KIB)
#define CHUNK_TARGET_US       10000u
#define PAUSE_US_MAX          50000u

/* ---- one chunk ---- */

struct chunk {
    struct backfill_key *keys; /* They belong to one partition. */
    uint32_t key_count;
    struct row_write *writes; /* The images of the rows that were locked. */
    uint32_t *origins;        /* For each write, its position in `keys`. */
    uint32_t write_count;
    size_t bytes;
    bool is_full;        /* The chunk has reached its size limit before its last row. */
    uint64_t elapsed_us; /* The time until the commit began. */
};

static size_t chunk_bytes_max(const struct table_definition *shadow) {
    for (uint32_t i = 1; i < shadow->index_count; i++)
        if (index_has_key_list(&shadow->indexes[i])) return CHUNK_LISTS_BYTES_MAX;
    return CHUNK_BYTES_MAX;
}

/* Computes the images of the locked rows in `batch`, as far as the chunk has room. */
static enum status chunk_add(struct rebuild_step *step, struct chunk *chunk,
                             const struct scan_batch *batch) {
    const size_t bytes_max = chunk_bytes_max(step->shadow->definition);
    struct waiter *waiter = step->rebuild->session->waiter;
    for (uint32_t i = 0; i < batch->count && !chunk->is_full; i++) {
        const struct scan_row *row = &batch->rows[i];
        struct row_write write = {.kind = ROW_INSERT};
        step->diagnostics.row_number = chunk->keys[row->ordinal].row_number;
        enum status status = image_make(step->images, row->bytes, step->arena, &write.row);
        if (status != STATUS_OK) return status;
        chunk->origins[chunk->write_count] = row->ordinal;
        chunk->writes[chunk->write_count++] = write;
        chunk->bytes += MAX(row->bytes.size, write.row.size);
        chunk->is_full = chunk->bytes >= bytes_max;
        bool yields = chunk->write_count % EXEC_YIELD_ROWS == 0;
        if (yields && waiter_wait(waiter, WAIT_YIELD) != WAIT_WOKEN) return STATUS_CANCELLED;
    }
    return STATUS_OK;
}

static enum status chunk_lock_rows(struct rebuild_step *step, struct chunk *chunk,
                                   enum wait_policy wait_policy) {
    const struct partition_set partition = {.places = &chunk->keys[0].partition, .count = 1};
    struct buffer points = buffer_of(step->arena);
    for (uint32_t i = 0; i < chunk->key_count; i++) scan_add_point(&points, chunk->keys[i].key);
    const struct scan_spec spec = {.table = step->old,
                                   .position_kind = POSITION_POINTS,
                                   .positions = buffer_slice(&points),
                                   .position_count = chunk->key_count,
                                   .partitions = step->old->partitions == NULL ? NULL : &partition,
                                   .lock_mode = LOCK_SHARED,
                                   .wait_policy = wait_policy};
    struct scan *scan;
    struct scan_batch batch;
    enum status status = scan_open(step->txn, &spec, step->arena, &scan);
    if (status != STATUS_OK) return status;
    while (status == STATUS_OK && !chunk->is_full &&
           (status = scan_next(scan, &batch)) == STATUS_OK)
        status = chunk_add(step, chunk, &batch);
    scan_close(scan);
    return status == STATUS_END ? STATUS_OK : status;
}

/* Notes which images of `batch` the shadow table has already. */
static enum status chunk_compare(struct rebuild_step *step, const struct chunk *chunk,
                                 const struct scan_batch *batch, uint8_t *is_there) {
    for (uint32_t i = 0; i < batch->count; i++) {
        const struct txn_error error = {.table = step->shadow,
                                        .row = chunk->writes[batch->rows[i].ordinal].row};
        if (!slice_equal(batch->rows[i].bytes, error.row))
            return image_report_duplicate(step->images, &error); /* DDL-BACKFILL-2 */
        is_there[batch->rows[i].ordinal] = 1;
    }
    return STATUS_OK;
}

static enum status chunk_find_images(struct rebuild_step *step, const struct chunk *chunk,
                                     uint8_t *is_there) {
    struct buffer points = buffer_of(step->arena), key = buffer_of(step->arena);
    for (uint32_t i = 0; i < chunk->write_count; i++) {
        key.size = 0;
        key_of_row(step->shadow->index_keys[0], chunk->writes[i].row, &key);
        scan_add_point(&points, buffer_slice(&key));
    }
    const struct scan_spec spec = {.table = step->shadow,
                                   .position_kind = POSITION_POINTS,
                                   .positions = buffer_slice(&points),
                                   .position_count = chunk->write_count,
                                   .lock_mode = LOCK_SHARED,
                                   .wait_policy = WAIT_NOWAIT};
    struct scan *scan;
    struct scan_batch batch;
    enum status status = scan_open(step->txn, &spec, step->arena, &scan);
    if (status != STATUS_OK) return status;
    while (status == STATUS_OK && (status = scan_next(scan, &batch)) == STATUS_OK)
        status = chunk_compare(step, chunk, &batch, is_there);
    scan_close(scan);
    return status == STATUS_END ? STATUS_OK : status;
}

/* Decides whether a write that was refused with LOCK_NOWAIT is really a duplicate, because a write
 * that must not wait gets that answer for every key in use. Our row is still locked, so another
 * image with its unique key at a new snapshot proves the duplicate. */
static enum status check_refused(struct rebuild_step *step, const struct write_spec *refused) {
    struct txn_error error = *txn_error(step->txn);
    if (error.index == 0) return STATUS_LOCK_NOWAIT;
    struct scan_spec spec = {.table = step->shadow, .index = error.index, .takes_stubs = 1};
    error.row = refused->writes[error.op].row;
    if (index_is_multi_valued(&step->shadow->definition->indexes[error.index])) {
        dml_array_positions(error.row, step->arena, &spec);
    } else {
        struct buffer points = buffer_of(step->arena), key = buffer_of(step->arena);
        key_of_row(step->shadow->index_keys[error.index], error.row, &key);
        scan_add_point(&points, buffer_slice(&key));
        spec.positions = buffer_slice(&points);
        spec.position_count = 1;
    }
    struct scan *scan;
    struct scan_batch batch;
    enum status status = scan_open(step->txn, &spec, step->arena, &scan);
    if (status != STATUS_OK) return status;
    status = scan_next(scan, &batch);
    scan_close(scan);
    if (status == STATUS_OK) return image_report_duplicate(step->images, &error);
    return status == STATUS_END ? STATUS_LOCK_NOWAIT : status;
}

/* Locks the parents of the images under the ALTER's new foreign keys. The first pass leaves that to
 * a validation without locks, because a busy parent would keep its chunks from succeeding. */
static enum status lock_parents(struct rebuild_step *step, const struct write_spec *spec) {
    const struct table_definition *shadow = step->shadow->definition;
    uint32_t violated;
    if (step->rebuild->is_first_pass) return STATUS_OK;
    enum status status =
        dml_parents_lock(step->txn, step->rebuild->session->schema, spec, step->arena, &violated);
    if (status != STATUS_NOT_FOUND) return status;
    return diagnostics_error(&step->diagnostics, ER_NO_REFERENCED_ROW_2,
                             foreign_key_text(shadow, step->old->definition->name,
                                              &shadow->foreign_keys[violated], step->arena));
}

static enum status chunk_insert_images(struct rebuild_step *step, const struct chunk *chunk) {
    if (chunk->write_count == 0) return STATUS_OK;
    uint8_t *is_there = arena_alloc_zeroed(step->arena, chunk->write_count);
    enum status status = chunk_find_images(step, chunk, is_there);
    if (status != STATUS_OK) return status;
    struct write_spec spec = {.table = step->shadow, .writes = chunk->writes};
    for (uint32_t i = 0; i < chunk->write_count; i++)
        if (!is_there[i]) chunk->writes[spec.count++] = chunk->writes[i];
    status = lock_parents(step, &spec);
    if (status != STATUS_OK) return status;
    status = txn_write(step->txn, &spec, step->arena);
    if (status == STATUS_LOCK_NOWAIT) return check_refused(step, &spec);
    if (status != STATUS_DUPLICATE) return status;
    return image_report_duplicate(step->images, txn_error(step->txn));
}

/* Sets the states of the keys after the commit. A key without a row was either locked or deleted,
 * which only a read that waits can tell. */
static void chunk_note_done(struct chunk *chunk) {
    for (uint32_t i = 0; i < chunk->key_count && !chunk->is_full; i++)
        chunk->keys[i].state =
            chunk->keys[i].state == BACKFILL_UNTRIED ? BACKFILL_SKIPPED : BACKFILL_DONE;
    for (uint32_t i = 0; i < chunk->write_count; i++)
        chunk->keys[chunk->origins[i]].state = BACKFILL_DONE;
}

static enum status chunk_work(struct rebuild_step *step, void *context) {
    struct chunk *chunk = context;
    const struct waiter *waiter = step->rebuild->session->waiter;
    const bool waits = chunk->keys[0].state == BACKFILL_SKIPPED;
    const uint64_t since_us = waiter->now_us;
    *chunk = (struct chunk){.keys = chunk->keys,
                            .key_count = chunk->key_count,
                            .writes = arena_array(step->arena, struct row_write, chunk->key_count),
                            .origins = arena_array(step->arena, uint32_t, chunk->key_count)};
    /* Only the first lock of a chunk may be waited for (DDL-BACKFILL-1). */
    if (!waits) txn_begin_attempt(step->txn);
    enum status status = chunk_lock_rows(step, chunk, waits ? WAIT_TIMEOUT : WAIT_SKIP_LOCKED);
    if (waits) txn_begin_attempt(step->txn);
    if (status == STATUS_OK) status = chunk_insert_images(step, chunk);
    if (status != STATUS_OK) return status;
    txn_end_attempt(step->txn);
    chunk->elapsed_us = waiter->now_us - since_us;
    status = rebuild_step_commit(step);
    if (status == STATUS_OK) chunk_note_done(chunk);
    return status;
}

/* ---- a list of keys ---- */

void backfill_keys_add(struct backfill_keys *keys, const struct table *table, struct slice row,
                       const struct backfill_key *place) {
    struct buffer key = buffer_of(keys->arena);
    key_of_row(table->index_keys[0], row, &key);
    keys->items =
        array_grow(keys->arena, keys->items, keys->count, &keys->capacity, sizeof *keys->items);
    keys->items[keys->count] = *place;
    keys->items[keys->count++].key = buffer_slice(&key);
    keys->bytes += key.size;
}

/* Returns how many of the `count` keys the next chunk takes. A skipped row goes alone. */
static uint32_t chunk_key_count(const struct rebuild *rebuild, const struct backfill_key *keys,
                                uint32_t count) {
    uint32_t most = cluster_batch_rows(session_cluster(rebuild->session), rebuild->chunk_rows);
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

/* Adapts the size of the chunks to the time that the last one took (DDL-BACKFILL-3). */
static enum status backfill_pace(struct rebuild *rebuild, uint64_t elapsed_us) {
    struct session *session = rebuild->session;
    if (elapsed_us <= CHUNK_TARGET_US) {
        rebuild->chunk_rows = MIN(rebuild->chunk_rows + CHUNK_ROWS_MIN / 2, CHUNK_ROWS_MAX);
        return STATUS_OK;
    }
    rebuild->chunk_rows = MAX(rebuild->chunk_rows / 2, CHUNK_ROWS_MIN);
    uint64_t pause_us = MIN(elapsed_us - CHUNK_TARGET_US, (uint64_t)PAUSE_US_MAX);
    enum status status = cluster_wait_change(session_cluster(session), session->waiter,
                                             WAIT_THROTTLE, session->waiter->now_us + pause_us);
    return status == STATUS_OK ? status : diagnostics_status(session->frame->diagnostics, status);
}

enum status backfill_keys_run(struct rebuild *rebuild, struct backfill_keys *keys) {
    enum status status = STATUS_OK;
    rebuild->chunk_rows = MAX(rebuild->chunk_rows, CHUNK_ROWS_MIN);
    for (uint32_t at = 0; at < keys->count && status == STATUS_OK;) {
        struct chunk chunk = {.keys = keys->items + at};
        chunk.key_count = chunk_key_count(rebuild, chunk.keys, keys->count - at);
        status = rebuild_step_run(rebuild, chunk_work, &chunk);
        uint32_t done_count = chunk_drop_done(&chunk);
        at += done_count;
        if (rebuild->is_first_pass) session_stage_add(rebuild->session, done_count);
        /* The time of a single row may be a lock wait, which says nothing about the load. */
        if (status == STATUS_OK && chunk.key_count > 1)
            status = backfill_pace(rebuild, chunk.elapsed_us);
    }
    return status;
}

/* ---- the whole table ---- */

/* The next keys of the table, listed at one snapshot. A row that is inserted later gets its image
 * from its writer. */
struct segment {
    struct backfill_key last; /* The last key of the previous segment. */
    struct backfill_keys keys;
    const struct table *table;
    uint32_t count_max;
    bool ends_partition;
};

static enum status segment_add(void *context, struct slice row) {
    struct segment *segment = context;
    struct backfill_keys *keys = &segment->keys;
    if (keys->count == segment->count_max || keys->bytes >= SEGMENT_BYTES_MAX) return STATUS_BUSY;
    const struct backfill_key place = {.row_number = segment->last.row_number + keys->count + 1,
                                       .partition = segment->last.partition};
    backfill_keys_add(keys, segment->table, row, &place);
    return STATUS_OK;
}

static enum status segment_list(struct rebuild_step *step, void *context) {
    struct segment *segment = context;
    struct session *session = step->rebuild->session;
    const struct rebuild_scan scan = {.table = step->old,
                                      .partition = segment->last.partition,
                                      .after = segment->last.key,
                                      .visit = segment_add,
                                      .context = segment};
    arena_reset(segment->keys.arena);
    segment->keys = (struct backfill_keys){.arena = segment->keys.arena};
    segment->table = step->old;
    segment->count_max =
        MIN(SEGMENT_KEYS_MAX, 4 * cluster_batch_rows(session_cluster(session), SEGMENT_KEYS_MAX));
    enum status status = image_check_stale(session_cluster(session), session->waiter, step->shadow);
    if (status == STATUS_OK) status = rebuild_scan_run(step, &scan);
    segment->ends_partition = status == STATUS_END;
    return status == STATUS_END || status == STATUS_BUSY ? STATUS_OK : status;
}

/* Makes the next segment begin after this one. `last_key` keeps the bytes of the position. */
static void segment_advance(struct segment *segment, struct buffer *last_key) {
    const struct backfill_keys *keys = &segment->keys;
    last_key->size = 0;
    if (segment->ends_partition)
        segment->last.partition++;
    else
        buffer_append(last_key, keys->items[keys->count - 1].key);
    segment->last.key = buffer_slice(last_key);
    segment->last.row_number += keys->count;
}

enum status backfill_table(struct rebuild *rebuild) {
    struct session *session = rebuild->session;
    frame_push(session);
    struct buffer last_key = buffer_of(frame_add_arena(session));
    struct segment segment = {.keys.arena = frame_add_arena(session)};
    enum status status = STATUS_OK;
    while (status == STATUS_OK && segment.last.partition < rebuild->partition_count) {
        status = rebuild_step_run(rebuild, segment_list, &segment);
        if (status != STATUS_OK) break;
        segment_advance(&segment, &last_key);
        status = backfill_keys_run(rebuild, &segment.keys);
    }
    frame_pop(session);
    return status;
}
