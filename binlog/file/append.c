/* append.c: adds transactions to the binlog and to its index, and rotates the files.
 *
 *   file         | magic | Format_description | Previous_gtids | transaction .. | Rotate |
 *   index entry  | commit timestamp u64 | offset after the transaction u64 |
 *                | number of the GTID u64 | place of its source in the table u32 | CRC-32C u32 |
 *
 * Entry i of a file's index describes its transaction i, so the index is sorted by number, by
 * timestamp and by offset at once. The checksum starts from the transaction's number.
 *
 *   (APPEND-1) Rotation and the events of this file depend only on earlier transactions and on
 *       values that are fixed for the stream, so all nodes write the same bytes (S6).
 */
#include "base/codec/crc32c.h"
#include "base/grow.h"
#include "base/planted.h"
#include "binlog/file/private.h"
#include "binlog/format/event.h"

static uint32_t entry_checksum(const uint8_t *entry, uint64_t number) {
    return crc32c((uint32_t)number, slice_of(entry, INDEX_ENTRY_BYTES - sizeof(uint32_t)));
}

bool index_entry_read(const struct file_table *table, struct slice bytes, uint64_t number,
                      struct index_entry *entry_out) {
    if (bytes.size != INDEX_ENTRY_BYTES) return false;
    const uint32_t source = load_le32(bytes.data + 24);
    if (source >= table->source_count) return false;
    *entry_out = (struct index_entry){load_le64(bytes.data),
                                      load_le64(bytes.data + 8),
                                      {table->sources[source], load_le64(bytes.data + 16)}};
    return load_le32(bytes.data + 28) == entry_checksum(bytes.data, number);
}

/* Returns the place of a source in the table, and adds it if it is new. */
static uint32_t source_place(struct binlog_files *files, const struct gtid_source *source) {
    struct file_table *table = &files->table;
    for (uint32_t i = table->source_count; i-- > 0;)
        if (memcmp(&table->sources[i], source, sizeof *source) == 0) return i;
    table->sources = array_grow(&files->stream_arena, table->sources, table->source_count,
                                &table->source_capacity, sizeof *source);
    table->sources[table->source_count] = *source;
    return table->source_count++;
}

static struct binlog_writer writer_at(const struct binlog_files *files, struct buffer *events,
                                      uint64_t position, uint32_t time_s) {
    return (struct binlog_writer){.out = events,
                                  .server_id =
                                      binlog_server_id(files->membership.configuration->cluster_id),
                                  .time_s = time_s,
                                  .position = position};
}

static void file_begin(struct binlog_files *files, uint32_t file, uint32_t time_s) {
    struct file_table *table = &files->table;
    struct buffer header = buffer_of(files->out->arena);
    struct binlog_writer writer = writer_at(files, &header, BINLOG_MAGIC_BYTES, time_s);
    const struct gtid_set previous = gtid_set_copy(&table->gtids, &files->stream_arena);
    buffer_append(&header, slice_of(BINLOG_MAGIC, BINLOG_MAGIC_BYTES));
    binlog_put_format(&writer);
    binlog_put_previous_gtids(&writer, &previous);
    tail_seek(&files->events, files_number(files, file), 0);
    tail_seek(&files->index, files_number(files, file), 0);
    tail_append(&files->events, buffer_slice(&header));
    table->list = array_grow(&files->stream_arena, table->list, table->count, &table->capacity,
                             sizeof *table->list);
    table->list[table->count++] = (struct binlog_file){.file = file,
                                                       .last_time_s = time_s,
                                                       .first_offset = header.size,
                                                       .size = header.size,
                                                       .count_before = table->txn_count,
                                                       .timestamp_before = table->last_timestamp,
                                                       .gtids_before = previous};
    files->requests.is_review_due = true;
    files->retention.look_at_us = 0;
}

void binlog_files_found(struct binlog_files *files, uint64_t timestamp, uint32_t time_s,
                        uint64_t lacked_count) {
    CHECK(files->machine.state == FILES_FOUNDING);
    machine_move(&files->machine, FILES_WRITING);
    files->table.last_timestamp = timestamp;
    files->table.gtids = gtid_set_empty(&files->stream_arena);
    if (PLANTED(HIDE_EARLIER_WRITES)) lacked_count = 0;
    gtid_set_add_range(&files->table.gtids,
                       &(struct gtid_range){gtid_source_of(files->uuid), 1, lacked_count});
    file_begin(files, 1, time_s);
    files_log(files, LOG_LEVEL_INFO, "stream %u of the binlog begins", files->generation);
}

uint64_t binlog_files_count(const struct binlog_files *files) { return files->table.txn_count; }

const struct gtid_set *binlog_files_gtids(const struct binlog_files *files) {
    return &files->table.gtids;
}

uint64_t binlog_files_offset(const struct binlog_files *files) { return files->events.offset; }

void binlog_files_append(struct binlog_files *files, struct slice events) {
    CHECK(files->machine.state == FILES_WRITING);
    tail_append(&files->events, events);
}

void binlog_files_rotate(struct binlog_files *files, uint32_t time_s) {
    CHECK(files->machine.state == FILES_WRITING);
    struct binlog_file *newest = files_newest(files);
    CHECK(newest->size == files->events.offset);
    char name[BINLOG_NAME_BYTES];
    struct buffer rotate = buffer_of(files->out->arena);
    struct binlog_writer writer = writer_at(files, &rotate, newest->size, time_s);
    const struct binlog_place next = {binlog_file_name(files->generation, newest->file + 1, name),
                                      BINLOG_MAGIC_BYTES};
    binlog_put_rotate(&writer, &next);
    tail_append(&files->events, buffer_slice(&rotate));
    newest->size = files->events.offset;
    newest->last_time_s = time_s;
    file_begin(files, newest->file + 1, time_s);
}

void binlog_files_commit(struct binlog_files *files, const struct gtid *gtid, uint64_t timestamp,
                         uint32_t time_s) {
    struct file_table *table = &files->table;
    CHECK(files->machine.state == FILES_WRITING);
    CHECK(timestamp >= table->last_timestamp);
    struct binlog_file *newest = files_newest(files);
    uint8_t entry[INDEX_ENTRY_BYTES];
    table->txn_count++;
    gtid_set_add(&table->gtids, gtid);
    table->last_timestamp = timestamp;
    newest->size = files->events.offset;
    newest->last_time_s = time_s;
    store_le64(entry, timestamp);
    store_le64(entry + 8, newest->size);
    store_le64(entry + 16, gtid->number);
    store_le32(entry + 24, source_place(files, &gtid->source));
    store_le32(entry + 28, entry_checksum(entry, table->txn_count));
    tail_append(&files->index, slice_of(entry, sizeof entry));
    files->requests.is_review_due = true;
    uint64_t file_bytes = files_binlog(files)->limits.file_bytes;
    if (PLANTED(OWN_FILE_SIZE)) file_bytes += files->options.node % 2 * KIB;
    if (newest->size >= file_bytes) /* BINLOG-STATE-3 */
        binlog_files_rotate(files, time_s);
}
