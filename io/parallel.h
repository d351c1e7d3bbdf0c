/* io/parallel.h: runs blocking work on several threads that share one mutex.
 *
 * The commands of the `tessera` tool use it. The daemons do not, because they never block.
 */
#ifndef IO_PARALLEL_H
#define IO_PARALLEL_H

#include <stdint.h>

#define PARALLEL_THREADS_MAX 256

struct parallel;

struct parallel_work {
    uint32_t thread_count; /* 1 to PARALLEL_THREADS_MAX */
    /* Runs once on each thread, without the mutex. `index` counts the threads from 0. */
    void (*run)(struct parallel *parallel, void *context, uint32_t index);
    /* Runs on the caller's thread every tick_ms, without the mutex. It may be NULL. */
    void (*tick)(struct parallel *parallel, void *context);
    uint32_t tick_ms;
    void *context;
};
/* Returns when `run` has returned on all threads. */
void parallel_run(const struct parallel_work *work);

void parallel_lock(struct parallel *parallel);
void parallel_unlock(struct parallel *parallel);
/* Releases the mutex until parallel_wake is called, or spuriously. */
void parallel_wait(struct parallel *parallel);
/* Wakes all threads in parallel_wait. */
void parallel_wake(struct parallel *parallel);

#endif
