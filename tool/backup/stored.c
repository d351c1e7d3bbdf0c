/* stored.c: finds, reads and removes the backups in a store. */
#include <stdio.h>

#include "base/codec/crc32c.h"
#include "binlog/format/gtid.h"
#include "io/log.h"
#include "tool/backup/backup.h"

#define MANIFEST_BYTES_MAX    GIB
#define DEFINITIONS_BYTES_MAX (4 * (size_t)GIB)

struct archive *backup_open_store(const struct archive_options *options) {
    struct archive *archive;
    if (archive_open(options, &archive) == STATUS_OK) return archive;
    log_error("%s", archive_error(archive));
    archive_close(archive);
    return NULL;
}

enum status backup_read_manifest(struct archive *archive, const char *id, enum manifest_kind kind,
                                 struct arena *arena, struct stored_backup *backup_out) {
    const struct object_name name =
        backup_object_name(id, kind == MANIFEST_FINISHED ? "manifest" : "progress");
    struct manifest *manifest = &backup_out->manifest;
    struct slice bytes;
    *backup_out = (struct stored_backup){0};
    snprintf(backup_out->id, sizeof backup_out->id, "%s", id);
    enum status status = archive_get(archive, name.text, MANIFEST_BYTES_MAX, arena, &bytes);
    if (status != STATUS_OK) {
        if (status != STATUS_NOT_FOUND) log_error("%s", archive_error(archive));
        return status;
    }
    status = manifest_decode(bytes, arena, manifest);
    bool has_work_left = manifest->task_count > 0 || manifest->table_next < manifest->table_count;
    if (status == STATUS_OK && kind == MANIFEST_FINISHED && has_work_left) status = STATUS_CORRUPT;
    if (status == STATUS_UNSUPPORTED)
        log_error("%s has format level %u, which these programs do not read. Use the programs that "
                  "wrote it.",
                  name.text, manifest->format_level);
    else if (status != STATUS_OK)
        log_error("%s is damaged.", name.text);
    return status;
}

static bool definitions_fit(const struct stored_backup *backup) {
    const struct manifest *manifest = &backup->manifest;
    for (uint32_t i = 0; i < manifest->task_count; i++) {
        const uint32_t set = manifest->tasks[i].bucket_set;
        if (set != BUCKETS_ALL && set >= backup->definitions.bucket_set_count) return false;
    }
    return backup->definitions.table_count == manifest->table_count;
}

bool backup_read_definitions(struct archive *archive, struct arena *arena,
                             struct stored_backup *backup_io) {
    const struct object_name name = backup_object_name(backup_io->id, "definitions");
    struct slice bytes;
    if (archive_get(archive, name.text, DEFINITIONS_BYTES_MAX, arena, &bytes) != STATUS_OK) {
        log_error("%s", archive_error(archive));
        return false;
    }
    const struct archive_summary summary = {.size = bytes.size, .checksum = crc32c(0, bytes)};
    bool is_sound = summaries_match(summary, backup_io->manifest.definitions) &&
                    definitions_decode(bytes, arena, &backup_io->definitions) == STATUS_OK &&
                    definitions_fit(backup_io);
    if (!is_sound) log_error("%s is damaged, or belongs to another backup.", name.text);
    return is_sound;
}

bool backup_is_in_binlog(const struct manifest *manifest) {
    uint8_t uuid[GTID_UUID_BYTES];
    return gtid_uuid_parse(manifest->binlog_uuid, uuid) == STATUS_OK;
}

bool backup_list_ids(struct archive *archive, struct arena *arena,
                     struct archive_listing *listing_out) {
    if (archive_list(archive, BACKUP_FOLDER, arena, listing_out) != STATUS_OK) {
        log_error("%s", archive_error(archive));
        return false;
    }
    uint32_t count = 0;
    for (uint32_t i = 0; i < listing_out->count; i++)
        if (listing_out->entries[i].is_folder && backup_id_is_valid(listing_out->entries[i].name))
            listing_out->entries[count++] = listing_out->entries[i];
    listing_out->count = count;
    return true;
}

/* A damaged manifest is an error. To go on with an older backup would hide the loss. */
static enum status manifest_read_newest(struct archive *archive, struct arena *arena,
                                        struct stored_backup *backup_out) {
    struct archive_listing ids;
    if (!backup_list_ids(archive, arena, &ids)) return STATUS_UNAVAILABLE;
    enum status status = STATUS_NOT_FOUND;
    for (uint32_t i = ids.count; i-- > 0 && status == STATUS_NOT_FOUND;)
        status = backup_read_manifest(archive, ids.entries[i].name, MANIFEST_FINISHED, arena,
                                      backup_out);
    return status;
}

bool backup_read(struct archive *archive, const char *id, struct arena *arena,
                 struct stored_backup *backup_out) {
    enum status status = STATUS_NOT_FOUND;
    if (id == NULL)
        status = manifest_read_newest(archive, arena, backup_out);
    else if (backup_id_is_valid(id))
        status = backup_read_manifest(archive, id, MANIFEST_FINISHED, arena, backup_out);
    if (status == STATUS_NOT_FOUND && id == NULL)
        log_error(
            "the store has no finished backup. Give the same place as to `tessera backup`, and not "
            "the folder of one backup. `tessera backup list` shows what the store has.");
    else if (status == STATUS_NOT_FOUND)
        log_error("the store has no finished backup %s. `tessera backup list` shows what it has.",
                  id);
    return status == STATUS_OK && backup_read_definitions(archive, arena, backup_out);
}

bool backup_remove(struct archive *archive, const char *id) {
    bool is_removed =
        archive_remove(archive, backup_object_name(id, "manifest").text) == STATUS_OK &&
        archive_remove(archive, backup_object_name(id, "progress").text) == STATUS_OK &&
        archive_remove_folder(archive, backup_object_name(id, "").text) == STATUS_OK;
    if (!is_removed) log_error("%s", archive_error(archive));
    return is_removed;
}
