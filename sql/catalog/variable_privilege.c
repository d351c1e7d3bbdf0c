/* variable_privilege.c: the restricted session variables, for SET and for the hint SET_VAR. */
#include "sql/catalog/variable_privilege.h"

uint64_t variable_session_privileges(enum variable variable) {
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
    case VARIABLE_tessera_show_expired_rows:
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
