/* key_row.h: rows that are made up from an index key, for index-only scans.
 *
 * A key has the exact values of the columns that are stored as integers. Those include dates, times
 * and decimals of up to 18 digits. It has only the weights of a string, and no sign of a zero.
 */
#ifndef ROW_FORMAT_KEY_ROW_H
#define ROW_FORMAT_KEY_ROW_H

#include "row/format/key.h"

bool key_row_restores(const struct row_layout *layout, uint32_t column);
/* Returns a row with the values that can be restored from the key. The other columns are NULL if
 * they may be, and otherwise zero or empty, which need not be a valid value. */
struct slice key_row_make(const struct key_layout *layout, struct slice key, struct arena *arena);

#endif
