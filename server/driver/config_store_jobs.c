/* config_store_jobs.c: turns a configuration store operation into a job for the store.
 *
 * Each job has its own copy of the keys and values. Such operations are rare, so jobs are allocated
 * with malloc and not pooled. A thread writes the files about etcd, because they are synced (N7).
 */
#include "server/driver/config_store_jobs.h"

#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/list.h"
#include "io/certificate.h"
#include "io/config_store.h"
#include "io/file.h"
#include "io/worker.h"
#include "server/etcd/etcd_members.h"

#define SHARED_PREFIX "/tessera/"
#define MOVED_FILE    "placement-in-etcd"

struct config_store_jobs {
    struct config_store_jobs_options options;
    struct arena paths_arena;
    struct config_store *own, *shared;
    const char *directory;
    struct etcd_members members;
    bool are_members_unwritten; /* A file of the members is missing or out of date. */
    bool is_move_recorded;      /* MOVED_FILE exists, or is being written. */
    bool has_logged_failure;
    struct worker *writer;
    struct worker_job move_job;
    enum status move_status;
    struct list jobs; /* The jobs in progress (struct store_job). */
};

struct store_job {
    struct config_job job;
    struct list_link link;
    struct config_store_jobs *ops;
    uint64_t tag;
    enum config_store_op_kind kind;
    enum config_store_place place;
    uint8_t *bytes; /* The copies of the keys and values. */
};

/* One job is queued for each change of the voting hosts, which the controller must commit first. */
struct members_job {
    struct worker_job job;
    struct config_store_jobs *ops;
    struct etcd_members members;
    struct etcd_keys keys;
    enum status status;
};

static void store_job_free(struct store_job *job) {
    list_remove(&job->link);
    free(job->job.pairs);
    free(job->bytes);
    free(job);
}

bool config_store_jobs_has_moved(const char *certificates) {
    char path[PATH_MAX];
    if (certificates == NULL) return false;
    snprintf(path, sizeof path, "%s/" MOVED_FILE, certificates);
    return file_exists(path);
}

static void move_write(struct worker_job *job) {
    struct config_store_jobs *ops = CONTAINER_OF(job, struct config_store_jobs, move_job);
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/" MOVED_FILE, ops->options.certificates);
    ops->move_status = file_exists(path) ? STATUS_OK : file_write(path, SLICE_LITERAL("\n"));
}

/* After a failure, the next operation on the shared store tries again. */
static void move_on_written(struct worker_job *job) {
    struct config_store_jobs *ops = CONTAINER_OF(job, struct config_store_jobs, move_job);
    ops->is_move_recorded = ops->move_status == STATUS_OK;
}

static void move_record(struct config_store_jobs *ops) {
    if (ops->is_move_recorded || ops->options.certificates == NULL) return;
    ops->is_move_recorded = true;
    ops->move_job = (struct worker_job){.run = move_write, .done = move_on_written};
    worker_submit(ops->writer, &ops->move_job);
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
    bool has_placement = job->kind == STORE_CHANGE || (pair_count > 0 && ops->members.is_in_use);
    if (job->place == STORE_SHARED && done.status == STATUS_OK && has_placement) move_record(ops);
    store_job_free(job);
    ops->options.done(ops->options.context, &done);
    free(found);
}

/* ---- the cluster's own etcd ---- */

static bool shared_is_possible(const struct config_store_jobs *ops) {
    return ops->options.certificates != NULL && ops->options.etcd == NULL;
}

static void shared_use_members(struct config_store_jobs *ops) {
    char urls[ETCD_URLS_BYTES_MAX] = "";
    if (etcd_members_are_needed(&ops->members))
        etcd_members_urls(&ops->members, ops->options.node, urls);
    etcd_gateway_set_urls(etcd_store_gateway(ops->shared), urls);
}

static void shared_open(struct config_store_jobs *ops) {
    const struct config_store_jobs_options *options = &ops->options;
    struct etcd_store_options store = {.gateway = {.loop = options->loop,
                                                   .source = options->source,
                                                   .urls = "",
                                                   .timeout_scale = options->timeout_scale},
                                       .prefix = SHARED_PREFIX};
    ops->directory = dirname(arena_text(&ops->paths_arena, slice_of_text(options->path)));
    if (shared_is_possible(ops))
        store.gateway.credentials =
            etcd_members_credentials(ops->directory, options->certificates, &ops->paths_arena);
    ops->shared = etcd_store_open(&store);
    if (!shared_is_possible(ops)) return;
    if (etcd_members_read(ops->directory, &ops->members) != STATUS_OK)
        log_warning("cannot read %s/" ETCD_MEMBERS_FILE ", so this controller finds etcd only "
                    "after it has heard from another one",
                    ops->directory);
    ops->are_members_unwritten = etcd_members_are_needed(&ops->members) &&
                                 (!file_exists(store.gateway.credentials.ca_file) ||
                                  !file_exists(store.gateway.credentials.cert_file));
    shared_use_members(ops);
}

static void members_write(struct worker_job *worker_job) {
    struct members_job *job = CONTAINER_OF(worker_job, struct members_job, job);
    const char *directory = job->ops->directory;
    if (etcd_members_are_needed(&job->members))
        job->status = etcd_members_pin(directory, job->ops->options.certificates, &job->keys);
    if (job->status == STATUS_OK) job->status = etcd_members_write(directory, &job->members);
}

/* The client turns to the new members only now, because it needs their keys from the files. */
static void members_on_written(struct worker_job *worker_job) {
    struct members_job *job = CONTAINER_OF(worker_job, struct members_job, job);
    struct config_store_jobs *ops = job->ops;
    if (job->status != STATUS_OK && !ops->has_logged_failure)
        log_error("cannot write the files for etcd to %s: %s", ops->directory,
                  certificate_status_text(job->status));
    ops->are_members_unwritten = ops->has_logged_failure = job->status != STATUS_OK;
    shared_use_members(ops);
    free(job);
}

void config_store_jobs_learn(struct config_store_jobs *ops,
                             const struct cluster_configuration *configuration) {
    if (!shared_is_possible(ops) || configuration->revision < ops->members.revision) return;
    if (!etcd_members_learn(&ops->members, configuration) && !ops->are_members_unwritten) return;
    struct members_job *job = malloc(sizeof *job);
    if (job == NULL) die_no_memory("the members of etcd");
    *job = (struct members_job){.job = {.run = members_write, .done = members_on_written},
                                .ops = ops,
                                .members = ops->members,
                                .keys = etcd_members_keys(configuration)};
    ops->are_members_unwritten = false;
    worker_submit(ops->writer, &job->job);
}

uint32_t config_store_jobs_failing_members(const struct config_store_jobs *ops) {
    char url[ETCD_URL_BYTES_MAX];
    uint32_t mask = 0;
    if (!etcd_members_are_needed(&ops->members)) return 0;
    for (uint32_t i = 0; i < ETCD_MEMBER_COUNT; i++) {
        etcd_member_url(&ops->members.members[i], HOST_PORT_ETCD_CLIENT, url);
        if (!etcd_gateway_is_healthy(etcd_store_gateway(ops->shared), url))
            mask |= 1U << (NODE_META_FIRST + i);
    }
    return mask;
}

/* ---- both stores ---- */

enum status config_store_jobs_open(const struct config_store_jobs_options *options,
                                   struct config_store_jobs **ops_out) {
    struct config_store *own = NULL;
    if (options->etcd != NULL) own = etcd_store_open(options->etcd);
    enum status status =
        own != NULL ? STATUS_OK : config_store_open(options->loop, options->path, &own);
    if (status != STATUS_OK) return status;
    struct config_store_jobs *ops = calloc(1, sizeof *ops);
    if (ops == NULL) die_no_memory("the configuration store");
    ops->options = *options;
    ops->own = own;
    ops->writer = worker_open(options->loop);
    list_open(&ops->jobs);
    arena_open(&ops->paths_arena, options->source, 0);
    shared_open(ops);
    *ops_out = ops;
    return STATUS_OK;
}

void config_store_jobs_close(struct config_store_jobs *ops) {
    worker_close(ops->writer);
    config_store_close(ops->own);
    config_store_close(ops->shared);
    LIST_EACH(link, &ops->jobs) store_job_free(CONTAINER_OF(link, struct store_job, link));
    arena_close(&ops->paths_arena);
    free(ops);
}

void config_store_jobs_describe(const struct config_store_jobs *ops, struct json_builder *json) {
    bool is_external = ops->options.etcd != NULL;
    if (!is_external && !etcd_members_are_needed(&ops->members)) return;
    struct json_builder etcd = json_build_object(json->arena);
    json_add_bool(&etcd, "has_placement", is_external || ops->members.is_in_use);
    etcd_gateway_describe(etcd_store_gateway(is_external ? ops->own : ops->shared), &etcd);
    json_add(json, "etcd", &etcd.value);
}

static size_t config_store_op_bytes(const struct config_store_op *op) {
    size_t size = op->prefix.size;
    for (uint32_t i = 0; i < op->pair_count; i++)
        size += op->pairs[i].key.size + op->pairs[i].value.size;
    return size;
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
    job->place = op->store;
    job->job.kind = job_kind_of(op->kind);
    job->job.done = config_store_jobs_on_done;
    job->job.prefix = slice_copy_to(&at, op->prefix);
    job->job.pair_count = op->pair_count;
    for (uint32_t i = 0; i < op->pair_count; i++) {
        job->job.pairs[i].key = slice_copy_to(&at, op->pairs[i].key);
        job->job.pairs[i].value = slice_copy_to(&at, op->pairs[i].value);
        job->job.pairs[i].revision = op->pairs[i].revision;
    }
    list_push_last(&ops->jobs, &job->link);
    config_store_submit(op->store == STORE_SHARED ? ops->shared : ops->own, &job->job);
}
