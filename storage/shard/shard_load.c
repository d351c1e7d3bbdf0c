/* shard_load.c: loads the rows of a restored LSM tree into memory, table by table.
 *
 * Only the newest version of a row is loaded, because the replica refuses the snapshots that could
 * see an older one (SHARD-ITEMS-5). The secondary indexes in memory are built from the rows.
 */
#include "storage/lsm/cursor.h"
#include "storage/rows/fragment_persist.h"
#include "storage/shard/shard.h"

/* The costs of a row's bytes and of opening a table, in rows. */
#define BYTES_PER_WORK_ROW 1024
#define TABLE_WORK_ROWS    32

struct shard_loader {
    uint64_t table_id;    /* All tables with lower ids are loaded. */
    struct buffer resume; /* The last loaded key of that table. */
    uint64_t ticket;      /* The blocks for which the loader waits, or 0. */
    uint64_t work;        /* The work of this step, in rows. */
};

void shard_load_begin(struct shard *shard) {
    shard->loader = arena_new(&shard->rows_arena, struct shard_loader);
    shard->loader->resume = buffer_of(&shard->rows_arena);
}

/* Returns the new indexes whose backfills have not reached a row. Such an index may not fit in
 * memory, which must fail its backfill and not the restart (ROWS-SCHEMA-4). */
static uint64_t unfilled_indexes(const struct shard_table *table, struct slice key) {
    const struct table_definition *definition = table->layout->definition;
    uint64_t unfilled = 0;
    for (uint32_t i = 1; i < definition->index_count; i++) {
        const struct index_definition *index = &definition->indexes[i];
        if (index->state == INDEX_PUBLIC) continue;
        bool is_ahead = index_is_uncommitted(index) && (table->backfills_begun & BIT(i - 1)) == 0;
        if (index->id == table->backfill_index_id)
            is_ahead = slice_compare(key, buffer_slice(&table->backfill_resume)) > 0;
        if (is_ahead) unfilled |= BIT(i - 1);
    }
    return unfilled;
}

static enum status load_row(struct shard *shard, const struct shard_table *table,
                            const struct lsm_history *history) {
    const struct lsm_version *newest = &history->versions[0];
    if (newest->is_tombstone) return STATUS_OK;
    if (newest->timestamp > shard->times.max_commit_timestamp) return STATUS_CORRUPT;
    const struct fragment_image image = {.key = fragment_key_of(history->key.bytes),
                                         .row = newest->value,
                                         .is_stored = true,
                                         .timestamp = newest->timestamp,
                                         .position = newest->position};
    shard->loader->work += newest->value.size / BYTES_PER_WORK_ROW;
    shard->store->loaded_rows++;
    return fragment_load_image(table->fragment, &image, unfilled_indexes(table, image.key.bytes));
}

/* Returns END after the fragment's last row, and OK when the step's budget is spent. */
static enum status load_fragment(struct shard *shard, const struct shard_table *table,
                                 struct arena *step_arena) {
    struct shard_loader *loader = shard->loader;
    const struct slice after = arena_copy(step_arena, buffer_slice(&loader->resume));
    const struct lsm_range range = {.space = fragment_space(table->fragment, 0),
                                    .lower = {after, after.size == 0 ? LSM_BEFORE : LSM_AFTER},
                                    .upper = {SLICE_EMPTY, LSM_AFTER_PREFIX},
                                    .is_long = true};
    struct lsm_cursor *cursor = lsm_cursor_open(shard->tree, &range, step_arena);
    do {
        struct lsm_history history;
        enum status status = lsm_cursor_next(cursor, &history);
        if (status == STATUS_OK) status = load_row(shard, table, &history);
        if (status != STATUS_OK) return status;
        loader->resume.size = 0;
        buffer_append(&loader->resume, history.key.bytes);
    } while (++loader->work < shard->store->step_rows);
    return STATUS_OK;
}

static enum status load_table(struct shard *shard, const struct shard_table *table) {
    if (fragment_space(table->fragment, 0) == 0) return STATUS_END;
    shard->loader->work += TABLE_WORK_ROWS;
    struct arena step_arena;
    arena_open(&step_arena, shard->store->options.source, 0);
    const enum status status =
        load_fragment(shard, schema_find(&shard->schema, table->table_id), &step_arena);
    arena_close(&step_arena);
    schema_evict(&shard->schema);
    return status;
}

enum status shard_load_rows(struct shard *shard) {
    if (!shard->is_loading) return STATUS_OK;
    struct shard_loader *loader = shard->loader;
    if (loader == NULL) return STATUS_CORRUPT; /* The items have ended without SHARD_END. */
    if (loader->ticket != 0 && !lsm_ticket_is_served(shard->store->lsm, loader->ticket))
        return fragments_await_tree(shard->fragments);
    for (loader->work = 0; loader->work < shard->store->step_rows; loader->work++) {
        const struct shard_table *table = NULL;
        if (loader->table_id <= UINT32_MAX)
            table = schema_next(&shard->schema, (uint32_t)loader->table_id);
        if (table == NULL) {
            shard->is_loading = false;
            return STATUS_OK;
        }
        const enum status status = load_table(shard, table);
        if (status == STATUS_NOT_CACHED) {
            loader->ticket = lsm_ticket(shard->store->lsm);
            return fragments_await_tree(shard->fragments);
        }
        if (status != STATUS_END) return status == STATUS_OK ? STATUS_END : status;
        loader->table_id = (uint64_t)table->table_id + 1;
        loader->resume.size = 0;
    }
    return STATUS_END;
}
