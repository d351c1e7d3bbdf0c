/* sql/expr/json/args.h: args and results of JSON functions.
 *
 * An arg that is a document is JSON or the text of one; an arg that is a value becomes one: a text
 * a string, a number a number, TRUE true. Results are JSON in normal text (row/json/json.h), so
 * that what is stored, shown and compared is the same. */
#ifndef SQL_EXPR_JSON_ARGS_H
#define SQL_EXPR_JSON_ARGS_H

#include "sql/expr/function_read.h"
#include "sql/expr/json/path.h"

MUST_USE enum status json_read_document(const struct expr *expr, struct eval_context *context,
                                        uint32_t arg, struct json *out, bool *is_null_out);
/* The same of the arg's value, which is not NULL. */
MUST_USE enum status json_document_of(const struct expr *expr, struct eval_context *context,
                                      uint32_t arg, const struct value *value, struct json *out);
/* Any value, NULL too, as a part of a document. */
MUST_USE enum status json_read_part(const struct expr *expr, struct eval_context *context,
                                    uint32_t arg, struct json *out);
MUST_USE enum status json_part_of(const struct expr *expr, struct eval_context *context,
                                  uint32_t arg, const struct value *value, struct json *out);
/* A text that is no JSON as UTF-8; bytes of no character set as they are. */
struct slice json_text_of(struct eval_context *context, const struct value *value);
/* json_read on the statement's fiber. INVALID and TOO_LARGE are the caller's to tell; CANCELLED: it
 * is told why the statement ends. */
MUST_USE enum status json_read_text(struct eval_context *context, struct slice text,
                                    struct json_reading *reading, struct json *out);
/* The value as a member's name: NULL is error 3158, bytes that are no text 3144. */
MUST_USE enum status json_key_of(struct eval_context *context, const struct value *value,
                                 struct slice *out);
/* Args that are names of members become texts. */
void json_resolve_key(struct function_call *call, uint32_t arg);
/* A document as text; error 1301 when it is longer than a packet, 3157 when it is too deep. */
MUST_USE enum status json_give_text(const struct json *json, struct eval_context *context,
                                    enum json_layout layout, struct slice *out);
MUST_USE enum status json_tell_size(struct eval_context *context);
/* Appends the tags to a normal text and returns the document, unless it is longer than a packet. */
MUST_USE enum status json_give_sealed(struct buffer *text, struct slice tags,
                                      struct eval_context *context, struct value *out);
MUST_USE enum status json_give(const struct json *json, struct eval_context *context,
                               struct value *out);
/* Error 3143 of what is none. */
MUST_USE enum status json_read_path(const struct expr *expr, struct eval_context *context,
                                    uint32_t arg, struct json_path *out, bool *is_null_out);

/* A search in the document that is the first arg: what was found, by several paths one after the
 * other. */
struct json_search {
    struct json document;
    struct json_places places;
    bool is_wild; /* some path could name several places */
    bool is_null; /* an arg was NULL */
};
MUST_USE enum status json_search_begin(const struct expr *expr, struct eval_context *context,
                                       struct json_search *search);
/* Adds what the path names. */
MUST_USE enum status json_search_path(const struct expr *expr, struct eval_context *context,
                                      uint32_t arg, struct json_search *search);
/* The one place in it that an optional path names; NULL: none (JSON-ARGS-2). */
MUST_USE enum status json_read_place(const struct expr *expr, struct eval_context *context,
                                     uint32_t arg, struct json **out);

/* The second arg, 'one' or 'all': else error 3154. */
MUST_USE enum status json_read_choice(const struct expr *expr, struct eval_context *context,
                                      bool *wants_one_out, bool *is_null_out);

/* The arg's text is no JSON: error 3141. */
MUST_USE enum status json_tell_text(const struct expr *expr, struct eval_context *context,
                                    uint32_t arg, const struct json_fault *fault);
/* The result is JSON. */
MUST_USE enum status json_resolve(struct function_call *call);

#endif
