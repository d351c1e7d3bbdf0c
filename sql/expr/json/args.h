/* args.h: reading the arguments of JSON functions, and building their results.
 *
 * An argument in the role of a document is a JSON value, or a string that is parsed as JSON. An
 * argument in the role of a value is converted: a string becomes a JSON string, a number a JSON
 * number, and TRUE becomes true. Results are normalized JSON text, so the stored, displayed and
 * compared forms are the same.
 */
#ifndef SQL_EXPR_JSON_ARGS_H
#define SQL_EXPR_JSON_ARGS_H

#include "sql/expr/function_read.h"
#include "sql/expr/json/path.h"

/* Evaluates argument `arg` of the call, and parses it as a document. Sets *is_null_out for SQL
 * NULL. */
MUST_USE enum status json_read_document(const struct expr *expr, struct eval_context *context,
                                        uint32_t arg, struct json *out, bool *is_null_out);
/* Parses an evaluated, non-NULL argument as a document. */
MUST_USE enum status json_document_of(const struct expr *expr, struct eval_context *context,
                                      uint32_t arg, const struct value *value, struct json *out);
/* These two work like the two above, but give a lazy node for a value of type JSON. */
MUST_USE enum status json_read_lazy(const struct expr *expr, struct eval_context *context,
                                    uint32_t arg, struct json *out, bool *is_null_out);
MUST_USE enum status json_lazy_of(const struct expr *expr, struct eval_context *context,
                                  uint32_t arg, const struct value *value, struct json *out);
/* Evaluates argument `arg` and converts it to a JSON value. SQL NULL becomes JSON null.
 * json_part_of does the same for an evaluated argument. The result may be lazy. */
MUST_USE enum status json_read_part(const struct expr *expr, struct eval_context *context,
                                    uint32_t arg, struct json *out);
MUST_USE enum status json_part_of(const struct expr *expr, struct eval_context *context,
                                  uint32_t arg, const struct value *value, struct json *out);
/* Converts an SQL string to utf8mb4. A binary string is returned unchanged. */
struct slice json_text_of(struct eval_context *context, const struct value *value);
/* Converts the evaluated text of an argument, such as a path, to UTF-8. */
struct slice json_argument_text(const struct expr *arg, struct eval_context *context,
                                struct slice text);
/* Parses JSON text, and yields the fiber during a long one. The caller must report STATUS_INVALID
 * and STATUS_TOO_LARGE. For STATUS_CANCELLED the error is already in the diagnostics. */
MUST_USE enum status json_read_text(struct eval_context *context, struct slice text,
                                    struct json_reading *reading, struct json *out);
/* Converts a value to the name of an object member. NULL raises ER_JSON_DOCUMENT_NULL_KEY (3158),
 * and a binary string raises ER_INVALID_JSON_CHARSET (3144). */
MUST_USE enum status json_key_of(struct eval_context *context, const struct value *value,
                                 struct slice *out);
/* Casts an argument that is a member name to utf8mb4, at bind time. */
void json_resolve_key(struct function_call *call, uint32_t arg);
/* Serializes a document as text. Raises ER_WARN_ALLOWED_PACKET_OVERFLOWED (1301) if it exceeds
 * max_allowed_packet, or ER_JSON_DOCUMENT_TOO_DEEP (3157). */
MUST_USE enum status json_result_text(const struct json *json, struct eval_context *context,
                                      enum json_layout layout, struct slice *out);
MUST_USE enum status json_report_too_large(struct eval_context *context);
/* Builds a JSON value from its normalized text and its type tags, which mark values such as dates
 * and decimals. Fails if the value exceeds max_allowed_packet. */
MUST_USE enum status json_set_sealed_result(struct buffer *text, struct slice tags,
                                            struct eval_context *context, struct value *out);
MUST_USE enum status json_set_result(const struct json *json, struct eval_context *context,
                                     struct value *out);
/* Evaluates argument `arg` and parses it as a JSON path. A malformed path raises
 * ER_INVALID_JSON_PATH (3143). */
MUST_USE enum status json_read_path(const struct expr *expr, struct eval_context *context,
                                    uint32_t arg, struct json_path *out, bool *is_null_out);

/* A search by one or more paths in a function's first argument. `places` collects the matches of
 * all paths in turn. The document and the matches may be lazy. */
struct json_search {
    struct json document;
    struct json_places places;
    bool is_wild; /* Some path has a wildcard or a range. */
    bool is_null; /* An argument was NULL. */
};
MUST_USE enum status json_search_begin(const struct expr *expr, struct eval_context *context,
                                       struct json_search *search);
/* Evaluates the path in argument `arg`, and adds its matches to the search. */
MUST_USE enum status json_search_path(const struct expr *expr, struct eval_context *context,
                                      uint32_t arg, struct json_search *search);
/* Returns the value that the path in argument `arg` selects in the first argument, or the whole
 * document if there is no such argument. *out is NULL if nothing matches (JSON-ARGS-2). A wildcard
 * is an error. */
MUST_USE enum status json_read_place(const struct expr *expr, struct eval_context *context,
                                     uint32_t arg, struct json **out);

/* Reads the second argument, which must be 'one' or 'all'. Anything else raises
 * ER_JSON_BAD_ONE_OR_ALL_ARG (3154). */
MUST_USE enum status json_read_choice(const struct expr *expr, struct eval_context *context,
                                      bool *wants_one_out, bool *is_null_out);

/* Raises ER_INVALID_JSON_TEXT_IN_PARAM (3141) for an argument that is not valid JSON. */
MUST_USE enum status json_report_invalid_text(const struct expr *expr, struct eval_context *context,
                                              uint32_t arg, const struct json_fault *fault);
/* The resolve callback of a function that returns JSON. */
MUST_USE enum status json_resolve(struct function_call *call);

#endif
