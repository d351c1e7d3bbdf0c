/* body_scan.c: scans the tokens of a stored function for statements that use tables. */
#include "sql/parse/body_scan.h"

#include "base/grow.h"
#include "sql/parse/grammar.h"
#include "sql/parse/lexer.h"

/* Returns whether a token begins a statement that may use tables. INSERT and REPLACE are string
 * functions if a '(' follows. */
static bool begins_statement(uint16_t kind, uint16_t next) {
    if (kind == TOKEN_INSERT || kind == TOKEN_REPLACE) return next != TOKEN_LP;
    return kind == TOKEN_SELECT || kind == TOKEN_TABLE || kind == TOKEN_UPDATE ||
           kind == TOKEN_DELETE || kind == TOKEN_CALL;
}

struct body_scan body_scan_of(struct slice body, uint32_t mode, struct arena *arena) {
    const struct body_scan possible = {.may_use_tables = true};
    struct body_scan scan = {0};
    struct lexer lexer = lexer_of(body, 0, mode);
    struct token token = lexer_next(&lexer);
    uint16_t before = 0;
    while (token.kind != TOKEN_END_OF_INPUT) {
        if (token.kind == TOKEN_ILLEGAL) return possible;
        const struct token next = lexer_next(&lexer);
        if (begins_statement(token.kind, next.kind)) return possible;
        if (next.kind == TOKEN_LP) {
            if (before == TOKEN_DOT) return possible;
            scan.calls = array_grow(arena, scan.calls, scan.call_count, &scan.call_capacity,
                                    sizeof *scan.calls);
            scan.calls[scan.call_count++] = token.kind == TOKEN_IDENT
                                                ? token_text(arena, &token, &lexer)
                                                : slice_of(token.data, token.size);
        }
        before = token.kind;
        token = next;
    }
    return scan;
}
