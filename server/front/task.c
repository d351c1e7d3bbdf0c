/* task.c: gives each running command a fiber from a pool, and resumes fibers when they are woken.
 *
 *   parked --task_start--> ready --tasks_run--> running --waits--> suspended
 *                            ^                    |                    |
 *                            |                    +--returns--> finished() --> parked
 *                            +--------------- wake, deadline ----------+
 *
 *   (TASK-1) A finished task keeps its stack for reuse. The pool holds at most TASKS_IDLE_MAX of
 *       them.
 *   (TASK-2) The fiber of each waiter in this scheduler either belongs to a task or is `parked`.
 *   (TASK-3) A ready task that is beyond its share of the CPU is held back. It then precedes those
 *       that became ready later. A cancelled task is not held, so KILL works within 20 ms.
 */
#include "server/front/task.h"

#include <stdlib.h>

#include "base/limits.h"
#include "io/log.h"
#include "io/loop.h"

enum { TASKS_IDLE_MAX = 256 };

void tasks_open(struct tasks *tasks, struct chunk_source *source,
                void (*on_parked_wake)(struct waiter *waiter)) {
    *tasks = (struct tasks){
        .source = source, .on_parked_wake = on_parked_wake, .held_until_us = UINT64_MAX};
    wait_queue_open(&tasks->queue);
    stack_pool_open(&tasks->stacks);
    deadline_open(&tasks->deadlines, source);
    list_open(&tasks->idle);
    list_open(&tasks->held);
}

static void task_free(struct task *task) {
    arena_close(&task->arena);
    stack_give(&task->tasks->stacks, task->stack);
    free(task);
}

void tasks_close(struct tasks *tasks) {
    for (struct list_link *link; (link = list_pop_first(&tasks->idle)) != NULL;)
        task_free(CONTAINER_OF(link, struct task, link));
    deadline_close(&tasks->deadlines);
    if (tasks->running_count == 0) stack_pool_close(&tasks->stacks);
}

void tasks_waiter_open(struct tasks *tasks, struct waiter *waiter) {
    waiter_open(waiter, &tasks->queue, &tasks->parked);
}

bool tasks_waiter_is_parked(const struct tasks *tasks, const struct waiter *waiter) {
    return waiter->fiber == &tasks->parked;
}

static struct task *task_take(struct tasks *tasks) {
    struct list_link *link = list_pop_first(&tasks->idle);
    if (link != NULL) {
        tasks->idle_count--;
        return CONTAINER_OF(link, struct task, link);
    }
    struct task *task = calloc(1, sizeof *task);
    if (task == NULL) die_no_memory("a task");
    task->tasks = tasks;
    task->stack = stack_take(&tasks->stacks);
    arena_open(&task->arena, tasks->source, 0);
    return task;
}

static void task_begin(struct fiber *fiber, void *argument) {
    struct task *task = CONTAINER_OF(fiber, struct task, fiber);
    task->run(task, argument);
}

void task_start(struct tasks *tasks, struct waiter *waiter, const struct task_entry *entry) {
    CHECK(tasks_waiter_is_parked(tasks, waiter));
    struct task *task = task_take(tasks);
    task->waiter = waiter;
    task->run = entry->run;
    task->finished = entry->finished;
    task->argument = entry->argument;
    fiber_open(&task->fiber, task->stack, FIBER_STACK_BYTES, task_begin, entry->argument);
    waiter->fiber = &task->fiber;
    waiter->deadline_us = waiter->limit_us = UINT64_MAX;
    tasks->running_count++;
    waiter_wake(waiter);
}

/* Returns a task to the pool, and marks its waiter as having no fiber (parked). */
static void task_give(struct tasks *tasks, struct task *task) {
    struct waiter *waiter = task->waiter;
    deadline_disarm(&tasks->deadlines, &task->deadline);
    waiter_close(waiter);
    waiter->fiber = &tasks->parked;
    arena_reset(&task->arena);
    tasks->running_count--;
    if (tasks->idle_count < TASKS_IDLE_MAX) { /* Keep the stack for reuse (TASK-1). */
        list_push_first(&tasks->idle, &task->link);
        tasks->idle_count++;
    } else {
        task_free(task);
    }
}

static void task_finish(struct tasks *tasks, struct task *task) {
    void (*finished)(void *argument) = task->finished;
    void *argument = task->argument;
    task_give(tasks, task);
    finished(argument);
}

void task_abandon(struct tasks *tasks, struct waiter *waiter) {
    if (tasks_waiter_is_parked(tasks, waiter)) return;
    struct task *task = CONTAINER_OF(waiter->fiber, struct task, fiber);
    if (fiber_is_live(&task->fiber)) fiber_abandon(&task->fiber);
    task_give(tasks, task);
}

/* Calls on_parked_wake for each woken waiter that has no task, and lists the tasks of the other
 * woken waiters in `ready`. */
static void tasks_gather(struct tasks *tasks, struct list *ready) {
    LIST_EACH(link, &tasks->queue.ready) {
        struct waiter *waiter = CONTAINER_OF(link, struct waiter, link);
        if (waiter->fiber == &tasks->parked) {
            waiter_close(waiter);
            tasks->on_parked_wake(waiter);
        }
    }
    LIST_EACH(link, &tasks->queue.ready) {
        struct waiter *waiter = CONTAINER_OF(link, struct waiter, link);
        /* The first loop has removed the waiters without a task, so this fiber belongs to a task
         * (TASK-2). */
        struct task *task = CONTAINER_OF(waiter->fiber, struct task, fiber);
        list_push_last(ready, &task->link);
    }
}

static void tasks_wake_late(struct tasks *tasks, uint64_t now_us) {
    for (struct deadline *deadline; (deadline = deadline_pop(&tasks->deadlines, now_us)) != NULL;)
        waiter_wake(CONTAINER_OF(deadline, struct task, deadline)->waiter);
}

static void task_resume(struct tasks *tasks, struct waiter *waiter, uint64_t now_us) {
    waiter->now_us = now_us;
    tasks->current = waiter;
    if (fiber_is_live(waiter->fiber)) fiber_resume(waiter->fiber);
    tasks->current = NULL;
}

/* Resumes a task and charges the time to its share, or holds it back and returns false. */
static bool task_resume_in_share(struct tasks *tasks, struct waiter *waiter, uint64_t now_us) {
    struct cpu_share *share = tasks->share_of(tasks, waiter);
    const uint64_t at_us = share == NULL || waiter->cancel != CANCEL_NOT
                               ? now_us
                               : cpu_share_admit(share, &tasks->demand, now_us);
    if (at_us > now_us) {
        list_push_last(&tasks->held, &waiter->link);
        tasks->held_until_us = MIN(tasks->held_until_us, at_us);
        return false;
    }
    const uint64_t since_ns = clock_monotonic_ns();
    task_resume(tasks, waiter, now_us);
    share = tasks->share_of(tasks, waiter); /* The step may have opened the first table. */
    cpu_demand_note(&tasks->demand, share, now_us);
    if (share != NULL)
        cpu_share_charge(share, &tasks->demand, now_us, clock_monotonic_ns() - since_ns);
    return true;
}

/* TASK-3 */
static void tasks_release_held(struct tasks *tasks) {
    list_append(&tasks->held, &tasks->queue.ready);
    list_append(&tasks->queue.ready, &tasks->held);
    tasks->held_until_us = UINT64_MAX;
}

/* Works like wait_queue_run, but reports the end of each fiber's step. */
static void tasks_resume_ready(struct tasks *tasks, uint64_t now_us) {
    struct list batch;
    list_open(&batch);
    list_append(&batch, &tasks->queue.ready);
    for (struct list_link *link; (link = list_pop_first(&batch)) != NULL;) {
        struct waiter *waiter = CONTAINER_OF(link, struct waiter, link);
        if (tasks->share_of == NULL)
            task_resume(tasks, waiter, now_us);
        else if (!task_resume_in_share(tasks, waiter, now_us))
            continue;
        tasks->on_step_end(tasks, waiter);
    }
}

bool tasks_run(struct tasks *tasks, uint64_t now_us) {
    struct list ran;
    tasks_wake_late(tasks, now_us);
    if (tasks->held_until_us <= now_us) tasks_release_held(tasks);
    if (wait_queue_is_empty(&tasks->queue)) return false;
    list_open(&ran);
    tasks_gather(tasks, &ran);
    tasks_resume_ready(tasks, now_us);
    for (struct list_link *link; (link = list_pop_first(&ran)) != NULL;) {
        struct task *task = CONTAINER_OF(link, struct task, link);
        uint64_t wanted_us = waiter_wake_at_us(task->waiter);
        if (!fiber_is_live(&task->fiber))
            task_finish(tasks, task);
        else if (wanted_us != UINT64_MAX)
            deadline_arm(&tasks->deadlines, &task->deadline, wanted_us);
        else
            deadline_disarm(&tasks->deadlines, &task->deadline);
    }
    return true;
}

uint64_t tasks_deadline_us(const struct tasks *tasks) {
    if (!wait_queue_is_empty(&tasks->queue)) return 0;
    return deadline_min(deadline_earliest_us(&tasks->deadlines), tasks->held_until_us);
}
