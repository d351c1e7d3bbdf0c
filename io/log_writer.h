/* io/log_writer.h: writes the lines of the text log to stderr, without blocking on a stalled disk.
 */
#ifndef IO_LOG_WRITER_H
#define IO_LOG_WRITER_H

#include "base/check.h"
#include "base/log_level.h"

/* Starts the thread that writes all further lines. Until then, the caller of log_writer_put writes
 * its line itself. A process that forks must not call this. */
void log_writer_start(void);
/* Writes one whole line, which it may overwrite. It waits only briefly for the disk, and longer for
 * a FATAL line. */
void log_writer_put(enum log_level level, char *line, size_t size);

#endif
