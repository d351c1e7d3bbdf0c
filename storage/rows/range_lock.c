/* range_lock.c: a shard's key-range locks, kept in one interval tree for each index.
 *
 *     hash lists by table -> set (table, index) -> interval tree of ranges (range_tree.h)
 *     owner -> range - range - ...                 all of its ranges, newest first
 *
 * A scan that continues over several calls locks from its start to its current position each time.
 * A new range therefore replaces the owner's range with the same start, or its newest range if that
 * has the same end. Repeating a query adds no range either. A range that the statement may still
 * give back never replaces one that must be held until the transaction ends.
 *
 *   (RANGE-LOCK-5) A set exists only while it has ranges.
 */
#include "storage/rows/range_lock.h"
#include "storage/rows/lock_private.h"
#include "storage/rows/lock_view.h"

#define RANGES_EXAMINED_MAX 64 /* bounds the search of range_held_at, which only serves reports */

/* The locked ranges of one index, of all owners. */
struct range_set {
    struct range_place place;
    uint32_t next; /* next set in the same hash list */
    uint32_t root;
    /* Scratch space for merging one transaction's ranges in this index when it has too many: the
     * range that starts first, the one that ends last, and the merged range (RANGE-LOCK-3). */
    uint32_t lowest, highest, joined;
    bool joins_covering;     /* one of the ranges that are being merged also locks its rows */
    uint32_t covering_count; /* ranges that also lock their rows (RANGE-LOCK-6) */
};

static struct range_set *set_at(const struct lock_table *table, uint32_t set) {
    return memory_at(table->memory, set);
}

/* ---- sets ---- */

static uint32_t list_of(uint32_t table_id) { return table_id % RANGE_LISTS; }

bool range_is_any(const struct lock_table *table, uint32_t table_id) {
    return table->range_sets[list_of(table_id)] != MEMORY_NONE;
}

static uint32_t set_find(const struct lock_table *table, struct range_place place) {
    uint32_t at = table->range_sets[list_of(place.table_id)];
    for (; at != MEMORY_NONE; at = set_at(table, at)->next) {
        const struct range_place *other = &set_at(table, at)->place;
        if (other->table_id == place.table_id && other->index_id == place.index_id) return at;
    }
    return MEMORY_NONE;
}

bool range_is_in(const struct lock_table *table, struct range_place place) {
    return set_find(table, place) != MEMORY_NONE;
}

/* Frees a set whose last range is gone (RANGE-LOCK-5). */
static void set_forget(struct lock_table *table, uint32_t set) {
    const struct range_set *going = set_at(table, set);
    uint32_t *link = &table->range_sets[list_of(going->place.table_id)];
    while (*link != set) {
        CHECK(*link != MEMORY_NONE);
        link = &set_at(table, *link)->next;
    }
    *link = going->next;
    memory_give(table->memory, set, sizeof(struct range_set));
}

static enum status set_make(struct lock_table *table, const struct range_request *wanted,
                            uint32_t *set_out) {
    enum memory_need need = MAX(wanted->need, MEMORY_SHRINK);
    enum status status = memory_take(table->memory, sizeof(struct range_set), need, set_out);
    if (status != STATUS_OK) return status;
    uint32_t *list = &table->range_sets[list_of(wanted->place.table_id)];
    *set_at(table, *set_out) = (struct range_set){.place = wanted->place, .next = *list};
    *list = *set_out;
    return STATUS_OK;
}

/* ---- ranges ---- */

static size_t range_bytes(size_t lower_size, size_t upper_size) {
    return sizeof(struct range) + lower_size + upper_size;
}

static void range_link(struct lock_table *table, uint32_t handle) {
    struct range *range = range_at(table->memory, handle);
    struct lock_owner *owner = owner_at(table, range->owner);
    range->owner_previous = MEMORY_NONE;
    range->owner_next = owner->range_first;
    if (owner->range_first != MEMORY_NONE)
        range_at(table->memory, owner->range_first)->owner_previous = handle;
    owner->range_first = handle;
    owner->range_count++;
    range_tree_insert(table->memory, &set_at(table, range->set)->root, handle);
}

static enum status range_make(struct lock_table *table, uint32_t set,
                              const struct range_request *wanted, uint32_t *range_out) {
    struct slice lower = wanted->lower.key, upper = wanted->upper.key;
    enum memory_need need = MAX(wanted->need, MEMORY_SHRINK);
    enum status status =
        memory_take(table->memory, range_bytes(lower.size, upper.size), need, range_out);
    if (status != STATUS_OK) return status;
    struct range *range = range_at(table->memory, *range_out);
    range->set = set;
    range->owner = wanted->owner;
    range->lock_round = owner_at(table, wanted->owner)->lock_round;
    range->covers_rows = wanted->covers_rows;
    set_at(table, set)->covering_count += wanted->covers_rows;
    range->lower_size = (uint16_t)lower.size;
    range->upper_size = (uint16_t)upper.size;
    range->lower_side = (uint8_t)wanted->lower.side;
    range->upper_side = (uint8_t)wanted->upper.side;
    if (lower.size > 0) memcpy(range->bytes, lower.data, lower.size);
    if (upper.size > 0) memcpy(range->bytes + lower.size, upper.data, upper.size);
    range_link(table, *range_out);
    return STATUS_OK;
}

static void range_drop(struct lock_table *table, uint32_t handle) {
    struct range *range = range_at(table->memory, handle);
    struct lock_owner *owner = owner_at(table, range->owner);
    uint32_t set = range->set, *root = &set_at(table, set)->root;
    CHECK(owner->range_count > 0);
    range_tree_remove(table->memory, root, handle);
    if (range->owner_next != MEMORY_NONE)
        range_at(table->memory, range->owner_next)->owner_previous = range->owner_previous;
    if (range->owner_previous != MEMORY_NONE)
        range_at(table->memory, range->owner_previous)->owner_next = range->owner_next;
    else
        owner->range_first = range->owner_next;
    owner->range_count--;
    set_at(table, set)->covering_count -= range->covers_rows;
    memory_give(table->memory, handle, range_bytes(range->lower_size, range->upper_size));
    if (*root == MEMORY_NONE) set_forget(table, set);
}

bool range_release(struct lock_table *table, uint32_t number, uint32_t *budget) {
    struct lock_owner *owner = owner_at(table, number);
    for (; owner->range_first != MEMORY_NONE && *budget > 0; (*budget)--)
        range_drop(table, owner->range_first);
    if (owner->range_first == MEMORY_NONE) owner->range_max = 0;
    return owner->range_first == MEMORY_NONE;
}

bool range_retract(struct lock_table *table, uint32_t number, uint32_t *budget) {
    const struct lock_owner *owner = owner_at(table, number);
    for (; owner->range_first != MEMORY_NONE; (*budget)--) {
        if (range_at(table->memory, owner->range_first)->lock_round != owner->lock_round) break;
        if (*budget == 0) return false;
        range_drop(table, owner->range_first);
    }
    return true;
}

/* ---- merging an owner's ranges when it has too many (RANGE-LOCK-3) ---- */

static void join_look(const struct lock_table *table, uint32_t handle) {
    const struct range *range = range_at(table->memory, handle);
    struct range_set *set = set_at(table, range->set);
    if (set->lowest == MEMORY_NONE) set->lowest = set->highest = handle;
    set->joins_covering |= range->covers_rows;
    struct range_end lower = range_lower(range), upper = range_upper(range);
    struct range_end lowest = range_lower(range_at(table->memory, set->lowest));
    struct range_end highest = range_upper(range_at(table->memory, set->highest));
    if (range_end_compare(&lower, &lowest) < 0) set->lowest = handle;
    if (range_end_compare(&upper, &highest) > 0) set->highest = handle;
}

/* Sets set->joined to one range that spans all of the owner's ranges in the set. If there is no
 * memory for it, the ranges stay unmerged. */
static void join_make(struct lock_table *table, uint32_t number, uint32_t handle) {
    struct range_set *set = set_at(table, handle);
    if (set->joined != MEMORY_NONE) return;
    if (set->lowest == set->highest) {
        struct range *widest = range_at(table->memory, set->lowest);
        set->covering_count += set->joins_covering && !widest->covers_rows;
        widest->covers_rows = set->joins_covering;
        set->joined = set->lowest;
        return;
    }
    const struct range_request wanted = {.lower = range_lower(range_at(table->memory, set->lowest)),
                                         .upper =
                                             range_upper(range_at(table->memory, set->highest)),
                                         .owner = number,
                                         .covers_rows = set->joins_covering};
    if (range_make(table, handle, &wanted, &set->joined) != STATUS_OK) set->joined = MEMORY_NONE;
}

static void ranges_join(struct lock_table *table, uint32_t number) {
    struct lock_owner *owner = owner_at(table, number);
    uint32_t at, next;
    for (at = owner->range_first; at != MEMORY_NONE; at = range_at(table->memory, at)->owner_next)
        join_look(table, at);
    for (at = owner->range_first; at != MEMORY_NONE; at = next) {
        next = range_at(table->memory, at)->owner_next;
        uint32_t set = range_at(table->memory, at)->set;
        join_make(table, number, set);
        uint32_t joined = set_at(table, set)->joined;
        if (joined != MEMORY_NONE && joined != at) range_drop(table, at);
    }
    for (at = owner->range_first; at != MEMORY_NONE; at = range_at(table->memory, at)->owner_next) {
        struct range_set *set = set_at(table, range_at(table->memory, at)->set);
        set->lowest = set->highest = set->joined = MEMORY_NONE;
        set->joins_covering = false;
        /* Keep the statement from giving this range back early (lock_retract). A
         * merged range may replace ranges that must be held until the transaction ends. */
        range_at(table->memory, at)->lock_round = 0;
    }
    owner->range_max = MAX(2 * owner->range_count, (uint32_t)RANGES_OF_OWNER_MAX);
}

/* ---- locking a range ---- */

/* Returns the lock name of a gate, the lock on which writers wait for one transaction's range
 * locks. The multiplication spreads consecutive gate numbers over the hash buckets. */
static struct lock_name gate_name(uint64_t gate) {
    return (struct lock_name){0, gate * 0x9e3779b97f4a7c15u};
}

/* Gives the owner a new gate lock, on which writers wait for its ranges, unless it has one
 * (RANGE-LOCK-2). */
static enum status gate_take(struct lock_table *table, const struct range_request *wanted) {
    struct lock_owner *owner = owner_at(table, wanted->owner);
    if (owner->gate != 0) return STATUS_OK;
    struct lock_request request = {.name = gate_name(table->gate_last + 1),
                                   .owner = wanted->owner,
                                   .mode = LOCK_EXCLUSIVE,
                                   .policy = WAIT_NOWAIT,
                                   .need = wanted->need};
    enum lock_outcome outcome = lock_acquire(table, &request);
    if (outcome == LOCK_FULL) return STATUS_FULL;
    CHECK(outcome == LOCK_GRANTED);
    owner->gate = ++table->gate_last;
    return STATUS_OK;
}

bool range_is_gate_of(const struct lock_table *table, uint32_t number, struct lock_name name) {
    uint64_t gate = owner_at(table, number)->gate;
    return lock_is_gate(&name) && gate != 0 && name.key_hash == gate_name(gate).key_hash;
}

void range_reopen_gate(struct lock_table *table, uint32_t owner_number) {
    struct lock_owner *owner = owner_at(table, owner_number);
    const uint64_t old = owner->gate;
    if (old == 0) return;
    owner->gate = 0;
    const struct range_request wanted = {.owner = owner_number, .need = MEMORY_APPLY};
    if (owner->range_count > 0 && gate_take(table, &wanted) != STATUS_OK) {
        owner->gate = old; /* without memory the writers go on waiting, which is safe */
        return;
    }
    enum status status = lock_release_one(table, gate_name(old), owner_number);
    CHECK(status == STATUS_OK);
}

static bool range_contains(const struct range *range, const struct range_request *wanted) {
    struct range_end lower = range_lower(range), upper = range_upper(range);
    return range->covers_rows >= wanted->covers_rows &&
           range_end_compare(&lower, &wanted->lower) <= 0 &&
           range_end_compare(&upper, &wanted->upper) >= 0;
}

static bool range_is_replaced(const struct lock_table *table, const struct range *range,
                              const struct range_request *wanted) {
    uint32_t lock_round = owner_at(table, wanted->owner)->lock_round;
    struct range_end upper = range_upper(range);
    return (lock_round == 0 || range->lock_round == lock_round) &&
           range->covers_rows <= wanted->covers_rows &&
           range_end_compare(&upper, &wanted->upper) <= 0;
}

/* Returns the owner's range that the requested one may extend and replace, or MEMORY_NONE. */
static uint32_t range_continued(const struct lock_table *table, uint32_t set,
                                const struct range_request *wanted) {
    uint32_t same =
        range_tree_find(table->memory, set_at(table, set)->root, &wanted->lower, wanted->owner);
    uint32_t newest = owner_at(table, wanted->owner)->range_first;
    if (same != MEMORY_NONE || newest == MEMORY_NONE) return same;
    const struct range *range = range_at(table->memory, newest);
    struct range_end lower = range_lower(range), upper = range_upper(range);
    bool is_continued = range->set == set && range_end_compare(&upper, &wanted->upper) == 0 &&
                        range_end_compare(&wanted->lower, &lower) <= 0;
    return is_continued ? newest : MEMORY_NONE;
}

/* Truncates a bound that is longer than any index key. The extra bytes cannot affect a comparison
 * with a stored key. */
static struct range_end end_cut(struct range_end end) {
    if (end.key.size <= ORDERED_KEY_BYTES_MAX) return end;
    return (struct range_end){slice_part(end.key, 0, ORDERED_KEY_BYTES_MAX), ORDERED_AFTER};
}

enum status range_lock(struct lock_table *table, const struct range_request *request) {
    struct lock_owner *owner = owner_at(table, request->owner);
    struct range_request wanted = *request;
    wanted.lower = end_cut(request->lower);
    wanted.upper = end_cut(request->upper);
    enum status status = gate_take(table, &wanted);
    if (status != STATUS_OK) return status;
    uint32_t set = set_find(table, wanted.place), old = MEMORY_NONE, made;
    if (set != MEMORY_NONE) old = range_continued(table, set, &wanted);
    if (old != MEMORY_NONE) {
        if (range_contains(range_at(table->memory, old), &wanted)) return STATUS_OK;
        if (!range_is_replaced(table, range_at(table->memory, old), &wanted)) old = MEMORY_NONE;
    }
    if (set == MEMORY_NONE) status = set_make(table, &wanted, &set);
    if (status == STATUS_OK) status = range_make(table, set, &wanted, &made);
    if (status != STATUS_OK) {
        if (set != MEMORY_NONE && set_at(table, set)->root == MEMORY_NONE) set_forget(table, set);
        return status;
    }
    if (old != MEMORY_NONE) range_drop(table, old);
    if (owner->range_count > MAX(owner->range_max, (uint32_t)RANGES_OF_OWNER_MAX))
        ranges_join(table, wanted.owner);
    return STATUS_OK;
}

/* ---- conflict checks ---- */

bool range_covers_rows_in(const struct lock_table *table, struct range_place place) {
    uint32_t set = set_find(table, place);
    return set != MEMORY_NONE && set_at(table, set)->covering_count > 0;
}

static bool range_bars(const struct range *range, const struct range_entry *entry) {
    return range->owner != entry->owner && (range->covers_rows || !entry->is_existing);
}

bool range_blocker_next(const struct lock_table *table, const struct range_entry *entry,
                        uint32_t *cursor, uint32_t *owner_out) {
    uint32_t set = set_find(table, entry->place);
    if (set == MEMORY_NONE) return false;
    uint32_t at = *cursor == MEMORY_NONE
                      ? range_tree_first(table->memory, set_at(table, set)->root, entry->key)
                      : range_tree_next(table->memory, *cursor, entry->key);
    while (at != MEMORY_NONE && !range_bars(range_at(table->memory, at), entry))
        at = range_tree_next(table->memory, at, entry->key);
    if (at == MEMORY_NONE) return false;
    *cursor = at;
    *owner_out = range_at(table->memory, at)->owner;
    return true;
}

struct lock_name range_gate_of(const struct lock_table *table, uint32_t owner) {
    return gate_name(owner_at(table, owner)->gate);
}

bool range_blocks_entry(const struct lock_table *table, const struct range_entry *entry,
                        struct lock_name *gate_out) {
    uint32_t cursor = MEMORY_NONE, owner;
    if (!range_blocker_next(table, entry, &cursor, &owner)) return false;
    *gate_out = range_gate_of(table, owner);
    return true;
}

static struct range_held range_held_of(const struct lock_table *table, const struct range *range) {
    return (struct range_held){.place = set_at(table, range->set)->place,
                               .lower = range_lower(range),
                               .upper = range_upper(range),
                               .covers_rows = range->covers_rows};
}

bool range_held_at(const struct lock_table *table, const struct range_entry *entry,
                   struct range_held *held_out) {
    const uint32_t set = set_find(table, entry->place);
    if (set == MEMORY_NONE || owner_at(table, entry->owner)->range_count == 0) return false;
    uint32_t at = range_tree_first(table->memory, set_at(table, set)->root, entry->key);
    for (uint32_t i = 0; at != MEMORY_NONE && i < RANGES_EXAMINED_MAX; i++) {
        if (range_at(table->memory, at)->owner == entry->owner) {
            *held_out = range_held_of(table, range_at(table->memory, at));
            return true;
        }
        at = range_tree_next(table->memory, at, entry->key);
    }
    return false;
}

bool range_held_next(const struct lock_table *table, uint32_t owner, uint32_t *cursor,
                     struct range_held *held_out) {
    uint32_t next = *cursor == MEMORY_NONE ? owner_at(table, owner)->range_first
                                           : range_at(table->memory, *cursor)->owner_next;
    if (next == MEMORY_NONE) return false;
    *cursor = next;
    *held_out = range_held_of(table, range_at(table->memory, next));
    return true;
}
