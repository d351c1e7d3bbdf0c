/* sort_key.h: recovers a string from its sort key, as far as that is possible. */
#ifndef ROW_TEXT_SORT_KEY_H
#define ROW_TEXT_SORT_KEY_H

#include "row/text/collation.h"

/* Appends a guess at the string whose collation_sort_key is `key`, which may be any bytes. Each
 * byte is XORed with `mask` first. The guess is always right for the empty string, and in the usual
 * collations for printable ASCII without capitals and trailing spaces. Stored rows depend on the
 * result (row/format/entry_row.h), so it must not change. */
void sort_key_guess_text(uint16_t id, struct slice key, uint8_t mask, struct buffer *out);

#endif
