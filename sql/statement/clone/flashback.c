/* flashback.c: FLASHBACK TABLE and FLASHBACK DATABASE (H5).
 *
 * The statement is a clone of the restore point just before the drop, which keeps all references.
 * If it can, it revives the dropped tables themselves in one change of the dictionary. It copies
 * their rows instead if the binlog is on, if a quota must count them, if that change is too large,
 * or if one of the tables has been revived already.
 *
 *   (FLASHBACK-1) A revival locks the parents outside it. So no open transaction has deleted
 *       a parent row without knowing the child (JOB-3).
 *   (FLASHBACK-2) Such a parent may have lost rows since the drop. The table returns all the
 *       same, and the statement then checks it and warns. Other sessions need not wait for that.
 */
#include "sql/statement/clone/clone.h"

#include "cluster/binlog/client.h"
#include "cluster/database_quota.h"
#include "cluster/dictionary.h"
#include "cluster/past/dropped.h"
#include "cluster/table.h"
#include "sql/common/error_reason.h"
#include "sql/ddl/ddl.h"
#include "sql/ddl/install.h"
#include "sql/query/past.h"
#include "sql/query/table_lock.h"
#include "sql/statement/backup.h"
#include "sql/statement/clone/private.h"

#define ATTEMPTS_MAX 100

static enum status point_open(const struct clone *clone, struct past **past_out) {
    struct session *session = clone->session;
    const struct ast_name *name = &clone->source;
    const struct past_dropped wanted = {name->schema, name->object, SLICE_LITERAL(STAGING_PREFIX),
                                        clone->arena};
    const enum status status =
        past_open_dropped(session_cluster(session), session->waiter, &wanted, past_out);
    if (status != STATUS_NOT_FOUND)
        return status == STATUS_OK ? status : past_refuse(session, status);
    const char *database = session_text(session, name->schema);
    if (clone_is_of_database(clone))
        return diagnostics_error_text(session->frame->diagnostics, ER_BAD_DB_ERROR,
                                      "The history has no dropped database '%s'", database);
    return diagnostics_error_text(session->frame->diagnostics, ER_BAD_TABLE_ERROR,
                                  "The history has no dropped or truncated table '%s.%s'", database,
                                  session_text(session, name->object));
}

static uint32_t drop_version(const struct clone *clone) {
    return schema_version(past_schema(clone->past)) + 1;
}

/* ---- replacing the table that a TRUNCATE has created ---- */

/* Returns the table with the target's name if the TRUNCATE has created it as it is, or NULL. */
static const struct table *successor_find(const struct clone *clone) {
    const struct ast_name *name = &clone->target;
    const struct table *table = schema_table(clone->session->schema, name->schema, name->object);
    if (table == NULL || !slice_equal(name->schema, clone->source.schema) ||
        !slice_equal(name->object, clone->source.object))
        return NULL;
    return table->definition->creation_version == drop_version(clone) &&
                   table->definition->schema_version <= drop_version(clone)
               ? table
               : NULL;
}

static enum status row_refuse(void *context, struct slice row) {
    (void)context, (void)row;
    return STATUS_DUPLICATE;
}

/* The caller has locked the table, so it stays empty. */
static enum status successor_check(const struct clone *clone) {
    const struct table *table = successor_find(clone);
    if (table == NULL) return STATUS_OLD_SCHEMA;
    const enum status status =
        backup_visit_table(clone->session, table, &(struct backup_visitor){row_refuse, NULL});
    return status == STATUS_DUPLICATE ? clone_check_target(clone, NULL) : status;
}

/* ---- reviving ---- */

static enum status parts_list(const struct clone *clone, struct dictionary_list *list) {
    const struct slice database = clone->target.schema;
    enum status status = STATUS_OK;
    if (clone_is_of_database(clone))
        dictionary_list_add(list, &(struct pack_change){DDL_CREATE_DATABASE, 0, database,
                                                        SLICE_EMPTY, clone->options});
    if (clone->replaces) {
        dictionary_list_add(list, &(struct pack_change){DDL_REQUIRE_TABLE, list->version, database,
                                                        clone->target.object, SLICE_EMPTY});
        dictionary_list_add(list, &(struct pack_change){DDL_DROP_TABLE, list->version, database,
                                                        clone->target.object, SLICE_EMPTY});
    }
    for (uint32_t i = 0; i < clone->count && status == STATUS_OK; i++) {
        const struct backup_item *item = &clone->items[i].item;
        const struct install_target target = {
            .database = database,
            .table = clone->items[i].table,
            .events = clone_disables_events(clone) ? INSTALL_EVENTS_DISABLED : INSTALL_EVENTS_KEPT};
        struct pack_change part = {DDL_ADD_OBJECT, 0, item->database, item->key, item->bytes};
        if (item_is_table(item))
            part = (struct pack_change){DDL_REVIVE_TABLE, drop_version(clone), database,
                                        target.table, item->bytes};
        else
            status = install_object(clone->session, &target, &part);
        dictionary_list_add(list, &part);
    }
    return status;
}

/* A revival writes no row, so no quota would stop a tenant that brings back table after table. */
static enum status room_check(const struct clone *clone) {
    struct session *session = clone->session;
    struct database_use use;
    const enum status status = database_quota_measure(session_cluster(session), session->waiter,
                                                      clone->target.schema, &use);
    if (status == STATUS_CANCELLED) return diagnostics_status(session->frame->diagnostics, status);
    if (status == STATUS_NOT_FOUND || use.quota.stored_bytes_max == 0 ||
        use.stored_bytes <= use.quota.stored_bytes_max)
        return STATUS_OK;
    return diagnostics_error_text(
        session->frame->diagnostics, ER_RECORD_FILE_FULL,
        "The database '%s' is above its MAX_STORED_BYTES; delete rows, drop tables, or have the "
        "quota raised",
        session_text(session, clone->target.schema));
}

/* Returns OLD_SCHEMA, without an error, if the statement must start again. */
static enum status revive(struct clone *clone) {
    struct session *session = clone->session;
    struct dictionary_list list = dictionary_list_of(session);
    struct table_access *tables =
        arena_array(clone->arena, struct table_access, clone->parent_count + 1);
    struct ddl_lock lock = {DDL_LOCK_WHOLE, tables, clone->parent_count};
    for (uint32_t i = 0; i < clone->parent_count; i++) tables[i] = clone->parents[i];
    if (clone->replaces)
        tables[lock.table_count++] =
            (struct table_access){clone->target.schema, clone->target.object, TABLE_LOCK_WRITE};
    enum status status = parts_list(clone, &list);
    if (status == STATUS_OK) status = room_check(clone);
    struct ddl_change change = dictionary_list_change(&list);
    if (status == STATUS_OK && lock.table_count > 0)
        status = table_lock_take_for_ddl(session, &lock);
    if (status == STATUS_OK && clone->replaces) status = successor_check(clone);
    if (status != STATUS_OK) return status;
    status = lock.table_count > 0 ? table_lock_change(session, &lock, &change)
                                  : dictionary_change(session, &change);
    if (status != STATUS_OLD_SCHEMA) table_lock_give_back(session);
    if (status == STATUS_TOO_LARGE || status == STATUS_SNAPSHOT_ENDED)
        clone->purpose = CLONE_RESTORES;
    else if (status != STATUS_DUPLICATE && status != STATUS_NOT_FOUND)
        return status;
    return STATUS_OLD_SCHEMA;
}

/* ---- the statement ---- */

static enum status bring_back(struct clone *clone) {
    struct session *session = clone->session;
    /* Dropped tables count against no quota, so a tenant could collect them to exceed its own. */
    const bool is_limited =
        !session->quota.is_administrator &&
        database_quota_of(session->schema, clone->target.schema).stored_bytes_max != 0;
    if (is_limited || cluster_binlog(session_cluster(session)) != NULL)
        clone->purpose = CLONE_RESTORES;
    clone->replaces = clone->purpose == CLONE_REVIVES && successor_find(clone) != NULL;
    enum status status = clone->replaces ? STATUS_OK : clone_check_target(clone, NULL);
    if (status == STATUS_OK) status = clone_list(clone);
    if (status != STATUS_OK) return status;
    if (clone->purpose == CLONE_REVIVES) return revive(clone);
    table_lock_give_back(session);
    return clone_install(clone);
}

/* FLASHBACK-2 */
static void orphans_report(const struct clone *clone, struct slice name) {
    struct session *session = clone->session;
    const struct table *table = schema_table(session->schema, clone->target.schema, name);
    if (table == NULL) return;
    struct diagnostics found;
    struct table checked = *table;
    struct table_definition definition = *table->definition;
    struct foreign_key_definition *keys =
        arena_array(clone->arena, struct foreign_key_definition, definition.foreign_key_count);
    uint64_t row_count, key_count = 0;
    for (uint32_t i = 0; i < definition.foreign_key_count; i++) {
        keys[i] = definition.foreign_keys[i];
        if (slice_equal(keys[i].database, definition.database) &&
            (clone_is_of_database(clone) || slice_equal(keys[i].table, name)))
            continue;
        keys[i].state = CONSTRAINT_UNVALIDATED;
        key_count++;
    }
    if (key_count == 0) return;
    definition.foreign_keys = keys;
    checked.definition = &definition;
    diagnostics_open(&found, clone->arena, 0);
    frame_push(session)->diagnostics = &found;
    const enum status status = ddl_validation_run(session, &checked, name, &row_count);
    frame_pop(session);
    if (status == STATUS_OK) return;
    diagnostics_warn_text(session->frame->diagnostics, ER_NO_REFERENCED_ROW_2,
                          found.error.number == ER_NO_REFERENCED_ROW_2
                              ? "'%s' is back, but some of its rows have no parent now: %s"
                              : "'%s' is back, but its foreign keys could not be checked: %s",
                          session_text(session, name), session_text(session, found.error.message));
}

enum status flashback_dropped(struct session *session, const struct ast_statement *statement) {
    const struct ast_flashback *ast = statement->flashback;
    struct clone clone = {.session = session,
                          .arena = session->frame->arena,
                          .source = ast->source,
                          .target = ast->target,
                          .purpose = CLONE_REVIVES};
    enum status status = clone_resolve(&clone);
    struct past *past = NULL;
    if (status == STATUS_OK) status = point_open(&clone, &past);
    if (status != STATUS_OK) return status;
    clone.past = past;
    status = STATUS_OLD_SCHEMA;
    for (uint32_t i = 0; i < ATTEMPTS_MAX && status == STATUS_OLD_SCHEMA; i++)
        status = bring_back(&clone);
    past_close(past);
    if (status != STATUS_OK) return ddl_refused(session, status);
    for (uint32_t i = 0; i < clone.count && session->settings->checks_foreign_keys; i++)
        if (item_is_table(&clone.items[i].item))
            orphans_report(&clone, clone_final_name(&clone, clone.items[i].item.name));
    clone_answer(&clone);
    return STATUS_OK;
}
