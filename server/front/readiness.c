/* readiness.c: finds out whether this daemon can reach all data.
 *
 *   (READINESS-1) Only a request starts a probe of the shards, so an idle cluster stays idle.
 *   (READINESS-2) One probe runs at a time, and its result answers all requests until FRESH_US
 *       after its end. So a flood of requests adds no load to the storage daemons.
 */
#include "server/front/readiness.h"

#include <stdio.h>
#include <stdlib.h>

#include "cluster/cluster.h"
#include "cluster/fault.h"
#include "io/log.h"
#include "server/front/private.h"

#define PROBE_TIMEOUT_MS 1500
#define FRESH_US         100000

/* A request that waits for the running probe. It lives on the stack of its fiber. */
struct probe_request {
    struct list_link link;
    struct waiter *waiter;
};

struct readiness {
    struct front *front;
    struct waiter waiter; /* It has a task while a probe runs. */
    struct list requests;
    /* The result of the last probe. */
    bool is_ready;
    char line[64 + sizeof(struct cluster_reason)];
    uint64_t fresh_until_us;
};

static void readiness_probe(struct task *task, void *argument) {
    struct readiness *readiness = argument;
    uint16_t shard;
    enum status status =
        cluster_probe(readiness->front->options.cluster, task->waiter, PROBE_TIMEOUT_MS, &shard);
    readiness->is_ready = status == STATUS_OK;
    struct cluster_reason reason;
    if (status == STATUS_OK)
        snprintf(readiness->line, sizeof readiness->line, "ready");
    else if (shard == 0)
        snprintf(readiness->line, sizeof readiness->line, "not ready: cut off from the controller");
    else if (cluster_reaches_all_data(readiness->front->options.cluster, &reason))
        snprintf(readiness->line, sizeof readiness->line, "not ready: shard %u does not serve",
                 shard);
    else
        snprintf(readiness->line, sizeof readiness->line, "not ready: shard %u does not serve (%s)",
                 shard, reason.text);
    readiness->fresh_until_us = task->waiter->now_us + FRESH_US;
}

static void readiness_wake_all(void *argument) {
    struct readiness *readiness = argument;
    for (struct list_link *link; (link = list_pop_first(&readiness->requests)) != NULL;)
        waiter_wake(CONTAINER_OF(link, struct probe_request, link)->waiter);
}

static void readiness_await_probe(struct readiness *readiness, struct waiter *waiter) {
    struct tasks *tasks = &readiness->front->tasks;
    struct probe_request request = {.waiter = waiter};
    if (tasks_waiter_is_parked(tasks, &readiness->waiter)) {
        const struct task_entry entry = {readiness_probe, readiness_wake_all, readiness};
        task_start(tasks, &readiness->waiter, &entry);
    }
    list_push_last(&readiness->requests, &request.link);
    while (list_holds(&request.link))
        if (waiter_wait(waiter, WAIT_CLUSTER) == WAIT_CANCELLED && list_holds(&request.link))
            list_remove(&request.link);
}

bool readiness_check(struct readiness *readiness, struct waiter *waiter, const char **line_out) {
    const struct front *front = readiness->front;
    if (front->is_ready && !front->is_draining && waiter->now_us >= readiness->fresh_until_us)
        readiness_await_probe(readiness, waiter);
    *line_out = front->is_draining ? "not ready: stopping" : readiness->line;
    return readiness->is_ready && !front->is_draining;
}

struct readiness *readiness_open(struct front *front) {
    struct readiness *readiness = malloc(sizeof *readiness);
    if (readiness == NULL) die_no_memory("the health check");
    *readiness = (struct readiness){.front = front, .line = "not ready: starting"};
    tasks_waiter_open(&front->tasks, &readiness->waiter);
    list_open(&readiness->requests);
    return readiness;
}

void readiness_close(struct readiness *readiness) {
    task_abandon(&readiness->front->tasks, &readiness->waiter);
    free(readiness);
}
