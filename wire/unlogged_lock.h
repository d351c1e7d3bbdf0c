/* wire/unlogged_lock.h: the kinds of NAMED_LOCK for locks that are logged late (X14a).
 *
 * They continue enum named_lock_kind, and exist from format level 20 on. The replies are DONE:
 *   GET_UNLOGGED  as for GET, but the primary may keep the grant only in its memory
 *   LOG           OK (the log has the lock, which the owner holds), or FULL
 *   ALL_LOGGED    OK (the daemon has no unlogged lock); the request's name is ignored
 */
#ifndef WIRE_UNLOGGED_LOCK_H
#define WIRE_UNLOGGED_LOCK_H

#include "wire/request.h"

enum unlogged_lock_kind {
    NAMED_LOCK_GET_UNLOGGED = NAMED_LOCK_IS_USED + 1,
    NAMED_LOCK_LOG,
    NAMED_LOCK_ALL_LOGGED,
};

#endif
