/* lock_view.c: views of a lock table, for the reports to administrators. */
#include "storage/rows/lock_view.h"

#include "storage/rows/lock_private.h"

#define WAITERS_EXAMINED_MAX 64

struct lock_totals lock_totals_of(const struct lock_table *table, uint32_t owner_number) {
    const struct lock_owner *owner = owner_at(table, owner_number);
    const uint32_t lock_count = owner->count + (owner->waiting != MEMORY_NONE ? 1u : 0u);
    const bool holds_gate = owner->gate != 0 && lock_held(table, range_gate_of(table, owner_number),
                                                          owner_number) != LOCK_NONE;
    return (struct lock_totals){
        .row_lock_count = lock_count + owner->replaced_count - (holds_gate ? 1u : 0u),
        .range_count = owner->range_count,
        .bytes = lock_count * sizeof(struct lock) + owner->range_count * sizeof(struct range)};
}

uint32_t lock_cursor_at(const struct lock_table *table, struct lock_name name, uint32_t owner) {
    const uint32_t lock = lock_find(table, name);
    return lock == MEMORY_NONE ? MEMORY_NONE : granted_find(table, lock, owner);
}

void lock_note_vacant(struct lock_table *table, struct lock_name name, uint32_t owner) {
    const uint32_t held = lock_cursor_at(table, name, owner);
    if (held != MEMORY_NONE) holding_at(table, held)->was_vacant = true;
}

bool lock_was_vacant(const struct lock_table *table, struct lock_name name, uint32_t owner) {
    const uint32_t held = lock_cursor_at(table, name, owner);
    return held != MEMORY_NONE && holding_at(table, held)->was_vacant;
}

static bool entries_conflict(const struct lock_entry *a, const struct lock_entry *b) {
    return a->holding.mode == LOCK_EXCLUSIVE || b->holding.mode == LOCK_EXCLUSIVE;
}

static void add_holders(const struct lock_table *table, const struct lock_entry *wanted,
                        struct lock_conflicts *conflicts) {
    uint32_t at = lock_at(table, wanted->lock)->granted_first;
    for (; at != MEMORY_NONE; at = lock_entry_at(table, at)->next) {
        const struct lock_entry *holder = lock_entry_at(table, at);
        if (!entries_conflict(wanted, holder)) return; /* All holders have one mode (LOCK-1). */
        if (holder->holding.owner == wanted->holding.owner) continue;
        conflicts->omits_holders = conflicts->count == LOCK_HOLDERS_SHOWN_MAX;
        if (conflicts->omits_holders) return;
        conflicts->items[conflicts->count++] = (struct lock_conflict){holder->holding.owner, false};
    }
}

void lock_conflicts_of(const struct lock_table *table, uint32_t waiter,
                       struct lock_conflicts *conflicts_out) {
    const uint32_t own = owner_at(table, waiter)->waiting;
    CHECK(own != MEMORY_NONE);
    const struct lock_entry *wanted = lock_entry_at(table, own);
    conflicts_out->count = 0;
    conflicts_out->omits_holders = false;
    add_holders(table, wanted, conflicts_out);
    const uint32_t count_max = conflicts_out->count + LOCK_WAITERS_SHOWN_MAX;
    uint32_t at = lock_at(table, wanted->lock)->waiting_first;
    for (uint32_t i = 0; at != own && i < WAITERS_EXAMINED_MAX; i++) {
        const struct lock_entry *earlier = lock_entry_at(table, at);
        if (conflicts_out->count < count_max && entries_conflict(wanted, earlier))
            conflicts_out->items[conflicts_out->count++] =
                (struct lock_conflict){earlier->holding.owner, true};
        at = earlier->next;
    }
}
