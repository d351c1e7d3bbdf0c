/* backslash.h: MySQL's lossy conversion of the full-width backslash of ujis (README.md). */
#ifndef ROW_BACKSLASH_H
#define ROW_BACKSLASH_H

#include "row/text/collation.h"

/* Returns the character that replaces a full-width backslash on its way from one collation to
 * another, which is a backslash or a question mark. Returns 0 if charset_convert alone decides. */
uint8_t backslash_substitute(uint16_t from, uint16_t to);
/* Applies such a substitute before charset_convert. The result is `text` itself, or is shorter and
 * allocated in the arena. */
struct slice backslash_replace(struct slice text, uint8_t substitute, struct charset_work work);

#endif
