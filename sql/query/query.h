/* query.h: running a SELECT, INSERT, UPDATE or DELETE, from its plan and transaction to the reply.
 *
 *   (SQL-QUERY-1) A statement handler returns OK or leaves an error in the frame's diagnostics. It
 *       does not end the reply, because answer_send does that once for each statement. A handler
 *       that has sent a result set sets answer.has_rows.
 */
#ifndef SQL_QUERY_QUERY_H
#define SQL_QUERY_QUERY_H

#include "sql/bind/bind.h"
#include "sql/explain/explain.h"
#include "sql/parse/parse.h"
#include "sql/query/answer.h"

/* ---- query.c ---- */

/* Why a statement is bound. The purpose decides which privileges are checked, and which types are
 * described. */
enum query_purpose {
    QUERY_TO_RUN,
    QUERY_TO_DEFINE_TABLE, /* query_describe gives the column types of CREATE TABLE .. SELECT. */
    QUERY_TO_DEFINE_VIEW,  /* The definers of the stored functions are checked too. */
    QUERY_TO_LOCK_VIEW,    /* LOCK TABLES reads no row, and checks the view's tables itself. */
    QUERY_TO_READ_HANDLER, /* The text may use BIND_ROW_ID_NAME. Its plan must not be cached. */
};

/* A statement to bind, plan and execute, with its parameters and options. */
struct query {
    struct slice text; /* The SQL text. */
    /* The SQL text with its literals replaced by placeholders, which begins the plan cache key. If
     * it is empty, the plan is not cached. */
    struct slice key;
    struct plan_memo *memo;      /* The plan that a prepared statement has found last, or NULL. */
    struct expr_memo *expr_memo; /* For a program's expression that needs no plan, or NULL. */
    const struct ast_statement *ast; /* If it is NULL, `text` is parsed with `parse_mode`. */
    uint32_t parse_mode;
    /* The values of the `?` parameters and of the literals that normalising took out of the text.
     */
    const struct value *parameters;
    uint32_t literal_count, parameter_count;
    /* Both may be NULL. They are as in struct bind_input. */
    const struct column_type *parameter_types;
    struct placeholder *placeholders;
    enum explain_format explain;
    enum query_purpose purpose;
    uint8_t is_explained; /* EXPLAIN: the plan is printed and not executed. */
    /* EXPLAIN ANALYZE: the plan is executed, and printed instead of its rows. */
    uint8_t is_analyzed;
    /* The server built the statement itself, so it does not count in SHOW STATUS, ignores
     * sql_select_limit, and runs no stored code (PRINCIPAL-3). */
    uint8_t is_own;
    /* The names and expressions of such a statement are the client's, as in LOAD DATA, so it may
     * run the same stored code as the client's statement. */
    uint8_t is_translated;
    /* The query computes a value for SET, DO, CALL or a statement of a stored program. */
    uint8_t is_expression;
    uint8_t has_targets; /* It is the SELECT .. INTO of a stored program, without that clause. */
    /* Strict mode is off, so a value that does not fit is adjusted with a warning. */
    uint8_t is_lenient;
    /* Strict mode applies although the statement is a query, because a stored program assigns its
     * result. */
    uint8_t is_strict;
    /* Each parameter is a whole value of a VALUES list. INSERT converts such a value when it runs,
     * so one plan serves values of all kinds, and NULLs in any places. */
    uint8_t only_stores_parameters;
    /* The caller does not read the count of affected rows, so an upsert may leave it inexact. */
    uint8_t ignores_row_counts;
    /* A client has sent the statement, so it may overlap with those after it (read_group.h). */
    uint8_t may_overlap;
    /* Row events that are applied in place of the statement's rows (sql/dml/replay.h), or NULL. */
    const struct replay *replay;
    /* Expired rows that are deleted in place of the statement's rows (purge.h), or NULL. */
    struct purge_batch *purge;
    /* Rows of a backup that are inserted in place of the statement's rows, or NULL. */
    const struct stored_rows *stored;
    /* A transaction that is undone in place of the statement's rows (sql/dml/undo.h), or NULL. */
    const struct undo *undo;
};
/* Plans and executes the statement in the session's transaction, and sends its rows to
 * session->frame->sink. It retries after a schema change or a failover if the client cannot notice
 * (SQL-QUERY-2). Suspends the fiber while it waits. */
MUST_USE enum status query_run(struct session *session, const struct query *query);
/* Like query_run, for a syntax tree that takes its parameters from the statement that the session
 * is running (session->frame). */
MUST_USE enum status query_run_tree(struct session *session, const struct ast_statement *ast);
/* Runs SQL text through the plan cache and stores the result in *status_out. Returns false, having
 * done nothing, if the text cannot be cached or contains a `?`. */
bool query_run_text(struct session *session, struct slice text, enum status *status_out);
/* Splits SQL text into a text with placeholders for its literals and the values of those literals,
 * both in `arena`. Returns false if the statement cannot be cached. */
bool query_normalise(struct session *session, struct slice text, struct arena *arena,
                     struct query *query_out);
/* Returns the result columns of a statement, in the frame's arena, without executing it. */
MUST_USE enum status query_describe(struct session *session, const struct query *query,
                                    const struct result_column **columns_out, uint32_t *count_out);
/* Returns the tables that a statement would access, in the frame's arena, without executing it.
 * Checks the privileges on them. */
MUST_USE enum status query_accesses(struct session *session, const struct query *query,
                                    const struct bound_access **out, uint32_t *count_out);
/* Returns whether a running statement uses the temporary table. That includes the statements that
 * called the current function or trigger. */
bool query_uses_temporary(const struct session *session, const struct table *temporary);
/* Runs a statement that the server has built and stores its rows in the recorder. The client
 * receives none of the rows, and FOUND_ROWS() and LAST_INSERT_ID() keep their values. */
MUST_USE enum status query_record(struct session *session, struct slice text,
                                  struct recorder *recorder);
MUST_USE enum status query_record_query(struct session *session, const struct query *query,
                                        struct recorder *recorder);
/* Fills a context for evaluating expressions with the session's settings and callbacks. */
void query_context(struct session *session, struct arena *arena, struct eval_context *context);
/* Returns whether the expression must be evaluated as a query, because it contains a subquery or
 * calls a stored function. */
bool query_is_needed(const struct ast_expr *expr);
/* Evaluates an expression outside a query, as SET does. The value lives in the frame's arena. */
MUST_USE enum status query_eval(struct session *session, const struct ast_expr *ast,
                                struct value *value_out);
/* Works like query_eval, but in strict mode a failed conversion is an error. */
MUST_USE enum status query_eval_strict(struct session *session, const struct ast_expr *ast,
                                       struct value *value_out);
/* The bound forms of an expression of a stored program, one for each combination of the kinds of
 * its parameters' values. */
struct expr_memo {
    struct arena *arena; /* The forms are allocated here. */
    struct expr_form *forms;
    uint32_t count;
};
/* Works like query_eval, or like query_eval_strict if query->is_strict is set. The expression needs
 * no plan, and is bound only if query->expr_memo has no form that suits. */
MUST_USE enum status query_eval_again(struct session *session, const struct ast_expr *ast,
                                      const struct query *query, struct value *value_out);
/* Puts the error of a failed parse_statement into the diagnostics, with passwords redacted. */
MUST_USE enum status query_parse_error(struct session *session, enum status status,
                                       const struct parse_error *error);

/* Sleeps briefly before a retry, so that a newer dictionary or a new primary has time to arrive.
 * Returns OK or CANCELLED. */
MUST_USE enum status query_wait_before_repeat(struct session *session, enum wait_reason reason);

/* ---- entry.c ---- */

/* Finds or builds the statement's plan, and checks privileges and table locks. On success the
 * caller must release the entry with plan_cache_release. */
MUST_USE enum status entry_open(struct session *session, const struct query *query,
                                struct plan_entry **entry_out);

/* ---- into.c ---- */

/* The state of a running SELECT .. INTO @a, @b. */
struct into {
    struct result_sink sink;
    struct session *session;
    const struct ast_into *targets;
    const struct result_column *columns;
    uint64_t row_count;
};
/* Checks that the query's INTO clause, if it has one, names one user variable for each column. */
MUST_USE enum status into_check(struct session *session, const struct bound_query *query);
/* Returns the sink that assigns the query's row to the target variables. */
struct result_sink *into_open(struct into *into, struct session *session,
                              const struct ast_into *targets);
/* Completes the result after a successful execution, and warns if there was no row. */
void into_end(const struct into *into, struct exec_result *result);

/* ---- time_limit.c ---- */

/* Starts the time limit of a SELECT, unless an outer statement has already started one. */
void time_limit_begin(struct session *session, const struct ast_statement *statement);
/* Removes the time limit. If the limit cancelled the statement, reports ER_QUERY_TIMEOUT (3024) and
 * returns TIMEOUT. Otherwise returns `status`. */
MUST_USE enum status time_limit_end(struct session *session, enum status status);

/* ---- set_var.c ---- */

struct variable_before;
/* Applies the SET_VAR hints in `text`. Returns the old values, for set_var_end to restore after the
 * statement. */
struct variable_before *set_var_begin(struct session *session, struct slice text);
void set_var_end(struct session *session, struct variable_before *before);

/* ---- statements about transactions and table locks ---- */

statement_handler set_transaction_run, lock_tables_run, unlock_tables_run, begin_run, end_run,
    savepoint_run;

/* Returns the settings that the binlog has for a session's rows. `context` is the session. */
struct session_state query_session_state(void *context);

#endif
