/* catalog/temporary.c: which tables has this session for itself?
 *
 * Their names are looked up before all others, so a temporary table hides a table or view of its
 * name; the rows are cluster/'s (cluster/temp_table/temp_table.h).
 *
 *   (TEMPORARY-1) Views mean what they meant to who made them: never a temporary table.
 *   (TEMPORARY-2) A plan that reads one is kept under a key with the session's number and that of
 *       its last change of these tables, so nobody finds it for another table of that name.
 */
#include "sql/catalog/catalog.h"

const struct table *temporary_find(const struct session *session, struct slice database,
                                   struct slice name) {
    return session->locals == NULL ? NULL : local_table_find(session->locals, database, name);
}

const struct table *catalog_find(const struct session *session, struct slice database,
                                 struct slice name) {
    const struct table *own = temporary_find(session, database, name);
    return own != NULL ? own : schema_table(session->schema, database, name);
}

enum status temporary_create(struct session *session, const struct table_definition *definition,
                             const struct table **table_out) {
    if (session->locals == NULL)
        session->locals =
            locals_open(session_cluster(session), &session->memory.temporary_meter.source);
    session->locals_version++;
    *table_out = local_table_create(session->locals, definition);
    if (*table_out != NULL) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_RECORD_FILE_FULL,
                             arena_text(session->frame->arena, definition->name));
}

void temporary_drop(struct session *session, const struct table *table) {
    session->locals_version++;
    local_table_drop(session->locals, table);
}

void temporary_rename(struct session *session, const struct table *table, struct slice database,
                      struct slice name) {
    session->locals_version++;
    local_table_rename(session->locals, table, database, name);
}

void temporary_close_all(struct session *session) {
    if (session->locals != NULL) locals_close(session->locals);
    session->locals = NULL;
    session->locals_version++;
}

bool temporary_hides(const struct session *session, const struct bound_statement *bound) {
    for (uint32_t i = 0; session->locals != NULL && i < bound->access_count; i++) {
        const struct bound_access *access = &bound->accesses[i];
        bool is_named = access->security == NULL; /* TEMPORARY-1 */
        if (is_named && temporary_find(session, access->schema, access->table) != NULL) return true;
    }
    return false;
}
