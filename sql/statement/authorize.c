/* authorize.c: the privileges that statements need on databases and their objects.
 *
 * The rules follow "Privileges Provided by MySQL" in the MySQL 8.4 manual.
 */
#include "sql/statement/authorize.h"

#include "sql/catalog/built_in.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/routine.h"

/* The limit on the "old TO new" pairs of one RENAME TABLE. It is checked before the table locks,
 * because they and the statement compare each pair with all others without yielding. */
#define RENAME_PAIRS_MAX 1024

enum status needs_nothing(struct session *session, const struct ast_statement *statement) {
    (void)session, (void)statement;
    return STATUS_OK;
}

enum status needs_checked_by_binder(struct session *session,
                                    const struct ast_statement *statement) {
    return needs_nothing(session, statement);
}

/* ---- names ---- */

static enum status on_database(struct session *session, uint64_t needed, struct slice written) {
    struct slice database;
    enum status status = catalog_database(session, written, &database);
    return status == STATUS_OK ? privilege_check_database(session, needed, database) : status;
}

static enum status any_in_database(struct session *session, struct slice written) {
    struct slice database;
    enum status status = catalog_database(session, written, &database);
    return status == STATUS_OK ? privilege_check_listing(session, database) : status;
}

/* Checks privileges on a table or view of the dictionary, even if a temporary table hides its name.
 */
static enum status on_stored(struct session *session, uint64_t needed,
                             const struct ast_name *name) {
    struct slice database;
    enum status status = catalog_database(session, name->schema, &database);
    return status == STATUS_OK ? privilege_check_table(session, needed, database, name->object)
                               : status;
}

/* Checks the right to create an object that hides a built-in one (BUILT-IN-4). */
static enum status for_hiding(struct session *session, struct slice database, struct slice name) {
    if ((privilege_global(session) & PRIVILEGE(SUPER)) != 0) return STATUS_OK;
    struct arena *arena = session->frame->arena;
    return diagnostics_error_text(session->frame->diagnostics, ER_SPECIFIC_ACCESS_DENIED_ERROR,
                                  "Access denied; you need the SUPER privilege to create '%.192s' "
                                  "in '%s', because it could hide a built-in object of that schema",
                                  arena_text(arena, name), arena_text(arena, database));
}

/* Checks privileges on the name that a table or view is about to get. */
static enum status on_new_name(struct session *session, uint64_t needed,
                               const struct ast_name *name) {
    const struct slice database = name->schema.size > 0 ? name->schema : session->frame->database;
    enum status status = on_stored(session, needed, name);
    if (status != STATUS_OK || !built_in_has_name(session, database, name->object)) return status;
    return for_hiding(session, database, name->object);
}

static bool is_temporary(const struct session *session, const struct ast_name *name) {
    struct slice database = name->schema.size > 0 ? name->schema : session->frame->database;
    return temporary_find(session, database, name->object) != NULL;
}

/* Checks privileges on a table. A session needs none on its own temporary tables. */
static enum status on_table(struct session *session, uint64_t needed, const struct ast_name *name) {
    return is_temporary(session, name) ? STATUS_OK : on_stored(session, needed, name);
}

static enum status for_describe(struct session *session, const struct ast_name *name) {
    struct slice database;
    enum status status = catalog_database(session, name->schema, &database);
    if (status != STATUS_OK || is_temporary(session, name)) return status;
    return privilege_check_describe(session, database, name->object);
}

/* Checks that the privileges are held on the table or on at least one of its columns. */
static enum status on_some_column(struct session *session, uint64_t needed,
                                  const struct ast_name *written) {
    struct ast_name name = {.object = written->object};
    enum status status = catalog_database(session, written->schema, &name.schema);
    if (status != STATUS_OK || is_temporary(session, &name)) return status;
    return privilege_check_columns(session, needed, &name, NULL, 0);
}

/* ---- tables and views ---- */

/* Checks REFERENCES on the parent tables. A parent is always a stored table, even if a temporary
 * table has the same name. The parents' columns are checked when the keys are made. */
static enum status on_parents(struct session *session, const struct ast_create_table *create) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < create->elements.keys.count && status == STATUS_OK; i++) {
        const struct ast_foreign_key *foreign_key = create->elements.keys.items[i]->foreign_key;
        if (foreign_key == NULL) continue;
        struct ast_name parent = foreign_key->table;
        if (parent.schema.size == 0) parent.schema = create->table.schema;
        status = catalog_database(session, parent.schema, &parent.schema);
        if (status == STATUS_OK)
            status = privilege_check_columns(session, PRIVILEGE(REFERENCES), &parent, NULL, 0);
    }
    return status;
}

enum status needs_for_create_table(struct session *session, const struct ast_statement *statement) {
    const struct ast_create_table *create = statement->create_table;
    uint64_t needed = PRIVILEGE(CREATE) | (create->query != NULL ? PRIVILEGE(INSERT) : 0);
    enum status status =
        create->is_temporary
            ? on_database(session, PRIVILEGE(CREATE_TEMPORARY_TABLES), create->table.schema)
            : on_new_name(session, needed, &create->table);
    if (status != STATUS_OK) return status;
    return create->is_like ? on_table(session, PRIVILEGE(SELECT), &create->like)
                           : on_parents(session, create);
}

static enum status for_alter_action(struct session *session, const struct ast_name *table,
                                    const struct ast_alter *action) {
    const uint64_t of_new_name = PRIVILEGE(CREATE) | PRIVILEGE(INSERT);
    const uint64_t of_exchange = of_new_name | PRIVILEGE(ALTER) | PRIVILEGE(DROP);
    enum status status;
    switch ((int)action->kind) {
    case AST_ALTER_RENAME_TABLE:
        status = on_table(session, PRIVILEGE(ALTER) | PRIVILEGE(DROP), table);
        return status == STATUS_OK ? on_new_name(session, of_new_name, &action->table) : status;
    case AST_ALTER_EXCHANGE_PARTITION:
        status = on_stored(session, of_exchange, table);
        return status == STATUS_OK ? on_stored(session, of_exchange, &action->table) : status;
    case AST_ALTER_DROP_PARTITIONS:
        return on_table(session, PRIVILEGE(ALTER) | PRIVILEGE(DROP), table);
    case AST_ALTER_TRUNCATE_PARTITIONS: return on_table(session, PRIVILEGE(DROP), table);
    case AST_ALTER_MAINTAIN_PARTITIONS:
        if (slice_equal_nocase(action->word, SLICE_LITERAL("REBUILD"))) break;
        return on_table(session, PRIVILEGE(SELECT) | PRIVILEGE(INSERT), table);
    }
    return on_table(session, PRIVILEGE(ALTER), table);
}

enum status needs_for_alter_table(struct session *session, const struct ast_statement *statement) {
    const struct ast_alter_table *alter = statement->alter_table;
    enum status status = STATUS_OK;
    if (alter->actions.count == 0) return on_table(session, PRIVILEGE(ALTER), &alter->table);
    for (uint32_t i = 0; i < alter->actions.count && status == STATUS_OK; i++)
        status = for_alter_action(session, &alter->table, &alter->actions.items[i]);
    return status;
}

enum status needs_for_index(struct session *session, const struct ast_statement *statement) {
    return on_table(session, PRIVILEGE(INDEX),
                    statement->kind == AST_CREATE_INDEX ? &statement->create_index->table
                                                        : &statement->drop_index->table);
}

/* Checks DROP TABLE, DROP VIEW and TRUNCATE. */
enum status needs_for_drop(struct session *session, const struct ast_statement *statement) {
    const struct ast_names *names = &statement->drop->names;
    enum status status = STATUS_OK;
    if (statement->drop->is_temporary) return STATUS_OK;
    for (uint32_t i = 0; i < names->count && status == STATUS_OK; i++)
        status = statement->kind == AST_DROP_VIEW
                     ? on_stored(session, PRIVILEGE(DROP), &names->items[i])
                     : on_table(session, PRIVILEGE(DROP), &names->items[i]);
    return status;
}

enum status needs_for_rename_table(struct session *session, const struct ast_statement *statement) {
    const struct ast_rename *rename = statement->rename;
    enum status status = STATUS_OK;
    if (rename->from.count > RENAME_PAIRS_MAX)
        return diagnostics_unsupported_count(session->frame->diagnostics, RENAME_PAIRS_MAX,
                                             "renames in one RENAME TABLE");
    for (uint32_t i = 0; i < rename->from.count && status == STATUS_OK; i++) {
        status = on_stored(session, PRIVILEGE(ALTER) | PRIVILEGE(DROP), &rename->from.items[i]);
        if (status == STATUS_OK)
            status =
                on_new_name(session, PRIVILEGE(CREATE) | PRIVILEGE(INSERT), &rename->to.items[i]);
    }
    return status;
}

enum status needs_for_view(struct session *session, const struct ast_statement *statement) {
    const struct ast_create_view *view = statement->create_view;
    bool replaces = view->or_replace || statement->kind == AST_ALTER_VIEW;
    return on_new_name(session, PRIVILEGE(CREATE_VIEW) | (replaces ? PRIVILEGE(DROP) : 0),
                       &view->name);
}

enum status needs_for_database(struct session *session, const struct ast_statement *statement) {
    uint64_t needed = statement->kind == AST_CREATE_DATABASE  ? PRIVILEGE(CREATE)
                      : statement->kind == AST_ALTER_DATABASE ? PRIVILEGE(ALTER)
                                                              : PRIVILEGE(DROP);
    return on_database(session, needed, statement->database->name);
}

/* The handler checks the privileges for the views and stored programs that it finds. */
enum status needs_for_clone(struct session *session, const struct ast_statement *statement) {
    const bool is_clone = statement->kind == AST_CLONE;
    const struct ast_name *source =
        is_clone ? &statement->clone->source : &statement->flashback->source;
    const struct ast_name *target =
        is_clone ? &statement->clone->target : &statement->flashback->target;
    const uint64_t writes = PRIVILEGE(CREATE) | PRIVILEGE(INSERT);
    const uint64_t reads =
        PRIVILEGE(SELECT) | (is_clone && statement->clone->as_of == NULL ? 0 : PRIVILEGE(DROP));
    if (target->object.size == 0) {
        const enum status status = on_database(session, writes, target->schema);
        return status == STATUS_OK ? on_database(session, reads, source->schema) : status;
    }
    const enum status status = on_new_name(session, writes, target);
    return status == STATUS_OK ? on_stored(session, reads, source) : status;
}

enum status needs_for_use(struct session *session, const struct ast_statement *statement) {
    return privilege_check_use(session, statement->use->database);
}

enum status needs_for_load(struct session *session, const struct ast_statement *statement) {
    const struct ast_load *load = statement->load;
    if (!load->is_local && (privilege_global(session) & PRIVILEGE(FILE)) == 0)
        return privilege_refuse_account(session);
    uint64_t replaces = load->duplicate == AST_LOAD_REPLACE ? PRIVILEGE(DELETE) : 0;
    return on_some_column(session, PRIVILEGE(INSERT) | replaces, &load->table);
}

/* HANDLER .. READ runs as a query, so the binder checks each read again. */
enum status needs_for_handler(struct session *session, const struct ast_statement *statement) {
    const struct ast_table_handler *handler = statement->table_handler;
    if (handler->kind != AST_HANDLER_OPEN) return STATUS_OK;
    return on_table(session, PRIVILEGE(SELECT), &handler->table);
}

/* CHECK TABLE reads the rows with the caller's privileges, as CHECKSUM TABLE does. */
enum status needs_for_maintenance(struct session *session, const struct ast_statement *statement) {
    const struct ast_names *tables = &statement->maintain->tables;
    bool only_reads = statement->kind == AST_CHECK_TABLE || statement->kind == AST_CHECKSUM_TABLE;
    uint64_t needed = PRIVILEGE(SELECT) | (only_reads ? 0 : PRIVILEGE(INSERT));
    for (uint32_t i = 0; i < statement->maintain->options.count; i++)
        if (slice_is_word(statement->maintain->options.items[i], "USE_FRM"))
            needed |= PRIVILEGE(ALTER) | PRIVILEGE(DELETE); /* It gives up rows (R17). */
        else if (!only_reads && slice_is_word(statement->maintain->options.items[i], "EXTENDED"))
            needed |= PRIVILEGE(UPDATE); /* It computes the generated columns again. */
    enum status status = STATUS_OK;
    if (statement->kind == AST_OPTIMIZE_TABLE && statement->maintain->no_write_to_binlog)
        status = privilege_check_global(session, PRIVILEGE(OPTIMIZE_LOCAL_TABLE));
    for (uint32_t i = 0; i < tables->count && status == STATUS_OK; i++)
        status = on_table(session, needed, &tables->items[i]);
    return status;
}

/* As in MySQL, any privilege on the table suffices, although the error names INDEX. */
enum status needs_for_key_cache(struct session *session, const struct ast_statement *statement) {
    const struct ast_names *tables = &statement->maintain->tables;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < tables->count && status == STATUS_OK; i++) {
        const struct ast_name *name = &tables->items[i];
        struct slice database;
        status = catalog_database(session, name->schema, &database);
        if (status == STATUS_OK && !privilege_sees_definition(session, database, name->object))
            status = on_table(session, PRIVILEGE(INDEX), name);
    }
    return status;
}

enum status needs_for_lock_tables(struct session *session, const struct ast_statement *statement) {
    const struct ast_lock_tables *locks = statement->lock_tables;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < locks->count && status == STATUS_OK; i++) {
        const struct ast_name *name = &locks->items[i].table;
        struct slice database = name->schema.size > 0 ? name->schema : session->frame->database;
        if (is_temporary(session, name) || catalog_is_virtual(database)) continue;
        status = on_database(session, PRIVILEGE(LOCK_TABLES), database);
        if (status == STATUS_OK) status = on_stored(session, PRIVILEGE(SELECT), name);
    }
    return status;
}

/* ---- stored programs ---- */

static enum status on_routine(struct session *session, uint64_t needed, enum ast_routine_kind kind,
                              const struct ast_name *written) {
    struct ast_name name = {.object = written->object};
    enum status status = catalog_database(session, written->schema, &name.schema);
    return status == STATUS_OK ? privilege_check_routine(session, needed, (uint8_t)kind, &name)
                               : status;
}

enum status needs_for_create_routine(struct session *session,
                                     const struct ast_statement *statement) {
    const struct ast_name *name = &statement->routine->name;
    const struct slice database = name->schema.size > 0 ? name->schema : session->frame->database;
    enum status status = on_database(session, PRIVILEGE(CREATE_ROUTINE), name->schema);
    /* Many spellings of a function's name are equal, so every function in sys counts. */
    const bool may_hide =
        statement->routine->kind == AST_FUNCTION && slice_equal(database, SYS_DATABASE);
    return status == STATUS_OK && may_hide ? for_hiding(session, database, name->object) : status;
}

enum status needs_for_change_routine(struct session *session,
                                     const struct ast_statement *statement) {
    const struct ast_routine *routine = statement->routine;
    return on_routine(session, PRIVILEGE(ALTER_ROUTINE), routine->kind, &routine->name);
}

enum status needs_for_call(struct session *session, const struct ast_statement *statement) {
    return on_routine(session, PRIVILEGE(EXECUTE), AST_PROCEDURE, &statement->call->name);
}

enum status needs_for_create_trigger(struct session *session,
                                     const struct ast_statement *statement) {
    const struct ast_routine *trigger = statement->routine;
    struct ast_name table = trigger->table;
    if (table.schema.size == 0) table.schema = trigger->name.schema;
    return on_stored(session, PRIVILEGE(TRIGGER), &table);
}

/* Returns whether the principal holds TRIGGER on the trigger's table, which requires looking the
 * trigger up first. An account with no privilege in the database is refused even if there is no
 * such trigger, so that it cannot learn which triggers exist (AUTHORIZE-2). *table_out receives a
 * name for the error message: the table's if the principal may see that table, and otherwise the
 * trigger's. */
static bool may_use_trigger(struct session *session, struct slice database, struct slice name,
                            struct slice *table_out) {
    struct stored_triggers triggers;
    uint32_t place;
    *table_out = name;
    if (!privilege_any_in_database(session, database)) return false;
    if (!trigger_find(session, database, name, &triggers, &place)) return true;
    struct slice table = triggers.items[place].table;
    if (privilege_any_on_table(session, database, table)) *table_out = table;
    return (privilege_table(session, database, table) & PRIVILEGE(TRIGGER)) != 0;
}

enum status needs_for_drop_trigger(struct session *session, const struct ast_statement *statement) {
    const struct ast_name *name = &statement->routine->name;
    struct slice database, table;
    enum status status = catalog_database(session, name->schema, &database);
    if (status != STATUS_OK || may_use_trigger(session, database, name->object, &table))
        return status;
    return privilege_refuse_table(session, "TRIGGER", table);
}

enum status needs_for_event(struct session *session, const struct ast_statement *statement) {
    const struct ast_routine *event = statement->routine;
    const struct ast_name *new_name = &event->schedule.new_name;
    enum status status = on_database(session, PRIVILEGE(EVENT), event->name.schema);
    if (status != STATUS_OK || new_name->object.size == 0) return status;
    return on_database(session, PRIVILEGE(EVENT), new_name->schema);
}

/* ---- SHOW ---- */

enum status needs_for_describe(struct session *session, const struct ast_statement *statement) {
    return for_describe(session, &statement->describe->table);
}

/* Checks SHOW CREATE TABLE. If the name turns out to be a view, the code that runs the statement
 * also requires SHOW VIEW. */
static enum status for_show_create_table(struct session *session, const struct ast_name *name) {
    struct slice database;
    enum status status = catalog_database(session, name->schema, &database);
    if (status != STATUS_OK || is_temporary(session, name) || catalog_is_virtual(database) ||
        privilege_sees_definition(session, database, name->object))
        return status;
    return privilege_refuse_table(session, "SHOW", name->object);
}

static enum status for_show_create_trigger(struct session *session, const struct ast_name *name) {
    struct slice database, table;
    enum status status = catalog_database(session, name->schema, &database);
    if (status != STATUS_OK || may_use_trigger(session, database, name->object, &table))
        return status;
    return privilege_check_global(session, PRIVILEGE(TRIGGER));
}

static enum status for_show_of_table(struct session *session, const struct ast_show *show) {
    struct ast_name name = show->name;
    if (show->schema.size > 0) name.schema = show->schema;
    return for_describe(session, &name);
}

static enum status for_show_events(struct session *session, struct slice written) {
    struct slice database = written.size > 0 ? written : session->frame->database;
    return catalog_is_virtual(database) ? STATUS_OK
                                        : on_database(session, PRIVILEGE(EVENT), database);
}

enum status needs_for_show(struct session *session, const struct ast_statement *statement) {
    const struct ast_show *show = statement->show;
    switch (show->kind) {
    case AST_SHOW_TABLES:
    case AST_SHOW_TABLE_STATUS:
    case AST_SHOW_TRIGGERS: return any_in_database(session, show->schema);
    case AST_SHOW_CREATE_DATABASE: return privilege_check_use(session, show->name.object);
    case AST_SHOW_EVENTS: return for_show_events(session, show->schema);
    case AST_SHOW_CREATE_EVENT: return on_database(session, PRIVILEGE(EVENT), show->name.schema);
    case AST_SHOW_COLUMNS:
    case AST_SHOW_INDEX: return for_show_of_table(session, show);
    case AST_SHOW_CREATE_TABLE: return for_show_create_table(session, &show->name);
    case AST_SHOW_CREATE_VIEW: return on_stored(session, PRIVILEGE(SELECT), &show->name);
    case AST_SHOW_CREATE_TRIGGER: return for_show_create_trigger(session, &show->name);
    case AST_SHOW_GRANTS:
    case AST_SHOW_CREATE_USER: return needs_for_show_account(session, show);
    case AST_SHOW_ENGINE: return privilege_check_global(session, PRIVILEGE(PROCESS));
    case AST_SHOW_BINARY_LOGS:
    case AST_SHOW_BINARY_LOG_STATUS:
    case AST_SHOW_REPLICA_STATUS:
        return privilege_check_global(session, PRIVILEGE(SUPER) | PRIVILEGE(REPLICATION_CLIENT));
    case AST_SHOW_BINLOG_EVENTS:
    case AST_SHOW_RELAYLOG_EVENTS:
    case AST_SHOW_REPLICAS: return privilege_check_global(session, PRIVILEGE(REPLICATION_SLAVE));
    /* The following need no privilege, because they treat an object that the principal may not see
     * as absent. */
    case AST_SHOW_DATABASES:
    case AST_SHOW_OPEN_TABLES:
    case AST_SHOW_PROCESSLIST:
    case AST_SHOW_PROCEDURE_STATUS:
    case AST_SHOW_FUNCTION_STATUS:
    case AST_SHOW_CREATE_PROCEDURE:
    case AST_SHOW_CREATE_FUNCTION: return STATUS_OK;
    case AST_SHOW_PROCEDURE_CODE:
    case AST_SHOW_FUNCTION_CODE:
        return privilege_check_global(session, PRIVILEGE(SELECT) | PRIVILEGE(SHOW_ROUTINE));
    /* The following show the session's own state, or facts that any account may see. */
    case AST_SHOW_STATUS:
    case AST_SHOW_VARIABLES:
    case AST_SHOW_WARNINGS:
    case AST_SHOW_ERRORS:
    case AST_SHOW_COUNT_WARNINGS:
    case AST_SHOW_COUNT_ERRORS:
    case AST_SHOW_ENGINES:
    case AST_SHOW_COLLATION:
    case AST_SHOW_CHARSET:
    case AST_SHOW_PRIVILEGES:
    case AST_SHOW_PLUGINS:
    case AST_SHOW_PROFILE:
    case AST_SHOW_PROFILES:
    case AST_SHOW_PARSE_TREE: return STATUS_OK;
    }
    UNREACHABLE();
}
