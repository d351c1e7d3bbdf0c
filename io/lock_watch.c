/* lock_watch.c: compares an open lock file with the file at its path.
 *
 * It polls, because inotify reports neither the move of a parent directory nor a mount over it.
 */
#include "io/lock_watch.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/log.h"

struct watched_lock {
    int fd;
    char path[];
};

static bool lock_is_lost(int fd, const char *path) {
    struct stat held, named;
    if (stat(path, &named) != 0) return errno == ENOENT || errno == ENOTDIR;
    return fstat(fd, &held) == 0 && (held.st_dev != named.st_dev || held.st_ino != named.st_ino);
}

bool lock_watch_check(int fd, const char *path) {
    if (!lock_is_lost(fd, path)) return true;
    log_print(LOG_LEVEL_FATAL,
              "exiting, because %s or its directory was deleted, moved or replaced. Put the "
              "directory back if you have it, and start again.",
              path);
    return false;
}

static void *lock_watch_main(void *argument) {
    const struct watched_lock *lock = argument;
    while (lock_watch_check(lock->fd, lock->path)) usleep(LOCK_WATCH_INTERVAL_MS * 1000);
    _exit(EXIT_REFUSED);
}

void lock_watch_start(int fd, const char *path) {
    pthread_t thread;
    sigset_t all, before;
    struct watched_lock *lock = malloc(sizeof *lock + strlen(path) + 1);
    if (lock == NULL) die_no_memory("watching the directory");
    lock->fd = fd;
    strcpy(lock->path, path);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    if (pthread_create(&thread, NULL, lock_watch_main, lock) != 0)
        die_no_thread("watching the directory");
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_detach(thread);
}
