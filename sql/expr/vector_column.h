/* vector_column.h: the conversion of a value for a VECTOR column or variable. */
#ifndef SQL_EXPR_VECTOR_COLUMN_H
#define SQL_EXPR_VECTOR_COLUMN_H

#include "row/table/table.h"
#include "sql/expr/expr.h"

/* Fails in every sql_mode, and also under IGNORE, unless the column can hold the value unchanged.
 * The error is ER_DATA_TOO_LONG (1406) for too many dimensions, and otherwise
 * ER_DATA_INCOMPATIBLE_WITH_VECTOR (6136). */
MUST_USE enum status vector_column_convert(struct eval_context *eval,
                                           const struct column_definition *column,
                                           const struct value *given, struct value *out);

#endif
