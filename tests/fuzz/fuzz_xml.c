/* fuzz_xml.c: fuzzes ExtractValue and UpdateXML. The first line of the input is the path, and the
 * rest is the fragment. A failure must come with an error. */
#include "row/text/collation.h"
#include "sql/expr/node.h"
#include "sql/function/function.h"
#include "tests/unit/base/chunks.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    /* The time is exponential in the length of the path, and nothing kills this evaluation. */
    const uint8_t *end = size == 0 || size > 120 ? NULL : memchr(data, '\n', MIN(size, (size_t)24));
    if (end == NULL) return 0;
    struct chunks chunks = chunks_open();
    struct arena arena;
    struct diagnostics diagnostics;
    arena_open(&arena, &chunks.source, 0);
    diagnostics_open(&diagnostics, &arena, 4);
    struct eval_context context = {
        .arena = &arena, .diagnostics = &diagnostics, .packet_bytes_max = 4096};
    const struct column_type type = {.kind = COLUMN_LONGTEXT, .collation = COLLATION_DEFAULT};
    const struct slice path = slice_of(data, (size_t)(end - data));
    const struct slice texts[] = {slice_of(end + 1, size - path.size - 1), path, path};
    struct expr *args[3];
    for (size_t i = 0; i < 3; i++)
        args[i] = expr_constant(&arena, value_of_string(texts[i], type.collation), &type);
    const struct function *function = &function_xml.functions[size % 2];
    const struct expr call = {.kind = EXPR_CALL,
                              .type = type,
                              .function = function,
                              .args = args,
                              .arg_count = function->args_min};
    struct value result;
    const enum status status = function->eval(&call, &context, &result);
    CHECK((status == STATUS_OK) == (diagnostics.error.number == 0));
    arena_close(&arena);
    return 0;
}
