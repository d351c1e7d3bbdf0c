/* participant_scan.c: key lookups and index range scans, with or without row locks.
 *
 *     non-locking:  read the visible version -> filter -> accept
 *     locking:      participant_scan_lock.c  -> filter -> accept
 *
 * A lookup of a primary key uses the hash index. A lookup in another index scans the entries that
 * begin with the key. An inverted index has several entries for a row, and the scan returns the row
 * at its last matching entry. The filter begins with the expiry of the row (X17).
 *
 * Each step has a budget of rows, and a work budget for the pushed-down program. The scan starts no
 * row after step_work is spent, and abandons a row at twice that. The SQL daemon then evaluates
 * that row, because it can yield in the middle of an expression.
 */
#include "storage/txn/participant_scan.h"

#include "base/planted.h"
#include "base/work_budget.h"
#include "storage/rows/fragment_past.h"
#include "storage/rows/lock_view.h"
#include "storage/state/rows.h"
#include "storage/txn/bucket_use.h"
#include "storage/txn/participant_scan_private.h"

#define SCAN_BATCH_ROWS PROGRAM_BATCH_ROWS
/* The program runs row by row for a smaller batch, and until the scan has met this many rows. */
#define VECTOR_ROWS_MIN     6
#define VECTOR_EXAMINED_MIN 32

enum status position_scan_program(struct position_scan *scan, struct slice program_bytes,
                                  struct slice parameters) {
    CHECK(scan->table != NULL);
    struct run *run = scan->run;
    if (scan->program_arena == NULL) scan->program_arena = run->out->arena;
    enum status status =
        table_program_open(&run->shard->schema, scan->table, program_bytes, &scan->program);
    if (status != STATUS_OK || scan->program == NULL) return status;
    scan->has_filter = program_has_filter(scan->program);
    /* The stored row of an index table may lack its strings (row/format/entry_row.h). */
    if (scan->has_filter && scan->table->layout->is_index_table) return STATUS_INVALID;
    if (scan->program_run == NULL) {
        /* The run borrows its strings, and the message does not outlast the step. */
        if (scan->program_arena != run->out->arena)
            parameters = arena_copy(scan->program_arena, parameters);
        status = program_start_encoded(scan->program, parameters, scan->program_arena,
                                       &scan->program_run);
        if (status != STATUS_OK) return status;
    }
    program_begin_step(scan->program_run, scan->program, run->out->arena);
    struct work_budget *work_budget = program_work(scan->program_run);
    work_budget->limit = 2 * (uint64_t)run->shard->store->options.step_work;
    scan->work_budget = work_budget;
    scan->work_max = work_budget->limit / 2;
    if (run->job_rows != 0)
        scan->work_max = scan->work_max * run->job_rows / run->shard->store->options.step_rows + 1;
    return STATUS_OK;
}

/* Skips the keys or ranges before the current one. Returns false if the request has fewer. */
static bool positions_skip(struct position_scan *scan) {
    struct slice point;
    struct pack_range range;
    (void)reader_take(&scan->reader, scan->mark.offset);
    for (uint32_t i = scan->mark.position; i < scan->position; i++) {
        bool there = scan->position_kind == POSITION_POINTS ? unpack_point(&scan->reader, &point)
                                                            : unpack_range(&scan->reader, &range);
        if (!there) return false;
    }
    scan->mark =
        (struct position_mark){scan->position, scan->positions.size - reader_left(&scan->reader)};
    return true;
}

enum status position_scan_open(struct position_scan *scan, struct slice resume,
                               struct slice until) {
    CHECK(scan->accept != NULL);
    scan->entry = scan->fill.bytes = buffer_of(scan->run->out->arena);
    scan->reader = reader_of(scan->positions);
    scan->position = 0;
    scan->has_cold_rows = !scan->view.is_past && fragment_has_cold_rows(scan->table->fragment);
    if (scan->position_kind > POSITION_RANGES) return STATUS_INVALID;
    if (!expiry_filter_fits(&scan->expiry, scan->table->layout->row)) return STATUS_INVALID;
    scan->is_inverted =
        scan->ordinal > 0 && fragment_is_inverted(scan->table->fragment, scan->ordinal);
    bool is_usable = scan->position_kind == POSITION_RANGES &&
                     (scan->flags & (READ_DESCENDING | READ_WITH_KEYS)) == 0;
    if (scan->is_inverted && !is_usable) return STATUS_INVALID;
    scan->until = (struct position_cursor){UINT32_MAX, SLICE_EMPTY};
    if (until.size > 0 && until.size < 4) return STATUS_CORRUPT;
    if (until.size > 0)
        scan->until =
            (struct position_cursor){load_le32(until.data), slice_part(until, 4, until.size)};
    if (resume.size == 0) return STATUS_OK;
    if (resume.size < 4) return STATUS_CORRUPT;
    scan->position = load_le32(resume.data);
    if (resume.size > 4) buffer_append(&scan->entry, slice_part(resume, 4, resume.size));
    scan->is_resumed = scan->position > 0 || scan->entry.size > 0;
    if (scan->entry.size > 0 && (scan->row_limit == 0 || scan->row_limit >= LONG_RANGE_ENTRIES))
        scan->range_length = LONG_RANGE_ENTRIES;
    return positions_skip(scan) ? STATUS_OK : STATUS_CORRUPT;
}

uint32_t position_scan_examined(const struct position_scan *scan) {
    /* Do not count a dry run's rows, because the locking read that follows counts them. */
    return (scan->lock_flags & READ_PROBE) != 0 ? 0 : scan->examined;
}

struct slice position_scan_resume(const struct position_scan *scan) {
    struct buffer resume = buffer_of(scan->run->out->arena);
    buffer_append_le32(&resume, scan->position);
    if (scan->entry.size > 0) buffer_append(&resume, buffer_slice(&scan->entry));
    CHECK(resume.size == 4 + scan->entry.size);
    return buffer_slice(&resume);
}

static inline bool scan_is_over_work_budget(const struct position_scan *scan) {
    return scan->work_budget != NULL && scan->work_budget->spent >= scan->work_max;
}

/* Charges one row to the step's budget. Returns whether the scan must stop before that row. */
static bool scan_is_spent(struct position_scan *scan) {
    if (scan_is_over_work_budget(scan)) return true;
    uint32_t *left = &scan->run->shard->participants->work_left;
    if (*left > 0) {
        (*left)--;
        return false;
    }
    return scan->has_progress;
}

/* ---- primary key lookups ---- */

static enum scan_stop scan_found_row(struct position_scan *scan, struct slice key,
                                     struct slice row) {
    bool kept;
    if (scan->program != NULL && row_is_part(row)) return scan_fail(scan, STATUS_INVALID);
    return scan_filter_row(scan, key, row, &kept);
}

__attribute__((noinline)) static enum scan_stop scan_past_point(struct position_scan *scan,
                                                                struct slice key) {
    struct slice row;
    const enum status status = fragment_read_past(scan->table->fragment, key, scan->view.snapshot,
                                                  scan->run->out->arena, &row);
    if (status == STATUS_OK) return scan_found_row(scan, key, row);
    return status == STATUS_NOT_FOUND ? SCAN_STOP_NONE : position_scan_miss(scan, status);
}

static enum scan_stop scan_point(struct position_scan *scan, struct slice key_bytes) {
    CHECK(scan->ordinal == 0);
    const struct bucket_set *scope = scan->run->scope;
    if (scope != NULL && !bucket_set_has(scope, fragment_bucket_of(scan->table->layout, key_bytes)))
        return SCAN_STOP_NONE;
    if (scan->view.is_past) return scan_past_point(scan, key_bytes);
    if (scan->has_cold_rows) {
        const enum scan_stop stop = position_scan_load(scan, key_bytes);
        if (PLANTED(SKIP_COLD_ROW) && stop == SCAN_STOP_LOAD) return SCAN_STOP_NONE;
        if (stop != SCAN_STOP_NONE) return stop;
    }
    if (scan_passes_live(scan, key_bytes, SLICE_EMPTY)) return SCAN_STOP_NONE;
    if (scan->lock_mode != LOCK_NONE)
        return scan_locked_key(scan, (struct fragment_row){.key = key_bytes});
    struct fragment_key key = fragment_key_of(key_bytes);
    struct version_read read;
    switch (fragment_read(scan->table->fragment, &key, &scan->view, &read)) {
    case VERSION_MUST_WAIT: return scan_wait_outcome(scan, read.writer);
    case VERSION_ABSENT: return SCAN_STOP_NONE;
    case VERSION_VISIBLE: break;
    }
    return scan_found_row(scan, key.bytes, version_row(read.version));
}

/* Prefetches the rows of the next keys together, and their locks if the scan takes any. `reader` is
 * at the first of these keys. */
static void points_read_ahead(const struct position_scan *scan, struct reader reader) {
    uint64_t hashes[FRAGMENT_GROUP_KEYS];
    uint32_t count = 0;
    struct slice key;
    while (count < FRAGMENT_GROUP_KEYS && unpack_point(&reader, &key) &&
           key.size <= KEY_ENCODED_BYTES_MAX)
        hashes[count++] = fragment_key_of(key).hash;
    for (uint32_t i = 0; i < count && scan->lock_mode != LOCK_NONE; i++)
        lock_fetch(scan->run->shard->locks, (struct lock_name){scan->table->table_id, hashes[i]});
    fragment_read_group_ahead(scan->table->fragment, hashes, count);
}

static enum scan_stop scan_points(struct position_scan *scan) {
    struct slice key;
    if (scan_takes_locks(scan)) position_scan_choose_escalation(scan);
    for (uint32_t done = 0; scan->position < scan->until.position; done++) {
        struct reader before = scan->reader;
        if (!unpack_point(&scan->reader, &key)) break;
        if (key.size == 0) return scan_fail(scan, STATUS_INVALID);
        if (done % FRAGMENT_GROUP_KEYS == 0 && reader_left(&scan->reader) > 0)
            points_read_ahead(scan, before);
        bool has_row = key.size <= KEY_ENCODED_BYTES_MAX; /* no stored key is longer */
        enum scan_stop stop = SCAN_STOP_NONE;
        if (scan_is_spent(scan))
            stop = SCAN_STOP_FULL;
        else if (has_row)
            stop = scan_point(scan, key);
        if (stop != SCAN_STOP_NONE) {
            scan->reader = before;
            scan->position += stop == SCAN_STOP_LIMIT || stop == SCAN_STOP_LOCKED;
            return stop;
        }
        scan->position++;
        scan->has_progress = true;
    }
    if (scan->reader.failed) return scan_fail(scan, STATUS_CORRUPT);
    return SCAN_STOP_END;
}

/* ---- ranges ---- */

/* Moves the resume cursor past this row. */
static void scan_pass(struct position_scan *scan, const struct fragment_row *row) {
    CHECK(row->key.size > 0);
    scan->entry.size = 0;
    if (scan->ordinal == 0)
        buffer_append(&scan->entry, row->key); /* ENTRY-ROW-1 */
    else if (row->entry.size > 0)
        buffer_append(&scan->entry, row->entry);
    else
        fragment_entry_key(scan->table->fragment, scan->ordinal, row->row, &scan->entry);
    scan->has_progress = true;
}

static enum scan_stop scan_count_rows(struct position_scan *scan,
                                      const struct fragment_batch *batch) {
    program_count(scan->program_run, batch->row_count);
    scan->accepted += batch->row_count;
    scan->examined += batch->row_count;
    scan->has_progress |= batch->row_count > 0;
    return SCAN_STOP_NONE;
}

/* Returns whether a candidate from the files can be locked at once, and so need not be loaded. */
static bool scan_leaves_cold(const struct position_scan *scan, const struct fragment_row *row) {
    const struct fragment_key key = fragment_key_of(row->key);
    return row->row.size > 0 && !fragment_is_resident(scan->table->fragment, &key) &&
           position_scan_probe_row(scan, &key, row->row, scan->lock_mode) == LOCK_GRANTED;
}

/* Locks and filters row `at` of a batch, which may have come from the files. */
static enum scan_stop scan_candidate(struct position_scan *scan, const struct fragment_batch *batch,
                                     uint32_t at) {
    const struct fragment_row *row = &batch->rows[at];
    if (row->row.size > 0 && scan_passes_live(scan, row->key, row->row)) return SCAN_STOP_NONE;
    const bool loads = batch->cold_count > 0;
    scan->is_row_cold = loads && scan_leaves_cold(scan, row);
    enum scan_stop stop =
        loads && !scan->is_row_cold ? position_scan_load(scan, row->key) : SCAN_STOP_NONE;
    if (stop == SCAN_STOP_NONE) {
        /* The expiry of a row with another's pending version is known only now. */
        if (row->row.size == 0 && scan_passes_live(scan, row->key, row->row)) return SCAN_STOP_NONE;
        stop = scan_locked_key(scan, *row);
    }
    if (!scan->has_missed) return stop;
    uint32_t budget = scan->status == STATUS_NOT_CACHED ? batch->row_count : 0;
    while (++at < batch->row_count)
        shard_prefetch_row(scan->run->shard, scan->table->table_id, batch->rows[at].key, &budget);
    return stop;
}

/* The result of filtering the rows of a batch together. */
struct selection {
    bool is_known;
    uint64_t rows; /* those that have passed, and that `accept` has yet to get */
};

static enum scan_stop scan_select(struct position_scan *scan, const struct fragment_row *rows,
                                  uint32_t count, struct selection *out) {
    *out = (struct selection){.is_known = false};
    if (scan->accept_batch == NULL || count < VECTOR_ROWS_MIN ||
        scan->examined + count < VECTOR_EXAMINED_MIN || scan_is_over_work_budget(scan))
        return SCAN_STOP_NONE;
    for (uint32_t i = 0; scan->expiry.kind != EXPIRY_ALL_ROWS && i < count; i++)
        if (scan_expiry_rejects(scan, rows[i].row)) return SCAN_STOP_NONE;
    if (scan->batch == NULL) scan->batch = program_batch_open(scan->program_run, scan->work_max);
    const uint8_t *bytes[SCAN_BATCH_ROWS];
    for (uint32_t i = 0; i < count; i++) bytes[i] = rows[i].row.data;
    out->is_known = program_batch_filter(scan->batch, bytes, count, &out->rows);
    if (!out->is_known || out->rows == 0) return SCAN_STOP_NONE;
    const uint64_t passed = out->rows;
    const enum status status = scan->accept_batch(scan, rows, &out->rows);
    scan->accepted += (uint32_t)__builtin_popcountll(passed & ~out->rows);
    return status == STATUS_OK ? SCAN_STOP_NONE : scan_fail(scan, status);
}

/* The shards' rows are mixed in memory, so the processor cannot guess where the next one begins.
 * The compiler would drop a call of a function that only prefetches. */
__attribute__((always_inline)) static inline void prefetch_row(struct slice row) {
    enum { LINE_BYTES = 64, BYTES_MAX = 2048 };
    for (size_t at = 0; at < MIN(row.size, (size_t)BYTES_MAX); at += LINE_BYTES)
        __builtin_prefetch(row.data + at);
}

static enum scan_stop scan_selected_rows(struct position_scan *scan,
                                         const struct fragment_batch *batch, uint64_t rows) {
    const bool prefetches = program_outputs_distances(scan->program);
    scan->is_unfiltered = false;
    for (; rows != 0 && rows_first(rows) < batch->row_count; rows &= rows - 1) {
        const uint32_t at = rows_first(rows);
        const struct fragment_row *row = &batch->rows[at];
        const uint64_t later = rows & (rows - 1);
        if (prefetches && later != 0) prefetch_row(batch->rows[rows_first(later)].row);
        scan->has_progress |= at > 0;
        const enum scan_stop stop = scan_is_over_work_budget(scan)
                                        ? SCAN_STOP_FULL
                                        : scan->accept(scan, row->key, row->row);
        if (stop != SCAN_STOP_NONE) {
            if (at > 0) scan_pass(scan, row - 1);
            scan->examined += at;
            return stop;
        }
        scan->accepted++;
    }
    scan->examined += batch->row_count;
    scan->has_progress |= batch->row_count > 0;
    return SCAN_STOP_NONE;
}

static enum scan_stop scan_batch_rows(struct position_scan *scan,
                                      const struct fragment_batch *batch,
                                      struct selection selection) {
    if (selection.is_known) return scan_selected_rows(scan, batch, selection.rows);
    for (uint32_t i = 0; i < batch->row_count; i++) {
        const struct fragment_row *row = &batch->rows[i];
        bool kept, is_locking = scan->lock_mode != LOCK_NONE;
        enum scan_stop stop = SCAN_STOP_NONE;
        if (scan_is_over_work_budget(scan))
            stop = SCAN_STOP_FULL;
        else if (is_locking)
            stop = scan_candidate(scan, batch, i);
        else if (!scan->is_inverted || !scan_leaves_for_later(scan, row))
            stop = scan_filter_row(scan, row->key, row->row, &kept);
        if (stop == SCAN_STOP_NONE && scan->has_enough) {
            if (scan->skip.prefix_parts > 0) scan_pass(scan, row);
            return SCAN_STOP_NONE;
        }
        if (stop != SCAN_STOP_NONE) {
            /* Resume after the previous row. A locking scan that reached its limit, or that reports
             * a lock, resumes after this row. */
            if (is_locking && (stop == SCAN_STOP_LIMIT || stop == SCAN_STOP_LOCKED))
                scan_pass(scan, row);
            else if (i > 0)
                scan_pass(scan, &batch->rows[i - 1]);
            while (scan->has_missed && ++i < batch->row_count)
                fill_prefetch(scan, batch->rows[i].key, batch->rows[i].row);
            return stop;
        }
        scan->has_progress = true;
    }
    return SCAN_STOP_NONE;
}

static uint32_t scan_batch_size(const struct position_scan *scan) {
    /* The next seek may come after any entry, so the batches double from one seek to the next. */
    if (scan->skip.prefix_parts > 0) return MIN((uint32_t)SCAN_BATCH_ROWS, scan->range_length + 1);
    if (scan->has_filter || scan->expiry.kind != EXPIRY_ALL_ROWS) return SCAN_BATCH_ROWS;
    if ((scan->flags & READ_ONE_OF_EACH) != 0) return 1;
    if (scan->row_limit == 0) return SCAN_BATCH_ROWS;
    return MIN((uint32_t)SCAN_BATCH_ROWS, scan->row_limit - scan->accepted);
}

static inline struct fragment_scan fragment_scan_of(const struct position_scan *scan,
                                                    const struct pack_range *range) {
    const struct read *read = &scan->run->message->read;
    return (struct fragment_scan){
        .fragment = scan->table->fragment,
        .index = scan->ordinal,
        .direction = scan->flags & READ_DESCENDING ? SCAN_BACKWARD : SCAN_FORWARD,
        .want = scan->lock_mode == LOCK_NONE ? SCAN_VISIBLE : SCAN_CANDIDATES,
        .range_flags = range->flags,
        .lower = range->lower,
        .upper = range->upper,
        .view = scan->view,
        .changed_by = scan->view.is_past
                          ? (struct fragment_commit_name){read->changed_at, read->changed_position}
                          : (struct fragment_commit_name){0},
        /* A locking scan may pass a range twice within one statement (X15). */
        .ghosts = scan->lock_mode == LOCK_NONE && (scan->flags & READ_ONCE) == 0
                      ? &scan->run->shard->store->ghosts
                      : NULL,
        .omits_rows = scan->only_counts || scan->is_index_only,
        .omits_lost = scan->omits_lost,
        .decodes_entries = scan->is_index_only,
        .expired = scan->expiry.kind == EXPIRY_EXPIRED_ROWS ? &scan->expiry : NULL,
    };
}

/* Scans one batch of the range. Sets *done_out if the range has no more rows. */
static enum scan_stop scan_range_some(struct position_scan *scan, const struct pack_range *range,
                                      const struct ordered_cursor *begin, bool *done_out) {
    struct fragment_row rows[SCAN_BATCH_ROWS];
    uint32_t *left = &scan->run->shard->participants->work_left;
    struct fragment_scan fragment_scan = fragment_scan_of(scan, range);
    fragment_scan.is_long = scan->range_length >= LONG_RANGE_ENTRIES;
    fragment_scan.resume = buffer_slice(&scan->entry);
    fragment_scan.begin = begin;
    struct fragment_batch batch = {.rows = rows,
                                   .row_capacity = MAX(1u, scan_batch_size(scan)),
                                   .examine_max = MAX(*left, 1u),
                                   .arena = scan->run->out->arena};
    enum scan_result result = fragment_scan_next(&fragment_scan, &batch);
    CHECK(batch.row_count <= batch.row_capacity);
    *left -= MIN(*left, batch.examined + batch.chain_work);
    scan->range_length += batch.examined;
    /* Wait for the whole first batch, because a scan that has locked rows needs another request. */
    if (result == SCAN_MUST_READ && scan->lock_mode != LOCK_NONE && !scan->has_progress &&
        position_scan_may_repeat(scan))
        return position_scan_miss(scan, STATUS_NOT_CACHED);
    if (scan->run->scope != NULL) scope_filter_batch(scan->run, scan->table, &batch);
    struct selection selection;
    enum scan_stop stop = scan_select(scan, rows, batch.row_count, &selection);
    if (stop != SCAN_STOP_NONE) return stop;
    stop = scan->only_counts ? scan_count_rows(scan, &batch)
                             : scan_batch_rows(scan, &batch, selection);
    if (stop != SCAN_STOP_NONE) return stop;
    if (scan->skip.prefix_parts > 0 && (scan->has_enough || result == SCAN_MORE)) {
        if (!scan->has_enough) buffer_replace(&scan->entry, batch.resume);
        *done_out = !position_scan_skip(scan);
        scan->has_progress = true;
        return SCAN_STOP_NONE;
    }
    *done_out = result == SCAN_END || scan->has_enough;
    scan->entry.size = 0;
    if (!*done_out) buffer_append(&scan->entry, batch.resume);
    if (*done_out || result == SCAN_MORE) {
        scan->has_progress = true;
        return SCAN_STOP_NONE;
    }
    if (result == SCAN_MUST_WAIT) return scan_wait_outcome(scan, batch.writer);
    scan->has_progress |= batch.examined > 0;
    return position_scan_miss(scan, result == SCAN_DAMAGED ? STATUS_DAMAGED : STATUS_NOT_CACHED);
}

/* Reads the request's next position as a range. A key becomes the range of entries that begin with
 * it. */
static bool scan_next_range(struct position_scan *scan, struct pack_range *range_out) {
    if (scan->position_kind == POSITION_RANGES) return unpack_range(&scan->reader, range_out);
    struct slice point;
    if (!unpack_point(&scan->reader, &point)) return false;
    *range_out = (struct pack_range){RANGE_UPPER_PREFIX, point, point};
    return true;
}

/* Scans the rest of one range. Returns SCAN_STOP_NONE if it reached the range's end. */
static enum scan_stop scan_range(struct position_scan *scan, const struct pack_range *range,
                                 const struct ordered_cursor *begin) {
    bool done = false;
    scan->has_met = scan->has_enough = false;
    while (!done) {
        bool is_spent = scan->run->shard->participants->work_left == 0;
        if (is_spent && scan->has_progress) return SCAN_STOP_FULL;
        enum scan_stop stop = scan_range_some(scan, range, begin, &done);
        if (stop != SCAN_STOP_NONE) return stop;
    }
    return SCAN_STOP_NONE;
}

/* A lookup of a unique key that found its row needs no range, because no second row can have that
 * key. */
bool position_scan_locks_range(const struct position_scan *scan) {
    if (PLANTED(OPEN_RANGES)) return false;
    bool is_asked = scan_takes_locks(scan) && (scan->flags & READ_LOCK_RANGES) != 0;
    return is_asked && (scan->position_kind == POSITION_RANGES || !scan->has_met);
}

/* The start cursors of the next ranges, which are found together so that their cache misses
 * overlap. */
struct ranges_ahead {
    struct fragment_seeks seeks;
    uint32_t taken;
};

/* Returns the start cursor of the next range, or NULL if the range must seek by itself. Only a
 * non-locking read seeks ahead, because other scans may change the index trees. */
static const struct ordered_cursor *scan_next_begin(const struct position_scan *scan,
                                                    struct ranges_ahead *ahead) {
    bool may_seek = scan->lock_mode == LOCK_NONE && scan->position_kind == POSITION_RANGES &&
                    (scan->flags & READ_DESCENDING) == 0 && reader_left(&scan->reader) > 0;
    if (!may_seek) return NULL;
    if (ahead->taken == ahead->seeks.count) {
        fragment_seek(scan->table->fragment, scan->ordinal, scan->reader, &ahead->seeks);
        ahead->taken = 0;
    }
    return ahead->taken < ahead->seeks.count ? &ahead->seeks.begins[ahead->taken++] : NULL;
}

/* Scans as many of the next ranges as fit into one batch, so that the searches of their joins
 * overlap. It stops before the first range that has to wait or is too long. */
static enum scan_stop scan_short_ranges(struct position_scan *scan, struct ranges_ahead *ahead) {
    struct fragment_row rows[SCAN_BATCH_ROWS];
    uint32_t ends[SCAN_BATCH_ROWS], range_count = 0, count = 0;
    uint32_t *left = &scan->run->shard->participants->work_left;
    while (range_count < SCAN_BATCH_ROWS && count < SCAN_BATCH_ROWS / 2 && *left > 0) {
        const struct ordered_cursor *begin = scan_next_begin(scan, ahead);
        struct reader reader = scan->reader;
        struct pack_range range;
        if (begin == NULL || !unpack_range(&reader, &range)) break;
        struct fragment_scan fragment_scan = fragment_scan_of(scan, &range);
        fragment_scan.begin = begin;
        struct fragment_batch batch = {.rows = rows + count,
                                       .row_capacity = SCAN_BATCH_ROWS - count,
                                       .examine_max = *left,
                                       .arena = scan->run->out->arena};
        const enum scan_result result = fragment_scan_next(&fragment_scan, &batch);
        *left -= MIN(*left, batch.examined + batch.chain_work);
        if (result != SCAN_END) {
            ahead->taken--;
            break;
        }
        ends[range_count++] = count += batch.row_count;
        scan->reader = reader;
    }
    struct selection all;
    enum scan_stop stop = scan_select(scan, rows, count, &all);
    for (uint32_t i = 0, first = 0; i < range_count && stop == SCAN_STOP_NONE; first = ends[i++]) {
        const struct fragment_batch batch = {.rows = rows + first, .row_count = ends[i] - first};
        stop = scan_batch_rows(scan, &batch, (struct selection){all.is_known, all.rows >> first});
        scan->position += stop == SCAN_STOP_NONE;
    }
    return stop;
}

static enum scan_stop scan_ranges(struct position_scan *scan) {
    CHECK(scan->table->fragment != NULL);
    struct pack_range *range = &scan->visited;
    struct ranges_ahead ahead;
    ahead.taken = ahead.seeks.count = 0;
    const struct ordered_cursor *begin = NULL;
    for (; scan_next_range(scan, range); begin = scan_next_begin(scan, &ahead)) {
        scan->range = *range;
        bool is_point = scan->position_kind == POSITION_POINTS;
        if (is_point && range->lower.size == 0) return scan_fail(scan, STATUS_INVALID);
        if (scan_takes_locks(scan)) position_scan_choose_escalation(scan);
        const bool has_end = scan->until.position != UINT32_MAX;
        if ((scan->lock_mode != LOCK_NONE || has_end) && !position_scan_narrow_range(scan, range))
            break;
        enum scan_stop stop = scan_range(scan, range, begin);
        if (scan_takes_locks(scan)) {
            enum status status = position_scan_lock_range(scan, stop);
            if (status != STATUS_OK) return scan_fail(scan, status);
        }
        if (stop != SCAN_STOP_NONE) return stop;
        scan->position++;
        const bool is_short = scan->range_length < SCAN_BATCH_ROWS / 2;
        scan->entry.size = scan->range_length = 0;
        scan->has_progress = true;
        if (scan->combines_ranges && is_short && !has_end) stop = scan_short_ranges(scan, &ahead);
        if (stop != SCAN_STOP_NONE) return stop;
    }
    if (scan->reader.failed) return scan_fail(scan, STATUS_CORRUPT);
    return SCAN_STOP_END;
}

static enum scan_stop scan_positions(struct position_scan *scan) {
    const bool is_lookup = scan->position_kind == POSITION_POINTS && scan->ordinal == 0;
    return is_lookup ? scan_points(scan) : scan_ranges(scan);
}

/* Returns whether the scan resumes with a lock that it has waited for and may no longer need. A
 * primary key lookup always requests that lock again, but another scan does not if the row has
 * moved meanwhile. */
static bool scan_take_awaited(const struct position_scan *scan, struct lock_name *name_out) {
    struct shard_txn *txn = scan->run->txn;
    if (scan->run->request == NULL || txn == NULL || scan->lock_mode == LOCK_NONE) return false;
    if (scan_is_probe(scan) || (scan->position_kind == POSITION_POINTS && scan->ordinal == 0))
        return false;
    if (txn->awaited.request_number != txn->request_count) return false;
    txn->awaited.request_number = 0;
    *name_out = txn->awaited.name;
    return name_out->table_id == scan->table->table_id &&
           lock_held(scan->run->shard->locks, *name_out, txn->slot) != LOCK_NONE;
}

/* Resumes a scan after a lock wait. As in InnoDB, the awaited row stays locked even if the filter
 * rejects it. A wait for a transaction that was already ending does not count, because InnoDB would
 * not have waited. */
static enum scan_stop scan_resume_positions(struct position_scan *scan, struct lock_name awaited) {
    struct lock_table *locks = scan->run->shard->locks;
    const uint32_t owner = scan->run->txn->slot;
    const bool is_for_ending = scan->run->txn->awaited.blocker_stage != BLOCKER_OPEN;
    if (is_for_ending) lock_forget_wait(locks, awaited, owner);
    enum scan_stop stop = scan_positions(scan);
    if (stop == SCAN_STOP_LOAD) /* The next attempt decides, so the lock is not lost meanwhile. */
        scan->run->txn->awaited.request_number = scan->run->txn->request_count;
    else if (is_for_ending)
        lock_release_unclaimed(locks, awaited, owner);
    else
        lock_release_unneeded(locks, awaited, owner);
    return stop;
}

/* Requests the blocks of the first batch of a range, and returns the work. */
static uint32_t range_prefetch(struct position_scan *scan, const struct pack_range *range) {
    struct fragment_row rows[SCAN_BATCH_ROWS];
    struct arena scratch;
    arena_open(&scratch, scan->run->shard->store->options.source, 0);
    const struct fragment_scan fragment_scan = fragment_scan_of(scan, range);
    struct fragment_batch batch = {.rows = rows,
                                   .row_capacity = MAX(1u, scan_batch_size(scan)),
                                   .examine_max = SCAN_BATCH_ROWS,
                                   .arena = &scratch};
    fragment_scan_prefetch(&fragment_scan, &batch);
    for (uint32_t i = 0; i < batch.row_count; i++) fill_prefetch(scan, rows[i].key, rows[i].row);
    arena_close(&scratch);
    return 1 + batch.examined + batch.chain_work;
}

/* Requests the blocks of the keys or ranges after a miss, so that their reads overlap (L7). */
__attribute__((noinline)) static void scan_prefetch(struct position_scan *scan) {
    struct shard *shard = scan->run->shard;
    if (scan->status != STATUS_NOT_CACHED || scan->range_length >= LONG_RANGE_ENTRIES) return;
    uint32_t count_max = scan->until.position - scan->position, work = 0;
    if (scan->row_limit != 0)
        count_max = MIN(count_max, MAX(scan->row_limit, scan_batch_size(scan)));
    struct pack_range range;
    for (uint32_t i = 0; i < count_max && work < shard_prefetch_budget(shard); i++) {
        if (!scan_next_range(scan, &range)) break;
        if (scan->position_kind == POSITION_POINTS && scan->ordinal == 0 && !scan->view.is_past) {
            fill_prefetch(scan, range.lower, fragment_prefetch(scan->table->fragment, range.lower));
            work++;
        } else {
            work += range_prefetch(scan, &range);
        }
    }
    shard->participants->work_left -= MIN(shard->participants->work_left, work);
}

/* Shortens the step of a short request that locks ranges. Its statement may turn out to be large,
 * and has then sent such a request to every shard of this daemon. */
static void scan_limit_short_step(const struct position_scan *scan) {
    const struct run *run = scan->run;
    if (request_header_is_long(&run->message->header)) return;
    const uint32_t read_rows = job_limits(run->shard->store).locking_rows;
    uint32_t *left = &run->shard->participants->work_left;
    *left = MIN(*left, run->message->header.kind == MESSAGE_READ ? read_rows : read_rows / 2);
}

enum scan_stop position_scan_run(struct position_scan *scan) {
    CHECK(scan->lock_mode == LOCK_NONE || scan_is_probe(scan) || scan->run->txn != NULL);
    if (scan->lock_mode != LOCK_NONE && scan->position_kind == POSITION_RANGES)
        scan_limit_short_step(scan);
    struct lock_name awaited;
    bool has_awaited = scan_take_awaited(scan, &awaited);
    enum scan_stop stop = has_awaited ? scan_resume_positions(scan, awaited) : scan_positions(scan);
    if (scan->has_missed) scan_prefetch(scan);
    uint32_t *left = &scan->run->shard->participants->work_left;
    if (scan->work_budget != NULL) /* Count the pushed-down program's work as rows. */
        *left -= (uint32_t)MIN((uint64_t)*left,
                               scan->work_budget->spent / (STEP_WORK_MAX / STEP_ROWS_MAX));
    return stop;
}
