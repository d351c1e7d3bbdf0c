/* info_schema.c: the definitions of the virtual tables, and the helpers that build their rows.
 *
 * Each table of info_schema.def becomes a table_definition when the server opens, so that the
 * binder treats it like any other table. Its rows are generated for each read, from the statement's
 * dictionary version and the server's state.
 */
#include "sql/catalog/info_schema.h"

#include "base/utf8.h"
#include "row/text/collation.h"
#include "row/text/name_case.h"
#include "row/type/temporal.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/privilege.h"

/* The flags that info_schema.def adds to enum column_flag. They choose the collation. */
enum { CASE_SENSITIVE = 1 << 8, UTF8MB4 = 1 << 9, LIKE_TABLES = 1 << 10, LIKE_INDEXES = 1 << 11 };

struct info_column {
    const char *name;
    uint8_t kind; /* enum column_kind */
    uint16_t flags;
    uint32_t length;
};
struct info_table {
    const char *database, *name;
    info_rows *rows;
    info_truncate *truncate; /* NULL if the table has no counters to reset. */
    bool is_mergeable_view;
};

/* One array holds the columns of all tables. An entry without a name precedes those of each table.
 */
#define TABLE(database, name, rows)       {NULL, 0, 0, 0},
#define COLUMN(name, kind, length, flags) {name, COLUMN_##kind, flags, length},
#define TRUNCATE(function)
#define MERGEABLE_VIEW
#define END
static const struct info_column columns[] = {
#include "sql/catalog/info_schema.def"
};
#undef TABLE
#undef COLUMN
#undef TRUNCATE
#undef MERGEABLE_VIEW
#undef END

#define TABLE(schema, table, generator)                                                            \
    {                                                                                              \
        .database = schema, .name = table, .rows = generator,
#define COLUMN(name, kind, length, flags)
#define TRUNCATE(function) .truncate = function,
#define MERGEABLE_VIEW     .is_mergeable_view = true,
#define END                                                                                        \
    }                                                                                              \
    ,
static const struct info_table tables[] = {
#include "sql/catalog/info_schema.def"
};
#undef TABLE
#undef COLUMN
#undef TRUNCATE
#undef MERGEABLE_VIEW
#undef END

struct info_virtual {
    struct virtual_table base;
    const struct info_table *listed;
    const struct info_column *columns;
};
struct info_schema {
    struct info_virtual tables[ARRAY_COUNT(tables)];
};

/* ---- definitions ---- */

static uint16_t collation_of(const struct info_table *table, const struct info_column *column) {
    const bool is_sensitive = (column->flags & (CASE_SENSITIVE | LIKE_TABLES)) != 0;
    if ((column->flags & LIKE_INDEXES) != 0) return COLLATION_UTF8MB3_TOLOWER_CI;
    if ((column->flags & UTF8MB4) != 0 || strcmp(table->database, "performance_schema") == 0)
        return is_sensitive ? COLLATION_UTF8MB4_BIN : COLLATION_UTF8MB4_0900_AI_CI;
    return is_sensitive ? COLLATION_UTF8MB3_BIN : COLLATION_UTF8MB3_GENERAL_CI;
}

static struct column_type column_type_of(const struct info_table *table,
                                         const struct info_column *column) {
    struct column_type type = {.kind = column->kind,
                               .flags = (uint8_t)column->flags,
                               .collation = COLLATION_BINARY,
                               .length = column->length};
    if (column_kind_is_text(column->kind)) type.collation = collation_of(table, column);
    if (column_kind_is_integer(column->kind)) type.length = 0;
    if (column_kind_is_real(column->kind)) type.scale = SCALE_NOT_FIXED;
    if (column_kind_is_temporal(column->kind)) { /* The length is the digits of the fraction. */
        type.scale = (uint8_t)column->length;
        type.length = 0;
    }
    return type;
}

static struct table_definition *definition_of(struct arena *arena, const struct info_table *table,
                                              const struct info_column *first, uint32_t count) {
    struct table_definition *definition = arena_new(arena, struct table_definition);
    struct column_definition *made = arena_array(arena, struct column_definition, count);
    for (uint32_t i = 0; i < count; i++) {
        made[i] = (struct column_definition){.name = slice_of_text(first[i].name),
                                             .type = column_type_of(table, &first[i]),
                                             .default_kind = DEFAULT_VALUE};
    }
    *definition = (struct table_definition){.database = slice_of_text(table->database),
                                            .name = slice_of_text(table->name),
                                            .collation = COLLATION_UTF8MB3_GENERAL_CI,
                                            .column_count = (uint16_t)count,
                                            .columns = made};
    return definition;
}

static enum status virtual_rows(const struct virtual_table *base,
                                const struct virtual_reader *reader) {
    struct info_row row = {.session = reader->session,
                           .emit = reader->emit,
                           .to = reader->to,
                           .columns = reader->columns,
                           .wants = reader->wants,
                           .limits = reader->limits};
    return info_schema_rows(base, &row);
}

/* The names of the columns that hold the database or the table that a row describes. */
static const char *const database_names[] = {
    "TABLE_SCHEMA",    "CONSTRAINT_SCHEMA",   "INDEX_SCHEMA", "TRIGGER_SCHEMA", "ROUTINE_SCHEMA",
    "SPECIFIC_SCHEMA", "EVENT_OBJECT_SCHEMA", "SCHEMA_NAME",  "OBJECT_SCHEMA",  "EVENT_SCHEMA"};
static const char *const table_names[] = {"TABLE_NAME", "EVENT_OBJECT_TABLE", "OBJECT_NAME"};

static uint64_t columns_named(const struct table_definition *definition, const char *const *names,
                              uint32_t count) {
    uint64_t found = 0;
    for (uint32_t i = 0; i < count; i++) {
        int32_t column = table_find_column(definition, slice_of_text(names[i]));
        if (column >= 0 && column < 64) found |= (uint64_t)1 << column;
    }
    return found;
}

static const struct info_table *listed_of(const struct virtual_table *base) {
    return CONTAINER_OF((struct virtual_table *)base, struct info_virtual, base)->listed;
}

bool info_schema_can_truncate(const struct virtual_table *table) {
    return listed_of(table)->truncate != NULL;
}

enum status info_check_performance_table(struct session *session, const char *table) {
    const struct slice name = slice_of_text(table);
    const uint64_t held = privilege_table(session, SLICE_LITERAL("performance_schema"), name);
    if ((held & PRIVILEGE(SELECT)) != 0 || (privilege_global(session) & PRIVILEGE(PROCESS)) != 0)
        return STATUS_OK;
    return privilege_refuse_table(session, "SELECT", name);
}

enum status info_schema_truncate(struct session *session, const struct virtual_table *table) {
    const struct table_definition *definition = table->definition;
    if ((privilege_table(session, definition->database, definition->name) & PRIVILEGE(DROP)) == 0)
        return privilege_refuse_table(session, "DROP", definition->name);
    return listed_of(table)->truncate(session);
}

enum status info_schema_rows(const struct virtual_table *base, struct info_row *row) {
    row->arena = row->session->frame->arena;
    row->definition = base->definition;
    row->count = base->definition->column_count;
    row->values = arena_array(row->arena, struct value, row->count);
    if (row->wants != NULL || row->limits != NULL) {
        row->database_columns =
            columns_named(base->definition, database_names, ARRAY_COUNT(database_names));
        row->table_columns = columns_named(base->definition, table_names, ARRAY_COUNT(table_names));
    }
    return listed_of(base)->rows(row);
}

struct info_schema *info_schema_open(struct arena *arena) {
    struct info_schema *info = arena_new(arena, struct info_schema);
    uint32_t at = 0;
    for (uint32_t i = 0; i < ARRAY_COUNT(tables); i++) {
        uint32_t first = ++at, count = 0; /* Skip the entry that marks the table's start. */
        while (at < ARRAY_COUNT(columns) && columns[at].name != NULL) at++, count++;
        struct info_virtual *made = &info->tables[i];
        made->listed = &tables[i];
        made->columns = &columns[first];
        made->base.is_mergeable_view = tables[i].is_mergeable_view;
        made->base.rows = virtual_rows;
        made->base.definition = definition_of(arena, &tables[i], &columns[first], count);
    }
    CHECK(at == ARRAY_COUNT(columns));
    return info;
}

static bool holds_folded_name(struct slice column) {
    static const char *const patterns[] = {"%SCHEMA",     "SCHEMA_NAME", "%CATALOG%",
                                           "%TABLE_NAME", "VIEW_NAME",   "EVENT_OBJECT_TABLE"};
    for (size_t i = 0; i < ARRAY_COUNT(patterns); i++)
        if (collation_like(COLLATION_BINARY, column, slice_of_text(patterns[i]), '\\')) return true;
    return false;
}

void info_schema_fold_names(struct info_schema *info) {
    for (uint32_t i = 0; i < ARRAY_COUNT(tables); i++) {
        const struct table_definition *definition = info->tables[i].base.definition;
        const bool is_standard = strcmp(tables[i].database, "information_schema") == 0;
        for (uint32_t k = 0; k < definition->column_count; k++) {
            /* The cast is safe because definition_of has allocated the columns. */
            struct column_definition *column = (struct column_definition *)&definition->columns[k];
            /* The CHAR columns are those of the grant tables, which MySQL leaves as they are. */
            if ((info->tables[i].columns[k].flags & LIKE_TABLES) != 0 ||
                (is_standard && column->type.kind == COLUMN_VARCHAR &&
                 column->type.collation == COLLATION_UTF8MB3_BIN &&
                 holds_folded_name(column->name)))
                column->type.collation = COLLATION_UTF8MB3_TOLOWER_CI;
        }
    }
}

const struct virtual_table *info_schema_at(const struct info_schema *info, uint32_t place) {
    return place < ARRAY_COUNT(tables) ? &info->tables[place].base : NULL;
}

const struct virtual_table *info_schema_find(const struct info_schema *info, struct slice database,
                                             struct slice name) {
    const struct virtual_table *table;
    for (uint32_t i = 0; (table = info_schema_at(info, i)) != NULL; i++) {
        if (slice_equal_nocase(table->definition->name, name) &&
            slice_equal_nocase(table->definition->database, database))
            return table;
    }
    return NULL;
}

/* ---- rows ---- */

void info_value(struct info_row *row, const struct value *value) {
    CHECK(row->at < row->count);
    row->values[row->at++] = *value;
}

void info_text(struct info_row *row, struct slice text) {
    struct value value = value_of_system_text(text);
    info_value(row, &value);
}

void info_literal(struct info_row *row, const char *text) { info_text(row, slice_of_text(text)); }

void info_copy(struct info_row *row, struct slice text) {
    info_text(row, arena_copy(row->arena, text));
}

void info_uint(struct info_row *row, uint64_t number) {
    struct value value = value_of_uint(number);
    info_value(row, &value);
}

void info_int(struct info_row *row, int64_t number) {
    struct value value = value_of_int(number);
    info_value(row, &value);
}

void info_double(struct info_row *row, double number) {
    struct value value = value_of_double(number);
    info_value(row, &value);
}

void info_text_or_null(struct info_row *row, struct slice text) {
    if (text.size == 0)
        info_null(row);
    else
        info_copy(row, text);
}

void info_null(struct info_row *row) {
    struct value value = value_null();
    info_value(row, &value);
}

void info_nulls(struct info_row *row, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) info_null(row);
}

static void add_time(struct info_row *row, uint64_t wall_us, uint8_t digit_count) {
    int64_t packed;
    int64_t local = time_zone_from_utc(row->session->settings->zone, (int64_t)wall_us);
    if (digit_count == 0) local -= local % US_PER_SECOND;
    if (wall_us == 0 || temporal_from_epoch_us(local, &packed) != STATUS_OK) {
        info_null(row);
        return;
    }
    struct value value = value_of_temporal(VALUE_DATETIME, packed, digit_count);
    info_value(row, &value);
}

void info_time(struct info_row *row, uint64_t wall_us) { add_time(row, wall_us, 0); }
void info_precise_time(struct info_row *row, uint64_t wall_us) { add_time(row, wall_us, 6); }

static void put_known(struct info_row *row, uint64_t known, struct slice text) {
    for (uint32_t i = 0; i < row->count; i++)
        if ((known >> i & 1) != 0)
            row->values[i] = value_of_string(text, row->definition->columns[i].type.collation);
}

bool info_wants(struct info_row *row, struct slice database, struct slice table) {
    uint64_t known = row->database_columns | (table.size > 0 ? row->table_columns : 0);
    if (row->wants == NULL || known == 0) return true;
    put_known(row, row->database_columns, database);
    if (table.size > 0) put_known(row, row->table_columns, table);
    return row->wants(row->to, row->values, known);
}

/* Any account can put ill-formed bytes into its statement or the name of its lock. Many client
 * libraries would then fail on the administrator's whole result, so each becomes '?'. */
static void text_repair(struct value *value, struct arena *arena) {
    if (value->kind != VALUE_STRING || value->collation != COLLATION_UTF8MB3_GENERAL_CI) return;
    struct slice text = value_slice(value);
    if (utf8_is_valid(text)) return;
    (void)!charset_convert(CHARSET_UTF8MB4, CHARSET_UTF8MB3, text, arena, &text);
    *value = value_of_string(text, value->collation);
}

/* Generators label all text alike, so each value gets the collation of its column here. */
static void row_collate(struct info_row *row) {
    for (uint32_t i = 0; i < row->count; i++) {
        const struct column_type *type = &row->definition->columns[i].type;
        if (row->values[i].kind == VALUE_STRING && column_kind_is_text(type->kind))
            row->values[i].collation = type->collation;
    }
}

enum status info_emit(struct info_row *row) {
    CHECK(row->at == row->count);
    for (uint32_t i = 0; i < MIN(row->count, 8 * (uint32_t)sizeof row->columns); i++)
        if ((row->columns >> i & 1) != 0) text_repair(&row->values[i], row->arena);
    if (row->definition != NULL) row_collate(row);
    row->at = 0;
    return row->emit(row->to, row->values);
}

/* ---- seeking in the dictionary ---- */

/* Cuts a LIKE pattern off at its first wildcard, and removes its escapes. Returns whether it had a
 * wildcard. */
static bool pattern_cut(struct slice *pattern, struct arena *arena) {
    struct buffer prefix = buffer_of(arena);
    size_t at = 0;
    for (; at < pattern->size && pattern->data[at] != '%' && pattern->data[at] != '_'; at++) {
        if (pattern->data[at] == '\\' && at + 1 < pattern->size) at++;
        buffer_append_byte(&prefix, pattern->data[at]);
    }
    const bool has_wildcard = at < pattern->size;
    *pattern = buffer_slice(&prefix);
    return has_wildcard;
}

/* The dictionary is sorted by bytes, so it serves only a binary collation, or the one that ignores
 * case where all stored names are folded (NAME-CASE-1). */
static bool name_of_column(struct info_row *row, uint32_t column, struct virtual_text *out) {
    const uint16_t collation = row->definition->columns[column].type.collation;
    const bool folds =
        collation == COLLATION_UTF8MB3_TOLOWER_CI && row->session->server->folds_names;
    struct virtual_text name;
    if ((collation != COLLATION_UTF8MB3_BIN && !folds) || !row->limits(row->to, column, &name) ||
        name.text.size > NAME_FOLDED_BYTES_MAX || !utf8_is_valid(name.text))
        return false;
    /* An equality ignores trailing spaces, which no name of a client has. */
    if (!name.is_pattern) name.text = slice_trim_end(name.text);
    out->is_pattern = name.is_pattern && pattern_cut(&name.text, row->arena);
    out->text = folds ? name_fold(name.text, row->arena) : name.text;
    return true;
}

/* Seeks the name that a SHOW gives, or to which the query limits a column, or else the first. */
static void walk_begin(struct info_row *row, struct info_walk *walk) {
    const struct schema *schema = row->session->schema;
    const bool is_inside = walk->database.size > 0;
    const uint64_t mask = is_inside ? row->table_columns : row->database_columns;
    const struct slice only = is_inside ? row->table : row->database;
    struct virtual_text name = {only, only.size == 0};
    for (uint32_t i = 0; only.size == 0 && row->limits != NULL && i < MIN(row->count, 64u); i++)
        if ((mask >> i & 1) != 0 && name_of_column(row, i, &name)) break;
    struct buffer wanted = buffer_of(row->arena);
    buffer_append(&wanted, walk->prefix);
    buffer_append(&wanted, name.text);
    walk->wanted = buffer_slice(&wanted);
    walk->is_exact = !name.is_pattern;
    walk->cursor = !is_inside ? schema_seek_database(schema, walk->wanted)
                   : walk->prefix.size == 0
                       ? schema_seek_table(schema, walk->database, walk->wanted)
                       : schema_seek_object(schema, walk->database, walk->wanted);
}

bool info_walk_next(struct info_row *row, struct info_walk *walk, struct slice *name_out) {
    const struct schema *schema = row->session->schema;
    struct schema_cursor *cursor = &walk->cursor;
    struct slice name, bytes;
    if (!cursor->is_begun) walk_begin(row, walk);
    waiter_count(row->session->waiter, walk->wanted.size);
    const bool has_next = walk->database.size == 0 ? schema_next_database(schema, cursor, &name)
                          : walk->prefix.size == 0
                              ? schema_next_table(schema, walk->database, cursor, &name)
                              : schema_next_object(schema, walk->database, cursor, &name, &bytes);
    if (!has_next || !slice_has_prefix(name, walk->wanted)) return false;
    *name_out = slice_part(name, walk->prefix.size, name.size);
    return !walk->is_exact || name.size == walk->wanted.size;
}
