/* progress.c: the table in Tessera in which an import records how far it has got.
 *
 *     kind                        db  name  meaning
 *     stage, source, fingerprint            `value` has that field of struct import_progress
 *     database                    D         the import has created D, and may drop it
 *     table                       D   T     D.T is copied
 *     omitted                     K   N     `value` names an object of kind K that is left out
 *
 * The table is kept out of the binlog, because a replica of the cluster has no use for it.
 */
#include <stdlib.h>

#include "base/grow.h"
#include "io/log.h"
#include "tool/import/import.h"

#define PROGRESS_TABLE IMPORT_DATABASE ".progress"

static bool run_unlogged(struct query_link *link, const char *statement) {
    return query_execute(link, "SET sql_log_bin = 0") && query_execute(link, "%s", statement) &&
           query_execute(link, "SET sql_log_bin = 1");
}

static bool progress_put(struct query_link *link, const char *kind, const char *database,
                         const char *name, const char *value) {
    struct arena *arena = link->arena;
    return run_unlogged(
        link, arena_printf(arena, "REPLACE INTO " PROGRESS_TABLE " VALUES ('%s', %s, %s, %s)", kind,
                           query_string(arena, database), query_string(arena, name),
                           query_string(arena, value)));
}

static bool progress_get(struct importer *import, const char *kind, const char **value_out) {
    return query_value(&import->target, value_out,
                       "SELECT value FROM " PROGRESS_TABLE " WHERE kind = '%s'", kind);
}

void progress_omit(struct importer *import, struct import_object object) {
    import->omitted = array_grow(import->arena, import->omitted, import->omitted_count,
                                 &import->omitted_capacity, sizeof object);
    import->omitted[import->omitted_count++] = object;
}

bool progress_omits(const struct importer *import, enum object_kind kind, const char *title) {
    for (uint32_t i = 0; i < import->omitted_count; i++)
        if (import->omitted[i].kind == kind && strcmp(import->omitted[i].title, title) == 0)
            return true;
    return false;
}

static bool omitted_read(struct importer *import) {
    struct query_result rows = {.column_count = 2};
    if (!query_fetch(&import->target, &rows,
                     "SELECT db, value FROM " PROGRESS_TABLE
                     " WHERE kind = 'omitted' ORDER BY name + 0"))
        return false;
    for (uint32_t i = 0; i < rows.count; i++)
        for (enum object_kind kind = 0; kind < OBJECT_KIND_COUNT; kind++)
            if (strcmp(object_kind_name(kind), query_cell(&rows, i, 0)) == 0)
                progress_omit(import,
                              (struct import_object){.kind = kind,
                                                     .title = query_cell(&rows, i, 1),
                                                     .obstacle = "an earlier run has left it out"});
    return true;
}

bool progress_open(struct importer *import, struct import_progress *progress_out) {
    const char *is_locked, *exists, *stage, *fingerprint;
    *progress_out = (struct import_progress){.stage = STAGE_NOT_BEGUN};
    if (!query_value(&import->target, &is_locked, "SELECT GET_LOCK('" IMPORT_DATABASE "', 5)"))
        return false;
    if (strcmp(is_locked, "1") != 0) {
        log_error("another `tessera import` is running on this cluster");
        return false;
    }
    if (!query_value(
            &import->target, &exists,
            "SELECT 1 FROM information_schema.tables WHERE table_schema = '" IMPORT_DATABASE
            "' AND table_name = 'progress'"))
        return false;
    if (exists[0] == '\0') return true;
    if (!progress_get(import, "stage", &stage) ||
        !progress_get(import, "fingerprint", &fingerprint) ||
        !progress_get(import, "source", &progress_out->source))
        return false;
    progress_out->stage =
        (enum import_stage)MIN(strtoul(stage, NULL, 10), (unsigned long)STAGE_FOLLOWING);
    progress_out->fingerprint = strtoull(fingerprint, NULL, 10);
    return omitted_read(import);
}

bool progress_set_stage(struct importer *import, enum import_stage stage) {
    for (uint32_t i = 0; i < import->omitted_count; i++)
        if (!progress_put(&import->target, "omitted", object_kind_name(import->omitted[i].kind),
                          arena_printf(import->arena, "%u", i), import->omitted[i].title))
            return false;
    return progress_put(&import->target, "stage", "", "",
                        arena_printf(import->arena, "%d", (int)stage));
}

bool progress_begin(struct importer *import, const char *source) {
    struct query_link *link = &import->target;
    const struct import_catalog *catalog = &import->catalog;
    import->omitted_count = 0;
    if (!progress_remove(import) || !run_unlogged(link, "CREATE DATABASE " IMPORT_DATABASE) ||
        !run_unlogged(link, "CREATE TABLE " PROGRESS_TABLE
                            " (kind VARCHAR(16), db VARCHAR(64), name VARCHAR(64), "
                            "value TEXT, PRIMARY KEY (kind, db, name)) COLLATE utf8mb4_bin"))
        return false;
    for (uint32_t i = 0; i < catalog->listing.database_count; i++)
        if (!progress_put(link, "database", catalog->listing.databases[i], "", "")) return false;
    return progress_put(link, "source", "", "", source) &&
           progress_put(
               link, "fingerprint", "", "",
               arena_printf(import->arena, "%llu", (unsigned long long)catalog->fingerprint)) &&
           progress_set_stage(import, STAGE_DEFINING);
}

bool progress_add_table(struct query_link *link, const struct import_table *table) {
    return progress_put(link, "table", table->listed->database, table->listed->name, "");
}

static bool has_uncopied_parent(const struct import_catalog *catalog,
                                const struct import_table *table) {
    for (uint32_t i = 0; i < table->parents.count; i++) {
        const struct import_table *parent = catalog_table_named(
            catalog, query_cell(&table->parents, i, 0), query_cell(&table->parents, i, 1));
        if (parent != NULL && !parent->is_copied) return true;
    }
    return false;
}

/* Replication can keep a table up to date only together with the tables that it references, because
 * MySQL does not log the rows that a cascade changes. The others are copied again. */
static bool progress_forget_children(struct importer *import) {
    const struct import_catalog *catalog = &import->catalog;
    for (bool has_changed = true; has_changed;) {
        has_changed = false;
        for (uint32_t i = 0; i < catalog->listing.table_count; i++) {
            struct import_table *table = &catalog->tables[i];
            if (!table->is_copied || !has_uncopied_parent(catalog, table)) continue;
            table->is_copied = false;
            has_changed = true;
            if (!run_unlogged(&import->target,
                              arena_printf(import->arena,
                                           "DELETE FROM " PROGRESS_TABLE
                                           " WHERE kind = 'table' AND db = %s AND name = %s",
                                           query_string(import->arena, table->listed->database),
                                           query_string(import->arena, table->listed->name))))
                return false;
        }
    }
    return true;
}

bool progress_mark_tables(struct importer *import) {
    struct query_result rows = {.column_count = 2};
    if (!query_fetch(&import->target, &rows,
                     "SELECT db, name FROM " PROGRESS_TABLE " WHERE kind = 'table'"))
        return false;
    for (uint32_t i = 0; i < rows.count; i++) {
        struct import_table *table =
            catalog_table_named(&import->catalog, query_cell(&rows, i, 0), query_cell(&rows, i, 1));
        if (table != NULL) table->is_copied = true;
    }
    return progress_forget_children(import);
}

bool progress_drop_databases(struct importer *import) {
    struct query_result rows = {.column_count = 1};
    if (!query_fetch(&import->target, &rows,
                     "SELECT db FROM " PROGRESS_TABLE " WHERE kind = 'database'"))
        return false;
    for (uint32_t i = 0; i < rows.count; i++)
        if (!query_execute(&import->target, "DROP DATABASE IF EXISTS %s",
                           query_name(import->arena, rows.cells[i])))
            return false;
    return true;
}

bool progress_remove(struct importer *import) {
    return run_unlogged(&import->target, "DROP DATABASE IF EXISTS " IMPORT_DATABASE);
}
