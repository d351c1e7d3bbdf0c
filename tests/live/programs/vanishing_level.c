/* vanishing_level.c: a library for LD_PRELOAD that lets a directory vanish at the worst moment.
 *
 * The directory $VANISHING is moved away and loses its file format-level, just before the process
 * opens that file.
 */
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static void vanish_if_opened(int directory_fd, const char *name) {
    const char *path = getenv("VANISHING");
    char aside[PATH_MAX];
    struct stat opened, chosen;
    if (path == NULL || strcmp(name, "format-level") != 0 || fstat(directory_fd, &opened) != 0 ||
        stat(path, &chosen) != 0 || opened.st_ino != chosen.st_ino)
        return;
    snprintf(aside, sizeof aside, "%s.gone", path);
    if (rename(path, aside) != 0 || unlinkat(directory_fd, name, 0) != 0) abort();
}

int openat(int directory_fd, const char *name, int flags, ...) {
    va_list arguments;
    va_start(arguments, flags);
    const int mode = (flags & O_CREAT) != 0 ? va_arg(arguments, int) : 0;
    va_end(arguments);
    vanish_if_opened(directory_fd, name);
    return (int)syscall(SYS_openat, directory_fd, name, flags, mode);
}

int openat64(int directory_fd, const char *name, int flags, ...) __attribute__((alias("openat")));
