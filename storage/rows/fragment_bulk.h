/* storage/rows/fragment_bulk.h: the bulk load of a new fragment, whose rows go straight to the
 * write buffer without anchors, locks or lookups (L12).
 *
 *     unused --(the first rows)--> loading --(the end, after a flush)--> all rows are cold
 *
 *   (FRAGMENT-BULK-1) A loading fragment is empty for every reader and every background pass. None
 *       of them can thus close a gap in which a later row will lie (L5).
 *   (FRAGMENT-BULK-2) The records of a load are numbered, and only the next one has an effect. A
 *       checkpoint keeps the number, so neither a repeated request nor a replay counts a row twice.
 *   (FRAGMENT-BULK-3) Rows with the same key replace each other in the files, but each is counted
 *       and leaves its index entries. A fragment whose count is too high must be dropped.
 */
#ifndef STORAGE_ROWS_FRAGMENT_BULK_H
#define STORAGE_ROWS_FRAGMENT_BULK_H

#include "storage/rows/fragment.h"

bool fragment_bulk_is_loading(const struct fragment *fragment);
/* Returns whether the fragment is loading, or has never had a row. */
bool fragment_bulk_is_possible(const struct fragment *fragment);
/* Returns the number of the last record that has had an effect, or 0. */
uint64_t fragment_bulk_number(const struct fragment *fragment);

/* Returns whether the record with this number would have an effect now. */
bool fragment_bulk_expects(const struct fragment *fragment, uint64_t number);
/* Applies the expected record, whose inserts (struct pack_op) the primary has verified. */
void fragment_bulk_append(struct fragment *fragment, struct slice ops, uint64_t position);
/* Returns OK if the files have all rows. Otherwise it asks for a flush, and returns NOT_CACHED. */
MUST_USE enum status fragment_bulk_await_flush(struct fragment *fragment);
/* Applies the expected record as the last one. fragment_bulk_await_flush must have returned OK. */
void fragment_bulk_end(struct fragment *fragment);

#endif
