/* place.c: moves and drops columns of a definition, and renumbers the keys that use them.
 *
 * Indexes and foreign keys refer to columns by position. A move or drop therefore builds a map from
 * old positions to new ones, and applies it to all keys:
 *
 *     new_places = | 0 | 2 | -1 | 1 |    column 1 moves to position 2, and column 2 is dropped
 */
#include "sql/ddl/ddl.h"

void ddl_place_open(struct ddl_alter *alter, uint32_t more) {
    struct ddl_table *table = &alter->table;
    alter->sources = arena_array(table->arena, int32_t, table->column_count + more + 1);
    for (uint32_t i = 0; i < table->column_count; i++) alter->sources[i] = (int32_t)i;
}

static void parts_follow(struct ddl_table *table, struct index_definition *index,
                         const int32_t *new_places) {
    struct index_part *parts = arena_array(table->arena, struct index_part, index->part_count);
    uint16_t count = 0;
    for (uint32_t i = 0; i < index->part_count; i++) {
        uint16_t from = index->parts[i].column;
        int32_t to = ddl_part_is_expression(&index->parts[i]) ? from : new_places[from];
        if (to < 0) continue;
        parts[count] = index->parts[i];
        parts[count++].column = (uint16_t)to;
    }
    /* An index that loses a column is a new index, so it needs new ids. */
    if (count < index->part_count) index->id = 0, index->index_table_id = 0;
    index->parts = parts;
    index->part_count = count;
}

/* Renumbers the columns of a foreign key. None of them was dropped, because
 * ddl_foreign_key_check_drop refuses that. */
static void foreign_key_follow(struct ddl_table *table, struct foreign_key_definition *foreign_key,
                               const int32_t *new_places) {
    uint16_t *columns = arena_array(table->arena, uint16_t, foreign_key->part_count);
    for (uint16_t i = 0; i < foreign_key->part_count; i++)
        columns[i] = (uint16_t)new_places[foreign_key->columns[i]];
    foreign_key->columns = columns;
}

static void keys_follow(struct ddl_table *table, const int32_t *new_places) {
    uint32_t kept = 0;
    if (table->primary.part_count > 0) parts_follow(table, &table->primary, new_places);
    for (uint32_t i = 0; i < table->index_count; i++) {
        parts_follow(table, &table->indexes[i], new_places);
        if (table->indexes[i].part_count > 0) table->indexes[kept++] = table->indexes[i];
    }
    table->index_count = kept;
    for (uint32_t i = 0; i < table->foreign_key_count; i++)
        foreign_key_follow(table, &table->foreign_keys[i], new_places);
}

void ddl_place_move(struct ddl_alter *alter, uint32_t from, uint32_t to) {
    struct ddl_table *table = &alter->table;
    CHECK(from < table->column_count && to < table->column_count);
    if (from == to) return;
    int32_t *new_places = arena_array(table->arena, int32_t, table->column_count);
    struct column_definition column = table->columns[from];
    int32_t source = alter->sources[from];
    int32_t step = from < to ? 1 : -1;
    for (uint32_t i = 0; i < table->column_count; i++) new_places[i] = (int32_t)i;
    for (uint32_t i = from; i != to; i = (uint32_t)((int32_t)i + step)) {
        uint32_t next = (uint32_t)((int32_t)i + step);
        table->columns[i] = table->columns[next];
        alter->sources[i] = alter->sources[next];
        new_places[next] = (int32_t)i;
    }
    table->columns[to] = column;
    alter->sources[to] = source;
    new_places[from] = (int32_t)to;
    keys_follow(table, new_places);
}

void ddl_place_drop(struct ddl_alter *alter, uint32_t place) {
    struct ddl_table *table = &alter->table;
    CHECK(place < table->column_count);
    int32_t *new_places = arena_array(table->arena, int32_t, table->column_count);
    for (uint32_t i = 0; i < table->column_count; i++)
        new_places[i] = i == place ? -1 : (int32_t)(i - (i > place));
    for (uint32_t i = place + 1; i < table->column_count; i++) {
        table->columns[i - 1] = table->columns[i];
        alter->sources[i - 1] = alter->sources[i];
    }
    table->column_count--;
    keys_follow(table, new_places);
}

void ddl_place_identify(struct ddl_alter *alter) {
    uint32_t largest = 0, old_count = table_visible_column_count(alter->old);
    for (uint32_t i = 0; i < old_count; i++) largest = MAX(largest, table_column_id(alter->old, i));
    for (uint32_t i = 0; i < alter->table.column_count; i++) {
        int32_t source = alter->sources[i];
        uint32_t id = source < 0 ? ++largest : table_column_id(alter->old, (uint32_t)source);
        alter->table.columns[i].id = id == i + 1 ? 0 : id;
    }
}
