/* storage/rows/range_lock.h: what transactions have looked through, so that nothing new comes into
 * it before they have ended.
 *
 * A row lock keeps a row as it was read; a range keeps away the rows that were not there. It is an
 * interval of one index of one table's rows in this shard. What is written brings entries into
 * indexes; if another transaction's range holds such an entry, its writer waits.
 *
 *   (RANGE-LOCK-1) Ranges do not exclude each other, whatever overlaps: who has looked at the same
 *       gap is no hindrance. So to lock a range never waits, and never closes a circle.
 *   (RANGE-LOCK-2) Who holds a range holds its own gate, an exclusive row lock of no table, and
 *       gives it back behind his last range. Who may not write yet asks for the gate, shared: so he
 *       waits as for any row, with a place in the graph of waits (LOCK-4, X10). When he has it, he
 *       looks again.
 *   (RANGE-LOCK-3) An owner's ranges are bounded. When they become too many, those of each index
 *       are joined to one, from the first begin to the last end; they are fewer then than the
 *       indexes that he has read.
 *   (RANGE-LOCK-4) Nobody pays for a table without ranges but with one test (range_is_any).
 *   (RANGE-LOCK-6) Lock escalation: a range may also stand for shared locks on all rows in it. A
 *       transaction that wants such a row exclusively waits for the gate first. So a large shared
 *       scan needs no memory for each row. Very many shared look-ups of primary keys are replaced
 *       in the same way, by one range over the whole table.
 */
#ifndef STORAGE_ROWS_RANGE_LOCK_H
#define STORAGE_ROWS_RANGE_LOCK_H

#include "storage/rows/lock.h"
#include "storage/rows/range_tree.h"

#define RANGES_OF_OWNER_MAX 1024 /* RANGE-LOCK-3 */

struct range_place {
    uint32_t table_id;
    uint32_t index_id; /* 0: the primary key */
};
struct range_request {
    struct range_place place;
    struct range_end lower, upper;
    uint32_t owner;
    enum memory_need need; /* SHRINK at least */
    bool covers_rows;      /* RANGE-LOCK-6 */
};
/* FULL: there is no memory. The owner does not wait for a lock. */
MUST_USE enum status range_lock(struct lock_table *table, const struct range_request *wanted);

/* Whether somebody has ranges in the table, or in one with which it shares a list. */
bool range_is_any(const struct lock_table *table, uint32_t table_id);
/* Whether somebody has some in this index. */
bool range_is_in(const struct lock_table *table, struct range_place place);
/* Whether some range in this index covers its rows (RANGE-LOCK-6). */
bool range_covers_rows_in(const struct lock_table *table, struct range_place place);
/* An entry that another owner's range holds: his gate in gate_out; false: there is none. */
struct range_entry {
    struct range_place place;
    struct slice key;
    uint32_t owner;   /* the transaction that writes or locks the row */
    bool is_existing; /* the row is there already, so only a range that covers rows is in the way */
};
bool range_is_barred(const struct lock_table *table, const struct range_entry *entry,
                     struct lock_name *gate_out);
static inline bool lock_is_gate(const struct lock_name *name) { return name->table_id == 0; }

/* An owner's ranges, for its prepare (X6): as lock_held_next. */
struct range_held {
    struct range_place place;
    struct range_end lower, upper;
    bool covers_rows;
};
bool range_held_next(const struct lock_table *table, uint32_t owner, uint32_t *cursor,
                     struct range_held *held_out);

#endif
