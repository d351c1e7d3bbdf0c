/* storage/rows/request_queue.h: the requests that are suspended inside a shard.
 *
 * A suspended request holds a copy of its message in its own arena, and the reason why it waits.
 * When the wait ends, its handler runs again from the start. A handler records in the request any
 * work that it must not repeat.
 *
 *   (REQUEST-QUEUE-1) A request waits for one thing at a time, and is in at most one queue.
 *   - A request is answered exactly once, unless the connection to its SQL daemon is lost.
 *   (REQUEST-QUEUE-2) Requests run in the order in which they became ready, with at most
 *       STEP_ROWS_MAX rows of work per event.
 */
#ifndef STORAGE_ROWS_REQUEST_QUEUE_H
#define STORAGE_ROWS_REQUEST_QUEUE_H

#include "base/deadline.h"
#include "base/list.h"
#include "base/pool.h"
#include "base/scheduler.h"
#include "storage/rows/fragment_cache.h"
#include "storage/rows/version.h"
#include "storage/rows/wait_clock.h"
#include "wire/step.h"

enum request_wait {
    REQUEST_READY,       /* in the ready queue; runs at the end of the event loop's iteration */
    REQUEST_LOCK,        /* waits for a row lock; the grant carries the request's id */
    REQUEST_OUTCOME,     /* waits for the outcome of a prepared transaction (T7, T8) */
    REQUEST_TRANSACTION, /* waits for an earlier request of its own transaction */
    REQUEST_MEMORY,      /* waits for memory that is being freed */
    REQUEST_DISK,        /* waits for blocks of the sorted files (L7) */
    REQUEST_BUCKET,      /* is held while a bucket changes its owner (E3, E5) */
    REQUEST_ROLE,        /* waits for a failover to finish (X6) */
    /* The request is a read on a backup. It waits until the backup has applied the log up to the
     * position that the primary has named, the read index (T11). */
    REQUEST_COVER,
    REQUEST_NEXT_STEP, /* is long work, and waits for a quantum */
    REQUEST_RUNNING,
};

/* The memory in which a request keeps its progress between steps. The struct lies in that arena. */
struct request_progress {
    struct arena arena;
    uint64_t *total; /* the bytes that all such requests of the store have counted */
    size_t counted_bytes;
};

/* The operations that the waiting WRITE requests of a store keep, and could drop (M3). */
struct waiting_ops {
    uint64_t bytes, share_bytes;
    uint64_t read_bytes; /* the large parameters of the READ requests that wait */
    uint64_t invite_us;  /* when the next request may ask for its operations again */
};

struct request {
    struct list_link link; /* in the queue of the event that it waits for (REQUEST-QUEUE-1) */
    struct list_link all_link;
    struct arena request_arena;
    struct message *message; /* a copy in request_arena */
    uint8_t *ops; /* the operations of that message if they count as waiting_ops, or NULL */
    enum request_wait wait;
    uint64_t id;          /* unique and ascending; matches a granted lock to its request */
    uint32_t writer_slot; /* the writer slot of its transaction, or WRITER_NONE */
    /* Whether the request's short wait for a lock or for memory has timed out. It runs once more
     * and must not wait again. */
    bool is_last_try;
    /* Whether this queued unlock or deferred write may run although a rollback has skipped its
     * sequence number (X2). */
    bool is_counted;
    bool has_yielded;        /* It has become long work, whatever its header says. */
    uint8_t renewal_count;   /* how often its wait for memory was renewed */
    uint64_t eviction_turn;  /* the turn of the hand during which that wait first began */
    uint64_t since_us;       /* when its wait for memory began or was renewed */
    uint64_t held_us;        /* when it first waited for a moving bucket, or 0 */
    uint64_t throttled_us;   /* when it first paused for lack of room, or 0 */
    struct deadline timeout; /* limits a wait for an outcome, a bucket or the disk */
    uint64_t ticket;         /* the blocks for which it waits in state REQUEST_DISK */
    uint64_t disk_since_us;  /* when it first waited for blocks after its last progress, or 0 */
    uint32_t disk_wait_count;
    struct fragment_pins pins; /* the rows that it is about to write */
    /* The writer slot of the transaction whose earlier request this one waited for (PARTICIPANT-2),
     * or WRITER_NONE. */
    uint32_t queued_slot;
    struct wait_clock waits;
    struct request_progress *progress; /* It is freed with the request, and may be NULL. */
    struct change_progress *change;    /* of a CHANGE that lasts several steps; in request_arena */
    struct scheduler_entry job;        /* It is queued in the state REQUEST_NEXT_STEP. */
};

struct request_queue {
    struct chunk_source *source;
    struct waiting_ops *waiting_ops; /* If the owner leaves it NULL, no operations are dropped. */
    struct pool pool;
    struct list ready;            /* requests that can run again, in order (REQUEST-QUEUE-2) */
    struct list all;              /* all requests, oldest first */
    struct deadline_heap timeout; /* deadlines of the requests that have a timeout */
    uint64_t next_id;
};

void request_queue_open(struct request_queue *queue, struct chunk_source *source,
                        uint32_t count_max);
/* Frees all requests without answering them. */
void request_queue_close(struct request_queue *queue);
/* Creates a request with a copy of `message`. Returns NULL if count_max requests exist, and the
 * caller then answers BUSY. A large READ may get that too, and the copy of a WRITE may lack its
 * operations (M3). */
struct request *request_take(struct request_queue *queue, const struct message *message);
void request_give(struct request_queue *queue, struct request *request);
/* Keeps half of the share of waiting_ops from requests that now wait for another request. */
void request_begin_long_wait(struct request_queue *queue, struct request *request);
/* Moves a request to the end of `list`, and records why it waits. */
void request_wait_in(struct list *list, struct request *request, enum request_wait wait);
/* Sets the deadline of a request that waits for an outcome, a bucket, the disk or a read index.
 * request_expire_next returns the request at that time, unless it became ready or was freed
 * before. */
void request_wait_until(struct request_queue *queue, struct request *request, uint64_t at_us);
/* Returns the next request whose deadline has passed, or NULL. The request stays in its queue. */
struct request *request_expire_next(struct request_queue *queue, uint64_t now_us);
void request_make_ready(struct request_queue *queue, struct request *request);
/* Ends a request's wait, so that the caller can run it at once. */
void request_resume(struct request_queue *queue, struct request *request);
/* Removes and returns the first ready request, or returns NULL if there is none. */
struct request *request_next_ready(struct request_queue *queue);

/* Counts `bytes` for the request instead of its former size. Returns false, and changes nothing, if
 * the total would exceed total_max. */
MUST_USE bool request_progress_count(struct request_progress *progress, size_t bytes,
                                     uint64_t total_max);
void request_progress_close(struct request_progress *progress);

#endif
