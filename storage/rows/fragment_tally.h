/* storage/rows/fragment_tally.h: the tallies of a fragment with a time to live (wire/tally.h). */
#ifndef STORAGE_ROWS_FRAGMENT_TALLY_H
#define STORAGE_ROWS_FRAGMENT_TALLY_H

#include "storage/rows/fragment_persist.h"
#include "wire/tally.h"

/* Adds a row to a tally, or subtracts it if `sign` is -1. An empty row counts as none. */
void fragment_tally_row(const struct fragment *fragment, struct slice row, int64_t sign,
                        struct group_tally *tally_io);
/* Begins to keep the tallies, and continues the pass that counts the existing rows. It subtracts
 * its work from *budget_io. Returns END when all are counted, OK, NOT_CACHED or DAMAGED. */
MUST_USE enum status fragment_tally_build(struct fragment *fragment, uint32_t *budget_io);
/* Returns the tallies that a view sees, or false if they are unknown. The pass must have ended, and
 * all commits up to the view's snapshot must be stamped. */
bool fragment_tally_at(struct fragment *fragment, const struct version_view *view,
                       struct group_tally groups_out[TALLY_GROUP_COUNT]);
/* Follows a committed change. The fragment must keep tallies. */
void fragment_tally_note(struct fragment *fragment, const struct committed_change *change);
void fragment_tally_forget(struct fragment *fragment);

#endif
