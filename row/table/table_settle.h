/* table_settle.h: a table definition without the traces of running and earlier ALTER TABLEs. */
#ifndef ROW_TABLE_TABLE_SETTLE_H
#define ROW_TABLE_TABLE_SETTLE_H

#include "row/table/table.h"

/* Returns the definition of a new table that clients cannot tell from `table`. It lacks the indexes
 * and constraints that are being added or dropped, the hidden columns that nothing else uses, and
 * the slots of dropped columns. Its column i is column (*sources_out)[i] of `table`. The result
 * borrows from `table`. */
struct table_definition *table_settle(const struct table_definition *table, struct arena *arena,
                                      const uint16_t **sources_out);

#endif
