/* io/worker.h: a thread for jobs that would block the event loop, such as password hashes and RSA.
 *
 * A job is any struct that embeds a struct worker_job. `run` is called on the worker's thread, and
 * may touch only the job. `done` is called on the loop's thread afterwards, and gets the ownership
 * of the job back.
 */
#ifndef IO_WORKER_H
#define IO_WORKER_H

#include "io/loop.h"
#include "io/mailbox.h"

struct worker;

struct worker_job {
    struct mail mail;
    void (*run)(struct worker_job *job);
    void (*done)(struct worker_job *job);
};

/* Creates a worker. Its thread starts with the first job. */
struct worker *worker_open(struct loop *loop);
/* Waits for all jobs, calls their done(), and frees the worker. */
void worker_close(struct worker *worker);
void worker_submit(struct worker *worker, struct worker_job *job);

#endif
