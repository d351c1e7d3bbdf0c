/* sql/parse/number_range.h: checks that a numeric literal fits its type. */
#ifndef SQL_PARSE_NUMBER_RANGE_H
#define SQL_PARSE_NUMBER_RANGE_H

#include "sql/parse/lexer.h"

/* Takes a FLOAT_NUMBER or DECIMAL_NUMBER. Returns it as an ILLEGAL token with a flag if it is too
 * large for its type, and as a FLOAT_NUMBER if it is too small for a DECIMAL. */
struct token number_range_check(struct token token);

#endif
