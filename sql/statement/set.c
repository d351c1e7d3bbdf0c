/* set.c: the SET statement, for system variables, user variables, NAMES and CHARACTER SET.
 *
 * SET first evaluates all of its values from left to right, and then assigns them. An error during
 * evaluation therefore changes nothing. An error during assignment, such as an illegal value,
 * leaves the earlier assignments in effect. Both undo the writes of the stored functions that it
 * has called.
 */
#include "sql/catalog/binlog.h"
#include "sql/statement/statement.h"

#include "sql/catalog/monitor/log_tables.h"
#include "sql/catalog/persisted.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/role.h"
#include "sql/catalog/sql_peer.h"
#include "sql/ddl/ddl.h"
#include "sql/ddl/replica.h"
#include "sql/query/gtid_next.h"
#include "sql/query/past.h"
#include "sql/query/read_only.h"
#include "sql/query/transaction.h"
#include "sql/session/log/query_log.h"
#include "sql/session/user_variable.h"

struct setting_value {
    enum variable variable;
    struct value value;
};

static enum status unknown_variable(struct session *session, struct slice name) {
    return diagnostics_error(session->frame->diagnostics, ER_UNKNOWN_SYSTEM_VARIABLE,
                             (int)name.size, (const char *)name.data);
}

static bool scope_is_global(enum ast_scope scope) {
    return scope == AST_SCOPE_GLOBAL || scope == AST_SCOPE_PERSIST ||
           scope == AST_SCOPE_PERSIST_ONLY;
}

static bool scope_is_kept(enum ast_scope scope) {
    return scope == AST_SCOPE_PERSIST || scope == AST_SCOPE_PERSIST_ONLY;
}

/* Returns whether only SET GLOBAL can change the variable. These are the administrator's limits, so
 * a session keeps the values with which it began. */
static bool is_fixed_in_session(enum variable variable) {
    return variable == VARIABLE_max_allowed_packet || variable == VARIABLE_max_user_connections ||
           variable == VARIABLE_net_buffer_length;
}

/* Returns whether the cluster stores the variable, whether SET GLOBAL or SET PERSIST sets it. */
static bool is_of_cluster(enum variable variable) {
    return variable == VARIABLE_gtid_purged || variable == VARIABLE_tessera_history_seconds ||
           read_only_is_variable(variable);
}

static enum status check_scope(struct session *session, const struct ast_setting *setting,
                               enum variable variable) {
    const struct variable_info *info = variable_info(variable);
    struct diagnostics *diagnostics = session->frame->diagnostics;
    bool is_global = scope_is_global(setting->scope);
    bool is_for_start = setting->scope == AST_SCOPE_PERSIST_ONLY;
    if (info->change == VARIABLE_FIXED || (is_for_start && is_of_cluster(variable)))
        return diagnostics_error(diagnostics, ER_INCORRECT_GLOBAL_LOCAL_VAR, info->name,
                                 is_for_start ? "non persistent read only" : "read only");
    /* A stored counter would skip transactions again after each restart. */
    if (variable == VARIABLE_sql_replica_skip_counter && scope_is_kept(setting->scope))
        return diagnostics_error(diagnostics, ER_INCORRECT_GLOBAL_LOCAL_VAR, info->name,
                                 "non persistent");
    if (is_global && (info->scope & VARIABLE_GLOBAL) == 0)
        return diagnostics_error(diagnostics, ER_LOCAL_VARIABLE, info->name);
    if (!is_global && (info->scope & VARIABLE_SESSION) == 0)
        return diagnostics_error(diagnostics, ER_GLOBAL_VARIABLE, info->name);
    if (!is_global && is_fixed_in_session(variable))
        return diagnostics_error(diagnostics, ER_VARIABLE_IS_READONLY, "SESSION", info->name,
                                 "SET GLOBAL");
    if (scope_is_kept(setting->scope) && routine_is_inner(session))
        return diagnostics_unsupported(diagnostics, "SET PERSIST in a function or trigger");
    return STATUS_OK;
}

/* Validates a value of mandatory_roles. It requires ROLE_ADMIN, because it grants roles to every
 * account. */
static enum status check_mandatory_roles(struct session *session, const struct value *value) {
    struct arena *arena = session->frame->arena;
    struct slice text = value->kind == VALUE_STRING ? value_slice(value) : SLICE_EMPTY, rest = text;
    struct account_name name;
    if ((privilege_global(session) & (PRIVILEGE(ROLE_ADMIN))) == 0)
        return diagnostics_error(
            session->frame->diagnostics, ER_SPECIFIC_ACCESS_DENIED_ERROR,
            "SYSTEM_VARIABLES_ADMIN or SUPER privileges, as well as the ROLE_ADMIN");
    while (role_list_next(&rest, arena, &name)) {
        struct account_list *list = session->server->accounts;
        const struct account *role = account_list_find(list, name.user, name.host);
        /* A mandatory role with SYSTEM_USER would make every account a system account. */
        if (name.user.size == 0 ||
            (role != NULL && privilege_reaches_system_user(list, role, arena)))
            return diagnostics_error(session->frame->diagnostics, ER_WRONG_VALUE_FOR_VAR,
                                     "mandatory_roles", arena_text(arena, text));
    }
    return STATUS_OK;
}

/* settings_put accepts more collations, because a stored program of release 0.9 may have one. */
static enum status check_collation(struct session *session, const struct value *value) {
    const struct collation *found =
        value->kind == VALUE_STRING ? collation_find_name(value_slice(value)) : NULL;
    if (found == NULL || ddl_is_repeated(session)) return STATUS_OK;
    const char *refusal = collation_refusal(found);
    return refusal == NULL ? STATUS_OK
                           : diagnostics_unsupported(session->frame->diagnostics, refusal);
}

static enum status compute_system(struct session *session, const struct ast_setting *setting,
                                  struct setting_value *out) {
    if (setting->base.size > 0)
        return diagnostics_error(session->frame->diagnostics, ER_VARIABLE_IS_NOT_STRUCT,
                                 arena_text(session->frame->arena, setting->base));
    out->variable = variable_find(setting->name);
    if (out->variable == VARIABLE_COUNT) return unknown_variable(session, setting->name);
    enum status status = check_scope(session, setting, out->variable);
    if (status != STATUS_OK) return status;
    /* A transaction is logged or omitted as a whole. */
    if (out->variable == VARIABLE_sql_log_bin && session->transaction->txn != NULL)
        return diagnostics_error(session->frame->diagnostics,
                                 ER_INSIDE_TRANSACTION_PREVENTS_SWITCH_SQL_LOG_BIN);
    /* A trigger must not admit other code to the later statements of its caller. */
    if (out->variable == VARIABLE_tessera_stored_code && routine_is_inner(session))
        return diagnostics_error(session->frame->diagnostics,
                                 ER_VARIABLE_NOT_SETTABLE_IN_SF_OR_TRIGGER, "tessera_stored_code");
    if (setting->value != NULL)
        status = query_eval(session, setting->value, &out->value);
    else if (scope_is_global(setting->scope) && out->variable != VARIABLE_default_table_encryption)
        out->value = variable_default(out->variable);
    else
        out->value = settings_global(session->server, out->variable);
    if (status == STATUS_OK && (out->variable == VARIABLE_collation_connection ||
                                out->variable == VARIABLE_collation_server))
        status = check_collation(session, &out->value);
    if (status == STATUS_OK && out->variable == VARIABLE_mandatory_roles)
        status = check_mandatory_roles(session, &out->value);
    if (status == STATUS_OK && setting->value != NULL)
        status = binlog_variable_check(session, out->variable, &out->value);
    return status;
}

/* In a user variable, a hexadecimal or bit literal is a string, but a BIT value is a number. */
static enum status compute_user(struct session *session, const struct ast_expr *ast,
                                struct value *out) {
    enum status status = query_eval(session, ast, out);
    if (status != STATUS_OK || out->kind != VALUE_BIT || ast->kind != AST_EXPR_LITERAL)
        return status;
    uint8_t memory[VALUE_TEXT_BYTES_MAX];
    *out = value_of_binary(arena_copy(session->frame->arena, value_text(out, memory)));
    return STATUS_OK;
}

static enum status compute(struct session *session, const struct ast_setting *setting,
                           struct setting_value *out) {
    switch (setting->kind) {
    case AST_SET_SYSTEM: return compute_system(session, setting, out);
    case AST_SET_USER: return compute_user(session, setting->value, &out->value);
    case AST_SET_NAMES:
    case AST_SET_CHARSET: return STATUS_OK;
    }
    UNREACHABLE();
}

/* Runs the statement's SET PERSIST and SET PERSIST_ONLY assignments. Their values are one change of
 * the dictionary, so either all of them reach all SQL daemons, or none does. */
static enum status persist_all(struct session *session, const struct ast_set *set,
                               const struct setting_value *values) {
    struct dictionary_list list = {.session = session};
    for (uint32_t i = 0; i < set->count; i++) {
        enum ast_scope scope = set->items[i].scope;
        struct value value;
        if (set->items[i].kind != AST_SET_SYSTEM || !scope_is_kept(scope)) continue;
        if (is_of_cluster(values[i].variable)) continue;
        enum status status =
            settings_check_global(session, values[i].variable, &values[i].value, &value);
        if (status != STATUS_OK) return status;
        persisted_add(&list, values[i].variable, &value,
                      scope == AST_SCOPE_PERSIST ? PERSISTED_FROM_NOW : PERSISTED_FROM_START);
    }
    enum status status = list.count == 0 ? STATUS_OK : persisted_commit(&list);
    return status == STATUS_OK ? STATUS_OK : ddl_refused(session, status);
}

/* Runs SET GLOBAL on this SQL daemon, and then sends the value to the other running ones. */
static enum status set_global(struct session *session, const struct setting_value *computed) {
    enum status status = settings_put_global(session, computed->variable, &computed->value);
    if (status == STATUS_OK) status = sql_peers_set(session, computed->variable);
    /* As in MySQL, a log's file exists, or is complete, when the statement returns. */
    bool changes_files = status == STATUS_OK && query_log_is_file_variable(computed->variable);
    return changes_files ? log_tables_flush(session, 0) : status;
}

/* Commits the open transaction after autocommit was turned on. If the commit fails, turns
 * autocommit off again. */
static enum status commit_for_autocommit(struct session *session) {
    const struct value off = value_of_int(0);
    enum status status = transaction_commit_implicitly(session);
    if (status == STATUS_OK) return STATUS_OK;
    enum status undone = settings_put(session, VARIABLE_autocommit, &off);
    return undone == STATUS_OK ? status : undone;
}

/* Assigns transaction_isolation or transaction_read_only as SET TRANSACTION does. The form @@name
 * without a scope applies only to the next transaction. */
static enum status set_characteristic(struct session *session, const struct ast_setting *setting,
                                      const struct setting_value *computed) {
    struct ast_set_transaction set = {.scope = setting->scope};
    struct value value;
    const enum status status =
        variable_accept(computed->variable, &computed->value, session->frame->arena,
                        session->frame->diagnostics, &value);
    if (status != STATUS_OK) return status;
    if (set.scope == AST_SCOPE_NONE && !setting->has_at_signs) set.scope = AST_SCOPE_SESSION;
    if (computed->variable == VARIABLE_transaction_read_only)
        set.access = value.i != 0 ? AST_READ_ONLY : AST_READ_WRITE;
    else
        set.isolation =
            AST_READ_UNCOMMITTED +
            variable_word_find(variable_info(computed->variable)->words, value_slice(&value));
    return set_transaction_run(session, &(struct ast_statement){.set_transaction = &set});
}

static enum status take_effect(struct session *session, const struct ast_setting *setting,
                               const struct setting_value *computed) {
    switch (setting->kind) {
    case AST_SET_SYSTEM: {
        if (computed->variable == VARIABLE_gtid_next)
            return gtid_next_set(session, &computed->value);
        if (computed->variable == VARIABLE_gtid_purged)
            return gtid_purged_set(session, &computed->value);
        if (computed->variable == VARIABLE_tessera_history_seconds)
            return past_set_window(session, &computed->value);
        if (read_only_is_variable(computed->variable))
            return read_only_set(session, computed->variable, &computed->value);
        if (scope_is_kept(setting->scope)) return STATUS_OK; /* See persist_all. */
        if (computed->variable == VARIABLE_transaction_isolation ||
            computed->variable == VARIABLE_transaction_read_only)
            return set_characteristic(session, setting, computed);
        bool was_autocommit = session->settings->is_autocommit != 0;
        enum status status = scope_is_global(setting->scope)
                                 ? set_global(session, computed)
                                 : settings_put(session, computed->variable, &computed->value);
        bool commits = !was_autocommit && session->settings->is_autocommit != 0;
        return status == STATUS_OK && commits ? commit_for_autocommit(session) : status;
    }
    case AST_SET_USER: return user_variable_set(session, setting->name, &computed->value);
    case AST_SET_NAMES: return settings_put_names(session, setting->charset, setting->collation);
    case AST_SET_CHARSET: return settings_put_charset(session, setting->charset);
    }
    UNREACHABLE();
}

#define SETTING_WORK 512

static enum status assign_all(struct session *session, const struct ast_set *set,
                              struct setting_value *values) {
    for (uint32_t i = 0; i < set->count; i++) {
        waiter_count(session->waiter, SETTING_WORK);
        if (i > 0 && waiter_must_stop(session->waiter))
            return diagnostics_status(session->frame->diagnostics, STATUS_CANCELLED);
        enum status status = compute(session, &set->items[i], &values[i]);
        if (status != STATUS_OK) return status;
    }
    for (uint32_t i = 0; i < set->count; i++) {
        waiter_count(session->waiter, SETTING_WORK);
        if (i > 0 && waiter_must_stop(session->waiter))
            return diagnostics_status(session->frame->diagnostics, STATUS_CANCELLED);
        enum status status = take_effect(session, &set->items[i], &values[i]);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

enum status set_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_set *set = statement->set;
    struct setting_value *values =
        arena_array(session->frame->arena, struct setting_value, set->count);
    struct transaction_span span;
    transaction_span_defer(session, &span);
    enum status status = transaction_span_end(session, &span, assign_all(session, set, values));
    return status == STATUS_OK ? persist_all(session, set, values) : status;
}
