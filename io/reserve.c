/* reserve.c: the file that reserves disk space.
 *
 *   (IO-RESERVE-1) The file is changed only under an exclusive flock(2), because several threads
 *       resize it. A truncation to an outdated size would extend it by a hole.
 *   (IO-RESERVE-2) The reserve never takes the last FREE_BYTES_MIN of a disk. Otherwise it would
 *       take the space that another daemon on the same disk has just released for itself.
 */
#include "io/reserve.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "io/ownership.h"

#define FREE_BYTES_MIN ((uint64_t)1 << 20)
#define START_BYTES    ((uint64_t)128 << 10)
#define AMPLE_BYTES    ((uint64_t)1 << 60)

/* Opens and locks the file (IO-RESERVE-1), and sets *size_out. Returns -1 on failure. */
static int reserve_open(const char *directory, int flags, uint64_t *size_out) {
    char path[PATH_MAX + 16];
    struct stat file;
    snprintf(path, sizeof path, "%s/reserve", directory);
    *size_out = 0;
    int fd = ownership_open(path, O_RDWR);
    /* O_CREAT would wait for a frozen file system even if the file exists. */
    if (fd < 0 && flags != 0) fd = ownership_open(path, O_RDWR | flags);
    if (fd < 0) return -1;
    if (flock(fd, LOCK_EX) != 0 || fstat(fd, &file) != 0) {
        close(fd);
        return -1;
    }
    /* A copy of the directory may have turned the file into a hole, which reserves nothing. */
    *size_out = MIN((uint64_t)file.st_size, (uint64_t)file.st_blocks * 512);
    return fd;
}

/* Returns the space that this process may still use. Root may also use the blocks that the file
 * system keeps from other users, but they are not counted. */
static uint64_t free_bytes_of(const char *directory) {
    struct statvfs disk;
    if (statvfs(directory, &disk) != 0 || disk.f_blocks == 0) return AMPLE_BYTES;
    return (uint64_t)disk.f_bavail * disk.f_frsize;
}

struct reserve_state reserve_resize(const char *directory, uint64_t wanted_bytes) {
    struct reserve_state state;
    int fd = reserve_open(directory, O_CREAT, &state.reserved_bytes);
    state.free_bytes = free_bytes_of(directory);
    if (fd < 0) return state;
    uint64_t spare_bytes =
        state.free_bytes - MIN(state.free_bytes, FREE_BYTES_MIN); /* IO-RESERVE-2 */
    uint64_t size = MIN(wanted_bytes, state.reserved_bytes + spare_bytes);
    if (size != state.reserved_bytes) {
        bool is_resized = size < state.reserved_bytes ? ftruncate(fd, (off_t)size) == 0
                                                      : fallocate(fd, 0, 0, (off_t)size) == 0;
        if (is_resized) state.reserved_bytes = size;
        state.free_bytes = free_bytes_of(directory);
    }
    close(fd);
    return state;
}

bool reserve_release(const char *directory, uint64_t bytes, uint64_t kept_bytes) {
    uint64_t size;
    int fd = reserve_open(directory, 0, &size);
    if (fd < 0) return false;
    bool is_released =
        size > kept_bytes && ftruncate(fd, (off_t)MAX(size - MIN(size, bytes), kept_bytes)) == 0;
    close(fd);
    return is_released;
}

void reserve_release_for_start(const char *directory) {
    if (free_bytes_of(directory) < START_BYTES) (void)reserve_release(directory, START_BYTES, 0);
}
