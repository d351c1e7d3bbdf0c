/* log.c: formats the lines of the text log.
 *
 * A daemon, its threads and its supervisor all append to one file. Each line is written with one
 * system call, so that their lines do not mix. Nothing here allocates memory, because the message
 * may be that there is none.
 *
 * Under systemd, stderr or stdout may be a stream to the journal. The daemons of `tessera up` have
 * their log file as stderr and the journal as stdout, and each line goes to both.
 */
#include "io/log.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/utf8.h"
#include "base/version.h"
#include "io/log_file.h"
#include "io/log_writer.h"
#include "io/service.h"

enum { NAME_BYTES_MAX = 64, MESSAGE_BYTES_MAX = 2048, LINE_BYTES_MAX = 4096 };

#define NO_MEMORY_REMEDY "Free memory on this host, or start the cluster with a smaller --memory."

static char process_name[NAME_BYTES_MAX];

void log_set_name(const char *name) { snprintf(process_name, sizeof process_name, "%s", name); }

static const char *level_name(enum log_level level) {
    switch (level) {
    case LOG_LEVEL_INFO: return "INFO";
    case LOG_LEVEL_WARNING: return "WARNING";
    case LOG_LEVEL_ERROR: return "ERROR";
    case LOG_LEVEL_FATAL: return "FATAL";
    }
    UNREACHABLE();
}

size_t log_prefix_format(enum log_level level, char line_out[LOG_PREFIX_BYTES_MAX]) {
    struct timespec now;
    struct tm parts;
    char seconds[32];
    clock_gettime(CLOCK_REALTIME, &now);
    strftime(seconds, sizeof seconds, "%Y-%m-%dT%H:%M:%S", gmtime_r(&now.tv_sec, &parts));
    const char *name = process_name[0] != '\0' ? process_name : program_invocation_short_name;
    return (size_t)snprintf(line_out, LOG_PREFIX_BYTES_MAX, "%s.%03ldZ %s %.64s: ", seconds,
                            now.tv_nsec / 1000000, level_name(level), name);
}

/* Returns whether a terminal or a log viewer would act on a character instead of showing it. These
 * are the C0 and C1 controls, the line and paragraph separators, and the bidirectional embeddings,
 * overrides and isolates. */
static bool is_control(uint32_t code) {
    return code < 0x20 || (code >= 0x7f && code <= 0x9f) || (code >= 0x2028 && code <= 0x202e) ||
           (code >= 0x2066 && code <= 0x2069);
}

/* A failure is ignored, because there is no place left to report it. */
static void write_once(int fd, const char *bytes, size_t size) {
    while (write(fd, bytes, size) < 0 && errno == EINTR) continue;
}

/* The journal records the time itself, and takes the level from a prefix such as <4>, which is a
 * priority of syslog(3). The prefix overwrites the bytes of `line` before `name`. */
static void journal_write(int fd, enum log_level level, char *name, const char *end) {
    static const char *const prefixes[] = {[LOG_LEVEL_INFO] = "<6>",
                                           [LOG_LEVEL_WARNING] = "<4>",
                                           [LOG_LEVEL_ERROR] = "<3>",
                                           [LOG_LEVEL_FATAL] = "<2>"};
    char *start = memcpy(name - 3, prefixes[level], 3);
    write_once(fd, start, (size_t)(end - start));
}

void log_line_send(enum log_level level, char *line, size_t size) {
    char *name = strchr(strchr(line, ' ') + 1, ' ') + 1;
    if (service_is_journal(STDERR_FILENO)) {
        journal_write(STDERR_FILENO, level, name, line + size);
        return;
    }
    log_file_rotate_if_full();
    write_once(STDERR_FILENO, line, size);
    if (service_is_journal(STDOUT_FILENO))
        journal_write(STDOUT_FILENO, level, name, line + size);
    else if (service_takes_logs(STDOUT_FILENO) && !service_takes_logs(STDERR_FILENO))
        write_once(STDOUT_FILENO, line, size);
}

static void line_write(enum log_level level, const char *message) {
    char line[LINE_BYTES_MAX];
    size_t size = log_prefix_format(level, line);
    /* A message can contain a name that a SQL user has chosen. Control characters and invalid
     * UTF-8 are escaped, so that such a name cannot forge a line or send commands to the operator's
     * terminal. */
    const uint8_t *at = (const uint8_t *)message, *end = at + strlen(message);
    while (at < end && size + sizeof "\\x00" < sizeof line) {
        uint32_t code;
        size_t length = utf8_decode(at, end, &code);
        if (length == 0 || is_control(code)) {
            /* The character's other bytes are invalid on their own, so they are escaped too. */
            size += (size_t)snprintf(line + size, sizeof line - size, "\\x%02x", *at++);
        } else {
            memcpy(line + size, at, length);
            size += length;
            at += length;
        }
    }
    line[size++] = '\n';
    log_writer_put(level, line, size);
}

void log_print(enum log_level level, const char *format, ...) {
    char message[MESSAGE_BYTES_MAX];
    int error = errno;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    line_write(level, message);
    errno = error;
}

void die(const char *format, ...) {
    char message[MESSAGE_BYTES_MAX];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    line_write(LOG_LEVEL_FATAL, message);
    _exit(EXIT_FAILED);
}

static const char *errno_remedy(int error) {
    switch (error) {
    case ENOSPC:
    case EDQUOT: return "Free space on that disk.";
    case EMFILE:
    case ENFILE: return "Raise the limit of open files (ulimit -n).";
    case ENOMEM: return NO_MEMORY_REMEDY;
    case EAGAIN: return "Raise the limit of processes and threads (ulimit -u).";
    case EFBIG: return "Raise the limit of file sizes (ulimit -f).";
    case EACCES:
    case EPERM: return "Check the owner and the permissions of the path.";
    case EROFS: return "Check the disk, and mount it writable.";
    case ENOENT:
    case ENOTDIR:
    case EISDIR: return "Check that the path exists and has the right file type.";
    }
    return "Look for the cause in the kernel's log (dmesg).";
}

void die_errno(const char *format, ...) {
    char message[MESSAGE_BYTES_MAX];
    int error = errno;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    die("%s: %s. %s", message, strerror(error), errno_remedy(error));
}

void die_no_memory(const char *purpose) {
    die("cannot allocate memory for %s. " NO_MEMORY_REMEDY, purpose);
}

void die_no_thread(const char *purpose) {
    die("cannot start a thread for %s. %s", purpose, errno_remedy(EAGAIN));
}

/* Replaces the weak definition in base/check.c, which has no access to a clock. */
void check_failed(const char *fact, const char *file, int line) {
    log_print(LOG_LEVEL_FATAL, "%s:%d: broken invariant: %s", file, line, fact);
    line_write(LOG_LEVEL_FATAL, "this is a bug in Tessera " TESSERA_VERSION
                                ". Please report it with this log, and start the daemon again.");
    abort();
}
