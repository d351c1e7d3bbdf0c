/* schema_snapshot.c: a copy-on-write snapshot of a shard's tables, for a checkpoint. */
#include "storage/rows/schema_snapshot.h"

#include "storage/log/checkpoint.h"
#include "storage/rows/fragment_persist.h"

struct schema_snapshot {
    struct fragment_watcher watcher;
    struct shard_schema *schema;
    uint64_t next_id;    /* The scan has passed all lower table ids. */
    struct map changed;  /* The ids that the scan skips, including those of new tables. */
    struct buffer early; /* The items of the tables that have changed ahead of the scan. */
    size_t early_offset; /* The bytes of `early` that were handed out. */
    struct buffer scratch;
};

static void append_table(struct schema_snapshot *snapshot, const struct shard_table *table,
                         struct buffer *items) {
    snapshot->scratch.size = 0;
    fragment_save(table->fragment, &snapshot->scratch);
    struct item item = {.kind = ITEM_TABLE,
                        .table = {.table_id = table->table_id,
                                  .version = table->version,
                                  .previous = table->previous,
                                  .columns_version = table->columns_version,
                                  .definition = schema_definition_of(snapshot->schema, table),
                                  .fragment = buffer_slice(&snapshot->scratch),
                                  .backfills_begun = table->backfills_begun,
                                  .backfill_index_id = table->backfill_index_id}};
    if (table->backfill_index_id != 0)
        item.table.backfill_resume = buffer_slice(&table->backfill.resume);
    item_append(items, &item);
}

static void before_change(struct fragment_watcher *watcher, uint32_t table_id) {
    struct schema_snapshot *snapshot = CONTAINER_OF(watcher, struct schema_snapshot, watcher);
    if (table_id < snapshot->next_id || map_find(&snapshot->changed, table_id) != NULL) return;
    map_put(&snapshot->changed, table_id, snapshot);
    const struct shard_table *table = schema_peek(snapshot->schema, table_id);
    if (table != NULL) append_table(snapshot, table, &snapshot->early);
}

struct schema_snapshot *schema_snapshot_open(struct shard_schema *schema, struct arena *arena) {
    struct schema_snapshot *snapshot = arena_new(arena, struct schema_snapshot);
    snapshot->watcher.before_change = before_change;
    snapshot->schema = schema;
    snapshot->early = snapshot->scratch = buffer_of(arena);
    map_open(&snapshot->changed, schema->source);
    fragments_watch(schema->fragments, &snapshot->watcher);
    return snapshot;
}

void schema_snapshot_close(struct schema_snapshot *snapshot) {
    if (list_holds(&snapshot->watcher.link)) list_remove(&snapshot->watcher.link);
    map_close(&snapshot->changed);
}

bool schema_snapshot_next(struct schema_snapshot *snapshot, struct buffer *items) {
    struct slice rest =
        slice_part(buffer_slice(&snapshot->early), snapshot->early_offset, snapshot->early.size);
    struct item item;
    if (item_next(&rest, &item) == STATUS_OK) {
        item_append(items, &item);
        snapshot->early_offset = snapshot->early.size - rest.size;
        return true;
    }
    if (snapshot->next_id > UINT32_MAX) return false;
    const struct shard_table *table = schema_next(snapshot->schema, (uint32_t)snapshot->next_id);
    if (table == NULL) return false;
    snapshot->next_id = (uint64_t)table->table_id + 1;
    if (map_find(&snapshot->changed, table->table_id) == NULL) append_table(snapshot, table, items);
    return true;
}
