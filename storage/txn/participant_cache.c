/* participant_cache.c: lets a SQL daemon cache locked rows and buffer writes to them. The
 * invariants are in participant_cache.h. */
#include "storage/txn/participant_cache.h"

#include "row/format/stub.h"
#include "wire/pack.h"

/* A SQL daemon may buffer a transaction's writes up to this fraction of the store's memory. */
#define MEMORY_BYTES_PER_DEFERRED_BYTE 256

void locked_rows_add(struct locked_rows *rows, const struct run *run, struct shard_table *table,
                     const struct fragment_key *key) {
    struct shard_txn *txn = run->txn;
    struct pack_locked_row locked = {.lock_mode = txn_row_lock_mode(run, table, key),
                                     .key = key->bytes};
    if (locked.lock_mode == LOCK_NONE) return;
    struct version_view view = version_view_newest();
    struct version_read read;
    view.writer = txn->slot;
    const enum version_found found = fragment_read(table->fragment, key, &view, &read);
    if (found == VERSION_MUST_WAIT) return;
    if (found == VERSION_VISIBLE) {
        locked.row = version_row(read.version);
        locked.is_written = read.timestamp == 0;
        if (locked.row.size > LOCKED_ROW_BYTES_MAX || row_is_stub(locked.row) ||
            row_is_part(locked.row))
            return;
    }
    if (rows->packed.size + locked.key.size + locked.row.size > rows->bytes_max) {
        rows->bytes_max = 0; /* the list is full, so the scan stops offering rows */
        return;
    }
    /* The SQL daemon may buffer writes only if DDL will wait for them (PARTICIPANT-CACHE-2). */
    if (locked.lock_mode == LOCK_EXCLUSIVE && txn_use_table(txn, table) != STATUS_OK)
        locked.lock_mode = LOCK_SHARED;
    pack_locked_row(&rows->packed, &locked);
}

uint32_t participant_deferred_bytes_max(const struct shard *shard) {
    const struct memory *memory = &shard->store->memory;
    const struct group_disks *disks = &shard->store->disks;
    if (disks->is_any_full || disks->is_own_low) return 0;
    if (memory_is_short(memory) || memory_pins_exceed(memory, MEMORY_PINS_HIGH)) return 0;
    return (uint32_t)MIN(shard->store->options.memory_bytes / MEMORY_BYTES_PER_DEFERRED_BYTE,
                         (uint64_t)LOCKED_ROWS_BYTES_MAX);
}
