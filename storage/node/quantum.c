/* quantum.c: runs the job whose turn it is (storage/state/job.h), and tells the scheduler which
 * messages are the work of interactive clients. */
#include "storage/node/store_private.h"
#include "storage/txn/follower_read.h"
#include "storage/txn/participant.h"

#define PREFAULT_BYTES (2 * MIB)

static bool message_is_for_rows(const struct message *message) {
    const uint8_t kind = message->header.kind;
    return kind == MESSAGE_READ || kind == MESSAGE_WRITE || kind == MESSAGE_CHANGE;
}

void quantum_note_message(struct store *store, const struct message *message) {
    struct store_common *common = &store->common;
    const uint8_t scheduling = message->header.scheduling;
    if ((message->header.kind == MESSAGE_APPEND || message->header.kind == MESSAGE_IMPORT) &&
        scheduling != CONTENTION_NONE)
        scheduler_note_peer_clients(&common->scheduler);
    if (!message_is_for_rows(message)) return;
    common->client_rows_us = common->now_us;
    if (request_header_is_interactive(&message->header)) scheduler_note_client(&common->scheduler);
    if (cpu_quotas_exist(&common->cpu_quotas)) cpu_quotas_note_work(&common->cpu_quotas, message);
}

/* Returns whether the request has spent its budget. */
static bool request_run(struct store *store, struct request *request, struct effects *out) {
    struct store_common *common = &store->common;
    const struct message *message = request->message;
    if (cpu_quotas_exist(&common->cpu_quotas) && message_is_for_rows(message)) {
        struct cpu_quota *quota = cpu_quotas_find(&common->cpu_quotas, message);
        if (!scheduler_admit(&common->scheduler, &request->job, quota)) return false;
        cpu_quotas_note_work(&common->cpu_quotas, message);
    }
    struct shard *shard = store_shard(store, message->header.shard);
    schedule_enter(store, shard);
    if (message->header.kind == MESSAGE_READ && (message->read.flags & READ_AT_BACKUP))
        follower_read_continue(shard, request, out);
    else
        participant_continue(shard, request, out);
    shard_settle(shard, out); /* A hand-over may have waited for the request. */
    return shard->participants->work_left == 0;
}

/* Returns whether the job has spent its budget. */
static bool job_run(struct store *store, struct scheduler_entry *job, struct effects *out) {
    if (job->kind >= JOB_READ)
        return request_run(store, CONTAINER_OF(job, struct request, job), out);
    if (job->kind == JOB_DEFRAGMENT) {
        defragment_on_deadline(store);
    } else {
        struct shard *shard = CONTAINER_OF(job - job->kind, struct shard, jobs[0]);
        schedule_enter(store, shard);
        store->common.step_rows = store->common.options.step_rows; /* No other shard runs. */
        shard_run_job(shard, job->kind, out);
    }
    return job->queue != NULL;
}

/* Long work can fill new memory quickly, and the fault of one huge page may outlast ten quanta. */
static void memory_announce_growth(struct store *store) {
    const struct memory *memory = &store->common.memory;
    const uint64_t top = (uint64_t)memory->page_top * MEMORY_PAGE_BYTES;
    const uint64_t end = (top / PREFAULT_BYTES + 2) * PREFAULT_BYTES;
    if (end == store->prefaulted_bytes || store->common.options.prefault_pages == NULL) return;
    /* A store that does not grow gets no further pages. */
    if (store->prefaulted_bytes != 0 && end <= memory_limit_bytes(memory))
        store->common.options.prefault_pages(memory->base + end - PREFAULT_BYTES, PREFAULT_BYTES);
    store->prefaulted_bytes = end;
}

void quantum_step(struct store *store, struct effects *out) {
    struct jobs *jobs = &store->common.jobs;
    struct scheduler_entry *job = scheduler_next(&store->common.scheduler);
    if (job == NULL) return;
    jobs->running = job;
    jobs->step = (struct measured_step){
        .is_open = true, .work_class = job->work_class, .flow = job->flow, .kind = job->kind};
    jobs->step.has_spent_budget = job_run(store, job, out);
    jobs->running = NULL;
    if (scheduler_is_contended(&store->common.scheduler)) memory_announce_growth(store);
}

struct scheduler *store_scheduler(struct store *store) {
    return &store->common.scheduler;
}

bool store_wants_step_time(const struct store *store, const struct event *event) {
    return event->kind == EVENT_QUANTUM || cpu_quotas_exist(&store->common.cpu_quotas);
}

void store_set_step_time(struct store *store, uint64_t step_ns) {
    struct store_common *common = &store->common;
    cpu_quotas_charge(&common->cpu_quotas, &common->scheduler, step_ns);
    if (common->jobs.step.is_open) job_charge_step(common, step_ns);
}
