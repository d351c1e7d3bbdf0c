/* table_settle.c: derives the definition with which another cluster creates a copy of a table.
 *
 * Before the commit point of an ALTER TABLE, its new indexes and constraints are not public and its
 * new columns are hidden. After it, the dropped indexes are not public (meta/job/alter_step.c).
 * Leaving all those out therefore gives the table from before or after the whole statement.
 */
#include "row/table/table_settle.h"

static void indexes_settle(struct table_definition *table, struct arena *arena) {
    *table = table_with_spatial_keys(table, arena);
    struct index_definition *kept = arena_array(arena, struct index_definition, table->index_count);
    uint16_t count = 0;
    for (uint32_t i = 0; i < table->index_count; i++)
        if (i == 0 || table->indexes[i].state == INDEX_PUBLIC) kept[count++] = table->indexes[i];
    table->indexes = kept;
    table->index_count = count;
    table_split_spatial_keys(table, arena);
}

static void indexes_renumber(struct table_definition *table, const uint16_t *places,
                             struct arena *arena) {
    struct index_definition *moved =
        arena_array(arena, struct index_definition, table->index_count);
    for (uint32_t i = 0; i < table->index_count; i++) {
        moved[i] = table->indexes[i];
        struct index_part *parts = arena_array(arena, struct index_part, moved[i].part_count);
        for (uint32_t p = 0; p < moved[i].part_count; p++) {
            parts[p] = moved[i].parts[p];
            parts[p].column = places[parts[p].column];
        }
        moved[i].parts = parts;
    }
    table->indexes = moved;
}

static void partitioning_renumber(struct table_definition *table, const uint16_t *places,
                                  struct arena *arena) {
    for (const struct partitioning **link = &table->partitioning; *link != NULL;) {
        struct partitioning *level = arena_new(arena, struct partitioning);
        *level = **link;
        uint16_t *columns = arena_array(arena, uint16_t, level->column_count);
        for (uint32_t i = 0; i < level->column_count; i++) columns[i] = places[level->columns[i]];
        level->columns = columns;
        *link = level;
        link = &level->sub;
    }
}

struct table_definition *table_settle(const struct table_definition *table, struct arena *arena,
                                      const uint16_t **sources_out) {
    struct table_definition *settled = arena_new(arena, struct table_definition);
    *settled = table_without_pending(table, arena);
    settled->options &= TABLE_DECLARED_MASK;
    settled->creation_version = settled->restore_id = 0;
    settled->slots = NULL;
    indexes_settle(settled, arena);
    struct column_definition *columns =
        arena_array(arena, struct column_definition, table->column_count);
    uint16_t *sources = arena_array(arena, uint16_t, table->column_count);
    uint16_t *places = arena_array(arena, uint16_t, table->column_count), count = 0;
    for (uint16_t i = 0; i < table->column_count; i++) {
        if ((table->columns[i].options & COLUMN_HIDDEN) && !table_column_is_keyed(settled, i))
            continue;
        places[i] = count;
        sources[count] = i;
        columns[count++] = table->columns[i];
    }
    settled->columns = columns;
    settled->column_count = count;
    /* Only hidden columns have moved, and nothing else refers to those. */
    indexes_renumber(settled, places, arena);
    partitioning_renumber(settled, places, arena);
    *sources_out = sources;
    return settled;
}
