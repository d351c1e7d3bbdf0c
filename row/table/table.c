/* table.c: lookups in a table definition, its hidden columns and index tables, and validation.
 *
 * table_check alone defines which definitions are legal. A definition that passes it is safe for
 * building row and key layouts, even if it was decoded from untrusted bytes.
 */
#include "row/table/table.h"

#include "row/table/expiry.h"
#include "row/text/collation.h"
#include "row/text/unicode.h"
#include "row/type/convert.h"

#define ROW_ID_NAME SLICE_LITERAL("$row_id")

int32_t table_find_column(const struct table_definition *table, struct slice name) {
    for (uint32_t i = 0; i < table->column_count; i++) {
        const struct column_definition *column = &table->columns[i];
        if (column->options & COLUMN_HIDDEN) continue;
        if (slice_equal_nocase(column->name, name)) return (int32_t)i;
    }
    /* Retry with the slower comparisons. One that ignores accents is the last resort, because a
     * definition from 0.9.0 may rely on it. */
    int32_t similar = -1;
    for (uint32_t i = 0; i < table->column_count; i++) {
        const struct column_definition *column = &table->columns[i];
        if (column->options & COLUMN_HIDDEN) continue;
        if (!collation_equal(COLLATION_UTF8MB3_GENERAL_CI, column->name, name)) continue;
        if (unicode_equal_nocase(column->name, name)) return (int32_t)i;
        if (similar < 0) similar = (int32_t)i;
    }
    return similar;
}

int32_t table_follow_column(const struct table_definition *before, struct slice name,
                            const struct table_definition *after) {
    int32_t column = table_find_column(before, name);
    if (column < 0) return -1;
    uint32_t id = table_column_id(before, (uint32_t)column);
    uint32_t count = table_visible_column_count(after);
    for (uint32_t i = 0; i < count; i++)
        if (table_column_id(after, i) == id) return (int32_t)i;
    return -1;
}

int32_t table_find_index(const struct table_definition *table, struct slice name) {
    for (uint32_t i = 0; i < table->index_count; i++) {
        if (slice_equal_nocase(table->indexes[i].name, name)) return (int32_t)i;
    }
    return -1;
}

static int32_t find_option(const struct table_definition *table, uint8_t option) {
    for (uint32_t i = 0; i < table->column_count; i++) {
        if (table->columns[i].options & option) return (int32_t)i;
    }
    return -1;
}

int32_t table_auto_increment_column(const struct table_definition *table) {
    return find_option(table, COLUMN_AUTO_INCREMENT);
}

bool table_has_expressions(const struct table_definition *table) {
    for (uint32_t i = 0; i < table->column_count; i++)
        if (table->columns[i].options & COLUMN_GENERATED) return true;
    return table->check_count > 0;
}

bool table_is_partly_recorded(const struct table_definition *table) {
    for (uint32_t i = 0; i < table->column_count; i++)
        if (table->columns[i].options & COLUMN_PARTLY_RECORDED) return true;
    return false;
}

bool table_has_virtual(const struct table_definition *table) {
    for (uint32_t i = 0; i < table->column_count; i++)
        if (column_is_virtual(&table->columns[i])) return true;
    return false;
}

bool table_column_is_keyed(const struct table_definition *table, uint32_t column) {
    for (uint32_t i = 0; i < table->index_count; i++)
        if (index_has_column(&table->indexes[i], column)) return true;
    return partitioning_has_column(table->partitioning, column);
}

bool table_column_is_unkeyed_virtual(const struct table_definition *table, uint32_t column) {
    return column_is_virtual(&table->columns[column]) && !table_column_is_keyed(table, column);
}

int32_t table_row_id_column(const struct table_definition *table) {
    if (table->column_count == 0) return -1;
    uint8_t options = table->columns[table->column_count - 1].options;
    bool is_row_id = (options & (COLUMN_HIDDEN | COLUMN_GENERATED)) == COLUMN_HIDDEN;
    return is_row_id ? table->column_count - 1 : -1;
}

static uint32_t shard_key_position(const struct table_definition *table, uint32_t part) {
    for (uint32_t at = 0;; at++)
        if (((uint64_t)table->skipped_key_parts >> at & 1) == 0 && part-- == 0) return at;
}

const struct index_part *table_shard_key_part(const struct table_definition *table, uint32_t part) {
    return &table_primary(table)->parts[shard_key_position(table, part)];
}

bool table_may_have_runs(const struct table_definition *table) {
    const uint16_t column = table_shard_key_part(table, 0)->column;
    return table->partition_part_count == 1 &&
           column_kind_is_integer(table->columns[column].type.kind);
}

uint32_t table_visible_column_count(const struct table_definition *table) {
    int32_t hidden = find_option(table, COLUMN_HIDDEN);
    return hidden < 0 ? table->column_count : (uint32_t)hidden;
}

bool partitioning_has_column(const struct partitioning *partitioning, uint32_t column) {
    for (const struct partitioning *level = partitioning; level != NULL; level = level->sub)
        for (uint32_t i = 0; i < level->column_count; i++)
            if (level->columns[i] == column) return true;
    return false;
}

/* --- building definitions --- */

static struct slice numbered_name(struct slice table, const char *infix, uint32_t ordinal,
                                  struct arena *arena) {
    struct buffer name = buffer_of(arena);
    buffer_append(&name, table);
    buffer_printf(&name, "%s%u", infix, (unsigned)ordinal);
    return buffer_slice(&name);
}

struct slice table_check_name(struct slice table, uint32_t ordinal, struct arena *arena) {
    return numbered_name(table, "_chk_", ordinal, arena);
}

struct slice table_foreign_key_name(struct slice table, uint32_t ordinal, struct arena *arena) {
    return numbered_name(table, "_ibfk_", ordinal, arena);
}

const struct check_definition **table_checks_by_name(const struct table_definition *table,
                                                     struct arena *arena) {
    const struct check_definition **sorted =
        arena_array(arena, const struct check_definition *, table->check_count);
    for (uint32_t i = 0; i < table->check_count; i++) {
        uint32_t at = i;
        for (; at > 0 && slice_compare(table->checks[i].name, sorted[at - 1]->name) < 0; at--)
            sorted[at] = sorted[at - 1];
        sorted[at] = &table->checks[i];
    }
    return sorted;
}

void table_add_row_id(struct table_definition *table, struct arena *arena) {
    bool has_primary = table->index_count > 0 && table->indexes[0].kind == INDEX_PRIMARY;
    if (has_primary) return;
    uint16_t place = table->column_count;
    struct column_definition *columns =
        arena_array(arena, struct column_definition, place + UINT32_C(1));
    if (place > 0) memcpy(columns, table->columns, place * sizeof(*columns));
    columns[place] = (struct column_definition){
        .name = ROW_ID_NAME,
        .type = column_type_bigint(COLUMN_UNSIGNED | COLUMN_NOT_NULL),
        .options = COLUMN_HIDDEN,
    };
    struct index_definition *indexes =
        arena_array(arena, struct index_definition, table->index_count + UINT32_C(1));
    if (table->index_count > 0) {
        memcpy(indexes + 1, table->indexes, table->index_count * sizeof(*indexes));
    }
    struct index_part *part = arena_new(arena, struct index_part);
    part->column = place;
    uint32_t id = 0;
    for (uint32_t i = 0; i < table->index_count; i++) id = MAX(id, table->indexes[i].id + 1);
    indexes[0] = (struct index_definition){.name = SLICE_LITERAL("PRIMARY"),
                                           .id = id,
                                           .kind = INDEX_PRIMARY,
                                           .is_invisible = 1,
                                           .part_count = 1,
                                           .parts = part};
    table->columns = columns;
    table->column_count++;
    table->indexes = indexes;
    table->index_count++;
    table->partition_part_count = 1;
    table->skipped_key_parts = 0;
}

struct table_definition table_with_spatial_keys(const struct table_definition *table,
                                                struct arena *arena) {
    struct table_definition merged = *table;
    if (table->spatial_key_count == 0) return merged;
    merged.index_count += table->spatial_key_count;
    merged.spatial_key_count = 0;
    struct index_definition *keys = arena_array(arena, struct index_definition, merged.index_count);
    for (uint32_t at = 0, index = 0, spatial = 0; at < merged.index_count; at++) {
        bool is_spatial = spatial < table->spatial_key_count &&
                          (index == table->index_count || table->spatial_keys[spatial].id <= index);
        keys[at] = is_spatial ? table->spatial_keys[spatial++] : table->indexes[index++];
    }
    merged.indexes = keys;
    return merged;
}

void table_split_spatial_keys(struct table_definition *table, struct arena *arena) {
    uint16_t spatial_count = 0, kept = 0;
    for (uint32_t i = 0; i < table->index_count; i++)
        if (table->indexes[i].kind == INDEX_SPATIAL) spatial_count++;
    table->spatial_key_count = spatial_count;
    if (spatial_count == 0) return;
    struct index_definition *keys = arena_array(arena, struct index_definition, table->index_count);
    struct index_definition *spatial = keys + table->index_count - spatial_count;
    table->spatial_keys = spatial;
    for (uint32_t i = 0; i < table->index_count; i++) {
        if (table->indexes[i].kind == INDEX_SPATIAL) {
            *spatial = table->indexes[i];
            spatial++->id = kept;
        } else {
            keys[kept++] = table->indexes[i];
        }
    }
    table->indexes = keys;
    table->index_count = kept;
}

static bool contains_column(const uint16_t *columns, uint16_t count, uint16_t column) {
    for (uint16_t i = 0; i < count; i++) {
        if (columns[i] == column) return true;
    }
    return false;
}

/* A UNIQUE or GLOBAL index keeps its entries in an internal table. This function lists the base
 * table's columns that the internal table has, and returns their count. The index's columns come
 * first, then the remaining primary key columns. */
static uint16_t entry_columns(const struct table_definition *table, uint32_t index,
                              uint16_t *columns) {
    if (index_is_multi_valued(&table->indexes[index])) {
        columns[0] = index_list_column(&table->indexes[index]);
        return 1;
    }
    const struct index_definition *lists[] = {&table->indexes[index], table_primary(table)};
    uint16_t count = 0;
    for (size_t list = 0; list < ARRAY_COUNT(lists); list++) {
        for (uint16_t i = 0; i < lists[list]->part_count; i++) {
            uint16_t column = lists[list]->parts[i].column;
            if (!contains_column(columns, count, column)) columns[count++] = column;
        }
    }
    return count;
}

uint32_t table_global_key_rest(const struct table_definition *table,
                               const struct index_definition *index,
                               struct index_part parts_out[INDEX_PART_COUNT_MAX]) {
    const struct index_definition *primary = table_primary(table);
    uint32_t count = 0;
    for (uint32_t i = 0; i < primary->part_count; i++) {
        /* A whole column cannot replace its prefix, because equal strings may differ in that. */
        bool is_there = false;
        for (uint32_t j = 0; j < index->part_count; j++)
            is_there |= index->parts[j].column == primary->parts[i].column &&
                        index->parts[j].prefix_chars == primary->parts[i].prefix_chars;
        if (!is_there) parts_out[count++] = primary->parts[i];
    }
    return count;
}

/* Builds the primary key of the internal table that holds an index's entries. `base` is the column
 * list from entry_columns. */
static struct index_definition *entry_primary(const struct table_definition *table,
                                              const struct index_definition *index,
                                              const uint16_t *base, struct arena *arena) {
    struct index_part *parts =
        arena_array(arena, struct index_part, index->part_count + INDEX_PART_COUNT_MAX);
    struct index_definition *primary = arena_new(arena, struct index_definition);
    *primary = (struct index_definition){
        .name = SLICE_LITERAL("PRIMARY"), .kind = INDEX_PRIMARY, .part_count = 1, .parts = parts};
    if (index_is_multi_valued(index)) return primary;
    memcpy(parts, index->parts, index->part_count * sizeof *parts);
    primary->part_count = index->part_count;
    if (index->is_global)
        primary->part_count +=
            (uint16_t)table_global_key_rest(table, index, parts + index->part_count);
    for (uint16_t i = 0; i < primary->part_count; i++) {
        uint16_t column = 0;
        while (base[column] != parts[i].column) column++;
        parts[i].column = column;
    }
    return primary;
}

struct table_definition *table_of_index(const struct table_definition *table, uint32_t index,
                                        struct arena *arena, const uint16_t **base_columns_out) {
    CHECK(index < table->index_count && index_has_table(&table->indexes[index]));
    const struct index_definition *own = &table->indexes[index];
    uint16_t *base =
        arena_array(arena, uint16_t, own->part_count + table_primary(table)->part_count);
    uint16_t count = entry_columns(table, index, base);
    struct column_definition *columns = arena_array(arena, struct column_definition, count);
    for (uint16_t i = 0; i < count; i++) {
        const struct column_definition *from = &table->columns[base[i]];
        columns[i] = (struct column_definition){.name = from->name, .type = from->type};
        columns[i].type.flags |= COLUMN_NOT_NULL; /* keys with a NULL are not stored */
    }
    const struct index_definition *primary = entry_primary(table, own, base, arena);
    *base_columns_out = base;
    struct table_definition *hidden = arena_new(arena, struct table_definition);
    *hidden = (struct table_definition){
        .id = own->index_table_id,
        .schema_version = table->schema_version,
        .base_table_id = table->id,
        .database = table->database,
        .name =
            slice_of_text(arena_printf(arena, "$%s_%llu_%u", own->is_global ? "global" : "unique",
                                       (unsigned long long)table->id, own->id)),
        .options = TABLE_HIDDEN,
        .collation = table->collation,
        .collation_weights_version = table->collation_weights_version,
        .column_count = count,
        .index_count = 1,
        .partition_part_count = own->is_global ? own->part_count : primary->part_count,
        .columns = columns,
        .indexes = primary,
    };
    table_option_inherit(hidden, table, TRAIT_PHYSICAL);
    return hidden;
}

/* --- validation --- */

static bool name_legal(struct slice name) {
    if (name.size == 0 || name.size > IDENTIFIER_BYTES_MAX) return false;
    return charset_check(CHARSET_UTF8MB4, name) == name.size &&
           charset_length(CHARSET_UTF8MB4, name) <= IDENTIFIER_CHARS_MAX;
}

static bool text_legal(struct slice text) {
    return charset_check(CHARSET_UTF8MB4, text) == text.size;
}

/* Returns whether a value is legal as the column's default, or as its absent_value (its value in
 * rows that do not store it). NULL always is, because in a NOT NULL column it means that there is
 * no such value. */
static bool column_value_legal(const struct column_definition *column, const struct value *value) {
    return value->kind == VALUE_NULL || value_fits(value, &column->type);
}

static bool column_legal(const struct table_definition *table, uint32_t place) {
    const struct column_definition *column = &table->columns[place];
    bool is_named = (column->options & COLUMN_HIDDEN) == 0;
    bool is_out_of_place =
        is_named && place > 0 && (table->columns[place - 1].options & COLUMN_HIDDEN) != 0;
    bool is_generated = (column->options & COLUMN_GENERATED) != 0;
    if (is_out_of_place || (!is_named && !is_generated && place + 1u != table->column_count))
        return false;
    if (!name_legal(column->name) || !text_legal(column->comment) ||
        !text_legal(column->default_text)) {
        return false;
    }
    if (column_type_check(&column->type) != STATUS_OK || column->type.kind == COLUMN_NULL) {
        return false;
    }
    if ((column->options & COLUMN_AUTO_INCREMENT) && !column_kind_is_numeric(column->type.kind)) {
        return false;
    }
    return column->default_kind <= DEFAULT_EXPRESSION &&
           column_value_legal(column, &column->default_value) &&
           column_value_legal(column, &column->absent_value);
}

static bool part_legal(const struct table_definition *table, const struct index_part *part,
                       uint8_t index_kind) {
    if (part->column >= table->column_count) return false;
    const struct column_type *type = &table->columns[part->column].type;
    if (part->flags == INDEX_PART_ARRAY)
        return part->prefix_chars == 0 &&
               (index_kind == INDEX_UNIQUE || index_kind == INDEX_ORDERED);
    if ((part->flags & ~INDEX_PART_DESCENDING) != 0) return false;
    if (part->prefix_chars != 0 && !column_kind_is_string(type->kind)) return false;
    if (part->prefix_chars > INDEX_KEY_BYTES_MAX) return false;
    if (type->kind == COLUMN_JSON) return false;
    return index_kind != INDEX_PRIMARY || !column_type_is_nullable(type);
}

static bool global_legal(const struct table_definition *table,
                         const struct index_definition *index) {
    struct index_part rest[INDEX_PART_COUNT_MAX];
    return index->kind == INDEX_ORDERED && !index_is_multi_valued(index) &&
           index->part_count + table_global_key_rest(table, index, rest) <= INDEX_PART_COUNT_MAX;
}

static bool index_legal(const struct table_definition *table, uint32_t place) {
    const struct index_definition *index = &table->indexes[place];
    bool is_primary = index->kind == INDEX_PRIMARY;
    if (is_primary != (place == 0) || index->kind > INDEX_INVERTED) return false;
    if (index->state > INDEX_LOADING || !name_legal(index->name)) return false;
    if (index->part_count == 0 || index->part_count > INDEX_PART_COUNT_MAX) return false;
    for (uint16_t i = 0; i < index->part_count; i++) {
        if (!part_legal(table, &index->parts[i], index->kind)) return false;
        if ((index->parts[i].flags & INDEX_PART_ARRAY) && index_array_part(index) != i)
            return false;
    }
    if (index->is_global && !global_legal(table, index)) return false;
    if (index_has_key_list(index) &&
        table->columns[index_list_column(index)].type.kind != COLUMN_LONGBLOB)
        return false;
    return text_legal(index->comment);
}

/* Validates a SPATIAL key. Its id is the count of indexes declared before it, so the id 0 is
 * illegal: table_with_spatial_keys would put that key before the primary key. */
static bool spatial_key_legal(const struct table_definition *table,
                              const struct index_definition *key) {
    if (key->kind != INDEX_SPATIAL || key->id == 0 || key->part_count != 1) return false;
    if (key->is_global || !name_legal(key->name) || !text_legal(key->comment)) return false;
    uint16_t column = key->parts[0].column;
    return column < table->column_count && column_type_is_spatial(&table->columns[column].type);
}

/* Validates a CHECK constraint. A generated name is exempt from the length limit, because it grows
 * when the table is renamed. */
static bool check_legal(const struct check_definition *check) {
    bool is_named = check->ordinal != 0 || name_legal(check->name);
    if (check->is_enforced > 1 || check->state > CONSTRAINT_UNVALIDATED) return false;
    return is_named && check->text.size > 0 && text_legal(check->text);
}

static bool foreign_key_legal(const struct table_definition *table,
                              const struct foreign_key_definition *foreign_key) {
    bool is_named = foreign_key->ordinal != 0 || name_legal(foreign_key->name);
    if (!is_named || !name_legal(foreign_key->database) || !name_legal(foreign_key->table))
        return false;
    if (foreign_key->part_count == 0 || foreign_key->part_count > INDEX_PART_COUNT_MAX)
        return false;
    for (uint16_t i = 0; i < foreign_key->part_count; i++) {
        if (foreign_key->columns[i] >= table->column_count) return false;
        if (!name_legal(foreign_key->parent_columns[i])) return false;
    }
    if (foreign_key->state > CONSTRAINT_TRUSTED) return false;
    return foreign_key->on_delete <= FOREIGN_KEY_SET_NULL &&
           foreign_key->on_update <= FOREIGN_KEY_SET_NULL;
}

/* Returns whether a column may be a partitioning column. HASH needs an integer, BIT or YEAR, and
 * the other methods accept every type except JSON. */
static bool partition_column_legal(const struct table_definition *table,
                                   const struct partitioning *level, uint16_t place) {
    if (place >= table->column_count) return false;
    uint8_t kind = table->columns[place].type.kind;
    if (level->kind == PARTITION_BY_HASH)
        return column_kind_is_integer(kind) || kind == COLUMN_YEAR || kind == COLUMN_BIT;
    return kind != COLUMN_JSON;
}

static bool partition_legal(const struct partitioning *partitioning, uint32_t place) {
    const struct partition_definition *partition = &partitioning->items[place];
    if (!name_legal(partition->name) || !text_legal(partition->comment)) return false;
    if (partitioning->sub != NULL && !name_legal(partition->sub_name)) return false;
    switch ((enum partition_kind)partitioning->kind) {
    case PARTITION_BY_HASH:
    case PARTITION_BY_KEY: return partition->value_count == 0;
    case PARTITION_BY_RANGE: return partition->value_count <= partitioning->column_count;
    case PARTITION_BY_LIST:
        return partition->value_count > 0 &&
               partition->value_count % partitioning->column_count == 0;
    }
    return false;
}

static bool level_legal(const struct table_definition *table, const struct partitioning *level) {
    bool counts_legal = level->kind <= PARTITION_BY_LIST && level->column_count > 0 &&
                        level->column_count <= INDEX_PART_COUNT_MAX && level->count > 0 &&
                        level->count <= PARTITION_COUNT_MAX;
    if (!counts_legal || (level->kind == PARTITION_BY_HASH && level->column_count > 1))
        return false;
    for (uint32_t i = 0; i < level->column_count; i++)
        if (!partition_column_legal(table, level, level->columns[i])) return false;
    return true;
}

static bool subpartitions_legal(const struct table_definition *table) {
    const struct partitioning *partitioning = table->partitioning, *sub = partitioning->sub;
    if (sub == NULL) return true;
    return level_legal(table, sub) && sub->sub == NULL && sub->kind < PARTITION_BY_RANGE &&
           partitioning->kind >= PARTITION_BY_RANGE && partitioning->count % sub->count == 0;
}

static bool partitioning_legal(const struct table_definition *table) {
    const struct partitioning *partitioning = table->partitioning;
    if (partitioning == NULL) return true;
    if (table_is_replicated(table)) return false;
    if (!level_legal(table, partitioning) || !subpartitions_legal(table)) return false;
    for (uint32_t i = 0; i < partitioning->count; i++)
        if (!partition_legal(partitioning, i)) return false;
    return table_physical_count(table) <= TABLE_STORED_MAX;
}

static bool shard_clause_legal(const struct table_definition *table) {
    const struct shard_clause *clause = table->shard_clause;
    if (clause == NULL) return true;
    for (uint32_t i = 0; i < clause->column_count; i++)
        if (!name_legal(clause->columns[i])) return false;
    return table->is_ndb && table->partitioning == NULL && clause->count > 0;
}

static bool shard_key_legal(const struct table_definition *table) {
    if (table->partition_part_count < 1 ||
        table->partition_part_count > table_primary(table)->part_count)
        return false;
    const uint32_t last = shard_key_position(table, table->partition_part_count - 1u);
    if (last >= table_primary(table)->part_count || table->skipped_key_parts >> last != 0 ||
        !shard_clause_legal(table))
        return false;
    return table->shard_run_bits == 0 ||
           (table->shard_run_bits <= TABLE_RUN_BITS_MAX && table_may_have_runs(table));
}

static bool expiry_legal(const struct table_definition *table) {
    if ((table->options & TABLE_EXPIRES) == 0) return true;
    if (table->expiry_column >= table->column_count) return false;
    const struct column_definition *column = &table->columns[table->expiry_column];
    return expiry_type_is_legal(&column->type) && !column_is_virtual(column);
}

bool table_may_have_rings(const struct table_definition *table) {
    const struct index_definition *primary = table_primary(table);
    const struct column_definition *column = &table->columns[table_ring_column(table)];
    const uint32_t computed = COLUMN_GENERATED | COLUMN_AUTO_INCREMENT | COLUMN_HIDDEN;
    return (column->type.kind == COLUMN_INT || column->type.kind == COLUMN_BIGINT) &&
           (column->options & computed) == 0 && primary->parts[primary->part_count - 1].flags == 0;
}

static bool rings_legal(const struct table_definition *table) {
    return !table_has_rings(table) ||
           (table->ring_size > 0 && table->partitioning == NULL && table_may_have_rings(table));
}

enum status table_check(const struct table_definition *table) {
    bool counts_legal = table->column_count >= 1 && table->column_count <= TABLE_COLUMN_COUNT_MAX &&
                        table->index_count >= 1 && table->index_count <= TABLE_INDEX_COUNT_MAX;
    if (!counts_legal || !name_legal(table->name) || !name_legal(table->database)) {
        return STATUS_INVALID;
    }
    if (!text_legal(table->comment) || !text_legal(table->storage_options) ||
        collation_find(table->collation) == NULL) {
        return STATUS_INVALID;
    }
    for (uint32_t i = 0; i < table->column_count; i++) {
        if (!column_legal(table, i)) return STATUS_INVALID;
    }
    if (!table_slots_legal(table) || !expiry_legal(table)) return STATUS_INVALID;
    for (uint32_t i = 0; i < table->index_count; i++) {
        if (!index_legal(table, i)) return STATUS_INVALID;
    }
    if (!rings_legal(table)) return STATUS_INVALID;
    for (uint32_t i = 0; i < table->spatial_key_count; i++) {
        if (!spatial_key_legal(table, &table->spatial_keys[i])) return STATUS_INVALID;
    }
    for (uint32_t i = 0; i < table->check_count; i++) {
        if (!check_legal(&table->checks[i])) return STATUS_INVALID;
    }
    for (uint32_t i = 0; i < table->foreign_key_count; i++) {
        if (!foreign_key_legal(table, &table->foreign_keys[i])) return STATUS_INVALID;
    }
    return shard_key_legal(table) && partitioning_legal(table) ? STATUS_OK : STATUS_INVALID;
}
