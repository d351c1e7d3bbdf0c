/* function_read.h: helpers that read a function's arguments and set its result type.
 *
 *   (FUNCTION-READ-1) A function must set *out on every path. function_read sets it to NULL first,
 *       so the function can return early.
 *   (FUNCTION-READ-2) A function calls function_fits_packet before it builds a long result. A
 *       result beyond max_allowed_packet is NULL, with the warning
 *       ER_WARN_ALLOWED_PACKET_OVERFLOWED (1301). One beyond the statement's memory budget ends the
 *       statement.
 */
#ifndef SQL_EXPR_FUNCTION_READ_H
#define SQL_EXPR_FUNCTION_READ_H

#include "base/wait.h"
#include "row/text/collation.h"
#include "sql/expr/coerce.h"
#include "sql/expr/node.h"
#include "sql/expr/operand.h"

#define FUNCTION_READ_MAX 6
#define CHAR_WORK         4 /* The cost of handling one character of a string (WAIT-7). */
#define CHARS_PER_YIELD   (WAIT_TURN_BYTES / CHAR_WORK)

struct function_arg {
    struct value value; /* the evaluated argument */
    struct slice text;  /* set if function_read's shape has t (string) for this argument */
    int64_t i;          /* set if the shape has i (integer) for this argument */
    double d;           /* set if the shape has d (double) for this argument */
};
struct function_input {
    struct function_arg args[FUNCTION_READ_MAX];
    bool is_null; /* An argument is NULL, so the result is NULL. */
};

/* Evaluates and converts a function's arguments. `shape` has one letter for each: t for a string, i
 * for an integer, d for a double, and v for no conversion. The last letter repeats for further
 * arguments. With FUNCTION_TAKES_NULL, NULL arguments are not converted. Sets *out to SQL NULL, so
 * that the function can return early (FUNCTION-READ-1). */
MUST_USE enum status function_read(const struct expr *expr, struct eval_context *context,
                                   const char *shape, struct function_input *input,
                                   struct value *out);
/* Evaluates one argument as a string, and sets *is_null_out if it is NULL. */
MUST_USE enum status function_read_text(const struct expr *arg, struct eval_context *context,
                                        struct slice *out, bool *is_null_out);
/* Evaluates one argument as an integer, and sets *is_null_out if it is NULL. */
MUST_USE enum status function_read_int(const struct expr *arg, struct eval_context *context,
                                       int64_t *out, bool *is_null_out);
/* Returns whether a result of this size fits into max_allowed_packet and the statement's memory
 * budget. If not, the calling function must return NULL. The warning, strict mode's error or the
 * exhausted budget has then been recorded (FUNCTION-READ-2). */
bool function_fits_packet(const struct expr *expr, struct eval_context *context, uint64_t bytes);

/* Returns the next chunk of a long string from *at, in whole characters, and advances *at. The
 * chunk is empty at the end. It yields the fiber before each chunk but the first. */
struct slice function_piece(struct eval_context *context, uint8_t charset, struct slice text,
                            size_t *at);
/* These return the number of characters in a string, and the byte offset after `chars` characters.
 * Both yield the fiber during a long string. */
size_t function_length(struct eval_context *context, uint8_t charset, struct slice text);
size_t function_offset(struct eval_context *context, uint8_t charset, struct slice text,
                       uint64_t chars);
/* Counts work, and yields if that is due (WAIT-7). Fails if the statement was killed or has
 * exceeded its memory budget. */
MUST_USE enum status function_count(struct eval_context *context, uint64_t work);
/* Fills `size` bytes with repetitions of `text`. Yields and fails like function_count. */
MUST_USE enum status function_fill(struct eval_context *context, uint8_t *memory, size_t size,
                                   struct slice text);
/* Returns the character set in which the function works. */
uint8_t function_charset(const struct expr *expr);
/* Returns the byte offset of the first occurrence of `what` in `text`, or SIZE_MAX. */
size_t function_find_bytes(struct eval_context *context, struct slice text, struct slice what);
/* Returns the size of the first character in bytes, or 0 for an empty string. */
size_t function_char_size(uint8_t charset, struct slice text);

/* Returns whether the argument is a constant other than NULL, and if so its integer value. */
bool function_constant_int(const struct expr *arg, int64_t *out);
/* These set the result type, in this order: a string in the collation that coerce_texts derived, a
 * string in the connection's collation, a binary string, and a BIGINT of so many digits. */
void function_type_derived(struct function_call *call, uint64_t length_chars);
void function_type_ascii(struct function_call *call, uint64_t length_chars);
void function_type_bytes(struct function_call *call, uint64_t length);
void function_type_int(struct function_call *call, uint32_t digits);
/* Casts `count` arguments starting at `from` to strings, without deriving a common collation. This
 * suits functions that look only at ASCII characters. */
void function_texts(struct function_call *call, uint32_t from, uint32_t count);
/* Casts `count` arguments starting at `from` to strings whose bytes are their encoding in their own
 * character set. This suits functions that work on bytes. */
void function_bytes(struct function_call *call, uint32_t from, uint32_t count);
/* Evaluates a cast of a non-NULL value to JSON. An explicit CAST parses a string as a document,
 * while an implicit cast makes it a JSON string. */
MUST_USE enum status function_json_cast(const struct expr *expr, struct eval_context *context,
                                        const struct value *value, struct value *out);
/* Returns the called function's name in lower case, as MySQL's warnings show it. */
const char *function_name_lower(const struct expr *expr, struct arena *arena);
/* Raises ER_WRONG_VALUE_FOR_TYPE for a string argument, by the rules of expr_warn_or_fail. */
MUST_USE enum status function_report_bad_string(const struct expr *expr,
                                                struct eval_context *context, struct slice text);

#endif
