/* storage/state/log.h: the log of a shard as this replica has it: its positions, its terms, and who
 * waits for it.
 *
 *   tail:  | applied | confirmed | kept ... | appended |
 *            forgotten  waits for   may still be cut (R4)
 *            in time    its turn
 *
 *   (STATE-LOG-1) Positions of a shard count its records without gaps over all terms. applied <=
 *       confirmed <= kept <= appended: rows hold applied ones, every required replica keeps
 *       confirmed ones, this disk kept ones.
 *   (STATE-LOG-2) Whatever waits for a position is a log_waiter in `waiters`, in rising order of
 *       position.
 *   (STATE-LOG-3) Rows of a checkpoint or a copy are fuzzy, and a long transaction is applied in
 *       steps: up to `reach` rows may be newer than applied. All of it was confirmed (R3).
 *
 * A record goes to redo at once; while redo has no room it waits in the tail, so an append never
 * fails.
 */
#ifndef STORAGE_STATE_LOG_H
#define STORAGE_STATE_LOG_H

#include "base/list.h"
#include "storage/log/log_tail.h"

struct shard;

/* What happens when a position is confirmed (STATE-LOG-2). */
enum log_waiter_kind {
    WAITER_COMMIT,       /* of a transaction: one-shard commit */
    WAITER_PREPARE,      /* of a transaction */
    WAITER_COMPLETE,     /* of a transaction: its outcome is on record */
    WAITER_ABORT_MARKER, /* of an outcome */
    WAITER_SCHEMA,       /* of a schema change */
    WAITER_TERM,         /* the record that begins this primary's term */
    WAITER_COUNTER,      /* a range of the snapshot counter is reserved */
    WAITER_SEQUENCE,     /* a range of a sequence is reserved */
};
struct log_waiter {
    struct list_link link; /* in log.waiters */
    uint64_t position;
    enum log_waiter_kind kind;
};

/* Term history: where each term of this replica's log begins (R4). */
struct shard_term {
    uint32_t term;
    uint64_t first_position; /* of its TERM record */
};
#define SHARD_TERMS_MAX 1024 /* kept; older ones are merged into the first */

struct shard_log {
    uint64_t appended;  /* last position in memory */
    uint64_t fed;       /* last position handed to redo; below `appended` while redo is full */
    uint64_t kept;      /* last position that this disk keeps as the durability asks */
    uint64_t synced;    /* last position that is on this disk for sure */
    uint64_t confirmed; /* last position known to be kept by every required replica */
    uint64_t applied;   /* last position that the rows hold */
    uint64_t reach;     /* newest row that may be here above `applied` (STATE-LOG-3) */
    struct log_tail tail;
    struct shard_term *terms; /* rising */
    uint32_t term_count;
    struct list waiters; /* STATE-LOG-2 */
    bool is_apply_due;   /* more is confirmed: the shard's machine applies it in this step */
};

void shard_log_open(struct shard *shard);
/* An empty log: a full copy or another checkpoint follows. */
void shard_log_forget(struct shard *shard);
/* What was brought holds the log up to `position`; it goes on behind that. */
void shard_log_begin_at(struct shard *shard, uint64_t position);
/* One record behind the others: into the tail, to redo, and the term history. */
void shard_log_append(struct shard *shard, struct slice record);
/* Records above `position` are void (R4). */
void shard_log_cut(struct shard *shard, uint64_t position);
/* Gives redo what it has no room for yet. */
void shard_log_feed(struct shard *shard);
/* Every required replica keeps the log up to `position`, or the primary says so. */
void shard_log_confirm(struct shard *shard, uint64_t position);
/* This disk keeps the log up to `kept`; `synced` of it for sure. */
void shard_log_keep(struct shard *shard, uint64_t kept, uint64_t synced);
/* Term of the record at `position`; 0: unknown. */
uint32_t shard_log_term(const struct shard *shard, uint64_t position);
void shard_log_begin_term(struct shard *shard, uint32_t term, uint64_t first_position);
/* The terms, packed for a peer: u32 term, u64 first position. */
struct slice shard_log_history(const struct shard *shard, struct arena *arena);
/* Whether those bytes can be one. */
bool shard_log_is_history(struct slice history);
/* Last position at which a log with that history and end agrees with this one. */
uint64_t shard_log_common(const struct shard *shard, struct slice history, uint64_t last_position);

/* Queues `waiter` for the position that was appended last (STATE-LOG-2). */
void shard_wait_for_log(struct shard *shard, struct log_waiter *waiter, enum log_waiter_kind kind);
/* Who waits for `position`, the next to be applied; NULL: nobody. */
struct log_waiter *shard_log_waiter_at(struct shard *shard, uint64_t position);

#endif
