/* lock_description.c: describes a shard's locks in the terms of InnoDB.
 *
 *     lock on a row                            record, or next-key inside the owner's own range
 *     shared lock on a key without a row       gap (PARTICIPANT-KEY-1)
 *     range                                    gap, or next-key if it covers rows or has no end
 *     wait for a gate or for such a shared lock   insert intention
 *
 * A gate is the lock on which writers wait for the owner of a range. A lock has only the hash of
 * its key, which keeps it at 32 bytes. The key is recovered from the row with that hash. If there
 * is no such row, only a waiting request knows the key. A locked row may also be evicted. Its lock
 * then has no data, as in InnoDB when the page is not in the buffer pool.
 *
 * Gaps conflict in the same way in both modes, so a shard does not store their mode. They are
 * described with the strongest mode that their transaction has requested in the table.
 */
#include "storage/txn/lock_description.h"

#include "base/hash.h"
#include "row/format/entry_row.h"
#include "row/format/key_print.h"
#include "storage/txn/run.h"

/* The longest path to a user's table: a global index's hidden table -> partition -> table. */
#define BASE_TABLE_DEPTH_MAX 2
#define INDEX_NONE           UINT32_MAX

/* ---- tables and keys ---- */

uint32_t describe_base_table(struct shard *shard, const struct shard_table *table) {
    uint32_t id = table->table_id;
    for (uint32_t i = 0; i < BASE_TABLE_DEPTH_MAX && table != NULL; i++) {
        const uint32_t base_id = (uint32_t)table->layout->definition->base_table_id;
        if (base_id == 0) break;
        id = base_id;
        table = schema_find(&shard->schema, id);
    }
    return id;
}

static uint32_t ordinal_of(const struct shard_table *table, uint32_t index_id) {
    const struct table_definition *definition = table->layout->definition;
    for (uint32_t i = 1; i < definition->index_count && index_id != 0; i++)
        if (definition->indexes[i].id == index_id) return i;
    return index_id == 0 ? 0 : INDEX_NONE;
}

/* Returns NULL if the index is gone, or if its keys do not consist of columns. */
static const struct key_layout *entry_layout_of(const struct shard_table *table,
                                                uint32_t index_id) {
    const uint32_t ordinal = ordinal_of(table, index_id);
    if (ordinal == 0) return table->layout->primary;
    bool has_layout = ordinal != INDEX_NONE && !fragment_is_inverted(table->fragment, ordinal);
    return has_layout ? table->layout->entries[ordinal] : NULL;
}

static struct slice whole_row(const struct shard_table *table, const struct fragment_hashed *found,
                              struct arena *arena) {
    if (!table->layout->is_index_table) return found->row;
    return entry_row_unpack(table->layout->primary, found->key, found->row, arena);
}

/* Returns the text of a row's entry in an index. The row of an index table is such an entry. */
static struct slice row_text(const struct shard_table *table, uint32_t index_id, struct slice row,
                             struct arena *arena) {
    const struct key_layout *layout = entry_layout_of(table, index_id);
    struct buffer text = buffer_of(arena);
    if (table->layout->is_index_table) {
        const uint32_t count = table->layout->row->column_count;
        struct key_part *parts = arena_array(arena, struct key_part, count);
        for (uint32_t i = 0; i < count; i++) parts[i].column = (uint16_t)i;
        layout = key_layout_of_parts(table->layout->row, parts, count, arena);
    }
    if (layout != NULL) key_print_row(layout, row, &text);
    return buffer_slice(&text);
}

struct slice describe_key(const struct lock_describer *describer, const struct shard_table *table,
                          uint32_t index_id, struct fragment_key key) {
    const struct key_layout *layout = entry_layout_of(table, index_id);
    struct buffer text = buffer_of(describer->arena);
    struct fragment_hashed found;
    if (layout == NULL) return SLICE_EMPTY;
    if (index_id == 0 && fragment_find_hashed(table->fragment, key.hash, &found) &&
        found.row.size > 0)
        key_print_row(layout, whole_row(table, &found, describer->arena), &text);
    else
        key_print(layout, key.bytes, &text);
    return buffer_slice(&text);
}

static struct reported_lock lock_of(struct shard *shard, const struct shard_txn *txn,
                                    const struct shard_table *table) {
    return (struct reported_lock){.incarnation = txn->id.incarnation,
                                  .txn_number = txn->id.txn_number,
                                  .table_id = table->table_id,
                                  .base_table_id = describe_base_table(shard, table)};
}

bool describe_table_lock(const struct lock_describer *describer, const struct shard_txn *txn,
                         const struct table_intention *intention, struct reported_lock *lock_out) {
    const struct shard_table *table = schema_find(&describer->shard->schema, intention->table_id);
    if (table == NULL) return false;
    *lock_out = lock_of(describer->shard, txn, table);
    lock_out->mode = (uint8_t)intention->mode;
    lock_out->extent = LOCK_EXTENT_TABLE;
    return true;
}

/* ---- row locks ---- */

/* Finds the row that a lock names, and the index whose entry it locks (PARTICIPANT-ENTRY-1). */
static bool locked_row_find(const struct shard_table *table, uint64_t hash, uint32_t *index_id_out,
                            struct fragment_hashed *found_out) {
    const struct table_definition *definition = table->layout->definition;
    *index_id_out = 0;
    if (fragment_find_hashed(table->fragment, hash, found_out)) return true;
    for (uint32_t i = 1; i < definition->index_count && definition->foreign_key_count > 0; i++) {
        /* An index entry's lock is the row's hash XOR a constant, so a second XOR undoes it. */
        const struct fragment_key key = {.hash = hash};
        const uint64_t row_hash = txn_entry_lock_name(table, &key, i).key_hash;
        if (!fragment_find_hashed(table->fragment, row_hash, found_out)) continue;
        *index_id_out = definition->indexes[i].id;
        return true;
    }
    return false;
}

/* Returns whether the transaction has also locked the keys just before a primary key. */
static bool has_gap_before(const struct shard *shard, const struct shard_txn *txn,
                           uint32_t table_id, struct slice key) {
    const struct range_entry entry = {.place = {table_id, 0}, .key = key, .owner = txn->slot};
    struct range_held range;
    return range_held_at(shard->locks, &entry, &range) && !slice_equal(range.lower.key, key);
}

bool describe_row_lock(const struct lock_describer *describer, const struct shard_txn *txn,
                       const struct lock_held *held, struct reported_lock *lock_out) {
    struct shard *shard = describer->shard;
    const struct shard_table *table = schema_find(&shard->schema, held->name.table_id);
    if (table == NULL) return false;
    *lock_out = lock_of(shard, txn, table);
    lock_out->lock_id = hash_pair(table->table_id, held->name.key_hash);
    lock_out->mode = (uint8_t)held->mode;
    lock_out->extent = LOCK_EXTENT_RECORD;
    struct fragment_hashed found;
    const bool has_row = locked_row_find(table, held->name.key_hash, &lock_out->index_id, &found);
    if (has_row && found.row.size > 0)
        lock_out->data = row_text(table, lock_out->index_id,
                                  whole_row(table, &found, describer->arena), describer->arena);
    const bool may_be_cold = !has_row && fragment_has_cold_rows(table->fragment) &&
                             !lock_was_vacant(shard->locks, held->name, txn->slot);
    if (has_row && !found.is_vacant) {
        if (lock_out->index_id == 0 && has_gap_before(shard, txn, table->table_id, found.key))
            lock_out->extent = LOCK_EXTENT_NEXT_KEY;
    } else if (held->mode == LOCK_SHARED && !may_be_cold) {
        lock_out->mode = (uint8_t)txn_intention_in(txn, table->table_id);
        lock_out->extent = LOCK_EXTENT_GAP;
    }
    return true;
}

/* ---- range locks ---- */

/* Rewrites the bound "before key + 1" (key_successor) as "after key" for display. It does so if key
 * + 1 is no valid value, as for a string, or if the range begins at that key. */
static struct range_end bound_readable(const struct key_layout *layout, struct range_end bound,
                                       struct slice first_key, struct arena *arena) {
    const size_t size = bound.key.size;
    if (bound.side != ORDERED_BEFORE || size == 0 || bound.key.data[size - 1] == 0) return bound;
    uint8_t *bytes = arena_alloc(arena, size);
    memcpy(bytes, bound.key.data, size);
    bytes[size - 1]--;
    const struct slice before = slice_of(bytes, size);
    const bool is_better =
        key_has_values(layout, before, arena) &&
        (slice_equal(before, first_key) || !key_has_values(layout, bound.key, arena));
    return is_better ? (struct range_end){before, ORDERED_AFTER_PREFIX} : bound;
}

/* Returns a range as an interval, such as [10 .. 20). */
static struct slice range_text(const struct key_layout *layout, const struct range_held *range,
                               struct arena *arena) {
    const struct range_end lower = bound_readable(layout, range->lower, SLICE_EMPTY, arena);
    const struct range_end upper = bound_readable(layout, range->upper, range->lower.key, arena);
    struct buffer text = buffer_of(arena);
    buffer_append_byte(&text, lower.key.size > 0 && lower.side == ORDERED_BEFORE ? '[' : '(');
    if (lower.key.size == 0) buffer_append(&text, SLICE_LITERAL("infimum"));
    key_print(layout, lower.key, &text);
    buffer_append(&text, SLICE_LITERAL(" .. "));
    if (upper.key.size == 0) buffer_append(&text, SLICE_LITERAL("supremum"));
    key_print(layout, upper.key, &text);
    buffer_append_byte(&text, upper.key.size > 0 && upper.side != ORDERED_BEFORE ? ']' : ')');
    return buffer_slice(&text);
}

static uint64_t bound_hash(struct range_end bound, uint64_t seed) {
    return hash_bytes_seeded(bound.key, hash_pair(seed, bound.side));
}

bool describe_range_lock(const struct lock_describer *describer, const struct shard_txn *txn,
                         const struct range_held *held, struct reported_lock *lock_out) {
    const struct shard_table *table = schema_find(&describer->shard->schema, held->place.table_id);
    if (table == NULL) return false;
    const struct key_layout *layout = entry_layout_of(table, held->place.index_id);
    const bool covers_rows = held->row_mode != LOCK_NONE;
    const bool is_supremum = held->upper.key.size == 0 && !covers_rows;
    *lock_out = lock_of(describer->shard, txn, table);
    lock_out->index_id = held->place.index_id;
    lock_out->lock_id = bound_hash(held->upper, hash_pair(table->table_id, held->place.index_id));
    if (!is_supremum)
        lock_out->lock_id = bound_hash(held->lower, lock_out->lock_id + held->row_mode);
    lock_out->mode =
        (uint8_t)(covers_rows ? held->row_mode : txn_intention_in(txn, table->table_id));
    lock_out->extent = is_supremum || covers_rows ? LOCK_EXTENT_NEXT_KEY : LOCK_EXTENT_GAP;
    if (is_supremum)
        lock_out->data = SLICE_LITERAL("supremum pseudo-record");
    else if (layout != NULL)
        lock_out->data = range_text(layout, held, describer->arena);
    return true;
}

/* ---- waits ---- */

/* Describes the request of a transaction that waits for the owner of a range. */
static bool describe_gate_wait(const struct lock_describer *describer,
                               const struct shard_txn *waiter, struct reported_lock *lock_out) {
    const struct awaited_key *awaited = &waiter->awaited_key;
    const struct shard_table *table = schema_find(&describer->shard->schema, awaited->table_id);
    if (table == NULL) return false;
    *lock_out = lock_of(describer->shard, waiter, table);
    lock_out->mode = awaited->mode == LOCK_SHARED ? LOCK_SHARED : LOCK_EXCLUSIVE;
    lock_out->extent = awaited->mode == LOCK_NONE ? LOCK_EXTENT_INSERT : LOCK_EXTENT_RECORD;
    lock_out->index_id = awaited->index_id;
    return true;
}

/* Fills in the key of a lock without a row from the request that waits for it. */
static void add_awaited_key(const struct lock_describer *describer, const struct shard_txn *waiter,
                            struct reported_lock *lock_io) {
    const struct awaited_key *awaited = &waiter->awaited_key;
    const struct shard_table *table = schema_find(&describer->shard->schema, awaited->table_id);
    if (lock_io->data.size == 0 && table != NULL && awaited->table_id == lock_io->table_id)
        lock_io->data =
            describe_key(describer, table, awaited->index_id, fragment_key_of(awaited->key));
}

bool describe_wanted_lock(const struct lock_describer *describer, const struct shard_txn *waiter,
                          struct reported_lock *lock_out) {
    struct shard *shard = describer->shard;
    const struct lock_held wanted = {.name = waiter->awaited.name, .mode = waiter->awaited.mode};
    struct lock_waiting wait;
    if (waiter->suspended == NULL || !lock_wait_of(shard->locks, waiter->slot, &wait)) return false;
    if (lock_is_gate(&wanted.name) ? !describe_gate_wait(describer, waiter, lock_out)
                                   : !describe_row_lock(describer, waiter, &wanted, lock_out))
        return false;
    const struct shard_table *table = schema_find(&shard->schema, lock_out->table_id);
    const struct fragment_key key = fragment_key_of(waiter->awaited_key.key);
    if (wanted.mode == LOCK_EXCLUSIVE && key.hash == wanted.name.key_hash &&
        fragment_load(table->fragment, &key, MEMORY_GROW) == STATUS_OK &&
        fragment_key_is_vacant(table->fragment, &key))
        lock_out->extent = LOCK_EXTENT_INSERT;
    add_awaited_key(describer, waiter, lock_out);
    lock_out->lock_id = hash_pair(~(uint64_t)shard->id, wait.wait_id);
    lock_out->is_waiting = true;
    lock_out->waited_us = shard->store->now_us - wait.since_us;
    return true;
}

/* Finds the holder's range for which the waiter waits. If it is not found by the key, another range
 * of the same table stands for it. The holder has a bounded number of ranges (RANGE-LOCK-3). */
static bool blocking_range_find(const struct shard *shard, const struct awaited_key *awaited,
                                uint32_t holder, struct range_held *range_out) {
    const struct range_entry entry = {.place = {awaited->table_id, awaited->index_id},
                                      .key = awaited->key,
                                      .owner = holder,
                                      .mode = awaited->mode};
    if (range_held_at(shard->locks, &entry, range_out)) return true;
    for (uint32_t cursor = 0; range_held_next(shard->locks, holder, &cursor, range_out);) {
        const bool fits = awaited->mode == LOCK_NONE
                              ? range_out->place.index_id == awaited->index_id
                              : range_out->row_mode != LOCK_NONE;
        if (range_out->place.table_id == awaited->table_id && fits) return true;
    }
    return false;
}

bool describe_blocking_lock(const struct lock_describer *describer, const struct shard_txn *waiter,
                            struct lock_conflict conflict, struct reported_lock *lock_out) {
    struct shard *shard = describer->shard;
    const struct shard_txn *blocker = shard->participants->by_slot[conflict.owner];
    const struct lock_name name = waiter->awaited.name;
    struct range_held range;
    if (blocker == NULL) return false;
    if (conflict.is_waiting) return describe_wanted_lock(describer, blocker, lock_out);
    const struct awaited_key *awaited = &waiter->awaited_key;
    if (lock_is_gate(&name) && !awaited->is_pending)
        return blocking_range_find(shard, awaited, blocker->slot, &range) &&
               describe_range_lock(describer, blocker, &range, lock_out);
    struct lock_held held = {name, lock_held(shard->locks, name, blocker->slot), false};
    if (awaited->is_pending)
        held.name = (struct lock_name){awaited->table_id, key_hash(awaited->key)};
    if (held.mode == LOCK_NONE || !describe_row_lock(describer, blocker, &held, lock_out))
        return false;
    add_awaited_key(describer, waiter, lock_out);
    return true;
}
