/* server/driver/config_store_jobs.h: executes the controller's configuration store operations
 * (wire/step.h) on a store of io/config_store.h, which is SQLite or etcd. */
#ifndef SERVER_DRIVER_CONFIG_STORE_JOBS_H
#define SERVER_DRIVER_CONFIG_STORE_JOBS_H

#include "server/etcd/etcd_store.h"
#include "wire/configuration.h"
#include "wire/step.h"

struct config_store_jobs;

struct config_store_jobs_options {
    struct loop *loop;
    struct chunk_source *source;
    /* STORE_OWN is the SQLite database at this path, unless `etcd` is not NULL. */
    const char *path;
    const struct etcd_store_options *etcd;
    /* STORE_SHARED is the cluster's own etcd, whose members are kept beside `path`. It needs the
     * folder with the host's certificates, and is unavailable if that is NULL. */
    const char *certificates;
    uint16_t node;          /* The controller's number. */
    uint32_t timeout_scale; /* The factor for all failure timeouts (N7). 0 means 1. */
    /* Called when an operation has finished. The bytes of `done` are valid only during the call. */
    void (*done)(void *context, const struct config_store_done *done);
    void *context;
};

/* Opens the store. Returns the status of config_store_open. */
MUST_USE enum status config_store_jobs_open(const struct config_store_jobs_options *options,
                                            struct config_store_jobs **ops_out);
void config_store_jobs_close(struct config_store_jobs *ops);
/* Starts an operation. Its keys and values are copied. */
void config_store_jobs_submit(struct config_store_jobs *ops, const struct config_store_op *op);
/* Takes the members of the cluster's own etcd from a configuration. */
void config_store_jobs_learn(struct config_store_jobs *ops,
                             const struct cluster_configuration *configuration);
/* Returns a mask with bit N set unless the member of the cluster's own etcd beside controller N has
 * passed its last probe. Returns 0 if there is no such etcd. */
uint32_t config_store_jobs_failing_members(const struct config_store_jobs *ops);
/* Returns whether a controller of this host has seen the placement in the cluster's own etcd.
 * That is recorded in the folder `certificates`, which may be NULL, because the record must outlive
 * the loss of the controller's directory. */
bool config_store_jobs_has_moved(const char *certificates);
/* Adds "etcd" with the health of its members to a JSON object, if an etcd is in use. */
void config_store_jobs_describe(const struct config_store_jobs *ops, struct json_builder *json);

#endif
