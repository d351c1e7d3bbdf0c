/* salvage_mark.h: marks the dictionary objects that must not simply go on working after the system
 * shard was lost (R16).
 *
 * The controller cannot decode objects, so it appends one byte, and the SQL daemons interpret it:
 *
 *     an account             is suspended, because it may have been dropped or changed since
 *     a replication channel  is stopped, because its progress is lost
 *     a one-time event       is disabled if it is preserved, because it may have run
 *
 * The next change of the object stores that state in the ordinary fields, without the mark.
 */
#ifndef ROW_TABLE_SALVAGE_MARK_H
#define ROW_TABLE_SALVAGE_MARK_H

#include "base/bytes.h"

#define SALVAGE_MARK 'S'

/* Consumes the marks after an object's last field, and returns whether there was one. */
static inline bool salvage_mark_take(struct reader *reader) {
    bool is_marked = false;
    for (struct reader ahead = *reader; reader_u8(&ahead) == SALVAGE_MARK; *reader = ahead)
        is_marked = true;
    return is_marked;
}

#endif
