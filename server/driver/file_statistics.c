/* file_statistics.c: counts disk operations by kind of file, and for the files in recent use. */
#include "server/driver/file_statistics.h"

#include "row/json/json_histogram.h"
#include "server/driver/disk_files.h"

static const char *const class_names[FILE_CLASS_COUNT] = {"redo", "checkpoint", "sorted", "binlog"};
static const char *const access_names[FILE_ACCESS_COUNT] = {"read", "write", "other"};

static enum file_class class_of(const struct disk_file *file) {
    if (file->kind == DISK_LOG) return FILE_CLASS_REDO;
    return file->kind == DISK_CHECKPOINT ? FILE_CLASS_CHECKPOINT : FILE_CLASS_BINLOG;
}

static enum file_access access_of(enum disk_op_kind kind) {
    if (kind == DISK_READ) return FILE_ACCESS_READ;
    return kind == DISK_WRITE || kind == DISK_WRITE_SYNC ? FILE_ACCESS_WRITE : FILE_ACCESS_OTHER;
}

void file_activity_add(struct file_activity *activity, uint64_t bytes, uint64_t duration_us) {
    activity->min_us = activity->count == 0 ? duration_us : MIN(activity->min_us, duration_us);
    activity->max_us = MAX(activity->max_us, duration_us);
    activity->count++;
    activity->bytes += bytes;
    activity->sum_us += duration_us;
}

void file_statistics_add_sorted(struct file_statistics *statistics,
                                const struct file_activity activities[FILE_ACCESS_COUNT]) {
    for (uint32_t i = 0; i < FILE_ACCESS_COUNT; i++) {
        struct file_activity *total = &statistics->totals[FILE_CLASS_SORTED][i];
        const struct file_activity *added = &activities[i];
        if (added->count == 0) continue;
        total->min_us = total->count == 0 ? added->min_us : MIN(total->min_us, added->min_us);
        total->max_us = MAX(total->max_us, added->max_us);
        total->count += added->count;
        total->bytes += added->bytes;
        total->sum_us += added->sum_us;
    }
}

/* Returns the record of the file, or else the one that has been unused for the longest time. */
static struct file_record *record_find(struct file_statistics *statistics,
                                       const struct disk_file *file, bool *is_found_out) {
    struct file_record *oldest = &statistics->files[0];
    for (uint32_t i = 0; i < FILE_STATISTICS_FILES_MAX; i++) {
        struct file_record *record = &statistics->files[i];
        *is_found_out = record->file.number == file->number && record->file.kind == file->kind &&
                        record->used_at != 0;
        if (*is_found_out) return record;
        if (record->used_at < oldest->used_at) oldest = record;
    }
    return oldest;
}

void file_statistics_add(struct file_statistics *statistics, const struct disk_op *op,
                         const struct disk_done *done, uint64_t duration_us) {
    if (op->kind == DISK_LIST || op->kind == DISK_RESERVE || done->status != STATUS_OK) return;
    const enum file_access access = access_of(op->kind);
    const uint64_t bytes = access == FILE_ACCESS_WRITE ? op->bytes.size : done->bytes.size;
    file_activity_add(&statistics->totals[class_of(&op->file)][access], bytes, duration_us);
    if (op->file.kind == DISK_LOG && (op->kind == DISK_SYNC || op->kind == DISK_WRITE_SYNC))
        histogram_add(&statistics->redo_syncs, duration_us);
    bool is_found = false;
    struct file_record *record = record_find(statistics, &op->file, &is_found);
    if (op->kind == DISK_REMOVE) {
        if (is_found) record->used_at = 0;
        return;
    }
    if (!is_found) *record = (struct file_record){.file = op->file};
    record->used_at = ++statistics->operation_count;
    file_activity_add(&record->activities[access], bytes, duration_us);
}

static struct json_builder activities_describe(const struct file_activity *activities,
                                               enum file_class kind, struct arena *arena) {
    struct json_builder all = json_build_object(arena);
    json_add_text(&all, "kind", class_names[kind]);
    for (uint32_t i = 0; i < FILE_ACCESS_COUNT; i++) {
        struct json_builder one = json_build_object(arena);
        json_add_number(&one, "count", activities[i].count);
        json_add_number(&one, "bytes", activities[i].bytes);
        json_add_number(&one, "sum_us", activities[i].sum_us);
        json_add_number(&one, "min_us", activities[i].min_us);
        json_add_number(&one, "max_us", activities[i].max_us);
        json_add(&all, access_names[i], &one.value);
    }
    return all;
}

void file_statistics_describe(const struct file_statistics *statistics, struct json_builder *json) {
    struct json_builder totals = json_build_array(json->arena);
    struct json_builder files = json_build_array(json->arena);
    /* A node has either a redo log, checkpoints and sorted files, or a binlog. */
    for (enum file_class kind = 0; kind < FILE_CLASS_COUNT; kind++) {
        const struct json_builder total =
            activities_describe(statistics->totals[kind], kind, json->arena);
        if ((kind != FILE_CLASS_BINLOG) == statistics->has_redo_log)
            json_add(&totals, NULL, &total.value);
    }
    for (uint32_t i = 0; i < FILE_STATISTICS_FILES_MAX; i++) {
        const struct file_record *record = &statistics->files[i];
        char name[DISK_NAME_BYTES_MAX];
        if (record->used_at == 0) continue;
        struct json_builder file =
            activities_describe(record->activities, class_of(&record->file), json->arena);
        disk_file_name(&record->file, name);
        json_add_text(&file, "name", name);
        json_add(&files, NULL, &file.value);
    }
    json_add(json, "io", &totals.value);
    json_add(json, "io_by_file", &files.value);
    if (statistics->has_redo_log) json_add_histogram(json, "redo_syncs", &statistics->redo_syncs);
}
