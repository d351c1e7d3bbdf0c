/* deadlock_log.h: the last deadlocks among row locks, with all of their sides. */
#ifndef SQL_CATALOG_MONITOR_DEADLOCK_LOG_H
#define SQL_CATALOG_MONITOR_DEADLOCK_LOG_H

#include "sql/catalog/monitor/open_transactions.h"

/* Creates the daemon's log, and registers it with the cluster handle. */
struct deadlock_log *deadlock_log_open(struct sql_server *server);
void deadlock_log_close(struct deadlock_log *log);

/* The values by which a side describes one lock. */
enum side_lock_value { SIDE_LOCK_MODE, SIDE_LOCK_EXTENT, SIDE_LOCK_DATA, SIDE_LOCK_VALUE_COUNT };
/* The values of a row of SUBJECT_DEADLOCKS, which is the wait of one transaction on a cycle. */
enum side_value {
    SIDE_DEADLOCK_ID,
    SIDE_WALL_US,
    SIDE_IS_VICTIM,
    SIDE_TRX_ID,
    SIDE_BLOCKING_TRX_ID,
    SIDE_SHARD,
    SIDE_TABLE_ID,
    SIDE_DATABASE,
    SIDE_TABLE,
    SIDE_INDEX,
    SIDE_WANTED,                                              /* enum side_lock_value */
    SIDE_BLOCKING = SIDE_WANTED + SIDE_LOCK_VALUE_COUNT,      /* enum side_lock_value */
    SIDE_TRANSACTION = SIDE_BLOCKING + SIDE_LOCK_VALUE_COUNT, /* enum transaction_value */
    SIDE_VALUE_COUNT = SIDE_TRANSACTION + TRANSACTION_VALUE_COUNT
};

#define DEADLOCK_SIDES_SHOWN_MAX 16
/* The first side is the victim, and each side waits for the next one. The last waits for the first,
 * unless sides are missing. */
struct deadlock {
    const struct value *sides[DEADLOCK_SIDES_SHOWN_MAX];
    uint32_t side_count;
};
/* Collects the last `count_max` deadlocks of the cluster in the frame's arena, newest first. It
 * suspends the fiber. Fails with ER_SPECIFIC_ACCESS_DENIED_ERROR (1227) without PROCESS. */
MUST_USE enum status deadlocks_collect(struct session *session, uint32_t count_max,
                                       struct deadlock **deadlocks_out, uint32_t *count_out);
/* Returns the key of a side's lock SIDE_WANTED or SIDE_BLOCKING, or nothing if the session may not
 * see it. */
struct slice deadlock_side_key(struct session *session, const struct value *side,
                               enum side_value lock);

#endif
