/* side.c: runs a statement's long computation on a background thread while its fiber waits.
 *
 * Some work cannot yield to other clients, and would block the event loop. The fiber copies the
 * input into a request, the thread runs it, and the fiber copies the result back. An abandoned
 * request is skipped if it has not started, and its result is dropped otherwise. Logins have a
 * different thread, so that they never wait for statements.
 *
 *   (SIDE-1) A request owns all memory that the thread touches, so KILL does not have to wait for
 *       it.
 */
#include "server/front/side.h"

#include <stdlib.h>
#include <string.h>

#include "io/log.h"
#include "io/worker.h"

struct side {
    struct side_thread thread;
    struct worker *worker;
    struct list awaited; /* The requests for which a fiber is waiting. */
};

struct side_request {
    struct worker_job job;
    struct list_link link;
    struct side_work work; /* Its `bytes` point to this request's own copy. */
    struct waiter *waiter;
    atomic_bool is_abandoned;
    bool has_run, is_done;
    max_align_t bytes[];
};

static void request_run(struct worker_job *job) {
    struct side_request *request = CONTAINER_OF(job, struct side_request, job);
    request->has_run = !atomic_load(&request->is_abandoned);
    if (request->has_run) request->work.run(request->bytes);
}

static void request_drop(struct side_request *request) {
    if (request->has_run) request->work.drop(request->bytes);
    free(request);
}

static void request_on_done(struct worker_job *job) {
    struct side_request *request = CONTAINER_OF(job, struct side_request, job);
    request->is_done = true;
    if (atomic_load(&request->is_abandoned))
        request_drop(request);
    else
        waiter_wake(request->waiter);
}

static void request_abandon(struct side_request *request) {
    list_remove(&request->link);
    atomic_store(&request->is_abandoned, true);
    if (request->is_done) request_drop(request);
}

/* Creates a request for the background thread. It has its own copy of the work's bytes, so that a
 * killed statement need not wait for the thread (SIDE-1). */
static struct side_request *request_open(struct waiter *waiter, const struct side_work *work) {
    struct side_request *request = calloc(1, sizeof *request + work->size);
    if (request == NULL) die_no_memory("background work");
    request->job = (struct worker_job){.run = request_run, .done = request_on_done};
    request->work = *work;
    request->work.bytes = memcpy(request->bytes, work->bytes, work->size);
    request->waiter = waiter;
    return request;
}

static enum wait_result side_await(struct side_thread *thread, struct waiter *waiter,
                                   const struct side_work *work) {
    struct side *side = CONTAINER_OF(thread, struct side, thread);
    struct side_request *request = request_open(waiter, work);
    list_push_last(&side->awaited, &request->link);
    worker_submit(side->worker, &request->job);
    while (!request->is_done) {
        if (waiter_wait(waiter, WAIT_WORKER) == WAIT_WOKEN) continue;
        request_abandon(request);
        return WAIT_CANCELLED;
    }
    memcpy(work->bytes, request->bytes, work->size);
    list_remove(&request->link);
    free(request);
    return WAIT_WOKEN;
}

struct side_thread *side_open(struct loop *loop) {
    struct side *side = calloc(1, sizeof *side);
    if (side == NULL) die_no_memory("the background thread");
    side->thread.await = side_await;
    side->worker = worker_open(loop);
    list_open(&side->awaited);
    return &side->thread;
}

void side_close(struct side_thread *thread) {
    struct side *side = CONTAINER_OF(thread, struct side, thread);
    LIST_EACH(link, &side->awaited)
    request_abandon(CONTAINER_OF(link, struct side_request, link));
    worker_close(side->worker);
    free(side);
}
