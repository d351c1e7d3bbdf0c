/* disk_files.c: maps a storage node's numbered files to paths, and its disk operations to threads.
 *
 *     DISK_LOG         redo/0-<number>.redo     the number has 20 digits, so that names sort
 *     DISK_CHECKPOINT  checkpoint-0-<number>    written as <name>.new until DISK_PUBLISH
 *     DISK_BINLOG      binlog.000001            as consumers name it (wire/binlog_state.h)
 *     DISK_BINLOG_INDEX  binlog.000001.index
 *     DISK_BINLOG_SPILL  spill-<number>
 *     DISK_SORTED      sorted/<number>.sorted   these have their own threads (disk_tasks.c)
 *
 * Any other operation is a job of io/disk.h, on one of three threads, called lanes. Commits wait
 * for the redo log, and a replica that catches up waits for reads. Neither should queue after a
 * checkpoint of several gigabytes, so each has its own thread.
 *
 *     LANE_READS   DISK_READ, DISK_LIST and DISK_RESERVE
 *     LANE_LOG     writes and syncs of the redo log
 *     LANE_REST    checkpoints, and the removal of files, which is slow for large ones.
 *                  The binlog is written here too, because a removed name may be used again.
 *
 * There is no order between the lanes. A state machine that needs one waits for the completion of
 * the earlier operation (STEP-1). With `replicated` durability, a small log write for which commits
 * wait usually bypasses the thread, and is reported in the same turn of the event loop.
 */
#include "server/driver/disk_files.h"

#include <dirent.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/list.h"
#include "io/distrust.h"
#include "io/log.h"
#include "io/sorted_files.h"
#include "server/driver/discard.h"
#include "server/driver/disk_tasks.h"
#include "server/driver/file_statistics.h"
#include "server/driver/redo_directory.h"
#include "wire/binlog_state.h"

#define INDEX_SUFFIX ".index"

enum lane { LANE_READS, LANE_LOG, LANE_REST, LANE_COUNT };

struct disk_files {
    struct disk_files_options options;
    struct disk *lanes[LANE_COUNT];
    struct disk_tasks *tasks; /* It is NULL for a stream node. */
    struct list idle;         /* The pool of unused jobs (struct file_job). */
    struct list made; /* The writes that completed synchronously and have not been reported yet. */
    /* The file whose path is cached in `name`. Formatting a path would add a tenth to the cost of a
     * small log write. */
    struct disk_file named;
    char name[DISK_NAME_BYTES_MAX];
    struct file_statistics statistics;
};

struct file_job {
    struct disk_job job;
    struct list_link link;
    struct disk_files *files;
    struct disk_op op;
    uint64_t submitted_us;
};

static const struct {
    const char *prefix, *suffix;
} kind_names[] = {
    [DISK_LOG] = {REDO_DIRECTORY "/0-", ".redo"},
    [DISK_CHECKPOINT] = {"checkpoint-0-", ""},
    [DISK_SORTED] = {SORTED_DIRECTORY "/", SORTED_SUFFIX},
    [DISK_BINLOG_SPILL] = {"spill-", ""},
};

void disk_file_name(const struct disk_file *file, char name_out[DISK_NAME_BYTES_MAX]) {
    CHECK(file->kind >= DISK_LOG && file->kind < ARRAY_COUNT(kind_names));
    if (file->kind == DISK_BINLOG || file->kind == DISK_BINLOG_INDEX) {
        char name[BINLOG_NAME_BYTES];
        binlog_file_name((uint32_t)(file->number >> 32), (uint32_t)file->number, name);
        snprintf(name_out, DISK_NAME_BYTES_MAX, "%s%s", name,
                 file->kind == DISK_BINLOG ? "" : INDEX_SUFFIX);
        return;
    }
    snprintf(name_out, DISK_NAME_BYTES_MAX, "%s%020lu%s", kind_names[file->kind].prefix,
             (unsigned long)file->number, kind_names[file->kind].suffix);
}

static enum status binlog_name_parse(struct slice name, struct disk_file *file_out) {
    const size_t stem_size = name.size - MIN(name.size, strlen(INDEX_SUFFIX));
    const bool is_index =
        slice_equal(slice_part(name, stem_size, name.size), SLICE_LITERAL(INDEX_SUFFIX));
    uint32_t generation, file;
    if (!binlog_file_parse(is_index ? slice_part(name, 0, stem_size) : name, &generation, &file))
        return STATUS_NOT_FOUND;
    *file_out = (struct disk_file){is_index ? DISK_BINLOG_INDEX : DISK_BINLOG,
                                   (uint64_t)generation << 32 | file};
    return STATUS_OK;
}

enum status disk_file_parse(const char *name, struct disk_file *file_out) {
    for (size_t kind = DISK_LOG; kind < ARRAY_COUNT(kind_names); kind++) {
        if (kind_names[kind].prefix == NULL) continue;
        char canonical[DISK_NAME_BYTES_MAX];
        size_t size = strlen(kind_names[kind].prefix);
        if (strncmp(name, kind_names[kind].prefix, size) != 0) continue;
        file_out->kind = (enum disk_file_kind)kind;
        file_out->number = strtoul(name + size, NULL, 10);
        disk_file_name(file_out, canonical);
        if (strcmp(canonical, name) == 0) return STATUS_OK;
    }
    return binlog_name_parse(slice_of_text(name), file_out);
}

static int listed_compare(const void *a, const void *b) {
    const struct disk_file *x = &((const struct disk_listed *)a)->file;
    const struct disk_file *y = &((const struct disk_listed *)b)->file;
    if (x->kind != y->kind) return x->kind < y->kind ? -1 : 1;
    return (x->number > y->number) - (x->number < y->number);
}

static void done_list(struct disk_files *files, const struct disk_job *job,
                      struct disk_done *done) {
    struct disk_listed *listed =
        arena_array(files->options.arena, struct disk_listed, job->entry_count);
    for (uint32_t i = 0; i < job->entry_count; i++) {
        struct disk_listed *place = &listed[done->listed_count];
        if (disk_file_parse(job->entries[i].name, &place->file) != STATUS_OK) continue;
        place->size = job->entries[i].size;
        done->listed_count++;
    }
    if (done->listed_count > 0) qsort(listed, done->listed_count, sizeof *listed, listed_compare);
    done->listed = listed;
}

static void disk_files_on_done(struct disk_job *job) {
    struct file_job *file_job = CONTAINER_OF(job, struct file_job, job);
    struct disk_files *files = file_job->files;
    struct disk_done done = {
        .tag = file_job->op.tag,
        .kind = file_job->op.kind,
        .status = job->status,
        .bytes = slice_of(job->read_bytes, job->size_read),
    };
    done.free_bytes = job->reserve.free_bytes;
    done.reserved_bytes = job->reserve.reserved_bytes;
    if (job->kind == DISK_JOB_LIST) done_list(files, job, &done);
    file_statistics_add(&files->statistics, &file_job->op, &done,
                        clock_monotonic_us() - file_job->submitted_us);
    files->options.done(files->options.context, &done);
    free(job->read_bytes);
    free(job->entries);
    list_push_last(&files->idle, &file_job->link);
}

/* Removes the checkpoints that a crash has left unfinished, because they only take space. */
static void remove_unpublished(const char *directory) {
    DIR *entries = opendir(directory);
    if (entries == NULL) return;
    for (struct dirent *entry; (entry = readdir(entries)) != NULL;)
        if (fnmatch("checkpoint-0-*.new", entry->d_name, 0) == 0)
            (void)unlinkat(dirfd(entries), entry->d_name, 0);
    closedir(entries);
}

struct disk_files *disk_files_open(const struct disk_files_options *options) {
    struct disk_files *files = calloc(1, sizeof *files);
    if (files == NULL) die_no_memory("a disk");
    files->options = *options;
    files->statistics.has_redo_log = options->has_redo_log;
    list_open(&files->idle);
    list_open(&files->made);
    directory_drop_unsynced_pages(options->directory, REDO_DIRECTORY);
    discard_if_requested(options->directory);
    if (options->has_redo_log) {
        redo_directory_prepare(options->directory);
        files->tasks = disk_tasks_open(&files->options, &files->statistics);
    }
    remove_unpublished(options->directory);
    for (int lane = 0; lane < LANE_COUNT; lane++)
        files->lanes[lane] = disk_open(options->loop, options->directory, options->liveness_page);
    return files;
}

void disk_files_close(struct disk_files *files) {
    if (files->tasks != NULL) disk_tasks_close(files->tasks);
    for (int lane = 0; lane < LANE_COUNT; lane++) disk_close(files->lanes[lane]);
    list_append(&files->idle, &files->made);
    for (struct list_link *link; (link = list_pop_first(&files->idle)) != NULL;)
        free(CONTAINER_OF(link, struct file_job, link));
    free(files);
}

static struct file_job *file_job_take(struct disk_files *files) {
    struct list_link *link = list_pop_first(&files->idle);
    struct file_job *job =
        link == NULL ? malloc(sizeof *job) : CONTAINER_OF(link, struct file_job, link);
    if (job == NULL) die_no_memory("a disk operation");
    *job = (struct file_job){.files = files};
    return job;
}

static enum disk_job_kind job_kind_of(enum disk_op_kind kind) {
    switch (kind) {
    case DISK_LIST: return DISK_JOB_LIST;
    case DISK_READ: return DISK_JOB_READ;
    case DISK_WRITE: return DISK_JOB_WRITE;
    case DISK_WRITE_SYNC: return DISK_JOB_WRITE_SYNC;
    case DISK_SYNC: return DISK_JOB_SYNC;
    case DISK_PUBLISH: return DISK_JOB_PUBLISH;
    case DISK_REMOVE: return DISK_JOB_REMOVE;
    case DISK_RESERVE: return DISK_JOB_RESERVE;
    case DISK_TASK: break;
    }
    UNREACHABLE();
}

static bool op_may_fail(const struct disk_op *op) {
    if (op->file.kind == DISK_LOG) return false;
    return op->kind == DISK_WRITE || op->kind == DISK_WRITE_SYNC || op->kind == DISK_SYNC;
}

static enum lane lane_of(const struct disk_op *op) {
    if (op->kind == DISK_READ || op->kind == DISK_LIST || op->kind == DISK_RESERVE)
        return LANE_READS;
    return op->file.kind == DISK_LOG && op->kind != DISK_REMOVE ? LANE_LOG : LANE_REST;
}

static const char *name_of(struct disk_files *files, const struct disk_file *file) {
    if (files->named.kind != file->kind || files->named.number != file->number)
        disk_file_name(file, files->name);
    files->named = *file;
    return files->name;
}

void disk_files_submit(struct disk_files *files, const struct disk_op *op) {
    if (op->kind == DISK_TASK || op->file.kind == DISK_SORTED) {
        disk_tasks_submit(files->tasks, op);
        return;
    }
    struct file_job *file_job = file_job_take(files);
    file_job->op = *op;
    file_job->submitted_us = clock_monotonic_us();
    struct disk_job *job = &file_job->job;
    job->done = disk_files_on_done;
    job->kind = job_kind_of(op->kind);
    job->offset = op->offset;
    job->size = op->size;
    job->bytes = op->bytes;
    if (op->kind == DISK_LIST) {
        if (files->options.has_redo_log)
            snprintf(job->name, sizeof job->name, REDO_DIRECTORY ":" SORTED_DIRECTORY);
    } else if (op->kind != DISK_RESERVE) {
        job->may_fail = op_may_fail(op);
        memcpy(job->name, name_of(files, &op->file), sizeof job->name);
        size_t size = strlen(job->name);
        if (job->may_fail && op->file.kind == DISK_CHECKPOINT)
            snprintf(job->name + size, sizeof job->name - size, ".new");
    }
    enum lane lane = lane_of(op);
    if (op->is_awaited && disk_write_inline(files->lanes[lane], job))
        list_push_last(&files->made, &file_job->link);
    else
        disk_submit(files->lanes[lane], job);
}

bool disk_files_has_report(const struct disk_files *files) { return !list_is_empty(&files->made); }

void disk_files_report(struct disk_files *files) {
    disk_files_on_done(&CONTAINER_OF(list_pop_first(&files->made), struct file_job, link)->job);
}

void disk_files_pace(struct disk_files *files, const struct scheduler *scheduler) {
    if (files->tasks != NULL) disk_tasks_pace(files->tasks, scheduler);
}

void disk_files_describe(const struct disk_files *files, struct json_builder *json) {
    file_statistics_describe(&files->statistics, json);
}
