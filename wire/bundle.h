/* wire/bundle.h: the encoding of a READ that carries further reads, and of its reply (K6).
 *
 *     field `bundle` of READ:  | schema version u32 | size u32 | body of a READ | ..
 *     field `rows` of ROWS:    | size u32 | body of a ROWS | ..
 *
 * The reply answers the first row_count reads in their order, beginning with the READ itself.
 */
#ifndef WIRE_BUNDLE_H
#define WIRE_BUNDLE_H

#include "base/arena.h"

#define BUNDLE_READS_MAX 16

struct message;
struct rows;

void bundle_pack_read(struct buffer *bundle, const struct message *read);
void bundle_pack_rows(struct buffer *replies, const struct rows *rows);
/* These return false at the end of the list and on malformed input. The first replaces a read of
 * the bundle by the next, which keeps its transaction, its snapshot and its buckets. */
bool bundle_unpack_read(struct reader *bundle, struct message *read_io);
bool bundle_unpack_rows(struct reader *replies, struct rows *rows_out);

#endif
