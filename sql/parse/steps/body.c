/* steps/body.c: compiles the control flow of a stored program into steps and jumps.
 *
 *     IF a THEN b; ELSE c; END IF;     WHILE a DO b; END WHILE;     BEGIN DECLARE ...; b; END;
 *
 *        UNLESS a -> 1                 1: UNLESS a -> 2                ENTER
 *        b                                b                            declarations
 *        GO -> 2                          GO -> 1                      b
 *     1: c                             2:
 *     2:
 *
 * Forward jumps are backpatched. The jumps to a target that is not yet known form a linked list
 * through their `target` fields, and all of them are patched when the target is reached.
 *
 * If evaluating the condition of an IF, a CASE or a loop raises an error that a CONTINUE handler
 * catches, execution continues after the whole statement. The step's `resume` field holds that
 * position.
 */
#include "sql/parse/grammar.h"
#include "sql/parse/steps/steps.h"

static const char *const until_then[] = {"THEN", NULL};
static const char *const until_do[] = {"DO", NULL};
static const char *const until_end[] = {"END", NULL};
static const char *const until_when[] = {"WHEN", NULL};
static const char *const until_semicolon[] = {NULL};

struct ast_step *steps_step(struct steps_parser *r, enum ast_step_kind kind) {
    struct ast_step *step = build_push(r->p, &r->routine->steps, sizeof *step);
    step->kind = kind;
    step->scope = r->scope;
    return step;
}

uint32_t steps_new_scope(struct steps_parser *r, uint32_t outer, uint32_t handler) {
    struct ast_routine_scope *scope = build_push(r->p, &r->routine->scopes, sizeof *scope);
    *scope = (struct ast_routine_scope){.outer = outer, .handler = handler};
    return r->routine->scopes.count - 1;
}

/* ---- jumps and backpatching ---- */

/* Adds a jump to a list of jumps that await their target. *chain is the most recently added step,
 * or STEPS_NONE for an empty list. */
static void jump_list_add(struct steps_parser *r, uint32_t *chain, uint32_t step) {
    r->routine->steps.items[step].target = *chain;
    *chain = step;
}

/* Patches all jumps in the list to point to the next step that will be emitted. */
static void jump_list_patch(struct steps_parser *r, uint32_t chain) {
    while (chain != STEPS_NONE && !steps_is_failed(r)) {
        struct ast_step *step = &r->routine->steps.items[chain];
        chain = step->target;
        step->target = steps_here(r);
    }
}

static uint32_t step_unless(struct steps_parser *r, const struct ast_fragment *condition) {
    steps_step(r, AST_STEP_UNLESS)->fragment = *condition;
    return steps_here(r) - 1;
}

static uint32_t step_go(struct steps_parser *r, uint32_t target) {
    steps_step(r, AST_STEP_GO)->target = target;
    return steps_here(r) - 1;
}

/* Patches one jump to point to the next step that will be emitted. */
static void jump_patch(struct steps_parser *r, uint32_t step) {
    if (!steps_is_failed(r)) r->routine->steps.items[step].target = steps_here(r);
}

/* Sets where execution resumes if the condition of an IF, CASE or loop fails and a CONTINUE handler
 * catches the error: at the next step to be emitted, after the whole statement. It applies to the
 * conditional jumps from step `from` on. Jumps of nested statements already have their resume
 * position and keep it. */
static void resume_here(struct steps_parser *r, uint32_t from, uint32_t scope) {
    for (uint32_t i = from; i < steps_here(r); i++) {
        struct ast_step *step = &r->routine->steps.items[i];
        bool is_its_own = step->kind == AST_STEP_UNLESS && step->scope == scope;
        if (is_its_own && step->resume == 0) step->resume = steps_here(r);
    }
}

/* Parses statements until the next token is one of `words`. */
static void take_list(struct steps_parser *r, const char *const *words) {
    while (!steps_is_failed(r)) {
        for (const char *const *word = words; *word != NULL; word++)
            if (steps_is(r, *word)) return;
        steps_body(r);
    }
}

/* ---- IF and CASE ---- */

static void take_if(struct steps_parser *r) {
    static const char *const ends[] = {"ELSEIF", "ELSE", "END", NULL};
    static const char *const end[] = {"END", NULL};
    uint32_t exit_jumps = STEPS_NONE, from = steps_here(r);
    do {
        struct ast_fragment condition = steps_expression(r, until_then);
        steps_expect(r, "THEN");
        if (steps_is_failed(r)) return;
        uint32_t unless = step_unless(r, &condition);
        take_list(r, ends);
        jump_list_add(r, &exit_jumps, step_go(r, 0));
        jump_patch(r, unless);
    } while (steps_take(r, "ELSEIF"));
    if (steps_take(r, "ELSE")) take_list(r, end);
    steps_expect(r, "END");
    steps_expect(r, "IF");
    jump_list_patch(r, exit_jumps);
    resume_here(r, from, r->scope);
}

/* Stores the operand of a simple CASE in a hidden variable, so that it is evaluated only once.
 * Returns the variable's number. */
static uint32_t keep_operand(struct steps_parser *r, const struct ast_fragment *operand) {
    struct ast_routine_variable *variable =
        build_push(r->p, &r->routine->variables, sizeof *variable);
    *variable = (struct ast_routine_variable){0};
    struct ast_step *step = steps_step(r, AST_STEP_SET);
    step->fragment = *operand;
    step->number = r->routine->variables.count - 1;
    return step->number;
}

/* Returns the condition "value = variable" for one WHEN of a simple CASE. */
static struct ast_fragment equals_operand(struct steps_parser *r, uint32_t variable,
                                          const struct ast_fragment *value) {
    struct parser *p = r->p;
    struct ast_fragment fragment = *value;
    if (steps_is_failed(r)) return fragment;
    struct ast_expr *operand = build_new(p, struct ast_expr);
    *operand =
        (struct ast_expr){.kind = AST_EXPR_PARAMETER, .depth = 1, .source = value->expr->source};
    operand->parameter.ordinal = value->variables.count;
    *(uint32_t *)build_push(p, &fragment.variables, sizeof variable) = variable;
    fragment.expr = build_binary(p, AST_EXPR_EQUAL, value->expr, operand);
    if (value->text.size == 0) return fragment;
    /* This WHEN value runs as the statement "SELECT value", so the comparison with the CASE operand
     * must be added to that text too. */
    struct buffer text = buffer_of(p->arena);
    buffer_append(&text, SLICE_LITERAL("SELECT ("));
    buffer_append(&text, slice_part(value->text, sizeof "SELECT " - 1, value->text.size));
    buffer_append(&text, SLICE_LITERAL(") = ?"));
    fragment.text = buffer_slice(&text);
    return fragment;
}

static void take_case(struct steps_parser *r) {
    static const char *const ends[] = {"WHEN", "ELSE", "END", NULL};
    static const char *const end[] = {"END", NULL};
    uint32_t exit_jumps = STEPS_NONE, from = steps_here(r), operand = STEPS_NONE;
    if (!steps_is(r, "WHEN")) {
        struct ast_fragment given = steps_expression(r, until_when);
        if (!steps_is_failed(r)) operand = keep_operand(r, &given);
    }
    if (!steps_is(r, "WHEN")) steps_syntax_error(r);
    while (steps_take(r, "WHEN")) {
        struct ast_fragment condition = steps_expression(r, until_then);
        if (operand != STEPS_NONE) condition = equals_operand(r, operand, &condition);
        steps_expect(r, "THEN");
        if (steps_is_failed(r)) return;
        uint32_t unless = step_unless(r, &condition);
        take_list(r, ends);
        jump_list_add(r, &exit_jumps, step_go(r, 0));
        jump_patch(r, unless);
    }
    if (steps_take(r, "ELSE"))
        take_list(r, end);
    else
        steps_step(r, AST_STEP_NO_CASE);
    steps_expect(r, "END");
    steps_expect(r, "CASE");
    jump_list_patch(r, exit_jumps);
    if (operand != STEPS_NONE && !steps_is_failed(r))
        r->routine->steps.items[from].resume = steps_here(r);
    resume_here(r, from, r->scope);
}

/* ---- loops ---- */

static void take_while(struct steps_parser *r) {
    uint32_t start = steps_here(r);
    struct ast_fragment condition = steps_expression(r, until_do);
    steps_expect(r, "DO");
    if (steps_is_failed(r)) return;
    uint32_t unless = step_unless(r, &condition);
    take_list(r, until_end);
    steps_expect(r, "END");
    steps_expect(r, "WHILE");
    step_go(r, start);
    jump_patch(r, unless);
    resume_here(r, unless, r->scope);
}

static void take_repeat(struct steps_parser *r) {
    static const char *const until[] = {"UNTIL", NULL};
    uint32_t start = steps_here(r);
    take_list(r, until);
    steps_expect(r, "UNTIL");
    struct ast_fragment condition = steps_expression(r, until_end);
    steps_expect(r, "END");
    steps_expect(r, "REPEAT");
    if (steps_is_failed(r)) return;
    uint32_t unless = step_unless(r, &condition);
    r->routine->steps.items[unless].target = start;
    r->routine->steps.items[unless].resume = steps_here(r);
}

static void take_loop(struct steps_parser *r) {
    uint32_t start = steps_here(r);
    take_list(r, until_end);
    steps_expect(r, "END");
    steps_expect(r, "LOOP");
    step_go(r, start);
}

/* ---- labels ---- */

static struct steps_label *find_label(const struct steps_parser *r, struct slice name) {
    for (struct steps_label *label = r->label; label != NULL && !label->is_barrier;
         label = label->outer)
        if (slice_equal_nocase(label->name, name)) return label;
    return NULL;
}

static void take_jump(struct steps_parser *r, const char *word) {
    struct slice name = steps_take_name(r);
    struct steps_label *label = find_label(r, name);
    bool leaves = word[0] == 'L';
    if (steps_is_failed(r)) return;
    if (label == NULL || (!leaves && !label->is_loop)) {
        build_mysql_error(r->p, ER_SP_LILABEL_MISMATCH, word, arena_text(r->p->arena, name));
        return;
    }
    uint32_t go = step_go(r, label->start);
    if (leaves) jump_list_add(r, &label->leave, go);
}

/* Consumes a label such as "name:" and returns the name, or an empty slice if there is none. It
 * inspects the raw text, because the lexer has no token for ':'. */
static struct slice take_label(struct steps_parser *r) {
    const uint8_t *at = r->token.data + r->token.size;
    const uint8_t *end = r->p->text.data + r->p->text.size;
    while (at < end && (*at == ' ' || (*at >= '\t' && *at <= '\r'))) at++;
    bool is_label = r->token.kind != TOKEN_END_OF_INPUT && at < end && *at == ':' &&
                    (end - at == 1 || at[1] != '=');
    if (!is_label) return SLICE_EMPTY;
    struct slice name = build_identifier(r->p, &r->token);
    r->p->lexer.at = at + 1;
    steps_next(r);
    return name;
}

static void take_end_label(struct steps_parser *r, struct slice name) {
    bool is_over = r->token.kind == TOKEN_SEMICOLON || r->token.kind == TOKEN_END_OF_INPUT;
    if (is_over || steps_is_failed(r)) return;
    struct slice given = steps_take_name(r);
    if (!steps_is_failed(r) && !slice_equal_nocase(given, name))
        build_mysql_error(r->p, ER_SP_LABEL_MISMATCH, arena_text(r->p->arena, given));
}

/* ---- blocks ---- */

static void take_block(struct steps_parser *r) {
    static const char *const end[] = {"END", NULL};
    struct ast_routine *routine = r->routine;
    uint32_t outer = r->scope, enter = steps_here(r), first_handler = routine->handlers.count;
    uint32_t variables = r->variables.count, cursors = r->cursors.count;
    uint32_t conditions = r->conditions.count, handled = r->handled.count;
    r->scope = steps_new_scope(r, outer, routine->scopes.items[outer].handler);
    uint32_t scope = r->scope;
    steps_step(r, AST_STEP_ENTER)->number = routine->cursors.count;
    steps_declare(r);
    routine->steps.items[enter].target = routine->cursors.count;
    take_list(r, end);
    steps_expect(r, "END");
    for (uint32_t i = first_handler; i < routine->handlers.count; i++)
        if (routine->handlers.items[i].scope == scope)
            routine->handlers.items[i].exit = steps_here(r);
    r->scope = outer;
    steps_forget_names(&r->variables, variables);
    steps_forget_names(&r->cursors, cursors);
    steps_forget_names(&r->conditions, conditions);
    steps_forget_names(&r->handled, handled);
}

/* Parses a BEGIN block or a loop, which are the statements that may have a label. Returns false if
 * the next statement is neither. */
static bool take_labelled(struct steps_parser *r, struct slice name) {
    static const struct {
        const char *word;
        void (*take)(struct steps_parser *r);
    } forms[] = {
        {"BEGIN", take_block}, {"LOOP", take_loop}, {"WHILE", take_while}, {"REPEAT", take_repeat}};
    for (size_t i = 0; i < ARRAY_COUNT(forms); i++) {
        if (!steps_take(r, forms[i].word)) continue;
        struct steps_label label = {.outer = r->label,
                                    .name = name,
                                    .is_loop = i > 0,
                                    .start = steps_here(r),
                                    .leave = STEPS_NONE};
        r->label = &label;
        forms[i].take(r);
        r->label = label.outer;
        take_end_label(r, name);
        jump_list_patch(r, label.leave);
        steps_take_end(r);
        return true;
    }
    if (name.size > 0) steps_syntax_error(r);
    return false;
}

/* ---- SET and RETURN ---- */

static bool is_word_of(const struct steps_parser *r, const char *const *words) {
    for (; *words != NULL; words++)
        if (steps_is(r, *words)) return true;
    return false;
}

/* Returns whether a SET starts a statement such as SET TRANSACTION or SET PASSWORD, and not a list
 * of assignments. */
static bool is_other_set(const struct steps_parser *r) {
    static const char *const scopes[] = {"GLOBAL", "SESSION", "LOCAL", NULL};
    static const char *const others[] = {"TRANSACTION", "PASSWORD", "ROLE",
                                         "DEFAULT",     "RESOURCE", NULL};
    struct steps_parser ahead = *r;
    struct parser p = *r->p;
    ahead.p = &p;
    steps_next(&ahead); /* Skip the word SET. */
    if (is_word_of(&ahead, scopes)) steps_next(&ahead);
    if (!is_word_of(&ahead, others)) return false;
    if (steps_is(&ahead, "PASSWORD") &&
        steps_find(&r->variables, SLICE_LITERAL("password")) == STEPS_NONE)
        return true;
    steps_next(&ahead);
    return !steps_is(&ahead, "=") && !steps_is(&ahead, ":=");
}

/* Consumes the target of an assignment if it is a variable of the program, and returns its number.
 * Returns STEPS_NONE, without consuming anything, for a system or user variable. */
static uint32_t take_set_target(struct steps_parser *r) {
    struct steps_parser ahead = *r;
    struct parser p = *r->p;
    ahead.p = &p;
    if (r->token.kind == TOKEN_AT_NAME || r->token.kind == TOKEN_SYSTEM_VARIABLE) return STEPS_NONE;
    struct slice name = build_identifier(r->p, &r->token);
    steps_next(&ahead);
    if (!steps_is(&ahead, ".")) {
        uint32_t variable = steps_find(&r->variables, name);
        if (variable != STEPS_NONE && steps_is(r, "NAMES"))
            build_mysql_error(r->p, ER_SP_BAD_VAR_SHADOW, "names");
        if (variable != STEPS_NONE) steps_next(r);
        return variable;
    }
    steps_next(&ahead);
    struct slice column = build_identifier(r->p, &ahead.token);
    if (r->routine->kind == AST_TRIGGER && slice_equal_nocase(name, SLICE_LITERAL("OLD"))) {
        build_mysql_error(r->p, ER_TRG_CANT_CHANGE_ROW, "OLD", "");
        return STEPS_NONE;
    }
    uint32_t variable = steps_row_variable(r, name, column);
    if (variable == STEPS_NONE || steps_is_failed(r)) return STEPS_NONE;
    if (r->routine->time == AST_AFTER)
        build_mysql_error(r->p, ER_TRG_CANT_CHANGE_ROW, "NEW", "after ");
    steps_next(r);
    steps_next(r);
    steps_next(r);
    return variable;
}

static void take_assignment(struct steps_parser *r) {
    uint32_t variable = take_set_target(r);
    if (steps_is_failed(r)) return;
    if (variable == STEPS_NONE) {
        struct ast_fragment setting = steps_setting(r);
        if (!steps_is_failed(r)) steps_step(r, AST_STEP_STATEMENT)->fragment = setting;
        return;
    }
    if (!steps_take(r, ":=")) steps_expect(r, "=");
    struct ast_fragment value = steps_expression(r, until_semicolon);
    if (steps_is_failed(r)) return;
    struct ast_step *step = steps_step(r, AST_STEP_SET);
    step->fragment = value;
    step->number = variable;
}

static void take_set(struct steps_parser *r) {
    do {
        take_assignment(r);
    } while (steps_take(r, ","));
    steps_take_end(r);
}

static void take_return(struct steps_parser *r) {
    if (r->routine->kind != AST_FUNCTION) {
        build_mysql_error(r->p, ER_SP_BADRETURN);
        return;
    }
    struct ast_fragment value = steps_expression(r, until_semicolon);
    if (steps_is_failed(r)) return;
    steps_step(r, AST_STEP_RETURN)->fragment = value;
    r->has_return = true;
    steps_take_end(r);
}

/* ---- cursors ---- */

static uint32_t take_cursor(struct steps_parser *r) {
    struct slice name = steps_take_name(r);
    uint32_t cursor = steps_find(&r->cursors, name);
    if (!steps_is_failed(r) && cursor == STEPS_NONE)
        build_mysql_error(r->p, ER_SP_CURSOR_MISMATCH, arena_text(r->p->arena, name));
    return cursor;
}

static void take_fetch(struct steps_parser *r) {
    if (steps_take(r, "NEXT"))
        steps_expect(r, "FROM");
    else
        steps_take(r, "FROM");
    uint32_t cursor = take_cursor(r);
    struct ast_targets targets = {0};
    steps_expect(r, "INTO");
    do {
        struct ast_target target = steps_target(r);
        *(struct ast_target *)build_push(r->p, &targets, sizeof target) = target;
    } while (steps_take(r, ","));
    if (steps_is_failed(r)) return;
    struct ast_step *step = steps_step(r, AST_STEP_FETCH);
    step->number = cursor;
    step->targets = targets;
}

/* ---- any statement ---- */

static bool take_structured(struct steps_parser *r) {
    if (steps_take(r, "IF"))
        take_if(r);
    else if (steps_take(r, "CASE"))
        take_case(r);
    else if (steps_take(r, "LEAVE"))
        take_jump(r, "LEAVE");
    else if (steps_take(r, "ITERATE"))
        take_jump(r, "ITERATE");
    else if (steps_take(r, "OPEN"))
        steps_step(r, AST_STEP_OPEN)->number = take_cursor(r);
    else if (steps_take(r, "CLOSE"))
        steps_step(r, AST_STEP_CLOSE)->number = take_cursor(r);
    else if (steps_take(r, "FETCH"))
        take_fetch(r);
    else if (steps_take(r, "SIGNAL"))
        steps_signal(r, AST_STEP_SIGNAL);
    else if (steps_take(r, "RESIGNAL"))
        steps_signal(r, AST_STEP_RESIGNAL);
    else if (steps_take(r, "GET"))
        steps_diagnostics(r);
    else
        return false;
    steps_take_end(r);
    return true;
}

/* Rejects the statements that MySQL forbids in a stored program, with ER_SP_BADSTATEMENT (1314). */
static void check_allowed(struct steps_parser *r, const struct ast_statement *statement) {
    const char *name = ast_statement_name(statement);
    switch ((int)statement->kind) {
    case AST_USE:
    case AST_LOAD:
    case AST_LOCK_TABLES:
    case AST_UNLOCK_TABLES:
    case AST_HANDLER: build_mysql_error(r->p, ER_SP_BADSTATEMENT, name); return;
    }
}

/* Takes a statement that the generated parser does not know. */
static bool take_hand_parsed(struct steps_parser *r) {
    struct ast_statement *statement = steps_tablespace(r);
    if (statement == NULL) statement = steps_change_statement(r);
    if (statement != NULL) steps_step(r, AST_STEP_STATEMENT)->fragment.statement = statement;
    return statement != NULL;
}

/* CHECKSUM TABLE fails only when it runs, so that a backup with such a function can be restored. */
static bool returns_rows(const struct ast_statement *statement) {
    static const uint16_t kinds[] = {AST_SELECT,        AST_SHOW,        AST_DESCRIBE,
                                     AST_ANALYZE_TABLE, AST_CHECK_TABLE, AST_OPTIMIZE_TABLE,
                                     AST_REPAIR_TABLE,  AST_CACHE_INDEX, AST_LOAD_INDEX};
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++)
        if (statement->kind == kinds[i]) return true;
    return statement->kind == AST_EXPLAIN && statement->explain->into.size == 0;
}

static void take_plain(struct steps_parser *r) {
    const uint8_t *from = r->token.data;
    struct parser part;
    steps_statement(r, &part);
    if (steps_is_failed(r)) return;
    struct ast_statement *statement = part.statement;
    check_allowed(r, statement);
    statement->source = slice_of(from, (size_t)(part.content_end - from));
    statement->parse_mode = r->p->lexer.mode;
    if (returns_rows(statement) && part.targets.count == 0) r->routine->has_result_set = true;
    bool is_prepared = statement->kind == AST_SELECT || statement->kind == AST_INSERT ||
                       statement->kind == AST_REPLACE || statement->kind == AST_UPDATE ||
                       statement->kind == AST_DELETE;
    struct ast_step *step = steps_step(r, AST_STEP_STATEMENT);
    step->fragment = part.fragment;
    step->targets = part.targets;
    if (is_prepared) step->fragment.text = steps_edited(&part, from, "");
}

/* Rejects CREATE of any stored program, and ALTER or DROP of a procedure or function, inside a
 * stored program. Returns whether it did. */
static bool refuses_definition(struct steps_parser *r) {
    bool creates = steps_is(r, "CREATE");
    if (!creates && !steps_is(r, "DROP") && !steps_is(r, "ALTER")) return false;
    struct steps_parser ahead = *r;
    struct parser p = *r->p;
    ahead.p = &p;
    steps_next(&ahead);
    if (creates && steps_is(&ahead, "EVENT")) {
        build_mysql_error(r->p, ER_EVENT_RECURSION_FORBIDDEN);
        return true;
    }
    if (!creates && steps_is(&ahead, "TRIGGER")) return false;
    static const char *const kinds[] = {"PROCEDURE", "FUNCTION", "TRIGGER"};
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
        if (!steps_is(&ahead, kinds[i])) continue;
        build_mysql_error(r->p, creates ? ER_SP_NO_RECURSIVE_CREATE : ER_SP_NO_DROP_SP, kinds[i]);
        return true;
    }
    return false;
}

void steps_body(struct steps_parser *r) {
    if (r->depth == AST_DEPTH_MAX / 4) build_stack_error(r->p);
    if (steps_is_failed(r) || refuses_definition(r)) return;
    r->depth++;
    struct slice label = take_label(r);
    if (label.size > 0 && find_label(r, label) != NULL)
        build_mysql_error(r->p, ER_SP_LABEL_REDEFINE, arena_text(r->p->arena, label));
    bool is_taken = take_labelled(r, label) || take_structured(r) || take_hand_parsed(r);
    if (!is_taken && steps_take(r, "RETURN")) {
        take_return(r);
    } else if (!is_taken && !steps_is_failed(r)) {
        if (steps_is(r, "SET") && !is_other_set(r)) {
            steps_next(r);
            take_set(r);
        } else {
            take_plain(r);
        }
    }
    r->depth--;
}
