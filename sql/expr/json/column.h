/* column.h: extraction of a typed SQL value from a document, for JSON_VALUE and JSON_TABLE. */
#ifndef SQL_EXPR_JSON_COLUMN_H
#define SQL_EXPR_JSON_COLUMN_H

#include "sql/expr/expr.h"
#include "sql/expr/json/path.h"

/* The action of ON EMPTY (the path matches nothing) or ON ERROR (the match does not fit the type).
 */
enum json_response { JSON_RESPONSE_NULL, JSON_RESPONSE_ERROR, JSON_RESPONSE_DEFAULT };

struct json_column {
    const char *name; /* the JSON_TABLE column's name for errors, or NULL for JSON_VALUE */
    struct json_path path;
    struct column_type type;
    enum json_response on_empty, on_error;
    struct value if_empty, if_error; /* the DEFAULT values, converted to `type` */
};

/* Follows the column's path and converts the match, applying ON EMPTY and ON ERROR. The search
 * stamps matched values with `mark` to avoid duplicates, so each search in the same document needs
 * a new number (see struct json_places). */
MUST_USE enum status json_column_read(const struct json_column *column, struct json *document,
                                      uint32_t mark, struct eval_context *context,
                                      struct value *out);
/* Sets *out to the value for ON ERROR. Returns STATUS_NOT_FOUND for ERROR ON ERROR, and the caller
 * then raises the error. */
MUST_USE enum status json_column_respond(const struct json_column *column, struct value *out);
/* Converts one JSON value to the column's type. Returns STATUS_INVALID, without raising an error,
 * if it does not fit. */
MUST_USE enum status json_column_convert(const struct json_column *column, const struct json *place,
                                         struct eval_context *context, struct value *out);

#endif
