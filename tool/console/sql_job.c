/* sql_job.c: runs each piece of SQL work on a thread, with a connection of its own.
 *
 *   (SQL-JOB-1) The console has no account. Each job logs in afresh with the browser's password and
 *       address (MYSQL-1). A SQL daemon thus makes every decision about access, and no transaction
 *       or variable outlives a request.
 *   (SQL-JOB-2) A job starts at once or is refused, so there is no queue. The limits for one login,
 *       one user, and the clients that are not logged in yet leave room for the others.
 *   (SQL-JOB-3) When the client leaves or its time is up, the event loop replies and shuts the
 *       job's socket down. That wakes the thread, and the SQL daemon cancels the statement. The
 *       loop uses a duplicate of the descriptor, because the thread may close its own at any time.
 */
#include "tool/console/sql_job.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tool/console/private.h"

enum { LOGIN_JOBS_MAX = 5, USER_JOBS_MAX = 12, ANONYMOUS_JOBS_MAX = 8, CONNECT_ATTEMPTS_MAX = 3 };
static_assert((int)LOGIN_PASSWORD_BYTES_MAX <= (int)SQL_PASSWORD_BYTES_MAX,
              "a link takes every password");

/* MySQL's numbers of the errors that the console has to tell apart. */
enum {
    ERROR_TOO_MANY_CONNECTIONS = 1040,
    ERROR_SERVER_SHUTDOWN = 1053,
    ERROR_TOO_MANY_USER_CONNECTIONS = 1203,
    ERROR_USER_LIMIT_REACHED = 1226,
    ERROR_QUERY_TIMEOUT = 3024,
    ERROR_OFFLINE_MODE = 3032,
};

/* ---- on the job's thread ---- */

static bool refusal_is_temporary(uint32_t number) {
    return number == ERROR_TOO_MANY_CONNECTIONS || number == ERROR_SERVER_SHUTDOWN ||
           number == ERROR_TOO_MANY_USER_CONNECTIONS || number == ERROR_USER_LIMIT_REACHED ||
           number == ERROR_OFFLINE_MODE;
}

static enum sql_job_outcome job_connect(struct sql_job *job, struct sql_servers *servers) {
    const uint32_t count = sql_servers_list_local(&job->deployment, servers);
    snprintf(job->link.error, sizeof job->link.error, "%s",
             job->deployment.sql == 0
                 ? "This host runs no SQL daemon. Log in at the console of another host."
                 : "No SQL daemon of this host serves.");
    for (uint32_t i = 0; i < MIN(count, (uint32_t)CONNECT_ATTEMPTS_MAX); i++) {
        if (atomic_load(&job->is_cancelled)) break;
        /* The link's own timeout comes later than that of the exchange. */
        enum status status = sql_link_open(&job->link, servers, i, job->timeout_s + 1);
        if (status == STATUS_OK) return SQL_JOB_RAN;
        if (status == STATUS_ABORTED && !refusal_is_temporary(job->link.error_number))
            return SQL_JOB_DENIED;
    }
    return SQL_JOB_UNAVAILABLE;
}

static void job_run(struct worker_job *worker_job) {
    struct sql_job *job = CONTAINER_OF(worker_job, struct sql_job, worker_job);
    struct sql_servers *servers = arena_new(&job->arena, struct sql_servers);
    servers->user = job->credentials.user;
    servers->client = &job->credentials.peer;
    servers->runs_stored_code = job->runs_stored_code;
    strcpy(servers->password, job->credentials.password);
    job->outcome = job_connect(job, servers);
    explicit_bzero(servers->password, sizeof servers->password);
    if (job->outcome != SQL_JOB_RAN) return;
    /* Either this thread sees the flag, or the loop sees the socket (SQL-JOB-3). */
    atomic_store(&job->socket_copy, fcntl(sql_link_socket(&job->link), F_DUPFD_CLOEXEC, 0));
    if (atomic_load(&job->is_cancelled) || atomic_load(&job->socket_copy) < 0) {
        job->outcome = SQL_JOB_UNAVAILABLE;
        snprintf(job->link.error, sizeof job->link.error, "The request was cancelled.");
    } else {
        job->run(job);
    }
    sql_link_close(&job->link);
}

/* The link appends the error's number to the server's text. */
const char *sql_job_error_text(struct sql_job *job) {
    const char *error = job->link.error, *number = strrchr(error, '(');
    if (job->link.error_number == 0 || number == NULL || number == error) return error;
    return arena_text(&job->arena, slice_of(error, (size_t)(number - 1 - error)));
}

/* ---- on the event loop ---- */

struct sql_job *sql_job_open(struct console *console) {
    struct sql_job *job = calloc(1, sizeof *job);
    if (job == NULL) die_no_memory("a request");
    job->console = console;
    job->deployment = console->deployment;
    atomic_init(&job->socket_copy, -1);
    heap_open(&job->heap);
    arena_open(&job->arena, &job->heap.source, 0);
    return job;
}

void sql_job_close(struct sql_job *job) {
    if (atomic_load(&job->socket_copy) >= 0) close(atomic_load(&job->socket_copy));
    arena_close(&job->arena);
    heap_close(&job->heap);
    explicit_bzero(&job->credentials, sizeof job->credentials);
    free(job);
}

static void job_done(struct worker_job *worker_job) {
    struct sql_job *job = CONTAINER_OF(worker_job, struct sql_job, worker_job);
    job->console->jobs.running[job->slot] = NULL;
    job->finish(job);
    sql_job_close(job);
}

/* SQL-JOB-3 */
static void job_cancel(struct sql_job *job) {
    atomic_store(&job->is_cancelled, true);
    if (atomic_load(&job->socket_copy) >= 0)
        (void)shutdown(atomic_load(&job->socket_copy), SHUT_RDWR);
}

static void job_on_interrupt(struct exchange *exchange) {
    struct sql_job *job = exchange->owner;
    job->exchange = NULL;
    job_cancel(job);
    if (job->login_id == 0 || atomic_load(&job->socket_copy) < 0) {
        exchange_fail(exchange, HTTP_UNAVAILABLE, 0, "No SQL daemon has answered in time.");
        return;
    }
    const char *text = arena_printf(&exchange->arena,
                                    "The statement was cancelled after %u s. If it changes rows, "
                                    "check whether it has committed.",
                                    job->timeout_s);
    exchange_fail(exchange, HTTP_GATEWAY_TIMEOUT, ERROR_QUERY_TIMEOUT, text);
}

/* Returns SQL_JOBS_MAX if the job must not start now (SQL-JOB-2). */
static uint32_t slot_for(const struct sql_jobs *jobs, const struct sql_job *job) {
    uint32_t slot = SQL_JOBS_MAX, of_login = 0, of_user = 0;
    for (uint32_t i = SQL_JOBS_MAX; i-- > 0;) {
        const struct sql_job *other = jobs->running[i];
        if (other == NULL) {
            slot = i;
            continue;
        }
        of_login += other->login_id == job->login_id;
        of_user +=
            other->login_id != 0 && strcmp(other->credentials.user, job->credentials.user) == 0;
    }
    const bool has_room = job->login_id == 0 ? of_login < ANONYMOUS_JOBS_MAX
                                             : of_login < LOGIN_JOBS_MAX && of_user < USER_JOBS_MAX;
    return has_room ? slot : SQL_JOBS_MAX;
}

bool sql_job_start(struct sql_job *job, struct exchange *exchange) {
    struct sql_jobs *jobs = &job->console->jobs;
    const uint32_t slot = job->slot = slot_for(jobs, job);
    if (slot == SQL_JOBS_MAX) {
        sql_job_close(job);
        if (exchange != NULL) exchange_fail_busy(exchange);
        return false;
    }
    job->exchange = exchange;
    if (exchange != NULL) {
        exchange->owner = job;
        exchange_wait(exchange, job->timeout_s * UINT64_C(1000000), job_on_interrupt);
    }
    if (jobs->workers[slot] == NULL) jobs->workers[slot] = worker_open(job->console->loop);
    jobs->running[slot] = job;
    job->worker_job = (struct worker_job){.run = job_run, .done = job_done};
    worker_submit(jobs->workers[slot], &job->worker_job);
    return true;
}

bool sql_jobs_have(const struct sql_jobs *jobs, uint64_t login_id, void (*run)(struct sql_job *)) {
    for (uint32_t i = 0; i < SQL_JOBS_MAX; i++)
        if (jobs->running[i] != NULL && jobs->running[i]->login_id == login_id &&
            jobs->running[i]->run == run)
            return true;
    return false;
}

void sql_jobs_cancel(struct sql_jobs *jobs, uint64_t login_id) {
    for (uint32_t i = 0; i < SQL_JOBS_MAX; i++)
        if (jobs->running[i] != NULL && jobs->running[i]->login_id == login_id)
            job_cancel(jobs->running[i]);
}

void sql_job_reply_failure(struct sql_job *job) {
    exchange_fail(job->exchange,
                  job->outcome == SQL_JOB_DENIED ? HTTP_UNAUTHORIZED : HTTP_UNAVAILABLE,
                  job->link.error_number, sql_job_error_text(job));
}
