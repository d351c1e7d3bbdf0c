/* config_store_jobs.c: turns a configuration store operation into a job for the store.
 *
 * Each job has its own copy of the keys and values. Such operations are rare, so jobs are allocated
 * with malloc and not pooled.
 */
#include "server/driver/config_store_jobs.h"

#include <stdlib.h>

#include "base/list.h"

struct config_store_jobs {
    struct config_store_jobs_options options;
    struct config_store *store;
    struct etcd_gateway *gateway; /* That of the store in etcd, or NULL if there is none. */
    struct list jobs;             /* The jobs in progress (struct store_job). */
};

struct store_job {
    struct config_job job;
    struct list_link link;
    struct config_store_jobs *ops;
    uint64_t tag;
    enum config_store_op_kind kind;
    uint8_t *bytes; /* The copies of the keys and values. */
};

static void store_job_free(struct store_job *job) {
    list_remove(&job->link);
    free(job->job.pairs);
    free(job->bytes);
    free(job);
}

static void config_store_jobs_on_done(struct config_job *config_job,
                                      const struct config_pair *pairs, uint32_t pair_count) {
    struct store_job *job = CONTAINER_OF(config_job, struct store_job, job);
    struct config_store_pair *found = calloc(pair_count + 1, sizeof *found);
    if (found == NULL) die_no_memory("the configuration store's answer");
    for (uint32_t i = 0; i < pair_count; i++)
        found[i] = (struct config_store_pair){pairs[i].key, pairs[i].value, pairs[i].revision};
    struct config_store_done done = {.tag = job->tag,
                                     .kind = job->kind,
                                     .status = config_job->status,
                                     .revision = config_job->revision,
                                     .pairs = found,
                                     .pair_count = pair_count};
    struct config_store_jobs *ops = job->ops;
    store_job_free(job);
    ops->options.done(ops->options.context, &done);
    free(found);
}

enum status config_store_jobs_open(const struct config_store_jobs_options *options,
                                   struct config_store_jobs **ops_out) {
    struct config_store_jobs *ops = calloc(1, sizeof *ops);
    if (ops == NULL) die_no_memory("the configuration store");
    ops->options = *options;
    list_open(&ops->jobs);
    enum status status = STATUS_OK;
    if (options->etcd != NULL) {
        ops->store = etcd_store_open(options->etcd);
        ops->gateway = etcd_store_gateway(ops->store);
    } else {
        status = config_store_open(options->loop, options->path, &ops->store);
    }
    if (status == STATUS_OK)
        *ops_out = ops;
    else
        free(ops);
    return status;
}

void config_store_jobs_close(struct config_store_jobs *ops) {
    config_store_close(ops->store);
    LIST_EACH(link, &ops->jobs) store_job_free(CONTAINER_OF(link, struct store_job, link));
    free(ops);
}

void config_store_jobs_describe(const struct config_store_jobs *ops, struct json_builder *json) {
    if (ops->gateway == NULL) return;
    struct json_builder etcd = json_build_object(json->arena);
    etcd_gateway_describe(ops->gateway, &etcd);
    json_add(json, "etcd", &etcd.value);
}

static size_t config_store_op_bytes(const struct config_store_op *op) {
    size_t size = op->prefix.size;
    for (uint32_t i = 0; i < op->pair_count; i++)
        size += op->pairs[i].key.size + op->pairs[i].value.size;
    return size;
}

static struct slice bytes_put(uint8_t **at, struct slice bytes) {
    struct slice copy = slice_of(*at, bytes.size);
    if (bytes.size > 0) memcpy(*at, bytes.data, bytes.size);
    *at += bytes.size;
    return copy;
}

static enum config_job_kind job_kind_of(enum config_store_op_kind kind) {
    switch (kind) {
    case STORE_READ: return CONFIG_READ;
    case STORE_CHANGE: return CONFIG_CHANGE;
    }
    UNREACHABLE();
}

void config_store_jobs_submit(struct config_store_jobs *ops, const struct config_store_op *op) {
    struct store_job *job = calloc(1, sizeof *job);
    if (job == NULL) die_no_memory("a store operation");
    job->bytes = malloc(config_store_op_bytes(op) + 1);
    job->job.pairs = calloc(op->pair_count + 1, sizeof *job->job.pairs);
    if (job->bytes == NULL || job->job.pairs == NULL) die_no_memory("a store operation");
    uint8_t *at = job->bytes;
    job->ops = ops;
    job->tag = op->tag;
    job->kind = op->kind;
    job->job.kind = job_kind_of(op->kind);
    job->job.done = config_store_jobs_on_done;
    job->job.prefix = bytes_put(&at, op->prefix);
    job->job.pair_count = op->pair_count;
    for (uint32_t i = 0; i < op->pair_count; i++) {
        job->job.pairs[i].key = bytes_put(&at, op->pairs[i].key);
        job->job.pairs[i].value = bytes_put(&at, op->pairs[i].value);
        job->job.pairs[i].revision = op->pairs[i].revision;
    }
    list_push_last(&ops->jobs, &job->link);
    config_store_submit(ops->store, &job->job);
}
