/* wait_list.c: the controller's list of the DDL requests that wait for other sessions.
 *
 * SHOW PROCESSLIST asks for the list (cluster/txn/lock_wait.c), and shows these requests as waiting
 * for a metadata lock. The controller builds the list on demand. The reply to a DDL request tells
 * how long it has waited in this way, for the slow log.
 */
#include "meta/core/context.h"
#include "meta/job/ddl_state.h"
#include "meta/job/job.h"
#include "wire/pack.h"

/* Every phase of a job needs a round trip to the shards or to the SQL daemons. Only a phase that
 * lasts longer than this counts as a wait for transactions or statements. */
#define PHASE_US 50000

/* Returns whether a shard has yet to answer a schema change that waits for open transactions. */
static bool run_awaits_transactions(const struct schema_run *run) {
    for (uint32_t i = 0; run->is_active && i < run->shard_count; i++) {
        uint32_t item = run->shards[i].item;
        if (item < run->item_count && run->items[item].change != SCHEMA_BACKFILL) return true;
    }
    return false;
}

static bool job_waits(struct controller *controller, struct running_job *running) {
    if (running->job.kind == 0 || running->request.request_id == 0) return false;
    if (running->is_fill_requested || controller->now_us < running->since_us + PHASE_US)
        return false;
    return run_awaits_transactions(&running->run) ||
           (running->job.phase == JOB_DRAIN && !job_is_drained(controller, running));
}

static void entry_append(struct buffer *list, const struct message_header *request) {
    pack_u16(list, request->from_node);
    pack_u64(list, request->request_id);
    buffer_append_byte(list, LISTED_WAIT_CHANGE);
}

void wait_list_answer(struct controller *controller, const struct message *message) {
    struct ddl_state *ddl_state = controller->ddl_state;
    struct buffer list = buffer_of(controller->out->arena);
    for (uint32_t slot = 0; slot < META_JOBS_MAX; slot++)
        if (job_waits(controller, &ddl_state->jobs[slot]))
            entry_append(&list, &ddl_state->jobs[slot].request);
    uint32_t left = message->lock_waits.count_max;
    LIST_EACH(link, &ddl_state->queue) {
        const struct pending_request *pending = CONTAINER_OF(link, struct pending_request, link);
        if (left == 0) break;
        if (pending->blocked_since_us == 0 || pending->is_decided) continue;
        entry_append(&list, &pending->message->header);
        left--;
    }
    effects_answer(controller->out, message, MESSAGE_LOCK_WAIT_LIST)->lock_wait_list =
        (struct lock_wait_list){.list = buffer_slice(&list)};
}

void wait_list_count_time(struct controller *controller, uint64_t now_us) {
    for (uint32_t slot = 0; slot < META_JOBS_MAX && now_us > controller->now_us; slot++) {
        struct running_job *running = &controller->ddl_state->jobs[slot];
        if (job_waits(controller, running)) running->blocked_us += now_us - controller->now_us;
    }
}

void wait_list_answer_job(struct controller *controller, struct running_job *running,
                          struct ddl_done done) {
    done.blocked_us = running->blocked_us;
    running->blocked_us = 0;
    ddl_answer(controller, &running->request, &done);
}
