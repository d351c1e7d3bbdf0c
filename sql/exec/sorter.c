/* exec/sorter.c: external merge sort, with top-N and duplicate removal.
 *
 * See Knuth, "The Art of Computer Programming", volume 3, section 5.4. Each piece of PIECE_ROWS
 * rows is sorted into a run, and a heap merges the runs. When memory is full, the runs in memory
 * are merged into one run in a spill file:
 *
 *   rows --> piece, piece, piece, ..          (memory)  --+
 *              \ full: merged \                            +--> heap of runs --> rows in order
 *               file run, file run, ..                   --+
 *                 \ too many of one level: merged into a run of the next
 *
 *   (SORTER-1) The sort is stable. Each row's tag is its number in the input, and breaks ties.
 *   (SORTER-2) The sorter never blocks other fibers for longer than one pass over one piece.
 *       Comparisons of strings count towards the work budget, and merging can yield at each row.
 *   (SORTER-3) Strings are compared directly and not through collation sort keys. A sort key is
 *       as long as its string, and the first character that differs nearly always decides.
 *   (SORTER-4) For a small limit (top-N), rows are collected up to about twice the limit. They are
 *       then sorted and cut to the limit, and later rows that sort after the last kept one are
 *       rejected at once.
 *   (SORTER-5) Each row is stored with an abbreviated key, a 64-bit prefix of its first sort key
 *       (base/abbreviated_sort.h). So most comparisons are between two integers.
 *   (SORTER-6) With SORTER_FIRST, duplicates are dropped when a piece is sorted and when file runs
 *       are merged. Once memory holds more than a few rows, a hash table rejects duplicates as they
 *       are added, so that no two pieces share a key.
 *   (SORTER-7) A merge needs a buffer for each file run, which holds at least one row. So fewer
 *       runs are merged at once if rows are long or memory is short.
 */
#include "sql/exec/sorter.h"

#include "base/abbreviated_sort.h"
#include "base/grow.h"
#include "base/work_budget.h"
#include "base/yielding_copy.h"
#include "row/text/collation.h"

#define PIECE_ROWS         4096
#define FAN_IN_MAX         64
#define MERGE_BYTES_MIN    MIB /* the read buffers that a merge may always have (SORTER-7) */
#define KEEP_FEW_MAX       8192
#define KEEP_MORE          1024
#define REST_ROWS_MAX      (2 * KEEP_FEW_MAX + KEEP_MORE) /* most rows that are sorted at once */
#define ROWS_FIRST         128
#define UNHASHED_ROWS_MAX  256 /* rows added before duplicates are found by hash (SORTER-6) */
#define UNHASHED_BYTES_MAX (256 * KIB)
static_assert(UNHASHED_ROWS_MAX < PIECE_ROWS, "rows that may repeat are in one piece");

/* The kind of value from which the abbreviated keys are made. An abbreviated key is a 64-bit prefix
 * of a row's first sort key (SORTER-5), and only those of the same kind can be compared. */
enum key_kind { ABBREVIATE_UNDECIDED, ABBREVIATE_STRINGS, ABBREVIATE_INTEGERS, ABBREVIATE_NONE };

/* A sorted run of rows, in memory or in a file. */
struct run {
    struct packed_row *next; /* the run's smallest remaining row, or NULL at its end */
    uint64_t at, end;        /* for a run in memory, its remaining range in sorter.rows */
    struct spill *spill;     /* the run's file, or NULL for a run in memory */
    struct spill_reader reader;
    uint32_t level; /* how many merges of files have led to it */
};

struct run_list {
    struct run *items;
    uint32_t count, capacity;
};

struct sorter {
    struct execution *execution;
    struct sorter_spec spec;
    /* `arena` holds the rows, `other` is the spare for keep_top_rows, and the last two hold the
 * buffers of the files. */
    struct arena *arena, *other, *read_arena, *write_arena;
    struct abbreviated_item *rows, *spare; /* each item points to a struct packed_row */
    enum key_kind key_kind;
    /* the keys of the rows in memory, for dropping duplicates (SORTER-6); lives in `arena` */
    struct value_table seen;
    uint16_t *collations; /* the collation of each sort key */
    struct arena *given_arena;
    uint64_t count, capacity, piece_start; /* rows[piece_start ..) are not sorted yet */
    uint64_t added, given, row_bytes_max;
    /* In a top-N sort, the last of the N best rows so far. Rows that sort after it are dropped at
     * once (SORTER-4). */
    struct packed_row *last_kept;
    struct run_list memory_runs, file_runs;
    struct run **heap;
    uint32_t heap_count, heap_capacity;
    /* the limit is small, so only the first spec.keep rows are kept while rows are added (SORTER-4)
     */
    bool is_top_n;
    bool is_finished;
};

static void seen_forget(struct sorter *sorter) {
    value_table_open(&sorter->seen, sorter->arena, sorter->collations, sorter->spec.key_count, 0);
    value_table_set_waiter(&sorter->seen, sorter->execution->context->waiter);
}

struct sorter *sorter_open(struct execution *execution, const struct sorter_spec *spec) {
    struct sorter *sorter = arena_new(execution->arena, struct sorter);
    sorter->execution = execution;
    sorter->spec = *spec;
    sorter->arena = exec_arena_open(execution);
    sorter->is_top_n = spec->keep <= KEEP_FEW_MAX;
    sorter->collations = arena_array(execution->arena, uint16_t, spec->key_count + 1);
    for (uint32_t i = 0; i < spec->key_count; i++) sorter->collations[i] = spec->keys[i].collation;
    seen_forget(sorter);
    return sorter;
}

static void file_runs_close(struct sorter *sorter) {
    for (uint32_t i = 0; i < sorter->file_runs.count; i++) {
        spill_close(sorter->execution, sorter->file_runs.items[i].spill);
    }
    sorter->file_runs.count = 0;
}

void sorter_reset(struct sorter *sorter, uint64_t keep) {
    file_runs_close(sorter);
    yielding_arena_reset(sorter->execution->context->waiter, sorter->arena);
    if (sorter->other != NULL) arena_reset(sorter->other);
    if (sorter->read_arena != NULL) arena_reset(sorter->read_arena);
    seen_forget(sorter);
    sorter->key_kind = ABBREVIATE_UNDECIDED;
    sorter->spec.keep = keep;
    sorter->is_top_n = keep <= KEEP_FEW_MAX;
    sorter->count = sorter->piece_start = sorter->added = sorter->given = 0;
    sorter->memory_runs.count = sorter->heap_count = 0;
    sorter->last_kept = NULL;
    sorter->is_finished = false;
}

/* ---- comparing ---- */

/* Compares one key of two rows. Comparing strings counts towards the work budget and may yield
 * (SORTER-2). */
static int key_compare(const struct sorter *sorter, uint32_t key, const struct value *a,
                       const struct value *b) {
    struct waiter *waiter = sorter->execution->context->waiter;
    if (value_orders_by_int(a, b)) return (a->i > b->i) - (a->i < b->i);
    if (a->kind != VALUE_STRING || b->kind != VALUE_STRING)
        return value_compare_yielding(a, b, COLLATION_BINARY, waiter);
    if (value_are_long_texts(a, b))
        return value_compare_yielding(a, b, sorter->collations[key], waiter);
    waiter_count(waiter, a->size);
    return collation_compare(sorter->collations[key], value_slice(a), value_slice(b));
}

static int keys_compare(const struct sorter *sorter, const struct value *a, const struct value *b) {
    for (uint32_t i = 0; i < sorter->spec.key_count; i++) {
        int order = key_compare(sorter, i, &a[i], &b[i]);
        if (order != 0) return sorter->spec.keys[i].is_descending ? -order : order;
    }
    return 0;
}

static int rows_compare(const struct sorter *sorter, const struct packed_row *a,
                        const struct packed_row *b) {
    int order = keys_compare(sorter, a->values, b->values);
    return order != 0 ? order : (a->tag > b->tag) - (a->tag < b->tag); /* keep it stable */
}

/* Compares the sort keys of two packed rows. The parameters have a shape fixed by struct
 * full_key_order. */
static int packed_rows_compare(const void *a, const void *b, void *sorter) {
    return keys_compare(sorter, ((const struct packed_row *)a)->values,
                        ((const struct packed_row *)b)->values);
}

/* ---- abbreviated keys (SORTER-5) ---- */

static uint64_t abbreviate_string(const struct sorter *sorter, const struct value *key) {
    struct work_budget work_budget = {.waiter = sorter->execution->context->waiter};
    return collation_abbreviated_key(sorter->collations[0], value_slice(key),
                                     key->size < COLLATION_BYTES_SHORT ? NULL : &work_budget);
}

/* Returns the abbreviated key of an integer. Signed and unsigned values together need 65 bits, so
 * the lowest bit is dropped. */
static uint64_t abbreviate_integer(const struct value *key) {
    const uint64_t half = UINT64_C(1) << 63;
    if (key->kind == VALUE_INT && key->i < 0) return (key->u ^ half) >> 1;
    return (half >> 1) + (key->u >> 1);
}

static enum key_kind key_kind_of(const struct value *key) {
    if (key->kind == VALUE_STRING) return ABBREVIATE_STRINGS;
    return key->kind == VALUE_INT || key->kind == VALUE_UINT ? ABBREVIATE_INTEGERS
                                                             : ABBREVIATE_NONE;
}

/* Returns the abbreviated key for a row's first sort key. NULL sorts before all other values. */
static uint64_t abbreviate(struct sorter *sorter, const struct value *key) {
    if (sorter->spec.key_count == 0 || sorter->key_kind == ABBREVIATE_NONE) return 0;
    uint64_t head = 0;
    if (key->kind != VALUE_NULL) {
        enum key_kind use = key_kind_of(key);
        if (sorter->key_kind == ABBREVIATE_UNDECIDED) sorter->key_kind = use;
        /* The keys are of mixed kinds, or of a kind without abbreviation. Clear the abbreviated
         * keys of the earlier rows and stop using them. */
        if (sorter->key_kind != use || use == ABBREVIATE_NONE) {
            for (uint64_t i = 0; i < sorter->count; i++) sorter->rows[i].head = 0;
            sorter->key_kind = ABBREVIATE_NONE;
        }
        if (sorter->key_kind == ABBREVIATE_NONE) return 0;
        head = use == ABBREVIATE_STRINGS ? abbreviate_string(sorter, key) : abbreviate_integer(key);
    }
    return sorter->spec.keys[0].is_descending ? ~head : head;
}

/* ---- duplicates (SORTER-6) ---- */

/* Returns whether duplicates are found through the hash table. Fills the table when the rows in
 * memory first exceed the threshold. */
static bool seen_is_in_use(struct sorter *sorter) {
    if (sorter->spec.repeats == SORTER_ALL) return false;
    if (sorter->seen.count > 0) return true;
    if (sorter->count < UNHASHED_ROWS_MAX && sorter->arena->used_bytes < UNHASHED_BYTES_MAX)
        return false;
    for (uint64_t i = 0; i < sorter->count; i++) {
        struct value *values = ((struct packed_row *)sorter->rows[i].item)->values;
        value_table_add_placed(&sorter->seen, value_table_hash(&sorter->seen, values), values);
    }
    return true;
}

/* Removes the duplicates from sorted rows, and returns how many rows are left. */
static uint64_t repeats_drop(struct sorter *sorter, struct abbreviated_item *rows, uint64_t count) {
    uint64_t kept = MIN(count, (uint64_t)1);
    for (uint64_t i = 1; i < count; i++) {
        const struct abbreviated_item *last = &rows[kept - 1];
        if (last->head != rows[i].head ||
            packed_rows_compare(last->item, rows[i].item, sorter) != 0)
            rows[kept++] = rows[i];
    }
    return kept;
}

/* ---- runs ---- */

static struct run *run_add(struct sorter *sorter, struct run_list *list) {
    list->items = array_grow(sorter->execution->arena, list->items, list->count, &list->capacity,
                             sizeof *list->items);
    struct run *run = &list->items[list->count++];
    *run = (struct run){0};
    return run;
}

/* Sorts the rows that are in no sorted run yet. They are still in input order and the sort is
 * stable, so ties need not be broken by the row numbers in their tags (SORTER-1). */
static void rest_sort(struct sorter *sorter) {
    struct abbreviated_item *rest = sorter->rows + sorter->piece_start;
    uint64_t count = sorter->count - sorter->piece_start;
    abbreviated_sort_yielding(rest, sorter->spare, count,
                              &(struct full_key_order){packed_rows_compare, sorter},
                              sorter->execution->context->waiter);
    if (sorter->spec.repeats == SORTER_FIRST)
        sorter->count = sorter->piece_start + repeats_drop(sorter, rest, count);
}

/* Sorts the rows that are in no run yet into a new run in memory. */
static void piece_sort(struct sorter *sorter) {
    if (sorter->count == sorter->piece_start) return;
    rest_sort(sorter);
    struct run *run = run_add(sorter, &sorter->memory_runs);
    run->at = sorter->piece_start;
    run->end = sorter->count;
    sorter->piece_start = sorter->count;
}

static enum status run_step(struct sorter *sorter, struct run *run) {
    run->next = NULL;
    if (run->spill == NULL) {
        if (run->at < run->end) run->next = sorter->rows[run->at++].item;
        return STATUS_OK;
    }
    enum status status = spill_read(sorter->execution, &run->reader, &run->next);
    return status == STATUS_END ? STATUS_OK : status;
}

/* ---- the heap ---- */

static void heap_sink(struct sorter *sorter, uint32_t at) {
    struct run **heap = sorter->heap;
    for (;;) {
        uint32_t child = 2 * at + 1;
        if (child >= sorter->heap_count) return;
        bool is_right = child + 1 < sorter->heap_count &&
                        rows_compare(sorter, heap[child + 1]->next, heap[child]->next) < 0;
        if (is_right) child++;
        if (rows_compare(sorter, heap[at]->next, heap[child]->next) <= 0) return;
        struct run *moved = heap[at];
        heap[at] = heap[child];
        heap[child] = moved;
        at = child;
    }
}

static enum status heap_add(struct sorter *sorter, struct run_list *list) {
    for (uint32_t i = 0; i < list->count; i++) {
        struct run *run = &list->items[i];
        if (run->spill != NULL) spill_reader_open(&run->reader, run->spill, sorter->read_arena);
        enum status status = run_step(sorter, run);
        if (status != STATUS_OK) return status;
        if (run->next != NULL) sorter->heap[sorter->heap_count++] = run;
    }
    return STATUS_OK;
}

static enum status heap_make(struct sorter *sorter, struct run_list *memory,
                             struct run_list *files) {
    uint32_t count = (memory == NULL ? 0 : memory->count) + (files == NULL ? 0 : files->count);
    if (count > sorter->heap_capacity) {
        sorter->heap_capacity = 2 * count;
        sorter->heap = arena_array(sorter->execution->arena, struct run *, sorter->heap_capacity);
    }
    sorter->heap_count = 0;
    if (files != NULL && files->count > 0) {
        if (sorter->read_arena == NULL) sorter->read_arena = exec_arena_open(sorter->execution);
        arena_reset(sorter->read_arena);
    }
    enum status status = memory == NULL ? STATUS_OK : heap_add(sorter, memory);
    if (status == STATUS_OK && files != NULL) status = heap_add(sorter, files);
    for (uint32_t i = sorter->heap_count / 2; i > 0; i--) heap_sink(sorter, i - 1);
    return status;
}

static enum status heap_advance(struct sorter *sorter) {
    struct run *top = sorter->heap[0];
    enum status status = run_step(sorter, top);
    if (status != STATUS_OK) return status;
    if (top->next == NULL) sorter->heap[0] = sorter->heap[--sorter->heap_count];
    heap_sink(sorter, 0);
    return STATUS_OK;
}

/* Advances past the smallest row. With SORTER_FIRST, it also skips that row's duplicates in other
 * runs (SORTER-6). */
static enum status heap_step(struct sorter *sorter) {
    bool may_repeat = sorter->spec.repeats == SORTER_FIRST && sorter->file_runs.count > 0;
    if (!may_repeat) return heap_advance(sorter);
    if (sorter->given_arena == NULL) sorter->given_arena = exec_arena_open(sorter->execution);
    arena_reset(sorter->given_arena);
    const struct packed_row *given =
        row_pack_copy(sorter->execution, sorter->given_arena, sorter->heap[0]->next);
    enum status status;
    do {
        status = heap_advance(sorter);
    } while (status == STATUS_OK && sorter->heap_count > 0 &&
             keys_compare(sorter, sorter->heap[0]->next->values, given->values) == 0);
    return status;
}

/* ---- files ---- */

/* Merges the runs of the heap into a new spill file. */
static enum status heap_write(struct sorter *sorter, struct spill **out) {
    struct execution *execution = sorter->execution;
    if (sorter->write_arena == NULL) sorter->write_arena = exec_arena_open(execution);
    enum status status = spill_open(execution, sorter->write_arena, out);
    uint64_t wanted = sorter->spec.keep;
    while (status == STATUS_OK && sorter->heap_count > 0 && wanted-- > 0) {
        status = spill_add(execution, *out, sorter->heap[0]->next);
        if (status == STATUS_OK) status = heap_step(sorter);
        if (status == STATUS_OK) status = exec_yield(execution);
    }
    if (status == STATUS_OK) status = spill_flush(execution, *out);
    if (execution->context->counts != NULL) execution->context->counts->sort_merges++;
    arena_close(sorter->write_arena);
    return status;
}

/* Returns how many file runs are merged at once (SORTER-7). */
static uint32_t fan_in(const struct sorter *sorter) {
    const uint64_t bytes =
        sorter->arena->source->is_short ? 0 : sorter->execution->context->keep_bytes / 4;
    const uint64_t count =
        MAX(bytes, MERGE_BYTES_MIN) / MAX(sorter->row_bytes_max, SPILL_BLOCK_BYTES);
    return (uint32_t)MIN(MAX(count, (uint64_t)2), (uint64_t)FAN_IN_MAX);
}

/* Merges the newest file runs, which are the shortest, into one. */
static enum status files_merge(struct sorter *sorter, uint32_t count) {
    struct run_list *all = &sorter->file_runs;
    struct run_list newest = {.items = all->items + all->count - count, .count = count};
    struct run merged = {0};
    enum status status = heap_make(sorter, NULL, &newest);
    if (status == STATUS_OK) status = heap_write(sorter, &merged.spill);
    if (status != STATUS_OK) return status;
    for (uint32_t i = 0; i < count; i++) {
        spill_close(sorter->execution, newest.items[i].spill);
        merged.level = MAX(merged.level, newest.items[i].level);
    }
    /* If the fan-in has shrunk, older runs of a lower level are left over, and only join in. */
    merged.level = MAX(merged.level, newest.items[0].level + 1);
    arena_reset(sorter->read_arena);
    newest.items[0] = merged;
    all->count -= count - 1;
    return STATUS_OK;
}

/* Merges runs only with those of their own level, so that a row is written once for each level. */
static enum status files_merge_levels(struct sorter *sorter) {
    const struct run_list *all = &sorter->file_runs;
    const uint32_t count = fan_in(sorter);
    enum status status = STATUS_OK;
    while (status == STATUS_OK && all->count >= count &&
           all->items[all->count - count].level <= all->items[all->count - 1].level)
        status = files_merge(sorter, count);
    return status;
}

static enum status memory_write(struct sorter *sorter) {
    piece_sort(sorter);
    struct spill *spill;
    enum status status = heap_make(sorter, &sorter->memory_runs, NULL);
    if (status == STATUS_OK) status = heap_write(sorter, &spill);
    if (status != STATUS_OK) return status;
    run_add(sorter, &sorter->file_runs)->spill = spill;
    sorter->memory_runs.count = 0;
    sorter->count = sorter->piece_start = 0;
    yielding_arena_reset(sorter->execution->context->waiter, sorter->arena);
    seen_forget(sorter);
    return files_merge_levels(sorter);
}

/* ---- top-N ---- */

/* Sorts the rows and keeps only the first spec.keep (SORTER-4). These are copied to another arena,
 * so that the memory of the dropped rows is freed. */
static void keep_top_rows(struct sorter *sorter) {
    if (sorter->other == NULL) sorter->other = exec_arena_open(sorter->execution);
    CHECK(sorter->piece_start == 0);
    rest_sort(sorter);
    sorter->count = MIN(sorter->count, sorter->spec.keep);
    for (uint64_t i = 0; i < sorter->count; i++) {
        sorter->rows[i].item =
            row_pack_copy(sorter->execution, sorter->other, sorter->rows[i].item);
    }
    yielding_arena_reset(sorter->execution->context->waiter, sorter->arena);
    struct arena *emptied = sorter->arena;
    sorter->arena = sorter->other;
    sorter->other = emptied;
    sorter->last_kept = sorter->count > 0 ? sorter->rows[sorter->count - 1].item : NULL;
    seen_forget(sorter);
}

/* Returns whether a new row cannot be among the first spec.keep rows, because it sorts after the
 * last of those kept so far. A tie also excludes it, because the sort is stable (SORTER-1). */
static bool is_too_late(const struct sorter *sorter, const struct value *values) {
    if (sorter->spec.keep == 0) return true;
    return sorter->last_kept != NULL &&
           keys_compare(sorter, values, sorter->last_kept->values) >= 0;
}

/* ---- adding ---- */

static void rows_grow(struct sorter *sorter) {
    uint64_t capacity = MAX((uint64_t)ROWS_FIRST, sorter->capacity * 2);
    uint64_t spare_count = MIN(capacity, (uint64_t)REST_ROWS_MAX);
    struct abbreviated_item *rows = arena_alloc(sorter->execution->arena, capacity * sizeof *rows);
    if (spare_count > sorter->capacity)
        sorter->spare = arena_alloc(sorter->execution->arena, spare_count * sizeof *rows);
    yielding_copy(sorter->execution->context->waiter, (uint8_t *)rows,
                  slice_of(sorter->rows, sorter->count * sizeof *rows));
    sorter->rows = rows;
    sorter->capacity = capacity;
}

/* After a row was added, does what has become due: spills the rows to a file, drops those beyond a
 * top-N limit, or sorts the latest rows into a run. */
static enum status rows_settle(struct sorter *sorter) {
    /* Under a tiny limit, the runs grow to one block, so that not every row costs a file. */
    const bool is_full =
        exec_is_full(sorter->execution, sorter->arena) &&
        (sorter->arena->used_bytes >= SPILL_BLOCK_BYTES || sorter->count >= sorter->added / 8);
    if (is_full && sorter->is_top_n) { /* even the first N rows do not fit */
        sorter->is_top_n = false;
        sorter->last_kept = NULL;
    }
    if (is_full) return memory_write(sorter);
    uint64_t unsorted = sorter->count - sorter->piece_start;
    if (sorter->is_top_n) {
        if (unsorted >= 2 * sorter->spec.keep + KEEP_MORE) keep_top_rows(sorter);
    } else if (unsorted == PIECE_ROWS) {
        piece_sort(sorter);
    }
    return STATUS_OK;
}

enum status sorter_add(struct sorter *sorter, const struct value *values) {
    CHECK(!sorter->is_finished);
    uint64_t tag = sorter->added++;
    if (is_too_late(sorter, values)) return STATUS_OK;
    bool is_hashed = seen_is_in_use(sorter);
    uint64_t hash = is_hashed ? value_table_hash(&sorter->seen, values) : 0;
    if (is_hashed && value_table_find(&sorter->seen, hash, values) != ROW_NONE) return STATUS_OK;
    if (sorter->count == sorter->capacity) rows_grow(sorter);
    uint64_t head = abbreviate(sorter, &values[0]);
    struct packed_row *row =
        row_pack(sorter->execution, sorter->arena, values, sorter->spec.value_count, tag);
    sorter->rows[sorter->count++] = (struct abbreviated_item){head, row};
    sorter->row_bytes_max = MAX(sorter->row_bytes_max, (uint64_t)row->size);
    if (is_hashed) value_table_add_placed(&sorter->seen, hash, row->values);
    return rows_settle(sorter);
}

/* ---- returning rows ---- */

enum status sorter_finish(struct sorter *sorter) {
    CHECK(!sorter->is_finished);
    sorter->is_finished = true;
    piece_sort(sorter);
    enum status status = STATUS_OK;
    while (status == STATUS_OK && sorter->file_runs.count > 0 &&
           sorter->file_runs.count > fan_in(sorter))
        status =
            files_merge(sorter, MIN(fan_in(sorter), sorter->file_runs.count - fan_in(sorter) + 1));
    return status == STATUS_OK ? heap_make(sorter, &sorter->memory_runs, &sorter->file_runs)
                               : status;
}

enum status sorter_next(struct sorter *sorter, const struct value **values_out) {
    CHECK(sorter->is_finished);
    if (sorter->given == sorter->spec.keep) return STATUS_END;
    if (sorter->given > 0 && sorter->heap_count > 0) {
        /* Advance only now, because the row that the previous call returned had to stay valid until
         * this call. */
        enum status status = heap_step(sorter);
        if (status != STATUS_OK) return status;
    }
    if (sorter->heap_count == 0) return STATUS_END;
    sorter->given++;
    *values_out = sorter->heap[0]->next->values;
    return STATUS_OK;
}
