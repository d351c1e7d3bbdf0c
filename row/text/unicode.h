/* row/text/unicode.h: character properties that are the same with every version of ICU.
 *
 * Stored keys depend on letter case and on the words of full-text search. A newer ICU knows more
 * characters, so these functions treat those that came after UNICODE_VERSION as unassigned.
 */
#ifndef ROW_TEXT_UNICODE_H
#define ROW_TEXT_UNICODE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

#define UNICODE_VERSION 1500 /* 100 times the major number, plus the minor one */

/* These return the character in the other case, or the character itself if it has no such form. */
uint32_t unicode_upper(uint32_t code_point, int version);
uint32_t unicode_lower(uint32_t code_point, int version);
/* Compares two names in UTF-8 as MySQL compares those of columns: accents count, and case does
 * not. */
bool unicode_equal_nocase(struct slice a, struct slice b);
/* Returns whether the character is a letter, a mark or a number. */
bool unicode_is_alphanumeric(uint32_t code_point);

#endif
