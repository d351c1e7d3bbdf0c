/* steps/declare.c: parses the DECLARE statements of a block in a stored program.
 *
 * A block must declare its variables and conditions first, then its cursors, and then its handlers.
 * A handler's steps are emitted where it is declared, with a jump over them:
 *
 *        GO -> 2
 *     1: the handler's statement
 *        HANDLED
 *     2: ...
 *
 * The handler's statement has its own scope, so that a condition raised in it goes to the handlers
 * of the enclosing blocks.
 */
#include "sql/parse/grammar.h"
#include "sql/parse/steps/steps.h"

/* The declarations of the current block. The counts say where the block's own entries begin in each
 * list of names, and the flags enforce the order of declarations. */
struct declared {
    uint32_t variables, cursors, conditions, handled;
    bool has_cursor, has_handler;
};

static const char *text_of(struct steps_parser *r, struct slice name) {
    return arena_text(r->p->arena, name);
}

/* ---- variables ---- */

static void add_variable(struct steps_parser *r, const struct declared *declared,
                         const struct ast_routine_variable *variable) {
    if (steps_is_declared(&r->variables, declared->variables, variable->name)) {
        build_mysql_error(r->p, ER_SP_DUP_VAR, text_of(r, variable->name));
        return;
    }
    struct ast_routine *routine = r->routine;
    struct ast_routine_variable *added = build_push(r->p, &routine->variables, sizeof *added);
    *added = *variable;
    steps_add_name(r, &r->variables, variable->name, routine->variables.count - 1);
}

static void take_variables(struct steps_parser *r, struct declared *declared, struct slice name) {
    static const char *const none[] = {NULL};
    struct ast_identifiers *names = build_identifiers(r->p, NULL, name);
    while (steps_take(r, ",")) build_identifiers(r->p, names, steps_take_name(r));
    struct ast_routine_variable variable = {0};
    struct ast_fragment value = {0};
    if (!steps_is_failed(r)) variable.type = steps_type(r, &variable.source);
    if (steps_take(r, "DEFAULT")) value = steps_expression(r, none);
    if (declared->has_cursor || declared->has_handler)
        build_mysql_error(r->p, ER_SP_VARCOND_AFTER_CURSHNDLR);
    for (uint32_t i = 0; i < names->count && !steps_is_failed(r); i++) {
        variable.name = names->items[i];
        add_variable(r, declared, &variable);
        struct ast_step *step = steps_step(r, AST_STEP_SET);
        step->fragment = value;
        step->number = r->routine->variables.count - 1;
    }
    steps_take_end(r);
}

/* ---- conditions ---- */

static void take_condition(struct steps_parser *r, const struct declared *declared,
                           struct slice name) {
    steps_expect(r, "FOR");
    struct ast_condition condition = steps_condition_take(r, CONDITION_OF_HANDLER);
    if (steps_is_declared(&r->conditions, declared->conditions, name))
        build_mysql_error(r->p, ER_SP_DUP_COND, text_of(r, name));
    if (declared->has_cursor || declared->has_handler)
        build_mysql_error(r->p, ER_SP_VARCOND_AFTER_CURSHNDLR);
    steps_add_name(r, &r->conditions, name, r->declared_conditions.count);
    *(struct ast_condition *)build_push(r->p, &r->declared_conditions, sizeof condition) =
        condition;
    steps_take_end(r);
}

/* ---- cursors ---- */

static void take_cursor(struct steps_parser *r, struct declared *declared, struct slice name) {
    steps_expect(r, "FOR");
    if (steps_is_failed(r)) return;
    const uint8_t *from = r->token.data;
    struct parser part;
    steps_statement(r, &part);
    if (steps_is_failed(r)) return;
    if (part.statement->kind != AST_SELECT) build_mysql_error(r->p, ER_SP_BAD_CURSOR_QUERY);
    if (part.targets.count > 0) build_mysql_error(r->p, ER_SP_BAD_CURSOR_SELECT);
    if (declared->has_handler) build_mysql_error(r->p, ER_SP_CURSOR_AFTER_HANDLER);
    if (steps_is_declared(&r->cursors, declared->cursors, name))
        build_mysql_error(r->p, ER_SP_DUP_CURS, text_of(r, name));
    struct ast_cursor *cursor = build_push(r->p, &r->routine->cursors, sizeof *cursor);
    *cursor = (struct ast_cursor){.name = name, .query = part.fragment};
    cursor->query.text = steps_edited(&part, from, "");
    steps_add_name(r, &r->cursors, name, r->routine->cursors.count - 1);
    declared->has_cursor = true;
}

/* ---- handlers ---- */

/* Records that a handler of this block catches the condition. A second handler for the same
 * condition is ER_SP_DUP_HANDLER (1413). */
static void note_handled(struct steps_parser *r, const struct declared *declared,
                         const struct ast_condition *condition) {
    const char *text = arena_printf(r->p->arena, "%d %u %s", (int)condition->kind,
                                    (unsigned)condition->number, condition->state);
    struct slice name = slice_of_text(text);
    if (steps_is_declared(&r->handled, declared->handled, name))
        build_mysql_error(r->p, ER_SP_DUP_HANDLER);
    steps_add_name(r, &r->handled, name, r->scope);
}

static void take_handler(struct steps_parser *r, struct declared *declared) {
    struct ast_routine *routine = r->routine;
    struct ast_handler handler = {.scope = r->scope, .is_exit = steps_is(r, "EXIT")};
    uint32_t number = routine->handlers.count, scope = r->scope;
    steps_next(r);
    steps_expect(r, "HANDLER");
    steps_expect(r, "FOR");
    do {
        struct ast_condition condition = steps_condition_take(r, CONDITION_OF_HANDLER);
        note_handled(r, declared, &condition);
        *(struct ast_condition *)build_push(r->p, &handler.conditions, sizeof condition) =
            condition;
    } while (steps_take(r, ","));
    if (steps_is_failed(r)) return;
    steps_step(r, AST_STEP_GO);
    handler.start = steps_here(r);
    *(struct ast_handler *)build_push(r->p, &routine->handlers, sizeof handler) = handler;
    struct steps_label barrier = {.outer = r->label, .is_barrier = true};
    r->label = &barrier;
    r->scope = steps_new_scope(r, routine->scopes.items[scope].outer, number);
    steps_body(r);
    steps_step(r, AST_STEP_HANDLED)->number = number;
    r->scope = scope;
    r->label = barrier.outer;
    routine->steps.items[handler.start - 1].target = steps_here(r);
    declared->has_handler = true;
}

/* ---- DECLARE ---- */

static bool is_handler(const struct steps_parser *r) {
    struct lexer lexer = r->p->lexer;
    struct token token = lexer_next(&lexer);
    bool is_action = steps_is(r, "CONTINUE") || steps_is(r, "EXIT") || steps_is(r, "UNDO");
    return is_action &&
           slice_equal_nocase(slice_of(token.data, token.size), SLICE_LITERAL("HANDLER"));
}

void steps_declare(struct steps_parser *r) {
    struct declared declared = {.variables = r->variables.count,
                                .cursors = r->cursors.count,
                                .conditions = r->conditions.count,
                                .handled = r->handled.count};
    while (steps_take(r, "DECLARE")) {
        if (is_handler(r)) {
            if (steps_is(r, "UNDO")) steps_syntax_error(r);
            take_handler(r, &declared);
            continue;
        }
        struct slice name = steps_take_name(r);
        if (steps_take(r, "CONDITION"))
            take_condition(r, &declared, name);
        else if (steps_take(r, "CURSOR"))
            take_cursor(r, &declared, name);
        else
            take_variables(r, &declared, name);
    }
}
