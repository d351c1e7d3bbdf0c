/* sql/expr/function_read.h: what functions share: reading args by a shape, making results.
 *
 *   (FUNCTION-READ-1) A function whose args are read sets *out on every path; function_read has
 *       made it NULL already.
 *   (FUNCTION-READ-2) Results longer than max_allowed_packet are NULL and warning 1301; one that
 *       the statement's budget has no room for ends the statement: function_fits_packet before they
 *       are made.
 */
#ifndef SQL_EXPR_FUNCTION_READ_H
#define SQL_EXPR_FUNCTION_READ_H

#include "row/text/collation.h"
#include "sql/expr/coerce.h"
#include "sql/expr/node.h"

#define FUNCTION_READ_MAX 6
#define CHARS_A_TURN      196608 /* that a loop looks at before others run */

struct function_arg {
    struct value value; /* as evaluated */
    struct slice text;  /* shape t */
    int64_t i;          /* shape i */
    double d;           /* shape d */
};
struct function_input {
    struct function_arg args[FUNCTION_READ_MAX];
    bool is_null; /* the result is NULL */
};

/* Evaluates the args as `shape` says, one letter each: t text, i integer, d double, v the value
 * alone. A shape shorter than the args repeats its last letter. Of a function that takes NULL, NULL
 * args stay unread. *out becomes NULL (FUNCTION-READ-1). */
MUST_USE enum status function_read(const struct expr *expr, struct eval_context *context,
                                   const char *shape, struct function_input *input,
                                   struct value *out);
/* One arg as text; *is_null_out instead when it is NULL. */
MUST_USE enum status function_read_text(const struct expr *arg, struct eval_context *context,
                                        struct slice *out, bool *is_null_out);
/* One arg as integer. */
MUST_USE enum status function_read_int(const struct expr *arg, struct eval_context *context,
                                       int64_t *out, bool *is_null_out);
/* FUNCTION-READ-2 */
bool function_fits_packet(const struct expr *expr, struct eval_context *context, uint64_t bytes);

/* The piece of a long text that begins at *at, whole characters, and *at moves behind it; empty at
 * the end. Before each but the first others run. */
struct slice function_piece(struct eval_context *context, uint8_t charset, struct slice text,
                            size_t *at);
/* Characters of a text that may be long, and the byte where so many end (charset_offset): others
 * run meanwhile. */
size_t function_length(struct eval_context *context, uint8_t charset, struct slice text);
size_t function_offset(struct eval_context *context, uint8_t charset, struct slice text,
                       uint64_t chars);
/* Others run after every CHARS_A_TURN of what is counted: *count_io grows by `more`. */
static inline void function_count(struct eval_context *context, size_t *count_io, size_t more) {
    *count_io += more;
    if (*count_io < CHARS_A_TURN) return;
    *count_io = 0;
    expr_yield_now(context);
}
/* The character set that the function's texts are in. */
uint8_t function_charset(const struct expr *expr);
/* Where the bytes stand in the text; SIZE_MAX: nowhere. Whole characters begin at one. */
size_t function_find_bytes(struct eval_context *context, struct slice text, struct slice what);
/* Bytes of the first character; 0 of an empty text. */
size_t function_char_size(uint8_t charset, struct slice text);

/* Is the arg a constant number; which? */
bool function_constant_int(const struct expr *arg, int64_t *out);
/* Result types: text in the collation that coerce_texts derived; text in the connection's
 * collation; bytes; BIGINT of so many digits. */
void function_type_derived(struct function_call *call, uint64_t length_chars);
void function_type_ascii(struct function_call *call, uint64_t length_chars);
void function_type_bytes(struct function_call *call, uint64_t length);
void function_type_int(struct function_call *call, uint32_t digits);
/* `count` args from `from` on become text, each in its own collation: for functions that read
 * letters of ASCII. */
void function_texts(struct function_call *call, uint32_t from, uint32_t count);
/* The same for functions to which a text is the bytes that it has in its character set. */
void function_bytes(struct function_call *call, uint32_t from, uint32_t count);
/* A value that is not NULL as JSON, for a CAST: an EXPLICIT one of a text reads a document, what
 * the binder puts in makes a string of it. */
MUST_USE enum status function_json_cast(const struct expr *expr, struct eval_context *context,
                                        const struct value *value, struct value *out);
/* The lower-case name, as MySQL's warnings show it. */
const char *function_name_lower(const struct expr *expr, struct arena *arena);

#endif
