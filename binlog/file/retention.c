/* retention.c: decides which files are to be purged, and removes those that are.
 *
 *   (RETENTION-1) A node only proposes a new first file. It removes files, and refuses to serve
 *       them, when the configuration says so. A position is therefore gone on all nodes or on none.
 *   (RETENTION-2) No consumer keeps a file. While the disk is nearly full, the oldest file is
 *       proposed whatever its age, because the redo logs of the host probably share that disk.
 *   (RETENTION-3) The file that is open in the durable checkpoint stays on the disk, and so do all
 *       later ones, because they may still be written.
 *   (RETENTION-4) An old file that the only node with the files has lost counts as purged, together
 *       with all earlier ones. An administrator who deletes it thus does not end the stream.
 *   (RETENTION-5) The largest file counts as at most half of the size limit, if one transaction has
 *       made it that large. It could otherwise be purged before any consumer has read it.
 */
#include "binlog/file/private.h"

#define LOOK_US        1000000
#define FREE_BYTES_MIN (64 * MIB)
/* Each checkpoint and each BINLOG_LISTED has an entry for every file. */
enum { FILES_MAX = 10000 };

uint32_t retention_first_since(const struct binlog_files *files, uint64_t time_s) {
    const struct binlog_file *file = files->table.list;
    while (file != files_newest(files) && file->last_time_s < time_s) file++;
    return file->file;
}

static uint32_t first_within_size(const struct binlog_files *files,
                                  const struct binlog_limits *limits) {
    const struct binlog_file *file = files_newest(files);
    const uint64_t counted_max = MAX(limits->keep_bytes / 2, 2 * limits->file_bytes);
    uint64_t bytes = file->size, largest = counted_max;
    for (uint32_t count = 1; count < MIN(files->table.count, (uint32_t)FILES_MAX); count++) {
        bytes += file[-1].size;
        largest = MAX(largest, file[-1].size);
        if (bytes - (largest - counted_max) > limits->keep_bytes) break; /* RETENTION-5 */
        file--;
    }
    return file->file;
}

static void disk_note(struct binlog_files *files, uint64_t free_bytes) {
    const bool is_full = free_bytes < FREE_BYTES_MIN;
    if (is_full == files->retention.is_disk_full) return;
    files->retention.is_disk_full = is_full;
    if (is_full)
        files_log(files, LOG_LEVEL_WARNING,
                  "the disk of the binlog is nearly full, so its oldest files are purged early. "
                  "Free space on that disk.");
    else
        files_log(files, LOG_LEVEL_INFO, "the disk of the binlog has free space again");
}

void retention_on_missing(struct binlog_files *files, uint32_t file) {
    char name[BINLOG_NAME_BYTES];
    if (files->retention.first_file > file) return;
    files->retention.first_file = file + 1;
    binlog_file_name(files->generation, file, name);
    files_log(files, LOG_LEVEL_WARNING,
              "%s or its index is missing or too short, so the binlog is purged up to there", name);
}

void retention_on_full(struct binlog_files *files) {
    files->write_at_us = files->now_us + FILES_RETRY_US;
    disk_note(files, 0);
}

void retention_on_space(struct binlog_files *files, const struct disk_done *done) {
    struct retention *retention = &files->retention;
    retention->is_measuring = false;
    disk_note(files, done->free_bytes);
    const uint32_t first_file = files_binlog(files)->first_file;
    /* The measurement does not show the space of files that are still to be removed. */
    bool is_settled =
        files->table.list[0].file == first_file && files->garbage_count == 0 && !files->is_removing;
    if (retention->is_disk_full && is_settled && first_file < files_newest(files)->file)
        retention->first_file = MAX(retention->first_file, first_file + 1); /* RETENTION-2 */
}

static void purged_remove(struct binlog_files *files) {
    struct file_table *table = &files->table;
    const uint32_t first_file = /* RETENTION-3 */
        MIN(files_binlog(files)->first_file, files->checkpoints.durable_last_file);
    uint32_t count = 0;
    for (; table->list[count].file < first_file; count++) {
        const uint64_t number = files_number(files, table->list[count].file);
        files_discard(files, (struct disk_file){DISK_BINLOG, number});
        files_discard(files, (struct disk_file){DISK_BINLOG_INDEX, number});
    }
    if (count == 0) return;
    table->count -= count;
    memmove(table->list, table->list + count, table->count * sizeof *table->list);
}

static void retention_look(struct binlog_files *files) {
    struct retention *retention = &files->retention;
    const struct binlog_limits *limits = &files_binlog(files)->limits;
    const uint64_t wall_s = (files->now_us + (uint64_t)files->options.wall_offset_us) / 1000000;
    const uint32_t by_age = retention_first_since(files, wall_s - MIN(wall_s, limits->keep_s));
    const uint32_t by_size = first_within_size(files, limits);
    retention->first_file = MAX(retention->first_file, MAX(by_age, by_size));
    retention->look_at_us = files->now_us + LOOK_US;
    if (retention->is_measuring) return;
    retention->is_measuring = true;
    files_disk(files, TAG_SPACE, (struct disk_op){.kind = DISK_RESERVE});
}

void retention_work(struct binlog_files *files) {
    purged_remove(files);
    if (files->now_us >= files->retention.look_at_us) retention_look(files);
    effects_deadline(files->out, files->retention.look_at_us);
}
