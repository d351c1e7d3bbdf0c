/* column.c: the correspondence between Tessera's column types and those of a Table_map. */
#include "binlog/format/private.h"
#include "row/table/invisible_key.h"

static const uint8_t types_of_kinds[COLUMN_KIND_COUNT] = {
    [COLUMN_TINYINT] = MYSQL_TYPE_TINY,        [COLUMN_SMALLINT] = MYSQL_TYPE_SHORT,
    [COLUMN_MEDIUMINT] = MYSQL_TYPE_INT24,     [COLUMN_INT] = MYSQL_TYPE_LONG,
    [COLUMN_BIGINT] = MYSQL_TYPE_LONGLONG,     [COLUMN_FLOAT] = MYSQL_TYPE_FLOAT,
    [COLUMN_DOUBLE] = MYSQL_TYPE_DOUBLE,       [COLUMN_DECIMAL] = MYSQL_TYPE_NEWDECIMAL,
    [COLUMN_CHAR] = MYSQL_TYPE_STRING,         [COLUMN_VARCHAR] = MYSQL_TYPE_VARCHAR,
    [COLUMN_BINARY] = MYSQL_TYPE_STRING,       [COLUMN_VARBINARY] = MYSQL_TYPE_VARCHAR,
    [COLUMN_DATE] = MYSQL_TYPE_DATE,           [COLUMN_TIME] = BINLOG_TYPE_TIME2,
    [COLUMN_DATETIME] = BINLOG_TYPE_DATETIME2, [COLUMN_TIMESTAMP] = BINLOG_TYPE_TIMESTAMP2,
    [COLUMN_YEAR] = MYSQL_TYPE_YEAR,           [COLUMN_BIT] = MYSQL_TYPE_BIT,
    [COLUMN_ENUM] = MYSQL_TYPE_ENUM,           [COLUMN_SET] = MYSQL_TYPE_SET,
    [COLUMN_JSON] = MYSQL_TYPE_JSON,
};

static uint32_t size_of_type(const struct column_type *type) {
    const uint32_t set_bytes = (uint32_t)bitmap_bytes(type->member_count);
    if (column_kind_is_blob(type->kind))
        return (uint32_t)bitmap_bytes(32 - (size_t)__builtin_clz(column_type_bytes_max(type)));
    if (column_kind_is_string(type->kind)) return column_type_bytes_max(type);
    if (type->kind == COLUMN_ENUM) return type->member_count <= UINT8_MAX ? 1 : 2;
    if (type->kind == COLUMN_SET) return set_bytes > 4 ? 8 : set_bytes;
    return type->kind == COLUMN_JSON ? 4 : 0;
}

/* Describes a type without its members. */
static struct binlog_column column_of_type(const struct column_type *type) {
    struct binlog_column column = {.type = types_of_kinds[type->kind],
                                   .size = size_of_type(type),
                                   .is_nullable = column_type_is_nullable(type)};
    if (column_kind_is_blob(type->kind)) column.type = MYSQL_TYPE_BLOB;
    if (column_type_is_spatial(type)) {
        column.type = MYSQL_TYPE_GEOMETRY;
        column.geometry = type->geometry;
    }
    if (type->kind == COLUMN_DECIMAL) column.precision = type->precision;
    if (type->kind == COLUMN_BIT) column.precision = (uint8_t)type->length;
    if (type->kind == COLUMN_DECIMAL || column_has_fraction(&column)) column.scale = type->scale;
    if (column_is_string(&column) || column_has_members(&column))
        column.collation = collation_mysql_id(type->collation);
    if (column_has_sign(&column)) {
        const bool is_unsigned = column_type_is_unsigned(type) || type->kind == COLUMN_YEAR;
        column.is_unsigned = is_unsigned ? BINLOG_ON : BINLOG_OFF;
    }
    return column;
}

static const struct slice *native_members(const struct column_type *type, struct arena *arena) {
    struct slice *members = arena_array(arena, struct slice, type->member_count);
    for (uint32_t i = 0; i < type->member_count; i++)
        members[i] = string_native(type->collation, type->members[i], arena);
    return members;
}

struct binlog_table binlog_table_of(const struct table_definition *table, uint64_t id,
                                    struct arena *arena) {
    struct binlog_table map = {.id = id,
                               .database = table->database,
                               .name = table->name,
                               .column_count = table_visible_column_count(table),
                               .has_invisible_key = invisible_key_exists(table)};
    map.columns = arena_array(arena, struct binlog_column, map.column_count);
    for (uint32_t i = 0; i < map.column_count; i++) {
        const struct column_definition *definition = &table->columns[i];
        struct binlog_column *column = &map.columns[i];
        *column = column_of_type(&definition->type);
        column->name = definition->name;
        column->is_invisible = (definition->options & COLUMN_INVISIBLE) != 0;
        column->member_count = definition->type.member_count;
        if (column->member_count > 0) column->members = native_members(&definition->type, arena);
    }
    if (table_row_id_column(table) >= 0) return map;
    const struct index_definition *primary = table_primary(table);
    struct binlog_key_part *parts = arena_array(arena, struct binlog_key_part, primary->part_count);
    for (uint32_t i = 0; i < primary->part_count; i++)
        parts[i] =
            (struct binlog_key_part){primary->parts[i].column, primary->parts[i].prefix_chars};
    map.key_parts = parts;
    map.key_part_count = primary->part_count;
    return map;
}

void binlog_column_complete(struct binlog_column *column, const struct column_type *local) {
    const struct binlog_column own = column_of_type(local);
    if (column->is_unsigned == BINLOG_UNSET) column->is_unsigned = own.is_unsigned;
    if (column->collation == 0) column->collation = own.collation;
}

static uint64_t string_bytes_max(const struct binlog_column *column) {
    return column->type == MYSQL_TYPE_BLOB ? (UINT64_C(1) << 8 * column->size) - 1 : column->size;
}

/* Compares characters where the length is declared in characters, because the replica's column may
 * have another character set. */
static bool string_fits(const struct binlog_column *from, const struct column_type *local) {
    if (column_type_is_vector(local)) return true; /* The applier checks each value. */
    const struct collation *collation = collation_find(from->collation);
    if (collation == NULL || from->type == MYSQL_TYPE_BLOB || column_kind_is_blob(local->kind) ||
        !column_kind_is_text(local->kind))
        return string_bytes_max(from) <= column_type_bytes_max(local);
    return from->size / charset_find(collation->charset)->bytes_per_char_max <= local->length;
}

bool binlog_column_fits(const struct binlog_column *column, const struct column_type *local) {
    const struct binlog_column own = column_of_type(local);
    const size_t width = integer_bytes(column->type), own_width = integer_bytes(own.type);
    if (width > 0) return width <= own_width;
    if (column_is_string(column)) return column_is_string(&own) && string_fits(column, local);
    if (column->type == MYSQL_TYPE_FLOAT && own.type == MYSQL_TYPE_DOUBLE) return true;
    if (column->type != own.type || column->scale > own.scale || column->size > own.size)
        return false;
    const bool has_precision = own.type == MYSQL_TYPE_NEWDECIMAL || own.type == MYSQL_TYPE_BIT;
    return !has_precision || column->precision - column->scale <= own.precision - own.scale;
}
