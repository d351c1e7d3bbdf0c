/* sorted_files.c: blocking access to immutable files, with a cache of descriptors.
 *
 *     sorted/<number>.new  --sync, rename, sync the folder-->  sorted/<number>.sorted
 *
 *   (SORTED-FILES-1) The cache is direct-mapped by file number, and takes at most an eighth of the
 *       process's descriptors. A reader whose slot is busy with another file uses a descriptor of
 *       its own. No system call runs under the mutex.
 *   (SORTED-FILES-2) A file stays open from its first write to its sync, because the kernel may
 *       forget a write error of a closed file. It gets its name only after that sync. So the cached
 *       pages of a published file are on the disk, even after a failed fsync (io/distrust.h).
 */
#include "io/sorted_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/list.h"
#include "io/background.h"
#include "io/data_file.h"
#include "io/disk.h"
#include "io/distrust.h"
#include "io/file.h"
#include "io/ownership.h"

#define UNPUBLISHED_SUFFIX ".new"

enum { SLOTS_MAX = 1024 };

struct slot {
    uint64_t number;
    int fd; /* It is -1 in an empty slot. */
    uint32_t reader_count;
    bool is_removed; /* The last reader closes the descriptor. */
};

struct unpublished {
    struct list_link link;
    uint64_t number;
    int fd;
};

struct sorted_files {
    char directory[PATH_MAX], folder[PATH_MAX];
    int folder_fd;
    uint32_t slot_count;
    pthread_mutex_t mutex; /* It guards the remaining fields. */
    struct list unpublished;
    uint64_t removal_count;
    struct slot slots[SLOTS_MAX];
};

struct file_name {
    char text[DISK_NAME_BYTES_MAX];
};

static struct file_name name_of(uint64_t number, const char *suffix) {
    struct file_name name;
    snprintf(name.text, sizeof name.text, "%020lu%s", (unsigned long)number, suffix);
    return name;
}

static int name_open(const struct sorted_files *files, struct file_name name, int flags) {
    bool has_logged = false;
    int fd;
    do {
        fd = ownership_open_at(files->folder_fd, files->folder, name.text, flags);
    } while (fd < 0 && disk_awaits_descriptor(files->folder, &has_logged));
    return fd;
}

static void folder_sync(const struct sorted_files *files) {
    if (fsync(files->folder_fd) != 0)
        die_unsynced(files->directory, "cannot sync %s", files->folder);
}

static void folder_prepare(struct sorted_files *files) {
    if (!file_exists(files->folder) && directory_make(files->folder) != STATUS_OK)
        die_errno("cannot create %s", files->folder);
    if (!ownership_check_entry(files->folder) || !ownership_check_entries(files->folder))
        die("cannot use the directory %s. Correct the problem in the previous line.",
            files->folder);
    files->folder_fd = open(files->folder, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    DIR *entries = opendir(files->folder);
    if (files->folder_fd < 0 || entries == NULL) die_errno("cannot open %s", files->folder);
    for (struct dirent *entry; (entry = readdir(entries)) != NULL;)
        if (fnmatch("*" UNPUBLISHED_SUFFIX, entry->d_name, 0) == 0)
            (void)unlinkat(files->folder_fd, entry->d_name, 0);
    closedir(entries);
    /* An earlier process may have been killed before it could sync a new name. */
    folder_sync(files);
    directory_sync(files->directory);
}

struct sorted_files *sorted_files_open(const char *directory) {
    struct sorted_files *files = calloc(1, sizeof *files);
    if (files == NULL) die_no_memory("the sorted files");
    snprintf(files->directory, PATH_MAX, "%s", directory);
    if (snprintf(files->folder, PATH_MAX, "%s/" SORTED_DIRECTORY, directory) >= PATH_MAX)
        die("the path %s is too long. Move the data directory to a shorter path.", directory);
    folder_prepare(files);
    struct rlimit limit = {0};
    (void)getrlimit(RLIMIT_NOFILE, &limit);
    files->slot_count = (uint32_t)MIN(limit.rlim_cur / 8 + 1, (rlim_t)SLOTS_MAX);
    for (uint32_t i = 0; i < files->slot_count; i++) files->slots[i].fd = -1;
    pthread_mutex_init(&files->mutex, NULL);
    list_open(&files->unpublished);
    return files;
}

static void unpublished_close(struct sorted_files *files, struct unpublished *file) {
    pthread_mutex_lock(&files->mutex);
    list_remove(&file->link);
    pthread_mutex_unlock(&files->mutex);
    close(file->fd);
    free(file);
}

void sorted_files_close(struct sorted_files *files) {
    LIST_EACH(link, &files->unpublished)
    unpublished_close(files, CONTAINER_OF(link, struct unpublished, link));
    for (uint32_t i = 0; i < files->slot_count; i++)
        if (files->slots[i].fd >= 0) close(files->slots[i].fd);
    pthread_mutex_destroy(&files->mutex);
    close(files->folder_fd);
    free(files);
}

/* ---- reading ---- */

/* Returns a descriptor for descriptor_give, or -1 with errno set (SORTED-FILES-1). */
static int descriptor_take(struct sorted_files *files, uint64_t number) {
    struct slot *slot = &files->slots[number % files->slot_count];
    pthread_mutex_lock(&files->mutex);
    const uint64_t removal_count = files->removal_count;
    int fd = slot->number == number && !slot->is_removed ? slot->fd : -1, evicted_fd = -1;
    slot->reader_count += fd >= 0;
    pthread_mutex_unlock(&files->mutex);
    if (fd >= 0) return fd;
    fd = name_open(files, name_of(number, SORTED_SUFFIX), O_RDONLY);
    if (fd < 0) return -1;
    pthread_mutex_lock(&files->mutex);
    /* A file that was removed meanwhile must not be cached, because it would keep its space. */
    if (slot->reader_count == 0 && removal_count == files->removal_count) {
        evicted_fd = slot->fd;
        *slot = (struct slot){.number = number, .fd = fd, .reader_count = 1};
    }
    pthread_mutex_unlock(&files->mutex);
    if (evicted_fd >= 0) close(evicted_fd);
    return fd;
}

/* Empties the slot if its file is removed and unused. Returns the descriptor to close, or -1. */
static int slot_sweep(struct slot *slot) {
    const int fd = slot->fd;
    if (!slot->is_removed || slot->reader_count > 0) return -1;
    *slot = (struct slot){.fd = -1};
    return fd;
}

static void descriptor_give(struct sorted_files *files, uint64_t number, int fd) {
    struct slot *slot = &files->slots[number % files->slot_count];
    pthread_mutex_lock(&files->mutex);
    if (slot->fd == fd) {
        slot->reader_count--;
        fd = slot_sweep(slot);
    }
    pthread_mutex_unlock(&files->mutex);
    if (fd >= 0) close(fd);
}

enum status sorted_files_read(struct sorted_files *files, uint64_t number, uint64_t offset,
                              uint8_t *bytes_out, size_t *size_io) {
    const size_t size = *size_io;
    *size_io = 0;
    const int fd = descriptor_take(files, number);
    if (fd < 0) return errno == ENOENT ? STATUS_NOT_FOUND : STATUS_CORRUPT;
    ssize_t got = 0;
    while (*size_io < size) {
        got = data_file_read((struct data_file){.fd = fd, .id = number}, offset + *size_io,
                             bytes_out + *size_io, size - *size_io);
        if (got < 0 && errno == EINTR) continue;
        if (got <= 0) break;
        *size_io += (size_t)got;
    }
    descriptor_give(files, number, fd);
    return got < 0 ? STATUS_CORRUPT : STATUS_OK;
}

/* ---- writing ---- */

static struct unpublished *unpublished_find(struct sorted_files *files, uint64_t number) {
    struct unpublished *found = NULL;
    pthread_mutex_lock(&files->mutex);
    LIST_EACH(link, &files->unpublished) {
        struct unpublished *file = CONTAINER_OF(link, struct unpublished, link);
        if (file->number == number) found = file;
    }
    pthread_mutex_unlock(&files->mutex);
    return found;
}

/* Returns NULL with errno set on failure. */
static struct unpublished *unpublished_create(struct sorted_files *files, uint64_t number) {
    const int fd = name_open(files, name_of(number, UNPUBLISHED_SUFFIX), O_RDWR | O_CREAT);
    if (fd < 0) return NULL;
    struct unpublished *file = malloc(sizeof *file);
    if (file == NULL) die_no_memory("a sorted file");
    *file = (struct unpublished){.number = number, .fd = fd};
    pthread_mutex_lock(&files->mutex);
    list_push_last(&files->unpublished, &file->link);
    pthread_mutex_unlock(&files->mutex);
    return file;
}

/* Handles the failure in errno. Returns false if the disk is full and the reserve cannot help. */
static bool write_may_repeat(const struct sorted_files *files, uint64_t number,
                             uint64_t kept_bytes) {
    if (errno == EINTR) return true;
    if (errno != ENOSPC && errno != EDQUOT)
        die_errno("cannot write %s/%020lu" UNPUBLISHED_SUFFIX, files->folder,
                  (unsigned long)number);
    return reserve_release(files->directory, RESERVE_PIECE_BYTES, kept_bytes);
}

static _Noreturn void die_of_sync(const struct sorted_files *files, uint64_t number) {
    die_unsynced(files->directory, "cannot sync %s/%020lu" UNPUBLISHED_SUFFIX, files->folder,
                 (unsigned long)number);
}

enum status sorted_files_write(struct sorted_files *files, uint64_t number, uint64_t offset,
                               struct slice bytes, uint64_t reserve_kept_bytes) {
    struct unpublished *file = unpublished_find(files, number);
    while (file == NULL && (file = unpublished_create(files, number)) == NULL)
        if (!write_may_repeat(files, number, reserve_kept_bytes)) return STATUS_FULL;
    const size_t piece_bytes = background_piece_bytes();
    for (size_t at = 0; at < bytes.size;) {
        const size_t size = MIN(bytes.size - at, piece_bytes - (offset + at) % piece_bytes);
        const ssize_t written = data_file_write((struct data_file){.fd = file->fd, .id = number},
                                                offset + at, slice_of(bytes.data + at, size));
        if (written <= 0 && !write_may_repeat(files, number, reserve_kept_bytes))
            return STATUS_FULL;
        if (written <= 0) continue;
        at += (size_t)written;
        if ((offset + at) % piece_bytes == 0 && !background_write_back(file->fd, 0))
            die_of_sync(files, number);
    }
    return STATUS_OK;
}

enum status sorted_files_publish(struct sorted_files *files, uint64_t number) {
    const struct file_name from = name_of(number, UNPUBLISHED_SUFFIX),
                           to = name_of(number, SORTED_SUFFIX);
    struct unpublished *file = unpublished_find(files, number);
    if (file == NULL) return STATUS_NOT_FOUND;
    if (fdatasync(file->fd) != 0) die_of_sync(files, number);
    while (renameat(files->folder_fd, from.text, files->folder_fd, to.text) != 0)
        if (!write_may_repeat(files, number, 0)) return STATUS_FULL;
    unpublished_close(files, file);
    folder_sync(files);
    return STATUS_OK;
}

void sorted_files_remove(struct sorted_files *files, uint64_t number) {
    struct unpublished *file = unpublished_find(files, number);
    const struct file_name name =
        name_of(number, file == NULL ? SORTED_SUFFIX : UNPUBLISHED_SUFFIX);
    if (file != NULL) unpublished_close(files, file);
    const int fd = name_open(files, name, O_WRONLY);
    (void)unlinkat(files->folder_fd, name.text, 0);
    struct slot *slot = &files->slots[number % files->slot_count];
    pthread_mutex_lock(&files->mutex);
    files->removal_count++;
    slot->is_removed |= slot->number == number;
    const int cached_fd = slot_sweep(slot);
    pthread_mutex_unlock(&files->mutex);
    if (cached_fd >= 0) close(cached_fd);
    if (fd >= 0) disk_free_unlinked(fd);
}
