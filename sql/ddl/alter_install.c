/* alter_install.c: installs the new definition of an ALTER TABLE, with a function for each method.
 *
 * Each function sends the change to the controller and does the work that the controller hands
 * back, such as copying or validating rows. alter_method.c chooses between them.
 */
#include "sql/ddl/alter.h"

/* A blocking copy of this many rows delays writers no longer than the cut-over of an online one. */
#define SMALL_ROWS_MAX 2000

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
static enum status alter_by_copy(struct ddl_alter *alter,
                                 const struct table_definition *definition) {
    struct session *session = alter->table.session;
    struct ddl_copying copying;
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

/* Rebuilds the table while others write to it. The controller answers BUSY once all writers
 * maintain the new table. Returns UNSUPPORTED, without an error, if a row needs a blocking copy. */
static enum status alter_by_online_rebuild(struct ddl_alter *alter,
                                           const struct table_definition *definition) {
    struct session *session = alter->table.session;
    const struct table_definition request = alter_rebuild_request(alter, definition);
    struct ddl_copying copying;
    struct ddl_change change = change_of(alter, DDL_REBUILD_TABLE, &request);
    change.copying = &copying;
    enum status status = ddl_change_locked(session, DDL_LOCK_ONLINE, change.name, &change);
    if (status != STATUS_BUSY) return alter_refused(session, &change, status);
    status = alter_rebuild_rows(alter, copying.copy_id, &session->frame->answer->affected_rows);
    enum status switched = dictionary_copied(session, &copying, status);
    if (status != STATUS_OK && switched != STATUS_UNKNOWN_OUTCOME) return status;
    return alter_refused(session, &change, switched);
}

/* Returns whether only the statement's own abandoned rebuild has changed the table. `child_count`
 * is the number of foreign keys that referenced the table before. */
static bool is_unchanged(const struct ddl_alter *alter, uint32_t child_count) {
    const struct table *table = schema_table_by_id(alter->table.session->schema, alter->old->id);
    if (table == NULL || table->child_key_count != child_count) return false;
    struct table_definition now = *table->definition;
    now.schema_version = alter->old->schema_version;
    return alter_is_same(alter, &now);
}

/* Returns whether the table is so small that a blocking copy is the better way to drop a long
 * primary key. Only that copy keeps the order of the rows, as InnoDB does. */
static bool is_copied_for_order(const struct ddl_alter *alter, const struct table *old,
                                const struct table_definition *definition) {
    struct session *session = alter->table.session;
    struct cluster *cluster = session_cluster(session);
    if (alter_rebuild_keeps_order(alter, definition) ||
        cluster_statistics_refresh(cluster, session->waiter, old) != STATUS_OK)
        return false;
    const struct table_statistics *statistics = cluster_statistics(cluster, old);
    return statistics != NULL && statistics->rows <= SMALL_ROWS_MAX;
}

enum status alter_by_rebuild(struct ddl_alter *alter, const struct alter_clauses *clauses,
                             struct table_definition *definition) {
    struct session *session = alter->table.session;
    const struct table *old = schema_table_by_id(session->schema, alter->old->id);
    if (old == NULL) return STATUS_OLD_SCHEMA;
    struct column_definition *columns = (struct column_definition *)(uintptr_t)definition->columns;
    ddl_virtuals_store(columns, definition->column_count);
    for (uint32_t i = 0; i < definition->column_count; i++) columns[i].absent_value = value_null();
    if (clauses->algorithm_kind == ALTER_COPY || clauses->blocks_writers ||
        (!clauses->is_lock_none && is_copied_for_order(alter, old, definition)))
        return alter_by_copy(alter, definition);
    const char *obstacle = alter_rebuild_obstacle(alter, definition);
    if (obstacle == NULL) {
        const uint32_t child_count = old->child_key_count;
        enum status status = alter_by_online_rebuild(alter, definition);
        if (status != STATUS_UNSUPPORTED || session->frame->diagnostics->error.number != 0)
            return status;
        if (!is_unchanged(alter, child_count)) return STATUS_OLD_SCHEMA;
        obstacle = "Generating AUTO_INCREMENT values or row ids for existing rows requires a lock";
    }
    if (!clauses->is_lock_none) return alter_by_copy(alter, definition);
    return diagnostics_error(session->frame->diagnostics, ER_ALTER_OPERATION_NOT_SUPPORTED_REASON,
                             "LOCK=NONE", obstacle, "LOCK=SHARED");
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
                                alter->old->name, &session->frame->answer->affected_rows);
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
