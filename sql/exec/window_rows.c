/* exec/window_rows.c: the buffer for the rows of a window's partition, with several cursors.
 *
 *     input --> [freed     | in memory ........ | in a file ....] --> next partition's first row
 *                            ^ ^      ^ cursors       ^
 *
 * The input is sorted, so a partition ends at the first row with other partition keys. Rows are
 * read from the input only when a cursor needs them.
 *
 *   (WINDOW-ROWS-1) The rows before all cursors are freed once they are at least half of the rows
 *       in memory. The remaining rows are then copied to another arena.
 *   (WINDOW-ROWS-2) If memory is still full, the rest of the partition goes to a spill file, which
 *       each cursor reads through a buffer of its own.
 *   (WINDOW-ROWS-3) The values of the input's latest row are restored before it is asked for the
 *       next one (struct slot_image).
 */
#include "sql/exec/window.h"

#include "row/text/collation.h"

#define TRIM_BYTES ((size_t)256 * 1024)
#define ROWS_FIRST 64

struct window_key {
    uint32_t place; /* the key's position in a packed row */
    uint16_t collation;
};

struct window_rows {
    const struct plan_node *input_node;
    struct stage *input;
    /* The input's latest row. Window functions overwrite these values with other rows, so they are
     * restored before the input is read again (WINDOW-ROWS-3). */
    struct slot_image image;
    bool is_disturbed;
    struct window_key *partition, *order;
    uint32_t partition_count, order_count;
    struct window_cursor *cursors;
    /* the rows in memory, and the spare arena to which window_rows_trim copies those that are still
     * needed (WINDOW-ROWS-1) */
    struct arena *arena, *other;
    size_t trim_at;
    struct packed_row **items; /* the rows in memory, numbered from `first` to first + kept */
    uint64_t first, kept, capacity;
    uint64_t count; /* rows of the partition that have been read */
    bool is_whole;  /* the whole partition has been read */
    bool is_over;   /* the input has ended */
    struct spill *spill;
    struct arena *file_arena;
    const struct packed_row *last; /* the partition's most recently read row */
    /* While rows are spilled, these arenas alternate in holding `last`. */
    struct arena *last_arenas[2];
    struct packed_row *pending; /* the next partition's first row */
    struct arena *pending_arena;
    struct value *values; /* scratch space for the row that is being read */
};

/* ---- opening ---- */

/* Adds a key to the list, unless it is a constant or a column of an enclosing query, which is the
 * same for all rows. */
static void key_add(const struct window_rows *rows, const struct expr *expr,
                    struct window_key *keys, uint32_t *count) {
    const struct plan_node *input = rows->input_node;
    bool is_slot = expr->kind == EXPR_SLOT || expr->kind == EXPR_COLUMN;
    for (uint32_t i = 0; i < input->slot_count && is_slot; i++) {
        if (input->slots[i] != expr->slot) continue;
        keys[(*count)++] = (struct window_key){i, expr->type.collation};
        return;
    }
}

struct window_rows *window_rows_open(struct execution *execution, const struct plan_node *node,
                                     struct stage *input) {
    const struct plan_window *plan = node->window;
    struct window_rows *rows = arena_new(execution->arena, struct window_rows);
    rows->input_node = node->input;
    rows->input = input;
    slot_image_open(&rows->image, execution->arena, node->input);
    rows->partition = arena_array(execution->arena, struct window_key, plan->partition_count);
    rows->order = arena_array(execution->arena, struct window_key, plan->order_count);
    for (uint32_t i = 0; i < plan->partition_count; i++) {
        key_add(rows, plan->partition[i], rows->partition, &rows->partition_count);
    }
    for (uint32_t i = 0; i < plan->order_count; i++) {
        key_add(rows, plan->order[i].expr, rows->order, &rows->order_count);
    }
    rows->arena = exec_arena_open(execution);
    rows->other = exec_arena_open(execution);
    rows->pending_arena = exec_arena_open(execution);
    rows->values = arena_array(execution->arena, struct value, node->input->slot_count + 1);
    rows->trim_at = TRIM_BYTES;
    rows->is_whole = true;
    return rows;
}

void window_cursor_open(struct window_rows *rows, struct window_cursor *cursor) {
    *cursor = (struct window_cursor){.next = rows->cursors};
    rows->cursors = cursor;
}

static void partition_forget(struct window_rows *rows, struct execution *execution) {
    if (rows->spill != NULL) spill_close(execution, rows->spill);
    rows->spill = NULL;
    arena_reset(rows->arena);
    rows->trim_at = TRIM_BYTES;
    rows->first = rows->kept = rows->count = 0;
    rows->last = NULL;
    for (struct window_cursor *cursor = rows->cursors; cursor != NULL; cursor = cursor->next) {
        cursor->at = cursor->read_to = 0;
        cursor->row = NULL;
    }
}

void window_rows_reset(struct window_rows *rows, struct execution *execution) {
    partition_forget(rows, execution);
    rows->pending = NULL;
    rows->image.is_taken = rows->is_disturbed = rows->is_over = false;
    rows->is_whole = true;
}

/* ---- reading ---- */

static void items_grow(struct window_rows *rows, struct execution *execution) {
    uint64_t capacity = MAX((uint64_t)ROWS_FIRST, rows->capacity * 2);
    struct packed_row **items = arena_array(execution->arena, struct packed_row *, capacity);
    if (rows->kept > 0) memcpy(items, rows->items, rows->kept * sizeof *items);
    rows->items = items;
    rows->capacity = capacity;
}

static struct packed_row *row_keep(struct window_rows *rows, struct execution *execution,
                                   uint64_t peers) {
    if (rows->kept == rows->capacity) items_grow(rows, execution);
    struct packed_row *row =
        row_pack(execution, rows->arena, rows->values, rows->input_node->slot_count, peers);
    rows->items[rows->kept++] = row;
    return row;
}

/* Appends the row that is being read to the spill file, which it creates if necessary
 * (WINDOW-ROWS-2). */
static enum status row_to_file(struct window_rows *rows, struct execution *execution,
                               uint64_t peers) {
    if (rows->file_arena == NULL) {
        rows->file_arena = exec_arena_open(execution);
        rows->last_arenas[0] = exec_arena_open(execution);
        rows->last_arenas[1] = exec_arena_open(execution);
    }
    if (rows->spill == NULL) {
        arena_reset(rows->file_arena);
        enum status status = spill_open(execution, rows->file_arena, &rows->spill);
        if (status != STATUS_OK) return status;
        if (execution->context->counts != NULL) execution->context->counts->tables_on_disk++;
    }
    struct arena *arena = rows->last_arenas[rows->count % 2]; /* not the one that holds `last` */
    arena_reset(arena);
    rows->last = row_pack(execution, arena, rows->values, rows->input_node->slot_count, peers);
    return spill_add(execution, rows->spill, rows->last);
}

static enum status row_take(struct window_rows *rows, struct execution *execution, uint64_t peers) {
    bool is_full = rows->kept > 0 && exec_is_full(execution, rows->arena);
    enum status status = STATUS_OK;
    if (rows->spill != NULL || is_full)
        status = row_to_file(rows, execution, peers);
    else
        rows->last = row_keep(rows, execution, peers);
    rows->count++;
    return status;
}

static bool keys_are_equal(const struct window_key *keys, uint32_t count, const struct value *a,
                           const struct value *b, struct waiter *waiter) {
    for (uint32_t i = 0; i < count; i++) {
        uint32_t place = keys[i].place;
        if (value_compare_yielding(&a[place], &b[place], keys[i].collation, waiter) != 0)
            return false;
    }
    return true;
}

/* Reads one row of the input. It is added to the partition, or saved as the first row of the next
 * one. */
static enum status input_read(struct window_rows *rows, struct execution *execution) {
    if (rows->is_disturbed) slot_image_restore(&rows->image, execution->slots);
    rows->is_disturbed = false;
    enum status status = stage_step(rows->input, execution);
    if (status == STATUS_END) rows->is_over = rows->is_whole = true;
    if (status != STATUS_OK) return status == STATUS_END ? STATUS_OK : status;
    slot_image_take(&rows->image, execution->slots);
    memcpy(rows->values, rows->image.values, rows->image.slot_count * sizeof *rows->values);
    const struct value *last = rows->last == NULL ? NULL : rows->last->values;
    struct waiter *waiter = execution->context->waiter;
    bool is_same = last != NULL && keys_are_equal(rows->partition, rows->partition_count, last,
                                                  rows->values, waiter);
    if (is_same) {
        bool is_peer = keys_are_equal(rows->order, rows->order_count, last, rows->values, waiter);
        status = row_take(rows, execution, rows->last->tag + (is_peer ? 0 : 1));
    } else {
        arena_reset(rows->pending_arena);
        rows->pending =
            row_pack(execution, rows->pending_arena, rows->values, rows->input_node->slot_count, 0);
        rows->is_whole = true;
    }
    exec_free_temporaries(execution);
    return status == STATUS_OK ? exec_yield(execution) : status;
}

enum status window_rows_reach(struct window_rows *rows, struct execution *execution,
                              uint64_t number, uint64_t *count_out) {
    enum status status = STATUS_OK;
    while (status == STATUS_OK && !rows->is_whole &&
           (rows->count <= number || rows->spill != NULL)) {
        status = input_read(rows, execution);
    }
    if (status == STATUS_OK && rows->spill != NULL) status = spill_flush(execution, rows->spill);
    *count_out = rows->count;
    return status;
}

enum status window_rows_next(struct window_rows *rows, struct execution *execution) {
    enum status status = STATUS_OK;
    while (status == STATUS_OK && !rows->is_whole) status = input_read(rows, execution);
    if (status != STATUS_OK) return status;
    partition_forget(rows, execution);
    if (rows->pending == NULL && !rows->is_over) status = input_read(rows, execution);
    if (status != STATUS_OK) return status;
    if (rows->pending == NULL) return STATUS_END;
    memcpy(rows->values, rows->pending->values,
           rows->input_node->slot_count * sizeof *rows->values);
    rows->pending = NULL;
    rows->is_whole = rows->is_over;
    return row_take(rows, execution, 0);
}

/* ---- freeing rows (WINDOW-ROWS-1) ---- */

static uint64_t first_wanted(const struct window_rows *rows) {
    uint64_t first = rows->count;
    for (const struct window_cursor *cursor = rows->cursors; cursor != NULL;
         cursor = cursor->next) {
        first = MIN(first, cursor->at);
    }
    return MAX(first, rows->first);
}

enum status window_rows_trim(struct window_rows *rows, struct execution *execution) {
    enum status status = STATUS_OK;
    if (rows->arena->used_bytes < rows->trim_at || rows->spill != NULL) return status;
    uint64_t wanted = first_wanted(rows), gone = wanted - rows->first;
    if (gone * 2 >= rows->kept && rows->last != NULL) {
        bool keeps_last = gone < rows->kept;
        if (!keeps_last) gone = rows->kept - 1; /* keep the last row, to compare the next with */
        for (uint64_t i = gone; i < rows->kept; i++) {
            rows->items[i - gone] = row_pack_copy(execution, rows->other, rows->items[i]);
            if (status == STATUS_OK) status = exec_yield(execution);
        }
        rows->first += gone;
        rows->kept -= gone;
        rows->last = rows->items[rows->kept - 1];
        arena_reset(rows->arena);
        struct arena *emptied = rows->arena;
        rows->arena = rows->other;
        rows->other = emptied;
    }
    rows->trim_at = MAX(TRIM_BYTES, 2 * rows->arena->used_bytes);
    return status;
}

/* ---- access by cursors ---- */

const struct packed_row *window_row_kept(const struct window_rows *rows, uint64_t number) {
    bool is_kept = number >= rows->first && number - rows->first < rows->kept;
    return is_kept ? rows->items[number - rows->first] : NULL;
}

static enum status file_row(struct window_rows *rows, struct execution *execution,
                            struct window_cursor *cursor, uint64_t number) {
    uint64_t file_first = rows->first + rows->kept;
    if (cursor->read_to <= file_first) {
        if (cursor->arena == NULL) cursor->arena = exec_arena_open(execution);
        arena_reset(cursor->arena);
        spill_reader_open(&cursor->reader, rows->spill, cursor->arena);
        cursor->read_to = file_first;
    }
    enum status status = STATUS_OK;
    while (status == STATUS_OK && cursor->read_to <= number) {
        status = spill_read(execution, &cursor->reader, &cursor->row);
        CHECK(status != STATUS_END);
        cursor->read_to++;
        if (status == STATUS_OK) status = exec_yield(execution);
    }
    return status;
}

enum status window_row(struct window_rows *rows, struct execution *execution,
                       struct window_cursor *cursor, uint64_t number,
                       const struct packed_row **row_out) {
    CHECK(number >= cursor->at);
    uint64_t count;
    *row_out = NULL;
    enum status status = window_rows_reach(rows, execution, number, &count);
    if (status != STATUS_OK || number >= count) return status;
    cursor->at = number;
    *row_out = window_row_kept(rows, number);
    if (*row_out != NULL) return exec_yield(execution);
    status = file_row(rows, execution, cursor, number);
    *row_out = cursor->row;
    return status;
}

void window_row_load(struct window_rows *rows, struct execution *execution,
                     const struct packed_row *row) {
    const struct plan_node *input = rows->input_node;
    for (uint32_t i = 0; i < input->slot_count; i++) {
        execution->slots[input->slots[i]] = row->values[i];
    }
    rows->is_disturbed = true;
}
