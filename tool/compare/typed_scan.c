/* typed_scan.c: selects each column in a form that loses nothing, and parses it by its type.
 *
 * The plain text of a result is not exact. MySQL prints six digits of a FLOAT, two members of an
 * ENUM may have the same name, and a conversion between character sets may lose characters.
 *
 * The text of a JSON document lacks the SQL types of its scalars, and no function returns MySQL's
 * binary form. So the query also returns the type of the root, and two lists of the scalars whose
 * type is not the default for their text. One list numbers the members of all objects, and the
 * other the elements of all arrays, with the containers in preorder:
 *
 *     {"a": 1.50, "b": ["x", "2026-01-01"]}      OBJECT      1:DECIMAL:1.50      2:DATE:
 */
#include "tool/compare/typed_scan.h"

#include "base/text.h"
#include "io/log.h"
#include "row/json/json.h"
#include "row/type/convert.h"
#include "row/type/temporal.h"

enum { JSON_AT_TEXT, JSON_AT_ROOT, JSON_AT_MEMBERS, JSON_AT_ELEMENTS, JSON_FIELD_COUNT };

/* ---- the query ---- */

bool typed_scan_reads(const struct typed_scan *scan, uint32_t column) {
    const struct column_definition *definition = &scan->table->definition.columns[column];
    if (!column_is_virtual(definition)) return (definition->options & COLUMN_HIDDEN) == 0;
    return scan->virtual_indexes != NULL && scan->virtual_indexes[column] != NULL;
}

static uint32_t field_count_of(const struct column_type *type) {
    return type->kind == COLUMN_JSON ? JSON_FIELD_COUNT : 1;
}

static void put_json_types(struct buffer *query, const char *column, const char *path) {
    buffer_printf(query,
                  "(SELECT GROUP_CONCAT(j.n, ':', JSON_TYPE(j.v), ':', "
                  "IF(JSON_TYPE(j.v) = 'DECIMAL', JSON_UNQUOTE(j.v), '')) "
                  "FROM JSON_TABLE(%s, '%s' COLUMNS (n FOR ORDINALITY, v JSON PATH '$')) j "
                  "WHERE JSON_TYPE(j.v) NOT IN "
                  "('OBJECT', 'ARRAY', 'STRING', 'INTEGER', 'DOUBLE', 'BOOLEAN', 'NULL')), ",
                  column, path);
}

static void put_column(struct buffer *query, const char *column, const struct column_type *type) {
    if (column_kind_is_real(type->kind)) {
        buffer_printf(query, "%s * 1e0, ", column); /* An addition would turn -0 into 0. */
    } else if (type->member_count > 0 || type->kind == COLUMN_BIT) {
        buffer_printf(query, "CAST(%s AS UNSIGNED), ", column);
    } else if (type->kind == COLUMN_JSON) {
        buffer_printf(query, "%s, JSON_TYPE(%s), ", column, column);
        put_json_types(query, column, "$**.*");
        put_json_types(query, column, "$**[*]");
    } else {
        buffer_printf(query, "%s, ", column);
    }
}

static const char *column_title(const struct typed_scan *scan, uint32_t column) {
    struct arena *arena = scan->link->arena;
    return query_name(arena, arena_text(arena, scan->table->definition.columns[column].name));
}

/* Only a query that the index covers returns the value in the index. LIMIT keeps the optimizer from
 * merging that query into the outer one. */
static void put_index_join(const struct typed_scan *scan, uint32_t column, struct buffer *joins) {
    const struct index_definition *primary = table_primary(&scan->table->definition);
    const char *key = column_title(scan, primary->parts[0].column);
    for (uint32_t i = 1; i < primary->part_count; i++)
        key =
            arena_printf(joins->arena, "%s, %s", key, column_title(scan, primary->parts[i].column));
    buffer_printf(joins,
                  " LEFT JOIN (SELECT %s, %s FROM %s FORCE INDEX (%s) LIMIT 9223372036854775807) "
                  "i%u USING (%s)",
                  key, column_title(scan, column), scan->table->title,
                  scan->virtual_indexes[column], column, key);
}

static bool scan_report(const struct typed_scan *scan) {
    log_error("cannot read %s on %s: %s", scan->table->title, scan->link->name,
              scan->link->link.error);
    return false;
}

bool typed_scan_open(struct typed_scan *scan) {
    const struct table_definition *table = &scan->table->definition;
    struct arena *arena = scan->link->arena;
    struct buffer query = buffer_of(arena), joins = buffer_of(arena);
    buffer_append_text(&query, "SELECT ");
    for (uint32_t i = 0; i < table->column_count; i++) {
        if (!typed_scan_reads(scan, i)) continue;
        const bool is_virtual = column_is_virtual(&table->columns[i]);
        const char *owner = is_virtual ? arena_printf(arena, "i%u", i) : "t";
        if (is_virtual) put_index_join(scan, i, &joins);
        put_column(&query, arena_printf(arena, "%s.%s", owner, column_title(scan, i)),
                   &table->columns[i].type);
        scan->field_count += field_count_of(&table->columns[i].type);
    }
    /* A secondary index would return the rows of a table without a key in another order. */
    buffer_printf(&query, "0 FROM %s t USE INDEX (%s)%s WHERE %s", scan->table->title,
                  table_row_id_column(table) < 0 ? "PRIMARY" : "",
                  arena_text(arena, buffer_slice(&joins)), scan->condition);
    scan->fields = arena_array(arena, struct slice, scan->field_count);
    scan->values = arena_array(arena, struct value, table->column_count);
    return sql_link_query(&scan->link->link, buffer_slice(&query)) == STATUS_OK ||
           scan_report(scan);
}

/* ---- JSON ---- */

struct type_list {
    struct slice rest;
    uint64_t item_count; /* The members or elements that have been visited. */
};

static struct slice take_until(struct slice *text_io, uint8_t separator) {
    size_t size = 0;
    while (size < text_io->size && text_io->data[size] != separator) size++;
    const struct slice head = slice_part(*text_io, 0, size);
    *text_io = slice_part(*text_io, MIN(size + 1, text_io->size), SIZE_MAX);
    return head;
}

/* `type` is a result of JSON_TYPE, or empty for the default. */
static void json_set_type(struct json *json, struct slice type, struct slice digits) {
    if (slice_is_word(type, "DECIMAL")) {
        json->kind = JSON_DECIMAL;
        json->text = digits;
    } else if (json->kind == JSON_INT || json->kind == JSON_UINT) {
        json->kind = slice_is_word(type, "UNSIGNED INTEGER") ? JSON_UINT : JSON_INT;
    } else if (json->kind == JSON_STRING && type.size > 0 && !slice_is_word(type, "STRING")) {
        if (slice_is_word(type, "DATE")) json->kind = JSON_DATE;
        if (slice_is_word(type, "TIME")) json->kind = JSON_TIME;
        if (slice_is_word(type, "DATETIME")) json->kind = JSON_DATETIME;
        if (slice_is_word(type, "TIMESTAMP")) json->kind = JSON_TIMESTAMP;
        if (slice_has_prefix(json->text, SLICE_LITERAL("base64:type"))) json->kind = JSON_OPAQUE;
    }
}

/* The parser has limited the depth to JSON_DEPTH_MAX. */
static void json_set_types(struct json *json, struct type_list *members,
                           struct type_list *elements) {
    if (json->kind != JSON_OBJECT && json->kind != JSON_ARRAY) return;
    struct type_list *list = json->kind == JSON_OBJECT ? members : elements;
    for (uint32_t i = 0; i < json->count; i++) {
        struct slice rest = list->rest, entry = SLICE_EMPTY;
        uint64_t number;
        list->item_count++;
        if (text_parse_u64(take_until(&rest, ':'), &number) == STATUS_OK &&
            number == list->item_count) {
            entry = take_until(&rest, ',');
            list->rest = rest;
        }
        const struct slice type = take_until(&entry, ':');
        json_set_type(&json->items[i], type, entry);
    }
    for (uint32_t i = 0; i < json->count; i++) json_set_types(&json->items[i], members, elements);
}

static enum status parse_json(const struct slice *fields, struct arena *arena, struct value *out) {
    struct type_list members = {fields[JSON_AT_MEMBERS], 0},
                     elements = {fields[JSON_AT_ELEMENTS], 0};
    struct json_fault fault;
    struct json json;
    const enum status status = json_parse(fields[JSON_AT_TEXT], arena, &json, &fault);
    if (status != STATUS_OK) return status;
    json_set_type(&json, fields[JSON_AT_ROOT], fields[JSON_AT_TEXT]);
    json_set_types(&json, &members, &elements);
    *out = json_value(&json, arena);
    return members.rest.size + elements.rest.size == 0 ? STATUS_OK : STATUS_CORRUPT;
}

/* ---- values ---- */

static enum status parse_string(struct slice bytes, uint16_t collation, struct arena *arena,
                                struct value *out) {
    const uint8_t charset = collation_charset(collation)->id;
    const enum status status = charset_is_recoded(charset)
                                   ? charset_convert(CHARSET_BINARY, charset, bytes, arena, &bytes)
                                   : STATUS_OK;
    *out = value_of_string(bytes, collation);
    return status;
}

static enum status parse_date(struct slice text, struct value *out) {
    struct temporal_parsed parsed;
    const enum status status =
        temporal_parse_date_time(text, FSP_MAX, TEMPORAL_ALLOW_INVALID, &parsed);
    if (status != STATUS_OK || parsed.packed == 0) return status;
    out->i = out->kind == VALUE_TIMESTAMP ? temporal_to_epoch_us(parsed.packed) : parsed.packed;
    return STATUS_OK;
}

static enum status parse_value(const struct column_type *type, const struct slice *fields,
                               struct arena *arena, struct value *out) {
    const struct slice text = fields[0];
    const struct value string = value_of_binary(text);
    const enum value_kind kind = text.data == NULL ? VALUE_NULL : column_type_value_kind(type);
    *out = (struct value){.kind = (uint8_t)kind, .scale = type->scale};
    switch (kind) {
    case VALUE_NULL: return STATUS_OK;
    case VALUE_INT: return text_parse_i64(text, &out->i);
    case VALUE_UINT:
    case VALUE_YEAR:
    case VALUE_BIT:
    case VALUE_ENUM:
    case VALUE_SET: return text_parse_u64(text, &out->u);
    case VALUE_FLOAT:
    case VALUE_DOUBLE: return text_parse_double(text, &out->d);
    case VALUE_DECIMAL: return value_convert(&string, type, NULL, arena, out);
    case VALUE_STRING: return parse_string(text, type->collation, arena, out);
    case VALUE_TIME: return temporal_parse_time(text, FSP_MAX, 0, &out->i);
    case VALUE_DATE:
    case VALUE_DATETIME:
    case VALUE_TIMESTAMP: return parse_date(text, out);
    case VALUE_JSON: return parse_json(fields, arena, out);
    }
    UNREACHABLE();
}

enum status typed_scan_next(struct typed_scan *scan, struct arena *arena) {
    const struct table_definition *table = &scan->table->definition;
    const struct slice *fields = scan->fields;
    const enum status status = sql_link_next(&scan->link->link, scan->fields, scan->field_count);
    if (status != STATUS_OK && status != STATUS_END) (void)scan_report(scan);
    for (uint32_t i = 0; i < table->column_count && status == STATUS_OK; i++) {
        if (!typed_scan_reads(scan, i)) continue;
        if (parse_value(&table->columns[i].type, fields, arena, &scan->values[i]) != STATUS_OK) {
            log_error("cannot read %s on %s: a value of %s does not have the column's type",
                      scan->table->title, scan->link->name, column_title(scan, i));
            return STATUS_CORRUPT;
        }
        fields += field_count_of(&table->columns[i].type);
    }
    return status;
}
