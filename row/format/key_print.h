/* key_print.h: index keys as text for administrators, as in the column LOCK_DATA.
 *
 * The text is in UTF-8 and has the form `7, 'abc'`. A binary string is shown in hexadecimal. Two
 * dots stand for the omitted end of a value or key.
 */
#ifndef ROW_FORMAT_KEY_PRINT_H
#define ROW_FORMAT_KEY_PRINT_H

#include "row/format/key.h"

/* Appends the values that a valid row has in the key's columns. */
void key_print_row(const struct key_layout *layout, struct slice row, struct buffer *out);
/* Appends the values of a key or of its leading parts. The bytes need not be a valid key. A key has
 * only the collation weights of a string, so the text has a string with the same weights, which
 * ends before the first character that is not in ASCII. */
void key_print(const struct key_layout *layout, struct slice key, struct buffer *out);
/* Returns whether `key` consists of whole parts, and each fixed-width one is a value of its column.
 */
bool key_has_values(const struct key_layout *layout, struct slice key, struct arena *arena);

#endif
