/* slow_sync.c: a library for LD_PRELOAD that makes each sync take 300 ms longer while the file
 * $SLOW_SYNC_FILE exists. It refuses O_DIRECT, so that every sync is a call of this library. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static int sync_slowly(long call, int fd) {
    const char *path = getenv("SLOW_SYNC_FILE");
    if (path != NULL && access(path, F_OK) == 0) poll(NULL, 0, 300);
    return (int)syscall(call, fd);
}

int fsync(int fd) { return sync_slowly(SYS_fsync, fd); }

int fdatasync(int fd) { return sync_slowly(SYS_fdatasync, fd); }

int openat64(int directory_fd, const char *name, int flags, ...) {
    va_list arguments;
    va_start(arguments, flags);
    const mode_t mode = va_arg(arguments, mode_t);
    va_end(arguments);
    if ((flags & O_DIRECT) == 0) return (int)syscall(SYS_openat, directory_fd, name, flags, mode);
    errno = EINVAL;
    return -1;
}
