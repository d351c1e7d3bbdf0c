/* server/front/task.h: a single-threaded scheduler for pooled fibers.
 *
 * A task is one run of a function on a fiber from the pool. The caller owns a waiter (base/wait.h),
 * with which it runs one task at a time. Between two tasks the waiter is parked, which means that
 * it has no fiber. Waking a parked waiter calls on_parked_wake.
 */
#ifndef SERVER_FRONT_TASK_H
#define SERVER_FRONT_TASK_H

#include "base/deadline.h"
#include "base/list.h"
#include "base/wait.h"
#include "io/memory.h"

/* Whether new work is expected to be one statement, or to begin a transaction of several. */
enum arrival_kind { ARRIVAL_STATEMENT, ARRIVAL_TRANSACTION, ARRIVAL_KIND_COUNT };

struct tasks {
    struct chunk_source *source;
    struct stack_pool stacks;
    struct deadline_heap deadlines;
    struct list idle; /* The pool of unused tasks, which keep their stacks. */
    /* A placeholder that never runs. A waiter points to it while it has no task, and is then called
     * parked. */
    struct fiber parked;
    uint32_t idle_count, running_count;
    struct waiter *current; /* The waiter of the fiber that runs now, or NULL. */
    /* Called when a waiter without a running task (a parked waiter) is woken, usually by a
     * cancellation. */
    void (*on_parked_wake)(struct waiter *waiter);
    /* Called each time that a task has suspended or returned. The owner must set it. */
    void (*on_step_end)(struct tasks *tasks, const struct waiter *waiter);
    /* Returns the CPU quota that a task uses, or NULL. The owner sets it before tasks run, to NULL
     * if no task has a quota. */
    struct cpu_quota *(*quota_of)(struct tasks *tasks, const struct waiter *waiter);
    struct wait_queue queue;
    /* The new work that waits for admission (TASK-4). The count may include cancelled tasks. */
    uint32_t arrival_count;
    struct run_queue arrivals[FLOW_COUNT][ARRIVAL_KIND_COUNT];
};

struct task {
    struct fiber fiber;
    struct tasks *tasks;
    struct list_link link;
    struct waiter *waiter;
    struct deadline deadline;
    struct arena arena; /* Reset when the task ends. */
    void *stack;
    void (*run)(struct task *task, void *argument);
    void (*finished)(void *argument);
    void *argument;
};

struct task_entry {
    void (*run)(struct task *task, void *argument); /* Runs on the fiber. */
    /* Runs after `run` has returned, on the thread's own stack. */
    void (*finished)(void *argument);
    void *argument;
};

void tasks_open(struct tasks *tasks, struct chunk_source *source,
                void (*on_parked_wake)(struct waiter *waiter));
/* Frees the pool. Tasks that are still running are not freed. */
void tasks_close(struct tasks *tasks);
/* Initializes a waiter in the parked state, in which it has no task and no fiber. */
void tasks_waiter_open(struct tasks *tasks, struct waiter *waiter);
bool tasks_waiter_is_parked(const struct tasks *tasks, const struct waiter *waiter);
/* Starts a task on a fiber from the pool. It first runs in the next call of tasks_run. The waiter
 * must have no other task. */
void task_start(struct tasks *tasks, struct waiter *waiter, const struct task_entry *entry);
/* Marks a task that has just been started as new work, for which nothing else waits (TASK-4). */
void task_await_admission(struct tasks *tasks, struct waiter *waiter, enum arrival_kind kind);
/* Discards the waiter's unfinished task, if it has one, without calling `finished`. */
void task_abandon(struct tasks *tasks, struct waiter *waiter);
/* Runs each short task that is ready once, for at most a turn. Returns false if none was ready. */
bool tasks_run(struct tasks *tasks, uint64_t now_us);
/* Runs one step of the task whose turn it is in a quantum (base/scheduler.h). */
void tasks_run_quantum(struct tasks *tasks, uint64_t now_us);
/* Returns when tasks_run has work next, which is 0 if a short task is ready. */
uint64_t tasks_deadline_us(const struct tasks *tasks);

#endif
