/* storage/rows/merge_cursor.h: a cursor over all entries of an index, both resident and cold.
 *
 *     B+ tree:   a  b  ~  e  f  ~          ~ is a gap (L5)
 *     files:     a  b  c  d  e  f  g
 *     cursor:    a  b  c' d' e  f  g'      ' comes from the files
 *
 * The cursor reads the files only within gaps. It returns their keys even if they have only
 * tombstones, so that the caller can bound its work. It is valid until the step ends.
 *
 * On request, the files include the write intents of open transactions (L11). A key that only
 * they have gets the history of a row that never existed, which is a tombstone at timestamp 0.
 */
#ifndef STORAGE_ROWS_MERGE_CURSOR_H
#define STORAGE_ROWS_MERGE_CURSOR_H

#include "storage/lsm/cursor.h"
#include "storage/rows/fragment.h"
#include "storage/rows/intent.h"

/* Where the cursor of the files stands, relative to the current entry. */
enum merge_files {
    MERGE_FILES_CLOSED,
    MERGE_FILES_BEHIND, /* The merge has passed resident entries without it. */
    MERGE_FILES_LEVEL,  /* Its next key follows the current entry. */
    MERGE_FILES_AHEAD,  /* `history` follows the current entry. */
    MERGE_FILES_ENDED,
};

struct merge_cursor {
    /* The current entry. `row` is MEMORY_NONE if it comes from the files, and `history` then has
     * its versions. Otherwise `resident` points to it. */
    struct buffer key;
    uint32_t row;
    struct lsm_history history;
    struct row_intents intents; /* of a primary key from the files */
    struct slice intent_key;    /* the primary key to which a secondary intent leads, or empty */
    struct ordered_cursor resident;
    struct buffer previous_key; /* It is empty at the first entry. */

    const struct fragment *fragment;
    uint32_t index;
    struct lsm_range range;
    struct ordered_point end;
    struct buffer resident_key; /* the next resident entry in the range, or empty */
    bool is_in_gap;             /* whether a gap precedes that entry, or the range's end */
    bool has_passed_resident;   /* whether `resident` has yet to advance */
    enum merge_files files_state;
    struct lsm_cursor *files;
    /* With intents, these replace `files`. The first has the committed entries. */
    struct merge_source *sources;
    uint32_t source_count;
};

/* Opens a cursor before the first entry. It ignores range->space, and borrows the range's keys. */
void merge_cursor_open(struct merge_cursor *cursor, const struct fragment *fragment, uint32_t index,
                       const struct lsm_range *range, struct arena *arena);
/* Opens a cursor for a long pass over the primary keys after `resume`, which may be empty. */
void merge_cursor_open_pass(struct merge_cursor *cursor, const struct fragment *fragment,
                            struct slice resume, struct arena *arena);
/* Adds the intents that concern a view, or all for NULL. It must precede the first move. */
void merge_cursor_add_intents(struct merge_cursor *cursor, const struct version_view *view);
/* Allows a cold part to have only its header as its value. It must precede the first move too. */
void merge_cursor_omit_parts(struct merge_cursor *cursor);
/* Moves to the next entry. After END, NOT_CACHED or DAMAGED, only the keys stay valid. */
MUST_USE enum status merge_cursor_next(struct merge_cursor *cursor);
/* Finds the cursor's place again, after the caller has added or removed entries. */
void merge_cursor_refresh(struct merge_cursor *cursor);
/* Returns the newest version of the current primary key, which is empty for a tombstone. */
struct slice merge_cursor_newest(const struct merge_cursor *cursor);
/* Returns the primary key to which an entry from the files leads. `version` is one of its versions,
 * and no tombstone. */
struct slice merge_cursor_primary_key(const struct merge_cursor *cursor,
                                      const struct lsm_version *version);

static_assert((int)LSM_AFTER == (int)ORDERED_AFTER &&
                  (int)LSM_AFTER_PREFIX == (int)ORDERED_AFTER_PREFIX,
              "both trees name the sides of a key alike");
static inline struct ordered_point merge_point_of(struct lsm_bound bound) {
    return ordered_point_of(bound.key, (enum ordered_side)bound.side);
}
/* Returns the rest of a range after the entry `key`, in the range's direction. An empty key leaves
 * the whole range. */
struct lsm_range merge_range_after(struct lsm_range range, struct slice key);

#endif
