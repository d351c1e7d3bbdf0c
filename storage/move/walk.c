/* walk.c: a scan of all sharded tables, to copy or delete the rows of moving buckets.
 *
 * It resumes by table id and key, so tables may be created, altered and dropped meanwhile.
 */
#include "storage/move/private.h"

/* The work budget that the scan pays for each table, in keys. A table whose definition must be
 * decoded costs more, because only a few may be decoded in one turn (ROWS-SCHEMA-5). */
#define EMPTY_TABLE_KEYS  WALK_KEYS_PER_ROW
#define LOADED_TABLE_KEYS (16 * WALK_KEYS_PER_ROW)

void walk_open(struct move_walk *walk, struct chunk_source *source) {
    arena_open(&walk->walk_arena, source, 0);
    walk_reset(walk);
}

void walk_reset(struct move_walk *walk) {
    arena_close(&walk->walk_arena);
    walk->table_id = 0;
    walk->is_done = false;
    walk->rows = (struct fragment_walk){.resume = buffer_of(&walk->walk_arena)};
}

void walk_renew(struct move_walk *walk, uint32_t rows) {
    walk->rows.keys_left = rows * WALK_KEYS_PER_ROW;
}

void walk_end_fragment(struct move_walk *walk) {
    walk->table_id++;
    walk->rows.resume.size = 0;
    /* The id wraps to 0 after the highest possible table id. */
    walk->is_done = walk->table_id == 0;
}

enum status walk_fragment(struct shard *shard, struct move_walk *walk,
                          struct fragment **fragment_out) {
    while (walk->rows.keys_left > 0) {
        const struct shard_table *table =
            walk->is_done ? NULL : schema_next(&shard->schema, walk->table_id);
        if (table == NULL) return STATUS_END;
        /* If the table being scanned was dropped, start the next one from its first key. */
        if (table->table_id != walk->table_id) walk->rows.resume.size = 0;
        walk->table_id = table->table_id;
        uint32_t cost = EMPTY_TABLE_KEYS;
        if (!fragment_is_empty(table->fragment)) {
            if (table->layout == NULL) cost = LOADED_TABLE_KEYS;
            table = schema_find(&shard->schema, table->table_id);
        }
        /* Leave some budget, so that every call makes progress. */
        walk->rows.keys_left -= MIN(cost, walk->rows.keys_left - 1);
        *fragment_out = table->fragment;
        if (!fragment_is_empty(table->fragment) && table->layout->is_movable) return STATUS_OK;
        walk->rows.keys_left--;
        walk_end_fragment(walk);
    }
    return STATUS_BUSY;
}
