/* row/table/access_mode.h: how an access to a table selects and locks rows.
 *
 * Plans and the requests to shards share these values, so they are a part of the wire format.
 */
#ifndef ROW_TABLE_ACCESS_MODE_H
#define ROW_TABLE_ACCESS_MODE_H

enum lock_mode { LOCK_NONE = 0, LOCK_SHARED = 1, LOCK_EXCLUSIVE = 2 };
enum wait_policy { WAIT_TIMEOUT = 0, WAIT_NOWAIT = 1, WAIT_SKIP_LOCKED = 2 };

/* Tells whether the `positions` field of READ and CHANGE lists single keys or key ranges. */
enum position_kind { POSITION_POINTS = 0, POSITION_RANGES = 1 };

#endif
