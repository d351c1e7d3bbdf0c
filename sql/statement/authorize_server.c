/* authorize_server.c: the privileges that are needed to set variables and to administer the server.
 */
#include "sql/catalog/privilege.h"
#include "sql/statement/authorize.h"

#define SETS_GLOBALS (PRIVILEGE(SUPER) | PRIVILEGE(SYSTEM_VARIABLES_ADMIN))

/* ---- SET ---- */

/* Returns the privileges of which one is needed to set the session value, or 0 if none is. These
 * are the restricted variables of MySQL 8.4. */
static uint64_t session_privileges(enum variable variable) {
    switch ((int)variable) {
    case VARIABLE_binlog_direct_non_transactional_updates:
    case VARIABLE_binlog_format:
    case VARIABLE_binlog_row_image:
    case VARIABLE_binlog_row_value_options:
    case VARIABLE_binlog_rows_query_log_events:
    case VARIABLE_binlog_transaction_compression:
    case VARIABLE_bulk_insert_buffer_size:
    case VARIABLE_character_set_database:
    case VARIABLE_character_set_filesystem:
    case VARIABLE_histogram_generation_max_mem_size:
    case VARIABLE_innodb_strict_mode:
    case VARIABLE_internal_tmp_mem_storage_engine:
    case VARIABLE_low_priority_updates:
    case VARIABLE_max_delayed_threads:
    case VARIABLE_max_error_count:
    case VARIABLE_max_insert_delayed_threads:
    case VARIABLE_min_examined_row_limit:
    case VARIABLE_preload_buffer_size:
    case VARIABLE_pseudo_thread_id:
    case VARIABLE_select_into_buffer_size:
    case VARIABLE_sql_generate_invisible_primary_key:
    case VARIABLE_sql_log_bin:
    case VARIABLE_connection_memory_chunk_size:
    case VARIABLE_connection_memory_limit:
    case VARIABLE_global_connection_memory_tracking:
    case VARIABLE_sql_log_off:
    case VARIABLE_sql_require_primary_key:
    case VARIABLE_xa_detach_on_prepare: return SETS_GLOBALS | PRIVILEGE(SESSION_VARIABLES_ADMIN);
    case VARIABLE_gtid_next:
    case VARIABLE_immediate_server_version:
    case VARIABLE_original_commit_timestamp:
    case VARIABLE_original_server_version:
    case VARIABLE_pseudo_replica_mode:
    case VARIABLE_pseudo_slave_mode:
        return SETS_GLOBALS | PRIVILEGE(SESSION_VARIABLES_ADMIN) | PRIVILEGE(REPLICATION_APPLIER);
    case VARIABLE_innodb_tmpdir: return PRIVILEGE(FILE);
    }
    return 0;
}

static enum status for_persist_only(struct session *session) {
    const uint64_t both = PRIVILEGE(SYSTEM_VARIABLES_ADMIN) | PRIVILEGE(PERSIST_RO_VARIABLES_ADMIN);
    if ((both & ~privilege_global(session)) == 0) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_PERSIST_ONLY_ACCESS_DENIED_ERROR,
                             "SYSTEM_VARIABLES_ADMIN and PERSIST_RO_VARIABLES_ADMIN");
}

/* As in MySQL, a variable that cannot be set in this scope gets the handler's error instead. */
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
    case AST_SCOPE_SESSION: needed = session_privileges(variable); break;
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

/* RELOAD allows every option. The table lists the narrower privileges that also do. */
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
            if (slice_equal_nocase(options->items[i], slice_of_text(narrower[k].option)))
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

/* As in MySQL, knowing the name of a prepared branch is enough to end it, and only the list of
 * names is protected. */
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

enum status needs_for_shutdown(struct session *session, const struct ast_statement *statement) {
    (void)statement;
    return privilege_check_global(session, PRIVILEGE(SHUTDOWN));
}

enum status needs_to_own_connection(struct session *session,
                                    const struct ast_statement *statement) {
    return needs_nothing(session, statement);
}
