/* restore_item.c: tessera_restore_item, which installs one dictionary entry of a backup (B2).
 *
 *   (RESTORE-ITEM-1) The call is idempotent. It recognizes its own table by the restore_id in the
 *       definition, and any other entry by its bytes.
 *   (RESTORE-ITEM-2) Each change of the dictionary has one statement in the binlog. An entry that
 *       MySQL builds with several, such as the triggers of a table, grows in as many changes.
 *
 * The functions for each kind return OLD_SCHEMA, without an error, if they must start again.
 */
#include "sql/statement/restore_item.h"

#include "base/grow.h"
#include "base/planted.h"
#include "cluster/counters.h"
#include "cluster/table.h"
#include "sql/catalog/binlog.h"
#include "sql/catalog/event.h"
#include "sql/catalog/tablespace.h"
#include "sql/ddl/install.h"
#include "sql/ddl/ndb_comment.h"
#include "sql/ddl/user.h"
#include "sql/query/backup_lock.h"
#include "sql/query/read_only.h"
#include "sql/query/transaction.h"
#include "sql/session/log/query_log.h"
#include "sql/statement/backup.h"
#include "sql/statement/logged.h"

#define ATTEMPTS_MAX 100

struct installation {
    /* The frame's statement. Its text names the item for the history and the audit log. */
    struct ast_statement statement;
    struct session *session;
    const struct restore_request *request;
    struct backup_item item;
    struct install_target target;
    struct pack_change entry;  /* The local form of an item that is no table. */
    struct binlog_query query; /* The statement of the next change. */
};

static enum status log_change(struct session *session, struct ddl_change *change) {
    const struct installation *installation = CONTAINER_OF(
        (struct ast_statement *)session->frame->statement, struct installation, statement);
    const struct binlog_query none = {0};
    const bool is_unlogged = session->is_unlogged;
    return logged_attach_query(session, change, is_unlogged ? &none : &installation->query);
}

static enum status entry_commit(struct installation *installation, struct binlog_query query) {
    struct dictionary_list list = dictionary_list_of(installation->session);
    installation->query = query;
    installation->entry.based_on = list.version;
    dictionary_list_add(&list, &installation->entry);
    if (installation->item.kind == ITEM_TRIGGERS)
        dictionary_list_add(
            &list, &(struct pack_change){
                       DDL_REQUIRE_TABLE, list.version, installation->entry.database,
                       backup_item_name(ITEM_TRIGGERS, installation->entry.name), SLICE_EMPTY});
    return dictionary_list_commit(&list);
}

/* Returns the bytes that the dictionary has under the entry's name, which may be none. */
static struct slice entry_present(const struct installation *installation) {
    struct slice bytes;
    return schema_object(installation->session->schema, installation->entry.database,
                         installation->entry.name, &bytes)
               ? bytes
               : SLICE_EMPTY;
}

static enum status refuse_taken(struct session *session, struct slice name) {
    return diagnostics_error_text(session->frame->diagnostics, ER_TABLE_EXISTS_ERROR,
                                  "'%s' exists already, and a restore replaces nothing",
                                  session_text(session, name));
}

/* ---- tablespaces, databases and tables ---- */

/* Adds a file of `wanted`, or `wanted` itself, unless the cluster has as many files under that
 * name. Tablespaces are only names, so they can be shared. */
static enum status tablespace_grow(struct installation *installation,
                                   const struct tablespace *wanted, uint32_t file) {
    struct arena *arena = installation->session->frame->arena;
    struct tablespaces all = tablespaces_read(installation->session);
    struct tablespace *present = tablespace_is_group(wanted)
                                     ? tablespaces_find_group(&all, wanted->name)
                                     : tablespaces_find(&all, wanted->name);
    if (present == NULL) {
        if (all.count == TABLESPACE_COUNT_MAX) return STATUS_TOO_LARGE;
        all.items = array_grow(arena, all.items, all.count, &all.capacity, sizeof *all.items);
        all.items[all.count] = *wanted;
        all.items[all.count++].file_count = MIN(wanted->file_count, 1u);
    } else if (file > 0 && present->file_count == file && present->kind == wanted->kind) {
        present->files = array_grow(arena, present->files, file, &present->file_capacity,
                                    sizeof *present->files);
        present->files[present->file_count++] = wanted->files[file];
    } else {
        return STATUS_OK;
    }
    installation->query =
        restore_logged_tablespace(installation->session, tablespace_statement(wanted, file, arena));
    const enum status status = install_authorize(installation->session, &installation->entry);
    return status == STATUS_OK ? tablespaces_write(installation->session, &all) : status;
}

static enum status tablespaces_install(struct installation *installation) {
    struct arena *arena = installation->session->frame->arena;
    struct tablespaces wanted;
    enum status status = STATUS_OK;
    (void)tablespaces_decode(installation->entry.object, arena, &wanted);
    for (uint32_t i = 0; i < wanted.count; i++)
        for (uint32_t n = 0; n < MAX(wanted.items[i].file_count, 1u) && status == STATUS_OK; n++) {
            const struct arena_mark mark = arena_mark(arena);
            status = tablespace_grow(installation, &wanted.items[i], n);
            arena_release(arena, &mark);
        }
    return status;
}

static enum status database_install(struct installation *installation) {
    struct session *session = installation->session;
    struct pack_change *entry = &installation->entry;
    struct ddl_change change = {
        .kind = DDL_CREATE_DATABASE, .database = entry->database, .object = entry->object};
    if (schema_has_database(session->schema, entry->database)) {
        if ((installation->request->flags & RESTORE_SEEDS_STANDBY) == 0) return STATUS_OK;
        change.kind = entry->kind = DDL_PUT_OBJECT;
    }
    installation->query = restore_logged_database(session, entry);
    enum status status =
        installation->request->is_of_clone ? STATUS_OK : install_authorize(session, entry);
    if (status == STATUS_OK) status = dictionary_change(session, &change);
    return status == STATUS_DUPLICATE ? STATUS_OK : status;
}

static enum status table_create(struct installation *installation,
                                const struct table_definition *definition) {
    struct session *session = installation->session;
    struct ddl_change change = {.kind = DDL_CREATE_TABLE,
                                .database = definition->database,
                                .name = definition->name,
                                .definition = definition};
    const bool defers =
        (installation->request->flags & RESTORE_DEFERS) && restore_is_logged(session);
    for (uint32_t i = 0; defers && i < definition->foreign_key_count; i++) {
        const struct foreign_key_definition *key = &definition->foreign_keys[i];
        if (!slice_equal(key->table, definition->name) &&
            schema_table(session->schema, key->database, key->table) == NULL)
            return diagnostics_error(session->frame->diagnostics, ER_NO_SUCH_TABLE,
                                     session_text(session, key->database),
                                     session_text(session, key->table));
    }
    installation->query = restore_logged_table(session, definition);
    enum status status = ddl_check_database(session, definition->database);
    if (status == STATUS_OK) status = dictionary_change(session, &change);
    if (status != STATUS_DUPLICATE) return status;
    /* A call whose connection was lost may have created the table just now. */
    status = schema_catch_up(session_cluster(session), session->waiter);
    session_renew_schema(session);
    return status;
}

/* Marks the table as one of this restore (RESTORE-ITEM-1). */
static enum status table_mark(struct installation *installation,
                              struct table_definition *definition) {
    struct session *session = installation->session;
    const struct ast_name name = {.schema = SYSTEM_DATABASE,
                                  .object = installation->request->progress_table};
    const struct table *progress;
    if (installation->request->is_of_clone)
        return schema_table(session->schema, definition->database, definition->name) == NULL
                   ? STATUS_OK
                   : refuse_taken(session, definition->name);
    const enum status status = catalog_table(session, &name, &progress);
    if (status != STATUS_OK) return status;
    definition->restore_id = progress->definition->id;
    if ((installation->request->flags & RESTORE_SEEDS_STANDBY) == 0)
        expiry_hold_purge(session, definition);
    return STATUS_OK;
}

static enum status table_install(struct installation *installation) {
    struct session *session = installation->session;
    struct table_definition *definition;
    enum status status =
        install_table(session, installation->item.bytes, &installation->target, &definition);
    if (status == STATUS_OK) status = table_mark(installation, definition);
    if (status != STATUS_OK) return status;
    if (!installation->request->is_of_clone) status = install_check_new_table(session, definition);
    if (status == STATUS_OK &&
        !schema_table(session->schema, definition->database, definition->name))
        status = table_create(installation, definition);
    if (status != STATUS_OK) return status;
    const struct table *table =
        schema_table(session->schema, definition->database, definition->name);
    if (table == NULL || table->definition->restore_id != definition->restore_id)
        return refuse_taken(session, definition->name);
    uint64_t next = installation->item.second_number;
    if (table_row_id_column(table->definition) < 0 || PLANTED(RESTORE_REUSES_ROW_IDS))
        return STATUS_OK;
    return cluster_row_ids_raise(session_cluster(session), session->waiter, table, &next);
}

/* ---- views and stored programs ---- */

static enum status view_install(struct installation *installation) {
    struct session *session = installation->session;
    const struct pack_change *entry = &installation->entry;
    const struct slice name = installation->item.name;
    if (schema_table(session->schema, entry->database, name) != NULL)
        return refuse_taken(session, name);
    if ((installation->request->flags & RESTORE_DEFERS) && restore_view_is_refused(session, entry))
        return diagnostics_error(session->frame->diagnostics, ER_NO_SUCH_TABLE,
                                 session_text(session, entry->database),
                                 session_text(session, name));
    return entry_commit(installation, restore_logged_view(session, entry));
}

/* Records the last run before the event exists, so that no scheduler repeats that run. */
static enum status event_prepare(struct installation *installation, uint64_t id) {
    struct session *session = installation->session;
    const struct backup_item *item = &installation->item;
    if (MAX(item->number, item->second_number) > EVENT_TIME_S_MAX) return install_refuse(session);
    enum status status = event_tables_ensure(session);
    const struct event_runs runs = {session_cluster(session), session->waiter,
                                    event_run_table(session->schema), session->frame->arena};
    if (status != STATUS_OK || item->number == 0) return status;
    if (runs.table == NULL) return STATUS_UNAVAILABLE;
    struct event_run last, run = {.event = id,
                                  .due_s = (int64_t)item->number,
                                  .started_s = (int64_t)item->second_number};
    status = event_run_claim(&runs, &run, &last);
    return status == STATUS_BUSY ? STATUS_OK : status;
}

static enum status trigger_check(struct session *session, struct slice database,
                                 const struct stored_routine *trigger) {
    const struct ast_name name = {.schema = database, .object = trigger->table};
    const struct table *table;
    struct stored_triggers others;
    uint32_t place;
    if (trigger_find(session, database, trigger->name, &others, &place))
        return refuse_taken(session, trigger->name);
    return catalog_table(session, &name, &table);
}

/* Installs the entry's programs after the first `done_size` bytes (RESTORE-ITEM-2). */
static enum status programs_install(struct installation *installation, size_t done_size) {
    struct session *session = installation->session;
    struct pack_change *entry = &installation->entry;
    const struct slice whole = entry->object;
    struct reader reader = reader_of(slice_part(whole, done_size, whole.size));
    struct stored_routine program;
    enum status status = STATUS_OK;
    if (done_size > 0) entry->kind = DDL_PUT_OBJECT;
    while (status == STATUS_OK && reader_left(&reader) > 0) {
        const struct arena_mark mark = arena_mark(session->frame->arena);
        if (!routine_decode(&reader, session->frame->arena, &program))
            return install_refuse(session);
        const struct time_zone *zone;
        if (program.kind == AST_EVENT && settings_zone(session->server, program.schedule.zone,
                                                       session->frame->arena, &zone) != STATUS_OK)
            return settings_refuse_zone(session, program.schedule.zone);
        if (program.kind == AST_EVENT) status = event_prepare(installation, program.schedule.id);
        if (program.kind == AST_TRIGGER) status = trigger_check(session, entry->database, &program);
        if (status != STATUS_OK) return status;
        entry->object = slice_part(whole, 0, whole.size - reader_left(&reader));
        status =
            entry_commit(installation, restore_logged_program(session, entry->database, &program));
        entry->kind = DDL_PUT_OBJECT;
        arena_release(session->frame->arena, &mark);
    }
    return status;
}

/* ---- accounts ---- */

/* Stores the same entry again with each statement (RESTORE-ITEM-2). The first account of a cluster
 * has no id, and no statement has created it on the replicas. */
static enum status grants_log(struct installation *installation, struct account *account) {
    struct session *session = installation->session;
    struct slice *texts;
    uint32_t count;
    if (!restore_is_logged(session) || account->numbers[ACCOUNT_ID] == 0) return STATUS_OK;
    enum status status = restore_logged_grants(session, account, &texts, &count);
    installation->entry.kind = DDL_PUT_OBJECT;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        if (!slice_equal(entry_present(installation), installation->entry.object)) break;
        const struct arena_mark mark = arena_mark(session->frame->arena);
        status = entry_commit(installation, restore_logged_text(SLICE_EMPTY, texts[i]));
        arena_release(session->frame->arena, &mark);
    }
    return status;
}

static enum status account_install(struct installation *installation) {
    struct session *session = installation->session;
    const uint64_t flags = installation->request->flags;
    const struct slice present = entry_present(installation);
    struct account account;
    if (account_decode(installation->entry.object, session->frame->arena, &account) != STATUS_OK)
        return install_refuse(session);
    if (slice_equal(present, installation->entry.object))
        return flags & RESTORE_LOGS_GRANTS ? grants_log(installation, &account) : STATUS_OK;
    if (flags & RESTORE_LOGS_GRANTS) return STATUS_OK;
    if (!user_find(session, &(struct ast_account){.user = account.user, .host = account.host}))
        return entry_commit(installation,
                            restore_logged_account(session, &account, "CREATE USER IF NOT EXISTS"));
    if ((flags & RESTORE_SEEDS_STANDBY) == 0) {
        diagnostics_warn_text(session->frame->diagnostics, ER_USER_ALREADY_EXISTS,
                              "The account exists, and stays as it is");
        return STATUS_OK;
    }
    if (present.size == 0) return refuse_taken(session, installation->item.name);
    installation->entry.kind = DDL_PUT_OBJECT;
    return entry_commit(installation, restore_logged_account(session, &account, "ALTER USER"));
}

/* ---- the call ---- */

static enum status object_install(struct installation *installation) {
    struct session *session = installation->session;
    const struct backup_item *item = &installation->item;
    struct pack_change *entry = &installation->entry;
    enum backup_item_kind kind;
    *entry = (struct pack_change){DDL_ADD_OBJECT, 0, item->database, item->key, item->bytes};
    enum status status = install_object(session, &installation->target, entry);
    if (status != STATUS_OK) return status;
    if (!install_kind_of(entry->database, entry->name, &kind) || kind != item->kind)
        return install_refuse(session);
    /* These two need no privilege if the cluster has them, because every restore sends them. */
    if (kind == ITEM_TABLESPACES) return tablespaces_install(installation);
    if (kind == ITEM_DATABASE) return database_install(installation);
    if (!installation->request->is_of_clone) status = install_authorize(session, entry);
    if (status == STATUS_OK) status = ddl_check_database(session, entry->database);
    if (status != STATUS_OK) return status;
    if (kind == ITEM_ACCOUNT) return account_install(installation);
    const struct slice present = entry_present(installation);
    /* The cluster's own value stays. As in MySQL, SET PERSIST is not replicated. */
    if (kind == ITEM_VARIABLE)
        return present.size > 0 ? STATUS_OK : entry_commit(installation, (struct binlog_query){0});
    if (slice_equal(present, entry->object)) return STATUS_OK;
    if (!slice_has_prefix(entry->object, present)) return refuse_taken(session, item->name);
    return kind == ITEM_VIEW ? view_install(installation)
                             : programs_install(installation, present.size);
}

enum status restore_admit_change(struct session *session) {
    if (transaction_reads_only(session))
        return diagnostics_error(session->frame->diagnostics,
                                 ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION);
    enum status status = transaction_commit_implicitly(session);
    if (status == STATUS_OK)
        status =
            backup_lock_pass_ddl(session, &(struct ast_statement){.kind = AST_CREATE_TABLESPACE});
    if (status == STATUS_OK) status = read_only_check(session);
    return status == STATUS_OK ? binlog_admit_write(session) : status;
}

static enum status installation_run(struct installation *installation) {
    struct session *session = installation->session;
    enum status status = restore_admit_change(session);
    if (status != STATUS_OK) return status;
    struct frame *frame = frame_push(session);
    frame->statement = &installation->statement;
    frame->source = installation->statement.source;
    frame->log_change = log_change;
    frame->loads_backup = true;
    if (session->quota.is_administrator) /* A copy must equal its source. */
        database_quota_exempt(session_cluster(session), session->waiter);
    frame_take_arena(session);
    status = STATUS_OLD_SCHEMA;
    for (uint32_t i = 0; i < ATTEMPTS_MAX && status == STATUS_OLD_SCHEMA; i++) {
        arena_reset(frame->arena);
        status = item_is_table(&installation->item) ? table_install(installation)
                                                    : object_install(installation);
    }
    frame_pop(session);
    return status == STATUS_OK ? STATUS_OK : ddl_refused(session, status);
}

enum status restore_install(struct session *session, const struct restore_request *request,
                            const struct backup_item *item) {
    struct installation installation = {
        .statement = *session->frame->statement,
        .item = *item,
        .session = session,
        .request = request,
        .target = {request->database, request->table, (request->flags & RESTORE_COPIES_TABLE) != 0,
                   request->flags & RESTORE_DISABLES_EVENTS ? INSTALL_EVENTS_DISABLED
                   : request->flags & RESTORE_SEEDS_STANDBY ? INSTALL_EVENTS_ON_REPLICA
                                                            : INSTALL_EVENTS_KEPT}};
    /* The tool has chosen a table by these names, whatever its definition says. */
    if (request->database.size == 0) installation.target.database = item->database;
    if (request->table.size == 0) installation.target.table = item->name;
    if (!request->is_of_clone)
        installation.statement.source = slice_of_text(
            arena_printf(session->frame->arena, "RESTORE %s %s %s", backup_item_noun(item->kind),
                         session_text(session, installation.target.database),
                         session_text(session, installation.target.table)));
    const enum status status = installation_run(&installation);
    session->table_uses.is_defining = 0;
    if (request->is_of_clone) return status; /* The audit log gets the whole statement. */
    audit_log_statement(session, &installation.statement,
                        item->kind == ITEM_ACCOUNT    ? AUDIT_PRIVILEGE
                        : item->kind == ITEM_VARIABLE ? AUDIT_SETTING
                                                      : AUDIT_DDL,
                        status);
    return status;
}

enum status restore_item(struct session *session, const struct restore_request *request) {
    struct backup_item item;
    struct slice bytes;
    const enum status status = restore_receive(session, &bytes);
    if (status != STATUS_OK) return status;
    struct reader reader = reader_of(bytes);
    return backup_item_decode(&reader, &item) ? restore_install(session, request, &item)
                                              : install_refuse(session);
}
