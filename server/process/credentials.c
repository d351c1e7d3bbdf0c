/* credentials.c: stores a new secret and CA, and puts them to use in a running daemon.
 *
 * A thread writes the files, so that a slow disk does not stall the event loop. The daemon uses the
 * credentials only afterwards, so a restart never takes it back to earlier ones.
 */
#include "server/process/credentials.h"

#include <stdlib.h>

#include "io/certificate.h"
#include "io/file.h"
#include "io/worker.h"
#include "server/process/secret.h"

/* The last command. It lasts until the daemon exits. */
struct credentials_job {
    struct worker_job job;
    struct worker *worker;
    struct daemon *daemon;
    uint64_t id;
    struct slice secret, authority; /* From malloc. */
    bool is_running;
    enum status status;
};

enum status credentials_store(const char *secret_path, const char *certificates,
                              struct slice secret, struct slice authority) {
    if (secret.size == 0 || secret.size >= SECRET_FILE_BYTES_MAX) return STATUS_INVALID;
    if (authority.size > 0 && certificates == NULL) return STATUS_INVALID;
    const enum status status =
        authority.size == 0 ? STATUS_OK : certificate_authority_replace(certificates, authority);
    return status == STATUS_OK ? file_write(secret_path, secret) : status;
}

static void text_replace(struct slice *text_io, struct slice text) {
    if (text_io->size > 0) secret_free(*text_io);
    *text_io = SLICE_EMPTY;
    if (text.size == 0) return;
    void *copy = malloc(text.size);
    if (copy == NULL) die_no_memory("the credentials");
    *text_io = slice_of(memcpy(copy, text.data, text.size), text.size);
}

static void job_run(struct worker_job *worker_job) {
    struct credentials_job *job = CONTAINER_OF(worker_job, struct credentials_job, job);
    const struct daemon_options *options = &job->daemon->options;
    job->status =
        credentials_store(options->secret_file, options->certificates, job->secret, job->authority);
}

static void job_done(struct worker_job *worker_job) {
    struct credentials_job *job = CONTAINER_OF(worker_job, struct credentials_job, job);
    struct daemon *daemon = job->daemon;
    job->is_running = false;
    if (job->status != STATUS_OK) {
        log_error("cannot store new credentials: %s", certificate_status_text(job->status));
        return;
    }
    log_info("the accepted secrets%s have changed", job->authority.size > 0 ? " and the CA" : "");
    peers_set_credentials(driver_peers(daemon->driver), job->secret);
    if (daemon->join_access.secret.size == 0) return;
    text_replace(&daemon->join_access.secret, job->secret);
    if (job->authority.size > 0) text_replace(&daemon->join_access.authority, job->authority);
    daemon->set_join_access(daemon->controller, &daemon->join_access);
}

enum status credentials_obey(struct daemon *daemon, const struct admin *command) {
    if (daemon->options.secret_file == NULL || command->number == 0) return STATUS_INVALID;
    struct credentials_job *job = daemon->credentials_job;
    if (job == NULL) {
        job = daemon->credentials_job = calloc(1, sizeof *job);
        if (job == NULL) die_no_memory("the credentials");
        job->daemon = daemon;
        job->worker = worker_open(daemon->loop);
    }
    if (job->is_running) return STATUS_BUSY;
    if (job->id == command->number)
        return peers_are_reloading(driver_peers(daemon->driver)) ? STATUS_BUSY : job->status;
    job->id = command->number;
    text_replace(&job->secret, command->payload);
    text_replace(&job->authority, command->name);
    job->job = (struct worker_job){.run = job_run, .done = job_done};
    job->is_running = true;
    worker_submit(job->worker, &job->job);
    return STATUS_BUSY;
}
