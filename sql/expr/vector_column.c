/* vector_column.c: the errors for values that a VECTOR column refuses. */
#include "sql/expr/vector_column.h"

#include "row/type/convert.h"
#include "row/type/vector.h"
#include "sql/common/error.h"

enum status vector_column_convert(struct eval_context *eval, const struct column_definition *column,
                                  const struct value *given, struct value *out) {
    const struct convert_options options = {.waiter = eval->waiter};
    const enum status status = value_convert(given, &column->type, &options, eval->arena, out);
    if (status == STATUS_OK) return STATUS_OK;
    const char *name = arena_text(eval->arena, column->name);
    const long row = (long)MAX(eval->diagnostics->row_number, 1u);
    if (status == STATUS_TOO_LARGE)
        return diagnostics_error(eval->diagnostics, ER_DATA_TOO_LONG, name, row);
    const char *needed =
        status == STATUS_TRUNCATED
            ? arena_printf(eval->arena, "%u dimensions", column->type.length / VECTOR_ELEMENT_SIZE)
            : "the bytes of finite floats, as STRING_TO_VECTOR returns them";
    return diagnostics_error_text(
        eval->diagnostics, ER_DATA_INCOMPATIBLE_WITH_VECTOR,
        "Value cannot be converted to 'vector' type for column '%s' at row %ld, which needs %s",
        name, row, needed);
}
