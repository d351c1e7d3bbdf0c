/* io/file.h: small files, directories and lock files.
 *
 * The functions that create, write or lock accept only the paths that io/ownership.h calls safe.
 * They return DENIED for any other path.
 */
#ifndef IO_FILE_H
#define IO_FILE_H

#include "base/bytes.h"
#include "base/status.h"
#include "io/log.h"

/* Returns the cause and the remedy of a failure that a function of this file has returned. The text
 * is the end of a message such as "cannot write FILE: ". */
const char *file_status_text(enum status status);

/* Creates a directory and its parents with mode 0700, unless it exists. Returns STATUS_INVALID if a
 * file is in the way. It can also return STATUS_DENIED and STATUS_FULL. */
MUST_USE enum status directory_make(const char *path);
/* Syncs a directory, which makes the names in it durable. The process exits if that fails. */
void directory_sync(const char *path);
/* Removes a directory with its contents, without following symbolic links. Returns whether it is
 * gone, and sets errno otherwise. */
bool directory_remove(const char *path);

/* Reads a whole file into memory from malloc, with a NUL after it. The caller frees it. Returns
 * STATUS_TOO_LARGE if the file exceeds `bytes_max`, and STATUS_CORRUPT if it is unreadable. It can
 * also return STATUS_NOT_FOUND and STATUS_DENIED. */
MUST_USE enum status file_read(const char *path, size_t bytes_max, struct slice *bytes_out);
/* Works like file_read, but refuses a file that another user could have changed (io/ownership.h).
 */
MUST_USE enum status file_read_owned(const char *path, size_t bytes_max, struct slice *bytes_out);
/* Replaces a file atomically and durably, with mode 0600. After a crash, the file has either the
 * old or the new contents. */
MUST_USE enum status file_write(const char *path, struct slice bytes);
bool file_exists(const char *path);
/* Returns whether the file system of `path` has less than 1 MiB free. */
bool file_disk_is_full(const char *path);
/* The file system of a path. `id` differs between file systems and between hosts, and also after a
 * reboot. Both fields are 0 if they are unknown. */
struct disk_identity {
    uint64_t id, total_bytes;
};
struct disk_identity disk_identity_of(const char *path);

/* Takes an exclusive lock on a file, and writes this process's id into it. The lock lasts until
 * file_unlock(*fd_out) or the end of the process. Returns STATUS_BUSY if another process holds it.
 * *pid_out is then its id in its own PID namespace, which serves only for messages, or 0 if it is
 * unknown. `pid_out` may be NULL. */
MUST_USE enum status file_lock(const char *path, int *fd_out, int *pid_out);
/* Works like file_lock, but waits up to `timeout_ms` for the holder to release the lock. */
MUST_USE enum status file_lock_wait(const char *path, uint32_t timeout_ms, int *fd_out);
void file_unlock(int fd);
/* The size of the buffer for a lock file's status line. */
#define FILE_STATUS_BYTES_MAX 256
/* Replaces the status line that the holder of a lock file shows to other processes. */
void file_lock_set_status(int fd, const char *status_line);
/* Stands for a process of another PID namespace that this one cannot see, such as that of another
 * container. No process has this id, so a signal to it fails. */
#define PID_HIDDEN INT32_MAX
/* Returns the id of a lock file's holder in the caller's PID namespace, or PID_HIDDEN, or 0 if it
 * has none. It copies the last status line to `status_line_out`. It takes no lock itself, so it
 * cannot make file_lock fail. The process exits if the file is unsafe, because the answer 0 would
 * be a guess. */
int file_lock_inspect(const char *path, char status_line_out[FILE_STATUS_BYTES_MAX]);
int file_lock_holder(const char *path);

/* Raises RLIMIT_NOFILE to `wanted`, or as far as it is allowed. Returns the resulting limit. */
uint64_t descriptors_raise(uint64_t wanted);

#endif
