/* authorize_server.c: the privileges that are needed to set variables and to administer the server.
 */
#include "sql/catalog/privilege.h"
#include "sql/catalog/variable_privilege.h"
#include "sql/statement/authorize.h"

/* ---- SET ---- */

static enum status for_persist_only(struct session *session) {
    const uint64_t both = PRIVILEGE(SYSTEM_VARIABLES_ADMIN) | PRIVILEGE(PERSIST_RO_VARIABLES_ADMIN);
    if ((both & ~privilege_global(session)) == 0) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_PERSIST_ONLY_ACCESS_DENIED_ERROR,
                             "SYSTEM_VARIABLES_ADMIN and PERSIST_RO_VARIABLES_ADMIN");
}

/* Checks the privileges for setting one system variable. As in MySQL, a variable that is unknown,
 * read-only or without this scope passes here, and SET then reports that error instead of an access
 * error. */
static enum status for_system_variable(struct session *session, const struct ast_setting *setting) {
    enum variable variable = variable_find(setting->name);
    if (variable == VARIABLE_COUNT || variable_info(variable)->change == VARIABLE_FIXED)
        return STATUS_OK;
    bool has_global = (variable_info(variable)->scope & VARIABLE_GLOBAL) != 0;
    uint64_t needed = 0;
    switch (setting->scope) {
    case AST_SCOPE_PERSIST_ONLY: return has_global ? for_persist_only(session) : STATUS_OK;
    case AST_SCOPE_PERSIST:
    case AST_SCOPE_GLOBAL: needed = has_global ? SETS_GLOBALS : 0; break;
    case AST_SCOPE_NONE:
    case AST_SCOPE_LOCAL:
    case AST_SCOPE_SESSION: needed = variable_session_privileges(variable); break;
    }
    return needed == 0 ? STATUS_OK : privilege_check_global(session, needed);
}

enum status needs_for_set(struct session *session, const struct ast_statement *statement) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < statement->set->count && status == STATUS_OK; i++) {
        const struct ast_setting *setting = &statement->set->items[i];
        switch (setting->kind) {
        case AST_SET_SYSTEM: status = for_system_variable(session, setting); break;
        case AST_SET_USER:
        case AST_SET_NAMES:
        case AST_SET_CHARSET: break;
        }
    }
    return status;
}

enum status needs_for_set_transaction(struct session *session,
                                      const struct ast_statement *statement) {
    enum ast_scope scope = statement->set_transaction->scope;
    bool is_own = scope == AST_SCOPE_NONE || scope == AST_SCOPE_SESSION || scope == AST_SCOPE_LOCAL;
    return is_own ? STATUS_OK : privilege_check_global(session, SETS_GLOBALS);
}

/* ---- FLUSH and RESET ---- */

/* Checks the options of FLUSH. RELOAD allows all of them, and some also have a narrower privilege.
 */
static enum status for_options(struct session *session, const struct ast_identifiers *options) {
    static const struct {
        const char *option;
        uint64_t privileges;
    } narrower[] = {{"OPTIMIZER_COSTS", PRIVILEGE(FLUSH_OPTIMIZER_COSTS)},
                    {"PRIVILEGES", PRIVILEGE(FLUSH_PRIVILEGES)},
                    {"STATUS", PRIVILEGE(FLUSH_STATUS)},
                    {"TABLES", PRIVILEGE(FLUSH_TABLES)},
                    {"USER_RESOURCES", PRIVILEGE(FLUSH_USER_RESOURCES)}};
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < options->count && status == STATUS_OK; i++) {
        uint64_t enough = PRIVILEGE(RELOAD);
        for (size_t k = 0; k < ARRAY_COUNT(narrower); k++)
            if (slice_is_word(options->items[i], narrower[k].option))
                enough |= narrower[k].privileges;
        status = privilege_check_global(session, enough);
    }
    return status;
}

struct ast_statement flush_as_lock_tables(struct session *session, const struct ast_names *tables) {
    struct arena *arena = session->frame->arena;
    struct ast_lock_tables *locks = arena_new(arena, struct ast_lock_tables);
    locks->items = arena_array(arena, struct ast_table_lock, tables->count);
    locks->count = tables->count;
    for (uint32_t i = 0; i < tables->count; i++)
        locks->items[i] = (struct ast_table_lock){.table = tables->items[i]};
    return (struct ast_statement){.kind = AST_LOCK_TABLES, .lock_tables = locks};
}

enum status needs_for_flush(struct session *session, const struct ast_statement *statement) {
    const struct ast_flush *flush = statement->flush;
    enum status status = for_options(session, &flush->what);
    if (status != STATUS_OK || !(flush->with_read_lock || flush->for_export)) return status;
    const struct ast_statement lock = flush_as_lock_tables(session, &flush->tables);
    return needs_for_lock_tables(session, &lock);
}

enum status needs_for_reset(struct session *session, const struct ast_statement *statement) {
    bool is_persist = slice_equal(statement->flush->what.items[0], SLICE_LITERAL("PERSIST"));
    return privilege_check_global(session, is_persist ? SETS_GLOBALS : PRIVILEGE(RELOAD));
}

/* ---- other statements ---- */

enum status needs_for_purge(struct session *session, const struct ast_statement *statement) {
    const bool is_of_history = statement->kind == AST_PURGE_HISTORY;
    return privilege_check_global(
        session, PRIVILEGE(SUPER) |
                     (is_of_history ? PRIVILEGE(SYSTEM_VARIABLES_ADMIN) : PRIVILEGE(BINLOG_ADMIN)));
}

/* Checks an XA statement. Only XA RECOVER needs a privilege here. xa.c checks that only the account
 * that prepared a branch, or one with XA_RECOVER_ADMIN, commits it or rolls it back (XA-2). */
enum status needs_for_xa(struct session *session, const struct ast_statement *statement) {
    switch (statement->xa->kind) {
    case AST_XA_START:
    case AST_XA_END:
    case AST_XA_PREPARE:
    case AST_XA_COMMIT:
    case AST_XA_ROLLBACK: return STATUS_OK;
    case AST_XA_RECOVER:
        if ((privilege_global(session) & PRIVILEGE(XA_RECOVER_ADMIN)) != 0) return STATUS_OK;
        return diagnostics_error(session->frame->diagnostics, ER_XAER_RMERR);
    }
    UNREACHABLE();
}

enum status needs_for_backup_lock(struct session *session, const struct ast_statement *statement) {
    (void)statement;
    return privilege_check_global(session, PRIVILEGE(BACKUP_ADMIN));
}

enum status needs_for_alter_instance(struct session *session,
                                     const struct ast_statement *statement) {
    (void)statement;
    return privilege_check_global(session, PRIVILEGE(SUPER) | PRIVILEGE(CONNECTION_ADMIN));
}

/* A channel applies its source's statements with all privileges. */
enum status needs_for_replica(struct session *session, const struct ast_statement *statement) {
    bool resets = statement->kind == AST_RESET_REPLICA;
    return privilege_check_global(session,
                                  resets ? PRIVILEGE(RELOAD)
                                         : PRIVILEGE(SUPER) | PRIVILEGE(REPLICATION_SLAVE_ADMIN));
}

/* Row events bypass triggers and constraints. The tables are checked as the events are applied. */
enum status needs_for_binlog(struct session *session, const struct ast_statement *statement) {
    (void)statement;
    return privilege_check_global(session, PRIVILEGE(SUPER) | PRIVILEGE(BINLOG_ADMIN) |
                                               PRIVILEGE(REPLICATION_APPLIER));
}

enum status needs_for_shutdown(struct session *session, const struct ast_statement *statement) {
    (void)statement;
    return privilege_check_global(session, PRIVILEGE(SHUTDOWN));
}

enum status needs_for_tablespace(struct session *session, const struct ast_statement *statement) {
    (void)statement;
    return privilege_check_global(session, PRIVILEGE(CREATE_TABLESPACE));
}

enum status needs_to_own_connection(struct session *session,
                                    const struct ast_statement *statement) {
    return needs_nothing(session, statement);
}
