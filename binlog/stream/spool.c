/* spool.c: blocks, values and sorts in a stream node's spill files. spool.h has the contract. */
#include "binlog/stream/spool.h"

#include "base/codec/crc32c.h"

enum { BLOCK_HEADER_BYTES = 8, CHECKSUM_BYTES = 4 };
#define READ_BYTES_MIN (64 * KIB)

struct sort_file {
    uint64_t number;
};

/* ---- waiting ---- */

enum status spool_resume(struct spool *spool) {
    spool->result = STATUS_BUSY;
    (void)wait_queue_run(&spool->queue, 0);
    return spool->result;
}

void spool_pause(struct spool *spool, enum status result) {
    spool->result = result;
    waiter_yield(&spool->waiter);
}

_Noreturn void spool_fail(struct spool *spool) {
    for (;;) spool_pause(spool, STATUS_CORRUPT);
}

static void spool_read(struct spool *spool, struct spill_range range, uint8_t *bytes_out) {
    enum status status;
    while ((status = binlog_spill_read(spool->files, &range, bytes_out)) == STATUS_BUSY)
        spool_pause(spool, STATUS_NOT_CACHED);
    if (status != STATUS_OK) spool_fail(spool);
}

static void spool_await_room(struct spool *spool, uint64_t number) {
    while (!binlog_spill_has_room(spool->files, number)) spool_pause(spool, STATUS_NOT_CACHED);
}

/* ---- blocks ---- */

struct spill_range spool_create(struct spool *spool) {
    return (struct spill_range){.number = ++*spool->scratch_count_io};
}

void spool_append_block(struct binlog_files *files, struct spill_range *range_io,
                        struct slice bytes) {
    uint8_t header[BLOCK_HEADER_BYTES];
    store_le32(header, (uint32_t)bytes.size);
    store_le32(header + 4, crc32c(0, bytes));
    binlog_spill_append(files, range_io->number, slice_of(header, sizeof header));
    binlog_spill_append(files, range_io->number, bytes);
    range_io->size += sizeof header + bytes.size;
}

void spool_write_block(struct spool *spool, struct spill_range *range_io, struct slice bytes) {
    spool_append_block(spool->files, range_io, bytes);
    spool_await_room(spool, range_io->number);
}

void spool_seek(struct block_reader *reader, struct spill_range range) {
    reader->rest = range;
    reader->loaded.size = reader->taken_size = 0;
}

static struct slice block_take(struct spool *spool, struct block_reader *reader, size_t size) {
    struct buffer *loaded = &reader->loaded;
    const size_t kept = loaded->size - reader->taken_size;
    if (kept < size) {
        const size_t ahead = MIN(MAX(spool->sort_bytes, READ_BYTES_MIN), SPILL_PIECE_BYTES_MAX);
        struct spill_range range = reader->rest;
        if (size - kept > range.size) spool_fail(spool);
        range.size = MIN(range.size, MAX(size, ahead) - kept);
        if (kept > 0) memmove(loaded->data, loaded->data + reader->taken_size, kept);
        loaded->size = kept;
        buffer_reserve(loaded, range.size);
        spool_read(spool, range, loaded->data + kept);
        loaded->size += range.size;
        reader->rest.offset += range.size;
        reader->rest.size -= range.size;
        reader->taken_size = 0;
    }
    reader->taken_size += size;
    return slice_of(loaded->data + reader->taken_size - size, size);
}

struct slice spool_read_block(struct spool *spool, struct block_reader *reader) {
    if (reader->rest.size == 0 && reader->taken_size == reader->loaded.size) return SLICE_EMPTY;
    const uint8_t *header = block_take(spool, reader, BLOCK_HEADER_BYTES).data;
    const uint32_t size = load_le32(header), checksum = load_le32(header + 4);
    if (size == 0 || size > MESSAGE_BYTES_MAX) spool_fail(spool);
    const struct slice bytes = block_take(spool, reader, size);
    if (crc32c(0, bytes) != checksum) spool_fail(spool);
    waiter_count(&spool->waiter, size);
    return bytes;
}

/* ---- values ---- */

static bool value_is_inline(const struct spool *spool, uint64_t size) {
    return size <= MAX(spool->sort_bytes / EXTERNAL_SORT_FAN_IN_MAX, (size_t)KIB);
}

void spool_put_value(const struct spool *spool, const struct block_reader *reader,
                     struct slice bytes, struct buffer *out) {
    buffer_append_varint(out, bytes.size);
    if (value_is_inline(spool, bytes.size)) {
        buffer_append(out, bytes);
        return;
    }
    const uint8_t *end = reader->loaded.data + reader->loaded.size;
    buffer_append_le64(out, reader->rest.number);
    buffer_append_le64(out, reader->rest.offset - (uint64_t)(end - bytes.data));
    buffer_append_le32(out, crc32c(0, bytes));
}

struct slice spool_get_value(struct spool *spool, struct reader *values, struct arena *arena) {
    struct spill_range range = {.size = reader_varint(values)};
    if (value_is_inline(spool, range.size)) return reader_take(values, range.size);
    range.number = reader_u64(values);
    range.offset = reader_u64(values);
    uint8_t *bytes = arena_alloc(arena, range.size);
    spool_read(spool, range, bytes);
    if (crc32c(0, slice_of(bytes, range.size)) != reader_u32(values)) spool_fail(spool);
    return slice_of(bytes, range.size);
}

/* ---- sorts ---- */

static struct spool *spool_of(struct spill_files *files) {
    return CONTAINER_OF(files, struct spool, sort_files);
}

static uint64_t number_of(struct spill_file *file) { return ((struct sort_file *)file)->number; }

static enum status sort_file_open(struct spill_files *files, struct spill_file **file_out) {
    struct sort_file *file = arena_new(spool_of(files)->arena, struct sort_file);
    file->number = spool_create(spool_of(files)).number;
    *file_out = (struct spill_file *)file;
    return STATUS_OK;
}

/* An external sort only appends. */
static enum status sort_file_write(struct spill_files *files, struct spill_file *file,
                                   const struct spill_piece *pieces, uint32_t count) {
    for (uint32_t i = 0; i < count; i++)
        binlog_spill_append(spool_of(files)->files, number_of(file), pieces[i].bytes);
    spool_await_room(spool_of(files), number_of(file));
    return STATUS_OK;
}

static enum status sort_file_read(struct spill_files *files, struct spill_file *file,
                                  uint64_t offset, uint8_t *to, size_t size) {
    spool_read(spool_of(files), (struct spill_range){number_of(file), offset, size}, to);
    return STATUS_OK;
}

static void sort_file_close(struct spill_files *files, struct spill_file *file) {
    binlog_spill_release(spool_of(files)->files, number_of(file));
}

struct external_sort *spool_sort_open(struct spool *spool, struct arena *arena) {
    return external_sort_open(&(struct external_sort_options){.arena = arena,
                                                              .files = &spool->sort_files,
                                                              .waiter = &spool->waiter,
                                                              .memory_bytes = spool->sort_bytes});
}

void spool_sort_add(struct spool *spool, struct external_sort *sort, struct slice key,
                    struct buffer *value) {
    buffer_append_le32(value, crc32c(crc32c(0, key), buffer_slice(value)));
    if (external_sort_add(sort, (struct sort_record){key, buffer_slice(value)}) != STATUS_OK)
        spool_fail(spool);
}

bool spool_sort_next(struct spool *spool, struct external_sort *sort,
                     struct sort_record *record_out) {
    const enum status status = external_sort_next(sort, record_out);
    if (status == STATUS_END) {
        external_sort_close(sort);
        return false;
    }
    struct slice *value = &record_out->value;
    if (status != STATUS_OK || value->size < CHECKSUM_BYTES) spool_fail(spool);
    value->size -= CHECKSUM_BYTES;
    if (crc32c(crc32c(0, record_out->key), *value) != load_le32(value->data + value->size))
        spool_fail(spool);
    return true;
}

/* ---- open and close ---- */

void spool_open(struct spool *spool, void (*entry)(struct fiber *fiber, void *spool)) {
    spool->scratch_first = *spool->scratch_count_io + 1;
    spool->sort_files = (struct spill_files){.open = sort_file_open,
                                             .write = sort_file_write,
                                             .read = sort_file_read,
                                             .close = sort_file_close};
    /* The stack has no guard. Only JSON is handled recursively, to JSON_DEPTH_MAX. */
    fiber_open(&spool->fiber, arena_alloc(spool->arena, FIBER_STACK_BYTES), FIBER_STACK_BYTES,
               entry, spool);
    wait_queue_open(&spool->queue);
    waiter_open(&spool->waiter, &spool->queue, &spool->fiber);
    waiter_wake(&spool->waiter);
}

void spool_close(struct spool *spool) {
    fiber_abandon(&spool->fiber);
    for (uint64_t number = spool->scratch_first; number <= *spool->scratch_count_io; number++)
        binlog_spill_release(spool->files, number);
}
