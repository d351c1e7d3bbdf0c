/* storage/rows/lock_view.h: views of a lock table, for the reports to administrators. */
#ifndef STORAGE_ROWS_LOCK_VIEW_H
#define STORAGE_ROWS_LOCK_VIEW_H

#include "storage/rows/range_lock.h"

struct lock_totals {
    uint32_t row_lock_count; /* row locks that are held, awaited or replaced */
    uint32_t range_count;
    uint64_t bytes; /* the locks' memory, without the keys of the ranges */
};
struct lock_totals lock_totals_of(const struct lock_table *table, uint32_t owner);

/* Returns the cursor with which lock_held_next continues after the lock `name`, or MEMORY_NONE if
 * the owner does not hold it. Unlike a cursor, a name stays valid between steps. */
uint32_t lock_cursor_at(const struct lock_table *table, struct lock_name name, uint32_t owner);

/* Records that the key of a held lock has no row, which a report could not tell from a cold row. */
void lock_note_vacant(struct lock_table *table, struct lock_name name, uint32_t owner);
bool lock_was_vacant(const struct lock_table *table, struct lock_name name, uint32_t owner);

/* A granted or waiting request that conflicts with a waiting one. */
struct lock_conflict {
    uint32_t owner;
    bool is_waiting;
};
#define LOCK_HOLDERS_SHOWN_MAX 64
/* Limits the waiters shown as blockers. Each blocks all later ones, so a full list is quadratic. */
#define LOCK_WAITERS_SHOWN_MAX 8
struct lock_conflicts {
    struct lock_conflict items[LOCK_HOLDERS_SHOWN_MAX + LOCK_WAITERS_SHOWN_MAX];
    uint32_t count;
    bool omits_holders;
};
/* Lists the requests that block `waiter`: the lock's holders, then some earlier waiters. */
void lock_conflicts_of(const struct lock_table *table, uint32_t waiter,
                       struct lock_conflicts *conflicts_out);

/* Lists the cycle that lock_find_victim has just found, in `arena`, and returns its length. Each
 * owner waits for the next one, and the last for the first. It is defined in wait_graph.c. */
uint32_t lock_cycle_of(const struct lock_table *table, uint32_t requester, struct arena *arena,
                       uint32_t **owners_out);

/* Finds a range of entry->owner that would block another owner's entry. It looks at only a few
 * ranges, so it may miss one if many transactions have locked that key. It is defined in
 * range_lock.c. */
bool range_held_at(const struct lock_table *table, const struct range_entry *entry,
                   struct range_held *held_out);

#endif
