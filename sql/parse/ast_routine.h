/* sql/parse/ast_routine.h: a parsed stored program, compiled to a flat list of steps.
 *
 * "Routine" here means any stored program: a procedure, function, trigger or event. A step is one
 * instruction, such as running a statement, assigning a variable or jumping. Blocks, loops and
 * branches have been translated into jumps, and into tables that say which condition handlers cover
 * each step. sql/parse/README.md describes the design.
 *
 *   (AST-ROUTINE-1) Variable names are already resolved. A variable in a statement or expression is
 *       a parameter of it, and the fragment's `variables` maps parameters to variable numbers. In
 *       the stored text of a SELECT, INSERT, REPLACE, UPDATE or DELETE, each variable is written as
 *       ?, so the text can run as a prepared statement.
 *   (AST-ROUTINE-2) An error or warning of a step goes to the handlers of the step's scope, and
 *       then to those of the enclosing scopes. A handler does not cover its own steps.
 */
#ifndef SQL_PARSE_AST_ROUTINE_H
#define SQL_PARSE_AST_ROUTINE_H

#include "sql/parse/ast_statement.h"

enum ast_routine_kind { AST_PROCEDURE, AST_FUNCTION, AST_TRIGGER, AST_EVENT };
enum ast_parameter_mode { AST_PARAMETER_IN, AST_PARAMETER_OUT, AST_PARAMETER_INOUT };
enum ast_data_access {
    AST_CONTAINS_SQL,
    AST_NO_SQL,
    AST_READS_SQL_DATA,
    AST_MODIFIES_SQL_DATA,
    AST_DATA_ACCESS_UNSET
};
enum ast_trigger_time { AST_BEFORE, AST_AFTER };
enum ast_trigger_event { AST_ON_INSERT, AST_ON_UPDATE, AST_ON_DELETE };

/* The clauses of CREATE EVENT and ALTER EVENT. The UNSET values exist because ALTER EVENT may omit
 * any clause. */
enum ast_event_time { AST_EVENT_TIME_UNSET, AST_EVENT_AT, AST_EVENT_EVERY };
enum ast_event_completion { AST_COMPLETION_UNSET, AST_COMPLETION_DROP, AST_COMPLETION_PRESERVE };
enum ast_event_status {
    AST_EVENT_STATUS_UNSET,
    AST_EVENT_ENABLED,
    AST_EVENT_DISABLED,
    AST_EVENT_DISABLED_ON_REPLICA,
};
struct ast_schedule {
    enum ast_event_time time;
    struct ast_expr *at; /* The time after AT, or the number of units after EVERY. */
    enum ast_interval_unit unit;
    struct ast_expr *starts, *ends; /* The STARTS and ENDS times, or NULL if absent. */
    struct slice source;            /* The text after ON SCHEDULE, up to the next clause. */
    enum ast_event_completion completion;
    enum ast_event_status status;
    /* The name after RENAME TO. Its `object` is empty if there is no such clause. */
    struct ast_name new_name;
};

/* A parameter, a local variable, or a column of a trigger's row. The parameters come first in the
 * list, in their declared order. */
struct ast_routine_variable {
    struct slice name;
    /* The declared type. It is NULL for a trigger's column and for the hidden operand of CASE. */
    struct ast_type *type;
    struct slice source; /* The SQL text of the type. */
    enum ast_parameter_mode mode;
    bool is_new, is_old; /* The variable is NEW.name or OLD.name in a trigger. */
};
struct ast_routine_variables {
    struct ast_routine_variable *items;
    uint32_t count, capacity;
};

/* A fragment: one expression or one statement of a stored program, with the variables that it
 * reads. */
struct ast_fragment {
    struct ast_expr *expr;           /* The expression, or NULL if this is a statement. */
    struct ast_statement *statement; /* The statement, or NULL if this is an expression. */
    /* The text to run as a prepared statement, with ? for each variable. A SELECT, INSERT, REPLACE,
     * UPDATE or DELETE has such a text. An expression that may call a stored function or has a
     * subquery gets the text "SELECT expression". For other statements and expressions it is empty.
     */
    struct slice text;
    struct {
        uint32_t *items;
        uint32_t count, capacity;
    } variables; /* The variable number of each parameter, indexed by its ordinal. */
};

/* The variable that receives a value from INTO, FETCH or GET DIAGNOSTICS. */
struct ast_target {
    /* The name of a user variable. If it is empty, the target is the local `variable`. */
    struct slice user;
    uint32_t variable;
};
struct ast_targets {
    struct ast_target *items;
    uint32_t count, capacity;
};

/* The items of the diagnostics area, which SIGNAL sets and GET DIAGNOSTICS reads. */
enum ast_condition_item {
    AST_ITEM_CLASS_ORIGIN,
    AST_ITEM_SUBCLASS_ORIGIN,
    AST_ITEM_CONSTRAINT_CATALOG,
    AST_ITEM_CONSTRAINT_SCHEMA,
    AST_ITEM_CONSTRAINT_NAME,
    AST_ITEM_CATALOG_NAME,
    AST_ITEM_SCHEMA_NAME,
    AST_ITEM_TABLE_NAME,
    AST_ITEM_COLUMN_NAME,
    AST_ITEM_CURSOR_NAME,
    AST_ITEM_MESSAGE_TEXT,
    AST_ITEM_MYSQL_ERRNO,
    AST_ITEM_RETURNED_SQLSTATE, /* SIGNAL cannot set this item. */
    AST_ITEM_NUMBER, /* NUMBER and ROW_COUNT describe the statement, and not one condition. */
    AST_ITEM_ROW_COUNT,
};
const char *ast_condition_item_name(enum ast_condition_item item);

struct ast_diagnostics_item {
    enum ast_condition_item item;
    struct ast_fragment value; /* The value that SIGNAL assigns to the item. */
    struct ast_target target;  /* The variable into which GET DIAGNOSTICS stores the item. */
};
struct ast_diagnostics_items {
    struct ast_diagnostics_item *items;
    uint32_t count, capacity;
};

enum ast_condition_kind {
    AST_CONDITION_NUMBER,
    AST_CONDITION_STATE,
    AST_CONDITION_WARNING,
    AST_CONDITION_NOT_FOUND,
    AST_CONDITION_EXCEPTION,
};
struct ast_condition {
    enum ast_condition_kind kind;
    uint32_t number;
    char state[6];
};
struct ast_conditions {
    struct ast_condition *items;
    uint32_t count, capacity;
};

enum ast_step_kind {
    /* Runs the step's SQL statement (`fragment`). A query stores its row in `targets`, if there are
     * any. */
    AST_STEP_STATEMENT,
    /* Assigns the value of the step's expression (`fragment`) to variable `number`. Without an
     * expression it assigns NULL. */
    AST_STEP_SET,
    AST_STEP_UNLESS, /* Jumps to `target` unless the expression in `fragment` is true. */
    AST_STEP_GO,
    AST_STEP_RETURN,  /* Returns from a function with the value of the expression in `fragment`. */
    AST_STEP_HANDLED, /* Ends the body of handler `number`. */
    AST_STEP_OPEN,    /* OPEN, FETCH and CLOSE act on cursor `number`. */
    AST_STEP_FETCH,
    AST_STEP_CLOSE,
    /* Enters a block, and closes the block's cursors, which are numbered from `number` up to
     * `target`. */
    AST_STEP_ENTER,
    AST_STEP_SIGNAL, /* Raises `condition` with the values in `items`. */
    /* Works like SIGNAL, but `condition` may be NULL to raise the handled condition again. */
    AST_STEP_RESIGNAL,
    /* Runs GET DIAGNOSTICS, which reads `items`. The expression in `fragment`, if there is one,
     * gives the number of the condition to read. */
    AST_STEP_DIAGNOSTICS,
    /* Fails with ER_SP_CASE_NOT_FOUND (1339), because no branch of a CASE matched. */
    AST_STEP_NO_CASE,
};
/* One instruction of a stored program. */
struct ast_step {
    enum ast_step_kind kind;
    uint32_t scope;
    uint32_t target; /* The index of the step to jump to. */
    /* The step at which execution continues if this step fails and a CONTINUE handler has run. 0
     * means the next step. */
    uint32_t resume;
    uint32_t number; /* The number of the variable, cursor or handler that the step acts on. */
    bool is_stacked; /* The statement is GET STACKED DIAGNOSTICS. */
    struct ast_fragment fragment;
    struct ast_targets targets;
    struct ast_condition *condition;
    struct ast_diagnostics_items items;
};
struct ast_steps {
    struct ast_step *items;
    uint32_t count, capacity;
};

#define AST_NO_HANDLER UINT32_MAX
/* A range of a stored program's instructions (steps) that the same condition handlers cover. */
struct ast_routine_scope {
    /* The scope whose handlers are tried next. The outermost scope points to itself. */
    uint32_t outer;
    uint32_t handler; /* The handler whose body contains this scope, or AST_NO_HANDLER. */
};
struct ast_routine_scopes {
    struct ast_routine_scope *items;
    uint32_t count, capacity;
};
struct ast_handler {
    uint32_t scope; /* The scope whose conditions this handler catches. */
    struct ast_conditions conditions;
    uint32_t start; /* The first step of the handler's body. */
    bool is_exit;
    uint32_t exit; /* The step after the declaring block, where an EXIT handler continues. */
};
struct ast_handlers {
    struct ast_handler *items;
    uint32_t count, capacity;
};
struct ast_cursor {
    struct slice name;
    struct ast_fragment query;
};
struct ast_cursors {
    struct ast_cursor *items;
    uint32_t count, capacity;
};

struct ast_routine {
    enum ast_routine_kind kind;
    bool if_exists; /* IF EXISTS, or IF NOT EXISTS in a CREATE statement. */
    bool has_definer;
    struct ast_account definer;
    struct ast_name name;
    /* The routine's characteristics. Each has_ flag says whether the statement specified one. */
    bool is_invoker, has_security, is_deterministic, has_comment;
    enum ast_data_access access;
    struct slice comment;
    /* The parts of the definition that the dictionary stores. */
    struct slice parameters; /* The SQL text of the parameter list, without the parentheses. */
    struct slice body;
    struct ast_type *returns;
    struct slice returns_source;
    /* Only triggers have these fields. */
    enum ast_trigger_time time;
    enum ast_trigger_event event;
    struct ast_name table;
    bool follows, precedes;
    struct slice other;           /* The trigger that this one FOLLOWS or PRECEDES. */
    struct ast_schedule schedule; /* Only events have a schedule. */
    /* The remaining fields hold the body of the stored program, compiled to a list of instructions.
     */
    uint32_t parameter_count;
    struct ast_routine_variables variables;
    struct ast_steps steps;
    struct ast_routine_scopes scopes;
    struct ast_handlers handlers;
    struct ast_cursors cursors;
    /* The body may send rows to the client, as SHOW or a SELECT without INTO does. */
    bool has_result_set;
};

#endif
