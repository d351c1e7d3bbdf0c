/* external_sort.c: a multiway merge sort (Knuth, "The Art of Computer Programming", section 5.4.1).
 *
 * Whenever memory is full, its records become a sorted run of level 0. The runs of a level lie one
 * after the other in one file. When a level has fan_in runs, they are merged into one run of the
 * next level, so a record is written once for each level. The output merges the runs of all levels.
 *
 *     record:  | key size: 4 bytes | value size: 4 bytes | key | value |
 *
 * The sorter of sql/exec orders typed values within the execution of a plan. This one is for
 * encoded keys, and needs no statement.
 */
#include "base/external_sort.h"

#include "base/abbreviated_sort.h"
#include "base/grow.h"

#define LEVEL_COUNT     6
#define HEADER_BYTES    8
#define BLOCK_BYTES_MAX ((size_t)64 * 1024)
#define COMPARISON_WORK 16 /* A comparison of two keys counts as this many bytes (WAIT-7). */

struct level {
    struct spill_file *file; /* It is NULL while the level is empty. */
    uint64_t size;
    uint64_t run_ends[EXTERNAL_SORT_FAN_IN_MAX];
    uint32_t run_count;
};

struct run_reader {
    struct spill_file *file;
    uint64_t at, end; /* The part of the run that is not loaded yet. */
    struct buffer block;
    size_t offset; /* The place of the current record in `block`. */
    size_t size;   /* The size of that record. */
    uint64_t head; /* Its abbreviated key. */
};

struct external_sort {
    struct external_sort_options options;
    struct arena_mark empty; /* Everything after it is freed when a run has been written. */
    size_t block_bytes;
    struct level levels[LEVEL_COUNT];
    struct abbreviated_item *items; /* The records in memory. */
    uint32_t item_count, item_capacity, returned_count;
    struct run_reader **heap; /* The readers lie in one array, with the oldest run first. */
    uint32_t heap_count;
    enum { SORT_ADDING, SORT_FROM_MEMORY, SORT_FROM_FILES } state;
};

/* ---- records ---- */

static struct slice record_key(const uint8_t *record) {
    return slice_of(record + HEADER_BYTES, load_le32(record));
}

static size_t record_size(const uint8_t *record) {
    return HEADER_BYTES + (size_t)load_le32(record) + load_le32(record + 4);
}

static uint64_t head_of(struct slice key) {
    uint8_t bytes[8] = {0};
    if (key.size >= sizeof bytes) return load_be64(key.data);
    if (key.size > 0) memcpy(bytes, key.data, key.size);
    return load_be64(bytes);
}

static int records_compare(const void *a, const void *b, void *waiter) {
    waiter_count(waiter, COMPARISON_WORK + load_le32(a) / 8);
    return slice_compare(record_key(a), record_key(b));
}

static void items_sort(struct external_sort *sort) {
    struct abbreviated_item *spare =
        arena_alloc(sort->options.arena, sort->item_count * sizeof *spare);
    abbreviated_sort_yielding(sort->items, spare, sort->item_count,
                              &(struct full_key_order){records_compare, sort->options.waiter},
                              sort->options.waiter);
}

static void memory_clear(struct external_sort *sort) {
    arena_release(sort->options.arena, &sort->empty);
    sort->items = NULL;
    sort->item_count = sort->item_capacity = 0;
}

/* ---- merging runs ---- */

static const uint8_t *reader_record(const struct run_reader *reader) {
    return reader->block.data + reader->offset;
}

/* Loads the run until the block has `size` bytes of the current record. */
static enum status reader_load(const struct external_sort *sort, struct run_reader *reader,
                               size_t size) {
    struct buffer *block = &reader->block;
    const size_t kept = block->size - reader->offset;
    if (kept >= size) return STATUS_OK;
    if (size - kept > reader->end - reader->at) return STATUS_CORRUPT;
    if (kept > 0) memmove(block->data, reader_record(reader), kept);
    block->size = kept;
    reader->offset = 0;
    size_t left = MIN(MAX(size, sort->block_bytes) - kept, reader->end - reader->at);
    buffer_reserve(block, left);
    while (left > 0) {
        const size_t piece = MIN(left, SPILL_PIECE_BYTES_MAX);
        const enum status status = sort->options.files->read(
            sort->options.files, reader->file, reader->at, block->data + block->size, piece);
        if (status != STATUS_OK) return status;
        reader->at += piece;
        block->size += piece;
        left -= piece;
    }
    return STATUS_OK;
}

static enum status reader_advance(const struct external_sort *sort, struct run_reader *reader) {
    reader->offset += reader->size;
    if (reader->offset == reader->block.size && reader->at == reader->end) return STATUS_END;
    enum status status = reader_load(sort, reader, HEADER_BYTES);
    if (status != STATUS_OK) return status;
    reader->size = record_size(reader_record(reader));
    status = reader_load(sort, reader, reader->size);
    if (status == STATUS_OK) reader->head = head_of(record_key(reader_record(reader)));
    return status;
}

static bool reader_precedes(const struct run_reader *a, const struct run_reader *b) {
    if (a->head != b->head) return a->head < b->head;
    const int order = slice_compare(record_key(reader_record(a)), record_key(reader_record(b)));
    return order != 0 ? order < 0 : a < b;
}

static void heap_sink(struct external_sort *sort, uint32_t at) {
    struct run_reader **heap = sort->heap, *sinking = heap[at];
    for (uint32_t child; (child = 2 * at + 1) < sort->heap_count; at = child) {
        child += child + 1 < sort->heap_count && reader_precedes(heap[child + 1], heap[child]);
        if (reader_precedes(sinking, heap[child])) break;
        heap[at] = heap[child];
    }
    heap[at] = sinking;
}

/* Begins to merge the runs of the levels from `first` to before `end`. */
static enum status heap_open(struct external_sort *sort, uint32_t first, uint32_t end) {
    struct arena *arena = sort->options.arena;
    uint32_t count = 0;
    for (uint32_t i = first; i < end; i++) count += sort->levels[i].run_count;
    struct run_reader *reader = arena_array(arena, struct run_reader, count);
    sort->heap = arena_array(arena, struct run_reader *, count);
    sort->heap_count = 0;
    for (uint32_t i = end; i-- > first;) {
        const struct level *level = &sort->levels[i];
        for (uint32_t run = 0; run < level->run_count; run++, reader++) {
            *reader = (struct run_reader){.file = level->file,
                                          .at = run == 0 ? 0 : level->run_ends[run - 1],
                                          .end = level->run_ends[run],
                                          .block = buffer_of(arena)};
            const enum status status = reader_advance(sort, reader);
            if (status != STATUS_OK) return status;
            sort->heap[sort->heap_count++] = reader;
            waiter_count(sort->options.waiter, reader->block.size);
        }
    }
    for (uint32_t i = count / 2; i-- > 0;) heap_sink(sort, i);
    return STATUS_OK;
}

/* Moves past the smallest record. */
static enum status heap_advance(struct external_sort *sort) {
    const enum status status = reader_advance(sort, sort->heap[0]);
    if (status == STATUS_END)
        sort->heap[0] = sort->heap[--sort->heap_count];
    else if (status != STATUS_OK)
        return status;
    heap_sink(sort, 0);
    return STATUS_OK;
}

/* ---- writing runs ---- */

static enum status level_flush(const struct external_sort *sort, struct level *level,
                               struct buffer *block) {
    struct spill_files *files = sort->options.files;
    enum status status = level->file == NULL ? files->open(files, &level->file) : STATUS_OK;
    for (size_t at = 0; at < block->size && status == STATUS_OK; at += SPILL_PIECE_BYTES_MAX) {
        const size_t size = MIN(block->size - at, SPILL_PIECE_BYTES_MAX);
        const struct spill_piece piece = {level->size + at, slice_of(block->data + at, size)};
        status = files->write(files, level->file, &piece, 1);
    }
    level->size += block->size;
    waiter_count(sort->options.waiter, block->size);
    block->size = 0;
    return waiter_must_stop(sort->options.waiter) ? STATUS_CANCELLED : status;
}

static enum status level_add(const struct external_sort *sort, struct level *level,
                             struct buffer *block, const uint8_t *record) {
    buffer_append(block, slice_of(record, record_size(record)));
    return block->size < BLOCK_BYTES_MAX ? STATUS_OK : level_flush(sort, level, block);
}

static enum status level_end_run(struct external_sort *sort, struct level *level,
                                 struct buffer *block) {
    const enum status status = level_flush(sort, level, block);
    level->run_ends[level->run_count++] = level->size;
    memory_clear(sort);
    return status;
}

static void level_close(const struct external_sort *sort, struct level *level) {
    if (level->file != NULL) sort->options.files->close(sort->options.files, level->file);
    *level = (struct level){0};
}

static enum status level_merge(struct external_sort *sort, uint32_t number) {
    if (number + 1 == LEVEL_COUNT) return STATUS_FULL;
    struct level *next = &sort->levels[number + 1];
    struct buffer block = buffer_of(sort->options.arena);
    enum status status = heap_open(sort, number, number + 1);
    while (status == STATUS_OK && sort->heap_count > 0) {
        status = level_add(sort, next, &block, reader_record(sort->heap[0]));
        if (status == STATUS_OK) status = heap_advance(sort);
    }
    level_close(sort, &sort->levels[number]);
    return status == STATUS_OK ? level_end_run(sort, next, &block) : status;
}

static enum status memory_spill(struct external_sort *sort) {
    if (sort->options.files == NULL) return STATUS_FULL;
    struct buffer block = buffer_of(sort->options.arena);
    enum status status = STATUS_OK;
    items_sort(sort);
    for (uint32_t i = 0; i < sort->item_count && status == STATUS_OK; i++)
        status = level_add(sort, &sort->levels[0], &block, sort->items[i].item);
    if (status == STATUS_OK) status = level_end_run(sort, &sort->levels[0], &block);
    for (uint32_t i = 0; status == STATUS_OK && sort->levels[i].run_count == sort->options.fan_in;
         i++)
        status = level_merge(sort, i);
    return status;
}

/* ---- the sort ---- */

struct external_sort *external_sort_open(const struct external_sort_options *options) {
    CHECK(options->fan_in != 1 && options->fan_in <= EXTERNAL_SORT_FAN_IN_MAX);
    struct external_sort *sort = arena_new(options->arena, struct external_sort);
    sort->options = *options;
    if (options->fan_in == 0) sort->options.fan_in = EXTERNAL_SORT_FAN_IN_MAX;
    sort->block_bytes = MIN(options->memory_bytes / 2 / sort->options.fan_in, BLOCK_BYTES_MAX);
    sort->empty = arena_mark(options->arena);
    return sort;
}

enum status external_sort_add(struct external_sort *sort, struct sort_record record) {
    CHECK(sort->state == SORT_ADDING);
    struct arena *arena = sort->options.arena;
    if (arena->used_bytes - sort->empty.used_bytes > sort->options.memory_bytes) {
        const enum status status = memory_spill(sort);
        if (status != STATUS_OK) return status;
    }
    uint8_t *bytes = arena_alloc(arena, HEADER_BYTES + record.key.size + record.value.size);
    uint8_t *at = bytes + HEADER_BYTES;
    store_le32(bytes, (uint32_t)record.key.size);
    store_le32(bytes + 4, (uint32_t)record.value.size);
    slice_copy_to(&at, record.key);
    slice_copy_to(&at, record.value);
    sort->items =
        array_grow(arena, sort->items, sort->item_count, &sort->item_capacity, sizeof *sort->items);
    sort->items[sort->item_count++] = (struct abbreviated_item){head_of(record.key), bytes};
    return STATUS_OK;
}

/* Memory has at least one record if a run was written, because that happens before an addition. */
static enum status input_end(struct external_sort *sort) {
    sort->state = SORT_FROM_MEMORY;
    for (uint32_t i = 0; i < LEVEL_COUNT; i++)
        if (sort->levels[i].run_count > 0) sort->state = SORT_FROM_FILES;
    if (sort->state == SORT_FROM_MEMORY) {
        if (sort->item_count > 1) items_sort(sort);
        return STATUS_OK;
    }
    const enum status status = memory_spill(sort);
    return status == STATUS_OK ? heap_open(sort, 0, LEVEL_COUNT) : status;
}

enum status external_sort_next(struct external_sort *sort, struct sort_record *record_out) {
    enum status status = STATUS_OK;
    if (sort->state == SORT_ADDING)
        status = input_end(sort);
    else if (sort->heap_count > 0)
        status = heap_advance(sort);
    if (status != STATUS_OK) return status;
    if (sort->heap_count == 0 && sort->returned_count == sort->item_count) return STATUS_END;
    const uint8_t *record = sort->heap_count > 0 ? reader_record(sort->heap[0])
                                                 : sort->items[sort->returned_count++].item;
    const struct slice key = record_key(record);
    *record_out = (struct sort_record){key, slice_of(key.data + key.size, load_le32(record + 4))};
    waiter_count(sort->options.waiter, record_size(record));
    return waiter_must_stop(sort->options.waiter) ? STATUS_CANCELLED : STATUS_OK;
}

void external_sort_close(struct external_sort *sort) {
    for (uint32_t i = 0; i < LEVEL_COUNT; i++) level_close(sort, &sort->levels[i]);
}
