/* participant_entry.c: locks on the entries of a secondary index, for foreign key checks.
 *
 * A RESTRICT check that finds a child row depends only on the child's foreign key. InnoDB locks the
 * child's index entry there, and other transactions may still update the other columns. A shared
 * lock on the row would make them wait, and could deadlock where InnoDB does not. PostgreSQL's
 * FOR KEY SHARE serves the same purpose.
 *
 *   (PARTICIPANT-ENTRY-1) An entry lock is an ordinary lock. Its name is derived from the row's
 *       lock and the index id. Only tables with a foreign key have such locks.
 *   (PARTICIPANT-ENTRY-2) A write that removes an entry waits for the entry's lock. It takes that
 *       lock only if it has to wait, because later checks see the write and wait for the row.
 */
#include "base/hash.h"
#include "row/format/stub.h"
#include "storage/txn/run.h"

struct lock_name txn_entry_lock_name(const struct shard_table *table,
                                     const struct fragment_key *key, uint32_t ordinal) {
    const uint32_t index_id = fragment_schema_of(table->fragment)->definition->indexes[ordinal].id;
    return (struct lock_name){table->table_id, key->hash ^ hash_u64((uint64_t)index_id + 1)};
}

/* Returns whether the write removes the entry that the row has in this index now. A malformed new
 * row removes nothing, because it is refused later. */
static bool write_removes_entry(const struct run *run, const struct shard_table *table,
                                const struct fragment_write *write, uint32_t ordinal) {
    struct version_view view = version_view_newest();
    struct version_read read;
    view.writer = run->txn->slot;
    if (fragment_read(table->fragment, &write->key, &view, &read) != VERSION_VISIBLE ||
        row_is_part(version_row(read.version)))
        return false;
    if (write->kind == WRITE_DELETE) return true;
    if (row_is_part(write->row) || stub_verify(table->layout->row, write->row) != STATUS_OK)
        return false;
    struct buffer entry = buffer_of(run->out->arena);
    fragment_entry_key(table->fragment, ordinal, version_row(read.version), &entry);
    return !fragment_entry_matches(table->fragment, ordinal, write->row, buffer_slice(&entry),
                                   run->out->arena);
}

enum lock_outcome txn_pass_entries(struct run *run, const struct shard_table *table,
                                   const struct fragment_write *write,
                                   const struct txn_lock *row_lock) {
    const struct table_definition *definition = fragment_schema_of(table->fragment)->definition;
    if (definition->foreign_key_count == 0) return LOCK_GRANTED;
    enum lock_outcome outcome = LOCK_GRANTED;
    struct txn_lock lock = *row_lock;
    for (uint32_t i = 1; i < definition->index_count && outcome == LOCK_GRANTED; i++) {
        lock.name = txn_entry_lock_name(table, &write->key, i);
        if (txn_probe_lock(run->shard, run->txn->slot, &lock) != LOCK_GRANTED &&
            write_removes_entry(run, table, write, i))
            outcome = txn_lock(run, &lock);
    }
    return outcome;
}
