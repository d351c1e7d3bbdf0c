/* binlog_cursor.h: reads the events of the binlog in order, with a buffer of bounded size.
 *
 * The functions that return a status suspend the fiber. Besides their own statuses they return
 * those of binlog_client_read. After UNAVAILABLE the same call may be repeated.
 */
#ifndef SQL_STATEMENT_BINLOG_CURSOR_H
#define SQL_STATEMENT_BINLOG_CURSOR_H

#include "binlog/format/event.h"
#include "cluster/binlog/client.h"
#include "sql/session/session.h"

/* The cursor reads this many bytes at a time, and can show an event of this size in one piece. */
#define BINLOG_CURSOR_BYTES (256 * KIB)

struct binlog_cursor {
    struct binlog_client *client;
    struct arena *arena; /* Receives the replies. The cursor releases what it allocates there. */
    uint8_t *memory;     /* It has twice BINLOG_CURSOR_BYTES. */
    struct binlog_offset at; /* The position of the next byte. */
    struct slice buffered;   /* The bytes from `at` on that have been read. */
    uint32_t wait_ms;        /* How long to wait at the end of the binlog. The caller sets it. */
};

/* The cursor's buffer is in `arena`, and lasts as long. */
void binlog_cursor_open(struct binlog_cursor *cursor, struct binlog_client *client,
                        struct arena *arena);
void binlog_cursor_seek(struct binlog_cursor *cursor, struct binlog_offset to);
/* Reads until `size` bytes are buffered, which must be at most BINLOG_CURSOR_BYTES. Returns END at
 * the end of the binlog, and CORRUPT if a complete file ends before. */
MUST_USE enum status binlog_cursor_fill(struct binlog_cursor *cursor, size_t size);
/* Decodes the header of the next event without consuming it. Returns END at the end of the binlog,
 * and CORRUPT if no event begins at this position. */
MUST_USE enum status binlog_cursor_peek(struct binlog_cursor *cursor,
                                        struct binlog_header *header_out);
/* Moves forward within the file. The bytes need not have been read. */
void binlog_cursor_skip(struct binlog_cursor *cursor, uint64_t size);

#endif
