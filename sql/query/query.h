/* sql/query/query.h: one statement on its way: its transaction, its plan, its execution, the reply.
 *
 *   (SQL-QUERY-1) A handler returns OK or leaves an error in the frame's diagnostics; answer_send
 *       replies, once a statement. A handler that sent rows says so in answer.has_rows.
 */
#ifndef SQL_QUERY_QUERY_H
#define SQL_QUERY_QUERY_H

#include "sql/bind/bind.h"
#include "sql/explain/explain.h"
#include "sql/parse/parse.h"
#include "sql/query/answer.h"

/* ---- query.c ---- */

/* Why a statement is bound. The purpose decides which privileges are checked. */
enum query_purpose {
    QUERY_TO_RUN,
    QUERY_TO_DEFINE_VIEW, /* The definers of the stored functions are checked too. */
    QUERY_TO_LOCK_VIEW,   /* LOCK TABLES reads no row, and checks the view's tables itself. */
};

/* One statement to run through bind, plan and execution. */
struct query {
    struct slice text; /* of the statement */
    struct slice key;  /* the plan cache's, without parameters' types; empty: not kept */
    const struct ast_statement *ast; /* NULL: parse `text` with `parse_mode` */
    uint32_t parse_mode;
    const struct value *parameters;
    uint32_t literal_count, parameter_count;
    const struct column_type *parameter_types; /* as in struct bind_input */
    enum explain_format explain;
    enum query_purpose purpose;
    uint8_t is_explained;  /* not run */
    uint8_t is_analyzed;   /* run, and explained instead of answered */
    uint8_t is_own;        /* of the server: limits that clients set are not for it */
    uint8_t is_expression; /* it computes a value for SET, DO, CALL or a stored program's step */
    uint8_t is_lenient;    /* a value that does not fit is made to, with a warning */
};
MUST_USE enum status query_run(struct session *session, const struct query *query);
/* The same for a tree whose parameters are the frame's. */
MUST_USE enum status query_run_tree(struct session *session, const struct ast_statement *ast);
/* Through the plan cache; false: it is not of that kind, nothing was done. */
bool query_run_text(struct session *session, struct slice text, enum status *status_out);
/* Normalises: key and literals in the arena; false: not to be kept. */
bool query_normalise(struct session *session, struct slice text, struct arena *arena,
                     struct query *query_out);
/* Result columns of a statement that is not run. */
MUST_USE enum status query_describe(struct session *session, const struct query *query,
                                    const struct result_column **columns_out, uint32_t *count_out);
/* What it would touch, in the statement's arena; the privileges are checked. */
MUST_USE enum status query_accesses(struct session *session, const struct query *query,
                                    const struct bound_access **out, uint32_t *count_out);
/* Does a statement that runs now, around a function or a trigger, use that temporary table? */
bool query_is_at(const struct session *session, const struct table *temporary);
/* A statement of the server's own, its rows into the recorder; the client's hears of nothing but
 * errors. */
MUST_USE enum status query_record(struct session *session, struct slice text,
                                  struct recorder *recorder);
MUST_USE enum status query_record_query(struct session *session, const struct query *query,
                                        struct recorder *recorder);
void query_context(struct session *session, struct arena *arena, struct eval_context *context);
/* Is evaluating it a statement: does it hold a query, or call a stored function? */
bool query_is_needed(const struct ast_expr *expr);
MUST_USE enum status query_eval(struct session *session, const struct ast_expr *ast,
                                struct value *value_out);
/* Of parse_statement's status. */
MUST_USE enum status query_parse_error(struct session *session, enum status status,
                                       const struct parse_error *error);

/* ---- into.c ---- */

/* SELECT .. INTO @a, @b under way. */
struct into {
    struct result_sink sink;
    struct session *session;
    const struct ast_into *targets;
    const struct result_column *columns;
    uint64_t row_count;
};
MUST_USE enum status into_check(struct session *session, const struct bound_query *query);
/* The sink that a query's rows go to. */
struct result_sink *into_open(struct into *into, struct session *session,
                              const struct ast_into *targets);
/* After an execution that went well. */
void into_end(const struct into *into, struct exec_result *result);

/* ---- time_limit.c ---- */

/* MAX_EXECUTION_TIME(n) among the hints; false: it is not. */
bool time_limit_of_hints(struct slice hints, uint64_t *limit_ms_out);
void time_limit_begin(struct session *session, const struct ast_statement *statement);
/* What the client is told: TIMEOUT (3024) when the limit ended it. */
MUST_USE enum status time_limit_end(struct session *session, enum status status);

/* ---- set_var.c ---- */

struct variable_before;
/* Sets what SET_VAR says; what is given back is to be set again behind the statement. */
struct variable_before *set_var_begin(struct session *session, struct slice hints);
void set_var_end(struct session *session, struct variable_before *before);

/* ---- statements about transactions and table locks ---- */

statement_handler set_transaction_run, lock_tables_run, unlock_tables_run, begin_run, end_run,
    savepoint_run;

#endif
