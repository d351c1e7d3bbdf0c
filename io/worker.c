/* worker.c: background threads that start jobs in the order of their submission.
 *
 * Jobs reach the threads through a queue under a mutex, and return to the event loop through a
 * mailbox. A submission needs no system call while all threads are busy. A further thread starts
 * when more jobs are queued than threads are idle.
 */
#include "io/worker.h"

#include <pthread.h>
#include <stdlib.h>

#include "io/file.h"
#include "io/liveness.h"

struct worker {
    struct mailbox finished;
    struct loop_watch watch;
    struct liveness_page *liveness_page;
    cpu_set_t processors[16]; /* The CPU affinity from before the event loop was pinned. */
    pthread_mutex_t mutex;    /* It guards the fields from `queue` to is_closing. */
    pthread_cond_t has_work;
    struct mail *queue, **queue_end;
    uint32_t queued_count, busy_count;
    atomic_bool is_closing;
    uint32_t thread_count, thread_count_max;
    pthread_t threads[];
};

/* Waits for a job. Returns NULL if the worker is closing and has none left. */
static struct worker_job *worker_take(struct worker *worker) {
    pthread_mutex_lock(&worker->mutex);
    while (worker->queue == NULL && !worker->is_closing)
        pthread_cond_wait(&worker->has_work, &worker->mutex);
    struct mail *mail = worker->queue;
    if (mail != NULL) {
        worker->queue = mail->next;
        worker->busy_count++;
        if (--worker->queued_count == 0) worker->queue_end = &worker->queue;
    }
    pthread_mutex_unlock(&worker->mutex);
    return mail == NULL ? NULL : CONTAINER_OF(mail, struct worker_job, mail);
}

/* The main function of a worker's thread. Shape fixed by pthread. */
static void *worker_main(void *argument) {
    struct worker *worker = argument;
    (void)sched_setaffinity(0, sizeof worker->processors, worker->processors);
    liveness_join(worker->liveness_page);
    for (struct worker_job *job; (job = worker_take(worker)) != NULL;) {
        job->run(job);
        pthread_mutex_lock(&worker->mutex);
        worker->busy_count--;
        pthread_mutex_unlock(&worker->mutex);
        mailbox_post(&worker->finished, &job->mail);
    }
    return NULL;
}

static void worker_report(struct worker *worker) {
    struct mail *mail = mailbox_take(&worker->finished);
    while (mail != NULL) {
        struct worker_job *job = CONTAINER_OF(mail, struct worker_job, mail);
        mail = mail->next;
        job->done(job);
    }
}

static void worker_on_finished(struct loop_watch *watch, enum loop_interest what) {
    (void)what;
    worker_report(CONTAINER_OF(watch, struct worker, watch));
}

struct worker *worker_open_pool(struct loop *loop, uint32_t thread_count_max,
                                struct liveness_page *liveness_page) {
    struct worker *worker = calloc(1, sizeof *worker + thread_count_max * sizeof(pthread_t));
    if (worker == NULL) die_no_memory("a worker");
    worker->thread_count_max = thread_count_max;
    worker->liveness_page = liveness_page;
    worker->queue_end = &worker->queue;
    (void)sched_getaffinity(0, sizeof worker->processors, worker->processors);
    pthread_mutex_init(&worker->mutex, NULL);
    pthread_cond_init(&worker->has_work, NULL);
    mailbox_open(&worker->finished);
    loop_doorbell_open(&worker->watch, loop, mailbox_fd(&worker->finished), worker_on_finished);
    return worker;
}

struct worker *worker_open(struct loop *loop) {
    return worker_open_pool(loop, 1, NULL);
}

void worker_close(struct worker *worker) {
    pthread_mutex_lock(&worker->mutex);
    worker->is_closing = true;
    pthread_mutex_unlock(&worker->mutex);
    pthread_cond_broadcast(&worker->has_work);
    for (uint32_t i = 0; i < worker->thread_count; i++) pthread_join(worker->threads[i], NULL);
    worker_report(worker);
    loop_watch_close(&worker->watch);
    mailbox_close(&worker->finished);
    pthread_cond_destroy(&worker->has_work);
    pthread_mutex_destroy(&worker->mutex);
    free(worker);
}

void worker_submit(struct worker *worker, struct worker_job *job) {
    CHECK(job->run != NULL && job->done != NULL);
    job->mail.next = NULL;
    pthread_mutex_lock(&worker->mutex);
    *worker->queue_end = &job->mail;
    worker->queue_end = &job->mail.next;
    const bool lacks_thread = ++worker->queued_count + worker->busy_count > worker->thread_count;
    pthread_mutex_unlock(&worker->mutex);
    pthread_cond_signal(&worker->has_work);
    if (!lacks_thread || worker->thread_count == worker->thread_count_max) return;
    if (pthread_create(&worker->threads[worker->thread_count], NULL, worker_main, worker) == 0)
        worker->thread_count++;
    if (worker->thread_count == 0) die_no_thread("background work");
}

bool worker_is_closing(struct worker *worker) { return worker->is_closing; }
