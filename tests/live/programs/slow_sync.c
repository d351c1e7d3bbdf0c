/* slow_sync.c: a library for LD_PRELOAD that makes each sync take 300 ms longer while the file
 * $SLOW_SYNC_FILE exists. */
#include <poll.h>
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
