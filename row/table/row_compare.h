/* row/table/row_compare.h: the comparisons that decide whether an upsert changes a row. */
#ifndef ROW_TABLE_ROW_COMPARE_H
#define ROW_TABLE_ROW_COMPARE_H

#include "row/format/row.h"
#include "row/table/table.h"

/* Returns whether two whole rows of the table have identical values, apart from the recorded values
 * of VIRTUAL columns. The rows may be of different row versions. */
bool row_columns_identical(const struct table_definition *table, const struct row_layout *layout,
                           struct slice a, struct slice b, struct arena *arena);
/* Returns whether they have identical values in the columns of the primary key. Rows with the same
 * key may differ there, because of a collation or a prefix. */
bool row_key_columns_identical(const struct table_definition *table,
                               const struct row_layout *layout, struct slice a, struct slice b,
                               struct arena *arena);

#endif
