/* storage/inspect_rows.h: lists all rows of a fragment for the checks in inspect*.c. */
#ifndef STORAGE_INSPECT_ROWS_H
#define STORAGE_INSPECT_ROWS_H

#include "storage/lsm/inspect.h"
#include "storage/rows/fragment_private.h"

static inline bool inspect_is_resident(const struct fragment *fragment, struct slice key) {
    return fragment_row_find(fragment, key, key_hash(key)) != MEMORY_NONE;
}
/* Lists the committed versions where L1 places them: in memory for a resident row, and otherwise in
 * the files. It ignores the gaps. `disk` may be NULL if the fragment has no cold rows. */
MUST_USE enum status inspect_rows_of(const struct fragment *fragment, struct task_disk *disk,
                                     struct arena *arena, struct lsm_histories *rows_out);

#endif
