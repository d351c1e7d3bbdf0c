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
 *   (RANGE-LOCK-3) The number of an owner's ranges is bounded. When it has too many, its ranges in
 *       each index are merged into one, from the lowest start to the highest end.
 *   (RANGE-LOCK-4) A write to a table without range locks pays only for one test (range_is_any).
 *   (RANGE-LOCK-6) Lock escalation: a range may also stand for shared locks on all rows in it. A
 *       transaction that wants such a row exclusively waits for the gate first. A large shared scan
 *       thus needs no memory per row. Very many shared lookups of primary keys are replaced in the
 *       same way, by one range over the whole table.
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
    bool covers_rows; /* the range also locks its rows in shared mode (RANGE-LOCK-6) */
};
/* Locks a range, which never waits. Returns FULL if there is no memory. The owner must not be
 * waiting for a lock. */
MUST_USE enum status range_lock(struct lock_table *table, const struct range_request *wanted);

/* Returns false if the table certainly has no range locks. It may return true because of another
 * table in the same hash list. */
bool range_is_any(const struct lock_table *table, uint32_t table_id);
/* Returns whether any transaction holds a range in this index. */
bool range_is_in(const struct lock_table *table, struct range_place place);
/* Returns whether some range in this index also locks its rows (RANGE-LOCK-6). */
bool range_covers_rows_in(const struct lock_table *table, struct range_place place);
/* An index entry that a transaction wants to add or lock. range_blocks_entry returns whether
 * another transaction's range lock blocks it. If so, gate_out gets the name of the lock to wait
 * for: the gate, an exclusive lock that the other transaction holds as long as it has range locks.
 */
struct range_entry {
    struct range_place place;
    struct slice key;
    uint32_t owner;   /* the transaction that writes or locks the row */
    bool is_existing; /* the row exists, so only a range that locks its rows blocks it */
};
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
    bool covers_rows;
};
bool range_held_next(const struct lock_table *table, uint32_t owner, uint32_t *cursor,
                     struct range_held *held_out);

#endif
