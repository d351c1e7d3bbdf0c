/* sql/expr/json/column.h: what of a document a path names, as a value of an SQL type: JSON_VALUE,
 * and the columns of JSON_TABLE.
 */
#ifndef SQL_EXPR_JSON_COLUMN_H
#define SQL_EXPR_JSON_COLUMN_H

#include "sql/expr/expr.h"
#include "sql/expr/json/path.h"

/* ON EMPTY: the path names nothing. ON ERROR: it names what the type cannot hold. */
enum json_response { JSON_GIVES_NULL, JSON_GIVES_ERROR, JSON_GIVES_DEFAULT };

struct json_column {
    const char *name; /* JSON_TABLE's column, for errors; NULL: this is JSON_VALUE */
    struct json_path path;
    struct column_type type;
    enum json_response on_empty, on_error;
    struct value if_empty, if_error; /* DEFAULT's, of the type */
};

/* `mark` is new for each search in the document. */
MUST_USE enum status json_column_read(const struct json_column *column, struct json *document,
                                      uint32_t mark, struct eval_context *context,
                                      struct value *out);
/* What ON ERROR says; STATUS_NOT_FOUND: it wants the error. */
MUST_USE enum status json_column_respond(const struct json_column *column, struct value *out);
/* One place of a document in the type; STATUS_INVALID, without an error, when it does not fit. */
MUST_USE enum status json_column_convert(const struct column_type *type, const struct json *place,
                                         struct eval_context *context, struct value *out);

#endif
