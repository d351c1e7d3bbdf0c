/* substring.h: counting and cutting the characters of a string, which may be long. */
#ifndef ROW_TEXT_SUBSTRING_H
#define ROW_TEXT_SUBSTRING_H

#include "base/wait.h"
#include "row/text/collation.h"

struct text {
    struct slice bytes;
    uint8_t charset;
    struct waiter *waiter; /* If it is not NULL, the fiber yields during a long string. */
};
size_t substring_length(const struct text *text);
/* Returns the offset that lies `chars` characters after `at`, or the end of the text. */
size_t substring_skip(const struct text *text, size_t at, uint64_t chars);

enum substring_kind { SUBSTRING_LEFT, SUBSTRING_RIGHT, SUBSTRING_FROM };
/* Computes LEFT, RIGHT or SUBSTRING. `number` is the function's second argument, and `count` is the
 * third argument of SUBSTRING, or INT64_MAX. */
struct slice substring_of(const struct text *text, enum substring_kind kind, int64_t number,
                          int64_t count);

#endif
