/* io/log_file.h: the rotation of a node's text log, which bounds the disk space that it takes. */
#ifndef IO_LOG_FILE_H
#define IO_LOG_FILE_H

/* The text log in a node's directory. Older parts have the suffixes .1, which is the newest, to
 * .LOG_FILE_OLD_COUNT. */
#define LOG_FILE_NAME      "tessera.log"
#define LOG_FILE_OLD_COUNT 3
#define LOG_FILE_BYTES_MAX (8 << 20)

/* Enables rotation if stderr is the text log in `directory`. Any other stderr belongs to the
 * process that has opened it, and is left alone. Call it before the process starts any thread. */
void log_file_rotate_in(const char *directory);
/* Makes stderr a new file if the log is full, or if it has been deleted. Call it before each line.
 * Any thread may do so, and it allocates no memory. */
void log_file_rotate_if_full(void);

#endif
