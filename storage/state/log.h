/* storage/state/log.h: one replica's view of a shard's log: its positions, its term history, and
 * the queue of waiters.
 *
 *     ... applied | confirmed, not yet applied | not confirmed ... appended |
 *                                                a new primary may truncate these (R4)
 *
 *   (STATE-LOG-1) Positions number a shard's records without gaps, across all terms. Always applied
 *       <= confirmed <= appended. On a primary, a position is confirmed only after the local disk
 *       has stored it (`kept`). A backup may learn that a position is confirmed before its own disk
 *       has it.
 *   (STATE-LOG-2) Everything that waits for a position to be confirmed is a log_waiter in
 *       `waiters`, in ascending order of position.
 *   (STATE-LOG-3) Checkpoints and copies are fuzzy, and a long transaction is applied in several
 *       steps. So the rows may contain changes above `applied`, up to `reach`. All of those changes
 *       are confirmed (R3).
 *
 * An append never fails. If the redo buffer is full, the record waits in the in-memory tail until
 * shard_log_feed passes it on.
 */
#ifndef STORAGE_STATE_LOG_H
#define STORAGE_STATE_LOG_H

#include "base/list.h"
#include "storage/log/log_tail.h"

struct shard;

/* The kind of record that a waiter waits for, which selects the function that log_waiter_notify
 * calls (STATE-LOG-2). */
enum log_waiter_kind {
    WAITER_COMMIT,       /* a single-shard commit */
    WAITER_PREPARE,      /* the prepare of a multi-shard transaction */
    WAITER_COMPLETE,     /* the outcome of a prepared transaction */
    WAITER_ABORT_MARKER, /* a record that aborts a transaction before its PREPARE (X4) */
    WAITER_SCHEMA,       /* a schema change */
    WAITER_TERM,         /* the record that begins this primary's term */
    WAITER_COUNTER,      /* the reservation of a range of the snapshot counter */
    WAITER_SEQUENCE,     /* the reservation of a range of AUTO_INCREMENT values */
};
struct log_waiter {
    struct list_link link; /* in log.waiters */
    uint64_t position;
    uint64_t kept_us; /* when the local disk stored the record, or 0 until then */
    enum log_waiter_kind kind;
    bool had_backups; /* the shard had a backup in sync when the wait began */
};

/* An entry of the term history, which records where each term begins in the log (R4). */
struct shard_term {
    uint32_t term;
    uint64_t first_position; /* the position of the record that begins the term */
};
#define SHARD_TERMS_MAX 1024 /* the history forgets its oldest term beyond this many */

struct shard_log {
    uint64_t appended; /* the last position in the in-memory tail */
    uint64_t fed;      /* the last position passed to the redo log; lags while its buffer is full */
    /* the last position that the local disk has stored as the durability mode requires */
    uint64_t kept;
    uint64_t synced;    /* the last position that is synced to the local disk */
    uint64_t confirmed; /* the last position that all required replicas are known to have stored */
    uint64_t applied;   /* the last position that is applied to the rows */
    /* The highest log position whose changes any row may contain. It exceeds `applied` after a
     * fuzzy checkpoint was loaded, or while a long transaction is partly applied (STATE-LOG-3). */
    uint64_t reach;
    uint64_t restored; /* the position of the tables and files that were loaded, or 0 */
    size_t done_bytes; /* how many of the next record's changes are done (STATE-ROWS-1) */
    uint64_t ticket;   /* the blocks for which a record or a failover has last waited, or 0 */
    uint64_t retry_us; /* when a damaged block that one of them needs is read again, or 0 */
    struct log_tail tail;
    struct shard_term *terms; /* in ascending order */
    uint32_t term_count;
    struct list waiters; /* struct log_waiter, by position (STATE-LOG-2) */
    bool is_apply_due;   /* `confirmed` has advanced, so shard_settle must apply records */
};

void shard_log_open(struct shard *shard);
/* Empties the log before the shard is reloaded from the primary or from another checkpoint. */
void shard_log_forget(struct shard *shard);
/* Makes the log continue after `position`, up to which the newly loaded rows reflect it. */
void shard_log_begin_at(struct shard *shard, uint64_t position);
/* Appends an encoded record to the log in memory and, if its buffer has room, to the redo log. */
void shard_log_append(struct shard *shard, struct slice record);
/* Truncates the records after `position`, which must not be confirmed (R4). */
void shard_log_cut(struct shard *shard, uint64_t position);
/* Passes records to the redo log that did not fit into its buffer earlier. */
void shard_log_feed(struct shard *shard);
/* Records that all required replicas have the log up to `position`, so that it may be applied. */
void shard_log_confirm(struct shard *shard, uint64_t position);
/* Records that the local disk has stored the log up to `kept`, and has synced it up to `synced`. */
void shard_log_keep(struct shard *shard, uint64_t kept, uint64_t synced);
/* Returns the term of the record at `position`, or 0 if it is unknown. */
uint32_t shard_log_term(const struct shard *shard, uint64_t position);
void shard_log_begin_term(struct shard *shard, uint32_t term, uint64_t first_position);
/* Returns the term history for a peer, packed as pairs of u32 term and u64 first position. */
struct slice shard_log_history(const struct shard *shard, struct arena *arena);
/* Returns whether the bytes have a valid length for a packed term history. */
bool shard_log_is_history(struct slice history);
/* Returns the last position at which this log agrees with a peer's log, given the peer's term
 * history and last position. */
uint64_t shard_log_common(const struct shard *shard, struct slice history, uint64_t last_position);

/* Queues `waiter` until all required replicas have the last appended record (STATE-LOG-2). */
void shard_wait_for_log(struct shard *shard, struct log_waiter *waiter, enum log_waiter_kind kind);
/* Returns the waiter for `position`, or NULL. The position must be the next one to be applied. */
struct log_waiter *shard_log_waiter_at(struct shard *shard, uint64_t position);

#endif
