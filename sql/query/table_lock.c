/* table_lock.c: LOCK TABLES, UNLOCK TABLES and FLUSH TABLES WITH READ LOCK, and the DDL that a
 * session may run while it holds them.
 *
 *   (TABLE-LOCK-1) A session that drops or renames a locked table keeps its locks on the remaining
 *       tables. It locks the new names before the rename, so that a renamed table is never
 *       unlocked. When no locked table remains, the session leaves LOCK TABLES mode.
 *   (TABLE-LOCK-2) LOCK TABLES locks an implied object only if the account could lock it by name.
 *       Otherwise any account could lock any table, by naming it in a trigger of its own.
 *       Statements use an implied table that is not locked as they would outside LOCK TABLES.
 */
#include "sql/query/table_lock_private.h"

#include "base/grow.h"
#include "sql/catalog/built_in.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/definer.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/routine.h"
#include "sql/common/quote.h"
#include "sql/query/query.h"
#include "sql/query/transaction.h"

/* The most tables that LOCK TABLES may name or imply. They are sorted without
 * yielding to other fibers. */
#define LOCKED_TABLES_MAX 131072

void wanted_locks_add(struct session *session, struct wanted_locks *list,
                      const struct table_access *access) {
    list->items = array_grow(session->frame->arena, list->items, list->count, &list->capacity,
                             sizeof *list->items);
    list->items[list->count++] = *access;
}

enum status wanted_locks_check_count(struct session *session, const struct wanted_locks *list) {
    if (list->count <= LOCKED_TABLES_MAX) return STATUS_OK;
    return diagnostics_unsupported_count(session->frame->diagnostics, LOCKED_TABLES_MAX,
                                         "tables in one LOCK TABLES");
}

/* ---- taking and releasing ---- */

bool table_lock_is_held(const struct session *session) { return session->table_locks->has_locks; }

static enum status lock_all(struct session *session, struct table_access *tables, uint32_t count) {
    const struct table_lock_request request = {.tables = tables,
                                               .table_count = table_accesses_sort(tables, count),
                                               .kind = METADATA_EXPLICIT,
                                               .stage = LOCK_SEALED};
    enum status status = table_lock_take(session, &request);
    session->table_locks->has_locks = status == STATUS_OK;
    return status == STATUS_OK ? STATUS_OK : table_lock_refused(session, status);
}

/* Replaces the list of locked tables of a session that has already been granted its locks. */
static enum status put(struct session *session, struct table_access *tables, uint32_t count) {
    const struct table_lock_request request = {.tables = tables,
                                               .table_count = table_accesses_sort(tables, count),
                                               .kind = METADATA_EXPLICIT,
                                               .stage = LOCK_SEALED};
    return table_lock_put(session, &request);
}

void table_lock_release(struct session *session) {
    table_lock_drop(session);
    session->table_locks->has_locks = session->table_locks->has_read_lock = false;
    if (session->table_locks->exceptions.count > 0) arena_reset(&session->table_locks->arena);
    session->table_locks->exceptions = (struct wanted_locks){0};
}

/* Releases the session's table locks. Fails if they had already been lost because this SQL daemon
 * was declared dead, since the client relied on them. */
static enum status release_checked(struct session *session) {
    bool was_kept = table_lock_drop(session);
    table_lock_release(session);
    return was_kept ? STATUS_OK : table_lock_report_lost(session);
}

enum status table_lock_release_for_begin(struct session *session) {
    const struct table_lock_holder *holder = session->table_locks;
    if (!holder->has_locks) return STATUS_OK;
    return holder->has_read_lock ? table_lock_check_kept(session) : release_checked(session);
}

/* ---- DDL ---- */

/* Returns whether the name is a temporary table, which needs no lock because it is private. */
static bool is_temporary(const struct session *session, const struct ast_name *name) {
    struct slice database = name->schema.size > 0 ? name->schema : session->frame->database;
    return temporary_find(session, database, name->object) != NULL;
}

static struct table_access access_of_name(const struct session *session,
                                          const struct ast_name *name, enum table_lock_mode mode) {
    struct slice database = name->schema.size > 0 ? name->schema : session->frame->database;
    return (struct table_access){.database = database, .table = name->object, .mode = mode};
}

static void own_list(struct session *session, struct wanted_locks *list) {
    const struct metadata_objects own = table_lock_own_list(session);
    for (uint32_t i = 0; i < own.count; i++) {
        const struct table_access access = table_access_copy(&own.items[i], session->frame->arena);
        wanted_locks_add(session, list, &access);
    }
}

/* Under LOCK TABLES, adds the new names of a rename to the session's locks before the rename
 * happens, so that the renamed table is never unlocked (TABLE-LOCK-1). */
static enum status own_widen(struct session *session, const struct ast_names *names) {
    struct wanted_locks list = {0};
    if (!session->table_locks->has_locks) return STATUS_OK;
    own_list(session, &list);
    uint32_t before = list.count;
    for (uint32_t i = 0; i < names->count; i++) {
        const struct table_access to = access_of_name(session, &names->items[i], TABLE_LOCK_WRITE);
        if (schema_table(session->schema, to.database, to.table) == NULL)
            wanted_locks_add(session, &list, &to);
    }
    enum status status = list.count == before ? STATUS_OK : put(session, list.items, list.count);
    return status == STATUS_OK ? STATUS_OK : table_lock_refused(session, status);
}

void table_lock_follow(struct session *session, const struct ast_statement *statement) {
    struct wanted_locks list = {0};
    bool may_end = statement->kind == AST_DROP_TABLE || statement->kind == AST_RENAME_TABLE ||
                   statement->kind == AST_ALTER_TABLE;
    const struct table_lock_holder *holder = session->table_locks;
    if (!holder->has_locks) table_lock_drop(session);
    if (!may_end || !holder->has_locks || holder->has_read_lock) return;
    if (holder->incarnation != cluster_incarnation(session_cluster(session))) return;
    own_list(session, &list);
    uint32_t left = 0;
    bool has_table = false;
    for (uint32_t i = 0; i < list.count; i++) {
        const struct table_access *lock = &list.items[i];
        const bool is_table = schema_table(session->schema, lock->database, lock->table) != NULL;
        const bool is_usable = table_lock_usable_mode(session, lock) != 0;
        struct slice view;
        has_table |= is_table && is_usable;
        if (is_table || !is_usable || catalog_view(session, lock->database, lock->table, &view))
            list.items[left++] = *lock;
    }
    if (!has_table)
        table_lock_release(session);
    else if (left < list.count) /* If this fails, the old names stay locked until UNLOCK TABLES. */
        (void)!put(session, list.items, left);
}

static enum status pass_name(struct session *session, const struct ast_name *name,
                             enum table_lock_mode mode) {
    if (is_temporary(session, name)) return STATUS_OK;
    const struct table_access access = access_of_name(session, name, mode);
    return table_lock_pass(session, &access);
}

/* Waits for the locks of other sessions on all names of a DROP, TRUNCATE or RENAME, before the
 * statement looks the names up. It then goes before the waiting statements (TABLE-LOCK-TAKE-4). */
static enum status await_turn(struct session *session, const struct ast_names *lists,
                              uint32_t count) {
    struct wanted_locks wanted = {0};
    for (const struct ast_names *names = lists; names < lists + count; names++)
        for (uint32_t i = 0; i < names->count; i++) {
            const struct table_access access =
                access_of_name(session, &names->items[i], TABLE_LOCK_WRITE);
            if (!is_temporary(session, &names->items[i]))
                wanted_locks_add(session, &wanted, &access);
        }
    if (wanted.count == 0) return STATUS_OK;
    const struct table_lock_request request = {.tables = wanted.items,
                                               .table_count =
                                                   table_accesses_sort(wanted.items, wanted.count),
                                               .kind = METADATA_DDL};
    enum status status = table_lock_await_turn(session, &request);
    return status == STATUS_OK ? STATUS_OK : table_lock_refused(session, status);
}

static enum status pass_names(struct session *session, const struct ast_names *names) {
    if (!session->table_locks->has_locks) return await_turn(session, names, 1);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < names->count && status == STATUS_OK; i++)
        status = pass_name(session, &names->items[i], TABLE_LOCK_WRITE);
    return status;
}

static enum status pass_create(struct session *session, const struct ast_create_table *create) {
    enum status status = STATUS_OK;
    if (!create->is_temporary) status = pass_name(session, &create->table, TABLE_LOCK_WRITE);
    if (status != STATUS_OK || !create->is_like) return status;
    return pass_name(session, &create->like, TABLE_LOCK_READ);
}

/* Checks the names of RENAME TABLE against the locks. Under LOCK TABLES, a source that is the
 * target of an earlier pair in the same statement needs no check. */
static enum status pass_rename(struct session *session, const struct ast_rename *rename) {
    const struct ast_names lists[] = {rename->from, rename->to};
    if (!session->table_locks->has_locks) return await_turn(session, lists, ARRAY_COUNT(lists));
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < rename->from.count && status == STATUS_OK; i++) {
        const struct ast_name *from = &rename->from.items[i];
        uint32_t j = 0;
        while (j < i && !slice_equal(rename->to.items[j].object, from->object)) j++;
        if (j == i) status = pass_name(session, from, TABLE_LOCK_WRITE);
    }
    return status == STATUS_OK ? own_widen(session, &rename->to) : status;
}

/* Checks a table that is to be altered. Behind another session's LOCK TABLES .. READ, the statement
 * goes before the waiting writers (TABLE-LOCK-TAKE-4). */
static enum status pass_altered(struct session *session, const struct ast_name *name) {
    if (is_temporary(session, name)) return STATUS_OK;
    const struct table_access access = access_of_name(session, name, TABLE_LOCK_WRITE);
    struct table_lock_search search = table_lock_search(session, &access);
    bool has_reader = false;
    for (struct table_lock lock; !has_reader && table_lock_next(session, &search, &lock);)
        has_reader = table_lock_is_of_reader(&lock);
    if (!has_reader || session->table_locks->has_locks) return table_lock_pass(session, &access);
    const struct table_lock_request request = {
        .tables = &access, .table_count = 1, .kind = METADATA_DDL, .is_online = 1};
    enum status status = table_lock_await_turn(session, &request);
    return status == STATUS_OK ? STATUS_OK : table_lock_refused(session, status);
}

static enum status pass_alter(struct session *session, const struct ast_alter_table *alter) {
    enum status status = pass_altered(session, &alter->table);
    struct ast_names to = {0}; /* Only the last RENAME TO takes effect. */
    for (uint32_t i = 0; i < alter->actions.count && status == STATUS_OK; i++) {
        struct ast_alter *action = &alter->actions.items[i];
        if (action->kind == AST_ALTER_EXCHANGE_PARTITION)
            status = pass_name(session, &action->table, TABLE_LOCK_WRITE);
        if (action->kind == AST_ALTER_RENAME_TABLE)
            to = (struct ast_names){.items = &action->table, .count = 1};
    }
    return status == STATUS_OK && to.count > 0 ? own_widen(session, &to) : status;
}

/* Waits while another session holds FLUSH TABLES WITH READ LOCK. The access has no table name, so
 * no other kind of lock conflicts with it. */
static enum status pass_global(struct session *session) {
    const struct table_access nameless = {.mode = TABLE_LOCK_WRITE};
    if (session->table_locks->has_read_lock)
        return diagnostics_error(session->frame->diagnostics, ER_CANT_UPDATE_WITH_READLOCK);
    return session->table_locks->has_locks ? STATUS_OK : table_lock_pass(session, &nameless);
}

/* Checks DDL on an object that LOCK TABLES cannot name, such as a database or a routine. Such DDL
 * is refused under LOCK TABLES. */
static enum status pass_other(struct session *session) {
    const struct table_lock_holder *holder = session->table_locks;
    if (!holder->has_locks || holder->has_read_lock) return pass_global(session);
    return diagnostics_error(session->frame->diagnostics, ER_LOCK_OR_ACTIVE_TRANSACTION);
}

static enum status pass_statement(struct session *session, const struct ast_statement *statement) {
    enum status status;
    switch ((int)statement->kind) {
    case AST_CREATE_TABLE: return pass_create(session, statement->create_table);
    case AST_CREATE_VIEW:
    case AST_ALTER_VIEW: return pass_name(session, &statement->create_view->name, TABLE_LOCK_WRITE);
    case AST_ALTER_TABLE: return pass_alter(session, statement->alter_table);
    case AST_CREATE_INDEX: return pass_altered(session, &statement->create_index->table);
    case AST_DROP_INDEX: return pass_altered(session, &statement->drop_index->table);
    case AST_DROP_TABLE:
    case AST_TRUNCATE:
        /* DROP TEMPORARY TABLE needs no privilege, so it must not reserve a stored table. */
        return statement->drop->is_temporary ? STATUS_OK
                                             : pass_names(session, &statement->drop->names);
    case AST_RENAME_TABLE: return pass_rename(session, statement->rename);
    case AST_DROP_VIEW:
        status = pass_other(session);
        return status == STATUS_OK ? pass_names(session, &statement->drop->names) : status;
    case AST_CLONE:
    case AST_FLASHBACK:
    case AST_CREATE_DATABASE:
    case AST_ALTER_DATABASE:
    case AST_DROP_DATABASE:
    case AST_CREATE_TABLESPACE:
    case AST_ALTER_TABLESPACE:
    case AST_DROP_TABLESPACE:
    case AST_CREATE_LOGFILE_GROUP:
    case AST_ALTER_LOGFILE_GROUP:
    case AST_DROP_LOGFILE_GROUP:
    case AST_CREATE_PROCEDURE:
    case AST_CREATE_FUNCTION:
    case AST_ALTER_PROCEDURE:
    case AST_ALTER_FUNCTION:
    case AST_DROP_PROCEDURE:
    case AST_DROP_FUNCTION:
    case AST_CREATE_EVENT:
    case AST_ALTER_EVENT:
    case AST_DROP_EVENT: return pass_other(session);
    case AST_FLUSH:
    case AST_LOCK_TABLES:
    case AST_ANALYZE_TABLE:
    case AST_OPTIMIZE_TABLE:
    case AST_REPAIR_TABLE:
    case AST_CACHE_INDEX:
    case AST_LOAD_INDEX:
    /* These statements do not wait for FLUSH TABLES WITH READ LOCK, because they change nothing
     * that a dump contains. */
    case AST_CHECK_TABLE: return STATUS_OK;
    }
    return pass_global(session);
}

static void list_view(struct session *session, const struct ast_name *name,
                      struct wanted_locks *list) {
    const struct table_access access = access_of_name(session, name, TABLE_LOCK_WRITE);
    struct view view;
    if (view_find(session, access.database, access.table, &view))
        wanted_locks_add(session, list, &access);
}

static void list_routine(struct session *session, const struct ast_routine *routine,
                         struct wanted_locks *list) {
    struct table_access access = access_of_name(session, &routine->name, TABLE_LOCK_WRITE);
    struct stored_routine stored;
    access.table = routine_lock_name(session->frame->arena, routine->kind, routine->name.object);
    if (routine_find(session, routine->kind, &routine->name, &stored, NULL))
        wanted_locks_add(session, list, &access);
}

/* Locks the existing views and stored routines that the statement replaces or drops, or the
 * database that it alters. */
static enum status lock_objects(struct session *session, const struct ast_statement *statement) {
    struct wanted_locks list = {0};
    enum ast_kind kind = statement->kind;
    if (kind == AST_ALTER_VIEW || (kind == AST_CREATE_VIEW && statement->create_view->or_replace))
        list_view(session, &statement->create_view->name, &list);
    for (uint32_t i = 0; kind == AST_DROP_VIEW && i < statement->drop->names.count; i++)
        list_view(session, &statement->drop->names.items[i], &list);
    if (kind == AST_ALTER_PROCEDURE || kind == AST_ALTER_FUNCTION || kind == AST_DROP_PROCEDURE ||
        kind == AST_DROP_FUNCTION)
        list_routine(session, statement->routine, &list);
    if (kind == AST_ALTER_DATABASE) { /* No write may commit after READ ONLY = 1 has returned. */
        const struct ast_name all = {.schema = statement->database->name};
        const struct table_access access = access_of_name(session, &all, TABLE_LOCK_WRITE);
        wanted_locks_add(session, &list, &access);
    }
    if (list.count == 0) return STATUS_OK;
    const struct ddl_lock lock = {DDL_LOCK_WHOLE, list.items, list.count};
    enum status status = table_lock_take_for_ddl(session, &lock);
    /* The statement has not read the dictionary yet, so a wait has made nothing outdated. */
    return status == STATUS_OK || status == STATUS_OLD_SCHEMA ? STATUS_OK
                                                              : table_lock_refused(session, status);
}

enum status table_lock_pass_ddl(struct session *session, const struct ast_statement *statement) {
    enum status status = table_lock_check_kept(session);
    if (status == STATUS_OK && table_locks_exist(session))
        status = pass_statement(session, statement);
    if (status != STATUS_OK || session->table_locks->has_locks) return status;
    return lock_objects(session, statement);
}

/* ---- the statements ---- */

/* Accepts a read lock on a virtual table without locking anything, and refuses a write lock. As in
 * MySQL, information_schema allows neither. */
static enum status access_virtual(struct session *session, const struct ast_table_lock *ast,
                                  struct slice database) {
    if (!ast->is_write && !slice_equal_nocase(database, SLICE_LITERAL("information_schema")))
        return STATUS_OK;
    return diagnostics_error(
        session->frame->diagnostics, ER_DBACCESS_DENIED_ERROR,
        arena_text(session->frame->arena, session_principal(session)->account.user),
        arena_text(session->frame->arena, session_principal(session)->account.host),
        arena_text(session->frame->arena, database));
}

static bool may_lock(struct session *session, struct slice database, struct slice table) {
    const uint64_t needed = PRIVILEGE(LOCK_TABLES) | PRIVILEGE(SELECT);
    return (privilege_table(session, database, table) & needed) == needed;
}

/* Checks that LOCK TABLES on a view may lock one of the tables that the view reads. Either the
 * view's definer or the locking account must be able to lock that table directly. MySQL accepts the
 * latter so that a dump can lock the views of all accounts. */
static enum status check_behind_view(struct session *session, const struct bound_access *access) {
    struct principal definer;
    if (access->security == NULL || may_lock(session, access->schema, access->table))
        return STATUS_OK;
    definer_push_view(session, access->security, &definer);
    bool may = may_lock(session, access->schema, access->table);
    frame_pop(session);
    if (may) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_VIEW_INVALID,
                             arena_text(session->frame->arena, access->security->schema),
                             arena_text(session->frame->arena, access->security->view));
}

/* Adds a view and all tables that it reads to the list of locks. A write lock applies only to
 * the tables that a change of the view can reach, and not to those of its subqueries. */
static enum status access_view(struct session *session, const struct ast_table_lock *ast,
                               struct slice database, struct wanted_locks *list) {
    struct buffer text = buffer_of(session->frame->arena);
    const struct bound_access *accesses;
    uint32_t count = 0;
    buffer_append(&text, SLICE_LITERAL("select * from "));
    quote_name(&text, database);
    buffer_append_byte(&text, '.');
    quote_name(&text, ast->table.object);
    const struct query query = {.text = buffer_slice(&text), .purpose = QUERY_TO_LOCK_VIEW};
    enum status status = privilege_check_database(session, PRIVILEGE(LOCK_TABLES), database);
    if (status == STATUS_OK) status = query_accesses(session, &query, &accesses, &count);
    struct table_access view = {database, ast->table.object, TABLE_LOCK_WRITE};
    struct implied_locks found = {0};
    if (status == STATUS_OK && ast->is_write)
        status = table_lock_find_implied(session, &(struct wanted_locks){&view, 1, 1}, &found);
    if (found.usable.count > 0)
        found.usable.count = table_accesses_sort(found.usable.items, found.usable.count);
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        if (catalog_is_virtual(accesses[i].schema)) continue;
        status = check_behind_view(session, &accesses[i]);
        const struct table_access read = {accesses[i].schema, accesses[i].table, TABLE_LOCK_READ};
        const struct table_access *reached =
            table_accesses_find(found.usable.items, found.usable.count, &read);
        wanted_locks_add(session, list, reached != NULL ? reached : &read);
    }
    return status;
}

static enum status access_of(struct session *session, const struct ast_table_lock *ast,
                             struct wanted_locks *list) {
    const struct table *table;
    struct view view;
    struct slice database;
    enum status status = catalog_database(session, ast->table.schema, &database);
    if (status != STATUS_OK) return status;
    if (ast->is_write && transaction_reads_only(session))
        return diagnostics_error(session->frame->diagnostics,
                                 ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION);
    if (built_in_table(session, database, ast->table.object) != NULL)
        return access_virtual(session, ast, database);
    if (built_in_or_stored_view(session, database, ast->table.object, &view))
        return access_view(session, ast, database, list);
    status = catalog_table(session, &ast->table, &table);
    if (status != STATUS_OK) return status;
    struct arena *arena = session->frame->arena;
    const struct table_access access = {.database = arena_copy(arena, table->definition->database),
                                        .table = arena_copy(arena, table->definition->name),
                                        .mode = ast->is_write ? TABLE_LOCK_WRITE : TABLE_LOCK_READ};
    wanted_locks_add(session, list, &access);
    status = privilege_check_database(session, PRIVILEGE(LOCK_TABLES), access.database);
    if (status != STATUS_OK) return status;
    return privilege_check_table(session, PRIVILEGE(SELECT), access.database, access.table);
}

/* Records each implied table whose use differs from its lock. The search runs again, because a
 * trigger may have been created while the session waited for its locks. */
static enum status note_exceptions(struct session *session, const struct wanted_locks *named) {
    struct table_lock_holder *holder = session->table_locks;
    struct wanted_locks *list = &holder->exceptions;
    struct implied_locks found;
    const enum status status = table_lock_find_implied(session, named, &found);
    if (status != STATUS_OK) return status;
    const uint32_t usable_count = table_accesses_sort(found.usable.items, found.usable.count);
    const uint32_t count = table_accesses_sort(found.all.items, found.all.count);
    for (uint32_t i = 0; i < count; i++) {
        struct table_access *access = &found.all.items[i];
        const struct table_access *use =
            table_accesses_find(found.usable.items, usable_count, access);
        access->mode = use == NULL ? 0 : use->mode;
        waiter_count(session->waiter, KIB);
        if (access->mode == table_lock_own_mode(session, access)) continue;
        list->items = array_grow(&holder->arena, list->items, list->count, &list->capacity,
                                 sizeof *list->items);
        list->items[list->count++] = table_access_copy(access, &holder->arena);
    }
    return STATUS_OK;
}

static enum status lock_with_implied(struct session *session, const struct wanted_locks *named) {
    struct implied_locks found;
    struct wanted_locks list = {0};
    enum status status = table_lock_find_implied(session, named, &found);
    if (status != STATUS_OK) return status;
    for (uint32_t i = 0; i < named->count; i++) wanted_locks_add(session, &list, &named->items[i]);
    for (uint32_t i = 0; i < found.all.count; i++) {
        const struct table_access *access = &found.all.items[i];
        waiter_count(session->waiter, KIB);
        if (may_lock(session, access->database, access->table)) /* TABLE-LOCK-2 */
            wanted_locks_add(session, &list, access);
    }
    status = lock_all(session, list.items, list.count);
    if (status != STATUS_OK) return status;
    status = note_exceptions(session, named);
    if (status != STATUS_OK) table_lock_release(session);
    return status;
}

enum status lock_tables_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_lock_tables *list = statement->lock_tables;
    struct wanted_locks accesses = {0};
    if (session->table_locks->has_read_lock && session->table_locks->has_locks) {
        for (uint32_t i = 0; i < list->count; i++)
            if (list->items[i].is_write)
                return diagnostics_error(session->frame->diagnostics, ER_CANT_UPDATE_WITH_READLOCK);
    }
    enum status status = release_checked(session);
    for (uint32_t i = 0; i < list->count && status == STATUS_OK; i++) {
        if (is_temporary(session, &list->items[i].table)) continue;
        status = access_of(session, &list->items[i], &accesses);
        if (status == STATUS_OK) status = wanted_locks_check_count(session, &accesses);
    }
    return status == STATUS_OK && accesses.count > 0 ? lock_with_implied(session, &accesses)
                                                     : status;
}

enum status table_lock_all_read(struct session *session) {
    struct table_access all = {.mode = TABLE_LOCK_ALL_READ};
    enum status status = release_checked(session);
    if (status == STATUS_OK) status = lock_all(session, &all, 1);
    session->table_locks->has_read_lock = status == STATUS_OK;
    return status;
}

enum status unlock_tables_run(struct session *session, const struct ast_statement *statement) {
    (void)statement;
    if (!session->table_locks->has_locks) return STATUS_OK;
    enum status status =
        session->table_locks->has_read_lock ? STATUS_OK : transaction_commit_implicitly(session);
    return status == STATUS_OK ? release_checked(session) : status;
}
