/* absent.c: locks a unique key for which a search found no row, so that it cannot be inserted. */
#include "cluster/txn/absent.h"

#include "cluster/dictionary/schema.h"

bool absent_is_lockable(const struct txn *txn, const struct absent_key *key) {
    return key->table->partitions == NULL && key->index != 0 &&
           key->position_kind == POSITION_POINTS && key->position_count == 1 &&
           key_can_drop_null_markers(key->table->index_keys[key->index]) &&
           txn_locks_ranges(txn, key->wait_policy);
}

/* Converts the searched unique key to the key format of the internal table that enforces the index.
 * The result is packed as a scan's list of one lookup key. */
static struct slice entry_point(const struct absent_key *key, struct arena *arena) {
    struct buffer entry = buffer_of(arena), points = buffer_of(arena);
    struct reader reader = reader_of(key->positions);
    struct slice point = SLICE_EMPTY;
    CHECK(unpack_point(&reader, &point));
    key_drop_null_markers(key->table->index_keys[key->index], point, &entry);
    pack_point(&points, buffer_slice(&entry));
    return buffer_slice(&points);
}

enum status absent_lock(struct txn *txn, const struct absent_key *key, struct arena *arena,
                        bool *is_there_out) {
    *is_there_out = false;
    /* An entry may have lost its row. No lock is needed, because the table takes no new keys. */
    if (cluster_has_lost_entries(txn->cluster, key->table)) return STATUS_OK;
    struct entry_table entry;
    entry_table_open(&entry, key->table, key->index);
    const struct scan_spec spec = {.table = &entry.schema_table.table,
                                   .position_kind = POSITION_POINTS,
                                   .positions = entry_point(key, arena),
                                   .position_count = 1,
                                   .lock_mode = LOCK_SHARED,
                                   .wait_policy = key->wait_policy,
                                   .flags = READ_KEYS_ONLY};
    struct scan *scan;
    struct scan_batch batch;
    enum status status = scan_open(txn, &spec, arena, &scan);
    if (status != STATUS_OK) return status;
    status = scan_next(scan, &batch);
    scan_close(scan);
    *is_there_out = status == STATUS_OK;
    return status == STATUS_END ? STATUS_OK : status;
}
