/* test_task.c: the admission of new work under overload (TASK-4). */
#include <criterion/criterion.h>

#include "server/front/task.h"
#include "tests/unit/base/chunks.h"

enum { OLD = 40, NEW = 20, LAST = OLD + NEW - 1 };

static struct chunks chunks;
static struct tasks tasks;
static struct waiter waiters[OLD + NEW];
static enum wait_reason old_reason = WAIT_YIELD;

static void work(struct task *task, void *argument) {
    (void)argument;
    while (task->waiter < waiters + OLD && waiter_wait(task->waiter, old_reason) == WAIT_WOKEN) {}
}

static void on_finished(void *argument) { (void)argument; }

static void on_step_end(struct tasks *all, const struct waiter *waiter) {
    (void)all;
    (void)waiter;
}

/* The old tasks never end, and the new ones end at once. The last one has another account. */
static void set_up(void) {
    chunks = chunks_open();
    tasks_open(&tasks, &chunks.source, NULL);
    tasks.on_step_end = on_step_end;
    for (uint32_t i = 0; i <= LAST; i++) {
        tasks_waiter_open(&tasks, &waiters[i]);
        waiter_set_role(&waiters[i], WAITER_CLIENT, i == LAST ? 2 : 1);
        task_start(&tasks, &waiters[i], &(struct task_entry){work, on_finished, NULL});
        if (i >= OLD)
            task_await_admission(&tasks, &waiters[i],
                                 i == LAST - 2 ? ARRIVAL_STATEMENT : ARRIVAL_TRANSACTION);
    }
    tasks.queue.step_ns = 10000;
}

static void tear_down(void) {
    for (uint32_t i = 0; i <= LAST; i++) task_abandon(&tasks, &waiters[i]);
    tasks_close(&tasks);
}

static void run_round(void) { tasks_run(&tasks, tasks.queue.scheduler.now_us); }

TestSuite(task, .init = set_up, .fini = tear_down);

Test(task, a_full_round_holds_back_only_the_new_transactions_of_its_account) {
    run_round();
    cr_assert_eq(tasks.running_count, OLD + NEW - 3);
    cr_assert(tasks_waiter_is_parked(&tasks, &waiters[OLD]));
    cr_assert(tasks_waiter_is_parked(&tasks, &waiters[LAST - 2]));
    cr_assert(tasks_waiter_is_parked(&tasks, &waiters[LAST]));
}

Test(task, tasks_that_wait_keep_no_new_work_out) {
    old_reason = WAIT_ROW_LOCK;
    run_round();
    cr_assert_eq(tasks_deadline_us(&tasks), 0);
    run_round();
    cr_assert_eq(tasks.running_count, OLD);
}

Test(task, a_cancelled_task_needs_no_admission) {
    waiter_cancel(&waiters[LAST - 1], CANCEL_CONNECTION);
    run_round();
    cr_assert(tasks_waiter_is_parked(&tasks, &waiters[LAST - 1]));
}
