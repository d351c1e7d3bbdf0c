/* readiness.c: GET /ready, which answers 200 if this daemon can reach all data, and otherwise 503.
 *
 *   (READINESS-1) Only a request starts a probe of the shards, so an idle cluster stays idle.
 *   (READINESS-2) One probe runs at a time, and its result answers all requests until FRESH_US
 *       after its end. So a flood of requests adds no load to the storage daemons.
 */
#include "server/front/readiness.h"

#include <stdio.h>
#include <stdlib.h>

#include "server/front/private.h"

#define PROBE_TIMEOUT_MS 1500
#define FRESH_US         100000

struct readiness {
    struct front *front;
    struct http *http;
    struct waiter waiter;
    /* The requests that wait for the running probe, oldest first. It runs if there are any. */
    struct http_request *waiting[HTTP_CONNECTIONS_MAX];
    uint32_t waiting_count;
    /* The result of the last probe. */
    enum http_code code;
    char line[64 + sizeof(struct cluster_reason)];
    uint64_t fresh_until_us;
};

static void readiness_probe(struct task *task, void *argument) {
    struct readiness *readiness = argument;
    uint16_t shard;
    enum status status =
        cluster_probe(readiness->front->options.cluster, task->waiter, PROBE_TIMEOUT_MS, &shard);
    readiness->code = status == STATUS_OK ? HTTP_CODE_OK : HTTP_CODE_UNAVAILABLE;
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

static void readiness_reply_to_all(void *argument) {
    struct readiness *readiness = argument;
    for (uint32_t i = 0; i < readiness->waiting_count; i++)
        http_reply(readiness->waiting[i], readiness->code, readiness->line);
    readiness->waiting_count = 0;
}

static void readiness_await_probe(struct readiness *readiness, struct http_request *request) {
    if (readiness->waiting_count == 0) {
        const struct task_entry entry = {readiness_probe, readiness_reply_to_all, readiness};
        task_start(&readiness->front->tasks, &readiness->waiter, &entry);
    }
    if (readiness->waiting_count == HTTP_CONNECTIONS_MAX) {
        /* There are more requests than connections, so at least one client has been displaced. */
        http_reply(readiness->waiting[0], readiness->code, readiness->line);
        readiness->waiting_count--;
        for (uint32_t i = 0; i < readiness->waiting_count; i++)
            readiness->waiting[i] = readiness->waiting[i + 1];
    }
    readiness->waiting[readiness->waiting_count++] = request;
}

static void readiness_on_request(void *context, struct http_request *request, const char *path) {
    struct readiness *readiness = context;
    if (strcmp(path, "/ready") != 0)
        http_reply(request, HTTP_CODE_NOT_FOUND, "not found: the only path is /ready");
    else if (readiness->front->is_draining)
        http_reply(request, HTTP_CODE_UNAVAILABLE, "not ready: stopping");
    else if (!readiness->front->is_ready || clock_monotonic_us() < readiness->fresh_until_us)
        http_reply(request, readiness->code, readiness->line);
    else
        readiness_await_probe(readiness, request);
}

struct readiness *readiness_open(struct front *front, int listening_fd) {
    struct readiness *readiness = calloc(1, sizeof *readiness);
    if (readiness == NULL) die_no_memory("the HTTP server");
    *readiness = (struct readiness){
        .front = front, .code = HTTP_CODE_UNAVAILABLE, .line = "not ready: starting"};
    tasks_waiter_open(&front->tasks, &readiness->waiter);
    readiness->http = http_open(
        &(struct http_options){front->options.loop, listening_fd, readiness_on_request, readiness});
    return readiness;
}

void readiness_close(struct readiness *readiness) {
    task_abandon(&readiness->front->tasks, &readiness->waiter);
    readiness_reply_to_all(readiness);
    http_close(readiness->http);
    free(readiness);
}
