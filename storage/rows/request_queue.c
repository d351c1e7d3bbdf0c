/* request_queue.c: the queues of a shard's suspended and ready requests.
 *
 * A message is copied once, when its request first has to wait. A request that never waits is never
 * copied. request_queue.h states the invariants.
 */
#include "storage/rows/request_queue.h"

void request_queue_open(struct request_queue *queue, struct chunk_source *source,
                        uint32_t count_max) {
    CHECK(source != NULL);
    queue->source = source;
    pool_open(&queue->pool, source, sizeof(struct request), count_max);
    list_open(&queue->ready);
    list_open(&queue->all);
    deadline_open(&queue->timeout, source);
    queue->next_id = 1;
}

void request_queue_close(struct request_queue *queue) {
    LIST_EACH(link, &queue->all) {
        struct request *request = CONTAINER_OF(link, struct request, all_link);
        scheduler_remove(&request->job);
        if (request->progress != NULL) request_progress_close(request->progress);
        arena_close(&request->request_arena);
    }
    deadline_close(&queue->timeout);
    pool_abandon(&queue->pool);
}

struct request *request_take(struct request_queue *queue, const struct message *message) {
    CHECK(message != NULL);
    struct request *request = pool_take(&queue->pool);
    if (request == NULL) return NULL;
    arena_open(&request->request_arena, queue->source, 0);
    request->message = message_copy(&request->request_arena, message);
    request->id = queue->next_id++;
    request->writer_slot = WRITER_NONE;
    request->queued_slot = WRITER_NONE;
    request->is_last_try = request->is_counted = false;
    request->renewal_count = 0;
    request->since_us = request->held_us = 0;
    request->pins.names = buffer_of(&request->request_arena);
    request->progress = NULL;
    request->change = NULL;
    request->job = (struct scheduler_entry){0};
    request->wait = REQUEST_RUNNING;
    list_push_last(&queue->all, &request->all_link);
    return request;
}

void request_give(struct request_queue *queue, struct request *request) {
    CHECK(request->message != NULL);
    if (list_holds(&request->link)) list_remove(&request->link);
    deadline_disarm(&queue->timeout, &request->timeout);
    scheduler_remove(&request->job);
    list_remove(&request->all_link);
    fragment_unpin_all(&request->pins);
    if (request->progress != NULL) request_progress_close(request->progress);
    arena_close(&request->request_arena);
    pool_give(&queue->pool, request);
}

void request_wait_in(struct list *list, struct request *request, enum request_wait wait) {
    CHECK(wait != REQUEST_RUNNING);
    if (list_holds(&request->link)) list_remove(&request->link);
    scheduler_remove(&request->job);
    request->wait = wait;
    list_push_last(list, &request->link);
}

void request_wait_until(struct request_queue *queue, struct request *request, uint64_t at_us) {
    CHECK(request->wait == REQUEST_OUTCOME || request->wait == REQUEST_BUCKET ||
          request->wait == REQUEST_DISK);
    deadline_arm(&queue->timeout, &request->timeout, at_us);
}

struct request *request_expire_next(struct request_queue *queue, uint64_t now_us) {
    struct deadline *timeout = deadline_pop(&queue->timeout, now_us);
    if (timeout == NULL) return NULL;
    struct request *request = CONTAINER_OF(timeout, struct request, timeout);
    CHECK(list_holds(&request->link));
    return request;
}

void request_make_ready(struct request_queue *queue, struct request *request) {
    CHECK(request->wait != REQUEST_READY);
    deadline_disarm(&queue->timeout, &request->timeout);
    request_wait_in(&queue->ready, request, REQUEST_READY);
}

void request_resume(struct request_queue *queue, struct request *request) {
    deadline_disarm(&queue->timeout, &request->timeout);
    list_remove(&request->link);
    request->wait = REQUEST_RUNNING;
}

struct request *request_next_ready(struct request_queue *queue) {
    struct list_link *link = list_pop_first(&queue->ready);
    if (link == NULL) return NULL;
    struct request *request = CONTAINER_OF(link, struct request, link);
    CHECK(request->wait == REQUEST_READY);
    request->wait = REQUEST_RUNNING;
    return request;
}

bool request_progress_count(struct request_progress *progress, size_t bytes, uint64_t total_max) {
    const uint64_t total = *progress->total - progress->counted_bytes + bytes;
    if (total > total_max) return false;
    *progress->total = total;
    progress->counted_bytes = bytes;
    return true;
}

void request_progress_close(struct request_progress *progress) {
    CHECK(*progress->total >= progress->counted_bytes);
    *progress->total -= progress->counted_bytes;
    struct arena arena = progress->arena; /* Closing it frees `progress`. */
    arena_close(&arena);
}
