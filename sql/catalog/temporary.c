/* temporary.c: the names of a session's temporary tables.
 *
 * Temporary tables are looked up first, so they hide a table or view of the same name.
 * cluster/temp_table/temp_table.h stores their rows.
 *
 *   (TEMPORARY-1) A name inside a view never means a temporary table, so a view has the same
 *       meaning in every session.
 *   (TEMPORARY-2) The cache key of a plan that uses a temporary table includes the session's id and
 *       the version of its temporary tables. The plan is therefore never found for another table of
 *       that name.
 */
#include "cluster/dictionary.h"
#include "cluster/temp_tables.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/unfinished.h"

const struct table *temporary_find(const struct session *session, struct slice database,
                                   struct slice name) {
    return session->temp_tables == NULL ? NULL
                                        : temp_table_find(session->temp_tables, database, name);
}

const struct table *catalog_find(const struct session *session, struct slice database,
                                 struct slice name) {
    const struct table *own = temporary_find(session, database, name);
    return own != NULL ? own : unfinished_find_visible(session, database, name);
}

enum status temporary_create(struct session *session, const struct table_definition *definition,
                             const struct table **table_out) {
    if (session->temp_tables == NULL)
        session->temp_tables =
            temp_tables_open(session_cluster(session), &session->memory.temporary_meter.source,
                             session->memory.spill_files);
    session->temp_tables_version++;
    *table_out = temp_table_create(session->temp_tables, definition, memory_keep_bytes(session));
    if (*table_out != NULL) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_RECORD_FILE_FULL,
                             arena_text(session->frame->arena, definition->name));
}

void temporary_drop(struct session *session, const struct table *table) {
    session->temp_tables_version++;
    temp_table_drop(session->temp_tables, table);
}

void temporary_rename(struct session *session, const struct table *table, struct slice database,
                      struct slice name) {
    session->temp_tables_version++;
    temp_table_rename(session->temp_tables, table, database, name);
}

void temporary_close_all(struct session *session) {
    if (session->temp_tables != NULL) temp_tables_close(session->temp_tables);
    session->temp_tables = NULL;
    session->temp_tables_version++;
}

bool temporary_hides(const struct session *session, const struct bound_statement *bound) {
    for (uint32_t i = 0; session->temp_tables != NULL && i < bound->access_count; i++) {
        const struct bound_access *access = &bound->accesses[i];
        /* A temporary table does not hide a table inside a view (TEMPORARY-1). */
        bool is_named = access->security == NULL;
        if (is_named && temporary_find(session, access->schema, access->table) != NULL) return true;
    }
    return false;
}
