/* loop_end.c: the event loop's end of a disk, which passes jobs to the thread (disk.c) or does
 * small writes without it.
 *
 *   (LOOP-END-1) A small write to the page cache costs less than the two wakeups for handing it to
 *       the thread and back, so the event loop may do it itself. It writes only to the file that
 *       the thread wrote last, which exists durably (IO-DISK-2), and only while the thread has no
 *       writes queued, which keeps the order. If such a write is slow, the thread gets all writes
 *       for INLINE_BACKOFF times its duration.
 *   (LOOP-END-2) On the same conditions, the loop passes a write with a sync to the device itself
 *       (direct_write.h). That syncs no other bytes, so all earlier writes must have been synced.
 *       Later jobs wait for it, because a buffered write to its page could undo it. If the kernel
 *       declines, the thread does the write and then drops the cached pages, which are the usual
 *       reason.
 *   (LOOP-END-3) A kernel thread completes a direct write. Beside a thread that computes, it waits
 *       for milliseconds, whereas the disk thread's short time slices let it run at once. So after
 *       a late write, the thread gets all writes for DIRECT_BACKOFF times that delay.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "io/disk/private.h"
#include "io/distrust.h"
#include "io/file.h"
#include "io/ownership.h"

/* The event loop's thread may do a write of up to INLINE_BYTES_MAX itself. If one takes longer than
 * INLINE_US_MAX, all writes go to the disk thread for INLINE_BACKOFF times that duration
 * (LOOP-END-1). */
enum { INLINE_BYTES_MAX = 64 << 10, INLINE_US_MAX = 1000, INLINE_BACKOFF = 20 };
/* A direct write is late if it takes DIRECT_LATE_US more than twice the usual time (LOOP-END-3). */
enum { DIRECT_LATE_US = 1000, DIRECT_BACKOFF = 200, DIRECT_REST_US_MAX = 1000000 };

static bool job_writes(const struct disk_job *job) {
    return job->kind == DISK_JOB_WRITE || job->kind == DISK_JOB_WRITE_SYNC;
}

static void inline_writes_close(struct inline_writes *inline_writes) {
    if (inline_writes->fd >= 0) close(inline_writes->fd);
    inline_writes->fd = -1;
    inline_writes->name[0] = '\0';
}

static void inline_writes_on_written(struct inline_writes *inline_writes,
                                     const struct disk_job *job) {
    inline_writes->thread_writes--;
    if (job->status != STATUS_OK) return;
    inline_writes->writing_at = job->offset;
    if (strcmp(inline_writes->name, job->name) == 0) return;
    inline_writes_close(inline_writes);
    memcpy(inline_writes->name, job->name, sizeof inline_writes->name);
}

/* Returns whether the loop may begin this write itself at `now_us` (LOOP-END-1). */
static bool loop_may_write(const struct disk *disk, const struct disk_job *job, uint64_t now_us) {
    const struct inline_writes *inline_writes = &disk->inline_writes;
    return inline_writes->thread_writes == 0 && disk->direct.job == NULL &&
           strcmp(inline_writes->name, job->name) == 0 && now_us >= inline_writes->rest_until_us;
}

static void loop_on_write_made(struct disk *disk, uint64_t offset, uint64_t begin_us) {
    disk->inline_writes.writing_at = offset;
    const uint64_t took_us = clock_monotonic_us() - begin_us;
    if (took_us > INLINE_US_MAX)
        disk->inline_writes.rest_until_us = begin_us + INLINE_BACKOFF * took_us;
}

static void direct_leave_file(struct direct_writes *direct) {
    if (direct->fd >= 0) close(direct->fd);
    direct->fd = -1;
    direct->name[0] = '\0';
    direct->file_bytes = 0;
    direct->is_synced = direct->write.has_page = false;
}

/* Notes a write that starts now, in whichever way. */
static void direct_note_write(struct direct_writes *direct, const struct disk_job *job) {
    if (strcmp(direct->name, job->name) != 0) {
        direct_leave_file(direct);
        memcpy(direct->name, job->name, sizeof direct->name);
    }
    direct->is_synced = job->kind == DISK_JOB_WRITE_SYNC && !job->may_fail;
    if (direct->is_synced)
        direct_write_remember(&direct->write, (struct file_range){job->offset, job->bytes});
    else
        direct_write_forget(&direct->write, job->offset, job->bytes.size);
}

/* Opens the file for direct writes. Returns false if that fails, or if the job would extend it. */
static bool direct_reaches(struct disk *disk, const struct disk_job *job) {
    struct direct_writes *direct = &disk->direct;
    if (direct->fd < 0) {
        direct->fd = ownership_open_at(disk->directory_fd, disk->directory, job->name,
                                       O_WRONLY | O_DIRECT | O_DSYNC);
        direct->write.is_refused = /* DIRECT-WRITE-3 */
            direct->fd < 0 ? errno == EINVAL : !direct_write_lock(direct->fd);
        if (direct->fd < 0 || direct->write.is_refused) return false;
    }
    const uint64_t end = job->offset + job->bytes.size;
    if (end > direct->file_bytes)
        direct->file_bytes = data_file_size((uint64_t)MAX(lseek(direct->fd, 0, SEEK_END), 0));
    return end <= direct->file_bytes;
}

/* Starts the job as a direct write and returns true, or leaves it to the thread (LOOP-END-2). */
static bool direct_takes(struct disk *disk, struct disk_job *job) {
    struct direct_writes *direct = &disk->direct;
    const uint64_t begin_us = clock_monotonic_us();
    struct file_range range = {job->offset, job->bytes};
    /* The thread gets whole pages too, because it would otherwise have to read uncached ones. */
    const bool is_widened =
        job->kind == DISK_JOB_WRITE_SYNC && !job->may_fail &&
        strcmp(direct->name, job->name) == 0 && loop_may_write(disk, job, begin_us) &&
        begin_us >= direct->rest_until_us && direct_write_widen(&direct->write, &range);
    const bool may_try = is_widened && direct->is_synced;
    direct_note_write(direct, job);
    job->offset = range.offset;
    job->bytes = range.bytes;
    if (!may_try || !direct_reaches(disk, job) || !direct_write_is_worth_trying(&direct->write))
        return false;
    direct->job = job;
    direct->begin_us = begin_us;
    const bool has_started =
        direct_write_start(&direct->write, disk_data_file(direct->fd, job), range);
    loop_on_write_made(disk, range.offset, begin_us);
    if (!has_started) direct->job = NULL;
    job->drops_cache = true;
    return has_started;
}

static void disk_post(struct disk *disk, struct disk_job *job) {
    disk->inline_writes.thread_writes += job_writes(job);
    /* Tell the disk thread how far the event loop has written the file by itself, so that the
     * thread can drop those pages from the cache (IO-DISK-6). */
    if (job->kind == DISK_JOB_SYNC)
        job->offset =
            strcmp(disk->inline_writes.name, job->name) == 0 ? disk->inline_writes.writing_at : 0;
    mailbox_post(&disk->requests, &job->mail);
}

static void disk_start(struct disk *disk, struct disk_job *job) {
    struct direct_writes *direct = &disk->direct;
    if (direct->job != NULL) {
        job->mail.next = NULL;
        *direct->held_end = &job->mail;
        direct->held_end = &job->mail.next;
        return;
    }
    if (job->kind == DISK_JOB_PUBLISH || job->kind == DISK_JOB_REMOVE) direct_leave_file(direct);
    if (!job_writes(job) || !direct_takes(disk, job)) disk_post(disk, job);
}

/* Ends the direct write in flight, and starts the jobs that have waited for it. */
static void direct_end(struct disk *disk, enum direct_outcome outcome) {
    struct direct_writes *direct = &disk->direct;
    struct mail *mail = direct->held;
    if (outcome == DIRECT_FAILED)
        die_unsynced(disk->directory, "cannot sync %s/%s", disk->directory, direct->job->name);
    if (outcome == DIRECT_DECLINED) disk_post(disk, direct->job);
    direct->job = NULL;
    direct->held = NULL;
    direct->held_end = &direct->held;
    while (mail != NULL) {
        struct disk_job *job = CONTAINER_OF(mail, struct disk_job, mail);
        mail = mail->next;
        disk_start(disk, job);
    }
}

static void direct_note_time(struct direct_writes *direct) {
    const uint64_t now_us = clock_monotonic_us(), took_us = now_us - direct->begin_us;
    const uint64_t late_us = 2 * direct->usual_us + DIRECT_LATE_US;
    if (took_us > late_us)
        direct->rest_until_us = now_us + MIN(DIRECT_BACKOFF * (took_us - direct->usual_us),
                                             (uint64_t)DIRECT_REST_US_MAX);
    direct->usual_us = (7 * direct->usual_us + MIN(took_us, late_us)) / 8;
}

static void direct_on_done(struct direct_write *write, enum direct_outcome outcome) {
    struct disk *disk = CONTAINER_OF(write, struct disk, direct.write);
    struct disk_job *job = disk->direct.job;
    direct_note_time(&disk->direct);
    direct_end(disk, outcome);
    if (outcome == DIRECT_DURABLE) job->done(job);
}

bool disk_write_inline(struct disk *disk, const struct disk_job *job) {
    struct inline_writes *inline_writes = &disk->inline_writes;
    if (job->kind != DISK_JOB_WRITE || job->bytes.size > INLINE_BYTES_MAX) return false;
    const uint64_t begin_us = clock_monotonic_us();
    if (!loop_may_write(disk, job, begin_us)) return false;
    if (inline_writes->fd < 0)
        inline_writes->fd =
            ownership_open_at(disk->directory_fd, disk->directory, job->name, O_RDWR);
    if (inline_writes->fd < 0) return false;
    size_t at = 0;
    /* On a full disk, the disk thread repeats the write (IO-DISK-4). */
    if (!disk_write_bytes(inline_writes->fd, job, &at)) {
        if (errno == ENOSPC || errno == EDQUOT) return false;
        die_errno("cannot write %s/%s", disk->directory, job->name);
    }
    direct_note_write(&disk->direct, job);
    loop_on_write_made(disk, job->offset, begin_us);
    return true;
}

static void disk_on_finished(struct loop_watch *watch, enum loop_interest what) {
    (void)what;
    struct disk *disk = CONTAINER_OF(watch, struct disk, watch);
    struct mail *mail = mailbox_take(&disk->finished);
    while (mail != NULL) {
        struct disk_job *job = CONTAINER_OF(mail, struct disk_job, mail);
        mail = mail->next;
        if (job_writes(job)) inline_writes_on_written(&disk->inline_writes, job);
        job->done(job);
    }
}

struct disk *disk_open(struct loop *loop, const char *directory,
                       struct liveness_page *liveness_page) {
    struct disk *disk = calloc(1, sizeof *disk);
    if (disk == NULL) die_no_memory("the disk threads");
    snprintf(disk->directory, sizeof disk->directory, "%s", directory);
    if (!ownership_check_entries(directory))
        die("cannot use the directory %s. Correct the problem in the previous line.", directory);
    disk->directory_fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (disk->directory_fd < 0) die_errno("cannot open the directory %s", directory);
    disk->unanswered_end = &disk->unanswered;
    disk->liveness_page = liveness_page;
    disk->inline_writes.fd = disk->direct.fd = -1;
    disk->direct.held_end = &disk->direct.held;
    direct_write_open(&disk->direct.write, loop, direct_on_done);
    mailbox_open(&disk->requests);
    mailbox_open(&disk->finished);
    loop_doorbell_open(&disk->watch, loop, mailbox_fd(&disk->finished), disk_on_finished);
    if (pthread_create(&disk->thread, NULL, disk_main, disk) != 0) die_no_thread("disk I/O");
    return disk;
}

void disk_close(struct disk *disk) {
    direct_write_stop(&disk->direct.write);
    if (disk->direct.job != NULL) direct_end(disk, DIRECT_DECLINED);
    mailbox_post(&disk->requests, &disk->stop.mail);
    pthread_join(disk->thread, NULL);
    loop_watch_close(&disk->watch);
    mailbox_close(&disk->requests);
    mailbox_close(&disk->finished);
    inline_writes_close(&disk->inline_writes);
    direct_leave_file(&disk->direct);
    direct_write_close(&disk->direct.write);
    close(disk->directory_fd);
    free(disk);
}

void disk_submit(struct disk *disk, struct disk_job *job) {
    CHECK(job->done != NULL && job->name[DISK_NAME_BYTES_MAX - 1] == '\0');
    job->status = STATUS_OK;
    job->read_bytes = NULL;
    job->size_read = 0;
    job->entries = NULL;
    job->entry_count = 0;
    job->drops_cache = false;
    disk_start(disk, job);
}
