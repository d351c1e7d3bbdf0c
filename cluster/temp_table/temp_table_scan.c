/* temp_table_scan.c: scans of temporary tables, and of the copies of fully replicated ones.
 *
 * Each batch examines a bounded number of index entries, like one request to a shard. A program
 * that aggregates or sorts therefore returns a partial result for each batch. The statement may
 * insert and delete rows between two batches, so the scan remembers the last key that it has passed
 * instead of a pointer to an entry.
 */
#include "base/grow.h"
#include "base/work_budget.h"
#include "cluster/temp_table/temp_table.h"
#include "row/program/program.h"

#define BATCH_ENTRIES  4096
#define BATCH_ROWS_MAX 512

struct temp_scan {
    const struct temp_index *index;
    struct reader positions;
    struct pack_range range; /* The range that is being scanned. */
    bool has_range, is_over;
    uint32_t position; /* The index of `range` in the spec's positions. */
    struct buffer passed;
};

enum status temp_scan_open(struct scan *scan, const struct temp_index *indexes) {
    struct temp_scan *temp = arena_new(scan->arena, struct temp_scan);
    temp->index = &indexes[scan->spec.index];
    temp->positions = reader_of(scan->spec.positions);
    temp->passed = buffer_of(scan->arena);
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

static enum temp_side upper_side(const struct pack_range *range) {
    if (range->flags & RANGE_UPPER_OPEN) return TEMP_BEFORE;
    return range->flags & RANGE_UPPER_PREFIX ? TEMP_AFTER_PREFIX : TEMP_AFTER;
}

static enum temp_side lower_side(const struct pack_range *range) {
    return range->flags & RANGE_LOWER_OPEN ? TEMP_AFTER : TEMP_BEFORE;
}

/* Returns the next entry in the scan's direction that has not been passed yet, or NULL. */
static struct temp_entry *first_entry(const struct temp_scan *temp, const struct temp_index *index,
                                      uint8_t flags) {
    const struct pack_range *range = &temp->range;
    struct slice passed = buffer_slice(&temp->passed);
    if (flags & READ_DESCENDING) {
        struct temp_entry *entry;
        if (passed.size > 0)
            entry = temp_index_seek(index, passed, TEMP_BEFORE);
        else if (range->flags & RANGE_UPPER_NONE)
            entry = temp_index_last(index);
        else
            entry = temp_index_seek(index, range->upper, upper_side(range));
        return entry == index->head ? NULL : entry;
    }
    if (passed.size > 0) return temp_index_seek(index, passed, TEMP_AFTER)->next[0];
    if (range->flags & RANGE_LOWER_NONE) return index->head->next[0];
    return temp_index_seek(index, range->lower, lower_side(range))->next[0];
}

/* Returns the first entry beyond the range in the scan's direction. The scan stops when it reaches
 * this pointer, which saves a key comparison for each row. */
static const struct temp_entry *end_entry(const struct temp_scan *temp,
                                          const struct temp_index *index, uint8_t flags) {
    const struct pack_range *range = &temp->range;
    if (flags & READ_DESCENDING) {
        if (range->flags & RANGE_LOWER_NONE) return index->head;
        return temp_index_seek(index, range->lower, lower_side(range));
    }
    if (range->flags & RANGE_UPPER_NONE) return NULL;
    return temp_index_seek(index, range->upper, upper_side(range))->next[0];
}

/* ---- one batch ---- */

struct temp_batch {
    struct scan *scan;
    struct temp_scan *temp;
    struct program_run *run;
    struct scan_row *rows;
    uint32_t count, count_max, examined;
    bool is_collected, has_filter;
    bool is_alone; /* The batch holds one long row, and takes no other. */
};

/* Returns whether the batch must end before `row`, because it has reached its limit of rows or of
 * work. */
static bool batch_is_full(const struct temp_batch *batch, const struct temp_row *row) {
    if (batch->examined == BATCH_ENTRIES || batch->count == batch->count_max) return true;
    if (batch->run == NULL || batch->examined == 0) return false;
    return batch->is_alone || temp_row_bytes(row).size > STEP_WORK_MAX ||
           program_work(batch->run)->spent >= STEP_WORK_MAX;
}

static enum status batch_row(struct temp_batch *batch, const struct temp_row *row) {
    struct slice bytes = temp_row_bytes(row);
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
    /* The row need not be copied, because it is immutable and outlives the statement
     * (TEMP-TABLE-1). */
    *out = (struct scan_row){.ordinal = batch->temp->position, .bytes = bytes};
    if (batch->run == NULL) return STATUS_OK;
    struct buffer output = buffer_of(&batch->scan->scan_arena);
    return program_output(batch->run, bytes, &output, &out->bytes);
}

/* Adds rows of the current range to the batch. Sets *is_end_out if the range is exhausted. */
static enum status batch_range(struct temp_batch *batch, bool *is_end_out) {
    struct temp_scan *temp = batch->temp;
    const struct scan_spec *spec = &batch->scan->spec;
    const struct temp_index *index = temp->index;
    bool is_descending = (spec->flags & READ_DESCENDING) != 0;
    struct temp_entry *entry = first_entry(temp, index, spec->flags), *last = NULL;
    const struct temp_entry *end = end_entry(temp, index, spec->flags);
    enum status status = STATUS_OK;
    *is_end_out = true;
    /* If the lower bound is above the upper bound, the range is empty and the loop would never
     * reach `end`. */
    if (entry != NULL && entry != end && end != NULL && end != index->head) {
        int order = slice_compare(temp_entry_key(entry), temp_entry_key(end));
        if (is_descending ? order < 0 : order > 0) return STATUS_OK;
    }
    while (entry != NULL && entry != end && status == STATUS_OK) {
        if (batch_is_full(batch, entry->row)) {
            *is_end_out = false;
            break;
        }
        batch->examined++;
        status = batch_row(batch, entry->row);
        last = entry;
        entry = is_descending ? entry->previous : entry->next[0];
    }
    if (last == NULL) return status;
    temp->passed.size = 0;
    buffer_append(&temp->passed, temp_entry_key(last));
    return status;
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
