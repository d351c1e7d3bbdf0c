/* disk.c: the disk thread, which batches writes and syncs (group commit).
 *
 * The thread takes all queued jobs as one batch and executes them in order. It defers the syncs to
 * the end of the batch, and then syncs each file once (W is a write, and S is a sync):
 *
 *     jobs:   W(a) WS(a) W(b) WS(a) S(b)
 *     done:   write write write write | fdatasync a, fdatasync b | all five complete
 *
 *   (IO-DISK-1) A write completes only after its pwrite. A job with a sync completes only after the
 *       fdatasync at the end of its batch.
 *   (IO-DISK-2) When a file is created, its directory is synced before the first write completes.
 *       Otherwise a crash could lose the name of a redo log file whose contents were synced.
 *   (IO-DISK-3) A list, publish or remove job first finishes the batch before it, to keep the
 *       order. A read sees all earlier writes, synced or not, and completes at once. It does not
 *       keep its file open, because another disk thread may remove that file.
 *   (IO-DISK-4) Any failure of a sync ends the process (D3). So does that of a write, unless the
 *       disk is full. Such a write can be repeated safely, because no data was accepted and then
 *       lost.
 *   (IO-DISK-5) A removed file is truncated in pieces, with a sync after each. Freeing a whole
 *       checkpoint at once keeps the device busy for 30 to 70 ms, which would delay the syncs of
 *       the redo log.
 *   (IO-DISK-6) Synced data is dropped from the page cache, except just before the write position.
 *       The redo log and the checkpoints would otherwise fill the cache with several times the size
 *       of the rows. Freeing those gigabytes at once can stall all syncs. See "Disk threads" in
 *       io/README.md.
 *
 * loop_end.c is the other end, on the event loop.
 */
#include "io/disk/private.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/codec/digest.h"
#include "io/background.h"
#include "io/data_file.h"
#include "io/distrust.h"
#include "io/file.h"
#include "io/ownership.h"

/* A removed file is truncated by this much at a time, so that freeing it does not delay the syncs
 * of the redo log (IO-DISK-5). Where a piece takes longer than REMOVE_SLOW_US, the next is larger,
 * so that removals keep up with the writers. */
#define REMOVE_BYTES       ((off_t)1 << 20)
#define REMOVE_SLOW_BYTES  ((off_t)4 << 20)
#define REMOVE_SLOW_US     5000
#define DESCRIPTOR_WAIT_US 20000
/* Written data is dropped from the page cache in pieces of this size, and this much stays cached
 * before the write position (IO-DISK-6). */
#define CACHED_BYTES ((uint64_t)2 << 20)

/* A write on a full disk with an empty reserve tries again after this pause. */
#define FULL_PAUSE_US 50000

static void disk_answer(struct disk *disk, struct disk_job *job) {
    mailbox_post(&disk->finished, &job->mail);
}

static void disk_sync_file(struct disk *disk, struct open_file *file) {
    if (!file->needs_sync) return;
    /* A failed sync ends the process, because a retry could succeed although the data is lost
     * (IO-DISK-4). */
    if (fdatasync(file->fd) != 0)
        die_unsynced(disk->directory, "cannot sync %s/%s", disk->directory, file->name);
    if (file->drops_cache) (void)posix_fadvise(file->fd, 0, 0, POSIX_FADV_DONTNEED);
    file->needs_sync = file->drops_cache = false;
}

/* Drops the older part of a file from the page cache (IO-DISK-6). The kernel keeps pages that are
 * still dirty. */
static void file_leave_cache(struct open_file *file) {
    uint64_t from = (MAX(file->writing_at, CACHED_BYTES) / CACHED_BYTES - 1) * CACHED_BYTES;
    if (file->name[0] != '\0' && from > file->cached_from)
        (void)posix_fadvise(file->fd, 0, (off_t)from, POSIX_FADV_DONTNEED);
    file->cached_from = from;
}

/* Does the syncs that the batch has requested, and then completes its jobs (IO-DISK-1). */
static void disk_end_batch(struct disk *disk) {
    for (uint32_t i = 0; i < OPEN_FILES_MAX; i++) disk_sync_file(disk, &disk->files[i]);
    struct mail *mail = disk->unanswered;
    disk->unanswered = NULL;
    disk->unanswered_end = &disk->unanswered;
    while (mail != NULL) {
        struct disk_job *job = CONTAINER_OF(mail, struct disk_job, mail);
        mail = mail->next;
        disk_answer(disk, job);
    }
    for (uint32_t i = 0; i < OPEN_FILES_MAX; i++) file_leave_cache(&disk->files[i]);
}

static void disk_defer(struct disk *disk, struct disk_job *job) {
    job->mail.next = NULL;
    *disk->unanswered_end = &job->mail;
    disk->unanswered_end = &job->mail.next;
}

static void disk_forget_file(struct disk *disk, struct open_file *file) {
    if (file->name[0] == '\0') return;
    disk_sync_file(disk, file);
    close(file->fd);
    file->name[0] = '\0';
}

static struct open_file *disk_place(struct disk *disk) {
    struct open_file *place = &disk->files[0];
    for (uint32_t i = 0; i < OPEN_FILES_MAX; i++) {
        struct open_file *file = &disk->files[i];
        if (file->name[0] == '\0') return file;
        if (file->used_at < place->used_at) place = file;
    }
    disk_forget_file(disk, place);
    return place;
}

bool disk_awaits_descriptor(const char *directory, bool *has_logged_io) {
    if (errno != EMFILE && errno != ENFILE) return false;
    if (!*has_logged_io)
        log_warning("waiting for a free file descriptor to open a file in %s. Raise the limit of "
                    "open files (ulimit -n).",
                    directory);
    *has_logged_io = true;
    usleep(DESCRIPTOR_WAIT_US);
    return true;
}

/* Syncs the directory or subdirectory that contains the file `name`. */
static void disk_sync_directory(struct disk *disk, const char *name) {
    char copy[DISK_NAME_BYTES_MAX];
    snprintf(copy, sizeof copy, "%s", name);
    const char *parent = dirname(copy);
    bool has_logged = false;
    int fd;
    do {
        fd = openat(disk->directory_fd, parent, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    } while (fd < 0 && disk_awaits_descriptor(disk->directory, &has_logged));
    if (fd < 0 || fsync(fd) != 0)
        die_unsynced(disk->directory, "cannot sync %s/%s", disk->directory, parent);
    close(fd);
}

static int disk_open_name(const struct disk *disk, const char *name, int flags) {
    bool has_logged = false;
    int fd;
    do {
        fd = ownership_open_at(disk->directory_fd, disk->directory, name, flags);
    } while (fd < 0 && disk_awaits_descriptor(disk->directory, &has_logged));
    return fd;
}

enum file_creation { FILE_MUST_EXIST, FILE_MAY_BE_CREATED };

/* Returns the named file from the small cache of open files, and opens it if necessary. Returns
 * NULL with errno set if that fails. */
static struct open_file *disk_file(struct disk *disk, const char *name,
                                   enum file_creation creation) {
    for (uint32_t i = 0; i < OPEN_FILES_MAX; i++) {
        struct open_file *file = &disk->files[i];
        if (strcmp(file->name, name) != 0) continue;
        file->used_at = ++disk->use_count;
        return file;
    }
    struct open_file *file = disk_place(disk);
    file->fd = disk_open_name(disk, name, O_RDWR);
    if (file->fd < 0 && errno == ENOENT && creation == FILE_MAY_BE_CREATED) {
        file->fd = disk_open_name(disk, name, O_RDWR | O_CREAT);
        /* Make the new name durable (IO-DISK-2). */
        if (file->fd >= 0) disk_sync_directory(disk, name);
    }
    if (file->fd < 0) return NULL;
    snprintf(file->name, sizeof file->name, "%s", name);
    file->writing_at = file->cached_from = 0;
    file->used_at = ++disk->use_count;
    return file;
}

/* The id of a file comes from its published name, so that it outlasts DISK_JOB_PUBLISH. */
struct data_file disk_data_file(int fd, const struct disk_job *job) {
    if (!data_file_is_encrypted()) return (struct data_file){.fd = fd};
    uint8_t digest[DIGEST_SHA256_BYTES];
    struct slice name = slice_of_text(job->name);
    if (name.size >= 4 && strcmp(job->name + name.size - 4, ".new") == 0) name.size -= 4;
    digest_sha256(&name, 1, digest);
    return (struct data_file){.fd = fd, .id = load_le64(digest), .is_read_while_written = true};
}

bool disk_write_bytes(int fd, const struct disk_job *job, size_t *at) {
    while (*at < job->bytes.size) {
        ssize_t written = data_file_write(disk_data_file(fd, job), job->offset + *at,
                                          slice_part(job->bytes, *at, job->bytes.size));
        if (written < 0 && errno == EINTR) continue;
        if (written <= 0) return false;
        *at += (size_t)written;
    }
    return true;
}

/* Handles the failure in errno of the job's system call. Returns true if the call is to be
 * repeated, and false if the job fails with STATUS_FULL. Other failures are fatal (IO-DISK-4). */
static bool disk_find_space(const struct disk *disk, const struct disk_job *job) {
    if (errno != ENOSPC && errno != EDQUOT)
        die_errno("cannot write %s/%s", disk->directory, job->name);
    if (reserve_release(disk->directory, RESERVE_PIECE_BYTES, job->may_fail ? job->size : 0))
        return true;
    if (!job->may_fail) usleep(FULL_PAUSE_US);
    return !job->may_fail;
}

/* Executes a write job. Its sync, if it has one, is left to the end of the batch. */
static enum status disk_write(struct disk *disk, struct disk_job *job) {
    struct open_file *file;
    size_t at = 0;
    while ((file = disk_file(disk, job->name, FILE_MAY_BE_CREATED)) == NULL ||
           !disk_write_bytes(file->fd, job, &at))
        if (!disk_find_space(disk, job)) return STATUS_FULL;
    file->writing_at = job->offset;
    if (job->kind == DISK_JOB_WRITE_SYNC) file->needs_sync = true;
    file->drops_cache |= job->drops_cache;
    if (!job->may_fail) return STATUS_OK; /* The redo log syncs its writes soon. */
    const size_t piece_bytes = background_piece_bytes();
    if (job->offset % piece_bytes + at >= piece_bytes && !background_write_back(file->fd, 0))
        die_unsynced(disk->directory, "cannot sync %s/%s", disk->directory, file->name);
    return STATUS_OK;
}

static enum status disk_read_at(int fd, struct disk_job *job) {
    struct stat stat_buffer;
    if (fstat(fd, &stat_buffer) != 0) return STATUS_CORRUPT;
    uint64_t size = data_file_size((uint64_t)stat_buffer.st_size);
    uint64_t wanted = job->offset >= size ? 0 : MIN(job->size, size - job->offset);
    job->read_bytes = malloc(wanted + 1);
    if (job->read_bytes == NULL) die_no_memory("a disk read");
    while (job->size_read < wanted) {
        ssize_t got = data_file_read(disk_data_file(fd, job), job->offset + job->size_read,
                                     job->read_bytes + job->size_read, wanted - job->size_read);
        if (got < 0 && errno == EINTR) continue;
        if (got < 0) return STATUS_CORRUPT;
        if (got == 0) break;
        job->size_read += (uint64_t)got;
    }
    return STATUS_OK;
}

static enum status disk_read(struct disk *disk, struct disk_job *job) {
    int fd = disk_open_name(disk, job->name, O_RDONLY);
    if (fd < 0) return errno == ENOENT ? STATUS_NOT_FOUND : STATUS_CORRUPT;
    enum status status = disk_read_at(fd, job);
    close(fd);
    return status;
}

static enum status disk_sync(struct disk *disk, struct disk_job *job) {
    struct open_file *file = disk_file(disk, job->name, FILE_MUST_EXIST);
    if (file == NULL) return errno == ENOENT ? STATUS_NOT_FOUND : STATUS_CORRUPT;
    file->needs_sync = true;
    file->writing_at = job->offset;
    return STATUS_OK;
}

static void disk_forget_name(struct disk *disk, const char *name) {
    for (uint32_t i = 0; i < OPEN_FILES_MAX; i++)
        if (strcmp(disk->files[i].name, name) == 0) disk_forget_file(disk, &disk->files[i]);
}

static void disk_unpublished_name(const struct disk_job *job, char name_out[DISK_NAME_BYTES_MAX]) {
    int size =
        snprintf(name_out, DISK_NAME_BYTES_MAX, "%.*s.new", DISK_NAME_BYTES_MAX - 5, job->name);
    CHECK(size > 0 && size < DISK_NAME_BYTES_MAX);
}

static enum status disk_publish(struct disk *disk, struct disk_job *job) {
    char unpublished[DISK_NAME_BYTES_MAX];
    disk_unpublished_name(job, unpublished);
    struct open_file *file = disk_file(disk, unpublished, FILE_MUST_EXIST);
    if (file == NULL) return errno == ENOENT ? STATUS_NOT_FOUND : STATUS_CORRUPT;
    file->needs_sync = true;
    disk_forget_file(disk, file);
    disk_forget_name(disk, job->name);
    while (renameat(disk->directory_fd, unpublished, disk->directory_fd, job->name) != 0)
        if (!disk_find_space(disk, job)) return STATUS_FULL;
    disk_sync_directory(disk, job->name);
    return STATUS_OK;
}

void disk_free_unlinked(int fd) {
    struct stat stat_buffer = {0};
    (void)fstat(fd, &stat_buffer);
    off_t size = stat_buffer.st_size;
    for (off_t piece = REMOVE_BYTES; size > piece && stat_buffer.st_nlink == 0;) {
        const uint64_t begin_us = clock_monotonic_us();
        size -= piece;
        /* After a failure, closing the file frees the rest of its space at once. */
        if (ftruncate(fd, size) != 0 || fsync(fd) != 0) break;
        piece = clock_monotonic_us() - begin_us > REMOVE_SLOW_US ? REMOVE_SLOW_BYTES : REMOVE_BYTES;
    }
    close(fd);
}

/* The name is unlinked first, so that no reader finds a truncated file under it. */
static void disk_unlink(struct disk *disk, const char *name) {
    int fd = disk_open_name(disk, name, O_WRONLY);
    (void)unlinkat(disk->directory_fd, name, 0);
    if (fd >= 0) disk_free_unlinked(fd);
}

static enum status disk_remove(struct disk *disk, struct disk_job *job) {
    char unpublished[DISK_NAME_BYTES_MAX];
    disk_unpublished_name(job, unpublished);
    disk_forget_name(disk, job->name);
    disk_forget_name(disk, unpublished);
    disk_unlink(disk, job->name);
    disk_unlink(disk, unpublished);
    return STATUS_OK;
}

static bool name_is_listed(const char *name) {
    size_t size = strlen(name);
    if (name[0] == '.' || size >= DISK_NAME_BYTES_MAX) return false;
    return size < 4 || strcmp(name + size - 4, ".new") != 0;
}

static void disk_list_add(struct disk_job *job, const char *name, uint64_t size) {
    if ((job->entry_count & (job->entry_count - 1)) == 0) {
        size_t capacity = MAX(8u, job->entry_count * 2);
        job->entries = realloc(job->entries, capacity * sizeof *job->entries);
        if (job->entries == NULL) die_no_memory("a list of files");
    }
    struct disk_entry *entry = &job->entries[job->entry_count++];
    snprintf(entry->name, sizeof entry->name, "%.*s", DISK_NAME_BYTES_MAX - 1, name);
    entry->size = size;
}

/* Adds the regular files whose names start with `prefix`, which is empty or "subdirectory/". */
static enum status disk_list_below(struct disk *disk, struct disk_job *job, const char *prefix) {
    char path[PATH_MAX + DISK_NAME_BYTES_MAX + 1];
    snprintf(path, sizeof path, "%s/%s", disk->directory, prefix);
    bool has_logged = false;
    DIR *directory;
    do {
        directory = opendir(path);
    } while (directory == NULL && disk_awaits_descriptor(disk->directory, &has_logged));
    if (directory == NULL) return STATUS_CORRUPT;
    struct dirent *entry;
    while ((entry = readdir(directory)) != NULL) {
        struct stat stat_buffer;
        snprintf(path, sizeof path, "%s%s", prefix, entry->d_name);
        if (!name_is_listed(path)) continue;
        if (fstatat(disk->directory_fd, path, &stat_buffer, AT_SYMLINK_NOFOLLOW) != 0) continue;
        if (S_ISREG(stat_buffer.st_mode))
            disk_list_add(job, path, data_file_size((uint64_t)stat_buffer.st_size));
    }
    closedir(directory);
    return STATUS_OK;
}

static enum status disk_list(struct disk *disk, struct disk_job *job) {
    char prefix[DISK_NAME_BYTES_MAX + 1];
    enum status status = disk_list_below(disk, job, "");
    for (const char *name = job->name; status == STATUS_OK && *name != '\0';) {
        const int size = (int)strcspn(name, ":");
        snprintf(prefix, sizeof prefix, "%.*s/", size, name);
        status = disk_list_below(disk, job, prefix);
        name += size + (name[size] == ':');
    }
    return status;
}

static void disk_do(struct disk *disk, struct disk_job *job) {
    switch (job->kind) {
    case DISK_JOB_WRITE:
    case DISK_JOB_WRITE_SYNC: job->status = disk_write(disk, job); break;
    case DISK_JOB_SYNC: job->status = disk_sync(disk, job); break;
    case DISK_JOB_LIST:
        disk_end_batch(disk); /* Keep the order of the jobs (IO-DISK-3). */
        job->status = disk_list(disk, job);
        break;
    case DISK_JOB_READ:
        job->status = disk_read(disk, job);
        disk_answer(disk, job); /* A read does not wait for the batch's syncs (IO-DISK-3). */
        return;
    case DISK_JOB_RESERVE:
        job->reserve = reserve_resize(disk->directory, job->size);
        disk_answer(disk, job);
        return;
    case DISK_JOB_PUBLISH:
        disk_end_batch(disk);
        job->status = disk_publish(disk, job);
        break;
    case DISK_JOB_REMOVE:
        disk_end_batch(disk);
        job->status = disk_remove(disk, job);
        break;
    }
    disk_defer(disk, job);
}

/* Shape fixed by pthread. */
void *disk_main(void *argument) {
    struct disk *disk = argument;
    liveness_join(disk->liveness_page);
    for (bool stops = false; !stops;) {
        struct mail *mail = mailbox_wait(&disk->requests);
        while (mail != NULL) {
            struct disk_job *job = CONTAINER_OF(mail, struct disk_job, mail);
            mail = mail->next;
            if (job == &disk->stop)
                stops = true;
            else
                disk_do(disk, job);
        }
        disk_end_batch(disk);
    }
    for (uint32_t i = 0; i < OPEN_FILES_MAX; i++) disk_forget_file(disk, &disk->files[i]);
    return NULL;
}
