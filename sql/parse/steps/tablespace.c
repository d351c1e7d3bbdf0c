/* steps/tablespace.c: parses CREATE, ALTER and DROP of tablespaces and log file groups.
 *
 * The names of their options are not keywords anywhere else, so the generated parser has no rules
 * for them. The statements may stand alone or in a stored program.
 *
 *     CREATE TABLESPACE name [ADD DATAFILE 'file'] [USE LOGFILE GROUP name] options
 *     ALTER TABLESPACE name {{ADD | DROP} DATAFILE 'file' options | RENAME TO name | options}
 *     {CREATE | ALTER} LOGFILE GROUP name ADD UNDOFILE 'file' options
 *     DROP {TABLESPACE | LOGFILE GROUP} name options
 */
#include "sql/common/byte_size.h"
#include "sql/parse/grammar.h"
#include "sql/parse/steps/steps.h"

/* ---- options ---- */

static bool is_at_end(const struct steps_parser *r) {
    return steps_is_failed(r) || r->token.kind == TOKEN_SEMICOLON ||
           r->token.kind == TOKEN_END_OF_INPUT;
}

/* Parses a number of bytes, which may have the suffix K, M or G. */
static uint64_t take_size(struct steps_parser *r) {
    if (r->token.kind != TOKEN_INTEGER_NUMBER && r->token.kind != TOKEN_IDENT) {
        steps_syntax_error(r);
        return 0;
    }
    uint64_t bytes = 0;
    const enum status status = byte_size_parse(slice_of(r->token.data, r->token.size), &bytes);
    if (status != STATUS_OK)
        build_mysql_error(r->p, status == STATUS_TOO_LARGE ? ER_SIZE_OVERFLOW_ERROR
                                                           : ER_WRONG_SIZE_NUMBER);
    steps_next(r);
    return bytes;
}

/* Consumes the name of an option and its optional '=', and returns whether it is there. */
static bool take_key(struct steps_parser *r, const char *name) {
    if (!steps_take(r, name)) return false;
    (void)steps_take(r, "=");
    return true;
}

static bool take_size_option(struct steps_parser *r, struct ast_tablespace *ast) {
    static const char *const names[AST_SIZE_COUNT] = {
        [AST_SIZE_INITIAL] = "INITIAL_SIZE",        [AST_SIZE_MAX] = "MAX_SIZE",
        [AST_SIZE_AUTOEXTEND] = "AUTOEXTEND_SIZE",  [AST_SIZE_EXTENT] = "EXTENT_SIZE",
        [AST_SIZE_FILE_BLOCK] = "FILE_BLOCK_SIZE",  [AST_SIZE_UNDO_BUFFER] = "UNDO_BUFFER_SIZE",
        [AST_SIZE_REDO_BUFFER] = "REDO_BUFFER_SIZE"};
    for (uint32_t i = 0; i < AST_SIZE_COUNT; i++) {
        if (!take_key(r, names[i])) continue;
        ast->sizes[i] = take_size(r);
        return true;
    }
    return false;
}

static void take_engine(struct steps_parser *r, struct ast_tablespace *ast) {
    (void)steps_take(r, "STORAGE");
    if (!take_key(r, "ENGINE")) steps_syntax_error(r);
    if (ast->engine.size > 0 && !steps_is_failed(r))
        build_mysql_error(r->p, ER_FILEGROUP_OPTION_ONLY_ONCE, "STORAGE ENGINE");
    ast->engine = r->token.kind == TOKEN_TEXT_STRING ? steps_take_text(r) : steps_take_name(r);
}

/* NDB itself does nothing with WAIT, NO_WAIT, NODEGROUP and COMMENT. */
static void take_option(struct steps_parser *r, struct ast_tablespace *ast) {
    if (take_size_option(r, ast) || steps_take(r, "WAIT") || steps_take(r, "NO_WAIT")) return;
    if (take_key(r, "NODEGROUP"))
        (void)take_size(r);
    else if (take_key(r, "COMMENT"))
        (void)steps_take_text(r);
    else if (take_key(r, "ENCRYPTION"))
        ast->encryption = steps_take_text(r);
    else if (take_key(r, "ENGINE_ATTRIBUTE"))
        ast->engine_attribute = steps_take_text(r);
    else
        take_engine(r, ast);
}

static void take_options(struct steps_parser *r, struct ast_tablespace *ast) {
    if (is_at_end(r)) return;
    do take_option(r, ast);
    while (steps_take(r, ",") || !is_at_end(r));
}

/* ---- statements ---- */

static void take_file(struct steps_parser *r, struct ast_tablespace *ast, const char *word,
                      enum ast_file_action action) {
    steps_expect(r, word);
    ast->action = action;
    ast->file = steps_take_text(r);
}

/* Parses what stands between the name and the options. */
static void take_clauses(struct steps_parser *r, struct ast_tablespace *ast, enum ast_kind kind) {
    if (kind == AST_DROP_TABLESPACE || kind == AST_DROP_LOGFILE_GROUP) return;
    if (kind == AST_CREATE_LOGFILE_GROUP || kind == AST_ALTER_LOGFILE_GROUP) {
        steps_expect(r, "ADD");
        take_file(r, ast, "UNDOFILE", AST_FILE_ADD);
    } else if (steps_take(r, "ADD")) {
        take_file(r, ast, "DATAFILE", AST_FILE_ADD);
    } else if (kind == AST_ALTER_TABLESPACE && steps_take(r, "DROP")) {
        take_file(r, ast, "DATAFILE", AST_FILE_DROP);
    } else if (kind == AST_ALTER_TABLESPACE && steps_take(r, "RENAME")) {
        steps_expect(r, "TO");
        ast->new_name = steps_take_name(r);
    } else if (kind == AST_ALTER_TABLESPACE && is_at_end(r)) {
        steps_syntax_error(r);
    }
    if (kind != AST_CREATE_TABLESPACE || !steps_take(r, "USE")) return;
    steps_expect(r, "LOGFILE");
    steps_expect(r, "GROUP");
    ast->group = steps_take_name(r);
}

/* Returns the kind of the statement that begins with the next token, or AST_EMPTY for any other. */
static enum ast_kind kind_ahead(const struct steps_parser *r) {
    static const enum ast_kind kinds[3][2] = {{AST_CREATE_TABLESPACE, AST_CREATE_LOGFILE_GROUP},
                                              {AST_ALTER_TABLESPACE, AST_ALTER_LOGFILE_GROUP},
                                              {AST_DROP_TABLESPACE, AST_DROP_LOGFILE_GROUP}};
    const uint16_t verb = r->token.kind;
    if (verb != TOKEN_CREATE && verb != TOKEN_ALTER && verb != TOKEN_DROP) return AST_EMPTY;
    struct lexer ahead = r->p->lexer;
    const struct steps_parser second = {.token = lexer_next(&ahead)};
    const bool is_group = steps_is(&second, "LOGFILE");
    if (!is_group && !steps_is(&second, "TABLESPACE")) return AST_EMPTY;
    return kinds[verb == TOKEN_CREATE ? 0 : verb == TOKEN_ALTER ? 1 : 2][is_group];
}

struct ast_statement *steps_tablespace(struct steps_parser *r) {
    const enum ast_kind kind = kind_ahead(r);
    if (kind == AST_EMPTY) return NULL;
    struct ast_tablespace *ast = build_new(r->p, struct ast_tablespace);
    const uint8_t *from = r->token.data;
    steps_next(r);
    if (steps_take(r, "LOGFILE"))
        steps_expect(r, "GROUP");
    else
        steps_expect(r, "TABLESPACE");
    ast->name = steps_take_name(r);
    take_clauses(r, ast, kind);
    if (ast->new_name.size == 0) take_options(r, ast);
    struct ast_statement *statement = build_inner(r->p, kind, ast);
    statement->source = slice_of(from, (size_t)(r->p->content_end - from));
    statement->parse_mode = r->p->lexer.mode;
    steps_take_end(r);
    return statement;
}

bool parse_tablespace(struct parser *p, const struct token *first) {
    if (first->kind != TOKEN_CREATE && first->kind != TOKEN_ALTER && first->kind != TOKEN_DROP)
        return false;
    struct steps_parser r = {.p = p, .before = p->lexer};
    r.token = lexer_next(&p->lexer);
    p->statement = steps_tablespace(&r);
    if (p->statement == NULL) p->lexer = r.before;
    return p->statement != NULL;
}
