/* statement.c: the table of statement kinds, and the steps that surround every statement.
 *
 *     statement_begin      new diagnostics, NOW(), the dictionary version
 *     statement_dispatch   implicit commit, privileges, table locks, the kind's handler
 *     answer_send          the reply
 *     statement_end        releases the dictionary version and the memory
 *
 *   (STATEMENT-1) A kind without a handler fails with ER_NOT_SUPPORTED_YET (1235). The table
 *       `rules` is therefore the list of supported statements.
 *   (STATEMENT-2) As in MySQL, DDL, account management, LOCK TABLES and some administrative
 *       statements first commit the open transaction (RULE_COMMITS).
 *   (STATEMENT-3) CREATE and DROP TEMPORARY TABLE do not commit the open transaction, and its
 *       rollback does not undo them.
 */
#include "sql/statement/statement.h"

#include "base/text.h"
#include "cluster/binlog/client.h"
#include "sql/catalog/binlog.h"
#include "sql/catalog/built_in.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/info_schema.h"
#include "sql/catalog/limit.h"
#include "sql/catalog/persisted.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/role.h"
#include "sql/ddl/ddl.h"
#include "sql/function/function.h"
#include "sql/parse/ast_make.h"
#include "sql/parse/lexer.h"
#include "sql/query/backup_lock.h"
#include "sql/query/gtid_next.h"
#include "sql/query/past.h"
#include "sql/query/read_only.h"
#include "sql/query/table_lock.h"
#include "sql/query/transaction.h"
#include "sql/session/encryption.h"
#include "sql/session/log/query_log.h"
#include "sql/session/plan_cache.h"
#include "sql/session/stage.h"
#include "sql/session/user_variable.h"
#include "sql/statement/authorize.h"
#include "sql/statement/backup.h"
#include "sql/statement/clone/clone.h"
#include "sql/statement/listed_ddl.h"
#include "sql/statement/logged.h"
#include "sql/statement/memory_grant.h"
#include "sql/statement/replica/replica.h"

#define DIAGNOSTICS_BYTES_MAX MIB

enum rule_flag {
    RULE_COMMITS = 1,    /* The statement commits the open transaction first (STATEMENT-2). */
    RULE_UNPREPARED = 2, /* Preparing it fails with ER_UNSUPPORTED_PS (1295). */
    RULE_QUERY = 4,      /* The statement runs through query_run. */
    /* A READ ONLY transaction refuses the statement. Queries and DML lack this flag, because
     * transaction_begin_statement checks them. */
    RULE_CHANGES = 8,
    /* SQL's PREPARE refuses the statement with ER_UNSUPPORTED_PS (1295), as in MySQL. The binary
     * protocol accepts it, so that a driver which prepares all of its statements needs no fallback.
     */
    RULE_NO_SQL_PREPARE = 16,
};
#define RULE_DDL (RULE_COMMITS | RULE_CHANGES)

struct statement_rule {
    statement_handler *run;
    statement_authorizer *needs; /* Checks the privileges. Without it, the statement is refused. */
    uint32_t flags;
};

static const struct statement_rule rules[AST_UNSUPPORTED + 1] = {
    [AST_SELECT] = {NULL, needs_checked_by_binder, RULE_QUERY},
    [AST_INSERT] = {NULL, needs_checked_by_binder, RULE_QUERY},
    [AST_REPLACE] = {NULL, needs_checked_by_binder, RULE_QUERY},
    [AST_UPDATE] = {NULL, needs_checked_by_binder, RULE_QUERY},
    [AST_DELETE] = {NULL, needs_checked_by_binder, RULE_QUERY},
    [AST_CREATE_TABLE] = {ddl_create_table_run, needs_for_create_table, RULE_DDL},
    [AST_ALTER_TABLE] = {alter_table_run, needs_for_alter_table, RULE_DDL},
    [AST_CREATE_INDEX] = {ddl_create_index_run, needs_for_index, RULE_DDL},
    [AST_DROP_INDEX] = {ddl_drop_index_run, needs_for_index, RULE_DDL},
    [AST_CREATE_VIEW] = {ddl_create_view_run, needs_for_view, RULE_DDL},
    [AST_ALTER_VIEW] = {ddl_create_view_run, needs_for_view, RULE_DDL | RULE_NO_SQL_PREPARE},
    [AST_DROP_VIEW] = {ddl_drop_view_run, needs_for_drop, RULE_DDL},
    [AST_DROP_TABLE] = {ddl_drop_table_run, needs_for_drop, RULE_DDL},
    [AST_RENAME_TABLE] = {ddl_rename_table_run, needs_for_rename_table, RULE_DDL},
    [AST_TRUNCATE] = {ddl_truncate_run, needs_for_drop, RULE_DDL},
    [AST_CREATE_DATABASE] = {ddl_database_run, needs_for_database, RULE_DDL},
    [AST_ALTER_DATABASE] = {ddl_database_run, needs_for_database, RULE_DDL | RULE_NO_SQL_PREPARE},
    [AST_DROP_DATABASE] = {ddl_database_run, needs_for_database, RULE_DDL},
    [AST_CREATE_TABLESPACE] = {ddl_tablespace_run, needs_for_tablespace, RULE_DDL},
    [AST_ALTER_TABLESPACE] = {ddl_tablespace_run, needs_for_tablespace, RULE_DDL},
    [AST_DROP_TABLESPACE] = {ddl_tablespace_run, needs_for_tablespace, RULE_DDL},
    [AST_CREATE_LOGFILE_GROUP] = {ddl_tablespace_run, needs_for_tablespace, RULE_DDL},
    [AST_ALTER_LOGFILE_GROUP] = {ddl_tablespace_run, needs_for_tablespace, RULE_DDL},
    [AST_DROP_LOGFILE_GROUP] = {ddl_tablespace_run, needs_for_tablespace, RULE_DDL},
    [AST_CLONE] = {clone_run, needs_for_clone, RULE_DDL},
    [AST_FLASHBACK] = {flashback_dropped, needs_for_clone, RULE_DDL},
    [AST_CREATE_USER] = {user_run, needs_for_create_user, RULE_DDL},
    [AST_ALTER_USER] = {user_run, needs_for_alter_user, RULE_DDL},
    [AST_DROP_USER] = {user_run, needs_for_drop_user, RULE_DDL},
    [AST_CREATE_ROLE] = {user_run, needs_for_create_user, RULE_DDL},
    [AST_DROP_ROLE] = {user_run, needs_for_drop_user, RULE_DDL},
    [AST_RENAME_USER] = {rename_user_run, needs_for_rename_user, RULE_DDL},
    [AST_SET_PASSWORD] = {set_password_run, needs_for_set_password, RULE_DDL},
    [AST_SET_ROLE] = {set_role_run, needs_nothing, 0},
    [AST_SET_DEFAULT_ROLE] = {set_default_role_run, needs_for_default_role, RULE_DDL},
    [AST_GRANT] = {grant_run, needs_for_grant, RULE_DDL},
    [AST_REVOKE] = {grant_run, needs_for_grant, RULE_DDL},
    [AST_LOAD] = {load_run, needs_for_load, RULE_UNPREPARED},
    [AST_SET] = {set_run, needs_for_set, 0},
    [AST_SET_TRANSACTION] = {set_transaction_run, needs_for_set_transaction, 0},
    [AST_SHOW] = {show_run, needs_for_show, 0},
    [AST_DESCRIBE] = {describe_run, needs_for_describe, 0},
    [AST_USE] = {use_run, needs_for_use, RULE_UNPREPARED},
    [AST_EXPLAIN] = {explain_run, needs_checked_by_binder, 0},
    [AST_ALTER_INSTANCE] = {alter_instance_run, needs_for_alter_instance, RULE_COMMITS},
    [AST_FLUSH] = {flush_run, needs_for_flush, RULE_COMMITS},
    [AST_RESET] = {reset_run, needs_for_reset, 0},
    [AST_PURGE] = {purge_run, needs_for_purge, RULE_NO_SQL_PREPARE},
    [AST_UNDO] = {flashback_transaction, needs_nothing, RULE_CHANGES}, /* It checks each table. */
    [AST_PURGE_HISTORY] = {past_purge_run, needs_for_purge, 0},
    [AST_HANDLER] = {handler_run, needs_for_handler, RULE_UNPREPARED},
    [AST_HELP] = {help_run, needs_nothing, RULE_UNPREPARED},
    [AST_CHECKSUM_TABLE] = {checksum_run, needs_for_maintenance, 0},
    [AST_ANALYZE_TABLE] = {maintain_run, needs_for_maintenance, RULE_COMMITS},
    [AST_OPTIMIZE_TABLE] = {maintain_run, needs_for_maintenance, RULE_COMMITS},
    [AST_REPAIR_TABLE] = {maintain_run, needs_for_maintenance, RULE_COMMITS},
    [AST_CHECK_TABLE] = {maintain_run, needs_for_maintenance, RULE_COMMITS | RULE_NO_SQL_PREPARE},
    [AST_CACHE_INDEX] = {key_cache_run, needs_for_key_cache, RULE_COMMITS},
    [AST_LOAD_INDEX] = {key_cache_run, needs_for_key_cache, RULE_COMMITS},
    [AST_KILL] = {kill_run, needs_to_own_connection, 0},
    [AST_LOCK_TABLES] = {lock_tables_run, needs_for_lock_tables,
                         RULE_COMMITS | RULE_NO_SQL_PREPARE},
    [AST_UNLOCK_TABLES] = {unlock_tables_run, needs_nothing, RULE_NO_SQL_PREPARE},
    [AST_BEGIN] = {begin_run, needs_nothing, RULE_NO_SQL_PREPARE},
    [AST_COMMIT] = {end_run, needs_nothing, 0},
    [AST_ROLLBACK] = {end_run, needs_nothing, 0},
    [AST_XA] = {xa_run, needs_for_xa, RULE_UNPREPARED},
    [AST_SAVEPOINT] = {savepoint_run, needs_nothing, RULE_NO_SQL_PREPARE},
    [AST_RELEASE_SAVEPOINT] = {savepoint_run, needs_nothing, RULE_NO_SQL_PREPARE},
    [AST_ROLLBACK_TO] = {savepoint_run, needs_nothing, RULE_NO_SQL_PREPARE},
    [AST_PREPARE] = {prepare_run, needs_checked_by_binder, RULE_UNPREPARED},
    [AST_EXECUTE] = {execute_run, needs_checked_by_binder, RULE_UNPREPARED},
    [AST_DEALLOCATE] = {deallocate_run, needs_nothing, RULE_UNPREPARED},
    [AST_DO] = {do_run, needs_checked_by_binder, 0},
    [AST_CREATE_PROCEDURE] = {routine_define_run, needs_for_create_routine,
                              RULE_DDL | RULE_UNPREPARED},
    [AST_CREATE_FUNCTION] = {routine_define_run, needs_for_create_routine,
                             RULE_DDL | RULE_UNPREPARED},
    [AST_CREATE_TRIGGER] = {routine_define_run, needs_for_create_trigger,
                            RULE_DDL | RULE_UNPREPARED},
    [AST_CREATE_EVENT] = {routine_define_run, needs_for_event, RULE_DDL | RULE_UNPREPARED},
    [AST_ALTER_EVENT] = {routine_define_run, needs_for_event, RULE_DDL | RULE_UNPREPARED},
    [AST_DROP_EVENT] = {routine_define_run, needs_for_event, RULE_DDL | RULE_UNPREPARED},
    [AST_ALTER_PROCEDURE] = {routine_define_run, needs_for_change_routine,
                             RULE_DDL | RULE_UNPREPARED},
    [AST_ALTER_FUNCTION] = {routine_define_run, needs_for_change_routine,
                            RULE_DDL | RULE_UNPREPARED},
    [AST_DROP_PROCEDURE] = {routine_define_run, needs_for_change_routine,
                            RULE_DDL | RULE_UNPREPARED},
    [AST_DROP_FUNCTION] = {routine_define_run, needs_for_change_routine,
                           RULE_DDL | RULE_UNPREPARED},
    [AST_DROP_TRIGGER] = {routine_define_run, needs_for_drop_trigger, RULE_DDL | RULE_UNPREPARED},
    [AST_CALL] = {backup_run_call, backup_authorize_call, 0},
    [AST_SIGNAL] = {routine_standalone_run, needs_nothing, RULE_UNPREPARED},
    [AST_RESIGNAL] = {routine_standalone_run, needs_nothing, RULE_UNPREPARED},
    [AST_GET_DIAGNOSTICS] = {routine_standalone_run, needs_nothing, RULE_UNPREPARED},
    [AST_CHANGE_SOURCE] = {change_source_run, needs_for_replica, RULE_COMMITS},
    [AST_CHANGE_FILTER] = {change_filter_run, needs_for_replica, RULE_COMMITS},
    [AST_START_REPLICA] = {start_replica_run, needs_for_replica, RULE_COMMITS},
    [AST_STOP_REPLICA] = {stop_replica_run, needs_for_replica, RULE_COMMITS},
    [AST_RESET_REPLICA] = {reset_replica_run, needs_for_replica, RULE_COMMITS},
    [AST_BINLOG] = {binlog_run, needs_for_binlog, RULE_UNPREPARED},
    [AST_LOCK_INSTANCE] = {lock_instance_run, needs_for_backup_lock, 0},
    [AST_UNLOCK_INSTANCE] = {unlock_instance_run, needs_for_backup_lock, 0},
    [AST_SHUTDOWN] = {NULL, needs_for_shutdown, 0},
    [AST_RESTART] = {NULL, needs_for_shutdown, 0},
};

/* The statements of MySQL's plugins fail as they do in a MySQL without the plugin. An encrypted
 * cluster must not claim that its key is missing. */
static enum status refuse_unsupported(struct session *session, const char *name) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    if (strstr(name, "GROUP_REPLICATION") != NULL)
        return diagnostics_error(diagnostics, ER_GROUP_REPLICATION_CONFIGURATION);
    if (strcmp(name, "ALTER INSTANCE ROTATE") == 0 && !encryption_is_on(session->server))
        return diagnostics_error(diagnostics, ER_CANNOT_FIND_KEY_IN_KEYRING);
    return diagnostics_unsupported(diagnostics, name);
}

enum status statement_authorize(struct session *session, const struct ast_statement *statement) {
    statement_authorizer *needs = rules[statement->kind].needs;
    if (needs == NULL) /* Access is denied by default (AUTHORIZE-1). */
        return refuse_unsupported(session, ast_statement_name(statement));
    return needs(session, statement);
}

bool statement_is_query(enum ast_kind kind) { return (rules[kind].flags & RULE_QUERY) != 0; }
bool statement_is_preparable(enum ast_kind kind) {
    return (rules[kind].flags & RULE_UNPREPARED) == 0;
}

bool statement_is_preparable_by_name(const struct ast_statement *statement) {
    return (rules[statement->kind].flags & RULE_NO_SQL_PREPARE) == 0 &&
           statement->kind != AST_EMPTY && !statement_keeps_diagnostics(statement);
}

/* ---- begin and end ---- */

/* The state of the statement that the client sent, as opposed to statements nested in it. The frame
 * session->lowest points into it. */
struct client_statement {
    struct command command;
    struct arena arena;
    struct answer answer;
    struct recall recall;
    struct arena diagnostics_arenas[2];
    /* The diagnostics of this statement and of the previous one. They swap places with each
     * statement. */
    struct diagnostics diagnostics[2];
    uint8_t place;
};

static struct client_statement *own_of(const struct session *session) {
    return CONTAINER_OF((struct command *)session->command, struct client_statement, command);
}

static void frame_open(struct session *session) {
    struct client_statement *own = own_of(session);
    session->previous = &own->diagnostics[own->place ^ 1];
    session->frame = &session->lowest;
    session->lowest = (struct frame){.arena = &own->arena,
                                     .diagnostics = &own->diagnostics[own->place],
                                     .answer = &own->answer,
                                     .recall = &own->recall,
                                     .database = session_database(session),
                                     .selected = session_database(session),
                                     .principal = &session->client,
                                     .above = session->lowest.above};
}

void statement_open(struct session *session) {
    struct client_statement *own = arena_new(&session->arena, struct client_statement);
    struct sql_server *server = session->server;
    session->command = &own->command;
    own->command.since_wall_us = server->wall_us;
    statement_record_open(session);
    arena_open(&own->arena, session_source(session), server->statement_bytes_max);
    for (size_t i = 0; i < ARRAY_COUNT(own->diagnostics_arenas); i++)
        arena_open(&own->diagnostics_arenas[i], session_source(session), DIAGNOSTICS_BYTES_MAX);
    statement_forget(session);
}

void statement_forget(struct session *session) {
    struct client_statement *own = own_of(session);
    own->recall = (struct recall){0};
    for (size_t i = 0; i < ARRAY_COUNT(own->diagnostics); i++)
        diagnostics_open(&own->diagnostics[i], &own->diagnostics_arenas[i], 0);
    session->pins = (struct schema_pins){.arena = &session->arena};
    frame_open(session);
}

void statement_close(struct session *session) {
    struct client_statement *own = own_of(session);
    /* If the session's fiber was stopped in the middle of a statement, its frames are still here
     * (FRAME-2). */
    for (;; frame_pop(session)) {
        struct frame *frame = session->frame;
        if (frame->entry != NULL) plan_cache_release(session->server->plans, frame->entry);
        routine_abandon(session, frame);
        frame->entry = NULL;
        if (frame == &session->lowest) break;
    }
    schema_unpin(session_cluster(session), &session->pins, 0);
    if (session->schema != NULL) schema_release(session_cluster(session), session->schema);
    past_close_later(session, 0);
    for (size_t i = 0; i < ARRAY_COUNT(own->diagnostics_arenas); i++)
        arena_close(&own->diagnostics_arenas[i]);
    arena_close(&own->arena);
    session_stage_close(session);
    statement_record_close(session);
}

bool statement_keeps_diagnostics(const struct ast_statement *statement) {
    if (statement->kind == AST_GET_DIAGNOSTICS) return true;
    if (statement->kind != AST_SHOW) return false;
    switch ((int)statement->show->kind) {
    case AST_SHOW_WARNINGS:
    case AST_SHOW_ERRORS:
    case AST_SHOW_COUNT_WARNINGS:
    case AST_SHOW_COUNT_ERRORS: return true;
    }
    return false;
}

static void diagnostics_renew(struct session *session) {
    struct client_statement *own = own_of(session);
    own->place ^= 1;
    struct arena *arena = &own->diagnostics_arenas[own->place];
    if (arena->used_bytes > 0) arena_reset(arena);
    diagnostics_open(&own->diagnostics[own->place], arena, session->settings->conditions_max);
}

/* Makes the previous statement's diagnostics current again, so that a successful SHOW WARNINGS does
 * not clear what it showed. */
static void diagnostics_restore(struct session *session) {
    struct client_statement *own = own_of(session);
    own->place ^= 1;
    session->frame->diagnostics = &own->diagnostics[own->place];
}

void statement_begin_part(struct session *session, struct result_sink *client, struct slice text,
                          enum command_kind kind) {
    struct waiter *waiter = session->waiter;
    struct client_statement *own = own_of(session);
    uint64_t wall_us = session->server->wall_us;
    int64_t fixed_us = session->settings->fixed_now_us;
    bool is_stale = waiter->cancel == CANCEL_QUERY || waiter->cancel == CANCEL_TIMEOUT;
    if (is_stale) waiter_clear_cancel(waiter);
    if (session->memory.is_refused) memory_settle(session);
    own->command = (struct command){.kind = kind,
                                    .text = text,
                                    .since_wall_us = wall_us,
                                    .now_us = fixed_us != 0 ? fixed_us : (int64_t)wall_us};
    own->answer = (struct answer){0};
    wait_times_clear(&waiter->waits);
    own->arena.budget_bytes = frame_budget_bytes(session);
    session->server->counters.questions++;
    session->counts.questions++;
    session->schema = schema_hold(session_cluster(session));
    persisted_renew(session->server, session->schema);
    diagnostics_renew(session);
    frame_open(session);
    session->frame->sink = charset_sink_for(session, client);
    session->frame->stored_code = session->settings->stored_code;
    statement_record_begin(session);
}

void statement_begin(struct session *session, struct result_sink *client, struct slice text,
                     enum command_kind kind) {
    waiter_begin_statement(session->waiter);
    statement_begin_part(session, client, text, kind);
}

void statement_show(struct session *session, enum command_kind kind, struct slice text) {
    own_of(session)->command =
        (struct command){.kind = kind, .text = text, .since_wall_us = session->server->wall_us};
}

enum status statement_check_password(struct session *session, enum ast_kind kind) {
    bool may = !session->must_change_password || kind == AST_ALTER_USER || kind == AST_SET_PASSWORD;
    return may ? STATUS_OK
               : diagnostics_error(session->frame->diagnostics, ER_MUST_CHANGE_PASSWORD);
}

/* Recognizes the statements with which an operator examines and repairs a missing zone. */
static bool needs_no_zone(const struct ast_statement *statement) {
    for (uint32_t i = 0; statement->kind == AST_SET && i < statement->set->count; i++) {
        const struct ast_expr *value = statement->set->items[i].value;
        if (value != NULL &&
            (value->kind != AST_EXPR_LITERAL || value->literal.kind >= AST_LITERAL_DATE))
            return false;
    }
    if (statement->kind == AST_SHOW && statement->show->kind == AST_SHOW_VARIABLES) return true;
    return statement->kind == AST_SET || statement->kind == AST_RESET ||
           statement_keeps_diagnostics(statement);
}

enum status statement_check_zone(struct session *session, const struct ast_statement *statement) {
    if (!session->settings->lacks_zone || needs_no_zone(statement)) return STATUS_OK;
    return settings_require_zone(session);
}

enum status statement_admit(struct session *session) {
    /* The session has lost its GET_LOCK locks, so it must not go on as if it held them (X14). */
    if (session->lock_owner.has_lost)
        return diagnostics_status(session->frame->diagnostics, STATUS_CANCELLED);
    /* The connection has kept growing beyond a memory limit (MEMORY-3). */
    if (session->memory.must_close) return memory_refuse(session);
    (void)role_holders(session); /* This reloads the account, whose limits may have changed. */
    return limit_count(session, LIMITED_QUERIES);
}

void statement_announce_more(struct session *session, enum more_results more) {
    own_of(session)->command.has_more_results = more == MORE_RESULTS;
}

static void log_finished(struct session *session) {
    const struct statement_record *record = session->record;
    wait_totals_add(session->server->wait_totals, &session->waiter->waits);
    /* A statement with a digest has entered the general log before it ran. */
    if (record->digest == NULL && record->error_number == 0) general_log_statement(session);
    session->server->counters.slow_queries += slow_log_is_slow(session);
    if (query_log_is_on(session->server, QUERY_LOG_SLOW)) slow_log_on_end(session);
}

/* Only the links of the `tessera` command turn all stored code off when they log in. Any client
 * could do the same, so that counts only for an administrator. */
static void note_tool(struct session *session) {
    const uint64_t privileges = PRIVILEGE(PROCESS) | PRIVILEGE(SUPER) | PRIVILEGE(BACKUP_ADMIN);
    if (session->identity->stored_code == STORED_CODE_NONE && session->schema != NULL &&
        session->run == NULL)
        session->record->is_of_tool = (privilege_global(session) & privileges) != 0;
}

void statement_end_keeping(struct session *session) {
    CHECK(session->frame == &session->lowest);
    note_tool(session);
    statement_record_finish(session);
    if (session->record->origin != STATEMENT_INTERNAL) log_finished(session);
    if (session->schema != NULL) schema_release(session_cluster(session), session->schema);
    session->schema = NULL;
    if (session->past_count > 0) past_close_later(session, 0);
    session->frame->sink = NULL;
    statement_show(session, COMMAND_SLEEPS, SLICE_EMPTY);
}

void statement_end(struct session *session) {
    statement_end_keeping(session);
    if (session->has_retired_variables) user_variables_free_retired(session);
    arena_reset(session->frame->arena);
    memory_grant_release(session);
}

/* ---- one statement ---- */

/* Returns the rule's flags. CREATE and DROP TEMPORARY TABLE lose RULE_COMMITS, because they do not
 * commit the open transaction (STATEMENT-3). */
static uint32_t flags_of(const struct statement_rule *rule, const struct ast_statement *statement) {
    bool is_own = (statement->kind == AST_CREATE_TABLE && statement->create_table->is_temporary) ||
                  (statement->kind == AST_DROP_TABLE && statement->drop->is_temporary);
    return is_own ? rule->flags & ~(uint32_t)RULE_COMMITS : rule->flags;
}

/* Recognizes INSTALL and UNINSTALL for the one component of MySQL that is a part of Tessera. */
static bool names_built_in_component(struct slice text) {
    struct lexer lexer = lexer_of(text, 0, 0);
    const struct token verb = lexer_next(&lexer), noun = lexer_next(&lexer),
                       name = lexer_next(&lexer);
    const struct slice quoted = slice_of(name.data, name.size);
    return text_mentions(slice_of(verb.data, verb.size), "INSTALL") &&
           slice_is_word(slice_of(noun.data, noun.size), "COMPONENT") && name.size > 2 &&
           slice_is_word(slice_part(quoted, 1, name.size - 2),
                         "file://component_query_attributes") &&
           statement_is_blank(text, (size_t)(name.data + name.size - text.data));
}

bool statement_is_ddl(const struct ast_statement *statement) {
    return (flags_of(&rules[statement->kind], statement) & RULE_DDL) == RULE_DDL;
}

static bool sets_variable(const struct ast_set *set, enum variable variable) {
    for (uint32_t i = 0; i < set->count; i++)
        if (set->items[i].kind == AST_SET_SYSTEM && variable_find(set->items[i].name) == variable)
            return true;
    return false;
}

/* Refuses statements that a stored function or trigger may not run, because the function or trigger
 * runs in the middle of another statement. */
static enum status refuse_inner(struct session *session, const struct ast_statement *statement) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    bool commits = (flags_of(&rules[statement->kind], statement) & RULE_COMMITS) != 0;
    switch ((int)statement->kind) {
    case AST_PREPARE:
    case AST_EXECUTE:
    case AST_DEALLOCATE:
        return diagnostics_error(diagnostics, ER_STMT_NOT_ALLOWED_IN_SF_OR_TRG, "Dynamic SQL");
    case AST_FLUSH:
    case AST_RESET:
        return diagnostics_error(diagnostics, ER_STMT_NOT_ALLOWED_IN_SF_OR_TRG,
                                 statement->kind == AST_FLUSH ? "FLUSH" : "RESET");
    case AST_SET:
        if (!sets_variable(statement->set, VARIABLE_autocommit)) break;
        return diagnostics_error(diagnostics, ER_SP_CANT_SET_AUTOCOMMIT);
    case AST_SET_PASSWORD: return diagnostics_error(diagnostics, ER_SP_CANT_SET_AUTOCOMMIT);
    case AST_BEGIN:
    case AST_XA:
    case AST_COMMIT:
    case AST_ROLLBACK: commits = true; break;
    }
    return commits ? diagnostics_error(diagnostics, ER_COMMIT_NOT_ALLOWED_IN_SF_OR_TRG) : STATUS_OK;
}

/* Returns the virtual table whose counters a TRUNCATE resets, or NULL for any other statement. That
 * is no change of data, so it is not logged, and it also works while the server is read-only. */
static const struct virtual_table *counters_to_reset(struct session *session,
                                                     const struct ast_statement *statement) {
    if (statement->kind != AST_TRUNCATE) return NULL;
    const struct ast_name *name = &statement->drop->names.items[0];
    const struct virtual_table *table = built_in_table(
        session, name->schema.size > 0 ? name->schema : session->frame->database, name->object);
    return table != NULL && info_schema_can_truncate(table) ? table : NULL;
}

/* An account that is made without a binlog is not data that its consumers would lack (S10). */
static enum status admit_ddl(struct session *session, const struct ast_statement *statement) {
    const enum status status = read_only_check(session);
    const bool is_of_data =
        statement->kind >= AST_CREATE_TABLE && statement->kind < AST_CREATE_USER;
    if (status != STATUS_OK || (!is_of_data && cluster_binlog(session_cluster(session)) == NULL))
        return status;
    return binlog_admit_write(session);
}

static bool is_temporary_name(const struct session *session, const struct ast_name *name) {
    return temporary_find(session, name->schema.size > 0 ? name->schema : session->frame->database,
                          name->object) != NULL;
}

/* Returns whether LOCK INSTANCE FOR BACKUP in another session makes the statement wait. */
static bool needs_backup_lock(const struct session *session,
                              const struct ast_statement *statement) {
    if (!statement_is_ddl(statement))
        return statement->kind == AST_OPTIMIZE_TABLE || statement->kind == AST_REPAIR_TABLE;
    switch ((int)statement->kind) {
    case AST_ALTER_TABLE: return !is_temporary_name(session, &statement->alter_table->table);
    case AST_CREATE_INDEX: return !is_temporary_name(session, &statement->create_index->table);
    case AST_DROP_INDEX: return !is_temporary_name(session, &statement->drop_index->table);
    case AST_DROP_TABLE:
    case AST_TRUNCATE:
        for (uint32_t i = 0; i < statement->drop->names.count; i++)
            if (!is_temporary_name(session, &statement->drop->names.items[i])) return true;
        return false;
    }
    return true;
}

/* A replay, a restore and an import run other accounts' definitions with an administrator's
 * privileges. No definition may therefore run stored code, whichever session sends it. The query of
 * CREATE TABLE .. SELECT is no part of the definition, and is never replayed. */
static bool forbids_stored_code(const struct ast_statement *statement) {
    if (statement->kind == AST_CREATE_TABLE) return statement->create_table->query == NULL;
    return (statement->kind > AST_CREATE_TABLE && statement->kind <= AST_REVOKE) ||
           statement->kind == AST_BINLOG;
}

static enum status run_handler(struct session *session, statement_handler *handler,
                               const struct ast_statement *statement) {
    struct frame *frame = session->frame;
    const enum stored_code allowed = frame->stored_code;
    if (forbids_stored_code(statement)) frame->stored_code = STORED_CODE_NONE; /* PRINCIPAL-3 */
    frame->source = statement->source;
    frame->statement = statement;
    frame->log_change = logged_attach;
    const uint32_t past_count = session->past_count;
    const enum status status = handler(session, statement);
    past_close_later(session, past_count); /* A stored program may go on to other moments. */
    logged_warn(session, status);
    frame->source = SLICE_EMPTY;
    frame->statement = NULL;
    frame->stored_code = allowed;
    return status;
}

static enum status run_ddl(struct session *session, const struct ast_statement *statement) {
    const struct listed_ddl listed = listed_ddl_begin(session, statement);
    const enum status status = run_handler(session, rules[statement->kind].run, statement);
    listed_ddl_end(session, &listed, status);
    return status;
}

static enum status dispatch(struct session *session, const struct ast_statement *statement) {
    const struct statement_rule *rule = &rules[statement->kind];
    if ((rule->flags & RULE_QUERY) == 0) session->counts.tallies[tally_of(statement)]++;
    if (statement->kind == AST_EMPTY) return STATUS_OK;
    if (statement->kind == AST_UNSUPPORTED && names_built_in_component(statement->source)) {
        diagnostics_warn_text(session->frame->diagnostics, ER_NOT_SUPPORTED_YET,
                              "Nothing has changed, because query attributes are built in");
        return STATUS_OK;
    }
    enum status refusal = statement_check_password(session, statement->kind);
    if (refusal == STATUS_OK) refusal = statement_check_zone(session, statement);
    if (refusal != STATUS_OK) return refusal;
    if (routine_is_inner(session)) {
        enum status status = refuse_inner(session, statement);
        if (status != STATUS_OK) return status;
    }
    const struct virtual_table *counters = counters_to_reset(session, statement);
    if (counters != NULL) {
        enum status status = transaction_commit_implicitly(session);
        return status == STATUS_OK ? info_schema_truncate(session, counters) : status;
    }
    bool changes = (rule->flags & RULE_CHANGES) != 0 || statement->kind == AST_LOAD;
    if (changes && session->run == NULL) {
        enum status status = limit_count(session, LIMITED_UPDATES);
        if (status != STATUS_OK) return status;
    }
    enum status status = STATUS_OK;
    if (flags_of(rule, statement) & RULE_COMMITS) status = transaction_commit_implicitly(session);
    if (status == STATUS_OK && (rule->flags & RULE_CHANGES) && transaction_reads_only(session))
        status = diagnostics_error(session->frame->diagnostics,
                                   ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION);
    if (status == STATUS_OK) status = statement_authorize(session, statement);
    if (status == STATUS_OK && (rule->flags & RULE_COMMITS))
        status = needs_backup_lock(session, statement) ? backup_lock_pass_ddl(session, statement)
                                                       : table_lock_pass_ddl(session, statement);
    if (status == STATUS_OK && statement_is_ddl(statement)) status = admit_ddl(session, statement);
    if (status != STATUS_OK && (rule->flags & RULE_COMMITS)) {
        table_lock_give_back(session);
        if (!routine_is_inner(session)) session->table_uses.is_defining = 0;
    }
    if (status != STATUS_OK) return status;
    if (info_time_zones_is_load(session, statement))
        return info_time_zones_load(session, statement);
    if (rule->flags & RULE_QUERY) return query_run_tree(session, statement);
    if (rule->run == NULL) /* The kind is not supported (STATEMENT-1). */
        return diagnostics_unsupported(session->frame->diagnostics, ast_statement_name(statement));
    if (statement->kind != AST_CALL && statement->kind != AST_DO)
        status = session_note_side_effect(session);
    if (status != STATUS_OK) return status;
    status = statement_is_ddl(statement) ? run_ddl(session, statement)
                                         : run_handler(session, rule->run, statement);
    if (rule->flags & RULE_COMMITS) {
        session_stage_end(session);
        table_lock_follow(session, statement);
        if (!routine_is_inner(session)) session->table_uses.is_defining = 0;
    }
    bool is_restored = session->frame->run == NULL && statement_keeps_diagnostics(statement);
    if (status == STATUS_OK && is_restored) diagnostics_restore(session);
    return status;
}

static enum gtid_next_use gtid_use_of(const struct ast_statement *statement) {
    enum ast_kind kind = statement->kind;
    if (statement_is_ddl(statement))
        return kind == AST_CREATE_TABLE && statement->create_table->query != NULL
                   ? GTID_NEXT_DDL_AND_ROWS
                   : GTID_NEXT_DDL;
    /* MySQL logs these under a GTID, which the output of mysqlbinlog must use up here too. */
    if (kind == AST_FLUSH || kind == AST_ANALYZE_TABLE || kind == AST_OPTIMIZE_TABLE ||
        kind == AST_REPAIR_TABLE)
        return GTID_NEXT_DDL;
    bool writes = (statement_is_query(kind) && kind != AST_SELECT) || kind == AST_LOAD ||
                  kind == AST_BINLOG || kind == AST_UNDO;
    return writes ? GTID_NEXT_DML : GTID_NEXT_OTHER;
}

/* mysqlbinlog prints a CREATE TABLE .. SELECT as BEGIN, the CREATE TABLE with this suffix, its rows
 * and COMMIT. */
#define COPY_SUFFIX SLICE_LITERAL(" START TRANSACTION")

static bool creates_for_rows(const struct session *session, const struct ast_statement *statement) {
    if (statement->kind != AST_CREATE_TABLE || session->transaction->txn == NULL) return false;
    const struct ast_options *options = &statement->create_table->options;
    const struct slice text = statement->source, suffix = COPY_SUFFIX;
    return session->transaction->statement_count == 0 && options->count > 0 &&
           options->items[options->count - 1].kind == AST_OPTION_START_TRANSACTION &&
           text.size > suffix.size &&
           slice_equal(slice_part(text, text.size - suffix.size, suffix.size), suffix);
}

static enum status dispatch_ddl_with_gtid(struct session *session,
                                          const struct ast_statement *statement,
                                          enum gtid_next_use use) {
    gtid_next_begin_ddl(session, use);
    const enum status status = dispatch(session, statement);
    gtid_next_end_ddl(session);
    return status;
}

/* Creates the table by itself, and begins the transaction again. The GTID commits with the rows. */
static enum status create_for_rows(struct session *session, const struct ast_statement *statement) {
    struct ast_statement create = *statement;
    struct ast_create_table table = *statement->create_table;
    struct ast_begin begin = {.access = AST_ACCESS_UNSET};
    enum status status = gtid_next_admit(session, GTID_NEXT_DML);
    if (status != STATUS_OK) return status == STATUS_END ? STATUS_OK : status;
    table.options.count--;
    create.create_table = &table;
    create.source.size -= COPY_SUFFIX.size;
    transaction_roll_back(session);
    status = dispatch_ddl_with_gtid(session, &create, GTID_NEXT_DDL_AND_ROWS);
    if (status == STATUS_OK)
        status = begin_run(session, &(struct ast_statement){.kind = AST_BEGIN, .begin = &begin});
    return status;
}

static enum status dispatch_with_gtid(struct session *session,
                                      const struct ast_statement *statement) {
    if (session->gtid_next == NULL) return dispatch(session, statement);
    if (creates_for_rows(session, statement)) return create_for_rows(session, statement);
    enum gtid_next_use use = gtid_use_of(statement);
    enum status status = gtid_next_admit(session, use);
    if (status != STATUS_OK) return status == STATUS_END ? STATUS_OK : status;
    status = use >= GTID_NEXT_DDL ? dispatch_ddl_with_gtid(session, statement, use)
                                  : dispatch(session, statement);
    bool ends = use >= GTID_NEXT_DDL || statement->kind == AST_COMMIT;
    return status == STATUS_OK && ends && session->gtid_next != NULL ? gtid_next_record(session)
                                                                     : status;
}

static bool sets_global(const struct ast_set *set) {
    for (uint32_t i = 0; i < set->count; i++)
        if (audit_log_is_global(&set->items[i])) return true;
    return false;
}

static bool sets_audit_log(const struct ast_statement *statement) {
    return statement->kind == AST_SET && sets_variable(statement->set, VARIABLE_tessera_audit_log);
}

static enum audit_class audit_class_of(const struct ast_statement *statement) {
    switch ((int)statement->kind) {
    case AST_CREATE_USER:
    case AST_ALTER_USER:
    case AST_DROP_USER:
    case AST_RENAME_USER:
    case AST_CREATE_ROLE:
    case AST_DROP_ROLE:
    case AST_SET_PASSWORD:
    case AST_SET_ROLE:
    case AST_SET_DEFAULT_ROLE:
    case AST_GRANT:
    case AST_REVOKE: return AUDIT_PRIVILEGE;
    case AST_SET: return sets_global(statement->set) ? AUDIT_SETTING : AUDIT_NONE;
    case AST_RESET:
    case AST_ALTER_INSTANCE:
    case AST_CHANGE_SOURCE:
    case AST_CHANGE_FILTER:
    case AST_START_REPLICA:
    case AST_STOP_REPLICA:
    case AST_RESET_REPLICA: return AUDIT_SETTING;
    }
    return statement_is_ddl(statement) ? AUDIT_DDL : AUDIT_NONE;
}

enum status statement_enter_ddl(struct session *session, const struct ast_statement *ddl) {
    const enum status status = backup_lock_pass_ddl(session, ddl);
    return status == STATUS_OK ? admit_ddl(session, ddl) : status;
}

void statement_leave_ddl(struct session *session, const struct ast_statement *ddl,
                         enum status status) {
    session_stage_end(session);
    table_lock_follow(session, ddl);
    session->table_uses.is_defining = 0;
    audit_log_statement(session, ddl, statement_is_ddl(ddl) ? audit_class_of(ddl) : AUDIT_DDL,
                        status);
}

enum status statement_run_own_ddl(struct session *session, const struct ast_statement *ddl) {
    enum status status = statement_enter_ddl(session, ddl);
    frame_push_system(session); /* PRINCIPAL-2 */
    if (status == STATUS_OK) status = run_handler(session, rules[ddl->kind].run, ddl);
    frame_pop(session);
    statement_leave_ddl(session, ddl, status);
    return status;
}

enum status statement_dispatch(struct session *session, const struct ast_statement *statement) {
    const enum audit_class class = audit_class_of(statement);
    if (class == AUDIT_NONE) return dispatch_with_gtid(session, statement);
    if (class == AUDIT_SETTING && sets_audit_log(statement)) audit_log_attempt(session, statement);
    const uint64_t began_wall_us = session->server->wall_us;
    note_tool(session);
    const enum status status = dispatch_with_gtid(session, statement);
    audit_log_statement(session, statement, class, status);
    if (class == AUDIT_DDL)
        statement_record_schema_change(session, statement, began_wall_us, status);
    return status;
}

/* ---- statements of stored programs ---- */

static bool begin_in_routine(struct session *session, const struct ast_statement *statement) {
    struct client_statement *own = own_of(session);
    int64_t fixed_us = session->settings->fixed_now_us;
    if (!routine_is_inner(session))
        own->command.now_us = fixed_us != 0 ? fixed_us : (int64_t)session->server->wall_us;
    return statement_keeps_diagnostics(statement);
}

/* Runs a statement of a stored program. SHOW WARNINGS there shows the program's own diagnostics. */
static enum status run_in_routine(struct session *session, const struct ast_statement *statement) {
    const struct diagnostics *previous = session->previous;
    if (statement_keeps_diagnostics(statement)) session->previous = session->frame->diagnostics;
    enum status status = statement_dispatch(session, statement);
    session->previous = previous;
    return status;
}

const struct routine_host statement_routine_host = {begin_in_routine, run_in_routine, refuse_inner};

/* ---- DO, USE and KILL ---- */

static bool has_aggregate(const struct ast_expr *expr) {
    for (uint32_t i = 0; i < expr->arg_count; i++)
        if (has_aggregate(expr->args[i])) return true;
    const struct function *function =
        expr->kind == AST_EXPR_CALL ? function_find(expr->call.name) : NULL;
    return function != NULL && function->class != FUNCTION_SCALAR;
}

enum status do_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_call_statement *call = statement->call;
    for (uint32_t i = 0; i < call->args.count; i++) {
        struct value ignored;
        const struct ast_exprs one = {.items = &call->args.items[i], .count = 1, .capacity = 1};
        struct ast_expr select = {.kind = AST_EXPR_SUBQUERY};
        const bool needs_select = has_aggregate(one.items[0]);
        if (needs_select)
            select.subquery.query = ast_make_select(session->frame->arena, &one, NULL, NULL);
        enum status status = query_eval(session, needs_select ? &select : one.items[0], &ignored);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

enum status use_check(struct session *session, struct slice name) {
    enum status status = privilege_check_use(session, name);
    if (status != STATUS_OK || built_in_or_stored_database(session, name)) return status;
    if (charset_length(CHARSET_UTF8MB4, name) > IDENTIFIER_CHARS_MAX)
        return ddl_name_fits(session, name);
    return diagnostics_error(session->frame->diagnostics, ER_BAD_DB_ERROR,
                             arena_text(session->frame->arena, name));
}

enum status use_run(struct session *session, const struct ast_statement *statement) {
    struct slice name = statement->use->database;
    enum status status = use_check(session, name);
    if (status != STATUS_OK) return status;
    database_use(session, name);
    if (session->settings->tracks_schema) answer_track(session, 1, SLICE_EMPTY, name);
    return STATUS_OK;
}

enum status kill_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_kill *kill = statement->kill;
    struct value value;
    uint64_t id = 0;
    enum status status = query_eval(session, kill->connection, &value);
    if (status != STATUS_OK) return status;
    if (value_is_null(&value) || value_to_uint(&value, &id) != STATUS_OK) id = 0;
    status = session_kill(session, id, kill->only_query ? KILL_QUERY : KILL_CONNECTION);
    /* The statement that a connection ends with its own id is the KILL itself. */
    if (status == STATUS_OK && kill->only_query && id == session->id)
        return diagnostics_error(session->frame->diagnostics, ER_QUERY_INTERRUPTED);
    if (status == STATUS_OK) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics,
                             status == STATUS_DENIED ? ER_KILL_DENIED_ERROR : ER_NO_SUCH_THREAD,
                             (unsigned long)id);
}
