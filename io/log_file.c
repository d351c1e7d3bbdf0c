/* log_file.c: rotates the text log by renaming it.
 *
 * A daemon and its supervisor append to the same file, and each checks its size before each line.
 * So rotation needs no timer and no signal, and it loses no line.
 *
 *   (LOG-FILE-1) A process renames the log only while it holds a lock on the directory, and only if
 *       the name still refers to its own stderr. Otherwise another process has already rotated the
 *       log, and this one only opens the new file.
 *   (LOG-FILE-2) No failure is reported, because the report would be another line. The process
 *       keeps its old file, and tries again at the next line.
 */
#include "io/log_file.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/ownership.h"

/* Like stderr itself, these belong to the whole process. */
static int directory_fd = -1;
static pthread_mutex_t rotation = PTHREAD_MUTEX_INITIALIZER;

static bool is_same_file(const struct stat *a, const struct stat *b) {
    return a->st_dev == b->st_dev && a->st_ino == b->st_ino;
}

static bool is_current_log(int in_directory_fd, const struct stat *facts) {
    struct stat named;
    return fstatat(in_directory_fd, LOG_FILE_NAME, &named, AT_SYMLINK_NOFOLLOW) == 0 &&
           is_same_file(&named, facts);
}

void log_file_rotate_in(const char *directory) {
    struct stat facts;
    int path_fd = ownership_open_directory(directory, DIRECTORY_MUST_EXIST);
    if (path_fd < 0) return;
    /* flock(2) does not accept an O_PATH descriptor. */
    if (fstat(STDERR_FILENO, &facts) == 0 && is_current_log(path_fd, &facts))
        directory_fd = openat(path_fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    close(path_fd);
}

static void shift_names(void) {
    char from[sizeof LOG_FILE_NAME + 16], to[sizeof from];
    for (int i = LOG_FILE_OLD_COUNT; i > 0; i--) {
        snprintf(from, sizeof from, i == 1 ? LOG_FILE_NAME : LOG_FILE_NAME ".%d", i - 1);
        snprintf(to, sizeof to, LOG_FILE_NAME ".%d", i);
        (void)renameat(directory_fd, from, directory_fd, to);
    }
}

/* The checks are those of ownership_open, which cannot be used here because it logs. */
static void reopen(const struct stat *old) {
    const int flags = O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;
    struct stat facts;
    int fd = openat(directory_fd, LOG_FILE_NAME, flags, 0600);
    if (fd < 0) return;
    if (fstat(fd, &facts) == 0 && S_ISREG(facts.st_mode) && facts.st_nlink == 1 &&
        facts.st_uid == geteuid() && (facts.st_mode & (S_IWGRP | S_IWOTH)) == 0) {
        if (fstat(STDOUT_FILENO, &facts) == 0 && is_same_file(&facts, old))
            (void)dup2(fd, STDOUT_FILENO);
        (void)dup2(fd, STDERR_FILENO);
    }
    close(fd);
}

void log_file_rotate_if_full(void) {
    struct stat facts;
    if (directory_fd < 0 || pthread_mutex_trylock(&rotation) != 0) return;
    bool is_due = fstat(STDERR_FILENO, &facts) == 0 &&
                  (facts.st_size >= LOG_FILE_BYTES_MAX || facts.st_nlink == 0);
    /* The lock is not awaited, because its holder may be paused (LOG-FILE-2). */
    if (is_due && flock(directory_fd, LOCK_EX | LOCK_NB) == 0) {
        if (is_current_log(directory_fd, &facts)) shift_names(); /* LOG-FILE-1 */
        reopen(&facts);
        (void)flock(directory_fd, LOCK_UN);
    }
    pthread_mutex_unlock(&rotation);
}
