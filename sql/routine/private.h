/* private.h: a compiled stored program, and the state of one run of it. */
#ifndef SQL_ROUTINE_PRIVATE_H
#define SQL_ROUTINE_PRIVATE_H

#include "base/list.h"
#include "cluster/dictionary/ddl.h"
#include "sql/catalog/catalog.h"
#include "sql/query/cursor.h"
#include "sql/routine/routine.h"

/* A compiled stored program. All sessions of a SQL daemon share it, so running it changes only the
 * cache's bookkeeping, such as use_count, and the memos of its queries. */
struct compiled_routine {
    struct arena arena; /* Holds this struct and everything that it points to. */
    struct list_link link;
    struct slice key;   /* The cache key: the database and the object's name in the dictionary. */
    struct slice bytes; /* The dictionary object that it was compiled from. */
    /* The latest dictionary version in which the stored program was found unchanged. */
    uint32_t schema_version;
    uint32_t use_count;
    uint8_t is_kept;
    bool reads_insert_id;  /* The body may read the value of LAST_INSERT_ID(). */
    uint64_t cached_bytes; /* The bytes that are charged to the cache until the program is freed. */
    struct stored_routine stored;
    struct slice database;
    const struct ast_routine *ast;
    /* The declared type of each variable. A variable of type COLUMN_NULL accepts any value
     * unconverted. */
    struct column_definition *variables;
    uint32_t *columns; /* For each NEW or OLD variable of a trigger, its column in the table. */
    /* The type of each variable when it is passed as a parameter to one of the program's
     * statements. */
    struct column_type *types;
    /* The prepared query of each step (a statement or expression of the program's body), followed
     * by that of each cursor. A step that needs no query has an empty text. */
    struct query *queries;
};

/* Returns the compiled program in *out, from the cache or by compiling `bytes`. The session must
 * have the program's sql_mode (routine_settings_enter). Release the program with routine_release.
 */
MUST_USE enum status routine_acquire(struct session *session, struct slice database,
                                     const struct stored_routine *stored, struct slice bytes,
                                     struct compiled_routine **out);
/* Like routine_acquire, but only looks in the cache. Returns NULL unless the program is known to be
 * valid in the session's dictionary version. */
struct compiled_routine *routine_acquire_cached(struct session *session, struct slice key);
/* Drops a reference from routine_acquire. The last reference frees a program that is not in the
 * cache. */
void routine_release(struct session *session, struct compiled_routine *routine);
/* Returns the prepared query for one statement or expression of a program, with its normalized text
 * in `arena`. The text is empty if it can run without a plan. */
struct query routine_query(struct session *session, const struct ast_fragment *fragment,
                           struct arena *arena);
/* Resolves the declared type of a variable or parameter. The result is always nullable. */
MUST_USE enum status routine_type_of(struct session *session, const struct ast_type *ast,
                                     uint16_t collation, struct arena *arena,
                                     struct column_type *out);

/* ---- define.c, event.c ---- */

/* Returns the account of the DEFINER clause, or else the current account. */
struct account_name define_definer(const struct session *session, const struct ast_routine *ast);
/* Builds the dictionary form of a program from its CREATE statement and the session's sql_mode and
 * character sets. */
struct stored_routine define_stored(struct session *session, const struct ast_routine *ast,
                                    uint16_t collation);
MUST_USE enum status define_check_body(struct session *session, const struct ast_routine *ast);
/* Returns the program's `text` for SHOW CREATE. A client that asks for no conversion gets it in the
 * character set in which it was written, because mysqldump declares that set in front of it. */
struct slice define_shown_text(struct session *session, const struct stored_routine *stored,
                               struct slice text);
/* Adds the change that stores or drops a program to the list. */
void define_list(struct dictionary_list *list, enum ddl_kind kind, struct slice database,
                 const struct stored_routine *stored);
/* Writes a program to the dictionary. DDL_ADD_OBJECT returns OLD_SCHEMA, without an error, if
 * another session has created that name meanwhile. */
MUST_USE enum status define_put(struct session *session, enum ddl_kind kind, struct slice database,
                                const struct stored_routine *stored);
MUST_USE enum status event_create(struct session *session, const struct ast_routine *ast);
MUST_USE enum status event_alter(struct session *session, const struct ast_routine *ast);
MUST_USE enum status event_drop(struct session *session, const struct ast_routine *ast);
MUST_USE enum status event_show(struct session *session, const struct ast_show *show);

/* ---- enter.c ---- */

/* The session settings that are saved while a program runs with its own. */
struct routine_settings {
    struct slice sql_mode, client_charset, collation;
    uint32_t eval_mode, temporal_flags; /* These conversion flags follow from sql_mode. */
    uint64_t select_limit;
};
/* Saves the session's sql_mode, client character set and connection collation in *before, and sets
 * those of the program. It also lifts sql_select_limit. Call routine_settings_leave afterwards,
 * even if this fails. */
MUST_USE enum status routine_settings_enter(struct session *session,
                                            const struct stored_routine *stored,
                                            struct routine_settings *before);
/* Restores the saved settings. This also undoes any SET of them inside the program. */
void routine_settings_leave(struct session *session, const struct routine_settings *before);
/* Checks that one more call is allowed. Fails with ER_SP_NO_RECURSION (1424) for a recursive
 * function or trigger, with ER_SP_RECURSION_LIMIT (1456) beyond max_sp_recursion_depth, and with
 * ER_STACK_OVERRUN_NEED_MORE (1436) if the stack is nearly full. */
MUST_USE enum status routine_check_depth(struct session *session,
                                         const struct stored_routine *stored,
                                         struct slice database);
/* Begins a run of the program in a new frame. routine_close pops that frame and frees the run. */
struct routine_run *routine_open(struct session *session, struct compiled_routine *routine);
void routine_close(struct routine_run *run);

/* ---- running a program ---- */

/* The decoded triggers of a table that the frame's statement changes. */
struct frame_triggers {
    struct frame_triggers *next;
    const struct table *table;
    struct stored_triggers triggers;
    struct slice *keys; /* The key of each trigger in the cache of compiled programs. */
};

/* The state of a handler that has been activated. */
struct routine_handled {
    struct diagnostics diagnostics;
    struct arena *arena; /* Holds the copy of the diagnostics. NULL until the handler first runs. */
    /* The index of the program's step (instruction) that runs after the handler. */
    uint32_t resume;
};

/* One execution of a stored program. */
struct routine_run {
    struct session *session;
    struct compiled_routine *routine;
    const struct ast_routine *ast; /* Equal to routine->ast. */
    struct routine_run *caller;    /* The run that called this one, or NULL. */
    struct frame *frame;
    /* The account that the frame runs as, unless SQL SECURITY is INVOKER. */
    struct principal definer;
    struct arena *arena; /* Memory that lasts for the whole run. */
    struct kept_value *variables;
    struct result_cursor *cursors;
    struct routine_handled *handled; /* One entry for each declared handler. */
    /* The conditions of the current statement, allocated in diagnostics_arena. */
    struct diagnostics diagnostics;
    struct arena *diagnostics_arena;
    /* The counts of the previous statement, which @@warning_count and @@error_count read. */
    struct diagnostics previous;
    const struct diagnostics *caller_previous; /* The caller's session->previous. */
    struct answer answer;
    /* The indexes of the current step (instruction) of the program, and of the one to run next. */
    uint32_t at, next;
    /* 1 + the index of the latest step that did more than compute local variables, or 0. */
    uint32_t statement_at;
    struct insert_loop *insert_loop; /* NULL until the program repeats an INSERT. */
    uint32_t conditions_before; /* How many conditions in `diagnostics` come from earlier steps. */
    /* The program runs inside another statement. It is a function or a trigger, or was called by
     * one. */
    uint8_t is_inner;
    uint8_t is_returned;
    /* The trigger's definer lacks SELECT or UPDATE on the whole table, so each use of a column of
     * NEW or OLD is checked. */
    uint8_t checks_columns;
    /* A function's or trigger's private copy of LAST_INSERT_ID() and related values. */
    struct recall recall;
    struct kept_value result; /* The return value of a function. */
};

/* Checks the definer's privileges and runs the program. All stored code runs through this function.
 * The caller has put the arguments into the first variables. Errors go to run->diagnostics. */
MUST_USE enum status routine_steps(struct routine_run *run);
/* Converts the value to the variable's declared type and stores it. */
MUST_USE enum status routine_assign(struct routine_run *run, uint32_t variable,
                                    const struct value *value);
/* Assigns a parameter. The conversion is a part of the calling statement, so it follows the
 * caller's sql_mode, and the caller gets its warnings. */
MUST_USE enum status routine_assign_argument(struct routine_run *run, uint32_t variable,
                                             const struct value *value,
                                             const struct routine_settings *caller);
/* Returns what a variable of the type `to` gets for the value of `expr`. As in MySQL, a string gets
 * the digits of a BIT value, but the bytes of a literal such as X'41'. */
struct value routine_assigned_form(const struct ast_expr *expr, const struct value *value,
                                   const struct column_type *to);
/* An ENUM or SET variable holds the names of its members. This replaces such a value by its number
 * if it goes from the type `from` into a numeric type. */
void routine_number_member(struct routine_run *run, const struct column_type *from,
                           const struct column_type *to, struct value *value);
/* Does the same for the value of an expression of the current step, if that is a variable. */
void routine_number_copied(struct routine_run *run, const struct ast_expr *expr,
                           const struct column_type *to, struct value *value);
/* Binds the current values of the variables that `fragment`, a statement or expression of the
 * stored program, uses. They become the parameters of the frame and of the returned copy of
 * `query`. */
struct query routine_bind(struct routine_run *run, const struct ast_fragment *fragment,
                          const struct query *query);
MUST_USE enum status routine_eval(struct routine_run *run, const struct ast_fragment *fragment,
                                  const struct query *query, struct value *out);
/* Discards the conditions of earlier statements. */
void routine_clear_diagnostics(struct routine_run *run);
static inline const struct ast_step *routine_step_now(const struct routine_run *run) {
    return &run->ast->steps.items[run->at];
}

/* ---- insert_loop.c ---- */

/* These enclose each step, and send the held rows when that is due. They return END if the run must
 * go on at run->next instead, and otherwise the status of the step at run->at. */
MUST_USE enum status insert_loop_before_step(struct routine_run *run);
MUST_USE enum status insert_loop_after_step(struct routine_run *run, enum status status);

/* ---- rights.c ---- */

/* Checks that the program may start, using the privileges that its definer has now. */
MUST_USE enum status routine_check_rights(struct routine_run *run);
/* If the variable is a column of NEW or OLD, checks that the trigger's definer has `privilege`,
 * which is SELECT or UPDATE, on that column. */
MUST_USE enum status routine_check_column(struct routine_run *run, uint32_t variable,
                                          uint64_t privilege);
/* Checks that a trigger's definer has SELECT on the columns of NEW and OLD that `fragment`, a
 * statement or expression of the trigger, reads. */
MUST_USE enum status routine_check_reads(struct routine_run *run,
                                         const struct ast_fragment *fragment);

/* ---- rows.c: SELECT .. INTO and cursors ---- */

/* Runs SELECT .. INTO. Fails with ER_TOO_MANY_ROWS (1172) for more than one row, and warns with
 * ER_SP_FETCH_NO_DATA (1329) for none. */
MUST_USE enum status routine_select_into(struct routine_run *run, const struct query *query);
MUST_USE enum status routine_cursor_step(struct routine_run *run);
MUST_USE enum status routine_assign_target(struct routine_run *run, const struct ast_target *target,
                                           const struct value *value);

/* ---- condition.c ---- */

/* Looks for a handler after a step has raised an error or warning. Returns OK if the program
 * continues at run->next, or else the unhandled error. */
MUST_USE enum status routine_handle(struct routine_run *run, enum status status);
/* Runs a SIGNAL, RESIGNAL or GET DIAGNOSTICS step. */
MUST_USE enum status routine_condition_step(struct routine_run *run);
/* Ends a handler's body, and continues where its CONTINUE or EXIT leads. */
void routine_end_handler(struct routine_run *run);

#endif
