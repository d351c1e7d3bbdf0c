/* disk_tasks.c: the threads that work on sorted files.
 *
 *     TASK_READ        up to READERS_MAX threads
 *     TASK_LONG_READ   as many, which also serve DISK_READ
 *     TASK_FLUSH       one thread
 *     TASK_COMPACTION  one thread
 *     QUEUE_REST       one thread, for removals and for the files that a learner receives
 *
 * While the store is contended, all threads but those of TASK_READ are paced (io/background.h). A
 * queue has the pace of its most urgent job, because that job waits for those before it.
 *
 * Each job has a heap of its own, because its result is allocated on one thread and freed on
 * another.
 */
#include "server/driver/disk_tasks.h"

#include <stdlib.h>

#include "base/scheduler.h"
#include "io/background.h"
#include "io/log.h"
#include "io/memory.h"
#include "io/sorted_files.h"
#include "io/worker.h"
#include "wire/disk_task.h"

enum { QUEUE_REST = TASK_LONG_READ + 1, QUEUE_COUNT };
enum { READERS_MAX = 16 };

struct disk_tasks {
    const struct disk_files_options *options;
    struct file_statistics *statistics;
    struct sorted_files *files;
    struct worker *queues[QUEUE_COUNT];
    struct list merges; /* The unfinished jobs of TASK_FLUSH and TASK_COMPACTION. */
    /* The event loop publishes these for the threads. */
    atomic_bool is_contended;
    _Atomic enum task_urgency urgencies[QUEUE_COUNT];
};

struct task_job {
    struct worker_job job;
    struct task_disk disk;
    struct disk_tasks *tasks;
    struct worker *queue;
    uint32_t queue_index;
    struct list_link link; /* In disk_tasks.merges. */
    struct disk_op op;
    struct disk_done done;
    struct heap heap;
    struct arena result_arena;
    struct file_activity activities[FILE_ACCESS_COUNT];
};

static enum background_pace job_pace(const struct task_job *job) {
    if (!job->tasks->is_contended) return BACKGROUND_UNPACED;
    const enum task_urgency urgency = job->tasks->urgencies[job->queue_index];
    if (urgency == TASK_URGENT) return BACKGROUND_UNPACED;
    if (urgency == TASK_DEFERRABLE) return BACKGROUND_RESTING;
    /* A long read must not back off, because a read by key may wait for one of its blocks. */
    const bool is_merge = job->queue_index == TASK_FLUSH || job->queue_index == TASK_COMPACTION;
    return is_merge ? BACKGROUND_BACKING_OFF : BACKGROUND_YIELDING;
}

static void task_yield(struct task_disk *disk) {
    background_yield(job_pace(CONTAINER_OF(disk, struct task_job, disk)));
}

static enum status job_read(struct task_job *job, struct disk_file file, uint64_t offset,
                            uint8_t *bytes_out, size_t *size_io) {
    if (worker_is_closing(job->queue)) return STATUS_CANCELLED;
    const uint64_t begin_us = clock_monotonic_us();
    enum status status =
        sorted_files_read(job->tasks->files, file.number, offset, bytes_out, size_io);
    file_activity_add(&job->activities[FILE_ACCESS_READ], *size_io,
                      clock_monotonic_us() - begin_us);
    return status;
}

static enum status task_read(struct task_disk *disk, struct disk_file file, uint64_t offset,
                             uint8_t *bytes_out, size_t size) {
    size_t read_size = size;
    enum status status =
        job_read(CONTAINER_OF(disk, struct task_job, disk), file, offset, bytes_out, &read_size);
    return read_size == size && status != STATUS_NOT_FOUND ? status : STATUS_DAMAGED;
}

static enum status task_write(struct task_disk *disk, struct disk_file file, uint64_t offset,
                              struct slice bytes) {
    struct task_job *job = CONTAINER_OF(disk, struct task_job, disk);
    if (worker_is_closing(job->queue)) return STATUS_CANCELLED;
    const uint64_t begin_us = clock_monotonic_us();
    const uint64_t kept_bytes =
        job->op.kind == DISK_TASK ? job->op.task->reserve_kept_bytes : job->op.size;
    if (sorted_files_write(job->tasks->files, file.number, offset, bytes, kept_bytes) != STATUS_OK)
        return STATUS_DISK_FULL;
    file_activity_add(&job->activities[FILE_ACCESS_WRITE], bytes.size,
                      clock_monotonic_us() - begin_us);
    return STATUS_OK;
}

static enum status task_publish(struct task_disk *disk, struct disk_file file) {
    struct task_job *job = CONTAINER_OF(disk, struct task_job, disk);
    if (worker_is_closing(job->queue)) return STATUS_CANCELLED;
    const uint64_t begin_us = clock_monotonic_us();
    enum status status = sorted_files_publish(job->tasks->files, file.number);
    file_activity_add(&job->activities[FILE_ACCESS_OTHER], 0, clock_monotonic_us() - begin_us);
    return status == STATUS_FULL ? STATUS_DISK_FULL : status;
}

static enum status job_perform(struct task_job *job, struct buffer *result) {
    const struct disk_op *op = &job->op;
    switch (op->kind) {
    case DISK_TASK: return op->task->run(op->task, &job->disk, result);
    case DISK_READ:
        buffer_reserve(result, op->size);
        result->size = op->size;
        return job_read(job, op->file, op->offset, result->data, &result->size);
    case DISK_WRITE: return task_write(&job->disk, op->file, op->offset, op->bytes);
    case DISK_PUBLISH: return task_publish(&job->disk, op->file);
    case DISK_REMOVE: sorted_files_remove(job->tasks->files, op->file.number); return STATUS_OK;
    case DISK_LIST:
    case DISK_WRITE_SYNC:
    case DISK_SYNC:
    case DISK_RESERVE: break;
    }
    UNREACHABLE();
}

static void job_run(struct worker_job *worker_job) {
    struct task_job *job = CONTAINER_OF(worker_job, struct task_job, job);
    if (worker_is_closing(job->queue)) return;
    background_begin(job_pace(job));
    struct buffer result = buffer_of(&job->result_arena);
    enum status status = job_perform(job, &result);
    if (job->op.kind != DISK_TASK && status == STATUS_DISK_FULL) status = STATUS_FULL;
    job->done = (struct disk_done){
        .tag = job->op.tag, .kind = job->op.kind, .status = status, .bytes = buffer_slice(&result)};
    heap_close(&job->heap); /* The event loop then has only the result to free. */
}

static void job_on_done(struct worker_job *worker_job) {
    struct task_job *job = CONTAINER_OF(worker_job, struct task_job, job);
    const struct disk_files_options *options = job->tasks->options;
    if (list_holds(&job->link)) list_remove(&job->link);
    file_statistics_add_sorted(job->tasks->statistics, job->activities);
    if (!worker_is_closing(job->queue)) options->done(options->context, &job->done);
    arena_close(&job->result_arena);
    heap_close(&job->heap);
    free(job);
}

struct disk_tasks *disk_tasks_open(const struct disk_files_options *options,
                                   struct file_statistics *statistics) {
    struct disk_tasks *tasks = malloc(sizeof *tasks);
    if (tasks == NULL) die_no_memory("the disk threads");
    *tasks = (struct disk_tasks){.options = options,
                                 .statistics = statistics,
                                 .files = sorted_files_open(options->directory)};
    list_open(&tasks->merges);
    for (uint32_t i = 0; i < QUEUE_COUNT; i++) {
        tasks->urgencies[i] = i == TASK_READ ? TASK_URGENT : TASK_NEEDED;
        /* Readers change nothing, so a failover need not wait for their end (LIVENESS-2). */
        tasks->queues[i] = i == TASK_READ || i == TASK_LONG_READ
                               ? worker_open_pool(options->loop, READERS_MAX, NULL)
                               : worker_open_pool(options->loop, 1, options->liveness_page);
    }
    return tasks;
}

void disk_tasks_close(struct disk_tasks *tasks) {
    for (uint32_t i = 0; i < QUEUE_COUNT; i++) worker_close(tasks->queues[i]);
    sorted_files_close(tasks->files);
    free(tasks);
}

static uint32_t queue_of(const struct disk_op *op) {
    if (op->kind == DISK_TASK) return op->task->queue;
    return op->kind == DISK_READ ? (uint32_t)TASK_LONG_READ : (uint32_t)QUEUE_REST;
}

void disk_tasks_submit(struct disk_tasks *tasks, const struct disk_op *op) {
    struct task_job *job = malloc(sizeof *job);
    if (job == NULL) die_no_memory("a disk operation");
    *job = (struct task_job){
        .job = {.run = job_run, .done = job_on_done},
        .disk = {&job->heap.source, task_read, task_write, task_publish, task_yield, 0},
        .tasks = tasks,
        .queue = tasks->queues[queue_of(op)],
        .queue_index = queue_of(op),
        .op = *op};
    heap_open(&job->heap);
    /* malloc would keep the largest block of each reader thread, even after malloc_trim. */
    if (job->queue_index == TASK_READ || job->queue_index == TASK_LONG_READ)
        job->heap.mapped_bytes_min = MIB / 2;
    arena_open(&job->result_arena, &job->heap.source, 0);
    if (job->queue_index == TASK_FLUSH || job->queue_index == TASK_COMPACTION)
        list_push_last(&tasks->merges, &job->link);
    worker_submit(job->queue, &job->job);
}

void disk_tasks_pace(struct disk_tasks *tasks, const struct scheduler *scheduler) {
    const bool is_contended = scheduler != NULL && scheduler_is_contended(scheduler);
    if (tasks->is_contended != is_contended) tasks->is_contended = is_contended;
    if (list_is_empty(&tasks->merges)) return;
    enum task_urgency urgencies[QUEUE_COUNT] = {0};
    LIST_EACH(link, &tasks->merges) {
        const struct disk_task *task = CONTAINER_OF(link, struct task_job, link)->op.task;
        urgencies[task->queue] = MAX(urgencies[task->queue], task->urgency);
    }
    for (uint32_t i = TASK_FLUSH; i <= TASK_COMPACTION; i++)
        if (tasks->urgencies[i] != urgencies[i]) tasks->urgencies[i] = urgencies[i];
}
