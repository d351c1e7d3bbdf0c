/* io/lock_watch.h: notices that a process's directory has been deleted, moved or replaced (N4).
 *
 * Open files stay writable after that, but no later start would read them. The sign is that the
 * path of the process's lock file no longer leads to the file that it has locked.
 */
#ifndef IO_LOCK_WATCH_H
#define IO_LOCK_WATCH_H

#include <stdbool.h>

#define LOCK_WATCH_INTERVAL_MS 500

/* Returns false, after logging that the process exits, if `path` no longer names the open file.
 * Other failures, such as an I/O error, prove nothing, and so the result is true. */
bool lock_watch_check(int fd, const char *path);
/* Repeats that check on a thread, because it can block on a stalled disk. The process exits with
 * EXIT_REFUSED when the check fails. `fd` must stay open, and `path` is copied. */
void lock_watch_start(int fd, const char *path);

#endif
