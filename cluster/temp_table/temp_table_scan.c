/* temp_table_scan.c: scans of temporary tables.
 *
 * Each batch examines a bounded number of index entries, like one request to a shard. A program
 * that aggregates or sorts therefore returns a partial result for each batch. The statement may
 * insert and delete rows between two batches, so the scan remembers the last key that it has passed
 * instead of a pointer to an entry.
 */
#include "base/grow.h"
#include "base/work_budget.h"
#include "cluster/cluster_private.h"
#include "cluster/temp_table/temp_table.h"

#define STRETCH_ENTRIES  4096
#define STRETCH_ROWS_MAX 512

struct local_scan {
    struct reader positions;
    struct pack_range range; /* The range that is being scanned. */
    bool has_range, is_over;
    uint32_t position; /* The index of `range` in the spec's positions. */
    struct buffer passed;
};

enum status local_scan_open(struct scan *scan) {
    struct local_scan *local = arena_new(scan->arena, struct local_scan);
    local->positions = reader_of(scan->spec.positions);
    local->passed = buffer_of(scan->arena);
    scan->local = local;
    return scan_program_open(scan);
}

/* ---- entries ---- */

/* Advances to the next range, and returns false after the last. A point is treated as the range of
 * all entries that begin with it. */
static bool next_range(struct scan *scan, struct local_scan *local) {
    struct slice point;
    if (local->has_range) local->position++;
    local->has_range = false;
    local->passed.size = 0;
    if (scan->spec.position_kind == POSITION_RANGES) {
        if (!unpack_range(&local->positions, &local->range)) return false;
    } else {
        if (!unpack_point(&local->positions, &point)) return false;
        local->range = (struct pack_range){RANGE_UPPER_PREFIX, point, point};
    }
    local->has_range = true;
    return true;
}

static enum local_side upper_side(const struct pack_range *range) {
    if (range->flags & RANGE_UPPER_OPEN) return LOCAL_BEFORE;
    return range->flags & RANGE_UPPER_PREFIX ? LOCAL_AFTER_PREFIX : LOCAL_AFTER;
}

static enum local_side lower_side(const struct pack_range *range) {
    return range->flags & RANGE_LOWER_OPEN ? LOCAL_AFTER : LOCAL_BEFORE;
}

/* Returns the next entry in the scan's direction that has not been passed yet, or NULL. */
static struct local_entry *first_entry(const struct local_scan *local,
                                       const struct local_index *index, uint8_t flags) {
    const struct pack_range *range = &local->range;
    struct slice passed = buffer_slice(&local->passed);
    if (flags & READ_DESCENDING) {
        struct local_entry *entry;
        if (passed.size > 0)
            entry = local_index_seek(index, passed, LOCAL_BEFORE);
        else if (range->flags & RANGE_UPPER_NONE)
            entry = local_index_last(index);
        else
            entry = local_index_seek(index, range->upper, upper_side(range));
        return entry == index->head ? NULL : entry;
    }
    if (passed.size > 0) return local_index_seek(index, passed, LOCAL_AFTER)->next[0];
    if (range->flags & RANGE_LOWER_NONE) return index->head->next[0];
    return local_index_seek(index, range->lower, lower_side(range))->next[0];
}

/* Returns the first entry beyond the range in the scan's direction. The scan stops when it reaches
 * this pointer, which saves a key comparison for each row. */
static const struct local_entry *end_entry(const struct local_scan *local,
                                           const struct local_index *index, uint8_t flags) {
    const struct pack_range *range = &local->range;
    if (flags & READ_DESCENDING) {
        if (range->flags & RANGE_LOWER_NONE) return index->head;
        return local_index_seek(index, range->lower, lower_side(range));
    }
    if (range->flags & RANGE_UPPER_NONE) return NULL;
    return local_index_seek(index, range->upper, upper_side(range))->next[0];
}

/* ---- one batch ---- */

struct stretch {
    struct scan *scan;
    struct local_scan *local;
    struct program_run *run;
    struct scan_row *rows;
    uint32_t count, count_max, examined;
    bool is_collected, has_filter;
    bool is_alone; /* The batch holds one long row, and takes no other. */
};

/* Returns whether the batch must end before `row`, because it has reached its limit of rows or of
 * work. */
static bool stretch_is_full(const struct stretch *stretch, const struct local_row *row) {
    if (stretch->examined == STRETCH_ENTRIES || stretch->count == stretch->count_max) return true;
    if (stretch->run == NULL || stretch->examined == 0) return false;
    return stretch->is_alone || local_row_bytes(row).size > STEP_WORK_MAX ||
           program_work(stretch->run)->spent >= STEP_WORK_MAX;
}

static enum status stretch_row(struct stretch *stretch, const struct local_row *row) {
    struct slice bytes = local_row_bytes(row);
    struct scan_row *out = &stretch->rows[stretch->count];
    bool accepts = true;
    stretch->is_alone = bytes.size > STEP_WORK_MAX;
    if (stretch->has_filter) {
        enum status status = program_accepts(stretch->run, bytes, &accepts);
        if (status != STATUS_OK || !accepts) return status;
    }
    if (stretch->is_collected && stretch->is_alone &&
        program_has_groups(stretch->scan->home.program))
        return program_collect_alone(stretch->run, bytes);
    if (stretch->is_collected) return program_collect(stretch->run, bytes);
    stretch->count++;
    /* The row need not be copied, because it is immutable and outlives the statement
     * (TEMP-TABLE-1). */
    *out = (struct scan_row){.ordinal = stretch->local->position, .bytes = bytes};
    if (stretch->run == NULL) return STATUS_OK;
    struct buffer output = buffer_of(&stretch->scan->scan_arena);
    return program_output(stretch->run, bytes, &output, &out->bytes);
}

/* Adds rows of the current range to the batch. Sets *is_end_out if the range is exhausted. */
static enum status stretch_range(struct stretch *stretch, bool *is_end_out) {
    struct local_scan *local = stretch->local;
    const struct scan_spec *spec = &stretch->scan->spec;
    const struct local_index *index = &local_table_of(spec->table)->indexes[spec->index];
    bool is_descending = (spec->flags & READ_DESCENDING) != 0;
    struct local_entry *entry = first_entry(local, index, spec->flags), *last = NULL;
    const struct local_entry *end = end_entry(local, index, spec->flags);
    enum status status = STATUS_OK;
    *is_end_out = true;
    /* If the lower bound is above the upper bound, the range is empty and the loop would never
     * reach `end`. */
    if (entry != NULL && entry != end && end != NULL && end != index->head) {
        int order = slice_compare(local_entry_key(entry), local_entry_key(end));
        if (is_descending ? order < 0 : order > 0) return STATUS_OK;
    }
    while (entry != NULL && entry != end && status == STATUS_OK) {
        if (stretch_is_full(stretch, entry->row)) {
            *is_end_out = false;
            break;
        }
        stretch->examined++;
        status = stretch_row(stretch, entry->row);
        last = entry;
        entry = is_descending ? entry->previous : entry->next[0];
    }
    if (last == NULL) return status;
    local->passed.size = 0;
    buffer_append(&local->passed, local_entry_key(last));
    return status;
}

/* Makes the program's partial aggregates or sorted rows the rows of the batch. */
static enum status stretch_collected(struct stretch *stretch) {
    struct arena *arena = &stretch->scan->scan_arena;
    uint32_t capacity = 0;
    struct slice row;
    stretch->rows = NULL;
    enum status status = program_finish(stretch->run);
    while (status == STATUS_OK && (status = program_next(stretch->run, &row)) == STATUS_OK) {
        stretch->rows =
            array_grow(arena, stretch->rows, stretch->count, &capacity, sizeof *stretch->rows);
        stretch->rows[stretch->count++] = (struct scan_row){.bytes = row};
    }
    return status == STATUS_END ? STATUS_OK : status;
}

static enum status stretch_open(struct stretch *stretch, struct scan *scan) {
    struct local_scan *local = scan->local;
    const struct scan_spec *spec = &scan->spec;
    const struct scan_program *home = &scan->home;
    *stretch = (struct stretch){.scan = scan, .local = local, .count_max = STRETCH_ROWS_MAX};
    arena_reset(&scan->scan_arena);
    if (home->program != NULL) {
        enum status status = program_start(home->program, home->values, home->value_count,
                                           &scan->scan_arena, &stretch->run);
        if (status != STATUS_OK) return status;
        program_work(stretch->run)->waiter = scan->txn->waiter;
        stretch->has_filter = program_has_filter(home->program);
        stretch->is_collected = program_is_collected(home->program);
    }
    if (spec->row_limit != 0 && !stretch->is_collected)
        stretch->count_max = MIN(stretch->count_max, spec->row_limit - scan->rows_given);
    stretch->rows = arena_array(&scan->scan_arena, struct scan_row, stretch->count_max + 1);
    return STATUS_OK;
}

static enum status stretch_run(struct stretch *stretch) {
    struct local_scan *local = stretch->local;
    enum status status = STATUS_OK;
    while (status == STATUS_OK) {
        bool is_end = true;
        if (local->has_range) status = stretch_range(stretch, &is_end);
        if (!is_end) break;
        if (status == STATUS_OK && !next_range(stretch->scan, local)) {
            local->is_over = true;
            break;
        }
    }
    if (local->positions.failed) return STATUS_CORRUPT;
    return status == STATUS_OK && stretch->is_collected ? stretch_collected(stretch) : status;
}

enum status local_scan_next(struct scan *scan, struct scan_batch *batch_out) {
    struct local_scan *local = scan->local;
    const struct scan_spec *spec = &scan->spec;
    const struct program *program = scan->home.program;
    while (!local->is_over) {
        struct stretch stretch;
        bool is_limited = spec->row_limit != 0 && scan->rows_given >= spec->row_limit;
        if (is_limited && (program == NULL || !program_is_collected(program))) break;
        enum status status = stretch_open(&stretch, scan);
        if (status == STATUS_OK) status = stretch_run(&stretch);
        if (status != STATUS_OK) {
            struct txn_error error = {.status = status, .table = spec->table, .index = spec->index};
            txn_set_error(scan->txn, &error);
            return status;
        }
        scan->rows_given += stretch.count;
        *batch_out = (struct scan_batch){.rows = stretch.rows, .count = stretch.count};
        if (stretch.count > 0) return STATUS_OK;
        if (!local->is_over && waiter_wait(scan->txn->waiter, WAIT_YIELD) == WAIT_CANCELLED)
            return STATUS_CANCELLED;
    }
    return STATUS_END;
}
