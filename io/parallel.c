/* parallel.c: a group of threads with one mutex and two condition variables. */
#include "io/parallel.h"

#include <pthread.h>
#include <time.h>

#include "io/log.h"

struct parallel {
    const struct parallel_work *work;
    pthread_mutex_t mutex;
    pthread_cond_t woken, ended;
    uint32_t started_count, ended_count;
};

void parallel_lock(struct parallel *parallel) { pthread_mutex_lock(&parallel->mutex); }
void parallel_unlock(struct parallel *parallel) { pthread_mutex_unlock(&parallel->mutex); }
void parallel_wake(struct parallel *parallel) { pthread_cond_broadcast(&parallel->woken); }

void parallel_wait(struct parallel *parallel) {
    pthread_cond_wait(&parallel->woken, &parallel->mutex);
}

static void *thread_run(void *argument) {
    struct parallel *parallel = argument;
    parallel_lock(parallel);
    const uint32_t index = parallel->started_count++;
    parallel_unlock(parallel);
    parallel->work->run(parallel, parallel->work->context, index);
    parallel_lock(parallel);
    parallel->ended_count++;
    pthread_cond_signal(&parallel->ended);
    parallel_unlock(parallel);
    return NULL;
}

/* Waits for at most one tick, and returns whether all threads have ended. */
static bool threads_await(struct parallel *parallel) {
    const struct parallel_work *work = parallel->work;
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    const int64_t ns = until.tv_nsec + (int64_t)work->tick_ms * 1000000;
    until = (struct timespec){until.tv_sec + ns / 1000000000, ns % 1000000000};
    parallel_lock(parallel);
    int error = 0;
    while (error == 0 && parallel->ended_count < work->thread_count)
        error = pthread_cond_timedwait(&parallel->ended, &parallel->mutex, &until);
    const bool have_ended = parallel->ended_count == work->thread_count;
    parallel_unlock(parallel);
    return have_ended;
}

void parallel_run(const struct parallel_work *work) {
    CHECK(work->thread_count >= 1 && work->thread_count <= PARALLEL_THREADS_MAX);
    struct parallel parallel = {.work = work};
    pthread_t threads[PARALLEL_THREADS_MAX];
    pthread_condattr_t monotonic;
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_mutex_init(&parallel.mutex, NULL);
    pthread_cond_init(&parallel.woken, NULL);
    pthread_cond_init(&parallel.ended, &monotonic);
    pthread_condattr_destroy(&monotonic);
    const uint32_t count = work->thread_count;
    for (uint32_t i = 0; i < count; i++)
        if (pthread_create(&threads[i], NULL, thread_run, &parallel) != 0) die_no_thread("a job");
    while (work->tick != NULL && !threads_await(&parallel)) work->tick(&parallel, work->context);
    for (uint32_t i = 0; i < count; i++) pthread_join(threads[i], NULL);
    pthread_cond_destroy(&parallel.ended);
    pthread_cond_destroy(&parallel.woken);
    pthread_mutex_destroy(&parallel.mutex);
}
