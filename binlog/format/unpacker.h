/* unpacker.h: reads the events of a compressed transaction one at a time.
 *
 * Such a transaction is one event, whose content may be thousands of times as large. The memory of
 * an unpacker is bounded by the compressor's window and by the largest event inside.
 */
#ifndef BINLOG_FORMAT_UNPACKER_H
#define BINLOG_FORMAT_UNPACKER_H

#include "binlog/format/event.h"

struct binlog_unpacker;

/* The unpacker borrows the payload's bytes, and lives in `arena`. */
struct binlog_unpacker *binlog_unpacker_open(const struct binlog_payload *payload,
                                             struct arena *arena);
/* Returns the next event, which is valid until the next call. Returns END after the last one,
 * CORRUPT, or TOO_LARGE if the arena has no room. */
MUST_USE enum status binlog_unpacker_next(struct binlog_unpacker *unpacker,
                                          struct slice *event_out);

#endif
