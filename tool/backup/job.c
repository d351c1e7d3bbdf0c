/* job.c: the connections of a backup or a restore, and the repetition of failed work. */
#include "tool/backup/job.h"

#include <stdarg.h>
#include <stdio.h>
#include <time.h>

#include "base/text.h"
#include "io/log.h"
#include "io/loop.h"
#include "row/mysql_error.h"

#define RETRY_PAUSE_NS 100000000

void backup_job_open(struct job *job, const struct backup_access *access, uint32_t index,
                     uint32_t timeout_s) {
    *job = (struct job){.access = access, .timeout_s = timeout_s};
    if (access->servers != NULL) job->server = index % access->servers->count;
    heap_open(&job->heap);
    arena_open(&job->arena, &job->heap.source, 0);
}

bool job_open_store(struct job *job) {
    job->archive = backup_open_store(&job->access->store);
    return job->archive != NULL;
}

bool job_open_existing_store(struct job *job) {
    return job_open_store(job) &&
           (archive_check_exists(job->archive) == STATUS_OK || job_report_store(job) == STATUS_OK);
}

void job_close(struct job *job) {
    sql_link_close(&job->link);
    if (job->archive != NULL) archive_close(job->archive);
    arena_close(&job->arena);
    heap_close(&job->heap);
}

uint32_t job_count_of(const struct backup_access *access) {
    if (access->job_count != 0) return access->job_count;
    const uint32_t server_count = access->servers == NULL ? 0 : access->servers->count;
    return MIN(MAX(2 * server_count, 4u), (uint32_t)BACKUP_JOBS_MAX);
}

bool job_is_cancelled(const struct job *job) {
    return job->access->store.is_cancelled != NULL && *job->access->store.is_cancelled != 0;
}

/* ---- work on a SQL daemon ---- */

enum status job_connect(struct job *job) {
    if (sql_link_is_open(&job->link)) return STATUS_OK;
    enum status status =
        sql_link_open(&job->link, job->access->servers, job->server, job->timeout_s);
    if (status == STATUS_OK && job->setup.size > 0) status = sql_link_run(&job->link, job->setup);
    if (status != STATUS_OK) sql_link_close(&job->link);
    job->has_connected |= status == STATUS_OK;
    return status;
}

void job_move_on(struct job *job) {
    sql_link_close(&job->link);
    job->server = (job->server + 1) % job->access->servers->count;
}

bool job_failure_may_pass(const struct sql_link *link, enum status status) {
    if (status != STATUS_ABORTED) return status == STATUS_UNAVAILABLE;
    switch (link->error_number) {
    case ER_LOCK_DEADLOCK:
    case ER_LOCK_WAIT_TIMEOUT:
    case ER_QUERY_INTERRUPTED:
    case ER_SERVER_SHUTDOWN:
    case ER_CON_COUNT_ERROR:
    case ER_UNKNOWN_ERROR: return true; /* Such as a shard without a primary. */
    }
    return false;
}

enum status job_run(struct job *job, job_work *work, void *context) {
    uint64_t until_us = 0;
    for (uint32_t attempt = 1;; attempt++) {
        if (job_is_cancelled(job)) {
            log_error("interrupted.");
            return STATUS_INVALID;
        }
        const struct arena_mark mark = arena_mark(&job->arena);
        enum status status = job_connect(job);
        if (status == STATUS_OK) status = work(job, context);
        arena_release(&job->arena, &mark);
        if (!job_failure_may_pass(&job->link, status)) return status;
        job_move_on(job);
        if (until_us == 0) until_us = clock_monotonic_us() + JOB_RETRY_US;
        /* A daemon that was silent for the whole timeout must not use up the others' chance. */
        bool has_tried_all = attempt >= job->access->servers->count;
        if (has_tried_all && (!job->has_connected || clock_monotonic_us() >= until_us))
            return status;
        nanosleep(&(struct timespec){.tv_nsec = RETRY_PAUSE_NS}, NULL);
    }
}

static enum status statement_work(struct job *job, void *statement) {
    return sql_link_run(&job->link, *(const struct slice *)statement);
}

enum status job_run_statement(struct job *job, struct slice statement) {
    return job_run(job, statement_work, &statement);
}

enum status job_query_number(struct job *job, struct slice statement, uint64_t *number_out) {
    struct slice field;
    *number_out = 0;
    enum status status = sql_link_query(&job->link, statement);
    while (status == STATUS_OK && (status = sql_link_next(&job->link, &field, 1)) == STATUS_OK)
        if (text_parse_u64(field, number_out) != STATUS_OK) *number_out = 0;
    return status == STATUS_END ? STATUS_OK : status;
}

bool row_sums_parse(struct slice count, struct slice checksum, struct row_sums *sums_out) {
    return text_parse_u64(count, &sums_out->count) == STATUS_OK &&
           text_parse_u64(checksum, &sums_out->checksum) == STATUS_OK;
}

/* ---- messages ---- */

bool job_report(const struct job *job, enum status status, const char *action) {
    if (status != STATUS_OK && status != STATUS_INVALID)
        log_error("cannot %s: %s", action, job->link.error);
    return status == STATUS_OK;
}

enum status job_report_store(const struct job *job) {
    log_error("%s", archive_error(job->archive));
    return STATUS_INVALID;
}

struct size_text size_text_of(uint64_t bytes) {
    static const char *const units[] = {"KiB", "MiB", "GiB", "TiB"};
    double amount = (double)bytes / 1024;
    size_t unit = 0;
    for (; amount >= 1024 && unit + 1 < ARRAY_COUNT(units); unit++) amount /= 1024;
    struct size_text size;
    snprintf(size.text, sizeof size.text, "%.1f %s", amount, units[unit]);
    return size;
}

void job_print(const struct backup_access *access, const char *format, ...) {
    if (access->is_quiet) return;
    va_list arguments;
    va_start(arguments, format);
    vprintf(format, arguments);
    va_end(arguments);
    fflush(stdout);
}

bool job_run_all(struct job *job, struct slice statements) {
    for (struct reader reader = reader_of(statements); reader_left(&reader) > 0;) {
        const struct slice text = reader_slice(&reader);
        const char *action = arena_printf(&job->arena, "run %s", arena_text(&job->arena, text));
        if (!job_report(job, job_run_statement(job, text), action)) return false;
    }
    return true;
}
