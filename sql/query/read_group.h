/* read_group.h: overlaps the requests of consecutive reads that a client has sent without waiting.
 *
 * A plain read is a SELECT that takes no locks, has no side effects, and does not depend on what an
 * earlier SELECT leaves in the session. When one begins, the session looks ahead at the statements
 * that have already arrived, and queues the plain reads that follow it. It then takes a snapshot,
 * and opens the first scan of each queued read.
 *
 *     statement 1   plan 1, 2, 3   snapshot   send 1, 2, 3   wait   rows of 1
 *     statement 2                                                              rows of 2
 *     statement 3                                                                         rows of 3
 *
 *   (READ-GROUP-1) Each queued read still runs in its turn, through all the steps of a statement.
 *       It only takes over its plan and its open scan. Looking ahead discards errors and warnings,
 *       so the statement raises them itself.
 *   (READ-GROUP-2) All reads of a group use one snapshot and one value of NOW(). The snapshot is
 *       requested after the last of them has arrived, so each sees every commit that was
 *       acknowledged before it was sent. They behave as if they had run one by one in no time.
 *   (READ-GROUP-3) The group gives up its snapshot and its scans if the dictionary changes, if a
 *       transaction is rolled back, or if it grows old. The reads that are still queued then form
 *       a new group at a newer snapshot, so a client never goes back in time. Table locks and
 *       grants are in the dictionary, so a scan that was sent ahead cannot evade them.
 */
#ifndef SQL_QUERY_READ_GROUP_H
#define SQL_QUERY_READ_GROUP_H

#include "sql/query/query.h"

/* A plain read that waits for its turn. */
struct queued_read {
    struct list_link link;
    struct arena arena; /* Holds this struct, the statement and its early scan. */
    /* The `look_ahead` function of the group sets the following six fields. */
    struct query query;
    struct slice database;               /* The database of unqualified names. */
    struct slice sent_text;              /* The text for the process list. */
    struct prepared_statement *prepared; /* The statement to execute, or NULL for SQL text. */
    const struct value *sent_values;     /* Its values before their conversion, for the logs. */
    size_t rest_size; /* The bytes that follow the statement in a text of several statements. */
    struct plan_entry *entry;
    struct early_scan early;
    uint32_t request_count; /* The requests that the early scan has sent. */
    bool is_started;        /* The group has tried to open the early scan. */
};

struct read_group {
    /* The statements that follow the running one. sql/statement/pipeline.c sets these fields. */
    struct slice rest;         /* The remainder of a text of several statements. */
    struct pipeline *pipeline; /* The connection's input, or NULL. */
    size_t offset;             /* The position in `pipeline` up to which reads are queued. */
    /* Describes the next statement if it may be a plain read, and advances `rest` or `offset`. */
    bool (*look_ahead)(struct session *session, struct queued_read *read);

    struct list queue;
    struct queued_read *running; /* The running statement if it was queued, or NULL. */
    /* Holds the snapshot, and the early scans of autocommit reads. NULL if there is no group. */
    struct txn *reader;
    /* The group holds its dictionary, because an early scan uses its table between statements. */
    struct schema *schema;
    uint32_t request_count; /* The requests of early scans whose statements have not ended. */
    uint64_t since_us;
    int64_t now_us; /* The value of NOW() for the reads of the group. */
};

void read_group_open(struct session *session);
/* Appends the next statement to the queue, and returns true, if it is a plain read. It may suspend
 * the fiber while it plans the statement. */
bool read_group_queue_next(struct session *session);
/* Removes the oldest queued read from the queue, and makes it the running one. */
struct queued_read *read_group_take(struct session *session);
/* Frees the running read, if there is one, after its statement has ended. */
void read_group_finish(struct session *session);
/* Is called when a client's statement has begun in its transaction. If it is a plain read, this
 * makes it part of a group, or begins a group if more plain reads follow. It fails only if the
 * transaction gets no snapshot. */
MUST_USE enum status read_group_join(struct session *session, const struct query *query,
                                     const struct plan_entry *entry);
/* Closes the early scans and gives up the snapshot (READ-GROUP-3). The reads stay queued. */
void read_group_dissolve(struct session *session);
/* Discards the running read and the queued ones. */
void read_group_clear(struct session *session);

#endif
