/* storage/rows/range_lock.h: key-range locks, which prevent phantom rows (X12).
 *
 * A row lock protects a row that was read. A range lock keeps new rows out of an interval of one
 * index that a transaction has scanned in this shard. A write that would add an index entry inside
 * another transaction's range must wait.
 *
 *   (RANGE-LOCK-1) Ranges never conflict with each other, like InnoDB's gap locks. Locking a range
 *       therefore never waits and never completes a deadlock cycle.
 *   (RANGE-LOCK-2) A transaction that holds ranges also holds its gate, an exclusive lock with
 *       table id 0, until its last range is released. A blocked writer requests that gate in shared
 *       mode. It thus waits as for any row lock and appears in the wait-for graph (LOCK-4, X10).
 *       Once it gets the gate, it checks the ranges again.
 *   (RANGE-LOCK-3) The number of an owner's ranges is bounded. When it has too many of one row
 *       mode, those in each index that has more than a few are merged into one final range, from
 *       the lowest start to the highest end.
 *   (RANGE-LOCK-4) A write to a table without range locks pays only for one test (range_is_any).
 *   (RANGE-LOCK-6) Lock escalation: a covering range also stands for shared or exclusive locks on
 *       the rows in it. A transaction that wants a new lock in a conflicting mode waits for the
 *       gate first. A merged range may contain rows that others have locked, so a range only keeps
 *       others out, and its owner still requests each row that it uses.
 *   (RANGE-LOCK-7) A pending version may stand for the exclusive lock on its row, like InnoDB's
 *       implicit locks. Its writer then holds a gate until it ends. Others wait there for all of
 *       its rows in that table, so they never get the row lock while the version is pending.
 */
#ifndef STORAGE_ROWS_RANGE_LOCK_H
#define STORAGE_ROWS_RANGE_LOCK_H

#include "storage/rows/lock.h"
#include "storage/rows/range_tree.h"

#define RANGES_OF_OWNER_MAX 1024 /* an owner's ranges are merged above this count (RANGE-LOCK-3) */

struct range_place {
    uint32_t table_id;
    uint32_t index_id; /* 0 is the primary key */
};
struct range_request {
    struct range_place place;
    struct range_end lower, upper;
    uint32_t owner;
    /* how much of the memory reserve to allow; at least MEMORY_SHRINK is used */
    enum memory_need need;
    enum lock_mode row_mode; /* LOCK_NONE, or the mode of a covering range (RANGE-LOCK-6) */
};
/* Locks a range, which never waits. Returns FULL if there is no memory. It is tentative during a
 * lock round. */
MUST_USE enum status range_lock(struct lock_table *table, const struct range_request *wanted);
/* Locks the rows with the primary keys from `first` to `last` exclusively, in place of implicit
 * locks. The range is final unless all of the owner's locks are tentative. It may use all of the
 * memory reserve. */
MUST_USE enum status range_lock_rows(struct lock_table *table, uint32_t table_id,
                                     struct slice first, struct slice last, uint32_t owner);
/* Releases a row lock that the running request has just taken, and returns its mode. The request
 * must lock a covering range in the same step, or fail. Returns LOCK_NONE and changes nothing if
 * the owner had the lock before, or if another waits for it. */
enum lock_mode lock_release_for_range(struct lock_table *table, struct lock_name name,
                                      uint32_t owner);
struct lock_usage {
    uint32_t held_count;     /* row locks */
    uint32_t replaced_count; /* row locks that ranges or pending versions have replaced */
    uint32_t covering_count; /* covering ranges */
};
struct lock_usage lock_usage_of(const struct lock_table *table, uint32_t owner);

/* Lets the owner's pending versions in a table stand for their locks, until the owner ends
 * (RANGE-LOCK-7). The owner may be waiting, or in a lock round. Returns false without memory. */
MUST_USE bool lock_allow_implicit(struct lock_table *table, uint32_t table_id, uint32_t owner);
/* Returns whether that was done for this table, or for another in the same hash list. */
bool lock_may_be_implicit(const struct lock_table *table, uint32_t table_id, uint32_t owner);
/* After lock_allow_implicit, frees the lock of a row with a pending version of the owner, unless
 * another owner waits for it. This invalidates the cursors of lock_held_next. */
void lock_make_implicit(struct lock_table *table, struct lock_name name, uint32_t owner);

/* Returns false if the table certainly has no range locks and no implicit locks. It may return true
 * because of another table in the same hash list. */
bool range_is_any(const struct lock_table *table, uint32_t table_id);
/* Works like range_is_any, but ignores the ranges that do not cover their rows. */
bool range_may_cover(const struct lock_table *table, uint32_t table_id);
/* An index entry that a transaction wants to add or lock. range_blocks_entry returns whether
 * another transaction's range lock blocks it. If so, gate_out gets the name of the lock to wait
 * for: the gate, an exclusive lock that the other transaction holds as long as it has range locks.
 */
struct range_entry {
    struct range_place place;
    struct slice key;
    uint32_t owner;      /* the transaction that writes or locks the row */
    enum lock_mode mode; /* the wanted lock on an existing row, or LOCK_NONE for a new entry */
};
/* Returns whether the entry's index has a range of a conflicting mode. It ignores the key. */
bool range_may_block(const struct lock_table *table, const struct range_entry *entry);
bool range_blocks_entry(const struct lock_table *table, const struct range_entry *entry,
                        struct lock_name *gate_out);
/* Iterates over the owners of all ranges that block the entry, and returns false at the end.
 * *cursor starts at 0 and is valid until the table changes. */
bool range_blocker_next(const struct lock_table *table, const struct range_entry *entry,
                        uint32_t *cursor, uint32_t *owner_out);
/* Returns the name of the lock (the gate) on which writers wait for this owner's range locks. */
struct lock_name range_gate_of(const struct lock_table *table, uint32_t owner);
static inline bool lock_is_gate(const struct lock_name *name) { return name->table_id == 0; }

/* A range that an owner holds. range_held_next iterates over them like lock_held_next, so that a
 * prepare record can list them (X6). */
struct range_held {
    struct range_place place;
    struct range_end lower, upper;
    enum lock_mode row_mode;
};
bool range_held_next(const struct lock_table *table, uint32_t owner, uint32_t *cursor,
                     struct range_held *held_out);

#endif
