/* base/text.h: conversions between numbers and decimal strings, in MySQL's formats.
 *
 * A formatting function returns the length and writes no NUL. A parsing function requires the whole
 * slice to be one number, without spaces or trailing characters. The more tolerant conversions of
 * SQL are in row/type/.
 */
#ifndef BASE_TEXT_H
#define BASE_TEXT_H

#include "base/bytes.h"
#include "base/status.h"

enum {
    TEXT_U64_BYTES_MAX = 20,
    TEXT_I64_BYTES_MAX = 20,
    /* The longest output of text_format_double and text_format_float. */
    TEXT_DOUBLE_BYTES_MAX = 40,
    /* This exceeds the length of the longest exact decimal form of a double. */
    TEXT_PARSED_DOUBLE_BYTES_MAX = 1100,
};

size_t text_format_u64(char out[static TEXT_U64_BYTES_MAX], uint64_t value);
size_t text_format_i64(char out[static TEXT_I64_BYTES_MAX], int64_t value);

/* Writes the shortest string that parses back to the same double, such as 0.1, 100000000000000,
 * 1e15, 1.5e-16 or -0. The value must be finite. */
size_t text_format_double(char out[static TEXT_DOUBLE_BYTES_MAX], double value);
/* Formats like text_format_double, but with at most 6 significant digits, as MySQL shows a FLOAT.
 * The value must be finite. */
size_t text_format_float(char out[static TEXT_DOUBLE_BYTES_MAX], float value);
/* Works like text_format_float, but with as many digits as it takes to get the same float back.
 * An infinity becomes the largest float, and NaN becomes 0. */
size_t text_format_whole_float(char out[static TEXT_DOUBLE_BYTES_MAX], float value);

/* These parse decimal digits. The signed one also accepts a leading + or -. They return
 * STATUS_INVALID for any other string. If the number does not fit, they return STATUS_OUT_OF_RANGE
 * and store the nearest value that does. */
MUST_USE enum status text_parse_u64(struct slice text, uint64_t *value_out);
MUST_USE enum status text_parse_i64(struct slice text, int64_t *value_out);
/* Parses [+-] digits [. digits] [e [+-] digits], with at least one digit before or after the point.
 * A number that underflows becomes 0. Returns
 *     STATUS_INVALID       for any other string
 *     STATUS_OUT_OF_RANGE  on overflow; *value_out is then the nearest finite double
 *     STATUS_TOO_LARGE     if the string is longer than TEXT_PARSED_DOUBLE_BYTES_MAX
 */
MUST_USE enum status text_parse_double(struct slice text, double *value_out);

/* Returns whether the text contains a short word, ignoring the case of ASCII letters. */
bool text_mentions(struct slice text, const char *word);

#endif
