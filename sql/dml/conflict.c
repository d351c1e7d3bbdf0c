/* conflict.c: unique key lookups for ON DUPLICATE KEY UPDATE, REPLACE and INSERT IGNORE.
 *
 * Keys are looked up before anything is written, in InnoDB's order: the primary key first, then the
 * unique indexes. A unique index is stored as an index table, whose entries map a unique key to the
 * primary key of its row.
 *
 *   (DML-CONFLICT-1) A statement never waits for a row while it holds the lock on that row's index
 *       entry. UPDATE and DELETE lock the row first and the entry second, so the opposite order
 *       would deadlock with them. If another transaction has locked the row, we release the entry
 *       and then wait. The row lock alone is enough, because a transaction needs it to remove the
 *       entry.
 *   (DML-CONFLICT-2) A key that no row has is locked exclusively too, so statements that insert the
 *       same new key queue up. INSERT IGNORE takes shared locks as in InnoDB, and keeps none on an
 *       absent key. Under READ COMMITTED, ON DUPLICATE KEY UPDATE keeps no lock on an absent
 *       primary key if another unique index could still turn the insert into an update.
 *   (DML-CONFLICT-3) A batch tracks the state of every key that its proposed rows have. Its own
 *       writes update these states, so each row sees the earlier rows as if they were stored.
 *   (DML-CONFLICT-4) InnoDB inserts into the primary index before it looks at a unique one. A row
 *       therefore waits for the range locks around its primary key before it locks a conflicting
 *       row, which the owner of the range may be about to lock. A search that already holds the
 *       conflicting row does not wait for them.
 *   (DML-CONFLICT-5) If ON DUPLICATE KEY UPDATE leaves its primary key unused, the lock on that key
 *       becomes shared. Like InnoDB's gap lock, it then blocks inserts but no locking read. An
 *       autocommit statement saves that round trip, because its locks end with it.
 *   (DML-CONFLICT-6) INSERT IGNORE locks only the index entry of a live duplicate, as InnoDB does.
 *       Another transaction may then make that row expire, but so may the clock (X17). A
 *       SERIALIZABLE transaction must be able to repeat the lookup, so it locks the row.
 */
#include "sql/dml/conflict.h"

#include "base/yielding_copy.h"
#include "cluster/expiry/expiry.h"
#include "row/table/expiry.h"
#include "row/text/collation.h"

/* The most bytes of stored rows that one batch may read. */
#define LOADED_BYTES_MAX ((size_t)8 * MIB)
/* A lookup restarts each time it had to wait for a row. This bounds the number of restarts. */
#define RESTARTS_MAX 10000

enum key_status { KEY_UNKNOWN, KEY_FREE, KEY_STORED, KEY_WRITTEN };

struct key_state {
    enum key_status status;
    struct slice row; /* The row that has the key. */
};

/* Keys of one index that are looked up together. */
struct lookup {
    uint32_t index, count;
    enum wait_policy wait_policy;
    bool intends_insert; /* DML-CONFLICT-4 */
    /* The lookup holds no lock on the index entry, so the caller checks the key in the row. */
    bool rechecks_key;
    struct arena *arena;
    size_t bytes_left;
    struct slice *rows; /* The proposed rows. */
    /* For each key, the primary key of the row to read. Empty if the index has no such key. */
    struct slice *primary_keys;
    struct key_state **states;
};

/* ---- keys ---- */

bool conflict_index_is_unique(const struct table *table, uint32_t index) {
    const struct index_definition *definition = &table->definition->indexes[index];
    if (index == 0) return table_row_id_column(table->definition) < 0;
    return definition->kind == INDEX_UNIQUE && definition->state != INDEX_DELETE_ONLY &&
           !index_is_uncommitted(definition); /* ON-DUPLICATE-8 */
}

static bool is_multi_valued(const struct table *table, uint32_t index) {
    return index_is_multi_valued(&table->definition->indexes[index]);
}

bool conflict_is_possible(const struct conflict_search *search, const struct proposal *proposal,
                          uint32_t index) {
    const struct index_definition *definition = &search->table->definition->indexes[index];
    if (!conflict_index_is_unique(search->table, index)) return false;
    for (uint32_t i = 0; proposal->is_counter_fresh && i < definition->part_count; i++)
        if ((int32_t)definition->parts[i].column == search->counter_column) return false;
    return index == 0 || is_multi_valued(search->table, index) ||
           !key_row_has_null(search->table->index_keys[index], proposal->row);
}

static struct slice key_in(const struct table *table, uint32_t index, struct slice row,
                           struct arena *arena) {
    struct buffer key = buffer_of(arena);
    key_of_row(table->index_keys[index], row, &key);
    return buffer_slice(&key);
}

bool conflict_keys_equal(const struct conflict_search *search, uint32_t index, struct slice row,
                         struct slice other) {
    const struct table *table = search->table;
    struct arena *arena = search->execution->eval->arena;
    return !is_multi_valued(table, index) && !key_row_has_null(table->index_keys[index], row) &&
           slice_equal(key_in(table, index, row, arena), key_in(table, index, other, arena));
}

/* ---- reading ---- */

/* Returns whether a lookup in the index keeps its lock when no row has the key. Keeping it makes
 * statements that insert the same new key queue up (DML-CONFLICT-2). */
static bool locks_free_key(const struct conflict_search *search, uint32_t index) {
    if (search->use != CONFLICTS_UPDATED) return search->use == CONFLICTS_REPLACED;
    if (index != 0 || !txn_releases_rejected(search->execution->context->txn)) return true;
    for (uint32_t i = 1; i < search->table->definition->index_count; i++)
        if (conflict_index_is_unique(search->table, i)) return false;
    return true;
}

static struct scan_spec locking_read(const struct conflict_search *search,
                                     const struct lookup *lookup) {
    bool is_skipped = search->use == CONFLICTS_SKIPPED;
    return (struct scan_spec){
        .table = search->table,
        .position_kind = POSITION_POINTS,
        .lock_mode = is_skipped ? LOCK_SHARED : LOCK_EXCLUSIVE,
        .wait_policy = lookup->wait_policy,
        .intends_insert = lookup->intends_insert && lookup->index == 0,
        .flags = locks_free_key(search, lookup->index) ? 0 : READ_RELEASE_FILTERED};
}

/* Runs the locking read and stores each row found in the key_state of its key. places[i] tells
 * which key of `lookup` the scan's i-th point or range belongs to. If `places` is NULL, all belong
 * to the first key. */
static enum status read_into_states(const struct conflict_search *search, struct lookup *lookup,
                                    struct scan_spec *spec, const uint32_t *places) {
    const struct exec_context *context = search->execution->context;
    struct scan *scan;
    struct scan_batch batch;
    if (search->use == CONFLICTS_SKIPPED && !lookup->rechecks_key) spec->flags |= READ_KEYS_ONLY;
    enum status status = scan_open(context->txn, spec, lookup->arena, &scan);
    if (status != STATUS_OK) return status;
    while (status == STATUS_OK && (status = scan_next(scan, &batch)) == STATUS_OK) {
        for (uint32_t i = 0; i < batch.count && status == STATUS_OK; i++) {
            const struct scan_row *found = &batch.rows[i];
            struct key_state *state = lookup->states[places == NULL ? 0 : places[found->ordinal]];
            if (found->bytes.size > lookup->bytes_left) {
                status = STATUS_BUSY;
            } else if (state->status != KEY_STORED) {
                lookup->bytes_left -= found->bytes.size;
                state->status = KEY_STORED;
                state->row = yielding_arena_copy(context->waiter, lookup->arena, found->bytes);
            }
        }
    }
    scan_close(scan);
    return status == STATUS_END ? STATUS_OK : status;
}

/* Does the work of read_into_states for rows whose index entries are locked. A search for expired
 * rows comes first, because it locks no live row and mostly finds nothing (DML-CONFLICT-6). */
static enum status read_liveness(const struct conflict_search *search, struct lookup *lookup,
                                 struct scan_spec *spec, const uint32_t *places) {
    const struct exec_context *context = search->execution->context;
    enum status status = cluster_await_time(context->cluster, context->waiter);
    if (status != STATUS_OK) return status;
    const struct expiry_filter filter = expiry_filter_at(
        search->table->definition, EXPIRY_EXPIRED_ROWS, cluster_time_us(context->cluster));
    struct scan_spec expired = *spec;
    expired.expiry = &filter;
    expired.lock_mode = LOCK_EXCLUSIVE; /* The insert will delete such a row. */
    status = read_into_states(search, lookup, &expired, places);
    if (status != STATUS_OK) return status;
    bool are_live = true;
    for (uint32_t i = 0; i < spec->position_count; i++)
        are_live &= lookup->states[places[i]]->status == KEY_FREE;
    for (uint32_t i = 0; i < spec->position_count; i++)
        *lookup->states[places[i]] =
            (struct key_state){are_live ? KEY_STORED : KEY_FREE, SLICE_EMPTY};
    /* The statement's own time may be earlier, so an ordinary read decides. */
    return are_live ? STATUS_OK : read_into_states(search, lookup, spec, places);
}

/* Locks the primary keys of the lookup, and reads their rows. */
static enum status read_rows(const struct conflict_search *search, struct lookup *lookup) {
    struct scan_spec spec = locking_read(search, lookup);
    struct buffer positions = buffer_of(lookup->arena);
    uint32_t *places = arena_array(lookup->arena, uint32_t, lookup->count);
    /* INSERT IGNORE needs the row of an entry only to learn whether it has expired. */
    const bool needs_liveness = lookup->index != 0 && search->use == CONFLICTS_SKIPPED;
    for (uint32_t i = 0; i < lookup->count; i++) {
        lookup->states[i]->status = KEY_FREE;
        if (lookup->primary_keys[i].size == 0) continue;
        if (needs_liveness && !table_expires(search->table->definition)) {
            lookup->states[i]->status = KEY_STORED;
            continue;
        }
        scan_add_point(&positions, lookup->primary_keys[i]);
        places[spec.position_count++] = i;
    }
    spec.positions = buffer_slice(&positions);
    if (spec.position_count == 0) return STATUS_OK;
    if (needs_liveness && !lookup->rechecks_key &&
        !txn_locks_every_read(search->execution->context->txn))
        return read_liveness(search, lookup, &spec, places);
    return read_into_states(search, lookup, &spec, places);
}

/* Fills in lookup->primary_keys. For a unique index this locks and reads its entries. */
static enum status read_primary_keys(const struct conflict_search *search, struct lookup *lookup) {
    if (lookup->index == 0) {
        for (uint32_t i = 0; i < lookup->count; i++)
            lookup->primary_keys[i] = key_in(search->table, 0, lookup->rows[i], lookup->arena);
        return STATUS_OK;
    }
    const struct scan_spec read = locking_read(search, lookup);
    const struct entry_spec spec = {.table = search->table,
                                    .index = lookup->index,
                                    .rows = lookup->rows,
                                    .count = lookup->count,
                                    .lock_mode = read.lock_mode,
                                    .wait_policy = read.wait_policy,
                                    .flags = read.flags,
                                    .primary_keys_out = lookup->primary_keys};
    return txn_lock_entries(search->execution->context->txn, &spec, lookup->arena);
}

/* Looks up a single key by scanning the index itself. This is needed for a multi-valued index,
 * whose index table does not name the rows, and for a temporary table, which has no index tables.
 */
static enum status read_index(const struct conflict_search *search, struct lookup *lookup) {
    struct scan_spec spec = locking_read(search, lookup);
    spec.index = lookup->index;
    if (is_multi_valued(search->table, lookup->index)) {
        dml_array_positions(lookup->rows[0], lookup->arena, &spec);
    } else {
        struct buffer positions = buffer_of(lookup->arena);
        scan_add_point(&positions,
                       key_in(search->table, lookup->index, lookup->rows[0], lookup->arena));
        spec.positions = buffer_slice(&positions);
        spec.position_count = 1;
    }
    lookup->states[0]->status = KEY_FREE;
    return spec.position_count == 0 ? STATUS_OK : read_into_states(search, lookup, &spec, NULL);
}

/* ---- one row, waiting for locks ---- */

/* Looks up the row's key in one index, and locks the stored row that has it. If another transaction
 * has locked that row, it first releases the locks of this search, because waiting with a lock on
 * the index entry could deadlock (DML-CONFLICT-1). It then returns END, and the caller must search
 * again. If the awaited row still has the key, it stays locked and `state` holds it. `locked` is
 * such a row from the previous search, or is empty. */
static enum status find_in_index(const struct conflict_search *search, struct slice row,
                                 uint32_t index, struct slice locked, struct key_state *state) {
    struct slice primary_key;
    struct lookup lookup = {.index = index,
                            .count = 1,
                            .wait_policy = WAIT_TIMEOUT,
                            .intends_insert = locked.size == 0,
                            .arena = search->execution->eval->arena,
                            .bytes_left = SIZE_MAX,
                            .rows = &row,
                            .primary_keys = &primary_key,
                            .states = &state};
    if (index != 0 && !table_has_entries(search->table, index)) return read_index(search, &lookup);
    enum status status = read_primary_keys(search, &lookup);
    if (index != 0) lookup.wait_policy = WAIT_NOWAIT;
    if (status == STATUS_OK) status = read_rows(search, &lookup);
    if (status != STATUS_LOCK_NOWAIT) return status;
    txn_restart_attempt(search->execution->context->txn);
    lookup.wait_policy = WAIT_TIMEOUT;
    lookup.rechecks_key = true;
    status = read_rows(search, &lookup);
    if (status != STATUS_OK) return status;
    if (state->status != KEY_STORED || !conflict_keys_equal(search, index, row, state->row)) {
        txn_restart_attempt(search->execution->context->txn);
        *state = (struct key_state){KEY_UNKNOWN, SLICE_EMPTY};
    }
    return STATUS_END;
}

/* Searches the indexes from conflict_io->index on for a conflicting row. Returns END if the search
 * had to release its locks and must start again. *locked_io is the row that the previous try waited
 * for and locked, or is empty. */
static enum status find_once(const struct conflict_search *search, const struct proposal *proposal,
                             struct slice *locked_io, struct conflict *conflict_io) {
    for (; conflict_io->index < search->table->definition->index_count; conflict_io->index++) {
        uint32_t index = conflict_io->index;
        if (!conflict_is_possible(search, proposal, index)) continue;
        struct key_state state = {KEY_UNKNOWN, SLICE_EMPTY};
        enum status status = STATUS_OK;
        if (locked_io->size > 0 && conflict_keys_equal(search, index, proposal->row, *locked_io))
            state = (struct key_state){KEY_STORED, *locked_io};
        else
            status = find_in_index(search, proposal->row, index, *locked_io, &state);
        if (status == STATUS_END) *locked_io = state.row;
        conflict_io->row = state.row;
        if (status != STATUS_OK || state.status == KEY_STORED) return status;
    }
    return STATUS_NOT_FOUND;
}

enum status conflict_find(const struct conflict_search *search, const struct proposal *proposal,
                          uint32_t index_from, struct conflict *conflict_out) {
    struct slice locked = SLICE_EMPTY;
    for (uint32_t i = 0; i < RESTARTS_MAX; i++) {
        *conflict_out = (struct conflict){.index = index_from};
        enum status status = find_once(search, proposal, &locked, conflict_out);
        if (status != STATUS_END) return status;
    }
    return STATUS_LOCK_TIMEOUT;
}

/* ---- unused primary keys (DML-CONFLICT-5) ---- */

static bool keeps_unused_keys(const struct conflict_search *search) {
    const struct txn *txn = search->execution->context->txn;
    if (table_has_rings(search->table->definition))
        return false; /* It is the lock of DML-RING-2. */
    return search->use == CONFLICTS_UPDATED && locks_free_key(search, 0) && !txn_is_autocommit(txn);
}

static enum status abandon_keys(const struct conflict_search *search, struct slice points,
                                uint32_t count, struct arena *arena) {
    const struct scan_spec spec = {.table = search->table,
                                   .position_kind = POSITION_POINTS,
                                   .positions = points,
                                   .position_count = count,
                                   .lock_mode = LOCK_SHARED,
                                   .abandons_insert = true,
                                   .flags = READ_KEYS_ONLY};
    struct scan *scan;
    struct scan_batch batch;
    enum status status = scan_open(search->execution->context->txn, &spec, arena, &scan);
    if (status != STATUS_OK) return status;
    while (status == STATUS_OK) status = scan_next(scan, &batch);
    scan_close(scan);
    return status == STATUS_END ? STATUS_OK : status;
}

enum status conflict_abandon(const struct conflict_search *search,
                             const struct proposal *proposal) {
    if (!keeps_unused_keys(search) || !conflict_is_possible(search, proposal, 0)) return STATUS_OK;
    struct arena *arena = search->execution->eval->arena;
    struct buffer points = buffer_of(arena);
    scan_add_point(&points, key_in(search->table, 0, proposal->row, arena));
    return abandon_keys(search, buffer_slice(&points), 1, arena);
}

/* ---- batches (DML-CONFLICT-3) ---- */

bool conflict_can_batch(const struct table *table) {
    if (table_has_rings(table->definition)) return false; /* The rows have no numbers yet. */
    for (uint32_t i = 1; i < table->definition->index_count; i++)
        if (conflict_index_is_unique(table, i) && !table_has_entries(table, i)) return false;
    return true;
}

static struct key_state **states_of(const struct conflict_search *search, uint32_t place) {
    return &search->states[(size_t)place * search->table->definition->index_count];
}

static struct value key_value(const struct conflict_search *search, uint32_t index,
                              struct slice row) {
    return value_of_binary(key_in(search->table, index, row, search->execution->eval->arena));
}

static struct key_state *state_add(const struct conflict_search *search, uint32_t index,
                                   struct slice row) {
    struct value_table *keys = &search->keys[index];
    const struct value key = key_value(search, index, row);
    uint64_t hash = value_table_hash(keys, &key);
    uint32_t found = value_table_find(keys, hash, &key);
    return value_table_note(keys, found != ROW_NONE ? found : value_table_add(keys, hash, &key, 1));
}

/* Returns whether the proposed row already conflicts in an index before `index`. InnoDB would stop
 * at that conflict, so we must not lock the row's keys in later indexes. Always false for REPLACE,
 * which must find all conflicts. */
static bool is_decided(const struct conflict_search *search, uint32_t place, uint32_t index) {
    struct key_state **states = states_of(search, place);
    for (uint32_t i = 0; search->use != CONFLICTS_REPLACED && i < index; i++)
        if (states[i] != NULL && states[i]->status == KEY_STORED) return true;
    return false;
}

enum status conflict_batch_load(struct conflict_search *search, const struct proposal *proposals,
                                uint32_t count, struct arena *arena) {
    static const uint16_t of_bytes = COLLATION_BINARY;
    uint32_t index_count = search->table->definition->index_count;
    search->keys = arena_array(arena, struct value_table, index_count);
    search->states = arena_alloc_zeroed(arena, (size_t)count * index_count * sizeof(void *));
    struct lookup lookup = {.wait_policy = WAIT_NOWAIT,
                            .intends_insert = true,
                            .arena = arena,
                            .bytes_left = LOADED_BYTES_MAX,
                            .rows = arena_array(arena, struct slice, count),
                            .primary_keys = arena_array(arena, struct slice, count),
                            .states = arena_array(arena, struct key_state *, count)};
    enum status status = STATUS_OK;
    for (; lookup.index < index_count && status == STATUS_OK; lookup.index++) {
        value_table_open(&search->keys[lookup.index], arena, &of_bytes, 1,
                         sizeof(struct key_state));
        lookup.count = 0;
        for (uint32_t i = 0; i < count; i++) {
            if (!conflict_is_possible(search, &proposals[i], lookup.index)) continue;
            struct key_state *state = state_add(search, lookup.index, proposals[i].row);
            states_of(search, i)[lookup.index] = state;
            if (state->status != KEY_UNKNOWN || is_decided(search, i, lookup.index)) continue;
            state->status = KEY_FREE;
            lookup.rows[lookup.count] = proposals[i].row;
            lookup.states[lookup.count++] = state;
        }
        if (lookup.count > 0) status = read_primary_keys(search, &lookup);
        if (lookup.count > 0 && status == STATUS_OK) status = read_rows(search, &lookup);
    }
    return status;
}

enum status conflict_batch_find(const struct conflict_search *search, uint32_t place,
                                uint32_t index_from, struct conflict *conflict_out) {
    struct key_state **states = states_of(search, place);
    for (uint32_t i = index_from; i < search->table->definition->index_count; i++) {
        if (states[i] == NULL || states[i]->status == KEY_FREE) continue;
        *conflict_out = (struct conflict){i, states[i]->row, states[i]->status == KEY_WRITTEN};
        return states[i]->status == KEY_UNKNOWN ? STATUS_BUSY : STATUS_OK;
    }
    return STATUS_NOT_FOUND;
}

/* Updates the state of the row's key. Keys that no proposed row has are not tracked. */
static void state_set(const struct conflict_search *search, uint32_t index, struct slice row,
                      enum key_status status) {
    const struct value_table *keys = &search->keys[index];
    const struct value key = key_value(search, index, row);
    uint32_t found = value_table_find(keys, value_table_hash(keys, &key), &key);
    if (found != ROW_NONE)
        *(struct key_state *)value_table_note(keys, found) = (struct key_state){status, row};
}

void conflict_batch_note(const struct conflict_search *search, const struct row_write *write) {
    const bool takes_keys =
        write->kind != ROW_DELETE &&
        !txn_row_is_expired(search->execution->context->txn, search->table, write->row);
    for (uint32_t i = 0; i < search->table->definition->index_count; i++) {
        if (search->keys[i].count == 0) continue;
        if (write->kind != ROW_INSERT) state_set(search, i, write->old_row, KEY_FREE);
        if (takes_keys) state_set(search, i, write->row, KEY_WRITTEN);
    }
}

enum status conflict_batch_abandon(const struct conflict_search *search,
                                   const struct row_write *proposed, uint32_t count,
                                   struct arena *arena) {
    if (!keeps_unused_keys(search)) return STATUS_OK;
    struct buffer points = buffer_of(arena);
    uint32_t point_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct key_state *state = states_of(search, i)[0];
        if (state == NULL || state->status != KEY_FREE) continue;
        scan_add_point(&points, key_in(search->table, 0, proposed[i].row, arena));
        point_count++;
    }
    if (point_count == 0) return STATUS_OK;
    return abandon_keys(search, buffer_slice(&points), point_count, arena);
}
