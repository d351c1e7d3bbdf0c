/* exec/spill.c: the layout of packed rows, and buffered reading and writing of spill files.
 *
 *     file:  | row | row | row | ..       row: struct packed_row, a multiple of 16 bytes
 *
 * A row is written exactly as it lies in memory. The reader only corrects the pointers in its
 * values, and returns the row inside its buffer without a copy. That is why buffers and rows are
 * aligned to 16 bytes.
 *
 *   (EXEC-SPILL-2) Each writer and reader has one buffer of SPILL_BLOCK_BYTES. A larger row is
 *       written directly, and makes the reader's buffer grow.
 *   (EXEC-SPILL-3) A reader ends at the size that the file had when it was opened. It also sees the
 *       rows that are still in the writer's buffer.
 *   (EXEC-SPILL-4) Many operators that each stay within their own limit can together exceed the
 *       statement's budget. So they spill earlier once half of that budget is in use. They also do
 *       when the connection is short of memory (ARENA-3), since many statements may be sorting at
 *       once.
 */
#include "sql/exec/spill.h"

#include "base/work_budget.h"
#include "base/yielding_copy.h"

#include "base/spill_files.h"

/* Once a statement has used half of its memory budget, each operator spills beyond 1/16 of the
 * budget (EXEC-SPILL-4). */
#define SHORT_SHARE 16
/* An operator spills beyond this size while its connection is short of memory. */
#define SHORT_KEEP_BYTES (512 * KIB)
static_assert(SPILL_BLOCK_BYTES <= SPILL_PIECE_BYTES_MAX, "a block is read or written in one call");

/* ---- packed rows ---- */

#define SIZE_MASK  ((UINT64_C(1) << 40) - 1) /* the bit fields of struct packed_row */
#define COUNT_MASK ((1u << 24) - 1)

static size_t round_up(size_t size) { return (size + 15) & ~(size_t)15; }

static bool is_large_decimal(const struct value *value) {
    return value->kind == VALUE_DECIMAL && value->size != 0;
}

static size_t tail_size(const struct value *value) {
    if (value_holds_bytes(value)) return round_up(value->size);
    return is_large_decimal(value) ? round_up(sizeof(struct decimal)) : 0;
}

/* Returns the first value whose copy of the bytes values[at] can share, or `at`. Long values are
 * compared with all earlier ones. Short ones are compared only with the first, because a sorted row
 * begins with its sort key, which is usually one of its columns too. */
static inline uint32_t alias_of(const struct value *values, uint32_t at) {
    const struct value *value = &values[at];
    if (at == 0 || !value_holds_bytes(value)) return at;
    const bool is_first = value->kind == values[0].kind && value->size == values[0].size &&
                          value->bytes == values[0].bytes;
    return is_first ? 0 : value_first_alias(values, at);
}

/* Returns the size of a packed row. */
static size_t packed_size(const struct value *values, uint32_t count) {
    size_t size = sizeof(struct packed_row) + count * sizeof(struct value);
    for (uint32_t i = 0; i < count; i++)
        if (alias_of(values, i) == i) size += tail_size(&values[i]);
    return size;
}

static void tail_write(struct waiter *waiter, const struct value *value, uint8_t *tail) {
    bool is_decimal = value->kind == VALUE_DECIMAL;
    const void *from = is_decimal ? (const void *)value->decimal : value->bytes;
    size_t size = is_decimal ? sizeof(struct decimal) : value->size, room = round_up(size);
    if (size == 0) return;
    memset(tail + room - 16, 0, 16); /* never write uninitialized padding to a file */
    if (size <= YIELDING_COPY_CHUNK_BYTES)
        memcpy(tail, from, size);
    else
        yielding_copy(waiter, tail, slice_of(from, size));
}

struct packed_row *row_pack_yielding(struct waiter *waiter, struct arena *arena,
                                     const struct value *values, uint32_t count, uint64_t tag) {
    size_t size = packed_size(values, count);
    /* The bit fields cannot overflow, because the values already fit into the statement's memory.
     */
    CHECK(size <= SIZE_MASK && count <= COUNT_MASK);
    struct packed_row *row = arena_alloc(arena, size);
    *row = (struct packed_row){
        .size = size & SIZE_MASK, .value_count = count & COUNT_MASK, .tag = tag};
    uint8_t *tail = (uint8_t *)(row->values + count);
    for (uint32_t i = 0; i < count; i++) {
        row->values[i] = values[i];
        if (!value_holds_bytes(&values[i]) && !is_large_decimal(&values[i])) continue;
        uint32_t alias = alias_of(values, i);
        row->values[i].bytes = alias < i ? row->values[alias].bytes : tail;
        if (alias < i) continue;
        tail_write(waiter, &values[i], tail);
        tail += tail_size(&values[i]);
    }
    waiter_count(waiter, size);
    return row;
}

/* Corrects the pointers in the values of a packed row that was copied or read from a file. The
 * first pointer pointed to the first byte after the array of values, which tells how far the row
 * has moved. */
static void row_fix_pointers(struct packed_row *row) {
    const uint8_t *tail = (const uint8_t *)(row->values + row->value_count), *before = NULL;
    for (uint32_t i = 0; i < row->value_count; i++) {
        struct value *value = &row->values[i];
        if (!value_holds_bytes(value) && !is_large_decimal(value)) continue;
        if (before == NULL) before = value->bytes;
        size_t place = (uintptr_t)value->bytes - (uintptr_t)before;
        CHECK(place <= row->size);
        value->bytes = tail + place;
    }
}

struct packed_row *row_unpack(struct waiter *waiter, struct arena *arena, struct slice bytes) {
    struct packed_row *copy = arena_alloc(arena, bytes.size);
    yielding_copy(waiter, (uint8_t *)copy, bytes);
    waiter_count(waiter, bytes.size / 4);
    row_fix_pointers(copy);
    return copy;
}

/* ---- files ---- */

bool spill_is_due(const struct arena *arena, uint64_t keep_bytes) {
    if (arena->source->is_short) keep_bytes = MIN(keep_bytes, SHORT_KEEP_BYTES);
    return arena->used_bytes > keep_bytes;
}

bool exec_is_full(const struct execution *execution, const struct arena *arena) {
    const struct exec_context *context = execution->context;
    uint64_t budget_bytes = context->arena->budget_bytes, keep_bytes = context->keep_bytes;
    /* Spill earlier once the statement has used half of its memory budget, because many operators
     * within their own limits could together exceed it (EXEC-SPILL-4). */
    if (budget_bytes != 0 && context->held_bytes > budget_bytes / 2)
        keep_bytes = MIN(keep_bytes, budget_bytes / SHORT_SHARE);
    return context->spill_files != NULL && spill_is_due(arena, keep_bytes);
}

enum status spill_report(struct diagnostics *diagnostics, enum status status) {
    if (status == STATUS_OK || status == STATUS_END) return status;
    return status == STATUS_FULL ? diagnostics_error(diagnostics, ER_TEMP_FILE_WRITE_FAILURE)
                                 : diagnostics_status(diagnostics, status);
}

enum status spill_open(struct execution *execution, struct arena *arena, struct spill **out) {
    struct exec_context *context = execution->context;
    struct spill *spill = arena_new(execution->arena, struct spill);
    enum status status = context->spill_files->open(context->spill_files, &spill->file);
    if (status != STATUS_OK) return spill_report(execution->eval->diagnostics, status);
    spill->next = context->spills;
    context->spills = spill;
    spill->block = arena_alloc(arena, SPILL_BLOCK_BYTES);
    *out = spill;
    if (context->counts != NULL) context->counts->files++;
    return STATUS_OK;
}

static enum status file_append(struct execution *execution, struct spill *spill,
                               struct slice bytes) {
    struct spill_files *files = execution->context->spill_files;
    while (bytes.size > 0) {
        size_t piece = MIN(bytes.size, SPILL_BLOCK_BYTES);
        const struct spill_piece part = {spill->size, slice_part(bytes, 0, piece)};
        enum status status = files->write(files, spill->file, &part, 1);
        if (status != STATUS_OK) return spill_report(execution->eval->diagnostics, status);
        spill->size += piece;
        bytes = slice_part(bytes, piece, bytes.size);
        waiter_count(execution->context->waiter, piece / 4);
    }
    return STATUS_OK;
}

enum status spill_flush(struct execution *execution, struct spill *spill) {
    if (spill->used == 0) return STATUS_OK;
    size_t used = spill->used;
    spill->used = 0;
    return file_append(execution, spill, slice_of(spill->block, used));
}

enum status spill_add(struct execution *execution, struct spill *spill,
                      const struct packed_row *row) {
    CHECK(spill->file != NULL && row->size % 16 == 0);
    enum status status = STATUS_OK;
    if (row->size > SPILL_BLOCK_BYTES - spill->used) status = spill_flush(execution, spill);
    if (status != STATUS_OK) return status;
    spill->row_count++;
    if (row->size > SPILL_BLOCK_BYTES) {
        /* A row that is larger than the buffer is written directly (EXEC-SPILL-2). */
        return file_append(execution, spill, slice_of((const uint8_t *)row, row->size));
    }
    memcpy(spill->block + spill->used, row, row->size);
    spill->used += row->size;
    return STATUS_OK;
}

void spill_close(struct execution *execution, struct spill *spill) {
    struct spill_files *files = execution->context->spill_files;
    if (spill->file != NULL) files->close(files, spill->file);
    spill->file = NULL;
}

/* ---- reading ---- */

void spill_reader_open(struct spill_reader *reader, struct spill *spill, struct arena *arena) {
    *reader = (struct spill_reader){.spill = spill, .arena = arena, .end = spill_end(spill)};
}

/* Reads bytes from the file, and from the writer's buffer beyond its end (EXEC-SPILL-3). */
static enum status file_read(struct spill_files *files, const struct spill *spill, uint64_t at,
                             uint8_t *to, size_t size) {
    const size_t stored = MIN(size, spill->size - MIN(at, spill->size));
    if (stored < size)
        memcpy(to + stored, spill->block + (at + stored - spill->size), size - stored);
    return stored == 0 ? STATUS_OK : files->read(files, spill->file, at, to, stored);
}

/* Reads from the file until the buffer has at least `need` unconsumed bytes. The file must have
 * that many. */
static enum status reader_fill(struct execution *execution, struct spill_reader *reader,
                               size_t need) {
    size_t left = reader->to - reader->from;
    if (left >= need) return STATUS_OK;
    uint8_t *block = reader->block;
    if (reader->capacity < need) {
        /* Grow by at least half, because the old buffers stay in the arena until it is reset. */
        reader->capacity =
            MAX(MAX(need, SPILL_BLOCK_BYTES), reader->capacity + reader->capacity / 2);
        block = arena_alloc(reader->arena, reader->capacity);
    }
    if (left > 0) memmove(block, reader->block + reader->from, left);
    reader->block = block;
    reader->from = 0;
    reader->to = left;
    struct spill_files *files = execution->context->spill_files;
    while (reader->to < need || (reader->at < reader->end && reader->to < SPILL_BLOCK_BYTES)) {
        size_t room = reader->capacity - reader->to;
        size_t piece =
            (size_t)MIN((uint64_t)MIN(room, SPILL_BLOCK_BYTES), reader->end - reader->at);
        CHECK(piece > 0);
        enum status status = file_read(files, reader->spill, reader->at, block + reader->to, piece);
        if (status != STATUS_OK) return spill_report(execution->eval->diagnostics, status);
        reader->at += piece;
        reader->to += piece;
        waiter_count(execution->context->waiter, piece / 4);
    }
    return STATUS_OK;
}

enum status spill_read(struct execution *execution, struct spill_reader *reader,
                       struct packed_row **row_out) {
    if (reader->from == reader->to && reader->at == reader->end) return STATUS_END;
    enum status status = reader_fill(execution, reader, sizeof(struct packed_row));
    if (status != STATUS_OK) return status;
    struct packed_row head;
    memcpy(&head, reader->block + reader->from, sizeof head);
    status = reader_fill(execution, reader, head.size);
    if (status != STATUS_OK) return status;
    struct packed_row *row = (struct packed_row *)(void *)(reader->block + reader->from);
    reader->from += row->size;
    waiter_count(execution->context->waiter, work_of_copy(row->size));
    row_fix_pointers(row);
    *row_out = row;
    return STATUS_OK;
}
