/* ring.c: the table option that keeps the last rows of each key. sql/dml/ring.c enforces it.
 *
 * The option is a part of the table's comment, as in RonDB (ndb_comment.c):
 *
 *     COMMENT='NDB_TABLE=MAX_ROWS_PER_PK=100[@index_column[@meta_column]]'
 *
 *   (DDL-RING-1) No expression, foreign key or further unique key has the ring index, because a
 *       row may get its number after those have been evaluated.
 *   (DDL-RING-2) ALTER TABLE neither deletes nor numbers rows, because a MySQL replica would not do
 *       the same. If the rows might not fit, it checks them by a blocking copy. An online rebuild
 *       could not, because its writers follow the old definition.
 */
#include "sql/ddl/ring.h"

#include "base/text.h"
#include "cluster/cluster.h"
#include "sql/ddl/alter.h"
#include "sql/ddl/ndb.h"

#define OPTION_NAME "MAX_ROWS_PER_PK"

enum { FIELD_SIZE, FIELD_INDEX, FIELD_META, FIELD_COUNT };

/* Divides the value at each "@". Returns false if a field is empty or surplus. */
static bool option_split(struct slice value, struct slice fields_out[FIELD_COUNT]) {
    for (size_t at = 0, start = 0, count = 0; at <= value.size; at++) {
        if (at < value.size && value.data[at] != '@') continue;
        if (at == start || count == FIELD_COUNT) return false;
        fields_out[count++] = slice_part(value, start, at - start);
        start = at + 1;
    }
    return true;
}

enum status ddl_ring_option(struct ddl_table *table, const struct ndb_option *option) {
    if (!option->is_given) {
        if (table->ring_column.size == 0) return STATUS_OK;
        const char *value = arena_printf(table->arena, "%u@%s", table->definition.ring_size,
                                         ddl_text(table, table->ring_column));
        ndb_comment_add(table, OPTION_NAME, slice_of_text(value));
        return STATUS_OK;
    }
    table->ring_column = SLICE_EMPTY;
    if (slice_is_word(option->value, "OFF")) return STATUS_OK;
    struct slice fields[FIELD_COUNT] = {[FIELD_INDEX] = SLICE_LITERAL("ring_idx")};
    uint64_t size;
    if (!option_split(option->value, fields) ||
        text_parse_u64(fields[FIELD_SIZE], &size) != STATUS_OK || size == 0 || size > INT32_MAX)
        return ndb_option_refuse_value(table, option,
                                       "rows or rows@column with 1 to 2147483647 rows, or OFF");
    if (fields[FIELD_META].size > 0)
        ddl_note_difference(table->diagnostics,
                            OPTION_NAME " does not use its meta column, and its index column keeps "
                                        "growing instead of wrapping around");
    table->definition.ring_size = (uint32_t)size;
    table->ring_column = fields[FIELD_INDEX];
    return STATUS_OK;
}

/* DDL-RING-1 */
static bool is_read_early(const struct ddl_table *table,
                          const struct table_definition *definition) {
    uint8_t *sought = arena_alloc_zeroed(table->arena, table->column_count);
    sought[table_ring_column(definition)] = 1;
    for (uint32_t i = 0; i < table->index_count; i++)
        for (uint32_t p = 0; p < table->indexes[i].part_count; p++)
            if (table->indexes[i].kind == INDEX_UNIQUE &&
                table->indexes[i].parts[p].column == table_ring_column(definition))
                return true;
    for (uint32_t i = 0; i < table->foreign_key_count; i++)
        for (uint32_t p = 0; p < table->foreign_keys[i].part_count; p++)
            if (table->foreign_keys[i].columns[p] == table_ring_column(definition)) return true;
    for (uint32_t i = 0; i < definition->column_count; i++) {
        const struct slice text = definition->columns[i].default_text;
        if (text.size > 0 && ddl_text_find_column(table, text, sought) >= 0) return true;
    }
    for (uint32_t i = 0; i < table->check_count; i++)
        if (ddl_text_find_column(table, table->checks[i].text, sought) >= 0) return true;
    return false;
}

/* Returns the requirement of the option that the definition does not meet, or NULL. */
static const char *unmet_need(const struct ddl_table *table,
                              const struct table_definition *definition) {
    if (ddl_is_temporary(definition) ||
        (table->partitioning != NULL && !ddl_has_shard_clause(table)))
        return "a table that is neither temporary nor partitioned";
    const char *name = ddl_text(table, table->ring_column);
    if (ddl_table_find(table, table->ring_column) != table_ring_column(definition) ||
        !table_may_have_rings(definition))
        return arena_printf(table->arena,
                            "a plain INT or BIGINT column '%.64s' at the end of the primary key, "
                            "to number the rows of each key; write `%.64s` BIGINT DEFAULT 0, "
                            "PRIMARY KEY (.., `%.64s`), or name another with " OPTION_NAME
                            "=rows@column",
                            name, name, name);
    if (!is_read_early(table, definition)) return NULL;
    return arena_printf(
        table->arena, "a table without '%.64s' in an expression, UNIQUE key or foreign key", name);
}

/* An insert would otherwise have to ask every shard for the newest row of its key. */
static void propose_shard_key(struct ddl_table *table) {
    if (table->shard_key.count > 0 || ddl_has_shard_clause(table)) return;
    table->shard_key.items = arena_array(table->arena, struct slice, table->primary.part_count);
    for (uint32_t i = 0; i + 1 < table->primary.part_count; i++) {
        const struct index_part *part = &table->primary.parts[i];
        if (part->prefix_chars == 0)
            table->shard_key.items[table->shard_key.count++] = table->columns[part->column].name;
    }
}

enum status ddl_ring_finish(struct ddl_table *table, struct table_definition *definition) {
    definition->options &= ~(uint32_t)TABLE_RINGS;
    if (table->ring_column.size == 0) return STATUS_OK;
    const char *need = unmet_need(table, definition);
    if (need != NULL)
        return diagnostics_error_text(table->diagnostics, ER_ILLEGAL_HA_CREATE_OPTION,
                                      OPTION_NAME " needs %s", need);
    definition->options |= TABLE_RINGS;
    propose_shard_key(table);
    return STATUS_OK;
}

/* ---- ALTER TABLE (DDL-RING-2) ---- */

/* Returns whether different values certainly stay different when a column changes its type. */
static bool keeps_values_apart(const struct column_type *from, const struct column_type *to) {
    if (column_type_is_unsigned(from) != column_type_is_unsigned(to)) return false;
    if (column_kind_is_integer(from->kind))
        return column_kind_is_integer(to->kind) && to->kind >= from->kind;
    for (uint32_t i = 0; i < from->member_count; i++)
        if (i >= to->member_count || !slice_equal(from->members[i], to->members[i])) return false;
    return to->kind == from->kind && to->collation == from->collation &&
           to->length >= from->length && to->scale == from->scale &&
           to->precision >= from->precision;
}

bool alter_checks_rings(const struct ddl_alter *alter, const struct table_definition *wanted) {
    const struct table_definition *old = alter->old;
    if (!table_has_rings(wanted)) return false;
    const struct index_definition *key = table_primary(wanted), *old_key = table_primary(old);
    if (!table_has_rings(old) || wanted->ring_size < old->ring_size ||
        key->part_count != old_key->part_count)
        return true;
    const int32_t *sources = alter_copied_sources(alter, wanted);
    for (uint32_t i = 0; i < key->part_count; i++) {
        const struct index_part *part = &key->parts[i], *was = &old_key->parts[i];
        if (sources[part->column] != was->column || part->prefix_chars != was->prefix_chars ||
            !keeps_values_apart(&old->columns[was->column].type,
                                &wanted->columns[part->column].type))
            return true;
    }
    return false;
}
