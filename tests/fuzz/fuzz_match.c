/* fuzz_match.c: fuzzes full-text search. No search may crash match_parse, and a matching text must
 * contain one of the words that the search looks up in the index.
 *
 * The first bytes of the input choose the parser, the mode and the collation. The search follows up
 * to the first zero byte, and the rest is the text.
 */
#include "row/text/collation.h"
#include "sql/expr/full_text.h"
#include "sql/expr/node.h"
#include "sql/function/function.h"
#include "tests/unit/base/chunks.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const uint16_t collations[] = {COLLATION_UTF8MB4_0900_AI_CI, COLLATION_UTF8MB4_0900_AS_CS,
                                      COLLATION_UTF8MB4_BIN, COLLATION_LATIN1_SWEDISH_CI};

/* Returns the list of index keys that FULL_TEXT_KEYS produces for a text. */
static struct slice list_of(struct eval_context *context, const char *rules, uint16_t collation,
                            struct slice text) {
    const struct function *function = function_find(SLICE_LITERAL("FULL_TEXT_KEYS"));
    struct column_type type = {.kind = COLUMN_LONGTEXT, .collation = collation};
    struct expr *args[] = {
        expr_constant(context->arena, value_of_string(slice_of_text(rules), COLLATION_UTF8MB4_BIN),
                      &type),
        expr_constant(context->arena, value_of_string(text, collation), &type)};
    const struct expr call = {
        .kind = EXPR_CALL, .function = function, .args = args, .arg_count = 2};
    struct value list;
    CHECK(function->eval(&call, context, &list) == STATUS_OK);
    return value_slice(&list);
}

static bool has_term(struct match_query *query, struct slice list, struct arena *arena) {
    uint32_t *terms, count = match_lookup_terms(query, arena, &terms);
    struct key_list_reader reader = key_list_of(list);
    struct key_list_item item;
    while (key_list_next(&reader, &item)) {
        for (uint32_t i = 0; i < count; i++) {
            struct slice key = query->terms[terms[i]].key;
            if (item.key.size >= key.size && slice_equal(slice_part(item.key, 0, key.size), key))
                return true;
        }
    }
    return false;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    if (size < 2) return 0;
    struct chunks chunks = chunks_open();
    struct arena arena;
    struct diagnostics diagnostics;
    arena_open(&arena, &chunks.source, 0);
    diagnostics_open(&diagnostics, &arena, 4);
    struct eval_context context = {.arena = &arena, .diagnostics = &diagnostics};
    struct slice bytes = slice_of(data + 2, size - 2);
    const uint8_t *end = bytes.size == 0 ? NULL : memchr(bytes.data, 0, bytes.size);
    size_t middle = end == NULL ? bytes.size : (size_t)(end - bytes.data);
    struct slice text = slice_part(bytes, MIN(middle + 1, bytes.size), bytes.size);
    const char *rules = data[0] & 1 ? "ngram2 2 2 a i" : "plain 3 84 the of";
    struct match_input input = {.collation = collations[data[1] % ARRAY_COUNT(collations)],
                                .mode = data[0] & 2 ? MATCH_BOOLEAN : MATCH_NATURAL,
                                .text = slice_part(bytes, 0, middle)};
    struct buffer expression = buffer_of(&arena);
    buffer_printf(&expression, FULL_TEXT_FUNCTION "('%s',`a`)", rules);
    CHECK(full_text_rules_of(buffer_slice(&expression), &input.rules));
    struct match_query *query;
    if (match_parse(&context, &arena, &input, &query) == STATUS_OK) {
        const struct match_row row = {list_of(&context, rules, input.collation, text), &text, 1};
        double rank;
        CHECK(match_rank(&context, query, &row, &rank) == STATUS_OK);
        if (rank != 0) CHECK(has_term(query, row.list, &arena));
    }
    arena_close(&arena);
    return 0;
}
