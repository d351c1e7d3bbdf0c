/* entry_row.h: the stored form of the rows of index tables.
 *
 * Such a row consists mostly of the columns of its own key. A shard therefore stores an empty
 * string in place of each string that it can recover exactly from the key (sort_key_guess_text).
 * The packed form is a valid row of the same layout. Logs and copies between shards carry it
 * unchanged, while the SQL daemons write and read whole rows.
 *
 *   (ENTRY-ROW-1) The primary key of a stored row must not be computed from the row's bytes.
 */
#ifndef ROW_FORMAT_ENTRY_ROW_H
#define ROW_FORMAT_ENTRY_ROW_H

#include "row/format/key.h"

/* `primary` is the layout of `key`, and `row` is a verified row, stub or part. Both functions
 * return either `row` itself or a new row in `arena`. */
struct slice entry_row_pack(const struct key_layout *primary, struct slice key, struct slice row,
                            struct arena *arena);
struct slice entry_row_unpack(const struct key_layout *primary, struct slice key, struct slice row,
                              struct arena *arena);

#endif
