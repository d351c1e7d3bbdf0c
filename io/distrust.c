/* distrust.c: makes recovery after a failed fsync read the disk instead of the page cache.
 *
 *     fsync fails -> create DIRECTORY/unsynced, exit -> an operator restarts the node
 *                 -> sync, drop the cached pages, verify with mincore -> remove the marker
 *
 *   (DISTRUST-1) The marker file does not have to be durable. Only a reboot can lose it, and a
 *       reboot also empties the page cache.
 *   (DISTRUST-2) The marker is removed only when no page of any file is cached. Until then, the
 *       node refuses to start.
 *
 * Data that was written but not synced may be lost this way, as in a power failure.
 */
#include "io/distrust.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "io/file.h"
#include "io/ownership.h"

#define MARK "unsynced"
/* The part of a file that is mapped and checked at a time. */
#define WINDOW_BYTES ((size_t)64 << 20)
#define TRIES_MAX    50

void die_unsynced(const char *directory, const char *format, ...) {
    char path[PATH_MAX], text[1024];
    int error = errno;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    snprintf(path, sizeof path, "%s/" MARK, directory);
    /* The marker file tells the next start that a sync has failed. It is created without
     * ownership_open, which would refuse a directory that other users can now change. */
    const int flags = O_WRONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;
    /* The marker file needs no sync. Only a reboot can lose it, and that also empties the page
     * cache (DISTRUST-1). */
    int fd = open(path, flags, 0600);
    if (fd < 0)
        log_error("cannot create %s: %s. Reboot the host before starting this daemon, so that it "
                  "does not trust cached pages.",
                  path, strerror(errno));
    log_print(LOG_LEVEL_FATAL,
              "%s%s%s. Recent writes may not be on the disk. Check the disk before starting this "
              "daemon again.",
              text, error == 0 ? "" : ": ", error == 0 ? "" : strerror(error));
    _exit(EXIT_UNSYNCED);
}

/* Returns whether any page of this range of the file is in the page cache. */
static bool window_is_cached(int fd, off_t offset, size_t size) {
    size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE), held = 0;
    size_t page_count = (size + page_bytes - 1) / page_bytes;
    unsigned char *pages = malloc(page_count);
    void *window = mmap(NULL, size, PROT_READ, MAP_SHARED, fd, offset);
    if (pages == NULL || window == MAP_FAILED || mincore(window, size, pages) != 0)
        die_errno("cannot find out which pages of a file are cached");
    for (size_t i = 0; i < page_count; i++) held += pages[i] & 1;
    munmap(window, size);
    free(pages);
    return held > 0;
}

static bool file_is_cached(int fd) {
    struct stat stat_buffer;
    if (fstat(fd, &stat_buffer) != 0) die_errno("cannot get the size of a file");
    size_t size = (size_t)stat_buffer.st_size;
    for (size_t at = 0; at < size; at += WINDOW_BYTES)
        if (window_is_cached(fd, (off_t)at, MIN(WINDOW_BYTES, size - at))) return true;
    return false;
}

static void file_drop_pages(const char *directory, int directory_fd, const char *name) {
    const struct timespec pause = {.tv_nsec = 20000000};
    struct stat stat_buffer;
    if (fstatat(directory_fd, name, &stat_buffer, AT_SYMLINK_NOFOLLOW) != 0) return;
    if (!S_ISREG(stat_buffer.st_mode)) return;
    int fd = ownership_open_at(directory_fd, directory, name, O_RDWR);
    if (fd < 0) die_errno("cannot open %s/%s", directory, name);
    for (int tries = 0;; tries++) {
        if (fdatasync(fd) != 0) die_unsynced(directory, "cannot sync %s/%s", directory, name);
        posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
        if (!file_is_cached(fd)) break;
        /* Refuse to start, because the pages that stay cached may not be on the disk (DISTRUST-2).
         */
        if (tries == TRIES_MAX)
            die("cannot drop the cached pages of %s/%s after a failed fsync, and they may not be "
                "on disk. Reboot the host before starting this daemon.",
                directory, name);
        nanosleep(&pause, NULL);
    }
    close(fd);
}

static void files_drop_pages(const char *directory) {
    struct dirent *entry;
    DIR *files = opendir(directory);
    if (files == NULL) die_errno("cannot list %s", directory);
    while ((entry = readdir(files)) != NULL)
        file_drop_pages(directory, dirfd(files), entry->d_name);
    closedir(files);
}

void directory_drop_unsynced_pages(const char *directory, const char *subdirectory) {
    char path[PATH_MAX];
    int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || faccessat(fd, MARK, F_OK, 0) != 0) {
        if (fd >= 0) close(fd);
        return;
    }
    log_warning("the last fsync in %s failed. Dropping the cached pages of its files, so that "
                "recovery reads them from the disk.",
                directory);
    files_drop_pages(directory);
    if (subdirectory != NULL) {
        snprintf(path, sizeof path, "%s/%s", directory, subdirectory);
        if (!ownership_check_entry(path))
            die("cannot use the directory %s. Correct the problem in the previous line.", path);
        if (file_exists(path)) files_drop_pages(path);
    }
    if (unlinkat(fd, MARK, 0) != 0) die_errno("cannot remove %s/" MARK, directory);
    close(fd);
}
