/* sql/parse/grammar/feed.y: the loop that feeds tokens to the generated parser.
 *
 * It is part of the grammar because only the generated file knows the size of the parser's state.
 */

%code {
static_assert(sizeof(yyParser) <= 25 * 1024, "it stands on a fiber's stack");

void grammar_run(struct parser *p, struct token (*next)(struct parser *)) {
    yyParser engine; /* About 24 KiB, kept on the stack to avoid an allocation. */
    GrammarInit(&engine, p);
    while (!p->is_failed && !p->is_done) {
        struct token token = next(p);
        Grammar(&engine, token.kind, token);
        build_shifted(p, &token);
        if (token.kind == TOKEN_SEMICOLON || token.kind == TOKEN_END_OF_INPUT) p->is_done = true;
    }
    if (!p->is_failed) Grammar(&engine, 0, (struct token){0});
    GrammarFinalize(&engine);
}
}
