/* manifest.c: encodes and decodes the manifest of a backup, and names its objects. */
#include "tool/backup/manifest.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "base/format_level.h"
#include "wire/pack.h"

#define MANIFEST_MAGIC SLICE_LITERAL("tessera backup\n")

enum { SUMMARY_BYTES = 20, FILE_BYTES = 28 + SUMMARY_BYTES, TASK_BYTES_MIN = 12 };

static void pack_bytes(struct buffer *out, struct slice bytes) {
    pack_u32(out, (uint32_t)bytes.size);
    buffer_append(out, bytes);
}

static void pack_summary(struct buffer *out, const struct archive_summary *summary) {
    pack_u64(out, summary->size);
    pack_u64(out, summary->stored_size);
    pack_u32(out, summary->checksum);
}

struct slice manifest_encode(const struct manifest *manifest, struct arena *arena) {
    struct buffer out = buffer_of(arena);
    buffer_append(&out, MANIFEST_MAGIC);
    pack_u32(&out, manifest->format_level);
    buffer_append_byte(&out, manifest->is_scheduled);
    pack_u64(&out, manifest->cluster_id);
    pack_u64(&out, manifest->snapshot);
    pack_u64(&out, manifest->snapshot_us);
    pack_u64(&out, manifest->written_us);
    pack_bytes(&out, manifest->binlog_uuid);
    pack_bytes(&out, manifest->gtid_set);
    pack_bytes(&out, manifest->binlog_file);
    pack_u64(&out, manifest->binlog_position);
    pack_u64(&out, manifest->binlog_count);
    pack_summary(&out, &manifest->definitions);
    pack_u32(&out, manifest->table_count);
    pack_u32(&out, manifest->table_next);
    pack_u32(&out, manifest->file_count);
    for (uint32_t i = 0; i < manifest->file_count; i++) {
        const struct backup_file *file = &manifest->files[i];
        pack_u32(&out, file->table);
        pack_u64(&out, file->name);
        pack_u64(&out, file->rows.count);
        pack_u64(&out, file->rows.checksum);
        pack_summary(&out, &file->summary);
    }
    pack_u32(&out, manifest->task_count);
    for (uint32_t i = 0; i < manifest->task_count; i++) {
        pack_u32(&out, manifest->tasks[i].table);
        pack_u32(&out, manifest->tasks[i].bucket_set);
        pack_bytes(&out, manifest->tasks[i].cursor);
    }
    return buffer_slice(&out);
}

static void read_summary(struct reader *reader, struct archive_summary *summary_out) {
    summary_out->size = reader_u64(reader);
    summary_out->stored_size = reader_u64(reader);
    summary_out->checksum = reader_u32(reader);
}

/* Reads the length of a list, which the remaining bytes must be able to hold. */
static uint32_t read_count(struct reader *reader, size_t each_bytes) {
    const uint32_t count = reader_u32(reader);
    if (count > reader_left(reader) / each_bytes) reader_fail(reader);
    return reader->failed ? 0 : count;
}

static void read_lists(struct reader *reader, struct arena *arena, struct manifest *manifest) {
    manifest->file_count = read_count(reader, FILE_BYTES);
    manifest->files = arena_array(arena, struct backup_file, manifest->file_count);
    for (uint32_t i = 0; i < manifest->file_count; i++) {
        struct backup_file *file = &manifest->files[i];
        file->table = reader_u32(reader);
        file->name = reader_u64(reader);
        file->rows.count = reader_u64(reader);
        file->rows.checksum = reader_u64(reader);
        read_summary(reader, &file->summary);
        if (file->table >= manifest->table_next) reader_fail(reader);
    }
    manifest->task_count = read_count(reader, TASK_BYTES_MIN);
    manifest->tasks = arena_array(arena, struct backup_task, manifest->task_count);
    for (uint32_t i = 0; i < manifest->task_count; i++) {
        struct backup_task *task = &manifest->tasks[i];
        task->table = reader_u32(reader);
        task->bucket_set = reader_u32(reader);
        task->cursor = reader_slice32(reader);
        if (task->table >= manifest->table_next) reader_fail(reader);
    }
}

enum status manifest_decode(struct slice bytes, struct arena *arena,
                            struct manifest *manifest_out) {
    struct reader reader = reader_of(bytes);
    if (!slice_equal(reader_take(&reader, MANIFEST_MAGIC.size), MANIFEST_MAGIC))
        return STATUS_CORRUPT;
    manifest_out->format_level = reader_u32(&reader);
    if (!reader.failed && !format_range_has(format_range_of_program(), manifest_out->format_level))
        return STATUS_UNSUPPORTED;
    manifest_out->is_scheduled = reader_u8(&reader) != 0;
    manifest_out->cluster_id = reader_u64(&reader);
    manifest_out->snapshot = reader_u64(&reader);
    manifest_out->snapshot_us = reader_u64(&reader);
    manifest_out->written_us = reader_u64(&reader);
    manifest_out->binlog_uuid = reader_slice32(&reader);
    manifest_out->gtid_set = reader_slice32(&reader);
    manifest_out->binlog_file = reader_slice32(&reader);
    manifest_out->binlog_position = reader_u64(&reader);
    manifest_out->binlog_count = reader_u64(&reader);
    read_summary(&reader, &manifest_out->definitions);
    manifest_out->table_count = reader_u32(&reader);
    manifest_out->table_next = reader_u32(&reader);
    read_lists(&reader, arena, manifest_out);
    bool is_whole = !reader.failed && reader_left(&reader) == 0;
    return is_whole && manifest_out->table_next <= manifest_out->table_count ? STATUS_OK
                                                                             : STATUS_CORRUPT;
}

struct manifest_totals manifest_totals_of(const struct manifest *manifest) {
    struct manifest_totals totals = {.stored_size = manifest->definitions.stored_size};
    for (uint32_t i = 0; i < manifest->file_count; i++) {
        totals.row_count += manifest->files[i].rows.count;
        totals.size += manifest->files[i].summary.size;
        totals.stored_size += manifest->files[i].summary.stored_size;
    }
    return totals;
}

/* ---- names ---- */

bool backup_id_is_valid(const char *id) {
    static const char form[BACKUP_ID_BYTES] = "00000000T000000Z";
    for (size_t i = 0; i < sizeof form; i++)
        if (form[i] == '0' ? id[i] < '0' || id[i] > '9' : id[i] != form[i]) return false;
    return true;
}

void backup_id_of_time(uint64_t wall_us, char id_out[BACKUP_ID_BYTES]) {
    const time_t seconds = (time_t)(wall_us / 1000000);
    struct tm parts;
    id_out[0] = '\0';
    if (gmtime_r(&seconds, &parts) != NULL)
        (void)strftime(id_out, BACKUP_ID_BYTES, "%Y%m%dT%H%M%SZ", &parts);
}

struct object_name backup_object_name(const char *id, const char *part) {
    struct object_name name;
    snprintf(name.text, sizeof name.text, BACKUP_FOLDER "/%.20s%s%.100s", id,
             part[0] == '\0' ? "" : "/", part);
    return name;
}

struct object_name backup_file_name(const char *id, const struct backup_file *file) {
    char part[32];
    snprintf(part, sizeof part, "rows/%016" PRIx64, file->name);
    return backup_object_name(id, part);
}
