/* temp_table_scan.c: scans of temporary tables, and of the copies of fully replicated ones.
 *
 * Each batch examines a bounded number of index entries, like one request to a shard. A program
 * that aggregates or sorts therefore returns a partial result for each batch. The statement may
 * insert and delete rows between two batches, so the scan remembers the last key that it has passed
 * instead of a cursor. For the same reason it copies the rows of a temporary table.
 */
#include "base/grow.h"
#include "base/work_budget.h"
#include "base/yielding_copy.h"
#include "cluster/temp_table/temp_table.h"
#include "row/program/program.h"

#define BATCH_ENTRIES   4096
#define BATCH_ROWS_MAX  512
#define BATCH_BYTES_MAX (256 * KIB) /* The size of the copied rows at which a batch ends. */

struct temp_scan {
    const struct spill_tree *indexes;
    struct reader positions;
    struct pack_range range; /* The range that is being scanned. */
    bool has_range, is_over;
    uint32_t position;             /* The index of `range` in the spec's positions. */
    struct buffer passed, current; /* The keys of the last entry, and of the one after it. */
    struct buffer primary_key;
    struct buffer long_row; /* Unlike the batch's arena, it counts as the statement's memory. */
};

enum status temp_scan_open(struct scan *scan, const struct spill_tree *indexes) {
    struct temp_scan *temp = arena_new(scan->arena, struct temp_scan);
    temp->indexes = indexes;
    temp->positions = reader_of(scan->spec.positions);
    temp->passed = temp->current = temp->primary_key = temp->long_row = buffer_of(scan->arena);
    scan->temp = temp;
    return scan_program_open(scan);
}

/* ---- entries ---- */

/* Advances to the next range, and returns false after the last. A point is treated as the range of
 * all entries that begin with it. */
static bool next_range(struct scan *scan, struct temp_scan *temp) {
    struct slice point;
    if (temp->has_range) temp->position++;
    temp->has_range = false;
    temp->passed.size = 0;
    if (scan->spec.position_kind == POSITION_RANGES) {
        if (!unpack_range(&temp->positions, &temp->range)) return false;
    } else {
        if (!unpack_point(&temp->positions, &point)) return false;
        temp->range = (struct pack_range){RANGE_UPPER_PREFIX, point, point};
    }
    temp->has_range = true;
    return true;
}

static struct spill_bound upper_bound(const struct pack_range *range) {
    if (range->flags & RANGE_UPPER_NONE) return (struct spill_bound){.side = SPILL_AFTER_PREFIX};
    if (range->flags & RANGE_UPPER_OPEN) return (struct spill_bound){range->upper, SPILL_BEFORE};
    return (struct spill_bound){range->upper, range->flags & RANGE_UPPER_PREFIX ? SPILL_AFTER_PREFIX
                                                                                : SPILL_AFTER};
}

static struct spill_bound lower_bound(const struct pack_range *range) {
    if (range->flags & RANGE_LOWER_NONE) return (struct spill_bound){.side = SPILL_BEFORE};
    return (struct spill_bound){range->lower,
                                range->flags & RANGE_LOWER_OPEN ? SPILL_AFTER : SPILL_BEFORE};
}

/* Returns the row of the entry that the cursor has just passed. */
static enum status entry_row(struct scan *scan, const struct spill_cursor *cursor,
                             struct slice *row_out) {
    struct slice value;
    const enum status status = spill_cursor_value(cursor, &value);
    if (status != STATUS_OK) return status;
    *row_out = value;
    if (scan->copy != NULL) memcpy(row_out, value.data, sizeof *row_out); /* See copy_rows.h. */
    if (scan->copy != NULL || scan->spec.index == 0) return STATUS_OK;
    buffer_replace(&scan->temp->primary_key, value);
    return spill_tree_get(&scan->temp->indexes[0], buffer_slice(&scan->temp->primary_key), row_out);
}

/* ---- one batch ---- */

struct temp_batch {
    struct scan *scan;
    struct temp_scan *temp;
    struct program_run *run;
    struct scan_row *rows;
    uint32_t count, count_max, examined;
    size_t copied_bytes;
    bool is_collected, has_filter;
    bool is_alone; /* The batch holds one long row, and takes no other. */
};

/* Returns whether the batch must end before `row`, because it has reached its limit of rows or of
 * work. */
static bool batch_is_full(const struct temp_batch *batch, struct slice row) {
    if (batch->copied_bytes >= BATCH_BYTES_MAX) return true;
    if (batch->examined == BATCH_ENTRIES || batch->count == batch->count_max) return true;
    if (batch->run == NULL || batch->examined == 0) return false;
    return batch->is_alone || row.size > STEP_WORK_MAX ||
           program_work(batch->run)->spent >= STEP_WORK_MAX;
}

/* Copies a row out of its page. A long row ends the batch, so one buffer serves all of them. */
static enum status batch_copy(struct temp_batch *batch, struct slice *row_io) {
    struct buffer *long_row = &batch->temp->long_row;
    batch->copied_bytes += row_io->size;
    if (row_io->size < BATCH_BYTES_MAX) {
        *row_io = arena_copy(&batch->scan->scan_arena, *row_io);
        return STATUS_OK;
    }
    if (row_io->size > long_row->capacity && !arena_has_room(long_row->arena, row_io->size))
        return STATUS_FULL;
    long_row->size = 0;
    yielding_append(batch->scan->txn->waiter, long_row, *row_io);
    *row_io = buffer_slice(long_row);
    return spill_pages_trim(batch->temp->indexes->pages);
}

static enum status batch_row(struct temp_batch *batch, struct slice bytes) {
    struct scan_row *out = &batch->rows[batch->count];
    bool accepts = true;
    if (expiry_rejects(&batch->scan->expiry, batch->scan->spec.table->layout, bytes))
        return STATUS_OK;
    batch->is_alone = bytes.size > STEP_WORK_MAX;
    if (batch->has_filter) {
        enum status status = program_accepts(batch->run, bytes, &accepts);
        if (status != STATUS_OK || !accepts) return status;
    }
    if (batch->is_collected && batch->is_alone &&
        program_has_groups(batch->scan->own_program.program))
        return program_collect_alone(batch->run, bytes);
    if (batch->is_collected) return program_collect(batch->run, bytes);
    batch->count++;
    *out = (struct scan_row){.ordinal = batch->temp->position, .bytes = bytes};
    if (batch->run == NULL) return STATUS_OK;
    struct buffer output = buffer_of(&batch->scan->scan_arena);
    return program_output(batch->run, bytes, &output, &out->bytes);
}

/* Adds rows of the current range to the batch. Sets *is_end_out if the range is exhausted. */
static enum status batch_range(struct temp_batch *batch, bool *is_end_out) {
    struct temp_scan *temp = batch->temp;
    const struct scan_spec *spec = &batch->scan->spec;
    const bool is_descending = (spec->flags & READ_DESCENDING) != 0;
    const enum spill_direction direction = is_descending ? SPILL_BACKWARD : SPILL_FORWARD;
    const struct spill_bound lower = lower_bound(&temp->range), upper = upper_bound(&temp->range);
    struct spill_bound start = is_descending ? upper : lower;
    if (temp->passed.size > 0)
        start = (struct spill_bound){buffer_slice(&temp->passed),
                                     is_descending ? SPILL_BEFORE : SPILL_AFTER};
    struct spill_cursor cursor;
    struct slice key, row;
    enum status status = spill_tree_seek(&temp->indexes[spec->index], start, &cursor);
    *is_end_out = true;
    while (status == STATUS_OK &&
           (status = spill_cursor_step(&cursor, direction, &key)) == STATUS_OK) {
        if (is_descending ? spill_key_is_before(key, &lower) : !spill_key_is_before(key, &upper))
            break;
        buffer_replace(&temp->current, key);
        row = SLICE_EMPTY;
        if (!batch_is_full(batch, row)) status = entry_row(batch->scan, &cursor, &row);
        if (status != STATUS_OK) break;
        if (batch_is_full(batch, row)) {
            *is_end_out = false;
            break;
        }
        batch->examined++;
        buffer_replace(&temp->passed, buffer_slice(&temp->current));
        if (batch->scan->copy == NULL) status = batch_copy(batch, &row);
        if (status == STATUS_OK) status = batch_row(batch, row);
    }
    return status == STATUS_END ? STATUS_OK : status;
}

/* Fills the batch with the partial aggregates or the sorted rows that the scan's pushed-down
 * program has collected. */
static enum status batch_collected(struct temp_batch *batch) {
    struct arena *arena = &batch->scan->scan_arena;
    uint32_t capacity = 0;
    struct slice row;
    batch->rows = NULL;
    enum status status = program_finish(batch->run);
    while (status == STATUS_OK && (status = program_next(batch->run, &row)) == STATUS_OK) {
        batch->rows = array_grow(arena, batch->rows, batch->count, &capacity, sizeof *batch->rows);
        batch->rows[batch->count++] = (struct scan_row){.bytes = row};
    }
    return status == STATUS_END ? STATUS_OK : status;
}

static enum status batch_open(struct temp_batch *batch, struct scan *scan) {
    struct temp_scan *temp = scan->temp;
    const struct scan_spec *spec = &scan->spec;
    const struct scan_program *own_program = &scan->own_program;
    *batch = (struct temp_batch){.scan = scan, .temp = temp, .count_max = BATCH_ROWS_MAX};
    arena_reset(&scan->scan_arena);
    if (own_program->program != NULL) {
        enum status status =
            program_start(own_program->program, own_program->values, own_program->value_count,
                          &scan->scan_arena, &batch->run);
        if (status != STATUS_OK) return status;
        program_work(batch->run)->waiter = scan->txn->waiter;
        batch->has_filter = program_has_filter(own_program->program);
        batch->is_collected = program_is_collected(own_program->program);
    }
    if (spec->row_limit != 0 && !batch->is_collected)
        batch->count_max = MIN(batch->count_max, spec->row_limit - scan->rows_given);
    batch->rows = arena_array(&scan->scan_arena, struct scan_row, batch->count_max + 1);
    return STATUS_OK;
}

static enum status batch_run(struct temp_batch *batch) {
    struct temp_scan *temp = batch->temp;
    enum status status = STATUS_OK;
    while (status == STATUS_OK) {
        bool is_end = true;
        if (temp->has_range) status = batch_range(batch, &is_end);
        if (!is_end) break;
        if (status == STATUS_OK && !next_range(batch->scan, temp)) {
            temp->is_over = true;
            break;
        }
    }
    if (temp->positions.failed) return STATUS_CORRUPT;
    return status == STATUS_OK && batch->is_collected ? batch_collected(batch) : status;
}

enum status temp_scan_next(struct scan *scan, struct scan_batch *batch_out) {
    struct temp_scan *temp = scan->temp;
    const struct scan_spec *spec = &scan->spec;
    const struct program *program = scan->own_program.program;
    while (!temp->is_over) {
        struct temp_batch batch;
        bool is_limited = spec->row_limit != 0 && scan->rows_given >= spec->row_limit;
        if (is_limited && (program == NULL || !program_is_collected(program))) break;
        enum status status = batch_open(&batch, scan);
        if (status == STATUS_OK && scan->copy == NULL)
            status = temp_table_use(temp_table_of(spec->table), scan->txn->waiter);
        if (status == STATUS_OK) status = batch_run(&batch);
        if (status != STATUS_OK) {
            struct txn_error error = {.status = status, .table = spec->table, .index = spec->index};
            txn_set_error(scan->txn, &error);
            return status;
        }
        scan->rows_given += batch.count;
        scan_note_examined(scan, batch.examined);
        *batch_out = (struct scan_batch){.rows = batch.rows, .count = batch.count};
        if (batch.count > 0) return STATUS_OK;
        if (!temp->is_over && waiter_wait(scan->txn->waiter, WAIT_YIELD) == WAIT_CANCELLED)
            return STATUS_CANCELLED;
    }
    return STATUS_END;
}
