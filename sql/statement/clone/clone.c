/* clone.c: the steps of a clone, and the removal of one that has failed. clone.h has the rules. */
#include "sql/statement/clone/clone.h"

#include "base/planted.h"
#include "cluster/cluster.h"
#include "cluster/dictionary.h"
#include "cluster/past.h"
#include "sql/common/error_reason.h"
#include "sql/common/quote.h"
#include "sql/ddl/ddl.h"
#include "sql/ddl/install.h"
#include "sql/query/past.h"
#include "sql/statement/backup.h"
#include "sql/statement/clone/private.h"
#include "sql/statement/restore_item.h"

/* The statement releases its snapshot, so the lease only has to outlast it. */
#define LEASE_MS UINT32_MAX
/* A clone waits while the daemon keeps this many snapshots, so that backups find room. */
#define SNAPSHOTS_MAX     (KEPT_SNAPSHOTS_MAX / 2)
#define SNAPSHOT_PAUSE_US 20000

/* Runs DDL that the clone has built. No account needs privileges on the staging names. */
static enum status text_run(struct session *session, const struct buffer *text) {
    const struct parse_input input = {.text = buffer_slice(text), .waiter = session->waiter};
    struct parse_result parsed;
    enum status status = parse_statement(text->arena, &input, &parsed);
    if (status != STATUS_OK) return query_parse_error(session, status, &parsed.error);
    frame_push(session);
    frame_take_arena(session);
    status = statement_run_own_ddl(session, parsed.statement);
    frame_pop(session);
    return status;
}

static void name_put(struct buffer *out, struct slice database, struct slice table) {
    quote_name(out, database);
    buffer_append_byte(out, '.');
    quote_name(out, table);
}

/* ---- installing ---- */

static enum status item_install(struct clone *clone, struct clone_item *item) {
    struct session *session = clone->session;
    const bool is_copy = clone->purpose == CLONE_COPIES && !clone_is_of_database(clone);
    const uint64_t flags = (clone_disables_events(clone) ? RESTORE_DISABLES_EVENTS : 0) |
                           (is_copy ? RESTORE_COPIES_TABLE : 0);
    const struct restore_request request = {.database = clone->target.schema,
                                            .table = item->table,
                                            .is_of_clone = true,
                                            .flags = flags};
    item->is_installed = true; /* A failure may leave it too. */
    const enum status status = restore_install(session, &request, &item->item);
    if (status != STATUS_OK || !item_is_table(&item->item)) return status;
    return PLANTED(CLONE_PUBLISHES_FIRST) ? STATUS_OK : clone_fill(clone, item);
}

static enum status items_install(struct clone *clone, enum backup_item_kind first,
                                 enum backup_item_kind last) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < clone->count && status == STATUS_OK; i++)
        if (clone->items[i].item.kind >= first && clone->items[i].item.kind <= last)
            status = item_install(clone, &clone->items[i]);
    return status;
}

/* Returns whether a MySQL replica would refuse the view now, because it reads a later one. */
static bool view_must_wait(struct clone *clone, const struct backup_item *view) {
    struct session *session = clone->session;
    const struct install_target target = {.database = clone->target.schema};
    struct pack_change change = {DDL_ADD_OBJECT, 0, view->database, view->key, view->bytes};
    if (!restore_is_logged(session)) return false;
    frame_push(session);
    frame_take_arena(session);
    const bool must_wait = install_object(session, &target, &change) == STATUS_OK &&
                           restore_view_is_refused(session, &change);
    frame_pop(session);
    return must_wait;
}

/* The last round installs the views that stay invalid. */
static enum status views_install(struct clone *clone) {
    enum status status = STATUS_OK;
    for (bool may_wait = true, is_done = false; !is_done && status == STATUS_OK;) {
        bool has_progress = false;
        is_done = true;
        for (uint32_t i = 0; i < clone->count && status == STATUS_OK; i++) {
            struct clone_item *item = &clone->items[i];
            if (item->item.kind != ITEM_VIEW || item->is_installed) continue;
            if (may_wait && view_must_wait(clone, &item->item)) {
                is_done = false;
                continue;
            }
            status = item_install(clone, item);
            has_progress = true;
        }
        may_wait = has_progress;
    }
    return status;
}

/* CLONE-1 */
static enum status tables_publish(struct clone *clone) {
    struct buffer text = buffer_of(clone->arena);
    for (uint32_t i = 0; i < clone->count; i++) {
        const struct clone_item *item = &clone->items[i];
        if (!item_is_table(&item->item)) continue;
        buffer_append_text(&text, text.size == 0 ? "RENAME TABLE " : ", ");
        name_put(&text, clone->target.schema, item->table);
        buffer_append_text(&text, " TO ");
        name_put(&text, clone->target.schema, clone_final_name(clone, item->item.name));
    }
    return text.size == 0 ? STATUS_OK : text_run(clone->session, &text);
}

static enum status database_create(const struct clone *clone) {
    struct buffer text = buffer_of(clone->arena);
    buffer_append_text(&text, "CREATE DATABASE ");
    quote_name(&text, clone->target.schema);
    buffer_printf(&text, " COLLATE '%s'",
                  collation_find(database_options_decode(clone->options).collation)->name);
    return text_run(clone->session, &text);
}

/* A database that returns also gets its quota and the level of its rules. That needs no privilege,
 * because a tenant could create the database without any quota. */
static enum status options_restore(const struct clone *clone) {
    const struct restore_request request = {.is_of_clone = true, .flags = RESTORE_SEEDS_STANDBY};
    const struct backup_item item = {
        .kind = ITEM_DATABASE, .database = clone->target.schema, .bytes = clone->options};
    struct slice present;
    if (!schema_object(clone->session->schema, item.database, SLICE_EMPTY, &present) ||
        slice_equal(present, item.bytes))
        return STATUS_OK;
    return restore_install(clone->session, &request, &item);
}

/* ---- removing a clone that has failed ---- */

/* Drops the database too, unless another session has created a table in it. */
static enum status staged_drop(struct clone *clone) {
    struct session *session = clone->session;
    struct buffer text = buffer_of(clone->arena);
    for (uint32_t i = 0; i < clone->count; i++) {
        if (!item_is_table(&clone->items[i].item) || !clone->items[i].is_installed) continue;
        buffer_append_text(&text, text.size == 0 ? "DROP TABLE IF EXISTS " : ", ");
        name_put(&text, clone->target.schema, clone->items[i].table);
    }
    const enum status status = text.size == 0 ? STATUS_OK : text_run(session, &text);
    struct slice name;
    if (status != STATUS_OK || !clone_is_of_database(clone) ||
        schema_next_table(session->schema, clone->target.schema, &(struct schema_cursor){0}, &name))
        return status;
    text = buffer_of(clone->arena);
    buffer_append_text(&text, "DROP DATABASE IF EXISTS ");
    quote_name(&text, clone->target.schema);
    return text_run(session, &text);
}

/* A KILL is the usual failure, so the removal runs as if there had been none. */
static void clone_remove(struct clone *clone) {
    struct session *session = clone->session;
    const enum cancel_cause cause = session->waiter->cancel;
    struct diagnostics ignored;
    if (cause == CANCEL_SHUTDOWN) return;
    waiter_clear_cancel(session->waiter);
    diagnostics_open(&ignored, clone->arena, 0);
    frame_push(session)->diagnostics = &ignored;
    session_renew_schema(session);
    const enum status status = staged_drop(clone);
    frame_pop(session);
    if (cause != CANCEL_NOT) session->waiter->cancel = MAX(session->waiter->cancel, cause);
    if (status != STATUS_OK)
        diagnostics_warn_text(session->frame->diagnostics, ER_UNKNOWN_ERROR,
                              "The unfinished clone stays in '%s'. Drop the tables whose names "
                              "begin with '" STAGING_PREFIX "'",
                              session_text(session, clone->target.schema));
}

/* ---- the statement ---- */

enum status clone_install(struct clone *clone) {
    const bool restores = clone->purpose == CLONE_RESTORES;
    enum status status = clone_is_of_database(clone) ? database_create(clone) : STATUS_OK;
    if (status != STATUS_OK) return status;
    if (restores && clone_is_of_database(clone)) status = options_restore(clone);
    if (status == STATUS_OK) status = items_install(clone, ITEM_PROCEDURE, ITEM_FUNCTION);
    if (status == STATUS_OK && !restores) status = items_install(clone, ITEM_EVENT, ITEM_EVENT);
    if (status == STATUS_OK) status = items_install(clone, ITEM_TABLE, ITEM_UNSHARDED_TABLE);
    if (status == STATUS_OK) status = items_install(clone, ITEM_TRIGGERS, ITEM_TRIGGERS);
    if (status == STATUS_OK) status = tables_publish(clone);
    if (status != STATUS_OK) {
        clone_remove(clone);
        return status;
    }
    status = views_install(clone);
    /* An enabled event may run at once, so it comes last. */
    return status == STATUS_OK && restores ? items_install(clone, ITEM_EVENT, ITEM_EVENT) : status;
}

static enum status snapshot_await(struct clone *clone) {
    struct session *session = clone->session;
    struct cluster *cluster = session_cluster(session);
    enum status status = STATUS_BUSY;
    while (status == STATUS_BUSY) {
        if (kept_count_below(cluster, UINT64_MAX) < SNAPSHOTS_MAX)
            status = backup_take(session, LEASE_MS, &clone->snapshot);
        if (status == STATUS_BUSY &&
            cluster_wait_change(cluster, session->waiter, WAIT_METADATA_LOCK,
                                session->waiter->now_us + SNAPSHOT_PAUSE_US) != STATUS_OK)
            status = STATUS_CANCELLED;
    }
    return status == STATUS_OK ? STATUS_OK : backup_refuse(session, status);
}

static enum status name_resolve(struct session *session, struct ast_name *name_io) {
    const enum status status = catalog_database(session, name_io->schema, &name_io->schema);
    if (status != STATUS_OK) return status;
    if (slice_equal(name_io->schema, SYSTEM_DATABASE) || catalog_is_virtual(name_io->schema))
        return diagnostics_error(session->frame->diagnostics, ER_NO_SYSTEM_SCHEMA_ACCESS,
                                 session_text(session, name_io->schema));
    return STATUS_OK;
}

enum status clone_resolve(struct clone *clone) {
    struct session *session = clone->session;
    if (session->gtid_next != NULL) /* A GTID names one transaction, and a clone has several. */
        return diagnostics_unsupported(session->frame->diagnostics,
                                       clone->purpose == CLONE_COPIES ? "a clone with gtid_next"
                                                                      : "FLASHBACK with gtid_next");
    const enum status status = name_resolve(session, &clone->source);
    return status == STATUS_OK ? name_resolve(session, &clone->target) : status;
}

static bool has_staged_table(const struct schema *schema, struct slice database) {
    struct slice name;
    for (struct schema_cursor cursor = {0}; schema_next_table(schema, database, &cursor, &name);)
        if (slice_has_prefix(name, SLICE_LITERAL(STAGING_PREFIX))) return true;
    return false;
}

enum status clone_check_target(const struct clone *clone, const struct ast_clone *ast) {
    struct session *session = clone->session;
    struct diagnostics *diagnostics = session->frame->diagnostics;
    const struct ast_name *target = &clone->target;
    const bool is_database = clone_is_of_database(clone);
    struct view view;
    const bool exists =
        is_database ? schema_has_database(session->schema, target->schema)
                    : schema_table(session->schema, target->schema, target->object) != NULL ||
                          view_find(session, target->schema, target->object, &view);
    const enum mysql_error number = is_database ? ER_DB_CREATE_EXISTS : ER_TABLE_EXISTS_ERROR;
    const char *name = session_text(session, is_database ? target->schema : target->object);
    if (exists && is_database && has_staged_table(session->schema, target->schema))
        return diagnostics_error_text(
            diagnostics, number, "Can't create database '%s'; it has an unfinished clone", name);
    if (exists && ast == NULL)
        return diagnostics_error_because(
            diagnostics, number, name,
            "Add TO and a free name. Do not drop it, because FLASHBACK takes the last drop");
    if (exists && !ast->if_not_exists) return diagnostics_error(diagnostics, number, name);
    if (exists) diagnostics_warn(diagnostics, CONDITION_NOTE, number, name);
    if (exists || is_database) return exists ? STATUS_END : STATUS_OK;
    if (ast != NULL && temporary_find(session, clone->source.schema, clone->source.object) != NULL)
        return diagnostics_unsupported(diagnostics, "cloning a temporary table");
    if (ddl_name_is_malformed(target->object))
        return diagnostics_error(diagnostics, ER_WRONG_TABLE_NAME, name);
    enum status status = ddl_name_fits(session, target->object);
    if (status == STATUS_OK) status = ddl_check_database(session, target->schema);
    return status == STATUS_OK ? database_check_writable(session, target->schema) : status;
}

void clone_answer(const struct clone *clone) {
    struct session *session = clone->session;
    for (uint32_t i = 0; i < clone->warning_count; i++)
        diagnostics_warn_text(session->frame->diagnostics, ER_UNKNOWN_ERROR, "%s",
                              session_text(session, clone->warnings[i]));
    *session->frame->answer = (struct answer){.affected_rows = clone->row_count};
}

enum status clone_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_clone *ast = statement->clone;
    struct clone clone = {.session = session,
                          .arena = session->frame->arena,
                          .source = ast->source,
                          .target = ast->target};
    enum status status = clone_resolve(&clone);
    if (status == STATUS_OK) status = clone_check_target(&clone, ast);
    if (status == STATUS_OK)
        status = ast->as_of != NULL ? past_open_moment(session, ast->as_of, &clone.past)
                                    : snapshot_await(&clone);
    if (status != STATUS_OK) return status == STATUS_END ? STATUS_OK : status;
    status = clone_list(&clone);
    if (status == STATUS_OK) status = clone_install(&clone);
    if (clone.past == NULL) kept_release(session_cluster(session), &clone.snapshot);
    if (status == STATUS_OK) clone_answer(&clone);
    return status;
}
