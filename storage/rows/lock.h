/* storage/rows/lock.h: row locks of one shard: S and X, FIFO queues, time-outs, deadlocks.
 *
 * A lock is named by table and hash of the primary key's bytes, so that a missing key can be locked
 * like a row. Two keys with the same 64-bit hash share a lock: that makes one wait too many, never
 * a wrong answer. Owners are writer slots (storage/rows/version.h).
 *
 *   (LOCK-1) Granted requests of one lock are compatible: any number of S, or one X. An owner has
 *       one request a lock.
 *   (LOCK-2) A request waits behind earlier waiting ones, even when it is compatible with the
 *       granted ones. Only an upgrade (its owner holds S, wants X) goes before those that hold
 *       nothing.
 *   (LOCK-3) An owner waits for at most one lock.
 *   (LOCK-4) Queueing a request looks for no deadlock, because the caller may give the wait up at
 *       once. The shard calls lock_find_victim when the request is really suspended. The detector
 *       in the system shard finds cycles over several shards from lock_wait_of (X10).
 *   - Grants are queued in the order in which they happen; the shard takes them with
 *     lock_grant_next and resumes the requests. Nothing depends on addresses.
 *   - Locks stay when a statement is undone, as in InnoDB, except those of its inserts.
 *   - The locks and ranges of an owner's latest round are tentative: lock_retract takes them back
 *     (X15). They are the newest in the owner's lists, so making them final costs nothing.
 *   - Table 0 is none: locks of that number are the gates of range_lock.h.
 */
#ifndef STORAGE_ROWS_LOCK_H
#define STORAGE_ROWS_LOCK_H

#include "storage/rows/memory.h"
#include "wire/request.h" /* enum lock_mode, enum wait_policy */

struct lock_table;

struct lock_name {
    uint32_t table_id;
    uint64_t key_hash; /* hash_bytes of the primary key's bytes */
};

enum lock_outcome {
    LOCK_GRANTED, /* now, or the owner already held it in this mode or a stronger one */
    LOCK_QUEUED,  /* lock_grant_next, lock_expire_next or lock_cancel will end it */
    LOCK_REFUSED, /* NOWAIT or SKIP LOCKED, and somebody is in the way */
    LOCK_FULL,    /* no memory for another lock */
};

struct lock_request {
    struct lock_name name;
    uint32_t owner;      /* writer slot */
    enum lock_mode mode; /* SHARED or EXCLUSIVE */
    enum wait_policy policy;
    uint64_t now_us;
    uint64_t deadline_us;  /* WAIT_TIMEOUT: when it gives up */
    uint64_t cookie;       /* comes back with the grant or the time-out */
    enum memory_need need; /* SHRINK at least */
    uint32_t weight;       /* of the owner's transaction, should it wait in a deadlock */
};

/* A wait that ended. */
struct lock_ended {
    uint32_t owner;
    uint64_t cookie;
    uint64_t wait_id;
};

/* Tables live in `arena`; locks in `memory`. `owner_count` is the number of writer slots. */
struct lock_table *lock_table_open(struct arena *arena, struct memory *memory,
                                   uint32_t owner_count);
/* Adds owners up to `owner_count`. Locks and waits stay as they are. */
void lock_table_grow(struct lock_table *table, struct arena *arena, uint32_t owner_count);
/* Gives the locks' memory back. */
void lock_table_close(struct lock_table *table);

MUST_USE enum lock_outcome lock_acquire(struct lock_table *table,
                                        const struct lock_request *request);
/* Whether lock_acquire would grant the request at once. The owner may be WRITER_NONE. */
bool lock_is_available(const struct lock_table *table, const struct lock_request *request);
/* Starts to fetch what lock_acquire will look at: the bucket; and, some time later, the first lock
 * in it. */
void lock_fetch(const struct lock_table *table, struct lock_name name);
void lock_fetch_first(const struct lock_table *table, struct lock_name name);
/* Mode in which the owner holds it; LOCK_NONE. */
enum lock_mode lock_held(const struct lock_table *table, struct lock_name name, uint32_t owner);
/* Who else holds the lock or waits for it, LOCK_BLOCKERS_MAX of them at most; how many there
 * are. */
#define LOCK_BLOCKERS_MAX 16
uint32_t lock_blockers(const struct lock_table *table, struct lock_name name, uint32_t owner,
                       uint32_t *owners_out);
/* The same for the other holders of the lock that `waiter` waits for, without its queue. */
uint32_t lock_awaited_holders(const struct lock_table *table, uint32_t waiter,
                              uint32_t *owners_out);
/* The owner has written the row: what says so says that it holds the lock. NOT_FOUND is no error:
 * nothing is noted. */
void lock_note_written(struct lock_table *table, struct lock_name name, uint32_t owner);
/* What the owner holds, newest first; false at the end. *cursor is 0 at the begin, and good as long
 * as the owner asks for no lock and releases none. */
struct lock_held {
    struct lock_name name;
    enum lock_mode mode;
    bool is_written; /* lock_note_written */
};
bool lock_held_next(const struct lock_table *table, uint32_t owner, uint32_t *cursor,
                    struct lock_held *held_out);
/* Releases one lock before the end (READ COMMITTED: a row that the filter dropped). NOT_FOUND: not
 * held. The owner must not wait for it. */
MUST_USE enum status lock_release_one(struct lock_table *table, struct lock_name name,
                                      uint32_t owner);
/* Releases a lock that the owner has asked for only once, because it does not need the row after
 * all. Any other lock stays. The owner must not be waiting. */
void lock_release_unneeded(struct lock_table *table, struct lock_name name, uint32_t owner);
/* After lock_forget_wait, the next request for a lock that a wait was granted counts as the first,
 * so that lock_release_unneeded can release it. lock_release_unclaimed releases it if no such
 * request has come. */
void lock_forget_wait(struct lock_table *table, struct lock_name name, uint32_t owner);
void lock_release_unclaimed(struct lock_table *table, struct lock_name name, uint32_t owner);
/* Releases the lock on the key of an undone insert. If the owner had a shared lock on the key
 * before, it keeps that. */
void lock_release_vacated(struct lock_table *table, struct lock_name name, uint32_t owner);
/* Makes the locks of the owner's earlier rounds final. The locks that it takes from now on are
 * tentative, unless lock_round is 0. */
void lock_enter_round(struct lock_table *table, uint32_t owner, uint32_t lock_round);
/* Takes back the tentative locks and ranges of that round, at most *budget_io of them, and counts
 * them off the budget. Returns false if some are left: call it again before any other request of
 * the owner. */
MUST_USE bool lock_retract(struct lock_table *table, uint32_t owner, uint32_t lock_round,
                           uint32_t *budget_io);
/* Releases up to `budget` ranges and locks of the owner, newest first; true when none is left. Its
 * wait, if any, is cancelled first. */
MUST_USE bool lock_release_all(struct lock_table *table, uint32_t owner, uint32_t budget);
/* Ends the owner's wait without a grant (KILL, statement time-out, victim of the cross-shard
 * detector); locks that it holds stay, and a grant that nobody has taken yet is not given out any
 * more. false: it does not wait. */
bool lock_cancel(struct lock_table *table, uint32_t owner);

/* The next grant since the last call, oldest first; false: no more. A grant stays valid when it is
 * taken late. */
bool lock_grant_next(struct lock_table *table, struct lock_ended *grant_out);
/* Earliest deadline of all waits; UINT64_MAX. */
uint64_t lock_deadline_next(const struct lock_table *table);
/* Ends one wait whose deadline is at or before now, earliest first; false: none. */
bool lock_expire_next(struct lock_table *table, uint64_t now_us, struct lock_ended *expired_out);

/* Locks held and waited for by the owner, and its ranges. */
uint64_t lock_count_of(const struct lock_table *table, uint32_t owner);
/* Locks with a holder or a waiter, over all owners. */
uint64_t lock_count(const struct lock_table *table);
uint32_t lock_wait_count(const struct lock_table *table);

/* ---- deadlocks (X10) ---- */

#define LOCK_NO_VICTIM UINT32_MAX
/* Looks for a cycle of waits through `owner`, which must be waiting. Returns the owner whose wait
 * is to be ended, or LOCK_NO_VICTIM. Further cycles may remain after that wait has ended. */
uint32_t lock_find_victim(struct lock_table *table, uint32_t owner);
/* The number of holders that lock_find_victim has looked at since the table was opened. */
uint64_t lock_visit_count(const struct lock_table *table);

struct lock_waiting {
    uint64_t wait_id; /* never used twice by a lock table */
    uint64_t since_us;
    uint32_t weight;
    uint32_t queue; /* waits with the same number wait for the same holders (WAIT-GRAPH-1) */
    bool is_first;  /* true for exactly one wait of each queue */
};
/* Returns false if the owner does not wait. */
bool lock_wait_of(const struct lock_table *table, uint32_t owner, struct lock_waiting *wait_out);
/* Walks the other holders of the lock that `waiter` waits for; returns false at the end. *cursor
 * starts at 0 and is valid until the table changes. */
bool lock_holder_next(const struct lock_table *table, uint32_t waiter, uint32_t *cursor,
                      uint32_t *holder_out);
/* Whether `waiter` waits for a lock that `holder` holds. */
bool lock_waits_for(const struct lock_table *table, uint32_t waiter, uint32_t holder);

#endif
