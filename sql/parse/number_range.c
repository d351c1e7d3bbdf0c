/* number_range.c: checks that a numeric literal fits its type.
 *
 * The lexer calls it, because cached plans and packed rows take their literals past the parser.
 */
#include "sql/parse/number_range.h"

#include <float.h>

#include "row/type/decimal.h"
#include "row/type/value.h"
#include "sql/parse/grammar.h"

static struct token refuse(struct token token, enum token_flag flag) {
    token.kind = TOKEN_ILLEGAL;
    token.flags |= (uint8_t)flag;
    return token;
}

/* Up to 200 digits with an exponent below 100 cannot overflow, and need not be converted. */
static bool may_overflow(struct slice text) {
    size_t count = 0; /* The exponent follows a letter or a sign, which ends the loop. */
    while (text.data[text.size - 1 - count] >= '0' && text.data[text.size - 1 - count] <= '9')
        count++;
    return text.size > 200 || count > 2;
}

struct token number_range_check(struct token token) {
    const struct slice text = slice_of(token.data, token.size);
    if (token.kind == TOKEN_FLOAT_NUMBER) {
        double number;
        const bool overflows =
            may_overflow(text) && text_to_double(text, &number) == STATUS_OUT_OF_RANGE;
        return overflows ? refuse(token, TOKEN_FLAG_BEYOND_DOUBLE) : token;
    }
    if (text.size <= DECIMAL_SCALE_MAX) return token;
    struct decimal decimal;
    const enum status status = decimal_from_text(text, &decimal);
    if (status == STATUS_OUT_OF_RANGE) return refuse(token, TOKEN_FLAG_BEYOND_DECIMAL);
    /* The decimals of a DECIMAL would keep fewer digits of a tiny number than a DOUBLE does. */
    if (status == STATUS_TRUNCATED && decimal_digits(&decimal) < DBL_DECIMAL_DIG)
        token.kind = TOKEN_FLOAT_NUMBER;
    return token;
}
