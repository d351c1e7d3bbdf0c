/* server/driver/config_store_jobs.h: wire/step.h's store operations on a real store. */
#ifndef SERVER_DRIVER_CONFIG_STORE_JOBS_H
#define SERVER_DRIVER_CONFIG_STORE_JOBS_H

#include "io/io.h"
#include "wire/step.h"

struct config_store_jobs;

struct config_store_jobs_options {
    struct loop *loop;
    const char *path; /* of the SQLite database */
    /* Called for each done event; its bytes are valid during the call. */
    void (*done)(void *context, const struct config_store_done *done);
    void *context;
};

/* Statuses of config_store_open. */
MUST_USE enum status config_store_jobs_open(const struct config_store_jobs_options *options,
                                            struct config_store_jobs **ops_out);
void config_store_jobs_close(struct config_store_jobs *ops);
/* Copies what the operation names. */
void config_store_jobs_submit(struct config_store_jobs *ops, const struct config_store_op *op);

#endif
