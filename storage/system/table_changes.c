/* system/table_changes.c: tells a SQL daemon when its fully replicated tables last changed (E9).
 *
 * The report travels with a snapshot. For each table it promises that no commit has, or will ever
 * have, a timestamp after the reported one and at or below the snapshot. Three kinds of commit
 * could break that promise:
 *
 *   (TABLE-CHANGES-1) A transaction that has not chosen its timestamp yet commits above the
 *       snapshot, because the report raises the max read timestamp like a read (T2).
 *   (TABLE-CHANGES-2) A prepared transaction may still commit at or below the snapshot. A read
 *       would wait for it (T7). The report must not delay the snapshot, so it omits the table.
 *   (TABLE-CHANGES-3) The commits of earlier terms are unknown, because a checkpoint keeps no trace
 *       of deleted rows. Every table therefore counts as changed when this primary began to serve.
 */
#include "base/planted.h"
#include "storage/system/private.h"
#include "wire/pack.h"

/* Returns the timestamp to report for a table, or 0 if it has an undecided change. */
static uint64_t table_changed_at(struct shard *shard, uint32_t table_id, uint32_t schema_version) {
    struct shard_table *table;
    if (schema_use(&shard->schema, table_id, schema_version, &table) != STATUS_OK ||
        !table_is_replicated(table->layout->definition))
        return TABLE_GONE;
    if (fragment_has_undecided(table->fragment) && !PLANTED(IGNORE_UNDECIDED)) return 0;
    uint64_t begun_at = PLANTED(FORGET_CHANGES) ? 1 : shard->system->clock.begun_at;
    return MAX(fragment_changed_at(table->fragment), begun_at);
}

struct slice table_changes_report(struct shard *shard, struct slice copies, uint64_t snapshot,
                                  struct arena *arena) {
    if (copies.size == 0) return SLICE_EMPTY;
    struct buffer changes = buffer_of(arena);
    struct reader reader = reader_of(copies);
    times_raise_max_read(&shard->times, snapshot);
    for (uint32_t i = 0; i < SNAPSHOT_COPIES_MAX; i++) {
        uint32_t table_id = reader_u32(&reader);
        uint32_t schema_version = reader_u32(&reader);
        if (reader.failed) break;
        uint64_t changed_at = table_changed_at(shard, table_id, schema_version);
        if (changed_at == 0) continue;
        pack_u32(&changes, table_id);
        pack_u64(&changes, changed_at);
    }
    return buffer_slice(&changes);
}
