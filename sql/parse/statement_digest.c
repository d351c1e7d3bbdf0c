/* statement_digest.c: computes the digest text of a statement from its tokens.
 *
 * The tokens are pushed on a stack, whose top is reduced as in a shift-reduce parser.
 * The rules and the spellings are those that MySQL 8.4 shows in STATEMENT_DIGEST_TEXT:
 *
 *     literal                ?             ? , ?                 ?, ...
 *     ( ? )                  (?)           ( ?, ... )            (...)
 *     IN (?)                 IN (...)      (...) , (...)         (...) and a comment for the rest
 *
 * MySQL keeps the stack in max_digest_length bytes, with two bytes for a token, and two more and
 * the name for an identifier. It ignores the rest of a statement once a token does not fit. This
 * file charges the same sizes, so that long statements end at the same token.
 */
#include "sql/parse/statement_digest.h"

#include <stdlib.h>

#include "base/codec/digest.h"
#include "base/codec/hex.h"
#include "sql/parse/grammar.h"
#include "sql/parse/keyword.h"
#include "sql/parse/lexer.h"
#include "sql/parse/parse.h"

#define STACK_BYTES_MAX 1024 /* max_digest_length */
#define TOKEN_BYTES     2

/* The kinds of the stack's items that are not tokens of the grammar. */
enum {
    ITEM_NONE = 0,
    ITEM_WORD = 0x8000, /* An identifier, or any other item that no rule looks at. */
    ITEM_VALUE,
    ITEM_VALUES,
    ITEM_SINGLE_ROW,
    ITEM_SINGLE_ROWS,
    ITEM_ROW,
    ITEM_ROWS,
};

struct digester {
    struct lexer lexer;
    const struct ast_statement *statement;
    uint32_t run_index; /* The first run of packed rows that the lexer has not passed. */
    struct buffer text;
    uint32_t count, stack_bytes;
    bool is_full;
    bool is_glued; /* The next item follows without a space. */
    struct {
        uint16_t kind, offset; /* `offset` is the size of the text before the item. */
    } items[STACK_BYTES_MAX / TOKEN_BYTES];
};

/* ---- the stack ---- */

/* Returns the kind of the item `depth` places below the top. */
static uint16_t below(const struct digester *d, uint32_t depth) {
    return depth < d->count ? d->items[d->count - 1 - depth].kind : ITEM_NONE;
}

/* Pushes an item, whose text the caller then appends. Returns false if the stack is full. */
static bool push_sized(struct digester *d, uint16_t kind, size_t bytes) {
    d->is_full = d->is_full || d->stack_bytes + bytes > STACK_BYTES_MAX;
    if (d->is_full) return false;
    d->stack_bytes += (uint32_t)bytes;
    d->items[d->count].kind = kind;
    d->items[d->count++].offset = (uint16_t)d->text.size;
    if (d->text.size > 0 && !d->is_glued) buffer_append_byte(&d->text, ' ');
    d->is_glued = false;
    return true;
}

static void push(struct digester *d, uint16_t kind, struct slice text) {
    if (push_sized(d, kind, TOKEN_BYTES)) buffer_append(&d->text, text);
}

/* Like MySQL, this does not double a backtick in the name. */
static void push_name(struct digester *d, struct slice name) {
    if (!push_sized(d, ITEM_WORD, 2 * TOKEN_BYTES + name.size)) return;
    buffer_append_byte(&d->text, '`');
    buffer_append(&d->text, name);
    buffer_append_byte(&d->text, '`');
}

static void push_at_sign(struct digester *d) {
    push(d, ITEM_WORD, SLICE_LITERAL("@"));
    d->is_glued = true;
}

/* Pops items, none of which is an identifier. */
static void pop(struct digester *d, uint32_t count) {
    d->count -= count;
    d->stack_bytes -= count * TOKEN_BYTES;
    d->text.size = d->items[d->count].offset;
    d->is_glued = d->text.size > 0 && d->text.data[d->text.size - 1] == '@';
}

/* ---- literals and lists ---- */

/* Returns whether MySQL takes a sign after this token as part of a number. It does not after a
 * comparison, so `a = -1` and `a = 1` have different digests. */
static bool starts_expression(uint16_t kind) {
    static const uint16_t kinds[] = {
        TOKEN_LP,        TOKEN_COMMA,      TOKEN_SELECT,      TOKEN_AND,      TOKEN_OR,
        TOKEN_CONCAT,    TOKEN_XOR,        TOKEN_NOT,         TOKEN_BETWEEN,  TOKEN_LIKE,
        TOKEN_REGEXP,    TOKEN_PLUS,       TOKEN_MINUS,       TOKEN_STAR,     TOKEN_SLASH,
        TOKEN_PERCENT,   TOKEN_DIV,        TOKEN_MOD,         TOKEN_CARET,    TOKEN_PIPE,
        TOKEN_AMPERSAND, TOKEN_SHIFT_LEFT, TOKEN_SHIFT_RIGHT, TOKEN_INTERVAL, TOKEN_DEFAULT,
        TOKEN_CASE,      TOKEN_WHEN,       TOKEN_IF};
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++)
        if (kinds[i] == kind) return true;
    return false;
}

/* Pops the item `one` or `many` and a comma, if they are on top. */
static bool pop_list(struct digester *d, uint16_t one, uint16_t many) {
    if (below(d, 0) != TOKEN_COMMA || (below(d, 1) != one && below(d, 1) != many)) return false;
    pop(d, 2);
    return true;
}

static void push_value(struct digester *d) {
    if (d->is_full) return;
    if (pop_list(d, ITEM_VALUE, ITEM_VALUES))
        push(d, ITEM_VALUES, SLICE_LITERAL("?, ..."));
    else
        push(d, ITEM_VALUE, SLICE_LITERAL("?"));
}

static void push_number(struct digester *d) {
    while ((below(d, 0) == TOKEN_MINUS || below(d, 0) == TOKEN_PLUS) &&
           starts_expression(below(d, 1)))
        pop(d, 1);
    push_value(d);
}

static void push_closing(struct digester *d) {
    const bool is_single = below(d, 0) == ITEM_VALUE;
    if ((!is_single && below(d, 0) != ITEM_VALUES) || below(d, 1) != TOKEN_LP) {
        push(d, TOKEN_RP, SLICE_LITERAL(")"));
        return;
    }
    const uint16_t one = is_single ? ITEM_SINGLE_ROW : ITEM_ROW;
    const uint16_t many = is_single ? ITEM_SINGLE_ROWS : ITEM_ROWS;
    pop(d, 2);
    if (pop_list(d, one, many)) {
        push(d, many, slice_of_text(is_single ? "(?) /* , ... */" : "(...) /* , ... */"));
    } else if (below(d, 0) == TOKEN_IN) {
        pop(d, 1);
        push(d, ITEM_WORD, SLICE_LITERAL("IN (...)"));
    } else {
        push(d, one, slice_of_text(is_single ? "(?)" : "(...)"));
    }
}

/* Returns whether the NULL that comes next is a value, and not part of a phrase such as IS NULL,
 * ON DELETE SET NULL or a column's NOT NULL. */
static bool null_is_value(const struct digester *d) {
    const uint16_t last = below(d, 0);
    const enum ast_kind kind = d->statement->kind;
    if (last == TOKEN_IS || last == TOKEN_SET) return false;
    if (last == TOKEN_NOT) return starts_expression(below(d, 1)) || below(d, 1) == TOKEN_WHERE;
    if (kind != AST_CREATE_TABLE && kind != AST_ALTER_TABLE) return true;
    return starts_expression(last) || last == TOKEN_EQ || last == TOKEN_THEN || last == TOKEN_ELSE;
}

static bool has_only_values(const struct ast_packed_run *run) {
    for (uint32_t i = 0; i < run->row_count * run->literal_count; i++) {
        const uint8_t kind = run->literals[i].kind;
        if (kind == AST_LITERAL_TRUE || kind == AST_LITERAL_FALSE || kind == AST_PACKED_DEFAULT)
            return false;
    }
    return true;
}

/* Is called after a row that has joined a list of rows. If the parser has found that only rows of
 * the same form follow (packed_rows.h), they are skipped, so a bulk INSERT is not lexed twice. */
static void skip_packed_rows(struct digester *d) {
    if (d->statement->kind != AST_INSERT && d->statement->kind != AST_REPLACE) return;
    const struct ast_packed_runs *runs = &d->statement->insert->packed;
    while (d->run_index < runs->count && runs->items[d->run_index].source.data < d->lexer.at) {
        const struct ast_packed_run *run = &runs->items[d->run_index++];
        const uint8_t *end = run->source.data + run->source.size;
        if (end > d->lexer.at && has_only_values(run)) d->lexer.at = end;
    }
}

/* ---- words ---- */

/* MySQL prints one of the words that mean the same to its grammar. The list is sorted. */
static const struct synonym {
    const char *word, *shown;
} synonyms[] = {
    {"ANY", "SOME"},
    {"BIGINT", "INT8"},
    {"CHAR", "CHARACTER"},
    {"COLUMNS", "FIELDS"},
    {"CURRENT_DATE", "CURDATE"},
    {"CURRENT_TIME", "CURTIME"},
    {"CURRENT_TIMESTAMP", "NOW"},
    {"DATABASE", "SCHEMA"},
    {"DATABASES", "SCHEMAS"},
    {"DAY", "SQL_TSI_DAY"},
    {"DEC", "DECIMAL"},
    {"DESCRIBE", "EXPLAIN"},
    {"DISTINCT", "DISTINCTROW"},
    {"DOUBLE", "FLOAT8"},
    {"FLOAT", "FLOAT4"},
    {"GEOMCOLLECTION", "GEOMETRYCOLLECTION"},
    {"HOUR", "SQL_TSI_HOUR"},
    {"INT", "INTEGER"},
    {"INT1", "TINYINT"},
    {"INT2", "SMALLINT"},
    {"INT3", "MIDDLEINT"},
    {"INT4", "INTEGER"},
    {"IO_THREAD", "RELAY_THREAD"},
    {"LOCALTIME", "NOW"},
    {"LOCALTIMESTAMP", "NOW"},
    {"MEDIUMINT", "MIDDLEINT"},
    {"MID", "SUBSTRING"},
    {"MINUTE", "SQL_TSI_MINUTE"},
    {"MONTH", "SQL_TSI_MONTH"},
    {"NDB", "NDBCLUSTER"},
    {"QUARTER", "SQL_TSI_QUARTER"},
    {"REGEXP", "RLIKE"},
    {"SECOND", "SQL_TSI_SECOND"},
    {"SESSION_USER", "SYSTEM_USER"},
    {"SQL_TSI_WEEK", "WEEK"},
    {"SQL_TSI_YEAR", "YEAR"},
    {"STD", "STDDEV_POP"},
    {"STDDEV", "STDDEV_POP"},
    {"SUBSTR", "SUBSTRING"},
    {"USER", "SYSTEM_USER"},
    {"VARCHAR", "VARCHARACTER"},
    {"VARIANCE", "VAR_POP"},
};

static int synonym_compare(const void *word, const void *synonym) {
    return strcmp(word, ((const struct synonym *)synonym)->word);
}

static void push_keyword(struct digester *d, uint16_t kind, const struct keyword *keyword) {
    const struct synonym *synonym =
        bsearch(keyword->text, synonyms, ARRAY_COUNT(synonyms), sizeof *synonyms, synonym_compare);
    push(d, kind, slice_of_text(synonym != NULL ? synonym->shown : keyword->text));
}

/* Pushes an IDENT. The lexer also gives that token to keywords that the grammar does not use. */
static void push_identifier(struct digester *d, const struct token *token) {
    const struct slice name = token_text(d->text.arena, token, &d->lexer);
    const bool is_dotted =
        below(d, 0) == TOKEN_DOT || (d->lexer.at < d->lexer.end && d->lexer.at[0] == '.');
    const bool is_plain = (token->flags & (TOKEN_FLAG_QUOTED | TOKEN_FLAG_FUNCTION_NAME)) == 0;
    const struct keyword *keyword = is_plain && !is_dotted ? keyword_of(name) : NULL;
    if (keyword != NULL)
        push_keyword(d, ITEM_WORD, keyword);
    else
        push_name(d, name);
}

/* Pushes a keyword or an operator. */
static void push_other(struct digester *d, const struct token *token) {
    const struct slice text = slice_of(token->data, token->size);
    const struct keyword *keyword = keyword_of(text);
    if (keyword != NULL)
        push_keyword(d, token->kind, keyword);
    else
        push(d, token->kind, text);
}

/* MySQL's lexer takes the name of a user variable or a host as a string, unless it is in backticks.
 */
static void push_at_name(struct digester *d, const struct token *token) {
    push_at_sign(d);
    if (token->data[1] == '`')
        push_name(d, token_text(d->text.arena, token, &d->lexer));
    else
        push_value(d);
}

static void push_system_variable(struct digester *d, const struct token *token) {
    struct lexer parts = lexer_of(slice_of(token->data, token->size), 2, d->lexer.mode);
    push_at_sign(d);
    push_at_sign(d);
    for (struct token part = lexer_next(&parts);
         part.kind != TOKEN_END_OF_INPUT && part.kind != TOKEN_ILLEGAL; part = lexer_next(&parts)) {
        const struct slice name = token_text(d->text.arena, &part, &parts);
        const bool is_first = part.data == token->data + 2 && (part.flags & TOKEN_FLAG_QUOTED) == 0;
        const struct keyword *keyword = is_first ? keyword_of(name) : NULL;
        if (part.kind == TOKEN_DOT)
            push(d, ITEM_WORD, name);
        else if (keyword != NULL && keyword->class != KEYWORD_FUNCTION)
            push_keyword(d, ITEM_WORD, keyword);
        else
            push_name(d, name);
    }
}

/* ---- optimizer hints ---- */

static bool is_strategy(struct slice word) {
    static const char *const strategies[] = {"DUPSWEEDOUT", "FIRSTMATCH", "INTOEXISTS", "LOOSESCAN",
                                             "MATERIALIZATION"};
    for (size_t i = 0; i < ARRAY_COUNT(strategies); i++)
        if (slice_is_word(word, strategies[i])) return true;
    return false;
}

/* Hints have keywords of their own, which are the names of the hints and of the strategies. */
static void push_hint_word(struct digester *d, struct slice word, uint32_t depth) {
    if ((depth > 0 && !is_strategy(word)) || word.size > 64) {
        push_name(d, word);
        return;
    }
    if (!push_sized(d, ITEM_WORD, TOKEN_BYTES)) return;
    for (size_t i = 0; i < word.size; i++) {
        const uint8_t byte = word.data[i];
        buffer_append_byte(&d->text, byte >= 'a' && byte <= 'z' ? (uint8_t)(byte - 0x20) : byte);
    }
}

static void push_hint_token(struct digester *d, const struct token *token,
                            const struct lexer *lexer, uint32_t depth) {
    const uint8_t first = token->data[0];
    const bool is_word =
        token->kind == TOKEN_IDENT || ((first | 0x20) >= 'a' && (first | 0x20) <= 'z');
    if (token->kind == TOKEN_TEXT_STRING || (first >= '0' && first <= '9')) {
        push_value(d); /* A number may have a suffix, as in 16M. */
    } else if (token->kind == TOKEN_AT_NAME) {
        d->is_glued = below(d, 0) == ITEM_WORD && token->data[-1] != ' ';
        push_at_sign(d);
        push_name(d, token_text(d->text.arena, token, lexer));
    } else if (is_word) {
        push_hint_word(d, token_text(d->text.arena, token, lexer), depth);
    } else if (token->kind == TOKEN_RP) {
        push_closing(d);
    } else {
        push(d, token->kind, slice_part(slice_of(token->data, token->size), 0, 3));
    }
}

static void push_hints(struct digester *d, const struct token *comment) {
    const struct slice text = slice_of(comment->data, comment->size - strlen("*/"));
    struct lexer lexer = lexer_of(text, strlen("/*+"), d->lexer.mode);
    struct token token = lexer_next(&lexer);
    if (token.kind == TOKEN_END_OF_INPUT) return;
    push(d, ITEM_WORD, SLICE_LITERAL("/*+"));
    for (uint32_t depth = 0;
         token.kind != TOKEN_END_OF_INPUT && token.kind != TOKEN_ILLEGAL && !d->is_full;
         token = lexer_next(&lexer)) {
        waiter_count(d->lexer.waiter, token.size + 16);
        push_hint_token(d, &token, &lexer, depth);
        depth += token.kind == TOKEN_LP;
        depth -= token.kind == TOKEN_RP && depth > 0;
    }
    push(d, ITEM_WORD, SLICE_LITERAL("*/"));
}

/* ---- statements ---- */

static void push_token(struct digester *d, const struct token *token) {
    switch (token->kind) {
    case TOKEN_INTEGER_NUMBER:
    case TOKEN_DECIMAL_NUMBER:
    case TOKEN_FLOAT_NUMBER:
    case TOKEN_HEX_STRING:
    case TOKEN_BIT_STRING: push_number(d); return;
    case TOKEN_TEXT_STRING:
    case TOKEN_NATIONAL_STRING:
    case TOKEN_PARAMETER: push_value(d); return;
    case TOKEN_NULL:
        if (null_is_value(d))
            push_value(d);
        else
            push_other(d, token);
        return;
    case TOKEN_RP:
        push_closing(d);
        if (below(d, 0) == ITEM_ROWS || below(d, 0) == ITEM_SINGLE_ROWS) skip_packed_rows(d);
        return;
    case TOKEN_COMMA: push(d, TOKEN_COMMA, SLICE_LITERAL(",")); return;
    case TOKEN_NE: push(d, TOKEN_NE, SLICE_LITERAL("!=")); return;
    case TOKEN_INTRODUCER: push(d, ITEM_WORD, SLICE_LITERAL("(_charset)")); return;
    case TOKEN_IDENT: push_identifier(d, token); return;
    case TOKEN_AT_NAME: push_at_name(d, token); return;
    case TOKEN_SYSTEM_VARIABLE: push_system_variable(d, token); return;
    case TOKEN_HINT: push_hints(d, token); return;
    default: push_other(d, token); return;
    }
}

struct slice statement_digest_text(const struct ast_statement *statement, uint32_t mode,
                                   struct waiter *waiter, struct arena *arena) {
    /* Such a statement has not been parsed, so any of its words may be a password. */
    if (statement->kind == AST_UNSUPPORTED) return slice_of_text(statement->unsupported->name);
    struct digester d; /* Its items are not initialized, because most statements use few. */
    d.lexer = lexer_of(statement->source, 0, mode & ~(uint32_t)PARSE_NO_PARAMETERS);
    d.lexer.waiter = waiter;
    d.lexer.in_executable = statement->begins_in_comment;
    d.statement = statement;
    d.text = buffer_of(arena);
    d.run_index = d.count = d.stack_bytes = 0;
    d.is_full = d.is_glued = false;
    while (!d.is_full) {
        const struct token token = lexer_next(&d.lexer);
        if (token.kind == TOKEN_END_OF_INPUT || token.kind == TOKEN_ILLEGAL) break;
        waiter_count(waiter, 16);
        push_token(&d, &token);
    }
    return buffer_slice(&d.text);
}

void statement_digest_hash(struct slice text, char hash_out[static STATEMENT_DIGEST_HASH_CHARS]) {
    uint8_t bytes[DIGEST_SHA256_BYTES];
    static_assert(2 * sizeof bytes == STATEMENT_DIGEST_HASH_CHARS, "a byte has two digits");
    digest_sha256(&text, 1, bytes);
    hex_encode(slice_of(bytes, sizeof bytes), HEX_LOWER, hash_out);
}
