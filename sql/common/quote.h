/* sql/common/quote.h: quoting of identifiers for SQL text that is shown or parsed again.
 *
 * An identifier from a client may contain any character, including the quote. Always print
 * identifiers with these functions, which double embedded quotes.
 */
#ifndef SQL_COMMON_QUOTE_H
#define SQL_COMMON_QUOTE_H

#include "base/arena.h"

/* Appends the name between two `quote` characters. Pass a backtick, or a double quote under the SQL
 * mode ANSI_QUOTES. */
void quote_name_with(struct buffer *out, struct slice name, uint8_t quote);
/* Appends the name in backticks. */
void quote_name(struct buffer *out, struct slice name);

#endif
