/* participant_job.c: the requests that are long work, and therefore wait for quanta.
 *
 * A request is long if its header says so, or if it has yielded once. The pause of a read
 * for its link does not count, because other clients may have caused it (M2). A long request waits
 * as it would for a lock, so a rollback, an abort and a hand-over find it in the usual place.
 *
 *   (PARTICIPANT-JOB-1) While a short request waits for a lock or for the outcome of a
 *       transaction, the requests, the commit and the cleanup of that transaction go before other
 *       long work. They still run in quanta. This is priority inheritance, but it is not
 *       transitive. The class is derived from the waits before each step, so nothing has to end it.
 *   (PARTICIPANT-JOB-2) The replies say so, and the transaction's fiber then inherits the class
 *       too.
 */
#include "base/planted.h"
#include "storage/lsm/cursor.h"
#include "storage/txn/run.h"

/* The search for waiters covers this many of the oldest requests. */
#define SEARCHED_REQUESTS_MAX 256
/* No event announces the room for which a throttled request waits, so it polls. */
#define THROTTLE_US 2000

/* ---- inheritance ---- */

/* Returns the class of a transaction's long work (PARTICIPANT-JOB-1). `txn` may be NULL. */
static enum work_class txn_work_class(const struct shard *shard, const struct shard_txn *txn) {
    if (txn == NULL || txn->slot == WRITER_NONE || PLANTED(NO_INHERITANCE)) return WORK_LONG;
    LIST_EACH(link, &txn->waiters) {
        const struct request *request = CONTAINER_OF(link, struct request, link);
        if (!request_header_is_long(&request->message->header)) return WORK_SHORT;
    }
    if (lock_wait_count(shard->locks) == 0) return WORK_LONG;
    uint32_t count = 0;
    LIST_EACH(link, &shard->participants->requests.all) {
        const struct request *request = CONTAINER_OF(link, struct request, all_link);
        if (request->wait == REQUEST_LOCK && !request_header_is_long(&request->message->header) &&
            lock_waits_for(shard->locks, request->writer_slot, txn->slot))
            return WORK_SHORT;
        if (++count == SEARCHED_REQUESTS_MAX) break;
    }
    return WORK_LONG;
}

/* A read without locks does not enter its transaction, which may hold locks nevertheless. */
static enum work_class run_work_class(const struct run *run) {
    const struct read *read = &run->message->read;
    const struct shard_txn *txn = run->txn;
    if (txn == NULL && run->message->header.kind == MESSAGE_READ && read->txn_number != 0)
        txn = participant_find(run->shard, (struct writer_id){read->incarnation, read->txn_number});
    return txn_work_class(run->shard, txn);
}

void run_promote_holders(const struct run *run) {
    struct shard *shard = run->shard;
    struct scheduler *scheduler = &shard->store->scheduler;
    if (!scheduler_has_ready(scheduler)) return;
    uint32_t slots[LOCK_BLOCKERS_MAX];
    const uint32_t count = lock_awaited_holders(shard->locks, run->txn->slot, slots);
    for (uint32_t i = 0; i < count; i++) {
        const struct shard_txn *holder = shard->participants->by_slot[slots[i]];
        if (holder != NULL && holder->suspended != NULL && holder->suspended->job.queue != NULL)
            scheduler_set_class(scheduler, &holder->suspended->job, txn_work_class(shard, holder));
    }
}

void run_report_awaited(const struct run *run, struct message *answer) {
    const struct message_header *header = &run->message->header;
    if (request_header_is_long(header) && header->scheduling != SCHEDULING_LONG + FLOW_SYSTEM &&
        run_work_class(run) == WORK_SHORT)
        answer->header.scheduling = CONTENTION_AWAITED;
}

/* The transactions of a shard share the job, so one that finds it queued may only promote it. */
void txn_classify_job(struct shard *shard, const struct shard_txn *txn, enum job_kind kind) {
    struct scheduler_entry *job = &shard->jobs[kind];
    if (job->queue == NULL) job->flow = txn->flow;
    if (job->queue == NULL || job->work_class == WORK_LONG)
        job_set_class(shard, kind, txn_work_class(shard, txn));
}

/* ---- requests ---- */

static uint8_t flow_of(const struct message_header *header) {
    if (PLANTED(ONE_FLOW)) return FLOW_SYSTEM;
    return header->scheduling == SCHEDULING_INTERACTIVE
               ? FLOW_SYSTEM
               : (uint8_t)((header->scheduling - SCHEDULING_LONG) % FLOW_COUNT);
}

/* Blocks nearly always stay cached until the request's quantum. A request that has made no progress
 * for this long may be losing them, so it runs in the step in which they arrive (STATE-JOB-3). */
#define BLOCKS_PATIENCE_US 20000

static bool request_must_use_blocks(const struct store_common *store,
                                    const struct request *request) {
    if (request == NULL || !store->jobs.has_blocks) return false;
    return !scheduler_is_contended(&store->scheduler) || !lsm_may_prefetch(store->lsm) ||
           store->now_us >= request->disk_since_us + BLOCKS_PATIENCE_US;
}

static enum job_kind job_kind_of(const struct message *message) {
    switch (message->header.kind) {
    case MESSAGE_READ: return message->read.lock_mode == LOCK_NONE ? JOB_READ : JOB_LOCKING_READ;
    case MESSAGE_WRITE: return JOB_WRITE;
    case MESSAGE_CHANGE: return JOB_CHANGE;
    default: return JOB_UNDO;
    }
}

static bool request_is_long(const struct request *request) {
    return request->has_yielded || request_header_is_long(&request->message->header);
}

bool run_take_budget(struct run *run) {
    struct store_common *store = run->shard->store;
    const struct request *request = run->request;
    const bool has_quantum = request != NULL && store->jobs.running == &request->job;
    if (request != NULL && !request_is_long(request)) {
        if (has_quantum) run->shard->participants->work_left = store->options.step_rows;
        return true;
    }
    if (run->txn != NULL) run->txn->flow = flow_of(&run->message->header);
    lsm_set_class(store->lsm, has_quantum ? request->job.work_class : WORK_LONG);
    if (!has_quantum && !request_must_use_blocks(store, request))
        return !scheduler_is_contended(&store->scheduler) &&
               !scheduler_has_ready(&store->scheduler);
    const enum job_kind kind = job_kind_of(run->message);
    uint32_t rows = store->options.step_rows;
    /* A read of the newest versions must be one step (T8). */
    if (kind != JOB_READ || run->message->read.snapshot != 0)
        rows = job_quantum_rows(store, kind, rows);
    if (PLANTED(WHOLE_STEPS) && kind == JOB_CHANGE) rows = store->options.step_rows;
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
    /* The request's own step is no wait. Without clients, it mostly follows its own statement. */
    const uint64_t own_us = store->jobs.running == &request->job ? store->scheduler.quantum_us : 0;
    wait_clock_switch(&request->waits, LISTED_WAIT_NONE, store->now_us);
    if (scheduler_is_contended(&store->scheduler))
        wait_clock_switch(&request->waits, LISTED_WAIT_CPU, store->now_us + own_us);
    request->has_yielded |= !run->is_throttled || header->kind != MESSAGE_READ;
    const enum work_class work_class = request_is_long(request) ? run_work_class(run) : WORK_SHORT;
    request->job = (struct scheduler_entry){.work_class = (uint8_t)work_class,
                                            .flow = flow_of(header),
                                            .kind = (uint8_t)job_kind_of(request->message)};
    if (run->is_throttled && request->throttled_us == 0) request->throttled_us = store->now_us;
    if (run->is_throttled)
        scheduler_hold(&store->scheduler, &request->job, store->now_us + THROTTLE_US);
    else if (request->progress != NULL && store->options.long_read_pause_us != 0)
        scheduler_hold(&store->scheduler, &request->job,
                       store->now_us + store->options.long_read_pause_us);
    else
        scheduler_push(&store->scheduler, &request->job);
}

void requests_withdraw_read(struct request_queue *requests, const struct message_header *header) {
    LIST_EACH(link, &requests->all) {
        struct request *request = CONTAINER_OF(link, struct request, all_link);
        if (request->wait != REQUEST_NEXT_STEP && request->wait != REQUEST_DISK) continue;
        const struct message *read = request->message;
        if (read->header.request_id != header->request_id ||
            read->header.from_incarnation != header->from_incarnation)
            continue;
        if (job_kind_of(read) == JOB_READ) request_give(requests, request);
        break;
    }
}

struct run_end run_withdraw_read(struct run *run) {
    requests_withdraw_read(&run->shard->participants->requests, &run->message->header);
    participant_answer_done(run, (struct writer_id){0}, STATUS_CANCELLED, 0);
    return run_done();
}
