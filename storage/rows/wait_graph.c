/* wait_graph.c: the wait-for graph of one shard: the search for local deadlocks, and the waits that
 * the shard reports to the detector in the system shard.
 *
 *   requester -> lock -> holder -> lock that it waits for -> holder -> ... -> requester?
 *
 *   (WAIT-GRAPH-1) The first waiter of a lock conflicts with its holders (LOCK-5), and the others
 *       wait for the first. So every waiter waits for every other holder, and the graph needs no
 *       edges between waiters. Its size is the number of waiters plus the number of holders. An
 *       upgrade does not wait for its own S lock, so it counts as a queue of its own.
 *   (WAIT-GRAPH-2) A search is breadth-first, looks at each lock once, and gives up after
 *       VISITS_MAX holders. The detector in the system shard then finds the cycle, if there is one.
 *
 * The victim is chosen as in InnoDB: the lightest transaction of the cycle, and among equally light
 * ones the one that began to wait last.
 */
#include "storage/rows/lock_private.h"
#include "storage/rows/lock_view.h"

enum {
    VISITS_MAX = 16384,
    /* InnoDB's weight counts lock structures, and one of them covers the locked rows of a whole
     * page. This many row locks approximate one such structure. */
    LOCKS_PER_WEIGHT = 128,
};

static const struct lock_entry *waiting_entry(const struct lock_table *table, uint32_t waiter) {
    uint32_t entry = owner_at(table, waiter)->waiting;
    CHECK(entry != MEMORY_NONE);
    return lock_entry_at(table, entry);
}

static uint32_t first_waiter(const struct lock_table *table, uint32_t lock) {
    return lock_entry_at(table, lock_at(table, lock)->waiting_first)->holding.owner;
}

static uint32_t owner_weight(const struct lock_owner *owner) {
    return owner->weight + (owner->count + owner->replaced_count) / LOCKS_PER_WEIGHT;
}

bool lock_wait_of(const struct lock_table *table, uint32_t number, struct lock_waiting *wait_out) {
    const struct lock_owner *owner = owner_at(table, number);
    if (owner->waiting == MEMORY_NONE) return false;
    const struct lock_entry *entry = lock_entry_at(table, owner->waiting);
    *wait_out = (struct lock_waiting){
        .wait_id = owner->wait_id,
        .since_us = owner->since_us,
        .weight = owner_weight(owner),
        .queue = entry->upgrades != MEMORY_NONE ? owner->waiting : entry->lock,
        /* Shared-to-exclusive upgrades stand before all other waiters (LOCK-2). */
        .is_first = entry->previous == MEMORY_NONE ||
                    lock_entry_at(table, entry->previous)->upgrades != MEMORY_NONE,
    };
    return true;
}

bool lock_holder_next(const struct lock_table *table, uint32_t waiter, uint32_t *cursor,
                      uint32_t *holder_out) {
    do {
        *cursor = *cursor == MEMORY_NONE
                      ? lock_at(table, waiting_entry(table, waiter)->lock)->granted_first
                      : lock_entry_at(table, *cursor)->next;
        if (*cursor == MEMORY_NONE) return false;
        *holder_out = lock_entry_at(table, *cursor)->holding.owner;
    } while (*holder_out == waiter);
    return true;
}

/* ---- the local search ---- */

static uint32_t mark_next(struct lock_table *table) {
    if (table->mark_last == UINT32_MAX) {
        for (uint32_t i = 0; i < table->owner_count; i++)
            table->owners[i].mark = table->owners[i].lock_mark = 0;
        table->mark_last = 0;
    }
    return ++table->mark_last;
}

/* Returns false if this search has looked at the holders of the waiter's lock before. */
static bool search_enter_lock(struct lock_table *table, uint32_t waiter, uint32_t mark) {
    const struct lock_entry *entry = waiting_entry(table, waiter);
    /* Always search from a lock upgrade. It does not wait for its own shared lock, so it waits for
     * other holders than the lock's other waiters do (WAIT-GRAPH-1). */
    if (entry->upgrades != MEMORY_NONE) return true;
    struct lock_owner *first = owner_at(table, first_waiter(table, entry->lock));
    if (first->lock_mark == mark) return false;
    first->lock_mark = mark;
    return true;
}

/* Returns the waiter that closes a cycle by waiting for the requester, or OWNER_NONE. reached_from
 * leads from that waiter back to the requester. */
static uint32_t search_cycle(struct lock_table *table, uint32_t requester) {
    uint32_t mark = mark_next(table), reached_count = 0;
    uint64_t visit_end = table->visit_count + VISITS_MAX;
    table->reached[reached_count++] = requester;
    for (uint32_t i = 0; i < reached_count; i++) {
        uint32_t waiter = table->reached[i], cursor = MEMORY_NONE, holder;
        if (!search_enter_lock(table, waiter, mark)) continue;
        while (lock_holder_next(table, waiter, &cursor, &holder)) {
            if (holder == requester) return waiter;
            /* Give up, and leave the search to the system shard's detector (WAIT-GRAPH-2). */
            if (++table->visit_count == visit_end) return OWNER_NONE;
            struct lock_owner *owner = owner_at(table, holder);
            if (owner->waiting == MEMORY_NONE || owner->mark == mark) continue;
            owner->mark = mark;
            owner->reached_from = waiter;
            table->reached[reached_count++] = holder;
        }
    }
    return OWNER_NONE;
}

static uint32_t better_victim(const struct lock_table *table, uint32_t first, uint32_t second) {
    const struct lock_owner *a = owner_at(table, first), *b = owner_at(table, second);
    if (owner_weight(a) != owner_weight(b))
        return owner_weight(a) < owner_weight(b) ? first : second;
    return a->wait_id > b->wait_id ? first : second;
}

/* Returns the owner whose request stands between a waiter and the holders, or OWNER_NONE. A shared
 * request waits for shared holders only because an exclusive request is first in the queue, so that
 * request belongs to the cycle too. */
static uint32_t waiter_in_between(const struct lock_table *table, uint32_t waiter) {
    const struct lock_entry *entry = waiting_entry(table, waiter);
    const struct lock_entry *holder =
        lock_entry_at(table, lock_at(table, entry->lock)->granted_first);
    if (entry->holding.mode != LOCK_SHARED || holder->holding.mode != LOCK_SHARED)
        return OWNER_NONE;
    return first_waiter(table, entry->lock);
}

static uint32_t victim_of_wait(const struct lock_table *table, uint32_t waiter) {
    const uint32_t between = waiter_in_between(table, waiter);
    return between == OWNER_NONE ? waiter : better_victim(table, waiter, between);
}

uint32_t lock_find_victim(struct lock_table *table, uint32_t requester) {
    /* No transaction waits for a requester that holds no lock, so it closes no cycle. */
    if (owner_at(table, requester)->count == 0) return LOCK_NO_VICTIM;
    uint32_t member = search_cycle(table, requester);
    if (member == OWNER_NONE) return LOCK_NO_VICTIM;
    table->cycle_last = member;
    uint32_t victim = victim_of_wait(table, requester);
    for (; member != requester; member = owner_at(table, member)->reached_from)
        victim = better_victim(table, victim, victim_of_wait(table, member));
    return victim;
}

uint32_t lock_cycle_of(const struct lock_table *table, uint32_t requester, struct arena *arena,
                       uint32_t **owners_out) {
    uint32_t capacity = 2, member = table->cycle_last;
    for (; member != requester; member = owner_at(table, member)->reached_from) capacity += 2;
    uint32_t *owners = arena_array(arena, uint32_t, capacity), first = capacity;
    /* reached_from leads against the direction of the waits, so the list is filled from its end. */
    for (member = table->cycle_last;; member = owner_at(table, member)->reached_from) {
        const uint32_t between = waiter_in_between(table, member);
        if (between != OWNER_NONE) owners[--first] = between;
        owners[--first] = member;
        if (member == requester) break;
    }
    *owners_out = owners + first;
    return capacity - first;
}

uint64_t lock_visit_count(const struct lock_table *table) { return table->visit_count; }
