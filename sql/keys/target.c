/* target.c: the tables and columns that a key batch names, and the conversion of their values.
 *
 *   (KEYS-TARGET-1) An account learns nothing about a table on which it has no privilege, not even
 *       whether the table exists.
 *   (KEYS-TARGET-2) A key that would change in its conversion is an error. SQL would round '1.5' to
 *       the key 2, or compare 'abc' as 0, and so reach a row that the client did not name.
 */
#include "cluster/dictionary.h"
#include "sql/keys/private.h"

#include "row/text/collation.h"
#include "row/type/convert.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/unfinished.h"
#include "sql/common/quote.h"

/* Error messages show this much of a name or a value that a client has sent. */
#define SHOWN_BYTES_MAX 256

static const char *shown(struct session *session, struct slice text) {
    return arena_text(session->frame->arena, slice_part(text, 0, SHOWN_BYTES_MAX));
}

/* ---- names ---- */

static bool names_equal(const struct slice *a, const struct slice *b, uint32_t count) {
    if (a == b) return true;
    if (a == NULL || b == NULL) return false;
    for (uint32_t i = 0; i < count; i++)
        if (!slice_equal(a[i], b[i])) return false;
    return true;
}

bool key_targets_equal(const struct key_target *a, const struct key_target *b) {
    return a == b ||
           (a->column_count == b->column_count && a->key_count == b->key_count &&
            a->returns_deleted == b->returns_deleted && a->allows_prefix == b->allows_prefix &&
            a->keeps_timestamps == b->keeps_timestamps && slice_equal(a->table, b->table) &&
            slice_equal(a->database, b->database) &&
            names_equal(a->columns, b->columns, a->column_count) &&
            names_equal(a->key_columns, b->key_columns, a->key_count));
}

void key_print_table(struct buffer *text, const struct key_target *target) {
    quote_name(text, target->database);
    buffer_append_byte(text, '.');
    quote_name(text, target->table);
}

const struct column_definition *key_part_column(const struct table *table, uint32_t part) {
    return &table->definition->columns[table_primary(table->definition)->parts[part].column];
}

static bool has_usable_key(const struct table_definition *table) {
    const struct index_definition *key = table_primary(table);
    for (uint32_t i = 0; i < key->part_count; i++)
        if (key->parts[i].prefix_chars != 0 ||
            (table->columns[key->parts[i].column].options & COLUMN_HIDDEN) != 0)
            return false;
    return true;
}

enum status key_find_table(struct session *session, const struct key_target *given,
                           const struct table **table_out) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    struct slice object;
    if (!privilege_any_on_table(session, given->database, given->table)) /* KEYS-TARGET-1 */
        return privilege_refuse_table(session, "SELECT",
                                      slice_part(given->table, 0, SHOWN_BYTES_MAX));
    const struct table *table = unfinished_find_visible(session, given->database, given->table);
    if (catalog_is_virtual(given->database) ||
        (table == NULL && catalog_view(session, given->database, given->table, &object)))
        return diagnostics_error_text(
            diagnostics, ER_WRONG_OBJECT,
            "'%s.%s' is not BASE TABLE; name the table that holds the rows, or use SQL",
            shown(session, given->database), shown(session, given->table));
    if (table == NULL)
        return diagnostics_error(diagnostics, ER_NO_SUCH_TABLE, shown(session, given->database),
                                 shown(session, given->table));
    if (!has_usable_key(table->definition))
        return diagnostics_error_text(
            diagnostics, ER_REQUIRES_PRIMARY_KEY,
            "Table '%s.%s' has no primary key of whole columns; add one, or use SQL",
            shown(session, given->database), shown(session, given->table));
    *table_out = table;
    return STATUS_OK;
}

/* Matches the names in key_columns with the leading parts of the primary key. */
static enum status place_key_columns(struct session *session, struct resolved_target *target) {
    const struct key_target *given = target->given;
    const struct table_definition *table = target->table->definition;
    uint32_t placed = 0;
    for (uint32_t place = 0; place < given->key_count; place++) {
        int32_t column = table_find_column(table, given->key_columns[place]);
        uint32_t part = 0;
        while (part < given->key_count && table_primary(table)->parts[part].column != column)
            part++;
        if (part == given->key_count || (placed & BIT(part)) != 0)
            return diagnostics_error_text(
                session->frame->diagnostics, ER_KEY_COLUMN_DOES_NOT_EXITS,
                "Column '%s' is repeated or not in the primary key of table '%s'; name each "
                "column of the key once",
                shown(session, given->key_columns[place]), shown(session, given->table));
        placed |= (uint32_t)BIT(part);
        target->key_places[part] = (uint8_t)place;
    }
    return STATUS_OK;
}

enum status key_resolve_target(struct session *session, const struct key_target *given,
                               struct resolved_target *target_out) {
    target_out->given = given;
    enum status status = key_find_table(session, given, &target_out->table);
    if (status != STATUS_OK) return status;
    uint32_t part_count = table_primary(target_out->table->definition)->part_count;
    bool is_prefix = given->allows_prefix && given->key_count > 0 && given->key_count < part_count;
    if (given->key_count != part_count && !is_prefix)
        return diagnostics_error_text(
            session->frame->diagnostics, ER_WRONG_VALUE_COUNT,
            "The primary key of table '%s' has %u column%s, but the key has %u; give one value for "
            "each column",
            shown(session, given->table), part_count, part_count == 1 ? "" : "s", given->key_count);
    if (given->key_columns != NULL) return place_key_columns(session, target_out);
    for (uint32_t part = 0; part < given->key_count; part++)
        target_out->key_places[part] = (uint8_t)part;
    return STATUS_OK;
}

/* ---- descriptions ---- */

struct key_column key_describe_column(const struct table_definition *table, uint32_t column,
                                      struct arena *arena) {
    const struct column_definition *definition = &table->columns[column];
    const struct index_definition *key = table_primary(table);
    struct key_column described = {.name = arena_copy(arena, definition->name),
                                   .type = definition->type,
                                   .is_generated = (definition->options & COLUMN_GENERATED) != 0};
    /* The names of the members belong to the dictionary, which the results outlive. */
    described.type.members = NULL;
    described.type.member_count = 0;
    for (uint32_t i = 0; i < key->part_count; i++)
        described.is_key |= key->parts[i].column == column;
    return described;
}

enum status key_describe_table(struct session *session, const struct key_target *target,
                               struct arena *arena, struct key_table *table_out) {
    const struct table *table = NULL;
    enum status status = key_find_table(session, target, &table);
    if (status != STATUS_OK) return status;
    const struct table_definition *definition = table->definition;
    const struct index_definition *primary = table_primary(definition);
    uint32_t visible_count = table_visible_column_count(definition), count = 0;
    struct key_column *columns = arena_array(arena, struct key_column, visible_count);
    struct key_column *key = arena_array(arena, struct key_column, primary->part_count);
    for (uint32_t i = 0; i < visible_count; i++)
        if (privilege_sees_column(session, definition, i))
            columns[count++] = key_describe_column(definition, i, arena);
    for (uint32_t i = 0; i < primary->part_count; i++) {
        if (!privilege_sees_column(session, definition, primary->parts[i].column))
            return privilege_refuse_table(session, "SELECT", target->table);
        key[i] = key_describe_column(definition, primary->parts[i].column, arena);
    }
    *table_out = (struct key_table){{columns, count}, {key, primary->part_count}};
    return STATUS_OK;
}

/* ---- values from the client ---- */

struct value key_given_value(const struct value *given, const struct column_type *type) {
    if (given->kind != VALUE_STRING || given->collation != COLLATION_BINARY) return *given;
    bool takes_bytes = type->kind == COLUMN_BIT ||
                       (column_kind_is_string(type->kind) && type->collation == COLLATION_BINARY);
    return takes_bytes ? *given : value_of_string(value_slice(given), COLLATION_DEFAULT);
}

static bool is_digits(const struct value *value) {
    for (uint32_t i = 0; i < value->size; i++)
        if (value->bytes[i] < '0' || value->bytes[i] > '9') return false;
    return true;
}

/* Returns whether the conversion to an integer or a DECIMAL has rounded the value. */
static bool was_rounded(const struct value *given, const struct value *converted) {
    struct decimal before, after;
    bool is_exact = converted->kind == VALUE_INT || converted->kind == VALUE_UINT ||
                    converted->kind == VALUE_DECIMAL;
    if (!is_exact || given->kind == VALUE_INT || given->kind == VALUE_UINT) return false;
    if (given->kind == VALUE_STRING && is_digits(given)) return false;
    return value_to_decimal(given, &before) != STATUS_OK ||
           value_to_decimal(converted, &after) != STATUS_OK ||
           decimal_compare(&before, &after) != 0;
}

/* Returns whether the conversion drops a time of day, or digits of a fraction of a second. */
static bool loses_time(const struct value *given, const struct column_type *type,
                       const struct convert_options *options, struct arena *arena) {
    if (!column_kind_is_temporal(type->kind) || type->kind == COLUMN_YEAR) return false;
    struct column_type narrow = *type;
    if (type->kind == COLUMN_TIMESTAMP) narrow.kind = COLUMN_DATETIME;
    struct column_type wide = narrow;
    if (type->kind == COLUMN_DATE) wide.kind = COLUMN_DATETIME;
    wide.scale = FSP_MAX;
    struct value whole, kept;
    return value_convert(given, &wide, options, arena, &whole) == STATUS_OK &&
           value_convert(&whole, &narrow, options, arena, &kept) == STATUS_OK && whole.i != kept.i;
}

/* Returns whether a VARCHAR has lost trailing spaces that count in its collation. Only collations
 * of utf8mb4 count them. */
static bool lost_spaces(const struct value *given, const struct column_type *type,
                        const struct value *converted) {
    return type->kind == COLUMN_VARCHAR && given->kind == VALUE_STRING &&
           converted->size < given->size &&
           collation_charset(type->collation)->id == CHARSET_UTF8MB4 &&
           !collation_equal(type->collation, value_slice(given), value_slice(converted));
}

static enum status refuse_value(struct session *session, const struct column_definition *column,
                                const struct value *given, enum status status) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    const char *name = shown(session, column->name);
    uint8_t memory[VALUE_TEXT_BYTES_MAX];
    if (status == STATUS_TOO_LARGE)
        return diagnostics_error_text(diagnostics, ER_DATA_TOO_LONG,
                                      "Data too long for key column '%s'", name);
    if (status == STATUS_OUT_OF_RANGE)
        return diagnostics_error_text(diagnostics, ER_WARN_DATA_OUT_OF_RANGE,
                                      "Out of range value for key column '%s'", name);
    return diagnostics_error_text(diagnostics, ER_TRUNCATED_WRONG_VALUE_FOR_FIELD,
                                  "Incorrect value '%s' for key column '%s'",
                                  shown(session, value_text(given, memory)), name);
}

enum status key_convert_value(struct session *session, const struct column_definition *column,
                              const struct value *given, struct value *out) {
    const struct column_type *type = &column->type;
    if (value_is_null(given))
        return diagnostics_error(session->frame->diagnostics, ER_BAD_NULL_ERROR,
                                 shown(session, column->name));
    const struct value value = key_given_value(given, type);
    /* The common keys need no conversion. Others may fit and yet be illegal, such as a zero date.
     */
    bool is_plain = column_kind_is_integer(type->kind) || type->kind == COLUMN_VARBINARY;
    if (is_plain && value_fits(&value, type)) {
        *out = value;
        return STATUS_OK;
    }
    const struct convert_options options = {.temporal_flags = session->settings->temporal_flags,
                                            .waiter = session->waiter};
    const struct zoned_conversion conversion = {session->settings->zone, options,
                                                session->frame->arena};
    enum status status = timezone_convert(&conversion, &value, type, out);
    if (status == STATUS_OK && /* KEYS-TARGET-2 */
        (was_rounded(&value, out) || loses_time(&value, type, &options, session->frame->arena)))
        status = STATUS_TRUNCATED;
    if (status == STATUS_OK && lost_spaces(&value, type, out)) status = STATUS_TOO_LARGE;
    return status == STATUS_OK ? STATUS_OK : refuse_value(session, column, &value, status);
}

enum status key_convert(struct session *session, const struct resolved_target *target,
                        const struct value *given, struct value *key_out) {
    enum status status = STATUS_OK;
    for (uint32_t part = 0; part < target->given->key_count && status == STATUS_OK; part++)
        status = key_convert_value(session, key_part_column(target->table, part),
                                   &given[target->key_places[part]], &key_out[part]);
    return status;
}

struct value key_parameter(const struct session *session, const struct value *converted) {
    if (converted->kind == VALUE_TIMESTAMP)
        return timezone_to_local(session->settings->zone, converted);
    const bool is_number = converted->kind == VALUE_BIT || converted->kind == VALUE_YEAR;
    return is_number ? value_of_uint(converted->u) : *converted;
}

/* ---- values for the client ---- */

static bool is_foreign_text(uint16_t collation) {
    uint8_t charset = collation_charset(collation)->id;
    return charset != CHARSET_BINARY && !charset_is_part_of_utf8mb4(charset);
}

bool key_needs_presenting(const struct column_type *type) {
    return type->kind == COLUMN_TIMESTAMP || type->kind == COLUMN_ENUM ||
           type->kind == COLUMN_SET ||
           (column_kind_is_text(type->kind) && is_foreign_text(type->collation));
}

struct value key_present_value(struct key_run *run, const struct value *value,
                               const struct column_type *type) {
    if (value->kind == VALUE_TIMESTAMP)
        return timezone_to_local(run->session->settings->zone, value);
    struct value presented = *value;
    if (value->kind == VALUE_ENUM || value->kind == VALUE_SET) {
        presented = value_named(value, type, run->arena);
        presented = value_copy(&presented, run->arena);
    }
    if (presented.kind != VALUE_STRING || !is_foreign_text(presented.collation)) return presented;
    const struct charset_work work = {run->arena, run->session->waiter};
    struct slice text;
    enum status status =
        charset_convert_yielding(collation_charset(presented.collation)->id, CHARSET_UTF8MB4,
                                 value_slice(&presented), work, &text);
    (void)status; /* A byte without a character becomes '?', as it does for a SQL client. */
    return value_of_string(text, COLLATION_DEFAULT);
}
