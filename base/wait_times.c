/* wait_times.c: the names of the reasons for waiting. The states are MySQL's where it has one. */
#include "base/wait_times.h"

static const struct {
    const char *name, *state;
} names[WAIT_REASON_COUNT] = {
    [WAIT_NONE] = {"none", NULL},
    [WAIT_YIELD] = {"yield", NULL},
    [WAIT_CLUSTER] = {"storage", NULL},
    [WAIT_ROW_LOCK] = {"row_lock", "Waiting for row lock"},
    [WAIT_METADATA_LOCK] = {"metadata_lock", "Waiting for table metadata lock"},
    [WAIT_USER_LOCK] = {"user_lock", "User lock"},
    [WAIT_OTHER_COMMIT] = {"other_commit", "Waiting for another transaction to commit"},
    [WAIT_TIMESTAMP] = {"timestamp", "Waiting for timestamp"},
    [WAIT_LOG_SYNC] = {"log_sync", "Waiting for redo log sync"},
    [WAIT_BACKUP] = {"backup_confirmation", "Waiting for secondary replica confirmation"},
    [WAIT_FAILOVER] = {"failover", "Waiting for failover"},
    [WAIT_BUCKET_MOVE] = {"bucket_move", "Waiting for bucket move"},
    [WAIT_MEMORY] = {"memory", "Waiting for memory"},
    [WAIT_DISK_READ] = {"disk_read", "Waiting for disk read"},
    [WAIT_AUTO_INCREMENT] = {"auto_increment", "Waiting for auto-increment values"},
    [WAIT_SCHEMA_CHANGE] = {"schema_change", "Waiting for schema change"},
    [WAIT_BINLOG] = {"binlog", "Waiting for binlog"},
    [WAIT_SQL_PEER] = {"sql_daemons", "Waiting for other SQL daemons"},
    [WAIT_GROUP_COMMIT] = {"group_commit", "Waiting for group commit"},
    [WAIT_CPU] = {"cpu_queue", NULL},
    [WAIT_THROTTLE] = {"throttle", "Waiting for throttle"},
    [WAIT_RETRY] = {"retry", "Waiting to retry"},
    [WAIT_CLIENT] = {"client_write", "Sending to client"},
    [WAIT_CLIENT_DATA] = {"client_read", "Receiving from client"},
    [WAIT_DEADLINE] = {"sleep", "User sleep"},
    [WAIT_WORKER] = {"worker", "Waiting for worker thread"},
};

const char *wait_reason_name(enum wait_reason reason) { return names[reason].name; }
const char *wait_reason_state(enum wait_reason reason) { return names[reason].state; }

void wait_totals_add(struct wait_total totals[WAIT_REASON_COUNT], const struct wait_times *times) {
    for (uint32_t left = times->reasons; left != 0; left &= left - 1) {
        struct wait_total *total = &totals[__builtin_ctz(left)];
        uint64_t us = times->us[__builtin_ctz(left)];
        if (us == 0) continue;
        if (total->count++ == 0 || us < total->min_us) total->min_us = us;
        total->max_us = MAX(total->max_us, us);
        total->sum_us += us;
    }
}
