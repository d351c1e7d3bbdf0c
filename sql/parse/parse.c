/* parse.c: drives the lexer and the generated parser to parse one statement.
 *
 * The generated parser is LALR(1), but MySQL's syntax sometimes needs more than one token of
 * lookahead. parse_next sits between the lexer and the parser. In the cases below, it looks ahead
 * with a copy of the lexer and changes the token's kind:
 *
 *     input                          token                    in other contexts
 *     DATE 'x', TIME 'x'             a literal's prefix       an identifier or a type
 *     ANY (, TIMESTAMPADD (, ...     the keyword              an identifier
 *     MEMBER OF, SOUNDS LIKE         the operator             an identifier
 *     FORMAT =                       EXPLAIN's option         an identifier
 *     WITH ROLLUP                    WITH_ROLLUP              WITH
 *     ON DUPLICATE KEY               ON_DUPLICATE             ON
 *     FROM FIRST OVER                FROM_FIRST               FROM
 *     IGNORE NULLS, RESPECT NULLS    the window option        IGNORE, an identifier
 *     INTERVAL (a, b                 INTERVAL_CALL            INTERVAL
 *     rows of literals in VALUES     PACKED_ROWS              their own tokens
 *
 * Two groups of statements are recognized by their first words before the grammar runs. Unsupported
 * MySQL statements are skipped without parsing. Statements about stored programs, replication or
 * tablespaces go to the hand-written parsers in steps/.
 */
#include "sql/parse/parse.h"

#include "row/mysql_error.h"
#include "sql/parse/ast_build.h"
#include "sql/parse/grammar.h"
#include "sql/parse/steps/steps.h"

/* ---- Looking ahead ---- */

/* Stores the kinds of the next `count` tokens in `kinds`, without consuming them. */
static void peek_kinds(const struct parser *p, uint16_t *kinds, int count) {
    struct lexer lexer = p->lexer;
    bool is_over = false;
    for (int i = 0; i < count; i++) {
        kinds[i] = is_over ? TOKEN_END_OF_INPUT : lexer_next(&lexer).kind;
        is_over = is_over || kinds[i] == TOKEN_END_OF_INPUT || kinds[i] == TOKEN_ILLEGAL;
    }
}

static uint16_t peek_kind(const struct parser *p) {
    uint16_t kind;
    peek_kinds(p, &kind, 1);
    return kind;
}

/* Returns whether the next token opens a parenthesized list, which has a comma at its top level.
 * This tells the function INTERVAL(a, b) from INTERVAL (a) DAY. */
static bool is_list_ahead(const struct parser *p) {
    struct lexer lexer = p->lexer;
    if (lexer_next(&lexer).kind != TOKEN_LP) return false;
    int depth = 1;
    while (depth > 0) {
        uint16_t kind = lexer_next(&lexer).kind;
        if (kind == TOKEN_END_OF_INPUT || kind == TOKEN_ILLEGAL) return false;
        if (kind == TOKEN_COMMA && depth == 1) return true;
        if (kind == TOKEN_LP) depth++;
        if (kind == TOKEN_RP) depth--;
    }
    return false;
}

static bool is_from_first(const struct parser *p) {
    uint16_t kinds[2];
    peek_kinds(p, kinds, 2);
    if (kinds[0] != TOKEN_FIRST && kinds[0] != TOKEN_LAST) return false;
    return kinds[1] == TOKEN_OVER || kinds[1] == TOKEN_RESPECT_NULLS || kinds[1] == TOKEN_IGNORE;
}

static bool is_on_duplicate(const struct parser *p) {
    uint16_t kinds[2];
    peek_kinds(p, kinds, 2);
    return kinds[0] == TOKEN_DUPLICATE && kinds[1] == TOKEN_KEY;
}

static uint16_t if_next(const struct parser *p, uint16_t wanted, uint16_t then,
                        uint16_t otherwise) {
    return peek_kind(p) == wanted ? then : otherwise;
}

/* Returns the token kind that the grammar should see, for keywords whose meaning depends on the
 * following tokens. The table at the top of this file lists the cases. */
static uint16_t parse_refine(const struct parser *p, uint16_t kind) {
    switch (kind) {
    case TOKEN_DATE: return if_next(p, TOKEN_TEXT_STRING, TOKEN_DATE_PREFIX, kind);
    case TOKEN_TIME: return if_next(p, TOKEN_TEXT_STRING, TOKEN_TIME_PREFIX, kind);
    case TOKEN_TIMESTAMP: return if_next(p, TOKEN_TEXT_STRING, TOKEN_TIMESTAMP_PREFIX, kind);
    case TOKEN_ANY:
    case TOKEN_TIMESTAMPADD:
    case TOKEN_TIMESTAMPDIFF:
    case TOKEN_GET_FORMAT:
    case TOKEN_WEIGHT_STRING:
    case TOKEN_JSON_VALUE: return if_next(p, TOKEN_LP, kind, TOKEN_IDENT);
    case TOKEN_MEMBER: return if_next(p, TOKEN_OF, kind, TOKEN_IDENT);
    case TOKEN_SOUNDS: return if_next(p, TOKEN_LIKE, kind, TOKEN_IDENT);
    case TOKEN_FORMAT_EQ: return if_next(p, TOKEN_EQ, kind, TOKEN_IDENT);
    case TOKEN_RESPECT_NULLS: return if_next(p, TOKEN_NULLS, kind, TOKEN_IDENT);
    case TOKEN_IGNORE: return if_next(p, TOKEN_NULLS, TOKEN_IGNORE_NULLS, kind);
    case TOKEN_USER: return if_next(p, TOKEN_LP, TOKEN_USER_CALL, kind);
    case TOKEN_WITH: return if_next(p, TOKEN_ROLLUP, TOKEN_WITH_ROLLUP, kind);
    case TOKEN_ON: return is_on_duplicate(p) ? TOKEN_ON_DUPLICATE : kind;
    case TOKEN_FROM: return is_from_first(p) ? TOKEN_FROM_FIRST : kind;
    case TOKEN_INTERVAL: return is_list_ahead(p) ? TOKEN_INTERVAL_CALL : kind;
    default: return kind;
    }
}

/* ---- Tokens for the grammar ---- */

#define TOKENS_PER_YIELD 1024

/* Yields to other fibers (PARSE-1). Fails the parse if the statement was killed or has exceeded its
 * memory budget. */
static void maybe_yield(struct parser *p) {
    p->token_count = 0;
    if (arena_over_budget(p->arena)) {
        build_error(p, ER_OUT_OF_SORTMEMORY,
                    "%s. The statement needs more memory than the limit for one statement",
                    mysql_error_format(ER_OUT_OF_SORTMEMORY));
        return;
    }
    if (p->waiter == NULL || waiter_wait(p->waiter, WAIT_YIELD) == WAIT_WOKEN) return;
    p->is_cancelled = true;
    build_error(p, 1317, "Query execution was interrupted");
}

void parse_count_token(struct parser *p) {
    if (++p->token_count >= TOKENS_PER_YIELD) maybe_yield(p);
}

/* Packs the rows of literals that start at the lexer's position into one PACKED_ROWS token. Returns
 * false if there are none. */
static bool take_rows(struct parser *p, struct token *token_out) {
    struct ast_packed_run run;
    const uint8_t *from = p->lexer.at;
    if (!packed_rows_take(p->arena, &p->packed_walk, &p->lexer, &run)) return false;
    run.source = slice_of(from, (size_t)(p->lexer.at - from));
    *(struct ast_packed_run *)build_push(p, &p->packed, sizeof run) = run;
    p->token_count += run.row_count * (2 * run.literal_count + 2);
    *token_out = (struct token){
        .data = from, .size = (uint32_t)(p->lexer.at - from), .kind = TOKEN_PACKED_ROWS};
    return true;
}

static struct token parse_next(struct parser *p) {
    if (p->start != 0) {
        const struct token start = {.data = p->lexer.at, .kind = p->start};
        p->start = 0;
        return start;
    }
    struct token token;
    parse_count_token(p);
    bool is_packed = p->packed_walk.place == PACKED_ROW && take_rows(p, &token);
    if (!is_packed) token = lexer_next(&p->lexer);
    if (p->stop != NULL && token.data >= p->stop)
        token = (struct token){.data = token.data, .kind = TOKEN_END_OF_INPUT};
    packed_rows_follow(&p->packed_walk, token.kind);
    if (is_packed) return token;
    p->ordinal_ahead = AST_NOT_LIFTED;
    if (p->lexer.mode & PARSE_LIFT_LITERALS) {
        if (lift_take(&p->lift, &token)) p->ordinal_ahead = p->literal_count++;
    }
    token.kind = parse_refine(p, token.kind);
    return token;
}

/* ---- Unsupported statements ---- */

/* A MySQL statement that Tessera recognizes only in order to report it as unsupported. */
struct unsupported_form {
    const char *words[3]; /* The statement's first words in upper case. Unused entries are NULL. */
    const char *name;
    bool has_body; /* The statement may contain ';', so it extends to the end of the text. */
};

static const struct unsupported_form forms[] = {
    {{"CREATE", "AGGREGATE"}, "CREATE FUNCTION", true},
    {{"CREATE", "SERVER"}, "CREATE SERVER", false},
    {{"CREATE", "UNDO"}, "CREATE UNDO TABLESPACE", false},
    {{"CREATE", "RESOURCE"}, "CREATE RESOURCE GROUP", false},
    {{"CREATE", "SPATIAL", "REFERENCE"}, "CREATE SPATIAL REFERENCE SYSTEM", false},
    {{"ALTER", "SERVER"}, "ALTER SERVER", false},
    {{"ALTER", "UNDO"}, "ALTER UNDO TABLESPACE", false},
    {{"ALTER", "RESOURCE"}, "ALTER RESOURCE GROUP", false},
    {{"ALTER", "INSTANCE", "ROTATE"}, "ALTER INSTANCE ROTATE", false},
    {{"DROP", "SERVER"}, "DROP SERVER", false},
    {{"DROP", "UNDO"}, "DROP UNDO TABLESPACE", false},
    {{"DROP", "RESOURCE"}, "DROP RESOURCE GROUP", false},
    {{"DROP", "SPATIAL", "REFERENCE"}, "DROP SPATIAL REFERENCE SYSTEM", false},
    {{"SET", "RESOURCE", "GROUP"}, "SET RESOURCE GROUP", false},
    {{"START", "GROUP_REPLICATION"}, "START GROUP_REPLICATION", false},
    {{"STOP", "GROUP_REPLICATION"}, "STOP GROUP_REPLICATION", false},
    {{"INSTALL"}, "INSTALL PLUGIN", false},
    {{"UNINSTALL"}, "UNINSTALL PLUGIN", false},
    {{"CLONE"}, "CLONE", false},
    {{"IMPORT"}, "IMPORT TABLE", false},
};

/* Returns whether a statement begins with the form's words. `first` is its first token, and `lexer`
 * is positioned after that token. */
static bool matches_form(struct lexer lexer, struct slice first,
                         const struct unsupported_form *form) {
    if (!slice_is_word(first, form->words[0])) return false;
    for (size_t i = 1; i < ARRAY_COUNT(form->words) && form->words[i] != NULL; i++) {
        struct token token = lexer_next(&lexer);
        struct slice word = slice_of(token.data, token.size);
        if (!slice_is_word(word, form->words[i])) return false;
    }
    return true;
}

static void skip_statement(struct parser *p, const struct unsupported_form *form) {
    struct token token;
    do {
        token = lexer_next(&p->lexer);
        p->end = token.data + token.size;
    } while (token.kind != TOKEN_END_OF_INPUT && token.kind != TOKEN_ILLEGAL &&
             (form->has_body || token.kind != TOKEN_SEMICOLON));
}

/* If the statement is one of the unsupported `forms`, skips it, sets p->statement and returns true.
 */
static bool parse_unsupported(struct parser *p, const struct token *first) {
    struct lexer after_first = p->lexer;
    lexer_next(&after_first);
    for (size_t i = 0; i < ARRAY_COUNT(forms); i++) {
        struct slice word = slice_of(first->data, first->size);
        if (!matches_form(after_first, word, &forms[i])) continue;
        struct ast_unsupported *unsupported = build_new(p, struct ast_unsupported);
        unsupported->name = forms[i].name;
        build_statement(p, AST_UNSUPPORTED, unsupported);
        skip_statement(p, &forms[i]);
        return true;
    }
    return false;
}

/* ---- Entry points ---- */

static void parser_open(struct parser *p, struct arena *arena, const struct parse_input *input,
                        struct parse_result *result) {
    memset(p, 0, sizeof(*p));
    p->waiter = input->waiter;
    CHECK(input->format_level == 0 || input->function_level != NULL);
    p->format_level = input->format_level;
    p->qualifiers = input->qualifiers;
    p->function_level = input->function_level;
    p->was_accepted = input->was_accepted;
    /* If literals become parameters of a cached plan, each needs a syntax node that holds its
     * ordinal. The rows of VALUES must then not be packed, because packed rows have no nodes. */
    if (input->mode & PARSE_LIFT_LITERALS) p->packed_walk.place = PACKED_NOWHERE;
    memset(result, 0, offsetof(struct parse_result, error));
    result->error.number = 0;
    p->arena = arena;
    p->text = input->text;
    p->offset = input->offset;
    p->lexer = lexer_of(input->text, input->offset, input->mode);
    p->lexer.waiter = input->waiter;
    p->lift = lift_begin();
    p->ordinal = p->ordinal_ahead = AST_NOT_LIFTED;
    p->end = p->lexer.at;
    p->result = result;
}

/* Handles a text without a statement. It is ER_EMPTY_QUERY (1065), unless it has a comment. */
static void parse_nothing(struct parser *p) {
    if (p->lexer.saw_comment || p->lexer.saw_executable) {
        build_statement(p, AST_EMPTY, NULL);
    } else {
        build_error(p, 1065, "Query was empty");
    }
}

static size_t offset_after_space(const struct parser *p) {
    const uint8_t *at = p->end, *end = p->text.data + p->text.size;
    while (at < end && (*at == ' ' || (*at >= '\t' && *at <= '\r'))) at++;
    return (size_t)(at - p->text.data);
}

/* Returns the statement's SQL text without the final ';' and trailing white space. */
static struct slice statement_source(const struct parser *p, const uint8_t *start) {
    const uint8_t *end = p->end;
    if (end > start && end[-1] == ';') end--;
    while (end > start && end[-1] <= ' ') end--;
    return slice_of(start, (size_t)(end - start));
}

static void run_statement(struct parser *p, const struct parse_input *input,
                          struct parse_result *result) {
    grammar_run(p, parse_next);
    if (!p->is_packed_misplaced) return;
    /* The grammar rejected a PACKED_ROWS token, so what looked like literal rows of VALUES was
     * something else. Parse again without packing rows. Any real syntax error is then reported at
     * the right token. */
    parser_open(p, p->arena, input, result);
    p->packed_walk.place = PACKED_NOWHERE;
    grammar_run(p, parse_next);
}

void parse_part(struct parser *part, const struct parser *outer, const struct part_range *place) {
    struct parse_result *result = outer->result;
    for (bool is_packed_tried = false;; is_packed_tried = true) {
        *part = (struct parser){.arena = outer->arena,
                                .waiter = outer->waiter,
                                .format_level = outer->format_level,
                                .qualifiers = outer->qualifiers,
                                .function_level = outer->function_level,
                                .was_accepted = outer->was_accepted,
                                .text = outer->text,
                                .offset = outer->offset,
                                .result = result,
                                .token_count = outer->token_count,
                                .lexer = place->lexer,
                                .stop = place->stop,
                                .start = place->start,
                                .routine = place->routine,
                                .lift = lift_begin(),
                                .ordinal = AST_NOT_LIFTED,
                                .ordinal_ahead = AST_NOT_LIFTED,
                                .end = place->lexer.at};
        if (is_packed_tried) part->packed_walk.place = PACKED_NOWHERE;
        grammar_run(part, parse_next);
        if (!part->is_packed_misplaced || is_packed_tried) return;
        result->error.number = 0;
    }
}

/* Recognizes the statements of every transaction. Only the grammar has such statements, so the
 * other parsers need not try them. `rest` is positioned after the first token. */
static bool is_frequent(const struct token *first, struct lexer rest) {
    switch (first->kind) {
    case TOKEN_SELECT:
    case TOKEN_INSERT:
    case TOKEN_UPDATE:
    case TOKEN_DELETE:
    case TOKEN_BEGIN:
    case TOKEN_COMMIT:
    case TOKEN_ROLLBACK: return true;
    case TOKEN_START: return lexer_next(&rest).kind == TOKEN_TRANSACTION;
    }
    return false;
}

enum status parse_statement(struct arena *arena, const struct parse_input *input,
                            struct parse_result *result) {
    struct parser parser, *p = &parser;
    parser_open(p, arena, input, result);
    struct lexer ahead = p->lexer;
    struct token first = lexer_next(&ahead);
    if (first.kind == TOKEN_END_OF_INPUT || first.kind == TOKEN_SEMICOLON) {
        p->lexer = ahead;
        p->end = first.data + first.size;
        parse_nothing(p);
    } else if (is_frequent(&first, ahead) ||
               (!parse_routine(p, &first) && !parse_replica(p, &first) &&
                !parse_tablespace(p, &first) && !parse_unsupported(p, &first))) {
        run_statement(p, input, result);
    }
    /* An unterminated executable comment is a syntax error (LEXER-3). */
    if (!p->is_failed && p->lexer.in_executable)
        build_syntax_error(p, &(struct token){.kind = TOKEN_END_OF_INPUT, .data = p->lexer.end});
    if (p->is_failed) {
        result->next_offset = input->text.size;
        return p->is_cancelled ? STATUS_CANCELLED : STATUS_INVALID;
    }
    result->statement = p->statement;
    result->statement->source = statement_source(p, first.data);
    result->statement->parse_mode = input->mode;
    result->statement->begins_in_comment = ahead.in_executable;
    result->statement->parameter_count = p->parameter_count;
    result->statement->literal_count = p->literal_count;
    result->next_offset = offset_after_space(p);
    return STATUS_OK;
}

enum status parse_single_statement(struct arena *arena, const struct parse_input *input,
                                   struct parse_result *result) {
    enum status status = parse_statement(arena, input, result);
    if (status != STATUS_OK) return status;
    struct slice text = input->text;
    while (text.size > result->next_offset && text.data[text.size - 1] == 0) text.size--;
    struct lexer rest = lexer_of(text, result->next_offset, input->mode);
    struct token token = lexer_next(&rest);
    while (token.kind == TOKEN_SEMICOLON) token = lexer_next(&rest);
    if (token.kind == TOKEN_END_OF_INPUT) return STATUS_OK;
    struct parser parser;
    parser_open(&parser, arena, input, result);
    build_syntax_error(&parser, &token);
    return STATUS_INVALID;
}

enum status parse_expression(struct arena *arena, const struct parse_input *input,
                             struct parse_result *result) {
    struct parser parser, *p = &parser;
    parser_open(p, arena, input, result);
    p->lexer.mode &= ~(uint32_t)PARSE_LIFT_LITERALS;
    p->start = TOKEN_EXPRESSION_START;
    grammar_run(p, parse_next);
    result->next_offset = input->text.size;
    if (p->is_failed) return p->is_cancelled ? STATUS_CANCELLED : STATUS_INVALID;
    result->expr = p->expr;
    return STATUS_OK;
}
