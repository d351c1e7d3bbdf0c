/* alter_install.c: installs the new definition of an ALTER TABLE, with a function for each method.
 *
 * Each function sends the change to the controller and does the work that the controller hands
 * back, such as copying or validating rows. alter_method.c chooses between them.
 */
#include "sql/ddl/alter.h"

static struct ddl_change change_of(const struct ddl_alter *alter, enum ddl_kind kind,
                                   const struct table_definition *definition) {
    return (struct ddl_change){.kind = kind,
                               .database = arena_copy(alter->table.arena, definition->database),
                               .name = arena_copy(alter->table.arena, definition->name),
                               .definition = definition};
}

/* Sends the change to the controller under a table lock. With RENAME TO the statement makes two
 * changes, so it keeps the lock until both are done. */
static enum status alter_change(struct ddl_alter *alter, struct ddl_change *change) {
    enum ddl_lock_kind kind =
        change->kind == DDL_ALTER_TABLE ? DDL_LOCK_ONLINE : DDL_LOCK_FIRST_STEP;
    if (alter->rename_to != NULL) kind = DDL_LOCK_WHOLE;
    return ddl_change_locked(alter->table.session, kind, change->name, change);
}

/* Translates the controller's answer into the client's error. OK and OLD_SCHEMA are passed on. */
static enum status alter_refused(struct session *session, const struct ddl_change *change,
                                 enum status status) {
    if (status == STATUS_OK || status == STATUS_OLD_SCHEMA) return status;
    if (status == STATUS_NOT_FOUND)
        return diagnostics_error(session->frame->diagnostics, ER_NO_SUCH_TABLE,
                                 arena_text(session->frame->arena, change->database),
                                 arena_text(session->frame->arena, change->name));
    return ddl_refused(session, status);
}

enum status alter_in_place(struct ddl_alter *alter, const struct table_definition *pending) {
    struct ddl_change change = change_of(alter, DDL_ALTER_TABLE, pending);
    enum status status = alter_change(alter, &change);
    if (status == STATUS_UNSUPPORTED || status == STATUS_DUPLICATE) return status;
    return alter_refused(alter->table.session, &change, status);
}

/* Rebuilds the table. The controller answers BUSY once it has frozen the old table and created the
 * new one. We then copy the rows and report the result, and the controller switches the tables or
 * rolls back. */
enum status alter_by_copy(struct ddl_alter *alter, struct table_definition *definition) {
    struct session *session = alter->table.session;
    struct ddl_copying copying;
    struct column_definition *columns = (struct column_definition *)(uintptr_t)definition->columns;
    ddl_virtuals_store(columns, definition->column_count);
    for (uint32_t i = 0; i < definition->column_count; i++) columns[i].absent_value = value_null();
    struct ddl_change change = change_of(alter, DDL_REBUILD_TABLE, definition);
    change.copying = &copying;
    enum status status = alter_change(alter, &change);
    if (status != STATUS_BUSY) return alter_refused(session, &change, status);
    const struct table *old = schema_table_by_id(session->schema, alter->old->id);
    const struct table *copy = schema_table_by_id(session->schema, copying.copy_id);
    status = ddl_copy_rows(alter, old, copy, &session->frame->answer->affected_rows);
    enum status switched = dictionary_copied(session, &copying, status);
    return status != STATUS_OK ? status : alter_refused(session, &change, switched);
}

/* Adds constraints online and checks the existing rows against them. The controller answers
 * DUPLICATE whenever it is told to give the constraints up, for whatever reason. If the validation
 * itself has not failed, the reason is that the statement was killed. */
enum status alter_with_validation(struct ddl_alter *alter, const struct table_definition *pending) {
    struct session *session = alter->table.session;
    struct ddl_copying validating;
    struct ddl_change change = change_of(alter, DDL_ALTER_TABLE, pending);
    change.copying = &validating;
    enum status status = alter_change(alter, &change);
    if (status == STATUS_DUPLICATE) status = STATUS_CANCELLED;
    if (status != STATUS_BUSY) return alter_refused(session, &change, status);
    status = ddl_validation_run(session, schema_table_by_id(session->schema, validating.copy_id),
                                &session->frame->answer->affected_rows);
    enum status ended = dictionary_copied(session, &validating, status);
    if (ended == STATUS_DUPLICATE) ended = STATUS_CANCELLED;
    return status != STATUS_OK ? status : alter_refused(session, &change, ended);
}

/* Alters a temporary table. This is always a copy, because no other session has to wait for it. */
enum status alter_temporary(struct ddl_alter *alter, struct table_definition *definition) {
    struct session *session = alter->table.session;
    struct slice database = alter->old->database, name = alter->old->name;
    definition->name = SLICE_LITERAL("#copy "); /* No client's table name ends with a space. */
    ddl_virtuals_store((struct column_definition *)(uintptr_t)definition->columns,
                       definition->column_count);
    const struct table *old = temporary_find(session, database, name);
    const struct table *copy;
    enum status status = temporary_create(session, definition, &copy);
    if (status != STATUS_OK) return status;
    status = ddl_copy_rows(alter, old, copy, &session->frame->answer->affected_rows);
    if (status != STATUS_OK) {
        temporary_drop(session, copy);
        return status;
    }
    temporary_drop(session, old);
    temporary_rename(session, copy, database, name);
    return STATUS_OK;
}
