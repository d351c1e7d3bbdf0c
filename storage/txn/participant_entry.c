/* participant_entry.c: locks and lock waits that concern the entries of a secondary index.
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
 *   (PARTICIPANT-ENTRY-3) In any table, a scan that meets an uncommitted entry waits for the row's
 *       lock. If an undo removes the entry, the scan leaves the lock's queue and runs again, as in
 *       InnoDB. The row may stay locked, so a longer wait could deadlock. For example, a
 *       transaction undoes its write of a child before it waits for the parent (FOREIGN-KEY-7),
 *       which the scan's transaction may hold.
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

/* ---- waits for uncommitted entries (PARTICIPANT-ENTRY-3) ---- */

#define VERSIONS_SEARCHED_MAX 16 /* Missing an older version may only wake a scan in vain. */

void txn_note_awaited_entry(struct run *run, const struct shard_table *table, uint32_t ordinal,
                            const struct fragment_key *key, struct slice entry) {
    struct version_view view = version_view_snapshot(SNAPSHOT_DECIDED);
    view.writer = fragment_key_writer(table->fragment, key);
    if (ordinal == 0 || view.writer == WRITER_NONE) return;
    /* The entry stays until the oldest version that has it is undone. */
    uint32_t request_number = 0;
    for (uint32_t i = 0; i < VERSIONS_SEARCHED_MAX; i++) {
        struct version_read read;
        const bool has_entry =
            fragment_read(table->fragment, key, &view, &read) == VERSION_VISIBLE &&
            fragment_entry_matches(table->fragment, ordinal, version_row(read.version), entry,
                                   run->out->arena);
        if (read.version == NULL || !version_is_pending(read.version) ||
            version_writer(read.version) != view.writer) {
            if (has_entry) return; /* The committed row has the entry, so no undo removes it. */
            break;
        }
        view.statement_below = version_statement(read.version);
        if (has_entry) request_number = view.statement_below;
    }
    run->txn->awaited.entry_writer = writer_at(run->shard->writers, view.writer)->id;
    run->txn->awaited.entry_request_number = request_number;
}

void txn_wake_entry_waiters(struct shard *shard, const struct shard_txn *txn, uint32_t undo_from) {
    struct participants *participants = shard->participants;
    LIST_EACH(link, &participants->entry_waiting) {
        struct request *request = CONTAINER_OF(link, struct request, link);
        const struct awaited_lock *awaited = &participants->by_slot[request->writer_slot]->awaited;
        if (awaited->entry_writer.incarnation != txn->id.incarnation ||
            awaited->entry_writer.txn_number != txn->id.txn_number ||
            awaited->entry_request_number < undo_from)
            continue;
        (void)lock_cancel(shard->locks, request->writer_slot);
        request_make_ready(&participants->requests, request);
        store_want_turn_end(shard->store);
    }
}
