/* column.c: formats the attributes of a column for SHOW, DESCRIBE and information_schema. */
#include "row/type/member_bytes.h"
#include "sql/catalog/catalog.h"
#include "sql/common/primary_key.h"

#include "row/table/spatial_key.h"
#include "row/text/collation.h"
#include "sql/catalog/privilege.h"

struct slice column_now_text(const struct column_type *type, struct arena *arena) {
    if (type->scale == 0) return SLICE_LITERAL("CURRENT_TIMESTAMP");
    return slice_of_text(arena_printf(arena, "CURRENT_TIMESTAMP(%u)", (unsigned)type->scale));
}

struct slice column_default_text(const struct column_definition *column, struct arena *arena) {
    if (column->type.kind == COLUMN_BIT) {
        struct buffer bits = buffer_of(arena);
        buffer_append_text(&bits, "b'");
        uint64_t number = column->default_value.u;
        uint32_t digits = number == 0 ? 1 : 64 - (uint32_t)__builtin_clzll(number);
        while (digits-- > 0) buffer_append_byte(&bits, number >> digits & 1 ? '1' : '0');
        buffer_append_byte(&bits, '\'');
        return buffer_slice(&bits);
    }
    const struct slice text = value_text_typed(&column->default_value, &column->type, arena);
    return column_text_to_utf8(column->type.collation, text, arena);
}

/* MySQL shows the default of a BINARY or VARBINARY column in hexadecimal, up to its first zero. */
static struct slice binary_default_text(struct slice bytes, struct arena *arena) {
    struct buffer text = buffer_of(arena);
    if (bytes.size > 0) buffer_append_text(&text, "0x");
    for (size_t i = 0; i < bytes.size && bytes.data[i] != 0; i++)
        buffer_printf(&text, "%02X", bytes.data[i]);
    return buffer_slice(&text);
}

struct value column_default(const struct column_definition *column, struct arena *arena) {
    uint16_t collation = COLLATION_UTF8MB3_GENERAL_CI;
    switch ((enum default_kind)column->default_kind) {
    case DEFAULT_NONE: return value_null();
    case DEFAULT_VALUE:
        if (value_is_null(&column->default_value)) return value_null();
        if (column->default_value.kind == VALUE_STRING &&
            column->type.collation == COLLATION_BINARY)
            return value_of_string(binary_default_text(value_slice(&column->default_value), arena),
                                   collation);
        if (column->type.member_count > 0) {
            const struct slice name =
                value_text_typed(&column->default_value, &column->type, arena);
            return value_of_string(member_listed(column->type.collation, name, arena), collation);
        }
        return value_of_string(column_default_text(column, arena), collation);
    case DEFAULT_NOW: return value_of_string(column_now_text(&column->type, arena), collation);
    case DEFAULT_EXPRESSION: return value_of_string(column->default_text, collation);
    }
    UNREACHABLE();
}

static bool leads(const struct table_definition *table, const struct index_definition *index,
                  uint32_t column) {
    const uint16_t first = index->parts[index->kind == INDEX_INVERTED ? 1 : 0].column;
    return spatial_key_source(table, first) == column;
}

const char *column_key(const struct table_definition *definition, uint32_t column) {
    const struct index_definition *primary = primary_key_presented(definition);
    for (uint32_t i = 0; primary != NULL && i < primary->part_count; i++)
        if (primary->parts[i].column == column) return "PRI";
    const char *found = "";
    for (uint32_t i = 0; i < definition->spatial_key_count; i++)
        if (leads(definition, &definition->spatial_keys[i], column)) found = "MUL";
    for (uint32_t i = 1; i < definition->index_count; i++) {
        const struct index_definition *index = &definition->indexes[i];
        if (index->state != INDEX_PUBLIC || !leads(definition, index, column)) continue;
        if (index->kind == INDEX_UNIQUE && index->part_count == 1) return "UNI";
        found = "MUL";
    }
    return found;
}

struct slice column_extra(const struct column_definition *column, struct arena *arena) {
    struct buffer out = buffer_of(arena);
    if (column->options & COLUMN_AUTO_INCREMENT) buffer_append_text(&out, "auto_increment");
    bool is_generated =
        column->default_kind == DEFAULT_NOW || column->default_kind == DEFAULT_EXPRESSION;
    if (column->options & COLUMN_GENERATED_STORED)
        buffer_append_text(&out, "STORED GENERATED");
    else if (column->options & COLUMN_GENERATED_VIRTUAL)
        buffer_append_text(&out, "VIRTUAL GENERATED");
    else if (is_generated)
        buffer_append_text(&out, "DEFAULT_GENERATED");
    if (column->options & COLUMN_ON_UPDATE_NOW) {
        if (out.size > 0) buffer_append_byte(&out, ' ');
        buffer_append_text(&out, "on update ");
        buffer_append(&out, column_now_text(&column->type, arena));
    }
    if (column->options & COLUMN_INVISIBLE) {
        if (out.size > 0) buffer_append_byte(&out, ' ');
        buffer_append_text(&out, "INVISIBLE");
    }
    return buffer_slice(&out);
}

struct slice column_privileges(struct session *session, const struct table_definition *definition,
                               uint32_t column, struct arena *arena) {
    static const struct {
        uint64_t bit;
        const char *text;
    } names[] = {{PRIVILEGE(SELECT), "select"},
                 {PRIVILEGE(INSERT), "insert"},
                 {PRIVILEGE(UPDATE), "update"},
                 {PRIVILEGE(REFERENCES), "references"}};
    uint64_t held = catalog_is_virtual(definition->database)
                        ? PRIVILEGE(SELECT)
                        : privilege_column(session, definition->database, definition->name,
                                           definition->columns[column].name);
    struct buffer out = buffer_of(arena);
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        if ((held & names[i].bit) == 0) continue;
        if (out.size > 0) buffer_append_byte(&out, ',');
        buffer_append_text(&out, names[i].text);
    }
    return buffer_slice(&out);
}
