/* participant_job.c: the requests that are long work, and therefore wait for quanta.
 *
 * A request is long if its header says so, or if it has yielded once. It waits as it would for a
 * lock, so a rollback, an abort and a hand-over find it in the usual place.
 */
#include "storage/txn/run.h"

static enum job_kind job_kind_of(const struct message *message) {
    switch (message->header.kind) {
    case MESSAGE_READ: return message->read.lock_mode == LOCK_NONE ? JOB_READ : JOB_LOCKING_READ;
    case MESSAGE_WRITE: return JOB_WRITE;
    case MESSAGE_CHANGE: return JOB_CHANGE;
    default: return JOB_UNDO;
    }
}

bool run_take_budget(struct run *run) {
    struct store_common *store = run->shard->store;
    const struct request *request = run->request;
    const bool has_quantum = request != NULL && store->jobs.running == &request->job;
    const bool has_blocks = request != NULL && store->jobs.has_blocks; /* JOB-3 */
    if (!has_quantum && !has_blocks)
        return !scheduler_is_contended(&store->scheduler) &&
               !scheduler_has_ready(&store->scheduler);
    const enum job_kind kind = job_kind_of(run->message);
    uint32_t rows = store->options.step_rows;
    /* A read of the newest versions must be one step (T8). */
    if (kind != JOB_READ || run->message->read.snapshot != 0)
        rows = job_quantum_rows(store, kind, rows);
    if (has_quantum) store->jobs.step.rows = rows;
    if (rows < store->options.step_rows) run->job_rows = rows;
    uint32_t *left = &run->shard->participants->work_left;
    *left = has_quantum ? rows : MIN(*left, rows);
    return true;
}

void run_enqueue(const struct run *run, struct request *request) {
    struct store_common *store = run->shard->store;
    const struct message_header *header = &request->message->header;
    request->wait = REQUEST_NEXT_STEP;
    request->job = (struct scheduler_entry){
        .work_class = WORK_LONG,
        .flow = request_header_is_long(header) ? header->scheduling - SCHEDULING_LONG : FLOW_SYSTEM,
        .kind = job_kind_of(request->message)};
    if (request->progress != NULL && store->options.long_read_pause_us != 0)
        scheduler_hold(&store->scheduler, &request->job,
                       store->now_us + store->options.long_read_pause_us);
    else
        scheduler_push(&store->scheduler, &request->job);
}
