/* channels.c: gives each run of a replication channel a task and a socket.
 *
 * One task waits for the channels that START REPLICA starts. The SQL layer bounds their number.
 */
#include "server/front/channels.h"

#include <stdlib.h>

#include "io/log.h"
#include "server/front/source_socket.h"

struct channel_task {
    struct front_channels *channels;
    struct list_link link;
    struct waiter waiter;
    struct sql_channel *run;
    struct source_socket socket;
};

struct front_channels {
    struct front *front;
    struct waiter waiter; /* The waiter of the task that starts the runs. */
    struct list tasks;
};

static void channel_run(struct task *task, void *argument) {
    struct channel_task *own = argument;
    sql_channel_run(own->run, task->waiter, &own->socket.link,
                    front_next_connection_id(own->channels->front));
}

static void channel_on_finished(void *argument) {
    struct channel_task *own = argument;
    sql_channel_close(own->run);
    list_remove(&own->link);
    free(own);
}

static void start_runs(struct task *task, void *argument) {
    struct front_channels *channels = argument;
    struct front *front = channels->front;
    for (struct sql_channel *run; (run = sql_channel_next(front->server, task->waiter)) != NULL;) {
        struct channel_task *own = calloc(1, sizeof *own);
        if (own == NULL) die_no_memory("a replication channel");
        own->channels = channels;
        own->run = run;
        source_socket_open(&own->socket, front->options.loop, front->options.source);
        list_push_last(&channels->tasks, &own->link);
        tasks_waiter_open(&front->tasks, &own->waiter);
        task_start(&front->tasks, &own->waiter,
                   &(struct task_entry){channel_run, channel_on_finished, own});
    }
}

static void on_finished(void *argument) { (void)argument; }

struct front_channels *front_channels_open(struct front *front) {
    struct front_channels *channels = calloc(1, sizeof *channels);
    if (channels == NULL) die_no_memory("replication channels");
    channels->front = front;
    list_open(&channels->tasks);
    tasks_waiter_open(&front->tasks, &channels->waiter);
    task_start(&front->tasks, &channels->waiter,
               &(struct task_entry){start_runs, on_finished, channels});
    return channels;
}

bool front_channels_stop(struct front_channels *channels) {
    if (!tasks_waiter_is_parked(&channels->front->tasks, &channels->waiter))
        waiter_cancel(&channels->waiter, CANCEL_SHUTDOWN);
    LIST_EACH(link, &channels->tasks) {
        struct waiter *waiter = &CONTAINER_OF(link, struct channel_task, link)->waiter;
        if (waiter->cancel != CANCEL_SHUTDOWN) waiter_cancel(waiter, CANCEL_SHUTDOWN);
    }
    return list_is_empty(&channels->tasks);
}

void front_channels_close(struct front_channels *channels) {
    task_abandon(&channels->front->tasks, &channels->waiter);
    LIST_EACH(link, &channels->tasks) {
        struct channel_task *own = CONTAINER_OF(link, struct channel_task, link);
        task_abandon(&channels->front->tasks, &own->waiter);
        channel_on_finished(own);
    }
    free(channels);
}
