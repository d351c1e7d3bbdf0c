/* shard_key.c: the table option SHARD_KEY, which names the columns whose hash places a row (K1).
 *
 * The option creates no partitions, so it restricts neither unique keys, foreign keys nor FULLTEXT
 * indexes. It takes precedence over the shard key that PARTITION BY KEY implies.
 *
 *   (DDL-SHARD-KEY-1) The primary key contains each column in full, so that a row can be found
 *       from that key alone. The columns are hashed in the order of the primary key.
 *   (DDL-SHARD-KEY-2) The option never stops an ALTER TABLE that does not mention it. If it no
 *       longer fits the table, it is removed with a warning. A MySQL source, or a migration that
 *       was written for MySQL, does not know that `tessera import` has set the option.
 */
#include "sql/common/quote.h"
#include "sql/ddl/ndb.h"

void ddl_shard_key_of(struct ddl_table *table, const struct table_definition *definition) {
    const uint32_t count = definition->names_shard_key ? definition->partition_part_count : 0;
    struct slice *names = arena_array(table->arena, struct slice, count);
    for (uint32_t i = 0; i < count; i++)
        names[i] = definition->columns[table_shard_key_part(definition, i)->column].name;
    table->shard_key = (struct ast_identifiers){.items = names, .count = count};
}

enum status ddl_shard_key_option(struct ddl_table *table, const struct ast_option *option) {
    table->shard_key = option->columns;
    table->states_shard_key = true;
    return STATUS_OK;
}

void ddl_shard_key_follow(struct ddl_alter *alter) {
    struct ddl_table *table = &alter->table;
    for (uint32_t part = 0; part < table->shard_key.count && !table->states_shard_key; part++) {
        const int32_t was = table_shard_key_part(alter->old, part)->column;
        table->shard_key.items[part] = SLICE_EMPTY;
        for (uint32_t i = 0; i < table->column_count; i++)
            if (alter->sources[i] == was) table->shard_key.items[part] = table->columns[i].name;
    }
}

int32_t ddl_primary_part_of(const struct ddl_table *table, struct slice column) {
    const int32_t place = ddl_table_find(table, column);
    for (int32_t i = 0; i < table->primary.part_count; i++)
        if (table->primary.parts[i].column == place && table->primary.parts[i].prefix_chars == 0)
            return i;
    return -1;
}

void ddl_shard_key_set(struct table_definition *definition, uint32_t parts) {
    const uint32_t end = 32 - (uint32_t)__builtin_clz(parts);
    definition->partition_part_count = (uint16_t)__builtin_popcount(parts);
    definition->skipped_key_parts = (uint16_t)(~parts & ((1u << end) - 1));
}

/* Checks the names that the statement has written. */
static enum status check_names(struct ddl_table *table) {
    uint8_t *is_named = arena_alloc_zeroed(table->arena, table->column_count);
    for (uint32_t i = 0; i < table->shard_key.count; i++) {
        const struct slice name = table->shard_key.items[i];
        const int32_t place = ddl_table_find(table, name);
        if (place < 0)
            return diagnostics_error(table->diagnostics, ER_KEY_COLUMN_DOES_NOT_EXITS,
                                     ddl_text(table, name));
        if (is_named[place]++)
            return diagnostics_error(table->diagnostics, ER_DUP_FIELDNAME, ddl_text(table, name));
    }
    return STATUS_OK;
}

/* Returns why the table cannot have the option, or else NULL and the bits of its key parts. */
static const char *obstacle_of(const struct ddl_table *table, uint32_t *parts_out) {
    *parts_out = 0;
    if (ddl_has_shard_clause(table))
        return "PARTITION BY KEY chooses the shard key of this NDB table";
    for (uint32_t i = 0; i < table->shard_key.count; i++) {
        const struct slice name = table->shard_key.items[i];
        if (name.size == 0) return "one of its columns is dropped";
        const int32_t part = ddl_primary_part_of(table, name);
        if (part < 0)
            return arena_printf(table->arena,
                                "the primary key does not contain the whole column '%s'",
                                ddl_text(table, name));
        /* A dump has the option in a comment, and MySQL would run what follows its end. */
        if (!quote_fits_comment(name))
            return arena_printf(table->arena, "the name '%s' contains the mark of a comment",
                                ddl_text(table, name));
        *parts_out |= 1u << part;
    }
    return NULL;
}

enum status ddl_shard_key_finish(struct ddl_table *table, struct table_definition *definition) {
    definition->names_shard_key = 0;
    if (table->shard_key.count == 0) return STATUS_OK;
    const enum status status = table->states_shard_key ? check_names(table) : STATUS_OK;
    if (status != STATUS_OK) return status;
    uint32_t parts;
    const char *obstacle = obstacle_of(table, &parts);
    if (obstacle != NULL && table->states_shard_key)
        return diagnostics_error_text(table->diagnostics, ER_ILLEGAL_HA_CREATE_OPTION,
                                      "This SHARD_KEY cannot be used, because %s", obstacle);
    if (obstacle != NULL) { /* DDL-SHARD-KEY-2 */
        diagnostics_warn_text(table->diagnostics, ER_ILLEGAL_HA_CREATE_OPTION,
                              "The option SHARD_KEY is removed, because %s", obstacle);
        return STATUS_OK;
    }
    ddl_shard_key_set(definition, parts);
    definition->names_shard_key = 1;
    return STATUS_OK;
}
