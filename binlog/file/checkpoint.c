/* checkpoint.c: the checkpoint of a stream node, which ties the writer's state to the files.
 *
 *   | size u64 | format u8 | generation u32 | UUID | transactions u64 | last timestamp u64 |
 *   | file count u32 |
 *   | for each file: number u32, last time u32, first offset u64, size u64, count before u64,
 *     timestamp before u64 |
 *   | the sources of GTIDs | all GTIDs | for each file: the GTIDs before it |   with varint sizes
 *   | for each spill file: number u64, size u64 | 0 u64 |   only with the format FORMAT_LEVEL_0_10
 *   | the writer's state | CRC-32C of all earlier bytes |
 *
 * The file may be longer than `size`, because it overwrites one that was never published.
 *
 *     idle -> syncing -> writing -> publishing -> idle        a full disk: back to syncing
 *
 *   (FILE-CHECKPOINT-1) A checkpoint is written after the bytes that it covers are synced, and its
 *       predecessor is removed after it is published. Only the newest one is ever read.
 */
#include "base/codec/crc32c.h"
#include "base/format_level.h"
#include "base/planted.h"
#include "binlog/file/private.h"

/* A checkpoint that the other node copies is kept for this long after its last request. */
#define LEND_US 5000000

enum { HEAD_BYTES = 33 + BINLOG_UUID_BYTES, FILE_BYTES = 40, CHECKSUM_BYTES = 4 };

enum checkpoint_state { IDLE, SYNCING, WRITING, PUBLISHING };
static const struct machine_state states[] = {
    [IDLE] = {"idle", TO(SYNCING)},
    [SYNCING] = {"syncing", TO(WRITING)},
    [WRITING] = {"writing", TO(PUBLISHING) | TO(SYNCING)},
    [PUBLISHING] = {"publishing", TO(IDLE) | TO(SYNCING)},
};

void checkpoints_open(struct binlog_files *files) {
    machine_open(&files->checkpoints.machine, states, IDLE);
    arena_open(&files->checkpoints.arena, files->options.source, 0);
}

void checkpoints_close(struct binlog_files *files) { arena_close(&files->checkpoints.arena); }

/* ---- the encoding ---- */

static void file_write(struct writer *writer, const struct binlog_file *file) {
    writer_u32(writer, file->file);
    writer_u32(writer, file->last_time_s);
    writer_u64(writer, file->first_offset);
    writer_u64(writer, file->size);
    writer_u64(writer, file->count_before);
    writer_u64(writer, file->timestamp_before);
}

static void file_read(struct reader *reader, struct binlog_file *file_out) {
    file_out->file = reader_u32(reader);
    file_out->last_time_s = reader_u32(reader);
    file_out->first_offset = reader_u64(reader);
    file_out->size = reader_u64(reader);
    file_out->count_before = reader_u64(reader);
    file_out->timestamp_before = reader_u64(reader);
}

static void set_write(const struct gtid_set *set, struct buffer *scratch, struct buffer *out) {
    scratch->size = 0;
    gtid_set_encode(set, scratch);
    buffer_append_sized(out, buffer_slice(scratch));
}

static struct slice gtids_encode(const struct file_table *table, struct arena *arena) {
    struct buffer out = buffer_of(arena), scratch = buffer_of(arena);
    buffer_append_sized(&out,
                        slice_of(table->sources, table->source_count * sizeof *table->sources));
    set_write(&table->gtids, &scratch, &out);
    for (uint32_t i = 0; i < table->count; i++)
        set_write(&table->list[i].gtids_before, &scratch, &out);
    return buffer_slice(&out);
}

static bool gtids_read(struct reader *reader, struct arena *arena, struct file_table *table) {
    const struct slice sources = arena_copy(arena, reader_slice(reader));
    table->sources = (struct gtid_source *)sources.data;
    table->source_count = table->source_capacity =
        (uint32_t)(sources.size / sizeof *table->sources);
    enum status status = gtid_set_decode(reader_slice(reader), arena, &table->gtids);
    for (uint32_t i = 0; i < table->count && status == STATUS_OK; i++)
        status = gtid_set_decode(reader_slice(reader), arena, &table->list[i].gtids_before);
    return status == STATUS_OK;
}

static void checkpoint_encode(struct binlog_files *files, uint32_t generation, struct slice state) {
    struct checkpoints *checkpoints = &files->checkpoints;
    const struct file_table *table = &files->table;
    arena_reset(&checkpoints->arena);
    const struct slice gtids = gtids_encode(table, &checkpoints->arena);
    const struct slice spills = spills_save(files, &checkpoints->arena);
    size_t size = HEAD_BYTES + (size_t)table->count * FILE_BYTES + gtids.size + spills.size +
                  state.size + CHECKSUM_BYTES;
    uint8_t *bytes = arena_alloc(&checkpoints->arena, size);
    CHECK(bytes != NULL); /* Without this fact, gcc 14 warns of a write to address 0. */
    struct writer writer = writer_of(bytes, size);
    writer_u64(&writer, size);
    writer_u8(&writer, spills.size > 0 ? FORMAT_LEVEL_0_10 : FORMAT_LEVEL);
    writer_u32(&writer, generation);
    writer_bytes(&writer, slice_of(files->uuid, BINLOG_UUID_BYTES));
    writer_u64(&writer, table->txn_count);
    writer_u64(&writer, table->last_timestamp);
    writer_u32(&writer, table->count);
    for (uint32_t i = 0; i < table->count; i++) file_write(&writer, &table->list[i]);
    writer_bytes(&writer, gtids);
    writer_bytes(&writer, spills);
    writer_bytes(&writer, state);
    writer_u32(&writer, crc32c(0, writer_written(&writer)));
    CHECK(!writer.failed);
    checkpoints->bytes = writer_written(&writer);
}

static bool table_is_ordered(const struct file_table *table) {
    for (uint32_t i = 1; i < table->count; i++)
        if (table->list[i].file != table->list[i - 1].file + 1 ||
            table->list[i].count_before < table->list[i - 1].count_before)
            return false;
    return table->list[0].file != 0 &&
           table->list[table->count - 1].count_before <= table->txn_count;
}

enum status checkpoint_decode(struct binlog_files *files) {
    struct reader reader = reader_of(files->checkpoints.bytes);
    const struct slice bytes = slice_part(files->checkpoints.bytes, 0, reader_u64(&reader));
    if (bytes.size < HEAD_BYTES + CHECKSUM_BYTES) return STATUS_CORRUPT;
    const struct slice body = slice_part(bytes, 0, bytes.size - CHECKSUM_BYTES);
    reader = reader_of(slice_part(body, sizeof(uint64_t), body.size));
    const uint8_t format = reader_u8(&reader);
    if (crc32c(0, body) != load_le32(body.data + body.size) ||
        (format != FORMAT_LEVEL && format != FORMAT_LEVEL_0_10))
        return STATUS_CORRUPT;
    if (reader_u32(&reader) != files->generation ||
        !slice_equal(reader_take(&reader, BINLOG_UUID_BYTES),
                     slice_of(files->uuid, BINLOG_UUID_BYTES)))
        return STATUS_OLD_TERM;
    struct file_table table = {.txn_count = reader_u64(&reader)};
    table.last_timestamp = reader_u64(&reader);
    table.count = table.capacity = reader_u32(&reader);
    if (table.count == 0 || table.count > reader_left(&reader) / FILE_BYTES) return STATUS_CORRUPT;
    table.list = arena_array(&files->stream_arena, struct binlog_file, table.count);
    for (uint32_t i = 0; i < table.count; i++) file_read(&reader, &table.list[i]);
    if (!table_is_ordered(&table) || !gtids_read(&reader, &files->stream_arena, &table))
        return STATUS_CORRUPT;
    if (format == FORMAT_LEVEL_0_10 && !spills_load(files, &reader)) return STATUS_CORRUPT;
    files->table = table;
    files->checkpoints.writer_state = reader_take(&reader, reader_left(&reader));
    return STATUS_OK;
}

/* ---- writing ---- */

void checkpoint_store(struct binlog_files *files) {
    machine_move(&files->checkpoints.machine, SYNCING);
    files->checkpoints.last_file = files->table.count == 0 ? 0 : files_newest(files)->file;
    if (PLANTED(UNSYNCED_BINLOG)) return;
    tail_want_sync(&files->events);
    tail_want_sync(&files->index);
}

void checkpoint_store_empty(struct binlog_files *files) {
    checkpoint_encode(files, 0, SLICE_EMPTY);
    checkpoint_store(files);
}

void binlog_files_checkpoint(struct binlog_files *files, struct slice state) {
    CHECK(files->machine.state == FILES_WRITING);
    CHECK(!binlog_files_is_checkpointing(files));
    CHECK(files_newest(files)->size == files->events.offset);
    checkpoint_encode(files, files->generation, state);
    checkpoint_store(files);
}

bool binlog_files_is_checkpointing(const struct binlog_files *files) {
    return files->checkpoints.machine.state != IDLE;
}

static void lending_end(struct binlog_files *files) {
    struct checkpoints *checkpoints = &files->checkpoints;
    if (checkpoints->lent_number != 0 && checkpoints->lent_number != checkpoints->durable_number)
        files_discard(files, (struct disk_file){DISK_CHECKPOINT, checkpoints->lent_number});
    files->spills.is_review_due |= checkpoints->lent_number != 0;
    checkpoints->lent_number = 0;
}

bool checkpoint_lend(struct binlog_files *files, uint64_t number) {
    struct checkpoints *checkpoints = &files->checkpoints;
    if (checkpoints->durable_last_file == 0) return false;
    if (number != 0 && number != checkpoints->lent_number) return false;
    if (number == 0) {
        lending_end(files);
        checkpoints->lent_number = checkpoints->durable_number;
        checkpoints->lent_size = checkpoints->durable_size;
    }
    checkpoints->lent_until_us = files->now_us + LEND_US;
    return true;
}

static struct disk_file checkpoint_next(const struct checkpoints *checkpoints) {
    return (struct disk_file){DISK_CHECKPOINT, checkpoints->durable_number + 1};
}

static void on_published(struct binlog_files *files) {
    struct checkpoints *checkpoints = &files->checkpoints;
    const uint64_t previous = checkpoints->durable_number++;
    if (previous != 0 && previous != checkpoints->lent_number)
        files_discard(files, (struct disk_file){DISK_CHECKPOINT, previous});
    files->spills.is_review_due = true;
    checkpoints->durable_size = checkpoints->bytes.size;
    checkpoints->durable_last_file = checkpoints->last_file;
    arena_reset(&checkpoints->arena);
    machine_move(&checkpoints->machine, IDLE);
}

void checkpoints_on_done(struct binlog_files *files, const struct disk_done *done) {
    struct checkpoints *checkpoints = &files->checkpoints;
    if (done->status != STATUS_OK) {
        files->write_at_us = files->now_us + FILES_RETRY_US;
        machine_move(&checkpoints->machine, SYNCING);
    } else if (checkpoints->machine.state == WRITING) {
        machine_move(&checkpoints->machine, PUBLISHING);
        files_disk(files, TAG_CHECKPOINT,
                   (struct disk_op){.kind = DISK_PUBLISH, .file = checkpoint_next(checkpoints)});
    } else {
        on_published(files);
    }
}

void checkpoints_work(struct binlog_files *files) {
    struct checkpoints *checkpoints = &files->checkpoints;
    if (files->now_us >= checkpoints->lent_until_us) lending_end(files);
    if (checkpoints->machine.state != SYNCING || files->now_us < files->write_at_us ||
        !tail_is_synced(&files->events) || !tail_is_synced(&files->index) ||
        files->spills.unsynced_count > 0)
        return;
    machine_move(&checkpoints->machine, WRITING);
    files_disk(files, TAG_CHECKPOINT,
               (struct disk_op){.kind = DISK_WRITE,
                                .file = checkpoint_next(checkpoints),
                                .bytes = checkpoints->bytes});
}
