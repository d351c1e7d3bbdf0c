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
 *   (TASK-3) No CPU quota holds a cancelled task back, and it needs no admission.
 *   (TASK-4) Under overload, running statements and open transactions go before new work, so that
 *       they hold their locks and their memory briefly. A round admits an account's new tasks until
 *       ROUND_TASKS of its own are ready. It always admits one that begins a transaction, and a few
 *       single statements, so none starves. Tasks that wait do not count, so they cannot keep out
 *       the work that they wait for.
 */
#include "server/front/task.h"

#include <stdlib.h>

#include "base/limits.h"
#include "io/log.h"
#include "io/loop.h"

enum { TASKS_IDLE_MAX = 256, ROUND_TASKS = 32 };
/* The replies of short tasks are sent at least this often, however many tasks are ready. */
#define BATCH_US 2000

void tasks_open(struct tasks *tasks, struct chunk_source *source,
                void (*on_parked_wake)(struct waiter *waiter)) {
    *tasks = (struct tasks){.source = source, .on_parked_wake = on_parked_wake};
    wait_queue_open(&tasks->queue);
    for (uint32_t flow = 0; flow < FLOW_COUNT; flow++)
        for (uint32_t kind = 0; kind < ARRIVAL_KIND_COUNT; kind++)
            list_open(&tasks->arrivals[flow][kind].list);
    stack_pool_open(&tasks->stacks);
    deadline_open(&tasks->deadlines, source);
    list_open(&tasks->idle);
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
    waiter_begin_statement(waiter);
    waiter_wake(waiter);
}

static bool tasks_have_arrivals(const struct tasks *tasks) { return tasks->arrival_count > 0; }

void task_await_admission(struct tasks *tasks, struct waiter *waiter, enum arrival_kind kind) {
    if (tasks->queue.scheduler.ready[WORK_SHORT].count <= ROUND_TASKS &&
        !tasks_have_arrivals(tasks))
        return;
    scheduler_remove(&waiter->entry);
    run_queue_push(&tasks->arrivals[waiter->entry.flow][kind], &waiter->entry);
    tasks->arrival_count++;
}

/* Admits up to `count` tasks, and returns how many. */
static uint32_t arrivals_admit(struct tasks *tasks, struct run_queue *arrivals, uint32_t count) {
    count = MIN(count, arrivals->count);
    for (uint32_t i = 0; i < count; i++) {
        struct scheduler_entry *entry =
            CONTAINER_OF(list_first(&arrivals->list), struct scheduler_entry, link);
        scheduler_remove(entry);
        scheduler_push(&tasks->queue.scheduler, entry);
        entry->since_us = waiter_of(entry)->ready_us; /* The metrics show the whole delay. */
    }
    tasks->arrival_count += arrivals->count;
    return count;
}

/* TASK-4 */
static void tasks_admit(struct tasks *tasks) {
    tasks->arrival_count = 0;
    for (uint32_t flow = 0; flow < FLOW_COUNT; flow++) {
        struct run_queue *arrivals = tasks->arrivals[flow];
        if (arrivals[ARRIVAL_STATEMENT].count + arrivals[ARRIVAL_TRANSACTION].count == 0) continue;
        uint32_t room = ROUND_TASKS;
        LIST_EACH(link, &tasks->queue.scheduler.flows[WORK_SHORT][flow].entries) {
            if (--room == 0) break;
        }
        const uint32_t count =
            arrivals_admit(tasks, &arrivals[ARRIVAL_STATEMENT], MAX(room, ROUND_TASKS / 4u));
        (void)arrivals_admit(tasks, &arrivals[ARRIVAL_TRANSACTION],
                             room > count ? room - count : 1);
    }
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

static void tasks_wake_late(struct tasks *tasks, uint64_t now_us) {
    for (struct deadline *deadline; (deadline = deadline_pop(&tasks->deadlines, now_us)) != NULL;)
        waiter_wake(CONTAINER_OF(deadline, struct task, deadline)->waiter);
}

/* Resumes a task and charges the time to its quota, or holds it back and returns false. */
static bool task_resume(struct tasks *tasks, struct waiter *waiter) {
    struct scheduler *scheduler = &tasks->queue.scheduler;
    if (tasks->quota_of != NULL && waiter->cancel == CANCEL_NOT && /* TASK-3 */
        !scheduler_admit(scheduler, &waiter->entry, tasks->quota_of(tasks, waiter)))
        return false;
    tasks->current = waiter;
    const uint64_t step_us = waiter_resume(waiter);
    tasks->current = NULL;
    if (tasks->quota_of != NULL) /* The step may have opened the first table, so it asks again. */
        scheduler_charge_quota(scheduler, tasks->quota_of(tasks, waiter), step_us * 1000);
    return true;
}

static void tasks_step(struct tasks *tasks, struct waiter *waiter) {
    if (tasks_waiter_is_parked(tasks, waiter)) {
        tasks->on_parked_wake(waiter);
        return;
    }
    struct task *task = CONTAINER_OF(waiter->fiber, struct task, fiber); /* TASK-2 */
    if (!task_resume(tasks, waiter)) return;
    tasks->on_step_end(tasks, waiter);
    const uint64_t wanted_us = waiter_wake_at_us(waiter);
    if (!fiber_is_live(&task->fiber))
        task_finish(tasks, task);
    else if (wanted_us != UINT64_MAX)
        deadline_arm(&tasks->deadlines, &task->deadline, wanted_us);
    else
        deadline_disarm(&tasks->deadlines, &task->deadline);
}

bool tasks_run(struct tasks *tasks, uint64_t now_us) {
    struct scheduler *scheduler = &tasks->queue.scheduler;
    scheduler_advance(scheduler, now_us);
    tasks_wake_late(tasks, now_us);
    if (tasks_have_arrivals(tasks)) tasks_admit(tasks);
    const uint32_t count = scheduler->ready[WORK_SHORT].count;
    for (uint32_t i = 0; i < count && scheduler->now_us < now_us + BATCH_US; i++) {
        struct scheduler_entry *entry = scheduler_pop(scheduler, WORK_SHORT);
        if (entry != NULL) tasks_step(tasks, waiter_of(entry));
    }
    return count > 0;
}

void tasks_run_quantum(struct tasks *tasks, uint64_t now_us) {
    scheduler_advance(&tasks->queue.scheduler, now_us);
    struct scheduler_entry *entry = scheduler_next(&tasks->queue.scheduler);
    if (entry != NULL) tasks_step(tasks, waiter_of(entry));
}

uint64_t tasks_deadline_us(const struct tasks *tasks) {
    if (tasks->queue.scheduler.ready[WORK_SHORT].count > 0 || tasks_have_arrivals(tasks)) return 0;
    return deadline_earliest_us(&tasks->deadlines);
}
