/* grant.c: GRANT and REVOKE of privileges.
 *
 * A privilege is granted on one of these levels: *.*, a pattern of database names, a table, columns
 * of a table, or a procedure or function. The grantor must hold the privilege with GRANT OPTION on
 * that level or a higher one.
 */
#include "cluster/cluster.h"
#include "cluster/dictionary.h"
#include "cluster/table.h"
#include "sql/catalog/built_in.h"
#include "sql/catalog/definer.h"
#include "sql/catalog/named_grant.h"
#include "sql/catalog/routine.h"
#include "sql/ddl/ddl.h"
#include "sql/ddl/replica.h"
#include "sql/ddl/user.h"

struct grant {
    struct session *session;
    const struct ast_statement *statement;
    const struct ast_grant *ast;
    enum privilege_level level;
    /* The object of the grant. For a routine, `table` holds the routine's name. */
    struct slice database, table;
    uint8_t kind; /* For a routine, its enum ast_routine_kind. */
    /* The privileges that the statement names for the whole object. Those with a column list are
     * not included. */
    uint64_t privileges;
    bool revokes, everything;
    bool has_named; /* The statement names a dynamic privilege that has no bit. */
};

/* ---- resolving and checking the statement ---- */

static enum status level_of(struct grant *grant) {
    const struct ast_grant *ast = grant->ast;
    switch (ast->level) {
    case AST_GRANT_PROXY:
    case AST_GRANT_GLOBAL: grant->level = PRIVILEGE_GLOBAL; return STATUS_OK;
    case AST_GRANT_DATABASE:
        grant->level = PRIVILEGE_DATABASE;
        return catalog_database(grant->session, ast->object.schema, &grant->database);
    case AST_GRANT_TABLE:
        grant->level = PRIVILEGE_TABLE;
        grant->table = ast->object.object;
        return catalog_database(grant->session, ast->object.schema, &grant->database);
    case AST_GRANT_FUNCTION:
    case AST_GRANT_PROCEDURE:
        grant->level = PRIVILEGE_ROUTINE;
        grant->kind = ast->level == AST_GRANT_FUNCTION ? AST_FUNCTION : AST_PROCEDURE;
        grant->table = ast->object.object;
        return catalog_database(grant->session, ast->object.schema, &grant->database);
    case AST_GRANT_ROLE: break; /* role_grant_run handles roles. */
    }
    UNREACHABLE();
}

/* Returns whether an item of the statement's privilege list is USAGE, or ALL as the first item.
 * Neither names a single privilege: ALL is recorded in ast->is_all, and USAGE means none. */
static bool is_collective(const struct ast_privilege *privilege, uint32_t place) {
    if (privilege->is_role || privilege->columns.count > 0) return false;
    bool is_all = slice_equal(privilege->name, SLICE_LITERAL("ALL")) ||
                  slice_equal(privilege->name, SLICE_LITERAL("ALL PRIVILEGES"));
    return slice_equal(privilege->name, SLICE_LITERAL("USAGE")) || (is_all && place == 0);
}

/* NDB shares only the accounts with this privilege among its SQL nodes. Tessera shares them all, so
 * every account has its effect, and it is not recorded. */
static bool is_stored_user(const struct grant *grant, const struct ast_privilege *privilege) {
    return grant->level == PRIVILEGE_GLOBAL && privilege->columns.count == 0 &&
           slice_equal_nocase(privilege->name, SLICE_LITERAL("NDB_STORED_USER"));
}

/* MySQL takes every name that its grammar does not know for that of a dynamic privilege. */
static bool may_be_dynamic(const struct ast_privilege *privilege) {
    const enum privilege_place place = privilege_find(privilege->name);
    return !privilege->is_role &&
           (place == PRIVILEGE_COUNT || (BIT(place) & PRIVILEGES_DYNAMIC) != 0);
}

static enum status privileges_of(struct grant *grant) {
    const struct ast_grant *ast = grant->ast;
    struct session *session = grant->session;
    uint64_t of_level = privilege_of_level(grant->level);
    if (ast->is_all || grant->everything) grant->privileges = of_level & ~PRIVILEGE(GRANT);
    for (uint32_t i = 0; i < ast->privileges.count; i++) {
        const struct ast_privilege *privilege = &ast->privileges.items[i];
        if (is_collective(privilege, i)) continue;
        if (is_stored_user(grant, privilege)) {
            /* The grant option would belong to that privilege alone. */
            if (ast->privileges.count == 1) return STATUS_OK;
            continue;
        }
        if (grant->level != PRIVILEGE_GLOBAL && may_be_dynamic(privilege)) {
            const char *name = session_text(session, privilege->name);
            if (!ast->if_exists)
                return diagnostics_error(session->frame->diagnostics, ER_ILLEGAL_PRIVILEGE_LEVEL,
                                         name);
            diagnostics_warn(session->frame->diagnostics, CONDITION_WARNING,
                             ER_ILLEGAL_PRIVILEGE_LEVEL, name);
            continue;
        }
        if (grant_named_is_dynamic(session, privilege)) {
            grant->has_named = true;
            continue;
        }
        enum privilege_place place = privilege_find(privilege->name);
        if (privilege->is_role)
            return diagnostics_error_text(session->frame->diagnostics, ER_PARSE_ERROR,
                                          "A role cannot be granted or revoked ON an object");
        if (place == PRIVILEGE_COUNT)
            return diagnostics_error(session->frame->diagnostics, ER_SYNTAX_ERROR);
        uint64_t bit = (uint64_t)1 << place;
        bool of_columns = privilege->columns.count > 0;
        bool fits = of_columns ? (privilege_info(place)->levels & PRIVILEGE_COLUMN) != 0 &&
                                     grant->level == PRIVILEGE_TABLE
                               : (of_level & bit) != 0;
        if (!fits && grant->level == PRIVILEGE_DATABASE)
            return diagnostics_error(session->frame->diagnostics, ER_WRONG_USAGE, "DB GRANT",
                                     "GLOBAL PRIVILEGES");
        if (!fits)
            return diagnostics_error(session->frame->diagnostics, ER_ILLEGAL_GRANT_FOR_TABLE);
        if (!of_columns) grant->privileges |= bit;
    }
    if (ast->with_grant || grant->everything) grant->privileges |= PRIVILEGE(GRANT);
    return STATUS_OK;
}

static uint64_t held_by_grantor(const struct grant *grant) {
    struct session *session = grant->session;
    if (grant->level == PRIVILEGE_GLOBAL) return privilege_global(session);
    if (grant->level == PRIVILEGE_DATABASE) return privilege_pattern(session, grant->database);
    if (grant->level == PRIVILEGE_ROUTINE)
        return privilege_routine(session, grant->database, grant->kind, grant->table);
    return privilege_table(session, grant->database, grant->table);
}

/* Returns the missing privilege that MySQL would name in its error about a routine. */
static const char *denied_command(uint64_t missing) {
    if ((missing & PRIVILEGE(ALTER_ROUTINE)) != 0) return "alter routine";
    return (missing & PRIVILEGE(EXECUTE)) != 0 ? "execute" : "grant";
}

static bool names_only_dynamic(const struct grant *grant) {
    uint64_t named = grant->privileges & ~(grant->ast->with_grant ? PRIVILEGE(GRANT) : 0);
    return (named != 0 || grant->has_named) && (named & ~PRIVILEGES_DYNAMIC) == 0;
}

static enum status check_global_grantor(const struct grant *grant) {
    struct session *session = grant->session;
    uint64_t needed = grant->privileges & ~PRIVILEGES_DYNAMIC;
    if (!names_only_dynamic(grant)) needed |= PRIVILEGE(GRANT);
    if ((needed & ~privilege_global(session)) != 0) return privilege_refuse_account(session);
    if ((grant->privileges & PRIVILEGES_DYNAMIC & ~privilege_grantable(session)) == 0 &&
        grant_named_may_grant(session, grant->ast))
        return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_SPECIFIC_ACCESS_DENIED_ERROR,
                             "GRANT OPTION");
}

static enum status check_grantor(const struct grant *grant) {
    if (grant->ast->level == AST_GRANT_PROXY)
        return grant_named_check_proxy(grant->session, grant->ast);
    if (grant->level == PRIVILEGE_GLOBAL) return check_global_grantor(grant);
    struct session *session = grant->session;
    struct arena *arena = session->frame->arena;
    uint64_t held = held_by_grantor(grant), needed = grant->privileges | PRIVILEGE(GRANT);
    if ((needed & ~held) == 0) return STATUS_OK;
    const char *user = arena_text(arena, session_principal(session)->account.user);
    const char *host = arena_text(arena, session_principal(session)->account.host);
    if (grant->level == PRIVILEGE_DATABASE)
        return diagnostics_error(session->frame->diagnostics, ER_DBACCESS_DENIED_ERROR, user, host,
                                 arena_text(arena, grant->database));
    if (grant->level == PRIVILEGE_ROUTINE)
        return diagnostics_error(session->frame->diagnostics, ER_PROCACCESS_DENIED_ERROR,
                                 denied_command(needed & ~held), user, host,
                                 arena_printf(arena, "%s.%s", arena_text(arena, grant->database),
                                              arena_text(arena, grant->table)));
    return privilege_refuse_table(session, "GRANT", grant->table);
}

/* Checks that the grantor holds each column privilege, on those columns or on the whole table. */
static enum status check_column_grantor(const struct grant *grant) {
    const struct ast_name name = {.schema = grant->database, .object = grant->table};
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < grant->ast->privileges.count && status == STATUS_OK; i++) {
        const struct ast_privilege *privilege = &grant->ast->privileges.items[i];
        if (privilege->columns.count == 0) continue;
        status =
            privilege_check_columns(grant->session, (uint64_t)1 << privilege_find(privilege->name),
                                    &name, privilege->columns.items, privilege->columns.count);
    }
    return status;
}

static const struct table_definition *definition_of(const struct grant *grant) {
    struct session *session = grant->session;
    const struct table *table = schema_table(session->schema, grant->database, grant->table);
    const struct virtual_table *system = built_in_table(session, grant->database, grant->table);
    struct view view;
    if (table != NULL) return table->definition;
    if (system != NULL) return system->definition;
    if (!built_in_or_stored_view(session, grant->database, grant->table, &view)) return NULL;
    return view_definition(session, grant->database, grant->table);
}

static enum status refuse_missing_table(const struct grant *grant) {
    struct arena *arena = grant->session->frame->arena;
    return diagnostics_error(grant->session->frame->diagnostics, ER_NO_SUCH_TABLE,
                             arena_text(arena, grant->database), arena_text(arena, grant->table));
}

static enum status check_view_definer(const struct grant *grant) {
    struct session *session = grant->session;
    struct account_name definer;
    struct view view;
    if (!view_find(session, grant->database, grant->table, &view) || view.is_invoker)
        return STATUS_OK;
    view_definer(&view, session->frame->arena, &definer.user, &definer.host);
    return definer_check_of_view(session, &definer);
}

static enum status check_columns(const struct grant *grant) {
    struct arena *arena = grant->session->frame->arena;
    if (grant->level != PRIVILEGE_TABLE || grant->revokes) return STATUS_OK;
    const struct table_definition *table = definition_of(grant);
    for (uint32_t i = 0; i < grant->ast->privileges.count; i++) {
        const struct ast_identifiers *columns = &grant->ast->privileges.items[i].columns;
        if (columns->count == 0) continue;
        if (table == NULL) return refuse_missing_table(grant);
        enum status status = check_view_definer(grant);
        if (status == STATUS_OK) status = view_check_definition(grant->session, table);
        if (status != STATUS_OK) return status;
        for (uint32_t c = 0; c < columns->count; c++)
            if (table_find_column(table, columns->items[c]) < 0)
                return diagnostics_error(grant->session->frame->diagnostics, ER_BAD_FIELD_ERROR,
                                         arena_text(arena, columns->items[c]),
                                         arena_text(arena, grant->table));
    }
    return STATUS_OK;
}

/* Checks that the table of a GRANT exists. A missing table is allowed only if the grant includes
 * CREATE. */
static enum status check_table(const struct grant *grant) {
    struct session *session = grant->session;
    if (grant->level != PRIVILEGE_TABLE || grant->revokes) return STATUS_OK;
    struct view view;
    bool is_there = schema_table(session->schema, grant->database, grant->table) != NULL ||
                    built_in_table(session, grant->database, grant->table) != NULL ||
                    built_in_or_stored_view(session, grant->database, grant->table, &view) ||
                    slice_equal(grant->database, SYSTEM_DATABASE) ||
                    (grant->privileges & PRIVILEGE(CREATE)) != 0;
    return is_there ? STATUS_OK : refuse_missing_table(grant);
}

static enum status check_routine(const struct grant *grant) {
    struct session *session = grant->session;
    const struct ast_name name = {.schema = grant->database, .object = grant->table};
    struct stored_routine stored;
    bool is_there = grant->level != PRIVILEGE_ROUTINE || grant->revokes ||
                    routine_find(session, (enum ast_routine_kind)grant->kind, &name, &stored, NULL);
    if (is_there) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_SP_DOES_NOT_EXIST,
                             routine_kind_name((enum ast_routine_kind)grant->kind),
                             arena_text(session->frame->arena, grant->table));
}

static enum status check_names(const struct grant *grant) {
    const struct ast_set_role *as = grant->ast->grantor;
    struct diagnostics *diagnostics = grant->session->frame->diagnostics;
    if (as != NULL && grant->level != PRIVILEGE_GLOBAL)
        return diagnostics_error(diagnostics, ER_UNSUPPORTED_USE_OF_GRANT_AS);
    if (as != NULL && user_find(grant->session, &as->accounts.items[0]) == NULL)
        return diagnostics_error(diagnostics, ER_UKNOWN_AUTH_ID_OR_ACCESS_DENIED_FOR_GRANT_AS);
    enum status status = check_table(grant);
    if (status == STATUS_OK) status = check_columns(grant);
    return status == STATUS_OK ? check_routine(grant) : status;
}

/* ---- changing one account ---- */

enum grant_direction { GRANT_GIVES, GRANT_REVOKES };

static void change(uint64_t *held, uint64_t privileges, enum grant_direction direction) {
    if (direction == GRANT_REVOKES)
        *held &= ~privileges;
    else
        *held |= privileges;
}

static void change_columns(const struct grant *grant, struct account_table *table) {
    struct arena *arena = grant->session->frame->arena;
    /* A privilege that is revoked on a table is revoked on its columns too. */
    for (uint32_t c = 0; c < table->column_count && grant->revokes; c++)
        table->columns[c].privileges &= ~grant->privileges;
    for (uint32_t i = 0; i < grant->ast->privileges.count; i++) {
        const struct ast_privilege *privilege = &grant->ast->privileges.items[i];
        uint64_t bit = (uint64_t)1 << privilege_find(privilege->name);
        for (uint32_t c = 0; c < privilege->columns.count; c++) {
            struct account_column *column =
                account_column_of(table, privilege->columns.items[c], arena);
            change(&column->privileges, bit, grant->revokes ? GRANT_REVOKES : GRANT_GIVES);
        }
    }
}

/* Applies a GRANT or REVOKE on *.*. WITH GRANT OPTION covers the privileges that the statement
 * names. Granting or revoking the privilege GRANT OPTION by name covers all dynamic privileges that
 * the account holds. */
static void change_global(const struct grant *grant, struct account *account) {
    uint64_t privileges = grant->privileges, grantable = account_grantable(account);
    if (names_only_dynamic(grant)) privileges &= ~PRIVILEGE(GRANT);
    grant_named_change_global(grant->session, grant->statement, privileges, account);
    change(&account->global, privileges, grant->revokes ? GRANT_REVOKES : GRANT_GIVES);
    if ((grant->privileges & PRIVILEGE(GRANT)) != 0)
        change(&grantable, grant->ast->with_grant ? privileges : account->global,
               grant->revokes ? GRANT_REVOKES : GRANT_GIVES);
    account_set_grantable(account, grantable);
}

/* A source accepts the REVOKE of a privilege that is held only globally as a partial revoke. With
 * ALL or IF EXISTS, it does so without partial_revokes too. The binlog does not have that variable,
 * but it must be ON while any account is restricted. */
static bool revokes_partially(const struct grant *grant) {
    if (!session_follows_binlog(grant->session)) return false;
    if (!grant->ast->if_exists && !grant->ast->is_all) return true;
    const struct account *other;
    for (uint32_t i = 0; (other = account_list_at(grant->session->server->accounts, i)) != NULL;
         i++)
        if (named_grant_unrestricted(other, NULL) != other->global) return true;
    return false;
}

/* Applies a GRANT or REVOKE on a database. A GRANT first lifts a partial revoke. */
static void change_database(const struct grant *grant, struct account *account) {
    struct arena *arena = grant->session->frame->arena;
    uint64_t *held = &account_database_of(account, grant->database, arena)->privileges;
    struct named_grant restriction = {NAMED_RESTRICTION, grant->database, SLICE_EMPTY,
                                      grant->privileges};
    if (!grant->revokes) {
        *held |= grant->privileges & ~named_grant_held(account, &restriction);
        named_grant_remove(account, &restriction);
        return;
    }
    restriction.privileges &= account->global & ~*held;
    if (revokes_partially(grant)) named_grant_add(account, &restriction, arena);
    *held &= ~grant->privileges;
}

/* Returns the grantor to store. As in MySQL, that is USER() for a client. */
static struct slice grantor_name(struct session *session) {
    const struct principal *principal = session_principal(session);
    struct arena *arena = session->frame->arena;
    if (principal->kind == PRINCIPAL_CLIENT) return session->identity->user_at_host;
    return slice_of_text(arena_printf(arena, "%s@%s", arena_text(arena, principal->account.user),
                                      arena_text(arena, principal->account.host)));
}

static void apply(const struct grant *grant, struct account *account) {
    struct arena *arena = grant->session->frame->arena;
    if (grant->everything) {
        account->global = 0;
        account_set_grantable(account, 0);
        account->database_count = account->table_count = account->routine_count = 0;
        for (uint32_t i = 0; i < account->named_count; i++)
            if (account->named[i].kind != NAMED_PROXY) account->named[i].privileges = 0;
        return; /* REVOKE ALL does not revoke roles. */
    }
    if (grant->ast->level == AST_GRANT_PROXY) {
        grant_named_change_proxy(grant->session, grant->statement, account);
    } else if (grant->level == PRIVILEGE_GLOBAL) {
        change_global(grant, account);
    } else if (grant->level == PRIVILEGE_DATABASE) {
        change_database(grant, account);
    } else if (grant->level == PRIVILEGE_ROUTINE) {
        struct account_routine *routine =
            account_routine_of(account, grant->database, grant->kind, grant->table, arena);
        routine->grantor = grantor_name(grant->session);
        change(&routine->privileges, grant->privileges,
               grant->revokes ? GRANT_REVOKES : GRANT_GIVES);
    } else {
        struct account_table *table =
            account_table_of(account, grant->database, grant->table, arena);
        table->grantor = grantor_name(grant->session);
        change(&table->privileges, grant->privileges, grant->revokes ? GRANT_REVOKES : GRANT_GIVES);
        change_columns(grant, table);
    }
}

/* Before MySQL 8.3, a REVOKE could also name privileges that the account lacked. A replica would
 * refuse such a statement, because Tessera's binlog does not pass the version on. */
static bool may_revoke_unheld(struct session *session) {
    return settings_read(session, AST_SCOPE_SESSION, VARIABLE_original_server_version).u < 80300 &&
           !ddl_is_logged(session);
}

/* Returns whether each privilege that is named on a column is held on that column. */
static bool holds_columns(const struct grant *grant, struct account_table *table) {
    struct arena *arena = grant->session->frame->arena;
    for (uint32_t i = 0; i < grant->ast->privileges.count; i++) {
        const struct ast_privilege *privilege = &grant->ast->privileges.items[i];
        for (uint32_t c = 0; c < privilege->columns.count; c++) {
            uint64_t held =
                account_column_of(table, privilege->columns.items[c], arena)->privileges;
            if (held != 0 && may_revoke_unheld(grant->session)) continue;
            if ((held >> privilege_find(privilege->name) & 1) == 0) return false;
        }
    }
    return true;
}

/* Returns whether the account has the grants that a REVOKE names, on exactly that level. The
 * account must be a copy, because looking an entry up adds it. */
static bool holds_revoked(const struct grant *grant, struct account *account) {
    struct arena *arena = grant->session->frame->arena;
    uint64_t held;
    if (session_follows_binlog(grant->session)) return true;
    if (grant->ast->level == AST_GRANT_PROXY)
        return grant_named_holds_proxy(grant->session, grant->ast, account);
    if (grant->level == PRIVILEGE_GLOBAL || grant->everything) return true;
    if (grant->level == PRIVILEGE_DATABASE) {
        held = account_database_of(account, grant->database, arena)->privileges;
    } else if (grant->level == PRIVILEGE_ROUTINE) {
        held = account_routine_of(account, grant->database, grant->kind, grant->table, arena)
                   ->privileges;
    } else {
        struct account_table *table =
            account_table_of(account, grant->database, grant->table, arena);
        if (!holds_columns(grant, table)) return false;
        held = table->privileges;
        for (uint32_t c = 0; c < table->column_count; c++) held |= table->columns[c].privileges;
    }
    return held != 0 && (grant->ast->is_all || (grant->privileges & ~held) == 0 ||
                         may_revoke_unheld(grant->session));
}

/* Checks that the account exists and, for REVOKE, that it has the grant. With IGNORE UNKNOWN USER a
 * missing account is only a warning, and with IF EXISTS so is a missing grant. */
static enum status check_grantee(const struct grant *grant, const struct ast_account *ast) {
    struct session *session = grant->session;
    struct diagnostics *diagnostics = session->frame->diagnostics;
    struct arena *arena = session->frame->arena;
    struct slice user_slice, host_slice;
    user_name(session, ast, &user_slice, &host_slice);
    const char *user = arena_text(arena, user_slice), *host = arena_text(arena, host_slice);
    const struct account *found = user_find(session, ast);
    if (found == NULL && grant->ast->ignore_unknown_user) {
        diagnostics_warn(diagnostics, CONDITION_WARNING, ER_USER_DOES_NOT_EXIST, user);
        return STATUS_OK;
    }
    if (!grant->revokes) {
        if (found == NULL) return diagnostics_error(diagnostics, ER_CANT_CREATE_USER_WITH_GRANT);
        if ((grant->privileges & PRIVILEGE(SYSTEM_USER)) == 0 || !role_is_mandatory(session, found))
            return STATUS_OK;
        return diagnostics_error(diagnostics, ER_CANNOT_GRANT_SYSTEM_PRIV_TO_MANDATORY_ROLE, user,
                                 host, "SYSTEM_USER");
    }
    if (found == NULL && grant->everything) return diagnostics_error(diagnostics, ER_REVOKE_GRANTS);
    if (found != NULL && holds_revoked(grant, account_copy(found, arena))) return STATUS_OK;
    enum mysql_error error = grant->level == PRIVILEGE_TABLE     ? ER_NONEXISTING_TABLE_GRANT
                             : grant->level == PRIVILEGE_ROUTINE ? ER_NONEXISTING_PROC_GRANT
                                                                 : ER_NONEXISTING_GRANT;
    const char *object = arena_text(arena, grant->table);
    if (found == NULL || !grant->ast->if_exists)
        return diagnostics_error(diagnostics, error, user, host, object);
    diagnostics_warn(diagnostics, CONDITION_WARNING, error, user, host, object);
    return STATUS_OK;
}

static void change_account(struct user_changes *changes, const struct grant *grant,
                           const struct ast_account *ast) {
    const struct account *found = user_find(grant->session, ast);
    /* A missing account is allowed by IGNORE UNKNOWN USER. */
    if (found != NULL) apply(grant, user_changes_edit(changes, found));
}

bool grant_revokes_everything(const struct ast_statement *statement) {
    const struct ast_grant *ast = statement->grant;
    return ast->everything ||
           (statement->kind == AST_REVOKE && ast->is_all && ast->level == AST_GRANT_GLOBAL);
}

static enum status grant_of(struct session *session, const struct ast_statement *statement,
                            struct grant *grant) {
    *grant = (struct grant){.session = session,
                            .statement = statement,
                            .ast = statement->grant,
                            .revokes = statement->kind == AST_REVOKE,
                            .everything = grant_revokes_everything(statement)};
    enum status status = level_of(grant);
    if (status == STATUS_OK) status = ddl_name_fits(session, grant->database);
    if (status == STATUS_OK) status = ddl_name_fits(session, grant->table);
    grant->database = arena_copy(session->frame->arena, grant->database);
    return status == STATUS_OK ? privileges_of(grant) : status;
}

enum status grant_check_grantor(struct session *session, const struct ast_statement *statement) {
    struct grant grant;
    enum status status = grant_of(session, statement, &grant);
    if (status == STATUS_OK &&
        slice_equal_nocase(grant.database, SLICE_LITERAL("information_schema")))
        return privilege_check_database(session, PRIVILEGES_ALL, grant.database);
    if (status == STATUS_OK) status = check_grantor(&grant);
    return status == STATUS_OK ? check_column_grantor(&grant) : status;
}

/* MySQL grants only what can be done with its performance schema, where most tables are read-only.
 */
static const char *grant_obstacle(const struct grant *grant) {
    uint64_t allowed = PRIVILEGE(SELECT) | PRIVILEGE(GRANT);
    if (!slice_equal(grant->database, SLICE_LITERAL("performance_schema"))) return NULL;
    if (grant->level == PRIVILEGE_DATABASE)
        allowed |= PRIVILEGE(INSERT) | PRIVILEGE(UPDATE) | PRIVILEGE(DELETE) | PRIVILEGE(DROP) |
                   PRIVILEGE(LOCK_TABLES);
    if (slice_has_prefix(grant->table, SLICE_LITERAL("setup_"))) allowed |= PRIVILEGE(UPDATE);
    return (grant->privileges & ~allowed) == 0 ? NULL
                                               : "have these privileges on performance_schema";
}

static enum status collect_grants(struct user_changes *changes,
                                  const struct ast_statement *statement) {
    struct session *session = changes->session;
    const struct ast_accounts *accounts = &statement->grant->accounts;
    struct grant grant;
    enum status status = grant_of(session, statement, &grant);
    if (status == STATUS_OK) ddl_note_obstacle(session, grant_obstacle(&grant));
    /* A source may have objects that are filtered out here, or that only MySQL has. */
    if (status == STATUS_OK && !session_follows_binlog(session)) status = check_names(&grant);
    for (uint32_t i = 0; i < accounts->count && status == STATUS_OK; i++) {
        status = user_check_lengths(session, &accounts->items[i]);
        if (status == STATUS_OK && i > 0) status = user_yield(session);
        if (status == STATUS_OK) status = check_grantee(&grant, &accounts->items[i]);
        if (status == STATUS_OK) change_account(changes, &grant, &accounts->items[i]);
    }
    return status;
}

enum status grant_run(struct session *session, const struct ast_statement *statement) {
    if (statement->grant->level == AST_GRANT_ROLE) return role_grant_run(session, statement);
    return user_changes_run(session, statement, collect_grants);
}

void grant_routine_to_creator(struct user_changes *changes, struct slice database, uint8_t kind,
                              struct slice name) {
    static const struct ast_grant plain;
    static const struct ast_account self = {.is_current = true};
    const struct grant grant = {.session = changes->session,
                                .ast = &plain,
                                .level = PRIVILEGE_ROUTINE,
                                .database = database,
                                .table = name,
                                .kind = kind,
                                .privileges = PRIVILEGE(EXECUTE) | PRIVILEGE(ALTER_ROUTINE)};
    /* MySQL does not log this grant, so a channel derives it from the privileges of the invoker. */
    struct frame *frame = changes->session->frame;
    struct principal *own = frame->principal;
    struct principal invoker = {
        .kind = PRINCIPAL_DEFINER, .account = own->account, .arena = frame->arena};
    if (changes->session->is_applier) frame->principal = &invoker;
    if ((grant.privileges & ~held_by_grantor(&grant)) != 0) change_account(changes, &grant, &self);
    frame->principal = own;
}

void grant_forget_routine(struct user_changes *changes, struct slice database, uint8_t kind,
                          struct slice name) {
    struct account_list *list = changes->session->server->accounts;
    const struct account *holder;
    account_list_renew(list, changes->session->schema);
    for (uint32_t i = 0; (holder = account_list_at(list, i)) != NULL; i++)
        if (account_routine_find(holder, database, kind, name) != NULL)
            account_routine_find(user_changes_edit(changes, holder), database, kind, name)
                ->privileges = 0;
}
