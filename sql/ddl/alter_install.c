/* alter_install.c: installs the new definition of an ALTER TABLE, with a function for each method.
 *
 * Each function sends the change to the controller and does the work that the controller hands
 * back, such as copying or validating rows. alter_method.c chooses between them.
 */
#include "cluster/database_quota.h"
#include "cluster/dictionary.h"
#include "cluster/dictionary/backfill.h"
#include "cluster/statistics.h"
#include "cluster/table.h"
#include "sql/ddl/alter.h"
#include "sql/ddl/alter_replay.h"
#include "sql/ddl/database_quota.h"
#include "sql/dml/dml.h"

/* A blocking copy of this many rows delays writers no longer than the cut-over of an online one. */
#define SMALL_ROWS_MAX 2000

static struct ddl_change change_of(const struct ddl_alter *alter, enum ddl_kind kind,
                                   const struct table_definition *definition) {
    struct ddl_change change = {.kind = kind,
                                .based_on = alter->based_on,
                                .database = arena_copy(alter->table.arena, definition->database),
                                .name = arena_copy(alter->table.arena, definition->name),
                                .definition = definition};
    change.alter_details = alter_details_encode(alter, &change);
    return change;
}

/* Adds the statement's RENAME TO to the change, which then commits both at once. */
static void take_rename(struct ddl_alter *alter, struct ddl_change *change) {
    change->renames = alter->rename.renames;
    change->moved = alter->rename.moved;
    change->rename_count = alter->rename.rename_count;
    alter->rename_to = NULL;
}

/* Sends the change to the controller under a table lock, together with the statement's RENAME TO.
 */
static enum status alter_change(struct ddl_alter *alter, struct ddl_change *change) {
    enum ddl_lock_kind kind = DDL_LOCK_ONLINE;
    /* A copy takes no second lock, so the first one must keep readers of the old name away. */
    if (change->kind != DDL_ALTER_TABLE)
        kind = alter->rename.rename_count > 0 ? DDL_LOCK_WHOLE : DDL_LOCK_FIRST_STEP;
    take_rename(alter, change);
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

/* Returns whether the statement does more than add indexes and constraints. Its commit must then
 * wait for the transactions that use the table (JOB-ALTER-3). */
static bool changes_more(const struct ddl_alter *alter, const struct table_definition *pending) {
    struct table_definition rest = table_without_pending(pending, alter->table.arena);
    struct index_definition *kept =
        arena_array(alter->table.arena, struct index_definition, pending->index_count);
    rest.index_count = 0;
    for (uint32_t i = 0; i < pending->index_count; i++)
        if (i == 0 || pending->indexes[i].id != 0) kept[rest.index_count++] = pending->indexes[i];
    /* If the primary key is on a hidden row id, ddl_table_finish has made it anew without an index
     * id. The old id is restored, so that this does not count as a change. */
    kept[0].id = alter->old->indexes[0].id;
    rest.indexes = kept;
    return alter->rename.rename_count > 0 || !alter_is_same(alter, &rest);
}

/* Does the statement's part of a step before the commit. It validates the new constraints if the
 * step has them. If the commit comes next, it checks the quota and locks the table. */
static enum status prepare_step(struct ddl_alter *alter, const struct ddl_change *change,
                                uint64_t violation_count, uint64_t entry_bytes) {
    struct session *session = alter->table.session;
    const struct table *table = schema_table_by_id(session->schema, alter->old->id);
    if (table == NULL) return STATUS_ABORTED;
    bool is_last = table_has_pending_constraints(table->definition) ||
                   (!table_has_constraint(change->definition, CONSTRAINT_UNVALIDATED) &&
                    !table_has_constraint(change->definition, CONSTRAINT_UNUSED));
    enum status status = STATUS_OK;
    if (table_has_constraint(table->definition, CONSTRAINT_UNVALIDATED))
        status = ddl_validation_run(session, table, change->name,
                                    &session->frame->answer->affected_rows);
    if (status != STATUS_OK || !is_last || !change->confirms) return status;
    table = schema_table_by_id(session->schema, alter->old->id);
    if (entry_bytes > 0 && table != NULL)
        status = database_quota_check_size(session_cluster(session), session->waiter, table);
    return status == STATUS_OK ? alter_confirm(alter, change, violation_count) : status;
}

/* Returns whether the new stored tables of `wanted` begin with a bulk load (V15). Only commits are
 * checked against the size limits of STORAGE MEMORY and of replicated tables. */
static bool wants_load(const struct ddl_alter *alter, const struct table_definition *wanted) {
    struct session *session = alter->table.session;
    const struct table *old = schema_table_by_id(session->schema, alter->old->id);
    return alter->may_load && old != NULL &&
           (wanted->options & (TABLE_STORAGE_MEMORY | TABLE_REPLICATED)) == 0 &&
           backfill_wants_load(session_cluster(session), session->waiter, old);
}

static bool adds_index_table(const struct table_definition *pending) {
    for (uint32_t i = 1; i < pending->index_count; i++)
        if (pending->indexes[i].id == 0 && index_has_table(&pending->indexes[i])) return true;
    return false;
}

enum status alter_in_place(struct ddl_alter *alter, const struct table_definition *pending) {
    struct session *session = alter->table.session;
    struct ddl_copying step;
    struct ddl_duplicate duplicate = {.arena = alter->table.arena};
    struct ddl_change change = change_of(alter, DDL_ALTER_TABLE, pending);
    change.copying = &step;
    change.duplicate_out = &duplicate;
    uint64_t violation_count = 0, entry_bytes;
    enum status status = ddl_quota_check_indexes(session, &change, &entry_bytes);
    /* The estimate may be too low, so the commit must wait for a measurement. */
    change.confirms =
        entry_bytes > 0 || alter_may_be_violated(pending) || changes_more(alter, pending);
    if (status == STATUS_OK && alter_may_be_violated(pending))
        status = alter_count_violations(alter, &violation_count);
    if (status != STATUS_OK) return diagnostics_status(alter->table.diagnostics, status);
    if (adds_index_table(pending) && wants_load(alter, pending))
        change.confirms = DDL_CONFIRMS_LOAD;
    status = alter_change(alter, &change);
    if (status == STATUS_ABORTED && change.confirms == DDL_CONFIRMS_LOAD &&
        alter->table.diagnostics->error.number == 0) {
        alter->may_load = false;
        return STATUS_OLD_SCHEMA;
    }
    while (status == STATUS_BUSY) {
        enum status outcome = prepare_step(alter, &change, violation_count, entry_bytes);
        /* A failure that is not due to the rows does not wait for the rollback. */
        bool has_given_up = outcome != STATUS_OK && outcome != STATUS_INVALID;
        status = dictionary_copied(session, &step, has_given_up ? STATUS_CANCELLED : outcome);
        if (outcome != STATUS_OK) return ddl_refused(session, outcome);
    }
    if (status == STATUS_DUPLICATE && duplicate.index_name.size > 0)
        return dml_duplicate_key_error(alter->table.diagnostics, duplicate.key, change.name,
                                       duplicate.index_name);
    return status == STATUS_UNSUPPORTED ? status : alter_refused(session, &change, status);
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

static bool rebuild_may_load(const struct ddl_alter *alter, const struct table_definition *wanted) {
    /* The writers of the new key's parent would change the table during its load (MIRROR-5). */
    if (alter->adds_foreign_key) return false;
    /* A row id that is derived from a primary key can be used again, in any partition. The new
     * image would not collide with the stale one there, so one key would have two images. */
    return wanted->partitioning == NULL || table_row_id_column(wanted) < 0 ||
           table_row_id_column(alter->old) >= 0;
}

/* Rebuilds the table while others write to it. The controller answers BUSY once the new table
 * may be filled. Returns UNSUPPORTED, without an error, if a row needs a blocking copy. */
static enum status alter_by_online_rebuild(struct ddl_alter *alter,
                                           const struct table_definition *definition) {
    struct session *session = alter->table.session;
    const struct table_definition request = alter_rebuild_request(alter, definition);
    struct ddl_copying copying;
    struct ddl_change change = change_of(alter, DDL_REBUILD_TABLE, &request);
    change.copying = &copying;
    take_rename(alter, &change);
    if (rebuild_may_load(alter, definition) && wants_load(alter, definition))
        change.confirms = DDL_CONFIRMS_LOAD;
    enum status status = ddl_change_locked(session, DDL_LOCK_ONLINE, change.name, &change);
    if (status != STATUS_BUSY) return alter_refused(session, &change, status);
    status = alter_rebuild_rows(alter, &change, &session->frame->answer->affected_rows);
    alter->may_load = false;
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
        cluster_statistics_recount(cluster, session->waiter, old) != STATUS_OK)
        return false;
    const struct table_statistics *statistics = cluster_statistics(cluster, old);
    return statistics != NULL && statistics->rows <= SMALL_ROWS_MAX;
}

enum status alter_by_rebuild(struct ddl_alter *alter, const struct alter_clauses *clauses,
                             struct table_definition *definition) {
    struct session *session = alter->table.session;
    const struct table *old = schema_table_by_id(session->schema, alter->old->id);
    if (old == NULL) return STATUS_OLD_SCHEMA;
    if (!alter->is_replayed) ddl_run_length_choose(session, definition);
    struct column_definition *columns = (struct column_definition *)(uintptr_t)definition->columns;
    ddl_virtuals_mark_recorded(columns, definition->column_count);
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
        alter->based_on = 0;
        obstacle = "Generating AUTO_INCREMENT values or row ids for existing rows requires a lock";
    }
    if (!clauses->is_lock_none) return alter_by_copy(alter, definition);
    return diagnostics_error(session->frame->diagnostics, ER_ALTER_OPERATION_NOT_SUPPORTED_REASON,
                             "LOCK=NONE", obstacle, "LOCK=SHARED");
}

/* Alters a temporary table. This is always a copy, because no other session has to wait for it. */
enum status alter_temporary(struct ddl_alter *alter, struct table_definition *definition) {
    struct session *session = alter->table.session;
    struct slice database = alter->old->database, name = alter->old->name;
    definition->name = SLICE_LITERAL("#copy "); /* No client's table name ends with a space. */
    ddl_virtuals_mark_recorded((struct column_definition *)(uintptr_t)definition->columns,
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
