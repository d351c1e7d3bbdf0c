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

/* There is one slot more than the limit of running events. The scheduler therefore never blocks on
 * a slot, and stays able to kill runs. */
enum { EVENTS_AT_ONCE_MAX = SQL_EVENT_RUNS_MAX + 1 };

struct event_place {
    struct front_events *events;
    struct waiter waiter;
    struct sql_event *event; /* NULL if the slot is free. */
    uint64_t connection_id;
    bool is_stopping; /* The run has been killed for a shutdown (FRONT-EVENTS-2). */
};

struct front_events {
    struct front *front;
    struct waiter waiter; /* The waiter of the scheduler task. */
    bool waits_for_place;
    struct event_place places[EVENTS_AT_ONCE_MAX];
};

static void place_run(struct task *task, void *argument) {
    struct event_place *place = argument;
    place->events->front->counters->threads_running++;
    sql_event_run(place->event, task->waiter, place->connection_id);
    place->events->front->counters->threads_running--;
}

static void place_on_finished(void *argument) {
    struct event_place *place = argument;
    struct front_events *events = place->events;
    sql_event_close(place->event);
    place->event = NULL;
    if (events->waits_for_place) waiter_wake(&events->waiter);
}

/* Waits for a free slot (FRONT-EVENTS-1). Returns NULL if the scheduler is cancelled. */
static struct event_place *free_place(struct front_events *events) {
    enum wait_result result = WAIT_WOKEN;
    while (result == WAIT_WOKEN) {
        for (size_t i = 0; i < ARRAY_COUNT(events->places); i++)
            if (events->places[i].event == NULL) return &events->places[i];
        events->waits_for_place = true;
        result = waiter_wait(&events->waiter, WAIT_WORKER);
        events->waits_for_place = false;
    }
    return NULL;
}

static void take_runs(struct task *task, void *argument) {
    struct front_events *events = argument;
    struct front *front = events->front;
    for (struct event_place *place; (place = free_place(events)) != NULL;) {
        const struct task_entry entry = {place_run, place_on_finished, place};
        struct sql_event *event = sql_event_next(front->server, task->waiter);
        if (event == NULL) return;
        place->event = event;
        place->connection_id = front_next_connection_id(front);
        task_start(&front->tasks, &place->waiter, &entry);
    }
}

static void on_finished(void *argument) { (void)argument; }

struct front_events *front_events_open(struct front *front) {
    struct front_events *events = calloc(1, sizeof *events);
    if (events == NULL) die_no_memory("events");
    events->front = front;
    for (size_t i = 0; i < ARRAY_COUNT(events->places); i++) {
        events->places[i].events = events;
        tasks_waiter_open(&front->tasks, &events->places[i].waiter);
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
    for (size_t i = 0; i < ARRAY_COUNT(events->places); i++) {
        struct event_place *place = &events->places[i];
        if (place->event == NULL) continue;
        if (!place->is_stopping) waiter_cancel(&place->waiter, CANCEL_CONNECTION);
        place->is_stopping = true;
        is_over = false;
    }
    return is_over;
}

void front_events_close(struct front_events *events) {
    struct tasks *tasks = &events->front->tasks;
    task_abandon(tasks, &events->waiter);
    for (size_t i = 0; i < ARRAY_COUNT(events->places); i++) {
        struct event_place *place = &events->places[i];
        task_abandon(tasks, &place->waiter);
        if (place->event != NULL) sql_event_close(place->event);
    }
    free(events);
}
