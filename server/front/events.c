/* events.c: runs scheduled events, which have no client connection.
 *
 * One scheduler task waits for the next event that is due. It gives each run a free slot (struct
 * event_place), which has its own waiter, and starts a task for it.
 *
 *   (FRONT-EVENTS-1) While all slots are in use, the scheduler claims no event. Another SQL daemon
 *       may then run the event, or it runs late.
 *   (FRONT-EVENTS-2) A daemon that shuts down first kills its running events and lets them record
 *       their end. Otherwise a clean restart would count as a crash that those events caused
 *       (EVENT-GUARD-2).
 */
#include "server/front/events.h"

#include <stdlib.h>

#include "io/log.h"

/* Each running scheduled event takes one slot, and there is one slot more than the limit of running
 * events. The scheduler therefore never has to wait for a free slot, and stays able to kill running
 * events. */
enum { EVENTS_AT_ONCE_MAX = SQL_EVENT_RUNS_MAX + 1 };

struct event_slot {
    struct front_events *events;
    struct waiter waiter;
    /* The scheduled event that runs in this slot, or NULL if the slot is free. */
    struct sql_event *event;
    uint64_t connection_id;
    bool is_stopping; /* The run has been killed for a shutdown (FRONT-EVENTS-2). */
};

struct front_events {
    struct front *front;
    struct waiter waiter; /* The waiter of the scheduler task. */
    bool waits_for_slot;
    struct event_slot slots[EVENTS_AT_ONCE_MAX];
};

static void slot_run(struct task *task, void *argument) {
    struct event_slot *slot = argument;
    slot->events->front->counters->threads_running++;
    sql_event_run(slot->event, task->waiter, slot->connection_id);
    slot->events->front->counters->threads_running--;
}

static void slot_on_finished(void *argument) {
    struct event_slot *slot = argument;
    struct front_events *events = slot->events;
    sql_event_close(slot->event);
    slot->event = NULL;
    if (events->waits_for_slot) waiter_wake(&events->waiter);
}

/* Waits until a slot is free in which a scheduled event can run (FRONT-EVENTS-1). Returns NULL if
 * the scheduler is cancelled. */
static struct event_slot *await_free_slot(struct front_events *events) {
    enum wait_result result = WAIT_WOKEN;
    while (result == WAIT_WOKEN) {
        for (size_t i = 0; i < ARRAY_COUNT(events->slots); i++)
            if (events->slots[i].event == NULL) return &events->slots[i];
        events->waits_for_slot = true;
        result = waiter_wait(&events->waiter, WAIT_WORKER);
        events->waits_for_slot = false;
    }
    return NULL;
}

static void take_runs(struct task *task, void *argument) {
    struct front_events *events = argument;
    struct front *front = events->front;
    for (struct event_slot *slot; (slot = await_free_slot(events)) != NULL;) {
        const struct task_entry entry = {slot_run, slot_on_finished, slot};
        struct sql_event *event = sql_event_next(front->server, task->waiter);
        if (event == NULL) return;
        slot->event = event;
        slot->connection_id = front_next_connection_id(front);
        task_start(&front->tasks, &slot->waiter, &entry);
    }
}

static void on_finished(void *argument) { (void)argument; }

struct front_events *front_events_open(struct front *front) {
    struct front_events *events = calloc(1, sizeof *events);
    if (events == NULL) die_no_memory("events");
    events->front = front;
    for (size_t i = 0; i < ARRAY_COUNT(events->slots); i++) {
        events->slots[i].events = events;
        tasks_waiter_open(&front->tasks, &events->slots[i].waiter);
    }
    tasks_waiter_open(&front->tasks, &events->waiter);
    const struct task_entry entry = {take_runs, on_finished, events};
    task_start(&front->tasks, &events->waiter, &entry);
    return events;
}

bool front_events_stop(struct front_events *events) {
    bool is_over = true;
    if (!tasks_waiter_is_parked(&events->front->tasks, &events->waiter))
        waiter_cancel(&events->waiter, CANCEL_SHUTDOWN);
    for (size_t i = 0; i < ARRAY_COUNT(events->slots); i++) {
        struct event_slot *slot = &events->slots[i];
        if (slot->event == NULL) continue;
        if (!slot->is_stopping) waiter_cancel(&slot->waiter, CANCEL_CONNECTION);
        slot->is_stopping = true;
        is_over = false;
    }
    return is_over;
}

void front_events_close(struct front_events *events) {
    struct tasks *tasks = &events->front->tasks;
    task_abandon(tasks, &events->waiter);
    for (size_t i = 0; i < ARRAY_COUNT(events->slots); i++) {
        struct event_slot *slot = &events->slots[i];
        task_abandon(tasks, &slot->waiter);
        if (slot->event != NULL) sql_event_close(slot->event);
    }
    free(events);
}
