/* log.h: the text log of a process, and the functions that exit with a last message.
 *
 * Every process writes its log to stderr, with one line for each message:
 *
 *     2026-03-14T09:26:53.589Z WARNING meta1: store2 is declared dead: its process has exited
 *     time in UTC              level   name   message
 *
 * A message about a failure states its cause, and then what the operator can do about it. All
 * functions may be called from any thread, except log_set_name.
 */
#ifndef IO_LOG_H
#define IO_LOG_H

#include "base/check.h"
#include "base/log_level.h"

/* The exit statuses of a failed process. The status 1 means a wrong option or a failed command. */
enum exit_status {
    EXIT_FAILED = 2,     /* The process cannot get a resource that it needs. */
    EXIT_STOPPED = 3,    /* One of its state machines has stopped it with EFFECT_STOP. */
    EXIT_UNSYNCED = 4,   /* A sync has failed, so recent writes may not be on the disk. */
    EXIT_REFUSED = 7,    /* It must not run with these files, so an operator has to act first. */
    EXIT_REMOVED = 8,    /* Its host has left the cluster. */
    EXIT_RESTART = 9,    /* A rolling restart has asked it to exit and to be started again. */
    EXIT_HOST_DOWN = 10, /* `tessera down --cluster` has asked it to stop with its whole host. */
};

/* Sets the name in all further lines, which is the program's name by default. It copies the string.
 * Call it before the process starts any thread. */
void log_set_name(const char *name);

/* These two are for log_writer.c. The first formats the time, the level and the name with which a
 * line begins, and returns their length. The second writes a whole line, and may overwrite it. */
#define LOG_PREFIX_BYTES_MAX 160
size_t log_prefix_format(enum log_level level, char line_out[LOG_PREFIX_BYTES_MAX]);
void log_line_send(enum log_level level, char *line, size_t size);

/* Writes one line and leaves errno unchanged. A message of more than 2 KiB is cut. */
void log_print(enum log_level level, const char *format, ...) PRINTF_LIKE(2, 3);
#define log_info(...)    log_print(LOG_LEVEL_INFO, __VA_ARGS__)
#define log_warning(...) log_print(LOG_LEVEL_WARNING, __VA_ARGS__)
#define log_error(...)   log_print(LOG_LEVEL_ERROR, __VA_ARGS__)

/* Writes a FATAL line, and exits with EXIT_FAILED. */
_Noreturn void die(const char *format, ...) PRINTF_LIKE(1, 2);
/* Works like die after a failed system call. It appends the text of errno and the usual remedy. */
_Noreturn void die_errno(const char *format, ...) PRINTF_LIKE(1, 2);
/* Works like die after a failed allocation. `purpose` is a noun, such as "a connection". */
_Noreturn void die_no_memory(const char *purpose);
/* Works like die after pthread_create has failed, which does not set errno. */
_Noreturn void die_no_thread(const char *purpose);

#endif
