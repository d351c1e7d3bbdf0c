/* request_queue.c: the queues of a shard's suspended and ready requests.
 *
 * A message is copied once, when its request first has to wait. A request that never waits is never
 * copied. request_queue.h states the invariants.
 */
#include "storage/rows/request_queue.h"

/* ---- large messages (M3) ---- */

/* Small operations fit into the chunk that every request has. Tests have tiny shares. */
static bool ops_may_drop(const struct request_queue *queue, const struct message *message) {
    return message->header.kind == MESSAGE_WRITE && queue->waiting_ops != NULL &&
           message->write.resend != RESEND_NEVER &&
           message->write.ops.size > MIN(queue->waiting_ops->share_bytes / 64, ARENA_CHUNK_BYTES);
}

static void write_copy(struct request_queue *queue, struct request *request,
                       const struct message *message) {
    struct waiting_ops *waiting = queue->waiting_ops;
    const struct write *write = &message->write;
    struct message bare = *message;
    bare.write.ops = SLICE_EMPTY;
    request->message = message_copy(&request->request_arena, &bare);
    /* New requests must not take the room that an invited one was promised. */
    if (waiting->bytes >= waiting->share_bytes * (write->resend == RESEND_INVITED ? 2 : 1)) {
        request->message->write.resend = RESEND_DROPPED;
        return;
    }
    request->ops = queue->source->take(queue->source, write->ops.size);
    memcpy(request->ops, write->ops.data, write->ops.size);
    request->message->write.ops = slice_of(request->ops, write->ops.size);
    waiting->bytes += write->ops.size;
}

static void ops_drop(struct request_queue *queue, struct request *request) {
    if (request->ops == NULL) return;
    struct write *write = &request->message->write;
    queue->waiting_ops->bytes -= write->ops.size;
    queue->source->give(queue->source, request->ops, write->ops.size);
    request->ops = NULL;
    write->ops = SLICE_EMPTY;
    write->resend = RESEND_DROPPED;
}

void request_begin_long_wait(struct request_queue *queue, struct request *request) {
    if (request->ops == NULL) return;
    /* NOWAIT waits only briefly for a commit, and a repetition would renew that time. */
    if (request->wait == REQUEST_LOCK && request->message->write.wait_policy != WAIT_TIMEOUT)
        return;
    if (queue->waiting_ops->bytes > queue->waiting_ops->share_bytes / 2) ops_drop(queue, request);
}

/* Returns the size of a READ's parameters if they are large and its sender can repeat it. */
static size_t read_repeatable_bytes(const struct request_queue *queue,
                                    const struct message *message) {
    if (message->header.kind != MESSAGE_READ || queue->waiting_ops == NULL) return 0;
    const struct read *read = &message->read;
    return read->txn_number == 0 && read->parameters.size > 128 * KIB ? read->parameters.size : 0;
}

static void message_release(struct request_queue *queue, struct request *request) {
    const size_t read_bytes = read_repeatable_bytes(queue, request->message);
    if (read_bytes > 0) queue->waiting_ops->read_bytes -= read_bytes;
    ops_drop(queue, request);
    arena_close(&request->request_arena);
}

/* ---- requests ---- */

void request_queue_open(struct request_queue *queue, struct chunk_source *source,
                        uint32_t count_max) {
    CHECK(source != NULL);
    queue->source = source;
    queue->waiting_ops = NULL;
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
        message_release(queue, request);
    }
    deadline_close(&queue->timeout);
    pool_abandon(&queue->pool);
}

struct request *request_take(struct request_queue *queue, const struct message *message) {
    CHECK(message != NULL);
    const size_t read_bytes = read_repeatable_bytes(queue, message);
    if (read_bytes > 0 && queue->waiting_ops->read_bytes >= 4 * queue->waiting_ops->share_bytes)
        return NULL;
    struct request *request = pool_take(&queue->pool);
    if (request == NULL) return NULL;
    if (read_bytes > 0) queue->waiting_ops->read_bytes += read_bytes;
    arena_open(&request->request_arena, queue->source, 0);
    request->ops = NULL;
    if (ops_may_drop(queue, message))
        write_copy(queue, request, message);
    else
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
    message_release(queue, request);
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
          request->wait == REQUEST_DISK || request->wait == REQUEST_COVER);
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
