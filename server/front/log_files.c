/* log_files.c: connects the logs of the SQL layer to their writer threads (io/append_log.h).
 *
 * The logs have a directory to themselves, so no name that SET GLOBAL chooses can be that of the
 * daemon's keys or data.
 */
#include "server/front/log_files.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "io/append_log.h"
#include "io/log.h"
#include "server/process/program.h"

/* The redo logs of storage daemons are usually on the same disk, and need its last space more. The
 * audit log is small and important, so it goes on for longer. */
#define RESERVE_BYTES       (512 * MIB)
#define AUDIT_RESERVE_BYTES (16 * MIB)

static_assert(QUERY_LOG_NAME_BYTES_MAX <= APPEND_LOG_NAME_BYTES_MAX, "a legal name is not cut");
static_assert(QUERY_LOG_ENTRY_BYTES_MAX < APPEND_LOG_QUEUE_BYTES, "an empty queue takes any entry");

struct directory_logs {
    struct log_files files;
    struct append_log *logs[QUERY_LOG_COUNT];
    char directory[PATH_MAX + sizeof "/logs"], program[PATH_MAX];
};

static struct append_log *log_of(struct log_files *files, enum query_log_kind kind) {
    return CONTAINER_OF(files, struct directory_logs, files)->logs[kind];
}

static void text_copy(char *to, size_t size, struct slice text) {
    if (text.size > 0) snprintf(to, size, "%.*s", (int)text.size, (const char *)text.data);
}

static void files_reopen(struct log_files *files, enum query_log_kind kind,
                         const struct query_log_file *wanted) {
    struct append_log_file file = {.bytes_max = wanted->bytes_max,
                                   .file_count = wanted->file_count,
                                   .reserve_bytes = kind == QUERY_LOG_AUDIT ? AUDIT_RESERVE_BYTES
                                                                            : RESERVE_BYTES};
    text_copy(file.name, sizeof file.name, wanted->name);
    text_copy(file.header, sizeof file.header, wanted->header);
    append_log_reopen(log_of(files, kind), &file);
}

static bool files_is_reopening(struct log_files *files, enum query_log_kind kind) {
    return append_log_is_reopening(log_of(files, kind));
}

static void files_append(struct log_files *files, enum query_log_kind kind, struct slice entry) {
    append_log_put(log_of(files, kind), entry);
}

static uint64_t files_dropped_count(struct log_files *files, enum query_log_kind kind) {
    return append_log_dropped_count(log_of(files, kind));
}

static int32_t local_offset_s(uint64_t wall_us) {
    const time_t seconds = (time_t)(wall_us / 1000000);
    struct tm local;
    return localtime_r(&seconds, &local) == NULL ? 0 : (int32_t)local.tm_gmtoff;
}

struct log_files *log_files_open(const char *data_directory) {
    char absolute[PATH_MAX];
    if (realpath(data_directory, absolute) == NULL) return NULL;
    struct directory_logs *own = calloc(1, sizeof *own);
    if (own == NULL) die_no_memory("the logs");
    snprintf(own->directory, sizeof own->directory, "%s/logs", absolute);
    for (size_t i = 0; i < QUERY_LOG_COUNT; i++) own->logs[i] = append_log_open(own->directory);
    program_own_path(own->program);
    own->files = (struct log_files){.directory = own->directory,
                                    .program = own->program,
                                    .reopen = files_reopen,
                                    .is_reopening = files_is_reopening,
                                    .append = files_append,
                                    .dropped_count = files_dropped_count,
                                    .local_offset_s = local_offset_s};
    tzset(); /* This reads the zone's file now, so that no statement has to. */
    return &own->files;
}

void log_files_close(struct log_files *files) {
    struct directory_logs *own = CONTAINER_OF(files, struct directory_logs, files);
    for (size_t i = 0; i < QUERY_LOG_COUNT; i++) append_log_close(own->logs[i]);
    free(own);
}
