/* tally.c: maps a statement to its Com_* counter.
 *
 * The statement's kind usually decides. MySQL has separate counters for DML with a SELECT or with
 * several tables, and for each form of SHOW, XA and HANDLER. A statement for which MySQL has no
 * counter, such as SHOW PARSE_TREE, is not reported.
 */
#include "sql/session/tally.h"

#include "sql/parse/ast_statement.h"

#define TALLY(name) #name,
static const char *const names[] = {
#include "sql/session/tally.def"
};
#undef TALLY

const char *tally_name(enum tally tally) { return names[tally]; }

static const uint8_t by_kind[] = {
    [AST_EMPTY] = TALLY_empty_query,
    [AST_SELECT] = TALLY_select,
    [AST_INSERT] = TALLY_insert,
    [AST_REPLACE] = TALLY_replace,
    [AST_UPDATE] = TALLY_update,
    [AST_DELETE] = TALLY_delete,
    [AST_LOAD] = TALLY_load,
    [AST_CREATE_TABLE] = TALLY_create_table,
    [AST_ALTER_TABLE] = TALLY_alter_table,
    [AST_DROP_TABLE] = TALLY_drop_table,
    [AST_RENAME_TABLE] = TALLY_rename_table,
    [AST_TRUNCATE] = TALLY_truncate,
    [AST_CREATE_INDEX] = TALLY_create_index,
    [AST_DROP_INDEX] = TALLY_drop_index,
    [AST_CREATE_VIEW] = TALLY_create_view,
    [AST_ALTER_VIEW] = TALLY_create_view,
    [AST_DROP_VIEW] = TALLY_drop_view,
    [AST_CREATE_PROCEDURE] = TALLY_create_procedure,
    [AST_CREATE_FUNCTION] = TALLY_create_function,
    [AST_CREATE_TRIGGER] = TALLY_create_trigger,
    [AST_CREATE_EVENT] = TALLY_create_event,
    [AST_ALTER_PROCEDURE] = TALLY_alter_procedure,
    [AST_ALTER_FUNCTION] = TALLY_alter_function,
    [AST_ALTER_EVENT] = TALLY_alter_event,
    [AST_DROP_PROCEDURE] = TALLY_drop_procedure,
    [AST_DROP_FUNCTION] = TALLY_drop_function,
    [AST_DROP_TRIGGER] = TALLY_drop_trigger,
    [AST_DROP_EVENT] = TALLY_drop_event,
    [AST_CREATE_DATABASE] = TALLY_create_db,
    [AST_ALTER_DATABASE] = TALLY_alter_db,
    [AST_DROP_DATABASE] = TALLY_drop_db,
    [AST_CREATE_TABLESPACE] = TALLY_alter_tablespace,
    [AST_ALTER_TABLESPACE] = TALLY_alter_tablespace,
    [AST_DROP_TABLESPACE] = TALLY_alter_tablespace,
    [AST_CREATE_LOGFILE_GROUP] = TALLY_alter_tablespace,
    [AST_ALTER_LOGFILE_GROUP] = TALLY_alter_tablespace,
    [AST_DROP_LOGFILE_GROUP] = TALLY_alter_tablespace,
    [AST_CLONE] = TALLY_clone,
    [AST_FLASHBACK] = TALLY_admin_commands,
    [AST_UNDO] = TALLY_admin_commands,
    [AST_PURGE_HISTORY] = TALLY_purge,
    [AST_CREATE_USER] = TALLY_create_user,
    [AST_ALTER_USER] = TALLY_alter_user,
    [AST_DROP_USER] = TALLY_drop_user,
    [AST_RENAME_USER] = TALLY_rename_user,
    [AST_CREATE_ROLE] = TALLY_create_role,
    [AST_DROP_ROLE] = TALLY_drop_role,
    [AST_GRANT] = TALLY_grant,
    [AST_REVOKE] = TALLY_revoke,
    [AST_SET] = TALLY_set_option,
    [AST_SET_PASSWORD] = TALLY_set_password,
    [AST_SET_ROLE] = TALLY_set_role,
    [AST_SET_DEFAULT_ROLE] = TALLY_alter_user_default_role,
    [AST_SET_TRANSACTION] = TALLY_set_option,
    [AST_SHOW] = TALLY_COUNT,
    [AST_USE] = TALLY_change_db,
    [AST_DESCRIBE] = TALLY_show_fields,
    [AST_EXPLAIN] = TALLY_explain_other,
    [AST_KILL] = TALLY_kill,
    [AST_FLUSH] = TALLY_flush,
    [AST_RESET] = TALLY_reset,
    [AST_PURGE] = TALLY_purge,
    [AST_ANALYZE_TABLE] = TALLY_analyze,
    [AST_CHECK_TABLE] = TALLY_check,
    [AST_OPTIMIZE_TABLE] = TALLY_optimize,
    [AST_REPAIR_TABLE] = TALLY_repair,
    [AST_CACHE_INDEX] = TALLY_assign_to_keycache,
    [AST_LOAD_INDEX] = TALLY_preload_keys,
    [AST_CHECKSUM_TABLE] = TALLY_checksum,
    [AST_LOCK_TABLES] = TALLY_lock_tables,
    [AST_UNLOCK_TABLES] = TALLY_unlock_tables,
    [AST_LOCK_INSTANCE] = TALLY_lock_instance,
    [AST_UNLOCK_INSTANCE] = TALLY_unlock_instance,
    [AST_BEGIN] = TALLY_begin,
    [AST_COMMIT] = TALLY_commit,
    [AST_ROLLBACK] = TALLY_rollback,
    [AST_SAVEPOINT] = TALLY_savepoint,
    [AST_RELEASE_SAVEPOINT] = TALLY_release_savepoint,
    [AST_ROLLBACK_TO] = TALLY_rollback_to_savepoint,
    [AST_XA] = TALLY_COUNT,
    [AST_PREPARE] = TALLY_prepare_sql,
    [AST_EXECUTE] = TALLY_execute_sql,
    [AST_DEALLOCATE] = TALLY_dealloc_sql,
    [AST_DO] = TALLY_do,
    [AST_CALL] = TALLY_call_procedure,
    [AST_SIGNAL] = TALLY_signal,
    [AST_RESIGNAL] = TALLY_resignal,
    [AST_GET_DIAGNOSTICS] = TALLY_get_diagnostics,
    [AST_HANDLER] = TALLY_ha_open,
    [AST_HELP] = TALLY_help,
    [AST_CHANGE_SOURCE] = TALLY_change_replication_source,
    [AST_CHANGE_FILTER] = TALLY_change_repl_filter,
    [AST_START_REPLICA] = TALLY_replica_start,
    [AST_STOP_REPLICA] = TALLY_replica_stop,
    [AST_RESET_REPLICA] = TALLY_reset,
    [AST_BINLOG] = TALLY_binlog,
    [AST_SHUTDOWN] = TALLY_shutdown,
    [AST_RESTART] = TALLY_restart,
    [AST_UNSUPPORTED] = TALLY_COUNT,
};
static_assert(TALLY_COUNT <= UINT8_MAX, "counter numbers fit the bytes of by_kind");

static const uint8_t by_show[] = {
    [AST_SHOW_DATABASES] = TALLY_show_databases,
    [AST_SHOW_TABLES] = TALLY_show_tables,
    [AST_SHOW_COLUMNS] = TALLY_show_fields,
    [AST_SHOW_INDEX] = TALLY_show_keys,
    [AST_SHOW_TABLE_STATUS] = TALLY_show_table_status,
    [AST_SHOW_OPEN_TABLES] = TALLY_show_open_tables,
    [AST_SHOW_TRIGGERS] = TALLY_show_triggers,
    [AST_SHOW_EVENTS] = TALLY_show_events,
    [AST_SHOW_STATUS] = TALLY_show_status,
    [AST_SHOW_VARIABLES] = TALLY_show_variables,
    [AST_SHOW_WARNINGS] = TALLY_show_warnings,
    [AST_SHOW_ERRORS] = TALLY_show_errors,
    [AST_SHOW_COUNT_WARNINGS] = TALLY_show_warnings,
    [AST_SHOW_COUNT_ERRORS] = TALLY_show_errors,
    [AST_SHOW_PROCESSLIST] = TALLY_show_processlist,
    [AST_SHOW_ENGINES] = TALLY_show_storage_engines,
    [AST_SHOW_ENGINE] = TALLY_show_engine_status,
    [AST_SHOW_COLLATION] = TALLY_show_collations,
    [AST_SHOW_CHARSET] = TALLY_show_charsets,
    [AST_SHOW_GRANTS] = TALLY_show_grants,
    [AST_SHOW_PRIVILEGES] = TALLY_show_privileges,
    [AST_SHOW_PLUGINS] = TALLY_show_plugins,
    [AST_SHOW_CREATE_TABLE] = TALLY_show_create_table,
    [AST_SHOW_CREATE_VIEW] = TALLY_show_create_table,
    [AST_SHOW_CREATE_DATABASE] = TALLY_show_create_db,
    [AST_SHOW_CREATE_PROCEDURE] = TALLY_show_create_proc,
    [AST_SHOW_CREATE_FUNCTION] = TALLY_show_create_func,
    [AST_SHOW_CREATE_TRIGGER] = TALLY_show_create_trigger,
    [AST_SHOW_CREATE_EVENT] = TALLY_show_create_event,
    [AST_SHOW_CREATE_USER] = TALLY_show_create_user,
    [AST_SHOW_BINARY_LOGS] = TALLY_show_binlogs,
    [AST_SHOW_BINARY_LOG_STATUS] = TALLY_show_binary_log_status,
    [AST_SHOW_BINLOG_EVENTS] = TALLY_show_binlog_events,
    [AST_SHOW_RELAYLOG_EVENTS] = TALLY_show_relaylog_events,
    [AST_SHOW_REPLICAS] = TALLY_show_replicas,
    [AST_SHOW_REPLICA_STATUS] = TALLY_show_replica_status,
    [AST_SHOW_PROCEDURE_STATUS] = TALLY_show_procedure_status,
    [AST_SHOW_FUNCTION_STATUS] = TALLY_show_function_status,
    [AST_SHOW_PROCEDURE_CODE] = TALLY_show_procedure_code,
    [AST_SHOW_FUNCTION_CODE] = TALLY_show_function_code,
    [AST_SHOW_PROFILE] = TALLY_show_profile,
    [AST_SHOW_PROFILES] = TALLY_show_profiles,
    [AST_SHOW_PARSE_TREE] = TALLY_COUNT,
};

static const uint8_t by_xa[] = {
    [AST_XA_START] = TALLY_xa_start,       [AST_XA_END] = TALLY_xa_end,
    [AST_XA_PREPARE] = TALLY_xa_prepare,   [AST_XA_COMMIT] = TALLY_xa_commit,
    [AST_XA_ROLLBACK] = TALLY_xa_rollback, [AST_XA_RECOVER] = TALLY_xa_recover,
};

static const uint8_t by_handler[] = {
    [AST_HANDLER_OPEN] = TALLY_ha_open,
    [AST_HANDLER_READ] = TALLY_ha_read,
    [AST_HANDLER_CLOSE] = TALLY_ha_close,
};

/* Returns whether the list of table references is a join. */
static bool is_joined(const struct ast_table_refs *tables) {
    return tables->count > 1 || (tables->count == 1 && tables->items[0]->kind != AST_TABLE_NAMED);
}

enum tally tally_of(const struct ast_statement *statement) {
    switch ((int)statement->kind) {
    case AST_INSERT: return statement->insert->query != NULL ? TALLY_insert_select : TALLY_insert;
    case AST_REPLACE:
        return statement->insert->query != NULL ? TALLY_replace_select : TALLY_replace;
    case AST_UPDATE:
        return is_joined(&statement->update->tables) ? TALLY_update_multi : TALLY_update;
    case AST_DELETE: return statement->delete->is_multi ? TALLY_delete_multi : TALLY_delete;
    case AST_PURGE: return statement->purge->before != NULL ? TALLY_purge_before_date : TALLY_purge;
    case AST_EXPLAIN: /* The explained statement is counted instead. */
        return statement->explain->statement != NULL ? TALLY_COUNT : TALLY_explain_other;
    case AST_GRANT:
        return statement->grant->level == AST_GRANT_ROLE ? TALLY_grant_roles : TALLY_grant;
    case AST_REVOKE:
        if (statement->grant->everything) return TALLY_revoke_all;
        return statement->grant->level == AST_GRANT_ROLE ? TALLY_revoke_roles : TALLY_revoke;
    case AST_SHOW: return (enum tally)by_show[statement->show->kind];
    case AST_HANDLER: return (enum tally)by_handler[statement->table_handler->kind];
    case AST_XA: return (enum tally)by_xa[statement->xa->kind];
    }
    return (enum tally)by_kind[statement->kind];
}
