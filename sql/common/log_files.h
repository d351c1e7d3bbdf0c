/* sql/common/log_files.h: the interface to the files of the slow, general and audit logs.
 *
 * server/ implements it. No function waits for the disk.
 */
#ifndef SQL_COMMON_LOG_FILES_H
#define SQL_COMMON_LOG_FILES_H

#include "base/bytes.h"

enum query_log_kind { QUERY_LOG_SLOW, QUERY_LOG_GENERAL, QUERY_LOG_AUDIT, QUERY_LOG_COUNT };

#define QUERY_LOG_NAME_BYTES_MAX 128
/* A larger entry is always dropped. */
#define QUERY_LOG_ENTRY_BYTES_MAX ((size_t)4000 << 10)

struct query_log_file {
    struct slice name;   /* The name in the directory, or empty if the log has no file. */
    struct slice header; /* The first lines of each new file. */
    uint64_t bytes_max;  /* A file is rotated before it exceeds this size. */
    uint32_t file_count; /* The number of files that are kept, including the current one. */
};

struct log_files {
    const char *directory; /* An absolute path without a final slash. */
    const char *program;   /* The absolute path of this daemon's program. */
    /* Closes a log's file after the entries so far, and opens `file` for the later ones. */
    void (*reopen)(struct log_files *files, enum query_log_kind kind,
                   const struct query_log_file *file);
    /* Returns whether the last `reopen` of the log is still under way. */
    bool (*is_reopening)(struct log_files *files, enum query_log_kind kind);
    /* Copies an entry for a log that has a file, or drops it if the disk is behind. */
    void (*append)(struct log_files *files, enum query_log_kind kind, struct slice entry);
    uint64_t (*dropped_count)(struct log_files *files, enum query_log_kind kind);
    /* Returns the offset of the host's time zone in seconds east of UTC. */
    int32_t (*local_offset_s)(uint64_t wall_us);
};

#endif
