/* dropped.h: the removal of dropped columns from stored rows, in memory and in files (V8). */
#ifndef ROW_FORMAT_DROPPED_H
#define ROW_FORMAT_DROPPED_H

#include "row/format/stub.h"

/* Returns whether the table has dropped columns, and no DROP COLUMN can still be rolled back. */
static inline bool dropped_may_be_removed(const struct table_definition *table) {
    return table_row_version(table) > 0 && !table->slots->is_provisional;
}

/* Takes a row, a stub or a part. Returns a shorter form in `scratch`, the same bytes, or nothing
 * for a part of a dropped column. */
static inline struct slice dropped_remove(const struct row_layout *layout, struct slice key,
                                          struct slice stored, struct arena *scratch) {
    if (row_is_part(stored)) return stub_part_is_dropped(layout, key) ? SLICE_EMPTY : stored;
    if (!row_is_outdated(layout, stored)) return stored;
    const struct slice renewed = stub_renew(layout, stored, scratch);
    return renewed.size < stored.size ? renewed : stored; /* FRAGMENT-RECLAIM-4 */
}

#endif
