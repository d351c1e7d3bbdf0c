/* storage/rows/lock.h: a shard's lock manager, with shared and exclusive row locks, FIFO queues,
 * timeouts and deadlock detection.
 *
 * A lock is named by a table id and the 64-bit hash of a primary key, so a key without a row can be
 * locked too. Two keys with the same hash share a lock, which can cause a needless wait but never a
 * wrong result. The owner of a lock is a transaction, identified by its writer slot
 * (storage/rows/version.h).
 *
 *   (LOCK-1) A lock has any number of shared holders, or one exclusive holder. An owner holds a
 *       lock at most once.
 *   (LOCK-2) A request queues after earlier waiting requests, even if it is compatible with the
 *       holders. Only an upgrade from shared to exclusive goes ahead of owners that do not hold the
 *       lock.
 *   (LOCK-3) An owner waits for at most one lock.
 *   (LOCK-4) Queueing a request does not check for deadlocks, because the caller may cancel the
 *       wait at once. The shard calls lock_find_victim when it really suspends the request. The
 *       detector in the system shard finds cycles across shards from lock_wait_of (X10).
 *   - Grants are queued in the order in which they happen. The shard fetches them with
 *     lock_grant_next and resumes the requests. The order never depends on memory addresses.
 *   - A statement that is rolled back keeps its locks, as in InnoDB, except those on the rows that
 *     it inserted and on the entries of unique or global indexes that it changed.
 *   - A statement may lock rows in rounds, each of which is one attempt to lock a batch of rows.
 *     The locks and ranges of an owner's latest round are tentative, and lock_retract releases them
 *     (X15). They are the newest in the owner's lists, so making them final costs nothing.
 *   - No table has id 0. Locks with that id each stand for all range locks of one transaction, so
 *     that writers can wait for them (range_lock.h).
 */
#ifndef STORAGE_ROWS_LOCK_H
#define STORAGE_ROWS_LOCK_H

#include "row/table/access_mode.h"
#include "storage/rows/memory.h"

struct lock_table;

struct lock_name {
    uint32_t table_id;
    uint64_t key_hash; /* hash_bytes of the encoded primary key */
};

enum lock_outcome {
    LOCK_GRANTED, /* granted now, or already held in this mode or a stronger one */
    LOCK_QUEUED,  /* the wait ends through lock_grant_next, lock_expire_next or lock_cancel */
    LOCK_REFUSED, /* the lock is not free, and the policy is NOWAIT or SKIP LOCKED */
    LOCK_FULL,    /* no memory for another lock */
};

struct lock_request {
    struct lock_name name;
    uint32_t owner;      /* the slot of the requesting transaction */
    enum lock_mode mode; /* LOCK_SHARED or LOCK_EXCLUSIVE */
    enum wait_policy policy;
    uint64_t now_us;
    uint64_t deadline_us; /* when the wait times out; only for WAIT_TIMEOUT */
    uint64_t cookie;      /* returned with the grant or the timeout */
    /* how much of the memory reserve to allow; at least MEMORY_SHRINK is used */
    enum memory_need need;
    uint32_t weight; /* the transaction's work so far; a deadlock aborts the lightest */
};

/* Identifies a wait that ended with a grant or a timeout. */
struct lock_ended {
    uint32_t owner;
    uint64_t cookie;
    uint64_t wait_id;
};

/* Creates a lock table in `arena`. The locks themselves are allocated in `memory`. `owner_count` is
 * the number of transaction slots. */
struct lock_table *lock_table_open(struct arena *arena, struct memory *memory,
                                   uint32_t owner_count);
/* Makes room for `owner_count` transactions. Locks and waits stay as they are. */
void lock_table_grow(struct lock_table *table, struct arena *arena, uint32_t owner_count);
/* Applies memory_move to the hash buckets. Locks are short-lived, and stay where they are. */
void lock_table_compact(struct lock_table *table);
/* Releases all locks and frees their memory. */
void lock_table_close(struct lock_table *table);
/* Returns the status of a request with this outcome. A queued request has not failed. */
static inline MUST_USE enum status lock_outcome_status(enum lock_outcome outcome) {
    switch (outcome) {
    case LOCK_GRANTED:
    case LOCK_QUEUED: return STATUS_OK;
    case LOCK_REFUSED: return STATUS_LOCK_NOWAIT;
    case LOCK_FULL: return STATUS_FULL;
    }
    UNREACHABLE();
}

/* Grants a lock, queues the request, or refuses it. The owner must not be waiting already (LOCK-3).
 */
MUST_USE enum lock_outcome lock_acquire(struct lock_table *table,
                                        const struct lock_request *request);
/* Returns whether lock_acquire would grant the request at once. The owner may be WRITER_NONE. */
bool lock_is_available(const struct lock_table *table, const struct lock_request *request);
/* lock_fetch prefetches the hash bucket that lock_acquire will read. Some time later,
 * lock_fetch_first prefetches the first lock in that bucket. */
void lock_fetch(const struct lock_table *table, struct lock_name name);
void lock_fetch_first(const struct lock_table *table, struct lock_name name);
/* Returns the mode in which the owner holds the lock, or LOCK_NONE. */
enum lock_mode lock_held(const struct lock_table *table, struct lock_name name, uint32_t owner);
/* Iterates over the other owners that hold or await the lock of a request that cannot be granted,
 * in a conflicting mode. The holders come first. The table must not change meanwhile. */
struct lock_blockers {
    const struct lock_table *table;
    const struct lock_request *request;
    uint32_t inline_owner;     /* the only holder of a lock without a queue, or UINT32_MAX */
    uint32_t granted, waiting; /* the next entry of each list */
};
struct lock_blockers lock_blockers_of(const struct lock_table *table,
                                      const struct lock_request *request);
bool lock_blockers_next(struct lock_blockers *blockers, uint32_t *owner_out);
/* Stores up to LOCK_BLOCKERS_MAX other holders of the lock that `waiter` waits for. Returns their
 * number, or LOCK_BLOCKERS_MAX + 1 if there are more. */
#define LOCK_BLOCKERS_MAX 16
uint32_t lock_awaited_holders(const struct lock_table *table, uint32_t waiter,
                              uint32_t *owners_out);
/* Marks the owner's lock as belonging to a row that it has written. The logged write implies the
 * lock, so a prepare record need not list it. Does nothing if the owner does not hold the lock. */
void lock_note_written(struct lock_table *table, struct lock_name name, uint32_t owner);
/* A lock that an owner holds. lock_held_next iterates over them, newest first, and returns false at
 * the end. *cursor starts at 0 and is valid until the owner requests or releases a lock. */
struct lock_held {
    struct lock_name name;
    enum lock_mode mode;
    bool is_written; /* the owner has written the locked row */
};
bool lock_held_next(const struct lock_table *table, uint32_t owner, uint32_t *cursor,
                    struct lock_held *held_out);
/* Releases one lock before the transaction ends, as READ COMMITTED does for a row that fails the
 * filter. Returns NOT_FOUND if the owner does not hold it. The owner must not be waiting for this
 * lock. */
MUST_USE enum status lock_release_one(struct lock_table *table, struct lock_name name,
                                      uint32_t owner);
/* Releases the lock on a row that the transaction turned out not to need. It keeps a lock that the
 * transaction has requested more than once, because an earlier request may rely on it. The
 * transaction must not be waiting. */
void lock_release_unneeded(struct lock_table *table, struct lock_name name, uint32_t owner);
/* Like lock_release_unneeded, for a row that a scan has locked and does not return. If the scan has
 * upgraded a shared lock, that lock becomes shared again, as in InnoDB. */
void lock_release_rejected(struct lock_table *table, struct lock_name name, uint32_t owner);
/* A request that waited for a lock runs again from its start, and so asks for the lock a second
 * time. lock_release_unneeded releases only locks that were requested once, so lock_forget_wait
 * makes that second request count as the first. If the resumed request never asks for the lock
 * again, lock_release_unclaimed releases it. */
void lock_forget_wait(struct lock_table *table, struct lock_name name, uint32_t owner);
void lock_release_unclaimed(struct lock_table *table, struct lock_name name, uint32_t owner);
/* Releases the lock on the key of a rolled-back write. If the owner held a shared lock on the key
 * before, it keeps that. */
void lock_release_undone(struct lock_table *table, struct lock_name name, uint32_t owner);
/* Makes the owner's lock shared, if it holds one. The owner must not have written the row. */
void lock_downgrade(struct lock_table *table, struct lock_name name, uint32_t owner);
/* Begins a new lock round of the transaction. A round is one attempt of a statement to lock a batch
 * of rows. The locks of the current round are tentative, which means that lock_retract can release
 * them before the transaction ends (X15). This call makes the locks of earlier rounds final. With
 * lock_round 0, new locks are final at once. */
void lock_enter_round(struct lock_table *table, uint32_t owner_number, uint32_t lock_round);
/* Gives back the row and range locks that the transaction took in `lock_round`, one attempt of a
 * statement to lock a batch of rows. It releases at most *budget_io of them, and subtracts their
 * number from the budget. Returns false if some are left. It must then be called again before any
 * other request of the transaction. */
MUST_USE bool lock_retract(struct lock_table *table, uint32_t owner, uint32_t lock_round,
                           uint32_t *budget_io);
/* Cancels the owner's wait, if any, and releases up to `budget` of its ranges and locks, newest
 * first. Returns true when none is left. */
MUST_USE bool lock_release_all(struct lock_table *table, uint32_t owner, uint32_t budget);
/* Ends the owner's wait without a grant, for KILL, a statement timeout or a deadlock victim. The
 * owner keeps the locks that it holds, but lock_grant_next will not report a grant that is still
 * queued. Returns false if the owner was not waiting. */
bool lock_cancel(struct lock_table *table, uint32_t owner);

/* Removes the oldest queued grant into grant_out, or returns false if there is none. The owner
 * holds the lock from the moment of the grant, however late this is called. */
bool lock_grant_next(struct lock_table *table, struct lock_ended *grant_out);
/* Returns the earliest deadline of all waits, or UINT64_MAX if no request is waiting. */
uint64_t lock_deadline_next(const struct lock_table *table);
/* Cancels the wait with the earliest deadline if that is at or before now_us. Returns false if no
 * wait has expired. */
bool lock_expire_next(struct lock_table *table, uint64_t now_us, struct lock_ended *expired_out);

/* Returns the number of locks and ranges that the owner holds or waits for. */
uint64_t lock_count_of(const struct lock_table *table, uint32_t owner_number);
/* Returns the memory of the owner's range locks, whose keys may be long. */
uint64_t lock_range_bytes_of(const struct lock_table *table, uint32_t owner_number);
/* Returns the number of locks that have a holder or a waiter. */
uint64_t lock_count(const struct lock_table *table);
uint32_t lock_wait_count(const struct lock_table *table);

/* ---- deadlocks (X10) ---- */

#define LOCK_NO_VICTIM UINT32_MAX
/* Searches the wait-for graph for a cycle through `requester`, which must be waiting. Returns the
 * victim whose wait must be ended, or LOCK_NO_VICTIM. Other cycles may remain after that. */
uint32_t lock_find_victim(struct lock_table *table, uint32_t requester);
/* Returns how many holders lock_find_victim has visited since the table was opened. */
uint64_t lock_visit_count(const struct lock_table *table);

struct lock_waiting {
    uint64_t wait_id; /* unique within the lock table */
    uint64_t since_us;
    uint32_t weight;
    uint32_t queue; /* waits with the same number wait for the same holders (WAIT-GRAPH-1) */
    bool is_first;  /* true for exactly one wait of each queue */
};
/* Describes the owner's wait for the cross-shard deadlock detector. Returns false if the owner is
 * not waiting. */
bool lock_wait_of(const struct lock_table *table, uint32_t owner, struct lock_waiting *wait_out);
/* Iterates over the other holders of the lock that `waiter` waits for, and returns false at the
 * end. *cursor starts at 0 and is valid until the table changes. */
bool lock_holder_next(const struct lock_table *table, uint32_t waiter, uint32_t *cursor,
                      uint32_t *holder_out);
/* Returns whether `waiter` waits for a lock that `holder` holds. */
bool lock_waits_for(const struct lock_table *table, uint32_t waiter, uint32_t holder);

#endif
