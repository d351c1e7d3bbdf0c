/* participant_range.c: range locks, which prevent phantoms. Scans take them, and writes wait for
 * them (X12).
 *
 *     scan:   | begin ........ the row where it stopped | ...... end |   locks only the first part
 *     write:  each new index entry --> in another transaction's range? --> wait for that owner
 *
 * A step is never interrupted, so a scan can lock its range at the end of the step, when it knows
 * how far it came. A scan with a LIMIT therefore locks nothing after its last row. A scan that
 * reports a locked row locks the gap before that row, as a waiting next-key lock does in InnoDB.
 *
 * A writer waits for a range by requesting its owner's gate, which is an ordinary lock that the
 * owner holds until it ends. Timeouts and deadlock detection thus work as for row locks.
 */
#include "row/format/stub.h"
#include "storage/rows/range_lock.h"
#include "storage/txn/inherited_range.h"
#include "storage/txn/participant_scan.h"

/* ---- scans ---- */

static struct range_end range_begin_of(const struct pack_range *range) {
    if ((range->flags & RANGE_LOWER_NONE) != 0)
        return (struct range_end){SLICE_EMPTY, ORDERED_BEFORE};
    bool is_open = (range->flags & RANGE_LOWER_OPEN) != 0;
    return (struct range_end){range->lower, is_open ? ORDERED_AFTER : ORDERED_BEFORE};
}

static struct range_end range_end_of(const struct pack_range *range) {
    if ((range->flags & RANGE_UPPER_NONE) != 0)
        return (struct range_end){SLICE_EMPTY, ORDERED_AFTER_PREFIX};
    if ((range->flags & RANGE_UPPER_OPEN) != 0)
        return (struct range_end){range->upper, ORDERED_BEFORE};
    bool is_prefix = (range->flags & RANGE_UPPER_PREFIX) != 0;
    return (struct range_end){range->upper, is_prefix ? ORDERED_AFTER_PREFIX : ORDERED_AFTER};
}

static uint32_t index_id_of(const struct table_definition *definition, uint32_t ordinal) {
    return ordinal == 0 ? 0 : definition->indexes[ordinal].id;
}

enum status position_scan_lock_range(struct position_scan *scan, const struct pack_range *range,
                                     enum scan_stop stop) {
    CHECK(scan->lock_mode != LOCK_NONE && scan->run->txn != NULL);
    /* Lock no range if the scan must wait or has failed, because the request will run again from
     * its start, or be refused. */
    if (stop == SCAN_STOP_LOCK || stop == SCAN_STOP_BUCKET || stop == SCAN_STOP_LOAD ||
        stop == SCAN_STOP_FAILED)
        return STATUS_OK;
    bool is_done = stop == SCAN_STOP_NONE;
    if (!is_done && scan->entry.size == 0) return STATUS_OK;
    bool is_descending = (scan->flags & READ_DESCENDING) != 0;
    const struct table_definition *definition =
        fragment_schema_of(scan->table->fragment)->definition;
    struct range_request request = {
        .place = {scan->table->table_id, index_id_of(definition, scan->ordinal)},
        .lower = range_begin_of(range),
        .upper = range_end_of(range),
        .owner = scan->run->txn->slot,
        .covers_rows = scan->covers_rows};
    bool is_entry_passed = stop != SCAN_STOP_LOCKED;
    const struct range_end reached = {buffer_slice(&scan->entry), is_entry_passed != is_descending
                                                                      ? ORDERED_AFTER
                                                                      : ORDERED_BEFORE};
    if (!is_done) *(is_descending ? &request.lower : &request.upper) = reached;
    if (range_end_compare(&request.lower, &request.upper) >= 0) return STATUS_OK;
    txn_note_intention(scan->run->txn, scan->table->table_id, scan->lock_mode);
    return range_lock(scan->run->shard->locks, &request);
}

/* ---- writes ---- */

void txn_leave_gate(struct shard *shard, struct shard_txn *txn) {
    enum status status =
        lock_release_one(shard->locks, (struct lock_name){0, txn->gate}, txn->slot);
    /* the wait may have ended without a grant */
    CHECK(status == STATUS_OK || status == STATUS_NOT_FOUND);
    txn->gate = 0;
}

/* Waits for the owner of a range lock. Successive waits of one request share a single lock wait
 * timeout. */
static enum lock_outcome txn_wait_for_gate(struct run *run, struct lock_name gate,
                                           const struct awaited_key *key, uint8_t wait_policy,
                                           uint32_t lock_wait_ms) {
    struct shard_txn *txn = run->txn;
    uint64_t now_us = run->shard->store->now_us;
    if (txn->gate_since_us == 0) txn->gate_since_us = now_us;
    uint64_t waited_ms = (now_us - txn->gate_since_us) / 1000;
    uint32_t wait_ms = lock_wait_ms == 0 ? TXN_LOCK_WAIT_MS : lock_wait_ms;
    txn->gate = gate.key_hash;
    const struct txn_lock lock = {gate, LOCK_SHARED, wait_policy,
                                  wait_ms - (uint32_t)MIN(waited_ms, wait_ms - 1)};
    enum lock_outcome outcome = txn_lock(run, &lock);
    /* The request cannot be granted at once, because the range's owner holds this lock (its gate)
     * exclusively for as long as it has range locks (RANGE-LOCK-2). */
    CHECK(outcome != LOCK_GRANTED);
    txn_note_intention(txn, key->table_id, LOCK_EXCLUSIVE);
    txn->awaited_key = *key;
    return outcome;
}

/* Like range_blocks_entry, but skips range locks from other shards that do not apply here (E6). */
static bool entry_is_blocked(const struct run *run, const struct txn_arrival *arrival,
                             const struct range_entry *entry, struct lock_name *gate_out) {
    struct shard *shard = run->shard;
    for (uint32_t cursor = 0, slot; range_blocker_next(shard->locks, entry, &cursor, &slot);) {
        const struct shard_txn *owner = shard->participants->by_slot[slot];
        if (owner->inheritance != NULL &&
            !inherited_range_blocks(shard, owner, run->txn,
                                    fragment_bucket_of(arrival->table->layout, arrival->key)))
            continue;
        *gate_out = range_gate_of(shard->locks, slot);
        return true;
    }
    return false;
}

/* Returns whether the write creates an entry of this index inside another transaction's locked
 * range. */
static bool arrival_is_blocked(const struct run *run, const struct txn_arrival *arrival,
                               uint32_t ordinal, struct lock_name *gate_out,
                               struct awaited_key *key_out) {
    const struct fragment *fragment = arrival->table->fragment;
    struct range_entry entry = {
        .place = {arrival->table->table_id,
                  index_id_of(fragment_schema_of(fragment)->definition, ordinal)},
        .owner = run->txn->slot};
    struct fragment_entries entries = {
        .fragment = fragment, .index = ordinal, .key = arrival->key, .row = arrival->row};
    struct buffer key = buffer_of(run->out->arena);
    bool has_old = arrival->old_row.size > 0;
    if (has_old && ordinal == 0) return false;
    if (!range_is_in(run->shard->locks, entry.place)) return false;
    while (fragment_entries_next(&entries, &key)) {
        entry.key = buffer_slice(&key);
        bool is_new = entry_is_blocked(run, arrival, &entry, gate_out) &&
                      !(has_old && fragment_entry_matches(fragment, ordinal, arrival->old_row,
                                                          entry.key, run->out->arena));
        if (!is_new) continue;
        *key_out =
            (struct awaited_key){entry.place.table_id, entry.place.index_id, entry.key, true};
        return true;
    }
    return false;
}

enum lock_outcome txn_pass_ranges(struct run *run, const struct txn_arrival *arrival) {
    uint32_t index_count = fragment_schema_of(arrival->table->fragment)->definition->index_count;
    struct lock_name gate;
    struct awaited_key key;
    for (uint32_t i = 0; i < index_count; i++) {
        if (!arrival_is_blocked(run, arrival, i, &gate, &key)) continue;
        run->txn->met_range = i == 0 ? MET_RANGE_PRIMARY : MET_RANGE_OTHER;
        return txn_wait_for_gate(run, gate, &key, arrival->wait_policy, arrival->wait_ms);
    }
    return LOCK_GRANTED;
}

enum lock_outcome txn_pass_insert_intention(struct run *run, struct shard_table *table,
                                            const struct fragment_key *key,
                                            const struct txn_lock *lock) {
    const struct lock_table *locks = run->shard->locks;
    const struct txn_arrival arrival = {.table = table, .key = key->bytes};
    const struct range_entry entry = {
        .place = {table->table_id, 0}, .key = key->bytes, .owner = run->txn->slot};
    struct lock_name gate;
    bool is_blocked = range_is_in(locks, entry.place) &&
                      fragment_key_is_vacant(table->fragment, key) &&
                      lock_held(locks, lock->name, run->txn->slot) != LOCK_EXCLUSIVE &&
                      entry_is_blocked(run, &arrival, &entry, &gate);
    if (!is_blocked) return LOCK_GRANTED;
    const struct awaited_key awaited = {table->table_id, 0, key->bytes, true};
    return txn_wait_for_gate(run, gate, &awaited, lock->wait_policy, lock->wait_ms);
}

/* ---- row locks that were escalated to range locks (RANGE-LOCK-6) ---- */

/* Finds the row's last committed version. Returns false if there is none. */
static bool row_last_committed(const struct shard_table *table, const struct fragment_key *key,
                               struct slice *row_out) {
    const struct version_view view = version_view_snapshot(SNAPSHOT_DECIDED);
    struct version_read read;
    if (fragment_read(table->fragment, key, &view, &read) != VERSION_VISIBLE) return false;
    *row_out = version_row(read.version);
    return !row_is_part(*row_out);
}

bool txn_finds_row_covered(const struct run *run, uint32_t owner, const struct shard_table *table,
                           const struct fragment_key *key, struct lock_name *gate_out) {
    const struct lock_table *locks = run->shard->locks;
    const struct table_definition *definition = fragment_schema_of(table->fragment)->definition;
    for (uint32_t i = 0; i < definition->index_count; i++) {
        struct range_entry entry = {.place = {table->table_id, index_id_of(definition, i)},
                                    .owner = owner,
                                    .is_existing = true};
        if (!range_covers_rows_in(locks, entry.place)) continue;
        struct fragment_entries entries = {
            .fragment = table->fragment, .index = i, .key = key->bytes};
        struct buffer bytes = buffer_of(run->out->arena);
        if (!row_last_committed(table, key, &entries.row)) return false;
        if (!fragment_entries_next(&entries, &bytes)) continue;
        entry.key = buffer_slice(&bytes);
        if (range_blocks_entry(locks, &entry, gate_out)) return true;
    }
    return false;
}

enum lock_outcome txn_lock_row(struct run *run, const struct shard_table *table,
                               const struct fragment_key *key, const struct txn_lock *lock) {
    const struct lock_table *locks = run->shard->locks;
    struct lock_name gate;
    bool is_covered = lock->mode == LOCK_EXCLUSIVE && range_is_any(locks, table->table_id) &&
                      txn_finds_row_covered(run, run->txn->slot, table, key, &gate) &&
                      lock_held(locks, lock->name, run->txn->slot) != LOCK_EXCLUSIVE;
    if (!is_covered) return txn_lock(run, lock);
    run->txn->met_range = MET_RANGE_OTHER;
    const struct awaited_key awaited = {table->table_id, 0, key->bytes, false};
    return txn_wait_for_gate(run, gate, &awaited, lock->wait_policy, lock->wait_ms);
}
