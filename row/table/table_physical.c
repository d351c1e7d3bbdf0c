/* table_physical.c: the physical tables that the shards store for one table definition.
 *
 *   definition --> the table | its index tables | partition 1 | its index tables | partition 2 ..
 *
 * Each UNIQUE or GLOBAL index has an index table. The definitions of all physical tables follow
 * from the table's columns and indexes, so they are derived on demand. The dictionary stores only
 * their ids.
 */
#include "row/table/table.h"

static uint64_t stored_id(const struct table_definition *table,
                          const struct physical_table *physical) {
    if (physical->partition == 0)
        return physical->index == 0 ? table->id : table->indexes[physical->index].index_table_id;
    const struct partition_definition *partition =
        &table->partitioning->items[physical->partition - 1];
    if (physical->index == 0) return partition->table_id;
    return partition->index_table_ids == NULL ? 0 : partition->index_table_ids[physical->index];
}

bool table_next_physical(const struct table_definition *table, struct physical_table *stored_io) {
    uint32_t partition_count = table->partitioning == NULL ? 0 : table->partitioning->count;
    if (stored_io->ordinal++ > 0) {
        do stored_io->index++;
        while (stored_io->index < table->index_count &&
               !index_has_table(&table->indexes[stored_io->index]));
        if (stored_io->index >= table->index_count) {
            if (stored_io->partition == partition_count) return false;
            stored_io->partition++;
            stored_io->index = 0;
        }
    }
    stored_io->id = stored_id(table, stored_io);
    return true;
}

uint32_t table_physical_count(const struct table_definition *table) {
    uint32_t of_one = 1;
    for (uint32_t i = 1; i < table->index_count; i++) of_one += index_has_table(&table->indexes[i]);
    return of_one * (1 + (table->partitioning == NULL ? 0u : table->partitioning->count));
}

/* Derives the definition of one partition as a separate internal table. The caller clears its
 * partitioning. */
static struct table_definition *table_of_partition(const struct table_definition *table,
                                                   uint32_t place, struct arena *arena) {
    const struct partition_definition *partition = &table->partitioning->items[place];
    struct table_definition *own = arena_new(arena, struct table_definition);
    struct index_definition *indexes =
        arena_array(arena, struct index_definition, table->index_count);
    for (uint32_t i = 0; i < table->index_count; i++) {
        indexes[i] = table->indexes[i];
        if (index_has_table(&indexes[i]))
            indexes[i].index_table_id =
                partition->index_table_ids == NULL ? 0 : partition->index_table_ids[i];
    }
    *own = *table;
    own->id = partition->table_id;
    own->base_table_id = table->id;
    own->options |= TABLE_HIDDEN;
    own->indexes = indexes;
    return own;
}

struct table_definition *table_of_physical(const struct table_definition *table,
                                           const struct physical_table *physical,
                                           struct arena *arena) {
    struct table_definition *own;
    const uint16_t *columns;
    if (physical->partition > 0) {
        own = table_of_partition(table, physical->partition - 1, arena);
    } else {
        own = arena_new(arena, struct table_definition);
        *own = *table;
    }
    own->partitioning = NULL;
    return physical->index == 0 ? own : table_of_index(own, physical->index, arena, &columns);
}

/* ---- comparing the storage formats of two tables ---- */

/* Serialises the parts of a definition that determine the meaning of stored rows and index entries,
 * and the CHECK constraints that the rows satisfy. Column names, comments and table ids are left
 * out. */
static struct slice stored_form(const struct table_definition *table, struct arena *arena) {
    struct table_definition form = {.collation_weights_version = table->collation_weights_version,
                                    .partition_part_count = table->partition_part_count,
                                    .skipped_key_parts = table->skipped_key_parts,
                                    .shard_run_bits = table->shard_run_bits,
                                    .column_count = table->column_count,
                                    .index_count = table->index_count,
                                    .check_count = table->check_count,
                                    .slots = table->slots};
    table_option_inherit(&form, table, TRAIT_PHYSICAL);
    struct column_definition *columns =
        arena_array(arena, struct column_definition, form.column_count);
    struct index_definition *indexes =
        arena_array(arena, struct index_definition, form.index_count);
    struct check_definition *checks = arena_array(arena, struct check_definition, form.check_count);
    for (uint32_t i = 0; i < form.column_count; i++) {
        const struct column_definition *from = &table->columns[i];
        columns[i] = (struct column_definition){.type = from->type,
                                                .options = from->options & COLUMN_PARTLY_RECORDED,
                                                .absent_value = from->absent_value};
        if (from->options & COLUMN_GENERATED) columns[i].default_text = from->default_text;
    }
    for (uint32_t i = 0; i < form.index_count; i++) {
        indexes[i] = table->indexes[i];
        indexes[i].index_table_id = indexes[i].is_invisible = indexes[i].names_hash = 0;
        indexes[i].comment = SLICE_EMPTY;
    }
    for (uint32_t i = 0; i < form.check_count; i++)
        checks[i] = (struct check_definition){.is_enforced = table->checks[i].is_enforced,
                                              .text = table->checks[i].text};
    form.columns = columns;
    form.indexes = indexes;
    form.checks = checks;
    struct buffer bytes = buffer_of(arena);
    table_encode(&form, &bytes);
    return buffer_slice(&bytes);
}

/* Tables with a hidden $row_id never match, because row ids are unique only within the table that
 * generated them. */
bool table_same_storage_format(const struct table_definition *a, const struct table_definition *b,
                               struct arena *arena) {
    return table_row_id_column(a) < 0 && table_row_id_column(b) < 0 &&
           slice_equal(stored_form(a, arena), stored_form(b, arena));
}
