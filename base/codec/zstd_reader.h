/* base/codec/zstd_reader.h: decompresses zstd piece by piece, for output that is too long to hold.
 */
#ifndef BASE_ZSTD_READER_H
#define BASE_ZSTD_READER_H

#include "base/arena.h"
#include "base/status.h"

struct zstd_reader;

/* The reader borrows `packed`. All of its memory is in `arena`, so it needs no closing. That
 * includes the window that the input asks for, which is at most 128 MiB. */
struct zstd_reader *zstd_reader_open(struct slice packed, struct arena *arena);
/* Fills `out` with the next `size` bytes. Returns END if the input has ended before the first of
 * them, and CORRUPT if it is damaged or ends among them. */
MUST_USE enum status zstd_reader_read(struct zstd_reader *reader, uint8_t *out, size_t size);

#endif
