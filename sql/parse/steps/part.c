/* steps/part.c: passes the statements, expressions and types of a stored program to the grammar.
 *
 * An expression ends at a control flow keyword such as THEN, DO or END, which the generated parser
 * does not treat as a terminator. The expression may also contain its own CASE ... THEN ... END.
 * This file therefore finds the end first, by counting parentheses and CASE expressions, and gives
 * the grammar only the text before it.
 */
#include "sql/parse/grammar.h"
#include "sql/parse/steps/steps.h"

/* ---- finding the end of an expression ---- */

static bool is_word(const struct token *token, const char *word) {
    return (token->flags & TOKEN_FLAG_QUOTED) == 0 &&
           slice_is_word(slice_of(token->data, token->size), word);
}

static bool is_one_of(const struct token *token, const char *const *words) {
    for (; *words != NULL; words++)
        if (is_word(token, *words)) return true;
    return false;
}

static bool is_over(const struct token *token, const char *const *words, int depth) {
    if (token->kind == TOKEN_END_OF_INPUT || token->kind == TOKEN_ILLEGAL ||
        token->kind == TOKEN_SEMICOLON)
        return true;
    return depth == 0 &&
           (token->kind == TOKEN_COMMA || token->kind == TOKEN_RP || is_one_of(token, words));
}

/* Returns the position of the first token after the expression that starts at the next token.
 * Outside parentheses and CASE, any of `words` ends the expression. */
static const uint8_t *expression_end(const struct steps_parser *r, const char *const *words) {
    struct lexer lexer = r->before;
    struct token token = lexer_next(&lexer);
    uint16_t previous = 0;
    for (int depth = 0; !is_over(&token, words, depth); token = lexer_next(&lexer)) {
        bool is_name = previous == TOKEN_DOT;
        parse_count_token(r->p);
        previous = token.kind;
        if (token.kind == TOKEN_LP || (!is_name && is_word(&token, "CASE"))) depth++;
        if (token.kind == TOKEN_RP || (!is_name && is_word(&token, "END"))) depth--;
    }
    return token.data;
}

/* ---- calling the grammar ---- */

/* Resumes the stored program's parser after the generated parser has parsed one embedded statement,
 * expression or type (`part`), and propagates any failure. */
static void resume_after_part(struct steps_parser *r, const struct parser *part) {
    struct parser *p = r->p;
    p->is_failed |= part->is_failed;
    p->is_cancelled = part->is_cancelled;
    p->token_count = part->token_count;
    p->end = part->end;
    p->content_end = part->content_end;
    r->before = part->lexer;
    r->before.at = part->stop != NULL ? part->stop : part->end;
    struct lexer lexer = r->before;
    r->token = lexer_next(&lexer);
    p->lexer = lexer;
}

static void take_part(struct steps_parser *r, uint16_t start, const uint8_t *stop,
                      struct parser *part) {
    const struct part_range place = {
        .lexer = r->before, .stop = stop, .start = start, .routine = r};
    parse_part(part, r->p, &place);
    resume_after_part(r, part);
}

/* Returns whether the expression must run as a SELECT statement, because it has a subquery or may
 * call a stored function. Every call counts, because the parser cannot tell stored functions from
 * built-in ones. */
static bool needs_select(const struct ast_expr *expr) {
    if (expr->kind == AST_EXPR_CALL || expr->kind == AST_EXPR_SUBQUERY ||
        expr->kind == AST_EXPR_EXISTS || expr->kind == AST_EXPR_IN_QUERY ||
        expr->kind == AST_EXPR_QUANTIFIED)
        return true;
    for (uint32_t i = 0; i < expr->arg_count; i++)
        if (needs_select(expr->args[i])) return true;
    return false;
}

/* The last token of a part may stand in an executable comment, whose end is then cut off. */
static void close_comment(const struct parser *part, struct buffer *text) {
    struct lexer lexer = lexer_of(buffer_slice(text), 0, part->lexer.mode);
    struct token token;
    lexer.waiter = part->lexer.waiter;
    do {
        token = lexer_next(&lexer);
        waiter_count(lexer.waiter, sizeof token);
    } while (token.kind != TOKEN_END_OF_INPUT && token.kind != TOKEN_ILLEGAL);
    if (lexer.in_executable) buffer_append_text(text, " */");
}

struct slice steps_edited(const struct parser *part, const uint8_t *from, const char *prefix) {
    struct buffer text = buffer_of(part->arena);
    buffer_append_text(&text, prefix);
    for (uint32_t i = 0; i < part->edits.count; i++) {
        const struct text_edit *edit = &part->edits.items[i];
        CHECK(edit->from >= from);
        buffer_append(&text, slice_of(from, (size_t)(edit->from - from)));
        buffer_append(&text, edit->text);
        from = edit->from + edit->size;
    }
    buffer_append(&text, slice_of(from, (size_t)(part->content_end - from)));
    if (part->lexer.saw_executable) close_comment(part, &text);
    return buffer_slice(&text);
}

static struct ast_fragment expression_until(struct steps_parser *r, const uint8_t *end) {
    const uint8_t *from = r->token.data;
    struct parser part;
    take_part(r, TOKEN_EXPRESSION_START, end, &part);
    if (steps_is_failed(r)) return (struct ast_fragment){0};
    part.fragment.expr = part.expr;
    if (needs_select(part.expr)) part.fragment.text = steps_edited(&part, from, "SELECT ");
    return part.fragment;
}

struct ast_fragment steps_expression(struct steps_parser *r, const char *const *words) {
    if (steps_is_failed(r)) return (struct ast_fragment){0};
    return expression_until(r, expression_end(r, words));
}

struct ast_fragment steps_simple_value(struct steps_parser *r) {
    struct lexer lexer = r->p->lexer;
    if (steps_is_failed(r)) return (struct ast_fragment){0};
    return expression_until(r, lexer_next(&lexer).data);
}

struct ast_fragment steps_setting(struct steps_parser *r) {
    static const char *const none[] = {NULL};
    struct parser part;
    take_part(r, TOKEN_SETTING_START, expression_end(r, none), &part);
    if (steps_is_failed(r)) return (struct ast_fragment){0};
    struct ast_set *set = build_set(r->p, NULL, part.setting);
    part.fragment.statement = build_inner(r->p, AST_SET, set);
    part.fragment.statement->parameter_count = part.parameter_count;
    return part.fragment;
}

void steps_statement(struct steps_parser *r, struct parser *part) {
    take_part(r, 0, NULL, part);
    if (steps_is_failed(r)) return;
    struct ast_statement *statement = part->fragment.statement = part->statement;
    statement->parameter_count = part->parameter_count;
}

/* ---- types ---- */

/* Returns whether the token continues a data type, as UNSIGNED or PRECISION does. */
static bool continues_type(const struct token *token) {
    static const char *const words[] = {"PRECISION", "VARYING",   "VARCHAR", "VARCHARACTER",
                                        "VARBINARY", "UNSIGNED",  "SIGNED",  "ZEROFILL",
                                        "BINARY",    "BYTE",      "ASCII",   "UNICODE",
                                        "CHAR",      "CHARACTER", NULL};
    return is_one_of(token, words);
}

static struct token skip_parentheses(struct lexer *lexer, struct token token) {
    while (token.kind != TOKEN_RP && token.kind != TOKEN_END_OF_INPUT &&
           token.kind != TOKEN_ILLEGAL)
        token = lexer_next(lexer);
    return lexer_next(lexer);
}

/* Returns the position of the first token after the data type that starts at the next token. */
static const uint8_t *type_end(const struct steps_parser *r) {
    struct lexer lexer = r->before;
    struct token token = lexer_next(&lexer);
    bool is_char = is_word(&token, "CHAR") || is_word(&token, "CHARACTER");
    token = lexer_next(&lexer);
    for (;;) {
        bool names_charset = (is_char && is_word(&token, "SET")) || is_word(&token, "CHARSET") ||
                             is_word(&token, "COLLATE");
        is_char = is_word(&token, "CHAR") || is_word(&token, "CHARACTER");
        if (token.kind == TOKEN_LP) {
            token = skip_parentheses(&lexer, token);
        } else if (names_charset) {
            lexer_next(&lexer);
            token = lexer_next(&lexer);
        } else if (continues_type(&token)) {
            token = lexer_next(&lexer);
        } else {
            return token.data;
        }
    }
}

struct ast_type *steps_type(struct steps_parser *r, struct slice *source_out) {
    const uint8_t *from = r->token.data;
    struct parser part;
    take_part(r, TOKEN_TYPE_START, type_end(r), &part);
    *source_out = SLICE_EMPTY;
    if (steps_is_failed(r)) return NULL;
    *source_out = slice_of(from, (size_t)(part.content_end - from));
    return part.type;
}

/* ---- names ---- */

static bool has_row(const struct ast_routine *routine, struct slice row, bool *is_new_out) {
    if (routine->kind != AST_TRIGGER) return false;
    *is_new_out = slice_equal_nocase(row, SLICE_LITERAL("NEW"));
    return *is_new_out || slice_equal_nocase(row, SLICE_LITERAL("OLD"));
}

uint32_t steps_row_variable(struct steps_parser *r, struct slice row, struct slice column) {
    struct ast_routine *routine = r->routine;
    bool is_new;
    if (!has_row(routine, row, &is_new)) return STEPS_NONE;
    if (is_new && routine->event == AST_ON_DELETE)
        build_mysql_error(r->p, ER_TRG_NO_SUCH_ROW_IN_TRG, "NEW", "on DELETE");
    if (!is_new && routine->event == AST_ON_INSERT)
        build_mysql_error(r->p, ER_TRG_NO_SUCH_ROW_IN_TRG, "OLD", "on INSERT");
    uint32_t known = steps_find(&r->columns[is_new], column);
    if (known != STEPS_NONE) return known;
    struct ast_routine_variable *variable = build_push(r->p, &routine->variables, sizeof *variable);
    *variable = (struct ast_routine_variable){.name = column, .is_new = is_new, .is_old = !is_new};
    steps_add_name(r, &r->columns[is_new], column, routine->variables.count - 1);
    return routine->variables.count - 1;
}

struct ast_target steps_target(struct steps_parser *r) {
    struct ast_target target = {0};
    if (r->token.kind == TOKEN_AT_NAME) {
        target.user = build_at_name(r->p, &r->token);
        /* An empty name would make the target a local variable. */
        if (target.user.size == 0) build_mysql_error(r->p, ER_ILLEGAL_USER_VAR, "");
        steps_next(r);
        return target;
    }
    struct slice name = steps_take_name(r);
    if (steps_is_failed(r)) return target;
    target.variable = steps_find(&r->variables, name);
    if (target.variable == STEPS_NONE)
        build_mysql_error(r->p, ER_SP_UNDECLARED_VAR, arena_text(r->p->arena, name));
    return target;
}
