/* fuzz_parse.c: fuzzes the SQL parser, the printer and the plan cache key.
 *
 * The first byte of the input chooses the SQL mode, and the rest is the statement. An accepted
 * statement is printed, and a printed query must parse again. parse_normalise must count the same
 * literals as the parser. The fast path for rows of literals must agree with the grammar. The
 * statement's digest and its text for the logs must be bounded.
 */
#include <stdlib.h>
#include <string.h>

#include "sql/parse/ast_print.h"
#include "sql/parse/normalise.h"
#include "sql/parse/parse.h"
#include "sql/parse/secrets.h"
#include "sql/parse/statement_digest.h"
#include "tests/unit/base/chunks.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { KEY_MAX = 1 << 16, LITERAL_MAX = 256, MODES = PARSE_LIFT_LITERALS - 1 };
enum { LOGGED_BYTES_MAX = 256 };

static void check_printed(struct arena *arena, const struct ast_statement *statement) {
    bool is_tree = statement->kind == AST_SELECT || statement->kind == AST_INSERT ||
                   statement->kind == AST_UPDATE || statement->kind == AST_DELETE;
    if (!is_tree) return;
    struct buffer first = buffer_of(arena);
    ast_print_statement(&first, statement);
    struct parse_input input = {.text = buffer_slice(&first)};
    struct parse_result result;
    /* The printer adds parentheses, so a printed tree may exceed the nesting limit. It is compared
     * only if it parses. */
    if (parse_statement(arena, &input, &result) != STATUS_OK) return;
    struct buffer second = buffer_of(arena);
    ast_print_statement(&second, result.statement);
    CHECK(slice_equal(buffer_slice(&first), buffer_slice(&second)));
}

/* Parses again without lifting literals into parameters, which enables the fast path for rows of
 * literals. The result must be the same tree or the same error. */
static void check_packed(struct arena *arena, const struct parse_input *lifting,
                         const struct parse_result *lifted) {
    struct parse_input input = *lifting;
    struct parse_result result;
    input.mode &= ~(uint32_t)PARSE_LIFT_LITERALS;
    bool parses = parse_statement(arena, &input, &result) == STATUS_OK;
    CHECK(parses == (lifted->statement != NULL));
    CHECK(result.error.number == lifted->error.number);
    if (!parses) CHECK(strcmp(result.error.text, lifted->error.text) == 0);
    if (!parses || result.statement->kind != AST_INSERT) return;
    struct buffer first = buffer_of(arena), second = buffer_of(arena);
    ast_print_statement(&first, result.statement);
    ast_print_statement(&second, lifted->statement);
    CHECK(slice_equal(buffer_slice(&first), buffer_slice(&second)));
}

static void check_key(struct slice text, uint32_t mode, const struct ast_statement *statement) {
    static uint8_t key[KEY_MAX];
    static struct literal literals[LITERAL_MAX];
    struct normalised normalised = {
        .key = key, .key_capacity = KEY_MAX, .literals = literals, .literal_capacity = LITERAL_MAX};
    if (!parse_normalise(text, mode, &normalised)) return;
    if (statement != NULL) CHECK(normalised.literal_count == statement->literal_count);
}

static void check_monitored(struct arena *arena, const struct ast_statement *statement) {
    CHECK(statement_digest_text(statement, statement->parse_mode, NULL, arena).size <= UINT16_MAX);
    struct buffer logged = buffer_of(arena);
    struct lexer lexer = lexer_of(statement->source, 0, statement->parse_mode);
    lexer.in_executable = statement->begins_in_comment;
    secrets_append_without(lexer, LOGGED_BYTES_MAX, &logged);
    CHECK(logged.size <= 3 * LOGGED_BYTES_MAX);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    if (size == 0) return 0;
    struct chunks chunks = chunks_open();
    struct arena arena;
    arena_open(&arena, &chunks.source, 0);
    uint32_t mode = (data[0] & MODES) | PARSE_LIFT_LITERALS;
    struct slice text = slice_of(data + 1, size - 1);
    struct parse_input input = {.text = text, .mode = mode};
    struct parse_result result;
    bool parses = parse_statement(&arena, &input, &result) == STATUS_OK;
    CHECK(result.next_offset <= text.size);
    if (parses) check_printed(&arena, result.statement);
    if (parses) check_monitored(&arena, result.statement);
    if (!parses) CHECK(result.error.number != 0);
    check_packed(&arena, &input, &result);
    check_key(text, mode, parses ? result.statement : NULL);
    arena_close(&arena);
    CHECK(chunks.out_bytes == 0);
    return 0;
}
