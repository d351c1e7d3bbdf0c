/* io/distrust.h: safe handling of a failed fsync.
 *
 * After a failed fsync, Linux marks the unwritten pages as clean and keeps them in the page cache.
 * A restarted process would read those pages and take them for durable data (D3). See Rebello et
 * al., "Can Applications Recover from fsync Failures?", USENIX ATC 2020.
 */
#ifndef IO_DISTRUST_H
#define IO_DISTRUST_H

#include "base/check.h"

/* Leaves a marker file in the directory, logs a FATAL line, and exits with EXIT_UNSYNCED. The
 * supervisor does not restart a daemon after that status. */
_Noreturn void die_unsynced(const char *directory, const char *format, ...) PRINTF_LIKE(2, 3);
/* Drops the cached pages of the directory's files if die_unsynced has marked it, so that reads come
 * from the disk. Call it before reading any file there. It also covers `subdirectory`, unless that
 * is NULL. The process exits if the pages cannot be dropped. */
void directory_drop_unsynced_pages(const char *directory, const char *subdirectory);

#endif
