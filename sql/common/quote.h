/* sql/common/quote.h: quoting of names and strings for SQL text that is shown or parsed again.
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
/* Returns whether the text can stand inside a comment. MySQL does not see quotes there, so the mark
 * of a comment in a quoted name would end the comment, and the rest would be executed. */
bool quote_fits_comment(struct slice text);
/* Appends a string literal as MySQL prints it, with doubled quotes and backslash escapes. */
void quote_string(struct buffer *out, struct slice text);

#endif
