/* catalog.c: reads the definitions of the source, as the statements that create them.
 *
 * Every list is sorted, so that unchanged definitions have the same fingerprint.
 */
#include <stdlib.h>

#include "base/grow.h"
#include "base/hash.h"
#include "io/log.h"
#include "tool/import/import.h"

#define SYSTEM_DATABASES                                                                           \
    "'mysql', 'sys', 'information_schema', 'performance_schema', '" IMPORT_DATABASE "'"
#define PLAIN_SETTINGS                                                                             \
    "sql_mode = 'NO_ENGINE_SUBSTITUTION', collation_connection = 'utf8mb4_0900_ai_ci'"

const char *object_kind_name(enum object_kind kind) {
    static const char *const names[OBJECT_KIND_COUNT] = {"database",   "table",   "function",
                                                         "procedure",  "view",    "account",
                                                         "a grant to", "trigger", "event"};
    return names[kind];
}

/* Returns a definition without the table option AUTO_INCREMENT, which every insert changes. */
static const char *without_counter(struct arena *arena, const char *statement) {
    static const char option[] = " AUTO_INCREMENT=";
    const char *counter = strstr(statement, option);
    if (counter == NULL) return statement;
    const char *rest = counter + strlen(option);
    return arena_printf(arena, "%.*s%s", (int)(counter - statement), statement,
                        rest + strspn(rest, "0123456789"));
}

static void catalog_add(struct importer *import, struct import_object object) {
    struct import_catalog *catalog = &import->catalog;
    if (object.settings == NULL) object.settings = PLAIN_SETTINGS;
    catalog->objects = array_grow(import->arena, catalog->objects, catalog->object_count,
                                  &catalog->object_capacity, sizeof *catalog->objects);
    catalog->objects[catalog->object_count++] = object;
    catalog->fingerprint = hash_bytes_seeded(
        slice_of_text(without_counter(import->arena, object.statement)), catalog->fingerprint);
}

struct import_table *catalog_table_named(const struct import_catalog *catalog, const char *database,
                                         const char *name) {
    /* The tables are sorted by the bytes of these two names. */
    for (uint32_t low = 0, high = catalog->table_count; low < high;) {
        struct import_table *table = &catalog->tables[(low + high) / 2];
        int order = strcmp(database, table->database);
        if (order == 0) order = strcmp(name, table->name);
        if (order == 0) return table;
        if (order < 0)
            high = (low + high) / 2;
        else
            low = (low + high) / 2 + 1;
    }
    return NULL;
}

/* ---- tables ---- */

static bool is_among(const char *word, const char *list) {
    const size_t size = strlen(word);
    for (const char *at = list; size > 0 && (at = strstr(at, word)) != NULL; at++)
        if ((at == list || at[-1] == ' ') && (at[size] == ' ' || at[size] == '\0')) return true;
    return false;
}

#define INTEGER_TYPES "tinyint smallint mediumint int bigint"

static struct import_column column_of(struct arena *arena, const char *name, const char *type,
                                      const char *charset) {
    const char *quoted = import_name(arena, name);
    struct import_column column = {quoted, quoted, FORM_BYTES};
    if (is_among(type, INTEGER_TYPES " decimal year")) { /* The addition removes ZEROFILL. */
        column = (struct import_column){quoted, arena_printf(arena, "%s + 0", quoted), FORM_NUMBER};
    } else if (is_among(type, "enum set bit")) {
        column.expression = arena_printf(arena, "CAST(%s AS UNSIGNED)", quoted);
        column.form = FORM_NUMBER;
    } else if (is_among(type, "float double")) { /* MySQL prints only six digits of a FLOAT. */
        column = (struct import_column){quoted, arena_printf(arena, "%s + 0e0", quoted), FORM_TEXT};
    } else if (is_among(type, "date time datetime timestamp json") ||
               is_among(charset, "utf8mb4 utf8mb3")) {
        column.form = FORM_TEXT;
    }
    return column;
}

static bool table_read_columns(struct importer *import, struct import_table *table) {
    struct arena *arena = import->arena;
    const char *where =
        arena_printf(arena, "table_schema = %s AND table_name = %s",
                     import_string(arena, table->database), import_string(arena, table->name));
    struct import_rows rows = {.column_count = 3};
    const char *key;
    table->parents.column_count = 2;
    if (!import_query(
            &import->source, &rows,
            "SELECT column_name, data_type, character_set_name FROM information_schema.columns "
            "WHERE %s AND generation_expression = '' ORDER BY ordinal_position",
            where) ||
        !import_value(&import->source, &key,
                      "SELECT column_name FROM information_schema.statistics WHERE %s AND "
                      "index_name = 'PRIMARY' AND seq_in_index = 1",
                      where) ||
        !import_query(
            &import->source, &table->parents,
            "SELECT DISTINCT referenced_table_schema, referenced_table_name FROM "
            "information_schema.key_column_usage WHERE %s AND referenced_table_name IS NOT NULL",
            where))
        return false;
    table->columns = arena_array(arena, struct import_column, rows.count);
    table->column_count = rows.count;
    for (uint32_t i = 0; i < rows.count; i++) {
        const char *name = import_cell(&rows, i, 0), *type = import_cell(&rows, i, 1);
        table->columns[i] = column_of(arena, name, type, import_cell(&rows, i, 2));
        if (strcmp(name, key) == 0 && is_among(type, INTEGER_TYPES))
            table->key = table->columns[i].name;
    }
    return true;
}

static bool read_tables(struct importer *import, const char *database) {
    struct import_catalog *catalog = &import->catalog;
    struct import_rows rows = {.column_count = 4};
    if (!import_query(
            &import->source, &rows,
            "SELECT table_name, engine, table_rows, data_length FROM information_schema.tables "
            "WHERE table_schema = %s AND table_type = 'BASE TABLE' "
            "ORDER BY CAST(table_name AS BINARY)",
            import_string(import->arena, database)))
        return false;
    for (uint32_t i = 0; i < rows.count; i++) {
        struct import_table table = {
            .database = database,
            .name = import_cell(&rows, i, 0),
            .title = import_full_name(import->arena, database, import_cell(&rows, i, 0)),
            .engine = import_cell(&rows, i, 1),
            .estimated_rows = strtoull(import_cell(&rows, i, 2), NULL, 10),
            .estimated_bytes = strtoull(import_cell(&rows, i, 3), NULL, 10)};
        struct import_rows shown = {.column_count = 2};
        if (!import_query(&import->source, &shown, "SHOW CREATE TABLE %s", table.title) ||
            !table_read_columns(import, &table))
            return false;
        catalog->tables = array_grow(import->arena, catalog->tables, catalog->table_count,
                                     &catalog->table_capacity, sizeof *catalog->tables);
        catalog->tables[catalog->table_count++] = table;
        catalog_add(import, (struct import_object){
                                .kind = OBJECT_TABLE,
                                .database = database,
                                .title = table.title,
                                .statement = shown.count > 0 ? import_cell(&shown, 0, 1) : ""});
    }
    return true;
}

/* ---- views and stored programs ---- */

enum { NO_COLUMN = 0, SHOWN_COLUMNS = 6 };
struct program_kind {
    enum object_kind kind;
    const char *list; /* A query of the names. The database's name completes it. */
    const char *order;
    /* The columns of SHOW CREATE. The connection's collation is two after the statement. */
    uint32_t statement_column, mode_column, zone_column;
};
static const struct program_kind program_kinds[] = {
    {OBJECT_FUNCTION,
     "routine_name FROM information_schema.routines WHERE routine_type = 'FUNCTION' AND "
     "routine_schema",
     "1", 2, 1, NO_COLUMN},
    {OBJECT_PROCEDURE,
     "routine_name FROM information_schema.routines WHERE routine_type = 'PROCEDURE' AND "
     "routine_schema",
     "1", 2, 1, NO_COLUMN},
    {OBJECT_VIEW, "table_name FROM information_schema.views WHERE table_schema", "1", 1, NO_COLUMN,
     NO_COLUMN},
    /* Triggers fire in the order of their creation. */
    {OBJECT_TRIGGER, "trigger_name FROM information_schema.triggers WHERE trigger_schema",
     "action_order, 1", 2, 1, NO_COLUMN},
    {OBJECT_EVENT, "event_name FROM information_schema.events WHERE event_schema", "1", 3, 1, 2},
};

/* An event must not run on both servers, because its changes also arrive by replication. */
static void event_disable(struct arena *arena, struct import_object *event) {
    static const char enabled[] = " PRESERVE ENABLE ";
    const char *at = strstr(event->statement, " PRESERVE ");
    event->is_enabled = at != NULL && strncmp(at, enabled, strlen(enabled)) == 0;
    if (event->is_enabled)
        event->statement =
            arena_printf(arena, "%.*s PRESERVE DISABLE %s", (int)(at - event->statement),
                         event->statement, at + strlen(enabled));
}

static bool read_program(struct importer *import, const struct program_kind *kind,
                         const char *database, const char *name) {
    struct arena *arena = import->arena;
    struct import_object object = {
        .kind = kind->kind, .database = database, .title = import_full_name(arena, database, name)};
    struct import_rows shown = {.column_count = SHOWN_COLUMNS};
    if (!import_query(&import->source, &shown, "SHOW CREATE %s %s", object_kind_name(kind->kind),
                      object.title))
        return false;
    if (shown.count == 0 || shown.cells[kind->statement_column][0] == '\0') {
        log_error("the account on MySQL may not read the definition of %s", object.title);
        return false;
    }
    object.statement = shown.cells[kind->statement_column];
    object.settings = arena_printf(
        arena, "sql_mode = %s, time_zone = %s, collation_connection = %s",
        import_string(arena, kind->mode_column == NO_COLUMN ? "" : shown.cells[kind->mode_column]),
        import_string(arena,
                      kind->zone_column == NO_COLUMN ? "+00:00" : shown.cells[kind->zone_column]),
        import_string(arena, shown.cells[kind->statement_column + 2]));
    if (kind->kind == OBJECT_EVENT) event_disable(arena, &object);
    catalog_add(import, object);
    return true;
}

static bool read_database(struct importer *import, const char *database) {
    const char *title = import_name(import->arena, database);
    struct import_rows shown = {.column_count = 2};
    if (!import_query(&import->source, &shown, "SHOW CREATE DATABASE %s", title)) return false;
    catalog_add(import, (struct import_object){.kind = OBJECT_DATABASE,
                                               .title = title,
                                               .statement = shown.count > 0 ? shown.cells[1] : ""});
    if (!read_tables(import, database)) return false;
    for (size_t k = 0; k < ARRAY_COUNT(program_kinds); k++) {
        const struct program_kind *kind = &program_kinds[k];
        struct import_rows names = {.column_count = 1};
        if (!import_query(&import->source, &names, "SELECT %s = %s ORDER BY %s", kind->list,
                          import_string(import->arena, database), kind->order))
            return false;
        for (uint32_t i = 0; i < names.count; i++)
            if (!read_program(import, kind, database, names.cells[i])) return false;
    }
    return true;
}

/* ---- accounts ---- */

/* The target keeps its own root@localhost, through which the tool manages it. */
static bool read_accounts(struct importer *import) {
    struct arena *arena = import->arena;
    struct import_rows accounts = {.column_count = 2};
    if (!import_query(&import->source, &accounts,
                      "SELECT user, host FROM mysql.user WHERE user NOT LIKE 'mysql.%%' AND "
                      "(user, host) <> ('root', 'localhost') ORDER BY user, host"))
        return false;
    for (uint32_t i = 0; i < accounts.count; i++) {
        struct import_object object = {
            .kind = OBJECT_ACCOUNT,
            .title = arena_printf(arena, "%s@%s", import_name(arena, import_cell(&accounts, i, 0)),
                                  import_name(arena, import_cell(&accounts, i, 1)))};
        struct import_rows grants = {.column_count = 1};
        if (!import_value(&import->source, &object.statement, "SHOW CREATE USER %s",
                          object.title) ||
            !import_query(&import->source, &grants, "SHOW GRANTS FOR %s", object.title))
            return false;
        catalog_add(import, object);
        object.kind = OBJECT_GRANT;
        for (uint32_t k = 0; k < grants.count; k++) {
            object.statement = grants.cells[k];
            catalog_add(import, object);
        }
    }
    return true;
}

static bool is_chosen(const struct importer *import, const char *database) {
    for (uint32_t i = 0; i < import->database_count; i++)
        if (strcmp(import->databases[i], database) == 0) return true;
    return import->database_count == 0;
}

bool catalog_read(struct importer *import) {
    struct import_catalog *catalog = &import->catalog;
    struct import_rows all = {.column_count = 1};
    if (!import_query(&import->source, &all,
                      "SELECT schema_name FROM information_schema.schemata WHERE schema_name NOT "
                      "IN (" SYSTEM_DATABASES ") ORDER BY CAST(schema_name AS BINARY)"))
        return false;
    *catalog = (struct import_catalog){.databases = all.cells};
    for (uint32_t i = 0; i < all.count; i++) {
        const char *database = all.cells[i];
        if (!is_chosen(import, database)) continue;
        catalog->databases[catalog->database_count++] = database;
        if (!read_database(import, database)) return false;
    }
    if (catalog->database_count < import->database_count) {
        log_error("MySQL has only %u of the %u databases in the address", catalog->database_count,
                  import->database_count);
        return false;
    }
    return !import->has_accounts || read_accounts(import);
}
