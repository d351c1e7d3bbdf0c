/* tool/console/sql_job.h: SQL that runs on a thread, as a browser's account.
 */
#ifndef TOOL_CONSOLE_SQL_JOB_H
#define TOOL_CONSOLE_SQL_JOB_H

#include <stdatomic.h>

#include "io/memory.h"
#include "io/worker.h"
#include "tool/console/exchange.h"
#include "tool/console/logins.h"
#include "tool/link/sql_link.h"

enum { SQL_JOBS_MAX = 32 };

enum sql_job_outcome {
    SQL_JOB_RAN,
    SQL_JOB_DENIED,      /* A SQL daemon has refused the account or the password. */
    SQL_JOB_UNAVAILABLE, /* No SQL daemon could open a session. */
};

struct sql_job {
    /* The caller sets these fields before sql_job_start. */
    struct login_credentials credentials;
    uint64_t login_id; /* 0 for a job that logs a browser in. */
    uint32_t timeout_s;
    bool runs_stored_code; /* As in struct sql_servers. */
    void *work;            /* The arguments and results of `run`, in `arena`. */
    /* Runs on the thread, with an open link, and may use only the job. */
    void (*run)(struct sql_job *job);
    /* Runs on the event loop afterwards, and replies to `exchange` unless that is NULL. */
    void (*finish)(struct sql_job *job);

    struct console *console;
    struct exchange *exchange; /* NULL if no client waits for the job any longer. */
    enum sql_job_outcome outcome;
    struct sql_link link; /* After an outcome other than SQL_JOB_RAN, it has the error. */
    struct heap heap;
    struct arena arena;

    /* The rest belongs to sql_job.c. */
    struct worker_job worker_job;
    struct deployment deployment;
    uint32_t slot;
    atomic_int socket_copy;
    atomic_bool is_cancelled;
};

/* It must start zeroed. */
struct sql_jobs {
    struct sql_job *running[SQL_JOBS_MAX];
    struct worker *workers[SQL_JOBS_MAX];
};

struct sql_job *sql_job_open(struct console *console);
/* Frees a job that has not been started. */
void sql_job_close(struct sql_job *job);
/* Starts the job, which is freed after its `finish`. `exchange` may be NULL. If too many jobs run,
 * it frees the job, replies to the exchange and returns false. */
bool sql_job_start(struct sql_job *job, struct exchange *exchange);
/* Returns whether a job with this `run` is running for the login. */
bool sql_jobs_have(const struct sql_jobs *jobs, uint64_t login_id, void (*run)(struct sql_job *));
/* Cancels the statements of a login. */
void sql_jobs_cancel(struct sql_jobs *jobs, uint64_t login_id);
/* Returns the text of the link's last error, in the job's arena. */
const char *sql_job_error_text(struct sql_job *job);
/* Replies with the reason for an outcome other than SQL_JOB_RAN. */
void sql_job_reply_failure(struct sql_job *job);

#endif
