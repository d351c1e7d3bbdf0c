/* tool/backup/job.h: one thread of a backup, a restore or a load, with its connection and store.
 *
 * A job repeats a piece of work after a failure that may pass, each time on a new connection to the
 * next SQL daemon. The work must therefore be idempotent.
 */
#ifndef TOOL_BACKUP_JOB_H
#define TOOL_BACKUP_JOB_H

#include "io/memory.h"
#include "tool/backup/backup.h"

/* How long a piece of work may keep failing. */
#define JOB_RETRY_US 60000000
enum { JOB_TICK_MS = 1000, JOB_PRINT_TICKS = 5 };

/* A job must not move while it is open. */
struct job {
    const struct backup_access *access;
    struct heap heap;
    struct arena arena;      /* For statements. job_run releases what an attempt has allocated. */
    struct archive *archive; /* NULL until job_open_store. */
    struct sql_link link;
    uint32_t server;    /* The SQL daemon of the next connection. */
    uint32_t timeout_s; /* The longest silence of a SQL daemon. */
    struct slice setup; /* The first statement on each connection, or empty. */
    bool has_connected;
};
void backup_job_open(struct job *job, const struct backup_access *access, uint32_t index,
                     uint32_t timeout_s);
bool job_open_store(struct job *job);
/* The same for a command that only reads, to which a missing directory is an error. */
bool job_open_existing_store(struct job *job);
void job_close(struct job *job);
uint32_t job_count_of(const struct backup_access *access);
bool job_is_cancelled(const struct job *job);

/* Does one attempt on an open link. It returns the status of the link's failure, or INVALID after
 * it has printed a failure of its own, which is final. */
typedef enum status job_work(struct job *job, void *context);
/* Returns OK, INVALID, or the last status of the link, whose error job_report can print. */
MUST_USE enum status job_run(struct job *job, job_work *work, void *context);
/* Returns whether job_run repeats work that has ended with this status. */
bool job_failure_may_pass(const struct sql_link *link, enum status status);
/* Runs one statement as a piece of work. */
MUST_USE enum status job_run_statement(struct job *job, struct slice statement);
/* Does so for a list of statements with varint sizes. Returns false after a message. */
bool job_run_all(struct job *job, struct slice statements);
/* Connects to the job's SQL daemon unless the link is open. It makes one attempt. */
MUST_USE enum status job_connect(struct job *job);
/* Closes the link, so that the next connection goes to the next SQL daemon. */
void job_move_on(struct job *job);

/* Prints "cannot ACTION: " and the link's error, unless the status is OK or INVALID. Returns
 * whether the status is OK. */
bool job_report(const struct job *job, enum status status, const char *action);
/* Prints the last failure of the store, and returns INVALID. */
MUST_USE enum status job_report_store(const struct job *job);

/* Runs a query on the open link, and reads its last row's first field as a number, or as 0. */
MUST_USE enum status job_query_number(struct job *job, struct slice statement,
                                      uint64_t *number_out);
/* Reads the count and the checksum in the last row of tessera_backup_rows. */
bool row_sums_parse(struct slice count, struct slice checksum, struct row_sums *sums_out);

struct size_text {
    char text[24];
};
/* Formats a number of bytes, such as "1.5 GiB". */
struct size_text size_text_of(uint64_t bytes);
void job_print(const struct backup_access *access, const char *format, ...) PRINTF_LIKE(2, 3);

#endif
