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

/* Makes the directory and its parents, mode 0700. OK when it is there already; DENIED; INVALID: a
 * file is in the way; FULL. */
MUST_USE enum status directory_make(const char *path);
/* fdatasync of the directory: names in it are durable. Ends the process when it fails. */
void directory_sync(const char *path);

/* The whole file, malloc'ed and with a NUL behind it; free it. NOT_FOUND, DENIED, TOO_LARGE (above
 * bytes_max), CORRUPT (unreadable). */
MUST_USE enum status file_read(const char *path, size_t bytes_max, struct slice *bytes_out);
/* The same for a file of a cluster, which must be safe. */
MUST_USE enum status file_read_owned(const char *path, size_t bytes_max, struct slice *bytes_out);
/* Written beside it, synced and renamed: after a crash the old or the new content. Mode 0600. */
MUST_USE enum status file_write(const char *path, struct slice bytes);
bool file_exists(const char *path);
/* The disk of this file or directory has less room than a log grows by at once. */
bool file_disk_is_full(const char *path);

/* A lock that ends with the process or with file_unlock. OK: fd_out holds it. BUSY: another process
 * has it; pid_out (may be NULL) is the one that wrote its number into the file, 0: unknown. */
MUST_USE enum status file_lock(const char *path, int *fd_out, int *pid_out);
/* The same, but waits up to timeout_ms for who has it. */
MUST_USE enum status file_lock_wait(const char *path, uint32_t timeout_ms, int *fd_out);
void file_unlock(int fd);
/* What the holder says of itself, a line, in place of what it said before. */
#define FILE_SAID_BYTES_MAX 256
void file_lock_say(int fd, const char *said);
/* Who holds the lock: its process number, 0 when nobody does; what the last holder said. Looking
 * keeps nobody from taking the lock. An unsafe file ends the process, because the answer 0 would
 * be a guess. */
int file_lock_look(const char *path, char said_out[FILE_SAID_BYTES_MAX]);
int file_lock_holder(const char *path);

/* Raises RLIMIT_NOFILE as far as `wanted`; returns what it is now. */
uint64_t descriptors_raise(uint64_t wanted);

#endif
