/* io/worker.h: threads for jobs that would block the event loop, such as RSA and compactions.
 *
 * A job is any struct that embeds a struct worker_job. `run` is called on the worker's thread, and
 * may touch only the job. `done` is called on the loop's thread afterwards, and gets the ownership
 * of the job back.
 */
#ifndef IO_WORKER_H
#define IO_WORKER_H

#include "io/loop.h"
#include "io/mailbox.h"

struct liveness_page;
struct worker;

struct worker_job {
    struct mail mail;
    void (*run)(struct worker_job *job);
    void (*done)(struct worker_job *job);
};

/* Creates a worker. Its thread starts with the first job. */
struct worker *worker_open(struct loop *loop);
/* Creates a worker whose threads start on demand, and join `liveness_page` unless that is NULL.
 * They get the CPU affinity that the caller has now, even if the caller is pinned later. */
struct worker *worker_open_pool(struct loop *loop, uint32_t thread_count_max,
                                struct liveness_page *liveness_page);
/* Waits for all jobs, calls their done(), and frees the worker. */
void worker_close(struct worker *worker);
void worker_submit(struct worker *worker, struct worker_job *job);
/* Returns whether worker_close is waiting, so that a long job can end early. */
bool worker_is_closing(struct worker *worker);

#endif
